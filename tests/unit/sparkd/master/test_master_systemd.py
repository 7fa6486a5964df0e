"""Tests for systemd's notification protocol, against a socket that the test creates."""

from __future__ import annotations

import asyncio
import contextlib
import os
import signal
import socket
from collections.abc import Iterator
from pathlib import Path

import pytest
from support.daemons import worker_harness
from support.daemons.master_harness import TRUE, alive, settings, until
from support.memory_engine import MemoryEngine
from support.polling import DEADLINE_S

from sparkd.errors import NotDurable
from sparkd.master.daemon import Master
from sparkd.master.run import run_master
from sparkd.util.systemd import Notifier


@pytest.fixture
def manager(tmp_path: Path) -> Iterator[socket.socket]:
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as listening:
        listening.bind(str(tmp_path / "notify"))
        listening.settimeout(DEADLINE_S)
        yield listening


def test_state_changes_are_sent(manager: socket.socket) -> None:
    notifier = Notifier({"NOTIFY_SOCKET": manager.getsockname()})
    notifier.notify_ready("STANDBY, leader: none")
    assert manager.recv(1000) == b"READY=1\nSTATUS=STANDBY, leader: none"
    notifier.notify_status("two\nlines=1")
    assert manager.recv(1000) == b"STATUS=two lines=1", "a line break would begin another assignment"
    notifier.notify_stopping()
    assert manager.recv(1000) == b"STOPPING=1"
    notifier.close()
    notifier.notify_status("after the end")


def test_abstract_socket() -> None:
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as listening:
        name = f"sparkd-test-{os.getpid()}"
        listening.bind("\0" + name)
        listening.settimeout(DEADLINE_S)
        Notifier({"NOTIFY_SOCKET": "@" + name}).notify_ready("x")
        assert listening.recv(1000).startswith(b"READY=1")


def test_nothing_is_sent_without_a_notify_socket(tmp_path, monkeypatch, notifications):
    monkeypatch.chdir(tmp_path)  # The relative path then names the listening socket.
    for value in ("", "notify", str(tmp_path / "gone")):
        notifier = Notifier({"NOTIFY_SOCKET": value} if value else {})
        notifier.notify_ready("x")
        notifier.close()
    assert notifications() == []


def test_the_event_loop_sends_watchdog_keep_alives(manager: socket.socket) -> None:
    manager.setblocking(False)

    async def run() -> int:
        notifier = Notifier({"NOTIFY_SOCKET": manager.getsockname(), "WATCHDOG_USEC": "60000", "WATCHDOG_PID": str(os.getpid())})
        notifier.send_watchdog_keepalives(asyncio.get_running_loop())
        answers = 0
        while answers < 3:
            await asyncio.sleep(0.005)
            try:
                assert manager.recv(100) == b"WATCHDOG=1"
                answers += 1
            except BlockingIOError:
                pass
        notifier.close()
        return answers

    assert asyncio.run(asyncio.wait_for(run(), DEADLINE_S)) == 3


@pytest.mark.parametrize(
    ("environment", "seconds"),
    [
        ({}, None),
        ({"WATCHDOG_USEC": "10000000"}, 10.0),
        ({"WATCHDOG_USEC": "10000000", "WATCHDOG_PID": "1"}, None),
        ({"WATCHDOG_USEC": "0"}, None),
        ({"WATCHDOG_USEC": "-5"}, None),
        ({"WATCHDOG_USEC": "soon"}, None),
    ],
)
def test_watchdog_interval(environment: dict[str, str], seconds: float | None) -> None:
    assert Notifier(environment).watchdog_s == seconds


@pytest.fixture
def notifications(manager, monkeypatch):
    """Give daemons the environment of a unit with a watchdog. Return a function that returns all notifications so far."""
    monkeypatch.setenv("NOTIFY_SOCKET", manager.getsockname())
    monkeypatch.setenv("WATCHDOG_USEC", "600000000")
    monkeypatch.delenv("WATCHDOG_PID", raising=False)
    manager.setblocking(False)
    received = []

    def read():
        with contextlib.suppress(BlockingIOError):
            while True:
                received.extend(manager.recv(1000).decode().splitlines())
        return received

    return read


async def test_master_notifies_systemd_and_hands_over_on_sigterm(harness, notifications):
    running = asyncio.create_task(run_master(settings(), MemoryEngine(harness.ensemble)))
    await until(lambda: {"READY=1", "WATCHDOG=1"} <= set(notifications()))
    standby = await harness.master()
    signal.raise_signal(signal.SIGTERM)
    assert await running == 0
    await alive(standby)


async def test_worker_notifies_systemd(tmp_path, notifications):
    async with worker_harness.working(worker_harness.settings(tmp_path / "work")):
        await until(lambda: {"READY=1", "WATCHDOG=1"} <= set(notifications()))


async def test_master_shows_a_store_error_to_systemd_and_the_web_ui(harness, notifications):
    harness.masters.append(leader := Master(settings(), MemoryEngine(harness.ensemble), Notifier()))
    await leader.start()
    await until(lambda: notifications() and leader.cluster())
    harness.ensemble.refuse = "No space left on device"
    with pytest.raises(NotDurable):
        await leader.submit(TRUE)
    await until(lambda: harness.ensemble.refuse in notifications()[-1])
    assert harness.ensemble.refuse in leader.coordination_status()["trouble"]
