"""List and delete directory trees without following links. Deletion never enters a mount."""

from __future__ import annotations

import contextlib
import errno
import os
import re
import shutil
import stat
from collections.abc import Iterator
from pathlib import Path

MOUNTS = Path("/proc/self/mounts")


def walk_tree(directory: Path) -> Iterator[tuple[Path, os.stat_result]]:
    """Yield a directory and everything below it, without following links. A directory is yielded before it is read."""
    pending = [directory]
    while pending:
        path = pending.pop()
        with contextlib.suppress(OSError):
            yield path, (found := path.lstat())
            pending += path.iterdir() if stat.S_ISDIR(found.st_mode) else ()


def is_directory(path: Path) -> bool:
    """Return whether a path is a directory, and not a link to a directory."""
    return not path.is_symlink() and path.is_dir()


def require_no_mount_points(directory: Path) -> None:
    """Raise OSError if anything is mounted at or below a directory. Device numbers would not reveal a bind mount."""
    prefix = os.fsencode(os.path.realpath(directory)) + b"/"
    for line in MOUNTS.read_bytes().splitlines():
        point = re.sub(rb"\\([0-7]{3})", lambda escape: bytes([int(escape[1], 8)]), line.split(b" ")[1])
        if (point + b"/").startswith(prefix):
            raise OSError(errno.EBUSY, f"{os.fsdecode(point)} is a mount point; unmount it")


def remove_tree(path: Path) -> None:
    """Delete a file, link or directory of the caller's account, if it exists. Raises OSError, RecursionError."""
    if not is_directory(path):
        path.unlink(missing_ok=True)
        return
    require_no_mount_points(path)
    for each, found in walk_tree(path):
        if stat.S_ISDIR(found.st_mode) and ~found.st_mode & stat.S_IRWXU:  # Jobs can leave read-only directories.
            each.chmod(stat.S_IRWXU)
    shutil.rmtree(path)
