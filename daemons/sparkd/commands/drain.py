"""`sparkd drain`: drain this host's worker for maintenance, list its remaining processes, or return it to service."""

from __future__ import annotations

import argparse
import http.client
import time
from collections.abc import Callable, Mapping, Sequence
from pathlib import Path
from typing import TYPE_CHECKING, Any
from urllib.parse import quote, urlsplit

from .common import (
    Failure,
    UsageError,
    add_connection_options,
    create_client,
    create_command_parser,
    parse_duration_s,
    print_json,
    replace_control_characters,
)

if TYPE_CHECKING:
    from ..client.rest import Client
    from ..processes.files import Layout

Row = Mapping[str, Any]

EPILOG = """A drained worker gets no new work until --undo, even after a restart, reboot or failover.
If an application sets spark.decommission.enabled, its executors exit after their tasks finish and their blocks are migrated.
Other executors and all drivers run to completion, unless you pass --move or --end."""
#: Timeouts in seconds for the leader to report the new drain state, and for an application's web UI to respond.
FOLLOW_S, PAGE_S = 15.0, 30.0
#: The states of a worker that is not connected to the leader.
OFFLINE = ("", "DEAD", "UNKNOWN")


def run(argv: list[str]) -> int:
    """Record the drain request and list the worker's drivers and executors."""
    options = create_command_parser("drain", "Drain this host's worker for maintenance.", EPILOG)
    what = options.add_mutually_exclusive_group()
    what.add_argument("--look", action="store_true", help="only list the worker's drivers and executors")
    what.add_argument("--move", action="store_true", help="also stop supervised drivers gracefully, so that they restart on other workers")
    what.add_argument("--end", action="store_true", help="kill the remaining processes; drivers with --supervise or with retries move")
    what.add_argument("--undo", action="store_true", help="return a drained or decommissioned worker to service")
    options.add_argument(
        "--wait",
        type=parse_duration_s,
        default=0.0,
        metavar="TIME",
        help="wait up to TIME for the worker to become idle; exit with code 1 if it is still busy",
    )
    options.add_argument(
        "--work-dir", "-d", default="", metavar="DIR", help="the worker's work directory (default: the configured SPARK_WORKER_DIR)"
    )
    add_connection_options(options)
    args = options.parse_args(argv)
    worker_id, layout = _write_drain_request(args)
    client = create_client(args)
    decommission_cache: dict[str, bool | None] = {}
    found = _wait_for_drain_state(client, worker_id, layout, args, decommission_cache)
    applied = args.look or _is_drain_request_applied(found, args.undo)
    until = time.monotonic() + args.wait
    while applied and args.wait and (found["executors"] or found["drivers"]) and time.monotonic() < until:
        time.sleep(1.0)
        found = query_worker(client, worker_id, decommission_cache)
    print_json(found) if args.json else print("\n".join(map(replace_control_characters, format_status(found))))
    if not applied and found["state"] in OFFLINE:
        raise Failure(
            f"{worker_id} is not connected to the leader. The drain is undone, but the worker is not in service. "
            "Run `systemctl start spark-worker`, and check `journalctl -u spark-worker`"
        )
    if not applied:
        state = "still accepts work" if not args.undo else "is still drained" if found["drained"] else "is still decommissioned"
        raise Failure(
            f"{worker_id} {state}: it has not applied the request. The request is saved. Run `systemctl restart spark-worker` to apply it"
        )
    return 1 if args.wait and (found["executors"] or found["drivers"]) else 0


def _write_drain_request(args: argparse.Namespace) -> tuple[str, Layout]:
    """Write the drain request to the worker's state directory, and return the worker's id and paths. Raises UsageError."""
    from ..processes import drain_file
    from ..processes.control_dir import find_worker_directories
    from ..processes.files import WorkDirError, load_state
    from .reset import read_worker_setting

    named = args.work_dir or read_worker_setting("SPARK_WORKER_DIR")
    if not named:
        raise UsageError("no work directory is configured; pass --work-dir or set SPARK_WORKER_DIR")
    state_dir = read_worker_setting("spark.sparkd.worker.stateDir")
    layout = find_worker_directories(Path(named), Path(state_dir) if state_dir else None)
    try:
        state = load_state(layout)
    except WorkDirError as error:
        raise Failure(str(error)) from None
    if state is None:
        raise UsageError(f"--work-dir {named}: no worker has used this directory ({layout.state_file} does not exist)")
    if not args.look:
        drain_file.write_maintenance_mode(layout, "" if args.undo else "end" if args.end else "move" if args.move else "out")
    return state.worker_id, layout


def _wait_for_drain_state(
    client: Client, worker_id: str, layout: Layout, args: argparse.Namespace, decommission_cache: dict[str, bool | None]
) -> dict[str, Any]:
    """Wait up to FOLLOW_S for the leader to report the requested drain state, and return the worker's status."""
    from ..processes.drain_file import request_resume

    until, resume = time.monotonic() + FOLLOW_S, args.undo
    while True:
        found = query_worker(client, worker_id, decommission_cache)
        if resume and found["state"] == "DECOMMISSIONED" and not found["drained"]:
            request_resume(layout)
            resume = False
        if args.look or _is_drain_request_applied(found, args.undo) or time.monotonic() > until:
            return found
        time.sleep(0.3)


def _is_drain_request_applied(found: Row, undo: bool) -> bool:
    """Return whether the leader reports the worker as drained, or as back in service if `undo` is set.

    A stopped worker counts as drained, because the worker reads the saved request when it starts.
    """
    return bool(found["state"] == "ALIVE" if undo else found["drained"] or found["state"] in OFFLINE)


def query_worker(client: Client, worker_id: str, decommission_cache: dict[str, bool | None]) -> dict[str, Any]:
    """Query the leader for a worker's state and processes.

    `decommission_cache` caches the result of `query_decommission_enabled` by application id.
    """

    def cached_decommission_enabled(application: Row) -> bool | None:
        if application["id"] not in decommission_cache:
            decommission_cache[application["id"]] = query_decommission_enabled(application, client)
        return decommission_cache[application["id"]]

    worker: Row = next((row for row in client.workers() if row["id"] == worker_id), {})
    applications = client.applications()
    driver_of = {row["id"]: row.get("driver", "") for row in applications}
    owners = {driver_of.get(owner, owner) for owner in (ref.rpartition("/")[0] for ref in worker.get("running", ()))} - {""}
    return build_worker_status(worker_id, worker, applications, _query_drivers_by_id(client, owners), cached_decommission_enabled)


def _query_drivers_by_id(client: Client, ids: set[str]) -> list[Row]:
    """Return the drivers with these ids. Each driver is requested separately, because a full listing is large if the queue is long."""
    from ..client.rest import Refused

    rows: list[Row] = []
    for driver_id in sorted(ids):
        try:
            rows.append(client.driver(driver_id))
        except Refused as error:
            if error.status != 404:
                raise
    return rows


def build_worker_status(
    worker_id: str, worker: Row, applications: Sequence[Row], drivers: Sequence[Row], leave: Callable[[Row], bool | None]
) -> dict[str, Any]:
    """Return a worker's state, executors and drivers.

    `leave` returns whether an application's executors exit when their worker is decommissioned, or None if that is unknown.
    """
    running: list[tuple[str, str]] = [(owner, number) for owner, _, number in (ref.rpartition("/") for ref in worker.get("running", ()))]
    apps, known = {row["id"]: row for row in applications}, {row["id"]: row for row in drivers}
    counts: dict[str, int] = {}
    for owner, _ in running:
        if owner not in known:
            counts[owner] = counts.get(owner, 0) + 1
    return {
        "worker": worker_id,
        "state": worker.get("state", ""),
        "drained": bool(worker.get("drained", False)),
        "executors": [
            {
                "application": owner,
                "name": apps.get(owner, {}).get("name", ""),
                "count": count,
                "leaves": leave(apps[owner]) if owner in apps else None,
                **({"supervise": True} if known.get(apps.get(owner, {}).get("driver"), {}).get("supervise") else {}),
            }
            for owner, count in counts.items()
        ],
        "drivers": [
            {"id": owner, "name": known[owner].get("name") or known[owner].get("mainclass", ""), "supervise": known[owner]["supervise"]}
            | ({"grace_s": known[owner]["grace_s"]} if "grace_s" in known[owner] else {})
            for owner, _ in running
            if owner in known
        ],
    }


def query_decommission_enabled(application: Row, client: Client | None = None) -> bool | None:
    """Return whether an application sets spark.decommission.enabled, or None if unknown.

    Queries the web UI on the driver's host. With TLS, that web UI requires a master's certificate, so the query goes through the leader.
    """
    from ..client.rest import request

    driver = str(application.get("address", "")).rpartition(":")[0].strip("[]")
    try:
        app_id = quote(str(application["id"]), safe="")
        path = f"/api/v1/applications/{app_id}/environment"
        if client is not None and client.tls:
            url = urlsplit(client.call("GET", "/leader")["leader"]["web_ui"])
            address = (str(url.hostname), url.port or 443)
            answer = request(address, "GET", f"/proxy/{app_id}{path}", None, client.token.header(), PAGE_S, client.tls)
        else:
            url = urlsplit(str(application.get("webuiaddress", "")))
            if url.scheme != "http" or not url.hostname or url.hostname != driver:
                return None
            answer = request((url.hostname, url.port or 80), "GET", path, timeout_s=PAGE_S)
        properties = dict(answer.body["sparkProperties"])
    except (OSError, http.client.HTTPException, ValueError, KeyError, TypeError):  # The UI is unreachable or is not a Spark UI.
        return None
    return str(properties.get("spark.decommission.enabled", "false")).lower() == "true"


def format_status(found: Mapping[str, Any]) -> list[str]:
    """Format a worker's status as human-readable lines."""
    state = "drained" if found["drained"] else found["state"] or "not registered with the leader"
    lines = [f"{found['worker']} is {state} and {'still runs:' if found['executors'] or found['drivers'] else 'has no running processes.'}"]
    words = {
        True: "will exit when their tasks finish",
        False: "will run until the application ends (spark.decommission.enabled is not set)",
        None: "may run until the application ends",
    }
    for each in found["executors"]:
        lines.append(f"  {each['count']} executor(s) of {each['application']} ({each['name']}): {words[each['leaves']]}")
    for each in found["drivers"]:
        lines.append(f"  driver {each['id']} ({each['name']}){': supervised' if each['supervise'] else ''}")
    return lines
