"""Drivers of Spark 3.4 and 3.5 send identical registrations, but still get executors of their own version."""

from __future__ import annotations

import asyncio
from typing import Any

import pytest
from aiohttp import web
from support.daemons.gateway_harness import LINES, GatewayHarness, described, submission
from support.daemons.master_harness import alive

from sparkd.rpc.spark import messages as sm
from sparkd.rpc.spark.peer import AskTimeout, RemoteFailure
from sparkd.spark_peers import detect_version as module
from sparkd.spark_peers import driver_page
from sparkd.spark_peers import interface as port
from sparkd.spark_peers.detect_version import SparkVersionUnknown, probe_spark_version


@pytest.mark.parametrize("line", ["3.4", "3.5"])
@pytest.mark.parametrize("installed", [("3.5", "3.4"), ("3.4",), ("3.5",), ("4.3",)])
async def test_driver_version_is_detected(harness: GatewayHarness, line: str, installed: tuple[str, ...]) -> None:
    leader = await harness.leading()
    worker = await harness.spark_worker(leader, lines=installed)
    await worker.register()
    driver = await harness.driver(leader, line=line)
    driver.register(described(app_ui_url=""))
    app_id = await driver.registered()
    cluster = leader.cluster()
    assert cluster is not None
    application = cluster.applications[app_id]
    assert application.description.spark_line == line
    assert bool(application.executors) is (line in installed)
    expected = next((one for one in ("3.5", "3.4") if one in installed), "3.5")
    assert driver.env.refused == (line != expected), "a right guess leaves no trace in the driver's log"


async def test_driver_with_an_unambiguous_version_is_not_probed(harness: GatewayHarness) -> None:
    leader = await harness.leading()
    driver = await harness.driver(leader, line="4.0")
    driver.env.own = 1  # Any probe would fail with this serialVersionUID.
    driver.register()
    await driver.registered()
    assert driver.env.refused == 0


async def test_submission_runs_on_the_spark_version_of_its_client(harness: GatewayHarness) -> None:
    leader = await harness.leading()
    worker = await harness.spark_worker(leader, lines=("3.4", "3.5"))
    await worker.register()
    client = await harness.driver(leader, line="3.4")
    answer = await client.masters[0].send_request("Master", submission())
    assert isinstance(answer, sm.SubmitDriverResponse) and answer.driver_id
    cluster = leader.cluster()
    assert cluster is not None
    driver = cluster.find_driver(answer.driver_id)
    assert driver is not None and driver.description.spark_line == "3.4"


class Silent:
    """A fake peer with a configurable response to the version probe."""

    name, address = "driver:1", None

    def __init__(self, error: Exception) -> None:
        self.matching_spark_versions = tuple(line for line in LINES.all_versions() if line.name in ("3.4", "3.5"))
        self.error = error

    def set_spark_version(self, line: Any) -> None:
        self.line = line

    async def send_request(self, *_: object) -> None:
        raise self.error


@pytest.mark.parametrize("error", [AskTimeout("driver:1 did not respond within 5 s"), RemoteFailure("java.lang.OutOfMemoryError")])
async def test_failed_probe_is_an_error_only_if_workers_have_both_versions(error: Exception) -> None:
    peer: Any = Silent(error)
    assert await probe_spark_version(peer, LINES, {"3.4", "4.3"}) == "3.4"
    assert await probe_spark_version(peer, LINES, ()) == "3.5"
    with pytest.raises(SparkVersionUnknown, match=r"Spark 3\.4 or 3\.5, and the workers offer each of them.*try again"):
        await probe_spark_version(peer, LINES, {"3.4", "3.5"})
    peer.matching_spark_versions = peer.matching_spark_versions[
        1:
    ]  # Simulate a peer that was dialled after a failover and has sent nothing yet.
    with pytest.raises(SparkVersionUnknown):
        await probe_spark_version(peer, LINES, {"3.4", "3.5"}, {"3.4", "3.5"})


async def test_application_with_an_undetectable_version_is_rejected_with_a_reason(
    harness: GatewayHarness, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(module, "_OWN", module.re.compile("never"))
    leader = await harness.leading()
    worker = await harness.spark_worker(leader, lines=("3.4", "3.5"))
    await worker.register()
    driver = await harness.driver(leader, line="3.4")
    driver.register(described(app_ui_url=""))
    assert "Spark 3.4 or 3.5" in (await driver.next(sm.ApplicationRemoved)).message


@pytest.mark.parametrize("line", ["3.4", "3.5", "4.1", "4.3"])
async def test_jvm_worker_version_is_detected(harness: GatewayHarness, line: str) -> None:
    leader = await harness.leading()
    worker = await harness.driver(leader, line=line)
    me, master = worker.env.me, sm.Address("127.0.0.1", leader.address().port)
    ref = sm.Ref("Worker", me)
    worker.masters[0].send("Master", sm.RegisterWorker("w1", me.host, me.port, ref, 2, 1024, "http://127.0.0.1:1", master))
    assert isinstance(await worker.next(object), sm.RegisteredWorker)
    cluster = leader.cluster()
    assert cluster is not None
    assert cluster.workers["w1"].info.spark_lines == (line,)


async def test_jvm_worker_that_disconnects_during_the_probe_is_not_registered(
    harness: GatewayHarness, monkeypatch: pytest.MonkeyPatch
) -> None:
    leader = await harness.leading()
    worker = await harness.driver(leader, line="3.5")
    asked = asyncio.Event()

    async def find(peer: Any, *_: object) -> str:
        worker.masters[0].abort()
        while not peer.is_closing:
            await asyncio.sleep(0.01)
        await asyncio.sleep(0.05)
        asked.set()
        return "3.5"

    monkeypatch.setattr(port, "probe_spark_version", find)
    me, master = worker.env.me, sm.Address("127.0.0.1", leader.address().port)
    ref = sm.Ref("Worker", me)
    worker.masters[0].send("Master", sm.RegisterWorker("w1", me.host, me.port, ref, 2, 1024, "http://127.0.0.1:1", master))
    await asked.wait()
    await asyncio.sleep(0.05)
    cluster = leader.cluster()
    assert cluster is not None and not cluster.workers


# --- version detection through the driver's web UI


class Page:
    """A fake driver web UI that becomes available after a delay."""

    def __init__(self, version: object, closed: int = 0, status: int = 200) -> None:
        self.version, self.closed, self.status = version, closed, status
        self.asked = 0

    async def start(self) -> int:
        app = web.Application()
        app.router.add_get("/api/v1/version", self.answer)
        self.runner = web.AppRunner(app)
        await self.runner.setup()
        site = web.TCPSite(self.runner, "127.0.0.1", 0)
        await site.start()
        return int(self.runner.addresses[0][1])

    async def answer(self, _: web.Request) -> web.Response:
        self.asked += 1
        if self.asked == self.closed:
            raise web.HTTPNotFound  # Spark attaches its UI handlers one at a time.
        if self.asked < self.closed:
            return web.Response(text="Spark is starting up. Please wait a while until it's ready.")
        return web.json_response({"spark": self.version}, status=self.status)


@pytest.mark.parametrize("line", ["3.4", "3.5"])
async def test_web_ui_is_used_instead_of_the_probe_if_workers_have_both_versions(
    harness: GatewayHarness, line: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(driver_page, "AGAIN_S", 0.01)
    leader = await harness.leading()
    worker = await harness.spark_worker(leader, lines=("3.5", "3.4"))
    await worker.register()
    page = Page(f"{line}.7-vendor", closed=3)
    driver = await harness.driver(leader, line=line)
    driver.register(described(app_ui_url=f"http://elsewhere:{await page.start()}"))
    app_id = await driver.registered()
    await driver.next(sm.ExecutorAdded)
    cluster = leader.cluster()
    assert cluster is not None
    assert cluster.applications[app_id].description.spark_line == line
    assert (page.asked, driver.env.refused) == (4, 0)
    await page.runner.cleanup()


@pytest.mark.parametrize(("version", "status"), [("3.4.4", 403), (7, 200), ("4.0.0", 200), (None, 200)])
async def test_probe_is_used_if_the_web_ui_does_not_report_the_version(
    harness: GatewayHarness, version: object, status: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(driver_page, "AGAIN_S", 0.01)
    leader = await harness.leading()
    worker = await harness.spark_worker(leader, lines=("3.5", "3.4"))
    await worker.register()
    page = Page(version, status=status)
    driver = await harness.driver(leader, line="3.4")
    driver.register(described(app_ui_url=f"http://h:{await page.start()}"))
    app_id = await driver.registered()
    cluster = leader.cluster()
    assert cluster is not None
    assert "checking whether the application uses Spark 3.4 or 3.5" in " ".join(cluster.explain_entity_state(app_id))
    await driver.next(sm.ExecutorAdded)
    assert (cluster.applications[app_id].description.spark_line, driver.env.refused) == ("3.4", 1)
    await page.runner.cleanup()


async def test_next_leader_continues_version_detection(harness: GatewayHarness, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(driver_page, "AGAIN_S", 0.01)
    first, second = await harness.leading(), await harness.master()
    worker = await harness.spark_worker(first, second, lines=("3.5", "3.4"))
    await worker.register()
    page = Page("3.4.4", closed=10**9)
    driver = await harness.driver(first, second, line="3.4")
    driver.register(described(app_ui_url=f"http://h:{await page.start()}"))
    app_id = await driver.registered()
    await first.stop()
    harness.masters.remove(first)
    await alive(second)
    page.closed = 0
    again = await harness.spark_worker(second, lines=("3.5", "3.4"))
    await again.register()
    while not isinstance(await driver.next(object), sm.ExecutorAdded):
        pass
    cluster = second.cluster()
    assert cluster is not None
    assert cluster.applications[app_id].description.spark_line == "3.4"
    await page.runner.cleanup()


@pytest.mark.parametrize(("url", "port"), [("http://h:4040", 4040), ("http://h", 80), ("https://h:1", 0), ("", 0), ("http://h:x", 0)])
def test_port_of_web_ui_url(url: str, port: int) -> None:
    assert driver_page.queryable_web_ui_port(url) == port
