"""The shared topology and the first login, in plays that contact no host."""

import json
import socket
from base64 import b64encode
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
from playing import ROOT, run

PLAY = {"hosts": "all", "gather_facts": False}
HEADER = b"# Ansible managed. Lists the hosts of the inventory group spark_workers.\n"


def play(tmp_path: Path, inventory: dict[str, Any], plays: list[dict[str, Any]]) -> tuple[int, str]:
    (tmp_path / "hosts.json").write_text(json.dumps(inventory))
    (tmp_path / "play.yml").write_text(json.dumps(plays))
    return run(tmp_path / "hosts.json", tmp_path / "play.yml")


@pytest.fixture
def closed_port() -> Iterator[int]:
    with socket.socket() as reserved:
        reserved.bind(("127.0.0.1", 0))
        yield reserved.getsockname()[1]


def test_the_workers_file_is_the_same_with_and_without_the_shared_topology(tmp_path: Path) -> None:
    workers = {"a": {}, "b": {"cluster_address": "b.example"}, "absent": {"cluster_address": "{{ ansible_facts['fqdn'] }}"}}
    show = {"ansible.builtin.debug": {"msg": "{{ lookup('template', '" + str(ROOT / "templates/workers.j2") + "') | b64encode }}"}}
    tasks = [show, {"ansible.builtin.import_role": {"name": "cluster", "tasks_from": "topology"}}, show]
    code, output = play(tmp_path, {"spark_workers": {"hosts": workers}}, [{**PLAY, "hosts": "a", "roles": ["cluster"], "tasks": tasks}])
    assert code == 0, output
    assert output.count(b64encode(HEADER + b"a\nb.example\nabsent\n").decode()) == 2, output


def test_the_first_login_skips_other_hosts_and_needs_no_sudo(tmp_path: Path, closed_port: int) -> None:
    sudo = tmp_path / "sudo"
    sudo.write_text(f"#!/bin/sh\ntouch {tmp_path}/called\nexit 1\n")
    sudo.chmod(0o755)
    new = {
        "ansible_host": "127.0.0.1",
        "ansible_port": closed_port,
        "ssh_trust_first_login_password": "secret",
        "ssh_trust_first_login_host_key_policy": "accept_new",
        "ssh_trust_first_login_known_hosts": str(tmp_path / "known_hosts"),
        "ssh_trust_first_login_private_key_file": "",
        "ssh_trust_first_login_public_key": "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIOMqqnkVzrm0SdG6UOoqKLsabgH5C9okWi0dh2l9GKJl",
    }
    inventory = {
        "all": {"vars": {"ansible_become": True, "ansible_become_exe": str(sudo)}},
        "spark_clients": {"hosts": {"new": new, "plain": {}}},
    }
    first_login = {
        **PLAY,
        "hosts": "{{ groups | spark_ha.standalone.first_login_hosts(hostvars | default({})) }}",
        "tasks": [{"ansible.builtin.import_role": {"name": "ssh_trust", "tasks_from": "first_key"}}],
    }
    _, output = play(tmp_path, inventory, [PLAY, first_login])
    assert "is unreachable" in " ".join(output.split()), output
    assert not (tmp_path / "called").exists()
    assert "plain" not in output


def test_no_host_reads_the_variables_of_another_host(tmp_path: Path) -> None:
    ssh = tmp_path / "ssh"
    ssh.write_text("#!/bin/sh\n[ -t 0 ] || cat >/dev/null\necho 'spark-ha|programs|ssh\nspark-ha|complete|1\n{\"changed\": false}'\n")
    ssh.chmod(0o755)
    log = tmp_path / "reads"
    # Each evaluation of this address appends a line to the log.
    counted = {"cluster_address": "{{ lookup('ansible.builtin.pipe', 'echo name | tee -a " + str(log) + "') }}"}
    inventory = {
        "all": {"vars": {"ansible_ssh_executable": str(ssh), "ansible_python_interpreter": "python3", "ansible_become": False}},
        "zookeeper": {"hosts": {"counted": counted}},
        "spark_masters": {"hosts": {"counted": counted}},
        "spark_workers": {"hosts": {"counted": counted, "a": {}, "b": {}, "c": {}}},
    }
    values = "{{ [cluster_master_url, cluster_zookeeper_connect, lookup('template', '" + str(ROOT / "templates/workers.j2") + "')] }}"
    tasks = [
        *({"ansible.builtin.import_role": {"name": role, "rolespec_validate": False}} for role in ("names", "ssh_trust")),
        {"ansible.builtin.debug": {"msg": values}},
    ]
    reads = []
    for hosts in ("a", "a,b,c"):
        log.write_text("")
        code, output = play(tmp_path, inventory, [{**PLAY, "hosts": hosts, "tasks": tasks}])
        assert code == 0, output
        reads.append(len(log.read_text().splitlines()))
    assert reads[0] == reads[1] > 0


def test_the_deployed_order_replaces_the_inventory_order(tmp_path: Path) -> None:
    groups = ("zookeeper", "spark_masters", "spark_history")
    variables = {"__cluster_layout": dict.fromkeys(groups, "b a")}
    show = {"ansible.builtin.debug": {"msg": "{{ cluster_master_url }}|{{ cluster_zookeeper_connect }}|{{ cluster_history_url }}"}}
    inventory = {group: {"hosts": {"a": {}, "b": {}}} for group in groups}
    _, output = play(tmp_path, inventory, [{**PLAY, "hosts": "a", "vars": variables, "roles": ["cluster"], "tasks": [show]}])
    assert "spark://b:7077,a:7077|b:2181,a:2181|https://b:18080" in output, output
