"""The role sparkd rotates the cluster secret of real daemons under running jobs. Each daemon has its own host in the inventory."""

import asyncio
import json
import os
import sys
from pathlib import Path

import pytest
from playing import run
from support.inventories import SMALL_CLUSTER
from support.polling import until

from sparkd.rpc.control import WrongSecret, connect
from sparkd.up import LocalCluster

pytestmark = [pytest.mark.gate, pytest.mark.skipif(os.geteuid() != 0, reason="only root can give files to root")]

TIMEOUT_S = 60


class ClusterOnHosts(LocalCluster):
    """A local cluster whose daemons read the secrets that the role has written for their hosts."""

    def secret_of(self, name):
        return self.directory / "hosts" / name / "secrets/cluster.secret"

    def _write_daemon_config(self, name, own):
        return super()._write_daemon_config(name, {**own, "spark.sparkd.secretFile": str(self.secret_of(name))})

    def play(self, *arguments, entry_points=("secrets", "rotate")):
        everyone = {
            **SMALL_CLUSTER,
            "ansible_connection": "local",
            "ansible_python_interpreter": sys.executable,
            "ansible_become": False,
            "cluster_address": "127.0.0.1",
            "spark_user": "root",
            "spark_group": "root",
            "spark_recovery_mode": "NONE",
            "spark_state_dir": f"{self.directory}/hosts/{{{{ inventory_hostname }}}}",
            "spark_worker_timeout_s": 1,
        }
        inventory = {
            "spark_masters": {"hosts": {master.name: {"spark_master_webui_port": master.web} for master in self.ports.masters}},
            "spark_workers": {"hosts": {worker.name: {} for worker in self.ports.workers}},
            "all": {"vars": everyone},
        }
        hosts = {"secrets": "all", "rotate": "rotating_cluster_secret"}
        plays = [
            {"hosts": hosts[name], "gather_facts": False, "tasks": [{"import_role": {"name": "sparkd", "tasks_from": name}}]}
            for name in entry_points
        ]
        (self.directory / "hosts.json").write_text(json.dumps(inventory))
        (self.directory / "play.yml").write_text(json.dumps(plays))
        code, output = run(self.directory / "hosts.json", self.directory / "play.yml", *arguments)
        assert code == 0, output
        return " ".join(output.split())

    def accepting_masters(self, secret):
        async def accepts(master):
            try:
                (await connect("127.0.0.1", master.port, secret)).abort()
            except WrongSecret:
                return False
            return True

        return [master.name for master in self.ports.masters if asyncio.run(accepts(master))]


def test_a_rotation_waits_for_a_connected_worker_and_continues_without_a_stopped_master(tmp_path):
    cluster = ClusterOnHosts(tmp_path, masters=2, workers=2, cores=1, recovery="filesystem")
    cluster.play()
    old = cluster.secret_of("master-1").read_bytes().strip()
    with cluster:
        jobs = [
            cluster.submit("sh", "-c", f"echo $$ >> {tmp_path}/pids; exec sleep 900", supervise=supervise) for supervise in (True, False)
        ]
        for job in jobs:
            cluster.wait_driver(job, "RUNNING")

        output = cluster.play("-e", "sparkd_rotate=cluster", "--limit", "!worker-2")
        assert "the worker on 127.0.0.1 does not accept the new secret" in output
        assert "Run site.yml without --limit" in output
        assert cluster.secret_of("master-1").read_bytes().strip() == old
        assert cluster.accepting_masters(old) == ["master-1", "master-2"]

        cluster.stop("master-2")
        output = cluster.play("--limit", "!master-2")
        assert "unfinished" not in output
        assert old.decode() not in output
        new = cluster.secret_of("worker-2").read_bytes().strip()
        assert new != old
        assert new.decode() not in output

        cluster.start_one("master-2")
        cluster.stop("master-1")
        until(lambda: "event=cluster_secret_retired" in cluster.child("master-2").log.read_text(), TIMEOUT_S)
        cluster.play()
        assert cluster.wait_alive(TIMEOUT_S) == "master-2"
        cluster.start_one("master-1")
        cluster.wait_standbys(TIMEOUT_S)
        assert cluster.accepting_masters(old) == []
        assert cluster.accepting_masters(new) == ["master-1", "master-2"]
        assert [cluster.wait_driver(job, "RUNNING")["attempt"] for job in jobs] == [1, 1]
        pids = (tmp_path / "pids").read_text().split()
        assert len(pids) == 2
        assert all(Path("/proc", pid).exists() for pid in pids)
