"""asyncio helpers: wait for an event with a timeout, and complete a future."""

from __future__ import annotations

import asyncio
from typing import Any


async def wait_until_set(event: asyncio.Event, timeout_s: float) -> bool:
    """Wait up to `timeout_s` for the event, and return whether it is set.

    This avoids asyncio.wait_for, which in Python 3.11 loses a cancellation that coincides with the event (CPython issue 86296).
    """
    if event.is_set():
        return True
    waiter = asyncio.ensure_future(event.wait())
    try:
        await asyncio.wait([waiter], timeout=timeout_s)
    finally:
        waiter.cancel()
    return event.is_set()


def complete_future(future: asyncio.Future[Any], value: Any, error: BaseException | None) -> None:
    """Set a future's result or exception, unless the future was cancelled."""
    if future.done():
        return
    if error is None:
        future.set_result(value)
    else:
        future.set_exception(error)
