"""An in-memory coordination engine with ZooKeeper's election and store semantics, and fault injection, for tests and simulations.

    ensemble = MemoryEnsemble()
    engine = MemoryEngine(ensemble)        # Create one engine per master.
    ensemble.expire(engine)                # Expire the session. The master is deposed and rejoins with a new session.
    ensemble.suspend(engine)               # Partition the master until resume(engine), so that its lease expires.
    ensemble.lose_reply(engine)            # Apply the next transaction but lose the response.
    ensemble.lose_request(engine)          # Lose the next transaction before it is applied.
    ensemble.delete_latch(engine)          # Delete the latch, as the fence does.
    ensemble.quorum = False                # Stop responding to all writes.

The module starts no threads and uses only the given clock and the running loop's timers, so it also works with virtual time.
"""

from __future__ import annotations

import asyncio
import contextlib
import itertools
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field

from sparkd.coordination import epoch as epochs
from sparkd.coordination import lease, quarantine, records
from sparkd.coordination.api import (
    Listener,
    Loaded,
    MasterAddress,
    SetAside,
    StoredRecord,
    StoreUnavailable,
)
from sparkd.coordination.batch import Key, RecordIndex
from sparkd.coordination.leadership import LeasedEngine, Term
from sparkd.coordination.waiting import wait_until_set
from sparkd.core.effects import Write
from sparkd.core.values import Epoch
from sparkd.util.clock import seconds_since_boot


@dataclass
class _Latch:
    czxid: int
    engine: MemoryEngine


@dataclass
class MemoryEnsemble:
    """The state that all engines of one cluster share."""

    session_s: float = 4.0
    clock: Callable[[], float] = seconds_since_boot
    mark: epochs.ClusterIdRecord = field(default_factory=epochs.new_cluster_record)
    zxid: int = 0
    latches: list[_Latch] = field(default_factory=list)
    records: dict[Key, bytes] = field(default_factory=dict)  # Encoded records by (kind, node name).
    set_aside: dict[str, bytes] = field(default_factory=dict)
    commit: tuple[str, int] = ("", 0)  # The last request id and epoch number.
    quorum: bool = True
    refuse: str = ""  # If set, every transaction fails with this message, which simulates a full disk.

    def next_zxid(self) -> int:
        """Increment the zxid and return it."""
        self.zxid += 1
        return self.zxid

    def leader(self) -> MemoryEngine | None:
        """Return the engine that owns the lowest latch."""
        return self.latches[0].engine if self.latches else None

    def remove(self, engine: MemoryEngine) -> None:
        """Delete an engine's latch and notify the other engines."""
        self.latches = [latch for latch in self.latches if latch.engine is not engine]
        self.next_zxid()
        self.changed()

    def changed(self) -> None:
        """Wake all engines that have a latch."""
        for engine in [latch.engine for latch in self.latches]:
            engine.wake()

    def expire(self, engine: MemoryEngine) -> None:
        """Expire an engine's session. A partitioned engine detects that when it reconnects."""
        self.remove(engine)
        engine.session_lost()

    def delete_latch(self, engine: MemoryEngine) -> None:
        """Delete an engine's latch but keep its session, as the fence does."""
        self.remove(engine)
        engine.latch_lost()

    def suspend(self, engine: MemoryEngine) -> None:
        """Partition an engine from the ensemble. Its session expires if the partition lasts for the session timeout."""
        engine.cut = True
        engine.cuts += 1
        asyncio.get_running_loop().call_later(self.session_s, self._time_out, engine, engine.cuts)

    def _time_out(self, engine: MemoryEngine, cut: int) -> None:
        if engine.cut and engine.cuts == cut:
            self.expire(engine)

    def resume(self, engine: MemoryEngine) -> None:
        """End an engine's partition."""
        engine.cut = False
        engine.wake()

    def lose_reply(self, engine: MemoryEngine) -> None:
        """Apply the engine's next transaction but lose the response."""
        engine.losses.append("reply")

    def lose_request(self, engine: MemoryEngine) -> None:
        """Lose the engine's next transaction before it is applied."""
        engine.losses.append("request")


class MemoryEngine(LeasedEngine[Term]):
    """One master's engine on a MemoryEnsemble."""

    _numbers = itertools.count(1)

    def __init__(self, ensemble: MemoryEnsemble | None = None, clock: Callable[[], float] | None = None) -> None:
        """Create an engine. `clock` defaults to the ensemble's clock."""
        self.ensemble = ensemble or MemoryEnsemble()
        super().__init__("the ensemble", clock or self.ensemble.clock)
        self.cut = False
        self.cuts = 0
        self.losses: list[str] = []
        self.number = next(self._numbers)
        self._latch: _Latch | None = None
        self._lost_session = False
        self._known = RecordIndex()
        self._parser = records.Parser()
        self._stepped_down = self._closed = False
        self._wake = asyncio.Event()
        self._task: asyncio.Task[None] | None = None

    # --- the interface ------------------------------------------------------------------------------------------------

    async def start(self, me: MasterAddress, listener: Listener) -> None:
        """Join the election."""
        self._me, self._listener = me, listener
        self._task = asyncio.create_task(self._run())

    async def load(self) -> Loaded:
        """Read all records, and quarantine unreadable records."""
        number = self._require_leadership().epoch.number
        found: list[records.Decoded] = []
        quarantined: list[SetAside] = []
        for (kind, name), raw in sorted(self.ensemble.records.items()):
            try:
                found.append(self._parser.decode_with_cache(raw, kind, name))
            except records.Unreadable as error:
                where = quarantine.quarantine_entry_name(kind, name, number)
                self.ensemble.set_aside[where] = self.ensemble.records.pop((kind, name))
                quarantined.append(SetAside(kind, records.node_name_to_record_id(name), str(error), f"memory/{where}"))
        quarantined += quarantine.list_quarantined_records(self.ensemble.set_aside, "memory", self.ensemble.set_aside, quarantined)
        self._parser = records.Parser()
        found.sort(key=lambda record: (record.order, record.kind, record.id))
        self._known = RecordIndex(
            {(record.kind, record.id): record.order for record in found}, max((record.order for record in found), default=0)
        )
        return Loaded(tuple(StoredRecord(record.kind, record.id, record.record) for record in found), tuple(quarantined))

    async def peek(self) -> Sequence[StoredRecord]:
        """Read the records as a standby."""
        if self.cut or self._term is not None:
            return ()
        for (kind, name), raw in self.ensemble.records.items():
            with contextlib.suppress(records.Unreadable):
                self._parser.decode_with_cache(raw, kind, name)
        return self._parser.prune_and_list_records(self.ensemble.records)

    async def commit(self, batch: Sequence[Write], request_id: str) -> None:
        """Store a batch."""
        term = self._require_leadership()
        puts = self._known.encode_writes(batch)
        while True:
            await asyncio.sleep(0)  # Let other tasks run during the transaction.
            while self.cut or not self.ensemble.quorum:
                self._require_active_term(term)
                await wait_until_set(term.over, self.ensemble.session_s * lease.RENEWAL_SHARE)
            loss = self.losses.pop(0) if self.losses else ""
            if loss == "request":
                continue
            if self._term is term and self._latch not in self.ensemble.latches:
                self.latch_lost()
            self._require_active_term(term, ignore_lease=not term.suspended)
            if self.ensemble.refuse:
                raise StoreUnavailable(self.ensemble.refuse)
            if self.ensemble.commit[0] != request_id or loss != "looked up":
                sent = self.clock()
                for put in puts:
                    key = (put.key[0], records.record_id_to_node_name(put.key[1]))
                    if put.raw is None:
                        self.ensemble.records.pop(key, None)
                    else:
                        self.ensemble.records[key] = put.raw
                self.ensemble.commit = (request_id, term.epoch.number)
                self.ensemble.next_zxid()
                self._extend_lease(sent, lease.lease_length_s(self.ensemble.session_s))
            if loss == "reply":  # The next pass simulates the lookup that finds the transaction stored.
                self.losses.insert(0, "looked up")
                continue
            self._known.record_committed_writes(puts)
            return

    async def step_down(self) -> None:
        """Give up leadership and leave the election."""
        self._stepped_down = True
        self._end_leadership("stepping down")
        if self._latch is not None and not self.cut:
            self._latch = None
            self.ensemble.remove(self)

    async def close(self) -> None:
        """Step down and stop the background task."""
        if self._closed:
            return
        await self.step_down()
        self._closed = True
        if self._task is not None:
            self._task.cancel()
            await asyncio.gather(self._task, return_exceptions=True)

    def masters(self) -> tuple[MasterAddress, ...]:
        """Return all masters in election order."""
        return tuple(latch.engine._me for latch in self.ensemble.latches)

    def describe(self) -> dict[str, object]:
        """Return the engine's status fields."""
        return {
            "engine": "MEMORY",
            "connected": not self.cut,
            "latch": str(self._latch.czxid) if self._latch else "",
            "session": str(self.number),
            **self._term_status_fields(),
            "cluster_id": self.ensemble.mark.cluster_id,
            "last_commit_ms": 0.0,
        }

    # --- internals ----------------------------------------------------------------------------------------------------

    def wake(self) -> None:
        """Trigger a check of the election."""
        self._wake.set()

    def session_lost(self) -> None:
        """Mark the session as expired. The engine handles that as soon as it is connected."""
        self._lost_session = True
        self._wake.set()

    def latch_lost(self) -> None:
        """Handle the deletion of this engine's latch. A partitioned engine detects it when it reconnects."""
        if not self.cut:
            self._latch = None
            self._end_leadership("the latch was deleted")
        self._wake.set()

    async def _run(self) -> None:
        while not self._closed:
            self._wake.clear()
            self._step()
            await wait_until_set(self._wake, self.ensemble.session_s * lease.RENEWAL_SHARE)

    def _step(self) -> None:
        """Check the election once, and renew, suspend, resume, rejoin or take leadership as needed."""
        self._suspend_if_lease_expired()
        if self.cut or not self.ensemble.quorum:
            return
        if self._lost_session or (self._latch is not None and self._latch not in self.ensemble.latches):
            why = "the session was lost" if self._lost_session else "the latch was deleted"
            self._lost_session, self._latch = False, None
            self._end_leadership(why)
        if self._stepped_down:
            if self._latch is not None:
                self._latch = None
                self.ensemble.remove(self)
            return
        if self._latch is None:
            self._latch = _Latch(self.ensemble.next_zxid(), self)
            self.ensemble.latches.append(self._latch)
            self.ensemble.changed()
        self._extend_lease(self.clock(), lease.lease_length_s(self.ensemble.session_s))
        leader = self.ensemble.leader()
        if leader is self and self._term is None:
            mark = self.ensemble.mark
            epoch = Epoch(mark.cluster_id, mark.floor + self._latch.czxid)
            self.ensemble.commit = (self.ensemble.commit[0], epoch.number)
            self._begin_term(Term(epoch), self.clock(), lease.lease_length_s(self.ensemble.session_s))
        self._report_leader_change(leader._me if leader is not None else None)
