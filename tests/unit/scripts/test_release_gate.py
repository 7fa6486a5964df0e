"""scripts/release-gate, in a repository whose make targets only print a test summary."""

import json
import re
import subprocess

import pytest
from release_repository import commit, commit_change, create_repository, run_script

pytestmark = pytest.mark.extra  # These tests start git, make and the script several times each.

MAKEFILE = """\
lab-test: $(SCENARIO)
manual-tests ci gate-tests new-seeds example-upgrade faults:
\t@echo ran $@; test "$$STOP" != $@ || kill -KILL 0; test "$$EDIT" != $@ || touch edited
\t@if test "$$TARGET" = $@; then echo "$$SUMMARY"; else echo "===== 3 passed, 1 skipped in 61.20s (0:01:01) ====="; fi
\t@test "$$FAIL" != $@ && test -z "$$KEEP_LAB"
molecule:
\t@echo ran $@; if test "$$TARGET" = $@; then echo "$$SUMMARY"; else echo "INFO     [sparkd > verify] Executed: Successful"; fi
"""
TARGETS = ["manual-tests", "ci", "gate-tests", "new-seeds", "example-upgrade", "faults", "molecule"]


@pytest.fixture
def gate(tmp_path):
    create_repository(tmp_path, MAKEFILE)
    defaults = {"PREVIOUS_RELEASE": commit(tmp_path, "-m", "release")}
    return lambda arguments="", **variables: run_script(tmp_path / "scripts/release-gate", arguments, defaults | variables)


def test_the_gate_passes_after_all_stages_and_repeats_none(gate, capsys):
    assert gate(KEEP_LAB="1") == (0, TARGETS)
    assert "has passed the gate" in capsys.readouterr().out
    assert gate() == gate("--list") == (0, [])
    assert gate("seeds --again") == (0, ["new-seeds"])


def test_a_failed_stage_fails_the_gate_and_is_repeated_alone(gate):
    assert gate(FAIL="new-seeds") == (1, TARGETS)
    assert gate() == (0, ["new-seeds"])


@pytest.mark.parametrize(
    ("target", "summary", "result"),
    [
        ("example-upgrade", "==== 5 skipped in 0.10s ====", "skipped"),
        ("faults", "1 skipped, 1 warning in 0.10s", "skipped"),
        ("new-seeds", "no tests ran in 0.01s", "skipped"),
        ("ci", "", "empty"),
        ("faults", "", "empty"),
        ("molecule", "INFO     [sparkd > verify] Executed: Missing playbook", "empty"),
    ],
)
def test_a_stage_that_exits_with_0_without_a_passed_test_fails_the_gate(gate, capsys, target, summary, result):
    assert gate(TARGET=target, SUMMARY=summary) == (1, TARGETS)
    assert f" {result} " in capsys.readouterr().out


def test_a_stage_can_run_alone_but_does_not_pass_the_gate(gate, capsys):
    assert gate("upgrade") == (0, ["example-upgrade"])
    assert "has not passed the gate. Remaining stages: manual, ci, gate-tests, seeds, faults, operations" in capsys.readouterr().out
    assert gate("--list") == (1, [])


def test_an_interrupted_run_continues(gate):
    assert gate(STOP="example-upgrade")[0] < 0
    assert gate() == (0, TARGETS[4:])


def test_no_result_of_other_code_or_another_previous_release_counts(gate, tmp_path):
    first = commit(tmp_path, "-m", "second")
    assert gate(PREVIOUS_RELEASE=first)[0] == 0
    commit_change(tmp_path, "site.yml")
    assert gate("--list", PREVIOUS_RELEASE=first) == (1, [])
    assert gate("--accept ci", PREVIOUS_RELEASE=first) == (2, [])
    assert gate(PREVIOUS_RELEASE=first) == (0, TARGETS)
    assert gate(PREVIOUS_RELEASE="HEAD") == (0, ["example-upgrade"])


def test_a_change_to_the_manual_repeats_one_stage_and_the_report_names_each_commit(gate, tmp_path, capsys):
    first = commit_change(tmp_path, "docs/debug.md")
    assert gate() == (0, TARGETS)
    second = commit_change(tmp_path, "docs/debug.md")
    assert gate("--list") == (1, [])
    capsys.readouterr()
    assert gate() == (0, ["manual-tests"])
    report = capsys.readouterr().out
    commits = dict(re.findall(r"(?m)^(\S+) +passed +(\w+)", report))
    assert commits == {"manual": second, **dict.fromkeys(["ci", "gate-tests", "seeds", "upgrade", "faults", "operations"], first)}
    assert f"The stage faults ran on {first}" in report
    assert f"{second} has passed the gate" in report


@pytest.mark.parametrize(
    ("path", "repeated"),
    [("CHANGELOG.md", ["manual-tests", "example-upgrade"]), ("docs/tutorial.md", ["manual-tests", "ci", "gate-tests"])],
)
def test_a_change_to_a_page_repeats_the_stages_that_read_it(gate, tmp_path, path, repeated):
    assert gate() == (0, TARGETS)
    commit_change(tmp_path, path)
    assert gate() == (0, repeated)


def test_a_new_commit_with_the_same_files_repeats_only_the_failed_stage(gate, tmp_path):
    assert gate(FAIL="faults")[0] == 1
    commit(tmp_path, "-m", "second")
    assert gate() == (0, ["faults"])


def test_a_code_change_counts_although_the_last_commit_changes_only_the_manual(gate, tmp_path):
    assert gate("faults") == (0, ["faults"])
    commit_change(tmp_path, "site.yml")
    commit_change(tmp_path, "docs/debug.md")
    assert gate("faults") == (0, ["faults"])


@pytest.mark.parametrize("change", ["git mv site.yml site.md", "git rm -q site.yml", "chmod +x site.yml"])
def test_a_move_a_removal_and_a_new_mode_count_as_changes(gate, tmp_path, change):
    commit_change(tmp_path, "site.yml")
    assert gate("faults") == (0, ["faults"])
    subprocess.run(change.split(), cwd=tmp_path, check=True)
    commit(tmp_path, "-am", "third")
    assert gate("faults") == (0, ["faults"])


def test_a_result_of_a_pruned_commit_does_not_count(gate, tmp_path):
    assert gate("faults") == (0, ["faults"])
    path = tmp_path / "reports/release-gate/faults.json"
    path.write_text(json.dumps(json.loads(path.read_text()) | {"commit": "1" * 40}))
    assert gate("faults") == (0, ["faults"])


def test_unknown_input_and_uncommitted_changes_are_rejected(gate):
    assert gate("seeds typo") == gate(PREVIOUS_RELEASE="typo") == (2, [])
    assert gate(EDIT="ci") == (1, ["manual-tests", "ci"])
    assert gate() == (2, [])
