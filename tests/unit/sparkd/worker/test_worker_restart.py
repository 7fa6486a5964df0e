"""Workers are killed, stopped and restarted while processes are running. The worker runs as a subprocess in these tests."""

from __future__ import annotations

import asyncio
import json
import os
import shutil
import signal
from collections.abc import Callable
from pathlib import Path

import pytest
from support.daemons.worker_harness import Master, Separate, command, ref, settings, shell, until, working
from support.polling import is_running

from sparkd.core import codec
from sparkd.core.values import DriverDescription, ProcessReport
from sparkd.processes import control_repair, supervise
from sparkd.processes.control_dir import find_worker_directories
from sparkd.processes.files import Lock, WorkDirError, write_private_json
from sparkd.processes.journal import Journal, replay_journal

LASTING = "echo $$ > pid; echo x >> ran; while [ ! -e go ]; do sleep 0.02; done; exit 5"


async def started(master: Master, work: Path, description: DriverDescription) -> int:
    master.launch(description)
    await until(lambda: (work / "pid").exists() and (work / "pid").read_text().endswith("\n"), "the command runs")
    return int((work / "pid").read_text())


@pytest.mark.parametrize(
    ("number", "code", "ends_meanwhile"), [(signal.SIGKILL, -9, True), (signal.SIGKILL, -9, False), (signal.SIGHUP, 0, False)]
)
async def test_processes_survive_the_worker_and_are_adopted_with_their_exits(
    tmp_path: Path, number: signal.Signals, code: int, ends_meanwhile: bool
) -> None:
    master, work = await Master().start(), tmp_path / "driver-1/1"
    worker = await Separate(tmp_path, master.port).start()
    first = await master.registered()
    pid = await started(master, work, shell(LASTING))
    assert await worker.end(number) == code
    assert is_running(pid)
    if ends_meanwhile:
        (work / "go").touch()
        await until(lambda: not is_running(pid))
    async with working(settings(tmp_path, master.port)):
        again = await master.registered(2)
        assert again.worker.id == first.worker.id and again.worker.port == first.worker.port
        assert [(entry.ref, entry.state) for entry in again.processes] == [(ref(), "RUNNING")] or ends_meanwhile
        (work / "go").touch()
        failed = await master.report("FAILED")
        assert (failed.exit_code, failed.runs) == (5, 1) and (work / "ran").read_text() == "x\n"
    await master.stop()


async def test_stop_decommissions_the_worker_and_then_terminates_all_processes(tmp_path: Path) -> None:
    master, work = await Master().start(), tmp_path / "driver-1/1"
    worker = await Separate(tmp_path, master.port).start()
    await master.registered()
    pid = await started(master, work, shell(LASTING))
    master.launch(command("sleep", "1000", supervise=True), ref(1, "driver-2"))
    await until(lambda: (tmp_path / "driver-2/1/stdout").exists())
    assert await worker.end(signal.SIGTERM) == 0
    assert not is_running(pid)
    assert "the worker was stopped" in (await master.report("FAILED")).message
    # The state is not FAILED, because the driver did not fail and the leader can start it on another worker.
    assert "the worker was stopped" in (await master.report("RELAUNCHING", ref(1, "driver-2"))).message
    output = [message.t for message in master.messages]
    assert "decommissioned" in output and output.index("decommissioned") < len(output) - 1
    async with working(settings(tmp_path, master.port)):
        again = await master.registered(2)
        assert not again.processes and not again.worker.decommissioned
    await master.stop()


async def test_systemd_restart_leaves_processes_running(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    (systemctl := tmp_path / "systemctl").write_text('#!/bin/sh\n[ "$1" = list-jobs ] && echo 7 spark-worker.service restart running')
    systemctl.chmod(0o755)
    monkeypatch.setenv("PATH", str(tmp_path), prepend=os.pathsep)
    monkeypatch.setenv("INVOCATION_ID", "1")
    monkeypatch.setattr("sparkd.processes.service.parse_systemd_unit", lambda _: "spark-worker.service")
    master, work = await Master().start(), tmp_path / "driver-1/1"
    async with working(settings(tmp_path, master.port), "leave") as worker:
        await master.registered()
        pid = await started(master, work, shell(LASTING))
        os.kill(os.getpid(), signal.SIGTERM)
        await until(lambda: worker._end is not None and worker._end.done())
    assert is_running(pid)
    async with working(settings(tmp_path, master.port)):
        (work / "go").touch()
        assert (await master.report("FAILED")).exit_code == 5
    await master.stop()


async def test_supervised_driver_that_failed_during_downtime_waits_for_a_leader(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(supervise, "FIRST_WAIT_S", 0.05)
    master, work = await Master().start(), tmp_path / "driver-1/1"
    async with working(settings(tmp_path, master.port), "leave"):
        await master.registered()
        pid = await started(master, work, shell(LASTING, supervise=True))
    port = master.port
    await master.stop()
    (work / "go").touch()
    await until(lambda: not is_running(pid))
    async with working(settings(tmp_path, port)) as alone:
        await until(lambda: "restarting after" in alone.running_processes()[0].message)
        await asyncio.sleep(0.3)  # Wait longer than the restart back-off.
        assert (work / "ran").read_text() == "x\n"
        later = Master(number=2)
        later.drop = (ref(),)  # The leader has moved the driver to another worker.
        await later.start(port)
        assert (await later.report("KILLED")).runs == 1
        await later.stop()
    assert (work / "ran").read_text() == "x\n"


async def crashed_before_the_start(tmp_path: Path) -> None:
    """Create the state after a crash: the journal has a start entry, but no shim has started the run."""
    layout = find_worker_directories(tmp_path)
    layout.create_directories()
    body = {"ref": codec.encode(ref()), "description": codec.encode(shell("echo x >> ran"))}
    write_private_json(layout.attempt_control_dir(ref()) / "launch.json", body)
    journal = Journal(layout.journal_file)
    await journal.append_report(ProcessReport(ref(), "RUNNING", 1, 64))
    await journal.close()
    (layout.attempt_control_dir(ref()) / "1-1").mkdir()  # This is the control directory that the shim would have used.


async def test_crash_between_journal_write_and_launch_starts_the_driver_once(tmp_path: Path) -> None:
    await crashed_before_the_start(tmp_path)
    master = await Master().start()
    for _ in range(2):
        async with working(settings(tmp_path, master.port)):
            await master.report("FINISHED")
    assert (tmp_path / "driver-1/1/ran").read_text() == "x\n"
    await master.stop()


async def test_unstarted_driver_that_the_leader_drops_is_never_started(tmp_path: Path) -> None:
    """The crashed worker may have reported a full disk, and the leader may have moved the driver to another worker."""
    await crashed_before_the_start(tmp_path)
    master = await Master().start()
    master.drop = (ref(),)
    async with working(settings(tmp_path, master.port)):
        assert (await master.report("KILLED")).message == "no longer wanted"
    assert not (tmp_path / "driver-1/1/ran").exists()
    await master.stop()


async def test_journaled_kill_request_is_executed_after_a_crash(tmp_path: Path) -> None:
    master, work = await Master().start(), tmp_path / "driver-1/1"
    async with working(settings(tmp_path, master.port), "leave"):
        await master.registered()
        pid = await started(master, work, shell(LASTING, supervise=True))
    journal = Journal(find_worker_directories(tmp_path).journal_file)
    await journal.append_kill_request(ref(), "killed by request")
    await journal.close()
    async with working(settings(tmp_path, master.port)):
        killed = await master.report("KILLED")
        assert "killed by request" in killed.message and not is_running(pid)
    await master.stop()


async def test_a_lost_journal_loses_no_process(tmp_path: Path) -> None:
    master, work = await Master().start(), tmp_path / "driver-1/1"
    async with working(settings(tmp_path, master.port), "leave"):
        await master.registered()
        pid = await started(master, work, shell(LASTING))
    find_worker_directories(tmp_path).journal_file.unlink()
    async with working(settings(tmp_path, master.port)):
        register = await master.registered(2)
        assert [(entry.ref, entry.state, entry.cores) for entry in register.processes] == [(ref(), "RUNNING", 1)]
        assert is_running(pid)
        (work / "go").touch()
        assert (await master.report("FAILED")).exit_code == 5
    await master.stop()


@pytest.mark.extra
@pytest.mark.parametrize("supervised", [True, False])
async def test_files_deleted_while_the_worker_runs_are_recreated(tmp_path: Path, supervised: bool) -> None:
    work = tmp_path / "work"
    layout = find_worker_directories(work)
    master = await Master().start()
    worker = await Separate(work, master.port).start()
    first = await master.registered()
    master.launch(shell("exit 4"), ref(1, "driver-2"))
    await master.report("FAILED", ref(1, "driver-2"))
    pid = await started(master, tmp_path, shell(f"cd {tmp_path}; {LASTING}", supervised))
    shutil.rmtree(work, ignore_errors=True)
    shutil.rmtree(layout.control, ignore_errors=True)
    await until(lambda: (layout.attempt_control_dir(ref()) / "launch.json").exists(), "its files are there again")
    with pytest.raises(WorkDirError, match="another worker"):
        Lock(layout)
    assert await worker.end(signal.SIGKILL) == -9
    async with working(settings(work, master.port)) as again:
        assert (await master.registered(2)).worker.id == first.worker.id
        assert [reported.state for reported in again.finished_processes()] == ["FAILED"]
        assert is_running(pid) and again._pool.active[ref()].is_supervised == supervised
        master.end()
        await master.report("KILLED")
    await master.stop()


def move_all(control: Path) -> None:
    control.rename(control.with_name("elsewhere"))


def delete_runs(control: Path) -> None:
    shutil.rmtree(control / "run")


def delete_launch(control: Path) -> None:
    """Delete only launch.json, as a cleanup that races with the worker's writes would."""
    next(control.glob("run/*/*/launch.json")).unlink()


@pytest.mark.parametrize("tidy", [move_all, delete_runs, delete_launch])
async def test_exit_status_survives_moved_or_deleted_control_files(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, tidy: Callable[[Path], None]
) -> None:
    monkeypatch.setattr(control_repair, "CHECK_INTERVAL_S", 0.02)
    master, work = await Master().start(), tmp_path / "work/driver-1/1"
    layout = find_worker_directories(tmp_path / "work")
    async with working(settings(layout.root, master.port), "leave"):
        await master.registered()
        await started(master, work, shell(LASTING))
    async with working(settings(layout.root, master.port)) as again:
        await master.registered(2)
        await until(lambda: (run := again._pool.active[ref()].run) and run.started, "it is adopted")
        tidy(layout.control)
        await until(lambda: list(layout.runs_dir.glob("*/*/launch.json")) and layout.journal_file.exists(), "its files are there again")
        await until(lambda: list(layout.runs_dir.glob("*/*/*/started.json")))
        (work / "go").touch()
        assert (await master.report("FAILED")).exit_code == 5
        assert (work / "ran").read_text() == "x\n"
    await master.stop()


def delete_only_the_run(control):
    shutil.rmtree(next(control.glob("run/*/*/1-1")))


@pytest.mark.parametrize("tidy", [move_all, delete_runs, delete_only_the_run])
async def test_exit_status_survives_deletion_just_before_adoption(tmp_path, monkeypatch, tidy):
    layout, work = find_worker_directories(tmp_path / "work"), tmp_path / "work/driver-1/1"

    async def late(pool, process):
        monkeypatch.undo()
        tidy(layout.control)
        return await pool._wait_for_adopted_run_exit(process)

    master = await Master().start()
    async with working(settings(layout.root, master.port), "leave") as first:
        await master.registered()
        await started(master, work, shell(LASTING))
    monkeypatch.setattr(type(first._pool), "_wait_for_adopted_run_exit", late)
    async with working(settings(layout.root, master.port)) as again:
        await master.registered(2)
        await until(lambda: (run := again._pool.active[ref()].run) and run.started, "it is adopted")
        (work / "go").touch()
        assert (await master.report("FAILED")).exit_code == 5
        assert (work / "ran").read_text() == "x\n"
    await master.stop()


async def test_killed_shim_causes_a_failure_or_a_supervised_restart(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(supervise, "FIRST_WAIT_S", 0.05)
    master = await Master().start()
    async with working(settings(tmp_path, master.port)) as worker:
        await master.registered()
        for number, again in ((1, False), (2, True)):
            which, work = ref(1, f"driver-{number}"), tmp_path / f"driver-{number}/1"
            master.launch(shell("echo x >> ran; test $(wc -l < ran) = 2 && exit 0; sleep 1000", again), which)
            await until(lambda work=work: (work / "ran").exists() and (work / "ran").read_text())  # type: ignore[misc]
            started = json.loads((worker._layout.attempt_control_dir(which) / "1-1/started.json").read_text())
            os.kill(started["keeper_pid"], signal.SIGKILL)
            await until(lambda started=started: not is_running(started["pid"]))  # type: ignore[misc]
        failed = await master.report("FAILED", ref(1, "driver-1"))
        assert "was killed" in failed.message and failed.exit_code is None
        assert (await master.report("FINISHED", ref(1, "driver-2"))).runs == 2
    await master.stop()


async def test_a_shim_that_hangs_is_killed(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("sparkd.processes.pool.KILL_GRACE_S", 0.1)
    master, work = await Master().start(), tmp_path / "driver-1/1"
    async with working(settings(tmp_path, master.port, driver_terminate_timeout_s=0.2)) as worker:
        await master.registered()
        pid = await started(master, work, shell(LASTING))
        run = worker._pool.active[ref()].run
        assert run is not None
        shim = await until(lambda: run.started, "the shim has started")  # `find` would keep waiting for a shim paused earlier.
        os.kill(shim.keeper_pid, signal.SIGSTOP)
        master.end()
        await master.report("KILLED")
        await until(lambda: not is_running(pid))
    await master.stop()


async def test_retention_and_clean_up(tmp_path: Path) -> None:
    master = await Master().start()
    given = settings(tmp_path, master.port, retained_drivers=3, cleanup_interval_s=0.1, cleanup_ttl_s=0.5)
    async with working(given) as worker:
        await master.registered()
        master.launch(shell(LASTING), ref(1, "driver-0"))
        for number in range(1, 7):
            master.launch(shell("exit 0"), ref(1, f"driver-{number}"))
            await master.report("FINISHED", ref(1, f"driver-{number}"))
            await until(lambda: worker.journal_backlog() == 0)
        assert [entry.ref.owner for entry in worker.finished_processes()] == ["driver-6", "driver-5", "driver-4"]
        await until(lambda: not (tmp_path / "driver-6").exists() and not (tmp_path / "driver-1").exists())
        assert (tmp_path / "driver-0/1").exists() and worker.used_cores_and_memory() == (1, 64)
        await until(lambda: worker.metric_values()["cleaned_directories_total"] == 6)
    await master.stop()


async def test_kill_request_is_in_the_journal_before_the_process_is_signalled(tmp_path):
    master, work = await Master().start(), tmp_path / "driver-1/1"
    async with working(settings(tmp_path, master.port, driver_terminate_timeout_s=60.0)):
        await master.registered()
        await started(
            master, work, shell(f"trap 'trap \"\" TERM; cp {find_worker_directories(tmp_path).journal_file} seen; exit' TERM; {LASTING}")
        )
        master.end(why="cancelled")
        await master.report("KILLED")
    assert replay_journal((work / "seen").read_bytes())[0].known[ref()].end == "cancelled"
    await master.stop()
