"""Records the results of a schedule's runs, and finds the failures that no later run has repaired."""

from __future__ import annotations

import contextlib
from dataclasses import replace

from ..core import measurements
from ..core.cluster import Cluster
from ..core.entities import Driver
from ..core.schedule_records import Peak, Result, Schedule
from ..core.states import DriverState
from . import cron, submission

MISSED = "MISSED"
#: The history keeps this many of the newest results, and older failures up to MAX_RESULTS in total.
RECENT_RESULTS = 30
MAX_RESULTS = 60


def missed_before(schedule: Schedule, started_s: int) -> list[Result]:
    """Return one entry for the occurrences between the cursor and a run, if there are any."""
    return _missed_between(schedule, schedule.cursor_s + 1, started_s - 1)


def _missed_between(schedule: Schedule, start_s: int, end_s: int, known_s: tuple[int, ...] = ()) -> list[Result]:
    """Return one entry for the occurrences and the times of `known_s` within a period, if there are any."""
    times = [unix_s for unix_s in known_s if start_s <= unix_s <= end_s]
    with contextlib.suppress(cron.CronError):  # The schedule is blocked, but its run must still be recorded.
        newest_s = cron.latest_due(schedule.cron, schedule.time_zone, start_s - 1, end_s)
        if newest_s is not None:
            times += (cron.next_after(schedule.cron, schedule.time_zone, start_s - 1), newest_s)
    if not times:
        return []
    first_s, last_s = min(times), max(times)
    return [Result(last_s, MISSED, first_s=first_s if first_s < last_s else None)]


def add_manual_run(schedule: Schedule, scheduled_s: int, driver_id: str, request: str) -> Schedule:
    """Add a run of `sparkd schedule run`, unless a repeated request has already added it. The cursor does not change."""
    if any(result.driver_id == driver_id for result in schedule.results):
        return schedule
    results = tuple(part for result in schedule.results for part in _split_at(schedule, result, scheduled_s))
    return add(replace(schedule, results=results), Result(scheduled_s, "", driver_id, manual=True, request=request))


def _split_at(schedule: Schedule, result: Result, scheduled_s: int) -> list[Result]:
    """Give one time of a range of missed occurrences its own entry, so that a run for that time repairs only that entry."""
    if result.first_s is None or not result.first_s <= scheduled_s <= result.scheduled_s:
        return [result]
    ends = (result.first_s, result.scheduled_s)  # These times are no occurrences if the expression has changed since.
    return [
        *_missed_between(schedule, result.first_s, scheduled_s - 1, ends),
        *_missed_between(schedule, scheduled_s, scheduled_s, ends),
        *_missed_between(schedule, scheduled_s + 1, result.scheduled_s, ends),
    ]


def add(schedule: Schedule, *added: Result) -> Schedule:
    """Append results, and drop the oldest. Many runs for past dates must not hide a failure or the result of the last occurrence."""
    schedule = replace(schedule, results=(*schedule.results, *added))
    kept = {*schedule.results[-RECENT_RESULTS:], _last_ended_occurrence(schedule), last_outcome(schedule)} - {None}
    older_failures = [result for result in failures(schedule) if result not in kept]
    forgotten = older_failures[: max(0, len(older_failures) + len(kept) - MAX_RESULTS)]
    kept.update(older_failures[len(forgotten) :])
    if forgotten:
        schedule = replace(schedule, forgotten_s=max(forgotten[-1].scheduled_s, schedule.forgotten_s or forgotten[-1].scheduled_s))
    return replace(schedule, results=tuple(result for result in schedule.results if result in kept))


def move_to_zone(schedule: Schedule, zone: str) -> Schedule:
    """Return a schedule in another time zone, whose past and queued runs keep their dates and their times of day."""
    if zone == schedule.time_zone:
        return schedule

    def move(unix_s: int) -> int:
        return int(cron.local_time(schedule.time_zone, unix_s).replace(tzinfo=cron.load_zone(zone)).timestamp())

    def move_result(result: Result) -> Result:
        return replace(result, scheduled_s=move(result.scheduled_s), first_s=result.first_s and move(result.first_s))

    try:
        return replace(
            schedule,
            time_zone=zone,
            results=tuple(map(move_result, schedule.results)),
            outbox=tuple(map(move_result, schedule.outbox)),
            forgotten_s=schedule.forgotten_s and move(schedule.forgotten_s),
            backfills=tuple(replace(backfill, times_s=tuple(map(move, backfill.times_s))) for backfill in schedule.backfills),
        )
    except cron.CronError:  # A deployment replaces a zone that this leader does not have.
        return schedule


def update(schedule: Schedule, cluster: Cluster) -> Schedule:
    """Return a schedule with what the drivers of its active runs show."""
    results = tuple(result if result.state else _with_driver(result, cluster) for result in schedule.results)
    if results == schedule.results:
        return schedule
    successes = [result.ended_ms or 0 for result in results if result.state == DriverState.FINISHED]
    return replace(schedule, results=results, last_success_ms=max(successes, default=schedule.last_success_ms))


def _with_driver(result: Result, cluster: Cluster) -> Result:
    driver = cluster.driver(result.driver_id)
    if driver is None:
        return replace(result, state=DriverState.UNKNOWN.value)
    result = replace(result, version=result.version or submission.version(driver.description.environment, driver.description.uploads))
    if not driver.state.final:
        return result
    return replace(
        result,
        state=driver.state.value,
        ended_ms=driver.ended_ms,
        duration_ms=max(0, driver.ended_ms - driver.submitted_ms),
        driver_memory=_driver_memory(driver, cluster),
        executor_memory=_executor_memory(driver, cluster),
    )


def _driver_memory(driver: Driver, cluster: Cluster) -> Peak | None:
    usage = measurements.of_driver(cluster.workers, driver)
    return Peak(usage.peak_memory_mb, driver.description.memory_mb) if usage and usage.peak_memory_mb else None


def _executor_memory(driver: Driver, cluster: Cluster) -> Peak | None:
    applications = cluster.applications_of(driver.id)
    usage = measurements.of_application(cluster.workers, applications[-1]) if applications else None
    return Peak(usage.peak_memory_mb, measurements.executor_limit_mb(applications[-1])) if usage and usage.peak_memory_mb else None


def failures(schedule: Schedule) -> list[Result]:
    """Return the results of the times whose newest ended run did not succeed, or that were missed, in order of time."""
    newest = {result.scheduled_s: result for result in schedule.results if result.state}
    return [result for _, result in sorted(newest.items()) if result.state != DriverState.FINISHED]


def current_failure(schedule: Schedule, now_s: int) -> Result | None:
    """Return the failure that makes a schedule unhealthy: its last occurrence, or else a past time without a later success."""
    outcome = last_outcome(schedule)
    if outcome is not None and outcome.state != DriverState.FINISHED:
        return outcome
    past = [result for result in failures(schedule) if result.scheduled_s <= now_s]
    if not past or any(result.state == DriverState.FINISHED and result.scheduled_s > past[-1].scheduled_s for result in schedule.results):
        return None
    return past[-1]


def last_outcome(schedule: Schedule) -> Result | None:
    """Return the result of the newest occurrence that has ended or was missed. A manual run for that time replaces the result."""
    occurrence = _last_ended_occurrence(schedule)
    if occurrence is None:
        return None
    return next(result for result in reversed(schedule.results) if result.state and result.scheduled_s == occurrence.scheduled_s)


def _last_ended_occurrence(schedule: Schedule) -> Result | None:
    # A result after the cursor comes from a leader whose clock was ahead.
    ended = [result for result in schedule.results if result.state and not result.manual and result.scheduled_s <= schedule.cursor_s]
    return ended[-1] if ended else None
