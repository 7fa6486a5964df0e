"""The /metrics endpoint in Prometheus text format: daemon, cluster and process metrics, plus the equivalents under Spark's names.

A name ending in _total is a counter, a _sum and _count pair is a summary, and any other name is a gauge. Spark's names are those of
org.apache.spark.deploy.master.MasterSource and worker.WorkerSource as PrometheusServlet writes them.
"""

from __future__ import annotations

import asyncio
import time
from collections import Counter
from collections.abc import Awaitable, Callable, Iterable, Iterator, Mapping, Sequence

from aiohttp import web
from prometheus_client import CollectorRegistry, ProcessCollector, generate_latest
from prometheus_client.core import CounterMetricFamily, GaugeMetricFamily, Metric, SummaryMetricFamily
from prometheus_client.exposition import CONTENT_TYPE_PLAIN_0_0_4
from prometheus_client.registry import Collector

from ... import __version__
from ...core.counters import initial_counters
from ...core.entities import Driver
from ...core.explain.waiting import QueueStatus
from ...core.states import ApplicationState, DriverState, MasterStatus, WorkerState
from ...core.values import Usage
from ...schedules.status import Status
from ...settings import TlsFiles
from ...util.clock import unix_time_ms
from ...util.tls import certificate_validity_period
from .. import views
from ..interfaces import MasterInterface, WorkerInterface
from ..pacing import get_or_create_pacer
from ..schedule_routes import list_statuses
from ..security.auth import Authenticator
from ..steps import Steps, run_to_completion
from . import dropwizard, failed_jobs
from .disks import Disks
from .ensemble import Ensemble
from .health import is_ready
from .last_backup import LastBackup

PREFIX = "sparkd_"

#: A daemon's HTTP request counts, by (server, status code).
Requests = Counter[tuple[str, int]]


def to_metric_families(figures: Mapping[str, float]) -> Iterator[Metric]:
    """Convert a name-to-value mapping into metric families, choosing each type from the name's suffix."""
    for name, value in figures.items():
        stem, _, kind = name.rpartition("_")
        if kind == "total":
            yield CounterMetricFamily(PREFIX + stem, _help_text(stem), value=value)
        elif kind == "count" and f"{stem}_sum" in figures:
            yield SummaryMetricFamily(PREFIX + stem, _help_text(stem), count_value=int(value), sum_value=figures[f"{stem}_sum"])
        elif not (kind == "sum" and f"{stem}_count" in figures):
            yield GaugeMetricFamily(PREFIX + name, _help_text(name), value=value)


def _help_text(name: str) -> str:
    return f"{name.replace('_', ' ').capitalize()}."


def _build_gauge(name: str, about: str, value: float) -> Metric:
    return GaugeMetricFamily(name, about, value=value)


def _build_labeled_gauge(name: str, about: str, label: str, values: Mapping[str, float]) -> Metric:
    family = GaugeMetricFamily(PREFIX + name, about, labels=(label,))
    for key, value in values.items():
        family.add_metric((key,), value)
    return family


def _common_daemon_metrics(cluster_name: str, role: str, requests: Requests) -> Iterator[Metric]:
    info = GaugeMetricFamily(PREFIX + "build_info", "Version, role and cluster of this daemon.", labels=("version", "role", "cluster"))
    info.add_metric((__version__, role, cluster_name), 1)
    yield info
    answered = CounterMetricFamily(PREFIX + "http_requests", "HTTP requests handled, by server and status code.", labels=("server", "code"))
    for (server, code), count in sorted(requests.items()):
        answered.add_metric((server, str(code)), count)
    yield answered


def _certificate_expiry_gauges(**uses: TlsFiles | None) -> list[Metric]:
    """Return the gauges for the expiry of certificates. Call this at startup, because the files may be replaced while the daemon runs."""
    files = {name: file for use, tls in uses.items() if tls for name, file in ((use, tls.key_file), (f"{use}_ca", tls.ca_file))}
    expiry = {name: period[1].timestamp() for name, file in files.items() if (period := certificate_validity_period(file))}
    if not expiry:
        return []
    return [
        _build_gauge(
            PREFIX + "certificate_expiry_seconds", "Unix time at which the first loaded certificate expires.", min(expiry.values())
        ),
        _build_labeled_gauge(
            "certificate_file_expiry_seconds", "Unix time at which the first certificate of a loaded file expires.", "file", expiry
        ),
    ]


def _queue_metrics(queues: Sequence[QueueStatus]) -> Iterator[Metric]:
    """Yield the gauges that have one sample per queue."""
    for field, about in (
        ("guaranteed", "guaranteed to the queue"),
        ("maximum", "that the queue may use at most"),
        ("used", "allocated to the queue, excluding preempted executors"),
        ("preempted", "of the queue's preempted executors that still run"),
    ):
        sizes = {status.queue.name: getattr(status, field) for status in queues}
        yield _build_labeled_gauge(f"queue_cores_{field}", f"Cores {about}.", "queue", {name: size.cores for name, size in sizes.items()})
        memory = {name: size.memory_mb << 20 for name, size in sizes.items()}
        yield _build_labeled_gauge(f"queue_memory_{field}_bytes", f"Memory {about}.", "queue", memory)
    for name, field, about in (
        ("queue_applications", "applications", "Active applications in the queue."),
        ("queue_applications_waiting", "waiting_applications", "Applications in the queue that wait for more executors."),
        ("queue_drivers_waiting", "waiting_drivers", "Drivers in the queue that wait for a worker."),
    ):
        yield _build_labeled_gauge(name, about, "queue", {status.queue.name: getattr(status, field) for status in queues})


def _queue_usage_gauges(usage: Mapping[str, Usage]) -> Iterator[Metric]:
    """Yield the gauges of each queue's measured usage."""
    about = "that the queue's drivers and executors use, as measured by the workers."
    yield _build_labeled_gauge("queue_cores_measured", f"Cores {about}", "queue", {name: one.cores for name, one in usage.items()})
    yield _build_labeled_gauge(
        "queue_memory_measured_bytes", f"Memory {about}", "queue", {name: one.memory_mb << 20 for name, one in usage.items()}
    )


def _failed_jobs_gauge(drivers: Iterable[Driver]) -> Metric:
    """Return the gauge that has one sample for each failed job."""
    about = "1 for each exclusive name whose last run has failed recently."
    family = GaugeMetricFamily(PREFIX + "exclusive_job_failed", about, labels=("name", "owner"))
    for driver in drivers:
        family.add_metric((driver.description.exclusive, driver.description.owner), 1)
    return family


def _schedule_metrics(schedules: Sequence[Status]) -> Iterator[Metric]:
    """Yield the gauges that have one sample for each schedule."""

    def build_schedule_gauge(name: str, about: str) -> GaugeMetricFamily:
        return GaugeMetricFamily(f"{PREFIX}schedule_{name}", about, labels=("name", "owner"))

    healthy = build_schedule_gauge("healthy", "1 if `sparkd check --schedule` passes for the schedule.")
    last_success = build_schedule_gauge("last_success_seconds", "Unix time at which the schedule's last successful run ended.")
    next_run = build_schedule_gauge("next_run_seconds", "Unix time of the schedule's next occurrence.")
    for schedule in schedules:
        labels = (schedule.name, schedule.owner)
        healthy.add_metric(labels, schedule.healthy)
        if schedule.last_success_ms:
            last_success.add_metric(labels, schedule.last_success_ms / 1000)
        if schedule.next_run_ms:
            next_run.add_metric(labels, schedule.next_run_ms / 1000)
    yield from (healthy, last_success, next_run)


def _to_spark_named_gauges(gauges: dropwizard.Gauges, about: str) -> Iterator[Metric]:
    """Yield gauges under the names that Spark's PrometheusServlet uses."""
    for name, value in gauges.items():
        if isinstance(value, int):
            yield _build_gauge(f"metrics_{name.replace('.', '_')}_Value", about, value)


class MasterCollector(Collector):
    """Collects a master's metrics at scrape time. A standby reports 0 workers, drivers and applications."""

    def __init__(self, daemon: MasterInterface, requests: Requests, gate: Authenticator) -> None:
        self._daemon = daemon
        self._requests = requests
        recovery = daemon.settings.recovery
        zookeeper_tls = recovery.zookeeper_tls if recovery.mode == "ZOOKEEPER" else None
        self._certificate = _certificate_expiry_gauges(web=daemon.settings.web.tls, zookeeper=zookeeper_tls)
        self._gate = gate
        self._ensemble = Ensemble(daemon.settings.recovery)
        self._last_backup = LastBackup(recovery.state_dir, daemon.settings.backup_dir)
        self._disks = Disks(daemon.settings)
        self._counted: tuple[views.EntityCounts, int | None] | None = None
        self._usage: Mapping[str, Usage] = {}
        self._failed: Sequence[Driver] = ()
        self._schedules: Sequence[Status] = ()

    async def refresh_measurements(self) -> None:
        """Probe the ZooKeeper servers, measure the disks, and read the times of the last backups, so that `collect` can report them."""
        await asyncio.gather(self._ensemble.probe_if_stale(), self._disks.refresh_disk_usage(), self._last_backup.refresh_metrics())

    def render_prometheus_text(self, registry: CollectorRegistry) -> Steps[bytes]:
        """Return the Prometheus text of `registry`, which must contain this collector.

        The method first counts the drivers in small batches, so that a long driver queue does not block the event loop.
        """
        cluster = self._daemon.cluster()
        counted = (yield from views.count_entities_in_steps(cluster)) if cluster is not None else None
        self._usage = (yield from views.sum_usage_by_queue(cluster)) if cluster is not None else {}
        self._failed = (yield from failed_jobs.find_failed_exclusive_jobs(cluster, unix_time_ms())) if cluster is not None else ()
        self._schedules = (yield from list_statuses(self._daemon, cluster)) if cluster is not None else ()
        self._counted = counted if self._daemon.cluster() is cluster else None
        try:
            return generate_latest(registry)
        finally:
            self._counted = None

    def collect(self) -> Iterator[Metric]:
        """Yield the master's metrics."""
        yield from self._ensemble.server_availability_metrics()
        yield from self._ensemble.certificate_metrics()
        yield from to_metric_families(self._last_backup.figures)
        yield from self._disks.disk_space_metrics()
        daemon = self._daemon
        about = "Free disk space below which this master rejects uploads."
        yield _build_gauge(PREFIX + "uploads_min_free_bytes", about, daemon.settings.uploads.min_free_bytes)
        figures, cluster, status = daemon.metric_values(), daemon.cluster(), daemon.status()
        if status is MasterStatus.STANDBY:
            cluster = None
        yield from self._certificate
        yield from _common_daemon_metrics(daemon.settings.cluster_name, "master", self._requests)
        about = "REST requests signed with a rotated key that is due to expire."
        yield CounterMetricFamily(PREFIX + "rest_old_key_requests", about, value=self._gate.old_key_requests)
        yield _build_gauge(PREFIX + "is_leader", "1 if this master is the leader and its lease is valid.", status is MasterStatus.ALIVE)
        yield _build_gauge(
            PREFIX + "is_ready", "1 if this master is the leader, or a standby that is connected to the election.", is_ready(daemon)
        )
        yield _build_labeled_gauge("status", "1 for this master's current status.", "status", {s.value: s is status for s in MasterStatus})
        yield _build_gauge(
            PREFIX + "status_since_seconds", "Unix time of this master's last status change.", daemon.status_since_ms() / 1000
        )
        yield _build_gauge(PREFIX + "masters", "Masters that take part in the election.", len(daemon.masters()))
        yield _build_gauge(
            PREFIX + "records_set_aside", "Records that were quarantined because they are unreadable.", len(daemon.quarantined_records())
        )
        epoch = daemon.epoch()
        yield _build_gauge(
            PREFIX + "epoch", "Epoch number of this master's leader term, or 0 if it has none.", epoch.number if epoch else 0
        )
        yield from to_metric_families(figures)
        counts, oldest = (
            (views.NONE, None) if cluster is None else self._counted or run_to_completion(views.count_entities_in_steps(cluster))
        )
        for name, states, found in (
            ("workers", WorkerState, counts.workers),
            ("drivers", DriverState, counts.drivers),
            ("applications", ApplicationState, counts.applications),
        ):
            yield _build_labeled_gauge(
                name, f"{name.capitalize()} by state.", "state", {state.value: found.get(state.value, 0) for state in states}
            )
        yield _build_gauge(
            PREFIX + "workers_set_aside",
            "ALIVE workers that are excluded from scheduling because launches fail on them.",
            counts.workers_set_aside,
        )
        yield _build_gauge(PREFIX + "workers_drained", "Workers that are drained for maintenance.", counts.workers_drained)
        yield _build_gauge(PREFIX + "drivers_waiting", "Queued drivers.", counts.waiting_drivers)
        about = "Supervised drivers that keep failing soon after each restart."
        yield _build_gauge(PREFIX + "drivers_crash_looping", about, counts.drivers_crash_looping)
        yield _build_gauge(
            PREFIX + "drivers_supervised_errors", "Supervised drivers that ended as ERROR in the last hour.", counts.supervised_errors
        )
        about = "Exclusive names under which no job can run until a lost attempt is given up."
        yield _build_gauge(PREFIX + "exclusive_names_blocked", about, cluster.blocked_exclusive_name_count if cluster is not None else 0)
        yield _failed_jobs_gauge(self._failed if cluster is not None else ())
        yield from _schedule_metrics(self._schedules if cluster is not None else ())
        if cluster is not None and cluster.policy.queues:
            yield from _queue_metrics(cluster.queue_statuses())
            yield from _queue_usage_gauges(self._usage)
        age_s = max(0.0, time.time() - oldest / 1000) if oldest else 0.0
        yield _build_gauge(
            PREFIX + "drivers_waiting_oldest_seconds", "Age of the oldest queued submission, or 0 if the queue is empty.", age_s
        )
        yield _build_gauge(PREFIX + "cores", "Cores of ALIVE workers.", counts.cores)
        yield _build_gauge(PREFIX + "cores_used", "Allocated cores on ALIVE workers.", counts.cores_used)
        yield _build_gauge(PREFIX + "memory_bytes", "Memory of ALIVE workers.", counts.memory_mb << 20)
        yield _build_gauge(PREFIX + "memory_used_bytes", "Allocated memory on ALIVE workers.", counts.memory_used_mb << 20)
        reserved = [one.size for one in cluster.reservation_statuses()] if cluster is not None else []
        yield _build_gauge(PREFIX + "reservations", "Reservations for drivers and executors that have not started yet.", len(reserved))
        yield _build_gauge(PREFIX + "cores_reserved", "Cores of all reservations.", sum(size.cores for size in reserved))
        yield _build_gauge(PREFIX + "memory_reserved_bytes", "Memory of all reservations.", sum(size.memory_mb for size in reserved) << 20)
        waiting, unanswered = cluster.count_unconfirmed_entities() if cluster is not None else (0, 0)
        yield _build_gauge(PREFIX + "recovery_unconfirmed_workers", "Workers that have not reported to this leader yet.", waiting)
        yield _build_gauge(
            PREFIX + "recovery_unconfirmed_applications", "Applications whose driver has not responded to this leader yet.", unanswered
        )
        # A standby reports zeros, so that Prometheus also detects the events between a takeover and the next scrape.
        counters = cluster.event_counters if cluster is not None else initial_counters()
        for name, value in counters.items():
            yield CounterMetricFamily(f"{PREFIX}core_{name}", f"{_help_text(name)[:-1]}, counted by the current leader.", value=value)
        yield from _to_spark_named_gauges(dropwizard.master_gauges(daemon), "Equivalent to the same gauge in Spark's MasterSource.")


class WorkerCollector(Collector):
    """Collects a worker's metrics at scrape time."""

    def __init__(self, daemon: WorkerInterface, requests: Requests) -> None:
        self._daemon = daemon
        self._requests = requests
        self._certificate = _certificate_expiry_gauges(web=daemon.settings.web.tls)
        self._disks = Disks(daemon.settings)

    async def refresh_measurements(self) -> None:
        """Measure the disks for `collect`."""
        await self._disks.refresh_disk_usage()

    def collect(self) -> Iterator[Metric]:
        """Yield the worker's metrics."""
        daemon = self._daemon
        yield from self._disks.disk_space_metrics()
        cores, memory_mb = daemon.settings.cores, daemon.settings.memory_mb
        used_cores, used_mb = daemon.used_cores_and_memory()
        running = Counter(report.ref.kind for report in daemon.running_processes())
        yield from self._certificate
        yield from _common_daemon_metrics("", "worker", self._requests)
        yield _build_gauge(PREFIX + "is_alive", "1 if this worker is registered with a leader as ALIVE.", daemon.state() == "ALIVE")
        yield _build_gauge(PREFIX + "journal_backlog", "Journal entries that no leader has acknowledged yet.", daemon.journal_backlog())
        yield _build_labeled_gauge(
            "processes", "Running processes, by kind.", "kind", {kind: running[kind] for kind in ("driver", "executor")}
        )
        own = {"cores": cores, "cores_used": used_cores, "memory_bytes": memory_mb << 20, "memory_used_bytes": used_mb << 20}
        for name, value in own.items():
            yield _build_gauge(PREFIX + name, _help_text(name), value)
        figures, measured_mb = daemon.metric_values(), sum(report.usage.memory_mb for report in daemon.running_processes() if report.usage)
        yield _build_gauge(PREFIX + "memory_measured_bytes", "Measured memory of all drivers and executors.", measured_mb << 20)
        about = "Measured CPU time of all drivers and executors."
        yield CounterMetricFamily(PREFIX + "cpu_measured_seconds_total", about, value=figures.get("cpu_measured_seconds_total", 0.0))
        taken = {*own, "is_alive", "journal_backlog", "processes", "cpu_measured_seconds_total"}
        yield from to_metric_families({name: value for name, value in figures.items() if name not in taken})
        yield from _to_spark_named_gauges(dropwizard.worker_gauges(daemon), "Equivalent to the same gauge in Spark's WorkerSource.")


def add_metrics_routes(
    app: web.Application, collector: MasterCollector | WorkerCollector, also: Iterable[str] = ()
) -> Callable[[], Awaitable[bytes]]:
    """Add /metrics, and serve the same content at the PrometheusServlet paths in `also`. Return a function that renders the content."""
    registry = CollectorRegistry(auto_describe=False)
    ProcessCollector(registry=registry)
    registry.register(collector)
    pacer = get_or_create_pacer(app)

    async def scrape_metrics() -> bytes:
        await collector.refresh_measurements()
        return (
            await pacer.run_generator_cooperatively(collector.render_prometheus_text(registry))
            if isinstance(collector, MasterCollector)
            else generate_latest(registry)
        )

    async def handle_metrics_request(_: web.Request) -> web.Response:
        return web.Response(body=await scrape_metrics(), headers={"Content-Type": CONTENT_TYPE_PLAIN_0_0_4, "Cache-Control": "no-store"})

    app.router.add_get("/metrics", handle_metrics_request)
    for path in dict.fromkeys(also):
        app.router.add_get(path, handle_metrics_request)
        app.router.add_get(path + "/", handle_metrics_request)
    return scrape_metrics
