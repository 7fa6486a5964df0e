"""Finds the causes of failed drivers for the tables that list several failures.

A table never waits for a worker. The last exception is fetched once in the background, and the page's script then requests the page again.
"""

from __future__ import annotations

import math
import time
from collections import OrderedDict
from collections.abc import Sequence
from dataclasses import dataclass

from ...core import driver_causes
from ...core.entities import Application, Driver
from ...core.states import DriverState
from ...util.stderr_excerpt import describe_possible_causes
from ...util.tasks import Tasks
from ..interfaces import MasterInterface
from ..log_relay import fetch_stderr_tail
from . import formatting as ui_format

#: The number of logs that are fetched at a time. The leader searches each log on its event loop.
MAX_FETCHES = 3
#: Seconds after which an unavailable log is requested again.
RETRY_S = 60.0
DRIVERS_KEPT = 500
CAUSE_LENGTH = 300


@dataclass(frozen=True, slots=True)
class Cause:
    """Why something needs attention. `exception` has stderr's last exception and later lines. `pending`: stderr is still awaited."""

    text: str
    exception: str = ""
    pending: bool = False


@dataclass(frozen=True, slots=True)
class _Fetched:
    exception: str
    expires_s: float


def describe_recorded_cause(driver: Driver, applications: Sequence[Application] = ()) -> str:
    """Return what the leader has recorded about the end of a driver, as one line for a table."""
    ending, *failures = driver_causes.list_causes(driver, applications)
    return ui_format.truncate_with_ellipsis(". ".join([ending.rstrip("."), *failures]), CAUSE_LENGTH)


class FailureCauses:
    """Holds the last exception of recently listed drivers. Callers must pass only drivers whose logs the client may read."""

    def __init__(self, daemon: MasterInterface) -> None:
        self._daemon = daemon
        self._fetched: OrderedDict[str, _Fetched] = OrderedDict()
        self._fetching: set[str] = set()
        self._tasks = Tasks("failure causes")

    def get_cause_and_prefetch_exception(self, driver: Driver, applications: Sequence[Application] = ()) -> Cause:
        """Return the cause of a completed driver's result, and start to fetch its exception if that is missing."""
        text = describe_recorded_cause(driver, applications)
        if driver.state is not DriverState.FAILED or driver.timed_out or not driver.worker_id:
            return Cause(text)
        fetched = self._fetched.get(driver.id)
        is_missing = fetched is None or fetched.expires_s <= time.monotonic()
        if is_missing and driver.id not in self._fetching and len(self._fetching) < MAX_FETCHES:
            self._fetching.add(driver.id)
            self._tasks.spawn(self._fetch_last_exception(driver))
        return Cause(text, fetched.exception) if fetched else Cause(text, pending=True)

    async def _fetch_last_exception(self, driver: Driver) -> None:
        fetched = _Fetched("", time.monotonic() + RETRY_S)
        try:
            tail = await fetch_stderr_tail(self._daemon, driver)
            if not tail.problem:
                quoted = tail.error or describe_possible_causes(tail.text, tail.last_exception)
                lines = (ui_format.truncate_with_ellipsis(line, CAUSE_LENGTH) for line in quoted.splitlines())
                fetched = _Fetched(ui_format.decode_log_for_display("\n".join(lines).encode("utf-8", "replace")), math.inf)
        finally:
            self._fetching.discard(driver.id)
            self._fetched[driver.id] = fetched
            if len(self._fetched) > DRIVERS_KEPT:
                self._fetched.popitem(last=False)

    async def close(self) -> None:
        """Cancel the requests that are in progress."""
        self._tasks.cancel_all()
