"""Tests ports that are in use, and clients that send oversized, slow or malformed requests or open too many connections."""

from __future__ import annotations

import asyncio
import logging
import socket
from dataclasses import replace
from typing import Any

import pytest
from aiohttp import web
from support.daemons.http_fakes import LOOPBACK, FakeMaster, FakeWorker, master_settings, serving
from support.polling import DEADLINE_S

from sparkd.config.loader import load_master_settings, load_worker_settings
from sparkd.http import connections, server
from sparkd.http import responses as answers
from sparkd.http.server import CannotListen, start_master_servers, start_worker_server
from sparkd.localcluster.spec import free_ports
from sparkd.util.log_limit import LINE_LIMIT, LogLimit

GOOD = b"GET /livez HTTP/1.1\r\nHost: x\r\n\r\n"
LEADER = b"GET /sparkd/v1/leader HTTP/1.1\r\nHost: x\r\n\r\n"


@pytest.mark.parametrize(
    ("which", "names"),
    [("web", "SPARK_MASTER_WEBUI_PORT"), ("rest", "spark.master.rest.port"), ("worker", "SPARK_WORKER_WEBUI_PORT")],
)
def test_port_in_use_is_reported_and_other_ports_are_closed(which: str, names: str) -> None:
    with socket.create_server(("127.0.0.1", 0)) as holder:
        taken, free = holder.getsockname()[1], free_ports(1)[0]
        ui = replace(LOOPBACK, port=free if which == "rest" else taken)
        daemon: Any = FakeMaster(settings=replace(master_settings(port=taken), web=ui))
        if which == "worker":
            daemon = FakeWorker()
            daemon.settings = replace(daemon.settings, web=ui)

        async def start() -> None:
            with pytest.raises(CannotListen, match=f":{taken} .*{names}"):
                await (start_worker_server(daemon) if which == "worker" else start_master_servers(daemon))

        asyncio.run(start())
        socket.create_server(("127.0.0.1", free)).close()


async def test_non_local_bind_address_is_reported() -> None:
    daemon = FakeMaster(settings=replace(master_settings(), web=replace(LOOPBACK, host="192.0.2.1")))
    with pytest.raises(CannotListen, match=r"192\.0\.2\.1:0"):
        await start_master_servers(daemon)


async def test_rest_can_be_off() -> None:
    running = await start_master_servers(FakeMaster(settings=master_settings(enabled=False)))
    assert running.web_port and not running.rest_port
    await running.close()


async def exchange(port: int, sent: bytes, wait_s: float = 5.0) -> bytes:
    """Send bytes and return everything received until the server closes the connection."""
    reader, writer = await asyncio.open_connection("127.0.0.1", port)
    try:
        writer.write(sent)
        async with asyncio.timeout(wait_s):
            return await reader.read()
    except ConnectionError:
        return b""
    finally:
        writer.close()


async def test_oversized_content_length_is_rejected_without_reading_the_body(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(server, "LINGER_S", 0.1)
    daemon = FakeMaster(settings=master_settings(max_body_bytes=1 << 40))
    async with serving(daemon) as client:
        head = b"POST %s HTTP/1.1\r\nHost: x\r\nContent-Length: 99999999999\r\n\r\n{"
        for path in (b"/v1/submissions/create", b"/sparkd/v1/drivers"):
            reply = await exchange(client.running.rest_port, head % path)
            assert reply.startswith(b"HTTP/1.1 413 ")
            assert b"exceeds the maximum allowed size (%d bytes)" % answers.BODY_LIMIT in reply


async def test_oversized_chunked_body_is_rejected() -> None:
    daemon = FakeMaster(settings=master_settings(max_body_bytes=10_000))

    async def endless() -> Any:
        for _ in range(100):
            yield b"x" * 1000

    async with serving(daemon) as client:
        reply = await client.rest("/v1/submissions/create", "POST", data=endless())
        assert reply.status == 413
        assert "spark.master.rest.maxRequestBodySize" in reply.json["message"]
        assert (await client.rest("/v1/submissions/readyz")).status == 200


async def test_slow_and_truncated_bodies_are_rejected(monkeypatch: pytest.MonkeyPatch) -> None:
    read = answers.read_body

    async def impatient(request: Any, limit: int) -> bytes:
        return await read(request, limit, timeout_s=0.2)

    monkeypatch.setattr("sparkd.http.rest.read_body", impatient)
    monkeypatch.setattr(server, "LINGER_S", 0.1)
    daemon = FakeMaster()
    async with serving(daemon) as client:
        head = b"POST /v1/submissions/create HTTP/1.1\r\nHost: x\r\nContent-Length: 100\r\nConnection: close\r\n\r\n"
        reply = await exchange(client.running.rest_port, head + b'{"action"')
        assert reply.startswith(b"HTTP/1.1 408 ")
        chunked = b"POST /v1/submissions/create HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: chunked\r\n\r\nnot a chunk\r\n"
        assert b" 400 " in (await exchange(client.running.rest_port, chunked)).split(b"\r\n")[0]
        _, writer = await asyncio.open_connection("127.0.0.1", client.running.rest_port)
        writer.write(head + b"{")
        await writer.drain()
        writer.transport.abort()
        assert (await client.rest("/v1/submissions/readyz")).status == 200
    assert daemon.submitted == []


async def test_connections_are_bounded(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(connections, "FRESH_S", 3600.0)
    daemon = FakeMaster(settings=master_settings(max_connections=3))
    async with serving(daemon) as client:
        port = client.running.rest_port
        held = [await asyncio.open_connection("127.0.0.1", port) for _ in range(3)]
        for reader, writer in held:
            writer.write(LEADER)
            assert (await reader.readline()).startswith(b"HTTP/1.1 200")
        refused = await exchange(port, LEADER)
        assert refused.startswith(b"HTTP/1.1 503 ") and refused.endswith(b"\r\n\r\nToo many connections.\n")
        assert (await client.rest("/v1/submissions/readyz")).status == 200
        for _, writer in held:
            writer.close()
            await writer.wait_closed()
        for _ in range(200):
            answer = await exchange(port, b"GET /sparkd/v1/leader HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n")
            if answer.startswith(b"HTTP/1.1 200"):
                return
            await asyncio.sleep(0.02)
        raise AssertionError("the server never accepted another connection")


async def test_idle_connections_are_closed_at_the_connection_limit(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(connections, "FRESH_S", 0.0)
    monkeypatch.setattr(connections, "UNAUTHENTICATED_LIMIT", 2)
    daemon = FakeMaster(settings=master_settings(max_connections=2))
    async with serving(daemon) as client:
        port = client.running.rest_port
        used = await asyncio.open_connection("127.0.0.1", port)
        used[1].write(LEADER)
        assert (await used[0].readline()).startswith(b"HTTP/1.1 200")
        working = [await asyncio.open_connection("127.0.0.1", port) for _ in range(2)]
        for _, writer in working:
            writer.write(b"POST /v1/submissions/create HTTP/1.1\r\nHost: x\r\nContent-Length: 9\r\n\r\n{")
        await used[0].read()
        silent = [await asyncio.open_connection("127.0.0.1", port) for _ in range(2)]
        assert (await exchange(port, LEADER)).startswith(b"HTTP/1.1 503 "), "busy connections must not be closed"
        assert await silent[0][0].read() == b""
        for reader, writer in working:
            writer.write(b"}       ")
            assert b" 400 " in await reader.readline()
        for _, writer in (*silent, used, *working):
            writer.close()


async def test_connection_without_complete_headers_times_out(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(server, "IDLE_S", 0.3)
    async with serving(FakeMaster()) as client:
        for sent in (b"", b"GET /livez HTTP/1.1\r\nX: "):
            assert b"200" not in await exchange(client.running.web_port, sent)
        answer = await exchange(client.running.web_port, GOOD)
        assert answer.startswith(b"HTTP/1.1 200")


@pytest.mark.parametrize(
    "sent",
    [
        b"\xa5\x01\x00\x00\x00\x00",
        b"\x00" * 64,
        b"GET / HTTP/9.9\r\n\r\n",
        b"GET /livez HTTP/1.1\r\nX: " + b"a" * 20_000 + b"\r\n\r\n",
        b"GET /" + b"a" * 20_000 + b" HTTP/1.1\r\n\r\n",
        b"GET /livez HTTP/1.1\r\n" + b"X: y\r\n" * 5000 + b"\r\n",
        b"POST /x HTTP/1.1\r\nHost: x\r\nContent-Length: 5\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n",
        b"POST /x HTTP/1.1\r\nHost: x\r\nContent-Length: -5\r\n\r\n",
        b"get /livez\r\n\r\n",
    ],
)
async def test_malformed_http_is_rejected_and_the_server_keeps_running(sent: bytes, caplog: pytest.LogCaptureFixture) -> None:
    with caplog.at_level(logging.INFO):
        async with serving(FakeMaster()) as client:
            for port in (client.running.web_port, client.running.rest_port):
                reply = await exchange(port, sent)
                assert reply == b"" or reply.startswith(b"HTTP/1.")
                assert b" 200 " not in reply.split(b"\r\n")[0]
            assert (await client.web("/livez")).status == 200
    assert "Traceback" not in caplog.text


async def test_malformed_requests_are_logged_with_a_limit(caplog: pytest.LogCaptureFixture, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(server, "_protocol_log_limit", LogLimit("http_malformed"))
    with caplog.at_level(logging.INFO):
        async with serving(FakeMaster()) as client:
            for _ in range(3 * LINE_LIMIT):
                await exchange(client.running.web_port, b"GET / HTTP/1.1\r\nno colon\r\n\r\n")
    assert caplog.text.count("event=http_malformed") == LINE_LIMIT


@pytest.mark.parametrize("sent", [b"GET /livez HTTP/1.0\r\n\r\n", b"GET /absent HTTP/1.0\r\n\r\n", b"GET / HTTP/1.1\r\nno colon\r\n\r\n"])
async def test_responses_name_no_versions(sent: bytes) -> None:
    async with serving(FakeMaster()) as client:
        for port in (client.running.web_port, client.running.rest_port):
            assert b"\r\nServer: sparkd\r\n" in await exchange(port, sent)


async def test_total_size_of_headers_is_limited() -> None:
    async with serving(FakeMaster()) as client:
        head = b"GET /livez HTTP/1.0\r\n" + b"X: %s\r\n" % (b"a" * 8000) * 3
        assert b" 200 " in await exchange(client.running.web_port, head + b"\r\n")
        assert b" 431 " in await exchange(client.running.web_port, head + b"Y: " + b"a" * 1000)


async def test_unauthenticated_client_gets_few_responses_on_one_connection() -> None:
    async with serving(FakeMaster(settings=master_settings(open_to_all=False, token_key=b"k" * 32, allowed=()))) as client:
        assert 0 < (await exchange(client.running.rest_port, LEADER * 100)).count(b"HTTP/1.1 401 ") < 30
        reader, writer = await asyncio.open_connection("127.0.0.1", client.running.web_port)
        for _ in range(30):
            writer.write(GOOD.replace(b"GET", b"HEAD"))
            if b"Connection: close" in await reader.readuntil(b"\r\n\r\n"):
                break
        async with asyncio.timeout(DEADLINE_S):
            assert await reader.read() == b""
        writer.close()


async def test_client_that_stops_reading_is_disconnected(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(connections, "STALL_S", 0.3)
    failed = asyncio.Event()

    async def endless(request: web.Request) -> web.StreamResponse:
        response = web.StreamResponse()
        await response.prepare(request)
        try:
            while True:
                await response.write(bytes(100_000))
        finally:
            failed.set()

    app, running = web.Application(), server.RunningServers()
    app.router.add_get("/livez", endless)
    port = await running._start_server(app, "127.0.0.1", 0, 1, "a test", "")
    with socket.create_connection(("127.0.0.1", port)) as stalled:
        stalled.sendall(GOOD)
        await asyncio.wait_for(failed.wait(), 60)
    await running.close()


async def test_internal_error_is_logged_and_not_disclosed(caplog: pytest.LogCaptureFixture, monkeypatch: pytest.MonkeyPatch) -> None:
    daemon = FakeMaster()

    def broken() -> None:
        raise RuntimeError("inner secret")

    monkeypatch.setattr(daemon, "status", broken)
    async with serving(daemon) as client:
        for reply in (await client.web("/json/"), await client.rest("/sparkd/v1/leader"), await client.rest("/v1/submissions/status/x")):
            assert reply.status == 500
            assert b"inner secret" not in reply.body
    assert "event=http_failed" in caplog.text


async def test_close_disconnects_idle_connections() -> None:
    running = await start_master_servers(FakeMaster())
    reader, writer = await asyncio.open_connection("127.0.0.1", running.web_port)
    writer.write(GOOD)
    assert (await reader.readline()).startswith(b"HTTP/1.1 200")
    async with asyncio.timeout(DEADLINE_S):
        await running.close()
        await reader.read()
    writer.close()
    with pytest.raises(OSError):
        await asyncio.open_connection("127.0.0.1", running.web_port)


@pytest.mark.parametrize("kind", ["master", "worker"])
@pytest.mark.parametrize(
    ("options", "size", "status"),
    [("", 9000, 400), ("-Dspark.ui.requestHeaderSize=16k", 9000, 200), ("-Dspark.ui.requestHeaderSize=128k", 130_000, 200)],
)
async def test_request_header_size_admits_a_large_cookie(kind: str, options: str, size: int, status: int) -> None:
    environ = {"SPARK_DAEMON_JAVA_OPTS": options}
    arguments = ["-h", "127.0.0.1", "--webui-port", "0"]
    loaded = (
        load_master_settings(arguments, environ)
        if kind == "master"
        else load_worker_settings([*arguments, "spark://127.0.0.1:7077"], environ)
    )
    daemon: Any = FakeMaster() if kind == "master" else FakeWorker()
    daemon.settings = replace(daemon.settings, web=loaded.web)
    async with serving(daemon) as client:
        assert (await client.web("/livez", headers={"Cookie": "session=" + "a" * size})).status == status
