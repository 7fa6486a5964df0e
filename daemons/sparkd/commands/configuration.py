"""`sparkd config`: show each setting on this host with its value, source and support status."""

from __future__ import annotations

import os
from typing import Any

from .common import USAGE, create_command_parser, format_table, print_json, print_stderr


def _setting_rows(found: Any) -> list[dict[str, object]]:
    return [
        {"key": name, "value": setting.display_value, "source": setting.source, "state": setting.key.state, "why": setting.key.why}
        for name, setting in found.settings.items()
    ]


def run(argv: list[str]) -> int:
    """Show a daemon's effective configuration. Return exit code 2 if the daemon could not start with it."""
    options = create_command_parser(
        "config",
        "Show each setting of a daemon with its value (secrets are masked), source and support status.",
        "Other arguments are parsed as the daemon's flags, for example: sparkd config worker -c 4 spark://h1:7077",
    )
    options.add_argument(
        "role", nargs="?", choices=("master", "worker"), default="master", help="daemon whose settings to show (default: master)"
    )
    options.add_argument("--given", action="store_true", help="show only settings that were set explicitly")
    options.add_argument("--json", action="store_true", help="print the output as JSON")
    if "--help" in argv:
        options.print_help()
        return 0
    own = ("--given", "--json")
    flags = [word for word in argv if word not in own]
    role = flags.pop(0) if flags and flags[0] in ("master", "worker") else ""
    args = options.parse_args([*([role] if role else []), *(word for word in argv if word in own)])
    from ..config.loader import ConfigError, build_master_settings, build_worker_settings, read_daemon_config

    found = read_daemon_config(args.role, flags, os.environ)
    if args.role == "worker" and not found.arguments:
        found.arguments.append("spark://127.0.0.1:7077")  # A placeholder URL lets the other settings be validated.
    try:
        build_master_settings(found) if args.role == "master" else build_worker_settings(found)
    except ConfigError as error:
        problems = list(error.problems)
    else:
        problems = []
    rows = _setting_rows(found)
    if args.given:
        rows = [row for row in rows if row["source"] != "default"]
    if args.json:
        print_json({"role": args.role, "keys": rows, "notes": found.notes, "problems": problems})
    else:
        print(format_table(("KEY", "VALUE", "FROM", "STATE"), [(row["key"], row["value"], row["source"], row["state"]) for row in rows]))
        for note in found.notes:
            print(f"note: {note}")
    for problem in problems:
        print_stderr(f"sparkd config: {problem}")
    return USAGE if problems else 0
