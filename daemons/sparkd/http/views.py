"""JSON views of drivers, workers and applications for the APIs. They omit environments, arguments and properties."""

from __future__ import annotations

from bisect import bisect_left
from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from functools import partial
from operator import attrgetter

from ..core import attempts, codec, executor_failures, job_options, measurements
from ..core.cluster import Cluster
from ..core.crash_loop import is_in_crash_loop
from ..core.entities import Application, Driver, Worker
from ..core.scheduling.queues import with_default_queue
from ..core.states import DriverState, WorkerState
from ..core.values import Json, Usage, to_java_exit_status
from ..util.clock import unix_time_ms
from .json_body import JsonBody, encode_object
from .paging import Selection, encode_listing_page
from .steps import Budget, Steps, run_to_completion, visit_in_batches

_QUEUED = frozenset(state for state in DriverState if state.is_queued)


def queue_name(cluster: Cluster, entity: Driver | Application) -> str:
    """Return the queue of a driver or application. A completed entity keeps the name of a queue that has been removed."""
    return (entity.state.is_final and entity.description.queue) or cluster.effective_queue_name(entity)


def _driver_json(cluster: Cluster, driver: Driver) -> dict[str, Json]:
    description = driver.description
    usage = measurements.driver_usage(cluster.workers, driver)
    return {
        "id": driver.id,
        "name": description.name,
        "mainclass": driver.display_title,
        "kind": description.kind,
        "state": driver.state.value,
        "cores": description.cores,
        "memory": description.memory_mb,
        "usage": codec.encode(replace(usage, notices=None) if usage and usage.notices else usage),  # Notices are too long for a listing.
        "supervise": description.supervise,
        "crash_loop": is_in_crash_loop(driver, unix_time_ms()),
        "submitted_by": description.submitted_by,
        "owner": description.owner,
        "queue": queue_name(cluster, driver),
        "spark_line": description.spark_line,
        "python_version": description.python_version,
        "resources": {name: list(addresses) for name, addresses in driver.resources.items()},
        "attempt": driver.attempt,
        "runs": driver.runs,
        "worker": driver.worker_id,
        "worker_address": driver.worker_address,
        "kill_requested": driver.kill_requested,
        "killed_by": driver.killed_by,
        "exit_code": to_java_exit_status(driver.exit_code),
        "last_exit_code": to_java_exit_status(driver.last_exit_code),
        "message": driver.message,
        "submitted_ms": driver.submitted_ms,
        "launched_ms": driver.launched_ms,
        "started_ms": driver.started_ms,
        "ended_ms": driver.ended_ms,
        **job_options.submitted_options(description),
        **({"native": True} if description.uses_native_engine else {}),
        **({"retried": driver.retried or 0} if description.retries is not None else {}),
        **({"timed_out": True} if driver.timed_out else {}),
        **(
            {"unconfirmed_attempts": [attempt.number for attempt in driver.unconfirmed_attempts]}
            if driver.past and driver.unconfirmed_attempts
            else {}
        ),
    }


def _worker_json(cluster: Cluster, worker: Worker) -> dict[str, Json]:
    info = worker.info
    return {
        "id": info.id,
        "host": info.host,
        "port": info.port,
        "webuiaddress": info.web_ui,
        "state": worker.state.value,
        "setaside": worker.exclusion_reason,
        "drained": info.drained,
        "connected": worker.connected,
        "cores": info.cores,
        "coresused": worker.cores_used,
        "memory": info.memory_mb,
        "memoryused": worker.memory_used,
        "usage": codec.encode(measurements.total_usage(worker.samples.values())),
        "lastheartbeat": worker.last_heartbeat_ms,
        "registered_ms": worker.registered_ms,
        "protocol": info.protocol,
        "spark_lines": list(info.spark_lines),
        "python_version": info.python_version,
        "extra_pythons": dict(info.extra_pythons),
        "resources": {name: list(addresses) for name, addresses in info.resources.items()},
        "resourcesfree": {name: list(addresses) for name, addresses in worker.resources_free.items()},
        "running": [str(ref) for ref in worker.occupied if cluster.is_entity_visible(ref.owner)],
    }


def _application_json(cluster: Cluster, app: Application) -> dict[str, Json]:
    return {
        "id": app.id,
        "name": app.description.name,
        "user": app.description.user,
        "owner": app.description.owner,
        "queue": queue_name(cluster, app),
        "driver": app.description.driver_id,
        "state": app.state.value,
        "cores": app.current_or_final_cores,
        "executors": len(app.executors),
        "memoryperexecutor": app.description.profile.memory_mb,
        "usage": codec.encode(measurements.application_usage(cluster.workers, app)),
        "failures": app.failures,
        "message": app.message,
        "problem": app.problem,
        "address": app.description.address,
        "webuiaddress": app.description.web_ui,
        "spark_line": app.description.spark_line,
        "submitted_ms": app.registered_ms,
        "ended_ms": app.ended_ms,
        **({"executor_failure": app.executor_failure} if app.executor_failure else {}),
    }


def all_drivers_json(cluster: Cluster) -> list[dict[str, Json]]:
    """Return the active drivers in submission order, followed by the completed drivers in completion order."""
    return [_driver_json(cluster, driver) for group in (cluster.drivers, cluster.completed_drivers) for driver in group.values()]


def _last_application_json(cluster: Cluster, application: Application) -> dict[str, Json]:
    return _application_json(cluster, application) | {
        "executor_limit_mb": measurements.executor_memory_limit_mb(application),
        "executor_shortage": cluster.describe_executor_shortage(application),
    }


def driver_details_json(cluster: Cluster, driver_id: str) -> dict[str, Json] | None:
    """Return a driver with its recent state history and its application ids, or None if the id is unknown."""
    found = cluster.find_driver(driver_id)
    if found is None:
        return None
    story = [{"at_ms": at_ms, "from": before, "to": after, "why": cause} for at_ms, before, after, cause in found.story]
    started = cluster.applications_of_driver(driver_id)
    latest = _last_application_json(cluster, started[-1]) if started else None
    row = {**_driver_json(cluster, found), "story": story, "applications": [app.id for app in started], "last_application": latest}
    row["heaps_mb"] = cluster.job_heap_sizes_mb(found, started)
    notices = measurements.driver_notices(cluster.workers, found)
    messages = {
        "warning": f"{attempts.unconfirmed_attempts_warning(found)} {cluster.driver_no_executors_warning(driver_id, started)}".strip(),
        "heap_warning": measurements.oversized_heap_warning(cluster.workers, found),
        "checkpoint_warning": measurements.host_local_checkpoint_warning(cluster.workers, started[-1]) if started else "",
        "executor_failure": executor_failures.last_executor_failure_of_driver(found, started),
        "notices": list(notices.texts),
        "omitted_notices": notices.omitted,
    }
    return row | {name: value for name, value in messages.items() if value}


def all_workers_json(cluster: Cluster) -> list[dict[str, Json]]:
    """Return all workers."""
    return [_worker_json(cluster, worker) for worker in cluster.workers.values()]


def all_applications_json(cluster: Cluster) -> list[dict[str, Json]]:
    """Return the active and completed applications."""
    return [_application_json(cluster, app) for group in (cluster.applications, cluster.completed_applications) for app in group.values()]


def all_queues_json(cluster: Cluster) -> list[dict[str, Json]]:
    """Return each queue's settings, limits and usage, with memory in MiB. The list is empty if no queues are configured."""
    return [
        {
            "name": status.queue.name,
            "guarantee": status.queue.guarantee,
            "maximum": status.queue.maximum,
            "order": status.queue.order,
            "preemptible": status.queue.preemptible,
            "coresguaranteed": status.guaranteed.cores,
            "coresmaximum": status.maximum.cores,
            "coresused": status.used.cores,
            "corespreempted": status.preempted.cores,
            "memoryguaranteed": status.guaranteed.memory_mb,
            "memorymaximum": status.maximum.memory_mb,
            "memoryused": status.used.memory_mb,
            "memorypreempted": status.preempted.memory_mb,
            "activeapps": status.applications,
            "waitingapps": status.waiting_applications,
            "waitingdrivers": status.waiting_drivers,
        }
        for status in cluster.queue_statuses()
    ]


def sum_usage_by_queue(cluster: Cluster) -> Steps[dict[str, Usage]]:
    """Return the measured usage of each queue's running processes."""
    sums = {queue.name: Usage() for queue in with_default_queue(cluster.policy.queues)}
    budget = Budget()
    for worker in list(cluster.workers.values()):
        found: dict[str, list[Usage]] = {}
        for ref, usage in worker.samples.items():
            if owner := cluster.find_driver(ref.owner) if ref.kind == "driver" else cluster.find_application(ref.owner):
                found.setdefault(cluster.effective_queue_name(owner), []).append(usage)
        sums |= {name: measurements.total_usage((sums[name], *usages)) or Usage() for name, usages in found.items()}
        if budget.add_cost_and_should_yield(2 + 3 * len(worker.samples) + 5 * len(found)):
            yield
    return sums


def encode_driver_listing(cluster: Cluster, selection: Selection, max_bytes: int | None) -> Steps[JsonBody]:
    """Encode the selected drivers."""
    return encode_listing_page("drivers", cluster.drivers, cluster.completed_drivers, partial(_driver_json, cluster), selection, max_bytes)


def encode_application_listing(cluster: Cluster, selection: Selection, max_bytes: int | None) -> Steps[JsonBody]:
    """Encode the selected applications."""
    make_row = partial(_application_json, cluster)
    return encode_listing_page("applications", cluster.applications, cluster.completed_applications, make_row, selection, max_bytes)


def encode_worker_listing(cluster: Cluster, max_bytes: int | None) -> Steps[JsonBody]:
    """Encode all workers."""
    return encode_object({"workers": map(partial(_worker_json, cluster), list(cluster.workers.values()))}, max_bytes)


def split_queued_and_placed_drivers(cluster: Cluster) -> Steps[tuple[list[Driver], list[Driver]]]:
    """Return two lists, each in submission order: the queued drivers that can run, and the active drivers that are not queued."""
    queued: list[Driver] = []
    placed: list[Driver] = []
    runnable = cluster.runnable_drivers()

    def partition_driver_batch(batch: Sequence[Driver]) -> None:
        queued.extend([each for each in batch if each in runnable])
        placed.extend([each for each in batch if each.state not in _QUEUED])

    yield from visit_in_batches(list(cluster.drivers.values()), partition_driver_batch)
    return queued, placed


def queue_position(queue: Sequence[Driver], queued: Driver) -> int:
    """Return the number of drivers in the queue that were submitted before this driver."""
    return bisect_left(queue, queued.number, key=attrgetter("number"))


def count_drivers_ahead(cluster: Cluster, entity_id: str) -> Steps[int]:
    """Return the number of drivers that are ahead of `entity_id` in the queue, or 0 if that id is not a queued driver."""
    found = cluster.drivers.get(entity_id)
    if found is None or not found.state.is_queued:
        return 0
    queue, _ = yield from split_queued_and_placed_drivers(cluster)
    return queue_position(queue, found)


@dataclass(frozen=True, slots=True)
class EntityCounts:
    """Entity counts by state, and the total cores and memory (MiB) of ALIVE workers."""

    workers: Mapping[str, int]
    drivers: Mapping[str, int]
    applications: Mapping[str, int]
    waiting_drivers: int = 0
    cores: int = 0
    cores_used: int = 0
    memory_mb: int = 0
    memory_used_mb: int = 0
    workers_set_aside: int = 0
    workers_drained: int = 0
    drivers_crash_looping: int = 0
    supervised_errors: int = 0  # in the last hour


NONE = EntityCounts({}, {}, {})


def count_entities(cluster: Cluster) -> EntityCounts:
    """Count all workers, drivers and applications."""
    return run_to_completion(count_entities_in_steps(cluster))[0]


def count_entities_in_steps(cluster: Cluster) -> Steps[tuple[EntityCounts, int | None]]:
    """Return the entity counts, and the submission time of the oldest queued driver in Unix ms."""
    others = count_workers_and_applications(cluster)
    states: Counter[DriverState] = Counter()
    oldest_ms: int | None = None
    looping, errors, now_ms = 0, 0, unix_time_ms()

    def count_driver_batch(batch: Sequence[Driver]) -> None:
        nonlocal oldest_ms, looping, errors
        states.update(map(attrgetter("state"), batch))
        looping += sum(is_in_crash_loop(each, now_ms) for each in filter(attrgetter("recent_starts"), batch))
        if states[DriverState.ERROR]:
            errors += sum(
                one.state is DriverState.ERROR and one.description.supervise and now_ms - one.ended_ms < 3_600_000 for one in batch
            )
        if oldest_ms is None:
            oldest_ms = next((each.submitted_ms for each in batch if each.state in _QUEUED), None)

    yield from visit_in_batches([*cluster.drivers.values(), *cluster.completed_drivers.values()], count_driver_batch)
    by_state = {state.value: number for state, number in states.items()}
    return replace(others, drivers=by_state, drivers_crash_looping=looping, supervised_errors=errors), oldest_ms


def count_workers_and_applications(cluster: Cluster) -> EntityCounts:
    """Return the entity counts without the counts of drivers by state. This is cheaper than `count_entities`, which scans all drivers."""
    alive = [worker for worker in cluster.workers.values() if worker.state is WorkerState.ALIVE]
    return EntityCounts(
        dict(Counter(worker.state.value for worker in cluster.workers.values())),
        {},
        dict(Counter(row.state.value for group in (cluster.applications, cluster.completed_applications) for row in group.values())),
        cluster.queued_driver_count,
        sum(worker.info.cores for worker in alive),
        sum(worker.cores_used for worker in alive),
        sum(worker.info.memory_mb for worker in alive),
        sum(worker.memory_used for worker in alive),
        sum(worker.exclusion_reason != "" for worker in alive),
        sum(worker.info.drained for worker in cluster.workers.values()),
    )


@dataclass(frozen=True, slots=True)
class DriverStatus:
    """A driver's status for Spark's REST protocol. `worker_address` is host:port, and `message` is set only in state ERROR."""

    state: str
    worker_id: str = ""
    worker_address: str = ""
    message: str = ""


def driver_status(cluster: Cluster, driver_id: str) -> DriverStatus | None:
    """Return a driver's status, or None if the id is unknown."""
    found = cluster.find_driver(driver_id)
    if found is None:
        return None
    return DriverStatus(found.state.value, found.worker_id, found.worker_address, found.message if found.state is DriverState.ERROR else "")
