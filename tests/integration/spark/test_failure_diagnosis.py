"""A real job whose executor runs out of heap gets a message that names the option to change."""

import os
import subprocess
import sys

import pytest
from spark_programs import MARGIN_S, home_of
from support.polling import until

from sparkd.up import LocalCluster

pytestmark = pytest.mark.gate

PROGRAM = """\
from pyspark.sql import SparkSession

SparkSession.builder.getOrCreate().range(0, 1, 1, 1).selectExpr("hash(repeat('x', int(id) + 1000000000))").collect()
"""


def sparkd(cluster, command, *options):
    argv = [sys.executable, "-m", "sparkd.cli", command, "--masters={}:{}".format(*cluster.rest[0]), *options]
    return subprocess.run(argv, capture_output=True, text=True, timeout=MARGIN_S)


def test_follow_and_status_name_a_lack_of_heap(tmp_path):
    program = tmp_path / "main.py"
    program.write_text(PROGRAM)
    environ = {**os.environ, "SPARK_HOME": str(home_of("4.3"))}
    options = ["--follow", f"--py={program}", "--executor-memory=512m", "--total-executor-cores=1", "--conf=spark.task.maxFailures=1"]
    with LocalCluster(tmp_path / "cluster", environ=environ, masters=1, workers=1, recovery="filesystem") as cluster:
        followed = sparkd(cluster, "submit", *options)
        assert followed.returncode == 1
        assert "--executor-memory" in followed.stderr.splitlines()[-2], followed.stderr[-4000:]
        client = cluster.client()
        (driver,) = client.drivers()
        until(lambda: "exit code 52" in client.driver(driver["id"]).get("executor_failure", ""))
        status = sparkd(cluster, "status", driver["id"]).stdout
    assert status.index("--executor-memory") < status.index("Py4JJavaError")
    assert 'main.py", line 3' in status
