"""How a worker's control directory is chosen, found again, and moved from the location that earlier releases used."""

from __future__ import annotations

import asyncio
import os
import shutil
import time
from pathlib import Path

import pytest
from support.daemons.worker_harness import ref

from sparkd.processes import control_dir
from sparkd.processes.control_dir import create_and_lock, find_worker_directories
from sparkd.processes.files import Layout, Lock, State, WorkDirError, load_state, save_state
from sparkd.processes.orphan_scan import restore_live_shim_files
from sparkd.processes.runs import Run, ShimSpec


@pytest.fixture(autouse=True)
def home(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """Set up the fallback location for control directories that cannot be created next to their work directory."""
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path / "state"))
    return tmp_path / "state/sparkd"


def used(work: Path, state_dir: Path | None = None, name: str = "worker-1") -> Layout:
    """Lock a work directory, store a worker id in it, and release it."""
    layout, lock = create_and_lock(work, state_dir)
    save_state(layout, State(name))
    lock.release_lock()
    return layout


def earlier(work: Path, name: str = "worker-0") -> Layout:
    """Create the files that a worker of an earlier release leaves behind."""
    layout = Layout(work, work / ".sparkd")
    layout.create_directories()
    save_state(layout, State(name))
    return layout


def who(work: Path, state_dir: Path | None = None) -> str:
    layout, lock = create_and_lock(work, state_dir)
    lock.release_lock()
    state = load_state(layout)
    return state.worker_id if state else ""


def test_control_directory_is_next_to_the_work_directory_and_survives_its_removal(tmp_path: Path) -> None:
    work = tmp_path / "spark/work"
    layout = used(work)
    assert layout == find_worker_directories(work) == Layout(work, tmp_path / "spark/work.sparkd")
    assert layout.control.stat().st_mode & 0o777 == 0o700
    shutil.rmtree(work)
    assert find_worker_directories(work) == layout
    assert who(work) == "worker-1" and (work / ".sparkd").resolve() == layout.control


def test_symlinked_work_directory_uses_the_same_control_directory(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    used(tmp_path / "disk/work")
    (tmp_path / "link").symlink_to(tmp_path / "disk")
    (tmp_path / "work").symlink_to(tmp_path / "disk/work")
    monkeypatch.chdir(tmp_path / "disk")
    for path in (tmp_path / "link/work", tmp_path / "work", Path("work"), Path("../disk/work")):
        assert who(path) == "worker-1"
    (tmp_path / "work").unlink()  # `rm -rf work` removes the link, and a real directory replaces it.
    assert who(tmp_path / "work") == "worker-1" and not (tmp_path / "work").is_symlink()


def test_each_work_directory_has_a_separate_control_directory(tmp_path: Path) -> None:
    state = tmp_path / "given"
    for state_dir in (None, state):
        works = [tmp_path / name for name in ("a/work", "b/work", "a/work.sparkd/x", "a/work2")]
        controls = {used(work, state_dir).control for work in works}
        assert len(controls) == len(works)
    shutil.copytree(tmp_path / "a/work", tmp_path / "copy", symlinks=True)
    assert who(tmp_path / "copy") == ""  # The copied link to the original control directory is ignored.
    assert who(tmp_path / "a/work", state) == "worker-1"


def test_unwritable_parent_falls_back_to_the_home_directory_permanently(tmp_path: Path, home: Path) -> None:
    in_the_way = tmp_path / "work.sparkd"
    in_the_way.touch()
    layout = used(tmp_path / "work")
    assert layout.control.parent == home and layout.control.name.startswith("work-")
    in_the_way.unlink()
    shutil.rmtree(tmp_path / "work")
    assert who(tmp_path / "work") == "worker-1" and find_worker_directories(tmp_path / "work") == layout


def test_error_names_the_state_dir_key_if_no_location_is_usable(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    (tmp_path / "work.sparkd").touch()
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path / "work.sparkd"))
    with pytest.raises(WorkDirError, match=r"set spark\.sparkd\.worker\.stateDir to a writable directory"):
        create_and_lock(tmp_path / "work")
    assert used(tmp_path / "work", tmp_path / "given").control.parent == tmp_path / "given"
    with pytest.raises(WorkDirError, match="File exists"):
        create_and_lock(tmp_path / "other", tmp_path / "work.sparkd")


def test_state_dir_key_moves_the_control_directory_in_both_directions(tmp_path: Path) -> None:
    work = tmp_path / "work"
    beside = used(work).control
    for state_dir in (tmp_path / "one", tmp_path / "two", None, tmp_path / "one"):
        assert who(work, state_dir) == "worker-1"
        assert (beside / "state.json").exists() and (work / ".sparkd/state.json").exists()  # The old paths still work.
        assert state_dir is None or find_worker_directories(work, state_dir).control.parent == state_dir


@pytest.mark.parametrize("exchange", [True, False])
def test_legacy_control_directory_is_moved_and_replaced_by_a_link(tmp_path: Path, monkeypatch: pytest.MonkeyPatch, exchange: bool) -> None:
    if not exchange:  # Simulate a file system without RENAME_EXCHANGE.
        monkeypatch.setattr(control_dir, "RENAME_EXCHANGE", 1 << 20)
    old = earlier(tmp_path / "work")
    lock = Lock(old)
    with pytest.raises(WorkDirError, match=rf"another worker \(pid {os.getpid()}\) uses the work directory"):
        create_and_lock(tmp_path / "work")
    assert not old.control.is_symlink()
    lock.release_lock()
    layout, lock = create_and_lock(tmp_path / "work")
    assert layout.control == tmp_path / "work.sparkd" and load_state(layout) == State("worker-0")
    for other in (old, layout):  # Check the paths of both the earlier and the current release.
        with pytest.raises(WorkDirError, match="another worker"):
            Lock(other)
    lock.release_lock()
    old.create_directories()  # After a downgrade, the earlier release still finds its files.
    assert load_state(old) == State("worker-0")


def test_legacy_control_directory_that_cannot_be_moved_is_used_in_place(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    work = tmp_path / "work"
    old = earlier(work)
    (tmp_path / "work.sparkd").touch()
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path / "work.sparkd"))
    assert who(work) == "worker-0" and find_worker_directories(work) == old
    shutil.rmtree(work)
    control_dir.recreate_work_dir_and_symlink(old)
    old.create_directories()
    assert old.control.is_dir() and not old.control.is_symlink()
    (tmp_path / "work.sparkd").unlink()
    save_state(old, State("worker-0"))
    assert (
        who(work) == "worker-0" and find_worker_directories(work).control == tmp_path / "work.sparkd"
    )  # The move succeeds at the next start.


def test_most_recently_used_control_directory_wins(tmp_path: Path) -> None:
    """Two directories can exist after a backup is restored, or after a downgrade that followed the removal of the work directory."""
    work = tmp_path / "work"
    layout = used(work)
    for older, expected in ((layout.control, "worker-0"), (work / ".sparkd", "worker-0")):
        shutil.rmtree(work)
        earlier(work, "worker-0" if older == layout.control else "worker-old")
        for path in (older, *older.rglob("*")):
            os.utime(path, (time.time() - 1000,) * 2)
        assert who(work) == expected


def test_move_to_another_file_system_keeps_a_live_shim(tmp_path: Path) -> None:
    memory = Path("/dev/shm")
    if not memory.is_dir() or memory.stat().st_dev == tmp_path.stat().st_dev:
        pytest.skip("not applicable: no second file system")
    state_dir = memory / f"sparkd-test-{os.getpid()}"

    async def history() -> None:
        old = earlier(tmp_path / "work")
        run = Run(old.attempt_control_dir(ref()) / "1-1")
        argv = ("/bin/sh", "-c", "while [ ! -e go ]; do sleep 0.02; done; exit 5")
        directory = old.process_work_dir("driver-1", 1)
        assert await run.start(ShimSpec(argv, {"PATH": "/usr/bin:/bin"}, directory, 1000, 1, 1.0)) is None
        assert await run.read_exit_or_start_monitoring() is None
        run.close()
        layout, lock = create_and_lock(tmp_path / "work", state_dir)
        assert layout.control.parent == state_dir and load_state(layout) == State("worker-0")
        assert [path.name for path in (tmp_path / "work").iterdir() if path.name.startswith(".")] == [".sparkd"]
        with pytest.raises(WorkDirError, match="another worker"):
            Lock(layout)
        restore_live_shim_files(layout)
        again = Run(layout.attempt_control_dir(ref()) / "1-1")
        assert await again.read_exit_or_start_monitoring() is None
        (directory / "go").touch()
        assert (await again.wait_for_exit()).code == 5
        lock.release_lock()

    try:
        asyncio.run(history())
    finally:
        shutil.rmtree(state_dir, ignore_errors=True)


def test_hosts_that_share_a_home_directory_use_separate_control_directories(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    places = []
    for machine in (b"one", b"other"):
        monkeypatch.setattr(control_dir, "_read_machine_id", lambda machine=machine: machine)
        places.append(find_worker_directories(tmp_path / "work", tmp_path / "home").control)
    assert len(set(places)) == 2


def test_interrupted_move_is_retried(tmp_path: Path) -> None:
    earlier(tmp_path / "work")
    (tmp_path / "work.sparkd").symlink_to(tmp_path / "work.sparkd")
    assert who(tmp_path / "work") == "worker-0"
    assert find_worker_directories(tmp_path / "work").control == tmp_path / "work.sparkd"


def test_directory_owned_by_another_user_is_not_used(tmp_path: Path, monkeypatch: pytest.MonkeyPatch, home: Path) -> None:
    (tmp_path / "work.sparkd/run").mkdir(parents=True)
    monkeypatch.setattr(control_dir, "_has_trusted_owner", lambda path, _: path.name != "work.sparkd")
    assert used(tmp_path / "work").control.parent == home
