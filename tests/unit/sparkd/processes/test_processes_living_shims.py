"""Live shims are found again, with their exit status, after the worker's files are deleted. The tests use real processes."""

from __future__ import annotations

import asyncio
import os
import shutil
import signal
import subprocess
import time
from collections.abc import Callable
from pathlib import Path

import pytest
from support.daemons.worker_harness import ref, until
from support.polling import is_running

from sparkd.processes import runs, shim
from sparkd.processes.control_dir import find_worker_directories
from sparkd.processes.files import Layout, write_private_json
from sparkd.processes.orphan_scan import restore_live_shim_files
from sparkd.processes.runs import DELETED, NEVER, Run, ShimSpec


def delete_files(layout: Layout) -> None:
    for path in layout.control.rglob("*"):
        if path.is_file():
            path.unlink()


def delete_all(layout: Layout) -> None:
    shutil.rmtree(layout.control)


def move(layout: Layout) -> None:
    layout.control.rename(layout.control.with_name("elsewhere"))


def delete_lock_and_exit_room(layout: Layout) -> None:
    for path in layout.runs_dir.glob("*/*/*/[le][ox][ci]*"):
        path.unlink()


def delete_started(layout: Layout) -> None:
    next(layout.runs_dir.glob("*/*/*/started.json")).unlink()


async def running(layout: Layout) -> Run:
    """Return a command that exits with code 5 once the file `go` exists. Its detached child lives as long as the shim."""
    run = Run(layout.attempt_control_dir(ref()) / "1-1")
    argv = ("/bin/sh", "-c", "setsid tail -f /dev/null --pid=$PPID & while [ ! -e go ]; do sleep 0.02; done; exit 5")
    directory = layout.process_work_dir("driver-1", 1)
    assert await run.start(ShimSpec(argv, {"PATH": "/usr/bin:/bin"}, directory, 1000, 1, 1.0)) is None
    assert await run.read_exit_or_start_monitoring() is None
    run.close()
    return run


@pytest.mark.parametrize("delete", [delete_files, delete_all, move, delete_lock_and_exit_room, delete_started])
async def test_shim_with_deleted_files_is_found_and_its_exit_is_recorded(tmp_path: Path, delete: Callable[[Layout], None]) -> None:
    layout = find_worker_directories(tmp_path / "work")
    before = time.time() - 2 / os.sysconf("SC_CLK_TCK")  # The kernel reports start times in whole clock ticks.
    first = await running(layout)
    delete(layout)
    assert restore_live_shim_files(layout) == {layout.attempt_control_dir(ref())}
    again = Run(first.control)
    assert await again.read_exit_or_start_monitoring() is None
    assert first.started is not None and again.started is not None
    assert (again.started.pid, again.started.start) == (first.started.pid, first.started.start)
    assert (again.started.keeper_pid, again.started.keeper_start) == (first.started.keeper_pid, first.started.keeper_start)
    assert before <= again.started.started_ms / 1000 <= time.time()
    assert restore_live_shim_files(layout) == {layout.attempt_control_dir(ref())}  # The files are intact, so nothing is restored.
    (layout.process_work_dir("driver-1", 1) / "go").touch()
    assert (await again.wait_for_exit()).code == 5
    assert restore_live_shim_files(layout) == frozenset()


@pytest.mark.parametrize("left", [("spec.json", "started.json"), ("started.json",), ("spec.json",), ()])
async def test_run_survives_partial_deletion_of_its_files(tmp_path: Path, left: tuple[str, ...]) -> None:
    """Files are deleted one at a time, and the worker may check the run between two deletions."""
    layout = find_worker_directories(tmp_path / "work")
    first = await running(layout)
    for path in first.control.iterdir():
        if path.name not in left:
            path.unlink()
    again = Run(first.control)
    assert await again.read_exit_or_start_monitoring() is None
    (layout.process_work_dir("driver-1", 1) / "go").touch()
    assert (await again.wait_for_exit()).code == 5


@pytest.mark.parametrize("meanwhile", [restore_live_shim_files, delete_all])
@pytest.mark.parametrize("deleted", [("lock",), ("lock", "started.json")])
async def test_run_survives_file_changes_during_a_check(tmp_path, monkeypatch, deleted, meanwhile):
    layout = find_worker_directories(tmp_path / "work")

    def late(control):
        monkeypatch.undo()
        meanwhile(layout)
        return runs.restore_files_if_shim_alive(control)

    first = await running(layout)
    for name in deleted:
        (first.control / name).unlink()
    monkeypatch.setattr(runs, "restore_files_if_shim_alive", late)
    again = Run(first.control)
    assert await again.read_exit_or_start_monitoring() is None
    (layout.process_work_dir("driver-1", 1) / "go").touch()
    assert (await again.wait_for_exit()).code == 5


async def test_run_survives_a_move_before_the_first_check(tmp_path):
    layout = find_worker_directories(tmp_path / "work")
    first = await running(layout)
    move(layout)
    again = Run(first.control, layout)
    found = await again.read_exit_or_start_monitoring()
    (layout.process_work_dir("driver-1", 1) / "go").touch()
    assert found is None
    assert (await again.wait_for_exit()).code == 5


def test_exit_written_during_a_check_is_kept(tmp_path, monkeypatch):
    layout = find_worker_directories(tmp_path / "work")
    first = asyncio.run(running(layout))

    def late(control):
        monkeypatch.undo()
        (layout.process_work_dir("driver-1", 1) / "go").touch()
        while is_running(first.started.keeper_pid):
            time.sleep(0.01)
        return runs.restore_files_if_shim_alive(control)

    (first.control / "lock").unlink()
    monkeypatch.setattr(runs, "restore_files_if_shim_alive", late)
    assert asyncio.run(Run(first.control).read_exit_or_start_monitoring()).code == 5


async def test_shim_is_found_under_a_symlinked_directory(tmp_path: Path) -> None:
    (tmp_path / "disk").mkdir()
    (tmp_path / "state").symlink_to(tmp_path / "disk")
    layout = find_worker_directories(tmp_path / "work", tmp_path / "state")
    first = await running(layout)
    delete_all(layout)
    assert restore_live_shim_files(layout) == {layout.attempt_control_dir(ref())}
    assert await first.read_exit_or_start_monitoring() is None
    first.kill()
    await first.wait_for_exit()


async def test_restored_run_is_lost_if_its_shim_is_killed(tmp_path: Path) -> None:
    layout = find_worker_directories(tmp_path / "work")
    first = await running(layout)
    delete_all(layout)
    restore_live_shim_files(layout)
    again = Run(first.control)
    assert await again.read_exit_or_start_monitoring() is None and again.started is not None
    os.kill(again.started.keeper_pid, signal.SIGKILL)
    exit_ = await again.wait_for_exit()
    assert exit_.code is None and "was killed" in exit_.lost
    await until(lambda: again.started is not None and not is_running(again.started.pid))
    assert not (first.control / "lock").is_symlink()


async def test_pid_reused_by_another_shim_does_not_hold_the_lock(tmp_path: Path) -> None:
    layout = find_worker_directories(tmp_path / "work")
    other = await running(layout)
    assert other.started is not None
    repaired = layout.attempt_control_dir(ref(2)) / "1-1"
    number = other.started.keeper_pid
    dead = {"pid": -1, "start": 1, "boot_id": shim.boot_id(), "keeper_pid": number, "keeper_start": 1, "started_ms": 1}
    write_private_json(repaired / "started.json", dead)
    held = next(path for path in Path(f"/proc/{number}/fd").iterdir() if path.readlink().name == "lock")
    (repaired / "lock").symlink_to(held)
    exit_ = await Run(repaired).read_exit_or_start_monitoring()
    assert exit_ is not None and exit_.lost
    assert is_running(other.started.pid)
    assert await other.read_exit_or_start_monitoring() is None
    other.kill()
    await other.wait_for_exit()


async def test_run_seen_running_is_never_reported_as_never_started(tmp_path: Path) -> None:
    layout = find_worker_directories(tmp_path / "work")
    os.mkfifo(tmp_path / "fifo")
    run = Run(layout.attempt_control_dir(ref()) / "1-1")
    assert await run.start(ShimSpec(("/bin/cat", str(tmp_path / "fifo")), {}, layout.process_work_dir("driver-1", 1), 1000, 1, 1.0)) is None
    assert await run.read_exit_or_start_monitoring() is None
    delete_all(layout)
    write_private_json(layout.attempt_control_dir(ref()) / "launch.json", {})  # The worker recreates this file.
    with (tmp_path / "fifo").open("w"):
        pass
    exit_ = await run.wait_for_exit()
    assert (exit_.error, exit_.lost) == ("", DELETED)


async def test_never_started_requires_a_surviving_launch_or_spec_file(tmp_path: Path) -> None:
    for name, prepared, error, lost in (("a", "launch.json", NEVER, ""), ("b", "1-1/spec.json", NEVER, ""), ("c", "", "", DELETED)):
        run = Run(tmp_path / name / "1-1")
        run.control.mkdir(parents=True)
        if prepared:
            (tmp_path / name / prepared).touch()
        for _ in range(2):  # A second check must return the same result.
            exit_ = await run.read_exit_or_start_monitoring()
            assert exit_ is not None and (exit_.error, exit_.lost) == (error, lost)


def test_shim_in_a_container_with_the_same_path_is_ignored(tmp_path: Path) -> None:
    run = tmp_path / "work.sparkd/run/driver-1/d1/1-1"
    script = f"mount -t tmpfs none {tmp_path} && mkdir -p {run} && exec 9>{run}/lock && echo ready && read word"
    command = ["unshare", "--map-root-user", "--mount", "sh", "-c", script, shim.KNOWN_AS]
    pipe = subprocess.PIPE
    with subprocess.Popen(command, stdin=pipe, stdout=pipe, stderr=subprocess.DEVNULL) as container:
        assert container.stdout is not None
        if container.stdout.readline() != b"ready\n":
            pytest.skip("not applicable: no namespaces for this user")
        found = restore_live_shim_files(find_worker_directories(tmp_path / "work"))
        container.kill()
    assert found == frozenset() and not run.exists()


async def test_shims_of_another_work_directory_are_ignored(tmp_path: Path) -> None:
    run = await running(find_worker_directories(tmp_path / "work"))
    for name in ("work2", "wor", "work.sparkd"):
        assert restore_live_shim_files(find_worker_directories(tmp_path / name)) == frozenset()
    assert await run.read_exit_or_start_monitoring() is None
    run.kill()
    await run.wait_for_exit()
