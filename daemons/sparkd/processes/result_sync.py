"""Flush a driver's files to disk, so that the results of a FINISHED job survive a power cut.

Unchanged uploads are flushed too. A power cut would otherwise truncate them, and `sparkd fetch` would return them as changed files.

The shim imports this module, so it uses only standard modules that the shim has already loaded. With separate users, the shim also runs
`result_sync.py DIRECTORY` under the job's account. If a flush fails, the script prints the error and exits with FAILED.
"""

# This module avoids pathlib, contextlib and threading, because importing them would add to the memory of every shim.
# ruff: noqa: PTH118, PTH120

from __future__ import annotations

import _thread
import ctypes
import errno
import os
import stat
import sys

#: The subdirectory of a process directory that is deleted when the driver ends.
DOWNLOADS = ".downloads"
#: The script's exit code after a failed flush. Python itself exits with 1 or 2 if it cannot run the script.
FAILED = os.EX_IOERR
#: Concurrent fsync calls share journal commits and flushes of the disk's cache.
THREADS = 16
#: After these errors, `sparkd fetch` cannot read the path either.
_UNREADABLE = (errno.ENOENT, errno.ENOTDIR, errno.EACCES, errno.EPERM, errno.ELOOP, errno.ENAMETOOLONG)
#: EROFS is not in this list, because ext4 returns it after a disk error.
_UNSUPPORTED = (errno.EINVAL, errno.ENOSYS, errno.ENOTSUP)


def sync_path(path: str) -> None:
    """Flush a file or directory, unless it is unreadable or its file system does not support fsync. Raises OSError."""
    try:
        # Another job of the same account can replace the path with a link or a FIFO.
        fd = os.open(path, os.O_RDONLY | os.O_NOFOLLOW | os.O_NONBLOCK)
    except OSError as error:
        if error.errno in _UNREADABLE:
            return
        raise
    try:
        os.fsync(fd)
    except OSError as error:
        if error.errno not in _UNSUPPORTED:
            raise OSError(error.errno, error.strerror, path) from None
    finally:
        os.close(fd)


def list_tree(root: str, excluded: str | None = None) -> list[str]:
    """Return `root` and the regular files and directories below it. Links, mounts and its entry `excluded` are skipped. Raises OSError."""
    paths = []
    pending = [root]
    excluded_path = os.path.join(root, excluded) if excluded else None
    while pending:
        path = pending.pop()
        try:
            mode = os.lstat(path).st_mode
            if stat.S_ISREG(mode):
                paths.append(path)
            elif stat.S_ISDIR(mode) and path != excluded_path and not os.path.ismount(path):
                paths.append(path)
                pending += [entry.path for entry in os.scandir(path)]
        except OSError as error:
            if error.errno not in _UNREADABLE:
                raise
    return paths


def sync_paths(paths: list[str]) -> None:
    """Flush files and directories concurrently. Raises the first error."""
    pending = iter(paths)
    errors: list[Exception] = []

    def sync_pending_paths(running: _thread.LockType) -> None:
        try:
            for path in pending:
                sync_path(path)
        except Exception as error:
            errors.append(error)
        finally:
            running.release()

    locks = [_thread.allocate_lock() for _ in paths[:THREADS]]
    for running in locks:
        running.acquire()
        try:
            _thread.start_new_thread(sync_pending_paths, (running,))
        except RuntimeError:  # The account has reached its limit of processes.
            sync_pending_paths(running)
    for running in locks:
        running.acquire()
    if errors:
        raise errors[0]


def sync_process_directory(directory: str, excluded: str = DOWNLOADS) -> None:
    """Flush the tree WORK_DIR/OWNER/NUMBER without its entry `excluded`, and the two directories above it. Raises OSError."""
    owner = os.path.dirname(directory)
    work_dir = os.path.realpath(os.path.dirname(owner))
    sync_paths([*list_tree(directory, excluded), owner, work_dir])


def sync_file_system(directory: str) -> None:
    """Flush the whole file system that contains a directory. This needs no access to the files. Raises OSError."""
    fd = os.open(directory, os.O_RDONLY | os.O_DIRECTORY)
    try:
        if ctypes.CDLL(None, use_errno=True).syncfs(fd) != 0:
            number = ctypes.get_errno()
            raise OSError(number, os.strerror(number), directory)
    finally:
        os.close(fd)


def main(directory: str) -> int:
    """Flush the directory that a job's account can write, and return the exit code."""
    try:
        sync_paths(list_tree(directory, DOWNLOADS))
    except OSError as error:
        sys.stderr.write(str(error))
        return FAILED
    return 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1]))
