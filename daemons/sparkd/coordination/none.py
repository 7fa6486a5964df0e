"""Engine for recovery mode NONE: a single master that persists only its cluster id and epoch number, in `state_dir`."""

from __future__ import annotations

import asyncio
import logging
import time
from collections.abc import Sequence

from ..core.effects import Write
from ..core.values import Epoch
from ..settings import RecoverySettings
from .api import Listener, Loaded, MasterAddress, Misconfigured
from .batch import RecordIndex
from .counter import Counter
from .files import IoThread
from .leadership import LeasedEngine, Term
from .waiting import wait_until_set

log = logging.getLogger(__name__)
POLL_S = 0.1
#: The remaining lease time that status output shows. It is constant: with a single master, leadership never expires.
LEASE_S = 60.0


class NoneEngine(LeasedEngine[Term]):
    """Engine for a single master, which becomes leader as soon as it can lock its state directory."""

    def __init__(self, settings: RecoverySettings) -> None:
        self.counter = Counter(settings.state_dir)
        super().__init__(str(self.counter.directory))
        self._known = RecordIndex()
        self._worker: IoThread | None = None
        self._stop = asyncio.Event()
        self._task: asyncio.Task[None] | None = None
        self._last_commit_ms = 0.0

    async def start(self, me: MasterAddress, listener: Listener) -> None:
        """Start the task that makes this master the leader once it has locked the state directory."""
        self._me, self._listener = me, listener
        self._worker = IoThread("sparkd-state-dir")
        self.counter.create_directory()
        self._task = asyncio.create_task(self._run_election_loop(self._worker))

    async def _run_election_loop(self, worker: IoThread) -> None:
        logged = ""
        while not self._stop.is_set():
            try:
                epoch = await worker.run_on_io_thread(self._try_to_become_leader)
            except Misconfigured as error:
                self._report_misconfiguration(error)
                return
            except OSError as error:
                epoch, why = None, f"{error.strerror}: {error.filename}"
            else:
                why = f"another process holds {self.counter.lock.path}"
            if self._stop.is_set():
                return
            if epoch is not None:
                self._begin_term(Term(epoch), self.clock(), LEASE_S)
                self._report_leader_change(self._me)
                return
            if why != logged:
                logged = why
                log.warning("event=waiting why=%r", why)
            await wait_until_set(self._stop, POLL_S)

    def _try_to_become_leader(self) -> Epoch | None:
        return self.counter.increment_epoch() if self.counter.lock.try_acquire_lock() else None

    async def wait_for_confirmed_write(self) -> None:
        """Return immediately, because there is no store."""

    def lease_left_s(self) -> float:
        """Return LEASE_S if this master is the leader, otherwise 0.0."""
        return LEASE_S if self._term is not None else 0.0

    async def load(self) -> Loaded:
        """Return an empty result, because this mode stores no records."""
        self._require_leadership()
        return Loaded(())

    async def commit(self, batch: Sequence[Write], request_id: str) -> None:  # noqa: ARG002 - Required by the interface.
        """Validate the records as the other engines do, then discard them."""
        began = time.monotonic()
        self._require_leadership()
        self._known.record_committed_writes(self._known.encode_writes(batch))
        self._last_commit_ms = (time.monotonic() - began) * 1000

    async def step_down(self) -> None:
        """End the term and release the lock."""
        self._stop.set()
        if self._term is not None:
            self._end_leadership("stepping down")
            self._report_leader_change(None)
        if self._task is not None:
            await asyncio.wait([self._task], timeout=0.5)
        self.counter.lock.release_lock()

    async def close(self) -> None:
        """Step down and stop the I/O thread."""
        await self.step_down()
        if self._worker is not None:
            self._worker.stop_thread()

    def masters(self) -> tuple[MasterAddress, ...]:
        """Return this master's address, because there are no other masters."""
        return (self._me,)

    def describe(self) -> dict[str, object]:
        """Return the engine's status fields."""
        return {
            "engine": "NONE",
            "connected": self._term is not None,
            "latch": str(self.counter.lock.path),
            "session": "",
            **self._term_status_fields(),
            "last_commit_ms": round(self._last_commit_ms, 3),
        }
