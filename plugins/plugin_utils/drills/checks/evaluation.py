"""Evaluate a drill's checks against its recorded data, and evaluate the medians of several runs. No I/O.

A check fails if no data was recorded for it.
"""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import asdict, dataclass, field, replace
from statistics import median
from typing import Any

from ..records.recording import Recorded
from ..reports import data as report_data
from ..thresholds import BoundsError, median_thresholds, parse_thresholds
from . import end as checks_end
from . import leader as checks_leader
from . import load as checks_load
from . import presence as checks_presence
from . import submissions as checks_submissions
from . import workers as checks_workers
from .evidence import Check, Facts

#: All checks, by the names that the catalogue uses.
CHECKS: Mapping[str, Callable[[Facts], Check]] = {
    "watched": checks_leader.check_longest_polling_gap,
    "one_leader": checks_leader.check_at_most_one_leader,
    "nobody_leads": checks_leader.check_no_leader_during_outage,
    "failover": checks_leader.check_failover_time,
    "led_again": checks_leader.check_time_until_leader_returns,
    "first_submission": checks_leader.check_first_submission_time,
    "leader_changes": checks_leader.check_leader_change_count,
    "latch_untouched": checks_leader.check_leader_unchanged,
    "standby_back": checks_leader.check_standby_return_time,
    "first_word_standby": checks_leader.check_first_response_is_standby,
    "old_leader_standby": checks_leader.check_old_leader_ends_as_standby,
    "same_process": checks_presence.check_paused_master_survived,
    "servers_slow": checks_presence.check_zookeeper_was_slow,
    "all_back": checks_presence.check_all_daemons_returned,
    "workers_back": checks_workers.check_worker_return_time,
    "workers_same": checks_workers.check_workers_stayed_registered,
    "executors_lost": checks_workers.check_no_executors_lost,
    "work_moved": checks_workers.check_executors_replaced,
    "lost_tasks": checks_workers.check_lost_task_restart_time,
    "blocked_fetch": checks_workers.check_blocked_fetch_time,
    "cores_same": checks_workers.check_core_usage_unchanged,
    "memory_same": checks_workers.check_memory_usage_unchanged,
    "jobs_failed": checks_load.check_no_jobs_failed,
    "running_goes_on": checks_load.check_jobs_run_without_leader,
    "job_stall": checks_load.check_longest_job_stall,
    "shell_answers": checks_load.check_shell_commands_succeeded,
    "shell_sessions": checks_load.check_shell_sessions_survived,
    "shell_answer": checks_load.check_shell_response_time,
    "newcomer": checks_load.check_new_app_registration_time,
    "newcomer_refused": checks_load.check_new_application_rejected,
    "submissions_failed": checks_submissions.check_submissions_acknowledged,
    "submissions_lost": checks_submissions.check_no_submissions_lost,
    "submissions_twice": checks_submissions.check_no_duplicate_runs,
    "submissions_unfinished": checks_submissions.check_submissions_finished,
    "states_wrong": checks_submissions.check_reported_driver_states,
    "new_submission": checks_submissions.check_submit_time_after_recovery,
    "outage_submissions": checks_submissions.check_submissions_during_outage,
    "supervised_attempts": checks_submissions.check_supervised_driver_restarts,
    "queued_kept": checks_submissions.check_queued_drivers_survived,
    "word_count": checks_end.check_word_count_result,
    "directory_shown": checks_end.check_recovery_directory_entries,
    "left_behind": checks_end.check_cleanup_complete,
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
    def all_checks_passed(self) -> bool:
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


def measured_threshold_inputs(plan: Mapping[str, Any], recorded: Recorded) -> dict[str, float]:
    """Return the terms of the thresholds that come from a drill's recording instead of the inventory."""
    failover = checks_leader.check_failover_time(Facts(plan, recorded, {"max_failover_s": None}))
    return {"fetch_timeout_s": recorded.load.fetch_timeout_s, "failover_s": float(failover.value or 0)}


def evaluate_drill(
    plan: Mapping[str, Any], recorded: Recorded, bounds: Mapping[str, Any], allowances: Mapping[str, str] | None = None
) -> Judged:
    """Evaluate the checks in a drill's plan. `allowances` maps the name of a check to the reason why it may fail.

    Raise BoundsError if a threshold is missing or invalid, or if a check is unknown.
    """
    facts = Facts(plan, recorded, parse_thresholds(bounds))
    allowed = allowances or {}
    names = [name for name in plan.get("checks", ()) if recorded.shells or name not in OF_SHELLS]
    unknown = [name for name in names if name not in CHECKS]
    if unknown:
        raise BoundsError(f"the plan of {plan.get('drill')} names unknown checks: {', '.join(unknown)}")
    try:
        checks = tuple(_mark_failure_if_allowed(CHECKS[name](facts), allowed) for name in names)
    except KeyError as error:
        raise BoundsError(f"there is no threshold {error} for the drill {plan.get('drill')}; see definitions.py") from error
    return Judged(
        checks=checks,
        allowances=tuple({"check": name, "why": why} for name, why in allowed.items() if name in {check.name for check in checks}),
        measured=report_data.compute_measurements(facts),
        bounds=facts.bounds,
        timeline=tuple(report_data.build_timeline_events(facts)),
        series=report_data.build_timeline_series(facts),
        faults=tuple(report_data.summarize_faults(facts)),
        zero=report_data.first_fault_wall_time(facts),
    )


def _mark_failure_if_allowed(check: Check, allowed: Mapping[str, str]) -> Check:
    """Return the check with `allowed` set if it failed and is listed in `allowed`, the known weaknesses of the Apache daemons.

    Such a failure does not fail the drill. A check that failed because no data was recorded is returned unchanged.
    """
    if check.ok or check.name not in allowed or check.value is None:
        return check
    return replace(check, allowed=True)


def evaluate_medians(reports: Sequence[Mapping[str, Any]], bounds: Mapping[str, Any] | None = None) -> list[Check]:
    """Evaluate the medians of several runs, or return an empty list if there are too few runs. Raises BoundsError.

    `bounds` defaults to the thresholds of the first report. A median check fails if any run lacks the measurement.
    """
    if len(reports) < MEDIAN_RUNS:
        return []
    wanted = median_thresholds(parse_thresholds(reports[0].get("bounds", {}) if bounds is None else bounds))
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
