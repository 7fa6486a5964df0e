"""Reads the processes that a job needs from its submission or from its application, as the input of fit.py."""

from __future__ import annotations

import functools

from .. import computed_executors, memory_limits, sizes
from ..entities import UNLIMITED, Application, Driver
from ..resources import Request, build_resource_request, to_hashable_amounts
from ..values import OR
from .fit import Job
from .ledger import QueueLedger

#: Spark's defaults for spark.executor.cores and spark.executor.memory. Without the first, an executor needs at least one core.
EXECUTOR_CORES, EXECUTOR_MEMORY_MB = 1, 1024
#: The prefixes of all properties that affect an executor's size.
_SIZE_PREFIXES = (
    sizes.EXECUTOR_CORES,
    sizes.PROPERTY,
    sizes.CHOSEN_CORES_PROPERTY,
    "spark.cores.max",
    "spark.executor.memory",
    "spark.executor.pyspark.memory",
    "spark.executor.resource.",
    "spark.memory.offHeap.",
    "spark.task.",
)


def job_from_submission(driver: Driver, queue: str, default_cores: int | None) -> Job:
    """Return the job that a submission describes. Invalid sizes count as Spark's defaults, and Spark reports them later."""
    description = driver.description
    request = build_resource_request(driver.worker_requirements, queue)
    if description.kind == "command" or description.properties.get("spark.master", "").startswith("local"):
        return Job(queue, request)
    settings = {key: value for key, value in description.properties.items() if key.startswith(_SIZE_PREFIXES)}
    if not settings.get("spark.executor.memory"):
        settings["spark.executor.memory"] = description.environment.get("SPARK_EXECUTOR_MEMORY", "")
    return _build_job_with_executor(request, tuple(settings.items()), description.spark_line, default_cores, bool(description.heap_mb))


# A new leader reads all queued drivers, and most of them have equal sizes.
@functools.lru_cache(maxsize=64)
def _build_job_with_executor(
    driver: Request, settings: tuple[tuple[str, str], ...], line: str, default_cores: int | None, limited: bool
) -> Job:
    properties = dict(settings)
    computed = computed_executors.executor_from_properties(properties, default_cores, limited)
    size = sizes.ProcessSize.from_properties(properties, "executor")
    if computed is not None:
        cores, memory_mb = computed_executors.scheduled_executor_size(computed)
    else:
        cores = size.cores or EXECUTOR_CORES
        memory_mb = size.heap_mb or EXECUTOR_MEMORY_MB
        if limited:
            memory_mb = memory_limits.process_memory_limit_mb(
                memory_mb, cores, memory_limits.parse_non_heap_amounts(properties, "executor")
            )
    return Job(
        driver.queue,
        driver,
        executor=Request(cores, memory_mb, line, to_hashable_amounts(sizes.executor_resource_amounts(properties)), driver.queue),
        computed=computed,
        core_limit=sizes.parse_count_property(properties, "spark.cores.max") or default_cores or UNLIMITED,
        task_cores=sizes.cores_per_task(properties) if size.cores else 1,
    )


def job_from_application(
    ledger: QueueLedger, application: Application, profile_id: int, driver: Driver | None, default_cores: int | None
) -> Job:
    """Return the job that consists of an application's driver and an executor of one resource profile."""
    description = application.description
    profile = application.profiles[profile_id]
    queue = ledger.effective_queue_name(application)
    line = "" if OR in description.spark_line else description.spark_line
    job = Job(
        queue,
        executor=Request(profile.cores or EXECUTOR_CORES, profile.memory_mb, line, to_hashable_amounts(profile.resource_amounts), queue),
        computed=profile.computed,
        core_limit=description.max_cores or default_cores or UNLIMITED,
    )
    if driver is None:
        return job
    return job_with_driver_on_worker(
        ledger,
        job._replace(driver=build_resource_request(driver.worker_requirements, ledger.effective_queue_name(driver))),
        driver.worker_id,
    )


def job_with_driver_on_worker(ledger: QueueLedger, job: Job, worker_id: str) -> Job:
    """Return a job whose driver runs on this worker."""
    host = ledger.worker_total_capacity(worker_id)
    return job._replace(driver_host=host) if host else job._replace(driver=None)
