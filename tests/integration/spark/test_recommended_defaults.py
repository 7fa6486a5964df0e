"""Real jobs with the recommended defaults: partition counts, local masters, and the cached data of idle sessions."""

import json
import re
import socket
import subprocess

import interop_auth
import jinja2
import pytest
from helper_files import HELPERS
from pyspark_apps import JAVA, environment
from spark_programs import MARGIN_S, home_of
from spark_runtimes import jdk_program, spark_environ
from support.computed_defaults import portable_defaults
from support.project import ROOT

from ansible_collections.spark_ha.standalone.plugins.module_utils.install.settings.job_defaults import HIDDEN_WARNINGS
from sparkd.config.precedence import add_cluster_defaults
from sparkd.core.memory_limits import driver_with_memory_limit
from sparkd.core.values import DriverDescription, ProcessRef
from sparkd.processes.launching import launch
from sparkd.up import free_ports

SMALL = {"spark.executor.memory": "512m", "spark.ui.enabled": "false", "spark.executor.extraJavaOptions": JAVA}

RDD_PARTITIONS = """\
import json
from pyspark import SparkContext

context = SparkContext()
unique = context.parallelize(range(10_000), 40).map(lambda number: (number, number)).reduceByKey(min)
in_jvm = context.parallelize(range(10), 40)._to_java_object_rdd().zipWithUniqueId().groupByKey()
print(json.dumps([unique.getNumPartitions(), in_jvm.getNumPartitions(), context.parallelize(range(100)).getNumPartitions()]))
"""
DATAFRAME_PARTITIONS = """\
import json, pathlib
from pyspark.sql import SparkSession

spark = SparkSession.builder.config("spark.sql.adaptive.coalescePartitions.minPartitionSize", "1k").getOrCreate()
lines = pathlib.Path("lines.txt").resolve()
lines.write_text("line\\n" * 20_000_000)
frames = {
    "range": spark.range(100),
    "sql": spark.sql("FROM range(100) SELECT id"),
    "list": spark.createDataFrame([(1,)] * 100, "id long"),
    "scan": spark.read.text(str(lines)),
    "shuffle": spark.range(0, 100_000, 1, 1).repartition("id"),
}
print(json.dumps({name: frame.rdd.getNumPartitions() for name, frame in frames.items()}))
"""
LOCAL_MASTER = """\
import json
from pyspark.sql import SparkSession

context = SparkSession.builder.master("local[*]").getOrCreate().sparkContext
print(json.dumps([context._jvm.Runtime.getRuntime().availableProcessors(), context._jsc.sc().defaultParallelism()]))
"""
CLIENT_SESSION = """\
from pyspark.sql import SparkSession

conf = SparkSession.builder.config("spark.dynamicAllocation.minExecutors", 0).getOrCreate().sparkContext.getConf()
print(conf.get("spark.dynamicAllocation.cachedExecutorIdleTimeout"), conf.get("spark.driver.maxResultSize"))
"""
#: Each large data set takes over 200 MB, and an executor has about 120 MB for blocks.
IDLE_SESSION = """\
import json, os, time
from pyspark import StorageLevel
from pyspark.sql import SparkSession

spark = SparkSession.builder.getOrCreate()
context = spark.sparkContext

def executors():
    return context._jsc.sc().getExecutorMemoryStatus().size() - 1

while executors() < 3:
    context.parallelize(range(6), 6).foreach(lambda _: time.sleep(1))
data = [
    context.parallelize(range(100), 6).persist(StorageLevel.MEMORY_AND_DISK_2),
    spark.range(0, 300_000, 1, 30).selectExpr("repeat(string(id + 100000), 170)").localCheckpoint(),
    context.parallelize(range(2400), 24).map(lambda _: os.urandom(100_000)).cache(),
]
before = [one.count() for one in data]
while executors() > 1:
    time.sleep(0.2)
print(json.dumps([before, [one.count() for one in data]]))
"""
DRAINED_SESSION = """\
import os, subprocess, sys, time
from pyspark import SparkContext

context = SparkContext()
work_dirs = context.parallelize(range(10), 2).map(lambda _: os.path.abspath("../.."))
work_dirs.localCheckpoint()
(work_dir,) = set(work_dirs.collect())
drain = [sys.executable, "-m", "sparkd.cli", "drain", "--work-dir", work_dir, "--masters", {masters!r}]
subprocess.run(drain, env={{"PYTHONPATH": {daemons!r}}}, stdout=sys.stderr, check=True)
while context._jsc.sc().getExecutorIds().contains("0"):
    time.sleep(0.2)
print(len(work_dirs.collect()))  # PySpark's count() would bypass the checkpoint.
"""


@pytest.fixture(params=["4.3", pytest.param("3.5", marks=pytest.mark.interop)])
def home(request):
    return home_of(request.param)


def local_cluster(directory, home, **options):
    environ = spark_environ(home)
    return interop_auth.LocalCluster(directory / "cluster", environ=environ, masters=1, recovery="filesystem", **options)


@pytest.fixture
def connection(tmp_path, home):
    """Start a worker with three cores and the shuffle service, and return the properties of its applications."""
    service = {"spark.shuffle.service.enabled": "true", "spark.shuffle.service.port": str(free_ports(1)[0])}
    with local_cluster(tmp_path, home, workers=1, cores=3, memory_mb=2048, properties=service) as cluster:
        yield {**SMALL, **service, "spark.master": cluster.master_url}


def run(argv, directory, environ):
    done = subprocess.run(argv, cwd=directory, env=environ, capture_output=True, text=True, timeout=2 * MARGIN_S)
    assert done.returncode == 0, done.stderr[-4000:]
    return done


def run_driver(directory, home, program, defaults, submitted):
    """Run a program with the command that a worker builds for it. Return its JSON output and its log."""
    environ = environment(home, directory / "conf")
    template = jinja2.Template((ROOT / "templates/log4j2.properties.j2").read_text(), trim_blocks=True)
    logging = template.render(spark_log_level="warn", computed={"loggers": {}, "hidden_warnings": HIDDEN_WARNINGS})
    (directory / "conf/log4j2.properties").write_text(logging)
    py4j = next(home.glob("python/lib/py4j-*.zip"))
    place = launch.LaunchContext("127.0.0.1", str(home), environment=environ, py4j=str(py4j), private=str(directory))
    submitted = submitted | interop_auth.properties(home)
    description = driver_with_memory_limit(add_cluster_defaults(DriverDescription("python", properties=submitted), defaults))
    plan = launch.build_driver_launch(ProcessRef("driver", "", 1), description, place, "job.py")
    for name, text in {**plan.files, "job.py": program}.items():
        (directory / name).write_text(text)
    done = run(plan.argv, directory, plan.environment)
    return json.loads(done.stdout), done.stderr


def test_an_rdd_shuffle_keeps_its_partitions_and_parallelize_uses_the_cluster(tmp_path, home):
    # The program runs no task, so the worker is too small for an executor.
    with local_cluster(tmp_path, home, workers=1, memory_mb=256) as cluster, socket.create_server(("127.0.0.1", 0)) as other_driver:
        submitted = {**SMALL, "spark.master": cluster.master_url, "spark.shuffle.service.enabled": "true"}
        submitted["spark.driver.port"] = str(other_driver.getsockname()[1])
        partitions, log = run_driver(tmp_path, home, RDD_PARTITIONS, portable_defaults(2, 6), submitted)
    assert partitions == [40, 40, 5]
    assert "please update your configs" not in log
    assert re.findall(r" WARN (?:Utils|SparkConf|SparkContext|NativeCodeLoader): .*", log) == []


@pytest.mark.interop
def test_dataframes_use_the_cluster_while_the_job_has_one_executor(tmp_path, home, connection):
    submitted = connection | {"spark.executor.cores": "1", "spark.dynamicAllocation.maxExecutors": "1"}
    partitions, log = run_driver(tmp_path, home, DATAFRAME_PARTITIONS, portable_defaults(8, 32), submitted)
    assert partitions.pop("shuffle") >= 20
    assert partitions == {"range": 20, "sql": 20, "list": 20, "scan": 20}
    assert "minPartitionNum" not in log


def test_a_programs_local_master_uses_two_of_64_cores(tmp_path, home, monkeypatch):
    monkeypatch.setattr("os.sched_getaffinity", lambda _: range(64))
    submitted = {**SMALL, "spark.driver.extraJavaOptions": "-XX:ActiveProcessorCount=64"}
    cores, _ = run_driver(tmp_path, home, LOCAL_MASTER, portable_defaults(64, 256), submitted)
    assert cores == [64, 2]


@pytest.mark.interop
def test_the_defaults_follow_a_session_in_client_mode(tmp_path, home):
    (tmp_path / "job.py").write_text(CLIENT_SESSION)
    environ = environment(home, tmp_path / "conf", portable_defaults() | SMALL) | {"PYTHONPATH": launch.PYTHON_SITE}
    argv = [home / "bin/spark-submit", "--master", "local", "--driver-memory", "3g", "job.py"]
    assert "2147483647s 1536m" in run(argv, tmp_path, environ).stdout.splitlines()


@pytest.mark.interop
def test_an_idle_session_keeps_one_executor_and_all_rows(tmp_path, home, connection):
    submitted = connection | {f"spark.dynamicAllocation.{name}IdleTimeout": "15s" for name in ("executor", "cachedExecutor")}
    (before, after), _ = run_driver(tmp_path, home, IDLE_SESSION, portable_defaults(2, 6), submitted)
    assert before == after == [100, 300_000, 2400]


@pytest.mark.interop
def test_a_checkpoint_survives_the_drain_of_a_sessions_only_executor(tmp_path, home):
    with local_cluster(tmp_path, home, workers=2, memory_mb=1024) as cluster:
        program = DRAINED_SESSION.format(masters=cluster.describe()["masters"][0]["rest"], daemons=str(ROOT / "daemons"))
        submitted = {**SMALL, "spark.master": cluster.master_url, "spark.dynamicAllocation.maxExecutors": "1"}
        submitted["spark.dynamicAllocation.shuffleTracking.enabled"] = "true"
        count, _ = run_driver(tmp_path, home, program, portable_defaults(2, 6), submitted)
    assert count == 10


@pytest.mark.interop
def test_a_block_survives_the_release_of_the_executor_that_is_receiving_it(tmp_path, home, connection):
    classes = str(tmp_path / "classes")
    run([jdk_program(home, "javac"), "-proc:none", "-cp", f"{home}/jars/*", "-d", classes, HELPERS / "LateBlock.java"], tmp_path, None)
    properties = portable_defaults(2, 6) | connection | {"spark.dynamicAllocation.enabled": "false", "spark.locality.wait": "1h"}
    properties |= {"spark.driver.extraClassPath": classes, "spark.executor.extraClassPath": classes}
    argv = [home / "bin/spark-submit", "--class", "LateBlock", "spark-internal", tmp_path / "receiver"]
    assert run(argv, tmp_path, environment(home, tmp_path / "conf", properties)).stdout == "1\n"
