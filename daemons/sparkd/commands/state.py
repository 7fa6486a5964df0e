"""`sparkd state`: show each master's status and a cluster summary. It queries every master, so it works without a leader."""

from __future__ import annotations

import json
from pathlib import Path
from typing import Any

from .common import (
    Failure,
    UsageError,
    add_connection_options,
    create_client,
    create_command_parser,
    format_table,
    print_json,
    replace_control_characters,
)


def _leader_pid(path: Path, token_file: str, ca_file: str) -> int:
    """Return the PID of the leader in a `sparkd up` cluster, given its cluster.json. Raises UsageError, ClientError, Failure."""
    from ..client.rest import connect

    try:
        described: dict[str, Any] = json.loads(path.read_text())
        masters = described["masters"]
    except (OSError, ValueError, KeyError) as error:
        raise UsageError(f"--leader-pid {path}: not a cluster.json file written by sparkd up ({error})") from None
    token_file, ca_file = token_file or described.get("token_key_file", ""), ca_file or described.get("ca_file", "")
    for master in masters:
        for answer in connect(master["rest"], {}, token_file, ca_file=ca_file).each("/leader").values():
            leads = not isinstance(answer, str) and isinstance(answer.body, dict) and answer.body.get("status") == "ALIVE"
            if leads and master["pid"]:  # A master has no PID while it is being restarted.
                return int(master["pid"])
    raise Failure("there is currently no leader; try again")


def run(argv: list[str]) -> int:
    """Print the status of the masters, the contents of the state store (--store), or the leader's PID (--leader-pid)."""
    options = create_command_parser(
        "state", "Show each master's status and a cluster summary. This command also works when there is no leader."
    )
    options.add_argument(
        "--leader-pid", default="", metavar="CLUSTER.JSON", help="print only the PID of the leader in a `sparkd up` cluster"
    )
    options.add_argument("--store", action="store_true", help="read the state store directly, using this host's master configuration")
    options.add_argument(
        "--properties-file", default="", metavar="FILE", help="with --store: read Spark properties from FILE, not spark-defaults.conf"
    )
    add_connection_options(options)
    args = options.parse_args(argv)
    if args.leader_pid:
        print(_leader_pid(Path(args.leader_pid), args.token_file, args.ca_file))
        return 0
    if args.store:
        return _print_store_contents(args.json, args.properties_file)
    client = create_client(args)
    found = client.each("/state")
    if args.json:
        print_json(
            {f"{host}:{port}": {"error": answer} if isinstance(answer, str) else answer.body for (host, port), answer in found.items()}
        )
    else:
        _print_cluster_state(found)
    return 0 if any(not isinstance(answer, str) and answer.status == 200 for answer in found.values()) else 1


def _print_cluster_state(found: Any) -> None:
    rows: list[tuple[object, ...]] = []
    leading = None
    for (host, port), answer in found.items():
        if isinstance(answer, str):
            rows.append((f"{host}:{port}", "no response", "", "", answer))
            continue
        body = answer.body if isinstance(answer.body, dict) else {}
        if answer.status != 200:
            rows.append((f"{host}:{port}", f"HTTP {answer.status}", "", "", str(body.get("error", ""))))
            continue
        epoch, leader = body.get("epoch") or {}, body.get("leader") or {}
        coordination = body.get("coordination") or {}
        connected = coordination.get("connected")
        note = "" if connected is None else "store connected" if connected else "store disconnected"
        if coordination.get("trouble"):
            note = f"not accepting requests: {coordination['trouble']}"
        rows.append((f"{host}:{port}", body.get("status"), epoch.get("number", ""), leader.get("url", "unknown"), note))
        if body.get("status") == "ALIVE":
            leading = body
    print(format_table(("MASTER", "STATUS", "EPOCH", "LEADER", "NOTE"), rows))
    if leading is None:
        print("\nno master is ALIVE")
        return
    counts = leading.get("cluster") or {}
    print()
    for kind in ("workers", "drivers", "applications"):
        states = counts.get(kind) or {}
        print(f"{kind.ljust(13)}{', '.join(f'{number} {replace_control_characters(state)}' for state, number in states.items()) or 'none'}")
    if counts.get("workers_set_aside"):
        print(f"{'excluded'.ljust(13)}{counts['workers_set_aside']} worker(s); run `sparkd list workers` for the reasons")
    print(f"{'cores'.ljust(13)}{counts.get('cores_used', 0)} of {counts.get('cores', 0)} used")
    print(f"{'memory'.ljust(13)}{counts.get('memory_used_mb', 0)} of {counts.get('memory_mb', 0)} MiB used")
    for item in leading.get("set_aside") or []:
        print(replace_control_characters(f"quarantined: {item.get('kind')} {item.get('id')}: {item.get('why')} ({item.get('where')})"))


def _print_store_contents(as_json: bool, properties_file: str) -> int:
    import os

    from ..config.loader import load_recovery_settings
    from ..coordination import inspect

    state = inspect.read_store_state(load_recovery_settings(["--properties-file", properties_file] if properties_file else [], os.environ))
    print_json(state) if as_json else print(inspect.format_store_state(state))
    return 0
