"""Moves executors off a decommissioned worker. Source: Master.decommissionWorker."""

from __future__ import annotations

from .applications import find_executor_on_worker, sync_executor_demands
from .effects import NotifyApplication
from .entities import Application, Executor, Worker
from .state import ClusterState
from .states import WorkerState
from .transitions import ExecutorEvent
from .values import Now

#: Seconds between repeated notifications to drivers that their executors are decommissioned.
LEAVING_S = 15.0


def decommission_executors(cluster: ClusterState, worker: Worker, now: Now) -> None:
    """Decommission a worker's executors. They keep running but no longer count toward their applications' limits, so they are replaced."""
    touched: dict[str, Application] = {}
    for executor in _executors_on_worker(cluster, worker):
        if executor.counts_toward_limits:
            touched[executor.app_id] = application = cluster.applications[executor.app_id]
            application.exclude_executor_from_totals(executor)
            cluster.transition_executor(executor, ExecutorEvent.DECOMMISSIONED, now)
            _send_decommission_notice(cluster, worker, executor)
    for application in touched.values():
        sync_executor_demands(cluster, application)
    cluster.deadlines.set_deadline(("leaving", worker.id, 0), now.boot_s + LEAVING_S)


def _executors_on_worker(cluster: ClusterState, worker: Worker) -> list[Executor]:
    found = (find_executor_on_worker(cluster, ref, worker) for ref in worker.occupied if ref.kind == "executor")
    return [executor for executor in found if executor is not None]


def _send_decommission_notice(cluster: ClusterState, worker: Worker, executor: Executor) -> None:
    why, host = "worker decommissioned", worker.info.host
    cluster.queue_outgoing_message(
        NotifyApplication(executor.app_id, "executor_updated", executor.id, worker.id, state=executor.state, message=why, host=host)
    )


def resend_decommission_notices(cluster: ClusterState, worker_id: str, now: Now) -> None:
    """Notify drivers again that their executors on this worker are decommissioned.

    A driver ignores the notification for an executor that is still starting, and would otherwise keep using that executor.
    """
    worker = cluster.workers.get(worker_id)
    leaving = [one for one in _executors_on_worker(cluster, worker) if not one.counts_toward_limits] if worker is not None else []
    if worker is None or worker.state is not WorkerState.DECOMMISSIONED or not leaving:
        return
    for executor in leaving:
        _send_decommission_notice(cluster, worker, executor)
    cluster.deadlines.set_deadline(("leaving", worker.id, 0), now.boot_s + LEAVING_S)
