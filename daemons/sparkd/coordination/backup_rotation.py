"""Add a verified backup to a master's backup directory, and delete the oldest backups. All calls block."""

from __future__ import annotations

import shutil
from pathlib import Path

from ..core import schedule_records
from . import files
from .api import CoordinationError
from .backup import LIMIT, Backup, BadBackup, decode, encode
from .backup_directory import backup_file_name, list_backup_files

#: A backup leaves this much space free, because ZooKeeper may share the disk, and extends its log in steps of 64 MiB.
RESERVE_BYTES = 128 * 1024 * 1024


def save_and_rotate_backups(directory: Path, backup: Backup, keep: int) -> list[str]:
    """Save a backup, keep `keep` files of its cluster id, and return a report. Raises CoordinationError, OSError."""
    directory.mkdir(mode=0o700, parents=True, exist_ok=True)
    files.sync_directory(directory.parent)
    lock = files.Lock(directory / ".lock")
    if not lock.try_acquire_lock():
        raise CoordinationError(f"another process is writing a backup to {directory}; try again when it has finished")
    try:
        path = directory / backup_file_name(backup.cluster_id, backup.made_ms / 1000)
        _write_verified_backup(path, encode(backup))
        return [f"saved {len(backup.raws)} records to {path}", *_delete_superseded_backups(path, backup, keep)]
    finally:
        lock.release_lock()


def _write_verified_backup(path: Path, raw: bytes) -> None:
    """Write a file durably, and give it its name only after it has passed the validation of an import."""
    free = shutil.disk_usage(path.parent).free
    needed = len(raw) + RESERVE_BYTES
    if free < needed:
        raise CoordinationError(f"{path.parent} has {free >> 20} MiB free, but a backup needs {needed >> 20} MiB; free space on that disk")
    # The name is constant, so that the next run replaces what a power failure has left.
    unverified = path.with_name(".unverified")
    try:
        files.replace_atomically(unverified, raw, directory_too=False, mode=0o600)
        _read_backup_file(unverified)
        unverified.replace(path)
    except BadBackup as error:
        raise BadBackup(f"the new backup in {path.parent} is invalid ({error}); check that disk") from None
    finally:
        unverified.unlink(missing_ok=True)
    files.sync_directory(path.parent)


def _delete_superseded_backups(new_path: Path, new: Backup, keep: int) -> list[str]:
    """Delete the oldest files that the new backup supersedes, and return a report. Invalid files neither count nor are deleted."""
    report = []
    superseded = []
    for file in list_backup_files(new_path.parent):
        if file.path == new_path or file.cluster_id != new.cluster_id:
            continue
        try:
            old = _read_backup_file(file.path)
        except (BadBackup, OSError) as error:
            report.append(f"ignored {file.path}: {error}")
            continue
        # A store can lose its records but keep its cluster id. Workers and Connect servers then register again, but drivers stay lost.
        if _job_record_kinds(old) <= _job_record_kinds(new):
            superseded.append(file.path)
    for path in superseded[keep - 1 :]:
        path.unlink()
        report.append(f"deleted {path}")
    return report


def _job_record_kinds(backup: Backup) -> set[str]:
    return {schedule_records.effective_record_kind(kind, name) for kind, name in backup.raws} & {
        "driver",
        "application",
        schedule_records.KIND,
    }


def _read_backup_file(path: Path) -> Backup:
    return decode(files.read_with_limit(path, LIMIT) or b"")
