"""A write that depends on an earlier read has no effect if another client changes ZooKeeper between the read and the write."""

import asyncio
import contextlib
from dataclasses import replace

import pytest
from support.daemons.async_polling import until
from support.daemons.coordination_suite import Master, contents
from support.daemons.leading_engine import DRIVER, ZOOKEEPER, leading
from support.memory_zookeeper import MemoryZooKeeper

from sparkd.commands import epoch as epoch_command
from sparkd.commands.common import Failure
from sparkd.coordination import epoch
from sparkd.coordination.api import MasterAddress, NotLeader, StoreUnavailable
from sparkd.coordination.zookeeper import bootstrap, layout, setup
from sparkd.coordination.zookeeper.engine import ZookeeperEngine
from sparkd.coordination.zookeeper.short_session import run_in_session
from sparkd.coordination.zookeeper.snapshot import Snapshot

PLACE = layout.parse_store_location(ZOOKEEPER.zookeeper_url, ZOOKEEPER.zookeeper_dir)
RECORD = f"{PLACE.record_kind_path('driver')}/d"
OUR_CLUSTER = epoch.encode_cluster_record(epoch.ClusterIdRecord("ours"))
OTHER_CLUSTER = epoch.encode_cluster_record(epoch.ClusterIdRecord("other"))


@pytest.fixture
def zookeeper(monkeypatch):
    zookeeper = MemoryZooKeeper()
    zookeeper.install(monkeypatch)
    monkeypatch.setattr("sparkd.coordination.zookeeper.engine._accepts_tcp_connections", lambda *_: asyncio.sleep(0, False))
    return zookeeper


def put(zookeeper, path, data=b""):
    """Create or update a node as another client."""
    parent = path.rpartition("/")[0]
    if not zookeeper.exists(parent):
        put(zookeeper, parent)
    if zookeeper.exists(path):
        zookeeper.set(path, data)
    else:
        zookeeper.create(path, data)


def add_latch(zookeeper, lease_s=60.0):
    """Join the election as another client, and return the latch's path."""
    put(zookeeper, PLACE.election_path)
    data = layout.encode_latch(MasterAddress("other", 7077), 1, 2, "boot", None, lease_s)
    return zookeeper.create(f"{PLACE.election_path}/{'0' * 32}-latch-", data, owner=1000, sequence=True)


def delete_latches(zookeeper):
    for name in zookeeper.get_children(PLACE.election_path):
        zookeeper.delete(f"{PLACE.election_path}/{name}")


@contextlib.asynccontextmanager
async def candidate(settings=ZOOKEEPER):
    """Start a master without waiting for its election."""
    master = Master("a")
    master.engine = ZookeeperEngine(settings)
    await master.engine.start(master.address, master)
    try:
        yield master
    finally:
        await master.engine.close()


async def assert_write_is_rejected(race):
    await until(lambda: race.changed_paths is not None, "the write")
    assert race.changed_paths == set()


# --- election ---------------------------------------------------------------------------------------------------------


@pytest.mark.parametrize("write", ["renewal", "commit"])
async def test_late_write_of_the_leader_postpones_the_takeover(zookeeper, write):
    put(zookeeper, PLACE.cluster_id_path, OUR_CLUSTER)
    latch = add_latch(zookeeper, lease_s=0.1)
    written = latch if write == "renewal" else PLACE.commit_znode_path
    race = zookeeper.before_write(latch, lambda _: put(zookeeper, written, zookeeper.nodes[written].data))
    async with candidate(replace(ZOOKEEPER, session_timeout_s=2.0)) as standby:
        await assert_write_is_rejected(race)
        await standby.wait_for("elected")  # The leader does not write again.


async def test_master_deletes_a_duplicate_latch_only_of_its_own_session(zookeeper):
    async with leading(ZookeeperEngine(ZOOKEEPER)):
        other = add_latch(zookeeper)
        duplicate = zookeeper.create(f"{PLACE.election_path}/{'1' * 32}-latch-", owner=zookeeper.clients[0].session_id, sequence=True)
        await until(lambda: not zookeeper.exists(duplicate), "the deletion of the duplicate")
        assert zookeeper.exists(other)


@pytest.mark.parametrize("path", [PLACE.cluster_id_path, PLACE.commit_znode_path], ids=["cluster_id", "claim"])
async def test_candidate_that_has_lost_its_latch_writes_nothing(zookeeper, path):
    put(zookeeper, PLACE.commit_znode_path)
    race = zookeeper.before_write(path, lambda _: delete_latches(zookeeper))
    async with candidate():
        await assert_write_is_rejected(race)


async def test_candidate_that_has_lost_its_latch_does_not_raise_the_epoch_floor(zookeeper):
    put(zookeeper, PLACE.cluster_id_path, OUR_CLUSTER)
    put(zookeeper, PLACE.commit_znode_path, layout.encode_commit_znode("r1", 0, 1 << 50))
    race = zookeeper.before_write(PLACE.cluster_id_path, lambda _: delete_latches(zookeeper))
    async with candidate():
        await assert_write_is_rejected(race)


async def test_candidate_adopts_a_cluster_id_that_was_created_after_its_read(zookeeper):
    zookeeper.before_write(PLACE.cluster_id_path, lambda path: put(zookeeper, path, OTHER_CLUSTER))
    async with candidate() as master:
        assert (await master.wait_for("elected")).cluster_id == "other"


async def test_new_epoch_exceeds_that_of_a_commit_after_the_candidates_read(zookeeper):
    put(zookeeper, PLACE.commit_znode_path)
    zookeeper.before_write(PLACE.commit_znode_path, lambda path: put(zookeeper, path, layout.encode_commit_znode("r1", 0, 1 << 50)))
    async with candidate() as master:
        assert (await master.wait_for("elected")).number > 1 << 50


async def test_preparation_keeps_a_node_that_another_master_has_just_created(zookeeper):
    zookeeper.before_write(PLACE.commit_znode_path, lambda path: put(zookeeper, path, b"theirs"))
    await run_in_session(ZOOKEEPER, 30.0, lambda bridge, place: setup.create_missing_znodes(bridge, place, place.base))
    assert zookeeper.nodes[PLACE.commit_znode_path].data == b"theirs"


# --- the leader's store -----------------------------------------------------------------------------------------------


async def test_reload_without_the_latch_writes_nothing(zookeeper):
    async with leading(ZookeeperEngine(ZOOKEEPER)) as master:
        await master.store("r1", DRIVER)
        race = zookeeper.before_write(PLACE.commit_znode_path, lambda _: delete_latches(zookeeper))
        with pytest.raises(NotLeader):
            await master.engine.load()
        await assert_write_is_rejected(race)


async def test_reload_keeps_the_request_id_of_a_late_transaction(zookeeper):
    async with leading(ZookeeperEngine(ZOOKEEPER)) as master:
        await master.store("r1", DRIVER)
        late = layout.encode_commit_znode("r2", 0, master.last("elected").number)
        zookeeper.before_write(PLACE.commit_znode_path, lambda path: put(zookeeper, path, late))
        await master.engine.load()
        assert zookeeper.nodes[PLACE.commit_znode_path].data == late


async def test_leader_without_its_latch_quarantines_nothing(zookeeper):
    async with leading(ZookeeperEngine(ZOOKEEPER)) as master:
        put(zookeeper, RECORD, b"corrupt")
        race = zookeeper.before_write(RECORD, lambda _: delete_latches(zookeeper))
        with pytest.raises(NotLeader):
            await master.engine.load()
        await assert_write_is_rejected(race)


async def test_quarantine_does_not_overwrite_a_quarantined_record(zookeeper):
    async with leading(ZookeeperEngine(ZOOKEEPER)) as master:
        put(zookeeper, RECORD, b"corrupt")
        race = zookeeper.before_write(f"{PLACE.quarantine_path}/*", lambda path: put(zookeeper, path, b"earlier"))
        await master.engine.load()
        await assert_write_is_rejected(race)


async def test_commit_logs_an_unexpected_record_before_it_replaces_the_record(zookeeper, caplog):
    async with leading(ZookeeperEngine(ZOOKEEPER)) as master:
        put(zookeeper, RECORD, b"unexpected")
        await master.store("r1", DRIVER)
        assert "event=store_differs" in caplog.text
        assert contents(await master.engine.load()) == [DRIVER]


# --- restore, and `sparkd epoch carry` --------------------------------------------------------------------------------


async def assert_restore_fails(zookeeper):
    put(zookeeper, PLACE.record_kind_path("driver"))
    latch = add_latch(zookeeper)
    snapshot = Snapshot("ours", 100, 0, led=True, seen_ms=0, raws={("driver", "d"): b"restored"})
    with pytest.raises(StoreUnavailable):
        await run_in_session(
            ZOOKEEPER, 30.0, lambda bridge, place: bootstrap.restore_snapshot(bridge, place, latch, snapshot, complete=True)
        )


@pytest.mark.parametrize(
    ("stored_cluster", "path"),
    [(OTHER_CLUSTER, PLACE.cluster_id_path), (OUR_CLUSTER, RECORD), (OUR_CLUSTER, PLACE.cluster_id_path)],
    ids=["delete_other_id", "write_records", "write_id"],
)
async def test_restore_stops_when_it_loses_its_latch(zookeeper, stored_cluster, path):
    put(zookeeper, PLACE.cluster_id_path, stored_cluster)
    race = zookeeper.before_write(path, lambda _: delete_latches(zookeeper))
    await assert_restore_fails(zookeeper)
    await assert_write_is_rejected(race)


@pytest.mark.parametrize(("path", "has_cluster"), [(RECORD, False), (PLACE.cluster_id_path, False), (PLACE.cluster_id_path, True)])
async def test_restore_keeps_a_node_that_was_written_after_its_read(zookeeper, path, has_cluster):
    if has_cluster:
        put(zookeeper, PLACE.cluster_id_path, OUR_CLUSTER)
    zookeeper.before_write(path, lambda _: put(zookeeper, path, b"theirs"))
    await assert_restore_fails(zookeeper)
    assert zookeeper.nodes[path].data == b"theirs"


def carry(tmp_path):
    properties = tmp_path / "spark.conf"
    properties.write_text(f"spark.deploy.recoveryMode ZOOKEEPER\nspark.deploy.zookeeper.url {ZOOKEEPER.zookeeper_url}\n")
    return epoch_command.run(["carry", "--cluster-id", "ours", "--above", "5", "--properties-file", str(properties)])


@pytest.mark.parametrize("has_cluster", [False, True])
def test_carry_keeps_a_cluster_id_that_was_written_after_its_read(zookeeper, tmp_path, has_cluster):
    if has_cluster:
        put(zookeeper, PLACE.cluster_id_path, OUR_CLUSTER)
    zookeeper.before_write(PLACE.cluster_id_path, lambda path: put(zookeeper, path, OTHER_CLUSTER))
    with pytest.raises(Failure, match=r"NodeExists|BadVersion"):
        carry(tmp_path)
    assert zookeeper.nodes[PLACE.cluster_id_path].data == OTHER_CLUSTER


def test_carry_uses_a_directory_that_another_client_has_just_created(zookeeper, tmp_path):
    zookeeper.before_write(PLACE.base, lambda path: put(zookeeper, path, b"theirs"))
    assert carry(tmp_path) == 0
    assert zookeeper.nodes[PLACE.base].data == b"theirs"
    assert epoch.decode_cluster_record(zookeeper.nodes[PLACE.cluster_id_path].data) == epoch.ClusterIdRecord("ours", 5)
