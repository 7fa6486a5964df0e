"""A worker monitors, repairs and kills its processes when pidfds are unavailable."""

from __future__ import annotations

import shutil
from pathlib import Path

import pytest
from support import missing_pidfd
from support.daemons.worker_harness import Master, ref, settings, shell, until, working

from sparkd.processes import control_repair


@pytest.mark.parametrize("case", missing_pidfd.CASES)
async def test_driver_is_monitored_repaired_and_killed_without_pidfd(tmp_path: Path, monkeypatch: pytest.MonkeyPatch, case: str) -> None:
    missing_pidfd.disable(monkeypatch, case)
    monkeypatch.setattr(control_repair, "CHECK_INTERVAL_S", 0.02)
    master = await Master().start()
    async with working(settings(tmp_path / "work", master.port)) as worker:
        await master.registered()
        master.launch(shell("exec sleep 60"))
        await master.report("RUNNING")
        process = worker._pool.active[ref()]
        run = await until(lambda: process.run and process.run.started and process.run, "the shim has started")
        shutil.rmtree(run.control, ignore_errors=True)
        await until((run.control / "started.json").exists, "the run directory is restored")
        master.end()
        assert "signal 15" in (await master.report("KILLED")).message
    await master.stop()
