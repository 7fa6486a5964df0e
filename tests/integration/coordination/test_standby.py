"""A real master that cannot reach ZooKeeper reports STANDBY, but no check counts it as a standby."""

import os

import pytest
from cluster_helpers import leading
from support.polling import DEADLINE_S, until

from ansible_collections.spark_ha.standalone.plugins.module_utils.services.unit import Service, query_master_health
from ansible_collections.spark_ha.standalone.plugins.modules.cluster_probe import query_master
from sparkd.up import LocalCluster, UpError, free_ports

pytestmark = pytest.mark.lease


@pytest.mark.core
def test_the_leader_may_stop_only_while_its_standby_is_in_the_election(zookeeper_jars, tmp_path):
    environ = os.environ | {"SPARK_HA_JARS": str(zookeeper_jars)}
    properties = {"spark.sparkd.zookeeper.sessionTimeout": "30s"}  # The leader must keep its lease on a busy machine.
    with LocalCluster(tmp_path, masters=2, workers=0, zookeeper=1, environ=environ, properties=properties) as cluster:
        assert all(cluster.latch_record(master.name).exists() for master in cluster.ports.masters)
        leader = leading(cluster)
        (standby,) = (master for master in cluster.ports.masters if master != leader)
        members = {master.name: [f"127.0.0.1:{master.web}"] for master in cluster.ports.masters}
        safety = {"host": leader.name, "members": members, "zookeeper": {"z": [cluster.zookeeper]}, "accept_outage": False}
        health = {"kind": "master", "address": "127.0.0.1", "port": leader.web, "running_config": None}
        service = Service({"unit": leader.name, "health": health}, [])
        assert service.wait_until_safe_to_stop(safety, repair=False, timeout=DEADLINE_S) == ""

        cluster.stop(standby.name)
        conf = tmp_path / standby.name / "conf/spark-defaults.conf"
        conf.write_text(conf.read_text().replace(cluster.zookeeper, f"127.0.0.1:{free_ports(1)[0]}"))
        cluster.start_one(standby.name)
        until(lambda: query_master_health(members[standby.name][0]).status == "STANDBY", 60)

        assert f"{standby.name} (STANDBY, but cannot take over" in service.wait_until_safe_to_stop(safety, repair=False, timeout=0)
        assert not query_master_health(members[standby.name][0]).healthy
        assert query_master("127.0.0.1", standby.web, DEADLINE_S)["not_ready"]
        with pytest.raises(UpError, match="0 of 1 standbys"):
            cluster.wait_standbys(0)
