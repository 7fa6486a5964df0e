"""The failures that a schedule has not reported yet. notifications.py computes their message."""

from __future__ import annotations

from dataclasses import replace

from ..core.schedule_records import Result, Schedule
from . import ledger

#: The outbox lists this many failures, and only counts the older failures.
MAX_OUTBOX = 30
#: After its first message, a schedule that keeps missing its occurrences sends one message in this many seconds.
MISSED_INTERVAL_S = 3600


def add_failure(schedule: Schedule, result: Result) -> Schedule:
    """Add a failed run or missed occurrences that the ledger already has. A schedule that notifies no URL has no outbox.

    A killed run also counts, because its date is not processed, and the client that killed the run may not be its owner.
    """
    if not schedule.notify:
        return schedule
    # The record has little space, so an entry has only the fields that a message needs.
    entry = Result(result.scheduled_s, result.state, result.driver_id, result.first_s, result.manual)
    entries = list(schedule.outbox)
    if entries and entries[-1].state == ledger.MISSED and _first_time_of_missed_span(schedule, entry) <= entries[-1].scheduled_s:
        earlier = entries.pop()
        entry = replace(entry, first_s=earlier.first_s or earlier.scheduled_s)
    entries.append(entry)
    unlisted = (schedule.unlisted_failures or 0) + len(entries[:-MAX_OUTBOX])
    return replace(schedule, outbox=tuple(entries[-MAX_OUTBOX:]), unlisted_failures=unlisted or None)


def remove_delivered(schedule: Schedule, delivered: Schedule) -> Schedule:
    """Return a schedule without the failures in a delivered message. `delivered` is the record from which that message was built."""
    entries = tuple(entry for entry in schedule.outbox if entry not in delivered.outbox)
    unlisted = max(0, (schedule.unlisted_failures or 0) - (delivered.unlisted_failures or 0)) if entries else 0
    return replace(schedule, outbox=entries, unlisted_failures=unlisted or None)


def is_message_due(schedule: Schedule, now_s: int) -> bool:
    """Return whether the outbox must be sent now. A message that only continues the previous message waits for further occurrences."""
    if len(schedule.outbox) != 1:
        return bool(schedule.outbox)
    (entry,) = schedule.outbox
    first_s = entry.first_s or entry.scheduled_s
    continues_previous_message = _first_time_of_missed_span(schedule, entry) < first_s
    may_grow = entry.scheduled_s == schedule.cursor_s
    return not (continues_previous_message and may_grow and now_s - first_s < MISSED_INTERVAL_S)


def _first_time_of_missed_span(schedule: Schedule, entry: Result) -> float:
    """Return the start of the missed span that ends with an entry, or infinity."""
    for span in schedule.ledger:
        if span.state == entry.state == ledger.MISSED and span.last_s == entry.scheduled_s:
            return span.first_s
    return float("inf")
