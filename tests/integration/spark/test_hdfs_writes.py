"""Retried, failed and overlapping writes to a real HDFS on loopback keep the right rows."""

import signal
import subprocess

import pytest
from helper_files import HELPERS
from pyspark_apps import environment
from spark_programs import MARGIN_S, home_of
from spark_runtimes import jdk_program
from support.data_servers import running
from support.project import script

from sparkd.processes.launching import launch
from sparkd.shared import writes_jar
from sparkd.up import free_ports

pytestmark = pytest.mark.gate

#: The servers run on the Hadoop client in Spark 3.5's jars, which must have the same version.
SERVERS = "org.apache.hadoop:hadoop-client-minicluster:3.3.4"
PROGRAM = """
import os, signal, sys, threading, time
from pyspark.sql import SparkSession

root = sys.argv[1]
spark = SparkSession.builder.getOrCreate()
HadoopPath = spark._jvm.org.apache.hadoop.fs.Path
files = HadoopPath(root).getFileSystem(spark._jsc.hadoopConfiguration())
rows = spark.range(1000, numPartitions=2).selectExpr("id", "int(id % 2) AS part")


def append(frame, table):
    frame.write.save(f"{root}/{table}", format=table.split("-")[0], mode="append", partitionBy="part")


def append_slowly(table, sleep_ms):
    slow = rows.where(f"id < 999 OR java_method('java.lang.Thread', 'sleep', id - 999 + {sleep_ms}) IS NOT NULL")
    thread = threading.Thread(target=append, args=[slow, table])
    thread.start()
    while not files.globStatus(HadoopPath(f"{root}/{table}/_temporary/*/task_*")):
        time.sleep(0.1)
    return thread


if os.environ["SPARKD_ATTEMPT"] == "1":
    append_slowly("parquet", 999_000)
    append_slowly("json", 999_000)
    os.kill(spark._jvm.ProcessHandle.current().pid(), signal.SIGKILL)
    os._exit(1)
append(rows, "parquet")
append(rows, "json")
overlapping = append_slowly("parquet-overlapping", 15_000)
append(rows.selectExpr("id + 1000 AS id", "part"), "parquet-overlapping")
assert overlapping.is_alive()
overlapping.join()
for table in ("parquet", "json", "parquet-overlapping"):
    counts = spark.read.load(f"{root}/{table}", table.split("-")[0]).selectExpr("count(*)", "count(DISTINCT id)").first()
    print("RESULT", table, *counts, *sorted(status.getPath().getName() for status in files.listStatus(HadoopPath(f"{root}/{table}"))))
"""


@pytest.fixture(scope="module")
def hdfs(tmp_path_factory):
    """Run a name node and a data node, and yield their URL."""
    directory = tmp_path_factory.mktemp("hdfs")
    home = home_of("3.5")
    servers = script("../jvm/build").fetch_library(SERVERS, str(home))
    name_port, data_port = free_ports(2)
    url = f"hdfs://127.0.0.1:{name_port}"
    properties = {"fs.defaultFS": url, "hadoop.tmp.dir": directory, "dfs.datanode.address": f"127.0.0.1:{data_port}"}
    properties |= dict.fromkeys(("dfs.namenode.http-address", "dfs.datanode.http.address", "dfs.datanode.ipc.address"), "127.0.0.1:0")
    properties["dfs.datanode.hostname"] = "127.0.0.1"
    entries = "".join(f"<property><name>{name}</name><value>{value}</value></property>" for name, value in properties.items())
    (directory / "hdfs-site.xml").write_text(f"<configuration>{entries}</configuration>")
    java = [jdk_program(home, "java"), "-Xmx256m", "-XX:TieredStopAtLevel=1", "-cp", f"{directory}:{servers}:{home}/jars/*"]
    name_node = [*java, "org.apache.hadoop.hdfs.server.namenode.NameNode"]
    data_node = [*java, "org.apache.hadoop.hdfs.server.datanode.DataNode"]
    subprocess.run([*name_node, "-format"], check=True)
    with (
        running(name_node, directory / "name-node.log", ("127.0.0.1", name_port)),
        running(data_node, directory / "data-node.log", ("127.0.0.1", data_port)),
    ):
        yield url


@pytest.mark.parametrize("line", ["4.3", "3.5"])
def test_retried_and_overlapping_appends_keep_every_row_once(hdfs, tmp_path, line):
    (tmp_path / "job.py").write_text(PROGRAM)
    record = tmp_path / "record"
    environ = writes_jar.add_to_class_path(environment(home_of(line), tmp_path / "conf"))
    environ |= {"SPARK_DRIVER_ID": "driver-1", "SPARKD_WRITES_FILE": str(record)}
    command = [home_of(line) / "bin/spark-submit", "--master", "local[4]", "--conf", "spark.ui.enabled=false"]
    command += ["--conf", "spark.sql.extensions=sparkd.writes.Checks", "job.py", f"{hdfs}/{line}"]
    for attempt, exit_code in ((1, -signal.SIGKILL), (2, 0)):
        environ["SPARKD_ATTEMPT"] = str(attempt)
        done = subprocess.run(command, cwd=tmp_path, env=environ, capture_output=True, text=True, timeout=2 * MARGIN_S)
        assert done.returncode == exit_code, done.stdout[-3000:] + done.stderr[-3000:]
        assert record.exists() == (attempt == 2), "only a commit needs a record"

    assert [line for line in done.stdout.splitlines() if line.startswith("RESULT")] == [
        "RESULT parquet 1000 1000 _SUCCESS part=0 part=1",
        "RESULT json 1000 1000 _SUCCESS part=0 part=1",
        "RESULT parquet-overlapping 2000 2000 _SUCCESS part=0 part=1",
    ]
    assert f"write {hdfs}/{line}/json" in record.read_text().splitlines()


@pytest.mark.parametrize("line", ["4.3", "3.5"])
def test_a_failed_overwrite_keeps_the_old_rows(hdfs, tmp_path, line):
    environ = writes_jar.add_to_class_path(environment(home_of(line), tmp_path / "conf")) | {"PYTHONPATH": launch.PYTHON_SITE}
    command = [home_of(line) / "bin/spark-submit", "--master", "local[2]", "--conf", "spark.ui.enabled=false"]
    command += [HELPERS / "remote_overwrites_job.py", f"{hdfs}/overwrites-{line}"]
    done = subprocess.run(command, cwd=tmp_path, env=environ, capture_output=True, text=True, timeout=2 * MARGIN_S)
    assert "All overwrites had the right rows." in done.stdout, done.stdout[-3000:] + done.stderr[-3000:]
