"""Empty and shared inventories, options of ansible-playbook, and the amount of output."""

import json
import sys
from pathlib import Path

import pytest
from playing import ROOT, run
from unreachable import failing_ssh


@pytest.mark.parametrize("name", ["status", "backup", "restore", "destroy", "drain", "handover", "migrate", "monitoring", "wordcount"])
def test_an_inventory_without_cluster_hosts_is_an_error(tmp_path: Path, name: str) -> None:
    (tmp_path / "hosts.ini").write_text(f"[spark_master]\na ansible_ssh_executable={failing_ssh(tmp_path)}\n")
    code, output = run(tmp_path / "hosts.ini", ROOT / f"playbooks/{name}.yml")
    assert code != 0
    assert "The inventory has no host in" in output and "did you mean spark_masters?" in output
    assert not (tmp_path / "ssh.log").exists()


def test_start_at_task_cannot_skip_a_confirmation(tmp_path: Path) -> None:
    (tmp_path / "hosts.ini").write_text(f"[spark_masters]\na ansible_ssh_executable={failing_ssh(tmp_path)}\n")
    code, output = run(tmp_path / "hosts.ini", ROOT / "playbooks/destroy.yml", "--start-at-task", "Remove the users")
    assert code != 0
    assert "--start-at-task is not supported" in output
    assert not (tmp_path / "ssh.log").exists()


def test_validation_ignores_other_groups_and_accepts_lists_as_text(tmp_path: Path) -> None:
    (tmp_path / "hosts.ini").write_text(
        '[spark_masters]\na spark_local_dir=["/data/1","/data/2"]\n[spark_workers]\na\n[spark_worker5]\nb\n'
        "[databases]\ndb spark_version='{{ undefined_name }}' spark_master_port=none\n[all:vars]\nspark_recovery_mode=NONE\n"
    )
    task = {"ansible.builtin.import_role": {"name": "preflight", "tasks_from": "inventory"}}
    (tmp_path / "play.yml").write_text(json.dumps([{"hosts": "spark_masters", "gather_facts": False, "tasks": [task]}]))
    code, output = run(tmp_path / "hosts.ini", tmp_path / "play.yml", "-e", 'preflight_other_groups=["spark_worker5"]')
    assert code == 0, output


@pytest.fixture
def dead_cluster(tmp_path: Path) -> Path:
    """Return an inventory whose master and worker are unreachable, with one unrelated host."""
    variables = f"ansible_ssh_executable={failing_ssh(tmp_path)}\nansible_python_interpreter={sys.executable}\nspark_recovery_mode=NONE\n"
    (tmp_path / "hosts.ini").write_text(f"[spark_masters]\nm\n[spark_workers]\nw\n[databases]\nunrelated\n[all:vars]\n{variables}")
    return tmp_path / "hosts.ini"


def test_status_prints_only_its_report(dead_cluster: Path) -> None:
    code, output = run(dead_cluster, ROOT / "playbooks/status.yml")
    assert code != 0
    assert output.startswith("Cluster ") and output.splitlines()[-1].startswith("NOT HEALTHY"), output
    assert "unrelated" not in output + (dead_cluster.parent / "ssh.log").read_text()


def test_status_skips_no_task_with_the_default_callback(dead_cluster: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("ANSIBLE_STDOUT_CALLBACK", "default")
    monkeypatch.setenv("ANSIBLE_DISPLAY_SKIPPED_HOSTS", "true")
    monkeypatch.setenv("ANSIBLE_STRATEGY", "free")
    code, output = run(dead_cluster, ROOT / "playbooks/status.yml", "-e", "status_must_be_healthy=false")
    assert code == 0, output
    assert "PLAY RECAP" in output and "skipping" not in output
    assert output.count("NOT HEALTHY") == 1


@pytest.mark.parametrize("how", ["import_role", "include_role"])
def test_a_play_continues_after_the_role_status_has_waited(dead_cluster: Path, how: str) -> None:
    status = {f"ansible.builtin.{how}": {"name": "status"}, "vars": {"status_wait_s": 2, "status_must_be_healthy": False}}
    after = {"ansible.builtin.debug": {"msg": "healthy is {{ __status_report.report.healthy }}"}}
    playbook = dead_cluster.parent / "play.yml"
    playbook.write_text(json.dumps([{"hosts": "m:w", "gather_facts": False, "tasks": [status, after]}]))
    code, output = run(dead_cluster, playbook)
    assert code == 0, output
    assert "Waiting for the cluster" in output
    assert output.count("healthy is False") == 2
