"""`make bench` fails only on regressions and broken rows, and its baseline runs the earlier commit's code."""

import math
import subprocess
import sys
from itertools import cycle

import checkouts
import pytest
from comparison import compare, summary, text
from table import Row


def side(*values, **fields):
    """Return a measurement that yields the next value in each round. A string is an error."""
    rows = [Row("row", failed=one, **fields) if isinstance(one, str) else Row("row", sparkd=[one], **fields) for one in values]
    return cycle({"key": row} for row in rows).__next__


def summarize(found):
    return summary({key: one.row for key, one in found.items()}, found)


@pytest.mark.parametrize(
    ("new", "old", "unit", "verdict", "rounds", "code"),
    [
        pytest.param([1.0], [1.0], "s", "ok", 1, 0, id="equal"),
        pytest.param([0.5], [1.0], "s", "ok", 1, 0, id="faster"),
        pytest.param([1.08], [1.0], "s", "ok", 5, 0, id="within the tolerance"),
        pytest.param([0.004], [0.001], "s", "ok", 1, 0, id="below the resolution"),
        pytest.param([3.0, 1.0, 1.0], [1.0], "s", "ok", 3, 0, id="one slow round"),
        pytest.param([1.3, 1.4], [1.0, 1.0, 1.5], "s", "inconclusive", 5, 0, id="noisy"),
        pytest.param([1.15, 1.2], [1.0, 1.05], "s", "REGRESSION", 5, 1, id="slower"),
        pytest.param([850], [1000], "/s", "REGRESSION", 5, 1, id="lower rate"),
        pytest.param([2000], [1000], "/s", "ok", 1, 0, id="higher rate"),
        pytest.param([1], [0], "count", "REGRESSION", 5, 1, id="baseline of 0"),
        pytest.param([2.0, "wrong"], [1.0], "s", "BROKEN", 2, 1, id="error in a later round"),
        pytest.param([math.inf], [math.inf], "s", "BROKEN", 1, 1, id="timeout on both sides"),
        pytest.param([1.0], ["ImportError"], "s", "not compared", 1, 0, id="new row"),
        pytest.param([2.0], [1.0, "error"], "s", "inconclusive", 5, 0, id="too few baseline rounds"),
    ],
)
def test_verdict_and_exit_code(new, old, unit, verdict, rounds, code):
    found = compare(side(*new, unit=unit), side(*old, unit=unit))
    assert (found["key"].verdict, len(found["key"].current), summarize(found)[1]) == (verdict, rounds, code)
    assert verdict in text(found, "abc")


def test_the_sides_take_turns_to_run_first():
    order = []
    compare(lambda: order.append("new") or side(2.0)(), lambda: order.append("old") or side(1.0)())
    assert order[:6] == ["old", "new", "new", "old", "old", "new"]


def test_the_table_has_both_values_and_their_ratio():
    assert "| 4 | 3 | 0.75 |" in text(compare(side(3.0), side(4.0)), "abc")


def test_an_unmet_goal_is_printed_with_its_measurement_and_does_not_fail():
    lines, code = summarize(compare(side(1468, unit="/s", min_bound=3000), side(1468, unit="/s")))
    assert code == 0
    assert "key: 1468 (1468 to 1468, n=1) /s; goal: >= 3000" in lines


def test_without_a_baseline_only_a_broken_row_fails():
    assert [summary(side(value, max_bound=1.0)(), {})[1] for value in (2.0, "wrong", math.inf)] == [0, 1, 1]


@pytest.fixture
def repository(tmp_path):
    """Return a repository whose files contain AGE = 'old' in HEAD, and AGE = 'new' in the working tree."""
    root = tmp_path / "repository"
    files = [root / "daemons/sparkd/__init__.py", root / "tests/rows.py"]
    for file in files:
        file.parent.mkdir(parents=True)
        file.write_text("AGE = 'old'")
    for command in ("init -q", "add .", "-c user.name=test -c user.email=test@example.com -c commit.gpgsign=false commit -qm old"):
        subprocess.run(["git", *command.split()], cwd=root, check=True)
    for file in files:
        file.write_text("AGE = 'new'")
    return root


def test_the_baseline_has_the_old_daemons_and_the_new_benchmark(repository, tmp_path):
    baseline = checkouts.export(repository, "HEAD", tmp_path / "baseline")
    command = [sys.executable, "-c", "import sparkd, rows; print(sparkd.AGE, rows.AGE)"]
    assert subprocess.check_output(command, cwd=baseline / "tests", env=checkouts.environment(baseline), text=True) == "old new\n"


def test_an_unknown_commit_is_named(repository, tmp_path):
    with pytest.raises(SystemExit, match="'typo' is not a commit"):
        checkouts.export(repository, "typo", tmp_path / "baseline")


def test_a_baseline_without_sparkd_does_not_use_the_installed_package(tmp_path):
    with pytest.raises(SystemExit):
        checkouts.environment(tmp_path)
