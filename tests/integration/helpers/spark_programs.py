"""Helpers for running real Spark in every tested minor version: spark-shell, an application jar and spark-submit."""

from __future__ import annotations

import contextlib
import os
import re
import shutil
import signal
import subprocess
import urllib.request
import uuid
import zipfile
from collections.abc import Callable, Collection, Iterator, Sequence
from pathlib import Path

import pytest
from cluster_helpers import leading
from interop_auth import LocalCluster
from pyspark_apps import environment, spark_home
from shell import PROMPT, Shell, ShellError
from spark_runtimes import jdk_program, spark_environ
from support.polling import until

#: Minor version -> the environment variable with its Spark home. The first entry is the default version.
VARIABLES = {"4.3": "SPARK_HOME", "3.5": "SPARK_HOME_3_5", "3.4": "SPARK_HOME_3_4"}
#: Fixture parameters. `make test` runs the default version, and `make interop` runs all versions.
LINES = ["4.3", *(pytest.param(line, marks=pytest.mark.interop) for line in ("3.5", "3.4"))]
#: Timeout in seconds. It allows for JVMs on a busy two-core machine.
MARGIN_S = 300.0


def home_of(line: str) -> Path:
    """Return a complete distribution of a minor version, from its environment variable or from scripts/spark-homes."""
    if not os.environ.get("JAVA_HOME") and not shutil.which("java"):
        pytest.skip("no java: install a JRE or set JAVA_HOME")
    given = os.environ.get(VARIABLES[line])
    if given:
        home = Path(given)
        if not list((home / "jars").glob(f"spark-core_*-{line}.*.jar")):
            pytest.skip(f"{VARIABLES[line]}={given} is not Spark {line}")
        return home
    cache = Path(os.environ.get("SPARK_HA_CACHE") or Path.home() / ".cache" / "spark-ha")
    found = sorted((cache / "homes").glob(f"spark-{line}.*"))
    if not found:
        pytest.skip(f"no Spark {line}: run scripts/spark-homes, or set {VARIABLES[line]}")
    return found[-1]


def python_home(line: str, directory: Path) -> Path:
    """Like home_of, but for the default version unpack only what PySpark without SQL needs, so that the download cache suffices."""
    return spark_home(directory) if line == next(iter(VARIABLES)) else home_of(line)


def two_line_cluster(directory: Path, homes: Sequence[Path], masters: int = 2, workers: int = 2, memory_mb: int = 2200) -> LocalCluster:
    """Return an unstarted cluster whose workers have all of these Spark homes."""
    more = {"spark.worker.timeout": "8", "spark.sparkd.worker.sparkHomes": ",".join(map(str, homes[1:]))}
    environ = spark_environ(*homes)
    return LocalCluster(
        directory,
        masters=masters,
        workers=workers,
        cores=max(2, len(homes)),
        memory_mb=memory_mb,
        recovery="filesystem",
        properties=more if homes[1:] else {"spark.worker.timeout": "8"},
        environ=environ,
    )


def kill_leader(cluster: LocalCluster) -> str:
    """Kill the leader, wait for a new leader, and return the old leader's name. The old leader restarts automatically."""
    before = leading(cluster).name
    cluster.kill(before)

    def another() -> bool:
        return any(status == "ALIVE" for name, status in cluster.statuses().items() if name != before)

    until(another, 30, lambda: str(cluster.statuses()))
    return before


# --- spark-shell ---------------------------------------------------------------------------------------------------------


class Session:
    """An interactive spark-shell. It defines one unique value, which proves later that the session was not restarted."""

    ANSWER = re.compile(rb"<said (\d+) ([0-9a-f-]{36}) (\d+) (\S+) \[([^\]\s]*)\]>")

    def __init__(self, home: Path, work_dir: Path, master: str, by_environment: bool) -> None:
        work_dir.mkdir(parents=True)
        self.log = work_dir / "log"
        environ = environment(home, work_dir / "conf")
        command = [str(home / "bin" / "spark-shell"), "--driver-memory", "512m", "--name", work_dir.name]
        settings = {"spark.ui.enabled": "false", "spark.driver.host": "127.0.0.1", "spark.executor.memory": "512m", "spark.cores.max": "2"}
        for key, value in settings.items():
            command += ["--conf", f"{key}={value}"]
        if by_environment:
            environ["MASTER"] = master
        else:
            command += ["--master", master]
        self._number = 0
        self.shell = Shell(command, environ, self.log)
        self.value = str(uuid.uuid4())

    def prompt(self) -> None:
        """Wait for the prompt, and define the session's value."""
        self.shell.read_until_match(PROMPT, MARGIN_S)
        self.shell.send_line(f'val session = "{self.value}"')
        self.shell.read_until_match(PROMPT, MARGIN_S)

    def ask(self, pause_ms: int = 0) -> tuple[str, set[str]]:
        """Run a job, and verify its result and the session's value. Return the application id and the executors."""
        self.begin(pause_ms)
        return self.answer()

    def begin(self, pause_ms: int = 0) -> None:
        """Enter a job with eight tasks that each take `pause_ms`."""
        self._number += 1
        job = f"sc.parallelize(1 to 1000, 8).mapPartitions(part => {{ Thread.sleep({pause_ms}); part.map(_.toLong) }}).sum().toLong"
        alive = 'sc.statusTracker.getExecutorInfos.map(e => e.host + ":" + e.port).toSet.toSeq.sorted.mkString(",")'
        self.shell.send_line(f'println(s"<said {self._number} ${{session}} ${{{job}}} ${{sc.applicationId}} [" + {alive} + "]>")')

    def answer(self) -> tuple[str, set[str]]:
        """Wait for the job that `begin` entered and verify its result. Return the application id and the executors."""
        try:
            found = self.shell.read_until_match(self.ANSWER, MARGIN_S)
        except ShellError as error:
            raise AssertionError(f"{error}\n{self.output()}") from error
        number, session, total, app, executors = (group.decode() for group in found.groups())
        assert (number, session, total) == (str(self._number), self.value, "500500"), self.output()
        return app, set(executors.split(","))

    def quit(self) -> int:
        """:quit; returns the exit code."""
        self.shell.send_line(":quit")
        with contextlib.suppress(ShellError):  # The read fails when the shell exits.
            self.shell.read_until_match(re.compile(rb"$never"), 60)
        return self.shell.process.wait(60)

    def output(self) -> str:
        """The end of its log."""
        return self.log.read_text(errors="replace")[-6000:]

    def kill(self) -> None:
        """Kill the shell's process group."""
        with contextlib.suppress(ProcessLookupError):
            os.killpg(self.shell.process.pid, signal.SIGKILL)
        self.shell.process.wait(10)


# --- a jar, and spark-submit in cluster mode -----------------------------------------------------------------------------


def application_jar(home: Path, directory: Path) -> Path:
    """Compile RunsInCluster against a Spark."""
    if not shutil.which("javac"):
        pytest.skip("no javac: install a JDK")
    classes = directory / "classes"
    classes.mkdir()
    source = Path(__file__).with_name("RunsInCluster.java")
    subprocess.run([jdk_program(home, "javac"), "-nowarn", "-cp", f"{home}/jars/*", "-d", str(classes), str(source)], check=True)
    jar = directory / "runs-in-cluster.jar"
    with zipfile.ZipFile(jar, "w") as file:
        for path in sorted(classes.rglob("*.class")):
            file.write(path, str(path.relative_to(classes)))
    return jar


class Submission:
    """A run of spark-submit --deploy-mode cluster for the jar, with additional `options`."""

    SETTINGS = (
        *("--driver-memory", "512m", "--conf", "spark.executor.memory=512m", "--conf", "spark.cores.max=1"),
        *("--conf", "spark.ui.enabled=false", "--class", "RunsInCluster"),
    )

    def __init__(self, home: Path, master: str, jar: Path, directory: Path, *options: str) -> None:
        self.home, self.master, self.directory = home, master, directory
        self.work_dir = directory / "desk"
        self.work_dir.mkdir(parents=True)
        self.log = directory / "submit.log"
        self.environ = environment(home, directory / "conf")
        command = [str(home / "bin" / "spark-submit"), "--master", master, "--deploy-mode", "cluster", *self.SETTINGS, *options]
        with self.log.open("wb") as log:
            self.process = subprocess.Popen(
                [*command, f"file:{jar}", str(self.work_dir)],
                env=self.environ,
                cwd=directory,
                stdout=log,
                stderr=subprocess.STDOUT,
                start_new_session=True,
            )

    def output(self) -> str:
        """Return spark-submit's output."""
        return self.log.read_text(errors="replace")

    def run(self, *command: str) -> str:
        """Run another program from this Spark's bin directory, and return its output."""
        program = [str(self.home / "bin" / command[0]), *command[1:]]
        # Only spark-submit reads spark-defaults.conf. Other programs take the authentication settings from system properties.
        lines = (self.directory / "conf" / "spark-defaults.conf").read_text().splitlines()
        options = [f"-D{line.replace(' ', '=', 1)}" for line in lines if line.startswith(("spark.authenticate", "spark.network.crypto."))]
        environ = {**self.environ, "JAVA_TOOL_OPTIONS": " ".join(options)} if options else self.environ
        done = subprocess.run(program, env=environ, cwd=self.directory, capture_output=True, text=True, timeout=MARGIN_S, check=False)
        return done.stdout + done.stderr

    def runs(self) -> dict[int, str]:
        """Return the output of each run of the driver, by PID."""
        return {int(path.name.removeprefix("pid-")): path.read_text() for path in self.work_dir.glob("pid-*")}

    def wait_run(self, known: Collection[int], more: Callable[[], str] | None = None) -> tuple[int, str]:
        """Wait for a run whose PID is not in `known`, and return its PID and output."""

        def fresh() -> list[tuple[int, str]]:
            return [item for item in self.runs().items() if item[0] not in known]

        return until(fresh, MARGIN_S, lambda: f"{more() if more else ''}\n{self.output()[-4000:]}")[0]

    def finish(self) -> None:
        """Let the driver exit normally."""
        (self.work_dir / "stop").touch()

    def kill(self) -> None:
        """Kill spark-submit if it is still running."""
        with contextlib.suppress(ProcessLookupError):
            os.killpg(self.process.pid, signal.SIGKILL)
        self.process.wait(10)


# --- the external shuffle service -----------------------------------------------------------------------------------------


@contextlib.contextmanager
def shuffle_service(home: Path, directory: Path, port: int, roots: str) -> Iterator[None]:
    """Run Spark's shuffle service as the unit spark-shuffle.service does.

    roots: SPARK_LOCAL_DIRS. The service rejects executors that use other directories (LocalDirValidator, in 3.5.9 and 4.3.0).
    """
    environ = environment(home, directory / "conf")
    environ |= {
        "SPARK_DAEMON_MEMORY": "256m",
        "SPARK_LOCAL_DIRS": roots,
        "SPARK_SHUFFLE_OPTS": f"-Dspark.shuffle.service.port={port} -Dspark.local.dir={directory}",
    }
    log = directory / "shuffle.log"
    command = [str(home / "bin" / "spark-class"), "org.apache.spark.deploy.ExternalShuffleService"]
    with log.open("wb") as file:
        process = subprocess.Popen(command, env=environ, cwd=directory, stdout=file, stderr=file, start_new_session=True)
    try:
        until(lambda: f"on port {port}" in log.read_text() or process.poll() is not None, MARGIN_S, log.read_text)
        assert process.poll() is None, log.read_text()
        yield
        assert process.poll() is None, log.read_text()
    finally:
        with contextlib.suppress(ProcessLookupError):
            os.killpg(process.pid, signal.SIGTERM)
        try:
            process.wait(20)
        except subprocess.TimeoutExpired:
            os.killpg(process.pid, signal.SIGKILL)
            process.wait(10)


def page(cluster: LocalCluster, path: str) -> str:
    url = f"http://127.0.0.1:{cluster.ports.workers[0].web}/{path}"
    with urllib.request.urlopen(url, timeout=10) as answer:
        return str(answer.read().decode())
