"""A change counter that long-polling clients can wait on."""

from __future__ import annotations

import asyncio
import contextlib


class ChangeCounter:
    """A counter that starts at 1 and increases with every change."""

    def __init__(self) -> None:
        self.now = 1
        self._risen: asyncio.Event | None = None  # set only while a client is waiting

    def increment(self) -> None:
        """Count a change and wake all waiting clients."""
        self.now += 1
        if self._risen is not None:
            self._risen.set()
            self._risen = None

    async def wait_until_above(self, since: int, timeout_s: float) -> int:
        """Wait up to timeout_s for the counter to exceed `since`, and return the counter."""
        if self.now <= since:
            if self._risen is None:
                self._risen = asyncio.Event()
            with contextlib.suppress(TimeoutError):
                await asyncio.wait_for(self._risen.wait(), timeout_s)
        return self.now
