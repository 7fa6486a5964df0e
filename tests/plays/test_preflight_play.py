"""Runs site.yml with invalid inventories. It must report all problems together and change no host."""

import hashlib
import json
import shutil
import socket
import sys
from pathlib import Path
from typing import Any

import pytest
from playing import ROOT, run
from unreachable import failing_ssh

from ansible_collections.spark_ha.standalone.plugins.module_utils.install.downloads.artifacts import write_cache_record
from ansible_collections.spark_ha.standalone.plugins.module_utils.install.downloads.spark_layout import verified_cache_key_prefix

LAB: dict[str, dict[str, Any]] = {
    "zookeeper": {"a": {}, "b": {}, "c": {}},
    "spark_masters": {"a": {}, "b": {}},
    "spark_workers": {"b": {}, "c": {}},
}
# Documentation addresses (RFC 5737). No test connects to them, because ssh is replaced by a script that always fails.
NOWHERE = {host: {"ansible_host": f"192.0.2.{number}"} for number, host in enumerate("abc", 1)}


def play(
    folder: Path,
    groups: dict[str, dict[str, Any]],
    hosts: dict[str, Any],
    playbook: Path | None = None,
    everyone: dict[str, Any] | None = None,
    arguments: tuple[str, ...] = (),
) -> tuple[int, str]:
    inventory = folder / "hosts.yml"
    content: dict[str, Any] = {name: {"hosts": members} for name, members in groups.items()}
    content["all"] = {"hosts": hosts, "vars": {"ansible_ssh_executable": failing_ssh(folder), **(everyone or {})}}
    inventory.write_text(json.dumps(content))
    return run(inventory, playbook or ROOT / "site.yml", *arguments)


@pytest.mark.parametrize("login", ["debian", "ec2-user", r"CORP\jo"])
def test_the_example_inventory_accepts_any_login_name(tmp_path: Path, login: str) -> None:
    mine = tmp_path / "mine"
    shutil.copytree(ROOT / "inventory/example", mine)
    main = mine / "group_vars/all/main.yml"
    main.write_text(main.read_text().replace("ansible_user: admin\n", f"ansible_user: {login}\n"))
    assert f"ansible_user: {login}" in main.read_text()
    evaluated = tmp_path / "judge.yml"
    task = {"ansible.builtin.import_role": {"name": "preflight", "tasks_from": "inventory"}}
    ports = ["2181", "2888", "3888", "7077", "8080", "6066", "8081", "7337", "20000-20999", "21000-21999", "23000-23999", "22"]
    tested = {"ansible.builtin.assert": {"that": f"__preflight_inventory.profiles[0].network.ports | sort == {sorted(ports)}"}}
    evaluated.write_text(json.dumps([{"hosts": "all", "gather_facts": False, "tasks": [task, tested]}]))
    code, output = run(mine, evaluated)
    assert code == 0, output


@pytest.fixture
def only_preflight(tmp_path: Path) -> Path:
    """Return a playbook that runs only the role preflight, which is the part of site.yml before the first change."""
    playbook = tmp_path / "preflight.yml"
    playbook.write_text(json.dumps([{"hosts": "all", "gather_facts": False, "any_errors_fatal": True, "roles": ["preflight"]}]))
    return playbook


def test_all_inventory_problems_are_reported_together_and_no_host_is_contacted(tmp_path: Path) -> None:
    code, output = play(
        tmp_path,
        {**LAB, "zookeeper": {"a": {}, "b": {}}, "spark_worker": {"d": {}}},
        {**NOWHERE, "d": {"ansible_host": "192.0.2.4"}, "e": {"ansible_host": "192.0.2.5"}},
        everyone={
            "spark_daemons": "apache",
            "cluster_secure": False,
            "spark_recovery_mode": "FILESYSTEM",
            "spark_worker_webui_port": 8080,
            "spark_rest_enabled": True,
            "zookeper_heap": "1g",
        },
        arguments=("-e", "spark_master_prot=7078"),
    )
    assert code != 0
    assert output.count("8 problems in the inventory; nothing was changed.") == 1
    for words in (
        "the cluster would have 2 leaders",
        "An ensemble of 2 servers loses its quorum when either server fails",
        "did you mean spark_workers?",
        "These hosts are in no group",
        "would listen on the same port of one host",
        "spark_rest_filters is empty",
        "did you mean spark_master_port?",
        "did you mean zookeeper_heap?",
    ):
        assert words in output
    assert "UNREACHABLE" not in output
    assert "changed=1" not in output


def test_event_logs_that_every_job_can_read_are_rejected_with_separate_users(tmp_path: Path) -> None:
    everyone = {"spark_separate_users": True, "spark_connectors": ["s3"], "spark_history_dir": "s3a://logs/spark"}
    code, output = play(tmp_path, {**LAB, "spark_history": {"a": {}}}, NOWHERE, everyone=everyone)
    assert code != 0 and "1 problem in the inventory; nothing was changed." in output
    assert "every job could read all event logs" in output


def test_settings_that_defeat_a_secure_cluster_are_rejected(tmp_path: Path) -> None:
    everyone = {
        "spark_environment_lines": ['export SPARK_MASTER_OPTS="$SPARK_MASTER_OPTS -Dspark.sparkd.rest.allowed=192.0.2.0/24"'],
        "spark_connect_balancer": "a",
        "certificates_extra_names": ["spark.example.com"],
        "spark_public_dns": "spark.example.com",
    }
    code, output = play(tmp_path, {**LAB, "spark_connect": {"c": {}}}, NOWHERE, everyone=everyone)
    assert code != 0
    errors = output.partition("3 problems in the inventory; nothing was changed.")[2]
    for words in ("without a token", "valid for the master a", "also in certificates_extra_names"):
        assert words in errors, output


def test_weak_secrets_are_rejected_without_their_values(tmp_path: Path) -> None:
    everyone = {"sparkd_zookeeper_secret": "zookeeper", "spark_web_users": {"ada": {"password": "hunter2"}}}
    code, output = play(tmp_path, LAB, NOWHERE, everyone=everyone)
    assert code != 0 and "2 problems in the inventory; nothing was changed." in output and "UNREACHABLE" not in output
    assert "hunter2" not in output and "spark_zookeeper_dir" in output, output


def test_a_retention_time_that_would_delete_all_logs_is_rejected(tmp_path: Path) -> None:
    properties = {"spark.worker.cleanup.appDataTtl": 7, "spark.history.fs.cleaner.maxAge": 604800}
    code, output = play(tmp_path, LAB, NOWHERE, everyone={"spark_history_max_age": 30, "spark_daemon_properties": properties})
    errors = output.partition("2 problems in the inventory; nothing was changed.")[2]
    assert code != 0 and "spark_history_max_age" in errors and "appDataTtl" in errors, output


def test_a_missing_bundle_is_reported_before_any_host_is_contacted(tmp_path: Path) -> None:
    (tmp_path / "bundle").mkdir()
    (tmp_path / "bundle/SHA256SUMS").touch()
    hosts = {**NOWHERE, "c": {**NOWHERE["c"], "cluster_bundle": f"{tmp_path}/missing"}}
    code, output = play(tmp_path, LAB, hosts, everyone={"cluster_bundle": f"{tmp_path}/bundle"})
    assert code != 0 and "UNREACHABLE" not in output
    assert f"cluster_bundle: {tmp_path}/missing  (c)" in output and f"{tmp_path}/bundle/SHA256SUMS" not in output


def test_an_unwritable_cache_and_ipv6_are_reported_before_any_host_is_contacted(tmp_path: Path) -> None:
    hosts = {**NOWHERE, "c": {"ansible_host": "2001:db8::3", "cluster_ip": "2001:db8::3"}}
    code, output = play(tmp_path, LAB, hosts, everyone={"cluster_cache_dir": f"{tmp_path}/hosts.yml/cache"})
    assert code != 0 and "UNREACHABLE" not in output
    assert "SPARK_HA_CACHE" in output and "IPv6 is not supported" in output


def test_extra_vars_are_validated(tmp_path: Path) -> None:
    code, output = play(tmp_path, LAB, NOWHERE, arguments=("-e", "spark_recovery_mode=ZOKEEPER"))
    assert code != 0
    assert "1 problem in the inventory" in output
    assert "did you mean spark_recovery_mode: ZOOKEEPER?" in output


def test_a_template_may_use_facts_but_not_undefined_variables(tmp_path: Path) -> None:
    everyone = {"spark_daemon_memory": "{{ [ansible_facts['memtotal_mb'] // 8, 512] | max }}m", "base": "{{ ansible_facts['x'] }}"}
    code, output = play(
        tmp_path, LAB, NOWHERE, everyone={**everyone, "spark_log_dir": "{{ base }}/log", "spark_work_dir": "{{ bse }}/work"}
    )
    assert code != 0
    assert "1 problem in the inventory" in output
    assert "spark_work_dir" in output
    assert "'bse' is undefined" in output


def test_values_that_depend_on_facts_are_validated_after_gathering(tmp_path: Path) -> None:
    judge = {"ansible.builtin.import_role": {"name": "preflight", "tasks_from": "inventory"}}
    playbook = tmp_path / "twice.yml"
    facts = {"ansible.builtin.setup": {"gather_subset": ["hardware"]}}
    playbook.write_text(json.dumps([{"hosts": "all", "gather_facts": False, "tasks": [judge, facts, judge]}]))
    hosts = {"here": {"ansible_connection": "local", "ansible_python_interpreter": sys.executable}}
    everyone = {
        "spark_recovery_mode": "NONE",
        "spark_worker_memory": "{{ (ansible_memtotal_mb * 0.8) | int }}m",
        "spark_daemon_memory": "{{ ansible_facts['memtotal_mb'] // 8 }}",
    }
    groups: dict[str, dict[str, Any]] = {"spark_masters": {"here": {}}, "spark_workers": {"here": {}}}
    code, output = play(tmp_path, groups, hosts, playbook=playbook, everyone=everyone, arguments=("-v",))
    assert code != 0
    assert "ok=2" in output, output
    assert output.index("setup") < output.index("1 problem in the inventory")
    assert "spark_daemon_memory" in output and "a memory size with a unit" in output


def test_unreachable_hosts_are_named_together_and_the_others_stay_untouched(tmp_path: Path) -> None:
    hosts = {
        "here": {"ansible_connection": "local", "ansible_python_interpreter": sys.executable},
        "down1": {"ansible_host": "192.0.2.8"},
        "down2": {"ansible_host": "192.0.2.9"},
    }
    groups: dict[str, dict[str, Any]] = {
        "zookeeper": {host: {} for host in hosts},
        "spark_masters": {"here": {}, "down1": {}},
        "spark_workers": {"down2": {}},
    }
    code, output = play(tmp_path, groups, hosts, everyone={"ansible_become": False})
    assert code != 0
    assert "on the hosts; nothing was changed." in output
    assert output.count("No route to host") >= 2
    assert "unreachable  (down1)" in output
    assert "unreachable  (down2)" in output
    assert "exclude it with --limit" in output
    assert "TASK [names" not in output and "TASK [java" not in output and "Install Python and Java" not in output


def test_minimum_memory_and_disk_space_are_configurable(tmp_path: Path, only_preflight: Path) -> None:
    hosts = {"here": {"ansible_connection": "local", "ansible_python_interpreter": sys.executable}}
    code, output = play(
        tmp_path,
        {"spark_masters": {"here": {}}, "spark_workers": {"here": {}}},
        hosts,
        playbook=only_preflight,
        everyone={"spark_recovery_mode": "NONE", "preflight_min_memory_mb": 10**9, "preflight_min_disk_mb": 10**12},
    )
    assert code != 0
    assert "too little for its daemons" in output
    assert "lower preflight_min_disk_mb" in output


def test_a_first_login_without_a_key_explains_how_to_create_one(tmp_path: Path) -> None:
    key = tmp_path / "id_ed25519"
    everyone = {"ssh_trust_first_login_password": "x", "ansible_ssh_private_key_file": str(key)}
    code, output = play(tmp_path, LAB, NOWHERE, everyone=everyone)
    assert code != 0
    assert f"There is no public key {key}.pub" in output
    assert f"ssh-keygen -t ed25519 -f {key}" in " ".join(output.split())
    assert "UNREACHABLE" not in output


def test_a_string_value_matches_the_typed_value_on_other_hosts(tmp_path: Path) -> None:
    groups = {**LAB, "spark_workers": {"b": {"spark_shuffle_service": "true"}, "c": {"spark_shuffle_port": "7337"}}}
    code, output = play(tmp_path, groups, NOWHERE, everyone={"zookeeper_external": "nonsense", "zookeeper_tls": False})
    assert code != 0
    assert "1 problem in the inventory" in output


def test_checks_are_skipped_for_a_custom_python_and_tmp_dir(tmp_path: Path) -> None:
    judge = {"ansible.builtin.import_role": {"name": "preflight", "tasks_from": "inventory"}}
    (tmp_path / "judge.yml").write_text(json.dumps([{"hosts": "all", "gather_facts": False, "tasks": [judge]}]))
    everyone = {
        "spark_python": "./environment/bin/python",
        "spark_defaults": {"spark.executor.extraJavaOptions": "-Djava.io.tmpdir=/data/tmp"},
    }
    code, output = play(tmp_path, LAB, NOWHERE, playbook=tmp_path / "judge.yml", everyone=everyone, arguments=("-v",))
    assert code == 0, output
    assert "tmp_dir: ''" in output and "programs: {}" in output
    assert "tmp_dir: /tmp" not in output and "/bin/python: spark_python" not in output


def test_an_address_may_be_a_fact_in_every_playbook(tmp_path: Path) -> None:
    here = {"ansible_connection": "local", "ansible_python_interpreter": sys.executable, "ansible_become": False}
    hosts = {"a": {**here, "cluster_address": "{{ ansible_facts['hostname'] }}.example"}, "b": {**here, "cluster_address": "b"}}
    respond = {"ansible.builtin.debug": {"msg": "{{ cluster_master_url }}"}}
    (tmp_path / "say.yml").write_text(json.dumps([{"hosts": "all", "gather_facts": False, "roles": ["cluster"], "tasks": [respond]}]))
    code, output = play(tmp_path, {"spark_masters": {"a": {}, "b": {}}}, hosts, playbook=tmp_path / "say.yml")
    assert code == 0, output
    assert output.count(f"spark://{socket.gethostname().partition('.')[0]}.example:7077,b:7077") == 2


@pytest.mark.parametrize("wish", [{"spark_extra_versions": ["4.2.1"]}, {"spark_version": "4.2.1"}])
def test_a_cached_verified_version_needs_no_checksum(tmp_path: Path, wish: dict[str, Any]) -> None:
    judge = {"ansible.builtin.import_role": {"name": "preflight", "tasks_from": "inventory"}}
    (tmp_path / "judge.yml").write_text(json.dumps([{"hosts": "all", "gather_facts": False, "tasks": [judge]}]))
    everyone = {"cluster_cache_dir": str(tmp_path), **wish}
    code, output = play(tmp_path, LAB, NOWHERE, playbook=tmp_path / "judge.yml", everyone=everyone)
    assert code != 0 and "No checksum is known for this version" in output
    package = tmp_path / "spark-4.2.1.tar"
    package.write_bytes(b"x")
    write_cache_record(package, hashlib.sha256(b"x").hexdigest(), {"recipe": f"{verified_cache_key_prefix('4.2.1')}0"})
    code, output = play(tmp_path, LAB, NOWHERE, playbook=tmp_path / "judge.yml", everyone=everyone)
    assert code == 0, output


def test_a_master_whose_address_is_a_fact_is_queried_by_name(tmp_path: Path) -> None:
    judge = {"ansible.builtin.import_role": {"name": "preflight", "tasks_from": "inventory"}}
    (tmp_path / "judge.yml").write_text(json.dumps([{"hosts": "all", "gather_facts": False, "tasks": [judge]}]))
    everyone = {"cluster_address": "{{ ansible_facts['default_ipv4']['address'] }}"}
    code, output = play(tmp_path, LAB, NOWHERE, playbook=tmp_path / "judge.yml", everyone=everyone, arguments=("-v",))
    assert code == 0, output
    assert "master_page: a:8080" in output and "None:8080" not in output
