"""Spark's daemon metrics in the JSON format of its MetricsServlet, for monitoring systems that were set up for stock Spark.

GET /metrics/master/json, /metrics/applications/json; on a worker /metrics/json. Sources of the names:
org.apache.spark.deploy.master.{MasterSource, ApplicationSource}, org.apache.spark.deploy.worker.WorkerSource.
"""

from __future__ import annotations

import json
import time
from collections.abc import Callable, Iterable, Mapping

from aiohttp import web

from ...core.cluster import Cluster
from ...core.states import ApplicationState, MasterStatus
from .. import views
from ..interfaces import MasterInterface, WorkerInterface
from ..pacing import get_or_create_pacer
from ..responses import NO_STORE
from ..steps import run_as_single_step

Gauges = Mapping[str, int | str]
#: Version of Dropwizard's JSON format.
VERSION = "4.0.0"


def _cluster_if_leader(daemon: MasterInterface) -> Cluster | None:
    """Return the cluster state, or None on a standby."""
    return daemon.cluster() if daemon.status() is not MasterStatus.STANDBY else None


def master_gauges(daemon: MasterInterface) -> Gauges:
    """Return the gauges of Spark's MasterSource."""
    cluster = _cluster_if_leader(daemon)
    counts = views.count_workers_and_applications(cluster) if cluster is not None else views.NONE
    return {
        "master.aliveWorkers": counts.workers.get("ALIVE", 0),
        "master.apps": sum(counts.applications.get(state.value, 0) for state in ApplicationState if not state.is_final),
        "master.waitingApps": counts.applications.get("WAITING", 0),
        "master.workers": sum(counts.workers.values()),
    }


def application_gauges(daemon: MasterInterface) -> Gauges:
    """Return the gauges of Spark's ApplicationSource for all running and waiting applications."""
    cluster, now_ms = _cluster_if_leader(daemon), time.time_ns() // 1_000_000
    found: dict[str, int | str] = {}
    for application in cluster.applications.values() if cluster is not None else ():
        name = f"application.{application.description.name}.{application.registered_ms}"
        found[f"{name}.cores"] = application.cores_granted
        found[f"{name}.runtime_ms"] = max(0, now_ms - application.registered_ms)
        found[f"{name}.status"] = str(application.state)
    return found


def worker_gauges(daemon: WorkerInterface) -> Gauges:
    """Return the gauges of Spark's WorkerSource."""
    used_cores, used_mb = daemon.used_cores_and_memory()
    return {
        "worker.coresFree": max(0, daemon.settings.cores - used_cores),
        "worker.coresUsed": used_cores,
        "worker.executors": sum(report.ref.kind == "executor" for report in daemon.running_processes()),
        "worker.memFree_MB": max(0, daemon.settings.memory_mb - used_mb),
        "worker.memUsed_MB": used_mb,
    }


def format_gauges_json(gauges: Gauges) -> str:
    """Return the gauges as a MetricsServlet JSON document. The other sections are empty, because Spark uses them only for JVM metrics."""
    body = {"version": VERSION, "gauges": {name: {"value": value} for name, value in sorted(gauges.items())}}
    return json.dumps({**body, "counters": {}, "histograms": {}, "meters": {}, "timers": {}}, separators=(",", ":"))


def add_json_routes(app: web.Application, paths: Iterable[str], gauges: Callable[[], Gauges]) -> None:
    """Serve the JSON document at these paths, with and without a trailing slash."""
    pacer = get_or_create_pacer(app)

    async def handle_gauges_request(_: web.Request) -> web.Response:
        text = await pacer.run_generator_cooperatively(run_as_single_step(lambda: format_gauges_json(gauges())), limited=False)
        return web.Response(text=text, content_type="text/json", charset="utf-8", headers=NO_STORE)

    for path in dict.fromkeys(paths):
        app.router.add_get(path, handle_gauges_request)
        app.router.add_get(path + "/", handle_gauges_request)
