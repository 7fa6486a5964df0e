"""Run the latchkeeper's commands on real processes while ZooKeeper is down. They must finish in time and signal no other process."""

from __future__ import annotations

import json
import os
import signal
import socket
import subprocess
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest
from latch_records import remember, start_of
from support.polling import DEADLINE_S
from support.project import ROOT

from latchkeeper import record

DAEMONS = ROOT / "daemons"
IGNORES = "import signal, time; signal.signal(signal.SIGTERM, signal.SIG_IGN); print(flush=True); time.sleep(3600)"
OBEYS = "import time; print(flush=True); time.sleep(3600)"
#: Like `python -m latchkeeper`, but imports kazoo before any timer starts, because the import is slow on a busy machine.
PROGRAM = """
import runpy
import kazoo.client
runpy.run_module("latchkeeper", run_name="__main__", alter_sys=True)
"""


@contextmanager
def child(code: str) -> Iterator[subprocess.Popen[bytes]]:
    """Run a process that acts as the master."""
    with subprocess.Popen([sys.executable, "-c", code], stdout=subprocess.PIPE) as process:
        assert process.stdout is not None
        process.stdout.readline()
        try:
            yield process
        finally:
            process.kill()


@contextmanager
def silent_server() -> Iterator[str]:
    """Yield the address of a server that accepts connections but never responds, like a suspended ZooKeeper."""
    with socket.create_server(("127.0.0.1", 0)) as server:
        yield f"127.0.0.1:{server.getsockname()[1]}"


@pytest.fixture
def settings(tmp_path: Path) -> dict[str, Any]:
    return {
        "recovery_mode": "ZOOKEEPER",
        "page": "127.0.0.1:1",
        "zookeeper": "127.0.0.1:1",
        "masters": ["127.0.0.1:1", "127.0.0.1:2"],
        "record": str(tmp_path / "master.json"),
        "pid_file": str(tmp_path / "pid"),
        # The fence deducts its startup time, up to this delay, so it gives up before its alarm fires even on a busy machine.
        "fence_delay_s": 1.5,
        "fence_timeout_s": 2.0,
        "stop_timeout_s": 1.0,
    }


def call(settings: dict[str, Any] | str, tmp_path: Path, *arguments: str) -> tuple[int, str]:
    """Run the latchkeeper, and return its exit code and its output."""
    config = tmp_path / "latchkeeper.json"
    config.write_text(settings if isinstance(settings, str) else json.dumps(settings))
    command = [sys.executable, "-c", PROGRAM, "--config", str(config), *arguments]
    done = subprocess.run(command, env=os.environ | {"PYTHONPATH": str(DAEMONS)}, capture_output=True, text=True, timeout=DEADLINE_S)
    return done.returncode, done.stdout + done.stderr


def test_fence_succeeds_without_a_record_or_a_valid_configuration(tmp_path: Path, settings: dict[str, Any]) -> None:
    code, output = call(settings, tmp_path, "fence")
    assert (code, "nothing recorded" in output) == (0, True)
    code, output = call("{", tmp_path, "fence")
    assert (code, "not JSON" in output) == (0, True)


def test_fence_does_nothing_for_a_running_process(tmp_path: Path, settings: dict[str, Any]) -> None:
    with child(OBEYS) as process:
        remember(settings, process.pid, start_of(process.pid))
        code, output = call(settings, tmp_path, "fence")
        assert (code, "process alive" in output) == (0, True)
        assert process.poll() is None


@pytest.mark.parametrize("away", ["refused", "silent"])
def test_fence_gives_up_in_time_while_zookeeper_is_down(tmp_path: Path, settings: dict[str, Any], away: str) -> None:
    with silent_server() as endpoint:
        if away == "silent":
            settings["zookeeper"] = endpoint
        remember(settings, 2**22 + 1, 1)
        code, output = call(settings, tmp_path, "fence")
    assert (code, "given up" in output) == (0, True)
    assert "fence_timeout_s has expired" not in output, "the fence must give up before its alarm fires"


def test_fence_treats_a_reused_pid_as_dead_and_does_not_signal_it(tmp_path: Path, settings: dict[str, Any]) -> None:
    with child(OBEYS) as process:
        remember(settings, process.pid, start_of(process.pid) - 1)
        _, output = call(settings, tmp_path, "fence")
        assert "given up" in output  # This result means that the fence considered the master dead and tried ZooKeeper.
        assert process.poll() is None


@pytest.mark.parametrize("away", ["refused", "silent"])
@pytest.mark.parametrize("recorded", [True, False])
def test_stop_skips_the_handover_while_zookeeper_is_down(tmp_path: Path, settings: dict[str, Any], away: str, recorded: bool) -> None:
    with silent_server() as endpoint, child(OBEYS) as process:
        if away == "silent":
            settings["zookeeper"] = endpoint
        if recorded:
            remember(settings, process.pid, start_of(process.pid))
        code, output = call(settings, tmp_path, "stop", "--pid", str(process.pid))
        assert (code, "stopped" in output) == (0, True)
        assert process.wait(DEADLINE_S) == -signal.SIGTERM, "SIGKILL would mean a handover without a standby"


def test_stop_with_a_broken_configuration_still_stops(tmp_path: Path) -> None:
    with child(OBEYS) as process:
        code, output = call("{", tmp_path, "stop", "--pid", str(process.pid))
        assert (code, "not JSON" in output) == (0, True)
        assert process.wait(DEADLINE_S) == -signal.SIGTERM


def test_stop_gives_up_on_a_process_that_ignores_sigterm(tmp_path: Path, settings: dict[str, Any]) -> None:
    with child(IGNORES) as process:
        code, output = call(settings, tmp_path, "stop", "--pid", str(process.pid))
        assert (code, "did not end on SIGTERM" in output) == (0, True)
        assert process.poll() is None, "sending SIGKILL is left to systemd"


def test_stop_signals_only_the_given_process(tmp_path: Path, settings: dict[str, Any]) -> None:
    """A different process must not be signalled just because the latch record names it."""
    with child(OBEYS) as other, child(OBEYS) as process:
        remember(settings, other.pid, start_of(other.pid))
        call(settings, tmp_path, "stop", "--pid", str(process.pid))
        assert process.wait(DEADLINE_S) == -signal.SIGTERM
        assert other.poll() is None


@pytest.mark.parametrize("pid", ["", "0x1", "4194999"])
def test_stop_succeeds_without_a_process(tmp_path: Path, settings: dict[str, Any], pid: str) -> None:
    code, output = call(settings, tmp_path, "stop", "--pid", pid)
    assert (code, "nothing to stop" in output) == (0, True)


def test_run_needs_an_election_and_a_connect_string(tmp_path: Path, settings: dict[str, Any]) -> None:
    code, output = call(settings | {"recovery_mode": "FILESYSTEM"}, tmp_path, "run")
    assert (code, "has no leader election" in output) == (1, True)
    code, output = call(settings | {"zookeeper": "h:x"}, tmp_path, "run")
    assert (code, "is not host:port" in output) == (1, True)


def test_guard_allows_the_stop_if_the_master_is_unreachable(tmp_path: Path, settings: dict[str, Any]) -> None:
    code, output = call(settings, tmp_path, "guard")
    assert (code, "web UI is unavailable" in output) == (0, True)


def test_status_reports_zookeeper_errors(tmp_path: Path, settings: dict[str, Any]) -> None:
    held = remember(settings, 2**22 + 1, 1)
    code, output = call(settings, tmp_path, "status", "--json")
    report = json.loads(output)
    assert (code, report["verdict"], report["place"]) == (0, "dead", None)
    assert report["record"]["session"] == held.session
    assert "127.0.0.1:1" in report["problem"]
    record.save(settings["record"], replace(held, boot="x"))
    assert "another boot" in call(settings, tmp_path, "status")[1]
