"""The names of the leader's event counters."""

from __future__ import annotations

from collections import Counter

from .states import ApplicationState, DriverState, ExecutorState

NAMES = (
    "applications",
    "duplicate_applications",
    "duplicate_submissions",
    "executor_failures",
    "launched_drivers",
    "launched_executors",
    "lost_workers",
    "new_workers",
    "preempted_executors",
    "refused_applications",
    "refused_reports",
    "refused_submissions",
    "refused_workers",
    "relaunched_drivers",
    "silent_hosts",
    "stale_reports",
    "submissions",
    "unregistered_messages",
    *(f"applications_{state.lower()}" for state in ApplicationState if state.is_final),
    *(f"drivers_{state.lower()}" for state in DriverState if state.is_final),
    *(f"executors_{state.lower()}" for state in ExecutorState if state.is_final),
)


def initial_counters() -> Counter[str]:
    """Return all counters with the value 0. Prometheus cannot detect the first increase of a counter that was absent."""
    return Counter(dict.fromkeys(NAMES, 0))
