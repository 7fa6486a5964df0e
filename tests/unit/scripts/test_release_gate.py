"""scripts/release-gate, in a repository whose make targets only print a test summary."""

import pytest
from release_repository import commit, create_repository, run_script

pytestmark = pytest.mark.extra  # These tests start git, make and the script several times each.

MAKEFILE = """\
lab-test: $(SCENARIO)
ci gate-tests new-seeds example-upgrade faults:
\t@echo ran $@; test "$$STOP" != $@ || kill -KILL 0; test "$$EDIT" != $@ || touch edited
\t@if test "$$TARGET" = $@; then echo "$$SUMMARY"; else echo "===== 3 passed, 1 skipped in 61.20s (0:01:01) ====="; fi
\t@test "$$FAIL" != $@ && test -z "$$KEEP_LAB"
molecule:
\t@echo ran $@; if test "$$TARGET" = $@; then echo "$$SUMMARY"; else echo "INFO     [sparkd > verify] Executed: Successful"; fi
"""
TARGETS = ["ci", "gate-tests", "new-seeds", "example-upgrade", "faults", "molecule"]


@pytest.fixture
def gate(tmp_path):
    create_repository(tmp_path, MAKEFILE)
    return lambda arguments="", **variables: run_script(tmp_path / "scripts/release-gate", arguments, variables)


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
    assert "has not passed the gate. Remaining stages: ci, gate-tests, seeds, faults, operations" in capsys.readouterr().out
    assert gate("--list") == (1, [])


def test_an_interrupted_run_continues(gate):
    assert gate(STOP="example-upgrade")[0] < 0
    assert gate() == (0, TARGETS[3:])


def test_no_result_of_another_commit_or_previous_release_counts(gate, tmp_path):
    first = commit(tmp_path, "-m", "second")
    assert gate(PREVIOUS_RELEASE=first)[0] == 0
    commit(tmp_path, "-m", "third")
    assert gate("--list", PREVIOUS_RELEASE=first) == (1, [])
    assert gate("--accept ci", PREVIOUS_RELEASE=first) == (2, [])
    assert gate(PREVIOUS_RELEASE=first) == (0, TARGETS)
    assert gate(PREVIOUS_RELEASE="HEAD") == (0, ["example-upgrade"])


def test_unknown_input_and_uncommitted_changes_are_rejected(gate):
    assert gate("seeds typo") == gate(PREVIOUS_RELEASE="typo") == (2, [])
    assert gate(EDIT="ci") == (1, ["ci"])
    assert gate() == (2, [])
