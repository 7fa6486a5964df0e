"""Decides whether a process may start, and where a driver and its first executor go."""

from __future__ import annotations

from collections import Counter
from functools import reduce
from typing import Literal

from ..entities import Driver
from ..resources import Request, has_enough_resources, to_hashable_amounts
from ..state import ClusterState
from . import jobs
from .queues import ZERO, Size, capacity_for_percent, dominant_resource_share

#: The percentage of the cluster that the drivers of a preemptible queue may hold if the queue's guarantee is smaller.
DRIVERS_PERCENT = 20
#: Limits on `starved_driver_capacity_share`. Above the first, Spark drivers start only one at a time on idle capacity. Above the second,
#: none starts.
LACKING_LIMIT, LACKING_MAXIMUM = 0.25, 0.5


def find_exceeded_queue_limit(
    cluster: ClusterState, request: Request, driver: bool = False
) -> Literal["maximum", "drivers", "lacking", ""]:
    """Return the limit of its queue that keeps a request from starting, or "". A queue's first driver must only fit within the maximum."""
    ledger, name = cluster.ledger, request.queue
    if not cluster.policy.queues and request.executor is None:
        return ""
    usage, spark_drivers = ledger.queue_usage(name), ledger.queue_usage_in_category("spark drivers", name)
    if not usage.below_maximum.can_fit_size(
        request.cores_and_memory if spark_drivers == ZERO and usage.taken == usage.used else request.size_with_executor
    ):
        return "maximum"
    drivers = spark_drivers.add_size(ledger.queue_usage_in_category("commands", name)) if driver and usage.queue.preemptible else ZERO
    if drivers != ZERO and not driver_capacity_limit(cluster, name).can_fit_size(drivers.add_size(request.cores_and_memory)):
        return "drivers"
    return "lacking" if request.executor is not None and starved_driver_capacity_share(cluster, name) > LACKING_LIMIT else ""


def starved_driver_capacity_share(cluster: ClusterState, name: str) -> float:
    """Return the fraction that a queue's drivers which lack executors hold of the capacity that the queue has or could get."""
    ledger, usage = cluster.ledger, cluster.ledger.queue_usage(name)
    available = reduce(Size.subtract_size, (ledger.queue_usage(other).taken for other in ledger.queues if other != name), ledger.total)
    return dominant_resource_share(
        ledger.queue_usage_in_category("lacking", name), Size(*map(min, usage.maximum, map(max, usage.guaranteed, available)))
    )


def driver_capacity_limit(cluster: ClusterState, name: str) -> Size:
    """Return the capacity that the drivers of a preemptible queue may hold."""
    return capacity_for_percent(cluster.ledger.total, max(cluster.ledger.queues[name].guarantee, DRIVERS_PERCENT))


def first_worker_index_to_try(cluster: ClusterState, driver: Driver | None) -> int:
    """Return the index at which the search for a driver's worker starts. The worker on which the driver has just failed comes last."""
    if driver is not None and (driver.backoff_s or driver.unstarted):
        return cluster.capacity.index_after_worker(driver.lost_on)
    return cluster.position if cluster.policy.spread_out_drivers else 0


def would_block_own_executor(cluster: ClusterState, driver: Driver, worker_id: str) -> bool:
    """Return whether a replacement would take the only worker that suits its first executor.

    A replacement can start without a reservation for that executor, so each choice of its worker needs this check.
    """
    if not driver.description.replace:
        return False
    job = cluster.job_of_driver(driver)
    started = jobs.job_with_driver_on_worker(cluster.ledger, job, worker_id)
    return cluster.ledger.evaluate_job_fit(job).obstacle is None and cluster.ledger.evaluate_job_fit(started).obstacle is not None


def find_worker_index_for_driver(cluster: ClusterState, request: Request, driver: Driver | None) -> int:
    """Return the index of the next worker for a driver, or -1."""
    slot = cluster.capacity.next_round_robin_worker_index(request, first_worker_index_to_try(cluster, driver))
    if slot < 0 or driver is None or not would_block_own_executor(cluster, driver, cluster.capacity.worker_id_at_index(slot)):
        return slot
    other = cluster.capacity.next_round_robin_worker_index(request, slot + 1)
    return other if other != slot else -1


def find_driver_and_executor_workers(cluster: ClusterState, driver: Request, driver_id: str = "") -> tuple[int, int] | None:
    """Return the indexes of the workers for a driver and for its first executor, or None if the driver must wait.

    The second index is -1 if no executor is reserved. The cluster's only Spark driver starts even so, and Spark reports any problem.
    """
    capacity, executor = cluster.capacity, driver.executor
    slot = find_worker_index_for_driver(cluster, driver, cluster.drivers.get(driver_id))
    if slot < 0 or executor is None:
        return None if slot < 0 else (slot, -1)
    if (first := capacity.first_fitting_worker_index(executor)) >= 0:
        free, amounts = (
            Size(*capacity.free_cores_and_memory(capacity.worker_id_at_index(first))),
            capacity.free_custom_resources(capacity.worker_id_at_index(first)),
        )
        both = to_hashable_amounts(Counter(dict(driver.needs)) + Counter(dict(executor.needs)))
        if first != slot or (free.can_fit_size(driver.size_with_executor) and has_enough_resources(amounts, both)):
            return slot, first
        if (second := capacity.first_fitting_worker_index(executor, first + 1)) >= 0:
            return slot, second
        if (other := capacity.next_round_robin_worker_index(driver, slot + 1)) != slot:
            return other, first
    return (
        None if any(cluster.ledger.queue_usage_in_category("spark drivers", name) != ZERO for name in cluster.ledger.queues) else (slot, -1)
    )
