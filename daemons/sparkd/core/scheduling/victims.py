"""Finds the processes that must exit before a request fits on one worker. Nothing in the cluster changes."""

from __future__ import annotations

from collections.abc import Collection
from dataclasses import dataclass
from itertools import takewhile
from operator import add, sub
from typing import NamedTuple

from ..entities import Executor, Worker
from ..resources import Request
from ..state import ClusterState
from ..values import Now
from .queues import Size
from .reservations import Reservation, Tier

#: Cores, MiB, and the amount of each custom resource that the request needs.
Vector = tuple[int, ...]
#: The cost of a process is its cores multiplied by its age plus this time, so that plans with few and new processes are preferred.
BASE_AGE_MS = 120_000


class Plan(NamedTuple):
    """A way to fit `request` on a worker. The plan with the lowest cost is the best. victims: the executors to preempt."""

    cost: int
    worker_id: str
    request: Request
    victims: tuple[Executor, ...]


class _Process(NamedTuple):
    has_resource: bool  # Such a process is chosen first, because no other process can free the requested custom resource.
    launched_ms: int
    size: Vector
    executor: Executor | None
    queue: str


@dataclass(frozen=True, slots=True)
class Search:
    """The search for one reservation of a driver or an application (`owner`). The newest processes are chosen first.

    With the tier SECURED, these are executors of preemptible queues above their guarantee, and the last victim can take its queue below
    the guarantee. With other tiers, they are processes that can finish while the request waits.
    """

    cluster: ClusterState
    owner: str
    request: Request
    tier: Tier
    now: Now
    most_cores: int = 0  # the request has no fixed size, and takes up to this many cores
    taken: Collection[Executor] = ()  # executors that the caller is about to preempt

    def plan_placement_on_worker(self, worker: Worker, made: Reservation | None = None) -> Plan | None:
        """Return how the reservation gets its capacity on a worker, or None if it cannot. made: the reservation, if it exists already."""
        request, secured = self.request, self.tier is Tier.SECURED
        free, processes = self._free_capacity_and_possible_victims(worker)
        for one in takewhile(lambda other: other is not made, self.cluster.reservations.list_on_worker(worker.id)):
            left = tuple(map(sub, free, self._to_resource_vector(one.request)))
            if one.tier <= self.tier:
                free = left
            elif one.owner != self.owner and one.tier < (Tier.FREED if one.request.queue == request.queue else Tier.BORROWING):
                if not secured:  # Only a borrower from another queue loses the capacity that it has collected.
                    return None
                free = tuple(min(had, max(0, has)) for had, has in zip(free, left, strict=True))
        needed, excess = self._to_resource_vector(request), self._preemptible_capacity_by_queue() if secured and processes else {}
        wanted, chosen = (max(request.cores, self.most_cores), *needed[1:]), []
        for process in sorted(processes, key=lambda one: one[:2], reverse=True):
            if min(map(sub, free, wanted)) >= 0:
                break
            if not secured or max(excess[process.queue]) > 0:
                excess[process.queue] = excess.get(process.queue, Size()).subtract_size(Size(*process.size[:2]))
                free = tuple(map(add, free, process.size))
                chosen.append(process)
        if min(map(sub, free, needed)) < 0:
            return None
        wanted = (min(free[0], wanted[0]), *wanted[1:])
        for process in chosen[-2::-1]:  # A large process can make the smaller ones before it unnecessary.
            if min(map(sub, without := tuple(map(sub, free, process.size)), wanted)) >= 0:
                free = without
                chosen.remove(process)
        cost = sum(one.size[0] * (self.now.wall_ms - one.launched_ms + BASE_AGE_MS) for one in chosen)
        return Plan(cost, worker.id, request._replace(cores=wanted[0]), tuple(one.executor for one in chosen if secured and one.executor))

    def _to_resource_vector(self, request: Request) -> Vector:
        return (request.cores, request.memory_mb, *(dict(request.needs).get(name, 0) for name, _ in self.request.needs))

    def _preemptible_capacity_by_queue(self) -> dict[str, Size]:
        ledger = self.cluster.ledger
        excess = {name: ledger.queue_usage(name).preemptible_capacity for name in ledger.queues}
        for executor in self.taken:
            name = ledger.effective_queue_name(self.cluster.applications[executor.app_id])
            excess[name] = excess[name].subtract_size(Size(executor.cores, executor.memory_mb))
        return excess

    def _free_capacity_and_possible_victims(self, worker: Worker) -> tuple[Vector, list[_Process]]:
        """Return a worker's capacity that is free or about to be free, and the processes whose capacity the reservation may count on."""
        cluster, names, secured = self.cluster, [name for name, _ in self.request.needs], self.tier is Tier.SECURED
        waiting, unused, processes = cluster.applications.get(self.owner), worker.resources_free, []
        own = (self.owner, waiting.description.driver_id if waiting else "")
        free: Vector = (worker.cores_free, worker.memory_free, *[len(unused.get(name, ())) for name in names])
        for ref, shape in worker.occupied.items():
            size: Vector = (*shape, *[len(worker.held.get(ref, {}).get(name, ())) for name in names]) if names else shape
            if ref.kind == "driver":
                # A Spark driver without executors may be waiting for the capacity that the reservation would hold.
                driver = None if secured or ref.owner in own else cluster.drivers.get(ref.owner)
                if driver is not None and (driver.has_executors or driver.description.kind == "command"):
                    processes.append(_Process(any(size[2:]), driver.launched_ms, size, None, ""))
                continue
            application = cluster.applications.get(ref.owner)
            executor = application.executors.get(ref.number) if application else None
            if application is None or executor is None or executor.preempted_for or executor in self.taken:
                free = tuple(map(add, free, size))
            elif ref.owner not in own:
                name = cluster.ledger.effective_queue_name(application)
                # An unresponsive driver would miss the notification of a preemption, and would count the lost tasks as failures.
                if not secured or (
                    cluster.ledger.queues[name].preemptible and executor.counts_toward_limits and not application.is_driver_unresponsive
                ):
                    processes.append(_Process(any(size[2:]), executor.launched_ms, size, executor, name))
        return free, processes
