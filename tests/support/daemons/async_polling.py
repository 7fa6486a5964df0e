"""Wait for a condition without blocking the event loop."""

from __future__ import annotations

import asyncio
import time
from collections.abc import Callable
from typing import TypeVar

from support.polling import DEADLINE_S

T = TypeVar("T")


async def until(condition: Callable[[], T | None], what: str = "", timeout_s: float = DEADLINE_S) -> T:
    """Wait until `condition` returns a true value, and return that value."""
    end = time.monotonic() + timeout_s
    while not (found := condition()):
        assert time.monotonic() < end, f"timed out waiting for: {what}"
        await asyncio.sleep(0.005)
    return found
