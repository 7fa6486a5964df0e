"""Tests for detecting data loss in the store, and for choosing the master that restores it."""

from __future__ import annotations

import asyncio
import dataclasses
import os
from pathlib import Path
from types import SimpleNamespace

import pytest

from sparkd.coordination import backup
from sparkd.coordination.api import MasterAddress
from sparkd.coordination.batch import Put
from sparkd.coordination.epoch import ClusterIdRecord
from sparkd.coordination.zookeeper import ensemble_probe, layout
from sparkd.coordination.zookeeper.engine import ZookeeperEngine
from sparkd.coordination.zookeeper.snapshot import (
    BootstrapStep,
    Snapshot,
    SnapshotVersion,
    choose_bootstrap_step,
    diff_records,
    is_cluster_empty,
    is_store_behind_snapshot,
)
from sparkd.coordination.zookeeper.snapshot_files import KEPT, SnapshotFiles
from sparkd.settings import RecoverySettings


def snapshot(number: int = 100, version: int = 7, cluster_id: str = "c") -> Snapshot:
    return Snapshot(cluster_id, number, version, led=True, seen_ms=0)


@pytest.mark.parametrize(
    ("mark", "rank", "lost"),
    [
        (None, (0, 0), True),  # The store has lost everything.
        (ClusterIdRecord("c"), (100, 7), False),
        (ClusterIdRecord("c"), (100, 9), False),  # There are newer commits.
        (ClusterIdRecord("c"), (100, 6), True),  # ZooKeeper was started from old data.
        (ClusterIdRecord("c"), (90, 50), True),
        (ClusterIdRecord("c"), (110, 1), False),  # Another master has led since.
        (ClusterIdRecord("c", 100), (0, 0), False),  # The cluster was restored and has had no leader yet.
        (ClusterIdRecord("other"), (5, 1), False),  # The store belongs to another cluster.
    ],
)
def test_data_loss_is_detected_by_comparing_with_the_snapshot(mark: ClusterIdRecord | None, rank: tuple[int, int], lost: bool) -> None:
    assert is_store_behind_snapshot(snapshot(), mark, rank) is lost
    assert not is_store_behind_snapshot(None, mark, rank)


def test_the_master_with_the_newest_snapshot_restores() -> None:
    """The restore first waits for absent masters, which may have newer snapshots."""
    more, less, foreign = SnapshotVersion("c", (100, 8)), SnapshotVersion("c", (99, 50)), SnapshotVersion("other", (999, 1))
    assert choose_bootstrap_step(None, [], missing=False, may_wait=True) is BootstrapStep.FOUND
    assert choose_bootstrap_step(None, [less], missing=False, may_wait=True) is BootstrapStep.YIELD
    assert choose_bootstrap_step(snapshot(), [less, more], missing=False, may_wait=True) is BootstrapStep.YIELD
    used = dataclasses.replace(snapshot(), raws={("worker", "w"): b"1"})
    assert choose_bootstrap_step(used, [less, foreign], missing=False, may_wait=True) is BootstrapStep.RESTORE
    assert choose_bootstrap_step(snapshot(), [less], missing=True, may_wait=True) is BootstrapStep.WAIT
    assert choose_bootstrap_step(snapshot(), [less], missing=True, may_wait=False) is BootstrapStep.RESTORE


@pytest.mark.parametrize(("used", "step"), [(True, BootstrapStep.YIELD), (False, BootstrapStep.RESTORE)])
def test_an_unused_cluster_yields_only_to_a_used_one(used, step):
    """Otherwise the masters of two unused clusters would yield to each other forever."""
    latch = layout.encode_latch(MasterAddress("h", 7077), 1, 2, "boot", SnapshotVersion("other", (1, 1), used))
    mine = dataclasses.replace(snapshot(), raws={("meta", "counters"): b"1"})
    assert choose_bootstrap_step(mine, [layout.decode_snapshot_version(latch)], missing=False, may_wait=True) is step


@pytest.mark.parametrize(("led", "other_led"), [(False, True), (True, False), (False, False), (True, True)])
def test_at_equal_rank_the_leaders_snapshot_is_restored(led, other_led):
    mine = dataclasses.replace(snapshot(), led=led)
    latch = layout.encode_latch(MasterAddress("h", 7077), 1, 2, "boot", SnapshotVersion("c", mine.recency_rank, led=other_led))
    step = choose_bootstrap_step(mine, [layout.decode_snapshot_version(latch)], missing=False, may_wait=True)
    assert step is (BootstrapStep.YIELD if other_led and not led else BootstrapStep.RESTORE)


def test_a_latch_of_an_earlier_version_counts_as_used():
    assert layout.decode_snapshot_version(b'{"format": 1, "knows": ["c", 100, 7]}').has_workload_records


def test_a_cluster_is_empty_only_without_user_records_and_floor():
    assert [kind for kind in (*layout.KINDS, "of-a-later-version") if is_cluster_empty(ClusterIdRecord("c"), [kind])] == ["meta"]
    assert not is_cluster_empty(ClusterIdRecord("c", floor=5), []), "a floor means that the cluster was moved or restored here"


def test_the_snapshot_applies_the_leaders_transactions() -> None:
    known = snapshot()
    known.apply_committed_writes([Put(("driver", "a/b"), b"1", 1), Put(("driver", "c"), b"2", 2)], 8)
    known.apply_committed_writes([Put(("driver", "c"), None)], 9)
    assert (known.recency_rank, known.raws) == ((100, 9), {("driver", "a%2Fb"): b"1"})
    there = {"driver": ["a%2Fb", "x"], "worker": []}
    assert diff_records(there, {**known.raws, ("worker", "w"): b"3"}) == ([("worker", "w")], [("driver", "a%2Fb")], [("driver", "x")])


def test_a_latch_contains_the_snapshot_version() -> None:
    me = MasterAddress("h", 7077, "http://h:8080", "")
    latch = layout.encode_latch(me, 1, 2, "boot", SnapshotVersion("c", (100, 7)))
    assert (layout.decode_master_address(latch), layout.decode_snapshot_version(latch)) == (me, SnapshotVersion("c", (100, 7)))
    for nothing in (layout.encode_latch(me, 1, 2, "boot"), b"", b"[]", b'{"knows": 1}', b'{"knows": ["c", "1", 2]}', b"[" * 100_000):
        assert layout.decode_snapshot_version(nothing) is None


@pytest.mark.parametrize(
    ("zxids", "gone"),
    [
        ([5], True),
        ([5, 5, 5], True),
        ([5, 5, "silent"], True),
        ([5, "silent", "silent"], False),  # The only responding server may be standalone.
        ([5, 12, "silent"], False),  # One server lags behind.
        (["silent"], False),
    ],
)
def test_data_loss_requires_a_majority_and_no_server_with_a_newer_zxid(zxids: list[int | str], gone: bool) -> None:
    assert ensemble_probe.detect_data_loss(10, zxids)[0] is gone


def test_servers_of_different_ensembles_are_detected() -> None:
    assert ensemble_probe.describe_server_disagreement([(1, 1), (1, 1), None]) == ""
    assert "do not belong to one ensemble" in ensemble_probe.describe_server_disagreement([(1, 1), (1, 2), None])
    assert "only 1 of 3 servers responded (a; b)" in ensemble_probe.describe_server_disagreement([(1, 1), "a", "b"])


def test_a_zxid_seen_during_the_probe_is_not_mistaken_for_data_loss(monkeypatch: pytest.MonkeyPatch) -> None:
    """The session may reconnect briefly during the probe and see a higher zxid than the servers reported."""
    engine = ZookeeperEngine(RecoverySettings(mode="ZOOKEEPER", zookeeper_url="h:2181"))
    bridge = SimpleNamespace(connected=False, last_seen_zxid=10)
    asked = []

    def newest(_hosts: str, _secret: str, _tls: object) -> list[int | str]:
        asked.append(bridge.last_seen_zxid + 1)
        bridge.last_seen_zxid += 5
        engine._closed = len(asked) == 3
        return [asked[-1]]

    async def given_up() -> None:
        raise AssertionError("the session was given up")

    monkeypatch.setattr("sparkd.coordination.zookeeper.engine.LOST_S", 0)
    monkeypatch.setattr("sparkd.coordination.zookeeper.engine.DATA_LOSS_CHECK_DELAY_S", 0)
    monkeypatch.setattr(ensemble_probe, "query_latest_zxids", newest)
    monkeypatch.setattr(engine, "_bridge", bridge)
    monkeypatch.setattr(engine, "_restart_session", given_up)
    asyncio.run(engine._monitor_data_loss())
    assert asked == [11, 16, 21]


@pytest.mark.parametrize("uses_tls", [False, True])
def test_data_loss_probes_skip_a_short_outage_and_then_run_every_second(monkeypatch: pytest.MonkeyPatch, uses_tls: bool) -> None:
    short_outage = range(3, 5)
    long_outage = range(10, 16)
    state = SimpleNamespace(now_s=0)
    engine = ZookeeperEngine(RecoverySettings(mode="ZOOKEEPER", zookeeper_url="h:2181"), lambda: state.now_s)
    bridge = SimpleNamespace(connected=True, last_seen_zxid=10)
    probe_times = []

    async def advance_clock(seconds: float) -> None:
        state.now_s += seconds
        bridge.connected = state.now_s not in short_outage and state.now_s not in long_outage
        engine._closed = state.now_s >= 20

    def record_probe(_hosts: str, _secret: str, _tls: object) -> list[int | str]:
        probe_times.append(state.now_s)
        return ["h:2181: connection refused"]

    monkeypatch.setattr(asyncio, "sleep", advance_clock)
    monkeypatch.setattr(ensemble_probe, "query_latest_zxids", record_probe)
    monkeypatch.setattr(engine, "_bridge", bridge)
    monkeypatch.setattr(engine, "_tls", object() if uses_tls else None)
    asyncio.run(engine._monitor_data_loss())
    assert probe_times == [12, 13, 14, 15]


def test_the_snapshot_of_a_replaced_cluster_is_archived(tmp_path: Path) -> None:
    """The snapshot may be the only copy. It is deleted only when its cluster is found again, at any location."""
    for number in range(KEPT + 2):
        memory = SnapshotFiles(tmp_path, "place")
        memory.record_current_cluster(f"c{number}")
        memory.save_snapshot(snapshot(cluster_id=f"c{number}"))
        os.utime(tmp_path / "store-copy.json", (number, number))
    SnapshotFiles(tmp_path, "place").record_current_cluster("new")
    assert sorted(path.name for path in tmp_path.glob("store-copy*")) == [f"store-copy-c{number}.json" for number in range(2, KEPT + 2)]
    assert backup.decode((tmp_path / "store-copy-c4.json").read_bytes()).cluster_id == "c4"
    memory = SnapshotFiles(tmp_path, "place")
    memory.save_snapshot(snapshot(cluster_id="new"))
    assert (tmp_path / "store-copy.json").exists()
    SnapshotFiles(tmp_path, "other place").record_current_cluster("new")
    assert not (tmp_path / "store-copy.json").exists() and len(list(tmp_path.glob("store-copy*"))) == KEPT
