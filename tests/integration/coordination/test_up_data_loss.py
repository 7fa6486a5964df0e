"""When ZooKeeper loses all data, drivers must continue, keep their ids and exit codes, and never run twice."""

from __future__ import annotations

import os
import shutil
import subprocess
import sys
import time
from collections.abc import Iterator
from pathlib import Path

import pytest
from cluster_helpers import LeaderMonitor, Traces, leading
from pyspark_apps import Application
from spark_programs import LINES, python_home
from support.polling import until

from sparkd.settings import RecoverySettings
from sparkd.up import LocalCluster


@pytest.fixture
def cluster(zookeeper_jars: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[LocalCluster]:
    monkeypatch.setenv("SPARK_HA_JARS", str(zookeeper_jars))
    with LocalCluster(tmp_path / "up", masters=2, workers=1, zookeeper=1, cores=3, environ=dict(os.environ)) as cluster:
        yield cluster


def lose_data(cluster: LocalCluster) -> None:
    """Kill all ZooKeeper servers and delete their data."""
    servers = [name for name in cluster.children if name.startswith("zookeeper")]
    for name in servers:
        cluster.kill(name, restart=False)
    for name in servers:
        shutil.rmtree(cluster.directory / name / "data" / "version-2")


def wait_until_all_masters_know_it(cluster):
    until(lambda: all((cluster.directory / master.name / "store.json").exists() for master in cluster.ports.masters), 60)


@pytest.mark.lease
def test_drivers_survive_the_loss_of_all_zookeeper_data(cluster: LocalCluster, tmp_path: Path) -> None:
    traces = Traces(tmp_path / "traces")
    stop, late = tmp_path / "stop", tmp_path / "late"
    long = cluster.submit(*traces.command("long", f"until [ -e {stop} ]; do sleep 0.1; done"))
    ends = cluster.submit(*traces.command("ends", f"until [ -e {late} ]; do sleep 0.1; done; exit 3"))
    done = cluster.submit(*traces.command("done"))
    cluster.wait_driver(done, "FINISHED")
    until(lambda: len(traces.starts()) == 3)
    waits = cluster.submit(*traces.command("waits"), cores=2)
    wait_until_all_masters_know_it(cluster)  # The tests below cover a master without a store record.
    with LeaderMonitor(cluster) as monitor:
        leader = leading(cluster).name
        lose_data(cluster)
        late.touch()  # This driver exits while there is no leader.
        time.sleep(1)
        for name in cluster.children:
            cluster.start_one(name)
        cluster.wait_driver(ends, "FAILED", timeout_s=60)
        assert leading(cluster).name == leader
        until(lambda: len(monitor.leaders()) >= 2)
    assert monitor.two_leaders() == []
    epochs = [epoch for _, epoch in monitor.leaders()]
    assert len(epochs) == 2 and epochs[0] < epochs[1]
    rows = {row["id"]: row for row in cluster.client().drivers()}
    assert rows[long]["state"] == "RUNNING"
    assert (rows[ends]["state"], rows[ends]["exit_code"]) == ("FAILED", 3)
    assert rows[done]["state"] == "FINISHED"
    cluster.wait_driver(waits, "FINISHED")
    after = cluster.submit(*traces.command("after"))
    assert after not in rows
    stop.touch()
    for driver in (long, after):
        cluster.wait_driver(driver, "FINISHED")
    assert sorted(traces.starts()) == ["after", "done", "ends", "long", "waits"]


def let_a_blank_master_come_first(cluster):
    """Wipe ZooKeeper and the standby, which then bootstraps a new cluster. Return the name of the former leader, which is paused."""
    wait_until_all_masters_know_it(cluster)
    former = leading(cluster).name
    (blank,) = (master.name for master in cluster.ports.masters if master.name != former)
    cluster.pause(former)
    lease_over = time.monotonic() + RecoverySettings().session_timeout_s
    cluster.kill(blank, restart=False)
    (cluster.directory / blank / "store.json").unlink()
    lose_data(cluster)
    cluster.start_one("zookeeper-1")
    cluster.start_one(blank)
    until(lambda: cluster.statuses()[blank] == "ALIVE", 60)
    time.sleep(max(0, lease_over - time.monotonic()))  # The former leader would report ALIVE until its lease expires.
    return former


@pytest.mark.lease
def test_an_unused_new_cluster_yields_to_the_master_with_the_old_state(cluster, tmp_path):
    traces, stop = Traces(tmp_path / "traces"), tmp_path / "stop"
    long = cluster.submit(*traces.command("long", f"until [ -e {stop} ]; do sleep 0.1; done; exit 3"))
    cluster.wait_driver(long, "RUNNING")
    waits = cluster.submit(*traces.command("waits"), cores=3)
    former = let_a_blank_master_come_first(cluster)
    with LeaderMonitor(cluster) as monitor:
        cluster.resume(former)
        assert cluster.wait_alive(60) == former
    assert monitor.two_leaders() == []
    cluster.stop(former)  # The other master must also have joined the old cluster.
    assert cluster.wait_alive(60) != former
    stop.touch()
    assert cluster.wait_driver(long, "FAILED")["exit_code"] == 3
    assert cluster.client().driver(waits)["state"] == "UNKNOWN", "the other master may have started or killed it, and forgotten"
    assert traces.starts() == ["long"]


@pytest.mark.lease
def test_a_new_cluster_with_drivers_is_kept_and_the_old_state_is_saved_to_a_file(cluster, tmp_path):
    traces = Traces(tmp_path / "traces")
    old = cluster.submit(*traces.command("old"))
    cluster.wait_driver(old, "FINISHED")
    former = let_a_blank_master_come_first(cluster)
    new = cluster.submit(*traces.command("new"))
    cluster.resume(former)
    (kept,) = until(lambda: list((cluster.directory / former).glob("store-copy-*.json")), 60)
    assert {row["id"]: row["state"] for row in cluster.client().drivers()} == {new: "SUBMITTED"}
    cluster.client().kill(new)
    for master in cluster.ports.masters:
        cluster.stop(master.name)
    records(cluster, "import", str(kept))
    cluster.start_one(former)
    cluster.wait_alive(60)
    assert {row["id"]: row["state"] for row in cluster.client().drivers()} == {old: "FINISHED"}


@pytest.mark.lease
def test_a_backup_restores_the_cluster_when_no_master_has_the_state(cluster: LocalCluster, tmp_path: Path) -> None:
    """Only the worker keeps its state. Running drivers continue, and drivers that may have run since the backup are not rerun."""
    traces, file = Traces(tmp_path / "traces"), tmp_path / "backup.json"
    stop = tmp_path / "stop"
    body = f"until [ -e {stop} ]; do sleep 0.1; done"
    long = cluster.submit(*traces.command("long", body))
    until(lambda: traces.starts() == ["long"])
    waits = cluster.submit(*traces.command("waits"), cores=3)
    records(cluster, "export", str(file))
    later = cluster.submit(*traces.command("later", f"{body}; exit 4"))
    until(lambda: len(traces.starts()) == 2)
    masters = [master.name for master in cluster.ports.masters]
    for name in masters:
        cluster.stop(name)
    lose_data(cluster)
    cluster.start_one("zookeeper-1")
    cluster.wait_quorum()
    assert "would replace: an empty state store" in records(cluster, "import", str(file), "--check")
    records(cluster, "import", str(file))
    for name in masters:
        cluster.start_one(name)
    cluster.wait_alive(60)
    states = {row["id"]: row["state"] for row in cluster.client().drivers()}
    assert states == {long: "RUNNING", waits: "UNKNOWN", later: "RUNNING"}
    stop.touch()
    cluster.wait_driver(long, "FINISHED")
    assert cluster.wait_driver(later, "FAILED")["exit_code"] == 4
    assert cluster.client().driver(waits)["state"] == "UNKNOWN"
    assert sorted(traces.starts()) == ["later", "long"]


def records(cluster: LocalCluster, *arguments: str) -> str:
    """Run `sparkd records` with the configuration of a master."""
    options = ["--properties-file", str(cluster.directory / "master-1" / "conf" / "spark-defaults.conf")]
    command = [sys.executable, "-m", "sparkd.cli", "records", *arguments, *options]
    done = subprocess.run(command, capture_output=True, text=True, check=False, timeout=120)
    assert done.returncode == 0, done.stderr
    return done.stdout


def test_an_application_keeps_its_executors(zookeeper_jars: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """The driver runs in client mode. Its job continues while ZooKeeper is down, and no task runs twice."""
    monkeypatch.setenv("SPARK_HA_JARS", str(zookeeper_jars))
    home = python_home(LINES[0], tmp_path / "spark")
    environ = {**os.environ, "SPARK_HOME": str(home)}
    with LocalCluster(tmp_path / "up", masters=2, workers=1, zookeeper=1, cores=2, memory_mb=1100, environ=environ) as cluster:
        application = Application(home, tmp_path / "desk", cluster.master_url)
        try:
            app_id = application.wait()
            before = application.do("steady", 4, 0.2)
            job = application.begin("steady", 40, 0.5)
            lose_data(cluster)
            time.sleep(3)
            cluster.start_one("zookeeper-1")
            cluster.wait_quorum()
            began = time.monotonic()
            until(lambda: "ALIVE" in cluster.statuses().values(), 60)
            print(f"ALIVE {time.monotonic() - began:.1f} s after ZooKeeper served")
            done = application.end(job)
            assert (done["tasks"], done["attempts"], done["executors"]) == (40, 0, before["executors"]), application.output()
            cluster.wait_alive()
            (row,) = cluster.client().applications()
            assert (row["id"], row["state"], row["executors"]) == (app_id, "RUNNING", len(before["executors"]))
            assert application.do("total") == 499_500
            assert application.stop() == 0
            until(lambda: cluster.client().applications()[0]["state"] == "FINISHED", 20)
        finally:
            application.kill()
