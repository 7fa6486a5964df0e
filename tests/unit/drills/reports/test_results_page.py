"""Tests of scripts/drill-results, which updates the table in docs/performance.md from drill reports."""

import json
from pathlib import Path
from typing import Any

import pytest
from support import project
from support.drills.made_report import LATE, TWICE, check, made
from support.project import ROOT

script = project.script("drill-results")


def save(home: Path, *reports: dict[str, Any]) -> Path:
    for number, one in enumerate(reports):
        (home / f"{one['drill']}-{number}").mkdir(parents=True)
        (home / f"{one['drill']}-{number}" / "report.json").write_text(json.dumps(one))
    return home


def soak(**violated: int) -> dict[str, Any]:
    rules = [check(rule, rule, count, bound=0, unit="", ok=not count, allowed=rule == "overlap") for rule, count in violated.items()]
    known = {"overlap": "so they are"}
    listed = [{"rule": rule, "at_s": 60.0, "text": "as seen", "known": known.get(rule, "")} for rule, count in violated.items() if count]
    figures = {"faults": 3, "changes_of_leader": 2, "acknowledged": 99, "jobs": 50, "faults_by_drill": {"leader_kill": 3}}
    report = made("soak", rules, "apache", measured={**figures, "without_leader_s": 3.25, "violations": listed})
    return {**report, "title": "Random faults for 60 minutes, seed 1"}


def table(*reports: dict[str, Any], tmp: Path, before: str = "") -> list[str]:
    rows: str = script.render_drill_results_table(script.read_reports([save(tmp, *reports)]), before)
    return rows.splitlines()[2:]


def test_row_shows_the_latest_run_of_each_implementation(tmp_path: Path) -> None:
    old, new = made(checks=[LATE], time="2026-11-20T00:00:00+00:00"), made(checks=[check(value=0.5)])
    apache = made(daemons="apache", checks=[check(value=3.6, bound=5.0), TWICE])
    assert table(old, new, apache, tmp=tmp_path) == ["| `leader_kill` | 4.3.0 | without a leader | 0.5 s | 3.6 s * |"]


def test_failed_run_is_marked_and_unsupported_implementation_shows_a_dash(tmp_path: Path) -> None:
    rows = table(made(checks=[LATE]), made("leader_hang_unwatched"), tmp=tmp_path)
    assert rows == [
        "| `leader_kill` | 4.3.0 | without a leader | **failed** 2.5 s |  |",
        "| `leader_hang_unwatched` | 4.3.0 | without a leader | 0.92 s | - |",
    ]


def test_series_shows_median_and_maximum(tmp_path: Path) -> None:
    runs = [
        made(checks=[check(value=value)], run=(number, 3), time=f"2026-11-2{number}") for number, value in enumerate((0.4, 0.9, 0.6), 1)
    ]
    assert table(*runs, tmp=tmp_path) == ["| `leader_kill` | 4.3.0 | without a leader | 0.6 s, median of 3, at most 0.9 s |  |"]


def test_each_spark_version_has_its_own_row(tmp_path: Path) -> None:
    older = made(checks=[check(value=0.7)])
    older["versions"] = {**older["versions"], "spark": "3.5.9"}
    assert [row.split("|")[2].strip() for row in table(made(), older, tmp=tmp_path)] == ["4.3.0", "3.5.9"]


def test_count_is_shown_with_its_total(tmp_path: Path) -> None:
    kept = check("queued_kept", "drivers that waited and were lost, of 4", 1, bound=0, unit="", ok=False)
    report = made("queued_drivers_survive", [kept]) | {"group": "work"}
    assert table(report, tmp=tmp_path) == [
        "| `queued_drivers_survive` | 4.3.0 | drivers that waited and were lost | **failed** 1 of 4 |  |"
    ]


def test_soak_row_separates_violations_from_known_weaknesses(tmp_path: Path) -> None:
    lines = script.render_soak_results_table(script.read_reports([save(tmp_path, soak(overlap=2, work_cut=1, work_lost=0))])).splitlines()
    assert lines[2:] == ["| apache, random faults for 60 minutes, seed 1 | 4.3.0 | 3 | 2 | 99 | 50 | 3.25 s | `work_cut` 1 | `overlap` 2 |"]


def test_soak_row_counts_leader_changes_without_a_fault(tmp_path: Path) -> None:
    report = soak(work_lost=0)
    report["measured"]["changes_without_fault"] = 1
    assert "| 3 | 2, 1 of them without a fault | 99 |" in script.render_soak_results_table(script.read_reports([save(tmp_path, report)]))


def test_the_command_prints_soaks_and_names_a_rejected_soak(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    rejected = made("soak", [], measured={}, refused="the cluster is not healthy")
    monkeypatch.setattr("sys.argv", ["drill-results", str(save(tmp_path, soak(overlap=1), rejected))])
    assert script.main() == 0
    output = capsys.readouterr()
    assert "| apache, random faults for 60 minutes, seed 1 |" in output.out
    assert "which has no measurements" in output.err


def test_results_without_a_new_report_are_kept(tmp_path: Path) -> None:
    older = [
        "| `leader_kill` | 4.3.0 | an edited description | 0.5 s | **failed** 9 s |",
        "| `leader_stop` | 3.5.9 | without a leader |  | 1 s |",
        "| `leader_hang_unwatched` | 4.3.0 | without a leader | 4 s | - |",
        "| `no_drill_any_more` | 4.3.0 | without a leader | 1 s | 2 s |",
    ]
    assert table(made(daemons="apache", checks=[check(value=3.6, bound=5.0)]), tmp=tmp_path, before="\n".join(older) + "\n") == [
        "| `leader_kill` | 4.3.0 | an edited description | 0.5 s | 3.6 s |",
        older[2],
        older[1],
    ]


def test_only_the_drills_on_the_performance_page_are_updated(tmp_path: Path) -> None:
    entries = script.read_reports([save(tmp_path, made(checks=[LATE]), made("leader_hang_unwatched"))])
    page = script.page_with_new_results((ROOT / "docs/performance.md").read_text(), entries)
    assert "| `leader_kill` | 4.3.0 | time without a leader | **failed** 2.5 s |" in page
    assert "leader_hang_unwatched" not in page


def test_missing_or_invalid_report_raises_an_error(tmp_path: Path) -> None:
    with pytest.raises(ValueError, match="contains no report"):
        script.read_reports([tmp_path])
    broken = save(tmp_path, made())
    (broken / "leader_kill-0" / "report.json").write_text("{")
    with pytest.raises(ValueError, match=r"leader_kill-0/report\.json was skipped: "):
        script.read_reports([broken])
