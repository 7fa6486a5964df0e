"""Runs Apache's Master and Worker as JVMs on loopback, for comparison and interoperability tests."""

from __future__ import annotations

import os
import re
import signal
import subprocess
import time
from pathlib import Path
from types import TracebackType

import interop_auth
from spark_runtimes import runtime_variables
from support import deployed_worker

START_S = 90.0  # a JVM on a loaded host of two cores


class ApacheMaster:
    """A Master. With a `recovery` directory it uses FILESYSTEM recovery, otherwise none. `properties` are its Spark properties."""

    def __init__(self, home: Path, directory: Path, *, recovery: Path | None = None, properties: dict[str, str] | None = None) -> None:
        self.home, self.log = home, directory / "master.log"
        self.url = ""
        self._port = "0"
        directory.mkdir(parents=True, exist_ok=True)
        more = dict(properties or {})
        if recovery is not None:
            more |= {"spark.deploy.recoveryMode": "FILESYSTEM", "spark.deploy.recoveryDirectory": str(recovery)}
        env = {name: value for name, value in os.environ.items() if not name.startswith("SPARK_")}
        env |= runtime_variables(home)
        self._environment = env | {
            "SPARK_HOME": str(home),
            "SPARK_LOCAL_IP": "127.0.0.1",
            "SPARK_CONF_DIR": str(directory),
            "SPARK_DAEMON_MEMORY": "512m",
            "SPARK_DAEMON_JAVA_OPTS": " ".join(f"-D{key}={value}" for key, value in more.items()),
        }
        self._process: subprocess.Popen[bytes] | None = None

    def start(self) -> ApacheMaster:
        """Start the Master on its previous port or a free one, and wait until it is ALIVE or RECOVERING."""
        command = [str(self.home / "bin" / "spark-class"), "org.apache.spark.deploy.master.Master"]
        command += ["--host", "127.0.0.1", "--port", self._port, "--webui-port", "0"]
        with self.log.open("wb") as log:
            self._process = subprocess.Popen(command, env=self._environment, stdout=log, stderr=subprocess.STDOUT, start_new_session=True)
        self.wait_for("New state: ")
        found = re.search(r"Starting Spark master at (spark://\S+)", self.text())
        assert found, self.text()[-4000:]
        self.url, self._port = found[1], found[1].rpartition(":")[2]
        return self

    def wait_for(self, text: str) -> None:
        """Wait until the log contains `text`."""
        end = time.monotonic() + START_S
        while text not in self.text():
            assert self._process is not None and self._process.poll() is None, self.text()[-4000:]
            assert time.monotonic() < end, self.text()[-4000:]
            time.sleep(0.1)

    def text(self) -> str:
        """Return its log."""
        return self.log.read_text(errors="replace")

    def kill(self, number: signal.Signals = signal.SIGKILL) -> None:
        """Send the signal and wait for the process to exit."""
        if self._process is not None:
            self._process.send_signal(number)
            self._process.wait(30)
            self._process = None

    def __enter__(self) -> ApacheMaster:
        """Start the Master. It is killed with SIGKILL on exit."""
        try:
            return self.start()
        except BaseException:
            self.kill()
            raise

    def __exit__(self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None) -> None:
        self.kill()


class ApacheWorker:
    """A Worker of two cores, a JVM on loopback. masters: spark://host:port,host:port."""

    def __init__(self, home: Path, directory: Path, masters: str, *, cores: int = 2, memory: str = "1100m") -> None:
        self.directory, self.log = directory, directory / "worker.log"
        directory.mkdir(parents=True)
        (directory / "spark-defaults.conf").write_text(interop_auth.defaults(home))
        env = {name: value for name, value in os.environ.items() if not name.startswith("SPARK_")} | {
            "SPARK_HOME": str(home),
            "SPARK_LOCAL_IP": "127.0.0.1",
            "SPARK_CONF_DIR": str(directory),
            "SPARK_DAEMON_MEMORY": "256m",
        }
        env |= runtime_variables(home)
        deployed_worker.configure(directory, env)
        command = [str(home / "bin" / "spark-class"), "org.apache.spark.deploy.worker.Worker", "--host", "127.0.0.1", "--webui-port", "0"]
        command += ["--cores", str(cores), "--memory", memory, "--work-dir", str(directory / "work"), masters]
        with self.log.open("wb") as log:
            self.process = subprocess.Popen(command, env=env, stdout=log, stderr=subprocess.STDOUT, start_new_session=True)

    def text(self) -> str:
        """Return its log."""
        return self.log.read_text(errors="replace")

    def end(self, number: signal.Signals = signal.SIGTERM) -> None:
        """Stop the Worker and its processes."""
        if self.process.poll() is None:
            self.process.send_signal(number)
            try:
                self.process.wait(30)
            except subprocess.TimeoutExpired:
                self.process.kill()
                self.process.wait(30)
