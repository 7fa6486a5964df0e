"""Tests for scheduling by Spark minor version: work runs only on workers with its version, and otherwise waits."""

from __future__ import annotations

from dataclasses import replace

import pytest
from support.daemons.core_harness import CoreHarness, a_driver, an_app

from sparkd.core import events
from sparkd.core.entities import Application
from sparkd.core.scheduling.scheduler import CapacityIndex
from sparkd.core.values import Policy


def where(harness: CoreHarness, app_id: str) -> list[str]:
    found = harness.cluster.find_application(app_id)
    assert isinstance(found, Application)
    return sorted(executor.worker_id for executor in found.executors.values())


def mixed(**policy: object) -> CoreHarness:
    harness = CoreHarness(Policy(**policy))  # type: ignore[arg-type]
    harness.add_worker("none")
    harness.add_worker("new", spark_lines=("4.3",))
    harness.add_worker("both", spark_lines=("3.5", "4.3"))
    return harness


@pytest.mark.parametrize(("line", "expected"), [("", ["both", "new", "none"]), ("4.3", ["both", "new"]), ("3.5", ["both"]), ("4.0", [])])
@pytest.mark.parametrize("failover", [False, True])
def test_executors_and_drivers_run_on_workers_with_their_spark_version(line: str, expected: list[str], failover: bool) -> None:
    harness = mixed()
    if failover:
        harness.failover()
        for worker in harness.workers.values():
            harness.connect(worker)
    app_id = harness.register_app(an_app(cores=None, spark_line=line))
    assert where(harness, app_id) == expected
    harness.handle(events.UnregisterApplication(app_id))
    harness.sync()
    drivers = [harness.submit(a_driver(cores=1, spark_line=line)) for _ in range(3)]
    assert sorted({harness.driver(one).worker_id for one in drivers} - {""}) == expected


@pytest.mark.parametrize("spread", [True, False])
def test_work_waiting_for_one_spark_version_does_not_block_other_versions(spread: bool) -> None:
    harness = mixed(spread_out_apps=spread, spread_out_drivers=spread)
    first = harness.register_app(an_app(cores=4, spark_line="3.5"))
    second = harness.register_app(an_app(cores=4, spark_line="3.5"))
    third = harness.register_app(an_app(cores=4, spark_line="4.3"))
    fourth = harness.register_app(an_app(cores=4))
    assert [where(harness, app_id) for app_id in (first, second, third, fourth)] == [["both"], [], ["new"], ["none"]]
    waiting = harness.submit(a_driver(4, spark_line="3.5"))
    harness.handle(events.UnregisterApplication(third))
    harness.sync()  # The freed capacity goes to the oldest waiting work that can use this worker's version.
    assert where(harness, second) == [] and where(harness, fourth) == ["new", "none"] and harness.driver(waiting).state == "SUBMITTED"
    harness.handle(events.UnregisterApplication(first))
    harness.sync()
    assert harness.driver(waiting).worker_id == "both" and where(harness, second) == []  # drivers first


def test_a_worker_that_changes_its_spark_version_unblocks_waiting_work() -> None:
    harness = CoreHarness()
    worker = harness.add_worker("w1", spark_lines=("4.3",))
    app_id, driver_id = harness.register_app(an_app(cores=1, spark_line="3.5", max_cores=1)), harness.submit(a_driver(spark_line="3.5"))
    any_line = harness.submit(a_driver())
    assert where(harness, app_id) == [] and not harness.driver(driver_id).worker_id and harness.driver(any_line).worker_id == "w1"
    worker.info = replace(worker.info, spark_lines=("4.3", "3.5"))
    harness.connect(worker)
    assert where(harness, app_id) == ["w1"] and harness.driver(driver_id).worker_id == "w1"
    worker.info = replace(worker.info, spark_lines=("4.3",))
    harness.connect(worker)  # Running work continues, but new work has no matching worker.
    later = harness.submit(a_driver(spark_line="3.5"))
    assert where(harness, app_id) == ["w1"] and harness.driver(driver_id).state == "RUNNING" and not harness.driver(later).worker_id


def test_explain_names_the_missing_spark_version() -> None:
    harness = CoreHarness()
    app_id, driver_id = harness.register_app(an_app(spark_line="3.5")), harness.submit(a_driver(spark_line="3.5"))
    assert "No worker is ALIVE." in harness.cluster.explain_entity_state(app_id)
    worker = harness.add_worker("w1")
    for entity in (app_id, driver_id):
        assert "It is waiting for a worker with Spark 3.5; the workers have no Spark." in harness.cluster.explain_entity_state(entity)
    worker.info = replace(worker.info, spark_lines=("4.10", "4.3"))
    harness.connect(worker)
    for entity in (app_id, driver_id):
        assert "It is waiting for a worker with Spark 3.5; the workers have 4.3, 4.10." in harness.cluster.explain_entity_state(entity)
    harness.add_worker("w2", cores=1, memory_mb=100, spark_lines=("3.5",))
    for entity in (app_id, driver_id):
        assert "at most 1 core(s) and 100 MiB" in " ".join(harness.cluster.explain_entity_state(entity))


def test_work_for_an_unavailable_spark_version_causes_no_searches(monkeypatch: pytest.MonkeyPatch) -> None:
    harness = CoreHarness()
    for number in range(5):
        harness.add_worker(f"w{number}", spark_lines=("4.3",))
    waiting = [harness.submit(a_driver(spark_line="3.5")) for _ in range(20)]
    looked: list[str] = []
    search = CapacityIndex.next_round_robin_worker_index

    def count(self: CapacityIndex, shape: tuple[int, int, str], position: int) -> int:
        looked.append(shape[2])
        return search(self, shape, position)

    monkeypatch.setattr(CapacityIndex, "next_round_robin_worker_index", count)
    driver_id = harness.submit(a_driver(spark_line="4.3"))
    harness.handle(events.KillDriver(1, driver_id))
    harness.sync()
    harness.add_worker("w9", spark_lines=("4.3",))
    assert looked == ["4.3"] and len(waiting) == harness.cluster.queued_driver_count


def test_a_version_that_all_workers_have_needs_no_separate_tree() -> None:
    index = CapacityIndex(dict.fromkeys("abc", ("4.3",)))
    index.set_free_capacity("b", 4, 4)
    assert index.fitting_worker_indexes((1, 1, "4.3")) == [1] and not index._filtered
    index.add_worker("d")
    index.set_free_capacity("d", 4, 4)
    assert (
        index.fitting_worker_indexes((1, 1, "4.3")) == [1]
        and index.fitting_worker_indexes((1, 1, "")) == [1, 3]
        and list(index._filtered) == [("4.3", ())]
    )
    index.remove_worker("d")
    assert index.fitting_worker_indexes((1, 1, "4.3")) == [1] and not index._filtered
