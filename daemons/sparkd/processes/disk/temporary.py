"""The temporary directory of each driver and executor. A file in the process's control directory records its path."""

from __future__ import annotations

import contextlib
import logging
import os
import random
import secrets
from collections.abc import Collection
from pathlib import Path

from ...core.values import ProcessRef
from ...settings import WorkerSettings
from ...shared.disk_space import FREE_BYTES
from ..files import Layout
from ..host_health import disk_problem
from . import job_dirs, scratch, trees

log = logging.getLogger(__name__)

RECORD, PREFIX = "tmpdir", "job-"
SYSTEM = "/tmp"  # noqa: S108 Each directory gets a random name.
#: The path of a Unix socket must fit in 108 bytes. PySpark and Python's multiprocessing create sockets in the temporary directory.
PATH_BYTES = 60


def create_tmp_dir(attempt: Path, settings: WorkerSettings, uid: int | None) -> Path | None:
    """Replace a process's directory with a new one on the first usable disk. `uid` is its owner's account. Return None if all fail."""
    remove_tmp_dir(attempt, settings.launcher)
    name, disks = PREFIX + secrets.token_hex(4), scratch.configured_roots(settings)
    chosen = (settings.tmp_dir, settings.environment.get("TMPDIR", ""))
    for root in filter(None, (*chosen, *random.sample(disks, len(disks)), os.environ.get("TMPDIR"), SYSTEM)):
        path = Path(root, name).absolute()
        try:
            if root in disks:
                path.parent.mkdir(parents=True, exist_ok=True)
                if root not in chosen and not _is_usable_as_tmp_dir(path):
                    continue
                if uid is not None:
                    job_dirs.allow_traversal(path.parent)
            if not disk_problem(path.parent, FREE_BYTES):
                _create_and_record_dir(attempt, path, uid)
                return path
        except OSError as error:
            log.warning("event=tmp_dir_not_usable directory=%s why=%s", root, error.strerror)
    return None


def _is_usable_as_tmp_dir(path: Path) -> bool:
    """Return whether sockets, shell scripts and the JVM's native libraries work in a directory."""
    return len(bytes(path)) <= PATH_BYTES and " " not in str(path) and not os.statvfs(path.parent).f_flag & getattr(os, "ST_NOEXEC", 0)


def _create_and_record_dir(attempt: Path, path: Path, uid: int | None) -> None:
    path.mkdir(mode=0o700)  # This fails if another account has taken the name.
    try:
        (attempt / RECORD).write_bytes(bytes(path))
        if uid is not None:
            job_dirs.create_dir_with_acl(path, uid, job_dirs.WRITE)
    except OSError:
        path.rmdir()
        raise


def _read_recorded_path(attempt: Path) -> Path | None:
    with contextlib.suppress(OSError):
        path = Path(os.fsdecode((attempt / RECORD).read_bytes()))
        if path.name.startswith(PREFIX) and not path.is_symlink() and path.lstat().st_uid == os.geteuid():
            return path
    return None


def empty_tmp_dir(attempt: Path, launcher: str) -> bool:
    """Empty a process's directory for its next run. Return False if the process needs a new directory."""
    with contextlib.suppress(OSError):
        if path := _read_recorded_path(attempt):
            uid = job_dirs.find_uid_with_access(path, job_dirs.WRITE)
            remove_tmp_dir(attempt, launcher)
            _create_and_record_dir(attempt, path, uid)
            return True
    return False


def remove_tmp_dir(attempt: Path, launcher: str) -> None:
    """Remove a process's directory. A failure is logged, and `remove_unused_tmp_dirs` retries it. This blocks, so call it in a thread."""
    path = _read_recorded_path(attempt)
    try:
        if path and not any(path.iterdir()):  # An empty directory needs no unit of the launcher.
            path.rmdir()
        elif path and not job_dirs.remove_dir_if_account_owned(launcher, path):
            trees.remove_tree(path)
        (attempt / RECORD).unlink(missing_ok=True)
    except (OSError, RecursionError) as error:
        log.warning("event=not_cleaned directory=%s why=%s", path, getattr(error, "strerror", error))


@job_dirs.per_account_removal_timeout()
def remove_unused_tmp_dirs(layout: Layout, active: Collection[ProcessRef], launcher: str) -> None:
    """Remove the directories of terminated processes. `active` must be the live collection, which can grow meanwhile."""
    attempts = {record.parent for record in layout.runs_dir.glob(f"*/[de]*/{RECORD}")}
    for attempt in attempts - set(map(layout.attempt_control_dir, list(active))):
        remove_tmp_dir(attempt, launcher)
