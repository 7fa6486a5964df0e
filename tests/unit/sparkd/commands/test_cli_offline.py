"""Tests `sparkd epoch` and `sparkd reset-worker`, which run while the daemons are stopped."""

from __future__ import annotations

import asyncio
import json
from pathlib import Path

import pytest

from sparkd import cli
from sparkd.coordination.counter import Counter
from sparkd.core.values import Epoch
from sparkd.localcluster.spec import free_ports
from sparkd.processes import files
from sparkd.processes.control_dir import find_worker_directories
from sparkd.processes.runs import Run, ShimSpec

Captured = pytest.CaptureFixture[str]


def properties(path: Path, **values: object) -> list[str]:
    path.write_text("".join(f"spark.{name.replace('__', '.')} {value}\n" for name, value in values.items()))
    return ["--properties-file", str(path)]


def shown(argv: list[str], capsys: Captured) -> dict[str, object]:
    capsys.readouterr()
    assert cli.run(["epoch", "show", "--json", *argv]) == 0
    found = json.loads(capsys.readouterr().out)
    assert isinstance(found, dict)
    return found


def test_carry_keeps_the_cluster_id_and_continues_the_epoch(tmp_path: Path, capsys: Captured) -> None:
    old = properties(tmp_path / "old", sparkd__stateDir=tmp_path / "state")
    new = properties(tmp_path / "new", deploy__recoveryMode="FILESYSTEM", deploy__recoveryDirectory=tmp_path / "recovery")
    assert shown(old, capsys) == {"mode": "NONE", "cluster_id": "", "number": 0, "led": False}
    assert not (tmp_path / "state").exists()
    counter = Counter(tmp_path / "state")
    counter.create_directory()
    assert counter.lock.try_acquire_lock()
    epoch = [counter.increment_epoch() for _ in range(3)][-1]
    assert shown(old, capsys) == {"mode": "NONE", "cluster_id": epoch.cluster_id, "number": 3, "led": True}
    counter.lock.release_lock()
    assert cli.run(["epoch", "carry", "--cluster-id", epoch.cluster_id, "--above", "3", *new]) == 0
    assert "new epochs start above 3" in capsys.readouterr().out
    moved = Counter(tmp_path / "recovery")
    assert moved.lock.try_acquire_lock()
    assert moved.increment_epoch() == Epoch(epoch.cluster_id, 4)
    moved.lock.release_lock()


def test_carry_rejects_invalid_or_unsafe_requests(tmp_path: Path, capsys: Captured) -> None:
    argv = properties(tmp_path / "file", sparkd__stateDir=tmp_path / "state")
    carry = ["epoch", "carry", *argv, "--above", "9"]
    assert cli.run(["epoch", "carry", *argv]) == 2
    assert cli.run([*carry, "--cluster-id", "a/b"]) == 2
    assert cli.run([*carry, "--cluster-id", "a"]) == 0
    assert cli.run([*carry, "--cluster-id", "b"]) == 1
    assert "belongs to cluster a" in capsys.readouterr().err
    assert cli.run([*carry, "--cluster-id", "b", "--replace"]) == 0
    assert cli.run(["epoch", "carry", *argv, "--above", "5", "--cluster-id", "b"]) == 0
    assert shown(argv, capsys)["number"] == 9  # The epoch number never decreases.
    counter = Counter(tmp_path / "state")
    assert counter.lock.try_acquire_lock()
    assert cli.run([*carry, "--cluster-id", "b"]) == 1
    assert "stop all masters first" in capsys.readouterr().err
    counter.lock.release_lock()


def test_unreachable_zookeeper_is_reported(tmp_path: Path, capsys: Captured) -> None:
    argv = properties(tmp_path / "file", deploy__recoveryMode="ZOOKEEPER", deploy__zookeeper__url=f"127.0.0.1:{free_ports(1)[0]}")
    assert cli.run(["epoch", "show", *argv, "--patience", "300ms"]) == 1
    assert "did not respond" in capsys.readouterr().err


def _worker_dir(root: Path) -> files.Layout:
    layout = find_worker_directories(root)
    layout.create_directories()
    files.save_state(layout, files.State("worker-1", Epoch("c1", 7)))
    return layout


def test_reset_clears_the_worker_state_and_keeps_logs(tmp_path: Path, capsys: Captured) -> None:
    layout = _worker_dir(tmp_path / "work")
    layout.process_work_dir("driver-1", 1).mkdir(parents=True)
    (layout.process_work_dir("driver-1", 1) / "stdout").write_text("kept")
    (layout.runs_dir / "driver-1" / "d1").mkdir(parents=True)
    (layout.runs_dir / "driver-1" / "d1" / "launch.json").write_text("secret")
    lock = files.Lock(layout)
    argv = ["reset-worker", "--work-dir", str(tmp_path / "work")]
    assert cli.run(argv) == 1
    assert "stop it first" in capsys.readouterr().err
    lock.release_lock()
    assert cli.run(argv) == 0
    assert files.load_state(layout) is None
    assert (layout.process_work_dir("driver-1", 1) / "stdout").read_text() == "kept"
    assert not list((tmp_path / "work").rglob("launch.json"))
    assert cli.run(argv) == 2
    assert "no worker has used this directory" in capsys.readouterr().err


def test_reset_fails_while_processes_run_unless_end_is_passed(tmp_path: Path, capsys: Captured) -> None:
    layout = _worker_dir(tmp_path / "work")
    directory, control = layout.process_work_dir("driver-1", 1), layout.runs_dir / "driver-1" / "d1" / "1"
    directory.mkdir(parents=True)
    control.mkdir(parents=True)
    run = Run(control)
    order = ShimSpec(
        argv=("/bin/sleep", "60"), environment={}, directory=directory, log_max_bytes=1000, log_keep=1, terminate_timeout_s=1.0
    )
    assert not asyncio.run(run.start(order))
    argv = ["reset-worker", "--work-dir", str(tmp_path / "work")]
    assert cli.run(argv) == 1
    assert "driver-1/d1 is still running" in capsys.readouterr().err
    pid = int(json.loads((control / "started.json").read_text())["pid"])
    assert Path(f"/proc/{pid}").exists()
    assert cli.run([*argv, "--end"]) == 0
    assert not Path(f"/proc/{pid}").exists()
