"""Handles a cluster that was restored from a snapshot, and whose changes after the snapshot are therefore unknown.

No driver is started twice, and running processes keep running. Drivers that were active in the snapshot may have started or finished since,
so they are UNKNOWN until a worker reports them or an operator marks them as killed. Drivers and executors that started after the snapshot
are adopted from the workers' reports.
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import replace

from .codec import encode
from .entities import Counters, Driver, Executor, Worker
from .state import ClusterState
from .states import ApplicationState, DriverState
from .transitions import ApplicationEvent
from .values import DriverDescription, Json, Now, ProcessReport, Record, StoredRecord

#: The cluster may have assigned more ids after a snapshot was taken. A restore therefore increases the counters for driver, application and
#: executor ids by this much, so that those ids are not assigned again.
SKIPPED_NUMBERS = 10_000
#: Tolerated clock difference between a worker and the snapshot's timestamp, in milliseconds.
SLACK_MS = 60_000
#: After a restore, a process without a record is kept only if it started after the snapshot. Apache's Workers report no start times. For
#: this many milliseconds after the restore, their processes are assumed to have started after the snapshot.
UNTIMED_MS = 3_600_000


def prepare_records_for_restore(records: Iterable[StoredRecord], made_ms: int, restored_ms: int, why: str) -> list[StoredRecord]:
    """Prepare a snapshot's records for a restore: mark the active drivers as UNKNOWN, and increase the id counters.

    made_ms is the Unix time of the snapshot, and restored_ms is the current time. The leader later adopts processes that workers report
    as started between these two times. why: a description of the snapshot's origin.
    """
    numbers = Record()
    changed = []
    for stored in records:
        record = stored.record
        match stored.kind:
            case "driver" if not _is_driver_record_final(record):
                message = f"{why}: the driver may have started or finished since then"
                record = {**record, "state": DriverState.UNKNOWN.value, "doubt": why, "message": message}
            case "application":
                record = {**record, "next_executor": _int_or_zero(record.get("next_executor")) + SKIPPED_NUMBERS}
            case "meta" if stored.id == "counters":
                numbers = record
                continue
        changed.append(replace(stored, record=record))
    drivers, applications = (_int_or_zero(numbers.get(name)) + SKIPPED_NUMBERS for name in ("drivers", "applications"))
    counters: Record = encode(Counters(drivers, applications, copied_ms=made_ms, restored_ms=restored_ms))
    return [StoredRecord("meta", "counters", counters), *changed]


def _is_driver_record_final(record: Record) -> bool:
    return record.get("state") in [state.value for state in DriverState if state.is_final]


def _int_or_zero(value: Json) -> int:
    return value if isinstance(value, int) else 0


def executor_postdates_snapshot(cluster: ClusterState, process: ProcessReport, now: Now) -> bool:
    """Return whether an executor has no record only because it started after the restored snapshot was taken.

    The worker may keep such an executor running.
    """
    if not _started_after_snapshot(cluster, process, now):
        return False
    application = cluster.applications.get(process.ref.owner)
    if application is None:
        return cluster.find_application(process.ref.owner) is None
    number = process.ref.number
    return number not in application.executors and all(number != ended.id for ended in application.ended_executors)


def may_postdate_restored_snapshot(cluster: ClusterState, process: ProcessReport, now: Now) -> bool:
    """Return whether a reported process may be valid although the restored snapshot has no matching record.

    If so, the caller must pass the worker's report to the scheduler instead of discarding it.
    """
    if process.ref.kind == "executor":
        return executor_postdates_snapshot(cluster, process, now)
    driver = cluster.find_driver(process.ref.owner)
    return _started_after_snapshot(cluster, process, now) if driver is None else driver.doubt != "" and process.ref.number >= driver.attempt


def _started_after_snapshot(cluster: ClusterState, process: ProcessReport, now: Now) -> bool:
    copied_ms, restored_ms = cluster.numbers.copied_ms, cluster.numbers.restored_ms
    if copied_ms is None or restored_ms is None:
        return False
    if not process.started_ms:
        return now.wall_ms <= restored_ms + UNTIMED_MS
    return copied_ms - SLACK_MS <= process.started_ms <= restored_ms + SLACK_MS


def adopt_driver(cluster: ClusterState, worker: Worker, process: ProcessReport, now: Now) -> Driver | None:
    """Create and return a record for a reported driver that started after the restored snapshot was taken.

    Return None if the driver started at another time or already has a record.
    """
    if not _started_after_snapshot(cluster, process, now) or cluster.find_driver(process.ref.owner) is not None:
        return None
    description = DriverDescription(
        "command",
        "submitted after the restored snapshot",
        cores=max(1, process.cores),
        memory_mb=max(1, process.memory_mb),
        owner=process.user,
    )
    number = cluster.numbers.drivers
    cluster.numbers = replace(cluster.numbers, drivers=number + 1)
    driver = Driver(
        process.ref.owner, number, description, process.started_ms or now.wall_ms, DriverState.UNKNOWN, attempt=process.ref.number
    )
    driver.resources = process.resources
    cluster.add_driver(driver)
    cluster.assign_driver_to_worker(driver, worker)
    cluster.mark_record_changed("meta", "counters")
    cluster.mark_record_changed("driver", driver.id)
    return driver


def adopt_executor(cluster: ClusterState, worker: Worker, process: ProcessReport, now: Now) -> Executor:
    """Adopt an executor that started after the snapshot: add it to its application, and return it."""
    application = cluster.applications[process.ref.owner]
    executor = Executor(application.id, process.ref.number, worker.id, 0, process.cores, process.memory_mb, launched_ms=process.started_ms)
    executor.resources = process.resources
    application.add_executor(executor)
    application.next_executor = max(application.next_executor, executor.id + 1)
    if application.state is not ApplicationState.UNKNOWN:
        cluster.transition_application(application, ApplicationEvent.GRANTED, now)
    cluster.mark_record_changed("application", application.id)
    cluster.mark_record_changed("executor", f"{application.id}.{executor.id}")
    cluster.log_transition(
        f"executor {executor.process_ref}", "-", executor.state, f"found on {worker.id}: it started after the restored snapshot"
    )
    return executor


def confirm_restored_driver(cluster: ClusterState, driver: Driver, worker: Worker, process: ProcessReport) -> None:
    """Use a worker's report to resolve a driver whose state is uncertain after a snapshot restore.

    The report is ignored if it describes an earlier launch (attempt) of the driver than the stored one.
    """
    if process.ref.number < driver.attempt:
        return
    if driver.worker_id != worker.id:
        cluster.unassign_driver(driver)
        cluster.assign_driver_to_worker(driver, worker)
    driver.attempt, driver.doubt = process.ref.number, ""
    cluster.mark_record_changed("driver", driver.id)
