"""The overview's search, its reasons for waiting, its master URL, and the result of a late kill."""

from __future__ import annotations

from dataclasses import replace
from urllib.parse import quote

import pytest
from support.daemons.ui_harness import FakeMaster, FakeStderr, UiHarness
from support.daemons.ui_reading import page, row, ui_session

from sparkd.core import events


@pytest.fixture
def harness(monkeypatch: pytest.MonkeyPatch) -> UiHarness:
    FakeStderr(monkeypatch)
    return UiHarness()


def is_listed(harness: UiHarness, query: str, job_id: str) -> bool:
    return f'data-key="{job_id}"' in page(harness, f"/?{query}")


def test_a_failed_job_is_not_found_by_the_state_of_its_application(harness: UiHarness) -> None:
    harness.worker("spark84")
    driver_id = harness.submit("job")
    harness.handle(events.UnregisterApplication(harness.application("orders", driver_id=driver_id), "FINISHED", ""))
    harness.end(driver_id, "FAILED", 1)
    assert [is_listed(harness, f"find={word}", driver_id) for word in ("finished", "failed", "orders")] == [False, True, True]


@pytest.mark.parametrize("query", ['find="daily orders"', "find=orders, daily", "name=\u201cdaily\u201d", "name='daily'", "user=ADA"])
def test_quotes_commas_and_case_do_not_prevent_a_match(harness: UiHarness, query: str) -> None:
    wanted, other = harness.submit("job", name="daily orders", submitted_by="Ada"), harness.submit("job", name="prices", submitted_by="bob")
    assert [is_listed(harness, quote(query, safe="="), job_id) for job_id in (wanted, other)] == [True, False]


def test_a_job_waits_for_a_worker_while_all_workers_are_down(harness: UiHarness) -> None:
    harness.handle(events.WorkerDisconnected(harness.worker("spark84")))
    driver_id = harness.submit("job")
    assert "No worker is available" in row(page(harness), driver_id)


def test_a_job_that_cannot_run_is_not_ahead_of_others(harness: UiHarness) -> None:
    harness.worker("spark84", cores=1)
    _, _, first, second = (harness.submit("job", cores=cores) for cores in (1, 64, 1, 1))
    for explain in (lambda job_id: page(harness, f"/driver/?driverId={job_id}"), harness.cluster.explain_entity_state):
        assert "ahead of it" not in str(explain(first))
        assert "1 driver(s) are ahead of it" in str(explain(second))


def test_the_master_url_includes_a_master_that_is_down(harness: UiHarness) -> None:
    url = "spark://spark82:7077,spark83:7077,spark84:7077"  # The fake master's election has two masters.
    info = harness.cluster.workers[harness.worker("spark84")].info
    assert url not in page(harness)
    harness.handle(events.WorkerRegistered(replace(info, master_url=url)))
    assert f"<code>{url}</code>" in page(harness)


async def test_a_late_kill_links_to_the_job(harness: UiHarness) -> None:
    harness.worker("spark84")
    driver_id = harness.submit("job")
    harness.end(driver_id, "FINISHED", 0)
    async with ui_session(FakeMaster(harness)) as (session, served):
        for job_id, has_link in ((driver_id, True), ("driver-unknown", False)):
            async with session.post(f"{served.url}/driver/kill/", data={"id": job_id, "terminate": "true"}) as response:
                assert response.status == 409
                assert (f'href="../../driver/?driverId={job_id}"' in await response.text()) is has_link
