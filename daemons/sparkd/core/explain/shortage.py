"""The warning about a running job that has requested executors, but has none."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import NamedTuple

from .. import applications
from ..entities import Application, Driver
from ..resources import Request, build_resource_request
from ..scheduling import admission
from ..state import ClusterState
from ..values import OR
from . import fit as explain_fit
from . import holders as explain_holders

#: A shorter wait is part of a normal start, for example while the previous job's executors exit.
NORMAL_WAIT_MS = 10_000


class Shortage(NamedTuple):
    """The reason why an application has no executors. `request` is set if other jobs are the cause, and `queue` if its maximum is."""

    reason: str
    request: Request | None = None
    queue: str = ""

    def __str__(self) -> str:
        """Return a sentence that stays the same while other jobs start and finish."""
        return f"The job has no executors: {self.reason}."


def summarize_executor_shortage(cluster: ClusterState, application: Application, now_ms: int) -> str:
    """Return one sentence about an application's lack of executors, or "". The cost does not depend on the number of jobs."""
    shortage = _find_executor_shortage(cluster, application, now_ms)
    return str(shortage) if shortage else ""


def driver_no_executors_warning(
    cluster: ClusterState, driver: Driver, started: Sequence[Application], now_ms: int, shows: Callable[[str], bool]
) -> str:
    """Return why a driver's job cannot run or has no executors, or "". `started` has the driver's applications."""
    if driver.state.is_queued or not started:
        return explain_fit.driver_cannot_run_warning(cluster, driver, started)
    return next(filter(None, (application_no_executors_warning(cluster, application, now_ms, shows) for application in started)), "")


def application_no_executors_warning(cluster: ClusterState, application: Application, now_ms: int, shows: Callable[[str], bool]) -> str:
    """Return why an application cannot run or has no executors, or "". The text names only the jobs whose ids `shows` accepts."""
    if application.state.is_final:
        return ""
    size_warning = explain_fit.application_cannot_run_warning(cluster, application)
    shortage = _find_executor_shortage(cluster, application, now_ms)
    if size_warning or shortage is None:
        return size_warning
    sentences = (
        str(shortage),
        _describe_blocking_jobs(cluster, application, shortage, shows),
        f"For details, run `sparkd explain {application.id}`.",
    )
    return " ".join(filter(None, sentences))


def explain_blocking_jobs(cluster: ClusterState, application: Application, now_ms: int) -> str:
    """Return the sentence of `sparkd explain` about the jobs that keep an application without executors, or ""."""
    shortage = _find_executor_shortage(cluster, application, now_ms)
    return _describe_blocking_jobs(cluster, application, shortage, lambda _: True) if shortage else ""


def _find_executor_shortage(cluster: ClusterState, application: Application, now_ms: int) -> Shortage | None:
    if application.executors or application.state.is_final:
        return None
    requested = [profile_id for profile_id in application.profiles if application.targets.get(profile_id, 0) != 0]
    if not requested:
        return None
    profile_id = requested[0]
    if cluster.ledger.evaluate_job_fit(cluster.job_of_application(application, profile_id)).obstacle:
        return Shortage("its executor could not start even in an idle cluster")
    if application.holds and cluster.is_demand_postponed(application.id, profile_id):
        return Shortage("its executors failed at startup")
    since_ms = application.ended_executors[-1].ended_ms if application.ended_executors else application.registered_ms
    if now_ms - since_ms < NORMAL_WAIT_MS:
        return None
    if application.is_driver_unresponsive:
        return Shortage("its driver is not responding to the leader")
    request = build_resource_request(
        applications.remaining_executor_demand(cluster, application, profile_id).min_executor_requirements,
        cluster.ledger.effective_queue_name(application),
    )
    return _find_capacity_shortage(cluster, application, request)


def _find_capacity_shortage(cluster: ClusterState, application: Application, request: Request) -> Shortage | None:
    if OR in request.line:
        return Shortage("the leader is detecting its Spark version")
    # The queue's usage already includes the application's own reservation.
    if not cluster.reservations.list_for_owner(application.id) and admission.find_exceeded_queue_limit(cluster, request, False):
        return Shortage(f"queue {request.queue} would exceed its maximum", request, request.queue)
    if cluster.capacity.first_fitting_worker_index(request) < 0:
        return Shortage(f"no available worker has {explain_fit.describe_requested_resources(request)} free", request)
    return None


def _describe_blocking_jobs(cluster: ClusterState, application: Application, shortage: Shortage, shows: Callable[[str], bool]) -> str:
    request = shortage.request
    if request is None:
        return ""
    workers = [worker for worker in cluster.workers.values() if shortage.queue or worker.could_run_request_when_idle(request)]
    waiting_job = explain_holders.find_owning_job(cluster, application)
    holders = [
        holder
        for holder in explain_holders.find_capacity_holders(cluster, workers, request.needs, shortage.queue)
        if holder.job is not waiting_job
    ]
    where = "In that queue" if shortage.queue else "On the suitable workers"
    return f"{where}, {explain_holders.describe_capacity_holders(holders, shows)}." if holders else ""
