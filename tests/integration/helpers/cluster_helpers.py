"""Helpers for tests on complete clusters: a leadership monitor, commands that record their own runs, and cluster reset."""

from __future__ import annotations

import contextlib
import os
import socket
import threading
import time
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path
from types import TracebackType

from support.polling import until

from sparkd.client.rest import Refused
from sparkd.up import LocalCluster, Master


@dataclass(frozen=True, slots=True)
class StatusSample:
    """One status response from a master. `asked` and `answered` are monotonic times in seconds."""

    master: str
    status: str
    epoch: int
    asked: float
    answered: float


class LeaderMonitor:
    """Polls all masters to detect two leaders: a master that reports ALIVE after another has reported ALIVE with a higher epoch."""

    def __init__(self, cluster: LocalCluster, every_s: float = 0.03) -> None:
        self.samples: list[StatusSample] = []
        self._cluster = cluster
        self._every_s = every_s
        self._stop = threading.Event()
        self._threads = [threading.Thread(target=self._ask, args=(master,), daemon=True) for master in cluster.ports.masters]

    def _ask(self, master: Master) -> None:
        while not self._stop.wait(self._every_s):
            asked = time.monotonic()
            answer = self._cluster.ask(master, "/sparkd/v1/leader", 20.0)  # A paused master responds when it resumes.
            if answer is None or not isinstance(answer.body, dict):
                continue
            epoch = (answer.body.get("epoch") or {}).get("number", 0)
            self.samples.append(StatusSample(master.name, str(answer.body.get("status")), int(epoch), asked, time.monotonic()))

    def __enter__(self) -> LeaderMonitor:
        for thread in self._threads:
            thread.start()
        return self

    def __exit__(self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None) -> None:
        self._stop.set()
        for thread in self._threads:
            thread.join(25)

    def leaders(self) -> list[tuple[str, int]]:
        """Return each (master, epoch) that reported ALIVE, ordered by epoch."""
        return sorted({(sample.master, sample.epoch) for sample in self.samples if sample.status == "ALIVE"}, key=lambda item: item[1])

    def two_leaders(self) -> list[tuple[StatusSample, StatusSample]]:
        """Return response pairs that prove two leaders: the second has a lower epoch, and was requested after the first arrived."""
        alive = [sample for sample in self.samples if sample.status == "ALIVE"]
        return [(one, other) for one in alive for other in alive if other.epoch < one.epoch and other.asked > one.answered]

    def statuses_after(self, master: str, after: float) -> list[str]:
        """Return a master's statuses for queries sent after `after`. Responses to earlier queries may be stale."""
        return [
            sample.status
            for sample in sorted(self.samples, key=lambda sample: sample.answered)
            if sample.master == master and sample.asked > after
        ]


class Traces:
    """A file to which commands append `start NAME PID` and `end NAME PID`, independently of sparkd's state."""

    def __init__(self, path: Path) -> None:
        self.path = path
        path.touch()

    def command(self, name: str, body: str = "true") -> list[str]:
        """Return a command that runs `body` and records its start and end."""
        return ["/bin/sh", "-c", f'echo "start {name} $$" >> {self.path}; {body}; echo "end {name} $$" >> {self.path}']

    def lines(self) -> list[list[str]]:
        """Return all entries in order."""
        return [line.split() for line in self.path.read_text().splitlines()]

    def starts(self, name: str = "") -> list[str]:
        """Return the names of the started commands in order, optionally filtered by `name`."""
        return [line[1] for line in self.lines() if line[0] == "start" and name in ("", line[1])]

    def ends(self, name: str = "") -> list[str]:
        """Return the names of the commands that ran to completion."""
        return [line[1] for line in self.lines() if line[0] == "end" and name in ("", line[1])]

    def pids(self, name: str) -> list[int]:
        """Return the PIDs of all runs."""
        return [int(line[2]) for line in self.lines() if line[0] == "start" and line[1] == name]


def refuses(port: int) -> bool:
    """Return whether connections to the port are refused."""
    try:
        socket.create_connection(("127.0.0.1", port), 1.0).close()
    except ConnectionRefusedError:
        return True
    except OSError:
        return False
    return False


def leading(cluster: LocalCluster) -> Master:
    """Wait for a leader and return it. `cluster.leader()` queries only once, and can miss a busy master."""
    name = cluster.wait_alive(workers=0)
    return next(master for master in cluster.ports.masters if master.name == name)


def standing_by(cluster: LocalCluster, count: int = 1) -> list[str]:
    """Wait for at least `count` standbys and return their names."""
    found: list[str] = until(lambda: len(names := cluster.standbys()) >= count and names, why="there are too few standbys")
    return found


@contextmanager
def at_rest(cluster: LocalCluster) -> Iterator[None]:
    """Reset the cluster before and after the block, so that all daemons are running and no driver is active."""
    rest(cluster)
    try:
        yield
    finally:
        rest(cluster)


def rest(cluster: LocalCluster) -> None:
    """Start stopped processes, resume paused processes and kill all drivers."""
    import signal

    for child in cluster.children.values():
        child.start()
    for child in cluster.children.values():
        if child.running:
            child.send_signal(signal.SIGCONT)
    if cluster.zookeeper:
        cluster.wait_quorum(60)
    cluster.wait_alive(60)
    cluster.wait_standbys(60)
    client = cluster.client()
    busy = [row["id"] for row in client.drivers() if row["state"] not in ("FINISHED", "FAILED", "KILLED", "ERROR")]
    for driver in busy:
        with contextlib.suppress(Refused):  # The driver may have finished in the meantime.
            client.kill(driver)
    for driver in busy:
        cluster.wait_driver(driver, "FINISHED", "FAILED", "KILLED", "ERROR", timeout_s=30)


def pids(cluster: LocalCluster, kind: str) -> dict[str, int]:
    """Return name -> PID of all processes of a kind."""
    return {name: child.pid for name, child in cluster.children.items() if name.startswith(kind)}


def in_ci() -> bool:
    """Return whether the tests run in CI, where all dependencies must be installed."""
    return os.environ.get("CI") == "true"
