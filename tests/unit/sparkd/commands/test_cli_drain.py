"""Tests the request that `sparkd drain` records, its output, and its queries to application web UIs."""

from __future__ import annotations

import dataclasses
import http.server
import json
import threading
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
from support.daemons.cli_masters import Masters
from support.daemons.http_fakes import WORKER, report

from sparkd import cli
from sparkd.commands import drain
from sparkd.core.events import SubmitDriver, WorkerRegistered
from sparkd.core.values import DriverDescription
from sparkd.processes import drain_file
from sparkd.processes.control_dir import find_worker_directories
from sparkd.processes.files import State, save_state

Captured = pytest.CaptureFixture[str]


@pytest.fixture(autouse=True)
def no_polling_delay(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(drain, "FOLLOW_S", 0.0)


def test_drain_records_the_request_and_lists_processes(tmp_path: Path, capsys: Captured) -> None:
    layout = find_worker_directories(tmp_path)
    layout.create_directories()
    save_state(layout, State(WORKER.id))
    with Masters(1) as masters:
        masters[0].handle(WorkerRegistered(WORKER))
        driver_id = masters[0].handle(SubmitDriver(0, DriverDescription("command", "job", ("x",), supervise=True))).id
        masters[0].handle(report(driver_id, "RUNNING", 1))
        base = ["drain", "--masters", masters.text, "--work-dir", str(tmp_path)]
        steps = [(["--look"], "", 0), ([], "out", 1), (["--look"], "out", 0), (["--end"], "end", 1), (["--undo"], "", 0)]
        for flags, wish, code in steps:  # The worker never applies the request.
            assert cli.run([*base, *flags]) == code
            assert drain_file.read_maintenance_mode(layout) == wish
        output = capsys.readouterr()
        assert f"driver {driver_id} (job): supervised" in output.out
        assert output.err.count("still accepts work") == 2 and "systemctl restart spark-worker" in output.err
        masters[0].handle(WorkerRegistered(dataclasses.replace(WORKER, decommissioned=True, drained=True)))
        assert (cli.run(base), cli.run([*base, "--undo"])) == (0, 1)
        assert "is still drained" in capsys.readouterr().err
        assert cli.run([*base, "--look", "--json", "--wait", "10ms"]) in (0, 1)
        assert json.loads(capsys.readouterr().out)["drained"] is True


def test_undo_fails_unless_the_worker_is_in_service(tmp_path: Path, capsys: Captured) -> None:
    layout = find_worker_directories(tmp_path)
    layout.create_directories()
    save_state(layout, State(WORKER.id))
    with Masters(1) as masters:
        undo = ["drain", "--undo", "--masters", masters.text, "--work-dir", str(tmp_path)]
        assert cli.run(undo) == 1 and "systemctl start spark-worker" in capsys.readouterr().err
        masters[0].handle(WorkerRegistered(dataclasses.replace(WORKER, decommissioned=True)))
        assert cli.run(undo) == 1 and "is still decommissioned" in capsys.readouterr().err
        assert drain_file.consume_resume_request(layout)
        assert cli.run(["explain", WORKER.id, "--masters", masters.text]) == 0 and "sparkd drain --undo" in capsys.readouterr().out
        masters[0].handle(WorkerRegistered(WORKER))
        assert cli.run(undo) == 0 and not drain_file.consume_resume_request(layout)


def test_unused_work_directory_is_a_usage_error(tmp_path: Path, capsys: Captured) -> None:
    assert cli.run(["drain", "--work-dir", str(tmp_path)]) == 2
    assert "no worker has used this directory" in capsys.readouterr().err


def test_processes_are_grouped_by_application_and_driver() -> None:
    worker = {"state": "ALIVE", "running": ["app-1/0", "app-1/3", "driver-1/2", "gone/1"]}
    apps, drivers = [{"id": "app-1", "name": "count"}], [{"id": "driver-1", "name": "", "mainclass": "Main", "supervise": False}]
    found = drain.build_worker_status("w", worker, apps, drivers, lambda _: False)
    assert found["executors"] == [
        {"application": "app-1", "name": "count", "count": 2, "leaves": False},
        {"application": "gone", "name": "", "count": 1, "leaves": None},
    ]
    assert found["drivers"] == [{"id": "driver-1", "name": "Main", "supervise": False}]
    output = drain.format_status(found)
    assert output[0] == "w is ALIVE and still runs:" and "2 executor(s) of app-1 (count): will run until the application ends" in output[1]
    assert drain.format_status(drain.build_worker_status("w", {}, [], [], lambda _: None)) == [
        "w is not registered with the leader and has no running processes."
    ]


@pytest.fixture
def page() -> Iterator[tuple[int, dict[str, Any]]]:
    """Serve a fake driver web UI. Yield its port and a mapping from path to JSON response."""
    answers: dict[str, Any] = {}

    class Page(http.server.BaseHTTPRequestHandler):
        def do_GET(self) -> None:
            body = json.dumps(answers.get(self.path, {})).encode()
            self.send_response(200)
            self.send_header("Content-Length", str(len(body)))
            self.end_headers()
            self.wfile.write(body)

        def log_message(self, format: str, *args: object) -> None:
            pass

    server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Page)
    threading.Thread(target=server.serve_forever, kwargs={"poll_interval": 0.01}).start()
    yield server.server_port, answers
    server.shutdown()
    server.server_close()


def test_decommission_setting_is_read_from_the_application_ui(page: tuple[int, dict[str, Any]]) -> None:
    port, answers = page
    application = {"id": "app-1", "address": "127.0.0.1:7", "webuiaddress": f"http://127.0.0.1:{port}"}
    assert drain.query_decommission_enabled(application) is None  # The response is not in Spark's format.
    for output, expected in (
        ([], False),
        ([["spark.decommission.enabled", "true"]], True),
        ([["spark.decommission.enabled", "no"]], False),
    ):
        answers["/api/v1/applications/app-1/environment"] = {"sparkProperties": output}
        assert drain.query_decommission_enabled(application) is expected
    for odd in ({"webuiaddress": ""}, {"address": "other:7"}, {"webuiaddress": "file:///etc/passwd"}, {"webuiaddress": "http://[x"}):
        assert drain.query_decommission_enabled(application | odd) is None  # Only the driver's own host may be queried.
