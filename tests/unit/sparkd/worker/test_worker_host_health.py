"""An unhealthy worker reports its error, hands back work that has not started, and recovers automatically."""

from __future__ import annotations

import asyncio
import os
import pwd
import threading
from pathlib import Path
from types import SimpleNamespace

import pytest
from support.daemons import spark_homes
from support.daemons.worker_harness import Master, command, settings, until, working

from sparkd.core.values import DriverDescription, ProcessRef
from sparkd.processes import host_health
from sparkd.processes.files import Layout
from sparkd.processes.host_health import HostHealth, disk_problem
from sparkd.processes.launching.launch import TransientLaunchError
from sparkd.processes.prepare import Preparer
from sparkd.rpc import messages as wire
from sparkd.settings import WorkerSettings

REF = ProcessRef("executor", "app-1", 0)


def with_spark(tmp_path: Path, *ports: int) -> WorkerSettings:
    homes = {"spark_home": spark_homes.spark_home(tmp_path / "spark", "4.0"), "java_home": spark_homes.java_home(tmp_path / "java")}
    return settings(tmp_path / "work", *ports, **homes)


async def test_missing_java_moves_work_to_other_workers_until_it_is_restored(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(host_health, "CHECK_INTERVAL_S", 0.05)
    monkeypatch.setattr(host_health, "CHECK_TIMEOUT_S", 60.0)
    master = await Master().start()
    async with working(with_spark(tmp_path, master.port)) as worker:
        assert (await master.registered()).worker.ailment == ""
        health = worker._pool.health
        await until(lambda: health._pending_check is None)
        looking = health._pending_check = asyncio.get_running_loop().create_future()  # Delay the detection.
        (tmp_path / "java").rename(tmp_path / "moved")
        master.send(wire.LaunchExecutor(master.epoch, REF, 0, 1, 512, spark_homes.application("4.0")))
        master.launch(DriverDescription("jvm", main_class="Main"))
        await until(lambda: len(worker.running_processes()) == 2)
        health._pending_check = None
        looking.set_result(None)
        lost, returned = await master.report("LOST", REF), await master.report("SUBMITTED")
        assert "Java is missing" in lost.message and "Java is missing" in returned.message
        assert "Java is missing" in (await master.registered(2)).worker.ailment
        assert any("Java is missing" in problem for problem in worker.operator_warnings())
        (tmp_path / "moved").rename(tmp_path / "java")
        assert (await master.registered(3)).worker.ailment == "" and not worker.operator_warnings()
    await master.stop()


async def test_missing_command_is_not_a_host_health_error(tmp_path: Path) -> None:
    master = await Master().start()
    async with working(with_spark(tmp_path, master.port)):
        await master.registered()
        master.launch(command("/no/such/command"))
        assert "cannot run /no/such/command" in (await master.report("ERROR")).message
    await master.stop()


async def test_worker_shows_why_it_is_excluded(tmp_path: Path) -> None:
    master = await Master().start()
    async with working(settings(tmp_path, master.port)) as worker:
        await master.registered()
        await until(lambda: worker.state() == "ALIVE")
        master.send(wire.Aside(master.epoch, "executors end at once there"))
        await until(lambda: any("executors end at once there" in problem for problem in worker.operator_warnings()))
        master.send(wire.Aside(master.epoch))
        await until(lambda: not worker.operator_warnings())
    await master.stop()


@pytest.mark.parametrize(
    ("found", "output"),
    [
        ({}, ""),
        ({"f_bavail": 3}, "is full"),
        ({"f_favail": 0}, "has no free inodes"),
        ({"f_files": 0, "f_favail": 0}, ""),  # Some file systems report no inode counts.
        ({"f_flag": os.ST_RDONLY}, "is read-only"),
    ],
)
def test_disk_problem_messages(found: dict[str, int], output: str, monkeypatch: pytest.MonkeyPatch) -> None:
    well = {"f_bavail": 10, "f_frsize": 4096, "f_files": 100, "f_favail": 5, "f_flag": 0}
    monkeypatch.setattr(os, "statvfs", lambda _: SimpleNamespace(**(well | found)))
    assert output in disk_problem(Path("/work"), 40960) and bool(output) == bool(disk_problem(Path("/work"), 40960))


async def test_disk_full_error_clears_with_hysteresis_and_unnamed_user_is_ignored(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    free = SimpleNamespace(f_bavail=host_health.FREE_BYTES - 1, f_frsize=1, f_files=0, f_favail=0, f_flag=0)
    monkeypatch.setattr(os, "statvfs", lambda _: free)
    monkeypatch.setattr(pwd, "getpwuid", lambda _: {}[0])  # Raises KeyError, as in a container without a passwd entry.
    received: list[str] = []
    health = HostHealth(settings(tmp_path, java_home=tmp_path), Layout(tmp_path, tmp_path), runs_java=False)
    health.on_change = lambda: received.append(health.why)
    assert "is full" in await health.check_now()
    free.f_bavail += 2
    assert "is full" in await health.check_now()
    free.f_bavail *= 2
    assert await health.check_now() == "" and len(received) == 2, "a change in free space alone must not be reported"


async def test_one_bad_scratch_disk_of_several_is_not_an_error(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    well = {"f_bavail": host_health.FREE_BYTES * 4, "f_frsize": 1, "f_files": 0, "f_favail": 0, "f_flag": 0}
    broken = {Path("/scratch1")}
    monkeypatch.setattr(os, "statvfs", lambda path: SimpleNamespace(**well | ({"f_flag": os.ST_RDONLY} if path in broken else {})))
    asked = settings(tmp_path, environment={"SPARK_LOCAL_DIRS": "/scratch1, /scratch2"})
    health = HostHealth(asked, Layout(tmp_path, tmp_path), runs_java=False)
    assert await health.check_now() == ""
    broken.add(Path("/scratch2"))
    assert "/scratch1 is read-only" in await health.check_now()
    broken.remove(Path("/scratch1"))
    assert await health.check_now() == ""
    broken.add(tmp_path)
    assert f"{tmp_path} is read-only" in await health.check_now()


def test_hanging_disk_does_not_block_callers(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(host_health, "CHECK_TIMEOUT_S", 0.01)
    hangs, calls = threading.Event(), []

    def statvfs(path: Path) -> SimpleNamespace:
        calls.append(path)
        hangs.wait()
        return SimpleNamespace(f_bavail=0, f_frsize=1, f_files=0, f_favail=0, f_flag=0)

    monkeypatch.setattr(os, "statvfs", statvfs)

    async def history() -> None:
        health = HostHealth(settings(tmp_path), Layout(tmp_path, tmp_path), runs_java=False)
        assert [await health.check_now() for _ in range(3)] == ["", "", ""] and len(calls) < 2
        hangs.set()
        while not await health.check_now():
            pass

    try:
        asyncio.run(history())
    finally:
        hangs.set()


def test_java_home_that_never_worked_is_not_an_error(tmp_path: Path) -> None:
    """A worker without Java can still run commands and Python programs."""
    health = HostHealth(settings(tmp_path, java_home=tmp_path / "none"), Layout(tmp_path, tmp_path), runs_java=True)
    assert asyncio.run(health.check_now()) == ""


def test_java_removed_during_a_restart_is_reported(tmp_path: Path) -> None:
    program = tmp_path / "java" / "bin" / "java"
    program.parent.mkdir(parents=True)
    program.touch(0o755)

    def found() -> str:
        started = HostHealth(settings(tmp_path, java_home=tmp_path / "java"), Layout(tmp_path, tmp_path), runs_java=True)
        return asyncio.run(started.check_now())

    assert found() == ""
    program.unlink()
    assert "Java is missing" in found()
    program.touch(0o755)
    assert found() == ""


async def test_removed_user_is_reported(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    health = HostHealth(settings(tmp_path), Layout(tmp_path, tmp_path), runs_java=False)
    assert await health.check_now() == ""
    monkeypatch.setattr(pwd, "getpwuid", lambda _: {}[0])
    assert "is missing on this host" in await health.check_now()


@pytest.mark.parametrize("full", ["work", "state"])
async def test_work_and_state_directories_are_both_checked(tmp_path, monkeypatch, full):
    monkeypatch.setattr(host_health, "CHECK_TIMEOUT_S", 60.0)
    monkeypatch.setattr(host_health, "disk_problem", lambda path, _: "full" if path == tmp_path / full else "")
    assert await HostHealth(settings(tmp_path), Layout(tmp_path / "work", tmp_path / "state"), runs_java=False).check_now() == "full"


@pytest.mark.parametrize("usable", [True, False])
async def test_an_unusable_scratch_directory_is_reported_before_the_first_job(tmp_path: Path, usable: bool) -> None:
    (tmp_path / "disk").symlink_to("missing")
    roots = f"{tmp_path}/disk/spark" + (f",{tmp_path}/other/spark" if usable else "")
    async with working(settings(tmp_path / "work", local_dir=roots)) as worker:
        (problem,) = await until(worker.operator_warnings)
        assert f"{tmp_path}/disk/spark" in problem
        await until(lambda: bool(worker.build_worker_info().ailment) != usable)


async def test_a_driver_whose_preparation_as_its_owner_fails_moves_twice(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    async def order(*_: object) -> None:
        raise TransientLaunchError("the disk is full")

    monkeypatch.setattr(Preparer, "prepare_shim_spec", order)
    master = await Master().start()
    async with working(settings(tmp_path, master.port)):
        await master.registered()
        for number, state in enumerate(("SUBMITTED", "SUBMITTED", "ERROR"), 1):
            master.launch(command("true"), ref := ProcessRef("driver", "driver-1", number))
            assert (await master.report(state, ref)).message == "the disk is full"
    await master.stop()
