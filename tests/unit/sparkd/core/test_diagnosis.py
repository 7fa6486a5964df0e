"""A lack of heap, memory or disk space is named with the option to change, and only if there is evidence."""

from __future__ import annotations

from dataclasses import replace
from typing import Any
from unittest.mock import Mock

import pytest
from support.daemons.core_harness import CoreHarness, a_driver, an_app
from support.daemons.http_fakes import FakeMaster, serving
from support.daemons.sized_cluster import SizedCluster

from sparkd.commands.progress import EXECUTOR_POLL_S, Progress
from sparkd.core import events
from sparkd.core.diagnosis import HOST_OOM, StderrScanner, combine_failure_messages
from sparkd.core.entities import ENDED_EXECUTORS, Driver
from sparkd.core.measurements import oversized_heap_warning
from sparkd.core.values import DriverDescription, ProcessRef, ResourceProfile, Usage
from sparkd.http import views
from sparkd.http.log_relay import Tail
from sparkd.util.stderr_excerpt import build_excerpt

TASK = "26/01/02 03:04:05 WARN TaskSetManager: Lost task 0.0 in stage 0.0 (TID 0) (host-1 executor 0): "
HEAP = "java.lang.OutOfMemoryError: Java heap space\n"
DISK = "java.io.IOException: No space left on device\n"
OFF_HEAP = "org.apache.comet.CometNativeException: Resources exhausted: Additional allocation failed for HashJoinInput[0] with top\n"
BARRIER = ": [SPARK-24942]: Barrier execution mode does not support dynamic resource allocation for now.\n"


class Job(CoreHarness):
    """A cluster with one driver and its application."""

    def __init__(self, **description: Any) -> None:
        super().__init__()
        self.worker = self.add_worker()
        self.driver_id = self.submit()
        self.sync()
        self.app_id = self.register_app(replace(an_app(driver_id=self.driver_id), **description))
        self.sync()

    def exit_executor(self, number: int, code: int, **fields: Any) -> None:
        self.worker.end(ProcessRef("executor", self.app_id, number), code)
        self.worker.journal[-1] = replace(self.worker.journal[-1], **fields)
        self.sync()

    def failure(self) -> str:
        row = views.driver_details_json(self.cluster, self.driver_id)
        assert row is not None
        return str(row.get("executor_failure", ""))


@pytest.mark.parametrize(
    ("code", "fields", "option", "possibly"),
    [
        (52, {}, "--executor-memory", False),
        (-9, {"over_limit": True}, "spark.executor.memoryOverhead", False),
        (-9, {"message": "exit code 137 (signal 9); killed because the host ran out of memory"}, "spark_worker_memory", False),
        (-9, {}, "spark_worker_memory", True),
        (53, {}, "spark_local_dir", True),
    ],
)
def test_an_exit_names_the_option(code: int, fields: dict[str, Any], option: str, possibly: bool) -> None:
    job = Job()
    job.exit_executor(0, code, **fields)
    assert option in job.failure()
    assert ("possibly" in job.failure()) == possibly


@pytest.mark.parametrize("is_late", [False, True])
@pytest.mark.parametrize(
    ("code", "fields", "size"),
    [(52, {}, "heap was 700 MiB"), (-9, {"message": HOST_OOM}, "heap was 700 MiB"), (-9, {"over_limit": True}, "500 MiB outside")],
)
def test_an_exit_names_the_current_size(code: int, fields: dict[str, Any], size: str, is_late: bool) -> None:
    job = Job(profile=ResourceProfile(cores=1, memory_mb=1200, heap_mb=700))
    if is_late:
        job.handle(events.UnregisterApplication(job.app_id))
    job.exit_executor(0, code, **fields)
    assert size in job.failure()


@pytest.mark.parametrize(("executor", "size"), [("0", "700 MiB"), ("driver", "900 MiB")])
def test_a_task_without_heap_names_the_current_size(executor: str, size: str) -> None:
    job = Job(profile=ResourceProfile(cores=1, memory_mb=700))
    driver = job.driver(job.driver_id)
    driver.description = replace(driver.description, kind="python", heap_mb=900)
    lines: list[str] = []
    progress = Progress(Mock(), job.driver_id, lines.append)
    progress.scan_stderr_for_failure_cause(1, (TASK.replace("executor 0", f"executor {executor}") + HEAP).encode())
    progress.report_failure_causes({**views.driver_details_json(job.cluster, job.driver_id), "state": "FAILED"})
    assert size in lines[-1]


@pytest.mark.parametrize(
    ("hosts", "advice"),
    [
        (3, "groups. The overhead was 507 MiB. Try --conf spark.executor.memoryOverhead=1531m; values up to 2683m fit."),
        (1, "Try a smaller heap: --executor-memory "),
    ],
)
def test_an_exceeded_limit_names_an_overhead_that_fits(hosts: int, advice: str) -> None:
    cluster = SizedCluster([(2, 6, 0)] * hosts)
    application = cluster.start_job()
    cluster.exhaust_memory(application.executors[0], over_limit=True)
    assert advice in application.executor_failure


def test_a_command_over_its_limit_names_a_size_that_fits() -> None:
    cluster = SizedCluster([(2, 6, 0)])
    driver = cluster.driver(cluster.submit(a_driver(memory_mb=3000)))
    cluster.sync()
    cluster.exhaust_memory(driver, over_limit=True)
    assert driver.message.endswith("Try --memory 4352m, which still fits")


@pytest.mark.parametrize(("log", "advice"), [(TASK + HEAP, "Try --executor-memory 2826m"), (f": {HEAP}", "Try --memory 2662m")])
def test_a_heap_error_in_stderr_names_a_heap_that_fits(log: str, advice: str) -> None:
    cluster = SizedCluster([(2, 6, 0)] * 3)
    driver = cluster.driver(cluster.start_job().description.driver_id)
    cluster.exhaust_memory(driver, over_limit=False)
    (message,) = combine_failure_messages(
        "", build_excerpt(log.encode(), False).cause, views.driver_details_json(cluster.cluster, driver.id)["heaps_mb"]
    )
    assert advice in message


def test_other_exits_are_no_evidence() -> None:
    job = Job()
    job.exit_executor(0, -9, state="LOST")
    job.handle(events.KillExecutors(7, job.app_id, (1,)))
    job.exit_executor(1, -9)
    job.exit_executor(2, 1)
    job.handle(events.WorkerDecommissioned("w1"))
    job.exit_executor(3, -9)
    assert job.failure() == ""


def test_the_cause_outlasts_a_sigkill_normal_exits_and_a_failover() -> None:
    job = Job()
    job.exit_executor(0, 52)
    job.exit_executor(1, -9)
    for number in range(2, ENDED_EXECUTORS + 2):
        job.pass_time(5)
        job.sync()
        job.exit_executor(number, 0)
    job.failover()
    assert "exit code 52" in job.failure()


@pytest.mark.parametrize(("code", "named"), [(52, True), (-9, False)])
def test_an_exit_after_the_application_has_finished_needs_proof(code: int, named: bool) -> None:
    job = Job()
    job.handle(events.UnregisterApplication(job.app_id))
    job.exit_executor(0, code, state="KILLED")
    job.failover()
    assert bool(job.failure()) == named


@pytest.mark.parametrize(
    ("log", "option"),
    [
        (TASK + HEAP, "--executor-memory"),
        (TASK + DISK, "spark_local_dir"),
        (TASK + OFF_HEAP, "Raise spark.memory.offHeap.size"),
        (f"{TASK}org.apache.comet.CometNativeException: Invalid UTF8 sequence\n", ""),
        (f"{TASK}org.apache.spark.SparkException\n\tat a.B.c(B.java:1)\nCaused by: {DISK}", "spark_local_dir"),
        (BARRIER, "--conf spark.dynamicAllocation.enabled=false"),
        (TASK.replace("executor 0", "executor driver") + HEAP, "raise --memory"),
        (f"{TASK}org.postgresql.util.PSQLException: could not extend file: No space left on device\n", ""),
        (f'{TASK}a.Error\nException in thread "main" b.Error\nCaused by: {HEAP}', ""),
        (f"{TASK}java.lang.OutOfMemoryError: unable to create native thread\n", ""),
        (DISK, ""),
        (f'Exception in thread "main" b.Error\nCaused by: {HEAP}', "Raise --memory"),
    ],
)
def test_stderr_names_the_option_for_any_chunk_size(log: str, option: str) -> None:
    scanner = StderrScanner()
    for character in log:
        scanner.scan_stderr_chunk(character.encode())
    assert option in scanner.cause if option else scanner.cause == ""
    assert build_excerpt(log.encode(), False).cause == scanner.cause


@pytest.mark.parametrize(("state", "last_attempt", "count"), [("FAILED", 1, 2), ("FINISHED", 1, 1), ("FAILED", 2, 1)])
def test_follow_warns_once_and_repeats_the_cause_of_a_failed_attempt(state: str, last_attempt: int, count: int) -> None:
    lines: list[str] = []
    progress = Progress(Mock(), "driver-1", lines.append)
    progress.scan_stderr_for_failure_cause(1, (TASK + DISK).encode())
    progress.scan_stderr_for_failure_cause(last_attempt, b"more output\n")
    progress.report_failure_causes({"state": state})
    assert sum("disk space" in line for line in lines) == count


def test_follow_reports_a_failed_executor_promptly_in_a_long_job() -> None:
    lines: list[str] = []
    row = {"attempt": 1, "runs": 1, "supervise": False, "applications": ["app-1"]}
    clock = Mock(return_value=0.0)
    progress = Progress(Mock(driver=lambda _: row), "driver-1", lines.append, clock)
    for number in range(10):
        row["executor_failure"] = f"Executor {number}"
        progress.poll_driver_if_due()
        clock.return_value += EXECUTOR_POLL_S
    assert len(lines) == 10


async def test_the_web_ui_shows_the_causes_before_the_exception(monkeypatch: pytest.MonkeyPatch) -> None:
    async def stderr_tail(*_: object) -> Tail:
        return Tail("tail", exception="FileNotFoundException", cause="out of disk space")

    job = Job()
    job.exit_executor(0, 52)
    job.exit(job.worker, job.driver(job.driver_id).process_ref, 1)
    job.sync()
    master = FakeMaster()
    monkeypatch.setattr(master, "cluster", lambda: job.cluster)
    monkeypatch.setattr("sparkd.http.ui.master_pages.fetch_stderr_tail", stderr_tail)
    async with serving(master) as client:
        page = (await client.web(f"/driver/?driverId={job.driver_id}")).body
        assert page.index(b"--executor-memory") < page.index(b"out of disk space") < page.index(b"FileNotFoundException")
        assert b"--executor-memory" in (await client.web(f"/app/?appId={job.app_id}")).body


@pytest.mark.parametrize(("kind", "advice"), [("python", "--memory 4096m"), ("command", "--memory 4761m")])
def test_the_heap_warning_suggests_a_size_that_holds_the_jvm(kind, advice):
    driver = Driver("driver-1", 1, DriverDescription(kind), 0, usage=Usage(oversized_heap_mb=4096))
    assert advice in oversized_heap_warning({}, driver)


@pytest.mark.parametrize("unshared_state", [True, None])
def test_the_checkpoint_warning_outlasts_the_executor_that_caused_it(unshared_state: bool | None) -> None:
    job = Job()
    job.exit_executor(0, 0, usage=Usage(cpu_s=1.0, unshared_state=unshared_state).without_live_measurements())
    row = views.driver_details_json(job.cluster, job.driver_id)
    assert row is not None
    lines: list[str] = []
    progress = Progress(Mock(), job.driver_id, lines.append)
    progress.report_new_warnings(row)
    progress.report_new_warnings(row)
    assert ["checkpointLocation" in line for line in lines] == ([True] if unshared_state else [])


@pytest.mark.parametrize("prefix", [": ", "Caused by: ", 'Exception in thread "main" '])
def test_an_existing_output_directory_is_named_with_the_signs_of_a_killed_write(prefix: str) -> None:
    error = f"{prefix}org.apache.hadoop.mapred.FileAlreadyExistsException: Output directory file:/data/my out already exists\n"
    cause = build_excerpt(error.encode(), False).cause
    assert all(text in cause for text in ("file:/data/my out ", "killed", "_temporary", "_SUCCESS", "delete"))


@pytest.mark.parametrize(
    ("error", "actual"),
    [
        ("NoClassDefFoundError: scala/Serializable", "2.13"),
        ("NoClassDefFoundError: scala/collection/GenTraversableOnce", "2.13"),
        ("NoSuchMethodError: 'scala.collection.mutable.WrappedArray scala.Predef$.wrapRefArray(java.lang.Object[])'", "2.13"),
        ("NoClassDefFoundError: scala/$less$colon$less", "2.12"),
        ("NoSuchMethodError: 'scala.collection.immutable.ArraySeq scala.runtime.ScalaRunTime$.wrapRefArray(java.lang.Object[])'", "2.12"),
        ("NoClassDefFoundError: scala/collection/immutable/StrictOptimizedSeqOps", "2.12"),
        ("NoClassDefFoundError: scala/xml/Elem", ""),
        ("NoSuchMethodError: 'scala.Option org.apache.spark.SparkConf.other()'", ""),
    ],
)
def test_a_missing_part_of_scalas_library_shows_a_jar_for_another_scala(error: str, actual: str) -> None:
    cause = build_excerpt(f": java.lang.{error}\n".encode(), False).cause
    if actual:
        assert f"Spark has Scala {actual}." in cause and "2.12" in cause and "2.13" in cause
    else:
        assert cause == ""


def test_a_rename_conflict_is_not_an_existing_output_directory() -> None:
    error = b": org.apache.hadoop.fs.FileAlreadyExistsException: Rename destination /data/0.json already exists.\n"
    assert build_excerpt(error, False).cause == ""
