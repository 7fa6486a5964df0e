"""The output of the callback concise."""

import json
import re
import sys
from pathlib import Path

import pytest
from playing import ROOT, run
from unreachable import failing_ssh

PLAYBOOK = """
- name: Nothing to do
  hosts: a:b
  gather_facts: false
  tasks: [{name: Skipped, ping: {}, when: false}]
- name: First phase
  hosts: all
  gather_facts: false
  tasks:
    - {name: Unchanged, ping: {}}
    - {name: "Write {{ 'files' }}", copy: {content: "new line\\n", dest: "{{ playbook_dir }}/file"}, check_mode: true}
    - {name: Loop, command: "true", loop: [x, y], changed_when: item == 'y'}
    - {name: Warn, warn: {}}
    - {name: Message, debug: {msg: "one\\ntwo"}, run_once: true}
    - {name: Hidden, command: echo hidden-text, no_log: true, failed_when: true, ignore_errors: true}
    - {name: Command, shell: "echo the cause >&2; false", loop: [z], ignore_errors: true}
    - {name: Condition, command: echo fine, changed_when: misspelled, ignore_errors: true}
    - {name: Reject, assert: {that: false, fail_msg: The value is wrong., quiet: true}}
"""
WARN = """
from ansible.plugins.action import ActionBase
class ActionModule(ActionBase):
    def run(self, tmp=None, task_vars=None):
        self._display.warning("Take care.")
        return {}
"""


@pytest.fixture
def inventory(tmp_path: Path) -> Path:
    local = f"ansible_connection=local ansible_python_interpreter={sys.executable}"
    (tmp_path / "hosts.ini").write_text(f"a {local}\nb {local}\ndown ansible_ssh_executable={failing_ssh(tmp_path)}\n")
    (tmp_path / "play.yml").write_text(PLAYBOOK)
    (tmp_path / "action_plugins").mkdir()
    (tmp_path / "action_plugins/warn.py").write_text(WARN)
    return tmp_path / "hosts.ini"


def test_each_change_error_and_warning_is_printed_once(inventory: Path) -> None:
    code, output = run(inventory, inventory.with_name("play.yml"), "--diff")
    body, _, end = output.partition("PLAY RECAP")
    assert code != 0
    assert re.findall(r"(?m)^ +[\d.]+ s  (.*)", output) == ["Ended: First phase"], output
    assert body.startswith("PLAY [First phase]\nTASK [") and body.count("PLAY [") == 1
    assert "TASK [Write files]\ndiff: [a, b]\n" in body and body.count("+new line") == 1
    assert "TASK [Loop]\nchanged: [a, b] (item=y)\n" in body and "item=x" not in body
    assert "'misspelled' is undefined" in body
    assert "ok: [a]\none\ntwo\n" in body
    assert "TASK [Reject]\nfailed: [a, b] The value is wrong.\n" in body
    assert [output.count(text) for text in ("The value is wrong.", "the cause", "unreachable: [down] ")] == [1, 1, 1]
    assert not re.search("Skipped|hidden-text|evaluated_to|Origin|ok: .b|PHASE TIMES", output), output
    assert re.search(r"(?m)^a +: ok=\d+ +changed=\d", end)
    assert re.findall(r"(?m)^(?:Warnings?: .*|UNREACHABLE: \w+|FAILED on [\w, ]+)", end) == [
        "Warnings: 1 (see above)",
        "UNREACHABLE: down",
        "FAILED on a, b",
    ]
    assert "[WARNING]: Take care." in output and output.count("Take care.") == 1


def run_delegated_loops(inventory: Path, command: str, no_log: bool) -> tuple[int, str]:
    task = {"command": command, "delegate_to": "{{ item }}", "loop": ["down", "b"], "ignore_unreachable": True, "no_log": no_log}
    inventory.with_name("play.yml").write_text(json.dumps([{"hosts": "a", "gather_facts": False, "tasks": [task, task]}]))
    return run(inventory, inventory.with_name("play.yml"))


@pytest.mark.parametrize("no_log", [True, False])
def test_an_unreachable_delegate_is_named_once_and_is_not_a_failure(inventory: Path, no_log: bool) -> None:
    code, output = run_delegated_loops(inventory, "true", no_log)
    assert code == 0, output
    assert re.findall(r"(?m)^(?:unreachable|failed).*?\]", output) == ["unreachable (ignored): [down]"], output


def test_an_unreachable_delegate_does_not_hide_the_failure_of_another_item(inventory: Path) -> None:
    code, output = run_delegated_loops(inventory, "false", no_log=True)
    assert code != 0 and "failed: [a]" in output, output


def test_the_error_of_a_task_is_printed_although_another_task_had_the_same_error(inventory: Path) -> None:
    first, second = ({"name": name, "command": "false", "no_log": True} for name in ("First", "Second"))
    tasks = [{"block": [first], "rescue": [second]}]
    inventory.with_name("play.yml").write_text(json.dumps([{"hosts": "a", "gather_facts": False, "tasks": tasks}]))
    assert "TASK [Second]\nfailed: [a]" in run(inventory, inventory.with_name("play.yml"))[1]


def test_verbose_output_is_the_default_output(inventory: Path) -> None:
    _, output = run(inventory, inventory.with_name("play.yml"), "-v", "--limit", "a")
    assert all(text in output for text in ("PLAY [First phase]", "TASK [Unchanged]", "ok: [a]", "fatal: [a]: FAILED!", "PHASE TIMES"))


def test_a_long_task_reports_progress(inventory: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """The task ends only after Ansible's log contains the progress line."""
    folder = inventory.parent
    (folder / "impatient.py").write_text((ROOT / "plugins/callback/concise.py").read_text().replace("= 20.0, 300.0", "= 0.1, 0.1"))
    monkeypatch.setenv("ANSIBLE_CALLBACK_PLUGINS", str(folder))
    monkeypatch.setenv("ANSIBLE_STDOUT_CALLBACK", "impatient")
    monkeypatch.setenv("ANSIBLE_LOG_PATH", str(folder / "log"))
    task = {"name": "Slow", "wait_for": {"path": str(folder / "log"), "search_regex": r"Slow: running for \d+ s on a", "timeout": 60}}
    (folder / "play.yml").write_text(json.dumps([{"hosts": "a", "gather_facts": False, "tasks": [task]}]))
    code, output = run(inventory, folder / "play.yml")
    assert code == 0, output


@pytest.mark.parametrize("must_be_healthy", [True, False])
def test_the_verdict_follows_the_recap(tmp_path: Path, must_be_healthy: bool) -> None:
    (tmp_path / "hosts.ini").write_text(f"[spark_masters]\nm ansible_ssh_executable={failing_ssh(tmp_path)} spark_recovery_mode=NONE\n")
    (tmp_path / "play.yml").write_text(f"- import_playbook: {ROOT}/playbooks/status.yml\n")
    code, output = run(tmp_path / "hosts.ini", tmp_path / "play.yml", "-e", f"status_must_be_healthy={must_be_healthy}")
    assert bool(code) == must_be_healthy
    assert "\nNOT HEALTHY" in output.partition("PLAY RECAP")[2] and "failed: [" not in output, output
