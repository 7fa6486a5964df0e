"""A job's choice of Python overrides the worker's PYSPARK_PYTHON in real drivers and executors."""

from __future__ import annotations

import os
import shutil
import subprocess
import sys
import venv
from collections.abc import Iterator
from pathlib import Path

import pytest
from pyspark_apps import environment
from spark_programs import MARGIN_S, home_of

from sparkd.client import request, wait_until_ended
from sparkd.up import LocalCluster

pytestmark = pytest.mark.slow

#: Only the job's environment has the module `rates`.
PROGRAM = """\
import pathlib, sys
from pyspark import SparkContext

def rate(_=None):
    try:
        import rates
    except ImportError:
        return None
    return rates.RATE

with SparkContext() as context:
    pathlib.Path(sys.argv[1]).write_text(f"driver {rate()} executor {context.parallelize([0], 1).map(rate).first()}")
"""
EXPECTED = "driver 21 executor 21"


@pytest.fixture(scope="module")
def cluster(tmp_path_factory: pytest.TempPathFactory) -> Iterator[LocalCluster]:
    environ = {**os.environ, "SPARK_HOME": str(home_of("4.3"))}
    with LocalCluster(tmp_path_factory.mktemp("cluster"), masters=1, workers=1, recovery="filesystem", environ=environ) as running:
        yield running


@pytest.fixture
def job(tmp_path: Path) -> Path:
    """A directory with the program main.py and the virtual environment `packed`."""
    (tmp_path / "main.py").write_text(PROGRAM)
    venv.create(tmp_path / "packed", symlinks=True)
    (packages,) = tmp_path.glob("packed/lib/python*/site-packages")
    (packages / "rates.py").write_text("RATE = 21")
    return tmp_path


def test_the_manuals_packed_environment_reaches_the_executors(cluster: LocalCluster, job: Path) -> None:
    shutil.make_archive(str(job / "packed"), "gztar", job / "packed")
    shutil.rmtree(job / "packed")
    command = [sys.executable, "-m", "sparkd.cli", "submit", "--masters={}:{}".format(*cluster.rest[0]), "--follow", "--upload"]
    command += ["--archives", "packed.tar.gz#env", "--conf", "spark.pyspark.python=./env/bin/python", "--py", "main.py"]
    subprocess.run([*command, "--", job / "out"], cwd=job, check=True, timeout=MARGIN_S)
    assert (job / "out").read_text() == EXPECTED


def test_sparks_rest_api_applies_the_property(cluster: LocalCluster, job: Path) -> None:
    body = {
        "action": "CreateSubmissionRequest",
        "clientSparkVersion": "4.3.0",
        "appResource": "",
        "mainClass": "org.apache.spark.deploy.SparkSubmit",
        "appArgs": [str(job / "main.py"), str(job / "out")],
        "sparkProperties": {"spark.master": cluster.master_url, "spark.pyspark.python": str(job / "packed/bin/python")},
    }
    driver_id = request(cluster.rest[0], "POST", "/v1/submissions/create", body).body["submissionId"]
    assert wait_until_ended(cluster.client(), driver_id, print)["state"] == "FINISHED"
    assert (job / "out").read_text() == EXPECTED


@pytest.mark.interop
@pytest.mark.parametrize("mode", ["client", "cluster"])
def test_spark_submit_applies_the_property(cluster: LocalCluster, job: Path, mode: str) -> None:
    home = home_of("4.3")
    command = [home / "bin/spark-submit", "--master", cluster.master_url, "--deploy-mode", mode]
    command += ["--conf", f"spark.pyspark.python={job}/packed/bin/python"]
    if mode == "client":
        command += [job / "main.py"]
    else:  # spark-submit accepts only a jar in cluster mode.
        command += ["--class", "org.apache.spark.deploy.PythonRunner", next(home.glob("jars/spark-launcher_*.jar")), job / "main.py", ""]
    properties = {"spark.standalone.submit.waitAppCompletion": "true", "spark.master.rest.enabled": "false"}
    subprocess.run([*command, job / "out"], env=environment(home, job / "conf", properties), check=True, timeout=MARGIN_S)
    assert (job / "out").read_text() == EXPECTED
