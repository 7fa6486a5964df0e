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
from ...shared.disk_space import MINIMUM, RESERVE, Space, output_cleanup_threshold
from ..files import Layout, decode_directory_name
from . import job_dirs, scratch, trees, working_files

log = logging.getLogger(__name__)


class Measurement(NamedTuple):
    """The size of a terminated process's directory, and of the logs in it.

    It is valid as long as `_latest_change_time_ns` returns `version`.
    """

    version: int
    total: Space
    logs: Space


@job_dirs.per_account_removal_timeout()
def remove_expired_directories(layout: Layout, keep: Collection[ProcessRef], ttl_s: float, now_s: float, launcher: str = "") -> int:
    """Remove the directories of processes that terminated more than `ttl_s` before `now_s` (Unix time), and return their number.

    `keep` lists the active processes, whose directories are never removed. Errors are logged and skipped.
    """
    kept = {layout.attempt_control_dir(ref) for ref in keep}
    return sum(
        _remove_process_files(layout, attempt, "retention", launcher)
        for changed_s, attempt in _list_attempts_by_age(layout)
        if attempt not in kept and now_s - changed_s >= ttl_s
    )


@job_dirs.per_account_removal_timeout()
def free_disk_space(
    layout: Layout, active: Collection[ProcessRef], launcher: str = "", measured: dict[Path, Measurement] | None = None
) -> int:
    """If space is low, delete files of finished drivers and applications, and return the number of affected directories.

    Working files go first, all files of a job together: the largest job first, and jobs with unfetched output last. The oldest logs follow.
    Nothing is removed unless that frees enough space. `active` must be the live collection of active processes, which can grow meanwhile.
    `measured` keeps the sizes of directories between calls.
    """
    needs = _space_shortfalls(layout.root)
    if not needs:
        return 0
    attempts = _list_attempts_by_age(layout)
    running = {ref.owner for ref in list(active)}  # Read after the listing, because a process is active before it has a directory.
    # The shuffle service serves the files of a terminated executor until its application finishes.
    finished = [
        one
        for _, one in attempts
        if (owner := decode_directory_name(one.parent.name)) not in running and not scratch.is_needed_by_application(layout, owner)
    ]
    measured = {} if measured is None else measured
    _refresh_directory_sizes(layout, finished, launcher, measured)
    sizes = {attempt: measured[attempt].total for attempt in finished}
    need = next(filter(_sum_space(sizes.values()).is_at_least, needs), Space(0, 0))
    logs = {attempt: measured[attempt].logs for attempt in finished}
    jobs: dict[Path, dict[Path, Space]] = {}
    for attempt in finished:
        if (working := Space(*map(sub, sizes[attempt], logs[attempt]))).inodes > 0:
            jobs.setdefault(attempt.parent, {})[attempt] = working

    def deletion_sort_key(job: dict[Path, Space]) -> tuple[bool, int]:
        total = _sum_space(job.values())
        return any(working_files.has_unfetched_outputs(_working_directory(layout, one)) for one in job), -(
            total.size if need.size > 0 else total.inodes
        )

    steps = [(job, True) for job in sorted(jobs.values(), key=deletion_sort_key)] + [
        ({attempt: size}, False) for attempt, size in logs.items()
    ]
    freed, removed = Space(0, 0), set()
    for step, keep_logs in steps:
        if freed.is_at_least(need):
            break
        for attempt, size in step.items():
            measured.pop(attempt, None)
            if _remove_process_files(layout, attempt, f"low_disk_space bytes={size.size}", launcher, keep_logs):
                freed = _sum_space([freed, size])
                removed.add(attempt)
    return len(removed)


def measure_disk(directory: Path) -> tuple[Space, Space]:
    """Return the total and the free space of a directory's disk. Raises OSError."""
    disk = os.statvfs(directory)
    free_inodes = disk.f_favail if disk.f_files else RESERVE.inodes  # A file system without an inode limit reports 0 inodes.
    return Space(disk.f_blocks * disk.f_frsize, disk.f_files), Space(disk.f_bavail * disk.f_frsize, free_inodes)


def _space_shortfalls(directory: Path) -> list[Space]:
    """Return the space that is missing for the reserve and for MINIMUM, in that order. A goal that is already met is omitted."""
    try:
        total, free = measure_disk(directory)
    except OSError:
        return []
    return [
        Space(goal.size - free.size, goal.inodes - free.inodes)
        for goal in (output_cleanup_threshold(total), MINIMUM)
        if not free.is_at_least(goal)
    ]


def _refresh_directory_sizes(layout: Layout, finished: Collection[Path], launcher: str, measured: dict[Path, Measurement]) -> None:
    """Measure the new and the changed directories of the `finished` processes, and drop all other processes from `measured`."""
    for attempt in measured.keys() - finished:
        del measured[attempt]
    for attempt in finished:
        directory = _working_directory(layout, attempt)
        version = _latest_change_time_ns(directory)
        if attempt not in measured or measured[attempt].version != version:
            measured[attempt] = Measurement(version, _measure_reclaimable_space(directory, launcher), _measure_log_space(directory))


def _latest_change_time_ns(directory: Path) -> int:
    """Return the latest change time of a process's directory and its entries. Each cleanup advances it."""
    try:
        return max(path.lstat().st_ctime_ns for path in (directory, *directory.iterdir()))
    except OSError:
        return 0


def _sum_space(spaces: Collection[Space]) -> Space:
    return Space(sum(space.size for space in spaces), sum(space.inodes for space in spaces))


def _measure_reclaimable_space(directory: Path, launcher: str) -> Space:
    """Return the space that removing a directory frees. A file with several hard links does not count."""
    work = directory / job_dirs.WORK
    if launcher and any(stat.S_ISDIR(found.st_mode) and ~found.st_mode & 0o050 for _, found in trees.walk_tree(work)):
        job_dirs.delete_as_directory_account(
            launcher, work, "", "-false"
        )  # This deletes nothing, but lets the worker read the job's private directories.
    return _space_used_by_entries(found for _, found in trees.walk_tree(directory))


def _measure_log_space(directory: Path) -> Space:
    """Return the part of `_measure_reclaimable_space` that remains without the working files."""
    try:
        return _space_used_by_entries(
            path.lstat() for path in (directory, *filter(working_files.is_kept_after_cleanup, directory.iterdir()))
        )
    except OSError:
        return Space(0, 0)


def _space_used_by_entries(entries: Iterable[os.stat_result]) -> Space:
    return _sum_space([Space(found.st_blocks * 512, 1) for found in entries if stat.S_ISDIR(found.st_mode) or found.st_nlink == 1])


def _working_directory(layout: Layout, attempt: Path) -> Path:
    """Return the working directory of the process that has the state directory `attempt`."""
    return layout.root / attempt.parent.name / attempt.name[1:]


def _list_attempts_by_age(layout: Layout) -> list[tuple[float, Path]]:
    """Return the state directory of each process with the time of the process's last change, oldest first."""
    found = []
    for attempt in layout.runs_dir.glob("*/[de]*"):
        with contextlib.suppress(OSError):
            paths = (
                attempt,
                *attempt.glob("*"),
                *attempt.glob("*/exit.json"),
                *filter(os.path.lexists, [_working_directory(layout, attempt)]),
            )
            found.append((max(path.lstat().st_mtime for path in paths), attempt))
    return sorted(found)


def _remove_working_files(directory: Path, launcher: str) -> None:
    """Delete everything except the logs. Raises OSError, RecursionError."""
    trees.require_no_mount_points(directory)
    before, marker = directory.stat(), directory / working_files.DELETED
    with contextlib.suppress(OSError):  # The marker comes first, so that no client fetches a part of the files.
        marker.touch(exist_ok=False)
    # A job of another account could replace a directory with a link, which chmod would follow.
    for path, found in () if job_dirs.remove_dir_if_account_owned(launcher, directory / job_dirs.WORK) else trees.walk_tree(directory):
        if stat.S_ISDIR(found.st_mode) and ~found.st_mode & stat.S_IRWXU:  # Jobs can leave read-only directories.
            path.chmod(stat.S_IRWXU)
    for path in filterfalse(working_files.is_kept_after_cleanup, directory.iterdir()):
        shutil.rmtree(path) if stat.S_ISDIR(path.lstat().st_mode) else path.unlink()
    with contextlib.suppress(OSError):  # The disk may have been too full for the marker.
        marker.touch(exist_ok=False)
    os.utime(directory, ns=(before.st_atime_ns, before.st_mtime_ns))  # The logs keep their age.


def _remove_process_files(layout: Layout, attempt: Path, why: str, launcher: str, keep_logs: bool = False) -> bool:
    """Remove a process's working files, and optionally its logs and state directory. Log the result, and return whether they are gone."""
    directory = _working_directory(layout, attempt)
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
