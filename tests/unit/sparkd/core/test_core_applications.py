"""Tests for applications and their executors."""

from __future__ import annotations

import json

import pytest
from support.daemons.core_harness import CoreHarness, a_driver, an_app

from sparkd.core import events
from sparkd.core.applications import MAX_PROFILES
from sparkd.core.effects import EndProcess, ForgetApplication, LaunchExecutor, NotifyApplication
from sparkd.core.entities import Application
from sparkd.core.scheduling.reservations import GROUP_EXIT_S
from sparkd.core.values import Policy, ProcessRef, ProcessReport, ResourceProfile


def app(harness: CoreHarness, app_id: str) -> Application:
    found = harness.cluster.find_application(app_id)
    assert found is not None
    return found


def cores(harness: CoreHarness, app_id: str) -> list[tuple[str, int]]:
    return [(one.worker_id, one.cores) for one in app(harness, app_id).executors.values()]


def notices(harness: CoreHarness) -> list[tuple[str, int, str]]:
    return [(notice.notice, notice.executor_id, notice.state) for notice in harness.notices]


def two_workers(**policy: object) -> CoreHarness:
    harness = CoreHarness(Policy(**policy))  # type: ignore[arg-type]
    harness.add_worker("w1")
    harness.add_worker("w2")
    return harness


def send_report(harness: CoreHarness, app_id: str, number: int, state: str, code: int | None = None, worker: str = "") -> None:
    ref = ProcessRef("executor", app_id, number)
    where = worker or app(harness, app_id).executors[number].worker_id
    harness.handle(events.ProcessChanged(where, ProcessReport(ref, state, 1, 512, seq=1, exit_code=code, message="m")))


# --- registration


def test_executors_are_stored_and_launched_on_registration() -> None:
    harness = two_workers()
    app_id = harness.register_app(an_app(cores=2, max_cores=6, address="host:1"))
    kinds = [(write.kind, write.id) for write in harness.last.writes]
    assert kinds == [("meta", "counters"), ("application", app_id), *[("executor", f"{app_id}.{number}") for number in range(3)]]
    assert cores(harness, app_id) == [("w2", 2), ("w2", 2), ("w1", 2)]  # most free cores first, ties by id, reversed
    assert (app(harness, app_id).state, app(harness, app_id).cores_granted) == ("RUNNING", 6)
    assert notices(harness) == [("registered", -1, ""), *[("executor_added", number, "") for number in range(3)]]
    launches = [effect for effect in harness.last.effects if isinstance(effect, LaunchExecutor)]
    assert [launch.ref.number for launch in launches] == [0, 1, 2] and launches[0].description.address == "host:1"


def test_a_repeated_registration_returns_the_same_application() -> None:
    harness = CoreHarness()
    first = harness.register_app(an_app(address="host:1"))
    assert harness.register_app(an_app(address="host:1")) == first and not harness.last.writes
    assert harness.register_app(an_app(address="host:2")) != first
    assert harness.register_app(an_app()) != harness.register_app(an_app())
    harness.handle(events.UnregisterApplication(first))
    assert harness.register_app(an_app(address="host:1")) != first


@pytest.mark.parametrize(
    "asked_for",
    [an_app(cores=0), an_app(memory_mb=0), an_app(max_cores=0), an_app(initial_executors=-1)],
    ids=lambda value: str(value)[-60:],
)
def test_invalid_descriptions_are_rejected(asked_for: object) -> None:
    harness = CoreHarness()
    harness.handle(events.RegisterApplication(1, asked_for))  # type: ignore[arg-type]
    assert not harness.answers[-1].ok and not harness.store


def test_default_cores_and_initial_executors() -> None:
    harness = two_workers(default_cores=3)
    app_id = harness.register_app(an_app(cores=1))
    assert app(harness, app_id).cores_granted == 3
    other = harness.register_app(an_app(cores=1, max_cores=5, initial_executors=2))
    assert len(app(harness, other).executors) == 2


def test_an_executor_without_a_core_count_takes_all_free_cores() -> None:
    harness = two_workers()
    app_id = harness.register_app(an_app(cores=None))
    assert cores(harness, app_id) == [("w2", 4), ("w1", 4)]


def test_scheduling_is_fifo_and_skips_applications_that_do_not_fit() -> None:
    harness = CoreHarness()
    ids = [harness.register_app(an_app(f"app{size}", cores=size)) for size in (9, 3, 3, 1)]
    assert [waiting.id for waiting in harness.cluster.waiting_applications()] == ids
    harness.add_worker("w1", cores=4)
    assert [len(app(harness, app_id).executors) for app_id in ids] == [0, 1, 0, 1]
    assert "No worker is large enough" in " ".join(harness.cluster.explain_entity_state(ids[0]))
    harness.handle(events.UnregisterApplication(ids[1]))
    harness.sync()
    assert [len(app(harness, app_id).executors) for app_id in ids] == [0, 0, 1, 1]


# --- ends of executors


def test_an_exited_executor_is_replaced_with_a_new_id() -> None:
    harness = two_workers()
    app_id = harness.register_app(an_app(cores=4, max_cores=4))
    send_report(harness, app_id, 0, "RUNNING")
    send_report(harness, app_id, 0, "EXITED", 1)
    assert list(app(harness, app_id).executors) == [1] and app(harness, app_id).failures == 1
    send_report(harness, app_id, 1, "RUNNING")
    assert app(harness, app_id).failures == 1  # Starting a process does not reset the count.
    assert ("executor_updated", 0, "EXITED") in notices(harness)
    ended = app(harness, app_id).ended_executors[-1]
    assert (ended.id, ended.state, ended.exit_code, ended.message) == (0, "EXITED", 1, "m")
    assert ("executor", f"{app_id}.0") not in harness.store


@pytest.mark.parametrize(("retries", "failing"), [(3, True), (-1, False)])
def test_too_many_consecutive_failures_fail_the_application(retries: int, failing: bool) -> None:
    harness = two_workers(max_executor_retries=retries)
    app_id = harness.register_app(an_app(cores=1, max_cores=1))
    for number in range(5):
        if app(harness, app_id).state == "RUNNING":
            harness.wait(lambda: app(harness, app_id).executors)
            send_report(harness, app_id, number, "FAILED", 1)
    assert (app(harness, app_id).state == "FAILED") is failing
    assert app(harness, app_id).next_executor == (3 if failing else 6)
    if failing:
        assert notices(harness)[-1] == ("removed", -1, "FAILED") and not harness.cluster.applications
        assert "3 consecutive executors failed" in app(harness, app_id).message and "last failure, on w2: m" in app(harness, app_id).message
        harness.failover()
        assert app(harness, app_id).state == "FAILED" and not harness.cluster.unreadable_records


def test_the_failure_count_survives_failover_and_running_executors_or_clean_exits_prevent_failure() -> None:
    harness = two_workers(max_executor_retries=2)
    app_id = harness.register_app(an_app(cores=1, max_cores=2))
    send_report(harness, app_id, 0, "RUNNING")
    for number, code in ((1, 1), (2, 1), (3, 1), (4, 0)):
        harness.wait(lambda number=number: number in app(harness, app_id).executors)
        send_report(harness, app_id, number, "FAILED" if code else "EXITED", code)
    assert app(harness, app_id).failures == 3 and app(harness, app_id).state == "RUNNING"
    harness.failover()
    assert app(harness, app_id).failures == 3


def test_a_report_from_another_worker_is_ignored() -> None:
    harness = two_workers()
    app_id = harness.register_app(an_app(cores=4, max_cores=4))
    send_report(harness, app_id, 0, "EXITED", 0, worker="w1")
    assert list(app(harness, app_id).executors) == [0]
    send_report(harness, app_id, 0, "RUNNING", worker="w1")
    assert EndProcess("w1", ProcessRef("executor", app_id, 0), "no longer needed") in harness.last.effects


# --- the application's own wishes


def test_dynamic_allocation_targets_apply_and_survive_failover() -> None:
    harness = two_workers()
    app_id = harness.register_app(an_app(cores=1, initial_executors=1))
    harness.handle(events.RequestExecutors(7, app_id, ((0, 3),)))
    assert harness.answers[-1].ok and len(app(harness, app_id).executors) == 3
    harness.handle(events.RequestExecutors(7, app_id, ((0, 1),)))  # Lowering the target kills no executor.
    assert len(app(harness, app_id).executors) == 3
    send_report(harness, app_id, 0, "EXITED", 0)
    assert len(app(harness, app_id).executors) == 2
    harness.failover()
    assert app(harness, app_id).targets == {0: 1} and app(harness, app_id).next_executor == 3
    harness.handle(events.RequestExecutors(7, "app-x", ((0, 1),)))
    assert not harness.answers[-1].ok


def test_resource_profiles_are_scheduled_in_id_order() -> None:
    harness = two_workers()
    app_id = harness.register_app(an_app(cores=1, initial_executors=0))
    profiles = (ResourceProfile(2, 3, 512), ResourceProfile(1, 2, 512))
    harness.handle(events.RequestExecutors(7, app_id, ((2, 9), (1, 1)), profiles))
    found = [(one.profile_id, one.cores) for one in app(harness, app_id).executors.values()]
    assert found == [(1, 2), (2, 3)]
    harness.handle(events.RequestExecutors(7, app_id, ((5, 1),)))
    assert harness.answers[-1].message == "resource profiles 5 are unknown"
    harness.handle(events.RequestExecutors(7, app_id, ((6, 1),), (ResourceProfile(6, 0, 512),)))
    assert not harness.answers[-1].ok and 6 not in app(harness, app_id).profiles
    many = tuple(ResourceProfile(number, 1, 1) for number in range(MAX_PROFILES + 1))
    harness.handle(events.RequestExecutors(7, app_id, (), many))
    assert f"{MAX_PROFILES} resource profiles" in harness.answers[-1].message and len(app(harness, app_id).profiles) == 3
    harness.failover()
    assert app(harness, app_id).profiles[2] == profiles[0]


def test_released_executors_are_killed_and_free_their_cores_on_exit() -> None:
    harness = two_workers()
    app_id = harness.register_app(an_app(cores=4, max_cores=8))
    harness.handle(events.RequestExecutors(7, app_id, ((0, 1),)))
    harness.handle(events.KillExecutors(7, app_id, (0, 99)))
    assert (
        harness.answers[-1].ok
        and EndProcess("w2", ProcessRef("executor", app_id, 0), "released by its application") in harness.last.effects
    )
    assert list(app(harness, app_id).executors) == [1] and harness.cluster.workers["w2"].cores_used == 4
    send_report(harness, app_id, 0, "KILLED", 143, worker="w2")
    assert harness.cluster.workers["w2"].cores_used == 0 and app(harness, app_id).failures == 0
    harness.handle(events.KillExecutors(7, "app-x", (0,)))
    assert not harness.answers[-1].ok


@pytest.mark.parametrize("ends", [True, False])
def test_a_replacement_waits_for_the_released_executor_to_exit(ends: bool) -> None:
    harness = CoreHarness()
    harness.add_worker("large", cores=4)
    harness.add_worker("small", cores=2)
    app_id = harness.register_app(an_app(cores=None, initial_executors=1))
    assert app(harness, app_id).executors[0].worker_id == "large"
    harness.handle(events.KillExecutors(7, app_id, (0,)))
    assert not app(harness, app_id).executors, "Apache's Master takes the room for free at once, and would use it again"
    if ends:
        send_report(harness, app_id, 0, "KILLED", 143, worker="large")
    else:
        harness.time += GROUP_EXIT_S
        harness.handle(events.Tick())
    assert app(harness, app_id).executors[1].worker_id == ("large" if ends else "small")


def test_repeated_releases_do_not_starve_an_application() -> None:
    harness = CoreHarness()
    for number in range(3):
        harness.add_worker(f"w{number}", cores=1)
    app_id = harness.register_app(an_app(cores=1, initial_executors=2))
    began = harness.time
    for number in (0, 1):
        harness.handle(events.KillExecutors(7, app_id, (number,)))
        harness.time += 0.75 * GROUP_EXIT_S
    assert not app(harness, app_id).executors
    harness.time = began + GROUP_EXIT_S
    harness.handle(events.Tick())
    assert len(app(harness, app_id).executors) == 1, "there is room on one worker, whatever becomes of the others"


def test_an_unreachable_driver_gets_no_executors_and_no_failures() -> None:
    harness = CoreHarness(Policy(max_executor_retries=1))
    harness.add_worker("w1")
    app_id = harness.register_app(an_app(cores=4))
    harness.sync()
    harness.handle(events.ApplicationUnreachable(app_id, "h:1: no answer within 3 s"))
    (number,) = app(harness, app_id).executors
    send_report(harness, app_id, number, "EXITED", 1)
    harness.sync()
    assert not app(harness, app_id).executors and app(harness, app_id).failures == 0
    harness.handle(events.ApplicationConfirmed(app_id))
    harness.sync()
    assert len(app(harness, app_id).executors) == 1


def test_a_reconnected_worker_is_notified_of_finished_applications() -> None:
    """Otherwise their shuffle files would stay on the worker's disk for days."""
    harness = two_workers()
    app_id = harness.register_app(an_app(cores=4))
    harness.sync()
    worker = harness.workers["w1"]
    harness.disconnect(worker)
    harness.handle(events.UnregisterApplication(app_id, "FINISHED", ""))
    reported = [effect for effect in harness.connect(worker).effects if isinstance(effect, ForgetApplication)]
    assert [(effect.worker_id, effect.app_id) for effect in reported] == [("w1", app_id)]
    harness.disconnect(worker)
    assert not any(isinstance(effect, ForgetApplication) for effect in harness.connect(worker).effects)


def test_a_worker_is_notified_of_applications_that_finished_under_another_leader() -> None:
    harness = two_workers()
    running = harness.register_app(an_app(cores=4))
    harness.handle(events.WorkerRegistered(harness.workers["w1"].info, applications=(running, "app-finished")))
    assert [effect.app_id for effect in harness.last.effects if isinstance(effect, ForgetApplication)] == ["app-finished"]


@pytest.mark.parametrize(("state", "reported"), [("FINISHED", []), ("KILLED", ["KILLED"]), ("FAILED", ["FAILED"])])
def test_unregistering_an_application(state: str, reported: list[str]) -> None:
    harness = two_workers()
    app_id = harness.register_app(an_app(cores=4, payload=b"secret"))
    harness.handle(events.UnregisterApplication(app_id, state, "because"))
    assert (app(harness, app_id).state, app(harness, app_id).message, app(harness, app_id).description.payload) == (state, "because", b"")
    ended = [effect for effect in harness.last.effects if isinstance(effect, EndProcess)]
    forgotten = [effect.worker_id for effect in harness.last.effects if isinstance(effect, ForgetApplication)]
    assert len(ended) == 2 and forgotten == ["w1", "w2"]
    assert [notice.state for notice in harness.notices if notice.notice == "removed"] == reported
    assert not [key for key in harness.store if key[0] == "executor"]
    harness.sync()
    assert all(worker.cores_used == 0 for worker in harness.cluster.workers.values())
    assert not harness.handle(events.UnregisterApplication(app_id)).writes


def test_application_history_is_trimmed_and_survives_failover() -> None:
    harness = CoreHarness(Policy(retained_applications=10))
    ids = []
    for _ in range(11):
        ids.append(harness.register_app())
        harness.handle(events.UnregisterApplication(ids[-1]))
    assert list(harness.cluster.completed_applications) == ids[1:]
    harness.failover()
    assert list(harness.cluster.completed_applications) == ids[1:]
    assert harness.register_app() not in ids


# --- failovers


def running(harness: CoreHarness, **more: object) -> str:
    app_id = harness.register_app(an_app(cores=4, address="host:1", **more))  # type: ignore[arg-type]
    harness.sync()
    assert {one.state for one in app(harness, app_id).executors.values()} == {"RUNNING"}
    return app_id


@pytest.mark.parametrize("answers_first", [True, False])
def test_a_failover_keeps_all_executors_and_launches_none(answers_first: bool) -> None:
    harness = two_workers()
    app_id = running(harness)
    outcome = harness.failover()
    assert outcome.effects == (NotifyApplication(app_id, "master_changed"),) and not outcome.writes
    assert app(harness, app_id).state == "UNKNOWN"
    if answers_first:
        harness.handle(events.ApplicationConfirmed(app_id))
        assert app(harness, app_id).state == "RUNNING"
    for worker in harness.workers.values():
        harness.connect(worker)
    if not answers_first:
        harness.handle(events.ApplicationConfirmed(app_id))
    harness.sync()
    assert (app(harness, app_id).state, cores(harness, app_id)) == ("RUNNING", [("w2", 4), ("w1", 4)])
    assert harness.starts.total() == 2 and app(harness, app_id).next_executor == 2


def test_an_application_without_executors_waits_again() -> None:
    harness = CoreHarness()
    app_id = harness.register_app()
    harness.failover()
    harness.add_worker("w1")
    assert app(harness, app_id).state == "UNKNOWN" and not app(harness, app_id).executors
    assert "has not responded to this leader" in " ".join(harness.cluster.explain_entity_state(app_id))
    harness.handle(events.ApplicationConfirmed(app_id))
    assert app(harness, app_id).state == "RUNNING" and len(app(harness, app_id).executors) == 4


def test_an_unresponsive_driver_loses_its_application_and_is_notified_when_it_responds() -> None:
    harness = two_workers()
    app_id = running(harness)
    harness.failover()
    for worker in harness.workers.values():
        harness.connect(worker)
    harness.pass_time(59)
    assert app(harness, app_id).state == "UNKNOWN"
    harness.pass_time(2)
    assert app(harness, app_id).state == "FINISHED" and "did not respond" in app(harness, app_id).message
    harness.sync()
    assert not any(worker.running for worker in harness.workers.values())
    for late in (app_id, "app-x"):
        harness.handle(events.ApplicationConfirmed(late))
        assert (harness.notices[-1].app_id, harness.notices[-1].notice, harness.notices[-1].state) == (late, "removed", "FINISHED")


def test_the_unknown_state_is_never_stored() -> None:
    harness = two_workers()
    app_id = running(harness)
    harness.failover()
    harness.connect(harness.workers["w1"])
    harness.handle(events.WorkerDecommissioned("w1"))
    send_report(harness, app_id, 1, "EXITED", 0)
    assert app(harness, app_id).state == "UNKNOWN" and json.loads(harness.store["application", app_id])["state"] == "RUNNING"


def test_a_missed_launch_is_resent_and_an_unreported_executor_is_lost() -> None:
    harness = two_workers()
    app_id = harness.register_app(an_app(cores=4))
    harness.deliver(harness.workers["w2"])
    harness.send_journal(harness.workers["w2"])
    harness.failover()
    harness.handle(events.ApplicationConfirmed(app_id))
    harness.connect(harness.workers["w1"])  # w1 never received the launch.
    harness.workers["w2"].running.clear()
    harness.workers["w2"].journal.clear()
    harness.connect(harness.workers["w2"])  # w2 has lost its executor.
    harness.sync()
    assert harness.starts == {ProcessRef("executor", app_id, number): 1 for number in (0, 1, 2)}
    assert [one.id for one in app(harness, app_id).executors.values()] == [1, 2]
    assert ("executor_updated", 0, "LOST") in notices(harness)


def test_executors_of_a_dead_worker_are_lost_and_replaced() -> None:
    harness = two_workers()
    app_id = running(harness, max_cores=4)
    harness.disconnect(harness.workers["w2"])
    harness.pass_time(61)
    assert cores(harness, app_id) == [("w1", 4)] and app(harness, app_id).failures == 0
    assert ("executor_updated", 0, "LOST") in notices(harness) and ("worker_removed", -1, "") in notices(harness)
    drop = harness.connect(harness.workers["w2"]).effects[0]
    assert drop.drop == (ProcessRef("executor", app_id, 0),)  # type: ignore[union-attr]
    harness.sync()
    assert not harness.workers["w2"].running


def test_executors_on_an_unresponsive_host_are_replaced_before_the_worker_timeout() -> None:
    harness = CoreHarness(Policy(silence_timeout_s=3.0))
    harness.add_worker("w1", cores=8)
    harness.add_worker("w2", cores=8)
    app_id = running(harness, max_cores=4)
    driver = harness.submit(a_driver())
    where, lost = harness.driver(driver).worker_id, app(harness, app_id).executors[0].worker_id
    harness.workers[lost].connected = False
    harness.handle(events.WorkerDisconnected(lost, host_silent=True))
    harness.sync()
    assert ("executor_updated", 0, "LOST") in notices(harness) and ("worker_removed", -1, "") in notices(harness)
    other = {"w1": "w2", "w2": "w1"}[lost]
    assert {worker_id for worker_id, _ in cores(harness, app_id)} == {other} and app(harness, app_id).failures == 0
    assert harness.cluster.workers[lost].state == "UNKNOWN" and harness.driver(driver).worker_id == where, "a driver could run twice"

    drop = harness.connect(harness.workers[lost]).effects[0]  # The worker was only partitioned.
    assert drop.drop == (ProcessRef("executor", app_id, 0),)  # type: ignore[union-attr]
    harness.sync()
    assert ProcessRef("executor", app_id, 0) not in harness.workers[lost].running


@pytest.mark.parametrize(
    ("policy", "silent"), [({}, True), ({"silence_timeout_s": 3.0}, False)], ids=["no such limit", "only its worker ended"]
)
def test_executors_are_otherwise_kept_until_the_worker_timeout(policy: dict[str, object], silent: bool) -> None:
    harness = two_workers(**policy)
    app_id = running(harness, max_cores=4)
    before = cores(harness, app_id)
    harness.handle(events.WorkerDisconnected(before[0][0], host_silent=silent))
    harness.settle()
    assert cores(harness, app_id) == before


def test_a_name_serves_as_an_id_only_once() -> None:
    harness = CoreHarness(Policy(app_name_as_id=True, retained_applications=1))
    ids = []
    for name in ("nightly", "other", "third", "nightly", "fourth", "fifth", "nightly", "nightly-3"):
        ids.append(harness.register_app(an_app(name)))
        harness.handle(events.UnregisterApplication(ids[-1]))
        harness.failover()
    assert ids == ["nightly", "other", "third", "nightly-3", "fourth", "fifth", "nightly-6", "nightly-3-7"]
    assert not harness.cluster.unreadable_records


def test_executors_on_a_worker_without_a_record() -> None:
    harness = two_workers()
    app_id = running(harness)
    del harness.store["worker", "w2"]
    harness.failover()
    harness.handle(events.ApplicationConfirmed(app_id))
    harness.connect(harness.workers["w1"])
    harness.pass_time(61)
    assert cores(harness, app_id) == [("w1", 4)]


def test_an_executor_record_without_an_application_stays_in_the_store() -> None:
    harness = two_workers()
    app_id = running(harness)
    del harness.store["application", app_id]
    harness.failover()
    assert [found.id for found in harness.cluster.unreadable_records] == [f"{app_id}.0", f"{app_id}.1"]


# --- decommissioning


@pytest.mark.parametrize("failover", [False, True])
def test_executors_on_a_decommissioned_worker_keep_running_and_are_replaced(failover: bool) -> None:
    harness = two_workers()
    app_id = running(harness, max_cores=4)
    harness.handle(events.WorkerDecommissioned("w2"))
    assert [(one.worker_id, one.state) for one in app(harness, app_id).executors.values()] == [
        ("w2", "DECOMMISSIONED"),
        ("w1", "LAUNCHING"),
    ]
    assert app(harness, app_id).cores_granted == 4 and ("executor_updated", 0, "DECOMMISSIONED") in notices(harness)
    assert not harness.handle(events.WorkerDecommissioned("w2")).writes
    if failover:
        harness.failover()
        harness.workers["w2"].info = type(harness.workers["w2"].info)("w2", "host", 7001, 4, 4096, decommissioned=True)
        harness.handle(events.ApplicationConfirmed(app_id))
        for worker in harness.workers.values():
            harness.connect(worker)
    harness.sync()
    assert harness.cluster.workers["w2"].state == "DECOMMISSIONED" and len(app(harness, app_id).executors) == 2
    assert list(harness.workers["w2"].running) == [ProcessRef("executor", app_id, 0)]
    harness.exit(harness.workers["w2"], ProcessRef("executor", app_id, 0), 1)
    harness.sync()
    assert app(harness, app_id).failures == 0 and app(harness, app_id).cores_granted == 4
    assert cores(harness, app_id) == [("w1", 4)]


def test_a_worker_that_registers_as_decommissioned_gets_nothing() -> None:
    harness = CoreHarness()
    harness.add_worker("w1", decommissioned=True)
    driver_id = harness.submit(a_driver())
    assert harness.driver(driver_id).state == "SUBMITTED"
    worker = harness.workers["w1"]
    worker.info = type(worker.info)("w1", "host", 7000, 4, 4096)
    harness.connect(worker)  # A restart returns the worker to service.
    assert harness.driver(driver_id).state == "RUNNING"
