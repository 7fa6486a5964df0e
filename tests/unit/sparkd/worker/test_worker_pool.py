"""The process pool limits its resource use and stays controllable after unexpected errors and on a full disk."""

from __future__ import annotations

import asyncio
import contextlib
import errno
import os
import shutil
import signal
from collections.abc import AsyncIterator
from pathlib import Path
from typing import NoReturn

import pytest
from support.daemons.worker_harness import Master, ref, settings, shell, until, working
from support.polling import is_running

from sparkd.processes import orphan_scan as living_shims
from sparkd.processes import pool, shim, supervise
from sparkd.processes.control_dir import find_worker_directories
from sparkd.processes.files import write_private_json
from sparkd.processes.journal import Contents, Journal
from sparkd.processes.runs import Run
from sparkd.worker.daemon import Worker

SLEEP = "echo $$ > pid; exec sleep 60"
SUCCEED_ON_RUN_4 = "echo x >> ran; test $(wc -l < ran) -ge 4"


@pytest.fixture(autouse=True)
def _short_delays(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(supervise, "FIRST_WAIT_S", 0.01)
    monkeypatch.setattr(pool, "RETRY_S", 0.02)


@contextlib.asynccontextmanager
async def cluster(work: Path, how: str = "stop", **options: object) -> AsyncIterator[tuple[Master, Worker]]:
    """Run a scripted master and a registered worker."""
    master = await Master().start()
    try:
        async with working(settings(work, master.port, **options), how) as worker:
            await master.registered()
            yield master, worker
    finally:
        await master.stop()


async def driver_pid(work: Path) -> int:
    path = work / "driver-1/1/pid"
    return int(await until(lambda: path.exists() and path.read_text(), "the driver has started"))


def run_names(work: Path) -> list[str]:
    return sorted(path.name for path in find_worker_directories(work).attempt_control_dir(ref()).iterdir() if path.is_dir())


def defect(*_: object) -> NoReturn:
    raise RuntimeError("injected defect")


def disk_full(*_: object) -> NoReturn:
    raise OSError(errno.ENOSPC, os.strerror(errno.ENOSPC))


async def test_supervised_driver_reports_each_exit_and_keeps_only_two_run_directories(tmp_path: Path) -> None:
    async with cluster(tmp_path) as (master, _):
        master.launch(shell(SUCCEED_ON_RUN_4, supervise=True))
        assert (await master.report("FINISHED")).runs == 4
        assert {entry.runs for entry in master.entries() if (entry.state, entry.exit_code) == ("RUNNING", 1)} == {1, 2, 3}
    assert run_names(tmp_path) == ["3-1", "4-1"]


async def test_restarted_driver_does_not_run_again_after_journal_loss(tmp_path: Path) -> None:
    for _ in range(2):
        async with cluster(tmp_path) as (master, _):
            master.launch(shell(SUCCEED_ON_RUN_4, supervise=True))
            assert (await master.report("FINISHED")).runs == 4
        find_worker_directories(tmp_path).journal_file.unlink()
    assert (tmp_path / "driver-1/1/ran").read_text() == "x\n" * 4


def test_launch_does_not_scan_proc(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    listed: list[str] = []

    async def scenario() -> None:
        async with cluster(tmp_path) as (master, _):
            monkeypatch.setattr(living_shims, "_list_directory", lambda directory: listed.append(directory) or [])
            master.launch(shell("exit 0"))
            await master.report("FINISHED")

    asyncio.run(scenario())
    assert listed == []


async def test_launch_finds_a_live_shim_that_was_not_adopted(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """The journal is lost, and the run directory is deleted between the startup scan and the adoption."""
    layout = find_worker_directories(tmp_path)

    def scan_then_delete(_: object) -> frozenset[Path]:
        monkeypatch.setattr(pool, "restore_live_shim_files", living_shims.restore_live_shim_files)
        found = living_shims.restore_live_shim_files(layout)
        shutil.rmtree(layout.attempt_control_dir(ref()))
        return found

    async with cluster(tmp_path, "leave") as (master, _):
        master.launch(shell(SLEEP))
        pid = await driver_pid(tmp_path)
    layout.journal_file.unlink()
    monkeypatch.setattr(pool, "restore_live_shim_files", scan_then_delete)
    async with cluster(tmp_path) as (master, _):
        master.launch(shell(SLEEP))
        master.end()
        await master.report("KILLED")
        assert not is_running(pid)


@pytest.mark.parametrize(
    ("owner", "name"), [(pool, "web_ui_fields"), (Journal, "append_report"), (Journal, "_write_records"), (Contents, "apply_record")]
)
async def test_unexpected_error_at_launch_fails_the_driver(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, owner: object, name: str
) -> None:
    async with cluster(tmp_path) as (master, worker):
        master.acknowledges = False
        with monkeypatch.context() as patch:
            patch.setattr(owner, name, defect)
            master.launch(shell(SLEEP))
            assert "injected defect" in (await master.report("ERROR")).message
            await until(lambda: not worker.running_processes(), "the driver is released")
        assert worker.used_cores_and_memory() == (0, 0)
        master.acknowledges = True
        master.launch(shell("exit 0"), ref(2))
        await master.report("FINISHED", ref(2))


@pytest.mark.parametrize("shim_hangs", [False, True])
async def test_unexpected_error_at_adoption_kills_the_driver(tmp_path: Path, monkeypatch: pytest.MonkeyPatch, shim_hangs: bool) -> None:
    monkeypatch.setattr(pool, "KILL_GRACE_S", 0.05)
    async with cluster(tmp_path, "leave") as (master, _):
        master.launch(shell(SLEEP))
        pid = await driver_pid(tmp_path)
    if shim_hangs:
        os.kill(int(shim.read_proc_stat_fields(pid)[1]), signal.SIGSTOP)
    monkeypatch.setattr(pool.Pool, "_wait_for_adopted_run_exit", defect)
    async with cluster(tmp_path, driver_terminate_timeout_s=0.05) as (master, _):
        await master.report("ERROR")
        assert not is_running(pid)


async def test_driver_is_released_when_its_run_cannot_be_checked(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(Run, "read_exit_or_start_monitoring", defect)
    async with cluster(tmp_path) as (master, worker):
        master.launch(shell("exit 0"))
        assert "may still be running" in (await master.report("ERROR")).message
        await until(lambda: not worker.running_processes(), "the driver is released")


async def test_cleanup_error_does_not_change_the_final_state(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(pool.Pool, "_remove_scratch_if_unused", defect)
    async with cluster(tmp_path) as (master, worker):
        master.launch(shell("exit 0"))
        task = (await until(lambda: worker._pool.active.get(ref()))).task
        assert task is not None
        await asyncio.wait([task])
        assert [report.state for report in worker.finished_processes()] == ["FINISHED"]


async def test_kill_of_unknown_driver_does_not_block_commands_on_a_full_disk(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    unknown = ref(1, "driver-2")
    async with cluster(tmp_path) as (master, worker):
        master.launch(shell(SLEEP))
        pid = await driver_pid(tmp_path)
        with monkeypatch.context() as patch:
            patch.setattr(Journal, "_write_records", disk_full)
            master.end(unknown)
            master.launch(shell("exit 0"), unknown)
            master.end()
            await master.report("KILLED")
            assert not is_running(pid)
        await until(lambda: any(entry.ref == unknown and entry.seq for entry in master.entries()), "the kill is journaled")
        await until(lambda: not worker.running_processes(), "both drivers are released")
        assert {entry.state for entry in master.entries() if entry.ref == unknown} == {"KILLED"}
    assert not (tmp_path / "driver-2").exists()


async def test_driver_is_requeued_when_the_disk_fills_during_its_start(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    async with cluster(tmp_path) as (master, _):
        with monkeypatch.context() as patch:

            async def start(run: Run, *_: object) -> supervise.Exit:
                write_private_json(run.control / "spec.json", {})
                patch.setattr(shim, "write_json", disk_full)
                return supervise.Exit(error="cannot write exit.tmp: No space left on device", error_code=supervise.UNWRITABLE)

            patch.setattr(Run, "start", start)
            master.launch(shell("exit 0"))
            assert "No space left" in (await master.report("SUBMITTED")).message
