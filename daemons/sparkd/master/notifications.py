"""Sends the notifications in the schedules' outboxes while this master leads. schedules/notifications.py has the rules.

The URLs are secrets, so no log line and no error contains any part of a URL. Each request runs in a thread of its own.
"""

from __future__ import annotations

import asyncio
import contextlib
import http.client
import json
import logging
import time
import urllib.error
import urllib.request
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from pathlib import Path

from ..config.files import FileProblem
from ..config.named_urls import read_named_urls
from ..core.schedule_records import Result, Schedule
from ..core.values import Json
from ..errors import NotAlive, ScheduleError
from ..http.interfaces import MasterInterface
from ..schedules import notifications
from ..util.background import run_in_daemon_thread
from ..util.clock import seconds_since_boot
from ..util.secret_urls import build_request_with_basic_auth, describe_error_without_url
from ..util.tasks import Tasks
from ..util.tls import system_ca_context

log = logging.getLogger(__name__)

#: Seconds between two checks of the outboxes. A check starts at most one request to each URL, as Slack's rate limit requires.
CHECK_S = 1.0
#: Seconds within which a server must respond.
TIMEOUT_S = 10.0


class UrlsFile:
    """The file of spark.sparkd.notificationUrlsFile, which is read again whenever it changes. A missing or invalid file has no URLs."""

    def __init__(self, path: Path | None) -> None:
        self._path = path
        self._version: tuple[int, ...] = ()
        self._urls: Mapping[str, str] = {}

    def load_current_urls(self) -> Mapping[str, str]:
        """Return the URLs by name."""
        if self._path is None:
            return {}
        try:
            status = self._path.stat()
        except OSError:
            return {}
        version = (status.st_ino, status.st_size, status.st_mtime_ns, status.st_ctime_ns)
        if version != self._version:
            self._version = version
            try:
                self._urls = read_named_urls(self._path)
            except FileProblem as error:
                self._urls = {}
                log.error("event=notification_urls_invalid why=%s", json.dumps(str(error)))
        return self._urls


@dataclass(slots=True)
class _Receiver:
    """The requests to one URL. `failures` counts the consecutive failed requests, and `error` describes the last of them."""

    is_busy: bool = False
    failures: int = 0
    error: str = ""
    retry_at_s: float = 0.0


@dataclass(frozen=True, slots=True)
class _Outcome:
    """The outcome of a request. `error` is the kind of the error, or "" if the server has accepted the message."""

    error: str = ""
    retry_after_s: float = 0.0


class Notifications:
    """A master's sender of notifications. `acknowledge` removes a delivered result from the outbox of the named schedule."""

    def __init__(self, master: MasterInterface, tasks: Tasks, acknowledge: Callable[[str, Result], None]) -> None:
        self._master = master
        self._tasks = tasks
        self._acknowledge = acknowledge
        self._file = UrlsFile(master.settings.notification_urls_file)
        self._receivers: dict[str, _Receiver] = {}  # The key is the URL, so that a corrected URL is tried without a delay.

    def last_errors_by_destination(self) -> dict[str, str]:
        """Return the names of the URLs, each with the error of its last request or ""."""
        return {name: self._receivers[url].error if url in self._receivers else "" for name, url in self._file.load_current_urls().items()}

    async def run_delivery_loop(self) -> None:
        """Send the notifications while this master leads. Runs until it is cancelled."""
        while True:
            await asyncio.sleep(CHECK_S)
            self.start_due_deliveries()

    def start_due_deliveries(self) -> list[asyncio.Task[None]]:
        """Start the requests that are due, and return their tasks."""
        cluster = self._master.cluster()
        if cluster is None:
            return []
        urls = self._file.load_current_urls()
        pending: dict[str, list[tuple[Schedule, Result]]] = {}
        for schedule in cluster.schedules.values():
            if schedule.outbox and schedule.notify in urls:
                pending.setdefault(urls[schedule.notify], []).extend((schedule, result) for result in schedule.outbox)
        self._receivers = {url: self._receivers.get(url, _Receiver()) for url in pending}
        started = []
        for url, receiver in self._receivers.items():
            if not receiver.is_busy and seconds_since_boot() >= receiver.retry_at_s:
                # Each retry takes the next notification, so that a message that the server rejects does not block the other messages.
                schedule, result = pending[url][receiver.failures % len(pending[url])]
                receiver.is_busy = True
                started.append(self._tasks.spawn(self._deliver_notification(url, receiver, schedule, result)))
        return started

    async def _deliver_notification(self, url: str, receiver: _Receiver, schedule: Schedule, result: Result) -> None:
        try:
            # A result that is not stored yet could still be lost in a failover.
            if await self._master.wait_until_stored() and (message := await self._build_message(schedule, result)):
                self._record_delivery_result(receiver, schedule, result, await _post_with_timeout(url, message))
        except Exception:
            log.exception("event=defect where=notifications")
            self._record_delivery_result(receiver, schedule, result, _Outcome("internal error; see the leader's log"))
        finally:
            receiver.is_busy = False

    def _record_delivery_result(self, receiver: _Receiver, schedule: Schedule, result: Result, outcome: _Outcome) -> None:
        """Delay the next request after an error, or remove a delivered result from the outbox."""
        subject = f"schedule={schedule.name} scheduled_s={result.scheduled_s} notify={schedule.notify}"
        receiver.error = outcome.error
        if outcome.error:
            receiver.failures += 1
            receiver.retry_at_s = seconds_since_boot() + notifications.retry_delay_s(receiver.failures, outcome.retry_after_s)
            log.warning("event=notification_failed %s why=%s", subject, json.dumps(outcome.error))
            return
        receiver.failures = 0
        log.info("event=notification_sent %s", subject)
        with contextlib.suppress(NotAlive, ScheduleError):  # The next leader sends the message again, or the schedule was deleted.
            self._acknowledge(schedule.name, result)

    async def _build_message(self, schedule: Schedule, result: Result) -> dict[str, Json] | None:
        """Return the body of a notification, or None if this master no longer leads."""
        from ..http.log_relay import Tail, fetch_stderr_tail  # Imported lazily, as in Master.start.

        cluster = self._master.cluster()
        if cluster is None:
            return None
        driver = cluster.find_driver(result.driver_id)
        tail = await fetch_stderr_tail(self._master, driver) if driver and notifications.may_quote_stderr(schedule, driver) else Tail()
        cause = notifications.describe_failure_cause(result, cluster, tail.cause, tail.error)
        arguments = (*driver.description.argv, *driver.description.arguments) if driver else ()
        # The search for many variables in a long exception must not delay the lease's renewal.
        cause = await asyncio.to_thread(notifications.redact_failure_cause, cause, schedule.submission, arguments)
        return notifications.build_message(schedule, result, cause, driver is not None, self._cluster_name_and_web_urls())

    def _cluster_name_and_web_urls(self) -> notifications.Site:
        settings = self._master.settings
        proxy = settings.web.proxy or ""
        if proxy.startswith(("http://", "https://")):
            return notifications.Site(settings.cluster_name, [proxy])
        masters = (self._master.address(), *self._master.masters())
        return notifications.Site(settings.cluster_name, list(dict.fromkeys(master.web_ui for master in masters if master.web_ui)))


async def _post_with_timeout(url: str, message: Mapping[str, Json]) -> _Outcome:
    """Post a message within TIMEOUT_S."""
    # The default executor is not used, because hung requests would occupy its few threads.
    request = asyncio.wrap_future(run_in_daemon_thread(lambda: _send_http_request(url, json.dumps(message).encode())))
    await asyncio.wait([request], timeout=TIMEOUT_S)
    return request.result() if request.done() else _Outcome(describe_error_without_url(TimeoutError(), TIMEOUT_S))


class _NoRedirects(urllib.request.HTTPRedirectHandler):
    """Turns a redirect into an HTTPError."""

    def http_error_302(self, *_: object, **__: object) -> None:
        """Leave the response to the default handler. The base class would parse the location, and quote it in its errors."""

    http_error_301 = http_error_303 = http_error_307 = http_error_308 = http_error_302


def _send_http_request(url: str, body: bytes) -> _Outcome:
    """Send a request, and read only the response's status and headers."""
    try:
        request = build_request_with_basic_auth(url)
        request.add_header("Content-Type", "application/json")
        opener = urllib.request.build_opener(_NoRedirects, urllib.request.HTTPSHandler(context=system_ca_context()))
        opener.open(request, body, TIMEOUT_S).close()
    except urllib.error.HTTPError as error:
        retry_after_s = notifications.parse_retry_after_s(error.headers.get("Retry-After", ""), time.time())
        return _Outcome(describe_error_without_url(error, TIMEOUT_S), retry_after_s)
    except (OSError, ValueError, http.client.HTTPException) as error:
        return _Outcome(describe_error_without_url(error, TIMEOUT_S))
    return _Outcome()
