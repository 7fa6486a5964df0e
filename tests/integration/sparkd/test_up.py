"""Tests leadership and drivers in complete clusters with real ZooKeeper, while processes are killed, stopped and paused.

The tests rely on the statuses that masters report (cluster_helpers.LeaderMonitor) and on a file that the submitted commands write.
"""

from __future__ import annotations

import signal
import time
from collections.abc import Iterator
from pathlib import Path

import pytest
from cluster_helpers import LeaderMonitor, Traces, at_rest, leading, pids, rest, standing_by
from spark_programs import MARGIN_S
from support.polling import DEADLINE_S, is_running, until

from sparkd.up import LocalCluster

pytestmark = pytest.mark.lease

LONG = "while :; do sleep 0.1; done"

#: Some tests wait for the worker timeout or the default session timeout to expire.
SHORT_TIMEOUTS = {"spark.worker.timeout": "8s"}
#: A test with the mark `long_timeouts` needs neither timeout, and must also pass on a busy machine.
LONG_TIMEOUTS = {"spark.worker.timeout": "600s", "spark.sparkd.zookeeper.sessionTimeout": "30s"}
long_timeouts = pytest.mark.parametrize("full_cluster", [LONG_TIMEOUTS], ids=["long_timeouts"], indirect=True)


@pytest.fixture(scope="module")
def full_cluster(request: pytest.FixtureRequest, zookeeper_jars: Path, tmp_path_factory: pytest.TempPathFactory) -> Iterator[LocalCluster]:
    """Two masters, two workers, three ZooKeeper servers, shared by the tests that use the same timeouts."""
    patch = pytest.MonkeyPatch()
    patch.setenv("SPARK_HA_JARS", str(zookeeper_jars))
    import os

    properties = getattr(request, "param", SHORT_TIMEOUTS)
    cluster = LocalCluster(tmp_path_factory.mktemp("up"), masters=2, workers=2, environ=dict(os.environ), properties=properties)
    patch.undo()
    try:
        cluster.start(MARGIN_S)
        yield cluster
    finally:
        cluster.stop()


@pytest.fixture
def cluster(full_cluster: LocalCluster) -> Iterator[LocalCluster]:
    """The shared cluster, reset to idle before and after the test."""
    with at_rest(full_cluster):
        yield full_cluster


@pytest.fixture
def traces(tmp_path: Path) -> Traces:
    """The file in which submitted commands record their starts and exits."""
    return Traces(tmp_path / "traces")


def run_long(cluster: LocalCluster, traces: Traces, name: str = "long", **more: object) -> str:
    """Submit a command that runs until it is killed, wait until it has started, and return its driver id."""
    driver = cluster.submit(*traces.command(name, LONG), **more)  # type: ignore[arg-type]
    until(lambda: traces.pids(name))
    return driver


def epoch_of(cluster: LocalCluster) -> object:
    """Return the leader's epoch. The query must go to the leader, because a standby also responds."""
    answer = cluster.ask(leading(cluster), "/sparkd/v1/leader", 20.0)
    assert answer is not None and answer.body["epoch"]
    return answer.body["epoch"]


@pytest.mark.core
@long_timeouts
def test_a_killed_leader_is_fenced_and_running_drivers_continue(cluster: LocalCluster, traces: Traces) -> None:
    driver = run_long(cluster, traces)
    with LeaderMonitor(cluster) as monitor:
        first = leading(cluster).name
        before = len(cluster.fences)
        cluster.kill(first)
        second = cluster.submit(*traces.command("second"))
        cluster.wait_driver(second, "FINISHED")
        until(lambda: cluster.standbys() == [first])
    assert leading(cluster).name != first
    assert "fenced" in cluster.fences[before], "the session expired before the fence ran"
    assert monitor.two_leaders() == []
    row = cluster.client().driver(driver)
    assert (row["state"], row["attempt"]) == ("RUNNING", 1)
    assert traces.starts() == ["long", "second"]
    assert is_running(traces.pids("long")[0])


def test_killing_a_standby_does_not_affect_the_leader(cluster: LocalCluster) -> None:
    leader, standby = leading(cluster).name, standing_by(cluster)[0]
    epoch = epoch_of(cluster)
    cluster.kill(standby)
    until(lambda: cluster.child(standby).running and standby in cluster.standbys())
    assert leading(cluster).name == leader
    assert epoch_of(cluster) == epoch


@pytest.mark.core
@long_timeouts
def test_sigterm_hands_over(cluster: LocalCluster, traces: Traces) -> None:
    driver = run_long(cluster, traces)
    with LeaderMonitor(cluster) as monitor:
        first = leading(cluster).name
        before = len(cluster.fences)
        cluster.child(first).terminate()
        second = cluster.submit(*traces.command("second"))
        assert cluster.child(first).wait(DEADLINE_S)
        cluster.wait_driver(second, "FINISHED")
    assert "already gone" in cluster.fences[before], "the master must delete its own latch"
    assert monitor.two_leaders() == []
    assert cluster.client().driver(driver)["attempt"] == 1
    assert traces.starts() == ["long", "second"]


def test_a_paused_leader_is_replaced_and_resumes_as_a_standby(cluster: LocalCluster, traces: Traces) -> None:
    driver = run_long(cluster, traces)
    with LeaderMonitor(cluster) as monitor:
        first = leading(cluster).name
        cluster.pause(first)
        paused = time.monotonic()
        second = cluster.submit(*traces.command("second"), patience_s=30.0)
        cluster.wait_driver(second, "FINISHED")
        cluster.resume(first)
        until(lambda: monitor.statuses_after(first, paused))
        until(lambda: first in cluster.standbys())
    assert "ALIVE" not in monitor.statuses_after(first, paused)
    assert monitor.two_leaders() == []
    assert (cluster.client().driver(driver)["state"], traces.starts()) == ("RUNNING", ["long", "second"])


def test_killing_each_zookeeper_server_in_turn_causes_no_failover(cluster: LocalCluster) -> None:
    masters, leader = pids(cluster, "master"), leading(cluster).name
    with LeaderMonitor(cluster) as monitor:
        for number in (1, 2, 3):
            cluster.kill(f"zookeeper-{number}", restart=False)
            cluster.submit("true", patience_s=15.0)
            cluster.start_one(f"zookeeper-{number}")
            cluster.wait_quorum(60)
    assert monitor.leaders() == [(leader, monitor.leaders()[0][1])]
    assert pids(cluster, "master") == masters


def test_pausing_each_zookeeper_server_in_turn_causes_no_failover(cluster: LocalCluster) -> None:
    masters, leader = pids(cluster, "master"), leading(cluster).name
    with LeaderMonitor(cluster) as monitor:
        for number in (1, 2, 3):
            cluster.pause(f"zookeeper-{number}")
            cluster.submit("true", patience_s=20.0)
            cluster.resume(f"zookeeper-{number}")
            cluster.wait_quorum(60)
    assert pids(cluster, "master") == masters
    assert monitor.two_leaders() == []
    assert {name for name, _ in monitor.leaders()} == {leader}


def test_a_quorum_is_lost_and_comes_back(cluster: LocalCluster, traces: Traces) -> None:
    masters = pids(cluster, "master")
    driver = run_long(cluster, traces)
    short = cluster.submit(*traces.command("short", "sleep 3"))
    until(lambda: traces.pids("short"))
    with LeaderMonitor(cluster) as monitor:
        for number in (1, 2):
            cluster.kill(f"zookeeper-{number}", restart=False)
        until(lambda: "ALIVE" not in cluster.statuses().values(), 20)
        until(lambda: traces.ends("short"))
        for number in (1, 2):
            cluster.start_one(f"zookeeper-{number}")
        cluster.wait_alive(40)
        row = cluster.wait_driver(short, "FINISHED", "ERROR", "FAILED")
    assert row["state"] == "FINISHED"
    assert pids(cluster, "master") == masters
    assert monitor.two_leaders() == []
    assert cluster.client().driver(driver)["state"] == "RUNNING"
    assert sorted(traces.starts()) == ["long", "short"]


def test_a_driver_that_exits_while_there_is_no_leader_is_not_rerun(cluster: LocalCluster, traces: Traces) -> None:
    good = cluster.submit(*traces.command("good", "sleep 1"), supervise=True)
    bad = cluster.submit(*traces.command("bad", "sleep 1; exit 3"))
    until(lambda: traces.pids("good") and traces.pids("bad"))
    for name in pids(cluster, "master"):
        cluster.kill(name, restart=False)
    until(lambda: traces.ends("good") and not is_running(traces.pids("bad")[0]))
    for name in pids(cluster, "master"):
        cluster.start_one(name)
    assert cluster.wait_driver(good, "FINISHED", "ERROR", "FAILED")["state"] == "FINISHED"
    row = cluster.wait_driver(bad, "FINISHED", "ERROR", "FAILED")
    assert (row["state"], row["exit_code"]) == ("FAILED", 3)
    assert sorted(traces.starts()) == ["bad", "good"]


@pytest.mark.core
@long_timeouts
def test_a_restarted_worker_adopts_its_drivers(cluster: LocalCluster, traces: Traces) -> None:
    drivers = [run_long(cluster, traces, name, supervise=supervise) for name, supervise in (("a", True), ("b", False))]
    for worker in pids(cluster, "worker"):
        cluster.kill(worker)
    until(lambda: all(cluster.child(worker).starts > 1 for worker in pids(cluster, "worker")))
    cluster.wait_alive(DEADLINE_S)
    rows = [cluster.wait_driver(driver, "RUNNING") for driver in drivers]
    assert [row["attempt"] for row in rows] == [1, 1]
    assert traces.starts() == ["a", "b"]
    for name, driver in zip("ab", drivers, strict=True):
        assert is_running(traces.pids(name)[0])
        cluster.client().kill(driver)
        cluster.wait_driver(driver, "KILLED")
        until(lambda name=name: not is_running(traces.pids(name)[0]))  # type: ignore[misc]


def test_a_driver_that_exits_while_its_worker_is_down_is_not_rerun(cluster: LocalCluster, traces: Traces) -> None:
    driver = cluster.submit(*traces.command("short", "sleep 1"), supervise=True)
    until(lambda: traces.pids("short"))
    for worker in pids(cluster, "worker"):
        cluster.kill(worker, restart=False)
    until(lambda: traces.ends("short"))
    for worker in pids(cluster, "worker"):
        cluster.start_one(worker)
    assert cluster.wait_driver(driver, "FINISHED")["attempt"] == 1
    assert traces.starts() == ["short"]


def test_a_stopped_worker_kills_its_drivers_and_supervised_drivers_move(cluster: LocalCluster, traces: Traces) -> None:
    driver = run_long(cluster, traces, supervise=True)
    where = cluster.client().driver(driver)["worker_address"].split(":")[1]
    worker = next(one.name for one in cluster.ports.workers if str(one.port) == where)
    cluster.stop(worker)
    assert not is_running(traces.pids("long")[0])
    until(lambda: len(traces.pids("long")) == 2, 40, "it is not started on the other worker")
    row = cluster.wait_driver(driver, "RUNNING")
    assert row["attempt"] == 2
    assert not row["worker_address"].endswith(f":{where}")


def test_a_paused_worker_keeps_its_drivers_unless_they_were_relaunched(cluster: LocalCluster, traces: Traces) -> None:
    """A pause below the worker timeout changes nothing. After the timeout, supervised drivers move, and the worker kills its attempt."""
    again = run_long(cluster, traces, "again", supervise=True)
    others = [run_long(cluster, traces, name) for name in ("a", "b")]  # one on each worker
    rows = {row["id"]: row["worker_address"].split(":")[1] for row in cluster.client().drivers() if row["state"] == "RUNNING"}
    [once] = [driver for driver in others if rows[driver] == rows[again]]
    worker = next(one.name for one in cluster.ports.workers if str(one.port) == rows[again])
    cluster.pause(worker)
    time.sleep(2)
    cluster.resume(worker)
    assert [cluster.wait_driver(driver, "RUNNING")["attempt"] for driver in (again, once)] == [1, 1]
    cluster.pause(worker)
    until(lambda: len(traces.pids("again")) == 2, 40, "it is not started elsewhere")
    assert cluster.client().driver(once)["state"] == "UNKNOWN"
    cluster.resume(worker)
    cluster.wait_alive(DEADLINE_S)
    first, second = traces.pids("again")
    until(lambda: not is_running(first), 20, "the old attempt was not killed")
    assert is_running(second)
    assert cluster.wait_driver(again, "RUNNING")["attempt"] == 2
    assert cluster.wait_driver(once, "RUNNING")["attempt"] == 1
    assert sorted(traces.starts()) == ["a", "again", "again", "b"]


@long_timeouts
def test_a_new_leader_does_not_wait_for_a_dead_worker(cluster: LocalCluster, traces: Traces) -> None:
    leader = leading(cluster).name
    cluster.kill("worker-1", restart=False)
    cluster.kill(leader)
    driver = cluster.submit(*traces.command("next"))
    cluster.wait_driver(driver, "FINISHED")
    assert sorted(row["state"] for row in cluster.client().workers()) == ["ALIVE", "UNKNOWN"], "the leader waited for the dead worker"


@pytest.mark.core
@long_timeouts
def test_queued_drivers_keep_ids_and_order_and_run_once_through_failovers(cluster: LocalCluster, traces: Traces) -> None:
    blockers = [run_long(cluster, traces, f"block{number}", cores=4) for number in (1, 2)]
    queued = [cluster.submit(*traces.command(f"q{number}"), cores=4) for number in range(6)]
    with LeaderMonitor(cluster) as monitor:
        for _ in range(3):
            cluster.kill(leading(cluster).name)
            cluster.wait_alive(DEADLINE_S)
            until(lambda: len(cluster.standbys()) == 1)
        states = {row["id"]: row["state"] for row in cluster.client().drivers()}
        assert [states[driver] for driver in queued] == ["SUBMITTED"] * 6
        cluster.client().kill(blockers[0])
        for driver in queued:
            cluster.wait_driver(driver, "FINISHED")
    assert monitor.two_leaders() == []
    assert [name for name in traces.starts() if name.startswith("q")] == [f"q{number}" for number in range(6)]


def test_submissions_through_a_failover_are_run_once_each(cluster: LocalCluster, traces: Traces) -> None:
    """Each submission has its own request id. Every acknowledged submission must run exactly once."""
    from concurrent.futures import ThreadPoolExecutor

    def submit(number: int) -> str:
        return cluster.submit(*traces.command(f"s{number}"), request_id=f"through-{number}-{id(traces)}", patience_s=30.0)

    with ThreadPoolExecutor(4) as pool:
        first = [pool.submit(submit, number) for number in range(20)]
        cluster.kill(leading(cluster).name)
        second = [pool.submit(submit, number) for number in range(20, 40)]
        drivers = [one.result() for one in (*first, *second)]
    assert len(set(drivers)) == 40
    for driver in drivers:
        cluster.wait_driver(driver, "FINISHED", timeout_s=60)
    assert sorted(traces.starts()) == sorted(f"s{number}" for number in range(40))


def test_random_bytes_on_the_rpc_port_do_not_crash_a_master(cluster: LocalCluster) -> None:
    import random
    import socket

    before = pids(cluster, "master")
    source = random.Random(7)  # noqa: S311 no secret
    for master in cluster.ports.masters:
        for first in (b"\x00", b"\xa5", b"\xa5\x01", b"GET / HTTP/1.1\r\n\r\n", b""):
            with socket.create_connection(("127.0.0.1", master.port), 5) as connection:
                connection.sendall(first + source.randbytes(4096))
    cluster.submit("true")
    assert pids(cluster, "master") == before


def test_a_worker_with_the_wrong_secret_is_rejected(cluster: LocalCluster, tmp_path: Path) -> None:
    import subprocess
    import sys

    secret = tmp_path / "secret"
    secret.write_text("something else altogether")
    secret.chmod(0o600)
    conf = tmp_path / "spark-defaults.conf"
    conf.write_text(f"spark.sparkd.secretFile {secret}\n")
    flags = ["-h", "127.0.0.1", "--webui-port", "0", "-d", str(tmp_path / "work"), "--properties-file", str(conf), cluster.master_url]
    log = tmp_path / "log"
    with log.open("wb") as out:
        worker = subprocess.Popen([sys.executable, "-m", "sparkd.cli", "worker", *flags], stdout=out, stderr=out)
    try:
        until(lambda: "secret" in log.read_text().lower().replace("secretfile", ""))
        assert len(cluster.client().workers()) == 2
        assert worker.poll() is None  # The worker keeps retrying.
    finally:
        worker.send_signal(signal.SIGTERM)
        worker.wait(15)
    rest(cluster)


def test_the_store_is_read_without_a_leader_and_secrets_stay_hidden(cluster: LocalCluster, traces: Traces) -> None:
    import json
    import os
    import subprocess
    import sys

    driver = run_long(cluster, traces, environment={"HUSH": "a very secret value"})
    command = [sys.executable, "-m", "sparkd.cli", "state", "--store", "--json"]
    environ = {**os.environ, "SPARK_CONF_DIR": str(cluster.directory / "master-1" / "conf")}
    for name in pids(cluster, "master"):
        cluster.kill(name, restart=False)
    done = subprocess.run(command, env=environ, capture_output=True, text=True, timeout=60, check=True)
    state = json.loads(done.stdout)
    assert driver in {record["id"] for record in state["records"] if record["kind"] == "driver"}
    assert "a very secret value" not in done.stdout
    shown = subprocess.run([*command[:3], "epoch", "show", "--json"], env=environ, capture_output=True, text=True, timeout=60, check=True)
    epoch = json.loads(shown.stdout)
    assert (epoch["cluster_id"], epoch["number"]) == (state["cluster_id"], state["epoch"])
    assert epoch["led"] is False
