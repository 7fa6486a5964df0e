"""Signal and monitor the local master process, and query the status of the other masters."""

from __future__ import annotations

import contextlib
import os
import signal
import time

from . import pages, proc, rules, zk

POLL_S = 0.05


class Process:
    """A process identified by PID and start time, so that a signal cannot reach another process that has reused the PID."""

    def __init__(self, pid: int) -> None:
        stat = proc.read_stat(pid)
        if stat is None:
            raise ProcessLookupError(f"no process {pid}")
        self.pid, self.start = pid, stat.start
        try:
            self.handle = os.pidfd_open(pid)
        except ProcessLookupError:
            raise
        except (AttributeError, OSError):  # Python, the kernel or seccomp provides no pidfd, so `send_signal` uses the pid.
            self.handle = -1

    def is_alive(self) -> bool:
        """Return whether the process is still running. A zombie does not count."""
        stat = proc.read_stat(self.pid)
        return stat is not None and stat.start == self.start and not stat.has_exited

    def send_signal(self, number: signal.Signals) -> None:
        """Send a signal. Do nothing if the process has already exited."""
        if self.handle >= 0:
            # Python may lack this function, or seccomp may deny it, even though pidfd_open succeeded.
            with contextlib.suppress(AttributeError, OSError):
                signal.pidfd_send_signal(self.handle, number)
                return
        if self.is_alive():
            with contextlib.suppress(ProcessLookupError):
                os.kill(self.pid, number)

    def wait_for_exit(self, timeout_s: float) -> bool:
        """Wait for the process to exit. Return False on timeout."""
        end = time.monotonic() + timeout_s
        while self.is_alive():
            if time.monotonic() > end:
                return False
            time.sleep(POLL_S)
        return True


def process_start_time(pid: int) -> int | None:
    """Return the start time of the process with this PID, or None if it does not exist or is a zombie."""
    stat = proc.read_stat(pid)
    return None if stat is None or stat.has_exited else stat.start


def query_master_statuses(endpoints: tuple[str, ...], timeout_s: float) -> dict[str, str]:
    """Return each master's status by endpoint. For a failed request, the value is the error message, or rules.LATE after a timeout."""

    def query_master_status(endpoint: str) -> str:
        try:
            return pages.read_master(endpoint, timeout_s).status
        except pages.PageTimeoutError:
            return rules.LATE
        except pages.PageError as error:
            return str(error)

    return dict(zip(endpoints, zk.map_in_parallel(query_master_status, endpoints), strict=True))
