"""Drill checks must detect bugs that are planted in real daemons, using the drill's own observer and load.

Each scenario runs twice. Without the bug, every check passes. With the bug, the intended check fails, and any other failed check must
have the same cause (for example, a master that keeps leading does not return as a standby).
"""

from __future__ import annotations

import os
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
from cluster_helpers import leading, standing_by
from drill_harness import SESSION_S, Plantable, Recorder, evaluated, failed, planned
from pyspark_apps import spark_home

pytestmark = pytest.mark.slow

#: Maximum seconds without a leader when the fence works. Without a fence, a standby must wait for the lease to expire. The lease is
#: 0.75 of the session timeout, and up to 0.1 of the timeout may already have elapsed.
FENCED_S = 0.62 * SESSION_S


@pytest.fixture(scope="module")
def cluster(zookeeper_jars: Path, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Plantable]:
    """Three masters, so that a standby remains when any master dies, and one ZooKeeper server."""
    environ = {**os.environ, "SPARK_HA_JARS": str(zookeeper_jars)}
    session = {"spark.sparkd.zookeeper.sessionTimeout": f"{SESSION_S:g}s"}
    made = Plantable(tmp_path_factory.mktemp("catch"), masters=3, workers=2, zookeeper=1, properties=session, environ=environ)
    with made as found:
        yield found


def settled(cluster: Plantable) -> None:
    """Wait until there is one leader and all other masters are standbys."""
    cluster.wait_alive()
    cluster.wait_standbys()


def failed_checks(recorder: Recorder, plan: dict[str, Any], **subject: float) -> dict[str, str]:
    """Return the failed checks. `subject` holds the thresholds under test."""
    checks = evaluated(recorder, plan, **subject)
    assert {check.name for check in checks} > {"two_leaders", "max_blindness_s", "submissions_lost"}, "the drill's checks are missing"
    return failed(checks)


# --- a fence


def kill_of(cluster: Plantable, directory: Path, drill: str, fence: str) -> dict[str, str]:
    """Kill the leader, or a standby, with this fence; return the checks that fail."""
    cluster.fence_fault = fence
    settled(cluster)
    plan = planned(cluster, drill, f"{drill}-{fence}")
    victim = plan["steps"][0]["host"]
    try:
        with Recorder(cluster, directory / "seat") as recorder:
            recorder.begin(plan["key"])
            with recorder.step(plan["steps"][0]):
                cluster.kill(victim)
            time.sleep(2)
            settled(cluster)
            recorder.finish()
            return failed_checks(recorder, plan, max_failover_s=FENCED_S)
    finally:
        cluster.fence_fault = ""


def test_a_leader_is_killed_and_fenced(cluster: Plantable, tmp_path: Path) -> None:
    assert kill_of(cluster, tmp_path, "leader_kill", "") == {}


def test_a_fence_that_does_nothing_fails_the_failover_threshold(cluster: Plantable, tmp_path: Path) -> None:
    wrong = kill_of(cluster, tmp_path, "leader_kill", "idle_fence")
    assert f"s, at most {FENCED_S:g} allowed" in wrong.pop("max_failover_s")
    assert wrong == {}


def test_a_standby_is_killed_and_fenced(cluster: Plantable, tmp_path: Path) -> None:
    assert kill_of(cluster, tmp_path, "standby_kill", "") == {}


def test_a_fence_that_deletes_the_leaders_latch_fails_the_leader_checks(cluster: Plantable, tmp_path: Path) -> None:
    wrong = kill_of(cluster, tmp_path, "standby_kill", "wrong_fence")
    assert wrong.pop("leader_changes")
    assert wrong.pop("latch_untouched")
    assert set(wrong) <= {"workers_same", "max_standby_back_s"}, wrong


# --- a master


def hang_of(cluster: Plantable, directory: Path, fault: str) -> dict[str, str]:
    """Pause the leader until another master takes over, resume it, and return the failed checks."""
    name = leading(cluster).name
    if fault:
        name = standing_by(cluster)[0]
        cluster.again(name, fault)
        settled(cluster)
        cluster.leads(name)
    settled(cluster)
    plan = planned(cluster, "leader_hang", f"hang-{fault}")
    injected, undone = (next(step for step in plan["steps"] if step["do"] == do) for do in ("fault", "undo"))
    assert injected["host"] == name
    with Recorder(cluster, directory / "seat") as recorder:
        recorder.begin(plan["key"])
        with recorder.step(injected):
            cluster.pause(name)
        recorder.wait_for_response(lambda one: one["status"] == "ALIVE")  # This is a new leader, because the paused master cannot respond.
        with recorder.step(undone):
            cluster.resume(name)
        word = "ALIVE" if fault else "STANDBY"
        recorder.wait_for_response(lambda one: one["name"] == name and one["status"] == word)
        if fault:
            cluster.again(name, "")
        settled(cluster)
        recorder.finish()
        return failed_checks(recorder, plan)


def test_a_paused_leader_resumes_as_a_standby(cluster: Plantable, tmp_path: Path) -> None:
    assert hang_of(cluster, tmp_path, "") == {}


def test_a_master_that_never_steps_down_fails_the_two_leaders_check(cluster: Plantable, tmp_path: Path) -> None:
    wrong = hang_of(cluster, tmp_path, "never_steps_down")
    assert "led at the same time" in wrong.pop("two_leaders")
    assert set(wrong) <= {"first_word_standby", "leader_changes"}, wrong


# --- a worker


def test_a_worker_that_kills_executors_at_a_failover_fails_the_executor_check(tmp_path: Path) -> None:
    """A real PySpark application runs through two failovers. Before the second, a worker restarts with the planted bug."""
    home = spark_home(tmp_path / "spark")
    environ = {**os.environ, "SPARK_HOME": str(home)}
    made = Plantable(tmp_path / "cluster", masters=2, workers=2, cores=3, memory_mb=1100, recovery="filesystem", environ=environ)
    with made as cluster, Recorder(cluster, tmp_path / "seat") as recorder:
        recorder.compute(home, 2)
        sound, wrong = (change_under_jobs(cluster, recorder, fault) for fault in ("", "kills_executors"))
    assert sound == {}
    assert "lost:" in wrong.pop("executors_lost")
    assert set(wrong) <= {"cores_same", "memory_same"}, wrong


def change_under_jobs(cluster: Plantable, recorder: Recorder, fault: str) -> dict[str, str]:
    """Kill the leader while jobs and submissions run; return the checks that fail."""
    if fault:
        cluster.again("worker-1", fault)
        cluster.wait_alive()
        recorder.jobs(2)
    settled(cluster)
    plan = planned(cluster, "leader_kill", f"kill-{fault}", jobs=True)
    recorder.begin(plan["key"])
    recorder.jobs(2)
    with recorder.step(plan["steps"][0]):
        cluster.kill(plan["victim"])
    time.sleep(1)
    settled(cluster)
    recorder.jobs(4)
    recorder.finish()
    return failed_checks(recorder, plan)
