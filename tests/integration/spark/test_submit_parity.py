"""Compares the configuration that a real SparkContext gets from `sparkd submit` and from spark-submit."""

from __future__ import annotations

import asyncio
import json
import os
import re
import shutil
import subprocess
import sys
import threading
import zipfile
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path

import pyspark_apps
import pytest

from sparkd import up
from sparkd.client.proxy import Proxy, serve
from sparkd.client.rest import Token
from sparkd.shared.secret_keys import REDACTION_KEY, build_redaction_pattern
from sparkd.up import LocalCluster

pytestmark = pytest.mark.gate

#: The masters must not share the proxy's address, or a driver that gets the proxy's address would still reach a master.
MASTER_HOST = "127.0.0.2"
PROXY_HOST = "127.0.0.1"
QUICK = "-XX:TieredStopAtLevel=1"

DEFAULTS = f"""\
# Every form of Java's properties syntax appears once.
spark.sql.session.timeZone: Asia/Tokyo
spark.sql.shuffle.partitions=7
spark.cores.max   1
spark.app.name    named in the file
spark.ui.enabled  false
spark.driver.memory 600m
spark.driver.cores 2
spark.driver.supervise true
spark.driver.extraJavaOptions {QUICK} \\
    -Dtest.option="two words"
spark.driver.extraClassPath /test/classes
spark.driver.extraLibraryPath /test/lib
spark.executor.extraJavaOptions {QUICK}
spark.test.overridden file
spark.test.delimiter \\n
spark.test.text Gr\\u00fc\\u00dfe \\ud83d\\ude00
other.key ignored
"""

JAVA = """\
import java.nio.file.*;
import java.util.*;
import org.apache.spark.SparkConf;
import org.apache.spark.api.java.JavaSparkContext;

public class Report {
  public static void main(String[] args) throws Exception {
    try (JavaSparkContext context = new JavaSparkContext(new SparkConf())) {
      Map<String, String> report = new TreeMap<>();
      for (scala.Tuple2<String, String> pair : context.getConf().getAll()) report.put(pair._1(), pair._2());
      report.put("result", "" + context.parallelize(List.of(1, 2, 3), 1).map(n -> n * n).reduce(Integer::sum));
      report.put("heap", "" + Runtime.getRuntime().maxMemory());
      report.put("option", System.getProperty("test.option"));
      report.put("class path", "" + System.getProperty("java.class.path").contains("/test/classes"));
      report.put("library path", "" + System.getProperty("java.library.path").contains("/test/lib"));
      Files.write(Path.of(args[0]), new com.fasterxml.jackson.databind.ObjectMapper().writeValueAsBytes(report));
    }
  }
}
"""

PYTHON = """\
import json, os, sys
import helper
from pyspark import SparkContext

with SparkContext() as context:
    system = context._jvm.System
    report = dict(context.getConf().getAll())
    report["result"] = str(helper.RESULT)
    report["heap"] = str(context._jvm.Runtime.getRuntime().maxMemory())
    report["option"] = system.getProperty("test.option")
    report["class path"] = str("/test/classes" in system.getProperty("java.class.path")).lower()
    report["library path"] = str("/test/lib" in os.environ.get("LD_LIBRARY_PATH", "")).lower()
with open(sys.argv[1], "w") as out:
    json.dump(report, out)
"""

#: These properties differ between any two runs, or describe how the driver was submitted.
PER_RUN = re.compile(
    r"spark\.(app\.(id|startTime|submitTime|initial\..*)|driver\.(host|port|supervise)|master\.rest\.enabled|rpc\.askTimeout)"
    r"|spark\.executorEnv\.SPARKD_(DRIVER_ID|ATTEMPT)"
)
EXPECTED = {
    "spark.sql.session.timeZone": "Asia/Tokyo",
    "spark.app.name": "named in the file",
    "spark.executor.memory": "512m",
    "spark.test.overridden": "flag",
    "spark.test.delimiter": "\n",
    "result": "14",
    "option": "two words",
    "class path": "true",
    "library path": "true",
}


@dataclass(frozen=True)
class Submitter:
    """A submitting host with its own configuration directory, and the cluster that it submits to."""

    home: Path
    directory: Path
    cluster: LocalCluster

    def run(self, *command: str) -> str:
        """Run a command and return its output."""
        environ = {name: value for name, value in os.environ.items() if not name.startswith(("SPARK_", "SPARKD_"))}
        environ |= {"SPARK_HOME": str(self.home), "SPARK_CONF_DIR": str(self.directory), "SPARK_LOCAL_IP": PROXY_HOST}
        done = subprocess.run(command, env=environ, cwd=self.directory, capture_output=True, text=True, timeout=300, check=False)
        assert done.returncode == 0, done.stderr[-3000:] + self.driver_logs()
        return done.stdout + done.stderr

    def spark_submit(self, master: str, *arguments: str) -> str:
        """Run spark-submit and return its output."""
        return self.run(str(self.home / "bin/spark-submit"), "--master", master, "--conf", "spark.test.overridden=flag", *arguments)

    def sparkd_submit(self, *arguments: str) -> str:
        """Run `sparkd submit --wait` and return its output."""
        masters = ",".join(f"{host}:{port}" for host, port in self.cluster.rest)
        flags = ("--wait", "--masters", masters, "--conf", "spark.test.overridden=flag")
        return self.run(sys.executable, "-m", "sparkd.cli", "submit", *flags, *arguments)

    def finished(self, output: str) -> tuple[int, int, bool]:
        """Wait for the driver that the output names, and return its cores, memory and supervision."""
        driver_id = re.findall(r"driver-\d{14}-\d+", output)[0]
        row = self.cluster.wait_driver(driver_id, "FINISHED", "FAILED", "ERROR", timeout_s=300)
        assert row["state"] == "FINISHED", self.driver_logs()
        return row["cores"], row["memory"], row["supervise"]

    def driver_logs(self) -> str:
        """Return the end of each driver's stderr."""
        return "".join(path.read_text()[-3000:] for path in self.cluster.work_dir("worker-1").glob("driver-*/stderr"))

    def report(self, name: str) -> dict[str, str]:
        """Return a driver's report in a comparable form."""
        report = json.loads((self.directory / name).read_text())
        report.setdefault("spark.ui.showConsoleProgress", "false")
        report["spark.master"] = ",".join(sorted(report["spark.master"].removeprefix("spark://").split(",")))
        return {key: re.sub("file:/+", "/", value) for key, value in report.items() if value and not PER_RUN.fullmatch(key)}


@pytest.fixture(scope="module")
def submitter(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Submitter]:
    home = pyspark_apps.spark_home(tmp_path_factory.mktemp("spark"))
    directory = tmp_path_factory.mktemp("submitter")
    (directory / "spark-defaults.conf").write_text(DEFAULTS)
    (directory / "spark-env.sh").write_text("SPARK_EXECUTOR_MEMORY=512m\nSPARK_DRIVER_MEMORY=700m\n")
    environ = {**os.environ, "SPARK_HOME": str(home)}
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(up, "HOST", MASTER_HOST)
        with LocalCluster(tmp_path_factory.mktemp("cluster"), masters=2, workers=1, recovery="filesystem", environ=environ) as cluster:
            yield Submitter(home, directory, cluster)


@contextmanager
def proxy(cluster: LocalCluster) -> Iterator[str]:
    """Run the proxy on the port number of the leader's REST server, as the documented recipe does, and yield its URL."""
    leader = cluster.wait_alive(workers=1)
    port = next(master.rest for master in cluster.ports.masters if master.name == leader)
    loop, stop, ready = asyncio.new_event_loop(), asyncio.Event(), asyncio.Event()
    work = serve(Proxy(cluster.rest, Token()), PROXY_HOST, port, ready, stop)
    thread = threading.Thread(target=loop.run_until_complete, args=(work,), daemon=True)
    thread.start()
    try:
        asyncio.run_coroutine_threadsafe(ready.wait(), loop).result(60)
        yield f"spark://{PROXY_HOST}:{port}"
    finally:
        loop.call_soon_threadsafe(stop.set)
        thread.join()
        loop.close()


def build_jar(home: Path, directory: Path) -> None:
    if not shutil.which("javac"):
        pytest.skip("no javac: install a JDK")
    (directory / "Report.java").write_text(JAVA)
    subprocess.run(["javac", "-nowarn", "-proc:none", "-cp", f"{home}/jars/*", "Report.java"], cwd=directory, check=True)
    with zipfile.ZipFile(directory / "report.jar", "w") as jar:
        jar.write(directory / "Report.class", "Report.class")
    (directory / "Report.class").unlink()


def test_jar_gets_the_same_settings_as_from_spark_submit_through_the_proxy(submitter: Submitter) -> None:
    directory = submitter.directory
    build_jar(submitter.home, directory)
    with proxy(submitter.cluster) as url:
        flags = ("--deploy-mode", "cluster", "--conf", "spark.master.rest.enabled=true", "--class", "Report")
        reference = submitter.finished(submitter.spark_submit(url, *flags, "report.jar", str(directory / "jar-spark")))
    assert set(submitter.report("jar-spark")["spark.master"].split(",")) == set(submitter.cluster.master_url[8:].split(","))

    output = submitter.sparkd_submit("--jar", "report.jar", "--class", "Report", "--", str(directory / "jar-sparkd"))
    assert submitter.finished(output) == reference == (2, 600, False)
    assert submitter.report("jar-sparkd") == submitter.report("jar-spark")
    assert submitter.report("jar-sparkd").items() >= EXPECTED.items()


def test_python_program_gets_the_same_settings_as_from_spark_submit(submitter: Submitter) -> None:
    directory = submitter.directory
    (directory / "report.py").write_text(PYTHON)
    with zipfile.ZipFile(directory / "modules.zip", "w") as modules:
        modules.writestr("helper.py", "RESULT = 14")
    flags = ("--conf", "spark.submit.pyFiles=modules.zip")
    # spark-submit runs Python programs on a standalone cluster in client mode only.
    submitter.spark_submit(submitter.cluster.master_url, *flags, "report.py", str(directory / "python-spark"))

    output = submitter.sparkd_submit(*flags, "--py", "report.py", "--", str(directory / "python-sparkd"))
    assert submitter.finished(output) == (2, 600, False)
    found, reference = submitter.report("python-sparkd"), submitter.report("python-spark")
    # The worker adds the redaction pattern, and moves the -D option to a private file.
    assert found.pop(REDACTION_KEY) == build_redaction_pattern({})
    key = "spark.driver.extraJavaOptions"
    found[key] = re.sub(r"@\S+/java\.options\S+", '-Dtest.option="two words"', found[key])
    assert found == reference
    assert submitter.report("python-sparkd").items() >= EXPECTED.items()
