"""The overview's list of the jobs and workers that need attention, the names in its rows, and the search."""

from __future__ import annotations

import re
import unicodedata
from dataclasses import replace
from pathlib import Path
from urllib.parse import quote

import pytest
from support.daemons.async_polling import until
from support.daemons.ui_harness import FakeMaster, FakeStderr, UiHarness
from support.daemons.ui_reading import page, request, row, ui_session, visible

from sparkd.core import events
from sparkd.core.values import ApplicationDescription, ResourceProfile
from sparkd.http import search
from sparkd.http.log_relay import Tail
from sparkd.http.ui import attention, failure_causes, master_pages


@pytest.fixture
def harness() -> UiHarness:
    harness = UiHarness()
    harness.worker("spark84")
    return harness


def fail(harness: UiHarness, name: str) -> str:
    driver_id = harness.submit("./job", name=name)
    harness.wall_ms += 1
    harness.end(driver_id, "FAILED", 3, "Exited with code 3")
    return driver_id


def listed(markup: str) -> list[str]:
    return re.findall(r'data-key="attention-\w+-([^"]+)"', markup)


def test_a_healthy_cluster_shows_one_line(harness: UiHarness) -> None:
    harness.end(harness.submit("./job"), "FINISHED", 0)
    harness.handle(events.KillDriver(1, harness.submit("./job")))
    harness.submit("./running", cores=8)
    harness.submit("./waits-for-capacity", cores=8)
    markup = page(harness)
    assert "No schedule, job or host needs attention" in markup and listed(markup) == []


def test_recent_failures_are_listed_once_for_each_name(harness: UiHarness) -> None:
    harness.wall_ms -= attention.RECENT_MS + 60_000
    fail(harness, "old")
    harness.wall_ms += attention.RECENT_MS
    _, other, newest = fail(harness, "etl"), fail(harness, "export"), fail(harness, "etl")
    markup = page(harness)
    assert listed(markup) == [newest, other]
    assert "Exited with code 3. 1 more failed with this name." in row(markup, f"attention-job-{newest}")
    assert markup.index(f'href="driver/?driverId={newest}"') < markup.index("Master URL")


def test_many_failures_do_not_hide_the_other_kinds(harness: UiHarness) -> None:
    failed = [fail(harness, f"job {number}") for number in range(10)]
    too_large = harness.submit("./big", cores=64)
    markup = page(harness)
    assert listed(markup) == [*failed[::-1][: attention.ROWS_PER_KIND], too_large]
    assert re.findall(r'class="more"><a href="([^"]+)"', markup) == ["./?state=FAILED"]


def test_a_filtered_page_links_to_the_list(harness: UiHarness) -> None:
    fail(harness, "etl")
    markup = page(harness, "/?user=nobody")
    assert listed(markup) == [] and 'href="./#attention"' in markup


def test_a_job_that_can_never_run_differs_from_a_job_that_waits(harness: UiHarness) -> None:
    harness.submit("./running", cores=8)
    waiting, too_large = harness.submit("./waits", cores=8), harness.submit("./big", cores=64)
    harness.handle(events.RegisterApplication(1, ApplicationDescription("shell", profile=ResourceProfile(0, 1, 1 << 20))))
    (application,) = harness.cluster.applications
    markup = re.sub(r"<details.*?</details>", "", page(harness), flags=re.DOTALL)
    assert listed(markup) == [too_large, application]
    for job_id in (too_large, application):
        assert "cannot run" in row(markup, job_id) and " free" not in row(markup, job_id)
        assert "No worker is large enough" in row(markup, job_id) and "No worker is large enough" in row(markup, f"attention-job-{job_id}")
    assert "cannot run" not in row(markup, waiting)


def test_a_crash_loop_is_listed(harness: UiHarness) -> None:
    driver_id = harness.submit("./stream", supervise=True)
    harness.restart(driver_id, 4)
    assert row(page(harness), f"attention-job-{driver_id}").startswith("CRASH LOOP")


def test_a_lost_worker_and_its_job_are_listed_but_a_drained_worker_is_not(harness: UiHarness) -> None:
    (lost,) = harness.cluster.workers
    driver_id = harness.submit("./job")
    drained, healthy = harness.worker("spark85"), harness.worker("spark86")
    harness.handle(events.WorkerRegistered(replace(harness.cluster.workers[drained].info, drained=True)))
    for worker_id in (lost, drained):
        harness.handle(events.WorkerDisconnected(worker_id))
    assert listed(page(harness)) == [lost]
    while harness.cluster.workers[lost].state != "DEAD":
        harness.boot_s += 1
        harness.handle(events.WorkerHeartbeat(healthy, ()))
        harness.handle(events.Tick())
    markup = page(harness)
    assert listed(markup) == [driver_id, lost]
    assert row(markup, f"attention-worker-{lost}").startswith("DEAD spark84:41000")


async def overview(master: FakeMaster) -> str:
    async with ui_session(master) as (session, served), session.get(served.url) as response:
        return await response.text()


def expecting(harness: UiHarness, path: Path) -> FakeMaster:
    master = FakeMaster(harness)
    master.settings = replace(master.settings, workers_file=path)
    return master


async def test_a_lost_host_stays_listed_until_it_is_removed(harness: UiHarness, tmp_path: Path) -> None:
    (healthy,) = harness.cluster.workers
    lost, drained, removed = (harness.worker(host) for host in ("spark85", "spark86", "spark87"))
    harness.handle(events.WorkerRegistered(replace(harness.cluster.workers[drained].info, drained=True)))
    for worker_id in (lost, drained, removed):
        harness.handle(events.WorkerDisconnected(worker_id))
    path = tmp_path / "workers"
    path.write_text("SPARK84\nspark@spark85  # rack 2\nspark86\n")
    master = expecting(harness, path)
    assert listed(await overview(master)) == [lost]
    while lost in harness.cluster.workers:
        harness.boot_s += 1
        harness.wall_ms += 1000
        harness.handle(events.WorkerHeartbeat(healthy, ()))
        harness.handle(events.Tick())
    markup = await overview(master)
    assert listed(markup) == ["missing"] and row(markup, "attention-worker-missing").startswith("MISSING spark85")
    path.write_text("spark84\nspark86\n")
    assert "No schedule, job or host needs attention" in await overview(master)


def test_a_cluster_without_workers_is_not_healthy() -> None:
    assert row(page(UiHarness()), "attention-worker-none").startswith("MISSING No workers")


async def test_all_missing_hosts_are_named(harness: UiHarness, tmp_path: Path) -> None:
    hosts = [f"<b>{number}" for number in range(2 * attention.ROWS_PER_KIND)]
    (tmp_path / "workers").write_text("\n".join(hosts))
    assert ", ".join(hosts) in row(await overview(expecting(harness, tmp_path / "workers")), "attention-worker-missing")


async def test_an_unreadable_workers_file_does_not_break_the_page(harness: UiHarness, tmp_path: Path) -> None:
    assert "No schedule, job or host needs attention" in await overview(expecting(harness, tmp_path))


@pytest.mark.parametrize(
    ("changes", "expected"),
    [({}, ["missing"]), ({"masters": 2}, []), ({"standby_features": {"old:7077": ()}}, ["missing"]), ({"masters": None}, [])],
)
async def test_a_lost_standby_is_listed(harness: UiHarness, changes: dict, expected: list[str]) -> None:
    (worker,) = harness.cluster.workers.values()
    harness.handle(events.WorkerRegistered(replace(worker.info, **{"masters": 3, **changes})))
    assert listed(await overview(FakeMaster(harness))) == expected


async def test_each_exception_is_fetched_once(harness: UiHarness, fake_stderr: FakeStderr, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(master_pages, "SAME_S", 0)
    monkeypatch.setattr(master_pages, "REST_FACTOR", 0)
    failed = [fail(harness, f"job {number}") for number in range(failure_causes.MAX_FETCHES + 1)]
    fake_stderr.tails = {driver_id: Tail(error="KeyError: '<b>id</b>'") for driver_id in failed}
    async with ui_session(FakeMaster(harness)) as (session, served):

        async def read() -> str:
            async with session.get(served.url) as response:
                return await response.text()

        assert "data-pending" in await read()
        await until(lambda: len(fake_stderr.queried) >= failure_causes.MAX_FETCHES)
        assert len(fake_stderr.queried) == failure_causes.MAX_FETCHES
        *_, markup = [await read() for _ in range(3)]
    assert sorted(fake_stderr.queried) == failed and "data-pending" not in markup
    assert "KeyError: '<b>id</b>' Exited with code 3." in row(markup, f"attention-job-{failed[0]}")


TRACEBACK = 'Traceback (most recent call last):\n  File "a.py", line 1\nDbError: no table\n'


@pytest.mark.parametrize(
    ("log", "expected"),
    [
        ("psql: no such table\n", "Last lines of stderr:\npsql: no such table"),
        (TRACEBACK, "DbError: no table"),
        (TRACEBACK + "[SQL: a]\n", "Last exception in stderr:\nDbError: no table\nLast lines of stderr:\n[SQL: a]"),
        (TRACEBACK + "sync\n" * 60, "Last exception in stderr:\nDbError: no table\nLast lines of stderr:\nsync\nsync\nsync"),
    ],
    ids=["no exception", "exception", "long message", "later output"],
)
async def test_a_failure_shows_its_exception_and_later_lines(harness: UiHarness, fake_stderr: FakeStderr, log: str, expected: str) -> None:
    driver = harness.cluster.find_driver(fail(harness, "load"))
    fake_stderr.tails = {driver.id: Tail.from_stderr(log.encode())}
    causes = failure_causes.FailureCauses(FakeMaster(harness))
    await until(lambda: not causes.get_cause_and_prefetch_exception(driver).pending)
    assert causes.get_cause_and_prefetch_exception(driver).exception == expected


@pytest.mark.parametrize("prefix", [81, 150, 900])
def test_long_names_have_different_rows_and_tooltips(harness: UiHarness, prefix: int) -> None:
    names = ["x" * prefix + suffix for suffix in ("-2027-01-01", "-2027-01-02")]
    for name in names:
        harness.submit("./job", name=name)
    links = re.findall(r'<a href="driver/[^"]+" title="([^"]*)">([^<]*)</a>', page(harness))
    assert len({text for _, text in links}) == 2
    assert all(name in link for name, link in zip(names[::-1], links, strict=True))


@pytest.mark.parametrize(
    ("query", "text", "expected"),
    [
        ("zurich", "Résumé des ventes — Zürich", True),
        ("Zürich  VENTES", "Résumé des ventes — Zürich", True),
        ("ventes geneve", "Résumé des ventes — Zürich", False),
        ("Café", unicodedata.normalize("NFD", "café"), True),
        (unicodedata.normalize("NFD", "Café"), "CAFE", True),
        ("strasse lodz istanbul", "İstanbul Łódź Straße", True),
        ("कि", "का", False),
        ("a.c", "abc", False),
        (" ", "anything", True),
    ],
)
def test_matching(query: str, text: str, expected: bool) -> None:
    assert search.contains_all_words(query, text) is expected


def test_the_search_the_name_filter_and_the_rest_api_match_words(harness: UiHarness) -> None:
    sales = harness.submit("./job", name="Résumé des ventes — Zürich")
    harness.end(harness.submit("./job", name="nightly"), "FINISHED", 0)
    failed = fail(harness, "nightly")

    def found(parameter: str, text: str) -> list[str]:
        return re.findall(r'data-key="(driver-[^"]+)"', page(harness, f"/?{parameter}={quote(text)}"))

    assert found("find", "zurich ventes") == found("name", "zurich ventes") == [sales]
    assert found("find", "nightly failed") == [failed]
    assert [job["id"] for job in request(harness, "/sparkd/v1/jobs?name=ZURICH+resume").json["jobs"]] == [sales]
    assert "No matching jobs" in visible(page(harness, "/?find=zurich+failed"))
