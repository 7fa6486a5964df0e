"""The web UI, Spark's clients and Apache's Workers see only stored state, and read-only requests never cause a reload."""

from __future__ import annotations

import asyncio
from collections.abc import Sequence
from dataclasses import replace
from types import SimpleNamespace

import aiohttp
import pytest
from pipeline_harness import ack, running_pipeline, settle, write
from support.daemons.gateway_harness import GatewayHarness
from support.daemons.http_fakes import FakeMaster
from support.daemons.master_harness import TRUE, alive, settings, until
from support.daemons.peer_harness import Cluster
from support.memory_engine import MemoryEngine, MemoryEnsemble

from sparkd.core.effects import Outcome, Write
from sparkd.core.events import UnregisterApplication
from sparkd.core.revocations import Revocation
from sparkd.core.states import MasterStatus
from sparkd.http import json_pages
from sparkd.http.interfaces import NotDurable
from sparkd.http.json_pages import StoredState
from sparkd.master import pipeline
from sparkd.master.daemon import Master
from sparkd.rpc import messages as msg
from sparkd.rpc.spark import messages as sm
from sparkd.settings import RecoverySettings
from sparkd.util.clock import seconds_since_boot, unix_time_ms


class Stalling(MemoryEngine):
    """An engine whose commits wait for `gate` while its lease stays valid, as at the start of a partition or a ZooKeeper election."""

    def __init__(self, ensemble: MemoryEnsemble) -> None:
        super().__init__(ensemble)
        self.gate = asyncio.Event()
        self.gate.set()

    async def commit(self, batch: Sequence[Write], request_id: str) -> None:
        await self.gate.wait()
        await super().commit(batch, request_id)


class WaitCounter:
    """Counts the calls that wait for the store, starting now."""

    def __init__(self, master: Master) -> None:
        self.times, self._settled = 0, master.wait_until_stored
        master.wait_until_stored = self.settled  # type: ignore[method-assign]

    async def settled(self) -> bool:
        self.times += 1
        return await self._settled()


async def test_no_endpoint_shows_unstored_state(harness: GatewayHarness, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(json_pages, "AGE_S", 0.0)  # Disable the /json/ cache.
    monkeypatch.setattr(json_pages, "ASKED_S", 3600.0)
    monkeypatch.setattr(pipeline, "SUSPENDED_WAIT_S", 0.0)  # Any pending request would now force a reload.
    harness.ensemble.session_s = 60.0  # The lease must not expire during the test.
    engine = Stalling(harness.ensemble)
    leader = await harness.leading(engine)
    core = leader.cluster()
    worker = await harness.worker(leader)
    await worker.register()
    driver_id = (await leader.submit(TRUE)).id
    ref = (await worker.next(msg.LaunchDriver)).ref
    await worker.send_report(ref, "RUNNING")
    client = (await harness.driver(leader)).masters[0]
    web, rest = leader.address().web_ui, leader.address().rest
    api = f"{rest}/sparkd/v1"
    notify = [f"{web}/", f"{web}/driver/?driverId={driver_id}", f"{rest}/v1/submissions/status/{driver_id}"]
    notify += [f"{api}/drivers", f"{api}/drivers/{driver_id}", f"{api}/explain/{driver_id}", f"{api}/state"]
    others = [f"{web}/json/clusterutilization", f"{api}/workers", f"{api}/applications"]

    async with aiohttp.ClientSession() as session:

        async def page(url: str) -> str:
            async with session.get(url) as answer:
                return await answer.text()

        async def state() -> tuple[str, list[str]]:
            async with session.get(f"{web}/json/") as answer:
                found = await answer.json()
            return found["status"], [row["state"] for row in (*found["activedrivers"], *found["completeddrivers"])]

        assert await state() == ("ALIVE", ["RUNNING"])
        engine.gate.clear()
        worker.links[0].send(msg.Journal((worker.report(ref, "FINISHED", exit_code=0),)))
        await until(lambda: core is not None and driver_id in core.completed_drivers, "its end, in memory")
        waiting = WaitCounter(leader)
        reading = [asyncio.create_task(page(url)) for url in (*notify, *others)]
        asking = asyncio.create_task(client.send_request("Master", sm.RequestDriverStatus(driver_id)))
        everybody = [*reading, asking]
        await until(lambda: waiting.times == len(everybody) or any(task.done() for task in everybody), "all of them")
        assert not any(task.done() for task in everybody)
        for _ in range(2):
            assert await state() == ("ALIVE", ["RUNNING"]), "the last state that was stored, without the store"
        monkeypatch.setattr(json_pages, "ASKED_S", -1.0)  # Simulate a client that polls rarely.
        before = waiting.times
        seldom = asyncio.create_task(state())
        await until(lambda: waiting.times > before, "the newest state")
        assert not any(task.done() for task in (seldom, *everybody))

        engine.cut, engine.clock = True, lambda: seconds_since_boot() + 60.0  # The lease also expires.
        assert await state() == ("STANDBY", [])
        engine.wake()
        assert await seldom == ("STANDBY", [])
        assert not any("FINISHED" in text for text in await asyncio.gather(*reading))
        status = await asking
        assert isinstance(status, sm.DriverStatusResponse) and not status.found and "STANDBY" in (status.exception or "")

        engine.gate.set()
        harness.ensemble.resume(engine)
        await alive(leader)
        assert await state() == ("ALIVE", ["FINISHED"])
        assert all(["FINISHED" in await page(url) for url in notify])
        assert await client.send_request("Master", sm.RequestDriverStatus(driver_id)) == sm.DriverStatusResponse(
            True, "FINISHED", "w1", f"127.0.0.1:{worker.info.port}"
        )
    figures = leader.metric_values()
    assert leader.cluster() is core and (figures["reloads_total"], figures["refused_requests_total"]) == (0, 0)


async def test_an_application_is_reported_as_inactive_only_after_that_is_stored(harness: GatewayHarness) -> None:
    engine = Stalling(harness.ensemble)
    leader = await harness.leading(engine)
    _, driver, _ = await harness.launched(leader)
    engine.gate.clear()
    leader.post_event(UnregisterApplication(driver.app_id))
    killing = asyncio.create_task(leader.kill_application(driver.app_id))
    await settle()
    assert not killing.done()
    engine.gate.set()
    answer = await killing
    assert not answer.ok and "is not active" in answer.message


@pytest.mark.parametrize("change", ["kill_application", "decommission", "revoke"])
async def test_a_change_that_the_store_rejects_is_not_acknowledged(harness, tmp_path, change):
    leader = await harness.master(given=replace(settings(), recovery=RecoverySettings(state_dir=tmp_path)))
    await alive(leader)
    worker, driver, _ = await harness.launched(leader)
    target = {
        "kill_application": driver.app_id,
        "decommission": [worker.info.host],
        "revoke": Revocation("user", "ada", unix_time_ms(), "otto"),
    }
    harness.ensemble.refuse = "No space left on device"
    with pytest.raises(NotDurable):
        await getattr(leader, change)(target[change])


# --- /json/


class Held(FakeMaster):
    """A fake master on which the test decides when each response's state counts as stored."""

    def __init__(self) -> None:
        super().__init__()
        self.stored: list[asyncio.Future[bool]] = []

    async def wait_until_stored(self) -> bool:
        self.stored.append(asyncio.get_running_loop().create_future())
        return await self.stored[-1]


async def test_json_waits_for_the_first_response_of_a_term_and_follows_a_slow_store(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(json_pages, "AGE_S", 0.0)
    monkeypatch.setattr(json_pages, "PATIENCE_S", 0.0)  # The store is always slower than the timeout.
    monkeypatch.setattr(json_pages, "ASKED_S", 3600.0)
    daemon = Held()
    texts = iter(range(1, 100))
    daemon.core = SimpleNamespace(state_as_spark_json=lambda: {"cores": next(texts)})  # type: ignore[assignment]
    shown = StoredState(daemon)

    async def cores() -> str:
        return (await shown.committed_state_text()).partition('"cores":')[2].partition(",")[0]

    readers = [asyncio.create_task(cores()) for _ in range(3)]
    await until(lambda: len(daemon.stored) == 3)
    await settle()
    assert not any(reader.done() for reader in readers)
    daemon.stored[1].set_result(True)
    assert await readers[1] == "2"
    daemon.stored[0].set_result(True)  # An older response is confirmed late.
    assert [await readers[0], await cores()] == ["2", "2"]
    daemon.stored[3].set_result(True)
    await settle()
    assert await cores() == "4"
    daemon.reported_status = MasterStatus.STANDBY
    assert await cores() == "0"
    daemon.reported_status = MasterStatus.ALIVE
    again = asyncio.create_task(cores())
    await until(lambda: len(daemon.stored) == 6)
    await settle()
    assert not again.done(), "nothing of a term before"
    daemon.stored[2].set_result(False)
    daemon.stored[4].set_result(False)
    daemon.stored[5].set_result(True)
    assert await again == "6"


# --- the pipeline


async def test_settled_returns_immediately_if_the_queue_is_empty() -> None:
    async with running_pipeline() as harness:
        harness.post(Outcome((write("a"),), (ack(1),)))
        await until(lambda: harness.out)
        await settle()
        reading = harness.line.wait_until_stored()
        with pytest.raises(StopIteration) as end:
            reading.send(None)  # The coroutine completes without yielding to the event loop.
        assert end.value.value is True


async def test_settled_does_not_wait_for_later_events() -> None:
    async with running_pipeline() as harness:
        harness.store.gate.clear()
        harness.store.before = harness.store.gate.clear  # one transaction at a time
        harness.post(Outcome((write("a"),)))
        await settle()
        readers = [asyncio.create_task(harness.line.wait_until_stored()) for _ in range(100)]
        await settle()
        harness.post(Outcome((write("b"),)))
        late = asyncio.create_task(harness.line.wait_until_stored())
        await settle()
        assert not any(reader.done() for reader in readers) and len(harness.line) == 1
        harness.store.gate.set()
        assert all(await asyncio.gather(*readers)) and not late.done()
        harness.store.gate.set()
        assert await late


@pytest.mark.parametrize("how", ["closed", "suspended", "lease over"])
async def test_settled_reports_lost_leadership_without_counting_as_a_rejected_request(how: str, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(pipeline, "SUSPENDED_WAIT_S", 0.0)
    async with running_pipeline() as harness:
        harness.store.gate.clear()
        harness.post(Outcome((write("a"),), (ack(1),)))
        if how == "lease over":
            harness.store.lease = 0.01
        reading = asyncio.create_task(harness.line.wait_until_stored())
        await settle()
        if how == "closed":
            harness.line.close()
        elif how == "suspended":
            harness.line.suspend()
        else:
            harness.store.lease = 0.0
        assert await reading is False and await harness.line.wait_until_stored() is False
        if how == "suspended":
            await until(
                lambda: harness.line._suspend_timer is not None and harness.line._suspend_timer.when() <= asyncio.get_running_loop().time()
            )
            await settle()
            harness.line.resume()
            harness.store.gate.set()
            await until(lambda: harness.out == [ack(1)])
        assert harness.broken == [] and harness.figures.refused == 0


# --- Apache's workers


async def test_apache_workers_get_replies_only_after_the_state_is_stored(cluster: Cluster) -> None:
    worker = await cluster.worker(retry_s=60.0)
    assert worker.master is not None and worker.master_address is not None
    may, waiting = asyncio.Event(), WaitCounter(cluster.leader)
    settled = waiting._settled

    async def slow() -> bool:
        await may.wait()
        return await settled()

    waiting._settled = slow
    worker.master.send("Master", worker._registration(worker.master_address))
    assert await worker.ask_master(sm.ExecutorStateChanged("app-x", 1, "RUNNING")) is True  # for an application that has just finished
    await until(lambda: waiting.times == 2, "both")
    assert await worker.ask_master(sm.RequestReadyz()) is True  # This round trip flushes earlier messages.
    assert not worker.of(sm.KillExecutor) and len(worker.of(sm.RegisteredWorker)) == 1
    may.set()
    await worker.until(lambda: worker.of(sm.KillExecutor) and len(worker.of(sm.RegisteredWorker)) == 2)


async def test_replies_based_on_discarded_state_are_not_sent(cluster: Cluster) -> None:
    worker = await cluster.worker(retry_s=60.0)
    memory, waiting = cluster.leader.in_memory_cluster(), WaitCounter(cluster.leader)
    may, settled = asyncio.Event(), waiting._settled

    async def late() -> bool:
        if not may.is_set():
            await may.wait()
            return False
        return await settled()

    waiting._settled = late
    assert await worker.ask_master(sm.ExecutorStateChanged("app-x", 1, "RUNNING")) is True
    await until(lambda: waiting.times == 1, "the order")
    cluster.harness.ensemble.refuse = "No space left on device"
    with pytest.raises(NotDurable):
        await cluster.leader.submit(TRUE)
    cluster.harness.ensemble.refuse = ""
    await until(lambda: cluster.leader.in_memory_cluster() not in (None, memory), "what is stored")
    may.set()
    await until(
        lambda: not any("ApacheWorkers._kill_after_state_is_stored" in repr(task.get_coro()) for task in asyncio.all_tasks()), "its end"
    )
    await until(lambda: cluster.known(worker).connected, "the worker, asked anew")
    assert waiting.times == 1 and not worker.of(sm.KillExecutor)
