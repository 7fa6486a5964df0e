"""Following a driver through real HTTP servers: long polls, a lost worker that returns, no leader, and an executor that never fits."""

from __future__ import annotations

import math
import os
import threading
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from pathlib import Path
from types import SimpleNamespace

import pytest
from cli_jobs import COMMAND, Captured, Harness, WorkerWithLogs
from support.daemons.cli_masters import Masters
from support.daemons.http_fakes import WORKER, report
from support.polling import DEADLINE_S, until

from sparkd import cli
from sparkd.client import logs, rest
from sparkd.client.rest import Client, ClientError, connect
from sparkd.commands.progress import Progress
from sparkd.core.events import RegisterApplication, SubmitDriver, Tick, WorkerDisconnected, WorkerRegistered
from sparkd.core.values import ApplicationDescription, Now, ResourceProfile
from sparkd.http import log_relay
from sparkd.http.server import start_worker_server

#: A long poll of this length fails its test, unless an event ends it.
LONG_S = 600


@pytest.fixture
def harness(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Harness]:
    monkeypatch.setattr(log_relay, "MAX_WAIT_S", LONG_S)
    monkeypatch.setattr(log_relay, "CHECK_S", 0.02)
    with Masters(1, max_connections=3) as masters:
        monkeypatch.setenv("SPARKD_MASTERS", masters.text)
        worker = masters.run(start_worker_server(WorkerWithLogs(directory=tmp_path)))
        masters.running.append(worker)
        masters[0].handle(WorkerRegistered(replace(WORKER, web_ui=f"http://127.0.0.1:{worker.web_port}")))
        yield Harness(masters, worker, tmp_path)


def long_poll(driver_id: str, state: str = "RUNNING") -> logs.Chunk:
    client = connect("", os.environ, patience_s=0)
    client.driver(driver_id)
    return logs.read_chunk(client, logs.Process(driver_id), "stdout", 0, None, logs.Wait(LONG_S, state, {"stdout": 0, "stderr": 0}))


@pytest.mark.parametrize("event", ["stdout", "stderr", "exit", "standby"])
def test_a_long_poll_ends_with_the_next_event(harness: Harness, monkeypatch: pytest.MonkeyPatch, event: str) -> None:
    master, checks, read_output = harness.masters[0], [], WorkerWithLogs.read_output
    monkeypatch.setattr(WorkerWithLogs, "read_output", lambda *arguments: checks.append(1) or read_output(*arguments))
    driver_id = master.handle(SubmitDriver(0, COMMAND)).id
    events: dict[str, Callable[[], object]] = {
        "stdout": lambda: harness.write(f"{driver_id}/1", stdout="out"),
        "stderr": lambda: harness.write(f"{driver_id}/1", stderr="err"),
        "exit": lambda: master.handle(report(driver_id, "FINISHED", 1, exit_code=0)),
        "standby": lambda: (harness.masters.lead(None), master.handle(Tick())),
    }
    pool = ThreadPoolExecutor()
    waiting = pool.submit(long_poll, driver_id)
    until(lambda: len(checks) > 2)
    assert pool.submit(long_poll, driver_id).result(DEADLINE_S).state == "RUNNING"  # The only slot is taken, so this request does not wait.
    assert not waiting.done()
    events[event]()
    if event == "standby":
        assert isinstance(waiting.exception(30), ClientError)
    else:
        assert (waiting.result(DEADLINE_S).data, waiting.result().ended) == (b"out" if event == "stdout" else b"", event == "exit")
    pool.shutdown()


def test_a_long_poll_does_not_wait_if_the_state_has_changed_already(harness: Harness) -> None:
    assert long_poll(harness.masters[0].handle(SubmitDriver(0, COMMAND)).id, "SUBMITTED").state == "RUNNING"


def test_the_output_of_a_lost_attempt_that_finishes_is_complete(harness: Harness, monkeypatch: pytest.MonkeyPatch) -> None:
    master, output, warnings = harness.masters[0], bytearray(), []
    info = master.core.workers[WORKER.id].info
    driver_id = master.handle(SubmitDriver(0, replace(COMMAND, supervise=True))).id
    harness.write(f"{driver_id}/1", "start ")
    master.handle(WorkerDisconnected(WORKER.id))
    master.core.handle_event(Tick(), Now(master.core.last_event_ms + 100_000, (master.core.next_deadline() or 0) + 100))
    assert master.core.drivers[driver_id].attempt == 2

    def worker_returns(_: float) -> None:
        (harness.directory / driver_id / "1/stdout").write_text("start RESULT=42")
        master.handle(WorkerRegistered(info, (report(driver_id, "FINISHED", 1, exit_code=0).report,)))

    reader = logs.Reader(connect("", os.environ), logs.Process(driver_id, 1), lambda _, data: output.extend(data), warnings.append)
    reader.follow_output(sleep=worker_returns)
    assert (output, warnings, reader.problem) == (b"start RESULT=42", [], "")


def test_unlimited_patience_reports_the_wait_and_continues_with_the_next_leader(harness: Harness) -> None:
    harness.masters.lead(None)
    assert Client(harness.masters.addresses, patience_s=math.inf, notice=lambda _: harness.masters.lead(0)).drivers() == []
    assert cli.run(["list", "--patience", "forever"]) == 0


@pytest.mark.parametrize("option", ["--follow", "--wait"])
@pytest.mark.parametrize(("patience", "code"), [((), 0), (("--patience", "1s"), 1)])
def test_only_an_explicit_timeout_ends_the_wait_for_an_accepted_driver(
    harness: Harness, monkeypatch: pytest.MonkeyPatch, option: str, patience: tuple[str, ...], code: int
) -> None:
    master, notices = harness.masters[0], []
    monkeypatch.setattr(rest, "PATIENCE_S", 1.0)
    monkeypatch.setattr(rest, "NOTICE_INTERVAL_S", 0.5)
    monkeypatch.setattr(rest, "_print_notice", notices.append)
    accepted = threading.Event()
    outlast_outages = Client.disable_leader_timeout
    monkeypatch.setattr(Client, "disable_leader_timeout", lambda client: (outlast_outages(client), accepted.set()))
    with ThreadPoolExecutor() as pool:
        command = pool.submit(cli.run, ["submit", option, *patience, "--memory", "512m", "--", "true"])
        assert accepted.wait(DEADLINE_S)
        harness.masters.lead(None)
        master.handle(Tick())
        until(lambda: command.done() or sum("without a time limit" in notice for notice in notices) > 2)
        (driver_id,) = master.core.drivers
        harness.write(f"{driver_id}/1")
        harness.masters.lead(0)
        master.handle(report(driver_id, "FINISHED", 1, exit_code=0))
        assert command.result(DEADLINE_S) == code


def test_a_submission_does_not_wait_forever(harness: Harness, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(rest, "PATIENCE_S", 0.2)
    harness.masters.lead(None)
    assert cli.run(["submit", "--follow", "--", "true"]) == 1


def driver_with_stdout(harness: Harness, stdout: str) -> str:
    driver_id = harness.masters[0].handle(SubmitDriver(0, COMMAND)).id
    harness.write(f"{driver_id}/1", stdout)
    return driver_id


@pytest.mark.parametrize(("before", "after"), [("", ""), ("first\n", "\nlast\n")])
def test_tail_prints_only_the_end_of_a_huge_line(harness: Harness, capsys: Captured, before: str, after: str) -> None:
    driver_id = driver_with_stdout(harness, before + "x" * (3 << 20) + after)
    assert cli.run(["logs", "--tail", "10", driver_id]) == 0
    out, err = capsys.readouterr()
    assert (out.count("x"), out.replace("x", "")) == (1 << 20, after)
    assert "omit --tail" in err


def test_tail_does_not_limit_the_sum_of_its_lines(harness: Harness, capsys: Captured) -> None:
    line = "x" * 700_000 + "\n"
    assert cli.run(["logs", "--tail", "3", driver_with_stdout(harness, line * 4)]) == 0
    out, err = capsys.readouterr()
    assert (len(out), err) == (3 * len(line), "")


def test_the_advice_does_not_doubt_the_address_of_a_standby(harness: Harness, capsys: Captured) -> None:
    harness.masters.lead(None)
    assert cli.run(["list", "--patience", "1s"]) == 1
    err = capsys.readouterr().err
    assert "--patience forever" in err and "--masters" not in err


@pytest.mark.parametrize(("memory", "warned"), [("64g", True), ("512m", False)])
def test_the_submission_reports_an_executor_that_fits_no_worker(harness: Harness, capsys: Captured, memory: str, warned: bool) -> None:
    assert cli.run(["submit", "--py", "file:/a.py", "--memory", "512m", "--executor-memory", memory]) == 0
    out, err = capsys.readouterr()
    assert ("warning: No worker is large enough for the job's executor with 1 core(s) and 65536 MiB" in err) == warned
    assert cli.run(["explain", out.strip()]) == 0
    assert ("No worker is large enough" in capsys.readouterr().out) == warned


@pytest.mark.parametrize(("submitted", "memory_mb", "warned"), [("512m", 65536, True), ("64g", 512, False)])
def test_the_size_that_the_program_sets_takes_precedence(
    harness: Harness, capsys: Captured, submitted: str, memory_mb: int, warned: bool
) -> None:
    master, lines, now_s = harness.masters[0], [], 0.0
    assert cli.run(["submit", "--py", "file:/a.py", "--memory", "512m", "--executor-memory", submitted]) == 0
    driver_id = capsys.readouterr().out.strip()
    progress = Progress(connect("", os.environ), driver_id, lines.append, lambda: now_s)
    progress.report_state_change("RUNNING")
    progress.poll_driver_if_due()
    profile = ResourceProfile(0, memory_mb=memory_mb)
    master.handle(RegisterApplication(0, ApplicationDescription("app", address="127.0.0.1:2", driver_id=driver_id, profile=profile)))
    for _ in range(2):
        now_s += 60
        progress.poll_driver_if_due()
    first_lines = [line for line in lines[1:] if not line.startswith("  ")]
    assert ["No worker is large enough" in line for line in first_lines] == [True] * warned
    assert cli.run(["explain", driver_id]) == 0
    out = capsys.readouterr().out
    assert ("No worker is large enough" in out, "Its application has no executors" in out) == (warned, warned)


def test_following_explains_an_unknown_driver_once() -> None:
    lines, now_s = [], 0.0
    client = SimpleNamespace(explain=lambda _: ["Driver d is UNKNOWN: attempt 1 was assigned to w.", "The worker is not responding."])
    progress = Progress(client, "d", lines.append, lambda: now_s)
    progress.report_state_change("UNKNOWN")
    for _ in range(3):
        progress.poll_driver_if_due()
        now_s += 60
    assert lines == ["d UNKNOWN", "sparkd submit: Driver d is UNKNOWN: attempt 1 was assigned to w. The worker is not responding."]


@pytest.mark.parametrize("case", ["default", "off"])
def test_follow_and_status_show_the_link(harness: Harness, capsys: Captured, case: str) -> None:
    options = ["--no-progress"] if case == "off" else []
    assert cli.run(["submit", "--request-id=job", "--", "true"]) == 0
    driver_id = capsys.readouterr().out.strip()
    link = f"/driver/?driverId={driver_id}\n"
    harness.write(f"{driver_id}/1", "out\n")
    harness.masters[0].handle(RegisterApplication(0, ApplicationDescription("app", address="127.0.0.1:2", driver_id=driver_id)))
    assert cli.run(["status", *options, driver_id]) == 0
    out = capsys.readouterr().out
    assert (link in out) == ("0 executors, stages unknown" in out) == (case == "default")
    harness.masters[0].handle(report(driver_id, "FINISHED", 1, exit_code=0))
    assert cli.run(["submit", "--follow", *options, "--request-id=job", "--", "true"]) == 0
    out, err = capsys.readouterr()
    assert (out, link in err, f"{driver_id} took " in err) == ("out\n", case == "default", case != "off")


def test_the_executor_limit_includes_the_memory_for_each_core(harness: Harness) -> None:
    driver_id = harness.masters[0].handle(SubmitDriver(0, COMMAND)).id
    profile = ResourceProfile(0, memory_mb=1000, heap_mb=512, per_core_mb=100)
    harness.masters[0].handle(
        RegisterApplication(0, ApplicationDescription("a", address="127.0.0.1:2", driver_id=driver_id, profile=profile))
    )
    application = connect("", os.environ).driver(driver_id)["last_application"]
    assert (application["cores"], application["executor_limit_mb"]) == (2, 1100)
