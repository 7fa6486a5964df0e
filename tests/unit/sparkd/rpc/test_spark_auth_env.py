"""SparkEnv with spark.authenticate: accepted and outgoing connections, error messages, and limits for unauthenticated clients."""

from __future__ import annotations

import asyncio
from dataclasses import replace

import pytest
from support.daemons.spark_env_harness import CODEC, LINES, OLD, Endpoint, EnvHarness, next_frame, one_way, question, two_envs

from sparkd.rpc.spark import env as env_module
from sparkd.rpc.spark import frames
from sparkd.rpc.spark.env import RemoteFailure, SparkEnv
from sparkd.rpc.spark.frames import AuthError
from sparkd.rpc.spark.handshake import CLIENT_FRAME_LIMIT, ClientHandshake
from sparkd.rpc.spark.messages import Address, CheckExistence, MasterInStandby, RequestReadyz, UnregisterApplication
from sparkd.settings import SparkAuth

SECRET = "the-secret-of-this-test"
GCM, CTR, SASL = SparkAuth(SECRET), SparkAuth(SECRET, "ctr"), SparkAuth(SECRET, "sasl")
ENCRYPTED = [GCM, CTR, replace(GCM, version=1), replace(CTR, version=1)]


async def failure_of(harness: EnvHarness, auth: SparkAuth | None) -> str:
    """Return the error that a client with these settings gets."""
    client = SparkEnv(Address("127.0.0.1", 1), LINES, Endpoint(), CODEC, auth)
    try:
        with pytest.raises((AuthError, RemoteFailure)) as caught:
            await (await client.connect_to_peer(harness.env.me, OLD)).send_request("Master", RequestReadyz())
    finally:
        await client.close()
    await harness.master.gone.get()
    assert harness.master.messages.empty() and SECRET not in str(caught.value)
    return str(caught.value)


@pytest.mark.parametrize("auth", [*ENCRYPTED, SASL], ids=str)
async def test_messages_flow_in_both_directions(auth: SparkAuth) -> None:
    async with two_envs(auth=auth) as harness:
        peer = await harness.dial()
        assert await peer.send_request("Master", RequestReadyz()) is True
        (accepted,) = harness.master.peers
        accepted.send("AppClient", MasterInStandby())
        assert await harness.app.messages.get() == MasterInStandby()
        assert (accepted.cipher is None) == (peer.cipher is None) == (auth is SASL)


@pytest.mark.parametrize("auth", [GCM, SASL], ids=str)
async def test_a_client_without_authentication_learns_what_to_set(auth: SparkAuth, caplog: pytest.LogCaptureFixture) -> None:
    async with two_envs(auth=auth) as harness:
        assert "spark.authenticate=true, spark.authenticate.secret" in await failure_of(harness, None)
        assert await harness.answer_to(one_way("Master", UnregisterApplication("a"))) == b""
        assert harness.master.messages.empty()
    assert harness.env.counts.unauthenticated == 2
    assert "event=authentication_failed" in caplog.text


@pytest.mark.parametrize("client_fallback", [False, True])
@pytest.mark.parametrize("auth", [GCM, replace(GCM, sasl_fallback=True), SASL], ids=str)
async def test_a_wrong_secret_is_reported_to_both_sides(auth: SparkAuth, client_fallback: bool, caplog: pytest.LogCaptureFixture) -> None:
    async with two_envs(auth=auth) as harness:
        assert "set spark.authenticate.secret" in await failure_of(harness, replace(auth, secret="wrong", sasl_fallback=client_fallback))
    assert "set spark.authenticate.secret" in caplog.text and SECRET not in caplog.text


@pytest.mark.parametrize("server", ENCRYPTED, ids=str)
async def test_a_wrong_cipher_is_reported_in_the_clients_cipher(server: SparkAuth, caplog: pytest.LogCaptureFixture) -> None:
    advice = f"cipher=AES/{server.cipher.upper()}/NoPadding, spark.network.crypto.authEngineVersion={server.version}"
    async with two_envs(auth=server) as harness:
        for client in (*ENCRYPTED, SASL):
            if client != server:
                assert advice in await failure_of(harness, client)
    assert caplog.text.count(advice) == 4


async def test_sasl_fallback_works_on_both_sides() -> None:
    fallback = replace(GCM, sasl_fallback=True)
    for auth, client_auth in ((fallback, SASL), (SASL, fallback)):
        async with two_envs(auth=auth, client_auth=client_auth) as harness:
            await harness.still_serves()


async def test_a_client_without_fallback_learns_that_the_cluster_does_not_encrypt() -> None:
    async with two_envs(auth=SASL) as harness:
        assert "spark.network.crypto.enabled=false" in await failure_of(harness, GCM)


async def test_dialling_an_open_peer_fails() -> None:
    async with two_envs() as harness:
        assert "spark.authenticate=false" in await failure_of(harness, GCM)


@pytest.mark.parametrize("auth", [GCM, None], ids=["secure", "open"])
async def test_a_rejected_client_is_the_first_to_close_the_connection(auth: SparkAuth | None, monkeypatch: pytest.MonkeyPatch) -> None:
    """A JVM can lose the reason for the rejection if the server closes first."""
    monkeypatch.setattr(env_module, "REJECTED_S", 3600)
    async with two_envs(auth=auth) as harness:
        reader, writer = await harness.raw()
        writer.write(ClientHandshake(SASL).take_outgoing_bytes())
        assert (await next_frame(reader)).type == frames.RPC_FAILURE
        assert [peer.is_closing for peer in harness.env.peers] == [False]
        writer.close()
        await harness.master.gone.get()


async def test_repeated_failures_are_logged_once_per_period(caplog: pytest.LogCaptureFixture) -> None:
    async with two_envs(auth=GCM) as harness:
        for _ in range(3):
            await failure_of(harness, None)
        assert caplog.text.count("event=authentication_failed") == 1
        harness.env._auth_log_end = 0.0
        await failure_of(harness, None)
        assert caplog.text.count("event=authentication_failed") == 2


async def test_a_connection_allows_one_guess_of_the_secret() -> None:
    async with two_envs(auth=GCM) as harness:
        reader, writer = await harness.raw()
        writer.write(ClientHandshake(replace(GCM, secret="wrong")).take_outgoing_bytes() + ClientHandshake(GCM).take_outgoing_bytes())
        assert [(await next_frame(reader)).type for _ in range(2)] == [frames.RPC_FAILURE] * 2
        assert await reader.read() == b""
        writer.close()


@pytest.mark.parametrize("auth", [GCM, CTR, SASL], ids=str)
async def test_plain_messages_after_the_first_step_are_not_delivered(auth: SparkAuth) -> None:
    async with two_envs(auth=auth) as harness:
        await harness.answer_to(ClientHandshake(auth).take_outgoing_bytes() + question(2, RequestReadyz()))
        assert harness.master.messages.empty()


async def test_a_large_unauthenticated_frame_is_rejected_at_its_header() -> None:
    async with two_envs(auth=GCM) as harness:
        assert await harness.answer_to((CLIENT_FRAME_LIMIT + 1).to_bytes(8, "big")) == b""
    assert harness.env.counts.malformed == 1


async def test_an_unfinished_handshake_times_out(monkeypatch: pytest.MonkeyPatch, caplog: pytest.LogCaptureFixture) -> None:
    monkeypatch.setattr(env_module, "HANDSHAKE_S", 0.05)
    async with two_envs(auth=GCM) as harness:
        await harness.answer_to(ClientHandshake(GCM).take_outgoing_bytes())
    assert "timed out waiting for the authentication" in caplog.text


async def test_idle_handshakes_do_not_lock_out_a_client(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(env_module, "RPC_LIMIT", 2)
    async with two_envs(auth=GCM) as harness:
        established = await harness.dial()
        await established.send_request("endpoint-verifier", CheckExistence("Master"))
        idle = [await harness.raw() for _ in range(2)]
        for reader, writer in idle:
            writer.write(ClientHandshake(GCM).take_outgoing_bytes())
            await next_frame(reader)
        await harness.still_serves()
        assert await idle[0][0].read() == b"" and not idle[1][0].at_eof()
        assert await established.send_request("Master", RequestReadyz()) is True
        for _, writer in idle:
            writer.close()
    assert harness.env.counts.too_many == 1


async def test_dial_closes_the_connection_to_a_silent_peer() -> None:
    async with two_envs(auth=GCM) as harness:
        closed = asyncio.Event()

        async def silent(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
            await reader.read()
            writer.close()
            closed.set()

        async with await asyncio.start_server(silent, "127.0.0.1", 0) as server:
            with pytest.raises(TimeoutError):
                await harness.other.connect_to_peer(Address("127.0.0.1", server.sockets[0].getsockname()[1]), OLD, 0.5)
            await closed.wait()
