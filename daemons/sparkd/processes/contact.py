"""Passes the time of the worker's last contact with a leader to the shims of drivers that have a disconnect timeout.

A heartbeat carries the time at which the worker sent it (CLOCK_BOOTTIME), and a master echoes that time only while it leads. The worker
writes each echoed time to one file for each attempt, and the shim kills its driver when that time is too old. An attempt that the worker
does not monitor therefore expires too. core/lost_attempts.py has the leader's part.

The files are in memory, so that a slow or full work disk stops no job.
"""

from __future__ import annotations

import asyncio
import contextlib
import hashlib
import logging
import os
import stat
from collections import deque
from collections.abc import Callable, Iterable
from pathlib import Path

from ..core.values import ProcessRef
from ..util.clock import seconds_since_boot
from .files import Layout

log = logging.getLogger(__name__)

#: The number of sent heartbeats whose echo is still accepted.
MAX_UNANSWERED = 1024


def ensure_tmpfs_directory() -> Path | None:
    """Return a directory in memory that only this account can write, or None if there is none."""
    from_systemd = os.environ.get("RUNTIME_DIRECTORY", "").partition(":")[0]
    path = Path(from_systemd or f"/dev/shm/sparkd-{os.getuid()}")  # noqa: S108 The owner and the mode are checked below.
    try:
        path.mkdir(mode=0o700, exist_ok=True)
        status = path.lstat()
    except OSError as error:
        problem = error.strerror
    else:
        if stat.S_ISDIR(status.st_mode) and status.st_uid == os.getuid() and not status.st_mode & 0o022:
            return path
        problem = "it is not a directory that only the worker's account can write"
    log.warning("event=no_disconnect_timeouts directory=%s why=%s", path, problem)
    return None


class Contact:
    """The heartbeats that a leader has echoed. `directory` is None if this worker cannot support disconnect timeouts."""

    def __init__(self, layout: Layout) -> None:
        self.directory = ensure_tmpfs_directory()
        self.send_heartbeat: Callable[[], None] = lambda: None
        self._layout = layout
        self._unanswered: deque[float] = deque(maxlen=MAX_UNANSWERED)
        self._echoed_s = float("-inf")
        self._echo = asyncio.Event()

    def contact_file_path(self, ref: ProcessRef) -> Path:
        """Return an attempt's file. Several workers may share the directory, so the name depends on the work directory."""
        assert self.directory is not None  # noqa: S101 The leader sends such drivers only to workers that have a directory.
        digest = hashlib.sha256(os.fsencode(self._layout.process_work_dir(ref.owner, ref.number))).hexdigest()
        return self.directory / f"contact-{digest[:32]}"

    def record_heartbeat_send_time(self) -> float:
        """Return the time for a heartbeat that is about to be sent."""
        self._unanswered.append(seconds_since_boot())
        return self._unanswered[-1]

    def record_heartbeat_echo(self, sent_s: float, attempts: Iterable[ProcessRef]) -> None:
        """Record the leader's echo of a heartbeat in the files of these attempts."""
        if sent_s not in self._unanswered:  # The heartbeat was sent before a reboot, when the clock had another origin.
            return
        while self._unanswered.popleft() != sent_s:
            pass
        self._echoed_s = sent_s
        self._echo.set()
        for ref in attempts:
            try:
                self._write_contact_time(self.contact_file_path(ref), sent_s)
            except OSError as error:
                log.error("event=contact_not_recorded process=%s path=%s why=%s", ref, self.contact_file_path(ref), error.strerror)

    def _write_contact_time(self, path: Path, sent_s: float) -> None:
        """Overwrite a file in place with a text of fixed length, which needs no free space."""
        if not path.parent.is_dir():  # systemd-logind empties /dev/shm when an account logs out.
            ensure_tmpfs_directory()
        fd = os.open(path, os.O_WRONLY | os.O_CREAT | os.O_NOFOLLOW, 0o600)
        try:
            os.pwrite(fd, f"{sent_s:020.6f}\n".encode(), 0)
        finally:
            os.close(fd)

    async def wait_for_heartbeat_echo(self) -> float:
        """Wait until a leader has echoed a new heartbeat, and return the time at which the heartbeat was sent."""
        asked_s = seconds_since_boot()
        self.send_heartbeat()
        while self._echoed_s < asked_s:
            self._echo.clear()
            await self._echo.wait()
        return self._echoed_s

    def remove_contact_file(self, ref: ProcessRef) -> None:
        """Remove the file of an attempt that has ended."""
        with contextlib.suppress(OSError):
            self.contact_file_path(ref).unlink()
