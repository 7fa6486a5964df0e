"""Records the last executor of an application that died for lack of heap, memory or disk space.

The message has its own field in the application's record, because released executors soon displace a failure from `ended_executors`.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

from . import diagnosis, memory_sizes
from .entities import Application, Driver, Executor, Worker, truncate_message
from .state import ClusterState
from .states import DriverState, ExecutorState
from .values import ProcessReport, ResourceProfile, to_java_exit_status


def application_finished_message(app_id: str) -> str:
    """Return the message of the executors that are killed because their application has finished."""
    return f"application {app_id} has finished"


def record_exit_cause(cluster: ClusterState, executor: Executor, worker: Worker, process: ProcessReport) -> None:
    """Record the cause of an active executor's exit. A possible cause never replaces an earlier cause."""
    if executor.state is ExecutorState.DECOMMISSIONED or process.state != "EXITED":
        return
    application = cluster.applications[executor.app_id]
    profile = application.profiles.get(executor.profile_id)
    if profile is not None and profile.computed is not None:  # The executor can be smaller than its profile.
        profile = replace(profile, memory_mb=executor.memory_mb, heap_mb=executor.heap_mb or profile.heap_mb)
    memory = _executor_memory_sizes(cluster, application, profile, executor.cores, process)
    cause = _describe_out_of_memory_exit(process, memory)
    if not cause and not application.executor_failure:
        cause = diagnosis.describe_suspected_exit_cause(to_java_exit_status(process.exit_code), memory)
    _store_failure_message(cluster, application, worker, process, cause)


def record_exit_cause_after_app_end(cluster: ClusterState, worker: Worker, process: ProcessReport) -> None:
    """Record a proven cause for a finished application. A task's error can end the application before the executor has exited."""
    application = cluster.completed_applications.get(process.ref.owner)
    if application is None:
        return
    for ended in application.ended_executors:
        if (
            ended.id == process.ref.number
            and ended.worker_id == worker.id
            and ended.message == application_finished_message(application.id)
        ):
            memory = _executor_memory_sizes(cluster, application, _single_resource_profile(application), ended.cores, process)
            _store_failure_message(cluster, application, worker, process, _describe_out_of_memory_exit(process, memory))


def last_executor_failure_of_driver(driver: Driver, applications: Sequence[Application]) -> str:
    """Return the executor failure of the last of a driver's applications, or "" if that application belongs to an earlier attempt."""
    if not applications or (driver.attempt > 1 and applications[-1].registered_ms < driver.launched_ms):
        return ""
    return applications[-1].executor_failure


def configured_heap_sizes_mb(driver: Driver, applications: Sequence[Application]) -> dict[str, int]:
    """Return the configured heap sizes of the "driver" and of an "executor" of its last application. An unknown size is omitted."""
    heaps = {}
    if driver.description.kind != "command":
        heaps["driver"] = driver.description.heap_mb or driver.description.memory_mb
    profile = _single_resource_profile(applications[-1]) if applications else None
    if profile:
        heaps["executor"] = profile.heap_mb or profile.memory_mb
    return heaps


def largest_fitting_heaps_mb(cluster: ClusterState, driver: Driver, applications: Sequence[Application]) -> dict[str, int]:
    """Return the "largest_driver" and "largest_executor" heaps that fit, if a run of the driver has failed. An unknown size is omitted."""
    if not (driver.state is DriverState.FAILED or driver.timed_out or driver.last_exit_code):
        return {}
    application = applications[-1] if applications else None
    heaps = {}
    if driver.description.kind != "command":
        heaps["largest_driver"] = memory_sizes.driver_memory_sizes(cluster, driver, application).largest_fitting_heap_mb
    profile = _single_resource_profile(application) if application else None
    if application and profile:
        heaps["largest_executor"] = memory_sizes.executor_memory_sizes(
            cluster, application, profile, profile.cores or 1
        ).largest_fitting_heap_mb
    return {name: size_mb for name, size_mb in heaps.items() if size_mb}


def _single_resource_profile(application: Application) -> ResourceProfile | None:
    """Return the resource profile of all executors, or None if the application has several profiles."""
    return None if len(application.profiles) > 1 else application.shrunk or application.description.profile


def _executor_memory_sizes(
    cluster: ClusterState, application: Application, profile: ResourceProfile | None, cores: int, process: ProcessReport
) -> diagnosis.ProcessMemory:
    """Return an executor's sizes if its exit can mean a lack of memory. Other exits are frequent, and must not scan the workers."""
    may_lack_memory = process.over_limit or to_java_exit_status(process.exit_code) in (diagnosis.EXIT_OOM, diagnosis.EXIT_SIGKILL)
    if profile is None or not may_lack_memory:
        return diagnosis.ProcessMemory()
    return memory_sizes.executor_memory_sizes(cluster, application, profile, cores)


def _describe_out_of_memory_exit(process: ProcessReport, memory: diagnosis.ProcessMemory) -> str:
    return diagnosis.describe_out_of_memory_exit(to_java_exit_status(process.exit_code), process.message, bool(process.over_limit), memory)


def _store_failure_message(cluster: ClusterState, application: Application, worker: Worker, process: ProcessReport, cause: str) -> None:
    if cause:
        application.executor_failure = truncate_message(f"Executor {process.ref.number} on {worker.info.host} {cause}")
        cluster.mark_record_changed("application", application.id)
