"""A Spark 3.5 job with Python 3.12 on a Spark 4.3 cluster that has the recommended defaults and separate users."""

from __future__ import annotations

import json
import shutil
import subprocess
import sys
import time
from collections.abc import Iterator
from pathlib import Path

import pytest
from spark_programs import MARGIN_S, home_of
from spark_runtimes import spark_environ
from support.computed_defaults import portable_defaults
from support.daemons import fake_launcher
from support.inventories import CLUSTER_VARIABLES

from ansible_collections.spark_ha.standalone.plugins.module_utils.install.settings.java_text import format_spark_properties
from ansible_collections.spark_ha.standalone.plugins.module_utils.install.settings.property_text import flatten_properties
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.client.tokens import reuse_or_issue_token
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.install.settings import spark_security
from sparkd.config.precedence import PORTABLE_FILE
from sparkd.config.users import format_user_line
from sparkd.core.ownership import Role, User
from sparkd.shared.connectors import add_connector_properties
from sparkd.up import LocalCluster

pytestmark = [pytest.mark.interop, pytest.mark.timeout(1200)]

ALICE = User("alice", Role.SUBMITTER, account="nobody", secret="only-for-this-test-alice")
PROGRAM = """\
import json, sys
import pyspark
from pyspark.sql import SparkSession
from pyspark.sql.functions import pandas_udf

spark = SparkSession.builder.getOrCreate()

@pandas_udf("string")
def versions(ids):
    return ids.map(lambda _: f"{sys.version[:4]} {pyspark.__version__[:3]}")

rows = spark.range(4).select(versions("id")).distinct().selectExpr("*", "cast('n/a' as int)")
print(json.dumps({"rows": rows.collect(), "properties": dict(spark.sparkContext.getConf().getAll())}))
"""


@pytest.fixture
def python(tmp_path: Path) -> Path:
    """Python 3.12 with only the recommended packages. The virtual environment hides conda's setuptools."""
    # A python3.12 in PATH is not used, because it may be a pyenv shim that does not start.
    micromamba = shutil.which("micromamba") or pytest.skip("needs micromamba in PATH")
    subprocess.run([micromamba, "create", "-qy", "-p", tmp_path / "conda", "-c", "conda-forge", "python=3.12"], check=True)
    subprocess.run([tmp_path / "conda/bin/python3.12", "-m", "venv", "--without-pip", tmp_path / "venv"], check=True)
    interpreter = tmp_path / "venv/bin/python3"
    packages = CLUSTER_VARIABLES["cluster_pandas_packages_by_spark"]["4"]
    subprocess.run([sys.executable, "-m", "uv", "pip", "install", "--quiet", "--python", interpreter, *packages], check=True)
    return interpreter


@pytest.fixture
def cluster(tmp_path: Path, python: Path) -> Iterator[LocalCluster]:
    """A cluster whose defaults name the classes of two connectors that its Spark 3.5 lacks."""
    users = tmp_path / "users"
    users.touch(0o600)
    users.write_text(f"{format_user_line(ALICE)}\n")
    (tmp_path / "events").mkdir()
    defaults = portable_defaults(2, 8, spark_shuffle_service=False)
    for name in ("master-1", "worker-1"):
        conf = tmp_path / "cluster" / name / "conf"
        conf.mkdir(parents=True)
        (conf / PORTABLE_FILE).write_text(format_spark_properties(defaults))
    properties = add_connector_properties(defaults, ["delta", "s3"]) | flatten_properties(
        spark_security.auth_properties("only-for-this-test-daemons", "gcm")
    )
    properties |= {"spark.eventLog.enabled": "true", "spark.eventLog.dir": str(tmp_path / "events")}
    properties |= {"spark.sparkd.separateUsers": "true", "spark.sparkd.web.usersFile": str(users)}
    properties["spark.sparkd.worker.sparkHomes"] = str(home_of("3.5"))
    environ = spark_environ(home_of("4.3"), home_of("3.5")) | {"PYSPARK_PYTHON": str(python)}
    shape = {"masters": 1, "workers": 1, "cores": 2, "memory_mb": 8192, "recovery": "filesystem", "tokens": True}
    with fake_launcher.serving() as launcher:
        properties["spark.sparkd.worker.launcher"] = launcher.socket
        with LocalCluster(tmp_path / "cluster", properties=properties, environ=environ, **shape) as running:
            yield running


def test_spark_3_runs_a_pandas_udf_with_the_defaults_that_apply(cluster: LocalCluster, tmp_path: Path) -> None:
    token = tmp_path / "token"
    token.touch(0o600)
    claims = {"sub": ALICE.name, "role": "submitter"}
    token.write_text(reuse_or_issue_token("", cluster.token_key_file.read_text().strip(), claims, [], time.time(), ALICE))
    (tmp_path / "main.py").write_text(PROGRAM)
    command = [sys.executable, "-m", "sparkd.cli", "submit", "--masters={}:{}".format(*cluster.rest[0]), "--token-file", token]
    command += ["--follow", "--upload", "--spark-version", "3.5", "--py", "main.py"]
    done = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, timeout=MARGIN_S)
    assert done.returncode == 0, done.stderr[-4000:]
    result = json.loads(done.stdout)
    assert result["rows"] == [["3.12 3.5", None]]
    assert result["properties"]["spark.dynamicAllocation.enabled"] == "true"
    assert result["properties"]["spark.sql.extensions"] == "sparkd.writes.Checks"  # The extension of Delta Lake must be omitted.
    assert any((tmp_path / "events").iterdir())
