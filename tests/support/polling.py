"""Wait for a condition, and check whether a process is running."""

from __future__ import annotations

import time
from collections.abc import Callable
from pathlib import Path
from typing import TypeVar

T = TypeVar("T")

#: The deadline in seconds for every wait that is expected to succeed. It is below 60 s, so that neither the default worker timeout nor the
#: end of a test's `sleep 60` can satisfy a wait.
DEADLINE_S = 50.0
#: A value for a timeout that must not expire during a test, for example because its expiry has the same effect as the tested behavior.
NEVER_S = 3600.0


def until(condition: Callable[[], T], timeout_s: float = DEADLINE_S, why: str | Callable[[], str] = "the wait timed out") -> T:
    """Wait until `condition` returns a true value, and return that value. `why` is or returns the failure message."""
    end = time.monotonic() + timeout_s
    while not (found := condition()):
        assert time.monotonic() < end, why() if callable(why) else why
        time.sleep(0.02)
    return found


def is_running(pid: int) -> bool:
    """Return whether the process exists and is not a zombie."""
    try:
        return Path(f"/proc/{pid}/stat").read_bytes().rpartition(b")")[2].split()[0] not in b"ZX"
    except OSError:
        return False
