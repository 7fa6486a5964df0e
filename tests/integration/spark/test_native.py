"""The native engine, installed by the role's tasks. Each driver takes all cores of its worker, so its executor runs on the other worker."""

import contextlib
import datetime
import json
import os
import subprocess

import pytest
from connect_servers import Processes, host_variables, render
from helper_files import HELPERS
from local_path_jobs import OPTIONS, submit
from s3_jobs import client_environment, install
from spark_programs import MARGIN_S
from spark_runtimes import spark_environ
from support.data_servers import NO_METADATA, block, recipes, seaweedfs
from support.polling import until
from unshared_cluster import UnsharedCluster

from ansible_collections.spark_ha.standalone.plugins.module_utils.connect import probe
from ansible_collections.spark_ha.standalone.plugins.module_utils.install.settings.property_text import flatten_properties
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.install.settings import spark_config
from sparkd.config import files
from sparkd.up import free_ports

pytestmark = pytest.mark.gate
CORES = 2
NATIVE_QUERIES = {
    *("parquet", "join", "s3", "converted delta", "gregorian dates", "legacy file without dates", "foreign dates"),
    *("UTC", "dates in Berlin", "signed zeros", "grouped zeros"),
    *("overlap, constant first", "overlap, constant last", "guarded division", "guarded constant division", "try_add", "rebalanced groups"),
    # Only the first operators of these queries are native.
    *("rank after a join", "groups after a join", "row numbers after a join", "sort after a join"),
    *("negated sort key", "exponent", "moving sum", "lead without nulls"),
}
#: The first attempt is killed after its overwrites, and the second after its append.
APPENDS = """
import os, signal, sys
from pyspark.sql import SparkSession

base = sys.argv[1]
spark = SparkSession.builder.config("spark.sql.shuffle.partitions", "2").getOrCreate()
spark.range(1000, numPartitions=2).write.parquet(f"{base}/input", mode="overwrite")
rows = spark.read.parquet(f"{base}/input").distinct()
assert "CometHashAggregate" in rows._jdf.queryExecution().executedPlan().toString()
rows.write.parquet(f"{base}/replaced", mode="overwrite")
if os.environ["SPARKD_ATTEMPT"] != "1":
    rows.cache().write.parquet(f"{base}/appended", mode="append")
os.kill(os.getpid(), signal.SIGKILL)
"""


@pytest.fixture(scope="module")
def home(tmp_path_factory):
    root = tmp_path_factory.mktemp("native")
    with seaweedfs(root) as s3:
        yield install(root, recipes(["S3"], s3) | {"spark_version": "4.1.4", "spark_connectors": ["s3", "delta", "iceberg", "comet"]})


@contextlib.contextmanager
def running_cluster(directory, home, properties=None):
    defaults = files.parse_properties((home.parent / "conf/spark-defaults.conf").read_text())
    defaults = {key: value for key, value in defaults.items() if key.startswith("spark.hadoop.")} | (properties or {})
    environ = spark_environ(home) | NO_METADATA
    with UnsharedCluster(directory, masters=1, workers=2, cores=CORES, recovery="none", environ=environ, properties=defaults) as cluster:
        yield cluster


def run(cluster, program, *arguments, exit_code=0):
    """Run a job, and return the last line of its output."""
    done = submit(cluster, {"main.py": program}, "--cores", str(CORES), *arguments, exit_code=exit_code)
    return "".join(done.stdout.splitlines()[-1:])


def test_native_and_ordinary_jobs_have_the_same_results(tmp_path, home):
    import pyarrow
    from pyarrow.parquet import write_table

    program = (HELPERS / "native_job.py").read_text()
    with running_cluster(tmp_path, home) as cluster:
        write_table(pyarrow.table({"id": range(100)}), cluster.laptop / "ids.parquet")
        write_table(pyarrow.table({"day": [datetime.date(1500, 3, 11)]}), cluster.shared / "foreign.parquet")
        arguments = ("--", cluster.shared, "s3a://lake/data")
        ordinary = json.loads(run(cluster, program, "--executor-memory", "1g", *arguments))
        native = json.loads(run(cluster, program, "--native", *arguments))
        assert sorted(driver.get("native", False) for driver in cluster.client().drivers()) == [False, True]

    assert [(job["driver_has_comet"], job["executor_has_comet"]) for job in (ordinary, native)] == [(False, False), (True, True)]
    expected = {name: query["rows"] for name, query in ordinary["queries"].items()}
    actual = {name: query["rows"] for name, query in native["queries"].items()}
    assert all(isinstance(rows, list) and rows for rows in expected.values()), expected
    assert [row[0] for row in expected["legacy dates"]] == ["0001-01-01", "1500-03-01", "2026-01-01"]
    assert expected["foreign dates"] != expected["foreign legacy dates"]
    assert expected.pop("latin parquet") == [["FF"], ["FE"], ["41"]]
    assert "FAILED_READ_FILE" in actual.pop("latin parquet")
    assert actual == expected
    assert {name for name in actual if "Comet" in native["queries"][name]["plan"]} == NATIVE_QUERIES
    assert "may have dates of the legacy calendar" in native["queries"]["legacy filter"]["explained"]


def test_a_native_job_is_retried_only_until_it_appends(tmp_path, home):
    from pyarrow.dataset import dataset

    with running_cluster(tmp_path, home) as cluster:
        run(cluster, APPENDS, "--native", "--retries", "2", "--", cluster.shared, exit_code=137)
        (driver,) = cluster.client().drivers()

    tables = {name: sorted(dataset(cluster.shared / name).to_table()["id"].to_pylist()) for name in ("replaced", "appended")}
    assert driver["attempt"] == 2
    assert tables == {"replaced": list(range(1000)), "appended": list(range(1000))}


@pytest.mark.parametrize("has_service", [False, True], ids=["executors", "shuffle service"])
def test_a_native_job_spills_and_recomputes_lost_shuffle_files(tmp_path, home, has_service):
    options = ["--native", "--conf", "spark.memory.offHeap.size=64m", "--total-executor-cores", "1"]
    service = flatten_properties(spark_config.shuffle_service_properties({"spark_shuffle_port": free_ports(1)[0]}, separate_users=False))
    environ = spark_environ(home)
    if has_service:
        options += [word for key, value in service.items() for word in ("--conf", f"{key}={value}")]
    shape = {"masters": 1, "workers": 1, "cores": 2 * CORES, "recovery": "none"}  # Two workers cannot share the service's port.
    with UnsharedCluster(tmp_path, **shape, environ=environ, properties=service if has_service else {}) as cluster:
        run(cluster, (HELPERS / "native_shuffle_job.py").read_text(), *options, "--", cluster.shared, "delete")

    report = json.loads((cluster.shared / "report.json").read_text())
    assert report["is_sorted"] and report["has_each_row_once"] and report["has_native_shuffle"]
    assert report["native_spills"] > 0
    assert "FetchFailedException" in report["failures"]
    assert "sparkd-lost-hos" in report["threads"], "the engine must not replace sparkd's executor plugins"
    assert report["libraries"] == [f"{home}/extra-jars/libcomet.so"]


def test_the_recipe_for_client_mode(tmp_path, home):
    (tmp_path / "report.py").write_text(APPENDS.removesuffix("os.kill(os.getpid(), signal.SIGKILL)\n"))
    environ = client_environment(home) | {"SPARKD_ATTEMPT": "2", "PATH": f"{home}/bin:{os.environ['PATH']}"}
    command = block("Client mode", "sh", page="native-engine.md").replace("report.py", '"$@" report.py .')

    def submit_with(*options):
        with running_cluster(tmp_path / str(len(options)), home) as cluster:
            words = ["sh", "-c", command, "sh", "--master", cluster.master_url, "--conf", "spark.eventLog.enabled=false", *OPTIONS]
            return subprocess.run([*words, *options], cwd=tmp_path, env=environ, capture_output=True, text=True, timeout=600)

    done = submit_with("--total-executor-cores", "1")
    assert done.returncode == 0, done.stdout[-3000:] + done.stderr[-3000:]
    encrypted = submit_with("--conf", "spark.io.encryption.enabled=true", "--conf", "spark.authenticate=false")
    assert encrypted.returncode == 1
    assert "cannot run with spark.io.encryption.enabled=true" in encrypted.stdout + encrypted.stderr


def test_a_connect_server_with_the_property(tmp_path, home):
    host = host_variables("a", secure=False) | {"spark_home": str(home), "spark_connect_queue": ""}
    host["spark_connect_properties"] |= {"spark.ha.native": True}
    url = f"sc://127.0.0.1:{host['spark_connect_port']}"
    (tmp_path / "connect.sh").write_text(render("client/connect.sh.j2", cluster_connect_url=url, computed={"files": []}))
    query = f"SELECT sum(id) FROM parquet.`{tmp_path}/shared/ids`"  # noqa: S608
    with running_cluster(tmp_path, home) as cluster, Processes(home, tmp_path) as processes:
        processes.server(host, {"spark.master": cluster.master_url, "spark.executor.memory": "512m", "spark.ui.enabled": "false"})
        until(lambda: not probe.find_readiness_problem("127.0.0.1", host["spark_connect_port"]), MARGIN_S, processes.logs)
        client = processes.client("client", tmp_path)
        assert client.evaluate(f"spark.range(100, numPartitions=1).write.parquet('{cluster.shared}/ids')") is None
        assert client.evaluate(f"spark.sql('{query}').first()[0]") == 4950
        assert "CometNativeScan" in client.evaluate(f"spark.sql('EXPLAIN {query}').first()[0]")
