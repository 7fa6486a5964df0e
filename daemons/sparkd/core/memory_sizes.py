"""Determines the memory of a failed process, and how much more would fit if its job were submitted again. No I/O."""

from __future__ import annotations

from . import memory_limits
from .diagnosis import ProcessMemory
from .entities import Application, Driver
from .memory_limits import OFF_HEAP, PYTHON
from .resources import build_resource_request
from .scheduling import fit, jobs
from .sizes import MIN_HEAP_MB
from .state import ClusterState
from .values import ResourceProfile


def executor_memory_sizes(cluster: ClusterState, application: Application, profile: ResourceProfile, cores: int) -> ProcessMemory:
    """Return the memory of an executor. `profile` has the executor's actual size."""
    heap_mb = profile.heap_mb or profile.memory_mb
    total_mb = memory_limits.executor_memory_mb(profile, cores)
    driver = cluster.find_driver(application.description.driver_id)
    job = _job_as_if_resubmitted(cluster, application, profile.id, driver)
    if job.executor is not None:
        job = job._replace(executor=job.executor._replace(cores=cores, memory_mb=total_mb))
    spare_mb = fit.executor_memory_headroom_mb(job, cluster.ledger.usable_workers, cluster.ledger.queue_usage(job.queue).maximum)
    if spare_mb and profile.computed is not None and profile.computed.has_computed_heap:
        # A new submission computes the heap again, and can shrink that heap only to the minimum for its cores.
        spare_mb = max(0, spare_mb - max(0, MIN_HEAP_MB * cores - heap_mb))
    return ProcessMemory(heap_mb, total_mb - heap_mb, _executor_overhead_mb(profile, cores, driver), spare_mb)


def driver_memory_sizes(cluster: ClusterState, driver: Driver, application: Application | None = None) -> ProcessMemory:
    """Return the memory of a driver. Without an application, the job's executor has its submitted size."""
    description = driver.description
    if application is None:
        job = jobs.job_from_submission(driver, cluster.ledger.effective_queue_name(driver), cluster.policy.default_cores)
    else:
        job = _job_as_if_resubmitted(cluster, application, application.description.profile.id, driver)
    spare_mb = fit.driver_memory_headroom_mb(
        job, cluster.ledger.usable_workers, cluster.ledger.queue_usage(cluster.ledger.effective_queue_name(driver)).maximum
    )
    heap_mb = description.heap_mb or description.memory_mb
    amounts = memory_limits.parse_non_heap_amounts(description.properties, "driver")
    overhead_mb = amounts[memory_limits.OVERHEAD] or memory_limits.default_overhead_mb(heap_mb)
    return ProcessMemory(heap_mb, description.memory_mb - heap_mb, overhead_mb, spare_mb)


def _job_as_if_resubmitted(cluster: ClusterState, application: Application, profile_id: int, driver: Driver | None) -> fit.Job:
    """Return an application's job with a driver that has no worker yet."""
    job = jobs.job_from_application(cluster.ledger, application, profile_id, None, cluster.policy.default_cores)
    return (
        job._replace(driver=build_resource_request(driver.worker_requirements, cluster.ledger.effective_queue_name(driver)))
        if driver
        else job
    )


def _executor_overhead_mb(profile: ResourceProfile, cores: int, driver: Driver | None) -> int:
    """Return an executor's memoryOverhead, or 0 if it is unknown. Without computed sizes, a profile records only the total."""
    if not profile.heap_mb:
        return 0
    total_mb = memory_limits.executor_memory_mb(profile, cores)
    if profile.computed is not None:
        amounts = {OFF_HEAP: profile.computed.off_heap_mb, PYTHON: profile.computed.python_mb}
    else:
        amounts = memory_limits.parse_non_heap_amounts(driver.description.properties if driver else {}, "executor")
        if memory_limits.process_memory_limit_mb(profile.heap_mb, cores, amounts) != total_mb:  # The program has set its own amounts.
            return 0
    return total_mb - profile.heap_mb - memory_limits.off_heap_and_python_mb(cores, amounts)
