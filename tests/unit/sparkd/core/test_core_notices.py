"""The leader shows the notices of a driver's current attempt, and does not retry an attempt that has a final notice."""

from unittest.mock import Mock

import pytest
from support.daemons.job_world import World

from sparkd.commands.progress import Progress
from sparkd.core import events
from sparkd.core.values import Notices, Usage
from sparkd.http import views

WARNING = Usage(notices=Notices(("Skipped /a.",), omitted=3))
FINAL = Usage(notices=Notices(("Rows overlap.",), final="Rows overlap."))


@pytest.fixture(params=[False, True], ids=["one leader", "failovers"])
def world(request):
    return World(request.param)


def end(world, job, state, usage):
    del world.worker_of(job).running[world.driver(job).process_ref]
    world.report(job, state, exit_code=int(state == "FAILED"), message="exited", usage=usage)
    world.run(6)


def test_a_final_notice_prevents_the_retry_of_a_failed_attempt(world):
    job = world.job(retries=2)
    end(world, job, "FAILED", FINAL)
    assert world.at(job) == ("FAILED", 1)
    row = views.driver_details_json(world.cluster, job)
    assert row["message"] == "exited; the job is not retried, because a retry cannot help: Rows overlap"
    assert row["notices"] == ["Rows overlap."]


@pytest.mark.parametrize(("state", "retries"), [("FINISHED", 2), ("FAILED", None)])
def test_a_final_notice_changes_no_result_if_no_retry_is_due(world, state, retries):
    job = world.job(retries=retries)
    end(world, job, state, FINAL)
    assert (world.driver(job).state, world.driver(job).message) == (state, "exited")


def test_a_retry_shows_only_its_own_notices(world):
    job = world.job(retries=2)
    end(world, job, "FAILED", WARNING)
    assert world.at(job) == ("RUNNING", 2)
    assert "notices" not in views.driver_details_json(world.cluster, job)
    driver = world.driver(job)
    world.handle(events.WorkerHeartbeat(driver.worker_id, ((driver.process_ref, Usage(notices=Notices(("Skipped /b.",)))),)))
    assert views.driver_details_json(world.cluster, job)["notices"] == ["Skipped /b."]


def test_only_the_status_of_one_driver_has_notices(world):
    job = world.job()
    end(world, job, "FINISHED", WARNING)
    row = views.driver_details_json(world.cluster, job)
    assert (row["notices"], row["omitted_notices"]) == (["Skipped /a."], 3)
    assert "Skipped" not in str(views.all_drivers_json(world.cluster))


def test_follow_prints_each_notice_once_and_only_the_last_count():
    lines = []
    progress = Progress(Mock(), "driver-1", lines.append)
    for omitted, ended_ms in ((1, 0), (2, 0), (3, 1000), (3, 1000)):
        progress.report_new_warnings({"notices": ["Skipped /a."], "omitted_notices": omitted, "ended_ms": ended_ms})
    assert len(lines) == 2 and "Skipped /a." in lines[0] and "3 more warnings" in lines[1]
