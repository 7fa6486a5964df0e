"""Tests of the checks for jobs, spark-shells, executors, workers and resource usage."""

import json
from collections.abc import Mapping
from typing import Any

import pytest
from support.drills.drill_recordings import (
    APPS,
    GONE,
    KILL,
    LEADS,
    STANDBY,
    Drill,
    Responder,
    begin,
    healed,
    killed,
    leads,
    next_one,
    ok,
    ran,
    step,
    typed,
    value,
)

NAMES = (
    *("jobs_failed", "running_goes_on", "job_stall", "executors_lost", "shell_answers", "shell_sessions", "shell_answer", "newcomer"),
    *("newcomer_refused", "workers_back", "workers_same", "cores_same", "memory_same"),
)


@pytest.mark.parametrize("name", NAMES)
def test_checks_fail_without_data(name: str) -> None:
    empty = Drill()
    empty.files = {}
    assert not ok(empty, name) and empty.check(name).value in (None, 2), name


# --- jobs ---


def test_failed_or_missing_jobs_fail() -> None:
    assert ok(Drill(), "jobs_failed") and Drill().check("jobs_failed").text == "jobs failed of 51"
    assert "the first: lost" in Drill().have(load=ran(error="lost")).check("jobs_failed").why
    assert value(Drill().have(load=ran(until=19)), "jobs_failed") is None
    assert value(Drill().have(load=ran(since=30)), "jobs_failed") is None


def test_jobs_of_an_earlier_drill_do_not_count() -> None:
    """The file of a shared test load also contains jobs from earlier drills."""
    drill = Drill().have(load=ran(error="lost", begin=-5.0, end=-4.0))
    assert ok(drill, "jobs_failed")
    drill.files["steps.jsonl"][0] = begin("begin", 3.0)
    drill.files["load.jsonl"] = ran(error="lost", begin=2.9, end=4.0)
    assert ok(drill, "jobs_failed")
    drill.files["load.jsonl"] = ran(error="lost", begin=3.1, end=4.0)
    assert not ok(drill, "jobs_failed")


def test_longest_job_stall_is_measured() -> None:
    assert value(Drill(), "job_stall") == pytest.approx(1.0)
    assert not ok(Drill().have(load=ran(until=30)), "job_stall")
    assert value(Drill().have(load=ran(until=19)).bound(max_job_stall_s=60), "job_stall") == pytest.approx(34.0)
    # Stopping the load after the new work has finished does not count as a stall.
    assert ok(Drill().have(load=ran(until=51)).bound(max_job_stall_s=4), "job_stall")


def no_recovery(**files: Any) -> Drill:
    drill = Drill(masters=["a"], workers=["b", "c"], expect={"ends": "nobody", "changes": [0, 0], "held": True})
    drill.observe(a=lambda at: leads() if at < KILL else GONE, b=lambda _at: GONE)
    return drill.have(**files)


def test_jobs_continue_without_a_master() -> None:
    drill = no_recovery()
    assert ok(drill, "running_goes_on") and "of 35" in drill.check("running_goes_on").text
    assert not ok(no_recovery(load=ran(error="lost")), "running_goes_on")
    assert value(no_recovery(load=ran(until=22)), "running_goes_on") is None
    # A normal failover is too short to show that jobs run without a leader.
    assert value(Drill(), "running_goes_on") is None


# --- a new application ---


def test_new_application_must_register_and_run_a_job() -> None:
    assert value(Drill(), "newcomer") == 6.5
    assert not ok(Drill().bound(max_new_application_s=6), "newcomer")
    assert "its job failed: lost" in Drill().have(newcomer=ran(error="lost")).check("newcomer").why
    assert "not accepted" in Drill().have(newcomer=[begin()]).check("newcomer").why


def test_a_new_application_finds_no_master() -> None:
    assert ok(no_recovery(newcomer=[begin("begin", 30.0)]), "newcomer_refused")
    accepted = no_recovery(newcomer=[begin("begin", 30.0), *ran(since=40, until=42)[1:]])
    assert value(accepted, "newcomer_refused") == 2 and "accepted as app-1" in accepted.check("newcomer_refused").why
    registered = no_recovery(newcomer=[begin("begin", 30.0), ran()[1]])
    assert value(registered, "newcomer_refused") == 1
    assert value(no_recovery(newcomer=None), "newcomer_refused") is None
    # The application started while there was a master, so its failure proves nothing about the outage.
    assert value(Drill().have(newcomer=[begin("begin", 30.0)]), "newcomer_refused") is None


# --- shells ---


@pytest.mark.parametrize(
    ("changes", "expected", "why"),
    [
        ({"ok": False, "error": "silent for 120 s"}, {"shell_answers", "shell_sessions", "shell_answer"}, "silent for"),
        ({"session": "t"}, {"shell_sessions"}, "the session or application changed"),
        ({"app": "app-3"}, {"shell_sessions"}, "the session or application changed"),
        ({"executors": ["c:9"]}, {"shell_sessions"}, "b:2 were lost"),
    ],
)
def test_shell_failures_are_detected(changes: dict[str, Any], expected: set[str], why: str) -> None:
    drill = Drill().have(shell_environment=typed(**changes))
    names = ("shell_answers", "shell_sessions", "shell_answer")
    assert {name for name in names if not ok(drill, name)} == expected
    assert any(why in drill.check(name).why for name in names)


def test_surviving_shells_pass() -> None:
    drill = Drill()
    assert ok(drill, "shell_answers") and ok(drill, "shell_sessions")
    assert value(drill, "shell_answer") == pytest.approx(1.5)


def test_shell_not_registered_with_the_cluster_fails() -> None:
    """A spark-shell without a master URL runs in local mode and would survive any fault."""
    local = [line.replace("app-2", "local-1") for line in typed()]
    assert "not registered with this cluster" in Drill().have(shell_option=local).check("shell_sessions").why


def test_shell_whose_application_is_removed_later_fails() -> None:
    """The shell responds once after the fault. Its next command then hangs, so no failure is recorded."""
    drill = Drill().observe(b=lambda at: STANDBY if at < LEADS else leads() if at < LEADS + 5 else leads(apps=["app-1"]))
    assert "the leader had removed app-2 by the end" in drill.check("shell_sessions").why


def test_master_restart_during_cleanup_does_not_lose_a_session() -> None:
    """After the cleanup of no_recovery, the restarted master lists no applications."""
    drill = no_recovery(newcomer=[begin("begin", 30.0)], new_submission=None)
    back = drill.facts().activity_end_time
    drill.observe(a=lambda at: leads() if at < KILL else GONE if at < back else leads(apps=[]), b=lambda _at: GONE)
    assert drill.facts().select_leader_samples(since=back), "it is seen to be back"
    assert ok(drill, "shell_sessions")


def test_unexpected_shell_exit_fails() -> None:
    ended = [*typed(), '{"kind": "lost", "error": "it ended with 1"}']
    assert "it ended with 1" in Drill().have(shell_option=ended).check("shell_answers").why


def test_shells_lose_executors_only_where_workers_are_lost() -> None:
    lost = typed(executors=["c:9"])
    assert ok(Drill(expect={"lost_on": ["b"]}).have(shell_option=lost), "shell_sessions")
    assert not ok(Drill(expect={"lost_on": ["c"]}).have(shell_option=lost), "shell_sessions")


# --- executors ---


def test_executors_must_survive() -> None:
    assert ok(Drill(), "executors_lost")
    found = Drill().have(load=ran(lambda at: {"0": "b:1", "1" if at < 25 else "2": "c:1"})).check("executors_lost")
    assert (found.value, found.why) == (1, "lost: 1 on c:1")
    # A lost executor counts even if it is listed again at the end.
    assert not ok(Drill().have(load=ran(lambda at: {"0": "b:1", **({} if 30 < at < 32 else {"1": "c:1"})})), "executors_lost")
    assert value(Drill().have(load=ran(lambda _at: {})), "executors_lost") is None


@pytest.mark.parametrize("place", ["c:1", "10.0.0.3:1"])
def test_executors_on_hosts_that_are_lost_are_not_counted(place: str) -> None:
    load = ran(lambda at: {"0": "b:1", "1" if at < 25 else "2": place if at < 25 else "b:3"})
    found = Drill(expect={"lost_on": ["c"]}).have(load=load).check("executors_lost")
    assert (found.value, found.text) == (0, "executors lost of 1 on surviving hosts")
    assert not ok(Drill(expect={"lost_on": ["b"]}).have(load=load), "executors_lost")
    assert "no executor ran" in Drill(expect={"lost_on": ["b", "c"]}).have(load=load).check("executors_lost").why


def test_affected_worker_must_have_had_an_executor() -> None:
    drill = Drill().have(steps=[begin(), step("fault", "restart-worker-c", "c", KILL), *healed("c")])
    assert ok(drill, "executors_lost")
    elsewhere = drill.have(load=ran(lambda _at: {"0": "b:1", "1": "b:2"})).check("executors_lost")
    assert (elsewhere.value, elsewhere.why) == (None, "no executor ran on the affected worker c")


# --- workers ---


@pytest.mark.parametrize(
    ("b", "good"),
    [
        (next_one, True),
        (lambda at: STANDBY if at < LEADS else leads(alive_workers=1), False),
        (lambda at: STANDBY if at < LEADS else leads(alive_workers=1 if at > 50 else 2), False),
        (lambda at: STANDBY if at < LEADS else leads(alive_workers=1 if at < 24 else 2), False),
        (lambda at: STANDBY if at < LEADS else leads(alive_workers=1 if at < 22 else 2), True),
        # A worker disappears again after all were listed, so the recovery ends only when it returns.
        (lambda at: STANDBY if at < LEADS else leads(alive_workers=1 if 30 < at < 31 else 2), False),
    ],
)
def test_all_workers_are_back(b: Responder, good: bool) -> None:
    assert ok(Drill().observe(b=b), "workers_back") == good


def test_old_leader_samples_do_not_count_as_worker_recovery() -> None:
    assert value(Drill(), "workers_back") == pytest.approx(0.66, abs=0.001)


def worker_lost(back: float, **expect: Any) -> Drill:
    """Return a recording with a worker that is killed at 20 s, removed at 25 s, started at 40 s and registered at `back`."""
    expected = {"ends": "same", "changes": [0, 0], "held": True, "lost_on": ["c"], **expect}
    drill = Drill(group="workers", expect=expected)
    fault = step("fault", "down-worker-c", "c", KILL)
    drill.have(steps=[begin(), fault, step("undo", "down-worker-c", "c", 40.0), *healed("a", "b", "c")])
    return drill.observe(a=lambda at: leads(alive_workers=1 if 25 <= at < back else 2), b=lambda _at: STANDBY)


def test_worker_recovery_is_timed_from_its_restart() -> None:
    assert value(worker_lost(42.0), "workers_back") == pytest.approx(2.01, abs=0.001)
    assert not ok(worker_lost(44.0), "workers_back")


def test_unaffected_workers_stay_listed() -> None:
    assert ok(worker_lost(42.0), "workers_same")
    found = worker_lost(42.0, lost_on=[]).check("workers_same")
    assert (found.value, found.ok) == (1, False) and "a listed 1 5.0 s after the fault" in found.why
    # A new leader may confirm its workers gradually during the grace period.
    slow: Responder = lambda at: STANDBY if at < LEADS else leads(alive_workers=0 if at < 23 else 2)  # noqa: E731
    assert ok(Drill().observe(b=slow), "workers_same")
    assert not ok(Drill().observe(b=slow).bound(max_workers_back_s=1.0), "workers_same")


# --- Resource usage ---


def test_resource_usage_must_match_the_start() -> None:
    assert ok(Drill(), "cores_same") and value(Drill(), "cores_same") == 3 and value(Drill(), "memory_same") == 1536
    held: Responder = lambda at: STANDBY if at < LEADS else leads(cores_used=4)  # noqa: E731
    assert Drill().observe(b=held).check("cores_same").why == "4, 3 expected"
    less: Responder = lambda at: STANDBY if at < LEADS else leads(memory_used_mb=-512)  # noqa: E731
    assert not ok(Drill().observe(b=less), "memory_same")


def loaded(at: float, a: Mapping[str, Any]) -> Mapping[str, Any]:
    """Return a leader's responses with a driver that uses one core and 64 MiB from 10 to 48 s."""
    if a.get("status") != "ALIVE" or not 10 < at < 48:
        return a
    return {**a, "drivers": 1, "cores_used": a["cores_used"] + 1, "memory_used_mb": a["memory_used_mb"] + 64}


def test_samples_with_active_drivers_are_not_compared() -> None:
    drill = Drill().observe(a=lambda at: loaded(at, killed(at)), b=lambda at: loaded(at, next_one(at)))
    assert ok(drill, "cores_same") and ok(drill, "memory_same")
    stays = Drill().observe(b=lambda at: {**next_one(at), **({"drivers": 1, "cores_used": 4} if at > 40 else {})})
    assert "1 drivers were still active at the end" in stays.check("cores_same").why


def test_usage_by_other_workloads_is_allowed_outside_the_lab() -> None:
    held: Responder = lambda at: STANDBY if at < LEADS else leads(cores_used=4, apps=["app-1", "app-2", "app-9"])  # noqa: E731
    used = Drill().observe(b=held)
    assert not used.evaluate().all_checks_passed, "in the lab nobody else is at work"
    used.plan["lab"] = False
    found = used.check("cores_same")
    assert found.allowed and "other workloads were running: app-9" in found.why
    leaked = Drill().observe(b=lambda at: STANDBY if at < LEADS else leads(cores_used=4))
    leaked.plan["lab"] = False
    assert not leaked.check("cores_same").allowed, "nobody else was there"
    counted = {"kind": "counting", "session": "s", "app": "app-9"}
    own = Drill().observe(b=held)
    own.plan["lab"] = False
    own.files["wordcount.jsonl"] = [json.dumps(counted), json.dumps({"kind": "progress", "done": 1, "at": 20.0})]
    assert not own.check("cores_same").allowed, "the drill's own word count"
    leaked.before["drivers"] = [{"id": "driver-1", "state": "RUNNING"}]
    assert leaked.check("cores_same").allowed


def test_stopped_load_is_compared_with_the_initial_status() -> None:
    def ended(at: float) -> Mapping[str, Any]:
        return STANDBY if at < LEADS else leads() if at < 55 else leads(apps=[], cores_used=0, memory_used_mb=0)

    assert value(Drill().observe(b=ended), "cores_same") == 0 and ok(Drill().observe(b=ended), "memory_same")
    assert not ok(Drill().observe(b=lambda at: {**ended(at), "cores_used": 1} if at > 55 else ended(at)), "cores_same")
    others = Drill()
    others.before = {"apps": [{"id": "app-9"}], "cores_used": 2, "memory_used_mb": 512, "drivers": []}
    assert (
        value(others.observe(b=lambda at: {**ended(at), "apps": ["app-9"], "cores_used": 2} if at > 55 else ended(at)), "cores_same") == 2
    )


def test_different_applications_cannot_be_compared() -> None:
    found = Drill().observe(b=lambda at: STANDBY if at < LEADS else leads(apps=[*APPS, "app-3"])).check("cores_same")
    assert not found.ok and "had the same applications" in found.why
    stayed = Drill().observe(b=lambda at: next_one(at) if at < 35 else leads(apps=["app-3"])).check("cores_same")
    assert not stayed.ok and "different applications" in stayed.why


def test_lost_tasks_restart_in_time() -> None:
    def after(*again: tuple[str, float]) -> Drill:
        return worker_lost(42.0).have(load=ran(ok=True, error=None, begun_again=[{"host": host, "at": at} for host, at in again]))

    assert value(after(("10.0.0.3", 23.5), ("c", 24.25)), "lost_tasks") == 4.25 and ok(after(("c", 24.25)), "lost_tasks")
    assert not ok(after(("c", 23.5), ("c", 25.5)), "lost_tasks"), "the last one counts"
    assert value(after(("b", 21.0), ("c", 19.0)), "lost_tasks") is None, "on another host, and before the fault"


def test_executors_must_move_before_the_worker_returns() -> None:
    def after(**executors: str) -> Drill:
        return worker_lost(42.0).have(load=ran(lambda at: {"0": "b:1", **({"1": "c:1"} if at < 26 else executors)}))

    assert ok(after(**{"2": "b:2"}), "work_moved") and value(after(**{"2": "b:2"}), "work_moved") == 2
    assert not ok(after(), "work_moved"), "its executors were not replaced"
    assert not ok(after(**{"1": "c:1", "2": "b:2"}), "work_moved"), "they are still listed where nothing is"
    assert "on the lost host" in after(**{"1": "c:1"}).check("work_moved").why
    never = after(**{"2": "b:2"}).observe(a=lambda _at: leads(), b=lambda _at: STANDBY)
    assert "always listed" in never.check("work_moved").why
    assert not ok(Drill(), "work_moved"), "no worker was away"


def test_worker_recovery_ignores_master_faults() -> None:
    """Neither the kill nor the later restart of a master on the same host affects the worker's recovery time."""
    drill = worker_lost(44.0, lost_on=["a", "c"])
    late = [step("fault", "down-master-a", "a", KILL), step("undo", "down-master-a", "a", 50.0)]
    drill.files["steps.jsonl"] += late
    assert value(drill, "workers_back") == pytest.approx(4.01, abs=0.001)
    assert [cut.host for cut in drill.facts().worker_interruptions] == ["c"]


def test_site_run_counts_as_an_interruption() -> None:
    """Moving the master restarts the Apache workers, which kills their work although no fault targets them."""
    drill = Drill(group="recovery", expect={"ends": "other", "lost_on": ["b", "c"]})
    steps = [step("fault", "down-master-a", "a", KILL), step("site", "", "", 22.0, took=28.0, before=0.0)]
    drill.have(steps=[begin(), *steps, *healed("a", "b", "c")])
    cuts = [(cut.host, cut.begin, cut.end) for cut in drill.facts().worker_interruptions]
    assert cuts == [("b", 1022.0, 1050.0), ("c", 1022.0, 1050.0)]


def test_worker_recovery_is_timed_from_the_only_masters_restart() -> None:
    """The drill keeps the master down from 20 to 26 s, which must not count against the workers."""
    drill = Drill(group="recovery", expect={"ends": "same", "changes": [0, 0], "workers": 2})
    steps = [step("fault", "stop-master-a", "a", KILL), step("undo", "stop-master-a", "a", 26.0)]
    drill.have(steps=[begin(), *steps, *healed("a", "b", "c")])
    drill.observe(a=lambda at: leads() if at < KILL or at >= 28 else leads(alive_workers=0) if at >= 27 else GONE, b=lambda _at: STANDBY)
    assert value(drill, "workers_back") == pytest.approx(2.01, abs=0.02)
