"""Fake daemons with configurable state for HTTP tests, and a client that reads complete responses."""

from __future__ import annotations

import asyncio
import json
import ssl
import time
from collections.abc import AsyncIterator, Mapping, Sequence
from contextlib import asynccontextmanager
from dataclasses import KW_ONLY, dataclass, field
from typing import Any

import aiohttp
from yarl import URL

from sparkd.coordination.api import MasterAddress, SetAside
from sparkd.core.cluster import Cluster
from sparkd.core.effects import Answer
from sparkd.core.events import ClearCompleted, KillAllDrivers, KillDriver, ProcessChanged, Revoke, SubmitDriver, UnregisterApplication
from sparkd.core.states import MasterStatus
from sparkd.core.values import DriverDescription, Epoch, Now, Policy, ProcessRef, ProcessReport, WorkerInfo
from sparkd.http.interfaces import LogSlice, NotAlive, NotDurable
from sparkd.http.server import RunningServers, start_master_servers, start_worker_server
from sparkd.master.notifications import Notifications
from sparkd.master.schedule_runner import Schedules
from sparkd.settings import MasterSettings, RestSettings, WebSettings, WorkerSettings
from sparkd.util.tasks import Tasks
from support.polling import DEADLINE_S

ME = MasterAddress("127.0.0.1", 7077, "http://127.0.0.1:8080", "http://127.0.0.1:6066")
OTHER = MasterAddress("other", 7077, "http://other:8080", "http://other:6066")
LOOPBACK = WebSettings(host="127.0.0.1", port=0)


def master_settings(**rest: Any) -> MasterSettings:
    """Return master settings that use free loopback ports. REST needs no authentication unless `rest` overrides that."""
    values = {"port": 0, "open_to_all": True} | rest
    return MasterSettings(host="127.0.0.1", web=LOOPBACK, rest=RestSettings(**values))


WORKER = WorkerInfo("worker-20260101000000-127.0.0.1-1", "127.0.0.1", 1, cores=3, memory_mb=3072, web_ui="http://127.0.0.1:1")


def report(driver_id: str, state: str, seq: int, **more: Any) -> ProcessChanged:
    """Return WORKER's report on the first attempt of a driver."""
    return ProcessChanged(WORKER.id, ProcessReport(ProcessRef("driver", driver_id, 1), state, 1, 512, seq=seq, **more))


@dataclass
class FakeMaster:
    """A fake master that uses the real scheduling core."""

    settings: MasterSettings = field(default_factory=master_settings)
    _: KW_ONLY
    reported_status: MasterStatus = MasterStatus.ALIVE
    led_by: MasterAddress | None = ME
    term: Epoch | None = field(default_factory=lambda: Epoch("c1", 7))
    connected: bool = True
    core: Cluster = field(default_factory=lambda: Cluster(Policy()))
    durable: bool = True
    deposed_meanwhile: bool = False
    submitted: list[tuple[DriverDescription, str]] = field(default_factory=list)
    shown: int = 0
    numbers: dict[str, float] = field(default_factory=dict)
    quarantined: list[SetAside] = field(default_factory=list)

    owners = None

    def __post_init__(self):
        self.schedules = Schedules(self)
        self.notifications = Notifications(self, Tasks("test"), self.schedules.acknowledge_notification)

    def status(self) -> MasterStatus:
        return self.reported_status

    def address(self) -> MasterAddress:
        return ME

    def leader(self) -> MasterAddress | None:
        return self.led_by

    def epoch(self) -> Epoch | None:
        return self.term

    def status_since_ms(self) -> int:
        return 1_700_000_000_000

    def masters(self) -> Sequence[MasterAddress]:
        return [ME, OTHER]

    def cluster(self) -> Cluster | None:
        return self.core if self.reported_status is not MasterStatus.STANDBY else None

    async def wait_until_stored(self) -> bool:
        return self.cluster() is not None

    def quarantined_records(self) -> Sequence[SetAside]:
        return self.quarantined

    def coordination_status(self) -> Mapping[str, object]:
        return {"engine": "NONE", "connected": self.connected}

    def metric_values(self) -> Mapping[str, float]:
        return self.numbers

    def job_defaults(self):
        return None

    def key_expiry_s(self, key_id):
        return float("inf")

    def secret_rotation_report(self):
        return {}

    def has_missed_key_rotation(self):
        return False

    def revocations(self):
        return self.core.revocations

    async def revoke(self, revocation) -> None:
        self._lead()
        self.handle(Revoke((revocation,)))

    def state_version(self) -> int:
        return self.shown

    async def wait_for_change(self, since: int, timeout_s: float) -> int:
        end = time.monotonic() + timeout_s
        await asyncio.sleep(0)
        while since == self.shown and (left := end - time.monotonic()) > 0:
            await asyncio.sleep(min(left, 0.05))
        return self.shown

    def _lead(self) -> None:
        if self.reported_status is not MasterStatus.ALIVE:
            raise NotAlive(self.reported_status, self.led_by)
        if not self.durable:
            raise NotDurable("The store does not take it: disk full")
        if self.deposed_meanwhile:
            raise NotAlive(MasterStatus.STANDBY, OTHER, uncertain=True)

    def handle(self, event: Any) -> Answer:
        """Pass an event to the core and return its Answer, or a successful Answer if it produced none."""
        self.shown += 1
        outcome = self.core.handle_event(event, Now(time.time_ns() // 1_000_000, time.monotonic()))
        return next((effect for effect in outcome.effects if isinstance(effect, Answer)), Answer(0, True, ""))

    async def submit(self, description: DriverDescription, request_id: str = "") -> Answer:
        self._lead()
        self.submitted.append((description, request_id))
        return self.handle(SubmitDriver(0, description, request_id))

    async def kill_driver(self, driver_id: str, give_up: bool = False, repeat_writes: bool = False) -> Answer:
        self._lead()
        return self.handle(KillDriver(0, driver_id, give_up, repeat_writes=repeat_writes))

    async def kill_all(self) -> Answer:
        self._lead()
        return self.handle(KillAllDrivers(0))

    async def clear_completed(self) -> Answer:
        self._lead()
        return self.handle(ClearCompleted(0))

    async def kill_application(self, app_id: str) -> Answer:
        self._lead()
        if app_id not in self.core.applications:
            return Answer(0, False, f"Application {app_id} is not active.", app_id)
        self.handle(UnregisterApplication(app_id, "KILLED", "killed"))
        return Answer(0, True, f"Kill request for {app_id} submitted", app_id)

    async def decommission(self, hosts: Sequence[str]) -> Answer:
        self._lead()
        return Answer(0, True, "")


@dataclass
class FakeWorker:
    """A fake worker with a fixed list of processes."""

    settings: WorkerSettings = field(default_factory=lambda: WorkerSettings("127.0.0.1", (("127.0.0.1", 7077),), web=LOOPBACK, cores=4))
    reported_status: str = "ALIVE"
    led_by: MasterAddress | None = ME
    runs: tuple[ProcessReport, ...] = ()
    ran: tuple[ProcessReport, ...] = ()
    has_logins: bool = field(default=False, kw_only=True)

    def worker_id(self) -> str:
        return "worker-1"

    def state(self) -> str:
        return self.reported_status

    def address(self) -> tuple[str, int]:
        return ("127.0.0.1", 7078)

    def leader(self) -> MasterAddress | None:
        return self.led_by

    def epoch(self) -> Epoch | None:
        return Epoch("c1", 7)

    def requires_login(self) -> bool:
        return self.has_logins

    def running_processes(self) -> Sequence[ProcessReport]:
        return self.runs

    def finished_processes(self) -> Sequence[ProcessReport]:
        return self.ran

    def used_cores_and_memory(self) -> tuple[int, int]:
        return (2, 512)

    def journal_backlog(self) -> int:
        return 3

    def operator_warnings(self) -> Sequence[str]:
        return ()

    def metric_values(self) -> Mapping[str, float]:
        return {"refused_stale_commands_total": 2.0}

    def job_name_and_command(self, owner: str) -> Mapping[str, str]:
        return {"name": f"name of {owner}", "command": "sleep 1"}

    def read_log(self, owner: str, number: int, name: str, offset: int | None, length: int) -> LogSlice:
        raise KeyError(owner)

    read_output = read_log

    def state_version(self) -> int:
        return 0

    async def wait_for_change(self, since: int, timeout_s: float) -> int:
        await asyncio.sleep(timeout_s)
        return self.state_version()


@dataclass
class Reply:
    """A complete HTTP response."""

    status: int
    headers: Mapping[str, str]
    body: bytes

    @property
    def json(self) -> Any:
        """The body as JSON."""
        return json.loads(self.body)


class Client:
    """An HTTP client for the web UI port and the REST port of a running daemon."""

    def __init__(self, running: RunningServers, session: aiohttp.ClientSession, tls: ssl.SSLContext | None = None) -> None:
        self.tls = tls
        self.running = running
        self.session = session

    async def web(self, path: str, method: str = "GET", **more: Any) -> Reply:
        """Send a request to the web UI port."""
        return await self._ask(self.running.web_port, path, method, more)

    async def rest(self, path: str, method: str = "GET", **more: Any) -> Reply:
        """Send a request to the REST port."""
        return await self._ask(self.running.rest_port, path, method, more)

    async def _ask(self, port: int, path: str, method: str, more: dict[str, Any]) -> Reply:
        url: str | URL = f"http://127.0.0.1:{port}{path}"
        if self.tls is not None:
            url, more = URL(f"https://127.0.0.1:{port}{path}", encoded=True), {"ssl": self.tls, **more}
        async with self.session.request(method, url, allow_redirects=False, **more) as answer:
            return Reply(answer.status, answer.headers, await answer.read())


@asynccontextmanager
async def serving(
    daemon: FakeMaster | FakeWorker, tls: ssl.SSLContext | None = None, timeout_s: float = DEADLINE_S
) -> AsyncIterator[Client]:
    """Run the daemon's servers on loopback, and yield a client for them."""
    running = await (start_master_servers(daemon) if isinstance(daemon, FakeMaster) else start_worker_server(daemon))
    try:
        async with aiohttp.ClientSession(timeout=aiohttp.ClientTimeout(total=timeout_s)) as session:
            yield Client(running, session, tls)
    finally:
        await running.close()
