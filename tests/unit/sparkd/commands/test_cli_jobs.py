"""Logs, the status of failed drivers, queues and submitters, through real HTTP servers of a master and a worker."""

from __future__ import annotations

import asyncio
import itertools
import json
import os
import re
import signal
import socket
import subprocess
import sys
import urllib.request
from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path

import pytest
from cli_jobs import COMMAND, Captured, Harness, WorkerWithLogs
from support.daemons.cli_masters import Masters
from support.daemons.http_fakes import WORKER, FakeMaster, report, serving
from support.daemons.secure_web import SecureWeb, basic, bearer

from sparkd import cli
from sparkd.client import rest
from sparkd.client.rest import connect, request
from sparkd.commands.progress import Progress
from sparkd.core.cluster import Cluster
from sparkd.core.events import RegisterApplication, SubmitDriver, WorkerRegistered
from sparkd.core.submitter import describe_submitter
from sparkd.core.values import ApplicationDescription, Policy, Queue
from sparkd.http import log_relay
from sparkd.http.server import start_worker_server

SPARK_REQUEST = {"action": "CreateSubmissionRequest", "clientSparkVersion": "4.3.0", "appResource": "a.jar", "mainClass": "Main"}


@pytest.fixture
def harness(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Harness]:
    with Masters(1) as masters:
        monkeypatch.setenv("SPARKD_MASTERS", masters.text)
        masters[0].core = Cluster(Policy(queues=(Queue("etl", 50),)))
        worker = masters.run(start_worker_server(WorkerWithLogs(directory=tmp_path)))
        masters.running.append(worker)
        masters[0].handle(WorkerRegistered(replace(WORKER, web_ui=f"http://127.0.0.1:{worker.web_port}")))
        yield Harness(masters, worker, tmp_path)


def test_logs_of_a_driver(harness: Harness, capsys: Captured) -> None:
    lines = [f"line {number}\n" for number in range(50_000)]
    driver_id = harness.failed_driver("".join(lines), "first\nlast\n")
    for options, expected in (
        ([], ("".join(lines), "first\nlast\n")),
        (["-f", "--stderr"], ("first\nlast\n", "")),
        (["--tail", "1"], (lines[-1], "last\n")),
    ):
        assert cli.run(["logs", *options, driver_id]) == 0
        assert capsys.readouterr() == expected
    body = request(harness.masters.addresses[0], "GET", f"/sparkd/v1/logs/{driver_id}?offset=0&length=999999999").body
    assert body["end"] == log_relay.READ_BYTES < body["total"]
    for query in ("stream=../x", "offset=-1", "length=x", "attempt=1.5"):
        assert request(harness.masters.addresses[0], "GET", f"/sparkd/v1/logs/{driver_id}?{query}").status == 400


def test_logs_of_an_executor(harness: Harness, capsys: Captured) -> None:
    harness.masters[0].handle(RegisterApplication(0, ApplicationDescription("app", address="127.0.0.1:2")))
    (app_id,) = harness.masters[0].core.applications
    harness.write(f"{app_id}/0", "out\n", "err\n")
    assert cli.run(["logs", f"{app_id}/0"]) == 0
    assert capsys.readouterr() == ("out\n", "err\n")
    for wrong in (app_id, f"{app_id}/7"):
        assert cli.run(["logs", wrong]) == 1
        assert f"Use {app_id}/N, where N is an executor such as 0." in capsys.readouterr().err


def test_unavailable_logs_are_explained(harness: Harness, capsys: Captured) -> None:
    driver_id = harness.failed_driver("", "")
    queued = harness.masters[0].handle(SubmitDriver(0, replace(COMMAND, cores=99))).id
    (harness.directory / driver_id / "1" / "stdout").unlink()
    for arguments, message in (
        (["driver-0"], "No driver or application has the id driver-0"),
        ([""], "The id is empty"),
        ([queued], "has not been launched yet"),
        ([driver_id, "--attempt", "2"], "has no attempt 2"),
        ([driver_id], "its logs were removed"),
    ):
        assert cli.run(["logs", *arguments]) == 1
        assert message in capsys.readouterr().err
    harness.masters.running.remove(harness.worker)
    harness.masters.run(harness.worker.close())
    assert cli.run(["status", driver_id]) == 0
    assert f"stderr is unavailable: The log cannot be read from the worker {WORKER.id}" in capsys.readouterr().out


def test_status_of_a_failed_driver(harness: Harness, capsys: Captured) -> None:
    driver_id = harness.failed_driver("", 'Exception in thread "main" E\nCaused by: C\n' + "noise\n" * 9000 + "\tValueError: \x1b[2Jbad\n")
    harness.masters[0].handle(RegisterApplication(0, ApplicationDescription("app", address="127.0.0.1:2", driver_id=driver_id)))
    (app_id,) = harness.masters[0].core.applications
    assert cli.run(["status", driver_id]) == 0
    out = capsys.readouterr().out
    for pattern in ("queue +etl", "submitted_by +alice", f"applications +{app_id}", r"[-\d]+ [:\d]+ +RUNNING +FAILED.*"):
        assert re.search(f"^{pattern}$", out, re.MULTILINE), out
    assert 'Last exception in stderr:\nException in thread "main" E\nCaused by: C\n\nEnd of stderr' in out
    assert out.endswith("output):\n" + "noise\n" * 39 + "    ValueError: ?[2Jbad\n")


def test_list_marks_a_crash_loop(harness: Harness, capsys: Captured) -> None:
    master = harness.masters[0]
    driver_id = master.handle(SubmitDriver(0, replace(COMMAND, supervise=True, queue="etl"))).id
    for run in range(1, 5):
        assert cli.run(["list", "drivers"]) == 0
        assert "crash loop" not in capsys.readouterr().out
        master.handle(report(driver_id, "RUNNING", run, runs=run, started_ms=master.core.drivers[driver_id].submitted_ms + run))
    assert cli.run(["list", "drivers"]) == 0
    assert f" etl\n{driver_id} is in a crash loop (4 runs)" in capsys.readouterr().out


def test_an_unknown_queue_is_rejected_with_the_valid_names(harness: Harness, capsys: Captured) -> None:
    assert cli.run(["submit", "--queue", "elt", "--", "true"]) == 1
    assert "default, etl" in capsys.readouterr().err
    body = {**SPARK_REQUEST, "sparkProperties": {"spark.executorEnv.SPARKD_QUEUE": "elt"}}
    answer = request(harness.masters.addresses[0], "POST", "/v1/submissions/create", body)
    assert (answer.status, answer.body["action"]) == (400, "ErrorResponse")
    assert "default, etl" in answer.body["message"]


def test_options_for_files_and_queues(harness: Harness, capsys: Captured, monkeypatch: pytest.MonkeyPatch) -> None:
    here = harness.directory
    monkeypatch.chdir(here)
    monkeypatch.setenv("SPARK_USER", "zoë")
    for name in ("a.py", "b.py", "env-1.zip"):
        (here / name).touch()
    options = ["--py-files", "*.py", "--files", "hdfs:///x,y", "--archives", "env-*.zip#env", "--conf", "spark.files=old", "--queue", "etl"]
    assert cli.run(["submit", "--py", "a.py", *options]) == 0
    assert re.findall(r"note: (\S+) does not exist on this host", capsys.readouterr().err) == [f"{here}/y"]
    (driver,) = harness.masters[0].core.drivers.values()
    found = [driver.description.properties[f"spark.{key}"] for key in ("submit.pyFiles", "files", "archives")]
    assert found == [f"{here}/a.py,{here}/b.py", f"hdfs:///x,{here}/y", f"{here}/env-1.zip#env"]
    assert (driver.description.queue, driver.description.submitted_by) == ("etl", "zoë (unverified, from 127.0.0.1)")
    for wrong, message in ((["--files", "y"], "--files requires --jar or --py"), (["--follow", "--json"], "cannot be used together")):
        assert cli.run(["submit", *wrong, "--", "true"]) == 2
        assert message in capsys.readouterr().err


def test_options_for_sizes(harness: Harness, capsys: Captured) -> None:
    options = "--executor-memory 4g --executor-cores 2 --total-executor-cores 6 --driver-memory 600m --driver-cores 3"
    assert cli.run(["submit", "--py", "file:/a.py", *options.split(), "--conf", "spark.executor.memory=1g"]) == 0
    (driver,) = harness.masters[0].core.drivers.values()
    found = [driver.description.properties[f"spark.{key}"] for key in ("executor.memory", "executor.cores", "cores.max")]
    assert (found, driver.description.memory_mb, driver.description.cores) == (["4g", "2", "6"], 600, 3)
    for wrong, message in (
        ("--py file:/a.py --executor-memory 512", "--executor-memory '512': at least 1m"),
        ("--py file:/a.py --driver-memory 1.5g", "--driver-memory '1.5g'"),
        ("--py file:/a.py --total-executor-cores 0", "--total-executor-cores"),
    ):
        assert cli.run(["submit", *wrong.split()]) == 2
        assert message in capsys.readouterr().err
    assert len(harness.masters[0].core.drivers) == 1


@pytest.mark.parametrize(("total", "warned"), [("3", True), ("4", False), ("many", False)])
def test_a_core_limit_below_one_executor_is_reported(harness: Harness, capsys: Captured, total: str, warned: bool) -> None:
    assert cli.run(["submit", "--py", "file:/a.py", "--executor-cores", "4", "--conf", f"spark.cores.max={total}"]) == 0
    assert ("=4 (from --executor-cores) exceeds spark.cores.max=" in capsys.readouterr().err) == warned


def test_a_long_claim_cannot_hide_the_mark() -> None:
    assert describe_submitter("", "a\n" + "b" * 5000, "h") == "a?" + "b" * 62 + "... (unverified, from h)"


async def test_a_secure_cluster_records_authenticated_names_and_relays_logs_to_viewers(tmp_path: Path) -> None:
    secure = SecureWeb(tmp_path)
    master = FakeMaster(settings=secure.master())
    async with serving(master, secure.context()) as client:
        worker = await start_worker_server(WorkerWithLogs(secure.worker(), directory=tmp_path))
        master.handle(WorkerRegistered(replace(WORKER, web_ui=f"https://127.0.0.1:{worker.web_port}")))
        own = {"description": {"kind": "command", "argv": ["true"]}}
        spark = {**SPARK_REQUEST, "sparkProperties": {}, "environmentVariables": {"SPARK_USER": "root"}}
        for path, body in (("/sparkd/v1/drivers", own), ("/v1/submissions/create", spark)):
            for login in (basic("otto"), bearer(sub="airflow"), bearer(sub="sparkd")):
                assert (await client.rest(path, "POST", json=body, headers={**login, "X-Sparkd-User": "root"})).status == 200
        drivers = list(master.core.drivers.values())
        assert [driver.description.submitted_by for driver in drivers] == ["otto", "airflow", "root (unverified, from 127.0.0.1)"] * 2
        log = tmp_path / drivers[0].id / "1" / "stderr"
        await asyncio.to_thread(log.parent.mkdir, parents=True)
        await asyncio.to_thread(log.write_text, "abc")
        path = f"/sparkd/v1/logs/{drivers[0].id}?stream=stderr"
        assert (await client.rest(path)).status == 401
        assert (await client.rest(path, headers=basic("vera"))).json["data"] == "YWJj"
        assert await log_relay.fetch_stderr_tail(master, drivers[0]) == log_relay.Tail("abc")
        await worker.close()


@pytest.mark.parametrize("options", [[], ["--wait"], ["--follow"]])
def test_a_repeated_request_id_is_reported(harness: Harness, capsys: Captured, options: list[str]) -> None:
    assert cli.run(["submit", "--request-id", "a1", "--", "echo", "monday"]) == 0
    out, err = capsys.readouterr()
    assert not err
    driver_id = out.strip()
    harness.write(f"{driver_id}/1", "monday\n")
    harness.masters[0].handle(report(driver_id, "FINISHED", 1, exit_code=0))
    assert cli.run(["submit", *options, "--request-id", "a1", "--", "echo", "tuesday"]) == 1
    out, err = capsys.readouterr()
    assert not out
    assert f"The request id 'a1' has already been accepted as {driver_id} (FINISHED), with other arguments" in err
    assert cli.run(["submit", *options, "--request-id", "a1", "--", "echo", "monday"]) == 0
    out, err = capsys.readouterr()
    assert out == ("monday\n" if "--follow" in options else f"{driver_id}\n")
    assert re.match(rf"sparkd submit: warning: reusing the existing driver {driver_id}, submitted at [-\d]+ [:\d]+,", err)


@pytest.mark.parametrize("options", [["--wait"], ["--wait", "--json"], ["--follow"]])
def test_a_closed_pipe_does_not_change_the_exit_code(harness: Harness, options: list[str]) -> None:
    driver_id = harness.masters[0].handle(SubmitDriver(0, COMMAND, "a1")).id
    harness.write(f"{driver_id}/1", "out\n", "err\n")
    harness.masters[0].handle(report(driver_id, "FINISHED", 1, exit_code=0))
    read_end, write_end = os.pipe()
    os.close(read_end)
    argv = [sys.executable, "-m", "sparkd.cli", "submit", *options, "--request-id", "a1", "--", "true"]
    with os.fdopen(write_end, "wb") as pipe:
        assert subprocess.run(argv, stdout=pipe, stderr=pipe, timeout=60, check=False).returncode == 0


def test_a_hung_worker_is_distinguished_from_a_hung_master(capsys: Captured, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(log_relay, "READ_S", 1.5)
    monkeypatch.setattr("sparkd.client.rest.FIRST_ANSWER_TIMEOUT_S", 1.0)
    with socket.create_server(("127.0.0.1", 0)) as hung, Masters(1) as masters:
        address = f"127.0.0.1:{hung.getsockname()[1]}"
        masters[0].handle(WorkerRegistered(replace(WORKER, web_ui=f"http://{address}")))
        driver_id = masters[0].handle(SubmitDriver(0, COMMAND)).id
        assert cli.run(["logs", "--masters", f"{address},{masters.text}", "--patience", "10s", driver_id]) == 1
    assert capsys.readouterr().err == f"sparkd logs: The log cannot be read from the worker {WORKER.id}: the request timed out.\n"


def test_the_reason_for_waiting_is_reported_when_it_changes(harness: Harness) -> None:
    master, lines, now_s = harness.masters[0], [], 0.0
    master.core = Cluster(Policy(max_drivers=1))
    driver_id = master.handle(SubmitDriver(0, replace(COMMAND, cores=99))).id
    progress = Progress(connect("", os.environ), driver_id, lines.append, lambda: now_s)
    progress.report_state_change("SUBMITTED")
    progress.poll_driver_if_due()
    assert lines == [f"{driver_id} SUBMITTED"]
    for cores in (4, 5):
        master.handle(WorkerRegistered(replace(WORKER, id=f"worker-{cores}", port=cores, cores=cores)))
        now_s += 60
        progress.poll_driver_if_due()
    (reason,) = "".join(lines).split("sparkd submit: ")[1:]
    lines.clear()
    assert "No worker is large enough" in reason and " -> " not in reason
    master.handle(SubmitDriver(0, COMMAND))
    master.handle(WorkerRegistered(replace(WORKER, id="worker-99", port=99, cores=99)))
    now_s += 60
    progress.poll_driver_if_due()
    assert "spark.deploy.maxDrivers" in "".join(lines)


def test_restarts_and_the_last_exit_code_are_reported(harness: Harness, capsys: Captured) -> None:
    master, lines = harness.masters[0], []
    driver_id = master.handle(SubmitDriver(0, replace(COMMAND, supervise=True))).id
    progress = Progress(connect("", os.environ), driver_id, lines.append, itertools.count().__next__)
    for runs, code in ((1, None), (1, 3), (2, None), (2, -9), (3, None)):
        master.handle(report(driver_id, "RUNNING", 0, runs=runs, exit_code=code))
        progress.poll_driver_if_due()
    assert lines == [f"{driver_id} was restarted (run {run}, last exit code {code})" for run, code in ((2, 3), (3, 137))]
    assert cli.run(["status", driver_id]) == 0
    assert re.findall(r"(\w*exit_code) +(\d+)", capsys.readouterr().out) == [("last_exit_code", "137")]
    assert cli.run(["explain", driver_id]) == 0 and "last run exited with code 137" in capsys.readouterr().out
    with urllib.request.urlopen(f"http://127.0.0.1:{harness.masters.running[0].web_port}/driver/?driverId={driver_id}") as page:
        assert b"Last Exit Code" in page.read()
    progress.report_state_change("RUNNING")
    master.handle(report(driver_id, "FINISHED", 1, runs=4, exit_code=0))
    progress.report_state_change("FINISHED")
    assert lines[-2:] == [f"{driver_id} was restarted (run 4)", f"{driver_id} FINISHED"]


@pytest.mark.parametrize(("options", "killed"), [([], []), (["--request-id", "nightly"], [True])])
def test_a_signal_while_there_is_no_leader_cancels_the_job(harness: Harness, options: list[str], killed: list[bool]) -> None:
    harness.masters.lead(None)
    command = [sys.executable, "-m", "sparkd.cli", "submit", "--follow", *options, "--", "true"]
    with subprocess.Popen(command, stderr=subprocess.PIPE) as process:
        try:
            assert process.stderr is not None
            assert b"waiting for a leader" in process.stderr.readline()
            process.send_signal(signal.SIGTERM)
            assert b"Received SIGTERM" in process.stderr.readline()
            if options:
                harness.masters.lead(0)
                assert any(b"kill" in line.lower() for line in process.stderr)
            else:
                assert b"no driver was created" in process.stderr.readline()
                assert process.wait() == 128 + signal.SIGTERM
        finally:
            process.kill()
    assert [driver.kill_requested for driver in harness.masters[0].core.drivers.values()] == killed


def test_a_cancelled_submission_without_a_leader_reports_that_nothing_was_killed(
    harness: Harness, capsys: Captured, monkeypatch: pytest.MonkeyPatch
) -> None:
    def interrupt(*_: object) -> rest.Answer:
        signal.raise_signal(signal.SIGTERM)
        raise ConnectionRefusedError

    monkeypatch.setattr(rest, "request", interrupt)
    assert cli.run(["submit", "--follow", "--request-id", "nightly", "--patience", "0s", "--", "true"]) == 128 + signal.SIGTERM
    assert "nightly exists, it was not killed" in capsys.readouterr().err


def test_a_submission_that_may_be_stored_is_not_cancelled(harness: Harness, monkeypatch: pytest.MonkeyPatch) -> None:
    responses = []

    def lose_first_response(*arguments: object) -> rest.Answer:
        responses.append(request(*arguments))
        if len(responses) == 1:
            raise ConnectionResetError
        return responses[-1]

    monkeypatch.setattr(rest, "request", lose_first_response)
    driver_id = rest.Client(harness.masters.addresses).submit(
        {"kind": "command", "argv": ["true"]}, "id", cancelled=lambda: bool(responses)
    )
    assert list(harness.masters[0].core.drivers) == [driver_id]


@pytest.mark.parametrize(
    ("filters", "expected"),
    [("--user ada", [1, 3, 0]), ("--user ada --state submitted", [1]), ("--queue etl", [1, 2]), ("--user ad", [])],
)
def test_list_and_kill_select_by_user_state_and_queue(harness: Harness, capsys: Captured, filters: str, expected) -> None:
    master = harness.masters[0]
    jobs = [{"submitted_by": describe_submitter("", "ada", "host")}, {"owner": "ada", "queue": "etl"}, {"owner": "bob", "queue": "etl"}]
    ids = [master.handle(SubmitDriver(0, replace(COMMAND, cores=WORKER.cores, **job))).id for job in jobs]
    master.handle(RegisterApplication(0, ApplicationDescription("app", user="ada", address="127.0.0.1:2")))
    selected = [[*ids, *master.core.applications][index] for index in expected]
    assert cli.run(["list", "--json", *filters.split()]) == 0
    assert {row["id"] for rows in json.loads(capsys.readouterr().out).values() for row in rows} == set(selected)
    assert cli.run(["kill", "--json", *filters.split()]) == 0
    assert list(json.loads(capsys.readouterr().out)) == selected


@pytest.mark.parametrize("words", [[], ["--user", "", "--state", "RUNNING"], ["driver-1", "--user", "ada"], ["--state", "typo"]])
def test_kill_rejects_an_unclear_selection(harness: Harness, words: list[str]) -> None:
    assert cli.run(["kill", *words]) == 2
