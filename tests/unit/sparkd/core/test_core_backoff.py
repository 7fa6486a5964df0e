"""Tests for back-off: a broken worker must not fail applications, and a broken application must not get workers excluded."""

from __future__ import annotations

import dataclasses
from collections import Counter
from collections.abc import Collection
from typing import Any

import pytest
from support.daemons.core_harness import CoreHarness, a_driver, an_app

from sparkd.core import events
from sparkd.core.backoff import EXCLUSION_MAX_S, HOLD_MAX_S, LASTING_S, backoff_delay_s
from sparkd.core.deadlines import Deadlines
from sparkd.core.effects import NotifyExclusion
from sparkd.core.entities import Application, Worker
from sparkd.core.features import USERS
from sparkd.core.state import FIRST_EXCLUSION_S
from sparkd.core.values import Policy, ProcessRef, ProcessReport

FULL = "cannot write /work/app: No space left on device"


def app(harness: CoreHarness, app_id: str) -> Application:
    found = harness.cluster.find_application(app_id)
    assert found is not None
    return found


def known(harness: CoreHarness, worker_id: str) -> Worker:
    return harness.cluster.workers[worker_id]


def workers(count: int, cores: int = 4, **policy: object) -> CoreHarness:
    harness = CoreHarness(Policy(**policy))  # type: ignore[arg-type]
    for number in range(count):
        harness.add_worker(f"w{number + 1}", cores=cores)
    return harness


def live(harness: CoreHarness, seconds: float, broken: Collection[str] = (), bad_apps: Collection[str] = ()) -> Counter[str]:
    """Advance time, and return the starts per worker. Executors on broken workers or of bad applications fail within 0.25 s."""
    before = harness.starts.copy()
    for _ in range(int(seconds * 4)):
        harness.time += 0.25
        for worker in harness.workers.values():
            harness.handle(events.WorkerHeartbeat(worker.info.id))
        harness.sync()
        for name, worker in harness.workers.items():
            for ref in [ref for ref in worker.running if ref.kind == "executor" and (name in broken or ref.owner in bad_apps)]:
                harness.exit(worker, ref, 1)
        harness.sync()
    return Counter(harness.places[ref] for ref in harness.starts - before)


def cannot_start(harness: CoreHarness, worker_id: str) -> None:
    """Let the worker report that it could not start any of its assigned processes."""
    worker = harness.workers[worker_id]
    for effect in [effect for effect in worker.inbox if hasattr(effect, "description")]:
        worker.inbox.remove(effect)
        worker.entry(effect.ref, "LOST" if effect.ref.kind == "executor" else "SUBMITTED", (1, 1), None, FULL)
    harness.send_journal(worker)
    harness.settle()


# --- workers that say nothing


def test_a_worker_where_all_executors_fail_is_excluded_and_the_application_continues() -> None:
    harness = workers(3)
    app_id = harness.register_app(an_app(cores=1))
    started = live(harness, 31, broken={"w2"})
    assert started["w1"] == started["w3"] == 4 and started["w2"] < 30  # a few rounds of one executor per core
    assert app(harness, app_id).state == "RUNNING" and len(app(harness, app_id).executors) >= 8
    assert "run on others" in known(harness, "w2").exclusion_reason
    reported = " ".join(harness.cluster.explain_entity_state("w2"))
    assert "is excluded from scheduling" in reported and "run on others" in reported
    assert harness.cluster.event_counters["executor_failures"] == started["w2"]
    assert sum(live(harness, 120, broken={"w2"}).values()) <= 8  # single trials at increasing intervals


def test_a_successful_trial_ends_the_exclusion() -> None:
    harness = workers(2)
    app_id = harness.register_app(an_app(cores=1))
    live(harness, 20, broken={"w2"})
    assert known(harness, "w2").exclusion_reason
    harness.wait(lambda: known(harness, "w2").occupied)
    assert len(known(harness, "w2").occupied) == 1 and not known(harness, "w2").is_schedulable
    live(harness, LASTING_S + 1)
    assert not known(harness, "w2").exclusion_reason and len(app(harness, app_id).executors) == 8


def test_a_failed_executor_is_replaced_on_another_worker_immediately() -> None:
    harness = workers(2)
    app_id = harness.register_app(an_app(cores=1, max_cores=1))
    assert [one.worker_id for one in app(harness, app_id).executors.values()] == ["w2"]
    started = live(harness, 30, broken={"w2"})
    assert started == {"w2": 1, "w1": 1} and app(harness, app_id).state == "RUNNING"
    assert not known(harness, "w2").exclusion_reason  # One failure does not exclude a worker.


def test_failures_of_short_applications_count_against_the_worker() -> None:
    harness = workers(2)
    for _ in range(3):
        app_id = harness.register_app(an_app(cores=1, max_cores=1))
        live(harness, 2, broken={"w2"})
        harness.handle(events.UnregisterApplication(app_id))
        harness.sync()
    assert not known(harness, "w2").exclusion_reason
    harness.register_app(an_app(cores=1, max_cores=1))
    live(harness, 2, broken={"w2"})
    assert known(harness, "w2").exclusion_reason


# --- applications


def test_failures_on_one_worker_do_not_fail_the_application() -> None:
    """The other worker is busy, so the executors fail repeatedly on the same worker."""
    harness = workers(2, max_executor_retries=3)
    busy = harness.register_app(an_app(cores=4, max_cores=4))
    (there,) = (one.worker_id for one in app(harness, busy).executors.values())
    other = "w1" if there == "w2" else "w2"
    app_id = harness.register_app(an_app(cores=4))
    live(harness, 60, broken={other})
    assert app(harness, app_id).failures > 3 and app(harness, app_id).state == "RUNNING"
    reported = " ".join(harness.cluster.explain_entity_state(app_id))
    assert f"failed at startup on {other}" in reported
    harness.handle(events.UnregisterApplication(busy))
    live(harness, 1, broken={other})
    assert [one.worker_id for one in app(harness, app_id).executors.values()] == [there]


def test_a_broken_application_fails_without_excluding_a_worker() -> None:
    harness = workers(3)
    good = harness.register_app(an_app(cores=1, max_cores=3))
    live(harness, 12)
    bad = [harness.register_app(an_app(cores=1, max_cores=3)) for _ in range(3)]
    started = live(harness, 60, bad_apps=bad)
    assert {app(harness, each).state for each in bad} == {"FAILED"} and sum(started.values()) <= 3 * 14
    assert not any(worker.exclusion_reason for worker in harness.cluster.workers.values())
    assert app(harness, good).state == "RUNNING" and len(app(harness, good).executors) == 3


def test_retries_on_the_only_worker_back_off() -> None:
    harness = workers(1, max_executor_retries=-1)
    app_id = harness.register_app(an_app(cores=4))
    first, later = (sum(live(harness, 60, bad_apps=[app_id]).values()) for _ in range(2))
    assert 5 <= first <= 12 and later <= 3
    assert backoff_delay_s(1) < backoff_delay_s(2) < backoff_delay_s(5) < backoff_delay_s(50) == HOLD_MAX_S


# --- workers that say why


def test_consecutive_exclusions_get_longer() -> None:
    harness = workers(1)
    app_id = harness.register_app(an_app(cores=1))
    pauses = []
    for _ in range(9):
        cannot_start(harness, "w1")
        began = harness.time
        assert known(harness, "w1").exclusion_reason == FULL and not app(harness, app_id).executors
        assert f"w1 is excluded: {FULL}" in " ".join(harness.cluster.explain_entity_state(app_id))
        harness.wait(lambda: app(harness, app_id).executors)
        assert len(app(harness, app_id).executors) == 1
        pauses.append(harness.time - began)
    assert pauses[:3] == [FIRST_EXCLUSION_S, 2 * FIRST_EXCLUSION_S, 4 * FIRST_EXCLUSION_S] and pauses[-1] == EXCLUSION_MAX_S
    assert app(harness, app_id).failures == 0 and app(harness, app_id).state == "RUNNING"
    live(harness, LASTING_S + 1)
    assert not known(harness, "w1").exclusion_reason and len(app(harness, app_id).executors) == 4


def test_a_driver_that_cannot_be_started_goes_elsewhere() -> None:
    harness = workers(2)
    driver_id = harness.submit(a_driver())
    first = harness.driver(driver_id).worker_id
    cannot_start(harness, first)
    assert harness.driver(driver_id).worker_id not in ("", first) and harness.driver(driver_id).attempt == 2
    harness.sync()
    assert known(harness, first).exclusion_reason == FULL and harness.driver(driver_id).state == "RUNNING"


@pytest.mark.parametrize("reports_running", [False, True])
def test_a_driver_that_fills_every_disk_does_not_keep_all_workers_excluded(reports_running: bool) -> None:
    """reports_running: the worker first reports RUNNING, as real workers do before they start the process."""
    harness = workers(3)
    driver_id = harness.submit(a_driver())
    tries = 0
    end = harness.time + 120
    while harness.time < end:
        if harness.driver(driver_id).worker_id:
            tries += 1
            driver = harness.driver(driver_id)
            if reports_running:
                harness.handle(events.ProcessChanged(driver.worker_id, ProcessReport(driver.process_ref, "RUNNING", 1, 512)))
            cannot_start(harness, driver.worker_id)
        due = harness.cluster.next_deadline()
        assert due is not None
        harness.time = max(harness.time, due)
        for worker in harness.workers.values():
            harness.handle(events.WorkerHeartbeat(worker.info.id))
        harness.handle(events.Tick())
    assert 4 <= tries <= 14
    assert "w" in harness.driver(harness.submit(a_driver())).worker_id or any(known(harness, name).aside for name in harness.workers)
    assert "is waiting for 1 core(s)" in " ".join(harness.cluster.explain_entity_state(driver_id))
    assert harness.kill(driver_id).ok and harness.driver(driver_id).state == "KILLED"


def test_an_unhealthy_worker_gets_no_work_until_it_recovers() -> None:
    harness = workers(1)
    worker = harness.workers["w1"]
    info, why = worker.info, "Java is gone: /opt/java/bin/java is not there"
    worker.info = type(info)("w1", info.host, info.port, info.cores, info.memory_mb, ailment=why)
    harness.connect(worker)
    app_id, driver_id = harness.register_app(), harness.submit()
    assert not app(harness, app_id).executors and harness.driver(driver_id).state == "SUBMITTED"
    for entity in (app_id, driver_id, "w1"):
        assert why in " ".join(harness.cluster.explain_entity_state(entity))
    worker.info = info
    harness.connect(worker)
    assert app(harness, app_id).executors and harness.driver(driver_id).state == "RUNNING"


def test_failures_on_an_unhealthy_worker_do_not_count_against_the_application() -> None:
    harness = workers(1, max_executor_retries=1)
    app_id = harness.register_app(an_app(cores=4))
    harness.sync()
    worker = harness.workers["w1"]
    info = worker.info
    worker.info = type(info)("w1", info.host, info.port, info.cores, info.memory_mb, ailment="disk full")
    harness.connect(worker)
    harness.exit(worker, ProcessRef("executor", app_id, 0), 1)
    harness.sync()
    assert (app(harness, app_id).state, app(harness, app_id).failures) == ("RUNNING", 0)


def test_a_broken_application_fails_even_if_another_worker_is_unhealthy() -> None:
    """The unhealthy worker could not run the application's executors, so it is no alternative."""
    harness = workers(1, max_executor_retries=3)
    harness.add_worker("w2", ailment="disk full")
    app_id = harness.register_app(an_app(cores=4))
    live(harness, 60, bad_apps=[app_id])
    assert app(harness, app_id).state == "FAILED"


def test_an_excluded_worker_is_notified_and_a_failed_start_reports_no_lost_host() -> None:
    """If the notification named the host, the driver would treat all shuffle files on that host as lost."""
    harness = workers(1)
    app_id = harness.register_app(an_app(cores=4))
    report = ProcessReport(ProcessRef("executor", app_id, 0), "LOST", 4, 512, seq=1, message=FULL)
    outcome = harness.handle(events.ProcessChanged("w1", report))
    assert NotifyExclusion("w1", FULL) in outcome.effects
    assert [notice.host for notice in harness.notices if notice.state == "LOST"] == [""]
    harness.wait(lambda: app(harness, app_id).executors)
    live(harness, LASTING_S - 2)
    assert known(harness, "w1").exclusion_reason
    harness.wait(lambda: not known(harness, "w1").exclusion_reason)
    assert NotifyExclusion("w1", "") in harness.last.effects


@pytest.mark.parametrize("again", [3.0, 1.0])
def test_a_deadline_fires_once_at_the_time_set_last(again: float) -> None:
    deadlines: Deadlines[tuple[str]] = Deadlines()
    assert deadlines.earliest_deadline() is None and deadlines.pop_expired_key(9.0) is None
    deadlines.set_deadline(("a",), 2.0)
    deadlines.set_deadline(("b",), 2.5)
    deadlines.set_deadline(("a",), again)
    assert deadlines.earliest_deadline() == min(again, 2.5) and deadlines.pop_expired_key(0.5) is None
    assert [deadlines.pop_expired_key(9.0), deadlines.pop_expired_key(9.0), deadlines.pop_expired_key(9.0)] == [
        *sorted([("a",), ("b",)], reverse=again > 2),
        None,
    ]
    deadlines.set_deadline(("a",), 1.0)
    deadlines.cancel_deadline(("a",))
    assert deadlines.earliest_deadline() is None


def test_executors_that_exceed_their_memory_limit_do_not_count_against_the_worker() -> None:
    harness = workers(2)
    worker = harness.workers["w2"]
    entry = worker.entry

    def over_limit(*arguments: Any, **more: Any) -> None:
        entry(*arguments, **more)
        worker.journal[-1] = dataclasses.replace(worker.journal[-1], over_limit=True, message="over its memory limit")

    worker.entry = over_limit  # type: ignore[method-assign]
    app_id = harness.register_app(an_app(cores=1))
    assert live(harness, 31, broken={"w2"})["w2"] > 12
    assert not known(harness, "w2").exclusion_reason
    assert sum("failed on w2: over its memory limit." in sentence for sentence in harness.cluster.explain_entity_state(app_id)) == 1


def separate(count: int) -> CoreHarness:
    harness = CoreHarness(Policy(separate_users=True))
    for number in range(count):
        harness.add_worker(f"w{number + 1}", features=(USERS,))
    return harness


def test_one_users_failing_executors_do_not_exclude_a_worker() -> None:
    harness = separate(2)
    harness.register_app(dataclasses.replace(an_app(cores=1), owner="bob"))
    assert live(harness, 31, broken={"w2"})["w2"] > 12
    assert not known(harness, "w2").exclusion_reason


def test_only_the_failed_starts_of_two_users_exclude_a_worker() -> None:
    harness = separate(1)
    harness.submit(a_driver(owner="bob"))
    cannot_start(harness, "w1")
    cannot_start(harness, "w1")
    app_id = harness.register_app(dataclasses.replace(an_app(cores=1), owner="bob"))
    cannot_start(harness, "w1")
    assert not known(harness, "w1").exclusion_reason and not app(harness, app_id).executors
    harness.submit(a_driver(owner="alice"))
    cannot_start(harness, "w1")
    assert FULL in known(harness, "w1").exclusion_reason
