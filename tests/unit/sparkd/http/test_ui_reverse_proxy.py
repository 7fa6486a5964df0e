"""With spark.ui.reverseProxy, the leader proxies the web UIs of workers and applications, and no other address."""

from __future__ import annotations

import asyncio
import dataclasses

import aiohttp
import pytest
from aiohttp import web
from support.daemons.ui_harness import FakeMaster, FakeWorker, UiHarness, serve
from support.daemons.ui_reading import ui_session
from support.polling import DEADLINE_S

from sparkd.config.loader import load_master_settings, load_worker_settings
from sparkd.core import events
from sparkd.core.effects import Answer
from sparkd.core.states import MasterStatus
from sparkd.core.values import ApplicationDescription, WorkerInfo
from sparkd.http.proxy.reverse_proxy import ReverseProxy, rewrite_redirect_location
from sparkd.settings import MasterSettings, RestSettings, WebSettings

WORKER = "worker-20261121090000-127.0.0.1-41000"


def master(harness: UiHarness, proxy: str | None = "") -> FakeMaster:
    return FakeMaster(harness, settings=MasterSettings("127.0.0.1", web=WebSettings(proxy=proxy), rest=RestSettings(open_to_all=True)))


def application(harness: UiHarness, address: str, web_ui: str) -> str:
    asked = events.RegisterApplication(1, ApplicationDescription("a", "anna", address, 1, web_ui=web_ui))
    return next(effect.id for effect in harness.handle(asked).effects if isinstance(effect, Answer))


async def test_a_workers_pages_are_shown() -> None:
    harness = UiHarness()
    async with ui_session(master(harness)) as (session, served):
        worker = await serve(FakeWorker())
        harness.handle(events.WorkerRegistered(WorkerInfo(WORKER, "127.0.0.1", 41000, 8, 15360, worker.url)))
        async with session.get(f"{served.url}/") as answer:
            overview = await answer.text()
        assert f'href="/proxy/{WORKER}/"' in overview and worker.url not in overview
        async with session.get(f"{served.url}/proxy/{WORKER}") as answer:  # A path without a trailing slash is redirected.
            page = await answer.text()
            assert answer.status == 200 and str(answer.url) == f"{served.url}/proxy/{WORKER}/" and "nightly import" in page
        query = "driverId=driver-20261121093000-0007&attempt=2&logType=stdout&byteLength=20"
        async with session.get(f"{served.url}/proxy/{WORKER}/logPage?{query}") as answer:
            assert (
                str(answer.url).startswith(f"{served.url}/proxy/{WORKER}/logPage/?driverId=")
                and "line 19999 of a log" in await answer.text()
            )
        await worker.close()
        async with session.get(f"{served.url}/proxy/{WORKER}/") as answer:
            assert answer.status == 502 and "is not responding" in await answer.text()


@pytest.mark.parametrize(("host", "public"), [("127.0.0.1", "127.0.0.2"), ("127.0.0.2", "127.0.0.1")])
async def test_worker_is_reached_at_its_rpc_host_or_its_registered_url(host: str, public: str) -> None:
    harness = UiHarness()
    async with ui_session(master(harness)) as (session, served):
        worker = await serve(FakeWorker())
        harness.handle(events.WorkerRegistered(WorkerInfo(WORKER, host, 41000, 8, 15360, worker.url.replace("127.0.0.1", public))))
        async with session.get(f"{served.url}/proxy/{WORKER}/") as answer:
            assert answer.status == 200 and "nightly import" in await answer.text()
        await worker.close()


@pytest.mark.parametrize(
    ("address", "web_ui", "expected"),
    [("[::1]:5000", "http://public:4040", "http://[::1]:4040"), ("Node_1:5000", "https://[::1]:4440/x", "https://node_1:4440")],
)
def test_target_combines_the_driver_host_with_the_web_ui_port(address: str, web_ui: str, expected: str) -> None:
    harness = UiHarness()
    assert ReverseProxy(master(harness)).first_upstream_origin(application(harness, address, web_ui)) == expected


@pytest.mark.parametrize("web_ui", ["", "file:///x", "http://host:port"])
def test_application_without_a_valid_url_has_no_target(web_ui: str) -> None:
    harness = UiHarness()
    with pytest.raises(LookupError, match="has no web UI"):
        ReverseProxy(master(harness)).first_upstream_origin(application(harness, "127.0.0.1:5000", web_ui))


@pytest.mark.parametrize("host", ["127.0.0.1:8080", "gateway.example.org"])
async def test_kill_form_is_accepted_from_the_public_url_only(host: str) -> None:
    harness = UiHarness()
    async with ui_session(master(harness, "https://gateway.example.org:443/spark")) as (session, served):
        form = {"id": application(harness, "127.0.0.1:5000", ""), "terminate": "true"}
        for origin, status in (("https://other.example.org", 403), ("null", 403), ("https://gateway.example.org", 303)):
            headers = {"Origin": origin, "Host": host}
            async with session.post(f"{served.url}/app/kill/", data=form, headers=headers, allow_redirects=False) as answer:
                assert answer.status == status


@pytest.mark.parametrize("front", ["", "/spark", "http://gateway.example.org:9000/spark"])
@pytest.mark.parametrize("public", ["127.0.0.1", "driver.public.invalid"])
async def test_application_ui_is_proxied_only_on_the_driver_host(front: str, public: str) -> None:
    harness = UiHarness()
    got: list[web.Request] = []

    async def page(request: web.Request) -> web.Response:
        got.append(request)
        if request.path == "/":
            return web.Response(status=302, headers={"Location": f"http://{request.host}/jobs/", "Set-Cookie": "a=b"})
        return web.Response(text=f"{request.method} {request.raw_path} {await request.text()}")

    async with ui_session(master(harness, front)) as (session, served):
        app = web.Application()
        app.router.add_route("*", "/{path:.*}", page)
        runner = web.AppRunner(app)
        await runner.setup()
        await web.TCPSite(runner, "127.0.0.1", 0).start()
        port = runner.addresses[0][1]
        own = application(harness, "127.0.0.1:5000", f"http://{public}:{port}")
        foreign = application(harness, "127.0.0.2:5000", f"http://127.0.0.1:{port}")
        hush = {"Cookie": "session=hush", "Authorization": "Bearer hush"}
        async with session.get(f"{served.url}/proxy/{own}/", allow_redirects=False, headers=hush) as answer:
            assert answer.status == 302 and answer.headers["Location"] == f"{front}/proxy/{own}/jobs/"
            assert "Set-Cookie" not in answer.headers
        assert not {"Cookie", "Authorization"} & set(got[0].headers)
        async with session.post(f"{served.url}/proxy/{own}/stages/kill/?id=1%262", data="x=1") as answer:
            assert await answer.text() == "POST /stages/kill/?id=1%262 x=1"
        async with session.post(f"{served.url}/proxy/{own}/stages/kill/", headers={"Origin": "http://evil.example"}) as answer:
            assert answer.status == 403
        asked = len(got)
        async with session.get(f"{served.url}/proxy/{foreign}/") as answer:
            assert answer.status == 502 and f"127.0.0.2:{port}" in await answer.text()
        for other in ("worker-none", f"127.0.0.1:{port}", "http:%2F%2F127.0.0.1"):
            async with session.get(f"{served.url}/proxy/{other}/") as answer:
                assert answer.status == 404
        assert len(got) == asked
        await runner.cleanup()


async def test_open_streams_do_not_block_requests_and_truncation_is_propagated() -> None:
    harness, over = UiHarness(), asyncio.Event()

    async def page(request: web.Request) -> web.StreamResponse:
        answer = web.StreamResponse()
        await answer.prepare(request)
        await answer.write(b"begun")
        if request.path == "/live":
            await over.wait()
        assert request.transport is not None
        request.transport.abort()
        return answer

    async with ui_session(master(harness)) as (_, served):
        app = web.Application()
        app.router.add_get("/{path:.*}", page)
        runner = web.AppRunner(app)
        await runner.setup()
        await web.TCPSite(runner, "127.0.0.1", 0).start()
        url = f"{served.url}/proxy/{application(harness, '127.0.0.1:5000', f'http://127.0.0.1:{runner.addresses[0][1]}')}"
        async with aiohttp.ClientSession(connector=aiohttp.TCPConnector(limit=0)) as session, asyncio.timeout(DEADLINE_S):
            open_ = [await session.get(f"{url}/live") for _ in range(101)]
            async with session.get(f"{url}/broken") as answer:
                assert await answer.content.readany() == b"begun"
                with pytest.raises(aiohttp.ClientPayloadError):
                    assert await answer.content.read() == b""
            over.set()
            for one in open_:
                one.close()
        await runner.cleanup()


async def test_proxy_is_disabled_by_default_and_on_a_standby() -> None:
    for daemon in (master(UiHarness(), None), dataclasses.replace(master(UiHarness()), reported_status=MasterStatus.STANDBY)):
        async with ui_session(daemon) as (session, served), session.get(f"{served.url}/proxy/{WORKER}/") as answer:
            assert answer.status == 404


@pytest.mark.parametrize(
    ("location", "expected"),
    [
        ("http://w:1/a?b", "/proxy/i/a?b"),
        ("/a", "/proxy/i/a"),
        ("/proxy/i/a", "/proxy/i/a"),
        ("a/", "a/"),
        ("https://elsewhere/x", "https://elsewhere/x"),
        ("//elsewhere/x", "//elsewhere/x"),
    ],
)
def test_redirects_stay_below_the_proxy(location: str, expected: str) -> None:
    assert rewrite_redirect_location(location, "http://w:1", "/proxy/i") == expected


@pytest.mark.parametrize("location", ["http://w:1/a", "/a", "/proxy/i/a", "http://w:1/spark/proxy/i/a", "https://front/spark/proxy/i/a"])
def test_redirects_get_the_public_url_exactly_once(location: str) -> None:
    assert rewrite_redirect_location(location, "http://w:1", "https://front/spark/proxy/i") == "https://front/spark/proxy/i/a"


@pytest.mark.parametrize(("text", "expected"), [("/spark/", "/spark"), ("/", "")])
def test_public_url_can_be_a_path(text: str, expected: str) -> None:
    environ = {"SPARK_DAEMON_JAVA_OPTS": f"-Dspark.ui.reverseProxy=true -Dspark.ui.reverseProxyUrl={text}"}
    assert load_master_settings(["-h", "127.0.0.1"], environ).web.proxy == expected


def test_settings() -> None:
    on = {"SPARK_DAEMON_JAVA_OPTS": "-Dspark.ui.reverseProxy=true"}
    front = {"SPARK_DAEMON_JAVA_OPTS": "-Dspark.ui.reverseProxy=true -Dspark.ui.reverseProxyUrl=https://front/spark/"}
    assert [load_master_settings(["-h", "127.0.0.1"], environ).web.proxy for environ in ({}, on, front)] == [
        None,
        "",
        "https://front/spark",
    ]
    web_settings = load_worker_settings(["spark://127.0.0.1:7077"], front).web
    assert web_settings.page_of("http://w:8081", "worker-1") == "https://front/spark/proxy/worker-1"
    assert WebSettings().page_of("http://w:8081", "worker-1") == "http://w:8081"
