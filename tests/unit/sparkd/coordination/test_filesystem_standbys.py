"""In recovery mode FILESYSTEM, each master lists the running standbys."""

from __future__ import annotations

import asyncio
import json
import os
import threading
from itertools import count
from pathlib import Path

import pytest
from support.daemons.async_polling import until
from support.daemons.coordination_suite import Master
from support.polling import DEADLINE_S

from sparkd.coordination.api import MasterAddress
from sparkd.coordination.filesystem.engine import FilesystemEngine
from sparkd.coordination.filesystem.standbys import LISTED_S, Standbys
from sparkd.settings import RecoverySettings

LEADER, STANDBY = MasterAddress("a", 7077), MasterAddress("b", 7077, "http://b:8080", "http://b:6066", features=("schedules",))


async def test_all_masters_list_each_other_with_the_leader_first(tmp_path: Path) -> None:
    masters = [Master(name) for name in "cab"]
    try:
        for master in masters:
            master.engine = FilesystemEngine(RecoverySettings(mode="FILESYSTEM", directory=tmp_path), master.clock)
            await master.engine.start(master.address, master)
            await master.follows(masters[0].address)
        await until(lambda: all(len(master.engine.masters()) == 3 for master in masters))
        assert [master.engine.masters()[0] for master in masters] == [masters[0].address] * 3
        masters[1].engine.set_withdrawn(True)
        await until(lambda: masters[0].engine.masters() == (masters[0].address, masters[2].address))
    finally:
        for master in masters:
            await master.engine.close()


def test_a_standby_is_listed_only_while_its_file_changes(tmp_path: Path) -> None:
    now_s = 100.0
    leader, standby = Standbys(tmp_path, lambda: now_s), Standbys(tmp_path, lambda: now_s)
    standby.sync_address_files(STANDBY, is_standby=True)
    leader.sync_address_files(LEADER, is_standby=False)
    assert leader.running_standbys == []
    now_s += 1
    standby.sync_address_files(STANDBY, is_standby=True)
    leader.sync_address_files(LEADER, is_standby=False)
    assert leader.running_standbys == [STANDBY] and leader.running_standbys[0].features == ("schedules",)
    now_s += LISTED_S
    leader.sync_address_files(LEADER, is_standby=False)
    assert leader.running_standbys == []


def test_invalid_files_and_an_unusable_directory_are_ignored(tmp_path: Path) -> None:
    leader = Standbys(tmp_path, lambda: 1.0)
    for content in (b"", b"[]", b"\xff", b'{"host": 1, "port": 1, "web_ui": "", "rest": "", "features": []}'):
        (tmp_path / "other").write_bytes(content)
        leader.sync_address_files(LEADER, is_standby=False)
        assert leader.running_standbys == []
    Standbys(tmp_path / "other", lambda: 1.0).sync_address_files(STANDBY, is_standby=True)


@pytest.mark.parametrize("damage", [{"host": "c"}, {"port": 1 << 20}, {"rest": "http://b:x"}, {"web_ui": "http://["}, {"features": "x"}])
def test_a_damaged_address_is_not_listed(tmp_path: Path, damage: dict[str, object]) -> None:
    leader = Standbys(tmp_path, lambda: 1.0)
    Standbys(tmp_path, lambda: 1.0).sync_address_files(STANDBY, is_standby=True)
    leader.sync_address_files(LEADER, is_standby=False)
    (path,) = tmp_path.iterdir()
    path.write_text(json.dumps(json.loads(path.read_text()) | damage))
    leader.sync_address_files(LEADER, is_standby=False)
    assert leader.running_standbys == []


def test_other_entries_do_not_hide_a_standby(tmp_path: Path) -> None:
    (tmp_path / "directory").mkdir()
    os.mkfifo(tmp_path / "pipe")
    leader, standby = Standbys(tmp_path, lambda: 1.0), Standbys(tmp_path, count().__next__)
    for _ in range(2):
        standby.sync_address_files(STANDBY, is_standby=True)
        leader.sync_address_files(LEADER, is_standby=False)
    assert leader.running_standbys == [STANDBY]


async def test_a_hung_update_delays_no_commit_and_no_election(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    hung, released = set(), threading.Event()

    def hang(_: Standbys, me: MasterAddress, is_standby: bool) -> None:
        hung.add(me)
        released.wait()

    monkeypatch.setattr(Standbys, "sync_address_files", hang)
    first, second = Master("a"), Master("b")
    try:
        for master in (first, second):
            master.engine = FilesystemEngine(RecoverySettings(mode="FILESYSTEM", directory=tmp_path), master.clock)
            await master.engine.start(master.address, master)
            await master.follows(first.address)
        await until(lambda: len(hung) == 2)
        await asyncio.wait_for(first.engine.load(), DEADLINE_S)
        await asyncio.wait_for(first.engine.commit([], "request"), DEADLINE_S)
        await first.engine.step_down()
        await second.follows(second.address)
    finally:
        released.set()
        for master in (first, second):
            await master.engine.close()
