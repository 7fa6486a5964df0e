"""Real masters with fake Spark workers and applications, which use Spark's RPC protocol over loopback."""

from __future__ import annotations

from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from dataclasses import replace
from typing import Any

from sparkd.core.entities import Driver
from sparkd.core.entities import Worker as CoreWorker
from sparkd.core.values import DriverDescription
from sparkd.master.daemon import Master
from sparkd.rpc.spark import messages as m
from sparkd.rpc.spark.env import Peer
from support.daemons.master_harness import MasterHarness, alive, until
from support.daemons.spark_peers import HOST, MASTER, FakeApp, FakePeer, FakeWorker

RUNS = DriverDescription("jvm", "job", main_class="Main", resource="file:/app.jar", memory_mb=512)


class Cluster:
    """A set of masters, and fake peers that are configured with the masters that exist when they start."""

    def __init__(self, harness: MasterHarness) -> None:
        self.harness = harness
        self.fakes: list[FakePeer] = []

    @property
    def leader(self) -> Master:
        return self.harness.masters[0]

    async def lose_leader(self) -> Master:
        """Stop the leader and return the next leader."""
        first = self.harness.masters.pop(0)
        await first.stop()
        await alive(self.leader)
        return self.leader

    def fake(self, **more: Any) -> FakeWorker:
        worker = FakeWorker([master.address().url for master in self.harness.masters], **{"retry_s": 0.1} | more)
        self.fakes.append(worker)
        return worker

    async def worker(self, **more: Any) -> FakeWorker:
        worker = self.fake(**more)
        await (await worker.start()).registered()
        await until(lambda: self.known(worker).connected)
        return worker

    async def intruder(self) -> Intruder:
        intruder = Intruder([self.leader.address().url], line="4.3", retry_s=60.0)
        self.fakes.append(intruder)
        await intruder.listen()
        return intruder

    async def app(self, registered: bool = True, **more: Any) -> FakeApp:
        app = FakeApp([master.address().url for master in self.harness.masters], attempts=30, **{"retry_s": 0.5} | more)
        self.fakes.append(app)
        await app.start()
        if registered:
            await app.registered()
        return app

    def known(self, worker: FakeWorker) -> CoreWorker:
        cluster = self.leader.in_memory_cluster()
        assert cluster is not None
        return cluster.workers[worker.id]

    async def submit(self, **more: object) -> str:
        answer = await self.leader.submit(replace(RUNS, **more))  # type: ignore[arg-type]
        assert answer.ok, answer
        return answer.id

    def driver(self, driver_id: str) -> Driver:
        cluster = self.leader.in_memory_cluster()
        found = cluster.find_driver(driver_id) if cluster is not None else None
        assert found is not None
        return found

    def refused(self) -> float:
        return self.leader.metric_values()["jvm_refused_total"]


class Intruder(FakeWorker):
    """A client that impersonates a worker on a separate connection."""

    async def to(self, master: Master) -> Peer:
        return await self.reach(m.Address(HOST, master.address().port))

    async def send_message(self, master: Master, message: m.Message) -> None:
        """Send a message and wait until the master has processed it."""
        peer = await self.to(master)
        peer.send(MASTER, message)
        assert await peer.send_request("endpoint-verifier", m.CheckExistence(MASTER)) is True


@asynccontextmanager
async def peer_cluster(standby: bool = False) -> AsyncIterator[Cluster]:
    """Start a leader and optionally a standby. On exit, stop the fake peers and the masters."""
    async with MasterHarness().in_use() as harness:
        await harness.leading()
        if standby:
            await harness.master()
        cluster = Cluster(harness)
        try:
            yield cluster
        finally:
            for fake in cluster.fakes:
                await fake.stop()
