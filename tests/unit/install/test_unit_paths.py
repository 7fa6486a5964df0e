"""The sandbox and the mount dependencies of a unit follow the configured paths."""

from typing import Any

import pytest
import yaml
from support.project import ROOT

from ansible_collections.spark_ha.standalone.plugins.module_utils.install.unit_paths import list_service_paths, unit_sandbox_settings

ZOOKEEPER = {"zookeeper_data_dir": "/var/lib/zookeeper", "java_home": "/opt/java"}
MASTER = {"spark_daemons": "sparkd", "spark_recovery_mode": "FILESYSTEM", "spark_recovery_directory": "/srv/recovery/"}


def test_ordinary_paths_keep_the_strictest_sandbox() -> None:
    found = unit_sandbox_settings({**ZOOKEEPER, "zookeeper_conf_dir": "/homework/zk"}, "zookeeper")
    assert (found["protect_home"], found["private_tmp"], found["writable"]) == ("true", "true", ["/var/lib/zookeeper"])


@pytest.mark.parametrize(
    "more",
    [
        {"zookeeper_data_dir": "/home/hadoop/zookeeper/data"},
        {"zookeeper_install_root": "/root/zk"},
        {"java_home": "/home/hadoop/jdk"},
        {"zookeeper_properties": {"ssl": {"keyStore.location": "/home/hadoop/zk.jks"}}},
        {"zookeeper_java_opts": "-javaagent:/opt/jmx.jar=7000:/home/hadoop/jmx.yml"},
        {"probed": {"/opt/java/bin/java": {"real": "/home/hadoop/jdk/bin/java", "mount": "/"}}},
    ],
)
def test_home_directories_become_visible(more: dict[str, Any]) -> None:
    assert unit_sandbox_settings({**ZOOKEEPER, **more}, "zookeeper")["protect_home"] == "read-only"


def test_a_symlink_adds_the_mount_of_its_target() -> None:
    probed = {"/var/lib/zookeeper": {"real": "/disk1/zk", "mount": "/disk1"}}
    assert unit_sandbox_settings({**ZOOKEEPER, "probed": probed}, "zookeeper")["mounts"] == [
        "/var/lib/zookeeper",
        "/opt/java/bin/java",
        "/disk1",
    ]


def test_a_worker_can_write_below_usr_and_does_not_wait_for_event_logs() -> None:
    variables = {"spark_local_dir": ["/usr/local/spark/local", "/data"], "spark_history_dir": "file:///usr/local/events"}
    found = unit_sandbox_settings(variables, "worker")
    assert found["writable"] == ["/usr/local/spark/local", "/usr/local/events"]
    assert found["mounts"] == []


def test_a_log_directory_in_tmp_is_not_hidden_from_the_master() -> None:
    assert unit_sandbox_settings(MASTER, "master")["private_tmp"] == "true"
    assert unit_sandbox_settings({**MASTER, "spark_log_dir": "/tmp/spark"}, "master")["private_tmp"] == "false"


@pytest.mark.parametrize(
    ("mount", "shared", "guarded"), [("/", False, False), ("/", True, True), ("/srv", False, True), (None, False, True)]
)
def test_only_a_local_recovery_directory_needs_no_marker(mount: str | None, shared: bool, guarded: bool) -> None:
    probed = {"/srv/recovery": {"mount": mount}} if mount else {}
    marker = unit_sandbox_settings({**MASTER, "spark_recovery_shared": shared, "probed": probed}, "master")["recovery_marker"]
    assert marker == ("/srv/recovery/.spark-ha-recovery" if guarded else "")


def test_a_property_overrides_the_recovery_directory() -> None:
    found = unit_sandbox_settings({**MASTER, "spark_daemon_properties": {"spark.deploy.recoveryDirectory": "/mnt/r"}}, "master")
    assert (found["recovery_directory"], found["writable"]) == ("/mnt/r", ["/mnt/r"])


@pytest.mark.parametrize("daemons", ["sparkd", "apache"])
def test_the_roles_pass_every_variable_that_is_read(daemons: str) -> None:
    read = set()

    class Recording(dict[str, Any]):
        def get(self, key: str, default: Any = None) -> Any:
            read.add(key)
            return super().get(key, default)

    for service in ("zookeeper", "latchkeeper", "master", "worker", "shuffle", "history"):
        list_service_paths(Recording(MASTER, spark_daemons=daemons), service)
    assert read <= set(yaml.safe_load((ROOT / "roles/cluster/vars/main/units.yml").read_text())["cluster_unit_variables"])


def test_an_application_service_can_write_to_the_warehouse_and_the_event_logs() -> None:
    variables = {"spark_history_dir": "/mnt/events", "spark_warehouse_dir": "/mnt/warehouse"}
    assert set(variables.values()) <= set(unit_sandbox_settings(variables, "connect")["writable"])
