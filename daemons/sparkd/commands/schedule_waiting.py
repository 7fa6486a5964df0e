"""Collects the outcomes of the times that `sparkd schedule run --wait` has selected, from a schedule's statuses. No I/O."""

from __future__ import annotations

from bisect import bisect_right
from dataclasses import dataclass
from datetime import datetime

from ..schedules import cron, ledger
from .schedule_text import Row, is_run_active

#: The outcome of a time whose run was removed from the queue, or whose result the schedule no longer has.
NO_RESULT = "NO RESULT"


@dataclass(frozen=True, slots=True)
class Outcome:
    """The final state of one time. `run` is None if the history no longer has the run."""

    time: str
    state: str
    run: Row | None = None


class Outcomes:
    """The outcomes of a request's times, whichever request has queued their runs."""

    def __init__(self, accepted: Row) -> None:
        self._request = accepted["request"]
        # A leader of 0.8.0 reports neither the times nor a ledger, so only the request's own runs count.
        self._open_times: list[str] = list(accepted.get("times", ()))
        self._removed_runs = accepted.get("removed_runs")
        self._first_timetable: tuple[str, str] | None = None
        self._is_own_run_pending = True
        self._driver_ids: set[str] = set()
        self.expected_count: int = len(self._open_times) or accepted["count"]
        self.collected: list[Outcome] = []

    @property
    def is_complete(self) -> bool:
        """Whether no selected time has a queued or active run."""
        return not self._open_times and not self._is_own_run_pending

    def update(self, row: Row) -> list[Outcome]:
        """Read a schedule's status, and return the outcomes that have become known."""
        own_runs = [run for run in reversed(row["runs"]) if run["request"] == self._request]
        has_queued_runs = any(backfill["request"] == self._request for backfill in row["backfills"])
        self._is_own_run_pending = has_queued_runs or any(map(is_run_active, own_runs))
        self._first_timetable = self._first_timetable or (row["cron"], row["time_zone"])
        found = self._collect_own_runs(row, own_runs) + self._collect_from_ledger(row)
        self._removed_runs = row.get("removed_runs")
        self.collected += found
        return found

    def _collect_own_runs(self, row: Row, own_runs: list[Row]) -> list[Outcome]:
        found = []
        for run in own_runs:
            if is_run_active(run) or run["driver_id"] in self._driver_ids:
                continue
            self._driver_ids.add(run["driver_id"])
            key = self._sort_key(row, run["scheduled_time"])
            self._open_times = [time for time in self._open_times if self._sort_key(row, time) != key]
            found.append(Outcome(run["scheduled_time"], run["state"], run))
        return found

    def _collect_from_ledger(self, row: Row) -> list[Outcome]:
        ranges = row.get("ledger")
        if ranges is None:
            self._open_times = []
            return []
        first_keys = [self._sort_key(row, times["first_time"]) for times in ranges]
        newest_runs = {self._sort_key(row, run["scheduled_time"]): run for run in reversed(row["runs"]) if run["driver_id"]}
        # If runs were removed from the queue, the ledger may still have the outcome of an earlier run for the same time.
        has_lost_runs = row["removed_runs"] != self._removed_runs
        found = []
        open_times = []
        for time in self._open_times:
            key = self._sort_key(row, time)
            position = bisect_right(first_keys, key) - 1
            is_listed = position >= 0 and key <= self._sort_key(row, ranges[position]["last_time"])
            state = ranges[position]["state"] if is_listed else NO_RESULT
            if state in (ledger.QUEUED, ledger.RUNNING):
                open_times.append(time)
            elif has_lost_runs:
                found.append(Outcome(time, NO_RESULT))
            else:
                found.append(Outcome(time, state, newest_runs.get(key)))
        self._open_times = open_times
        return found

    def _sort_key(self, row: Row, time: str) -> float:
        """Return a number that identifies a time. After a move to another time of day or zone, only the dates stay the same."""
        moment = datetime.fromisoformat(time)
        has_moved = self._first_timetable != (row["cron"], row["time_zone"]) and cron.single_time_of_day(row["cron"]) is not None
        return moment.toordinal() if has_moved else moment.timestamp()
