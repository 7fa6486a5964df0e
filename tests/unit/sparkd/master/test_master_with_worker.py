"""Tests with real masters and a real worker on one event loop."""

from __future__ import annotations

import asyncio
import contextlib
from collections.abc import AsyncIterator
from pathlib import Path

from support.daemons.master_harness import SECRET, MasterHarness, alive, engine_of, until
from support.daemons.worker_harness import shell

from sparkd.core.states import MasterStatus
from sparkd.master.daemon import Master
from sparkd.settings import WebSettings, WorkerSettings
from sparkd.worker.daemon import Worker


@contextlib.asynccontextmanager
async def running(work_dir: Path, *masters: Master) -> AsyncIterator[Worker]:
    """Run a worker that connects to these masters."""
    addresses = tuple((master.address().host, master.address().port) for master in masters)
    settings = WorkerSettings(
        "127.0.0.1", addresses, web=WebSettings("127.0.0.1", 0), cores=4, memory_mb=4096, work_dir=work_dir, cluster_secret=SECRET
    )
    worker = Worker(settings)
    task = asyncio.create_task(worker.run())
    try:
        yield worker
    finally:
        worker._request_shutdown("stop")
        await task


def state(master: Master, driver_id: str) -> str:
    cluster = master.cluster()
    driver = cluster.find_driver(driver_id) if cluster is not None else None
    return str(driver.state) if driver is not None else ""


async def test_a_driver_runs_and_its_result_is_stored(harness: MasterHarness, tmp_path: Path) -> None:
    leader = await harness.leading()
    async with running(tmp_path / "work", leader) as worker:
        good = await leader.submit(shell(f"echo once >> {tmp_path / 'ran'}"))
        bad = await leader.submit(shell("exit 3"))
        await until(lambda: state(leader, good.id) == "FINISHED" and state(leader, bad.id) == "FAILED", "both ends")
        await until(lambda: worker.journal_backlog() == 0, "acknowledged")
    assert (tmp_path / "ran").read_text() == "once\n"


async def test_a_driver_that_exits_while_there_is_no_leader_keeps_its_result(harness: MasterHarness, tmp_path: Path) -> None:
    leader, standby = await harness.leading(), await harness.master()
    async with running(tmp_path / "work", leader, standby) as worker:
        gate, ran = tmp_path / "gate", tmp_path / "ran"
        answer = await leader.submit(shell(f"echo once >> {ran}; while [ ! -e {gate} ]; do sleep 0.02; done"))
        await until(lambda: state(leader, answer.id) == "RUNNING" and ran.exists(), "RUNNING")
        harness.ensemble.quorum = False
        await until(lambda: leader.status() is MasterStatus.STANDBY, "nobody leads")
        gate.touch()
        await until(lambda: not worker.running_processes(), "its end")
        harness.ensemble.quorum = True
        harness.ensemble.expire(engine_of(leader))
        await alive(standby)
        await until(lambda: state(standby, answer.id) == "FINISHED", "FINISHED")
        assert worker.epoch() == standby.epoch()
    assert ran.read_text() == "once\n"


async def test_running_drivers_survive_handovers(harness: MasterHarness, tmp_path: Path) -> None:
    leader, standby = await harness.leading(), await harness.master()
    async with running(tmp_path / "work", leader, standby) as worker:
        answer = await leader.submit(shell(f"echo once >> {tmp_path / 'ran'}; exec sleep 600"))
        await until(lambda: (tmp_path / "ran").exists(), "it runs")
        await leader.stop()
        await alive(standby)
        await until(lambda: state(standby, answer.id) == "RUNNING" and worker.epoch() == standby.epoch(), "confirmed")
        assert (await standby.kill_driver(answer.id)).ok
        await until(lambda: state(standby, answer.id) == "KILLED", "KILLED")
    assert (tmp_path / "ran").read_text() == "once\n"


async def test_a_suspended_leader_resumes_with_its_worker(harness: MasterHarness, tmp_path: Path) -> None:
    leader = await harness.leading()
    async with running(tmp_path / "work", leader):
        first = await leader.submit(shell("exit 0"))
        await until(lambda: state(leader, first.id) == "FINISHED", "FINISHED")
        harness.ensemble.quorum = False
        await until(lambda: leader.status() is MasterStatus.STANDBY, "suspended")
        harness.ensemble.quorum = True
        await alive(leader)
        second = await leader.submit(shell("exit 0"))
        await until(lambda: state(leader, second.id) == "FINISHED", "FINISHED")
    assert leader.metric_values()["elections_total"] == 1
