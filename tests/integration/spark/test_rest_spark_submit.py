"""Runs an unmodified spark-submit against a master's REST server: submit, status, kill, and fallback from a standby."""

from __future__ import annotations

import asyncio
import json
import os
import re
import subprocess
import sys
import threading
from collections.abc import Iterator
from pathlib import Path

import jinja2
import pyspark_apps
import pytest
from pyspark_apps import environment
from support.daemons.http_fakes import OTHER, WORKER, FakeMaster, master_settings, report

from ansible_collections.spark_ha.standalone.plugins.plugin_utils.install.settings.spark_config import APPLICATION_LOGGERS
from sparkd.core.events import WorkerRegistered
from sparkd.core.states import MasterStatus
from sparkd.http.server import RunningServers, start_master_servers
from sparkd.up import LocalCluster


@pytest.fixture(scope="module")
def spark_home(tmp_path_factory: pytest.TempPathFactory) -> Path:
    return pyspark_apps.spark_home(tmp_path_factory.mktemp("spark"))


class Served:
    """A master's HTTP servers, running on an event loop in a separate thread."""

    def __init__(self, daemon: FakeMaster) -> None:
        self.daemon = daemon
        self.loop = asyncio.new_event_loop()
        self.thread = threading.Thread(target=self.loop.run_forever, daemon=True)
        self.thread.start()
        self.running: RunningServers = asyncio.run_coroutine_threadsafe(start_master_servers(daemon), self.loop).result(30)

    @property
    def rest(self) -> str:
        """host:port."""
        return f"127.0.0.1:{self.running.rest_port}"

    def close(self) -> None:
        """Stop."""
        asyncio.run_coroutine_threadsafe(self.running.close(), self.loop).result(30)
        self.loop.call_soon_threadsafe(self.loop.stop)
        self.thread.join()
        self.loop.close()


@pytest.fixture
def leader() -> Iterator[Served]:
    daemon = FakeMaster(settings=master_settings(open_to_all=True))
    daemon.handle(WorkerRegistered(WORKER))
    served = Served(daemon)
    yield served
    served.close()


@pytest.fixture
def standby() -> Iterator[Served]:
    served = Served(FakeMaster(reported_status=MasterStatus.STANDBY, led_by=OTHER))
    yield served
    served.close()


def submit(home: Path, tmp_path: Path, masters: str, *arguments: str) -> str:
    """Run spark-submit with the logging configuration of deployed hosts, and return its output."""
    env = environment(home, tmp_path) | {"SPARK_TEST_VARIABLE": "passed on"}
    template = jinja2.Template((Path(__file__).resolve().parents[3] / "templates" / "log4j2.properties.j2").read_text(), trim_blocks=True)
    (tmp_path / "log4j2.properties").write_text(template.render(spark_log_level="info", computed={"loggers": APPLICATION_LOGGERS}))
    command = [str(home / "bin" / "spark-submit"), "--master", f"spark://{masters}", "--deploy-mode", "cluster"]
    command += ["--conf", "spark.master.rest.enabled=true", *arguments]
    done = subprocess.run(command, env=env, cwd=tmp_path, capture_output=True, text=True, timeout=180, check=False)
    return done.stdout + done.stderr


APPLICATION = ("--class", "org.example.Main", "--name", "an application", "--driver-memory", "512m", "--supervise")


def server_response(text: str) -> dict[str, object]:
    """Return the server's JSON response from spark-submit's output."""
    found = re.search(r"\{\s*\"action\".*?\n\s*\}", text, re.DOTALL)
    assert found, text
    return dict(json.loads(found.group(0)))


def test_submit_status_and_kill(spark_home: Path, tmp_path: Path, leader: Served) -> None:
    out = submit(spark_home, tmp_path, leader.rest, *APPLICATION, "--conf", "spark.driver.cores=2", "file:/app.jar", "one", "two words")
    answer = server_response(out)
    driver_id = str(answer["submissionId"])
    assert (answer["action"], answer["success"], answer["serverSparkVersion"]) == ("CreateSubmissionResponse", True, "4.3.0")
    assert "unknownFields" not in answer
    assert f"State of driver {driver_id} is now RUNNING" in out  # it polls the status once

    (description, _), *others = leader.daemon.submitted
    assert not others
    assert (description.kind, description.main_class, description.resource) == ("jvm", "org.example.Main", "file:/app.jar")
    assert description.arguments == ("one", "two words")
    assert (description.cores, description.memory_mb, description.supervise, description.name) == (2, 512, True, "an application")
    assert description.properties["spark.master"].startswith("spark://127.0.0.1:")
    assert description.environment["SPARK_TEST_VARIABLE"] == "passed on"
    assert "SPARK_LOCAL_IP" not in description.environment

    leader.daemon.handle(report(driver_id, "RUNNING", 1))
    assert server_response(submit(spark_home, tmp_path, leader.rest, "--status", driver_id))["driverState"] == "RUNNING"
    assert "ERROR" not in submit(spark_home, tmp_path, leader.rest, "--kill", driver_id)
    driver = leader.daemon.core.find_driver(driver_id)
    assert driver is not None and driver.kill_requested


def test_spark_submit_falls_back_from_a_standby_to_the_leader(spark_home: Path, tmp_path: Path, leader: Served, standby: Served) -> None:
    out = submit(spark_home, tmp_path, f"{standby.rest},{leader.rest}", *APPLICATION, "file:/app.jar")
    assert "State of driver" in out, out
    assert len(leader.daemon.submitted) == 1
    assert standby.daemon.submitted == []


def test_spark_submit_prints_the_reason_for_a_failure(spark_home: Path, tmp_path: Path, leader: Served) -> None:
    leader.daemon.durable = False
    out = submit(spark_home, tmp_path, leader.rest, *APPLICATION, "file:/app.jar")
    assert "disk full" in out
    leader.daemon.durable = True
    out = submit(spark_home, tmp_path, leader.rest, "--status", "driver-unknown")
    assert "unexpected type SubmissionStatusResponse" in out  # This is how spark-submit reports a status response with success=false.
    out = submit(spark_home, tmp_path, leader.rest, "--kill", "driver-unknown")
    assert "Driver driver-unknown has already finished or does not exist" in out


def test_real_daemons_run_a_submitted_jar(spark_home: Path, tmp_path: Path) -> None:
    """spark-submit tries the standby first, the leader accepts the driver, and a worker runs its JVM to completion."""
    jar = next((spark_home / "jars").glob("spark-launcher_*.jar"))
    environ = {**os.environ, "SPARK_HOME": str(spark_home)}
    with LocalCluster(tmp_path / "cluster", masters=2, workers=1, recovery="filesystem", environ=environ) as cluster:
        leader = cluster.wait_alive(workers=1)
        ordered = sorted(cluster.ports.masters, key=lambda master: master.name == leader)  # the standby first
        masters = ",".join(f"127.0.0.1:{master.rest}" for master in ordered)
        application = ("--class", "org.apache.spark.deploy.SparkSubmit", "--driver-memory", "256m", f"file:{jar}", "--version")
        driver_id = str(server_response(submit(spark_home, tmp_path, masters, *application))["submissionId"])
        row = cluster.wait_driver(driver_id, "FINISHED", "FAILED", "ERROR", timeout_s=120)
        assert (row["state"], row["exit_code"], row["attempt"]) == ("FINISHED", 0, 1)
        assert len(cluster.client().drivers()) == 1


PROGRAM = """\
import sys
from pyspark import SparkConf, SparkContext

context = SparkContext(conf=SparkConf().setMaster("local[1]").set("spark.ui.enabled", "false"))
total = context.parallelize(range(100), 2).sum()
open(sys.argv[1], "w").write(f"{total} {context.appName} {context.getConf().get('spark.test.given')}")
context.stop()
"""


def test_a_python_program_runs_as_a_driver(spark_home: Path, tmp_path: Path) -> None:
    """`sparkd submit --py` runs a Python program with its own SparkContext in cluster mode, which spark-submit rejects."""
    (tmp_path / "program.py").write_text(PROGRAM)
    out = tmp_path / "out"
    with LocalCluster(
        tmp_path / "cluster", masters=1, workers=1, recovery="none", environ=dict(os.environ, SPARK_HOME=str(spark_home))
    ) as cluster:
        masters = ",".join(f"{host}:{port}" for host, port in cluster.rest)
        flags = ["--py", str(tmp_path / "program.py"), "--name", "a sum", "--conf", "spark.test.given=here", "--memory", "512m"]
        command = [sys.executable, "-m", "sparkd.cli", "submit", "--wait", "--masters", masters, *flags, "--", str(out)]
        done = subprocess.run(command, capture_output=True, text=True, timeout=170, check=False)
        stderr = "".join(path.read_text() for path in cluster.work_dir("worker-1").glob("driver-*/stderr"))
        assert done.returncode == 0, (done.stderr, stderr[-3000:])
    assert out.read_text() == "4950 a sum here"
