"""Takeover, handover and the latch check of the real ZookeeperEngine on a virtual clock. A session lasts 10 s, and a lease 7.5 s."""

import asyncio

import pytest
from sim_data_loss import DRIVERS, Scenario
from support.memory_zookeeper import MemoryZooKeeper

PROBE = "sparkd.coordination.zookeeper.engine._accepts_tcp_connections"


@pytest.fixture
def scenario(tmp_path, monkeypatch):
    """Two masters that have not started yet. The test fails if both ever hold a lease at the same time."""
    scenario = Scenario(0, tmp_path, monkeypatch, automatic=False)
    scenario.masters.pop()

    def check_leases():
        if all(master.process and master.engine.lease_left_s() > 0 for master in scenario.masters):
            scenario.runtime.fail("both masters hold a lease")

    scenario.runtime.after_step = check_leases
    monkeypatch.setattr("sim_data_loss.SETTLE_S", 5.0)
    return scenario


@pytest.mark.parametrize("offset_s", [0.0, 0.25, 0.5, 0.75])
def test_standby_replaces_an_unreachable_leader_after_its_lease_and_before_its_session_expires(scenario, monkeypatch, offset_s):
    """The offset moves the leader's last write relative to the standby's periodic checks."""
    monkeypatch.setattr(PROBE, lambda *_: asyncio.sleep(0, False))
    with scenario.running() as (leader, standby):
        scenario.run(10.0 + offset_s)
        epoch = leader.epoch
        leader.process.spawn(leader.change("submit")).add_done_callback(lambda _: leader.disconnect(11.0))
        scenario.run(9.5)
        assert standby.epoch.number > epoch.number
        assert scenario.events["event=suspended"] == 1
    assert leader.epoch is None


def test_leader_whose_port_is_open_resumes_after_its_lease_has_expired(scenario):
    with scenario.running() as (leader, _):
        epoch = leader.epoch
        leader.disconnect(9.5)
        scenario.run(10.0)
    assert (leader.epoch, scenario.events["event=resumed"]) == (epoch, 1)


@pytest.mark.parametrize("write", ["renewal", "commit"])
def test_write_of_the_leader_during_the_probe_cancels_the_takeover(scenario, monkeypatch, write):
    async def probe(*_):
        path = latch if write == "renewal" else leader.engine.place.commit_znode_path
        writes.append(scenario.zookeeper.set(path, scenario.zookeeper.nodes[path].data))
        return False

    monkeypatch.setattr(PROBE, probe)
    with scenario.running() as (leader, _):
        latch, writes = leader.engine.describe()["latch"], []
        leader.process.pause(10.0)
        scenario.run(10.0)
        assert writes
        assert latch in scenario.zookeeper.nodes


def test_leader_that_steps_down_is_replaced_while_its_session_is_open(scenario):
    with scenario.running() as (leader, standby):
        leader.process.spawn(leader.engine.step_down())
        scenario.run(1.0)
        assert standby.epoch


def test_no_transaction_of_an_election_commit_quarantine_or_restore_works_without_a_latch(scenario, monkeypatch):
    zookeeper = scenario.zookeeper

    def try_without_latches_first(operations):
        nodes = zookeeper.nodes
        persistent = {path: node for path, node in nodes.items() if not node.ephemeralOwner}
        zookeeper.nodes = dict(persistent)
        MemoryZooKeeper.multi(zookeeper, operations)
        if zookeeper.nodes != persistent:
            scenario.runtime.fail(f"no latch check in {operations}")
        zookeeper.nodes = nodes
        return MemoryZooKeeper.multi(zookeeper, operations)

    monkeypatch.setattr(zookeeper, "multi", try_without_latches_first)
    with scenario.running() as (leader, _):
        leader.perform("submit")
        zookeeper.create(f"{DRIVERS}damaged", b"damaged")
        scenario.run(1.0, leader.process.spawn(leader.engine.load()).done)
        scenario.lose_data()
    assert (scenario.stored(), scenario.events["event=record_set_aside"]) == ({"driver-0"}, 1)
