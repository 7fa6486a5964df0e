"""`sparkd reset-worker`: clear a worker's cluster id, epoch and journal, so that it can join another cluster."""

from __future__ import annotations

import asyncio
import os
from pathlib import Path
from typing import TYPE_CHECKING

from .common import Failure, UsageError, create_command_parser, print_json, replace_control_characters

if TYPE_CHECKING:
    from ..processes.files import Layout

EPILOG = """A worker rejects a leader with a different cluster id, so that a misconfiguration cannot run a driver twice. To move a
worker to another cluster, reset it first. The jobs' logs and outputs are kept, and a drained worker stays drained.
The worker deletes the jobs' packages and scratch files at its next start.
Unreported results never reach the old cluster. The journal is kept under its old name with the suffix .forgotten-TIME."""
END_TIMEOUT_S = 30.0


def reset_worker(argv: list[str]) -> int:
    """Reset this host's worker, or only inspect it with --check."""
    options = create_command_parser("reset-worker", "Clear the cluster id, epoch and journal of a stopped worker.", EPILOG)
    options.add_argument("--work-dir", "-d", required=True, metavar="DIR", help="the worker's work directory (SPARK_WORKER_DIR)")
    options.add_argument("--end", action="store_true", help="kill drivers and executors that are still running")
    options.add_argument("--check", action="store_true", help="only show the worker's cluster and processes; the worker may be running")
    options.add_argument("--json", action="store_true", help="with --check: print JSON")
    args = options.parse_args(argv)
    if args.json and not args.check:
        raise UsageError("--json requires --check")
    from ..processes import drain_file
    from ..processes.control_dir import archive_control_dir, find_worker_directories
    from ..processes.disk import staged_files_sweep
    from ..processes.files import Lock, WorkDirError
    from ..processes.orphan_scan import restore_live_shim_files

    layout = find_worker_directories(Path(args.work_dir), _configured_state_dir())
    if args.check:
        _print_worker_state(layout, args.json)
        return 0
    if not layout.control.is_dir():
        raise UsageError(f"--work-dir {args.work_dir}: no worker has used this directory ({layout.control} does not exist)")
    try:
        lock = Lock(layout)
    except WorkDirError as error:
        raise Failure(f"the worker is still running; stop it first ({error})") from None
    try:
        # A running driver or executor may have lost its files in the state directory. Find such processes in /proc first, so that the
        # check below includes them.
        restore_live_shim_files(layout)
        running = asyncio.run(_list_or_stop_processes(layout.runs_dir, args.end))
        if running:
            raise Failure(
                f"{', '.join(running)} {'is' if len(running) == 1 else 'are'} still running; wait, or pass --end to kill the processes"
            )
        # Delete the stored commands of drivers and executors, because they may contain secrets.
        staged_files_sweep.prune_control_files_for_reset(layout)
        drain_request = drain_file.read_maintenance_mode(layout)
        kept = archive_control_dir(layout)
        if drain_request:  # Keep the drain request across the reset, because the host is still in maintenance.
            layout.create_directories()
            drain_file.write_maintenance_mode(layout, drain_request)
    finally:
        lock.release_lock()
    print(f"the worker was reset; its old journal is in {kept}")
    return 0


def _print_worker_state(layout: Layout, as_json: bool) -> None:
    """Print the worker's cluster id, its epoch, and the drivers and applications that have a process on it."""
    from ..processes.files import WorkDirError, decode_directory_name, load_state
    from ..processes.orphan_scan import restore_live_shim_files

    try:
        state = load_state(layout)
    except WorkDirError as error:
        raise Failure(str(error)) from None
    cluster_id, number = (state.epoch.cluster_id, state.epoch.number) if state and state.epoch else ("", 0)
    # Each running driver or executor has a shim, a small parent process. One that is being prepared or restarted has no shim yet, and is
    # found by its launch.json file instead.
    attempts = restore_live_shim_files(layout) | {path.parent for path in layout.runs_dir.glob("*/*/launch.json")}
    running = sorted({decode_directory_name(attempt.parent.name) for attempt in attempts})
    if as_json:
        print_json({"cluster_id": cluster_id, "epoch": number, "running": running})
    else:
        print(replace_control_characters(f"cluster: {cluster_id or 'none'}, epoch: {number}, running: {', '.join(running) or 'nothing'}"))


def read_worker_setting(key: str) -> str:
    """Return a setting from the worker's configuration, or "" if it is unset or the configuration cannot be read."""
    from ..config.loader import ConfigError, read_daemon_config

    try:
        return str(read_daemon_config("worker", [], os.environ).parsed_value(key) or "")
    except ConfigError:
        return ""


def _configured_state_dir() -> Path | None:
    named = read_worker_setting("spark.sparkd.worker.stateDir")
    return Path(named) if named else None


async def _list_or_stop_processes(runs: Path, end: bool) -> list[str]:
    """Return the names of the running processes. If `end` is set, stop them and return an empty list."""
    from ..processes.runs import Run

    found = []
    for path in sorted(runs.glob("*/*/*/")):
        run = Run(path)
        if await run.read_exit_or_start_monitoring() is not None:
            continue
        if end:
            run.terminate()
            try:
                async with asyncio.timeout(END_TIMEOUT_S):
                    await run.wait_for_exit()
                continue
            except TimeoutError:
                run.kill()
                await run.wait_for_exit()
                continue
        run.close()
        found.append(str(path.parent.relative_to(runs)))
    return found
