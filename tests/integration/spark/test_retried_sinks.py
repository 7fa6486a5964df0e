"""Retries and failed overwrites keep the right rows on real S3 and PostgreSQL servers."""

import os
import secrets
import subprocess

import pytest
from helper_files import HELPERS
from local_path_jobs import submit
from s3_jobs import client_environment, install, local_submit
from support.data_servers import NO_METADATA, postgresql, recipes, relay, seaweedfs
from unshared_cluster import UnsharedCluster

from sparkd.config import files
from sparkd.processes.launching import launch

pytestmark = [pytest.mark.gate, pytest.mark.usefixtures("orphans")]
versions = pytest.mark.parametrize("home", ["4.3.0", pytest.param("3.5.10", marks=pytest.mark.interop)], indirect=True)
PASSWORD = secrets.token_hex()
#: The arguments are the format and the writer's options. Attempt 1 fails before its append, and attempt 2 after it.
FAILS_TWICE = """
import os, sys
from pyspark.sql import SparkSession

spark = SparkSession.builder.getOrCreate()
rows = spark.range(1000, numPartitions=2)
options = dict(option.split("=", 1) for option in sys.argv[2:])
if os.environ["SPARKD_ATTEMPT"] == "1":
    if sys.argv[1] == "jdbc":
        sys.exit("The source is not ready.")
    rows = rows.where("assert_true(id < 999) IS NULL")
rows.write.save(format=sys.argv[1], mode="append", **options)
sys.exit("A later step has failed.")
"""
COUNT = """
import sys
from pyspark.sql import SparkSession

options = dict(option.split("=", 1) for option in sys.argv[2:])
rows = SparkSession.builder.getOrCreate().read.load(format=sys.argv[1], **options)
print(rows.count(), rows.distinct().count())
"""


@pytest.fixture(scope="module")
def s3(tmp_path_factory):
    with seaweedfs(tmp_path_factory.mktemp("s3")) as server:
        yield server


@pytest.fixture(scope="module")
def home(request, tmp_path_factory, s3):
    # A failed write leaves uploads, which Hadoop can list only through the relay.
    with relay(s3) as endpoint:
        variables = recipes(["S3"], s3) | {"spark_version": request.param, "spark_connectors": ["s3", "postgresql"]}
        yield install(tmp_path_factory.mktemp("spark"), variables | {"spark_s3_endpoint": endpoint})


@pytest.fixture
def cluster(home, tmp_path):
    defaults = files.parse_properties((home.parent / "conf/spark-defaults.conf").read_text())
    del defaults["spark.master"]
    defaults["spark.eventLog.enabled"] = "false"
    environ = os.environ | NO_METADATA | {"SPARK_HOME": str(home)}
    with UnsharedCluster(tmp_path, masters=1, workers=1, cores=2, recovery="none", environ=environ, properties=defaults) as running:
        yield running


def fail_before_and_after_an_append(cluster, *arguments):
    """Return the message of a job that must stop after its second attempt."""
    submit(cluster, {"main.py": FAILS_TWICE}, "--retries", "3", "--disconnect-timeout", "2m", "--", *arguments, exit_code=1)
    (driver,) = cluster.client().drivers()
    assert (driver["state"], driver["attempt"]) == ("FAILED", 2)
    return cluster.client().driver(driver["id"])["message"]


@versions
def test_an_append_to_s3_is_retried_only_before_its_commit(cluster, s3):
    path = f"lake/data/{secrets.token_hex(4)}"
    assert f"it has begun to write to s3a://{path}." in fail_before_and_after_an_append(cluster, "parquet", f"path=s3a://{path}")
    assert s3.column(path) == list(range(1000))


@versions
def test_an_append_to_postgresql_is_not_repeated(cluster, tmp_path):
    with postgresql(tmp_path / "postgresql.log", "127.0.0.1", PASSWORD, ["CREATE DATABASE shop"]) as address:
        options = ["jdbc", f"url=jdbc:postgresql://{address}/shop?user=spark&password={PASSWORD}", "dbtable=orders"]
        message = fail_before_and_after_an_append(cluster, *options)
        assert submit(cluster, {"main.py": COUNT}, "--", *options).stdout == "1000 1000\n"
    assert "it has begun to write to the database table orders." in message
    assert PASSWORD not in message


@versions
def test_a_failed_overwrite_on_s3_keeps_the_old_rows(home, s3, tmp_path):
    root = f"lake/data/{secrets.token_hex(4)}"
    command = [*local_submit(home, "local[2]"), HELPERS / "remote_overwrites_job.py", f"s3a://{root}"]
    environ = client_environment(home) | {"PYTHONPATH": launch.PYTHON_SITE}
    done = subprocess.run(command, cwd=tmp_path, env=environ, capture_output=True, text=True, timeout=600)
    assert "All overwrites had the right rows." in done.stdout, done.stdout[-3000:] + done.stderr[-3000:]
    assert s3.column(f"{root}/orders") == list(range(60, 70))
    assert [name for name in s3.objects(root) if "__magic" in name or "_temporary" in name] == []
