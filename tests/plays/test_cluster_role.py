"""The role cluster costs no task, unless an address depends on facts."""

import json
import socket
import sys
from pathlib import Path

import pytest
from playing import run

LOCAL = {"ansible_connection": "local", "ansible_python_interpreter": sys.executable, "ansible_become": False}
SHOW = {"name": "Show the URL", "ansible.builtin.debug": {"msg": "{{ cluster_master_url }}"}, "tags": ["show"]}
FORMS = {
    "roles": {"roles": ["cluster"], "tasks": [SHOW]},
    "include": {"tasks": [{"ansible.builtin.include_role": {"name": "cluster", "public": True}, "tags": ["show"]}, SHOW]},
}


def second_play(tmp_path: Path, form: str, address: str, *arguments: str) -> str:
    """Run a playbook whose second play uses the role, and return the output."""
    hosts = {"a": {**LOCAL, "cluster_address": address}, "b": LOCAL}
    (tmp_path / "hosts.json").write_text(json.dumps({"spark_masters": {"hosts": hosts}}))
    play = {"hosts": "all", "gather_facts": False}
    (tmp_path / "play.yml").write_text(json.dumps([play, {**play, **FORMS[form]}]))
    code, output = run(tmp_path / "hosts.json", tmp_path / "play.yml", *arguments)
    assert code == 0, output
    return output


def test_the_role_runs_no_task(tmp_path: Path) -> None:
    output = second_play(tmp_path, "roles", "{{ inventory_hostname }}.example")
    assert output.count("spark://a.example:7077,b:7077") == 2
    assert output.count("ok=1 ") == output.count("skipped=0 ") == 2, output


@pytest.mark.parametrize("form", FORMS)
def test_facts_are_gathered_for_an_address_that_depends_on_them(tmp_path: Path, form: str) -> None:
    output = second_play(tmp_path, form, "{{ ansible_facts['hostname'] }}.example", "--tags", "show")
    assert output.count(f"spark://{socket.gethostname().partition('.')[0]}.example:7077,b:7077") == 2
