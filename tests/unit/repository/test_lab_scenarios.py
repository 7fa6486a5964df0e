"""The lab scenarios' collection, order and life cycle, without containers."""

import os
import shutil
import subprocess
import sys

import pytest
from support.project import ROOT

SCENARIO = """
import pytest
from labs import Lab, Scenario

for action in ("start", "stop", "remove"):
    setattr(Lab, f"{action}_hosts", lambda lab, action=action: print(f"\\nEVENT {action} {lab.scenario.name}"))

@pytest.fixture(scope="package")
def scenario():
    return Scenario(__package__)
"""
TEST = """
import pytest

{decorator}
def test_hosts(lab):
    assert list(lab.hosts) == ["spark-a", "spark-b", "spark-c"]
    print("\\nEVENT {name}", lab.scenario.name)
"""


@pytest.fixture
def checkout(tmp_path):
    """A checkout with the real fixture and the scenarios `one` and `two`, which print their events instead of creating hosts."""
    shutil.copytree(ROOT / "inventory/example", tmp_path / "inventory/example")
    shutil.copytree(ROOT / "tests/support", tmp_path / "tests/support")
    (tmp_path / "tests/lab").mkdir()
    for path in (ROOT / "pyproject.toml", *ROOT.glob("tests/*.py"), *ROOT.glob("tests/lab/*.py")):
        shutil.copy(path, tmp_path / path.relative_to(ROOT))
    scenarios = {"one": {"a": "@pytest.mark.lab_last", "b": "", "c": "@pytest.mark.lab_first"}, "two": {"a": ""}}
    for scenario, decorators in scenarios.items():
        package = tmp_path / "tests/lab" / scenario
        package.mkdir()
        (package / "__init__.py").touch()
        (package / "conftest.py").write_text(SCENARIO)
        for name, decorator in decorators.items():
            (package / f"test_{name}.py").write_text(TEST.format(name=name, decorator=decorator))
    return tmp_path


def events(checkout, *paths, keep=""):
    environ = os.environ | {"KEEP_LAB": keep, "SPARK_HA_CACHE": str(checkout / "cache"), "PYTEST_ADDOPTS": ""}
    done = subprocess.run([sys.executable, "-m", "pytest", "-s", *paths], cwd=checkout, env=environ, capture_output=True, text=True)
    assert done.returncode in (pytest.ExitCode.OK, pytest.ExitCode.NO_TESTS_COLLECTED), done.stdout + done.stderr
    return [line.removeprefix("EVENT ") for line in done.stdout.splitlines() if line.startswith("EVENT ")]


def test_pytest_without_a_path_starts_no_lab(checkout):
    assert events(checkout) == []


def test_the_files_of_a_scenario_share_one_lab_in_the_order_of_their_markers(checkout):
    one = ["remove one", "start one", "c one", "b one", "a one", "remove one"]
    two = ["remove two", "start two", "a two", "remove two"]
    assert events(checkout, "tests/lab") == one + two


@pytest.mark.extra
def test_kept_hosts_are_reused_only_by_the_same_scenario_with_keep_lab(checkout):
    events(checkout, "tests/lab/one", keep="1")
    assert events(checkout, "tests/lab/two", keep="1") == ["remove two", "start two", "a two", "stop two"]
    assert not (checkout / ".cache/lab/one").exists()
    assert events(checkout, "tests/lab/two", keep="1") == ["start two", "a two", "stop two"]
    assert events(checkout, "tests/lab/two") == ["remove two", "start two", "a two", "remove two"]


def test_every_scenario_is_a_package():
    """Outside a package, pytest would keep a scenario's lab for the following scenarios."""
    directories = {path.parent for path in ROOT.glob("tests/lab/*/**/conftest.py")}
    assert [directory for directory in directories if not (directory / "__init__.py").exists()] == []
