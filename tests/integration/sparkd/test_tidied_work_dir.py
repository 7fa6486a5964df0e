"""A cleanup job empties a worker's work directory, and the worker is killed. No driver may run twice or lose its exit code."""

from __future__ import annotations

import os
import shutil
import subprocess
import time
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest
from cluster_helpers import at_rest
from support import live_files
from support.polling import is_running, until

from sparkd.up import LocalCluster

pytestmark = pytest.mark.lease

OLD_S = 10 * 24 * 3600
WORKER = "worker-1"
BEATS = 20


@pytest.fixture(scope="module")
def full_cluster(tmp_path_factory: pytest.TempPathFactory) -> Iterator[LocalCluster]:
    """One master, one worker, no ZooKeeper."""
    with LocalCluster(tmp_path_factory.mktemp("tidied"), masters=1, workers=1, recovery="filesystem") as cluster:
        yield cluster


@pytest.fixture
def cluster(full_cluster: LocalCluster) -> Iterator[LocalCluster]:
    """The shared cluster, reset to idle before and after the test."""
    with at_rest(full_cluster):
        yield full_cluster


def by_age(work: Path) -> None:
    """`find work -type f -mtime +7 -delete`, when all but the journal is ten days old."""
    then = time.time() - OLD_S
    for path in live_files.find(work):
        if path.is_file() and path.name != "journal":
            os.utime(path, (then, then))
    subprocess.run(["find", work, "-type", "f", "-mtime", "+7", "-delete"], check=True)


def files(work: Path) -> None:
    """`find work -type f -delete`."""
    subprocess.run(["find", work, "-type", "f", "-delete"], check=True)


def contents(work: Path) -> None:
    """`rm -rf work/*`."""
    subprocess.run(["/bin/sh", "-c", f"rm -rf '{work}'/*"], check=True)


def pids_of(beat: Path) -> list[str]:
    """Return the PIDs that write to the file after this call."""
    seen = len(beat.read_text().splitlines())
    return until(lambda: len(lines := beat.read_text().splitlines()) > seen + BEATS and sorted(set(lines[seen + 1 :])))  # type: ignore[no-any-return]


@pytest.mark.parametrize("tidy", [by_age, files, contents, shutil.rmtree])
def test_no_driver_runs_twice_and_exit_codes_are_reported(cluster: LocalCluster, tmp_path: Path, tidy: Callable[[Path], None]) -> None:
    beat, go, gone = tmp_path / "beat", tmp_path / "go", tmp_path / "gone"
    beat.touch()
    supervised = cluster.submit("sh", "-c", f"while sleep 0.05; do echo $$ >> {beat}; done", supervise=True)
    waiting = cluster.submit("sh", "-c", f"while [ ! -e {go} ]; do sleep 0.05; done; exit 7")
    ending = cluster.submit("sh", "-c", f"echo $$ > {gone}.pid; while [ ! -e {gone} ]; do sleep 0.05; done; exit 3")
    before = pids_of(beat)
    pid = int(until(lambda: (path := Path(f"{gone}.pid")).exists() and path.read_text().strip()))
    for driver in (supervised, waiting, ending):
        cluster.wait_driver(driver, "RUNNING")

    tidy(cluster.work_dir(WORKER))
    cluster.kill(WORKER, restart=False)
    gone.touch()
    until(lambda: not is_running(pid))  # while there is no worker
    cluster.start_one(WORKER)

    assert cluster.wait_driver(ending, "FAILED", "ERROR", "FINISHED")["exit_code"] == 3
    cluster.wait_alive()
    assert pids_of(beat) == before and len(before) == 1
    go.touch()
    assert cluster.wait_driver(waiting, "FAILED", "ERROR", "FINISHED")["exit_code"] == 7
    row = cluster.client().driver(supervised)
    assert (row["state"], row["attempt"], row["runs"]) == ("RUNNING", 1, 1)
    assert cluster.wait_driver(cluster.submit("true"), "FINISHED")  # The worker still runs new drivers.
