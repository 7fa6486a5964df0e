"""Tests of scripts/drill-table, and that the pages about drills match the catalogue."""

import re

import pytest
from support import project
from support.project import ROOT

from ansible_collections.spark_ha.standalone.plugins.plugin_utils.drills.definitions import DEFAULTS, DRILLS
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.drills.drill import Drill, Needs
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.drills.thresholds import Timeout

script = project.script("drill-table")
PAGE = (ROOT / "docs/drills.md").read_text()
LIST = (ROOT / "docs/reference/drill-list.md").read_text()


def section(title: str) -> str:
    """Return the text under a heading, up to the next heading of the same or a higher level."""
    found = re.search(rf"(?m)^(#+) {re.escape(title)}$", PAGE)
    assert found is not None, title
    return re.split(rf"(?m)^#{{1,{len(found[1])}}} ", PAGE[found.end() :])[0]


def some(**more: object) -> Drill:
    return Drill(**{"name": "a_drill", "group": "g", "title": "T", "fault": "f", "steps": lambda scene: [], "checks": (), **more})


def test_generated_tables_are_current() -> None:
    assert script.render_drill_list_page(LIST, DRILLS) == LIST, "run scripts/drill-table"
    assert script.render_checks_page(DRILLS) == (ROOT / "docs/reference/drill-checks.md").read_text(), "run scripts/drill-table"


def test_missing_table_marker_raises_an_error() -> None:
    with pytest.raises(ValueError, match="no markers for drills"):
        script.render_drill_list_page(LIST.replace("<!-- drills: written", "<!-- other: written"), DRILLS)


def test_checks_table_lists_every_threshold() -> None:
    reported = set(re.findall(r"`drill_(max_\w+)`", script.render_checks_table(DRILLS)))
    assert {name for name in DEFAULTS["sparkd"] if not name.startswith("max_median_")} == reported


@pytest.mark.parametrize(
    ("drill", "output"),
    [
        (some(), ""),
        (
            some(needs=Needs(masters_min=1, masters_max=1, modes=("FILESYSTEM",), shared=True)),
            "1 master; FILESYSTEM; one recovery directory on all hosts",
        ),
        (
            some(needs=Needs(masters_min=3, servers_min=3, workers_min=2)),
            "3 masters or more; 2 workers or more; 3 ZooKeeper servers or more",
        ),
        (some(needs=Needs(kinds=("sparkd",))), "only sparkd"),
        (some(lab_only=("apache",)), "apache: **lab only**"),
        (some(lab_only=("sparkd", "apache")), "**lab only**"),
        (some(lab_only=("sparkd",), needs=Needs(kinds=("sparkd",))), "only sparkd; **lab only**"),
    ],
)
def test_requirements_are_described(drill: Drill, output: str) -> None:
    assert script.describe_drill_requirements(drill) == output


OWN = {"sparkd": {"max_failover_s": Timeout(2, sessions=1)}, "apache": {"max_failover_s": None}}


@pytest.mark.parametrize(
    ("drill", "sparkd", "apache"),
    [
        (some(checks=("failover", "led_again"), bounds=OWN), "session + 2", "measured"),
        (some(name="other", checks=("failover",), needs=Needs(kinds=("sparkd",))), "2", "-"),
        (some(checks=("led_again",)), "3 after rollback", "60 after rollback"),
        (some(checks=("workers_back",)), "-", "-"),
    ],
)
def test_failover_column_shows_the_threshold(drill: Drill, sparkd: str, apache: str) -> None:
    assert [script.format_failover_threshold(drill, kind) for kind in ("sparkd", "apache")] == [sparkd, apache]


def test_every_scenario_of_sparks_own_test_has_a_drill() -> None:
    table = script.render_spark_scenario_table(DRILLS)
    rows = table.splitlines()[2:]
    assert len(rows) == 7
    assert [row for row in rows if row.endswith("| none |")] == []


def test_unknown_spark_scenario_is_rejected() -> None:
    with pytest.raises(ValueError, match="a_drill: Spark's test has no scenario 'rolling'"):
        script.render_spark_scenario_table({"a_drill": some(spark_test="rolling")})


def test_every_drill_for_real_clusters_has_a_disruption_level() -> None:
    rows = re.findall(r"(?m)^\| \d \| ([^|]*)", section("On a cluster that people use"))
    anywhere = {
        drill.name for drill in DRILLS.values() if set(drill.needs.kinds) - set(drill.lab_only) and "ZOOKEEPER" in drill.needs.modes
    }
    assert sorted(name for row in rows for name in re.findall(r"`(\w+)`", row)) == sorted(anywhere)
