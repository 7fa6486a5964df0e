"""Tests which daily backups a master keeps, and the age that it reports."""

from __future__ import annotations

import errno
from pathlib import Path
from unittest.mock import Mock

import pytest

from sparkd.coordination import backup_directory, files, records
from sparkd.coordination.api import CoordinationError
from sparkd.coordination.backup import Backup
from sparkd.coordination.backup_rotation import RESERVE_BYTES, save_and_rotate_backups

DAY_S = 86_400


def save(directory: Path, *days: int, cluster_id: str = "first", kind: str = "driver") -> None:
    """Save a backup with one record on each day, and keep two files."""
    raws = {(kind, "one"): records.encode(kind, "one", 1, {"state": "FINISHED"})}
    for day in days:
        save_and_rotate_backups(directory, Backup(cluster_id, 1, day * DAY_S * 1000, True, "ZOOKEEPER", raws), 2)


def kept_days(directory: Path) -> list[float]:
    return sorted(file.time_s / DAY_S for file in backup_directory.list_backup_files(directory))


def test_each_cluster_id_keeps_its_newest_files(tmp_path: Path) -> None:
    save(tmp_path, 1, 2, 3)
    save(tmp_path, 4, 5, 6, cluster_id="second")
    assert kept_days(tmp_path) == [2, 3, 5, 6]


@pytest.mark.parametrize("remaining", ["worker", "application"])
def test_a_wiped_store_with_the_same_id_does_not_displace_the_drivers(tmp_path: Path, remaining: str) -> None:
    save(tmp_path, 1, 2)
    save(tmp_path, 3, 4, 5, kind=remaining)
    assert kept_days(tmp_path) == [1, 2, 4, 5]


def test_a_damaged_file_does_not_count(tmp_path: Path) -> None:
    save(tmp_path, 1, 2)
    backup_directory.list_backup_files(tmp_path)[0].path.write_text("{")
    save(tmp_path, 3)
    assert kept_days(tmp_path) == [1, 2, 3]


def test_files_from_a_wrong_clock_neither_displace_nor_hide_the_new_backup(tmp_path: Path) -> None:
    save(tmp_path, 900, 901, 1)
    assert backup_directory.newest_backup_age_s(tmp_path, 4 * DAY_S) == 3 * DAY_S


@pytest.mark.parametrize(
    ("target", "fault", "message"),
    [
        ("shutil.disk_usage", Mock(return_value=Mock(free=RESERVE_BYTES)), "free space"),
        ("os.fsync", Mock(side_effect=[None, OSError(errno.ENOSPC, "No space left")]), "No space left"),
        ("sparkd.coordination.files.read_with_limit", Mock(return_value=b"{"), "is invalid"),
    ],
)
def test_a_failed_backup_changes_no_file(tmp_path: Path, target: str, fault: Mock, message: str) -> None:
    save(tmp_path, 1, 2)
    before = set(tmp_path.iterdir())
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(target, fault)
        with pytest.raises((CoordinationError, OSError), match=message):
            save(tmp_path, 3)
    assert set(tmp_path.iterdir()) == before


def test_a_concurrent_backup_is_rejected(tmp_path: Path) -> None:
    lock = files.Lock(tmp_path / ".lock")
    assert lock.try_acquire_lock()
    with pytest.raises(CoordinationError, match="another process"):
        save(tmp_path, 1)
    lock.release_lock()


def test_only_backups_have_an_age(tmp_path: Path) -> None:
    for name in (".unverified", "notes.json", "19701399-000000-first.json"):
        (tmp_path / name).touch()
    assert backup_directory.newest_backup_age_s(tmp_path, DAY_S) is None
    assert backup_directory.newest_backup_age_s(tmp_path / "missing", DAY_S) is None


@pytest.mark.parametrize(
    ("age_s", "uptime_s", "expected"),
    [(None, 60, False), (9 * DAY_S, 60, False), (None, 3600, True), (3 * DAY_S, 3600, True), (1.5 * DAY_S, 3600, False)],
)
def test_a_backup_is_not_overdue_just_after_a_start(age_s: float | None, uptime_s: float, expected: bool) -> None:
    assert backup_directory.is_overdue(age_s, uptime_s) is expected
