"""Record the messages of a real Spark's standalone protocol, one of each kind, for tests/unit/sparkd/test_spark_recorded.py.

    PYTHONPATH=tests/integration:daemons .venv/bin/python tests/integration/helpers/capture_rpc.py --spark-home DIR [--out DIR]

DIR is a complete distribution (bin, jars, python). Everything runs on loopback and under /tmp/spark, so that no other path appears in a
stream. The script starts an Apache Master with FILESYSTEM recovery, and a Worker and applications that connect through a recording proxy.
It covers dynamic allocation with a second resource profile, executors that cannot start, spark-submit in cluster mode, and Client kill.
Fake peers record the failover messages, which bypass the proxy. Environments are minimal, and the user name is "spark".
It writes each Java stream to OUT/RELEASE/MESSAGE[-VARIANT].bin, and serialized Scala collections to OUT/scala-VERSION.json.
"""

from __future__ import annotations

import argparse
import base64
import contextlib
import json
import os
import re
import shutil
import signal
import socket
import subprocess
import sys
import threading
import time
import urllib.error
import urllib.request
from collections.abc import Callable, Sequence
from pathlib import Path

from sparkd.localcluster.spec import free_ports
from sparkd.rpc.java import reader
from sparkd.rpc.spark import codec, frames, messages
from sparkd.rpc.spark.messages import Address, Ref
from sparkd.rpc.suid.lines import SparkVersion, SparkVersions

OUT = Path(__file__).resolve().parents[2] / "unit" / "sparkd" / "fixtures" / "spark-rpc"
ROOT = Path("/tmp/spark")
HOST = "127.0.0.1"
TIMEOUT_S = 300.0
WORKER_TIMEOUT_S = 20
PARTS = ("workers", "allocation", "broken", "cluster", "takeover")

APPLICATION = """
import sys, time
from pyspark import SparkContext
from pyspark.resource import ExecutorResourceRequests, ResourceProfileBuilder, TaskResourceRequests
sc = SparkContext(appName="recorded")
print(sc.parallelize(range(100), 4).sum(), flush=True)
if sys.argv[1] == "profiles":
    executors = ExecutorResourceRequests().cores(2).memory("600m").memoryOverhead("64m")
    profile = ResourceProfileBuilder().require(executors).require(TaskResourceRequests().cpus(1)).build
    print(sc.parallelize(range(100), 4).withResources(profile).map(lambda x: x + 1).sum(), flush=True)
    time.sleep(8)  # idle executors are killed meanwhile
else:
    time.sleep(float(sys.argv[1]))
sc.stop()
"""


class Recorder:
    """Keeps the first stream of every kind."""

    def __init__(self, lines: SparkVersions) -> None:
        self.lines = lines
        self.streams: dict[str, bytes] = {}
        self.latest: dict[str, bytes] = {}
        self._lock = threading.Lock()

    def frame(self, frame: frames.Frame) -> None:
        """Record the stream in a frame."""
        if frame.type == frames.RPC_FAILURE:
            print("  RpcFailure:", frames.decode_failure_text(frame)[:200].splitlines()[:1])
            return
        stream = frame.body if frame.type == frames.RPC_RESPONSE else frames.parse_request(frame.body).stream
        self.keep(stream)

    def keep(self, stream: bytes) -> None:
        """Keep a stream if it is the first of its kind."""
        try:
            message, _ = codec.decode(stream, self.lines)
        except ValueError as error:
            name, message = f"UNREADABLE-{getattr(reader.deserialize(stream), 'class_name', 'value').rpartition('$')[2]}", None
            print("  unreadable:", error)
        else:
            name = variant(message)
        with self._lock:
            self.latest[name] = stream
            if name not in self.streams:
                print("  recorded", name, len(stream), "bytes")
                self.streams[name] = stream

    def wait(self, *names: str, seconds: float = TIMEOUT_S) -> None:
        """Wait until these message kinds have been recorded."""
        until(lambda: all(name in self.streams for name in names), seconds, " ".join(names))


def variant(message: object) -> str:
    """Return a name for the message's kind, made of its class and the fields that change its serialized form."""
    name = type(message).__name__
    if isinstance(message, messages.Unknown):
        return "Unknown-" + message.java_name.rpartition("$")[2]
    if isinstance(message, messages.ExecutorStateChanged | messages.ExecutorUpdated | messages.DriverStateChanged):
        return f"{name}-{message.state}"
    if isinstance(message, messages.DriverStatusResponse):
        return f"{name}-{message.state or 'none'}"
    if isinstance(message, messages.RequestExecutors):
        return f"{name}-{len(message.resource_profile_to_total_execs)}"
    if isinstance(message, messages.WorkerSchedulerStateResponse):
        return f"{name}-{len(message.exec_responses)}-{len(message.driver_responses)}"
    if isinstance(message, messages.WorkerLatestState):
        return f"{name}-{len(message.executors)}-{len(message.driver_ids)}"
    if isinstance(message, messages.KillDriverResponse | messages.SubmitDriverResponse):
        return f"{name}-{str(message.success).lower()}"
    return f"{name}-{str(message).lower()}" if isinstance(message, bool) else name


def until(done: Callable[[], bool], seconds: float, what: str) -> None:
    """Wait until `done` returns true. Raises TimeoutError."""
    end = time.monotonic() + seconds
    while not done():
        if time.monotonic() > end:
            raise TimeoutError(f"timed out waiting for: {what}")
        time.sleep(0.1)


class Tap:
    """Reads one direction of a connection, records its frames and may pass the bytes on."""

    def __init__(self, recorder: Recorder, source: socket.socket, sink: socket.socket | None) -> None:
        self._recorder, self._source, self._sink = recorder, source, sink
        self._parser: frames.Parser | None = frames.Parser(first_limit=frames.FRAME_LIMIT)
        threading.Thread(target=self._run, daemon=True).start()

    def _run(self) -> None:
        try:
            while data := self._source.recv(65536):
                if self._sink:
                    self._sink.sendall(data)
                self._record(data)
        except OSError:
            pass
        for end in (self._source, self._sink):
            if end:
                try:
                    end.shutdown(socket.SHUT_RDWR)
                except OSError:
                    end.close()

    def _record(self, data: bytes) -> None:
        if not self._parser:
            return
        self._parser.feed(data)
        try:
            while frame := self._parser.next_frame():
                self._recorder.frame(frame)
        except frames.FrameError as error:  # File and block transfers are not RPC messages.
            print("  not RPC:", error)
            self._parser = None


class Listener:
    """A port whose connections are recorded, and passed on to `target` if there is one."""

    def __init__(self, recorder: Recorder, target: int | None) -> None:
        self._recorder, self.target = recorder, target
        self._server = socket.create_server((HOST, 0))
        self.port: int = self._server.getsockname()[1]
        threading.Thread(target=self._accept, daemon=True).start()

    def _accept(self) -> None:
        while True:
            try:
                near, _ = self._server.accept()
                far = socket.create_connection((HOST, self.target)) if self.target else None
            except OSError:
                continue
            Tap(self._recorder, near, far)
            if far:
                Tap(self._recorder, far, near)


class FakePeer:
    """A connection to a JVM that sends messages and records the responses."""

    def __init__(self, recorder: Recorder, line: SparkVersion, me: Address, peer: Address) -> None:
        self._line, self._me, self._peer = line, me, peer
        self._socket = socket.create_connection((peer.host, peer.port))
        Tap(recorder, self._socket, None)

    def send(self, endpoint: str, message: messages.Message) -> None:
        """Send a one-way message."""
        self._socket.sendall(frames.encode_one_way_frame(self._body(endpoint, message)))

    def ask(self, endpoint: str, message: messages.Message) -> None:
        """Send a request. The response is recorded."""
        self._socket.sendall(frames.encode_request_frame(1, self._body(endpoint, message)))

    def _body(self, endpoint: str, message: messages.Message) -> bytes:
        return frames.encode_request_body(self._me, self._peer, endpoint, codec.encode(message, self._line))


class Recording:
    """The processes and files of one recording."""

    def __init__(self, home: Path) -> None:
        shutil.rmtree(ROOT, ignore_errors=True)
        (ROOT / "bin").mkdir(parents=True)
        (ROOT / "home").symlink_to(home.resolve())
        (ROOT / "bin" / "python3").symlink_to(sys.executable)
        (ROOT / "app.py").write_text(APPLICATION)
        self.home = ROOT / "home"
        core = next((home / "jars").glob("spark-core_*.jar"))
        self.scala, self.release = core.stem.removeprefix("spark-core_").split("-", 1)
        self.lines = SparkVersions()
        line = self.lines.find_version_by_name(".".join(self.release.split(".")[:2]))
        assert line, "sparkd ships no table for this Spark version"
        self.line = line
        self.recorder = Recorder(self.lines)
        self.logs: dict[int, Path] = {}  #: output of processes by their id
        self._processes: list[subprocess.Popen[bytes]] = []
        self._count = 0

    def run(self, *command: str, **environment: str) -> subprocess.Popen[bytes]:
        """Start a process with a minimal environment; its output goes to a file below ROOT."""
        self._count += 1
        env = {
            "PATH": f"{ROOT}/bin:/usr/bin:/bin",
            "LANG": "C.UTF-8",
            "SPARK_HOME": str(self.home),
            "SPARK_LOCAL_IP": HOST,
            "SPARK_LOCAL_HOSTNAME": HOST,
            "SPARK_SCALA_VERSION": self.scala,
            "SPARK_USER": "spark",
            "HADOOP_USER_NAME": "spark",
            **environment,
        }
        with (ROOT / f"{self._count}.log").open("wb") as log:
            process = subprocess.Popen(command, env=env, stdout=log, stderr=log, cwd=ROOT, start_new_session=True)
        self.logs[process.pid] = ROOT / f"{self._count}.log"
        self._processes.append(process)
        return process

    def java(self, *arguments: str) -> subprocess.Popen[bytes]:
        """Start a JVM with Spark's class path."""
        opens = [f"--add-opens=java.base/{one}=ALL-UNNAMED" for one in ("java.lang", "java.nio", "sun.nio.ch", "java.util")]
        return self.run("java", "-Xmx512m", "-XX:+UseSerialGC", "-Duser.name=spark", *opens, "-cp", f"{self.home}/jars/*", *arguments)

    def master(self) -> tuple[subprocess.Popen[bytes], int, int]:
        """Start a Master and wait until it is ALIVE. Return the process, its RPC port and its web UI port."""
        port, page = free_ports(2)
        options = {"recoveryMode": "FILESYSTEM", "recoveryDirectory": ROOT / "recovery"}
        process = self.java(
            *(f"-Dspark.deploy.{name}={value}" for name, value in options.items()),
            f"-Dspark.worker.timeout={WORKER_TIMEOUT_S}",
            "org.apache.spark.deploy.master.Master", "--host", HOST, "--port", str(port), "--webui-port", str(page),
        )  # fmt: skip
        until(lambda: b'"ALIVE"' in page_of(page), TIMEOUT_S, "a Master that is ALIVE")
        return process, port, page

    def worker(self, master: int) -> tuple[subprocess.Popen[bytes], int]:
        """Start a Worker; return it and its port."""
        port, page = free_ports(2)
        process = self.java(
            f"-Dspark.worker.timeout={WORKER_TIMEOUT_S}",
            "org.apache.spark.deploy.worker.Worker", f"spark://{HOST}:{master}", "--host", HOST, "--port", str(port),
            "--webui-port", str(page), "-c", "4", "-m", "4g", "--work-dir", str(ROOT / "jobs"),
        )  # fmt: skip
        return process, port

    def submit(self, master: int, *arguments: str, **conf: str) -> subprocess.Popen[bytes]:
        """Run spark-submit."""
        flags = [word for name, value in conf.items() for word in ("--conf", f"spark.{name.replace('_', '.')}={value}")]
        base = ["--driver-memory", "512m", "--executor-memory", "512m", "--driver-java-options", "-Duser.name=spark"]
        base += ["--conf", "spark.ui.enabled=false", "--conf", "spark.driver.host=" + HOST]
        return self.run(f"{self.home}/bin/spark-submit", "--master", f"spark://{HOST}:{master}", *base, *flags, *arguments)

    def stop(self) -> None:
        """Kill all process groups."""
        for process in reversed(self._processes):
            end(process)


def end(process: subprocess.Popen[bytes]) -> None:
    """End a process and its children."""
    with contextlib.suppress(ProcessLookupError):
        os.killpg(process.pid, signal.SIGKILL)
    process.wait()


def page_of(port: int, path: str = "/json/", data: bytes | None = None) -> bytes:
    """Return the response body, or empty bytes if the server does not respond."""
    try:
        with urllib.request.urlopen(f"http://{HOST}:{port}{path}", data, timeout=20) as answer:
            return bytes(answer.read())
    except urllib.error.HTTPError as error:
        return str(error.code).encode()
    except OSError:
        return b""


class Scenario:
    """Triggers every message once. If a part fails, the error is printed and the next part runs."""

    def __init__(self, recording: Recording) -> None:
        self.recording, self.seen = recording, recording.recorder
        self.master, self.port, self.page = recording.master()
        self.proxy = Listener(self.seen, self.port)
        _, self.worker_port = recording.worker(self.proxy.port)
        self.seen.wait("RegisteredWorker", "WorkerLatestState-0-0", "Heartbeat")
        self.me = Address(HOST, Listener(self.seen, None).port)
        self.mine = FakePeer(self.seen, recording.line, self.me, Address(HOST, self.port))
        self.fake = self.worker("worker-g", self.me)

    def worker(self, name: str, address: Address) -> messages.RegisterWorker:
        """Return the registration message of a fake worker."""
        ref = Ref("Worker", address)
        return messages.RegisterWorker(name, HOST, address.port, ref, 1, 1024, "http://g:1", Address(HOST, self.port))

    def workers(self) -> None:
        """Register a worker at an address that is in use, and send a heartbeat after the worker timeout."""
        self.mine.send("Master", self.worker("worker-f", Address(HOST, self.worker_port)))
        self.seen.wait("RegisterWorkerFailed")
        self.mine.send("Master", self.fake)
        until(lambda: b"worker-g" in page_of(self.page), TIMEOUT_S, "a second worker")
        until(lambda: b'"DEAD"' in page_of(self.page), TIMEOUT_S, "its time-out")
        self.mine.send("Master", messages.Heartbeat("worker-g", Ref("Worker", self.me)))
        self.seen.wait("ReconnectWorker")

    def allocation(self) -> None:
        """Dynamic allocation, with a second profile."""
        app = self.recording.submit(
            self.proxy.port, str(ROOT / "app.py"), "profiles",
            dynamicAllocation_enabled="true", dynamicAllocation_shuffleTracking_enabled="true", dynamicAllocation_executorIdleTimeout="2s",
            dynamicAllocation_minExecutors="0", executor_cores="1", cores_max="2",
        )  # fmt: skip
        app.wait(TIMEOUT_S)
        self.seen.wait("RequestExecutors-1", "RequestExecutors-2", "KillExecutors", "KillExecutor", "UnregisterApplication", seconds=5)
        self.seen.wait("ApplicationFinished", "ExecutorUpdated-RUNNING", "ExecutorStateChanged-KILLED", seconds=20)

    def broken(self) -> None:
        """Executors that exit immediately are retried forever. Executors that cannot start fail the application after ten attempts."""
        app = self.recording.submit(self.proxy.port, str(ROOT / "app.py"), "1", executor_extraJavaOptions="-Xms9g", cores_max="1")
        self.seen.wait("ExecutorStateChanged-EXITED", "ExecutorUpdated-EXITED")
        work, aside = ROOT / "jobs", ROOT / "aside"
        work.rename(aside)
        work.write_text("no directory\n")
        self.seen.wait("ExecutorStateChanged-FAILED", "ExecutorUpdated-FAILED", "ApplicationRemoved")
        work.unlink()
        aside.rename(work)
        end(app)

    def cluster(self) -> None:
        """Drivers: one that ends, one that is killed, one that cannot start."""
        submit, proxy, seen = self.recording.submit, self.proxy.port, self.seen
        jar = str(ROOT / "app.jar")  # spark-submit resolves links
        shutil.copy(next((self.recording.home / "jars").glob("spark-core_*.jar")), jar)
        mode = ("--deploy-mode", "cluster", "--class")
        submit(proxy, *mode, "scala.tools.nsc.Main", jar, "-version").wait(TIMEOUT_S)
        seen.wait("RequestSubmitDriver", "SubmitDriverResponse-true", "RequestDriverStatus", "LaunchDriver", seconds=20)
        seen.wait("DriverStateChanged-FINISHED")
        submit(proxy, "--supervise", *mode, "org.apache.spark.deploy.ExternalShuffleService", jar).wait(TIMEOUT_S)
        drivers = re.findall(rb"driver-\d{14}-\d{4}", page_of(self.page))
        kill = ("org.apache.spark.deploy.Client", "kill", f"spark://{HOST}:{proxy}")
        self.recording.java(*kill, sorted(drivers)[-1].decode()).wait(TIMEOUT_S)
        seen.wait("RequestKillDriver", "KillDriverResponse-true", "KillDriver", "DriverStateChanged-KILLED", seconds=60)
        self.mine.ask("Master", messages.RequestKillDriver("driver-20260101000000-9999"))
        self.mine.ask("Master", messages.RequestDriverStatus("driver-20260101000000-9999"))
        submit(proxy, *mode, "org.example.Nothing", "file:/tmp/spark/no.jar").wait(TIMEOUT_S)
        seen.wait("KillDriverResponse-false", "DriverStatusResponse-none", "DriverStateChanged-ERROR", seconds=60)

    def takeover(self) -> None:
        """Send MasterChanged to the worker and the application from a fake master, then to a fake worker from Apache's Master."""
        app = self.recording.submit(self.proxy.port, str(ROOT / "app.py"), "600", executor_cores="1", cores_max="2")
        until(lambda: b"4950" in self.recording.logs[app.pid].read_bytes(), TIMEOUT_S, "an application's first job")
        registered, _ = codec.decode(self.seen.latest["RegisterApplication"], self.recording.lines)
        assert isinstance(registered, messages.RegisterApplication)
        driver = registered.driver.address
        assert driver is not None
        self.mine.send("Master", self.fake)  # in time for its recovery file
        until(lambda: page_of(self.page).count(b'"ALIVE"') >= 3, TIMEOUT_S, "our worker again")
        end(self.master)
        line, changed = self.recording.line, messages.MasterChanged(Ref("Master", self.me), "http://m:1")
        FakePeer(self.seen, line, self.me, driver).send("AppClient", changed)
        self.seen.wait("MasterChangeAcknowledged")
        FakePeer(self.seen, line, self.me, Address(HOST, self.worker_port)).send("Worker", changed)
        until(lambda: any(name.startswith("WorkerSchedulerStateResponse") for name in self.seen.streams), TIMEOUT_S, "its answer")
        self.recording.master()
        self.seen.wait("MasterChanged")

    def run_parts(self, names: Sequence[str]) -> None:
        """Run these parts."""
        for name in names:
            part = getattr(self, name)
            print(part.__doc__)
            try:
                part()
            except (TimeoutError, subprocess.TimeoutExpired) as error:
                print("  FAILED:", str(error)[:200])


def collections(home: Path, scala: str, scratch: Path) -> dict[str, bytes]:
    """Return collections that a Spark's own Scala wrote (ScalaWrites.java)."""
    library = next((home / "jars").glob("scala-library*.jar"))
    program = str(Path(__file__).with_name("ScalaWrites.java"))
    scratch.mkdir()
    subprocess.run(
        ["java", "-Xmx256m", "-XX:TieredStopAtLevel=1", "-cp", str(library), program, str(scratch), scala], check=True, timeout=300
    )
    return {path.stem: path.read_bytes() for path in sorted(scratch.glob("*.bin"))}


def write_collections(to: Path, streams: dict[str, bytes]) -> None:
    """Write them as JSON, name -> base64."""
    to.write_text(json.dumps({name: base64.b64encode(stream).decode() for name, stream in streams.items()}, indent=0) + "\n")


def main() -> None:
    """Record and write."""
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0] if __doc__ else None)
    parser.add_argument("--spark-home", type=Path, required=True)
    parser.add_argument("--out", type=Path, default=OUT)
    parser.add_argument("--parts", nargs="*", default=PARTS, help="the parts to record; existing files are then kept")
    arguments = parser.parse_args()
    recording = Recording(arguments.spark_home)
    arguments.out.mkdir(parents=True, exist_ok=True)
    scala = recording.scala
    write_collections(arguments.out / f"scala-{scala}.json", collections(arguments.spark_home, scala, ROOT / "scala"))
    try:
        Scenario(recording).run_parts(arguments.parts)
    finally:
        recording.stop()
        to = arguments.out / recording.release
        to.mkdir(parents=True, exist_ok=True)
        for name, stream in recording.recorder.streams.items():
            if arguments.parts is PARTS or not (to / f"{name}.bin").exists():
                (to / f"{name}.bin").write_bytes(stream)
        print(f"{to.name}: {len(recording.recorder.streams)} messages")
    shutil.rmtree(ROOT)


if __name__ == "__main__":
    main()
