"""The role spark_master forgets a removed master with the real command, and only on request."""

import json
import sys

from playing import ROOT, run
from support.inventories import SMALL_CLUSTER

from sparkd.coordination.zookeeper.snapshot_files import SnapshotFiles, read_store_json


def test_only_the_requested_master_is_forgotten(tmp_path):
    state = tmp_path / "sparkd"
    state.mkdir()
    master = SnapshotFiles(state, "a:2181/spark")
    master.record_current_cluster("cluster")
    master.record_seen_masters(["spark://b:7077", "spark://dead:7077", "spark://absent:7077"])
    (tmp_path / "zookeeper.secret").touch(0o600)
    (tmp_path / "zookeeper.secret").write_text("x" * 32)
    program = tmp_path / "program"
    program.write_text(f'#!/bin/sh\nPYTHONPATH={ROOT}/daemons exec {sys.executable} -m sparkd.cli "$@"\n')
    program.chmod(0o755)
    variables = {
        **SMALL_CLUSTER,
        "ansible_connection": "local",
        "ansible_become": False,
        "ansible_python_interpreter": sys.executable,
        "spark_state_dir": str(tmp_path),
        "spark_forget_masters": "dead,forgotten-earlier",
        "cluster_sparkd": str(program),
        "cluster_sparkd_zookeeper_secret": str(tmp_path / "zookeeper.secret"),
    }
    (tmp_path / "hosts.ini").write_text("[spark_masters]\na\nb\n[zookeeper]\na\n")
    task = {"import_role": {"name": "spark_master", "tasks_from": "forget", "rolespec_validate": False}}
    (tmp_path / "play.json").write_text(json.dumps([{"hosts": "a", "tasks": [task, task]}]))
    code, output = run(tmp_path / "hosts.ini", tmp_path / "play.json", "-e", json.dumps(variables))
    assert code == 0, output
    assert read_store_json(state).masters == {"spark://b:7077", "spark://absent:7077"}
    assert "spark_forget_masters=absent:7077" in output
