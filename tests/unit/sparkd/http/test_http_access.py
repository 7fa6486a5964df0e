"""With TLS and a users file, every route of a master needs a role, and a worker needs a client certificate."""

from __future__ import annotations

import asyncio
import contextlib
import logging
import re
import resource
import socket
import threading
import time
from pathlib import Path

import aiohttp
import pytest
from aiohttp import web
from support.certificates import Authority
from support.daemons.http_fakes import Client, FakeMaster, FakeWorker, serving
from support.daemons.secure_web import PASSWORDS, SecureWeb, basic, bearer, user_line
from support.polling import DEADLINE_S

from sparkd.core.values import DriverDescription
from sparkd.http import api, connections, server
from sparkd.http.security import users
from sparkd.http.security.access import request_identity
from sparkd.http.security.auth import Identity, Role
from sparkd.http.security.users import TooManyLogins, Users
from sparkd.http.ui.formatting import format_redacted_command

OPEN = {"/livez", "/readyz", "/leader", "/standby", "/live/leader", "/v1/submissions/readyz", "/login"}
#: Spark's REST protocol is served by one catch-all route.
SPARK_REST = [("POST", f"/v1/submissions/{action}") for action in ("kill/x", "killall", "clear")]
SPARK_REST += [("GET", "/v1/submissions/status/x"), ("GET", "/v1/submissions/readyz")]


@pytest.fixture
def secure(tmp_path: Path) -> SecureWeb:
    return SecureWeb(tmp_path)


def routes(client: Client, server_index: int) -> list[tuple[str, str]]:
    """Return a method and a path for each route of a running server, and for a path without a route."""
    found = [("GET", "/no/route"), ("DELETE", "/livez")]
    for route in client.running._runners[server_index].app.router.routes():
        path = re.sub(r"\{\w+\}", "x", route.resource.canonical)
        found += [(method, path) for method in (("GET", "POST", "PUT") if route.method == "*" else (route.method,))]
    return found


async def status(client: Client, port: int, method: str, path: str, **more: object) -> int:
    """Return a response's status without reading its body, which may be an endless event stream."""
    url = f"https://127.0.0.1:{port}{path}"
    async with client.session.request(method, url, allow_redirects=False, **{"ssl": client.tls, **more}) as response:
        return response.status


@pytest.mark.parametrize(
    ("headers", "role"),
    [
        ({}, None),
        (basic("vera", "wrong"), None),
        (basic("unknown", PASSWORDS["otto"]), None),
        ({"Authorization": "Basic ???"}, None),
        (basic("vera"), "viewer"),
        (bearer(role="viewer"), "viewer"),
        (basic("otto"), "operator"),
        (bearer(role="operator"), "operator"),
        (bearer(), "operator"),
        (bearer(role="admin"), "operator"),
        (bearer(role=["etl"]), "operator"),
        (bearer(role=None), "operator"),
    ],
)
async def test_every_route_of_a_master(
    secure: SecureWeb, headers: dict[str, str], role: str | None, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(users, "FREE_GUESSES", 1000)
    async with serving(FakeMaster(secure.master("https://127.0.0.1:1")), secure.context()) as client:
        table = [(client.running.web_port, *route) for route in routes(client, 0)]
        table += [(client.running.rest_port, *route) for route in routes(client, 1) + SPARK_REST]
        assert {"/metrics", "/driver/kill/", "/proxy/x/x", "/history-server/x", "/sparkd/v1/drivers"} <= {path for *_, path in table}
        for port, method, path in table:
            if method == "POST" and path in ("/login", "/logout"):
                continue  # test_http_sessions.py covers these forms.
            reads = method in ("GET", "HEAD")
            expected = None if reads and path in OPEN else 401 if role is None else 403 if role == "viewer" and not reads else None
            if (method, path) == ("POST", "/sparkd/v1/uploads"):
                expected = expected or 403  # Only the leader may send this request.
            found = await status(client, port, method, path, headers=headers)
            assert (found if found in (401, 403, 500) else None) == expected, (method, path)


async def test_every_route_of_a_worker(secure: SecureWeb, tmp_path: Path) -> None:
    master = secure.context(secure.master_key)
    async with serving(FakeWorker(secure.worker()), secure.context()) as client:
        port = client.running.web_port
        for method, path in routes(client, 0):
            is_open = method != "DELETE" and path in ("/livez", "/readyz")
            assert await status(client, port, method, path, headers=bearer()) == (200 if is_open else 403), path
            needs_secret = (method, path) == ("GET", "/files")
            found = await status(client, port, method, path, ssl=master)
            assert found == 403 if needs_secret else found not in (401, 403, 500), path
        for key_file in (secure.host_key, Authority(tmp_path, "other-ca").issue("other")):
            with pytest.raises(aiohttp.ClientError):
                await client.web("/json/", ssl=secure.context(key_file))
        metrics = (await client.web("/metrics", ssl=master)).body.decode()
        expiry_s = float(re.findall(r"^sparkd_certificate_expiry_seconds (.+)", metrics, re.MULTILINE)[0])
        assert round((expiry_s - time.time()) / 86400) == 30


async def test_new_route_is_protected_and_can_read_the_name(secure: SecureWeb, monkeypatch: pytest.MonkeyPatch) -> None:
    async def name(request: web.Request) -> web.Response:
        return web.json_response(request_identity(request).name)

    monkeypatch.setattr(api, "add_master_api_routes", lambda app, _: app.router.add_get("/name", name))
    async with serving(FakeMaster(secure.master()), secure.context()) as client:
        assert (await client.rest("/name")).status == 401
        names = [(await client.rest("/name", headers=headers)).json for headers in (basic("vera"), bearer(sub="airflow"), bearer(sub=7))]
        assert names == ["vera", "airflow", ""]


@pytest.mark.parametrize("sender", [{"Origin": "https://other.example.org"}, {"Origin": "null"}, {"Sec-Fetch-Site": "same-site"}])
async def test_another_site_cannot_use_a_saved_password(secure: SecureWeb, sender: dict[str, str]) -> None:
    async with serving(FakeMaster(secure.master()), secure.context()) as client:
        headers = basic("otto") | sender
        assert (await client.web("/driver/kill/", "POST", headers=headers)).status == 403
        assert (await client.web("/proxy/x/jobs/job/kill/?id=1", headers=headers)).status == 403
        assert (await client.rest("/v1/submissions/killall", "POST", headers=headers)).status == 403
        assert (await client.web("/", headers=headers)).status == 200


async def test_cached_page_has_kill_buttons_only_for_operators(secure: SecureWeb) -> None:
    master = FakeMaster(secure.master())
    async with serving(master, secure.context()) as client:
        await master.submit(DriverDescription(kind="command", argv=("true",)))
        for name in ("otto", "vera", "otto"):
            assert (b"driver/kill/" in (await client.web("/", headers=basic(name))).body) == (name == "otto")


async def test_plain_http_gets_a_redirect_or_an_error(secure: SecureWeb) -> None:
    master = FakeMaster(secure.master())
    async with serving(master) as client:
        reply = await client.web("/app/?appId=a")
        assert (reply.status, reply.headers["Location"]) == (307, f"https://127.0.0.1:{client.running.web_port}/app/?appId=a")
        assert (await client.web("/leader")).status == 400
        reply = await client.rest("/sparkd/v1/drivers", "POST", json={"description": {"kind": "command", "argv": ["a"]}}, headers=bearer())
        assert reply.status == 400 and "requires TLS" in reply.json["error"] and not master.submitted


async def test_rest_error_advises_https_on_a_tls_port(secure: SecureWeb) -> None:
    async with serving(FakeMaster(secure.master()), secure.context()) as client:
        assert "through https://[host]" in (await client.rest("/", headers=bearer())).json["message"]


async def test_unreachable_history_server_is_logged_with_a_quoted_name(secure: SecureWeb, caplog: pytest.LogCaptureFixture) -> None:
    with socket.socket() as reserved, caplog.at_level(logging.INFO):
        reserved.bind(("127.0.0.1", 0))
        async with serving(FakeMaster(secure.master(f"https://127.0.0.1:{reserved.getsockname()[1]}")), secure.context()) as client:
            assert (await client.web("/history-server/", headers=bearer())).status == 502
    assert 'owner="The history server"' in caplog.text


async def test_large_body_waits_for_the_password_check(secure: SecureWeb) -> None:
    master = FakeMaster(secure.master())
    body = {"description": {"kind": "command", "argv": ["a", "line\n" * 20_000]}}
    async with serving(master, secure.context()) as client:
        for password, status in (("wrong", 401), ("", 200), ("", 200)):
            assert (await client.rest("/sparkd/v1/drivers", "POST", json=body, headers=basic("otto", password))).status == status


@pytest.mark.extra
async def test_hundreds_of_users_on_one_address_connect_at_once(secure: SecureWeb, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("sparkd.http.tls_listener.TIMEOUT_S", 3600.0)
    monkeypatch.setattr(server, "IDLE_S", 3600.0)
    soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (hard, hard))
    try:
        async with serving(FakeMaster(secure.master()), secure.context()) as client:
            url = f"https://127.0.0.1:{client.running.web_port}/json/"
            connector = aiohttp.TCPConnector(limit=0, ssl=secure.context())
            no_timeout = aiohttp.ClientTimeout()  # On a busy machine, the handshakes can exceed aiohttp's default of 30 seconds.
            async with aiohttp.ClientSession(connector=connector, headers=bearer(), timeout=no_timeout) as session:
                assert {reply.status for reply in await asyncio.gather(*(session.head(url) for _ in range(400)))} == {200}
    finally:
        resource.setrlimit(resource.RLIMIT_NOFILE, (soft, hard))


async def test_silent_connections_do_not_lock_out_clients(secure: SecureWeb, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(connections, "UNAUTHENTICATED_LIMIT", 3)
    monkeypatch.setattr(server, "WEB_CONNECTIONS", 3)
    async with serving(FakeMaster(secure.master()), secure.context()) as client:
        silent = [await asyncio.open_connection("127.0.0.1", client.running.web_port) for _ in range(3)]
        silent[1][1].write(b"\x16")
        assert (await client.web("/livez")).status == 200
        assert await silent[0][0].read() == b""
        for _, writer in silent:
            writer.close()


@pytest.mark.parametrize("evicted", [False, True], ids=["busy", "evicted"])
async def test_tls_connection_over_the_limit_is_closed_without_the_clients_confirmation(
    secure: SecureWeb, monkeypatch: pytest.MonkeyPatch, evicted: bool
) -> None:
    monkeypatch.setattr(server, "WEB_CONNECTIONS", 1)
    monkeypatch.setattr(connections, "UNAUTHENTICATED_LIMIT", 2)
    monkeypatch.setattr(connections, "FRESH_S", 0.0 if evicted else 3600.0)
    monkeypatch.setattr("sparkd.http.tls_listener.TIMEOUT_S", 3600.0)

    sent = f"HEAD /json/ HTTP/1.1\r\nHost: master\r\nAuthorization: {bearer()['Authorization']}\r\n\r\n".encode()

    def check(port: int) -> None:
        def connect() -> socket.socket:
            return secure.context().wrap_socket(socket.create_connection(("127.0.0.1", port), DEADLINE_S), server_hostname="127.0.0.1")

        with connect() as first:
            first.sendall(sent)
            assert first.recv(4096).startswith(b"HTTP/1.1 200")
            first.setsockopt(socket.IPPROTO_TCP, socket.TCP_QUICKACK, 1)  # A connection is idle once its response is acknowledged.
            with connect() as second, contextlib.ExitStack() as newer:
                closed = first if evicted else second
                second.sendall(sent)
                assert second.recv(4096).startswith(b"HTTP/1.1 200" if evicted else b"HTTP/1.1 503")
                if not evicted:  # The rejected connection still counts as unauthenticated, so newer connections evict it.
                    for _ in range(2):
                        newer.enter_context(socket.create_connection(("127.0.0.1", port)))
                assert closed.recv(4096) == b""
                # Read below the TLS layer, which reports the end of the stream while the TCP connection is still open.
                with socket.fromfd(closed.fileno(), socket.AF_INET, socket.SOCK_STREAM) as raw:
                    raw.settimeout(DEADLINE_S)
                    while raw.recv(4096):
                        pass

    async with serving(FakeMaster(secure.master()), secure.context()) as client:
        await asyncio.to_thread(check, client.running.web_port)


def test_unreadable_key_file_is_named(secure: SecureWeb) -> None:
    secure.master_key.write_text("not a key")
    with pytest.raises(server.CannotListen, match=r"spark\.sparkd\.web\.tls\.keyFile"):
        asyncio.run(server.start_master_servers(FakeMaster(secure.master())))


class TestUsers:
    def test_changes_of_the_file_apply_to_cached_logins(self, secure: SecureWeb, caplog: pytest.LogCaptureFixture) -> None:
        async def check() -> None:
            known, old, new = Users(secure.users), PASSWORDS["otto"].encode(), "long " * 20
            assert await known.login("otto", old, "a") == Identity("otto", Role.OPERATOR)
            secure.users.write_text("# comment\n\nanna:plain-password:viewer\n" + user_line("otto", new, "viewer").replace("$2b$", "$2y$"))
            assert await known.login("otto", old, "a") is None
            assert await known.login("otto", new.encode(), "a") == Identity("otto", Role.VIEWER)
            secure.users.unlink()
            assert await known.login("otto", new.encode(), "a") is None

        with caplog.at_level(logging.ERROR):
            asyncio.run(check())
        assert "line=3" in caplog.text and "users_file_unreadable" in caplog.text and "plain-password" not in caplog.text

    def test_only_correct_passwords_skip_bcrypt(self, secure: SecureWeb, monkeypatch: pytest.MonkeyPatch) -> None:
        threads, matches = [], users._password_matches_hash
        monkeypatch.setattr(
            users, "_password_matches_hash", lambda *arguments: threads.append(threading.current_thread()) or matches(*arguments)
        )

        async def check() -> None:
            known, password = Users(secure.users), PASSWORDS["otto"].encode()
            assert all(await asyncio.gather(*(known.login("otto", password, "a") for _ in range(10))))
            assert await known.login("otto", password, "a") and len(threads) == 1
            for name in ("otto", "unknown", "otto", "unknown"):
                assert await known.login(name, b"wrong\0", "a") is None
            assert len(threads) == 5 and threading.current_thread() not in threads

        asyncio.run(check())

    def test_full_queue_rejects_new_logins_only(self, secure: SecureWeb, monkeypatch: pytest.MonkeyPatch) -> None:
        async def check() -> None:
            known, password, release = Users(secure.users), PASSWORDS["otto"].encode(), threading.Event()
            await known.login("otto", password, "office")
            monkeypatch.setattr(users, "_password_matches_hash", lambda *_: not release.wait(20))
            addresses = [str(number // users.PENDING_LIMIT_PER_ADDRESS) for number in range(users.PENDING_LIMIT)]
            queued = [asyncio.create_task(known.login(f"user{number}", b"wrong", address)) for number, address in enumerate(addresses)]
            await asyncio.sleep(0)
            for address in ("0", "new"):
                with pytest.raises(TooManyLogins):
                    await known.login("otto", password, address)
            assert await known.login("otto", password, "office")
            release.set()
            assert not any(await asyncio.gather(*queued))
            assert await known.login("otto", b"wrong", "0") is None

        asyncio.run(check())


@pytest.mark.parametrize(
    "argument",
    [
        "--conf=spark.authenticate.secret=hunter2",
        "-Da=b -Dspark.authenticate.secret=hunter2 -Dc=d",
        "A=b spark-submit --conf spark.authenticate.secret='a hunter2' app.py",
        "A=b _SPARK_AUTH_SECRET=hunter2 java",
    ],
)
def test_spark_secret_inside_an_argument_is_redacted(argument: str) -> None:
    assert "hunter2" not in format_redacted_command(("sh", argument))
