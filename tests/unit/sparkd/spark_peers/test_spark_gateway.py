"""Spark applications at a sparkd master: registration, executor notifications, failover, and driver exit."""

from __future__ import annotations

import asyncio
import logging
import re
from dataclasses import replace

import pytest
from gateway_peers import app, apps
from support.daemons.gateway_harness import Driver, GatewayHarness, described
from support.daemons.master_harness import alive, engine_of, until

from sparkd.coordination.api import StoreUnavailable
from sparkd.core.states import ApplicationState, MasterStatus
from sparkd.core.values import ProcessRef, ResourceProfile
from sparkd.rpc import messages as msg
from sparkd.rpc.spark import messages as sm


async def test_an_application_registers_once(harness: GatewayHarness) -> None:
    master = await harness.leading()
    driver = await harness.driver(master)
    driver.register(described(max_cores=3, cores=2))
    app_id = await driver.registered()
    known = app(master, app_id).description
    assert (known.name, known.user, known.address, known.max_cores) == ("an application", "me", driver.address, 3)
    assert (known.profile.cores, known.profile.memory_mb, known.spark_line, known.web_ui) == (2, 512, "4.3", "http://driver:4040")
    assert known.payload.startswith(b"\xac\xed")
    driver.register(described(max_cores=3, cores=2))  # The driver retries its registration.
    assert await driver.registered() == app_id and apps(master) == [app_id]
    assert master.metric_values()["applications_connected"] == 1
    driver.masters[0].send("Master", sm.UnregisterApplication(app_id))
    await until(lambda: app(master, app_id).state is ApplicationState.FINISHED)


async def test_executors_are_added_updated_and_lost(harness: GatewayHarness) -> None:
    master = await harness.leading()
    worker = await harness.spark_worker(master)
    await worker.register()
    driver = await harness.driver(master)
    driver.register(described(cores=2))
    app_id = await driver.registered()
    first, second = await driver.next(sm.ExecutorAdded), await driver.next(sm.ExecutorAdded)
    assert (first.id, first.worker_id, first.host_port, first.cores, first.memory) == (0, "w1", f"127.0.0.1:{worker.info.port}", 2, 512)
    assert second.id == 1
    launch = await worker.next(msg.LaunchExecutor)
    assert launch.ref == ProcessRef("executor", app_id, 0) and launch.description.payload.startswith(b"\xac\xed")
    await worker.next(msg.LaunchExecutor)
    await worker.send_report(launch.ref, "RUNNING")
    assert await driver.next(sm.ExecutorUpdated) == sm.ExecutorUpdated(0, "RUNNING")
    worker.links[0].send(msg.Journal((worker.report(launch.ref, "EXITED", exit_code=-9, message="killed by signal 9"),)))
    assert await driver.next(sm.ExecutorUpdated) == sm.ExecutorUpdated(0, "EXITED", "killed by signal 9", 137)
    assert (await driver.next(sm.ExecutorAdded)).id == 2
    assert await driver.masters[0].send_request("Master", sm.RequestExecutors(app_id, ((sm.Profile(0, 2, 512), 1),))) is True
    assert await driver.masters[0].send_request("Master", sm.KillExecutors(app_id, ("2", "x", "-1", "99999999999"))) is True
    assert list(app(master, app_id).executors) == [1]
    worker.links[0].send(msg.Decommissioned())
    assert await driver.next(sm.ExecutorUpdated) == sm.ExecutorUpdated(1, "DECOMMISSIONED", "worker decommissioned", None, "127.0.0.1")


async def test_stage_profiles_inherit_unset_values_from_the_default_profile(harness: GatewayHarness) -> None:
    master = await harness.leading()
    driver = await harness.driver(master)
    driver.register(described(cores=2))
    app_id = await driver.registered()
    assert await driver.masters[0].send_request("Master", sm.RequestExecutors(app_id, ((sm.Profile(1, None, 900), 3), (sm.Profile(2), 1))))
    profiles = app(master, app_id).profiles
    assert (profiles[1].cores, profiles[1].memory_mb, profiles[2].cores, profiles[2].memory_mb) == (2, 900, 2, 512)
    gpu = sm.Profile(3, 1, None, {"gpu": 1, "fpga": 0})
    assert await driver.masters[0].send_request("Master", sm.RequestExecutors(app_id, ((gpu, 3),))) is True
    assert (profiles := app(master, app_id).profiles)[3] == ResourceProfile(3, 1, 512, {"gpu": 1})
    assert await driver.masters[0].send_request("Master", sm.RequestExecutors("app-unknown", ((sm.Profile(0), 3),))) is False
    assert await driver.masters[0].send_request("Master", sm.KillExecutors("app-unknown", ("1",))) is False
    assert sorted(profiles) == [0, 1, 2, 3]


@pytest.mark.parametrize(
    ("description", "why"),
    [
        (described(max_cores=0), "spark.cores.max must be at least 1"),
        (described(profile=sm.Profile(0, 1, 512, {"g" * 65: 2})), "a name of 1 to 64"),
    ],
)
async def test_invalid_application_is_rejected_with_the_reason(
    harness: GatewayHarness, description: sm.AppDescription, why: str, caplog: pytest.LogCaptureFixture
) -> None:
    master = await harness.leading()
    driver = await harness.driver(master)
    driver.register(description)
    removed = await driver.next(sm.ApplicationRemoved)
    assert re.search(why, removed.message), removed
    assert not apps(master) and "application_refused" in caplog.text and "secret" not in caplog.text


async def test_application_finishes_when_its_driver_exits(harness: GatewayHarness) -> None:
    master = await harness.leading()
    driver = await harness.driver(master)
    driver.register()
    app_id = await driver.registered()
    await driver.stop()
    await until(lambda: app(master, app_id).state is ApplicationState.FINISHED)
    assert app(master, app_id).message == "its driver disconnected"


async def test_another_driver_at_the_same_address_is_another_application(harness: GatewayHarness) -> None:
    master = await harness.leading()
    first = await harness.driver(master)
    first.register()
    app_id = await first.registered()
    impostor = await Driver().start()
    harness.drivers.append(impostor)
    impostor.env.me = first.env.me  # Reuse the first driver's address before its connection is detected as dead.
    await impostor.connect(master)
    impostor.register(described("another"))
    other = await impostor.registered()
    assert other != app_id and apps(master) == [other]
    assert "another driver" in app(master, app_id).message
    await until(lambda: len(first.closed) == 1)


async def test_standby_holds_a_registration_until_it_becomes_the_leader(harness: GatewayHarness) -> None:
    leader = await harness.leading()
    standby = await harness.master()
    driver = await harness.driver(standby)
    driver.register()
    assert await driver.quiet()
    assert await driver.masters[0].send_request("endpoint-verifier", sm.CheckExistence("Master")) is True
    assert await driver.masters[0].send_request("Master", sm.RequestExecutors("app", ((sm.Profile(0), 3),))) is False
    await leader.stop()
    harness.masters.remove(leader)
    await alive(standby)
    assert await driver.registered() in apps(standby)


async def test_new_leader_uses_the_existing_driver_connection(harness: GatewayHarness) -> None:
    first = await harness.leading()
    second = await harness.master()
    driver = await harness.driver(first, second)
    driver.register(described(max_cores=2))
    app_id = await driver.registered()
    await first.stop()
    harness.masters.remove(first)
    changed = await driver.next(sm.MasterChanged)
    assert changed.master == sm.Ref("Master", sm.Address("127.0.0.1", second.address().port))
    assert changed.master_web_ui_url == second.address().web_ui
    assert driver.master is driver.masters[1]
    assert len(driver.closed) == 1  # The old leader closed its connection, so the driver waits for a new master.
    await until(lambda: app(second, app_id).state is ApplicationState.WAITING)
    assert driver.env.counts.accepted == 0  # No master has opened a connection to the driver.
    await driver.stop()
    await until(lambda: app(second, app_id).state is ApplicationState.FINISHED)


async def test_unconfigured_leader_dials_the_driver_and_loses_no_notifications(harness: GatewayHarness) -> None:
    first = await harness.leading()
    worker, driver, executor = await harness.running(first)
    second = await harness.master()
    await first.stop()
    harness.masters.remove(first)
    await driver.next(sm.MasterChanged)
    assert driver.master is not driver.masters[0]
    await until(lambda: app(second, driver.app_id).state is ApplicationState.RUNNING)
    again = await harness.spark_worker(second)
    await again.register(0, replace(worker.report(executor, "RUNNING"), cores=4, memory_mb=512, seq=0))
    await again.send_report(executor, "EXITED", exit_code=1, message="Command exited with code 1")
    assert await driver.next(sm.ExecutorUpdated) == sm.ExecutorUpdated(0, "EXITED", "Command exited with code 1", 1)
    assert second.metric_values()["applications_connected"] == 1


async def test_driver_that_died_during_the_outage_is_logged_and_removed(harness: GatewayHarness, caplog: pytest.LogCaptureFixture) -> None:
    first = await harness.leading()
    driver = await harness.driver(first)
    driver.register()
    app_id = await driver.registered()
    second = await harness.master()
    second.settings = replace(second.settings, policy=replace(second.settings.policy, worker_timeout_s=0.6))
    driver.server.close()
    await first.stop()
    harness.masters.remove(first)
    await driver.stop()
    await alive(second)
    await until(lambda: app(second, app_id).problem, "the problem")
    assert driver.address in app(second, app_id).problem and "refused" in app(second, app_id).problem
    assert second.metric_values()["drivers_unreachable"] == 1
    await until(lambda: app(second, app_id).state is ApplicationState.FINISHED)
    await until(lambda: second.metric_values()["drivers_unreachable"] == 0)
    assert caplog.text.count("event=driver_unreachable") == 1


async def test_driver_that_returns_too_late_receives_application_removed(harness: GatewayHarness) -> None:
    master = await harness.leading()
    driver = await harness.driver(master)
    driver.masters[0].send("Master", sm.MasterChangeAcknowledged("app-of-old"))
    assert "unknown to this leader" in (await driver.next(sm.ApplicationRemoved)).message


async def test_a_suspended_leader_stays_the_leader_of_its_applications(harness: GatewayHarness) -> None:
    master = await harness.leading()
    driver, ending, beginning = [await harness.driver(master) for _ in range(3)]
    driver.register()
    ending.register()
    app_id, ended = await driver.registered(), await ending.registered()
    master.on_suspended("a test")
    beginning.register(described("new"))
    assert await beginning.quiet() and not driver.closed
    await ending.stop()
    await until(lambda: master.metric_values()["spark_connections"] == 2)
    master.on_resumed()
    assert await beginning.registered() in apps(master)
    await until(lambda: app(master, ended).state is ApplicationState.FINISHED)
    assert app(master, app_id).state is ApplicationState.WAITING and await driver.quiet()


async def test_brief_lease_expiry_does_not_delay_a_registration_until_the_retry(
    harness: GatewayHarness, monkeypatch: pytest.MonkeyPatch
) -> None:
    master = await harness.leading()
    driver = await harness.driver(master)
    monkeypatch.setattr(engine_of(master), "lease_left_s", lambda: 0.0)
    driver.register()
    assert await driver.quiet() and master.status() is MasterStatus.STANDBY
    monkeypatch.undo()
    assert await driver.registered() in apps(master)


async def test_drivers_follow_the_leader_after_a_state_reload(harness: GatewayHarness, monkeypatch: pytest.MonkeyPatch) -> None:
    master = await harness.leading()
    driver = await harness.driver(master)
    driver.register()
    app_id = await driver.registered()

    async def fails(*_: object) -> None:
        monkeypatch.undo()
        raise StoreUnavailable("disk full")

    monkeypatch.setattr(engine_of(master), "commit", fails)
    other = await harness.driver(master)
    other.register(described("not stored at first"))
    await driver.next(sm.MasterChanged)  # The same leader sends this on the same connection.
    assert await other.registered() in apps(master)  # The driver does not have to retry.
    await until(lambda: app(master, app_id).state is ApplicationState.WAITING)
    assert not driver.closed and len(apps(master)) == 2


async def test_driver_cannot_take_over_another_application(harness: GatewayHarness) -> None:
    master = await harness.leading()
    driver, other = await harness.driver(master), await harness.driver(master)
    driver.register()
    app_id = await driver.registered()
    other.masters[0].send("Master", sm.MasterChangeAcknowledged(app_id))
    other.masters[0].send("Master", sm.RegisterApplication(described("a"), other.env.endpoint_ref("AppClient")))
    assert await other.registered() != app_id
    other.masters[0].send("Master", sm.RegisterApplication(described("b"), driver.env.endpoint_ref("AppClient")))
    assert "connection already belongs" in (await other.next(sm.ApplicationRemoved)).message
    assert len(apps(master)) == 2 and await driver.quiet()
    await other.stop()
    await until(lambda: apps(master) == [app_id])


async def test_driver_that_disconnects_before_registration_leaves_no_state(harness: GatewayHarness) -> None:
    master = await harness.leading()
    driver = await harness.driver(master)
    driver.register()
    await driver.stop()
    await until(lambda: master.metric_values()["spark_messages_total"] == 1 and not apps(master))
    await until(lambda: master.metric_values()["spark_connections"] == 0)
    assert master._gateway is not None and not master._gateway.applications._links and not master._gateway.applications._of


async def test_a_driver_whose_connection_breaks_keeps_its_application(harness: GatewayHarness) -> None:
    """A switch reboot breaks connections while drivers keep running. Apache's Master would finish the application and hang the driver."""
    master = await harness.leading()
    worker, driver, executor = await harness.running(master)
    driver.masters[0].abort()
    await driver.next(sm.MasterChanged)
    await worker.send_report(executor, "EXITED", exit_code=1)
    assert (await driver.next(sm.ExecutorUpdated)).id == executor.number
    assert apps(master) == [executor.owner]
    await driver.stop()
    await until(lambda: not apps(master))


async def test_reachable_driver_that_never_acknowledges_times_out(harness: GatewayHarness, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("sparkd.spark_peers.applications.RECONNECT_TIMEOUT_S", 0.3)
    master = await harness.leading()
    driver = await harness.driver(master)
    driver.register()
    await driver.registered()
    driver.acknowledges = False
    driver.masters[0].abort()
    await driver.next(sm.MasterChanged)
    await until(lambda: not apps(master))


async def test_reconnect_timeout_pauses_during_suspension(harness: GatewayHarness, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("sparkd.spark_peers.applications.RECONNECT_TIMEOUT_S", 1.0)
    master = await harness.leading()
    driver = await harness.driver(master)
    driver.register()
    await driver.registered()
    driver.acknowledges = False
    driver.masters[0].abort()
    await driver.next(sm.MasterChanged)
    master.on_suspended("test")
    await asyncio.sleep(0.8)
    master.on_resumed()
    await asyncio.sleep(0.3)
    assert apps(master) == [driver.app_id]
    await until(lambda: not apps(master))


async def test_reconnect_timeout_does_not_finish_a_new_driver_at_the_same_address(
    harness: GatewayHarness, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("sparkd.spark_peers.applications.RECONNECT_TIMEOUT_S", 0.3)
    master = await harness.leading()
    driver = await harness.driver(master)
    driver.register(described("old"))
    old = await driver.registered()
    driver.acknowledges = False  # The new process listens at the address but has no AppClient yet.
    driver.masters[0].abort()
    await driver.next(sm.MasterChanged)
    driver.masters.clear()
    await driver.connect(master)
    driver.register(described("new"))
    assert await driver.registered() != old
    await asyncio.sleep(0.5)
    assert apps(master) == [driver.app_id] and not driver.masters[0].is_closing


@pytest.mark.parametrize("standby_holds_registration", [True, False])
async def test_driver_that_missed_its_id_receives_it_from_the_next_leader(harness: GatewayHarness, standby_holds_registration) -> None:
    """The leader failed after it stored the registration and before it responded."""
    first, second = await harness.leading(), await harness.master()
    driver = await harness.driver(first)
    if standby_holds_registration:
        await driver.connect(second)
    driver.register()
    app_id = await driver.registered()
    driver.app_id = ""
    await first.stop()
    harness.masters.remove(first)
    await driver.next(sm.MasterChanged)
    if not standby_holds_registration:
        await driver.connect(second)
        driver.register()  # This is the driver's normal retry.
    assert await driver.registered() == app_id
    await until(lambda: app(second, app_id).state is ApplicationState.WAITING)


async def test_fifty_drivers_follow_at_the_first_attempt(harness: GatewayHarness, caplog: pytest.LogCaptureFixture) -> None:
    """This is not a benchmark. `make bench` measures the duration."""
    caplog.set_level(logging.WARNING)
    first = await harness.leading()
    drivers = [await harness.driver(first) for _ in range(50)]
    for driver in drivers:
        driver.register()
    for driver in drivers:
        await driver.registered()
    second = await harness.master()
    await first.stop()
    harness.masters.remove(first)
    await alive(second)
    cluster = second.cluster()
    assert cluster is not None
    await until(lambda: cluster.count_unconfirmed_entities() == (0, 0))
    assert second._gateway is not None and second._gateway._spark.counts.dialled == 50
    assert "event=driver_unreachable" not in caplog.text  # The dialled counter excludes failures, so check the log too.
    assert second.metric_values()["applications_connected"] == 50
