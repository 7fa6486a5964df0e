"""The commands behind restore.yml: `sparkd records import` into a rebuilt cluster, and `sparkd reset-worker`."""

from __future__ import annotations

import json
from pathlib import Path
from typing import Any

import pytest

from sparkd import cli
from sparkd.config.loader import load_recovery_settings
from sparkd.coordination import backup, backup_io
from sparkd.coordination.batch import RecordIndex
from sparkd.coordination.counter import Counter
from sparkd.coordination.filesystem.directory import RecoveryDirectory
from sparkd.core.effects import Write
from sparkd.core.values import Epoch, Record
from sparkd.processes import drain_file, files
from sparkd.processes.control_dir import find_worker_directories

Captured = pytest.CaptureFixture[str]
IDLE_WORKER = Write("worker", "worker-1", {"state": "ALIVE"})
QUEUED_DRIVER = Write("driver", "driver-1", {"state": "SUBMITTED"})
COUNTERS = Write("meta", "counters", {"drivers": 2})


class Store:
    """A recovery directory and the configuration that points to it."""

    def __init__(self, path: Path, *writes: Write) -> None:
        path.mkdir()
        self.directory, self.properties, self.file = path / "recovery", path / "defaults", path / "backup.json"
        self.properties.write_text(
            f"spark.deploy.recoveryMode FILESYSTEM\nspark.deploy.recoveryDirectory {self.directory}\nspark.sparkd.stateDir {path}\n"
        )
        self.cluster_id = self.lead(*writes).cluster_id

    def lead(self, *writes: Write) -> Epoch:
        """Run one leader term that commits the writes, and return its epoch."""
        counter = Counter(self.directory)
        counter.create_directory()
        assert counter.lock.try_acquire_lock()
        epoch = counter.increment_epoch()
        directory = RecoveryDirectory(self.directory, epoch.number)
        directory.load_records()
        if writes:
            directory.append_to_journal(RecordIndex().encode_writes(writes), f"term-{epoch.number}")
        directory.close_journal()
        counter.lock.release_lock()
        return epoch

    def export(self) -> Path:
        assert cli.run(["records", "export", str(self.file), "--properties-file", str(self.properties)]) == 0
        return self.file

    def restore(self, file: Path, *options: str) -> int:
        return cli.run(["records", "import", str(file), *options, "--properties-file", str(self.properties)])

    def records(self) -> dict[str, Record]:
        found = backup_io.read_backup_from_store(load_recovery_settings(["--properties-file", str(self.properties)], {}))
        return {record.id: record.record for record in found.decoded_records()}


def test_idle_workers_of_a_rebuilt_cluster_do_not_block_the_import(tmp_path: Path) -> None:
    old, rebuilt = Store(tmp_path / "old", QUEUED_DRIVER), Store(tmp_path / "rebuilt", IDLE_WORKER)
    assert rebuilt.restore(old.export()) == 0
    assert rebuilt.records()["driver-1"]["state"] == "UNKNOWN"
    assert "worker-1" not in rebuilt.records()
    assert rebuilt.lead().cluster_id == old.cluster_id


@pytest.mark.parametrize(
    ("kind", "state"), [("driver", "SUBMITTED"), ("driver", "RUNNING"), ("driver", "UNKNOWN"), ("application", "WAITING")]
)
def test_unfinished_work_blocks_the_import(tmp_path: Path, capsys: Captured, kind: str, state: str) -> None:
    old = Store(tmp_path / "old", QUEUED_DRIVER)
    rebuilt = Store(tmp_path / "rebuilt", IDLE_WORKER, Write(kind, "work-1", {"state": state}))
    before = rebuilt.records()
    assert rebuilt.restore(old.export(), "--resume") == 1
    error = capsys.readouterr().err
    assert "work-1" in error and "sparkd kill" in error and "worker-1" not in error
    assert rebuilt.records() == before


def test_a_cluster_with_registered_workers_is_not_rolled_back_to_its_own_backup(tmp_path: Path, capsys: Captured) -> None:
    store = Store(tmp_path / "store", IDLE_WORKER, Write("driver", "driver-1", {"state": "FINISHED"}))
    assert store.restore(store.export(), "--resume") == 1
    assert "active cluster" in capsys.readouterr().err


def test_idle_workers_do_not_block_the_import_after_a_move_to_an_empty_store(tmp_path: Path) -> None:
    old, moved = Store(tmp_path / "old", QUEUED_DRIVER), Store(tmp_path / "moved", IDLE_WORKER)
    carry = ["epoch", "carry", "--cluster-id", old.cluster_id, "--above", "1", "--replace"]
    assert cli.run([*carry, "--properties-file", str(moved.properties)]) == 0
    assert moved.restore(old.export()) == 0


@pytest.mark.parametrize("options", [(), ("--untouched",)])
def test_resume_keeps_the_progress_since_the_first_import(tmp_path: Path, capsys: Captured, options: tuple[str, ...]) -> None:
    file, rebuilt = Store(tmp_path / "old", QUEUED_DRIVER, COUNTERS).export(), Store(tmp_path / "rebuilt")
    assert rebuilt.restore(file, "--resume", "--json", *options) == 0
    assert json.loads(capsys.readouterr().out)["already_restored"] is False
    rebuilt.lead(IDLE_WORKER, Write("driver", "driver-1", {"state": "FINISHED"}))
    before = rebuilt.records()
    assert rebuilt.restore(file, "--resume", "--json", *options) == 0
    assert json.loads(capsys.readouterr().out)["already_restored"] is True
    assert rebuilt.restore(file) == 1
    assert rebuilt.records() == before


def test_resume_does_not_accept_an_interrupted_import(tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: Captured) -> None:
    drivers = [Write("driver", f"driver-{number}", {"state": "SUBMITTED"}) for number in range(250)]
    old, moved = Store(tmp_path / "old", COUNTERS, *drivers), Store(tmp_path / "moved")
    carry = ["epoch", "carry", "--cluster-id", old.cluster_id, "--above", "1", "--replace"]
    assert cli.run([*carry, "--properties-file", str(moved.properties)]) == 0
    file, append = old.export(), RecoveryDirectory.append_to_journal

    def append_then_fail(*arguments: Any) -> None:
        append(*arguments)
        raise OSError("disk failure")

    with monkeypatch.context() as patch:
        patch.setattr(RecoveryDirectory, "append_to_journal", append_then_fail)
        assert moved.restore(file) == 1
    capsys.readouterr()
    moved.restore(file, "--resume")
    assert "already restored" not in capsys.readouterr().out


def test_untouched_is_rejected_if_the_store_has_a_later_epoch(tmp_path: Path, capsys: Captured) -> None:
    store = Store(tmp_path / "store", QUEUED_DRIVER)
    file = store.export()
    store.lead(Write("driver", "driver-1", {"state": "FINISHED"}))
    assert store.restore(file, "--untouched") == 2
    assert "restore_untouched" in capsys.readouterr().err
    assert store.records()["driver-1"]["state"] == "FINISHED"


def test_untouched_is_rejected_if_a_worker_has_a_later_epoch(tmp_path: Path) -> None:
    file, rebuilt = Store(tmp_path / "old", QUEUED_DRIVER).export(), Store(tmp_path / "rebuilt")
    assert rebuilt.restore(file, "--untouched", "--above", "2") == 2
    assert rebuilt.records() == {}
    assert rebuilt.restore(file, "--untouched", "--above", "1") == 0


def test_the_next_epoch_is_above_the_epochs_of_the_workers(tmp_path: Path) -> None:
    file, rebuilt = Store(tmp_path / "old").export(), Store(tmp_path / "rebuilt")
    seen = 1_000_000 * backup.EPOCH_GROWTH_PER_S
    assert rebuilt.restore(file, "--above", str(seen)) == 0
    assert rebuilt.lead().number > seen


def test_the_epoch_of_a_restored_cluster_can_be_carried_to_another_store(tmp_path: Path) -> None:
    store = Store(tmp_path / "store")
    day_old = 86_400 * backup.EPOCH_GROWTH_PER_S
    carry = ["epoch", "carry", "--cluster-id", store.cluster_id, "--above", str(day_old)]
    assert cli.run([*carry, "--properties-file", str(store.properties)]) == 0
    assert store.lead().number > day_old


def used_work_dir(path: Path) -> files.Layout:
    layout = find_worker_directories(path)
    layout.create_directories()
    files.save_state(layout, files.State("worker-1", Epoch("c1", 7)))
    return layout


def inspect(path: Path, capsys: Captured) -> Any:
    assert cli.run(["reset-worker", "--work-dir", str(path), "--check", "--json"]) == 0
    return json.loads(capsys.readouterr().out)


def test_check_reports_the_cluster_and_the_processes_of_a_running_worker(tmp_path: Path, capsys: Captured) -> None:
    assert inspect(tmp_path / "work", capsys) == {"cluster_id": "", "epoch": 0, "running": []}
    assert not list(tmp_path.iterdir())
    layout = used_work_dir(tmp_path / "work")
    (layout.runs_dir / "driver-finished" / "d1").mkdir(parents=True)
    # A process that is still being prepared has a launch spec but no shim yet.
    files.write_private_json(layout.runs_dir / "driver-1" / "d1" / "launch.json", {})
    lock = files.Lock(layout)
    assert inspect(layout.root, capsys) == {"cluster_id": "c1", "epoch": 7, "running": ["driver-1"]}
    lock.release_lock()
    assert files.load_state(layout) is not None


def test_a_drained_worker_stays_drained_after_a_reset(tmp_path: Path) -> None:
    layout = used_work_dir(tmp_path / "work")
    drain_file.write_maintenance_mode(layout, "out")
    assert cli.run(["reset-worker", "--work-dir", str(layout.root)]) == 0
    assert files.load_state(find_worker_directories(layout.root)) is None
    assert drain_file.read_maintenance_mode(find_worker_directories(layout.root)) == "out"


@pytest.mark.parametrize("options", [["--check"], ["--untouched"]])
def test_unfinished_drivers_with_missing_uploads_are_reported(tmp_path: Path, capsys: Captured, options: list[str]) -> None:
    states = {"lost": "SUBMITTED", "stored": "SUBMITTED", "done": "FINISHED"}
    drivers = [Write("driver", name, {"state": state, "description": {"uploads": [{"sha256": name}]}}) for name, state in states.items()]
    file, rebuilt = Store(tmp_path / "old", QUEUED_DRIVER, *drivers).export(), Store(tmp_path / "rebuilt")
    (rebuilt.directory / "uploads").mkdir()
    (rebuilt.directory / "uploads/stored").touch()
    assert rebuilt.restore(file, "--json", *options) == 0
    first, *_, advice = json.loads(capsys.readouterr().out)["missing_uploads"]
    assert first.endswith(": 1 (lost).") and "will run both drivers" in advice
