"""A manually started worker with spark.shuffle.service.enabled runs the shuffle service and deletes files that it does not serve."""

from __future__ import annotations

import os
from pathlib import Path

import pytest
from interop_auth import LocalCluster
from pyspark_apps import Application, spark_home
from spark_programs import MARGIN_S
from support.deployed_worker import scratch_dir
from support.polling import until

from sparkd.localcluster.spec import free_ports

pytestmark = pytest.mark.interop

DYNAMIC = {
    "spark.dynamicAllocation.enabled": "true",
    "spark.dynamicAllocation.maxExecutors": "1",
    "spark.dynamicAllocation.executorIdleTimeout": "10s",
    "spark.dynamicAllocation.cachedExecutorIdleTimeout": "10s",
}


def blocks(scratch: Path) -> set[str]:
    """Return the kinds of files that executors left: data, index, or the first word of the name."""
    names = [path.name for path in scratch.glob("executor-*/blockmgr-*/*/*")]
    return {name.rpartition(".")[2] if "." in name else name.partition("_")[0] for name in names}


def test_a_worker_runs_the_shuffle_service_and_keeps_only_shuffle_files(tmp_path: Path) -> None:
    home = spark_home(tmp_path / "spark")
    (port,) = free_ports(1)
    service = {"spark.shuffle.service.enabled": "true", "spark.shuffle.service.port": str(port)}
    environ = {**os.environ, "SPARK_HOME": str(home)}
    with LocalCluster(
        tmp_path / "cluster", masters=1, workers=1, cores=2, memory_mb=2200, recovery="filesystem", properties=service, environ=environ
    ) as cluster:
        cluster.wait_alive(workers=1)
        scratch = scratch_dir(cluster.directory / "worker-1")
        application = Application(home, tmp_path / "application", cluster.master_url, DYNAMIC | service)
        try:
            application.wait(MARGIN_S)
            first = application.do("map_side", timeout_s=MARGIN_S)
            assert application.do("on_disk", timeout_s=MARGIN_S) == 10_000
            assert "rdd" in blocks(scratch)
            until(lambda: blocks(scratch) == {"data", "index"}, MARGIN_S, lambda: f"{blocks(scratch)}\n{application.output()}")
            assert application.do("reduce_side", timeout_s=MARGIN_S) == first  # from the service: no map task runs again
            assert application.stop() == 0
        finally:
            application.kill()
        pids = [path.parent.name for path in Path("/proc").glob("[0-9]*/cmdline") if is_service(path, port)]
        assert len(pids) == 1
    until(lambda: not Path("/proc", pids[0]).exists(), 20, lambda: "the service outlives a worker that was stopped")


def is_service(cmdline: Path, port: int) -> bool:
    try:
        words = cmdline.read_bytes().split(b"\0")
        files = [Path(os.fsdecode(word[1:])).read_text() for word in words if word.startswith(b"@/")]
    except OSError:
        return False
    return any(f'"-Dspark.shuffle.service.port={port}"' in text for text in files)
