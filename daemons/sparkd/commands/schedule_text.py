"""Formats the leader's responses about schedules for the command line. No I/O."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any

from ..core.submitter import parse_submitter_name
from ..http.ui.formatting import format_duration, format_weekday
from .common import format_local_time, format_table

Row = Mapping[str, Any]

#: `sparkd schedule show` prints this many of the ledger's newest ranges.
SHOWN_RANGES = 10


def prefix_with_weekday(time: str) -> str:
    """Return a time in RFC 3339 format after its weekday."""
    return f"{format_weekday(time)} {time}"


def owner_or_submitter(row: Row) -> str:
    """Return a schedule's owner, or without separate users its submitter."""
    return str(row["owner"] or parse_submitter_name(row["submitted_by"]))


def format_schedule_table(rows: Sequence[Row]) -> list[str]:
    """Return a table of schedules, followed by their notes."""
    if not rows:
        return ["no schedules"]
    head = ("SCHEDULE", "USER", "EXPRESSION", "TIME ZONE", "STATE", "NEXT RUN", "LAST RESULT")
    cells = [
        (
            row["name"],
            owner_or_submitter(row),
            row["cron"],
            row["time_zone"],
            row["state"],
            _format_next_run_time(row),
            _format_last_result(row),
        )
        for row in rows
    ]
    lines = format_table(head, cells).splitlines()
    for row in rows:
        lines += _format_schedule_notes(row)
    return lines


def _format_next_run_time(row: Row) -> str:
    return prefix_with_weekday(row["next_times"][0]) if row["next_times"] else ""


def _format_last_result(row: Row) -> str:
    last = row["last_run"]
    return f"{last['state']} ({last['scheduled_time']})" if last else ""


def _format_schedule_notes(row: Row) -> list[str]:
    """Return a schedule's problems, failures and backfills, and the reason for a wait unless a problem includes it."""
    notes = [f"{problem['message']}; {problem['fix']}" for problem in row["problems"]]
    notes += row["notes"]
    notes += [_describe_backfill(row["name"], backfill) for backfill in row["backfills"]]
    if row["reason"] and not any(row["reason"] in note for note in notes):
        verb = "is blocked" if row["state"] == "BLOCKED" else "waits"
        notes.append(f"the schedule {row['name']} {verb}: {row['reason']}")
    return notes


def _describe_backfill(name: str, backfill: Row) -> str:
    first, last = backfill["next_time"], backfill["last_time"]
    times = f" for {first}" if backfill["queued"] == 1 else f", the next for {first} and the last for {last}"
    progress = f"{backfill['started']} of {backfill['started'] + backfill['queued']} started"
    origin = f"request {backfill['request']} by {parse_submitter_name(backfill['submitted_by']) or 'an unnamed client'}"
    return f"the schedule {name} has {format_run_count(backfill['queued'], 'queued ')}{times} ({progress}, {origin})"


def format_run_count(count: int, adjective: str = "") -> str:
    """Return a text such as "1 run" or "3 queued runs"."""
    return f"{count} {adjective}run{'' if count == 1 else 's'}"


def format_schedule_details(row: Row) -> list[str]:
    """Return a schedule's fields, its submission, its notes and its history."""
    from ..schedules.submission import format_cli_option

    settings = row["settings"]
    fields = {
        "name": row["name"],
        "state": row["state"],
        "expression": row["cron"],
        "time zone": row["time_zone"],
        "options": "" if settings else " ".join(" ".join(format_cli_option(*option)) for option in row["options"].items()),
        "version": row["version"],
        "notify": row["notify"],
        "owner": row["owner"],
        "submitted by": row["submitted_by"],
        "submitted": format_local_time(row["deployed_ms"]),
        "next runs": ", ".join(map(prefix_with_weekday, row["next_times"])),
        "last success": format_local_time(row["last_success_ms"]),
    }
    width = max(map(len, fields))
    lines = [f"{name.ljust(width)}  {value}" for name, value in fields.items() if value]
    if settings:
        lines += ["", "Submission:", *(f"  {name}: {text}" for name, text in settings.items())]
    if notes := _format_schedule_notes(row):
        lines += ["", *notes]
    if row.get("ledger"):  # A leader of 0.8.0 has no ledger.
        lines += ["", *_format_ledger(row["ledger"])]
    head = ("SCHEDULED TIME", "RESULT", "DRIVER", "ENDED (LOCAL TIME)", "DURATION", "PEAK MEMORY", "VERSION", "NOTE")
    runs = format_table(head, [_format_run_cells(run) for run in row["runs"]]) if row["runs"] else "no runs"
    return [*lines, "", *runs.splitlines()]


def _format_ledger(ranges: Sequence[Row]) -> list[str]:
    cells = [(times["first_time"], times["last_time"], times["state"]) for times in reversed(ranges[-SHOWN_RANGES:])]
    lines = format_table(("FIRST OCCURRENCE", "LAST OCCURRENCE", "OUTCOME"), cells).splitlines()
    if len(ranges) > SHOWN_RANGES:
        lines.append(f"--json lists all {len(ranges)} ranges.")
    return lines


def _format_run_cells(run: Row) -> tuple[str, ...]:
    duration = "" if run["duration_ms"] is None else format_duration(run["duration_ms"])
    ended = format_local_time(run["ended_ms"])
    return (
        run["scheduled_time"],
        run["state"],
        run["driver_id"],
        ended,
        duration,
        _format_peak_memory(run),
        run["version"],
        _format_run_note(run),
    )


def _format_peak_memory(run: Row) -> str:
    peaks = []
    for process in ("driver", "executor"):
        if peak := run[f"{process}_memory"]:
            limit = f" of {peak['limit_mb']}" if peak["limit_mb"] else ""
            peaks.append(f"{process} {peak['used_mb']}{limit} MiB")
    return ", ".join(peaks)


def _format_run_note(run: Row) -> str:
    if run["first_missed_time"]:
        return f"all occurrences since {run['first_missed_time']}"
    return "started manually" if run["manual"] else ""


def is_run_active(run: Row) -> bool:
    """Return whether a run's driver has not ended yet."""
    return bool(run["driver_id"]) and run["ended_ms"] is None and run["state"] != "UNKNOWN"


def _describe_active_runs(row: Row) -> list[str]:
    active = [run["driver_id"] for run in row["runs"] if is_run_active(run)]
    return [f"The run {driver_id} continues. To stop it, run: sparkd kill {driver_id}" for driver_id in active]


def describe_pause(row: Row) -> list[str]:
    """Return the result of a pause, with the runs that continue."""
    lines = [f"The schedule {row['name']} is paused.", *_describe_active_runs(row)]
    if row["backfills"]:
        lines.append(f"Its queued runs still start. To cancel them, run: sparkd schedule cancel {row['name']}")
    return lines


def describe_cancellation(row: Row) -> list[str]:
    """Return the queue that remains. The number of cancelled runs would be 0 if the client had to repeat its request."""
    remaining = [_describe_backfill(row["name"], backfill) for backfill in row["backfills"]]
    first_line = (
        "That request has no queued runs now. Other requests remain:"
        if remaining
        else f"The schedule {row['name']} has no queued runs now."
    )
    return [first_line, *remaining, *_describe_active_runs(row)]


def describe_dismissal(row: Row) -> list[str]:
    """Return the failures that remain after `sparkd schedule dismiss`."""
    if not row["failures"]:
        return [f"The schedule {row['name']} has no failures that need attention now."]
    lines = ["These failures still need attention:"]
    for run in row["failures"]:
        start = f"{run['first_missed_time']} to " if run["first_missed_time"] else ""
        lines.append(f"  {start}{run['scheduled_time']} {run['state']}")
    return lines


def describe_test_notification(row: Row) -> list[str]:
    """Return the result of a delivered test message."""
    return [f"The server of {row['notify']} has accepted the test message. Check that the message has arrived in the channel."]


def describe_resumption(row: Row) -> list[str]:
    """Return the result of a resumption."""
    lines = [f"The schedule {row['name']} is active. Its next run is on {_format_next_run_time(row)}.", *describe_omitted_or_due_run(row)]
    return [*lines, row["warning"]] if row["warning"] else lines


def describe_omitted_or_due_run(row: Row) -> list[str]:
    """Return what a deployment or a resumption does with the occurrences that have not started."""
    lines = []
    if row.get("omitted"):
        lines += _describe_omitted_ranges(row)
    elif row["omitted_time"]:  # A leader of 0.8.0 reports only the newest occurrence.
        command = f"sparkd schedule run {row['name']} --for {row['omitted_time']}"
        lines.append(f"Omitted occurrences do not start. To start the newest of them, run: {command}")
    if row["due_time"]:
        lines.append(f"The run for {row['due_time']} is due, and starts as soon as possible.")
    return lines


def _describe_omitted_ranges(row: Row) -> list[str]:
    count = row["omitted_count"]
    if count == 1:
        lines = ["1 occurrence has not started. To start it, run:"]
    elif count is None:
        lines = ["More occurrences have not started than one request may queue. To start them, run this command for parts of its range:"]
    else:
        lines = [f"{count} occurrences have not started. To start them, run:"]
    for times in row["omitted"]:
        period = times["last_time"] if times["first_time"] == times["last_time"] else f"{times['first_time']}..{times['last_time']}"
        lines.append(f"  sparkd schedule run {row['name']} --for {period}")
    if any(times["state"] == "UNKNOWN" for times in row["omitted"]):
        lines.append("Some of these occurrences may have run between the backup and the restore, so check their output first.")
    return lines


def describe_changes(row: Row) -> list[str]:
    """Return one line for each setting that an update adds, removes or changes."""
    if row["created"]:
        return []
    return [f"  {_describe_change(change)}" for change in row["changes"]] or ["  no changes"]


def _describe_change(change: Row) -> str:
    name, before, after = change["name"], change["before"], change["after"]
    if before is None:
        return f"added {name}: {after}"
    if after is None:
        return f"removed {name}: {before}"
    return f"changed {name}: a hidden value differs" if before == after else f"changed {name}: {before} -> {after}"


def describe_deletion(row: Row) -> list[str]:
    """Return the result of a deletion."""
    return [f"The schedule {row['name']} was deleted. Its queued runs do not start, but an active run continues."]
