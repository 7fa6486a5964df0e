"""The shim, which runs one command on behalf of a worker so that the command survives a worker crash, restart or upgrade.

Usage: `python -I -S keeper.py SPEC`. If SPEC is "-", the shim reads the path from stdin and exits if stdin is empty (prefork.py). The shim
may import only the standard library, verifier.py and result_sync.py.

The shim detaches (double fork, new session), starts the command in its own session and working directory, and copies the output to rotated
log files. It writes these files to its control directory, which is the directory that contains SPEC:

  lock          Held with flock for the shim's lifetime.
  started.json  {pid, start, boot_id, keeper_pid, keeper_start, started_ms}, made durable BEFORE the command runs. `start` is field 22 of
                /proc/PID/stat. If this file is missing, the command has not run. If exit.json also exists, it never will.
  exit.json     {exit_code | signal, killed, error, error_code, message, started_ms, ended_ms, cpu_s}, written durably and exactly once.
                Its disk space is reserved before the start, so that a full disk cannot lose it. `error` explains why the command could not
                run. For `error_code`, see UNWRITABLE.

If a log cannot be written, the shim drops the output and keeps the command running. It records the loss in the file .NAME.errno beside the
log, whose disk space is also reserved.

If SPEC sets "worker_url", the shim acts as Spark's Worker for the command. It replaces {{WORKER_URL}} in argv with a loopback address that
verifier.py serves, so an executor does not notice a worker restart. If SPEC also sets "authenticated", the address accepts no
connections (see verifier.py).

If SPEC sets "unit", the launcher (launcher.py) starts the command in a systemd unit and signals its processes. started.json then has the
pid -1, unit.json has the launcher's {pid, cgroup}, and exit.json may also have {lost, oom, peak_mb}.

On SIGTERM, the shim sends SIGTERM to the command and all its descendants, and SIGKILL after `terminate_timeout_s`. It also terminates any
descendants that remain when the command exits (PR_SET_CHILD_SUBREAPER), so no process is left untracked. If the shim dies, the kernel kills
the command (PR_SET_PDEATHSIG), and the worker kills the descendants.

If SPEC sets "main_first", the descendants get SIGTERM only after the command has exited. A PySpark program can then still use its JVM.
If such a command exits by itself, its JVM gets time for the shutdown hooks, which finish the event log.

If SPEC sets "disconnect_timeout", a thread kills the command when the worker has had no leader for that long (see contact.py). Like all
of the shim's threads, it starts after the last fork. Neither a frozen worker nor a blocked write to a log can delay it.

If SPEC sets "results", the shim flushes that directory and the logs before it records a successful exit. If the flush fails, exit.json has
{lost} and no exit code, which workers of all releases treat as a failure. Neither SIGTERM nor the disconnect timeout interrupts the flush.
"""

# This module avoids pathlib and contextlib, because importing them would add 2 MB to every shim.
# ruff: noqa: PTH100, PTH103, PTH104, PTH108, PTH110, PTH118, PTH119, PTH120, PTH123, PTH208, SIM105

from __future__ import annotations

import _thread
import ctypes
import errno
import fcntl
import json
import os
import select
import signal
import sys
import time

TYPE_CHECKING = False  # Importing typing would add to the memory of every shim.
if TYPE_CHECKING:
    from typing import Any, BinaryIO

Spec = dict[str, "Any"]  # The contents of spec.json, which runs.py writes.

#: A marker on the command line of every shim process. Workers find running shims by searching /proc for it.
#: Stored by 0.7.0 or earlier: this text, on the command lines of shims that are still running. Do not change it.
KNOWN_AS = "keeper.py"
#: The error_code of a run that could not start because of a disk write error or an unavailable launcher. Another host may run it.
UNWRITABLE = "unwritable"
#: The value of "lost" in exit.json after a disconnect timeout.
DISCONNECTED = "killed because the worker had no contact with a leader"
#: The value of "lost" in exit.json after a failed flush.
NOT_SYNCED = "the program succeeded, but its files could not be flushed to disk (%s); check the worker's disk and run the job again"
SYNC_ERROR_LENGTH = 300  # The error contains a path that the job chose, and exit.json must fit into RESERVED.
WRITABLE_BY_OTHERS = 0o002
CONTACT_POLL_S = 0.25  # Interval between checks of a disconnect timeout.
PR_SET_PDEATHSIG = 1
PR_SET_CHILD_SUBREAPER = 36
CHUNK = 64 * 1024  # Read size in bytes, equal to the capacity of a pipe.
LAST_READS = 256  # Maximum reads of a pipe after the command has exited. A process outside the command may keep writing to the pipe.
LEFTOVER_S = 2.0  # Maximum time from SIGTERM to SIGKILL for descendants that outlive the command.
JVM_EXIT_S = 3.0  # Delay of SIGTERM for a Python driver's descendants. The JVM exits by itself, and its shutdown hooks run commands.
SHUTDOWN_HOOKS_S = 35.0  # Minimum time from SIGTERM to SIGKILL for a Python driver's descendants. Hadoop allows a JVM's hook 30 s.
UNKILLABLE_S = 5.0  # Processes that survive SIGKILL this long are stuck in the kernel. They are listed in the exit message.
KILL_INTERVAL_S = 0.1  # SIGKILL is repeated at this interval while processes remain.
LAUNCHER_TIMEOUT_S = 25.0  # Timeout for the launcher's first response. The worker waits 30 s for the shim's (prefork.py).
DELETING_S = 1.0  # Delay before a deleted log file is recreated, so that a running `rm -r` can finish.
RESERVED = 4096  # Bytes reserved for exit.json (one disk block).
ERRNO_SUFFIX = ".errno"
NOTICE = b"\n[sparkd: output was lost here, the file could not be written: %s]\n"


def rotation_offset_file_path(log: str) -> str:
    """Return the path of a log's anchor file."""
    return os.path.join(os.path.dirname(log), f".{os.path.basename(log)}.anchor")


def read_rotation_offset(log: str) -> tuple[int, int]:
    """Return the inode of the log's most recently rotated file, and the offset in the whole output at which that file ends.

    The anchor keeps offsets stable after rotation has deleted the start of the output. A log that was never rotated has the anchor (0, 0).
    """
    try:
        fd = os.open(rotation_offset_file_path(log), os.O_RDONLY | os.O_NOFOLLOW | os.O_NONBLOCK)
        try:
            inode, end = map(int, os.read(fd, 64).split())
        finally:
            os.close(fd)
    except (OSError, ValueError):
        return 0, 0
    return inode, max(0, end)


def write_errno_file_path(log: str) -> str:
    """Return the path of the file whose only byte is the result of `read_write_errno`."""
    return os.path.join(os.path.dirname(log), f".{os.path.basename(log)}{ERRNO_SUFFIX}")


def read_write_errno(log: str) -> int:
    """Return the number of the error because of which a log has lost output, or 0 if no loss is recorded. Raises OSError."""
    try:
        fd = os.open(write_errno_file_path(log), os.O_RDONLY | os.O_NOFOLLOW | os.O_NONBLOCK)
    except FileNotFoundError:
        return 0
    try:
        return int.from_bytes(os.read(fd, 1))
    finally:
        os.close(fd)


class Log:
    """A size-limited log file, rotated to FILE.1 (newest) through FILE.`keep`. Output that cannot be written is dropped."""

    def __init__(self, path: str, limit: int, keep: int, interval_s: int = 0) -> None:
        """Open the file for appending. If `interval_s` is set, also rotate at each multiple of it in Unix time. Raises OSError."""
        self.path, self.limit, self.keep = path, max(limit, 1), keep
        self.interval_s = interval_s
        self.until_s = self._next_rotation_time()
        self.write_errno = 0  # The error of the last write, or 0 if that write succeeded.
        self.is_loss_recorded = False
        self.deleted_s = 0.0  # Monotonic time at which the file was first found deleted, or 0.
        self.fd = -1
        self._open_log_file()
        with self._open_errno_file() as file:
            os.posix_fallocate(file.fileno(), 0, 1)  # This keeps a loss that an earlier run has recorded.

    def _open_errno_file(self) -> BinaryIO:
        flags = os.O_WRONLY | os.O_CREAT | os.O_NOFOLLOW | os.O_NONBLOCK
        return os.fdopen(os.open(write_errno_file_path(self.path), flags, 0o644), "wb")

    def record_loss(self) -> None:
        """Record that output was dropped, if any was. The write uses reserved space, so it succeeds on a full disk. Raises OSError."""
        if self.write_errno and not self.is_loss_recorded:
            with self._open_errno_file() as file:
                file.write(bytes([self.write_errno]))
            self.is_loss_recorded = True

    def _open_log_file(self) -> None:
        os.makedirs(os.path.dirname(self.path), exist_ok=True)
        # Use O_NOFOLLOW, because the command can write to this directory and could replace the log with a symlink.
        flags = os.O_WRONLY | os.O_CREAT | os.O_APPEND | os.O_NOFOLLOW | os.O_NONBLOCK
        self.fd = os.open(self.path, flags, 0o644)
        self.size = os.fstat(self.fd).st_size

    def _rotate_log(self) -> None:
        previous, self.fd = self.fd, -1
        try:
            self._write_rotation_offset(os.fstat(previous).st_ino)
            for number in range(self.keep, 0, -1):
                older = self.path if number == 1 else f"{self.path}.{number - 1}"
                try:
                    os.rename(older, f"{self.path}.{number}")
                except FileNotFoundError:
                    pass
            if self.keep <= 0:
                os.unlink(self.path)
            self._open_log_file()
        finally:
            os.close(previous)  # Close it last, so that the new file cannot reuse the inode number in the anchor.

    def _write_rotation_offset(self, inode: int) -> None:
        """Record the offset at which the current file ends (see `read_rotation_offset`).

        Errors are ignored, because rotation frees disk space.
        """
        anchored, end = read_rotation_offset(self.path)
        for number in range(self.keep + 1):
            try:
                status = os.lstat(f"{self.path}.{number}" if number else self.path)
            except OSError:
                continue
            if status.st_ino == anchored:
                break
            end += status.st_size
        path = rotation_offset_file_path(self.path)
        try:
            fd = os.open(f"{path}.tmp", os.O_WRONLY | os.O_CREAT | os.O_TRUNC | os.O_NOFOLLOW | os.O_NONBLOCK, 0o644)
            with os.fdopen(fd, "w", encoding="ascii") as file:
                file.write(f"{inode} {end}\n")
            os.rename(f"{path}.tmp", path)
        except OSError:
            pass

    def _next_rotation_time(self) -> float:
        """Return the Unix time of the next time-based rotation."""
        return (time.time() // self.interval_s + 1) * self.interval_s if self.interval_s else float("inf")

    def _close_deleted_log_after_delay(self) -> None:
        """Handle a log file that was deleted while open. After DELETING_S seconds, close it so that `write` creates a new file."""
        self.deleted_s = self.deleted_s or time.monotonic()
        if time.monotonic() - self.deleted_s >= DELETING_S:
            self.deleted_s = 0.0
            os.close(self.fd)
            self.fd = -1

    def append_to_log(self, data: bytes) -> None:
        """Append output. Never raises."""
        try:
            if self.fd >= 0 and os.fstat(self.fd).st_nlink == 0:
                self._close_deleted_log_after_delay()
            if self.fd < 0:
                self._open_log_file()
            if self.until_s < float("inf") and time.time() >= self.until_s:
                self.until_s = self._next_rotation_time()
                if self.size:
                    self._rotate_log()
            if self.write_errno:
                self.record_loss()  # Without the record, a client would accept the notice as the command's output.
                data = NOTICE % os.strerror(self.write_errno).encode() + data
            while data:
                if self.size >= self.limit:
                    self._rotate_log()
                done = os.write(self.fd, data[: max(1, self.limit - self.size)])
                self.size += done
                data = data[done:]
            self.write_errno = 0
        except OSError as error:
            self.write_errno = error.errno or errno.EIO
            try:
                self.record_loss()
            except OSError:
                pass  # The next write and the final flush try again.


class LauncherError(OSError):
    """The launcher did not run a command. `host` is true if the cause is not specific to the command or its account."""

    def __init__(self, message: str, host: bool) -> None:
        super().__init__(message)
        self.strerror, self.host = message, host


class LauncherLink:
    """A blocking connection to the launcher. `state` has the fields of all responses so far (see launcher.py)."""

    LOST = "the process's systemd unit was stopped, so the exit status is unknown"

    def __init__(self, path: str) -> None:
        """Create a socket, which `start` connects to `path`."""
        import socket  # Only shims that use the launcher need this module.

        self.path, self.socket, self.unread = path, socket.socket(socket.AF_UNIX), b""
        self.state: dict[str, Any] = {}
        self.open = True

    def request_launch(self, request: dict[str, Any], pipes: list[int]) -> None:
        """Send a request with the pipes for stdout and stderr, and wait until the command runs. Raises LauncherError."""
        import socket

        try:
            for pipe in pipes:
                # Another account could otherwise not open its /dev/stdout. A stream that goes to /dev/null needs no change.
                if not os.fstat(pipe).st_mode & WRITABLE_BY_OTHERS:
                    os.fchmod(pipe, 0o622)
            self.socket.settimeout(LAUNCHER_TIMEOUT_S)
            self.socket.connect(self.path)
            data = json.dumps(request).encode() + b"\n"
            try:
                socket.send_fds(self.socket, [data[:1]], pipes)
                self.socket.sendall(data[1:])
            except ConnectionError:
                pass  # The launcher rejected the request early, and its response has the reason.
            while not self.state and self.receive_responses():
                pass
            self.socket.settimeout(None)
            why = "it closed the connection"
        except OSError as error:
            why = error.strerror or str(error)
        if "pid" not in self.state:
            unavailable = f"the launcher at {self.path} is unavailable: {why}; check spark-launcher.socket and its units with systemctl"
            raise LauncherError(self.state.get("error") or unavailable, self.state.get("host", True))

    def receive_responses(self) -> bool:
        """Wait for data, and add the complete responses to `state`. Return False if the launcher has closed the connection."""
        try:
            data = self.socket.recv(CHUNK)
        except ConnectionError:
            data = b""
        *lines, self.unread = (self.unread + data).split(b"\n")
        for line in lines:
            self.state.update(json.loads(line))
        self.open = bool(data)
        return self.open

    def send_signal(self, number: int) -> None:
        """Signal all processes of the command."""
        try:
            self.socket.send(bytes([number]))
        except OSError:
            pass

    def kill_command(self) -> None:
        """Close the sending side, which kills the command or prevents its start. Any thread may call this."""
        try:
            self.socket.shutdown(1)  # SHUT_WR
        except OSError:
            pass


class DisconnectDeadline:
    """The time (CLOCK_BOOTTIME) at which a disconnect timeout expires. The worker postpones it through a file."""

    def __init__(self, seconds: float, path: str, contact_s: float) -> None:
        """Start the timeout at `contact_s`."""
        self.seconds, self.path = seconds, path
        self.due_s = contact_s + seconds

    def is_disconnect_timeout_expired(self) -> bool:
        """Apply the worker's latest contact, and return whether the timeout has expired.

        A contact that is read after the deadline does not count, because the leader may have started the next attempt by then.
        """
        try:
            with open(self.path, encoding="ascii") as file:
                contact_s = float(file.read())
        except (OSError, ValueError):  # systemd removes the file while the worker restarts.
            contact_s = float("-inf")
        now_s = time.clock_gettime(time.CLOCK_BOOTTIME)
        if now_s >= self.due_s:
            return True
        if contact_s <= now_s:  # A read during a write could return a time in the future.
            self.due_s = max(self.due_s, contact_s + self.seconds)
        return False


class Shim:
    """The supervisor of one command. To terminate the command, it sends SIGTERM, and then SIGKILL at `deadline`."""

    def __init__(self, spec: Spec, control: str) -> None:
        """Store the command's spec and control directory."""
        self.spec, self.control = spec, control
        self.status: int | None = None  # The command's exit code or negative signal number, or None while it is running.
        self.kill_requested = False  # True if the shim received SIGTERM while the command was running.
        self.deadline: float | None = None
        self.sigterm_deadline: float | None = None  # When the descendants of a command that has exited get SIGTERM.
        self.kills = 0
        self.disconnected = False  # True if the disconnect timeout expired while the command was running.
        self.spared = False  # True while only the command, and none of its descendants, has received SIGTERM.
        self.durable = False  # True once started.json is on disk.
        self.error_code = ""
        self.pid = 0
        self.logs: dict[int, Log] = {}
        self.verifier: Any = None  # A verifier.Verifier, if the spec sets "worker_url".
        self.link = LauncherLink(spec["unit"]["socket"]) if spec.get("unit") else None
        # The import cannot wait until the command exits, because an upgrade may have removed the file by then.
        self.result_sync: Any = import_sibling_module("result_sync") if "results" in spec else None

    def start_command(self) -> str:
        """Write started.json and then start the command. Return an error message, or "" on success."""
        spec = self.spec
        self.started_ms = int(time.time() * 1000)
        try:
            if not spec.get("unit", {}).get("account"):  # Another account controls the path to its working directory.
                os.makedirs(spec["directory"], exist_ok=True)
            else:
                os.umask(0o077)  # A deleted log directory is recreated without its ACL, and must stay private.
            limits = (spec["log_max_bytes"], spec["log_keep"], spec.get("log_interval_s") or 0)
            logs = [Log(spec[name], *limits) for name in ("stdout", "stderr")]
            self.reserve_exit_file_space()
        except OSError as error:
            self.error_code = UNWRITABLE
            return f"cannot write {error.filename or self.control}: {error.strerror}"
        if spec.get("worker_url"):
            try:
                self.verifier = import_verifier_class()(not spec.get("authenticated"))
            except OSError as error:
                return f"cannot listen on 127.0.0.1: {error.strerror}"
            spec["argv"] = [self.verifier.url if text == "{{WORKER_URL}}" else text for text in spec["argv"]]
        pipes = [os.pipe(), os.pipe()]
        for (reader, _), log in zip(pipes, logs, strict=True):
            os.set_blocking(reader, False)
            self.logs[reader] = log
        writers = [writer for _, writer in pipes]
        why = self.start_through_launcher(self.link, writers) if self.link else self.start_child_process(*writers)
        for writer in writers:
            os.close(writer)
        return why

    def start_through_launcher(self, link: LauncherLink, writers: list[int]) -> str:
        """Start the command through the launcher. Return an error message, or "" on success."""
        self.pid = -1  # This id matches no process, so a worker that finds the shim dead signals nothing.
        if why := self.write_started_json() or self.start_disconnect_timeout():
            return why
        try:
            link.request_launch(self.spec["unit"] | {name: self.spec[name] for name in ("argv", "environment", "directory")}, writers)
        except LauncherError as error:
            self.error_code = UNWRITABLE if error.host else ""
            return str(error)
        try:
            with open(os.path.join(self.control, "unit.json"), "w", encoding="ascii") as file:
                json.dump(link.state | read_start_time_and_cgroups(link.state["pid"]), file)
        except OSError:
            pass  # Only the usage samples and survivors.py use this file.
        return ""

    def start_child_process(self, out: int, err: int) -> str:
        """Start the command as a child process. Return an error message, or "" on success."""
        go_read, go_write = os.pipe()
        failed_read, failed_write = os.pipe()
        self.pid = os.fork()
        if self.pid == 0:
            os.close(go_write)
            exec_command(self.spec, out, err, go_read, failed_write)
        os.close(go_read)
        os.close(failed_write)
        if why := self.write_started_json() or self.start_disconnect_timeout():
            os.close(go_write)  # The child then reads EOF and exits without running the command.
            os.waitpid(self.pid, 0)
            return why
        os.write(go_write, b"g")
        os.close(go_write)
        # A successful exec closes the pipe without writing, so `why` is empty unless the exec failed.
        why = os.read(failed_read, 1000).decode(errors="replace")
        os.close(failed_read)
        if why:
            os.waitpid(self.pid, 0)
        return why

    def write_started_json(self) -> str:
        """Write started.json. Return an error message, or "" on success."""
        try:
            started = {
                "pid": self.pid,
                "start": process_start_time(os.getpid() if self.link else self.pid),
                "boot_id": boot_id(),
                "keeper_pid": os.getpid(),
                "keeper_start": process_start_time(os.getpid()),
                "started_ms": self.started_ms,
            }
            write_json(self.control, "started.json", started)
            self.durable = True
        except OSError as error:
            self.error_code = UNWRITABLE
            return f"cannot write {self.control}/started.json: {error.strerror}"
        return ""

    def start_disconnect_timeout(self) -> str:
        """Start to enforce the disconnect timeout, if there is one. Return an error message, or "" if the command may start."""
        if "disconnect_timeout" not in self.spec:
            return ""
        deadline = DisconnectDeadline(**self.spec["disconnect_timeout"])
        why = "the disconnect timeout expired before the start"
        if not deadline.is_disconnect_timeout_expired():
            try:
                _thread.start_new_thread(self.enforce_disconnect_timeout, (deadline,))
                return ""
            except RuntimeError as error:
                why = f"cannot enforce the disconnect timeout: {error}"
        self.error_code = UNWRITABLE
        return why

    def enforce_disconnect_timeout(self, deadline: DisconnectDeadline) -> None:
        """Wait for the deadline, and then kill all processes until the shim exits."""
        while not deadline.is_disconnect_timeout_expired():
            time.sleep(CONTACT_POLL_S)
        self.disconnected = self.status is None
        while True:
            if self.link:
                self.link.kill_command()
            else:
                self.signal_all_processes(signal.SIGKILL)
            time.sleep(CONTACT_POLL_S)

    def reserve_exit_file_space(self) -> None:
        """Reserve the disk space of exit.json. Raises OSError."""
        fd = os.open(os.path.join(self.control, "exit.tmp"), os.O_WRONLY | os.O_CREAT, 0o644)
        try:
            os.posix_fallocate(fd, 0, RESERVED)
            os.fsync(fd)
        finally:
            os.close(fd)

    def supervise_until_exit(self, wakeup: int) -> None:
        """Copy output and reap children until the command and all its descendants have exited."""
        poll = self.create_poll(wakeup)
        while not self.link or self.link.open:
            self.reap_children()
            if self.status is not None:
                if not self.link and not list_descendants():
                    break
                self.terminate_leftover_processes(self.status)
            if self.deadline is not None and time.monotonic() >= self.deadline:
                if self.kills * KILL_INTERVAL_S > UNKILLABLE_S:
                    break
                self.signal_all_processes(signal.SIGKILL)
                self.kills += 1
                self.deadline = time.monotonic() + KILL_INTERVAL_S
            self.poll_and_dispatch_events(poll, wakeup)
        self.reap_children()
        self.copy_remaining_output()

    def create_poll(self, wakeup: int) -> select.poll:
        """Return a poll object for signals, the command's output, the verifier and the launcher."""
        poll = select.poll()
        poll.register(wakeup, select.POLLIN)
        for reader in self.logs:
            poll.register(reader, select.POLLIN)
        if self.verifier is not None and self.verifier.listening:
            poll.register(self.verifier.listener, select.POLLIN)
        if self.link:
            poll.register(self.link.socket, select.POLLIN)
        return poll

    def poll_and_dispatch_events(self, poll: select.poll, wakeup: int) -> None:
        """Wait for events, at most until the next signal is due, and handle them."""
        deadline = self.sigterm_deadline if self.deadline is None else self.deadline
        wait_ms = None if deadline is None else max(0.0, deadline - time.monotonic()) * 1000 + 1
        for fd, _ in poll.poll(wait_ms):
            if fd == wakeup:
                if signal.SIGTERM in os.read(wakeup, 1024) and not self.kill_requested:
                    self.handle_kill_request()
            elif self.link and fd == self.link.socket.fileno():
                self.link.receive_responses()
            elif fd not in self.logs:
                self.verifier.handle_readable_socket(fd, poll)
            elif not self.copy_output_to_log(fd):
                poll.unregister(fd)

    def terminate_leftover_processes(self, status: int) -> None:
        """Send SIGTERM to the descendants of a command that has exited with `status`, unless they have already received it."""
        if self.deadline is None:  # The command exited on its own, but some descendants are still running.
            if self.sigterm_deadline is None:
                self.sigterm_deadline = time.monotonic() + (JVM_EXIT_S if self.must_wait_for_jvm_shutdown(status) else 0)
            if time.monotonic() >= self.sigterm_deadline:
                self.begin_termination(self.descendant_grace_period_s(status))
        elif self.spared:
            self.begin_termination(self.deadline - time.monotonic())

    def copy_remaining_output(self) -> None:
        """Empty the pipes. The reads are limited, because a surviving process could keep writing."""
        for reader in list(self.logs):
            for _ in range(LAST_READS):
                if not self.copy_output_to_log(reader):
                    break

    def must_wait_for_jvm_shutdown(self, status: int) -> bool:
        """Return whether the command is a Python driver that has exited by itself, so that its JVM must shut down cleanly."""
        return bool(self.spec.get("main_first")) and status >= 0

    def descendant_grace_period_s(self, status: int) -> float:
        """Return the time from SIGTERM to SIGKILL for the descendants of a command that has exited with `status`."""
        grace_s: float = self.spec["terminate_timeout_s"]
        if self.must_wait_for_jvm_shutdown(status):
            return max(SHUTDOWN_HOOKS_S, grace_s)
        return min(LEFTOVER_S, grace_s)

    def handle_kill_request(self) -> None:
        """Stop all processes within the grace period. A command that has already exited keeps its result."""
        grace_s = self.spec["terminate_timeout_s"]
        self.reap_children()
        if self.status is None:
            self.kill_requested = True
            self.begin_termination(grace_s)
        elif self.deadline is None:
            self.begin_termination(min(self.descendant_grace_period_s(self.status), grace_s))
        else:
            self.deadline = min(self.deadline, time.monotonic() + grace_s)

    def copy_output_to_log(self, reader: int) -> bool:
        """Copy available output to the log. Return False at EOF or if no output is available."""
        try:
            data = os.read(reader, CHUNK)
        except BlockingIOError:
            return False
        if data:
            self.logs[reader].append_to_log(data)
        return bool(data)

    def reap_children(self) -> None:
        """Reap all exited children, including orphaned descendants."""
        if self.link:
            self.status = self.link.state.get("code")
        while True:
            try:
                pid, status = os.waitpid(-1, os.WNOHANG)
            except ChildProcessError:
                return
            if pid == 0:
                return
            if pid == self.pid:
                self.status = os.waitstatus_to_exitcode(status)

    def begin_termination(self, timeout_s: float) -> None:
        """Send SIGTERM and set the deadline for SIGKILL. SIGCONT is also sent, so that a stopped process can handle the SIGTERM."""
        self.spared = bool(self.spec.get("main_first")) and self.status is None and (not self.link or "main_only" in self.link.state)
        if not self.spared:
            self.signal_all_processes(signal.SIGTERM)
        elif self.link:
            self.link.send_signal(self.link.state["main_only"])
        else:
            try:
                os.kill(self.pid, signal.SIGTERM)
            except OSError:
                pass
        self.signal_all_processes(signal.SIGCONT)
        self.deadline = time.monotonic() + timeout_s

    def signal_all_processes(self, number: int) -> None:
        """Signal the command's process group and all descendants outside that group."""
        if self.link:
            self.link.send_signal(number)
            return
        if self.status is None:
            try:
                os.killpg(self.pid, number)
            except OSError:
                pass
        for pid, group in list_descendants():
            # Skip members of the command's group if killpg above has already signalled them.
            if self.status is not None or group != self.pid:
                try:
                    os.kill(pid, number)
                except OSError:
                    pass

    def fsync_logs_and_results(self) -> None:
        """Flush the logs and the files of a command that has exited. Raises OSError."""
        for log in self.logs.values():
            log.record_loss()
        logs = os.path.dirname(self.spec["stdout"])
        if not self.spec.get("unit", {}).get("account"):
            self.result_sync.sync_process_directory(logs)
            return
        try:
            self.fsync_results_as_job_account()
        except LauncherError as error:  # An upgrade or a host shutdown must not fail a job that has succeeded.
            _, stderr = self.logs.values()
            stderr.append_to_log(f"[sparkd: flushing the whole file system instead of the job's files: {error}]\n".encode(errors="replace"))
            self.result_sync.sync_file_system(logs)
        self.result_sync.sync_process_directory(logs, excluded=os.path.basename(self.spec["results"]))

    def fsync_results_as_job_account(self) -> None:
        """Run result_sync.py under the command's account. Raises LauncherError if the script cannot run, and OSError if a flush fails."""
        unit = self.spec["unit"]
        argv = [sys.executable, "-I", "-S", self.result_sync.__file__, self.spec["results"]]
        request = unit | {"memory_mb": 0, "files": {}, "argv": argv, "environment": {}, "directory": "/"}
        link = LauncherLink(unit["socket"])
        # The script prints at most one error, which fits into a pipe. Unlike a file, a pipe also works on a full disk.
        reader, writer = os.pipe()
        os.set_blocking(reader, False)
        with link.socket, open(reader, "rb", buffering=0) as output, open(writer, "wb"):
            link.request_launch(request, [writer, writer])
            while "code" not in link.state and link.receive_responses():
                pass
            message = (output.read(SYNC_ERROR_LENGTH) or b"").decode(errors="replace").strip()
        code = link.state.get("code")
        if code == self.result_sync.FAILED:
            raise OSError(message)
        if code != 0:
            raise LauncherError(message or "result_sync.py was killed", host=True)

    def build_exit_record(self, error: str) -> dict[str, object]:
        """Return the fields of exit.json that describe how the command ended."""
        result: dict[str, object] = {
            "started_ms": self.started_ms,
            "ended_ms": int(time.time() * 1000),
            "killed": self.kill_requested,
            "error": error,
            "error_code": self.error_code,
        }
        if not error and self.status is not None:
            result["signal" if self.status < 0 else "exit_code"] = abs(self.status)
            result["cpu_s"] = sum(os.times()[2:4])  # The user and system time of all reaped descendants.
        if self.link and not error:
            result |= {name: self.link.state[name] for name in ("cpu_s", "oom", "peak_mb") if name in self.link.state}
            if self.link.open:
                result["message"] = "processes are still running after SIGKILL"
            elif self.status is None:
                result["lost"] = self.link.LOST
        if self.disconnected and self.status != 0:
            result["lost"] = DISCONNECTED
        return result

    def fsync_results_and_record_exit(self, error: str = "") -> None:
        """Flush a successful command's results, and write exit.json.

        If the command was started, the write is retried until a full or read-only disk is writable again.
        """
        result = self.build_exit_record(error)
        if self.result_sync and result.get("exit_code") == 0 and not self.kill_requested:
            try:
                self.fsync_logs_and_results()
            except OSError as failure:
                del result["exit_code"]
                result["lost"] = NOT_SYNCED % str(failure)[:SYNC_ERROR_LENGTH]
        left = list_descendants()
        if left:
            result["message"] = f"processes still running after SIGKILL: {[pid for pid, _ in left[:20]]}"
            result["survivors"] = [[pid, read_start_time_and_cgroups(pid).get("start")] for pid, _ in left[:100]]
        while True:
            try:
                write_json(self.control, "exit.json", result, "exit.tmp")
                return
            except FileNotFoundError:
                return  # The control directory was removed, so no worker will read the result.
            except OSError:
                if not self.durable:
                    return
                time.sleep(1.0)


def exec_command(spec: Spec, out: int, err: int, go: int, failed: int) -> None:
    """Execute the command in the forked child. Never returns."""
    try:
        os.setsid()
        prctl(PR_SET_PDEATHSIG, signal.SIGKILL)
        # Wait until the parent allows the start. PR_SET_PDEATHSIG has no effect if the parent died before the call above.
        # In that case this read returns EOF, and the child exits.
        if os.read(go, 1) != b"g":
            os._exit(127)
        for number in range(1, signal.NSIG):
            try:
                signal.signal(number, signal.SIG_DFL)
            except (OSError, ValueError):
                pass
        signal.pthread_sigmask(signal.SIG_SETMASK, ())
        signal.set_wakeup_fd(-1)
        reset_oom_score()
        null = os.open(os.devnull, os.O_RDONLY)
        os.dup2(null, 0)
        os.dup2(out, 1)
        os.dup2(err, 2)
        os.chdir(spec["directory"])
        os.execvpe(spec["argv"][0], spec["argv"], spec["environment"])  # noqa: S606 no shell is needed
    except OSError as error:
        os.write(failed, f"cannot run {spec['argv'][0]}: {error.strerror}".encode(errors="replace")[:900])
    except BaseException as error:
        os.write(failed, f"cannot run the command: {type(error).__name__}".encode())
    os._exit(127)


def import_verifier_class() -> Any:
    """Import and return the Verifier class from verifier.py in this file's directory."""
    return import_sibling_module("verifier").Verifier


def import_sibling_module(name: str) -> Any:
    """Import and return a module from this file's directory."""
    here = os.path.dirname(os.path.abspath(__file__))
    if here not in sys.path:
        sys.path.append(here)  # Append, so that files in this directory cannot shadow standard library modules.
    return __import__(name)


def reset_oom_score() -> None:
    """Reset a negative oom_score_adj to 0.

    The worker's systemd unit protects the worker from the OOM killer. Drivers and executors must not inherit that protection.
    """
    try:
        with open("/proc/self/oom_score_adj", "r+", encoding="ascii") as file:
            if int(file.read()) < 0:
                file.seek(0)
                file.write("0")
    except (OSError, ValueError):
        pass


def prctl(option: int, value: int) -> None:
    """Set an attribute of this process. Errors are ignored, so that the command also runs on a kernel that lacks the option."""
    ctypes.CDLL(None).prctl(option, ctypes.c_ulong(value), 0, 0, 0)


def read_proc_stat_fields(pid: int) -> list[str]:
    """Return the fields of /proc/PID/stat, starting with field 3 (the state). Raises OSError."""
    with open(f"/proc/{pid}/stat", encoding="utf-8", errors="replace") as file:
        return file.read().rpartition(")")[2].split()


def process_start_time(pid: int) -> int:
    """Return when the process started, in clock ticks since boot. Raises OSError."""
    return int(read_proc_stat_fields(pid)[19])


def read_start_time_and_cgroups(pid: int) -> dict[str, Any]:
    """Return a process's start time and the cgroups that it is in, or {} if the process has exited."""
    try:
        with open(f"/proc/{pid}/cgroup", encoding="utf-8", errors="replace") as file:
            fields = read_proc_stat_fields(pid)
            return {} if fields[0] in "ZX" and fields[17] == "1" else {"start": int(fields[19]), "cgroups": file.read()}
    except (OSError, IndexError):
        return {}


def boot_id() -> str:
    """Return the kernel's boot id, which changes at every reboot. Raises OSError."""
    with open("/proc/sys/kernel/random/boot_id", encoding="ascii") as file:
        return file.read().strip()


def list_descendants() -> list[tuple[int, int]]:
    """Return the pid and process group of every descendant that is not a zombie."""
    try:
        with open(f"/proc/self/task/{os.getpid()}/children", encoding="ascii") as file:
            if not file.read().strip():
                return []  # Orphans are reparented to the shim, so a shim without children has no descendants.
    except OSError:
        pass  # The kernel lacks CONFIG_PROC_CHILDREN, so scan /proc instead.
    parents: dict[int, list[tuple[int, int, str]]] = {}
    for name in os.listdir("/proc"):
        if name.isdigit():
            try:
                fields = read_proc_stat_fields(int(name))
                parents.setdefault(int(fields[1]), []).append((int(name), int(fields[2]), fields[0]))
            except (OSError, IndexError, ValueError):
                continue
    found, queue = [], [os.getpid()]
    while queue:
        for pid, group, state in parents.get(queue.pop(), ()):
            queue.append(pid)
            if state not in "ZX":
                found.append((pid, group))
    return found


def write_json(directory: str, name: str, value: object, temporary: str = "") -> None:
    """Write a JSON file atomically and durably. Raises OSError.

    The caller may have preallocated the file `temporary`. It is overwritten in place, so the write succeeds even on a full disk.
    """
    temporary = os.path.join(directory, temporary or name + ".tmp")
    data = json.dumps(value).encode()
    fd = os.open(temporary, os.O_WRONLY | os.O_CREAT, 0o644)
    try:
        view = memoryview(data)
        while view:
            view = view[os.write(fd, view) :]
        os.ftruncate(fd, len(data))
        os.fsync(fd)
    finally:
        os.close(fd)
    os.rename(temporary, os.path.join(directory, name))
    sync_directory(directory)


def sync_directory(directory: str) -> None:
    """Flush a directory to disk, so that created, renamed and deleted files survive a crash. Raises OSError."""
    fd = os.open(directory, os.O_RDONLY | os.O_DIRECTORY)
    try:
        os.fsync(fd)
    finally:
        os.close(fd)


def lock_control_dir(control: str) -> bool:
    """Lock the control directory until this process exits. Return False if another process holds the lock. Raises OSError."""
    fd = os.open(os.path.join(control, "lock"), os.O_RDWR | os.O_CREAT, 0o644)
    try:
        fcntl.flock(fd, fcntl.LOCK_EX | fcntl.LOCK_NB)
    except OSError as error:
        if error.errno in (errno.EAGAIN, errno.EACCES):
            return False
        raise
    return True


def run_command_from_spec_file(path: str) -> str:
    """Run the spec at `path` to completion, and write "started" to stdout once the command is running.

    Return "" on success. Otherwise return the error message, with the error code on a second line if there is one.
    """
    control = os.path.dirname(path)
    with open(path, encoding="utf-8") as file:
        spec = json.load(file)
    if (
        not lock_control_dir(control)
        or os.path.exists(os.path.join(control, "started.json"))
        or os.path.exists(os.path.join(control, "exit.json"))
    ):
        return "this run was started or given up before"
    prctl(PR_SET_CHILD_SUBREAPER, 1)
    wakeup, wakeup_write = os.pipe()
    os.set_blocking(wakeup, False)
    os.set_blocking(wakeup_write, False)
    signal.set_wakeup_fd(wakeup_write, warn_on_full_buffer=False)
    for number in (signal.SIGTERM, signal.SIGCHLD):
        signal.signal(number, lambda *_: None)
    for number in (signal.SIGHUP, signal.SIGINT):
        signal.signal(number, signal.SIG_IGN)
    shim = Shim(spec, control)
    why = shim.start_command()
    null = os.open(os.devnull, os.O_RDWR)
    if not why:
        try:
            os.write(1, b"started\n")
        except OSError:  # The worker has exited or stopped waiting. It will find the run through started.json.
            pass
        os.dup2(null, 1)
        shim.supervise_until_exit(wakeup)
    shim.fsync_results_and_record_exit(why)
    return why and f"{why}\n{shim.error_code}"


def read_spec_path() -> str:
    """Read the spec path from stdin until EOF, or return "" if stdin is empty. Slow imports are done first, while the shim is idle."""
    import_verifier_class()
    import_sibling_module("result_sync")
    ctypes.CDLL(None)
    path = b""
    while data := os.read(0, 4096):
        path += data
    null = os.open(os.devnull, os.O_RDONLY)
    os.dup2(null, 0)
    os.close(null)
    return os.fsdecode(path)


def main() -> None:
    """Detach from the worker, then run the specification."""
    path = os.path.abspath(sys.argv[1]) if sys.argv[1:] and sys.argv[1] != "-" else read_spec_path()
    if not path:
        return
    if os.fork():
        os._exit(0)
    os.setsid()
    if os.fork():
        os._exit(0)
    os.chdir("/")
    try:
        why = run_command_from_spec_file(path)
    except OSError as error:
        why = f"{error.filename or path}: {error.strerror}"
    except (ValueError, KeyError, TypeError) as error:
        why = f"bad specification: {error!r}"
    if why:
        try:
            os.write(1, why.encode(errors="replace"))
        except OSError:
            pass


if __name__ == "__main__":
    main()
