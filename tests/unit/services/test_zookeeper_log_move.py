"""The move of ZooKeeper's transaction logs, with interruptions and unsafe directories."""

import errno
import itertools
import os
import pwd
import shutil
from pathlib import Path
from unittest.mock import Mock

import pytest

from ansible_collections.spark_ha.standalone.plugins.module_utils.services.zookeeper_log_move import MoveError, main, move_logs

LOGS = {"log.1": "first", "log.a0": "second"}
SNAPSHOT = {"snapshot.0": "state"}


def create(directory: Path, files: dict[str, str]) -> Path:
    (directory / "version-2").mkdir(parents=True)
    for name, text in files.items():
        (directory / "version-2" / name).write_text(text)
    return directory


def contents(directory: Path) -> dict[str, str]:
    return {path.name: path.read_text() for path in (directory / "version-2").iterdir()}


def separate_file_systems(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(os, "link", Mock(side_effect=OSError(errno.EXDEV, "Invalid cross-device link")))


def interrupt_move(source: Path, target: Path, step: int) -> bool:
    """Interrupt a move before the file operation with the number `step`. Return false if the move has fewer operations."""
    steps = itertools.count()

    def interruptible(operation):
        def call(*arguments, **options):
            if next(steps) == step:
                raise InterruptedError
            return operation(*arguments, **options)

        return call

    with pytest.MonkeyPatch.context() as patch:
        for name in ("link", "fsync", "rename", "unlink"):
            patch.setattr(os, name, interruptible(getattr(os, name)))
        try:
            move_logs([source], target)
        except InterruptedError:
            return True
    return False


@pytest.mark.parametrize("same_file_system", [True, False])
@pytest.mark.parametrize("final", ["new", "old", "third"])
def test_a_move_that_is_interrupted_at_any_step_can_continue_to_any_directory(tmp_path, monkeypatch, same_file_system, final):
    if not same_file_system:
        separate_file_systems(monkeypatch)
    expected = {"old": SNAPSHOT, "new": {}, "third": {}}
    expected[final] = expected[final] | LOGS
    for step in itertools.count():
        root = tmp_path / str(step)
        create(root / "third", {})
        interrupted = interrupt_move(create(root / "old", LOGS | SNAPSHOT), create(root / "new", {}), step)
        move_logs([root / name for name in expected if name != final], root / final)
        assert {name: contents(root / name) for name in expected} == expected
        if not interrupted:
            break
    assert step > 3 * len(LOGS)


def test_a_full_disk_leaves_no_truncated_log(tmp_path, monkeypatch):
    def fill_disk(_source, destination):
        destination.write_text("fi")
        raise OSError(errno.ENOSPC, "No space left on device")

    separate_file_systems(monkeypatch)
    monkeypatch.setattr(shutil, "copy2", fill_disk)
    old = create(tmp_path / "old", LOGS)
    new = create(tmp_path / "new", {})
    with pytest.raises(OSError, match="No space"):
        move_logs([old], new)
    move_logs([new], old)
    assert (contents(old), contents(new)) == (LOGS, {})


def test_another_path_to_the_same_directory_deletes_nothing(tmp_path):
    old = create(tmp_path / "old", LOGS)
    (tmp_path / "link").symlink_to(old)
    move_logs([old], tmp_path / "link")
    assert contents(old) == LOGS


def test_different_logs_with_the_same_name_are_both_kept(tmp_path):
    old = create(tmp_path / "old", LOGS)
    new = create(tmp_path / "new", {"log.1": "other"})
    with pytest.raises(MoveError, match="differ"):
        move_logs([old], new)
    assert (contents(old), contents(new)) == (LOGS, {"log.1": "other"})


def test_an_unmounted_source_does_not_count_as_empty(tmp_path):
    with pytest.raises(MoveError, match="Mount its disk"):
        move_logs([tmp_path], create(tmp_path / "new", {}))


def test_the_server_does_not_start_if_zoo_cfg_is_reverted_during_the_copy(tmp_path, monkeypatch, capsys):
    old = create(tmp_path / "old", LOGS)
    new = create(tmp_path / "new", {})
    config = tmp_path / "zoo.cfg"
    config.write_text(f"dataDir={old}\ndataLogDir={new}\n")

    def copy_and_revert(source, destination):
        shutil.copyfile(source, destination)
        config.write_text(f"dataDir={old}\n")

    separate_file_systems(monkeypatch)
    monkeypatch.setattr(shutil, "copy2", copy_and_revert)
    user = pwd.getpwuid(os.getuid()).pw_name
    monkeypatch.setattr("sys.argv", ["move", f"--user={user}", f"--config={config}", f"--target={new}", str(old)])
    assert main() == 1
    assert f"zoo.cfg names {old}" in capsys.readouterr().err
