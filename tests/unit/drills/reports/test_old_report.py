"""Tests that a report from an earlier release can still be read and rendered, and that none of its checks was dropped."""

from pathlib import Path

from support.drills.drill_recordings import Drill
from support.drills.pages import Page

from ansible_collections.spark_ha.standalone.plugins.plugin_utils.drills.definitions import DRILLS, drill_thresholds
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.drills.reports import document as report
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.drills.reports import index_page
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.drills.reports import page as report_page

OLD = report.parse_report((Path(__file__).parents[1] / "old_report.json").read_text(encoding="utf-8"))


def test_an_old_report_is_in_the_index_and_has_its_page() -> None:
    index = Page(index_page.render_index_page([index_page.Entry(OLD, "old")]))
    assert index.hrefs() == ["old/report.html"] and "ZooKeeper loses all data" in index.text
    page = Page(report_page.render_report_page(OLD, {})).text
    assert all(check["text"] in page for check in OLD["checks"])


def test_checks_of_an_old_report_still_exist() -> None:
    drill = DRILLS[OLD["drill"]]
    evaluated = Drill(drill.checks, drill=drill.name).evaluate().as_dict()
    assert [check["name"] for check in OLD["checks"]] == [check["name"] for check in evaluated["checks"]]
    assert OLD["measured"].keys() <= evaluated["measured"].keys()
    assert OLD["bounds"].keys() <= drill_thresholds(drill, OLD["daemons"]).keys()
    assert set(OLD) <= set(report.build_report({"drill": drill.name}, report.About("lab", "sparkd"), evaluated))
