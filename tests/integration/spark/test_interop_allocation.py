"""Dynamic allocation with the external shuffle service, and stage-level scheduling (resource profiles)."""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
from pyspark_apps import Application
from spark_programs import MARGIN_S, VARIABLES, home_of, kill_leader, shuffle_service, two_line_cluster
from support.polling import until

from sparkd.localcluster.spec import free_ports
from sparkd.up import LocalCluster

pytestmark = pytest.mark.interop

DYNAMIC = {
    "spark.dynamicAllocation.enabled": "true",
    "spark.dynamicAllocation.minExecutors": "0",
    "spark.dynamicAllocation.maxExecutors": "3",
    "spark.dynamicAllocation.executorIdleTimeout": "2s",
    "spark.dynamicAllocation.schedulerBacklogTimeout": "1s",
}


@pytest.fixture(scope="module", params=list(VARIABLES))
def home(request: pytest.FixtureRequest) -> Path:
    return home_of(request.param)


@pytest.fixture(scope="module")
def cluster(home: Path, tmp_path_factory: pytest.TempPathFactory) -> Iterator[LocalCluster]:
    with two_line_cluster(tmp_path_factory.mktemp("cluster"), [home]) as found:
        found.wait_alive(workers=2)
        yield found


def row(cluster: LocalCluster, app_id: str) -> dict[str, Any]:
    return next((dict(found) for found in cluster.client().applications() if found["id"] == app_id), {})


def executors(cluster: LocalCluster, application: Application, app_id: str, count: int) -> None:
    """Wait until the application has `count` executors."""
    until(
        lambda: row(cluster, app_id).get("executors") == count, MARGIN_S, lambda: f"{count}? {row(cluster, app_id)}\n{application.output()}"
    )


def test_shuffle_files_outlive_their_executors_in_the_shuffle_service(home: Path, cluster: LocalCluster, tmp_path: Path) -> None:
    """All executors are released and the leader is killed. The next job must reuse the shuffle files and run no map task."""
    (port,) = free_ports(1)
    service = {"spark.shuffle.service.enabled": "true", "spark.shuffle.service.port": str(port)}
    (tmp_path / "service").mkdir()
    with shuffle_service(home, tmp_path / "service", port, str(cluster.directory)):
        application = Application(home, tmp_path / "shuffles", cluster.master_url, DYNAMIC | service)
        try:
            app_id = application.wait(MARGIN_S)
            first = application.do("map_side", timeout_s=MARGIN_S)
            assert first["mapped"] == 700
            executors(cluster, application, app_id, 0)  # The executors are released, but their shuffle files are still needed.
            kill_leader(cluster)
            cluster.wait_alive(workers=2)
            again = application.do("reduce_side", timeout_s=MARGIN_S)
            assert again == first, application.output()
            assert row(cluster, app_id)["state"] == "RUNNING"
            assert application.stop() == 0
        finally:
            application.kill()


def test_stages_get_executors_of_their_own_resource_profile(home: Path, cluster: LocalCluster, tmp_path: Path) -> None:
    conf = DYNAMIC | {"spark.dynamicAllocation.shuffleTracking.enabled": "true"}
    application = Application(home, tmp_path / "profiles", cluster.master_url, conf)
    try:
        app_id = application.wait(MARGIN_S)
        usual = application.do("steady", 6, 0.2, timeout_s=MARGIN_S)
        assert usual["tasks"] == 6
        executors(cluster, application, app_id, 0)
        job = application.begin("profiled", 6, 2, 1.0)
        until(lambda: row(cluster, app_id).get("executors", 0) > 0, MARGIN_S, application.output)
        shape = row(cluster, app_id)
        assert shape["cores"] == 2 * shape["executors"], shape  # The default profile has one core per executor.
        done = application.end(job, MARGIN_S)
        assert (done["tasks"], done["cpus"]) == (6, [2]) and done["profile"] > 0
        assert application.do("total", timeout_s=MARGIN_S) == 499_500  # This job uses the default profile again.
        kill_leader(cluster)
        assert application.do("profiled", 4, 2, 0.2, timeout_s=MARGIN_S)["cpus"] == [2]
        assert application.stop() == 0
    finally:
        application.kill()
