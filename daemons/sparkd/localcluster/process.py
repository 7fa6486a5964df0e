"""Process supervision for `sparkd up`. A thread monitors each child process and restarts it if it exits unexpectedly.

All processes of a cluster, including drivers, inherit a marker environment variable, so that they can be found and killed at shutdown. When
run as a program, this module is the guard process: it waits for its parent to exit for any reason, then kills all marked processes.
"""

from __future__ import annotations

import contextlib
import os
import signal
import subprocess
import sys
import threading
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from pathlib import Path

from sparkd.processes import shim

#: Name of the marker variable. It starts with SPARK_ so that workers pass it on to drivers and executors.
MARK = "SPARK_LOCAL_CLUSTER"
#: Initial and maximum restart delay in seconds. The delay doubles each time a process exits within STEADY_S of starting.
RESTART_DELAY_S = (0.3, 5.0)
STEADY_S = 10.0
MISCONFIGURED = 2


def are_all_threads_stopped(pid: int) -> bool:
    """Return whether all threads of a process are stopped. SIGSTOP takes effect thread by thread, which is slow on a busy machine."""
    try:
        return all(shim.read_proc_stat_fields(int(thread.name))[0] in "TtZX" for thread in Path(f"/proc/{pid}/task").iterdir())
    except OSError:  # A thread or the whole process exited during the scan.
        return not Path(f"/proc/{pid}").exists()


class Child:
    """A supervised child process. The monitor thread calls on_death(child, exit code) after each exit, before any restart."""

    def __init__(
        self,
        name: str,
        command: Sequence[str],
        directory: Path,
        environ: Mapping[str, str],
        told: Callable[[str], None],
        on_death: Callable[[Child, int], None] | None = None,
        on_start: Callable[[Child], None] | None = None,
    ) -> None:
        self.name = name
        self.command = list(command)
        self.directory = directory
        self.log = directory / f"{name}.log"
        self.starts = 0
        self.short_lives = 0  # Number of consecutive exits within STEADY_S of starting.
        self.refused = False  # True if the process rejected its configuration (exit code 2). It is then not restarted.
        self._environ = dict(environ)
        self._report = told
        self._on_death = on_death
        self._on_start = on_start
        self._process: subprocess.Popen[bytes] | None = None
        self._watch: threading.Thread | None = None
        self._wanted = threading.Event()
        self._lock = threading.RLock()

    @property
    def pid(self) -> int:
        """The PID of the running process, or 0 if it is not running."""
        process = self._process
        return process.pid if process is not None and process.returncode is None else 0

    @property
    def running(self) -> bool:
        """Whether the process exists. A suspended process counts as running."""
        return self.pid != 0

    def start(self) -> None:
        """Start the process and its monitor thread, without waiting for the process to become ready. Raises OSError."""
        with self._lock:
            if self._wanted.is_set():
                return
            self._wanted.set()
            self.refused = False
            try:
                self._spawn()
            except OSError:
                self._wanted.clear()
                raise
            self._watch = threading.Thread(target=self._monitor_and_restart, name=f"watch-{self.name}", daemon=True)
            self._watch.start()

    def _spawn(self) -> None:
        with self.log.open("ab") as log:
            # Start the child in its own process session (setsid). Ctrl-C then reaches only the parent, which stops the children in order.
            self._process = subprocess.Popen(
                self.command,
                cwd=self.directory,
                env=self._environ,
                stdin=subprocess.DEVNULL,
                stdout=log,
                stderr=log,
                start_new_session=True,
            )
        self.starts += 1
        if self._on_start:
            self._on_start(self)

    def _monitor_and_restart(self) -> None:
        delay, last = RESTART_DELAY_S
        pause = delay
        while True:
            process, began = self._process, time.monotonic()
            assert process is not None  # noqa: S101 for mypy
            code = process.wait()
            if self._on_death:
                self._on_death(self, code)
            with self._lock:
                if not self._wanted.is_set():
                    return
            if code == MISCONFIGURED:
                self.refused = True
                self._wanted.clear()
                return
            self._report(f"{self.name} exited ({_describe_exit(code)}); restarting it")
            steady = time.monotonic() - began > STEADY_S
            self.short_lives = 0 if steady else self.short_lives + 1
            pause = delay if steady else min(last, pause * 2)
            time.sleep(pause)
            with self._lock:
                if not self._wanted.is_set():
                    return
                try:
                    self._spawn()
                except OSError as error:
                    self._report(f"{self.name} cannot be started: {error}")
                    self._wanted.clear()
                    return

    def send_signal(self, number: int) -> None:
        """Send a signal. Raises ProcessLookupError when the process does not run."""
        with self._lock:
            if not self.pid:
                raise ProcessLookupError(f"{self.name} is not running")
            os.kill(self.pid, number)

    def pause(self) -> None:
        """Send SIGSTOP and wait up to 5 s until all threads have stopped. Raises ProcessLookupError if the process is not running."""
        self.send_signal(signal.SIGSTOP)
        end = time.monotonic() + 5.0
        while not are_all_threads_stopped(self.pid) and time.monotonic() < end:
            time.sleep(0.002)

    def kill(self, restart: bool = True) -> None:
        """Send SIGKILL. If `restart` is true, the process is restarted as after a crash."""
        with self._lock:
            if not restart:
                self._wanted.clear()
            if self.pid:
                os.kill(self.pid, signal.SIGKILL)
        if not restart:
            self.wait(10.0)

    def terminate(self) -> None:
        """Send SIGTERM and disable restarts, without waiting for the process to exit."""
        with self._lock:
            self._wanted.clear()
            if self.pid:
                with contextlib.suppress(ProcessLookupError):  # The process may have just exited.
                    os.kill(self.pid, signal.SIGTERM)
                    os.kill(self.pid, signal.SIGCONT)  # A suspended process handles SIGTERM only after it resumes.

    def wait(self, timeout_s: float) -> bool:
        """Wait until the process has exited permanently and its on_death callback has finished. Return False on timeout."""
        watch = self._watch
        if watch is None:
            return True
        watch.join(max(0.0, timeout_s))
        return not watch.is_alive()

    def stop(self, timeout_s: float = 15.0) -> bool:
        """Send SIGTERM, then SIGKILL after `timeout_s`. Return True if SIGTERM was sufficient."""
        self.terminate()
        if self.wait(timeout_s):
            return True
        self.kill(restart=False)
        return False

    def read_log_tail(self, lines: int = 5) -> str:
        """Return the last lines of the process's log."""
        try:
            return "\n".join(self.log.read_text(errors="replace").splitlines()[-lines:])
        except OSError:
            return ""


def _describe_exit(code: int) -> str:
    if code >= 0:
        return f"exit code {code}"
    try:
        return signal.Signals(-code).name
    except ValueError:
        return f"signal {-code}"


def find_cluster_pids(mark: str) -> Iterator[int]:
    """Yield the PIDs of the processes whose environment variable MARK has the value `mark`, except this process."""
    wanted = f"{MARK}={mark}".encode()
    for entry in Path("/proc").iterdir():
        if not entry.name.isdigit() or int(entry.name) == os.getpid():
            continue
        try:
            if wanted in (entry / "environ").read_bytes().split(b"\0"):
                yield int(entry.name)
        except OSError:
            continue  # The process has exited or belongs to another user.


def kill_cluster_processes(mark: str, limit_s: float = 5.0) -> int:
    """Kill all processes whose environment variable MARK has the value `mark`, and return their number.

    SIGKILL is sent repeatedly until no such process remains or `limit_s` has passed.
    """
    ended: set[int] = set()
    end = time.monotonic() + limit_s
    while time.monotonic() < end:
        found = list(find_cluster_pids(mark))
        if not found:
            break
        for pid in found:
            ended.add(pid)
            try:
                os.kill(pid, signal.SIGKILL)
            except ProcessLookupError:
                continue
        time.sleep(0.02)
    return len(ended)


def start_cleanup_guard(mark: str) -> subprocess.Popen[bytes]:
    """Start a guard process, which kills the cluster's processes when this process exits or closes the guard's stdin.

    The cluster's processes are those whose environment variable MARK has the value `mark`.
    """
    environ = {name: value for name, value in os.environ.items() if name != MARK}
    return subprocess.Popen(
        [sys.executable, "-m", __name__, mark],
        env=environ,
        stdin=subprocess.PIPE,
        stdout=subprocess.DEVNULL,
        stderr=subprocess.DEVNULL,
        start_new_session=True,
    )


if __name__ == "__main__":
    sys.stdin.buffer.read()  # This returns when the parent closes the pipe or exits.
    kill_cluster_processes(sys.argv[1])
