"""The secrets in a real application's settings reach the application, but no command line, web UI or event log."""

from __future__ import annotations

import contextlib
import json
import os
import subprocess
import sys
import urllib.request
from pathlib import Path

import pytest
from pyspark_apps import environment, spark_home
from spark_programs import MARGIN_S
from support import live_files
from support.polling import until

from ansible_collections.spark_ha.standalone.plugins.module_utils.install.settings.java_text import format_spark_properties
from ansible_collections.spark_ha.standalone.plugins.module_utils.install.settings.secret_keys import Secret
from ansible_collections.spark_ha.standalone.plugins.module_utils.install.settings.spark_secrets import add_redaction_pattern
from sparkd.up import LocalCluster

MARK = f"dummy{os.getpid()}x"
#: These settings are not in spark-defaults.conf's pattern, like those that a user passes with --conf.
SUBMITTED = {
    "spark.hadoop.fs.azure.account.key.lake.dfs.core.windows.net": MARK,
    "spark.myapp.database": f"postgresql://etl:{MARK}@db/x",
    "spark.myapp.apiKey": MARK,
    "spark.sql.catalog.lake.credential": MARK,
    "spark.hadoop.fs.s3a.secret.key": MARK,
    "spark.myapp.input": f"https://files/a.csv?grant={MARK}",
    "spark.myapp.PIN": MARK,
    "spark.driver.extraJavaOptions": f"-Dmy.accountKey={MARK}",
    "spark.executor.extraJavaOptions": f"-Dmy.accountKey={MARK}",
    "spark.myapp.text": "a \"b\" 'c' \\ #d\n\t@é😀 e",
}
INVENTORY = {"spark.hadoop.my.seed": Secret(MARK), "spark.redaction.regex": r"(?i)\.pin$"}
PROGRAM = """\
import json, pathlib, sys, time
from pyspark import SparkContext

desk, context = pathlib.Path(sys.argv[1]), SparkContext()
context.parallelize([1], 1).count()
found = {"conf": dict(context.getConf().getAll()), "option": context._jvm.System.getProperty("my.accountKey")}
(desk / "new").write_text(json.dumps(found | {"url": f"{context.uiWebUrl}/api/v1/applications/{context.applicationId}/environment"}))
(desk / "new").rename(desk / "ready")
while not (desk / "stop").exists():
    time.sleep(0.1)
context.stop()
"""


@pytest.mark.parametrize("kind", [pytest.param("jar", marks=pytest.mark.gate), "python", pytest.param("client", marks=pytest.mark.gate)])
def test_secrets_stay_hidden(kind: str, tmp_path: Path) -> None:
    home, events = spark_home(tmp_path / "spark"), tmp_path / "events"
    events.mkdir()
    (tmp_path / "program.py").write_text(PROGRAM)
    # Only the worker can apply the rule to a driver, because these submissions do not carry it.
    settings = SUBMITTED | (
        add_redaction_pattern(INVENTORY) if kind == "client" else {"spark.redaction.regex": INVENTORY["spark.redaction.regex"]}
    )
    settings |= {"spark.eventLog.enabled": "true", "spark.eventLog.dir": f"file:{events}", "spark.eventLog.compress": "false"}
    settings |= {"spark.driver.memory": "512m", "spark.executor.memory": "512m", "spark.cores.max": "1", "spark.ui.enabled": "true"}
    if kind == "client":  # No worker starts this driver, and Spark's launcher puts its JVM options on the command line.
        del settings["spark.driver.extraJavaOptions"]
    # `sparkd submit` rejects a plain # after a space as a comment.
    (tmp_path / "job.conf").write_text(format_spark_properties(settings).replace(" #", " \\#"))
    program, jar = str(tmp_path / "program.py"), str(next((home / "jars").glob("spark-launcher_*.jar")))
    shape = {"masters": 1, "workers": 1, "cores": 2, "memory_mb": 1100, "recovery": "filesystem"}
    with LocalCluster(tmp_path / "cluster", environ={**os.environ, "SPARK_HOME": str(home), "LC_ALL": "C.UTF-8"}, **shape) as cluster:
        submit = [sys.executable, "-m", "sparkd.cli", "submit", "--wait", "--masters", "{}:{}".format(*cluster.rest[0])]
        command = {
            "jar": [*submit, "--jar", jar, "--class", "org.apache.spark.deploy.PythonRunner"],
            "python": [*submit, "--py", program],
            "client": [str(home / "bin/spark-submit"), "--master", cluster.master_url],
        }[kind]
        command += ["--properties-file", str(tmp_path / "job.conf")]
        command += {"jar": ["--", program, ""], "python": ["--"], "client": [program]}[kind]
        with subprocess.Popen([*command, str(tmp_path)], env=environment(home, tmp_path / "conf", {}), cwd=tmp_path) as process:
            try:
                until(lambda: (tmp_path / "ready").exists() or process.poll() is not None, MARGIN_S, lambda: "the job has not run")
                found = json.loads((tmp_path / "ready").read_text())
                assert {key: found["conf"][key] for key in SUBMITTED if "JavaOptions" not in key}.items() <= settings.items()
                assert kind == "client" or found["option"] == MARK
                for path in Path("/proc").glob("[0-9]*/cmdline"):
                    with contextlib.suppress(OSError):
                        assert MARK.encode() not in path.read_bytes()
                with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(found["url"], timeout=MARGIN_S) as response:
                    page = response.read().decode()
                assert "spark.myapp.apiKey" in page and "512m" in page and MARK not in page
            finally:
                (tmp_path / "stop").touch()
                process.wait(MARGIN_S)
    logged = "".join(path.read_text() for path in events.rglob("[!.]*") if path.is_file())
    assert "spark.myapp.apiKey" in logged and MARK not in logged
    assert not any(MARK in path.read_text() for path in live_files.find(cluster.directory, "*.log"))
