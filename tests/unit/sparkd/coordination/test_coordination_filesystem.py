"""Tests specific to the FILESYSTEM engine: the journal, full disks and broken locks."""

from __future__ import annotations

import asyncio
import errno
import itertools
import json
import os
import shutil
import subprocess
import sys
import threading
import time
from pathlib import Path
from typing import Any

import pytest
from support.daemons import stored_records
from support.daemons.async_polling import until
from support.daemons.coordination_suite import Master, contents, refuses

from sparkd.coordination import files, inspect
from sparkd.coordination.api import NotLeader, StoreUnavailable
from sparkd.coordination.batch import RecordIndex
from sparkd.coordination.counter import Counter
from sparkd.coordination.filesystem import directory
from sparkd.coordination.filesystem import engine as filesystem
from sparkd.coordination.filesystem.directory import RecoveryDirectory
from sparkd.coordination.filesystem.engine import FilesystemEngine
from sparkd.coordination.none import NoneEngine
from sparkd.core.effects import Write
from sparkd.settings import RecoverySettings


async def join(path: Path, name: str) -> Master:
    master = Master(name)
    master.engine = FilesystemEngine(RecoverySettings(mode="FILESYSTEM", directory=path), master.clock)
    await master.engine.start(master.address, master)
    return master


async def lead(path: Path, name: str = "a") -> Master:
    master = await join(path, name)
    await master.wait_for("elected")
    await master.engine.load()
    return master


def journals(path: Path) -> list[str]:
    return [entry.name for entry in directory.list_journals(path)]


async def test_records_from_an_earlier_version_are_readable(tmp_path: Path) -> None:
    shutil.copytree(stored_records.STORED / "directory", tmp_path / "recovery")
    master = await join(tmp_path / "recovery", "a")
    await master.wait_for("elected")
    stored_records.check((await master.engine.load()).records)


async def test_a_full_disk_fails_commits_but_keeps_the_leader(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    a = await lead(tmp_path)
    await a.store("r1", ("driver", "d", {"n": 1}))
    real = os.write

    def half(handle: int, data: Any) -> int:
        real(handle, bytes(data[: len(data) // 2]))
        raise OSError(errno.ENOSPC, "No space left on device")

    monkeypatch.setattr("sparkd.coordination.filesystem.directory.os.write", half)
    assert "No space left" in await refuses(a.engine.commit([Write("driver", "d", {"n": 2})], "r2"), StoreUnavailable)
    assert "No space left" in await refuses(a.engine.commit([Write("driver", "d", {"n": 3})], "r3"), StoreUnavailable)
    monkeypatch.setattr("sparkd.coordination.filesystem.directory.os.write", real)
    await a.store("r4", ("driver", "e", {"n": 4}))
    assert contents(await a.engine.load()) == [("driver", "d", {"n": 1}), ("driver", "e", {"n": 4})]
    assert a.names() == ["elected"]
    await a.engine.close()
    b = await lead(tmp_path, "b")
    loaded = await b.engine.load()
    assert contents(loaded) == [("driver", "d", {"n": 1}), ("driver", "e", {"n": 4})]
    assert loaded.set_aside == (), "the partial write must be rolled back"
    await b.engine.close()


@pytest.mark.skipif(os.geteuid() == 0, reason="not applicable: root ignores file permissions")
async def test_an_unwritable_directory_is_named_in_the_error(tmp_path: Path) -> None:
    tmp_path.chmod(0o500)
    a = await join(tmp_path / "recovery", "a")
    assert str(tmp_path) in str(await a.wait_for("misconfigured"))


async def test_a_path_that_is_a_file_is_named_in_the_error(tmp_path: Path) -> None:
    (tmp_path / "file").write_text("")
    a = await join(tmp_path / "file", "a")
    message = str(await a.wait_for("misconfigured"))
    assert str(tmp_path / "file") in message
    assert "spark.deploy.recoveryDirectory" in message
    await a.engine.close()


async def test_a_checkpoint_writes_record_files_and_deletes_old_journals(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(directory, "CHECKPOINT_BYTES", 1000)
    a = await lead(tmp_path)
    for number in range(30):
        await a.store(f"r{number}", ("driver", f"d{number % 7}", {"n": number, "text": "x" * 200}), ("driver", "gone", {}))
    await a.store("last", ("driver", "gone", None))
    assert journals(tmp_path)
    await until(lambda: not journals(tmp_path)[1:], "old journals are deleted")
    assert (tmp_path / "records" / "driver" / "d0").exists()
    expected = [("driver", f"d{n}", {"n": 28 + n if n < 2 else 21 + n, "text": "x" * 200}) for n in range(7)]
    assert sorted(contents(await a.engine.load()), key=lambda item: item[1]) == expected
    await a.engine.close()
    b = await lead(tmp_path, "b")
    assert sorted(contents(await b.engine.load()), key=lambda item: item[1]) == expected
    await b.engine.close()


async def test_a_slow_checkpoint_does_not_block_commits(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(directory, "CHECKPOINT_BYTES", 1000)
    replace = files.replace_atomically
    writing, go_on = threading.Event(), threading.Event()

    def slow(*arguments: Any, **named: Any) -> None:
        if "records" in str(arguments[0]):
            writing.set()
            go_on.wait(60)
            go_on.set()
        replace(*arguments, **named)

    monkeypatch.setattr(files, "replace_atomically", slow)
    a = await lead(tmp_path)
    for number in range(100):
        await a.store(f"r{number}", ("driver", f"d{number}", {"text": "x" * 200}))
    assert await asyncio.to_thread(writing.wait, 60)
    await a.store("now", ("driver", "now", {}))
    assert not go_on.is_set(), "a commit waited for the checkpoint"
    go_on.set()
    await a.engine.close()
    b = await lead(tmp_path, "b")
    assert len((await b.engine.load()).records) == 101
    await b.engine.close()


async def test_a_damaged_journal_is_kept_and_reported(tmp_path: Path) -> None:
    a = await lead(tmp_path)
    await a.store("r1", ("driver", "d", {"n": 1}))
    await a.store("r2", ("driver", "d", {"n": 2}))
    await a.engine.close()
    [name] = journals(tmp_path)
    raw = (tmp_path / name).read_bytes()[:-10]
    (tmp_path / name).write_bytes(raw)
    b = await join(tmp_path, "b")
    await b.wait_for("elected")
    loaded = await b.engine.load()
    assert contents(loaded) == [("driver", "d", {"n": 1})]
    [aside] = loaded.set_aside
    assert (aside.kind, aside.id) == ("journal", name)
    await b.store("r3", ("driver", "e", {"n": 3}))
    await until(Path(aside.where).exists, "the journal is quarantined")
    assert Path(aside.where).read_bytes() == raw
    await b.engine.close()


async def test_a_directory_among_the_record_files_is_quarantined(tmp_path: Path) -> None:
    a = await lead(tmp_path)
    await a.store("r1", ("driver", "d", {"n": 1}))
    await a.engine.close()
    (tmp_path / "records" / "driver" / "odd" / "inside").mkdir(parents=True)
    b = await join(tmp_path, "b")
    await b.wait_for("elected")
    loaded = await b.engine.load()
    assert contents(loaded) == [("driver", "d", {"n": 1})]
    [aside] = loaded.set_aside
    assert (aside.id, aside.why) == ("odd", "expected a file, but found a directory")
    assert (Path(aside.where) / "inside").is_dir()
    assert (await b.engine.load()).set_aside[0].where == aside.where
    await b.engine.close()


async def test_a_changed_epoch_deposes_the_lock_holder(tmp_path: Path) -> None:
    """If locks are broken, another master can increment the epoch. The leader must then stop writing and report the cause."""
    a = await lead(tmp_path)
    await a.store("r1", ("driver", "d", {"n": 1}))
    number = a.last("elected").number
    (tmp_path / "epoch").write_text(json.dumps({"number": number + 1}))
    await refuses(a.engine.commit([Write("driver", "d", {"n": 2})], "r2"), NotLeader)
    assert a.names() == ["elected", "deposed", "misconfigured"]
    assert "locking failed" in str(a.last("misconfigured"))
    await a.engine.close()


async def test_deleting_the_lock_file_deposes_the_leader(tmp_path: Path) -> None:
    a = await lead(tmp_path)
    (tmp_path / "lock").unlink()
    await a.wait_for("misconfigured")
    assert a.names() == ["elected", "deposed", "misconfigured"]
    await a.engine.close()


def leader_file(path: Path, beat: int, boot: str = "another-boot") -> None:
    fields = {"host": "other", "port": 7077, "web_ui": "", "rest": "", "owner": f"{boot} 1 2", "beat": beat}
    files.replace_atomically(path / "leader", json.dumps(fields).encode(), durable=False)  # Replace it atomically, as a leader does.


async def test_an_active_leader_on_another_host_is_detected_despite_the_lock(tmp_path: Path) -> None:
    leader_file(tmp_path, 1)

    async def keep_leading() -> None:
        for beat in itertools.count(2):
            leader_file(tmp_path, beat)
            await asyncio.sleep(0.1)

    other = asyncio.create_task(keep_leading())
    a = await join(tmp_path, "a")
    error = await a.wait_for("misconfigured")
    other.cancel()
    assert "spark://other:7077 is still the leader" in str(error)
    assert a.names() == ["misconfigured"]
    await a.engine.close()


async def test_a_master_takes_over_from_a_recently_dead_host(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(filesystem, "BEAT_S", 0.2)
    leader_file(tmp_path, 1)
    a = await lead(tmp_path)
    assert a.names() == ["elected"]
    await a.engine.close()
    assert not (tmp_path / "leader").exists(), "a leader that stops must delete the leader file"


async def wait_for_heartbeats(path: Path) -> None:
    """Wait for enough heartbeats that a standby has read the leader file and the leader has checked for a successor."""

    def beats() -> int:
        found = filesystem.read_leader_file(path)
        assert found is not None, "the leader released the lock"
        return found[2]

    first = beats()
    await until(lambda: beats() >= first + 4, "the leader rewrites the leader file")


async def test_a_stale_leader_hands_over_only_to_a_current_standby(tmp_path: Path) -> None:
    a = await lead(tmp_path)
    b = await join(tmp_path, "b")
    a.engine.set_stale(True)
    b.engine.set_stale(True)
    await wait_for_heartbeats(tmp_path)
    assert (a.names(), b.names()) == (["elected"], [])

    current = await join(tmp_path, "current")
    await current.wait_for("elected")
    await wait_for_heartbeats(tmp_path)
    assert current.names() == ["elected"]
    for master in (a, b, current):
        await master.engine.close()


async def test_a_stale_leader_returns_once_if_its_successor_has_stopped(tmp_path: Path) -> None:
    a = await lead(tmp_path)
    (tmp_path / "successor").touch()
    a.engine.set_stale(True)
    await a.wait_for("elected", times=2)
    await wait_for_heartbeats(tmp_path)
    assert a.names() == ["elected", "deposed", "elected"]
    await a.engine.close()


CHILD = """
import asyncio, sys
from pathlib import Path
from sparkd.coordination.api import MasterAddress
from sparkd.coordination.filesystem.engine import FilesystemEngine
from sparkd.core.effects import Write
from sparkd.settings import RecoverySettings

class Listener:
    elected = None
    def __getattr__(self, name):
        return lambda *a: name == "on_elected" and self.elected.set()

async def main():
    Listener.elected = asyncio.Event()
    engine = FilesystemEngine(RecoverySettings(mode="FILESYSTEM", directory=Path(sys.argv[1])))
    await engine.start(MasterAddress("child", 7077), Listener())
    await Listener.elected.wait()
    await engine.load()
    await engine.commit([Write("driver", "d", {"n": 1})], "r1")
    print("stored", flush=True)
    await asyncio.sleep(60)

asyncio.run(main())
"""


async def test_a_standby_takes_over_from_a_killed_leader(tmp_path: Path) -> None:
    child = subprocess.Popen([sys.executable, "-c", CHILD, str(tmp_path)], stdout=subprocess.PIPE, text=True)
    try:
        assert child.stdout is not None
        assert await asyncio.to_thread(child.stdout.readline) == "stored\n"
        b = await join(tmp_path, "b")
        await until(
            lambda: any(what == "leader" and value and value.host == "child" for what, value in b.events), "b sees the child as leader"
        )
        assert b.names() == []
        child.kill()
        await b.wait_for("elected")
        assert contents(await b.engine.load()) == [("driver", "d", {"n": 1})]
        await b.engine.close()
    finally:
        child.kill()
        child.wait()
        if child.stdout is not None:
            child.stdout.close()


async def test_a_hung_file_system_suspends_and_resumes(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    real = Counter.is_still_leader
    hung = [False]

    def still(counter: Counter, epoch: Any) -> bool:
        while hung[0]:
            time.sleep(0.02)
        return real(counter, epoch)

    monkeypatch.setattr(Counter, "is_still_leader", still)
    a = await lead(tmp_path)
    hung[0] = True
    await a.wait_for("suspended")
    assert a.engine.lease_left_s() <= 0
    hung[0] = False
    await a.wait_for("resumed")
    await a.store("r", ("driver", "d", {}))
    await a.engine.close()
    assert a.names()[-1] == "deposed"
    assert a.count("elected") == 1


async def test_mode_none_allows_one_leader_per_state_directory(tmp_path: Path) -> None:
    a, b = Master("a"), Master("b")
    for master in (a, b):
        master.engine = NoneEngine(RecoverySettings(mode="NONE", state_dir=tmp_path))
        await master.engine.start(master.address, master)
        await a.wait_for("elected")
    await asyncio.sleep(0.2)  # Give b time to try the lock.
    assert [a.names(), b.names()] == [["elected"], []]
    await a.engine.close()
    second = await b.wait_for("elected")
    assert second.number == a.last("elected").number + 1
    assert second.cluster_id == a.last("elected").cluster_id
    await b.engine.close()


def test_the_counter_continues_above_the_epoch_floor(tmp_path: Path) -> None:
    from sparkd.coordination.epoch import ClusterIdRecord

    counter = Counter(tmp_path)
    assert counter.lock.try_acquire_lock()
    counter.write_cluster_id_record(ClusterIdRecord("carried", 1000))
    assert counter.increment_epoch().number == 1001
    assert counter.increment_epoch().number == 1002
    assert not Counter(tmp_path).lock.try_acquire_lock()
    counter.lock.release_lock()
    assert Counter(tmp_path).lock.try_acquire_lock()


def test_inspect_reads_the_store_without_changing_it(tmp_path: Path) -> None:
    store = RecoveryDirectory(tmp_path, 1)
    store.load_records()
    known = RecordIndex()
    store.append_to_journal(
        known.encode_writes([Write("driver", "d", {"name": "x", "environment": {"A": "b"}}), Write("worker", "w", {"state": "ALIVE"})]), "r"
    )
    state = inspect.read_store_state(RecoverySettings(mode="FILESYSTEM", directory=tmp_path))
    assert [(row["kind"], row["id"]) for row in state["records"]] == [("driver", "d"), ("worker", "w")]
    shown = inspect.format_store_state(state)
    assert "state=ALIVE" in shown
    assert "b" not in str(state["records"][0]["record"]["environment"].values()).replace(inspect.HIDDEN, "").replace("dict_values", "")
    (tmp_path / "records" / "driver").mkdir()
    (tmp_path / "records" / "driver" / "bad").write_bytes(b"?")
    state = inspect.read_store_state(RecoverySettings(mode="FILESYSTEM", directory=tmp_path))
    assert [item["id"] for item in state["unreadable"]] == ["bad"]
    assert (tmp_path / "records" / "driver" / "bad").exists(), "inspect must not quarantine records"
    store.close_journal()


async def test_a_standby_starts_no_new_cluster_in_an_empty_mount_point(tmp_path: Path) -> None:
    shared, hidden = tmp_path / "shared", tmp_path / "hidden"
    await (await lead(shared)).engine.close()
    engine = FilesystemEngine(RecoverySettings(mode="FILESYSTEM", directory=shared))
    engine._me = Master("c").address
    holder = files.Lock(shared / "lock")
    assert holder.try_acquire_lock() and engine._try_to_become_leader() is None
    holder.release_lock()
    shared.rename(hidden)
    shared.mkdir()
    with pytest.raises(OSError, match="mount the recovery directory"):
        engine._try_to_become_leader()
    shared.rmdir()  # This fails if the engine has written a file.
    hidden.rename(shared)
    assert engine._try_to_become_leader() is not None
    engine.counter.lock.release_lock()
