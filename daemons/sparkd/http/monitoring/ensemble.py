"""Reports the state of each ZooKeeper server in a master's /metrics.

The ZooKeeper servers run from Spark's jars, which lack ZooKeeper's metrics provider. The servers therefore cannot export metrics.
"""

from __future__ import annotations

import asyncio
import ssl
import time
from collections.abc import Iterator, Sequence

from prometheus_client.core import GaugeMetricFamily, Metric

from ...coordination.zookeeper import connect_string, srvr
from ...coordination.zookeeper.layout import parse_store_location
from ...coordination.zookeeper.tls import load_zookeeper_tls_context
from ...settings import RecoverySettings

#: Probe timeout in seconds.
PATIENCE_S = 1.0
#: Seconds for which probe results are cached. Without a cache, frequent /metrics requests could use up the connections that ZooKeeper
#: allows from this host.
FRESH_S = 2.0
#: The cache time with TLS is longer, because each probe costs the server a handshake.
TLS_FRESH_S = 10.0
#: A server in read-only mode counts as not serving, because masters cannot use it.
NOT_SERVING = ("down", "looking", "read-only")


class Ensemble:
    """Probes the ZooKeeper servers that a master uses. It does nothing unless the recovery mode is ZOOKEEPER."""

    def __init__(self, recovery: RecoverySettings) -> None:
        in_use = recovery.mode == "ZOOKEEPER" and recovery.zookeeper_url
        self._servers: Sequence[str] = (
            parse_store_location(recovery.zookeeper_url, recovery.zookeeper_dir).hosts.split(",") if in_use else ()
        )
        self._tls = load_zookeeper_tls_context(recovery) if in_use else None
        self._responses: dict[str, srvr.Response] = {}
        self._probed_s = float("-inf")
        self._task: asyncio.Task[None] | None = None

    async def probe_if_stale(self) -> None:
        """Probe all servers unless the cached results are still fresh. Takes at most PATIENCE_S."""
        fresh_s = TLS_FRESH_S if self._tls else FRESH_S
        if self._servers and self._task is None and time.monotonic() - self._probed_s > fresh_s:
            self._task = asyncio.create_task(self._probe_all_servers())
        if self._task is not None:
            await asyncio.shield(self._task)

    async def _probe_all_servers(self) -> None:
        try:
            results = await asyncio.gather(*(_probe_server(server, self._tls) for server in self._servers))
            self._responses = dict(zip(self._servers, results, strict=True))
        finally:
            self._probed_s, self._task = time.monotonic(), None

    def server_availability_metrics(self) -> Iterator[Metric]:
        """Yield the latest probe results. A server that does not allow the `srvr` command has no serving state."""
        serving = GaugeMetricFamily(
            "sparkd_zookeeper_serving", "1 if the ZooKeeper server is serving requests, otherwise 0.", labels=("server",)
        )
        for server, response in self._responses.items():
            if response.mode != "forbidden":
                serving.add_metric((server,), response.mode not in NOT_SERVING)
        yield serving

    def certificate_metrics(self) -> Iterator[Metric]:
        """Yield the expiry of the certificates that the servers presented to the latest probes."""
        about = "Unix time at which the ZooKeeper server's certificate expires."
        expiry = GaugeMetricFamily("sparkd_zookeeper_certificate_expiry_seconds", about, labels=("server",))
        for server, response in self._responses.items():
            if response.certificate_expiry_s is not None:
                expiry.add_metric((server,), response.certificate_expiry_s)
        yield expiry


async def _probe_server(server: str, tls: ssl.SSLContext | None = None) -> srvr.Response:
    host, port = connect_string.parse_server_address(server)
    return await srvr.query_server_status(host, port, PATIENCE_S, tls)
