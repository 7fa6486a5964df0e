"""Stateful property tests of Cluster with failovers, worker failures and lost commands, checked against a small reference model."""

from __future__ import annotations

import json
from collections.abc import Iterable, Mapping
from dataclasses import replace

import hypothesis.strategies as st
from hypothesis import HealthCheck, settings
from hypothesis.stateful import RuleBasedStateMachine, initialize, invariant, precondition, rule
from support.daemons.core_harness import CoreHarness, SimWorker, a_driver, an_app
from support.random_budget import scale_to_budget

from sparkd.core import events
from sparkd.core.codec import encode
from sparkd.core.entities import Driver, Worker
from sparkd.core.states import DriverState
from sparkd.core.values import Policy, ProcessRef

#: Each worker has 3, 1 or 0 GPUs.
GPUS = st.sampled_from([0, 0, 0, 1, 2, 5])
SIZES = st.sampled_from([(1, 256), (2, 512), (3, 512), (9, 512)])  # The last size fits on no worker.


class Rough(RuleBasedStateMachine):
    def __init__(self) -> None:
        super().__init__()
        self.harness = CoreHarness(Policy(retained_drivers=6, retained_applications=6, max_executor_retries=3))
        self.acknowledged: list[str] = []
        self.final: dict[str, str] = {}
        self.killed: set[str] = set()
        self.requests: dict[str, str] = {}
        self.replaced = 0
        self.gone: list[SimWorker] = []

    @initialize(cores=st.integers(1, 4))
    def start(self, cores: int) -> None:
        self.harness.add_worker("w0", 4, 2048, resources={"gpu": ("0", "1", "2")})
        self.harness.add_worker("w1", cores, cores * 512)

    # --- choosing

    def some_worker(self, pick: int, connected: bool | None = None) -> SimWorker | None:
        found = [worker for worker in self.harness.workers.values() if connected is None or worker.connected is connected]
        return found[pick % len(found)] if found else None

    def running(self) -> list[tuple[SimWorker, ProcessRef]]:
        return [(worker, ref) for worker in self.harness.workers.values() for ref in worker.running]

    # --- what happens

    @precondition(lambda self: len(self.harness.workers) < 4)
    @rule(cores=st.integers(1, 4))
    def new_worker(self, cores: int) -> None:
        self.harness.add_worker(f"w{len(self.harness.workers)}", cores, cores * 512, resources={"gpu": ("a",)} if cores == 2 else {})

    @rule(pick=st.integers(0, 9))
    def connect(self, pick: int) -> None:
        worker = self.some_worker(pick, connected=False)
        if worker:
            self.harness.connect(worker)

    @rule(pick=st.integers(0, 9), host_lost=st.booleans())
    def disconnect(self, pick: int, host_lost: bool) -> None:
        worker = self.some_worker(pick, connected=True)
        if worker:
            self.harness.disconnect(worker)
            if host_lost:
                worker.lose_host()

    @rule(pick=st.integers(0, 9), count=st.integers(0, 4), notify=st.booleans())
    def worker_works(self, pick: int, count: int, notify: bool) -> None:
        """Let one worker execute some of its pending commands, and possibly report the results."""
        worker = self.some_worker(pick, connected=True)
        if worker:
            self.harness.deliver(worker, count)
            if notify:
                self.harness.send_journal(worker)

    @rule()
    def all_work(self) -> None:
        """Let all connected workers execute all commands and report. Afterwards no obsolete process may be running."""
        self.harness.sync()
        cluster = self.harness.cluster
        for worker in self.harness.workers.values():
            for ref in worker.running if worker.connected else ():
                if ref.kind == "driver":
                    driver = cluster.drivers[ref.owner]
                    assert driver.process_ref == ref and driver.worker_id == worker.info.id and not driver.kill_requested
                else:
                    assert cluster.applications[ref.owner].executors[ref.number].worker_id == worker.info.id

    @rule(code=st.sampled_from([0, 0, 1]), pick=st.integers(0, 99))
    def all_work_and_one_ends(self, code: int, pick: int) -> None:
        self.harness.sync()
        self.process_ends(pick, code)

    @rule(pick=st.integers(0, 9), again=st.booleans())
    def worker_goes_unnoticed(self, pick: int, again: bool) -> None:
        """Let a worker register on a new connection before the old connection is detected as lost, or decommission the worker."""
        worker = self.some_worker(pick, connected=True)
        if worker:
            if not again:
                worker.info = replace(worker.info, decommissioned=not worker.info.decommissioned)
            if not again and worker.info.decommissioned:
                self.harness.handle(events.WorkerDecommissioned(worker.info.id))
            else:
                self.harness.connect(worker)

    @rule(pick=st.integers(0, 9), ends=st.sampled_from([None, 0, 1]), back=st.booleans())
    def worker_is_lost_for_a_while(self, pick: int, ends: int | None, back: bool) -> None:
        """Disconnect a worker for longer than its timeout. Its processes keep running, and some of them exit meanwhile."""
        worker = self.some_worker(pick, connected=True)
        if not worker:
            return
        self.harness.deliver(worker)
        self.harness.disconnect(worker)
        self.harness.pass_time(61.0)
        for ref in list(worker.running)[:1]:
            if ends is not None and (ends == 0 or ref not in worker.supervised):
                self.harness.exit(worker, ref, ends)
        if back:
            self.harness.connect(worker)

    @rule(pick=st.integers(0, 9), really=st.sampled_from([False, False, True]))
    def worker_is_replaced(self, pick: int, really: bool) -> None:
        """Simulate a lost state file: a new worker id registers at the same address, and the old id never returns."""
        worker = self.some_worker(pick)
        if worker and really:
            self.replaced += 1
            worker.lose_host()
            self.harness.disconnect(worker)
            self.gone.append(self.harness.workers.pop(worker.info.id))
            info = replace(worker.info, id=f"{worker.info.id[:2]}-{self.replaced}")
            self.harness.workers[info.id] = SimWorker(info)
            self.harness.connect(self.harness.workers[info.id])

    @rule(pick=st.integers(0, 99), code=st.sampled_from([0, 0, 1]))
    def process_ends(self, pick: int, code: int) -> None:
        found = self.running()
        if found:
            worker, ref = found[pick % len(found)]
            if code == 0 or ref not in worker.supervised:  # A failed supervised driver is restarted within its attempt.
                self.harness.exit(worker, ref, code)

    @rule(size=SIZES, supervise=st.booleans(), request=st.sampled_from(["", "r1", "r2"]), stored=st.integers(0, 5), gpus=GPUS)
    def submit(self, size: tuple[int, int], supervise: bool, request: str, stored: int, gpus: int) -> None:
        event = events.SubmitDriver(0, a_driver(*size, supervise, resource_amounts={"gpu": gpus} if gpus else {}), request)
        if stored == 0:  # The leader fails before storing the submission, so the submission must have no effect.
            self.harness.handle(event, stored=False)
            self.harness.failover()
            return
        self.harness.handle(event)
        answer = self.harness.answers[-1]
        assert answer.ok
        if request in self.requests:
            assert answer.id == self.requests[request]
            return
        assert answer.id not in self.acknowledged, "an id was given twice"
        self.acknowledged.append(answer.id)
        if request:
            self.requests[request] = answer.id

    @precondition(lambda self: self.acknowledged)
    @rule(pick=st.integers(0, 99), give_up=st.booleans(), everything=st.sampled_from(["", "", "", "", "kill", "clear"]))
    def kill(self, pick: int, give_up: bool, everything: str) -> None:
        if everything == "kill":
            self.killed |= set(self.harness.cluster.drivers)
            self.harness.handle(events.KillAllDrivers(0))
        elif everything == "clear":
            self.harness.handle(events.ClearCompleted(0))
            assert not self.harness.cluster.completed_drivers
        else:
            driver_id = self.acknowledged[-1 - pick % len(self.acknowledged)]
            answer = self.harness.kill(driver_id, give_up)
            assert answer.ok is (driver_id not in self.final)
            self.killed.add(driver_id)

    @rule(seconds=st.sampled_from([5.0, 61.0, 1000.0]))
    def time_passes(self, seconds: float) -> None:
        self.harness.pass_time(seconds)

    @rule()
    def a_standby_reads_ahead(self) -> None:
        self.harness.prefetch()

    @rule()
    def failover(self) -> None:
        before = {driver.id: (driver.state, driver.attempt, driver.worker_id) for driver in self.harness.cluster.drivers.values()}
        order = [driver.id for driver in self.harness.cluster.waiting_drivers()]
        history = list(self.harness.cluster.completed_drivers)
        self.harness.failover()
        assert not self.harness.cluster.unreadable_records
        assert before == {driver.id: (driver.state, driver.attempt, driver.worker_id) for driver in self.harness.cluster.drivers.values()}
        assert order == [driver.id for driver in self.harness.cluster.waiting_drivers()]
        assert history == list(self.harness.cluster.completed_drivers)

    @precondition(lambda self: len(self.harness.cluster.applications) < 3)
    @rule(cores=st.sampled_from([None, 1, 2]), most=st.sampled_from([None, 1, 4]), first=st.sampled_from([None, 0, 2]), gpus=GPUS)
    def application(self, cores: int | None, most: int | None, first: int | None, gpus: int) -> None:
        self.harness.register_app(an_app("app", cores, 256, gpus, max_cores=most, initial_executors=first))

    @precondition(lambda self: self.harness.cluster.applications)
    @rule(pick=st.integers(0, 9), what=st.integers(0, 9), number=st.integers(0, 5))
    def application_sends(self, pick: int, what: int, number: int) -> None:
        app_id = list(self.harness.cluster.applications)[pick % len(self.harness.cluster.applications)]
        match what:
            case 0:
                self.harness.handle(events.UnregisterApplication(app_id))
            case 1:
                self.harness.handle(events.RequestExecutors(0, app_id, ((0, number),)))
            case 2:
                self.harness.handle(events.KillExecutors(0, app_id, (number,)))
            case _:
                self.harness.handle(events.ApplicationConfirmed(app_id))

    # --- what must hold

    @invariant()
    def nothing_runs_twice(self) -> None:
        assert all(count == 1 for count in self.harness.starts.values())

    @invariant()
    def workers_hold_what_they_can(self) -> None:
        for worker in self.harness.cluster.workers.values():
            used = [sum(part) for part in zip(*worker.occupied.values(), strict=True)] or [0, 0]
            assert used == [worker.cores_used, worker.memory_used]
            assert worker.cores_used <= worker.info.cores and worker.memory_used <= worker.info.memory_mb
        for sim in self.harness.workers.values():
            if sim.connected:
                assert sim.running.keys() <= self.harness.cluster.workers[sim.info.id].occupied.keys(), "something runs that is not counted"
            assert sum(cores for cores, _ in sim.running.values()) <= sim.info.cores, "more runs than there is room for"

    @invariant()
    def no_address_is_given_twice(self) -> None:
        for sim in self.harness.workers.values():
            held = [address for ref in sim.running for address in sim.held[ref].get("gpu", ())]
            assert len(held) == len(set(held)) and set(held) <= set(sim.info.resources.get("gpu", ()))
        for app in self.harness.cluster.applications.values():
            for one in app.executors.values():
                assert len(one.resources.get("gpu", ())) == app.profiles[0].resource_amounts.get("gpu", 0)

    @invariant()
    def all_is_stored(self) -> None:
        """Check that the store matches memory: every state change was written, and no stale record remains."""
        cluster, store = self.harness.cluster, self.harness.store
        drivers = {**cluster.drivers, **cluster.completed_drivers}
        applications = {**cluster.applications, **cluster.completed_applications}
        executors = [one for app in cluster.applications.values() for one in app.executors.values()]
        assert kept(store, "driver") == set(drivers)
        assert kept(store, "application") == set(applications)
        assert kept(store, "executor") == {f"{one.app_id}.{one.id}" for one in executors}
        assert kept(store, "worker") == set(cluster.workers)
        for driver in drivers.values():
            record = json.loads(store["driver", driver.id])
            assert decided(record) == decided(json.loads(json.dumps(encode(driver))))
        for one in executors:
            assert json.loads(store["executor", f"{one.app_id}.{one.id}"])["state"] == one.state
        for app in cluster.applications.values():
            record = json.loads(store["application", app.id])
            assert (record["next_executor"], record["failures"]) == (app.next_executor, app.failures)
            assert app.cores_granted == sum(one.cores for one in app.executors.values() if one.counts_toward_limits)

    @invariant()
    def ends_are_final_and_true(self) -> None:
        for driver in self.harness.cluster.completed_drivers.values():
            assert self.final.setdefault(driver.id, driver.state) == driver.state
            codes = self.harness.exits.get(driver.id, [])
            if driver.state is DriverState.FINISHED:
                assert 0 in codes
            elif driver.state is DriverState.FAILED:
                assert 1 in codes or driver.message == "its end was not seen"
            else:
                assert driver.state is DriverState.KILLED and driver.id in self.killed
        for driver_id in self.harness.cluster.drivers:
            assert driver_id not in self.final

    @invariant()
    def nothing_is_forgotten(self) -> None:
        for driver_id in self.acknowledged:
            assert driver_id in self.final or driver_id in self.harness.cluster.drivers
        assert len(self.harness.cluster.completed_drivers) <= 6

    @invariant()
    def the_queue_is_in_order_and_as_short_as_can_be(self) -> None:
        self.harness.settle()
        cluster = self.harness.cluster
        waiting = cluster.waiting_drivers()
        assert [driver.number for driver in waiting] == sorted(
            driver.number for driver in cluster.drivers.values() if driver.state.is_queued
        )
        reserved = {one.worker_id for one in cluster.reservation_statuses()}
        assert {one.purpose for one in cluster.reservation_statuses()} <= {"freed capacity"}
        usable = [worker for worker in cluster.workers.values() if worker.is_schedulable and worker.id not in reserved]
        for driver in waiting:
            assert not any(has_capacity(one, driver.cores_and_memory_mb, driver.description.resource_amounts) for one in usable), driver.id
        for app in cluster.waiting_applications():
            if cluster._state.is_demand_postponed(app.id, 0):  # A postponed demand must have a deadline.
                assert cluster._state.deadlines.get_deadline(("application", app.id, 0)) is not None
                continue
            profile = app.description.profile
            size = (profile.cores or 1, profile.memory_mb)
            assert not any(has_capacity(one, size, profile.resource_amounts) for one in usable), app.id

    def teardown(self) -> None:
        """Check that every schedulable driver finishes exactly once after all workers return and all processes exit."""
        harness = self.harness
        if not harness.workers:
            return
        for worker in harness.workers.values():
            worker.info = replace(worker.info, decommissioned=False)
            harness.connect(worker)
        for app_id in list(harness.cluster.applications):
            harness.handle(events.UnregisterApplication(app_id))
        for _ in range(200):
            harness.sync()
            found = self.running()
            if not found:
                break
            for worker, ref in found:
                harness.exit(worker, ref, 0)
        widest = max(worker.info.cores for worker in harness.workers.values())
        lost = {worker.info.id for worker in self.gone}  # Only an operator can resolve these workers' drivers.
        left = [driver for driver in harness.cluster.drivers.values() if fits(driver, widest) and driver.worker_id not in lost]
        assert not left, [(driver.id, driver.state, driver.story) for driver in left]
        self.nothing_runs_twice()
        self.ends_are_final_and_true()
        self.all_is_stored()
        assert all(worker.cores_used == 0 for worker in harness.cluster.workers.values() if worker.connected)


def has_capacity(worker: Worker, size: tuple[int, int], amounts: Mapping[str, int]) -> bool:
    gpus = len(worker.resources_free.get("gpu", ()))
    return worker.cores_free >= size[0] and worker.memory_free >= size[1] and gpus >= amounts.get("gpu", 0)


def fits(driver: Driver, cores: int) -> bool:
    return (
        driver.cores_and_memory_mb[0] <= cores and driver.cores_and_memory_mb[1] <= cores * 512 and not driver.description.resource_amounts
    )


def kept(store: Iterable[tuple[str, str]], kind: str) -> set[str]:
    return {entity_id for found, entity_id in store if found == kind}


def decided(record: dict[str, object]) -> list[object]:
    """Return a record without the fields that the worker reports again anyway."""
    names = (
        "state",
        "attempt",
        "worker_id",
        "kill_requested",
        "lost_on",
        "exit_code",
        "end_order",
        "message",
        "number",
        "request_id",
        "story",
    )
    return [record.get(name) for name in names]


class RoughPacked(Rough):
    """The same state machine with the alternative scheduling policies."""

    def __init__(self) -> None:
        super().__init__()
        packed = Policy(
            retained_drivers=6, retained_applications=6, spread_out_drivers=False, spread_out_apps=False, max_executor_retries=-1
        )
        self.harness = CoreHarness(packed)


# The test is derandomized, so that only a code change can make it fail. Run longer random searches locally.
steady = settings(
    max_examples=scale_to_budget(30), stateful_step_count=40, deadline=None, derandomize=True, suppress_health_check=list(HealthCheck)
)
TestRough = Rough.TestCase
TestRough.settings = steady
TestRoughPacked = RoughPacked.TestCase
TestRoughPacked.settings = settings(steady, max_examples=scale_to_budget(15))
