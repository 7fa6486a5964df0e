import json
from pathlib import Path
from typing import Any

import pytest
from support.drills.made_report import LATE, TWICE, check, made

from ansible_collections.spark_ha.standalone.plugins.plugin_utils.drills.baseline import BASELINES
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.drills.definitions import DRILLS
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.drills.reports.document import (
    MAIN_CHECKS,
    ReportError,
    failed_checks,
    parse_report,
    select_headline_check,
    tolerated_failed_checks,
)

ROOT = Path(__file__).resolve().parents[4]
DOCUMENT = (ROOT / "docs/reference/drill-report.md").read_text()


@pytest.mark.parametrize(
    ("report", "verdict"),
    [
        (made(), "passed"),
        (made(checks=[check(), TWICE]), "passed"),
        (made(checks=[LATE]), "failed"),
        (made(checks=[LATE, TWICE]), "failed"),
        # A drill without checks does not pass.
        (made(checks=[]), "failed"),
        # The checks of an aborted drill do not determine the verdict.
        (made(checks=[LATE], aborted="the seat is gone"), "aborted"),
        (made(refused="one master"), "refused"),
    ],
)
def test_the_verdict(report: dict[str, Any], verdict: str) -> None:
    assert report["verdict"] == verdict
    assert (report["aborted_because"] != "") == (verdict in ("aborted", "refused"))


def test_allowed_failure_is_listed_separately() -> None:
    report = made(checks=[check(), LATE, TWICE])
    assert [one["name"] for one in failed_checks(report)] == ["max_failover_s"]
    assert [one["name"] for one in tolerated_failed_checks(report)] == ["two_leaders"]


def test_a_report_is_read_as_it_was_written() -> None:
    report = made(checks=[check(), LATE, TWICE])
    assert parse_report(json.dumps(report)) == report


@pytest.mark.parametrize(
    ("change", "output"),
    [
        ({"schema": "spark-ha/drill/1"}, "spark-ha/drill/1"),
        ({"verdict": "excellent"}, "excellent"),
        ({"verdict": 3}, "'verdict'"),
        ({"checks": {}}, "'checks'"),
        ({"checks": [{"name": "x"}]}, "checks"),
        ({"checks": [{**check(), "value": [1]}]}, "checks"),
        ({"checks": [{**check(), "ok": "yes"}]}, "checks"),
        ({"timeline": ["boom"]}, "timeline"),
        ({"run": {"number": "1", "of": None}}, "'run'"),
        ({"baseline": {"max_failover_s": 3}}, "'baseline'"),
        ({"series": None}, "'series'"),
    ],
)
def test_invalid_report_error_names_the_problem(change: dict[str, Any], output: str) -> None:
    with pytest.raises(ReportError, match=output):
        parse_report(json.dumps({**made(), **change}))


@pytest.mark.parametrize("text", ["", "[]", "3", '{"schema": ["x"]}', "[" * 100_000])
def test_invalid_json_is_rejected(text: str) -> None:
    with pytest.raises(ReportError):
        parse_report(text)


def test_main_check_is_chosen_by_priority() -> None:
    watched = check("max_blindness_s", "longest pause", 0.5)
    assert select_headline_check(made(checks=[watched, check()]))["name"] == "max_failover_s"  # type: ignore[index]
    # The preferred check stays the main check even if it has no value.
    assert select_headline_check(made(checks=[watched, check(value=None, ok=False)]))["value"] is None  # type: ignore[index]
    assert select_headline_check(made(checks=[])) is None
    assert select_headline_check(made(checks=[watched])) == watched


def test_unchanged_leader_gets_a_main_measurement() -> None:
    stays = check("leader_changes", "changes of leader", 0, bound="0")
    report = made("zookeeper_follower_loss", checks=[stays], measured={"without_leader_s": 0.0}) | {"group": "ensemble"}
    reported = select_headline_check(report)
    assert reported and (reported["name"], reported["value"], reported["unit"]) == ("max_failover_s", 0.0, "s")
    # The leader did not change, so no leaderless time was measured.
    assert select_headline_check(report | {"measured": {"without_leader_s": None}})["value"] == 0.0  # type: ignore[index]
    gone = check("leader_changes", "changes of leader", None, bound="0", ok=False, why="no leader was seen before the fault")
    assert select_headline_check(report | {"checks": [gone], "measured": {}}) == gone


def test_worker_drill_does_not_use_a_zero_failover_as_main_check() -> None:
    stall = check("max_job_stall_s", "longest time without a finished job", 32.3)
    for led, name in ((0.0, "max_job_stall_s"), (3.1, "max_failover_s")):
        reported = select_headline_check(made("worker_power_cut", checks=[check(value=led), stall]) | {"group": "workers"})
        assert reported and reported["name"] == name
    # Shuffle fetches from the lost host depend on Spark's own timeouts.
    lost = check("max_lost_tasks_s", "until lost tasks ran elsewhere", 2.9)
    reported = select_headline_check(made("worker_power_cut", checks=[stall, lost]) | {"group": "workers"})
    assert reported == lost


def test_every_group_has_main_checks() -> None:
    assert {drill.group for drill in DRILLS.values()} <= MAIN_CHECKS.keys()


def test_the_document_has_every_field() -> None:
    report = made()
    assert [name for name in report if f"`{name}`" not in DOCUMENT] == []
    assert [name for name in (*report["checks"][0], *report["faults"][0], *report["series"]) if f"`{name}`" not in DOCUMENT] == []


def test_baselines_are_of_known_drills_and_have_a_source() -> None:
    assert BASELINES.keys() <= DRILLS.keys()
    sources = {one.source for figures in BASELINES.values() for one in figures.values()}
    assert sources and all((ROOT / source).exists() for source in sources)
