"""Tests for Apache's Workers on a sparkd master. They keep no journal, report only running processes, and do not deduplicate launches."""

from __future__ import annotations

from dataclasses import replace

import pytest
from support.daemons.core_harness import CoreHarness, a_driver, an_app

from sparkd.core import events
from sparkd.core.effects import AcceptWorker, EndProcess, LaunchDriver, LaunchExecutor
from sparkd.core.entities import Application
from sparkd.core.values import Policy, ProcessRef, ProcessReport, WorkerInfo

JVM = WorkerInfo("worker-1", "host", 7001, 4, 4096, spark_lines=("4.3",), protocol="spark")


class Jvm:
    """An Apache Worker as the core sees it: reports of running processes, without driver sizes and without a journal."""

    def __init__(self, harness: CoreHarness, info: WorkerInfo = JVM) -> None:
        self.harness, self.info = harness, info
        self.running: dict[ProcessRef, tuple[int, int]] = {}

    def take(self) -> list[ProcessRef]:
        """Start and return the processes that the last event launched."""
        found: list[ProcessRef] = []
        for effect in self.harness.last.effects:
            if isinstance(effect, LaunchDriver | LaunchExecutor) and effect.worker_id == self.info.id:
                found.append(effect.ref)
                self.running[effect.ref] = (0, 0) if isinstance(effect, LaunchDriver) else (effect.cores, effect.memory_mb)
        return found

    def register(self) -> AcceptWorker:
        reports = tuple(ProcessReport(ref, "RUNNING", *size) for ref, size in self.running.items())
        outcome = self.harness.handle(events.WorkerRegistered(self.info, reports))
        return next(effect for effect in outcome.effects if isinstance(effect, AcceptWorker))

    def send_report(self, ref: ProcessRef, state: str, code: int | None = None) -> None:
        if state != "RUNNING":
            self.running.pop(ref, None)
        self.harness.handle(events.ProcessChanged(self.info.id, ProcessReport(ref, state, 0, 0, exit_code=code)))

    def gone(self) -> None:
        self.harness.handle(events.WorkerDisconnected(self.info.id))

    def cut_off(self, failover: bool, confirmed: bool = False) -> None:
        """Cause a failover or a lost connection. confirmed: the worker reports its running processes first."""
        if confirmed:
            self.register()
        if failover:
            self.harness.failover()
        else:
            self.gone()


def with_driver(policy: Policy | None = None, **more: object) -> tuple[CoreHarness, Jvm, str]:
    harness = CoreHarness(policy)
    jvm = Jvm(harness)
    jvm.register()
    driver_id = harness.submit(a_driver(2, 1024, kind="jvm", **more))  # type: ignore[arg-type]
    assert jvm.take() == [ProcessRef("driver", driver_id, 1)]
    return harness, jvm, driver_id


def an_application(harness: CoreHarness, **more: object) -> Application:
    found = harness.cluster.find_application(harness.register_app(an_app(address="h:1", **more)))  # type: ignore[arg-type]
    assert found is not None
    return found


def launched(harness: CoreHarness) -> list[ProcessRef]:
    return [effect.ref for effect in harness.last.effects if isinstance(effect, LaunchDriver | LaunchExecutor)]


# --- drivers


@pytest.mark.parametrize("state", ["FINISHED", "FAILED", "KILLED", "ERROR"])
def test_a_driver_finishes_when_its_worker_reports_the_exit(state: str) -> None:
    harness, jvm, driver_id = with_driver()
    assert (harness.driver(driver_id).state, harness.cluster.workers["worker-1"].cores_used) == ("RUNNING", 2)
    jvm.send_report(ProcessRef("driver", driver_id, 1), state)
    assert (harness.driver(driver_id).state, harness.cluster.workers["worker-1"].cores_used) == (state, 0)
    assert not [effect for effect in harness.last.effects if type(effect).__name__ == "AckJournal"]  # there is no journal


@pytest.mark.parametrize("failover", [True, False])
@pytest.mark.parametrize("confirmed", [True, False])
def test_a_driver_that_is_still_reported_keeps_running(failover: bool, confirmed: bool) -> None:
    harness, jvm, driver_id = with_driver()
    jvm.cut_off(failover, confirmed)
    assert jvm.register().drop == () and not launched(harness)
    assert (harness.driver(driver_id).state, harness.driver(driver_id).attempt) == ("RUNNING", 1)
    worker = harness.cluster.workers["worker-1"]
    assert (worker.cores_used, worker.memory_used) == (2, 1024)  # The size comes from the driver's record.


@pytest.mark.parametrize("failover", [True, False])
@pytest.mark.parametrize("confirmed", [True, False])
def test_an_unreported_unsupervised_driver_becomes_error_and_is_not_relaunched(failover: bool, confirmed: bool) -> None:
    harness, jvm, driver_id = with_driver()
    jvm.cut_off(failover, confirmed)
    jvm.running.clear()
    jvm.register()
    driver = harness.driver(driver_id)
    assert (driver.state, driver.attempt, driver.exit_code) == ("ERROR", 1, None) and not launched(harness)
    assert "result is unknown" in driver.message
    assert harness.cluster.workers["worker-1"].cores_used == 0
    jvm.send_report(ProcessRef("driver", driver_id, 1), "FINISHED", 0)  # too late
    assert harness.driver(driver_id).state == "ERROR"
    harness.failover()
    assert harness.driver(driver_id).state == "ERROR"


@pytest.mark.parametrize("failover", [True, False])
def test_an_unreported_supervised_driver_is_relaunched_and_the_old_attempt_is_killed(failover: bool) -> None:
    harness, jvm, driver_id = with_driver(supervise=True)
    jvm.cut_off(failover)
    kept = dict(jvm.running)
    jvm.running.clear()
    jvm.register()
    assert launched(harness) == [ProcessRef("driver", driver_id, 2)] and harness.driver(driver_id).attempt == 2
    jvm.take()
    jvm.running |= kept
    assert jvm.register().drop == (ProcessRef("driver", driver_id, 1),)
    assert (harness.driver(driver_id).state, harness.driver(driver_id).attempt) == ("RUNNING", 2)


def test_a_launch_in_transit_is_not_treated_as_lost() -> None:
    """The worker built its report before the launch arrived on the same connection."""
    harness, jvm, driver_id = with_driver(policy=Policy(deadlock_prevention=False))
    other = harness.submit(a_driver(1, supervise=True, kind="jvm"))
    app = an_application(harness, cores=1, max_cores=1)
    on_their_way = launched(harness)
    assert on_their_way == [ProcessRef("executor", app.id, 0)]
    assert jvm.register().drop == () and not launched(harness)  # The report lists only the first driver.
    assert [harness.driver(one).state for one in (driver_id, other)] == ["RUNNING", "RUNNING"] and list(app.executors) == [0]
    assert harness.cluster.workers["worker-1"].cores_used == 4 and harness.driver(other).attempt == 1
    jvm.gone()
    jvm.register()  # On a new connection, the launches can no longer be in transit.
    assert harness.driver(driver_id).state == "RUNNING" and harness.driver(other).attempt == 2 and list(app.executors) == [1]


def test_an_unreported_driver_with_a_pending_kill_becomes_killed() -> None:
    harness, jvm, driver_id = with_driver(supervise=True)
    jvm.gone()
    assert harness.kill(driver_id).ok
    jvm.running.clear()
    jvm.register()
    assert harness.driver(driver_id).state == "KILLED" and not launched(harness)


def test_the_driver_of_a_dead_worker_is_unknown_until_the_worker_returns() -> None:
    harness, jvm, driver_id = with_driver()
    jvm.gone()
    harness.pass_time(61)
    assert harness.driver(driver_id).state == "UNKNOWN"
    jvm.register()
    assert harness.driver(driver_id).state == "RUNNING" and harness.cluster.workers["worker-1"].cores_used == 2
    jvm.gone()
    harness.pass_time(61)
    jvm.running.clear()
    jvm.register()
    assert harness.driver(driver_id).state == "ERROR"


@pytest.mark.parametrize("supervise", [True, False])
@pytest.mark.parametrize("after_s", [1, 61])
def test_the_processes_of_a_restarted_worker_are_treated_as_exited(supervise: bool, after_s: int) -> None:
    """DriverWrapper exits with its Worker, and the old Worker must be gone because the new Worker has its port."""
    harness, jvm, driver_id = with_driver(supervise=supervise)
    jvm.gone()
    harness.pass_time(after_s)
    newer = Jvm(harness, replace(JVM, id="worker-2"))
    newer.register()
    driver = harness.driver(driver_id)
    if supervise:
        assert (driver.state, driver.attempt, driver.worker_id) == ("RUNNING", 2, "worker-2")
    else:
        assert (driver.state, driver.attempt) == ("ERROR", 1)


def test_a_closed_port_marks_the_worker_dead_and_its_processes_exited() -> None:
    harness = CoreHarness(Policy(deadlock_prevention=False))
    jvm = Jvm(harness)
    jvm.register()
    once, again = harness.submit(a_driver(1, kind="jvm")), harness.submit(a_driver(1, kind="jvm", supervise=True))
    app = an_application(harness, cores=1, max_cores=1)
    jvm.gone()
    assert harness.cluster.workers["worker-1"].state == "UNKNOWN"
    other = Jvm(harness, replace(JVM, id="worker-2", port=7002))
    other.register()
    harness.handle(events.WorkerDisconnected("worker-1", gone=True))
    assert harness.cluster.workers["worker-1"].state == "DEAD" and harness.cluster.workers["worker-1"].cores_used == 0
    assert (harness.driver(once).state, harness.driver(again).attempt, harness.driver(again).worker_id) == ("ERROR", 2, "worker-2")
    assert list(app.executors) == [1]
    harness.handle(events.WorkerDisconnected("worker-1", gone=True))  # a repeated event
    harness.handle(events.WorkerDisconnected("worker-9", gone=True))
    jvm.running.clear()
    jvm.register()
    assert harness.cluster.workers["worker-1"].state == "ALIVE"


def test_a_closed_port_does_not_lose_the_processes_of_a_sparkd_worker() -> None:
    harness = CoreHarness()
    harness.add_worker("w1")
    driver_id = harness.submit(a_driver(1, supervise=True))
    harness.handle(events.WorkerDisconnected("w1", gone=True))
    assert harness.cluster.workers["w1"].state == "UNKNOWN" and harness.driver(driver_id).attempt == 1


@pytest.mark.parametrize("failover", [True, False])
def test_a_worker_stays_decommissioned_when_it_registers_again(failover: bool) -> None:
    harness = CoreHarness()
    jvm = Jvm(harness)
    jvm.register()
    harness.handle(events.WorkerDecommissioned("worker-1"))
    jvm.cut_off(failover)
    jvm.info = harness.cluster.workers["worker-1"].info
    jvm.register()
    assert harness.cluster.workers["worker-1"].state == "DECOMMISSIONED"
    harness.submit(a_driver(1, kind="jvm"))
    assert not launched(harness)


def test_a_non_jvm_driver_waits_for_a_sparkd_worker() -> None:
    harness = CoreHarness()
    jvm = Jvm(harness)
    jvm.register()
    waiting = [harness.submit(a_driver(1, kind=kind)) for kind in ("command", "python")]
    jar = harness.submit(a_driver(1, kind="jvm"))
    assert jvm.take() == [ProcessRef("driver", jar, 1)]
    reported = "It is waiting for a sparkd worker. All available workers are Apache Spark Workers, which can run only jars."
    assert all(reported in harness.cluster.explain_entity_state(one) for one in waiting)
    harness.failover()
    jvm.register()
    assert not launched(harness)
    harness.add_worker("w1", cores=1)
    assert [harness.driver(one).worker_id for one in waiting] == ["w1", ""]
    assert "1 of 1 ALIVE worker(s) are large enough, but all are busy" in " ".join(harness.cluster.explain_entity_state(waiting[1]))


# --- executors


@pytest.mark.parametrize("output", [True, False])
@pytest.mark.parametrize("failover", [True, False])
def test_an_unreported_executor_is_lost_and_its_id_is_not_reused(output: bool, failover: bool) -> None:
    harness = CoreHarness()
    jvm = Jvm(harness)
    jvm.register()
    app = an_application(harness, cores=2, max_cores=4)
    first, _ = jvm.take()
    if output:
        jvm.send_report(first, "RUNNING")
    jvm.cut_off(failover)
    if failover:
        harness.handle(events.ApplicationConfirmed(app.id))
    del jvm.running[first]
    jvm.register()
    found = harness.cluster.applications[app.id]
    assert sorted(found.executors) == [1, 2] and found.failures == 0 and launched(harness) == [ProcessRef("executor", app.id, 2)]
    assert ("executor_updated", 0, "LOST") in [(one.notice, one.executor_id, one.state) for one in harness.notices]
    jvm.send_report(first, "RUNNING")  # The launch had arrived after all.
    assert EndProcess("worker-1", first, "no longer needed") in harness.last.effects


def test_executors_that_a_worker_keeps_are_adopted_and_foreign_ones_dropped() -> None:
    harness = CoreHarness()
    jvm = Jvm(harness)
    jvm.register()
    app = an_application(harness, cores=2)
    jvm.take()
    foreign = ProcessRef("executor", "app-of-another-cluster", 7)
    jvm.running[foreign] = (1, 512)
    harness.failover()
    assert jvm.register().drop == (foreign,)
    harness.handle(events.ApplicationConfirmed(app.id))
    found = harness.cluster.applications[app.id]
    assert [one.state for one in found.executors.values()] == ["RUNNING", "RUNNING"] and found.next_executor == 2
    assert harness.cluster.workers["worker-1"].cores_used == 5  # overcommitted until the foreign executor exits
    jvm.send_report(foreign, "KILLED", 143)
    assert harness.cluster.workers["worker-1"].cores_used == 4
