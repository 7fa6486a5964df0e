"""With TLS, the leader proxies workers, applications and the history server with its own certificate."""

from __future__ import annotations

import contextlib
import dataclasses
import ssl
from collections.abc import AsyncIterator
from pathlib import Path

import pytest
from aiohttp import web
from support.certificates import Authority
from support.daemons.http_fakes import WORKER, FakeMaster, FakeWorker, serving
from support.daemons.secure_web import SecureWeb, basic

from sparkd.core import events
from sparkd.core.values import ApplicationDescription
from sparkd.http.proxy.isolation import add_isolation_headers, is_redirect_within_prefix
from sparkd.http.security.access import required_role
from sparkd.http.security.auth import Role
from sparkd.http.server import start_worker_server
from sparkd.util.tls import server_context


@pytest.fixture
def secure(tmp_path: Path) -> SecureWeb:
    return SecureWeb(tmp_path)


@contextlib.asynccontextmanager
async def spark_ui(key_file: Path, ca_file: Path) -> AsyncIterator[tuple[str, str]]:
    """Serve a web UI that requires a client certificate and echoes requests. Yield the URLs of its HTTP and HTTPS ports."""

    async def handle(request: web.BaseRequest) -> web.Response:
        if not request.secure:
            raise web.HTTPFound(f"https://public.invalid:{runner.addresses[1][1]}{request.path_qs}")
        if request.path == "/":
            raise web.HTTPFound(f"https://{request.host}/jobs/")
        echo = {"path": request.raw_path, "headers": dict(request.headers), "body": await request.text()}
        return web.json_response(echo, headers={"WWW-Authenticate": "Basic", "Service-Worker-Allowed": "/"})

    context = server_context(key_file, ca_file)
    context.verify_mode = ssl.CERT_REQUIRED
    runner = web.ServerRunner(web.Server(handle))
    await runner.setup()
    for tls in (None, context):
        await web.TCPSite(runner, "127.0.0.1", 0, ssl_context=tls).start()
    try:
        yield f"http://127.0.0.1:{runner.addresses[0][1]}", f"https://127.0.0.1:{runner.addresses[1][1]}"
    finally:
        await runner.cleanup()


def register(master: FakeMaster, web_ui: str) -> str:
    return master.handle(events.RegisterApplication(1, ApplicationDescription("a", "anna", "127.0.0.1:5000", 1, web_ui=web_ui))).id


@pytest.mark.parametrize(("host", "status"), [("127.0.0.1", 200), ("other.example.org", 502)])
async def test_worker_needs_a_certificate_for_its_host(secure: SecureWeb, host: str, status: int) -> None:
    master, secure.host_key = FakeMaster(secure.master()), secure.ca.issue("worker", [host], client=False)
    async with serving(master, secure.context()) as client:
        worker = await start_worker_server(FakeWorker(secure.worker()))
        master.handle(events.WorkerRegistered(dataclasses.replace(WORKER, web_ui=f"https://127.0.0.1:{worker.web_port}")))
        reply = await client.web(f"/proxy/{WORKER.id}/json/", headers=basic("vera"))
        assert reply.status == status and (b"worker-1" if status == 200 else b"invalid certificate") in reply.body
        await worker.close()


@pytest.mark.parametrize("registered", [0, 1], ids=["http", "https"])
async def test_application_gets_the_certificate_but_no_credentials(secure: SecureWeb, registered: int) -> None:
    master = FakeMaster(secure.master())
    async with (
        serving(master, secure.context()) as client,
        spark_ui(secure.ca.issue("laptop", ["laptop"], client=False), secure.ca.file) as urls,
    ):
        prefix = f"/proxy/{register(master, urls[registered])}"
        reply = await client.web(f"{prefix}/jobs/?id=%31", headers=basic("vera") | {"Cookie": "a=b", "x-forwarded-context": "/x"})
        sent = {name.lower(): value for name, value in reply.json["headers"].items()}
        assert (reply.json["path"], sent["x-forwarded-context"]) == ("/jobs/?id=%31", prefix)
        assert not {"authorization", "cookie"} & set(sent)
        assert "WWW-Authenticate" not in reply.headers and "Service-Worker-Allowed" not in reply.headers
        assert (await client.web(f"{prefix}/", headers=basic("vera"))).headers["Location"] == f"{prefix}/jobs/"
        assert (await client.web(f"{prefix}/jobs/job/%6bill/?id=1", headers=basic("vera"))).status == 403
        assert (await client.web(f"{prefix}/jobs/job/kill/", "POST", data="id=1", headers=basic("otto"))).json["body"] == "id=1"


async def test_application_with_another_ca_is_rejected(secure: SecureWeb, tmp_path: Path) -> None:
    master = FakeMaster(secure.master())
    async with (
        serving(master, secure.context()) as client,
        spark_ui(Authority(tmp_path, "other-ca").issue("other"), secure.ca.file) as urls,
    ):
        reply = await client.web(f"/proxy/{register(master, urls[1])}/jobs/", headers=basic("vera"))
        assert reply.status == 502 and b"invalid certificate" in reply.body


async def test_history_server_is_proxied_and_linked(secure: SecureWeb) -> None:
    master = FakeMaster(secure.master("https://127.0.0.1:1"))
    async with serving(master, secure.context()) as client, spark_ui(secure.host_key, secure.ca.file) as urls:
        master.settings = secure.master(urls[1])
        app_id = register(master, "")
        master.handle(events.UnregisterApplication(app_id))
        page = await client.web(f"/app/?appId={app_id}", headers=basic("vera"))
        assert f'href="/history-server/history/{app_id}/stages/"' in page.body.decode()
        assert (await client.web("/history-server/history/a/?b=c", headers=basic("vera"))).json["path"] == "/history/a/?b=c"
        assert (await client.web("/history-server/", headers=basic("vera"))).headers["Location"] == "/history-server/jobs/"


@pytest.mark.parametrize(
    "path",
    [
        "job/kill",
        "job/kill/",
        "job/KILL/",
        "job//kill",
        "job/%6Bill",
        "job%2fkill",
        "job/%256bill",
        "job/%u006bill",
        "job/kill;a",
        "job\\kill",
    ],
)
def test_every_spelling_of_a_kill_path_needs_an_operator(path: str) -> None:
    for prefix in ("/proxy/app-1", "/%70roxy/app-1", "/history-server"):
        assert required_role("GET", f"{prefix}/jobs/{path}", ()) is Role.OPERATOR


@pytest.mark.parametrize("path", ["worker-1-skill.example.org-7078/logPage/", "worker-1-%5B%3A%3A1%5D-7078/", "app-1/static/d3.min.js"])
def test_ordinary_proxied_paths_need_a_viewer(path: str) -> None:
    assert required_role("GET", f"/proxy/{path}", ()) is Role.VIEWER


def test_redirects_must_stay_below_the_prefix() -> None:
    inside = ["/proxy/a/jobs/", "logPage/?next=../x:y", "?page=2"]
    outside = ["/proxy/ab/", "/proxy/a/../b/", "/proxy/a/%2e%2E/", "../b", "//host/", "https://host/", "\\json", " /json", "https:json"]
    assert [location for location in inside + outside if is_redirect_within_prefix(location, "/proxy/a")] == inside


@pytest.mark.parametrize("name", ["Content-Security-Policy", "content-security-policy-report-only"])
def test_a_proxied_page_cannot_make_the_browser_send_reports(name: str) -> None:
    policy = "report-uri /a; img-src 'none';\tREPORT-TO b, report-uri /c /d;report-uri /e, script-src 'self'"
    headers = add_isolation_headers({name: policy, "Reporting-Endpoints": 'b="/driver/kill/"'}, "/proxy/app-1")
    assert headers[:-2] == [(name, "; img-src 'none';,;, script-src 'self'")]
