"""Tests `sparkd up`, `sparkd demo`, tokens, the proxy and a full disk. Uses FILESYSTEM recovery, which is quick and needs no Java."""

from __future__ import annotations

import json
import os
import re
import signal
import subprocess
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest
from cluster_helpers import LeaderMonitor, StatusSample, Traces, leading, refuses
from support.polling import is_running, until

from sparkd.client.rest import Client, ClientError, Refused, Token, request
from sparkd.localcluster import process as up_child
from sparkd.up import LocalCluster, free_ports

pytestmark = pytest.mark.lease

SPARKD = [sys.executable, "-m", "sparkd.cli"]
QUICK = ["--recovery", "filesystem", "--workers", "1"]


def environment() -> dict[str, str]:
    return {name: value for name, value in os.environ.items() if not name.startswith(("SPARK_", "SPARKD_"))}


@contextmanager
def up(directory: Path, *flags: str) -> Iterator[tuple[subprocess.Popen[str], Path]]:
    """Start `sparkd up` and wait until it is ready. Yield the process and the path of its output."""
    out = directory / "out"
    with out.open("w") as file:
        command = [*SPARKD, "up", "--dir", str(directory / "cluster"), "--base-port", str(_base(20)), *flags]
        process = subprocess.Popen(command, stdout=file, stderr=file, text=True, env=environment(), start_new_session=True)
        try:
            until(lambda: "Press Ctrl-C to stop the cluster" in out.read_text() or process.poll() is not None, 60)
            assert process.poll() is None, out.read_text()
            yield process, out
        finally:
            if process.poll() is None:
                process.send_signal(signal.SIGINT)
                process.wait(30)


def _base(count: int) -> int:
    """Return the first of `count` consecutive free ports."""
    while True:
        ports = sorted(free_ports(count))
        if ports[-1] - ports[0] == count - 1:
            return ports[0]


def everything(directory: Path) -> list[int]:
    """Return the PIDs of all processes that have the cluster's marker in their environment."""
    wanted = f"{up_child.MARK}={directory}".encode()
    found = []
    for entry in Path("/proc").iterdir():
        try:
            if entry.name.isdigit() and wanted in (entry / "environ").read_bytes():
                found.append(int(entry.name))
        except OSError:
            continue
    return found


def test_the_leadership_monitor_detects_two_leaders() -> None:
    monitor = LeaderMonitor.__new__(LeaderMonitor)
    monitor.samples = [
        StatusSample("a", "ALIVE", 1, 0.0, 0.1),
        StatusSample("b", "ALIVE", 2, 0.2, 0.3),
        StatusSample("a", "ALIVE", 1, 0.25, 0.4),
    ]
    assert monitor.two_leaders() == []  # a was queried before b responded, so a may still have been the leader.
    monitor.samples.append(StatusSample("a", "ALIVE", 1, 0.31, 0.5))
    assert len(monitor.two_leaders()) == 1


@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM])
def test_ctrl_c_stops_all_processes(tmp_path: Path, number: signal.Signals) -> None:
    traces = Traces(tmp_path / "traces")
    with up(tmp_path, *QUICK) as (process, out):
        described = json.loads((tmp_path / "cluster" / "cluster.json").read_text())
        client = Client([tuple(address.rsplit(":", 1)) for address in described["rest"]], patience_s=20)
        script = traces.command("away", "cd /; setsid sleep 600")
        client.submit({"kind": "command", "argv": script, "memory_mb": 64}, "r1")
        until(lambda: traces.pids("away"))
        running = everything(tmp_path / "cluster")
        assert len(running) >= 4  # two masters, a worker, the driver
        process.send_signal(number)
        assert process.wait(20) == 0
        assert not [pid for pid in running if is_running(pid)]
        assert everything(tmp_path / "cluster") == []
    assert "all processes have stopped" in out.read_text()
    assert "Traceback" not in out.read_text()


def test_killing_sparkd_up_leaves_no_processes(tmp_path: Path) -> None:
    with up(tmp_path, *QUICK) as (process, _):
        assert everything(tmp_path / "cluster")
        process.kill()
        process.wait(10)
        until(lambda: not everything(tmp_path / "cluster"), 20, "the guard process did not stop the cluster")


def test_a_failover_is_printed_and_the_killed_leader_restarts(tmp_path: Path) -> None:
    with up(tmp_path, *QUICK) as (_, out):
        path = tmp_path / "cluster" / "cluster.json"

        def leader() -> int:
            done = subprocess.run([*SPARKD, "state", "--leader-pid", str(path)], capture_output=True, text=True, timeout=30, check=False)
            return int(done.stdout) if done.returncode == 0 else 0

        first = leader()
        assert first
        os.kill(first, signal.SIGKILL)
        second = until(leader, 30)
        assert second != first
        until(lambda: re.search(r"master-\d exited \(SIGKILL\); restarting it", out.read_text()))
        until(lambda: len(re.findall(r"master-\d is the leader", out.read_text())) >= 2)
        until(lambda: all(master["pid"] not in (None, first) for master in json.loads(path.read_text())["masters"]))


def test_reusing_the_directory_keeps_the_state(tmp_path: Path) -> None:
    drivers = []
    for number in range(2):
        with up(tmp_path, *QUICK, "--masters", "1"):
            described = json.loads((tmp_path / "cluster" / "cluster.json").read_text())
            client = Client([("127.0.0.1", int(described["rest"][0].split(":")[1]))], patience_s=20)
            drivers.append(client.submit({"kind": "command", "argv": ["true"], "memory_mb": 64}, f"r{number}"))
            assert sorted(row["id"] for row in client.drivers()) == drivers
            until(lambda client=client: all(row["state"] == "FINISHED" for row in client.drivers()))  # type: ignore[misc]


def test_a_port_conflict_is_reported_before_anything_starts(tmp_path: Path) -> None:
    import socket

    with socket.create_server(("127.0.0.1", 0)) as taken:
        port = taken.getsockname()[1]
        command = [*SPARKD, "up", *QUICK, "--dir", str(tmp_path / "cluster"), "--base-port", str(port)]
        done = subprocess.run(command, capture_output=True, text=True, timeout=30, check=False, env=environment())
    assert done.returncode == 2
    assert str(port) in done.stderr
    assert done.stderr.count("\n") == 1
    assert not (tmp_path / "cluster").exists()


def test_an_invalid_setting_fails_with_the_masters_error(tmp_path: Path) -> None:
    command = [*SPARKD, "up", *QUICK, "--dir", str(tmp_path / "cluster"), "--conf", "spark.deploy.maxDrivers=many"]
    done = subprocess.run(command, capture_output=True, text=True, timeout=60, check=False, env=environment())
    assert done.returncode == 1
    assert "spark.deploy.maxDrivers = 'many'" in done.stderr
    assert "Traceback" not in done.stderr
    assert everything(tmp_path / "cluster") == []


def test_the_demo_shows_a_failover() -> None:
    command = [*SPARKD, "demo", "--recovery", "filesystem"]
    done = subprocess.run(command, capture_output=True, text=True, timeout=100, check=False, env=environment())
    assert done.returncode == 0, done.stderr
    lines = done.stdout.splitlines()
    assert re.search(r"killing the leader master-\d \(kill -9 \d+\)", done.stdout)
    assert re.search(r"is the new leader and accepted driver-\S+ \d+\.\d+ s after the kill", done.stdout)
    assert lines[-1].startswith("Next: ")


def test_tokens_and_the_proxy(tmp_path: Path) -> None:
    with LocalCluster(tmp_path / "cluster", masters=2, workers=1, recovery="filesystem", tokens=True) as cluster:
        with pytest.raises(Refused) as refused:
            Client(cluster.rest, patience_s=5).drivers()
        assert refused.value.status == 401
        assert cluster.client().drivers() == []
        port = free_ports(1)[0]
        rest = ",".join(f"{host}:{number}" for host, number in cluster.rest)
        flags = ["--listen", f"127.0.0.1:{port}", "--masters", rest, "--token-file", str(cluster.token_key_file)]
        proxy = subprocess.Popen([*SPARKD, "proxy", *flags], stderr=subprocess.PIPE, text=True, env=environment())
        try:
            assert proxy.stderr is not None
            assert proxy.stderr.readline().startswith(f"listening on 127.0.0.1:{port}")
            body = {
                "action": "CreateSubmissionRequest",
                "appResource": "/a.jar",
                "mainClass": "x",
                "appArgs": [],
                "clientSparkVersion": "4.3.0",
                "environmentVariables": {},
                "sparkProperties": {"spark.app.name": "x", "spark.driver.memory": "64m"},
            }
            for _ in range(2):
                answer = request(("127.0.0.1", port), "POST", "/v1/submissions/create", body, timeout_s=60)
                assert answer.body.get("success") is True, answer
                leader = leading(cluster)
                cluster.kill(leader.name)
                # Wait for the port to close, not for the PID. A dying process looks like a zombie before its last thread has closed
                # the sockets, and the proxy deliberately returns 502 for a POST that reaches it then.
                until(lambda number=leader.rest: refuses(number))  # type: ignore[misc]
        finally:
            proxy.terminate()
            assert proxy.wait(10) == 0
            assert proxy.stderr is not None
            proxy.stderr.close()
        assert len(cluster.client().drivers()) == 2


@pytest.fixture
def small_disk(tmp_path: Path) -> Iterator[Path]:
    """A file system of 1 MiB."""
    place = tmp_path / "disk"
    place.mkdir()
    done = subprocess.run(["mount", "-t", "tmpfs", "-o", "size=1m", "sparkd-test", str(place)], capture_output=True, text=True, check=False)
    if done.returncode != 0:
        pytest.skip(f"no small disk can be mounted: {done.stderr.strip()}")
    try:
        yield place
    finally:
        subprocess.run(["umount", str(place)], check=True)


def test_a_full_disk_rejects_submissions_and_loses_nothing(tmp_path: Path, small_disk: Path) -> None:
    properties = {"spark.deploy.recoveryDirectory": str(small_disk / "recovery")}
    cluster = LocalCluster(tmp_path / "cluster", masters=1, workers=1, recovery="filesystem", properties=properties)
    traces = Traces(tmp_path / "traces")
    with cluster:
        first = cluster.submit(*traces.command("first"))
        cluster.wait_driver(first, "FINISHED")
        filler = small_disk / "filler"
        with filler.open("wb", buffering=0) as file, pytest.raises(OSError, match="No space"):
            while True:
                file.write(b"x" * 4096)
        taken = [first]
        with pytest.raises(ClientError):
            for number in range(1000):  # Submissions succeed until the remaining space is used.
                taken.append(cluster.submit(*traces.command(f"more{number}"), request_id=f"more{number}", patience_s=1.0))
        filler.unlink()
        last = cluster.submit(*traces.command("last"))
        cluster.wait_driver(last, "FINISHED")
        cluster.kill("master-1")
        until(lambda: cluster.child("master-1").starts == 2)
        cluster.wait_alive(30)
        kept = {row["id"]: row["state"] for row in cluster.client().drivers()}
        assert {*taken, last} <= set(kept)
    assert traces.starts("last") == ["last"]
    assert len(traces.starts()) == len(set(traces.starts()))


def test_a_cluster_without_authentication_ignores_a_token(tmp_path: Path) -> None:
    with LocalCluster(tmp_path, masters=1, workers=0, recovery="none") as cluster:
        assert Client(cluster.rest, Token(key=bytes(32)), patience_s=5).drivers() == []
