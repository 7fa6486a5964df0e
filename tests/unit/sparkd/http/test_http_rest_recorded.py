"""Compares REST responses with those recorded from Spark 4.3.0 (fixtures/rest, written by tests/integration/helpers/record_rest.py)."""

from __future__ import annotations

import json
import re
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest
from support.daemons.http_fakes import WORKER, Client, FakeMaster, Reply, master_settings, report, serving

from sparkd.core.events import SubmitDriver, WorkerRegistered
from sparkd.core.states import MasterStatus
from sparkd.core.values import DriverDescription

RECORDED = Path(__file__).parents[1] / "fixtures" / "rest"
BODY_LIMIT = 20_000

#: Requests for which sparkd deliberately returns another status than Spark: (file, name) -> status.
STRICTER = {
    ("alive", "JSON and more"): 400,  # Spark takes the first value and drops the rest
}
NOT_DONE = {("standby", "clear")}  # A Spark standby reports success but clears nothing.


def recorded(name: str) -> list[dict[str, Any]]:
    return list(json.loads((RECORDED / f"{name}.json").read_text()))


def plain(text: str) -> Any:
    return json.loads(re.sub(r"driver-\d{14}-\d{4}", "driver-20260101000000-0000", text))


async def ask(client: Client, entry: dict[str, Any], last: str) -> Reply:
    body = entry["request"]
    if entry["name"] == "too large":
        body = "x" * (BODY_LIMIT + 1)
    data = None if body is None else body if isinstance(body, str) else json.dumps(body)
    return await client.rest(entry["path"].replace("{id}", last), entry["method"], data=data, headers={"Content-Type": "application/json"})


def same(where: str, entry: dict[str, Any], reply: Reply) -> None:
    """Assert that a reply matches Spark's, except where Spark returns HTML, a stack trace or a false success."""
    name, spark = entry["name"], entry["body"]
    got = plain(reply.body.decode())
    assert reply.headers["Content-Type"].replace(" ", "").lower() == "application/json;charset=utf-8"
    if (where, name) in STRICTER:
        assert (reply.status, got["action"]) == (STRICTER[where, name], "ErrorResponse"), name
    elif (where, name) in NOT_DONE:
        assert (reply.status, got["success"], sorted(got)) == (200, False, sorted(spark)), name
    elif spark is None:
        assert reply.status == {500: 400}.get(entry["status"], entry["status"]), name
        assert got["action"] == "ErrorResponse", name
    elif spark.get("message", "").startswith("Malformed request: com.fasterxml."):
        assert (reply.status, got["action"]) == (entry["status"], "ErrorResponse"), name
        assert got["message"].startswith("Malformed request: "), name
    elif spark.get("message", "").startswith("Malformed request: "):
        assert (reply.status, {**got, "message": ""}) == (entry["status"], {**spark, "message": ""}), name
        assert got["message"].split("\n")[0] == spark["message"].split("\n")[0], name
        if "Validation of" in got["message"]:
            assert "\nCaused by: " in got["message"], name
    else:
        assert (reply.status, got) == (entry["status"], spark), name


async def test_a_leader_without_workers() -> None:
    entries = recorded("alive")
    assert len(entries) > 50
    daemon = FakeMaster(settings=master_settings(max_body_bytes=BODY_LIMIT))
    async with serving(daemon) as client:
        last = ""
        for entry in entries:
            reply = await ask(client, entry, last)
            same("alive", entry, reply)
            last = reply.json.get("submissionId") or last
    assert len(daemon.submitted) >= 7


async def test_a_standby() -> None:
    entries = recorded("standby")
    daemon = FakeMaster(settings=master_settings(allowed_resources=("file:/nowhere/.*",)), reported_status=MasterStatus.STANDBY)
    async with serving(daemon) as client:
        for entry in entries:
            same("standby", entry, await ask(client, entry, ""))
    assert daemon.submitted == []


#: The worker reports that bring a driver into each state.
LIVES: dict[str, tuple[dict[str, Any], ...]] = {
    "SUBMITTED": (),
    "RUNNING": ({"state": "RUNNING"},),
    "FINISHED": ({"state": "RUNNING"}, {"state": "FINISHED", "exit_code": 0}),
    "FAILED": ({"state": "RUNNING"}, {"state": "FAILED", "exit_code": 1}),
    "KILLED": ({"state": "RUNNING"}, {"state": "KILLED", "exit_code": 143}),
    "ERROR": ({"state": "ERROR", "message": "java.nio.file.NoSuchFileException: /nowhere/app.jar"},),
}


@pytest.mark.parametrize("entry", recorded("drivers"), ids=lambda entry: entry["name"])
async def test_driver_status_matches_spark_in_each_state(entry: dict[str, Any]) -> None:
    daemon = FakeMaster()
    state = (entry["body"] or {}).get("driverState", "RUNNING")
    size = 512 if state != "SUBMITTED" else 700 * 1024
    daemon.handle(WorkerRegistered(WORKER))
    driver_id = daemon.handle(SubmitDriver(0, DriverDescription("jvm", main_class="org.example.Main", memory_mb=size))).id
    for seq, step in enumerate(LIVES[state], 1):
        daemon.handle(report(driver_id, seq=seq, **step))
    async with serving(daemon) as client:
        path = re.sub(r"driver-20260101000000-0000", driver_id, entry["path"])
        same("drivers", entry, await ask(client, {**entry, "path": path}, ""))


async def test_standby_json_matches_spark() -> None:
    entries = {entry["name"]: entry["body"] for entry in recorded("pages")}
    daemon = FakeMaster(reported_status=MasterStatus.STANDBY)
    async with serving(daemon) as client:
        state = (await client.web("/json/")).json
        assert {**state, "url": ""} == {**entries["standby"], "url": ""}
        assert list(state) == list(entries["standby"])
        assert (await client.web("/json/clusterutilization")).json == entries["standby, use"]


def shape(value: Any) -> Any:
    """Return a JSON value with each leaf replaced by its type."""
    if isinstance(value, dict):
        return {key: shape(item) for key, item in value.items()}
    return [shape(item) for item in value[:1]] if isinstance(value, list) else type(value)


async def test_leader_json_matches_spark() -> None:
    entries = {entry["name"]: entry["body"] for entry in recorded("pages")}
    daemon = FakeMaster()
    daemon.handle(WorkerRegistered(WORKER))
    local = DriverDescription("jvm", main_class="org.example.Main", properties={"spark.master": "local"})
    for size in (512, 700 * 1024, 512):
        last = daemon.handle(SubmitDriver(0, replace(local, memory_mb=size))).id
    daemon.handle(report(last, state="FINISHED", seq=1, exit_code=0))
    async with serving(daemon) as client:
        state, spark = (await client.web("/json/")).json, entries["leader at work"]
        assert list(state) == list(spark)
        for name in ("workers", "activedrivers", "completeddrivers"):
            for row in (*state[name], *spark[name]):
                row.update({key: 0 for key in ("starttime", "lastheartbeat") if key in row})
            assert shape(state[name]) == shape(spark[name]), name
        assert (state["status"], state["coresused"], state["memoryused"]) == ("ALIVE", 1, 512)
        assert (await client.web("/json/clusterutilization")).json == entries["leader at work, use"]
