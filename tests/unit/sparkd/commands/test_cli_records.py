"""Tests `sparkd records` with a recovery directory: export, import, and that a rejected import changes nothing."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

from sparkd import cli
from sparkd.coordination import backup, records
from sparkd.coordination.batch import RecordIndex
from sparkd.coordination.counter import Counter
from sparkd.coordination.filesystem.directory import RecoveryDirectory
from sparkd.core.effects import Write
from sparkd.core.values import Record

Captured = pytest.CaptureFixture[str]


class Store:
    """A recovery directory, written as a master writes it."""

    def __init__(self, path: Path) -> None:
        self.path = path / "recovery"
        self.options = ["--properties-file", str(path / "defaults")]
        path.mkdir(exist_ok=True)
        (path / "defaults").write_text(
            f"spark.deploy.recoveryMode FILESYSTEM\nspark.deploy.recoveryDirectory {self.path}\nspark.sparkd.stateDir {path / 'state'}\n"
        )

    def hold(self, *others: Write, **drivers: str) -> str:
        """Run one leader term that stores `others` and drivers with the given states, and return the cluster id."""
        counter = Counter(self.path)
        counter.create_directory()
        assert counter.lock.try_acquire_lock()
        epoch = counter.increment_epoch()
        directory = RecoveryDirectory(self.path, epoch.number)
        directory.load_records()
        known = RecordIndex()
        directory.append_to_journal(
            known.encode_writes([*others, *(Write("driver", name, {"state": state}) for name, state in drivers.items())]), "r"
        )
        directory.close_journal()
        counter.lock.release_lock()
        return epoch.cluster_id

    def records(self) -> dict[str, Record]:
        found = RecoveryDirectory(self.path, 99).load_records().records
        return {one.id: one.record for one in found}

    def run(self, what: str, file: Path, *more: str) -> int:
        return cli.run(["records", what, str(file), *more, *self.options])


def test_export_and_import_round_trip(tmp_path: Path, capsys: Captured) -> None:
    old, new, file = Store(tmp_path / "old"), Store(tmp_path / "new"), tmp_path / "backup.json"
    cluster_id = old.hold(waits="SUBMITTED", runs="RUNNING", done="FINISHED")
    assert old.run("export", file) == 0
    assert file.stat().st_mode & 0o777 == 0o600
    assert old.run("export", file) == 1
    assert "already exists" in capsys.readouterr().err
    assert cli.run(["records", "show", str(file)]) == 0
    shown = capsys.readouterr().out
    assert cluster_id in shown
    assert "1 FINISHED, 1 RUNNING, 1 SUBMITTED" in shown
    assert new.run("import", file, "--check") == 0
    assert "would replace: an empty state store" in capsys.readouterr().out
    assert not new.path.exists()
    assert new.run("import", file) == 0
    found = new.records()
    assert [found[name]["state"] for name in ("waits", "runs", "done")] == ["UNKNOWN", "UNKNOWN", "FINISHED"]
    counter = Counter(new.path)
    assert counter.lock.try_acquire_lock()
    epoch = counter.increment_epoch()
    counter.lock.release_lock()
    assert epoch.cluster_id == cluster_id
    assert epoch.number > 1 << 32


def test_untouched_keeps_queued_drivers_queued(tmp_path: Path) -> None:
    old, new, file = Store(tmp_path / "old"), Store(tmp_path / "new"), tmp_path / "backup.json"
    old.hold(waits="SUBMITTED")
    assert old.run("export", file) == 0
    assert new.run("import", file, "--untouched") == 0
    assert new.records() == {"waits": {"state": "SUBMITTED"}}


def test_only_the_named_applications_do_not_block_the_check() -> None:
    application = records.encode("application", "app", 1, {"state": "RUNNING", "description": {"name": "Connect"}})
    store = backup.Backup("new", 1, 0, False, "FILESYSTEM", {("application", "app"): application})
    assert backup.find_restore_blockers(store, "old", ["other"]) == ["app"]
    assert backup.find_restore_blockers(store, "old", ["Connect"]) == []


@pytest.mark.parametrize(("state", "options"), [("RUNNING", ["--check"]), ("FINISHED", [])], ids=["plan", "import"])
def test_an_ignored_application_does_not_put_a_cluster_in_service(tmp_path: Path, capsys: Captured, state: str, options: list[str]) -> None:
    """A rollback starts from an empty store with the same cluster id, in which the workers and the Connect servers have registered."""
    store, file = Store(tmp_path), tmp_path / "backup.json"
    server = Write("application", "app", {"state": state, "description": {"name": "Connect"}})
    store.hold(server, Write("worker", "worker", {"state": "ALIVE"}))
    assert store.run("export", file) == 0
    assert store.run("import", file, *options, "--ignore-application=other") == 1
    capsys.readouterr()
    assert store.run("import", file, *options, "--json", "--ignore-application=Connect") == 0
    assert json.loads(capsys.readouterr().out)["ignored"] == ["Connect"]


def test_import_does_not_overwrite_an_active_cluster(tmp_path: Path, capsys: Captured) -> None:
    """A cluster without unfinished work is overwritten, and its records are saved to a file first."""
    old, file = Store(tmp_path / "old"), tmp_path / "backup.json"
    old.hold(done="FINISHED")
    assert old.run("export", file) == 0
    alive, wrong = Store(tmp_path / "alive"), Store(tmp_path / "wrong")
    alive.hold(theirs="SUBMITTED")
    assert alive.run("import", file) == 1
    assert "active cluster" in (output := capsys.readouterr().err)
    assert "theirs" in output
    assert alive.records() == {"theirs": {"state": "SUBMITTED"}}
    wrong.hold(past="KILLED")
    assert wrong.run("import", file) == 0
    assert {name for name in wrong.records() if name != "counters"} == {"done"}
    (kept,) = (tmp_path / "wrong" / "state").glob("replaced-*.json")
    assert "past" in kept.read_text()
    held = Counter(wrong.path)
    assert held.lock.try_acquire_lock()
    assert wrong.run("import", file) == 1
    assert "stop all masters first" in capsys.readouterr().err
    assert wrong.run("import", file, "--check") == 0, "--check is allowed while a leader is active"
    assert "stop all masters before the import" in capsys.readouterr().out
    held.lock.release_lock()


@pytest.mark.parametrize(
    ("broken", "reported"),
    [
        (lambda raw: raw[: len(raw) // 2], "not valid JSON"),
        (lambda raw: b"", "not valid JSON"),
        (lambda raw: b"[1]", "not a backup of sparkd records"),
        (lambda raw: raw.replace(b'"format": 1', b'"format": 2', 1), "format 2"),
        (lambda raw: raw.replace(b"FINISHED", b"FAILED"), "checksum"),
        (lambda raw: raw.replace(b'"number": 1', b'"number": 9', 1), "checksum"),
        (lambda raw: b" " * (backup.LIMIT + 1), "larger than the backup size limit"),
    ],
)
def test_corrupt_backup_is_rejected(tmp_path: Path, capsys: Captured, broken: object, reported: str) -> None:
    store, file = Store(tmp_path / "store"), tmp_path / "backup.json"
    store.hold(done="FINISHED")
    assert store.run("export", file) == 0
    file.write_bytes(broken(file.read_bytes()))  # type: ignore[operator]
    assert store.run("import", file) == 1
    output = capsys.readouterr().err
    assert reported in output
    assert "Nothing was changed" in output
    assert store.records() == {"done": {"state": "FINISHED"}}


def test_export_fails_for_an_empty_store_or_invalid_options(tmp_path: Path, capsys: Captured) -> None:
    store = Store(tmp_path / "store")
    assert store.run("export", tmp_path / "backup.json") == 1
    assert "no cluster" in capsys.readouterr().err
    assert not (tmp_path / "backup.json").exists()
    (tmp_path / "none").write_text(f"spark.sparkd.stateDir {tmp_path}\n")
    assert cli.run(["records", "export", str(tmp_path / "x"), "--properties-file", str(tmp_path / "none")]) == 2
    assert "ZOOKEEPER and FILESYSTEM" in capsys.readouterr().err
    assert store.run("export", tmp_path / "x", "--check") == 2


def test_epoch_floor_rejects_an_implausible_clock(tmp_path: Path) -> None:
    """The floor exceeds every epoch that could have started since the backup, and it has an upper limit."""
    made = backup.Backup("c", 5, 10_000, led=False, mode="ZOOKEEPER", raws={})
    assert backup.min_epoch_after_restore(made, 9_000) > 5
    assert backup.min_epoch_after_restore(made, 12_000) >= 5 + 2 * backup.EPOCH_GROWTH_PER_S
    with pytest.raises(backup.BadBackup, match="clock"):
        backup.min_epoch_after_restore(made, 10**14)
    assert json.loads(backup.encode(made))["cluster_id"] == "c"


def test_an_export_to_a_directory_is_private_and_can_be_imported(tmp_path: Path) -> None:
    old = Store(tmp_path / "old")
    directory = tmp_path / "daily"
    assert old.run("export", directory, "--keep", "14") == 1, "an empty store has no backup"
    old.hold(waits="SUBMITTED")
    assert old.run("export", Path("-"), "--keep", "14") == 2
    assert old.run("export", directory, "--keep", "14") == 0
    (file,) = directory.glob("*.json")
    assert [path.stat().st_mode & 0o777 for path in (directory, file)] == [0o700, 0o600]
    new = Store(tmp_path / "new")
    assert new.run("import", file) == 0
    assert new.records()["waits"]["state"] == "UNKNOWN"
