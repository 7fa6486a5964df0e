"""Two RpcEnvs that communicate over loopback with a fake codec."""

from __future__ import annotations

import asyncio
import contextlib
import struct
from collections.abc import AsyncIterator, Collection
from contextlib import asynccontextmanager
from types import SimpleNamespace
from typing import Any

from sparkd.rpc.control import ControlServer, serve
from sparkd.rpc.spark import frames
from sparkd.rpc.spark.env import Peer, SparkEnv
from sparkd.rpc.spark.messages import (
    Address,
    CheckExistence,
    KillDriver,
    Message,
)
from sparkd.settings import SparkAuth
from support.polling import DEADLINE_S
from support.project import ROOT

OLD: Any = SimpleNamespace(name="3.5")
MIDDLE: Any = SimpleNamespace(name="4.0")
NEW: Any = SimpleNamespace(name="4.3")
LINES: Any = SimpleNamespace(newest_version=NEW, all_versions=lambda: (OLD, MIDDLE, NEW))


class FakeCodec:
    """A codec whose streams work only in this process. A stream holds the matching Spark versions and the index of a stored value."""

    def __init__(self) -> None:
        self.values: list[object] = []

    def encode(self, message: object, line: Any) -> bytes:
        self.values.append(message)
        return f"{line.name} {len(self.values) - 1}".encode()

    def decode(self, stream: bytes, lines: Any) -> tuple[object, tuple[Any, ...]]:
        if stream.startswith(b"?"):
            raise ValueError(f"no class {stream[1:].decode()} with this SUID in any line")
        fits, _, number = stream.decode().partition(" ")
        names = fits.split(",")
        return self.values[int(number)], tuple(line for line in lines.all_versions() if line.name in names)


CODEC = FakeCodec()
FIXTURES = ROOT / "tests/unit/sparkd/fixtures/spark-rpc"
DRIVER = Address("driver", 4040)


class Endpoint:
    """A handler that records its messages. `answers` maps request types to responses. For an Event, it waits and then responds True."""

    def __init__(self, *names: str, answers: dict[type, Any] | None = None) -> None:
        self.names = names
        self.answers = answers or {}
        self.messages: asyncio.Queue[Any] = asyncio.Queue()
        self.peers: list[Peer] = []
        self.gone: asyncio.Queue[Peer] = asyncio.Queue()

    def endpoint_names(self) -> Collection[str]:
        return self.names

    async def handle_message(self, peer: Peer, endpoint: str, message: Message, stream: bytes) -> None:
        self.note(peer, message)
        if isinstance(message, KillDriver):
            raise RuntimeError("a handler with a defect")

    async def handle_request(self, peer: Peer, endpoint: str, message: Message, stream: bytes) -> Message | bool | None:
        self.note(peer, message)
        answer = self.answers.get(type(message), True)
        if isinstance(answer, asyncio.Event):
            await answer.wait()
            return True
        if isinstance(answer, Exception):
            raise answer
        return answer  # type: ignore[no-any-return]

    def note(self, peer: Peer, message: Message) -> None:
        if peer not in self.peers:
            self.peers.append(peer)
        self.messages.put_nowait(message)

    def handle_disconnect(self, peer: Peer) -> None:
        self.gone.put_nowait(peer)


class EnvHarness:
    """A listening SparkEnv for the master, and a second SparkEnv for its peer."""

    def __init__(self, server: ControlServer, env: SparkEnv, master: Endpoint, app: Endpoint, auth: SparkAuth | None = None) -> None:
        self.server, self.env, self.master, self.app = server, env, master, app
        self.other = SparkEnv(Address("127.0.0.1", 45454), LINES, app, CODEC, auth)

    async def dial(self) -> Peer:
        return await self.other.connect_to_peer(self.env.me, OLD)

    async def raw(self) -> tuple[asyncio.StreamReader, asyncio.StreamWriter]:
        return await asyncio.open_connection("127.0.0.1", self.server.port)

    async def answer_to(self, data: bytes) -> bytes:
        """Send bytes to the master, and return everything that it sends before it closes the connection."""
        reader, writer = await self.raw()
        writer.write(data)
        with contextlib.suppress(ConnectionError):
            return await reader.read()
        return b""

    async def still_serves(self) -> None:
        peer = await self.dial()
        assert await peer.send_request("endpoint-verifier", CheckExistence("Master")) is True
        peer.close()


@asynccontextmanager
async def two_envs(
    master: Endpoint | None = None, app: Endpoint | None = None, auth: SparkAuth | None = None, client_auth: SparkAuth | None = None
) -> AsyncIterator[EnvHarness]:
    """Start two SparkEnvs, and check on exit that both have shut down completely."""
    env = SparkEnv(Address("127.0.0.1", 0), LINES, master or Endpoint("Master"), CODEC, auth)

    async def reject(connection: object) -> None:
        raise AssertionError

    server = await serve("127.0.0.1", 0, b"secret", reject, others={0: env.serve_connection}, admission=env.admission)
    env.me = Address("127.0.0.1", server.port)
    harness = EnvHarness(server, env, env._handler, app or Endpoint("AppClient"), client_auth or auth)  # type: ignore[arg-type]
    try:
        async with asyncio.timeout(DEADLINE_S):
            yield harness
    finally:
        await harness.other.close()
        await env.close()
        await server.close()
    assert not env.peers and not env._loops and not env._hosts and not env._buffered and not env.admission


def one_way(endpoint: str, message: Message, line: Any = OLD, sender: Address | None = DRIVER) -> bytes:
    return frames.encode_one_way_frame(frames.encode_request_body(sender, None, endpoint, CODEC.encode(message, line)))


def question(number: int, message: Message, endpoint: str = "Master", line: Any = OLD) -> bytes:
    return frames.encode_request_frame(number, frames.encode_request_body(DRIVER, None, endpoint, CODEC.encode(message, line)))


async def next_frame(reader: asyncio.StreamReader) -> frames.Frame:
    head = await reader.readexactly(8)
    parser = frames.Parser()
    parser.feed(head + await reader.readexactly(struct.unpack(">q", head)[0] - 8))
    frame = parser.next_frame()
    assert frame is not None
    return frame
