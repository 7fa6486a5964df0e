"""Tests for drivers: submission, attempts, exits, kills, lost workers and failovers."""

from __future__ import annotations

import json

import pytest
from support.daemons.core_harness import CoreHarness, a_driver

from sparkd.core import events
from sparkd.core.effects import AcceptWorker, AckJournal, EndProcess, LaunchDriver, RefuseWorker, ReregisterWorker
from sparkd.core.values import Policy, ProcessRef, ProcessReport


def harness(**policy: object) -> CoreHarness:
    return CoreHarness(Policy(**policy))  # type: ignore[arg-type]


def started(supervise: bool = False, **more: object) -> tuple[CoreHarness, str]:
    """Start a driver on w1, and let the worker report it as running."""
    made = CoreHarness()
    made.add_worker("w1")
    driver_id = made.submit(a_driver(supervise=supervise, **more))  # type: ignore[arg-type]
    made.sync()
    assert made.driver(driver_id).confirmed
    return made, driver_id


def lose(made: CoreHarness) -> None:
    """Disconnect w1 for longer than the worker timeout."""
    made.disconnect(made.workers["w1"])
    made.pass_time(61)
    assert made.cluster.workers["w1"].state == "DEAD"


# --- submission


def test_a_submission_is_queued_numbered_and_stored_with_its_counter() -> None:
    made = harness()
    first = made.submit()
    assert [(write.kind, write.id) for write in made.last.writes] == [("meta", "counters"), ("driver", first)]
    assert (first, made.submit()) == ("driver-20231114223000-0000", "driver-20231114223000-0001")
    assert made.answers[-1].message == "Driver successfully submitted as driver-20231114223000-0001"
    assert [made.driver(first).state, made.cluster.queued_driver_count] == ["SUBMITTED", 2]


def test_a_request_id_is_deduplicated_across_failovers_and_history_trimming() -> None:
    made = harness(retained_drivers=1)
    first = made.submit(request_id="r")
    assert made.submit(a_driver(2), request_id="r") == first and made.last.writes == ()
    made.failover()
    assert made.submit(request_id="r") == first
    made.kill(first)
    for _ in range(3):
        made.kill(made.submit())
    assert made.cluster.find_driver(first) is None
    assert made.submit(request_id="r") == first
    made.failover()
    assert made.submit(request_id="r") == first
    assert made.cluster.event_counters["duplicate_submissions"] == 1


def test_forgotten_requests_are_bounded(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("sparkd.core.state.FORGOTTEN_MIN_REQUESTS", 1)
    monkeypatch.setattr("sparkd.core.state.FORGOTTEN_SLOTS", 2)
    made = harness(retained_drivers=1)
    ids = {}
    for number in range(6):
        ids[number] = made.submit(request_id=f"r{number}")
        made.kill(ids[number])
    assert {key for kind, key in made.store if kind == "meta"} == {"counters", "forgotten-0", "forgotten-1"}
    assert made.submit(request_id="r4") == ids[4] and made.submit(request_id="r3") == ids[3]
    assert made.submit(request_id="r0") not in ids.values()


def test_many_forgotten_requests_are_kept_in_several_records(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("sparkd.core.state.FORGOTTEN_MIN_REQUESTS", 1)
    monkeypatch.setattr("sparkd.core.state.FORGOTTEN_REQUESTS", 2)
    made = harness()
    ids = [made.submit(request_id=f"r{number}") for number in range(5)]
    made.handle(events.KillAllDrivers(0))
    made.handle(events.ClearCompleted(0))
    assert len([key for key in made.store if key[1].startswith("forgotten-")]) == 3
    made.failover()
    assert [made.submit(request_id=f"r{number}") for number in range(5)] == ids


def test_an_unsupervised_driver_does_not_start_again_when_its_worker_lost_the_journal_during_a_failover() -> None:
    made, driver_id = started()
    made.failover()
    worker = made.workers["w1"]
    worker.running.clear()
    made.connect(worker)
    made.sync()
    assert made.starts[ProcessRef("driver", driver_id, 1)] == 1 and made.driver(driver_id).state == "ERROR"


def test_an_overlong_request_id_is_rejected() -> None:
    made = harness()
    made.handle(events.SubmitDriver(1, a_driver(), "r" * 201))
    assert not made.answers[-1].ok and "201 characters" in made.answers[-1].message and not made.store


def test_ids_are_not_reused_after_a_failover_or_loss_of_history() -> None:
    made = harness()
    made.kill(made.submit())
    made.token += 1
    made.handle(events.ClearCompleted(made.token))
    made.failover()
    assert made.submit().endswith("-0001")
    made.store.pop(("meta", "counters"))  # as if the record had been quarantined
    made.failover()
    assert made.submit().endswith("-0002")


def test_an_unstored_submission_is_gone_after_a_failover() -> None:
    made = harness()
    made.handle(events.SubmitDriver(1, a_driver()), stored=False)
    made.failover()
    assert not made.cluster.drivers and not made.answers


@pytest.mark.parametrize(("cores", "memory"), [(0, 512), (1, 0), (-1, 512)])
def test_invalid_descriptions_are_rejected(cores: int, memory: int) -> None:
    made = harness()
    made.handle(events.SubmitDriver(1, a_driver(cores, memory)))
    assert not made.answers[-1].ok and "at least 1 core" in made.answers[-1].message and not made.store


def test_the_driver_id_can_serve_as_the_application_name() -> None:
    made = harness(driver_id_as_app_name=True)
    driver_id = made.submit(a_driver(properties={"a": "b"}))
    assert made.driver(driver_id).description.properties == {"a": "b", "spark.app.name": driver_id}


# --- ends


@pytest.mark.parametrize(("state", "code"), [("FINISHED", 0), ("FAILED", 3), ("KILLED", None), ("ERROR", None)])
def test_the_final_state_comes_from_the_worker_report(state: str, code: int | None) -> None:
    made, driver_id = started(environment={"SECRET": "x"}, properties={"spark.executorEnv.SECRET": "x"})
    report = ProcessReport(
        made.driver(driver_id).process_ref, state, 1, 512, seq=7, started_ms=5, ended_ms=9, exit_code=code, message="why"
    )
    outcome = made.handle(events.ProcessChanged("w1", report))
    driver = made.driver(driver_id)
    assert (driver.state, driver.exit_code, driver.message, driver.ended_ms, driver.worker_id) == (state, code, "why", 9, "w1")
    assert outcome.effects == (AckJournal("w1", 7),)
    assert made.cluster.workers["w1"].cores_used == 0 and not made.cluster.drivers
    assert "SECRET" not in made.store["driver", driver_id] and "spark.k" not in made.store["driver", driver_id]
    assert made.handle(events.ProcessChanged("w1", report)).writes == ()  # A repeated report changes nothing.
    late = ProcessReport(driver.process_ref, "FINISHED" if code != 0 else "FAILED", 1, 512, seq=8)
    assert made.handle(events.ProcessChanged("w1", late)).writes == () and made.driver(driver_id).state == state


def test_restarts_within_an_attempt_are_recorded() -> None:
    made, driver_id = started(supervise=True)
    made.handle(events.ProcessChanged("w1", ProcessReport(made.driver(driver_id).process_ref, "RUNNING", 1, 512, seq=9, runs=4)))
    made.failover()
    assert made.driver(driver_id).runs == 4
    assert "has been started 4 times" in " ".join(made.cluster.explain_entity_state(driver_id))


def test_a_report_with_an_unknown_state_is_acknowledged_and_ignored() -> None:
    made, driver_id = started()
    outcome = made.handle(events.ProcessChanged("w1", ProcessReport(made.driver(driver_id).process_ref, "DANCING", 1, 512, seq=9)))
    assert outcome.effects == (AckJournal("w1", 9),) and made.driver(driver_id).state == "RUNNING"
    assert made.cluster.event_counters["refused_reports"] == 1 and "DANCING" in outcome.transitions[0].cause


# --- launching


def test_the_attempt_is_stored_before_it_is_launched() -> None:
    made = harness()
    driver_id = made.submit()
    made.add_worker("w1", connect=False)
    made.workers["w1"].connected = True
    outcome = made.handle(events.WorkerRegistered(made.workers["w1"].info))
    launch = outcome.effects[-1]
    assert isinstance(outcome.effects[0], AcceptWorker) and isinstance(launch, LaunchDriver)
    record = json.loads(made.store["driver", driver_id])
    assert (record["state"], record["worker_id"], record["attempt"]) == ("RUNNING", "w1", launch.ref.number)


def test_a_missed_launch_is_resent_with_the_same_attempt() -> None:
    made = harness()
    made.add_worker("w1")
    driver_id = made.submit()
    made.failover()  # The launch command was never sent.
    made.connect(made.workers["w1"])
    assert next(effect for effect in made.last.effects if isinstance(effect, LaunchDriver)).ref == ProcessRef("driver", driver_id, 1)
    made.sync()
    assert made.starts[ProcessRef("driver", driver_id, 1)] == 1


def test_a_confirmed_attempt_that_its_worker_forgot_is_not_started_again() -> None:
    made, driver_id = started()
    worker = made.workers["w1"]
    worker.running.clear()  # The worker lost its journal but kept its id.
    worker.journal.clear()
    made.connect(worker)
    assert made.driver(driver_id).state == "ERROR" and "no longer reports attempt 1" in made.driver(driver_id).message
    assert "records are lost" in made.driver(driver_id).message
    assert not [effect for effect in made.last.effects if isinstance(effect, LaunchDriver)]


@pytest.mark.parametrize("supervise", [True, False])
@pytest.mark.parametrize("port", [7000, 7001])  # the worker's old port, or a new port
def test_running_drivers_follow_a_worker_that_lost_its_id(supervise: bool, port: int) -> None:
    made, driver_id = started(supervise)
    ended, again = made.submit(), made.submit(a_driver(supervise=True))
    made.sync()
    old = made.workers["w1"]
    made.disconnect(old)
    for other in (ended, again):  # These drivers exit while the worker is down.
        old.running.pop(made.driver(other).process_ref)
    new = made.add_worker("w2", connect=False, port=port)
    new.running = dict(old.running)  # The worker lost its state but found its running processes.
    made.connect(new)
    driver = made.driver(driver_id)
    assert (driver.state, driver.worker_id, driver.attempt) == ("RUNNING", "w2", 1)
    assert [effect.ref for effect in made.last.effects if isinstance(effect, EndProcess | LaunchDriver)] == [ProcessRef("driver", again, 2)]
    assert made.driver(ended).state == "ERROR" and "has lost its id" in made.driver(ended).message
    made.pass_time(1000)  # The old worker id times out and is removed.
    made.exit(new, driver.process_ref, 0)
    made.sync()
    assert made.driver(driver_id).state == "FINISHED"


def test_a_connected_worker_keeps_a_driver_that_another_worker_reports() -> None:
    made, driver_id = started()
    new = made.add_worker("w2", connect=False)
    new.running = dict(made.workers["w1"].running)
    made.connect(new)
    assert (made.driver(driver_id).state, made.driver(driver_id).worker_id) == ("RUNNING", "w1")


def test_a_reported_attempt_that_is_not_current_is_killed() -> None:
    made, driver_id = started()
    ghost = ProcessRef("driver", driver_id, 2)
    outcome = made.handle(events.ProcessChanged("w1", ProcessReport(ghost, "RUNNING", 1, 512, seq=9)))
    assert EndProcess("w1", ghost, "no longer needed") in outcome.effects
    assert made.cluster.workers["w1"].cores_used == 2  # The cores stay in use until the exit is reported.
    made.handle(events.ProcessChanged("w1", ProcessReport(ghost, "KILLED", 1, 512, seq=10)))
    assert made.cluster.workers["w1"].cores_used == 1 and made.driver(driver_id).state == "RUNNING"


# --- kill


def test_killing_a_queued_driver() -> None:
    made = harness()
    driver_id = made.submit()
    answer = made.kill(driver_id)
    assert (answer.ok, answer.message, answer.id) == (True, f"Kill request for {driver_id} submitted", driver_id)
    assert made.driver(driver_id).state == "KILLED" and made.cluster.queued_driver_count == 0


@pytest.mark.parametrize("give_up", [False, True])
def test_killing_a_running_driver(give_up: bool) -> None:
    made, driver_id = started()
    answer = made.kill(driver_id, give_up)  # give_up has no effect, because the worker is connected.
    assert answer.message == f"Kill request for {driver_id} submitted" + ("; the job does not run again" if give_up else "")
    assert made.driver(driver_id).state == "RUNNING"
    made.sync()
    assert made.driver(driver_id).state == "KILLED" and not made.workers["w1"].running


def test_killing_a_finished_or_unknown_driver() -> None:
    made = harness()
    driver_id = made.submit()
    made.kill(driver_id)
    for unknown in (driver_id, "driver-x"):
        answer = made.kill(unknown)
        assert (answer.ok, answer.message) == (False, f"Driver {unknown} has already finished or does not exist")


@pytest.mark.parametrize("failover", [False, True])
def test_a_kill_is_delivered_when_the_worker_reconnects(failover: bool) -> None:
    made, driver_id = started()
    made.disconnect(made.workers["w1"])
    assert "will receive the request when it reconnects" in made.kill(driver_id).message
    if failover:
        made.failover()
    assert made.driver(driver_id).state == "RUNNING"
    made.connect(made.workers["w1"])
    made.sync()
    assert made.driver(driver_id).state == "KILLED"


def test_an_exit_before_the_kill_arrives_keeps_its_result() -> None:
    made, driver_id = started()
    made.disconnect(made.workers["w1"])
    made.kill(driver_id)
    made.exit(made.workers["w1"], made.driver(driver_id).process_ref, 0)
    made.connect(made.workers["w1"])
    assert made.driver(driver_id).state == "FINISHED"


def test_a_driver_with_a_pending_kill_is_not_relaunched() -> None:
    made, driver_id = started(supervise=True)
    made.disconnect(made.workers["w1"])
    made.kill(driver_id)
    lose(made)
    assert made.driver(driver_id).state == "UNKNOWN"
    made.connect(made.workers["w1"])
    made.sync()
    assert made.driver(driver_id).state == "KILLED" and made.starts.total() == 1


def test_a_killed_driver_that_never_reached_its_worker_is_not_started() -> None:
    made = harness()
    made.add_worker("w1")
    driver_id = made.submit()
    made.disconnect(made.workers["w1"])
    made.kill(driver_id)
    made.connect(made.workers["w1"])
    made.sync()
    assert made.driver(driver_id).state == "KILLED" and not made.starts


def test_kill_with_give_up() -> None:
    made, driver_id = started()
    lose(made)
    assert made.driver(driver_id).state == "UNKNOWN"
    answer = made.kill(driver_id, give_up=True)
    assert answer.ok and "marked as killed" in answer.message
    assert made.driver(driver_id).state == "KILLED"
    made.exit(made.workers["w1"], made.driver(driver_id).process_ref, 0)
    made.connect(made.workers["w1"])
    assert made.driver(driver_id).state == "KILLED"  # A terminal state never changes.


def test_a_driver_marked_as_killed_is_killed_when_its_worker_reconnects() -> None:
    made, driver_id = started()
    lose(made)
    made.kill(driver_id, give_up=True)
    outcome = made.connect(made.workers["w1"])
    accepted = outcome.effects[0]
    assert isinstance(accepted, AcceptWorker) and accepted.drop == (made.driver(driver_id).process_ref,)
    assert made.cluster.workers["w1"].cores_used == 1
    made.sync()
    assert made.cluster.workers["w1"].cores_used == 0 and not made.workers["w1"].running


def test_killing_all() -> None:
    made = CoreHarness()
    made.add_worker("w1", cores=1)
    ids = [made.submit() for _ in range(3)]
    made.handle(events.KillAllDrivers(5))
    made.sync()
    assert [made.driver(driver_id).state for driver_id in ids] == ["KILLED"] * 3
    assert made.answers[-1].message == "Kill request for all drivers submitted"


# --- lost workers


def test_a_supervised_driver_gets_a_new_attempt_and_the_old_attempt_is_killed() -> None:
    made, driver_id = started(supervise=True)
    lose(made)
    driver = made.driver(driver_id)
    assert (driver.state, driver.attempt, driver.worker_id, driver.lost_on) == ("RELAUNCHING", 2, "", "w1")
    made.failover()
    made.add_worker("w2")
    made.sync()
    assert (made.driver(driver_id).worker_id, made.driver(driver_id).state) == ("w2", "RUNNING")
    accepted = made.connect(made.workers["w1"]).effects[0]
    assert isinstance(accepted, AcceptWorker) and accepted.drop == (ProcessRef("driver", driver_id, 1),)
    made.sync()
    assert made.driver(driver_id).state == "RUNNING" and list(made.workers["w2"].running) == [ProcessRef("driver", driver_id, 2)]
    assert not made.workers["w1"].running and made.cluster.workers["w1"].cores_used == 0


def test_cores_of_an_old_attempt_stay_in_use_until_it_exits() -> None:
    made, driver_id = started(supervise=True, cores=3)
    lose(made)
    made.connect(made.workers["w1"])
    assert made.driver(driver_id).state == "RELAUNCHING"  # 1 of 4 cores is free
    made.sync()
    assert made.driver(driver_id).state == "RUNNING" and list(made.workers["w1"].running) == [ProcessRef("driver", driver_id, 2)]


@pytest.mark.parametrize("where", ["w1", "elsewhere"])
def test_a_successful_lost_attempt_finishes_the_driver_unless_the_next_attempt_started(where: str) -> None:
    made, driver_id = started(supervise=True)
    lose(made)
    if where == "elsewhere":
        made.add_worker("w2")
        made.sync()
    made.exit(made.workers["w1"], ProcessRef("driver", driver_id, 1), 0)
    made.connect(made.workers["w1"])
    made.sync()
    driver = made.driver(driver_id)
    assert (driver.state, driver.attempt) == (("FINISHED", 1) if where == "w1" else ("RUNNING", 2))
    assert made.starts[ProcessRef("driver", driver_id, 2)] == (0 if where == "w1" else 1)


@pytest.mark.parametrize(("code", "state"), [(0, "FINISHED"), (1, "FAILED"), (None, "RUNNING")])
@pytest.mark.parametrize("failover", [False, True])
def test_unsupervised_work_on_a_lost_worker_waits_for_its_journal(code: int | None, state: str, failover: bool) -> None:
    made, driver_id = started()
    lose(made)
    assert made.driver(driver_id).state == "UNKNOWN" and "--give-up" in made.driver(driver_id).message
    if failover:
        made.failover()
    if code is not None:
        made.exit(made.workers["w1"], made.driver(driver_id).process_ref, code)
    made.pass_time(3600)  # no longer listed
    assert "w1" not in made.cluster.workers and made.driver(driver_id).state == "UNKNOWN"
    made.connect(made.workers["w1"])
    made.sync()
    assert made.driver(driver_id).state == state and made.starts.total() == 1


@pytest.mark.parametrize(("supervise", "state", "attempt"), [(True, "RUNNING", 2), (False, "FAILED", 1)])
def test_driver_state_after_its_host_rebooted(supervise: bool, state: str, attempt: int) -> None:
    made, driver_id = started(supervise=supervise)
    made.workers["w1"].lose_host()
    made.connect(made.workers["w1"])
    made.sync()
    assert (made.driver(driver_id).state, made.driver(driver_id).attempt) == (state, attempt)


def test_a_killed_driver_whose_worker_stopped_meanwhile_is_killed() -> None:
    made, driver_id = started(supervise=True)
    made.kill(driver_id)
    made.handle(events.ProcessChanged("w1", ProcessReport(made.driver(driver_id).process_ref, "RELAUNCHING", 1, 512, seq=9)))
    assert made.driver(driver_id).state == "KILLED"


@pytest.mark.parametrize("state", ["RELAUNCHING", "FAILED"])
def test_an_unsupervised_driver_is_never_relaunched(state: str) -> None:
    made, driver_id = started()
    made.handle(events.ProcessChanged("w1", ProcessReport(made.driver(driver_id).process_ref, state, 1, 512, seq=9)))
    assert made.driver(driver_id).state == "FAILED"


def test_exits_during_a_leader_outage_keep_their_results() -> None:
    made = CoreHarness()
    made.add_worker("w1", cores=9, memory_mb=9999)
    ids = [made.submit(a_driver(supervise=supervise)) for supervise in (False, True, False)]
    made.sync()
    made.failover()
    for driver_id, code in zip(ids, (0, 0, 1), strict=True):
        made.exit(made.workers["w1"], ProcessRef("driver", driver_id, 1), code)
    made.connect(made.workers["w1"])
    assert [made.driver(driver_id).state for driver_id in ids] == ["FINISHED", "FINISHED", "FAILED"]
    assert made.starts.total() == 3


def test_a_relaunched_driver_keeps_its_queue_position() -> None:
    made, driver_id = started(supervise=True, cores=4)
    later = made.submit(a_driver(4))
    lose(made)
    assert [driver.id for driver in made.cluster.waiting_drivers()] == [driver_id, later]


def test_killing_a_relaunching_driver() -> None:
    made, driver_id = started(supervise=True)
    lose(made)
    made.kill(driver_id)
    assert made.driver(driver_id).state == "KILLED"
    made.connect(made.workers["w1"])
    made.sync()
    assert not made.workers["w1"].running and made.starts.total() == 1


def test_a_missed_launch_of_a_later_attempt_is_resent() -> None:
    made, driver_id = started(supervise=True)
    lose(made)
    worker = made.add_worker("w2")
    made.disconnect(worker)
    made.connect(worker)
    made.sync()
    assert made.starts[ProcessRef("driver", driver_id, 2)] == 1 and made.driver(driver_id).worker_id == "w2"


def test_only_its_own_worker_can_report_the_result_of_a_lost_attempt() -> None:
    made, driver_id = started(supervise=True, cores=3)
    made.add_worker("w2", cores=1)
    lose(made)
    made.handle(events.ProcessChanged("w2", ProcessReport(ProcessRef("driver", driver_id, 1), "FINISHED", 3, 512, seq=1, exit_code=0)))
    assert made.driver(driver_id).state == "RELAUNCHING" and made.cluster.event_counters["stale_reports"] == 1


def test_worker_usage_is_recovered_before_registration_and_cleared_when_dead() -> None:
    made, _ = started()
    made.failover()
    assert made.cluster.workers["w1"].cores_used == 1
    made.pass_time(61)
    assert made.cluster.workers["w1"].cores_used == 0


def test_a_long_message_is_truncated() -> None:
    made, driver_id = started()
    report = ProcessReport(made.driver(driver_id).process_ref, "ERROR", 1, 512, seq=7, message="x" * 100_000)
    made.handle(events.ProcessChanged("w1", report))
    assert len(made.store["driver", driver_id]) < 5_000 and made.driver(driver_id).message.endswith("x...")


# --- order and history


def test_the_queue_keeps_its_order_across_failovers_and_each_driver_runs_once() -> None:
    made = CoreHarness()
    ids = [made.submit(a_driver(1 + number % 2)) for number in range(20)]
    for _ in range(20):
        made.failover()
        assert [driver.id for driver in made.cluster.waiting_drivers()] == ids
    worker = made.add_worker("w1", cores=1)
    begun = []
    for _ in range(10):
        made.sync()
        begun += [ref.owner for ref in worker.running]
        made.exit(worker, next(iter(worker.running)), 0)
    assert begun == ids[::2]  # the others need two cores
    made.sync()
    assert set(made.starts.values()) == {1}


def test_history_is_trimmed_a_tenth_at_a_time_and_survives() -> None:
    made = harness(retained_drivers=20)
    ids = []
    for _ in range(21):
        ids.append(made.submit())
        made.kill(ids[-1])
    assert list(made.cluster.completed_drivers) == ids[2:]
    made.failover()
    assert list(made.cluster.completed_drivers) == ids[2:]
    made.handle(events.ClearCompleted(1))
    assert not made.cluster.completed_drivers and not [key for key in made.store if key[0] == "driver"]


def test_history_is_in_completion_order_even_if_the_clock_changes() -> None:
    made = harness()
    first, second = made.submit(), made.submit()
    made.kill(second)
    made.time -= 500
    made.kill(first)
    made.failover()
    assert list(made.cluster.completed_drivers) == [second, first]


# --- workers that are not known


def test_an_unregistered_worker_is_asked_to_register() -> None:
    made, driver_id = started()
    lose(made)
    report = ProcessReport(made.driver(driver_id).process_ref, "FINISHED", 1, 512, seq=9)
    for event in (events.WorkerHeartbeat("w1"), events.ProcessChanged("w1", report), events.WorkerDecommissioned("w1")):
        outcome = made.handle(event)
        assert outcome.effects == (ReregisterWorker("w1", "already marked DEAD"),) and not outcome.writes
    assert made.handle(events.WorkerHeartbeat("x")).effects == (ReregisterWorker("x", "not registered with this leader"),)
    assert not made.handle(events.WorkerDisconnected("x")).effects


def test_an_idle_heartbeat_writes_nothing_and_keeps_a_worker() -> None:
    made = harness()
    made.add_worker("w1")
    for _ in range(30):
        made.time += 15
        outcome = made.handle(events.WorkerHeartbeat("w1"))
        assert (outcome.writes, outcome.effects, outcome.transitions) == ((), (), ())
        made.settle()
    assert made.cluster.workers["w1"].state == "ALIVE"


def test_a_silent_worker_is_dead_after_its_timeout_and_unlisted_later() -> None:
    made = harness(worker_timeout_s=10.0, dead_worker_persistence=2)
    made.add_worker("w1")
    assert made.cluster.next_deadline() == made.time + 10
    made.pass_time(9.9, heartbeats=False)
    assert made.cluster.workers["w1"].state == "ALIVE"
    made.pass_time(0.2, heartbeats=False)
    assert made.cluster.workers["w1"].state == "DEAD" and json.loads(made.store["worker", "w1"])["state"] == "DEAD"
    made.pass_time(19, heartbeats=False)
    assert "w1" in made.cluster.workers
    made.pass_time(2, heartbeats=False)
    assert "w1" not in made.cluster.workers and ("worker", "w1") not in made.store and made.cluster.next_deadline() is None


def test_a_worker_that_reconnects_in_time_keeps_its_drivers() -> None:
    made, driver_id = started()
    made.disconnect(made.workers["w1"])
    assert made.cluster.workers["w1"].state == "UNKNOWN" and not made.last.writes
    made.pass_time(50)
    made.connect(made.workers["w1"])
    assert made.last.writes == () and made.driver(driver_id).state == "RUNNING"
    made.pass_time(600)
    assert made.cluster.workers["w1"].state == "ALIVE"


def test_a_disconnected_worker_gets_no_new_work() -> None:
    made = harness()
    made.add_worker("w1")
    made.disconnect(made.workers["w1"])
    driver_id = made.submit()
    assert made.driver(driver_id).state == "SUBMITTED"
    assert "No worker is ALIVE (w1 UNKNOWN)." in made.cluster.explain_entity_state(driver_id)


@pytest.mark.parametrize("supervise", [True, False])
def test_another_worker_at_the_same_address(supervise: bool) -> None:
    made, driver_id = started(supervise=supervise)
    made.add_worker("w2", port=7000)
    assert made.refused == [RefuseWorker("w2", "Attempted to re-register worker at same address: host:7000, which is in use by w1")]
    assert "w2" not in made.cluster.workers
    made.disconnect(made.workers["w1"])
    made.connect(made.workers["w2"])
    made.sync()
    assert list(made.cluster.workers) == ["w2"] and ("worker", "w1") not in made.store
    driver = made.driver(driver_id)
    assert (driver.state, driver.worker_id, driver.attempt) == (("RUNNING", "w2", 2) if supervise else ("UNKNOWN", "w1", 1))


def test_a_worker_that_moved_keeps_its_work() -> None:
    made, driver_id = started()
    worker = made.workers["w1"]
    made.disconnect(worker)
    worker.info = type(worker.info)("w1", "other", 7999, 8, 9000)
    made.connect(worker)
    assert made.driver(driver_id).state == "RUNNING" and json.loads(made.store["worker", "w1"])["info"]["port"] == 7999
    made.add_worker("w2", port=7000)
    assert made.cluster.workers["w2"].state == "ALIVE"  # the old address is free


def test_a_worker_without_cores_is_rejected() -> None:
    made = harness()
    made.add_worker("w1", cores=0)
    assert made.refused and "at least 1 core" in made.refused[0].why


def test_a_decommissioned_worker_keeps_its_drivers_and_takes_no_more() -> None:
    made, driver_id = started()
    made.handle(events.WorkerDecommissioned("w1"))
    queued = made.submit()
    assert (made.driver(driver_id).state, made.driver(queued).state) == ("RUNNING", "SUBMITTED")
    assert json.loads(made.store["worker", "w1"])["state"] == "DECOMMISSIONED"
    made.exit(made.workers["w1"], made.driver(driver_id).process_ref, 0)
    made.sync()
    assert made.driver(driver_id).state == "FINISHED" and made.driver(queued).state == "SUBMITTED"


def test_drivers_on_a_worker_without_a_record() -> None:
    made = CoreHarness()
    made.add_worker("w1")
    ids = [made.submit(a_driver(supervise=supervise)) for supervise in (True, False)]
    del made.store["worker", "w1"]  # as if the record had been quarantined
    made.failover()
    made.pass_time(61)
    assert [made.driver(driver_id).state for driver_id in ids] == ["RELAUNCHING", "UNKNOWN"]


def test_undecodable_records_stay_in_the_store() -> None:
    made = CoreHarness()
    good = made.submit()
    made.store["driver", "bad"] = json.dumps({"id": "bad", "state": "GONE"})
    made.store["driver", "other"] = made.store["driver", good]
    made.store["tree", "x"] = "{}"
    made.store["meta", "forgotten-x"] = "{}"
    before = dict(made.store)
    made.failover()
    why = {(found.kind, found.id): found.why for found in made.cluster.unreadable_records}
    assert set(why) == {("driver", "bad"), ("driver", "other"), ("tree", "x"), ("meta", "forgotten-x")}
    assert "missing" in why["driver", "bad"] and "but is stored as 'other'" in why["driver", "other"]
    assert list(made.cluster.drivers) == [good] and made.store == before


def refuses(made: CoreHarness, worker_id: str, driver_id: str) -> None:
    """Let a worker report that it cannot start a driver because its disk is full."""
    ref = made.driver(driver_id).process_ref
    made.workers[worker_id].inbox.clear()
    made.handle(events.ProcessChanged(worker_id, ProcessReport(ref, "SUBMITTED", 1, 512, message="cannot write: No space left on device")))


@pytest.mark.parametrize("supervise", [False, True])
def test_a_driver_that_a_worker_cannot_start_is_requeued_and_runs_elsewhere(supervise: bool) -> None:
    made = harness(spread_out_drivers=False)
    full, other = made.add_worker("w1"), made.add_worker("w2")
    driver_id = made.submit(a_driver(supervise=supervise))
    first = made.driver(driver_id).worker_id
    refuses(made, first, driver_id)
    driver = made.driver(driver_id)
    assert driver.worker_id != first and driver.attempt == 2 and driver.state == "RUNNING"
    assert made.cluster.workers[first].cores_used == 0
    made.sync()
    assert sum(len(worker.running) for worker in (full, other)) == 1


def test_a_worker_that_cannot_start_drivers_is_excluded_and_retried() -> None:
    made = harness()
    made.add_worker("w1")
    driver_id = made.submit()
    refuses(made, "w1", driver_id)
    made.settle()
    assert made.driver(driver_id).state == "RELAUNCHING" and "No space left" in made.driver(driver_id).message
    due = made.time + 5
    made.wait(lambda: made.driver(driver_id).worker_id)
    assert made.time == due
    made.sync()
    assert made.driver(driver_id).state == "RUNNING" and made.driver(driver_id).attempt == 2


def test_an_unstartable_driver_with_a_pending_kill_is_killed() -> None:
    made = harness()
    made.add_worker("w1")
    driver_id = made.submit()
    made.kill(driver_id)
    refuses(made, "w1", driver_id)
    assert made.driver(driver_id).state == "KILLED"


def test_a_dead_worker_that_returns_gets_the_normal_timeout() -> None:
    """A DEAD worker's next check is far in the future. Registering again must move the check forward."""
    made = CoreHarness()
    worker = made.add_worker()
    for _ in range(2):
        made.disconnect(worker)
        made.pass_time(made.cluster.policy.worker_timeout_s + 1, heartbeats=False)
        assert made.cluster.workers["w1"].state == "DEAD"
        made.connect(worker)
        assert made.cluster.workers["w1"].state == "ALIVE"
