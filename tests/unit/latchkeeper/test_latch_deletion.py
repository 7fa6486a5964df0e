"""The latchkeeper deletes a latch only if the latch is unchanged since it was listed."""

from dataclasses import replace
from types import SimpleNamespace

import pytest
from support.memory_zookeeper import MemoryZooKeeper

from latchkeeper import zk

LATCH = "/spark/leader_election/_c_00000000-0000-0000-0000-000000000000-latch-0000000000"


class BlockingClient:
    """The part of KazooClient that an Election uses."""

    state = "CONNECTED"
    handler = SimpleNamespace(timeout_exception=TimeoutError)

    def __init__(self, zookeeper):
        self.zookeeper = zookeeper

    def start(self, timeout):
        pass

    def __getattr__(self, name):
        operation = getattr(self.zookeeper, name.removesuffix("_async"))

        def send(*arguments, **named):
            return SimpleNamespace(get=lambda timeout: operation(*arguments, **named))

        return send


@pytest.fixture
def zookeeper():
    zookeeper = MemoryZooKeeper()
    zookeeper.create("/spark")
    zookeeper.create("/spark/leader_election")
    zookeeper.create(LATCH, owner=1)
    return zookeeper


@pytest.fixture
def election(zookeeper, monkeypatch):
    monkeypatch.setattr("kazoo.client.KazooClient", lambda **_: BlockingClient(zookeeper))
    monkeypatch.setattr(zk, "find_serving_servers", lambda *_: [("memory", 2181)])
    monkeypatch.setattr(zk.fourletter, "find_client_tls_files", lambda: None)
    return zk.Election("memory:2181", "/spark", timeout_s=1.0)


def test_unchanged_latch_is_deleted_once(zookeeper, election):
    [latch] = election.latches()
    assert election.delete_latch(latch)
    assert not zookeeper.exists(LATCH)
    assert not election.delete_latch(latch)


@pytest.mark.parametrize("change", [{"version": 1}, {"czxid": 1}, {"ephemeralOwner": 2}], ids=["written", "recreated", "other_session"])
def test_latch_that_changed_after_the_listing_is_kept(zookeeper, election, change):
    [latch] = election.latches()
    zookeeper.nodes[LATCH] = replace(zookeeper.nodes[LATCH], **change)
    assert not election.delete_latch(latch)
    assert zookeeper.exists(LATCH)
