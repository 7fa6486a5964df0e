"""`sparkd schedule` and `sparkd list schedules`: show, pause, resume, delete and run schedules."""

from __future__ import annotations

import argparse
from collections.abc import Mapping
from functools import partial
from typing import Any

from ..client.rest import Client, new_request_id
from .common import UsageError, add_client, create_client, local_time, parser, plain, print_json, report, table

ABOUT = "Show, pause, resume, delete or run a schedule. `sparkd submit --schedule` creates and updates schedules."
EPILOG = """examples:
  sparkd list schedules
  sparkd schedule show nightly
  sparkd schedule pause nightly
  sparkd schedule run nightly --for 2027-01-31 --follow

A pause or a deletion does not stop an active run; use `sparkd kill` for that. `resume` starts no omitted occurrence.
`run` uses the schedule's current files, also while the schedule is paused. It fails while another run is active."""

Row = Mapping[str, Any]


def run(argv: list[str]) -> int:
    """Apply an action to one schedule."""
    options = parser("schedule", ABOUT, EPILOG)
    options.add_argument("action", choices=("show", "pause", "resume", "delete", "run"), help="what to do with the schedule")
    options.add_argument("name", metavar="NAME", help="name of the schedule")
    about = "run: the scheduled date or time, such as 2027-01-31 or 2027-01-31T02:00 (default: the newest occurrence)"
    options.add_argument("--for", dest="time", metavar="TIME", help=about)
    about = "run: print the driver's output and exit with its exit code; SIGINT or SIGTERM kills the driver"
    options.add_argument("--follow", action="store_true", help=about)
    add_client(options, waits_for_driver=True)
    if argv[:1] == ["list"]:
        raise UsageError("to list the schedules, run `sparkd list schedules`")
    args = options.parse_args(argv)
    _validate(args)
    if args.action == "run":
        return _run_now(args)
    client = create_client(args)
    request, describe = {
        "show": (client.schedule, _details),
        "pause": (client.pause_schedule, _describe_pause),
        "resume": (client.resume_schedule, _describe_resumption),
        "delete": (client.delete_schedule, _describe_deletion),
    }[args.action]
    row = request(args.name)
    if args.json:
        print_json(row)
    else:
        print("\n".join(map(plain, describe(row))))
    return 0


def _validate(args: argparse.Namespace) -> None:
    from ..core.schedules import name_problem

    if why := name_problem(args.name):
        raise UsageError(why)
    if args.action != "run" and (args.time is not None or args.follow):
        raise UsageError("--for and --follow apply only to `sparkd schedule run`")
    if args.time == "":  # An empty shell variable must not select the newest occurrence.
        raise UsageError("--for is empty; pass a date such as 2027-01-31")
    if args.follow and args.json:
        raise UsageError("--follow and --json cannot be used together, because the driver's output goes to stdout")


def _run_now(args: argparse.Namespace) -> int:
    request_id = new_request_id()

    def start(client: Client) -> Row:
        started = client.run_schedule(args.name, request_id, args.time or "")
        report(f"sparkd schedule: Started {args.name} for {started['scheduled_time']}.")
        if started["warning"]:
            report(f"sparkd schedule: warning: {started['warning']}")
        return started

    if args.follow:
        from .follow import follow_driver

        return follow_driver(partial(create_client, args), lambda client, _: start(client)["id"], request_id)
    started = start(create_client(args))
    if args.json:
        print_json(started)
    else:
        print(started["id"])
    return 0


def show_list(client: Client, user: str, as_json: bool) -> None:
    """Print the schedules, or only those of one user."""
    rows = [row for row in client.schedules() if not user or _user(row) == user]
    if as_json:
        print_json(rows)
        return
    head = ("SCHEDULE", "USER", "EXPRESSION", "TIME ZONE", "STATE", "NEXT RUN", "LAST RESULT")
    cells = [(row["name"], _user(row), row["cron"], row["time_zone"], row["state"], _next_time(row), _last_result(row)) for row in rows]
    print(table(head, cells) if rows else "no schedules")
    for row in rows:
        for line in _notes(row):
            print(plain(line))


def _user(row: Row) -> str:
    from ..core.submitter import user_of

    return str(row["owner"] or user_of(row["submitted_by"]))


def _next_time(row: Row) -> str:
    return next(iter(row["next_times"]), "")


def _last_result(row: Row) -> str:
    last = row["last_run"]
    return f"{last['state']} ({last['scheduled_time']})" if last else ""


def _notes(row: Row) -> list[str]:
    """Return a schedule's problems with their fixes, and the reason for a wait unless a problem includes it."""
    notes = [f"{problem['message']}; {problem['fix']}" for problem in row["problems"]]
    if row["reason"] and not any(row["reason"] in note for note in notes):
        verb = "waits" if row["state"] == "ACTIVE" else "is blocked"
        notes.append(f"the schedule {row['name']} {verb}: {row['reason']}")
    return notes


def _details(row: Row) -> list[str]:
    fields = {
        "name": row["name"],
        "state": row["state"],
        "expression": row["cron"],
        "time zone": row["time_zone"],
        "options": " ".join(_format_option(name, value) for name, value in row["options"].items()),
        "owner": row["owner"],
        "submitted by": row["submitted_by"],
        "submitted": local_time(row["deployed_ms"]),
        "next runs": ", ".join(row["next_times"]),
        "last success": local_time(row["last_success_ms"]),
    }
    width = max(map(len, fields))
    lines = [f"{name.ljust(width)}  {value}" for name, value in fields.items() if value]
    if notes := _notes(row):
        lines += ["", *notes]
    cells = [(run["scheduled_time"], run["state"], run["driver_id"], local_time(run["ended_ms"]), _remark(run)) for run in row["runs"]]
    runs = table(("SCHEDULED TIME", "RESULT", "DRIVER", "ENDED (LOCAL TIME)", "NOTE"), cells) if cells else "no runs"
    return [*lines, "", *runs.splitlines()]


def _format_option(field: str, value: object) -> str:
    """Return a job option as it is written on the command line."""
    flag = "--grace-period" if field == "grace_s" else f"--{field.removesuffix('_s').replace('_', '-')}"
    return f"{flag} {value:.10g}s" if field.endswith("_s") and isinstance(value, int | float) else f"{flag} {value}"


def _remark(run: Row) -> str:
    if run["first_missed_time"]:
        return f"all occurrences since {run['first_missed_time']}"
    return "started manually" if run["manual"] else ""


def _describe_pause(row: Row) -> list[str]:
    active = [run["driver_id"] for run in row["runs"] if run["driver_id"] and run["ended_ms"] is None and run["state"] != "UNKNOWN"]
    lines = [f"The schedule {row['name']} is paused."]
    return lines + [f"The run {driver_id} continues. To stop it, run: sparkd kill {driver_id}" for driver_id in active]


def _describe_resumption(row: Row) -> list[str]:
    return [f"The schedule {row['name']} is active. Its next run is at {_next_time(row)}.", *describe_past_occurrences(row)]


def describe_past_occurrences(row: Row) -> list[str]:
    """Return what a deployment or a resumption does with the occurrences that have not started."""
    if row["omitted_time"]:
        command = f"sparkd schedule run {row['name']} --for {row['omitted_time']}"
        return [f"Omitted occurrences do not start. To start the newest of them, run: {command}"]
    return [f"The run for {row['due_time']} is due, and starts as soon as possible."] if row["due_time"] else []


def _describe_deletion(row: Row) -> list[str]:
    return [f"The schedule {row['name']} was deleted. An active run continues."]
