"""Output that a full disk has dropped is a gap for `--follow` and `sparkd logs`."""

from __future__ import annotations

import os
from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path

import pytest
from cli_jobs import COMMAND, Captured, Harness, WorkerWithLogs
from support.daemons.cli_masters import Masters
from support.daemons.full_disk import write_log_with_gap
from support.daemons.http_fakes import WORKER, report

from sparkd import cli
from sparkd.client.rest import connect
from sparkd.commands.follow import start_and_follow_driver
from sparkd.core.events import SubmitDriver, WorkerRegistered
from sparkd.core.values import DriverDescription
from sparkd.http.server import start_worker_server

CAUSE = "No space left on device"


@pytest.fixture
def harness(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Harness]:
    with Masters(1) as masters:
        monkeypatch.setenv("SPARKD_MASTERS", masters.text)
        worker = masters.run(start_worker_server(WorkerWithLogs(directory=tmp_path)))
        masters.running.append(worker)
        masters[0].handle(WorkerRegistered(replace(WORKER, web_ui=f"http://127.0.0.1:{worker.web_port}")))
        yield Harness(masters, worker, tmp_path)


def start_driver_with_gap(harness: Harness, stream: str, after: bytes, description: DriverDescription = COMMAND) -> str:
    driver_id = harness.masters[0].handle(SubmitDriver(0, description)).id
    harness.write(f"{driver_id}/1")
    write_log_with_gap(harness.directory / driver_id / "1" / stream, after)
    return driver_id


def follow(driver_id: str) -> int:
    return start_and_follow_driver(lambda: connect("", os.environ), lambda *_: driver_id, "", show_progress=False)


@pytest.mark.parametrize("after", [b"", b"after\n"], ids=["silent", "prints again"])
@pytest.mark.parametrize(("stream", "follow_code", "logs_code"), [("stdout", 122, 1), ("stderr", 0, 0)])
def test_a_gap_is_reported_and_fails_only_for_stdout(
    harness: Harness, capfd: Captured, after: bytes, stream: str, follow_code: int, logs_code: int
) -> None:
    driver_id = start_driver_with_gap(harness, stream, after)
    harness.masters[0].handle(report(driver_id, "FINISHED", 1, exit_code=0))
    assert follow(driver_id) == follow_code
    assert capfd.readouterr().err.count(f"A part of {stream} is lost") == 1
    for options in ([], ["--follow"], ["--tail", "100"]):
        assert cli.run(["logs", *options, driver_id]) == logs_code
        out, err = capfd.readouterr()
        assert CAUSE in err and "before\n" in out + err and (out + err).count("after\n") == len(after.splitlines())


@pytest.mark.parametrize(("state", "exit_code"), [("FAILED", 7), ("KILLED", 143)])
def test_an_unsuccessful_job_keeps_its_exit_code(harness: Harness, capfd: Captured, state: str, exit_code: int) -> None:
    driver_id = start_driver_with_gap(harness, "stdout", b"")
    harness.masters[0].handle(report(driver_id, state, 1, exit_code=exit_code))
    assert follow(driver_id) == exit_code
    assert CAUSE in capfd.readouterr().err


def test_a_gap_in_an_earlier_attempt_fails_the_command_that_has_printed_it(harness: Harness, capfd: Captured) -> None:
    master = harness.masters[0]
    driver_id = start_driver_with_gap(harness, "stdout", b"after\n", replace(COMMAND, supervise=True))
    master.handle(report(driver_id, "RELAUNCHING", 1))
    harness.write(f"{driver_id}/2", "complete\n")
    finished = report(driver_id, "FINISHED", 2, exit_code=0)
    master.handle(replace(finished, report=replace(finished.report, ref=replace(finished.report.ref, number=2))))
    assert master.core.find_driver(driver_id).state.value == "FINISHED"
    assert follow(driver_id) == 122
    assert capfd.readouterr().out.endswith("after\ncomplete\n")
    logs = ["logs", "--follow", driver_id]
    assert cli.run([*logs, "--attempt", "1"]) == 1
    assert cli.run(logs) == 0
