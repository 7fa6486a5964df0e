"""`sparkd schedule run`: start or queue runs of a schedule, and wait for them."""

from __future__ import annotations

import argparse
import time
from collections.abc import Callable
from functools import partial

from ..client.rest import Cancelled, Client, ClientError, Unsupported, new_request_id
from .common import FAILED, UsageError, create_client, print_json, print_stderr_if_open
from .schedule_text import Row, format_run_count, is_run_active

#: Seconds between two requests for the state of queued runs.
POLL_S = 0.5


def start_runs(args: argparse.Namespace) -> int:
    """Request the runs, and return the command's exit code."""
    if args.follow and args.json:
        raise UsageError("--follow and --json cannot be used together, because the driver's output goes to stdout; use --wait --json")
    if args.follow and _selects_several_runs(args):
        raise UsageError("--follow prints the output of a single run; to wait for a range or for --failed, pass --wait")
    request_id = new_request_id()
    if args.follow:
        from .follow import start_and_follow_driver

        return start_and_follow_driver(partial(create_client, args), partial(_start_single_run, args, request_id), request_id)
    client = create_client(args)
    accepted = _request_runs(client, args, request_id)
    if args.wait:
        return _wait_for_runs(client, args, accepted)
    if args.json:
        print_json(accepted)
    elif accepted["id"]:
        print(accepted["id"])
    return 0


def _selects_several_runs(args: argparse.Namespace) -> bool:
    return args.failed or ".." in (getattr(args, "for") or "")


def _request_runs(client: Client, args: argparse.Namespace, request_id: str) -> Row:
    """Send the request, and report what the leader has started or queued."""
    send = partial(client.run_schedule, args.name, request_id, getattr(args, "for") or "")
    try:
        accepted = send(queue=True, failed=args.failed, arguments=args.arguments, repeat_writes=args.repeat_writes)
    except Unsupported:
        if _selects_several_runs(args) or args.arguments or args.wait or args.repeat_writes:
            raise
        accepted = send()  # A leader of 0.7.0 has no queue, but can start a single run.
    client.disable_leader_timeout()
    if accepted["id"] and not _selects_several_runs(args):
        print_stderr_if_open(f"sparkd schedule: Started {args.name} for {accepted['scheduled_time']}.")
    elif accepted["count"]:
        runs = f"{format_run_count(accepted['count'])} of {args.name}, starting with {accepted['scheduled_time']}"
        print_stderr_if_open(
            f"sparkd schedule: Queued {runs}. To cancel, run: sparkd schedule cancel {args.name} --request {accepted['request']}"
        )
    else:
        print_stderr_if_open(f"sparkd schedule: No run was queued, because {args.name} has no such failure without a queued or active run.")
    if accepted["warning"]:
        print_stderr_if_open(f"sparkd schedule: warning: {accepted['warning']}")
    return accepted


def _select_requested_runs(row: Row, accepted: Row) -> list[Row]:
    """Return the runs of a request that a schedule's history lists, oldest first."""
    return [run for run in reversed(row["runs"]) if run.get("request") == accepted["request"]]


def _find_skipped_runs(row: Row, accepted: Row) -> Row | None:
    """Return the queued runs of a request that the leader has skipped, or None. A leader of 0.8.0 skips none."""
    return next((runs for runs in row.get("skipped", ()) if runs["request"] == accepted["request"]), None)


def _has_queued_runs(row: Row, accepted: Row) -> bool:
    """Return whether a request has queued runs. Raises ClientError if they cannot start."""
    is_queued = any(backfill["request"] == accepted["request"] for backfill in row.get("backfills", ()))
    if is_queued and row["state"] == "BLOCKED":
        raise ClientError(f"The schedule {row['name']} is blocked, because {row['reason']}. See `sparkd schedule show {row['name']}`.")
    return is_queued


def _start_single_run(args: argparse.Namespace, request_id: str, client: Client, is_signalled: Callable[[], bool]) -> str:
    """Return the driver of a single run as soon as it exists. Raises Cancelled if a signal arrives while the run is queued."""
    accepted = _request_runs(client, args, request_id)
    if accepted["id"]:
        return str(accepted["id"])
    reason = ""
    while True:
        is_cancelled = is_signalled()
        row = client.cancel_schedule_runs(args.name, accepted["request"]) if is_cancelled else client.schedule(args.name)
        if runs := _select_requested_runs(row, accepted):
            return str(runs[0]["driver_id"])
        if is_cancelled:
            raise Cancelled("the queued run was cancelled")
        skipped = _find_skipped_runs(row, accepted)
        if skipped:
            raise ClientError(f"The run did not start: {skipped['message']}.")
        if not _has_queued_runs(row, accepted):
            raise ClientError(f"The run for {accepted['scheduled_time']} was cancelled before it started.")
        if row["reason"] not in ("", reason):
            reason = row["reason"]
            print_stderr_if_open(f"sparkd schedule: The run waits, because {reason}.")
        time.sleep(POLL_S)


def _wait_for_runs(client: Client, args: argparse.Namespace, accepted: Row) -> int:
    """Print the result of each run of a request, and return 0 only if all runs have succeeded."""
    ended: dict[str, Row] = {}
    reported_rejection = ""
    while True:
        row = client.schedule(args.name)
        runs = _select_requested_runs(row, accepted)
        for run in runs:
            if not is_run_active(run) and run["driver_id"] not in ended:
                ended[run["driver_id"]] = run
                print_stderr_if_open(
                    f"sparkd schedule: {len(ended)} of {accepted['count']}: {run['scheduled_time']} {run['state']} {run['driver_id']}"
                )
        if not _has_queued_runs(row, accepted) and not any(map(is_run_active, runs)):
            break
        for problem in row["problems"]:
            if problem["code"] == "schedule_rejected" and problem["message"] != reported_rejection:
                reported_rejection = problem["message"]
                print_stderr_if_open(f"sparkd schedule: warning: {problem['message']}; {problem['fix']}")
        time.sleep(POLL_S)
    if args.json:
        print_json({**accepted, "runs": list(ended.values())})
    succeeded = sum(run["state"] == "FINISHED" for run in ended.values())
    if succeeded == accepted["count"]:
        return 0
    missing_count = accepted["count"] - len(ended)
    skipped = _find_skipped_runs(row, accepted)
    if skipped:
        print_stderr_if_open(f"sparkd schedule: {skipped['message']}")
        missing_count -= skipped["count"]
    if missing_count > 0:
        missing = format_run_count(missing_count)
        print_stderr_if_open(
            f"sparkd schedule: There is no result for {missing}, which may have been cancelled or dropped from the history."
        )
    print_stderr_if_open(
        f"sparkd schedule: {succeeded} of {format_run_count(accepted['count'])} succeeded. See `sparkd schedule show {args.name}`."
    )
    return FAILED
