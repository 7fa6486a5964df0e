"""Tests which jobs the metric sparkd_exclusive_job_failed reports."""

from __future__ import annotations

import pytest
from support.daemons.core_harness import CoreHarness, a_driver

from sparkd.core.features import DISCONNECT_TIMEOUTS, JOB_OPTIONS
from sparkd.core.values import ProcessRef
from sparkd.http.monitoring import failed_jobs
from sparkd.http.steps import run_to_completion


class Jobs(CoreHarness):
    """A cluster with one worker."""

    def __init__(self):
        super().__init__()
        self.worker = self.add_worker(features=(JOB_OPTIONS, DISCONNECT_TIMEOUTS))

    def run(self, name, exit_code=None, **options):
        driver_id = self.submit(a_driver(exclusive=name, **options))
        self.sync()
        if exit_code is not None:
            self.exit(self.worker, ProcessRef("driver", driver_id, 1), exit_code)
            self.sync()
        return driver_id

    def failed(self, after_ms=0):
        return [
            driver.id for driver in run_to_completion(failed_jobs.find_failed_exclusive_jobs(self.cluster, self.now.wall_ms + after_ms))
        ]


@pytest.fixture
def jobs():
    return Jobs()


def test_a_failure_is_reported_until_a_run_with_the_same_name_succeeds(jobs):
    jobs.run("nightly", 0)
    failed = jobs.run("nightly", 1)
    jobs.run("other", 0)
    repeated = jobs.run("nightly")
    assert jobs.failed() == [failed]
    jobs.kill(repeated)
    jobs.sync()
    assert jobs.failed() == [failed]
    jobs.run("nightly", 0)
    assert jobs.failed() == []


def test_a_new_leader_reports_the_failure_for_the_rest_of_the_day(jobs):
    failed = jobs.run("nightly", 1)
    jobs.failover()
    assert jobs.failed(after_ms=23 * 3_600_000) == [failed]
    assert jobs.failed(after_ms=24 * 3_600_000) == []


def test_an_unnamed_job_and_a_retried_attempt_are_not_reported(jobs):
    jobs.run("", 1)
    jobs.run("nightly", 1, retries=1)
    assert jobs.failed() == []


def test_a_timeout_is_reported_until_the_stream_is_submitted_again(jobs):
    timed_out = jobs.run("stream", supervise=True, timeout_s=5.0)
    jobs.pass_time(6)
    jobs.sync()
    assert jobs.failed() == [timed_out]
    jobs.run("stream", supervise=True)
    assert jobs.failed() == []


def test_each_owner_has_separate_names(jobs):
    timed_out = [jobs.run("nightly", owner=owner, cores=100, timeout_s=5.0) for owner in ("ada", "ben")]
    jobs.pass_time(6)
    assert sorted(jobs.failed()) == timed_out


def test_only_the_most_recent_failures_are_reported(jobs):
    failed = [jobs.run(f"job-{number}", 1) for number in range(failed_jobs.MAX_JOBS + 3)]
    assert jobs.failed() == list(reversed(failed[3:]))
