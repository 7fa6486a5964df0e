"""Remove the directories of terminated processes after their retention time, or sooner if the disk is nearly full (spark.worker.cleanup.*).

Only processes that are recorded in the worker's state directory are considered, so unrelated files in the work directory are safe.
"""

from __future__ import annotations

import contextlib
import logging
import os
import shutil
import stat
from collections.abc import Collection, Iterable
from itertools import filterfalse
from operator import sub
from pathlib import Path
from typing import NamedTuple

from ...core.values import ProcessRef
from ...shared.disk_space import MINIMUM, RESERVE, Space, reserve
from ..files import Layout, owner_of
from . import job_dirs, scratch, trees, working_files

log = logging.getLogger(__name__)


class Measurement(NamedTuple):
    """The size of a terminated process's directory, and of the logs in it. It is valid as long as `_version` returns `version`."""

    version: int
    total: Space
    logs: Space


@job_dirs.one_pass()
def clean(layout: Layout, keep: Collection[ProcessRef], ttl_s: float, now_s: float, launcher: str = "") -> int:
    """Remove the directories of processes that terminated more than `ttl_s` before `now_s` (Unix time), and return their number.

    `keep` lists the active processes, whose directories are never removed. Errors are logged and skipped.
    """
    kept = {layout.attempt(ref) for ref in keep}
    return sum(
        _remove(layout, attempt, "retention", launcher)
        for changed_s, attempt in _attempts(layout)
        if attempt not in kept and now_s - changed_s >= ttl_s
    )


@job_dirs.one_pass()
def free_space(layout: Layout, active: Collection[ProcessRef], launcher: str = "", measured: dict[Path, Measurement] | None = None) -> int:
    """If space is low, delete files of finished drivers and applications, and return the number of affected directories.

    Working files go first, all files of a job together: the largest job first, and jobs with unfetched output last. The oldest logs follow.
    Nothing is removed unless that frees enough space. `active` must be the live collection of active processes, which can grow meanwhile.
    `measured` keeps the sizes of directories between calls.
    """
    needs = _needs(layout.root)
    if not needs:
        return 0
    attempts = _attempts(layout)
    running = {ref.owner for ref in list(active)}  # Read after the listing, because a process is active before it has a directory.
    # The shuffle service serves the files of a terminated executor until its application finishes.
    finished = [one for _, one in attempts if (owner := owner_of(one.parent.name)) not in running and not scratch.is_needed(layout, owner)]
    measured = {} if measured is None else measured
    _update_measurements(layout, finished, launcher, measured)
    sizes = {attempt: measured[attempt].total for attempt in finished}
    need = next(filter(_total(sizes.values()).covers, needs), Space(0, 0))
    logs = {attempt: measured[attempt].logs for attempt in finished}
    jobs: dict[Path, dict[Path, Space]] = {}
    for attempt in finished:
        if (working := Space(*map(sub, sizes[attempt], logs[attempt]))).inodes > 0:
            jobs.setdefault(attempt.parent, {})[attempt] = working

    def rank(job: dict[Path, Space]) -> tuple[bool, int]:
        total = _total(job.values())
        return any(working_files.has_unfetched(_directory(layout, one)) for one in job), -(total.size if need.size > 0 else total.inodes)

    steps = [(job, True) for job in sorted(jobs.values(), key=rank)] + [({attempt: size}, False) for attempt, size in logs.items()]
    freed, removed = Space(0, 0), set()
    for step, keep_logs in steps:
        if freed.covers(need):
            break
        for attempt, size in step.items():
            measured.pop(attempt, None)
            if _remove(layout, attempt, f"low_disk_space bytes={size.size}", launcher, keep_logs):
                freed = _total([freed, size])
                removed.add(attempt)
    return len(removed)


def measure_disk(directory: Path) -> tuple[Space, Space]:
    """Return the total and the free space of a directory's disk. Raises OSError."""
    disk = os.statvfs(directory)
    free_inodes = disk.f_favail if disk.f_files else RESERVE.inodes  # A file system without an inode limit reports 0 inodes.
    return Space(disk.f_blocks * disk.f_frsize, disk.f_files), Space(disk.f_bavail * disk.f_frsize, free_inodes)


def _needs(directory: Path) -> list[Space]:
    """Return the space that is missing for the reserve and for MINIMUM, in that order. A goal that is already met is omitted."""
    try:
        total, free = measure_disk(directory)
    except OSError:
        return []
    return [Space(goal.size - free.size, goal.inodes - free.inodes) for goal in (reserve(total), MINIMUM) if not free.covers(goal)]


def _update_measurements(layout: Layout, finished: Collection[Path], launcher: str, measured: dict[Path, Measurement]) -> None:
    """Measure the new and the changed directories of the `finished` processes, and drop all other processes from `measured`."""
    for attempt in measured.keys() - finished:
        del measured[attempt]
    for attempt in finished:
        directory = _directory(layout, attempt)
        version = _version(directory)
        if attempt not in measured or measured[attempt].version != version:
            measured[attempt] = Measurement(version, _usage(directory, launcher), _log_usage(directory))


def _version(directory: Path) -> int:
    """Return the latest change time of a process's directory and its entries. Each cleanup advances it."""
    try:
        return max(path.lstat().st_ctime_ns for path in (directory, *directory.iterdir()))
    except OSError:
        return 0


def _total(spaces: Collection[Space]) -> Space:
    return Space(sum(space.size for space in spaces), sum(space.inodes for space in spaces))


def _usage(directory: Path, launcher: str) -> Space:
    """Return the space that removing a directory frees. A file with several hard links does not count."""
    work = directory / job_dirs.WORK
    if launcher and any(stat.S_ISDIR(found.st_mode) and ~found.st_mode & 0o050 for _, found in trees.entries(work)):
        job_dirs.as_owner(launcher, work, "", "-false")  # This deletes nothing, but lets the worker read the job's private directories.
    return _space(found for _, found in trees.entries(directory))


def _log_usage(directory: Path) -> Space:
    """Return the part of `_usage` that remains without the working files."""
    try:
        return _space(path.lstat() for path in (directory, *filter(working_files.is_kept, directory.iterdir())))
    except OSError:
        return Space(0, 0)


def _space(entries: Iterable[os.stat_result]) -> Space:
    return _total([Space(found.st_blocks * 512, 1) for found in entries if stat.S_ISDIR(found.st_mode) or found.st_nlink == 1])


def _directory(layout: Layout, attempt: Path) -> Path:
    """Return the working directory of the process that has the state directory `attempt`."""
    return layout.root / attempt.parent.name / attempt.name[1:]


def _attempts(layout: Layout) -> list[tuple[float, Path]]:
    """Return the state directory of each process with the time of the process's last change, oldest first."""
    found = []
    for attempt in layout.runs.glob("*/[de]*"):
        with contextlib.suppress(OSError):
            paths = (attempt, *attempt.glob("*"), *attempt.glob("*/exit.json"), *filter(os.path.lexists, [_directory(layout, attempt)]))
            found.append((max(path.lstat().st_mtime for path in paths), attempt))
    return sorted(found)


def _remove_working_files(directory: Path, launcher: str) -> None:
    """Delete everything except the logs. Raises OSError, RecursionError."""
    trees.reject_mounts(directory)
    before, marker = directory.stat(), directory / working_files.DELETED
    with contextlib.suppress(OSError):  # The marker comes first, so that no client fetches a part of the files.
        marker.touch(exist_ok=False)
    # A job of another account could replace a directory with a link, which chmod would follow.
    for path, found in () if job_dirs.remove(launcher, directory / job_dirs.WORK) else trees.entries(directory):
        if stat.S_ISDIR(found.st_mode) and ~found.st_mode & stat.S_IRWXU:  # Jobs can leave read-only directories.
            path.chmod(stat.S_IRWXU)
    for path in filterfalse(working_files.is_kept, directory.iterdir()):
        shutil.rmtree(path) if stat.S_ISDIR(path.lstat().st_mode) else path.unlink()
    with contextlib.suppress(OSError):  # The disk may have been too full for the marker.
        marker.touch(exist_ok=False)
    os.utime(directory, ns=(before.st_atime_ns, before.st_mtime_ns))  # The logs keep their age.


def _remove(layout: Layout, attempt: Path, why: str, launcher: str, keep_logs: bool = False) -> bool:
    """Remove a process's working files, and optionally its logs and state directory. Log the result, and return whether they are gone."""
    directory = _directory(layout, attempt)
    try:
        if directory.is_dir() and not directory.is_symlink():
            _remove_working_files(directory, launcher)
            if keep_logs:
                log.info("event=working_files_cleaned directory=%s why=%s", directory, why)
                return True
            shutil.rmtree(directory)
        shutil.rmtree(attempt)
    except (OSError, RecursionError) as error:
        log.warning("event=not_cleaned directory=%s why=%s", directory, error)
        return False
    for parent in (directory.parent, attempt.parent):
        with contextlib.suppress(OSError):
            parent.rmdir()
    log.info("event=cleaned directory=%s why=%s", directory, why)
    return True
