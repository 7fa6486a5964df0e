"""`sparkd status`, `kill`, `list` and `explain`: query and kill drivers and applications through the leader."""

from __future__ import annotations

import argparse
import contextlib
from collections.abc import Collection, Mapping, Sequence
from typing import TYPE_CHECKING, Any

from .common import (
    Failure,
    UsageError,
    add_connection_options,
    create_client,
    create_command_parser,
    format_local_time,
    format_table,
    integer_argument_type,
    print_json,
    print_stderr,
    replace_control_characters,
)

if TYPE_CHECKING:
    from ..client.rest import Client

#: The default number of completed jobs in `sparkd list jobs`.
LAST_JOBS = 20
LIST_EPILOG = """examples:
  sparkd list jobs
  sparkd list jobs --user ada --state FAILED --last 100
  sparkd list schedules
  sparkd list workers

A job is a driver with its applications, or a client-mode application. `jobs` shows the running jobs, the queued jobs, and the
last completed jobs. The duration starts at the submission. --user also selects the applications of that user's drivers."""


def _first_nonempty_field(row: Mapping[str, Any], *names: str) -> object:
    return next((row[name] for name in names if row.get(name) not in (None, "")), "")


def _row_user_name(row: Mapping[str, Any]) -> str:
    from ..core.submitter import parse_submitter_name

    return parse_submitter_name(str(_first_nonempty_field(row, "owner", "submitted_by", "user")))


def _format_driver_table(rows: Sequence[Mapping[str, Any]]) -> str:
    head = ("DRIVER", "NAME", "STATE", "WORKER", "CORES", "MIB", "SUBMITTED", "USER")
    cells = [
        (
            row.get("id"),
            _first_nonempty_field(row, "name", "mainclass"),
            row.get("state"),
            _first_nonempty_field(row, "worker"),
            row.get("cores", 0),
            row.get("memory", 0),
            format_local_time(_first_nonempty_field(row, "submitted_ms", "submitted", "starttime"))
            or _first_nonempty_field(row, "submitdate"),
            _row_user_name(row),
        )
        for row in rows
    ]
    looping = [row for row in rows if row.get("crash_loop")]
    notes = [
        replace_control_characters(f"{row['id']} is in a crash loop ({row.get('runs')} runs); see `sparkd status {row['id']}`")
        for row in looping
    ]
    unconfirmed = [row["id"] for row in rows if row.get("unconfirmed_attempts")]
    notes += [
        replace_control_characters(f"{each} has an attempt that may still be running; see `sparkd status {each}`") for each in unconfirmed
    ]
    return "\n".join((_format_table_with_queues(head, cells, rows), *notes))


def _format_table_with_queues(head: Sequence[str], cells: Sequence[Sequence[object]], rows: Sequence[Mapping[str, Any]]) -> str:
    """Format a table, with a last column for the queue if any row is in a queue other than `default`."""
    if all(row.get("queue") in (None, "", "default") for row in rows):
        return format_table(head, cells)
    return format_table((*head, "QUEUE"), [(*line, row.get("queue") or "default") for line, row in zip(cells, rows, strict=True)])


def _format_worker_table(rows: Sequence[Mapping[str, Any]]) -> str:
    head = ("WORKER", "STATE", "CORES", "ALLOCATED", "MIB", "ALLOCATED MIB", "WEB UI")
    keys = ("id", "state", "cores", "coresused", "memory", "memoryused", "webuiaddress")
    notes = [replace_control_characters(f"{row.get('id')} is excluded: {row['setaside']}") for row in rows if row.get("setaside")]
    notes += [replace_control_characters(f"{row.get('id')} is drained for maintenance") for row in rows if row.get("drained")]
    return "\n".join((format_table(head, [[row.get(key, "") for key in keys] for row in rows]), *notes))


def _format_application_table(rows: Sequence[Mapping[str, Any]]) -> str:
    head = ("APPLICATION", "NAME", "STATE", "CORES", "USER", "SUBMITTED")
    cells = [
        (row.get("id"), row.get("name"), row.get("state"), row.get("cores", 0), row.get("user"), format_local_time(row.get("submitted_ms")))
        for row in rows
    ]
    return _format_table_with_queues(head, cells, rows)


def _format_status_field(name: str, value: Any) -> str:
    """Format a field of a driver's status."""
    if name.endswith("_ms"):
        return format_local_time(value)
    if isinstance(value, dict):
        return "; ".join(f"{key}: {_format_status_field('', item)}" for key, item in value.items())
    return replace_control_characters(", ".join(map(str, value)) if isinstance(value, list) else str(value))


def _format_resource_usage(usage: Mapping[str, Any], running: bool) -> tuple[str, str]:
    """Format the measured memory and cores. A peak is 0 if the process exited before it was sampled."""
    memory, cores = (
        [f"{usage[name]}{unit} now"] * running + [f"peak {usage[f'peak_{name}']}{unit}"] if usage[f"peak_{name}"] else []
        for name, unit in (("memory_mb", " MiB"), ("cores", ""))
    )
    return ", ".join(memory), ", ".join((*cores, f"{usage['cpu_s']:.1f} s of CPU time"))


def _format_usage_fields(driver: Mapping[str, Any]) -> dict[str, str]:
    """Format the allocations and the measured usage of a driver, and of its last application's executors."""
    fields = {}
    for prefix, row, size in (("", driver, "memory"), ("executor_", driver.get("last_application") or {}, "memoryperexecutor")):
        if row.get("usage"):
            memory, cores = _format_resource_usage(row["usage"], not row["ended_ms"])
            each, note = (" each", "; peaks are per executor") if prefix else ("", "")
            fields[f"{prefix}cores"] = f"{row['cores']} allocated; used: {cores}"
            fields[f"{prefix}memory"] = f"{row[size]} MiB allocated{each}" + (f"; used: {memory}{note}" if memory else "")
    return fields


def _format_driver_details(row: Mapping[str, Any]) -> str:
    """Format a driver's fields and its state history."""
    nested = ("story", "usage", "last_application", "executor_failure", "heaps_mb", "notices", "omitted_notices")
    fields = {
        name.removesuffix("_ms"): _format_status_field(name, value)
        for name, value in row.items()
        if name not in nested and value is not None
    }
    fields |= _format_usage_fields(row)
    if not row.get("crash_loop"):
        fields.pop("crash_loop", None)
    width = max(map(len, fields))
    lines = [f"{name.ljust(width)}  {text}" for name, text in fields.items() if text]
    if row.get("story"):
        steps = [(format_local_time(step["at_ms"]), step["from"], step["to"], step["why"]) for step in row["story"]]
        lines += ["", "State history:", format_table(("TIME", "FROM", "TO", "REASON"), steps)]
    return "\n".join(lines)


def _fetch_stderr_excerpt(client: Client, driver_id: str) -> tuple[str, str]:
    """Return the formatted excerpt of a driver's stderr or the reason why it is unavailable, and the cause that stderr shows or ""."""
    from ..client import logs
    from ..client.rest import ClientError
    from ..util.stderr_excerpt import SEARCH_BYTES, build_excerpt

    try:
        chunk = logs.read_chunk(client, logs.Process(driver_id), "stderr", None, SEARCH_BYTES)
    except ClientError as error:
        return replace_control_characters(f"stderr is unavailable: {error}"), ""
    if chunk.unavailable:
        return replace_control_characters(f"stderr is unavailable: {chunk.message}"), ""
    if not chunk.data:
        return replace_control_characters(f"stderr is empty. `sparkd logs {driver_id}` shows stdout."), ""
    found = build_excerpt(chunk.data, chunk.begin > 0)
    text = f"Last exception in stderr:\n{found.exception}\n\n" if found.exception else ""
    text += f"End of stderr (`sparkd logs {driver_id}` shows more output):\n{found.tail}"
    return "\n".join(replace_control_characters(line.expandtabs(4)) for line in text.splitlines()), found.cause


def _print_driver_warnings(row: Mapping[str, Any]) -> None:
    """Print the warnings that the driver has reported."""
    from ..core import diagnosis

    messages = diagnosis.format_driver_notices(row.get("notices", ()), row.get("omitted_notices", 0))
    if messages:
        print("\nWarnings:", *map(replace_control_characters, messages), sep="\n")


def _print_failure_diagnosis(client: Client, row: Mapping[str, Any]) -> None:
    """Print the diagnosis, and then the excerpt of stderr if the driver has failed."""
    from ..core import diagnosis

    failed = row["state"] == "FAILED" or row.get("crash_loop")
    tail, cause = _fetch_stderr_excerpt(client, row["id"]) if failed else ("", "")
    messages = diagnosis.combine_failure_messages(row.get("executor_failure", ""), cause, row.get("heaps_mb", {}))
    if messages:
        print("\nDiagnosis:", *map(replace_control_characters, messages), sep="\n")
    if tail:
        print(f"\n{tail}")


def _query_driver(client: Client, driver_id: str) -> dict[str, Any]:
    """Return a driver's status. Raises Failure if the id belongs to an application or a worker, and ClientError."""
    from ..client.rest import Refused

    try:
        return client.driver(driver_id)
    except Refused as error:
        with contextlib.suppress(Refused):
            if error.status == 404 and client.explain(driver_id):
                raise Failure(f"{driver_id} is not a driver. For an application or a worker, run `sparkd explain {driver_id}`.") from None
        raise


def run_status_command(argv: list[str]) -> int:
    """Show one driver."""
    options = create_command_parser("status", "Show the status and state history of a driver, and the end of its stderr if it failed.")
    options.add_argument("id", metavar="DRIVER", help="driver id")
    options.add_argument(
        "--wait", action="store_true", help="wait for the driver to terminate; exit with code 0 if it is FINISHED, or else 1"
    )
    options.add_argument("--no-progress", action="store_true", help="omit the job's progress and link")
    add_connection_options(options, waits_for_driver=True)
    args = options.parse_args(argv)
    client = create_client(args)
    row = _query_driver(client, args.id)
    if args.wait:
        from ..client.rest import wait_until_ended

        client.disable_leader_timeout()
        row = wait_until_ended(client, args.id, lambda state: print_stderr(f"{args.id} {state}"))
    if args.json:
        print_json(row)
    else:
        from .progress_display import query_progress_fields

        print(_format_driver_details(row if args.no_progress else row | query_progress_fields(client, args.id)), flush=True)
        _print_driver_warnings(row)
        _print_failure_diagnosis(client, row)
    return 0 if not args.wait or row["state"] == "FINISHED" else 1


def _kill_driver_or_application(client: Client, entity: str, give_up: bool, repeat_writes: bool) -> str:
    """Kill the driver with this id or, if there is none, the application with this id.

    Id formats are configurable, so an id does not show whether it names a driver or an application. Raises Refused.
    """
    from ..client.rest import Refused

    try:
        return client.kill(entity, give_up, repeat_writes)
    except Refused as no_driver:
        if no_driver.status != 404:
            raise
        try:
            return client.kill_application(entity)
        except Refused as refusal:
            raise (no_driver if refusal.status == 404 else refusal) from None


def _add_filter_options(options: argparse.ArgumentParser) -> argparse._ArgumentGroup:
    group = options.add_argument_group("filters")
    group.add_argument("--user", help="select the drivers and applications of this user")
    group.add_argument("--state", help="select entries in this state, such as SUBMITTED or RUNNING")
    group.add_argument("--queue", help="select the drivers and applications in this queue")
    return group


def _parse_state_filter(args: argparse.Namespace) -> str:
    """Return the value of --state, or "". Raises UsageError."""
    from ..core.states import ApplicationState, DriverState, WorkerState

    states = sorted({str(state) for kind in (DriverState, ApplicationState, WorkerState) for state in kind})
    if (state := str(args.state or "").upper()) and state not in states:
        raise UsageError(f"--state {args.state} is not a known state. Use one of {', '.join(states)}.")
    return state


def _filter_rows(
    rows: Sequence[Mapping[str, Any]], args: argparse.Namespace, user_drivers: Collection[str] = ()
) -> list[Mapping[str, Any]]:
    """Return the rows that match all filters.

    An application also matches --user if its driver's id is in `user_drivers`.
    """
    return [
        row
        for row in rows
        if (not args.state or row.get("state") == args.state.upper())
        and (not args.queue or (row.get("queue") or "default") == args.queue)
        and (not args.user or _row_user_name(row) == args.user or row.get("driver") in user_drivers)
    ]


def _select_ids_to_kill(client: Client, args: argparse.Namespace) -> list[str]:
    """Return the matching active drivers and client-mode applications. Waiting work comes first, so that it cannot take freed capacity."""
    state = _parse_state_filter(args)
    if args.lost_attempts:
        return [
            row["id"] for row in _filter_rows(client.drivers(state), args) if row["state"] == "UNKNOWN" or row.get("unconfirmed_attempts")
        ]
    rows = [*client.drivers(state), *(row for row in client.applications(state) if not row.get("driver"))]
    active = [row for row in _filter_rows(rows, args) if row["state"] not in ("FINISHED", "FAILED", "KILLED", "ERROR")]
    return [row["id"] for row in sorted(active, key=lambda row: row["state"] in ("RUNNING", "UNKNOWN"))]


def run_kill_command(argv: list[str]) -> int:
    """Kill drivers and applications."""
    options = create_command_parser(
        "kill", "Kill drivers or applications. `sparkd list` takes the same filters, and shows when they have terminated."
    )
    options.add_argument("ids", nargs="*", metavar="ID", help="driver or application id")
    _add_filter_options(options)
    lost = options.add_argument_group("lost attempts", "Use these options only if you know that the lost attempts are not running.")
    choice = lost.add_mutually_exclusive_group()
    choice.add_argument(
        "--lost-attempts",
        action="store_true",
        help="only treat a driver's attempts on DEAD workers as ended. A running attempt continues. If the current attempt is lost, "
        "the job runs again with --supervise, --disconnect-timeout or a remaining retry, but fails if it may have begun to write",
    )
    choice.add_argument(
        "--give-up",
        action="store_true",
        help="kill the driver, including a running attempt, and treat its attempts on unreachable workers as ended. "
        "The job runs again only if its current attempt is unreachable and a retry remains. "
        "That retry needs --repeat-writes if the attempt may have begun to write",
    )
    lost.add_argument(
        "--repeat-writes", action="store_true", help="with --give-up: retry the job even if that can write its rows a second time"
    )
    add_connection_options(options)
    args = options.parse_args(argv)
    filters = [value for value in (args.user, args.state, args.queue) if value is not None]
    if bool(args.ids) == bool(filters) or not all(filters):  # An empty shell variable must not widen the selection.
        raise UsageError("Pass either ids, or any of --user, --state and --queue with a value that is not empty.")
    if args.repeat_writes and not args.give_up:
        raise UsageError("--repeat-writes requires --give-up")
    client = create_client(args)
    from ..client.rest import Refused

    answers, failed = {}, False
    for entity in args.ids or _select_ids_to_kill(client, args):
        try:
            if args.lost_attempts:
                message = client.give_up_lost_attempts(entity)
            else:
                message = _kill_driver_or_application(client, entity, args.give_up, args.repeat_writes)
            answers[entity] = {"ok": True, "message": message}
        except Refused as refusal:
            if refusal.status in (401, 403):
                raise
            # Selected work may have finished since the listing. With --give-up, a conflict can also be a rejected retry.
            tolerated = (404,) if args.give_up else (404, 409)
            failed |= bool(args.ids) or refusal.status not in tolerated
            answers[entity] = {"ok": False, "message": str(refusal)}
        if not args.json:
            print(replace_control_characters(f"{entity}: {answers[entity]['message']}"))
    if args.json:
        print_json(answers)
    elif not answers:
        print("no driver with a lost attempt matches" if args.lost_attempts else "no active driver or client-mode application matches")
    return 1 if failed else 0


def _parse_list_arguments(argv: list[str]) -> argparse.Namespace:
    """Parse and validate the arguments of `sparkd list`. Raises UsageError."""
    options = create_command_parser("list", "List jobs with their progress, schedules, or drivers, workers and applications.", LIST_EPILOG)
    about = "what to list (default: all, which means workers, drivers and applications)"
    choices = ("jobs", "schedules", "drivers", "workers", "applications", "all")
    options.add_argument("what", nargs="?", choices=choices, default="all", help=about)
    filters = _add_filter_options(options)
    filters.add_argument("--name", metavar="TEXT", help="select the jobs whose names contain all words of TEXT, ignoring case and accents")
    filters.add_argument(
        "--last", type=integer_argument_type(0), metavar="N", help=f"number of completed jobs to show (default: {LAST_JOBS})"
    )
    add_connection_options(options)
    args: argparse.Namespace = options.parse_args(argv)
    args.state = _parse_state_filter(args)
    if (args.user or args.queue) and args.what == "workers":
        raise UsageError("--user and --queue apply only to drivers and applications.")
    if (args.state or args.queue) and args.what == "schedules":
        raise UsageError("--state and --queue do not apply to `sparkd list schedules`.")
    if (args.name is not None or args.last is not None) and args.what != "jobs":
        raise UsageError("--name and --last apply only to `sparkd list jobs`.")
    return args


def _query_matching_rows(client: Client, args: argparse.Namespace) -> dict[str, list[Mapping[str, Any]]]:
    """Return the matching rows of each requested table."""
    tables = {}
    if args.what in ("workers", "all") and not (args.user or args.queue):
        tables["workers"] = _filter_rows(client.workers(), args)
    if args.what in ("drivers", "all"):
        tables["drivers"] = _filter_rows(client.drivers(args.state), args)
    if args.what in ("applications", "all"):
        applications = client.applications(args.state)
        # An application's driver can be in a state other than --state.
        user_drivers = {row["id"] for row in client.drivers() if _row_user_name(row) == args.user} if args.user else set()
        tables["applications"] = _filter_rows(applications, args, user_drivers)
    return tables


def run_list_command(argv: list[str]) -> int:
    """Show a table of jobs, or tables of drivers, applications and workers."""
    args = _parse_list_arguments(argv)
    client = create_client(args)
    if args.what == "jobs":
        from . import job_table

        last = LAST_JOBS if args.last is None else args.last
        job_table.print_jobs(client, job_table.JobQuery(args.name or "", args.user or "", args.queue or "", args.state, last), args.json)
        return 0
    if args.what == "schedules":
        from .schedule_management import print_schedules

        print_schedules(client, args.user or "", args.json)
        return 0
    tables = _query_matching_rows(client, args)
    if args.json:
        print_json(tables if args.what == "all" else tables[args.what])
        return 0
    formats = {"workers": _format_worker_table, "drivers": _format_driver_table, "applications": _format_application_table}
    print("\n\n".join(formats[name](rows) if rows else f"no {name}" for name, rows in tables.items()))
    return 0


def run_explain_command(argv: list[str]) -> int:
    """Explain the state of a driver, worker or application."""
    options = create_command_parser("explain", "Explain the state of a driver, worker or application, and what it is waiting for.")
    options.add_argument("id", metavar="ID", help="driver, worker or application id")
    add_connection_options(options)
    args = options.parse_args(argv)
    sentences = create_client(args).explain(args.id)
    if not sentences:
        raise Failure(f"no driver, worker or application has the id {args.id}")
    print_json({"id": args.id, "sentences": sentences}) if args.json else print("\n".join(map(replace_control_characters, sentences)))
    return 0
