"""Measures the scheduling policy on a virtual clock: simulated workloads against the reference policy, and the longest event."""

from __future__ import annotations

import gc
from dataclasses import replace
from typing import NamedTuple

from workload_jobs import GB, HOUR_S, Job, Scenario, driver_burst, shared_cluster
from workload_metrics import Metrics, measure
from workload_reference import Reference
from workload_spark import Simulation
from workload_sparkd import Sparkd

from sparkd.core.scheduling.queues import Size
from sparkd.core.values import Queue

#: The scheduler was tuned with the seeds of tests/simulation/test_workload.py. Never tune it with these, which give the published figures.
SEEDS = (101, 102, 103, 104, 105, 106)
TITLES = {"mean_finish_s": "mean time to finish", "prod_wait_p99_s": "p99 wait in the queue prod", "lost_core_s": "work lost to preemption"}
WAIT_GROUPS = ("prod", "adhoc", "batch", "default", "large")
FILLING_APPLICATIONS, WAITING_APPLICATIONS, DRIVERS_PER_QUEUE = 20, 500, 50
FILLED_S, OBSERVED_S = 30, 90


class Comparison(NamedTuple):
    sparkd: Metrics
    reference: Metrics

    def ratio(self, metric: str) -> float:
        return getattr(self.sparkd, metric) / getattr(self.reference, metric)


def compare(scenarios: list[Scenario]) -> Comparison:
    return Comparison(measure(scenarios, Sparkd), measure(scenarios, Reference))


def compare_shared_cluster(name: str) -> Comparison:
    return compare([shared_cluster(name, seed) for seed in SEEDS])


def compare_driver_burst(variant: str) -> Comparison:
    return compare([driver_burst(variant)])


def text(comparisons: dict[str, Comparison]) -> str:
    """Format all metrics as a Markdown table. Each of sparkd's values is followed by its ratio to the reference."""

    def cell(value: float, base: float) -> str:
        return f"{value:,.0f} ({value / base:.2f}x)" if base else f"{value:,.0f}"

    def cells(metrics: Metrics, reference: Metrics | None) -> list[str]:
        found = [str(metrics.unfinished), f"{metrics.allocated:.0%} / {metrics.running:.0%}"]
        for name in ("duration_s", "mean_finish_s", "preempted", "lost_core_s"):
            found.append(cell(getattr(metrics, name), getattr(reference, name) if reference else 0))
        for group in WAIT_GROUPS:
            if group in metrics.waits_s:
                p99 = cell(metrics.wait_s(group, 0.99), reference.wait_s(group, 0.99) if reference else 0)
                found.append(f"{metrics.wait_s(group, 0.5):,.0f} / {p99} / {metrics.wait_s(group, 1):,.0f}")
            else:
                found.append("-")
        return found

    header = ["workload", "policy", "unfinished jobs", "cores allocated / running tasks while work waits", "last job finished, s"]
    header += ["mean time to finish, s", "preempted executors", "lost core-seconds", *(f"wait: {group}" for group in WAIT_GROUPS)]
    rows = [header, ["---"] * len(header)]
    for name, (sparkd, reference) in comparisons.items():
        rows += [[name, "sparkd", *cells(sparkd, reference)], ["", "reference", *cells(reference, None)]]
    legend = "A wait is the time from submission to the first executor, as p50 / p99 / max in seconds. `large` means 16-core executors."
    return "\n".join([*(f"| {' | '.join(row)} |" for row in rows), "", legend])


def contended_cluster(workers: int) -> Scenario:
    """Return a cluster that `batch` fills with four executors per worker. Then applications of `prod` and drivers of both queues arrive."""
    cores = 16 * workers // FILLING_APPLICATIONS
    jobs = [Job("batch", 0, None, Size(4, 16 * GB), cores, ((HOUR_S,) * cores,))] * FILLING_APPLICATIONS
    for number in range(WAITING_APPLICATIONS):
        size = Size(2 ** (number % 5), 2 ** (number % 5) * (1 + number % 3) * GB)
        jobs.append(Job("prod", FILLED_S + 1 + number / 100, None, size, size.cores, ((HOUR_S,),)))
    for number, job in enumerate(jobs[-DRIVERS_PER_QUEUE:]):
        jobs += [replace(job, queue=queue, driver=Size(1, GB + number)) for queue in ("prod", "batch")]
    queues = (Queue("prod", 50), Queue("batch", 50, preemptible=True))
    return Scenario((Size(16, 64 * GB),) * workers, queues, tuple(jobs), FILLED_S + OBSERVED_S)


def longest_events(workers: int) -> tuple[float, float, int]:
    """Return the CPU seconds of the longest event while the cluster fills and afterwards, and how many jobs of `prod` did not start."""
    # A garbage collection would also scan the simulation's objects, and its time would be attributed to the core.
    gc.disable()
    try:
        simulation = Simulation(contended_cluster(workers), Sparkd).run(FILLED_S)
        sparkd = simulation.scheduler
        if sparkd.allocated_cores() != 16 * workers:
            raise RuntimeError(f"only {sparkd.allocated_cores()} of {16 * workers} cores were allocated after {FILLED_S} s")
        filling_s, sparkd.longest_event_s = sparkd.longest_event_s, 0.0
        simulation.run()
    finally:
        gc.enable()
    # A cluster-mode job may need a second preemption for its executor, so only its driver has to start.
    started = [app.has_driver if app.job.driver else bool(app.executors) for app in simulation.apps if app.job.queue == "prod"]
    return filling_s, sparkd.longest_event_s, started.count(False)
