"""Preemption for the executors of a stream that restarts on a full cluster."""

from __future__ import annotations

from dataclasses import replace

import pytest
from support.daemons.core_harness import CoreHarness, a_driver, an_app

from sparkd.core import events
from sparkd.core.crash_loop import is_in_crash_loop
from sparkd.core.features import JOB_OPTIONS
from sparkd.core.scheduling.restarts import CLAIM_S
from sparkd.core.values import Policy, ProcessReport, Queue

WORKER_TIMEOUT_S, GRACE_S = 15, 30
#: Seconds from a driver's launch until its application registers.
START_S = 10


class Stream(CoreHarness):
    """A stream with two executors, and a batch that fills two workers of six cores. The stream's driver runs on the worker `home`."""

    def __init__(self, together: bool = False, guarantee: int = 60, executor_cores: int | None = 1, **options: object) -> None:
        queues = Queue("streams", guarantee), Queue("default", 100 - guarantee, preemptible=True)
        super().__init__(Policy(worker_timeout_s=WORKER_TIMEOUT_S, preemption_grace_s=GRACE_S, queues=queues))
        self.executor_cores = executor_cores
        self.home = self.add_worker("a", 6, 16384, features=(JOB_OPTIONS,))
        if not together:
            self.add_worker("b", 6, 16384, features=(JOB_OPTIONS,))
        properties = {"spark.executor.cores": "1", "spark.executor.memory": "512m", "spark.cores.max": "2"}
        self.description = a_driver(kind="python", queue="streams", properties=properties, **(options or {"supervise": True}))
        self.job = self.submit(self.description)
        self.sync()
        self.register()
        if together:
            self.add_worker("b", 6, 16384, features=(JOB_OPTIONS,))
        self.batch = self.register_app(an_app("batch", max_cores=9))
        self.run(200)

    def run(self, seconds: int) -> None:
        for _ in range(seconds):
            self.pass_time(1)
            self.sync()

    def register(self) -> None:
        self.app = self.register_app(an_app(cores=self.executor_cores, max_cores=2, driver_id=self.job, queue="streams"))
        self.sync()

    @property
    def cores(self) -> int:
        return self.cluster.find_application(self.app).cores_granted

    @property
    def preempted(self) -> int:
        return self.cluster.event_counters["preempted_executors"]

    def drain(self) -> None:
        self.home.info = replace(self.home.info, decommissioned=True, drained=True)
        self.connect(self.home)
        self.sync()
        ref = self.driver(self.job).process_ref
        self.home.entry(ref, "RELAUNCHING", self.home.running.pop(ref))
        self.sync()

    def cut_power(self) -> None:
        self.disconnect(self.home)

    def await_relaunch(self) -> None:
        for _ in range(100):
            if (self.driver(self.job).state, self.driver(self.job).attempt) == ("RUNNING", 2):
                return
            self.run(1)
        raise AssertionError("the driver was not relaunched")

    def restart_on_worker(self, runs: int) -> None:
        driver = self.driver(self.job)
        report = ProcessReport(driver.process_ref, "RUNNING", *driver.cores_and_memory_mb, runs=runs, started_ms=self.now.wall_ms)
        self.handle(events.ProcessChanged(driver.worker_id, report))

    def lose_application_with_other_worker(self) -> None:
        """End the stream's application, and remove the worker without its driver, so that the claim exceeds the free capacity."""
        self.handle(events.UnregisterApplication(self.app))
        self.sync()
        self.disconnect(self.workers["b"])
        self.run(WORKER_TIMEOUT_S + 2)


# With preemption only after the application's reservation delay, the first executor takes `delayed_s`.
@pytest.mark.parametrize(
    ("event", "together", "delayed_s"),
    [(Stream.cut_power, False, 76), (Stream.cut_power, True, 107), (Stream.drain, False, 61), (Stream.drain, True, 92)],
)
def test_the_first_executor_does_not_wait_for_the_reservation_delay(event, together: bool, delayed_s: int) -> None:
    stream = Stream(together)
    began_s = stream.time
    event(stream)
    stream.await_relaunch()
    stream.run(START_S)
    stream.register()
    while not stream.cores and stream.time < began_s + delayed_s:
        stream.run(1)
    assert GRACE_S <= stream.time - began_s <= delayed_s - 25
    assert stream.time - began_s <= WORKER_TIMEOUT_S + GRACE_S + START_S + 3
    stream.run(GRACE_S)
    assert (stream.cores, stream.preempted) == (2, 3 if together else 2)


def test_a_driver_and_its_executors_share_one_grace_period() -> None:
    stream = Stream(together=True)
    stream.drain()
    stream.run(3)
    held = list(stream.cluster._state.reservations)
    assert [one.purpose for one in held] == ["driver", "restart", "restart"] and stream.preempted == 3
    stream.run(GRACE_S - 5)
    assert list(stream.cluster._state.reservations) == held


def test_a_crash_loop_that_loses_its_host_preempts_only_for_the_driver() -> None:
    stream = Stream(together=True)
    for runs in range(1, 5):
        stream.restart_on_worker(runs)
    stream.cut_power()
    stream.await_relaunch()
    stream.run(START_S)
    assert stream.preempted == 1


def test_an_expired_claim_preempts_nothing() -> None:
    stream = Stream(together=True)
    stream.drain()
    stream.cluster._state.restarting[stream.job] = stream.time
    stream.run(GRACE_S - 5)
    assert stream.preempted == 1


@pytest.mark.parametrize("executor_cores", [1, None])
@pytest.mark.parametrize("failover", [False, True])
def test_the_whole_claim_is_preempted_before_the_application_registers(executor_cores: int | None, failover: bool) -> None:
    stream = Stream(executor_cores=executor_cores)
    stream.cut_power()
    stream.await_relaunch()
    if failover:
        stream.failover()
        stream.connect(stream.workers["b"])
        for app_id in list(stream.cluster.applications):
            stream.handle(events.ApplicationConfirmed(app_id))
    stream.run(GRACE_S + 10)
    stream.register()
    assert stream.cores == 2


def test_an_application_that_registers_during_the_grace_period_keeps_its_reservations() -> None:
    stream = Stream()
    stream.cut_power()
    stream.await_relaunch()
    stream.run(START_S)
    stream.register()
    stream.run(2)
    assert [(one.owner, one.secured) for one in stream.cluster.reservation_statuses()] == [(stream.app, True)] * 2
    assert (stream.cores, stream.preempted) == (0, 2)


@pytest.mark.parametrize(("guarantee", "preempted"), [(20, 0), (40, 1)])
def test_preemption_stays_within_the_guarantee(guarantee: int, preempted: int) -> None:
    stream = Stream(guarantee=guarantee)
    stream.cut_power()
    stream.await_relaunch()
    stream.run(100)
    assert stream.preempted == preempted


def test_a_replacement_preempts_for_the_capacity_that_its_predecessor_has_lost() -> None:
    stream = Stream(exclusive="orders", replace=True)
    stream.disconnect(stream.workers["b"])
    stream.run(WORKER_TIMEOUT_S + 2)
    assert (stream.cores, stream.preempted) == (1, 0)
    stream.submit(stream.description)
    stream.run(3)
    assert stream.preempted == 1


@pytest.mark.parametrize(("restarts", "preempted"), [(0, 0), (1, 1), (3, 0)], ids=["no restart", "restart", "crash loop"])
def test_only_a_restart_outside_a_crash_loop_preempts(restarts: int, preempted: int) -> None:
    stream = Stream()
    stream.restart_on_worker(1)
    stream.lose_application_with_other_worker()
    for runs in range(2, 2 + restarts):
        stream.restart_on_worker(runs)
    assert is_in_crash_loop(stream.driver(stream.job), stream.now.wall_ms) == (restarts == 3)
    stream.run(START_S)
    assert stream.preempted == preempted


def test_an_application_that_ends_long_after_a_restart_preempts_nothing() -> None:
    stream = Stream()
    stream.restart_on_worker(2)
    stream.run(int(CLAIM_S))
    stream.lose_application_with_other_worker()
    assert stream.preempted == 0


def test_a_driver_that_is_being_killed_preempts_nothing() -> None:
    stream = Stream()
    stream.lose_application_with_other_worker()
    stream.kill(stream.job)
    stream.restart_on_worker(2)
    stream.pass_time(START_S)
    assert (stream.driver(stream.job).state, stream.preempted) == ("RUNNING", 0)


def test_a_claim_preempts_although_no_other_request_waits() -> None:
    stream = Stream()
    stream.handle(events.RequestExecutors(0, stream.batch, ((0, 5),)))
    stream.cut_power()
    stream.await_relaunch()
    stream.run(2)
    assert stream.preempted == 2


def test_a_driver_that_moves_after_repeated_failures_preempts_nothing() -> None:
    stream = Stream(executor_cores=2)
    stream.lose_application_with_other_worker()
    stream.handle(events.RequestExecutors(0, stream.batch, ((0, 0),)))
    stream.add_worker("c", 1, 16384, features=(JOB_OPTIONS,))
    driver = stream.driver(stream.job)
    failed = ProcessReport(driver.process_ref, "RUNNING", *driver.cores_and_memory_mb, runs=3, exit_code=1, backoff_s=4.0)
    stream.handle(events.ProcessChanged(driver.worker_id, failed))
    stream.await_relaunch()
    stream.run(START_S)
    assert stream.preempted == 0
