"""Lay out a drill's timeline as shapes, which templates/drills/parts.html renders as SVG. No I/O.

A timeline has several horizontal lanes on one time axis. It is readable without colour: states have text labels, and failures are drawn
taller and with a cross. Data points with non-numeric times are skipped.
"""

import math
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from functools import partial
from itertools import pairwise
from typing import Any

from ....module_utils.formatting import format_duration, format_time_offset, to_float_or_none

#: The CSS class and priority of each master or ZooKeeper state. If several states fall on one pixel, the highest priority is drawn.
STATES: Mapping[str | None, tuple[str, int]] = {
    "ALIVE": ("alive", 2),
    "STANDBY": ("standby", 1),
    "RECOVERING": ("recovering", 3),
    "COMPLETING_RECOVERY": ("recovering", 3),
    "leader": ("alive", 2),
    "standalone": ("alive", 2),
    "follower": ("standby", 1),
    "observer": ("standby", 1),
    None: ("silent", 4),
}
_OTHER = ("other", 3)

#: Times beyond this many seconds are treated as invalid.
_FAR = 1e6

#: An upper estimate of the width of one character in an 11 px font, in pixels.
_LETTER = 6.4
#: With at most _WORDED faults, each fault gets its own labelled row. With more faults, they all share one row.
#: _DRAWN is the maximum number of faults to draw, and also the maximum number of periods without a leader to draw.
_WORDED, _DRAWN = 8, 150


@dataclass(frozen=True)
class Span:
    """A time interval in seconds. `kind` is its CSS class."""

    begin: float
    end: float
    kind: str
    tooltip: Callable[[], str] = str  # Returns the tooltip text.
    word: str = ""
    rank: int = 0


@dataclass(frozen=True)
class Shape:
    """An SVG rect, path or text element. `kind` is its CSS class, and `title` is its tooltip."""

    element: str
    kind: str
    places: Mapping[str, str]
    title: str = ""
    words: str = ""


@dataclass
class Picture:
    """A timeline for a time range, drawn from top to bottom.

    `titles` is the maximum number of tooltips per lane. Spans narrower than `least` pixels are merged.
    """

    begin: float
    end: float
    width: float
    gutter: float  # The left margin for lane names, in pixels. With a small margin, the names are drawn above the lanes instead.
    titles: int = 120
    least: float = 2.0
    y: float = 0.0
    below: list[Shape] = field(default_factory=list)
    shapes: list[Shape] = field(default_factory=list)
    words: list[Shape] = field(default_factory=list)  # Text, which is drawn on top of the shapes.
    box: str = ""  # The SVG viewBox.
    label: str = ""  # The label for screen readers.

    @property
    def right_edge_x(self) -> float:
        """The x coordinate of the lanes' right edge."""
        return self.width - 10

    @property
    def has_lane_names_on_left(self) -> bool:
        """Whether lane names are drawn to the left of the lanes."""
        return self.gutter > 50

    def time_to_x(self, at: float) -> float:
        """Return the x coordinate of a time, clamped to the visible range."""
        share = (min(max(at, self.begin), self.end) - self.begin) / (self.end - self.begin)
        return self.gutter + share * (self.right_edge_x - self.gutter)

    def is_interval_visible(self, begin: float, end: float) -> bool:
        """Return whether an interval overlaps the visible range."""
        return begin <= self.end and end >= self.begin

    def draw_rect(self, kind: str, x: float, y: float, width: float, height: float, title: str = "", round_: float | None = None) -> None:
        """Draw a box."""
        places = {"x": format_pixels(x), "y": format_pixels(y), "width": format_pixels(width), "height": format_pixels(height)}
        self.shapes.append(Shape("rect", kind, places | ({} if round_ is None else {"rx": format_pixels(round_)}), title))

    def draw_path(self, kind: str, line: str, title: str = "") -> None:
        """Draw an SVG path. `line` is the path data."""
        self.shapes.append(Shape("path", kind, {"d": line}, title))

    def draw_text(self, kind: str, x: float, y: float, words: str, title: str = "", **more: str) -> None:
        """Draw text on top of all shapes."""
        self.words.append(Shape("text", kind, {"x": format_pixels(x), "y": format_pixels(y), **more}, title, words))

    def draw_lane_background(self, height: float) -> None:
        """Draw the background of a lane."""
        self.draw_rect("lane", self.gutter, self.y, self.right_edge_x - self.gutter, height, round_=3)


def format_pixels(value: float) -> str:
    """Format a coordinate, rounded to 0.1 pixels."""
    return f"{round(value, 1) + 0.0:g}"


def truncate_text(text: str, most: int) -> str:
    """Truncate text to `most` characters, ending with an ellipsis if it was shortened."""
    return text if len(text) <= most else text[: most - 1] + "\N{HORIZONTAL ELLIPSIS}"


def full_time_range(series: Mapping[str, Any]) -> tuple[float, float]:
    """Return the time range of the full timeline, from at most 45 s before the fault to the end of the recording."""
    begin, end = to_float_or_none(series.get("begin_s")), to_float_or_none(series.get("end_s"))
    begin = None if begin is None or abs(begin) > _FAR else begin
    first = min((one.begin for one in rows_to_spans(series.get("faults"))), default=0.0)
    begin = max(first - 45.0, first - 45.0 if begin is None else begin)
    return begin, min(max(begin + 5.0, first + 10.0 if end is None else end), begin + _FAR)


def zoomed_time_range(series: Mapping[str, Any]) -> tuple[float, float] | None:
    """Return the time range for a zoomed-in timeline, around the longest period without a leader or else around the first fault.

    Return None if the range would cover most of the full timeline, so that zooming in adds nothing.
    """
    gaps = rows_to_spans(series.get("leaderless"))
    if gaps:
        gap = max(gaps, key=lambda one: one.end - one.begin)
        length = max(gap.end - gap.begin, 0.5)
        begin, end = gap.begin - min(max(1.0, length), 4.0), gap.end + min(max(2.0, 1.6 * length), 8.0)
    else:
        first = min((one.begin for one in rows_to_spans(series.get("faults"))), default=0.0)
        begin, end = first - 3.0, first + 9.0
    whole = full_time_range(series)
    begin, end = max(begin, whole[0]), min(end, whole[1])
    return (begin, end) if 0 < end - begin < 0.6 * (whole[1] - whole[0]) else None


def build_timeline(
    report: Mapping[str, Any], span: tuple[float, float], width: int, narrow: bool = False, titles: int = 120, least: float = 2.0
) -> Picture:
    """Return the timeline of a report for a time range."""
    series, view = report["series"], Picture(*span, width=width, gutter=2 if narrow else 132, titles=titles, least=least)
    _draw_faults(view, report)
    masters = [(name, build_state_spans(rows, name)) for name, rows in _named_series_items(series.get("masters"))]
    top = _draw_leaderless_labels(view, rows_to_spans(series.get("leaderless")))
    _draw_heading(view, "masters")
    first = view.y
    for name, rows in masters:
        _draw_named_lane(view, name, rows, 24)
    _draw_leaderless_frames(view, rows_to_spans(series.get("leaderless")), top, first, view.y - 4)
    servers = _named_series_items(series.get("servers"))
    if servers:
        _draw_heading(view, "ZooKeeper")
    for name, rows in servers:
        _draw_named_lane(view, name, build_state_spans(rows, name), 15)
    _draw_worker_counts(view, series)
    jobs = rows_to_spans(series.get("jobs"), partial(_job_or_command_span, "job"))
    shells = [
        (name, rows_to_spans(rows, partial(_job_or_command_span, "command"))) for name, rows in _named_series_items(series.get("shells"))
    ]
    sent = rows_to_spans(series.get("submissions"), _submission_span)
    if jobs or shells or sent:
        _draw_heading(view, "work")
    if jobs:
        _draw_named_lane(view, "jobs", jobs, 18, bars=True)
    for name, answers in shells:
        _draw_named_lane(view, f"shell, {name}" if len(shells) > 1 else "shell", answers, 14, bars=True)
    if sent:
        _draw_named_lane(view, "submissions", sent, 18, bars=True)
    _draw_grid_and_axis(view, report)
    return view


def build_mini_timeline(
    series: Mapping[str, Any], span: tuple[float, float], workers: bool = False, width: int = 190, height: int = 7
) -> Picture | None:
    """Return a miniature timeline with a thin lane per master, or None if no master was observed.

    If `workers` is true, add a lane whose height shows the fraction of workers that are alive.
    """
    masters = _named_series_items(series.get("masters"))
    view = Picture(*span, width=width + 10, gutter=0, titles=0)
    for name, rows in masters:
        _draw_state_blocks(view, build_state_spans(rows, name), height, titled=False)
        view.y += height + 2
    if not masters:
        return None
    bottom = view.y
    most, counted = _worker_count_spans(view, series) if workers else (1, [])
    for one in counted:
        share = float(one.kind) / most
        box = _rectangle_path_data(
            view.time_to_x(one.begin),
            view.y + height * (1 - share),
            view.time_to_x(one.end) - view.time_to_x(one.begin),
            max(height * share, 0.8),
        )
        view.draw_path("full" if share == 1 else "fewer", box)
    view.y += height + 2 if counted else 0
    for gap in rows_to_spans(series.get("leaderless"))[:40]:
        if view.is_interval_visible(gap.begin, gap.end):
            view.draw_rect(
                "gap",
                view.time_to_x(gap.begin),
                -1.5,
                max(view.time_to_x(gap.end) - view.time_to_x(gap.begin), 1.5),
                bottom + 1,
                round_=1.5,
            )
    marks = [view.time_to_x(one.begin) for one in rows_to_spans(series.get("faults")) if view.is_interval_visible(one.begin, one.begin)]
    for x in marks[:20]:
        view.draw_path("fault", f"M{format_pixels(x - 3)} -5h6l-3 5z")
    view.box = f"0 -6 {width} {format_pixels(view.y + 6.5)}"
    return view


def build_state_spans(rows: Any, name: str) -> list[Span]:
    """Convert the states of one master or ZooKeeper server to spans. An unknown state keeps its name as the label."""
    found = []
    for begin, end, what, *_rest in _parse_valid_rows(rows, 3):
        word = None if what is None else str(what)
        kind, rank = STATES.get(word, _OTHER)
        shown = word or "no response"
        found.append(Span(begin, end, kind, partial(_state_tooltip, name, shown, begin, end), shown, rank))
    return found


def _state_tooltip(name: str, shown: str, begin: float, end: float) -> str:
    return f"{name}: {shown}, {format_time_offset(begin)} to {format_time_offset(end)}"


def rows_to_spans(rows: Any, shape: Callable[[Sequence[Any]], Span] | None = None) -> list[Span]:
    """Return rows [begin, end, ...] of a series as spans."""
    shape = shape or (lambda row: Span(row[0], row[1], "", word=str(row[2]) if len(row) > 2 else ""))
    return [shape(row) for row in _parse_valid_rows(rows, 2)]


def _parse_valid_rows(rows: Any, length: int) -> list[Sequence[Any]]:
    if not isinstance(rows, list | tuple):
        return []
    right = (row for row in rows if isinstance(row, list | tuple) and len(row) >= length)
    pairs = ((to_float_or_none(row[0]), to_float_or_none(row[1]), row) for row in right)
    return [[one, two, *row[2:]] for one, two, row in pairs if one is not None and two is not None and abs(one) < _FAR]


def _named_series_items(series: Any) -> list[tuple[str, Any]]:
    return [(str(name), rows) for name, rows in series.items()] if isinstance(series, Mapping) else []


def _job_or_command_span(name: str, row: Sequence[Any]) -> Span:
    good = len(row) > 2 and row[2] is True
    tooltip = partial(_duration_tooltip, name, row[0], row[1], "" if good else ", failed")
    return Span(row[0], row[1], "good" if good else "bad", tooltip, rank=0 if good else 9)


def _duration_tooltip(name: str, begin: float, end: float, more: str) -> str:
    return f"{name}: {format_duration(end - begin)} from {format_time_offset(begin)}{more}"


def _submission_span(row: Sequence[Any]) -> Span:
    good = len(row) > 2 and row[2] is True
    tooltip = partial(_submission_tooltip, str(row[3]) if len(row) > 3 else "submission", row[0], row[1], "" if good else "not ")
    # Draw a submission as a thin tick mark, because bars for consecutive submissions would overlap.
    return Span(row[0], row[1], "tick" if good else "bad", tooltip, rank=0 if good else 9)


def _submission_tooltip(name: str, begin: float, end: float, how: str) -> str:
    return f"{name}: sent at {format_time_offset(begin)}, {how}acknowledged after {format_duration(end - begin)}"


def _merge_narrow_spans(view: Picture, found: Sequence[Span]) -> list[Span]:
    """Merge neighbouring spans that are too narrow to draw separately. A merged span takes the style of its highest-`rank` member."""
    kept: list[Span] = []
    left = 0.0
    for one in found:
        if not view.is_interval_visible(one.begin, one.end):
            continue
        if kept and view.time_to_x(one.end) - left < view.least:
            lead = one if one.rank > kept[-1].rank else kept[-1]
            kept[-1] = Span(kept[-1].begin, one.end, lead.kind, lead.tooltip, lead.word, lead.rank)
        else:
            left = view.time_to_x(one.begin)
            kept.append(one)
    return kept


def _draw_named_lane(view: Picture, name: str, found: Sequence[Span], height: float, bars: bool = False) -> None:
    """Draw a named lane and advance to the next row."""
    _draw_lane_name(view, name, height)
    view.draw_lane_background(height)
    (_draw_workload_bars if bars else _draw_state_blocks)(view, found, height)
    view.y += height + 5


def _draw_lane_name(view: Picture, name: str, height: float) -> None:
    if view.has_lane_names_on_left:
        view.draw_text("name", 0, view.y + height / 2 + 4, truncate_text(name, 20), title=name)
    else:
        view.y += 14
        view.draw_text("name", view.gutter, view.y - 4, truncate_text(name, 50))


def _draw_heading(view: Picture, text: str) -> None:
    view.y += 7
    view.draw_text("group", 0 if view.has_lane_names_on_left else view.gutter, view.y + 9, text)
    view.y += 15


def _rectangle_path_data(left: float, top: float, wide: float, high: float) -> str:
    """Return SVG path data for a rectangle. Many rectangles in one path need fewer bytes than separate <rect> elements."""
    return f"M{format_pixels(left)} {format_pixels(top)}h{format_pixels(wide)}v{format_pixels(high)}h{format_pixels(-wide)}z"


def _draw_state_blocks(view: Picture, found: Sequence[Span], height: float, titled: bool = True) -> None:
    """Draw state blocks, with labels where they fit. If there are many blocks, combine them into one path per state."""
    shown = _merge_narrow_spans(view, found)
    paths: dict[str, list[str]] = {}
    for one in shown:
        left, wide = view.time_to_x(one.begin), max(view.time_to_x(one.end) - view.time_to_x(one.begin), 1.2)
        inset = 0.6 if one.kind == "silent" else 0
        top, high = view.y + inset, height - 2 * inset
        if len(shown) > max(view.titles, 20):
            paths.setdefault(one.kind, []).append(_rectangle_path_data(left, top, wide, high))
            continue
        view.draw_rect(one.kind, left, top, wide, high, one.tooltip() if titled else "", round_=2 if wide > 6 else 0)
        if titled and height >= 13 and wide > len(one.word) * _LETTER + 8:
            kind = "in small" if height < 20 else "in"
            view.draw_text(kind, left + 6, view.y + height / 2 + 4, one.word, **{"data-on": one.kind})
    for kind, boxes in paths.items():
        view.draw_path(kind, "".join(boxes))


def _draw_workload_bars(view: Picture, found: Sequence[Span], height: float) -> None:
    """Draw bars for jobs, commands or submissions. A failed bar fills the lane's height and has a cross."""
    shown = _merge_narrow_spans(view, found)
    titled = len(shown) <= view.titles
    failures_titled = sum(one.kind == "bad" for one in shown) <= max(view.titles, 20)
    paths: dict[str, list[str]] = {"wait": [], "good": [], "bad": []}
    bars, crosses = [], []
    for one in shown:
        left, wide = view.time_to_x(one.begin), max(view.time_to_x(one.end) - view.time_to_x(one.begin) - 0.8, 1.2)
        failed = one.kind == "bad"
        if one.kind == "tick":
            paths["wait"].append(_rectangle_path_data(left, view.y + height / 2 - 1, wide, 2))
            left, wide = view.time_to_x(one.end) - 0.8, 1.6
        top, high = (view.y, height) if failed else (view.y + 3, height - 6)
        if failures_titled if failed else titled:
            bars.append((one, left, top, wide, high))
        else:
            paths["bad" if failed else "good"].append(_rectangle_path_data(left, top, wide, high))
        if failed:
            crosses.append(f"M{format_pixels(left + wide / 2 - 3.5)} {format_pixels(view.y + height / 2 - 3.5)}l7 7m0-7l-7 7")
    for kind, boxes in paths.items():
        if boxes:
            view.draw_path(kind, "".join(boxes))
    for one, left, top, wide, high in bars:
        view.draw_rect(one.kind, left, top, wide, high, one.tooltip(), round_=2 if wide > 6 else 0)
    for cross in crosses[:60]:
        view.draw_path("cross", cross)


def _draw_faults(view: Picture, report: Mapping[str, Any]) -> None:
    """Draw a labelled bar for each fault, from its injection to its rollback."""
    faults = {str(fault.get("name")): fault for fault in report["faults"]}
    seen = [one for one in rows_to_spans(report["series"].get("faults")) if view.is_interval_visible(one.begin, one.end)]
    if len(seen) > _WORDED:
        _draw_faults_in_one_lane(view, seen, faults)
        return
    for one in seen:
        words = _fault_label(one, faults)
        healed = one.end > one.begin + 0.01
        left, right = view.time_to_x(one.begin), view.time_to_x(one.end)
        text = truncate_text(words, max(int((view.right_edge_x - view.gutter) / _LETTER), 12))
        # Put the label above the start of the bar, and shift it left if it would overflow.
        view.draw_text(
            "fault-words", max(min(left - 5, view.right_edge_x - len(text) * _LETTER), view.gutter), view.y + 11, text, title=words
        )
        view.y += 16
        view.draw_rect(
            "held",
            left,
            view.y + 2,
            max(right - left, 1.5),
            6,
            f"{words}: from {format_time_offset(one.begin)} to {format_time_offset(one.end)}",
        )
        if one.begin >= view.begin:
            view.draw_path("fault", f"M{format_pixels(left - 6)} {format_pixels(view.y)}h12l-6 11z")
        if healed and one.end <= view.end:
            view.draw_path("healed", f"M{format_pixels(right - 6)} {format_pixels(view.y + 10)}h12l-6 -11z")
            after = f"rolled back after {format_duration(one.end - one.begin)}"
            # Put the label to the right of the bar if it fits, and otherwise below the bar.
            if right + len(after) * _LETTER + 16 < view.right_edge_x:
                view.draw_text("healed-words", right + 10, view.y + 9, after)
            else:
                view.y += 11
                view.draw_text("healed-words", right - 10, view.y + 9, after, **{"text-anchor": "end"})
        view.y += 16


def _fault_label(one: Span, faults: Mapping[str, Mapping[str, Any]]) -> str:
    fault = faults.get(one.word, {})
    return f"{fault.get('what', one.word)}{', ' + str(fault['host']) if fault.get('host') else ''}"


def _draw_faults_in_one_lane(view: Picture, seen: Sequence[Span], faults: Mapping[str, Mapping[str, Any]]) -> None:
    """Draw the faults of a soak test in one lane, with descriptions in tooltips."""
    view.y += 6
    if view.has_lane_names_on_left:
        _draw_lane_name(view, "faults", 14)
    shown = _merge_narrow_spans(view, seen[:_DRAWN])
    for one in shown:
        tooltip = (
            f"{_fault_label(one, faults)}: from {format_time_offset(one.begin)} to {format_time_offset(one.end)}"
            if len(shown) <= max(view.titles, 20)
            else ""
        )
        left = view.time_to_x(one.begin)
        view.draw_rect("held", left, view.y + 8, max(view.time_to_x(one.end) - left, 1.5), 6, truncate_text(tooltip, 160))
        if one.begin >= view.begin:
            view.draw_path("fault", f"M{format_pixels(left - 3)} {format_pixels(view.y + 1)}h6l-3 6z")
    view.y += 18


def _draw_leaderless_labels(view: Picture, gaps: Sequence[Span]) -> float:
    """Label the leaderless periods above the master lanes, and return the y coordinate of the labels."""
    seen = [gap for gap in gaps if view.is_interval_visible(gap.begin, gap.end)]
    if not seen:
        return view.y
    view.y += 15
    taken: list[tuple[float, float]] = []
    # Label the longest periods first. A period whose label does not fit still has a tooltip.
    for gap in sorted(seen, key=lambda one: one.begin - one.end)[:40]:
        words = format_duration(gap.end - gap.begin) + ("" if taken else " without a leader")
        length = len(words) * _LETTER * 1.1
        middle = (view.time_to_x(gap.begin) + view.time_to_x(gap.end)) / 2
        left = min(max(middle - length / 2, view.gutter), view.right_edge_x - length)
        if all(left + length + 6 < begin or left > end + 6 for begin, end in taken):
            view.draw_text("gap-words", left, view.y - 4, words)
            taken.append((left, left + length))
    return view.y


def _draw_leaderless_frames(view: Picture, gaps: Sequence[Span], top: float, first: float, bottom: float) -> None:
    """Draw a frame across all master lanes for each leaderless period."""
    shown = _merge_narrow_spans(view, gaps)[:_DRAWN]
    for gap in shown:
        left, wide = view.time_to_x(gap.begin), max(view.time_to_x(gap.end) - view.time_to_x(gap.begin), 2.0)
        tooltip = (
            f"no leader for {format_duration(gap.end - gap.begin)}, from {format_time_offset(gap.begin)}"
            if len(shown) <= max(view.titles, 20)
            else ""
        )
        view.draw_rect("gap", left, first - 3, wide, bottom - first + 6, tooltip, round_=2)
        view.draw_path("gap-line", f"M{format_pixels(left)} {format_pixels(top + 5)}v-4h{format_pixels(wide)}v4")


def _draw_worker_counts(view: Picture, series: Mapping[str, Any]) -> None:
    """Draw the number of alive workers that the leader reported."""
    most, counted = _worker_count_spans(view, series)
    if not counted:
        return
    _draw_heading(view, "workers alive")
    height = 26.0
    if view.has_lane_names_on_left:
        _draw_lane_name(view, f"of {most:g}", height)
    view.draw_lane_background(height)
    for one in counted:
        count = float(one.kind)
        left, high = view.time_to_x(one.begin), max((height - 2) * count / most, 1.5)
        wide = max(view.time_to_x(one.end) - left, 1.0)
        tooltip = f"{count:g} of {most:g} workers alive from {format_time_offset(one.begin)} to {format_time_offset(one.end)}"
        if count < most:
            view.draw_rect("wash", left, view.y, wide, height, tooltip)
        view.draw_rect("full" if count == most else "fewer", left, view.y + height - high, wide, high, tooltip)
        if wide > 12:
            view.draw_text("count", left + 4, view.y + height / 2 + 4, f"{count:g}")
    view.y += height + 5


def _worker_count_spans(view: Picture, series: Mapping[str, Any]) -> tuple[float, list[Span]]:
    """Return the highest number of alive workers (at least 1), and a span for each period with a constant number of alive workers.

    Each span stores that number in its `kind` field.
    """
    steps = [(row[0], row[1]) for row in _parse_valid_rows(series.get("workers_alive"), 2)]
    # `rank` is the negated worker count. If several counts fall on one pixel, the lowest count is therefore drawn.
    counted = [Span(at, until, f"{count:g}", rank=-int(count)) for (at, count), (until, _next) in pairwise([*steps, (view.end, 0)])]
    return max([1, *(count for _at, count in steps)]), _merge_narrow_spans(view, [one for one in counted if one.end > one.begin])


def _draw_grid_and_axis(view: Picture, report: Mapping[str, Any]) -> None:
    """Draw the grid, the vertical fault lines and the time axis."""
    step = _choose_grid_interval(view.end - view.begin, (view.right_edge_x - view.gutter) / (78 if view.has_lane_names_on_left else 56))
    at = math.ceil(view.begin / step) * step
    while at <= view.end + 1e-9:
        x = view.time_to_x(at)
        view.below.append(Shape("path", "grid", {"d": f"M{format_pixels(x)} 0V{format_pixels(view.y)}"}))
        anchor = "middle" if view.gutter + 12 < x < view.right_edge_x - 14 else "end" if x > view.right_edge_x - 15 else ""
        view.draw_text("axis", x, view.y + 15, _format_axis_label(at, step), **({"text-anchor": anchor} if anchor else {}))
        at += step
    marks = [one for one in rows_to_spans(report["series"].get("faults")) if view.begin <= one.begin <= view.end]
    # Each fault is marked with a vertical line. With more than 20 faults, the lines would hide the timeline, so none are drawn.
    for one in marks if len(marks) <= 20 else ():
        view.draw_path("fault-line", f"M{format_pixels(view.time_to_x(one.begin))} 8V{format_pixels(view.y)}")
    view.box = f"0 -2 {format_pixels(view.width)} {format_pixels(view.y + 24)}"
    view.label = f"{report['drill']}, from {format_time_offset(view.begin)} to {format_time_offset(view.end)}: {report['verdict']}"


def _choose_grid_interval(length: float, most: float) -> float:
    """Return a round grid interval in seconds that yields at most `most` grid steps."""
    least = length / max(most, 2)
    for step in (0.1, 0.2, 0.5, 1, 2, 5, 10, 15, 30, 60, 120, 300, 600, 1800, 3600):
        if step >= least:
            return float(step)
    return 86400.0


def _format_axis_label(at: float, step: float) -> str:
    if abs(at) < step / 1000:
        return "0"
    text = f"{abs(at):.1f}" if step < 1 else f"{abs(at):.0f}"
    return ("+" if at > 0 else "\N{MINUS SIGN}") + text + " s"
