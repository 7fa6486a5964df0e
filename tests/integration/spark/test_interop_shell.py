"""A spark-shell session survives while each master is killed in turn."""

from __future__ import annotations

import time
from collections.abc import Iterator
from pathlib import Path

import pytest
from spark_programs import VARIABLES, Session, home_of, kill_leader, two_line_cluster
from support.polling import until

from sparkd.up import LocalCluster

pytestmark = pytest.mark.interop


@pytest.fixture(scope="module", params=list(VARIABLES))
def home(request: pytest.FixtureRequest) -> Path:
    return home_of(request.param)


@pytest.fixture(scope="module")
def cluster(home: Path, tmp_path_factory: pytest.TempPathFactory) -> Iterator[LocalCluster]:
    """Three masters."""
    with two_line_cluster(tmp_path_factory.mktemp("cluster"), [home], masters=3, workers=1) as found:
        found.wait_alive(workers=1)
        yield found


@pytest.mark.parametrize("by_environment", [False, True], ids=["--master", "MASTER="])
def test_a_session_outlives_its_masters_killed_in_turn(home: Path, cluster: LocalCluster, tmp_path: Path, by_environment: bool) -> None:
    session = Session(home, tmp_path / "shell", cluster.master_url, by_environment)
    try:
        session.prompt()
        app, executors = session.ask()
        (row,) = [found for found in cluster.client().applications() if found["id"] == app]
        assert row["state"] == "RUNNING" and row["spark_line"] == line_of(home)
        killed: list[str] = []
        while set(killed) != {master.name for master in cluster.ports.masters}:
            assert len(killed) < 9, f"some master never became the leader: {killed}"
            session.begin(pause_ms=500)  # eight tasks on two cores: two seconds
            time.sleep(0.3)
            killed.append(kill_leader(cluster))
            assert session.answer() == (app, executors), session.output()
            assert session.ask() == (app, executors), session.output()
            until(lambda: killed[-1] in cluster.standbys(), 30, lambda: str(cluster.statuses()))
            cluster.wait_alive(workers=1)
        assert session.quit() == 0, session.output()
        until(lambda: state(cluster, app) == "FINISHED", 30, lambda: state(cluster, app))
    finally:
        session.kill()


def line_of(home: Path) -> str:
    jar = next((home / "jars").glob("spark-core_*.jar"))
    return ".".join(jar.stem.split("-")[2].split(".")[:2])


def state(cluster: LocalCluster, app: str) -> str:
    return next((str(row["state"]) for row in cluster.client().applications() if row["id"] == app), "unknown")
