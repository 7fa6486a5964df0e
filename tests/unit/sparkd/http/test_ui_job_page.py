"""The top of a job's page: the exception, the reason for a timeout or a wait, the attempts and the schedule."""

from __future__ import annotations

import re
from dataclasses import replace

import pytest
from support.daemons.ui_harness import UiHarness
from support.daemons.ui_reading import page, request, visible

from sparkd.core import events
from sparkd.core.effects import Answer
from sparkd.core.features import WORKER_FEATURES, WRITE_RECORDS
from sparkd.core.schedule_records import Schedule
from sparkd.core.values import DriverDescription, ProcessRef, ProcessReport, WorkerInfo
from sparkd.http.log_relay import Tail
from sparkd.http.ui.views import driver_or_executor_row
from sparkd.processes.supervise import Exit, decide_restart
from sparkd.util.stderr_excerpt import build_excerpt

#: The end of a PySpark job's stderr after an error in a task. PySpark misplaces the underlines of the frames that it rebuilds.
STDERR = b"""Traceback (most recent call last):
  File "/work/{id}/1/orders.py", line 20, in <module>
    print(load(spark))
          ^^^^^^^^^^^
  File "/opt/spark/python/lib/pyspark.zip/pyspark/worker.py", line 3, in process
    serializer.dump_stream(out_iter, outfile)
  ^^^^^^^^^^^^^^^^^
pyspark.errors.exceptions.captured.PythonException: An exception was thrown from the Python worker:
Traceback (most recent call last):
  File "/work/{id}/1/orders.py", line 5, in parse_amount
    return float(text)
           ^^^^^^^^^^^
ValueError: could not convert string to float: '<12,50>'
"""


class Jobs(UiHarness):
    """A cluster with one worker that has two cores."""

    stderr = STDERR

    def __init__(self) -> None:
        super().__init__()
        self.handle(events.WorkerRegistered(WorkerInfo("w1", "spark84", 1, 2, 4096, features=WORKER_FEATURES)))

    def run(self, **options) -> str:
        outcome = self.handle(events.SubmitDriver(1, replace(DriverDescription("command", argv=("x",), memory_mb=512), **options)))
        return next(effect.id for effect in outcome.effects if isinstance(effect, Answer))

    def wait(self, seconds: int, heartbeats: bool = True) -> None:
        for _ in range(seconds):
            self.wall_ms += 1000
            self.boot_s += 1
            if heartbeats:
                self.handle(events.WorkerHeartbeat("w1"))
            self.handle(events.Tick())

    def page(self, driver_id: str) -> str:
        return page(self, f"/driver/?driverId={driver_id}")

    def box(self, driver_id: str) -> str:
        return visible(re.search(r'<div id="alerts".*?<dl', self.page(driver_id), re.DOTALL)[0].removesuffix("<dl"))


@pytest.fixture
def jobs(monkeypatch: pytest.MonkeyPatch) -> Jobs:
    harness = Jobs()

    async def tail(_, driver) -> Tail:
        return Tail.from_stderr(harness.stderr.replace(b"{id}", driver.id.encode()))

    monkeypatch.setattr("sparkd.http.ui.master_pages.fetch_stderr_tail", tail)
    return harness


def test_the_box_starts_with_the_exception(jobs: Jobs) -> None:
    driver_id = jobs.run()
    jobs.end(driver_id, "FAILED", 1, "exit code 1")
    assert jobs.box(driver_id) == (
        "ValueError: could not convert string to float: '<12,50>' File \"orders.py\", line 5, in parse_amount"
        " return float(text) exit code 1"
    )


def test_the_box_shows_both_the_exception_and_the_output_after_it(jobs: Jobs) -> None:
    jobs.stderr += b"checked\n" * 60 + b"14 rows failed <validation>\n"
    driver_id = jobs.run()
    jobs.end(driver_id, "FAILED", 1, "exit code 1")
    box = jobs.box(driver_id)
    assert box.startswith("Last exception in stderr: ValueError: could not convert")
    assert box.endswith("Last lines of stderr: checked checked 14 rows failed <validation> exit code 1")


@pytest.mark.parametrize(
    ("options", "repeats"), [({"retries": 1}, True), ({"retries": 1, "disconnect_timeout_s": 600}, False), ({}, False)]
)
def test_the_give_up_button_says_whether_it_repeats_writes(jobs: Jobs, options: dict, repeats: bool) -> None:
    jobs.handle(events.WorkerRegistered(WorkerInfo("w1", "spark84", 1, 2, 4096, features=(*WORKER_FEATURES, WRITE_RECORDS))))
    driver_id = jobs.run(**options)
    jobs.wait(70, heartbeats=False)
    shown = jobs.page(driver_id)
    assert 'name="giveUp"' in shown
    assert ('name="repeatWrites"' in shown, "can write rows twice" in shown, ">Give up and repeat writes<" in shown) == 3 * (repeats,)
    assert ("The job does not run again. If the worker" in shown) == (not options)


def test_the_excerpt_keeps_only_the_underline_of_a_syntax_error() -> None:
    assert "^" not in build_excerpt(STDERR, False).tail
    syntax_error = '  File "a.py", line 1\n    print "a"\n    ^^^^^^^^^\nSyntaxError: Missing parentheses\n'
    assert build_excerpt(syntax_error.encode(), False).tail == syntax_error


def test_an_exception_follows_the_timeout_that_stopped_the_job(jobs: Jobs) -> None:
    driver_id = jobs.run(timeout_s=3.0)
    jobs.wait(4)
    box = jobs.box(driver_id)
    assert box.startswith("timed out 3 s after its submission") and "Last exception in stderr: ValueError" in box
    assert "never started" not in box


@pytest.mark.parametrize(
    ("cores", "why"), [(1, "No worker has 1 core(s) and 512 MiB free"), (64, "No worker is large enough for the job's driver")]
)
def test_a_timeout_in_the_queue_says_why_the_job_never_started(jobs: Jobs, cores: int, why: str) -> None:
    jobs.run(cores=2)
    driver_id = jobs.run(cores=cores, timeout_s=3.0)
    jobs.wait(4)
    message = request(jobs, f"/sparkd/v1/drivers/{driver_id}").json["message"]
    assert message.startswith(f"timed out 3 s after its submission; it never started. {why}")
    assert jobs.box(driver_id).replace(" ,", ",") == f"The job {message}."


def test_the_worker_shows_a_timeout_as_a_failure(jobs: Jobs) -> None:
    def state(reason: str) -> str:
        final = decide_restart("driver", False, reason, Exit(code=-15), 0)
        return driver_or_executor_row(ProcessReport(ProcessRef("driver", "d", 1), final.state, 1, 512, message=final.message), {}).state

    driver_id = jobs.run(timeout_s=3.0)
    jobs.boot_s += 4
    reasons = [effect.why for effect in jobs.handle(events.Tick()).effects if hasattr(effect, "why")]
    assert [state(reason) for reason in reasons] == [jobs.cluster.find_driver(driver_id).state] == ["FAILED"]
    assert state("killed on request") == "KILLED"


def test_the_reason_for_an_unknown_state_appears_once(jobs: Jobs) -> None:
    driver = jobs.cluster.drivers[jobs.run()]
    jobs.wait(90, heartbeats=False)
    assert driver.state == "UNKNOWN"
    assert jobs.box(driver.id).count("sent no heartbeat") == 1


def test_a_job_that_cannot_run_does_not_read_as_waiting(jobs: Jobs) -> None:
    jobs.run(cores=2)
    waiting = jobs.run()
    too_large = jobs.run(kind="python", argv=(), resource="/a.py", properties={"spark.executor.memory": "64g"})
    assert "CANNOT RUN" in jobs.page(too_large) and "CANNOT RUN" not in jobs.page(waiting)
    box = jobs.box(too_large)
    assert box.startswith("No worker is large enough for the job's executor") and box.endswith("the job cannot run.")


def test_a_waiting_retry_links_to_the_logs_of_the_failed_attempt(jobs: Jobs) -> None:
    driver_id = jobs.run(retries=1)
    jobs.end(driver_id, "FAILED", 1)
    assert jobs.cluster.find_driver(driver_id).state.is_queued
    assert set(re.findall(r"logs/\?driverId=[\w-]+&amp;attempt=(\d)", jobs.page(driver_id))) == {"1"}


def test_a_completed_run_links_to_its_schedule(jobs: Jobs) -> None:
    environment = {"SPARKD_SCHEDULE": "nightly", "SPARKD_SCHEDULED_TIME": "2027-01-05T02:00:00+01:00"}
    run, child = jobs.run(environment=environment, exclusive="nightly"), jobs.run(environment=environment)
    jobs.end(run, "FINISHED", 0)
    assert "Run of the deleted schedule nightly for 2027-01-05 02:00 +01:00" in visible(jobs.page(run))
    jobs.handle(events.ChangeSchedule("nightly", Schedule("nightly", "0 2 * * *", "UTC", {"kind": "command", "argv": ["x"]})))
    assert 'href="../schedule/?name=nightly"' in jobs.page(run)
    assert "Run of the" not in jobs.page(child)
