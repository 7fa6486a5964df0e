"""Decides whether a job can ever run: whether its driver and its first executor fit together in the idle cluster and in their queue.

Warnings, `--dry-run`, `--replace`, `explain` and the size of computed executors all follow from `evaluate_job_fit`. All functions are pure.
"""

from __future__ import annotations

from bisect import bisect_left
from collections import Counter
from collections.abc import Collection, Mapping
from enum import Enum, auto
from typing import NamedTuple

from .. import computed_executors
from ..entities import UNLIMITED, worker_versions_and_features
from ..resources import Needs, Request, count_addresses, has_enough_resources, to_hashable_amounts
from ..values import ComputedExecutor, WorkerInfo
from .queues import Size


class IdleWorker(NamedTuple):
    """The capacity, the Spark versions and features, and the custom resources of a worker that runs nothing."""

    size: Size
    lines: tuple[str, ...]
    resources: Needs

    @classmethod
    def from_worker_info(cls, info: WorkerInfo) -> IdleWorker:
        """Return the total capacity in a worker's registration."""
        return cls(
            Size(info.cores, info.memory_mb),
            tuple(worker_versions_and_features(info)),
            to_hashable_amounts(count_addresses(info.resources)),
        )

    def has_version_and_resources(self, request: Request) -> bool:
        """Return whether the worker has a request's Spark version and custom resources."""
        return (not request.line or request.line in self.lines) and has_enough_resources(dict(self.resources), request.needs)

    def can_fit_request(self, request: Request) -> bool:
        """Return whether a request fits on the worker."""
        return self.size.can_fit_size(request.cores_and_memory) and self.has_version_and_resources(request)

    def subtract_request(self, request: Request) -> IdleWorker:
        """Return the capacity that remains beside a process."""
        resources = Counter(dict(self.resources)) - Counter(dict(request.needs))
        return IdleWorker(self.size.subtract_size(request.cores_and_memory), self.lines, to_hashable_amounts(resources))


class Job(NamedTuple):
    """The processes that a job needs at the same time.

    driver: None if the driver takes no capacity of the cluster, as in client mode. driver_host: the worker of a started driver.
    executor: the full size, or None if the job needs no executors. computed: the executor's parts that may shrink.
    """

    queue: str
    driver: Request | None = None
    driver_host: IdleWorker | None = None
    executor: Request | None = None
    computed: ComputedExecutor | None = None
    core_limit: int = UNLIMITED
    task_cores: int = 1


class Obstacle(Enum):
    """The reason why a job cannot run."""

    NO_WORKERS = auto()
    DRIVER_SIZE = auto()
    DRIVER_MAXIMUM = auto()
    EXECUTOR_SIZE = auto()
    EXECUTOR_MAXIMUM = auto()
    SAME_WORKER = auto()
    VERSION = auto()
    CORE_LIMIT = auto()
    TASK_CORES = auto()


class Fit(NamedTuple):
    """The result for a job. executor: the executor that the job gets. shrunk: its parts, if it is smaller than the full size."""

    obstacle: Obstacle | None
    executor: Request | None
    shrunk: ComputedExecutor | None = None


def evaluate_job_fit(job: Job, workers: Mapping[IdleWorker, int], maximum: Size) -> Fit:
    """Return whether a job can run alone, and with which executor. `workers` has the number of usable workers of each kind."""
    obstacle = _find_driver_obstacle(job, workers, maximum)
    if obstacle or job.executor is None:
        return Fit(obstacle, job.executor)
    remaining = _capacities_left_after_driver(job, workers)
    allowed = queue_limit_left_for_executors(job, maximum)
    executor = job.executor
    shrunk = (
        _shrink_executor_to_fit(job.computed, [one.size for one in remaining if one.has_version_and_resources(executor)], allowed)
        if job.computed
        else None
    )
    if shrunk is not None:
        size = computed_executors.scheduled_executor_size(shrunk)
        executor = executor._replace(cores=size.cores, memory_mb=size.memory_mb)
    obstacle = _find_executor_obstacle(job, executor, workers, remaining, allowed)
    if obstacle or executor == job.executor:
        return Fit(obstacle, job.executor)
    return Fit(None, executor, shrunk)


def queue_limit_left_for_executors(job: Job, maximum: Size) -> Size:
    """Return the part of a queue's maximum that a job's driver leaves. A program can choose another queue than its driver's queue."""
    return maximum.subtract_size(job.driver.cores_and_memory) if job.driver is not None and job.driver.queue == job.queue else maximum


def executor_memory_headroom_mb(job: Job, workers: Mapping[IdleWorker, int], maximum: Size) -> int | None:
    """Return how much more memory a job's executor could have with the same cores. Return None if even its current size cannot run."""
    if job.executor is None or evaluate_job_fit(job._replace(computed=None), workers, maximum).obstacle:
        return None
    worker_mb = max(worker.size.memory_mb for worker in _capacities_left_after_driver(job, workers) if worker.can_fit_request(job.executor))
    return min(worker_mb, queue_limit_left_for_executors(job, maximum).memory_mb) - job.executor.memory_mb


def driver_memory_headroom_mb(job: Job, workers: Mapping[IdleWorker, int], maximum: Size) -> int | None:
    """Return how much more memory a job's driver could have. Return None if even its current size cannot run."""
    driver = job.driver
    if driver is None or evaluate_job_fit(job, workers, maximum).obstacle:
        return None
    # Only the smallest executor decides whether the job can run, and shrinking it for each worker in each step would be slow.
    if job.computed is not None and job.executor is not None:
        smallest = computed_executors.scheduled_executor_size(computed_executors.shrink_to_capacity(job.computed, Size()))
        job = job._replace(executor=job.executor._replace(cores=smallest.cores, memory_mb=smallest.memory_mb), computed=None)

    def is_driver_too_large(memory_mb: int) -> bool:
        return evaluate_job_fit(job._replace(driver=driver._replace(memory_mb=memory_mb)), workers, maximum).obstacle is not None

    larger_sizes = range(driver.memory_mb + 1, max(worker.size.memory_mb for worker in workers) + 1)
    return bisect_left(larger_sizes, True, key=is_driver_too_large)


def _find_driver_obstacle(job: Job, workers: Collection[IdleWorker], maximum: Size) -> Obstacle | None:
    if job.driver is None or job.driver_host is not None:
        return None
    if workers and not maximum.can_fit_size(job.driver.cores_and_memory):
        return Obstacle.DRIVER_MAXIMUM
    if not any(worker.can_fit_request(job.driver) for worker in workers):
        return _find_missing_worker_or_version(job.driver, workers) or Obstacle.DRIVER_SIZE
    return None


def _find_executor_obstacle(
    job: Job, executor: Request, workers: Collection[IdleWorker], remaining: Collection[IdleWorker], allowed: Size
) -> Obstacle | None:
    if executor.cores > job.core_limit:
        return Obstacle.CORE_LIMIT
    if executor.cores < job.task_cores:
        return Obstacle.TASK_CORES
    if not any(worker.can_fit_request(executor) for worker in workers):
        return _find_missing_worker_or_version(executor, workers) or Obstacle.EXECUTOR_SIZE
    if not any(worker.can_fit_request(executor) for worker in remaining):
        return Obstacle.SAME_WORKER
    return None if allowed.can_fit_size(executor.cores_and_memory) else Obstacle.EXECUTOR_MAXIMUM


def _find_missing_worker_or_version(request: Request, workers: Collection[IdleWorker]) -> Obstacle | None:
    if not workers:
        return Obstacle.NO_WORKERS
    return Obstacle.VERSION if any(worker.can_fit_request(request._replace(line="")) for worker in workers) else None


def _capacities_left_after_driver(job: Job, workers: Mapping[IdleWorker, int]) -> list[IdleWorker]:
    """Return the kinds of workers that remain for the executor. A driver with a choice of workers can leave any worker free."""
    if job.driver is None:
        return list(workers)
    hosts = [job.driver_host] if job.driver_host else [worker for worker in workers if worker.can_fit_request(job.driver)]
    if sum(workers.get(host, 0) for host in hosts) > 1:
        return list(workers)
    return [worker.subtract_request(job.driver) if worker in hosts else worker for worker in workers]


def _shrink_executor_to_fit(executor: ComputedExecutor, capacities: Collection[Size], allowed: Size) -> ComputedExecutor:
    """Return the largest form of an executor that fits one of the capacities and `allowed`, or else its smallest form."""
    forms = []
    for capacity in capacities:
        limit = Size(*map(min, capacity, allowed))
        form = computed_executors.shrink_to_capacity(executor, limit)
        if limit.can_fit_size(computed_executors.scheduled_executor_size(form)):
            forms.append(form)
    return max(forms, key=computed_executors.scheduled_executor_size) if forms else computed_executors.shrink_to_capacity(executor, Size())
