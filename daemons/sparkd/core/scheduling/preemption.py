"""Preempts the executors that victims.py has chosen.

The application is first notified that its executor is DECOMMISSIONED. The notification names no host, so the driver keeps the host's other
executors and shuffle files. The driver starts no more tasks on the executor. When the executor is removed, the driver reports the loss as
ExecutorDecommission, which does not count toward spark.task.maxFailures. This does not depend on spark.decommission.enabled.
Source: StandaloneAppClient (ExecutorUpdated), CoarseGrainedSchedulerBackend.{decommissionExecutors, removeExecutor}, and
TaskSetManager.executorLost.
"""

from __future__ import annotations

from .. import applications
from ..effects import NotifyApplication
from ..entities import Executor
from ..state import ClusterState
from ..states import ApplicationState, ExecutorState
from ..transitions import ExecutorEvent
from ..values import Now

#: Minimum seconds between the notification and the kill, so that the driver processes the notification before it loses the connection.
NOTICE_S = 0.5
#: A new leader reserves nothing for RECOVERY_S, while workers register. It checks every RETRY_S whether a victim's driver has responded.
RECOVERY_S, RETRY_S = 5.0, 1.0


def preempt_executor(cluster: ClusterState, executor: Executor, queue: str, now: Now) -> None:
    """Decommission an executor, and set the timer that kills it. An executor that is still starting has no tasks to finish."""
    application = cluster.applications[executor.app_id]
    grace_s = cluster.policy.preemption_grace_s if executor.state is ExecutorState.RUNNING else 0.0
    application.mark_executor_preempted(executor, queue)
    cluster.transition_executor(executor, ExecutorEvent.DECOMMISSIONED, now, _preemption_message(executor))
    cluster.deadlines.set_deadline(("preempted", application.id, executor.id), now.boot_s + max(grace_s, NOTICE_S))
    cluster.counters["preempted_executors"] += 1
    _notify_application(cluster, executor)
    applications.sync_executor_demands(cluster, application)


def kill_preempted_executor(cluster: ClusterState, app_id: str, executor_id: int, now: Now) -> None:
    """Kill a preempted executor, unless it has exited already."""
    application = cluster.applications.get(app_id)
    executor = application.executors.get(executor_id) if application is not None else None
    if application is None or executor is None:
        return
    if application.state is ApplicationState.UNKNOWN:
        # The driver has not responded to this leader yet, so it cannot be notified.
        cluster.deadlines.set_deadline(("preempted", app_id, executor_id), now.boot_s + RETRY_S)
        return
    # The driver ignored the first notification if the executor was still starting.
    _notify_application(cluster, executor)
    applications.kill_executor(cluster, application, executor, now, _preemption_message(executor))
    # The driver removes the executor now instead of at its exit, and therefore ignores tasks that fail while the executor shuts down.
    _notify_application(cluster, executor)
    applications.sync_executor_demands(cluster, application)


def restart_grace_periods(cluster: ClusterState, now: Now) -> None:
    """Restart the grace periods of the executors that an earlier leader preempted. None ends before its capacity is reserved again."""
    cluster.next_review_s = now.boot_s + RECOVERY_S
    due_s = max(now.boot_s + cluster.policy.preemption_grace_s, cluster.next_review_s + cluster.policy.reservation_delay_s + RETRY_S)
    for application in cluster.applications.values():
        for executor in application.executors.values() if application.cores_preempted else ():
            if executor.preempted_for:
                cluster.deadlines.set_deadline(("preempted", application.id, executor.id), due_s)


def _preemption_message(executor: Executor) -> str:
    return f"preempted for queue {executor.preempted_for}"


def _notify_application(cluster: ClusterState, executor: Executor) -> None:
    state, cause = executor.state, _preemption_message(executor)
    cluster.queue_outgoing_message(
        NotifyApplication(executor.app_id, "executor_updated", executor.id, executor.worker_id, state=state, message=cause)
    )
