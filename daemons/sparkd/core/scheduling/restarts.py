"""Gives a supervised or replacing driver its capacity back before other work can take it.

A driver's record has its claim: the cores that its executors had. While the driver is in `ClusterState.restarting`, this module runs before
each scheduling pass, and reserves free capacity up to the claim. The order in which the old processes exit is therefore irrelevant, and a
new leader makes the same reservations. If too little capacity is free, reserving.py preempts executors while the driver starts.
"""

from __future__ import annotations

from .. import applications, crash_loop, memory_limits
from ..entities import UNLIMITED, Application, Claim, Driver
from ..resources import Request, build_resource_request, to_hashable_amounts
from ..state import ClusterState
from ..states import DriverState
from ..values import OR, Now
from . import admission, queue_scheduling
from .queues import Size
from .reservations import Purpose, Reservation, Tier
from .scheduler import Demand

#: Seconds for which a claim lasts after the application has ended, and again after the driver has restarted.
CLAIM_S = 120.0


def schedule_restarting_drivers(cluster: ClusterState, now: Now) -> None:
    """Launch or reserve what the restarting drivers claim, in order of submission."""
    for driver in sorted((cluster.drivers[driver_id] for driver_id in cluster.restarting), key=lambda one: one.number):
        open_claim = _launch_or_reserve_executors(cluster, driver, now)
        if driver.state.is_queued:
            _launch_or_reserve_driver(cluster, driver, now)
            _launch_or_reserve_executors(cluster, driver, now)
        elif not open_claim:
            cluster.release_reservations(*cluster.reservations.list_for_owner(driver.id, "restart"))
            del cluster.restarting[driver.id]


def may_preempt_without_delay(cluster: ClusterState, driver_id: str, now: Now) -> bool:
    """Return whether a driver is starting again, so that its executors preempt others without the reservation delay."""
    if driver_id not in cluster.restarting:
        return False
    driver = cluster.drivers[driver_id]
    moved_after_failures = bool(driver.backoff_s) and driver.runs <= 1
    if moved_after_failures or crash_loop.has_restarted_often(driver, now.wall_ms):
        return False
    if driver.kill_requested or get_or_start_capacity_hold_timer(cluster, driver, now) <= now.boot_s:
        return False
    if driver.state.is_queued:
        return _has_secured_reservation(cluster, driver)
    # A claim is also active after an application has ended, although its driver may never restart.
    restarted = driver.attempt > 1 or driver.runs > 1 or bool(driver.description.replace)
    recently = now.wall_ms - max(driver.launched_ms, driver.started_ms) < CLAIM_S * 1000
    return driver.state is DriverState.RUNNING and restarted and recently


def _has_secured_reservation(cluster: ClusterState, driver: Driver) -> bool:
    """Return whether a queued driver waits only for the exit of preempted executors."""
    return bool(cluster.reservations.list_for_owner(driver.id, "driver")) and not cluster.reservations.has_pending(driver.id)


def unreserved_executor_demand(cluster: ClusterState, driver: Driver, claim: Claim) -> Demand:
    """Return the executors that a driver claims, and that are neither launched nor reserved."""
    held = [one for one in cluster.reservations.list_for_owner(driver.id) if one.purpose in ("restart", "first executor")]
    cores = _cores_still_to_regain(cluster, driver, claim) - sum(one.request.cores for one in held)
    profile = claim.profile
    return Demand(cores, UNLIMITED, profile.cores, profile.memory_mb, claim.line, to_hashable_amounts(profile.resource_amounts))


def get_or_start_capacity_hold_timer(cluster: ClusterState, driver: Driver, now: Now) -> float:
    """Return when a restarting driver's claim expires, in Now.boot_s. The first call for a new claim starts its period."""
    if (until_s := cluster.restarting[driver.id]) is None:
        until_s = cluster.restarting[driver.id] = now.boot_s + CLAIM_S
        for one in cluster.reservations.list_for_owner(driver.id, "restart"):
            one.until_s = until_s
    return until_s


def _try_reserve_capacity(cluster: ClusterState, driver: Driver, purpose: Purpose, request: Request, slot: int, until_s: float) -> bool:
    if slot < 0 or not cluster.ledger.queue_usage(request.queue).below_maximum.can_fit_size(request.cores_and_memory):
        return False
    cluster.add_reservation(Reservation(driver.id, purpose, request, cluster.capacity.worker_id_at_index(slot), Tier.SECURED, until_s))
    return True


def _launch_or_reserve_driver(cluster: ClusterState, driver: Driver, now: Now) -> None:
    """Reserve capacity for a driver that must wait, or else launch the driver. It uses its executors' capacity only as a last resort."""
    request = build_resource_request(driver.worker_requirements, cluster.ledger.effective_queue_name(driver))
    own, held = cluster.reservations.list_for_owner(driver.id, "next attempt"), cluster.reservations.list_for_owner(driver.id, "restart")
    if cluster.deadlines.get_deadline(("driver", driver.id, 0)) is not None:
        until_s = get_or_start_capacity_hold_timer(cluster, driver, now) + (driver.backoff_s or 0.0)
        if not own and now.boot_s < until_s:
            slot = cluster.capacity.next_round_robin_worker_index(request, admission.first_worker_index_to_try(cluster, driver))
            _try_reserve_capacity(cluster, driver, "next attempt", request, slot, until_s)
        return
    cluster.release_reservations(
        *own, *(one for one in held if driver.backoff_s and one.request.cores_and_memory == request.cores_and_memory)
    )
    if not cluster.has_free_driver_slot(driver.id):
        return
    if not _has_secured_reservation(cluster, driver):
        for one in cluster.reservations.list_for_owner(driver.id, "restart"):
            if admission.find_worker_index_for_driver(cluster, request, driver) < 0 or admission.find_exceeded_queue_limit(
                cluster, request
            ):
                cluster.release_reservations(one)
    request = request if held else cluster.driver_resource_request(driver)
    if not admission.find_exceeded_queue_limit(cluster, request, driver=True) and admission.find_driver_and_executor_workers(
        cluster, request, driver.id
    ):
        queue_scheduling.launch_or_defer_driver(cluster, driver.id, request, now)


def _cores_still_to_regain(cluster: ClusterState, driver: Driver, claim: Claim) -> int:
    return claim.cores - sum(application.cores_granted for application in cluster.active_applications_of_driver(driver))


def _launch_or_reserve_executors(cluster: ClusterState, driver: Driver, now: Now) -> bool:
    """Launch or reserve the executors that a driver claims. Return False if the claim is met or has expired."""
    claim, until_s = driver.claim, get_or_start_capacity_hold_timer(cluster, driver, now)
    if claim is None or until_s <= now.boot_s:
        return False
    queue, profile = cluster.ledger.effective_queue_name(driver), claim.profile
    for application in cluster.active_applications_of_driver(driver)[-1:]:
        if not application.is_driver_unresponsive and OR not in application.description.spark_line:
            for profile_id in application.profiles:
                _launch_requested_executors(cluster, driver, application, profile_id, _cores_still_to_regain(cluster, driver, claim), now)
            wanted = applications.remaining_executor_demand(cluster, application, application.description.profile.id)
            if (
                wanted.cores_left < wanted.min_cores_per_executor
                or _cores_still_to_regain(cluster, driver, claim) < wanted.min_cores_per_executor
            ):
                return False
            if wanted.needs_more_executors:  # The application cannot use the capacity that is still free.
                return True
    unit = Request(profile.cores or 1, profile.memory_mb, claim.line, to_hashable_amounts(profile.resource_amounts), queue)
    left = unreserved_executor_demand(cluster, driver, claim).cores_left
    while left >= unit.cores and (slot := cluster.capacity.first_fitting_worker_index(unit)) >= 0:
        free = Size(*cluster.capacity.free_cores_and_memory(cluster.capacity.worker_id_at_index(slot)))
        cores = profile.cores or memory_limits.max_cores_within_memory(profile, min(left, free.cores), free.memory_mb)
        request = unit._replace(cores=cores, memory_mb=memory_limits.executor_memory_mb(profile, cores))
        if not _try_reserve_capacity(cluster, driver, "restart", request, slot, until_s):
            break
        left -= cores
    return True


def _launch_requested_executors(
    cluster: ClusterState, driver: Driver, application: Application, profile_id: int, cores: int, now: Now
) -> None:
    """Launch the executors that an application requests, with up to `cores` cores."""
    wanted = applications.remaining_executor_demand(cluster, application, profile_id)
    if not wanted.needs_more_executors or cores < wanted.min_cores_per_executor or cluster.is_demand_postponed(application.id, profile_id):
        return
    if held := cluster.reservations.list_for_owner(driver.id, "restart"):
        cluster.release_reservations(*held, *cluster.reservations.list_for_owner(application.id, "first executor"))
    request = build_resource_request(wanted.min_executor_requirements, cluster.ledger.effective_queue_name(application))
    if cluster.capacity.first_fitting_worker_index(request) >= 0 and not admission.find_exceeded_queue_limit(cluster, request):
        allowed = cluster.ledger.queue_usage(request.queue).below_maximum
        applications.schedule_executors(
            cluster, application, profile_id, request, now, lambda _: Size(min(cores, allowed.cores), allowed.memory_mb)
        )
