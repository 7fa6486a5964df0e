"""Run Airflow's real operators against a cluster through a leader kill: one task succeeds, one fails and one is cancelled.

The script installs Airflow into the download cache and needs no scheduler. It needs `sparkd`, `spark-submit` and `javac` on PATH, and
SPARK_HOME. The cluster needs 5 free cores and 3 GiB. For a deployed cluster, first source env.sh of a client bundle:

    python airflow_tasks.py --address 192.168.90.1 --kill-leader 'ssh $LEADER_HOST sudo systemctl kill -s KILL spark-master' jar follow

The jobs fetch their files from this script's HTTP server, and wait there until the failover is complete.
"""

from __future__ import annotations

import argparse
import contextlib
import fcntl
import json
import os
import secrets
import shlex
import socket
import subprocess
import sys
import sysconfig
import tempfile
import threading
import time
import zipfile
from collections.abc import Callable, Iterator
from functools import partial
from http.server import SimpleHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any

sys.path.insert(0, str(Path(__file__).resolve().parents[3] / "daemons"))

from sparkd.client.rest import Client, connect

AIRFLOW, PROVIDER = "3.3.2", "6.3.4"
SETUPS = ("jar", "client", "follow")
#: Outcome -> the expected state of the driver.
OUTCOMES = {"success": "FINISHED", "failure": "FAILED", "cancel": "KILLED"}
TIMEOUT_S = 600.0
CONF = {"spark.cores.max": "1", "spark.driver.memory": "512m", "spark.executor.memory": "512m", "spark.ui.enabled": "false"}

#: In cluster mode, only the successful job starts a SparkContext, because JVMs dominate the test's duration.
PROGRAM = """\
import os, pathlib, sys, urllib.request
import helper
from pyspark import SparkContext, SparkFiles

outcome, gate = sys.argv[1:]
context = SparkContext() if outcome == "success" or "SPARK_DRIVER_ID" not in os.environ else None
urllib.request.build_opener(urllib.request.ProxyHandler({})).open(gate).close()
if outcome != "success":
    sys.exit("the job fails on purpose")


def read(_):
    return helper.WORD, *(pathlib.Path(SparkFiles.get(name)).read_text() for name in ("file.txt", "unpacked/inner.txt"))


assert context.parallelize([0], 1).map(read).collect() == [("module", "file", "archive")]
context.stop()
if "SPARK_DRIVER_ID" in os.environ:  # With small log files, rotation deletes a part of this output before the task has read it.
    sys.stdout.write(("x" * 9999 + "\\n") * 1000)
"""


def airflow_python() -> Path:
    """Return the Python of Airflow's virtual environment, which is created on first use."""
    cache = Path(os.environ.get("SPARK_HA_CACHE") or Path.home() / ".cache" / "spark-ha")
    directory = cache / f"airflow-{AIRFLOW}-provider-{PROVIDER}-python-{sysconfig.get_python_version()}"
    directory.mkdir(parents=True, exist_ok=True)
    python = directory / "bin" / "python"
    marker = directory / "installed"
    # This script imports sparkd's client, which needs webencodings to read a token file.
    packages = [f"apache-airflow=={AIRFLOW}", f"apache-airflow-providers-apache-spark=={PROVIDER}", "webencodings"]
    with (directory / "lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not marker.exists() or marker.read_text().split() != packages:
            subprocess.run([sys.executable, "-m", "venv", directory], check=True)
            subprocess.run([python, "-m", "pip", "install", "--quiet", "--no-compile", *packages], check=True)
            marker.write_text(" ".join(packages))
    return python


def until(condition: Callable[[], object], what: str) -> None:
    """Wait until a condition holds, or exit."""
    end = time.monotonic() + TIMEOUT_S
    while not condition():
        if time.monotonic() > end:
            sys.exit(f"FAILED: timed out while waiting until {what}")
        time.sleep(0.3)


class Gate(SimpleHTTPRequestHandler):
    """Serves the jobs' files. A request for /gate/NAME is recorded in `arrived`, and gets its response when `opened[NAME]` is set."""

    arrived: set[str] = set()  # noqa: RUF012 - The server creates an instance for each request.
    opened: dict[str, threading.Event] = {}  # noqa: RUF012

    def do_GET(self) -> None:
        name = self.path.removeprefix("/gate/")
        if name not in self.opened:
            super().do_GET()
            return
        self.arrived.add(name)
        self.opened[name].wait()
        with contextlib.suppress(ConnectionError):  # A cancelled job has closed the connection.
            self.send_response(200)
            self.end_headers()


def write_files(directory: Path, with_jar: bool) -> None:
    """Write the jobs and their dependencies."""
    (directory / "job.py").write_text(PROGRAM)
    (directory / "file.txt").write_text("file")
    for archive, name, text in (("modules.zip", "helper.py", "WORD = 'module'"), ("archive.zip", "inner.txt", "archive")):
        with zipfile.ZipFile(directory / archive, "w") as file:
            file.writestr(name, text)
    if with_jar:
        options = ["-nowarn", "-proc:none", "--release", "17", "-cp", f"{os.environ['SPARK_HOME']}/jars/*"]
        subprocess.run(["javac", *options, "-d", directory, Path(__file__).with_name("AirflowJob.java")], check=True)
        with zipfile.ZipFile(directory / "job.jar", "w") as jar:
            jar.write(directory / "AirflowJob.class", "AirflowJob.class")


def make_operator(setup: str, name: str, arguments: list[str], url: str, address: str) -> Any:
    """Return the operator of a setup, as docs/airflow.md describes it."""
    from airflow.providers.apache.spark.operators.spark_submit import SparkSubmitOperator
    from airflow.providers.standard.operators.bash import BashOperator

    files = {"py_files": f"{url}/modules.zip", "files": f"{url}/file.txt", "archives": f"{url}/archive.zip#unpacked"}
    if setup == "follow":
        options = [f"--{key.replace('_', '-')}={value}" for key, value in files.items()]
        options += [f"--conf={key}={value}" for key, value in CONF.items()]
        command = ["sparkd", "submit", "--follow", "--name", name, "--py", f"{url}/job.py", *options, "--", *arguments]
        return BashOperator(task_id=name, bash_command=f"{shlex.join(command)} || test $? = 122")
    operator = partial(SparkSubmitOperator, task_id=name, name=name, application_args=arguments, conn_id=f"spark_{setup}")
    if setup == "jar":
        return operator(application=f"{url}/job.jar", java_class="AirflowJob", conf={**CONF, "spark.master.rest.enabled": "true"})
    return operator(application=f"{url}/job.py", conf={**CONF, "spark.driver.host": address}, **files)


class Task(threading.Thread):
    """An operator that runs in a thread. `error` is the exception with which the task failed."""

    def __init__(self, name: str, operator: Any) -> None:
        super().__init__(name=name, daemon=True)
        self.operator = operator
        self.error: Exception | None = None

    def run(self) -> None:
        try:
            self.operator.execute({})
        except Exception as error:
            self.error = error


def run_setup(setup: str, client: Client, url: str, args: argparse.Namespace) -> bool:
    """Run the three tasks of a setup through one leader kill, print the results, and return whether all are correct."""
    tasks = {}
    for outcome in OUTCOMES:
        name = f"airflow-{setup}-{outcome}-{secrets.token_hex(3)}"
        Gate.opened[name] = threading.Event()
        tasks[outcome] = Task(name, make_operator(setup, name, [outcome, f"{url}/gate/{name}"], url, args.address))
        tasks[outcome].start()

    def states(task: Task) -> list[str]:
        rows = client.applications() if setup == "client" else client.drivers()
        return [row["state"] for row in rows if row["name"] == task.name]

    def started(task: Task) -> bool:
        if not task.is_alive():
            sys.exit(f"FAILED: {task.name} ended before the leader kill: {task.error!r}")
        return task.name in Gate.arrived

    until(lambda: all([started(task) for task in tasks.values()]), "all jobs have started")  # noqa: C419 - Check every task.
    client.workers()  # Only the leader responds to this request, and the client sends the next request to the same master.
    before = client.call("GET", "/leader")
    subprocess.run(["sh", "-c", args.kill_leader], env={**os.environ, "LEADER_HOST": before["leader"]["host"]}, check=True)
    tasks["cancel"].operator.on_kill()  # There is probably no leader yet.
    until(lambda: set(states(tasks["cancel"])) <= {"KILLED", "FINISHED", "FAILED"}, "the cancelled job has terminated")
    until(lambda: client.call("GET", "/leader")["epoch"] not in (None, before["epoch"]), "a new leader is elected")
    for task in tasks.values():
        Gate.opened[task.name].set()
    until(lambda: not any(task.is_alive() for task in tasks.values()), "all tasks have ended")
    correct = True
    for outcome, task in tasks.items():
        until(lambda task=task: set(states(task)) <= {*OUTCOMES.values(), "ERROR"}, f"{task.name} has terminated")  # type: ignore[misc]
        # Spark reports a client-mode application as FINISHED, whatever the exit code of its program is.
        found, expected = states(task), ["FINISHED" if setup == "client" else OUTCOMES[outcome]]
        ok = found == expected and (task.error is None) == (outcome == "success")
        correct &= ok
        print(f"{'OK' if ok else 'FAILED'}: {setup} {outcome}: cluster state {found}, task error {str(task.error)[:200]!r}", flush=True)
    return correct


@contextlib.contextmanager
def proxy(port: int) -> Iterator[None]:
    """Run `sparkd proxy` in a block."""

    def listening() -> bool:
        if process.poll() is not None:
            sys.exit(f"FAILED: sparkd proxy cannot use the port {port}; pass --proxy-port or --running-proxy")
        with socket.socket() as probe:
            return probe.connect_ex(("127.0.0.1", port)) == 0

    with subprocess.Popen(["sparkd", "proxy", "--listen", f"127.0.0.1:{port}"]) as process:
        try:
            until(listening, "the proxy is listening")
            yield
        finally:
            process.terminate()


def main() -> int:
    """Run the chosen setups and return the exit code."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("setups", nargs="+", choices=SETUPS)
    parser.add_argument("--kill-leader", required=True, metavar="COMMAND", help="shell command that kills the leader on $LEADER_HOST")
    parser.add_argument("--address", default="127.0.0.1", help="address at which the cluster's hosts reach this machine")
    parser.add_argument("--proxy-port", type=int, default=6066)
    parser.add_argument("--running-proxy", action="store_true", help="use a proxy that is already running")
    args = parser.parse_args()
    python = airflow_python()
    if Path(sys.prefix) != python.parents[1]:
        os.execv(python, [str(python), __file__, *sys.argv[1:]])  # noqa: S606
    client = connect("", os.environ)
    masters = ",".join(f"{row['host']}:{row['port']}" for row in client.call("GET", "/leader")["masters"])
    connections = {
        "JAR": {"host": "spark://127.0.0.1", "port": args.proxy_port, "extra": {"deploy-mode": "cluster", "rest-port": args.proxy_port}},
        "CLIENT": {"host": f"spark://{masters}", "extra": {"deploy-mode": "client"}},
    }
    with contextlib.ExitStack() as stack:
        home = Path(stack.enter_context(tempfile.TemporaryDirectory()))
        os.environ["AIRFLOW_HOME"] = str(home)
        os.environ |= {f"AIRFLOW_CONN_SPARK_{name}": json.dumps({"conn_type": "spark", **one}) for name, one in connections.items()}
        (home / "files").mkdir()
        write_files(home / "files", "jar" in args.setups)
        if "jar" in args.setups and not args.running_proxy:
            stack.enter_context(proxy(args.proxy_port))
        server = stack.enter_context(ThreadingHTTPServer((args.address, 0), partial(Gate, directory=str(home / "files"))))
        threading.Thread(target=server.serve_forever, daemon=True).start()
        results = [run_setup(setup, client, f"http://{args.address}:{server.server_port}", args) for setup in args.setups]
    return 0 if all(results) else 1


if __name__ == "__main__":
    sys.exit(main())
