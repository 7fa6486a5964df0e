"""A worker measures real process trees, and reports their usage."""

from __future__ import annotations

import contextlib
import os
import signal
import subprocess
import sys
from collections.abc import Callable, Iterator
from pathlib import Path
from unittest.mock import Mock

import pytest
from support.daemons.worker_harness import Master, command, ref, settings, until, working

from sparkd.core.values import ProcessRef, ProcessReport, Usage
from sparkd.processes import process_trees, sampling
from sparkd.processes.active_process import ActiveProcess
from sparkd.processes.process_trees import ProcessTrees, Reading
from sparkd.rpc import messages as wire
from sparkd.worker.daemon import Worker

BURN = """
import os, signal, sys, time
startup_s = time.process_time()
def burn(seconds):
    # On a slow machine, this work must still outweigh the interpreter's start and exit.
    until = time.process_time() + max(seconds, 5 * startup_s)
    while time.process_time() < until:
        pass
def step():
    print(flush=True)
    sys.stdin.readline()
"""


@contextlib.contextmanager
def tree(program: str) -> Iterator[Callable[[], Reading]]:
    """Run a program below a shell, which acts as the shim. The yielded function measures the tree at the program's next `step()`."""
    argv = ("sh", "-c", '"$@"; true', "sh", sys.executable, "-c", BURN + program)
    trees = ProcessTrees()
    with subprocess.Popen(argv, stdin=subprocess.PIPE, stdout=subprocess.PIPE, bufsize=0, start_new_session=True) as shell:

        def measure() -> Reading:
            assert shell.stdin and shell.stdout and shell.stdout.readline()
            trees.measure_trees([shell.pid])  # Forks are scanned from their second measurement on.
            reading = trees.measure_trees([shell.pid])[shell.pid]
            shell.stdin.write(b"\n")
            return reading

        yield measure


def test_forks_count_only_their_own_pages(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(process_trees, "PAGE_SCAN_S", 60.0)
    program = """
shared = bytearray(b"x") * (100 << 20)
for _ in range(3):
    if os.fork():
        os.wait()
        sys.exit()
    os.setsid()
step()
own = b"y" * (50 << 20)
step()
shared[::4096] = bytes(len(shared) // 4096)
step()
"""
    with tree(program) as measure:
        for expected_mb in (100, 150, 250):
            assert expected_mb <= measure().memory_bytes >> 20 < expected_mb + 30


def test_forks_are_estimated_without_a_page_scan(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(process_trees, "PAGE_SCAN_S", 0.0)
    with tree("shared = b'x' * (100 << 20)\nif os.fork(): os.wait()\nelse: own = b'y' * (50 << 20); step()") as measure:
        assert 150 <= measure().memory_bytes >> 20 < 180


@pytest.mark.parametrize("handler", ["SIG_IGN", "SIG_DFL"])
def test_cpu_time_of_an_exited_child_counts_once(handler: str) -> None:
    program = f"""
signal.signal(signal.SIGCHLD, signal.{handler})
if not os.fork():
    burn(0.4)
    step()
    os._exit(0)
try:
    os.wait()
except ChildProcessError:
    step()
else:
    step()
"""
    with tree(program) as measure:
        alive = measure().cpu_s
        assert 0.35 < alive <= measure().cpu_s < 1.5 * alive


def usage_of(worker: Worker) -> Usage:
    return next((report.usage for report in worker.running_processes() if report.usage), Usage())


async def test_usage_is_reported_and_survives_a_worker_restart(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(sampling, "SAMPLE_S", 0.02)
    master = await Master().start()
    given = settings(tmp_path / "work", master.port, heartbeat_s=0.05)
    program = f"""
signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGUSR1])
open({str(tmp_path / "pid")!r}, "w").write(str(os.getpid()))
burn(0.4)
held = b"x" * (100 << 20)
signal.sigwait([signal.SIGUSR1])
del held
signal.sigwait([signal.SIGUSR1])
"""

    def samples() -> list[Usage]:
        return [usage for message in master.messages if isinstance(message, wire.Heartbeat) for _, usage in message.samples]

    async with working(given, how="leave") as worker:
        await master.registered()
        master.launch(command(sys.executable, "-c", BURN + program))
        await until(lambda: any(usage.memory_mb >= 100 for usage in samples()), "a heartbeat with the usage")
        pid = int((tmp_path / "pid").read_text())
        os.kill(pid, signal.SIGUSR1)
        await until(lambda: usage_of(worker).memory_mb < 50, "the memory is freed")
        before = usage_of(worker)
    async with working(given):
        await master.registered(2)
        os.kill(pid, signal.SIGUSR1)
        final = (await master.report("FINISHED")).usage
    await master.stop()
    assert final is not None and (final.memory_mb, final.cores) == (0, 0)
    assert final.peak_memory_mb == before.peak_memory_mb >= 100 and final.peak_cores > 0
    assert 0.35 < before.cpu_s <= final.cpu_s < 1.5 * before.cpu_s


async def test_cpu_time_adds_up_over_runs_that_were_never_sampled(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(sampling, "SAMPLE_S", 3600.0)
    master = await Master().start()
    async with working(settings(tmp_path / "work", master.port)):
        await master.registered()
        program = "burn(0.3)\nif not os.path.exists('ran'): os.mkdir('ran'); sys.exit(1)"
        master.launch(command(sys.executable, "-c", BURN + program, supervise=True))
        report = await master.report("FINISHED", ref())
    await master.stop()
    assert report.runs == 2 and report.usage is not None and report.usage.cpu_s > 0.55


@pytest.mark.parametrize(("kind", "expected"), [("executor", True), ("driver", None)])
def test_an_executor_that_exits_before_a_sample_reports_its_unshared_state(tmp_path: Path, kind: str, expected: bool | None) -> None:
    (tmp_path / sampling.UNSHARED_STATE).touch()
    run = Mock(read_shim_spec=lambda: Mock(working_directory=None, directory=tmp_path, results=None))
    process = ActiveProcess(ProcessReport(ProcessRef(kind, "owner", 0), "RUNNING", 1, 1024), run=run)
    sampler = sampling.Sampler({}, tmp_path / "usage.json")
    sampler.record_exit(process, cpu_s=1.0)
    assert sampler.usage[process.ref].without_live_measurements().unshared_state is expected
