"""Copies the end of each failed attempt's logs from its worker to the masters, so that the logs outlive the worker."""

from __future__ import annotations

import asyncio
import json
import logging
from collections.abc import AsyncIterator

import aiohttp
from aiohttp import web

from ..core.events import LogsSaved
from ..core.states import WorkerState
from ..core.values import ProcessRef
from ..processes.logs import NAMES
from ..util.log_limit import LogLimit
from ..util.tasks import Tasks, restart_on_error
from . import log_relay, saved_logs
from .interfaces import MasterInterface
from .responses import BadBody
from .uploads import Uploads

log = logging.getLogger(__name__)

#: Seconds before a failed copy is repeated, and the number of workers that are read at the same time.
RETRY_S, WORKERS = 5.0, 8


class LogSaver:
    """A background task of a master's REST server."""

    def __init__(self, daemon: MasterInterface, uploads: Uploads) -> None:
        self._daemon, self._uploads = daemon, uploads
        self._tasks, self._slots = Tasks("saved logs"), asyncio.Semaphore(WORKERS)
        self._busy: set[str] = set()  # Each worker has one task, so that a hung worker delays only its own logs.
        self._log_limit = LogLimit("logs_not_saved")

    async def log_saving_context(self, _: web.Application) -> AsyncIterator[None]:
        """Copy logs while the server runs."""
        self._tasks.spawn(restart_on_error(self._watch_for_unsaved_logs))
        yield
        self._tasks.cancel_all()

    async def _watch_for_unsaved_logs(self) -> None:
        while True:
            await asyncio.sleep(log_relay.CHECK_S)
            due: dict[str, list[ProcessRef]] = {}
            if (cluster := self._daemon.cluster()) is not None:
                for driver in cluster.drivers_with_unsaved_logs.values():
                    for attempt in driver.past:
                        worker = cluster.workers.get(attempt.worker_id)
                        if attempt.log_bytes is None and not attempt.end and worker and worker.connected and worker.id not in self._busy:
                            due.setdefault(worker.id, []).append(ProcessRef("driver", driver.id, attempt.number))
            for worker_id, refs in due.items():
                self._busy.add(worker_id)
                self._tasks.spawn(self._save_worker_logs(worker_id, refs))
            if not self._busy:
                await self._daemon.wait_for_change(self._daemon.state_version(), RETRY_S)

    async def _save_worker_logs(self, worker_id: str, refs: list[ProcessRef]) -> None:
        try:
            async with self._slots, log_relay.new_worker_session() as session:
                saved = [await self._save_attempt_logs(session, ref) for ref in refs]
            await asyncio.sleep(0 if all(saved) else RETRY_S)
        finally:
            self._busy.discard(worker_id)

    async def _save_attempt_logs(self, session: aiohttp.ClientSession, ref: ProcessRef) -> bool:
        """Copy one attempt's logs. Return False if the copy must be repeated."""
        if (cluster := self._daemon.cluster()) is None:
            return False
        try:
            source, settings = log_relay.locate_log_source(cluster, ref.owner, {"attempt": str(ref.number)}), self._daemon.settings
            if source.worker_state is WorkerState.DEAD:
                return False
            tails = {
                name: await log_relay.read_log_from_worker(session, settings, source, log_relay.Range(name, None, saved_logs.TAIL_BYTES))
                for name in NAMES
            }
            data = saved_logs.pack_log_tails(str(ref), tails)
            self._daemon.post_event(LogsSaved(ref, await self._uploads.store_and_replicate(data), len(data)))
        except (log_relay.Unavailable, BadBody) as error:
            if isinstance(error, BadBody) or error.reason == "unreachable":
                if self._log_limit.allow_log_line():
                    log.warning("event=logs_not_saved process=%s why=%s", ref, json.dumps(str(error)))
                return False
            self._daemon.post_event(LogsSaved(ref))
        return True
