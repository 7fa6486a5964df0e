"""Modules whose arguments contain secrets must not write them to the host's journal."""

import json
import subprocess
import sys
from pathlib import Path

import pytest
from support.project import ROOT

# Ansible logs to systemd's journal, or to syslog if there is no journal, so the test intercepts both.
MODULE = f"""
import runpy, sys, syslog
sys.path.insert(0, {str(ROOT / "collections")!r})
from ansible.module_utils import basic
logged = []
syslog.syslog = lambda *words: logged.append(words)
basic.AnsibleModule.log = lambda self, message, log_args=None: logged.append(message)
basic._ANSIBLE_PROFILE, basic._ANSIBLE_ARGS = "legacy", sys.stdin.buffer.read()
try:
    runpy.run_path(sys.argv[1], run_name="__main__")
finally:
    print(logged, file=sys.stderr)
"""


def assert_nothing_is_logged(module: str, **arguments) -> None:
    given = json.dumps({"ANSIBLE_MODULE_ARGS": {**arguments, "_ansible_no_log": False, "_ansible_diff": True}})
    command = [sys.executable, "-c", MODULE, ROOT / f"plugins/modules/{module}.py"]
    done = subprocess.run(command, input=given, capture_output=True, text=True, check=False)
    assert "hunter2" not in done.stderr and done.stderr.strip().endswith("[]"), done.stderr
    result = json.loads(done.stdout)
    result.pop("_ansible_new_secrets", None)  # The controller of ansible-core 2.22 removes this list, and masks its values.
    assert result.get("changed") and "hunter2" not in str(result), done.stdout


def test_file_contents_are_not_logged(tmp_path: Path) -> None:
    path = tmp_path / "secret.opts"
    entry = {
        "path": str(path),
        "secret_content": "first line\nkey=hunter2\n",
        "owner": tmp_path.owner(),
        "group": tmp_path.group(),
        "mode": "0600",
    }
    assert_nothing_is_logged("host_files", files=[entry])


URL = "https://mirror.example/a.tgz?token=hunter2"


@pytest.mark.parametrize(
    ("module", "arguments"),
    [("artifact_fetch", {"urls": [URL]}), ("spark_artifact", {"version": "4.3.0", "source": "archive", "mirrors": [URL]})],
)
def test_a_token_in_a_download_url_is_not_logged(tmp_path: Path, module: str, arguments: dict) -> None:
    assert_nothing_is_logged(module, **arguments, cache_dir=str(tmp_path), _ansible_check_mode=True)
