"""In CI, a test that lacks a tool fails, however it is skipped."""

import os
import subprocess
import sys

import pytest
from support.project import ROOT

TESTS = """\
import pytest

@pytest.mark.skipif(True, reason="no visudo")
def test_marked(): ...
def test_called(): pytest.skip("no nft")
def test_other_engine(): pytest.skip("not applicable: no sessions")
"""


@pytest.mark.parametrize(("ci", "summary"), [("true", "1 failed, 1 skipped, 2 errors"), ("", "4 skipped")])
def test_only_ci_rejects_skips(tmp_path, ci, summary):
    (tmp_path / "test_tools.py").write_text(TESTS)
    (tmp_path / "test_import.py").write_text("import pytest\npytest.importorskip('no_such_package')")
    environment = {**os.environ, "CI": ci, "PYTHONPATH": str(ROOT / "tests"), "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1"}
    command = [sys.executable, "-m", "pytest", "-q", "--color=no", "-p", "support.strict_skips", "--continue-on-collection-errors"]
    done = subprocess.run(command, cwd=tmp_path, env=environment, capture_output=True, text=True)
    assert (done.returncode, done.stdout.splitlines()[-1].partition(" in ")[0]) == (int(bool(ci)), summary)
