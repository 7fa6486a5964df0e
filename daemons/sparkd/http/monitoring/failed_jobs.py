"""Finds the jobs with an exclusive name whose last run has failed. No I/O.

The result depends only on the drivers' records, so a new leader reports the same jobs.
"""

from __future__ import annotations

import heapq
from collections.abc import Sequence

from ...core.cluster import Cluster
from ...core.entities import Driver
from ...core.state import exclusive_name_key_or_id
from ...core.states import DriverState
from ..steps import Steps, visit_in_batches

#: A failure is reported for this long, so that the alert also ends for a job that never runs again.
REPORTED_MS = 24 * 3_600_000
#: Users choose the names, and each reported name is a time series in Prometheus.
MAX_JOBS = 50


def find_failed_exclusive_jobs(cluster: Cluster, now_ms: int) -> Steps[list[Driver]]:
    """Return the failed driver of each such job, starting with the most recent failure."""
    last_runs: dict[str, Driver] = {}

    def record_latest_runs(batch: Sequence[Driver]) -> None:
        for driver in batch:
            if driver.description.exclusive and _counts_as_latest_run(driver):
                key = exclusive_name_key_or_id(driver)
                if key not in last_runs or driver.number > last_runs[key].number:
                    last_runs[key] = driver

    yield from visit_in_batches([*cluster.drivers.values(), *cluster.completed_drivers.values()], record_latest_runs)
    failed = [driver for driver in last_runs.values() if _has_failed(driver) and now_ms - _result_recorded_ms(driver) < REPORTED_MS]
    return heapq.nlargest(MAX_JOBS, failed, key=lambda driver: driver.end_order)


def _has_failed(driver: Driver) -> bool:
    return driver.state in (DriverState.FAILED, DriverState.ERROR)


def _result_recorded_ms(driver: Driver) -> int:
    """Return the time at which the leader recorded a driver's result. A disconnected worker may report an exit days later."""
    return driver.story[-1][0] if driver.story else driver.ended_ms


def _counts_as_latest_run(driver: Driver) -> bool:
    # A stream never finishes, so its submission counts. Other alerts report a stream that waits or keeps crashing.
    return driver.description.supervise or driver.state is DriverState.FINISHED or _has_failed(driver)
