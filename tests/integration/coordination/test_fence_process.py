"""Tests the fence process of `sparkd master --fence`, which waits for its master to exit, with real masters and a real ensemble."""

from __future__ import annotations

import os
import signal
from collections.abc import Iterator
from pathlib import Path

import pytest
from cluster_helpers import leading
from fenced_cluster import FencedCluster, fence_processes
from support.polling import until

from sparkd.coordination.zookeeper import latch_record as latchrecord
from sparkd.up import LocalCluster

pytestmark = pytest.mark.lease

#: The session timeout is long, so that the session cannot expire before the fence process runs.
SESSION_S = 20.0


@pytest.fixture(scope="module")
def cluster(zookeeper_jars: Path, tmp_path_factory: pytest.TempPathFactory) -> Iterator[LocalCluster]:
    """Two masters and a worker."""
    environ = {**os.environ, "SPARK_HA_JARS": str(zookeeper_jars)}
    properties = {"spark.sparkd.zookeeper.sessionTimeout": f"{SESSION_S:g}s"}
    with FencedCluster(tmp_path_factory.mktemp("fencer"), masters=2, workers=1, environ=environ, properties=properties) as made:
        yield made


@pytest.mark.parametrize("how", [signal.SIGKILL, signal.SIGTERM])
def test_the_leader_is_replaced_before_its_session_expires_and_the_fence_process_exits(cluster: LocalCluster, how: signal.Signals) -> None:
    first = leading(cluster).name
    child = cluster.child(first)
    assert child.pid
    (fencer,) = fence_processes(child.pid)
    os.kill(fencer, signal.SIGTERM)  # systemd signals the whole unit, and the fence process must ignore that.
    log_start = len(child.log.read_text())
    child.send_signal(how)
    until(lambda: latchrecord.read_process_start_ticks(fencer) is None)
    until(lambda: leading(cluster).name != first)
    cause = "event=fence result='fenced'" if how == signal.SIGKILL else "event=latch_released"
    assert cause in child.log.read_text()[log_start:]
    until(lambda: cluster.standbys() == [first] and cluster.latch_record(first).exists())  # The old leader has rejoined.
