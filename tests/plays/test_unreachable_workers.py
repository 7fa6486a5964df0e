"""A run skips a few unreachable plain workers, and stops for any other unreachable host."""

import json
import sys
from pathlib import Path

import pytest
from playing import run
from unreachable import failing_ssh

GROUPS = {"zookeeper": ["zk"], "spark_masters": ["master"], "spark_workers": ["w1", "w2", "w3"]}


def play(folder: Path, down: list[str], *arguments: str) -> tuple[int, str, set[str]]:
    """Run the entry point ``reachable`` and a second play. Return the exit code, the output and the hosts that the second play reached."""
    inventory = {
        group: {"hosts": {host: {} if host in down else {"ansible_connection": "local"} for host in hosts}}
        for group, hosts in GROUPS.items()
    }
    variables = {"ansible_ssh_executable": failing_ssh(folder), "ansible_python_interpreter": sys.executable}
    (folder / "hosts.json").write_text(json.dumps({**inventory, "all": {"vars": variables}}))
    header = {"hosts": "all", "gather_facts": False, "any_errors_fatal": True}
    check = {"ansible.builtin.import_role": {"name": "preflight", "tasks_from": "reachable"}}
    change = {"ansible.builtin.debug": {"msg": "updated {{ inventory_hostname }}"}}
    (folder / "play.yml").write_text(json.dumps([{**header, "tasks": [check]}, {**header, "tasks": [change]}]))
    code, output = run(folder / "hosts.json", folder / "play.yml", *arguments)
    return code, " ".join(output.split()), {host for hosts in GROUPS.values() for host in hosts if f"updated {host}" in output}


def test_an_unreachable_worker_is_skipped_and_the_exit_code_is_not_zero(tmp_path: Path) -> None:
    code, output, updated = play(tmp_path, ["w1"])
    assert code == 4, output
    assert updated == {"zk", "master", "w2", "w3"}
    assert "This run skips 1 unreachable worker: w1." in output
    assert len((tmp_path / "ssh.log").read_text().splitlines()) == 1


@pytest.mark.parametrize(
    ("down", "message"),
    [(["w1", "w2"], "Unreachable workers: 2 of 3"), (["master"], "unreachable (master)"), (["zk", "w1"], "unreachable (zk)")],
)
def test_other_unreachable_hosts_stop_the_run(tmp_path: Path, down: list[str], message: str) -> None:
    code, output, updated = play(tmp_path, down)
    assert code != 0
    assert not updated
    assert message in output


def test_limit_excludes_an_unreachable_master(tmp_path: Path) -> None:
    code, output, updated = play(tmp_path, ["master"], "--limit", "!master")
    assert code == 0, output
    assert updated == {"zk", "w1", "w2", "w3"}


@pytest.mark.parametrize("master_state", ["ALIVE", "RECOVERING"])
def test_the_final_status_names_a_skipped_worker_and_waits_only_for_other_problems(tmp_path: Path, master_state: str) -> None:
    master = {"ansible_connection": "local", "__status_probe": {"probe": {"master": {"status": master_state}}}}
    worker = {"ansible_ssh_executable": failing_ssh(tmp_path)}
    (tmp_path / "hosts.json").write_text(json.dumps({"spark_masters": {"hosts": {"m": master}}, "spark_workers": {"hosts": {"w": worker}}}))
    cluster = {"name": "c", "daemons": "sparkd", "spark_version": "4.3.0", "recovery_mode": "NONE", "master_url": "spark://m:7077"}
    check = {"ansible.builtin.import_role": {"name": "preflight", "tasks_from": "reachable"}}
    report = {"cluster_report": {"cluster": cluster, "wait_s": 3600}, "run_once": True}
    (tmp_path / "play.yml").write_text(json.dumps([{"hosts": "all", "gather_facts": False, "tasks": [task]} for task in (check, report)]))
    code, output = run(tmp_path / "hosts.json", tmp_path / "play.yml")
    assert code == 4, output
    waits = master_state != "ALIVE"
    assert ("Waiting for the cluster" in output) is waits
    assert ("\nThis run skips 1 unreachable worker: w." in output) is not waits
