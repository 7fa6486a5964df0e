"""The ledger, which has the outcome of each of a schedule's times as ranges.

A span consists of its first time, its last time, and the occurrences between them. Spans never overlap. If the expression has one time of
day, an outcome belongs to its whole date, so a run at another time of that date replaces the outcome.
"""

from __future__ import annotations

import contextlib
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace

from ..core.schedule_records import Result, Schedule, Span
from . import cron

#: The newest run has succeeded, or it has ended in another state.
FINISHED = "FINISHED"
FAILED = "FAILED"
#: No run started before the next occurrence was due.
MISSED = "MISSED"
#: A run may have started without a record, because the cluster was restored from a backup that is older than the occurrence.
UNKNOWN = "UNKNOWN"
#: No run started, because the schedule was paused. A dismissed MISSED also gets this state.
SKIPPED = "SKIPPED"
#: A user has dismissed a FAILED or an UNKNOWN.
DISMISSED = "DISMISSED"
#: These two states are never stored. `include_pending_runs` adds them.
QUEUED = "QUEUED"
RUNNING = "RUNNING"

#: The states that need attention until the time is repaired or dismissed.
FAILURES = (FAILED, MISSED, UNKNOWN)
#: This many spans fit into limits.GROWTH_RESERVE_BYTES beside a full history.
MAX_SPANS = 100
#: Older failures do not displace this many of the most recently changed spans, which a waiting client may still need.
RECENT_SPANS = 20


# Reading


def select_failures(schedule: Schedule) -> list[Span]:
    """Return the spans that need attention, in order of time."""
    return sorted(span for span in schedule.ledger if span.state in FAILURES)


def find_state(schedule: Schedule, unix_s: int) -> str:
    """Return the outcome of a time, or "" if the ledger has none."""
    states = [span.state for span in _select_spans_of_date(schedule, unix_s)]
    failures = [state for state in states if state in FAILURES]
    return next(iter(failures or states), "")


def has_had_no_run(schedule: Schedule, unix_s: int) -> bool:
    """Return whether the ledger proves that no run has started for a time's whole date."""
    spans = _select_spans_of_date(schedule, unix_s)
    if len(spans) != 1 or spans[0].state not in (MISSED, SKIPPED):
        return False
    time_of_day = cron.single_time_of_day(schedule.cron)
    if time_of_day is None:
        return True
    # A span of an earlier expression with several times of day may cover only a part of its first and its last date.
    start_s, end_s = cron.period_bounds_s(schedule.cron, schedule.time_zone, unix_s)
    ends = [end for end in (spans[0].first_s, spans[0].last_s) if start_s <= end <= end_s]
    with contextlib.suppress(cron.CronError):
        return all(cron.to_nominal_time(schedule.cron, schedule.time_zone, end).time() == time_of_day for end in ends)
    return False


def _select_spans_of_date(schedule: Schedule, unix_s: int) -> list[Span]:
    """Return the span of a time. A date has several spans only if an earlier expression had several times of day."""
    start_s, end_s = cron.period_bounds_s(schedule.cron, schedule.time_zone, unix_s)
    return [span for span in schedule.ledger if span.first_s <= end_s and start_s <= span.last_s]


def find_current_failure(schedule: Schedule, now_s: int) -> Span | None:
    """Return the newest past failure, unless a later occurrence has succeeded."""
    past = [span for span in select_failures(schedule) if span.first_s <= max(now_s, schedule.cursor_s)]
    if not past:
        return None
    for span in schedule.ledger:
        if span.state == FINISHED and past[-1].last_s < span.first_s <= schedule.cursor_s:
            return None
    return past[-1]


def iterate_times(schedule: Schedule, span: Span) -> Iterator[int]:
    """Yield the times of a span in order. Raises CronError."""
    yield span.first_s
    if span.first_s < span.last_s:
        yield from cron.occurrences_in_range(schedule.cron, schedule.time_zone, span.first_s + 1, span.last_s - 1)
        yield span.last_s


def clip_span(schedule: Schedule, span: Span, start_s: float, end_s: float) -> Span | None:
    """Return the part of a span that is within a period, or None. Raises CronError."""
    if span.last_s < start_s or end_s < span.first_s:
        return None
    expression, zone = schedule.cron, schedule.time_zone
    first_s = span.first_s
    if first_s < start_s:
        first_s = min(cron.next_occurrence_s(expression, zone, int(start_s) - 1), span.last_s)
    if end_s < first_s:
        return None
    last_s = span.last_s
    if end_s < last_s:
        last_s = cron.latest_due_occurrence_s(expression, zone, first_s, int(end_s)) or first_s
    return Span(first_s, last_s, span.state)


def remove_period(schedule: Schedule, spans: Iterable[Span], start_s: int, end_s: int) -> list[Span]:
    """Return the parts of the spans that are outside a period."""
    remaining = []
    for span in spans:
        if span.last_s < start_s or end_s < span.first_s:
            remaining.append(span)
            continue
        try:
            parts = [clip_span(schedule, span, span.first_s, start_s - 1), clip_span(schedule, span, end_s + 1, span.last_s)]
        except cron.CronError:  # The schedule is blocked, but the result of its active run must still be recorded.
            parts = [span]
        remaining += filter(None, parts)
    return remaining


def remove_times(schedule: Schedule, span: Span, times: Iterable[int]) -> list[Span]:
    """Return the parts of a span that remain without the dates of some times, in order."""
    parts = [span]
    for unix_s in sorted(times):
        # Only the last part can have a later time.
        parts[-1:] = remove_period(schedule, parts[-1:], *cron.period_bounds_s(schedule.cron, schedule.time_zone, unix_s))
    return parts


def include_pending_runs(schedule: Schedule, due_s: int | None) -> list[Span]:
    """Return the ledger in order of time, with the queued and active runs in place of their earlier outcomes."""
    pending = {} if due_s is None else {due_s: QUEUED}
    for backfill in schedule.backfills:
        pending.update(dict.fromkeys(backfill.times_s, QUEUED))
    pending.update({result.scheduled_s: RUNNING for result in schedule.results if not result.state})
    added: list[Span] = []
    for unix_s, state in sorted(pending.items()):
        span = Span(unix_s, unix_s, state)
        if added and _can_join(schedule, added[-1], span):
            span = replace(span, first_s=added.pop().first_s)
        added.append(span)
    spans = list(schedule.ledger)
    for span in added:
        spans = remove_period(schedule, spans, *_covered_period_s(schedule, span))
    return sorted([*spans, *added])


# Recording


def record_span(schedule: Schedule, span: Span) -> Schedule:
    """Return a schedule in which a span replaces the earlier outcomes of its times."""
    spans = remove_period(schedule, schedule.ledger, *_covered_period_s(schedule, span))
    before = max((other for other in spans if other.last_s < span.first_s), default=None)
    after = min((other for other in spans if other.first_s > span.last_s), default=None)
    if before and _can_join(schedule, before, span):
        spans.remove(before)
        span = replace(span, first_s=before.first_s)
    if after and _can_join(schedule, span, after):
        spans.remove(after)
        span = replace(span, last_s=after.last_s)
    return _drop_excess_spans(replace(schedule, ledger=(*spans, span)))


def record_result(schedule: Schedule, result: Result) -> Schedule:
    """Return a schedule with the outcome of an ended run, or of missed occurrences."""
    state = result.state if result.state in (FINISHED, MISSED) else FAILED
    return record_span(schedule, Span(result.first_s or result.scheduled_s, result.scheduled_s, state))


def dismiss_failures(schedule: Schedule, start_s: float, end_s: float) -> Schedule:
    """Return a schedule whose failures within a period need no attention. Raises CronError."""
    for failure in select_failures(schedule):
        span = clip_span(schedule, failure, start_s, end_s)
        if span is not None:
            schedule = record_span(schedule, replace(span, state=SKIPPED if span.state == MISSED else DISMISSED))
    return schedule


def _covered_period_s(schedule: Schedule, span: Span) -> tuple[int, int]:
    start_s, _ = cron.period_bounds_s(schedule.cron, schedule.time_zone, span.first_s)
    _, end_s = cron.period_bounds_s(schedule.cron, schedule.time_zone, span.last_s)
    return start_s, end_s


def _can_join(schedule: Schedule, earlier: Span, later: Span) -> bool:
    """Return whether one span would consist of exactly the times of both spans."""
    if earlier.state != later.state:
        return False
    with contextlib.suppress(cron.CronError):
        return cron.next_occurrences(schedule.cron, schedule.time_zone, earlier.last_s - 1, 2) == [earlier.last_s, later.first_s]
    return False


def _drop_excess_spans(schedule: Schedule) -> Schedule:
    """Drop the least recently changed spans beyond MAX_SPANS. Failures are dropped last."""
    excess = len(schedule.ledger) - MAX_SPANS
    if excess <= 0:
        return schedule
    newest_success = _find_newest_success(schedule.ledger, schedule.cursor_s)
    candidates = [span for span in schedule.ledger[:-RECENT_SPANS] if span != newest_success]
    dropped = sorted(candidates, key=lambda span: span.state in FAILURES)[:excess]
    forgotten = [span.last_s for span in dropped if span.state in FAILURES]
    if schedule.forgotten_s is not None:
        forgotten.append(schedule.forgotten_s)
    kept = tuple(span for span in schedule.ledger if span not in dropped)
    return replace(schedule, ledger=kept, forgotten_s=max(forgotten, default=None))


def _find_newest_success(spans: Sequence[Span], cursor_s: int) -> Span | None:
    """Return the span that keeps older failures from failing the schedule's check."""
    return max((span for span in spans if span.state == FINISHED and span.first_s <= cursor_s), default=None)
