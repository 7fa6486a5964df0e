"""Short read-only views for the web UI and the metrics: the queues, the reservations, and why a driver or an application waits."""

from __future__ import annotations

from collections import Counter
from dataclasses import dataclass

from .. import applications, attempts
from ..entities import Application, Driver, Worker
from ..resources import Request, Shape, build_resource_request, count_addresses, has_enough_resources
from ..scheduling import admission, deadlock
from ..scheduling.fit import Obstacle
from ..scheduling.queues import Size
from ..scheduling.reservations import CLAIMED, Purpose, Reservation, Tier
from ..state import ClusterState
from ..states import DriverState, WorkerState
from ..values import OR, Queue


@dataclass(frozen=True, slots=True)
class QueueStatus:
    """A queue's settings, its limits in cores and memory, and its work.

    used: the queue's drivers and executors, without the preempted executors that still run (`preempted`).
    waiting_applications: the applications that want more executors; `applications` includes them.
    """

    queue: Queue
    guaranteed: Size
    maximum: Size
    used: Size
    preempted: Size
    applications: int
    waiting_applications: int
    waiting_drivers: int


def queue_statuses(cluster: ClusterState) -> tuple[QueueStatus, ...]:
    """Return the status of each queue in order of names, or nothing if no queues are configured."""
    if not cluster.policy.queues:
        return ()
    ledger = cluster.ledger
    active = Counter(map(ledger.effective_queue_name, cluster.applications.values()))
    waiting = Counter(ledger.effective_queue_name(cluster.applications[app_id]) for app_id in {app_id for app_id, _ in cluster.demands})
    # Count by group, because tens of thousands of drivers can be queued.
    queued = Counter(ledger.effective_queue_name(cluster.drivers[driver_id]) for driver_id in cluster.driver_queue.postponed_entry_keys())
    for request in cluster.driver_queue.distinct_queued_requests():
        queued[request.queue] += cluster.driver_queue.count_entries_in_group(request)
    statuses = []
    for name in sorted(ledger.queues):
        usage = ledger.queue_usage(name)
        maximum = usage.maximum if usage.queue.maximum < 100 else ledger.total
        statuses.append(
            QueueStatus(usage.queue, usage.guaranteed, maximum, usage.used, usage.preempted, active[name], waiting[name], queued[name])
        )
    return tuple(statuses)


@dataclass(frozen=True, slots=True)
class ReservationStatus:
    """A reservation of a driver or an application (`owner`). waits_for completes the phrase "It waits for"."""

    owner: str
    owner_is_driver: bool
    purpose: Purpose
    queue: str
    worker_id: str
    size: Size
    secured: bool
    waits_for: str


def reservation_status(cluster: ClusterState, one: Reservation) -> ReservationStatus:
    """Describe a reservation."""
    is_driver = one.owner in cluster.drivers
    if one.tier is Tier.FREED:
        waits_for = "the application's other executors to exit"
    elif one.purpose in CLAIMED:
        waits_for = "the driver to restart"
    elif one.tier is not Tier.SECURED or (is_driver and cluster.reservations.has_pending(one.owner)):
        waits_for = "other processes to finish"
    elif is_driver and one.owner not in cluster.driver_queue:
        waits_for = "the application to request an executor"
    else:
        waits_for = "preempted executors to exit"
    return ReservationStatus(
        one.owner,
        is_driver,
        one.purpose,
        one.request.queue,
        one.worker_id,
        one.request.cores_and_memory,
        one.tier is Tier.SECURED,
        waits_for,
    )


def waiting_reason(cluster: ClusterState, entity_id: str) -> str:
    """Return a short phrase that says why a driver is queued or an application lacks executors, or "" if it is not waiting."""
    driver = cluster.drivers.get(entity_id)
    if driver is not None:
        return _driver_waiting_reason(cluster, driver) if driver.state.is_queued else ""
    application = cluster.applications.get(entity_id)
    return _application_waiting_reason(cluster, application) if application is not None else ""


class RunnableDrivers:
    """Selects the queued drivers that could run on the idle workers. The queue can be long, so each request is evaluated only once."""

    def __init__(self, cluster: ClusterState) -> None:
        self._cluster = cluster
        self._results: dict[Shape, bool] = {}

    def __contains__(self, driver: Driver) -> bool:
        """Return whether a driver is queued, and could run on the idle workers."""
        shape = self._cluster.driver_queue.find_entry_requirements(driver.id)
        if shape is None:
            return False
        if shape not in self._results:
            job = self._cluster.job_of_driver(driver)
            if not isinstance(shape, Request) or shape.executor is None:  # The drivers with this shape can have different executors.
                job = job._replace(executor=None)
            self._results[shape] = self._cluster.ledger.evaluate_job_fit(job).obstacle is None
        return self._results[shape]


def count_drivers_ahead(cluster: ClusterState, driver: Driver) -> int:
    """Return the number of queued drivers that were submitted before this driver, without those that cannot run."""
    runnable = RunnableDrivers(cluster)
    return sum(other.number < driver.number and other in runnable for other in cluster.drivers.values())


def start_delay_reason(cluster: ClusterState, driver: Driver) -> str:
    """Return why a queued driver may not start even on free capacity, or ""."""
    if cluster.deadlines.get_deadline(("driver", driver.id, 0)) is None:
        return ""
    if obstacle := attempts.find_start_blocker(cluster, driver):
        return f"Waiting for the end of {obstacle}"
    return f"Waiting for a back-off of {driver.backoff_s:g} s after a failure" if driver.backoff_s else ""


def _driver_waiting_reason(cluster: ClusterState, driver: Driver) -> str:
    if delay := start_delay_reason(cluster, driver):
        return delay
    if cluster.policy.max_drivers is not None and not cluster.has_free_driver_slot(driver.id):
        return "spark.deploy.maxDrivers is reached"
    request = cluster.driver_resource_request(driver)
    if (
        found := _describe_reservation_wait(cluster, driver.id)
        or _describe_exceeded_limit(cluster, request, True)
        or _describe_missing_capacity(cluster, request)
    ):
        return found
    if admission.find_driver_and_executor_workers(cluster, request, driver.id) is not None:
        return "About to be scheduled"
    possible = cluster.ledger.evaluate_job_fit(cluster.job_of_driver(driver)).obstacle is not Obstacle.EXECUTOR_SIZE
    return "No capacity would remain for an executor" if possible else "No worker is large enough for its executor"


def driver_fits_but_executor_does_not(cluster: ClusterState, request: Request) -> bool:
    """Return whether a driver fits on a worker, but its first executor would not."""
    return (
        cluster.capacity.first_fitting_worker_index(request) >= 0 and admission.find_driver_and_executor_workers(cluster, request) is None
    )


def _describe_exceeded_limit(cluster: ClusterState, request: Request, driver: bool = False) -> str:
    return {
        "maximum": f"Queue {request.queue} would exceed its maximum",
        "drivers": f"The drivers of queue {request.queue} have reached their limit",
        "lacking": "Too many running drivers lack executors",
        "": "",
    }[admission.find_exceeded_queue_limit(cluster, request, driver)]


def _describe_reservation_wait(cluster: ClusterState, owner: str) -> str:
    held = [one for one in cluster.reservations.list_for_owner(owner) if one.tier is not Tier.FREED and one.purpose not in CLAIMED]
    held.sort(key=lambda one: one.tier)
    return f"Waiting for {reservation_status(cluster, held[-1]).waits_for} on {held[-1].worker_id}" if held else ""


def blocking_reservations(cluster: ClusterState, owner: str, request: Request) -> list[Reservation]:
    """Return the reservations of others on the workers where a request would fit without them. Empty if it fits anywhere."""
    if cluster.capacity.first_fitting_worker_index(request) >= 0:
        return []
    found = [(one, cluster.workers.get(one.worker_id)) for one in cluster.reservations if one.owner != owner]
    return [one for one, on in found if on and on.could_run_request_when_idle(request) and _has_free_capacity(on, request)]


def _has_free_capacity(worker: Worker, request: Request) -> bool:
    return Size(worker.cores_free, worker.memory_free).can_fit_size(request.cores_and_memory) and has_enough_resources(
        count_addresses(worker.resources_free), request.needs
    )


def _application_waiting_reason(cluster: ClusterState, application: Application) -> str:
    if application.is_driver_unresponsive:
        return "Its driver is not responding"
    for profile_id in application.profiles:
        wanted = applications.remaining_executor_demand(cluster, application, profile_id)
        if cluster.is_demand_postponed(application.id, profile_id) and application.holds:
            return "Its executors failed at startup"
        if wanted.needs_more_executors:
            request = build_resource_request(wanted.min_executor_requirements, cluster.ledger.effective_queue_name(application))
            return (
                _describe_reservation_wait(cluster, application.id)
                or _describe_exceeded_limit(cluster, request)
                or _describe_missing_capacity(cluster, request)
                or "About to be scheduled"
            )
        if not application.executors and wanted.executors_left > 0:
            return "Its core limit is smaller than one executor"
    return "" if application.executors else "No executors requested"


def _describe_missing_capacity(cluster: ClusterState, shape: Shape) -> str:
    if OR in shape[2]:
        return "Detecting its Spark version"
    if cluster.capacity.first_fitting_worker_index(shape) >= 0:
        return ""
    if not any(worker.is_schedulable for worker in cluster.workers.values()):
        return "No worker is available"
    return f"No worker has {shape[0]} core(s) and {shape[1]} MiB free{' and unreserved' if cluster.reservations else ''}"


def deadlocked_drivers(cluster: ClusterState) -> list[Driver]:
    """Return the running drivers that hold the capacity that their own executors need. This examines all applications and workers."""
    ledger = cluster.ledger
    waiting: dict[Driver, Request] = {}
    working = {app.description.driver_id for app in cluster.applications.values() if app.executors}
    for app_id, profile_id in cluster.demands:
        application = cluster.applications[app_id]
        driver = cluster.drivers.get(application.description.driver_id)
        if driver is not None and driver.state is DriverState.RUNNING and driver.id not in working:
            waiting[driver] = build_resource_request(
                applications.remaining_executor_demand(cluster, application, profile_id).min_executor_requirements,
                ledger.effective_queue_name(application),
            )
    if not waiting:
        return []
    workers = (worker for worker in cluster.workers.values() if worker.state in (WorkerState.ALIVE, WorkerState.UNKNOWN))
    maximums = {name: ledger.queue_usage(name).maximum for name in ledger.queues}
    return deadlock.find_deadlocked_drivers(waiting, {driver: ledger.effective_queue_name(driver) for driver in waiting}, workers, maximums)
