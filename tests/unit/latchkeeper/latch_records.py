"""Records of a master's ZooKeeper session."""

from __future__ import annotations

from typing import Any

from latchkeeper import record
from latchkeeper.record import Record
from latchkeeper.rules import Latch
from probes import proc

LEADER = Latch("_c_4f0e2a7d-latch-0000000003", owner=111, czxid=30, version=0)
RECORD = Record(
    pid=50,
    start=777,
    boot="b",
    session=111,
    node=LEADER.name,
    czxid=30,
    zookeeper="h:2181",
    zookeeper_dir="/spark",
    url="spark://h:7077",
    recorded_at="2026-01-01T00:00:00",
)


def remember(settings: dict[str, Any], pid: int, start: int) -> record.Record:
    """Write a latch record for this process."""
    held = record.Record(
        pid=pid,
        start=start,
        boot=proc.boot_id(),
        session=0x111,
        node="_c_1-latch-0000000004",
        czxid=7,
        zookeeper=settings["zookeeper"],
        zookeeper_dir="/spark",
        url="spark://h1:7077",
        recorded_at="2026-01-01T00:00:00",
    )
    record.save(settings["record"], held)
    return held


def start_of(pid: int) -> int:
    stat = proc.read_stat(pid)
    assert stat is not None
    return stat.start
