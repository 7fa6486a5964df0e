"""Writes that fail, are slow or arrive late.

An engine raises StoreUnavailable from `commit` only if no part of the batch can be in the store.
"""

from __future__ import annotations

import contextlib
import errno
import os
from collections.abc import Callable, Sequence
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest
from kazoo import exceptions
from support.daemons.async_polling import until
from support.daemons.coordination_suite import Master, contents
from support.daemons.leading_engine import DRIVER, ZOOKEEPER, leading
from support.memory_zookeeper import MemoryZooKeeper

from sparkd.coordination.api import CoordinationError, Interrupted, NotLeader, StoreUnavailable
from sparkd.coordination.counter import Counter
from sparkd.coordination.filesystem import directory
from sparkd.coordination.filesystem.engine import FilesystemEngine
from sparkd.coordination.zookeeper.engine import ZookeeperEngine
from sparkd.settings import RecoverySettings


@pytest.fixture
def zookeeper(monkeypatch):
    zookeeper = MemoryZooKeeper()
    zookeeper.install(monkeypatch)
    return zookeeper


async def assert_unknown_outcome(master: Master, *writes: Any) -> None:
    with pytest.raises(CoordinationError) as raised:
        await master.store("r1", *writes)
    assert not isinstance(raised.value, StoreUnavailable)
    assert "may be stored" in str(raised.value)


def io_error(*_: object) -> None:
    raise OSError(errno.EIO, "Input/output error")


@pytest.mark.parametrize("fault", ["lock_check", "rollback", "close"])
async def test_filesystem_error_after_the_append(tmp_path: Path, monkeypatch: pytest.MonkeyPatch, fault: str) -> None:
    async with leading(FilesystemEngine(RecoverySettings(mode="FILESYSTEM", directory=tmp_path))) as master:
        with monkeypatch.context() as patch:
            if fault == "lock_check":
                patch.setattr(os, "fdatasync", lambda _: patch.setattr(Counter, "is_still_leader", io_error))
            elif fault == "rollback":
                patch.setattr(os, "fdatasync", io_error)
                patch.setattr(os, "ftruncate", io_error)
            else:
                patch.setattr(directory, "CHECKPOINT_BYTES", 0)
                patch.setattr(directory.RecoveryDirectory, "_close_journal_file", io_error)
            await (master.store("r1", DRIVER) if fault == "close" else assert_unknown_outcome(master, DRIVER))
        assert contents(await master.engine.load()) == [DRIVER]


def fail_transactions(monkeypatch: pytest.MonkeyPatch, zookeeper: MemoryZooKeeper, *faults: str) -> None:
    """Give the next transactions these outcomes, in order. Padding transactions, which have a single operation, always succeed."""
    remaining = list(faults)

    def multi(operations: Sequence[Callable[[], object]]) -> list[object]:
        fault = remaining.pop(0) if remaining and len(operations) > 1 else "ok"
        if fault == "denied":
            return [exceptions.NoAuthError()]
        results = [] if fault == "request_lost" else MemoryZooKeeper.multi(zookeeper, operations)
        if fault != "ok":
            raise exceptions.SystemZookeeperError if fault == "server_error" else exceptions.ConnectionLoss
        return results

    monkeypatch.setattr(zookeeper, "multi", multi)


def deny(*_: object) -> None:
    raise exceptions.NoAuthError


@pytest.mark.parametrize(
    "faults",
    [["response_lost"], ["server_error"], ["ok", "denied"], ["request_lost", "denied"], ["request_lost"] * 6],
    ids=["lookup_fails", "server_error", "second_part_fails", "retry_fails", "always_lost"],
)
async def test_zookeeper_error_after_a_transaction_was_sent(zookeeper, monkeypatch, faults):
    async with leading(ZookeeperEngine(ZOOKEEPER)) as master:
        fail_transactions(monkeypatch, zookeeper, *faults)
        if faults == ["response_lost"]:
            monkeypatch.setattr(zookeeper, "sync", deny)
        await assert_unknown_outcome(master, *(("driver", name, {"x": "x" * 450_000}) for name in "de"))


async def test_zookeeper_remembers_a_lost_transaction_across_a_suspension(zookeeper, monkeypatch):
    engine = ZookeeperEngine(ZOOKEEPER)
    async with leading(engine) as master:
        fail_transactions(monkeypatch, zookeeper, "request_lost", "denied", "denied")
        with monkeypatch.context() as patch, pytest.raises(Interrupted):
            patch.setattr(zookeeper, "sync", lambda _: patch.setattr(engine, "lease_left_s", lambda: 0.0))
            await master.store("r1", DRIVER)
        await assert_unknown_outcome(master, DRIVER)
        with pytest.raises(StoreUnavailable):
            await master.store("r2", DRIVER)


@pytest.mark.parametrize("then", ["retry", "reload"])
async def test_transaction_that_arrives_late_changes_nothing(zookeeper, monkeypatch, then):
    def delay(operations):
        if len(operations) == 1 or (delayed and then == "retry"):
            return MemoryZooKeeper.multi(zookeeper, operations)
        delayed.append(operations)
        raise exceptions.ConnectionLoss

    async with leading(ZookeeperEngine(ZOOKEEPER)) as master:
        await master.store("r1", DRIVER)
        delayed = []
        with monkeypatch.context() as patch, contextlib.suppress(CoordinationError):
            patch.setattr(zookeeper, "multi", delay)
            await master.store("r2", ("driver", "d", {"n": 2}))
        await (master.store("r3", DRIVER) if then == "retry" else master.engine.load())
        zookeeper.multi(delayed[0])
        assert contents(await master.engine.load()) == [DRIVER]


async def test_commit_fails_if_the_latch_is_deleted_while_the_transaction_is_in_transit(zookeeper, monkeypatch):
    def delete_latch_first(operations):
        zookeeper.nodes.pop(latch, None)  # No watch fires, so only the transaction can detect the deletion.
        return MemoryZooKeeper.multi(zookeeper, operations)

    async with leading(ZookeeperEngine(ZOOKEEPER)) as master:
        latch = master.engine.describe()["latch"]
        monkeypatch.setattr(zookeeper, "multi", delete_latch_first)
        with pytest.raises(NotLeader):
            await master.store("r1", DRIVER)
        assert not zookeeper.exists(f"{master.engine.place.record_kind_path('driver')}/d")


@pytest.mark.parametrize(("tick_s", "lease_s"), [(2.0, 45.0), (40.0, 40.0)])
async def test_lease_counts_from_the_request_of_an_election_renewal_or_commit(zookeeper, monkeypatch, tick_s, lease_s):
    def write_for_one_second(*arguments, **named):
        left_s.append(engine.lease_left_s())  # This also advances the engine's clock.
        return MemoryZooKeeper.set(zookeeper, *arguments, **named)

    left_s = []
    engine = ZookeeperEngine(replace(ZOOKEEPER, zookeeper_tick_s=tick_s), clock=lambda: len(left_s))
    monkeypatch.setattr(zookeeper, "set", write_for_one_second)
    async with leading(engine) as master:
        await until(lambda: zookeeper.nodes[engine.describe()["latch"]].version, "a renewal")
        await master.store("r1", DRIVER)
        assert max(*left_s, engine.lease_left_s()) == pytest.approx(lease_s - 1)


async def test_filesystem_lease_counts_from_the_start_of_a_commit(tmp_path, monkeypatch):
    syncs = []
    monkeypatch.setattr("sparkd.coordination.filesystem.engine.BEAT_S", 3600.0)
    monkeypatch.setattr(os, "fdatasync", syncs.append)
    async with leading(FilesystemEngine(RecoverySettings(mode="FILESYSTEM", directory=tmp_path), clock=lambda: len(syncs))) as master:
        lease_s = master.engine.lease_left_s()
        await master.store("r1", DRIVER)
        assert master.engine.lease_left_s() == lease_s - 1
