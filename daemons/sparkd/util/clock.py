"""The clocks that the daemons use."""

from __future__ import annotations

import time

from ..core.values import Now


def seconds_since_boot() -> float:
    """Return CLOCK_BOOTTIME in seconds. This clock cannot be set, and includes the time in which the kernel was suspended."""
    return time.clock_gettime(time.CLOCK_BOOTTIME)


def unix_time_ms() -> int:
    """Return the Unix time in ms."""
    return time.time_ns() // 1_000_000


def now() -> Now:
    """Return the current time on both clocks."""
    return Now(unix_time_ms(), seconds_since_boot())
