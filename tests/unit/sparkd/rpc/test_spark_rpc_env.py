"""SparkEnv: ordered messages and requests in both directions on one connection, and closing connections."""

from __future__ import annotations

import asyncio
import socket
from types import SimpleNamespace

import pytest
from support.daemons.spark_env_harness import (
    CODEC,
    DRIVER,
    FIXTURES,
    LINES,
    MIDDLE,
    NEW,
    OLD,
    Endpoint,
    next_frame,
    one_way,
    question,
    two_envs,
)

from sparkd.rpc.spark import frames
from sparkd.rpc.spark.env import AskFailed, AskTimeout, Peer, PeerLost, RemoteFailure, SparkEnv
from sparkd.rpc.spark.messages import (
    Address,
    ApplicationFinished,
    CheckExistence,
    ExecutorStateChanged,
    Failure,
    Heartbeat,
    KillDriver,
    MasterInStandby,
    Message,
    Ref,
    RegisterApplication,
    RequestDriverStatus,
    RequestKillDriver,
    RequestReadyz,
    UnregisterApplication,
)
from sparkd.rpc.suid.lines import SparkVersions


async def test_both_ways_on_one_connection() -> None:
    async with two_envs() as harness:
        peer = await harness.dial()
        assert peer.address == harness.env.me and peer.line is OLD
        assert await peer.send_request("endpoint-verifier", CheckExistence("Master")) is True
        assert await peer.send_request("endpoint-verifier", CheckExistence("Worker")) is False
        assert peer.send("Master", UnregisterApplication("app-1"))
        assert await harness.master.messages.get() == UnregisterApplication("app-1")
        (back,) = harness.master.peers
        assert back.address == harness.other.me and back.line is OLD and not back.dialled
        assert back.send("AppClient", MasterInStandby())
        assert await harness.app.messages.get() == MasterInStandby()
        assert await back.send_request("AppClient", RequestReadyz()) is True
        assert harness.app.peers == [peer]
        assert harness.env.counts.accepted == 1 and harness.env.counts.dialled == 0 and harness.other.counts.dialled == 1


async def test_fragments_and_pipelined_messages_come_in_order() -> None:
    messages = [UnregisterApplication(f"app-{number}") for number in range(100)]
    async with two_envs() as harness:
        data = b"".join(one_way("Master", message) for message in messages)
        _, writer = await harness.raw()
        writer.write(data)
        for message in messages:
            assert await harness.master.messages.get() == message
        for at in range(0, 400, 7):
            writer.write(data[at : at + 7])
            await asyncio.sleep(0)
        writer.write(data[at + 7 :])
        for message in messages:
            assert await harness.master.messages.get() == message
        writer.close()


async def test_slow_request_does_not_block_later_messages() -> None:
    wait = asyncio.Event()
    async with two_envs(Endpoint("Master", answers={RequestReadyz: wait})) as harness:
        reader, writer = await harness.raw()
        writer.write(question(1, RequestReadyz()) + one_way("Master", UnregisterApplication("a")) + question(2, RequestDriverStatus("d")))
        for expected in (RequestReadyz(), UnregisterApplication("a"), RequestDriverStatus("d")):
            assert await harness.master.messages.get() == expected
        assert (await next_frame(reader)).request_id == 2
        wait.set()
        frame = await next_frame(reader)
        assert frame.type == frames.RPC_RESPONSE and frame.request_id == 1 and CODEC.decode(frame.body, LINES)[0] is True
        writer.close()


async def test_remote_failures_are_raised() -> None:
    async with two_envs(
        Endpoint("Master", answers={RequestDriverStatus: ValueError("secret"), RequestKillDriver: Failure("an exception of a JVM")})
    ) as harness:
        peer = await harness.dial()
        with pytest.raises(RemoteFailure, match=r"127\.0\.0\.1:\d+ failed to handle RequestDriverStatus with ValueError; see its log"):
            await peer.send_request("Master", RequestDriverStatus("d"))
        with pytest.raises(RemoteFailure, match="an exception of a JVM"):  # This RpcResponse contains an RpcFailure.
            await peer.send_request("Master", RequestKillDriver("d"))
        with pytest.raises(RemoteFailure, match="Could not find Worker for RequestReadyz"):
            await peer.send_request("Worker", RequestReadyz())
        with pytest.raises(RemoteFailure, match="Could not find endpoint-verifier for RequestReadyz"):
            await peer.send_request("endpoint-verifier", RequestReadyz())
        assert peer.send("Master", KillDriver("its handler fails"))
        assert peer.send("Worker", RequestReadyz())  # Ignored, because the endpoint does not exist.
        assert peer.send("endpoint-verifier", CheckExistence("Master"))  # Ignored, because it is not a request.
        assert await peer.send_request("Master", RequestReadyz()) is True
        assert harness.env.counts.messages == 8


async def test_request_timeout_keeps_the_connection_open() -> None:
    master = Endpoint("Master", answers={RequestReadyz: None})
    async with two_envs(master) as harness:
        peer = await harness.dial()
        with pytest.raises(AskTimeout):
            await peer.send_request("Master", RequestReadyz(), timeout_s=0.02)
        late = asyncio.Event()
        master.answers[RequestReadyz] = late
        with pytest.raises(AskTimeout):
            await peer.send_request("Master", RequestReadyz(), timeout_s=0.02)
        late.set()  # Release the response after its request has timed out.
        assert await peer.send_request("Master", RequestDriverStatus("d")) is True
        assert not peer._asked


@pytest.mark.parametrize("how", ["close", "abort"])
async def test_disconnect_fails_a_pending_request(how: str) -> None:
    never = asyncio.Event()
    async with two_envs(Endpoint("Master", answers={RequestReadyz: never})) as harness:
        peer = await harness.dial()
        asking = [asyncio.create_task(peer.send_request("Master", RequestReadyz())) for _ in range(3)]
        for _ in asking:
            await harness.master.messages.get()
        getattr(harness.master.peers[0], how)()
        for task in asking:
            with pytest.raises(PeerLost):
                await task
        assert await harness.app.gone.get() is peer and peer.is_closing
        assert await harness.master.gone.get() is harness.master.peers[0]
        with pytest.raises(PeerLost):
            await peer.send_request("Master", RequestReadyz())
        assert not peer.send("Master", RequestReadyz())
        never.set()


async def test_closing_an_env_notifies_both_sides_once() -> None:
    async with two_envs(Endpoint("Master", answers={RequestReadyz: asyncio.Event()})) as harness:
        peer = await harness.dial()
        asking = asyncio.create_task(peer.send_request("Master", RequestReadyz()))
        await harness.master.messages.get()
        assert harness.master.peers[0].send("AppClient", ApplicationFinished("the last words"))
        await harness.env.close()
        with pytest.raises(PeerLost):
            await asking
        assert harness.app.messages.get_nowait() == ApplicationFinished("the last words")
        assert await harness.app.gone.get() is peer
        assert harness.master.gone.get_nowait() is harness.master.peers[0]
        assert harness.app.gone.empty() and harness.master.gone.empty()
        assert await harness.answer_to(question(1, RequestReadyz())) == b""  # A closed environment rejects new connections.


async def test_dial_fails_if_the_port_is_closed() -> None:
    async with two_envs() as harness:
        with socket.socket() as free:
            free.bind(("127.0.0.1", 0))
            with pytest.raises(OSError, match="Connect call failed"):
                await harness.other.connect_to_peer(Address("127.0.0.1", free.getsockname()[1]), OLD)
        assert not harness.other.peers


async def test_request_completes_after_its_sender_disconnects() -> None:
    wait, seen = asyncio.Event(), asyncio.Event()

    class Slow(Endpoint):
        async def handle_request(self, peer: Peer, endpoint: str, message: Message, stream: bytes) -> Message | bool | None:
            answer = await super().handle_request(peer, endpoint, message, stream)
            seen.set()
            return answer

    async with two_envs(Slow("Master", answers={RequestReadyz: wait})) as harness:
        peer = await harness.dial()
        asking = asyncio.create_task(peer.send_request("Master", RequestReadyz()))
        await harness.master.messages.get()
        peer.abort()
        await harness.master.gone.get()
        wait.set()
        await seen.wait()
        with pytest.raises(PeerLost):
            await asking


async def test_recorded_jvm_messages_with_the_real_codec() -> None:
    """Check the detected version, the decoded value and the response for messages from Spark's master, driver and worker."""
    body = frames.encode_request_body(DRIVER, None, "Master", FIXTURES.joinpath("4.0.1", "RegisterApplication.bin").read_bytes())
    change = frames.encode_request_body(DRIVER, None, "Master", FIXTURES.joinpath("3.5.6", "ExecutorStateChanged.bin").read_bytes())
    endpoint = Endpoint("Master")
    env = SparkEnv(Address("127.0.0.1", 7077), SparkVersions(), endpoint)
    server = await asyncio.start_server(env.serve_connection, "127.0.0.1", 0)
    lines = []
    for data in (frames.encode_one_way_frame(body), frames.encode_request_frame(9, change)):
        reader, writer = await asyncio.open_connection(*server.sockets[0].getsockname())
        writer.write(data)
        message = await endpoint.messages.get()
        line = endpoint.peers[-1].line
        assert line is not None
        lines.append((type(message), line.name))
        if data[8] == frames.RPC_REQUEST:
            answer = await next_frame(reader)
            assert answer.body == bytes.fromhex(
                "aced0005737200116a6176612e6c616e672e426f6f6c65616ecd207280d59cfaee0200015a000576616c7565787001"
            )
        writer.close()
    assert lines == [(RegisterApplication, "4.0"), (ExecutorStateChanged, "3.5")]
    server.close()
    await env.close()


async def test_each_message_narrows_the_peer_version() -> None:
    class Several(SimpleNamespace):
        pass

    async with two_envs() as harness:
        reader, writer = await harness.raw()
        for fits, line in (("3.5,4.0,4.3", NEW), ("3.5,4.0", MIDDLE), ("3.5,4.0,4.3", MIDDLE), ("3.5", OLD), ("3.5,4.0", OLD)):
            writer.write(one_way("Master", Heartbeat("w", Ref("Worker", None)), Several(name=fits)))
            await harness.master.messages.get()
            assert harness.master.peers[0].line is line
        writer.write(question(1, RequestReadyz(), line=Several(name="3.5,4.0")))
        assert (await next_frame(reader)).body.startswith(b"3.5 ")  # The response uses the peer's Spark version.
        writer.close()


async def test_peer_address_comes_from_its_first_message() -> None:
    async with two_envs() as harness:
        _, writer = await harness.raw()
        for sender, known in (
            (None, None),
            (Address("a", 1), Address("a", 1)),
            (Address("b", 2), Address("a", 1)),
            (None, Address("a", 1)),
        ):
            writer.write(one_way("Master", UnregisterApplication("a"), sender=sender))
            await harness.master.messages.get()
            assert harness.master.peers[0].address == known
        writer.close()


def test_request_errors_share_a_base_class() -> None:
    assert all(issubclass(kind, AskFailed) for kind in (PeerLost, AskTimeout, RemoteFailure))
