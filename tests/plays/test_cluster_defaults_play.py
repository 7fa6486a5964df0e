"""Evaluates the roles' real defaults with Ansible, for the README's inventory. No host is contacted."""

import json

import pytest
import yaml
from playing import run
from support import readme
from support.inventories import DEFAULT_FEATURES
from unreachable import failing_ssh

DEFAULTS = {name: value for name, value in DEFAULT_FEATURES.items() if name != "spark_daemons"} | {
    "certificates_validity_days": 3650,
    "spark_session_timeout_ms": 12000,
    "zookeeper_leader_timeout_ms": 4000,
    "zookeeper_session_timeout_max_ms": 12000,
    "zookeeper_sync_limit": 10,
    "zookeeper_init_limit": 30,
}
NO_SILENCE_TIMEOUT = {"spark_silence_timeout_s": 0, "spark_silence_restarts_drivers": False}
VALIDATE = {"ansible.builtin.import_role": {"name": "preflight", "tasks_from": "inventory"}}
LOAD_CLUSTER_ROLE = {"ansible.builtin.import_role": {"name": "cluster"}}


def play(directory, tasks, variables, groups=None):
    """Run tasks for the first host of the README's inventory."""
    inventory = readme.inventory() | (groups or {})
    assert list(inventory["all"]["vars"]) == ["ansible_user"]
    inventory["all"]["vars"] |= {"ansible_ssh_executable": failing_ssh(directory), **variables}
    (directory / "hosts.yml").write_text(yaml.safe_dump(inventory, sort_keys=False))
    (directory / "play.yml").write_text(json.dumps([{"hosts": "spark-a", "gather_facts": False, "tasks": tasks}]))
    return run(directory / "hosts.yml", directory / "play.yml")


def expect(values):
    conditions = [f"cluster_option.{name} == {json.dumps(value)}" for name, value in values.items()]
    return {"ansible.builtin.assert": {"that": conditions}}


@pytest.mark.parametrize(
    ("variables", "differences"),
    [
        ({}, {}),
        (
            {"cluster_defaults": 0.6, "spark_inherit_defaults": True, "spark_job_limits": "false", "spark_python": "/opt/conda/bin/python"},
            {"spark_job_limits": False, "spark_python_packages": []},
        ),
        ({"spark_silence_timeout_s": 0}, NO_SILENCE_TIMEOUT),
        (
            {"spark_daemons": "apache", "cluster_secure": False, "spark_version": "3.5.9", "zookeeper_source": "archive"},
            {
                "cluster_secure": False,
                "zookeeper_tls": False,
                "spark_auto_size": False,
                "spark_backup_timer": False,
                "spark_job_limits": False,
                "spark_queues": {},
                "spark_short_lease_ms": 0,
                "spark_silence_timeout_s": 0,
                "spark_silence_restarts_drivers": False,
                "spark_python_packages": [
                    "pandas>=2.2,<3; python_version < '3.15'",
                    "pandas>=3,<3.1; python_version >= '3.15'",
                    "pyarrow>=18,<23; python_version < '3.15'",
                    "pyarrow>=23; python_version >= '3.15'",
                    "numpy<2; python_version < '3.13'",
                    "numpy>=2; python_version >= '3.13'",
                    "setuptools; python_version >= '3.12'",
                ],
            },
        ),
    ],
    ids=["readme", "leftovers-and-overrides", "no-silence-timeout", "apache-spark-3"],
)
def test_an_inventory_of_hosts_gets_the_recommended_values(tmp_path, variables, differences):
    code, output = play(tmp_path, [VALIDATE, LOAD_CLUSTER_ROLE, expect(DEFAULTS | differences)], variables)
    assert code == 0, output
    assert "WARNING" not in output


@pytest.mark.parametrize(("mode", "backups"), [("FILESYSTEM", True), ("NONE", False)])
def test_a_cluster_without_zookeeper_keeps_the_long_timeouts(tmp_path, mode, backups):
    expected = DEFAULTS | NO_SILENCE_TIMEOUT | {"spark_short_lease_ms": 0, "spark_backup_timer": backups}
    single_host = {"zookeeper": {}, "spark_masters": {"hosts": {"spark-a": {}}}}
    code, output = play(tmp_path, [VALIDATE, LOAD_CLUSTER_ROLE, expect(expected)], {"spark_recovery_mode": mode}, single_host)
    assert code == 0, output
    assert "WARNING" not in output


def test_a_single_zookeeper_server_gets_no_silence_timeout(tmp_path):
    tasks = [VALIDATE, LOAD_CLUSTER_ROLE, expect(DEFAULTS | NO_SILENCE_TIMEOUT)]
    code, output = play(tmp_path, tasks, {}, {"zookeeper": {"hosts": {"spark-a": {}}}})
    assert code == 0, output
    assert "WARNING" not in output


def test_the_apache_daemons_need_only_an_open_cluster(tmp_path):
    code, output = play(tmp_path, [VALIDATE], {"spark_daemons": "apache"})
    assert code != 0
    assert "1 problem in the inventory" in output and "set cluster_secure: false" in output


def test_an_external_ensemble_needs_certificates_or_an_explicit_choice(tmp_path):
    external = {"zookeeper_external": "zk1.example:2181"}
    code, output = play(tmp_path, [VALIDATE], external)
    assert code != 0
    assert "certificates_zookeeper_ca: not set" in output
    assert "set zookeeper_tls: false" in output
    for choice in ({"zookeeper_tls": False}, {"certificates_zookeeper_ca": "PEM text"}):
        code, output = play(tmp_path, [VALIDATE], external | choice)
        assert code == 0, output
