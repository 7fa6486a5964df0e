"""Background tasks that are cancelled with their owner. Their exceptions are logged, because no caller awaits them."""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Awaitable, Callable, Coroutine
from typing import Any

log = logging.getLogger(__name__)

#: Seconds before a loop is restarted after an unexpected exception.
DEFECT_PAUSE_S = 1.0


async def restart_on_error(loop: Callable[[], Awaitable[None]]) -> None:
    """Run `loop` until it returns. If it raises an exception, log the exception and restart the loop."""
    while True:
        try:
            return await loop()
        except Exception:
            log.exception("event=defect where=%s", loop.__name__)
        await asyncio.sleep(DEFECT_PAUSE_S)


class Tasks:
    """Holds strong references to an owner's tasks, because asyncio keeps only weak references. where: the owner's name in logs."""

    def __init__(self, where: str) -> None:
        self._where = where
        self._tasks: set[asyncio.Task[None]] = set()

    def spawn(self, work: Coroutine[Any, Any, None]) -> asyncio.Task[None]:
        """Start a task that runs until it completes or `cancel` is called."""
        task = asyncio.get_running_loop().create_task(work)
        self._tasks.add(task)
        task.add_done_callback(self._untrack_task_and_log_error)
        return task

    def _untrack_task_and_log_error(self, task: asyncio.Task[None]) -> None:
        self._tasks.discard(task)
        error = None if task.cancelled() else task.exception()
        if error is not None:
            log.error("event=defect where=%s", self._where, exc_info=error)

    def cancel_all(self) -> None:
        """Cancel all tasks."""
        for task in list(self._tasks):
            task.cancel()
