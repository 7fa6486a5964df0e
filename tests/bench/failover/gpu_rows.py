"""Compares the cost of scheduling passes with and without GPU requests."""

from __future__ import annotations

import time

from sparkd.core import events
from sparkd.core.cluster import Cluster
from sparkd.core.effects import Answer, EndProcess, Outcome
from sparkd.core.values import ApplicationDescription, DriverDescription, Now, Policy, ProcessReport, ResourceProfile, WorkerInfo

WORKERS, APPLICATIONS, DRIVERS = 1_000, 20, 200
EXECUTORS = 100  # per application


class Passes:
    """A core with WORKERS workers that have `gpus` GPUs each. `cpu_s` accumulates the CPU time of event handling."""

    def __init__(self, gpus: int) -> None:
        self.cluster, self.clock, self.cpu_s = Cluster(Policy()), 1_000.0, 0.0
        self.amounts = {"gpu": 1} if gpus else {}
        resources = {"gpu": tuple(map(str, range(gpus)))} if gpus else {}
        for number in range(WORKERS):
            self.handle(events.WorkerRegistered(WorkerInfo(f"worker-{number:04}", f"h{number}", 7078, 16, 65536, resources=resources)))

    def handle(self, event: events.Event) -> list[Outcome]:
        """Handle an event and any ticks that are due."""
        self.clock += 0.001
        now = Now(1_700_000_000_000 + int(self.clock * 1000), self.clock)
        begun_s = time.thread_time()
        outcomes = [self.cluster.handle_event(event, now)]
        while (due := self.cluster.next_deadline()) is not None and due <= self.clock:
            outcomes.append(self.cluster.handle_event(events.Tick(), now))
        self.cpu_s += time.thread_time() - begun_s
        return outcomes

    def round(self) -> float:
        """Submit, place and finish applications and drivers. Return the CPU seconds used."""
        self.cpu_s = 0.0
        apps = []
        for number in range(APPLICATIONS):
            profile = ResourceProfile(0, 1, 1024, self.amounts)
            asked = ApplicationDescription(f"app-{number}", max_cores=EXECUTORS, profile=profile)
            answers = [effect for outcome in self.handle(events.RegisterApplication(1, asked)) for effect in outcome.effects]
            apps += [effect.id for effect in answers if isinstance(effect, Answer)]
        for _ in range(DRIVERS):
            self.handle(events.SubmitDriver(2, DriverDescription("command", argv=("true",), resource_amounts=self.amounts)))
        placed = sum(len(app.executors) for app in self.cluster.applications.values())
        running = [driver for driver in self.cluster.drivers.values() if driver.worker_id]
        if (placed, len(running)) != (APPLICATIONS * EXECUTORS, DRIVERS):
            raise RuntimeError(f"only {placed} executors and {len(running)} drivers were placed")
        for driver in running:
            self.handle(events.ProcessChanged(driver.worker_id, ProcessReport(driver.process_ref, "FINISHED", 1, 1024, exit_code=0)))
        for app_id in apps:
            for outcome in self.handle(events.UnregisterApplication(app_id)):
                for effect in outcome.effects:
                    if isinstance(effect, EndProcess):
                        self.handle(events.ProcessChanged(effect.worker_id, ProcessReport(effect.ref, "KILLED", 1, 1024)))
        return self.cpu_s


def ratios(rounds: int) -> list[tuple[float, float]]:
    """Return (CPU seconds with GPUs, CPU seconds without) for each round."""
    with_gpus, without = Passes(8), Passes(0)
    with_gpus.round(), without.round()  # The first round warms up caches.
    return [(with_gpus.round(), without.round()) for _ in range(rounds)]
