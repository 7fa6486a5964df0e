"""Runs the coordination test suite on a real ensemble. Each master connects through proxies that can simulate a partition."""

from __future__ import annotations

import asyncio
import contextlib
import itertools
from collections.abc import Sequence
from typing import Any

from ensemble import Ensemble
from kazoo.client import KazooClient
from kazoo.exceptions import NoNodeError
from support.daemons.async_polling import until
from support.daemons.coordination_suite import EngineHarness, Master

from sparkd.coordination.api import Engine
from sparkd.coordination.zookeeper.client import Bridge, Op, Unanswered
from sparkd.coordination.zookeeper.engine import ZookeeperEngine
from sparkd.settings import RecoverySettings

_numbers = itertools.count(1)


class Proxy:
    """A TCP proxy that can stop forwarding without closing anything, as a network that drops packets."""

    def __init__(self, target: tuple[str, int]) -> None:
        self.target = target
        self.flowing = asyncio.Event()
        self.flowing.set()
        self.tasks: set[asyncio.Task[None]] = set()
        self.server: asyncio.Server | None = None

    async def open(self) -> str:
        self.server = await asyncio.start_server(self._accept, "127.0.0.1", 0)
        host, port = self.server.sockets[0].getsockname()[:2]
        return f"{host}:{port}"

    async def _accept(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        try:
            await self.flowing.wait()
            far_reader, far_writer = await asyncio.open_connection(*self.target)
        except OSError:
            writer.close()
            return
        for source, sink in ((reader, far_writer), (far_reader, writer)):
            task = asyncio.create_task(self._pump(source, sink))
            self.tasks.add(task)
            task.add_done_callback(self.tasks.discard)

    async def _pump(self, source: asyncio.StreamReader, sink: asyncio.StreamWriter) -> None:
        with contextlib.suppress(OSError):
            while data := await source.read(65536):
                await self.flowing.wait()
                sink.write(data)
                await sink.drain()
        sink.close()

    async def close(self) -> None:
        if self.server is not None:
            self.server.close()
        for task in list(self.tasks):
            task.cancel()
        await asyncio.gather(*self.tasks, return_exceptions=True)


class ZookeeperHarness(EngineHarness):
    """Uses the longest session that the ensemble grants, because a shorter lease can expire on a busy machine."""

    def __init__(self, ensemble: Ensemble, secret: str = "") -> None:
        super().__init__()
        self.ensemble = ensemble
        self.secret = secret
        self.directory = f"/suite/{next(_numbers)}"
        self.proxies: dict[str, list[Proxy]] = {}
        self.connects: dict[str, str] = {}
        self.admin: Any = None
        self.extra: dict[str, Any] = {}  # more settings

    async def opened(self) -> None:
        auth = [("digest", f"sparkd:{self.secret}")] if self.secret else None
        self.admin = KazooClient(self.ensemble.connect, timeout=10, auth_data=auth)
        await asyncio.to_thread(self.admin.start, 30)

    async def closed(self) -> None:
        for proxies in self.proxies.values():
            for proxy in proxies:
                await proxy.close()
        await asyncio.to_thread(self.admin.stop)
        self.admin.close()

    async def join(self, name: str) -> Master:
        self.proxies[name] = [Proxy(target) for target in self.ensemble.hosts]
        self.connects[name] = ",".join([await proxy.open() for proxy in self.proxies[name]])
        return await super().join(name)

    def settings(self, connect: str) -> RecoverySettings:
        return RecoverySettings(
            mode="ZOOKEEPER",
            zookeeper_url=connect,
            zookeeper_dir=self.directory,
            session_timeout_s=self.session_s,
            zookeeper_secret=self.secret,
            **self.extra,
        )

    def make(self, master: Master) -> Engine:
        return ZookeeperEngine(self.settings(self.connects[master.name]), master.clock)

    def engine(self, master: Master) -> ZookeeperEngine:
        assert isinstance(master.engine, ZookeeperEngine)
        return master.engine

    def bridge(self, master: Master) -> Bridge:
        bridge = self.engine(master)._bridge
        assert bridge is not None
        return bridge

    async def expire(self, master: Master) -> None:
        """Open the session a second time and close it there, until ZooKeeper has removed the session's latch.

        One attempt can fail: the master may reconnect and take the session back, and kazoo does not close a session while disconnected.
        """
        client_id = await until(lambda: self.bridge(master).client.kazoo.client_id, f"{master.name} is connected")
        latch = self.engine(master)._latch
        for _ in range(20):
            other = KazooClient(self.ensemble.connect, timeout=self.session_s, client_id=client_id)
            await asyncio.to_thread(other.start_async().wait, 30)  # `start` would raise if the master has already reconnected.
            await asyncio.to_thread(other.stop)
            other.close()
            await self.catch_up()
            if not await asyncio.to_thread(self.admin.exists, latch):
                return
        raise AssertionError(f"the test could not close the ZooKeeper session of {master.name}")

    async def drop_connection(self, master: Master) -> None:
        self.bridge(master).drop_server_connection("test")

    async def cut(self, master: Master) -> None:
        for proxy in self.proxies[master.name]:
            proxy.flowing.clear()

    async def reconnect(self, master: Master) -> None:
        for proxy in self.proxies[master.name]:
            proxy.flowing.set()

    async def delete_latch(self, master: Master) -> None:
        await asyncio.to_thread(self.admin.delete, self.engine(master)._latch)

    def lose_reply(self, master: Master) -> None:
        self._once(master, carried_out=True)

    def lose_request(self, master: Master) -> None:
        self._once(master, carried_out=False)

    def _once(self, master: Master, carried_out: bool) -> None:
        bridge = self.bridge(master)
        original = bridge.commit_transaction

        async def lossy(ops: Sequence[Op], timeout_s: float | None = None) -> None:
            bridge.commit_transaction = original  # type: ignore[method-assign]
            if carried_out:
                await original(ops, timeout_s)
            bridge.drop_server_connection("test")
            raise Unanswered("test")

        bridge.commit_transaction = lossy  # type: ignore[method-assign]

    async def catch_up(self) -> None:
        """Make earlier writes visible: the admin client's server may be a follower that has not applied them yet."""
        await asyncio.to_thread(self.admin.sync, self.directory)

    async def raw(self, kind: str, name: str) -> bytes | None:
        await self.catch_up()
        try:
            data, _ = await asyncio.to_thread(self.admin.get, f"{self.directory}/records/{kind}/{name}")
        except NoNodeError:
            return None
        return bytes(data)

    async def corrupt(self, kind: str, name: str, raw: bytes) -> None:
        await asyncio.to_thread(self.admin.set, f"{self.directory}/records/{kind}/{name}", raw)

    async def set_aside(self) -> list[bytes]:
        await self.catch_up()
        parent = f"{self.directory}/set-aside"
        names = await asyncio.to_thread(self.admin.get_children, parent)
        return [bytes((await asyncio.to_thread(self.admin.get, f"{parent}/{name}"))[0]) for name in names]
