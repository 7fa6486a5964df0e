"""A worker creates a driver's record of writes, reports it, and releases a waiting write after the leader's confirmation."""

from __future__ import annotations

import asyncio
import errno
import os
import shutil
import signal
from dataclasses import replace
from pathlib import Path

import pytest
from support.daemons.worker_harness import Master, command, ref, settings, until, working

from sparkd.core.features import WRITE_RECORDS
from sparkd.core.values import DriverDescription, Epoch, StoredWrites, Writes
from sparkd.processes import job_files, notices, write_records
from sparkd.rpc import messages as wire

ORDERS = Writes(("orders",))
RECORD = 'echo "write orders" >>"$SPARKD_WRITES_FILE"'
WAIT = 'until test -e "$SPARKD_WRITES_STORED-{}"; do sleep 0.02; done'
WAITS = {"disconnect_timeout_s": 600}


def job(script: str, **options) -> DriverDescription:
    return command("/bin/sh", "-c", script, **{"retries": 1, "leader_stores_writes": True, **options})


def running_reports(master: Master, writes: Writes) -> int:
    return sum(report.state == "RUNNING" and report.writes == writes for report in master.entries())


def confirm(master: Master, writes: Writes, which=None) -> None:
    master.send(wire.Ack(master.epoch, 0, stored_writes=StoredWrites(which or ref(), writes)))


@pytest.mark.parametrize(
    ("content", "expected"),
    [
        (b"", Writes()),
        (b"write a b\ntransaction c\nwrite a b\n", Writes(("a b",), ("c",))),
        (b"write a\nwrite b\nwrite c\nwrite d\ntransaction e\n", Writes(("a", "b", "c"), ("e",))),
        (b"write a\x1b[0m\xff\nwrite \x07\n", Writes(("a[0m\ufffd", "an unnamed target"))),
        (b"write " + 400 * b"x" + b"\n", Writes((297 * "x" + "...",))),
        (b"garbage\nwrite a\nwri", Writes(("a",))),
        (b"write a", None),
        (b"\n", None),
        (b"\0\0\0\0", None),
        (b"transaction a\ngarbage\n", None),
    ],
)
def test_a_damaged_record_never_means_no_writes(content: bytes, expected: Writes | None) -> None:
    assert write_records.parse_record(content) == expected


def test_a_write_in_the_middle_of_a_large_record_is_unknown(tmp_path: Path) -> None:
    transactions = b"transaction a\n" * (notices.READ_BYTES // 10)
    (tmp_path / write_records.FILE).write_bytes(transactions + b"write b\n" + transactions)
    assert write_records.read_record(tmp_path) is None


@pytest.mark.parametrize("plant", [os.symlink, os.link, lambda _, path: os.mkfifo(path), lambda _, path: path.mkdir()])
def test_the_worker_neither_changes_nor_reads_a_planted_file(tmp_path: Path, plant) -> None:
    private = tmp_path / "private"
    private.write_text("write secret\n")
    plant(private, tmp_path / write_records.FILE)
    write_records.create_record(tmp_path, tmp_path)
    assert write_records.read_record(tmp_path) is None
    assert private.read_text() == "write secret\n"


def test_a_new_record_is_flushed_with_its_directories(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    flushed = []
    monkeypatch.setattr(os, "fsync", lambda descriptor: flushed.append(Path(f"/proc/self/fd/{descriptor}").readlink()))
    directory = tmp_path / "driver-1/1"
    directory.mkdir(parents=True)
    write_records.create_record(directory, tmp_path)
    assert flushed == [directory / write_records.FILE, directory, directory.parent, tmp_path]


@pytest.mark.parametrize(
    ("description", "state", "expected"),
    [
        (job(f"{RECORD}; exit 1"), "FAILED", ORDERS),
        (job(RECORD), "FINISHED", ORDERS),
        (job("exit 1"), "FAILED", Writes()),
        (job('rm "$SPARKD_WRITES_FILE"; exit 1'), "FAILED", None),
        (job('test -z "$SPARKD_WRITES_FILE"', retries=0), "FINISHED", None),
        (replace(job(""), argv=("/no/such/command",)), "ERROR", Writes()),
        (job('test -n "$SPARKD_WRITES_REJECTED"', leader_stores_writes=None), "FINISHED", Writes()),
    ],
    ids=["failed", "finished", "no write", "deleted", "not recording", "never started", "older master"],
)
async def test_the_final_report_has_the_record(tmp_path: Path, description, state, expected) -> None:
    master = await Master().start()
    async with working(settings(tmp_path / "work", master.port)):
        assert WRITE_RECORDS in (await master.registered()).worker.features
        master.launch(description)
        assert (await master.report(state)).writes == expected
    await master.stop()
    assert job_files.list_all_changes(tmp_path / "work/driver-1/1") == ([], [])


async def test_a_repeatable_spark_driver_does_not_start_under_an_older_master(tmp_path: Path) -> None:
    master = await Master().start()
    program = tmp_path / "job.py"
    program.write_text("")
    description = DriverDescription("python", resource=str(program), retries=1, memory_mb=64)
    async with working(settings(tmp_path / "work", master.port)):
        await master.registered()
        master.launch(description)
        report = await master.report("SUBMITTED")
        master.launch(replace(description, leader_stores_writes=True), ref(2))
        await master.report("FINISHED", ref(2))
    await master.stop()
    assert "finish the upgrade" in report.message
    assert report.writes == Writes()


async def test_a_stopped_worker_reports_the_record(tmp_path: Path) -> None:
    master = await Master().start()
    async with working(settings(tmp_path / "work", master.port)):
        await master.registered()
        master.launch(job(f"{RECORD}; touch {tmp_path}/recorded; sleep 600"))
        await until((tmp_path / "recorded").exists)
    report = await master.report("RELAUNCHING")
    await master.stop()
    assert (report.evicted, report.writes) == (True, ORDERS)


@pytest.mark.parametrize("loss", ["nothing", "launch.json", "record"])
async def test_a_restarted_worker_reads_the_record_of_a_driver_that_died_meanwhile(tmp_path: Path, loss: str) -> None:
    master = await Master().start()
    given = settings(tmp_path / "work", master.port)
    async with working(given, "leave"):
        await master.registered()
        master.launch(job(f"{RECORD}; echo $$ >{tmp_path}/tmp; mv {tmp_path}/tmp {tmp_path}/pid; exec sleep 600"))
        await until((tmp_path / "pid").exists)
    os.kill(int((tmp_path / "pid").read_text()), signal.SIGKILL)
    if loss == "launch.json":
        next(tmp_path.rglob("launch.json")).unlink()
    if loss == "record":
        shutil.rmtree(tmp_path / "work/driver-1")
    async with working(given):
        report = await master.report("RELAUNCHING" if loss == "launch.json" else "FAILED")
    await master.stop()
    assert report.writes == (None if loss == "record" else ORDERS)


async def test_only_a_confirmation_of_its_kind_and_attempt_releases_a_write(tmp_path: Path, monkeypatch) -> None:
    master = await Master().start()
    monkeypatch.setattr(write_records, "RESEND_S", 0.05)
    both = Writes(("orders",), ("delta",))
    steps = ('echo "transaction delta" >>"$SPARKD_WRITES_FILE"', WAIT.format("transaction"), RECORD, WAIT.format("write"))
    async with working(settings(tmp_path / "work", master.port, heartbeat_s=0.05)):
        await master.registered()
        master.launch(job("; ".join(steps), **WAITS))
        await until(lambda: running_reports(master, Writes(transactions=("delta",))))
        confirm(master, Writes(transactions=("delta",)))
        await until(lambda: running_reports(master, both))
        master.send(wire.Ack(master.epoch, 100))
        confirm(master, both, ref(2))
        await until(lambda: running_reports(master, both) >= 5)
        assert not (tmp_path / "work/driver-1/1/.sparkd-stored-write").exists()
        confirm(master, both)
        assert (await master.report("FINISHED")).writes == both
        await asyncio.sleep(3 * write_records.POLL_S)
    await master.stop()
    assert master.entries()[-1].state == "FINISHED"
    assert job_files.list_all_changes(tmp_path / "work/driver-1/1") == ([], [])


async def test_a_write_is_reported_again_after_a_worker_restart_and_a_failover(tmp_path: Path) -> None:
    master = await Master().start()
    given = settings(tmp_path / "work", master.port)
    async with working(given, "leave"):
        await master.registered()
        master.launch(job(f'{RECORD}; {WAIT.format("write")}; rm "$SPARKD_WRITES_FILE"', **WAITS))
        await until(lambda: running_reports(master, ORDERS))
    master.messages.clear()
    async with working(given):
        await until(lambda: running_reports(master, ORDERS))
        master.epoch = Epoch("c1", 2)
        master.send(wire.Leading(master.epoch))
        assert [report.writes for report in (await master.registered(3)).processes] == [ORDERS]
        confirm(master, ORDERS)
        assert (await master.report("FINISHED")).writes == ORDERS
    await master.stop()


async def test_a_marker_that_cannot_be_created_is_requested_again(tmp_path: Path, monkeypatch) -> None:
    master = await Master().start()
    failures = []

    def fail_on_full_disk(path: Path) -> None:
        failures.append(path)
        raise OSError(errno.ENOSPC, "No space left on device")

    async with working(settings(tmp_path / "work", master.port)):
        await master.registered()
        master.launch(job(f"{RECORD}; {WAIT.format('write')}", **WAITS))
        await until(lambda: running_reports(master, ORDERS))
        with monkeypatch.context() as patch:
            patch.setattr(write_records, "_create_marker", fail_on_full_disk)
            confirm(master, ORDERS)
            await until(lambda: failures)
        master.messages.clear()
        await until(lambda: running_reports(master, ORDERS))
        confirm(master, ORDERS)
        await master.report("FINISHED")
    await master.stop()
