"""Masters, the fence and the command-line tools use a real ZooKeeper server that accepts only TLS with client certificates."""

from __future__ import annotations

import asyncio
import os
import signal
import socket
from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path

import pytest
from cluster_helpers import leading, standing_by
from fenced_cluster import FencedCluster, fence_processes
from support.certificates import Authority
from support.polling import until

from sparkd import fence
from sparkd.config.loader import load_recovery_settings
from sparkd.coordination import inspect
from sparkd.coordination.api import StoreUnavailable
from sparkd.coordination.zookeeper import ensemble_probe, latch_record
from sparkd.coordination.zookeeper.short_session import run_in_session
from sparkd.coordination.zookeeper.tls import load_zookeeper_tls_context
from sparkd.http.monitoring.ensemble import Ensemble
from sparkd.settings import RecoverySettings, TlsFiles
from sparkd.up import LocalCluster

pytestmark = pytest.mark.lease


@pytest.fixture(scope="module")
def ca(tmp_path_factory: pytest.TempPathFactory) -> Authority:
    return Authority(tmp_path_factory.mktemp("certificates"), plain=True)


@pytest.fixture(scope="module")
def cluster(ca: Authority, zookeeper_jars: Path, tmp_path_factory: pytest.TempPathFactory) -> Iterator[LocalCluster]:
    """Two masters whose sessions outlast every wait in the tests, so that only a fence can cause a failover.

    The daemons also use HTTPS, tokens and Spark's authentication, as on a secure cluster.
    """
    with FencedCluster(
        tmp_path_factory.mktemp("cluster"),
        masters=2,
        workers=1,
        zookeeper=1,
        zookeeper_tls=TlsFiles(ca.file, ca.issue("zookeeper", ["127.0.0.1"])),
        web_tls=TlsFiles(ca.file, ca.issue("web")),
        tokens=True,
        environ={**os.environ, "SPARK_HA_JARS": str(zookeeper_jars)},
        properties={"spark.sparkd.zookeeper.sessionTimeout": "60s", "spark.authenticate": "true", "spark.authenticate.secret": "hush"},
    ) as made:
        yield made


@pytest.fixture
def settings(cluster: LocalCluster) -> RecoverySettings:
    return load_recovery_settings([], {"SPARK_CONF_DIR": str(cluster.directory / "master-1" / "conf")})


def sessions(settings: RecoverySettings) -> list[str]:
    """Return the server's `cons` lines of the connections that have a session."""
    host, _, port = settings.zookeeper_url.partition(":")
    with load_zookeeper_tls_context(settings).wrap_socket(
        socket.create_connection((host, int(port)), 30), server_hostname=host
    ) as connection:
        connection.sendall(b"cons")
        return [line for line in connection.makefile() if "sid=" in line]


def test_the_fence_process_uses_a_session_that_it_opened_in_advance(cluster: LocalCluster, settings: RecoverySettings) -> None:
    standing_by(cluster)
    first = leading(cluster).name
    until(lambda: sum("lop=PING" in line and f"to={fence.SESSION_S * 1000:g}," in line for line in sessions(settings)) == 2)
    # Without its key, the fence cannot open a new session.
    record = latch_record.load(cluster.latch_record(first))
    record.tls = (settings.zookeeper_tls.ca_file, None)
    latch_record.save(cluster.latch_record(first), record)
    cluster.kill(first)
    until(lambda: leading(cluster).name != first)


def test_a_failover_does_not_rewrite_the_acls(cluster: LocalCluster) -> None:
    standing_by(cluster)
    first = leading(cluster).name
    cluster.kill(first)
    until(lambda: leading(cluster).name != first)
    for master in cluster.ports.masters:
        assert "event=securing" not in cluster.child(master.name).log.read_text()


def test_the_fence_command_finds_the_tls_files_in_the_latch_record(cluster: LocalCluster, settings: RecoverySettings) -> None:
    standing_by(cluster)
    first = leading(cluster).name
    driver = cluster.submit("sleep", "600")
    cluster.wait_driver(driver, "RUNNING")
    (helper,) = fence_processes(cluster.child(first).pid)
    os.kill(helper, signal.SIGKILL)
    cluster.kill(first, restart=False)
    assert fence.delete_dead_master_latch(cluster.latch_record(first), settings.zookeeper_secret, 30.0)[0] == "fenced"
    assert leading(cluster).name != first
    cluster.wait_alive()
    cluster.wait_driver(driver, "RUNNING")


def test_tools_and_probes_connect(settings: RecoverySettings, monkeypatch: pytest.MonkeyPatch) -> None:
    assert inspect.read_store_state(settings)["cluster_id"]
    (zxid,) = ensemble_probe.query_latest_zxids(settings.zookeeper_url, settings.zookeeper_secret, load_zookeeper_tls_context(settings))
    assert isinstance(zxid, int)
    monkeypatch.setattr("sparkd.http.monitoring.ensemble.PATIENCE_S", 30.0)
    ensemble = Ensemble(settings)
    asyncio.run(ensemble.probe_if_stale())
    assert [sample.value for family in ensemble.server_availability_metrics() for sample in family.samples] == [1]


def test_large_and_pipelined_requests_work_after_a_reconnection(settings: RecoverySettings) -> None:
    data = os.urandom(200_000)

    async def work(bridge, _place) -> None:
        await bridge.create_znode("/large", data, ephemeral=True)
        states: asyncio.Queue[str] = asyncio.Queue()
        bridge.changed = states.put_nowait
        bridge.drop_server_connection("test")
        assert [await states.get(), await states.get()] == ["SUSPENDED", "CONNECTED"]
        assert await bridge.read_data_if_exists("/large") == data
        assert all(await asyncio.gather(*(bridge.stat_if_exists("/large") for _ in range(300))))

    asyncio.run(run_in_session(settings, 30.0, work))


@pytest.mark.parametrize("mistake", ["other CA", "other name"])
def test_an_unverified_server_is_rejected_with_the_reason(settings: RecoverySettings, tmp_path: Path, mistake: str) -> None:
    if mistake == "other CA":
        wrong = replace(settings, zookeeper_tls=replace(settings.zookeeper_tls, ca_file=Authority(tmp_path).file))
    else:
        wrong = replace(settings, zookeeper_url=settings.zookeeper_url.replace("127.0.0.1", "localhost"))
    (response,) = ensemble_probe.query_latest_zxids(wrong.zookeeper_url, "", load_zookeeper_tls_context(wrong))
    assert "certificate verify failed" in response
    with pytest.raises(StoreUnavailable, match=r"certificate verify failed.*check spark\.sparkd\.zookeeper\.tls\.caFile"):
        asyncio.run(run_in_session(wrong, 2.0, lambda *_: asyncio.sleep(0)))


def test_the_error_for_an_expired_client_certificate_mentions_expiry(settings: RecoverySettings, ca: Authority) -> None:
    expired = replace(settings, zookeeper_tls=replace(settings.zookeeper_tls, key_file=ca.issue("expired", days=-1)))
    with pytest.raises(StoreUnavailable, match=r"TLS to ZooKeeper failed.*no certificate in these files or on the server has expired"):
        asyncio.run(run_in_session(expired, 5.0, lambda *_: asyncio.sleep(0)))
