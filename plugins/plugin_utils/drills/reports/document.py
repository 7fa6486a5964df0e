"""Build and parse report.json. docs/reference/drill-report.md describes its fields. No I/O."""

import json
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any

from .. import baseline

SCHEMA = "spark-ha/drill/2"

PASSED, FAILED, ABORTED, REFUSED = "passed", "failed", "aborted", "refused"
VERDICTS = (PASSED, FAILED, ABORTED, REFUSED)


class ReportError(Exception):
    """The text is not a valid report in this schema."""


@dataclass(frozen=True)
class About:
    """Report metadata. `time` is the evaluation time in ISO 8601 format, and `zero` is the Unix time of the first fault."""

    cluster: str
    daemons: str
    deployment: str = ""
    versions: Mapping[str, str] = field(default_factory=dict)
    inventory_sha256: str = ""
    time: str = ""
    zero: float | None = None


def build_report(
    plan: Mapping[str, Any],
    about: About,
    judged: Mapping[str, Any],
    faults: Sequence[Mapping[str, Any]] = (),
    aborted_because: str = "",
    refused_because: str = "",
) -> dict[str, Any]:
    """Return a drill's report as a dict.

    `judged` is the drill's evaluation, and may have the keys checks, allowances, measured, bounds, timeline and series.

    If `refused_because` or `aborted_because` is set, the verdict is "refused" or "aborted", regardless of the checks. The report of an
    aborted drill still includes its measurements.
    """
    checks = [dict(check) for check in judged.get("checks", ())]
    verdict = REFUSED if refused_because else ABORTED if aborted_because else verdict_from_checks(checks)
    return {
        "schema": SCHEMA,
        "drill": plan["drill"],
        "title": plan.get("title", ""),
        "group": plan.get("group", ""),
        "cluster": about.cluster,
        "daemons": about.daemons,
        "deployment": about.deployment,
        "versions": dict(about.versions),
        "inventory_sha256": about.inventory_sha256,
        "time": about.time,
        "zero": about.zero,
        "run": dict(plan.get("run") or {"number": 1, "of": 1}),
        "plan": dict(plan),
        "faults": [dict(fault) for fault in faults],
        "verdict": verdict,
        "aborted_because": refused_because or aborted_because,
        "checks": checks,
        "allowances": [dict(one) for one in judged.get("allowances", ())],
        "measured": dict(judged.get("measured", {})),
        "baseline": baseline.baselines_for_drill(plan["drill"]),
        "bounds": dict(judged.get("bounds", {})),
        "timeline": [dict(event) for event in judged.get("timeline", ())],
        "series": dict(judged.get("series", {})),
    }


def verdict_from_checks(checks: Sequence[Mapping[str, Any]]) -> str:
    """Return PASSED if there is at least one check and every check passed or is allowed to fail. Otherwise return FAILED."""
    return PASSED if checks and all(check["ok"] or check.get("allowed") for check in checks) else FAILED


def parse_report(text: str) -> dict[str, Any]:
    """Return a report from the text of a report.json. Raises ReportError."""
    try:
        report = json.loads(text)
    except (ValueError, RecursionError) as error:
        raise ReportError(f"it is not JSON: {error}") from None
    if not isinstance(report, dict) or report.get("schema") != SCHEMA:
        schema = report.get("schema") if isinstance(report, dict) else None
        raise ReportError(f"its schema is {str(schema)[:40]!r}, expected {SCHEMA!r}")
    for name, kind in _SHAPE.items():
        if not isinstance(report.get(name), kind):
            raise ReportError(f"the field {name!r} is missing or has the wrong type")
    if report["verdict"] not in VERDICTS:
        raise ReportError(f"its verdict {report['verdict'][:40]!r} is unknown")
    if not all(isinstance(check, dict) and _is_valid_check(check) for check in report["checks"]):
        raise ReportError("an entry in 'checks' is malformed")
    if not all(isinstance(one, dict) for name in ("faults", "allowances", "timeline") for one in report[name]):
        raise ReportError("an entry in 'faults', 'allowances' or 'timeline' is not an object")
    if not all(isinstance(report["run"].get(name), int) for name in ("number", "of")):
        raise ReportError("the field 'run' needs the integers 'number' and 'of'")
    if not all(one is None or isinstance(one, dict) for one in report["baseline"].values()):
        raise ReportError("the field 'baseline' is malformed")
    return report


_SHAPE: Mapping[str, type] = {
    **dict.fromkeys(("drill", "title", "group", "cluster", "daemons", "deployment", "time", "inventory_sha256"), str),
    **dict.fromkeys(("verdict", "aborted_because"), str),
    **dict.fromkeys(("versions", "run", "measured", "baseline", "bounds", "series", "plan"), dict),
    **dict.fromkeys(("faults", "checks", "allowances", "timeline"), list),
}
_FIGURE = (int, float, str, type(None))
_CHECK: Mapping[str, Any] = {"name": str, "text": str, "value": _FIGURE, "bound": _FIGURE, "unit": str, "ok": bool, "why": str}


def _is_valid_check(check: Mapping[str, Any]) -> bool:
    return all(name in check and isinstance(check[name], kind) for name, kind in _CHECK.items())


def is_passed_or_failed(report: Mapping[str, Any]) -> bool:
    """Return whether the drill ran to its end and either passed or failed. Return false if it was aborted or not allowed to start."""
    return report["verdict"] in (PASSED, FAILED)


def failed_checks(report: Mapping[str, Any]) -> list[Mapping[str, Any]]:
    """Return the checks that fail the drill."""
    return [check for check in report["checks"] if not check["ok"] and not check.get("allowed")]


def tolerated_failed_checks(report: Mapping[str, Any]) -> list[Mapping[str, Any]]:
    """Return the failed checks that are allowed as known weaknesses and therefore do not fail the drill."""
    return [check for check in report["checks"] if not check["ok"] and check.get("allowed")]


def select_headline_check(report: Mapping[str, Any]) -> Mapping[str, Any] | None:
    """Return the check that best summarizes the drill, or None if the report has no checks.

    Some ZooKeeper drills expect no failover, so their reports have no failover check. For those drills, this function creates a check from
    the measured time without a leader.
    """
    by_name = {check["name"]: check for check in report["checks"]}
    if report["group"] == "ensemble" and not by_name.keys() & {"max_failover_s", "max_led_again_s"}:
        stays = by_name.get("leader_changes", {"value": None, "ok": True})
        gap = report["measured"].get("without_leader_s")
        gap = 0.0 if gap is None and stays["value"] == 0 and stays["ok"] else gap
        if isinstance(gap, int | float):
            return {
                "name": "max_failover_s",
                "text": "without a leader",
                "value": gap,
                "bound": None,
                "unit": "s",
                "ok": stays["ok"],
                "why": "",
            }
    if report["group"] == "workers" and by_name.get("max_failover_s", {}).get("value") == 0:
        # The drill targeted a worker and the leader did not change (failover time 0). Choose a more informative check as the summary.
        del by_name["max_failover_s"]
    found = (by_name[name] for name in MAIN_CHECKS.get(report["group"], MAIN_CHECKS["leader"]) if name in by_name)
    return next(found, report["checks"][0] if report["checks"] else None)


_ANY = ("max_failover_s", "max_led_again_s", "leader_changes", "max_job_stall_s", "jobs_failed")
#: The candidates for the main check of each drill group, in order of preference.
MAIN_CHECKS: Mapping[str, tuple[str, ...]] = {
    "leader": _ANY,
    "masters": ("max_led_again_s", "max_failover_s", "max_standby_back_s", *_ANY),
    "ensemble": ("max_led_again_s", "max_failover_s", *_ANY),
    "workers": ("max_failover_s", "max_lost_tasks_s", "max_blocked_fetch_s", "max_job_stall_s", *_ANY),
    "recovery": _ANY,
    "control": ("running_goes_on", "newcomer_refused", *_ANY),
    "work": ("queued_kept", "supervised_attempts", "outage_submissions", *_ANY),
}
