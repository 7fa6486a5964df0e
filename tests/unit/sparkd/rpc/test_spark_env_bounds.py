"""SparkEnv's limits for peers that send invalid frames, too much data, or nothing."""

from __future__ import annotations

import asyncio
import logging
import socket
import struct
from types import SimpleNamespace
from typing import Any

import pytest
from support.daemons.spark_env_harness import CODEC, DRIVER, Endpoint, next_frame, one_way, question, two_envs

from sparkd.rpc.spark import env as env_module
from sparkd.rpc.spark import frames
from sparkd.rpc.spark import peer as peer_module
from sparkd.rpc.spark.messages import (
    CheckExistence,
    MasterInStandby,
    RequestReadyz,
    UnregisterApplication,
)


async def test_reading_pauses_while_a_peer_has_too_many_pending_requests(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(env_module, "ASKS_LIMIT", 3)
    wait = asyncio.Event()
    async with two_envs(Endpoint("Master", answers={RequestReadyz: wait})) as harness:
        reader, writer = await harness.raw()
        writer.write(b"".join(question(number, RequestReadyz()) for number in range(5)))
        await harness.still_serves()
        await harness.still_serves()
        assert harness.master.messages.qsize() == 3
        wait.set()
        assert [(await next_frame(reader)).request_id for _ in range(5)] == [0, 1, 2, 3, 4]
        writer.close()


async def test_a_peer_that_does_not_read_is_dropped(monkeypatch: pytest.MonkeyPatch, caplog: pytest.LogCaptureFixture) -> None:
    monkeypatch.setattr(peer_module, "SEND_LIMIT", 50_000)
    caplog.set_level(logging.WARNING)
    async with two_envs() as harness:
        _reader, writer = await harness.raw()
        writer.transport.pause_reading()  # type: ignore[attr-defined]
        writer.write(one_way("Master", UnregisterApplication("a")))
        await harness.master.messages.get()
        (peer,) = harness.master.peers
        monkeypatch.setattr(CODEC, "encode", lambda message, line: bytes(100_000))
        sent = 0
        while peer.send("AppClient", MasterInStandby()):
            sent += 1
            assert sent < 1000
        assert await harness.master.gone.get() is peer
        assert not peer.send("AppClient", MasterInStandby())
        monkeypatch.undo()
        await harness.still_serves()
        writer.close()
    assert "event=slow_peer" in caplog.text


async def test_close_aborts_a_peer_that_does_not_read_queued_messages(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(peer_module, "LINGER_S", 0.02)
    monkeypatch.setattr(peer_module, "SEND_LIMIT", 2**40)
    async with two_envs() as harness:
        _reader, writer = await harness.raw()
        writer.transport.pause_reading()  # type: ignore[attr-defined]
        writer.write(one_way("Master", UnregisterApplication("a")))
        await harness.master.messages.get()
        (peer,) = harness.master.peers
        while not peer._transport.get_write_buffer_size():
            peer.write_frame(bytes(1_000_000))
        peer.close()
        assert not peer.send("AppClient", MasterInStandby())
        assert await harness.master.gone.get() is peer
        writer.close()


async def test_unreadable_message_does_not_close_the_connection(caplog: pytest.LogCaptureFixture) -> None:
    caplog.set_level(logging.WARNING)
    unreadable = frames.encode_request_body(DRIVER, None, "Master", b"?DeployMessages$RegisterApplication")
    async with two_envs() as harness:
        for _ in range(2):
            reader, writer = await harness.raw()
            writer.write(frames.encode_request_frame(1, unreadable) + frames.encode_one_way_frame(unreadable))
            frame = await next_frame(reader)
            assert frame.type == frames.RPC_FAILURE
            assert "cannot decode the message: no class DeployMessages$RegisterApplication" in frames.decode_failure_text(frame)
            unknown: Any = SimpleNamespace(java_name="org.apache.spark.storage.BlockManagerMessages$GetPeers")
            writer.write(question(2, unknown) + question(3, RequestReadyz()))
            assert "does not support the message type org.apache.spark.storage.BlockManagerMessages$GetPeers" in frames.decode_failure_text(
                await next_frame(reader)
            )
            assert (await next_frame(reader)).request_id == 3
            writer.close()
        assert harness.env.counts.unreadable == 6
    assert caplog.text.count("event=unreadable") == 2  # Each kind of error is logged once per host.


@pytest.mark.parametrize(
    ("data", "kind"),
    [
        (frames.encode_request_frame(5, b"\xea\x00\x00\x00\x04user\x00\x00\x00\x00"), "spark.authenticate (SASL)"),
        (struct.pack(">qbi4s", 17, 6, 4, b"/jar"), "frame type 6 (StreamRequest)"),
    ],
)
async def test_unsupported_feature_is_logged_once(
    data: bytes, kind: str, caplog: pytest.LogCaptureFixture, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(env_module, "REJECTED_S", 0)
    caplog.set_level(logging.WARNING)
    async with two_envs() as harness:
        for _ in range(3):
            answer = await harness.answer_to(data)
            if data[8] == frames.RPC_REQUEST:  # The client also receives the error for its own log.
                parser = frames.Parser()
                parser.feed(answer)
                frame = parser.next_frame()
                assert frame is not None and frame.request_id == 5 and "spark.authenticate=false" in frames.decode_failure_text(frame)
            else:
                assert answer == b""
        await harness.still_serves()
        assert harness.env.counts.unsupported == 3
    assert caplog.text.count("event=unsupported") == 1 and f'kind="{kind}"' in caplog.text


async def test_client_that_falls_back_to_sasl_receives_both_errors(caplog: pytest.LogCaptureFixture) -> None:
    caplog.set_level(logging.WARNING)
    async with two_envs() as harness:
        reader, writer = await harness.raw()
        for number, tag in ((1, 0xFB), (2, 0xEA)):
            writer.write(frames.encode_request_frame(number, bytes([tag]) + b"\x00\x00\x00\x04user\x00\x00\x00\x00"))
            frame = await next_frame(reader)
            assert frame.request_id == number and "spark.authenticate=false" in frames.decode_failure_text(frame)
        assert await reader.read() == b""
        writer.close()
        assert harness.env.counts.unsupported == 1
    assert 'kind="spark.authenticate (AuthEngine)"' in caplog.text and 'kind="spark.authenticate (SASL)"' in caplog.text


@pytest.mark.parametrize(
    "data",
    [
        bytes(8),
        struct.pack(">q", 2**40),
        struct.pack(">qb", 50, 77),
        frames.encode_one_way_frame(b"\x07no address"),
        frames.encode_one_way_frame(b""),
    ],
)
async def test_invalid_frame_closes_the_connection(data: bytes, caplog: pytest.LogCaptureFixture) -> None:
    caplog.set_level(logging.WARNING)
    async with two_envs() as harness:
        assert await harness.answer_to(data) == b""
        assert await harness.answer_to(one_way("Master", UnregisterApplication("a")) + data) == b""
        assert harness.master.messages.get_nowait() == UnregisterApplication("a")
        await harness.still_serves()
        assert harness.env.counts.malformed == 2
    reported = [
        record.getMessage().partition(" kind=")[2] for record in caplog.records if "event=connection_dropped" in record.getMessage()
    ]
    assert reported and len(reported) == len(set(reported))  # Each reason is logged once per host, so clients cannot flood the log.


async def test_tls_is_named_in_the_log(caplog: pytest.LogCaptureFixture) -> None:
    caplog.set_level(logging.WARNING)
    async with two_envs() as harness:
        assert await harness.answer_to(b"\x16\x03\x01\x02\x00\x01") == b""
    assert "(TLS): spark.ssl.rpc is not supported" in caplog.text


@pytest.mark.parametrize(
    ("limit", "data", "why"),
    [
        ("FIRST_FRAME_S", b"\0", "timed out waiting for the first frame"),
        ("FIRST_FRAME_S", one_way("Master", UnregisterApplication("a"))[:-1], "timed out waiting for the first frame"),
        ("FRAME_S", one_way("Master", UnregisterApplication("a")) + bytes(1), "timed out waiting for the rest of a frame"),
    ],
)
async def test_missing_or_incomplete_frame_times_out(
    limit: str, data: bytes, why: str, monkeypatch: pytest.MonkeyPatch, caplog: pytest.LogCaptureFixture
) -> None:
    caplog.set_level(logging.WARNING)
    monkeypatch.setattr(env_module, limit, 0.03)
    async with two_envs() as harness:
        assert await harness.answer_to(data) == b""
    assert why in caplog.text


async def test_idle_connection_between_frames_stays_open(monkeypatch: pytest.MonkeyPatch) -> None:
    """An application may send nothing for days. TCP keepalive detects whether its host is alive."""
    monkeypatch.setattr(env_module, "FIRST_FRAME_S", 0.03)
    monkeypatch.setattr(env_module, "FRAME_S", 0.03)
    async with two_envs() as harness:
        peer = await harness.dial()
        assert await peer.send_request("Master", RequestReadyz()) is True
        for side in (peer, harness.master.peers[0]):
            sock = side._writer.get_extra_info("socket")
            assert sock.getsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE) == 1
            assert sock.getsockopt(socket.IPPROTO_TCP, socket.TCP_USER_TIMEOUT) == 10_000
        await asyncio.sleep(0.1)
        assert await peer.send_request("Master", RequestReadyz()) is True
        assert await harness.master.peers[0].send_request("AppClient", RequestReadyz()) is True


@pytest.mark.parametrize("limit", ["PEERS_LIMIT", "PEERS_PER_HOST"])
async def test_too_many_peers(limit: str, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(env_module, limit, 3)
    async with two_envs() as harness:
        writers = []
        for _ in range(3):
            reader, writer = await harness.raw()
            writer.write(question(1, RequestReadyz()))
            writers.append(writer)
            await next_frame(reader)
        while len(harness.env.peers) < 3:
            await asyncio.sleep(0)
        assert await harness.answer_to(question(1, RequestReadyz())) == b""
        assert harness.env.counts.too_many == 1
        writers[0].close()
        await harness.master.gone.get()
        await harness.still_serves()


async def test_both_protocols_share_the_limit_for_new_connections(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(env_module, "RPC_LIMIT", 2)
    async with two_envs() as harness:
        spark, control = await harness.raw(), await harness.raw()
        spark[1].write(b"\0")
        while not harness.env.peers:
            await asyncio.sleep(0)
        control[1].write(b"\xa5")
        await harness.still_serves()
        newer = [await harness.raw() for _ in range(2)]
        assert await spark[0].read() == await control[0].read() == b""
        assert harness.env.counts.too_many == 1
        for _, writer in (spark, control, *newer):
            writer.close()


async def test_peers_that_sent_a_frame_do_not_count_against_the_new_connection_limit(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(env_module, "RPC_LIMIT", 1)
    async with two_envs() as harness:
        for _ in range(5):
            peer = await harness.dial()
            assert await peer.send_request("endpoint-verifier", CheckExistence("Master")) is True
        assert len(harness.env.peers) == 5


async def test_total_size_of_incomplete_frames_is_limited(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(env_module, "BUFFERED_LIMIT", 100_000)
    async with two_envs() as harness:
        large = frames.encode_one_way_frame(bytes(300_000))
        _, first = await harness.raw()
        first.write(large[:60_000])
        while harness.env._buffered < 60_000:
            await asyncio.sleep(0.001)
        assert await harness.answer_to(large[:60_000]) == b""
        assert harness.env._buffered == 60_000 and len(harness.env.peers) == 1
        await harness.still_serves()
        first.close()
