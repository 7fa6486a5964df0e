"""Tests a leader while ZooKeeper servers are killed, paused (like a host that drops packets) or without a quorum.

SPARKD_ROUNDS sets the number of rounds per fault (default: 2). Run `pytest -s` to see the measurements.
"""

from __future__ import annotations

import asyncio
import os
import time
from collections.abc import AsyncIterator, Iterator
from contextlib import asynccontextmanager
from pathlib import Path

import pytest
from ensemble import Ensemble, Server
from kazoo.client import KazooClient
from support.daemons.async_polling import until
from support.daemons.coordination_suite import Master

from sparkd.coordination.api import CoordinationError
from sparkd.coordination.zookeeper.engine import ZookeeperEngine
from sparkd.core.effects import Write
from sparkd.settings import RecoverySettings

pytestmark = pytest.mark.lease

ROUNDS = int(os.environ.get("SPARKD_ROUNDS", "2"))
#: The session must outlast ZooKeeper's own leader election, which is slow on a busy machine.
SESSION_S = 10.0


@pytest.fixture(scope="module")
def servers(zookeeper_jars: Path, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Ensemble]:
    # The ensemble replaces a frozen ZooKeeper leader after syncLimit ticks: 2 s here, 5 s in the role's configuration.
    settings = {"syncLimit": "4", "maxSessionTimeout": f"{SESSION_S * 1000:.0f}"}
    with Ensemble(zookeeper_jars, tmp_path_factory.mktemp("outages"), settings=settings) as ensemble:
        yield ensemble


class Pair:
    """A leader that commits all the time, and a standby."""

    def __init__(self, ensemble: Ensemble, directory: str) -> None:
        self.ensemble = ensemble
        settings = RecoverySettings(mode="ZOOKEEPER", zookeeper_url=ensemble.connect, zookeeper_dir=directory, session_timeout_s=SESSION_S)
        self.a, self.b = Master("a"), Master("b")
        for master in (self.a, self.b):
            master.engine = ZookeeperEngine(settings, master.clock)
        self.lowest_s = SESSION_S
        self.longest_s = 0.0
        self.stored = 0

    async def begin(self) -> None:
        await self.a.engine.start(self.a.address, self.a)
        await self.a.wait_for("elected")
        await self.a.engine.load()
        await self.b.engine.start(self.b.address, self.b)
        await self.b.follows(self.a.address)

    def server(self, master: Master) -> Server:
        """The server that a master is connected to."""
        endpoint = str(master.engine.describe()["server"])
        return next(server for server in self.ensemble.servers if server.endpoint == endpoint)

    async def work(self) -> None:
        """Commit continuously, and record the longest commit time and the lowest remaining lease."""
        while True:
            began = time.monotonic()
            try:
                await self.a.engine.commit([Write("driver", "d", {"n": self.stored + 1})], f"r{self.stored + 1}")
            except CoordinationError:
                await asyncio.sleep(0.05)
                continue
            self.stored += 1
            self.longest_s = max(self.longest_s, time.monotonic() - began)
            self.lowest_s = min(self.lowest_s, self.a.engine.lease_left_s())
            await asyncio.sleep(0.02)

    async def quiet(self, seconds: float) -> None:
        """Wait for `seconds`, and record the lowest remaining lease."""
        end = time.monotonic() + seconds
        while time.monotonic() < end:
            self.lowest_s = min(self.lowest_s, self.a.engine.lease_left_s())
            await asyncio.sleep(0.02)

    async def works_on(self) -> None:
        """Wait until it commits again and is not suspended."""
        stored = self.stored
        await until(
            lambda: self.stored > stored and self.a.count("suspended") == self.a.count("resumed"),
            f"the leader commits again: {self.a.events}",
        )

    async def end(self) -> None:
        await asyncio.gather(self.a.engine.close(), self.b.engine.close())


@asynccontextmanager
async def running_pair(ensemble: Ensemble, directory: str) -> AsyncIterator[Pair]:
    pair = Pair(ensemble, directory)
    try:
        await pair.begin()
        yield pair
    finally:
        await pair.end()


@pytest.mark.parametrize("fault", ["killed", "paused"])
async def test_the_leader_survives_the_loss_of_its_zookeeper_server(servers: Ensemble, fault: str) -> None:
    """The leading master must not change when its server fails, whether that server is a ZooKeeper follower or leader."""
    rows = []
    async with running_pair(servers, f"/{fault}") as pair:
        working = asyncio.create_task(pair.work())
        for _ in range(ROUNDS):
            await asyncio.to_thread(servers.wait_for_quorum, 3)
            await asyncio.sleep(1.0)
            server = pair.server(pair.a)
            role = await asyncio.to_thread(server.mode)
            pair.lowest_s, pair.longest_s = SESSION_S, 0.0
            received = len(pair.a.names())
            if fault == "killed":
                await asyncio.to_thread(server.kill)
            else:
                server.pause()
            try:
                await pair.quiet(SESSION_S)
                await pair.works_on()
                interrupted = pair.a.names()[received:]
                rows.append((role, round(pair.longest_s, 2), round(pair.lowest_s, 2), interrupted))
                assert pair.server(pair.a) is not server
                assert pair.b.names() == []
                assert pair.a.count("elected") == 1
                assert pair.a.count("deposed") == 0
                if role == "follower":
                    assert interrupted == [], "the remaining servers keep their quorum"
            finally:
                if fault == "killed":
                    server.start()
                else:
                    server.resume()
        working.cancel()
    print(
        f"\n{fault} server, {len(rows)} of {ROUNDS} without a change of leader (its role, longest commit s, lowest lease s, interruptions):"
    )
    for row in rows:
        print("  ", row)


async def test_the_quorum_is_lost_and_comes_back(servers: Ensemble) -> None:
    """The outage exceeds the session timeout. The leader can still resume, because ZooKeeper restarts session timers with the quorum."""
    took = []
    async with running_pair(servers, "/quorum") as pair:
        await asyncio.to_thread(servers.wait_for_quorum, 3)
        await pair.a.engine.commit([Write("driver", "d", {"n": 0})], "r0")
        for server in servers.servers[:2]:
            await asyncio.to_thread(server.kill)
        await pair.a.wait_for("suspended")
        assert pair.a.engine.lease_left_s() <= 0
        writing = asyncio.create_task(pair.a.engine.commit([Write("driver", "d", {"n": 1})], "r1"))
        await asyncio.sleep(2 * SESSION_S)
        assert writing.done()
        with pytest.raises(CoordinationError):
            await writing
        assert pair.b.names() == []
        for server in servers.servers[:2]:
            server.start()
        await asyncio.to_thread(servers.wait_for_quorum)
        client = KazooClient(servers.connect, timeout=4)
        await asyncio.to_thread(client.start, 60)
        await asyncio.to_thread(client.ensure_path, "/independent")
        back = time.monotonic()
        await until(lambda: max(pair.a.engine.lease_left_s(), pair.b.engine.lease_left_s()) > 0, "a leader")
        took.append(time.monotonic() - back)
        await asyncio.to_thread(client.stop)
        client.close()
        leader = pair.a if pair.a.engine.lease_left_s() > 0 else pair.b
        assert "misconfigured" not in pair.a.names() + pair.b.names()
        same = leader is pair.a and pair.a.count("elected") == 1  # A new leader must load the state before it commits.
        if same:
            await leader.engine.commit([Write("driver", "d", {"n": 2})], "r2")
        loaded = await leader.engine.load()
        assert [record.record for record in loaded.records] == [{"n": 2 if same else 0}]
    print(f"\nquorum back until a leader: {took[0]:.2f} s")


async def test_large_batches_are_stored_completely(servers: Ensemble) -> None:
    async with running_pair(servers, "/batches") as pair:
        for number in range(10):
            await pair.a.engine.commit([Write("driver", f"{number}-{index}", {"text": "x" * 900}) for index in range(200)], str(number))
        assert len((await pair.a.engine.load()).records) == 2000
        assert pair.a.names() == ["elected"]
