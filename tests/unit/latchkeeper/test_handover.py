"""A handover suspends the master, deletes its latch and kills it. After the suspension, the master must never run again."""

from __future__ import annotations

import signal
import socket
import subprocess
import sys
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest
from support import missing_pidfd
from support.fake_time import FakeTime
from support.polling import DEADLINE_S

from latchkeeper import record, rules, stop, zk
from latchkeeper.config import Config
from latchkeeper.process import Process, query_master_statuses
from latchkeeper.rules import Latch
from probes import proc

OWN = Latch("_c_1-latch-0000000003", owner=111, czxid=30, version=0)
NEXT = Latch("_c_2-latch-0000000004", owner=222, czxid=31, version=0)
#: A fake master that writes a file if it ever receives SIGCONT.
MASTER = """
import pathlib, signal, sys, time
signal.signal(signal.SIGCONT, lambda *_: pathlib.Path(sys.argv[1]).write_text("woken"))
print(flush=True)
while True:
    time.sleep(1)
"""


class Ensemble:
    """A fake of ZooKeeper and the standby master. It records deleted latches and simulates the takeover."""

    def __init__(self, pid: int) -> None:
        self.pid = pid
        self.deleted: list[Latch] = []
        self.paused_at_delete = False
        self.failure: Exception | None = None
        self.takes_over = True
        self.late = 0  # Number of status requests to the standby that time out.
        self.latches_now = [OWN, NEXT]

    def __call__(self, connect: str, directory: str, timeout_s: float) -> Ensemble:
        return self

    def __enter__(self) -> Ensemble:
        return self

    def __exit__(self, *_: object) -> None:
        return

    def latches(self) -> list[Latch]:
        return self.latches_now

    def delete_latch(self, latch: Latch) -> bool:
        self.paused_at_delete = proc.are_all_threads_stopped(self.pid)
        if self.failure:
            raise self.failure
        self.deleted.append(latch)
        return True

    def statuses(self, endpoints: tuple[str, ...], timeout_s: float) -> dict[str, str]:
        if self.late:
            self.late -= 1
            return dict.fromkeys(endpoints, rules.LATE)
        return dict.fromkeys(endpoints, "ALIVE" if self.deleted and self.takes_over else "STANDBY")


class Harness:
    """A real process in the role of the leader, with a fake ensemble."""

    def __init__(self, directory: Path, process: subprocess.Popen[bytes], monkeypatch: pytest.MonkeyPatch) -> None:
        self.process, self.woken = process, directory / "woken"
        self.ensemble = Ensemble(process.pid)
        monkeypatch.setattr(zk, "Election", self.ensemble)
        monkeypatch.setattr(zk, "connected_sessions", lambda _: {111, 222})
        monkeypatch.setattr(stop, "query_master_statuses", self.ensemble.statuses)
        self.config = Config(
            recovery_mode="ZOOKEEPER",
            page="h1:8080",
            zookeeper="h1:2181",
            masters=("h1:8080", "h2:8080"),
            record=str(directory / "master.json"),
            handover_timeout_s=0.5,
            stop_timeout_s=1.0,
        )
        held = record.Record(
            pid=process.pid,
            start=Process(process.pid).start,
            boot=proc.boot_id(),
            session=OWN.owner,
            node=OWN.name,
            czxid=OWN.czxid,
            zookeeper="h1:2181",
            zookeeper_dir="/spark",
            url="spark://h1:7077",
            recorded_at="2026-01-01T00:00:00",
        )
        record.save(self.config.record, held)

    def stop(self) -> str:
        """Stop the master, and verify that it has exited without being resumed."""
        result = stop.stop_master(self.config, self.process.pid)
        self.code = self.process.wait(DEADLINE_S)
        assert not self.woken.exists()
        return result


@pytest.fixture
def harness(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Harness]:
    with subprocess.Popen([sys.executable, "-c", MASTER, str(tmp_path / "woken")], stdout=subprocess.PIPE) as process:
        assert process.stdout is not None
        process.stdout.readline()
        try:
            yield Harness(tmp_path, process, monkeypatch)
        finally:
            process.kill()


def test_the_master_is_suspended_before_its_latch_is_deleted(harness: Harness) -> None:
    assert harness.stop() == "handed over"
    assert harness.ensemble.deleted == [OWN]
    assert harness.ensemble.paused_at_delete, "a running master would act as a second leader"
    assert harness.code == -signal.SIGKILL


@pytest.mark.parametrize("case", missing_pidfd.CASES)
def test_handover_works_without_pidfd(harness: Harness, monkeypatch: pytest.MonkeyPatch, case: str) -> None:
    missing_pidfd.disable(monkeypatch, case)
    assert harness.stop() == "handed over"
    assert harness.ensemble.paused_at_delete
    assert harness.code == -signal.SIGKILL


def test_reused_pid_is_not_signaled_without_pidfd(harness: Harness, monkeypatch: pytest.MonkeyPatch) -> None:
    missing_pidfd.disable(monkeypatch, "python-without-pidfd")
    earlier = Process(harness.process.pid)
    earlier.start -= 1
    earlier.send_signal(signal.SIGKILL)
    harness.process.terminate()
    assert harness.process.wait(DEADLINE_S) == -signal.SIGTERM


def test_a_slow_standby_is_queried_again(harness: Harness, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(stop, "JOIN_S", 60.0)
    harness.ensemble.late = 2
    assert harness.stop() == "handed over"
    assert harness.ensemble.deleted == [OWN]


def test_a_timeout_is_distinguished_from_a_refused_connection() -> None:
    with socket.create_server(("127.0.0.1", 0)) as silent:
        endpoint = f"127.0.0.1:{silent.getsockname()[1]}"
        assert query_master_statuses((endpoint,), 0.1) == {endpoint: rules.LATE}
    assert "ConnectionRefusedError" in query_master_statuses((endpoint,), 10.0)[endpoint]


@pytest.mark.parametrize("failure", [zk.Unavailable("the session is LOST"), OSError("no"), RuntimeError("a bug")])
def test_the_master_is_killed_after_an_error_during_the_handover(harness: Harness, failure: Exception) -> None:
    harness.ensemble.failure = failure
    assert harness.stop() == "handed over"
    assert harness.code == -signal.SIGKILL


def test_the_master_is_killed_in_time_if_no_standby_takes_over(harness: Harness, monkeypatch: pytest.MonkeyPatch) -> None:
    harness.ensemble.takes_over = False
    clock = FakeTime()
    monkeypatch.setattr(stop, "time", clock)
    monkeypatch.setattr(proc, "are_all_threads_stopped", lambda _: True)
    assert harness.stop() == "handed over"
    assert harness.code == -signal.SIGKILL
    assert clock.slept_s == pytest.approx(harness.config.handover_timeout_s, abs=2 * stop.POLL_S)


def without_a_record(harness: Harness) -> None:
    Path(harness.config.record).unlink()


def without_another_latch(harness: Harness) -> None:
    harness.ensemble.latches_now = [OWN]


def as_a_standby(harness: Harness) -> None:
    harness.ensemble.latches_now = [Latch("_c_2-latch-0000000001", owner=222, czxid=1, version=0), OWN]


def with_another_process_recorded(harness: Harness) -> None:
    held = record.load(harness.config.record)
    assert held is not None
    record.save(harness.config.record, record.Record(**{**vars(held), "start": held.start + 1}))


@pytest.mark.parametrize("spoil", [without_a_record, without_another_latch, as_a_standby, with_another_process_recorded])
def test_an_impossible_handover_falls_back_to_sigterm(
    harness: Harness, spoil: Callable[[Harness], None], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(stop, "JOIN_S", 0.3)
    spoil(harness)
    assert harness.stop() == "stopped"
    assert harness.ensemble.deleted == []
    assert harness.code == -signal.SIGTERM
