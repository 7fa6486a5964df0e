"""The rule that a schedule does not repeat a date whose earlier run has begun an unrepeatable write.

core/writes.py has the same rule for the attempts of one driver. A "date" is a calendar day if the expression has one time of day, and
otherwise a scheduled time. A new time of day therefore does not hide the earlier runs of a date.
"""

from __future__ import annotations

import json
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace

from ..core.cluster import Cluster
from ..core.entities import Driver
from ..core.schedule_records import Result, Schedule, SkippedRuns
from ..core.states import DriverState
from ..core.values import DriverDescription
from ..core.writes import has_unrecorded_spark_attempt
from . import cron, ledger, placeholders

#: The values of Result.wrote. UNRECORDED counts as a write until a run succeeds without one. MAYBE always counts, but only for its date.
NO = "no"
UNRECORDED = "unknown"
MAYBE = "maybe"
YES = "yes"
_ORDER = (NO, UNRECORDED, MAYBE, YES)

#: These limits keep WriteHistory within limits.GROWTH_RESERVE_BYTES.
MAX_TARGET_BYTES = 120
MAX_DROPPED_RANGES = 4
MAX_SKIPPED_REQUESTS = 3
#: A message lists this many dates.
LISTED_DATES = 5

#: The condition under which a user may pass --repeat-writes.
SAFE_TO_REPEAT = "the job is now idempotent or handles its own restart, or you have removed those rows"


def repeats_writes(schedule: Schedule, job_defaults: Mapping[str, str]) -> bool:
    """Return whether a schedule's runs get --repeat-writes, from its submission or from the cluster's defaults."""
    inherited = {} if _runs_plain_command(schedule) else job_defaults
    properties = {**inherited, **schedule.submission.get("properties", {})}
    return DriverDescription(kind="command", properties=properties).repeats_writes


def _runs_plain_command(schedule: Schedule) -> bool:
    return schedule.submission.get("kind") == "command"


# Finding the written dates


def select_written_times(schedule: Schedule, times: Iterable[int]) -> list[int]:
    """Return the times whose dates count as written, including those that the history no longer has."""
    return [unix_s for unix_s in times if _counts_as_write(schedule, assess_date(schedule, unix_s))]


def select_times_with_written_result(schedule: Schedule, times: Iterable[int]) -> list[int]:
    """Return the times whose dates have a result that counts as a write. This makes no assumption about the other dates."""
    written = {_date_key(schedule, result.scheduled_s) for result in select_written_results(schedule)}
    return [unix_s for unix_s in times if _date_key(schedule, unix_s) in written]


def select_written_results(schedule: Schedule) -> list[Result]:
    """Return the runs in the history that count as a write."""
    return [result for result in schedule.results if _counts_as_write(schedule, _assess_result(schedule, result))]


def assess_date(schedule: Schedule, unix_s: int) -> str:
    """Return whether the runs of a date have written, as a value of Result.wrote."""
    results = _select_runs_of_date(schedule, unix_s)
    if results:
        return _strongest(*(_assess_result(schedule, result) for result in results))
    if ledger.has_had_no_run(schedule, unix_s):
        return NO
    if _is_in_dropped_range(schedule, unix_s):
        return UNRECORDED
    # A restore from a backup loses runs without a trace, so a gap in the history does not prove that its date has never run.
    is_gap = schedule.first_deployment_s <= unix_s <= schedule.cursor_s
    return UNRECORDED if is_gap and _may_have_written(schedule) else NO


def _counts_as_write(schedule: Schedule, wrote: str) -> bool:
    if wrote == UNRECORDED:
        return schedule.writes.has_written is not False
    return wrote != NO


def _assess_result(schedule: Schedule, result: Result) -> str:
    if not result.driver_id:
        return NO
    if result.wrote in _ORDER:
        return result.wrote
    # Stored by 0.8.0 or earlier: the leader recorded no writes. A plain command has used Spark if a later run has written.
    uses_spark = not _runs_plain_command(schedule) or schedule.writes.has_written
    return UNRECORDED if uses_spark else NO


def _strongest(*values: str) -> str:
    return max(values, key=_ORDER.index)


def _date_key(schedule: Schedule, unix_s: int) -> int:
    """Return a number that is equal for the times of one date, and that grows with the date."""
    first_s, _ = cron.period_bounds_s(schedule.cron, schedule.time_zone, unix_s)
    return first_s


def _select_runs_of_date(schedule: Schedule, unix_s: int) -> list[Result]:
    start_s, end_s = cron.period_bounds_s(schedule.cron, schedule.time_zone, unix_s)
    return [result for result in schedule.results if result.driver_id and start_s <= result.scheduled_s <= end_s]


def _is_in_dropped_range(schedule: Schedule, unix_s: int) -> bool:
    start_s, end_s = cron.period_bounds_s(schedule.cron, schedule.time_zone, unix_s)
    return any(start_s <= last_s and first_s <= end_s for first_s, last_s in schedule.writes.dropped_s)


def _may_have_written(schedule: Schedule) -> bool:
    """Return whether any run has written, or has no record of its writes."""
    if schedule.writes.has_written or schedule.writes.dropped_s:
        return True
    return any(_assess_result(schedule, result) == UNRECORDED for result in schedule.results)


# Recording the writes


def assess_ended_run(schedule: Schedule, result: Result, cluster: Cluster) -> str:
    """Return Result.wrote for a run that has just ended. The value includes the earlier runs of its date."""
    driver = cluster.find_driver(result.driver_id)
    wrote = MAYBE if driver is None else _assess_driver(driver)
    return _strongest(_assess_result(schedule, result), wrote)


def _assess_driver(driver: Driver) -> str:
    if _find_written_target(driver):
        return YES
    if driver.doubt or (driver.writes is not None and driver.writes.unreported):
        return MAYBE
    return UNRECORDED if has_unrecorded_spark_attempt(driver) else NO


def _find_written_target(driver: Driver) -> str:
    if driver.writes is None:
        return ""
    return next(iter((*driver.writes.targets, *driver.writes.transactions)), "")


def record_ended_driver(schedule: Schedule, driver: Driver) -> Schedule:
    """Record what a run that has just ended shows about the schedule's job."""
    wrote = _assess_driver(driver)
    writes = schedule.writes
    if wrote == YES:
        writes = replace(writes, has_written=True, target=_shorten_target(_find_written_target(driver)))
    elif writes.has_written:
        return schedule
    elif wrote == UNRECORDED:  # An earlier success proves nothing about this run, which may have had other code.
        writes = replace(writes, has_written=None)
    elif wrote == NO and _is_complete_recorded_run(schedule, driver):
        writes = replace(writes, has_written=False)
    return replace(schedule, writes=writes)


def _is_complete_recorded_run(schedule: Schedule, driver: Driver) -> bool:
    """Return whether a run has executed the whole job. Additional arguments can select a part of the job that does not write."""
    argument_count = len(driver.description.argv) + len(driver.description.arguments)
    has_added_arguments = argument_count > len(placeholders.submission_arguments(schedule.submission))
    return driver.state is DriverState.FINISHED and driver.writes is not None and not has_added_arguments


def _shorten_target(target: str) -> str:
    shortened = target[:MAX_TARGET_BYTES]
    while len(json.dumps(shortened)) > MAX_TARGET_BYTES:
        shortened = shortened[:-1]
    return target if shortened == target else f"{shortened}..."


def record_dropped_results(schedule: Schedule, dropped: Iterable[Result]) -> Schedule:
    """Remember the times of the dropped results that may have written."""
    ranges = schedule.writes.dropped_s
    for result in dropped:
        if _assess_result(schedule, result) != NO:
            ranges = _add_time_to_ranges(ranges, result.scheduled_s)
    return replace(schedule, writes=replace(schedule.writes, dropped_s=ranges))


def _add_time_to_ranges(ranges: Sequence[tuple[int, int]], unix_s: int) -> tuple[tuple[int, int], ...]:
    """Add a time to ordered ranges. If there are too many ranges, join the two with the smallest gap."""
    if any(first_s <= unix_s <= last_s for first_s, last_s in ranges):
        return tuple(ranges)
    ordered = sorted([*ranges, (unix_s, unix_s)])
    if len(ordered) > MAX_DROPPED_RANGES:
        left = min(range(len(ordered) - 1), key=lambda index: ordered[index + 1][0] - ordered[index][1])
        ordered[left : left + 2] = [(ordered[left][0], ordered[left + 1][1])]
    return tuple(ordered)


# Skipping runs


def skip_written_queued_runs(schedule: Schedule, now_ms: int) -> Schedule:
    """Remove the queued runs whose dates have been written since their request.

    The leader calls this before each start, and checks the whole queue, because the history drops a result before a long queue ends.
    """
    remaining = []
    for backfill in schedule.backfills:
        if backfill.repeats_writes:
            written = []
        elif backfill.repeats_writes is None:  # Stored by 0.8.0 or earlier: the leader did not check the request.
            written = select_written_times(schedule, backfill.times_s)
        else:
            written = select_times_with_written_result(schedule, backfill.times_s)
        if written:
            schedule = record_skipped_runs(schedule, backfill.id, written, now_ms)
        times_s = tuple(sorted(set(backfill.times_s) - set(written)))
        if times_s:
            remaining.append(replace(backfill, times_s=times_s, repeats_writes=bool(backfill.repeats_writes)))
    return schedule.with_shorter_queue(remaining)


def record_skipped_runs(schedule: Schedule, request: str, times: Sequence[int], now_ms: int) -> Schedule:
    """Remember that runs did not start, so that the status can report them. `request` is "" for an occurrence."""
    skipped = SkippedRuns(request, len(times), min(times), max(times), now_ms)
    others = []
    for earlier in schedule.writes.skipped:
        if request and earlier.request == request:
            first_s = min(earlier.first_s, skipped.first_s)
            last_s = max(earlier.last_s, skipped.last_s)
            skipped = SkippedRuns(request, earlier.count + skipped.count, first_s, last_s, now_ms)
        else:
            others.append(earlier)
    return replace(schedule, writes=replace(schedule.writes, skipped=(*others, skipped)[-MAX_SKIPPED_REQUESTS:]))


# Messages


def describe_rejection(schedule: Schedule, written: Sequence[int], requested_count: int, command: str) -> str:
    """Return why a request starts no run. `command` is the request's command line with --repeat-writes."""
    sentences = ["No run was started or queued."]
    known = [unix_s for unix_s in written if assess_date(schedule, unix_s) == YES]
    if known:
        sentences.append(f"An earlier run for {format_times(schedule, known)} began a write that another run would repeat.")
    assumed = sorted(set(written) - set(known))
    if assumed:
        sentences.append(
            f"An earlier run for {format_times(schedule, assumed)} may have begun a write that another run would repeat, "
            "because the history has no complete record of the writes for that time."
        )
    target = schedule.writes.target
    subject = f"The schedule has written to {target}, which" if target else "The job's target"
    sentences.append(f"{subject} may have none, some or all of the rows.")
    condition = SAFE_TO_REPEAT if known else f"no run has written those rows, {SAFE_TO_REPEAT}"
    sentences.append(f"If {condition}, run `{command}`.")
    if len(written) < requested_count:
        sentences.append("To run only the other times, select them with --for.")
    return " ".join(sentences)


def format_times(schedule: Schedule, times: Sequence[int]) -> str:
    """Return a list of times for a message, which abbreviates a long list."""
    texts = [cron.to_local_time(schedule.time_zone, unix_s).isoformat() for unix_s in times]
    if len(texts) <= LISTED_DATES:
        return ", ".join(texts)
    return f"{', '.join(texts[: LISTED_DATES - 1])} and {len(texts) - LISTED_DATES + 1} more times up to {texts[-1]}"
