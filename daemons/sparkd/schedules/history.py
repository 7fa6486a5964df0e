"""Records the results of a schedule's runs, and finds the failures that no later run has repaired."""

from __future__ import annotations

import contextlib
from collections.abc import Callable
from dataclasses import replace

from ..core import measurements
from ..core.cluster import Cluster
from ..core.entities import Driver
from ..core.schedule_records import Peak, Result, Schedule, WriteHistory
from ..core.states import DriverState
from . import cron, submission, written_dates

MISSED = "MISSED"
#: The history keeps this many of the newest results, and older failures up to MAX_RESULTS in total.
RECENT_RESULTS = 30
MAX_RESULTS = 60
#: The history also keeps this many runs that have written a future date, so that the occurrences of those dates do not start.
MAX_FUTURE_RESULTS = 20


def missed_results_before_run(schedule: Schedule, started_s: int) -> list[Result]:
    """Return the entries for the occurrences between the cursor and a run, except those that a manual run has written."""
    missed = _missed_results_in_range(schedule, schedule.cursor_s + 1, started_s - 1)
    for written in written_dates.select_written_results(schedule):
        parts = [part for result in missed for part in _split_missed_range(schedule, result, written.scheduled_s)]
        missed = [part for part in parts if part.scheduled_s != written.scheduled_s]
    return missed


def _missed_results_in_range(schedule: Schedule, start_s: int, end_s: int, known_s: tuple[int, ...] = ()) -> list[Result]:
    """Return one entry for the occurrences and the times of `known_s` within a period, if there are any."""
    times = [unix_s for unix_s in known_s if start_s <= unix_s <= end_s]
    with contextlib.suppress(cron.CronError):  # The schedule is blocked, but its run must still be recorded.
        newest_s = cron.latest_due_occurrence_s(schedule.cron, schedule.time_zone, start_s - 1, end_s)
        if newest_s is not None:
            times += (cron.next_occurrence_s(schedule.cron, schedule.time_zone, start_s - 1), newest_s)
    if not times:
        return []
    first_s, last_s = min(times), max(times)
    return [Result(last_s, MISSED, first_s=first_s if first_s < last_s else None)]


def record_started_occurrence(schedule: Schedule, scheduled_s: int, driver_id: str) -> Schedule:
    """Add an occurrence's run and the missed occurrences before it, and advance the cursor."""
    result = Result(scheduled_s, "", driver_id, wrote=written_dates.assess_date(schedule, scheduled_s))
    missed = missed_results_before_run(schedule, scheduled_s)
    schedule = written_dates.record_first_occurrence(schedule, scheduled_s)
    return append_and_prune_results(replace(schedule, cursor_s=scheduled_s), *missed, result)


def record_skipped_occurrence(schedule: Schedule, scheduled_s: int, now_ms: int) -> Schedule:
    """Advance the cursor past an occurrence whose date is already written, and add the missed occurrences before it."""
    missed = missed_results_before_run(schedule, scheduled_s)
    schedule = written_dates.record_skipped_runs(schedule, "", [scheduled_s], now_ms)
    return append_and_prune_results(replace(schedule, cursor_s=scheduled_s), *missed)


def record_manual_run(schedule: Schedule, scheduled_s: int, driver_id: str, request: str) -> Schedule:
    """Add a run of `sparkd schedule run`, unless a repeated request has already added it. The cursor does not change."""
    if any(result.driver_id == driver_id for result in schedule.results):
        return schedule
    results = tuple(part for result in schedule.results for part in _split_missed_range(schedule, result, scheduled_s))
    run = Result(scheduled_s, "", driver_id, manual=True, request=request, wrote=written_dates.assess_date(schedule, scheduled_s))
    return append_and_prune_results(replace(schedule, results=results), run)


def _split_missed_range(schedule: Schedule, result: Result, scheduled_s: int) -> list[Result]:
    """Give one time of a range of missed occurrences its own entry, so that a run for that time repairs only that entry."""
    if result.first_s is None or not result.first_s <= scheduled_s <= result.scheduled_s:
        return [result]
    ends = (result.first_s, result.scheduled_s)  # These times are no occurrences if the expression has changed since.
    return [
        *_missed_results_in_range(schedule, result.first_s, scheduled_s - 1, ends),
        *_missed_results_in_range(schedule, scheduled_s, scheduled_s, ends),
        *_missed_results_in_range(schedule, scheduled_s + 1, result.scheduled_s, ends),
    ]


def append_and_prune_results(schedule: Schedule, *added: Result) -> Schedule:
    """Append results, and drop the oldest. Many runs for past dates must not hide a failure or the result of the last occurrence."""
    schedule = replace(schedule, results=(*schedule.results, *added))
    kept = {*schedule.results[-RECENT_RESULTS:], _last_ended_occurrence(schedule), last_occurrence_result(schedule)} - {None}
    kept.update(_select_written_future_results(schedule))
    older_failures = [result for result in unresolved_failures(schedule) if result not in kept]
    forgotten = older_failures[: max(0, len(older_failures) + len(kept) - MAX_RESULTS)]
    kept.update(older_failures[len(forgotten) :])
    if forgotten:
        schedule = replace(schedule, forgotten_s=max(forgotten[-1].scheduled_s, schedule.forgotten_s or forgotten[-1].scheduled_s))
    schedule = written_dates.record_dropped_results(schedule, (result for result in schedule.results if result not in kept))
    return replace(schedule, results=tuple(result for result in schedule.results if result in kept))


def _select_written_future_results(schedule: Schedule) -> list[Result]:
    """Return the newest run of each written time after the cursor, for the nearest times."""
    newest = {result.scheduled_s: result for result in written_dates.select_written_results(schedule)}
    future = [result for unix_s, result in sorted(newest.items()) if unix_s > schedule.cursor_s]
    return future[:MAX_FUTURE_RESULTS]


def convert_to_time_zone(schedule: Schedule, zone: str) -> Schedule:
    """Return a schedule in another time zone, whose past and queued runs keep their dates and their times of day."""
    if zone == schedule.time_zone:
        return schedule

    def convert_time_to_zone(unix_s: int) -> int:
        return int(cron.to_local_time(schedule.time_zone, unix_s).replace(tzinfo=cron.load_time_zone(zone)).timestamp())

    def convert_result_to_zone(result: Result) -> Result:
        return replace(
            result, scheduled_s=convert_time_to_zone(result.scheduled_s), first_s=result.first_s and convert_time_to_zone(result.first_s)
        )

    try:
        return replace(
            schedule,
            time_zone=zone,
            results=tuple(map(convert_result_to_zone, schedule.results)),
            outbox=tuple(map(convert_result_to_zone, schedule.outbox)),
            forgotten_s=schedule.forgotten_s and convert_time_to_zone(schedule.forgotten_s),
            writes=_convert_write_history(schedule.writes, convert_time_to_zone),
            backfills=tuple(
                replace(backfill, times_s=tuple(map(convert_time_to_zone, backfill.times_s))) for backfill in schedule.backfills
            ),
        )
    except cron.CronError:  # A deployment replaces a zone that this leader does not have.
        return schedule


def _convert_write_history(writes: WriteHistory, convert: Callable[[int], int]) -> WriteHistory:
    return replace(
        writes,
        first_occurrence_s=writes.first_occurrence_s and convert(writes.first_occurrence_s),
        dropped_s=tuple((convert(first_s), convert(last_s)) for first_s, last_s in writes.dropped_s),
        skipped=tuple(replace(runs, first_s=convert(runs.first_s), last_s=convert(runs.last_s)) for runs in writes.skipped),
    )


def update_results_from_drivers(schedule: Schedule, cluster: Cluster) -> Schedule:
    """Return a schedule with what the drivers of its active runs show."""
    results = tuple(result if result.state else _update_result_from_driver(schedule, result, cluster) for result in schedule.results)
    if results == schedule.results:
        return schedule
    for before, after in zip(schedule.results, results, strict=True):
        has_just_ended = after.state and not before.state
        driver = cluster.find_driver(after.driver_id) if has_just_ended else None
        if driver is not None:
            schedule = written_dates.record_ended_driver(schedule, driver)
    successes = [result.ended_ms or 0 for result in results if result.state == DriverState.FINISHED]
    return replace(schedule, results=results, last_success_ms=max(successes, default=schedule.last_success_ms))


def _update_result_from_driver(schedule: Schedule, result: Result, cluster: Cluster) -> Result:
    driver = cluster.find_driver(result.driver_id)
    if driver is None:
        return replace(result, state=DriverState.UNKNOWN.value, wrote=written_dates.assess_ended_run(schedule, result, cluster))
    result = replace(
        result, version=result.version or submission.code_version_label(driver.description.environment, driver.description.uploads)
    )
    if not driver.state.is_final:
        return result
    return replace(
        result,
        state=driver.state.value,
        ended_ms=driver.ended_ms,
        duration_ms=max(0, driver.ended_ms - driver.submitted_ms),
        driver_memory=_driver_peak_memory(driver, cluster),
        executor_memory=_executor_peak_memory(driver, cluster),
        wrote=written_dates.assess_ended_run(schedule, result, cluster),
    )


def _driver_peak_memory(driver: Driver, cluster: Cluster) -> Peak | None:
    usage = measurements.driver_usage(cluster.workers, driver)
    return Peak(usage.peak_memory_mb, driver.description.memory_mb) if usage and usage.peak_memory_mb else None


def _executor_peak_memory(driver: Driver, cluster: Cluster) -> Peak | None:
    applications = cluster.applications_of_driver(driver.id)
    usage = measurements.application_usage(cluster.workers, applications[-1]) if applications else None
    return Peak(usage.peak_memory_mb, measurements.executor_memory_limit_mb(applications[-1])) if usage and usage.peak_memory_mb else None


def unresolved_failures(schedule: Schedule) -> list[Result]:
    """Return the results of the times whose newest ended run did not succeed, or that were missed, in order of time."""
    newest = {result.scheduled_s: result for result in schedule.results if result.state}
    return [result for _, result in sorted(newest.items()) if result.state != DriverState.FINISHED]


def current_failure(schedule: Schedule, now_s: int) -> Result | None:
    """Return the failure that makes a schedule unhealthy: its last occurrence, or else a past time without a later success."""
    outcome = last_occurrence_result(schedule)
    if outcome is not None and outcome.state != DriverState.FINISHED:
        return outcome
    past = [result for result in unresolved_failures(schedule) if result.scheduled_s <= now_s]
    if not past or any(result.state == DriverState.FINISHED and result.scheduled_s > past[-1].scheduled_s for result in schedule.results):
        return None
    return past[-1]


def last_occurrence_result(schedule: Schedule) -> Result | None:
    """Return the result of the newest occurrence that has ended or was missed. A manual run for that time replaces the result."""
    occurrence = _last_ended_occurrence(schedule)
    if occurrence is None:
        return None
    return next(result for result in reversed(schedule.results) if result.state and result.scheduled_s == occurrence.scheduled_s)


def _last_ended_occurrence(schedule: Schedule) -> Result | None:
    # A result after the cursor comes from a leader whose clock was ahead.
    ended = [result for result in schedule.results if result.state and not result.manual and result.scheduled_s <= schedule.cursor_s]
    return ended[-1] if ended else None
