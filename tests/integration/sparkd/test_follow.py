"""`sparkd submit --follow`, `--wait` and `sparkd logs` as processes, against a real cluster."""

from __future__ import annotations

import contextlib
import re
import signal
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

import pytest
from cluster_helpers import standing_by
from support.polling import until

from sparkd.up import LocalCluster

pytestmark = pytest.mark.lease

ROTATION = {"spark.sparkd.log.maxBytes": "64k", "spark.sparkd.log.keep": "2"}
#: Each step writes 100 kB to both streams, and then waits for a file. The logs keep at least 128 KiB.
STEPS = """\
import pathlib, sys, time
for step in range(4):
    for stream in (sys.stdout, sys.stderr):
        stream.write("".join(f"{step} {line:07}\\n" for line in range(10_000)))
        stream.flush()
    while not pathlib.Path(sys.argv[1], str(step)).exists():
        time.sleep(0.02)
print("no newline", end="")
sys.exit(7)
"""


@pytest.fixture(scope="module")
def cluster(tmp_path_factory: pytest.TempPathFactory) -> Iterator[LocalCluster]:
    with LocalCluster(tmp_path_factory.mktemp("cluster"), masters=2, workers=1, recovery="filesystem", properties=ROTATION) as running:
        yield running


@contextlib.contextmanager
def sparkd(cluster: LocalCluster, directory: Path, command: str, *arguments: str, pipe: bool = False) -> Iterator[subprocess.Popen[bytes]]:
    """Run a command whose output goes to the files `out` and `err`, or whose stdout is a pipe."""
    masters = ",".join(f"{host}:{port}" for host, port in cluster.rest)
    argv = [sys.executable, "-m", "sparkd.cli", command, "--masters", masters, *arguments]
    with (
        (directory / "out").open("wb") as out,
        (directory / "err").open("wb") as err,
        subprocess.Popen(argv, stdout=subprocess.PIPE if pipe else out, stderr=err, env={"LANG": "C.UTF-8"}) as process,
    ):
        try:
            yield process
        finally:
            process.kill()


def running_driver(directory: Path) -> str:
    return str(until(lambda: re.search(r"(driver-\S+) RUNNING", (directory / "err").read_text()), 60)[1])


def test_output_is_complete_through_rotation_a_leader_kill_and_a_worker_kill(cluster: LocalCluster, tmp_path: Path) -> None:
    out, err = tmp_path / "out", tmp_path / "err"
    standing_by(cluster)
    with sparkd(cluster, tmp_path, "submit", "--follow", "--", sys.executable, "-c", STEPS, str(tmp_path)) as process:
        for step, victim in enumerate((cluster.wait_alive(), "worker-1", "", "worker-1")):
            until(lambda last=f"{step} 0009999\n": last in out.read_text() and last in err.read_text(), 90)
            if victim:
                cluster.kill(victim)
            (tmp_path / str(step)).touch()
        assert process.wait(90) == 7
    lines = "".join(f"{step} {line:07}\n" for step in range(4) for line in range(10_000))
    assert out.read_text() == lines + "no newline"
    assert re.sub(r"(driver-|sparkd submit: .*Retrying|waiting for a leader).*\n", "", err.read_text()) == lines
    with sparkd(cluster, tmp_path, "logs", "--stdout", running_driver(tmp_path)) as process:
        assert process.wait(60) == 0
    deleted = int(re.findall(r"deleted (\d+) bytes", err.read_text())[0])
    assert out.read_text() == lines[deleted:] + "no newline"


@pytest.mark.parametrize(
    ("script", "code"), [("seq 200000", 122), ("seq 200000 >&2", 0), ("seq 200000; exit 7", 7), ("seq 200000; exit 122", 1)]
)
def test_only_a_successful_job_with_a_gap_in_stdout_gives_122(cluster: LocalCluster, tmp_path: Path, script: str, code: int) -> None:
    program = f"until test -e {tmp_path}/go; do sleep 0.1; done; {script}"
    with sparkd(cluster, tmp_path, "submit", "--follow", "--", "sh", "-c", program) as process:
        driver_id = running_driver(tmp_path)
        process.send_signal(signal.SIGSTOP)
        (tmp_path / "go").touch()
        cluster.wait_driver(driver_id, "FINISHED", "FAILED", timeout_s=60)
        process.send_signal(signal.SIGCONT)
        assert process.wait(60) == code
    assert "Log rotation deleted" in (tmp_path / "err").read_text()


@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM])
def test_a_signal_kills_the_followed_driver(cluster: LocalCluster, tmp_path: Path, number: signal.Signals) -> None:
    program = "trap 'echo cleaned up; exit 0' TERM; echo ready; sleep 600 & wait"
    with sparkd(cluster, tmp_path, "submit", "--follow", "--", "sh", "-c", program) as process:
        until((tmp_path / "out").read_text, 60)
        process.send_signal(number)
        assert process.wait(60) == 128 + number
    assert (tmp_path / "out").read_text() == "ready\ncleaned up\n"
    assert cluster.client().driver(running_driver(tmp_path))["state"] == "KILLED"


def test_a_signal_kills_the_driver_while_the_output_is_blocked(cluster: LocalCluster, tmp_path: Path) -> None:
    with sparkd(cluster, tmp_path, "submit", "--follow", "--", "sh", "-c", "seq 25000; sleep 600", pipe=True) as process:
        assert process.stdout is not None
        assert process.stdout.read(1) == b"1"
        process.terminate()
        cluster.wait_driver(re.findall(r"driver-\S+", (tmp_path / "err").read_text())[0], "KILLED", timeout_s=60)
        process.stdout.close()
        assert process.wait(60) == 143


@pytest.mark.parametrize(("number", "code"), [(signal.SIGINT, 130), (signal.SIGTERM, -signal.SIGTERM)])
def test_wait_reports_that_it_leaves_the_driver_running(cluster: LocalCluster, tmp_path: Path, number: signal.Signals, code: int) -> None:
    previous = signal.signal(signal.SIGINT, signal.default_int_handler)  # A background test run ignores SIGINT, as would its children.
    try:
        with sparkd(cluster, tmp_path, "submit", "--wait", "--memory", "64m", "--", "sleep", "600") as process:
            driver_id = running_driver(tmp_path)
            process.send_signal(number)
            assert process.wait(60) == code
    finally:
        signal.signal(signal.SIGINT, previous)
    assert f"{driver_id} was not killed" in (tmp_path / "err").read_text()
    assert not cluster.client().driver(driver_id)["kill_requested"]
