"""The in-memory engine with a simulated network, which delays and loses requests and responses.

As in ZooKeeper, a transaction checks the leader's latch and the commit node's version. If its response is lost, its result is looked up.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Sequence
from dataclasses import dataclass

from sim_runtime import Process, Runtime
from support.memory_engine import MemoryEngine, MemoryEnsemble, _Latch

from sparkd.coordination import lease, records
from sparkd.coordination.api import Loaded, NotLeader, StoreUnavailable
from sparkd.coordination.batch import Put
from sparkd.coordination.leadership import Term
from sparkd.core.effects import Write
from sparkd.core.values import Epoch


@dataclass
class Ensemble(MemoryEnsemble):
    version: int = 0  # of the commit node
    applied: Callable[[Sequence[Put], Epoch], None] = lambda puts, epoch: None


class SimEngine(MemoryEngine):
    """The engine of one simulated master. lossy: the fraction of requests, and of responses, that are lost."""

    def __init__(self, runtime: Runtime, ensemble: Ensemble, process: Process, lossy: float, node: object = None) -> None:
        super().__init__(ensemble, lambda: runtime.time)
        self.runtime, self.there, self.process, self.lossy = runtime, ensemble, process, lossy
        self.node = node
        self.version = 0
        self.away_since: float | None = None  # when the engine lost contact with its server

    @property
    def reachable(self) -> bool:
        return not self.cut and self.there.quorum

    @property
    def latch(self) -> _Latch | None:
        return next((latch for latch in self.there.latches if latch.engine is self), None)

    def last_renewal(self) -> float:
        """The send time of the renewal on which the current lease is based."""
        return self._lease.until - lease.LEASE_SHARE * self.there.session_s

    async def _reach(self, term: Term, ignore_lease: bool = False) -> None:
        while True:
            self._require_active_term(term, ignore_lease)
            if self.reachable:
                return
            await asyncio.sleep(0.05)

    async def load(self) -> Loaded:
        term = self._require_leadership()
        await self._reach(term)
        await asyncio.sleep(self.runtime.lag(0.05))
        await self._reach(term)
        if self.latch is None:
            raise NotLeader("the latch was deleted")
        self.there.version += 1  # This invalidates all transactions that are still in flight.
        self.version = self.there.version
        return await super().load()

    async def commit(self, batch: Sequence[Write], request_id: str) -> None:
        term = self._require_leadership()
        puts = self._known.encode_writes(batch)
        while True:
            await self._reach(term)
            sent = self.clock()
            response = await self._ask(term, puts, request_id)
            if response == "stored":
                self.version += 1
            elif response == "no latch":
                self._latch = None
                self._end_leadership("the latch was deleted")
                raise NotLeader("the latch was deleted")
            elif response.startswith("refused"):
                raise StoreUnavailable(response)
            elif not await self._look_up(term, request_id):
                continue
            self._extend_lease(sent, lease.lease_length_s(self.there.session_s))
            self._known.record_committed_writes(puts)
            return

    async def _ask(self, term: Term, puts: Sequence[Put], request_id: str) -> str:
        """Send a transaction and return the response, or "" if none arrives. Raises NotLeader if the term ends first."""
        runtime, answer, version = self.runtime, asyncio.get_running_loop().create_future(), self.version

        def reply(response: str) -> None:
            if self.reachable and not self.process.dead and not answer.done():
                answer.set_result(response)

        def serve() -> None:
            response = self._serve(term.epoch, puts, request_id, version)
            if response and runtime.random.random() >= self.lossy:
                runtime.after(1e-4 + runtime.lag(0.02), lambda: reply(response))

        begun = max(runtime.time, self.process.paused_until)
        if runtime.random.random() >= self.lossy:
            runtime.at(begun + 1e-4 + runtime.lag(0.03), serve)
        elif runtime.random.random() < 0.3:  # not lost, only very late
            runtime.at(begun + runtime.random.random() * 3, serve)
        over = asyncio.ensure_future(term.over.wait())
        try:
            await asyncio.wait([answer, over], timeout=0.25 * self.there.session_s, return_when=asyncio.FIRST_COMPLETED)
        finally:
            over.cancel()
        self._require_active_term(term, ignore_lease=True)
        if answer.done():
            return str(answer.result())
        answer.cancel()
        return ""

    def _serve(self, epoch: Epoch, puts: Sequence[Put], request_id: str, version: int) -> str:
        """Apply a transaction on the ensemble and return the response, or "" if the request never arrived."""
        there = self.there
        if not self.reachable:
            return ""
        latch = self.latch
        if latch is None or latch.czxid + there.mark.floor != epoch.number:
            return "no latch"
        if version != there.version:
            return "bad version"
        if there.refuse:
            return f"refused: {there.refuse}"
        for put in puts:
            key = (put.key[0], records.record_id_to_node_name(put.key[1]))
            if put.raw is None:
                there.records.pop(key, None)
            else:
                there.records[key] = put.raw
        there.commit = (request_id, epoch.number)
        there.version += 1
        there.next_zxid()
        there.applied(puts, epoch)
        return "stored"

    async def _look_up(self, term: Term, request_id: str) -> bool:
        await self._reach(term, ignore_lease=True)
        await asyncio.sleep(self.runtime.lag(0.02))
        await self._reach(term, ignore_lease=True)
        self.version = self.there.version
        return self.there.commit == (request_id, term.epoch.number)

    async def step_down(self) -> None:
        """Step down after earlier requests have been delivered."""
        self._stepped_down = True
        self._end_leadership("stepping down")
        await asyncio.sleep(self.runtime.lag(0.03))
        await super().step_down()
