"""With Apache's masters, the drill's observer and checks must detect a fence that does nothing."""

from __future__ import annotations

import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

import planted
import pytest
from drill_harness import ObserverHost, evaluated, failed
from ensemble import Ensemble
from masters import Masters, find_spark
from support.polling import until

pytestmark = pytest.mark.slow

#: The session timeout in ms. It counts from the master's last heartbeat, which can be up to a third of the timeout old.
SESSION_MS = "20000"
#: Maximum seconds without a leader when the fence works, including the fence's 2 s delay.
FENCED_S = 12.0
CHECKS = ["watched", "one_leader", "failover", "leader_changes", "standby_back", "old_leader_standby"]


@pytest.fixture(scope="module")
def masters(zookeeper_jars: Path, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Masters]:
    """One ZooKeeper server and two masters."""
    jars = find_spark(tmp_path_factory.mktemp("spark"))
    if jars is None:
        pytest.skip("no jars of Spark: deploy once (the cache then has them) or set SPARK_HA_JARS to the jars/ of a Spark")
    directory = tmp_path_factory.mktemp("cluster")
    settings = {"tickTime": "500", "maxSessionTimeout": SESSION_MS}
    with Ensemble(zookeeper_jars, directory, size=1, settings=settings) as ensemble, Masters(jars, directory, ensemble.connect) as found:
        yield found


def kill_of(masters: Masters, directory: Path, fault: str) -> dict[str, str]:
    """Kill, fence and restart the leader as its unit would, and return the failed checks."""
    leader, standby = masters.roles()
    plan = {
        "drill": "leader_kill",
        "kind": "apache",
        "victim": leader.name,
        "masters": [leader.name, standby.name],
        "checks": CHECKS,
        "expect": {"ends": "other", "changes": [1, 1]},
    }
    step = {"do": "fault", "name": f"kill-master-{leader.name}", "host": leader.name, "what": "SIGKILL of the leading master"}
    with ObserverHost(directory / "seat") as observer_host:
        observer_host.note_begin()
        observer_host.watch(*(f"--master={one.name}={one.page}" for one in masters.all))
        with observer_host.step(step):
            leader.kill()
        fence = leader.command("fence")
        done = subprocess.run(
            planted.command(fault, [sys.executable, "-m", "latchkeeper", *fence[3:]]) if fault else fence,
            env=leader.environment(),
            capture_output=True,
            text=True,
            timeout=60,
            check=True,
        )
        assert '"fenced"' in done.stdout, done
        leader.start()
        until(lambda: standby.status() == "ALIVE", 60)
        leader.wait_for("STANDBY")
        observer_host.wait_for_response(lambda one: one["name"] == leader.name and one["status"] == "STANDBY")
        observer_host.wait_for_response(lambda one: one["status"] == "ALIVE")
        observer_host.end("observer")
        return failed(evaluated(observer_host, plan, max_failover_s=FENCED_S))


def test_a_fenced_leader_is_replaced_in_time(masters: Masters, tmp_path: Path) -> None:
    assert kill_of(masters, tmp_path, "") == {}


def test_a_fence_that_does_nothing_fails_the_failover_threshold(masters: Masters, tmp_path: Path) -> None:
    wrong = kill_of(masters, tmp_path, "idle_latchkeeper")
    assert f"at most {FENCED_S:g} allowed" in wrong.pop("max_failover_s")
    assert wrong == {}
