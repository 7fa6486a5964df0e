"""A complete cluster on loopback for trials, tests and benchmarks. ZooKeeper, masters and workers are real processes and need no root.

    with LocalCluster(tmp_path, masters=2, workers=2, zookeeper=3) as cluster:   # Waits for all masters and workers.
        driver = cluster.submit("sleep", "60", supervise=True)
        cluster.kill(cluster.leader())      # The master is killed, fenced and restarted, as under systemd.
        cluster.wait_alive()

All of the cluster's processes, including drivers, stop with it, even if this process is killed (see
localcluster.process.start_cleanup_guard).
"""

from __future__ import annotations

import contextlib
import json
import os
import secrets
import signal
import subprocess
import sys
import threading
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from pathlib import Path
from types import TracebackType
from typing import Any

from .client.connections import TlsConnections
from .client.rest import Address, Answer, Client, ClientError, Token, new_request_id, request
from .coordination import files
from .localcluster import process as up_child
from .localcluster import zookeeper as up_zookeeper
from .localcluster.process import Child
from .localcluster.spec import HOST, Master, Ports, Recovery, Shape, UpError, Worker, free_ports, is_free
from .util.tls import client_context

START_TIMEOUT_S = 60.0
NODE = "/spark"
#: Starting the cluster fails if one process crashes more than this many times in a row, each time within seconds of being started.
HOPELESS = 4


class LocalCluster:
    """A local cluster of processes named zookeeper-N, master-N and worker-N. The callback `told` receives progress messages."""

    def __init__(
        self,
        directory: Path,
        shape: Shape | None = None,
        *,
        ports: Ports | None = None,
        told: Callable[[str], None] | None = None,
        environ: Mapping[str, str] | None = None,
        **parts: Any,
    ) -> None:
        self.shape = shape or Shape(**parts)
        self.shape.check()
        self.directory = directory.absolute()
        self.ports = ports or Ports(self.shape)
        self.mark = f"{self.directory}:{secrets.token_hex(4)}"
        self.children: dict[str, Child] = {}
        # The output of each run of the fence command, which deletes a dead master's election node in ZooKeeper.
        self.fences: list[str] = []
        self._report = told or (lambda _: None)
        self._environ = self._build_child_environment(os.environ if environ is None else environ)
        self._guard: subprocess.Popen[bytes] | None = None
        self._lock = files.Lock(self.directory / "lock")
        self._token = Token()
        self._https = TlsConnections(client_context(self.shape.web_tls.ca_file)) if self.shape.web_tls else None
        self._writing = threading.Lock()

    def _build_child_environment(self, environ: Mapping[str, str]) -> dict[str, str]:
        """Return the children's environment. SPARK_* and SPARKD_* settings are removed, except SPARK_HOME, which drivers need."""
        kept = {name: value for name, value in environ.items() if not name.startswith(("SPARK_", "SPARKD_")) or name == "SPARK_HOME"}
        return {**kept, up_child.MARK: self.mark, "PYTHONUNBUFFERED": "1"}

    # --- files -----------------------------------------------------------------------------------------------------

    @property
    def master_url(self) -> str:
        """The spark:// URL that workers and applications connect to."""
        return "spark://" + ",".join(f"{HOST}:{master.port}" for master in self.ports.masters)

    @property
    def rest(self) -> list[Address]:
        """REST addresses of the masters."""
        return [(HOST, master.rest) for master in self.ports.masters]

    @property
    def zookeeper(self) -> str:
        """The ZooKeeper connect string, or "" if the cluster does not use ZooKeeper."""
        return ",".join(f"{HOST}:{client}" for client, _, _ in self.ports.zookeeper)

    @property
    def secret_file(self) -> Path:
        """The file that contains the cluster secret."""
        return self.directory / "secret"

    @property
    def zookeeper_secret_file(self) -> Path:
        """The file that contains the secret for the ZooKeeper ACLs."""
        return self.directory / "zookeeper-secret"

    @property
    def token_key_file(self) -> Path:
        """The file that contains the JWS key for REST tokens. It is used if `tokens` is enabled."""
        return self.directory / "token-key"

    def _prepare_directory(self) -> None:
        self.directory.mkdir(parents=True, exist_ok=True)
        self._lock_directory()
        given = os.environ.get("SPARKD_SECRET", "")
        for path, text in ((self.secret_file, given), (self.zookeeper_secret_file, ""), (self.token_key_file, "")):
            if text or not path.exists():
                _write_private_file(path, text or secrets.token_urlsafe(48))
        if self.shape.tokens:
            self._token = Token.read(self.token_key_file)

    def _lock_directory(self) -> None:
        """Lock the directory, because two clusters would overwrite each other's files. Raises UpError."""
        if self._lock.try_acquire_lock():
            return
        by = ""
        with contextlib.suppress(OSError, ValueError, KeyError, TypeError):
            by = f" (process {int(json.loads((self.directory / 'cluster.json').read_text())['pid'])})"
        raise UpError(f"{self.directory} is in use by another cluster{by}: stop that cluster, or choose another directory with --dir")

    def _format_spark_defaults(self, own: Mapping[str, str]) -> str:
        values = {
            "spark.master": self.master_url,
            "spark.sparkd.secretFile": str(self.secret_file),
            "spark.deploy.recoveryMode": self.shape.recovery.upper(),
            **own,
        }
        if self.shape.recovery == "zookeeper":
            values |= {
                "spark.deploy.zookeeper.url": self.zookeeper,
                "spark.deploy.zookeeper.dir": NODE,
                "spark.sparkd.zookeeper.secretFile": str(self.zookeeper_secret_file),
            }
            if tls := self.shape.zookeeper_tls:
                values |= {
                    "spark.sparkd.zookeeper.tls.enabled": "true",
                    "spark.sparkd.zookeeper.tls.caFile": str(tls.ca_file),
                    "spark.sparkd.zookeeper.tls.keyFile": str(tls.key_file),
                }
        elif self.shape.recovery == "filesystem":
            values["spark.deploy.recoveryDirectory"] = str(self.directory / "recovery")
        if self.shape.tokens:
            values["spark.org.apache.spark.ui.JWSFilter.param.secretKey"] = self.token_key_file.read_text().strip()
            values["spark.master.rest.filters"] = "org.apache.spark.ui.JWSFilter"
        if tls := self.shape.web_tls:
            values |= {"spark.sparkd.web.tls.caFile": str(tls.ca_file or ""), "spark.sparkd.web.tls.keyFile": str(tls.key_file or "")}
        values |= self.shape.properties
        return "".join(f"{key} {_escape_property_value(value)}\n" for key, value in values.items())

    def _write_daemon_config(self, name: str, own: Mapping[str, str]) -> dict[str, str]:
        """Write a daemon's configuration directory, and return the daemon's environment."""
        conf = self.directory / name / "conf"
        conf.mkdir(parents=True, exist_ok=True)
        _write_private_file(conf / "spark-defaults.conf", self._format_spark_defaults(own))
        return {**self._environ, "SPARK_CONF_DIR": str(conf)}

    def latch_record(self, name: str) -> Path:
        """Return the path of the file in which a master records its ZooKeeper election node (latch)."""
        return self.directory / name / "latch.json"

    def work_dir(self, name: str) -> Path:
        """Return a worker's SPARK_WORKER_DIR."""
        return self.directory / name / "work"

    def write_description(self) -> None:
        """Write cluster.json, which describes the cluster for external programs."""
        # The lock is needed because the monitor threads of all child processes call this method.
        with self._writing:
            description = json.dumps(self.describe(), indent=1).encode() + b"\n"
            files.replace_atomically(self.directory / "cluster.json", description, durable=False, mode=0o666)

    def describe(self) -> dict[str, Any]:
        """Return PIDs, ports, URLs and files."""

        def describe_process(name: str) -> dict[str, Any]:
            child = self.children.get(name)
            return {
                "name": name,
                "pid": (child.pid or None) if child else None,  # Never 0, because `kill 0` signals the caller's process group.
                "starts": child.starts if child else 0,
                "log": str(child.log) if child else "",
            }

        scheme = "https" if self._https else "http"
        return {
            "directory": str(self.directory),
            "pid": os.getpid(),
            "master_url": self.master_url,
            "rest": [f"{host}:{port}" for host, port in self.rest],
            "recovery": self.shape.recovery,
            "zookeeper_connect": self.zookeeper,
            "zookeeper_dir": NODE if self.zookeeper else "",
            "secret_file": str(self.secret_file),
            "zookeeper_secret_file": str(self.zookeeper_secret_file) if self.zookeeper else "",
            "token_key_file": str(self.token_key_file) if self.shape.tokens else "",
            "ca_file": str(self.shape.web_tls.ca_file or "") if self.shape.web_tls else "",
            "masters": [
                {
                    **describe_process(master.name),
                    "host": HOST,
                    "port": master.port,
                    "url": f"spark://{HOST}:{master.port}",
                    "web_ui": f"{scheme}://{HOST}:{master.web}",
                    "rest": f"{scheme}://{HOST}:{master.rest}",
                    "latch_record": str(self.latch_record(master.name)),
                }
                for master in self.ports.masters
            ],
            "workers": [
                {
                    **describe_process(worker.name),
                    "host": HOST,
                    "port": worker.port,
                    "web_ui": f"{scheme}://{HOST}:{worker.web}",
                    "work_dir": str(self.work_dir(worker.name)),
                }
                for worker in self.ports.workers
            ],
            "zookeeper": [
                {**describe_process(f"zookeeper-{n}"), "endpoint": f"{HOST}:{client}"}
                for n, (client, _, _) in enumerate(self.ports.zookeeper, 1)
            ],
        }

    # --- processes -------------------------------------------------------------------------------------------------

    def _configure_child_processes(self) -> None:
        if self.shape.recovery == "zookeeper":
            java = up_zookeeper.find_java(self._environ)
            jars = up_zookeeper.find_class_path(self._environ, self.directory / "zookeeper")
            servers = [up_zookeeper.Server(n, *ports, self.directory / f"zookeeper-{n}") for n, ports in enumerate(self.ports.zookeeper, 1)]
            up_zookeeper.write_server_configs(servers, tls=self.shape.zookeeper_tls)
            for server in servers:
                self._add_child(
                    f"zookeeper-{server.number}", up_zookeeper.build_server_command(java, server, jars), server.directory, self._environ
                )
        program = [sys.executable, "-m", "sparkd.cli"]
        for master in self.ports.masters:
            environ = self._write_daemon_config(
                master.name,
                {
                    "spark.master.rest.port": str(master.rest),
                    "spark.sparkd.stateDir": str(self.directory / master.name),
                    "spark.sparkd.latchRecord": str(self.latch_record(master.name)),
                },
            )
            flags = ["master", "-h", HOST, "-p", str(master.port), "--webui-port", str(master.web)]
            self._add_child(master.name, [*program, *flags], self.directory / master.name, environ, fenced=True)
        for worker in self.ports.workers:
            environ = self._write_daemon_config(worker.name, {"spark.worker.driverTerminateTimeout": "3s"})
            flags = ["worker", "-h", HOST, "-p", str(worker.port), "--webui-port", str(worker.web), "-d", str(self.work_dir(worker.name))]
            flags += ["-c", str(self.shape.cores), "-m", f"{self.shape.memory_mb}m", self.master_url]
            self._add_child(worker.name, [*program, *flags], self.directory / worker.name, environ)

    def _add_child(self, name: str, command: Sequence[str], directory: Path, environ: Mapping[str, str], fenced: bool = False) -> None:
        def on_child_exit(child: Child, _: int) -> None:
            if fenced:
                self._fence_dead_master(child)
            self.write_description()

        self.children[name] = Child(name, command, directory, environ, self._report, on_child_exit, lambda _: self.write_description())

    def _fence_dead_master(self, child: Child) -> None:
        """Delete a dead master's ZooKeeper election node, so that a standby takes over immediately.

        In a real deployment, the systemd unit's ExecStopPost command does this.
        """
        if self.shape.recovery != "zookeeper":
            return
        command = [
            sys.executable,
            "-m",
            "sparkd.fence",
            str(self.latch_record(child.name)),
            "--secret-file",
            str(self.zookeeper_secret_file),
        ]
        try:
            done = subprocess.run(command, env=self._environ, capture_output=True, text=True, timeout=10, check=False)
        except subprocess.TimeoutExpired:
            self.fences.append("timed out")
            return
        self.fences.append((done.stdout or done.stderr).strip())

    def start(self, timeout_s: float = START_TIMEOUT_S) -> None:
        """Start all stopped processes, and wait until a leader is ALIVE, all workers have registered and all standbys can take over.

        Raises UpError, or MissingDependency if Java or ZooKeeper is not installed.
        """
        end = time.monotonic() + timeout_s
        self._prepare_directory()
        if not self.children:
            self._configure_child_processes()
        self._guard = self._guard or up_child.start_cleanup_guard(self.mark)
        for child in self.children.values():
            child.start()
        if self.shape.recovery == "zookeeper":
            self._report(f"waiting for ZooKeeper ({self.zookeeper})")
            self.wait_quorum(end - time.monotonic())
        self._report("waiting for a leader and the workers")
        self.wait_alive(end - time.monotonic())
        self.wait_standbys(end - time.monotonic())

    def child(self, name: str) -> Child:
        """Return a process by name. Raises KeyError."""
        return self.children[name]

    def kill(self, name: str, restart: bool = True) -> None:
        """Send SIGKILL to a process, which is restarted unless `restart` is false.

        A killed master's ZooKeeper election node is deleted, so that a standby takes over immediately.
        """
        self.children[name].kill(restart)

    def stop(self, name: str = "", timeout_s: float = 15.0) -> None:
        """Send SIGTERM to the named process and wait for it. Without a name, stop the whole cluster: workers, masters, ZooKeeper."""
        if name:
            self.children[name].stop(timeout_s)
            return
        for kind in ("worker", "master", "zookeeper"):
            group = [child for key, child in self.children.items() if key.startswith(kind)]
            for child in group:
                child.terminate()
            end = time.monotonic() + (6.0 if kind == "worker" else 3.0)
            for child in group:
                if not child.wait(end - time.monotonic()):
                    child.kill(restart=False)
        self.end_now()

    def end_now(self) -> None:
        """Send SIGKILL to all remaining processes of the cluster, and release its directory."""
        for child in self.children.values():
            child.kill(restart=False) if child.running else child.terminate()
        up_child.kill_cluster_processes(self.mark)
        if self._https:
            self._https.close()
        if self._guard is not None and self._guard.stdin is not None:
            with contextlib.suppress(OSError):
                self._guard.stdin.close()
            self._guard.wait(10)
            self._guard = None
        if self._lock.handle >= 0:  # Write the file only if this cluster holds the directory's lock. Another cluster may be using it.
            self.write_description()
            self._lock.release_lock()

    def start_one(self, name: str) -> None:
        """Restart a stopped process without waiting for it to become ready."""
        self.children[name].start()

    def pause(self, name: str) -> None:
        """Suspend a process with SIGSTOP. Its connections stay open, but it stops responding."""
        self.children[name].pause()

    def resume(self, name: str) -> None:
        """Resume a suspended process with SIGCONT."""
        self.children[name].send_signal(signal.SIGCONT)

    def __enter__(self) -> LocalCluster:
        """Start the cluster."""
        try:
            self.start()
        except BaseException:
            self.end_now()
            raise
        return self

    def __exit__(self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None) -> None:
        """Stop the cluster."""
        self.stop()

    # --- queries ---------------------------------------------------------------------------------------------------

    def client(self, patience_s: float = 30.0) -> Client:
        """Return a REST client for all masters that retries for up to `patience_s` seconds."""
        return Client(self.rest, self._token, patience_s, tls=self._https.context if self._https else None)

    def submit(
        self, *argv: str, request_id: str = "", cores: int = 1, memory_mb: int = 64, patience_s: float = 30.0, **more: object
    ) -> str:
        """Submit a command and return its driver id. `more` holds further DriverDescription fields, such as supervise."""
        described = {"kind": "command", "name": Path(argv[0]).name, "argv": list(argv), "cores": cores, "memory_mb": memory_mb, **more}
        return self.client(patience_s).submit(described, request_id or new_request_id())

    def wait_driver(self, driver_id: str, *states: str, timeout_s: float = 30.0) -> dict[str, Any]:
        """Wait until a driver is in one of `states`, and return its REST representation. Raises UpError on timeout."""
        end = time.monotonic() + timeout_s
        row: dict[str, Any] = {}
        client = self.client(5.0)
        while time.monotonic() < end:
            with contextlib.suppress(ClientError):
                row = client.driver(driver_id)
                if row.get("state") in states:
                    return row
            time.sleep(0.05)
        raise UpError(f"{driver_id} is {row.get('state', 'unknown')} after {timeout_s:g} s, not {' or '.join(states)}: {row}")

    def statuses(self, timeout_s: float = 1.0) -> dict[str, str]:
        """Return the status that each master reports: ALIVE, STANDBY or RECOVERING, or "down" if it does not respond."""
        return {master.name: self.status(master, timeout_s) for master in self.ports.masters}

    def status(self, master: Master, timeout_s: float = 1.0) -> str:
        """Return the status that one master reports, or "down" if it does not respond."""
        answer = self.ask(master, "/sparkd/v1/leader", timeout_s)
        return str(answer.body.get("status", "down")) if answer and isinstance(answer.body, dict) else "down"

    def ask(self, master: Master, path: str, timeout_s: float = 1.0) -> Answer | None:
        """Send a GET request to a master's REST port. Return None if the master does not respond."""
        return self._http_get(master.rest, path, timeout_s)

    def _http_get(self, port: int, path: str, timeout_s: float) -> Answer | None:
        import http.client

        try:
            return request((HOST, port), "GET", path, headers=self._token.header(), timeout_s=timeout_s, tls=self._https)
        except (OSError, http.client.HTTPException, ValueError):
            return None

    def leader(self) -> str:
        """Return the name of the master that reports ALIVE. Raises UpError if there is no leader."""
        found = [name for name, status in self.statuses().items() if status == "ALIVE"]
        if not found:
            raise UpError(f"no leader: {self.statuses()}")
        return found[0]

    def standbys(self) -> list[str]:
        """Return the names of the standbys that can take over. A master already reports STANDBY before it has joined the election."""
        answers = {master.name: self._http_get(master.web, "/readyz", 1.0) for master in self.ports.masters}
        return [name for name, answer in answers.items() if answer and answer.status == 200 and answer.body["status"] == "STANDBY"]

    def wait_standbys(self, timeout_s: float = 30.0) -> list[str]:
        """Wait until all masters except the leader can take over, and return their names. Raises UpError."""
        wanted, ready = self.shape.masters - 1, []
        for _ in self._poll_until_timeout(timeout_s):
            if len(ready := self.standbys()) == wanted:
                return ready
        raise UpError(f"{len(ready)} of {wanted} standbys can take over after {timeout_s:.0f} s; see the logs in {self.directory}")

    def _poll_until_timeout(self, timeout_s: float, every_s: float = 0.05) -> Iterator[None]:
        end = time.monotonic() + timeout_s
        while True:
            yield
            if time.monotonic() > end:
                return
            time.sleep(every_s)

    def wait_alive(self, timeout_s: float = 30.0, workers: int | None = None) -> str:
        """Wait for exactly one ALIVE master with `workers` ALIVE workers (default: all), and return its name. Raises UpError."""
        wanted = self.shape.workers if workers is None else workers
        alive, states = [], {}
        for _ in self._poll_until_timeout(timeout_s):
            refused = next((child for child in self.children.values() if child.refused), None)
            if refused:
                raise UpError(f"{refused.name} failed to start: {refused.read_log_tail(1)}")
            dying = next((child for child in self.children.values() if child.short_lives > HOPELESS), None)
            if dying:
                raise UpError(f"{dying.name} keeps exiting after it starts (see {dying.log}): {dying.read_log_tail(1)}")
            states = self.statuses()
            alive = [name for name, status in states.items() if status == "ALIVE"]
            if len(alive) == 1 and self._count_alive_workers(alive[0]) >= wanted:
                return alive[0]
        last = "\n".join(
            f"--- {name}: {child.log}\n{child.read_log_tail()}" for name, child in self.children.items() if not name.startswith("zoo")
        )
        raise UpError(f"no leader with {wanted} workers after {timeout_s:.0f} s: {states}\n{last}")

    def _count_alive_workers(self, name: str) -> int:
        master = next(one for one in self.ports.masters if one.name == name)
        answer = self.ask(master, "/sparkd/v1/workers")
        rows = answer.body.get("workers", []) if answer and isinstance(answer.body, dict) else []
        return sum(row.get("state") == "ALIVE" for row in rows)

    def wait_quorum(self, timeout_s: float = START_TIMEOUT_S, members: int | None = None) -> None:
        """Wait until ZooKeeper has a leader and `members` servers (default: all) are serving. Raises UpError."""
        wanted = members or len(self.ports.zookeeper)
        modes: list[str] = []
        for _ in self._poll_until_timeout(timeout_s, 0.1):
            modes = self.zookeeper_modes()
            serving = [mode for mode in modes if mode in ("leader", "follower", "standalone")]
            if len(serving) >= wanted and any(mode in ("leader", "standalone") for mode in serving):
                return
        logs = "\n".join(f"--- {child.log}\n{child.read_log_tail()}" for name, child in self.children.items() if name.startswith("zoo"))
        raise UpError(f"ZooKeeper has no quorum after {timeout_s:.0f} s: {modes}\n{logs}")

    def zookeeper_modes(self) -> list[str]:
        """Return each server's mode: leader, follower, standalone, looking or down."""
        tls = self.shape.zookeeper_tls
        context = client_context(tls.ca_file, tls.key_file) if tls else None
        return [up_zookeeper.query_server_mode(client, tls=context) for client, _, _ in self.ports.zookeeper]


def _escape_property_value(value: str) -> str:
    return value.replace("\\", "\\\\").replace("\n", "\\n")


def _write_private_file(path: Path, text: str) -> None:
    """Write a file that only its owner can read."""
    descriptor = os.open(path, os.O_WRONLY | os.O_CREAT | os.O_TRUNC, 0o600)
    with os.fdopen(descriptor, "w") as file:
        file.write(text if text.endswith("\n") else text + "\n")


__all__ = ["LocalCluster", "Master", "Ports", "Recovery", "Shape", "UpError", "Worker", "free_ports", "is_free"]
