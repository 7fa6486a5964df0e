from typing import Any

import pytest
from support.drills.made_report import LATE, TWICE, check, made, series
from support.drills.pages import HOSTILE, Page

from ansible_collections.spark_ha.standalone.plugins.plugin_utils.drills.baseline import BASELINES
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.drills.definitions import DRILLS
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.drills.reports.index_page import (
    Entry,
    build_table_rows,
    newest_report_entries,
    render_index_page,
)


def at(minute: int) -> str:
    return f"2026-11-21T18:{minute:02d}:00+00:00"


def entry(directory: str, *args: Any, **more: Any) -> Entry:
    return Entry(made(*args, **more), directory)


def reported(*entries: Entry, **more: Any) -> Page:
    read = Page(render_index_page(entries, **more))
    read.check()
    return read


def cells(page: Page) -> list[dict[str, str | None]]:
    return [attrs for tag, attrs in page.tags if tag == "a"]


def test_newest_report_per_drill_daemons_and_deployment_is_shown() -> None:
    found = reported(
        entry("new", time=at(9)),
        entry("old", checks=[LATE], time=at(3)),
        entry("apache", daemons="apache", time=at(1)),
        entry("lab3", deployment="lab3", time=at(2)),
    )
    assert sorted(found.hrefs()) == ["apache/report.html", "lab3/report.html", "new/report.html"]
    assert [one.directory for one in newest_report_entries([entry("new", time=at(9)), entry("old", time=at(3))])] == ["new"]


def test_each_cell_has_verdict_measurement_and_timeline() -> None:
    found = reported(entry("a"), entry("b", "standby_kill", checks=[LATE]), entry("c", daemons="apache", checks=[check(), TWICE]))
    looks = [attrs["class"] for attrs in cells(found)]
    assert sorted(map(str, looks)) == ["cell failed", "cell passed", "cell passed"]
    assert found.count("svg", "strip") == 3
    assert "0.92 s" in found.text and "2.5 s" in found.text and "1 allowed" in found.text
    titles = " ".join(str(attrs["title"]) for attrs in cells(found))
    assert "FAILED: without a leader: 2.5 s, at most 2 allowed" in titles


def test_cell_names_a_failed_check_other_than_the_main_one() -> None:
    why = "33.5 s, at most 30 allowed"
    stall = check("max_shell_answer_s", text="until each spark-shell answered", value=33.5, bound=30, ok=False, why=why)
    found = reported(entry("a", checks=[check(value=0.92), stall]))
    assert f"until each spark-shell answered: {why}" in found.text


def test_drills_of_workers_show_how_many_are_alive() -> None:
    found = reported(entry("a", "worker_kill", group="workers"), entry("b"))
    assert found.count("path", "fewer") == 1 and found.count("path", "full") == 2


def test_drills_without_reports_are_listed() -> None:
    found = reported(entry("a"))
    # The page has one row with its heading, and lists the other drills by name.
    assert found.count("div", "row") == 2
    rest = found.text.partition("Not run")[2].replace(",", " ").split()
    assert [name for name in DRILLS if name not in rest] == ["leader_kill"]
    of_sparkd = sum("sparkd" in drill.needs.kinds for drill in DRILLS.values())
    assert f"1 passed {of_sparkd - 1} not run" in found.text
    # If a drill ran with only one implementation, the other cell says "not run".
    both = reported(entry("a"), entry("b", daemons="apache"), entry("c", "handover"), entry("d", "leader_hang_unwatched"))
    assert found.text.count("does not apply") == 0 and both.text.count("does not apply") == 1
    assert both.count("div", "none") == 2


def test_empty_index_renders() -> None:
    found = reported()
    assert "no reports yet" in found.text and found.hrefs() == [] and f"{len(DRILLS)} not run" in found.text


def test_series_shows_median_and_maximum() -> None:
    values = [0.9, 0.3, 0.5]
    runs = [entry(f"run{n}", checks=[check(value=value)], run=(n, 3), time=at(10 + n)) for n, value in enumerate(values, 1)]
    earlier = [entry(f"before{n}", checks=[check(value=9.0)], run=(n, 3), time=at(n)) for n in (1, 2, 3)]
    found = reported(*runs, *earlier)
    assert "0.5 s" in found.text and "median of 3, at most 0.9 s" in found.text and "median of 6" not in found.text
    assert found.hrefs() == ["run3/report.html"]


def test_series_shows_and_links_its_worst_run() -> None:
    runs = [entry(f"run{n}", checks=[LATE if n == 2 else check()], run=(n, 3), time=at(10 + n)) for n in (1, 2, 3)]
    found = reported(*runs)
    assert found.hrefs() == ["run2/report.html"]
    assert cells(found)[0]["class"] == "cell failed"


def test_exceeded_median_fails_a_series_of_passed_runs() -> None:
    values = [0.9, 1.1, 0.5]
    runs = [
        entry(
            f"run{n}",
            checks=[check(value=value)],
            run=(n, 3),
            time=at(10 + n),
            bounds={"max_failover_s": 2.0, "max_median_failover_s": 0.8},
        )
        for n, value in enumerate(values, 1)
    ]
    found = reported(*runs)
    assert cells(found)[0]["class"] == "cell failed" and "at most 0.8 allowed" in found.text


@pytest.mark.parametrize("verdict", [{"aborted": "the seat is gone"}, {"refused": "one master only"}])
def test_aborted_or_refused_drill_shows_the_reason(verdict: dict[str, str]) -> None:
    found = reported(entry("a", checks=[], series={}, **verdict))
    assert next(iter(verdict.values())) in found.text


def test_drills_missing_from_the_catalogue_are_shown_last() -> None:
    strange = entry("x", "strange_drill")
    strange.report["group"] = "elsewhere"
    table = build_table_rows([strange, entry("a")], DRILLS)
    assert (table[-1].drill, len(table)) == ("strange_drill", len(DRILLS) + 1)
    assert "strange_drill" in reported(strange).text


def test_reports_that_cannot_be_read_are_named() -> None:
    assert "x/report.json is left out: it is not JSON" in reported(unread=["x/report.json is left out: it is not JSON"]).text


def test_both_implementations_and_stock_spark_share_one_scale() -> None:
    both = [entry("a"), entry("b", daemons="apache", checks=[check(value=2.9, bound=5.0)])]
    found, text = reported(*both), render_index_page(both)
    stock = BASELINES["leader_kill"]["max_failover_s"]
    assert f"stock Spark (reference value): {stock.value:g} s" in text and "sparkd: 0.92 s" in text
    # Longer durations are further to the right. The legend's markers come later in the page.
    marks = [(str(attrs.get("class")), attrs) for tag, attrs in found.tags if tag in ("circle", "rect")]
    circle = next(attrs["cx"] for kind, attrs in marks if kind == "sparkd")
    square = next(attrs["x"] for kind, attrs in marks if kind == "apache")
    assert float(str(circle)) + 20 < float(str(square))


def test_report_values_are_escaped() -> None:
    bad = HOSTILE
    report = made(
        bad, checks=[check(text=bad, unit=bad, value=bad, why=bad, ok=False)], series=series(masters={bad: [[0, 1, bad]]}), aborted=bad
    )
    for name in ("title", "group", "cluster", "daemons", "deployment", "time"):
        report[name] = bad
    report["versions"] = {"spark": bad}
    other = made(checks=[check(text=bad, unit=bad, value=bad, why=bad, ok=False)])
    text = render_index_page([Entry(report, "../" + bad), Entry(other, "javascript:alert(1)")], [bad])
    read = Page(text)
    read.check()
    assert not {"\x00", "\x1b", "\u202e"} & set(text)
