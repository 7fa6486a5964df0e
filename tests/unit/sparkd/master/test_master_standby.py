"""Tests for a standby's prefetch cache, which must save work during a failover without changing its result."""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Sequence

import pytest
from support.daemons.master_harness import MasterHarness, alive, until
from support.memory_engine import MemoryEngine

from sparkd.coordination.api import StoredRecord
from sparkd.core import recovery
from sparkd.core.codec import decode
from sparkd.core.values import DriverDescription
from sparkd.master import standby
from sparkd.master.daemon import Master


async def submit(master: Master, count: int) -> set[str]:
    return {(await master.submit(DriverDescription("command", "n", argv=("true",)))).id for _ in range(count)}


async def test_a_new_leader_decodes_only_records_that_were_not_prefetched(harness: MasterHarness, monkeypatch: pytest.MonkeyPatch) -> None:
    """Three of four drivers were prefetched, so the failover decodes one record and recovers all four drivers."""
    monkeypatch.setattr(standby, "PERIOD_S", 0.01)
    monkeypatch.setattr(standby, "PAUSE_FACTOR", 0.0)
    decoded: list[type] = []

    def counted(cls: type, record: object) -> object:
        decoded.append(cls)
        return decode(cls, record)

    monkeypatch.setattr("sparkd.core.recovery.decode", counted)
    leader = await harness.leading()
    other = await harness.master()
    drivers = await submit(leader, 3)
    await until(lambda: len(other._standby._foreseen._decoded) == 3, "all three are seen")
    monkeypatch.setattr(standby, "PERIOD_S", 60.0)
    await asyncio.sleep(0.05)
    drivers |= await submit(leader, 1)
    decoded.clear()
    await leader.stop()
    await alive(other)
    cluster = other.cluster()
    assert cluster is not None and set(cluster.drivers) == drivers
    assert [cls.__name__ for cls in decoded if cls in recovery.ENTITIES.values()] == ["Driver"]


async def test_a_failed_prefetch_is_harmless(
    harness: MasterHarness, monkeypatch: pytest.MonkeyPatch, caplog: pytest.LogCaptureFixture
) -> None:
    """The error is logged, prefetching continues, and the master can still become the leader."""
    monkeypatch.setattr(standby, "PERIOD_S", 0.01)

    class Blind(MemoryEngine):
        looks = 0

        async def peek(self) -> Sequence[StoredRecord]:
            self.looks += 1
            raise RuntimeError("blind")

    caplog.set_level(logging.ERROR)
    leader = await harness.leading()
    engine = Blind(harness.ensemble)
    other = await harness.master(engine)
    drivers = await submit(leader, 1)
    await until(lambda: engine.looks > 1, "it looks again")
    await leader.stop()
    await alive(other)
    cluster = other.cluster()
    assert cluster is not None and set(cluster.drivers) == drivers
    assert "event=peek_failed" in caplog.text
