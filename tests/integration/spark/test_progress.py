"""The progress of a real Spark job on a terminal, in a pipe and in its status, with a frozen driver and through a failover."""

from __future__ import annotations

import contextlib
import os
import re
import signal
import subprocess
import sys
from collections.abc import Iterator
from functools import partial
from pathlib import Path

import pytest
from cluster_helpers import standing_by
from spark_programs import MARGIN_S, home_of
from spark_runtimes import spark_environ
from support.polling import until
from support.terminals import open_terminal

from sparkd.up import LocalCluster

pytestmark = pytest.mark.interop

#: The first task fails once. Each later task waits for a file with its number.
PROGRAM = """\
import pathlib, sys, time
from pyspark import SparkContext, TaskContext

gates = pathlib.Path(sys.argv[1])

def task(number):
    assert number or TaskContext.get().attemptNumber()
    while number and not (gates / str(number)).exists():
        time.sleep(0.1)
    return number

context = SparkContext()
context.setLogLevel("WARN")
(gates / "pid").write_text(str(context._jvm.ProcessHandle.current().pid()))
print("result", sum(context.parallelize(range(4), 4).map(task).collect()))
context.stop()
"""


def command(cluster: LocalCluster, name: str, *options: str) -> list[str]:
    masters = ",".join(f"{host}:{port}" for host, port in cluster.rest)
    return [sys.executable, "-m", "sparkd.cli", name, f"--masters={masters}", *options]


@contextlib.contextmanager
def follow(cluster: LocalCluster, directory: Path, output: int) -> Iterator[subprocess.Popen[bytes]]:
    """Submit the job, or follow it if it exists."""
    sizes = ["--memory=512m", "--executor-memory=512m", "--total-executor-cores=1", "--conf=spark.executor.heartbeatInterval=3s"]
    argv = command(cluster, "submit", "--follow", "--request-id=job", f"--py={directory}/main.py", *sizes, "--", str(directory))
    with subprocess.Popen(argv, stdout=output, stderr=output, env=os.environ | {"TERM": "xterm"}) as process:
        try:
            yield process
        finally:
            process.kill()


@pytest.mark.parametrize("line", ["3.5", "4.3"])
def test_progress_continues_after_a_frozen_driver_and_a_failover(tmp_path: Path, line: str) -> None:
    (tmp_path / "main.py").write_text(PROGRAM)
    (tmp_path / "1").touch()  # Spark may start this task before it repeats the failed task.
    environ = spark_environ(home_of(line))
    log = tmp_path / "log"
    with (
        LocalCluster(tmp_path / "cluster", environ=environ, masters=2, workers=1, recovery="filesystem") as cluster,
        open_terminal() as terminal,
        log.open("wb") as log_file,
        follow(cluster, tmp_path, terminal.device) as on_terminal,
        follow(cluster, tmp_path, log_file.fileno()) as logged,
    ):

        def wait_for_line(pattern: str) -> None:
            until(lambda: re.match(pattern, terminal.screen()[-1]), MARGIN_S, lambda: "\n".join(terminal.screen()[-40:]))

        wait_for_line(r"stage 0: [12]/4 tasks \(1 failed\), 1 executor, collect at ")
        until(lambda: " progress: stage 0: " in log.read_text(), MARGIN_S)
        jvm = int((tmp_path / "pid").read_text())
        os.kill(jvm, signal.SIGSTOP)
        try:
            wait_for_line("1 executor, stages unknown: the driver is not responding")
        finally:
            os.kill(jvm, signal.SIGCONT)

        standing_by(cluster)
        cluster.kill(cluster.wait_alive(), restart=False)
        (tmp_path / "2").touch()
        wait_for_line(r"stage 0: 3/4 tasks \(1 failed\), 1 executor")
        (driver,) = cluster.client().drivers()
        status = partial(subprocess.check_output, command(cluster, "status", driver["id"]), text=True, timeout=MARGIN_S)
        until(lambda: re.search(r"\nprogress +stage 0: 3/4 tasks", status()), MARGIN_S, status)
        # The closing line needs a measurement, which the new leader receives only with a worker's report.
        until(lambda: re.search(r"\nexecutor_memory .*peak \d", status()), MARGIN_S, status)

        (tmp_path / "3").touch()
        until(lambda: terminal.screen() and on_terminal.poll() is not None, MARGIN_S)
        assert (on_terminal.returncode, logged.wait(MARGIN_S)) == (0, 0)
        screen = terminal.screen()
    assert "result 6" in screen
    assert not any("/4 tasks" in text for text in screen)
    assert "\x1b" not in log.read_text()
    assert re.search(r" took .* Peak memory: driver \d+ of 512 MiB, executor \d+ of 512 MiB", log.read_text())
