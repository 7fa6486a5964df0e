"""Real masters that missed a rotation of the signing key reject that key, and lead only if no current master can."""

import base64
import json
import os

import pytest
from polling import until

from sparkd.core import retired_keys
from sparkd.core.revocations import fingerprint
from sparkd.up import LocalCluster

pytestmark = pytest.mark.lease

NEW_KEY = b"n" * 33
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
    response = cluster._get(port, path, TIMEOUT_S)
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
