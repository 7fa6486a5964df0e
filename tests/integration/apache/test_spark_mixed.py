"""Tests mixed clusters: Apache's Workers with sparkd masters, and a sparkd worker with Apache's Master."""

from __future__ import annotations

import contextlib
import os
import signal
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import interop_auth
import pytest
from apache_master import ApacheMaster, ApacheWorker
from cluster_helpers import leading
from interop_auth import LocalCluster
from pyspark_apps import PROGRAM, Application, environment
from spark_programs import LINES, python_home
from spark_runtimes import runtime_variables, spark_environ
from support import deployed_worker
from support.polling import until

pytestmark = pytest.mark.interop
MARGIN_S = 180.0  # JVMs on a loaded machine


@pytest.fixture(scope="module", params=LINES)
def home(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> Path:
    return python_home(request.param, tmp_path_factory.mktemp("spark"))


@pytest.fixture
def ending() -> Iterator[contextlib.ExitStack]:
    """An exit stack that stops everything that a test starts, even if the test fails."""
    with contextlib.ExitStack() as stack:
        yield stack


def submit_in_cluster(home: Path, work_dir: Path, master: str) -> subprocess.CompletedProcess[str]:
    """Submit a driver that is a PySpark program, in cluster mode over RPC: SparkSubmit itself is its main class."""
    work_dir.mkdir()
    (work_dir / "program.py").write_text(PROGRAM)
    (work_dir / "001-total.do").write_text('["total"]')
    jar = next((home / "jars").glob("spark-launcher_*.jar"))
    command = [str(home / "bin" / "spark-submit"), "--master", master, "--deploy-mode", "cluster", "--driver-memory", "512m"]
    command += ["--conf", "spark.executor.memory=512m", "--conf", "spark.cores.max=1", "--conf", "spark.master.rest.enabled=false"]
    command += ["--class", "org.apache.spark.deploy.SparkSubmit", f"file:{jar}", "--master", master]
    command += ["--conf", "spark.submit.deployMode=client", str(work_dir / "program.py"), str(work_dir)]
    env = environment(home, work_dir / "conf")
    return subprocess.run(command, env=env, cwd=work_dir, capture_output=True, text=True, timeout=MARGIN_S, check=False)


def test_apaches_workers_at_sparkd_masters(home: Path, tmp_path: Path, ending: contextlib.ExitStack) -> None:
    """Kill the leader during a job, run a driver on a Worker, then stop a Worker, which must become DEAD before its timeout."""
    environ = spark_environ(home)
    cluster = ending.enter_context(LocalCluster(tmp_path / "cluster", masters=2, workers=0, recovery="filesystem", environ=environ))
    workers = [ApacheWorker(home, tmp_path / f"jvm-{number}", cluster.master_url) for number in (1, 2)]
    for worker in workers:
        ending.callback(worker.end)

    def logs() -> str:
        return "\n".join(worker.text()[-3000:] for worker in workers)

    until(lambda: [one["state"] for one in cluster.client().workers()] == ["ALIVE"] * 2, MARGIN_S, logs)
    application = Application(home, tmp_path / "app", cluster.master_url)
    ending.callback(application.kill)
    app_id = application.wait()

    def row() -> dict[str, Any]:
        return next((dict(found) for found in cluster.client().applications() if found["id"] == app_id), {})

    def output() -> str:
        return f"{row()}\n{application.output()}\n{logs()}"

    assert application.do("words") == {"a": 600, "rose": 600, "is": 400}
    until(lambda: row()["executors"] == 4, MARGIN_S, output)
    before = application.do("steady", 8, 0.2)
    job = application.begin("steady", 24, 0.25)
    time.sleep(0.5)  # some tasks are done, some run, some wait
    leader = leading(cluster).name
    cluster.kill(leader)
    done = application.end(job)
    assert (done["tasks"], done["attempts"]) == (24, 0), output()
    until(lambda: leading(cluster).name != leader and row().get("state") == "RUNNING", MARGIN_S, output)
    until(lambda: [one["state"] for one in cluster.client().workers()] == ["ALIVE"] * 2, MARGIN_S, output)
    after = application.do("steady", 8, 0.2)
    assert set(after["executors"]) | set(before["executors"]) <= set(done["executors"]) and len(done["executors"]) == 4, output()
    assert row()["executors"] == 4 and "Executor updated" not in application.log.read_text().partition("Master has changed")[2], output()
    assert application.stop() == 0

    if not interop_auth.ENABLED:  # Apache's Worker does not pass the secret to a cluster-mode driver.
        answer = submit_in_cluster(home, tmp_path / "driver", cluster.master_url)
        assert answer.returncode == 0, answer.stderr
        (driver,) = cluster.client().drivers()
        until(lambda: (tmp_path / "driver" / "001-total").exists(), MARGIN_S, lambda: f"{answer.stderr}\n{logs()}")
        assert (tmp_path / "driver" / "001-total").read_text() == '{"result": 499500}'
        assert driver["id"] in "".join(worker.text() for worker in workers)
        (tmp_path / "driver" / "stop").touch()
        ended = cluster.wait_driver(driver["id"], "FINISHED", "FAILED", "ERROR", timeout_s=MARGIN_S)
        assert (ended["state"], ended["exit_code"], ended["attempt"]) == ("FINISHED", 0, 1), logs()

    workers[0].end()
    until(lambda: sorted(one["state"] for one in cluster.client().workers()) == ["ALIVE", "DEAD"], MARGIN_S, logs)
    leader_log = cluster.child(leading(cluster).name).log
    until(lambda: "has exited: its port is closed" in leader_log.read_text(), why="only the worker timeout detected the exit")


class SparkdWorker:
    """A sparkd worker that registers with Apache's Masters."""

    def __init__(self, home: Path, directory: Path, masters: str) -> None:
        self.log, self._directory = directory / "worker.log", directory
        conf = directory / "conf"
        conf.mkdir(parents=True)
        own = "spark.sparkd.worker.protocol spark\nspark.worker.driverTerminateTimeout 3s\n"
        (conf / "spark-defaults.conf").write_text(own + interop_auth.defaults(home))
        kept = {name: value for name, value in os.environ.items() if not name.startswith(("SPARK", "INVOCATION_ID"))}
        self._environ = {**kept, "SPARK_HOME": str(home), "SPARK_CONF_DIR": str(conf), "SPARK_LOCAL_IP": "127.0.0.1"}
        self._environ |= runtime_variables(home)
        self._command = [sys.executable, "-m", "sparkd.cli", "worker", "-h", "127.0.0.1", "--webui-port", "0"]
        self._command += ["-d", str(directory / "work"), "-c", "2", "-m", "1100m", masters]
        deployed_worker.configure(directory, self._environ)
        self.start()

    def start(self) -> None:
        with self.log.open("ab") as log:
            self.process = subprocess.Popen(self._command, env=self._environ, stdout=log, stderr=subprocess.STDOUT, start_new_session=True)

    def end(self, number: signal.Signals = signal.SIGTERM) -> None:
        """Signal the worker and wait. SIGTERM also stops its processes, and SIGKILL leaves them running."""
        if self.process.poll() is None:
            self.process.send_signal(number)
            self.process.wait(30)

    def text(self) -> str:
        return self.log.read_text(errors="replace")


def grows(text: Callable[[], str], word: str) -> Callable[[], bool]:
    """Return a predicate that is true once the log has a new occurrence of `word`."""
    before = text().count(word)
    return lambda: text().count(word) > before


def test_a_sparkd_worker_at_apaches_master(home: Path, tmp_path: Path, ending: contextlib.ExitStack) -> None:
    """Kill and restart the Master during a job, then the worker. Finally run a driver in cluster mode."""
    # Apache's Master does not start with both spark.authenticate and its REST server.
    properties = interop_auth.properties(home) | {"spark.master.rest.enabled": "false"}
    master = ApacheMaster(home, tmp_path / "master", recovery=tmp_path / "state", properties=properties)
    ending.callback(master.kill)
    master.start()
    worker = SparkdWorker(home, tmp_path / "worker", master.url)
    ending.callback(worker.end)

    def logs() -> str:
        return f"{worker.text()[-4000:]}\n{master.text()[-4000:]}"

    until(lambda: "event=accepted" in worker.text(), MARGIN_S, logs)
    application = Application(home, tmp_path / "app", master.url)
    ending.callback(application.kill)
    app_id = application.wait()
    assert application.do("words") == {"a": 600, "rose": 600, "is": 400}
    until(lambda: master.text().count(f"Launching executor {app_id}/") == 2, MARGIN_S, logs)
    before = application.do("steady", 8, 0.3)
    job = application.begin("steady", 24, 0.3)
    time.sleep(0.5)
    accepted = grows(worker.text, "event=accepted")
    master.kill()
    master.start()
    done = application.end(job)
    assert (done["tasks"], done["attempts"]) == (24, 0), f"{application.output()}\n{logs()}"
    until(accepted, MARGIN_S, logs)
    master.wait_for("Recovery complete")
    after = application.do("steady", 8, 0.3)
    assert len(done["executors"]) == 2 and set(before["executors"]) | set(after["executors"]) <= set(done["executors"]), logs()
    assert "Launching executor" not in master.text() and "Asked to kill executor" not in worker.text(), logs()

    # Apache's Master removes a worker when its connection closes. It then has the adopted executors killed and replaced.
    job = application.begin("steady", 12, 0.5)
    time.sleep(0.5)
    accepted = grows(worker.text, "event=accepted")
    worker.end(signal.SIGKILL)
    worker.start()
    until(accepted, MARGIN_S, logs)
    assert application.end(job)["tasks"] == 12, f"{application.output()}\n{logs()}"
    assert not set(application.do("steady", 4, 0.2)["executors"]) & set(before["executors"]), logs()
    assert application.stop() == 0

    answer = submit_in_cluster(home, tmp_path / "driver", master.url)
    assert answer.returncode == 0, answer.stderr
    until(lambda: (tmp_path / "driver" / "001-total").exists(), MARGIN_S, lambda: f"{answer.stderr}\n{logs()}")
    assert (tmp_path / "driver" / "001-total").read_text() == '{"result": 499500}'
    removed = grows(master.text, "Removing driver: driver-")
    (tmp_path / "driver" / "stop").touch()
    until(removed, MARGIN_S, logs)
