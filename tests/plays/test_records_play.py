"""Runs preflight and site.yml's play for the deployment records. Each host is a directory, and its other measurements are samples."""

import json

import pytest
import yaml
from playing import ROOT, run
from preflight_stubs import STUB, VERDICT
from support.inventories import SMALL_CLUSTER
from support.preflight_samples import sample_facts
from unreachable import failing_ssh

from ansible_collections.spark_ha.standalone.plugins.module_utils.deployment import record_file, records
from ansible_collections.spark_ha.standalone.plugins.module_utils.sparkd import __version__

HOSTS = ("m", "w")


@pytest.fixture
def deploy(tmp_path):
    (tmp_path / "action_plugins").mkdir()
    for name in ("preflight_host", "deployment_record"):
        (tmp_path / f"action_plugins/{name}.py").write_text(STUB)
    (tmp_path / "action_plugins/preflight_verdict.py").write_text(VERDICT)
    for host in HOSTS:
        (tmp_path / host / record_file.FILE).parent.mkdir(parents=True)
    variables = {
        **SMALL_CLUSTER,
        "ansible_ssh_executable": failing_ssh(tmp_path),
        "spark_recovery_mode": "NONE",
        "sample": sample_facts(
            root=True,
            systemd=True,
            python=[3, 11, 2],
            memory_mb=8192,
            cores=4,
            machine="x86_64",
            sparkd_python="3.11",
            layout={"has_spark": True},
            security={"services": []},
        ),
    }
    groups = {
        "spark_masters": {"hosts": {"m": {"ansible_host": "192.0.2.1"}}},
        "spark_workers": {"hosts": {"w": {"ansible_host": "192.0.2.2"}}},
    }
    (tmp_path / "hosts.json").write_text(json.dumps({"all": {"vars": variables}, **groups}))
    validate = {"ansible.builtin.import_role": {"name": "preflight", "rolespec_validate": False}}
    (record,) = (play for play in yaml.safe_load((ROOT / "site.yml").read_text()) if play["name"] == "Record the deployment")
    (tmp_path / "play.yml").write_text(json.dumps([{"hosts": "all", "gather_facts": False, "tasks": [validate]}, record]))

    def run_plays(*arguments, succeeds=True):
        code, output = run(tmp_path / "hosts.json", tmp_path / "play.yml", *arguments)
        assert (code == 0) == succeeds, output
        return " ".join(output.split())

    return run_plays


def read_records(directory):
    return {host: record_file.read_record(directory / host) for host in HOSTS}


@pytest.mark.gate
def test_an_excluded_host_misses_a_change(tmp_path, deploy):
    assert "needs another run" not in deploy()
    first = read_records(tmp_path)
    deploy("-e", "lock_wait_s=5", "--limit", "w")
    deploy("-e", "spark_log_level=debug", "--check")
    assert read_records(tmp_path) == first

    output = deploy("-e", "spark_log_level=debug", "--limit", "!m", "--tags", "spark_configure")
    assert "--limit excludes m. An excluded host needs another run" in output
    deployed = read_records(tmp_path)
    newest = records.newest_change_record(deployed.values())
    assert [host for host in HOSTS if records.has_missed_change(host, deployed[host]["record"], newest)] == ["m"]


def test_an_older_checkout_needs_the_variable(tmp_path, deploy):
    record_file.write_record(records.Record(release="99.0.0", settings="", change=1, expected={}), private=False, root=tmp_path / "m")
    assert "The hosts have spark-ha 99.0.0" in deploy("--limit", "w", "--tags", "sparkd_install", succeeds=False)
    deploy("-e", "preflight_allow_downgrade=true")
    assert read_records(tmp_path)["m"]["release"] == __version__


def test_an_old_master_outside_the_limit_stops_the_run(tmp_path, deploy):
    inventory = json.loads((tmp_path / "hosts.json").read_text())
    inventory["all"]["vars"]["sample"]["sparkd_releases"] = {"spark-master.service": "0.6.0"}
    (tmp_path / "hosts.json").write_text(json.dumps(inventory))
    output = deploy("--limit", "w", succeeds=False)
    assert "spark-master 0.6.0 on m" in output and "-b -m raw -a 'systemctl stop spark-master'" in output
    assert read_records(tmp_path)["w"]["record"] is None
