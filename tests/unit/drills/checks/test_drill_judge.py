"""Tests of the complete evaluation: checks, thresholds, allowances, medians and deliberately introduced defects."""

import json
from collections.abc import Mapping
from typing import Any

import pytest
from support.drills.drill_recordings import (
    BOUNDS,
    GONE,
    KILL,
    SILENT,
    STANDBY,
    Drill,
    all_noted,
    begin,
    healed,
    leads,
    next_one,
    noted,
    ran,
    step,
)

from ansible_collections.spark_ha.standalone.plugins.plugin_utils.drills.checks.evaluation import CHECKS, evaluate_drill, evaluate_medians
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.drills.checks.evidence import Check
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.drills.definitions import DRILLS, drill_thresholds
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.drills.drill import APACHE, KINDS
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.drills.records.recording import parse_recording
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.drills.thresholds import (
    BoundsError,
    Timeout,
    effective_thresholds,
    parse_threshold_overrides,
    parse_thresholds,
)
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.drills.thresholds import BoundsError as InModules

SETTINGS = {"session_s": 4.0, "worker_timeout_s": 15, "silence_timeout_s": 3}


def of(kind: str, name: str, variables: Mapping[str, Any] | None = None) -> dict[str, float | None]:
    """Return a drill's effective thresholds."""
    return effective_thresholds(drill_thresholds(DRILLS[name], kind), SETTINGS, variables or {})


# --- every drill ---


@pytest.mark.parametrize("kind", KINDS)
@pytest.mark.parametrize("name", sorted(DRILLS))
def test_no_drill_passes_without_data(name: str, kind: str) -> None:
    """This also verifies that each drill defines all thresholds that its checks use."""
    drill = Drill(DRILLS[name].checks, drill=name, kind=kind)
    drill.files = {}
    evaluated = evaluate_drill(drill.plan, parse_recording(drill.plan, {}), of(kind, name), DRILLS[name].allowed if kind == APACHE else {})
    assert len(evaluated.checks) == len(DRILLS[name].checks) and not evaluated.all_checks_passed
    assert [check.name for check in evaluated.checks if check.ok or check.allowed or not check.why] == []
    json.dumps(evaluated.as_dict())


def test_catalogue_and_checks_use_the_same_names() -> None:
    used = {name for drill in DRILLS.values() for name in drill.checks}
    assert used <= set(CHECKS) and set(CHECKS) - used == set()


def test_successful_drill_passes() -> None:
    checks = list(DRILLS["leader_kill"].checks)
    evaluated = Drill(checks).evaluate()
    assert [check for check in evaluated.checks if not check.ok] == [] and evaluated.all_checks_passed
    assert (evaluated.zero, evaluated.allowances) == (1020.0, ())
    assert not Drill([]).evaluate().all_checks_passed


def test_shell_checks_are_skipped_without_shells() -> None:
    evaluated = Drill(["watched", "shell_answers", "shell_sessions", "shell_answer"], shells=[]).evaluate()
    assert [check.name for check in evaluated.checks] == ["max_blindness_s"]


def test_unknown_check_or_threshold_raises_an_error() -> None:
    with pytest.raises(InModules, match="unknown checks: failovr"):
        Drill(["failovr"]).evaluate()
    drill = Drill(["failover"])
    del drill.bounds["max_failover_s"]
    with pytest.raises(InModules, match=r"no threshold 'max_failover_s' for the drill leader_kill.*definitions\.py"):
        drill.evaluate()


# --- Deliberate defects, each of which a specific check must detect ---


def failed(drill: Drill) -> set[str]:
    drill.plan["checks"] = list(DRILLS["leader_kill"].checks)
    return {check.name for check in drill.evaluate().checks if not check.ok}


def hung(expected: Mapping[str, Any]) -> Drill:
    """Return a leader that is paused from 20 to 30 s and then keeps giving this response."""
    drill = Drill(expect={"held": True}).observe(a=lambda at: leads() if at < KILL else SILENT if at < 30 else expected)
    return drill.have(steps=[begin(), step("fault", "hang-master-a", "a", KILL), step("undo", "hang-master-a", "a", 30.0), *healed("a")])


def test_detects_a_master_that_never_steps_down() -> None:
    drill = hung(leads())
    assert failed(drill) >= {"two_leaders", "old_leader_standby", "max_standby_back_s", "leader_changes"}
    assert drill.check("first_word_standby").value == "ALIVE"
    assert drill.evaluate().measured["two_leaders_s"] > 25


def test_detects_ineffective_fencing() -> None:
    """Without fencing, the dead leader's session must expire first."""
    slow = Drill().observe(b=lambda at: STANDBY if at < KILL + 4.5 else leads())
    assert "max_failover_s" in failed(slow)


def test_slow_recovery_passes_if_times_are_not_enforced() -> None:
    unjudged = of("sparkd", "leader_kill", {"drill_judge_times": "false"})
    slow, wrong = Drill().observe(b=lambda at: STANDBY if at < KILL + 4.5 else leads()), hung(leads())
    slow.bounds = wrong.bounds = unjudged
    assert failed(slow) == set()
    assert failed(wrong) >= {"two_leaders", "old_leader_standby", "leader_changes"}


def test_detects_fencing_of_the_leader_when_a_standby_dies() -> None:
    drill = Drill(victim="b", expect={"ends": "same", "changes": [0, 0]})
    drill.observe(a=lambda at: GONE if KILL <= at < 22 else leads(), b=lambda _at: leads())
    names = {name for name in DRILLS["standby_kill"].checks if not drill.check(name).ok}
    assert names >= {"one_leader", "latch_untouched", "leader_changes", "standby_back"}


def test_detects_executors_killed_by_a_failover() -> None:
    load = ran(lambda at: {"0": "b:1", "1": "c:1"} if at < 21 else {"0": "b:1"} if at < 24 else {"0": "b:1", "2": "c:2"})
    assert failed(Drill().have(load=load)) == {"executors_lost"}


def test_detects_a_submission_that_runs_twice() -> None:
    assert failed(Drill().have(ran_b=[*all_noted(), *noted("leader_kill-1-19", 21, pid=9)])) == {"submissions_twice"}


def test_detects_a_lost_submission() -> None:
    assert failed(Drill().have(ran_b=[text for text in all_noted() if '-19"' not in text])) == {"submissions_lost"}


def test_detects_a_failed_rollback() -> None:
    drill = Drill().have(steps=[begin(), step("fault", "kill-master-a", "a", KILL), *healed("a", b=[], c=["unit spark-ha-drill-x"])])
    drill.files["steps.jsonl"] += healed("c", c=["unit spark-ha-drill-x"])
    assert failed(drill) == {"left_behind"} and "c: unit spark-ha-drill-x" in drill.check("left_behind").why


# --- Thresholds ---


def test_thresholds_are_numbers_or_none() -> None:
    assert parse_thresholds({"max_a": "3", "max_b": 2.5, "max_c": None, "max_d": "none", "max_e": 0}) == {
        "max_a": 3.0,
        "max_b": 2.5,
        "max_c": None,
        "max_d": None,
        "max_e": 0.0,
    }
    for wrong in ("", "soon", "nan", "inf", "-1", True, [3], {"a": 1}):
        with pytest.raises(
            BoundsError, match=r"drill_max_failover_s is .* not a valid threshold; give seconds, for example -e drill_max_failover_s=5"
        ):
            parse_thresholds({"max_failover_s": wrong})


def test_variable_overrides_a_threshold() -> None:
    assert of("sparkd", "leader_kill")["max_failover_s"] == 2
    mine = of("sparkd", "leader_kill", {"drill_max_failover_s": "3", "drill_name": "x"})
    assert mine["max_failover_s"] == 3 and mine["max_standby_back_s"] == 15
    with pytest.raises(BoundsError, match="drill_max_failover_s is 'x'"):
        parse_threshold_overrides(BOUNDS, {"drill_max_failover_s": "x"})
    with pytest.raises(
        BoundsError, match=r"drill_max_failovr_s is '3', but there is no such threshold; valid names: .*drill_max_failover_s"
    ):
        parse_threshold_overrides(BOUNDS, {"drill_max_failovr_s": "3"})
    assert parse_threshold_overrides(BOUNDS, {"drill_max_failover_s": 3}) == {"max_failover_s": 3.0}


def test_measurement_without_a_threshold_is_reported() -> None:
    unlimited = of("apache", "leader_power_cut_both", {"drill_max_failover_s": "none"})
    drill = Drill(["failover"]).bound(max_failover_s=unlimited["max_failover_s"])
    check = drill.evaluate().checks[0]
    assert (check.ok, check.bound, check.value) == (True, None, pytest.approx(0.66, abs=0.001))
    # The measurement is still required.
    assert not Drill(["failover"]).bound(max_failover_s=None).observe(b=lambda _at: STANDBY).evaluate().all_checks_passed


@pytest.mark.parametrize(
    ("kind", "drill", "promised"),
    [
        ("sparkd", "leader_kill", {"max_failover_s": 2, "max_median_failover_s": 0.8, "max_first_submission_s": 2}),
        ("sparkd", "leader_and_worker_loss", {"max_failover_s": 2, "max_median_failover_s": 0.8}),
        ("sparkd", "leader_stop", {"max_failover_s": 0.5}),
        *(
            ("sparkd", name, {"max_failover_s": 6})
            for name in ("leader_power_cut", "leader_partition", "leader_partition_server", "leader_hang")
        ),
        ("apache", "leader_kill", {"max_failover_s": 5, "max_median_failover_s": 4}),
        ("apache", "leader_stop", {"max_failover_s": 2}),
        ("apache", "handover", {"max_failover_s": 2}),
        # With a 6 s session timeout, the threshold is 9 s.
        ("apache", "leader_power_cut", {"max_median_failover_s": SETTINGS["session_s"] + 3}),
        ("apache", "leader_and_worker_loss", {"max_failover_s": 15}),
    ],
)
def test_documented_thresholds(kind: str, drill: str, promised: dict[str, float | None]) -> None:
    found = of(kind, drill)
    assert {name: found[name] for name in promised} == promised


@pytest.mark.parametrize(
    ("kind", "settings", "expected"),
    [
        ("sparkd", {"session_s": 1.5, "zookeeper_sync_s": 1.5}, (6, None, 8, 7)),
        ("sparkd", {"session_s": 4, "zookeeper_sync_s": 10}, (17, None, 19, 18)),
        ("apache", {"session_s": 6, "zookeeper_sync_s": 5}, (18, 15, 48, 22)),
        # A plan from an earlier release has no sync timeout, so the role's default of 5 s applies.
        ("sparkd", {"session_s": 4}, (12, None, 14, 13)),
    ],
)
def test_power_cut_of_both_leaders_has_thresholds_from_the_timeouts(
    kind: str, settings: dict[str, float], expected: tuple[float | None, ...]
) -> None:
    found = effective_thresholds(drill_thresholds(DRILLS["leader_power_cut_both"], kind), SETTINGS | settings, {})
    assert tuple(found[f"max_{name}_s"] for name in ("failover", "median_failover", "first_submission", "workers_back")) == expected


def test_zookeeper_server_loss_expects_no_leader_change() -> None:
    for name in ("zookeeper_follower_loss", "zookeeper_leader_loss"):
        assert DRILLS[name].changes == (0, 0) and "leader_changes" in DRILLS[name].checks


def test_every_drill_has_all_thresholds() -> None:
    assert all(set(drill_thresholds(drill, kind)) == set(BOUNDS) for drill in DRILLS.values() for kind in KINDS)
    assert (str(Timeout(2, sessions=1)), str(Timeout(45, worker_timeouts=3)), str(Timeout(0, sessions=1))) == (
        "session + 2",
        "3 * worker timeout + 45",
        "session",
    )
    assert (str(Timeout(2, silence_timeouts=1)), Timeout(2, silence_timeouts=1).to_seconds(SETTINGS)) == ("silence timeout + 2", 5.0)


# --- allowances ---


def test_allowances_refer_to_known_weaknesses() -> None:
    names = {CHECKS[name](Drill().facts()).name for name in CHECKS}
    given = {check for drill in DRILLS.values() for check in drill.allowed}
    assert given == {"two_leaders", "first_word_standby", "states_wrong", "submissions_lost", "queued_kept", "supervised_attempts"}
    assert given <= names
    two = {drill.name for drill in DRILLS.values() if "two_leaders" in drill.allowed}
    assert two == {"leader_hang", "leader_partition", "leader_partition_server"}
    assert not {check for check in given if check.startswith("max_")}


def test_known_weakness_is_reported_but_does_not_fail() -> None:
    drill = hung(leads())
    drill.plan["checks"] = ["one_leader", "failover"]
    assert not drill.evaluate().all_checks_passed
    drill.allowances = {"two_leaders": "known", "queued_kept": "known"}
    evaluated = drill.evaluate()
    assert evaluated.all_checks_passed and [(check.name, check.ok, check.allowed) for check in evaluated.checks] == [
        ("two_leaders", False, True),
        ("max_failover_s", True, False),
    ]
    assert evaluated.allowances == ({"check": "two_leaders", "why": "known"},)
    # An allowance does not excuse missing data.
    drill.files = {}
    assert not any(check.allowed for check in drill.evaluate().checks)


# --- several runs ---


def reported(*values: float | None, bound: float | None = 0.8) -> list[dict[str, Any]]:
    checks = [Check("max_failover_s", "without a leader", value, 2.0, "s", value is not None) for value in values]
    return [{"checks": [check.__dict__], "bounds": {"max_failover_s": 2.0, "max_median_failover_s": bound}} for check in checks]


@pytest.mark.parametrize(
    ("values", "median", "good"),
    [((0.5, 0.7, 1.9), 0.7, True), ((0.9, 0.7, 1.9), 0.9, False), ((0.5, 0.7, None), None, False), ((0.7, 0.9, 0.8, 0.8), 0.8, True)],
)
def test_the_median_of_several_runs(values: tuple[float | None, ...], median: float | None, good: bool) -> None:
    (check,) = evaluate_medians(reported(*values))
    assert (check.name, check.value, check.bound, check.ok) == ("max_median_failover_s", median, 0.8, good)
    assert check.text == f"without a leader, median of {len(values)} runs" and check.ok == (check.why == "")


def test_medians_need_enough_runs_and_a_threshold() -> None:
    assert evaluate_medians(reported(1.9, 1.9)) == [] and evaluate_medians([]) == []
    assert evaluate_medians(reported(1.9, 1.9, 1.9, bound=None)) == []
    assert evaluate_medians(reported(1.9, 1.9, 1.9), {"max_median_other_s": 1}) == []
    assert [check.ok for check in evaluate_medians(reported(1.9, 1.9, 1.9, bound=None), {"max_median_failover_s": "1"})] == [False]
    with pytest.raises(InModules):
        evaluate_medians(reported(1, 1, 1), {"max_median_failover_s": "x"})


# --- Timeline ---


def test_timeline_lists_events_in_order() -> None:
    drill = Drill().have(steps=[begin(), step("fault", "kill-a", "a", KILL), step("wait", "leads", "", 20.7, what="leads"), *healed("a")])
    events = [(event["at_s"], event["where"], event["event"], event["kind"]) for event in drill.evaluate().timeline]
    assert (0.0, "a", "fault kill-a", "fault") in events and (0.01, "a", "no response", "master") in events
    assert (0.61, "b", "ALIVE", "master") in events and (5.01, "a", "STANDBY", "master") in events
    assert (26.0, None, "a new application is started", "application") in events
    assert [event[0] for event in events] == sorted(event[0] for event in events)


def test_timeline_lists_failures() -> None:
    drill = Drill().have(
        load=ran(error="lost"), steps=[begin(), step("fault", "x", "a", KILL), step("wait", "w", "", 30.0, ok=False, error="late")]
    )
    reported_there = {(event["kind"], event["event"]) for event in drill.evaluate().timeline}
    assert {("job", "job failed: lost"), ("step", "wait w: late")} <= reported_there
    assert ("workers", "1 workers alive") in {
        (event["kind"], event["event"])
        for event in Drill().observe(b=lambda at: {**next_one(at), **({"alive_workers": 1} if at > 40 else {})}).evaluate().timeline
    }


def test_series_are_seconds_since_the_fault() -> None:
    drill = hung(STANDBY).observe({"z": lambda at: None if 30 < at < 31 else "leader"}, a=lambda at: leads() if at < KILL else STANDBY)
    drill.plan["servers"] = ["z"]
    evaluated = drill.evaluate()
    series = evaluated.series
    assert (series["begin_s"], series["faults"]) == (-20.0, [[0.0, 10.0, "hang-master-a"]])
    assert series["masters"]["b"] == [[-20.0, 0.61, "STANDBY"], [0.61, 39.76, "ALIVE"]]
    assert [output for _, _, output in series["servers"]["z"]] == ["leader", None, "leader"]
    assert series["leaderless"] == [[-0.05, 0.61]]
    assert series["jobs"][0] == [-15.9, -15.0, True] and series["submissions"][0][2:] == [True, "leader_kill-1-10"]
    assert series["workers_alive"] == [[-19.99, 2]] and len(series["shells"]["option"]) == 28
    assert evaluated.faults[0]["healed_at_s"] == 10.0 and evaluated.faults[0]["pid"] == 42


def test_report_includes_measurements() -> None:
    measured = Drill().evaluate().measured
    assert (measured["old_leader"], measured["new_leader"], measured["leaders"]) == ("a", "b", ["a", "b"])
    assert (measured["submissions"], measured["acknowledged"], measured["ran_unacknowledged"]) == (37, 37, 0)
    assert measured["without_leader_s"] == pytest.approx(0.66, abs=0.001) and measured["shell_answers"] == 56
    assert measured["cpu_short"] is None, "where Linux does not count it"
    busy = Drill().have(steps=[begin(), step("fault", "kill-master-a", "a", KILL), step("wait", "leads", "", 40.0), *healed("a")])
    busy.files["observer.jsonl"] += [json.dumps({"kind": "pressure", "at": at, "waited_s": 0.75 * max(0, at - KILL)}) for at in range(55)]
    assert busy.evaluate().measured["cpu_short"] == pytest.approx(0.75, abs=0.1)
    empty = Drill(shells=[])
    empty.files = {}
    assert empty.evaluate().measured["without_leader_s"] is None and "submissions" not in empty.evaluate().measured
