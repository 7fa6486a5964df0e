"""The messages of `sparkd submit --follow` about a driver's state, the reason why it waits, its restarts, and the causes of failures."""

from __future__ import annotations

import contextlib
import re
import sys
import textwrap
import time
from collections.abc import Callable, Mapping
from typing import Any

from ..client.rest import Client, Refused
from ..core import diagnosis
from ..core.states import DriverState
from .status_line import terminal_columns

#: Seconds between requests for the reason why a driver waits. The interval doubles from the first value to the second.
FIRST_EXPLAIN_S, LONGEST_EXPLAIN_S = 3.0, 60.0
#: Seconds between checks for restarts. A worker waits at least 1 s before a restart.
RESTART_POLL_S = 0.5
#: Maximum seconds between checks for failed executors.
EXECUTOR_POLL_S = 5.0
#: A message about waiting that has more characters is split into lines.
LONG_MESSAGE = 160

#: The states in which a driver can stay indefinitely without output.
_WAITING = frozenset(state.value for state in DriverState if state.is_queued or state is DriverState.UNKNOWN)
#: Matches the lines of the state history, which end an explanation.
_HISTORY = re.compile(r".* UTC \d{4}: \S+ -> ")
#: Matches the parts of an explanation that change while the reason stays the same: other work, numbers and ids.
_DETAILS = re.compile(r"^On these workers, .*|.* ahead of it .*|\S*\d\S*")
#: Matches the space after a sentence, or after an item of a list.
_BREAK = re.compile(r"(?<=\.) (?=[A-Z0-9`])|(?<=;) ")


def split_long_message(message: str, columns: int) -> list[str]:
    """Split a long message into sentences and list items, and indent all lines but the first.

    Lines are also wrapped at a terminal's `columns`. With 0 columns they are not, so that a search in a log finds each phrase.
    """
    if len(message) <= LONG_MESSAGE:
        return [message]
    first, *others = _BREAK.split(message)
    parts = [first, *(f"  {part}" for part in others)]
    if not columns:
        return parts
    wrapper = textwrap.TextWrapper(columns, subsequent_indent="    ", break_long_words=False, break_on_hyphens=False)
    return [line for part in parts for line in wrapper.wrap(part)]


def _stable_part_of_warning(warning: str, application: Mapping[str, Any]) -> str:
    """Cut a warning after its sentence about missing executors, because the rest changes while other jobs start and finish."""
    if not application.get("executor_shortage"):
        return warning
    before, shortage, _ = warning.partition(application["executor_shortage"])
    return before + shortage


class Progress:
    """Reports each change of a driver's progress once."""

    def __init__(self, client: Client, driver_id: str, report: Callable[[str], None], clock: Callable[[], float] = time.monotonic) -> None:
        self.state = ""
        self._client, self._id, self._report, self._clock = client, driver_id, report, clock
        self._reason = ""  # The last reported reason, without its details.
        self._warning = ""
        self._diagnosed: set[str] = set()  # The reported warnings about memory, disk space and checkpoints, and the driver's notices.
        self._stderr = diagnosis.StderrScanner()
        self._stderr_attempt: int | None = None
        self._interval_s = FIRST_EXPLAIN_S
        self._due_s = 0.0
        self._runs: dict[int, int] = {}  # Maps each attempt to its last reported run.

    def report_state_change(self, state: str) -> None:
        """Report the state if it has changed. Raises ClientError if there is no leader."""
        if state != self.state:
            if self.state == "RUNNING":  # Report the last restart before the state that follows it.
                self._due_s = 0.0
                self.poll_driver_if_due()
            self.state, self._reason, self._interval_s = state, "", FIRST_EXPLAIN_S
            self._due_s = self._clock() + (FIRST_EXPLAIN_S if state in _WAITING else 0)
            self._report(f"{self._id} {state}")

    def _report_restarts(self, row: Mapping[str, Any]) -> None:
        """Report the new restarts in a driver's status."""
        code = row.get("last_exit_code")
        for run in range(self._runs.get(row["attempt"], 1) + 1, row["runs"] + 1):
            self._runs[row["attempt"]] = run
            last_exit = f", last exit code {code}" if code is not None and run == row["runs"] else ""
            self._report(f"{self._id} was restarted (run {run}{last_exit})")

    def _report_application_warning(self, row: Mapping[str, Any]) -> None:
        """Report a new warning about the driver's application. The submission has already reported a warning about the submitted size."""
        warning = row.get("warning", "") if row.get("applications") else ""
        reason = _stable_part_of_warning(warning, row.get("last_application") or {})
        if reason and reason != self._warning:
            self._report_wrapped_message(f"sparkd submit: warning: {warning}")
        self._warning = reason

    def _report_wrapped_message(self, message: str) -> None:
        for line in split_long_message(message, terminal_columns(sys.stderr)):
            self._report(line)

    def report_new_warnings(self, row: Mapping[str, Any]) -> None:
        """Report a new warning about the driver's heap, a stream's checkpoint or a failed executor, and the driver's new notices."""
        self._warn_once(row.get("heap_warning", ""))
        self._warn_once(row.get("checkpoint_warning", ""))
        omitted = row.get("omitted_notices", 0) if row.get("ended_ms") else 0  # The number can grow until the driver ends.
        for notice in diagnosis.format_driver_notices(row.get("notices", ()), omitted):
            self._warn_once(notice)
        if row.get("state") != "FAILED":  # The closing lines of a failed driver have this message.
            self._warn_once(row.get("executor_failure", ""))

    def scan_stderr_for_failure_cause(self, attempt: int | None, data: bytes) -> None:
        """Report a new cause of failures in the next bytes of an attempt's stderr."""
        if attempt != self._stderr_attempt:
            self._stderr_attempt = attempt
            self._stderr = diagnosis.StderrScanner()
        self._stderr.scan_stderr_chunk(data)
        if data.endswith(b"\n"):  # A warning must not split a line of the driver's output.
            self._warn_once(self._stderr.cause)

    def report_failure_causes(self, row: Mapping[str, Any]) -> None:
        """Repeat the causes after a driver has failed, because stack traces have usually followed the warnings."""
        if row["state"] == "FAILED" or row.get("timed_out"):
            for message in diagnosis.combine_failure_messages(row.get("executor_failure", ""), self._stderr.cause, row.get("heaps_mb", {})):
                self._report(f"sparkd submit: {message}")

    def _warn_once(self, message: str) -> None:
        if message and message not in self._diagnosed:
            self._diagnosed.add(message)
            self._report(f"sparkd submit: warning: {message}")

    def poll_driver_if_due(self) -> None:
        """Query the leader if a check is due, and report what has changed. Raises ClientError if there is no leader."""
        if self._clock() < self._due_s:
            return
        self._interval_s = min(2 * self._interval_s, LONGEST_EXPLAIN_S)
        self._due_s = self._clock() + self._interval_s
        with contextlib.suppress(Refused):  # These messages are optional, so a rejected request must not stop the output.
            if self.state in _WAITING:
                self._report_waiting_reason()
                return
            row = self._client.driver(self._id)
            if row["supervise"]:
                self._due_s = self._clock() + RESTART_POLL_S
            elif row.get("applications"):
                self._due_s = min(self._due_s, self._clock() + EXECUTOR_POLL_S)
            self._report_restarts(row)
            self._report_application_warning(row)
            self.report_new_warnings(row)

    def _report_waiting_reason(self) -> None:
        sentences = [sentence for sentence in self._client.explain(self._id) if not _HISTORY.match(sentence)]
        reason = "".join(_DETAILS.sub("", sentence) for sentence in sentences)
        if reason != self._reason and f" is {self.state}" in sentences[0]:  # The driver may have started since the last poll.
            self._reason = reason
            self._report_wrapped_message(f"sparkd submit: {' '.join(sentences)}")
