"""On an unsupported Python, a playbook prints the version error before Ansible loads code that this Python cannot parse."""

import ast
import subprocess
import sys
from pathlib import Path

import pytest
from playing import ROOT

OLD_PYTHON = (3, 11)
#: Runs ansible-playbook with the version number of an old Python, and prints the path of each file that was loaded.
PLAYBOOK_ON_OLD_PYTHON = """
import atexit, platform, sys
from ansible.cli.playbook import main

@atexit.register
def print_loaded_files():
    for module in list(sys.modules.values()):
        print("loaded:", getattr(module, "__file__", None))

platform.python_version = lambda: "3.11.2"
main(["ansible-playbook", sys.argv[1]])
"""


@pytest.mark.parametrize("playbook", ["site.yml", "playbooks/drills/leader_kill.yml", "playbooks/lab/up.yml"])
def test_only_code_for_old_pythons_is_loaded_before_the_error(playbook):
    done = subprocess.run([sys.executable, "-c", PLAYBOOK_ON_OLD_PYTHON, playbook], cwd=ROOT, capture_output=True, text=True, timeout=120)
    assert done.returncode != 0
    assert "on Python 3.11.2" in done.stderr, done.stderr

    loaded = {Path(line.removeprefix("loaded: ")).resolve() for line in done.stdout.splitlines() if line.startswith("loaded: /")}
    plugins = {path for path in loaded if path.is_relative_to(ROOT / "plugins") and path.suffix == ".py"}
    # pyproject.toml and scripts/typecheck hold the same files to Python 3.11.
    assert {str(path.relative_to(ROOT / "plugins")) for path in plugins if path.parent.name != "callback"} == {
        "lookup/required_hosts.py",
        "plugin_utils/ansible_version.py",
        "plugin_utils/commands.py",
    }
    for path in plugins:
        ast.parse(path.read_bytes(), path, feature_version=OLD_PYTHON)
