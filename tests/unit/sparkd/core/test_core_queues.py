"""Queues: membership, guarantees, maximums, lending, reservations, the order within a queue, and preemption."""

from __future__ import annotations

import json
from dataclasses import replace
from typing import Any

import pytest
from support.daemons.core_harness import CoreHarness, a_driver, an_app

from sparkd.core import events
from sparkd.core.scheduling.queues import QUEUE_PROPERTY, Size, Standing, capacity_for_percent, fair_share_of_free_capacity
from sparkd.core.values import Policy, Queue

LENDER = Queue("batch", 50, preemptible=True)
URGENT = Queue("urgent", 50)


def cluster(*queues: Queue, workers: int = 2, cores: int = 4, grace_s: float = 10.0, delay_s: float = 0.0, **more: Any) -> CoreHarness:
    harness = CoreHarness(Policy(queues=queues, preemption_grace_s=grace_s, reservation_delay_s=delay_s))
    for number in range(workers):
        harness.add_worker(f"w{number}", cores, cores * 1024, **more)
    return harness


def start(harness: CoreHarness, queue: str, cores: int | None = 1, **more: Any) -> str:
    app_id = harness.register_app(an_app(cores=cores, queue=queue, **more))
    harness.sync()
    return app_id


def run(harness: CoreHarness, seconds: int) -> None:
    for _ in range(seconds):
        harness.pass_time(1)
        harness.sync()


def cores_of(harness: CoreHarness, *app_ids: str) -> list[int]:
    return [harness.cluster.applications[app_id].cores_granted for app_id in app_ids]


def explained(harness: CoreHarness, entity_id: str) -> str:
    return " ".join(harness.cluster.explain_entity_state(entity_id))


def fail_over(harness: CoreHarness) -> None:
    harness.failover()
    for worker in harness.workers.values():
        harness.connect(worker)
    for app_id in list(harness.cluster.applications):
        harness.handle(events.ApplicationConfirmed(app_id))


# --- the policy


def test_a_portion_is_rounded_down_but_has_at_least_one_core() -> None:
    assert capacity_for_percent(Size(100, 1000), 29) == (29, 290)
    assert capacity_for_percent(Size(3, 3000), 50) == (1, 1500)
    assert capacity_for_percent(Size(4, 4000), 10) == (1, 400)
    assert capacity_for_percent(Size(4, 4000), 0) == capacity_for_percent(Size(), 50) == (0, 0)


def test_a_quota_raises_the_lowest_levels_first() -> None:
    total = Size(100, 100)
    assert fair_share_of_free_capacity([Standing(0.0), Standing(0.3)], Size(20, 50), total) == (20, 40)
    assert fair_share_of_free_capacity([Standing(0.0, 0.2), Standing(0.0, 0.6)], Size(40, 80), total) == (10, 20)


# --- membership


def test_an_unknown_queue_is_rejected_with_the_valid_names() -> None:
    harness = cluster(LENDER, URGENT)
    harness.handle(events.SubmitDriver(1, a_driver(properties={QUEUE_PROPERTY: "bacth"})))
    harness.handle(events.RegisterApplication(2, an_app(queue="bacth")))
    assert [answer.ok for answer in harness.answers] == [False, False]
    assert all("'bacth'" in answer.message and answer.message.endswith("batch, default, urgent") for answer in harness.answers)
    assert not harness.cluster.drivers and not harness.cluster.applications


def test_an_application_inherits_its_drivers_queue_unless_it_chooses_another() -> None:
    harness = cluster(LENDER, URGENT)
    driver_id = harness.submit(a_driver(properties={QUEUE_PROPERTY: "urgent"}))
    ids = [start(harness, queue, max_cores=1, driver_id=driver_id) for queue in ("", "batch")]
    fail_over(harness)
    linked = harness.cluster.applications_of_driver(driver_id)
    assert [(app.id, harness.cluster.effective_queue_name(app)) for app in linked] == list(zip(ids, ("urgent", "batch"), strict=True))
    assert {one.queue.name: one.used.cores for one in harness.cluster.queue_statuses()} == {"batch": 1, "default": 0, "urgent": 2}


def test_the_work_of_a_removed_queue_moves_to_the_default_queue() -> None:
    harness = cluster(LENDER, URGENT)
    driver_id, app_id = harness.submit(a_driver(queue="urgent")), start(harness, "urgent", max_cores=2)
    harness.policy = replace(harness.policy, queues=(LENDER,))
    fail_over(harness)
    start(harness, "urgent", max_cores=1, driver_id=driver_id)
    assert {one.queue.name: (one.used.cores, one.applications) for one in harness.cluster.queue_statuses()} == {
        "batch": (0, 0),
        "default": (4, 2),
    }
    assert "default because its queue urgent" in explained(harness, app_id)


def test_the_status_counts_queued_and_postponed_drivers() -> None:
    harness = cluster(LENDER, URGENT, workers=0)
    ids = [harness.submit(a_driver(cores, queue=queue)) for cores, queue in ((1, "batch"), (1, "batch"), (2, "batch"), (1, "urgent"))]
    harness.cluster._state.enqueue_driver(harness.driver(ids[0]), harness.time + 5)
    assert [one.waiting_drivers for one in harness.cluster.queue_statuses()] == [3, 0, 1]


def test_the_new_fields_are_stored_only_if_they_are_set() -> None:
    harness = cluster()
    harness.submit()
    start(harness, "")
    assert not any(
        name in text for text in harness.store.values() for name in ("queue", "submitted_by", "driver_id", "preempted", "recent")
    )
    assert harness.cluster.queue_statuses() == ()
    driver_id = harness.submit(a_driver(queue="default", submitted_by="alice"))
    harness.kill(driver_id)
    stored = json.loads(harness.store["driver", driver_id])["description"]
    assert (stored["queue"], stored["submitted_by"]) == ("default", "alice")


# --- sharing


def test_idle_capacity_is_lent_up_to_the_maximum() -> None:
    harness = cluster(Queue("small", 25, 75))
    app_id = start(harness, "small")
    assert cores_of(harness, app_id) == [6]
    assert harness.cluster.waiting_reason(app_id) == "Queue small would exceed its maximum"
    assert "would exceed the maximum of queue small, 6 core(s) and 6144 MiB" in explained(harness, app_id)
    harness.add_worker("w9", 4, 4096)
    assert cores_of(harness, app_id) == [9]


def test_the_maximum_also_limits_memory_and_drivers() -> None:
    harness = cluster(Queue("small", 25, 50))
    app_id = start(harness, "small", memory_mb=2048)
    driver_id = harness.submit(a_driver(queue="small"))
    assert cores_of(harness, app_id) == [2] and harness.driver(driver_id).state == "SUBMITTED"
    assert "larger than the maximum" in explained(harness, harness.submit(a_driver(memory_mb=4097, queue="small")))
    harness.handle(events.UnregisterApplication(app_id))
    assert harness.driver(driver_id).state == "RUNNING"


@pytest.mark.parametrize("executor_cores", [1, None])
@pytest.mark.parametrize(("cores", "expected"), [(8, [2, 6]), (40, [10, 30])])
def test_new_capacity_is_divided_in_proportion_to_the_guarantees(executor_cores: int | None, cores: int, expected: list[int]) -> None:
    harness = cluster(Queue("a", 25), Queue("b", 75), workers=0)
    ids = [start(harness, name, executor_cores) for name in "ab"]
    harness.add_worker("w", cores, cores * 1024)
    assert cores_of(harness, *ids) == expected


def test_unused_guarantees_are_lent_in_equal_parts() -> None:
    harness = cluster(Queue("a", 10), Queue("b", 30), workers=0)
    ids = [start(harness, name) for name in "ab"]
    harness.add_worker("w", 20, 20480)
    assert cores_of(harness, *ids) == [2 + 6, 6 + 6]


def test_freed_capacity_goes_to_the_queue_furthest_below_its_guarantee() -> None:
    harness = cluster(Queue("a", 50), Queue("b", 50), delay_s=15)
    first = start(harness, "a", initial_executors=3)
    borrower = start(harness, "", initial_executors=5)
    harness.handle(events.RequestExecutors(0, first, ((0, 8),)))
    second = start(harness, "b")
    assert "more than their guarantee: default (not preemptible)" in explained(harness, second)
    harness.handle(events.KillExecutors(0, borrower, (0, 1)))
    run(harness, 20)
    assert cores_of(harness, first, second, borrower) == [3, 2, 3]


def finish(harness: CoreHarness, driver_id: str) -> None:
    driver = harness.driver(driver_id)
    harness.exit(harness.workers[driver.worker_id], driver.process_ref, 0)
    harness.sync()


def started(harness: CoreHarness, *driver_ids: str) -> list[bool]:
    return [bool(harness.driver(driver_id).worker_id) for driver_id in driver_ids]


def test_small_borrowers_do_not_starve_a_larger_request_within_its_guarantee() -> None:
    harness = cluster(URGENT, Queue("default", 25), workers=1)
    small = [harness.submit(a_driver()) for _ in range(8)]
    large = harness.submit(a_driver(2, queue="urgent"))
    run(harness, 2)
    finish(harness, small[0])
    assert started(harness, small[4], large) == [False, False]
    assert f"is reserved: 2 core(s) and 512 MiB on w0 for {large} (driver)." in explained(harness, small[4])
    assert harness.cluster.waiting_reason(large) == "Waiting for other processes to finish on w0"
    finish(harness, small[1])
    assert started(harness, small[4], large) == [False, True]
    finish(harness, small[2])
    assert started(harness, small[4]) == [True]


def test_reserved_capacity_is_lent_again_when_the_request_is_withdrawn() -> None:
    harness = cluster(URGENT, Queue("default", 25), workers=1)
    harness.submit(a_driver(3))
    large = harness.submit(a_driver(2, queue="urgent"))
    run(harness, 2)
    small = harness.submit(a_driver())
    run(harness, 5)
    assert started(harness, small) == [False]
    harness.handle(events.KillDriver(0, large))
    assert started(harness, small) == [True]


def test_a_request_within_its_guarantee_goes_before_the_reservation_of_a_borrower() -> None:
    harness = cluster(URGENT, Queue("default", 25), workers=1)
    harness.submit(a_driver())
    borrower = harness.submit(a_driver(4))
    run(harness, 2)
    assert [one.owner for one in harness.cluster.reservation_statuses()] == [borrower]
    urgent = harness.submit(a_driver(2, queue="urgent"))
    run(harness, 2)
    assert started(harness, urgent) == [True]


def test_a_reservation_holds_only_its_own_size() -> None:
    harness = cluster(Queue("urgent", 100), Queue("default", 0), workers=4)
    for _ in range(4):
        harness.submit(a_driver())
    harness.submit(a_driver(4, queue="urgent"))
    run(harness, 2)
    assert cores_of(harness, start(harness, "")) == [3 * 3]


def test_a_reservation_moves_away_from_a_process_that_does_not_finish() -> None:
    harness = cluster(Queue("urgent", 100))
    harness.submit(a_driver())
    borrowers = [harness.submit(a_driver(4)) for _ in range(60)]
    large = harness.submit(a_driver(4, queue="urgent"))
    run(harness, 2)
    assert [one.worker_id for one in harness.cluster.reservation_statuses() if one.owner == large] == ["w0"]
    while started(harness, large) == [False]:
        run(harness, 60)
        finish(harness, borrowers.pop(0))
    assert harness.driver(large).worker_id == "w1"


def test_nothing_is_reserved_for_a_request_that_no_worker_could_run() -> None:
    harness = cluster(Queue("urgent", 100))
    harness.submit(a_driver(5, queue="urgent"))
    run(harness, 2)
    assert cores_of(harness, start(harness, "")) == [8]


def test_a_reservation_does_not_keep_a_running_driver_from_its_first_executor() -> None:
    harness = cluster(Queue("urgent", 100), workers=1)
    driver_id = harness.submit(a_driver(kind="jvm"))
    harness.submit(a_driver(4, queue="urgent"))
    run(harness, 120)
    assert cores_of(harness, start(harness, "", driver_id=driver_id)) == [3]


def test_a_deadlock_caused_by_the_maximum_names_the_queue() -> None:
    harness = cluster(Queue("small", 0, 15))
    driver_id = harness.submit(a_driver(kind="jvm", queue="small"))
    harness.sync()
    assert "together exceed the maximum of queue small" in explained(harness, start(harness, "", driver_id=driver_id))


def test_a_driver_whose_executor_fits_no_worker_is_explained() -> None:
    harness = cluster(URGENT)
    harness.submit(a_driver(kind="jvm"))
    driver_id = harness.submit(a_driver(kind="jvm", properties={"spark.executor.memory": "100g"}))
    assert "large enough for its executor" in explained(harness, driver_id)


@pytest.mark.parametrize(("order", "expected"), [("fifo", [2, 9, 1]), ("fair", [2, 5, 5])])
def test_the_order_within_a_queue(order: Any, expected: list[int]) -> None:
    harness = cluster(Queue("default", 100, order=order), workers=0)
    ids = [start(harness, "", max_cores=most) for most in (2, None, None)]
    harness.add_worker("w", 12, 12288)
    assert cores_of(harness, *ids) == expected


# --- preemption


def test_executors_are_decommissioned_and_killed_after_the_grace_period() -> None:
    harness = cluster(LENDER, URGENT)
    batch, urgent = start(harness, "batch"), start(harness, "urgent", max_cores=1)
    run(harness, 1)
    assert harness.cluster.waiting_reason(urgent) == "Waiting for preempted executors to exit on w0"
    assert f"on w0 for {urgent} (executor). 1 of its executors are preempted." in explained(harness, "w0")
    assert "with 7 executor(s) and 7 core(s), not counting 1 decommissioned executor(s)." in explained(harness, batch)
    assert "1 of its executors" in explained(harness, batch) and "preempted for queue urgent" in explained(harness, batch)
    run(harness, 9)
    assert cores_of(harness, urgent) == [0] and len(harness.cluster.applications[batch].executors) == 8
    run(harness, 1)
    assert cores_of(harness, batch, urgent) == [7, 1]
    sent = [(one.state, one.host, one.exit_code) for one in harness.notices if one.message == "preempted for queue urgent"]
    assert sent == [("DECOMMISSIONED", "", None), ("DECOMMISSIONED", "", None), ("KILLED", "", None)]
    assert (harness.cluster.applications[batch].failures, harness.cluster.event_counters["executor_failures"]) == (0, 0)


def test_only_executors_above_the_guarantee_of_a_preemptible_queue_are_preempted() -> None:
    harness = cluster(Queue("batch", 25, preemptible=True), Queue("urgent", 75))
    ids = [start(harness, "", max_cores=3), start(harness, "batch"), start(harness, "urgent")]
    run(harness, 30)
    assert cores_of(harness, *ids) == [3, 2, 3]


@pytest.mark.parametrize(("guarantee", "cores", "running"), [(50, 1, 10), (0, 1, 4), (0, 6, 1)])
def test_drivers_are_never_preempted_so_a_preemptible_queue_gets_only_some(guarantee: int, cores: int, running: int) -> None:
    harness = cluster(Queue("batch", guarantee, preemptible=True), URGENT, cores=10)
    drivers = [harness.submit(a_driver(cores, queue="batch")) for _ in range(20)]
    urgent = start(harness, "urgent")
    run(harness, 30)
    assert sum(started(harness, *drivers)) == running and cores_of(harness, urgent) == [20 - running * cores]
    assert "preemptible queue batch may hold" in explained(harness, drivers[-1])


@pytest.mark.parametrize(("executor_cores", "expected"), [(None, [4, 4]), (8, [0, 8])])
def test_one_executor_that_holds_the_whole_cluster_is_preempted_once(executor_cores: int | None, expected: list[int]) -> None:
    harness = cluster(LENDER, URGENT, workers=1, cores=8)
    ids = [start(harness, "batch", executor_cores), start(harness, "urgent", None)]
    run(harness, 60)
    assert cores_of(harness, *ids) == expected and harness.cluster.event_counters["preempted_executors"] == 1


def test_capacity_is_reserved_until_all_victims_of_a_large_executor_have_exited() -> None:
    harness = cluster(LENDER, URGENT)
    batch, urgent = start(harness, "batch"), start(harness, "urgent", 4)
    run(harness, 1)
    victims = [one for one in harness.cluster.applications[batch].executors.values() if one.preempted_for]
    assert len(victims) == 4 and len({one.worker_id for one in victims}) == 1
    for victim in victims:
        assert cores_of(harness, batch, urgent) == [4, 0]
        harness.exit(harness.workers[victim.worker_id], victim.process_ref, 0)
        harness.sync()
    assert cores_of(harness, batch, urgent) == [4, 4]


def test_nothing_is_preempted_for_a_request_that_would_not_fit() -> None:
    harness = cluster(LENDER, URGENT, workers=4, cores=2)
    start(harness, "batch")
    start(harness, "urgent", 3)
    start(harness, "urgent", gpus=1)
    run(harness, 30)
    assert not harness.cluster.event_counters["preempted_executors"]


def test_the_holder_of_a_requested_gpu_is_preempted() -> None:
    harness = cluster(LENDER, URGENT, workers=1, resources={"gpu": ("0",)})
    ids = [start(harness, "batch", gpus=1), start(harness, "batch"), start(harness, "urgent", gpus=1)]
    run(harness, 30)
    assert cores_of(harness, *ids) == [0, 3, 1] and harness.cluster.event_counters["preempted_executors"] == 1


@pytest.mark.parametrize("batch_cores", [8, 7], ids=["full cluster", "only the driver fits"])
def test_a_cluster_mode_job_gets_its_driver_and_its_executor_by_preemption(batch_cores: int) -> None:
    harness = cluster(LENDER, URGENT)
    start(harness, "batch", max_cores=batch_cores - 1, driver_id=harness.submit(a_driver(kind="jvm", queue="batch")))
    driver_id = harness.submit(a_driver(kind="jvm", queue="urgent"))
    run(harness, 12)
    assert harness.driver(driver_id).state == "RUNNING"
    app_id = start(harness, "", max_cores=1, driver_id=driver_id)
    assert cores_of(harness, app_id) == [1] and harness.cluster.event_counters["preempted_executors"] == batch_cores - 6


def test_a_new_leader_finishes_a_preemption_without_choosing_more_victims() -> None:
    harness = cluster(LENDER, URGENT, delay_s=15)
    ids = [start(harness, "batch"), start(harness, "urgent", 2, max_cores=2)]
    run(harness, 17)
    fail_over(harness)
    run(harness, 60)
    assert cores_of(harness, *ids) == [6, 2] and not harness.cluster.event_counters["preempted_executors"]


def test_a_preempted_executor_is_not_killed_before_its_driver_responds_to_a_new_leader() -> None:
    harness = cluster(LENDER, URGENT)
    batch, _ = start(harness, "batch"), start(harness, "urgent", max_cores=1)
    run(harness, 1)
    harness.failover()
    for worker in harness.workers.values():
        harness.connect(worker)
    run(harness, 20)
    assert len(harness.cluster.applications[batch].executors) == 8
    harness.handle(events.ApplicationConfirmed(batch))
    run(harness, 1)
    assert harness.cluster.applications[batch].ended_executors[-1].message == "preempted for queue urgent"
