"""A drained worker accepts no new work and stays drained until the drain is undone."""

from __future__ import annotations

import socket
from pathlib import Path

import pytest
from support.daemons.core_harness import CoreHarness, a_driver, an_app
from support.daemons.worker_harness import Master, command, settings, shell, until, working

from sparkd.core import codec, events
from sparkd.core.entities import Worker
from sparkd.core.values import ProcessRef, WorkerInfo
from sparkd.core.workers import DRAINED_S
from sparkd.processes import drain_file
from sparkd.processes.control_dir import find_worker_directories
from sparkd.processes.files import Layout
from sparkd.rpc import messages as wire
from sparkd.worker import daemon as module


async def test_drain_persists_across_restarts_until_undone(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(module, "MAINTENANCE_POLL_S", 0.02)
    master = await Master().start()
    given = settings(tmp_path, master.port)
    async with working(given, "leave") as worker:
        assert not (await master.registered()).worker.drained
        master.launch(shell("touch begun; sleep 60"))
        await until((tmp_path / "driver-1/1/begun").exists)
        drain_file.write_maintenance_mode(find_worker_directories(tmp_path), "out")
        reported = (await master.registered(2)).worker
        assert (reported.drained, reported.decommissioned, worker.state()) == (True, True, "DECOMMISSIONED")
        assert [report.state for report in worker.running_processes()] == ["RUNNING"]  # A drain does not stop running processes.
    async with working(given) as worker:
        assert (await master.registered(3)).worker.drained  # The first registration already reports the drain.
        drain_file.write_maintenance_mode(find_worker_directories(tmp_path), "end")
        assert "was drained for maintenance" in (await master.report("FAILED")).message
        drain_file.write_maintenance_mode(find_worker_directories(tmp_path), "")
        assert not (await master.registered(4)).worker.decommissioned
        await until(lambda: worker.state() == "ALIVE")
    await master.stop()


async def test_drain_hands_back_drivers_that_have_not_started(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(module, "MAINTENANCE_POLL_S", 0.02)
    master = await Master().start()
    silent = socket.create_server(("127.0.0.1", 0))
    url = f"http://127.0.0.1:{silent.getsockname()[1]}/a.jar"
    async with working(settings(tmp_path, master.port)):
        await master.registered()
        master.launch(command("true", resource=url))
        await master.report("RUNNING")  # The driver is journaled, but its jar download never completes.
        drain_file.write_maintenance_mode(find_worker_directories(tmp_path), "end")
        assert "was drained for maintenance" in (await master.report("SUBMITTED")).message
    silent.close()
    await master.stop()


def test_unreadable_maintenance_file_keeps_the_worker_drained(tmp_path: Path) -> None:
    layout = Layout(tmp_path, tmp_path)
    assert drain_file.read_maintenance_mode(layout) == ""
    (tmp_path / drain_file.NAME).write_text("{")
    assert drain_file.read_maintenance_mode(layout) == "out"
    drain_file.write_maintenance_mode(layout, "end")
    assert drain_file.read_maintenance_mode(layout) == "end"
    for _ in range(2):
        drain_file.write_maintenance_mode(layout, "")
    assert drain_file.read_maintenance_mode(layout) == ""


def drained(harness: CoreHarness, worker_id: str, out: bool = True) -> None:
    worker = harness.workers[worker_id]
    was = worker.info
    worker.info = WorkerInfo(was.id, was.host, was.port, was.cores, was.memory_mb, decommissioned=out, drained=out)
    harness.connect(worker)


def test_work_moves_to_other_workers_and_the_drain_survives_failover() -> None:
    harness = CoreHarness()
    for name in ("w1", "w2"):
        harness.add_worker(name)
    app_id = harness.register_app(an_app(cores=2, max_cores=2, address="h:1"))
    harness.sync()
    drained(harness, "w2")
    harness.sync()
    executors = harness.cluster.applications[app_id].executors.values()
    assert [(one.worker_id, str(one.state)) for one in executors] == [("w2", "DECOMMISSIONED"), ("w1", "RUNNING")]
    assert "drained for maintenance" in " ".join(harness.cluster.explain_entity_state("w2"))
    harness.failover()
    assert harness.cluster.workers["w2"].info.drained
    assert harness.driver(harness.submit(a_driver())).state == "SUBMITTED"
    drained(harness, "w2", out=False)
    assert harness.cluster.workers["w2"].state == "ALIVE" and harness.driver(next(iter(harness.cluster.drivers))).worker_id == "w2"


def test_decommission_notice_is_repeated_while_the_executor_runs() -> None:
    """A Spark driver ignores the notice if the executor has not registered with it yet."""
    harness = CoreHarness()
    harness.add_worker("w1")
    harness.register_app(an_app(cores=4))
    drained(harness, "w1")

    def reported() -> int:
        return sum(str(notice.state) == "DECOMMISSIONED" for notice in harness.notices)

    assert reported() == 1
    harness.sync()
    harness.wait(lambda: reported() == 3)
    harness.exit(harness.workers["w1"], next(iter(harness.workers["w1"].running)), 0)
    harness.sync()
    harness.pass_time(100)
    assert reported() == 3


def test_drained_worker_stays_listed_while_its_host_is_down_for_days() -> None:
    harness = CoreHarness()
    for name in ("w1", "w2"):
        harness.add_worker(name)
    drained(harness, "w2")
    for worker in harness.workers.values():
        harness.disconnect(worker)
    harness.pass_time(2000)
    assert [str(worker.state) for worker in harness.cluster.workers.values()] == ["DEAD"] and "w2" in harness.cluster.workers
    assert harness.cluster.state_as_spark_json()["workers"][0]["drained"] is True  # type: ignore[index]
    harness.time += DRAINED_S
    harness.settle()
    assert not harness.cluster.workers


def test_worker_record_is_compatible_with_the_first_release() -> None:
    """Records of the first release can be read, and that release skips the new fields in current records."""
    first = {"info": {"id": "w1", "host": "h", "port": 1, "cores": 4, "memory_mb": 512, "decommissioned": True}, "state": "DECOMMISSIONED"}
    old = codec.decode(Worker, first)
    assert (old.info.drained, old.info.ailment, str(old.state)) == (False, "", "DECOMMISSIONED")
    now = codec.encode(Worker(WorkerInfo("w1", "h", 1, 4, 512, decommissioned=True, drained=True, ailment="Java is missing")))
    assert now["info"].items() >= first["info"].items()  # type: ignore[attr-defined]
    assert codec.decode(Worker, {**now, "news": {"of": ["a", "later", "release"]}}).info.drained


def test_executor_exit_on_a_drained_worker_is_not_a_failure() -> None:
    harness = CoreHarness()
    harness.add_worker("w1")
    app_id = harness.register_app(an_app(cores=4))
    harness.sync()
    drained(harness, "w1")
    harness.exit(harness.workers["w1"], ProcessRef("executor", app_id, 0), 1)
    harness.sync()
    assert harness.cluster.applications[app_id].failures == 0 and not harness.cluster.applications[app_id].executors
    harness.handle(events.Tick())
    assert not harness.cluster.workers["w1"].occupied


async def test_resume_request_undoes_a_decommissioning_once(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(module, "MAINTENANCE_POLL_S", 0.02)
    master = await Master().start()
    async with working(settings(tmp_path, master.port)) as worker:
        await master.registered()
        master.send(wire.Decommission(master.epoch))
        await until(lambda: worker.state() == "DECOMMISSIONED")
        drain_file.request_resume(find_worker_directories(tmp_path))
        assert not (await master.registered(2)).worker.decommissioned
        assert not drain_file.consume_resume_request(find_worker_directories(tmp_path))
    await master.stop()
