import re
from typing import Any
from xml.etree import ElementTree

from hypothesis import given
from hypothesis import strategies as st
from support.drills.made_report import made, series

from ansible_collections.spark_ha.standalone.plugins.plugin_utils.drills.reports import rendering as pages
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.drills.reports import timeline as pictures
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.drills.reports.timeline import (
    full_time_range,
    rows_to_spans,
    zoomed_time_range,
)

WHOLE = (-40.0, 80.0)


def timeline(*what: Any, **how: Any) -> str:
    return pages.render_macro("timeline", pictures.build_timeline(*what, **how))


def strip(*what: Any) -> str:
    picture = pictures.build_mini_timeline(*what)
    return pages.render_macro("strip", picture) if picture else ""


def drawn(report: dict[str, Any], span: tuple[float, float] = WHOLE, **how: Any) -> ElementTree.Element:
    return ElementTree.fromstring(timeline(report, span, 1100, **how))  # noqa: S314 - Trusted input.


def titles(picture: ElementTree.Element, kind: str) -> list[str]:
    return [title.text or "" for part in picture.iter("rect") if part.get("class") == kind for title in part.iter("title")]


def words(picture: ElementTree.Element) -> list[str]:
    return ["".join(text.itertext()) for text in picture.iter("text")]


def test_timeline_shows_states_and_faults() -> None:
    picture = drawn(made())
    assert titles(picture, "alive") == [
        "spark82: ALIVE, +0.85 s to +80 s",
        "spark83: ALIVE, \N{MINUS SIGN}40 s to +0.1 s",
        "spark83: leader, \N{MINUS SIGN}40 s to +80 s",
    ]
    assert titles(picture, "silent") == ["spark83: no response, +0.1 s to +5.3 s"]
    assert titles(picture, "gap") == ["no leader for 0.85 s, from 0 s"]
    shown = " ".join(words(picture))
    for word in (
        "0.85 s without a leader",
        "SIGKILL of the leading master, spark83",
        "rolled back after 5 s",
        "STANDBY",
        "jobs",
        "submissions",
    ):
        assert word in shown


def test_failures_are_marked_by_more_than_colour() -> None:
    picture = drawn(made())
    bad = titles(picture, "bad")
    assert len(bad) == 2 and "job: 1.2 s from +20 s, failed" in bad[0] and "not acknowledged" in bad[1]
    assert len([part for part in picture.iter("path") if part.get("class") == "cross"]) == 2
    heights = {
        kind: {float(part.get("height", 0)) for part in picture.iter("rect") if part.get("class") == kind} for kind in ("good", "bad")
    }
    assert min(heights["bad"]) > max(heights["good"])


def test_shapes_stay_within_the_chart_and_time_range() -> None:
    for span in (WHOLE, (-1.0, 2.9), (30.0, 40.0)):
        for part in drawn(made(), span).iter("rect"):
            left, wide = float(part.get("x", 0)), float(part.get("width", 0))
            assert left >= 0 and left + wide <= 1100, part.attrib
    # Events outside the time range are omitted.
    assert titles(drawn(made(), (30.0, 40.0)), "gap") == []


def test_merging_many_bars_keeps_failures() -> None:
    jobs = [[at / 50, at / 50 + 0.01, at != 333] for at in range(-2000, 4000)]
    picture = drawn(made(series=series(jobs=jobs, submissions=[], shells={})))
    assert titles(picture, "bad") == ["job: 0.01 s from +6.66 s, failed"]
    assert len(ElementTree.tostring(picture)) < 40_000


def test_many_faults_share_a_lane_and_none_is_left_out() -> None:
    faults = [[10.0 * at, 10.0 * at + 4, "kill"] for at in range(60)]
    report = made(series=series(faults=faults, end_s=640.0))
    whole = drawn(report, (-40.0, 640.0))
    assert len(titles(whole, "held")) == 60
    assert not [part for part in whole.iter("text") if part.get("class") == "fault-words"]
    lanes = {part.get("y") for part in whole.iter("rect") if part.get("class") == "held"}
    assert len(lanes) == 1 and words(whole)[0].startswith("faults")
    # In a close-up, the visible faults have labels again, including late faults.
    late = drawn(report, (495.0, 525.0))
    assert len([part for part in late.iter("text") if part.get("class") == "fault-words"]) == 3


def test_rapid_state_changes_are_merged() -> None:
    flicker = [[at / 20, at / 20 + 0.05, ("ALIVE", None, "STANDBY")[at % 3]] for at in range(-800, 1600)]
    picture = drawn(made(series=series(masters={"a": flicker}, servers={})))
    boxes = {part.get("class"): part.get("d", "").count("z") for part in picture.iter("path")}
    # If several states share a pixel, "no response" is drawn.
    assert 200 < boxes["silent"] < 700 and "standby" not in boxes


def test_narrow_timeline_has_its_own_layout() -> None:
    picture = ElementTree.fromstring(timeline(made(), WHOLE, 370, narrow=True, titles=0))  # noqa: S314 - Trusted input.
    assert picture.get("viewBox", "").split()[2] == "370"
    names = [text for text in picture.iter("text") if text.text == "spark82"]
    lane = next(part for part in picture.iter("rect") if part.get("class") == "lane")
    assert float(names[0].get("y", 0)) < float(lane.get("y", 0)) + 14


def test_the_close_up_is_around_the_longest_gap() -> None:
    long = series(leaderless=[[0.0, 0.5], [30.0, 34.0]])
    span = zoomed_time_range(long)
    assert span and span[0] < 30 < 34 < span[1] and span[1] - span[0] < 30
    assert zoomed_time_range(series(leaderless=[])) == (-3.0, 9.0)
    # There is no close-up if the full timeline is about as short.
    assert zoomed_time_range(series(begin_s=-2.0, end_s=4.0)) is None


def test_time_range_omits_old_samples() -> None:
    assert full_time_range(series(begin_s=-400.0)) == (-45.0, 80.0)
    assert full_time_range({}) == (-45.0, 10.0)


def test_a_strip_has_a_lane_for_each_master() -> None:
    picture = ElementTree.fromstring(strip(series(), (-5.0, 15.0)))  # noqa: S314 - Trusted input.
    kinds = [part.get("class") for part in picture.iter("rect")]
    assert kinds.count("alive") == 2 and kinds.count("gap") == 1
    assert strip({}, (-5.0, 15.0)) == ""


ANYTHING = st.recursive(
    st.none() | st.booleans() | st.floats() | st.integers() | st.text(max_size=5),
    lambda inner: st.lists(inner, max_size=4) | st.dictionaries(st.text(max_size=3), inner, max_size=3),
    max_leaves=20,
)


def test_time_range_is_finite_for_extreme_values() -> None:
    output = {
        "begin_s": -1e300,
        "end_s": 1e300,
        "faults": [[1e300, 2e300, "x"], [10**400, 0, "y"]],
        "masters": {"a": [[-5, 1e300, "ALIVE"]]},
    }
    assert len(timeline(made(series=output), full_time_range(output), 1100)) < 20_000


@given(st.dictionaries(st.sampled_from([*series(), "other"]), ANYTHING))
def test_malformed_series_still_renders(output: dict[str, Any]) -> None:
    report = made(series=output)
    for span in filter(None, (full_time_range(output), zoomed_time_range(output))):
        text = timeline(report, span, 1100)
        ElementTree.fromstring(text)  # noqa: S314 - Trusted input.
        assert not re.search(r'="(nan|inf|-inf)', text)
    strip(output, (-5.0, 15.0))
    assert all(one.begin == one.begin for one in rows_to_spans(output.get("jobs")))
