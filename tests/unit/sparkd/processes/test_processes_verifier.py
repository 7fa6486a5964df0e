"""The shim's Worker endpoint, tested with valid and invalid RPC frames over a real socket."""

from __future__ import annotations

import asyncio
import contextlib
import os
import random
import select
import signal
import socket
import struct
from collections.abc import AsyncIterator
from pathlib import Path

import pytest
from shim_memory import MAX_MEMORY_RATIO, memory_ratio
from support.daemons.worker_harness import until
from support.polling import DEADLINE_S

from sparkd.processes import verifier
from sparkd.processes.runs import Run, ShimSpec

#: What an executor of Spark 3.5.6 sends: CheckExistence("Worker") in a stream of Java's serialization.
STREAM = bytes.fromhex("aced00057372003d") + (
    b"org.apache.spark.rpc.netty.RpcEndpointVerifier$CheckExistence"
    + bytes.fromhex("6c191eae8e40c01f0200014c00046e616d65740012")
    + b"Ljava/lang/String;"
    + bytes.fromhex("7870740006")
    + b"Worker"
)


def utf(text: str) -> bytes:
    return struct.pack(">H", len(text)) + text.encode()


def request(number: int, name: str = "endpoint-verifier", kind: int = 3, sender: bytes = b"\0", stream: bytes = STREAM) -> bytes:
    body = sender + b"\1" + utf("127.0.0.1") + struct.pack(">i", 4711) + utf(name) + stream
    head = struct.pack(">q", number) if kind == 3 else b""
    return struct.pack(">qb", 8 + 1 + len(head) + 4 + len(body), kind) + head + struct.pack(">i", len(body)) + body


async def answer(reader: asyncio.StreamReader) -> tuple[int, int, bytes]:
    """Read one response frame and return its type, request id and body."""
    length, kind, number, size = struct.unpack(">qbqi", await asyncio.wait_for(reader.readexactly(21), DEADLINE_S))
    assert length == 21 + size
    return kind, number, await reader.readexactly(size)


@contextlib.asynccontextmanager
async def shim(tmp_path: Path) -> AsyncIterator[tuple[Run, int]]:
    """Start a shim that runs `sleep`, and yield the run and the port of its Worker endpoint."""
    script = "echo $1 > url.tmp; mv url.tmp url; exec sleep 1000"
    argv = ("/bin/sh", "-c", script, "sh", "{{WORKER_URL}}")
    run = Run(tmp_path / "1-1")
    assert await run.start(ShimSpec(argv, {"PATH": "/usr/bin:/bin"}, tmp_path / "work", 1 << 20, 1, 1.0, worker_url=True)) is None
    assert await run.read_exit_or_start_monitoring() is None
    try:
        await until((tmp_path / "work/url").exists)
        url = (tmp_path / "work/url").read_text().strip()
        assert url.startswith("spark://Worker@127.0.0.1:")
        yield run, int(url.rpartition(":")[2])
    finally:
        run.terminate()
        await run.wait_for_exit()


async def test_endpoint_confirms_a_worker_while_the_command_runs(tmp_path: Path) -> None:
    async with shim(tmp_path) as (run, port):
        reader, writer = await asyncio.open_connection("127.0.0.1", port)
        asked = request(7) + request(-(2**63), sender=b"\1" + utf("host") + struct.pack(">i", 1))
        for at in range(0, len(asked), 50):  # Send the request in fragments.
            writer.write(asked[at : at + 50])
            await writer.drain()
            await asyncio.sleep(0)
        assert await answer(reader) == (4, 7, verifier.TRUE)
        assert await answer(reader) == (4, -(2**63), verifier.TRUE)
        writer.write(request(0, "Worker", kind=9) + request(8, "Worker") + request(9))
        kind, number, text = await answer(reader)
        assert (kind, number) == (5, 8) and b"only endpoint-verifier" in text
        assert await answer(reader) == (4, 9, verifier.TRUE)
        run.terminate()
        assert await asyncio.wait_for(reader.read(), DEADLINE_S) == b""
        writer.close()


async def test_a_killed_shim_breaks_the_connection(tmp_path: Path) -> None:
    async with shim(tmp_path) as (run, port):
        reader, writer = await asyncio.open_connection("127.0.0.1", port)
        writer.write(request(1))
        assert (await answer(reader))[0] == 4
        assert run.started is not None
        os.kill(run.started.keeper_pid, signal.SIGKILL)
        with contextlib.suppress(ConnectionResetError):
            assert await asyncio.wait_for(reader.read(), DEADLINE_S) == b""
        writer.close()


HOSTILE = {
    "a huge frame": struct.pack(">qb", 2**62, 3),
    "a negative one": struct.pack(">qb", -1, 3),
    "one over the limit": struct.pack(">qb", verifier.FRAME + 1, 9),
    "one that holds nothing": struct.pack(">qb", 8, 3),
    "HTTP": b"GET / HTTP/1.1\r\nHost: x\r\n\r\n",
    "a request without a body": struct.pack(">qbq", 17, 3, 1),
    "a bad address": request(1, sender=b"\7"),
    "an address beyond the frame": struct.pack(">qbqi", 24, 3, 1, 3) + b"\1\xff\xff",
    "an unknown type": struct.pack(">qb", 9, 0),
    "zeroes": bytes(100),
}


async def test_invalid_data_closes_only_the_offending_connection(tmp_path: Path) -> None:
    async with shim(tmp_path) as (_, port):
        good_reader, good = await asyncio.open_connection("127.0.0.1", port)
        good.write(request(1))
        assert (await answer(good_reader))[0] == 4
        for name, data in HOSTILE.items():
            reader, writer = await asyncio.open_connection("127.0.0.1", port)
            writer.write(data)
            with contextlib.suppress(ConnectionResetError):
                assert await asyncio.wait_for(reader.read(), DEADLINE_S) == b"", name
            writer.close()
        crowd = [await asyncio.open_connection("127.0.0.1", port) for _ in range(3 * verifier.PEERS)]
        late_reader, late = await asyncio.open_connection("127.0.0.1", port)
        late.write(request(2))
        assert (await answer(late_reader))[:2] == (4, 2)
        good.write(request(3))
        assert (await answer(good_reader))[:2] == (4, 3)
        for writer in (good, late, *(each for _, each in crowd)):
            writer.close()


def test_malformed_frames_never_raise_or_leak_connections(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(verifier, "find_peer_uid", lambda _: os.getuid())  # Avoid reading /proc/net/tcp 300 times.
    chance = random.Random(4)  # noqa: S311 not used for security
    watched, poll = verifier.Verifier(), select.poll()
    poll.register(watched.listener, select.POLLIN)
    whole = request(1) + request(2, "Worker", kind=9) + request(3, sender=b"\1" + utf("h") + bytes(4))
    for _ in range(300):
        data = bytearray(whole if chance.random() < 0.8 else chance.randbytes(chance.randrange(200)))
        for _ in range(chance.randrange(4)):
            if data:
                data[chance.randrange(len(data))] = chance.choice((0, 1, 3, 4, 9, 127, 128, 255))
        with socket.create_connection(watched.listener.getsockname()) as peer:
            peer.sendall(data[: chance.randrange(len(data) + 1)])
        while poll.poll(0):
            for fd, _ in poll.poll(0):
                watched.handle_readable_socket(fd, poll)
        assert not watched.peers and not watched.unread and not watched.verified
    watched.listener.close()


async def test_peer_that_does_not_read_is_disconnected(tmp_path: Path) -> None:
    async with shim(tmp_path) as (_, port):
        _, writer = await asyncio.open_connection("127.0.0.1", port, limit=1)
        with pytest.raises(ConnectionError):
            for _ in range(100_000):
                writer.write(request(1) * 100)
                await asyncio.wait_for(writer.drain(), DEADLINE_S)
        writer.close()


async def test_shim_with_a_worker_endpoint_uses_little_memory(tmp_path: Path) -> None:
    async with shim(tmp_path) as (run, _):
        assert run.started is not None
        assert memory_ratio(run.started.keeper_pid) < MAX_MEMORY_RATIO
