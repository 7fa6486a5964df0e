"""Replace files atomically, and flush files to disk.

After a power cut, a name may exist without its content. If a marker file or a name makes a later run skip work, flush the content
first, then create the marker or the name, and then flush its directory.
"""

from __future__ import annotations

import errno
import os
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

#: Concurrent fsync calls share a commit of the file system's journal, which makes a large tree several times faster.
SYNC_THREADS = 16


def write(path: Path, content: bytes, mode: int = 0o666, durable: bool = False, prepare: Callable[[Path], object] | None = None) -> None:
    """Replace `path` with a new file, without following a symlink. The umask applies to `mode`. Raises OSError.

    `durable` flushes the content to disk before the rename, and the directory after the rename.
    `prepare` is called with the temporary file, for example to set its owner.
    """
    temporary = path.with_name(f".{path.name}.{os.urandom(4).hex()}")
    handle = os.open(temporary, os.O_WRONLY | os.O_CREAT | os.O_EXCL, mode)
    try:
        with os.fdopen(handle, "wb") as file:
            file.write(content)
            file.flush()
            if prepare:
                prepare(temporary)
            if durable:
                os.fsync(handle)
        temporary.replace(path)
    finally:
        temporary.unlink(missing_ok=True)
    if durable:
        sync_directory(path.parent)


def sync_file(path: Path) -> None:
    """Flush a file to disk. Raises OSError."""
    _fsync_path(path, os.O_NONBLOCK)


def sync_directory(path: Path) -> None:
    """Flush a directory's entries to disk, if its file system allows that. Raises OSError."""
    try:
        _fsync_path(path, os.O_DIRECTORY)
    except OSError as error:
        # Root may lack read permission on NFS, and some network file systems cannot flush a directory.
        if error.errno not in (errno.EACCES, errno.EINVAL):
            raise


def sync_tree(root: Path) -> None:
    """Flush a directory and everything below it to disk, without following symlinks. Raises OSError.

    Flushing the whole file system would also write the scratch files of running jobs, which can stall ZooKeeper on the same disk.
    """
    paths = [path for path in root.rglob("*") if not path.is_symlink()]
    with ThreadPoolExecutor(SYNC_THREADS) as pool:
        list(pool.map(sync_file, filter(Path.is_file, paths)))
        list(pool.map(sync_directory, filter(Path.is_dir, paths)))
    sync_directory(root)


def _fsync_path(path: Path, flags: int) -> None:
    descriptor = os.open(path, os.O_RDONLY | flags)
    try:
        os.fsync(descriptor)
    finally:
        os.close(descriptor)
