"""A job's link, running stages, duration and peak memory in `sparkd submit --follow` and `sparkd status`. --no-progress omits them."""

from __future__ import annotations

import math
import time
from collections.abc import Callable, Mapping
from typing import Any

from ..client.rest import Client
from ..http.ui.formatting import format_duration
from .common import print_stderr_if_open
from .status_line import StatusLine

#: Seconds between requests for progress, on a terminal and otherwise.
TERMINAL_POLL_S = 2.0
PIPE_POLL_S = 10.0
#: Without a terminal, the minimum seconds between two lines.
PIPE_LINE_S = 30.0
#: Seconds that the leader may wait for the driver's response. The job's output is not copied meanwhile.
WAIT_S = 1


class ProgressDisplay:
    """Shows the progress of a followed driver on stderr."""

    def __init__(self, client: Client, driver_id: str, line: StatusLine, clock: Callable[[], float] = time.monotonic) -> None:
        self._client = client
        self._id = driver_id
        self._line = line
        self._clock = clock
        self._due_s = 0.0
        self._summary = ""
        self._problem = ""

    @property
    def max_update_interval_s(self) -> float:
        """The longest time that the caller should wait for output between calls of `update_progress`."""
        return TERMINAL_POLL_S if self._line.on_terminal else math.inf

    def print_web_ui_link(self) -> None:
        """Report the URL of the job's page, unless the request for it fails."""
        job = self._client.progress([self._id], wait_s=0).get(self._id)
        if job:
            print_stderr_if_open(f"{self._id} web UI: {job['url']}")

    def update_progress(self, running: bool) -> None:
        """Query the leader if a request is due, and show the progress."""
        if not running:
            self._summary = ""
            self._line.erase()
        elif self._line.on_terminal:
            self._update_status_line()
        else:
            self._print_progress_line_if_due()

    def _update_status_line(self) -> None:
        if self._clock() >= self._due_s:
            self._due_s = self._clock() + TERMINAL_POLL_S
            progress = self._query_progress()
            self._summary = progress["summary"] if progress else ""
        self._line.draw(self._summary)

    def _print_progress_line_if_due(self) -> None:
        if self._clock() < self._due_s or not self._line.at_line_start:
            return
        self._due_s = self._clock() + PIPE_POLL_S
        progress = self._query_progress()
        if not progress or progress["pending"]:
            return
        # Spark's UI is briefly unavailable while a healthy job starts or stops, so only a repeated problem is logged.
        new_problem = progress["problem"] not in ("", self._problem)
        self._problem = progress["problem"]
        if not new_problem and progress["summary"] != self._summary:
            self._summary = progress["summary"]
            print_stderr_if_open(f"{self._id} progress: {self._summary}")
            self._due_s = self._clock() + PIPE_LINE_S

    def _query_progress(self) -> Mapping[str, Any] | None:
        job = self._client.progress([self._id], WAIT_S).get(self._id)
        return job["progress"] if job else None


def format_duration_and_peak_memory(row: Mapping[str, Any]) -> str:
    """Return a terminated driver's duration since its submission, and the peak memory of each kind of process that was measured."""
    duration = f"{row['id']} took {format_duration(row['ended_ms'] - row['submitted_ms'])}."
    peaks = []
    if _peak_memory_mb(row):
        peaks.append(f"driver {_peak_memory_mb(row)} of {row['memory']} MiB")
    application = row.get("last_application")
    if application and _peak_memory_mb(application):
        limit = f" of {application['executor_limit_mb']}" if application.get("executor_limit_mb") else ""
        peaks.append(f"executor {_peak_memory_mb(application)}{limit} MiB")
    return f"{duration} Peak memory: {', '.join(peaks)}." if peaks else duration


def _peak_memory_mb(row: Mapping[str, Any]) -> int:
    return int(row["usage"]["peak_memory_mb"]) if row.get("usage") else 0


def query_progress_fields(client: Client, driver_id: str) -> dict[str, str]:
    """Return the fields `progress` and `web_ui` for `sparkd status`, as far as the leader provides them."""
    job = client.progress([driver_id]).get(driver_id)
    if not job:
        return {}
    return {"progress": job["progress"]["summary"] if job["progress"] else "", "web_ui": job["url"]}
