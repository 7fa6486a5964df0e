"""GET /sparkd/v1/health: the data that `sparkd check` evaluates, besides the master's state and its list of workers.

The leader reads the workers' metrics for the client, because a client may have neither a route to the workers nor their credentials.
"""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable, Sequence
from pathlib import Path

import aiohttp

from ...core.crash_loop import is_in_crash_loop
from ...core.entities import Driver
from ...core.states import WorkerState
from ...core.values import Json, WorkerInfo
from ...settings import MasterSettings
from ...shared import health_metrics
from ...util.clock import unix_time_ms
from .. import log_relay, workers_file
from ..interfaces import MasterInterface
from ..pacing import Pacer
from ..proxy import upstream
from ..proxy.reverse_proxy import worker_web_ui_origins
from ..security.auth import leader_authorization
from ..steps import visit_in_batches
from . import connections

#: Timeout in seconds for reading the metrics of all workers. A client waits 10 s for the report.
TIMEOUT_S = 8.0
#: Too many simultaneous TLS handshakes would delay the leader's other work.
CONCURRENT_WORKERS = 32
#: Maximum size of a worker's metrics in bytes.
METRICS_LIMIT = 256 * 1024


class HealthReport:
    """Builds a master's report. `scrape` returns the master's own metrics."""

    def __init__(self, daemon: MasterInterface, pacer: Pacer, scrape: Callable[[], Awaitable[bytes]]) -> None:
        self._daemon = daemon
        self._pacer = pacer
        self._scrape = scrape
        self._task: asyncio.Task[Json] | None = None

    async def get_health_report(self) -> Json:
        """Return a current report. Concurrent requests share one report, so a hung disk blocks only one thread."""
        if self._task is None or self._task.done():
            self._task = asyncio.create_task(self._build_health_report())
        return await asyncio.shield(self._task)

    async def _build_health_report(self) -> Json:
        metrics, expected_workers, workers, crash_loops, probed = await asyncio.gather(
            self._scrape(),
            asyncio.to_thread(_read_workers_file, self._daemon.settings.workers_file),
            self._query_all_worker_metrics(),
            self._find_crash_loops(),
            connections.probe_all_targets(self._daemon),
        )
        return {
            "metrics": health_metrics.parse_health_metrics(metrics.decode()),
            **expected_workers,
            "workers": workers,
            "crash_loops": crash_loops,
            "connections": probed,
        }

    async def _find_crash_loops(self) -> list[str]:
        cluster = self._daemon.cluster()
        now_ms = unix_time_ms()
        driver_ids: list[str] = []

        def collect_crash_looping_ids(batch: Sequence[Driver]) -> None:
            driver_ids.extend(driver.id for driver in batch if driver.recent_starts and is_in_crash_loop(driver, now_ms))

        if cluster is not None:
            await self._pacer.run_generator_cooperatively(visit_in_batches(list(cluster.drivers.values()), collect_crash_looping_ids))
        return driver_ids

    async def _query_all_worker_metrics(self) -> dict[str, Json]:
        """Return the `metrics` or the `error` of each ALIVE sparkd worker, by id."""
        cluster = self._daemon.cluster()
        if cluster is None:
            return {}
        workers = [one.info for one in cluster.workers.values() if one.state is WorkerState.ALIVE and one.info.protocol == "sparkd"]
        slots = asyncio.Semaphore(CONCURRENT_WORKERS)

        async def query_worker_with_timeout(session: aiohttp.ClientSession, worker: WorkerInfo) -> Json:
            try:
                async with asyncio.timeout(TIMEOUT_S), slots:
                    return await _query_worker_metrics(session, self._daemon.settings, worker)
            except TimeoutError:
                return {"error": "timed out"}

        async with log_relay.new_worker_session() as session:
            results = await asyncio.gather(*(query_worker_with_timeout(session, worker) for worker in workers))
        return {worker.id: result for worker, result in zip(workers, results, strict=True)}


async def _query_worker_metrics(session: aiohttp.ClientSession, settings: MasterSettings, worker: WorkerInfo) -> Json:
    context = upstream.daemon_tls_context(settings.web.tls) if settings.web.tls else None
    # Idle connections to all workers could use up the leader's file descriptors.
    headers = {"Connection": "close", "Authorization": leader_authorization(settings.cluster_secrets.sent, "/metrics", {})}
    reason = "the worker has no web UI"
    for origin in worker_web_ui_origins(worker):
        try:
            request = session.get(f"{origin}/metrics", headers=headers, allow_redirects=False, ssl=context or True)
            async with request as response:
                if response.status == 200 and 0 < (response.content_length or 0) <= METRICS_LIMIT:
                    return {"metrics": health_metrics.parse_health_metrics(await response.text(errors="replace"))}
                reason = f"{origin}/metrics: unexpected response with status {response.status}"
        except (aiohttp.ClientError, TimeoutError, ValueError) as error:
            reason = f"{origin}/metrics: {str(error) or 'timed out'}"
    return {"error": reason}


def _read_workers_file(path: Path | None) -> dict[str, Json]:
    """Return the report's fields for conf/workers."""
    try:
        entries = workers_file.read_worker_hosts(path)
    except OSError as error:
        return {"expected_workers_error": f"{path}: {error.strerror}"}
    return {} if entries is None else {"expected_workers": list(entries)}
