"""Selects the times that `sparkd schedule run` asks for, and queues their runs. rules.py starts the queued runs."""

from __future__ import annotations

import json
import shlex
from collections.abc import Iterator
from dataclasses import dataclass, replace
from itertools import islice

from ..core import codec
from ..core.schedule_records import Backfill, Schedule
from ..core.values import DriverDescription
from ..errors import ScheduleError
from . import cron, history, rules, written_dates
from .rules import Context

#: The limits of one schedule's queue, which is a part of the schedule's record.
MAX_QUEUED_RUNS = 1000
MAX_QUEUE_BYTES = 32 * 1024


@dataclass(frozen=True, slots=True)
class Request:
    """A request for runs.

    id: the same for all attempts of one request. time: a date, a time, a range FIRST..LAST, or "" for the default.
    failed: select only the failed and missed times. queue: queue a run that cannot start now, instead of rejecting it.
    repeats_writes: also accept the times whose earlier runs have begun an unrepeatable write.
    """

    id: str
    time: str = ""
    failed: bool = False
    queue: bool = False
    arguments: tuple[str, ...] = ()
    repeats_writes: bool = False

    @property
    def can_select_multiple_runs(self) -> bool:
        """Whether the request can select more than one time."""
        return self.failed or ".." in self.time


@dataclass(frozen=True, slots=True)
class Accepted:
    """The response to a Request. `id` and `scheduled_time` belong to its first run. `id` is "" while that run is queued."""

    id: str
    scheduled_time: str | None
    request: str
    count: int
    warning: str = ""


def select_run_times(schedule: Schedule, request: Request, now_s: int) -> list[int]:
    """Return the scheduled times of a request's runs, in order. Raises ScheduleError."""
    expression, zone = schedule.cron, schedule.time_zone
    try:
        if request.failed:
            return _select_failed_times_to_rerun(schedule, request.time)
        if request.can_select_multiple_runs:
            return _select_times_in_range(schedule, request.time, now_s)
        if request.time:
            return [cron.parse_occurrence(expression, zone, request.time)]
        return [cron.latest_due_occurrence_s(expression, zone, now_s - cron.HORIZON_S, now_s) or now_s]
    except cron.CronError as error:
        raise ScheduleError(400, f"{error}.") from None


def _select_times_in_range(schedule: Schedule, text: str, now_s: int) -> list[int]:
    expression, zone = schedule.cron, schedule.time_zone
    times = _collect_times_within_limit(cron.occurrences_in_range(expression, zone, *cron.parse_period(expression, zone, text)))
    if not times:
        raise ScheduleError(400, f"The schedule has no occurrence in {text}. Its expression is {expression} in {zone}.")
    if future := [unix_s for unix_s in times if unix_s > now_s]:
        time = cron.to_local_time(zone, future[0]).isoformat()
        raise ScheduleError(400, f"The range {text} includes {time}, which is in the future. End the range before that occurrence.")
    return times


def _select_failed_times_to_rerun(schedule: Schedule, text: str) -> list[int]:
    """Return the failed and missed times within a period, except those that already have a queued or active run."""
    pending = {result.scheduled_s for result in schedule.results if not result.state}
    for backfill in schedule.backfills:
        pending.update(backfill.times_s)
    return sorted(set(_collect_times_within_limit(unix_s for unix_s in _failed_times_in_period(schedule, text) if unix_s not in pending)))


def _failed_times_in_period(schedule: Schedule, text: str) -> Iterator[int]:
    expression, zone = schedule.cron, schedule.time_zone
    period = cron.parse_period(expression, zone, text) if text else None
    for result in history.unresolved_failures(schedule):
        first_s, last_s = result.first_s or result.scheduled_s, result.scheduled_s
        start_s, end_s = (max(first_s, period[0]), min(last_s, period[1])) if period else (first_s, last_s)
        # The ends of a missed range are no occurrences if the expression has changed since.
        yield from (unix_s for unix_s in {first_s, last_s} if start_s <= unix_s <= end_s)
        yield from cron.occurrences_in_range(expression, zone, max(start_s, first_s + 1), min(end_s, last_s - 1))


def _collect_times_within_limit(times: Iterator[int]) -> list[int]:
    selected = list(islice(times, MAX_QUEUED_RUNS + 1))
    if len(selected) > MAX_QUEUED_RUNS:
        raise ScheduleError(400, f"The request selects more than {MAX_QUEUED_RUNS} runs, which is the limit. Pass a shorter range.")
    return selected


def reject_written_times(schedule: Schedule, request: Request, times: list[int], context: Context) -> None:
    """Raise ScheduleError if a request would repeat a write without --repeat-writes."""
    if request.repeats_writes:
        return
    written = rules.select_times_needing_repeat_writes(schedule, times, context)
    if written:
        command = _format_command_with_repeat_writes(schedule, request)
        raise ScheduleError(409, written_dates.describe_rejection(schedule, written, len(times), command))


def _format_command_with_repeat_writes(schedule: Schedule, request: Request) -> str:
    words = ["sparkd", "schedule", "run", schedule.name]
    if request.time:
        words += ["--for", request.time]
    if request.failed:
        words.append("--failed")
    words.append("--repeat-writes")
    if request.arguments:  # The arguments may be secret, and the audit log gets the message.
        words += ["--", "ARGS"]
    return shlex.join(words)


def selected_times_warning(schedule: Schedule, request: Request, times: list[int], now_s: int) -> str:
    """Return what the user must know about the selected times, or ""."""
    if times and times[-1] > now_s:
        return "The scheduled time is in the future. If this run begins an unrepeatable write, the occurrence of that time does not start."
    if not request.failed or schedule.forgotten_s is None:
        return ""
    if request.time and cron.parse_period(schedule.cron, schedule.time_zone, request.time)[0] > schedule.forgotten_s:
        return ""
    time = cron.to_local_time(schedule.time_zone, schedule.forgotten_s).isoformat()
    return f"The history has dropped failures up to {time}, so --failed omits them. To repeat those runs, pass a range without --failed."


def enqueue_backfill(schedule: Schedule, backfill: Backfill) -> Schedule:
    """Return a schedule with another backfill at the end of its queue. Raises ScheduleError."""
    changed = replace(schedule, backfills=(*schedule.backfills, backfill))
    advice = f"Wait for the queued runs, or cancel them with `sparkd schedule cancel {schedule.name}`."
    count = count_queued_runs(changed)
    if count > MAX_QUEUED_RUNS:
        raise ScheduleError(409, f"The schedule would have {count} queued runs, but the limit is {MAX_QUEUED_RUNS}. {advice}")
    size = len(json.dumps(codec.encode(changed.backfills)))
    if size > MAX_QUEUE_BYTES:
        message = f"The queued requests would have {size} bytes, but the limit is {MAX_QUEUE_BYTES}."
        raise ScheduleError(409, f"{message} Pass one range instead of many dates, or shorter arguments. {advice}")
    return changed


def cancel_queued_runs(schedule: Schedule, request: str) -> Schedule:
    """Return a schedule without the queued runs of one request, or without any queued runs if `request` is ""."""
    return replace(schedule, backfills=tuple(backfill for backfill in schedule.backfills if request not in ("", backfill.id)))


def count_queued_runs(schedule: Schedule) -> int:
    """Return the number of queued runs."""
    return sum(len(backfill.times_s) for backfill in schedule.backfills)


def count_runs_of_request(schedule: Schedule, request: str, context: Context) -> int:
    """Return the number of started and queued runs of a request. It is 0 for a new request."""
    for backfill in schedule.backfills:
        if backfill.id == request:
            return backfill.started + len(backfill.times_s)
    count = 0
    while rules.manual_run_driver_id(schedule, request, count, context):
        count += 1
    return count


def first_run_time_s(schedule: Schedule, request: str) -> int | None:
    """Return the scheduled time of a request's first run, or None if it has no runs."""
    started = [result.scheduled_s for result in schedule.results if result.request == request]
    queued = [backfill.times_s[0] for backfill in schedule.backfills if backfill.id == request]
    return min((*started, *queued), default=None)


def find_first_run_blocker(schedule: Schedule, request: Request, description: DriverDescription, context: Context) -> str:
    """Return why the first run of a request cannot start now, or ""."""
    if why := rules.describe_blocking_driver(schedule, description, context.cluster):
        return why
    if schedule.backfills:
        return "an earlier run is queued"
    return "an occurrence is due" if request.queue and rules.due_occurrence_s(schedule, context) is not None else ""
