"""The launcher, which runs as root and starts one command under a job account, with an optional memory limit and CPU weight.

Usage: `python -I -S launcher.py WORKER_ACCOUNT JOBS_GROUP`. systemd starts one unit for each connection, and passes the connection as
stdin. The launcher imports only the standard library, and only at startup, so an upgrade can remove its files while it runs.

Only WORKER_ACCOUNT may connect. The command's account must be in JOBS_GROUP, and must have neither uid 0 nor gid 0. The paths in a request
are used only after the privileges are dropped.

The client sends one line of JSON, with the descriptors for stdout and stderr: {account, cores, memory_mb, files, argv, environment,
directory}, and optionally {umask, ulimits}. The empty request {} is a probe. After the first response, each byte from the client is a
signal for all of the command's processes. If the client closes its side, they are killed. The client merges the responses (JSON lines):

  {error, host}             The command did not start. `host` is true if no command could start on this host.
  {pid, cgroup, main_only}  The command started. `pid` is the launcher's, and `cgroup` is the command's, or null without a limit.
                            `main_only` is the byte that sends SIGTERM to the command without its descendants.
  {code}                    The command exited. A negative code is a signal number. Other processes may remain.
  {cpu_s, oom, peak_mb}     All processes exited. After an OOM kill, `oom` is "limit" or "host", depending on which memory ran out.
"""

# This module avoids pathlib, because importing it would delay every launch.
# ruff: noqa: PTH102, PTH110, PTH123, PTH208

from __future__ import annotations

import contextlib
import ctypes
import grp
import json
import os
import pwd
import resource
import select
import signal
import socket
import struct
import sys

TYPE_CHECKING = False
if TYPE_CHECKING:
    from typing import Any, NoReturn

#: A tmpfs that only this unit can see.
PRIVATE_DIRECTORY = "/run/spark-job"
CGROUPS = "/sys/fs/cgroup"
REQUEST_BYTES, REQUEST_TIMEOUT_S = 8 * 2**20, 30.0
SIGNALS = (signal.SIGTERM, signal.SIGCONT, signal.SIGKILL)
MAIN_ONLY = 128 + signal.SIGTERM
KILL_ROUNDS = 250
PR_SET_CHILD_SUBREAPER = 36


class HostError(Exception):
    """An error that would also prevent any other command from starting."""


def read_file(path: str) -> str:
    """Return the contents of a file in /proc or in the cgroup file system."""
    with open(path, encoding="utf-8", errors="replace") as file:
        return file.read()


def write_file(path: str, value: object) -> None:
    """Write a value to a file."""
    with open(path, "w", encoding="utf-8", errors="surrogateescape") as file:
        file.write(str(value))


def read_cgroup_counters(path: str) -> dict[str, int]:
    """Return the contents of a cgroup file that has a name and a number on each line."""
    return {name: int(value) for name, value in map(str.split, read_file(path).splitlines())}


def read_cgroup_usage(cgroup: str) -> tuple[int, float | None]:
    """Return a cgroup's memory in bytes, without the file cache, and its CPU seconds (None on cgroup v1). This needs no privileges."""
    memory = read_cgroup_counters(f"{cgroup}/memory.stat")
    if "rss" in memory:
        return memory["rss"] + memory["shmem"], None
    return memory["anon"] + memory["shmem"], read_cgroup_counters(f"{cgroup}/cpu.stat")["usage_usec"] / 1e6


class Limits:
    """The memory limit and CPU weight of the command. The limit is on a child of the unit's cgroup, so the launcher survives an OOM."""

    def __init__(self, memory_mb: int, cores: int) -> None:
        """Create the child cgroup. Raises OSError or KeyError if systemd did not delegate the controllers."""
        own = dict(line.split(":", 2)[1:] for line in read_file("/proc/self/cgroup").splitlines())
        self.memory_mb, self.v2 = memory_mb, os.path.exists(f"{CGROUPS}/cgroup.controllers")
        self.oom_events: list[int] = []
        if self.v2:
            unit = CGROUPS + own[""]
            self.job = f"{unit}/job"
            self.weight = (f"{unit}/cpu.weight", min(100 * cores, 10000))
            os.mkdir(f"{unit}/launcher")  # A cgroup that passes a controller to its children must have no processes.
            write_file(f"{unit}/launcher/cgroup.procs", 0)
            write_file(f"{unit}/cgroup.subtree_control", "+memory")
            settings = {"max": f"{memory_mb}M", "oom.group": 1}
        else:
            unit = own["name=systemd"]
            self.job = f"{CGROUPS}/memory{unit}/job"
            self.weight = (f"{CGROUPS}/cpu{unit}/cpu.shares", 1024 * cores)
            settings = {"limit_in_bytes": f"{memory_mb}M", "swappiness": 0}
        os.mkdir(self.job)
        for name, value in settings.items():
            write_file(f"{self.job}/memory.{name}", value)
        if os.path.exists(swap := f"{self.job}/memory.{'swap.max' if self.v2 else 'memsw.limit_in_bytes'}"):
            write_file(swap, 0 if self.v2 else f"{memory_mb}M")
        self.events = f"{self.job}/memory.{'events' if self.v2 else 'oom_control'}"
        if not self.v2:  # cgroup v1 reports that the limit was reached only through an eventfd.
            self.oom_events.append(os.eventfd(0))
            write_file(f"{self.job}/cgroup.event_control", f"{self.oom_events[0]} {os.open(self.events, os.O_RDONLY)}")
        write_file(*self.weight)

    def peak_memory_mb(self) -> int:
        """Return the peak memory, with the file cache, or 0 if it is unknown. cgroup v2 has this value only since Linux 5.19."""
        peak = f"{self.job}/memory.{'peak' if self.v2 else 'max_usage_in_bytes'}"
        return round(int(read_file(peak)) / 2**20) if os.path.exists(peak) else 0

    def oom_kill_cause(self) -> str:
        """Return "limit" or "host" if the kernel killed a process for lack of memory, and otherwise ""."""
        try:
            events = read_cgroup_counters(self.events)
        except OSError:  # systemd has withdrawn the controller.
            return ""
        if not events.get("oom_kill"):
            return ""
        # The eventfd of cgroup v1 also reports an OOM of a parent cgroup.
        notified = select.select(self.oom_events, [], [], 0)[0] and self.peak_memory_mb() >= self.memory_mb
        return "limit" if events.get("oom") or notified else "host"


def receive_request(link: socket.socket, worker: str) -> tuple[dict[str, Any], list[int]]:
    """Check the peer, and return its request and the descriptors that came with it."""
    _, uid, _ = struct.unpack("iII", link.getsockopt(socket.SOL_SOCKET, socket.SO_PEERCRED, 12))
    if uid != pwd.getpwnam(worker).pw_uid:
        raise HostError(f"the launcher accepts requests only from the account {worker}, and not from uid {uid}")
    link.settimeout(REQUEST_TIMEOUT_S)
    data, fds, _, _ = socket.recv_fds(link, 2**16, 2)
    while not data.endswith(b"\n"):
        if not (more := link.recv(2**16)) or len(data := data + more) > REQUEST_BYTES:
            raise ValueError(f"the request is incomplete or longer than {REQUEST_BYTES} bytes")
    return dict(json.loads(data)), fds


def validate_job_account(name: str, group: str) -> tuple[pwd.struct_passwd, list[int]]:
    """Return an account and its group ids. Raises ValueError if the account may not run commands."""
    try:
        account, required = pwd.getpwnam(name), grp.getgrnam(group).gr_gid
    except KeyError:
        raise ValueError(f"the account {name} or the group {group} does not exist on this host; run site.yml") from None
    groups = os.getgrouplist(account.pw_name, account.pw_gid)
    if account.pw_uid == 0 or 0 in groups or required not in groups:
        raise ValueError(f"the account {name} may not run jobs; it must be in the group {group}, and must not have uid 0 or gid 0")
    return account, groups


def drop_privileges(account: pwd.struct_passwd, groups: list[int]) -> None:
    """Give the private directory to the account, and drop all privileges for good."""
    os.chown(PRIVATE_DIRECTORY, account.pw_uid, account.pw_gid)
    os.setgroups(groups)
    os.setresgid(account.pw_gid, account.pw_gid, account.pw_gid)
    os.setresuid(account.pw_uid, account.pw_uid, account.pw_uid)


def exec_command(request: dict[str, Any], account: pwd.struct_passwd, fds: list[int], umask: int) -> NoReturn:
    """Replace this unprivileged process with the command."""
    os.setsid()
    out, err = fds
    for target, fd in enumerate((os.open(os.devnull, os.O_RDONLY), out, err)):
        os.dup2(fd, target)
        os.close(fd)
    for number in (signal.SIGPIPE, signal.SIGXFSZ):  # Python ignores these signals, and the command would inherit that.
        signal.signal(number, signal.SIG_DFL)
    os.umask(0o077)
    for name, text in request["files"].items():
        write_file(f"{PRIVATE_DIRECTORY}/{name}", text)
    os.umask(umask if request.get("umask") is None else request["umask"])
    os.chdir(request["directory"])
    environment = {"USER": account.pw_name, "LOGNAME": account.pw_name, "HOME": account.pw_dir} | request["environment"]
    for kind, wanted in request.get("ulimits", {}).items():
        most = resource.getrlimit(int(kind))[1]
        soft, hard = (min(value, most, key=lambda limit: limit % 2**64) for value in wanted)  # RLIM_INFINITY can be -1.
        resource.setrlimit(int(kind), (soft, hard))
    try:
        os.execvpe(request["argv"][0], request["argv"], environment)  # noqa: S606 no shell is needed
    except OSError as error:
        raise ValueError(f"cannot run {request['argv'][0]}: {error.strerror}") from None


def parent_pid_and_start_time(pid: int) -> tuple[int, int]:
    """Return a process's parent and its start time, or (0, 0) if the process is gone."""
    with contextlib.suppress(OSError, IndexError):
        fields = read_file(f"/proc/{pid}/stat").rpartition(")")[2].split()
        return int(fields[1]), int(fields[19])
    return 0, 0


def signal_descendants(number: int) -> None:
    """Signal all descendants. The launcher is a subreaper, so they include detached processes."""
    children: dict[int, list[tuple[int, int]]] = {}
    for pid in map(int, filter(str.isdigit, os.listdir("/proc"))):
        parent, start = parent_pid_and_start_time(pid)
        children.setdefault(parent, []).append((pid, start))
    pending = children.pop(os.getpid(), [])
    for pid, start in pending:
        # A job can prolong the scan until another user's process reuses a pid, and the launcher may signal any process.
        current = parent_pid_and_start_time(pid)[1]
        pending += children.pop(pid, []) if current in (start, 0) else []
        if current == start:
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, number)


def send_response(link: socket.socket, **fields: object) -> None:
    """Send a response, unless the client is gone."""
    with contextlib.suppress(OSError):
        link.sendall(json.dumps(fields).encode() + b"\n")


def supervise_command(link: socket.socket, pid: int, limits: Limits | None) -> None:
    """Reap processes and pass on signals until no process is left, or until KILL_ROUNDS rounds after the client is gone.

    A process that keeps forking can evade `signal_descendants`. The launcher must then exit, so that systemd kills the unit's cgroup.
    """
    wakeup, wakeup_write = os.pipe2(os.O_NONBLOCK)
    signal.set_wakeup_fd(wakeup_write, warn_on_full_buffer=False)
    signal.signal(signal.SIGCHLD, lambda *_: None)
    watched, interval_s, rounds = [wakeup, link.fileno(), *(limits.oom_events if limits else ())], 1.0, 0
    while (rounds := rounds + (link.fileno() not in watched)) < KILL_ROUNDS:
        try:
            while (exited := os.waitpid(-1, os.WNOHANG))[0]:
                if exited[0] == pid:
                    send_response(link, code=os.waitstatus_to_exitcode(exited[1]))
                    pid = 0  # Another process can now get this id.
        except ChildProcessError:
            return
        if limits:
            with contextlib.suppress(OSError):  # The job must continue if systemd withdraws the controller.
                write_file(
                    *limits.weight
                )  # `systemctl daemon-reload` resets the weight, which only has an effect on the unit's own cgroup.
        if link.fileno() not in watched or (limits and limits.oom_kill_cause()):  # cgroup v1 has no memory.oom.group.
            signal_descendants(signal.SIGKILL)
        for fd in select.select(watched, [], [], interval_s)[0]:
            data = b""
            with contextlib.suppress(OSError):
                data = os.read(fd, 64) if fd in (wakeup, link.fileno()) else b""
            if not data:
                watched.remove(fd)
                interval_s = 0.02  # The client is gone, or the kernel is about to kill a process.
            elif fd != wakeup:
                if pid and MAIN_ONLY in data:
                    os.kill(pid, signal.SIGTERM)
                for number in filter(SIGNALS.__contains__, data):
                    signal_descendants(number)


def launch_command(link: socket.socket, worker: str, group: str) -> tuple[int, Limits | None] | None:
    """Start the requested command, and return its pid and limits. Return None for a probe."""
    request, fds = receive_request(link, worker)
    if not request:
        return None
    account, groups = validate_job_account(request["account"] or worker, group)
    memory_mb, cores = int(request["memory_mb"]), max(1, int(request["cores"]))
    umask = os.umask(0o022)  # The worker must be able to read the cgroup.
    try:
        limits = Limits(memory_mb, cores) if memory_mb > 0 else None
    except (OSError, KeyError) as error:
        raise HostError(f"the launcher cannot enforce limits on this host ({error}); run site.yml, which checks the cgroups") from None
    ctypes.CDLL(None).prctl(PR_SET_CHILD_SUBREAPER, ctypes.c_ulong(1), 0, 0, 0)
    errors, errors_write = os.pipe()
    if (pid := os.fork()) == 0:
        try:
            if limits:
                write_file(f"{limits.job}/cgroup.procs", 0)
            drop_privileges(account, groups)
            exec_command(request, account, fds, umask)
        except BaseException as error:
            os.write(errors_write, str(error).encode(errors="replace")[:900] or b"the command did not start")
        finally:
            os._exit(127)
    for fd in (errors_write, *fds):
        os.close(fd)
    # A successful exec closes the pipe. The client may give up first, for example if the directory is on a hanging file system.
    while not (ready := select.select([errors, link.fileno()], [], [], 0.1)[0]):
        with contextlib.suppress(ChildProcessError):  # waitid fails if the child has just exited.
            if os.waitid(os.P_PID, pid, os.WSTOPPED | os.WNOHANG):  # Another job of the account suspended the child to delay the client.
                break
    if errors in ready and (why := os.read(errors, 1000)):
        raise ValueError(why.decode(errors="replace"))
    return pid, limits


def serve_connection(link: socket.socket, worker: str, group: str) -> None:
    """Serve one connection. If the launcher itself fails, systemd kills the unit's remaining processes."""
    try:
        pid, limits = launch_command(link, worker, group) or (0, None)
    except (HostError, OSError, ValueError, KeyError, TypeError) as error:
        send_response(link, error=str(error), host=isinstance(error, HostError | OSError))
        return
    send_response(link, pid=os.getpid(), cgroup=limits and limits.job, main_only=MAIN_ONLY)
    if pid:
        supervise_command(link, pid, limits)
        cpu_s = sum(os.times()[2:4])
        with contextlib.suppress(OSError):
            cpu_s = (limits and read_cgroup_usage(limits.job)[1]) or cpu_s
        send_response(link, cpu_s=cpu_s, oom=limits and limits.oom_kill_cause(), peak_mb=limits and limits.peak_memory_mb())


if __name__ == "__main__":
    serve_connection(socket.socket(fileno=0), *sys.argv[1:])
