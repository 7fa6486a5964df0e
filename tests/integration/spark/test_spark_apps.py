"""Unmodified Spark applications on sparkd: they register, get executors, compute, and outlive its leaders."""

from __future__ import annotations

import os
import signal
import subprocess
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
from cluster_helpers import leading, standing_by
from interop_auth import LocalCluster
from pyspark_apps import PROGRAM, Application, environment
from spark_programs import LINES, MARGIN_S, python_home
from spark_runtimes import spark_environ
from support.polling import DEADLINE_S, until


@pytest.fixture(scope="module", params=LINES)
def home(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> Path:
    """The Spark home of each tested minor version."""
    return python_home(request.param, tmp_path_factory.mktemp("spark"))


@pytest.fixture(scope="module")
def cluster(request: pytest.FixtureRequest, home: Path, tmp_path_factory: pytest.TempPathFactory) -> Iterator[LocalCluster]:
    """Two masters and two workers with two cores each. The timeout for unresponsive drivers is 8 s, or the fixture's parameter."""
    directory = tmp_path_factory.mktemp("cluster")
    more = {"spark.worker.timeout": getattr(request, "param", "8")}
    environ = spark_environ(home)
    with LocalCluster(
        directory, masters=2, workers=2, cores=2, memory_mb=1100, recovery="filesystem", properties=more, environ=environ
    ) as found:
        found.wait_alive(workers=2)
        yield found


@pytest.fixture
def applications(tmp_path: Path) -> Iterator[list[Application]]:
    """A list for the applications that a test starts. They are killed when the test ends."""
    started: list[Application] = []
    yield started
    for application in started:
        application.kill()


def row(cluster: LocalCluster, app_id: str) -> dict[str, Any]:
    """Return the leader's record of an application."""
    return next((dict(found) for found in cluster.client().applications() if found["id"] == app_id), {})


def leads(cluster: LocalCluster, master: str) -> None:
    """Wait until this master is the leader."""
    until(lambda: cluster.statuses()[master] == "ALIVE", DEADLINE_S, lambda: str(cluster.statuses()))


def kill_leader(cluster: LocalCluster) -> None:
    """Kill the leader and wait for the new leader."""
    before = leading(cluster).name
    cluster.wait_standbys()
    cluster.kill(before)
    leads(cluster, next(master.name for master in cluster.ports.masters if master.name != before))


@pytest.mark.parametrize("home", [pytest.param("4.3", marks=pytest.mark.core), "3.5", LINES[2]], indirect=True, scope="module")
@pytest.mark.parametrize("cluster", ["600"], ids=["long_timeout"], indirect=True)
def test_an_application_survives_the_loss_of_the_only_master_in_its_url(
    home: Path, cluster: LocalCluster, tmp_path: Path, applications: list[Application]
) -> None:
    known = leading(cluster)
    application = Application(home, tmp_path / "one", f"spark://127.0.0.1:{known.port}", {"spark.cores.max": "2"})
    applications.append(application)
    app_id = application.wait()
    assert application.do("total") == 499_500
    assert application.do("words") == {"a": 600, "rose": 600, "is": 400}
    until(lambda: row(cluster, app_id)["executors"] == 2, MARGIN_S, lambda: str(row(cluster, app_id)))
    # The leader counts an executor before its JVM has started.
    until(lambda: len(application.do("steady", 8, 0.2)["executors"]) == 2, MARGIN_S, application.output)
    before = application.do("steady", 8, 0.2)
    job = application.begin("steady", 12, 0.25)
    time.sleep(0.5)  # some tasks are done, some run, some wait
    kill_leader(cluster)
    done = application.end(job)
    assert (done["tasks"], done["attempts"]) == (12, 0), application.output()
    until(lambda: row(cluster, app_id).get("state") == "RUNNING", MARGIN_S, lambda: str(row(cluster, app_id)))
    assert application.do("words") == {"a": 600, "rose": 600, "is": 400}
    after = application.do("steady", 8, 0.2)
    assert set(after["executors"]) <= set(done["executors"]) | set(before["executors"]) and len(done["executors"]) <= 2
    assert row(cluster, app_id)["executors"] == 2
    assert "Executor updated" not in application.log.read_text().partition("Master has changed")[2]
    assert application.stop() == 0
    until(lambda: row(cluster, app_id)["state"] == "FINISHED", MARGIN_S, lambda: str(row(cluster, app_id)))


@pytest.mark.gate
@pytest.mark.parametrize("cluster", ["600"], ids=["long_timeout"], indirect=True)
def test_an_executor_that_dies_without_its_worker_is_replaced_before_the_worker_timeout(home, cluster, tmp_path, applications):
    cluster.wait_alive(workers=2)
    application = Application(home, tmp_path / "orphans", cluster.master_url, {"spark.cores.max": "3"})
    applications.append(application)
    app_id = application.wait()

    def executor_daemons():
        """Return the process id of each working executor's pyspark.daemon."""
        return set(application.do("steady", 8, 0.2)["executors"])

    until(lambda: len(executor_daemons()) == 3, MARGIN_S, application.output)
    assert application.do("decommission", "0")
    victim, survivor = executor_daemons()
    victim_jvm = int(Path(f"/proc/{victim}/stat").read_text().rpartition(")")[2].split()[1])
    workers = ("worker-1", "worker-2")
    for worker in workers:
        cluster.kill(worker, restart=False)
    try:
        os.kill(victim_jvm, signal.SIGKILL)
        until(lambda: "the executor is not registered with its driver" in application.log.read_text(), MARGIN_S, application.output)
        assert executor_daemons() == {survivor}
        assert row(cluster, app_id)["executors"] == 2, "the survivor and the decommissioned executor must stay"
    finally:
        for worker in workers:
            cluster.start_one(worker)
        cluster.wait_alive(workers=2)
    until(lambda: executor_daemons() > {survivor}, MARGIN_S, application.output)
    assert application.do("words") == {"a": 600, "rose": 600, "is": 400}
    assert application.stop() == 0


@pytest.mark.interop
def test_dynamic_allocation_over_a_failover_and_a_driver_that_dies_in_an_outage(
    home: Path, cluster: LocalCluster, tmp_path: Path, applications: list[Application]
) -> None:
    conf = {
        "spark.dynamicAllocation.enabled": "true",
        "spark.dynamicAllocation.shuffleTracking.enabled": "true",
        "spark.dynamicAllocation.minExecutors": "1",
        "spark.dynamicAllocation.maxExecutors": "3",
        "spark.dynamicAllocation.executorIdleTimeout": "2s",
        "spark.dynamicAllocation.schedulerBacklogTimeout": "1s",
    }
    application = Application(home, tmp_path / "two", cluster.master_url, conf)
    applications.append(application)
    app_id = application.wait()

    def executors(count: int) -> None:
        until(lambda: row(cluster, app_id).get("executors") == count, 60, lambda: f"{row(cluster, app_id)}\n{application.output()}")

    executors(1)
    job = application.begin("steady", 30, 0.5)
    executors(3)
    kill_leader(cluster)
    done = application.end(job)
    assert (done["tasks"], done["attempts"]) == (30, 0)
    executors(1)  # The application releases executors through the new leader.
    job = application.begin("steady", 20, 0.5)
    executors(3)  # The new leader launches executors.
    assert application.end(job)["attempts"] == 0

    leader, (standby,) = leading(cluster).name, standing_by(cluster)
    address = row(cluster, app_id)["address"]
    cluster.pause(standby)
    try:
        cluster.kill(leader, restart=False)
        application.kill()
    finally:
        cluster.resume(standby)
    leads(cluster, standby)
    until(lambda: address in row(cluster, app_id).get("problem", ""), 10, lambda: str(row(cluster, app_id)))
    cluster.start_one(leader)
    until(lambda: row(cluster, app_id)["state"] == "FINISHED", 30, lambda: str(row(cluster, app_id)))
    assert "did not respond to the new leader" in row(cluster, app_id)["message"]


def test_executors_that_cannot_start_fail_the_application(
    home: Path, cluster: LocalCluster, tmp_path: Path, applications: list[Application]
) -> None:
    application = Application(home, tmp_path / "broken", cluster.master_url, {"spark.executor.extraJavaOptions": "-agentlib:nosuchlibrary"})
    applications.append(application)
    app_id = application.wait()
    until(lambda: row(cluster, app_id)["state"] == "FAILED", 90, lambda: str(row(cluster, app_id)))
    assert 10 <= row(cluster, app_id)["failures"] < 20  # Executors that were running at the tenth failure also count.
    until(lambda: "Master removed our application: FAILED" in application.log.read_text(), 20, application.output)


def test_a_cluster_mode_driver_gets_executors(home: Path, cluster: LocalCluster, tmp_path: Path) -> None:
    """Submit in cluster mode over RPC. The driver's main class is SparkSubmit, which runs a PySpark program on the worker."""
    (tmp_path / "program.py").write_text(PROGRAM)
    (tmp_path / "001-total.do").write_text('["total"]')
    jar = next((home / "jars").glob("spark-launcher_*.jar"))
    command = [str(home / "bin" / "spark-submit"), "--master", cluster.master_url, "--deploy-mode", "cluster", "--driver-memory", "512m"]
    command += ["--conf", "spark.executor.memory=512m", "--conf", "spark.cores.max=1", "--conf", "spark.master.rest.enabled=false"]
    command += ["--class", "org.apache.spark.deploy.SparkSubmit", f"file:{jar}", "--master", cluster.master_url]
    command += ["--conf", "spark.submit.deployMode=client", str(tmp_path / "program.py"), str(tmp_path)]
    env = environment(home, tmp_path / "conf")
    done = subprocess.run(command, env=env, cwd=tmp_path, capture_output=True, text=True, timeout=180, check=False)
    assert done.returncode == 0, done.stderr
    (driver,) = [found for found in cluster.client().drivers() if found["state"] not in ("FINISHED", "FAILED", "KILLED", "ERROR")]
    assert f"Driver successfully submitted as {driver['id']}" in done.stderr

    def why() -> str:
        logs = [
            path.read_text()[-3000:]
            for worker in ("worker-1", "worker-2")
            for path in cluster.work_dir(worker).glob(f"{driver['id']}*/std*")
        ]
        return "\n".join([done.stderr[-2000:], *logs])

    until(lambda: (tmp_path / "001-total").exists(), 240, why)
    assert (tmp_path / "001-total").read_text() == '{"result": 499500}', why()
    (tmp_path / "stop").touch()
    ended = cluster.wait_driver(driver["id"], "FINISHED", "FAILED", "ERROR", timeout_s=60)
    assert (ended["state"], ended["exit_code"], ended["attempt"]) == ("FINISHED", 0, 1), why()
