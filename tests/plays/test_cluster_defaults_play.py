"""Evaluates cluster_defaults with Ansible and the roles' real defaults. No host is contacted."""

from __future__ import annotations

import json
import re
import sys

import pytest
import yaml
from playing import ROOT, run
from unreachable import failing_ssh

#: Each variable's default without the line and with it.
DEFAULTS = {
    "cluster_secure": (False, True),
    "zookeeper_tls": (False, True),
    "certificates_validity_days": (730, 3650),
    "spark_auto_size": (False, True),
    "spark_job_limits": (False, True),
    "spark_queues": ({}, {"default": {"guarantee": 100}}),
    "spark_inherit_defaults": (False, True),
    "spark_shuffle_service": (False, True),
    "spark_backup_timer": (False, True),
    "spark_class_archive": (False, True),
    "spark_python_packages": ([], ["pandas>=2.2,<3", "pyarrow>=18", "numpy>=1.23.2", "setuptools; python_version >= '3.12'"]),
    "spark_session_timeout_ms": (4000, 12000),
    "spark_short_lease_ms": (0, 3000),
    "spark_silence_timeout_s": (0, 5),
    "spark_silence_restarts_drivers": (False, True),
    "zookeeper_leader_timeout_ms": (0, 4000),
    "zookeeper_session_timeout_max_ms": (6000, 12000),
    "zookeeper_sync_limit": (5, 10),
    "zookeeper_init_limit": (10, 30),
}
WITHOUT_LINE = {name: values[0] for name, values in DEFAULTS.items()}
WITH_LINE = {name: values[1] for name, values in DEFAULTS.items()}
PROPERTIES = {
    "spark.dynamicAllocation.enabled": True,
    "spark.dynamicAllocation.minExecutors": 1,
    "spark.dynamicAllocation.cachedExecutorIdleTimeout": "300s",
    "spark.dynamicAllocation.shuffleTracking.enabled": False,
    "spark.storage.decommission.shuffleBlocks.enabled": False,
}
RECORD_LINE = r"spark.executorEnv.SPARKD_DEFAULTS core_mb=0,spark.dynamicAllocation.cachedExecutorIdleTimeout=300s\n"
#: The lines that no explicit setting adds, by file.
ADAPTIVE_LINES = {
    "/etc/spark/spark-defaults.conf": RECORD_LINE,
    "/etc/spark/portable-defaults.conf": RECORD_LINE,
    "/etc/spark/without-secrets/spark-defaults.conf": RECORD_LINE,
    "/etc/spark/without-secrets/portable-defaults.conf": RECORD_LINE,
    "/etc/spark/spark-env.sh": r"\n#.*\n.* PYTHONPATH=/opt/sparkd/current/lib/sparkd/processes/launching/python_site.*\n",
    "/etc/spark/log4j2.properties": r"(appender.console.filter.defaults.*\n){4}",
}
VALIDATE = {"ansible.builtin.import_role": {"name": "preflight", "tasks_from": "inventory"}}
LOAD_CLUSTER_ROLE = {"ansible.builtin.import_role": {"name": "cluster"}}


def play(directory, tasks, variables, *, with_line=True, groups=None):
    """Run tasks for the first host of the README's inventory."""
    inventory = yaml.safe_load(re.search(r"(?s)```yaml\n(.*?)```", (ROOT / "README.md").read_text())[1])
    inventory |= groups or {}
    if not with_line:
        del inventory["all"]["vars"]["cluster_defaults"]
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
            {"cluster_defaults": 0.6, "spark_job_limits": "false", "spark_python": "/opt/conda/bin/python"},
            {
                "spark_job_limits": False,
                "spark_python_packages": [],
                "spark_silence_restarts_drivers": False,
                "zookeeper_leader_timeout_ms": 0,
            },
        ),
        ({"spark_silence_timeout_s": 0}, {"spark_silence_timeout_s": 0, "spark_silence_restarts_drivers": False}),
        (
            {"spark_daemons": "apache", "cluster_secure": False, "spark_version": "3.5.9"},
            {
                "cluster_secure": False,
                "zookeeper_tls": False,
                "spark_auto_size": False,
                "spark_backup_timer": False,
                "spark_job_limits": False,
                "spark_queues": {},
                "spark_session_timeout_ms": 4000,
                "spark_short_lease_ms": 0,
                "spark_silence_timeout_s": 0,
                "spark_silence_restarts_drivers": False,
                "spark_python_packages": [
                    "pandas>=2.2,<3",
                    "pyarrow>=18,<23",
                    "numpy<2; python_version < '3.13'",
                    "numpy>=2; python_version >= '3.13'",
                    "setuptools; python_version >= '3.12'",
                ],
            },
        ),
    ],
    ids=["readme", "unquoted-with-overrides", "no-silence-timeout", "apache-spark-3"],
)
def test_the_line_selects_the_recommended_values(tmp_path, variables, differences):
    code, output = play(tmp_path, [VALIDATE, LOAD_CLUSTER_ROLE, expect(WITH_LINE | differences)], variables)
    assert code == 0, output
    assert "WARNING" not in output


def test_a_cluster_without_zookeeper_keeps_the_long_silence_timeout(tmp_path):
    expected = WITH_LINE | {"spark_short_lease_ms": 0, "spark_silence_timeout_s": 0, "spark_silence_restarts_drivers": False}
    code, output = play(tmp_path, [LOAD_CLUSTER_ROLE, expect(expected)], {"spark_recovery_mode": "FILESYSTEM"})
    assert code == 0, output


def test_an_inventory_without_the_line_keeps_its_defaults(tmp_path):
    code, output = play(tmp_path, [VALIDATE, LOAD_CLUSTER_ROLE, expect(WITHOUT_LINE)], {}, with_line=False)
    assert code == 0, output


@pytest.mark.parametrize("tasks", [[VALIDATE], [LOAD_CLUSTER_ROLE, expect(WITHOUT_LINE)]], ids=["preflight", "other-playbooks"])
def test_an_unknown_version_is_rejected(tmp_path, tasks):
    code, output = play(tmp_path, tasks, {"cluster_defaults": 9.9})
    assert code != 0
    assert "cluster_defaults: 9.9" in output
    assert "The known versions are: 0.6, 0.7." in output


def test_an_external_ensemble_needs_certificates_or_an_explicit_choice(tmp_path):
    external = {"zookeeper_external": "zk1.example:2181"}
    code, output = play(tmp_path, [VALIDATE], external)
    assert code != 0
    assert "certificates_zookeeper_ca: not set" in output
    assert "set zookeeper_tls: false" in output
    for choice in ({"zookeeper_tls": False}, {"certificates_zookeeper_ca": "PEM text"}):
        code, output = play(tmp_path, [VALIDATE], external | choice)
        assert code == 0, output


def spark_files(directory, variables, *, with_line):
    """Return the files that the role spark would write, by path."""
    earlier_results = {
        "ansible_connection": "local",
        "ansible_python_interpreter": sys.executable,
        "java_home": "/opt/java",
        "ansible_facts": {"distribution": "Debian", "distribution_major_version": "12", "architecture": "x86_64"},
        "__sparkd_secrets": {"spark": "s", "operator_token": "t", "rest": "r"},
        "__preflight_sizes": {"offers": '{"spark-a": [4, 8192]}', "properties": {}, "record": ""},
    }
    load_role = {"ansible.builtin.import_role": {"name": "spark", "tasks_from": "prune", "rolespec_validate": False}, "tags": ["never"]}
    dump = {"dump_spark_files": {"dest": str(directory / "files.json")}, "vars": {"role_path": str(ROOT / "roles/spark")}}
    code, output = play(directory, [load_role, dump], earlier_results | variables, with_line=with_line)
    assert code == 0, output
    return json.loads((directory / "files.json").read_text())


def test_the_line_with_one_added_property_gives_the_same_files_as_explicit_settings(tmp_path, monkeypatch):
    monkeypatch.setenv("ANSIBLE_ACTION_PLUGINS", str(ROOT / "tests/plays/action_plugins"))
    added = {"spark.sql.session.timeZone": "UTC"}
    explicit = spark_files(tmp_path, WITH_LINE | {"spark_defaults": PROPERTIES | added}, with_line=False)
    selected = spark_files(tmp_path, {"spark_defaults": added}, with_line=True)

    record = "/etc/spark/.cluster-defaults.json"
    assert json.loads(selected[record]["content"]) | {"zookeeper_tls": True} == WITH_LINE | PROPERTIES
    for path, addition in ADAPTIVE_LINES.items():
        field = "content" if "content" in selected[path] else "secret_content"
        selected[path][field], count = re.subn(addition, "", selected[path][field])
        assert count == 1, path
    assert selected == explicit
    portable = selected["/etc/spark/portable-defaults.conf"]["content"].splitlines()
    assert {"spark.dynamicAllocation.enabled true", "spark.sql.session.timeZone UTC"} <= set(portable)


def test_a_single_zookeeper_server_gets_no_silence_timeout(tmp_path):
    expected = WITH_LINE | {"spark_silence_timeout_s": 0, "spark_silence_restarts_drivers": False}
    code, output = play(tmp_path, [VALIDATE, LOAD_CLUSTER_ROLE, expect(expected)], {}, groups={"zookeeper": {"hosts": {"spark-a": {}}}})
    assert code == 0, output
    assert "the only ZooKeeper server" not in " ".join(output.split())
