"""A driver that Apache's Worker restarts does not publish the tasks of its killed append."""

import contextlib
import subprocess
from pathlib import Path

import pytest
from apache_master import ApacheMaster, ApacheWorker
from helper_files import HELPERS
from local_path_jobs import OPTIONS
from pyspark_apps import environment
from spark_programs import MARGIN_S, home_of
from support.polling import until

from ansible_collections.spark_ha.standalone.plugins.module_utils.install import spark_extras
from sparkd.processes.launching.launch import MODULE_OPTIONS
from sparkd.shared import writes_jar


def deployed_home(line: str, directory: Path) -> Path:
    """Return a Spark installation with the jars that the role adds for the Apache daemons."""
    subprocess.run(["cp", "-as", home_of(line).resolve(), directory], check=True)
    for jar in spark_extras.built_in_jars({"spark_daemons": "apache"}):
        (directory / "jars" / jar.name).symlink_to(jar.source)
    return directory


@pytest.mark.slow
@pytest.mark.parametrize("line", ["4.3", "3.5"])
def test_a_killed_and_repeated_append_has_each_row_once(tmp_path: Path, line: str) -> None:
    from pyarrow.dataset import dataset

    home, table = deployed_home(line, tmp_path / "spark"), tmp_path / "table"
    with ApacheMaster(home, tmp_path / "master") as master, contextlib.ExitStack() as stack:
        worker = ApacheWorker(home, tmp_path / "worker", master.url)
        stack.callback(worker.end)
        # Apache's daemons run only jars in cluster mode, so the driver's main class is SparkSubmit.
        command = [home_of(line) / "bin/spark-submit", "--master", master.url, "--deploy-mode", "cluster", "--supervise", *OPTIONS]
        command += ["--driver-java-options", " ".join(MODULE_OPTIONS)]  # Spark 3.5 omits these options, which Java 17 needs.
        command += ["--conf", "spark.master.rest.enabled=false", "--class", "org.apache.spark.deploy.SparkSubmit"]
        command += [next(home.glob("jars/spark-launcher_*.jar")), "--master", master.url, "--deploy-mode", "client"]
        command += [HELPERS / "restarted_append_job.py", table]
        # A client bundle sends the path of its own jar, which the worker lacks.
        environ = environment(home_of(line), tmp_path / "conf") | {writes_jar.VARIABLE: f"/laptop/{writes_jar.NAME}"}
        subprocess.run(command, cwd=tmp_path, env=environ, check=True, timeout=MARGIN_S)
        until(lambda: "exited successfully" in worker.text(), MARGIN_S, worker.text)
    assert len(list(tmp_path.glob("worker/work/app-*"))) == 2
    assert sorted(dataset(table).to_table()["id"].to_pylist()) == list(range(1000))
