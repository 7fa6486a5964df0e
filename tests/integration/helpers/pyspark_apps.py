"""Real PySpark applications for tests. The program reads job requests from files and writes each result to a file."""

from __future__ import annotations

import contextlib
import json
import os
import re
import shutil
import signal
import subprocess
import sys
import tarfile
from collections.abc import Mapping
from pathlib import Path
from typing import Any

import interop_auth
import pytest
from spark_runtimes import runtime_variables
from support.polling import until

#: Files that a SparkContext without SQL never loads.
NOT_NEEDED = re.compile(
    r"jars/(connect-repl/|hive|rocksdbjni|spark-(sql_|mllib|connect)|kubernetes|breeze|derby|orc|parquet|spire)|python/(docs|test_|.*/tests/)"
)

#: The jobs, by name. Tasks return their attempt number and executor, so that tests can detect retries and lost executors.
PROGRAM = '''\
import json, os, pathlib, sys, time
from pyspark import SparkConf, SparkContext, TaskContext

desk = pathlib.Path(sys.argv[1])
context = SparkContext(conf=SparkConf().set("spark.ui.enabled", "true" if os.path.exists("page") else "false"))
kept = {}


def say(name, value):
    (desk / (name + ".new")).write_text(json.dumps(value))
    (desk / (name + ".new")).rename(desk / name)


def task(seconds):
    def run(number):
        time.sleep(seconds)
        return number, TaskContext.get().attemptNumber(), os.getppid()
    return run


def total(count=1000):
    return context.parallelize(range(count), 8).sum()


def words():
    lines = context.parallelize(["a rose is a rose", "is a rose"] * 200, 6)
    return dict(lines.flatMap(str.split).map(lambda word: (word, 1)).reduceByKey(lambda one, other: one + other, 3).collect())


def steady(tasks, seconds):
    begun = time.monotonic()
    done = context.parallelize(range(tasks), tasks).map(task(seconds)).collect()
    return {
        "tasks": len({number for number, _, _ in done}),
        "attempts": max(attempt for _, attempt, _ in done),
        "executors": sorted({parent for _, _, parent in done}),
        "seconds": time.monotonic() - begun,
    }


def broken():
    context.parallelize(range(1), 1).foreach(lambda _: os._exit(3))


def map_side():
    """Run a shuffle that counts its mapped records. The shuffle files are kept for `reduce_side`."""
    mapped = context.accumulator(0)

    def pair(number):
        mapped.add(1)
        return number % 7, number

    kept["shuffled"] = context.parallelize(range(700), 6).map(pair).reduceByKey(lambda one, other: one + other, 3)
    kept["mapped"] = mapped
    return reduce_side()


def reduce_side():
    return {"sums": sorted(kept["shuffled"].collect()), "mapped": kept["mapped"].value}


def shuffle(megabytes):
    """Shuffle incompressible data among all executors, and return the seconds. Only the JVMs process the shuffled records."""
    blocks = context.parallelize(range(megabytes * 16), 8).map(lambda _: os.urandom(65536))
    begun = time.monotonic()
    count = blocks._to_java_object_rdd().repartition(8).count()
    assert count == megabytes * 16
    return time.monotonic() - begun


def on_disk():
    """Persist an RDD on the executors' disks."""
    from pyspark import StorageLevel

    kept["disk"] = context.parallelize(range(10_000), 4).persist(StorageLevel.DISK_ONLY)
    return kept["disk"].count()


def profiled(tasks, cores, seconds):
    """Run a stage with a resource profile in which each executor and each task has `cores` cores."""
    from pyspark.resource import ExecutorResourceRequests, ResourceProfileBuilder, TaskResourceRequests

    executor, one = ExecutorResourceRequests().cores(cores).memory("512m"), TaskResourceRequests().cpus(cores)
    profile = ResourceProfileBuilder().require(executor).require(one).build

    def run(number):
        time.sleep(seconds)
        return number, TaskContext.get().cpus()

    done = context.parallelize(range(tasks), tasks).withResources(profile).map(run).collect()
    return {"tasks": len(dict(done)), "cpus": sorted({cpus for _, cpus in done}), "profile": profile.id}


def resources(tasks, seconds):
    """Return each task's executor and custom resources. The tasks run concurrently if there is capacity."""
    def run(number):
        time.sleep(seconds)
        found = TaskContext.get().resources()
        return os.getppid(), {name: list(one.addresses) for name, one in found.items()}

    return context.parallelize(range(tasks), tasks).map(run).collect()


def with_gpus(tasks, gpus):
    """Return each task's GPUs in a stage whose resource profile requests them."""
    from pyspark.resource import ExecutorResourceRequests, ResourceProfileBuilder, TaskResourceRequests

    executor = ExecutorResourceRequests().cores(1).memory("512m").resource("gpu", gpus)
    profile = ResourceProfileBuilder().require(executor).require(TaskResourceRequests().cpus(1).resource("gpu", gpus)).build

    def run(number):
        time.sleep(0.5)
        return list(TaskContext.get().resources()["gpu"].addresses)

    return context.parallelize(range(tasks), tasks).withResources(profile).map(run).collect()


def decommission(executor_id):
    """Decommission an executor as dynamic allocation would. Without spark.decommission.enabled, the executor never exits."""
    info = context._jvm.org.apache.spark.scheduler.ExecutorDecommissionInfo("test", context._jvm.scala.Option.empty())
    return context._jsc.sc().schedulerBackend().decommissionExecutor(executor_id, info, False, False)


def executors(count):
    """Request `count` executors in total, as dynamic allocation would."""
    return context._jsc.sc().requestTotalExecutors(count, 0, context._jvm.PythonUtils.toScalaMap({}))


say("started", {"id": context.applicationId, "pid": os.getpid(), "version": context.version})
while not (desk / "stop").exists():
    for path in sorted(desk.glob("*.do")):
        name, *arguments = json.loads(path.read_text())
        path.unlink()
        say(path.stem + ".begun", True)
        try:
            say(path.stem, {"result": globals()[name](*arguments)})
        except Exception as error:
            say(path.stem, {"error": str(error)[:2000]})
    time.sleep(0.05)
context.stop()
say("stopped", True)
'''


def spark_archive() -> Path:
    """Return the newest Spark archive in the download cache."""
    cache = Path(os.environ.get("SPARK_HA_CACHE") or Path.home() / ".cache" / "spark-ha")
    archives = sorted(cache.glob("spark-[0-9]*.tar"))
    if not archives:
        pytest.skip("no Spark: deploy once (the cache then has it) or set SPARK_HOME")
    return archives[-1]


_unpacked: dict[Path, Path] = {}  # Archive -> directory, so that each archive is unpacked once per test run.


def spark_home(directory: Path) -> Path:
    """Return SPARK_HOME, or unpack from the download cache the files that spark-submit and PySpark without SQL need."""
    if not os.environ.get("JAVA_HOME") and not shutil.which("java"):
        pytest.skip("no java: install a JRE or set JAVA_HOME")
    given = os.environ.get("SPARK_HOME")
    if given and (Path(given) / "bin" / "spark-submit").exists():
        return Path(given)
    archive = spark_archive()
    if archive not in _unpacked:
        with tarfile.open(archive) as tar:
            parts = ("bin/", "jars/", "python/", "RELEASE")
            wanted = [item for item in tar if item.name.startswith(parts) and not NOT_NEEDED.match(item.name)]
            tar.extraction_filter = getattr(tarfile, "data_filter", None)
            tar.extractall(directory, members=wanted)
        _unpacked[archive] = directory
    return _unpacked[archive]


#: Options for short-lived JVMs, in which the optimizing compiler would use half of the CPU time.
JAVA = "-XX:TieredStopAtLevel=1 -XX:+UseSerialGC"
DEFAULTS = f"spark.driver.extraJavaOptions {JAVA}\nspark.executor.extraJavaOptions {JAVA}\n"
LOG4J = """\
rootLogger.level = info
rootLogger.appenderRef.console.ref = console
appender.console.type = Console
appender.console.name = console
appender.console.target = SYSTEM_ERR
appender.console.layout.type = PatternLayout
appender.console.layout.pattern = %d{ISO8601} %p %c{1}: %m%n
"""


def environment(home: Path, conf: Path, defaults: Mapping[str, str] | None = None) -> dict[str, str]:
    """Return an environment for spark-submit that uses loopback and inherits no Spark variables. `defaults` go into spark-defaults.conf."""
    more = interop_auth.properties(home) | dict(defaults or {})
    conf.mkdir(parents=True, exist_ok=True)
    (conf / "log4j2.properties").write_text(LOG4J)
    (conf / "spark-defaults.conf").write_text(DEFAULTS + "".join(f"{key} {value}\n" for key, value in more.items()))
    env = {name: value for name, value in os.environ.items() if not name.startswith(("SPARK_", "PYSPARK_"))}
    env |= {"SPARK_LAUNCHER_OPTS": JAVA, "SPARK_SUBMIT_OPTS": JAVA, "PYSPARK_PYTHON": sys.executable}
    return env | runtime_variables(home) | {"SPARK_HOME": str(home), "SPARK_LOCAL_IP": "127.0.0.1", "SPARK_CONF_DIR": str(conf)}


class Application:
    """A PySpark application in client mode. env_sh: the content of spark-env.sh. page: enable its web UI (port 4040 or higher)."""

    def __init__(
        self,
        home: Path,
        work_dir: Path,
        master: str,
        conf: Mapping[str, str] | None = None,
        env_sh: str = "",
        page: bool = False,
        defaults: Mapping[str, str] | None = None,
    ) -> None:
        self.work_dir = work_dir
        (work_dir / "conf").mkdir(parents=True)
        (work_dir / "conf" / "spark-env.sh").write_text(env_sh)
        (work_dir / "program.py").write_text(PROGRAM)
        if page:
            (work_dir / "page").touch()
        settings = {"spark.executor.memory": "512m", "spark.executor.cores": "1", "spark.driver.host": "127.0.0.1"} | dict(conf or {})
        command = [str(home / "bin" / "spark-submit"), "--master", master, "--driver-memory", "512m", "--name", work_dir.name]
        for key, value in settings.items():
            command += ["--conf", f"{key}={value}"]
        self.log = work_dir / "log"
        self._number = 0
        with self.log.open("wb") as log:
            self.process = subprocess.Popen(
                [*command, str(work_dir / "program.py"), str(work_dir)],
                env=environment(home, work_dir / "conf", defaults),
                cwd=work_dir,
                stdout=log,
                stderr=subprocess.STDOUT,
                start_new_session=True,
            )
        self.started: dict[str, Any] = {}

    def output(self) -> str:
        """Return the end of the application's log, for failure messages."""
        return self.log.read_text(errors="replace")[-6000:]

    def _answer(self, name: str, timeout_s: float) -> Any:
        path = self.work_dir / name
        until(lambda: path.exists() or self.process.poll() is not None, timeout_s, lambda: f"{name} was not written\n{self.output()}")
        assert path.exists(), f"the application exited with {self.process.returncode}\n{self.output()}"
        return json.loads(path.read_text())

    def wait(self, timeout_s: float = 120.0) -> str:
        """Wait until it has registered; return its id."""
        self.started = self._answer("started", timeout_s)
        return str(self.started["id"])

    def begin(self, name: str, *arguments: object) -> str:
        """Start a job, wait until it is running, and return its name for `end`."""
        self._number += 1
        job = f"{self._number:03}-{name}"
        (self.work_dir / "new").write_text(json.dumps([name, *arguments]))
        (self.work_dir / "new").rename(self.work_dir / f"{job}.do")
        self._answer(f"{job}.begun", 60)
        return job

    def end(self, job: str, timeout_s: float = 120.0) -> Any:
        """Return the result of a job."""
        answer = self._answer(job, timeout_s)
        assert "error" not in answer, f"{answer['error']}\n{self.output()}"
        return answer["result"]

    def do(self, name: str, *arguments: object, timeout_s: float = 120.0) -> Any:
        """Run a job and return its result."""
        return self.end(self.begin(name, *arguments), timeout_s)

    def stop(self, timeout_s: float = 60.0) -> int:
        """Stop the application normally and return its exit code."""
        (self.work_dir / "stop").touch()
        return self.process.wait(timeout_s)

    def kill(self) -> None:
        """Kill the application's process group."""
        with contextlib.suppress(ProcessLookupError):
            os.killpg(self.process.pid, signal.SIGKILL)
        self.process.wait(10)
