"""A worker's protocol with scripted masters: epochs, cluster ids, journal replay, dropped attempts and decommissioning."""

from __future__ import annotations

import asyncio
import errno
import os
import re
import socket
from pathlib import Path
from unittest.mock import ANY

import pytest
from hypothesis import given
from hypothesis import strategies as st
from support import live_files
from support.daemons.worker_harness import Master, command, ref, settings, shell, until, working

from sparkd.commands.reset import reset_worker
from sparkd.coordination.api import MasterAddress
from sparkd.core.values import Epoch
from sparkd.processes import supervise
from sparkd.processes.control_dir import find_worker_directories
from sparkd.processes.files import State, WorkDirError, load_state, save_state
from sparkd.rpc import messages as wire
from sparkd.rpc.master_links import epoch_verdict, reconnect_delay_s
from sparkd.worker.daemon import Worker, run_worker


async def test_worker_registers_its_resources_and_keeps_its_id(tmp_path: Path) -> None:
    master = await Master(number=5).start()
    ids: list[tuple[str, int]] = []
    for _ in range(2):
        async with working(settings(tmp_path, master.port, id_pattern="w-%s-%s-%d")) as worker:
            register = await master.registered(len(ids) + 1)
            await until(lambda worker=worker: worker.state() == "ALIVE")  # type: ignore[misc]
            assert register.seen == Epoch("c1", 5) and register.worker.cores == 8 and register.worker.memory_mb == 8192
            assert worker.address() == ("127.0.0.1", register.worker.port) and worker.leader() is not None
            ids.append((register.worker.id, register.worker.port))
    assert ids[0] == ids[1] and ids[0][0].startswith("w-2")
    assert load_state(find_worker_directories(tmp_path)) == State(ids[0][0], Epoch("c1", 5), ids[0][1], ANY)
    await master.stop()


async def test_worker_follows_the_highest_epoch_and_rejects_older_ones(tmp_path: Path) -> None:
    old, new = await Master(number=5).start(), await Master(number=7).start()
    new.leads = False
    async with working(settings(tmp_path, old.port, new.port)) as worker:
        assert (await old.registered()).worker.masters == 2  # The leader then requires a second copy of each upload.
        await until(lambda: new.connections)
        new.send(wire.Leading(new.epoch))
        await new.registered()
        await until(lambda: worker.state() == "ALIVE" and worker.epoch() == new.epoch)
        old.launch(command("touch", str(tmp_path / "old")))  # The old master has not noticed that it lost leadership.
        old.send(wire.Leading(old.epoch))
        new.send(wire.LaunchDriver(old.epoch, ref(3), command("touch", str(tmp_path / "old"))))
        new.launch(shell("exit 0"), ref(2))
        await new.report("FINISHED", ref(2))
        await until(lambda: worker.metric_values()["refused_stale_commands_total"] == 3)
        assert not (tmp_path / "old").exists() and len(old.registers) == 1
    assert load_state(find_worker_directories(tmp_path)).epoch == new.epoch  # type: ignore[union-attr]
    await old.stop()
    await new.stop()


async def test_worker_registers_with_a_leader_that_its_master_url_lacks(tmp_path: Path) -> None:
    old = await Master(number=5).start()
    new = await Master(number=7).start()
    async with working(settings(tmp_path, old.port)) as worker:
        await old.registered()
        for _ in range(2):
            old.send(wire.Standby(MasterAddress("127.0.0.1", new.port), old.features))
        await until(lambda: worker.state() == "ALIVE" and worker.epoch() == new.epoch)
        assert len(new.connections) == 1
        context = worker._pool.preparer._build_launch_context(tmp_path, tmp_path, None)
        assert context.masters == f"spark://127.0.0.1:{old.port},127.0.0.1:{new.port}"
    await old.stop()
    await new.stop()


async def test_worker_registers_once_with_a_leader_that_has_two_names(tmp_path: Path) -> None:
    leader = await Master().start()
    standby = await Master().start()
    standby.leads = False
    async with working(settings(tmp_path, leader.port, standby.port)) as worker:
        await until(lambda: worker.state() == "ALIVE" and standby.connections)
        standby.send(wire.Standby(MasterAddress("localhost", leader.port), standby.features))
        await until(lambda: [link.role for link in worker._links.links] == ["leading", "standby", "leading"])
        assert worker.leader() == MasterAddress("127.0.0.1", leader.port)
    await leader.stop()
    await standby.stop()


async def test_epoch_persists_across_a_restart(tmp_path: Path) -> None:
    find_worker_directories(tmp_path).create_directories()
    save_state(find_worker_directories(tmp_path), State("worker-1", Epoch("c1", 9), 0))
    master = await Master(number=8).start()
    async with working(settings(tmp_path, master.port)) as worker:
        await until(lambda: worker.metric_values()["refused_stale_commands_total"] > 0)
        assert worker.state() == "DISCONNECTED" and not master.registers
    await master.stop()


async def test_foreign_cluster_is_rejected_with_a_reset_hint(tmp_path: Path, caplog: pytest.LogCaptureFixture) -> None:
    master = await Master("c1", 5).start()
    async with working(settings(tmp_path, master.port)):
        await master.registered()
    await master.stop()
    foreign = await Master("c2", 99).start()
    async with working(settings(tmp_path, foreign.port)) as worker:
        await until(worker.operator_warnings)
        assert f"sparkd reset-worker --work-dir {tmp_path}" in worker.operator_warnings()[0]
        assert "is the leader of cluster c2, but this worker belongs to cluster c1" in caplog.text
        foreign.launch(command("touch", str(tmp_path / "ran")))
        await until(lambda: worker.metric_values()["refused_stale_commands_total"] > 0)
        assert worker.state() == "DISCONNECTED" and not foreign.registers and not (tmp_path / "ran").exists()
    assert await asyncio.to_thread(reset_worker, ["--work-dir", str(tmp_path)]) == 0
    async with working(settings(tmp_path, foreign.port)):
        assert (await foreign.registered()).seen == foreign.epoch
    await foreign.stop()


async def test_entries_are_replayed_until_a_leader_acknowledges_them(tmp_path: Path) -> None:
    first = await Master(number=1).start()
    first.acknowledges = False
    async with working(settings(tmp_path, first.port, heartbeat_s=0.1)) as worker:
        await first.registered()
        first.launch(shell("exit 3"))
        failed = await first.report("FAILED")
        await until(lambda: first.entries().count(failed) > 1, "sent again without a word")
        assert worker.journal_backlog() == 2
        worker._accepted = False  # Do not wait for an acknowledgement at shutdown.
    await first.stop()
    second = await Master(number=2).start()
    async with working(settings(tmp_path, second.port)) as worker:
        reported = (await second.registered()).processes
        assert [(entry.state, entry.seq) for entry in reported] == [("RUNNING", 1), ("FAILED", 2)]
        await until(lambda: worker.journal_backlog() == 0)
        second.send(wire.Leading(second.epoch))
        assert (await second.registered(2)).processes == ()
        assert [entry.state for entry in worker.finished_processes()] == ["FAILED"]
    await second.stop()


async def test_repeated_launch_starts_an_attempt_only_once(tmp_path: Path) -> None:
    master = await Master().start()
    async with working(settings(tmp_path, master.port)):
        await master.registered()
        for _ in range(3):
            master.launch(shell("echo x >> ran; while [ ! -e go ]; do sleep 0.02; done"))
        await until(lambda: (tmp_path / "driver-1/1/ran").exists())
        await until(lambda: sum(entry.state == "RUNNING" for entry in master.entries()) >= 3)
        (tmp_path / "driver-1/1/go").touch()
        finished = await master.report("FINISHED")
        master.launch(shell("echo x >> ran"))
        again = await until(lambda: next((entry for entry in master.entries() if entry.state == "FINISHED" and not entry.seq), None))
        assert again.ended_ms == finished.ended_ms
    assert (tmp_path / "driver-1/1/ran").read_text() == "x\n"
    await master.stop()


async def test_dropped_attempt_is_killed_before_it_is_reported_or_replaced(tmp_path: Path) -> None:
    first = await Master(number=1).start()
    async with working(settings(tmp_path, first.port), "leave"):
        await first.registered()
        first.launch(shell("trap 'sleep 0.2; echo old over >> ../../order; exit 0' TERM; touch going; while :; do sleep 0.02; done", True))
        await until(lambda: (tmp_path / "driver-1/1/going").exists())
    await first.stop()
    second = await Master(number=2).start()
    second.drop = (ref(1),)
    async with working(settings(tmp_path, second.port)):
        register = await second.registered()
        assert [entry.state for entry in register.processes] == ["RUNNING"]
        second.launch(shell("echo new >> ../../order"), ref(2))
        killed = await second.report("KILLED")
        await second.report("FINISHED", ref(2))
        assert "no longer wanted" in killed.message and killed.runs == 1
        later = [entry.state for entry in second.entries() if entry.ref == ref(1)]
        assert later == ["RUNNING", "KILLED"]
    assert (tmp_path / "order").read_text() == "old over\nnew\n"
    await second.stop()


async def test_worker_keeps_retrying_until_a_master_appears(tmp_path: Path) -> None:
    with socket.create_server(("127.0.0.1", 0)) as taken:
        port = taken.getsockname()[1]
    async with working(settings(tmp_path, port)) as worker:
        await until(worker.operator_warnings)
        master = await Master().start(port)
        await master.registered()
        await until(lambda: worker.state() == "ALIVE" and not worker.operator_warnings())
        await master.stop()
        await until(lambda: worker.state() == "DISCONNECTED")
        later = await Master(number=2).start(port)
        await later.registered()
        await until(lambda: worker.state() == "ALIVE")
        await later.stop()


async def test_rejected_worker_retries_its_registration(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("sparkd.worker.daemon.REGISTRATION_RETRY_S", 0.05)
    master = await Master().start()
    master.accepts = False
    async with working(settings(tmp_path, master.port)) as worker:
        await master.registered()
        master.send(wire.Refused("the address is taken"))
        await until(lambda: any("the address is taken" in text for text in worker.operator_warnings()))
        master.accepts = True
        await master.registered(2)
        await until(lambda: worker.state() == "ALIVE" and not worker.operator_warnings())
    await master.stop()


async def test_decommissioning_is_reported_and_keeps_processes_running(tmp_path: Path) -> None:
    master = await Master().start()
    async with working(settings(tmp_path, master.port)) as worker:
        await master.registered()
        master.launch(shell("while [ ! -e go ]; do sleep 0.02; done; exit 0"))
        await master.report("RUNNING")
        master.send(wire.Decommission(master.epoch))
        await until(lambda: any(isinstance(message, wire.Decommissioned) for message in master.messages))
        assert worker.state() == "DECOMMISSIONED"
        master.send(wire.Leading(master.epoch))
        assert (await master.registered(2)).worker.decommissioned
        await until(lambda: (tmp_path / "driver-1/1").exists())
        (tmp_path / "driver-1/1/go").touch()
        await master.report("FINISHED")
    await master.stop()


async def test_supervised_restart_waits_for_a_leader_after_the_worker_timeout(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(supervise, "FIRST_WAIT_S", 0.05)
    master = await Master().start()
    async with working(settings(tmp_path, master.port, worker_timeout_s=0.1)) as worker:
        await master.registered()
        master.launch(shell("echo x >> ran; while [ ! -e go$(wc -l < ran) ]; do sleep 0.02; done; exit 1", supervise=True))
        work = tmp_path / "driver-1/1"
        await until(lambda: (work / "ran").exists())
        port = master.port
        await master.stop()
        await until(lambda: not worker._pool.leader_contact.is_set())
        (work / "go1").touch()
        await until(lambda: "restarting after" in worker.running_processes()[0].message)
        await asyncio.sleep(0.3)  # Wait longer than the restart back-off.
        assert (work / "ran").read_text() == "x\n"
        again = await Master(number=2).start(port)
        await until(lambda: (work / "ran").read_text() == "x\nx\n")
        await until(lambda: any(entry.runs == 2 for entry in again.entries()))
        await again.stop()


async def test_full_disk_is_reported_and_nothing_starts_without_a_journal_entry(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("sparkd.processes.pool.RETRY_S", 0.02)
    real = os.pwrite

    def full(fd: int, data: bytes, offset: int) -> int:
        raise OSError(errno.ENOSPC, "No space left on device")

    master = await Master().start()
    async with working(settings(tmp_path, master.port)) as worker:
        await master.registered()
        monkeypatch.setattr(os, "pwrite", full)
        master.launch(command("touch", str(tmp_path / "ran")))
        error = await master.report("SUBMITTED")
        assert "No space left on device" in error.message and error.seq == 0
        assert any("accepts no new work" in text for text in worker.operator_warnings())
        monkeypatch.setattr(os, "pwrite", real)
        await until(lambda: worker.journal_backlog() == 0 and not worker.running_processes() and not worker.operator_warnings())
        master.launch(shell("exit 0"), ref(2))
        await master.report("FINISHED", ref(2))
    assert not (tmp_path / "ran").exists()
    await master.stop()


@pytest.mark.parametrize(
    ("change", "code", "why"),
    [({}, 2, "another worker"), ({"port": -1}, 1, "SPARK_WORKER_PORT.*in use")],
)
async def test_startup_errors_are_logged_and_set_the_exit_code(
    tmp_path: Path, change: dict[str, int], code: int, why: str, caplog: pytest.LogCaptureFixture
) -> None:
    async with working(settings(tmp_path / "a", 1)) as worker:
        taken = {"port": worker.address()[1]} if change else {}
        assert await run_worker(settings(tmp_path / ("b" if change else "a"), 1, **taken)) == code
        assert re.search(why, caplog.text)


async def test_missing_resources_are_errors(tmp_path: Path) -> None:
    master = await Master().start()
    async with working(settings(tmp_path, master.port)) as worker:
        await master.registered()
        master.launch(command("true", resource="/no/such/app.jar", supervise=True))
        error = await master.report("ERROR")
        assert "/no/such/app.jar" in error.message and "no such file" in error.message
        master.launch(command("/no/such/program"), ref(2))
        assert "cannot run /no/such/program" in (await master.report("ERROR", ref(2))).message
        (tmp_path / "tool").write_text("#!/bin/sh\necho from tool\n")
        (tmp_path / "tool").chmod(0o755)
        master.launch(command("./tool", resource=str(tmp_path / "tool"), environment={"S": "secret"}), ref(3))
        await master.report("FINISHED", ref(3))
        assert worker.read_log("driver-1", 3, "stdout", None, 99).text == b"from tool\n"
        assert worker.job_name_and_command("driver-1") == {"name": "test", "kind": "command", "command": "./tool"}
        for bad in (("driver-9", 1, "stdout"), ("..", 1, "stdout"), ("driver-1/..", 1, "stdout"), ("driver-1", 77, "stdout")):
            with pytest.raises(KeyError):
                worker.read_log(*bad, None, 10)
        assert worker.job_name_and_command("../..") == {}
    left = b"".join(live_files.contents(find_worker_directories(tmp_path).control).values())
    assert b"secret" not in left
    await master.stop()


@given(st.integers(0, 100), st.booleans(), st.floats(0, 1, exclude_max=True))
def test_backoff_is_bounded(attempt: int, urgent: bool, share: float) -> None:
    pause = reconnect_delay_s(attempt, urgent, share)
    assert 0.05 <= pause <= (3.0 if urgent else 15.0)
    assert attempt or pause < 0.16


def test_epochs_compare_only_within_a_cluster() -> None:
    assert epoch_verdict(None, Epoch("a", 1)) == "obey"
    assert [epoch_verdict(Epoch("a", 5), Epoch("a", number)) for number in (4, 5, 6)] == ["stale", "obey", "obey"]
    assert epoch_verdict(Epoch("a", 5), Epoch("b", 99)) == "foreign"


def test_failed_startup_releases_the_work_directory_lock(tmp_path: Path) -> None:
    (tmp_path / ".sparkd").mkdir()
    (tmp_path / ".sparkd/state.json").write_text("{")
    for _ in range(2):  # The second try would fail differently if the lock were still held.
        with pytest.raises(WorkDirError, match="is damaged"):
            Worker(settings(tmp_path, 1))


async def test_worker_registers_only_after_it_has_stored_the_epoch(tmp_path, monkeypatch):
    def fail_once(layout, state):
        if state.epoch and errors:
            raise errors.pop()
        save_state(layout, state)

    errors = [OSError(errno.ENOSPC, "No space left on device")]
    monkeypatch.setattr("sparkd.worker.daemon.save_state", fail_once)
    master = await Master().start()
    async with working(settings(tmp_path, master.port)):
        assert (await master.registered()).seen == load_state(find_worker_directories(tmp_path)).epoch == master.epoch
    await master.stop()


async def test_failover_within_the_worker_timeout_does_not_block_later_restarts(tmp_path):
    master = await Master().start()
    async with working(settings(tmp_path, master.port)) as worker:
        await master.registered()
        master.send(wire.Standby())
        timeout = await until(lambda: worker._forget_leader)
        master.send(wire.Leading(master.epoch))
        await until(lambda: worker.state() == "ALIVE")
        assert timeout.cancelled()
    await master.stop()
