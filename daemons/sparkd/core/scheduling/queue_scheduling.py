"""The scheduling pass: it starts the reserved processes that fit, and divides the unreserved capacity.

A cluster without configured queues has one queue, in which the pass follows Master.schedule: drivers first, then applications.
"""

from __future__ import annotations

import heapq
from collections import Counter, defaultdict
from itertools import islice
from typing import Any

from .. import applications, drivers
from ..entities import Driver, Worker
from ..memory_limits import max_cores_within_memory
from ..resources import Request, count_addresses, has_enough_resources
from ..state import ClusterState
from ..values import Now
from . import admission, queues
from .queues import QueueUsage, Size, Standing
from .reservations import Reservation
from .scheduler import Order, ShapeQueue

#: The part of the pass's work budget that a request costs if it cannot start. A launch costs 1.
REJECTION_COST = 0.05
#: A heap for each queue, with one entry for each group of equal requests. A pass therefore never examines a blocked request twice.
Heaps = dict[str, list[tuple[Order, Request, ShapeQueue[Any]]]]


def has_schedulable_work(cluster: ClusterState) -> bool:
    """Return whether the next scheduling pass may launch a process."""
    return (
        bool(cluster.reservations.changed)
        or cluster.demands.has_unblocked_entries
        or (cluster.driver_queue.has_unblocked_entries and cluster.free_driver_slots > 0)
    )


def run_scheduling_pass(cluster: ClusterState, now: Now, allowance: float) -> float:
    """Launch drivers and executors until nothing fits or `allowance`, the work budget, is used up. Return its unused part."""
    for one in list(cluster.reservations.pending):  # A reservation moves to capacity that becomes free on another worker first.
        slot = _find_worker_for_reservation(cluster, one)
        owner = cluster.applications.get(one.owner)
        if slot >= 0 and not (owner and owner.holds):
            cluster.secure_pending_reservation(one, cluster.capacity.worker_id_at_index(slot))
    while cluster.reservations.changed and allowance > 0:
        worker = cluster.workers.get(cluster.reservations.changed.popitem()[0])
        if worker is not None and (fitting := _first_fitting_reservation(cluster, worker)) is not None:
            allowance -= _start_or_secure_reservation(cluster, fitting, worker, now)
    cluster.unblock_work_if_limits_eased()
    waiting: ShapeQueue[Any]
    heaps: Heaps = defaultdict(list)
    for waiting in (cluster.driver_queue, cluster.demands) if cluster.free_driver_slots > 0 else (cluster.demands,):
        for order, request in waiting.unblocked_group_heads():
            if isinstance(request, Request):
                heapq.heappush(heaps[request.queue], (cluster.turns.sort_key_with_user_turn(order, request), request, waiting))
    while heaps and allowance > 0 and not cluster.capacity.has_no_free_cores:
        name = min(heaps, key=lambda one: cluster.ledger.queue_usage(one).rank) if len(heaps) > 1 else next(iter(heaps))
        order, request, waiting = heapq.heappop(heaps[name])
        if (head := waiting.first_unblocked_entry(request)) is not None and (waiting is cluster.demands or cluster.free_driver_slots > 0):
            if cluster.capacity.first_fitting_worker_index(request) < 0:
                waiting.block_request_group(request)
            elif admission.find_exceeded_queue_limit(cluster, request, driver=waiting is cluster.driver_queue):
                waiting.defer_request_group(request)
            elif waiting is cluster.demands:
                allowance -= _launch_executors_within_share(cluster, head[1], request, heaps, now)
            elif order == cluster.turns.sort_key_with_user_turn(
                head[0], request
            ):  # Otherwise a driver of another size has used the user's turn.
                allowance -= launch_or_defer_driver(cluster, head[1], request, now)
            if (head := waiting.first_unblocked_entry(request)) is not None:
                heapq.heappush(heaps[name], (cluster.turns.sort_key_with_user_turn(head[0], request), request, waiting))
        allowance -= REJECTION_COST
        if not heaps[name]:
            del heaps[name]
    if cluster.capacity.has_no_free_cores:
        cluster.driver_queue.block_all_request_groups()
        cluster.demands.block_all_request_groups()
    return allowance


def _find_worker_for_reservation(cluster: ClusterState, reservation: Reservation) -> int:
    """Return the index of the first worker to which a pending reservation can move, or -1."""
    slot = cluster.capacity.first_fitting_worker_index(reservation.request)
    driver = cluster.drivers.get(reservation.owner) if reservation.purpose == "driver" else None
    if slot >= 0 and driver is not None and admission.would_block_own_executor(cluster, driver, cluster.capacity.worker_id_at_index(slot)):
        return cluster.capacity.first_fitting_worker_index(reservation.request, slot + 1)
    return slot


def _first_fitting_reservation(cluster: ClusterState, worker: Worker) -> Reservation | None:
    """Return a reservation that can start or be secured, in the capacity which the reservations before it leave free."""
    reservations, free, amounts = (
        cluster.reservations,
        Size(worker.cores_free, worker.memory_free),
        Counter(count_addresses(worker.resources_free)),
    )
    for one in reservations.list_on_worker(worker.id):
        # A driver starts only when the capacity for both the driver and its first executor is secured.
        startable = one.profile_id is not None or (one.purpose == "driver" and not reservations.has_pending(one.owner))
        if (
            (startable or one in reservations.pending)
            and free.can_fit_size(one.request.cores_and_memory)
            and has_enough_resources(amounts, one.request.needs)
        ):
            return one if worker.could_run_request_when_idle(one.request) else None
        free = free.subtract_size(one.request.cores_and_memory)
        amounts.subtract(dict(one.request.needs))
    return None


def _start_or_secure_reservation(cluster: ClusterState, reservation: Reservation, worker: Worker, now: Now) -> int:
    """Secure a driver's reservation that fits, or launch the reserved process unless a limit now prevents that. Return the cost."""
    owner, request, profile_id = reservation.owner, reservation.request, reservation.profile_id
    if profile_id is None and reservation in cluster.reservations.pending:
        cluster.secure_pending_reservation(reservation, worker.id)
        return 0
    uncontested = (
        reservation.purpose == "first executor"
        and not cluster.driver_queue.has_unblocked_entries
        and cluster.demands.count_unblocked_entries() == 1
    )
    cluster.release_reservations(reservation)
    if profile_id is None:
        if cluster.free_driver_slots > 0 and not admission.find_exceeded_queue_limit(cluster, request, driver=True):
            return _launch_higher_priority_driver(cluster, cluster.drivers[owner], request, now) or drivers.launch(
                cluster, cluster.drivers[owner], worker, now
            )
        cluster.release_reservations(*cluster.reservations.list_for_owner(owner))
        return 1
    application, usage = cluster.applications[owner], cluster.ledger.queue_usage(request.queue)
    wanted = applications.remaining_executor_demand(cluster, application, profile_id)
    if admission.find_exceeded_queue_limit(cluster, request):
        return 1
    if uncontested and cluster.capacity.first_fitting_worker_index(wanted.min_executor_requirements) >= 0:
        # No other request can use the unreserved capacity, so the application's executors are spread over the workers as usual.
        return applications.schedule_executors(
            cluster, application, profile_id, wanted.min_executor_requirements, now, lambda _: usage.below_maximum
        )
    allowed = usage.below_guarantee if usage.underserved else usage.below_maximum
    growth = min(cluster.capacity.free_cores_and_memory(worker.id)[0], max_cores_within_memory(application.profiles[profile_id], *allowed))
    cores = wanted.cores_per_executor or min(wanted.cores_left, max(request.cores, growth))
    return applications.launch_executors(cluster, application, profile_id, [(worker, cores)], now)


def _launch_higher_priority_driver(cluster: ClusterState, driver: Driver, request: Request, now: Now) -> int:
    """Give a driver's reserved capacity to a user whose turn comes first. Return the cost, or 0 if no such user can use the capacity.

    A user with a backlog always has drivers that have waited long enough for a reservation, and would otherwise get all capacity.
    """
    if request.user is None or driver.attempt > 1 or driver.claim:
        return 0
    turns, held = cluster.turns, list(cluster.reservations.list_for_owner(driver.id))
    earlier = [
        one
        for one in cluster.driver_queue.distinct_queued_requests()
        if one.queue == request.queue and turns.user_turn_rank(one) < turns.user_turn_rank(request)
    ]
    cluster.release_reservations(*held)
    for _, driver_id, one in sorted(
        (turns.sort_key_with_user_turn(head[0], one), head[1], one)
        for one in earlier
        if (head := cluster.driver_queue.first_entry_in_group(one))
    ):
        if not admission.find_exceeded_queue_limit(cluster, one, driver=True) and (
            cost := launch_or_defer_driver(cluster, driver_id, one, now)
        ):
            return cost
    for reservation in held:
        cluster.add_reservation(reservation)
    return 0


def launch_or_defer_driver(cluster: ClusterState, driver_id: str, request: Request, now: Now) -> int:
    """Launch a driver together with the reservation for its first executor, or defer all equal requests. Return the cost."""
    slots = admission.find_driver_and_executor_workers(cluster, request, driver_id) if cluster.has_free_driver_slot(driver_id) else None
    if slots is None:
        cluster.driver_queue.defer_request_group(request, limited=False)
        return 0
    if cluster.policy.spread_out_drivers:
        cluster.position = (slots[0] + 1) % len(cluster.capacity)
    if request.executor is not None and slots[1] >= 0:
        cluster.release_reservations(*cluster.reservations.list_for_owner(driver_id))
        cluster.reserve_first_executor(driver_id, request.executor, cluster.capacity.worker_id_at_index(slots[1]), now.boot_s)
    return drivers.launch(cluster, cluster.drivers[driver_id], cluster.workers[cluster.capacity.worker_id_at_index(slots[0])], now)


def _launch_executors_within_share(cluster: ClusterState, key: tuple[str, int], request: Request, heaps: Heaps, now: Now) -> int:
    """Launch an application's part of the free capacity, for which the requests in `heaps` compete. Return the cost."""
    application, ledger = cluster.applications[key[0]], cluster.ledger
    if not cluster.policy.queues:
        return applications.schedule_executors(cluster, application, key[1], request, now)
    usage, rivals = ledger.queue_usage(request.queue), [one for _, one, waiting in heaps[request.queue] if waiting is cluster.demands]

    def application_capacity_share(free: Size) -> Size:
        """Return the application's part of `free`, which is at least one executor."""
        if free.cores == request.cores:
            return request.cores_and_memory
        part = _queue_share_of_free_capacity(usage, [ledger.queue_usage(name) for name in heaps], free, ledger.total)
        if usage.queue.order == "fair":
            orders = heapq.merge(*(cluster.demands.entries_in_group(one) for one in (request, *rivals)))
            shares = sorted(Standing(order[1]) for order, _ in islice(orders, 1 + part.cores // request.cores))
            part = queues.fair_share_of_free_capacity(shares, part, ledger.total)
        elif not application.cores_granted and (rivals or cluster.demands.count_entries_in_group(request) > 1):
            part = Size(part.cores, request.memory_mb)  # After one executor, the other applications without executors go first.
        return Size(*map(max, part, request.cores_and_memory))

    return applications.schedule_executors(cluster, application, key[1], request, now, application_capacity_share)


def _queue_share_of_free_capacity(usage: QueueUsage, competing: list[QueueUsage], free: Size, total: Size) -> Size:
    """Return the part of `free` that belongs to the queue with the lowest rank. Guarantees are filled before any capacity is lent."""
    standings = [one.standing for one in sorted(competing, key=lambda one: one.rank) if one.underserved == usage.underserved]
    allowed = usage.below_guarantee if usage.underserved and len(competing) > 1 else usage.below_maximum
    return Size(*map(min, queues.fair_share_of_free_capacity(standings, free, total), allowed))
