"""Tests running masters when some or all ZooKeeper servers lose their data, or when the store belongs to another cluster."""

from __future__ import annotations

import asyncio
from collections.abc import Iterator
from pathlib import Path

import pytest
from ensemble import Ensemble
from support.daemons.async_polling import until
from support.daemons.coordination_suite import Master, contents

from sparkd import cli
from sparkd.coordination import backup, backup_io, records
from sparkd.coordination.zookeeper import bootstrap as founding
from sparkd.coordination.zookeeper.client import Bridge, NotConnected
from sparkd.coordination.zookeeper.engine import DATA_LOSS_CHECK_DELAY_S, LOST_S, ZookeeperEngine
from sparkd.coordination.zookeeper.snapshot_files import read_store_json
from sparkd.settings import RecoverySettings
from sparkd.util.clock import unix_time_ms

pytestmark = pytest.mark.lease


@pytest.fixture
def servers(zookeeper_jars: Path, tmp_path: Path, request: pytest.FixtureRequest) -> Iterator[Ensemble]:
    with Ensemble(zookeeper_jars, tmp_path / "ensemble", size=getattr(request, "param", 1)) as ensemble:
        yield ensemble


class Masters:
    """Two masters on one ensemble, of which the first leads. Without `directory`, they keep no local state across restarts."""

    def __init__(self, ensemble: Ensemble, directory: Path = Path("/nonexistent")) -> None:
        self.ensemble, self.directory = ensemble, directory
        self.a, self.b = Master("a"), Master("b")

    async def start(self, master: Master) -> None:
        own = self.directory / master.name
        settings = RecoverySettings(mode="ZOOKEEPER", zookeeper_url=self.ensemble.connect, session_timeout_s=4.0, state_dir=own)
        master.engine = ZookeeperEngine(settings, master.clock)
        await master.engine.start(master.address, master)

    async def __aenter__(self) -> Masters:
        await self.start(self.a)
        await self.a.wait_for("elected")
        await self.a.engine.load()
        await self.start(self.b)
        await self.b.follows(self.a.address)
        return self

    async def __aexit__(self, *error: object) -> None:
        await asyncio.gather(self.a.engine.close(), self.b.engine.close())

    async def command(self, master: Master, *arguments: str) -> int:
        """Run a sparkd command with a master's configuration."""
        properties = self.directory / "properties"
        properties.write_text(
            f"spark.deploy.recoveryMode ZOOKEEPER\nspark.deploy.zookeeper.url {self.ensemble.connect}\n"
            f"spark.sparkd.stateDir {self.directory / master.name}\n"
        )
        return await asyncio.to_thread(cli.run, [*arguments, "--properties-file", str(properties)])

    def lose_all(self) -> None:
        """Kill all servers, delete their data and restart them."""
        self.ensemble.kill()
        for server in self.ensemble.servers:
            server.wipe()
        self.ensemble.start()
        self.ensemble.wait_for_quorum(len(self.ensemble.servers))

    def leader(self, times: int) -> Master:
        return next(master for master in (self.a, self.b) if master.count("elected") == times)


@pytest.mark.parametrize("servers", [1, 3], indirect=True)
async def test_the_leader_restores_the_store_after_total_data_loss(servers: Ensemble) -> None:
    async with Masters(servers) as masters:
        a, b = masters.a, masters.b
        await a.store(
            "r1", ("driver", "d", {"state": "SUBMITTED"}), ("driver", "e", {"state": "RUNNING"}), ("driver", "f", {"state": "FINISHED"})
        )
        assert await b.engine.peek()
        await a.store("r2", ("driver", "d", {"state": "FINISHED"}), ("driver", "e", None), ("worker", "w", {"n": 1}))
        before = a.last("elected")
        await asyncio.to_thread(masters.lose_all)
        await a.wait_for("elected", 2)
        after = a.last("elected")
        assert after.cluster_id == before.cluster_id
        assert after.number > before.number
        there = [("driver", "d", {"state": "FINISHED"}), ("driver", "f", {"state": "FINISHED"}), ("worker", "w", {"n": 1})]
        assert contents(await a.engine.load()) == there
        assert b.names() == []
        await b.follows(a.address)
        await a.engine.step_down()
        await b.wait_for("elected")
        assert b.last("elected").number > after.number
        assert contents(await b.engine.load()) == there


@pytest.mark.parametrize("gone", ["a", "b"], ids=["leader", "standby"])
async def test_one_master_is_lost_together_with_the_data(servers: Ensemble, gone: str) -> None:
    """The lost master may have been the last leader, so queued drivers may have run. They become UNKNOWN and are not started."""
    async with Masters(servers) as masters:
        a, b = masters.a, masters.b
        await a.store("r1", ("driver", "d", {"state": "SUBMITTED"}), ("driver", "e", {"state": "FINISHED"}), ("worker", "w", {"n": 1}))
        assert await b.engine.peek()
        before = a.last("elected")
        away, left = (a, b) if gone == "a" else (b, a)
        await asyncio.gather(away.engine.close(), asyncio.to_thread(masters.lose_all))
        terms = 1 if left is b else 2
        await until(lambda: left.count("elected") == terms, "the remaining master leads after the rejoin timeout", 90)
        assert left.last("elected").cluster_id == before.cluster_id
        assert left.last("elected").number > before.number
        (_, _, doubted), *others = [found for found in contents(await left.engine.load()) if found[0] != "meta"]
        assert doubted["state"] == "UNKNOWN"
        assert doubted["doubt"]
        assert others == [("driver", "e", {"state": "FINISHED"}), ("worker", "w", {"n": 1})]


async def test_an_empty_standalone_server_does_not_replace_the_ensemble(zookeeper_jars: Path, tmp_path: Path) -> None:
    """Two servers are down, and the third restarts empty and standalone. No master is elected there, and the state survives."""
    with Ensemble(zookeeper_jars, tmp_path / "ensemble") as ensemble:
        async with Masters(ensemble) as masters:
            a, b = masters.a, masters.b
            await a.store("r1", ("driver", "d", {"state": "SUBMITTED"}))
            alone = ensemble.servers[0]
            await asyncio.to_thread(ensemble.kill)
            alone.wipe()
            alone.configure([alone.line], {})
            alone.start()
            await asyncio.to_thread(ensemble.wait_for_quorum, 1)
            assert alone.mode() == "standalone"
            await asyncio.sleep(DATA_LOSS_CHECK_DELAY_S + 3 * LOST_S)
            assert a.names()[1:] in (["suspended"], ["suspended", "deposed"]), "the session may end, the cluster may not"
            assert b.names() == []
            await asyncio.to_thread(alone.kill)
            alone.wipe()
            ensemble.configure()
            ensemble.start()
            await asyncio.to_thread(ensemble.wait_for_quorum)  # Exclude JVM startup from the next timeout.
            await until(lambda: a.count("elected") + b.count("elected") == 2 or a.count("resumed"), "a master leads again")
            leader = b if b.count("elected") else a
            assert leader.last("elected").cluster_id == a.last("elected").cluster_id
            assert [where for _, where, _ in contents(await leader.engine.load())] == ["d"]


async def test_a_restarted_master_waits_for_a_master_that_has_a_snapshot(servers: Ensemble, tmp_path: Path) -> None:
    """The restarted master has a new session, so it reaches the empty store before the other master detects its session loss."""
    masters = Masters(servers, tmp_path)
    for name in "ab":
        (tmp_path / name).mkdir()
    async with masters:
        a, b = masters.a, masters.b
        await a.store("r1", ("driver", "d", {"state": "FINISHED"}))
        assert await b.engine.peek()
        before = a.last("elected")
        servers.kill()
        servers.servers[0].wipe()
        await a.engine.close()
        (tmp_path / "a/store-copy.json").unlink()  # as if it had been killed
        a = masters.a = Master("a")
        await masters.start(a)
        servers.start()
        await asyncio.to_thread(servers.wait_for_quorum)
        await until(lambda: b.count("elected"), "the master with the snapshot leads", 90)
        assert b.last("elected").cluster_id == before.cluster_id
        assert a.names() == []


async def test_masters_that_stop_during_an_outage_save_their_snapshot(servers, tmp_path, monkeypatch):
    monkeypatch.setattr(founding, "REJOIN_TIMEOUT_S", 0.5)
    masters = Masters(servers, tmp_path)
    for name in "ab":
        (tmp_path / name).mkdir()
    async with masters:
        a = masters.a
        await a.store("r1", ("driver", "d", {"state": "FINISHED"}), ("driver", "e", {"state": "SUBMITTED"}))
        before = a.last("elected")
        servers.kill()
        servers.servers[0].wipe()
        await until(lambda: not a.engine.describe()["connected"], "the master is disconnected")
        await asyncio.gather(a.engine.close(), masters.b.engine.close())
        assert (tmp_path / "a/store-copy.json").stat().st_mode & 0o007 == 0, "the file contains driver environments"
        a = masters.a = Master("a")
        await masters.start(a)
        servers.start()
        await asyncio.to_thread(servers.wait_for_quorum)
        await until(lambda: a.count("elected"), "it leads", 90)
        assert a.last("elected").cluster_id == before.cluster_id
        assert a.last("elected").number > before.number
        states = {name: record["state"] for kind, name, record in contents(await a.engine.load()) if kind == "driver"}
        assert states == {"d": "FINISHED", "e": "UNKNOWN"}
        assert not (tmp_path / "a/store-copy.json").exists()


async def test_a_master_that_stops_while_waiting_at_an_empty_store_saves_its_snapshot(servers, tmp_path, monkeypatch, caplog):
    monkeypatch.setattr(founding, "REJOIN_TIMEOUT_S", 900.0)
    masters = Masters(servers, tmp_path)
    (tmp_path / "a").mkdir()
    async with masters:
        await masters.a.store("r1", ("driver", "d", {"state": "FINISHED"}))
        await until(lambda: len(masters.a.engine.masters()) == 2, "the leader has seen the standby")
        servers.kill()
        await asyncio.gather(masters.b.engine.close(), asyncio.to_thread(masters.lose_all))
        await until(lambda: "event=not_founded" in caplog.text, "the master waits for the other master")
    assert "FINISHED" in (tmp_path / "a/store-copy.json").read_text()


async def test_queued_drivers_survive_a_data_loss_after_a_removed_master_was_forgotten(servers, tmp_path):
    (tmp_path / "a").mkdir()
    async with Masters(servers, tmp_path) as masters:
        await masters.a.store("r1", ("driver", "d", {"state": "SUBMITTED"}))
        await until(lambda: len(masters.a.engine.masters()) == 2, "the leader has recorded the standby")
        await masters.b.engine.close()
        await until(lambda: len(masters.a.engine.masters()) == 1, "the standby has left the election")
        assert await masters.command(masters.a, "forget-master", masters.b.address.url) == 0
        await asyncio.to_thread(masters.lose_all)
        await masters.a.wait_for("elected", 2)
        assert contents(await masters.a.engine.load()) == [("driver", "d", {"state": "SUBMITTED"})]


async def test_a_running_master_is_not_forgotten(zookeeper, tmp_path):
    (tmp_path / "a").mkdir()
    async with Masters(zookeeper, tmp_path) as masters:
        await masters.a.store("r1", ("driver", "d", {"state": "SUBMITTED"}))
        await until(lambda: len(masters.a.engine.masters()) == 2, "the leader has recorded the standby")
        assert await masters.command(masters.a, "forget-master", masters.b.address.url) == 0
        await masters.b.engine.close()
        await until(lambda: len(masters.a.engine.masters()) == 1, "the standby has left the election")
        assert read_store_json(tmp_path / "a").masters == {masters.b.address.url}


async def test_reset_master_deletes_only_the_named_and_stopped_cluster(zookeeper, tmp_path):
    (tmp_path / "a").mkdir()
    async with Masters(zookeeper, tmp_path) as masters:
        await masters.a.store("r1", ("driver", "d", {"state": "FINISHED"}))
        cluster_id = masters.a.last("elected").cluster_id
        assert await masters.command(masters.a, "reset-master", "--cluster-id", cluster_id) == 1
    (tmp_path / "b").mkdir()
    for master in (masters.a, masters.b):
        assert await masters.command(master, "reset-master", "--cluster-id", "other") == 1
    for master in (masters.a, masters.b):
        assert await masters.command(master, "reset-master", "--cluster-id", cluster_id) == 0
    assert not (tmp_path / "a/store.json").exists()
    async with Masters(zookeeper, tmp_path) as masters:
        assert masters.a.last("elected").cluster_id != cluster_id
        assert contents(await masters.a.engine.load()) == []


async def test_a_failed_latch_deletion_does_not_block_the_election(servers, monkeypatch):
    masters = Masters(servers)

    async def cut_off(*_, **__):
        monkeypatch.undo()
        raise NotConnected("cut off")

    async def yes(*_):
        return True

    async with masters:
        monkeypatch.setattr(Bridge, "delete_znode", cut_off)
        monkeypatch.setattr(founding.Bootstrapper, "should_step_down_for_restore", yes)
        masters.a.engine._wake.set()
        await masters.b.wait_for("elected")
        await masters.a.follows(masters.b.address)
        assert masters.a.names() == ["elected", "deposed"]


def test_records_of_an_interrupted_import_do_not_get_the_former_cluster_id(servers, monkeypatch):
    async def store_a_record():
        async with Masters(servers) as masters:
            await masters.a.store("r1", ("driver", "d", {"state": "FINISHED"}))
        return masters.a.engine.settings

    settings = asyncio.run(store_a_record())  # backup_io runs its own event loop.
    raws = {("worker", "w"): records.encode("worker", "w", 1, {"state": "ALIVE"})}
    other = backup.Backup("other", 5, unix_time_ms(), False, "ZOOKEEPER", raws)

    def cut_off(_mark):
        raise RuntimeError("after the records, before the mark")

    with monkeypatch.context() as patch, pytest.raises(RuntimeError, match="before the mark"):
        patch.setattr(founding.epochs, "encode_cluster_record", cut_off)
        backup_io.restore_backup_to_store(settings, other, untouched=True)
    with pytest.raises(backup_io.RestoreRejected, match="use another state store location"):
        backup_io.restore_backup_to_store(settings, other, untouched=True)
    found = backup_io.read_backup_from_store(settings)
    assert (found.cluster_id, found.raws) == ("", raws)
