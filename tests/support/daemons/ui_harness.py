"""A small cluster for web UI tests: the real core, simulated workers, and fake daemons that serve its pages."""

from __future__ import annotations

import asyncio
import time
from collections.abc import Mapping, Sequence
from dataclasses import KW_ONLY, dataclass, field, replace

import pytest
from aiohttp import web

from sparkd.coordination.api import MasterAddress
from sparkd.core import events
from sparkd.core.cluster import Cluster
from sparkd.core.effects import Answer, EndProcess, LaunchDriver, LaunchExecutor, Outcome
from sparkd.core.entities import Application, Driver
from sparkd.core.job_progress import JobProgress, Stage
from sparkd.core.scheduling.queues import QUEUE_PROPERTY
from sparkd.core.states import MasterStatus
from sparkd.core.values import (
    ApplicationDescription,
    DriverDescription,
    Epoch,
    Now,
    Policy,
    ProcessRef,
    ProcessReport,
    Queue,
    ResourceProfile,
    Usage,
    WorkerInfo,
)
from sparkd.http.interfaces import LogSlice, NotAlive
from sparkd.http.log_relay import Tail
from sparkd.http.ui.master_pages import add_master_routes, add_worker_routes
from sparkd.settings import MasterSettings, RecoverySettings, RestSettings, WebSettings, WorkerSettings
from support.daemons import http_fakes

RECOVERY = RecoverySettings("ZOOKEEPER", zookeeper_url="spark82:2181,spark83:2181,spark84:2181")
SPARK82 = MasterAddress("spark82", 7077, "http://spark82:8080", "http://spark82:6066")
SPARK83 = MasterAddress("spark83", 7077, "http://spark83:8080", "http://spark83:6066")
USAGE = Usage(memory_mb=1536, peak_memory_mb=3072, cores=0.8, peak_cores=1.9, cpu_s=412.0)
STAGE = Stage(3, 0, "count at etl.py:7", "ACTIVE", tasks=40, finished_tasks=10, running_tasks=4, failed_tasks=2, started_ms=1, ended_ms=0)


class FakeStatusApi:
    """Replaces the leader's requests for stages. Every test whose application has a web UI needs it, because the hosts are made up."""

    URL = "http://app:4040"

    def __init__(self, monkeypatch: pytest.MonkeyPatch) -> None:
        self.progress = JobProgress(stages=(STAGE,))
        self.queried: list[str] = []
        monkeypatch.setattr("sparkd.http.progress.fetch_stages", self._fetch)
        monkeypatch.setattr("sparkd.http.progress.START_INTERVAL_S", 0)

    async def _fetch(self, _: object, application: Application, statuses: Sequence[str]) -> JobProgress:
        self.queried.append(application.id)
        return self.progress


class FakeStderr:
    """Replaces the requests for the exceptions that the overview and a schedule's page show. The workers' hosts are made up."""

    def __init__(self, monkeypatch: pytest.MonkeyPatch) -> None:
        self.tails: dict[str, Tail] = {}
        self.queried: list[str] = []
        monkeypatch.setattr("sparkd.http.ui.failure_causes.fetch_stderr_tail", self._fetch)

    async def _fetch(self, _: object, driver: Driver) -> Tail:
        self.queried.append(driver.id)
        return self.tails.get(driver.id, Tail())


class UiHarness:
    """A cluster and its clock. Its simulated workers launch and kill processes instantly."""

    def __init__(self, start_ms: int | None = None, policy: Policy | None = None) -> None:
        self.wall_ms = start_ms if start_ms is not None else time.time_ns() // 1_000_000
        self.boot_s = 1000.0
        self.cluster = Cluster(policy or Policy())
        self.version = 1
        self._waiting: set[asyncio.Event] = set()
        self._seq = 0

    @property
    def now(self) -> Now:
        return Now(self.wall_ms, self.boot_s)

    def handle(self, event: events.Event) -> Outcome:
        """Pass an event to the core, simulate the workers' reports for its effects, and return the event's outcome."""
        outcome = self.cluster.handle_event(event, self.now)
        for effect in outcome.effects:
            if isinstance(effect, LaunchDriver):
                description = effect.description
                self._report(effect.worker_id, effect.ref, "RUNNING", description.cores, description.memory_mb)
            elif isinstance(effect, LaunchExecutor):
                self._report(effect.worker_id, effect.ref, "RUNNING", effect.cores, effect.memory_mb)
            elif isinstance(effect, EndProcess):
                self._report(effect.worker_id, effect.ref, "KILLED", 0, 0, ended=True)
        self.touch()
        return outcome

    def _report(
        self, worker_id: str, ref: ProcessRef, state: str, cores: int, memory_mb: int, ended: bool = False, code: int | None = None
    ) -> None:
        self._seq += 1
        now = self.wall_ms
        report = ProcessReport(ref, state, cores, memory_mb, self._seq, now, now if ended else 0, code)
        self.handle(events.ProcessChanged(worker_id, report))

    def touch(self) -> None:
        """Increase the state version and wake the live update streams."""
        self.version += 1
        for waiting in self._waiting:
            waiting.set()

    async def changed(self, since: int, timeout_s: float) -> int:
        """Wait until the version differs from `since` or the timeout expires, and return the version."""
        if self.version == since:
            waiting = asyncio.Event()
            self._waiting.add(waiting)
            try:
                async with asyncio.timeout(timeout_s):
                    await waiting.wait()
            except TimeoutError:
                pass
            finally:
                self._waiting.discard(waiting)
        return self.version

    def worker(self, host: str, cores: int = 8, memory_mb: int = 15360, port: int = 41000) -> str:
        """Register a worker; return its id."""
        worker_id = f"worker-20261121090000-{host}-{port}"
        self.handle(events.WorkerRegistered(WorkerInfo(worker_id, host, port, cores, memory_mb, f"http://{host}:8081")))
        return worker_id

    def submit(
        self,
        *argv: str,
        cores: int = 1,
        memory_mb: int = 1024,
        supervise: bool = False,
        name: str = "",
        environment: Mapping[str, str] | None = None,
        queue: str = "",
        submitted_by: str = "",
    ) -> str:
        """Submit a command; return the driver's id."""
        description = DriverDescription(
            "command", name, argv, cores=cores, memory_mb=memory_mb, supervise=supervise, environment=environment or {}
        )
        description = replace(description, properties={QUEUE_PROPERTY: queue} if queue else {}, submitted_by=submitted_by)
        outcome = self.handle(events.SubmitDriver(1, description))
        return next(effect.id for effect in outcome.effects if isinstance(effect, Answer))

    def application(
        self, name: str, user: str = "anna", max_cores: int | None = 4, queue: str = "", driver_id: str = "", web_ui: str = ""
    ) -> str:
        """Register an application; return its id."""
        description = ApplicationDescription(
            name, user, f"{name}:{self.version}", max_cores, profile=ResourceProfile(0, 2, 2048), web_ui=web_ui
        )
        outcome = self.handle(events.RegisterApplication(1, replace(description, queue=queue, driver_id=driver_id)))
        return next(effect.id for effect in outcome.effects if isinstance(effect, Answer))

    def restart(self, driver_id: str, times: int) -> None:
        """Simulate restarts of a supervised driver, 1 s apart."""
        driver = self.cluster.drivers[driver_id]
        for _ in range(times):
            self._seq += 1
            self.wall_ms += 1000
            report = ProcessReport(
                driver.process_ref, "RUNNING", *driver.cores_and_memory_mb, self._seq, self.wall_ms, runs=driver.runs + 1
            )
            self.handle(events.ProcessChanged(driver.worker_id, report))

    def end(self, driver_id: str, state: str, code: int | None, message: str = "") -> None:
        """Simulate the exit of a running driver."""
        driver = self.cluster.drivers[driver_id]
        self._seq += 1
        report = ProcessReport(
            driver.process_ref,
            state,
            driver.description.cores,
            driver.description.memory_mb,
            self._seq,
            driver.started_ms,
            self.wall_ms,
            code,
            message,
        )
        self.handle(events.ProcessChanged(driver.worker_id, report))


@dataclass
class FakeMaster(http_fakes.FakeMaster):
    """A fake master that serves the cluster of a UiHarness."""

    harness: UiHarness
    _: KW_ONLY
    settings: MasterSettings = field(
        default_factory=lambda: MasterSettings("spark82", rest=RestSettings(open_to_all=True), recovery=RECOVERY)
    )
    me: MasterAddress = SPARK82
    led_by: MasterAddress | None = None
    others: Sequence[MasterAddress] = (SPARK83,)
    since: int = 0
    killed: list[tuple[str, str]] = field(default_factory=list)
    decommissioned: list[str] = field(default_factory=list)

    def address(self) -> MasterAddress:
        return self.me

    def leader(self) -> MasterAddress | None:
        return self.led_by or (self.me if self.reported_status is MasterStatus.ALIVE else None)

    def epoch(self) -> Epoch | None:
        return Epoch("3f1c9a52-7d1e-4d9b-8a80-31a3ec1f3e77", 8589934611)

    def status_since_ms(self) -> int:
        return self.since or self.harness.wall_ms

    def masters(self) -> Sequence[MasterAddress]:
        return [self.me, *self.others]

    def cluster(self) -> Cluster | None:
        return self.harness.cluster if self.reported_status is MasterStatus.ALIVE else None

    def coordination_status(self) -> Mapping[str, object]:
        return {
            "engine": "ZOOKEEPER",
            "connected": True,
            "server": ("spark83", 2181),
            "session": "0x10000b1d4e60003",
            "latch": "/spark/election/_c_7c1e-latch-0000000012",
            "lease_left_s": 2.84,
            "suspended": False,
            "cluster_id": "3f1c9a52-7d1e-4d9b-8a80-31a3ec1f3e77",
            "epoch": 8589934611,
            "elections": 3,
            "commits": 41,
            "last_commit_ms": 2.318,
            "masters": ["spark://spark82:7077"],
        }

    def state_version(self) -> int:
        return self.harness.version

    async def wait_for_change(self, since: int, timeout_s: float) -> int:
        return await self.harness.changed(since, timeout_s)

    async def kill_driver(self, driver_id: str, give_up: bool = False, repeat_writes: bool = False) -> Answer:
        return self._do("driver", driver_id, events.KillDriver(1, driver_id, give_up, repeat_writes=repeat_writes))

    async def kill_application(self, app_id: str) -> Answer:
        self.killed.append(("app", app_id))
        self.harness.handle(events.UnregisterApplication(app_id, "KILLED", "killed through the web UI"))
        return Answer(1, True, "", app_id)

    async def decommission(self, hosts: Sequence[str]) -> Answer:
        self.decommissioned.extend(hosts)
        return Answer(1, "spark84" in hosts, "one worker" if "spark84" in hosts else "no worker there")

    def _do(self, kind: str, entity: str, event: events.Event) -> Answer:
        if self.reported_status is not MasterStatus.ALIVE:
            raise NotAlive(self.reported_status, self.led_by)
        self.killed.append((kind, entity))
        outcome = self.harness.handle(event)
        return next(effect for effect in outcome.effects if isinstance(effect, Answer))


LOG = b"".join(b"line %05d of a log\n" % number for number in range(20_000))


@dataclass
class FakeWorker(http_fakes.FakeWorker):
    """A fake worker with a running driver, a finished driver and a running executor."""

    settings: WorkerSettings = field(
        default_factory=lambda: WorkerSettings(
            "spark84", (("spark82", 7077), ("spark83", 7077)), web=WebSettings(port=8081), cores=8, memory_mb=15360
        )
    )
    now_ms: int = field(default_factory=lambda: time.time_ns() // 1_000_000)
    log: bytes = LOG

    def worker_id(self) -> str:
        return "worker-20261121090000-spark84-41000"

    def address(self) -> tuple[str, int]:
        return ("spark84", 41000)

    def metric_values(self) -> Mapping[str, float]:
        return {}

    def state_version(self) -> int:
        return 1

    def leader(self) -> MasterAddress | None:
        return MasterAddress("spark82", 7077, "http://spark82:8080") if self.reported_status == "ALIVE" else None

    def epoch(self) -> Epoch | None:
        return Epoch("3f1c9a52", 8589934611)

    def running_processes(self) -> Sequence[ProcessReport]:
        now = self.now_ms
        return [
            ProcessReport(ProcessRef("driver", "driver-20261121093000-0007", 2), "RUNNING", 1, 1024, 3, now - 95_000, runs=4),
            ProcessReport(ProcessRef("executor", "app-20261121093500-0001", 0), "RUNNING", 2, 2048, 4, now - 700_000, usage=USAGE),
        ]

    def finished_processes(self) -> Sequence[ProcessReport]:
        now = self.now_ms
        ref = ProcessRef("driver", "driver-20261121093000-0003", 1)
        return [ProcessReport(ref, "FAILED", 1, 1024, 2, now - 9_000_000, now - 8_000_000, -9, "killed from outside")]

    def used_cores_and_memory(self) -> tuple[int, int]:
        return (3, 3072)

    def journal_backlog(self) -> int:
        return 0

    def operator_warnings(self) -> Sequence[str]:
        return ["The disk is full."] if self.reported_status != "ALIVE" else []

    def job_name_and_command(self, owner: str) -> Mapping[str, str]:
        return {
            "name": "nightly import",
            "command": "python3 import.py --password hunter2 --day 2026-11-20",
            "environment": "AWS_SECRET=never-shown",
        }

    def read_log(self, owner: str, number: int, name: str, offset: int | None, length: int) -> LogSlice:
        if (owner, number) not in {
            (report.ref.owner, report.ref.number) for report in (*self.running_processes(), *self.finished_processes())
        }:
            raise KeyError(owner)
        log = self.log if name == "stdout" else b""
        begin = max(0, len(log) - length) if offset is None else min(offset, len(log))
        return LogSlice(log[begin : begin + length], begin, min(begin + length, len(log)), len(log))

    read_output = read_log


@dataclass
class Served:
    """An app that listens on loopback."""

    port: int
    runner: web.AppRunner

    @property
    def url(self) -> str:
        return f"http://127.0.0.1:{self.port}"

    async def close(self) -> None:
        await self.runner.cleanup()


async def serve(daemon: FakeMaster | FakeWorker, port: int = 0) -> Served:
    """Serve a fake daemon's web UI on a loopback port."""
    app = web.Application()
    if isinstance(daemon, FakeMaster):
        add_master_routes(app, daemon)
    else:
        add_worker_routes(app, daemon)
    runner = web.AppRunner(app, access_log=None, shutdown_timeout=1)
    await runner.setup()
    site = web.TCPSite(runner, "127.0.0.1", port)
    await site.start()
    sockets = site._server.sockets  # type: ignore[union-attr]
    return Served(int(sockets[0].getsockname()[1]), runner)


def busy_cluster() -> UiHarness:
    """Return a cluster with workers, drivers and applications in a variety of states."""
    harness = UiHarness(time.time_ns() // 1_000_000 - 7_200_000)
    for host in ("spark83", "spark84", "spark85"):
        harness.worker(host)
    harness.worker("spark86", 16, 63488)
    ended = [harness.submit("python3", "/srv/jobs/import.py", "--day", "2026-11-20", name="nightly import") for _ in range(3)]
    harness.wall_ms += 340_000
    harness.end(ended[0], "FINISHED", 0)
    harness.wall_ms += 12_000
    harness.end(ended[1], "FAILED", 1, "Exited with code 1")
    harness.handle(events.KillDriver(1, ended[2]))
    harness.application("report", max_cores=6)
    old = harness.application("backfill", "ben")
    harness.wall_ms += 1_500_000
    harness.handle(events.UnregisterApplication(old))
    harness.wall_ms += 4_000_000
    harness.submit(
        "/srv/jobs/stream", "--topic", "clicks", "--token=abc123", name="clicks to parquet", cores=4, memory_mb=4096, supervise=True
    )
    harness.submit("sleep", "600", cores=2, memory_mb=2048)
    harness.submit("python3", "/srv/jobs/train.py", cores=8, memory_mb=8192, name="train the ranking model")
    harness.wall_ms += 600_000
    harness.submit("./big-join", cores=64, memory_mb=131072, name="big join")
    harness.submit("./wide", cores=14, memory_mb=16384, name="wide scan")
    harness.handle(events.WorkerDisconnected("worker-20261121090000-spark85-41000"))
    harness.wall_ms = time.time_ns() // 1_000_000 - 8000
    for worker in list(harness.cluster.workers):
        if "spark85" not in worker:
            harness.handle(events.WorkerHeartbeat(worker, tuple((ref, USAGE) for ref in harness.cluster.workers[worker].occupied)))
    return harness


def shared_cluster() -> UiHarness:
    """Return a full cluster with queues, a driver in a crash loop, a waiting application and a waiting driver."""
    queues = (Queue("adhoc", 25, 50, "fair", preemptible=True), Queue("etl", 62.5))
    harness = UiHarness(time.time_ns() // 1_000_000 - 60_000, Policy(queues=queues))
    for host in ("spark84", "spark85"):
        harness.worker(host)
    looping = harness.submit("./stream", cores=2, supervise=True, name="clicks to parquet", queue="etl", submitted_by="alice")
    harness.restart(looping, 4)
    driver_id = harness.submit("./import", cores=2, name="nightly import", queue="etl", submitted_by="ben (unverified, from 10.0.0.5)")
    harness.application("nightly import", "ben", queue="etl", driver_id=driver_id)
    harness.application("notebook", max_cores=8, queue="adhoc")
    harness.application("report", queue="adhoc")
    harness.submit("./backfill", name="backfill", queue="adhoc", submitted_by="10.0.0.7")
    return harness


def spark_cluster() -> tuple[UiHarness, str, str]:
    """Return a cluster with one Spark job that has a web UI, and the ids of the job's driver and application."""
    harness = UiHarness(time.time_ns() // 1_000_000 - 60_000)
    harness.worker("spark84")
    driver_id = harness.submit("./batch.py", name="batch.py", queue="default", submitted_by="ada")
    return harness, driver_id, harness.application("orders-etl", "spark", driver_id=driver_id, web_ui=FakeStatusApi.URL)
