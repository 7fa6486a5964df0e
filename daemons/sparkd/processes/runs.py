"""Start, find, monitor and terminate a run, which is one execution of a driver or executor.

Each run has a parent process, the shim (shim.py). The shim holds the file `lock` for its lifetime, and executes the command only after
started.json is on disk. The files in the run's directory therefore always show the state of the run:
  exit.json exists          The run has terminated, and the file contains the result.
  lock held                 The shim is alive, so the worker adopts it.
  lock free, started.json   The command ran, but the shim died or the host rebooted. The run is LOST and its remaining processes are killed.
  lock free, spec.json      The command never ran. The worker writes exit.json with the error NEVER while it holds the lock, which stops a
                            delayed shim from starting the command. The attempt can then be started in a new control directory.
  lock free, no files       The files were deleted and the command may have run, so the run is LOST. launch.json and spec.json are older
                            than started.json, so any cleanup that removed started.json has also removed those two.

If a live shim's files were deleted, orphan_scan.py restores them before the run is evaluated. `lock` is then a symlink into /proc, and the
shim's pid and start time show whether it is alive.
"""

from __future__ import annotations

import asyncio
import contextlib
import errno
import fcntl
import logging
import os
import re
import shutil
import signal
import time
from collections.abc import Mapping, Sequence
from dataclasses import asdict, dataclass, field
from pathlib import Path

from ..core.values import Json
from ..util.clock import unix_time_ms
from . import launcher, shim
from .files import Layout, read_json, write_private_json
from .orphan_scan import restore_files_if_moved_shim_alive, restore_files_if_shim_alive
from .prefork import ShimLauncher
from .supervise import NEVER_STARTED, UNWRITABLE, Exit

log = logging.getLogger(__name__)

PRIVATE_DIRECTORY = launcher.PRIVATE_DIRECTORY
NEVER = "never started"  # Stored by 0.1.0 or earlier: this text in exit.json, which `_error_code_from_text` matches. Do not change it.
DELETED = "the process's control files were deleted, so its exit status is unknown"
#: Transient errors, after which a read is retried.
SHORTAGE = frozenset((errno.EMFILE, errno.ENFILE, errno.ENOMEM, errno.EINTR))
START_S = 30.0  # A warning is logged if a shim takes longer than this to start.
POLL_S = 0.1  # Interval between liveness checks of a shim when pidfds are unavailable.
STARTUP_POLL_S = 0.02  # Interval between checks of a shim that is starting.
RETRY_S = 1.0  # Delay before a run is checked again after an OS error.
# A run directory is named RUN-TRY. RUN counts the executions of a process. TRY counts the launches that one execution needed to start.
RUN_NAME = re.compile(r"([0-9]+)-([0-9]+)")


@dataclass(frozen=True, slots=True)
class Unit:
    """The systemd unit in which the launcher runs a command.

    socket: the launcher's socket. account: the Unix account, or "" for the worker's own. memory_mb: the memory limit, or 0 for none.
    files: names and contents of private files, which the command finds in PRIVATE_DIRECTORY.
    umask, ulimits: override the settings of the unit file. `ulimits` has the soft and the hard limit by resource number.
    """

    socket: str
    account: str = ""
    cores: int = 1
    memory_mb: int = 0
    files: Mapping[str, str] = field(default_factory=dict, repr=False)
    umask: int | None = None
    ulimits: Mapping[str, Sequence[int]] = field(default_factory=dict)


@dataclass(frozen=True, slots=True)
class DisconnectTimeout:
    """The shim kills its command `seconds` after `contact_s` (CLOCK_BOOTTIME), unless the file `path` has a later time by then."""

    seconds: float
    path: str
    contact_s: float


@dataclass(frozen=True, slots=True)
class ShimSpec:
    """The command of a driver or executor, with the log and termination settings for its parent process (the shim)."""

    argv: Sequence[str]
    environment: Mapping[str, str]
    directory: Path
    log_max_bytes: int
    log_keep: int
    terminate_timeout_s: float
    log_interval_s: int = 0
    worker_url: bool = False  # If true, the shim replaces {{WORKER_URL}} in argv with its own URL.
    fetched: Path | None = None  # The fetched jar or program, which is fetched again if it is missing at a restart.
    authenticated: bool = False  # If true, the command uses spark.authenticate, and the shim's URL accepts no connections.
    working_directory: Path | None = None  # None means `directory`, which has the logs.
    unit: Unit | None = None  # None: the shim runs the command itself.
    main_first: bool = False  # If true, the command's descendants get SIGTERM only after the command has exited.
    disconnect_timeout: DisconnectTimeout | None = None
    results: Path | None = None  # The directory that a driver can write. It is flushed with the logs after a successful exit.


@dataclass(frozen=True, slots=True)
class Started:
    """Contents of started.json."""

    pid: int
    start: int
    boot_id: str
    keeper_pid: int
    keeper_start: int
    started_ms: int


class Run:
    """One execution of a driver or executor. It has its own parent process (the shim) and its own directory of state files."""

    def __init__(self, control: Path, layout: Layout | None = None) -> None:
        """Store the paths without reading any file. `layout` is used to find the shim if the worker's control directory was moved."""
        self.control, self._layout = control, layout
        self.started: Started | None = None
        self._pidfd = -1
        self._watching = False

    async def start(self, order: ShimSpec, spare: ShimLauncher | None = None) -> Exit | None:
        """Start the run. Return None on success, or an Exit with the error. Raises OSError if spec.json cannot be written."""
        spec: Json = {
            "argv": list(order.argv),
            "environment": dict(order.environment),
            "directory": str(order.working_directory or order.directory),
            "stdout": str(order.directory / "stdout"),
            "stderr": str(order.directory / "stderr"),
            "log_max_bytes": order.log_max_bytes,
            "log_keep": order.log_keep,
            "log_interval_s": order.log_interval_s,
            "terminate_timeout_s": order.terminate_timeout_s,
            "worker_url": order.worker_url,
        }
        if order.authenticated:
            spec["authenticated"] = True
        if order.main_first:
            spec["main_first"] = True
        if order.unit is not None:
            spec["unit"] = asdict(order.unit)
        if order.disconnect_timeout is not None:
            spec["disconnect_timeout"] = asdict(order.disconnect_timeout)
        if order.results is not None:
            spec["results"] = str(order.results)
        path = self.control / "spec.json"

        def write_spec_and_start_shim() -> str:
            write_private_json(path, spec)
            return (spare or ShimLauncher()).start_shim(path)

        response, _, code = (await asyncio.to_thread(write_spec_and_start_shim)).partition("\n")
        return None if response == "started" else Exit(error=response or "the shim exited without a response", error_code=code)

    def read_shim_spec(self) -> ShimSpec | None:
        """Return the launch spec stored in spec.json, or None if the file is missing or corrupt."""
        try:
            spec = read_json(self.control / "spec.json")
            names = ("argv", "environment", "log_max_bytes", "log_keep", "terminate_timeout_s", "log_interval_s", "worker_url")
            values = {name: spec[name] for name in names}
            logs, working = Path(spec["stdout"]).parent, Path(spec["directory"])
            values["working_directory"] = None if working == logs else working
            values["unit"] = Unit(**spec["unit"]) if "unit" in spec else None
            values["main_first"] = bool(spec.get("main_first"))
            values["results"] = Path(spec["results"]) if "results" in spec else None
            return ShimSpec(directory=logs, authenticated=bool(spec.get("authenticated")), **values)
        except (OSError, ValueError, KeyError, TypeError):
            return None

    async def read_exit_or_start_monitoring(self) -> Exit | None:
        """Return how the process exited, or None if it is still running.

        After None, the caller can call `wait_for_exit`. If the shim (the parent of the process) is still starting, this method waits until
        it has started.
        """
        until = time.monotonic() + START_S
        while True:
            pause = STARTUP_POLL_S
            try:
                ended = self._read_exit_json()
                if ended is None and await asyncio.to_thread(self._lock_is_free):
                    # The shim may have exited since the first check, so read exit.json again now that the lock is free.
                    ended = self._read_exit_json() or await asyncio.to_thread(self._record_exit_of_dead_shim)
                if ended is not None:
                    return ended
                self.started = self._read_started_json()
                if self.started is not None and self._open_shim_pidfd():
                    return None
            except OSError as error:  # Errors such as a full disk or too many open files do not mean that the process is dead.
                log.warning("event=run_not_looked_at control=%s why=%s", self.control, error.strerror)
                pause = RETRY_S
            if time.monotonic() > until:
                log.warning("event=shim_slow control=%s", self.control)
                until += START_S
            await asyncio.sleep(pause)

    async def wait_for_exit(self) -> Exit:
        """Wait for the run to terminate and return its exit."""
        while True:
            await self._wait_for_shim_exit()
            # The shim process appears to have exited. `read_exit_or_start_monitoring` confirms that from the lock file and exit.json.
            ended = await self.read_exit_or_start_monitoring()
            if ended is not None:
                return ended

    @property
    def shim_pid(self) -> int:
        """The pid of the shim while this object monitors it, or else 0."""
        return self.started.keeper_pid if self._watching and self.started is not None else 0

    def is_started_file_intact(self) -> bool:
        """Return False if this object is monitoring a process whose started.json has been deleted."""
        return not self._watching or (self.control / "started.json").exists()

    def was_never_started(self) -> bool:
        """Return whether exit.json records that the command never ran. Raises OSError."""
        ended = self._read_exit_json()
        return ended is not None and ended.error_code == NEVER_STARTED

    def terminate(self) -> None:
        """Send SIGTERM to the shim (the command's parent process), which then terminates the command."""
        self._signal_shim(signal.SIGTERM)

    def kill(self) -> None:
        """Send SIGKILL to an unresponsive shim (the command's parent process).

        The kernel then kills the command. `wait_for_exit` kills any descendants that remain.
        """
        self._signal_shim(signal.SIGKILL)

    def close(self) -> None:
        """Stop monitoring the run and leave it running."""
        self._watching = False
        if self._pidfd >= 0:
            os.close(self._pidfd)
            self._pidfd = -1

    def _signal_shim(self, number: int) -> None:
        if self._pidfd >= 0:
            # Python may lack this function, or seccomp may deny it, even though pidfd_open succeeded.
            with contextlib.suppress(AttributeError, OSError):
                signal.pidfd_send_signal(self._pidfd, number)
                return
        if self.started is not None and self._is_shim_alive(self.started):
            with contextlib.suppress(ProcessLookupError, PermissionError):
                os.kill(self.started.keeper_pid, number)

    def _is_shim_alive(self, started: Started) -> bool:
        try:
            fields = shim.read_proc_stat_fields(started.keeper_pid)
        except OSError:
            return False
        return int(fields[19]) == started.keeper_start and fields[0] not in "ZX" and started.boot_id == shim.boot_id()

    def _open_shim_pidfd(self) -> bool:
        """Open a pidfd for the shim, which guards against pid reuse. Return False if the shim has exited."""
        assert self.started is not None  # noqa: S101 for the type checker
        self.close()
        try:
            self._pidfd = os.pidfd_open(self.started.keeper_pid)
        except ProcessLookupError:
            return False
        except (AttributeError, OSError):  # Python, the kernel or seccomp provides no pidfd, so `_wait_for_shim_exit` polls /proc.
            self._pidfd = -1
        if self._is_shim_alive(self.started):
            self._watching = True
            return True
        self.close()
        return False

    async def _wait_for_shim_exit(self) -> None:
        loop = asyncio.get_running_loop()
        if self._pidfd >= 0:
            future: asyncio.Future[None] = loop.create_future()
            fd = self._pidfd
            loop.add_reader(fd, _resolve_future, future)
            try:
                await future
            finally:
                loop.remove_reader(fd)
        else:
            while self.started is not None and self._is_shim_alive(self.started):
                await asyncio.sleep(POLL_S)
        self.close()

    def _lock_is_free(self) -> bool:
        if (self.control / "lock").is_symlink():
            started = self._read_started_json()
            return started is None or not self._is_shim_alive(started)
        try:
            fd = os.open(self.control / "lock", os.O_RDWR)
        except FileNotFoundError:
            return True
        try:
            fcntl.flock(fd, fcntl.LOCK_SH | fcntl.LOCK_NB)
        except BlockingIOError:
            return False
        finally:
            os.close(fd)
        return True

    def _record_exit_of_dead_shim(self) -> Exit | None:
        """Determine the outcome of a run whose shim (parent process) left no exit.json. Return None if the caller must check again.

        If the command was started, its remaining processes are killed. If not, "never started" is written to exit.json, which prevents a
        delayed shim from starting the command. Raises OSError if that file cannot be written.
        """
        self.control.mkdir(parents=True, exist_ok=True, mode=0o700)
        if (self.control / "lock").is_symlink():
            (self.control / "lock").unlink()
        fd = os.open(self.control / "lock", os.O_RDWR | os.O_CREAT, 0o600)
        try:
            try:
                fcntl.flock(fd, fcntl.LOCK_EX | fcntl.LOCK_NB)
            except BlockingIOError:  # A shim has just taken the lock and is starting the command.
                return None
            started = self._read_started_json()
            # Getting the lock does not prove that the shim (the command's parent) is dead, because its lock file may have been deleted.
            # Check /proc as well. A live shim will still write exit.json itself.
            if restore_files_if_shim_alive(self.control) or (started is not None and self._is_shim_alive(started)):
                return None
            if self._layout is not None and restore_files_if_moved_shim_alive(self._layout, self.control):
                return None
            ended = self._read_exit_json()
            if ended is not None:
                return ended
            now_ms = unix_time_ms()
            if started is None:
                never = self.started is None and has_launch_or_spec_file(self.control.parent, self.control)
                result: dict[str, object] = {"error": NEVER, "error_code": NEVER_STARTED} if never else {"lost": DELETED}
                result["ended_ms"] = now_ms
                shim.write_json(str(self.control), "exit.json", result, "exit.tmp")
                return _parse_exit_json(result)
            result = {"lost": kill_orphans(started), "started_ms": started.started_ms, "ended_ms": now_ms}
            with contextlib.suppress(OSError):  # If the disk is full, the next check derives the same result from started.json.
                shim.write_json(str(self.control), "exit.json", result, "exit.tmp")
            return _parse_exit_json(result)
        finally:
            os.close(fd)

    def _read_started_json(self) -> Started | None:
        """Return the contents of started.json, or None if it is missing. Raises OSError if it may exist but cannot be read."""
        try:
            body = read_json(self.control / "started.json")
            return Started(**{name: body[name] for name in Started.__slots__})
        except FileNotFoundError:
            return None
        except (
            ValueError,
            KeyError,
            TypeError,
        ):  # The file is written atomically, so this is disk corruption, and the command may have run.
            return Started(-1, 0, shim.boot_id(), -1, 0, 0)  # The id -1 matches no process or session, so nothing is signalled.

    def _read_exit_json(self) -> Exit | None:
        try:
            return _parse_exit_json(read_json(self.control / "exit.json"))
        except FileNotFoundError:
            return None
        except OSError as error:
            if error.errno in SHORTAGE:
                raise
            return Exit(lost=f"{self.control / 'exit.json'} cannot be read: {error.strerror}", ended_ms=unix_time_ms())
        except (ValueError, TypeError, AttributeError) as error:
            return Exit(lost=f"{self.control / 'exit.json'} cannot be read: {type(error).__name__}", ended_ms=unix_time_ms())


def list_run_directories(attempt: Path) -> list[tuple[int, int, Path]]:
    """Return the run number, try number and path of each RUN-TRY subdirectory of `attempt`, oldest first."""
    matches = ((RUN_NAME.fullmatch(path.name), path) for path in attempt.glob("*-*"))
    return sorted((int(match[1]), int(match[2]), path) for match, path in matches if match)


def remove_old_runs(attempt: Path) -> None:
    """Remove the directories of a process's earlier executions, and keep the newest. Call this only while the process is not running."""
    trash = attempt / "removed"
    try:
        shutil.rmtree(trash, ignore_errors=True)  # An earlier worker may have been killed during a removal.
        for _, _, path in list_run_directories(attempt)[:-1]:
            # Rename the directory first, so that all its files disappear together. A delayed shim (launcher process) that found
            # spec.json but no exit.json would start the command again.
            shutil.rmtree(path.rename(trash))
    except OSError as error:
        log.warning("event=old_runs_not_removed directory=%s why=%s", attempt, error)


def has_launch_or_spec_file(attempt: Path, run: Path | None = None) -> bool:
    """Return whether launch.json or spec.json exists. Both files are written before a process starts.

    Callers use this when started.json is missing. A cleanup that deleted started.json would also have deleted these two older files.
    If either still exists, started.json was never written and the process never started.
    """
    return (attempt / "launch.json").exists() or (run is not None and (run / "spec.json").exists())


def _parse_exit_json(body: Json) -> Exit:
    code = body.get("exit_code")
    if code is None and body.get("signal") is not None:
        code = -int(body["signal"])
    error = str(body.get("error") or "")
    return Exit(
        code=code,
        killed=bool(body.get("killed")),
        error=error,
        error_code=str(body["error_code"] if "error_code" in body else _error_code_from_text(error)),
        lost=str(body.get("lost") or ""),
        message=str(body.get("message") or ""),
        started_ms=int(body.get("started_ms") or 0),
        ended_ms=int(body.get("ended_ms") or 0),
        cpu_s=float(body["cpu_s"]) if "cpu_s" in body else None,
        oom=str(body.get("oom") or ""),
        peak_mb=int(body.get("peak_mb") or 0),
    )


def _error_code_from_text(error: str) -> str:
    """Derive the error code from the error text. Stored by 0.1.0 or earlier: exit files without an error_code field."""
    return UNWRITABLE if error.startswith("cannot write") else NEVER_STARTED if error == NEVER else ""


def _resolve_future(future: asyncio.Future[None]) -> None:
    if not future.done():
        future.set_result(None)


def kill_orphans(started: Started) -> str:
    """Kill the processes that remain after their parent (the shim) died. Return a message that explains why the exit status is lost."""
    if started.boot_id != shim.boot_id():
        return "the host was restarted while the process was running"
    count = 0
    for _ in range(50):
        left = find_session_pids(started)
        if not left:
            break
        count = max(count, len(left))
        for pid in left:
            with contextlib.suppress(ProcessLookupError, PermissionError):
                os.kill(pid, signal.SIGKILL)
        time.sleep(0.02)
    ended = f"; killed {count} remaining processes" if count else ""
    return f"the shim (pid {started.keeper_pid}) was killed, so the exit status is unknown{ended}"


def find_session_pids(started: Started) -> list[int]:
    """Return the pids of the live processes in the command's Unix session.

    The session id equals the command's pid. The kernel does not reuse that number while the session has members.
    """
    found = []
    for entry in os.listdir("/proc"):  # noqa: PTH208 only the names are needed
        if not entry.isdigit():
            continue
        try:
            fields = shim.read_proc_stat_fields(int(entry))
        except OSError:
            continue
        if int(fields[3]) != started.pid or fields[0] in "ZX" or int(fields[19]) < started.start:
            continue
        if int(entry) == started.pid and int(fields[19]) != started.start:
            return []  # The run's session is gone, and an unrelated session has reused its id.
        found.append(int(entry))
    return found


def write_private_files(directory: Path, files: Mapping[str, str]) -> None:
    """Write text files with mode 0600. Raises OSError."""
    for name, text in files.items():
        fd = os.open(directory / name, os.O_WRONLY | os.O_CREAT | os.O_TRUNC, 0o600)
        with os.fdopen(fd, "w", encoding="utf-8", errors="surrogateescape") as file:
            file.write(text)


def delete_secret_files(attempt: Path) -> None:
    """Remove the files that are needed only to start the process, because they may contain secrets."""
    for path in (attempt / "launch.json", attempt / "spark.properties", *attempt.glob("java.options*"), *attempt.glob("*/spec.json")):
        with contextlib.suppress(OSError):
            path.unlink()
