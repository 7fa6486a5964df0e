"""Run the common engine test suite against the in-memory, FILESYSTEM and NONE engines."""

from __future__ import annotations

import asyncio
from collections.abc import Iterator
from pathlib import Path

import pytest
from support.daemons.coordination_suite import *  # noqa: F403
from support.daemons.coordination_suite import EngineHarness, Master
from support.memory_engine import MemoryEngine, MemoryEnsemble

from sparkd.coordination import records
from sparkd.coordination.api import Engine
from sparkd.coordination.filesystem.engine import FilesystemEngine
from sparkd.coordination.none import NoneEngine
from sparkd.settings import RecoverySettings


class MemoryHarness(EngineHarness):
    def __init__(self) -> None:
        super().__init__()
        self.ensemble = MemoryEnsemble(session_s=self.session_s)

    def make(self, master: Master) -> Engine:
        return MemoryEngine(self.ensemble, clock=master.clock)

    def engine(self, master: Master) -> MemoryEngine:
        assert isinstance(master.engine, MemoryEngine)
        return master.engine

    async def expire(self, master: Master) -> None:
        self.ensemble.expire(self.engine(master))

    async def drop_connection(self, master: Master) -> None:
        self.ensemble.suspend(self.engine(master))
        asyncio.get_running_loop().call_later(0.02, self.ensemble.resume, self.engine(master))

    async def cut(self, master: Master) -> None:
        self.ensemble.suspend(self.engine(master))

    async def reconnect(self, master: Master) -> None:
        self.ensemble.resume(self.engine(master))

    async def delete_latch(self, master: Master) -> None:
        self.ensemble.delete_latch(self.engine(master))

    def lose_reply(self, master: Master) -> None:
        self.ensemble.lose_reply(self.engine(master))

    def lose_request(self, master: Master) -> None:
        self.ensemble.lose_request(self.engine(master))

    async def raw(self, kind: str, name: str) -> bytes | None:
        return self.ensemble.records.get((kind, name))

    async def corrupt(self, kind: str, name: str, raw: bytes) -> None:
        self.ensemble.records[(kind, name)] = raw

    async def set_aside(self) -> list[bytes]:
        return list(self.ensemble.set_aside.values())


class DirectoryHarness(EngineHarness):
    sessions = False

    def __init__(self, path: Path) -> None:
        super().__init__()
        self.path = path

    def make(self, master: Master) -> Engine:
        return FilesystemEngine(RecoverySettings(mode="FILESYSTEM", directory=self.path), master.clock)

    async def raw(self, kind: str, name: str) -> bytes | None:
        from sparkd.coordination.filesystem.directory import RecoveryDirectory

        # Force the checkpoint that a long-running leader would have done.
        directory = RecoveryDirectory(self.path, 10**6)
        directory.load_records()
        directory.begin_checkpoint()
        directory.write_checkpoint()
        file = self.path / "records" / kind / name
        return file.read_bytes() if file.exists() else None

    async def corrupt(self, kind: str, name: str, raw: bytes) -> None:
        (self.path / "records" / kind / name).write_bytes(raw)

    async def set_aside(self) -> list[bytes]:
        return [path.read_bytes() for path in (self.path / "set-aside").iterdir()]


class NoRecoveryHarness(DirectoryHarness):
    durable = False

    def make(self, master: Master) -> Engine:
        return NoneEngine(RecoverySettings(mode="NONE", state_dir=self.path))


@pytest.fixture(params=["memory", "filesystem", "none"])
def harness(request: pytest.FixtureRequest, tmp_path: Path) -> Iterator[EngineHarness]:
    match request.param:
        case "memory":
            yield MemoryHarness()
        case "filesystem":
            yield DirectoryHarness(tmp_path / "recovery")
        case _:
            yield NoRecoveryHarness(tmp_path / "state")


def test_the_ids_that_the_suite_corrupts_are_not_escaped() -> None:
    assert records.record_id_to_node_name("cut") == "cut"
