"""Read a process's stdout and stderr for the web UI and for `sparkd logs`.

A process could replace its log with a symlink or a FIFO, so only regular files are read.
"""

from __future__ import annotations

import errno
import os
import stat
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import NamedTuple

from .shim import read_rotation_offset, read_write_errno

NAMES = ("stdout", "stderr")
LENGTH_LIMIT = 1024 * 1024  # Maximum number of bytes per read.
OPEN_TRIES = 10  # Opening the files of a log is repeated if a rotation starts meanwhile.


@dataclass(frozen=True, slots=True)
class LogSlice:
    """Bytes [begin, end) of a log file of `total` bytes.

    write_errno: the error because of which output was dropped anywhere in the log, or 0. The offsets do not count the dropped bytes.
    """

    text: bytes
    begin: int
    end: int
    total: int
    write_errno: int = field(default=0, kw_only=True)

    def describe_dropped_output(self, name: str) -> str:
        """Return a sentence that says why the log `name` lacks output, or "" if no output was dropped."""
        if not self.write_errno:
            return ""
        return (
            f"A part of {name} is lost, because the worker could not write it ({os.strerror(self.write_errno)}). Check the worker's disk."
        )


class _File(NamedTuple):
    fd: int
    inode: int
    size: int


def read_log(directory: Path, name: str, keep: int, offset: int | None, length: int) -> LogSlice:
    """Return a byte range of a log, treating the log and its rotated files as one file. If `offset` is None, return the tail.

    Offsets start at the oldest existing file, so they shift when rotation deletes that file. Raises ValueError for an invalid name or
    range, FileNotFoundError if the log does not exist, and OSError.
    """
    with _open_log(directory, name, keep) as (files, _):
        return _read_byte_range(files, 0, offset, length)


def read_log_at_absolute_offset(directory: Path, name: str, keep: int, offset: int | None, length: int) -> LogSlice:
    """Like `read_log`, but offsets include the bytes that rotation has deleted. If `offset` was deleted, the result begins later."""
    with _open_log(directory, name, keep) as (files, deleted):
        found = _read_byte_range(files, deleted, offset, length)
    # The shim records a loss before it writes the notice. In this order, a result with the notice always has the error.
    return replace(found, write_errno=read_write_errno(str(directory / name)))


@contextmanager
def _open_log(directory: Path, name: str, keep: int) -> Iterator[tuple[list[_File], int]]:
    """Yield the open files of a log, oldest first, and the number of bytes that rotation has deleted before them."""
    if name not in NAMES:
        raise ValueError(f"unknown log {name[:40]!r}; expected {' or '.join(NAMES)}")
    path = str(directory / name)
    for _ in range(OPEN_TRIES):
        with ExitStack() as stack:
            anchor = read_rotation_offset(path)
            found: dict[int, _File] = {}
            # Rotation renames files to higher numbers. In this order, a concurrent rotation can repeat a file but cannot hide one.
            for number in range(max(0, keep) + 1):
                if file := _open_regular_file(f"{path}.{number}" if number else path):
                    stack.callback(os.close, file.fd)
                    found.setdefault(file.inode, file)
            if read_rotation_offset(path) != anchor:
                continue
            if not found:
                raise FileNotFoundError(f"the {name} log does not exist")
            files, (inode, end) = list(reversed(found.values())), anchor
            up_to_anchor = files[: files.index(found[inode]) + 1] if inode in found else []
            yield files, max(0, end - sum(file.size for file in up_to_anchor))
            return
    raise OSError(errno.EAGAIN, "it is rotated too frequently")


def _read_byte_range(files: list[_File], start: int, offset: int | None, length: int) -> LogSlice:
    """Return a byte range of consecutive files whose first byte has the offset `start`."""
    if length < 0 or (offset is not None and offset < 0):
        raise ValueError("offset and length cannot be negative")
    length = min(length, LENGTH_LIMIT)
    total = start + sum(file.size for file in files)
    begin = max(start, total - length if offset is None else min(offset, total))
    end = min(begin + length, total)
    text, position = bytearray(), start
    for file in files:
        first, last = max(begin, position) - position, min(end, position + file.size) - position
        if first < last:
            text += os.pread(file.fd, last - first, first)
        position += file.size
    return LogSlice(bytes(text), begin, begin + len(text), total)


def _open_regular_file(path: str) -> _File | None:
    """Open a regular file, or return None if it is missing. Symlinks and devices are rejected."""
    try:
        fd = os.open(path, os.O_RDONLY | os.O_NOFOLLOW | os.O_NONBLOCK)
    except FileNotFoundError:
        return None
    status = os.fstat(fd)
    if not stat.S_ISREG(status.st_mode):
        os.close(fd)
        raise FileNotFoundError(f"{Path(path).name} is not a file")
    return _File(fd, status.st_ino, status.st_size)
