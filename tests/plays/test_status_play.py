"""Runs status.yml with unreachable hosts."""

import json
import sys
from pathlib import Path

import pytest
from playing import ROOT, run


def test_an_unreachable_host_whose_address_is_a_fact_is_reported(tmp_path: Path) -> None:
    (tmp_path / "ssh").write_text("#!/bin/sh\necho no route to host >&2\nexit 255\n")
    (tmp_path / "ssh").chmod(0o755)
    everyone = {
        **{"ansible_ssh_executable": f"{tmp_path}/ssh", "ansible_python_interpreter": sys.executable, "ansible_become": False},
        "spark_recovery_mode": "NONE",
    }
    down = {"cluster_address": "{{ ansible_facts['default_ipv4']['address'] }}"}
    groups = {"spark_clients": {"hosts": {"here": {"ansible_connection": "local"}}}, "spark_workers": {"hosts": {"down": down}}}
    (tmp_path / "hosts.json").write_text(json.dumps({**groups, "all": {"vars": everyone}}))
    code, output = run(tmp_path / "hosts.json", ROOT / "playbooks/status.yml")
    assert code != 0
    assert "down is unreachable" in output and "is undefined" not in output, output


def test_a_host_without_python_is_reported_as_not_deployed(tmp_path: Path) -> None:
    fresh = {"ansible_connection": "local", "ansible_python_interpreter": f"{tmp_path}/python3", "ansible_become": False}
    (tmp_path / "hosts.json").write_text(json.dumps({"spark_clients": {"hosts": {"fresh": fresh}}}))
    code, output = run(tmp_path / "hosts.json", ROOT / "playbooks/status.yml")
    assert code != 0 and "fresh is not deployed" in output, output


def test_the_probe_uses_sudo_if_only_zookeeper_has_tls(tmp_path: Path) -> None:
    sudo = tmp_path / "sudo"
    sudo.write_text(f"#!/bin/sh\ntouch {tmp_path}/called\nexit 1\n")
    sudo.chmod(0o755)
    host = {
        **{"ansible_connection": "local", "ansible_python_interpreter": sys.executable, "zookeeper_tls": True},
        **{"ansible_become_exe": str(sudo), "cluster_address": "127.0.0.1"},
    }
    (tmp_path / "hosts.json").write_text(json.dumps({"spark_clients": {"hosts": {"here": host}}}))
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("ANSIBLE_BECOME_ALLOW_SAME_USER", "true")
        _, output = run(tmp_path / "hosts.json", ROOT / "playbooks/status.yml")
    assert (tmp_path / "called").exists(), output


@pytest.mark.parametrize(("option", "warns"), [("sparkd_rotate=cluster", False), ("certificates_rotate=hosts,web_ca", True)])
def test_new_credentials_are_a_warning(tmp_path: Path, option: str, warns: bool) -> None:
    fresh = {"ansible_connection": "local", "ansible_python_interpreter": f"{tmp_path}/python3", "ansible_become": False}
    (tmp_path / "hosts.json").write_text(json.dumps({"spark_clients": {"hosts": {"fresh": fresh | {"cluster_secure": True}}}}))
    _, output = run(tmp_path / "hosts.json", ROOT / "playbooks/status.yml", "-e", option)
    assert "NOT HEALTHY" in output and ("client bundles" in output) == warns, output


def test_the_login_commands_name_the_inventory(tmp_path: Path) -> None:
    probe = {"master": {"status": "ALIVE", "web_url": "https://m:8080"}}
    master = {"ansible_connection": "local", "__status_probe": {"probe": probe}}
    (tmp_path / "hosts.json").write_text(json.dumps({"spark_masters": {"hosts": {"m": master}}}))
    cluster = {"name": "c", "daemons": "sparkd", "spark_version": "4.3.0", "recovery_mode": "NONE", "master_url": "spark://m:7077"}
    report = {"cluster_report": {"cluster": cluster | {"secure": True, "password_file": "/password"}, "must_be_healthy": False}}
    (tmp_path / "play.yml").write_text(json.dumps([{"hosts": "all", "gather_facts": False, "tasks": [report]}]))
    _, output = run(tmp_path / "hosts.json", tmp_path / "play.yml")
    assert f"Password: ansible -i {tmp_path}/hosts.json m -b -a 'cat /password'" in output
