"""The periodic review, which ends reservations that are no longer useful and makes reservations for requests that have waited."""

from __future__ import annotations

import heapq
from collections.abc import Collection
from dataclasses import replace
from itertools import islice

from .. import applications, backoff
from ..entities import Driver, Executor, Worker
from ..resources import Request, build_resource_request
from ..state import ClusterState
from ..values import Now
from . import admission, preemption, queue_scheduling, restarts
from .queues import ZERO
from .reservations import CLAIMED, FIRST_EXECUTOR_S, Purpose, Reservation, Tier
from .scheduler import Demand
from .victims import Plan, Search

#: Seconds between two reviews, and between the parts of a review that has used up its work budget.
INTERVAL_S, CONTINUE_S = 1.0, 0.1
#: The work budget of a review. Examining a worker costs 4, plus 1 for each of its processes. A reservation costs RESERVATION_COST.
ALLOWANCE, RESERVATION_COST = 6_000, 25
#: A search compares this many workers, each time different ones. A review examines this many of each group of equal drivers.
COMPARED_WORKERS, EXAMINED_DRIVERS = 128, 16
#: Equal requests may have one pending reservation, plus one per WORKERS_PER_PENDING workers. A queue may have EXTRA_PENDING more.
WORKERS_PER_PENDING, MAX_PENDING, EXTRA_PENDING = 10, 20, 3
#: Minimum seconds after which a reservation's worker is chosen again. The period grows with the wait, so that slow progress is not lost.
RETRY_S = 60.0
#: An application that keeps getting free capacity reserves nothing, until it has wanted more for this multiple of the reservation delay.
GROWING_DELAYS = 8
TIMER = ("review", "", 0)
#: A driver's id with None, or an application's id with a resource profile id.
Key = tuple[str, int | None]


def expire_and_create_reservations(cluster: ClusterState, now: Now) -> None:
    """Review the reservations if a review is due, and set the timer for the next one."""
    may_reserve = cluster.policy.queues or (cluster.policy.deadlock_prevention and cluster.drivers)
    if not cluster.reservations and not (may_reserve and (cluster.driver_queue or cluster.demands or cluster.restarting)):
        cluster.waiting_since.clear()
        return
    if now.boot_s >= cluster.next_review_s:
        for one in cluster.reservations:
            reason = "expired" if one.until_s <= now.boot_s else "unusable"
            if one in cluster.reservations.list_on_worker(one.worker_id) and (
                reason == "expired" or not _is_reservation_still_useful(cluster, one, now)
            ):
                cluster.log_transition(f"worker {one.worker_id}", "-", "-", f"released {one}: {reason}")
                driver = None if one.purpose in CLAIMED else cluster.drivers.get(one.owner)
                cluster.release_reservations(
                    *cluster.reservations.list_for_owner(one.owner) if driver else (one,)
                )  # A queued driver needs both reservations.
                if driver is not None and not driver.state.is_queued:
                    cluster.set_driver_lacks_executors(driver, True)
        cluster.next_review_s = now.boot_s + (INTERVAL_S if _Review(cluster, now).reserve_for_waiting_requests() else CONTINUE_S)
        cluster.unblock_work_if_limits_eased()
    if cluster.deadlines.get_deadline(TIMER) != cluster.next_review_s:
        cluster.deadlines.set_deadline(TIMER, cluster.next_review_s)


def _is_worker_suitable(cluster: ClusterState, worker: Worker, key: Key, request: Request, now: Now) -> bool:
    return worker.could_run_request_when_idle(request) and (
        key[1] is None or not backoff.has_recently_failed_on_worker(cluster.applications[key[0]], key[1], worker.id, now)
    )


def _is_reservation_still_useful(cluster: ClusterState, one: Reservation, now: Now) -> bool:
    worker = cluster.workers.get(one.worker_id)
    if worker is None or not _is_worker_suitable(cluster, worker, (one.owner, one.profile_id), one.request, now):
        return False
    return one not in cluster.reservations.pending or bool(
        Search(cluster, one.owner, one.request, one.tier, now).plan_placement_on_worker(worker, one)
    )


class _Review:
    """Makes reservations for the requests that have waited for Policy.reservation_delay_s, in the order of the scheduling pass.

    The executors of a restarted driver go first, and do not wait for the delay if they can preempt.
    """

    def __init__(self, cluster: ClusterState, now: Now) -> None:
        self.cluster, self.now, self.allowance = cluster, now, ALLOWANCE
        usages = cluster.ledger.all_queue_usages()
        self.may_preempt = any(max(usage.preemptible_capacity) > 0 or usage.preempted != ZERO for usage in usages)
        self.has_borrowers = any(not usage.guaranteed.can_fit_size(usage.used) for usage in usages)
        self.driver_slots = cluster.free_driver_slots - sum(one.purpose == "driver" for one in cluster.reservations)

    def reserve_for_waiting_requests(self) -> bool:
        """Return False if the work budget is used up. The next review then skips the requests that this review has examined."""
        cluster, now_s, delay_s = self.cluster, self.now.boot_s, self.cluster.policy.reservation_delay_s
        if self.may_preempt and not self._reserve_for_restarted_drivers():
            return False
        ranks = {usage.queue.name: usage.rank for usage in cluster.ledger.all_queue_usages()}
        waiting = sorted(cluster.requests_awaiting_reservation(EXAMINED_DRIVERS), key=lambda one: (ranks[one[2].queue], one[0]))
        since = cluster.waiting_since = {key: cluster.waiting_since.get(key, now_s) for _, key, _ in waiting}
        for _, key, request in waiting:
            waited_s = now_s - since[key]
            if key[1] is None:
                overdue = max(waited_s, (self.now.wall_ms - cluster.drivers[key[0]].submitted_ms) / 1000) >= delay_s
            else:
                overdue = min(waited_s, now_s - cluster.applications[key[0]].granted_s) >= delay_s or waited_s >= GROWING_DELAYS * delay_s
                driver_id = cluster.applications[key[0]].description.driver_id
                overdue |= self.may_preempt and restarts.may_preempt_without_delay(cluster, driver_id, self.now)
            if overdue and key not in cluster.reviewed:
                if not self._reserve_if_entitled(key, request, now_s + max(RETRY_S, waited_s)) or self.allowance > 0:
                    cluster.reviewed.add(key)
                self.allowance -= 3
                if self.allowance <= 0:
                    return False
        cluster.reviewed.clear()
        cluster.futile_searches.clear()
        return True

    def _reserve_for_restarted_drivers(self) -> bool:
        """Preempt for the restarted drivers whose applications have not registered yet. Return False if the work budget is used up."""
        cluster = self.cluster
        starting = [cluster.drivers[one] for one in cluster.restarting if restarts.may_preempt_without_delay(cluster, one, self.now)]
        for driver in sorted(starting, key=lambda one: one.number):
            if (driver.id, None) not in cluster.reviewed and not cluster.active_applications_of_driver(driver):
                cluster.reviewed.add((driver.id, None))
                self._reserve_executors_for_restart(driver)
                if self.allowance <= 0:
                    return False
        return True

    def _reserve_executors_for_restart(self, driver: Driver) -> None:
        """Reserve the executors that a driver claims, as far as they are within its queue's guarantee."""
        cluster = self.cluster
        if driver.claim is None:
            return
        wanted = restarts.unreserved_executor_demand(cluster, driver, driver.claim)
        request = build_resource_request(wanted.min_executor_requirements, cluster.ledger.effective_queue_name(driver))
        if cluster.ledger.queue_usage(request.queue).below_guarantee.can_fit_size(request.cores_and_memory):
            search = Search(cluster, driver.id, request, Tier.SECURED, self.now)
            self._reserve_executor_demand(
                search, wanted, "restart", None, restarts.get_or_start_capacity_hold_timer(cluster, driver, self.now)
            )

    def _reserve_if_entitled(self, key: Key, request: Request, until_s: float) -> bool:
        """Make the reservations to which a request is entitled. Return whether any capacity was secured."""
        cluster, (owner, profile_id) = self.cluster, key
        held = [
            one for one in cluster.reservations.list_for_owner(owner) if profile_id in (None, one.profile_id) and one.purpose not in CLAIMED
        ]
        pending = [one for one in held if one.tier is not Tier.SECURED]
        if profile_id is None and (not pending if held else self.driver_slots <= 0):
            return False
        if limit := admission.find_exceeded_queue_limit(cluster, request, driver=profile_id is None):
            paused = self.now.boot_s >= cluster.spark_driver_started_s.get(request.queue, 0.0) + FIRST_EXECUTOR_S
            if (
                limit == "lacking"
                and paused
                and admission.starved_driver_capacity_share(cluster, request.queue) <= admission.LACKING_MAXIMUM
            ):
                queue_scheduling.launch_or_defer_driver(
                    cluster, owner, request, self.now
                )  # The running drivers are not using the free capacity.
            return False
        guaranteed = cluster.ledger.queue_usage(request.queue).below_guarantee.can_fit_size(request.size_with_executor)
        if (
            guaranteed
            and self.may_preempt
            and self._reserve_for_request(key, request, Tier.SECURED, until_s + cluster.policy.preemption_grace_s)
        ):
            cluster.release_reservations(*pending)
            return True
        has_nothing = profile_id is None or not cluster.applications[owner].cores_granted
        if not held and (has_nothing or (guaranteed and self.has_borrowers)) and self._may_get_pending_reservation(request):
            self._reserve_for_request(key, request, Tier.GUARANTEED if guaranteed else Tier.BORROWING, until_s)
        return False

    def _may_get_pending_reservation(self, request: Request) -> bool:
        """Return whether a request may get a pending reservation, which takes capacity out of turn."""
        ledger, pending = self.cluster.ledger, self.cluster.reservations.pending
        most, owners = min(len(self.cluster.workers) // WORKERS_PER_PENDING, MAX_PENDING), {one.owner: one.request.queue for one in pending}
        equal = sum(one.request == (request.executor or request) for one in pending)
        if equal > most or sum(name == request.queue for name in owners.values()) > most + EXTRA_PENDING:
            return False
        # A queue with a backlog of jobs would otherwise keep growing at the expense of queues with a lower usage.
        usage = ledger.queue_usage(request.queue)
        has_backlog = not usage.guaranteed.can_fit_size(
            ledger.queue_usage_in_category("essential", request.queue).add_size(request.size_with_executor)
        )
        return not has_backlog or all(ledger.queue_usage(name).rank >= usage.rank for name in owners.values())

    def _reserve_for_request(self, key: Key, request: Request, tier: Tier, until_s: float) -> bool:
        """Make the reservations for a request, and return whether any was made."""
        cluster, (owner, profile_id) = self.cluster, key
        if (request, tier, profile_id is None) in cluster.futile_searches:
            return False
        search = Search(cluster, owner, request, tier, self.now)
        if (
            self._reserve_driver_and_executor(search, until_s)
            if profile_id is None
            else self._reserve_executors(search, profile_id, until_s)
        ):
            return True
        if not cluster.reservations.list_for_owner(owner) and (profile_id is None or not cluster.applications[owner].next_executor):
            cluster.futile_searches.add((request, tier, profile_id is None))  # The search would fail for all equal requests.
        return False

    def _reserve_driver_and_executor(self, search: Search, until_s: float) -> bool:
        """Reserve capacity for both a driver and its first executor, or for neither."""
        made: list[Reservation] = []
        parts: dict[Purpose, Request | None] = {"first executor": search.request.executor, "driver": search.request._replace(executor=None)}
        for purpose, part in parts.items():
            if part is None or any(one.tier is Tier.SECURED for one in self.cluster.reservations.list_for_owner(search.owner, purpose)):
                continue
            plans = self._find_placement_plans(replace(search, request=part), None)
            if purpose == "driver":
                driver = self.cluster.drivers[search.owner]
                plans = [plan for plan in plans if not admission.would_block_own_executor(self.cluster, driver, plan.worker_id)]
            if not plans:
                self.cluster.release_reservations(*made)
                return False
            made.append(Reservation(search.owner, purpose, part, plans[0].worker_id, search.tier, until_s))
            self.cluster.add_reservation(made[-1])
            search = replace(search, taken=(*search.taken, *plans[0].victims))
        self._log_and_preempt_victims(made, search.taken)
        return True

    def _reserve_executors(self, search: Search, profile_id: int, until_s: float) -> bool:
        """Make the reservations for the executors that an application wants and has not secured yet. Return whether any was made."""
        cluster = self.cluster
        wanted = applications.remaining_executor_demand(cluster, cluster.applications[search.owner], profile_id)
        for one in cluster.reservations.list_for_owner(search.owner):
            wanted = (
                wanted.subtract_one_executor(one.request.cores) if one.profile_id == profile_id and one.tier is Tier.SECURED else wanted
            )
        return self._reserve_executor_demand(search, wanted, "executor", profile_id, until_s)

    def _reserve_executor_demand(self, search: Search, wanted: Demand, purpose: Purpose, profile_id: int | None, until_s: float) -> bool:
        """Reserve one executor. With the tier SECURED, reserve all wanted executors within the queue's guarantee."""
        cluster, plans, made = self.cluster, None, False
        while wanted.needs_more_executors:
            owed = cluster.ledger.queue_usage(search.request.queue).below_guarantee
            if made and (search.tier is not Tier.SECURED or self.allowance <= 0 or not owed.can_fit_size(search.request.cores_and_memory)):
                break
            if search.tier is Tier.SECURED and not wanted.cores_per_executor:
                search = replace(search, most_cores=min(wanted.cores_left, owed.cores))
            if not (plans := self._find_placement_plans(search, profile_id) if plans is None else plans):
                break
            # A plan is computed again before it is used, because each reservation changes its worker and the queues' usage.
            known = heapq.heappop(plans)
            if (plan := search.plan_placement_on_worker(cluster.workers[known.worker_id])) is not None:
                heapq.heappush(plans, plan)
                if plan.cost <= known.cost:
                    one = Reservation(search.owner, purpose, plan.request, plan.worker_id, search.tier, until_s, profile_id)
                    cluster.add_reservation(one)
                    self._log_and_preempt_victims([one], plan.victims)
                    wanted, made = wanted.subtract_one_executor(plan.request.cores), True
        return made

    def _find_placement_plans(self, search: Search, profile_id: int | None) -> list[Plan]:
        """Return the plans for up to COMPARED_WORKERS suitable workers, best first."""
        cluster, count = self.cluster, len(self.cluster.capacity)
        workers = (cluster.workers[cluster.capacity.worker_id_at_index((cluster.review_position + step) % count)] for step in range(count))
        suitable = (one for one in workers if _is_worker_suitable(cluster, one, (search.owner, profile_id), search.request, self.now))
        compared = list(islice(suitable, COMPARED_WORKERS))
        cluster.review_position += COMPARED_WORKERS + 1
        self.allowance -= sum(4 + len(one.occupied) for one in compared) + (count // 4 if len(compared) < COMPARED_WORKERS else 0)
        return sorted(filter(None, map(search.plan_placement_on_worker, compared)))

    def _log_and_preempt_victims(self, made: list[Reservation], taken: Collection[Executor]) -> None:
        self.driver_slots -= made[-1].purpose == "driver"
        for one in made:
            self.cluster.log_transition(f"worker {one.worker_id}", "-", "-", f"reserved {one}")
        for executor in taken:
            preemption.preempt_executor(self.cluster, executor, made[0].request.queue, self.now)
        self.allowance -= RESERVATION_COST * (1 + len(taken))
