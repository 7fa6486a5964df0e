"""Sends the notifications in the schedules' outboxes while this master leads. schedules/outbox.py has the rules.

The URLs are secrets, so no log line and no error contains any part of a URL. Each request runs in a thread of its own.
"""

from __future__ import annotations

import asyncio
import http.client
import json
import logging
import time
import urllib.error
import urllib.request
from collections.abc import Callable, Collection, Mapping
from dataclasses import dataclass, replace
from pathlib import Path

from ..config.files import FileProblem
from ..config.named_urls import read_named_urls
from ..core.schedule_records import Result, Schedule
from ..core.values import Json
from ..errors import NotAlive, ScheduleError
from ..http.interfaces import MasterInterface
from ..schedules import notifications, outbox
from ..util.background import run_in_daemon_thread
from ..util.clock import seconds_since_boot, unix_time_ms
from ..util.secret_urls import build_request_with_basic_auth, describe_error_without_url
from ..util.tasks import Tasks
from ..util.tls import system_ca_context

log = logging.getLogger(__name__)

#: Seconds between two checks of the outboxes. A check starts at most one request to each URL, as Slack's rate limit requires.
CHECK_S = 1.0
#: Seconds within which a server must respond.
TIMEOUT_S = 10.0
#: A repeated request for a test message gets the earlier outcome for this many seconds, because a client retries after a short timeout.
TEST_INTERVAL_S = 20.0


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
    """The requests to one URL. `retry_at_s` is the end of a delay that the server has requested."""

    is_busy: bool = False
    retry_at_s: float = 0.0


@dataclass(slots=True)
class _Sender:
    """The requests of one schedule. `failures` counts the consecutive failed requests, and `error` describes the last of them."""

    failures: int = 0
    error: str = ""
    retry_at_s: float = 0.0
    turn: int = 0  #: The number of its last request. The schedule with the lowest number goes next.


@dataclass(frozen=True, slots=True)
class _Outcome:
    """The outcome of a request. `error` is the kind of the error, or "" if the server has accepted the message."""

    error: str = ""
    retry_after_s: float = 0.0


class Notifications:
    """A master's sender of notifications. `acknowledge` gets the record of a schedule whose outbox was delivered."""

    def __init__(self, master: MasterInterface, tasks: Tasks, acknowledge: Callable[[Schedule], None]) -> None:
        self._master = master
        self._tasks = tasks
        self._acknowledge = acknowledge
        self._file = UrlsFile(master.settings.notification_urls_file)
        self._request_count = 0
        # The keys include the URL, so that a corrected URL is tried without a delay.
        self._receivers: dict[str, _Receiver] = {}
        self._senders: dict[tuple[str, str], _Sender] = {}
        self._tests: dict[tuple[str, str], tuple[float, asyncio.Task[_Outcome]]] = {}

    def destination_names(self) -> Collection[str]:
        """Return the names of the URLs."""
        return self._file.load_current_urls().keys()

    def last_errors_by_schedule(self) -> dict[str, str]:
        """Return the error of each schedule's last request, unless that request has succeeded."""
        return {name: sender.error for (name, _), sender in self._senders.items() if sender.error}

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
        schedules = {(schedule.name, urls[schedule.notify]): schedule for schedule in cluster.schedules.values() if schedule.notify in urls}
        self._senders = {key: self._senders.get(key, _Sender()) for key in schedules}
        self._receivers = {url: self._receivers.get(url, _Receiver()) for _, url in schedules}
        started = []
        for (name, url), sender in sorted(self._senders.items(), key=lambda item: item[1].turn):
            schedule = schedules[name, url]
            receiver = self._receivers[url]
            if receiver.is_busy or seconds_since_boot() < max(receiver.retry_at_s, sender.retry_at_s):
                continue
            if outbox.is_message_due(schedule, unix_time_ms() // 1000):
                receiver.is_busy = True
                self._request_count += 1
                sender.turn = self._request_count
                started.append(self._tasks.spawn(self._deliver_outbox(url, receiver, sender, schedule)))
        return started

    async def _deliver_outbox(self, url: str, receiver: _Receiver, sender: _Sender, schedule: Schedule) -> None:
        try:
            # A result that is not stored yet could still be lost in a failover.
            if await self._master.wait_until_stored() and (message := await self._build_message(schedule, url)):
                self._record_delivery_result(receiver, sender, schedule, await _post_with_timeout(url, message))
        except (NotAlive, ScheduleError):  # The next leader sends the message again, or the schedule was deleted.
            pass
        except Exception:
            log.exception("event=defect where=notifications")
            self._record_delivery_result(receiver, sender, schedule, _Outcome("internal error; see the leader's log"))
        finally:
            receiver.is_busy = False

    def _record_delivery_result(self, receiver: _Receiver, sender: _Sender, schedule: Schedule, outcome: _Outcome) -> None:
        """Delay the schedule's next request after an error, or remove the delivered failures from its outbox."""
        subject = f"schedule={schedule.name} failures={len(schedule.outbox) + (schedule.unlisted_failures or 0)} notify={schedule.notify}"
        sender.error = outcome.error
        if outcome.error:
            sender.failures += 1
            sender.retry_at_s = seconds_since_boot() + notifications.retry_delay_s(sender.failures)
            receiver.retry_at_s = seconds_since_boot() + outcome.retry_after_s
            log.warning("event=notification_failed %s why=%s", subject, json.dumps(outcome.error))
            return
        sender.failures = 0
        log.info("event=notification_sent %s", subject)
        self._acknowledge(schedule)

    async def _build_message(self, schedule: Schedule, url: str) -> dict[str, Json] | None:
        """Return the body of a notification, or None if this master no longer leads."""
        from ..http.log_relay import Tail, fetch_stderr_tail  # Imported lazily, as in Master.start.

        cluster = self._master.cluster()
        if cluster is None:
            return None
        result = notifications.select_main_failure(schedule)
        driver = cluster.find_driver(result.driver_id)
        tail = await fetch_stderr_tail(self._master, driver) if driver and notifications.may_quote_stderr(schedule, driver) else Tail()
        is_still_waiting = result.scheduled_s == schedule.cursor_s and not result.driver_id
        obstacle = self._master.schedules.status(schedule.name).reason if is_still_waiting else ""
        arguments = (*driver.description.argv, *driver.description.arguments) if driver else ()
        # The search for many variables in a long text must not delay the lease's renewal.
        quoted = tail.error or await asyncio.to_thread(
            notifications.quote_lines_after_traceback, tail.text, schedule.submission, arguments, tail.last_exception
        )
        cause = notifications.describe_failure_cause(result, cluster, tail.cause, quoted, obstacle)
        cause = await asyncio.to_thread(notifications.redact_failure_cause, cause, schedule.submission, arguments)
        return notifications.build_message(schedule, cause, driver is not None, self._cluster_name_and_web_urls(), url)

    async def send_test_message(self, schedule: Schedule) -> None:
        """Post a test message to a schedule's URL. Raises ScheduleError unless the server accepts the message."""
        urls = self._file.load_current_urls()
        if not schedule.notify:
            raise ScheduleError(409, f"The schedule {schedule.name} notifies no URL. Submit it again with --notify NAME.")
        if why := notifications.destination_name_error(schedule.notify, urls):
            raise ScheduleError(409, why)
        url = urls[schedule.notify]
        now_s = seconds_since_boot()
        self._tests = {key: (started_s, task) for key, (started_s, task) in self._tests.items() if now_s - started_s < TEST_INTERVAL_S}
        if (schedule.name, url) not in self._tests:
            example = replace(schedule, outbox=(Result(unix_time_ms() // 1000, notifications.TEST),), unlisted_failures=None)
            message = notifications.build_message(example, notifications.TEST_CAUSE, False, self._cluster_name_and_web_urls(), url)
            self._tests[schedule.name, url] = (now_s, asyncio.create_task(_post_with_timeout(url, message)))
        _, request = self._tests[schedule.name, url]
        outcome = await asyncio.shield(request)
        if outcome.error:
            fix = f"Check the URL of {schedule.notify} in spark_notification_urls, and that the masters can reach that URL."
            raise ScheduleError(409, f"The leader cannot deliver the test message to {schedule.notify} ({outcome.error}). {fix}")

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
