"""A real ZooKeeper server with the lab's heap survives a full store, a failover and a long series of large records."""

from __future__ import annotations

import http.client
import json
import os
from pathlib import Path

import pytest

from sparkd.up import LocalCluster

pytestmark = pytest.mark.lease

LARGE = {
    "action": "CreateSubmissionRequest",
    "appArgs": ["x" * 400_000],
    "appResource": "file:/app.jar",
    "clientSparkVersion": "4.3.0",
    "mainClass": "org.example.Main",
    "sparkProperties": {},
}


def post(cluster: LocalCluster, verb: str, body: object = None) -> tuple[int, dict]:
    leader = cluster.wait_alive(60)
    connection = http.client.HTTPConnection("127.0.0.1", next(one.rest for one in cluster.ports.masters if one.name == leader), timeout=120)
    try:
        connection.request("POST", f"/v1/submissions/{verb}", json.dumps(body), {"Content-Type": "application/json"})
        response = connection.getresponse()
        return response.status, json.loads(response.read())
    finally:
        connection.close()


def test_zookeeper_survives_a_failover_with_a_full_store(tmp_path: Path, zookeeper_jars: Path) -> None:
    # The long session keeps a busy machine from suspending the leader in the middle of a request.
    properties = {"spark.sparkd.zookeeper.sessionTimeout": "30s"}
    environ = {**os.environ, "SPARK_HA_JARS": str(zookeeper_jars)}
    with LocalCluster(tmp_path, masters=2, workers=0, zookeeper=1, properties=properties, environ=environ) as cluster:
        accepted = []
        while (answer := post(cluster, "create", LARGE))[0] == 200:
            accepted.append(answer[1]["submissionId"])
            assert len(accepted) < 200, "no submission is rejected"
        assert answer[0] == 429 and "spark.sparkd.store.maxBytes" in answer[1]["message"] and len(accepted) > 100

        cluster.kill(cluster.leader(), restart=False)
        assert post(cluster, "create", LARGE)[0] == 429
        assert post(cluster, f"kill/{accepted[0]}")[1]["success"]
        assert post(cluster, "killall")[1]["success"]
        assert post(cluster, "create", LARGE)[1]["success"]
    assert not [log for log in tmp_path.rglob("*.log") if "OutOfMemoryError" in log.read_text(errors="replace")]
