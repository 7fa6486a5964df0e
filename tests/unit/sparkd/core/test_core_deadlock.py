"""Deadlock prevention for cluster-mode drivers, the explanation of remaining deadlocks, and the detection of crash loops."""

from __future__ import annotations

from typing import Any

import pytest
from support.daemons.core_harness import CoreHarness, a_driver, an_app

from sparkd.core import events
from sparkd.core.crash_loop import is_in_crash_loop
from sparkd.core.entities import Driver
from sparkd.core.scheduling.deadlock import first_executor_request
from sparkd.core.values import Policy, ProcessReport, Queue


def four_cores(**policy: Any) -> CoreHarness:
    harness = CoreHarness(Policy(**policy))
    harness.add_worker("w1", 4, 8192)
    return harness


def submit(harness: CoreHarness, count: int = 1, **more: Any) -> list[str]:
    ids = [harness.submit(a_driver(**{"kind": "jvm", **more})) for _ in range(count)]
    harness.sync()
    return ids


def explained(harness: CoreHarness, entity_id: str) -> str:
    return " ".join(harness.cluster.explain_entity_state(entity_id))


@pytest.mark.parametrize(
    ("policy", "submission", "started"),
    [
        ({}, {}, 2),
        ({}, {"kind": "python"}, 2),
        ({}, {"properties": {"spark.executor.cores": "2"}}, 1),
        ({}, {"properties": {"spark.executor.memory": "7g"}}, 1),
        ({}, {"properties": {"spark.executor.cores": "64"}}, 1),
        ({}, {"properties": {"spark.master": "local[2]"}}, 4),
        ({}, {"properties": {"spark.executor.cores": "2", "spark.cores.max": "1"}}, 4),
        ({}, {"kind": "command"}, 4),
        ({"deadlock_prevention": False}, {}, 4),
        ({"queues": (Queue("default", 50, 75),)}, {}, 1),
    ],
)
def test_a_driver_starts_together_with_its_first_executor(policy: dict[str, Any], submission: dict[str, Any], started: int) -> None:
    harness = four_cores(**policy)
    submit(harness, 6, **submission)
    assert harness.cluster.queued_driver_count == 6 - started


@pytest.mark.parametrize(
    ("text", "memory_mb"), [("2g", 2048), ("2GB", 2048), ("512", 512), (" 1536m ", 1536), ("2097152k", 2048), ("", 1024), ("1.5g", 1024)]
)
def test_the_executor_memory_is_read_as_spark_reads_it(text: str, memory_mb: int) -> None:
    executor = first_executor_request(Driver("d", 0, a_driver(kind="jvm", properties={"spark.executor.memory": text}), 0))
    assert executor is not None and executor.memory_mb == memory_mb


def test_a_waiting_driver_is_explained_and_starts_when_capacity_appears_elsewhere() -> None:
    harness = four_cores()
    last = submit(harness, 2, properties={"spark.executor.cores": "2"})[-1]
    assert harness.cluster.waiting_reason(last) == "No capacity would remain for an executor"
    assert "no capacity would remain for an executor with 2 core(s) and 1024 MiB" in explained(harness, last)
    harness.add_worker("w2", 2, 1024)
    assert harness.driver(last).worker_id == "w1"


def test_a_driver_avoids_the_only_worker_that_fits_its_executor() -> None:
    harness = four_cores()
    harness.add_worker("w2", 2, 8192)
    ids = submit(harness, 2, properties={"spark.executor.cores": "4"})
    assert [harness.driver(one).worker_id for one in ids] == ["w2", ""]


def test_a_driver_leaves_the_gpu_for_its_executor() -> None:
    harness = CoreHarness()
    harness.add_worker("w1", 8, 8192, resources={"gpu": ("0", "1")})
    submit(harness, 2, resource_amounts={"gpu": 1}, properties={"spark.executor.resource.gpu.amount": "1"})
    assert harness.cluster.queued_driver_count == 1


def test_a_supervised_driver_is_relaunched_into_the_last_free_core() -> None:
    harness = CoreHarness()
    lost = harness.add_worker("w0", 1, 1024)
    (supervised,) = submit(harness, supervise=True)
    harness.add_worker("w1", 4, 8192)
    submit(harness, 3, kind="command")
    harness.disconnect(lost)
    harness.pass_time(61)
    assert (harness.driver(supervised).attempt, harness.driver(supervised).worker_id) == (2, "w1")


def test_a_new_leader_applies_the_rule_to_the_stored_drivers() -> None:
    harness = four_cores()
    submit(harness, 5)
    harness.failover()
    harness.connect(harness.workers["w1"])
    assert (
        harness.cluster.queued_driver_count == 3
        and [one.purpose for one in harness.cluster.reservation_statuses()] == ["first executor"] * 2
    )


def test_a_deadlock_from_sizes_chosen_at_run_time_is_named() -> None:
    harness = four_cores()
    *running, queued = submit(harness, 4)
    harness.wait(lambda: harness.cluster.queued_driver_count == 1)  # The first two reservations expire.
    harness.sync()
    apps = [harness.register_app(an_app(cores=2, driver_id=driver_id)) for driver_id in running[:2]]
    assert "Deadlock" not in explained(harness, apps[0]), "the third driver can still finish"
    harness.register_app(an_app(cores=2, driver_id=running[2]))
    for entity_id in (apps[0], running[0], queued):
        assert f"Deadlock: 3 running driver(s) hold the capacity that their own executors need: {', '.join(running)}." in explained(
            harness, entity_id
        )


def test_an_executor_that_is_larger_than_every_worker_is_no_deadlock() -> None:
    harness = four_cores()
    app_id = harness.register_app(an_app(cores=5, driver_id=submit(harness)[0]))
    assert "No worker is large enough" in explained(harness, app_id) and "Deadlock" not in explained(harness, app_id)


@pytest.mark.parametrize(
    ("intervals_s", "looping"),
    [((2, 3), False), ((2, 3, 5), True), ((256, 512, 1024, 2048, 3600, 3600), True), ((2, 3, 86400), False), ((3600,) * 5, False)],
)
def test_a_crash_loop_is_detected_across_failovers_and_ends_with_a_long_run(intervals_s: tuple[int, ...], looping: bool) -> None:
    harness = four_cores()
    (driver_id,) = submit(harness, supervise=True)
    for runs, interval_s in enumerate((0, *intervals_s), 1):
        harness.time += interval_s
        report = ProcessReport(harness.driver(driver_id).process_ref, "RUNNING", 1, 512, started_ms=harness.now.wall_ms, runs=runs)
        harness.handle(events.ProcessChanged("w1", report))
    harness.failover()
    assert is_in_crash_loop(harness.driver(driver_id), harness.now.wall_ms) is looping
    assert ("crash loop" in explained(harness, driver_id)) is looping
    assert not is_in_crash_loop(harness.driver(driver_id), harness.now.wall_ms + 2 * 3_600_000)
