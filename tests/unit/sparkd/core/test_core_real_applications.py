"""Tests for the behavior of real drivers: reused addresses, late resource profiles, leftover executors and repeated failures."""

from __future__ import annotations

import pytest
from support.daemons.core_harness import CoreHarness, an_app

from sparkd.core import events
from sparkd.core.applications import LASTING_S
from sparkd.core.effects import EndProcess
from sparkd.core.entities import Application
from sparkd.core.scheduling.reservations import GROUP_EXIT_S
from sparkd.core.values import Policy, ProcessRef, ProcessReport, ResourceProfile


def app(harness: CoreHarness, app_id: str) -> Application:
    found = harness.cluster.find_application(app_id)
    assert found is not None
    return found


def places(harness: CoreHarness, app_id: str) -> list[tuple[str, int]]:
    return sorted((one.worker_id, one.cores) for one in app(harness, app_id).executors.values())


def workers(count: int = 2, **policy: object) -> CoreHarness:
    harness = CoreHarness(Policy(**policy))  # type: ignore[arg-type]
    for number in range(count):
        harness.add_worker(f"w{number + 1}")
    return harness


def send_report(harness: CoreHarness, app_id: str, number: int, state: str, code: int | None = None, worker: str = "") -> None:
    where = worker or app(harness, app_id).executors[number].worker_id
    report = ProcessReport(ProcessRef("executor", app_id, number), state, 1, 512, seq=1, exit_code=code)
    harness.handle(events.ProcessChanged(where, report))


# --- at one address


@pytest.mark.parametrize("failover", [False, True])
def test_a_new_driver_at_the_same_address_finishes_the_old_application(failover: bool) -> None:
    harness = workers()
    first = harness.register_app(an_app(cores=4, address="h:1", payload=b"first"))
    harness.sync()
    if failover:
        harness.failover()
        for worker in harness.workers.values():
            harness.connect(worker)
    second = harness.register_app(an_app(cores=4, address="h:1", payload=b"second"))
    assert second != first and (app(harness, first).state, app(harness, second).state) == ("FINISHED", "WAITING")
    assert app(harness, first).message == "another driver registered at its address" and not app(harness, first).executors
    assert harness.register_app(an_app(cores=4, address="h:1", payload=b"second")) == second
    harness.sync()
    assert places(harness, second) == [("w1", 4), ("w2", 4)]


def test_registering_again_after_a_failover_confirms_the_application() -> None:
    """The driver never received its id from the previous leader, so it responds to MasterChanged without an id."""
    harness = workers()
    app_id = harness.register_app(an_app(cores=4, address="h:1", payload=b"same"))
    harness.sync()
    harness.failover()
    for worker in harness.workers.values():
        harness.connect(worker)
    assert app(harness, app_id).state == "UNKNOWN"
    assert harness.register_app(an_app(cores=4, address="h:1", payload=b"same")) == app_id
    assert app(harness, app_id).state == "RUNNING" and harness.notices[-1].notice == "registered"
    harness.pass_time(120)
    assert app(harness, app_id).state == "RUNNING" and len(places(harness, app_id)) == 2


# --- recovery


@pytest.mark.parametrize(("timeout_s", "alive_at", "over_at"), [(None, 59, 61), (10.0, 9, 11), (90.0, 89, 91)])
def test_the_timeout_for_responding_to_a_new_leader(timeout_s: float | None, alive_at: int, over_at: int) -> None:
    harness = workers(recovery_timeout_s=timeout_s)
    app_id = harness.register_app(an_app(cores=4, address="h:1"))
    harness.sync()
    harness.failover()
    for worker in harness.workers.values():
        harness.connect(worker)
    harness.time += alive_at
    harness.settle()
    assert app(harness, app_id).state == "UNKNOWN"
    harness.time += over_at - alive_at
    harness.settle()
    assert app(harness, app_id).state == "FINISHED"


def test_a_leader_pause_extends_the_recovery_timeout() -> None:
    harness = workers(recovery_timeout_s=10.0)
    app_id = harness.register_app(an_app(cores=4, address="h:1"))
    harness.failover()
    harness.time += 30
    harness.handle(events.Paused(25.0))
    harness.settle()
    assert app(harness, app_id).state == "UNKNOWN"
    harness.time += 6
    harness.settle()
    assert app(harness, app_id).state == "FINISHED"


def test_executor_exits_before_confirmation_are_reported_but_not_counted_or_replaced() -> None:
    harness = workers(max_executor_retries=1)
    app_id = harness.register_app(an_app(cores=2, address="h:1"))
    harness.sync()
    harness.failover()
    for worker in harness.workers.values():
        harness.connect(worker)
    for number in range(4):
        send_report(harness, app_id, number, "EXITED", 1)
    assert (app(harness, app_id).state, app(harness, app_id).failures, app(harness, app_id).executors) == ("UNKNOWN", 0, {})
    assert [one.executor_id for one in harness.notices if one.state == "EXITED"] == [0, 1, 2, 3]
    harness.handle(events.ApplicationConfirmed(app_id))
    assert app(harness, app_id).state == "RUNNING" and sorted(app(harness, app_id).executors) == [4, 5, 6, 7]


def test_a_failover_kills_no_executor_of_a_responsive_application() -> None:
    harness = workers()
    app_id = harness.register_app(an_app(cores=1, address="h:1", max_cores=6))
    harness.sync()
    running = {name: dict(worker.running) for name, worker in harness.workers.items()}
    for _ in range(3):
        harness.failover()
        harness.connect(harness.workers["w2"])
        harness.handle(events.ApplicationConfirmed(app_id))
        harness.handle(events.RequestExecutors(1, app_id, ((0, 2),)))  # Lower the target while w1 is disconnected.
        harness.sync()
        harness.connect(harness.workers["w1"])
        harness.sync()
        assert {name: worker.running for name, worker in harness.workers.items()} == running
    assert app(harness, app_id).cores_granted == 6


# --- failures


def fail(harness: CoreHarness, app_id: str, after_s: float, code: int | None = 1, state: str = "EXITED") -> None:
    """Wait for the application's newest executor, report it as running, and report its exit after a delay."""
    harness.wait(lambda: any(one.state == "LAUNCHING" for one in app(harness, app_id).executors.values()))
    number = max(app(harness, app_id).executors)
    send_report(harness, app_id, number, "RUNNING")
    harness.time += after_s
    send_report(harness, app_id, number, state, code)


def test_executors_that_fail_at_startup_fail_the_application() -> None:
    harness = workers(1)
    app_id = harness.register_app(an_app(cores=4))
    for number in range(10):
        assert app(harness, app_id).failures == number and app(harness, app_id).state == "RUNNING"
        assert (f"{number} consecutive executor(s) failed" in " ".join(harness.cluster.explain_entity_state(app_id))) is (number > 0)
        fail(harness, app_id, 1)
    assert app(harness, app_id).state == "FAILED" and harness.notices[-1].notice == "removed"


@pytest.mark.parametrize(
    ("after_s", "code", "state", "failures"),
    [(LASTING_S, 1, "EXITED", 1), (LASTING_S, 0, "EXITED", 0), (1, 0, "EXITED", 9), (1, None, "LOST", 9), (1, 143, "KILLED", 10)],
)
def test_which_exits_count_as_consecutive_failures(after_s: float, code: int | None, state: str, failures: int) -> None:
    harness = workers(1, max_executor_retries=20)
    app_id = harness.register_app(an_app(cores=4))
    for _ in range(9):
        fail(harness, app_id, 1)
    fail(harness, app_id, after_s, code, state)
    assert app(harness, app_id).failures == failures


@pytest.mark.parametrize("how", ["runs", "given back"])
def test_a_stable_executor_resets_the_failure_count(how: str) -> None:
    harness = workers(2, max_executor_retries=3)
    app_id = harness.register_app(an_app(cores=4))
    send_report(harness, app_id, 0, "RUNNING")
    fail(harness, app_id, 1)
    fail(harness, app_id, LASTING_S)
    assert app(harness, app_id).failures == 1
    if how == "runs":
        assert "consecutive executor(s) failed" not in " ".join(harness.cluster.explain_entity_state(app_id))
        for _ in range(5):
            fail(harness, app_id, 1)
        assert app(harness, app_id).failures == 1
    else:
        fail(harness, app_id, 1)
        harness.handle(events.KillExecutors(1, app_id, (0,)))
        assert app(harness, app_id).failures == 0


# --- profiles and targets


def test_profiles_can_be_added_later_and_omitted_targets_are_kept() -> None:
    harness = workers()
    app_id = harness.register_app(an_app(cores=1, initial_executors=2))
    gpu = ResourceProfile(1, 2, 1024)
    harness.handle(events.RequestExecutors(1, app_id, ((0, 2), (1, 1)), (gpu,)))
    assert sorted((one.profile_id, one.cores, one.memory_mb) for one in app(harness, app_id).executors.values()) == [
        (0, 1, 512), (0, 1, 512), (1, 2, 1024),
    ]  # fmt: skip
    harness.handle(events.RequestExecutors(1, app_id, ((0, 4),)))  # Profile 1 is omitted, so its target is kept.
    assert app(harness, app_id).targets == {0: 4, 1: 1} and len(app(harness, app_id).executors) == 5
    harness.handle(events.RequestExecutors(1, app_id, ((1, 3),), (ResourceProfile(1, 1, 1),)))  # a profile never changes
    harness.failover()
    for worker in harness.workers.values():
        harness.connect(worker)
    harness.handle(events.ApplicationConfirmed(app_id))
    assert app(harness, app_id).profiles[1] == gpu and app(harness, app_id).counts == {0: 4, 1: 2}  # 8 cores: no room for the third


def test_all_profiles_share_the_core_limit() -> None:
    harness = workers()
    app_id = harness.register_app(an_app(cores=1, initial_executors=3, max_cores=5))
    harness.handle(events.RequestExecutors(1, app_id, ((1, 3),), (ResourceProfile(1, 2, 512),)))
    assert app(harness, app_id).counts == {0: 3, 1: 1} and app(harness, app_id).cores_granted == 5
    harness.handle(events.RequestExecutors(1, app_id, ((0, 1),)))
    harness.handle(events.KillExecutors(1, app_id, (0, 1)))
    harness.sync()
    assert app(harness, app_id).counts == {0: 1, 1: 2} and app(harness, app_id).cores_granted == 5


def test_reports_of_a_released_executor() -> None:
    harness = workers(1)
    app_id = harness.register_app(an_app(cores=4))
    ref = ProcessRef("executor", app_id, 0)
    harness.handle(events.RequestExecutors(1, app_id, ((0, 0),)))
    harness.handle(events.KillExecutors(1, app_id, (0,)))
    assert (app(harness, app_id).cores_granted, harness.cluster.workers["w1"].cores_used) == (0, 4)
    send_report(harness, app_id, 0, "RUNNING", worker="w1")  # This report was in transit.
    assert EndProcess("w1", ref, "no longer needed") in harness.last.effects
    for _ in range(2):
        send_report(harness, app_id, 0, "KILLED", 143, worker="w1")
    assert (app(harness, app_id).cores_granted, app(harness, app_id).failures, harness.cluster.workers["w1"].cores_used) == (0, 0, 0)
    assert not [one for one in harness.notices if one.state == "KILLED"]  # The driver requested the kill itself.


def test_a_finished_application_occupies_workers_until_its_executors_exit() -> None:
    harness = workers(1)
    app_id = harness.register_app(an_app(cores=4))
    harness.sync()
    for _ in range(2):
        harness.handle(events.UnregisterApplication(app_id))
    assert (app(harness, app_id).state, harness.cluster.workers["w1"].cores_used) == ("FINISHED", 4)
    harness.disconnect(harness.workers["w1"])
    assert harness.connect(harness.workers["w1"]).effects[0].drop == (ProcessRef("executor", app_id, 0),)  # type: ignore[union-attr]
    harness.sync()
    assert harness.cluster.workers["w1"].cores_used == 0 and app(harness, app_id).state == "FINISHED"


# --- room that comes free together


def ending(count: int = 2, **more: object) -> tuple[CoreHarness, str, str]:
    """Finish an application that occupies the whole cluster while another application waits. Its executors have not exited yet."""
    harness = workers(count)
    first = harness.register_app(an_app("first", cores=4))
    harness.sync()
    second = harness.register_app(an_app("second", cores=1, max_cores=2, **more))  # type: ignore[arg-type]
    harness.handle(events.UnregisterApplication(first))
    return harness, first, second


def end_on(harness: CoreHarness, name: str) -> None:
    harness.deliver(harness.workers[name])
    harness.send_journal(harness.workers[name])


def test_the_waiting_application_is_spread_over_all_freed_capacity() -> None:
    harness, _, second = ending()
    end_on(harness, "w1")
    assert places(harness, second) == []
    end_on(harness, "w2")
    assert places(harness, second) == [("w1", 1), ("w2", 1)]


@pytest.mark.parametrize("disconnects", [False, True])
def test_an_executor_that_does_not_exit_delays_scheduling_only_briefly(disconnects: bool) -> None:
    harness, _, second = ending()
    due = harness.time + GROUP_EXIT_S
    end_on(harness, "w1")
    if disconnects:
        harness.disconnect(harness.workers["w2"])
    harness.wait(lambda: places(harness, second))
    assert harness.time == due and places(harness, second) == [("w1", 1), ("w1", 1)]


def test_later_requests_do_not_take_the_freed_capacity_first() -> None:
    harness, _, second = ending()
    end_on(harness, "w1")
    third = harness.register_app(an_app("third", cores=1, memory_mb=256))
    assert places(harness, third) == []
    end_on(harness, "w2")
    assert places(harness, second) == [("w1", 1), ("w2", 1)] and len(places(harness, third)) == 6


def test_freed_capacity_is_not_held_if_no_application_waits() -> None:
    harness, _, second = ending()
    harness.handle(events.UnregisterApplication(second))
    driver_id = harness.submit()
    end_on(harness, "w1")
    assert harness.driver(driver_id).worker_id == "w1"


def test_successive_releases_do_not_delay_scheduling_forever() -> None:
    harness = workers(1)
    first = harness.register_app(an_app("first", cores=1))
    harness.sync()
    second = harness.register_app(an_app("second", cores=1, max_cores=2))
    harness.handle(events.RequestExecutors(1, first, ((0, 0),)))
    for number in range(4):
        harness.handle(events.KillExecutors(1, first, (number,)))
        harness.time += GROUP_EXIT_S * 0.6
        harness.settle()
        if number:  # Let the previous executor exit, so that one exit is always pending.
            send_report(harness, first, number - 1, "KILLED", 143, worker="w1")
            harness.settle()
    assert places(harness, second) == [("w1", 1), ("w1", 1)]


def test_a_worker_that_cannot_start_executors_is_excluded_and_no_application_fails() -> None:
    harness = workers(0, max_executor_retries=3)
    harness.add_worker("w1", cores=1)
    app_id = harness.register_app(an_app(cores=1, address="h:1"))
    for number in range(5):
        assert list(app(harness, app_id).executors) == [number]
        send_report(harness, app_id, number, "LOST")  # its disk is full
        harness.settle()
        assert not app(harness, app_id).executors  # There is no immediate retry.
        harness.wait(lambda: app(harness, app_id).executors)
    assert app(harness, app_id).failures == 0
