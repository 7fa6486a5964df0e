"""monitoring.yml writes the Prometheus configuration, and can add several clusters to one directory."""

import json
import sys
from pathlib import Path
from typing import Any

import pytest
from playing import ROOT, run


def write(folder: Path, cluster: str, hosts: dict[str, Any], **everyone: Any) -> str:
    """Run the playbook for a cluster of workers, and return prometheus.yml. No host is contacted."""
    given = {"cluster_name": cluster, "cluster_secure": False, "monitoring_dir": str(folder), **everyone}
    (folder / "hosts.json").write_text(json.dumps({"all": {"vars": given}, "spark_workers": {"hosts": hosts}}))
    code, output = run(folder / "hosts.json", ROOT / "playbooks/monitoring.yml")
    assert code == 0, output
    return (folder / "prometheus.yml").read_text()


@pytest.mark.gate
def test_a_second_cluster_does_not_remove_the_alertmanagers_of_the_first(tmp_path: Path) -> None:
    first = write(tmp_path, "one", {"a": {}}, monitoring_alertmanagers=["alerts.example:9093"])
    assert write(tmp_path, "two", {"b": {}}) == first
    assert "alertmanagers/*.json" in first
    written = {path.name: json.loads(path.read_text()) for path in (tmp_path / "alertmanagers").iterdir()}
    assert written == {"one.json": [{"targets": ["alerts.example:9093"]}], "two.json": []}


@pytest.mark.gate
def test_node_exporter_is_scraped_only_on_hosts_with_a_port(tmp_path: Path) -> None:
    write(tmp_path, "one", {"a": {"monitoring_node_exporter_port": 0}, "b": {"monitoring_node_exporter_port": "9101"}, "c": {}})
    targets = json.loads((tmp_path / "targets/one.json").read_text())
    assert [target["targets"] for target in targets if target["labels"]["job"] == "node"] == [["b:9101"]]


def test_credentials_come_from_the_first_usable_master(tmp_path: Path) -> None:
    (tmp_path / "expiry.json").touch()
    (tmp_path / "web-ca.pem").touch()
    (tmp_path / "ssh").write_text("#!/bin/sh\nexit 255\n")
    (tmp_path / "ssh").chmod(0o755)
    local = {"ansible_connection": "local", "ansible_python_interpreter": sys.executable}
    masters = {
        "down": {"ansible_ssh_executable": str(tmp_path / "ssh"), "ansible_ssh_retries": 0},
        "empty": {**local, "ansible_python_interpreter": str(tmp_path / "missing")},
        "usable": local,
    }
    given = {"cluster_secure": True, "monitoring_dir": str(tmp_path), "ansible_become": False}
    (tmp_path / "hosts.json").write_text(json.dumps({"all": {"vars": given}, "spark_masters": {"hosts": masters}}))
    directories = [f"-e{name}={tmp_path}" for name in ("cluster_tls_dir", "cluster_access_dir")]
    _, output = run(tmp_path / "hosts.json", ROOT / "playbooks/monitoring.yml", "-v", *directories)
    assert "ok: [down -> usable]" in output, output
