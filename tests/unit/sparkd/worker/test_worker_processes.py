"""A worker launches, supervises and kills drivers for a scripted master."""

from __future__ import annotations

from pathlib import Path

import pytest
from support.daemons.worker_harness import Master, command, ref, settings, shell, until, working

from sparkd.processes import supervise


async def test_a_command_runs_and_its_exit_is_reported(tmp_path: Path) -> None:
    master = await Master().start()
    async with working(settings(tmp_path, master.port)) as worker:
        await master.registered()
        master.launch(shell("echo out; echo err >&2; exit 3"))
        started, failed = await master.report("RUNNING"), await master.report("FAILED")
        assert 0 < started.seq < failed.seq
        assert (failed.exit_code, failed.runs, failed.message) == (3, 1, "exit code 3")
        assert worker.read_log("driver-1", 1, "stdout", None, 100).text == b"out\n"
        assert worker.read_log("driver-1", 1, "stderr", None, 100).text == b"err\n"
        await until(lambda: worker.journal_backlog() == 0, "acknowledged")
        assert not worker.running_processes() and worker.used_cores_and_memory() == (0, 0)
    await master.stop()


async def test_supervised_driver_is_restarted_and_its_runs_are_counted(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(supervise, "FIRST_WAIT_S", 0.05)
    master = await Master().start()
    async with working(settings(tmp_path, master.port)):
        await master.registered()
        master.launch(shell("test -e again && exit 0; touch again; exit 1", supervise=True))
        finished = await master.report("FINISHED")
        assert (finished.exit_code, finished.runs) == (0, 2)
    await master.stop()


async def test_deleted_resource_is_fetched_again_at_a_restart(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(supervise, "FIRST_WAIT_S", 0.05)
    tool = tmp_path / "tool"
    tool.write_text(f"#!/bin/sh\ntest -e {tmp_path}/again && exit 0; touch {tmp_path}/again; rm -rf {tmp_path}/work; exit 1\n")
    tool.chmod(0o755)
    master = await Master().start()
    async with working(settings(tmp_path / "work", master.port)):
        await master.registered()
        master.launch(command("./tool", resource=str(tool), supervise=True))
        finished = await master.report("FINISHED")
        assert (finished.exit_code, finished.runs) == (0, 2)
    await master.stop()


async def test_kill_request_terminates_the_driver_and_reports_killed(tmp_path: Path) -> None:
    master = await Master().start()
    async with working(settings(tmp_path, master.port)):
        await master.registered()
        master.launch(command("sleep", "1000", supervise=True))
        await until(lambda: (tmp_path / "driver-1/1/stdout").exists())
        master.end()
        killed = await master.report("KILLED")
        assert killed.exit_code is None and "killed by request" in killed.message
        master.end(ref(7, "driver-7"))
        never = await master.report("KILLED", ref(7, "driver-7"))
        assert "never started on this worker" in never.message
    await master.stop()
