"""Tests for the parts of `sparkd up`: process supervision and cleanup, port selection, and locating ZooKeeper."""

from __future__ import annotations

import json
import os
import signal
import socket
import subprocess
import sys
import tarfile
import time
from collections.abc import Iterator
from pathlib import Path

import pytest
from support.polling import DEADLINE_S, until

from sparkd import cli, up
from sparkd.localcluster import process as up_child
from sparkd.localcluster import spec as up_shape
from sparkd.localcluster import zookeeper as up_zookeeper
from sparkd.localcluster.process import Child
from sparkd.up import LocalCluster, Ports, Shape, UpError


@pytest.fixture
def mark() -> Iterator[str]:
    """Yield a unique marker. Any process that still has it after the test is killed, and fails the test."""
    name = f"test-{os.getpid()}-{time.monotonic_ns()}"
    yield name
    assert up_child.kill_cluster_processes(name) == 0


def child(tmp_path: Path, mark: str, script: str, **more: object) -> tuple[Child, list[str]]:
    reported: list[str] = []
    made = Child("one", ["/bin/sh", "-c", script], tmp_path, {**os.environ, up_child.MARK: mark}, reported.append, **more)  # type: ignore[arg-type]
    return made, reported


def test_a_killed_process_is_restarted_after_on_death(tmp_path: Path, mark: str) -> None:
    deaths: list[int] = []
    one, reported = child(tmp_path, mark, "exec sleep 60", on_death=lambda _, code: deaths.append(code))
    one.start()
    first = one.pid
    one.kill()
    until(lambda: one.starts == 2)
    assert one.pid not in (0, first)
    assert deaths == [-signal.SIGKILL]
    assert "SIGKILL" in reported[0]
    assert one.stop()
    assert not one.running
    assert len(deaths) == 2
    assert len(reported) == 1


def test_a_stopped_process_is_not_restarted_automatically(tmp_path: Path, mark: str) -> None:
    one, _ = child(tmp_path, mark, "exec sleep 60")
    one.start()
    one.kill(restart=False)
    assert not one.running
    with pytest.raises(ProcessLookupError):
        one.send_signal(signal.SIGSTOP)
    one.start()
    assert one.running
    assert one.starts == 2
    one.pause()
    assert up_child.are_all_threads_stopped(one.pid)
    one.send_signal(signal.SIGCONT)
    until(lambda: not up_child.are_all_threads_stopped(one.pid))
    one.pause()
    assert one.stop()  # SIGTERM must also stop a suspended process.


def test_a_process_that_ignores_sigterm_is_killed(tmp_path: Path, mark: str) -> None:
    one, _ = child(tmp_path, mark, "trap '' TERM; echo ready; while :; do sleep 0.05; done")
    one.start()
    until(lambda: "ready" in one.read_log_tail())
    assert one.stop(0.2) is False
    assert not one.running
    until(lambda: not list(up_child.find_cluster_pids(mark)))


def test_a_misconfigured_process_is_not_started_again(tmp_path: Path, mark: str) -> None:
    one, reported = child(tmp_path, mark, "echo 'a.key = 1: no'; exit 2")
    one.start()
    until(lambda: one.refused)
    assert (one.starts, reported, one.read_log_tail()) == (1, [], "a.key = 1: no")


def test_a_missing_program_raises_an_error(tmp_path: Path) -> None:
    one = Child("one", ["/nonexistent"], tmp_path, {}, print)
    with pytest.raises(FileNotFoundError):
        one.start()
    assert one.wait(0.1)


def test_sweep_kills_only_marked_processes(tmp_path: Path, mark: str) -> None:
    """A driver is found even after it has changed its session and working directory and lost its parent."""
    other = subprocess.Popen(["sleep", "60"], env={up_child.MARK: mark + "x"})
    script = "cd / && setsid sh -c 'sleep 60 & sleep 60' >/dev/null 2>&1 & echo done"
    subprocess.run(["/bin/sh", "-c", script], env={"PATH": "/usr/bin:/bin", up_child.MARK: mark}, check=True, timeout=DEADLINE_S)
    until(lambda: len(list(up_child.find_cluster_pids(mark))) >= 3)
    assert up_child.kill_cluster_processes(mark) >= 3
    assert not list(up_child.find_cluster_pids(mark))
    assert other.poll() is None
    other.kill()
    other.wait()


def test_the_guard_kills_the_processes_of_a_killed_cluster(tmp_path: Path, mark: str) -> None:
    script = (
        "import os, subprocess, sys, time\nfrom sparkd.localcluster import process as up_child\n"
        f"up_child.start_cleanup_guard({mark!r})\nsubprocess.Popen(['sleep', '60'], env={{**os.environ, up_child.MARK: {mark!r}}})\n"
        "print('started', flush=True)\ntime.sleep(60)\n"
    )
    with subprocess.Popen([sys.executable, "-c", script], stdout=subprocess.PIPE) as cluster:
        assert cluster.stdout is not None
        assert cluster.stdout.readline() == b"started\n"
        until(lambda: list(up_child.find_cluster_pids(mark)))
        cluster.kill()
    until(lambda: not list(up_child.find_cluster_pids(mark)))


@pytest.mark.parametrize(
    ("shape", "reported"),
    [
        (Shape(recovery="none"), "supports only one master"),
        (Shape(masters=0), "--masters must be at least 1"),
        (Shape(zookeeper=0), "set --zookeeper to 1 or 3"),
    ],
)
def test_invalid_shapes_are_rejected(shape: Shape, reported: str) -> None:
    with pytest.raises(UpError, match=reported):
        shape.check()


def test_ports_are_consecutive_from_the_base_port() -> None:
    shape = Shape(masters=2, workers=1, zookeeper=3)
    base = min(up.free_ports(1)[0], 60000)
    while not all(up.is_free(base + step) for step in range(17)):
        base = up.free_ports(1)[0]
    ports = Ports(shape, base)
    found = [number for group in ports.zookeeper for number in group]
    found += [number for master in ports.masters for number in (master.port, master.rest, master.web)]
    found += [number for worker in ports.workers for number in (worker.port, worker.web)]
    assert found == list(range(base, base + 17))
    with (
        socket.create_server(("127.0.0.1", base + 3)),
        pytest.raises(UpError, match=f"17 consecutive free ports, but these are in use: {base + 3}"),
    ):
        Ports(shape, base)
    with pytest.raises(UpError, match="use 1024 to"):
        Ports(shape, 65530)


def test_other_ports_are_used_if_a_standard_port_is_taken() -> None:
    shape = Shape(masters=1, workers=0, recovery="none")
    try:
        blocker = socket.create_server(("127.0.0.1", 7077))
    except OSError:
        blocker = None  # Another process has the port, which serves the same purpose.
    try:
        ports = Ports(shape, usual=True)
        assert ports.moved
        assert ports.masters[0].port != 7077
    finally:
        if blocker:
            blocker.close()


def test_free_ports_are_free_and_differ() -> None:
    ports = up.free_ports(20)
    assert len(set(ports)) == 20
    assert all(up_shape.PORTS[0] <= port < up_shape.PORTS[1] for port in ports)


def test_two_processes_never_get_the_same_port() -> None:
    ours = up.free_ports(300)
    # The other process may use only one of our blocks, whose ports are still unbound.
    first = min(ours) // 100 * 100
    program = f"from sparkd.localcluster import spec; spec.PORTS = ({first}, {first + 100}); print(spec.free_ports(1))"
    done = subprocess.run([sys.executable, "-c", program], capture_output=True, text=True, check=False)
    assert "no free ports on 127.0.0.1" in done.stderr, done.stdout


def test_a_process_can_allocate_more_ports_than_the_range_has() -> None:
    for _ in range(130):
        assert len(set(up.free_ports(100))) == 100


def test_zookeeper_is_found_in_order(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(up_zookeeper, "DISTRIBUTION", tmp_path / "java")
    monkeypatch.setattr("importlib.util.find_spec", lambda _: None)
    environ = {"HOME": str(tmp_path)}
    with pytest.raises(up_zookeeper.MissingDependency, match=r"SPARK_HOME.*pip install pyspark.*--recovery filesystem"):
        up_zookeeper.find_class_path(environ, tmp_path / "scratch")
    (tmp_path / "java").mkdir()
    (tmp_path / "java" / "zookeeper.jar").touch()
    (tmp_path / "java" / "slf4j-api.jar").touch()
    (tmp_path / "java" / "unrelated.jar").touch()
    found = up_zookeeper.find_class_path(environ, tmp_path / "scratch")
    assert [Path(jar).name for jar in found] == ["zookeeper.jar", "slf4j-api.jar"]
    cache = tmp_path / ".cache" / "spark-ha"
    cache.mkdir(parents=True)
    with tarfile.open(cache / "zookeeper-3.9.5-spark-4.3.0.tar", "w") as tar:
        (tmp_path / "jar").touch()
        tar.add(tmp_path / "jar", "lib/zookeeper-3.9.5.jar")
    assert up_zookeeper.find_class_path(environ, tmp_path / "scratch") == [f"{tmp_path}/scratch/lib/*"]
    (tmp_path / "spark" / "jars").mkdir(parents=True)
    (tmp_path / "spark" / "jars" / "zookeeper-3.6.3.jar").touch()
    spark = {**environ, "SPARK_HOME": str(tmp_path / "spark")}
    assert up_zookeeper.find_class_path(spark, tmp_path / "scratch") == [f"{tmp_path}/spark/jars/*"]


def test_java_is_found_or_the_error_explains_the_fix(tmp_path: Path) -> None:
    with pytest.raises(up_zookeeper.MissingDependency, match="default-jre-headless"):
        up_zookeeper.find_java({"PATH": str(tmp_path)})
    with pytest.raises(up_zookeeper.MissingDependency, match="JAVA_HOME is"):
        up_zookeeper.find_java({"JAVA_HOME": str(tmp_path)})
    (tmp_path / "bin").mkdir()
    (tmp_path / "bin" / "java").touch(mode=0o755)
    assert up_zookeeper.find_java({"JAVA_HOME": str(tmp_path)}) == str(tmp_path / "bin" / "java")


def test_an_unreachable_server_is_reported_as_down() -> None:
    assert up_zookeeper.query_server_mode(up.free_ports(1)[0]) == "down"


def test_the_generated_description_and_configuration_files(tmp_path: Path) -> None:
    cluster = LocalCluster(tmp_path / "dir", masters=2, workers=1, recovery="filesystem", tokens=True)
    cluster._prepare_directory()
    cluster._configure_child_processes()
    cluster.write_description()
    described = json.loads((tmp_path / "dir" / "cluster.json").read_text())
    assert [master["name"] for master in described["masters"]] == ["master-1", "master-2"]
    assert all(process["pid"] is None for process in [*described["masters"], *described["workers"]])
    text = json.dumps(described)
    for name in ("secret_file", "token_key_file"):
        path = Path(described[name])
        assert path.stat().st_mode & 0o777 == 0o600
        assert path.read_text().strip() not in text
    for conf in (tmp_path / "dir").glob("*/conf/spark-defaults.conf"):
        assert conf.stat().st_mode & 0o777 == 0o600
    from sparkd.config.loader import load_master_settings, load_worker_settings

    master, worker = cluster.children["master-1"], cluster.children["worker-1"]
    settings = load_master_settings(master.command[4:], {"SPARK_CONF_DIR": str(tmp_path / "dir" / "master-1" / "conf")})
    assert (settings.recovery.mode, settings.recovery.directory) == ("FILESYSTEM", tmp_path / "dir" / "recovery")
    assert settings.rest.token_key
    found = load_worker_settings(worker.command[4:], {"SPARK_CONF_DIR": str(tmp_path / "dir" / "worker-1" / "conf")})
    assert found.cluster_secret == settings.cluster_secret
    assert len(found.masters) == 2


def test_the_pid_is_null_while_a_process_restarts(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    cluster = LocalCluster(tmp_path, masters=1, workers=0, recovery="filesystem")
    cluster._prepare_directory()
    cluster._configure_child_processes()
    reported: list[int | None] = []
    monkeypatch.setattr(cluster, "write_description", lambda: reported.append(cluster.describe()["masters"][0]["pid"]))
    master = cluster.children["master-1"]
    master.command = ["sleep", "60"]
    master.start()
    try:
        master.kill()
        until(lambda: len(reported) > 2)
        assert (
            reported[0] and reported[1] is None and reported[2] not in (None, reported[0])
        )  # `kill 0` would signal the caller's process group.
    finally:
        master.stop()


def test_a_directory_in_use_is_not_modified(tmp_path: Path) -> None:
    first = LocalCluster(tmp_path, masters=1, workers=0, recovery="filesystem")
    first._prepare_directory()
    first.write_description()
    before = {path: path.read_bytes() for path in tmp_path.rglob("*") if path.is_file()}
    second = LocalCluster(tmp_path, masters=1, workers=0, recovery="filesystem")
    with pytest.raises(UpError, match=rf"in use by another cluster \(process {os.getpid()}\).*--dir"), second:
        pass
    assert {path: path.read_bytes() for path in tmp_path.rglob("*") if path.is_file()} == before
    first.end_now()
    second._prepare_directory()


@pytest.mark.parametrize(
    ("argv", "reported"),
    [
        (["--recovery", "none", "--masters", "2"], "supports only one master"),
        (["--recovery", "filesystem", "--zookeeper", "3"], "cannot be used together"),
        (["--masters", "0"], "--masters"),
        (["--worker-memory", "2"], "--worker-memory"),
        (["--conf", "x"], "KEY=VALUE"),
        (["--base-port", "80"], "--base-port"),
    ],
)
def test_up_rejects_invalid_arguments(argv: list[str], reported: str, capsys: pytest.CaptureFixture[str]) -> None:
    assert cli.run(["up", *argv]) == 2
    err = capsys.readouterr().err
    assert reported in err
    assert err.count("\n") == 1
