"""Applications during a failover: impostor connections, requests in flight, and partially stored changes."""

from __future__ import annotations

import asyncio
from dataclasses import replace

import pytest
from gateway_peers import Intruder, app, apps
from support.daemons.core_harness import CoreHarness, an_app
from support.daemons.gateway_harness import Driver, GatewayHarness, described
from support.daemons.master_harness import alive, engine_of, until
from support.daemons.peer_harness import Cluster
from support.polling import DEADLINE_S, NEVER_S

from sparkd.coordination.api import StoreUnavailable
from sparkd.core import events
from sparkd.core.effects import Outcome
from sparkd.core.states import ApplicationState
from sparkd.master.daemon import Master
from sparkd.rpc.spark import messages as sm
from sparkd.spark_peers import applications, pending


async def over(harness: GatewayHarness, first: Master, second: Master) -> None:
    await first.stop()
    harness.masters.remove(first)
    await alive(second)


async def test_driver_is_dialled_despite_an_impostor_connection_and_gets_missed_messages(
    harness: GatewayHarness, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(applications, "ANSWER_S", 0.3)
    first = await harness.leading()
    worker, driver, executor = await harness.running(first)
    second = await harness.master()
    intruder = await Intruder(driver).connect(second)
    intruder.register(described("another"))
    await until(lambda: any(link.peers for link in second._gateway.applications._links.values()))  # type: ignore[union-attr]
    await over(harness, first, second)
    again = await harness.spark_worker(second)
    ended = replace(worker.report(executor, "EXITED", exit_code=1, message="ended while nobody led"), cores=4, memory_mb=512)
    await again.register(0, ended)
    await until(lambda: len(intruder.messages) > 1)
    await driver.next(sm.MasterChanged)
    assert await driver.next(sm.ExecutorUpdated) == sm.ExecutorUpdated(0, "EXITED", "ended while nobody led", 1)
    assert (await driver.next(sm.ExecutorAdded)).id == 1
    assert app(second, driver.app_id).state is ApplicationState.RUNNING and await driver.quiet()
    intruder.writer.close()


async def test_driver_that_acknowledges_late_gets_each_message_once(harness: GatewayHarness, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(applications, "ANSWER_S", 0.1)
    first, second = await harness.leading(), await harness.master()
    worker, driver, executor = await harness.launched(first, second)
    driver.acknowledges = False  # Simulate a long pause in the driver.
    await over(harness, first, second)
    await driver.next(sm.MasterChanged)
    again = await harness.spark_worker(second)
    await again.register(0, replace(worker.report(executor, "EXITED", exit_code=1), cores=4, memory_mb=512))
    received = [await asyncio.wait_for(driver.messages.get(), DEADLINE_S) for _ in range(2)]  # Two connections, so any order.
    assert {type(message) for message in received} == {sm.ExecutorUpdated, sm.MasterChanged} and await driver.quiet()
    driver.masters[1].send("Master", sm.MasterChangeAcknowledged(driver.app_id))
    assert (await driver.next(sm.ExecutorAdded)).id == 1 and await driver.quiet()


async def test_application_finishes_if_its_driver_acknowledges_during_dialling_and_then_dies(harness: GatewayHarness) -> None:
    first = await harness.leading()
    driver = await harness.driver(first)
    driver.register()
    app_id = await driver.registered()
    second = await harness.master()
    driver.server.close()  # The master can no longer connect to the driver.
    await over(harness, first, second)
    await until(lambda: app(second, app_id).problem)
    await driver.connect(second)
    driver.masters[1].send("Master", sm.MasterChangeAcknowledged(app_id))
    await until(lambda: app(second, app_id).state is ApplicationState.WAITING)
    await driver.stop()
    await until(lambda: app(second, app_id).state is ApplicationState.FINISHED)
    assert second.metric_values()["drivers_unreachable"] == 0


async def test_dialling_backs_off_if_the_peer_keeps_closing_the_connection(harness: GatewayHarness) -> None:
    first = await harness.leading()
    driver = await harness.driver(first)
    driver.register()
    await driver.registered()
    second = await harness.master()
    driver.server.close()
    came = 0

    async def hangs_up(_: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        nonlocal came
        came += 1
        writer.close()

    server = await asyncio.start_server(hangs_up, "127.0.0.1", driver.port)
    await over(harness, first, second)
    await until(lambda: came)
    await asyncio.sleep(0.5)
    server.close()
    assert came < 12, came


@pytest.mark.parametrize("kind", ["kill", "request"])
async def test_request_to_a_suspended_leader_is_answered_when_it_resumes(harness: GatewayHarness, kind: str) -> None:
    master = await harness.leading()
    _, driver, _ = await harness.launched(master)
    app_id = driver.app_id
    master.on_suspended("a test")
    asked = sm.KillExecutors(app_id, ("0",)) if kind == "kill" else sm.RequestExecutors(app_id, ((sm.Profile(0, 4, 512), 0),))
    answer = asyncio.create_task(driver.masters[0].send_request("Master", asked))
    assert not (await asyncio.wait([answer], timeout=0.2))[0]
    master.on_resumed()
    assert await answer is True
    assert app(master, app_id).targets == {0: 0} if kind == "request" else 0 not in app(master, app_id).executors


async def test_request_to_a_deposed_leader_fails_without_waiting(harness: GatewayHarness, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("sparkd.master.pipeline.SUSPENDED_WAIT_S", NEVER_S)
    master = await harness.leading()
    driver = await harness.driver(master)
    driver.register()
    app_id = await driver.registered()
    master.on_suspended("a test")
    answer = asyncio.create_task(driver.masters[0].send_request("Master", sm.KillExecutors(app_id, ("0",))))
    await asyncio.sleep(0.05)
    master.on_deposed("a test")
    with pytest.raises(Exception, match="closed the connection"):
        await asyncio.wait_for(answer, DEADLINE_S)


async def test_new_driver_at_the_same_address_does_not_inherit_the_old_application(
    harness: GatewayHarness, monkeypatch: pytest.MonkeyPatch
) -> None:
    """spark.driver.port is set, and the driver was restarted while there was no leader."""
    monkeypatch.setattr(applications, "ANSWER_S", 0.1)
    first, second = await harness.leading(), await harness.master()
    driver = await harness.driver(first)
    driver.register()
    old = await driver.registered()
    driver.acknowledges = False
    anew = await Driver().start()
    harness.drivers.append(anew)
    anew.env.me = driver.env.me
    await anew.connect(second)
    anew.register(described("anew"))
    await until(lambda: any(link.pending for link in second._gateway.applications._links.values()))  # type: ignore[union-attr]
    await over(harness, first, second)
    await anew.next(sm.MasterChanged)
    new = await anew.registered()
    assert new != old and apps(second) == [new] and app(second, new).description.name == "anew"


async def fail_over_to_a_new_driver(harness, recovery_timeout_s=NEVER_S):
    """Replace a driver while there is no leader. Return the next leader, the old application's id, and the dialled new driver."""
    first, second = await harness.leading(), await harness.master()
    second.settings = replace(second.settings, policy=replace(second.settings.policy, worker_timeout_s=recovery_timeout_s))
    old = await harness.driver(first)
    old.register()
    old_id = await old.registered()
    old.server.close()
    await over(harness, first, second)
    await old.stop()
    new = await harness.driver(port=old.port)
    await new.next(sm.MasterChanged)
    return second, old_id, new


async def test_dialled_new_driver_gets_its_own_id_and_keeps_its_connections(harness):
    """Spark invents an application id if the connection that delivered MasterChanged closes before the registration is confirmed."""
    master, old_id, new = await fail_over_to_a_new_driver(harness)
    assert await new.quiet()
    await new.connect(master)
    new.register(described("new"))
    assert await new.registered() != old_id
    assert apps(master) == [new.app_id]
    assert await new.quiet() and new.closed == []


async def test_dialled_new_driver_does_not_revive_the_old_drivers_expired_registration(harness, monkeypatch):
    """The old driver's host was reset, so the standby still holds that driver's registration on a half-open connection."""
    monkeypatch.setattr(applications, "ANSWER_S", 0.1)
    monkeypatch.setattr(pending, "RETRIED_S", 0.0)
    first, second = await harness.leading(), await harness.master()
    second.settings = replace(second.settings, policy=replace(second.settings.policy, worker_timeout_s=NEVER_S))
    old = await harness.driver(first, second)
    old.register(described("old"))
    old_id = await old.registered()
    await until(lambda: any(link.pending for link in second._gateway.applications._links.values()))
    old.acknowledges = False
    old.server.close()
    new = await harness.driver(port=old.port)

    await over(harness, first, second)
    await new.next(sm.MasterChanged)
    assert await new.quiet()
    assert apps(second) == [old_id] and app(second, old_id).state is ApplicationState.UNKNOWN

    await new.connect(second)
    new.register(described("new"))
    assert await new.registered() != old_id
    assert apps(second) == [new.app_id] and app(second, new.app_id).description.name == "new"


@pytest.mark.parametrize("cause", ["timeout", "kill"])
async def test_dialled_new_driver_survives_the_end_of_the_old_application(harness, cause):
    master, old_id, new = await fail_over_to_a_new_driver(harness, recovery_timeout_s=3.0)
    if cause == "kill":
        master.post_event(events.UnregisterApplication(old_id, "KILLED"))
    await until(lambda: app(master, old_id).state.is_final)
    assert await new.quiet() and new.closed == []
    await new.connect(master)
    new.register(described("new"))
    assert await new.registered() != old_id


async def test_driver_that_acknowledges_after_the_timeout_receives_application_removed(harness):
    first, second = await harness.leading(), await harness.master()
    second.settings = replace(second.settings, policy=replace(second.settings.policy, worker_timeout_s=0.6))
    driver = await harness.driver(first, second)
    driver.register()
    app_id = await driver.registered()
    driver.acknowledges = False
    await over(harness, first, second)
    await driver.next(sm.MasterChanged)
    await until(lambda: app(second, app_id).state is ApplicationState.FINISHED)
    assert await driver.quiet()
    driver.masters[1].send("Master", sm.MasterChangeAcknowledged(app_id))
    assert "did not respond to the new leader" in (await driver.next(sm.ApplicationRemoved)).message


def test_executors_are_lost_if_only_their_workers_death_was_stored() -> None:
    harness = CoreHarness()
    harness.add_worker("w1", cores=4)
    harness.handle(events.RegisterApplication(1, an_app(address="h:1", max_cores=4)))
    app_id = next(iter(harness.cluster.applications))
    harness.sync()
    lost = harness.workers["w1"]
    lost.connected = False
    while not any(step.after == "DEAD" for step in harness.last.transitions):  # The leader fails while storing this.
        harness.commit(harness.last)
        harness.time += 20
        harness.handle(events.Tick(), stored=False)
    harness.commit(Outcome([write for write in harness.last.writes if write.record is not None]))  # type: ignore[arg-type]
    harness.failover()
    harness.handle(events.ApplicationConfirmed(app_id))
    harness.add_worker("w2", cores=4)
    for _ in range(6):
        harness.pass_time(harness.policy.worker_timeout_s / 4)
        harness.sync()
    application = harness.cluster.applications[app_id]
    assert {one.worker_id for one in application.executors.values()} == {"w2"} and application.cores_granted == 4


@pytest.mark.parametrize("known", [False, True])
async def test_jvm_worker_survives_a_state_reload(cluster: Cluster, known: bool, monkeypatch: pytest.MonkeyPatch) -> None:
    """A new worker registers while the store is failing. An existing worker is queried immediately, not at its next heartbeat."""
    before = await cluster.worker() if known else cluster.fake()

    async def fails(*_: object) -> None:
        monkeypatch.undo()
        raise StoreUnavailable("disk full")

    monkeypatch.setattr(engine_of(cluster.leader), "commit", fails)
    if known:
        await cluster.fake().start()
        await before.until(lambda: before.of(sm.MasterChanged))
    else:
        await (await before.start()).registered()
    await until(lambda: cluster.known(before).connected)
