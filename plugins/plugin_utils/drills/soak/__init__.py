"""Build the steps of a soak test (a long drill with random faults), and evaluate its results. No I/O.

Times use the monotonic clock of the host that polls the cluster.
"""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import asdict, dataclass
from itertools import pairwise
from typing import Any

from ....module_utils.drills.records.submissions import Interruption, parse_drivers, parse_runs, parse_submissions
from ....module_utils.drills.scene import Scene, step_to_dict
from ....module_utils.formatting import to_single_line
from ....module_utils.observations import History, parse_test_application_log
from ..checks.evidence import Check, Facts
from ..definitions import DRILLS
from ..drill import SPARKD
from ..records.leader_terms import find_leaderless_periods, leader_terms
from ..records.recording import Recorded
from ..records.steps import DrillRecord, parse_steps
from ..reports import data as report_data
from . import checks as soak_checks
from .fault_sequence import Turn, scene_with_rotated_hosts, steps_with_fault_duration

#: The modes in which a ZooKeeper server leads its ensemble.
LEADING = ("leader", "standalone")
#: The longest allowed gap between two polls of a master, in seconds. A longer gap could hide a problem such as two leaders.
BLIND_S = 5.0
#: A leader change within this many seconds after a fault's last step is attributed to that fault.
SETTLING_S = 10.0
#: The kinds of events that a soak test's report lists: faults and their rollbacks. Master state changes would be too numerous to list.
TIMELINE_KINDS = ("fault", "heal")


@dataclass(frozen=True)
class Cluster:
    """The cluster properties that stay constant during a soak test. See Scene for the fields."""

    daemons: str
    recovery_mode: str
    lab: bool
    seat: str
    masters: tuple[str, ...]
    workers: tuple[str, ...]
    servers: tuple[str, ...]
    addresses: Mapping[str, str]
    settings: Mapping[str, Any]


def cluster_from_plan(plan: Mapping[str, Any], before: Mapping[str, Any], wanted: Mapping[str, Any]) -> Cluster:
    """Build a Cluster from the plan, the initial status report and the drill request."""
    names = {part: tuple(map(str, plan[part])) for part in ("masters", "workers", "servers")}
    return Cluster(
        str(plan["kind"]),
        str(before["recovery_mode"]),
        bool(wanted["about"].get("lab")),
        str(plan["seat"]),
        addresses=wanted["addresses"],
        settings=wanted["settings"],
        **names,
    )


def build_scene(cluster: Cluster, leader: str, standbys: Sequence[str], modes: Mapping[str, str | None]) -> Scene:
    """Return the Scene for the cluster's current state. `modes` maps each ZooKeeper server to its mode."""
    return Scene(
        daemons=cluster.daemons,
        recovery_mode=cluster.recovery_mode,
        lab=cluster.lab,
        leader=leader,
        seat=cluster.seat,
        masters=cluster.masters,
        standbys=tuple(standbys),
        workers=cluster.workers,
        servers=cluster.servers,
        ensemble_leader=next((name for name, mode in sorted(modes.items()) if mode in LEADING), ""),
        addresses=cluster.addresses,
        settings=cluster.settings,
    )


def fault_steps_and_lost_hosts(now: Scene, turn: Turn) -> tuple[list[dict[str, Any]], list[str]]:
    """Return the steps for a scheduled fault, and the hosts on which it kills executors and drivers."""
    drill, at = DRILLS[turn.drill], scene_with_rotated_hosts(now, turn)
    return [step_to_dict(step) for step in steps_with_fault_duration(drill.steps(at), turn.hold_s)], list(drill.lost(at))


def seconds_until_fault(turn: Turn, begun: float, minutes: float, now: float) -> float | None:
    """Return the seconds until a fault is due on the controller's clock: 0 if it is overdue, or None if the soak test has ended."""
    if now >= begun + 60.0 * minutes:
        return None
    return max(0.0, float(begun + turn.at_s - now))


def scheduled_fault_record(
    turn: Mapping[str, Any], lines: Sequence[Mapping[str, Any]], why: str, missing: str, lost_on: Sequence[str], faults: int = 1
) -> dict[str, Any]:
    """Return the turns.jsonl record for one scheduled fault.

    `why` is the error of a failed step, `missing` says why the cluster did not recover, and `faults` is the number of planned fault steps.
    """
    result = {"error": why, "missing": missing, "lost_on": list(lost_on), "faults": faults}
    return {"kind": "turn", **turn, **result, "steps": [dict(line) for line in lines]}


# --- Evaluation ---


def count_injected_faults(turn: Mapping[str, Any]) -> int:
    """Return how many fault steps of one schedule entry (`turn`) took effect."""
    return sum(line["ok"] is True and line.get("hit") is not False for line in _fault_step_records(turn))


def _fault_step_records(turn: Mapping[str, Any]) -> list[Mapping[str, Any]]:
    return [line for line in turn["steps"] if line["do"] == "fault"]


def injection_failure_reason(turn: Mapping[str, Any]) -> str:
    """Return why the faults of one schedule entry (`turn`) were not all injected, or an empty string if they were.

    Only the steps that inject faults are considered. Other steps may fail as a result of a successful injection, for example because a
    host is now unreachable.
    """
    spared = sum(line.get("hit") is False for line in _fault_step_records(turn))
    wanted, got = max(1, int(turn.get("faults", 1)) - spared), count_injected_faults(turn)
    failed = [line for line in _fault_step_records(turn) if line["ok"] is not True]
    if got >= wanted and not failed:
        return ""
    why = (
        next((str(line.get("error") or "") for line in failed), "")
        or turn["error"]
        or ("its target was not found" if spared else "no fault step was recorded")
    )
    return f"fault {turn['number']} ({turn['drill']}) was not injected{f' completely, {got} of {wanted}' if got else ''}: {why}"


def find_worker_interruptions(turns: Sequence[Mapping[str, Any]], course: DrillRecord, addresses: Mapping[str, str]) -> list[Interruption]:
    """Return the wall-clock periods in which faults killed the executors and drivers on a host."""
    found = []
    for turn in turns:
        of_turn = {(str(line["name"]), str(line["host"]), float(line["begin"])) for line in turn["steps"] if line["do"] == "fault"}
        for fault in course.injected_faults:
            if fault.host not in turn["lost_on"] or (fault.name, fault.host, fault.begin) not in of_turn or course.wall_offset is None:
                continue
            rollback = course.find_rollback_step(fault)
            begin = course.step_effect_time(fault) + course.wall_offset
            end = (fault.end if rollback is None else rollback.end) + course.wall_offset
            found.append(Interruption(fault.host, str(addresses.get(fault.host, fault.host)), begin, max(begin, end)))
    return found


def count_unexplained_failovers(history: History, turns: Sequence[Mapping[str, Any]]) -> int:
    """Return the number of leader changes that occurred neither during a fault nor within SETTLING_S after it."""
    stepped = [turn["steps"] for turn in turns if turn["steps"]]
    faulty = [(min(float(line["begin"]) for line in lines), max(float(line["end"]) for line in lines) + SETTLING_S) for lines in stepped]
    return sum(
        one[0].name != other[0].name and not any(begin <= other[0].end and one[-1].begin <= end for begin, end in faulty)
        for one, other in pairwise(leader_terms(history))
    )


def evaluate_soak_test(
    plan: Mapping[str, Any],
    files: Mapping[str, Iterable[str]],
    turns: Sequence[Mapping[str, Any]],
    exists: soak_checks.Capacity,
    addresses: Mapping[str, str],
    truncated: Sequence[str] = (),
) -> dict[str, Any]:
    """Evaluate a soak test and return the input for document.build_report. Raises HistoryError.

    `turns` has one record per scheduled fault, with times on the clock of the host that polls the cluster. `truncated` lists the recorded
    files that were too large to fetch completely.
    """
    found = soak_checks.Violations(str(plan["kind"]))
    watched = soak_checks.Watched(exists, found)
    watched.load_and_check_polls(files.get("observer.jsonl", ()))
    watched.check_simultaneous_leaders()
    course = parse_steps(files.get("steps.jsonl", ()))
    offset = course.wall_offset or 0.0
    load = parse_test_application_log(files.get("load.jsonl", ()))
    made = parse_submissions(files.get("submissions.jsonl", ()), files.get("new-submission.jsonl", ()))
    ran = {name[len("ran-") : -len(".jsonl")]: lines for name, lines in files.items() if name.startswith("ran-")}
    runs = parse_runs(ran, str(plan["key"]), map(str, plan["workers"]))
    states = soak_checks.parse_and_check_driver_states(files.get("states.jsonl", ()), found)
    ends = [one.end for one in made] + [step.end for step in course.steps]
    watched.record_final_polling_gap(map(str, plan["masters"]), max(ends, default=None))
    drivers = soak_checks.last_driver_states(states, parse_drivers("\n".join(files.get("drivers.json", ()))))
    soak_checks.check_submissions(made, runs, states, drivers, find_worker_interruptions(turns, course, addresses), offset, found)
    soak_checks.check_jobs(load, max((one.end for one in made), default=watched.history.end_time), found)
    for turn in turns:
        at = max((float(line["end"]) for line in turn["steps"]), default=None)
        if why := injection_failure_reason(turn):
            found.record_violation("not_injected", at, why)
        if turn["missing"]:
            found.record_violation("not_recovered", at, f"after fault {turn['number']} ({turn['drill']}): {turn['missing']}")
    _record_cleanup_violations(course, found)
    recorded = Recorded(history=watched.history, course=course, load=load, submissions=made, runs=runs, drivers=drivers)
    result = _build_report_data(Facts(plan, recorded), found, turns, _unverifiable_rule_reasons(recorded, states, found))
    result["checks"].append(asdict(_check_no_truncated_files(truncated)))
    return result


def _record_cleanup_violations(course: DrillRecord, found: soak_checks.Violations) -> None:
    """Add a violation for each failed rollback, and for each host that had a fault but no cleanup."""
    for one in course.healed:
        for what in one.left:
            found.record_violation("not_healed", None, f"{one.host}: {what}")
    for host in sorted({fault.host for fault in course.injected_faults} - {one.host for one in course.healed}):
        found.record_violation("not_healed", None, f"{host} was not cleaned up")


def _unverifiable_rule_reasons(recorded: Recorded, states: soak_checks.DriverStates, found: soak_checks.Violations) -> dict[str, str]:
    """Return the rules that lack enough data to be evaluated, each with the reason."""
    nothing = "no data was recorded"
    unseen = {} if recorded.load.jobs else dict.fromkeys(_OF_JOBS, nothing)
    # An epoch is the number of a leader's election. sparkd leaders must report it. The Apache daemons have no epochs.
    if found.daemons == SPARKD and not found.measured["epochs"]:
        unseen["leaders_per_epoch"] = f"{nothing}: no leader reported its epoch"
    if not recorded.submissions:
        return {**unseen, **dict.fromkeys(_OF_SUBMISSIONS, nothing)}
    unwatched, unknown = states.incomplete_recording_reason(recorded.submissions), found.measured["states_unknown"]
    if unwatched:
        unseen |= dict.fromkeys(_OF_STATES, f"{nothing}: {unwatched}")
    # `unknown` counts the acknowledged drivers without a recorded state. With sparkd, that makes the rule untrue_end unverifiable. With the
    # Apache daemons it is tolerated, because they are known to lose drivers in a failover.
    elif unknown and found.daemons == SPARKD:
        unseen["untrue_end"] = f"no state was recorded for {unknown} of {found.measured['acknowledged']} acknowledged submissions"
    return unseen


def _check_no_truncated_files(truncated: Sequence[str]) -> Check:
    """Check that all recorded files were fetched completely."""
    return Check("truncated", "truncated recorded files", len(truncated), 0, "", not truncated, ", ".join(truncated))


def _build_report_data(
    facts: Facts, found: soak_checks.Violations, turns: Sequence[Mapping[str, Any]], unseen: Mapping[str, str]
) -> dict[str, Any]:
    begin = report_data.first_fault_time_or_end(facts)
    listed = [{**asdict(one), "at_s": None if one.at is None else round(one.at - begin, 3)} for one in found.violations]
    events = [event for event in report_data.build_timeline_events(facts) if event["kind"] in TIMELINE_KINDS]
    events += [
        {"at_s": one["at_s"], "where": None, "event": f"{one['rule']}: {one['text']}", "kind": "violation"}
        for one in listed
        if one["at_s"] is not None
    ]
    without = [gap.without_leader_s for gap in find_leaderless_periods(facts.poll_history, begin)]
    broken = [str(turn["drill"]) for turn in turns if count_injected_faults(turn)]
    checks = [_check_total_violations(found, len(broken)), *_build_rule_checks(found, unseen)]
    return {
        "checks": [asdict(check) for check in checks],
        "allowances": [
            {"check": check.name, "why": found.known_weakness_reason(check.name)}
            for check in checks
            if found.known_weakness_reason(check.name)
        ],
        "measured": {
            **found.measured,
            "changes_without_fault": count_unexplained_failovers(facts.poll_history, turns),
            "faults": len(broken),
            "faults_by_drill": {name: broken.count(name) for name in sorted(set(broken))},
            "turns_failed": [f"{turn['number']} ({turn['drill']}): {turn['error']}" for turn in turns if turn["error"]],
            "without_leader_s": round(max(without, default=0.0), 3),
            "without_leader_total_s": round(sum(without), 3),
            "violations": listed,
        },
        "bounds": {"max_blindness_s": BLIND_S},
        "timeline": sorted(events, key=lambda event: event["at_s"]),
        "series": report_data.build_timeline_series(facts),
        "faults": report_data.summarize_faults(facts),
        "zero": report_data.first_fault_wall_time(facts),
    }


def _check_total_violations(found: soak_checks.Violations, faults: int) -> Check:
    """Return the soak test's main check, which counts all violations except the known weaknesses of the Apache daemons."""
    count = sum(number for rule, number in found.counts.items() if not found.known_weakness_reason(rule))
    over = f"{faults} faults, {found.measured['acknowledged']} submissions and {found.measured['jobs']} jobs"
    first = next((one for one in found.violations if not one.known), None)
    value = count if faults or count else None
    why = f"{first.rule}: {first.text}" if first else "" if faults else "no fault was injected"
    return Check("violations", f"violations, over {over}", value, 0, "", value == 0, why)


#: The rules that cannot be evaluated without recorded driver states (_OF_STATES), submissions (_OF_SUBMISSIONS) or jobs (_OF_JOBS).
_OF_STATES = ("untrue_end", "end_changed")
_OF_SUBMISSIONS = ("work_lost", "work_cut", "work_twice", *_OF_STATES)
_OF_JOBS = ("job_failed", "application_lost")


def _build_rule_checks(found: soak_checks.Violations, unseen: Mapping[str, str]) -> list[Check]:
    """Return a check for each rule of the soak test.

    `unseen` maps each rule that lacks recorded data to an explanation. Such a rule fails with that explanation. If a violation that fails
    the test was found despite the missing data, the violation is reported instead.
    """
    pause = found.measured.get("observer_pause_s") if found.measured.get("samples") else None
    ok = pause is not None and pause <= BLIND_S
    why = "" if ok else "no data was recorded" if pause is None else f"{pause:g} s, at most {BLIND_S:g} allowed"
    checks = [Check("max_blindness_s", "longest pause of the observer", pause, BLIND_S, "s", ok, why)]
    for rule, text in soak_checks.RULES.items():
        count: int | None = found.counts[rule]
        if rule in unseen and (not count or found.known_weakness_reason(rule)):
            count = None
        first = next(iter(found.violations_of_rule(rule)), None)
        why = unseen[rule] if count is None else first.text if first else ""
        checks.append(Check(rule, text, count, 0, "", count == 0, why, allowed=bool(count) and bool(found.known_weakness_reason(rule))))
    return checks


def violation_lines(report: Mapping[str, Any]) -> list[str]:
    """Return a human-readable line for each violation, with known weaknesses last."""
    listed = sorted(report["measured"].get("violations", ()), key=lambda one: (bool(one["known"]), one["at_s"] is None, one["at_s"] or 0.0))
    lines = []
    for one in listed:
        at = "" if one["at_s"] is None else f" at {one['at_s'] / 60:.1f} min"
        why = f" ({one['known']})" if one["known"] else ""
        lines.append(to_single_line(f"{'known' if why else 'VIOLATION'}{at}: {one['rule']}: {one['text']}{why}"))
    return lines
