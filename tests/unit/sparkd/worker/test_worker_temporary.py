"""Each job has a temporary directory, which is removed with the job."""

from __future__ import annotations

import os
import sys
import tempfile
from pathlib import Path

import pytest
from support.daemons.worker_harness import Master, command, ref, settings, shell, until, working

from sparkd.processes.disk import temporary
from sparkd.processes.files import Layout
from sparkd.processes.launching import launch


@pytest.fixture
def disk():
    with tempfile.TemporaryDirectory(dir=temporary.SYSTEM) as directory:
        yield Path(directory)


async def test_the_directory_survives_a_worker_restart_but_not_a_kill_for_memory(launcher, tmp_path, disk):
    master = await Master().start()
    given = settings(tmp_path, master.port, launcher=launcher.socket, local_dir=str(disk))
    async with working(given, "leave"):
        await master.registered()
        master.launch(command("sh", "-c", "mkdir ${TMPDIR:?}/d; touch ${LOCAL_DIRS:?}/d/f; chmod 500 $TMPDIR/d; sleep 600", heap_mb=64))
        (file,) = await until(lambda: list(disk.glob("*/d/f")))
    async with working(given) as worker:
        await master.registered(2)
        await worker._pool.remove_unused_files()
        assert file.exists()
        launcher.cgroup("oom").write_text("limit")
        assert (await master.report("FAILED")).over_limit
        await until(lambda: not any(disk.iterdir()))
    await master.stop()


@pytest.mark.parametrize("first_run", ["touch $TMPDIR/file", "rmdir $TMPDIR"])
async def test_a_restart_gets_an_empty_directory(tmp_path, disk, first_run):
    master = await Master().start()
    async with working(settings(tmp_path, master.port, tmp_dir=str(disk))):
        await master.registered()
        master.launch(shell(f"cd {disk}/job-* && if mkdir ../ran; then {first_run}; exit 1; else rmdir $TMPDIR; fi", supervise=True))
        assert (await master.report("FINISHED")).runs == 2
    await master.stop()


async def test_unix_sockets_work_with_a_long_scratch_path(tmp_path, disk):
    master = await Master().start()
    async with working(settings(tmp_path, master.port, local_dir=str(disk / ("x" * 70)))):
        await master.registered()
        master.launch(command(sys.executable, "-c", "from multiprocessing.connection import Listener; Listener()"))
        await master.report("FINISHED")
    await master.stop()


@pytest.mark.parametrize(
    ("tmp_dir", "scratch", "expected"),
    [("tmp", "good", "tmp"), ("absent", "good", "good"), ("", "file/missing,noexec,good", "good"), ("", "noexec", temporary.SYSTEM)],
)
def test_the_first_usable_disk_is_chosen_and_swept(tmp_path, disk, monkeypatch, tmp_dir, scratch, expected):
    monkeypatch.delenv("TMPDIR", raising=False)
    real = os.statvfs(disk)
    monkeypatch.setattr(os, "statvfs", lambda path: os.statvfs_result((*real[:8], os.ST_NOEXEC * (path.name == "noexec"), real[9])))
    (disk / "tmp").mkdir()
    (disk / "file").touch()
    layout = Layout(tmp_path, tmp_path)
    layout.attempt_control_dir(ref()).mkdir(parents=True)
    given = settings(tmp_path, tmp_dir=tmp_dir and str(disk / tmp_dir), local_dir=",".join(str(disk / name) for name in scratch.split(",")))
    paths = [temporary.create_tmp_dir(layout.attempt_control_dir(ref()), given, None) for _ in range(20)]
    assert {path.parent for path in paths} == {disk / expected} and paths[-1].stat().st_mode & 0o777 == 0o700
    temporary.remove_unused_tmp_dirs(layout, (), "")
    assert not any(path.exists() for path in paths)


@pytest.mark.parametrize(("given", "last"), [("/shared", "/shared/job-1"), ("/own", "/own")])
def test_only_the_jobs_own_java_option_takes_precedence(given, last):
    place = launch.LaunchContext("host", tmp_dir="/shared/job-1", shared_tmp_dir="/shared")
    assert launch.add_tmp_dir_option([launch.TMP_OPTION + given], place, {})[-1] == launch.TMP_OPTION + last
    assert launch.add_tmp_dir_option([], place, {"JAVA_TOOL_OPTIONS": launch.TMP_OPTION + given}) == []
