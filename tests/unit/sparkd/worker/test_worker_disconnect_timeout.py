"""Disconnect timeouts on a real worker with real shims. The leader's minimum does not apply here."""

import asyncio
import errno
import os
import time

import pytest
from support.daemons.worker_harness import Master, command, ref, settings, until, working
from support.polling import is_running

from sparkd.core.features import DISCONNECT_TIMEOUTS
from sparkd.core.values import Epoch
from sparkd.processes import contact, files, shim
from sparkd.processes.control_dir import find_worker_directories
from sparkd.processes.runs import DisconnectTimeout, Run, ShimSpec
from sparkd.rpc import messages as wire
from sparkd.util.clock import seconds_since_boot

TIMEOUT_S = 3.0


@pytest.fixture(params=["child", "unit"])
def way(request):
    return {"launcher": request.getfixturevalue("launcher").socket} if request.param == "unit" else {}


def sleeper(directory, **options):
    """Return a driver that ignores SIGTERM, and records the pid of its child."""
    script = f"trap '' TERM; sleep 600 & echo $! >{directory}/tmp; mv {directory}/tmp {directory}/pid; wait"
    return command("sh", "-c", script, **{"disconnect_timeout_s": TIMEOUT_S, **options})


async def started(directory):
    await until((directory / "pid").exists)
    return int((directory / "pid").read_text())


async def test_echoes_keep_a_driver_alive_across_a_worker_restart_and_their_absence_kills_it(way, tmp_path):
    master = await Master().start()
    given = settings(tmp_path / "work", master.port, heartbeat_s=0.1, **way)
    async with working(given, "leave"):
        await master.registered()
        master.launch(sleeper(tmp_path))
        master.launch(command("sleep", "600"), other := ref(1, "without"))
        pid = await started(tmp_path)
        await master.report("RUNNING", other)
    async with working(given) as worker:
        await asyncio.sleep(TIMEOUT_S + 1)
        assert is_running(pid)
        master.echoes = False
        report = await master.report("RELAUNCHING")
        assert report.evicted and "disconnect timeout expired" in report.message and not is_running(pid)
        assert list(worker._pool.active) == [other]
        await until(lambda: not worker._pool.contact.contact_file_path(ref()).exists())
    await master.stop()


async def test_the_shim_needs_no_worker_to_kill_its_driver(way, tmp_path):
    master = await Master().start()
    async with working(settings(tmp_path / "work", master.port, heartbeat_s=0.1, **way), "leave"):
        await master.registered()
        master.launch(sleeper(tmp_path, supervise=True))
        pid = await started(tmp_path)
    await until(lambda: not is_running(pid))
    await master.stop()


async def test_a_driver_starts_only_after_an_echo_and_a_kill_request_precedes_it(tmp_path):
    master = await Master().start()
    master.echoes = False
    async with working(settings(tmp_path / "work", master.port, heartbeat_s=0.1)):
        await master.registered()
        master.launch(sleeper(tmp_path))
        await until(lambda: sum(isinstance(one, wire.Heartbeat) and one.sent_s is not None for one in master.messages) > 5)
        master.end()
        master.echoes = True
        await master.report("KILLED")
        assert not (tmp_path / "pid").exists()
    await master.stop()


async def test_a_kill_request_that_waits_for_the_disk_stops_no_other_driver(tmp_path, monkeypatch):
    master, disk = await Master().start(), asyncio.Event()
    async with working(settings(tmp_path / "work", master.port, heartbeat_s=0.1, driver_terminate_timeout_s=0.1)) as worker:
        await master.registered()
        master.launch(sleeper(tmp_path))
        master.launch(command("sleep", "600"), other := ref(1, "other"))
        pid = await started(tmp_path)
        monkeypatch.setattr(worker._journal, "append_kill_request", lambda *_: disk.wait())
        master.end(other)
        await asyncio.sleep(TIMEOUT_S + 1)
        disk.set()
        await master.report("KILLED", other)
        assert is_running(pid)
    await master.stop()


async def test_a_shim_that_starts_after_the_timeout_runs_nothing(tmp_path):
    timeout = DisconnectTimeout(1.0, str(tmp_path / "contact"), seconds_since_boot() - 1.0)
    (tmp_path / "contact").write_text(str(seconds_since_boot()))
    order = ShimSpec(("/bin/sh", "-c", ": >ran"), {}, tmp_path, 1000, 1, 1.0, disconnect_timeout=timeout)
    failed = await Run(tmp_path / "1-1").start(order)
    assert failed.error_code == shim.UNWRITABLE and not (tmp_path / "ran").exists()


def test_a_time_in_the_future_does_not_postpone_the_deadline(tmp_path):
    (tmp_path / "contact").write_text(str(seconds_since_boot() + 1000))
    deadline = shim.DisconnectDeadline(0.2, str(tmp_path / "contact"), seconds_since_boot())
    deadline.is_disconnect_timeout_expired()
    time.sleep(0.2)
    assert deadline.is_disconnect_timeout_expired()


def test_an_echo_from_before_a_reboot_is_ignored(tmp_path, monkeypatch):
    monkeypatch.setenv("RUNTIME_DIRECTORY", str(tmp_path / "run"))
    record = contact.Contact(find_worker_directories(tmp_path / "work"))
    sent_s = record.record_heartbeat_send_time()
    record.record_heartbeat_echo(sent_s - 1, [ref()])
    assert not list((tmp_path / "run").iterdir())
    record.record_heartbeat_echo(sent_s, [ref()])
    assert float(record.contact_file_path(ref()).read_text()) == pytest.approx(sent_s, abs=1e-5)


async def test_a_worker_without_a_private_directory_does_not_offer_the_feature(tmp_path, monkeypatch):
    (tmp_path / "run").mkdir()
    (tmp_path / "run").chmod(0o777)
    monkeypatch.setenv("RUNTIME_DIRECTORY", str(tmp_path / "run"))
    master = await Master().start()
    async with working(settings(tmp_path / "work", master.port)):
        assert DISCONNECT_TIMEOUTS not in (await master.registered()).worker.features
    await master.stop()


def test_a_new_leaders_epoch_needs_no_free_disk_space(tmp_path, monkeypatch):
    layout, write = find_worker_directories(tmp_path / "work"), os.write
    layout.create_directories()
    files.save_state(layout, files.State("worker"))

    def write_to_full_disk(fd, data):
        if os.fstat(fd).st_blocks == 0:
            raise OSError(errno.ENOSPC, os.strerror(errno.ENOSPC))
        return write(fd, data)

    with monkeypatch.context() as patch:
        patch.setattr(os, "write", write_to_full_disk)
        files.save_state(layout, files.State("worker", Epoch("c1", 2)))
    assert files.load_state(layout).epoch == Epoch("c1", 2)
