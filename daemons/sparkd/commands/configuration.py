"""`sparkd config`: show each setting on this host with its value, source and support status."""

from __future__ import annotations

import os
import shlex
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from .common import USAGE, create_command_parser, format_table, print_json, print_stderr

UNIT_DIRECTORY = Path("/etc/systemd/system")
#: site.yml sets a daemon's own options in this variable of its unit, and spark-env.sh appends them to SPARK_DAEMON_JAVA_OPTS.
UNIT_OPTIONS = "SPARK_HA_OPTS"


def _read_unit_environment(role: str) -> dict[str, str]:
    """Return the variables in a daemon's unit file as site.yml writes it, or no variables if the file cannot be read."""
    try:
        lines = (UNIT_DIRECTORY / f"spark-{role}.service").read_text(encoding="utf-8").splitlines()
        values = [line.removeprefix("Environment=") for line in lines if line.startswith("Environment=")]
        assignments = shlex.split(" ".join(values).replace("%%", "%"))
    except (OSError, ValueError):
        return {}
    return dict(assignment.split("=", 1) for assignment in assignments if "=" in assignment)


def _add_unit_options(role: str, environ: Mapping[str, str]) -> Mapping[str, str]:
    """Return the environment with the options of the daemon's unit, if that unit uses the same configuration directory."""
    from ..config.files import conf_dir

    unit = _read_unit_environment(role)
    unit_conf_dir, own_conf_dir = conf_dir(unit), conf_dir(environ)
    if UNIT_OPTIONS in unit and unit_conf_dir and own_conf_dir and unit_conf_dir.resolve() == own_conf_dir.resolve():
        return {UNIT_OPTIONS: unit[UNIT_OPTIONS], **environ}
    return environ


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

    found = read_daemon_config(args.role, flags, _add_unit_options(args.role, os.environ))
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
