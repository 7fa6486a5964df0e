"""Tests the web UI in Debian's Chromium through Playwright, first against fake daemons and then against a real cluster."""

from __future__ import annotations

import asyncio
import contextlib
import re
import threading
import time
from collections.abc import Callable, Coroutine, Iterator
from dataclasses import replace
from pathlib import Path
from typing import Any, TypeVar

import pytest
from aiohttp import web
from cluster_helpers import leading
from contrast import low_contrast_text
from playwright.sync_api import BrowserContext, Page, expect
from support.daemons import http_fakes
from support.daemons.schedule_world import World
from support.daemons.secure_web import PASSWORDS, SecureWeb
from support.daemons.ui_harness import (
    STAGE,
    FakeMaster,
    FakeStatusApi,
    FakeStderr,
    FakeWorker,
    Served,
    UiHarness,
    busy_cluster,
    serve,
    shared_cluster,
    spark_cluster,
)

from sparkd import cli
from sparkd.coordination.api import MasterAddress
from sparkd.core import events
from sparkd.core.job_progress import JobProgress
from sparkd.core.states import MasterStatus
from sparkd.core.values import ApplicationDescription, DriverDescription, Policy, Queue
from sparkd.http.log_relay import Tail
from sparkd.http.server import start_master_servers
from sparkd.settings import TlsFiles
from sparkd.up import LocalCluster, Shape

T = TypeVar("T")

#: Timeout in milliseconds. It is generous because these tests measure no timing and the machine may be busy.
TIMEOUT_MS = 30_000


@pytest.fixture(autouse=True)
def fake_stderr(monkeypatch: pytest.MonkeyPatch) -> FakeStderr:
    return FakeStderr(monkeypatch)


class Loop:
    """An event loop in a background thread, because Playwright occupies the main thread."""

    def __init__(self) -> None:
        self._loop = asyncio.new_event_loop()
        self._thread = threading.Thread(target=self._loop.run_forever, daemon=True)
        self._thread.start()
        self._served: list[Served] = []

    def serve(self, daemon: FakeMaster | FakeWorker) -> Served:
        """Serve a fake daemon. A master's address is updated to the bound port."""
        served = asyncio.run_coroutine_threadsafe(serve(daemon), self._loop).result(20)
        self._served.append(served)
        if isinstance(daemon, FakeMaster):
            daemon.me = MasterAddress("127.0.0.1", served.port, served.url)
        return served

    def run(self, work: Coroutine[Any, Any, T]) -> T:
        """Run a coroutine on the event loop and return its result."""
        return asyncio.run_coroutine_threadsafe(work, self._loop).result(20)

    def do(self, change: Callable[[], T]) -> T:
        """Run `change` on the event loop and return its result."""

        async def run() -> T:
            return change()

        return asyncio.run_coroutine_threadsafe(run(), self._loop).result(20)

    def end(self, served: Served) -> None:
        """Stop a server, as if its daemon had died."""
        self._served.remove(served)
        asyncio.run_coroutine_threadsafe(served.close(), self._loop).result(20)

    def close(self) -> None:
        for served in list(self._served):
            self.end(served)
        self._loop.call_soon_threadsafe(self._loop.stop)
        self._thread.join(20)


@pytest.fixture
def loop() -> Iterator[Loop]:
    here = Loop()
    yield here
    here.close()


def mark(page: Page) -> None:
    """Set a flag in the page, so that `is_marked` can detect a reload."""
    page.evaluate("window.loadedOnce = true")


def is_marked(page: Page) -> bool:
    return bool(page.evaluate("window.loadedOnce === true"))


@pytest.mark.parametrize("scheme", ["light", "dark"])
@pytest.mark.parametrize("width", [1280, 360])
def test_every_page_is_legible(page: Page, loop: Loop, monkeypatch: pytest.MonkeyPatch, width: int, scheme: str) -> None:
    harness = busy_cluster()
    master, worker = loop.serve(FakeMaster(harness)), loop.serve(FakeWorker())
    standby = loop.serve(
        FakeMaster(UiHarness(), reported_status=MasterStatus.STANDBY, led_by=MasterAddress("spark83", 7077, "http://spark83:8080"))
    )
    page.set_viewport_size({"width": width, "height": 740})
    page.emulate_media(color_scheme="dark" if scheme == "dark" else "light")
    driver_id, app_id = next(iter(harness.cluster.drivers)), next(iter(harness.cluster.applications))
    urls = [master.url, f"{master.url}/driver/?driverId={driver_id}", f"{master.url}/app/?appId={app_id}", f"{master.url}/app/?appId=none"]
    urls += [standby.url, worker.url, f"{worker.url}/logPage/?driverId=driver-20261121093000-0007"]
    urls.append(loop.serve(FakeMaster(shared_cluster())).url)
    FakeStatusApi(monkeypatch).progress = JobProgress(stages=(replace(STAGE, name="x" * 120),))
    spark, job_id, job_app_id = spark_cluster()
    spark.cluster.applications[job_app_id].executor_failure = "Submit the job with --conf spark.executor.memoryOverhead=1024m."
    urls.append(f"{loop.serve(FakeMaster(spark)).url}/driver/?driverId={job_id}")
    for url in urls:
        page.goto(url)
        expect(page.locator("#live")).to_have_text("live")
        assert page.evaluate("document.documentElement.scrollWidth") <= width, url
        assert low_contrast_text(page) == [], url
        assert page.locator("h1").count() == 1
        for button in page.get_by_role("button").all():
            assert button.get_attribute("aria-label") or button.inner_text()


def test_duration_does_not_wrap(page: Page, loop: Loop) -> None:
    page.goto(loop.serve(FakeWorker()).url)
    ran = page.locator(".lasted").first
    ran.evaluate("element => { element.textContent = '12 min 34 s'; element.closest('td').style.width = '1px'; }")
    assert ran.evaluate("element => element.getClientRects().length") == 1


def test_a_queue_name_does_not_wrap(page: Page, loop: Loop) -> None:
    page.goto(loop.serve(FakeMaster(shared_cluster())).url)
    lines = """link => {
      link.closest("th").style.width = "1px";
      const range = document.createRange();
      range.selectNodeContents(link);
      return range.getClientRects().length;
    }"""
    assert page.locator("[data-key=queue-default] th a").evaluate(lines) == 1


def test_progress_updates_without_an_event_and_settings_stay_open(page: Page, loop: Loop, monkeypatch: pytest.MonkeyPatch) -> None:
    status_api = FakeStatusApi(monkeypatch)
    status_api.progress = JobProgress()
    harness, driver_id, _ = spark_cluster()
    page.goto(f"{loop.serve(FakeMaster(harness)).url}/driver/?driverId={driver_id}")
    expect(page.locator(".progress")).to_contain_text("No running stage")
    expect(page.locator("details pre")).to_be_hidden()
    page.locator("#settings").click()
    status_api.progress = JobProgress(stages=(replace(STAGE, name="<b>count</b>"),))
    expect(page.locator(".stages tbody th")).to_have_text("3 <b>count</b>")
    expect(page.locator("details pre")).to_be_visible()


def test_live_update_preserves_focus_and_unchanged_rows(page: Page, loop: Loop) -> None:
    harness = busy_cluster()
    served = loop.serve(FakeMaster(harness))
    page.goto(served.url)
    mark(page)
    page.locator("#find").fill("half a wor")
    row = page.locator("tr[data-key]", has_text="spark86:41000").first
    row.evaluate("row => row.wasHere = true")
    driver_id = loop.do(lambda: harness.submit("sleep", "61", name="the newcomer"))
    loop.do(lambda: harness.worker("spark99"))
    expect(page.locator("#workers")).to_contain_text("5")
    expect(page.get_by_text("spark99:41000")).to_be_visible()
    expect(page.get_by_text(driver_id).first).to_be_visible()
    assert page.locator("#find").input_value() == "half a wor"
    assert page.evaluate("document.activeElement.id") == "find"
    assert row.evaluate("row => row.wasHere === true")
    assert is_marked(page)


def test_live_update_preserves_filters_that_are_not_applied_yet(page: Page, loop: Loop) -> None:
    harness = shared_cluster()
    daemon = FakeMaster(harness)
    page.goto(f"{loop.serve(daemon).url}/?user=alice")
    page.get_by_role("searchbox", name="User").fill("be")
    page.get_by_role("combobox", name="State").select_option("RUNNING")
    page.get_by_role("searchbox", name="Name").fill("nigh")
    daemon.reported_status = MasterStatus.STANDBY
    loop.do(harness.touch)
    expect(page.locator("body")).to_have_attribute("data-status", "STANDBY")
    daemon.reported_status, daemon.others = MasterStatus.ALIVE, (MasterAddress("spark99", 7077, "http://127.0.0.1:9"),)
    loop.do(lambda: harness.submit("true", name="the newcomer", submitted_by="alice"))
    expect(page.get_by_role("link", name="the newcomer")).to_be_visible()
    page.keyboard.type("tly")
    page.keyboard.press("Enter")
    expect(page).to_have_url(re.compile(r"\?find=&name=nightly&user=be&in_queue=&state=RUNNING$"))


@pytest.fixture(scope="module")
def many_drivers() -> UiHarness:
    """A cluster with 5,000 drivers: 4,000 completed, 40 running and 960 queued. Every tenth completed driver has failed."""
    harness = UiHarness(policy=Policy(queues=(Queue("adhoc", 25), Queue("etl", 50)), retained_drivers=5000))
    harness.worker("spark84", 40, 65536)
    for number in range(5000):
        queue, user = ("etl", "adhoc")[number % 2], ("ada", "ben", "cy", "di")[number % 4]
        driver_id = harness.submit("./load", "--part", str(number), name=f"load {number}", queue=queue, submitted_by=user)
        if number < 4000:
            harness.end(driver_id, *(("FINISHED", 0) if number % 10 else ("FAILED", 1)))
    return harness


@pytest.mark.parametrize("javascript", [True, False])
def test_a_job_is_found_among_5000_drivers(browser: BrowserContext, loop: Loop, many_drivers: UiHarness, javascript: bool) -> None:
    assert browser.browser is not None
    with browser.browser.new_page(java_script_enabled=javascript) as tab:
        tab.goto(loop.serve(FakeMaster(many_drivers)).url)
        expect(tab.locator("#ended .count")).to_have_text("4000")
        tab.locator("[data-key=queue-etl]").get_by_role("link", name="etl").click()
        expect(tab.locator("#ended .count")).to_have_text("2000")
        tab.get_by_role("searchbox", name="User").fill("ada")
        tab.get_by_role("combobox", name="State").select_option("FAILED")
        tab.get_by_role("button", name="Apply").click()
        expect(tab.locator("h2")).to_have_text(["Completed Jobs 200", "Election and State Store"])
        tab.get_by_role("link", name="Next").click()
        expect(tab.locator(".pager span")).to_have_text("21\N{EN DASH}40 of 200")
        tab.get_by_role("searchbox", name="Name").fill("LOAD 1240")
        tab.keyboard.press("Enter")
        expect(tab.locator("#ended .count")).to_have_text("1")
        tab.get_by_role("link", name="load 1240").click()
        expect(tab.locator("h1")).to_have_text("load 1240")
        expect(tab.locator(".facts")).to_contain_text("./load --part 1240")


def test_a_driver_is_killed_by_its_button_with_the_keyboard(page: Page, loop: Loop) -> None:
    harness = UiHarness()
    harness.worker("spark84")
    driver_id = harness.submit("sleep", "60")
    daemon = FakeMaster(harness)
    page.goto(loop.serve(daemon).url)
    button = page.get_by_role("button", name=f"Kill driver {driver_id}")
    button.focus()
    page.keyboard.press("Enter")
    dialog = page.get_by_role("dialog")
    expect(dialog).to_contain_text(driver_id)
    page.keyboard.press("Enter")  # Cancel has the focus
    expect(dialog).to_have_count(0)
    assert daemon.killed == []
    button.press("Enter")
    page.keyboard.press("Tab")
    page.keyboard.press("Enter")
    expect(page.locator("h1")).to_have_text(driver_id)
    expect(page.locator(".headline .state")).to_have_text("KILLED")
    assert daemon.killed == [("driver", driver_id)]


def test_kill_button_works_without_javascript(browser: BrowserContext, loop: Loop) -> None:
    harness = UiHarness()
    harness.worker("spark84")
    driver_id = harness.submit("sleep", "60")
    url = loop.serve(FakeMaster(harness)).url
    tab = browser.new_page()
    try:
        tab.route("**/*.js*", lambda route: route.abort())
        tab.goto(url)
        tab.get_by_role("button", name=f"Kill driver {driver_id}").click()
        expect(tab.locator(".headline .state")).to_have_text("KILLED")
    finally:
        tab.close()


def test_the_result_of_a_form_is_not_refreshed(page: Page, loop: Loop) -> None:
    harness = UiHarness()
    harness.worker("spark84")
    harness.submit("sleep", "60")
    page.goto(loop.serve(FakeMaster(harness)).url)
    page.locator("form[data-ask] input[name=id]").evaluate("(field) => { field.value = ''; field.form.submit(); }")
    expect(page.locator("h1")).to_have_text("Invalid request")
    # A tab that becomes visible refreshes immediately.
    fetched = page.evaluate(
        """() => {
          const urls = [];
          window.fetch = async (url) => urls.push(url);
          document.dispatchEvent(new Event("visibilitychange"));
          return urls;
        }"""
    )
    assert fetched == []


def test_another_site_cannot_kill(page: Page, loop: Loop) -> None:
    harness = UiHarness()
    harness.worker("spark84")
    driver_id = harness.submit("sleep", "60")
    daemon = FakeMaster(harness)
    served = loop.serve(daemon)
    page.route(
        "http://evil.localhost:9/**",
        lambda route: route.fulfill(
            content_type="text/html",
            body=f"<form method=post action={served.url}/driver/kill/><input name=id value={driver_id}>"
            "<input name=terminate value=true></form>"
            "<script>document.forms[0].submit()</script>",
        ),
    )
    page.goto("http://evil.localhost:9/")
    expect(page.locator("h1")).to_have_text("Request rejected")
    assert daemon.killed == []


@pytest.fixture
def secure_master(loop: Loop, tmp_path: Path) -> Iterator[tuple[http_fakes.FakeMaster, str]]:
    """A master with TLS and logins, and the URL of its web UI."""
    master = http_fakes.FakeMaster(SecureWeb(tmp_path).master())
    running = loop.run(start_master_servers(master))
    yield master, f"https://127.0.0.1:{running.web_port}"
    loop.run(running.close())


def logged_in(browser: BrowserContext, name: str, url: str) -> Page:
    """Return a tab in which this user has logged in. The test CA is not in Chromium's trust store."""
    assert browser.browser is not None
    tab = browser.browser.new_page(ignore_https_errors=True)
    tab.set_default_timeout(TIMEOUT_MS)
    tab.goto(url)
    log_in(tab, name)
    return tab


def log_in(tab: Page, name: str) -> None:
    tab.get_by_label("User name").fill(name)
    tab.get_by_label("Password").fill(PASSWORDS[name])
    tab.get_by_role("button", name="Log in").click()
    expect(tab.get_by_role("button", name="Log out")).to_be_visible()


def test_operator_can_kill_after_login_but_viewer_cannot(
    browser: BrowserContext, loop: Loop, secure_master: tuple[http_fakes.FakeMaster, str]
) -> None:
    master, url = secure_master
    driver_id = loop.run(master.submit(DriverDescription(kind="command", argv=("sleep", "60")))).id
    kill = "id => fetch('/driver/kill/', {method: 'POST', body: new URLSearchParams({id, terminate: true})}).then(reply => reply.status)"
    with logged_in(browser, "vera", url) as viewer, logged_in(browser, "otto", url) as operator:
        viewer.goto(f"{url}/driver/?driverId={driver_id}")
        expect(viewer.locator("#live")).to_have_text("live")
        expect(viewer.get_by_role("button", name="Kill")).to_have_count(0)
        assert viewer.evaluate(kill, driver_id) == 403
        expect(viewer.locator(".headline .state")).to_have_text("SUBMITTED")
        operator.goto(url.replace("https", "http"))
        operator.get_by_role("button", name=f"Kill driver {driver_id}").click()
        operator.locator("#kill-yes").click()
        expect(operator.locator(".headline .state")).to_have_text("KILLED")


def test_proxied_page_can_request_only_its_own_paths(
    browser: BrowserContext, loop: Loop, secure_master: tuple[http_fakes.FakeMaster, str]
) -> None:
    master, url = secure_master

    async def application_page(request: web.Request) -> web.Response:
        if request.path == "/moved":
            raise web.HTTPTemporaryRedirect(f"{url}/json/")
        return web.Response(text="<h1>Jobs</h1>", content_type="text/html")

    runner = web.ServerRunner(loop.do(lambda: web.Server(application_page)), shutdown_timeout=1)
    loop.run(runner.setup())
    loop.run(web.TCPSite(runner, "127.0.0.1", 0).start())
    description = ApplicationDescription("a", "anna", "127.0.0.1:5000", 1, web_ui=f"http://127.0.0.1:{runner.addresses[0][1]}")
    app_id = loop.do(lambda: master.handle(events.RegisterApplication(1, description))).id
    with logged_in(browser, "otto", url) as tab:
        tab.goto(f"{url}/proxy/{app_id}/")
        fetch = "path => fetch(path).then(reply => reply.status, () => 'blocked')"
        assert [tab.evaluate(fetch, path) for path in ("api", "/json/", "moved")] == [200, "blocked", 502]
        tab.evaluate("() => { window.opened = window.open('/') }")
        tab.wait_for_function("() => window.opened.closed")  # The browser has cut the link to the master's page.
    loop.run(runner.cleanup())


class Pair:
    """A leader and a standby."""

    def __init__(self, loop: Loop) -> None:
        self.loop = loop
        self.harness = UiHarness()
        self.harness.worker("spark84")
        self.driver_id = self.harness.submit("sleep", "60")
        self.daemons = [FakeMaster(self.harness), FakeMaster(UiHarness(), reported_status=MasterStatus.STANDBY)]
        self.served = [loop.serve(daemon) for daemon in self.daemons]
        first, second = (daemon.me for daemon in self.daemons)
        for daemon in self.daemons:
            daemon.others = (first, second)
        self.daemons[1].led_by = first

    def fail_over(self) -> None:
        """Make the second master the leader, with the same cluster state."""

        def change() -> None:
            old, new = self.daemons
            self.harness, new.harness = UiHarness(), self.harness
            old.harness, old.reported_status, old.led_by = self.harness, MasterStatus.STANDBY, new.me
            new.reported_status, new.led_by = MasterStatus.ALIVE, None
            for daemon in self.daemons:
                daemon.harness.touch()

        self.loop.do(change)


def test_a_page_follows_a_failover(page: Page, loop: Loop) -> None:
    pair = Pair(loop)
    first, second = pair.served
    page.goto(f"{first.url}/driver/?driverId={pair.driver_id}")
    mark(page)
    expect(page.locator(".headline .state")).to_have_text("RUNNING")
    pair.fail_over()
    notice = page.locator("#notice")
    expect(notice).to_contain_text("This master is no longer the leader.")
    assert is_marked(page)
    notice.get_by_role("link").click()
    page.wait_for_url(f"{second.url}/driver/?driverId={pair.driver_id}")
    expect(page.locator(".headline .state")).to_have_text("RUNNING")
    expect(page.locator("#notice")).to_be_hidden()


def test_new_standby_appears_in_the_header(page: Page, loop: Loop) -> None:
    daemon = FakeMaster(UiHarness(), others=())
    page.goto(loop.serve(daemon).url)
    expect(page.locator(".master")).to_have_count(1)
    newcomer = MasterAddress("127.0.0.1", 1, "http://127.0.0.1:1")

    def join() -> None:
        daemon.others = (newcomer,)  # This does not change the state version.

    loop.do(join)
    expect(page.locator(".master")).to_have_count(2)


def test_standby_page_updates_when_the_master_becomes_leader(page: Page, loop: Loop) -> None:
    pair = Pair(loop)
    page.goto(pair.served[1].url)
    mark(page)
    expect(page.locator(".headline .state")).to_have_text("STANDBY")
    pair.fail_over()
    expect(page.locator(".headline .state")).to_have_text("ALIVE")
    expect(page.get_by_text("spark84:41000")).to_be_visible()
    assert is_marked(page)


def test_the_page_of_a_dead_leader_finds_the_next_one(page: Page, loop: Loop) -> None:
    pair = Pair(loop)
    page.goto(pair.served[0].url)
    expect(page.locator("#live")).to_have_text("live")
    loop.end(pair.served[0])
    notice = page.locator("#notice")
    expect(notice).to_contain_text("This master is not responding")
    expect(notice.get_by_role("link")).to_have_count(0)
    expect(page.locator("#live")).to_have_text("not live")
    pair.fail_over()
    expect(notice.get_by_role("link")).to_be_visible()
    page.locator("#follow-leader").click(no_wait_after=True)  # The click navigates immediately.
    page.wait_for_url(f"{pair.served[1].url}/#follow")
    expect(page.locator(".headline .state")).to_have_text("ALIVE")


def test_follow_mode_navigates_to_the_new_leader(page: Page, loop: Loop) -> None:
    pair = Pair(loop)
    page.goto(pair.served[0].url + "/#follow")
    expect(page.locator("#live")).to_have_text("live")
    pair.fail_over()
    page.wait_for_url(f"{pair.served[1].url}/#follow")
    expect(page.locator(".headline .state")).to_have_text("ALIVE")


@pytest.mark.parametrize("stop", [False, True])
def test_follow_mode_survives_a_click_until_it_is_stopped(page: Page, loop: Loop, stop: bool) -> None:
    pair = Pair(loop)
    page.goto(pair.served[0].url + "/#follow")
    page.locator(f'tr[data-key="{pair.driver_id}"] th a').click()
    page.wait_for_url(f"{pair.served[0].url}/driver/?driverId={pair.driver_id}")
    expect(page.locator("#live")).to_have_text("live")
    if stop:
        page.get_by_role("button", name="Stop following the leader").click()
    pair.fail_over()
    if stop:
        expect(page.locator("#follow-leader")).to_be_visible()
    else:
        page.wait_for_url(f"{pair.served[1].url}/driver/?driverId={pair.driver_id}#follow")


def test_follow_appends_new_log_output(page: Page, loop: Loop) -> None:
    daemon = FakeWorker(log=b"first\n")
    page.goto(loop.serve(daemon).url + "/logPage/?driverId=driver-20261121093000-0007")
    log = page.locator("#log")
    expect(log).to_have_text("first")
    page.get_by_label("Follow").check()

    def grow() -> None:
        daemon.log += b"<b>second</b>\n"

    loop.do(grow)
    expect(log).to_contain_text("<b>second</b>")


#: A script that returns how many pixels of a scrollable element are hidden above and below its visible part.
HIDDEN_PIXELS = "log => [log.scrollTop, Math.floor(log.scrollHeight - log.clientHeight - log.scrollTop)]"


def test_log_of_a_finished_driver_opens_at_the_end(page: Page, loop: Loop) -> None:
    page.goto(loop.serve(FakeWorker()).url + "/logPage/?driverId=driver-20261121093000-0003")
    above, below = page.locator("#log").evaluate(HIDDEN_PIXELS)
    assert above > 0 and below <= 1
    page.get_by_role("link", name="Beginning").click()
    page.wait_for_url("**offset=0*")
    assert page.locator("#log").evaluate(HIDDEN_PIXELS)[0] == 0


def test_stderr_appears_when_a_slow_worker_responds(page: Page, loop: Loop, monkeypatch: pytest.MonkeyPatch) -> None:
    responds = asyncio.Event()

    async def slow_tail(*_: object) -> Tail:
        await responds.wait()
        return Tail("a frame\n" * 39 + "<b>ValueError</b>", "")

    monkeypatch.setattr("sparkd.http.ui.master_pages.fetch_stderr_tail", slow_tail)
    harness = UiHarness()
    harness.worker("spark84")
    driver_id = harness.submit("false")
    harness.end(driver_id, "FAILED", 1)
    page.goto(f"{loop.serve(FakeMaster(harness)).url}/driver/?driverId={driver_id}")
    mark(page)
    expect(page.get_by_text("Waiting for the worker")).to_be_visible()
    loop.do(responds.set)
    expect(page.locator("#stderr-tail")).to_contain_text("<b>ValueError</b>")
    above, below = page.locator("#stderr-tail").evaluate(HIDDEN_PIXELS)
    assert above > 0 and below <= 1 and is_marked(page)


def test_durations_and_relative_times_keep_updating(page: Page, loop: Loop) -> None:
    harness = UiHarness(time.time_ns() // 1_000_000 - 100_000)
    worker_id = harness.worker("spark84")
    harness.wall_ms += 100_000
    harness.handle(events.WorkerHeartbeat(worker_id))
    page.goto(loop.serve(FakeMaster(harness, since=harness.wall_ms)).url)
    for selector, suffix in ((".headline time", " s"), ("[data-label='Last Heartbeat'] time", " s ago")):
        shown = page.locator(selector)
        assert (shown.get_attribute("title") or "").endswith(" UTC")
        expect(shown).to_contain_text(suffix)
        first = shown.inner_text()
        expect(shown).not_to_have_text(first)


@pytest.mark.usefixtures("zookeeper_jars")
def test_a_real_cluster_through_a_failover(page: Page, tmp_path: Path) -> None:
    with LocalCluster(tmp_path / "up", Shape(masters=2, workers=2, zookeeper=1)) as cluster:
        old = leading(cluster).name
        masters = {master.name: f"http://127.0.0.1:{master.web}" for master in cluster.ports.masters}
        page.goto(masters[old])
        expect(page.locator(".headline .state")).to_have_text("ALIVE")
        expect(page.get_by_text("No active jobs. To submit")).to_be_visible()
        driver_id = cluster.submit("sh", "-c", "echo hello from the driver; sleep 600")
        expect(page.locator("tr[data-key]", has_text=driver_id)).to_contain_text("RUNNING")
        cluster.kill(old)
        link = page.locator("#notice").get_by_role("link")
        expect(link).to_be_visible()
        link.click()
        new = next(name for name in masters if name != old)
        page.wait_for_url(masters[new] + "/")
        expect(page.locator(".headline .state")).to_have_text("ALIVE")
        row = page.locator("tr[data-key]", has_text=driver_id)
        expect(row).to_contain_text("RUNNING")
        expect(page.locator(".masters")).to_contain_text("standby")  # The old leader has restarted.
        row.get_by_role("link", name="stdout").click()
        expect(page.locator("#log")).to_contain_text("hello from the driver")
        page.go_back()
        row.get_by_role("button", name="Kill").click()
        page.get_by_role("dialog").get_by_role("button", name="Kill").click()
        expect(page.locator("h1")).to_have_text("sh")
        expect(page.locator(".facts dd").first).to_have_text(driver_id)
        expect(page.locator(".headline .state")).to_have_text("KILLED")
        failed_id = cluster.submit("sh", "-c", "echo no such table >&2; exit 3")
        page.goto(f"{masters[new]}/driver/?driverId={failed_id}")
        expect(page.locator("#stderr-tail")).to_have_text(re.compile(r"no such table\s*$"))


@pytest.mark.usefixtures("zookeeper_jars")
def test_login_logout_and_revocation_through_a_failover(browser: BrowserContext, tmp_path: Path) -> None:
    secure = SecureWeb(tmp_path)
    properties, tls = {"spark.sparkd.web.usersFile": str(secure.users)}, TlsFiles(secure.ca.file, secure.master_key)
    with LocalCluster(
        tmp_path / "up", Shape(masters=2, workers=0, zookeeper=1, tokens=True, web_tls=tls, properties=properties)
    ) as cluster:
        old = leading(cluster).name
        urls = {master.name: f"https://127.0.0.1:{master.web}" for master in cluster.ports.masters}
        new = next(url for name, url in urls.items() if name != old)
        with logged_in(browser, "otto", urls[old]) as otto, logged_in(browser, "vera", urls[old]) as vera:
            assert not low_contrast_text(otto) and otto.evaluate("document.cookie") == ""
            copied = vera.context.cookies()

            def slowly(route) -> None:  # The open page notices the end of its session before the response arrives.
                response = route.fetch(max_redirects=0)
                time.sleep(3)
                route.fulfill(response=response)

            vera.route("**/logout", slowly)
            vera.get_by_role("button", name="Log out").click()
            expect(vera.get_by_role("alert")).to_have_text("You have logged out.")
            assert not low_contrast_text(vera) and not vera.context.cookies()
            cluster.kill(old, restart=False)
            otto.locator("#notice").get_by_role("link").click()
            expect(otto.locator(".headline .state")).to_have_text("ALIVE")
            assert otto.url == f"{new}/"

            vera.context.add_cookies(copied)
            vera.goto(f"{new}/app/?appId=a")
            log_in(vera, "vera")
            assert vera.url == f"{new}/app/?appId=a"

            masters = ",".join(f"{host}:{port}" for host, port in cluster.rest)
            options = ["--masters", masters, "--token-file", str(cluster.token_key_file), "--ca-file", str(secure.ca.file)]
            assert cli.run(["revoke", "--subject", "otto", *options]) == 0
            expect(otto.get_by_role("button", name="Log in")).to_be_visible()  # The open page notices it without a click.
            log_in(otto, "otto")


@pytest.mark.parametrize("width", [1280, 360])
def test_the_table_of_schedules_follows_the_runs_and_links_to_them(page: Page, tmp_path, monkeypatch, width: int) -> None:
    page.set_viewport_size({"width": width, "height": 740})
    with contextlib.closing(World(tmp_path, monkeypatch)) as world:
        world.start()
        world.deploy("0 3 * * *", zone="Europe/Berlin")
        world.deploy(name="waiting", exclusive="<b>held</b>")
        world.client().submit({"kind": "command", "argv": ["true"], "exclusive": "<b>held</b>"}, "holder")
        page.goto(world.leader.address().web_ui)
        table = page.get_by_role("table", name="Schedules")
        nightly = table.get_by_role("row").filter(has_text="nightly")
        expect(nightly).to_contain_text(re.compile(r"ACTIVE.*0 3 \* \* \*.*Europe/Berlin.*2027-01-01 03:00 \+01:00.*no runs", re.DOTALL))
        mark(page)

        world.at("02:00")
        world.finish("FAILED", name="nightly")
        expect(nightly).to_contain_text(re.compile(r"2027-01-02 03:00.*FAILED", re.DOTALL))
        expect(table).to_contain_text("the exclusive name <b>held</b> is in use")
        assert is_marked(page) and not low_contrast_text(page)
        assert page.evaluate("document.documentElement.scrollWidth") <= width

        nightly.get_by_role("link", name="nightly").click()
        expect(page.get_by_role("main")).to_contain_text("sparkd schedule run nightly --for 2027-01-01T03:00:00+01:00")
        assert not low_contrast_text(page) and page.evaluate("document.documentElement.scrollWidth") <= width
        page.get_by_role("table", name="Runs").get_by_role("link", name="FAILED").click()
        expect(page.locator(".facts dd").first).to_have_text(world.drivers()[-1].id)
