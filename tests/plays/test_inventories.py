"""Checks the shipped inventories: their groups, their computed values, and that they set only variables that a role defines."""

import ipaddress
import json
import os
import re
import subprocess
import sys
from base64 import b64decode
from functools import cache
from pathlib import Path
from typing import Any

import pytest
from support.project import ROOT, specified

LABS = ("lab", "single", "shared")
BIN = Path(sys.executable).parent
COMPUTED = (
    "cluster_master_url",
    "cluster_zookeeper_connect",
    "cluster_masters",
    "cluster_workers",
    "cluster_clients",
    "cluster_ensemble",
    "cluster_is_master",
    "cluster_is_worker",
    "cluster_is_zookeeper",
    "cluster_has_spark",
    "spark_recovery_mode",
    "spark_recovery_directory",
    "spark_master_port",
)
PLAYBOOK = """
- hosts: all
  connection: local
  gather_facts: false
  become: false
  vars: {ansible_python_interpreter: "%(python)s", ansible_become: false}
  roles: [cluster]
  tasks:
    - name: Print the computed values
      ansible.builtin.debug:
        msg: "computed {{ inventory_hostname }} {{ {%(pairs)s} | to_json | b64encode }} end"
"""


def run(*command: str) -> str:
    environment = os.environ | {"ANSIBLE_CONFIG": str(ROOT / "ansible.cfg")}
    done = subprocess.run([str(BIN / command[0]), *command[1:]], cwd=ROOT, env=environment, capture_output=True, text=True, timeout=120)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


@cache
def listed(inventory: str) -> dict[str, Any]:
    listing: dict[str, Any] = json.loads(run("ansible-inventory", "-i", f"inventory/{inventory}", "--list"))
    for variables in listing["_meta"]["hostvars"].values():
        variables.pop("lock_cluster_file", None)  # conftest.py sets a different one for each test.
    return listing


def groups(inventory: str) -> dict[str, list[str]]:
    return {name: group["hosts"] for name, group in listed(inventory).items() if name != "_meta" and "hosts" in group}


def computed(inventory: str, target: Path, *more: str) -> dict[str, dict[str, Any]]:
    playbook = target / "computed.yml"
    pairs = ", ".join(f"'{name}': {name}" for name in COMPUTED)
    playbook.write_text(PLAYBOOK % {"python": sys.executable, "pairs": pairs})
    output = run("ansible-playbook", "-i", f"inventory/{inventory}", str(playbook), *more)
    return {host: json.loads(b64decode(values)) for host, values in re.findall(r"computed (\S+)\s+(\S+)\s+end", output)}


def test_groups_of_the_lab() -> None:
    assert groups("lab") == {
        "zookeeper": ["spark82", "spark83", "spark84"],
        "spark_masters": ["spark82", "spark83"],
        "spark_workers": ["spark83", "spark84"],
        "spark_history": ["spark82"],
    }


def test_the_third_master_is_all_that_lab3_adds_to_the_lab() -> None:
    assert groups("lab3") == {**groups("lab"), "spark_masters": ["spark82", "spark83", "spark84"]}
    assert listed("lab3")["_meta"]["hostvars"] == listed("lab")["_meta"]["hostvars"]


def test_the_moved_shared_inventory_differs_only_in_its_master() -> None:
    assert groups("shared") == {"spark_masters": ["spark85"], "spark_workers": ["spark85", "spark86"]}
    assert groups("shared/moved.yml") == {**groups("shared"), "spark_masters": ["spark86"]}
    assert listed("shared/moved.yml")["_meta"]["hostvars"] == listed("shared")["_meta"]["hostvars"]


@pytest.mark.parametrize("kind", ["sparkd", "apache"])
def test_each_daemon_implementation_has_its_own_recovery_directory(kind: str, tmp_path: Path) -> None:
    hosts = computed("shared", tmp_path, "-e", f"spark_daemons={kind}")
    assert {values["spark_recovery_directory"] for values in hosts.values()} == {f"/srv/shared/recovery-{kind}"}
    mounted = listed("shared")["_meta"]["hostvars"]["spark85"]["lab_volumes"]
    assert [volume.split(":")[1] for volume in mounted] == ["/srv/shared"]


def test_a_task_on_the_controller_runs_with_the_labs_inventory():
    assert "pong" in run("ansible", "-i", "inventory/lab", "localhost", "-m", "ping")


def test_groups_of_the_single_host() -> None:
    assert groups("single") == {"spark_masters": ["spark81"], "spark_workers": ["spark81"]}


def test_groups_of_the_example() -> None:
    assert groups("example") == {
        "zookeeper": ["spark-a", "spark-b", "spark-c"],
        "spark_masters": ["spark-a", "spark-b", "spark-c"],
        "spark_workers": ["spark-a", "spark-b", "spark-c"],
    }


def test_lab_computes_the_whole_list_of_masters_and_servers(tmp_path: Path) -> None:
    hosts = computed("lab", tmp_path)
    assert {values["cluster_master_url"] for values in hosts.values()} == {"spark://192.168.88.82:7077,192.168.88.83:7077"}
    assert {values["cluster_zookeeper_connect"] for values in hosts.values()} == {
        "192.168.88.82:2181,192.168.88.83:2181,192.168.88.84:2181"
    }
    assert {host: (values["cluster_is_master"], values["cluster_is_worker"]) for host, values in hosts.items()} == {
        "spark82": (True, False),
        "spark83": (True, True),
        "spark84": (False, True),
    }


def test_single_host_needs_no_ensemble(tmp_path: Path) -> None:
    hosts = computed("single", tmp_path)
    assert list(hosts) == ["spark81"]
    assert hosts["spark81"]["cluster_master_url"] == "spark://192.168.81.81:7077"
    assert hosts["spark81"]["spark_recovery_mode"] == "FILESYSTEM"
    assert hosts["spark81"]["cluster_zookeeper_connect"] == ""
    assert hosts["spark81"]["cluster_ensemble"] == []


def test_a_per_host_port_is_in_the_master_url_of_all_hosts(tmp_path: Path) -> None:
    (tmp_path / "more.ini").write_text("spark-b spark_master_port=7078\n[spark_clients]\nspark-e\n")
    hosts = computed("example", tmp_path, "-i", str(tmp_path / "more.ini"))
    assert {values["cluster_master_url"] for values in hosts.values()} == {"spark://spark-a:7077,spark-b:7078,spark-c:7077"}
    assert hosts["spark-b"]["spark_master_port"] == 7078
    assert [host for host, values in hosts.items() if not values["cluster_has_spark"]] == []
    assert hosts["spark-e"]["cluster_clients"] == ["spark-e"]


def test_an_existing_ensemble_replaces_the_group(tmp_path: Path) -> None:
    hosts = computed("example", tmp_path, "-e", "zookeeper_external=zk1:2181,zk2:2181/spark-ha")
    assert {values["cluster_zookeeper_connect"] for values in hosts.values()} == {"zk1:2181,zk2:2181/spark-ha"}
    assert {values["cluster_is_zookeeper"] for values in hosts.values()} == {False}


def test_labs_do_not_share_a_name_a_subnet_or_hosts() -> None:
    found = [listed(name)["_meta"]["hostvars"] for name in LABS]
    for variable in ("lab_name", "lab_subnet", "cluster_name"):
        assert len({host[variable] for hosts in found for host in hosts.values()}) == len(LABS), variable
    assert len({host for hosts in found for host in hosts}) == sum(map(len, found))
    for hosts in found:
        for host in hosts.values():
            assert ipaddress.ip_address(host["ansible_host"]) in ipaddress.ip_network(host["lab_subnet"])


def commented_settings(path: Path) -> set[str]:
    """Return the names of the commented-out settings in a file, which are lines of the form `# name: value`."""
    return set(re.findall(r"(?m)^# ?([a-z][a-z0-9_]*):(?: |$)", path.read_text()))


@pytest.mark.parametrize("inventory", ["lab", "lab3", "single", "shared", "example"])
def test_inventories_set_only_variables_that_a_role_defines(inventory: str) -> None:
    names = {name for host in listed(inventory)["_meta"]["hostvars"].values() for name in host}
    for path in (ROOT / "inventory" / inventory).rglob("*_vars/**/*.yml"):
        names |= commented_settings(path)
    assert {name for name in names - specified() if not name.startswith(("ansible_", "vault_"))} == set()


def test_the_directory_files_is_ignored_or_recognized(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    (tmp_path / "inventory/files").mkdir(parents=True)
    (tmp_path / "inventory/hosts").write_text("[spark_masters]\nlocalhost\n")
    (tmp_path / "inventory/files/hive-site.xml").write_text("<configuration>\n</configuration>\n")
    assert "configuration" not in run("ansible-inventory", "-i", f"{tmp_path}/inventory", "--graph")
    monkeypatch.setenv("ANSIBLE_INVENTORY_IGNORE_REGEX", "^other$")
    with pytest.raises(AssertionError, match=r"(?s)lines of a file.*parses every file"):
        run("ansible-playbook", "-i", f"{tmp_path}/inventory", "-c", "local", "--check", "site.yml")
