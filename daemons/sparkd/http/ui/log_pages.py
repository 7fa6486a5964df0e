"""The page of a log, its download, and the updates for Follow. A worker and the leader serve them from different sources.

Offsets count all bytes that the process has written, as in log_relay.py, so a rotation does not change them.
Source of the parameters: org.apache.spark.deploy.worker.ui.LogPage.
"""

from __future__ import annotations

import asyncio
import contextlib
import re
from collections.abc import Awaitable, Callable, Mapping, Sequence
from dataclasses import dataclass
from functools import partial
from http import HTTPStatus
from typing import Any, Literal

from aiohttp import web

from ...processes.logs import NAMES, LogSlice
from ..log_relay import READ_BYTES
from . import formatting as ui_format
from . import views as ui_views
from .rendering import parse_int_or_default, plain_text_response, redirect_to_trailing_slash

#: Default size of a log page in bytes.
PAGE_BYTES = 100 * 1024
#: A job controls the content of its log, so a browser must never interpret a log as a page or a script.
TEXT_HEADERS = {
    "Content-Type": "text/plain; charset=utf-8",
    "X-Content-Type-Options": "nosniff",
    "Content-Security-Policy": "default-src 'none'; sandbox",
    "Cache-Control": "no-store",
}


class NoLog(Exception):
    """A log cannot be shown. `status` is the HTTP status code, and the message gives the reason. `job_path` leads to the job."""

    def __init__(self, status: int, why: str, job_path: str = "") -> None:
        super().__init__(why)
        self.job_path = job_path
        self.status = status


@dataclass(frozen=True, slots=True)
class LogName:
    """One stream of a driver's attempt or of an executor. `number` is None if a request does not select an attempt."""

    kind: Literal["driver", "executor"]
    owner: str
    number: int | None
    stream: str

    @property
    def driver_or_executor_url_params(self) -> dict[str, str]:
        """The query parameters that select the process."""
        if self.kind == "driver":
            return {"driverId": self.owner, "attempt": str(self.number)}
        return {"appId": self.owner, "executorId": str(self.number)}

    @property
    def job_path(self) -> str:
        """The path of the job's page on the leader."""
        return ui_format.job_page_path(self.owner, is_driver=self.kind == "driver")

    @property
    def attempt_or_executor_label(self) -> str:
        """The process within its job, such as "attempt 2"."""
        return f"{'attempt' if self.kind == 'driver' else 'executor'} {self.number}"


@dataclass(frozen=True, slots=True)
class LogPart:
    """The result of a read. `is_copy` means that the bytes come from the masters' copy. `warning` says why the end may be missing."""

    found: LogSlice
    is_copy: bool = False
    warning: str = ""


@dataclass(frozen=True, slots=True)
class Log:
    """A log that the client may read. `read` takes an offset, or None for the end, and a length. It raises NoLog.

    `ended` is determined before any read, so a read that reaches the end of an ended log has all the output.
    """

    name: LogName
    job_name: str
    ended: bool
    read: Callable[[int | None, int], Awaitable[LogPart]]
    attempts: Sequence[int] = ()
    awaits_retry: bool = False  # The job is queued for another attempt.

    @property
    def next_attempt(self) -> int | None:
        """The first later attempt that was launched."""
        return next((number for number in self.attempts if number > (self.name.number or 0)), None)


OpenLog = Callable[[web.Request], Awaitable[Log]]
Render = Callable[[web.Request, str, Mapping[str, Any], int], web.Response]


def parse_log_name(query: Mapping[str, str]) -> LogName:
    """Return the log that a request selects. Raises NoLog."""
    stream = query.get("logType", "stdout")
    if stream not in NAMES:
        raise NoLog(HTTPStatus.BAD_REQUEST, f"logType is {stream[:64]!r}. Use stdout or stderr.")
    if query.get("driverId"):
        attempt = parse_int_or_default(query.get("attempt"), -1)
        return LogName("driver", query["driverId"], attempt if attempt >= 0 else None, stream)
    executor = parse_int_or_default(query.get("executorId"), -1)
    if query.get("appId") and executor >= 0:
        return LogName("executor", query["appId"], executor, stream)
    raise NoLog(HTTPStatus.BAD_REQUEST, "The request must specify either driverId, or both appId and executorId.")


def parse_byte_range(query: Mapping[str, str], max_bytes: int = READ_BYTES) -> tuple[int | None, int]:
    """Return the requested offset, which is None for the end of the log, and the length."""
    offset = parse_int_or_default(query["offset"], 0) if query.get("offset") else None
    return offset, min(max(parse_int_or_default(query.get("byteLength"), PAGE_BYTES), 1), max_bytes)


def log_slice_response(found: LogSlice) -> web.Response:
    """Return log bytes. The headers X-Log-Begin, X-Log-End and X-Log-Total give the byte range and the log's size."""
    headers = {"X-Log-Begin": str(found.begin), "X-Log-End": str(found.end), "X-Log-Total": str(found.total)}
    return web.Response(body=found.text, headers=TEXT_HEADERS | headers)


def describe_missing_log_parts(start: LogPart) -> list[str]:
    """Return the sentences that say which parts of a log are missing. `start` is the result of a read at offset 0."""
    found = start.found
    sentences = [start.warning] if start.warning else []
    if found.write_errno:
        sentences.append(found.describe_dropped_output("this log"))
    if start.is_copy and found.begin:
        kept, total = ui_format.format_bytes(found.total - found.begin), ui_format.format_bytes(found.total)
        sentences.append(
            f"This is only a part of the log. The worker cannot provide the log, and the masters' copy has the last {kept} of {total}."
        )
    elif found.begin:
        missing = ui_format.format_bytes(found.begin)
        sentences.append(f"The first {missing} of this log are missing, because log rotation has deleted them (spark.sparkd.log.keep).")
    return sentences


def file_name_for_download(name: LogName, is_complete: bool) -> str:
    """Return the name of a downloaded log."""
    stem = re.sub(r"[^A-Za-z0-9_-]", "-", f"{name.owner[:100]}-{name.attempt_or_executor_label}-{name.stream}")
    return f"{stem}{'' if is_complete else '-partial'}.txt"


def add_log_routes(app: web.Application, path: str, open_log: OpenLog, render: Render) -> None:
    """Add a log's page at `path`, and the log's text below that path."""
    app.router.add_get(path, redirect_to_trailing_slash)
    app.router.add_get(f"{path}/", partial(_handle_log_page, open_log, render))
    app.router.add_get(f"{path}/part", partial(_handle_log_range, open_log))
    app.router.add_get(f"{path}/raw", partial(_handle_log_download, open_log, "inline"))
    app.router.add_get(f"{path}/download", partial(_handle_log_download, open_log, "attachment"))


async def _handle_log_page(open_log: OpenLog, render: Render, request: web.Request) -> web.Response:
    """Return a page of a log with links to the adjacent pages. Without an offset, show the end of the log."""
    offset, length = parse_byte_range(request.query)
    try:
        log = await open_log(request)
        start, part = await asyncio.gather(log.read(0, 0), log.read(offset, length))
    except NoLog as error:
        message = {"heading": "Log not available", "text": str(error), "job_path": error.job_path}
        return render(request, "message.html.j2", message, error.status)
    found = part.found
    values = {
        "log": log,
        "slice": ui_views.build_log_page_range(found.begin, found.end, found.total, length, first=start.found.begin),
        "text": ui_format.decode_log_for_display(found.text),
        "gaps": describe_missing_log_parts(start),
        "is_complete_copy": start.is_copy and not start.found.begin,
    }
    return render(request, "log.html.j2", values, HTTPStatus.OK)


async def _handle_log_range(open_log: OpenLog, request: web.Request) -> web.Response:
    """Return a byte range for Follow.

    X-Log-Ended is true if the process writes no more output. X-Log-Next-Attempt is the number of a later attempt, or "queued".
    """
    try:
        log = await open_log(request)
        part = await log.read(*parse_byte_range(request.query))
    except NoLog as error:
        return plain_text_response(error.status, str(error))
    response = log_slice_response(part.found)
    response.headers["X-Log-Ended"] = "true" if log.ended else "false"
    if log.next_attempt or log.awaits_retry:
        response.headers["X-Log-Next-Attempt"] = str(log.next_attempt or "queued")
    return response


async def _handle_log_download(open_log: OpenLog, disposition: str, request: web.Request) -> web.StreamResponse:
    """Stream a log up to its current end. If a part is missing, the first lines and the file name say so."""
    try:
        log = await open_log(request)
        start = await log.read(0, 0)
    except NoLog as error:
        return plain_text_response(error.status, str(error))
    gaps = describe_missing_log_parts(start)
    if not log.ended:
        gaps.append("The process had not ended when this log was read, so later output is missing.")
    preface = "".join(f"[sparkd: {sentence}]\n" for sentence in gaps).encode()
    response = web.StreamResponse(headers=TEXT_HEADERS)
    response.headers["Content-Disposition"] = f'{disposition}; filename="{file_name_for_download(log.name, is_complete=not gaps)}"'
    response.content_length = len(preface) + start.found.total - start.found.begin
    if request.method == "HEAD":
        return response
    with contextlib.suppress(ConnectionError):  # The client has cancelled the download.
        await response.prepare(request)
        await response.write(preface)
        if not await _stream_log_range(log, start.found.begin, start.found.total, response):
            request.protocol.force_close()  # The body is shorter than its Content-Length, so the client reports a failure.
    return response


async def _stream_log_range(log: Log, begin: int, end: int, response: web.StreamResponse) -> bool:
    """Send a byte range with at most READ_BYTES in memory, and return whether all bytes were sent."""
    position = begin
    try:
        while position < end:
            found = (await log.read(position, min(READ_BYTES, end - position))).found
            if found.begin != position or not found.text:
                raise NoLog(HTTPStatus.GONE, "The next part was deleted, or its worker has stopped.")
            await response.write(found.text)
            position = found.end
    except NoLog as error:
        # A browser shows the text of a failed response without an error. The notice must not fill the announced length.
        notice = f"\n[sparkd: The transfer has failed, so the rest of the log is missing. {error}]\n".encode()
        await response.write(notice[: end - position - 1])
        return False
    return True
