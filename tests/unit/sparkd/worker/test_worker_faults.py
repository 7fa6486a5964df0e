"""When two masters claim leadership, the worker's epoch never decreases and the old leader never replaces the new leader."""

from __future__ import annotations

import asyncio
import time
from pathlib import Path

import pytest
from support.daemons.worker_harness import Master, ref, settings, shell, until, working

from sparkd.core.values import Epoch
from sparkd.processes.control_dir import find_worker_directories
from sparkd.processes.files import Layout, State, load_state, save_state
from sparkd.rpc import messages as wire
from sparkd.worker import daemon as module


async def test_concurrent_leaders_never_lower_the_stored_epoch(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """The write of the lower epoch takes longer than that of the higher one."""

    def slow(layout: Layout, state: State) -> None:
        if state.epoch is not None and state.epoch.number == 6:
            time.sleep(0.3)
        save_state(layout, state)

    monkeypatch.setattr(module, "save_state", slow)
    masters = [await Master(number=number).start() for number in (6, 7)]
    for master in masters:
        master.leads = False
    async with working(settings(tmp_path, *(master.port for master in masters))) as worker:
        await until(lambda: all(master.connections for master in masters))
        masters[0].send(wire.Leading(masters[0].epoch))
        await asyncio.sleep(0.05)
        masters[1].send(wire.Leading(masters[1].epoch))
        await masters[1].registered()
        await asyncio.sleep(0.4)
        assert worker.epoch() == Epoch("c1", 7) and worker._leader is not None
        assert worker._leader.port == masters[1].port
        stored = load_state(find_worker_directories(tmp_path))
        assert stored is not None and stored.epoch == Epoch("c1", 7)
    for master in masters:
        await master.stop()


@pytest.mark.parametrize("other", [Epoch("c1", 5), Epoch("c2", 9)])
async def test_rejected_worker_does_not_register_with_a_stale_or_foreign_leader(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, other: Epoch
) -> None:
    monkeypatch.setattr(module, "REGISTRATION_RETRY_S", 0.05)
    new, old = await Master(number=7).start(), await Master(other.cluster_id, other.number).start()
    old.leads = new.accepts = False
    async with working(settings(tmp_path, new.port, old.port)) as worker:
        await new.registered()
        await until(lambda: old.connections)
        old.send(wire.Leading(other))
        await until(lambda: worker.metric_values()["refused_stale_commands_total"] + worker.metric_values()["foreign_leaders_total"])
        new.send(wire.Refused("its address is taken"))
        await new.registered(2)  # The worker retries only with the current leader.
        await asyncio.sleep(0.2)
        assert not old.registers and worker.epoch() == Epoch("c1", 7)
    await new.stop()
    await old.stop()


async def test_driver_does_not_run_twice_after_journal_loss(tmp_path: Path) -> None:
    """The leader has no record that the driver started, so it sends the launch command again."""
    master = await Master().start()
    master.acknowledges = False
    async with working(settings(tmp_path, master.port)):
        await master.registered()
        master.launch(shell("echo x >> ran; exit 4"))
        await master.report("FAILED")
    find_worker_directories(tmp_path).journal_file.unlink()
    async with working(settings(tmp_path, master.port)):
        assert (await master.registered(2)).processes == ()
        master.messages.clear()
        master.launch(shell("echo x >> ran; exit 4"))
        failed = await master.report("FAILED")
        assert failed.exit_code == 4 and (find_worker_directories(tmp_path).process_work_dir(ref().owner, 1) / "ran").read_text() == "x\n"
    await master.stop()
