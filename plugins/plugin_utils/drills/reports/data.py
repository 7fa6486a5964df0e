"""Compute a report's measurements, event list and timeline series. No I/O.

Times are in seconds since the first fault, and are negative before it.
"""

from collections.abc import Sequence
from itertools import pairwise
from statistics import median
from typing import Any

from ....module_utils.drills.records.shells import Session
from ....module_utils.observations import Job, merge_into_state_spans
from ..checks.evidence import Facts
from ..records.leader_terms import leader_sequence, total_leader_overlap_s

#: The maximum number of points in one timeline series.
POINTS = 4000


def first_fault_time_or_end(facts: Facts) -> float:
    """Return the time of the first fault, which is time zero in a report. Without a fault, return the end of the recording."""
    return float(facts.poll_history.end_time if facts.first_fault_time is None else facts.first_fault_time)


def first_fault_wall_time(facts: Facts) -> float | None:
    """Return the wall-clock time of the first fault, according to the host that polls the cluster."""
    offset = facts.recorded.course.wall_offset
    return None if facts.first_fault_time is None or offset is None else round(facts.first_fault_time + offset, 3)


def _median(values: Sequence[float]) -> float | None:
    return round(median(values), 3) if values else None


def compute_measurements(facts: Facts) -> dict[str, Any]:
    """Return measurements for comparing runs, including measurements without a threshold."""
    at, history = facts.first_fault_time, facts.poll_history
    longest = max((gap.without_leader_s for gap in facts.leaderless_periods), default=None)
    order = leader_sequence(history, at) if at is not None else []
    registered = facts.recorded.newcomer.registered_s
    short = None if at is None else history.cpu_wait_fraction(at, facts.last_step_end_time)
    return {
        "without_leader_s": None if longest is None else round(longest, 3),
        "without_leader_all_s": [round(gap.without_leader_s, 3) for gap in facts.leaderless_periods],
        "old_leader": facts.original_leader,
        "new_leader": order[-1] if len(order) > 1 else None,
        "leaders": order,
        "two_leaders_s": round(total_leader_overlap_s(history), 3),
        "samples": sum(map(len, history.samples.values())),
        **_submission_stats(facts),
        **_shell_stats(facts),
        **_directory_entries(facts),
        "jobs": len(facts.recorded_test_jobs.jobs),
        "job_median_s": _median([job.end - job.begin for job in facts.recorded_test_jobs.jobs if job.ok]),
        "new_application_registered_s": None if registered is None else round(registered, 3),
        "cpu_short": None if short is None else round(short, 2),
    }


#: The maximum number of recovery directory entries in a report. The recorded files list all entries.
NAMES = 100


def _directory_entries(facts: Facts) -> dict[str, Any]:
    """Return the recovery directory's entries before and after the fault, if they were recorded."""
    held = {when: sorted(names)[:NAMES] for when, names in facts.recorded.directory.items() if names}
    return {"recovery_directory": held} if held else {}


def _submission_stats(facts: Facts) -> dict[str, Any]:
    """Return submission statistics, or an empty dict if there were no submissions."""
    of = facts.periodic_submissions
    if not of.made:
        return {}
    took = [one.end - one.begin for one in of.acknowledged_submissions]
    return {
        "submissions": len(of.made),
        "acknowledged": len(took),
        "ran_unacknowledged": len(of.keys_run_without_acknowledgement()),
        "cut_by_faults": sum(
            not of.has_completed_run(one.key) and of.was_driver_killed_by_fault(one) for one in of.acknowledged_submissions
        ),
        "acknowledged_median_s": _median(took),
        "acknowledged_max_s": round(max(took), 3) if took else None,
    }


def _shell_stats(facts: Facts) -> dict[str, Any]:
    """Return spark-shell statistics, or an empty dict if no shell ran."""
    shells = facts.recorded.shells
    if not shells:
        return {}
    return {
        "shell_answers": sum(len(one.answers) for one in shells.values()),
        "shell_answer_median_s": _median([answer.end - answer.begin for one in shells.values() for answer in one.answers if answer.ok]),
        "shell_prompt_s": {name: one.prompt_s and round(one.prompt_s, 3) for name, one in shells.items()},
    }


def summarize_faults(facts: Facts) -> list[dict[str, Any]]:
    """Return each fault, with when and how it was rolled back."""
    course, begin = facts.recorded.course, first_fault_time_or_end(facts)
    found = []
    for fault in course.injected_faults:
        rollback = course.find_rollback_step(fault)
        found.append(
            {
                "name": fault.name,
                "what": fault.what,
                "host": fault.host,
                "where": fault.where,
                "at_s": round(course.step_effect_time(fault) - begin, 3),
                "healed_at_s": None if rollback is None else round(course.step_effect_time(rollback) - begin, 3),
                "healed_by": course.rollback_trigger(fault),
                "pid": fault.pid,
            }
        )
    return found


def build_timeline_events(facts: Facts) -> list[dict[str, Any]]:
    """Return the events in chronological order. Each has at_s, where (a host or None), event (a description) and kind."""
    begin = first_fault_time_or_end(facts)
    events: list[tuple[float, str | None, str, str]] = []
    for name, samples in facts.poll_history.samples.items():
        states = merge_into_state_spans(samples)
        # Each state is timed by the first response that reported it.
        events += [(at, name, status or "no response", "master") for at, _, status in states]
        counts = [(sample.end, sample.alive_workers) for sample in samples if sample.is_alive]
        events += [(at, name, f"{after} workers alive", "workers") for (_, before), (at, after) in pairwise(counts) if before != after]
    for name, servers in facts.poll_history.servers.items():
        events += [(at, name, mode or "not serving", "server") for at, _, mode in merge_into_state_spans(servers)]
    events += _step_events(facts) + _failure_events(facts)
    entries = [{"at_s": round(at - begin, 3), "where": where, "event": event, "kind": kind} for at, where, event, kind in events]
    return sorted(entries, key=lambda event: (event["at_s"], event["kind"]))


def _step_events(facts: Facts) -> list[tuple[float, str | None, str, str]]:
    course = facts.recorded.course
    events: list[tuple[float, str | None, str, str]] = []
    for step in course.steps:
        kind = {"fault": "fault", "undo": "heal"}.get(step.do, "step")
        if kind != "step":
            events.append((course.step_effect_time(step), step.host or None, step.what or step.name, kind))
        elif not step.ok:
            events.append((step.end, step.host or None, f"{step.what or step.name}: {step.error}", kind))
        elif step.do != "look":
            events.append((step.begin, step.host or None, step.what or step.name, kind))
    if facts.recorded.newcomer_begun is not None:
        events.append((facts.recorded.newcomer_begun, None, "a new application is started", "application"))
    if facts.recorded.newcomer.app and facts.recorded.newcomer_begun is not None:
        at = facts.recorded.newcomer_begun + (facts.recorded.newcomer.registered_s or 0.0)
        events.append((at, None, f"the new application is accepted as {facts.recorded.newcomer.app}", "application"))
    return events


def _failure_events(facts: Facts) -> list[tuple[float, str | None, str, str]]:
    recorded = facts.recorded
    events: list[tuple[float, str | None, str, str]] = []
    events += [(one.end, None, f"submission failed: {one.error}", "submission") for one in recorded.submissions if not one.driver]
    for name, one in recorded.shells.items():
        events += [(answer.end, None, f"spark-shell ({name}): {answer.error}", "shell") for answer in one.answers if not answer.ok]
    events += [(job.end, None, f"job failed: {job.error}", "job") for job in recorded.load.jobs if not job.ok]
    return events


def build_timeline_series(facts: Facts) -> dict[str, Any]:
    """Return the data series for the timeline. See docs/reference/drill-report.md."""
    begin, history, recorded = first_fault_time_or_end(facts), facts.poll_history, facts.recorded

    def seconds_since_fault(moment: float) -> float:
        return round(moment - begin, 3)

    counts = [[seconds_since_fault(sample.end), sample.alive_workers] for sample in history.alive_samples()]
    return {
        "begin_s": seconds_since_fault(history.start_time),
        "end_s": seconds_since_fault(history.end_time),
        "masters": {
            name: [[seconds_since_fault(a), seconds_since_fault(b), states] for a, b, states in merge_into_state_spans(one)][:POINTS]
            for name, one in history.samples.items()
        },
        "servers": {
            name: [[seconds_since_fault(a), seconds_since_fault(b), states] for a, b, states in merge_into_state_spans(one)][:POINTS]
            for name, one in history.servers.items()
        },
        "jobs": [[seconds_since_fault(job.begin), seconds_since_fault(job.end), job.ok] for job in _limit_job_count(recorded.load.jobs)],
        "shells": {name: _shell_command_series(one, begin) for name, one in recorded.shells.items()},
        "submissions": [
            [seconds_since_fault(one.begin), seconds_since_fault(one.end), bool(one.driver), one.key] for one in recorded.submissions
        ][:POINTS],
        "workers_alive": [point for number, point in enumerate(counts) if number == 0 or counts[number - 1][1] != point[1]][:POINTS],
        "leaderless": [[seconds_since_fault(gap.last.begin), seconds_since_fault(gap.first.end)] for gap in facts.leaderless_periods][
            :POINTS
        ],
        "faults": [
            [one["at_s"], one["at_s"] if one["healed_at_s"] is None else one["healed_at_s"], one["name"]] for one in summarize_faults(facts)
        ],
    }


def _limit_job_count(jobs: Sequence[Job]) -> Sequence[Job]:
    return jobs[:POINTS]


def _shell_command_series(session: Session, begin: float) -> list[list[Any]]:
    return [[round(answer.begin - begin, 3), round(answer.end - begin, 3), answer.ok] for answer in session.answers][:POINTS]
