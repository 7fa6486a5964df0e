"""Tests fencing and handover with real Apache Masters on a real ensemble, and measures the time without a leader.

The thresholds are generous, because the machine may be busy. Run `pytest -s` to see the measurements.
"""

from __future__ import annotations

import json
import subprocess
import time
from collections.abc import Iterator
from pathlib import Path

import pytest
from ensemble import Ensemble
from masters import Masters, Watch, find_spark
from support.polling import DEADLINE_S, until

from ansible_collections.spark_ha.standalone.plugins.module_utils.services.unit import query_master_health
from latchkeeper import rules, zk

#: The session timeout is long, so that a session cannot expire before the fence or the handover deletes its latch.
SESSION_MS = "40000"


@pytest.fixture(scope="module")
def cluster(zookeeper_jars: Path, tmp_path_factory: pytest.TempPathFactory) -> Iterator[tuple[Ensemble, Masters]]:
    """One ZooKeeper server with long sessions and two Masters."""
    jars = find_spark(tmp_path_factory.mktemp("spark"))
    if jars is None:
        pytest.skip("no jars of Spark: deploy once (the cache then has them) or set SPARK_HA_JARS to the jars/ of a Spark")
    settings = {"tickTime": "2000", "maxSessionTimeout": SESSION_MS}
    directory = tmp_path_factory.mktemp("cluster")
    with Ensemble(zookeeper_jars, directory, size=1, settings=settings) as ensemble, Masters(jars, directory, ensemble.connect) as masters:
        yield ensemble, masters


def latches(ensemble: Ensemble) -> list[rules.Latch]:
    with zk.Election(ensemble.connect, "/spark", timeout_s=10) as line:
        return rules.election_order(line.latches())


def test_the_record_names_the_latch_of_each_process(cluster: tuple[Ensemble, Masters]) -> None:
    ensemble, masters = cluster
    leader, standby = masters.roles()
    first, second = latches(ensemble)
    assert (leader.recorded()["session"], leader.recorded()["node"]) == (first.owner, first.name)
    assert (standby.recorded()["session"], standby.recorded()["node"]) == (second.owner, second.name)
    end = time.monotonic() + 30
    while not leader.recorded().get("url") and time.monotonic() < end:  # The web UI is slow after startup.
        time.sleep(0.2)
    assert leader.recorded()["url"] == f"spark://127.0.0.1:{leader.port}"


def test_the_fence_does_nothing_while_the_process_is_alive(cluster: tuple[Ensemble, Masters]) -> None:
    ensemble, masters = cluster
    leader, standby = masters.roles()
    before = latches(ensemble)
    for master in (leader, standby):
        output, _ = master.call("fence")
        assert output["result"] == "process alive"
    assert latches(ensemble) == before


@pytest.mark.slow
def test_fencing_a_dead_standby_does_not_affect_the_leader(cluster: tuple[Ensemble, Masters]) -> None:
    ensemble, masters = cluster
    leader, standby = masters.roles()
    first, second = latches(ensemble)
    with Watch([leader]) as watch:
        standby.kill()
        output, took = standby.call("fence")
        assert output["result"] == "fenced"
        assert output["led"] is False
        assert output["deleted"] == [second.name]
        assert latches(ensemble) == [first]
        time.sleep(3)
    assert watch.statuses(leader.name) == {"ALIVE"}
    print(f"\nstandby killed: its latch gone after {output['after_s']} s ({took:.2f} s with Python's start), leader ALIVE throughout")


def test_a_dead_leader_is_fenced_and_the_standby_leads(cluster: tuple[Ensemble, Masters]) -> None:
    ensemble, masters = cluster
    leader, standby = masters.roles()
    first, second = latches(ensemble)
    killed = time.monotonic()
    leader.kill()
    output, _ = leader.call("fence")
    assert output["result"] == "fenced"
    assert output["led"] is True
    assert output["deleted"] == [first.name]
    assert isinstance(output["after_s"], float)
    assert output["after_s"] >= 2.0, "a leader is fenced two seconds after its death: sooner kills executors"
    standby.wait_for("ALIVE", timeout_s=DEADLINE_S)
    print(f"\nleader killed: latch gone after {output['after_s']} s, new leader after {time.monotonic() - killed:.2f} s")
    assert latches(ensemble) == [second]
    # A repeated fence does nothing, and neither does a fence whose record names another session.
    assert leader.call("fence")[0]["result"] == "already gone"
    record = json.loads(leader.record.read_text())
    record["session"] += 1_000_000  # ZooKeeper numbers sessions consecutively, so the next id can belong to the standby.
    leader.record.write_text(json.dumps(record))
    assert leader.call("fence")[0]["result"] == "already gone"
    # A record from another boot is ignored, even if all its other fields match.
    record = json.loads(standby.record.read_text()) | {"boot": "00000000-0000-0000-0000-000000000000", "pid": 2**22}
    leader.record.write_text(json.dumps(record))
    assert leader.call("fence")[0]["result"] == "another boot"
    assert latches(ensemble) == [second]
    assert standby.status() == "ALIVE"


def test_a_planned_stop_hands_over(cluster: tuple[Ensemble, Masters]) -> None:
    ensemble, masters = cluster
    leader, standby = masters.roles()
    first, second = latches(ensemble)
    with Watch([leader, standby]) as watch:
        time.sleep(0.5)
        output, took = leader.call("stop", "--pid", str(leader.pid))
        leader.reap()
        time.sleep(0.5)
    assert output["result"] == "handed over", output
    assert output["to"] == standby.page, "the standby must lead before the handover timeout, which is shorter than the session"
    assert latches(ensemble) == [second]
    assert first.owner != second.owner
    assert leader.process is not None
    assert leader.process.returncode == -9
    gap = watch.without_leader()
    print(f"\nplanned stop: {gap:.2f} s without a leader (its own measure {output['without_leader_s']} s), {took:.2f} s in all")
    assert leader.call("fence")[0]["result"] == "already gone"


@pytest.mark.slow
def test_a_planned_stop_of_a_standby_needs_no_handover(cluster: tuple[Ensemble, Masters]) -> None:
    ensemble, masters = cluster
    leader, standby = masters.roles()
    first = latches(ensemble)[0]
    with Watch([leader]) as watch:
        output, _ = standby.call("stop", "--pid", str(standby.pid))
        standby.reap()
        assert output["result"] == "stopped"
        assert "is not the leader" in str(output["why"])
        assert standby.process is not None
        assert standby.process.returncode == 143
        assert standby.call("fence")[0]["led"] is False
        # The leader now has no standby, so it also stops immediately without a handover.
        assert latches(ensemble) == [first]
    assert watch.statuses(leader.name) == {"ALIVE"}
    output, took = leader.call("stop", "--pid", str(leader.pid))
    leader.reap()
    assert output["result"] == "stopped"
    assert "no other master owns a latch" in str(output["why"])
    assert leader.call("fence")[0]["led"] is True
    assert latches(ensemble) == []
    print(f"\nplain stop of the only master: {took:.2f} s")


def test_guard_and_status(cluster: tuple[Ensemble, Masters]) -> None:
    _, masters = cluster
    leader, _ = masters.roles()
    report = json.loads(
        subprocess.run(leader.command("status", "--json"), env=leader.environment(), capture_output=True, text=True, check=True).stdout
    )
    assert report["verdict"] == "process alive"
    assert report["place"] == 1
    assert len(report["latches"]) == 2


def test_a_standby_is_healthy_only_with_a_latch(cluster: tuple[Ensemble, Masters]) -> None:
    ensemble, masters = cluster
    leader, standby = masters.roles()

    def healthy() -> list[bool]:
        """Return the standby's health as its own host and as the leader's host report it."""
        prefix = ["env", f"PYTHONPATH={leader.environment()['PYTHONPATH']}"]
        return [query_master_health(standby.page, [*prefix, *host.command()], host is standby).healthy for host in (standby, leader)]

    until(lambda: healthy() == [True, True], 60)
    with zk.Election(ensemble.connect, "/spark", timeout_s=10) as line:
        for latch in latches(ensemble)[1:]:
            line.delete_latch(latch)
    assert (standby.status(), healthy()) == ("STANDBY", [False, False])
    standby.kill()
