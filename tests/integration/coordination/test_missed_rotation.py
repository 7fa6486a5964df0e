"""A real master that missed a rotation of the signing key leads last, and one that missed the cluster secret never leads."""

import base64
import json
import os
import subprocess
import sys

import pytest
from support.polling import until

from sparkd.core import cluster_secrets, retired_keys
from sparkd.core.revocations import fingerprint
from sparkd.up import LocalCluster

pytestmark = pytest.mark.lease

NEW_KEY = b"n" * 33
NEW_SECRET = b"the new cluster secret"
TIMEOUT_S = 120


def rotate(cluster, master):
    """Give a stopped master the files of a rotation without an overlap."""
    old_key = cluster.token_key_file.read_text().strip()
    directory = cluster.directory / master.name / "conf"
    properties = directory / "spark-defaults.conf"
    text = properties.read_text().replace(old_key, base64.urlsafe_b64encode(NEW_KEY).decode())
    properties.write_text(f"{text}spark.org.apache.spark.ui.JWSFilter.param.keysFile {directory}/rest.keys\n")
    history = [{"id": fingerprint(base64.urlsafe_b64decode(old_key)), "version": 1, "end_s": 0}, {"id": fingerprint(NEW_KEY), "version": 2}]
    (directory / retired_keys.FILE_NAME).write_text(json.dumps(history))


def responds(cluster, port, path, status=200):
    """Return whether a request with the old key's token gets this status."""
    response = cluster._http_get(port, path, TIMEOUT_S)
    return response is not None and response.status == status


def start(cluster, master, path):
    cluster.start_one(master.name)
    until(lambda: responds(cluster, master.web, path), TIMEOUT_S)


def count(cluster, master, event):
    return cluster.child(master.name).log.read_text().count(f"event={event} ")


@pytest.mark.parametrize("recovery", ["zookeeper", "filesystem"])
def test_a_stale_master_leads_last_and_rejects_the_old_key(zookeeper_jars, tmp_path, recovery):
    environ = os.environ | {"SPARK_HA_JARS": str(zookeeper_jars)}
    properties = {"spark.sparkd.zookeeper.sessionTimeout": "30s"}  # The leader must keep its lease on a busy machine.
    shape = {"masters": 3, "workers": 0, "zookeeper": 1, "recovery": recovery, "tokens": True}
    with LocalCluster(tmp_path, environ=environ, properties=properties, **shape) as cluster:
        *stale, current = cluster.ports.masters
        until(lambda: any(responds(cluster, master.rest, "/sparkd/v1/drivers") for master in cluster.ports.masters), TIMEOUT_S)
        for master in cluster.ports.masters:
            cluster.stop(master.name)
        rotate(cluster, current)
        start(cluster, current, "/leader")
        for master in stale:
            start(cluster, master, "/readyz")

        def elections():
            return sum(count(cluster, master, "elected") for master in stale)

        # A master counts as stale only after its first election, so the first stale leader hands over to the second.
        expected = elections() + 2
        cluster.stop(current.name)
        until(lambda: elections() >= expected, TIMEOUT_S)
        leader = until(lambda: next((master for master in stale if responds(cluster, master.web, "/leader")), None), TIMEOUT_S)
        assert responds(cluster, leader.rest, "/sparkd/v1/drivers", 403)

        start(cluster, current, "/readyz")
        until(lambda: responds(cluster, current.web, "/leader"), TIMEOUT_S)
        assert elections() <= expected + 2


class SeparateSecrets(LocalCluster):
    """A local cluster in which each daemon has its own copy of the cluster secret."""

    def _write_daemon_config(self, name, own):
        self.install(name, self.secret_file.read_bytes().strip())
        return super()._write_daemon_config(name, {**own, "spark.sparkd.secretFile": str(self.directory / name / "secret")})

    def install(self, name, secret, retired=b""):
        directory = self.directory / name
        directory.mkdir(exist_ok=True)
        (directory / "new").touch(0o600)
        (directory / "new").write_bytes(secret)
        (directory / "new").replace(directory / "secret")
        if retired:
            history = [{"id": fingerprint(retired), "version": 1, "end_s": 0}, {"id": fingerprint(secret), "version": 2}]
            (directory / "new").write_text(json.dumps(history))
            (directory / "new").replace(directory / cluster_secrets.HISTORY_NAME)


@pytest.mark.parametrize("recovery", ["zookeeper", "filesystem"])
def test_a_master_with_a_retired_cluster_secret_never_leads(zookeeper_jars, tmp_path, recovery):
    environ = os.environ | {"SPARK_HA_JARS": str(zookeeper_jars)}
    properties = {"spark.sparkd.zookeeper.sessionTimeout": "30s"}
    with SeparateSecrets(tmp_path, environ=environ, properties=properties, masters=2, workers=1, zookeeper=1, recovery=recovery) as cluster:
        current, stale = cluster.ports.masters
        old_secret = cluster.secret_file.read_bytes().strip()
        cluster.stop(stale.name)
        stream = cluster.submit("sh", "-c", f"echo $$ >> {tmp_path}/pids; exec sleep 900", supervise=True)
        cluster.wait_driver(stream, "RUNNING")
        cluster.install(current.name, NEW_SECRET, retired=old_secret)
        cluster.install("worker-1", NEW_SECRET)
        until(lambda: count(cluster, current, "cluster_secrets_changed"), TIMEOUT_S)
        assert responds(cluster, current.web, cluster_secrets.REPORT_PATH)  # The leader responds after it has stored the retirement.

        # The stale master is elected before it has read the retirement.
        cluster.stop(current.name)
        terms = count(cluster, stale, "recovered")
        cluster.start_one(stale.name)
        until(lambda: count(cluster, stale, "cluster_secret_retired") and cluster.status(stale) == "STANDBY", TIMEOUT_S)
        assert responds(cluster, stale.web, "/readyz", 503)
        start(cluster, current, "/leader")
        masters = ",".join(f"{host}:{port}" for host, port in cluster.rest)
        check = subprocess.run(
            [sys.executable, "-m", "sparkd.cli", "check", "--masters", masters], capture_output=True, text=True, check=False
        )
        assert check.returncode != 0
        assert "missed a rotation of the cluster secret" in check.stdout and "ansible-playbook site.yml" in check.stdout
        assert count(cluster, stale, "recovered") == terms

        cluster.install(stale.name, NEW_SECRET, retired=old_secret)
        until(lambda: responds(cluster, stale.web, "/readyz"), TIMEOUT_S)
        cluster.stop(current.name)
        assert cluster.wait_alive(TIMEOUT_S) == stale.name
        assert cluster.wait_driver(stream, "RUNNING")["attempt"] == 1
        assert len((tmp_path / "pids").read_text().split()) == 1
