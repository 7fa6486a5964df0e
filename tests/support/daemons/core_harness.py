"""A test harness for Cluster: a store that survives failovers, simulated workers with journals, and a manual clock."""

from __future__ import annotations

import json
from collections import Counter
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from typing import Any

from sparkd.coordination.api import StoredRecord
from sparkd.core import events
from sparkd.core.cluster import Cluster
from sparkd.core.effects import (
    AcceptWorker,
    AckJournal,
    Answer,
    Effect,
    EndProcess,
    ForgetApplication,
    LaunchDriver,
    LaunchExecutor,
    NotifyApplication,
    Outcome,
    RefuseWorker,
    ReregisterWorker,
)
from sparkd.core.entities import Driver
from sparkd.core.events import Event
from sparkd.core.recovery import PrefetchCache
from sparkd.core.values import (
    ApplicationDescription,
    DriverDescription,
    Now,
    Policy,
    ProcessRef,
    ProcessReport,
    ResourceProfile,
    WorkerInfo,
)

START_MS = 1_700_000_000_000


def a_driver(cores: int = 1, memory_mb: int = 512, supervise: bool = False, **more: Any) -> DriverDescription:
    kind = more.pop("kind", "jvm" if more.get("spark_line") else "command")  # A plain command has no Spark version.
    name = more.pop("name", "job")
    return DriverDescription(kind, name, ("true",), cores=cores, memory_mb=memory_mb, supervise=supervise, **more)


def an_app(name: str = "app", cores: int | None = 1, memory_mb: int = 512, gpus: int = 0, **more: Any) -> ApplicationDescription:
    return ApplicationDescription(name, profile=ResourceProfile(0, cores, memory_mb, {"gpu": gpus} if gpus else {}), **more)


@dataclass
class SimWorker:
    """A correct worker: it ignores duplicate launches, journals before it reports, and deletes only acknowledged entries."""

    info: WorkerInfo
    connected: bool = False
    running: dict[ProcessRef, tuple[int, int]] = field(default_factory=dict)
    held: dict[ProcessRef, Mapping[str, tuple[str, ...]]] = field(default_factory=dict)  # custom resources of every process started
    supervised: set[ProcessRef] = field(default_factory=set)
    journal: list[ProcessReport] = field(default_factory=list)
    inbox: list[Effect] = field(default_factory=list)
    seq: int = 0

    def entry(self, ref: ProcessRef, state: str, size: tuple[int, int], exit_code: int | None = None, message: str = "") -> None:
        self.seq += 1
        ended = 2 if state != "RUNNING" else 0
        resources = self.held.get(ref, {})
        self.journal.append(ProcessReport(ref, state, *size, self.seq, 1, ended, exit_code, message, resources=resources))

    def has_process(self, ref: ProcessRef) -> bool:
        return ref in self.running or any(reported.ref == ref for reported in self.journal)

    def end(self, ref: ProcessRef, exit_code: int | None, killed: bool = False) -> None:
        size = self.running.pop(ref)
        if ref.kind == "driver":
            state = "KILLED" if killed else "FINISHED" if exit_code == 0 else "FAILED"
        else:
            state = "KILLED" if killed else "EXITED"
        self.entry(ref, state, size, exit_code)

    def lose_host(self) -> None:
        """Simulate a host failure: all processes are gone, and their exit codes are unknown."""
        for ref, size in list(self.running.items()):
            del self.running[ref]
            state = ("RELAUNCHING" if ref in self.supervised else "FAILED") if ref.kind == "driver" else "LOST"
            self.entry(ref, state, size, None, "its end was not seen")

    def report(self) -> tuple[ProcessReport, ...]:
        runs = (ProcessReport(ref, "RUNNING", *size, started_ms=1, resources=self.held.get(ref, {})) for ref, size in self.running.items())
        return (*self.journal, *runs)


class CoreHarness:
    def __init__(self, policy: Policy | None = None) -> None:
        self.policy = policy or Policy()
        self.cluster = Cluster(self.policy)
        self.store: dict[tuple[str, str], str] = {}
        self.parsed: dict[tuple[str, str], tuple[str, StoredRecord]] = {}
        self.prefetch_cache = PrefetchCache()
        self.workers: dict[str, SimWorker] = {}
        self.time = 1000.0
        self.token = 0
        self.starts: Counter[ProcessRef] = Counter()
        self.places: dict[ProcessRef, str] = {}  # the worker on which each process was last started
        self.exits: dict[str, list[int]] = {}
        self.answers: list[Answer] = []
        self.notices: list[NotifyApplication] = []
        self.refused: list[RefuseWorker] = []
        self.last = Outcome()

    # --- the shell

    @property
    def now(self) -> Now:
        return Now(START_MS + int(self.time * 1000), self.time)

    def handle(self, event: Event, stored: bool = True) -> Outcome:
        """Apply an event to the cluster. With stored=False, the leader fails before it stores any write or sends any effect."""
        outcome = self.last = self.cluster.handle_event(event, self.now)
        if stored:
            self.commit(outcome)
        return outcome

    def commit(self, outcome: Outcome) -> None:
        for write in outcome.writes:
            if write.record is None:
                self.store.pop((write.kind, write.id), None)
            else:
                self.store[write.kind, write.id] = json.dumps(write.record)
        for effect in outcome.effects:
            self.carry_out(effect)

    def carry_out(self, effect: Effect) -> None:
        match effect:
            case Answer():
                self.answers.append(effect)
            case NotifyApplication():
                self.notices.append(effect)
            case RefuseWorker():
                self.refused.append(effect)
            case ReregisterWorker():
                pass
            case _:
                worker = self.workers.get(effect.worker_id)
                if worker is not None and worker.connected:
                    worker.inbox.append(effect)

    def records(self) -> list[StoredRecord]:
        """Return the stored records. As with real engines, an unchanged record is returned as the same object."""
        before = self.parsed
        self.parsed = {
            key: before[key] if key in before and before[key][0] == text else (text, StoredRecord(*key, json.loads(text)))
            for key, text in self.store.items()
        }
        return [record for _, record in self.parsed.values()]

    def prefetch(self) -> None:
        """Prefetch the store as a standby does."""
        records = self.records()
        self.prefetch_cache.decode_and_cache_records(records)
        self.prefetch_cache.prune_stale_cache_entries(records)

    def failover(self) -> Outcome:
        """Replace the leader with a new leader that loads the store. Workers are not connected to it yet."""
        for worker in self.workers.values():
            worker.connected = False
            worker.inbox.clear()
        plain, expected = Cluster.recover_from_records(self.policy, self.records(), self.now)
        self.cluster, outcome = Cluster.recover_from_records(self.policy, self.records(), self.now, self.prefetch_cache)
        assert (outcome, self.cluster.state_as_spark_json()) == (expected, plain.state_as_spark_json()), (
            "what a standby has read ahead changes nothing"
        )
        self.prefetch_cache = PrefetchCache()
        self.commit(outcome)
        return outcome

    def settle(self) -> None:
        """Post Ticks until none is due."""
        for _ in range(1000):
            due = self.cluster.next_deadline()
            if due is None or due > self.time:
                return
            self.handle(events.Tick())
        raise AssertionError("ticks without end")

    def pass_time(self, seconds: float, heartbeats: bool = True) -> None:
        """Advance the clock. Connected workers keep sending heartbeats."""
        end = self.time + seconds
        while self.time < end:
            self.time = min(end, self.time + self.policy.worker_timeout_s / 4)
            for worker in self.workers.values():
                if heartbeats and worker.connected:
                    self.handle(events.WorkerHeartbeat(worker.info.id))
            self.settle()

    def wait(self, until: Callable[[], object], most_s: float = 600.0) -> None:
        """Advance the clock from deadline to deadline until the condition holds. Workers keep sending heartbeats."""
        end = self.time + most_s
        while not until():
            due = self.cluster.next_deadline()
            assert due is not None and due <= end, f"it does not come within {most_s} s"
            self.time = max(self.time, due)
            for worker in self.workers.values():
                if worker.connected:
                    self.handle(events.WorkerHeartbeat(worker.info.id))
            self.handle(events.Tick())

    # --- workers

    def add_worker(self, worker_id: str = "w1", cores: int = 4, memory_mb: int = 4096, connect: bool = True, **more: Any) -> SimWorker:
        port = more.pop("port", 7000 + len(self.workers))
        info = WorkerInfo(worker_id, "host", port, cores, memory_mb, **more)
        worker = self.workers[worker_id] = SimWorker(info)
        if connect:
            self.connect(worker)
        return worker

    def connect(self, worker: SimWorker) -> Outcome:
        worker.connected = True
        worker.inbox.clear()
        return self.handle(events.WorkerRegistered(worker.info, worker.report()))

    def disconnect(self, worker: SimWorker) -> None:
        if worker.connected:
            worker.connected = False
            worker.inbox.clear()
            self.handle(events.WorkerDisconnected(worker.info.id))

    def deliver(self, worker: SimWorker, count: int = 1000) -> None:
        """Let the worker execute its pending commands."""
        while worker.connected and worker.inbox and count:
            count -= 1
            self.execute(worker, worker.inbox.pop(0))

    def execute(self, worker: SimWorker, effect: Effect) -> None:
        match effect:
            case AcceptWorker(_, drop, acknowledged):
                for ref in drop:
                    if ref in worker.running:
                        worker.end(ref, 143, killed=True)
                worker.journal = [reported for reported in worker.journal if reported.seq > acknowledged]
            case AckJournal(_, seq):
                worker.journal = [reported for reported in worker.journal if reported.seq > seq]
            case LaunchDriver(_, ref, description):
                if description.supervise:
                    worker.supervised.add(ref)
                self.start(worker, ref, (description.cores, description.memory_mb), effect.resources)
            case LaunchExecutor(_, ref, _, cores, memory_mb, _):
                self.start(worker, ref, (cores, memory_mb), effect.resources)
            case EndProcess(_, ref, _):
                if ref in worker.running:
                    worker.end(ref, 143, killed=True)
                elif worker.info.protocol == "sparkd" and not worker.has_process(ref):
                    worker.entry(ref, "KILLED", (0, 0), message="the process was never started on this worker")
            case ForgetApplication():
                pass

    def start(self, worker: SimWorker, ref: ProcessRef, size: tuple[int, int], resources: Mapping[str, tuple[str, ...]]) -> None:
        if not worker.has_process(ref):
            worker.held[ref] = resources
            self.starts[ref] += 1
            self.places[ref] = worker.info.id
            worker.running[ref] = size
            worker.entry(ref, "RUNNING", size)

    def send_journal(self, worker: SimWorker) -> None:
        if worker.connected:
            for reported in list(worker.journal):
                self.handle(events.ProcessChanged(worker.info.id, reported))

    def exit(self, worker: SimWorker, ref: ProcessRef, code: int) -> None:
        worker.end(ref, code)
        self.exits.setdefault(ref.owner, []).append(code)

    def sync(self) -> None:
        """Let all connected workers execute their commands and send their reports, until nothing changes."""
        for _ in range(50):
            self.settle()
            if not any(worker.connected and (worker.inbox or worker.journal) for worker in self.workers.values()):
                return
            for worker in self.workers.values():
                self.deliver(worker)
                self.send_journal(worker)
        raise AssertionError("it never comes to rest")

    # --- requests

    def submit(self, description: DriverDescription | None = None, request_id: str = "") -> str:
        self.token += 1
        self.handle(events.SubmitDriver(self.token, description or a_driver(), request_id))
        answer = self.answers[-1]
        assert answer.token == self.token and answer.ok, answer
        return answer.id

    def driver(self, driver_id: str) -> Driver:
        found = self.cluster.find_driver(driver_id)
        assert found is not None
        return found

    def kill(self, driver_id: str, give_up: bool = False) -> Answer:
        self.token += 1
        self.handle(events.KillDriver(self.token, driver_id, give_up))
        return self.answers[-1]

    def register_app(self, description: ApplicationDescription | None = None) -> str:
        self.token += 1
        self.handle(events.RegisterApplication(self.token, description or an_app()))
        answer = self.answers[-1]
        assert answer.ok, answer
        return answer.id
