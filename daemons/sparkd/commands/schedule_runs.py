"""`sparkd schedule run`: start or queue runs of a schedule, and wait for them."""

from __future__ import annotations

import argparse
import time
from collections.abc import Callable
from functools import partial

from ..client.rest import Cancelled, Client, ClientError, describe_unknown_run_request, new_request_id
from .common import FAILED, UsageError, create_client, print_json, print_stderr_if_open
from .schedule_text import Row, format_run_count
from .schedule_waiting import NO_RESULT, Outcome, Outcomes

#: Seconds between two requests for the state of queued runs.
POLL_S = 0.5


def start_runs(args: argparse.Namespace) -> int:
    """Request the runs, and return the command's exit code."""
    if args.follow and args.json:
        raise UsageError("--follow and --json cannot be used together, because the driver's output goes to stdout; use --wait --json")
    if args.follow and _selects_several_runs(args):
        raise UsageError("--follow prints the output of a single run; to wait for a range or for --failed, pass --wait")
    request_id = args.request_id or new_request_id()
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
    try:
        accepted = client.run_schedule(
            args.name,
            request_id,
            getattr(args, "for") or "",
            queue=True,
            failed=args.failed,
            arguments=args.arguments,
            repeat_writes=args.repeat_writes,
        )
    except KeyboardInterrupt:
        print_stderr_if_open(f"sparkd schedule: {describe_unknown_run_request(request_id)}")
        raise
    client.disable_leader_timeout()
    if sentence := _describe_accepted_request(args, accepted):
        print_stderr_if_open(f"sparkd schedule: {sentence}")
    if accepted["warning"]:
        print_stderr_if_open(f"sparkd schedule: warning: {accepted['warning']}")
    return accepted


def _describe_accepted_request(args: argparse.Namespace, accepted: Row) -> str:
    """Return what the leader has done, or "" if the warning says that."""
    if args.request_id and accepted.get("is_repeated"):  # Only this command's own retry can repeat a random id.
        return "No further run was queued, because the leader has already accepted this --request-id."
    if accepted["id"] and not _selects_several_runs(args):
        return f"Started {args.name} for {accepted['scheduled_time']}."
    if accepted["count"]:
        runs = f"{format_run_count(accepted['count'])} of {args.name}, starting with {accepted['scheduled_time']}"
        return f"Queued {runs}. To cancel, run: sparkd schedule cancel {args.name} --request {accepted['request']}"
    if accepted.get("times"):
        return "" if accepted["warning"] else "No further run was queued, because such runs are already queued or active."
    return f"No run was queued, because {args.name} has no such failure."


def _select_requested_runs(row: Row, accepted: Row) -> list[Row]:
    """Return the runs of a request that a schedule's history lists, oldest first."""
    return [run for run in reversed(row["runs"]) if run["request"] == accepted["request"]]


def _find_skipped_runs(row: Row, accepted: Row) -> Row | None:
    """Return the queued runs of a request that the leader has skipped, or None. A leader of 0.8.0 skips none."""
    return next((runs for runs in row.get("skipped", ()) if runs["request"] == accepted["request"]), None)


def _raise_if_blocked(row: Row) -> None:
    """Raise ClientError if a schedule has queued runs that cannot start."""
    if row["backfills"] and row["state"] == "BLOCKED":
        raise ClientError(f"The schedule {row['name']} is blocked, because {row['reason']}. See `sparkd schedule show {row['name']}`.")


def _start_single_run(args: argparse.Namespace, request_id: str, client: Client, is_signalled: Callable[[], bool]) -> str:
    """Return the driver of a single run as soon as it exists. Raises Cancelled if a signal arrives while the run is queued."""
    accepted = _request_runs(client, args, request_id)
    if accepted["id"]:
        return str(accepted["id"])
    if not accepted["count"]:  # A signal must not kill the run of another request.
        raise ClientError("This request has no run to follow. To wait for the result of the other request's run, pass --wait instead.")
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
        if not any(backfill["request"] == accepted["request"] for backfill in row["backfills"]):
            raise ClientError(f"The run for {accepted['scheduled_time']} was cancelled before it started.")
        _raise_if_blocked(row)
        if row["reason"] not in ("", reason):
            reason = row["reason"]
            print_stderr_if_open(f"sparkd schedule: The run waits, because {reason}.")
        time.sleep(POLL_S)


def _wait_for_runs(client: Client, args: argparse.Namespace, accepted: Row) -> int:
    """Print the result of each selected time, and return 0 only if all have succeeded."""
    outcomes = Outcomes(accepted)
    result_count = 0
    reported_rejection = ""
    while True:
        row = client.schedule(args.name)
        for outcome in outcomes.update(row):
            if outcome.state != NO_RESULT:
                result_count += 1
                print_stderr_if_open(f"sparkd schedule: {result_count} of {outcomes.expected_count}: {_format_outcome(outcome)}")
        if outcomes.is_complete:
            break
        _raise_if_blocked(row)
        for problem in row["problems"]:
            if problem["code"] == "schedule_rejected" and problem["message"] != reported_rejection:
                reported_rejection = problem["message"]
                print_stderr_if_open(f"sparkd schedule: warning: {problem['message']}; {problem['fix']}")
        time.sleep(POLL_S)
    if args.json:
        print_json({**accepted, "runs": [outcome.run for outcome in outcomes.collected if outcome.run]})
    succeeded = sum(outcome.state == "FINISHED" for outcome in outcomes.collected)
    if succeeded == outcomes.expected_count:
        return 0
    _report_missing_results(outcomes.expected_count - result_count, _find_skipped_runs(row, accepted))
    print_stderr_if_open(
        f"sparkd schedule: {succeeded} of {format_run_count(outcomes.expected_count)} succeeded. See `sparkd schedule show {args.name}`."
    )
    return FAILED


def _format_outcome(outcome: Outcome) -> str:
    return f"{outcome.time} {outcome.state} {outcome.run['driver_id']}" if outcome.run else f"{outcome.time} {outcome.state}"


def _report_missing_results(count: int, skipped: Row | None) -> None:
    if skipped:
        print_stderr_if_open(f"sparkd schedule: {skipped['message']}")
        count -= skipped["count"]
    if count > 0:
        print_stderr_if_open(f"sparkd schedule: There is no result for {format_run_count(count)}, which may have been cancelled.")
