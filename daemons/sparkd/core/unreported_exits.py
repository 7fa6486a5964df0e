"""Replaces executors that exit while their worker is disconnected. No I/O.

Executors survive a worker's crash, so a lost connection to the worker proves nothing about them. Each executor is also connected to its
driver, which detects the exit. spark_peers/executor_checks.py therefore queries the drivers.
"""

from __future__ import annotations

from . import applications, attempts
from .entities import Executor
from .events import ExecutorMissing
from .state import ClusterState
from .states import ExecutorState, WorkerState
from .values import Now

#: Seconds in which a disconnected worker can restart and report an exit itself. Only the worker's report has the exit code.
WORKER_RESTART_S = 5.0
#: Seconds in which a new executor can register with its driver. A driver cannot distinguish a starting executor from a dead executor.
EXECUTOR_START_S = 30.0


def executors_needing_liveness_check(cluster: ClusterState, now: Now) -> dict[str, list[int]]:
    """Return the ids of the executors whose state only their driver can report, by application id."""
    executor_ids: dict[str, list[int]] = {}
    for worker in cluster.workers.values():
        if worker.state is not WorkerState.UNKNOWN:
            continue
        for ref in worker.occupied:
            executor = applications.find_executor_on_worker(cluster, ref, worker)
            if executor is not None and _needs_liveness_check(cluster, executor, now):
                executor_ids.setdefault(executor.app_id, []).append(executor.id)
    return executor_ids


def mark_missing_executor_lost(cluster: ClusterState, event: ExecutorMissing, now: Now) -> None:
    """Mark an executor as lost, unless its worker has reconnected since the query."""
    application = cluster.applications.get(event.app_id)
    if application is None:
        return
    executor = application.executors.get(event.executor_id)
    if executor is None or not _needs_liveness_check(cluster, executor, now):
        return
    cause = f"worker {executor.worker_id} is disconnected, and the executor is not registered with its driver"
    applications.mark_executor_lost(cluster, application, executor, now, cause, keep_host_data=True)
    # A network partition can hide a running executor from both the leader and the driver.
    attempts.block_relaunch_until_executor_exit(cluster, application, cluster.workers[executor.worker_id], executor.process_ref)
    applications.sync_executor_demands(cluster, application)


def _needs_liveness_check(cluster: ClusterState, executor: Executor, now: Now) -> bool:
    worker = cluster.workers.get(executor.worker_id)
    if worker is None or worker.state is not WorkerState.UNKNOWN or executor.state is not ExecutorState.RUNNING:
        return False
    # A new leader sets last_seen_s to the start of its term.
    absent_s = now.boot_s - max(worker.disconnected_s, worker.last_seen_s)
    running_s = (now.wall_ms - max(executor.started_ms, executor.launched_ms)) / 1000
    return absent_s >= WORKER_RESTART_S and running_s >= EXECUTOR_START_S
