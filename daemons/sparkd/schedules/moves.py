"""Gives a schedule another expression or time zone. With one time of day, each date still gets one run."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace
from datetime import datetime
from itertools import islice

from ..core.schedule_records import Result, Schedule, Span, WriteHistory
from . import cron, ledger

#: Returns the time that replaces a time of the earlier expression.
Convert = Callable[[int], int]


def can_move_by_date(schedule: Schedule, expression: str) -> bool:
    """Return whether the stored expression is valid, and both expressions have at most one occurrence on each date."""
    try:
        cron.next_occurrence_s(schedule.cron, schedule.time_zone, schedule.cursor_s)
    except cron.CronError:
        return False
    return cron.single_time_of_day(schedule.cron) is not None and cron.single_time_of_day(expression) is not None


def move_by_date(schedule: Schedule, expression: str, zone: str, now_s: int) -> Schedule:
    """Return a schedule with another expression and zone, in which the past and queued runs and the cursor keep their dates."""

    def convert(unix_s: int) -> int:
        local = cron.to_nominal_time(schedule.cron, schedule.time_zone, unix_s)
        new_time_of_day = cron.single_time_of_day(expression)
        if new_time_of_day is not None and local.time() == cron.single_time_of_day(schedule.cron):
            local = datetime.combine(local.date(), new_time_of_day)
        return cron.resolve_local_time_s(zone, local)

    moved = replace(
        schedule,
        cron=expression,
        time_zone=zone,
        cursor_s=_convert_cursor(schedule, convert, now_s),
        series=schedule.series + 1,  # The cursor may go back to before the time in the last run's request id.
        results=tuple(_convert_result(result, convert) for result in schedule.results),
        outbox=tuple(_convert_result(result, convert) for result in schedule.outbox),
        forgotten_s=schedule.forgotten_s and convert(schedule.forgotten_s),
        writes=_convert_write_history(schedule.writes, convert),
        backfills=tuple(replace(backfill, times_s=tuple(map(convert, backfill.times_s))) for backfill in schedule.backfills),
    )
    has_same_days = cron.day_fields(schedule.cron) == cron.day_fields(expression)
    return _rebuild_ledger(moved, list(schedule.ledger) if has_same_days else _split_failures(schedule), convert)


def move_by_instant(schedule: Schedule, expression: str, zone: str, now_s: int) -> Schedule:
    """Return a schedule with another expression and zone that continues from now. The past and queued runs keep their instants."""
    cursor_s = now_s if schedule.has_moved_cursor else max(schedule.cursor_s, now_s)
    moved = replace(schedule, cron=expression, time_zone=zone, cursor_s=cursor_s, moved_cursor_s=None)
    if cron.single_time_of_day(expression) is not None:  # Recording the spans again would keep only one outcome of each date.
        return moved
    try:
        return _rebuild_ledger(moved, _split_failures(schedule), lambda unix_s: unix_s)
    except cron.CronError:  # The deployment replaces an expression that this leader cannot evaluate.
        return moved


def drops_date(schedule: Schedule, expression: str, zone: str, unix_s: int) -> bool:
    """Return whether another expression has no occurrence on the date of a time."""
    day = cron.occurrence_date(schedule.cron, schedule.time_zone, unix_s)
    start_s, end_s = cron.parse_period(expression, zone, day.isoformat())
    return cron.next_occurrence_s(expression, zone, start_s - 1) > end_s


def _rebuild_ledger(schedule: Schedule, spans: list[Span], convert: Convert) -> Schedule:
    schedule = replace(schedule, ledger=())
    for span in spans:
        first_s, last_s = sorted((convert(span.first_s), convert(span.last_s)))
        schedule = ledger.record_span(schedule, Span(first_s, last_s, span.state))
    return schedule


def _convert_cursor(schedule: Schedule, convert: Convert, now_s: int) -> int:
    """Return a cursor that is after each handled date, and before the first date that the earlier expression has not handled."""
    next_s = cron.next_occurrence_s(schedule.cron, schedule.time_zone, schedule.cursor_s)
    candidates = [min(now_s, convert(next_s) - 1)]
    candidates += [convert(result.scheduled_s) for result in schedule.results if result.scheduled_s <= schedule.cursor_s]
    for span in schedule.ledger:
        handled = ledger.clip_span(schedule, span, span.first_s, schedule.cursor_s)
        if handled is not None:
            candidates.append(convert(handled.last_s))
    has_had_occurrence = any(not result.manual for result in schedule.results)
    if not has_had_occurrence:  # A correction just after the first deployment must not start a past occurrence.
        candidates.append(schedule.first_deployment_s)
    return max(candidates)


def _split_failures(schedule: Schedule) -> list[Span]:
    """Return the ledger with one span for each failed time, as far as these fit. A range would include the new occurrences."""
    spans = []
    free_spans = ledger.MAX_SPANS - len(schedule.ledger)
    for span in schedule.ledger:
        if span.state not in ledger.FAILURES:
            spans.append(span)
            continue
        max_times = free_spans + 1  # The span itself is replaced.
        times = list(islice(ledger.iterate_times(schedule, span), max_times + 1))
        if len(times) <= max_times:
            spans += [Span(unix_s, unix_s, span.state) for unix_s in times]
            free_spans -= len(times) - 1
        else:
            spans.append(span)
    return spans


def _convert_result(result: Result, convert: Convert) -> Result:
    return replace(result, scheduled_s=convert(result.scheduled_s), first_s=result.first_s and convert(result.first_s))


def _convert_write_history(writes: WriteHistory, convert: Convert) -> WriteHistory:
    return replace(
        writes,
        dropped_s=tuple((convert(first_s), convert(last_s)) for first_s, last_s in writes.dropped_s),
        skipped=tuple(replace(runs, first_s=convert(runs.first_s), last_s=convert(runs.last_s)) for runs in writes.skipped),
    )
