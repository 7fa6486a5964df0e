"""Remove the directories of terminated processes after their retention time, or sooner if the disk is nearly full (spark.worker.cleanup.*).

Only processes that are recorded in the worker's state directory are considered, so unrelated files in the work directory are safe.
"""

from __future__ import annotations

import contextlib
import logging
import os
import shutil
import stat
from collections.abc import Collection, Iterator
from pathlib import Path
from typing import NamedTuple

from ..core.values import ProcessRef
from . import job_dirs, scratch
from .files import Layout, owner_of
from .host_health import FREE_BYTES

log = logging.getLogger(__name__)


class Space(NamedTuple):
    """An amount of disk space."""

    size: int
    inodes: int

    def covers(self, other: Space) -> bool:
        """Return whether both numbers are at least those of `other`."""
        return self.size >= other.size and self.inodes >= other.inodes


#: The free space with which an excluded worker gets work again.
MINIMUM = Space(2 * FREE_BYTES, 100)
#: Space is low below this fraction of the disk or below RESERVE, whichever is less.
RESERVE_FRACTION, RESERVE = 0.05, Space(1 << 30, 50_000)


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
def free_space(layout: Layout, active: Collection[ProcessRef], launcher: str = "") -> int:
    """If space is low, remove the oldest directories of finished drivers and applications, and return their number.

    Nothing is removed unless that frees enough space. `active` must be the live collection of active processes, which can grow meanwhile.
    """
    needs = _needs(layout.root)
    if not needs:
        return 0
    attempts = _attempts(layout)
    running = {ref.owner for ref in list(active)}  # Read after the listing, because a process is active before it has a directory.
    # The shuffle service serves the files of a terminated executor until its application finishes.
    finished = [one for _, one in attempts if (owner := owner_of(one.parent.name)) not in running and not scratch.is_needed(layout, owner)]
    sizes = {attempt: _usage(_directory(layout, attempt), launcher) for attempt in finished}
    need = next(filter(_total(sizes.values()).covers, needs), Space(0, 0))
    freed, removed = Space(0, 0), 0
    for attempt, size in sizes.items():
        if freed.covers(need):
            break
        if _remove(layout, attempt, f"low_disk_space bytes={size.size}", launcher):
            freed, removed = _total([freed, size]), removed + 1
    return removed


def _needs(directory: Path) -> list[Space]:
    """Return the space that is missing for the reserve and for MINIMUM, in that order. A goal that is already met is omitted."""
    try:
        disk = os.statvfs(directory)
    except OSError:
        return []
    reserve = Space(
        max(MINIMUM.size, min(RESERVE.size, int(disk.f_blocks * disk.f_frsize * RESERVE_FRACTION))),
        max(MINIMUM.inodes, min(RESERVE.inodes, int(disk.f_files * RESERVE_FRACTION))),
    )
    # A file system without an inode limit reports 0 inodes.
    free = Space(disk.f_bavail * disk.f_frsize, disk.f_favail if disk.f_files else RESERVE.inodes)
    return [Space(goal.size - free.size, goal.inodes - free.inodes) for goal in (reserve, MINIMUM) if not free.covers(goal)]


def _total(spaces: Collection[Space]) -> Space:
    return Space(sum(space.size for space in spaces), sum(space.inodes for space in spaces))


def _usage(directory: Path, launcher: str) -> Space:
    """Return the space that removing a directory frees. A file with several hard links does not count."""
    work = directory / job_dirs.WORK
    if launcher and any(stat.S_ISDIR(found.st_mode) and ~found.st_mode & 0o050 for _, found in _entries(work)):
        job_dirs.as_owner(launcher, work, "", "-false")  # This deletes nothing, but lets the worker read the job's private directories.
    return _total(
        [Space(found.st_blocks * 512, 1) for _, found in _entries(directory) if stat.S_ISDIR(found.st_mode) or found.st_nlink == 1]
    )


def _entries(directory: Path) -> Iterator[tuple[Path, os.stat_result]]:
    """Yield a directory and everything below it, without following links. A directory is yielded before it is read."""
    pending = [directory]
    while pending:
        path = pending.pop()
        with contextlib.suppress(OSError):
            yield path, (found := path.lstat())
            pending += path.iterdir() if stat.S_ISDIR(found.st_mode) else ()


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


def _remove(layout: Layout, attempt: Path, why: str, launcher: str) -> bool:
    """Remove a process's working directory and state directory. Log the result, and return whether they are gone."""
    directory = _directory(layout, attempt)
    try:
        if directory.is_dir() and not directory.is_symlink():
            # A job of another account could replace a directory with a link, which chmod would follow.
            for path, found in () if job_dirs.remove(launcher, directory / job_dirs.WORK) else _entries(directory):
                if stat.S_ISDIR(found.st_mode) and ~found.st_mode & stat.S_IRWXU:  # Jobs can leave read-only directories.
                    path.chmod(stat.S_IRWXU)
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
