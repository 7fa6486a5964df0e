"""The classes of the committed jars equal those of a new build."""

import subprocess

from support.project import ROOT


def test_a_new_build_changes_no_jar():
    done = subprocess.run([ROOT / "jvm/build", "--check"], capture_output=True, text=True)
    assert done.returncode == 0, done.stderr
