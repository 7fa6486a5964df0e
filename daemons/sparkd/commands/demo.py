"""`sparkd demo`: start a local cluster, run a supervised driver, kill the leader, show the failover, and clean up."""

from __future__ import annotations

import shutil
import tempfile
import time
from pathlib import Path
from typing import TYPE_CHECKING, Any

from .common import Failure, create_command_parser, sparkd_command_name
from .up import require_linux

if TYPE_CHECKING:
    from ..up import LocalCluster

COUNTER = "n=0; while sleep 0.2; do n=$((n+1)); echo $n; done"


class StepPrinter:
    """Prints one line per step, with the time since the start."""

    def __init__(self) -> None:
        self._began = time.monotonic()

    def __call__(self, text: str) -> None:
        """Print a step."""
        print(f"[{time.monotonic() - self._began:5.1f} s] {text}", flush=True)


def _create_demo_cluster(directory: Path, recovery: str, report: StepPrinter) -> LocalCluster:
    """Return the demo cluster. It uses ZooKeeper if this host can run it, and a shared directory otherwise."""
    from ..localcluster.zookeeper import MissingDependency, find_class_path, find_java
    from ..up import LocalCluster

    if recovery != "filesystem":
        import os

        try:
            find_java(os.environ)
            find_class_path(os.environ, directory / "zookeeper")
        except MissingDependency as lack:
            if recovery == "zookeeper":
                raise Failure(str(lack)) from None
            report(f"{lack}")
            recovery = "filesystem"
    parts: dict[str, Any] = {"recovery": recovery or "zookeeper", "masters": 2, "workers": 2}
    return LocalCluster(directory, **parts)


def _read_counter_value(cluster: LocalCluster, driver_id: str) -> int:
    """Return the last number that the demo's counting driver printed, on any worker."""
    last = 0
    for worker in cluster.ports.workers:
        for path in cluster.work_dir(worker.name).rglob("stdout"):
            if driver_id in str(path):
                numbers = [line for line in path.read_text(errors="replace").split() if line.isdigit()]
                last = max(last, int(numbers[-1]) if numbers else 0)
    return last


def _demonstrate_failover(cluster: LocalCluster, report: StepPrinter) -> None:
    servers = f"{len(cluster.ports.zookeeper)} ZooKeeper servers, " if cluster.zookeeper else "a shared directory, "
    report(f"starting {servers}2 masters, 2 workers on 127.0.0.1")
    cluster.start()
    first = cluster.leader()
    report(f"up: {first} is the leader, {', '.join(cluster.standbys())} is standby; web UI: {_web_ui_url(cluster, first)}")

    driver = cluster.submit("sh", "-c", COUNTER, name="counter", supervise=True)
    cluster.wait_driver(driver, "RUNNING")
    end = time.monotonic() + 5
    while _read_counter_value(cluster, driver) < 5 and time.monotonic() < end:
        time.sleep(0.1)
    before = _read_counter_value(cluster, driver)
    report(f"submitted a counter: {driver} is RUNNING and has counted to {before}")

    pid = cluster.child(first).pid
    report(f"killing the leader {first} (kill -9 {pid}), then retrying a submission until a master accepts it")
    began = time.monotonic()
    cluster.kill(first)
    second = cluster.submit("echo", "accepted by the new leader", name="second")
    took = time.monotonic() - began
    leader = cluster.wait_alive()
    report(f"{leader} is the new leader and accepted {second} {took:.2f} s after the kill")
    row = cluster.wait_driver(second, "FINISHED")
    report(f"{second} completed: {row['state']}")

    time.sleep(1.0)
    row = cluster.client().driver(driver)
    after = _read_counter_value(cluster, driver)
    if row["state"] != "RUNNING" or row.get("attempt", 1) != 1 or after <= before:
        raise Failure(f"the counter did not keep running: {row['state']}, attempt {row.get('attempt')}, counted from {before} to {after}")
    report(f"{driver} kept running during the failover: it is still on attempt 1 and has counted to {after}")
    again = time.monotonic() + 10
    while first not in cluster.standbys() and time.monotonic() < again:
        time.sleep(0.1)
    report(f"{first} has restarted and is {cluster.statuses()[first]}")


def _web_ui_url(cluster: LocalCluster, name: str) -> str:
    return next(f"http://127.0.0.1:{master.web}" for master in cluster.ports.masters if master.name == name)


def run(argv: list[str]) -> int:
    """Run the demo."""
    options = create_command_parser(
        "demo",
        "Start a local cluster, submit a driver, kill the leader and show the failover.\n"
        "The demo does not need root and cleans up after itself.",
    )
    options.add_argument(
        "--recovery",
        choices=("zookeeper", "filesystem"),
        default="",
        help="recovery mode (default: zookeeper if it is available on this host)",
    )
    args = options.parse_args(argv)
    require_linux()
    from ..client.rest import ClientError
    from ..up import UpError

    report = StepPrinter()
    directory = Path(tempfile.mkdtemp(prefix="sparkd-demo-"))
    cluster: LocalCluster | None = None
    keep = False
    try:
        cluster = _create_demo_cluster(directory, args.recovery, report)
        _demonstrate_failover(cluster, report)
        cluster.stop()
    except (UpError, ClientError, Failure) as error:
        keep = True
        raise Failure(f"{error}\nthe logs are in {directory}") from None
    finally:
        if cluster is not None:
            cluster.end_now()
        if not keep:
            shutil.rmtree(directory, ignore_errors=True)
    report("done: all processes have stopped")
    sparkd = sparkd_command_name()
    print(f"Next: run `{sparkd} up` for a local cluster that keeps running, or `{sparkd} --help` to list all commands.")
    return 0
