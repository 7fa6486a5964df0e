"""SparkEnv with peers that send a lot or never read, and with DNS lookups that hang."""

from __future__ import annotations

import asyncio
import contextlib
import socket
import threading
from collections import Counter
from typing import Any

import pytest
from support.daemons.spark_env_harness import CODEC, OLD, Endpoint, one_way, question, two_envs

from sparkd.rpc.spark import env as env_module
from sparkd.rpc.spark import frames
from sparkd.rpc.spark.messages import Address, RequestReadyz, UnregisterApplication


async def test_decoding_time_per_loop_iteration_is_limited(monkeypatch: pytest.MonkeyPatch) -> None:
    peers, turn, spent_s = 40, 0, 0.0
    read: Counter[int] = Counter()  # Counts decoded messages per event loop iteration.

    async def turns() -> None:
        nonlocal turn
        while True:
            await asyncio.sleep(0)
            turn += 1

    async with two_envs() as harness:
        decode = CODEC.decode

        def slow(stream: bytes, lines: Any) -> Any:
            nonlocal spent_s
            spent_s += 0.25
            read[turn] += 1
            return decode(stream, lines)

        raw = [await harness.raw() for _ in range(peers)]
        await harness.still_serves()
        monkeypatch.setattr(CODEC, "decode", slow)
        monkeypatch.setattr(env_module, "perf_counter", lambda: spent_s)  # Only decoding advances the clock.
        monkeypatch.setattr(env_module, "TURN_S", 1.0)
        counting = asyncio.create_task(turns())
        for number, (_, writer) in enumerate(raw):
            writer.write(one_way("Master", UnregisterApplication(str(number))))
        found = [(await harness.master.messages.get()).app_id for _ in range(peers)]
        counting.cancel()
        assert sorted(found, key=int) == [str(number) for number in range(peers)]
        assert max(read.values()) <= 2 * 4, read  # One count can span two consecutive iterations.
        monkeypatch.undo()
        for _, writer in raw:
            writer.close()


async def test_reading_pauses_while_a_peer_does_not_read_responses(monkeypatch: pytest.MonkeyPatch) -> None:
    """Without this, thousands of peers could each fill a send buffer and exhaust memory before any of them is dropped."""
    monkeypatch.setattr(env_module, "UNREAD", 10_000)
    async with two_envs() as harness:
        reader, writer = await harness.raw()
        writer.transport.pause_reading()  # type: ignore[attr-defined]
        asked = question(1, RequestReadyz(), endpoint="x" * 200) * 2_000
        sent = asyncio.create_task(_send(writer, asked, 40))
        seen = -1
        while harness.env.counts.messages != seen:  # Wait until the count stops changing.
            seen = harness.env.counts.messages
            await asyncio.sleep(0.2)
        (peer,) = harness.env.peers
        assert peer.send_buffer_bytes < 200_000 and seen < 80_000
        await harness.still_serves()
        writer.transport.resume_reading()  # type: ignore[attr-defined]
        await reader.read(1000)
        sent.cancel()
        writer.transport.abort()


async def _send(writer: asyncio.StreamWriter, data: bytes, times: int) -> None:
    with contextlib.suppress(OSError):
        for _ in range(times):
            writer.write(data)
            await writer.drain()


async def test_peer_with_the_largest_incomplete_frame_is_dropped(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(env_module, "BUFFERED_LIMIT", 100_000)
    async with two_envs() as harness:
        reader, greedy = await harness.raw()
        greedy.write(frames.encode_one_way_frame(bytes(300_000))[:90_000])
        while harness.env._buffered < 90_000:
            await asyncio.sleep(0.001)
        _, small = await harness.raw()
        whole = one_way("Master", UnregisterApplication("a"))
        padded = frames.encode_one_way_frame(bytes(30_000))
        small.write(padded[:20_000])
        with contextlib.suppress(ConnectionError):
            assert await reader.read() == b""
        assert harness.env._buffered == 20_000 and len(harness.env.peers) == 1
        small.close()
        _, after = await harness.raw()
        after.write(whole)
        assert (await harness.master.messages.get()).app_id == "a"
        after.close()
        greedy.close()


async def test_hanging_dns_lookups_do_not_block_the_default_executor(monkeypatch: pytest.MonkeyPatch) -> None:
    release, answered = threading.Event(), threading.Event()
    real = socket.getaddrinfo

    def lookup(host: Any, *rest: Any, **more: Any) -> Any:
        if isinstance(host, str) and host.startswith("silent"):
            release.wait(60)
            answered.set()
            raise OSError("no such host")
        if host == "two":
            return [*real("127.0.0.2", *rest, **more), *real("127.0.0.1", *rest, **more)]
        return real(host, *rest, **more)

    monkeypatch.setattr(socket, "getaddrinfo", lookup)
    async with two_envs(Endpoint("Master")) as harness:
        peer = await harness.other.connect_to_peer(Address("two", harness.server.port), OLD)  # The first address refuses the connection.
        peer.close()
        dials = [asyncio.create_task(harness.other.connect_to_peer(Address(f"silent{n}", 1), OLD, 0.3)) for n in range(60)]
        await asyncio.sleep(0.05)
        assert not await asyncio.to_thread(answered.is_set), "it has waited for the thread of a lookup"
        assert all(isinstance(found, TimeoutError) for found in await asyncio.gather(*dials, return_exceptions=True))
        release.set()
