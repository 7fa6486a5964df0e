"""The page of a failed driver shows the end of its stderr, and does not depend on the worker's response time."""

from __future__ import annotations

import asyncio
import dataclasses
import time
from collections.abc import Sequence
from pathlib import Path

import pytest
from support.daemons.http_fakes import WORKER, FakeMaster, FakeWorker, report, serving
from support.daemons.secure_web import SecureWeb, basic
from support.daemons.ui_harness import UiHarness

from sparkd.core.entities import Driver
from sparkd.core.events import SubmitDriver, WorkerRegistered
from sparkd.core.values import DriverDescription
from sparkd.http.interfaces import LogSlice
from sparkd.http.log_relay import Tail
from sparkd.http.server import start_worker_server
from sparkd.http.ui import stderr_cache
from sparkd.http.ui.stderr_cache import StderrCache, StderrView


class WorkerWithLog(FakeWorker):
    def read_output(self, owner: str, number: int, name: str, offset: int | None, length: int) -> LogSlice:
        log = b'Exception in thread "main" <i>\n' + b"noise\n" * 50 + b"\x1b[31mValueError\x1b[0m: <b>bad</b> \xff\n"
        return LogSlice(log, 0, len(log), len(log))


def failed_driver_page(master: FakeMaster, web_ui: str) -> str:
    """Let a driver fail on a worker with this web UI, and return the path of the driver's page."""
    master.handle(WorkerRegistered(dataclasses.replace(WORKER, web_ui=web_ui)))
    driver_id = master.handle(SubmitDriver(0, DriverDescription("command", argv=("x",), memory_mb=512))).id
    master.handle(report(driver_id, "RUNNING", 1))
    master.handle(report(driver_id, "FAILED", 2, exit_code=1))
    return f"/driver/?driverId={driver_id}"


@pytest.mark.parametrize("scheme", ["http", "https"])
async def test_page_shows_stderr_as_text(scheme: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(stderr_cache, "WAIT_S", 20)
    secure = SecureWeb(tmp_path)
    master, worker = (FakeMaster(secure.master()), WorkerWithLog(secure.worker())) if scheme == "https" else (FakeMaster(), WorkerWithLog())
    async with serving(master, secure.context() if scheme == "https" else None) as client:
        running = await start_worker_server(worker)
        reply = await client.web(failed_driver_page(master, f"{scheme}://127.0.0.1:{running.web_port}"), headers=basic("vera"))
        await running.close()
        assert "main&#34; &lt;i&gt;</pre>" in reply.body.decode()
        assert "\nValueError: &lt;b&gt;bad&lt;/b&gt; \N{REPLACEMENT CHARACTER}" in reply.body.decode()


async def test_page_gives_the_reason_if_the_worker_has_no_log(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(stderr_cache, "WAIT_S", 20)
    master = FakeMaster()

    class WorkerWithoutLog(FakeWorker):
        def read_output(self, *_: object) -> LogSlice:
            raise FileNotFoundError

    async with serving(master) as client:
        running = await start_worker_server(WorkerWithoutLog())
        reply = await client.web(failed_driver_page(master, f"http://127.0.0.1:{running.web_port}"))
        await running.close()
        assert reply.status == 200 and b"has no stderr of driver-" in reply.body


async def test_page_is_served_while_the_worker_does_not_respond(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(stderr_cache, "WAIT_S", 0)
    master = FakeMaster()

    async def never(*_: object) -> None:
        await asyncio.Event().wait()

    monkeypatch.setattr("sparkd.http.ui.master_pages.fetch_stderr_tail", never)
    async with serving(master) as client:
        reply = await client.web(failed_driver_page(master, WORKER.web_ui))
        assert reply.status == 200 and b"Waiting for the worker" in reply.body


class Fetcher:
    """Records requests for logs, and responds with the given tails in order."""

    def __init__(self, tails: Sequence[Tail]) -> None:
        self.tails = list(tails)
        self.requested: list[str] = []

    async def __call__(self, driver: Driver) -> Tail:
        self.requested.append(driver.id)
        return self.tails.pop(0)


def test_only_failed_and_crash_looping_drivers_are_fetched() -> None:
    harness = UiHarness(time.time_ns() // 1_000_000 - 10_000)
    harness.worker("spark84")
    failed, finished, looping, running = (harness.submit("x", supervise=supervise) for supervise in (False, False, True, True))
    harness.end(failed, "FAILED", 1)
    harness.end(finished, "FINISHED", 0)
    harness.restart(looping, 4)
    harness.restart(running, 1)
    fetch = Fetcher([Tail("x", "")] * 4)
    cache = StderrCache(fetch)
    for driver in filter(None, map(harness.cluster.find_driver, (failed, finished, looping, running))):
        asyncio.run(cache.refresh_if_stale(driver))
        assert (cache.get_cached_stderr(driver) is not None) is (driver.id in (failed, looping))
    assert fetch.requested == [failed, looping]


def test_result_is_cached_and_then_fetched_again() -> None:
    harness, now_s = UiHarness(), 0.0
    harness.worker("spark84")
    driver = harness.cluster.drivers[harness.submit("x")]
    harness.end(driver.id, "FAILED", 1)
    cache = StderrCache(Fetcher([Tail("", "The worker is down."), Tail("Traceback", "")]), lambda: now_s)
    for _ in range(2):
        asyncio.run(cache.refresh_if_stale(driver))
        assert cache.get_cached_stderr(driver) == StderrView(problem="The worker is down.")
    now_s += stderr_cache.REFRESH_S
    asyncio.run(cache.refresh_if_stale(driver))
    assert cache.get_cached_stderr(driver) == StderrView("Traceback", last_lines="Last lines of stderr:\nTraceback")
