"""Detects a supervised driver that keeps failing and restarting."""

from __future__ import annotations

from .entities import Driver
from .states import DriverState

#: A driver is in a crash loop after this many restarts in quick succession.
RESTARTS = 3
#: A restart follows the previous start quickly if it comes within this many milliseconds, or within the worker's growing back-off.
QUICK_MS = 5 * 60_000
#: The longest back-off between restarts on a worker of any release, in milliseconds.
LONGEST_BACKOFF_MS = 3_600_000
#: The longest delay between two runs or attempts of a driver in this release, in seconds.
MAX_BACKOFF_S = 300.0


def _restart_window_ms(starts: tuple[int, ...]) -> int:
    """Return how long after the last of `starts` a restart still belongs to the same series. The worker doubles its back-off each time."""
    last_interval = starts[-1] - starts[-2] if len(starts) > 1 else 0
    return QUICK_MS + min(2 * max(0, last_interval), LONGEST_BACKOFF_MS)


def record_restart(driver: Driver, started_ms: int) -> None:
    """Record that the worker restarted the driver at `started_ms`. Call this before `driver.started_ms` is updated."""
    starts = driver.recent_starts or (driver.started_ms,)
    quick = started_ms - starts[-1] <= _restart_window_ms(starts)
    driver.recent_starts = (*starts[-RESTARTS:], started_ms) if quick else (started_ms,)


def has_restarted_often(driver: Driver, now_ms: int) -> bool:
    """Return whether a supervised driver has restarted RESTARTS times in quick succession, and its last start is still recent."""
    starts = driver.recent_starts
    return len(starts) > RESTARTS and now_ms - starts[-1] <= _restart_window_ms(starts)


def is_in_crash_loop(driver: Driver, now_ms: int) -> bool:
    """Return whether a driver has restarted often, and is running or waiting for the end of its back-off."""
    restarting = driver.state is DriverState.RUNNING or (driver.state is DriverState.RELAUNCHING and bool(driver.backoff_s))
    return restarting and has_restarted_often(driver, now_ms)
