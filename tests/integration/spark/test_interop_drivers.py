"""Submits a jar in cluster mode over Spark's RPC and over REST, and tests supervision, status queries and kills."""

from __future__ import annotations

import os
import re
import signal
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
from spark_programs import MARGIN_S, VARIABLES, Submission, application_jar, home_of, kill_leader, two_line_cluster
from support.polling import is_running, until

from sparkd.up import LocalCluster

pytestmark = pytest.mark.interop

WORDS = "{a=600, is=400, rose=600}"
ENDED = ("FINISHED", "FAILED", "KILLED", "ERROR")


@pytest.fixture(scope="module", params=list(VARIABLES))
def line(request: pytest.FixtureRequest) -> str:
    return str(request.param)


@pytest.fixture(scope="module")
def home(line: str) -> Path:
    return home_of(line)


@pytest.fixture(scope="module")
def jar(home: Path, tmp_path_factory: pytest.TempPathFactory) -> Path:
    return application_jar(home, tmp_path_factory.mktemp("jar"))


@pytest.fixture(scope="module")
def cluster(home: Path, tmp_path_factory: pytest.TempPathFactory) -> Iterator[LocalCluster]:
    with two_line_cluster(tmp_path_factory.mktemp("cluster"), [home]) as found:
        found.wait_alive(workers=2)
        yield found


def logs(cluster: LocalCluster, driver_id: str) -> str:
    """Return the end of the logs of each run of a driver."""
    names = [worker.name for worker in cluster.ports.workers]
    paths = [path for name in names for path in cluster.work_dir(name).glob(f"{driver_id}*/std*")]
    return "\n".join(f"--- {path}\n{path.read_text()[-3000:]}" for path in paths)


def driver(cluster: LocalCluster, driver_id: str) -> dict[str, Any]:
    return cluster.client().driver(driver_id)


def state_of(cluster: LocalCluster, app_id: str) -> str:
    return next((str(row["state"]) for row in cluster.client().applications() if row["id"] == app_id), "unknown")


def submitted(submission: Submission) -> str:
    """Wait for the driver id in spark-submit's output."""
    pattern = re.compile(r"submitted as (driver-[\w-]+)")

    def found() -> str:
        assert submission.process.poll() in (None, 0), submission.output()
        match = pattern.search(submission.output())
        return match.group(1) if match else ""

    return until(found, MARGIN_S, submission.output)


def test_a_driver_submitted_over_rpc_is_supervised_reported_and_killed(
    home: Path, line: str, cluster: LocalCluster, jar: Path, tmp_path: Path
) -> None:
    wait = ("--conf", "spark.standalone.submit.waitAppCompletion=true", "--conf", "spark.master.rest.enabled=false")
    submission = Submission(home, cluster.master_url, jar, tmp_path / "rpc", "--supervise", *wait)
    try:
        driver_id = submitted(submission)
        pid, output = submission.wait_run((), lambda: logs(cluster, driver_id))
        first = output.split()[0]
        assert output == f"{first} {home_version(home)} {WORDS}\n"
        assert [row["spark_line"] for row in cluster.client().applications() if row["id"] == first] == [line]
        until(lambda: f"State of {driver_id} is RUNNING" in submission.output(), 60, submission.output)  # RequestDriverStatus

        # When the driver's process dies, the worker restarts it, and it registers a new application.
        os.kill(pid, signal.SIGKILL)
        again, output = submission.wait_run({pid}, lambda: logs(cluster, driver_id))
        second = output.split()[0]
        assert second != first and output.endswith(f" {WORDS}\n")
        row = driver(cluster, driver_id)
        assert (row["state"], row["attempt"], row["runs"]) == ("RUNNING", 1, 2), row
        until(lambda: state_of(cluster, first) == "FINISHED", 60, lambda: state_of(cluster, first))
        assert submission.process.poll() is None, submission.output()  # spark-submit keeps waiting across the restart.

        # The process and its application survive a failover.
        kill_leader(cluster)
        cluster.wait_alive(workers=2)
        assert is_running(again)
        until(lambda: state_of(cluster, second) == "RUNNING", 60, lambda: state_of(cluster, second))
        row = driver(cluster, driver_id)
        assert (row["state"], row["attempt"], row["runs"]) == ("RUNNING", 1, 2), row

        out = submission.run("spark-class", "org.apache.spark.deploy.Client", "kill", cluster.master_url, driver_id)
        assert f"Kill request for {driver_id} submitted" in out, out
        row = cluster.wait_driver(driver_id, *ENDED, timeout_s=60)
        assert (row["state"], row["attempt"], row["runs"]) == ("KILLED", 1, 2), row
        until(lambda: not is_running(again), 30, lambda: "the driver's process is still running")
        until(lambda: state_of(cluster, second) == "FINISHED", 60, lambda: state_of(cluster, second))
        assert len(submission.runs()) == 2
        out = submission.run("spark-class", "org.apache.spark.deploy.Client", "kill", cluster.master_url, driver_id)
        assert f"Driver {driver_id} has already finished or does not exist" in out, out
    finally:
        submission.kill()


def home_version(home: Path) -> str:
    jar = next((home / "jars").glob("spark-core_*.jar"))
    return jar.stem.split("-")[2]


def test_over_rest_a_jar_runs_its_context_on_the_cluster(home: Path, cluster: LocalCluster, jar: Path, tmp_path: Path) -> None:
    masters = "spark://" + ",".join(f"127.0.0.1:{master.rest}" for master in cluster.ports.masters)
    rest = ("--conf", "spark.master.rest.enabled=true")
    submission = Submission(home, masters, jar, tmp_path / "rest", *rest)
    try:
        pattern = re.compile(r'"submissionId" : "(driver-[\w-]+)"')
        until(lambda: pattern.search(submission.output()) or submission.process.poll() is not None, MARGIN_S, submission.output)
        found = pattern.search(submission.output())
        assert found, submission.output()
        driver_id = found.group(1)
        _, output = submission.wait_run((), lambda: logs(cluster, driver_id))
        app_id = output.split()[0]
        assert output.endswith(f" {WORDS}\n")
        assert state_of(cluster, app_id) == "RUNNING"
        submission.finish()
        row = cluster.wait_driver(driver_id, *ENDED, timeout_s=60)
        assert (row["state"], row["exit_code"], row["attempt"]) == ("FINISHED", 0, 1), logs(cluster, driver_id)
        assert state_of(cluster, app_id) == "FINISHED"
        assert submission.process.wait(60) == 0, submission.output()
    finally:
        submission.kill()
