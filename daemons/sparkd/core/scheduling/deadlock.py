"""Decides which drivers reserve an executor, and detects the deadlock in which drivers hold the capacity that their executors need."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Mapping

from ..entities import Driver, Worker
from ..resources import Request, count_addresses, has_enough_resources
from ..sizes import parse_count_property
from ..states import DriverState
from ..values import DEFAULT_QUEUE
from . import jobs
from .fit import Job
from .queues import Size


def skips_first_executor_reservation(driver: Driver, job: Job) -> bool:
    """Return whether a driver starts without a reservation for its first executor."""
    if job.executor is None or (driver.description.supervise and driver.state is DriverState.RELAUNCHING):
        return True
    if job.executor.cores < job.task_cores:  # Spark rejects such a job.
        return True
    return job.core_limit < job.executor.cores and parse_count_property(driver.description.properties, "spark.cores.max") > 0


def first_executor_request(driver: Driver, queue: str = DEFAULT_QUEUE) -> Request | None:
    """Return the full size of the executor that is reserved when this driver starts, or None if the driver is exempt."""
    job = jobs.job_from_submission(driver, queue, None)
    return None if skips_first_executor_reservation(driver, job) else job.executor


def find_deadlocked_drivers(
    waiting: Mapping[Driver, Request], queue_of: Mapping[Driver, str], workers: Iterable[Worker], maximums: Mapping[str, Size]
) -> list[Driver]:
    """Return the drivers whose applications can get no executor even after all other work has finished.

    waiting: the running drivers whose applications have no executor, each with the executor that it requests.
    The result is empty if the drivers do not cause the shortage, because their executors would not fit in an empty cluster either.
    """
    workers = list(workers)

    def select_placeable_requests(holders: Iterable[Driver], requests: set[Request]) -> set[Request]:
        free = {worker.id: Size(worker.info.cores, worker.info.memory_mb) for worker in workers}
        amounts = {worker.id: Counter(count_addresses(worker.info.resources)) for worker in workers}
        allowed = dict(maximums)
        for driver in holders:
            allowed[queue_of[driver]] = allowed[queue_of[driver]].subtract_size(Size(*driver.cores_and_memory_mb))
            if driver.worker_id in free:
                free[driver.worker_id] = free[driver.worker_id].subtract_size(Size(*driver.cores_and_memory_mb))
                amounts[driver.worker_id].subtract(count_addresses(driver.resources))

        def fits_on_worker(one: Request, worker: Worker) -> bool:
            return (
                (not one.line or one.line in worker.versions_and_features)
                and free[worker.id].can_fit_size(one.cores_and_memory)
                and has_enough_resources(amounts[worker.id], one.needs)
            )

        return {
            one
            for one in requests
            if allowed[one.queue].can_fit_size(one.cores_and_memory) and any(fits_on_worker(one, worker) for worker in workers)
        }

    stuck = dict(waiting)
    while stuck and (served := select_placeable_requests(stuck, set(stuck.values()))):
        stuck = {driver: request for driver, request in stuck.items() if request not in served}
    return list(stuck) if stuck and select_placeable_requests((), set(stuck.values())) else []
