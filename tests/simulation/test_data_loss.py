"""Seeded random tests of the real ZookeeperEngine on an in-memory ensemble that loses its data.

SPARKD_DATA_LOSS_SEEDS=2000 runs that many seeds, and SPARKD_DATA_LOSS_SEEDS=17,23 runs those seeds. The invariants are:

- An acknowledged driver that a master still has, in memory or in a file, is in the store or is named in a log line.
- No driver starts twice.
- A leader's epoch is higher than the epochs that workers have seen, so that workers accept the leader.
"""

from __future__ import annotations

import shutil
from pathlib import Path

import pytest
from sim_data_loss import DRIVERS, SETTLE_S, Master, Scenario
from sim_seeds import seeds_of

from sparkd.coordination import backup

FULL_SEED_COUNT = 12
FAULTS_PER_SEED = 10


@pytest.mark.parametrize("seed", seeds_of("SPARKD_DATA_LOSS_SEEDS", FULL_SEED_COUNT))
def test_random_faults_neither_drop_nor_repeat_a_driver(seed: int, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    scenario = Scenario(seed, tmp_path, monkeypatch)
    with scenario.running():
        scenario.run(8.0)
        for _ in range(FAULTS_PER_SEED):
            scenario.random_fault()
    assert scenario.acknowledged


@pytest.fixture
def scripted(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Scenario:
    return Scenario(0, tmp_path, monkeypatch, automatic=False)


def submit_around_prefetch(leader: Master, *standbys: Master) -> None:
    """Leave the standbys with a snapshot that has driver-0 but not driver-2."""
    leader.perform("submit")
    for standby in standbys:
        standby.prefetch()
    leader.perform("submit")


def test_snapshot_file_of_a_restarted_leader_wins_over_an_older_snapshot(scripted: Scenario) -> None:
    with scripted.running() as (a, b, c):
        submit_around_prefetch(a, b, c)
        scripted.lose_data()
        a.stop()
        scripted.zookeeper_up()
        scripted.run(5.0)
    assert scripted.stored() == {"driver-0", "driver-2"}


def test_restarted_standby_waits_for_the_newer_snapshot_of_the_leader(scripted: Scenario) -> None:
    with scripted.running() as (a, b, c):
        submit_around_prefetch(a, b, c)
        scripted.lose_data()
        b.stop()
        scripted.zookeeper_up()
        b.start()
    assert scripted.stored() == {"driver-0", "driver-2"}


@pytest.mark.parametrize("alone", [False, True], ids=["as_standby", "as_leader"])
def test_master_that_returns_after_the_restore_reports_and_keeps_missing_drivers(scripted: Scenario, alone: bool) -> None:
    with scripted.running() as (a, b, c):
        submit_around_prefetch(a, b, c)
        scripted.lose_data()
        a.stop()
        scripted.zookeeper_up()
        scripted.run(SETTLE_S)
        if alone:
            b.stop()
            c.stop()
        a.start()
        scripted.run(1.0)
        a.prefetch()
        a.prefetch()
    assert scripted.stored() == {"driver-0"}
    assert ["drivers=driver-2 " in line for line in scripted.runtime.trace if "event=drivers_not_restored" in line] == [True]
    (kept,) = a.directory.glob("store-copy*")
    assert ("driver", "driver-2") in backup.decode(kept.read_bytes()).raws


def test_restored_epoch_is_above_a_term_that_the_snapshot_missed(scripted: Scenario) -> None:
    with scripted.running() as (a, b, c):
        submit_around_prefetch(a, c)
        b.stop()
        for _ in range(5):
            scripted.zookeeper_down()
            scripted.zookeeper_up()
            scripted.run(1.0)
        c.disconnect(20.0)
        b.start()
        a.stop()
        scripted.run(15.0)
        assert b.epoch
        scripted.lose_data()
        b.kill()
    assert c.epoch


@pytest.mark.parametrize("restart", [False, True], ids=["running", "restarted"])
def test_former_leader_does_not_requeue_a_driver_that_an_absent_master_started(scripted: Scenario, restart: bool) -> None:
    with scripted.running() as (a, b, c):
        b.stop()
        c.stop()
        if restart:
            a.stop()
            a.start()
        scripted.run(1.0)
        a.perform("submit")
        a.disconnect(20.0)
        b.start()
        scripted.run(15.0)
        b.perform("advance")
        scripted.lose_data()
        b.kill()
    assert b'"UNKNOWN"' in scripted.zookeeper.nodes[f"{DRIVERS}driver-0"].data


def test_master_that_stops_before_it_reads_the_empty_store_saves_its_snapshot(scripted: Scenario) -> None:
    with scripted.running() as (a, b, c):
        submit_around_prefetch(a, b)
        scripted.lose_data()
        c.kill()
        scripted.zookeeper_up()
        b.process.pause(3.0)
        scripted.run(6.0)
        b.stop()
        a.kill()
    assert scripted.stored() == {"driver-0"}


def test_snapshot_file_without_a_version_still_opens(scripted: Scenario) -> None:
    a = scripted.masters[0]
    shutil.copytree(Path(__file__).with_name("snapshot_without_version"), a.directory, dirs_exist_ok=True)
    with scripted.running():
        pass
    assert scripted.stored() == {"driver-0", "driver-2"}
    assert [epoch.cluster_id for epoch in scripted.epochs[0]] == ["c0ffee"]
