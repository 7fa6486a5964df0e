"""A real program that depends on the time zone gets the cluster's, the submission's and its own settings on each route."""

import subprocess
import sys

import pytest
from connect_servers import Processes, host_variables
from pyspark_apps import environment
from spark_programs import MARGIN_S, home_of
from spark_runtimes import spark_environ
from support import live_files
from support.polling import until

from ansible_collections.spark_ha.standalone.plugins.module_utils.connect import probe
from sparkd.client import Client, request, wait_until_ended
from sparkd.config.precedence import PORTABLE_FILE
from sparkd.config.sources import read_spark_properties
from sparkd.up import LocalCluster

#: The date is 2025-12-31 in UTC.
PROGRAM = """\
import pathlib, sys
from pyspark.sql import SparkSession

spark = SparkSession.builder.getOrCreate()
day = spark.sql("SELECT CAST(to_date(timestamp_seconds(1767222000)) AS STRING)").collect()[0][0]
values = [spark.conf.get(key, "unset") for key in ("spark.sql.shuffle.partitions", "spark.db.password")]
pathlib.Path(sys.argv[1]).write_text(" ".join([day, *values]))
"""
ASSIGNING_PROGRAM = """\
import os
os.environ["PYSPARK_SUBMIT_ARGS"] = "--conf spark.sql.shuffle.partitions=5 --files second.txt pyspark-shell"
from pyspark.sql import SparkSession
import helper

spark = SparkSession.builder.config("spark.driver.memory", "700m").getOrCreate()
print(spark.sql("SELECT CAST(to_date(timestamp_seconds(1767222000)) AS STRING)").collect()[0][0])
print(spark.conf.get("spark.sql.shuffle.partitions"), spark.conf.get("spark.cores.max"))
print(sorted(os.path.basename(name) for name in spark.sparkContext.listFiles))
print(spark.sparkContext.parallelize([20], 1).map(helper.double).collect())
# This lookup needs the same PYTHONHASHSEED in the driver and the executors.
print(spark.sparkContext.parallelize([("a", 1)], 1).partitionBy(2).lookup("a"))
"""


def local_cluster(directory, line):
    environ = spark_environ(home_of(line)) | {"TZ": "UTC"}
    return LocalCluster(directory / "cluster", environ=environ, masters=1, workers=1, recovery="filesystem")


def sparkd(cluster, directory, command, *options):
    argv = [sys.executable, "-m", "sparkd.cli", command, "--masters={}:{}".format(*cluster.rest[0]), *options]
    done = subprocess.run(argv, cwd=directory, capture_output=True, text=True, timeout=MARGIN_S)
    assert done.returncode == 0, done.stderr[-4000:]
    return done


@pytest.mark.parametrize("line", ["4.3", pytest.param("3.5", marks=pytest.mark.gate)])
def test_pyspark_submit_args_adds_to_the_submission(tmp_path, line):
    project = tmp_path / "project"
    project.mkdir()
    for name, text in {"main.py": ASSIGNING_PROGRAM, "helper.py": "def double(x): return 2 * x", "first.txt": "", "second.txt": ""}.items():
        (project / name).write_text(text)
    options = ["--follow", "--working-dir=.", "--py=main.py", "--files=first.txt", "--memory=512m", "--total-executor-cores=1"]
    options += ["--conf=spark.sql.session.timeZone=Asia/Tokyo", "--conf=spark.sql.shuffle.partitions=3"]
    with local_cluster(tmp_path, line) as cluster:
        done = sparkd(cluster, project, "submit", *options)
        (driver,) = Client(cluster.rest).drivers()
        status = sparkd(cluster, project, "status", driver["id"])
    assert done.stdout.splitlines() == ["2026-01-01", "5 1", "['first.txt', 'second.txt']", "[40]", "[1]"]
    assert "used no executors" not in done.stderr
    assert done.stderr.count("--memory 700m") == 1
    assert "--memory 700m" in status.stdout


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    with local_cluster(tmp_path_factory.mktemp("defaults"), "4.3") as running:
        portable = "spark.sql.session.timeZone Pacific/Apia\nspark.sql.shuffle.partitions 2\nspark.ui.enabled false\n"
        for path in running.directory.glob("*/conf/spark-defaults.conf"):
            path.with_name(PORTABLE_FILE).write_text(portable)
            path.write_text(f"{path.read_text()}\n{portable}spark.db.password hidden-value\nspark.extraListeners com.example.Missing\n")
        yield running


@pytest.fixture
def program(tmp_path):
    (tmp_path / "day.py").write_text(PROGRAM)
    return tmp_path / "day.py"


def test_output_inherits_the_defaults_without_storing_the_secret(cluster, program, tmp_path):
    done = sparkd(cluster, tmp_path, "submit", "--follow", "--working-dir=.", "--output=out", "--py", program, "--", "out")
    assert (tmp_path / "out").read_text() == "2026-01-01 2 hidden-value"
    assert "heap to" not in done.stderr
    leaks = [path.name for path, data in live_files.contents(cluster.directory).items() if b"hidden-value" in data]
    assert set(leaks) <= {"spark-defaults.conf", "out"}


def test_sparks_rest_api_inherits_the_defaults_below_its_own_properties(cluster, program, tmp_path):
    body = {
        "action": "CreateSubmissionRequest",
        "clientSparkVersion": "4.3.0",
        "appResource": "",
        "mainClass": "org.apache.spark.deploy.SparkSubmit",
        "appArgs": [str(program), str(tmp_path / "out")],
        "sparkProperties": {"spark.master": "local[1]", "spark.sql.shuffle.partitions": "3"},
    }
    driver_id = request(cluster.rest[0], "POST", "/v1/submissions/create", body).body["submissionId"]
    assert wait_until_ended(Client(cluster.rest), driver_id, print)["state"] == "FINISHED"
    assert (tmp_path / "out").read_text() == "2026-01-01 3 hidden-value"


@pytest.mark.gate
def test_spark_submit_in_cluster_mode_inherits_the_defaults(cluster, program, tmp_path):
    home = home_of("4.3")
    options = ["--master", cluster.master_url, "--deploy-mode", "cluster", "--class", "org.apache.spark.deploy.PythonRunner"]
    command = [home / "bin/spark-submit", *options, next(home.glob("jars/spark-launcher_*.jar")), program, "", tmp_path / "out"]
    properties = {"spark.standalone.submit.waitAppCompletion": "true", "spark.master.rest.enabled": "false"}
    subprocess.run(command, env=environment(home, tmp_path / "conf", properties), check=True, timeout=MARGIN_S)
    assert (tmp_path / "out").read_text() == "2026-01-01 2 hidden-value"


@pytest.mark.gate
def test_a_connect_session_has_the_same_defaults(cluster, tmp_path):
    variables = host_variables("a", secure=True) | {"spark_daemons": "sparkd", "spark_connect_queue": ""}
    variables["spark_connect_properties"] |= {"spark.master": cluster.master_url}
    port = variables["spark_connect_local_port"]
    defaults, _ = read_spark_properties(str(next(cluster.directory.glob(f"*/conf/{PORTABLE_FILE}"))), {})
    (tmp_path / "connect.sh").write_text(f"export SPARK_REMOTE=sc://127.0.0.1:{port}\n")
    with Processes(home_of("4.3"), tmp_path) as processes:
        processes.server(variables, defaults)
        until(lambda: not probe.find_readiness_problem("127.0.0.1", port), MARGIN_S, processes.logs)
        query = "SELECT CAST(to_date(timestamp_seconds(t)) AS STRING) FROM VALUES (1767222000) AS v(t)"
        assert processes.client("client", tmp_path).evaluate(f"spark.sql({query!r}).collect()[0][0]") == "2026-01-01"
