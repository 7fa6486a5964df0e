"""Tests of the timing and targeting of soak faults, and of the soak report."""

import json
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
from support.drills.drill_observations import WALL, acted, lines, noted, state
from support.drills.drill_scenes import ADDRESSES, SETTINGS

from ansible_collections.spark_ha.standalone.plugins.action import drill_judge, drill_soak
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.drills import soak
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.drills.reports import document as reports
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.drills.reports import text as texts
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.drills.soak import checks as soak_checks
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.drills.soak.fault_sequence import Turn

TURN = Turn(1, 30.0, "worker_kill", 7.5, 1)
TURNS = (Turn(1, 18.0, "leader_kill", 5.0, 0), Turn(2, 29.0, "worker_kill", 3.5, 0))
PLAN: dict[str, Any] = {
    "drill": "soak",
    "kind": "sparkd",
    "victim": "a",
    "seat": "c",
    "masters": ["a", "b"],
    "workers": ["b", "c"],
    "servers": ["a", "b", "c"],
    "key": "k-",
}
EXISTS = soak_checks.Capacity(workers=2, cores=8, memory_mb=4096)


def cluster() -> soak.Cluster:
    return soak.cluster_from_plan(
        PLAN, {"recovery_mode": "ZOOKEEPER"}, {"about": {"lab": True}, "addresses": ADDRESSES, "settings": SETTINGS}
    )


def test_turn_waits_until_due_unless_the_soak_has_ended() -> None:
    assert soak.seconds_until_fault(TURN, 1000.0, 10.0, 1010.0) == 20.0
    assert soak.seconds_until_fault(TURN, 1000.0, 10.0, 1100.0) == 0.0, "a recovery took longer"
    assert soak.seconds_until_fault(TURN, 1000.0, 10.0, 1600.0) is None


def test_steps_use_the_current_cluster_state() -> None:
    now = soak.build_scene(cluster(), "b", ["a"], {"a": "follower", "b": "leader", "c": None})
    assert (now.leader, now.standbys, now.ensemble_leader, now.seat) == ("b", ("a",), "b", "c")
    steps, lost_on = soak.fault_steps_and_lost_hosts(now, TURN)
    faults = [step for step in steps if step["do"] == "fault"]
    assert [fault["host"] for fault in faults] == lost_on == ["c"]
    assert next(step["seconds"] for step in steps if step["do"] == "pause") == 7.5
    killed, lost_on = soak.fault_steps_and_lost_hosts(now, Turn(2, 60.0, "leader_kill", 5.0, 0))
    assert ([step["host"] for step in killed if step["do"] == "fault"], lost_on) == (["b"], [])
    assert json.loads(json.dumps(steps)) == steps


# --- the report


def taken(do: str, name: str, host: str, begin: float, end: float) -> dict[str, Any]:
    return {
        "kind": "step",
        "do": do,
        "name": name,
        "host": host,
        "what": f"{do} of {name}",
        "begin": begin,
        "end": end,
        "ok": True,
        "at": WALL + begin,
    }


def files(**more: Any) -> dict[str, Any]:
    """Return a successful 40 s soak, with a leader change at 20 s and a worker down from 30.5 to 34 s."""
    steps = [
        taken("fault", "kill-master-a", "a", 20.0, 20.1),
        taken("fault", "down-worker-b", "b", 30.5, 30.6),
        taken("undo", "down-worker-b", "b", 34.0, 34.2),
        *({"kind": "healed", "host": host, "left": []} for host in ("a", "b", "c")),
    ]
    begin = {"kind": "begin", "monotonic": 0.0, "wall": WALL, "host": "c"}
    submitted = [
        {"kind": "submission", "key": f"k-{number}", "begin": float(number), "end": number + 0.3, "driver": f"d-{number}", "error": None}
        for number in range(1, 36)
    ]
    job = {"kind": "job", "ok": True, "error": None, "executors": {"0": "c:1"}}
    ran = {"b": [line for number in range(1, 36, 2) for line in noted(number, "b", end=number not in (29, 31))]}
    ran["c"] = [line for number in range(2, 36, 2) for line in noted(number, "c")]
    output = [line for number in range(1, 36) for line in state(number, "FAILED" if number in (29, 31) else "FINISHED")]
    return {
        "observer.jsonl": lines(),
        "steps.jsonl": [json.dumps(line) for line in [begin, *steps]],
        "submissions.jsonl": map(json.dumps, submitted),
        "load.jsonl": [json.dumps({**job, "begin": number, "end": number + 0.5}) for number in range(39)],
        "ran-b.jsonl": ran["b"],
        "ran-c.jsonl": ran["c"],
        "states.jsonl": output,
        **more,
    }


def turns(**more: Any) -> list[dict[str, Any]]:
    """Return the turn records of the two faults."""
    listed = [json.loads(line) for line in files()["steps.jsonl"]][1:4]
    first = soak.scheduled_fault_record(TURNS[0].as_dict(), listed[:1], "", "", [])
    return [first, {**soak.scheduled_fault_record(TURNS[1].as_dict(), listed[1:], "", "", ["b"]), **more}]


def evaluated(recorded: dict[str, Any] | None = None, listed: list[dict[str, Any]] | None = None, kind: str = "sparkd") -> dict[str, Any]:
    plan = {**PLAN, "kind": kind, "title": "A soak", "group": "soak"}
    reported = soak.evaluate_soak_test(plan, recorded or files(), turns() if listed is None else listed, EXISTS, ADDRESSES)
    about = reports.About("lab", kind, "lab", {"spark": "4.3.0"}, "0", "2030-01-01T00:00:00+00:00", reported["zero"])
    return reports.build_report(plan, about, reported, reported["faults"])


def values(report: dict[str, Any]) -> dict[str, Any]:
    """Return the failed checks."""
    return {check["name"]: check["value"] for check in report["checks"] if not check["ok"]}


def test_clean_soak_passes_and_reports_counts() -> None:
    report = evaluated()
    assert values(report) == {}
    assert report["verdict"] == "passed"
    measured = report["measured"]
    assert (measured["faults"], measured["faults_by_drill"]) == (2, {"leader_kill": 1, "worker_kill": 1})
    assert (measured["submissions"], measured["acknowledged"], measured["cut_by_faults"], measured["states_unknown"]) == (35, 35, 2, 0)
    assert measured["without_leader_s"] == pytest.approx(1.06, abs=0.1)
    assert measured["violations"] == [] and soak.violation_lines(report) == []
    assert [fault["at_s"] for fault in report["faults"]] == [0.0, 10.5]
    assert [event["kind"] for event in report["timeline"]] == ["fault", "fault", "heal"]
    assert reports.parse_report(json.dumps(report))["drill"] == "soak"
    assert texts.render_text_report(report).splitlines()[-1] == "PASSED: 0 violations, over 2 faults, 35 submissions and 39 jobs"


def test_a_change_of_leader_that_no_fault_explains_is_counted() -> None:
    assert evaluated()["measured"]["changes_without_fault"] == 0
    late = turns()[1:]
    assert evaluated(listed=late)["measured"]["changes_without_fault"] == 1, "ten seconds before the only fault"
    early = [
        {**turn, "steps": [{**line, "begin": line["begin"] - 20.0, "end": line["end"] - 20.0} for line in turn["steps"]]} for turn in late
    ]
    assert evaluated(listed=early)["measured"]["changes_without_fault"] == 0, "a host is back, and the cluster settles"


def test_the_last_submission_counts_like_all_others() -> None:
    new = {"kind": "submission", "key": "k-new-1", "begin": 36.0, "end": 36.3, "driver": "d-new", "error": None}
    report = evaluated(files(**{"new-submission.jsonl": [json.dumps(new)]}))
    assert report["measured"]["submissions"] == 36
    assert "k-new-1" in " ".join(soak.violation_lines(report)), "acknowledged, and never ran"


def test_unfinished_work_without_a_fault_is_a_violation() -> None:
    listed = turns(lost_on=["c"])
    report = evaluated(listed=listed)
    assert values(report) == {"violations": 2, "work_cut": 2}
    assert report["verdict"] == "failed"
    assert report["timeline"][-1]["kind"] == "heal" or any(event["kind"] == "violation" for event in report["timeline"])
    assert soak.violation_lines(report)[0].startswith(
        "VIOLATION at 0.2 min: work_cut: k-29 (d-29; the cluster reports FAILED) started on b"
    )


def test_known_apache_weaknesses_are_counted_but_do_not_fail() -> None:
    wrong = files(
        **{"states.jsonl": [line for number in range(1, 36) for line in state(number, "FAILED" if number in (5, 29, 31) else "FINISHED")]}
    )
    report = evaluated(wrong, kind="apache")
    assert values(report) == {"untrue_end": 1}
    assert report["verdict"] == "passed"
    assert soak.violation_lines(report)[0].startswith("known at ")
    assert {one["check"] for one in report["allowances"]} == set(soak_checks.KNOWN_OF_APACHE)
    again = files(**{"states.jsonl": wrong["states.jsonl"]})
    assert evaluated(again)["verdict"] == "failed"


def test_failed_recovery_is_reported_with_its_reason() -> None:
    report = evaluated(listed=turns(missing="not STANDBY: a"))
    assert values(report) == {"violations": 1, "not_recovered": 1}
    assert "after fault 2 (worker_kill): not STANDBY: a" in soak.violation_lines(report)[0]


def test_failed_or_missing_cleanup_is_a_violation() -> None:
    steps = [json.loads(line) for line in files()["steps.jsonl"]]
    reported = [
        {**line, "left": ["start zookeeper by hand"]} if line.get("kind") == "healed" and line["host"] == "a" else line for line in steps
    ]
    report = evaluated(files(**{"steps.jsonl": map(json.dumps, reported)}))
    assert values(report) == {"violations": 1, "not_healed": 1}
    assert soak.violation_lines(report) == ["VIOLATION: not_healed: a: start zookeeper by hand"]
    unasked = evaluated(files(**{"steps.jsonl": map(json.dumps, steps[:4])}))
    assert values(unasked) == {"violations": 2, "not_healed": 2}


def test_missing_sparkd_epochs_fail() -> None:
    silent = [json.dumps({**json.loads(line), "epoch": None}) for line in lines()]
    assert values(evaluated(files(**{"observer.jsonl": silent}))) == {"leaders_per_epoch": None}
    assert evaluated(files(**{"observer.jsonl": silent}), kind="apache")["verdict"] == "passed"


def test_soak_fails_without_data() -> None:
    def nothing() -> Iterator[str]:
        return iter(())

    report = evaluated(files(**{"observer.jsonl": nothing(), "submissions.jsonl": nothing(), "states.jsonl": nothing()}))
    assert report["verdict"] == "failed"
    ended = [line for number in range(1, 36, 2) for line in noted(number, "b")]
    finished = [line for number in range(1, 36) for line in state(number, "FINISHED")]
    assert values(evaluated(files(**{"ran-b.jsonl": ended, "states.jsonl": finished}), [])) == {"violations": None}
    assert set(values(report)) == {
        "max_blindness_s",
        "leaders_per_epoch",
        "work_lost",
        "work_cut",
        "work_twice",
        "untrue_end",
        "end_changed",
    }
    assert values(evaluated(files(**{"load.jsonl": []}))) == {"job_failed": None, "application_lost": None}


def not_ok(line: dict[str, Any], why: str) -> dict[str, Any]:
    """Return a failed step."""
    return {**line, "ok": False, "error": why, "at": None}


def test_soak_fails_if_no_fault_was_injected() -> None:
    steps = [json.loads(line) for line in files()["steps.jsonl"]]
    failed = [not_ok(step, "no unit spark-master.service") if step.get("do") == "fault" else step for step in steps[:3]]
    listed = [
        soak.scheduled_fault_record(turn.as_dict(), [line], "Fault: no unit", "", []) for turn, line in zip(TURNS, failed[1:], strict=True)
    ]
    quiet = files(
        **{
            "steps.jsonl": map(json.dumps, failed),
            "ran-b.jsonl": [line for number in range(1, 36, 2) for line in noted(number, "b")],
            "states.jsonl": [line for number in range(1, 36) for line in state(number, "FINISHED")],
        }
    )
    report = evaluated(quiet, listed)
    assert values(report) == {"violations": 2, "not_injected": 2}
    assert (report["measured"]["faults"], report["measured"]["faults_by_drill"], report["verdict"]) == (0, {}, "failed")
    assert texts.verdict_line(report).endswith("fault 1 (leader_kill) was not injected: no unit spark-master.service")
    assert texts.verdict_line(report).startswith("FAILED: violations, over 0 faults")
    # There was no leader, so no target was selected.
    unaimed = [soak.scheduled_fault_record(turn.as_dict(), [], "See who leads: there is no leader", "", [], faults=0) for turn in TURNS]
    assert soak.injection_failure_reason(unaimed[0]) == "fault 1 (leader_kill) was not injected: See who leads: there is no leader"


def test_partial_injection_is_a_violation_but_a_later_step_failure_is_not() -> None:
    first, second = turns()
    cut_off = {
        **second,
        "steps": [second["steps"][0], not_ok(second["steps"][1], "b cannot be reached")],
        "error": "Undo: b cannot be reached",
    }
    assert soak.injection_failure_reason(cut_off) == ""
    report = evaluated(listed=[first, cut_off])
    assert values(report) == {} and report["measured"]["turns_failed"] == ["2 (worker_kill): Undo: b cannot be reached"]
    half = {**first, "faults": 2, "error": "Do: the connection is gone"}
    assert soak.injection_failure_reason(half) == "fault 1 (leader_kill) was not injected completely, 1 of 2: Do: the connection is gone"
    failed = {**first, "faults": 2, "steps": [*first["steps"], not_ok(first["steps"][0], "no such unit")]}
    assert soak.injection_failure_reason(failed).endswith("1 of 2: no such unit")
    spared = {**first["steps"][0], "hit": False}
    assert soak.injection_failure_reason({**first, "faults": 2, "steps": [*first["steps"], spared]}) == ""
    assert soak.injection_failure_reason({**first, "steps": [spared]}) == "fault 1 (leader_kill) was not injected: its target was not found"
    assert values(evaluated(listed=[half, second])) == {"violations": 1, "not_injected": 1}


def test_missing_driver_states_fail() -> None:
    begun = json.dumps({"kind": "begin", "monotonic": 0.0, "wall": WALL, "host": "c"})
    for kind in ("sparkd", "apache"):
        report = evaluated(files(**{"states.jsonl": [begun]}), kind=kind)
        assert values(report) == {"untrue_end": None, "end_changed": None} | ({"work_cut": 2, "violations": 2}), kind
        [why] = {check["why"] for check in report["checks"] if check["name"] in ("untrue_end", "end_changed")}
        assert why == "no data was recorded: driver states were not recorded"
    # The recorder exits halfway, first with an end record and then without one.
    half = [line for number in range(1, 15) for line in state(number, "FINISHED")]
    for reported in (half, [*half, json.dumps({"kind": "end", "monotonic": 16.0, "wall": WALL + 16})]):
        checks = {check["name"]: check for check in evaluated(files(**{"states.jsonl": reported}))["checks"]}
        assert checks["end_changed"]["value"] is None and "not recorded for the last" in checks["end_changed"]["why"]
    # The allowances for the Apache daemons do not excuse missing data.
    wrong = [*half, *state(5, "ERROR")]
    assert {"untrue_end": None, "end_changed": None}.items() <= values(evaluated(files(**{"states.jsonl": wrong}), kind="apache")).items()


def test_unknown_driver_state_fails_only_with_sparkd() -> None:
    output = [line for number in range(1, 36) if number != 7 for line in state(number, "FAILED" if number in (29, 31) else "FINISHED")]
    report = evaluated(files(**{"states.jsonl": output}))
    assert values(report) == {"untrue_end": None} and report["verdict"] == "failed"
    [check] = [check for check in report["checks"] if check["name"] == "untrue_end"]
    assert check["why"] == "no state was recorded for 1 of 35 acknowledged submissions"
    assert evaluated(files(**{"states.jsonl": output}), kind="apache")["verdict"] == "passed"


def test_early_observer_exit_or_unpolled_master_fails() -> None:
    report = evaluated(files(**{"observer.jsonl": lines(28.0)}))
    assert values(report) == {"max_blindness_s": pytest.approx(7.35, abs=0.1)}
    plan = {**PLAN, "masters": ["a", "b", "c"]}
    reported = soak.evaluate_soak_test(plan, files(), turns(), EXISTS, ADDRESSES)
    assert next(check["value"] for check in reported["checks"] if check["name"] == "max_blindness_s") == pytest.approx(35.3, abs=0.1)


def test_truncated_file_fails() -> None:
    reported = soak.evaluate_soak_test(
        {**PLAN, "title": "A soak", "group": "soak"}, files(), turns(), EXISTS, ADDRESSES, ["observer.jsonl of c"]
    )
    [check] = [check for check in reported["checks"] if not check["ok"]]
    assert (check["name"], check["value"], check["why"]) == ("truncated", 1, "observer.jsonl of c")


def test_control_characters_are_removed_from_violations() -> None:
    report = evaluated(listed=turns(missing="not STANDBY:\x1b[2J a\nPASSED: all"))
    [line] = soak.violation_lines(report)
    assert "\x1b" not in line and "\n" not in line and line.endswith("[2J a PASSED: all")


# --- the action


ABOUT = {"cluster": "production", "daemons": "sparkd", "spark": "4.3.0", "lab": False, "drill_dir": "/srv/drill"}
#: The hosts' results: the cleanup failed on c, which also sent a truncated file.
ANSWERED: dict[str, Any] = {
    "ansible_play_hosts_all": ["b", "c"],
    "groups": {},
    "hostvars": {
        "b": {"__drill_healed": {"healed": [], "not_healed": []}},
        "c": {"__drill_healed": {"unreachable": True, "msg": "timed out"}, "__drill_collected": {"truncated": ["observer.jsonl"]}},
    },
}
CLOCK = {"monotonic": 0.0, "wall": WALL, "controller": WALL}


def test_turns_are_recorded_and_evaluated(tmp_path: Path) -> None:
    before = {"workers": {"expected": 2}, "cores": 8, "memory_mb": 4096}
    plan = {**PLAN, "seed": 1, "minutes": 1.0, "addresses": ADDRESSES}
    planned = {"plan": plan, "before": before, "wanted": {"about": ABOUT, "settings": SETTINGS}, "directory": str(tmp_path)}
    for name, recorded in files().items():
        (tmp_path / name).write_text("".join(f"{line}\n" for line in recorded))
    for turn in turns():
        steps = [{**step, "begin": WALL + step["begin"], "end": WALL + step["end"]} for step in turn["steps"]]
        noted_turn = {name: turn[name] for name in TURN.as_dict()}
        aimed = {"lost_on": turn["lost_on"], "steps": [{"do": "fault"}] * turn["number"]}
        shown = {"turn": noted_turn, "steps": steps, "aimed": aimed, "seen": {"reached": True}, "planned": planned}
        assert acted(drill_soak.ActionModule, {"state": "noted", **shown})["go"]
    reported = acted(drill_judge.ActionModule, {"planned": planned, "clock": CLOCK, "begun": WALL}, ANSWERED)["result"]
    report = reports.parse_report((tmp_path / "report.json").read_text())
    # Only one of the second turn's two faults was injected. Host a was not cleaned up, and host c was unreachable.
    assert values(report) == {"violations": 3, "not_injected": 1, "not_healed": 2, "truncated": 1} and reported["verdict"] == "failed"
    assert report["deployment"] == "production"
    assert "for f in /srv/drill.faults/undo-*.sh" in (tmp_path / "steps.jsonl").read_text()


def test_truncated_recording_aborts_a_drill(tmp_path: Path) -> None:
    plan = {**PLAN, "drill": "leader_kill", "checks": ["jobs_failed"]}
    planned = {"plan": plan, "wanted": {"about": ABOUT, "settings": SETTINGS}, "before": {}, "directory": str(tmp_path)}
    reported = acted(drill_judge.ActionModule, {"planned": planned}, ANSWERED)["result"]
    assert (reported["verdict"], reported["why"]) == (
        "aborted",
        "these recorded files are too large and were truncated: observer.jsonl of c",
    )
    report = reports.parse_report((tmp_path / "report.json").read_text())
    assert report["deployment"] == "production"
    assert "for f in /srv/drill.faults/undo-*.sh" in (tmp_path / "steps.jsonl").read_text()
