"""Connects the workload simulation to sparkd's core, through events and effects only."""

from __future__ import annotations

import random
import time

from workload_spark import DRIVER_EXIT_S, Application, Simulation

from sparkd.core import effects, events
from sparkd.core.cluster import Cluster
from sparkd.core.scheduling.queues import Size
from sparkd.core.values import (
    ApplicationDescription,
    DriverDescription,
    Now,
    Policy,
    ProcessRef,
    ProcessReport,
    ResourceProfile,
    WorkerInfo,
)


class Sparkd:
    """The real core with default settings and simulated workers. `longest_event_s` is the CPU time of the longest `handle_event` call."""

    def __init__(self, simulation: Simulation) -> None:
        self.longest_event_s = 0.0
        self._simulation = simulation
        # The simulated workers send no heartbeats.
        self._cluster = Cluster(Policy(queues=simulation.scenario.queues, worker_timeout_s=1e9))
        self._apps: dict[str, Application] = {}  # by driver id and by application id
        self._driver_ids: dict[Application, str] = {}
        self._app_ids: dict[Application, str] = {}
        self._processes: dict[ProcessRef, tuple[str, Size]] = {}
        self._tick_s: float | None = None
        workers = list(simulation.scenario.workers)
        random.Random(5).shuffle(workers)  # noqa: S311
        for number, size in enumerate(workers):
            self._handle(events.WorkerRegistered(WorkerInfo(f"w{number:05}", f"h{number}", 7078, *size)))

    def submit_driver(self, app: Application) -> None:
        job, (cores, memory_mb) = app.job, app.job.driver
        properties = {"spark.executor.memory": f"{job.executor.memory_mb}m", "spark.cores.max": str(job.max_cores)}
        if not job.unsized:
            properties["spark.executor.cores"] = str(job.executor.cores)
        if job.dynamic:
            properties["spark.dynamicAllocation.enabled"] = "true"
        description = DriverDescription("jvm", cores=cores, memory_mb=memory_mb, properties=properties, queue=job.queue)
        self._handle(events.SubmitDriver(app.number, description), self._driver_ids)

    def register(self, app: Application) -> None:
        job = app.job
        description = ApplicationDescription(
            f"job-{app.number}",
            max_cores=job.max_cores,
            initial_executors=app.target if job.dynamic else None,
            profile=ResourceProfile(0, None if job.unsized else job.executor.cores, job.executor.memory_mb),
            queue=job.queue,
            driver_id=self._driver_ids.get(app, ""),
        )
        self._handle(events.RegisterApplication(app.number, description), self._app_ids)

    def request_executors(self, app: Application) -> None:
        self._handle(events.RequestExecutors(app.number, self._app_ids[app], ((0, app.target),)))

    def release(self, app: Application, executor_id: int) -> None:
        self._handle(events.KillExecutors(app.number, self._app_ids[app], (executor_id,)))

    def unregister(self, app: Application) -> None:
        self._handle(events.UnregisterApplication(self._app_ids[app]))
        if app.job.driver:
            self._simulation.after(DRIVER_EXIT_S, self._report, ProcessRef("driver", self._driver_ids[app], 1), "FINISHED")

    def allocated_cores(self) -> int:
        return sum(size.cores for _, size in self._processes.values())

    def _handle(self, event: events.Event, new_ids: dict[Application, str] | None = None) -> None:
        """Apply an event, perform its effects and schedule the next Tick. The id of a new driver or application is stored in `new_ids`."""
        simulation = self._simulation
        now, began_s = Now(1_700_000_000_000 + int(simulation.now_s * 1000), simulation.now_s), time.thread_time()
        outcome = self._cluster.handle_event(event, now)
        self.longest_event_s = max(self.longest_event_s, time.thread_time() - began_s)
        for effect in outcome.effects:
            match effect:
                case effects.Answer() if new_ids is not None:
                    assert effect.ok, effect
                    self._apps[effect.id] = simulation.apps[effect.token]
                    new_ids[self._apps[effect.id]] = effect.id
                case effects.LaunchDriver(ref=ref):
                    self._launch(ref, effect.worker_id, Size(effect.description.cores, effect.description.memory_mb))
                    simulation.on_driver_launched(self._apps[ref.owner])
                case effects.LaunchExecutor(ref=ref):
                    self._launch(ref, effect.worker_id, Size(effect.cores, effect.memory_mb))
                    simulation.on_executor_launched(self._apps[ref.owner], ref.number, effect.cores)
                case effects.EndProcess(ref=ref):
                    assert ref.kind == "executor", effect
                    simulation.after(simulation.exit_delay_s(), self._report, ref, "KILLED")
                    simulation.on_executor_killed(self._apps[ref.owner], ref.number)
                case effects.NotifyApplication(state="DECOMMISSIONED"):
                    simulation.on_executor_decommissioned(self._apps[effect.app_id], effect.executor_id)
        due_s = self._cluster.next_deadline()
        if due_s is not None and (self._tick_s is None or due_s < self._tick_s):
            # Each Tick advances the clock, so that a core that always requests another Tick cannot stall the simulation.
            self._tick_s = max(due_s, simulation.now_s + 0.001)
            simulation.at(self._tick_s, self._tick, self._tick_s)

    def _tick(self, due_s: float) -> None:
        if due_s == self._tick_s:
            self._tick_s = None
            self._handle(events.Tick())

    def _launch(self, ref: ProcessRef, worker_id: str, size: Size) -> None:
        self._processes[ref] = (worker_id, size)
        self._simulation.after(0.05, self._report, ref, "RUNNING")

    def _report(self, ref: ProcessRef, state: str) -> None:
        if ref in self._processes:
            worker_id, size = self._processes[ref] if state == "RUNNING" else self._processes.pop(ref)
            self._handle(events.ProcessChanged(worker_id, ProcessReport(ref, state, *size, exit_code=0 if state == "FINISHED" else None)))
