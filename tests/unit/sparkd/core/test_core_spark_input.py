"""Unauthenticated clients can register applications and Apache's Workers. Their input must not overflow a record or block the leader."""

from __future__ import annotations

import json
import random
from dataclasses import replace

import pytest
from support.daemons.core_harness import CoreHarness, an_app
from support.daemons.counted_steps import steps

from sparkd.coordination.api import RECORD_LIMIT
from sparkd.core import events
from sparkd.core.applications import MAX_LAUNCHES, MAX_PAYLOAD, MAX_PROFILES, MAX_TEXTS
from sparkd.core.entities import ENDED_EXECUTORS, MAX_CORES, MESSAGE_LENGTH, json_size_bytes, truncate_message
from sparkd.core.scheduling.scheduler import Demand, plan_cores_per_worker
from sparkd.core.values import ProcessReport, ResourceProfile

ASTRAL = "\N{GRINNING FACE}"  # 12 bytes of JSON


@pytest.mark.parametrize("text", ["", "x" * 1000, "x" * 1001, ASTRAL * 83, ASTRAL * 1000, "\x01" * 200, "a" * 990 + "\n" * 50, "ü" * 10**6])
def test_messages_are_truncated_by_their_encoded_size(text: str) -> None:
    short = truncate_message(text)
    assert len(json.dumps(short)) <= MESSAGE_LENGTH + 5 and text.startswith(short.removesuffix("..."))
    assert short == text or json_size_bytes(text[: MESSAGE_LENGTH + 1]) > MESSAGE_LENGTH
    assert json_size_bytes(text) in (len(json.dumps(text)), len(text))


@pytest.mark.parametrize("field", ["name", "user", "web_ui"])
def test_an_application_too_large_for_a_record_is_rejected(field: str) -> None:
    """Otherwise the store would reject the record, and any client could force the leader to reload the cluster."""
    harness = CoreHarness()
    for text in ("x" * 200_000, ASTRAL * (MAX_TEXTS // 12 + 1)):
        harness.handle(events.RegisterApplication(1, replace(an_app(), **{field: text})))  # type: ignore[arg-type]
        assert not harness.answers[-1].ok and str(MAX_TEXTS) in harness.answers[-1].message and not harness.store


def test_a_rejected_registration_does_not_finish_another_application() -> None:
    harness = CoreHarness()
    app_id = harness.register_app(an_app(address="host:1", payload=b"1"))
    harness.handle(events.RegisterApplication(2, an_app(address="host:1", payload=b"2", name="x" * 100_000)))
    assert not harness.answers[-1].ok and app_id in harness.cluster.applications


def test_the_largest_application_fits_into_its_record() -> None:
    harness = CoreHarness()
    harness.add_worker("w" * 200, cores=4)
    app_id = harness.register_app(an_app(name=ASTRAL * (MAX_TEXTS // 12 - 20), payload=b"\xff" * MAX_PAYLOAD))
    profiles = tuple(ResourceProfile(-(2**31) + n, 2**31 - 1, 2**31 - 1) for n in range(MAX_PROFILES - 1))
    targets = tuple((profile.id, 2**31 - 1) for profile in profiles)
    harness.handle(events.RequestExecutors(2, app_id, targets, profiles))
    assert harness.answers[-1].ok, harness.answers[-1].message
    for _ in range(ENDED_EXECUTORS + 10):
        application = harness.cluster.applications[app_id]
        ref = next(iter(application.executors.values())).process_ref
        for state in ("RUNNING", "LOST"):  # LOST without RUNNING would exclude the worker.
            reported = ProcessReport(ref, state, 1, 1, message=ASTRAL * 2000)
            harness.handle(events.ProcessChanged("w" * 200, reported))
    assert len(harness.cluster.applications[app_id].ended_executors) == ENDED_EXECUTORS
    size = len(harness.store["application", app_id])
    assert RECORD_LIMIT - 128 * 1024 < size < RECORD_LIMIT - 4096, size


def test_the_list_of_unknown_profiles_is_truncated() -> None:
    harness = CoreHarness()
    app_id = harness.register_app(an_app())
    harness.handle(events.RequestExecutors(2, app_id, tuple((n + 10, 1) for n in range(20_000)), ()))
    assert not harness.answers[-1].ok and len(harness.answers[-1].message) < 500


def test_a_worker_with_too_many_cores_is_rejected() -> None:
    harness = CoreHarness()
    harness.add_worker("w1", cores=2**31 - 1, protocol="spark")
    assert "w1" not in harness.cluster.workers
    harness.add_worker("w2", cores=MAX_CORES, memory_mb=2**31 - 1, protocol="spark")
    assert "w2" in harness.cluster.workers


def test_a_very_large_worker_is_filled_in_several_steps() -> None:
    """Launching 65,536 executors in one step would prevent the leader from renewing its lease."""

    def taken(cores: int) -> tuple[CoreHarness, int]:
        harness = CoreHarness()
        harness.add_worker("w1", cores=cores, memory_mb=2**31 - 1)
        return harness, steps(lambda: harness.register_app(an_app(memory_mb=1)))

    harness, work = taken(20_000)
    (app_id,) = harness.cluster.applications
    assert MAX_LAUNCHES <= len(harness.cluster.applications[app_id].executors) <= 2 * MAX_LAUNCHES
    assert work < 2.5 * taken(MAX_LAUNCHES // 2)[1]  # The work is linear in the number of launches.
    for _ in range(5):
        before = len(harness.cluster.applications[app_id].executors)
        harness.handle(events.Tick())
        assert before + MAX_LAUNCHES <= len(harness.cluster.applications[app_id].executors) <= before + 2 * MAX_LAUNCHES


def one_by_one(demand: Demand, free: list[tuple[int, int]], spread_out: bool) -> list[int]:
    """A port of Master.scheduleExecutorsOnWorkers that assigns one unit at a time."""
    unit, single = demand.min_cores_per_executor, demand.cores_per_executor is None
    budget = min(demand.cores_left, sum(cores for cores, _ in free))
    room = [cores // unit if single else min(cores // unit, memory // demand.memory_mb) for cores, memory in free]
    assigned, executors, slots = [0] * len(free), 0, list(range(len(free)))
    while slots:
        still = []
        for slot in slots:
            while True:
                begins = not single or assigned[slot] == 0
                if budget < unit or assigned[slot] >= room[slot] * unit or (begins and executors >= demand.executors_left):
                    break
                budget, executors = budget - unit, executors + begins
                assigned[slot] += unit
                if spread_out:
                    still.append(slot)
                    break
        slots = still if spread_out else []
    return assigned


def test_batched_assignment_matches_assignment_one_unit_at_a_time() -> None:
    dice = random.Random(4)  # noqa: S311 the same at each run
    for _ in range(3_000):
        unit = dice.choice((None, 1, 2, 3, 5))
        free = [(dice.randint(unit or 1, 40), dice.randint(10, 200)) for _ in range(dice.randint(1, 7))]
        demand = Demand(dice.randint(0, 150), dice.choice((0, 1, 3, 10, 2**31 - 1)), unit, dice.randint(1, 10))
        for spread_out in (True, False):
            assert plan_cores_per_worker(demand, free, spread_out) == one_by_one(demand, free, spread_out), (demand, free, spread_out)


@pytest.mark.parametrize("spread_out", [True, False])
def test_planning_for_a_thousand_large_workers_is_cheap(spread_out: bool) -> None:
    """The demand is half of all cores, because a demand for all cores skips the planning loop."""

    def planned(cores: int) -> int:
        free, wanted = [(cores - n % 7, 2**20) for n in range(1_000)], 512 * cores + 1
        plan: list[int] = []
        work = steps(lambda: plan.extend(plan_cores_per_worker(Demand(wanted, 2**31 - 1, None, 1), free, spread_out)))
        assert sum(plan) == wanted
        return work

    assert planned(MAX_CORES) < 1.5 * planned(64)


def test_the_reason_for_an_unreachable_driver_is_truncated() -> None:
    harness = CoreHarness()
    app_id = harness.register_app(an_app())
    harness.handle(events.ApplicationUnreachable(app_id, "\x00" * 8000))
    assert json_size_bytes(harness.cluster.applications[app_id].problem) <= MESSAGE_LENGTH + 3
