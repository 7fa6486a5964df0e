"""`sparkd submit --follow` and `--wait`: wait for a submitted driver, and handle SIGINT and SIGTERM meanwhile."""

from __future__ import annotations

import contextlib
import math
import os
import signal
import sys
import threading
import time
from collections.abc import Callable, Iterator, Mapping
from typing import Any

from ..client import logs
from ..client.rest import Cancelled, Client, ClientError, Refused, wait_until_ended
from ..client.uploads import Uploads
from .common import FAILED, ignoring_closed_pipe, print_stderr_if_open, replace_control_characters
from .logs import write_output
from .progress import Progress
from .progress_display import ProgressDisplay, format_duration_and_peak_memory
from .status_line import StatusLine

#: Seconds that --follow waits for a killed driver to terminate. A worker sends SIGKILL after 10 s by default.
KILL_WAIT_S = 30.0
#: A second signal within this many seconds is ignored, because `timeout` and shells signal both a process and its process group.
REPEAT_S = 1.0
#: The exit code after --timeout, as in timeout(1).
TIMED_OUT = 124
#: The exit code if the job has succeeded, but a part of its stdout is missing. A caller must not repeat such a job.
INCOMPLETE_STDOUT = 122


class _Abandoned(BaseException):
    """The command stops waiting for the driver."""


def _print_stderr_without_lock(text: str) -> None:
    """Print a message without the lock of sys.stderr, which neither a signal handler nor a daemon thread may take."""
    with contextlib.suppress(OSError):
        os.write(2, f"{replace_control_characters(text)}\n".encode())


def _is_unknown_driver(error: BaseException) -> bool:
    return isinstance(error, Refused) and error.status == 404


def _report_driver_left_running(driver_id: str) -> None:
    print_stderr_if_open(
        f"{driver_id} was not killed and may still be running. Use `sparkd logs -f {driver_id}` or `sparkd kill {driver_id}`."
    )


@contextlib.contextmanager
def temporary_signal_handler(handler: Callable[[int, Any], None], *numbers: signal.Signals) -> Iterator[None]:
    """Handle signals in a block. Only the main thread can do so."""
    in_main = threading.current_thread() is threading.main_thread()
    previous = {number: signal.signal(number, handler) for number in numbers if in_main}
    try:
        yield
    finally:
        for number, before in previous.items():
            signal.signal(number, before)


def wait_for_driver(client: Client, driver_id: str) -> dict[str, Any]:
    """Wait until a driver terminates and return its status. If the wait is interrupted, report that the driver keeps running."""

    def abandon_wait(_number: int, _frame: Any) -> None:
        raise _Abandoned

    client.disable_leader_timeout()
    try:
        with temporary_signal_handler(abandon_wait, *([] if signal.getsignal(signal.SIGTERM) == signal.SIG_IGN else [signal.SIGTERM])):
            return wait_until_ended(client, driver_id, lambda state: print_stderr_if_open(f"{driver_id} {state}"))
    except (_Abandoned, KeyboardInterrupt, ClientError) as error:
        if not _is_unknown_driver(error):
            _report_driver_left_running(driver_id)
        if isinstance(error, _Abandoned):
            signal.raise_signal(signal.SIGTERM)
        raise


def driver_exit_code(row: Mapping[str, Any]) -> int:
    """Return the exit code for a terminated driver. It is 0 only for a FINISHED driver, even if a killed program exited with 0."""
    if row.get("timed_out"):
        return TIMED_OUT
    if row["state"] == "FINISHED":
        return 0
    code = int(row.get("exit_code") or FAILED)
    return FAILED if code == INCOMPLETE_STDOUT else code  # That code must always mean that the job has succeeded.


class _Cancellation:
    """Kills the driver after a signal. The request is sent from a thread, because the main thread may be blocked on a full pipe."""

    def __init__(self, client: Client, line: StatusLine, grace_s: float = 0.0) -> None:
        self.number = 0  # The first signal, or 0.
        self.accepted = False  # Whether the leader has stored the kill request.
        self._client = client
        self._line = line
        self._grace_s = grace_s
        self._signalled_s = 0.0
        self._deadline_s = float("inf")
        self._wakeup = threading.Lock()  # Unlike Event.set, releasing a lock is safe in a signal handler.
        self._wakeup.acquire()

    @property
    def signal_exit_code(self) -> int:
        """The exit code that shells use for a command that the signal has terminated."""
        return 128 + self.number

    def on_signal(self, number: int, _frame: Any) -> None:
        if not self.number:
            self.number, self._signalled_s = number, time.monotonic()
            self._wakeup.release()
            name = signal.Signals(number).name
            self._line.erase()
            _print_stderr_without_lock(f"sparkd submit: Received {name}. Cancelling the job. Another signal stops the wait.")
        elif time.monotonic() - self._signalled_s >= REPEAT_S:
            raise _Abandoned

    def start_kill_on_signal_thread(self, driver_id: str) -> None:
        """Kill the driver as soon as a signal has arrived, which may have happened during the submission."""
        self._client.disable_leader_timeout()
        threading.Thread(target=self._kill_driver_after_signal, args=(driver_id,), daemon=True).start()

    def has_kill_wait_expired(self) -> bool:
        """Return whether the command should stop waiting for the killed driver."""
        return time.monotonic() >= self._deadline_s

    def _kill_driver_after_signal(self, driver_id: str) -> None:
        self._wakeup.acquire()
        try:
            message = self._client.kill(driver_id)
            self.accepted = True
        except ClientError as error:
            message = f"The kill request failed: {error}"
            if not (isinstance(error, Refused) and error.status in (404, 409)):  # With these statuses, the driver has terminated.
                self._deadline_s = 0.0
        self._deadline_s = min(self._deadline_s, time.monotonic() + KILL_WAIT_S + self._grace_s)
        self._line.erase()
        _print_stderr_without_lock(message)


def _write_driver_output(stream: str, data: bytes) -> None:
    """Write the driver's output. If the reader has closed the pipe, as `head` does, discard the rest and keep waiting for the driver."""
    with ignoring_closed_pipe(sys.stdout if stream == "stdout" else sys.stderr):
        write_output(stream, data)


def submit_and_follow(
    new_client: Callable[[], Client],
    description: Mapping[str, object],
    request_id: str,
    on_existing: Callable[[str, int | None], None] | None = None,
    unused_id: bool = False,
    uploads: Uploads | None = None,
    on_end: Callable[[Client, Mapping[str, Any]], None] | None = None,
    show_progress: bool = True,
) -> int:
    """Submit a driver, copy its output until it terminates, and return the command's exit code. Raises ClientError, OSError.

    unused_id: no driver has `request_id` yet, so a signal can cancel the submission. Otherwise the command needs the leader's response,
    because it may identify an existing driver that must be killed.
    on_end: called with the driver's final status, unless a signal has killed the driver.
    show_progress: also show the job's link, stages, duration and peak memory.
    """

    def submit_driver(client: Client, signalled: Callable[[], bool]) -> str:
        return client.submit(description, request_id, on_existing, lambda: unused_id and signalled(), uploads)

    return start_and_follow_driver(
        new_client, submit_driver, request_id, float(str(description.get("grace_s") or 0)), on_end, show_progress
    )


def start_and_follow_driver(
    new_client: Callable[[], Client],
    start: Callable[[Client, Callable[[], bool]], str],
    request_id: str,
    grace_s: float = 0.0,
    on_end: Callable[[Client, Mapping[str, Any]], None] | None = None,
    show_progress: bool = True,
) -> int:
    """Follow the driver whose id `start` returns, as `submit_and_follow` does.

    The second argument of `start` reports whether a signal has arrived.
    """
    client = new_client()
    line = StatusLine()
    cancellation = _Cancellation(new_client(), line, grace_s)
    driver_id = ""
    row = None
    is_stdout_complete = True
    try:
        with (
            temporary_signal_handler(cancellation.on_signal, signal.SIGINT, signal.SIGTERM),
            contextlib.suppress(_Abandoned),
            line.erase_before_messages(),
        ):
            driver_id = start(client, lambda: bool(cancellation.number))
            client.disable_leader_timeout()
            cancellation.start_kill_on_signal_thread(driver_id)
            row, is_stdout_complete = _stream_driver_output(client, driver_id, cancellation, line, show_progress)
    except Cancelled:
        print_stderr_if_open("sparkd submit: The submission was cancelled, and no driver was created.")
        return cancellation.signal_exit_code
    except (ClientError, OSError) as error:
        if driver_id and not cancellation.accepted and not _is_unknown_driver(error):
            _report_driver_left_running(driver_id)
        interrupted_without_leader = cancellation.number and not driver_id and not isinstance(error, Refused)
        if not interrupted_without_leader:
            raise
        print_stderr_if_open(f"sparkd submit: {error}")
    if row is None:
        _report_abandoned_wait(driver_id, request_id, cancellation.accepted)
        return cancellation.signal_exit_code
    _report_termination_problems(driver_id, row)
    if row["state"] == "KILLED" and cancellation.number:
        return cancellation.signal_exit_code
    if on_end:
        on_end(client, row)
    if row["state"] == "FINISHED" and not is_stdout_complete:
        print_stderr_if_open(f"{driver_id} has succeeded, but a part of its stdout is missing, so the exit code is {INCOMPLETE_STDOUT}.")
        return INCOMPLETE_STDOUT
    return driver_exit_code(row)


def _report_termination_problems(driver_id: str, row: Mapping[str, Any]) -> None:
    """Report why a terminated driver did not succeed, and whether an attempt may still be running."""
    if row["state"] != "FINISHED" and row.get("message"):
        print_stderr_if_open(f"{driver_id}: {row['message']}")
    if row.get("unconfirmed_attempts"):
        print_stderr_if_open(f"sparkd submit: warning: {row['warning']}")


def _report_abandoned_wait(driver_id: str, request_id: str, kill_accepted: bool) -> None:
    """Report what may still be running when the command stops waiting. `driver_id` is "" if the submission got no response."""
    if not driver_id:
        print_stderr_if_open(
            f"The submission was interrupted. If a driver with request id {request_id} exists, it was not killed. Check `sparkd list`."
        )
    elif kill_accepted:
        print_stderr_if_open(f"{driver_id} has not terminated yet. The leader has stored the kill request.")
    else:
        _report_driver_left_running(driver_id)


def _stream_driver_output(
    client: Client, driver_id: str, cancellation: _Cancellation, line: StatusLine, show_progress: bool
) -> tuple[dict[str, Any], bool]:
    """Copy a driver's output. Return its final status, and whether its stdout is complete.

    Raises _Abandoned if a killed driver does not terminate in time.
    """
    progress = Progress(client, driver_id, print_stderr_if_open)
    display = ProgressDisplay(client, driver_id, line) if show_progress else None

    def sleep_unless_expired(seconds: float) -> None:
        if cancellation.has_kill_wait_expired():
            raise _Abandoned
        time.sleep(seconds)

    def write_and_scan_output(stream: str, data: bytes) -> None:
        line.erase_before_output(stream, data)
        _write_driver_output(stream, data)
        if stream == "stderr":
            progress.scan_stderr_for_failure_cause(reader.process.attempt, data)

    def poll_progress() -> None:
        progress.poll_driver_if_due()
        if display:
            display.update_progress(running=progress.state == "RUNNING" and not cancellation.number)

    progress.report_state_change("SUBMITTED")
    if display:
        display.print_web_ui_link()
    reader = logs.Reader(
        client, logs.Process(driver_id, attempt=1), write_and_scan_output, lambda text: print_stderr_if_open(f"sparkd submit: {text}")
    )
    try:
        reader.follow_output(
            progress.report_state_change,
            cancellation.has_kill_wait_expired,
            on_poll=poll_progress,
            longest_wait_s=display.max_update_interval_s if display else math.inf,
        )
    except Refused as error:
        reader.problem = str(error)
    may_never_have_started = progress.state in ("ERROR", "KILLED") and not reader.streams_with_gaps
    if reader.problem and not may_never_have_started:
        print_stderr_if_open(f"sparkd submit: warning: The output is incomplete. {reader.problem}")
    row = wait_until_ended(client, driver_id, progress.report_state_change, sleep=sleep_unless_expired)
    if display:
        print_stderr_if_open(format_duration_and_peak_memory(row))
    progress.report_new_warnings(row)
    progress.report_failure_causes(row)
    return row, not reader.problem and "stdout" not in reader.streams_with_gaps
