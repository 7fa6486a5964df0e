"""Queues with real Spark: preemption does not fail a job, and a cluster-mode driver passes its queue to its application."""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path

import pyspark_apps
import pytest
from pyspark_apps import Application
from spark_programs import LINES, MARGIN_S, python_home
from spark_runtimes import spark_environ
from support.polling import until

from sparkd.up import LocalCluster

QUEUES = {
    "spark.sparkd.queue.default.preemptible": "true",
    "spark.sparkd.queue.urgent.guarantee": "50",
    "spark.sparkd.preemption.gracePeriod": "0s",
    "spark.sparkd.reservation.delay": "1s",
}
#: A job with two tasks that run until the file `release` exists. Each task returns its attempt number.
HELD_JOB = """
def held():
    def run(number):
        (desk / f"running-{number}").touch()
        while not (desk / "release").exists():
            time.sleep(0.05)
        return TaskContext.get().attemptNumber()

    return sorted(context.parallelize(range(2), 2).map(run).collect())


"""
#: A program that registers an application and waits. Its executors are too large to start.
IDLE_PROGRAM = """\
import time
from pyspark import SparkConf, SparkContext

context = SparkContext(conf=SparkConf().setAppName("idle").set("spark.executor.memory", "1t").set("spark.ui.enabled", "false"))
time.sleep(3600)
"""


@pytest.fixture(scope="module", params=LINES)
def home(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> Path:
    """The Spark home of each tested minor version."""
    return python_home(request.param, tmp_path_factory.mktemp("spark"))


@pytest.fixture
def cluster(home: Path, tmp_path: Path) -> Iterator[LocalCluster]:
    """One worker with two cores. Each of the queues `default` and `urgent` is guaranteed one core."""
    environ = spark_environ(home) | {"SPARK_LOCAL_IP": "127.0.0.1"}
    shape = {"masters": 1, "workers": 1, "cores": 2, "memory_mb": 1100, "recovery": "filesystem"}
    with LocalCluster(tmp_path / "cluster", properties=QUEUES, environ=environ, **shape) as found:
        found.wait_alive(workers=1)
        yield found


def test_a_preempted_task_is_not_counted_as_a_failure(
    home: Path, cluster: LocalCluster, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(pyspark_apps, "PROGRAM", HELD_JOB + pyspark_apps.PROGRAM)
    application = Application(home, tmp_path / "batch", cluster.master_url, {"spark.task.maxFailures": "1"})
    try:
        application.wait(MARGIN_S)
        job = application.begin("held")
        until(lambda: len(list(application.work_dir.glob("running-*"))) == 2, MARGIN_S, application.output)
        urgent = cluster.submit("true", properties={"spark.executorEnv.SPARKD_QUEUE": "urgent"})
        cluster.wait_driver(urgent, "FINISHED", timeout_s=MARGIN_S)
        (application.work_dir / "release").touch()
        assert application.end(job, MARGIN_S) == [0, 1], application.output()
    finally:
        application.kill()


def test_an_application_runs_in_the_queue_of_its_driver(cluster: LocalCluster, tmp_path: Path) -> None:
    program, client = tmp_path / "idle.py", cluster.client()
    program.write_text(IDLE_PROGRAM)
    properties = {"spark.executorEnv.SPARKD_QUEUE": "urgent"}
    driver_id = client.submit({"kind": "python", "resource": str(program), "memory_mb": 512, "properties": properties}, "idle")
    (row,) = until(client.applications, MARGIN_S, lambda: str(client.driver(driver_id)))
    assert any("It is in queue urgent." in sentence for sentence in client.explain(row["id"]))
