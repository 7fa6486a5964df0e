"""Tests for the scheduler. They compare it with Spark's original loop, and compare the indexes with a linear search."""

from __future__ import annotations

import hypothesis.strategies as st
import pytest
from hypothesis import given, settings
from support.daemons.core_harness import CoreHarness, a_driver, an_app
from support.random_budget import scale_to_budget

from sparkd.core import events, ids
from sparkd.core.entities import UNLIMITED, Worker
from sparkd.core.scheduling.scheduler import (
    CapacityIndex,
    Demand,
    ShapeQueue,
    plan_cores_per_worker,
    sort_workers_by_policy,
    split_cores_into_executors,
)
from sparkd.core.values import Policy, ProcessRef, WorkerInfo


def as_spark_does(demand: Demand, free: list[tuple[int, int]], spread: bool) -> list[int]:
    """A literal port of Master.scheduleExecutorsOnWorkers."""
    least, single = demand.cores_per_executor or 1, demand.cores_per_executor is None
    cores, executors = [0] * len(free), [0] * len(free)
    to_assign = min(demand.cores_left, sum(has for has, _ in free))

    def can_launch(slot: int) -> bool:
        keep = to_assign >= least
        enough = free[slot][0] - cores[slot] >= least
        if not single or executors[slot] == 0:
            memory = free[slot][1] - executors[slot] * demand.memory_mb >= demand.memory_mb
            return keep and enough and memory and sum(executors) < demand.executors_left
        return keep and enough

    open_slots = [slot for slot in range(len(free)) if can_launch(slot)]
    while open_slots:
        for slot in open_slots:
            keep_scheduling = True
            while keep_scheduling and can_launch(slot):
                to_assign -= least
                cores[slot] += least
                executors[slot] = 1 if single else executors[slot] + 1
                if spread:
                    keep_scheduling = False
        open_slots = [slot for slot in open_slots if can_launch(slot)]
    return cores


@given(
    cores_left=st.integers(0, 30) | st.just(UNLIMITED),
    executors_left=st.integers(0, 8) | st.just(UNLIMITED),
    unit=st.none() | st.integers(1, 4),
    memory=st.integers(1, 4),
    free=st.lists(st.tuples(st.integers(0, 8), st.integers(0, 12)), max_size=6),
    spread=st.booleans(),
)
@settings(max_examples=scale_to_budget(300), deadline=None)
def test_executors_are_planned_as_spark_does(
    cores_left: int, executors_left: int, unit: int | None, memory: int, free: list[tuple[int, int]], spread: bool
) -> None:
    usable = [has for has in free if has[0] >= (unit or 1) and has[1] >= memory]
    demand = Demand(cores_left, executors_left, unit, memory)
    assert plan_cores_per_worker(demand, usable, spread) == as_spark_does(demand, usable, spread)


@pytest.mark.parametrize(
    ("demand", "spread", "expected"),
    [
        (Demand(8, UNLIMITED, None, 1), True, [3, 3, 2]),  # round-robin, one core at a time
        (Demand(8, UNLIMITED, None, 1), False, [4, 4, 0]),
        (Demand(8, UNLIMITED, 3, 1), True, [3, 3, 0]),  # the two remaining cores are not assigned (SPARK-8881)
        (Demand(UNLIMITED, 2, 1, 1), True, [1, 1, 0]),
        (Demand(UNLIMITED, 2, None, 1), True, [4, 4, 0]),  # the limit counts executors, not their cores
        (Demand(0, UNLIMITED, None, 1), True, [0, 0, 0]),
    ],
)
def test_plan_executors_examples(demand: Demand, spread: bool, expected: list[int]) -> None:
    assert plan_cores_per_worker(demand, [(4, 9), (4, 9), (4, 9)], spread) == expected


def test_assigned_cores_are_split_into_executors() -> None:
    assert split_cores_into_executors(Demand(9, 9, None, 1), 5) == [5]
    assert split_cores_into_executors(Demand(9, 9, 2, 1), 6) == [2, 2, 2]
    assert split_cores_into_executors(Demand(9, 9, 2, 1), 0) == []


@pytest.mark.parametrize(
    ("policy", "expected"),
    [
        ("CORES_FREE_DESC", "cab"), ("CORES_FREE_ASC", "bac"),
        ("MEMORY_FREE_DESC", "bca"), ("MEMORY_FREE_ASC", "acb"), ("WORKER_ID", "abc"),
    ],
)  # fmt: skip
def test_workers_in_the_order_of_the_policy(policy: str, expected: str) -> None:
    workers = [Worker(WorkerInfo(name, "h", 1, cores, memory)) for name, cores, memory in (("a", 4, 10), ("b", 2, 30), ("c", 4, 20))]
    ordered = sort_workers_by_policy(Policy(worker_selection=policy), workers)  # type: ignore[arg-type]
    assert "".join(worker.id for worker in ordered) == expected


# --- the indexes


@given(
    free=st.lists(st.tuples(st.integers(-1, 5), st.integers(-1, 5)), max_size=12),
    lines=st.lists(st.integers(0, 2), min_size=1, max_size=12),
    relined=st.booleans(),
    changes=st.lists(st.tuples(st.integers(0, 11), st.integers(-1, 5), st.integers(-1, 5)), max_size=8),
    shape=st.tuples(st.integers(0, 5), st.integers(0, 5), st.sampled_from(["", "3.5", "4.3"])),
    start=st.integers(0, 12),
)
@settings(max_examples=scale_to_budget(200), deadline=None)
def test_the_first_worker_that_fits(
    free: list[tuple[int, int]],
    lines: list[int],
    relined: bool,
    changes: list[tuple[int, int, int]],
    shape: tuple[int, int, str],
    start: int,
) -> None:
    names = [f"w{number:02}" for number in range(len(free))]
    index, plain = CapacityIndex(), dict(zip(names, free, strict=True))
    has = {name: {"4.3"} if line == 1 else {"3.5", "4.3"} if line == 2 else set() for name, line in zip(names, lines * 12, strict=False)}
    for name in reversed(names):
        index.add_worker(name, () if relined else has[name])
        index.set_free_capacity(name, *plain[name])
    index.first_fitting_worker_index(shape)  # Build the tree for this Spark version.
    if relined:
        for name in names:
            index.add_worker(name, has[name])
        index.fitting_worker_indexes(shape)
    for number, cores, memory in changes:
        name = f"w{number:02}"
        if name in plain:
            plain[name] = (cores, memory)
            index.set_free_capacity(name, cores, memory)
    if names:
        index.remove_worker(names[0])
        del plain[names[0]]
    left = sorted(plain)
    fitting = [
        slot
        for slot, name in enumerate(left)
        if plain[name][0] >= shape[0] and plain[name][1] >= shape[1] and (not shape[2] or shape[2] in has[name])
    ]
    assert index.fitting_worker_indexes(shape) == fitting and [index.worker_id_at_index(slot) for slot in range(len(index))] == left
    assert index.first_fitting_worker_index(shape, start) == next((slot for slot in fitting if slot >= start), -1)
    around = next((slot for slot in fitting if slot >= start), fitting[0] if fitting else -1)
    assert index.next_round_robin_worker_index(shape, start) == around


LARGE, SMALL = (4, 10, ""), (1, 1, "")


def test_a_shape_is_unblocked_only_by_workers_with_its_spark_version() -> None:
    queue: ShapeQueue[str] = ShapeQueue()
    for line in ("", "3.5", "4.3"):
        queue.enqueue_entry(f"x{line}", (1, 0), (1, 1, line))
        queue.block_request_group((1, 1, line))
    queue.unblock_fitting_groups(9, 9, ("4.3", "5.0"))
    assert sorted(shape for _, shape in queue.unblocked_group_heads()) == [(1, 1, ""), (1, 1, "4.3")]


def test_a_blocked_shape_is_skipped_until_a_worker_has_capacity() -> None:
    queue: ShapeQueue[str] = ShapeQueue()
    queue.enqueue_entry("a", (1, 0), LARGE)
    queue.enqueue_entry("b", (2, 0), LARGE)
    queue.enqueue_entry("c", (3, 0), SMALL)
    assert [shape for _, shape in sorted(queue.unblocked_group_heads())] == [LARGE, SMALL]
    queue.block_request_group(LARGE)
    queue.block_request_group(SMALL)
    queue.enqueue_entry("d", (4, 0), LARGE)
    assert not queue.has_unblocked_entries
    queue.unblock_fitting_groups(3, 99)
    assert [shape for _, shape in queue.unblocked_group_heads()] == [SMALL]
    queue.unblock_fitting_groups(4, 10)
    assert queue.first_entry_in_group(LARGE) == ((1, 0), "a")
    queue.remove_entry("a")
    queue.remove_entry("zzz")
    assert queue.first_entry_in_group(LARGE) == ((2, 0), "b") and list(queue) == ["b", "c", "d"] and len(queue) == 3
    queue.enqueue_entry("b", (2, 0), SMALL)  # A new shape moves the key.
    assert queue.first_entry_in_group(SMALL) == ((2, 0), "b") and queue.first_entry_in_group(LARGE) == ((4, 0), "d") and "b" in queue


def test_a_queue_that_fits_nowhere_causes_no_searches(monkeypatch: pytest.MonkeyPatch) -> None:
    """Events that free no usable capacity must not search the capacity index."""
    harness = CoreHarness()
    harness.add_worker("w1", cores=2)
    for _ in range(50):
        harness.submit(a_driver(8))
    looked: list[tuple[int, int, str]] = []
    search = CapacityIndex.next_round_robin_worker_index

    def count(self: CapacityIndex, shape: tuple[int, int, str], position: int) -> int:
        looked.append(shape)
        return search(self, shape, position)

    monkeypatch.setattr(CapacityIndex, "next_round_robin_worker_index", count)
    harness.submit(a_driver(8))
    harness.handle(events.Tick())
    harness.handle(events.WorkerHeartbeat("w1"))
    assert looked == []
    harness.add_worker("w2", cores=4)
    assert looked == []  # The freed capacity fits no queued driver.
    harness.add_worker("w3", cores=8)
    assert [shape[:3] for shape in looked] == [(8, 512, "sparkd")]


# --- drivers on workers


def placed(harness: CoreHarness) -> list[str]:
    return [driver.worker_id for driver in harness.cluster.drivers.values()]


def test_drivers_are_spread_or_packed() -> None:
    for spread, expected in ((True, ["a", "b", "c", "a", "b"]), (False, ["a", "a", "b", "b", "c"])):
        harness = CoreHarness(Policy(spread_out_drivers=spread))
        for name in "cab":
            harness.add_worker(name, cores=2)
        for _ in range(5):
            harness.submit()
        assert placed(harness) == expected


def test_max_drivers() -> None:
    harness = CoreHarness(Policy(max_drivers=2))
    worker = harness.add_worker("w1", cores=8)
    ids_ = [harness.submit() for _ in range(4)]
    assert placed(harness) == ["w1", "w1", "", ""]
    assert "spark.deploy.maxDrivers is 2" in " ".join(harness.cluster.explain_entity_state(ids_[2]))
    harness.sync()
    harness.exit(worker, ProcessRef("driver", ids_[1], 1), 0)
    harness.sync()
    assert placed(harness) == ["w1", "w1", ""]
    harness.failover()
    harness.connect(worker)
    assert placed(harness) == ["w1", "w1", ""]


def test_a_driver_that_does_not_fit_does_not_hold_up_those_behind_it() -> None:
    harness = CoreHarness()
    big, small = harness.submit(a_driver(8)), harness.submit(a_driver(1))
    harness.add_worker("w1", cores=2)
    assert placed(harness) == ["", "w1"]
    assert harness.cluster.waiting_drivers()[0].id == big and harness.cluster.find_driver(small)
    assert harness.cluster.queued_driver_count == 1


def test_drivers_come_before_applications() -> None:
    harness = CoreHarness()
    harness.register_app(an_app(cores=None))
    harness.submit()
    harness.add_worker("w1", cores=3)
    executors = next(iter(harness.cluster.applications.values())).executors
    assert placed(harness) == ["w1"] and [one.cores for one in executors.values()] == [2]


def test_a_large_scheduling_pass_is_split_into_steps(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("sparkd.core.cluster.PASS_ALLOWANCE", 10)
    harness = CoreHarness()
    for _ in range(25):
        harness.submit()
    harness.add_worker("w1", cores=100, memory_mb=99999)
    counts = [harness.cluster.queued_driver_count]
    while (due := harness.cluster.next_deadline()) is not None and due <= harness.time:
        harness.handle(events.Tick())
        counts.append(harness.cluster.queued_driver_count)
    assert counts == [15, 5, 0]


# --- ids


def test_ids_follow_their_patterns_and_never_repeat() -> None:
    taken: set[str] = set()
    policy = Policy(driver_id_pattern="d-%s-%d", app_id_pattern="a-%s-%02d", app_number_modulo=2)
    assert ids.generate_driver_id(policy, 0, 7, taken.__contains__) == "d-19700101000000-7"
    for number in range(4):
        taken.add(ids.generate_application_id(policy, 0, number, "x", taken.__contains__))
    assert sorted(taken) == ["a-19700101000000-00", "a-19700101000000-00-2", "a-19700101000000-01", "a-19700101000000-01-3"]


@pytest.mark.parametrize(
    ("name", "expected"), [("My App", "myapp"), ("../x y/Z", "xy-z"), ("  ", "app-19700101000000-0003"), ("päss", "p-ss")]
)
def test_an_applications_name_as_its_id(name: str, expected: str) -> None:
    policy = Policy(app_name_as_id=True)
    assert ids.generate_application_id(policy, 0, 3, name, set().__contains__) == expected
