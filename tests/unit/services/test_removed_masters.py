"""Only an explicit request removes a master from the record of another master."""

import json
import os

import pytest
from support.inventories import inventory, one

from ansible_collections.spark_ha.standalone.plugins.plugin_utils.preflight import settings
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.services.removed_masters import find_removed_masters
from sparkd import cli
from sparkd.coordination.zookeeper.snapshot_files import SnapshotFiles, read_store_json

PLACE = "a:2181,b:2181,c:2181/spark"
ALIVE = "spark://c2:7077"
DEAD = "spark://c:7077"


@pytest.fixture
def master(tmp_path):
    files = SnapshotFiles(tmp_path, PLACE)
    files.record_current_cluster("cluster")
    files.record_seen_masters([ALIVE, DEAD])
    return files


def forget(directory, *names):
    properties = directory / "properties"
    properties.write_text(f"spark.deploy.recoveryMode ZOOKEEPER\nspark.deploy.zookeeper.url a\nspark.sparkd.stateDir {directory}\n")
    return cli.run(["forget-master", "--properties-file", str(properties), *names])


@pytest.mark.parametrize("name", ["c", "C:7077", DEAD])
def test_a_forgotten_master_stays_forgotten_until_it_returns(master, tmp_path, name):
    assert forget(tmp_path, name) == 0
    restarted = SnapshotFiles(tmp_path, PLACE)
    assert (restarted.cluster_id, restarted.masters) == ("cluster", {ALIVE})
    master.record_seen_masters([])
    assert master.masters == {ALIVE}
    master.record_seen_masters([DEAD])
    master.record_seen_masters([])
    assert master.masters == read_store_json(tmp_path).masters == {ALIVE, DEAD}


def test_a_typo_or_another_account_changes_nothing(master, tmp_path, monkeypatch):
    assert forget(tmp_path, "c", "typo") == 1
    monkeypatch.setattr(os, "geteuid", lambda: tmp_path.stat().st_uid + 1)
    assert forget(tmp_path, "c") == 2
    assert read_store_json(tmp_path).masters == {ALIVE, DEAD}


def test_replacing_each_zookeeper_server_in_turn_forgets_nothing(master, tmp_path):
    for servers in ("a:2181,b:2181,d:2181", "a:2181,d:2181,e:2181", "d:2181,e:2181,f:2181"):
        restarted = SnapshotFiles(tmp_path, f"{servers}/spark")
        assert (restarted.cluster_id, restarted.masters) == ("cluster", {ALIVE, DEAD})
        restarted.record_current_cluster("cluster")


@pytest.mark.parametrize("place", ["x:2181/spark", f"{PLACE}/other"])
def test_the_record_of_another_store_is_ignored(master, tmp_path, place):
    moved = SnapshotFiles(tmp_path, place)
    assert (moved.cluster_id, moved.masters) == ("", set())


def test_the_roles_forget_only_requested_masters_outside_the_inventory():
    record = json.dumps({"masters": [ALIVE, DEAD]}).encode()
    assert find_removed_masters(record, ["c2:7077"], []) == {"forget": [], "keep": ["c:7077"]}
    assert find_removed_masters(record, ["c2:7077"], ["c", "c2"]) == {"forget": ["c:7077"], "keep": []}
    assert find_removed_masters(b"", ["c2:7077"], ["c"]) == {"forget": [], "keep": []}


def test_preflight_rejects_a_master_of_the_inventory():
    host = inventory().hosts_in_group("spark_masters")[0]
    planned = inventory(everyone={"spark_forget_masters": ["dead", "alive"]}, hosts={host: {"cluster_address": "alive"}})
    problem = one(settings.check_daemon_settings(planned))
    assert (problem.variable, problem.value, problem.warning) == ("spark_forget_masters", "alive", False)
