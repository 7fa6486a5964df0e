"""Render the HTML report of one drill from templates/drills/report.html."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from ....module_utils.formatting import format_duration, format_measurement, format_time_offset, format_timestamp, to_float_or_none
from . import document as reports
from .rendering import KINDS, render_template
from .text import cpu_contention_note
from .timeline import build_timeline, full_time_range, zoomed_time_range

#: The maximum page size. A page that would be larger is rendered with less detail.
LIMIT_BYTES = 400_000


@dataclass(frozen=True)
class _Detail:
    """Limits that control the size of a report page.

    `titles` is the maximum number of tooltips per timeline row. `least` is the minimum width of a timeline block, in pixels. `characters`
    limits the log text, and `events` limits the number of listed events.
    """

    titles: int
    least: float
    characters: int
    events: int


#: The levels of detail, from most to least detailed.
_DETAILS = (_Detail(120, 2.0, 120_000, 300), _Detail(40, 2.0, 80_000, 150), _Detail(0, 3.0, 40_000, 80), _Detail(0, 8.0, 8_000, 40))


def render_report_page(report: Mapping[str, Any], logs: Mapping[str, str]) -> str:
    """Return report.html. `logs` has the daemon logs from around the fault, keyed by "HOST UNIT"."""
    text = ""
    for detail in _DETAILS:
        text = _render_at_detail_level(report, logs, detail)
        if len(text.encode()) < LIMIT_BYTES:
            break
    return text


def _render_at_detail_level(report: Mapping[str, Any], logs: Mapping[str, str], detail: _Detail) -> str:
    judged, run = reports.is_passed_or_failed(report), report["run"]
    old, new = report["measured"].get("old_leader"), report["measured"].get("new_leader")
    return render_template(
        "report.html",
        report=report,
        where=[
            report["cluster"],
            KINDS.get(report["daemons"], report["daemons"]),
            f"Spark {report['versions'].get('spark', '?')}",
            report["deployment"] if report["deployment"] != report["cluster"] else "",
            f"run {run.get('number')} of {run.get('of')}" if run.get("of", 1) > 1 else "",
        ],
        judged=judged,
        missed=reports.failed_checks(report),
        allowed=reports.tolerated_failed_checks(report),
        new_leader=new if old and new != old else None,
        busy=cpu_contention_note(report),
        hero=_headline_measurement(report),
        pictures=_build_timelines(report, detail),
        checks=[{"allowed": False, **check} for check in report["checks"] if judged or check["value"] is not None],
        directory=_recovery_directory_rows(report),
        events=_events_nearest_fault(report, detail.events),
        logs=_shorten_logs(logs, detail.characters),
        facts={
            "drill": report["drill"],
            "cluster": report["cluster"],
            "deployment": report["deployment"],
            "daemons": KINDS.get(report["daemons"], report["daemons"]),
            **{f"{name} version": version for name, version in report["versions"].items()},
            "evaluated": format_timestamp(report["time"]),
            "inventory": str(report["inventory_sha256"])[:12],
            "observer host": report["plan"].get("seat"),
            "schema": report["schema"],
        },
    )


def _headline_measurement(report: Mapping[str, Any]) -> dict[str, Any] | None:
    """Return the headline measurement, with bars that compare it to the threshold and to stock Spark."""
    selected = reports.select_headline_check(report)
    if selected is not None and selected["ok"]:
        # If the main check passed but another check failed, show the failed check as the headline.
        selected = next(iter(reports.failed_checks(report)), selected)
    if selected is None or (selected["value"] is None and not reports.is_passed_or_failed(report)):
        return None
    value = to_float_or_none(selected["value"])
    if selected["unit"] != "s" or value is None:
        return {"amount": format_measurement(selected["value"]), "unit": selected["unit"], "text": selected["text"], "bars": []}
    bars = (
        ("measured", value, "here" if selected["ok"] else "here over"),
        ("threshold", to_float_or_none(selected["bound"]), "bound"),
        ("stock Spark*", to_float_or_none((report["baseline"].get(selected["name"]) or {}).get("value")), "before"),
    )
    amount, _space, unit = format_duration(value).rpartition(" ")
    most = max(length for _name, length, _kind in bars if length is not None) or 1.0
    return {"amount": amount, "unit": unit, "text": selected["text"], "bars": [bar for bar in bars if bar[1] is not None], "most": most}


def _build_timelines(report: Mapping[str, Any], detail: _Detail) -> list[dict[str, Any]]:
    """Return timelines of the entire drill and of the period around the fault."""
    if not report["series"].get("masters"):
        return []

    def build_wide_and_narrow_timeline(heading: str, note: str, span: tuple[float, float]) -> dict[str, Any]:
        wide = build_timeline(report, span, 1100, titles=detail.titles, least=detail.least)
        return {
            "heading": heading,
            "note": note,
            "wide": wide,
            "narrow": build_timeline(report, span, 370, narrow=True, titles=0, least=detail.least),
        }

    whole = full_time_range(report["series"])
    if not report["faults"]:
        return [build_wide_and_narrow_timeline("Timeline", "seconds before the end; no fault was injected", whole)]
    found = [build_wide_and_narrow_timeline("Timeline", "seconds since the fault", whole)]
    if near := zoomed_time_range(report["series"]):
        heading = "Around the fault" if near[0] <= 0 <= near[1] else "Around the longest time without a leader"
        found.append(build_wide_and_narrow_timeline(heading, f"{format_time_offset(near[0])} to {format_time_offset(near[1])}", near))
    return found


def _recovery_directory_rows(report: Mapping[str, Any]) -> list[tuple[str, bool, bool]]:
    """Return (name, existed before, existed after) for each entry of the recovery directory, if the drill recorded it."""
    held = report["measured"].get("recovery_directory")
    if not isinstance(held, Mapping):
        return []
    before, after = ([str(name) for name in held.get(when) or ()] for when in ("before", "after"))
    return [(name, name in before, name in after) for name in sorted({*before, *after})]


def _events_nearest_fault(report: Mapping[str, Any], most: int) -> list[tuple[float, Mapping[str, Any]]]:
    """Return the `most` events that are closest to the fault, in chronological order."""
    events = [(to_float_or_none(event.get("at_s")) or 0.0, {"where": "", **event}) for event in report["timeline"]]
    return sorted(sorted(events, key=lambda pair: abs(pair[0]))[:most], key=lambda pair: pair[0])


def _shorten_logs(logs: Mapping[str, str], characters: int) -> list[dict[str, Any]]:
    """Shorten the logs to about `characters` characters in total, with an equal share for each log.

    A long log keeps its first and last lines, with None in place of the omitted lines.
    """
    selected = [(name, [line[:300] for line in text.splitlines()]) for name, text in logs.items() if text.strip()][:40]
    share = max(characters // max(len(selected), 1), 500)
    found = []
    for name, lines in selected:
        shown: list[str | None] = [*lines]
        if sum(len(line) + 1 for line in lines) > share:
            shown = [*_first_lines_that_fit(lines, share // 2), None, *_first_lines_that_fit(lines[::-1], share // 2)[::-1]]
        found.append({"name": name, "count": len(lines), "lines": shown, "left": len(lines) - len(shown) + 1})
    return found


def _first_lines_that_fit(lines: Sequence[str], characters: int) -> list[str]:
    kept = []
    for line in lines:
        characters -= len(line) + 1
        if characters < 0:
            break
        kept.append(line)
    return kept
