"""Tests of drill_states.py, which records driver states."""

import json
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any

import drill_states
import pytest
from support.drills.drill_servers import sparkd_leader


def row(number: int, state: str, worker: object = "worker-1") -> dict[str, Any]:
    return {"id": f"d-{number}", "state": state, "worker": worker}


def test_only_changes_are_recorded() -> None:
    known: drill_states.Known = {}

    def output(*rows: dict[str, Any]) -> list[tuple[str, str, str]]:
        found = {one["id"]: drill_states.driver_fields_from_status_row(one) for one in rows}
        return [(line["id"], line["state"], line["worker"]) for line in drill_states.track_driver_changes("a", found, 1.0, known)]

    assert output(row(1, "SUBMITTED", "None"), row(2, "RUNNING")) == [("d-1", "SUBMITTED", ""), ("d-2", "RUNNING", "worker-1")]
    assert output(row(1, "SUBMITTED", None), row(2, "RUNNING")) == []
    assert output(row(1, "RUNNING"), row(2, "RUNNING", "worker-2")) == [("d-1", "RUNNING", "worker-1"), ("d-2", "RUNNING", "worker-2")]
    assert output(row(2, "FINISHED", "worker-2")) == [("d-2", "FINISHED", "worker-2")]  # Unlisted drivers are ignored.
    assert output(row(1, "RUNNING")) == []


def test_restart_count_survives_a_later_json_update() -> None:
    known: drill_states.Known = {}
    listed = {**row(1, "RUNNING"), "attempt": 2, "supervise": True, "runs": 1, "message": "not kept"}
    [line] = drill_states.track_driver_changes("", {"d-1": drill_states.driver_fields_from_rest_row(listed)}, 1.0, known)
    assert (line["attempt"], line["supervise"], line["runs"], "message" in line) == (2, True, 1, False)
    assert (
        list(drill_states.track_driver_changes("a", {"d-1": drill_states.driver_fields_from_status_row(row(1, "RUNNING"))}, 2.0, known))
        == []
    )
    [line] = drill_states.track_driver_changes("a", {"d-1": drill_states.driver_fields_from_status_row(row(1, "FINISHED"))}, 3.0, known)
    assert (line["state"], line["attempt"]) == ("FINISHED", 2)


def test_only_the_leader_is_used(tmp_path: Path) -> None:
    pages = {
        "a": {"status": "STANDBY", "activedrivers": [row(1, "ERROR")], "completeddrivers": [], "workers": []},
        "b": {"status": "ALIVE", "activedrivers": [row(1, "RUNNING")], "completeddrivers": [row(2, "FINISHED")], "workers": []},
    }
    servers = []
    for name in pages:

        class Answer(BaseHTTPRequestHandler):
            page = json.dumps(pages[name]).encode()

            def do_GET(self) -> None:
                self.send_response(200)
                self.send_header("Content-Length", str(len(self.page)))
                self.end_headers()
                self.wfile.write(self.page)

            def log_message(self, *_arguments: object) -> None:
                return

        servers.append(ThreadingHTTPServer(("127.0.0.1", 0), Answer))
        threading.Thread(target=servers[-1].serve_forever, daemon=True).start()
    out = tmp_path / "states.jsonl"
    options = [f"--page={name}=127.0.0.1:{server.server_port}" for name, server in zip(pages, servers, strict=True)]
    try:
        drill_states.main(["--daemons=apache", *options, f"--out={out}", "--interval-s=0.05", "--seconds=0.5"], threading.Event())
    finally:
        for server in servers:
            server.shutdown()
            server.server_close()
    begin, *lines, end = map(json.loads, out.read_text().splitlines())
    assert (begin["kind"], end["kind"]) == ("begin", "end")
    assert [(line["master"], line["id"], line["state"]) for line in lines] == [("b", "d-1", "RUNNING"), ("b", "d-2", "FINISHED")]


def test_sparkd_driver_list_is_also_polled(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(drill_states, "LIST_S", 0.1)
    listed = [{"id": "d-1", "state": "RUNNING", "worker": "w-1", "attempt": 2, "supervise": True, "runs": 1}]
    out = tmp_path / "states.jsonl"
    with sparkd_leader(lambda _path, _body: {"drivers": listed}) as leader:
        given = ["--page=a=127.0.0.1:9", f"--rest={leader}", f"--out={out}", "--interval-s=0.05", "--seconds=1"]
        drill_states.main(given, threading.Event())
    _, line, _ = map(json.loads, out.read_text().splitlines())
    assert (line["id"], line["attempt"], line["state"]) == ("d-1", 2, "RUNNING")
