"""Fetches the end of a driver's stderr in the background, so that a slow worker does not delay the driver's page.

An open page is requested again after every change in the cluster. The cache keeps these requests from reaching the worker.
"""

from __future__ import annotations

import asyncio
import re
import time
from collections.abc import Awaitable, Callable
from dataclasses import dataclass

from ...core.crash_loop import is_in_crash_loop
from ...core.entities import Driver
from ...core.states import DriverState
from ...util.clock import unix_time_ms
from ...util.stderr_excerpt import describe_last_lines
from ...util.tasks import Tasks
from ..log_relay import Tail
from . import formatting as ui_format

#: Seconds that a page waits for the worker. After that, the page shows a placeholder, and its script requests the page again.
WAIT_S = 0.3
#: Seconds after which a cached log or error is fetched again.
REFRESH_S = 10.0
DRIVERS_KEPT = 32


@dataclass(frozen=True, slots=True)
class StderrView:
    """The end of a driver's stderr, or the reason why it is unavailable. `pending` means that the worker has not responded yet."""

    text: str = ""
    problem: str = ""
    pending: bool = False
    exception: str = ""
    cause: str = ""
    is_copy: bool = False
    last_lines: str = ""  # Set unless stderr ends with `exception`, which may then have been handled.


@dataclass(slots=True)
class _Entry:
    view: StderrView
    requested_s: float


def _is_failed_or_crash_looping(driver: Driver) -> bool:
    return bool(driver.worker_id or driver.past) and (
        driver.state in (DriverState.FAILED, DriverState.ERROR) or is_in_crash_loop(driver, unix_time_ms())
    )


def _cache_key(driver: Driver) -> tuple[str, int, DriverState]:
    return driver.id, driver.attempt, driver.state


class StderrCache:
    """Holds the end of stderr for recently viewed drivers that have failed or are in a crash loop."""

    def __init__(self, fetch: Callable[[Driver], Awaitable[Tail]], now_s: Callable[[], float] = time.monotonic) -> None:
        self._fetch, self._now_s = fetch, now_s
        self._entries: dict[tuple[str, int, DriverState], _Entry] = {}
        self._tasks = Tasks("stderr")

    def get_cached_stderr(self, driver: Driver) -> StderrView | None:
        """Return the cached log, or None if the driver has not failed."""
        if not _is_failed_or_crash_looping(driver):
            return None
        entry = self._entries.get(_cache_key(driver))
        return entry.view if entry is not None else StderrView(pending=True)

    async def refresh_if_stale(self, driver: Driver) -> None:
        """Start to fetch a failed driver's log unless it was requested recently, and wait up to WAIT_S for the result."""
        key, now_s = _cache_key(driver), self._now_s()
        previous = self._entries.get(key)
        if not _is_failed_or_crash_looping(driver) or (previous is not None and now_s - previous.requested_s < REFRESH_S):
            return
        self._entries.pop(key, None)
        entry = self._entries[key] = _Entry(previous.view if previous is not None else StderrView(pending=True), now_s)
        if len(self._entries) > DRIVERS_KEPT:
            del self._entries[next(iter(self._entries))]
        await asyncio.wait([self._tasks.spawn(self._fetch_and_cache_stderr(entry, driver))], timeout=WAIT_S)

    async def _fetch_and_cache_stderr(self, entry: _Entry, driver: Driver) -> None:
        tail = await self._fetch(driver)
        text, exception = (ui_format.decode_log_for_display(part.encode("utf-8", "replace")) for part in (tail.text, tail.exception))
        # The frames name the job's own files by their long paths on the worker.
        exception = re.sub(rf'(?m)^(  File ")[^"\n]*/{re.escape(driver.id)}/\d+/', r"\1", exception)
        last_lines = "" if tail.error else describe_last_lines(text, tail.last_exception)
        entry.view = StderrView(text, tail.problem, exception=exception, cause=tail.cause, is_copy=tail.is_copy, last_lines=last_lines)

    async def close(self) -> None:
        """Cancel the requests that are in progress."""
        self._tasks.cancel_all()
