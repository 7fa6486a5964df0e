"""Records a schedule's runs and omitted occurrences in its history, its ledger and its outbox."""

from __future__ import annotations

import functools
from dataclasses import replace

from ..core import measurements
from ..core.cluster import Cluster
from ..core.entities import Driver
from ..core.schedule_records import Peak, Result, Schedule, Span
from ..core.states import DriverState
from . import cron, ledger, limits, outbox, submission, written_dates

#: The history has at most this many results. `prune_results` has their priorities.
MAX_RESULTS = 60
RECENT_RESULTS = 30
LAST_STARTED_RESULTS = 10
#: The history keeps this many runs that have written a future date, so that the occurrences of those dates do not start.
MAX_FUTURE_RESULTS = 20


def record_omitted_occurrences(schedule: Schedule, until_s: int, state: str) -> Schedule:
    """Record `state` for the occurrences between the cursor and `until_s`, which get no run, and advance the cursor past them."""
    try:
        first_s = cron.next_occurrence_s(schedule.cron, schedule.time_zone, schedule.cursor_s)
        last_s = cron.latest_due_occurrence_s(schedule.cron, schedule.time_zone, schedule.cursor_s, until_s)
    except (ValueError, OverflowError):  # The schedule is blocked, and its occurrences are unknown.
        return schedule
    if last_s is None:
        return schedule
    schedule = replace(schedule, cursor_s=last_s)
    for span in ledger.remove_times(schedule, Span(first_s, last_s, state), _list_times_with_valid_run(schedule)):
        schedule = ledger.record_span(schedule, span)
        if state == ledger.MISSED:
            schedule = outbox.add_failure(schedule, span_to_result(span))
    return prune_results(schedule)


def _list_times_with_valid_run(schedule: Schedule) -> list[int]:
    """Return the times whose outcome an omitted occurrence does not replace. A run before its time counts only if it has written."""
    ended = [result for result in schedule.results if result.ended_ms is not None and result.ended_ms >= 1000 * result.scheduled_s]
    return [result.scheduled_s for result in (*ended, *written_dates.select_written_results(schedule))]


def add_ledger_if_absent(schedule: Schedule, now_s: int) -> Schedule:
    """Return a schedule whose ledger has at least the outcomes in its history.

    Stored by 0.8.0 or earlier: the record has no ledger. A leader of 0.8.0 also removes the ledger when it changes the record.
    """
    if schedule.ledger:
        return schedule
    for result in schedule.results:
        if result.state:
            schedule = ledger.record_result(schedule, result)
    newest = schedule.results[-RECENT_RESULTS:]
    if schedule.paused and len(newest) == RECENT_RESULTS and all(result.manual for result in newest):
        # The history may have dropped a backfill's runs for the occurrences of this pause.
        schedule = record_omitted_occurrences(schedule, now_s, ledger.UNKNOWN)
    return schedule


def record_started_occurrence(schedule: Schedule, scheduled_s: int, driver_id: str) -> Schedule:
    """Add an occurrence's run and the missed occurrences before it, and advance the cursor."""
    result = Result(scheduled_s, "", driver_id, wrote=written_dates.assess_date(schedule, scheduled_s))
    schedule = record_omitted_occurrences(schedule, scheduled_s - 1, ledger.MISSED)
    return prune_results(replace(schedule, cursor_s=scheduled_s, results=(*schedule.results, result)))


def record_manual_run(schedule: Schedule, scheduled_s: int, driver_id: str, request: str) -> Schedule:
    """Add a run of `sparkd schedule run`. The cursor does not change."""
    run = Result(scheduled_s, "", driver_id, manual=True, request=request, wrote=written_dates.assess_date(schedule, scheduled_s))
    return prune_results(replace(schedule, results=(*schedule.results, run)))


def span_to_result(span: Span) -> Result:
    """Return a history entry for times that have no run in the history."""
    return Result(span.last_s, span.state, first_s=span.first_s if span.first_s < span.last_s else None)


def list_failures(schedule: Schedule) -> list[Result]:
    """Return the ledger's failures in order of time. A time has its newest run if the history has that run, and is otherwise in a range."""
    return list(_list_failures(schedule.cron, schedule.time_zone, schedule.ledger, schedule.results))


# Each refresh of the web UI and each scrape of the metrics lists the failures of all schedules, which rarely change.
@functools.lru_cache(maxsize=2 * limits.MAX_SCHEDULES)
def _list_failures(expression: str, zone: str, spans: tuple[Span, ...], results: tuple[Result, ...]) -> list[Result]:
    schedule = Schedule("", expression, zone, {}, ledger=spans)
    newest_runs = {result.scheduled_s: result for result in results if result.state and result.driver_id}
    failures = []
    for span in ledger.select_failures(schedule):
        times = [unix_s for unix_s in newest_runs if span.first_s <= unix_s <= span.last_s] if span.state == ledger.FAILED else []
        failures += [newest_runs[unix_s] for unix_s in times]
        failures += map(span_to_result, ledger.remove_times(schedule, span, times))
    return sorted(failures, key=lambda result: result.scheduled_s)


def prune_results(schedule: Schedule) -> Schedule:
    """Return a schedule whose history has the ledger's missed ranges, and at most MAX_RESULTS entries."""
    results = _list_runs_and_missed_ranges(schedule)
    past = sorted((result for result in results if result.scheduled_s <= schedule.cursor_s), key=lambda result: result.scheduled_s)
    occurrence_runs = [result for result in results if result.driver_id and not result.manual]
    by_priority = [
        *(result for result in results if not result.state),
        *occurrence_runs[-1:],
        *_select_written_future_results(schedule),
        *past[-RECENT_RESULTS:],  # A backfill must not displace the recent nights.
        *results[-LAST_STARTED_RESULTS:],
        *reversed(_select_unrepaired_results(schedule, results)),
        *reversed(results[-RECENT_RESULTS:]),
    ]
    distinct = list(dict.fromkeys(by_priority))
    kept = set(distinct[:MAX_RESULTS])
    schedule = written_dates.record_dropped_results(schedule, (result for result in results if result not in kept))
    return replace(schedule, results=tuple(result for result in results if result in kept))


def _list_runs_and_missed_ranges(schedule: Schedule) -> list[Result]:
    """Return the runs in order of their starts, with each missed range before the next occurrence.

    A leader of 0.8.0 reads only the history, so these entries also keep the missed ranges through a failover during an upgrade.
    """
    missed = [span for span in ledger.select_failures(schedule) if span.state == ledger.MISSED]
    results = []
    for run in schedule.results:
        if run.state == ledger.MISSED:
            continue
        while missed and not run.manual and missed[0].last_s < run.scheduled_s:
            results.append(span_to_result(missed.pop(0)))
        results.append(run)
    return [*results, *map(span_to_result, missed)]


def _select_unrepaired_results(schedule: Schedule, results: list[Result]) -> list[Result]:
    newest = {result.scheduled_s: result for result in results if result.state}
    failed = [result for _, result in sorted(newest.items()) if result.state != DriverState.FINISHED]
    return [result for result in failed if ledger.find_state(schedule, result.scheduled_s) in ledger.FAILURES]


def _select_written_future_results(schedule: Schedule) -> list[Result]:
    """Return the newest run of each written time after the cursor, for the nearest times."""
    newest = {result.scheduled_s: result for result in written_dates.select_written_results(schedule)}
    future = [result for unix_s, result in sorted(newest.items()) if unix_s > schedule.cursor_s]
    return future[:MAX_FUTURE_RESULTS]


def update_results_from_drivers(schedule: Schedule, cluster: Cluster) -> Schedule:
    """Return a schedule with what the drivers of its active runs show."""
    results = tuple(result if result.state else _update_result_from_driver(schedule, result, cluster) for result in schedule.results)
    if results == schedule.results:
        return schedule
    ended = [after for before, after in zip(schedule.results, results, strict=True) if after.state and not before.state]
    schedule = replace(schedule, results=results)
    for result in ended:
        driver = cluster.find_driver(result.driver_id)
        if driver is not None:
            schedule = written_dates.record_ended_driver(schedule, driver)
        schedule = record_outcome(schedule, result)
    return schedule


def record_outcome(schedule: Schedule, result: Result) -> Schedule:
    """Record the outcome of a run that has just ended, and that the history already has."""
    schedule = ledger.record_result(schedule, result)
    if result.state == DriverState.FINISHED:
        schedule = replace(schedule, last_success_ms=result.ended_ms)
    else:
        schedule = outbox.add_failure(schedule, result)
    return prune_results(schedule)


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
