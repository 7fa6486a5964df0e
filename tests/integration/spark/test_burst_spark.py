"""A burst of real cluster-mode PySpark jobs: several jobs run tasks at the same time, before and after a leader failover."""

from __future__ import annotations

import os
from collections.abc import Iterator
from pathlib import Path

import pytest
from pyspark_apps import spark_home
from spark_programs import MARGIN_S, kill_leader
from support.polling import until

from sparkd.up import LocalCluster

pytestmark = pytest.mark.slow

WORKERS, CORES = 2, 2
JOBS = WORKERS * CORES + 2
#: A job whose only task creates the file `running-N` and waits for `release-N`. The driver records its start and its result in `log`.
PROGRAM = """\
import sys, time
from pathlib import Path
from pyspark import SparkContext

directory, number = Path(sys.argv[1]), int(sys.argv[2])

def record(text):
    with open(directory / "log", "a") as log:
        log.write(f"{number} {text}\\n")

def square(value):
    (directory / f"running-{number}").touch()
    while not (directory / f"release-{number}").exists():
        time.sleep(0.05)
    return value * value

record("started")
with SparkContext(appName=f"job-{number}") as context:
    record(context.parallelize([number], 1).map(square).collect())
"""
PROPERTIES = {
    "spark.cores.max": "1",
    "spark.executor.cores": "1",
    "spark.executor.memory": "512m",
    "spark.driver.host": "127.0.0.1",
    "spark.ui.enabled": "false",
}


@pytest.fixture
def cluster(zookeeper_jars: Path, tmp_path: Path, tmp_path_factory: pytest.TempPathFactory) -> Iterator[LocalCluster]:
    """Two masters and four cores, with the default scheduling settings."""
    environ = {**os.environ, "SPARK_HOME": str(spark_home(tmp_path_factory.mktemp("spark"))), "SPARK_HA_JARS": str(zookeeper_jars)}
    shape = {"masters": 2, "zookeeper": 1, "workers": WORKERS, "cores": CORES, "memory_mb": 2048}
    with LocalCluster(tmp_path / "cluster", environ=environ, **shape) as found:
        found.wait_alive(workers=WORKERS)
        yield found


def test_jobs_of_a_burst_run_concurrently_and_finish_once_through_a_failover(cluster: LocalCluster, tmp_path: Path) -> None:
    program, client = tmp_path / "job.py", cluster.client()
    program.write_text(PROGRAM)
    description = {"kind": "python", "resource": str(program), "memory_mb": 512, "properties": PROPERTIES}
    drivers = [client.submit({**description, "arguments": [str(tmp_path), str(number)]}, f"job-{number}") for number in range(JOBS)]
    unreleased = set(range(JOBS))

    def running() -> set[int]:
        return {number for number in unreleased if (tmp_path / f"running-{number}").exists()}

    def describe() -> str:
        return f"jobs with a task: {running()}; drivers: {[d['state'] for d in client.drivers()]}"

    def release(numbers: set[int]) -> None:
        for number in numbers:
            (tmp_path / f"release-{number}").touch()
        unreleased.difference_update(numbers)

    def all_tasks_started() -> bool:
        """Return whether each core that no driver holds runs a task. A very slow JVM start can admit a third driver."""
        active = sum(row["state"] == "RUNNING" for row in client.drivers())
        return len(running()) >= min(len(unreleased), 2 if active <= 2 else 1)

    most_at_once = []
    for jobs_left in (JOBS // 2, 0):
        counts = []
        while len(unreleased) > jobs_left:
            until(all_tasks_started, MARGIN_S, describe)
            batch = running()
            counts.append(len(batch))
            if jobs_left >= max(1, len(unreleased - batch)):
                kill_leader(cluster)
            release(batch)
        most_at_once.append(max(counts))
    assert most_at_once == [2, 2], "two jobs must run tasks at the same time, both before and after the failover"

    ended = [cluster.wait_driver(driver, "FINISHED", "FAILED", "KILLED", "ERROR", timeout_s=MARGIN_S) for driver in drivers]
    assert [(row["state"], row["attempt"]) for row in ended] == [("FINISHED", 1)] * JOBS
    expected = [f"{number} {text}" for number in range(JOBS) for text in ("started", [number * number])]
    assert sorted((tmp_path / "log").read_text().splitlines()) == sorted(expected)
