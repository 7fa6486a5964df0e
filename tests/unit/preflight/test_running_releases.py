"""Preflight rejects running sparkd daemons that are older than the previous release."""

import hashlib
import os

import pytest

from ansible_collections.spark_ha.standalone.plugins.module_utils.preflight.probes.release_probe import running_sparkd_release
from ansible_collections.spark_ha.standalone.plugins.plugin_utils import commands
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.preflight import releases

MASTER = "spark-master.service"
WORKER = "spark-worker.service"
GROUPS = {"spark_masters": ["a", "b"], "spark_workers": ["a", "c", "d"]}


def problems(running):
    facts = {host: {"sparkd_releases": units} for host, units in running.items()}
    return list(releases.check_running_daemon_releases(facts, GROUPS, "0.9.0"))


@pytest.mark.parametrize("units", [{}, {MASTER: ""}, {MASTER: "0.8.0", WORKER: "0.9.0.dev0"}, {WORKER: "0.10.0"}])
def test_stopped_daemons_and_supported_releases_pass(units):
    assert problems({"a": units}) == []


def test_the_problem_names_the_old_daemons_and_both_ways():
    running = {"a": {MASTER: "0.7.0", WORKER: "0.7.0"}, "b": {MASTER: "0.7.0"}, "c": {WORKER: "0.5.0"}, "d": {WORKER: "0.8.0"}}
    (problem,) = problems(running)
    assert sorted(problem.hosts) == ["a", "b", "c"] and not problem.warning
    assert "spark-worker 0.5.0 on c; spark-worker 0.7.0 on a; spark-master 0.7.0 on a and b." in problem.problem
    advice, *stop_commands = commands.rewrite_ansible_commands(problem.fix, False, "-i hosts").splitlines()
    assert "first upgrade to spark-ha 0.8.0" in advice
    assert [command.strip() for command in stop_commands] == [
        "ansible -i hosts a,c -b -m raw -a 'systemctl stop spark-worker'",
        "ansible -i hosts spark_masters -b -m raw -a 'systemctl stop spark-master'",
    ]


@pytest.fixture
def command_line(tmp_path):
    """The command line of a worker on a host where 0.7.0 has replaced 0.6.0 as the active installation."""
    for release in ("0.6.0", "0.7.0"):
        installation = tmp_path / f"sparkd-{release}-3.11-x86_64-0123456789ab"
        (installation / "bin").mkdir(parents=True)
        (installation / ".artifact.sha256").write_text(f"archive of {release}\n")
    (tmp_path / "current").symlink_to(installation.name)
    return [b"/usr/bin/python3", b"-I", os.fsencode(tmp_path / "current/bin/sparkd"), b"worker"]


@pytest.mark.parametrize("release", ["0.6.0", "0.7.0"])
def test_the_probe_finds_the_release_that_was_active_at_the_start(tmp_path, command_line, release):
    checksum = hashlib.sha256(f"archive of {release}\n".encode()).hexdigest()
    (tmp_path / "spark-worker").mkdir()
    (tmp_path / "spark-worker/started-with").write_text(f"{checksum}  {tmp_path}/current/.artifact.sha256\n")
    assert running_sparkd_release(WORKER, command_line, tmp_path) == release


def test_without_a_checksum_file_the_probe_assumes_the_active_release(tmp_path, command_line):
    assert running_sparkd_release(WORKER, command_line, tmp_path) == "0.7.0"


def test_an_apache_daemon_has_no_release(tmp_path):
    assert running_sparkd_release(WORKER, [b"java", b"org.apache.spark.deploy.worker.Worker"], tmp_path) == ""
