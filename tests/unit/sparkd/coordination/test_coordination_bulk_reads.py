"""Bulk reads from ZooKeeper are sized by bytes."""

from __future__ import annotations

import asyncio
from pathlib import Path

import pytest
from support.daemons.coordination_suite import Master
from support.memory_zookeeper import MemoryZooKeeper

from sparkd.coordination import backup_io, inspect, records
from sparkd.coordination.zookeeper import layout
from sparkd.coordination.zookeeper.engine import ZookeeperEngine
from sparkd.settings import RecoverySettings

SETTINGS = RecoverySettings(mode="ZOOKEEPER", zookeeper_url="memory:2181", state_dir=Path("/nonexistent"))
PLACE = layout.parse_store_location(SETTINGS.zookeeper_url, SETTINGS.zookeeper_dir)
LARGE = 500_000
RESPONSE_LIMIT = 8 * 1024 * 1024


def filled(monkeypatch: pytest.MonkeyPatch, sizes: list[int]) -> MemoryZooKeeper:
    """Return an ensemble with one driver record per size."""
    zookeeper = MemoryZooKeeper()
    zookeeper.install(monkeypatch)
    for path in (*PLACE.ancestor_paths, PLACE.base, PLACE.records_path, PLACE.quarantine_path, PLACE.record_kind_path("driver")):
        zookeeper.create(path)
    for number, size in enumerate(sizes):
        name = f"driver-{number:05}"
        zookeeper.create(
            f"{PLACE.record_kind_path('driver')}/{name}", records.encode("driver", name, number + 1, b'{"x":%b1}' % (b" " * size))
        )
    return zookeeper


def count_records(reader: str) -> int:
    """Read the whole store and return the number of records, including quarantined ones."""
    if reader == "export":
        return len(backup_io.read_backup_from_store(SETTINGS).raws)
    if reader == "inspect":
        return len(inspect.read_store_state(SETTINGS)["records"])

    async def read() -> int:
        leader, standby = Master("a"), Master("b")
        try:
            for master in (leader, standby):
                master.engine = ZookeeperEngine(SETTINGS)
            for master in (leader, standby):
                await master.engine.start(master.address, master)
                await master.follows(leader.address)
            if reader == "prefetch":
                return len(await standby.engine.peek())
            loaded = await leader.engine.load()
            return len(loaded.records) + len(loaded.set_aside)
        finally:
            await asyncio.gather(leader.engine.close(), standby.engine.close())

    return asyncio.run(read())


@pytest.mark.parametrize("reader", ["recovery", "prefetch", "export", "inspect"])
@pytest.mark.parametrize("sizes", [[LARGE] * 40, [100] * 1000 + [LARGE] * 40], ids=["only_large", "large_after_small"])
def test_responses_are_limited_in_bytes(monkeypatch: pytest.MonkeyPatch, reader: str, sizes: list[int]) -> None:
    zookeeper = filled(monkeypatch, sizes)
    assert count_records(reader) == len(sizes)
    assert zookeeper.largest_response <= RESPONSE_LIMIT


def test_responses_with_quarantined_records_are_limited_in_bytes(monkeypatch: pytest.MonkeyPatch) -> None:
    zookeeper = filled(monkeypatch, [])
    for number in range(40):
        zookeeper.create(f"{PLACE.quarantine_path}/driver~d{number}~1", bytes(LARGE))
    assert count_records("recovery") == 40
    assert zookeeper.largest_response <= RESPONSE_LIMIT


@pytest.mark.parametrize("reader", ["recovery", "prefetch", "export", "inspect"])
def test_small_records_are_read_in_few_requests(monkeypatch: pytest.MonkeyPatch, reader: str) -> None:
    zookeeper = filled(monkeypatch, [100] * 3000)
    assert count_records(reader) == 3000
    assert zookeeper.read_requests <= 45
