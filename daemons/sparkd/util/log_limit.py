"""A rate limit for log lines that clients can cause, so that they cannot fill the disk or make journald drop other lines."""

from __future__ import annotations

import asyncio
import contextlib
import logging
import time
from collections.abc import Callable

log = logging.getLogger(__name__)

#: At most LINE_LIMIT lines of one kind are logged in each period of PERIOD_S seconds.
LINE_LIMIT, PERIOD_S = 20, 60.0


class LogLimit:
    """Limits the lines of one kind. At the end of a period, it passes the number of suppressed lines to `report`, which logs it."""

    def __init__(self, kind: str, report: Callable[[int], None] | None = None, clock: Callable[[], float] = time.monotonic) -> None:
        self._report = report or (lambda lines: log.warning("event=log_suppressed kind=%s lines=%d", kind, lines))
        self._clock = clock
        self._period_end_s = float("-inf")
        self._logged = self._suppressed = 0

    def allow_log_line(self) -> bool:
        """Count a line, and return whether the caller may log it."""
        now = self._clock()
        if now >= self._period_end_s:
            self.report_suppressed_lines()
            self._period_end_s, self._logged = now + PERIOD_S, 0
        if self._logged < LINE_LIMIT:
            self._logged += 1
            return True
        self._suppressed += 1
        if self._suppressed == 1:
            with contextlib.suppress(RuntimeError):  # Without an event loop, the next period's first line reports the count.
                asyncio.get_running_loop().call_later(self._period_end_s - now, self.report_suppressed_lines)
        return False

    def report_suppressed_lines(self) -> None:
        """Report the lines that were suppressed since the last report."""
        lines, self._suppressed = self._suppressed, 0
        if lines:
            self._report(lines)
