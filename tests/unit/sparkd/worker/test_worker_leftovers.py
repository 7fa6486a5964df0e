"""A worker deletes scratch files between restarts and after a reset, and reports the applications that have scratch directories."""

import asyncio
from pathlib import Path

from support.daemons.worker_harness import Master, settings, shell, until, working

from sparkd.commands.reset import reset_worker
from sparkd.core.values import ProcessRef
from sparkd.processes.control_dir import find_worker_directories
from sparkd.processes.disk import scratch


async def test_a_supervised_restart_gets_empty_scratch_and_keeps_its_working_files(tmp_path):
    master = await Master().start()
    async with working(settings(tmp_path / "work", master.port, environment={"SPARK_LOCAL_DIRS": str(tmp_path / "local")})):
        await master.registered()
        master.launch(shell("mkdir $SPARK_LOCAL_DIRS/spill && echo empty >> runs; ! mkdir ran", supervise=True))
        await master.report("FINISHED")
        assert (tmp_path / "work/driver-1/1/runs").read_text() == "empty\n" * 2
        await until(lambda: not any((tmp_path / "local").iterdir()))
    await master.stop()


async def test_a_reset_worker_deletes_the_scratch_and_the_packages_of_its_old_jobs(tmp_path):
    master = await Master().start()
    given = settings(tmp_path / "work", master.port, local_dir=str(tmp_path / "local"))
    logs = tmp_path / "work/driver-1/1"
    async with working(given, "leave") as worker:
        await master.registered()
        master.launch(shell("mkdir .downloads; touch $SPARK_LOCAL_DIRS/spill; echo $TMPDIR > new; mv new result; sleep 600"))
        await until((logs / "result").exists)
        await worker._pool.remove_unused_files()
        assert (logs / ".downloads").exists() and list(tmp_path.glob("local/*/spill"))
    assert await asyncio.to_thread(reset_worker, ["--work-dir", str(given.work_dir), "--end"]) == 0
    assert not [*tmp_path.rglob("launch.json"), *tmp_path.rglob("spec.json")]
    async with working(given):
        await until(lambda: not (logs / ".downloads").exists())
        assert not any((tmp_path / "local").iterdir()) and not Path((logs / "result").read_text().strip()).exists()
    await master.stop()


async def test_a_registration_lists_the_applications_that_have_scratch(tmp_path):
    layout = find_worker_directories(tmp_path / "work")
    layout.create_directories()
    for ref in (ProcessRef("executor", "app-1", 0), ProcessRef("executor", "app-2", 0), ProcessRef("driver", "driver-1", 1)):
        layout.attempt_control_dir(ref).mkdir(parents=True)
        scratch.ensure_directories(layout, ref.owner, ())
    scratch.mark_application_finished(layout, "app-2")
    master = await Master().start()
    async with working(settings(layout.root, master.port)):
        assert (await master.registered()).applications == ("app-1",)
    await master.stop()
