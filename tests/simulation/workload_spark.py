"""Models Spark applications at task level on a virtual clock. A scheduler decides where and when their processes start."""

from __future__ import annotations

import heapq
import itertools
import math
import random
from collections import Counter, deque
from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Any, Protocol

from workload_jobs import Job, Scenario

DRIVER_STARTUP_S, EXECUTOR_STARTUP_S, DRIVER_EXIT_S, IDLE_TIMEOUT_S, SAMPLE_INTERVAL_S = 5, 4, 1, 60, 10


@dataclass(eq=False)
class Executor:
    app: Application
    id: int
    cores: int
    ready: bool = False
    decommissioned: bool = False
    idle_since_s: float | None = None
    tasks: dict[int, tuple[float, float]] = field(default_factory=dict)  # task id -> start time and duration


class Application:
    """The progress of one job. `target` is the number of executors that the application requests."""

    def __init__(self, number: int, job: Job) -> None:
        self.number, self.job = number, job
        self.stages, self.pending = deque(job.stages[1:]), deque(job.stages[0])
        self.running = self.target = 0
        self.executors: dict[int, Executor] = {}
        self.has_driver = job.driver is None
        self.first_executor_s: float | None = None
        self.finished_s: float | None = None

    def needed_executors(self) -> int:
        cores = self.job.executor.cores
        limit = self.job.max_cores // cores
        return min(limit, math.ceil((len(self.pending) + self.running) / cores)) if self.job.dynamic else limit

    def is_waiting(self) -> bool:
        """Return whether the application has had no executor yet, or has fewer executors and cores than it requests."""
        cores = [executor.cores for executor in self.executors.values() if not executor.decommissioned]
        return self.first_executor_s is None or (len(cores) < self.target and sum(cores) < self.job.max_cores)


class Scheduler(Protocol):
    """Receives the applications' requests, and reports its decisions to the Simulation's `on_` methods."""

    def submit_driver(self, app: Application) -> None: ...
    def register(self, app: Application) -> None: ...
    def request_executors(self, app: Application) -> None: ...
    def release(self, app: Application, executor_id: int) -> None: ...
    def unregister(self, app: Application) -> None: ...
    def allocated_cores(self) -> int: ...


class Simulation:
    """Runs one scenario with one scheduler. `totals` counts the preemptions, and sums the core usage in the samples in which work waits."""

    def __init__(self, scenario: Scenario, scheduler: Callable[[Simulation], Scheduler]) -> None:
        self.scenario, self.now_s = scenario, 0.0
        self.apps = [Application(number, job) for number, job in enumerate(scenario.jobs)]
        self.totals: Counter[str] = Counter()
        self._timers: list[tuple[float, int, Callable[..., None], tuple[Any, ...]]] = []
        self._ids, self._rng = itertools.count(), random.Random(0)  # noqa: S311
        self._active: dict[int, Application] = {}
        self._unfinished = len(self.apps)
        self.scheduler = scheduler(self)
        for app in self.apps:
            self.at(app.job.submitted_s, self._submit, app)
        self.at(0, self._sample)

    def at(self, time_s: float, action: Callable[..., None], *arguments: Any) -> None:
        heapq.heappush(self._timers, (time_s, next(self._ids), action, arguments))

    def after(self, delay_s: float, action: Callable[..., None], *arguments: Any) -> None:
        self.at(self.now_s + delay_s, action, *arguments)

    def exit_delay_s(self) -> float:
        """Return the time that a killed executor takes to exit."""
        return self._rng.uniform(0.3, 1)

    def run(self, until_s: float | None = None) -> Simulation:
        """Advance the clock until all jobs have finished, or until `until_s`, which defaults to the scenario's cutoff."""
        while self._unfinished and self._timers[0][0] <= (until_s or self.scenario.cutoff_s):
            self.now_s, _, action, arguments = heapq.heappop(self._timers)
            action(*arguments)
        return self

    def on_driver_launched(self, app: Application) -> None:
        app.has_driver = True
        self.after(DRIVER_STARTUP_S, self._register, app)

    def on_executor_launched(self, app: Application, executor_id: int, cores: int) -> None:
        app.executors[executor_id] = Executor(app, executor_id, cores)
        if app.first_executor_s is None:
            app.first_executor_s = self.now_s
        self.after(EXECUTOR_STARTUP_S, self._executor_ready, app.executors[executor_id])

    def on_executor_decommissioned(self, app: Application, executor_id: int) -> None:
        """Stop assigning tasks to a preempted executor."""
        if (executor := app.executors.get(executor_id)) and not executor.decommissioned:
            executor.decommissioned = True
            self.totals["preempted"] += 1

    def on_executor_killed(self, app: Application, executor_id: int) -> None:
        """Retry the executor's running tasks on other executors, and count their progress as lost."""
        if executor := app.executors.pop(executor_id, None):
            for started_s, duration_s in executor.tasks.values():
                self.totals["lost_core_s"] += self.now_s - started_s
                app.pending.appendleft(duration_s)
            app.running -= len(executor.tasks)
            executor.tasks.clear()
            for other in app.executors.values():
                self._assign_tasks(other)

    def _sample(self) -> None:
        if any(app.is_waiting() for app in self._active.values()):
            capacity, running = sum(worker.cores for worker in self.scenario.workers), sum(app.running for app in self._active.values())
            self.totals.update(capacity=capacity, allocated=self.scheduler.allocated_cores(), running=running)
        self.after(SAMPLE_INTERVAL_S, self._sample)

    def _submit(self, app: Application) -> None:
        self._active[app.number] = app
        if app.has_driver:
            self._register(app)
        else:
            self.scheduler.submit_driver(app)

    def _register(self, app: Application) -> None:
        if app.job.first_request_s:
            self.after(app.job.first_request_s, self._update_target, app)
        else:
            app.target = app.needed_executors()
        self.scheduler.register(app)

    def _update_target(self, app: Application) -> None:
        if (needed := app.needed_executors()) != app.target:
            app.target = needed
            self.scheduler.request_executors(app)

    def _executor_ready(self, executor: Executor) -> None:
        executor.ready = True
        self._assign_tasks(executor)

    def _assign_tasks(self, executor: Executor) -> None:
        app = executor.app
        if not executor.ready or executor.decommissioned or executor.id not in app.executors:
            return
        while app.pending and len(executor.tasks) < executor.cores:
            task_id, duration_s = next(self._ids), app.pending.popleft()
            executor.tasks[task_id] = (self.now_s, duration_s)
            app.running += 1
            self.after(duration_s, self._finish_task, executor, task_id)
        if executor.tasks:
            executor.idle_since_s = None
        elif app.job.dynamic and executor.idle_since_s is None:
            executor.idle_since_s = self.now_s
            self.after(IDLE_TIMEOUT_S, self._release_if_idle, executor, self.now_s)

    def _release_if_idle(self, executor: Executor, since_s: float) -> None:
        if executor.idle_since_s == since_s and not executor.decommissioned and executor.app.executors.pop(executor.id, None):
            self.scheduler.release(executor.app, executor.id)

    def _finish_task(self, executor: Executor, task_id: int) -> None:
        if executor.tasks.pop(task_id, None) is None:
            return
        app = executor.app
        app.running -= 1
        if not app.pending and not app.running:
            if not app.stages:
                self._finish(app)
                return
            app.pending.extend(app.stages.popleft())
            for other in app.executors.values():
                self._assign_tasks(other)
        self._assign_tasks(executor)
        self._update_target(app)

    def _finish(self, app: Application) -> None:
        app.finished_s = self.now_s
        del self._active[app.number]
        self._unfinished -= 1
        self.scheduler.unregister(app)
        app.executors.clear()
