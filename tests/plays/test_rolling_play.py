"""Rolling restarts as Ansible runs them, on local hosts with a stub systemctl and stub ZooKeeper servers on the loopback interface."""

from collections.abc import Iterator
from pathlib import Path

import pytest
from fake_services import Cluster


@pytest.fixture
def cluster(tmp_path: Path) -> Iterator[Cluster]:
    subject = Cluster(tmp_path)
    yield subject
    for server in subject.servers:
        server.shutdown()
        server.server_close()


def test_the_stopped_server_starts_first_and_the_leader_restarts_last(cluster: Cluster) -> None:
    cluster.add("a", "zookeeper", mode="leader")
    cluster.add("b", "zookeeper")
    cluster.add("c", "zookeeper", "stopped")
    code, output, changes = cluster.restart("zookeeper", "zookeeper.service")
    assert (code, changes) == (0, ["start c", "restart b", "restart a"]), output


def test_the_quorum_check_covers_servers_outside_the_limit(cluster: Cluster) -> None:
    cluster.add("a", "zookeeper")
    cluster.add("b", "zookeeper", mode="leader", address="127.0.0.2")
    cluster.add("c", "zookeeper", "stopped")
    code, output, changes = cluster.restart("zookeeper", "zookeeper.service", "--limit", "a")
    assert code != 0 and changes == [], output
    assert "1 would remain. Repair c (" in output and "service_accept_outage=true" in output
    code, output, changes = cluster.restart("zookeeper", "zookeeper.service", "--limit", "a", "-e", "service_accept_outage=true")
    assert (code, changes) == (0, ["restart a"]), output


def test_no_batch_follows_a_failed_batch(cluster: Cluster) -> None:
    for host in "abcde":
        cluster.add(host, "spark_history", *["broken"] * (host == "d"))
    code, output, changes = cluster.restart("spark_history", "spark-history.service", "-e", "service_batch_size=40%")
    assert code != 0, output
    assert [sorted(changes[:2]), sorted(changes[2:])] == [["restart a", "restart b"], ["restart c", "restart d"]], output
    assert "pending: Restart the history server on c, d; Restart the history server on e." in output


def test_a_host_that_is_lost_during_its_step_lists_the_pending_steps(cluster: Cluster) -> None:
    for host in "abc":
        cluster.add(host, "spark_history")
    # The host's connection changes to ssh as soon as the plan exists. This ssh fails without opening a connection.
    ssh = cluster.directory / "ssh"
    ssh.write_text("#!/bin/sh\necho 'Connection refused' >&2\nexit 255\n")
    ssh.chmod(0o755)
    lost = {"ansible_connection": "{{ 'ssh' if __service_plan is defined else 'local' }}", "ansible_ssh_executable": str(ssh)}
    cluster.groups["spark_history"]["hosts"]["b"] |= lost | {"ansible_ssh_retries": 0}
    code, output, changes = cluster.restart("spark_history", "spark-history.service")
    assert (code, changes) == (4, ["restart a"]), output
    assert "Connection refused" in output and "pending: Restart the history server on b; Restart the history server on c." in output


def test_a_master_that_failed_in_an_earlier_play_blocks_restarts(cluster: Cluster) -> None:
    cluster.add("m", "spark_masters")
    cluster.add("h", "spark_history")
    failure = {"hosts": "all", "gather_facts": False, "tasks": [{"ansible.builtin.fail": {}, "when": "inventory_hostname == 'm'"}]}
    code, output, changes = cluster.restart("spark_history", "spark-history.service", before=(failure,))
    assert code != 0 and changes == [], output
    assert "have failed or become unreachable: m." in output
