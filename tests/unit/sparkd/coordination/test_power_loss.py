"""Acknowledged data survives a power loss, which keeps only the file contents and directory entries that were synced."""

import hashlib
import os
from pathlib import Path

import pytest
from support.daemons.coordination_suite import contents
from support.daemons.filled_journal import filled
from support.daemons.leading_engine import DRIVER, leading

from sparkd.coordination.filesystem.directory import RecoveryDirectory
from sparkd.coordination.filesystem.engine import FilesystemEngine
from sparkd.core.effects import Write
from sparkd.core.values import Epoch
from sparkd.processes.files import Layout, State, load_state, save_state
from sparkd.processes.journal import replay_journal
from sparkd.settings import RecoverySettings, UploadSettings
from sparkd.uploads.store import Store


@pytest.fixture
def after_power_loss(monkeypatch, tmp_path_factory):
    """A function that returns a copy of a directory with only its synced contents."""
    synced, handles = {}, []

    def sync(handle):
        handles.append(os.dup(handle))  # The inode number of an open file is not reused.
        path = Path(f"/proc/self/fd/{handle}")
        synced[path.stat().st_ino] = {entry.name: entry.inode() for entry in os.scandir(path)} if path.is_dir() else path.read_bytes()

    def restore(inode, target):
        content = synced.get(inode)
        if isinstance(content, bytes):
            target.write_bytes(content)
        elif content is not None:
            target.mkdir(exist_ok=True)
            for name, child in content.items():
                restore(child, target / name)
        return target

    monkeypatch.setattr(os, "fsync", sync)
    monkeypatch.setattr(os, "fdatasync", sync)
    yield lambda directory: restore(directory.stat().st_ino, tmp_path_factory.mktemp("rebooted"))
    for handle in handles:
        os.close(handle)


async def test_recovery_directory_keeps_its_records_and_its_epoch(tmp_path, after_power_loss):
    async with leading(FilesystemEngine(RecoverySettings("FILESYSTEM", directory=tmp_path), lambda: 0.0)) as first:
        await first.store("r1", DRIVER)
        rebooted, epoch = after_power_loss(tmp_path), first.last("elected")
    async with leading(FilesystemEngine(RecoverySettings("FILESYSTEM", directory=rebooted), lambda: 0.0)) as second:
        assert contents(await second.engine.load()) == [DRIVER]
        assert second.last("elected") == Epoch(epoch.cluster_id, epoch.number + 1)


def test_checkpoint_keeps_the_records_of_the_journal_that_it_deletes(tmp_path, after_power_loss):
    store, later = RecoveryDirectory(tmp_path, 1), ("driver", "later", {})
    store.load_records()
    store.append_to_journal(store.known.encode_writes([Write(*DRIVER)]), "r1")
    store.begin_checkpoint()
    store.write_checkpoint()
    store.append_to_journal(store.known.encode_writes([Write(*later)]), "r2")  # Creating the next journal makes the deletion durable.
    store.close_journal()
    assert contents(RecoveryDirectory(after_power_loss(tmp_path), 2).load_records()) == [DRIVER, later]


async def test_worker_journal_keeps_its_entries_also_after_a_rewrite(tmp_path, after_power_loss):
    journal = await filled(tmp_path / "journal", 2)
    assert list(replay_journal((after_power_loss(tmp_path) / "journal").read_bytes())[0].entries) == [1, 2]
    os.truncate(journal.path, 0)
    journal.path.unlink()
    await journal.rewrite_if_missing()
    await journal.close()
    assert list(replay_journal((after_power_loss(tmp_path) / "journal").read_bytes())[0].entries) == [1, 2]


def test_worker_keeps_its_id_and_epoch(tmp_path, after_power_loss):
    state = State("w1", Epoch("c1", 7))
    save_state(Layout(tmp_path, tmp_path), state)
    assert load_state(Layout(tmp_path, after_power_loss(tmp_path))) == state


def test_master_keeps_an_uploaded_file(tmp_path, after_power_loss):
    digest = hashlib.sha256(b"data").hexdigest()
    incoming = Store(tmp_path, UploadSettings(10, 10, 0)).begin_upload(digest, 4)
    incoming.write_chunk(b"data")
    incoming.verify_and_commit()
    assert (after_power_loss(tmp_path) / digest).read_bytes() == b"data"
