"""Detect host problems that prevent a worker from starting any process. The leader schedules no work on such a worker and shows why."""

from __future__ import annotations

import asyncio
import logging
import os
import pwd
import shutil
from collections.abc import Callable
from pathlib import Path

from ..settings import WorkerSettings
from ..shared.disk_space import FREE_BYTES
from . import launcher_client
from .disk.scratch import configured_roots
from .files import Layout

log = logging.getLogger(__name__)

#: Minimum free bytes in the worker's state directory. FREE_BYTES applies to the work and scratch directories.
#: After a health error, twice as much must be free before the host counts as healthy again.
OWN_BYTES = 1024 * 1024
#: Interval between health checks.
CHECK_INTERVAL_S = 5.0
#: How long a caller waits for a health check. A hanging file system must not delay the report of a process's exit.
CHECK_TIMEOUT_S = 2.0


class HostHealth:
    """The health checks of a worker's host. `why` is the current health error, or "". `on_change` is called when it changes."""

    def __init__(self, settings: WorkerSettings, layout: Layout, runs_java: bool) -> None:
        """Record what exists at startup. `runs_java` is true if Spark is installed, in which case Java is checked.

        A worker may have no Java, and a container may have no passwd entry for the worker's user. Neither is an error in itself. A health
        error is reported only if Java or the user existed and then disappears.
        """
        self.why = ""
        self.scratch_problems: list[str] = []  # One message for each unusable scratch directory.
        self.on_change: Callable[[], None] = lambda: None
        self._disks = [(layout.root, FREE_BYTES), (layout.control, OWN_BYTES)]
        self._scratch = [Path(root) for root in configured_roots(settings)]
        self._java = _record_java_path_to_monitor(_find_java(settings), layout.control / "java-seen") if runs_java else ""
        self._user = os.geteuid() if _user_exists(os.geteuid()) else -1
        self._launcher, self._probe = settings.launcher, True
        self._pending_check: asyncio.Future[None] | None = None

    async def check_now(self, probe: bool = True) -> str:
        """Run the checks and return the health error, or "". If a file system hangs, return the previous result.

        A probe of the launcher starts a systemd unit. Without `probe`, a launcher that worked is probed only if its socket is gone.
        """
        self._probe |= probe
        before = self._pending_check
        if before is not None:  # A check that is already in progress may have missed the latest change, so run another after it.
            await _wait_for_check(before)
        if self._pending_check is None:
            self._pending_check = asyncio.create_task(self._update_health_error())
        if self._pending_check is not before:
            await _wait_for_check(self._pending_check)
        return self.why

    async def _update_health_error(self) -> None:
        """Run the checks in a thread and update `why`.

        A check of a hanging file system blocks its thread indefinitely. `check_now` therefore starts only one update at a time.
        """
        try:
            why = await asyncio.to_thread(self._find_health_error)
        finally:
            self._pending_check = None
        if why != self.why:
            log.log(logging.ERROR if why else logging.INFO, "event=%s", f"ails why={why}" if why else f"well was={self.why}")
            self.why = why
            self.on_change()

    async def check_health_periodically(self) -> None:
        """Run the checks periodically until cancelled."""
        while True:
            await self.check_now(probe=False)
            await asyncio.sleep(CHECK_INTERVAL_S)

    def _find_health_error(self) -> str:
        if self._user >= 0 and not _user_exists(self._user):
            return f"the worker's user (uid {self._user}) is missing on this host (check with: getent passwd {self._user})"
        if self._java and not os.access(self._java, os.X_OK):
            return f"Java is missing: {self._java} does not exist or is not executable; check JAVA_HOME"
        if self._launcher and (self._probe or not os.access(self._launcher, os.W_OK)):
            self._probe = False
            if why := launcher_client.probe_launcher(self._launcher):
                self._probe = True
                return why
        times = 2 if self.why else 1
        own = next((why for path, least in self._disks if (why := disk_problem(path, times * least))), "")
        if own or not self._scratch:
            return own
        found = [disk_problem(path, times * FREE_BYTES) or _access_problem(path) for path in self._scratch]
        self.scratch_problems = list(filter(None, found))
        return found[0] if all(found) else ""  # Spark can run as long as one scratch directory is usable.


async def _wait_for_check(check: asyncio.Future[None]) -> None:
    done, _ = await asyncio.wait([check], timeout=CHECK_TIMEOUT_S)
    for each in done:
        each.result()


def disk_problem(directory: Path, least: int) -> str:
    """Return why `least` bytes cannot be written to `directory`, or "". A missing directory is no error, because it is recreated later."""
    try:
        found = os.statvfs(directory)
    except OSError:
        return ""
    if found.f_flag & os.ST_RDONLY:
        return f"the disk of {directory} is read-only"
    if found.f_bavail * found.f_frsize < least:
        # Keep the amount of free space out of this message. The worker registers with the leader again whenever the message changes,
        # so a changing number would cause a stream of registrations.
        return f"the disk of {directory} is full"
    if found.f_files and not found.f_favail:
        return f"the disk of {directory} has no free inodes (check with df -i)"
    return ""


def _access_problem(directory: Path) -> str:
    """Return why the worker can neither write to a scratch directory nor create it, or ""."""
    existing = next(filter(os.path.lexists, (directory, *directory.absolute().parents)))
    if os.access(existing, os.W_OK | os.X_OK):
        return ""
    return f"cannot write to the scratch directory {directory}; mount its disk or correct its permissions, and restart the worker"


def _user_exists(user: int) -> bool:
    try:
        pwd.getpwuid(user)
    except KeyError:
        return False
    return True


def _record_java_path_to_monitor(java: str, note: Path) -> str:
    """Return the java executable that the health check must monitor, or "" if Java never worked on this host.

    The path of a working `java` is saved in the file `note`. A Java that was removed is thus still detected after a worker restart.
    """
    try:
        known = note.read_text(encoding="utf-8") if note.exists() else ""
        if java and java != known and os.access(java, os.X_OK):
            note.write_text(java, encoding="utf-8")
            return java
    except (OSError, ValueError):  # The path cannot be stored (for example, the disk is full), so it is monitored only until a restart.
        return java if os.access(java, os.X_OK) else ""
    return known if java in ("", known) else ""


def _find_java(settings: WorkerSettings) -> str:
    """Return the path of the java executable for executors, or "" if JAVA_HOME is unset and java is not on PATH."""
    home = settings.java_home or settings.environment.get("JAVA_HOME") or os.environ.get("JAVA_HOME")
    return str(Path(home) / "bin/java") if home else shutil.which("java") or ""
