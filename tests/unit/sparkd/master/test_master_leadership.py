"""Tests for a master during elections, handovers, suspensions and lost leadership, with workers connected over loopback."""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Sequence

import pytest
from support.daemons.master_harness import TRUE, MasterHarness, alive, engine_of, settings, until
from support.memory_engine import MemoryEngine

from sparkd import __version__
from sparkd.coordination import records
from sparkd.coordination.api import Interrupted, Loaded, Misconfigured, StoreUnavailable
from sparkd.core.effects import Write
from sparkd.core.states import DriverState, MasterStatus, WorkerState
from sparkd.core.values import DriverDescription, Epoch
from sparkd.http.interfaces import NotAlive, NotDurable
from sparkd.master import daemon as master_module
from sparkd.master import pipeline
from sparkd.master.daemon import Master
from sparkd.master.metrics import Suspensions
from sparkd.master.run import run_master
from sparkd.rpc import messages as msg
from sparkd.settings import MasterSettings, RestSettings, WebSettings

ALIVE, RECOVERING, STANDBY = MasterStatus.ALIVE, MasterStatus.RECOVERING, MasterStatus.STANDBY


def states(master: Master) -> dict[str, str]:
    cluster = master.cluster()
    assert cluster is not None
    return {driver.id: str(driver.state) for driver in (*cluster.drivers.values(), *cluster.completed_drivers.values())}


async def test_a_driver_from_submission_to_completion(caplog: pytest.LogCaptureFixture) -> None:
    caplog.set_level(logging.DEBUG)
    async with MasterHarness().in_use() as harness:
        leader = await harness.leading()
        worker = await harness.worker(leader)
        accepted = await worker.register()
        assert accepted.epoch == leader.epoch()
        version = leader.state_version()
        answer = await leader.submit(DriverDescription("command", "n", argv=("true",), environment={"PASSWORD": "hunter2"}))
        assert answer.ok
        launch = await worker.next(msg.LaunchDriver)
        assert (launch.epoch, launch.ref.owner, launch.description.argv) == (leader.epoch(), answer.id, ("true",))
        assert (await worker.send_report(launch.ref, "RUNNING")).seq == 1
        assert (await worker.send_report(launch.ref, "FINISHED", exit_code=0)).seq == 2
        assert states(leader) == {answer.id: "FINISHED"}
        assert leader.state_version() > version
        figures = leader.metric_values()
        assert figures["elections_total"] == 1 and figures["commits_total"] >= 3
        cluster = leader.cluster()
        assert cluster is not None and [each.state for each in cluster.workers.values()] == ["ALIVE"]
        assert figures["recovery_total_seconds"] > 0 and figures["persist_seconds_sum"] > 0
    assert "hunter2" not in caplog.text, "a driver's environment is in the log"
    assert "to=FINISHED" in caplog.text and 'from=STANDBY to=RECOVERING cause="elected"' in caplog.text


async def test_a_standby_rejects_requests_and_names_the_leader(harness: MasterHarness) -> None:
    leader = await harness.leading()
    standby = await harness.master()
    await until(lambda: standby.leader() == leader.address(), "the leader's address")
    assert standby.status() is STANDBY and standby.cluster() is None
    for call in (
        standby.submit(TRUE),
        standby.kill_driver("d"),
        standby.kill_all(),
        standby.clear_completed(),
        standby.decommission(["h"]),
    ):
        with pytest.raises(NotAlive) as refusal:
            await call
        assert refusal.value.leader == leader.address() and str(refusal.value) == "Current state is not alive: STANDBY"
    worker = await harness.worker(standby)
    assert await worker.next(msg.Standby) == msg.Standby(leader.address())
    worker.links[0].send(msg.Register(worker.info, release=__version__))
    assert await worker.next(msg.Standby) == msg.Standby(leader.address())
    assert standby.masters()[0] == leader.address() and set(standby.masters()) == {leader.address(), standby.address()}


async def test_a_handover_steps_down_before_releasing_the_latch(harness: MasterHarness, monkeypatch: pytest.MonkeyPatch) -> None:
    leader, standby = await harness.leading(), await harness.master()
    worker = await harness.worker(leader, standby)
    await worker.next(msg.Standby, 1)
    await worker.register()
    answer = await leader.submit(TRUE)
    ref = (await worker.next(msg.LaunchDriver)).ref
    seen: list[tuple[MasterStatus, bool]] = []
    remove = harness.ensemble.remove

    def watched(engine: MemoryEngine) -> None:
        seen.append((leader.status(), leader.cluster() is None))
        remove(engine)

    monkeypatch.setattr(harness.ensemble, "remove", watched)
    await leader.stop()
    assert seen == [(STANDBY, True)], "it must say STANDBY before its latch is released"
    await alive(standby)
    accepted = await worker.register(1, worker.report(ref, "RUNNING"), seen=leader.epoch())
    assert accepted.drop == ()
    assert states(standby) == {answer.id: "RUNNING"}
    with pytest.raises(NotAlive):
        await leader.submit(TRUE)


async def test_requests_pending_during_a_handover_are_not_acknowledged_and_run_once(harness: MasterHarness) -> None:
    leader = await harness.leading()
    asked = [asyncio.create_task(leader.submit(TRUE, f"request-{number}")) for number in range(20)]
    await asyncio.sleep(0)
    await leader.stop()
    answers = await asyncio.gather(*asked, return_exceptions=True)
    assert all(isinstance(answer, NotAlive) for answer in answers)
    following = await harness.leading()
    again = [await following.submit(TRUE, f"request-{number}") for number in range(20)]
    assert len({answer.id for answer in again if answer.ok}) == 20
    assert len(states(following)) == 20


async def test_after_a_crash_the_next_leader_has_everything(harness: MasterHarness) -> None:
    leader, standby = await harness.leading(), await harness.master()
    worker = await harness.worker(leader, standby)
    await worker.next(msg.Standby, 1)
    await worker.register()
    done, running = await leader.submit(TRUE), await leader.submit(TRUE)
    queued = await leader.submit(DriverDescription("command", argv=("true",), cores=64))
    refs = {launch.ref.owner: launch.ref for launch in [await worker.next(msg.LaunchDriver) for _ in range(2)]}
    await worker.send_report(refs[done.id], "FINISHED", exit_code=0)
    engine_of(leader).cut = True
    harness.ensemble.expire(engine_of(leader))
    await alive(standby)
    first = leader.epoch()
    assert first is not None
    late = worker.report(refs[running.id], "FINISHED", exit_code=0)
    # A registration that was meant for the earlier term is outdated, so the leader requests a new one.
    greeting = await worker.next(msg.Leading, 1)
    worker.links[1].send(msg.Register(worker.info, first, release=__version__))
    accepted = await worker.register(1, late, seen=greeting.epoch)
    assert accepted.epoch.number > first.number and accepted.acknowledged == late.seq
    assert states(standby) == {queued.id: "SUBMITTED", done.id: "FINISHED", running.id: "FINISHED"}


async def test_a_suspended_leader_reports_standby_and_resumes_with_its_state(harness: MasterHarness) -> None:
    leader = await harness.leading()
    worker = await harness.worker(leader)
    await worker.register()
    core = leader.cluster()
    engine_of(leader).cut = True  # `suspend` would also expire the session shortly after the lease.
    await until(lambda: leader.status() is STANDBY, "STANDBY")
    assert leader.cluster() is None and leader.epoch() is not None
    with pytest.raises(NotAlive):
        await leader.submit(TRUE)
    newcomer = await harness.worker(leader, id="w2")
    await newcomer.next(msg.Standby)
    harness.ensemble.resume(engine_of(leader))
    await alive(leader)
    assert leader.cluster() is core, "memory is kept"
    await newcomer.register()
    assert (await leader.submit(TRUE)).ok
    await worker.next(msg.LaunchDriver) if core and core.workers["w1"].cores_used else await newcomer.next(msg.LaunchDriver)


async def test_a_request_pending_during_a_suspension_completes_afterwards(harness: MasterHarness) -> None:
    """The quorum is lost during a submission and returns in time. The submission is acknowledged once, after the quorum returns."""
    leader = await harness.leading()
    worker = await harness.worker(leader)
    await worker.register()
    harness.ensemble.quorum = False
    asked = asyncio.create_task(leader.submit(TRUE))
    await until(lambda: leader.status() is STANDBY, "STANDBY")
    assert not asked.done() and await worker.quiet()
    harness.ensemble.quorum = True
    answer = await asked
    assert (await worker.next(msg.LaunchDriver)).ref.owner == answer.id
    assert list(states(leader)) == [answer.id]


async def test_a_request_that_times_out_during_a_suspension_has_no_effect(harness: MasterHarness, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(pipeline, "SUSPENDED_WAIT_S", 0.05)
    leader = await harness.leading()
    worker = await harness.worker(leader)
    await worker.register()
    harness.ensemble.quorum = False
    with pytest.raises(NotAlive):
        await leader.submit(TRUE)
    harness.ensemble.quorum = True
    await worker.register()  # After the reload, all workers must register again.
    await alive(leader)
    assert states(leader) == {}
    assert leader.metric_values()["reloads_total"] == 1 and leader.metric_values()["elections_total"] == 1


async def test_leadership_lost_during_a_commit_is_never_acknowledged(harness: MasterHarness) -> None:
    leader, standby = await harness.leading(), await harness.master()
    worker = await harness.worker(leader)
    await worker.register()
    harness.ensemble.quorum = False
    asked = asyncio.create_task(leader.submit(TRUE, "request-1"))
    await asyncio.sleep(0.05)
    harness.ensemble.quorum = True
    harness.ensemble.expire(engine_of(leader))
    with pytest.raises(NotAlive):
        await asked
    assert leader.status() is STANDBY
    await worker.next(msg.Standby)  # and not LaunchDriver
    await alive(standby)
    assert states(standby) == {}
    assert (await standby.submit(TRUE, "request-1")).ok


async def test_a_retry_after_a_lost_reply_is_deduplicated(harness: MasterHarness) -> None:
    """The leader commits the transaction and dies before it replies. The client retries on the next leader with the same request id."""

    class Deaf(MemoryEngine):
        async def commit(self, batch: Sequence[Write], request_id: str) -> None:
            await super().commit(batch, request_id)
            if any(write.kind == "driver" for write in batch):
                self.ensemble.expire(self)
                await asyncio.sleep(0.05)

    leader = await harness.leading(Deaf(harness.ensemble))
    standby = await harness.master()
    with pytest.raises(NotAlive):
        await leader.submit(TRUE, "request-1")
    await alive(standby)
    (found,) = states(standby)
    answer = await standby.submit(TRUE, "request-1")
    assert answer.ok and answer.id == found and len(states(standby)) == 1


async def test_a_fenced_leader_joins_again_and_can_lead_again(harness: MasterHarness) -> None:
    leader = await harness.leading()
    worker = await harness.worker(leader)
    await worker.register()
    answer = await leader.submit(TRUE)
    ref = (await worker.next(msg.LaunchDriver)).ref
    first = leader.epoch()
    harness.ensemble.delete_latch(engine_of(leader))
    assert leader.status() is STANDBY and leader.cluster() is None
    await worker.next(msg.Standby)
    await alive(leader)
    second = (await worker.register(0, worker.report(ref, "RUNNING"), seen=leader.epoch())).epoch
    assert first is not None and second.number > first.number
    assert states(leader) == {answer.id: "RUNNING"}


async def test_a_full_disk_rejects_the_request_and_the_master_recovers(harness: MasterHarness) -> None:
    leader = await harness.leading()
    worker = await harness.worker(leader)
    await worker.register()
    harness.ensemble.refuse = "No space left on device"
    with pytest.raises(NotDurable, match="No space left"):
        await leader.submit(TRUE)
    await until(lambda: leader.status() is RECOVERING, "RECOVERING")
    with pytest.raises(NotDurable, match="No space left"):
        await leader.submit(TRUE)
    harness.ensemble.refuse = ""
    await worker.register()
    await alive(leader)
    assert states(leader) == {} and leader.metric_values()["elections_total"] == 1
    assert (await leader.submit(TRUE)).ok
    await worker.next(msg.LaunchDriver)


async def test_a_submission_too_large_for_a_record_is_rejected_early(harness: MasterHarness) -> None:
    leader = await harness.leading()
    answer = await leader.submit(DriverDescription("command", argv=("x" * 600_000,)))
    assert not answer.ok and "the limit is" in answer.message
    assert states(leader) == {} and leader.metric_values()["reloads_total"] == 0


async def test_a_worker_of_another_cluster_or_a_newer_epoch_is_rejected(harness: MasterHarness) -> None:
    leader = await harness.leading()
    epoch = leader.epoch()
    assert epoch is not None
    for seen, words in ((Epoch("other", 1), "reset-worker"), (Epoch(epoch.cluster_id, epoch.number + 1), "newer leader")):
        worker = await harness.worker(leader)
        await worker.next(msg.Leading)
        worker.links[0].send(msg.Register(worker.info, seen, release=__version__))
        assert words in (await worker.next(msg.Refused)).why
    cluster = leader.cluster()
    assert cluster is not None and not cluster.workers


@pytest.mark.parametrize(("release", "reply"), [("", msg.Refused), ("0.8.0", msg.Accepted), ("0.10.0", msg.Accepted)])
async def test_only_a_worker_older_than_the_previous_release_is_rejected(harness: MasterHarness, release, reply) -> None:
    leader = await harness.leading()
    worker = await harness.worker(leader)
    assert (await worker.next(msg.Leading)).release == __version__
    worker.links[0].send(msg.Register(worker.info, release=release))
    response = await worker.next(reply)
    if reply is msg.Refused:
        assert "older than 0.8.0" in response.why
        assert not leader.cluster().workers


async def test_a_reconnecting_worker_replaces_its_old_connection(harness: MasterHarness) -> None:
    leader = await harness.leading()
    old = await harness.worker(leader)
    await old.register()
    new = await harness.worker(leader)
    await new.register()
    await until(lambda: old.links[0]._reader.at_eof() or leader.metric_values()["connections"] == 1, "the old one closed")
    core = leader.cluster()
    assert core is not None and core.workers["w1"].state is WorkerState.ALIVE, "the old one's end is not the worker's"
    await leader.submit(TRUE)
    await new.next(msg.LaunchDriver)
    new.links[0].close()
    await until(lambda: str(core.workers["w1"].state) == "UNKNOWN", "UNKNOWN")


async def test_a_late_registration_on_an_earlier_connection_ends_no_driver(harness: MasterHarness) -> None:
    leader = await harness.leading()
    old = await harness.worker(leader)
    await old.next(msg.Leading)
    new = await harness.worker(leader)
    await new.register()
    driver = await leader.submit(TRUE)
    await new.send_report((await new.next(msg.LaunchDriver)).ref, "RUNNING")
    old.links[0].send(msg.Register(old.info, release=__version__))
    await until(lambda: leader.metric_values()["connections"] == 1, "one connection closed")
    await leader.submit(TRUE)
    await new.next(msg.LaunchDriver)
    assert states(leader)[driver.id] == "RUNNING"


async def test_messages_before_registration_are_ignored(harness: MasterHarness) -> None:
    leader = await harness.leading()
    worker = await harness.worker(leader)
    await worker.next(msg.Leading)
    worker.links[0].send(msg.Heartbeat())
    worker.links[0].send(msg.Decommissioned())
    worker.links[0].send(msg.Register(worker.info, release=__version__))
    await worker.next(msg.Accepted)
    core = leader.cluster()
    assert core is not None and core.workers["w1"].state is WorkerState.ALIVE


async def test_decommissioning_is_stored_and_sent_to_the_worker(harness: MasterHarness) -> None:
    leader = await harness.leading()
    worker = await harness.worker(leader)
    await worker.register()
    assert (await leader.decommission(["elsewhere"])).id == "0"
    assert (await leader.decommission(["127.0.0.1"])).id == "1"
    assert (await worker.next(msg.Decommission)).epoch == leader.epoch()
    core = leader.cluster()
    assert core is not None and core.workers["w1"].state is WorkerState.DECOMMISSIONED


async def test_kill_goes_to_the_worker(harness: MasterHarness) -> None:
    leader = await harness.leading()
    worker = await harness.worker(leader)
    await worker.register()
    answer = await leader.submit(TRUE)
    ref = (await worker.next(msg.LaunchDriver)).ref
    assert (await leader.kill_driver(answer.id)).ok
    assert (await worker.next(msg.End)).ref == ref
    await worker.send_report(ref, "KILLED")
    assert states(leader) == {answer.id: DriverState.KILLED}
    assert not (await leader.kill_driver("driver-nobody")).ok
    assert not (await leader.kill_application("app-nobody")).ok


async def test_changed_returns_on_a_change_or_a_timeout(harness: MasterHarness) -> None:
    leader = await harness.leading()
    await asyncio.sleep(0.02)
    version = leader.state_version()
    assert await leader.wait_for_change(version, 0.02) == version
    waiting = asyncio.create_task(leader.wait_for_change(version, 10))
    await asyncio.sleep(0)
    await leader.submit(TRUE)
    assert await waiting > version
    assert await leader.wait_for_change(version, 10) > version


async def test_quarantined_records_are_reported(caplog: pytest.LogCaptureFixture) -> None:
    async with MasterHarness().in_use() as harness:
        first = await harness.leading()
        kept, damaged = await first.submit(TRUE), await first.submit(TRUE)
        await first.stop()
        key = next(key for key in harness.ensemble.records if key[1] == damaged.id)
        harness.ensemble.records[key] = harness.ensemble.records[key][:-20]
        odd = records.encode("driver", "driver-odd", 99, {"id": "driver-odd", "state": "HIBERNATING"})  # intact, but of an unknown version
        harness.ensemble.records["driver", "driver-odd"] = odd
        for _ in range(2):
            second = await harness.leading()
            assert {item.id for item in second.quarantined_records()} == {damaged.id, "driver-odd"} and list(states(second)) == [kept.id]
            await second.stop()
        assert harness.ensemble.records["driver", "driver-odd"] == odd
    assert caplog.text.count("event=set_aside") == 4
    assert "left unchanged" in caplog.text


def test_a_configuration_error_exits_with_2(caplog: pytest.LogCaptureFixture) -> None:
    class Wrong(MemoryEngine):
        async def start(self, me: object, listener: object) -> None:
            raise Misconfigured("Apache's own state is in /spark: choose another spark.deploy.zookeeper.dir")

    class LaterWrong(MemoryEngine):
        async def start(self, me: object, listener: master_module.Master) -> None:  # type: ignore[override]
            listener.on_misconfigured(Misconfigured("the directory is not shared"))

    assert asyncio.run(run_master(settings(), Wrong())) == 2
    assert "choose another spark.deploy.zookeeper.dir" in caplog.text
    assert asyncio.run(run_master(settings(), LaterWrong())) == 2
    assert "not shared" in caplog.text
    assert asyncio.run(run_master(settings(secret=b""), MemoryEngine())) == 2
    assert "spark.sparkd.secretFile" in caplog.text


def test_a_port_in_use_exits_with_1_and_says_how_to_choose_another(caplog: pytest.LogCaptureFixture) -> None:
    async def test() -> None:
        server = await asyncio.start_server(lambda _r, _w: None, "127.0.0.1", 0)
        port = server.sockets[0].getsockname()[1]
        taken = MasterSettings("127.0.0.1", port, web=WebSettings("127.0.0.1", 0), rest=RestSettings(enabled=False), cluster_secret=b"x")
        assert await run_master(taken, MemoryEngine()) == 1
        server.close()

    asyncio.run(test())
    assert "SPARK_MASTER_PORT" in caplog.text


def test_a_non_local_bind_address_is_reported(caplog: pytest.LogCaptureFixture) -> None:
    async def test() -> None:
        foreign = MasterSettings("192.0.2.1", 0, web=WebSettings("127.0.0.1", 0), rest=RestSettings(enabled=False), cluster_secret=b"x")
        assert await run_master(foreign, MemoryEngine()) == 1  # RFC 5737 reserves this address for documentation.

    asyncio.run(test())
    assert "SPARK_MASTER_HOST" in caplog.text
    assert "another master" not in caplog.text


@pytest.mark.parametrize("error", [StoreUnavailable("access denied"), Interrupted("suspended"), KeyError("a defect")])
async def test_a_failed_load_is_retried(harness: MasterHarness, error: Exception) -> None:
    class Failing(MemoryEngine):
        failures = 2

        async def load(self) -> Loaded:
            if self.failures:
                self.failures -= 1
                raise error
            return await super().load()

    leader = await harness.master(Failing(harness.ensemble))
    await until(lambda: leader.status() is RECOVERING, "RECOVERING")
    expected = NotAlive if isinstance(error, Interrupted) else NotDurable
    with pytest.raises(expected, match=r"RECOVERING|access denied|cannot be loaded"):
        await leader.submit(TRUE)
    assert ("trouble" in leader.coordination_status()) is not isinstance(error, Interrupted)
    await alive(leader)
    assert "trouble" not in leader.coordination_status()
    assert (await leader.submit(TRUE)).ok


async def test_a_worker_that_got_standby_during_a_short_lease_loss_is_invited_again(harness: MasterHarness) -> None:
    """The lease expires and is renewed without any callback from the engine."""

    class Moody(MemoryEngine):
        over = False

        def lease_left_s(self) -> float:
            return 0.0 if self.over else super().lease_left_s()

    engine = Moody(harness.ensemble)
    leader = await harness.leading(engine)
    known = await harness.worker(leader)
    await known.register()
    engine.over = True
    assert leader.status() is STANDBY and leader.leader() is None
    late = await harness.worker(leader, id="w2")
    await late.next(msg.Standby)
    engine.over = False
    await late.register()
    assert await known.quiet(), "who is registered is left in peace"


async def test_a_suspension_stays_recent_for_30_minutes_even_on_a_standby(harness: MasterHarness, monkeypatch: pytest.MonkeyPatch) -> None:
    master = await harness.leading()
    monkeypatch.setattr(master_module, "seconds_since_boot", lambda: 0.0)
    master.on_suspended("slow")
    master.on_deposed("expired")
    monkeypatch.setattr(master_module, "seconds_since_boot", lambda: 1799.0)
    assert master.metric_values()["suspensions_recent"] == 1
    monkeypatch.setattr(master_module, "seconds_since_boot", lambda: 1801.0)
    assert (master.metric_values()["suspensions_recent"], master.metric_values()["suspensions_total"]) == (0, 1)


@pytest.mark.parametrize(("duration_s", "recent"), [(30, 5), (31, 6)])
def test_a_burst_of_suspensions_counts_by_its_duration(duration_s: int, recent: int) -> None:
    suspensions = Suspensions()
    for now_s in range(duration_s):
        suspensions.record_suspension(now_s)
    assert suspensions.suspension_metrics(duration_s) == {"suspensions_total": duration_s, "suspensions_recent": recent}
