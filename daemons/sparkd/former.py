"""Functions of earlier releases, implemented with the current code. aliases.py provides them under their former module paths."""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping
from typing import Any

from .config import quoting
from .core.cluster import Cluster
from .core.entities import Driver
from .core.resources import Request, Shape, covers, needs_of, request_of
from .core.scheduling import admission, queue_scheduling
from .core.scheduling.queues import QueueUsage, Size
from .core.scheduling.scheduler import CapacityIndex, ShapeQueue
from .core.state import ClusterState
from .core.states import WorkerState
from .core.values import DEFAULT_QUEUE, Now
from .processes.launching.java import JavaError


def driver_request(cluster: ClusterState, driver: Driver) -> Request:
    """Return a queued driver's requirements together with its queue."""
    return cluster.requirements(driver)


def within_maximum(cluster: ClusterState, request: Request) -> bool:
    """Return whether a queue's maximum allows a request."""
    return admission.exceeded_limit(cluster, request) != "maximum"


def fits_idle_cluster(cluster: ClusterState, request: Request) -> bool:
    """Return whether a request, and a Spark driver's executor, would each fit on a usable worker that runs nothing."""
    return all(any(worker.could_run(one) for worker in cluster.workers.values()) for one in (request, request.executor) if one)


def entitled_requests(cluster: ClusterState, underserved: Mapping[str, QueueUsage]) -> list[Request]:
    """Return the waiting requests that fit within their queue's guarantee, starting with the queue that is furthest below it."""
    found = []
    drivers_first: tuple[ShapeQueue[Any], ...] = (cluster.driver_queue, cluster.demands)
    for kind, waiting in enumerate(drivers_first):
        for request in waiting.requests():
            usage = underserved.get(request.queue)
            if usage and usage.below_guarantee.covers(request.size_with_executor) and (head := waiting.head(request)):
                found.append((usage.rank, kind, head[0], request))
    return list(dict.fromkeys(item[-1] for item in sorted(found)))


def borrowable(cluster: ClusterState, name: str, withholding: list[str]) -> Size:
    """Return the capacity that the queue `name` can add within its maximum, without the unused guarantees of the queues `withholding`."""
    others, spare, allowed = set(withholding) - {name}, cluster.ledger.total, cluster.ledger.usage(name).below_maximum
    for usage in cluster.ledger.usages():
        spare = spare.minus(usage.taken).minus(usage.preempted).minus(usage.below_guarantee if usage.queue.name in others else Size())
    return Size(*map(min, spare, allowed)) if others else allowed


def slot_leaving_capacity(capacity: CapacityIndex, driver: Request, executor: Request, preferred: int) -> int:
    """Return the index of a worker for the driver such that the executor still fits on some worker, or -1.

    preferred: the index of a worker that fits the driver. It is returned if it meets the condition.
    """
    if (first := capacity.first(executor)) < 0:
        return -1
    worker_id, both = capacity.id_at(preferred), needs_of(Counter(dict(driver.needs)) + Counter(dict(executor.needs)))
    fits_both = Size(*capacity.free(worker_id)).covers(driver.size.plus(executor.size)) and covers(capacity.amounts(worker_id), both)
    if fits_both or first != preferred or capacity.first(executor, first + 1) >= 0:
        return preferred
    other = capacity.next_round_robin(driver, preferred + 1)
    return -1 if other == preferred else other


def choose_slot(cluster: ClusterState, shape: Shape, claimed: bool = False) -> int:
    """Return the index of the worker for a driver, or -1. If `claimed` is true, the driver's executor needs no free capacity."""
    slots = admission.choose_slots(cluster, _request(cluster, shape, claimed))
    return slots[0] if slots else -1


def place(cluster: ClusterState, driver_id: str, shape: Shape, now: Now, claimed: bool = False) -> bool:
    """Launch a queued driver on the worker that `choose_slot` returns. Return False if the driver cannot start."""
    if choose_slot(cluster, shape, claimed) < 0 or not cluster.has_slot(driver_id):
        return False
    queue_scheduling.serve_driver(cluster, driver_id, _request(cluster, shape, claimed), now)
    return True


def _request(cluster: ClusterState, shape: Shape, claimed: bool) -> Request:
    request = shape if isinstance(shape, Request) else request_of(shape, DEFAULT_QUEUE)
    return request._replace(executor=None) if claimed and admission.choose_slots(cluster, request) is None else request


def of_cluster(cluster: Cluster | None) -> dict[str, float]:
    """Return the number of workers in each state, and the cores and memory of the ALIVE workers. Without a cluster, all values are 0."""
    workers = list(cluster.workers.values()) if cluster is not None else []
    alive = [worker for worker in workers if worker.state is WorkerState.ALIVE]
    return {
        **{f"workers_{state.lower()}": sum(worker.state is state for worker in workers) for state in WorkerState},
        "cores": sum(worker.info.cores for worker in alive),
        "cores_used": sum(worker.cores_used for worker in alive),
        "memory_mb": sum(worker.info.memory_mb for worker in alive),
        "memory_used_mb": sum(worker.memory_used for worker in alive),
        "drivers_waiting": cluster.waiting_count if cluster is not None else 0,
    }


def split_options(text: str) -> list[str]:
    """Split a line of conf/java-opts into options. Raises JavaError."""
    try:
        return quoting.split(text, ("", '"'), closed=True)
    except ValueError as error:
        raise JavaError(f"conf/java-opts is invalid: {error}") from error
