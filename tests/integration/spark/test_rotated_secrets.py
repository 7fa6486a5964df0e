"""Real Spark jobs from a cluster host get a changed secret when they restart, and the masters never store the secret."""

import base64
import os
import subprocess
import sys

import pytest
from pyspark_apps import environment
from spark_programs import MARGIN_S, home_of
from support.polling import until

from sparkd.config.precedence import PORTABLE_FILE
from sparkd.up import LocalCluster

pytestmark = pytest.mark.gate

KEY = "spark.hadoop.fs.s3a.bucket.lake.secret.key"
OLD, NEW = "leaked-example-key", "replacement-example-key"
#: The first run waits for a signal file and fails. The second run records the values that the driver and an executor have.
PROGRAM = f"""\
import pathlib, sys, time

directory = pathlib.Path(sys.argv[1])
if not directory.exists():
    directory.mkdir()
    while not (directory / "fail").exists():
        time.sleep(0.1)
    sys.exit(1)

from pyspark import TaskContext
from pyspark.sql import SparkSession
from pyspark.sql.functions import udf

spark = SparkSession.builder.getOrCreate()
in_task = udf(lambda: TaskContext.get().getLocalProperty("{KEY}"), useArrow=False)
values = [spark.conf.get("{KEY}"), spark.range(1, numPartitions=1).select(in_task()).first()[0], spark.conf.get("spark.db.password")]
(directory / "values").write_text(" ".join(values))
spark.stop()
"""


def is_stored(cluster, text):
    """Return whether ZooKeeper's files have a text, either plainly or at any offset of a base64 payload."""
    forms = [text.encode(), *(base64.b64encode(text[offset : offset + 15].encode()) for offset in range(3))]
    contents = [path.read_bytes() for path in cluster.directory.glob("zookeeper*/**/version-2/*")]
    return any(form in content for form in forms for content in contents)


def test_restarted_jobs_get_the_current_secret_after_a_failover(tmp_path):
    home = home_of("4.3")
    program = tmp_path / "job.py"
    program.write_text(PROGRAM)
    host_defaults = {KEY: OLD, "spark.db.password": "the-hosts-own-password", "spark.master.rest.enabled": "false"}
    host = environment(home, tmp_path / "host", host_defaults) | {"PYTHONPATH": os.pathsep.join(sys.path)}
    for name in ("host", *(f"cluster/{daemon}/conf" for daemon in ("master-1", "master-2", "worker-1", "worker-2"))):
        (tmp_path / name).mkdir(parents=True, exist_ok=True)
        (tmp_path / name / PORTABLE_FILE).write_text("spark.cores.max 1\nspark.ui.enabled false\n")
    environ = {**os.environ, "SPARK_HOME": str(home)}
    defaults = {KEY: OLD, "spark.db.password": "the-clusters-password"}

    with LocalCluster(tmp_path / "cluster", environ=environ, masters=2, workers=2, cores=4, memory_mb=8192, properties=defaults) as cluster:
        masters = ",".join(f"{address}:{port}" for address, port in cluster.rest)
        sparkd = [sys.executable, "-m", "sparkd.cli", "submit", "--masters", masters, "--py", program]
        spark_submit = [home / "bin/spark-submit", "--master", cluster.master_url, "--deploy-mode", "cluster", "--supervise"]
        spark_submit += ["--class", "org.apache.spark.deploy.PythonRunner", next(home.glob("jars/spark-launcher_*.jar")), program, ""]
        commands = {"supervised": [*sparkd, "--supervise", "--"], "retried": [*sparkd, "--retries=1", "--"], "spark-submit": spark_submit}
        drivers = {}
        for name, command in commands.items():
            subprocess.run([*command, tmp_path / name], env=host, check=True, timeout=MARGIN_S)
            until((tmp_path / name).exists, MARGIN_S, f"the job {name} did not start")
            (drivers[name],) = {row["id"] for row in cluster.client().drivers()} - set(drivers.values())

        for path in cluster.directory.glob("*/conf/spark-defaults.conf"):
            path.write_text(path.read_text().replace(OLD, NEW))
        cluster.wait_standbys(MARGIN_S)
        cluster.kill(cluster.leader())
        cluster.wait_alive(MARGIN_S)

        for name, driver_id in drivers.items():
            (tmp_path / name / "fail").touch()
            cluster.wait_driver(driver_id, "FINISHED", timeout_s=MARGIN_S)
            assert (tmp_path / name / "values").read_text() == f"{NEW} {NEW} the-hosts-own-password", name
        assert is_stored(cluster, "the-hosts-own-password")
        assert not is_stored(cluster, OLD)
        assert not is_stored(cluster, NEW)
