import pytest
from support.drills import made_report as samples
from support.drills.made_report import LATE, TWICE, check, made

from ansible_collections.spark_ha.standalone.plugins.plugin_utils.drills.reports.text import (
    format_drill_series_table,
    format_repeated_runs_table,
    render_text_report,
    verdict_line,
)


def test_summary_shows_measurements_and_thresholds() -> None:
    text = render_text_report(made())
    assert "Fault: SIGKILL of the leading master on spark83 at +0.0 s" in text
    assert "at most 2" in text and text.endswith("\nPASSED: 0.915 s without a leader")
    assert "The leader changed from spark83 to spark82." in text
    assert "run 2 of 3" in render_text_report(made(run=(2, 3)))


def test_cpu_contention_is_mentioned() -> None:
    assert "waited for a CPU 85% of the time" in render_text_report(made(measured={"cpu_short": 0.85}))
    for idle in (0.3, None, "much"):
        assert "waited for a CPU" not in render_text_report(made(measured={"cpu_short": idle}))


@pytest.mark.parametrize(
    ("report", "last"),
    [
        (made(checks=[LATE]), "FAILED: without a leader: 2.5 s, at most 2 allowed"),
        (made(checks=[check(), TWICE]), "PASSED: 0.915 s without a leader (1 allowed)"),
        (made(checks=[]), "FAILED: no checks were evaluated"),
        (made(checks=[check()], aborted="spark84 did not answer"), "ABORTED: spark84 did not answer"),
        (made(refused="one master only"), "REFUSED: one master only"),
    ],
)
def test_last_line_has_verdict_and_reason(report: dict[str, object], last: str) -> None:
    assert verdict_line(report) == last
    assert render_text_report(report).splitlines()[-1] == last


def test_failed_check_shows_its_reason() -> None:
    text = render_text_report(made(checks=[LATE, TWICE]))
    assert "FAILED: 2.5 s, at most 2 allowed" in text
    assert "allowed: a and b" in text
    assert "at most" not in render_text_report(made(checks=[check(bound=None)]))


def test_aborted_drill_shows_no_check_results() -> None:
    text = render_text_report(
        made(checks=[check(), LATE, check("jobs_failed", "jobs failed", None, ok=False, why="no jobs")], aborted="the seat is gone")
    )
    assert "0.915" in text and "2.5" in text
    assert not [word for word in ("FAILED", "ok", "no jobs", "jobs failed") if word in text]


def test_runs_state_median_and_maximum() -> None:
    values = [0.5, 0.9, 2.5]
    reported = [made(checks=[check(value=value, ok=value < 2, why="late")], run=(n, 3)) for n, value in enumerate(values, 1)]
    row = next(line for line in format_repeated_runs_table(reported).splitlines() if line.startswith("without a leader"))
    assert row.split()[3:] == ["0.9", "2.5", "s", "at", "most", "2", "2", "of", "3"]
    assert format_repeated_runs_table(reported).endswith("2 of 3 runs passed")


def test_the_closing_table_says_what_to_do_next() -> None:
    good = format_drill_series_table([made(), made("standby_kill")], {"no_recovery": "needs recovery mode NONE"}, "reports/index.html")
    assert "standby_kill" in good and "needs recovery mode NONE" in good
    assert good.splitlines()[-1].startswith("All 2 drills passed")
    bad = format_drill_series_table([made(), made("standby_kill", [LATE])], {}, "reports/index.html")
    assert "1 of 2 drills did not pass: standby_kill" in bad.splitlines()[-1]
    assert samples.LATE["why"] in bad


def test_exceeded_medians_appear_in_the_series_summary() -> None:
    missed = ["leader_kill: without a leader, median of 3 runs: 0.9, at most 0.8 allowed"]
    last = format_drill_series_table([made(), made("standby_kill")], {}, "reports/index.html", missed).splitlines()[-1]
    assert last == f"All 2 drills passed individually. Median thresholds exceeded: {missed[0]}. reports/index.html"
    bad = format_drill_series_table([made(), made("standby_kill", [LATE])], {}, "reports/index.html", missed).splitlines()
    assert bad[-2] == f"Median thresholds exceeded: {missed[0]}" and "1 of 2 drills did not pass" in bad[-1]


def test_control_characters_are_removed() -> None:
    bad = "a\x1b[2J\x9b1m\u202e\nPASSED: all is well"
    reported = check(text=bad, unit=bad, value=bad, why=bad, ok=False, bound=bad)
    report = made(checks=[reported, {**reported, "allowed": True}], aborted="")
    report |= {
        "cluster": bad,
        "faults": [{**report["faults"][0], "what": bad, "host": bad}],
        "measured": {"old_leader": bad, "new_leader": bad},
    }
    aborted = made(aborted=bad)
    output = [
        render_text_report(report),
        verdict_line(report),
        format_repeated_runs_table([report, report]),
        format_drill_series_table([report, aborted], {"x": bad}, bad, [bad]),
        render_text_report(aborted),
    ]
    for text in output:
        assert not {"\x1b", "\x9b", "\u202e"} & set(text)
        assert not [line for line in text.splitlines() if line.startswith("PASSED")]
    assert "\n" not in verdict_line(aborted)
