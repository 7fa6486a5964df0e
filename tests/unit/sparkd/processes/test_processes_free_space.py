"""A worker whose disk is nearly full deletes the working files of finished work, and then the oldest logs."""

from __future__ import annotations

import asyncio
import os
from pathlib import Path
from types import SimpleNamespace

import pytest
from support.daemons.worker_harness import Master, settings, shell, until, working
from support.polling import DEADLINE_S

from sparkd.core.values import ProcessRef
from sparkd.processes.control_dir import find_worker_directories
from sparkd.processes.disk import retention, scratch, working_files
from sparkd.processes.disk.retention import MINIMUM, RESERVE, free_disk_space
from sparkd.processes.files import Layout, write_private_json
from sparkd.worker import daemon

SIZE = 1 << 20


def disk(monkeypatch: pytest.MonkeyPatch, free: int, inodes: int = 10**6) -> None:
    found = SimpleNamespace(f_blocks=1 << 40, f_bavail=free, f_frsize=1, f_files=10**7, f_favail=inodes, f_flag=0)
    monkeypatch.setattr(os, "statvfs", lambda _: found)


def process(layout: Layout, ref: ProcessRef, ended_s: int) -> Path:
    directory, attempt = layout.process_work_dir(ref.owner, ref.number), layout.attempt_control_dir(ref)
    (directory / "unpacked").mkdir(parents=True)
    (directory / "unpacked/app.jar").write_bytes(os.urandom(SIZE))
    (directory / "unpacked").chmod(0o500)
    write_private_json(attempt / "about.json", {})
    for path in (directory, attempt / "about.json", attempt):
        os.utime(path, (ended_s, ended_s))
    return directory


@pytest.mark.parametrize(
    ("free", "inodes", "removed"),
    [
        (RESERVE.size, 10**6, 0),
        (RESERVE.size - 1, 10**6, 1),
        (RESERVE.size - SIZE * 3 // 2, 10**6, 2),
        (RESERVE.size // 2, 10**6, 0),  # The reserve is out of reach, and the worker can still work.
        (MINIMUM.size - 1, 10**6, 1),
        (0, 10**6, 0),  # Other files fill the disk.
        (RESERVE.size, MINIMUM.inodes - 4, 2),
    ],
)
def test_the_oldest_directories_go_only_if_that_is_enough(
    free: int, inodes: int, removed: int, tmp_path: Path, monkeypatch: pytest.MonkeyPatch, caplog: pytest.LogCaptureFixture
) -> None:
    layout = find_worker_directories(tmp_path / "work")
    layout.create_directories()
    directories = [process(layout, ProcessRef("driver", f"driver-{9 - age}", 1), age) for age in range(3)]
    disk(monkeypatch, free, inodes)
    with caplog.at_level("INFO"):
        assert free_disk_space(layout, []) == removed
    assert [path for path in directories if not (path / "unpacked").exists()] == directories[:removed]
    assert [path for path in directories if str(path) in caplog.text] == directories[:removed]


def test_the_largest_job_goes_first_and_unfetched_output_last_before_any_log(tmp_path, monkeypatch):
    (layout := find_worker_directories(tmp_path / "work")).create_directories()
    attempts = [("unfetched", 1), ("small", 1), ("fetched", 1), ("large", 1), ("large", 2)]
    unfetched, small, fetched, *large = directories = [process(layout, ProcessRef("driver", *one), age) for age, one in enumerate(attempts)]
    for directory, size, received in ((unfetched, 3 * SIZE, "out/part"), (fetched, SIZE // 2, "out")):
        (directory / "out").write_bytes(os.urandom(size))
        working_files.record_unfetched_outputs(directory, ["out"])
        working_files.mark_output_fetched(directory, received)
    for age, directory in enumerate(directories):
        (directory / "stdout.1").write_text("log")
        os.utime(directory, (age, age))
    disk(monkeypatch, RESERVE.size - 1)
    for expected in (large, [fetched], [small], [unfetched]):
        assert free_disk_space(layout, []) == len(expected)
        assert all({path.name for path in directory.iterdir()} == {"stdout.1", working_files.DELETED} for directory in expected)
    assert free_disk_space(layout, []) == 1 and [path for path in directories if not path.exists()] == [unfetched]


def test_a_pass_measures_only_new_and_changed_directories(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    layout = find_worker_directories(tmp_path / "work")
    layout.create_directories()
    unchanged, changed = (process(layout, ProcessRef("driver", "driver-1", number), number) for number in (1, 2))
    disk(monkeypatch, 0)
    usage, calls, measured = retention._measure_reclaimable_space, [], {}
    monkeypatch.setattr(
        retention, "_measure_reclaimable_space", lambda directory, launcher: calls.append(directory) or usage(directory, launcher)
    )
    free_disk_space(layout, [], "", measured)
    before_ns = max(path.stat().st_ctime_ns for path in (changed, *changed.iterdir()))
    while changed.stat().st_ctime_ns <= before_ns:
        changed.touch()
    free_disk_space(layout, [], "", measured)
    assert calls == [unchanged, changed, changed]


def test_running_work_and_unknown_files_stay(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    layout = find_worker_directories(tmp_path / "work")
    layout.create_directories()
    driver = ProcessRef("driver", "driver-1", 1)
    running, executor = process(layout, driver, 0), process(layout, ProcessRef("executor", "app-1", 0), 1)
    (layout.root / "other").write_bytes(os.urandom(SIZE))
    (executor / "link").symlink_to(running)
    scratch.ensure_directories(layout, "app-1", ())
    disk(monkeypatch, MINIMUM.size - 1)
    assert free_disk_space(layout, [driver]) == 0
    scratch.mark_application_finished(layout, "app-1")
    scratch.remove_app_directories(layout, "app-1")
    assert free_disk_space(layout, [driver]) == 1
    assert not (executor / "unpacked").exists() and (running / "unpacked/app.jar").exists() and (layout.root / "other").exists()


@pytest.mark.parametrize("enabled", [True, False])
async def test_the_worker_frees_space_unless_cleanup_is_off(enabled: bool, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(daemon, "SPACE_POLL_S", 0.01)
    master = await Master().start()
    async with working(settings(tmp_path, master.port, cleanup_enabled=enabled)) as worker:
        await master.registered()
        master.launch(shell(f"head -c {SIZE} /dev/urandom > app.jar"))
        await master.report("FINISHED")
        disk(monkeypatch, RESERVE.size - 1)
        if enabled:
            await until(lambda: worker.metric_values()["cleaned_directories_total"])
        else:
            await until(lambda: not worker.running_processes())
            await asyncio.wait_for(worker._free_disk_space_loop(), DEADLINE_S)
        assert (tmp_path / "driver-1/1/app.jar").exists() != enabled
    await master.stop()
