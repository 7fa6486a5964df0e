"""Runs real Spark executors and drivers on sparkd's workers, and tests their command lines and which failures they survive."""

from __future__ import annotations

import contextlib
import json
import os
import signal
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pyspark_apps
import pytest
from interop_auth import LocalCluster
from pyspark_apps import Application
from spark_programs import LINES, page, python_home
from spark_runtimes import jdk_program, runtime_variables, spark_environ
from support.deployed_worker import scratch_dir
from support.polling import is_running, until

from sparkd.config.files import split_argument_file
from sparkd.processes.control_dir import find_worker_directories
from sparkd.processes.disk.scratch import recorded_directories
from sparkd.processes.launching import java
from sparkd.rpc.spark.messages import Command
from sparkd.up import Shape

MARGIN_S = 180.0  # JVMs on a loaded machine

#: Prints the command line that Spark's own WorkerCommandBuilder makes. Arguments: SPARK_HOME MEMORY [env:NAME=VALUE | cp:ENTRY | OPTION]...
BUILDER = """\
import java.lang.reflect.Constructor;
import java.util.*;

public class Builder {
  static Object seq(List<String> list) {
    return scala.collection.JavaConverters.asScalaBuffer(list).toList();
  }

  public static void main(String[] arguments) throws Exception {
    Map<String, String> environment = new HashMap<>();
    List<String> entries = new ArrayList<>(), options = new ArrayList<>();
    for (String text : Arrays.asList(arguments).subList(2, arguments.length)) {
      if (text.startsWith("env:")) {
        String[] pair = text.substring(4).split("=", 2);
        environment.put(pair[0], pair[1]);
      } else if (text.startsWith("cp:")) {
        entries.add(text.substring(3));
      } else {
        options.add(text);
      }
    }
    Object none = seq(new ArrayList<>());
    Constructor<?> make = Class.forName("org.apache.spark.deploy.Command").getConstructors()[0];
    Object map = scala.collection.JavaConverters.mapAsScalaMap(environment);
    Object command = make.newInstance("Main", none, map, seq(entries), none, seq(options));
    Class<?> builder = Class.forName("org.apache.spark.launcher.WorkerCommandBuilder");
    Object built = builder.getConstructors()[0].newInstance(arguments[0], Integer.parseInt(arguments[1]), command);
    for (Object text : (List<?>) builder.getMethod("buildCommand", Map.class).invoke(built, new HashMap<>())) {
      System.out.println(text);
    }
  }
}
"""

#: A driver program whose SparkContext does not set a master URL.
COUNT = """\
import os
from pyspark import SparkConf, SparkContext
context = SparkContext(conf=SparkConf().set("spark.ui.enabled", "false").set("spark.executor.memory", "512m").set("spark.cores.max", "1"))
print("COUNTED", context.parallelize(range(100), 2).sum(), context.master, context.getConf().get("spark.driver.host"))
print("TOLD", os.environ.get("SITE_TOKEN"), context.parallelize([0], 1).map(lambda _: os.environ.get("SITE_TOKEN")).first())
print("LOGS", context._jsc.sc().statusStore().executorSummary("driver").executorLogs().toString())
context.stop()
"""


@pytest.fixture(scope="module", params=LINES)
def home(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> Path:
    return python_home(request.param, tmp_path_factory.mktemp("spark"))


@pytest.fixture(scope="module")
def cluster(home: Path, tmp_path_factory: pytest.TempPathFactory) -> Iterator[LocalCluster]:
    environ = spark_environ(home) | {"SITE_TOKEN": "of-the-worker"}
    shape = Shape(masters=1, workers=1, recovery="filesystem", cores=4, memory_mb=4096)
    with LocalCluster(tmp_path_factory.mktemp("cluster"), shape, environ=environ) as running:
        yield running


def test_the_command_line_is_the_one_that_sparks_worker_builds(home: Path, tmp_path: Path) -> None:
    (tmp_path / "Builder.java").write_text(BUILDER)
    (tmp_path / "java-opts").write_text('-Da="b c" -Dd=\'e\\f\'\n\n-Dg=\\"\n')
    scala = next(home.glob("jars/spark-core_*.jar")).name.removeprefix("spark-core_").partition("-")[0]
    environ = {"PATH": os.environ["PATH"], "SPARK_CONF_DIR": str(tmp_path), "HADOOP_CONF_DIR": "/hc", "SPARK_DIST_CLASSPATH": "/d:/hc:/e"}
    own = {"YARN_CONF_DIR": str(tmp_path), "JAVA_HOME": "/its/java"}
    command = Command("Main", (), own, ("/x.jar", "/y:/z", str(tmp_path)), (), ("-Dx=y", "-Dz=a b"))
    arguments = [*(f"env:{name}={text}" for name, text in own.items()), *(f"cp:{entry}" for entry in command.class_path_entries)]
    builder = [jdk_program(home, "java"), "-Xmx256m", "-cp", f"{home}/jars/*", str(tmp_path / "Builder.java"), str(home), "512"]
    done = subprocess.run(
        [*builder, *arguments, *command.java_opts],
        env={**environ, "SPARK_SCALA_VERSION": scala},
        capture_output=True,
        text=True,
        check=False,
    )
    assert done.returncode == 0, done.stderr
    argv, files = java.build_command_line(command, 512, str(home), environ | own, "/private")
    expected = done.stdout.splitlines()
    assert argv == [*(word for word in expected if not word.startswith("-D")), "@/private/java.options", "Main"]
    assert split_argument_file(files["java.options"]) == [word for word in expected if word.startswith("-D")]


def started(cluster: LocalCluster, application: str, executor: int) -> dict[str, int]:
    """Return the PIDs of an executor and its shim, or an empty dict if it has not started."""
    found = list((find_worker_directories(cluster.work_dir("worker-1")).runs_dir / application / f"e{executor}").glob("*/started.json"))
    return json.loads(found[0].read_text()) if found else {}


def test_executors_survive_their_worker_and_exit_with_their_shim(home: Path, cluster: LocalCluster, tmp_path: Path) -> None:
    conf = {"spark.cores.max": "2", "spark.task.maxFailures": "1", "spark.executor.extraJavaOptions": "-Dmy.password=s3cret"}
    application = Application(home, tmp_path / "counts", cluster.master_url, conf)
    try:
        app_id = application.wait(MARGIN_S)
        assert application.do("words", timeout_s=MARGIN_S)["rose"] == 600
        before = application.do("steady", 8, 0.2)["executors"]
        shims = [started(cluster, app_id, number) for number in (0, 1)]
        assert len(before) >= 1 and all(is_running(each["pid"]) for each in shims)
        assert not any(b"s3cret" in Path(f"/proc/{each['pid']}/cmdline").read_bytes() for each in shims)
        scratch = recorded_directories(find_worker_directories(cluster.work_dir("worker-1")), app_id)
        assert [path.parent for path in scratch if path.is_dir()] == [scratch_dir(cluster.directory / "worker-1")]

        # Kill the worker during a job. spark.task.maxFailures is 1, so any failed task would fail the job.
        job = application.begin("steady", 60, 0.2)
        cluster.kill("worker-1")
        until(lambda: cluster.child("worker-1").starts >= 2, 30, lambda: "the worker does not come back")
        answer = application.end(job, MARGIN_S)
        assert (answer["tasks"], answer["attempts"]) == (60, 0)
        cluster.wait_alive(60, workers=1)
        assert [started(cluster, app_id, number)["pid"] for number in (0, 1)] == [each["pid"] for each in shims]
        assert all(is_running(each["pid"]) for each in shims)
        assert application.do("steady", 8, 0.2)["attempts"] == 0
        adopted = page(cluster, "")
        assert app_id in adopted and "executorId=0" in adopted and "counts" in adopted
        text = page(cluster, f"log?appId={app_id}&executorId=0&logType=stderr&byteLength=1000000")
        assert "WorkerWatcher" in text and "Successfully registered with driver" in text

        # When a shim dies, its executor also dies and is replaced.
        os.kill(shims[0]["keeper_pid"], signal.SIGKILL)
        until(lambda: not is_running(shims[0]["pid"]), 20, lambda: "the executor lives on without its shim")
        until(lambda: started(cluster, app_id, 2), 60, lambda: "no executor takes its place")
        assert application.stop() == 0
        until(lambda: not any(path.exists() for path in scratch), 30, lambda: "the scratch directory stays")
        until(lambda: not any(is_running(each["pid"]) for each in shims), 30, lambda: "executors stay")
    finally:
        application.kill()


def test_spark_exits_when_the_connection_to_its_shim_closes(home: Path, tmp_path: Path) -> None:
    """Test DriverWrapper's WorkerWatcher without PR_SET_PDEATHSIG, using a listener in place of the shim."""
    from sparkd.processes.verifier import Verifier

    watched = Verifier()
    try:
        import select

        poll = select.poll()
        poll.register(watched.listener, select.POLLIN)
        program = tmp_path / "sleep.py"
        program.write_text("import time\ntime.sleep(300)\n")
        wrapped = ["org.apache.spark.deploy.worker.DriverWrapper", watched.url, str(program), "org.apache.spark.deploy.PythonRunner"]
        command = [jdk_program(home, "java"), "-Xmx256m", "-cp", f"{home}/jars/*", *wrapped, str(program), ""]
        environ = {"PATH": os.environ["PATH"], "SPARK_HOME": str(home), "SPARK_LOCAL_IP": "127.0.0.1"} | runtime_variables(home)
        with (tmp_path / "log").open("wb") as log:
            process = subprocess.Popen(command, env=environ, stdout=log, stderr=log, start_new_session=True)
        try:

            def verified() -> bool:
                for fd, _ in poll.poll(100):
                    watched.handle_readable_socket(fd, poll)
                return bool(watched.verified)

            until(verified, MARGIN_S, lambda: (tmp_path / "log").read_text())
            assert process.poll() is None
            for fd in list(watched.peers):
                watched.disconnect_peer(fd, poll)
            assert process.wait(60) != 0
        finally:
            with contextlib.suppress(ProcessLookupError):  # The JVM leaves its Python child running.
                os.killpg(process.pid, signal.SIGKILL)
            process.wait(10)
    finally:
        watched.listener.close()


@pytest.mark.interop
def test_drivers_run_their_contexts_on_the_cluster(home: Path, cluster: LocalCluster, tmp_path: Path) -> None:
    """Run a Python driver, and a DriverWrapper driver submitted over Spark's RPC. SparkSubmit serves as a readily available main class."""
    program = tmp_path / "count.py"
    program.write_text(COUNT)
    python = cluster.submit(str(program), kind="python", argv=[], resource=str(program), memory_mb=512)
    row = cluster.wait_driver(python, "FINISHED", "FAILED", "ERROR", "KILLED", timeout_s=MARGIN_S)
    text = page(cluster, f"log?driverId={python}&attempt=1&logType=stdout")
    assert row["state"] == "FINISHED", (row, text, page(cluster, f"log?driverId={python}&attempt=1&logType=stderr"))
    assert f"COUNTED 4950 {cluster.master_url} 127.0.0.1" in text
    assert "TOLD of-the-worker of-the-worker" in text  # the driver and its executor inherit the worker's environment
    assert f"/logPage/?driverId={python}&attempt=1&logType=stdout" in text  # The driver's web UI links to this URL.

    jar = next(home.glob("jars/spark-launcher_*.jar"))
    environ = pyspark_apps.environment(home, tmp_path / "conf")
    submit = [str(home / "bin/spark-submit"), "--master", cluster.master_url, "--deploy-mode", "cluster", "--driver-memory", "512m"]
    done = subprocess.run(
        [*submit, "--class", "org.apache.spark.deploy.SparkSubmit", str(jar), "--master", cluster.master_url, str(program)],
        env=environ,
        capture_output=True,
        text=True,
        timeout=MARGIN_S,
        check=False,
    )
    drivers = [row["id"] for row in cluster.client().drivers() if row["id"] != python]
    assert len(drivers) == 1, done.stdout + done.stderr
    row = cluster.wait_driver(drivers[0], "FINISHED", "FAILED", "ERROR", "KILLED", timeout_s=MARGIN_S)
    text = page(cluster, f"log?driverId={drivers[0]}&attempt=1&logType=stdout")
    assert row["state"] == "FINISHED", (row, text, page(cluster, f"log?driverId={drivers[0]}&attempt=1&logType=stderr"))
    assert f"COUNTED 4950 {cluster.master_url}" in text
    assert "WorkerWatcher" in page(cluster, f"log?driverId={drivers[0]}&attempt=1&logType=stderr")
