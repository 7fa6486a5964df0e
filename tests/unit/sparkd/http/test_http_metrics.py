"""Tests the Prometheus output of /metrics on a leader, a standby and a worker."""

from __future__ import annotations

import asyncio
import dataclasses
import re
from collections import Counter
from pathlib import Path
from typing import Any

import pytest
from prometheus_client.parser import text_string_to_metric_families
from support.daemons.http_fakes import WORKER, FakeMaster, FakeWorker, report, serving
from support.daemons.master_harness import MasterHarness
from support.project import ROOT

from sparkd.core.events import SubmitDriver, WorkerRegistered
from sparkd.core.states import MasterStatus
from sparkd.core.values import DriverDescription, ProcessRef, ProcessReport
from sparkd.http.monitoring.disks import monitored_directories
from sparkd.http.monitoring.metrics import MasterCollector
from sparkd.http.security.auth import Authenticator


def samples(text: str) -> dict[tuple[str, tuple[tuple[str, str], ...]], float]:
    """Return the samples by name and labels, and assert that there are no duplicates."""
    found: dict[Any, float] = {}
    for family in text_string_to_metric_families(text):
        for sample in family.samples:
            key = (sample.name, tuple(sorted(sample.labels.items())))
            assert key not in found, key
            found[key] = sample.value
    return found


def read(daemon: FakeMaster | FakeWorker) -> dict[tuple[str, tuple[tuple[str, str], ...]], float]:
    async def scrape() -> str:
        async with serving(daemon) as client:
            assert (await client.web("/livez")).status == 200
            reply = await client.web("/metrics")
        assert (reply.status, reply.headers["Content-Type"]) == (200, "text/plain; version=0.0.4; charset=utf-8")
        return reply.body.decode()

    return samples(asyncio.run(scrape()))


def test_a_leader() -> None:
    daemon = FakeMaster(numbers={"elections_total": 3, "persist_seconds_sum": 0.5, "persist_seconds_count": 10, "queue_length": 2})
    daemon.handle(WorkerRegistered(WORKER))
    ids = [daemon.handle(SubmitDriver(0, DriverDescription("command", argv=("x",), memory_mb=size))).id for size in (512, 1 << 20)]
    daemon.handle(report(ids[0], "RUNNING", 1))
    found = read(daemon)
    assert (found["sparkd_is_leader", ()], found["sparkd_is_ready", ()]) == (1, 1)
    assert found["sparkd_status", (("status", "ALIVE"),)] == 1
    assert found["sparkd_status", (("status", "STANDBY"),)] == 0
    assert found["sparkd_epoch", ()] == 7
    assert found["sparkd_elections_total", ()] == 3
    assert (found["sparkd_persist_seconds_sum", ()], found["sparkd_persist_seconds_count", ()]) == (0.5, 10)
    assert found["sparkd_queue_length", ()] == 2
    assert found["sparkd_workers", (("state", "ALIVE"),)] == 1
    assert found["sparkd_drivers", (("state", "RUNNING"),)] == 1
    assert found["sparkd_drivers", (("state", "SUBMITTED"),)] == 1
    assert found["sparkd_drivers", (("state", "ERROR"),)] == 0
    assert found["sparkd_drivers_waiting", ()] == 1
    assert (found["sparkd_cores", ()], found["sparkd_cores_used", ()]) == (3, 1)
    assert found["sparkd_memory_used_bytes", ()] == 512 << 20
    assert found["sparkd_core_submissions_total", ()] == 2
    assert (found["sparkd_core_executor_failures_total", ()], found["sparkd_workers_set_aside", ()]) == (0, 0)
    daemon.handle(WorkerRegistered(dataclasses.replace(WORKER, ailment="Java is gone")))
    assert read(daemon)["sparkd_workers_set_aside", ()] == 1
    assert found["metrics_master_aliveWorkers_Value", ()] == 1
    assert found["sparkd_http_requests_total", (("code", "200"), ("server", "web"))] == 1
    assert found["process_resident_memory_bytes", ()] > 1 << 20


async def test_master_reports_each_metric_once(harness: MasterHarness) -> None:
    """The daemon's own metrics must not collide with the metrics derived from the cluster state."""
    leader = await harness.leading()
    names = Counter(family.name for family in MasterCollector(leader, Counter(), Authenticator(leader.settings.rest)).collect())
    assert names["sparkd_elections"] and names["sparkd_workers"] and set(names.values()) == {1}


def test_standby_reports_no_cluster_metrics() -> None:
    daemon = FakeMaster(reported_status=MasterStatus.STANDBY, term=None, led_by=None)
    daemon.handle(WorkerRegistered(WORKER))
    found = read(daemon)
    assert (found["sparkd_is_leader", ()], found["sparkd_epoch", ()], found["sparkd_cores", ()]) == (0, 0, 0)
    assert found["sparkd_workers", (("state", "ALIVE"),)] == 0
    assert {value for (name, _), value in found.items() if name.startswith("sparkd_core_")} == {0}


@pytest.mark.parametrize("connected", [True, False])
def test_standby_is_ready_while_connected_to_the_election(connected: bool) -> None:
    assert read(FakeMaster(reported_status=MasterStatus.STANDBY, term=None, connected=connected))["sparkd_is_ready", ()] == connected


def test_scratch_directories_are_read_from_the_environment(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("SPARK_LOCAL_DIRS", f"{tmp_path}/a, {tmp_path}/b")
    assert monitored_directories(FakeWorker().settings)[-2:] == [tmp_path / "a", tmp_path / "b"]


def test_a_worker() -> None:
    daemon = FakeWorker(runs=(ProcessReport(ProcessRef("driver", "driver-1", 1), "RUNNING", 1, 512),))
    found = read(daemon)
    assert found["sparkd_journal_backlog", ()] == 3
    assert found["sparkd_refused_stale_commands_total", ()] == 2
    assert found["sparkd_processes", (("kind", "driver"),)] == 1
    assert (found["sparkd_cores", ()], found["sparkd_cores_used", ()]) == (4, 2)
    assert found["metrics_worker_coresFree_Value", ()] == 2


def test_a_standby_and_a_new_leader_report_every_event_counter_as_zero() -> None:
    code = "".join(path.read_text() for path in (ROOT / "daemons/sparkd").rglob("*.py"))
    names = {"drivers_failed", "drivers_error", "applications_failed", "executors_lost", *re.findall(r'counters\["(\w+)"\] \+=', code)}
    for status in (MasterStatus.STANDBY, MasterStatus.ALIVE):
        metrics = read(FakeMaster(reported_status=status))
        assert {name: metrics.get((f"sparkd_core_{name}_total", ())) for name in names} == dict.fromkeys(names, 0)
