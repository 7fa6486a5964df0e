"""Delete the shuffle files of terminated executors when a scratch disk is low on space. Only a worker with separate users does this.

That worker's shuffle service is read-only, so Spark cannot delete these files while their application runs. The worker cannot determine
whether a shuffle is still referenced, but Spark computes a missing shuffle again. Cached blocks stay, because they can be the only copy.
Applications need spark.files.fetchFailure.unRegisterOutputOnHost, so that one failed fetch reveals all deletions on this host.
"""

from __future__ import annotations

import contextlib
import logging
import os
from collections.abc import Sequence
from pathlib import Path

from ...core.values import ProcessRef
from ...shared import disk_space
from ..files import Layout, read_json, write_private_json
from . import job_dirs, scratch
from .retention import measure_disk

log = logging.getLogger(__name__)

#: A running query probably reads a recent shuffle, and fails if it loses that input repeatedly. For this many seconds after an executor's
#: exit, its files are therefore deleted only if the disk is nearly full.
RECENT_S = 3600.0


def record_block_directories(layout: Layout, ref: ProcessRef, directories: Sequence[str]) -> None:
    """Record a terminated executor's block directories, unless its application has finished. A failure is only logged."""
    try:
        if directories and scratch.is_needed_by_application(layout, ref.owner):
            write_private_json(layout.attempt_control_dir(ref).with_name(f"{scratch.RELEASED}{ref.number}.json"), list(directories))
    except OSError as error:
        log.warning("event=not_noted executor=%s why=%s", ref, error.strerror)


@job_dirs.per_account_removal_timeout()
def free_disk_space(layout: Layout, roots: Sequence[str], now_s: float, launcher: str) -> None:
    """Delete shuffle files, oldest executor first, until the disks of the scratch `roots` have enough space. `now_s` is Unix time."""
    if not any(_is_low_on_space(Path(root), recent=False) for root in roots or [str(layout.root)]):
        return
    records = []
    for path in layout.runs_dir.glob(f"*/{scratch.RELEASED}*.json"):
        with contextlib.suppress(OSError):  # The application can finish at any time.
            records.append((path.stat().st_mtime, path))
    for released_s, path in sorted(records):
        try:
            directories = [Path(text) for text in read_json(path)]
            if any(_is_low_on_space(directory.parent, recent=now_s - released_s < RECENT_S) for directory in directories):
                _delete_shuffle_files(directories, launcher)
                path.unlink()
        except (OSError, ValueError, KeyError) as error:
            log.warning("event=not_cleaned record=%s why=%r", path, error)
            with contextlib.suppress(OSError):
                os.utime(path)  # The executor then counts as recent, which delays the retry.


def _is_low_on_space(directory: Path, recent: bool) -> bool:
    try:
        total, free = measure_disk(directory)
    except OSError:
        return False
    return not free.is_at_least(disk_space.output_cleanup_threshold(total) if recent else disk_space.shuffle_cleanup_threshold(total))


def _delete_shuffle_files(directories: Sequence[Path], launcher: str) -> None:
    """Delete an executor's shuffle files on all disks, because a data file and its index can be on different disks."""
    for directory in filter(os.path.lexists, directories):
        job_dirs.delete_matching_files(launcher, directory, "shuffle_*")
        log.info("event=shuffle_files_cleaned directory=%r why=low_disk_space", str(directory))
