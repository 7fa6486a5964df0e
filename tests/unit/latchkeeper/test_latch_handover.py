"""The order of the latchkeeper's steps in a handover and a fence, with a real process, a fake election and a virtual clock."""

import contextlib
import signal
import subprocess
from types import SimpleNamespace

import pytest
from latch_records import remember, start_of
from support.polling import DEADLINE_S, until

from latchkeeper import fence, stop, zk
from latchkeeper.config import Config
from latchkeeper.rules import Latch
from probes import proc

OWN, OTHER = Latch("_c_1-latch-0000000004", 0x111, 7, 0), Latch("_c_2-latch-0000000005", 0x222, 8, 0)


@pytest.fixture
def leader(tmp_path, monkeypatch):
    """The leader's process and configuration, and the election, whose `delete_latch` the test supplies."""
    config = Config("ZOOKEEPER", "own:8080", masters=("own:8080", "other:8080"), record=str(tmp_path / "master.json"))
    election = SimpleNamespace(latches=lambda: [OWN, OTHER])
    monkeypatch.setattr(zk, "Election", lambda *_, **__: contextlib.nullcontext(election))
    monkeypatch.setattr(zk, "connected_sessions", lambda _: {OWN.owner, OTHER.owner})
    with subprocess.Popen(["sleep", "600"]) as process:
        remember({"zookeeper": "fake:2181", "record": config.record}, process.pid, start_of(process.pid))
        yield SimpleNamespace(process=process, config=config, election=election)
        process.kill()


@pytest.fixture
def clock(monkeypatch):
    sleeps = []
    clock = SimpleNamespace(monotonic=lambda: sum(sleeps), sleep=sleeps.append)
    monkeypatch.setattr(fence, "time", clock)
    monkeypatch.setattr(stop, "time", clock)
    monkeypatch.setattr(proc, "own_process_age_s", lambda: 0.0)
    return clock


@pytest.mark.parametrize("response_lost", [False, True])
def test_handover_pauses_the_leader_deletes_its_latch_and_kills_it_last(leader, clock, monkeypatch, response_lost):
    steps, reports = [], iter(["STANDBY", "RECOVERING", "ALIVE"])

    def statuses(endpoints, _):
        steps.append(next(reports) if leader.process.poll() is None else "killed")
        return dict.fromkeys(endpoints, steps[-1])

    def delete(latch):
        until(lambda: proc.are_all_threads_stopped(leader.process.pid))
        steps.append(latch)
        if response_lost:
            raise zk.Unavailable("connection lost")

    monkeypatch.setattr(stop, "query_master_statuses", statuses)
    leader.election.delete_latch = delete
    stop.stop_master(leader.config, leader.process.pid)
    assert steps == ["STANDBY", OWN, *([] if response_lost else ["RECOVERING", "ALIVE"])]
    assert leader.process.wait(DEADLINE_S) == -signal.SIGKILL


def test_fence_deletes_only_the_dead_leaders_latch_after_the_delay(leader, clock):
    deleted = []
    leader.election.delete_latch = lambda latch: deleted.append((latch, clock.monotonic()))
    leader.process.kill()
    leader.process.wait()
    fence.fence_dead_master(leader.config)
    assert deleted == [(OWN, 2.0)]
