"""Drivers and their applications become job rows."""

from __future__ import annotations

from dataclasses import replace

import pytest
from support.daemons.ui_harness import UiHarness, shared_cluster

from sparkd.core import events
from sparkd.core.features import JOB_OPTIONS
from sparkd.core.values import Policy, ProcessReport, WorkerInfo
from sparkd.http import steps
from sparkd.http.jobs import JobFilter, JobRow, find_job, job_list, job_row


@pytest.fixture
def harness() -> UiHarness:
    harness = UiHarness(policy=Policy(retained_drivers=2))
    harness.handle(events.WorkerRegistered(WorkerInfo("worker-1", "spark84", 41000, 32, 65536, features=(JOB_OPTIONS,))))
    return harness


def rows(harness: UiHarness, **filters: str) -> list[JobRow]:
    jobs = steps.run_to_completion(
        JobFilter(**filters).select_matching_jobs(harness.cluster, steps.run_to_completion(job_list(harness.cluster)))
    )
    return [job_row(harness.cluster, job, harness.wall_ms) for job in (*jobs.running, *jobs.queued, *jobs.completed)]


def labels(row: JobRow) -> list[str]:
    return [warning.label for warning in row.warnings]


def test_a_driver_and_its_applications_are_one_row(harness: UiHarness) -> None:
    driver = harness.submit("batch.py", submitted_by="ada (unverified, from 10.0.0.5)")
    first, second, third = (harness.application("orders", "spark", driver_id=driver) for _ in range(3))
    harness.handle(events.UnregisterApplication(third))
    harness.wall_ms += 5000
    (row,) = rows(harness)
    assert (row.id, row.name, row.application_name, row.user) == (driver, "batch.py", "orders", "ada")
    assert (row.application_id, row.executors, row.duration_ms, row.warnings) == (second, 4, 5000, ())
    for entity_id in (driver, first):
        job = find_job(harness.cluster, entity_id)
        assert job is not None and job_row(harness.cluster, job, harness.wall_ms) == row
    assert find_job(harness.cluster, "unknown") is None
    assert rows(harness, user="ada", name="ORD", state="RUNNING", queue="default") == [row]
    for field in ("user", "name", "state", "queue"):
        assert rows(harness, **{field: "other"}) == []
    assert rows(harness, user="spark") == [row]


def test_running_jobs_come_before_queued_and_completed_jobs(harness: UiHarness) -> None:
    queued = [harness.submit("large", cores=64) for _ in range(2)]
    long, short = harness.submit("long"), harness.submit("short")
    notebook = harness.application("notebook")
    for driver in (short, long):
        harness.wall_ms += 1000
        harness.end(driver, "FINISHED", 0)
    command = harness.submit("sleep")
    harness.wall_ms += 1000
    assert [row.id for row in rows(harness)] == [command, notebook, *queued, long, short]
    assert [row.duration_ms for row in rows(harness)] == [1000, 3000, 3000, 3000, 2000, 1000]


@pytest.mark.parametrize("supervise", [False, True])
def test_a_retry_or_restart_drops_the_earlier_application_and_its_warning(harness: UiHarness, supervise: bool) -> None:
    driver = harness.submit("load", supervise=supervise)
    old = harness.application("load", driver_id=driver)
    harness.cluster.applications[old].executor_failure = "Executor 0 ran out of memory."
    harness.handle(events.UnregisterApplication(old))
    assert labels(rows(harness)[0]) == ["executor failed"]
    if supervise:
        harness.restart(driver, 2)
    else:
        entity = harness.cluster.drivers[driver]
        entity.description = replace(entity.description, retries=1)
        harness.end(driver, "FAILED", 1)
        assert [(row.state, row.application_id) for row in rows(harness)] == [("RELAUNCHING", "")]
        for worker in harness.cluster.workers.values():
            for executor in list(worker.occupied):
                harness.handle(events.ProcessChanged(worker.id, ProcessReport(executor, "KILLED", 0, 0)))
        harness.wall_ms += 20_000
        harness.boot_s += 20
        harness.handle(events.Tick())
    assert [(row.state, row.application_id, row.warnings) for row in rows(harness)] == [("RUNNING", "", ())]
    new = harness.application("load", driver_id=driver)
    assert [row.application_id for row in rows(harness)] == [new]


def test_an_application_that_outlives_its_driver_stays_listed(harness: UiHarness) -> None:
    driver = harness.submit("load")
    application = harness.application("load", driver_id=driver)
    harness.end(driver, "FAILED", 1)
    assert [(row.state, row.active, labels(row)) for row in rows(harness)] == [("FAILED", True, ["application still active"])]
    harness.handle(events.UnregisterApplication(application))
    assert [(row.state, row.active, labels(row)) for row in rows(harness)] == [("FAILED", False, [])]
    for _ in range(2):
        harness.end(harness.submit("false"), "FAILED", 1)
    assert [(row.id, row.state) for row in rows(harness, name="load")] == [(application, "UNKNOWN")]


def test_crash_loops_and_waiting_jobs_are_marked() -> None:
    harness = shared_cluster()
    assert labels(rows(harness, name="report")[0]) == []
    harness.wall_ms += 20_000
    harness.handle(events.Tick())
    warnings = {row.name: labels(row) for row in rows(harness) if row.warnings}
    assert warnings == {"report": ["no executors"], "clicks to parquet": ["crash loop"]}
    assert [row.waiting for row in rows(harness) if row.waiting] == ["Queue adhoc would exceed its maximum"]


def test_jobs_that_complete_between_steps_are_listed_once(harness: UiHarness, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(steps, "STEP_UNITS", 1)
    drivers = [harness.submit("true") for _ in range(2)]
    listing = job_list(harness.cluster)
    for driver in drivers:
        next(listing)
        harness.end(driver, "FINISHED", 0)
    jobs = steps.run_to_completion(listing)
    assert [job.id for job in (*jobs.running, *jobs.completed)] == drivers[::-1]
