"""The cluster lock with concurrent ansible-playbook processes. Each lock host is a file in a temporary directory."""

import json
import os
import signal
import subprocess
import sys

import pytest
from playing import ROOT
from support.polling import until

PLAYBOOK = """
- hosts: zookeeper:spark_masters:spark_workers
  gather_facts: false
  tasks:
    - import_role: {name: lock, rolespec_validate: false}
    - import_role: {name: lock, rolespec_validate: false}
- hosts: worker
  gather_facts: false
  tasks:
    - raw: touch {{ directory }}/{{ run }}.entered; {{ work }}
"""
HOLD = "until [ -e {{ directory }}/{{ run }}.finish ]; do sleep 0.2; done"


class Cluster:
    """Three lock hosts, a fourth whose lock file cannot be written, and a plain worker."""

    def __init__(self, directory):
        self.directory = directory
        self.runs = {}
        for host in "abc":
            (directory / host).mkdir()
        variables = {"ansible_connection": "local", "ansible_become": False, "directory": str(directory)}
        groups = {"zookeeper": "abc", "spark_masters": ["a", "broken"], "spark_workers": ["worker"]}
        inventory = {name: {"hosts": {host: {} for host in hosts}} for name, hosts in groups.items()}
        (directory / "hosts.json").write_text(json.dumps({**inventory, "all": {"vars": variables}}))
        (directory / "play.yml").write_text(PLAYBOOK)

    def command(self, name, *options, **variables):
        variables = {"run": name, "work": "true", "lock_cluster_file": "{{ directory }}/{{ lock_host }}/lock", **variables}
        (self.directory / f"{name}.json").write_text(json.dumps(variables))
        files = ["-i", f"{self.directory}/hosts.json", "-e", f"@{self.directory}/{name}.json", f"{self.directory}/play.yml"]
        return [sys.executable, "-m", "ansible", "playbook", *files, *options]

    def start(self, name, *options, **variables):
        # The lock must not depend on the project's ansible.cfg.
        environment = {**os.environ, "ANSIBLE_ROLES_PATH": str(ROOT / "roles"), "ANSIBLE_ACTION_PLUGINS": str(ROOT / "plugins/action")}
        environment.pop("ANSIBLE_CONFIG", None)
        with (self.directory / f"{name}.log").open("w") as log:
            self.runs[name] = subprocess.Popen(
                self.command(name, *options, **variables),
                cwd=self.directory,
                env=environment,
                stdin=subprocess.DEVNULL,
                stdout=log,
                stderr=subprocess.STDOUT,
            )
        return self.runs[name]

    def hold(self, name, **variables):
        process = self.start(name, work=HOLD, **variables)
        until(lambda: self.entered(name) or process.poll() is not None, 240)
        assert self.entered(name), self.output(name)
        return process

    def finish(self, name):
        (self.directory / f"{name}.finish").touch()
        return self.runs[name].wait()

    def entered(self, name):
        return (self.directory / f"{name}.entered").exists()

    def output(self, name):
        return " ".join((self.directory / f"{name}.log").read_text().split())

    def files(self):
        return list(self.directory.glob("[abc]/*"))


@pytest.fixture
def cluster(tmp_path):
    cluster = Cluster(tmp_path)
    yield cluster
    for name in cluster.runs:
        cluster.finish(name)


def test_one_of_two_simultaneous_runs_proceeds_and_a_waiting_run_follows(cluster):
    runs = {"full": cluster.start("full", work=HOLD), "limited": cluster.start("limited", "--limit", "worker", work=HOLD)}
    until(lambda: all(cluster.entered(name) or process.poll() is not None for name, process in runs.items()), 240)
    (winner,) = filter(cluster.entered, runs)
    (loser,) = set(runs) - {winner}
    assert runs[loser].returncode != 0
    assert f"(play.yml, pid {runs[winner].pid}) since" in cluster.output(loser)
    assert "stored only on a, b, c (broken:" in cluster.output(winner)

    assert cluster.start("check", "--check").wait() == 0
    waiting = cluster.start("waiting", "--limit", "worker", lock_wait_s="600", work="false")
    until(lambda: "Waiting up to 600 s" in cluster.output("waiting"), 240)
    assert not cluster.entered("waiting")
    assert cluster.finish(winner) == 0
    assert waiting.wait() != 0
    assert cluster.entered("waiting")
    until(lambda: not cluster.files(), 240)


def test_the_lock_is_renewed_during_a_task_and_released_after_an_interrupt(cluster):
    process = cluster.hold("first", lock_expiry_s=10)
    acquired = (cluster.directory / "a/lock").read_text()
    until(lambda: (cluster.directory / "a/lock").read_text() != acquired, 240)
    process.send_signal(signal.SIGINT)
    assert process.wait() != 0
    until(lambda: not cluster.files(), 240)


def test_breaking_the_lock_stops_its_holder(cluster):
    first = cluster.hold("first", lock_expiry_s=10)
    second = cluster.hold("second", lock_break="true")
    assert first.wait() != 0
    assert "has lost the cluster lock: it is now held by" in cluster.output("first")
    assert all(f'"pid": {second.pid},' in (cluster.directory / host / "lock").read_text() for host in "abc")
    assert cluster.finish("second") == 0


def test_a_playbook_that_the_holder_starts_shares_the_lock(cluster):
    nested = " ".join(cluster.command("nested"))
    assert cluster.start("outer", work=f"{nested} && test -e {cluster.directory}/a/lock").wait() == 0, cluster.output("outer")
    assert cluster.entered("nested")


def test_a_run_tries_each_lock_host_at_its_own_address_and_fails_if_none_responds(cluster):
    ssh = cluster.directory / "ssh"
    ssh.write_text(f'#!/bin/sh\necho "$@" >>{cluster.directory}/ssh.log\nexit 255\n')
    ssh.chmod(0o755)
    variables = {"ansible_connection": "ssh", "ansible_ssh_executable": str(ssh), "ansible_host": "{{ inventory_hostname }}.invalid"}
    assert cluster.start("run", "--limit", "worker", **variables).wait() != 0
    addresses = {word for word in (cluster.directory / "ssh.log").read_text().split() if word.endswith(".invalid")}
    assert addresses == {"a.invalid", "b.invalid", "c.invalid", "broken.invalid"}
    assert "lock_enabled=false" in cluster.output("run")


@pytest.mark.parametrize(
    ("error", "exit_code", "fix"),
    [("Host key verification failed.", 255, "verify the fingerprint"), ("sudo: a password is required", 1, "--ask-become-pass")],
)
def test_a_failed_login_or_sudo_gets_its_own_advice(cluster, error, exit_code, fix):
    ssh = cluster.directory / "ssh"
    ssh.write_text(f"#!/bin/sh\necho '{error}' >&2\nexit {exit_code}\n")
    ssh.chmod(0o755)
    assert cluster.start("run", ansible_connection="ssh", ansible_ssh_executable=str(ssh)).wait() != 0
    output = " ".join(cluster.output("run").split())
    # Ansible's default callback repeats the error. Each copy has the fix once for all hosts.
    assert output.count(fix) == output.count("Could not store the cluster lock") > 0
    assert "lock_enabled=false" not in output
