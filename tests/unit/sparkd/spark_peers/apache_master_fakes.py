"""Fake Apache masters, and a worker that connects to them."""

from __future__ import annotations

import asyncio
import contextlib
from collections.abc import Collection, Sequence
from dataclasses import replace
from typing import TypeVar

from support.daemons.master_harness import until
from support.daemons.spark_peers import HOST, line_of, shipped

from sparkd.core.values import Epoch, ProcessReport, WorkerInfo
from sparkd.rpc import messages as wire
from sparkd.rpc.master_links import Link
from sparkd.rpc.spark import codec
from sparkd.rpc.spark import messages as m
from sparkd.rpc.spark.env import Peer, SparkEnv
from sparkd.rpc.suid.lines import SparkVersion, SparkVersions
from sparkd.spark_peers.apache_masters import ApacheMasters

T = TypeVar("T")


class OneLine:
    """Restricts decoding to the classes of one Spark version."""

    def __init__(self, line: str) -> None:
        self.line = line_of(line)

    def decode(self, stream: bytes, lines: SparkVersions) -> tuple[object, tuple[SparkVersion, ...]]:
        value, fits = codec.decode(stream, lines)
        if self.line not in fits:
            raise ValueError("InvalidClassException")
        return value, fits

    def encode(self, message: m.Message | bool, line: SparkVersion) -> bytes:
        return codec.encode(message, line)


class Master:
    """A fake Apache Master. `mode` is "standby", "alive", "knows" (responds with duplicate=True) or "silent"."""

    def __init__(self, mode: str = "alive", line: str = "4.3") -> None:
        self.mode, self.line = mode, line
        self.messages: list[m.Message] = []
        self.peer: Peer | None = None  # The connection that the worker used last.
        self.answers: bool | None = True
        self.env = SparkEnv(m.Address(HOST, 0), shipped(), self, OneLine(line))

    async def start(self, port: int = 0) -> Master:
        self.server = await asyncio.start_server(self.env.serve_connection, HOST, port)
        self.env.me = m.Address(HOST, self.server.sockets[0].getsockname()[1])
        return self

    async def stop(self) -> None:
        self.server.close()
        await self.env.close()

    @property
    def ref(self) -> m.Ref:
        return self.env.endpoint_ref("Master")

    def send_message(self, message: m.Message) -> None:
        assert self.peer is not None
        self.peer.send("Worker", message)

    async def changed(self, port: int) -> Peer:
        """Send MasterChanged to the worker, as a Master does after it has recovered the worker from its store."""
        peer = await self.env.connect_to_peer(m.Address(HOST, port), line_of(self.line))
        peer.send("Worker", m.MasterChanged(self.ref, "http://ui"))
        return peer

    def of(self, kind: type[T]) -> list[T]:
        return [message for message in self.messages if isinstance(message, kind)]

    async def have(self, kind: type[T], count: int = 1) -> list[T]:
        await until(lambda: len(self.of(kind)) >= count)
        return self.of(kind)

    def endpoint_names(self) -> Collection[str]:
        return ("Master",)

    async def handle_message(self, peer: Peer, endpoint: str, message: m.Message, stream: bytes) -> None:
        self.messages.append(message)
        if isinstance(message, m.RegisterWorker):
            self.peer = peer
            if self.mode == "standby":
                self.send_message(m.MasterInStandby())
            elif self.mode != "silent":
                self.send_message(m.RegisteredWorker(self.ref, "http://ui", message.master_address, self.mode == "knows"))

    async def handle_request(self, peer: Peer, endpoint: str, message: m.Message, stream: bytes) -> bool | m.Failure | None:
        self.messages.append(message)
        return self.answers if self.answers is not None else m.Failure("assertion failed")

    def handle_disconnect(self, peer: Peer) -> None:
        pass


class Worker:
    """A stand-in for sparkd.worker that receives the messages from ApacheMasters."""

    def __init__(self, *masters: Master, lines: tuple[str, ...] = ("4.3",)) -> None:
        self.info = WorkerInfo("w1", HOST, 0, 4, 4096, "http://w1", lines)
        self.processes: tuple[ProcessReport, ...] = ()
        self.notifications: list[wire.Message] = []
        self.seen: Epoch | None = None
        self.lost = self.refused = 0
        self.followed: Link | None = None
        where = [(HOST, master.env.me.port) for master in masters]
        self.side = ApacheMasters(where, self.on_message, self.on_lost, lambda: self.info, lambda: self.seen, lambda _: 7, SparkVersions())

    async def start(self) -> Worker:
        self.server = await asyncio.start_server(self.side.handle_incoming_connection, HOST, 0)
        self.info = replace(self.info, port=self.server.sockets[0].getsockname()[1])
        self.side.start()
        return self

    async def stop(self) -> None:
        self.server.close()
        await self.side.close()

    async def on_message(self, link: Link, message: wire.Message) -> None:
        orders = wire.LaunchExecutor | wire.LaunchDriver | wire.End | wire.ForgetApplication | wire.Decommission
        if isinstance(message, orders) and message.epoch != self.seen:
            self.refused += 1
            return
        self.notifications.append(message)
        if isinstance(message, wire.Leading):
            self.seen, self.followed, link.role = message.epoch, link, "leading"
            link.send(wire.Register(self.info, self.seen, self.processes))
        elif isinstance(message, wire.Accepted):
            self.side.urgent = False

    def on_lost(self, link: Link) -> None:
        self.lost += 1
        self.side.retry_now()

    def send_message(self, message: wire.Message) -> None:
        assert self.followed is not None
        assert self.followed.send(message)

    def of(self, kind: type[T]) -> list[T]:
        return [message for message in self.notifications if isinstance(message, kind)]

    async def accepted(self, times: int = 1) -> None:
        await until(lambda: len(self.of(wire.Accepted)) >= times)


async def masters(ending: contextlib.AsyncExitStack, *found: Master) -> Sequence[Master]:
    for master in found:
        await master.start()
        ending.push_async_callback(master.stop)
    return found


async def worker(ending: contextlib.AsyncExitStack, found: Worker) -> Worker:
    ending.push_async_callback((await found.start()).stop)
    return found
