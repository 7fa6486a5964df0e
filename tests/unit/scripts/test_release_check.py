"""scripts/release-check, in a repository whose make targets only record that they ran."""

import json
import re

import pytest
from release_repository import commit, commit_change, create_repository, run_script
from support.project import ROOT

pytestmark = pytest.mark.extra  # These tests start git, make and the script several times each.

MAKEFILE = """\
lab-test: $(SCENARIO)
fuzz slow interop example-upgrade added:
\t@echo ran $@; test "$$STOP" != $@ || kill -KILL 0; test "$$EDIT" != $@ || touch edited; test "$$FAIL" != $@
drills:
\t@echo ran $(KINDS) on $(TAGS)
"""


@pytest.fixture
def check(tmp_path):
    create_repository(tmp_path, MAKEFILE)
    return lambda parts="fuzz slow interop", **variables: run_script(tmp_path / "scripts/release-check", parts, variables)


def change_result(repository, part, **fields):
    path = repository / f"reports/release-check/{part}.json"
    path.write_text(json.dumps(json.loads(path.read_text()) | fields))


def test_a_run_continues_with_the_interrupted_and_failed_parts(check):
    assert check(STOP="slow")[0] < 0
    assert check(FAIL="slow") == (1, ["slow", "interop"])
    assert check() == (0, ["slow"])
    assert check() == (0, [])


def test_a_result_counts_only_for_its_files_and_its_previous_release(check, tmp_path):
    assert check("slow example-upgrade") == (0, ["slow", "example-upgrade"])
    commit_change(tmp_path, "site.yml")
    assert check("slow example-upgrade") == (0, ["slow", "example-upgrade"])
    assert check("slow example-upgrade", PREVIOUS_RELEASE="HEAD~") == (0, ["example-upgrade"])


def test_a_change_to_the_manual_repeats_only_the_parts_that_read_the_page(check, tmp_path, capsys):
    tested = commit_change(tmp_path, "docs/data.md")
    assert check() == (0, ["fuzz", "slow", "interop"])
    commit_change(tmp_path, "docs/data.md")
    assert check() == (0, ["slow", "interop"])
    assert f"Accepted from the commit {tested}: fuzz\n" in capsys.readouterr().out


def test_only_named_parts_that_passed_are_accepted_from_an_ancestor(check, tmp_path, capsys):
    ancestor = commit_change(tmp_path, "site.yml")
    assert check(FAIL="slow")[0] == 1
    commit_change(tmp_path, "site.yml")
    assert check("fuzz slow --accept fuzz,slow interop") == (0, ["slow", "interop"])
    assert f"Accepted from the commit {ancestor}: fuzz\n" in capsys.readouterr().out
    assert check() == (0, ["fuzz"])


def test_a_result_of_another_branch_or_previous_release_is_not_accepted(check, tmp_path):
    assert check("example-upgrade") == (0, ["example-upgrade"])
    commit_change(tmp_path, "site.yml")
    assert check("example-upgrade --accept example-upgrade", PREVIOUS_RELEASE="HEAD~") == (0, [])
    assert check("example-upgrade slow --accept example-upgrade") == (0, ["example-upgrade", "slow"])
    (tmp_path / "site.yml").write_text("rewritten\n")
    commit(tmp_path, "--amend", "-am", "rewritten")
    assert check("slow --accept slow") == (0, ["slow"])


def test_deployments_on_the_same_hosts_are_one_part(check):
    assert check("drills-apache") == (0, ["apache on lab,lab3", "apache on shared", "apache on single,none"])
    assert check("drills-sparkd-lab3 drills-sparkd-none drills-sparkd-single") == (0, ["sparkd on lab,lab3", "sparkd on single,none"])


def test_unknown_input_and_uncommitted_changes_are_rejected(check, tmp_path):
    assert check("fuzz typo") == check("fuzz --accept typo") == check(PREVIOUS_RELEASE="typo") == (2, [])
    assert check(EDIT="fuzz") == (1, ["fuzz"])
    assert check() == (2, [])
    (tmp_path / "edited").unlink()
    assert check("fuzz") == (0, ["fuzz"])


def test_a_limited_run_starts_with_the_parts_that_passed_least_recently(check, tmp_path):
    assert check("slow") == (0, ["slow"])
    assert check("fuzz slow interop --for 0s") == (0, ["fuzz"])
    assert check("fuzz slow interop --for 0s", FAIL="interop") == (1, ["interop"])
    assert check("fuzz slow interop --for 1h", FAIL="interop") == (1, ["slow", "fuzz", "interop"])
    commit_change(tmp_path, "site.yml")
    assert check("fuzz slow interop --for 1h") == (0, ["interop", "slow", "fuzz"])
    assert check("--for 2") == (2, [])


def test_a_limited_run_omits_a_part_that_does_not_fit_unless_it_is_first(check, tmp_path):
    assert check()[0] == 0
    change_result(tmp_path, "fuzz", seconds=7200)
    change_result(tmp_path, "slow", seconds=7200)
    assert check("fuzz slow interop --for 1h") == (0, ["fuzz", "interop"])


def test_only_results_after_the_previous_minor_release_count_for_the_next(check, tmp_path):
    release = commit(tmp_path, "-m", "release")
    assert check("fuzz", PREVIOUS_RELEASE=release)[0] == 0
    commit_change(tmp_path, "site.yml")
    assert check("slow", PREVIOUS_RELEASE=release)[0] == 0
    commit_change(tmp_path, "site.yml")
    assert check(f"fuzz slow interop --since {release}", PREVIOUS_RELEASE=release) == (0, ["fuzz", "interop"])
    assert check("--since typo") == (2, [])


def test_a_result_of_release_0_6_is_read(check, tmp_path):
    assert check("fuzz") == (0, ["fuzz"])
    path = tmp_path / "reports/release-check/fuzz.json"
    record = json.loads(path.read_text())
    path.write_text(json.dumps({key: record[key] for key in ("result", "commit", "arguments", "seconds")}))
    assert check("fuzz") == (0, [])


def test_a_new_lab_scenario_becomes_a_weekly_part(check, tmp_path, capsys):
    with (tmp_path / "scripts/lib/lab_scenarios.py").open("a") as table:
        table.write('SCENARIOS["added"] = LabScenario("A new scenario", "tests/lab/added")\n')
    commit(tmp_path, "-am", "second")
    check("--weekly-names")
    assert "added" in capsys.readouterr().out.split()
    assert check("added") == (0, ["added"])


def test_every_part_runs_weekly_or_in_the_gate(capsys):
    def output(script, arguments):
        run_script(ROOT / "scripts" / script, arguments, {})
        return capsys.readouterr().out

    weekly = output("release-check", "--weekly-names").split()
    commands = dict(re.findall(r"(?m)^(\S+) .* make (.*)$", output("release-check", "--list")))
    stages = " ".join(re.findall(r" make (.*)", output("release-gate", "--list")))
    assert weekly and set(weekly) < set(commands)
    assert all(command.split(" PREVIOUS_RELEASE")[0] in stages for part, command in commands.items() if part not in weekly)
