"""A real history server shows the stages of a cluster-mode driver, and the leader's web UI links to them."""

from __future__ import annotations

import contextlib
import json
import os
import re
import signal
import subprocess
import urllib.error
import urllib.request
from collections.abc import Iterator
from pathlib import Path

import pytest
from interop_auth import LocalCluster
from pyspark_apps import JAVA, environment, spark_home
from support.polling import until

from sparkd.localcluster.spec import free_ports
from sparkd.up import Shape

MARGIN_S = 400.0  # JVMs on a loaded machine

BEGIN = """\
from pyspark import SparkConf, SparkContext
context = SparkContext(conf=SparkConf().set("spark.ui.enabled", "false").set("spark.executor.memory", "512m").set("spark.cores.max", "1"))
print("BEGUN", context.applicationId, flush=True)
numbers = context.parallelize(range(100), 2)
"""
COUNT = BEGIN + "assert numbers.map(lambda n: (n % 3, n)).reduceByKey(max, 2).count() == 3\ncontext.stop()\n"
BREAK = BEGIN + "numbers.map(lambda n: 1 // (n - 70)).count()\n"


def page(url: str) -> str:
    try:
        with urllib.request.urlopen(url, timeout=20) as answer:  # noqa: S310 our own on loopback
            return str(answer.read().decode())
    except OSError as error:
        return "" if not isinstance(error, urllib.error.HTTPError) else f"HTTP {error.code}"


@pytest.fixture(scope="module")
def home(tmp_path_factory: pytest.TempPathFactory) -> Path:
    return spark_home(tmp_path_factory.mktemp("spark"))


@contextlib.contextmanager
def history_server(home: Path, directory: Path, logs: Path, port: int) -> Iterator[str]:
    """Run a history server as the unit spark-history.service does, and yield its URL."""
    options = {"spark.history.fs.logDirectory": f"file://{logs}", "spark.history.ui.port": port, "spark.history.fs.update.interval": "1s"}
    environ = environment(home, directory / "conf")
    environ |= {"SPARK_DAEMON_MEMORY": "512m", "SPARK_HISTORY_OPTS": " ".join(f"-D{key}={value}" for key, value in options.items())}
    log = directory / "history.log"
    command = [str(home / "bin" / "spark-class"), "org.apache.spark.deploy.history.HistoryServer"]
    with log.open("wb") as file:
        process = subprocess.Popen(command, env=environ, cwd=directory, stdout=file, stderr=file, start_new_session=True)
    try:
        url = f"http://127.0.0.1:{port}"
        until(lambda: page(f"{url}/api/v1/version") or process.poll() is not None, MARGIN_S, log.read_text)
        assert process.poll() is None, log.read_text()
        yield url
    finally:
        with contextlib.suppress(ProcessLookupError):
            os.killpg(process.pid, signal.SIGKILL)
        process.wait(10)


@pytest.mark.interop
@pytest.mark.parametrize(
    ("program", "state", "stages", "reported"),
    [(COUNT, "FINISHED", ["COMPLETE", "COMPLETE"], ""), (BREAK, "FAILED", ["FAILED"], "ZeroDivisionError")],
    ids=["a job that was done", "a job that failed"],
)
def test_stages_of_a_driver_in_the_cluster(home: Path, tmp_path: Path, program: str, state: str, stages: list[str], reported: str) -> None:
    logs, port = tmp_path / "logs", free_ports(1)[0]
    logs.mkdir()
    properties = {"spark.eventLog.enabled": "true", "spark.eventLog.dir": f"file://{logs}", "spark.eventLog.rolling.enabled": "false"}
    properties["spark.master.ui.historyServerUrl"] = f"http://127.0.0.1:{port}/"
    shape = Shape(masters=1, workers=1, recovery="filesystem", cores=2, memory_mb=2048, properties=properties)
    (tmp_path / "count.py").write_text(program)
    with LocalCluster(tmp_path / "cluster", shape, environ={**os.environ, "SPARK_HOME": str(home)}) as cluster:
        asked = {"kind": "python", "resource": str(tmp_path / "count.py"), "cores": 1, "memory_mb": 512, "name": "count"}
        asked["properties"] = {"spark.driver.extraJavaOptions": JAVA, "spark.executor.extraJavaOptions": JAVA}
        driver = cluster.client().submit(asked, "count-1")
        ended = cluster.wait_driver(driver, "FINISHED", "FAILED", "ERROR", timeout_s=MARGIN_S)
        output = "\n".join(path.read_text() for path in cluster.work_dir("worker-1").glob(f"{driver}/*/std*"))
        assert ended["state"] == state, output
        found = re.search(r"BEGUN (\S+)", output)
        assert found, output
        leader = f"http://127.0.0.1:{cluster.ports.masters[0].web}/"
        link = until(lambda: re.search(r'href="([^"]+/history/[^"]+)"', page(leader)), 30, lambda: page(leader))[1]
        assert link == f"http://127.0.0.1:{port}/history/{found[1]}/stages/"
        with history_server(home, tmp_path, logs, port) as url:
            listed = f"{url}/api/v1/applications/{found[1]}/stages"
            until(lambda: page(listed).startswith("["), 60, lambda: f"{page(listed)}\n{(tmp_path / 'history.log').read_text()[-3000:]}")
            assert [stage["status"] for stage in json.loads(page(listed))] == stages
            assert reported in page(listed)
            assert f"{'Failed' if reported else 'Completed'} Stages" in page(link)
