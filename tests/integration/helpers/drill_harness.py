"""Helpers for testing drill checks: a loopback cluster whose daemons can have planted bugs, and the drill's recording programs."""

from __future__ import annotations

import contextlib
import json
import os
import signal
import socket
import subprocess
import sys
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from pathlib import Path
from typing import Any, Self

import planted
from cluster_helpers import leading, standing_by
from pyspark_apps import JAVA, environment
from support.polling import until

from ansible_collections.spark_ha.standalone.plugins.plugin_utils.drills.checks.evaluation import evaluate_drill
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.drills.checks.evidence import Check
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.drills.definitions import DRILLS, drill_thresholds
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.drills.plan import Request, build_plan
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.drills.records.recording import parse_recording
from sparkd.localcluster.process import Child
from sparkd.up import LocalCluster

PROJECT = Path(__file__).resolve().parents[3]
FILES = PROJECT / "roles" / "drill" / "files"
#: The ZooKeeper session timeout. It is long, so that fencing is distinguishable from session expiry on a busy machine.
SESSION_S = 20.0


class Plantable(LocalCluster):
    """A local cluster in which any process can start with a planted bug. ``fence_fault`` names the bug to plant in the fence."""

    fence_fault = ""

    def __enter__(self) -> Plantable:
        super().__enter__()
        return self

    def plant(self, name: str, fault: str) -> None:
        """Plant a bug in the process from its next start. An empty `fault` removes the bug."""
        child = self.children[name]
        sound = getattr(child, "sound", None) or list(child.command)
        child.sound = sound  # type: ignore[attr-defined]
        child.command = planted.command(fault, sound) if fault else list(sound)

    def again(self, name: str, fault: str, number: int = signal.SIGKILL) -> None:
        """Signal a process, and wait until it has restarted with the planted bug."""
        child = self.children[name]
        before = child.starts
        self.plant(name, fault)
        child.send_signal(number)
        until(lambda: child.starts > before and child.running)

    def _fence_dead_master(self, child: Child) -> None:
        program = [
            sys.executable,
            "-m",
            "sparkd.fence",
            str(self.latch_record(child.name)),
            "--secret-file",
            str(self.zookeeper_secret_file),
        ]
        if self.shape.recovery != "zookeeper":
            return
        if self.fence_fault:
            program = planted.command(self.fence_fault, program)
        done = subprocess.run(program, env=self._environ, capture_output=True, text=True, timeout=10, check=False)
        self.fences.append((done.stdout or done.stderr).strip())

    def leads(self, name: str) -> None:
        """Make this master the leader by briefly stopping all other masters."""
        others = [master.name for master in self.ports.masters if master.name != name]
        for other in others:
            self.stop(other)
        until(lambda: self.statuses()[name] == "ALIVE")
        for other in others:
            self.start_one(other)
        until(lambda: sorted(self.standbys()) == sorted(others))
        self.wait_alive()


class ObserverHost:
    """A simulated observer host that runs the observer and records the drill's steps. The context manager stops its programs."""

    def __init__(self, directory: Path) -> None:
        self.directory = directory
        directory.mkdir()
        self._running: dict[str, subprocess.Popen[bytes]] = {}
        self._steps = directory / "steps.jsonl"

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        for name in list(self._running):
            self.end(name)

    def _note(self, entry: Mapping[str, Any]) -> None:
        with self._steps.open("a") as file:
            file.write(json.dumps(entry) + "\n")

    def _begin(self, name: str, command: Sequence[str], env: Mapping[str, str] | None = None) -> None:
        with (self.directory / f"{name}.log").open("ab") as log:
            self._running[name] = subprocess.Popen(
                command, cwd=self.directory, env=env or os.environ, stdin=subprocess.DEVNULL, stdout=log, stderr=log, start_new_session=True
            )

    def end(self, name: str, timeout_s: float = 60.0) -> None:
        """Stop a program with SIGTERM as its unit would (the whole group for the load), wait, then kill any remaining processes."""
        process = self._running.pop(name)
        if name == "load":
            with contextlib.suppress(ProcessLookupError):
                os.killpg(process.pid, signal.SIGTERM)
        else:
            process.terminate()
        try:
            process.wait(timeout_s)
        finally:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(process.pid, signal.SIGKILL)
            process.wait(10)

    def entries(self, name: str) -> list[dict[str, Any]]:
        """Return the complete JSON lines that the file contains so far."""
        path = self.directory / name
        lines = path.read_text().splitlines() if path.exists() else []
        return [json.loads(line) for line in lines if line.endswith("}")]

    def output(self, name: str) -> str:
        """Return the end of a program's log, for failure messages."""
        path = self.directory / f"{name}.log"
        return path.read_text(errors="replace")[-4000:] if path.exists() else "no log"

    def note_begin(self) -> None:
        """Start a new step log."""
        self._steps.write_text("")
        self._note({"kind": "begin", "monotonic": time.monotonic(), "wall": time.time(), "host": socket.gethostname()})

    def watch(self, *targets: str) -> None:
        """Start the observer, and wait until it has seen a leader."""
        self._begin("observer", [sys.executable, str(FILES / "observer.py"), f"--out={self.directory / 'observer.jsonl'}", *targets])
        # For sparkd, also wait for the leader's epoch, which the observer queries separately.
        self.wait_for_response(lambda one: one["status"] == "ALIVE" and one.get("epoch", True))

    def wait_for_response(self, wanted: Callable[[dict[str, Any]], object]) -> None:
        """Wait until the observer records a matching response to a query that was sent after this call."""
        now = time.monotonic()

        def received() -> bool:
            answers = (one for one in self.entries("observer.jsonl") if one["kind"] == "master" and one["begin"] > now)
            return any(map(wanted, answers))

        until(received, 60, f"the observer recorded no matching response\n{self.output('observer')}")

    @contextlib.contextmanager
    def step(self, planned: Mapping[str, Any]) -> Iterator[None]:
        """Record a plan step as the role does."""
        begin, at = time.monotonic(), time.time()
        yield
        entry = {key: planned.get(key, "") for key in ("do", "name", "host", "what", "where")}
        self._note({"kind": "step", **entry, "begin": begin, "end": time.monotonic(), "ok": True, "error": None, "at": at, "pid": None})

    def files(self) -> dict[str, list[str]]:
        """Return all recordings by file name, as in a report directory."""
        names = [*self.directory.glob("*.jsonl"), self.directory / "drivers.json"]
        return {path.name: path.read_text(errors="replace").splitlines() for path in names if path.exists()}


class Recorder(ObserverHost):
    """An observer host that also runs the submitter and the load against a sparkd cluster."""

    def __init__(self, cluster: Plantable, directory: Path) -> None:
        super().__init__(directory)
        self.cluster, self.key = cluster, ""
        (directory / "run.sh").write_bytes((FILES / "run.sh").read_bytes())

    def begin(self, key: str) -> None:
        """Begin a drill with a new key, step log, observer and submitter."""
        self.key = key
        self.note_begin()
        self.observe()
        self.submit()

    def observe(self) -> None:
        """Start the observer for this cluster, and wait until it has seen a leader."""
        ports = self.cluster.ports
        targets = [f"--master={master.name}=127.0.0.1:{master.web}" for master in ports.masters]
        targets += [f"--server=zookeeper-{number}=127.0.0.1:{client}" for number, (client, _, _) in enumerate(ports.zookeeper, 1)]
        self.watch("--epochs", *targets)

    def _submitter(self, out: str, *more: str) -> list[str]:
        program = [sys.executable, str(FILES / "submitter.py"), "--daemons=sparkd"]
        program += [f"--rest={master.name}=127.0.0.1:{master.rest}" for master in self.cluster.ports.masters]
        return [*program, f"--run={self.directory / 'run.sh'}", f"--ran={self.ran}", f"--out={self.directory / out}", *more]

    def submit(self, interval_s: float = 0.5, work_s: float = 0.5) -> None:
        """Start the stream of submissions, and wait until some are acknowledged."""
        more = (f"--key={self.key}", f"--interval-s={interval_s}", f"--work-s={work_s}", f"--new-out={self.directory}/new-submission.jsonl")
        self._begin("submissions", self._submitter("submissions.jsonl", *more))
        self._acknowledged(2)

    def _acknowledged(self, count: int) -> None:
        """Wait until `count` more submissions are acknowledged."""
        now = time.monotonic()

        def ends() -> list[float]:
            return [one["end"] for one in self.entries("submissions.jsonl") if one.get("driver")]

        until(lambda: sum(end > now for end in ends()) >= count, 60, f"no submission is acknowledged\n{self.output('submissions')}")

    def compute(self, home: Path, executors: int) -> None:
        """Start the PySpark application, and wait until its first jobs have run on all its executors."""
        program = [str(home / "bin" / "spark-submit"), "--master", self.cluster.master_url, "--driver-memory", "512m"]
        settings = {
            "spark.executor.memory": "512m",
            "spark.executor.cores": "1",
            "spark.cores.max": str(executors),
            "spark.driver.host": "127.0.0.1",
            "spark.ui.port": "0",
            "spark.executor.extraJavaOptions": JAVA,
            "spark.driver.extraJavaOptions": JAVA,
        }
        for key, value in settings.items():
            program += ["--conf", f"{key}={value}"]
        program += [str(FILES / "load.py"), f"--out={self.directory / 'load.jsonl'}", f"--executors={executors}"]
        self._begin("load", program, environment(home, self.directory / "conf"))

        def ready() -> bool:
            assert self._running["load"].poll() is None, self.output("load")
            return any(one["kind"] == "ready" for one in self.entries("load.jsonl"))

        until(ready, 180, "the load is not ready")

    def jobs(self, more: int, timeout_s: float = 90.0) -> None:
        """Wait until `more` additional jobs have finished."""
        wanted = len(self.entries("load.jsonl")) + more
        until(lambda: len(self.entries("load.jsonl")) >= wanted, timeout_s, f"the load runs no more jobs\n{self.output('load')}")

    @property
    def ran(self) -> Path:
        """The file in which submitted commands record their runs."""
        return self.directory / "ran-workers.jsonl"

    def finish(self) -> None:
        """Stop the submitter, wait for all drivers to finish, save the leader's driver list, and stop the observer. The load continues."""
        self._acknowledged(1)
        self._running["submissions"].send_signal(signal.SIGUSR1)
        self.end("submissions", 90)
        client = self.cluster.client()

        def idle() -> bool:
            rows = client.drivers()
            (self.directory / "drivers.json").write_text(json.dumps(rows))
            return all(row["state"] in ("FINISHED", "KILLED", "FAILED", "ERROR") for row in rows)

        until(idle, 60, "a driver is still active")
        self.wait_for_response(lambda one: one["status"] == "ALIVE" and not one["drivers"])  # The web UI may lag behind.
        self.end("observer")


# --- plans and evaluation


def status_of(cluster: Plantable) -> dict[str, Any]:
    """Return a status report for a healthy cluster. Each process counts as a host, and there is one extra observer host."""
    shape, ports = cluster.shape, cluster.ports
    sizes = {"cores": shape.cores, "memory_mb": shape.memory_mb}
    servers = [f"zookeeper-{number}" for number in range(1, len(ports.zookeeper) + 1)]
    hosts = [
        *({"name": one.name, "reachable": True, "roles": [{"role": "master"}]} for one in ports.masters),
        *({"name": one.name, "reachable": True, "roles": [{"role": "worker", **sizes}]} for one in ports.workers),
        *({"name": name, "reachable": True, "roles": [{"role": "zookeeper"}]} for name in servers),
        {"name": "seat", "reachable": True, "roles": [{"role": "client"}]},
    ]
    return {
        "healthy": True,
        "verdict": "",
        "daemons": "sparkd",
        "recovery_mode": shape.recovery.upper(),
        "hosts": hosts,
        "leader": leading(cluster).name,
        "standbys": standing_by(cluster, shape.masters - 1),
        "workers": {"expected": shape.workers, "alive": shape.workers},
        "ensemble": {"checked": True, "quorum": True, "external": False, "leader": servers[0], "states": dict.fromkeys(servers, "")}
        if servers
        else None,
        "cores": shape.workers * shape.cores,
        "cores_used": 0,
        "memory_mb": shape.workers * shape.memory_mb,
        "memory_used_mb": 0,
        "drivers": [],
    }


#: Checks that do not apply, because these tests run no new applications, shells or cleanup.
NOT_HERE = frozenset({"newcomer", "shell_answers", "shell_sessions", "shell_answer", "left_behind"})
OF_JOBS = frozenset({"jobs_failed", "executors_lost", "job_stall", "cores_same", "memory_same"})


#: The deployment settings that the planner needs.
SETTINGS: Mapping[str, Any] = {
    "units": {"master": "master", "worker": "worker", "zookeeper": "zookeeper"},
    "drill_dir": "/nowhere",
    "session_s": SESSION_S,
    "watchdog_s": 0,
    "worker_timeout_s": 60,
    "silence_timeout_s": 60,
    "ports": {},
}


def planned(cluster: Plantable, drill: str, key: str, jobs: bool = False) -> dict[str, Any]:
    """Return the drill's real plan, without the checks that do not apply here."""
    wish = Request(drill, "loopback", lab=True, settings=SETTINGS, key=key)
    found = build_plan(wish, status_of(cluster)).as_dict()
    absent = NOT_HERE | (frozenset() if jobs else OF_JOBS)
    return {**found, "checks": [name for name in found["checks"] if name not in absent]}


def evaluated(recorder: ObserverHost, plan: Mapping[str, Any], **subject: float) -> list[Check]:
    """Evaluate the recordings with the real checks. `subject` holds the thresholds under test.

    All other thresholds are disabled, because they would only measure this machine's load. Their measurements must still exist.
    """
    known = {**dict.fromkeys(drill_thresholds(DRILLS[plan["drill"]], plan["kind"])), **subject}
    return list(evaluate_drill(plan, parse_recording(plan, recorder.files()), known).checks)


def failed(checks: Sequence[Check]) -> dict[str, str]:
    """Return the reason for each failed check, by name."""
    return {check.name: check.why for check in checks if not check.ok}
