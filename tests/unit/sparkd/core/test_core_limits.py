"""Limits of the queue and the store, and the work per step at those limits."""

from __future__ import annotations

import json
from dataclasses import replace

import pytest
from support.daemons.core_harness import CoreHarness, a_driver, an_app
from support.daemons.counted_steps import steps

from sparkd.core import events
from sparkd.core.effects import Answer
from sparkd.core.values import DriverDescription, Policy

MIB = 1024 * 1024


def large(kilobytes: int = 100) -> DriverDescription:
    return a_driver(arguments=("x" * 1000 * kilobytes,))


def attempt(harness: CoreHarness, description: DriverDescription, request_id: str = "") -> Answer:
    harness.handle(events.SubmitDriver(0, description, request_id))
    return harness.answers[-1]


def fill(harness: CoreHarness, description: DriverDescription) -> list[str]:
    ids = []
    while (answer := attempt(harness, description)).ok:
        ids.append(answer.id)
        assert len(ids) < 1000, "there is no limit"
    return ids


def stored_bytes(harness: CoreHarness) -> int:
    return sum(len(json.dumps(json.loads(text), separators=(",", ":"))) + 160 for text in harness.store.values())


def test_the_default_limits_reject_large_submissions_before_zookeeper_is_full() -> None:
    harness = CoreHarness()
    answers = [attempt(harness, large(400)) for _ in range(170)]
    assert answers[100].ok and not answers[-1].ok and stored_bytes(harness) < 64 * MIB


def test_the_default_limits_have_capacity_for_50000_small_drivers() -> None:
    harness, policy = CoreHarness(), Policy()
    harness.submit(a_driver(properties={f"spark.some.setting{number}": "value" for number in range(10)}), "0123456789abcdef" * 2)
    driver_bytes = stored_bytes(harness) - 160
    assert policy.max_queued_drivers >= 50_000 and 50_000 * driver_bytes < policy.max_store_bytes * 7 / 8


def test_a_full_queue_rejects_new_drivers_and_names_the_setting() -> None:
    harness = CoreHarness(Policy(max_queued_drivers=3))
    ids = [harness.submit(request_id=f"r{number}") for number in range(3)]
    answer = attempt(harness, a_driver(), "r3")
    assert not answer.ok and answer.full and "spark.sparkd.maxQueuedDrivers is 3" in answer.message and not harness.last.writes
    assert harness.submit(request_id="r1") == ids[1]
    harness.kill(ids[0])
    assert harness.submit(request_id="r3").endswith("-0003")


def test_running_drivers_do_not_count_as_queued_and_are_requeued_past_the_limit() -> None:
    harness = CoreHarness(Policy(max_queued_drivers=2))
    worker = harness.add_worker(cores=4)
    assert len(fill(harness, a_driver(supervise=True))) == 6
    harness.disconnect(worker)
    harness.pass_time(61)
    assert harness.cluster.queued_driver_count == 6


def test_a_full_store_rejects_only_new_drivers() -> None:
    harness = CoreHarness(Policy(max_store_bytes=MIB))
    first = harness.submit(large(), "first")
    ids = fill(harness, large())
    answer = harness.answers[-1]
    assert answer.full and f"spark.sparkd.store.maxBytes is {MIB} bytes" in answer.message
    assert 0.75 * MIB < stored_bytes(harness) <= 0.875 * MIB
    fill(harness, a_driver())
    assert harness.submit(large(), "first") == first
    assert harness.kill(ids[-1]).ok
    harness.add_worker(cores=2)
    harness.sync()
    assert harness.driver(first).state == "RUNNING"
    harness.register_app(an_app(payload=b"x" * 20_000))


def test_the_oldest_history_is_evicted_before_a_driver_is_rejected() -> None:
    harness = CoreHarness(Policy(max_store_bytes=MIB))
    old = [harness.submit(large(), f"r{number}") for number in range(8)]
    app_id = harness.register_app()
    harness.handle(events.UnregisterApplication(app_id))
    for driver_id in old:
        harness.kill(driver_id)
    harness.time += 61
    harness.submit(large(250))
    assert harness.cluster.find_application(app_id) is None and list(harness.cluster.completed_drivers) == old[2:]
    assert harness.submit(large(), "r0") == old[0]
    assert len(fill(harness, large())) == 6 and not harness.cluster.completed_drivers


def test_a_full_store_keeps_the_results_of_drivers_that_have_just_ended() -> None:
    harness = CoreHarness(Policy(max_store_bytes=MIB))
    ids = [*fill(harness, large())[:1], *fill(harness, a_driver())[:1]]
    for driver_id in ids:
        harness.kill(driver_id)
    assert fill(harness, large()) and stored_bytes(harness) <= MIB
    fill(harness, a_driver())
    harness.failover()
    assert [harness.driver(driver_id).state for driver_id in ids] == ["KILLED", "KILLED"]


def test_remembered_request_ids_do_not_fill_the_store() -> None:
    harness = CoreHarness(Policy(max_store_bytes=MIB))
    for batch in range(30):
        ids = [harness.submit(request_id=f"{batch}-{number}".zfill(200)) for number in range(150)]
        for event in (events.KillAllDrivers(0), events.ClearCompleted(0)):
            harness.handle(event)
            harness.settle()
    harness.failover()
    assert stored_bytes(harness) < MIB / 4 and harness.submit(request_id="29-0".zfill(200)) == ids[0]


def test_a_driver_that_cannot_fit_evicts_no_history() -> None:
    harness = CoreHarness(Policy(max_store_bytes=MIB))
    done = harness.submit()
    harness.kill(done)
    for _ in range(8):
        harness.submit(large())
    assert not attempt(harness, large(400)).ok and harness.driver(done)


def test_evicting_drivers_one_by_one_does_not_use_up_the_remembered_request_ids(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("sparkd.core.state.FORGOTTEN_SLOTS", 2)
    harness = CoreHarness(Policy(max_store_bytes=MIB))
    ids = []
    for number in range(12):
        ids.append(harness.submit(large(400), f"r{number}"))
        harness.kill(ids[-1])
        harness.time += 61
    harness.failover()
    assert harness.submit(large(400), "r0") == ids[0]


def test_applications_are_limited_too() -> None:
    harness = CoreHarness(Policy(max_store_bytes=MIB))
    for _ in range(10):
        harness.handle(events.RegisterApplication(0, an_app(payload=b"x" * 100_000)))
    assert [answer.ok for answer in harness.answers] == [True] * 7 + [False] * 3
    assert "spark.sparkd.store.maxBytes" in harness.answers[-1].message
    harness.handle(events.UnregisterApplication(harness.answers[0].id))
    harness.register_app(an_app(payload=b"x" * 100_000))


def test_a_store_above_the_limits_opens_complete_and_drains() -> None:
    harness = CoreHarness()
    done = harness.submit()
    harness.kill(done)
    ids = [harness.submit(large()) for _ in range(30)]
    harness.policy = replace(harness.policy, max_store_bytes=MIB, max_queued_drivers=5)
    harness.failover()
    assert list(harness.cluster.drivers) == ids and harness.driver(done)
    assert not attempt(harness, a_driver()).ok
    harness.register_app(an_app(payload=b"x" * 20_000, max_cores=1))
    worker = harness.add_worker(cores=64, memory_mb=65536)
    harness.sync()
    for ref in [ref for ref in worker.running if ref.kind == "driver"]:
        harness.exit(worker, ref, 0)
    harness.sync()
    assert not harness.cluster.drivers and attempt(harness, a_driver()).ok and stored_bytes(harness) <= MIB


def test_the_accounted_bytes_are_those_in_the_store() -> None:
    harness = CoreHarness(Policy(retained_drivers=2))
    harness.add_worker()
    harness.register_app(an_app(max_cores=2))
    for number in range(8):
        harness.kill(harness.submit(large(number), f"r{number}"))
        harness.sync()
        assert harness.cluster.store_bytes == stored_bytes(harness)
    harness.failover()
    assert harness.cluster.store_bytes == stored_bytes(harness)


def queue_of(count: int, description: DriverDescription | None = None, **policy: int) -> CoreHarness:
    harness = CoreHarness(Policy(**policy))
    for _ in range(count):
        harness.submit(description)
    return harness


def test_the_work_of_an_rpc_submission_does_not_depend_on_the_queue() -> None:
    rpc = a_driver(payload=b"stream")
    short, long = (steps(lambda harness=queue_of(count, rpc): harness.submit(rpc)) for count in (10, 1000))  # noqa: B008
    assert long < 1.2 * short


def run_to_answer(harness: CoreHarness, event: events.Event) -> list[int]:
    """Return the lines of Python that each step of a request runs."""
    harness.answers.clear()
    work = [steps(lambda: harness.handle(event))]
    while not harness.answers:
        assert harness.cluster.next_deadline() <= harness.time
        work.append(steps(lambda: harness.handle(events.Tick())))
    return work


def test_the_work_per_step_of_killall_and_clear_does_not_depend_on_the_number_of_drivers() -> None:
    def largest_steps(count: int) -> tuple[int, int]:
        harness = queue_of(count, retained_drivers=count + 1)
        kill = run_to_answer(harness, events.KillAllDrivers(1))
        assert not harness.cluster.drivers and len(harness.cluster.completed_drivers) == count
        clear = run_to_answer(harness, events.ClearCompleted(2))
        assert list(harness.store) == [("meta", "counters")]
        return max(kill), max(clear)

    short, long = largest_steps(400), largest_steps(1600)
    assert long[0] < 1.5 * short[0] and long[1] < 1.5 * short[1]


@pytest.mark.parametrize("request_", ["killall", "launch"])
def test_one_step_rewrites_only_a_few_large_records(request_: str) -> None:
    harness = queue_of(20, large(400))
    if request_ == "killall":
        harness.handle(events.KillAllDrivers(1))
    else:
        harness.add_worker(cores=64, memory_mb=65536)
    assert sum(len(write.body()) for write in harness.last.writes) < 2 * MIB
    harness.settle()
    assert harness.cluster.queued_driver_count == 0


def test_killall_starts_no_queued_driver_and_spares_later_submissions() -> None:
    harness = queue_of(300)
    worker = harness.add_worker(cores=2)
    harness.sync()
    harness.handle(events.KillAllDrivers(1001))
    harness.handle(events.KillAllDrivers(1002))
    late = harness.submit()
    harness.deliver(worker)
    harness.send_journal(worker)
    harness.sync()
    assert [answer.token for answer in harness.answers[-2:]] == [1001, 1002]
    assert list(harness.cluster.drivers) == [late] and harness.driver(late).state == "RUNNING" and len(harness.starts) == 3
