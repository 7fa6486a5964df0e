"""A copy of a worker's directories becomes a new worker, unless it has the same name and address."""

from __future__ import annotations

import json
import shutil
import signal
import socket
import time
from dataclasses import replace
from pathlib import Path

import pytest
from support.daemons.worker_harness import Master, Separate, ref, settings, shell, until, working

from sparkd.processes import identity, shim
from sparkd.processes.control_dir import find_worker_directories
from sparkd.processes.disk import retention, scratch, staged_files_sweep
from sparkd.processes.files import Origin, WorkDirError
from sparkd.worker.daemon import Worker


@pytest.mark.extra
@pytest.mark.parametrize("host", ["127.0.0.2", "127.0.0.1"])
async def test_no_driver_runs_twice_if_a_worker_restarts_beside_its_clone(tmp_path: Path, host: str) -> None:
    master, ran = await Master().start(), tmp_path / "ran"
    original = await Separate(tmp_path / "a/work", master.port).start()
    first = await master.registered()
    master.launch(shell(f"echo x >> {ran}; exec sleep 1000", supervise=True))
    await master.report("RUNNING")
    await until(ran.exists)
    shutil.copytree(tmp_path / "a", tmp_path / "b", symlinks=True, ignore=shutil.ignore_patterns("*.tmp"))
    async with working(replace(settings(tmp_path / "b/work", master.port), host=host)):
        clone = await master.registered(2)
        await original.end(signal.SIGHUP)
        async with working(settings(tmp_path / "a/work", master.port)):
            again = await master.registered(3)
    await master.stop()
    assert clone.worker.id != first.worker.id and not clone.processes
    assert again.worker.id == first.worker.id and [(each.ref, each.state) for each in again.processes] == [(ref(), "RUNNING")]
    assert ran.read_text() == "x\n"


@pytest.mark.parametrize(
    ("changes", "kept"),
    [
        ("boot", True),
        ("address hostname", True),
        ("boot address", False),
        ("boot hostname", False),
        ("inventory", False),
        ("boot address hostname deployed", True),
        ("boot address deployed inventory", False),
        ("boot address upgrade", True),
    ],
)
async def test_which_changes_keep_the_id(tmp_path: Path, monkeypatch: pytest.MonkeyPatch, changes: str, kept: bool) -> None:
    names, given = tmp_path / "names.json", settings(tmp_path / "work")
    names.write_text('{"lines": ["127.0.0.1 a"]}')
    monkeypatch.setenv("SPARK_HA_NAMES_FILE", str(names))
    monkeypatch.setenv("SPARK_HA_INVENTORY_NAME", "a")
    async with working(replace(given, id_pattern="original-%s-%s-%d")) as original:
        state = find_worker_directories(given.work_dir).state_file
    for change in changes.split():
        {
            "address": lambda: None,
            "boot": lambda: monkeypatch.setattr(shim, "boot_id", lambda: "next"),
            "hostname": lambda: monkeypatch.setattr(socket, "gethostname", lambda: "other"),
            "deployed": lambda: names.write_text('{"lines": ["127.0.0.2 a"]}'),
            "inventory": lambda: monkeypatch.setenv("SPARK_HA_INVENTORY_NAME", "b"),
            "upgrade": lambda: state.write_text(json.dumps({"worker_id": original.worker_id()})),
        }[change]()
    async with working(replace(given, host="127.0.0.2") if "address" in changes else given) as worker:
        assert (worker.worker_id() == original.worker_id()) == kept


async def test_job_directories_are_cleaned_up_after_the_identity_is_discarded(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    master = await Master().start()
    given = settings(tmp_path / "work", master.port)
    async with working(replace(given, id_pattern="original-%s-%s-%d")):
        first = await master.registered()
        master.launch(shell("echo 42 > result"))
        await master.report("FINISHED")
        layout = find_worker_directories(given.work_dir)
        await until(lambda: not scratch.recorded_directories(layout, ref().owner))
    monkeypatch.setattr(shim, "boot_id", lambda: "next")
    monkeypatch.setattr(socket, "gethostname", lambda: "other")
    async with working(given):
        second = await master.registered(2)
        await until((layout.attempt_control_dir(ref()) / staged_files_sweep.DONE).exists)
    await master.stop()
    assert second.worker.id != first.worker.id and not second.processes
    directory = layout.process_work_dir(ref().owner, ref().number)
    assert (directory / "result").exists() and [path.name for path in layout.attempt_control_dir(ref()).iterdir()] == [
        staged_files_sweep.DONE
    ]
    assert retention.remove_expired_directories(layout, (), 60, time.time()) == 0
    assert retention.remove_expired_directories(layout, (), 60, time.time() + 120) == 1
    assert not directory.parent.exists()


def test_the_same_name_at_another_address_is_a_copy() -> None:
    before = Origin("a", ("127.0.0.1",), "a", "boot", "1:1")
    assert identity.is_copied_state(before, replace(before, addresses=("127.0.0.2",), boot_id="next"), same_port=True)


async def test_a_name_that_does_not_resolve_discards_nothing(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    async with working(given := settings(tmp_path / "work")):
        pass
    monkeypatch.setattr(shim, "boot_id", lambda: "next")
    monkeypatch.setattr(socket, "getaddrinfo", lambda *_: [])
    with pytest.raises(WorkDirError, match="cannot listen"):
        Worker(given)
    assert find_worker_directories(given.work_dir).state_file.exists()
