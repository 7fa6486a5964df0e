"""Run pytest with the plugin tests/support/leftovers.py."""

import os
import re
import subprocess
import sys
from pathlib import Path

import pytest
from support.polling import is_running, until
from support.project import ROOT

pytestmark = pytest.mark.extra  # Each test starts pytest.

TEST = """
import subprocess
from support import leftovers
leftovers.GRACE_S = 0.5
def test_command(tmp_path):
    subprocess.run({command!r}, shell=True, cwd=tmp_path, check=True)
"""


def run(directory, command, workers):
    (directory / "test_inner.py").write_text(TEST.format(command=command))
    environ = os.environ | {"PYTHONPATH": str(ROOT / "tests"), "TMPDIR": str(directory), "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1"}
    arguments = [sys.executable, "-m", "pytest", "-p", "support.leftovers", "-p", "xdist", "-n", workers]
    return subprocess.run(arguments, cwd=directory, env=environ, capture_output=True, text=True)


@pytest.mark.parametrize("workers", ["0", "1"])
def test_a_detached_process_fails_the_run_and_is_killed(tmp_path, workers):
    done = run(tmp_path, "touch evidence; env -i setsid sleep 600 &", workers)
    assert done.returncode == 1, done.stdout
    pid = int(re.search(r"test_command left process (\d+)", done.stdout)[1])
    until(lambda: not is_running(pid))
    assert list(tmp_path.rglob("evidence"))


@pytest.mark.parametrize("workers", ["0", "1"])
def test_a_passing_run_removes_its_files(tmp_path, workers):
    done = run(tmp_path, f"mkdir closed; touch closed/file; chmod 0 closed; mktemp >{tmp_path}/name", workers)
    assert done.returncode == 0, done.stdout
    assert not list(tmp_path.rglob("closed"))
    assert not Path((tmp_path / "name").read_text().strip()).exists()
