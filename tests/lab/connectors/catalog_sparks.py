"""Spark installations on loopback whose configuration has the catalog."""

import contextlib
import getpass
import os
import secrets
import shutil
import subprocess

import pytest
from connect_servers import CLIENT, Client
from s3_jobs import client_environment, install, local_submit
from spark_runtimes import jdk_program
from support.data_servers import postgresql

from ansible_collections.spark_ha.standalone.plugins.module_utils.table_catalog import steps

from .data_services import QUICK

#: The password has characters that are special in a properties file, a URL or a shell.
PASSWORD = secrets.token_hex(8) + ' #=:@/\\$&"é'
SESSION = """
import pathlib, time
from pyspark.sql import SparkSession
spark = SparkSession.builder.config("spark.databricks.delta.snapshotPartitions", 1).config("spark.sql.shuffle.partitions", 1).getOrCreate()
"""
SHELL_OPTIONS = (
    "--master local[1] --driver-memory 700m --conf spark.ui.enabled=false --conf spark.eventLog.enabled=false "
    "--conf spark.sql.shuffle.partitions=1 --conf spark.databricks.delta.snapshotPartitions=1 pyspark-shell"
)


@contextlib.contextmanager
def catalog_server(tmp_path_factory, statements):
    """Run PostgreSQL, and yield its address."""
    log = tmp_path_factory.mktemp("postgresql") / "log"
    with pytest.MonkeyPatch.context() as patch, postgresql(log, "127.0.0.1", PASSWORD, statements) as address:
        patch.setenv("JAVA_TOOL_OPTIONS", QUICK, prepend=" ")
        yield address


class Spark:
    """One Spark version, whose spark-defaults.conf has the catalog."""

    def __init__(self, root, version, variables):
        root.mkdir()
        self.root = root
        self.warehouse = variables["spark_warehouse_dir"]
        self.home = install(root, variables | {"spark_version": version, "spark_catalog_password": PASSWORD})
        java = shutil.which(jdk_program(self.home, "java"))
        self.installation = steps.Installation(getpass.getuser(), str(self.home), str(root / "conf"), java)

    def prepare(self):
        return steps.prepare_catalog_schema(self.installation, self.warehouse)

    def run(self, program, *options):
        path = self.root / f"{secrets.token_hex(4)}.py"
        path.write_text(SESSION + program)
        command = [*local_submit(self.home), *options, path]
        done = subprocess.run(command, cwd=self.root, env=client_environment(self.home), capture_output=True, text=True, timeout=600)
        assert done.returncode == 0, done.stdout[-3000:] + done.stderr[-3000:]
        return done

    @contextlib.contextmanager
    def driver(self, python=(), **variables):
        """Run a driver that evaluates expressions. `python` overrides the interpreter's command, and `variables` extend its environment."""
        paths = [self.home / "python", *self.home.glob("python/lib/py4j-*.zip")]
        environ = client_environment(self.home) | {"PYTHONPATH": os.pathsep.join(map(str, paths)), "PYSPARK_SUBMIT_ARGS": SHELL_OPTIONS}
        python = python or [environ["PYSPARK_PYTHON"]]
        pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "text": True}
        with subprocess.Popen([*python, "-c", CLIENT], cwd=self.root, env=environ | variables, **pipes) as process:
            yield Client(process)
