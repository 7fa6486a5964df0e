"""Prefetches and decodes the store's records while a master is a standby, so that a failover has less work to do."""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Callable, Sequence

from ..coordination.api import Engine, StoredRecord
from ..core import recovery
from ..core.recovery import PrefetchCache
from ..util.clock import seconds_since_boot

log = logging.getLogger(__name__)

#: Minimum seconds between two background reads of the state store by a standby. After a slow read, the standby waits PAUSE_FACTOR times as
#: long as the read took, but at most PAUSE_MAX_S. Reading therefore takes about 2% of the standby's time.
PERIOD_S = 3.0
PAUSE_FACTOR, PAUSE_MAX_S = 50.0, 60.0
#: Number of records to decode before yielding to the event loop.
DECODE_BATCH = 50


class Standby:
    """Prefetches the store periodically between calls to `start_prefetching` and `stop_prefetching`.

    `on_records` receives the records after each change.
    """

    def __init__(self, engine: Engine, on_records: Callable[[Sequence[StoredRecord]], None] = lambda _: None) -> None:
        self._engine, self._on_records = engine, on_records
        self._foreseen = PrefetchCache()
        self._seen: Sequence[StoredRecord] = ()
        self._task: asyncio.Task[None] | None = None

    def start_prefetching(self) -> None:
        """Start prefetching, unless it is already running."""
        if self._task is None:
            self._task = asyncio.get_running_loop().create_task(self._run_prefetch_loop())

    def stop_prefetching(self) -> PrefetchCache:
        """Stop prefetching because this master was elected or is shutting down. Return the prefetch cache."""
        if self._task is not None:
            self._task.cancel()
            self._task = None
        foreseen, self._foreseen, self._seen = self._foreseen, PrefetchCache(), ()
        return foreseen

    async def _run_prefetch_loop(self) -> None:
        recovery.prebuild_record_decoders()
        pause_s = PERIOD_S
        while True:
            await asyncio.sleep(pause_s)
            began = seconds_since_boot()
            try:
                await self._prefetch_records()
            except Exception:  # Prefetching is only an optimization.
                log.exception("event=peek_failed")
            pause_s = max(PERIOD_S, min(PAUSE_FACTOR * (seconds_since_boot() - began), PAUSE_MAX_S))

    async def _prefetch_records(self) -> None:
        records = await self._engine.peek()
        if not records or records is self._seen:
            return
        self._on_records(records)
        for first in range(0, len(records), DECODE_BATCH):
            self._foreseen.decode_and_cache_records(records[first : first + DECODE_BATCH])
            await asyncio.sleep(0)
        self._foreseen.prune_stale_cache_entries(records)
        self._seen = records
