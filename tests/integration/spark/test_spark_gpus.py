"""Runs real Spark applications with fake GPUs from a discovery script. Each task must get exclusive GPUs."""

from __future__ import annotations

import subprocess
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pyspark_apps
import pytest
from interop_auth import LocalCluster
from pyspark_apps import Application
from spark_programs import LINES, kill_leader, page, python_home
from spark_runtimes import spark_environ
from support.polling import until

from sparkd.up import Shape

pytestmark = pytest.mark.slow

MARGIN_S = 180.0  # JVMs on a loaded machine

SCRIPT = """#!/bin/sh
echo '{"name": "gpu", "addresses": ["0","1","2","3"]}'
"""
EACH = {"spark.executor.resource.gpu.amount": "1", "spark.task.resource.gpu.amount": "1", "spark.cores.max": "2"}

#: A driver program in which the driver and its one executor each have a GPU.
PROGRAM = """\
from pyspark import SparkConf, SparkContext, TaskContext
conf = SparkConf().set("spark.ui.enabled", "false").set("spark.executor.memory", "512m").set("spark.cores.max", "1")
conf.set("spark.executor.resource.gpu.amount", "1").set("spark.task.resource.gpu.amount", "1")
context = SparkContext(conf=conf)
theirs = context.parallelize([0], 1).map(lambda _: TaskContext.get().resources()["gpu"].addresses).collect()
print("DRIVER", context.resources["gpu"].addresses, "TASK", theirs[0])
context.stop()
"""


@pytest.fixture(scope="module", params=LINES)
def home(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> Path:
    return python_home(request.param, tmp_path_factory.mktemp("spark"))


@pytest.fixture(scope="module")
def cluster(home: Path, tmp_path_factory: pytest.TempPathFactory) -> Iterator[LocalCluster]:
    directory = tmp_path_factory.mktemp("cluster")
    script = directory / "gpus"
    script.write_text(SCRIPT)
    script.chmod(0o755)
    asked = {"spark.worker.resource.gpu.amount": "4", "spark.worker.resource.gpu.discoveryScript": str(script)}
    shape = Shape(masters=2, workers=1, recovery="filesystem", cores=6, memory_mb=6144, properties=asked)
    with LocalCluster(directory / "up", shape, environ=spark_environ(home)) as running:
        yield running


def gpus(cluster: LocalCluster) -> list[str]:
    """Return the addresses of the worker's free GPUs."""
    (worker,) = cluster.client().workers()
    free: list[str] = worker["resourcesfree"]["gpu"]
    return free


def held(reported: list[tuple[int, dict[str, Any]]]) -> dict[int, list[str]]:
    """Return the GPU addresses of each executor."""
    return {executor: found["gpu"] for executor, found in reported}


def test_gpu_assignments_survive_a_failover_and_a_worker_restart(home: Path, cluster: LocalCluster, tmp_path: Path) -> None:
    first = Application(home, tmp_path / "first", cluster.master_url, EACH)
    try:
        first_id = first.wait(MARGIN_S)
        until(lambda: gpus(cluster) == ["2", "3"], MARGIN_S, first.output)
        before = held(first.do("resources", 2, 2.0, timeout_s=MARGIN_S))
        assert sorted(before.values()) == [["0"], ["1"]]
        kill_leader(cluster)
        cluster.kill("worker-1")
        until(lambda: cluster.child("worker-1").starts >= 2, 30, lambda: "the worker does not come back")
        cluster.wait_alive(60, workers=1)
        assert gpus(cluster) == ["2", "3"]
        assert held(first.do("resources", 2, 2.0, timeout_s=MARGIN_S)) == before
        both = {"spark.executor.resource.gpu.amount": "2", "spark.task.resource.gpu.amount": "2"}
        second = Application(home, tmp_path / "second", cluster.master_url, EACH | both)
        try:
            second.wait(MARGIN_S)
            assert [sorted(own) for own in held(second.do("resources", 1, 0, timeout_s=MARGIN_S)).values()] == [["2", "3"]]
            assert gpus(cluster) == []
        finally:
            second.kill()
        assert first.stop() == 0
        until(lambda: gpus(cluster) == ["0", "1", "2", "3"], 60, lambda: f"{first_id} has finished, but the free GPUs are {gpus(cluster)}")
    finally:
        first.kill()


@pytest.mark.interop
def test_a_stage_gets_executors_with_gpus_by_its_resource_profile(home: Path, cluster: LocalCluster, tmp_path: Path) -> None:
    dynamic = {"spark.dynamicAllocation.enabled": "true", "spark.dynamicAllocation.shuffleTracking.enabled": "true"}
    application = Application(home, tmp_path / "profiles", cluster.master_url, {**dynamic, "spark.cores.max": "4"})
    try:
        application.wait(MARGIN_S)
        assert application.do("total", timeout_s=MARGIN_S) == 499_500 and len(gpus(cluster)) == 4
        found = application.do("with_gpus", 4, 2, timeout_s=MARGIN_S)
        assert len(found) == 4 and {tuple(sorted(some)) for some in found} <= {("0", "1"), ("2", "3")}
        assert application.stop() == 0
    finally:
        application.kill()


@pytest.mark.interop
def test_drivers_on_the_cluster_have_gpus(home: Path, cluster: LocalCluster, tmp_path: Path) -> None:
    """A Python driver, and one under DriverWrapper by spark-submit over Spark's RPC."""
    program = tmp_path / "driver.py"
    program.write_text(PROGRAM)
    asked = {"spark.driver.resource.gpu.amount": "1"}
    python = cluster.submit(str(program), kind="python", argv=[], resource=str(program), memory_mb=512, properties=asked)
    jar = next(home.glob("jars/spark-launcher_*.jar"))
    submit = [str(home / "bin/spark-submit"), "--master", cluster.master_url, "--deploy-mode", "cluster", "--driver-memory", "512m"]
    submit += ["--conf", "spark.driver.resource.gpu.amount=2", "--class", "org.apache.spark.deploy.SparkSubmit", str(jar)]
    done = subprocess.run(
        [*submit, "--master", cluster.master_url, str(program)],
        env=pyspark_apps.environment(home, tmp_path / "conf"),
        capture_output=True,
        text=True,
        timeout=MARGIN_S,
        check=False,
    )
    others = [row["id"] for row in cluster.client().drivers() if row["id"] != python]
    assert len(others) == 1, done.stdout + done.stderr
    for driver_id, count in ((python, 1), (others[0], 2)):
        row = cluster.wait_driver(driver_id, "FINISHED", "FAILED", "ERROR", "KILLED", timeout_s=MARGIN_S)
        text = page(cluster, f"log?driverId={driver_id}&attempt=1&logType=stdout")
        assert row["state"] == "FINISHED", (row, text, page(cluster, f"log?driverId={driver_id}&attempt=1&logType=stderr"))
        own, _, task = text.partition("DRIVER ")[2].partition(" TASK ")
        theirs = [address for address in row["resources"]["gpu"] if address in own]
        assert len(theirs) == count and not any(address in task for address in theirs), text
