"""Crash-safe file operations: atomic replacement, locks, and a thread for I/O that may block on a disk or NFS."""

from __future__ import annotations

import asyncio
import contextlib
import fcntl
import os
import queue
import struct
import threading
from collections.abc import Callable
from pathlib import Path
from typing import Any, TypeVar

from .waiting import complete_future

T = TypeVar("T")


def sync_directory(path: Path) -> None:
    """Flush a directory's entries to disk. Raises OSError."""
    handle = os.open(path, os.O_RDONLY | os.O_DIRECTORY | os.O_CLOEXEC)
    try:
        os.fsync(handle)
    finally:
        os.close(handle)


def replace_atomically(path: Path, raw: bytes, *, durable: bool = True, directory_too: bool = True, mode: int = 0o640) -> None:
    """Replace a file atomically. The umask applies to `mode`. Raises OSError, in which case the old content is kept."""
    temporary = path.with_name(f".{path.name}.new")
    handle = os.open(temporary, os.O_WRONLY | os.O_CREAT | os.O_TRUNC | os.O_CLOEXEC | os.O_NOFOLLOW, mode)
    try:
        with os.fdopen(handle, "wb") as file:
            file.write(raw)
            file.flush()
            if durable:
                os.fsync(file.fileno())
        temporary.replace(path)
    except BaseException:
        with contextlib.suppress(OSError):
            temporary.unlink()
        raise
    if durable and directory_too:
        sync_directory(path.parent)


def read_with_limit(path: Path, limit: int) -> bytes | None:
    """Return up to `limit` + 1 bytes of a file, or None if the file does not exist. Raises OSError."""
    try:
        with path.open("rb") as file:
            return file.read(limit + 1)
    except FileNotFoundError:
        return None


class Lock:
    """An exclusive lock on a file, held until `release_lock` is called or the process exits.

    This is an open file description lock (F_OFD_SETLK in fcntl(2)). Like lockf, it is a byte-range lock and works over NFS. Unlike lockf,
    it stays locked when the process closes another descriptor of the file. Two Lock objects in one process also exclude each other.
    """

    def __init__(self, path: Path) -> None:
        self.path = path
        self.handle = -1

    def try_acquire_lock(self) -> bool:
        """Try to lock the file without waiting. Return False if another holder has the lock. Raises OSError (ENOLCK: no lock support)."""
        if self.handle >= 0:
            return True
        handle = os.open(self.path, os.O_RDWR | os.O_CREAT | os.O_CLOEXEC | os.O_NOFOLLOW, 0o640)
        try:
            fcntl.fcntl(handle, fcntl.F_OFD_SETLK, struct.pack("hhqqi4x", fcntl.F_WRLCK, os.SEEK_SET, 0, 0, 0))
        except (BlockingIOError, PermissionError):  # fcntl(2) reports a conflicting lock as EAGAIN or EACCES.
            os.close(handle)
            return False
        except BaseException:
            os.close(handle)
            raise
        self.handle = handle
        return True

    def is_lock_held(self) -> bool:
        """Return whether the lock is held and its file has not been deleted or replaced. Raises OSError."""
        if self.handle < 0:
            return False
        try:
            there = self.path.stat()
        except FileNotFoundError:
            return False
        mine = os.fstat(self.handle)
        return (mine.st_dev, mine.st_ino) == (there.st_dev, there.st_ino)

    def release_lock(self) -> None:
        """Release the lock."""
        handle, self.handle = self.handle, -1
        if handle >= 0:
            os.close(handle)


class IoThread:
    """A daemon thread that runs functions in order, so that a hung disk blocks neither the event loop nor process exit."""

    def __init__(self, name: str) -> None:
        self._jobs: queue.SimpleQueue[tuple[Callable[[], Any], asyncio.AbstractEventLoop, asyncio.Future[Any]] | None] = queue.SimpleQueue()
        threading.Thread(target=self._process_queued_calls, name=name, daemon=True).start()

    async def run_on_io_thread(self, function: Callable[[], T]) -> T:
        """Run a function on the thread and return its result. Cancelling the caller does not stop the function."""
        loop = asyncio.get_running_loop()
        future: asyncio.Future[T] = loop.create_future()
        self._jobs.put((function, loop, future))
        return await future

    def stop_thread(self) -> None:
        """Stop the thread after the queued functions have run."""
        self._jobs.put(None)

    def _process_queued_calls(self) -> None:
        while (job := self._jobs.get()) is not None:
            function, loop, future = job
            value: Any = None
            error: BaseException | None = None
            try:
                value = function()
            except Exception as raised:
                error = raised
            with contextlib.suppress(RuntimeError):  # The event loop may already be closed.
                loop.call_soon_threadsafe(complete_future, future, value, error)
