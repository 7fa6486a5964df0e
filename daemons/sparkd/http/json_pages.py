"""The JSON endpoints of Spark's web UIs. They must be cheap, because health checks and failover tests poll them every 50 ms.

Source of the fields: org.apache.spark.deploy.JsonProtocol (writeMasterState, writeClusterUtilization, writeWorkerState).

/json/?summary=true returns the fields of /json/, but truncates the long lists. Apache's Master ignores the
parameter and returns the full state. A client can therefore send the same request to any master.
"""

from __future__ import annotations

import asyncio
import time
from collections.abc import Callable, Mapping
from itertools import islice
from typing import Any

from aiohttp import web

from ..core.cluster import Cluster
from ..core.cluster_secrets import REPORT_PATH
from ..core.entities import Driver
from ..core.explain.reasons import driver_summary_row, json_summary_fields, lazy_json_state_fields, resource_addresses_to_json
from ..core.resources import free_resource_addresses as unused
from ..core.resources import used_resource_addresses
from ..core.states import MasterStatus
from ..core.values import Json, ProcessReport
from ..util.tasks import Tasks
from . import scope, views
from .interfaces import MasterInterface, WorkerInterface
from .json_body import Chunks, JsonBody, encode_object, encode_value
from .pacing import Pacer, get_or_create_pacer
from .responses import build_after_commit_handler, json_response
from .steps import Steps, run_and_measure_time, run_as_single_step, run_to_completion

#: The fields that a standby reports, because it has no cluster state.
EMPTY: Mapping[str, Json] = {
    "workers": [],
    "aliveworkers": 0,
    "cores": 0,
    "coresused": 0,
    "memory": 0,
    "memoryused": 0,
    "resources": [],
    "resourcesused": [],
    "activeapps": [],
    "completedapps": [],
    "activedrivers": [],
    "completeddrivers": [],
}

#: The /json/ response is cached. If encoding it takes less than CHEAP_S seconds of CPU time, every cluster change invalidates the cache.
#: A more expensive response is reused for at least PAUSE_FACTOR times its encoding time. Polling then uses at most a fifth of the CPU.
CHEAP_S = 0.005
PAUSE_FACTOR = 4.0
#: Seconds after which the cached /json/ response expires even if the cluster is unchanged. Heartbeat times and durations keep changing.
AGE_S = 1.0
#: /json/ shows only cluster state that has been saved in the state store. A request waits this many seconds for the newest state to be
#: saved, and then gets the previously saved state. A slow store therefore does not make health checks time out.
PATIENCE_S = 0.2
#: Only requests refresh the cached /json/ response. After this many seconds without a request, the cached response is too old to serve.
#: The next request then waits until the current cluster state has been saved in the state store.
ASKED_S = 1.0
#: Maximum rows in each driver list, and in the list of completed applications, of /json/?summary=true.
SUMMARY_ROWS = 1000
#: Fields that /json/?summary=true truncates to SUMMARY_ROWS.
TRUNCATED = frozenset(("activedrivers", "completeddrivers", "completedapps"))

#: A function that extracts the fields of /json/ from the cluster state.
Reader = Callable[[Cluster], Steps[Mapping[str, object]]]

_NO_CLUSTER = JsonBody({name: encode_value(value) for name, value in EMPTY.items()})


def _read_state_in_one_step(cluster: Cluster) -> Steps[Mapping[str, object]]:
    return run_as_single_step(cluster.state_as_spark_json)


def _read_full_state(cluster: Cluster) -> Steps[Mapping[str, object]]:
    return run_as_single_step(lambda: lazy_json_state_fields(cluster, cluster.last_event_ms) | _sparkd_extension_fields(cluster))


def _read_summary_state(cluster: Cluster) -> Steps[Mapping[str, object]]:
    return run_as_single_step(
        lambda: (
            json_summary_fields(cluster, cluster.last_event_ms, _select_summary_drivers(cluster), SUMMARY_ROWS)
            | _sparkd_extension_fields(cluster)
        )
    )


def _sparkd_extension_fields(cluster: Cluster) -> dict[str, object]:
    """Return sparkd's fields `queues` and `schedules`, each only if the cluster has any."""
    fields: dict[str, object] = {"queues": views.all_queues_json(cluster)} if cluster.policy.queues else {}
    if schedules := cluster.schedules:
        fields["schedules"] = [{"name": name, "owner": schedule.owner} for name, schedule in schedules.items()]
    return fields


def _select_summary_drivers(cluster: Cluster) -> list[Driver]:
    """Return up to SUMMARY_ROWS active drivers without scanning the whole queue.

    If there are more than SUMMARY_ROWS, drivers that are assigned to workers are selected first, then the oldest remaining drivers.
    """
    drivers = cluster.drivers  # A client's view builds this mapping on each access.
    if len(drivers) <= SUMMARY_ROWS:
        return list(drivers.values())
    running = (ref.owner for worker in cluster.workers.values() for ref in worker.occupied if ref.owner in drivers)
    ids = dict.fromkeys((*islice(running, SUMMARY_ROWS), *islice(drivers, SUMMARY_ROWS)))
    return [drivers[driver_id] for driver_id in islice(ids, SUMMARY_ROWS)]


class StateCache:
    """Caches the encoded fields of /json/, except url and status, which are read for each request.

    `now_s` returns elapsed seconds and `cpu_s` returns CPU seconds.
    """

    def __init__(
        self,
        now_s: Callable[[], float] = time.monotonic,
        cpu_s: Callable[[], float] = time.thread_time,
        read: Reader = _read_state_in_one_step,
    ) -> None:
        self._now_s, self._cpu_s, self._read = now_s, cpu_s, read
        self._cluster: Cluster | None = None
        self._version = -1
        self._encoded_s = 0.0
        self._cost_s = 0.0
        self._body = _NO_CLUSTER

    def state_json_text(self, cluster: Cluster | None, version: int) -> str:
        """Return the fields as JSON without the braces around them."""
        return _json_text_without_braces(
            self.cached_body_if_fresh(cluster, version) or run_to_completion(self.encode_and_cache_state(cluster, version))
        )

    def cached_body_if_fresh(self, cluster: Cluster | None, version: int) -> JsonBody | None:
        """Return the cached fields, or None if they need a refresh."""
        if cluster is None:
            self._cluster, self._body = None, _NO_CLUSTER
            return _NO_CLUSTER
        age_s = self._now_s() - self._encoded_s
        pause_s = PAUSE_FACTOR * self._cost_s if self._cost_s > CHEAP_S else 0.0
        if cluster is self._cluster and age_s < (max(AGE_S, pause_s) if version == self._version else pause_s):
            return self._body
        return None

    def encode_and_cache_state(self, cluster: Cluster | None, version: int) -> Steps[JsonBody]:
        """Encode the fields, cache them and return them."""
        self._body, self._cost_s = yield from run_and_measure_time(_encode_cluster_state(self._read, cluster), self._cpu_s)
        self._cluster, self._version, self._encoded_s = cluster, version, self._now_s()
        return self._body


def _encode_cluster_state(read: Reader, cluster: Cluster | None) -> Steps[JsonBody]:
    fields = (yield from read(cluster)) if cluster is not None else {}
    return (yield from encode_object({**EMPTY, **{name: value for name, value in fields.items() if name not in ("url", "status")}}))


class StoredState:
    """Provides the fields of /json/ from the newest cluster state that has been saved in the state store.

    Unsaved changes are not shown, because a failover could lose them after a client has seen them.

    Concurrent requests share one task that waits for the store.
    """

    def __init__(self, daemon: MasterInterface, pacer: Pacer | None = None, read: Reader = _read_state_in_one_step) -> None:
        self._daemon, self._cache, self._tasks = daemon, StateCache(read=read), Tasks("json")
        self._pacer = pacer or Pacer()
        self._refreshing = asyncio.Lock()
        self._cluster: Cluster | None = None
        self._newest = self._stored = (0, _NO_CLUSTER)  # (sequence number, body), where 0 means that there is no body yet.
        self._waiting: asyncio.Task[None] | None = None  # Waits until the newest body is stored.
        self._last_request_s = 0.0

    async def committed_state_text(self) -> str:
        """Return `body` as JSON without the braces around it."""
        return _json_text_without_braces(await self.committed_state_body())

    async def committed_state_body(self) -> JsonBody:
        """Return the fields of the newest durable cluster state.

        If the current state is not saved within PATIENCE_S, the previously saved state is returned. The first request after an election or
        an idle period has no such fallback. That request waits until the current state is saved or this master loses leadership.
        """
        previous_request_s, self._last_request_s = self._last_request_s, time.monotonic()
        if self._last_request_s - previous_request_s > ASKED_S:
            self._cluster = None
        while self._daemon.cluster() is not None:
            cluster = await self._encode_current_state()
            if cluster is None:
                continue
            if self._stored[0] != self._newest[0]:
                # Start a task that waits until the newest body is saved. An earlier task may have ended without success, if leadership was
                # interrupted during its wait.
                if self._waiting is None or self._waiting.done():
                    self._waiting = self._tasks.spawn(self._cache_body_after_commit(cluster, self._newest))
                await asyncio.wait([self._waiting], timeout=PATIENCE_S if self._stored[0] else None)
            if self._stored[0] and self._daemon.cluster() is cluster:
                return self._stored[1]
        self._cluster = None
        self._cache.cached_body_if_fresh(None, 0)
        return _NO_CLUSTER

    async def _encode_current_state(self) -> Cluster | None:
        """Encode the current cluster state into `_newest`, and return that Cluster object.

        Return None if the master lost leadership or reloaded its state in the meantime.
        """
        # Concurrent requests share one encoding: the first request fills the cache while the others wait for the lock.
        async with self._refreshing:
            cluster, version = self._daemon.cluster(), self._daemon.state_version()
            body = self._cache.cached_body_if_fresh(cluster, version)
            if body is None:
                body = await self._pacer.run_generator_cooperatively(self._cache.encode_and_cache_state(cluster, version), limited=False)
            if cluster is None or self._daemon.cluster() is not cluster:
                return None
            if cluster is not self._cluster:
                self._cluster, self._stored = cluster, (0, _NO_CLUSTER)
            if body is not self._newest[1]:
                self._newest, self._waiting = (self._newest[0] + 1, body), None
            return cluster

    async def _cache_body_after_commit(self, cluster: Cluster, newest: tuple[int, JsonBody]) -> None:
        if await self._daemon.wait_until_stored() and self._daemon.cluster() is cluster and newest[0] > self._stored[0]:
            self._stored = newest


def _json_text_without_braces(body: JsonBody) -> str:
    return b"".join(body.chunks_without_braces()).decode()


def add_master_json_routes(app: web.Application, daemon: MasterInterface) -> None:
    """Add /json/, /json/clusterutilization, /json/lookup/drivers, the rotation report, and /json/FIELD for each field of /json/."""
    pacer = get_or_create_pacer(app)
    shared: dict[Reader, StoredState] = {read: StoredState(daemon, pacer, read) for read in (_read_full_state, _read_summary_state)}

    async def send_state_fields(request: web.Request, read: Reader, only: str = "") -> web.StreamResponse:
        """Send all fields of /json/, or just the field `only`. As in Spark, the value of an unknown field is an empty string."""

        async def build_json_chunks(_: int | None) -> Chunks:
            if scope.may_read_all_work(request):
                body = await shared[read].committed_state_body()
            else:
                body = await pacer.build_response_and_await_commit(
                    daemon, lambda: _encode_cluster_state(read, scope.visible_cluster(daemon, request))
                )
            url = daemon.address().url
            status = daemon.status()  # Read the status last, because the master may have lost leadership while the body was built.
            if status is MasterStatus.STANDBY:
                body = _NO_CLUSTER
            fields = {"url": encode_value(url), **body.fields, "status": encode_value(str(status))}
            return JsonBody({only: fields.get(only, encode_value(""))} if only else fields).to_chunks()

        return await pacer.send_json(request, build_json_chunks)

    async def handle_master_state(request: web.Request) -> web.StreamResponse:
        return await send_state_fields(request, _read_summary_state if request.query.get("summary") == "true" else _read_full_state)

    async def handle_single_field(request: web.Request) -> web.StreamResponse:
        name = request.match_info["field"]
        return await send_state_fields(request, _read_full_state if name in TRUNCATED else _read_summary_state, name)

    def handle_utilization(_: web.Request) -> web.Response:
        cluster = daemon.cluster()
        counts = views.count_workers_and_applications(cluster) if cluster is not None else views.NONE
        if daemon.status() is MasterStatus.STANDBY:
            counts = views.NONE
        return json_response(cluster_utilization(counts))

    def handle_driver_lookup(request: web.Request) -> web.Response:
        """Return the drivers whose ids are in the query ?ids=A,B. Unknown ids are skipped.

        The number of ids needs no limit, because the HTTP server limits the length of the request line.
        """
        cluster, ids = scope.visible_cluster(daemon, request), dict.fromkeys(request.query.get("ids", "").split(","))
        drivers = filter(None, map(cluster.find_driver, ids)) if cluster is not None else ()
        body: dict[str, Any] = {"drivers": [driver_summary_row(driver) for driver in drivers], "status": str(daemon.status())}
        return json_response(body)

    def handle_secret_rotation_report(_: web.Request) -> web.Response:
        return json_response(daemon.secret_rotation_report())

    app.router.add_get(REPORT_PATH, build_after_commit_handler(daemon, handle_secret_rotation_report))
    for path in ("/json", "/json/"):
        app.router.add_get(path, handle_master_state)
    for path in ("/json/clusterutilization", "/json/clusterutilization/"):
        app.router.add_get(path, build_after_commit_handler(daemon, handle_utilization))
    app.router.add_get("/json/lookup/drivers", build_after_commit_handler(daemon, handle_driver_lookup))
    for path in ("/json/{field:[A-Za-z]+}", "/json/{field:[A-Za-z]+}/"):
        app.router.add_get(path, handle_single_field)


def cluster_utilization(counts: views.EntityCounts) -> Json:
    """Return the fields of Spark's JsonProtocol.writeClusterUtilization. A cluster without capacity reports 100% utilization."""
    return {
        "waitingDrivers": counts.waiting_drivers,
        "cores": counts.cores,
        "coresused": counts.cores_used,
        "coresutilization": 100 * counts.cores_used // counts.cores if counts.cores else 100,
        "memory": counts.memory_mb,
        "memoryused": counts.memory_used_mb,
        "memoryutilization": 100 * counts.memory_used_mb // counts.memory_mb if counts.memory_mb else 100,
    }


def add_worker_json_routes(app: web.Application, daemon: WorkerInterface) -> None:
    """Add the worker's /json/. As in Spark, every path under /json/ returns the same response."""

    async def handle_worker_state(_: web.Request) -> web.Response:
        return json_response(worker_state_json(daemon))

    for path in ("/json", "/json/{rest:.*}"):
        app.router.add_get(path, handle_worker_state)


def worker_state_json(daemon: WorkerInterface) -> Json:
    """Return the worker's state in the format of Spark's JsonProtocol.writeWorkerState."""
    leader = daemon.leader()
    used_cores, used_mb = daemon.used_cores_and_memory()
    running, finished = daemon.running_processes(), daemon.finished_processes()
    free = unused(daemon.settings.resources, [report.resources for report in running])
    return {
        "id": daemon.worker_id(),
        "masterurl": leader.url if leader is not None else "",
        "masterwebuiurl": leader.web_ui if leader is not None else "",
        "cores": daemon.settings.cores,
        "coresused": used_cores,
        "memory": daemon.settings.memory_mb,
        "memoryused": used_mb,
        "resources": resource_addresses_to_json(daemon.settings.resources),
        "resourcesused": resource_addresses_to_json(used_resource_addresses(daemon.settings.resources, free)),
        "executors": [_executor_json(daemon, report) for report in running if report.ref.kind == "executor"],
        "finishedexecutors": [_executor_json(daemon, report) for report in finished if report.ref.kind == "executor"],
    }


def _executor_json(daemon: WorkerInterface, report: ProcessReport) -> Json:
    return {
        "id": report.ref.number,
        "memory": report.memory_mb,
        "resources": resource_addresses_to_json(report.resources),
        "appid": report.ref.owner,
        "appdesc": {"name": daemon.job_name_and_command(report.ref.owner).get("name", "")},
    }
