"""A change of spark_version can downgrade ZooKeeper. Spark 3.5 includes the oldest ZooKeeper of all supported releases."""

from __future__ import annotations

from pathlib import Path

import pytest
from ensemble import Ensemble, connect
from kazoo.security import make_digest_acl
from spark_programs import home_of
from spark_runtimes import jdk_program

from ansible_collections.spark_ha.standalone.plugins.plugin_utils.preflight.zookeeper_release import has_security_fixes
from probes import fourletter

#: The small snapCount makes the servers write snapshots as well as logs. The long timeouts suit a busy machine.
SETTINGS = {"snapCount": "20", "preAllocSize": "64", "maxSessionTimeout": "60000", "initLimit": "120", "syncLimit": "120"}
ACL = [make_digest_acl("sparkd", "secret", all=True)]


@pytest.mark.interop
@pytest.mark.parametrize("size", [1, 3])
def test_a_rolling_downgrade_keeps_the_data_and_the_sessions(zookeeper_jars: Path, tmp_path: Path, size: int) -> None:
    """A single server must read the newer version's files, and three servers must form a quorum with both versions."""
    older_home = home_of("3.5")
    records = {f"/record-{number}": str(number).encode() for number in range(50)}
    with Ensemble(zookeeper_jars, tmp_path, size, SETTINGS) as ensemble, connect(ensemble.connect) as client:
        client.add_auth("digest", "sparkd:secret")
        client.create("/latch", ephemeral=True)
        for path, value in records.items():
            client.create(path, value, ACL)

        for server in (*ensemble.followers(), ensemble.leader()):
            newer_version = fourletter.query_srvr("127.0.0.1", server.client_port, 60).version
            server.stop()
            server.jars = older_home / "jars"
            server.java = jdk_program(older_home, "java")
            server.start()
            ensemble.wait_for_quorum(members=size)
            assert fourletter.query_srvr("127.0.0.1", server.client_port, 60).version != newer_version
            client.retry(client.set, "/latch", str(server.myid).encode())

        assert {path: client.retry(client.get, path)[0] for path in records} == records
        assert client.retry(client.get_acls, "/record-0")[0] == ACL


def test_the_zookeeper_in_spark_still_lacks_the_security_fixes(zookeeper_jars: Path) -> None:
    """If this test fails, limit preflight's warning about zookeeper_source: spark, and update the production checklist."""
    (jar,) = zookeeper_jars.glob("zookeeper-[0-9]*.jar")
    assert not has_security_fixes(jar.stem)
