"""A real worker adopts real shims of an earlier release, whose control directory was inside the work directory."""

from __future__ import annotations

import json
import shutil
from collections.abc import Callable
from pathlib import Path

import pytest
from support.daemons.worker_harness import Master, ref, settings, shell, until, working
from support.polling import is_running

from sparkd.core.values import Epoch, ProcessReport
from sparkd.processes.active_process import ActiveProcess
from sparkd.processes.files import Layout, State, save_state
from sparkd.processes.journal import Journal
from sparkd.processes.prepare import write_launch_files
from sparkd.processes.runs import Run, ShimSpec


async def left_running(work: Path, script: str) -> int:
    """Start a driver as an earlier release would, with WORK_DIR/.sparkd as a directory, and return its pid."""
    layout = Layout(work, work / ".sparkd")
    layout.create_directories()
    save_state(layout, State("worker-of-old", Epoch("c1", 1), 0))
    report = ProcessReport(ref(), "RUNNING", 1, 64, started_ms=1)
    write_launch_files(layout.attempt_control_dir(ref()), ActiveProcess(report, shell(script)), {"name": "test"})
    journal = Journal(layout.journal_file)
    await journal.append_report(report)
    await journal.close()
    run = Run(layout.attempt_control_dir(ref()) / "1-1")
    order = ShimSpec(("/bin/sh", "-c", script), {"PATH": "/usr/bin:/bin"}, layout.process_work_dir(ref().owner, 1), 1000, 1, 1.0)
    assert await run.start(order) is None and await run.read_exit_or_start_monitoring() is None and run.started is not None
    run.close()
    return run.started.pid


def nothing(_: Path) -> None:
    pass


def all_but_the_journal(work: Path) -> None:
    for path in work.rglob("*"):
        if path.is_file() and path.name != "journal":
            path.unlink()


def move(work: Path) -> None:
    work.rename(work.with_name("elsewhere"))


@pytest.mark.parametrize(
    ("tidy", "worker_id", "state"),
    [
        (nothing, "worker-of-old", "FAILED"),
        (all_but_the_journal, "", "RELAUNCHING"),
        (shutil.rmtree, "", "RELAUNCHING"),
        (move, "", "RELAUNCHING"),
    ],
)
async def test_process_of_an_earlier_release_is_adopted_with_its_exit(
    tmp_path: Path, tidy: Callable[[Path], None], worker_id: str, state: str
) -> None:
    """The state is RELAUNCHING if launch.json was deleted, because then only the leader has the supervise flag."""
    work, go = tmp_path / "work", tmp_path / "go"
    pid = await left_running(work, f"while [ ! -e {go} ]; do sleep 0.02; done; exit 5")
    tidy(work)
    master = await Master().start()
    async with working(settings(work, master.port)):
        register = await master.registered()
        assert [(reported.ref, reported.state) for reported in register.processes] == [(ref(), "RUNNING")]
        assert register.worker.id == worker_id or not worker_id
        shutil.rmtree(work, ignore_errors=True)  # The shim still writes its exit to the old path.
        await until((work / ".sparkd").is_symlink, "the work directory is made again")
        assert is_running(pid)
        go.touch()
        ended = await master.report(state)
        assert (ended.exit_code, ended.runs) == (5, 1)
    await master.stop()


async def test_finished_driver_with_deleted_files_is_not_started_again(tmp_path: Path) -> None:
    work, go = tmp_path / "work", tmp_path / "go"
    pid = await left_running(work, f"echo x >> {tmp_path}/ran; while [ ! -e {go} ]; do sleep 0.02; done")
    shim = json.loads(next(work.rglob("started.json")).read_text())["keeper_pid"]
    go.touch()
    await until(lambda: not is_running(pid) and not is_running(shim) and list(work.rglob("exit.json")))
    all_but_the_journal(work)
    master = await Master().start()
    async with working(settings(work, master.port)):
        ended = await master.report("RELAUNCHING")
        assert "were deleted" in ended.message and ended.exit_code is None
    assert (tmp_path / "ran").read_text() == "x\n"
    await master.stop()
