"""A small scheduling policy against which sparkd is measured. Changing it invalidates the thresholds that are relative to it.

One pass runs each second. The queue with the lowest dominant share relative to its guarantee gets the next process, on the worker that fits
best. A queue's drivers hold at most 20% of its guaranteed cores. A request that has waited 15 s reserves one worker, and preempts executors
on that worker if the request is within its queue's guarantee.
"""

from __future__ import annotations

import itertools
from collections import Counter
from dataclasses import dataclass
from functools import reduce

from workload_spark import DRIVER_EXIT_S, Application, Simulation

from sparkd.core.scheduling.queues import ZERO, Size
from sparkd.core.values import Queue

RESERVE_AFTER_S, GRACE_S, DRIVER_FRACTION, PASSIVE_RESERVATIONS_PER_QUEUE = 15, 30, 0.2, 2


@dataclass(eq=False)
class Process:
    id: int
    app: Application
    worker: int
    size: Size
    is_driver: bool
    charged: bool = True  # False after the process was released or preempted.


@dataclass(eq=False)
class Reservation:
    app: Application
    worker: int
    size: Size
    for_driver: bool
    preempts: bool


class Reference:
    def __init__(self, simulation: Simulation) -> None:
        self._simulation, self._workers = simulation, simulation.scenario.workers
        self._queues = {queue.name: queue for queue in simulation.scenario.queues or (Queue("default", 100),)}
        self._total, self._free = reduce(Size.add_size, self._workers), list(self._workers)
        self._used = dict.fromkeys(self._queues, ZERO)
        self._apps: dict[str, list[Application]] = {queue: [] for queue in self._queues}
        self._driver_cores: Counter[str] = Counter()
        self._executor_count: Counter[Application] = Counter()
        self._executor_cores: Counter[Application] = Counter()
        self._processes: dict[int, Process] = {}
        self._drivers: dict[Application, Process] = {}
        self._waiting_since_s: dict[Application, float] = {}
        self._reservations: list[Reservation] = []
        self._ids = itertools.count()
        simulation.at(0, self._schedule)

    def submit_driver(self, app: Application) -> None:
        self._apps[app.job.queue].append(app)

    def register(self, app: Application) -> None:
        if not app.job.driver:
            self._apps[app.job.queue].append(app)

    def request_executors(self, app: Application) -> None:
        """Do nothing, because the next pass reads the application's target."""

    def release(self, app: Application, executor_id: int) -> None:
        self._uncharge(self._processes[executor_id])
        self._simulation.after(self._simulation.exit_delay_s(), self._exit, self._processes[executor_id])

    def unregister(self, app: Application) -> None:
        self._apps[app.job.queue].remove(app)
        for executor_id in app.executors:
            self.release(app, executor_id)
        if app.job.driver:
            self._simulation.after(DRIVER_EXIT_S, self._exit, self._drivers.pop(app))

    def allocated_cores(self) -> int:
        return self._total.cores - sum(free.cores for free in self._free)

    def _charge(self, process: Process, sign: int) -> None:
        queue, (cores, memory_mb) = process.app.job.queue, process.size
        self._used[queue] = self._used[queue].add_size(Size(sign * cores, sign * memory_mb))
        if process.is_driver:
            self._driver_cores[queue] += sign * cores
        else:
            self._executor_count[process.app] += sign
            self._executor_cores[process.app] += sign * cores

    def _uncharge(self, process: Process) -> None:
        if process.charged:
            process.charged = False
            self._charge(process, -1)

    def _exit(self, process: Process) -> None:
        self._uncharge(process)
        if self._processes.pop(process.id, None):
            self._free[process.worker] = self._free[process.worker].add_size(process.size)

    def _kill(self, process: Process) -> None:
        if process.id in process.app.executors:
            self._simulation.on_executor_killed(process.app, process.id)
            self._simulation.after(self._simulation.exit_delay_s(), self._exit, process)

    def _level(self, queue: str, extra: Size = ZERO) -> float:
        """Return the queue's dominant share, including `extra`, relative to its guarantee."""
        used = self._used[queue].add_size(extra)
        return max(used.cores / self._total.cores, used.memory_mb / self._total.memory_mb) * 100 / self._queues[queue].guarantee

    def _next_size(self, app: Application) -> Size:
        return app.job.executor if app.has_driver else app.job.driver

    def _missing(self, app: Application) -> int:
        """Return how many processes of `_next_size` the application may start. Unsized executors are requested one at a time."""
        job = app.job
        if not app.has_driver:
            held, limit = self._driver_cores[job.queue], DRIVER_FRACTION * self._queues[job.queue].guarantee / 100 * self._total.cores
            return int(not held or held + job.driver.cores <= limit)
        missing = app.target - self._executor_count[app] if app.finished_s is None else 0
        return min(missing, job.max_cores - self._executor_cores[app], 1) if job.unsized else missing

    def _waiting(self, queue: str) -> list[Application]:
        """Return the queue's waiting applications in scheduling order. In a FIFO queue, applications without executors are first."""
        cores, fair = self._executor_cores, self._queues[queue].order == "fair"
        waiting = [app for app in self._apps[queue] if self._missing(app) > 0]
        return sorted(waiting, key=lambda app: (cores[app] if fair else cores[app] > 0, app.number))

    def _unreserved(self) -> list[Size]:
        free = list(self._free)
        for reservation in self._reservations:
            free[reservation.worker] = free[reservation.worker].subtract_size(reservation.size)
        return free

    def _launch(self, app: Application, worker: int) -> None:
        size = self._next_size(app)
        if app.has_driver and app.job.unsized:
            cores = min(self._unreserved()[worker].cores, app.job.max_cores - self._executor_cores[app])
            size = Size(max(cores, size.cores), size.memory_mb)
        process = Process(next(self._ids), app, worker, size, is_driver=not app.has_driver)
        self._processes[process.id], self._free[worker] = process, self._free[worker].subtract_size(size)
        self._charge(process, 1)
        self._waiting_since_s.pop(app, None)
        if process.is_driver:
            self._drivers[app] = process
            self._simulation.on_driver_launched(app)
        else:
            self._simulation.on_executor_launched(app, process.id, size.cores)

    def _schedule(self) -> None:
        self._simulation.after(1, self._schedule)
        for reservation in list(self._reservations):
            if self._missing(reservation.app) <= 0 or reservation.for_driver == reservation.app.has_driver:
                self._reservations.remove(reservation)
            elif self._free[reservation.worker].can_fit_size(reservation.size):
                self._reservations.remove(reservation)
                self._launch(reservation.app, reservation.worker)
        queues, too_large = set(self._queues), set()
        while queues:
            queue = min(queues, key=lambda name: (self._level(name), name))
            if not self._launch_next(queue, too_large):
                queues.remove(queue)
        for queue in sorted(self._queues, key=self._level):
            self._reserve_for(queue)

    def _launch_next(self, queue: str, too_large: set[Size]) -> bool:
        """Launch the queue's first process that fits, and return whether there was one. `too_large` caches the sizes that fit no worker."""
        for app in self._waiting(queue):
            if (size := self._next_size(app)) not in too_large:
                if fitting := [(free, worker) for worker, free in enumerate(self._unreserved()) if free.can_fit_size(size)]:
                    # Best fit would give an unsized executor the fewest cores for its memory.
                    self._launch(app, (max if app.has_driver and app.job.unsized else min)(fitting)[1])
                    return True
                too_large.add(size)
        return False

    def _reserve_for(self, queue: str) -> None:
        waiting, now_s = self._waiting(queue), self._simulation.now_s
        for app in set(self._apps[queue]).difference(waiting):
            self._waiting_since_s.pop(app, None)
        for app in waiting:
            if now_s - self._waiting_since_s.setdefault(app, now_s) >= RESERVE_AFTER_S:
                for _ in range(self._missing(app) - sum(reservation.app is app for reservation in self._reservations)):
                    if not self._reserve_by_preemption(app):
                        self._reserve_passively(app)
                        break

    def _reserve_by_preemption(self, app: Application) -> bool:
        """Reserve the worker on which the fewest cores must be preempted, and return whether that was possible."""
        queue, size = app.job.queue, self._next_size(app)
        reserved = (other.size for other in self._reservations if other.preempts and other.app.job.queue == queue)
        if self._level(queue, reduce(Size.add_size, reserved, size)) > 1 or not any(map(self._is_preemptible, self._queues)):
            return False
        free, released = self._unreserved(), [dict.fromkeys(self._queues, ZERO) for _ in self._workers]
        victims: list[list[Process]] = [[] for _ in self._workers]
        for process in self._processes.values():
            if not process.charged:
                free[process.worker] = free[process.worker].add_size(process.size)
        for process in reversed(self._processes.values()):
            worker, owner = process.worker, process.app.job.queue
            if process.charged and not process.is_driver and not free[worker].can_fit_size(size):  # noqa: SIM102
                if self._is_preemptible(owner, released[worker][owner]):
                    victims[worker].append(process)
                    free[worker], released[worker][owner] = (
                        free[worker].add_size(process.size),
                        released[worker][owner].add_size(process.size),
                    )

        def cost(worker: int) -> tuple[int, int]:
            return sum(victim.size.cores for victim in victims[worker]), -min((victim.id for victim in victims[worker]), default=0)

        chosen = min((worker for worker, capacity in enumerate(free) if capacity.can_fit_size(size)), key=cost, default=None)
        if chosen is None:
            return False
        self._reservations.append(Reservation(app, chosen, size, not app.has_driver, preempts=True))
        for victim in victims[chosen]:
            self._uncharge(victim)
            self._simulation.on_executor_decommissioned(victim.app, victim.id)
            self._simulation.after(GRACE_S, self._kill, victim)
        return True

    def _is_preemptible(self, queue: str, released: Size = ZERO) -> bool:
        return self._queues[queue].preemptible and self._level(queue, ZERO.subtract_size(released)) > 1

    def _reserve_passively(self, app: Application) -> None:
        """For an application without executors, reserve the unreserved worker on which the request is closest to fitting."""
        passive = sum(not other.preempts and other.app.job.queue == app.job.queue for other in self._reservations)
        if self._executor_count[app] or passive >= PASSIVE_RESERVATIONS_PER_QUEUE or any(other.app is app for other in self._reservations):
            return
        size, free, without_drivers = self._next_size(app), self._unreserved(), list(self._workers)
        for process in self._processes.values():
            if process.is_driver:
                without_drivers[process.worker] = without_drivers[process.worker].subtract_size(process.size)
        reserved = {other.worker for other in self._reservations}

        def closeness(worker: int) -> tuple[float, Size]:
            return min(free[worker].cores / size.cores, free[worker].memory_mb / size.memory_mb), self._workers[worker]

        if suitable := [
            worker for worker, capacity in enumerate(without_drivers) if worker not in reserved and capacity.can_fit_size(size)
        ]:
            self._reservations.append(Reservation(app, max(suitable, key=closeness), size, not app.has_driver, preempts=False))
