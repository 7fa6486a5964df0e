"""The leader shows measured usage, filters jobs, and shows arguments and settings only to operators."""

from __future__ import annotations

import re
from dataclasses import replace
from pathlib import Path
from unittest.mock import AsyncMock

import pytest
from support.daemons import http_fakes
from support.daemons.secure_web import SecureWeb, basic
from support.daemons.ui_harness import UiHarness, shared_cluster
from support.daemons.ui_reading import gauges, page, request, row, visible

from sparkd.commands import manage
from sparkd.core import codec, events
from sparkd.core.effects import Outcome
from sparkd.core.entities import ENDED_EXECUTORS, Application
from sparkd.core.features import WORKER_FEATURES
from sparkd.core.values import DriverDescription, Policy, ProcessRef, ProcessReport, Queue, Usage
from sparkd.http.log_relay import Tail
from sparkd.shared.secret_keys import REDACTION_KEY, build_redaction_pattern, redact_settings

SAMPLE = Usage(memory_mb=700, peak_memory_mb=3072, cores=0.5, peak_cores=1.5, cpu_s=65.0)


def job() -> tuple[UiHarness, str, str, str]:
    """Return a cluster with one worker, one driver, and the driver's application with two executors."""
    harness = UiHarness(policy=Policy(queues=(Queue("etl", 50),)))
    worker_id = harness.worker("spark84")
    driver_id = harness.submit("./load", queue="etl")
    return harness, worker_id, driver_id, harness.application("load", queue="etl", driver_id=driver_id)


def heartbeat(harness: UiHarness, worker_id: str) -> Outcome:
    refs = (*harness.cluster.workers[worker_id].occupied, ProcessRef("driver", "unknown", 1))
    return harness.handle(events.WorkerHeartbeat(worker_id, tuple((ref, SAMPLE) for ref in refs)))


def exited(harness: UiHarness, worker_id: str, ref: ProcessRef) -> Outcome:
    report = ProcessReport(ref, "KILLED", 0, 0, ended_ms=harness.wall_ms, usage=SAMPLE.without_live_measurements())
    return harness.cluster.handle_event(events.ProcessChanged(worker_id, report), harness.now)


def status(harness: UiHarness, driver_id: str) -> str:
    return visible(manage._format_driver_details(request(harness, f"/sparkd/v1/drivers/{driver_id}").json))


def test_samples_are_shown_beside_the_allocation_and_are_not_stored() -> None:
    harness, worker_id, driver_id, app_id = job()
    assert " used" not in page(harness)
    assert heartbeat(harness, worker_id).writes == ()
    text = page(harness)
    assert "5 cores, 5 GiB 1.5, 2.1 GiB used" in row(text, driver_id)
    assert "Cores 1 allocated 0.5 used peak 1.5" in visible(page(harness, f"/driver/?driverId={driver_id}"))
    assert all("5 of 8 1.5 used 5 GiB of 15 GiB 2.1 GiB used" in row(text, key) for key in (worker_id, "queue-etl"))
    assert "700 MiB of 2 GiB peak 3 GiB 1 min 5 s" in row(page(harness, f"/app/?appId={app_id}"), "0")
    found = gauges(harness)
    assert [found["sparkd_queue_memory_measured_bytes", name] for name in ("etl", "default")] == [2100 << 20, 0]
    assert found["sparkd_queue_cores_measured", "etl"] == 1.5
    assert "memory 1024 MiB allocated; used: 700 MiB now, peak 3072 MiB" in status(harness, driver_id)
    assert "executor_memory 2048 MiB allocated each; used: 1400 MiB now, peak 3072 MiB" in status(harness, driver_id)
    harness.handle(events.WorkerDisconnected(worker_id))
    assert " used" not in page(harness)


def test_final_usage_is_stored_once_even_if_the_application_finished_first() -> None:
    harness, worker_id, driver_id, app_id = job()
    heartbeat(harness, worker_id)
    harness.cluster.handle_event(events.UnregisterApplication(app_id), harness.now)
    writes = [write for number in (0, 1, 1) for write in exited(harness, worker_id, ProcessRef("executor", app_id, number)).writes]
    assert len(writes) == 2 and codec.decode(Application, writes[-1].record).usage == Usage(0, 3072, 0, 1.5, 130)
    (write,) = exited(harness, worker_id, ProcessRef("driver", driver_id, 1)).writes
    assert write.record is not None and write.record["usage"]["peak_memory_mb"] == 3072
    text = page(harness)
    assert " used" not in text and "3 GiB driver 3 GiB executor" in row(text, driver_id)
    assert "cores 1 allocated; used: peak 1.5, 65.0 s of CPU time" in status(harness, driver_id)


def test_cpu_time_includes_executors_that_the_history_has_dropped() -> None:
    harness, count = UiHarness(), ENDED_EXECUTORS + 10
    worker_id = harness.worker("spark84", 2 * count, 2048 * count)
    app_id = harness.application("wide", max_cores=None)
    harness.cluster.handle_event(events.UnregisterApplication(app_id), harness.now)
    for number in (*range(count), *range(count)):
        exited(harness, worker_id, ProcessRef("executor", app_id, number))
    assert harness.cluster.completed_applications[app_id].usage == replace(SAMPLE.without_live_measurements(), cpu_s=count * SAMPLE.cpu_s)


@pytest.mark.parametrize(
    ("state", "badge"), [("FINISHED", "calm FINISHED"), ("FAILED", "bad DRIVER FAILED"), ("KILLED", "off DRIVER KILLED")]
)
def test_only_the_application_of_a_successful_driver_has_a_check_mark(state: str, badge: str, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("sparkd.http.ui.master_pages.fetch_stderr_tail", AsyncMock(return_value=Tail("", "")))
    harness, _, driver_id, app_id = job()
    harness.handle(events.UnregisterApplication(app_id))
    harness.end(driver_id, state, 0)
    for path in (f"/app/?appId={app_id}", f"/driver/?driverId={driver_id}"):
        after_name = re.search(r'>load</(?:a|h1)>.*?class="state (\w+)"[^>]*>([^<]*)', page(harness, path), re.DOTALL)
        assert after_name is not None and " ".join(after_name.groups()) == badge, path
    assert state in row(page(harness, f"/?state={state}"), driver_id)
    assert request(harness, "/json/").json["completedapps"][0]["state"] == "FINISHED"


def test_no_check_mark_after_a_restart_or_without_the_driver() -> None:
    harness = UiHarness()
    harness.worker("spark84")
    driver_id = harness.submit("./stream", supervise=True)
    failed, orphan = harness.application("first", driver_id=driver_id), harness.application("old", driver_id="driver-removed")
    harness.restart(driver_id, 1)
    last = harness.application("second", max_cores=2, driver_id=driver_id)
    for app_id in (failed, orphan, last):
        harness.handle(events.UnregisterApplication(app_id))
    tones = [re.findall(r'class="state (\w+)"', page(harness, f"/app/?appId={app_id}"))[0] for app_id in (failed, orphan, last)]
    assert tones == ["bad", "off", "calm"]


@pytest.mark.parametrize(
    ("query", "names"),
    [
        ("name=IMPORT", ["nightly import"]),
        ("user=ben", ["nightly import"]),
        ("user=be", []),
        ("in_queue=adhoc", ["report", "notebook", "backfill"]),
        ("in_queue=adhoc&state=waiting", ["report"]),
        ("in_queue=etl&find=crash+loop", ["clicks to parquet"]),
        ("state=%3Cimg%3E&in_queue=%3Cimg%3E&name=%22%3E%3Cimg%3E", []),
    ],
)
def test_filters(query: str, names: list[str]) -> None:
    text = page(shared_cluster(), f"/?{query}")
    assert re.findall(r'<a href="(?:driver|app)/\?[^>]*>([^<]*)', text) == names
    assert ("No matching jobs" in text) == (not names) and "<img" not in text


async def test_only_operators_see_arguments_and_settings(tmp_path: Path) -> None:
    secure = SecureWeb(tmp_path)
    master = http_fakes.FakeMaster(secure.master())
    master.handle(events.WorkerRegistered(replace(http_fakes.WORKER, features=WORKER_FEATURES)))
    properties = {"spark.sql.shuffle.partitions": "4711", "spark.hadoop.fs.s3a.secret.key": "hunter2"}
    description = DriverDescription("command", argv=("./load", "--day", "friday", "--token", "hunter2"), properties=properties)
    done, running = [(await master.submit(description)).id for _ in range(2)]
    report = ProcessReport(ProcessRef("driver", done, 1), "FINISHED", 1, 1024, exit_code=0)
    master.handle(events.ProcessChanged(http_fakes.WORKER.id, report))
    assert "hunter2" not in repr(master.core.completed_drivers[done].settings)
    async with http_fakes.serving(master, secure.context()) as client:
        for path in ("/", f"/driver/?driverId={done}", f"/driver/?driverId={running}"):
            operator, viewer = [(await client.web(path, headers=basic(name))).body.decode() for name in ("otto", "vera")]
            assert "--day friday" in operator and ("partitions=4711" in operator or path == "/") and "hunter2" not in operator
            assert "./load" in viewer and not re.search("friday|partitions|hunter2", viewer)


def test_settings_are_redacted_and_limited() -> None:
    properties = {
        "spark.a": "jdbc:postgresql://ada:hunter2@db/sales",
        "spark.b": "-Dx=1 -Ddb.password=hunter2",
        "spark.executorEnv.API_TOKEN": "hunter2",
        "spark.my.pin": "hunter2",
        "spark.long": "x" * 270 + " ftp://ada:hunter2-hunter2@host",
        "spark.ordinary": "shown",
        REDACTION_KEY: r"(a+)+$|spark\.my\.pin",
    }
    lines = redact_settings(properties | {REDACTION_KEY: build_redaction_pattern(properties)})
    assert "hunter" not in "".join(lines) and "spark.ordinary=shown" in lines and len(lines) == 6
    many = redact_settings({f"spark.key{number}": "x" * 1000 for number in range(400)})
    assert len("".join(many)) < 3400 and many[-1] == "…"


def test_filters_also_match_the_state_and_user_of_an_application() -> None:
    harness = UiHarness()
    harness.worker("spark84", cores=1)
    driver_id = harness.submit("./load", submitted_by="ada")
    harness.application("load", "spark", driver_id=driver_id)
    assert driver_id in page(harness, "/?state=WAITING&user=spark")
