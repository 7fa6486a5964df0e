"""Runs the common engine test suite on a real three-server ensemble, and tests ACLs, late writes, Apache's state and the fence."""

from __future__ import annotations

import asyncio
import json
import subprocess
import sys
import threading
import time
from collections.abc import Iterator
from pathlib import Path
from unittest.mock import AsyncMock

import pytest
from ensemble import Ensemble
from helper_files import HELPERS
from kazoo.exceptions import NoAuthError
from support.daemons.async_polling import until
from support.daemons.coordination_suite import *  # noqa: F403
from support.daemons.coordination_suite import EngineHarness, Master, contents, refuses
from support.daemons.stored_records import STORED, check
from support.polling import DEADLINE_S
from zookeeper_harness import ZookeeperHarness

from sparkd import cli
from sparkd.coordination.api import Misconfigured, StoreUnavailable
from sparkd.coordination.zookeeper.client import Op
from sparkd.coordination.zookeeper.engine import ZookeeperEngine
from sparkd.core.effects import Write
from sparkd.localcluster.spec import free_ports
from sparkd.settings import RecoverySettings

pytestmark = pytest.mark.lease

CHILD = HELPERS / "coordination_child.py"


@pytest.fixture
def harness(shared_ensemble: Ensemble) -> Iterator[EngineHarness]:
    yield ZookeeperHarness(shared_ensemble)


@pytest.fixture
def store(shared_ensemble: Ensemble) -> ZookeeperHarness:
    return ZookeeperHarness(shared_ensemble)


async def test_records_of_an_earlier_version_are_loaded_completely(store: ZookeeperHarness) -> None:
    nodes = json.loads((STORED / "nodes.json").read_text())
    for path, content in nodes.items():
        await asyncio.to_thread(store.admin.create, store.directory + path, content.encode(), makepath=True)
    a = await store.leader("a")
    check((await a.engine.load()).records)


async def test_a_latch_that_is_created_twice_does_not_block_the_election(store: ZookeeperHarness, monkeypatch) -> None:
    """On a slow ensemble, a create request whose response was lost can be applied just before its retry."""
    # A real master's port is open, so its first latch would not be removed as that of an unreachable leader.
    monkeypatch.setattr("sparkd.coordination.zookeeper.engine._accepts_tcp_connections", AsyncMock(return_value=True))
    a = await store.leader("a")
    bridge = store.bridge(a)
    original, created = bridge.create_znode, []

    async def create_twice(*arguments, **options):
        bridge.create_znode = original
        created.extend([await original(*arguments, **options), await original(*arguments, **options)])
        return created[-1]

    bridge.create_znode = create_twice
    await asyncio.to_thread(store.admin.delete, a.engine.describe()["latch"])
    await until(lambda: a.names().count("elected") == 2)
    latches = await asyncio.to_thread(store.admin.get_children, f"{store.directory}/election")
    assert latches == [created[1].rpartition("/")[2]]
    await a.store("r", ("driver", "d", {}))


async def test_a_write_that_arrives_late_changes_nothing(store: ZookeeperHarness) -> None:
    """A write that timed out may still reach a slow server later. Its version check must then fail."""
    a = await store.leader("a")
    bridge = store.bridge(a)
    original, late = bridge.commit_transaction, []

    async def recorded(ops: list[Op], timeout_s: float | None = None) -> None:
        late.append(list(ops))
        await original(ops, timeout_s)

    bridge.commit_transaction = recorded  # type: ignore[assignment, method-assign]
    await a.store("r1", ("driver", "d", {"n": 1}))
    await a.store("r2", ("driver", "d", {"n": 2}))
    with pytest.raises(Exception, match="BadVersion"):
        await original(late[-2])
    with pytest.raises(Exception, match="BadVersion"):
        await original(late[-1])
    await a.store("r3", ("driver", "e", {"n": 3}))
    assert contents(await a.engine.load()) == [("driver", "d", {"n": 2}), ("driver", "e", {"n": 3})]


async def test_a_write_that_arrives_just_before_its_retry_is_detected(store: ZookeeperHarness) -> None:
    """The write is applied after the engine has checked for it, but before the retry."""
    a = await store.leader("a")
    bridge = store.bridge(a)
    original = bridge.commit_transaction
    calls = []

    async def late(ops: list[Op], timeout_s: float | None = None) -> None:
        calls.append(ops)
        if len(calls) == 1:
            from sparkd.coordination.zookeeper.client import Unanswered

            raise Unanswered("test")
        if len(calls) == 2:
            await original(calls[0], timeout_s)
        await original(ops, timeout_s)

    bridge.commit_transaction = late  # type: ignore[assignment, method-assign]
    await a.store("r1", ("driver", "d", {"n": 1}))
    assert len(calls) == 2
    bridge.commit_transaction = original  # type: ignore[method-assign]
    await a.store("r2", ("driver", "d", None))
    assert contents(await a.engine.load()) == []


@pytest.mark.parametrize("answered", [False, True])
async def test_a_latch_whose_reply_is_lost_is_found(store: ZookeeperHarness, monkeypatch: pytest.MonkeyPatch, answered: bool) -> None:
    """The reply may be lost, or the connection may drop just after it. In both cases the engine must not create a second latch."""
    from sparkd.coordination.zookeeper.client import Bridge, Unanswered

    original = Bridge.create_znode
    lost: list[str] = []

    async def create(bridge: Bridge, path: str, data: bytes = b"", **options: bool) -> str:
        made = await original(bridge, path, data, **options)
        if options.get("sequence") and not lost:
            lost.append(made)
            bridge.drop_server_connection("test")
            if not answered:
                raise Unanswered("test")
            while bridge.connected:
                await asyncio.sleep(0.001)
        return made

    monkeypatch.setattr(Bridge, "create_znode", create)
    a = await store.join("a")
    await a.wait_for("elected")
    assert store.engine(a)._latch == lost[0]
    await store.catch_up()
    assert await asyncio.to_thread(store.admin.get_children, f"{store.directory}/election") == [lost[0].rpartition("/")[2]]


async def test_commits_succeed_after_manual_changes_to_the_store(store: ZookeeperHarness) -> None:
    a = await store.leader("a")
    await a.store("r1", ("driver", "d", {"n": 1}), ("driver", "e", {"n": 1}))
    await asyncio.to_thread(store.admin.delete, f"{store.directory}/records/driver/d")
    await asyncio.to_thread(store.admin.create, f"{store.directory}/records/driver/f", b"?")
    await a.store("r2", ("driver", "d", {"n": 2}), ("driver", "e", None), ("driver", "f", {"n": 2}))
    await a.store("r3", ("queue", "q", {"n": 3}))
    assert contents(await a.engine.load()) == [("driver", "d", {"n": 2}), ("driver", "f", {"n": 2}), ("queue", "q", {"n": 3})]


async def test_the_latch_names_its_master_and_the_record_names_the_latch(store: ZookeeperHarness, tmp_path: Path) -> None:
    store.extra["latch_record"] = tmp_path / "latch.json"
    a = await store.leader("a")
    latch = store.engine(a)._latch
    await store.catch_up()
    data, stat = await asyncio.to_thread(store.admin.get, latch)
    named = json.loads(data)
    assert (named["host"], named["port"], named["web_ui"]) == ("a", 7077, "http://a:8080")
    record = json.loads((tmp_path / "latch.json").read_text())
    assert record["latch"] == latch
    assert int(record["session"], 16) == stat.ephemeralOwner
    assert (tmp_path / "latch.json").stat().st_mode & 0o777 == 0o640
    assert a.last("elected").number == stat.czxid


async def test_a_directory_with_apache_state_is_rejected(store: ZookeeperHarness) -> None:
    await asyncio.to_thread(store.admin.ensure_path, f"{store.directory}/leader_election")
    await asyncio.to_thread(store.admin.ensure_path, f"{store.directory}/master_status/worker_worker-1")
    a = await store.join("a")
    error = await a.wait_for("misconfigured")
    assert store.directory in str(error)
    assert "master_status" in str(error)
    assert "spark.deploy.zookeeper.dir" in str(error)
    assert a.names() == ["misconfigured"]


async def test_a_secret_keeps_others_out(shared_ensemble: Ensemble) -> None:
    async with ZookeeperHarness(shared_ensemble, secret="s3:cret") as store:
        a = await store.leader("a")
        await a.store("r1", ("driver", "d", {"n": 1}))
        for path in ("", "/records/driver/d", "/election", "/cluster", "/commit", store.engine(a)._latch[len(store.directory) :]):
            await store.catch_up()
            acls, _ = await asyncio.to_thread(store.admin.get_acls, store.directory + path)
            assert [acl.id.scheme for acl in acls] == ["digest"], path
        for secret in ("", "another"):
            store.secret = secret
            other = await store.join(f"with-{secret}")
            error = await other.wait_for("misconfigured")
            assert isinstance(error, Misconfigured)
            assert "spark.sparkd.zookeeper.secretFile" in str(error)
            assert "s3:cret" not in str(error)
        assert a.names() == ["elected"]


async def test_a_retired_secret_loses_access_and_the_records_stay(shared_ensemble: Ensemble, tmp_path: Path) -> None:
    async with ZookeeperHarness(shared_ensemble, secret="the-old-zookeeper-secret") as store:
        a = await store.leader("a")
        await a.store("r1", *(("driver", f"d{number}", {"n": number}) for number in range(150)))
        await a.engine.close()
        for name in ("old", "new", "wrong"):
            (tmp_path / name).write_text(f"the-{name}-zookeeper-secret\n")
            (tmp_path / name).chmod(0o600)
        (tmp_path / "properties").write_text(
            f"spark.deploy.recoveryMode ZOOKEEPER\nspark.deploy.zookeeper.url {shared_ensemble.connect}\n"
            f"spark.deploy.zookeeper.dir {store.directory}\nspark.sparkd.zookeeper.secretFile {tmp_path}/new\n"
        )

        async def retire(name: str) -> int:
            return await asyncio.to_thread(
                cli.run, ["retire-store-secret", f"{tmp_path}/{name}", "--properties-file", f"{tmp_path}/properties"]
            )

        assert await retire("wrong") != 0
        assert await retire("old") == 0
        assert await retire("old") == 0
        await asyncio.to_thread(store.admin.sync, "/")
        for path in ("", "/records", "/records/driver", "/records/driver/d149", "/election", "/cluster", "/commit", "/set-aside"):
            with pytest.raises(NoAuthError):
                await asyncio.to_thread(store.admin.get, store.directory + path)
        store.secret = "the-new-zookeeper-secret"
        b = await store.leader("b")
        assert len((await b.engine.load()).records) == 150


async def test_a_new_secret_protects_existing_nodes(store: ZookeeperHarness) -> None:
    a = await store.leader("a")
    await a.store("r1", *(("driver", f"d{number}", {"n": number}) for number in range(150)))
    await a.engine.close()
    store.secret = "s3cret"
    b = await store.leader("b")
    assert len((await b.engine.load()).records) == 150
    await b.store("r2", ("driver", "d7", None))
    await asyncio.to_thread(store.admin.add_auth, "digest", "sparkd:s3cret")
    for path in ("", "/records", "/records/driver", "/records/driver/d149", "/election", "/cluster", "/commit", "/set-aside"):
        await store.catch_up()
        acls, _ = await asyncio.to_thread(store.admin.get_acls, store.directory + path)
        assert [acl.id.scheme for acl in acls] == ["digest"], path
    store.secret = ""
    c = await store.join("c")
    await c.wait_for("misconfigured")


async def test_a_commit_that_an_acl_denies_fails(store: ZookeeperHarness) -> None:
    from kazoo.security import make_digest_acl

    a = await store.leader("a")
    await a.store("r1", ("driver", "d", {"n": 1}))
    acl = [make_digest_acl("somebody", "else", all=True)]
    await asyncio.to_thread(store.admin.set_acls, f"{store.directory}/records/driver/d", acl)
    assert "secretFile" in await refuses(a.engine.commit([Write("driver", "d", {"n": 2})], "r2"), StoreUnavailable)
    await a.store("r3", ("driver", "e", {"n": 1}))
    assert a.names() == ["elected"]


async def test_epochs_keep_increasing_in_a_rebuilt_ensemble(store: ZookeeperHarness) -> None:
    """After the data is copied to a new ensemble, zxids are low again. The epoch floor must rise automatically."""
    a = await store.leader("a")
    first = a.last("elected")
    await a.engine.close()
    far = first.number + 10**12
    commit = json.dumps({"request": "r", "part": 0, "number": far}).encode()
    await asyncio.to_thread(store.admin.set, f"{store.directory}/commit", commit)
    b = await store.leader("b")
    second = b.last("elected")
    assert second.number > far
    await b.store("r", ("driver", "d", {}))
    await b.engine.close()
    c = await store.leader("c")
    assert c.last("elected").number > second.number
    assert c.last("elected").cluster_id == first.cluster_id


def test_the_engine_waits_for_an_unavailable_ensemble(zookeeper_jars: Path, tmp_path: Path, caplog: pytest.LogCaptureFixture) -> None:
    servers = Ensemble(zookeeper_jars, tmp_path / "late", size=1)

    async def steps() -> None:
        master = Master("a")
        engine = ZookeeperEngine(RecoverySettings(mode="ZOOKEEPER", zookeeper_url=servers.connect, session_timeout_s=2.0))
        master.engine = engine
        await engine.start(master.address, master)
        assert "waiting_for_zookeeper" not in caplog.text, "start() must not wait for ZooKeeper"
        await asyncio.sleep(2.5)
        assert master.events == []
        assert [record.getMessage() for record in caplog.records if "waiting_for_zookeeper" in record.getMessage()]
        servers.start()
        await asyncio.to_thread(servers.wait_for_quorum)
        await master.wait_for("elected")
        await engine.close()

    try:
        asyncio.run(steps())
    finally:
        servers.kill()


async def test_close_does_not_wait_for_kazoo_when_no_server_is_reachable(monkeypatch: pytest.MonkeyPatch) -> None:
    master = Master("a")
    url = ",".join(f"127.0.0.1:{port}" for port in free_ports(3))
    engine = ZookeeperEngine(RecoverySettings(mode="ZOOKEEPER", zookeeper_url=url))
    master.engine = engine
    await engine.start(master.address, master)
    await asyncio.sleep(0.3)
    client = engine._bridge.client
    stop = client.stop
    released = threading.Event()
    monkeypatch.setattr(client, "stop", lambda: released.wait() and stop())
    try:
        await asyncio.wait_for(engine.close(), DEADLINE_S)
    finally:
        released.set()


# --- processes --------------------------------------------------------------------------------------------------------


class Child:
    """A master's engine in a subprocess that prints its callbacks and its remaining lease."""

    def __init__(self, store: ZookeeperHarness, record: Path) -> None:
        self.record = record
        arguments = [store.ensemble.connect, store.directory, str(store.session_s), str(record)]
        self.process = subprocess.Popen([sys.executable, str(CHILD), *arguments], stdout=subprocess.PIPE, text=True)
        self.lines: list[list[str]] = []

    async def expect(self, word: str) -> list[str]:
        assert self.process.stdout is not None
        while True:
            line = await asyncio.to_thread(self.process.stdout.readline)
            assert line, "the child ended"
            self.lines.append(line.split())
            if self.lines[-1][1] == word:
                return self.lines[-1]

    def end(self) -> None:
        self.process.kill()
        self.process.wait()
        if self.process.stdout is not None:
            self.process.stdout.close()


def run_fence(record: Path, *arguments: str) -> str:
    command = [sys.executable, "-m", "sparkd.fence", str(record), *arguments]
    return subprocess.run(command, capture_output=True, text=True, check=True, timeout=DEADLINE_S).stdout


async def test_fence(store: ZookeeperHarness, tmp_path: Path) -> None:
    took = []
    for number in range(5):
        child = Child(store, tmp_path / "latch.json")
        try:
            await child.expect("elected")
            b = await store.join(f"b{number}")
            await b.wait_for("leader")
            assert "process alive" in await asyncio.to_thread(run_fence, child.record)
            assert b.names() == []
            began = time.monotonic()
        finally:
            child.end()
        output = await asyncio.to_thread(run_fence, child.record)
        whole = time.monotonic() - began
        assert "'fenced'" in output
        await b.wait_for("elected")
        took.append((whole, time.monotonic() - began))
        assert "already gone" in await asyncio.to_thread(run_fence, child.record)
        assert b.names() == ["elected"], "the fence must not delete another master's latch"
        # The fence must ignore a record from another session or another boot.
        record = json.loads(child.record.read_text())
        own = store.engine(b)._latch
        child.record.write_text(json.dumps(record | {"latch": own}))
        assert "already gone" in await asyncio.to_thread(run_fence, child.record)
        child.record.write_text(json.dumps(record | {"boot": "another"}))
        assert "another boot" in await asyncio.to_thread(run_fence, child.record)
        child.record.write_text("{}")
        assert "nothing recorded" in await asyncio.to_thread(run_fence, child.record)
        assert b.names() == ["elected"]
        await b.engine.close()
    print(
        f"\nfence as a whole process, s: {[round(whole, 3) for whole, _ in took]}; kill to elected: {[round(till, 3) for _, till in took]}"
    )


async def test_fence_with_a_secret_and_without_an_ensemble(shared_ensemble: Ensemble, tmp_path: Path) -> None:
    store = ZookeeperHarness(shared_ensemble, secret="s3cret")
    store.extra["latch_record"] = tmp_path / "latch.json"
    (tmp_path / "secret").write_text("s3cret\n")
    async with store:
        a = await store.leader("a")
        record = json.loads((tmp_path / "latch.json").read_text())
        (tmp_path / "dead.json").write_text(json.dumps(record | {"start": record["start"] + 1}))
        assert "denied" in await asyncio.to_thread(run_fence, tmp_path / "dead.json")
        assert a.names() == ["elected"]
        assert "'fenced'" in await asyncio.to_thread(run_fence, tmp_path / "dead.json", "--secret-file", str(tmp_path / "secret"))
        await a.wait_for("deposed")
        gone = record | {"start": record["start"] + 1, "zookeeper": f"127.0.0.1:{free_ports(1)[0]}"}
        (tmp_path / "dead.json").write_text(json.dumps(gone))
        assert "given up" in await asyncio.to_thread(run_fence, tmp_path / "dead.json")


async def test_a_standby_takes_over_before_a_silent_leaders_session_expires(
    store: ZookeeperHarness, caplog: pytest.LogCaptureFixture
) -> None:
    a = await store.leader("a")
    b = await store.standby("b", a)
    await asyncio.sleep(1.5 * store.session_s)
    assert a.engine.lease_left_s() > 0 and "leader_replaced" not in caplog.text, "the leader must keep renewing its lease"
    latch = store.engine(a)._latch
    await store.cut(a)
    await b.wait_for("elected")
    assert f"event=leader_replaced latch={latch}" in caplog.text
    assert a.engine.lease_left_s() == 0.0
    await b.store("1", ("driver", "d", {"x": 1}))


async def test_a_paused_leader_has_no_lease_when_it_resumes(store: ZookeeperHarness, tmp_path: Path) -> None:
    import os
    import signal

    child = Child(store, tmp_path / "latch.json")
    try:
        await child.expect("elected")
        b = await store.join("b")
        await b.wait_for("leader")
        os.kill(child.process.pid, signal.SIGSTOP)
        await b.wait_for("elected")
        led = b.clock()
        await asyncio.sleep(0.2)
        os.kill(child.process.pid, signal.SIGCONT)
        await child.expect("deposed")
        words = [line for line in child.lines if float(line[0]) > led]
        assert words
        assert [line for line in words if line[1] == "lease" and float(line[2]) > 0] == []
    finally:
        child.end()


async def test_a_renewal_does_not_wait_for_the_previous_response(store, monkeypatch):
    bridge = (await store.leader("a")).engine._require_zookeeper_client()
    write, both = bridge.set_znode_data, asyncio.Barrier(2)
    overlapped = asyncio.Event()

    async def answered_with_the_next(*arguments, **named):
        await write(*arguments, **named)
        await both.wait()
        overlapped.set()

    monkeypatch.setattr(bridge, "set_znode_data", answered_with_the_next)
    assert await asyncio.wait_for(overlapped.wait(), 30)
