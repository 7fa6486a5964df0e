"""The list of commands, and `make lab-test` in a checkout whose stages only print their commands."""

import os
import re
import runpy
import shlex
import shutil
import subprocess

import pytest
from support.project import ROOT

SCENARIOS = runpy.run_path(str(ROOT / "scripts/lib/lab_scenarios.py"))["SCENARIOS"]
STAGE = """#!/bin/sh
test "$1" != "$FAIL" || exit 1
shift
echo "$* | $SOAK_SEED $HOST_LOSS_RUNS $PREVIOUS_RELEASE"
"""


@pytest.fixture
def make(tmp_path):
    shutil.copy(ROOT / "Makefile", tmp_path)
    shutil.copytree(ROOT / "scripts", tmp_path / "scripts")
    (tmp_path / "scripts/stage").write_text(STAGE)
    environment = {"PATH": f"{ROOT}/.venv/bin:{os.environ['PATH']}"}
    return lambda *arguments: subprocess.run(["make", *arguments], cwd=tmp_path, env=environment, capture_output=True, text=True)


@pytest.mark.parametrize(("arguments", "names"), [([], ["cluster", "demo", "test", "lab-test"]), (["lab-test"], SCENARIOS)])
def test_a_list_fits_on_one_screen(make, arguments, names):
    done = make(*arguments)
    lines = done.stdout.splitlines()
    assert (done.returncode, done.stderr) == (0, "")
    assert set(names) <= set(done.stdout.split())
    assert len(lines) <= 24
    assert [line for line in lines if len(line) > 100] == []


def test_every_target_is_listed_or_documented(make):
    pages = [(ROOT / f"docs/contributing/{name}.md").read_text() for name in ("testing", "releasing")]
    described = re.findall(r"make ([a-z-]+)", "\n".join([make().stdout, *pages]))
    targets = re.findall(r"(?m)^([a-z-]+):", (ROOT / "Makefile").read_text())
    assert set(targets) - set(described) == {"help"}


def test_an_unknown_scenario_is_rejected_before_any_stage(make):
    done = make("lab-test", "SCENARIO=fault")
    assert (done.returncode, done.stdout) == (2, "")
    assert "SCENARIO=fault is not a lab scenario. Did you mean faults?" in done.stderr


def test_a_scenario_installs_its_tools_and_gets_the_variables(make):
    done = make("lab-test", "SCENARIO=damaged-hosts", "SEED=7", "RUNS=3", "PREVIOUS_RELEASE=abc")
    tools, downloads, tests = done.stdout.splitlines()
    assert tools.startswith("scripts/bootstrap check java |")
    assert downloads.startswith("scripts/spark-homes --download |")
    assert re.fullmatch(r"pytest .* tests/lab/damaged_hosts \| 7 3 abc", tests)


@pytest.mark.parametrize(("name", "is_installed"), [("example-upgrade", True), ("host-loss", True), ("faults", False)])
def test_only_a_scenario_that_needs_the_older_runtimes_installs_them(make, name, is_installed):
    *preparations, _ = make("lab-test", f"SCENARIO={name}").stdout.splitlines()
    assert any(line.startswith("scripts/spark-homes --download 3.5 |") for line in preparations) == is_installed


@pytest.mark.parametrize(("stage", "completed"), [("Tools", 0), ("Lab scenario faults-", 1)])
def test_a_failed_stage_ends_the_scenario(make, stage, completed):
    done = make("lab-test", "SCENARIO=faults", f"FAIL={stage}")
    assert (done.returncode, len(done.stdout.splitlines())) == (2, completed)


def test_the_scenarios_name_existing_tests_and_cover_every_package():
    arguments = [argument for scenario in SCENARIOS.values() for argument in shlex.split(scenario.pytest_arguments)]
    paths = [argument for argument in arguments if argument.startswith("tests/")]
    assert [path for path in paths if not (ROOT / path).exists()] == []
    packages = {path.parent.name for path in ROOT.glob("tests/lab/*/__init__.py")}
    assert packages - {path.split("/")[2] for path in paths} == {"power_cut"}, "only `make vm-test` runs a package without an entry"


def test_mentioned_scenarios_exist():
    pages = [ROOT / "README.md", *ROOT.glob("docs/**/*.md")]
    mentioned = re.findall(r"lab-test SCENARIO=([a-z-]+)", "\n".join(page.read_text() for page in pages))
    assert set(mentioned) <= set(SCENARIOS)
