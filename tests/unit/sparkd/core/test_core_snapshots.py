"""Tests for a cluster that is restored from a stale snapshot. Later changes must be discovered, not repeated."""

from __future__ import annotations

import json
from dataclasses import replace

import pytest
from support.daemons.core_harness import CoreHarness, SimWorker, a_driver, an_app

from sparkd.coordination.api import StoredRecord
from sparkd.core.effects import AcceptWorker, ForgetApplication
from sparkd.core.events import ApplicationConfirmed, ClearCompleted, ProcessChanged, Tick, WorkerRegistered
from sparkd.core.stale_restore import SKIPPED_NUMBERS, prepare_records_for_restore
from sparkd.core.values import ProcessRef, ProcessReport, WorkerInfo


def copy_of(made: CoreHarness) -> tuple[list[StoredRecord], int]:
    return [StoredRecord(*key, json.loads(text)) for key, text in made.store.items()], made.now.wall_ms


def restore_snapshot(made: CoreHarness, copy: tuple[list[StoredRecord], int]) -> None:
    """Replace the store with the snapshot, start a new leader, and connect the workers."""
    made.store = {
        (one.kind, one.id): json.dumps(one.record) for one in prepare_records_for_restore(*copy, made.now.wall_ms, "restored from a copy")
    }
    made.failover()
    for worker in made.workers.values():
        made.connect(worker)
    made.sync()


def started_at(worker: SimWorker, when_ms: int, monkeypatch: pytest.MonkeyPatch) -> None:
    """Add a start time to the reports of the worker's current processes, as real workers do."""
    reports = tuple(replace(reported, started_ms=when_ms) for reported in worker.report())
    monkeypatch.setattr(worker, "report", lambda: reports)


@pytest.mark.parametrize("supervise", [False, True])
@pytest.mark.parametrize("since", ["nothing", "started", "ended", "relaunched"])
def test_a_queued_driver_is_not_started_again(supervise: bool, since: str) -> None:
    """The driver stays UNKNOWN until a worker reports it or an operator marks it as killed."""
    made = CoreHarness()
    driver_id = made.submit(a_driver(supervise=supervise))
    copy = copy_of(made)
    if since != "nothing":
        first = made.add_worker("w1")
        made.sync()
        if since == "ended":
            made.exit(first, ProcessRef("driver", driver_id, 1), 0)
        if since == "relaunched":
            if not supervise:
                return
            made.disconnect(first)
            made.pass_time(61)
            del made.workers["w1"]
            made.add_worker("w2")
        made.sync()
    else:
        made.add_worker("w1")
        made.disconnect(made.workers["w1"])  # The snapshot is taken before any driver is assigned.
        made.starts.clear()
    starts = made.starts.total()
    restore_snapshot(made, copy)
    made.pass_time(600)
    made.sync()
    assert made.starts.total() == starts, "nothing was started by the copy"
    found = made.driver(driver_id)
    if since in ("started", "relaunched"):
        assert (found.state, found.doubt, found.attempt) == ("RUNNING", "", 2 if since == "relaunched" else 1)
    else:
        assert found.state == "UNKNOWN"
        assert "may have started" in found.message
        assert made.kill(driver_id, give_up=True).ok
        assert made.driver(driver_id).state == "KILLED"


def test_a_running_driver_that_its_worker_no_longer_reports_is_unknown() -> None:
    """The driver finished after the snapshot and its worker deleted the journal entry. The launch must not be resent."""
    made = CoreHarness()
    worker = made.add_worker("w1")
    driver_id = made.submit()
    made.sync()
    copy = copy_of(made)
    made.exit(worker, ProcessRef("driver", driver_id, 1), 0)
    made.sync()
    restore_snapshot(made, copy)
    assert (made.driver(driver_id).state, made.starts.total()) == ("UNKNOWN", 1)
    assert "does not report it" in made.driver(driver_id).message or "may have started" in made.driver(driver_id).message


def test_a_driver_started_after_the_snapshot_is_adopted_with_its_id_and_exit_code(monkeypatch: pytest.MonkeyPatch) -> None:
    """Executors of an unknown application also keep running, because that application cannot get replacements."""
    made = CoreHarness()
    worker = made.add_worker("w1", cores=5)
    made.submit()
    made.sync()
    copy = copy_of(made)
    made.pass_time(100)
    later, ended = made.submit(a_driver(cores=2)), made.submit()
    app_id = made.register_app(an_app())
    made.sync()
    made.disconnect(worker)
    made.exit(worker, ProcessRef("driver", ended, 1), 7)
    started_at(worker, made.now.wall_ms, monkeypatch)
    restore_snapshot(made, copy)
    assert (made.driver(later).state, made.driver(later).description.cores) == ("RUNNING", 2)
    assert (made.driver(ended).state, made.driver(ended).exit_code) == ("FAILED", 7)
    assert any(ref.owner == app_id for ref in worker.running)
    assert made.cluster.workers["w1"].cores_used == 4
    new = made.submit()
    assert int(new.rpartition("-")[2]) >= SKIPPED_NUMBERS
    assert made.driver(new).number > made.driver(later).number


def test_an_adopted_driver_keeps_its_owner() -> None:
    made = CoreHarness()
    worker = made.add_worker("w1")
    restore_snapshot(made, copy_of(made))
    report = ProcessReport(ProcessRef("driver", "driver-7", 1), "RUNNING", 1, 512, started_ms=made.now.wall_ms, user="alice")
    made.handle(ProcessChanged(worker.info.id, report))
    assert made.driver("driver-7").description.owner == "alice"


def test_an_unrecorded_process_older_than_the_snapshot_is_killed() -> None:
    """The master had already abandoned the process when the snapshot was taken."""
    made = CoreHarness()
    worker = made.add_worker("w1")
    driver_id = made.submit()
    made.sync()
    made.disconnect(worker)
    made.kill(driver_id, give_up=True)
    made.handle(ClearCompleted(0))
    restore_snapshot(made, copy_of(made))
    assert worker.running == {}


def test_an_unrecorded_process_started_after_the_restore_is_not_adopted(monkeypatch: pytest.MonkeyPatch) -> None:
    """This also holds for later leaders, so a restored cluster does not adopt unknown processes forever."""
    made = CoreHarness()
    worker = made.add_worker("w1")
    restore_snapshot(made, copy_of(made))
    made.pass_time(600)
    driver_id = made.submit()
    made.sync()
    started_at(worker, made.now.wall_ms, monkeypatch)
    made.disconnect(worker)
    made.kill(driver_id, give_up=True)
    made.handle(ClearCompleted(0))
    made.failover()
    made.connect(worker)
    made.sync()
    assert worker.running == {} and not made.cluster.drivers


def test_a_store_without_a_restore_time_adopts_nothing(monkeypatch: pytest.MonkeyPatch) -> None:
    made = CoreHarness()
    worker = made.add_worker("w1")
    made.store["meta", "counters"] = json.dumps({"drivers": 1, "applications": 1, "copied_ms": 5})
    made.failover()
    worker.running[ProcessRef("driver", "driver-0", 1)] = (1, 512)
    started_at(worker, made.now.wall_ms, monkeypatch)
    made.connect(worker)
    made.sync()
    assert worker.running == {} and not made.cluster.drivers


@pytest.mark.parametrize("late", [False, True])
def test_drivers_on_apache_workers_are_adopted_without_start_times(late: bool) -> None:
    """late: the worker reconnects after the adoption period, so its unrecorded processes are killed."""
    made = CoreHarness()
    copy = copy_of(made)
    restore_snapshot(made, copy)
    made.pass_time(7200 if late else 60)
    info = WorkerInfo("worker-1", "host", 7001, 4, 4096, spark_lines=("4.3",), protocol="spark")
    reported = ProcessReport(ProcessRef("driver", "driver-20260101000000-0007", 1), "RUNNING", 0, 0)
    made.handle(Tick())
    assert made.cluster.may_postdate_restored_snapshot(reported) is not late
    outcome = made.handle(WorkerRegistered(info, (reported,)))
    assert [effect.drop for effect in outcome.effects if isinstance(effect, AcceptWorker)] == [(reported.ref,) if late else ()]
    assert [driver.state for driver in made.cluster.drivers.values()] == ([] if late else ["RUNNING"])


@pytest.mark.parametrize("answered", [False, True])
def test_executors_started_after_the_snapshot_rejoin_their_application(answered: bool, monkeypatch: pytest.MonkeyPatch) -> None:
    """answered: the driver responds to the leader before the worker does. An executor that has already exited is not adopted."""
    made = CoreHarness()
    app_id = made.register_app(an_app(max_cores=3))
    copy = copy_of(made)
    worker = made.add_worker("w1", cores=3)
    made.sync()
    made.exit(worker, ProcessRef("executor", app_id, 2), 1)
    before = set(worker.running)
    started_at(worker, made.now.wall_ms, monkeypatch)
    made.disconnect(worker)
    if answered:
        made.store = {
            (one.kind, one.id): json.dumps(one.record)
            for one in prepare_records_for_restore(*copy, made.now.wall_ms, "restored from a copy")
        }
        made.failover()
        made.handle(ApplicationConfirmed(app_id))
        made.connect(worker)
        monkeypatch.undo()
        made.sync()
    else:
        restore_snapshot(made, copy)
        made.handle(ApplicationConfirmed(app_id))
    found = made.cluster.applications[app_id]
    assert before <= set(worker.running) and len(before) == 2
    assert {0, 1} <= set(found.executors) and 2 not in found.executors and found.state == "RUNNING"
    made.failover()
    made.connect(worker)
    assert {0, 1} <= set(made.cluster.applications[app_id].executors)


def test_a_worker_keeps_the_scratch_of_an_application_that_the_snapshot_lacks() -> None:
    made = CoreHarness()
    worker = made.add_worker("w1")
    restore_snapshot(made, copy_of(made))
    made.handle(WorkerRegistered(worker.info, applications=("app-after-the-snapshot",)))
    assert not any(isinstance(effect, ForgetApplication) for effect in made.last.effects)
