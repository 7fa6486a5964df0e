"""Inspect and start processes on the controller."""

import hashlib
import os
import select
import signal
import socket
import subprocess
import time
import uuid
from collections.abc import Callable, Iterator, Mapping
from contextlib import suppress
from pathlib import Path
from typing import NamedTuple

from ...module_utils.probes.proc import read_stat
from .rules import Holder, Relation

POLL_S = 0.2
HAS_PROC = Path("/proc/self/stat").exists()


class Process(NamedTuple):
    """An entry of the process table. The start time distinguishes processes that had the same pid."""

    parent: int
    started: str
    zombie: bool


def boot_clock_s() -> float:
    """Return a time in seconds that also advances while the controller is suspended."""
    return time.clock_gettime(getattr(time, "CLOCK_BOOTTIME", time.CLOCK_MONOTONIC))


def controller_id() -> str:
    """Return an id of this machine and pid namespace. Two processes with the same id can look up each other's pids."""
    if HAS_PROC:
        table = Path("/proc/sys/kernel/random/boot_id").read_text() + str(Path("/proc/self/ns/pid").readlink())
    else:
        table = str(uuid.getnode())
    return hashlib.sha256((socket.gethostname() + table).encode()).hexdigest()[:16]


def read_process_info(pid: int) -> Process | None:
    """Return a process, or None if it does not exist or is hidden from this user."""
    try:
        if HAS_PROC:
            stat = read_stat(pid)
            return Process(stat.parent, str(stat.start), stat.state == "Z") if stat else None
        command = ["ps", "-o", "stat=", "-o", "ppid=", "-o", "lstart=", "-p", str(pid)]
        values = subprocess.check_output(command, text=True, env={**os.environ, "LC_ALL": "C", "TZ": "UTC"}).split()
        return Process(int(values[1]), " ".join(values[2:]), values[0].startswith("Z"))
    except OSError, IndexError, subprocess.CalledProcessError:
        return None


def is_holder_running(holder: Holder) -> bool:
    """Return whether the ansible-playbook process of a lock holder on this controller is still running."""
    if process := read_process_info(holder.pid):
        return process.started == holder.pid_started and not process.zombie
    try:
        os.kill(holder.pid, 0)
    except ProcessLookupError:
        return False
    except PermissionError:
        pass  # The process belongs to another user, and /proc is mounted with hidepid.
    return True


def lock_holder_process_relation(run: Holder, other: Holder) -> Relation:
    """Return whether the playbook process of the lock holder `other` has exited, is an ancestor of `run`, or is unrelated.

    A holder on another controller is always unrelated.
    """
    if other.controller_id != run.controller_id:
        return Relation.UNRELATED
    if not is_holder_running(other):
        return Relation.ENDED
    pid = run.pid
    while pid and pid != other.pid:
        pid = process.parent if (process := read_process_info(pid)) else 0
    return Relation.ANCESTOR if pid else Relation.UNRELATED


def fork_with_pipe(function: Callable[[int], object]) -> tuple[int, int]:
    """Call `function` in a child process that runs in a new session (setsid).

    A pipe connects the two processes. `function` receives the write end. The caller gets the child's pid and the read end.
    """
    reader, writer = os.pipe()
    if pid := os.fork():
        os.close(writer)
        return pid, reader
    try:
        os.close(reader)
        os.setsid()
        # Restore the default signal handlers. The handlers inherited from Ansible's worker process would signal the worker's process group.
        for number in (signal.SIGINT, signal.SIGTERM):
            signal.signal(number, signal.SIG_DFL)
        function(writer)
    finally:
        os._exit(0)


def redirect_inherited_fds_to_null() -> None:
    """Redirect stdin, stdout, stderr and all other inheritable file descriptors to /dev/null.

    This background process outlives ansible-playbook. If it kept a pipe open, a command such as `ansible-playbook | tee` would wait for it.
    """
    null = os.open(os.devnull, os.O_RDWR)
    for descriptor in [int(path.name) for path in Path("/dev/fd").iterdir()]:
        with suppress(OSError):
            if descriptor <= 2 or os.get_inheritable(descriptor):
                os.dup2(null, descriptor)
    os.close(null)


def run_in_parallel(calls: Mapping[str, Callable[[], str]], timeout_s: float, cancelled: Callable[[], bool]) -> Iterator[tuple[str, str]]:
    """Run each call in its own process, and yield its name with its result or error message as soon as it finishes.

    A call can hang on its connection to a frozen host. A process can then be killed, whereas a thread cannot.
    """
    running: dict[int, tuple[str, int, bytearray]] = {}
    deadline = time.monotonic() + timeout_s
    try:
        for name, call in calls.items():
            pid, reader = fork_with_pipe(lambda writer, call=call: _call_and_send_result(call, writer))  # type: ignore[misc]
            running[reader] = (name, pid, bytearray())
        while running and time.monotonic() < deadline and not cancelled():
            for reader in select.select(list(running), [], [], POLL_S)[0]:
                name, pid, output = running[reader]
                if chunk := os.read(reader, 65536):
                    output += chunk
                    continue
                del running[reader]
                os.close(reader)
                os.waitpid(pid, 0)
                yield name, output.decode(errors="replace")
        for name, _pid, _output in running.values():
            yield name, f"no response within {timeout_s:.0f} s"
    finally:
        for reader, (_name, pid, _output) in running.items():
            # Kill both the child and its process group. The group does not exist until the child has called setsid.
            for kill in (os.kill, os.killpg):
                with suppress(OSError):
                    kill(pid, signal.SIGKILL)
            os.close(reader)
            os.waitpid(pid, 0)


def _call_and_send_result(call: Callable[[], str], writer: int) -> None:
    try:
        result = call()
    except Exception as error:
        result = str(error)
    with os.fdopen(writer, "w", errors="replace") as pipe:
        pipe.write(result)
