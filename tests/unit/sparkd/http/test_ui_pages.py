"""Tests the web UI over loopback: page content, escaping, form protection, paging and live updates."""

from __future__ import annotations

import asyncio
import dataclasses
import json
from dataclasses import replace
from html.parser import HTMLParser
from typing import Any

import aiohttp
import pytest
from aiohttp import web
from support.daemons.ui_harness import SPARK83, FakeMaster, FakeStatusApi, FakeWorker, UiHarness, busy_cluster
from support.daemons.ui_reading import ui_session
from support.polling import DEADLINE_S

from sparkd.coordination.api import SetAside
from sparkd.core import events
from sparkd.core.effects import Answer
from sparkd.core.states import MasterStatus
from sparkd.core.values import ApplicationDescription, DriverDescription, ResourceProfile, WorkerInfo
from sparkd.http import live
from sparkd.http.interfaces import NotDurable
from sparkd.http.json_pages import worker_state_json
from sparkd.http.log_relay import Tail
from sparkd.http.ui import views as ui_views

EVIL = "<script>alert('x')</script>\"'><img src=x onerror=alert(1)>"


@pytest.fixture(autouse=True)
def unreachable_workers(monkeypatch: pytest.MonkeyPatch) -> None:
    """Keep the page of a failed driver from connecting to the made-up hosts of the simulated workers."""

    async def stderr_tail(*_: object) -> Tail:
        return Tail(problem="The worker is unreachable.")

    monkeypatch.setattr("sparkd.http.ui.master_pages.fetch_stderr_tail", stderr_tail)


def get(daemon: FakeMaster | FakeWorker, path: str) -> tuple[int, str, dict[str, str]]:
    """Return status, text and headers of one page."""

    async def send() -> tuple[int, str, dict[str, str]]:
        async with ui_session(daemon) as (session, served), session.get(served.url + path, allow_redirects=False) as answer:
            return answer.status, await answer.text(), dict(answer.headers)

    return asyncio.run(send())


def post(daemon: FakeMaster, path: str, data: dict[str, str], headers: dict[str, str] | None = None) -> tuple[int, str, dict[str, str]]:
    """Post a form and return the status, text and headers. The header value "own" stands for the daemon's URL."""

    async def send() -> tuple[int, str, dict[str, str]]:
        async with ui_session(daemon) as (session, served):
            sent = {name: served.url if value == "own" else value for name, value in (headers or {}).items()}
            async with session.post(served.url + path, data=data, headers=sent, allow_redirects=False) as answer:
                return answer.status, await answer.text(), dict(answer.headers)

    return asyncio.run(send())


class Outline(HTMLParser):
    """Collects a page's HTML elements and checks that they are properly nested."""

    VOID = frozenset(("meta", "link", "input", "rect", "path", "img", "br"))

    def __init__(self, text: str) -> None:
        super().__init__()
        self.elements: list[tuple[str, dict[str, str | None]]] = []
        self.open: list[str] = []
        self.feed(text)

    def handle_starttag(self, tag: str, attrs: list[tuple[str, str | None]]) -> None:
        self.elements.append((tag, dict(attrs)))
        if tag not in self.VOID:
            self.open.append(tag)

    def handle_startendtag(self, tag: str, attrs: list[tuple[str, str | None]]) -> None:
        self.elements.append((tag, dict(attrs)))

    def handle_endtag(self, tag: str) -> None:
        assert self.open.pop() == tag


def check(text: str) -> Outline:
    """Check the rules for every page: well-formed HTML, no inline scripts or styles, unique ids and accessibility labels."""
    page = Outline(text)
    assert page.open == []
    names = [attributes["id"] for _, attributes in page.elements if "id" in attributes]
    assert len(names) == len(set(names))
    for tag, attributes in page.elements:
        assert "style" not in attributes
        assert tag != "style"
        assert not any(name.startswith("on") for name in attributes)
        if tag == "script":
            assert "static/sparkd.js" in (attributes["src"] or "")
        if tag == "th":
            assert "scope" in attributes
        for name in ("href", "src", "action"):
            assert not (attributes.get(name) or "").lower().startswith("javascript")
        if tag in ("section", "table"):
            assert attributes.get("aria-labelledby") in names
    return page


def paths(harness: UiHarness) -> list[str]:
    cluster = harness.cluster
    drivers = [*cluster.drivers, *cluster.completed_drivers]
    applications = [*cluster.applications, *cluster.completed_applications]
    return (
        ["/", "/?find=spark", "/driver/?driverId=none"]
        + [f"/driver/?driverId={each}" for each in drivers]
        + [f"/app/?appId={each}" for each in applications]
    )


async def test_every_page_of_a_master() -> None:
    harness = busy_cluster()
    daemon = FakeMaster(harness, quarantined=[SetAside("driver", "driver-9", "checksum", "/spark/set-aside/driver/driver-9")])
    async with ui_session(daemon) as (session, served):
        for path in paths(harness):
            async with session.get(served.url + path) as answer:
                assert answer.status == (404 if "none" in path else 200)
                check(await answer.text())


@pytest.mark.parametrize("path", ["/", "/driver/?driverId=x", "/app/?appId=x"])
def test_every_page_of_a_standby_names_the_leader(path: str) -> None:
    status, text, _ = get(FakeMaster(UiHarness(), reported_status=MasterStatus.STANDBY, led_by=SPARK83), path)
    assert status == (200 if path == "/" else 503)
    links = [attributes.get("href") for tag, attributes in check(text).elements if tag == "a"]
    assert SPARK83.web_ui + path in links


def test_a_standby_without_a_leader() -> None:
    _, text, _ = get(FakeMaster(UiHarness(), reported_status=MasterStatus.STANDBY), "/")
    assert "no leader is known" in text


def test_overview_content() -> None:
    _, text, _ = get(
        FakeMaster(busy_cluster(), quarantined=[SetAside("driver", "driver-9", "checksum", "/spark/set-aside/driver/driver-9")]), "/"
    )
    for words in (
        "ALIVE",
        "8589934611",
        "spark://spark82:7077,spark83:7077",
        "http://spark82:6066",
        "big join",
        "No worker is large enough",
    ):
        assert words in text
    for words in ("/spark/set-aside/driver/driver-9", "spark83:2181", "Lease remaining", "./logs/?driverId="):
        assert words in text


def test_master_pages_show_gpus() -> None:
    harness = UiHarness()
    info = WorkerInfo("w1", "h1", 7078, 8, 8192, "http://h1:8081", resources={"gpu": ("0", "1", "2")})
    harness.handle(events.WorkerRegistered(info))
    asked = ApplicationDescription("net", "anna", "a:1", 1, profile=ResourceProfile(0, 1, 512, {"gpu": 2}))
    harness.handle(events.RegisterApplication(1, asked))
    harness.handle(events.SubmitDriver(2, DriverDescription("command", "big", ("true",), resource_amounts={"gpu": 5})))
    harness.handle(events.SubmitDriver(3, DriverDescription("command", "one", ("true",), resource_amounts={"gpu": 1})))
    (app_id,), (big, one) = harness.cluster.applications, harness.cluster.drivers
    for path, words in (
        (
            "/",
            ("3 of 3 gpu allocated", "free: none; allocated: 0, 1, 2", "2 gpu", "It requests 5 gpu; the largest worker has 3 (w1 has 3)."),
        ),
        (f"/app/?appId={app_id}", ("Executor Resources", "gpu: [0, 1]")),
        (f"/driver/?driverId={big}", ("1 GiB, 5 gpu", "the largest worker has 3")),
        (f"/driver/?driverId={one}", ("gpu: [2]",)),
    ):
        status, text, _ = get(FakeMaster(harness), path)
        check(text)
        assert status == 200 and all(word in text for word in words), (path, [word for word in words if word not in text])
    assert "Resources" not in get(FakeMaster(busy_cluster()), "/")[1]


def test_worker_page_shows_gpus() -> None:
    daemon = FakeWorker()
    held = {"gpu": ("1",)}
    daemon.settings = replace(daemon.settings, resources={"gpu": ("0", "1")})
    runs = [replace(report, resources=held) for report in daemon.running_processes()]
    daemon.running_processes = lambda: runs[:1]  # type: ignore[method-assign]
    text = get(daemon, "/")[1]
    assert "1 of 2 gpu allocated" in text and "gpu: [1]" in text
    state = worker_state_json(daemon)
    assert state["resources"] == {"gpu": {"name": "gpu", "addresses": ["0", "1"]}}
    assert state["resourcesused"] == {"gpu": {"name": "gpu", "addresses": ["1"]}}


def test_empty_cluster_shows_example_commands() -> None:
    _, text, _ = get(FakeMaster(UiHarness()), "/")
    assert "sparkd submit -- sleep 60" in text
    assert "sparkd worker spark://spark82:7077,spark83:7077" in text


def test_headers() -> None:
    _, _, headers = get(FakeMaster(UiHarness()), "/")
    policy = headers["Content-Security-Policy"]
    assert "default-src 'none'" in policy
    assert "unsafe" not in policy
    assert policy.endswith("connect-src 'self' http://spark83:8080")
    assert headers["X-Content-Type-Options"] == "nosniff"
    assert headers["Cache-Control"] == "no-store"


async def test_untrusted_values_are_escaped() -> None:
    harness = UiHarness()
    worker_id = harness.worker("spark84")
    worker = harness.cluster.workers[worker_id]
    worker.info = dataclasses.replace(worker.info, host=EVIL)
    driver_id = harness.submit("run", EVIL, name=EVIL)
    harness.submit("run", EVIL, name=EVIL, cores=99)
    app_id = harness.application(EVIL, EVIL)
    daemon = FakeMaster(harness, quarantined=[SetAside("driver", EVIL, EVIL, EVIL)])
    async with ui_session(daemon) as (session, served):
        for path in (
            "/",
            f"/?find={EVIL}",
            f"/driver/?driverId={driver_id}",
            f"/driver/?driverId={EVIL}",
            f"/app/?appId={app_id}",
            f"/app/?appId={EVIL}",
        ):
            async with session.get(
                served.url + path.split("?")[0], params=dict([path.split("?")[1].split("=", 1)]) if "?" in path else None
            ) as answer:
                text = await answer.text()
                assert "<script>alert" not in text
                assert "<img" not in text
                check(text)


def test_secrets_are_on_no_page() -> None:
    harness = UiHarness()
    harness.worker("spark84")
    driver_id = harness.submit("job", "--token", "hidden-1", environment={"PASSWORD": "hidden-2"})
    for path in ("/", f"/driver/?driverId={driver_id}"):
        assert "hidden-" not in get(FakeMaster(harness), path)[1]


def test_a_kill_button_kills() -> None:
    harness = UiHarness()
    harness.worker("spark84")
    driver_id = harness.submit("sleep", "60")
    daemon = FakeMaster(harness)
    status, _, headers = post(daemon, "/driver/kill/", {"id": driver_id, "terminate": "true"}, {"Origin": "own"})
    assert (status, headers["Location"]) == (303, f"../?driverId={driver_id}")
    assert daemon.killed == [("driver", driver_id)]
    assert str(harness.cluster.completed_drivers[driver_id].state) == "KILLED"
    app_id = harness.application("report")
    assert post(daemon, "/app/kill", {"id": app_id, "terminate": "true"})[0] == 303
    assert daemon.killed[-1] == ("app", app_id)


async def test_kill_redirects_to_the_driver_page() -> None:
    harness = UiHarness()
    daemon = FakeMaster(harness)
    driver_ids = [harness.submit("sleep", "60") for _ in range(2)]
    async with ui_session(daemon) as (session, served):
        for path, driver_id in zip(("/driver/kill/", "/driver/kill"), driver_ids, strict=True):
            async with session.post(served.url + path, data={"id": driver_id, "terminate": "true"}) as answer:
                assert answer.status == 200
                assert answer.url.path_qs == f"/driver/?driverId={driver_id}"
                assert "KILLED" in await answer.text()


@pytest.mark.parametrize(
    ("data", "headers", "enabled", "status"),
    [
        ({"terminate": "true"}, {"Origin": "http://evil.example"}, True, 403),
        ({"terminate": "true"}, {"Origin": "own", "Sec-Fetch-Site": "cross-site"}, True, 403),
        ({"terminate": "true"}, {"Origin": "own"}, False, 403),
        ({"terminate": "false"}, {"Origin": "own"}, True, 400),
        ({}, {"Origin": "own"}, True, 400),
        ({"terminate": "true", "more": "x" * 20_000}, {"Origin": "own"}, True, 400),
    ],
)
def test_invalid_kill_request_is_rejected(data: dict[str, str], headers: dict[str, str], enabled: bool, status: int) -> None:
    harness = UiHarness()
    harness.worker("spark84")
    daemon = FakeMaster(harness)
    daemon.settings = dataclasses.replace(daemon.settings, web=dataclasses.replace(daemon.settings.web, kill_enabled=enabled))
    driver_id = harness.submit("sleep", "60")
    assert post(daemon, "/driver/kill/", {"id": driver_id, **data}, headers)[0] == status
    assert daemon.killed == []
    assert str(harness.cluster.drivers[driver_id].state) == "RUNNING"
    assert ("driver/kill" in get(daemon, "/")[1]) is enabled


def test_dns_rebinding_is_rejected() -> None:
    harness = UiHarness()
    daemon = FakeMaster(harness)
    driver_id = harness.submit("sleep", "60")
    form = {"id": driver_id, "terminate": "true"}
    rebound = {"Host": "evil.example:8080", "Origin": "http://evil.example:8080", "Sec-Fetch-Site": "same-origin"}
    status, text, _ = post(daemon, "/driver/kill/", form, rebound)
    assert status == 403
    assert "spark.sparkd.ui.allowedHosts" in text
    assert post(daemon, "/driver/kill/", form, rebound | {"X-Forwarded-Host": "spark82"})[0] == 403
    assert post(daemon, "/workers/kill/?host=spark84", {}, rebound)[0] == 403
    assert (daemon.killed, daemon.decommissioned) == ([], [])
    daemon.settings = dataclasses.replace(daemon.settings, web=dataclasses.replace(daemon.settings.web, allowed_hosts=("ui.example.org",)))
    assert post(daemon, "/driver/kill/", form, {"Host": "ui.example.org", "Origin": "https://ui.example.org"})[0] == 303
    assert daemon.killed == [("driver", driver_id)]


def test_application_page_has_sparks_detail_ui_link(monkeypatch: pytest.MonkeyPatch) -> None:
    harness = UiHarness()
    app_id = harness.application("report", web_ui=FakeStatusApi(monkeypatch).URL)
    assert '<a href="http://app:4040">Application Detail UI</a>' in get(FakeMaster(harness), f"/app/?appId={app_id}")[1]


def test_state_store_error_is_shown() -> None:
    class Full(FakeMaster):
        def coordination_status(self) -> dict[str, object]:
            return {**super().coordination_status(), "trouble": "/recovery does not take the write: No space left on device"}

    for status in (MasterStatus.RECOVERING, MasterStatus.STANDBY):
        daemon = Full(UiHarness(), reported_status=status)
        daemon.cluster = lambda: None  # type: ignore[method-assign]
        text = get(daemon, "/")[1]
        assert "No space left on device. It retries" in text
        assert "is recovering the cluster state" not in text


def test_bidirectional_controls_in_names_are_neutralized() -> None:
    harness = UiHarness()
    driver_id = harness.submit("sleep", "1", name="a\u202egnp.exe\u2066b\u200f \u05d0")
    for path in ("/", f"/driver/?driverId={driver_id}", "/?find=%E2%80%AEx"):
        text = get(FakeMaster(harness), path)[1]
        assert not set(text) & set(map(chr, (0x061C, 0x200E, 0x200F, *range(0x202A, 0x202F), *range(0x2066, 0x206A))))
        assert "a\ufffdgnp.exe\ufffdb \u05d0" in text or "find" in path


def test_failed_kill_shows_the_reason() -> None:
    harness = UiHarness()
    assert post(FakeMaster(harness), "/driver/kill/", {"id": "none", "terminate": "true"})[0] == 409
    standby = FakeMaster(harness, reported_status=MasterStatus.STANDBY, led_by=SPARK83)
    status, text, _ = post(standby, "/driver/kill/", {"id": "none", "terminate": "true"})
    assert status == 503
    assert "Current state is not alive: STANDBY" in text

    class Full(FakeMaster):
        async def kill_driver(self, driver_id: str, give_up: bool = False, repeat_writes: bool = False) -> Answer:
            raise NotDurable("The disk is full.")

    status, text, _ = post(Full(harness), "/driver/kill/", {"id": "none", "terminate": "true"})
    assert status == 503
    assert "The disk is full." in text


def test_a_get_kills_nothing() -> None:
    daemon = FakeMaster(busy_cluster())
    for path in ("/driver/kill/", "/app/kill/", "/workers/kill/"):
        assert get(daemon, f"{path}?id=x&terminate=true&host=spark84")[0] == 405
    assert daemon.killed == []
    assert daemon.decommissioned == []


def test_decommission() -> None:
    daemon = FakeMaster(UiHarness())
    assert post(daemon, "/workers/kill/?host=spark84&host=spark85", {})[0] == 200
    assert daemon.decommissioned == ["spark84", "spark85"]
    assert post(daemon, "/workers/kill", {"host": "nowhere"})[0] == 404
    assert post(daemon, "/workers/kill", {})[0] == 400
    assert post(daemon, "/workers/kill?host=spark84", {}, {"Origin": "http://evil.example"})[0] == 403
    assert post(daemon, "/workers/kill?host=spark84", {}, {"X-Forwarded-For": "10.0.0.1"})[0] == 405
    daemon.settings = dataclasses.replace(daemon.settings, web=dataclasses.replace(daemon.settings.web, decommission_allowed="DENY"))
    assert post(daemon, "/workers/kill?host=spark84", {})[0] == 405
    assert daemon.decommissioned == ["spark84", "spark85", "nowhere"]


async def test_a_thousand_workers() -> None:
    harness = UiHarness()
    for number in range(1000):
        harness.worker(f"host{number:04}")
    daemon = FakeMaster(harness)
    async with ui_session(daemon) as (session, served):
        seen: list[str] = []
        path = "/"
        while path:
            async with session.get(served.url + path) as answer:
                text = await answer.text()
            assert len(text) < 2_000_000
            page = check(text)
            rows = [str(attributes["data-key"]) for tag, attributes in page.elements if tag == "tr" and "data-key" in attributes]
            assert len(rows) <= ui_views.PAGE_ROWS
            seen += rows
            following = [str(attributes["href"]) for tag, attributes in page.elements if tag == "a" and attributes.get("rel") == "next"]
            path = "/" + following[0] if following else ""
        assert len(seen) == len(set(seen)) == 1000


def test_page_rendered_before_the_lease_expired_is_not_sent() -> None:
    """A leader whose lease expires during rendering must respond as a standby."""
    harness = busy_cluster()

    class Paused(FakeMaster):
        def coordination_status(self) -> Any:
            self.reported_status = MasterStatus.STANDBY
            return super().coordination_status()

    _, text, _ = get(Paused(harness, led_by=SPARK83), "/")
    assert "This master is a standby" in text
    assert "big join" not in text


async def test_page_is_cached_until_the_status_changes() -> None:
    harness = busy_cluster()
    made: list[int] = []

    class Counting(FakeMaster):
        def coordination_status(self) -> Any:
            made.append(1)
            return super().coordination_status()

    daemon = Counting(harness)
    async with ui_session(daemon) as (session, served):
        for _ in range(5):
            async with session.get(served.url) as answer:
                assert "big join" in await answer.text()
        assert len(made) < 5
        daemon.reported_status, daemon.led_by = MasterStatus.STANDBY, SPARK83
        async with session.get(served.url) as answer:
            assert "big join" not in await answer.text()


async def test_static_files() -> None:
    daemon = FakeMaster(UiHarness())
    async with ui_session(daemon) as (session, served):
        async with session.get(served.url) as answer:
            page = check(await answer.text())
        links = [str(attributes.get("href") or attributes.get("src")) for tag, attributes in page.elements if tag in ("link", "script")]
        assert len(links) == 3
        for link in links:
            async with session.get(served.url + "/" + link.removeprefix("./")) as answer:
                assert answer.status == 200
                assert "immutable" in answer.headers["Cache-Control"]
                assert answer.headers["X-Content-Type-Options"] == "nosniff"
        async with session.get(served.url + "/static/sparkd.css?v=old") as answer:
            assert answer.headers["Cache-Control"] == "no-cache"
        for name in ("none.css", "..%2Fui.py", "%2e%2e%2fui.py"):
            async with session.get(served.url + "/static/" + name) as answer:
                assert answer.status == 404


def test_path_without_trailing_slash_is_redirected() -> None:
    status, _, headers = get(FakeMaster(UiHarness()), "/driver?driverId=a%26b")
    assert (status, headers["Location"]) == (302, "driver/?driverId=a%26b")


# --- worker


def test_pages_of_a_worker() -> None:
    daemon = FakeWorker()
    status, text, _ = get(daemon, "/")
    page = check(text)
    assert status == 200
    links = [str(attributes.get("href")) for tag, attributes in page.elements if tag == "a"]
    assert "logPage/?driverId=driver-20261121093000-0007&attempt=2&logType=stdout" in links
    assert "logPage/?appId=app-20261121093500-0001&executorId=0&logType=stderr" in links
    assert "http://spark82:8080/driver/?driverId=driver-20261121093000-0007" in links
    assert "SIGKILL" in text
    assert "hunter2" not in text
    assert "never-shown" not in text and "--day" not in text
    assert "1.5 GiB used" in text and "peak 3 GiB" in text
    log = get(daemon, "/logPage/?appId=app-20261121093500-0001&executorId=0")[1]
    assert '<a href="http://spark82:8080/app/?appId=app-20261121093500-0001">nightly import</a>' in log
    text = get(FakeWorker(reported_status="DISCONNECTED"), "/")[1]
    assert "keeps trying to connect to spark82:7077, spark83:7077" in text
    assert "The disk is full." in text


async def test_paging_through_a_log() -> None:
    daemon = FakeWorker()
    async with ui_session(daemon) as (session, served):
        read: list[bytes] = []
        path = "?driverId=driver-20261121093000-0007&attempt=2&logType=stdout&offset=0&byteLength=100000"
        while path:
            async with session.get(served.url + "/logPage/" + path) as answer:
                page = check(await answer.text())
            async with session.get(served.url + "/log/" + path) as answer:
                assert answer.headers["Content-Type"] == "text/plain; charset=utf-8"
                read.append(await answer.read())
                assert answer.headers["X-Log-Total"] == str(len(daemon.log))
            following = [str(attributes["href"]) for tag, attributes in page.elements if tag == "a" and attributes.get("rel") == "next"]
            path = following[0] if following else ""
        assert b"".join(read) == daemon.log


def test_a_log_page_begins_at_the_end() -> None:
    _, text, _ = get(FakeWorker(), "/logPage/?driverId=driver-20261121093000-0007&logType=stdout")
    assert "line 19999 of a log" in text
    assert "line 00000 of a log" not in text
    assert 'id="follow"' in text


def test_a_log_is_escaped() -> None:
    _, text, _ = get(FakeWorker(log=EVIL.encode()), "/logPage/?driverId=driver-20261121093000-0007")
    assert "<script>alert" not in text
    check(text)


@pytest.mark.parametrize(
    ("query", "status"),
    [
        ("", 400),
        ("driverId=none", 404),
        ("driverId=../../etc&logType=stdout", 404),
        ("driverId=driver-20261121093000-0007&logType=../../passwd", 400),
        ("driverId=driver-20261121093000-0007&attempt=7", 404),
        ("driverId=driver-20261121093000-0007&offset=99999999999999", 200),
        ("driverId=driver-20261121093000-0007&offset=-5&byteLength=99999999999", 200),
        ("appId=app-20261121093500-0001", 400),
        ("appId=app-20261121093500-0001&executorId=0", 200),
        ("appId=app-20261121093500-0001&executorId=%C2%B2", 400),
    ],
)
def test_log_query_validation(query: str, status: int) -> None:
    for page in ("/logPage/", "/log/"):
        got, text, headers = get(FakeWorker(), f"{page}?{query}")
        assert got == status
        assert headers["X-Content-Type-Options"] == "nosniff"
        if page == "/logPage/":
            check(text)
        assert len(text) < 1_100_000


# --- live


async def _events(answer: aiohttp.ClientResponse, count: int) -> list[dict[str, Any]]:
    found: list[dict[str, Any]] = []
    async for line in answer.content:
        if line.startswith(b"data: "):
            found.append(json.loads(line[6:]))
            if len(found) == count:
                break
    return found


async def test_live_reports_a_change_and_lease_expiry(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(live, "BEAT_S", 0.3)
    harness = UiHarness()
    daemon = FakeMaster(harness)
    async with ui_session(daemon) as (session, served), session.get(f"{served.url}/live?since={harness.version}") as answer:
        assert answer.headers["Content-Type"].startswith("text/event-stream")
        waiting = asyncio.ensure_future(_events(answer, 1))
        await asyncio.sleep(0.05)
        harness.worker("spark84")
        assert [event["version"] for event in await waiting] == [harness.version]
        daemon.reported_status, daemon.led_by = MasterStatus.STANDBY, SPARK83
        daemon.others = ()
        (event,) = await _events(answer, 1)  # The version is unchanged, so this event is a heartbeat.
        assert event["status"] == "STANDBY"
        assert event["masters"] == daemon.me.url
        assert event["leader"] == {"name": "spark83:7077", "web_ui": "http://spark83:8080"}


@pytest.mark.parametrize("since", ["0", "", "999999", "-1", "x", "9" * 40])
async def test_live_responds_immediately_if_the_version_differs(since: str) -> None:
    async with (
        ui_session(FakeMaster(UiHarness())) as (session, served),
        asyncio.timeout(live.BEAT_S),
        session.get(f"{served.url}/live?since={since}") as answer,
    ):
        assert len(await _events(answer, 1)) == 1


async def test_live_streams_are_limited_and_close_on_shutdown() -> None:
    harness = UiHarness()
    app = web.Application()
    live.add_live_updates_route(app, lambda: {"version": harness.version}, harness.changed, listeners=2)
    runner = web.AppRunner(app, shutdown_timeout=60)
    await runner.setup()
    site = web.TCPSite(runner, "127.0.0.1", 0)
    await site.start()
    host, port = runner.addresses[0][:2]
    async with aiohttp.ClientSession() as session:
        url = f"http://{host}:{port}/live"
        first, second = await session.get(url), await session.get(url)
        async with session.get(url) as third:
            assert third.status == 503
            assert third.headers["Retry-After"] == "5"
        second.close()
        async with asyncio.timeout(4 * live.BEAT_S):  # The server detects the closed stream at the next event.
            while (await session.get(url)).status != 200:
                harness.touch()
                await asyncio.sleep(0.05)
        async with asyncio.timeout(DEADLINE_S):
            await runner.cleanup()
        assert first.status == 200


def test_only_the_leader_endpoint_allows_cross_origin_reads() -> None:
    _, text, headers = get(FakeMaster(UiHarness(), reported_status=MasterStatus.STANDBY, led_by=SPARK83), "/live/leader")
    assert headers["Access-Control-Allow-Origin"] == "*"
    assert json.loads(text)["leader"]["web_ui"] == SPARK83.web_ui
    assert "Access-Control-Allow-Origin" not in get(FakeMaster(UiHarness()), "/")[2]


def test_completed_applications_link_to_the_history_server() -> None:
    daemon = FakeMaster(busy_cluster())
    ended = next(iter(daemon.cluster().completed_applications))
    running = next(iter(daemon.cluster().applications))
    assert "/history/" not in get(daemon, "/")[1]
    web_settings = dataclasses.replace(daemon.settings.web, history_url="http://h9:18080")
    daemon.settings = dataclasses.replace(daemon.settings, web=web_settings)
    text = get(daemon, "/")[1]
    assert f'href="http://h9:18080/history/{ended}/stages/"' in text and f"/history/{running}/" not in text
    assert f'href="http://h9:18080/history/{ended}/stages/"' in get(daemon, f"/app/?appId={ended}")[1]
