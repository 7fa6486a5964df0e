"""Tests the metrics for ZooKeeper servers and for a worker's disks."""

from __future__ import annotations

import asyncio
import contextlib
import os
import threading
from collections.abc import AsyncIterator
from pathlib import Path

import pytest
from prometheus_client import Metric

from sparkd.http.monitoring import disks, ensemble
from sparkd.localcluster.spec import free_ports
from sparkd.settings import RecoverySettings, WorkerSettings

SERVES = b"Zookeeper version: 3.9.5\nLatency min/avg/max: 0/0.3/4\nMode: follower\nNode count: 17\n"
READ_ONLY = SERVES.replace(b"follower", b"read-only")
NO_QUORUM = b"This ZooKeeper instance is not currently serving requests\n"
FORBIDDEN = b"srvr is not executed because it is not in the whitelist.\n"


class Server:
    """A fake ZooKeeper server that sends a fixed response in two parts, or hangs if the response is empty."""

    def __init__(self, text: bytes) -> None:
        self.text = text
        self.asked = 0

    async def answer(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        self.asked += 1
        assert await reader.readexactly(4) == b"srvr"
        if not self.text:
            await reader.read()
        for part in (self.text[:20], self.text[20:]):
            writer.write(part)
            await asyncio.sleep(0.01)
        writer.close()


@contextlib.asynccontextmanager
async def listening(*servers: Server) -> AsyncIterator[list[str]]:
    """Start the servers on loopback and yield their addresses."""
    async with contextlib.AsyncExitStack() as stack:
        started = [await stack.enter_async_context(await asyncio.start_server(server.answer, "127.0.0.1", 0)) for server in servers]
        yield [f"127.0.0.1:{one.sockets[0].getsockname()[1]}" for one in started]


def serving_by_server(ask: ensemble.Ensemble) -> dict[str, float]:
    return {sample.labels["server"]: sample.value for family in ask.server_availability_metrics() for sample in family.samples}


async def test_each_server_is_probed_and_servers_without_srvr_are_omitted(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(ensemble, "PATIENCE_S", 0.2)
    async with listening(*map(Server, (SERVES, NO_QUORUM, FORBIDDEN, b"", READ_ONLY))) as (serves, waits, forbidden, hangs, reads):
        closed = f"127.0.0.1:{free_ports(1)[0]}"
        url = ",".join((serves, waits, forbidden, hangs, reads, closed)) + "/chroot"
        asked = ensemble.Ensemble(RecoverySettings("ZOOKEEPER", zookeeper_url=url))
        await asked.probe_if_stale()
        assert serving_by_server(asked) == {serves: 1, waits: 0, hangs: 0, reads: 0, closed: 0}


async def test_concurrent_scrapes_share_one_probe() -> None:
    server = Server(SERVES)
    async with listening(server) as (address,):
        asked = ensemble.Ensemble(RecoverySettings("ZOOKEEPER", zookeeper_url=address))
        await asyncio.gather(*(asked.probe_if_stale() for _ in range(20)))
        await asked.probe_if_stale()
        assert (server.asked, serving_by_server(asked)) == (1, {address: 1})


def test_no_probe_outside_zookeeper_mode() -> None:
    asked = ensemble.Ensemble(RecoverySettings("FILESYSTEM", zookeeper_url=f"127.0.0.1:{free_ports(1)[0]}"))
    asyncio.run(asked.probe_if_stale())
    assert serving_by_server(asked) == {}


def measured(settings: WorkerSettings) -> list[Metric]:
    asked = disks.Disks(settings)
    asyncio.run(asked.refresh_disk_usage())
    return list(asked.disk_space_metrics())


def test_hung_disk_does_not_block_metrics(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """The metrics keep the last measurement, and repeated scrapes block only one thread."""
    hangs, asked, calls = threading.Event(), disks.Disks(WorkerSettings("a", (), work_dir=tmp_path)), []
    monkeypatch.setattr(disks, "PATIENCE_S", 0.01)

    def space(wanted: object) -> list[tuple[Path, int, int]]:
        calls.append(wanted)
        hangs.wait()
        return [(tmp_path, 2, 1)]

    async def history() -> None:
        monkeypatch.setattr(disks, "measure_disk_space", lambda _: [(tmp_path, 4, 3)])
        while not next(iter(asked.disk_space_metrics())).samples:
            await asked.refresh_disk_usage()
        monkeypatch.setattr(disks, "measure_disk_space", space)
        for _ in range(3):
            await asked.refresh_disk_usage()
            assert [family.samples[0].value for family in asked.disk_space_metrics()] == [4, 3]
        assert len(calls) < 2
        hangs.set()
        while next(iter(asked.disk_space_metrics())).samples[0].value == 4:
            await asked.refresh_disk_usage()

    try:
        asyncio.run(history())
    finally:
        hangs.set()


def test_each_file_system_is_reported_once_and_missing_directories_are_skipped(tmp_path: Path) -> None:
    work = tmp_path / "work"
    work.mkdir()
    settings = WorkerSettings("a", (), work_dir=work, environment={"SPARK_LOCAL_DIRS": f"{tmp_path}, /dev ,/no/such"})
    size, free = measured(settings)
    assert [sample.labels["directory"] for sample in size.samples] == [str(work), "/dev"]
    of_work = os.statvfs(work)
    assert size.samples[0].value == of_work.f_blocks * of_work.f_frsize
    assert 0 <= free.samples[0].value <= size.samples[0].value
