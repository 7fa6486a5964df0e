"""Format reports and summary tables for a terminal. Text from hosts is reduced to single lines. No I/O."""

from collections.abc import Mapping, Sequence
from statistics import median
from typing import Any

from ....module_utils.formatting import to_single_line
from ...status.text_table import format_table
from . import document as reports

#: The report mentions CPU contention if processes waited for a CPU for at least this fraction of the time.
SHORT = 0.5


def render_text_report(report: Mapping[str, Any]) -> str:
    """Return the report as text: the faults, the measurements with their thresholds, and the verdict on the last line."""
    judged = reports.is_passed_or_failed(report)
    shown = [check for check in report["checks"] if judged or check["value"] is not None]
    rows = [
        (check["text"], format_value(check["value"]), check["unit"], format_threshold(check), _format_check_result(check) if judged else "")
        for check in shown
    ]
    run = report.get("run") or {}
    which = f", run {run['number']} of {run['of']}" if run.get("of", 1) > 1 else ""
    head = f"Drill {report['drill']} on {report['cluster']} ({report['daemons']} daemons, Spark {report['versions']['spark']}){which}"
    lines = [
        to_single_line(head),
        *(to_single_line(f"Fault: {fault['what']} on {fault['host']}{_format_fault_time(fault)}") for fault in report["faults"]),
    ]
    if rows:
        lines += ["", *_format_table_lines(("MEASURED", "VALUE", "", "THRESHOLD", ""), rows, frozenset({1}))]
    change = report["measured"].get("new_leader")
    if change:
        lines += ["", to_single_line(f"The leader changed from {report['measured'].get('old_leader')} to {change}.")]
    if busy := cpu_contention_note(report):
        lines += ["", busy]
    return "\n".join([*lines, "", verdict_line(report)])


def cpu_contention_note(report: Mapping[str, Any]) -> str:
    """Return a note that the measuring host was short of CPU, or an empty string if it was not. A CPU shortage can explain slow results."""
    share = report["measured"].get("cpu_short")
    if not isinstance(share, int | float) or share < SHORT:
        return ""
    return f"Processes waited for a CPU {share:.0%} of the time between fault and cleanup. Recovery is slower on overloaded hosts."


def verdict_line(report: Mapping[str, Any]) -> str:
    """Return the verdict with its reason in one line."""
    whole: str = to_single_line(_describe_verdict(report))
    return whole


def _describe_verdict(report: Mapping[str, Any]) -> str:
    word = str(report["verdict"]).upper()
    if report["verdict"] == reports.PASSED:
        main = reports.select_headline_check(report)
        tolerated = len(reports.tolerated_failed_checks(report))
        return word + (f": {describe_measurement(main)}" if main else "") + (f" ({tolerated} allowed)" if tolerated else "")
    if report["verdict"] == reports.FAILED:
        return f"{word}: " + (
            "; ".join(f"{check['text']}: {check['why']}" for check in reports.failed_checks(report)) or "no checks were evaluated"
        )
    return f"{word}: {report['aborted_because']}"


def format_repeated_runs_table(documents: Sequence[Mapping[str, Any]]) -> str:
    """Return a table of several runs of one drill, with the median and maximum of each measurement."""
    rows = []
    for name in dict.fromkeys(check["name"] for report in documents for check in report["checks"]):
        checks = [check for report in documents for check in report["checks"] if check["name"] == name]
        values = [check["value"] for check in checks if isinstance(check["value"], int | float)]
        if values:
            good = sum(bool(check["ok"]) for check in checks)
            rows.append(
                (
                    checks[0]["text"],
                    format_value(median(values)),
                    format_value(max(values)),
                    checks[0]["unit"],
                    format_threshold(checks[0]),
                    f"{good} of {len(checks)}",
                )
            )
    passed = sum(report["verdict"] == reports.PASSED for report in documents)
    lines = _format_table_lines(("MEASURED", "MEDIAN", "MAX", "", "THRESHOLD", "MET"), rows, frozenset({1, 2})) if rows else []
    return "\n".join([*lines, "", f"{passed} of {len(documents)} runs passed"])


def format_drill_series_table(
    documents: Sequence[Mapping[str, Any]],
    skipped: Mapping[str, str],
    index: str = "",
    missed: Sequence[str] = (),
    left: Sequence[str] = (),
) -> str:
    """Return a table of several drills, followed by a summary line with the next step.

    `skipped` has the skip reason by drill, and `index` says where the index page is. `missed` lists exceeded medians, and `left` lists
    problems that remain in the cluster.
    """
    rows = [_drill_summary_row(report) for report in documents] + [(drill, "", "skipped", "", why) for drill, why in skipped.items()]
    lines = [*_format_table_lines(("DRILL", "DAEMONS", "VERDICT", "RESULT", ""), rows), ""] if rows else []
    beyond = to_single_line(f"Median thresholds exceeded: {'; '.join(missed)}") if missed else ""
    bad = list(dict.fromkeys(report["drill"] for report in documents if report["verdict"] != reports.PASSED))
    if not documents:
        last = "No drill was run"
    elif bad:
        again = f"rerun: ansible-playbook playbooks/drills/{bad[0]}.yml"
        count = sum(report["verdict"] != reports.PASSED for report in documents)
        last = f"{count} of {len(documents)} drills did not pass: {', '.join(bad)}. Read their reports, then {again}"
        lines += [beyond] if beyond else []
    elif beyond:
        last = f"All {len(documents)} drills passed individually. {beyond}"
    else:
        last = f"All {len(documents)} drills passed"
    if left:
        last += f". But {'; '.join(left)}"
    return "\n".join([*lines, to_single_line(f"{last}. {index}")])


def _format_table_lines(header: Sequence[str], rows: Sequence[Sequence[str]], right: frozenset[int] = frozenset()) -> list[str]:
    """Return the lines of a table, with each cell reduced to one printable line."""
    return list(format_table(header, [[to_single_line(cell) for cell in row] for row in rows], right))


def _drill_summary_row(report: Mapping[str, Any]) -> tuple[str, ...]:
    figure = reports.select_headline_check(report)
    why = "" if report["verdict"] == reports.PASSED else verdict_line(report).partition(": ")[2]
    if not why and reports.tolerated_failed_checks(report):
        why = f"{len(reports.tolerated_failed_checks(report))} allowed"
    return report["drill"], report["daemons"], report["verdict"], describe_measurement(figure) if figure else "", why


def describe_measurement(check: Mapping[str, Any]) -> str:
    """Format a check's measurement, such as "0.98 s without a leader"."""
    unit = f" {check['unit']}" if check["unit"] else ""
    return f"{format_value(check['value'])}{unit} {check['text']}"


def format_value(value: Any) -> str:
    """Format a value compactly, or return "-" for None."""
    if value is None:
        return "-"
    return f"{value:g}" if isinstance(value, float) else str(value)


def format_threshold(check: Mapping[str, Any]) -> str:
    """Format a check's threshold, such as "at most 2", or return "-" if it has none."""
    if check["bound"] is None:
        return "-"
    if isinstance(check["bound"], str):
        return check["bound"]
    word = "at most" if check["name"].startswith("max_") else "exactly"
    return f"{word} {format_value(check['bound'])}"


def _format_check_result(check: Mapping[str, Any]) -> str:
    if check["ok"]:
        return "ok"
    return f"allowed: {check['why']}" if check.get("allowed") else f"FAILED: {check['why']}"


def _format_fault_time(fault: Mapping[str, Any]) -> str:
    at = fault.get("at_s")
    return "" if at is None else f" at {at:+.1f} s"
