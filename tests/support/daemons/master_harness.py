"""A test harness with real masters on an in-memory ensemble, and a scripted worker that connects over loopback."""

from __future__ import annotations

import asyncio
import zlib
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from dataclasses import dataclass, field
from functools import partial
from typing import Any, Self, TypeVar

from sparkd import __version__
from sparkd.core.cluster_secrets import ClusterSecrets
from sparkd.core.states import MasterStatus
from sparkd.core.values import DriverDescription, Epoch, Policy, ProcessRef, ProcessReport, WorkerInfo
from sparkd.master.daemon import Master
from sparkd.rpc import messages as msg
from sparkd.rpc.control import Connection, connect
from sparkd.settings import MasterSettings, RestSettings, WebSettings
from support.daemons import async_polling
from support.memory_engine import MemoryEngine, MemoryEnsemble
from support.polling import DEADLINE_S

SECRET = b"secret of the cluster"
TRUE = DriverDescription("command", "true", argv=("true",), memory_mb=128)
ATTEMPT_S = 10.0

M = TypeVar("M")


def settings(secret: bytes = SECRET) -> MasterSettings:
    return MasterSettings(
        "127.0.0.1",
        0,
        web=WebSettings("127.0.0.1", 0),
        rest=RestSettings(port=0, open_to_all=True),
        policy=Policy(),
        cluster_secret=secret,
    )


until = partial(async_polling.until, timeout_s=ATTEMPT_S)


@dataclass
class MasterHarness:
    """The masters of one cluster. The session timeout is realistic, so that a short stall of the test does not expire a lease."""

    ensemble: MemoryEnsemble = field(default_factory=lambda: MemoryEnsemble(session_s=4.0))
    masters: list[Master] = field(default_factory=list)
    workers: list[Worker] = field(default_factory=list)

    async def master(self, engine: MemoryEngine | None = None, given: MasterSettings | None = None) -> Master:
        """Start another master."""
        master = Master(given or settings(), engine or MemoryEngine(self.ensemble))
        await master.start()
        self.masters.append(master)
        return master

    async def leading(self, engine: MemoryEngine | None = None) -> Master:
        """Start a master and wait until it is the leader."""
        master = await self.master(engine)
        await alive(master)
        return master

    async def worker(self, *masters: Master, id: str = "w1", cores: int = 4) -> Worker:
        """Return a worker that is connected to these masters but not registered."""
        worker = Worker(id, cores)
        for master in masters:
            worker.links.append(await connect("127.0.0.1", master.address().port, SECRET, name=id))
        self.workers.append(worker)
        return worker

    async def leave(self) -> None:
        """Close all connections to the masters."""
        for worker in self.workers:
            for link in worker.links:
                link.abort()

    @asynccontextmanager
    async def in_use(self) -> AsyncIterator[Self]:
        """Limit a test to 30 s, and then stop everything that it started."""
        try:
            async with asyncio.timeout(DEADLINE_S):
                yield self
        finally:
            await self.leave()
            for master in self.masters:
                await master.stop()


async def alive(master: Master) -> None:
    await until(lambda: master.status() is MasterStatus.ALIVE, "ALIVE")


def engine_of(master: Master) -> MemoryEngine:
    engine = master._engine
    assert isinstance(engine, MemoryEngine)
    return engine


class Worker:
    """A scripted worker: the test sends and receives each message."""

    def __init__(self, worker_id: str, cores: int) -> None:
        self.id = worker_id
        port = 1 + zlib.crc32(worker_id.encode()) % 60_000
        self.info = WorkerInfo(worker_id, "127.0.0.1", port, cores, 4096, cluster_secret_ids=ClusterSecrets(SECRET).accepted_fingerprints())
        self.links: list[Connection] = []
        self.seq = 0

    async def next(self, kind: type[M], link: int = 0) -> M:
        """Return the next message, and assert that it has this type."""
        message = await asyncio.wait_for(self.links[link].receive(), ATTEMPT_S)
        assert isinstance(message, kind), message
        return message

    async def quiet(self, link: int = 0, seconds: float = 0.1) -> bool:
        """Assert that no message arrives for a short time."""
        try:
            await asyncio.wait_for(self.links[link].receive(), seconds)
        except TimeoutError:
            return True
        return False

    async def register(self, link: int = 0, *processes: ProcessReport, seen: Epoch | None = None) -> msg.Accepted:
        """Receive the leader's greeting and register."""
        await self.next(msg.Leading, link)
        self.links[link].send(msg.Register(self.info, seen, processes, release=__version__))
        return await self.next(msg.Accepted, link)

    def report(self, ref: ProcessRef, state: str, **more: Any) -> ProcessReport:
        """Create a new journal entry."""
        self.seq += 1
        return ProcessReport(ref, state, 1, 128, seq=self.seq, **more)

    async def send_report(self, ref: ProcessRef, state: str, link: int = 0, **more: Any) -> msg.Ack:
        """Send a journal entry and wait for its acknowledgement."""
        self.links[link].send(msg.Journal((self.report(ref, state, **more),)))
        return await self.next(msg.Ack, link)
