"""A master's metrics by name, without the prefix sparkd_. Times are in seconds.

Names that end in _total, _count or _sum are counters. The other metrics are gauges.
"""

from __future__ import annotations

from collections.abc import Iterable

from ..rpc.control import ControlCounters
from ..rpc.server import WorkerSessions
from .pipeline import MasterCounters, Pipeline
from .term import RecoveryTimes

#: The period that the metric suspensions_recent covers.
RECENT_S = 30 * 60
#: suspensions_recent counts at most one suspension in this time, so that one fault of less than 30 s, as in a drill, raises no alert.
BURST_S = 6


class Suspensions:
    """Counts how often this master's lease expired, over all its leader terms."""

    def __init__(self) -> None:
        self._total = 0
        self._times_s: list[float] = []

    def record_suspension(self, now_s: float) -> None:
        """Count a suspension."""
        self._total += 1
        if not self._times_s or now_s - self._times_s[-1] >= BURST_S:
            self._times_s = [*self._recent_suspension_times(now_s), now_s]

    def suspension_metrics(self, now_s: float) -> dict[str, float]:
        """Return the number of suspensions since the master started, and within RECENT_S."""
        return {"suspensions_total": self._total, "suspensions_recent": len(self._recent_suspension_times(now_s))}

    def _recent_suspension_times(self, now_s: float) -> list[float]:
        return [time_s for time_s in self._times_s if now_s - time_s < RECENT_S]


def pipeline_metrics(counts: MasterCounters, now: Pipeline | None) -> dict[str, float]:
    """Return event and store metrics since the master started. event_seconds_* is the scheduler's processing time for recent events."""
    return {
        "queue_length": len(now) if now is not None else 0,
        "queue_age_seconds": now.oldest_queued_event_age_s() if now is not None else 0.0,
        "reloads_total": counts.reloads,
        "events_total": counts.events,
        "refused_events_total": counts.failed_events,
        "refused_requests_total": counts.refused,
        "commits_total": counts.commits,
        "commits_failed_total": counts.failed_commits,
        "commit_writes_total": counts.writes,
        "commit_batch_max": counts.batch_max,
        "persist_seconds_count": counts.commits,
        "persist_seconds_sum": counts.persist_sum_s,
        "persist_seconds_max": counts.persist_max_s,
        "event_seconds_p99": _quantile(counts.handle_s, 0.99),
        "event_seconds_worst": max(counts.handle_s, default=0.0),
    }


def _quantile(values: Iterable[float], share: float) -> float:
    """Return the `share` quantile of the values, or 0.0 if there are none."""
    ordered = sorted(values)
    return ordered[min(len(ordered) - 1, int(len(ordered) * share))] if ordered else 0.0


def recovery_metrics(times: RecoveryTimes) -> dict[str, float]:
    """Return how long this master's most recent takeover as leader took. The total runs from election until submissions are accepted."""
    return {
        "recovery_load_seconds": times.load_s,
        "recovery_rebuild_seconds": times.rebuild_s,
        "recovery_total_seconds": times.total_s,
        "recovery_records": times.records,
    }


def connection_metrics(sessions: WorkerSessions, control: ControlCounters) -> dict[str, float]:
    """Return the metrics of worker connections, and of connections that were rejected."""
    return {
        "undelivered_commands_total": sessions.undelivered,
        "connections": len(sessions),
        "connections_registered": sessions.count_registered_workers(),
        "connections_accepted_total": control.accepted,
        "connections_rejected_total": control.rejected_total,
        "connections_wrong_secret_total": control.wrong_secret,
    }
