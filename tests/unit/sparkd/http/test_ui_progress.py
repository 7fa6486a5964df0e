"""The overview has one row for each job, and a job's page shows progress, stages, memory and the cause of a failure."""

from __future__ import annotations

import asyncio
import re
from dataclasses import replace

import pytest
from support.daemons.async_polling import until
from support.daemons.ui_harness import STAGE, USAGE, FakeMaster, FakeStatusApi, UiHarness, spark_cluster
from support.daemons.ui_reading import page, row, ui_session, visible
from support.polling import DEADLINE_S

from sparkd.core import events
from sparkd.core.job_progress import JobProgress
from sparkd.core.values import ProcessRef, ProcessReport
from sparkd.http.ui.formatting import split_around_cli_options
from sparkd.http.ui.master_pages import FETCHES_PER_PAGE
from sparkd.http.ui.timeline import MIN_WIDTH, build_timeline
from sparkd.http.ui.views import JOB_ROWS


@pytest.fixture(autouse=True)
def status_api(monkeypatch: pytest.MonkeyPatch) -> FakeStatusApi:
    monkeypatch.setattr("sparkd.http.ui.master_pages.PAGES_KEPT", 0)
    return FakeStatusApi(monkeypatch)


async def loaded_page(harness: UiHarness, path: str) -> str:
    """Request a page until it has the progress of all its jobs, as the page's script does."""
    async with ui_session(FakeMaster(harness)) as (session, served), asyncio.timeout(DEADLINE_S):
        while True:
            async with session.get(served.url + path, raise_for_status=True) as response:
                text = await response.text()
            if "data-pending" not in text:
                return text


def job_ids(text: str) -> list[str]:
    return re.findall(r'data-key="((?:driver|app)-[^"]*)"', text)


def exit_executor(harness: UiHarness, app_id: str, code: int) -> None:
    (worker_id,) = harness.cluster.workers
    report = ProcessReport(ProcessRef("executor", app_id, 0), "EXITED", 2, 2048, exit_code=code, over_limit=code != 0)
    harness.handle(events.ProcessChanged(worker_id, report))


async def test_a_driver_and_its_application_are_one_row_above_the_workers() -> None:
    harness, driver_id, app_id = spark_cluster()
    text = await loaded_page(harness, "/")
    assert job_ids(text) == [driver_id] and app_id in text
    assert row(text, driver_id).startswith(
        f"batch.py orders-etl {driver_id} ada RUNNING 10 of 40 tasks, 2 failed 2 executors · stage 3: count at etl.py:7 5 cores, 5 GiB"
    )
    assert text.index(driver_id) < text.index('id="workers"')
    for query in (f"find={app_id}", "name=orders", "user=ada"):
        assert job_ids(await loaded_page(harness, f"/?{query}")) == [driver_id]


@pytest.mark.parametrize("parameter", ["drivers", "apps"])
async def test_only_the_displayed_jobs_are_queried(status_api: FakeStatusApi, parameter: str) -> None:
    harness, driver_id, app_id = spark_cluster()
    for number in range(JOB_ROWS):
        harness.wall_ms += 1
        harness.application(f"newer-{number}", web_ui=FakeStatusApi.URL)
    assert job_ids(await loaded_page(harness, f"/?{parameter}=2")) == [driver_id]
    assert set(status_api.queried) == {app_id}


@pytest.mark.parametrize(
    ("progress", "expected"),
    [
        (JobProgress(), "No running stage 2 executors"),
        (JobProgress(stages=(replace(STAGE, status="COMPLETE"),), truncated=True), "No running stage"),
        (JobProgress(problem="the driver is not responding"), "Unknown: the driver is not responding 2 executors"),
        (JobProgress(stages=(STAGE, replace(STAGE, id=4))), "20 of 80 tasks, 4 failed 2 executors · 2 stages"),
        (JobProgress(stages=(replace(STAGE, name="<img src=x>"),)), "stage 3: <img src=x>"),
    ],
)
async def test_progress_is_on_all_pages_of_a_job(status_api: FakeStatusApi, progress: JobProgress, expected: str) -> None:
    status_api.progress = progress
    harness, driver_id, app_id = spark_cluster()
    for path in ("/", f"/driver/?driverId={driver_id}", f"/app/?appId={app_id}"):
        text = await loaded_page(harness, path)
        assert expected in visible(text) and "<img" not in text


async def test_the_job_page_leads_with_links_cause_progress_and_executors() -> None:
    harness, driver_id, app_id = spark_cluster()
    exit_executor(harness, app_id, 137)
    text = await loaded_page(harness, f"/driver/?driverId={driver_id}")
    parts = (">stderr<", ">Spark UI<", "exceeding its memory limit", "<dt>Progress", 'id="stages"', 'id="executors"', 'id="details"')
    assert sorted(parts, key=text.index) == list(parts)
    assert text.count("Executor 0 on spark84") == 1


@pytest.mark.parametrize(("code", "tone"), [(0, "calm"), (137, "bad")])
def test_a_killed_executor_is_marked_as_a_failure(code: int, tone: str) -> None:
    harness, driver_id, app_id = spark_cluster()
    exit_executor(harness, app_id, code)
    assert f'class="state {tone}">EXITED' in page(harness, f"/driver/?driverId={driver_id}")
    assert ("executor failed" in row(page(harness), driver_id)) == bool(code)


def test_memory_bars_show_the_peak_and_current_use_of_one_process() -> None:
    harness, driver_id, _ = spark_cluster()
    (worker,) = harness.cluster.workers.values()
    usage = replace(USAGE, memory_mb=512, peak_memory_mb=1024)
    harness.handle(events.WorkerHeartbeat(worker.id, tuple((ref, usage) for ref in worker.occupied)))
    text = page(harness, f"/driver/?driverId={driver_id}")
    assert "Driver memory 512 MiB of 1 GiB peak 1 GiB Highest executor memory 512 MiB of 2 GiB peak 1 GiB" in visible(text)
    assert re.findall(r'class="bar-used[^"]*" width="(\d+)', text) == ["100", "50", *["50", "25"] * 3]


def test_an_application_that_outlives_its_driver_can_be_killed() -> None:
    harness, driver_id, app_id = spark_cluster()
    harness.end(driver_id, "FINISHED", 0)
    assert f"Kill application {app_id}" in page(harness)


async def test_each_overview_queries_few_drivers_until_all_rows_have_progress(status_api: FakeStatusApi) -> None:
    harness, _, _ = spark_cluster()
    for _ in range(JOB_ROWS):
        harness.application("report", web_ui=FakeStatusApi.URL)
    async with ui_session(FakeMaster(harness)) as (session, served), session.get(served.url):
        await until(lambda: len(status_api.queried) >= FETCHES_PER_PAGE)
    assert len(status_api.queried) == FETCHES_PER_PAGE
    assert (await loaded_page(harness, "/")).count("of 40 tasks") == JOB_ROWS


def test_the_timeline_starts_with_running_stages() -> None:
    first = replace(STAGE, id=0, status="COMPLETE", started_ms=1000, ended_ms=3000)
    running = replace(STAGE, id=1, started_ms=3000)
    failed = replace(STAGE, id=2, status="FAILED", started_ms=6000, ended_ms=7000)
    timeline = build_timeline([first, running, failed], now_ms=11_000)
    assert timeline.duration_ms == 10_000
    assert [(bar.stage.id, bar.left, bar.width) for bar in timeline.bars] == [(1, 20, 80), (2, 50, 10), (0, 0, 20)]


def test_the_timeline_tolerates_future_and_unknown_times() -> None:
    stages = [replace(STAGE, started_ms=started_ms) for started_ms in (0, 1000, 3000)]
    bars = build_timeline(stages, now_ms=2000).bars
    assert [(bar.left, bar.width) for bar in bars] == [(100 - MIN_WIDTH, MIN_WIDTH), (0, 50), (0, 0)]


def test_options_are_separated_from_prose() -> None:
    text = "Use --conf spark.a.b=1g. Raise --executor-memory or --memory 2g, not a--b."
    parts = split_around_cli_options(text)
    assert parts[1::2] == ["--conf spark.a.b=1g", "--executor-memory", "--memory 2g"]
    assert "".join(parts) == text
