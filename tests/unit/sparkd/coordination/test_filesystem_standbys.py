"""In recovery mode FILESYSTEM, each master lists the running standbys."""

from __future__ import annotations

from pathlib import Path

from async_polling import until
from coordination_suite import Master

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
    standby.update(STANDBY, is_standby=True)
    leader.update(LEADER, is_standby=False)
    assert leader.running == []
    now_s += 1
    standby.update(STANDBY, is_standby=True)
    leader.update(LEADER, is_standby=False)
    assert leader.running == [STANDBY] and leader.running[0].features == ("schedules",)
    now_s += LISTED_S
    leader.update(LEADER, is_standby=False)
    assert leader.running == []


def test_invalid_files_and_an_unusable_directory_are_ignored(tmp_path: Path) -> None:
    leader = Standbys(tmp_path, lambda: 1.0)
    for content in (b"", b"[]", b"\xff", b'{"host": 1, "port": 1, "web_ui": "", "rest": "", "features": []}'):
        (tmp_path / "other").write_bytes(content)
        leader.update(LEADER, is_standby=False)
        assert leader.running == []
    Standbys(tmp_path / "other", lambda: 1.0).update(STANDBY, is_standby=True)
