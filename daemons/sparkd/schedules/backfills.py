"""Selects the times that `sparkd schedule run` asks for, and queues their runs. rules.py starts the queued runs."""

from __future__ import annotations

import json
import math
import shlex
from collections.abc import Iterator
from dataclasses import dataclass, replace
from datetime import datetime
from itertools import islice

from ..core import codec
from ..core.revocations import fingerprint
from ..core.schedule_records import TIME_VARIABLE, Backfill, KnownRequest, Result, Schedule
from ..core.values import DriverDescription
from ..errors import ScheduleError
from . import cron, ledger, rules, written_dates
from .rules import Context, PlannedRun

#: The limits of one schedule's queue, which is a part of the schedule's record.
MAX_QUEUED_RUNS = 1000
MAX_QUEUE_BYTES = 32 * 1024
#: The record has the ids of this many requests. An older request is recognized by its queued runs and its drivers.
MAX_REQUESTS = 10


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

    @property
    def options_hash(self) -> str:
        """A short hash of the options that select the runs."""
        return fingerprint(json.dumps([self.time, self.failed, self.arguments]).encode())[:8]


@dataclass(frozen=True, slots=True)
class Accepted:
    """The response to a Request.

    id, scheduled_time, count: the request's first driver, which is "" while that run is queued, its first time, and its number of runs.
    times: all selected times, including those that another request has queued. is_repeated: an earlier request had the same id.
    removed_runs: Schedule.removed_runs when the leader first accepted the request.
    """

    id: str
    scheduled_time: str | None
    request: str
    count: int
    times: tuple[str, ...]
    removed_runs: int
    warning: str = ""
    is_repeated: bool = False


def select_run_times(schedule: Schedule, request: Request, now_s: int) -> list[int]:
    """Return the scheduled times that a request selects, in order. Raises ScheduleError."""
    expression, zone = schedule.cron, schedule.time_zone
    now_s = _last_past_second(schedule, now_s)
    try:
        if request.failed:
            return _collect_times_within_limit(_iterate_failed_times(schedule, request.time))
        if request.can_select_multiple_runs:
            return _select_times_in_range(schedule, request.time, now_s)
        if request.time:
            return [cron.parse_occurrence(expression, zone, request.time)]
        return [cron.latest_due_occurrence_s(expression, zone, now_s - cron.HORIZON_S, now_s) or now_s]
    except cron.CronError as error:
        raise ScheduleError(400, f"{error}.") from None


def _last_past_second(schedule: Schedule, now_s: int) -> int:
    """Return the end of the past. After a move to a later time of day, today's occurrence is past before its new time."""
    return max(now_s, schedule.moved_cursor_s or 0)


def _select_times_in_range(schedule: Schedule, text: str, now_s: int) -> list[int]:
    expression, zone = schedule.cron, schedule.time_zone
    times = _collect_times_within_limit(cron.occurrences_in_range(expression, zone, *cron.parse_period(expression, zone, text)))
    if not times:
        raise ScheduleError(400, f"The schedule has no occurrence in {text}. Its expression is {expression} in {zone}.")
    if future := [unix_s for unix_s in times if unix_s > now_s]:
        time = cron.to_local_time(zone, future[0]).isoformat()
        raise ScheduleError(400, f"The range {text} includes {time}, which is in the future. End the range before that occurrence.")
    return times


def _iterate_failed_times(schedule: Schedule, text: str) -> Iterator[int]:
    """Yield the failed and missed times within a period, once for each date."""
    start_s, end_s = parse_optional_period(schedule, text)
    previous_period = None
    for failure in ledger.select_failures(schedule):
        span = ledger.clip_span(schedule, failure, start_s, end_s)
        for unix_s in ledger.iterate_times(schedule, span) if span else ():
            period = cron.period_bounds_s(schedule.cron, schedule.time_zone, unix_s)
            if period != previous_period:  # An earlier expression may have had several times on one date.
                yield unix_s
            previous_period = period


def parse_optional_period(schedule: Schedule, text: str) -> tuple[float, float]:
    """Return the first and the last second of a value of --for, or all time for "". Raises CronError."""
    return cron.parse_period(schedule.cron, schedule.time_zone, text) if text else (-math.inf, math.inf)


def remove_pending_times(schedule: Schedule, request: Request, times: list[int], job: DriverDescription, context: Context) -> list[int]:
    """Return the times for which no earlier request has an equal queued or active run. `job` is the schedule's parsed submission.

    For --failed, each pending run counts, because it will replace the failure.
    """
    pending: set[int] = set()
    for backfill in schedule.backfills:
        if request.failed or backfill.arguments == request.arguments:
            _reject_if_queued_run_may_be_skipped(schedule, request, times, backfill)
            pending.update(backfill.times_s)
    for result in schedule.results:
        if not result.state and (request.failed or _is_equal_manual_run(schedule, result, request, job, context)):
            pending.add(result.scheduled_s)
    return [unix_s for unix_s in times if unix_s not in pending]


def _reject_if_queued_run_may_be_skipped(schedule: Schedule, request: Request, times: list[int], backfill: Backfill) -> None:
    """Raise ScheduleError if --repeat-writes would have no effect, because a run without that option is queued for the same time."""
    shared = sorted(set(times) & set(backfill.times_s))
    if shared and request.repeats_writes and not backfill.repeats_writes:
        command = f"sparkd schedule cancel {schedule.name} --request {backfill.id}"
        message = f"A run without --repeat-writes is already queued for {written_dates.format_times(schedule, shared)}."
        raise ScheduleError(409, f"{message} Wait for that run, or cancel its request with `{command}`.")


def _is_equal_manual_run(schedule: Schedule, active: Result, request: Request, job: DriverDescription, context: Context) -> bool:
    """Return whether an active run has the code and the arguments that a request would give it."""
    driver = context.cluster.drivers[active.driver_id]
    if not active.manual or driver.submitted_ms < schedule.deployed_ms:
        return False
    requested = rules.build_run_description(schedule, job, PlannedRun(active.scheduled_s, "", request.arguments), context)
    return (requested.argv, requested.arguments) == (driver.description.argv, driver.description.arguments)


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


def describe_selection_warnings(schedule: Schedule, request: Request, times: list[int], new_times: list[int], now_s: int) -> list[str]:
    """Return what the user must know about the selected times. Only `new_times` get a run."""
    warnings = []
    pending = sorted(set(times) - set(new_times))
    if pending:
        dates = written_dates.format_times(schedule, pending)
        warnings.append(f"The request omits the times that already have a queued or active run: {dates}.")
    if new_times and new_times[-1] > _last_past_second(schedule, now_s) and not request.failed:
        warnings.append(
            "The scheduled time is in the future. If this run begins an unrepeatable write, the occurrence of that time does not start."
        )
    if request.failed and schedule.forgotten_s is not None and parse_optional_period(schedule, request.time)[0] <= schedule.forgotten_s:
        time = cron.to_local_time(schedule.time_zone, schedule.forgotten_s).isoformat()
        warnings.append(
            f"The ledger has dropped failures up to {time}, so --failed omits them. To repeat those runs, pass a range without --failed."
        )
    return warnings


def is_repeated_request(schedule: Schedule, request: Request, context: Context) -> bool:
    """Return whether an earlier request had the same id. Raises ScheduleError if that request had other options."""
    known = _find_known_request(schedule, request.id)
    if known is not None:
        if known.options_hash != request.options_hash:
            raise _reused_request_id_error("had other times or arguments")
        return True
    driver = context.cluster.find_driver(rules.manual_run_driver_id(schedule, request.id, 0, context))
    if driver is not None and driver.submitted_ms < 1000 * schedule.first_deployment_s:
        raise _reused_request_id_error("belonged to a deleted schedule with this name")
    return count_runs_of_request(schedule, request.id, context) > 0


def _find_known_request(schedule: Schedule, request_id: str) -> KnownRequest | None:
    return next((known for known in schedule.requests if known.id == request_id), None)


def _reused_request_id_error(difference: str) -> ScheduleError:
    return ScheduleError(409, f"An earlier request with this --request-id {difference}, so no run was queued. Use a new request id.")


def record_request(schedule: Schedule, request: Request) -> Schedule:
    """Return a schedule that recognizes a repetition of a request, even if that request has queued no run."""
    entry = KnownRequest(request.id, request.options_hash, schedule.removed_runs or 0)
    return replace(schedule, requests=(*schedule.requests, entry)[-MAX_REQUESTS:])


def withdraw_request(schedule: Schedule, request: Request) -> Schedule:
    """Return a schedule without a request whose only run the leader has rejected, so that the client can repeat the request."""
    requests = tuple(entry for entry in schedule.requests if entry.id != request.id)
    return replace(cancel_queued_runs(schedule, request.id), requests=requests)


def enqueue_backfill(schedule: Schedule, backfill: Backfill) -> Schedule:
    """Return a schedule with another backfill at the end of its queue. Raises ScheduleError."""
    changed = replace(schedule, backfills=(*schedule.backfills, backfill))
    advice = f"Wait for the queued runs, or cancel them with `sparkd schedule cancel {schedule.name}`."
    count = changed.queued_run_count
    if count > MAX_QUEUED_RUNS:
        raise ScheduleError(409, f"The schedule would have {count} queued runs, but the limit is {MAX_QUEUED_RUNS}. {advice}")
    size = len(json.dumps(codec.encode(changed.backfills)))
    if size > MAX_QUEUE_BYTES:
        message = f"The queued requests would have {size} bytes, but the limit is {MAX_QUEUE_BYTES}."
        raise ScheduleError(409, f"{message} Pass one range instead of many dates, or shorter arguments. {advice}")
    return changed


def cancel_queued_runs(schedule: Schedule, request: str) -> Schedule:
    """Return a schedule without the queued runs of one request, or without any queued runs if `request` is ""."""
    return schedule.with_shorter_queue(backfill for backfill in schedule.backfills if request not in ("", backfill.id))


def count_runs_of_request(schedule: Schedule, request: str, context: Context) -> int:
    """Return the number of started and queued runs of a request. It is 0 for a new request."""
    for backfill in schedule.backfills:
        if backfill.id == request:
            return backfill.started + len(backfill.times_s)
    count = 0
    while rules.manual_run_driver_id(schedule, request, count, context):
        count += 1
    return count


def _list_times_of_request(schedule: Schedule, request: str, context: Context) -> list[int]:
    """Return the times of a request's runs in order, as far as the history, the queue and the first driver still have them."""
    times = [result.scheduled_s for result in schedule.results if result.request == request]
    for backfill in schedule.backfills:
        if backfill.id == request:
            times += backfill.times_s
    driver = context.cluster.find_driver(rules.manual_run_driver_id(schedule, request, 0, context))
    if driver is not None and TIME_VARIABLE in driver.description.environment and not times:
        times.append(int(datetime.fromisoformat(driver.description.environment[TIME_VARIABLE]).timestamp()))
    return sorted(times)


def select_times_of_repeated_request(schedule: Schedule, request: Request, context: Context) -> list[int]:
    """Return the times that an earlier request with the same id has selected. Raises ScheduleError."""
    known = _list_times_of_request(schedule, request.id, context)
    if known and not request.time and not request.failed:  # The newest occurrence may be another by now.
        return known
    return sorted({*known, *select_run_times(schedule, request, context.now_s)})


def build_response(schedule: Schedule, request: Request, times: list[int], context: Context) -> Accepted:
    """Describe the runs of a request that the schedule has recorded."""
    own_times = _list_times_of_request(schedule, request.id, context)
    known = _find_known_request(schedule, request.id)
    return Accepted(
        id=rules.manual_run_driver_id(schedule, request.id, 0, context),
        scheduled_time=cron.format_time(schedule.time_zone, own_times[0]) if own_times else None,
        request=request.id,
        count=count_runs_of_request(schedule, request.id, context),
        times=tuple(cron.format_time(schedule.time_zone, unix_s) for unix_s in times),
        removed_runs=known.removed_runs if known else 0,
    )


def find_first_run_blocker(schedule: Schedule, request: Request, description: DriverDescription, context: Context) -> str:
    """Return why the first run of a request cannot start now, or ""."""
    if why := rules.describe_blocking_driver(schedule, description, context.cluster):
        return why
    if schedule.backfills:
        return "an earlier run is queued"
    return "an occurrence is due" if request.queue and rules.due_occurrence_s(schedule, context) is not None else ""
