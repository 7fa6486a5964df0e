"""Log offsets stay stable while the shim rotates a log, and dropped output is recorded."""

from __future__ import annotations

import errno
import os
from pathlib import Path

import pytest
from support.daemons.full_disk import drop_output, write_log_with_gap

from sparkd.http import saved_logs
from sparkd.processes import shim
from sparkd.processes.disk import working_files
from sparkd.processes.logs import read_log_at_absolute_offset

OUTPUT = b"".join(b"%04d " % number for number in range(200))


def assert_intact(directory: Path, keep: int, written: int) -> None:
    found = read_log_at_absolute_offset(directory, "stdout", keep, 0, 10_000)
    assert (found.text, found.end, found.total) == (OUTPUT[found.begin : written], written, written)


@pytest.mark.parametrize("keep", [0, 1, 3])
def test_offsets_survive_rotation_and_restarts_of_the_process(tmp_path: Path, keep: int) -> None:
    for run in range(0, len(OUTPUT), 250):
        log = shim.Log(str(tmp_path / "stdout"), 40, keep)
        for begin in range(run, run + 250, 25):
            log.append_to_log(OUTPUT[begin : begin + 25])
            assert_intact(tmp_path, keep, begin + 25)
        os.close(log.fd)
    assert read_log_at_absolute_offset(tmp_path, "stdout", keep, 0, 1).begin == len(OUTPUT) - 40 * (keep + 1)
    assert read_log_at_absolute_offset(tmp_path, "stdout", keep, 990, 5).text == OUTPUT[990:995]
    assert read_log_at_absolute_offset(tmp_path, "stdout", keep, None, 7).text == OUTPUT[-7:]


def test_a_read_between_the_steps_of_a_rotation_is_correct(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    rename, totals = os.rename, set()

    def rename_and_read(source: str, target: str) -> None:
        rename(source, target)
        totals.add(total := read_log_at_absolute_offset(tmp_path, "stdout", 2, None, 0).total)
        assert_intact(tmp_path, 2, total)

    monkeypatch.setattr(os, "rename", rename_and_read)
    log = shim.Log(str(tmp_path / "stdout"), 100, 2)
    log.append_to_log(OUTPUT)
    os.close(log.fd)
    assert totals == set(range(100, 1000, 100))


@pytest.mark.parametrize("name", ["stdout", "stdout.1", "stdout.2"])
def test_a_rotation_between_the_steps_of_a_read_is_detected(tmp_path: Path, monkeypatch: pytest.MonkeyPatch, name: str) -> None:
    log = shim.Log(str(tmp_path / "stdout"), 100, 2)
    log.append_to_log(OUTPUT[:550])
    open_file = os.open

    def rotate_and_open(path: str, *more: int) -> int:
        if Path(path).name == name:
            monkeypatch.undo()
            log.append_to_log(OUTPUT[550:780])
        return open_file(path, *more)

    monkeypatch.setattr(os, "open", rotate_and_open)
    assert_intact(tmp_path, 2, 780)
    os.close(log.fd)


def test_rotation_continues_if_the_anchor_cannot_be_written(tmp_path: Path) -> None:
    log = shim.Log(str(tmp_path / "stdout"), 100, 2)
    log.append_to_log(OUTPUT[:450])
    obstacle = Path(shim.rotation_offset_file_path(log.path) + ".tmp")
    obstacle.mkdir()
    log.append_to_log(OUTPUT[450:550])
    assert_intact(tmp_path, 2, 550)
    obstacle.rmdir()
    log.append_to_log(OUTPUT[550:])
    assert_intact(tmp_path, 2, 1000)
    os.close(log.fd)


def test_a_loss_stays_recorded_after_a_restart_of_the_process_and_a_cleanup(tmp_path: Path) -> None:
    write_log_with_gap(tmp_path / "stdout")
    os.close(shim.Log(str(tmp_path / "stdout"), 100, 0).fd)
    assert read_log_at_absolute_offset(tmp_path, "stdout", 0, None, 0).write_errno == errno.ENOSPC
    assert all(map(working_files.is_kept_after_cleanup, tmp_path.iterdir()))


def test_the_notice_is_written_only_after_the_loss_is_recorded(tmp_path: Path) -> None:
    log = shim.Log(str(tmp_path / "stdout"), 1000, 0)
    obstacle = Path(shim.write_errno_file_path(log.path))
    obstacle.unlink()
    obstacle.mkdir()
    drop_output(log)
    log.append_to_log(b"also dropped")
    assert (tmp_path / "stdout").read_bytes() == b""
    obstacle.rmdir()
    log.append_to_log(b"after")
    found = read_log_at_absolute_offset(tmp_path, "stdout", 0, 0, 1000)
    assert found.write_errno and found.text.startswith(b"\n[sparkd: output was lost here") and found.text.endswith(b"]\nafter")
    os.close(log.fd)


def test_the_masters_copy_records_the_loss(tmp_path: Path) -> None:
    write_log_with_gap(tmp_path / "stdout")
    (tmp_path / "stderr").write_text("complete")
    tails = {name: read_log_at_absolute_offset(tmp_path, name, 0, None, 100) for name in ("stdout", "stderr")}
    (tmp_path / "copy").write_bytes(saved_logs.pack_log_tails("driver-1/1", tails))
    assert [saved_logs.read_log_slice(tmp_path / "copy", name, 0, 100).write_errno for name in tails] == [errno.ENOSPC, 0]
