"""Tests that the soak checker detects each violation and reports none for a clean history."""

import json
from collections.abc import Iterable
from typing import Any

import pytest
from support.drills.drill_observations import GONE, STANDBY, TICK, WALL, Responder, lines, noted, page, state

from ansible_collections.spark_ha.standalone.plugins.module_utils.drills.records.submissions import (
    Interruption,
    Submission,
    parse_drivers,
    parse_runs,
)
from ansible_collections.spark_ha.standalone.plugins.module_utils.observations import HistoryError, parse_test_application_log
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.drills.records.leader_terms import find_leaderless_periods
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.drills.soak import checks as v

EXISTS = v.Capacity(workers=2, cores=8, memory_mb=4096)


LATE = {"status": None, "error": "TimeoutError: timed out"}


def watched(source: Iterable[str], daemons: str = "sparkd") -> tuple[v.Watched, v.Violations]:
    found = v.Violations(daemons)
    seen = v.Watched(EXISTS, found)
    seen.load_and_check_polls(source)
    seen.check_simultaneous_leaders()
    return seen, found


def counted(found: v.Violations) -> dict[str, int]:
    """Return the rules that have violations."""
    return {rule: count for rule, count in found.counts.items() if count}


# --- masters


def test_a_clean_change_of_leader_is_no_violation() -> None:
    seen, found = watched(lines())
    assert counted(found) == {}
    pause = found.measured.pop("observer_pause_s")
    assert pause == pytest.approx(TICK, abs=0.001)
    assert found.measured == {"samples": 1600, "reigns": 2, "changes_of_leader": 1, "epochs": 2}
    assert [one.status for one in seen.history.samples["a"]] == ["ALIVE", "ALIVE", None, None, "STANDBY", "STANDBY"]
    [gap] = find_leaderless_periods(seen.history, 1.0)
    assert (gap.last.begin, gap.first.end) == pytest.approx((19.95, 21.015), abs=0.06)


def test_consecutive_leaders_with_one_epoch_are_detected() -> None:
    _, found = watched(lines(b=lambda at: STANDBY if at < 21 else page(epoch=1)))
    assert counted(found) == {"leaders_per_epoch": 1, "overlap": 1}
    assert found.violations[0].text == "epoch 1 was led by a and by b"


def test_stale_epoch_leader_is_reported_once() -> None:
    _, found = watched(lines(a=lambda at: page() if at < 20 or 25 < at < 25.2 else GONE))
    assert counted(found) == {"overlap": 1}
    assert found.violations[0].at == pytest.approx(21.0, abs=0.06)


def test_single_alive_sample_within_another_term_is_an_overlap() -> None:
    def once(at: float) -> dict[str, Any]:
        return page(epoch=None) if at < 20 or abs(at - 30.0) < 0.001 else GONE

    _, found = watched(lines(a=once, b=lambda at: STANDBY if at < 21 else page(epoch=None)), "apache")
    assert counted(found) == {"overlap": 1}
    assert "paused or partitioned" in found.violations[0].known
    _, found = watched(lines(a=once, b=lambda at: STANDBY if at < 21 else page(epoch=None)), "sparkd")
    assert found.violations[0].known == ""


def test_leader_resuming_after_timeouts_overlaps() -> None:
    _, found = watched(lines(a=lambda at: page() if at < 20 else LATE if at < 30 else page() if at < 30.2 else STANDBY))
    assert counted(found) == {"overlap": 1}


def test_adjacent_terms_do_not_overlap() -> None:
    _, found = watched(lines(a=lambda at: page() if at < 20 else GONE, b=lambda at: STANDBY if at < 20 else page(epoch=2)))
    assert counted(found) == {}


def test_returning_leader_has_a_new_epoch() -> None:
    first: Responder = lambda at: page() if at < 20 else GONE if at < 23 else STANDBY if at < 31 else page(epoch=3)  # noqa: E731
    _, found = watched(lines(a=first, b=lambda at: STANDBY if at < 21 else page(epoch=2) if at < 30 else GONE))
    assert counted(found) == {}
    assert found.measured["changes_of_leader"] == 2


def test_an_observer_that_paused_is_measured_over_batches() -> None:
    paused = [line for line in lines(300.0) if not 100 < json.loads(line).get("begin", 0) < 107]
    assert len(paused) > 2 * v.BATCH
    _, found = watched(paused)
    assert found.measured["observer_pause_s"] == pytest.approx(7.0, abs=0.1)
    assert found.measured["samples"] == len(paused) - 1


@pytest.mark.parametrize(
    ("changes", "rule", "text"),
    [
        ({"cores_used": -1}, "capacity_negative", "cores -1"),
        ({"memory_used_mb": -512}, "capacity_negative", "memory -512"),
        ({"cores_used": 9}, "capacity_exceeded", "9 cores in use, 8 are offered"),
        ({"cores_used": 5, "workers_cores": 4}, "capacity_exceeded", "5 cores in use, 4 are offered"),
        ({"workers_cores": 12}, "capacity_exceeded", "12 cores offered, 8 exist"),
        ({"alive_workers": 3}, "capacity_exceeded", "3 ALIVE workers, 2 exist"),
        ({"memory_used_mb": 5000}, "capacity_exceeded", "5000 MiB in use, 4096 exist"),
    ],
)
def test_impossible_capacity_is_reported_once_per_episode(changes: dict[str, Any], rule: str, text: str) -> None:
    _, found = watched(lines(b=lambda at: STANDBY if at < 21 else page(epoch=2, **(changes if 25 < at < 26 or 27 < at < 28 else {}))))
    assert counted(found) == {rule: 2}
    assert text in found.violations[0].text


def test_repeated_samples_are_compacted() -> None:
    seen, found = watched(lines(600.0))
    assert found.measured["samples"] == 24_000
    assert sum(map(len, seen.history.samples.values())) <= 12


def test_only_the_last_line_may_be_truncated() -> None:
    whole = list(lines(1.0))
    watched([*whole, '{"kind": "mas'])
    with pytest.raises(HistoryError, match="line 42 of the observer's file"):
        watched([*whole, '{"kind": "mas', whole[-1]])
    with pytest.raises(HistoryError, match="of the driver state file is malformed"):
        v.parse_and_check_driver_states(['{"kind": "driver"}'], v.Violations("sparkd"))
    with pytest.raises(HistoryError, match="is malformed"):
        watched(['{"kind": "master", "name": "a"}'])
    with pytest.raises(HistoryError, match="not a JSON object"):
        watched(["[1]"])


# --- work


def submitted(number: int, driver: str | None = "") -> Submission:
    return Submission(f"k-{number}", float(number), number + 0.3, f"d-{number}" if driver == "" else driver, None if driver == "" else "no")


def evaluated(
    made: list[Submission],
    ran: dict[str, list[str]],
    output: list[str],
    cuts: list[Interruption] | None = None,
    listed: dict[str, Any] | None = None,
    daemons: str = "sparkd",
) -> v.Violations:
    """Check the submissions. `listed` is the leader's final entry for driver d-1."""
    found = v.Violations(daemons)
    reported = v.parse_and_check_driver_states(output, found)
    last = parse_drivers(json.dumps([{"id": "d-1", **listed}])) if listed else None
    v.check_submissions(made, parse_runs(ran, "k-"), reported, v.last_driver_states(reported, last), cuts or [], WALL, found)
    return found


def cut(begin: float, end: float, host: str = "w1", address: str = "10.0.0.1") -> Interruption:
    return Interruption(host, address, WALL + begin, WALL + end)


def test_single_finished_run_is_no_violation() -> None:
    found = evaluated([submitted(1), submitted(2, None)], {"w1": noted(1)}, state(1, "SUBMITTED", "RUNNING", "FINISHED"))
    assert counted(found) == {}
    assert found.measured == {"submissions": 2, "acknowledged": 1, "cut_by_faults": 0, "states_unknown": 0}


def test_acknowledged_submission_that_never_ran_is_lost() -> None:
    assert counted(evaluated([submitted(1)], {}, state(1, "SUBMITTED"))) == {"work_lost": 1}
    assert counted(evaluated([submitted(1)], {}, [])) == {"work_lost": 1}


def test_submission_killed_before_its_start_is_not_lost() -> None:
    found = evaluated([submitted(1)], {}, state(1, "SUBMITTED", "FAILED"), [cut(1.5, 4.0)])
    assert counted(found) == {} and found.measured["cut_by_faults"] == 1
    for other in (cut(1.5, 4.0, "w2", "10.0.0.10"), cut(90.0, 95.0)):
        assert counted(evaluated([submitted(1)], {}, state(1, "SUBMITTED", "FAILED"), [other])) == {"work_lost": 1}
    assert counted(evaluated([submitted(1)], {}, state(1, "FINISHED"), [cut(1.5, 4.0)])) == {"work_lost": 1}
    # An interruption an hour earlier cannot have affected this submission.
    late = evaluated([submitted(3000)], {}, state(3000, "SUBMITTED", "FAILED"), [cut(1.5, 4.0)])
    assert counted(late) == {"work_lost": 1}


def test_duplicate_run_is_detected_without_an_acknowledgement() -> None:
    ran = {"w1": noted(1), "w2": noted(1, "w2", begin=9.0)}
    assert counted(evaluated([submitted(1)], ran, state(1, "FINISHED"))) == {"work_twice": 1}
    assert counted(evaluated([submitted(1, None)], ran, [])) == {"work_twice": 1}


def test_counted_restart_is_not_a_duplicate_run() -> None:
    ran = {"w1": noted(1, end=False), "w2": noted(1, "w2", begin=9.0)}
    output, hit = state(1, "RUNNING", "FINISHED"), [cut(2.0, 5.0)]
    twice: dict[str, Any] = {"state": "FINISHED", "supervise": True, "attempt": 2}
    assert counted(evaluated([submitted(1)], ran, output, hit, twice)) == {}
    assert counted(evaluated([submitted(1)], ran, state(1, "RUNNING", "FINISHED", supervise=True, attempt=2), hit)) == {}
    assert counted(evaluated([submitted(1)], ran, output, hit, {**twice, "attempt": 1})) == {"work_twice": 1}
    ran["w3"] = noted(1, "w3", begin=12.0)
    assert counted(evaluated([submitted(1)], ran, output, hit, twice)) == {"work_twice": 1}


def test_unfinished_run_needs_a_concurrent_fault_on_its_host() -> None:
    ran = {"w1": noted(30, end=False)}
    failed = state(30, "RUNNING", "FAILED")
    assert counted(evaluated([submitted(30)], ran, failed)) == {"work_cut": 1}
    found = evaluated([submitted(30)], ran, failed, [cut(31.0, 35.0)])
    assert counted(found) == {} and found.measured["cut_by_faults"] == 1
    for name, other in {"other": cut(31.0, 35.0, "w2"), "late": cut(200.0, 204.0), "early": cut(20.0, 24.0)}.items():
        assert counted(evaluated([submitted(30)], ran, failed, [other])) == {"work_cut": 1}, name
    assert counted(evaluated([submitted(30)], ran, state(30, "RUNNING"), [cut(31.0, 35.0)])) == {"work_cut": 1}, "it never comes to an end"


def test_final_state_must_match_the_outcome() -> None:
    for wrong in ("FAILED", "ERROR", "KILLED", "RUNNING"):
        found = evaluated([submitted(1)], {"w1": noted(1)}, state(1, "RUNNING", wrong))
        assert counted(found) == {"untrue_end": 1}, wrong
        assert found.violations[0].text == f"k-1 (d-1; the cluster reports {wrong}) exited with 0"
    found = evaluated([submitted(1)], {"w1": noted(1, end=False)}, state(1, "FINISHED"), [cut(1.0, 4.0)])
    assert counted(found) == {"untrue_end": 1}


def test_unknown_state_is_counted_separately() -> None:
    found = evaluated([submitted(1)], {"w1": noted(1)}, [])
    assert counted(found) == {} and found.measured["states_unknown"] == 1


def test_final_state_must_not_change() -> None:
    assert counted(evaluated([submitted(1)], {"w1": noted(1)}, state(1, "FINISHED", "RUNNING", "FINISHED"))) == {"end_changed": 1}
    found = evaluated([submitted(1)], {"w1": noted(1)}, state(1, "FINISHED", "ERROR"), daemons="apache")
    assert counted(found) == {"end_changed": 1, "untrue_end": 1}
    assert all(one.known for one in found.violations)


# --- applications


def job(number: int, ok: bool = True) -> str:
    return json.dumps(
        {"kind": "job", "begin": number, "end": number + 0.5, "ok": ok, "error": None if ok else "wrong result", "executors": None}
    )


def test_jobs_must_succeed_and_continue_until_the_end() -> None:
    begun = json.dumps({"kind": "registered", "app": "app-1", "seconds": 3.0})

    def at(source: list[str], until: float) -> dict[str, int]:
        found = v.Violations("sparkd")
        v.check_jobs(parse_test_application_log(source), until, found)
        return counted(found)

    assert at([begun, job(1), job(2)], 60.0) == {}
    assert at([begun, job(1), job(2, ok=False)], 60.0) == {"job_failed": 1}
    assert at([begun, job(1), job(2)], 300.0) == {"application_lost": 1}


def test_all_violations_are_counted_but_details_are_limited() -> None:
    found = evaluated([submitted(number) for number in range(250)], {}, [])
    assert (found.counts["work_lost"], len(found.violations)) == (250, v.KEPT)
    assert json.loads(json.dumps(found.as_dict()))["counts"]["work_lost"] == 250
    assert set(v.KNOWN_OF_APACHE) < set(v.RULES)
