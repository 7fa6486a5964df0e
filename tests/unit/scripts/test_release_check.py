"""scripts/release-check, in a repository whose make targets only record that they ran."""

import os
import shutil
import subprocess
import sys

import pytest
from project import ROOT

GIT = "git -c user.name=test -c user.email=test@example.org -c commit.gpgsign=false"
MAKEFILE = """\
fuzz slow interop molecule:
\t@echo ran $@; test "$$STOP" != $@ || kill -KILL 0; test "$$EDIT" != $@ || touch edited; test "$$FAIL" != $@
"""


@pytest.fixture
def check(tmp_path):
    (tmp_path / "scripts").mkdir()
    script = shutil.copy(ROOT / "scripts/release-check", tmp_path / "scripts")
    (tmp_path / "collections").symlink_to(ROOT / "collections")
    (tmp_path / "Makefile").write_text(MAKEFILE)
    (tmp_path / ".gitignore").write_text("reports\n")
    subprocess.run(["sh", "-c", f"git init -q && git add . && {GIT} commit -qm first"], cwd=tmp_path, check=True)

    def run(parts="fuzz slow interop", **variables):
        environment = {**os.environ, "MAKEFLAGS": "", "PREVIOUS_RELEASE": "HEAD", **variables}
        done = subprocess.run([sys.executable, script, parts], env=environment, capture_output=True, text=True, start_new_session=True)
        return done.returncode, [line[4:] for line in done.stdout.splitlines() if line.startswith("ran ")]

    return run


def test_a_run_continues_with_the_interrupted_and_failed_parts(check):
    assert check(STOP="slow")[0] < 0
    assert check(FAIL="slow") == (1, ["slow", "interop"])
    assert check() == (0, ["slow"])
    assert check() == (0, [])


def test_a_result_counts_only_for_its_commit_and_its_previous_release(check, tmp_path):
    assert check("slow upgrade") == (0, ["slow", "molecule"])
    subprocess.run([*GIT.split(), "commit", "-qm", "second", "--allow-empty"], cwd=tmp_path, check=True)
    assert check("slow upgrade") == (0, ["slow", "molecule"])
    assert check("slow upgrade", PREVIOUS_RELEASE="HEAD~") == (0, ["molecule"])


def test_unknown_input_and_uncommitted_changes_are_rejected(check, tmp_path):
    assert check("fuzz typo") == check(PREVIOUS_RELEASE="typo") == (2, [])
    assert check(EDIT="fuzz") == (1, ["fuzz"])
    assert check() == (2, [])
    (tmp_path / "edited").unlink()
    assert check("fuzz") == (0, ["fuzz"])
