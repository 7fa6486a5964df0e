"""Evaluate a drill's checks against its recorded data, and evaluate the medians of several runs. No I/O.

A check fails if no data was recorded for it.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import asdict, dataclass, field, replace
from statistics import median
from typing import Any

from ansible_collections.spark_ha.standalone.plugins.module_utils.drills.checks import end as checks_end
from ansible_collections.spark_ha.standalone.plugins.module_utils.drills.checks import leader as checks_leader
from ansible_collections.spark_ha.standalone.plugins.module_utils.drills.checks import load as checks_load
from ansible_collections.spark_ha.standalone.plugins.module_utils.drills.checks import presence as checks_presence
from ansible_collections.spark_ha.standalone.plugins.module_utils.drills.checks import submissions as checks_submissions
from ansible_collections.spark_ha.standalone.plugins.module_utils.drills.checks import workers as checks_workers
from ansible_collections.spark_ha.standalone.plugins.module_utils.drills.checks.evidence import Check, Facts
from ansible_collections.spark_ha.standalone.plugins.module_utils.drills.records.recording import Recorded
from ansible_collections.spark_ha.standalone.plugins.module_utils.drills.reports import data as report_data
from ansible_collections.spark_ha.standalone.plugins.module_utils.drills.thresholds import BoundsError, median_bounds, numbers

#: All checks, by the names that the catalogue uses.
CHECKS: Mapping[str, Callable[[Facts], Check]] = {
    "watched": checks_leader.watched,
    "one_leader": checks_leader.one_leader,
    "nobody_leads": checks_leader.nobody_leads,
    "failover": checks_leader.failover,
    "led_again": checks_leader.led_again,
    "first_submission": checks_leader.first_submission,
    "leader_changes": checks_leader.leader_changes,
    "latch_untouched": checks_leader.latch_untouched,
    "standby_back": checks_leader.standby_back,
    "first_word_standby": checks_leader.first_word_standby,
    "old_leader_standby": checks_leader.old_leader_standby,
    "same_process": checks_presence.same_process,
    "servers_slow": checks_presence.servers_slow,
    "all_back": checks_presence.all_back,
    "workers_back": checks_workers.workers_back,
    "workers_same": checks_workers.workers_same,
    "executors_lost": checks_workers.executors_lost,
    "work_moved": checks_workers.work_moved,
    "lost_tasks": checks_workers.lost_tasks,
    "blocked_fetch": checks_workers.blocked_fetch,
    "cores_same": checks_workers.cores_same,
    "memory_same": checks_workers.memory_same,
    "jobs_failed": checks_load.jobs_failed,
    "running_goes_on": checks_load.running_goes_on,
    "job_stall": checks_load.job_stall,
    "shell_answers": checks_load.shell_answers,
    "shell_sessions": checks_load.shell_sessions,
    "shell_answer": checks_load.shell_answer,
    "newcomer": checks_load.newcomer,
    "newcomer_refused": checks_load.newcomer_refused,
    "submissions_failed": checks_submissions.submissions_failed,
    "submissions_lost": checks_submissions.submissions_lost,
    "submissions_twice": checks_submissions.submissions_twice,
    "submissions_unfinished": checks_submissions.submissions_unfinished,
    "states_wrong": checks_submissions.states_wrong,
    "new_submission": checks_submissions.new_submission,
    "outage_submissions": checks_submissions.outage_submissions,
    "supervised_attempts": checks_submissions.supervised_attempts,
    "queued_kept": checks_submissions.queued_kept,
    "word_count": checks_end.word_count,
    "directory_shown": checks_end.directory_shown,
    "left_behind": checks_end.left_behind,
}
#: The checks that are skipped if no spark-shell ran.
OF_SHELLS = ("shell_answers", "shell_sessions", "shell_answer")
#: Median thresholds are checked only for at least this many runs of a drill. With fewer runs, a median is not meaningful.
MEDIAN_RUNS = 3


@dataclass(frozen=True)
class Judged:
    """The evaluated checks and other report data of a drill. `zero` is the wall-clock time of the first fault, or None."""

    checks: tuple[Check, ...] = ()
    allowances: tuple[Mapping[str, str], ...] = ()
    measured: Mapping[str, Any] = field(default_factory=dict)
    bounds: Mapping[str, float | None] = field(default_factory=dict)
    timeline: tuple[Mapping[str, Any], ...] = ()
    series: Mapping[str, Any] = field(default_factory=dict)
    faults: tuple[Mapping[str, Any], ...] = ()
    zero: float | None = None

    @property
    def passed(self) -> bool:
        """Whether there is at least one check, and every check passed or is allowed to fail."""
        return bool(self.checks) and all(check.ok or check.allowed for check in self.checks)

    def as_dict(self) -> dict[str, Any]:
        """Return the evaluation as a dict."""
        return {
            "checks": [asdict(check) for check in self.checks],
            "allowances": [dict(one) for one in self.allowances],
            "measured": dict(self.measured),
            "bounds": dict(self.bounds),
            "timeline": [dict(event) for event in self.timeline],
            "series": dict(self.series),
            "faults": [dict(fault) for fault in self.faults],
            "zero": self.zero,
        }


def recorded_settings(plan: Mapping[str, Any], recorded: Recorded) -> dict[str, float]:
    """Return the terms of the thresholds that come from a drill's recording instead of the inventory."""
    failover = checks_leader.failover(Facts(plan, recorded, {"max_failover_s": None}))
    return {"fetch_timeout_s": recorded.load.fetch_timeout_s, "failover_s": float(failover.value or 0)}


def judge(plan: Mapping[str, Any], recorded: Recorded, bounds: Mapping[str, Any], allowances: Mapping[str, str] | None = None) -> Judged:
    """Evaluate the checks in a drill's plan. `allowances` maps the name of a check to the reason why it may fail.

    Raise BoundsError if a threshold is missing or invalid, or if a check is unknown.
    """
    facts = Facts(plan, recorded, numbers(bounds))
    allowed = allowances or {}
    names = [name for name in plan.get("checks", ()) if recorded.shells or name not in OF_SHELLS]
    unknown = [name for name in names if name not in CHECKS]
    if unknown:
        raise BoundsError(f"the plan of {plan.get('drill')} names unknown checks: {', '.join(unknown)}")
    try:
        checks = tuple(_allow(CHECKS[name](facts), allowed) for name in names)
    except KeyError as error:
        raise BoundsError(f"there is no threshold {error} for the drill {plan.get('drill')}; see definitions.py") from error
    return Judged(
        checks=checks,
        allowances=tuple({"check": name, "why": why} for name, why in allowed.items() if name in {check.name for check in checks}),
        measured=report_data.measured(facts),
        bounds=facts.bounds,
        timeline=tuple(report_data.timeline(facts)),
        series=report_data.series(facts),
        faults=tuple(report_data.faults(facts)),
        zero=report_data.first_fault_wall(facts),
    )


def _allow(check: Check, allowed: Mapping[str, str]) -> Check:
    """Return the check with `allowed` set if it failed and is listed in `allowed`, the known weaknesses of the Apache daemons.

    Such a failure does not fail the drill. A check that failed because no data was recorded is returned unchanged.
    """
    if check.ok or check.name not in allowed or check.value is None:
        return check
    return replace(check, allowed=True)


def judge_medians(reports: Sequence[Mapping[str, Any]], bounds: Mapping[str, Any] | None = None) -> list[Check]:
    """Evaluate the medians of several runs, or return an empty list if there are too few runs. Raises BoundsError.

    `bounds` defaults to the thresholds of the first report. A median check fails if any run lacks the measurement.
    """
    if len(reports) < MEDIAN_RUNS:
        return []
    wanted = median_bounds(numbers(reports[0].get("bounds", {}) if bounds is None else bounds))
    found = []
    for name, bound in wanted.items():
        checks = [check for report in reports for check in report["checks"] if check["name"] == name]
        if not checks:
            continue
        values = [check["value"] for check in checks if isinstance(check["value"], int | float)]
        text = f"{checks[0]['text']}, median of {len(reports)} runs"
        middle = round(median(values), 3) if len(values) == len(reports) else None
        ok = middle is not None and middle <= bound
        why = (
            ""
            if ok
            else f"{len(values)} of {len(reports)} runs have a measurement"
            if middle is None
            else f"{middle:g}, at most {bound:g} allowed"
        )
        found.append(Check(f"max_median_{name[len('max_') :]}", text, middle, bound, checks[0]["unit"], ok, why))
    return found
