"""The measured usage of drivers and executors. Samples stay in the leader's memory, and only a process's final usage is stored."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import replace

from . import memory_limits
from .entities import Application, Driver, EndedExecutor, Executor, Worker
from .state import ClusterState
from .values import Notices, ProcessRef, ProcessReport, Usage


def total_usage(usages: Iterable[Usage | None]) -> Usage | None:
    """Return the sums of the current values and CPU times, with the highest peaks of any one process. None if nothing was measured."""
    known = [usage for usage in usages if usage is not None]
    if not known:
        return None
    return Usage(
        sum(usage.memory_mb for usage in known),
        max(usage.peak_memory_mb for usage in known),
        round(sum(usage.cores for usage in known), 2),
        max(usage.peak_cores for usage in known),
        round(sum(usage.cpu_s for usage in known), 2),
        unshared_state=any(usage.unshared_state for usage in known) or None,
    )


def driver_usage(workers: Mapping[str, Worker], driver: Driver) -> Usage | None:
    """Return the usage of a driver's current or last attempt."""
    if driver.usage or not driver.worker_id:
        return driver.usage
    return _latest_usage_sample(workers, driver.worker_id, driver.process_ref)


def driver_notices(workers: Mapping[str, Worker], driver: Driver) -> Notices:
    """Return the notices of a driver's current or last attempt."""
    usage = driver_usage(workers, driver)
    return usage.notices if usage and usage.notices else Notices()


def oversized_heap_warning(workers: Mapping[str, Worker], driver: Driver) -> str:
    """Return a warning if a driver's program chose a larger heap than the leader has reserved, or ""."""
    usage = driver_usage(workers, driver)
    if usage is None or not usage.oversized_heap_mb:
        return ""
    reserved_mb = driver.description.heap_mb or driver.description.memory_mb
    if driver.description.kind == "command":
        needed_mb = memory_limits.process_memory_limit_mb(usage.oversized_heap_mb, driver.description.cores, {})
        return (
            f"The command started Spark with a heap of {usage.oversized_heap_mb} MiB, but only {reserved_mb} MiB were reserved, so it can "
            f"be killed for lack of memory. Submit it with --memory {needed_mb}m, or submit the program with --py or --jar."
        )
    return (
        f"The program set its driver's heap to {usage.oversized_heap_mb} MiB, but only {reserved_mb} MiB were reserved, so the driver can "
        f"be killed for lack of memory. Submit it with --memory {usage.oversized_heap_mb}m, or remove the setting from the program."
    )


def executor_usage(workers: Mapping[str, Worker], app_id: str, executor: Executor | EndedExecutor) -> Usage | None:
    """Return an executor's usage."""
    final = executor.usage if isinstance(executor, EndedExecutor) else None
    return final or _latest_usage_sample(workers, executor.worker_id, ProcessRef("executor", app_id, executor.id))


def application_usage(workers: Mapping[str, Worker], application: Application) -> Usage | None:
    """Return the `total_usage` of an application's running and terminated executors."""
    return total_usage((application.usage, *(executor_usage(workers, application.id, one) for one in application.executors.values())))


def executor_memory_limit_mb(application: Application) -> int | None:
    """Return the memory of an application's largest executor. None if it has had no executor, or has several resource profiles."""
    cores = [executor.cores for executor in application.executors.values()] + [ended.cores for ended in application.ended_executors]
    if not cores or len(application.profiles) > 1:
        return None
    return memory_limits.executor_memory_mb(application.shrunk or application.description.profile, max(1, *cores))


def host_local_checkpoint_warning(workers: Mapping[str, Worker], application: Application) -> str:
    """Return a warning if an application's stream keeps state in a checkpoint that is not shared, or ""."""
    usage = application_usage(workers, application)
    if usage is None or not usage.unshared_state:
        return ""
    return (
        "A stream's checkpoint is not shared between the driver's host and an executor's host, so the stream can fail or lose its state "
        "after a restart. Set checkpointLocation to a directory that all hosts mount, or to a URL such as s3a: or hdfs:. "
        "To turn off this check, set spark.sparkd.checkLocalWrites=false."
    )


def _latest_usage_sample(workers: Mapping[str, Worker], worker_id: str, ref: ProcessRef) -> Usage | None:
    return workers[worker_id].samples.get(ref) if worker_id in workers else None


def record_final_executor_usage(cluster: ClusterState, process: ProcessReport, was_running: bool) -> None:
    """Add an exited executor's usage to its application, which has often finished already. A repeated report is ignored."""
    application = cluster.find_application(process.ref.owner)
    if application is None or process.usage is None:
        return
    listed = next((one for one in application.ended_executors if one.id == process.ref.number), None)
    if was_running if listed is None else listed.usage is None:
        application.ended_executors = tuple(
            replace(one, usage=process.usage) if one is listed else one for one in application.ended_executors
        )
        application.usage = total_usage((application.usage, process.usage))
        cluster.mark_record_changed("application", application.id)
