"""Python UDFs from a client that has pandas and pyarrow, on workers with and without these packages."""

from __future__ import annotations

import os
import subprocess
import venv
from pathlib import Path

from connect_servers import client_python
from interop_auth import LocalCluster
from pyspark_apps import environment
from spark_programs import MARGIN_S, home_of

from ansible_collections.spark_ha.standalone.plugins.module_utils.install.software.python_packages import build_launcher_script
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.client import settings

PROGRAM = """\
import importlib.util, sys
import pyarrow
from pyspark.sql import SparkSession
from pyspark.sql.functions import pandas_udf, udf

spark = SparkSession.builder.getOrCreate()
rows = spark.range(41, 42, numPartitions=1)
print("plain", rows.select(udf(lambda x: f"{x + 1} {importlib.util.find_spec('pyarrow')}")("id")).first()[0])
# Switching the executors' Python saves a second application.
spark.sparkContext.pythonExec = sys.argv[1]
print("pandas", rows.select(pandas_udf(lambda x: x.add(1), "long")("id")).first()[0])
"""


def test_a_plain_udf_needs_no_packages_and_a_pandas_udf_uses_the_launcher(tmp_path: Path) -> None:
    home, script, program = home_of("4.3"), tmp_path / "python3", tmp_path / "program.py"
    venv.create(tmp_path / "bare", symlinks=True)
    script.write_text(build_launcher_script(str(client_python())))
    script.chmod(0o755)
    program.write_text(PROGRAM)
    shape = {"masters": 1, "workers": 1, "cores": 1, "memory_mb": 1100, "recovery": "filesystem"}
    with LocalCluster(tmp_path / "cluster", environ={**os.environ, "SPARK_HOME": str(home)}, **shape) as cluster:
        cluster.wait_alive(workers=1)
        variables = {"cluster_master_url": cluster.master_url, "cluster_leaving_properties": {}, "spark_worker_timeout_s": 60}
        variables |= {"spark_shuffle_service": False, "client_spark_defaults": {"spark.executor.memory": "512m", "spark.ui.enabled": False}}
        variables |= {"spark_warehouse_dir": ""}
        environ = environment(home, tmp_path / "conf", settings.build_spark_properties(variables, "", has_key_store=False))
        environ |= {"PYSPARK_DRIVER_PYTHON": str(client_python()), "PYSPARK_PYTHON": str(tmp_path / "bare/bin/python3")}
        # spark-submit writes the driver's Python warnings to stdout.
        environ["PYTHONWARNINGS"] = "ignore:PySpark does not yet fully support pandas"
        command = [home / "bin/spark-submit", program, script]
        done = subprocess.run(command, env=environ, cwd=tmp_path, capture_output=True, text=True, timeout=MARGIN_S)
    assert done.stdout.splitlines() == ["plain 42 None", "pandas 42"], done.stdout + done.stderr[-4000:]
