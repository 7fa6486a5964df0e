from typing import Any

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st
from support.drills.made_report import LATE, TWICE, check, made, series
from support.drills.pages import HOSTILE, Page
from support.random_budget import scale_to_budget

from ansible_collections.spark_ha.standalone.plugins.plugin_utils.drills.baseline import BASELINES
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.drills.reports.page import LIMIT_BYTES, render_report_page


def reported(report: dict[str, Any], logs: dict[str, str] | None = None) -> Page:
    read = Page(render_report_page(report, logs or {}))
    read.check()
    return read


def test_header_shows_verdict_and_main_measurement() -> None:
    text = reported(made()).text
    assert text.index("passed") < text.index("0.92 s") < text.index("Checks")
    assert "without a leader" in text and "The leader changed from spark83 to spark82" in text
    for word in ("The leading master is killed", "leader_kill", "Spark 4.3.0", "2026-11-21 18:21:27 UTC", "sparkd"):
        assert word in text


def test_measurements_are_shown_with_thresholds_and_stock_values() -> None:
    text = reported(made(checks=[check(), TWICE])).text
    stock = BASELINES["leader_kill"]["max_failover_s"]
    assert f"without a leader 0.915 s at most 2 {stock.value:g} s {stock.text}" in text
    assert "allowed: a and b" in text and "1 known weakness" in text


def test_cpu_contention_is_mentioned() -> None:
    text = reported(made(checks=[LATE], measured={"cpu_short": 0.9})).text
    assert text.index("2.5 s, at most 2 allowed") < text.index("waited for a CPU 90%") < text.index("Checks")


def test_header_lists_failed_checks() -> None:
    read = reported(made(checks=[LATE]))
    assert read.text.index("2.5 s, at most 2 allowed") < read.text.index("Checks")
    assert read.count("tr", "failed") == 1 and read.count("i", "over") == 2


def test_headline_prefers_a_failed_check() -> None:
    lost = check("jobs_failed", "jobs failed of 29", 2, bound=0, unit="", ok=False, why="2, 0 expected")
    text = reported(made(checks=[check(), lost])).text
    assert text.index("2 jobs failed of 29") < text.index("Checks")


def test_aborted_drill_shows_the_reason() -> None:
    assert (
        "aborted" in reported(made(aborted="spark84 is gone")).text and "spark84 is gone" in reported(made(aborted="spark84 is gone")).text
    )
    # Measurements up to the abort are shown but not evaluated.
    broken = reported(
        made(checks=[check(), LATE, check("jobs_failed", "jobs failed", None, ok=False, why="no jobs")], aborted="spark84 is gone")
    )
    assert "not evaluated" in broken.text and "0.915 s" in broken.text and "no jobs" not in broken.text
    assert broken.count("tr", "failed") == 0 and broken.count("tr", "passed") == 0
    refused = reported(made(refused="one master only", checks=[], series={}, measured={}, timeline=[]))
    assert "refused" in refused.text and "one master only" in refused.text and refused.count("svg", "timeline") == 0


def test_there_is_a_picture_for_wide_and_for_narrow_screens_and_a_close_up() -> None:
    assert reported(made()).count("svg", "timeline") == 4
    assert reported(made(series=series(begin_s=-1.0, end_s=3.0))).count("svg", "timeline") == 2


def test_faults_show_what_rolled_them_back() -> None:
    assert "SIGKILL of the leading master (process 15113) spark83 0 s +5 s by the drill" in reported(made()).text
    report = made()
    report["faults"][0].update(healed_at_s=None, healed_by=None)
    assert "no rollback needed" in reported(report).text
    report["faults"][0].update(healed_at_s=None, healed_by="timer")
    assert "by the host's timer" in reported(report).text


def test_a_recovery_directory_is_shown_before_and_after() -> None:
    held = {"before": ["epoch", "app_<1>"], "after": ["epoch"]}
    shown = render_report_page(made(measured={"recovery_directory": held}), {})
    assert "Recovery directory" in shown and "app_&lt;1&gt;" in shown
    assert "<tr><td>epoch</td><td>present</td><td>present</td></tr>" in shown
    assert "Recovery directory" not in render_report_page(made(), {})


def test_allowances_say_whether_they_were_seen() -> None:
    known = [{"check": "two_leaders", "why": "its session ended unnoticed"}, {"check": "states_wrong", "why": "exit 0 is told as ERROR"}]
    text = reported(made(checks=[check(), TWICE], allowances=known)).text
    assert "its session ended unnoticed (seen)" in text and "exit 0 is told as ERROR (not seen this time)" in text


def test_page_is_self_contained_and_supports_dark_and_narrow_screens() -> None:
    text = render_report_page(made(), {})
    assert "default-src 'none'" in text and "prefers-color-scheme: dark" in text and "max-width: 640px" in text
    assert "http:" not in text and "https:" not in text and "url(" not in text and "@import" not in text


def test_logs_are_shown_and_bounded() -> None:
    lines = [f"2026-11-21T18:19:{at % 60:02d} spark82 sparkd[1]: line {at} {'x' * 60}" for at in range(20_000)]
    lines[3] += " ERROR it broke"
    read = reported(made(), {"spark82 spark-master": "\n".join(lines), "spark83 spark-master": "all is well", "spark84 zookeeper": " \n"})
    assert "line 0 " in read.text and "line 19999 " in read.text and "line 9000 " not in read.text and "lines omitted" in read.text
    assert "all is well" in read.text and "spark84 zookeeper" not in read.text
    assert read.count("span", "bad") == 1


@pytest.mark.extra
def test_page_size_is_limited() -> None:
    many = [[at / 10, at / 10 + 0.09, at % 7 != 0] for at in range(-400, 2_600)]
    states = [[at / 10, at / 10 + 0.1, ("ALIVE", None, "STANDBY", "RECOVERING")[at % 4]] for at in range(-400, 2_600)]
    busy = series(
        masters={f"m{number}": states for number in range(3)},
        servers={f"z{number}": states for number in range(5)},
        jobs=many,
        shells=dict.fromkeys(("option", "environment"), many),
        submissions=[[*one, "k" * 300] for one in many],
        workers_alive=[[at / 10, at % 4] for at in range(-400, 2_600)],
        leaderless=[[at, at + 0.5] for at in range(260)],
        faults=[[at, at + 5, "kill"] for at in range(250)],
        end_s=260.0,
    )
    events = [{"at_s": at, "where": "spark82", "event": "x" * 5000, "kind": "master"} for at in range(5000)]
    checks = [check(f"max_{number}_s", "y" * 5000, why="z" * 5000, ok=False) for number in range(40)]
    report = made(checks=checks, series=busy, timeline=events, allowances=[{"check": "x", "why": "w" * 9000}] * 30)
    text = render_report_page(report, {f"host{number} unit": ("v" * 4000 + "\n") * 30 for number in range(60)})
    assert len(text.encode()) < LIMIT_BYTES
    Page(text).check()


def test_host_output_is_escaped() -> None:
    bad = HOSTILE
    report = made(
        checks=[check(text=bad, unit=bad, ok=False, why=bad), check(bad, bad, bad, bound=bad)],
        series=series(
            masters={bad: [[-40, 0, bad], [0, 80, "ALIVE"]]}, submissions=[[0, 1, False, bad]], faults=[[0, 5, bad]], shells={bad: []}
        ),
        timeline=[{"at_s": 0.0, "where": bad, "event": bad, "kind": bad}],
        allowances=[{"check": bad, "why": bad}],
        measured={"old_leader": bad, "new_leader": "x"},
    )
    report["faults"] = [dict.fromkeys(("name", "what", "host", "where", "healed_by", "pid"), bad)]
    for name in ("title", "drill", "cluster", "daemons", "deployment", "time", "inventory_sha256"):
        report[name] = bad
    report["versions"] = {bad: bad, "spark": bad}
    report["baseline"] = {"max_failover_s": {"value": bad, "text": bad, "source": bad}}
    text = render_report_page(report, {bad: bad})
    Page(text).check()
    assert not {"\x00", "\x1b", "\u202e"} & set(text)
    assert reported(report | {"verdict": "aborted", "aborted_because": bad}).count("svg", "timeline") == 4


@settings(max_examples=scale_to_budget(40), deadline=None)
@given(st.text())
def test_arbitrary_text_is_escaped(output: str) -> None:
    report = made(checks=[check(text=output, ok=False, why=output)], aborted=output)
    report["faults"][0].update(what=output, host=output)
    reported(report | {"title": output}, {output: output})


def test_stock_spark_values_are_labelled_as_constants() -> None:
    text = reported(made()).text
    assert "constants, not results of this run" in text and "docs/performance.md describes" in text
