"""Render the index of all reports from templates/drills/index.html, with a row per drill and a column per daemon implementation.

Each cell shows a verdict icon, the main measurement and a small timeline. The last column compares both implementations with the
reference value for stock Spark, on a logarithmic scale that all drills share.
"""

import math
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from functools import cached_property
from statistics import median
from typing import Any
from urllib.parse import quote

from ....module_utils.formatting import format_duration, format_measurement, format_timestamp, to_float_or_none
from .. import baseline
from ..checks.evaluation import evaluate_medians
from ..checks.evidence import Check
from ..definitions import DRILLS
from ..drill import APACHE, KINDS, SPARKD, Drill
from ..thresholds import BoundsError
from . import document as reports
from .rendering import render_template
from .text import verdict_line
from .timeline import build_mini_timeline, rows_to_spans

#: Shown in place of a verdict for a drill that has no report.
NOT_RUN = "not run"
_ORDER = (reports.PASSED, reports.FAILED, reports.ABORTED, reports.REFUSED, NOT_RUN)

GROUPS = {
    "leader": "Leader",
    "masters": "Masters",
    "ensemble": "ZooKeeper",
    "workers": "Workers",
    "recovery": "Recovery directory",
    "control": "No recovery",
    "work": "Submitted work",
}

#: The minimum, maximum and grid lines of the logarithmic scale, in seconds.
_LEAST, _MOST, _LINES = 0.05, 120.0, (0.1, 1.0, 10.0, 100.0)
WIDTH, HEIGHT = 300, 46


@dataclass(frozen=True)
class Entry:
    """A report and its directory, relative to the index."""

    report: dict[str, Any]
    directory: str


@dataclass(frozen=True)
class Cell:
    """One cell of the index table: the latest results of one drill with one daemon implementation.

    A drill can be repeated with drill_runs. `runs` then has all repetitions, oldest first.
    """

    runs: tuple[Entry, ...]

    @property
    def newest_run(self) -> Entry:
        """The most recent run."""
        return self.runs[-1]

    @cached_property
    def failed_median_checks(self) -> list[Check]:
        """The checks that fail because the median over these runs exceeds its threshold."""
        try:
            return [check for check in evaluate_medians([run.report for run in self.runs]) if not check.ok]
        except BoundsError, OverflowError:
            return []

    @property
    def worst_verdict(self) -> str:
        """The worst verdict among the runs. If every run passed but a median over the runs exceeds its threshold, FAILED."""
        worst = str(self.worst_run.report["verdict"])
        return reports.FAILED if worst == reports.PASSED and self.failed_median_checks else worst

    @property
    def worst_run(self) -> Entry:
        """The newest run that has the worst verdict."""
        return max(reversed(self.runs), key=lambda run: _ORDER.index(run.report["verdict"]))

    @property
    def headline_measurements(self) -> list[float]:
        """The main measurement of each run that has one."""
        main = (reports.select_headline_check(run.report) for run in self.runs)
        return [value for check in main if check and (value := to_float_or_none(check["value"])) is not None]


@dataclass(frozen=True)
class Row:
    """One drill on one deployment, with a cell for each daemon implementation that has a report."""

    drill: str
    title: str
    group: str
    deployment: str
    cells: Mapping[str, Cell]
    kinds: tuple[str, ...]  # The daemon implementations that support the drill.
    fault: str = ""


def newest_report_entries(entries: Sequence[Entry]) -> list[Entry]:
    """Return the newest entry for each drill, daemon implementation and deployment."""
    return [cell.newest_run for cell in _build_table_cells(entries).values()]


def build_table_rows(entries: Sequence[Entry], drills: Mapping[str, Drill]) -> list[Row]:
    """Return the table rows: the drills in catalogue order, followed by drills that appear only in reports."""
    cells = _build_table_cells(entries)
    found = []
    for name in dict.fromkeys([*drills, *(drill for drill, _kind, _deployment in cells)]):
        drill = drills.get(name)
        matching = {(kind, where): cell for (key, kind, where), cell in cells.items() if key == name}
        places = list(dict.fromkeys(where for _kind, where in matching)) or [drill.deployment if drill else ""]
        for place in places:
            one = {kind: cell for (kind, where), cell in matching.items() if where == place}
            report = next((cell.newest_run.report for cell in one.values()), {})
            title = drill.title if drill else str(report.get("title") or name)
            group = drill.group if drill else str(report.get("group", ""))
            found.append(Row(name, title, group, place, one, drill.needs.kinds if drill else KINDS, drill.fault if drill else ""))
    return sorted(found, key=lambda row: list(GROUPS).index(row.group) if row.group in GROUPS else len(GROUPS))


def render_index_page(entries: Sequence[Entry], unread: Sequence[str] = (), drills: Mapping[str, Drill] = DRILLS) -> str:
    """Return index.html. `unread` has an error message for each unreadable report."""
    table = build_table_rows(entries, drills)
    kinds = [kind for kind in KINDS if any(kind in row.cells for row in table)] or list(KINDS)
    run, left = ([row for row in table if bool(row.cells) is ran] for ran in (True, False))

    def row_template_values(row: Row) -> tuple[Row, list[dict[str, Any]], list[dict[str, Any]]]:
        return row, [_cell_template_values(row, kind) for kind in kinds], _log_scale_markers(row)

    return render_template(
        "index.html",
        about=_page_header_parts(entries),
        kinds=kinds,
        verdicts=_ORDER,
        totals={kind: _count_verdicts(kind, table) for kind in kinds},
        compared=_failover_comparison_chart(table),
        groups={group: [row_template_values(row) for row in matching] for group, matching in _group_rows_by_heading(run).items()},
        not_run=_group_rows_by_heading(left),
        scale=[(duration_to_log_scale_x(at), at) for at in _LINES],
        unread=unread[:50],
    )


def _group_rows_by_heading(table: Sequence[Row]) -> dict[str, list[Row]]:
    """Return rows by the headings of their groups."""
    found: dict[str, list[Row]] = {}
    for row in table:
        found.setdefault(GROUPS.get(row.group, row.group or "Others"), []).append(row)
    return found


def _build_table_cells(entries: Sequence[Entry]) -> dict[tuple[str, str, str], Cell]:
    """Return the latest run or series of runs, by drill, daemon implementation and deployment."""
    found: dict[tuple[str, str, str], list[Entry]] = {}
    for entry in sorted(entries, key=lambda entry: str(entry.report["time"])):
        report = entry.report
        found.setdefault((str(report["drill"]), str(report["daemons"]), str(report["deployment"])), []).append(entry)
    return {key: Cell(_runs_of_latest_invocation(matching)) for key, matching in found.items()}


def _runs_of_latest_invocation(matching: Sequence[Entry]) -> tuple[Entry, ...]:
    """Return the reports from the most recent invocation of a drill, which may have repeated the drill several times.

    Each report is labelled "run N of M". Reports belong to the same invocation if they have the same M and consecutive values of N.
    """
    kept = [matching[-1]]
    for entry in reversed(matching[:-1]):
        last, run = kept[-1].report["run"], entry.report["run"]
        if run.get("of") != last.get("of") or run.get("number", 1) != last.get("number", 1) - 1:
            break
        kept.append(entry)
    return tuple(reversed(kept))


def _page_header_parts(entries: Sequence[Entry]) -> list[str]:
    """Return the header text: clusters, Spark versions, report count and dates."""
    if not entries:
        return ["no reports yet"]
    times = sorted(str(entry.report["time"]) for entry in entries)
    versions = sorted({str(entry.report["versions"].get("spark", "?")) for entry in entries})
    clusters = sorted({str(entry.report["cluster"]) for entry in entries})
    when = format_timestamp(times[-1]) if times[0][:10] == times[-1][:10] else f"{times[0][:10]} to {times[-1][:10]}"
    return [f"cluster {', '.join(clusters)}", f"Spark {', '.join(versions)}", f"{len(entries)} reports", when]


def _count_verdicts(kind: str, table: Sequence[Row]) -> dict[str, int]:
    """Return the number of drills with each verdict."""
    counts = dict.fromkeys(_ORDER, 0)
    for row in table:
        if kind in row.cells:
            counts[row.cells[kind].worst_verdict] += 1
        elif kind in row.kinds:
            counts[NOT_RUN] += 1
    return counts


def _failover_comparison_chart(table: Sequence[Row]) -> dict[str, Any] | None:
    """Return the headline bar chart, which compares failover times in the leader_kill drill."""
    row = next((row for row in table if row.drill == "leader_kill" and row.cells), None)
    if row is None:
        return None
    bars = [(kind, median(cell.headline_measurements)) for kind, cell in row.cells.items() if cell.headline_measurements]
    before = to_float_or_none((baseline.baselines_for_drill(row.drill).get("max_failover_s") or {}).get("value"))
    bars += [("before", before)] if before is not None else []
    return {"title": row.title, "bars": bars, "most": max((value for _kind, value in bars), default=1.0) or 1.0} if bars else None


def _cell_template_values(row: Row, kind: str) -> dict[str, Any]:
    """Return the template values for a cell: verdict, measurement, caption and timeline."""
    cell = row.cells.get(kind)
    if cell is None:
        return {"kind": kind, "word": NOT_RUN if kind in row.kinds else "does not apply"}
    report = cell.worst_run.report
    shown, below = cell_value_and_caption(cell, reports.select_headline_check(report))
    if cell.worst_verdict in (reports.ABORTED, reports.REFUSED):
        below = report["aborted_because"]
    elif bad := [
        *((check["text"], check["why"]) for check in reports.failed_checks(report)),
        *((one.text, one.why) for one in cell.failed_median_checks),
    ]:
        below = "; ".join(f"{text}: {why}" for text, why in bad)
    elif tolerated := len(reports.tolerated_failed_checks(report)):
        below = f"{below}, {tolerated} allowed"
    return {
        "kind": kind,
        "verdict": cell.worst_verdict,
        "amount": shown,
        "below": below,
        "link": f"{quote(cell.worst_run.directory)}/report.html",
        "title": verdict_line(report),
        "picture": build_mini_timeline(report["series"], _row_time_range(row), workers=row.group == "workers"),
        "runs": [run.report["verdict"] for run in cell.runs],
    }


def cell_value_and_caption(cell: Cell, main: Mapping[str, Any] | None) -> tuple[str, str]:
    """Return a cell's formatted measurement and its caption."""
    if main is None or main["value"] is None:
        return cell.worst_verdict, str(main["text"]) if main else ""
    values = cell.headline_measurements
    formatted: Callable[[Any], str] = (
        format_duration if main["unit"] == "s" and values else lambda value: f"{format_measurement(value)} {main['unit']}".strip()
    )
    if len(cell.runs) > 1 and values:
        return formatted(median(values)), f"{main['text']}, median of {len(cell.runs)}, at most {formatted(max(values))}"
    return formatted(main["value"] if main["unit"] != "s" or not values else values[-1]), str(main["text"])


def _row_time_range(row: Row) -> tuple[float, float]:
    """Return the time range of a row's timelines, which covers all faults and leaderless periods plus a margin."""
    ends, begins = [4.0], [0.0]
    for cell in row.cells.values():
        series = cell.worst_run.report["series"]
        marks = [*rows_to_spans(series.get("faults")), *rows_to_spans(series.get("leaderless"))]
        ends += [one.end for one in marks]
        begins += [one.begin for one in marks]
    length = max(ends) - min(begins)
    return min(begins) - 0.15 * length, max(ends) + 0.25 * length


def duration_to_log_scale_x(value: float) -> float:
    """Return the x coordinate in pixels for a duration on the logarithmic scale."""
    share = math.log(min(max(value, _LEAST), _MOST) / _LEAST) / math.log(_MOST / _LEAST)
    return 8 + share * (WIDTH - 16)


def _log_scale_markers(row: Row) -> list[dict[str, Any]]:
    """Return a marker on the logarithmic scale for each daemon implementation whose main measurement is a duration."""
    found: list[dict[str, Any]] = []
    for kind, cell in row.cells.items():
        main = reports.select_headline_check(cell.worst_run.report)
        if not main or main["unit"] != "s" or not cell.headline_measurements:
            continue
        known = to_float_or_none((baseline.baselines_for_drill(row.drill).get(main["name"]) or {}).get("value"))
        limit = to_float_or_none(main["bound"]) if main["name"].startswith("max_") else None
        found.append(
            {
                "kind": kind,
                "y": HEIGHT / 2 + {SPARKD: -9, APACHE: 9}.get(kind, 0),
                "before": None if known is None or any(one["before"] for one in found) else (duration_to_log_scale_x(known), known),
                "limit": None if limit is None else (duration_to_log_scale_x(limit), limit),
                "values": [
                    (duration_to_log_scale_x(value), value)
                    for value in (min(cell.headline_measurements), median(cell.headline_measurements), max(cell.headline_measurements))
                ],
            }
        )
    return found
