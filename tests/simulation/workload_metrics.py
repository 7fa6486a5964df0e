"""Runs scenarios with a scheduler and pools their metrics."""

from __future__ import annotations

import statistics
from collections import Counter, defaultdict
from collections.abc import Callable, Iterable
from dataclasses import dataclass

from workload_jobs import LARGE_EXECUTOR, Scenario
from workload_spark import Scheduler, Simulation

#: Scenario -> the largest accepted ratios of sparkd's metrics to the reference policy's metrics.
MAX_RATIOS = {
    "steady": {"mean_finish_s": 1.1, "prod_wait_p99_s": 1.5, "lost_core_s": 1.2},
    "heavy": {"mean_finish_s": 1.1, "prod_wait_p99_s": 1.5},
    "burst": {"mean_finish_s": 1.1, "prod_wait_p99_s": 1.5},
}
#: The longest accepted duration of each driver burst. The tasks alone would occupy all cores for 1,800 s.
MAX_BURST_S = {"fixed": 2700, "dynamic": 3000, "unsized": 3000}


@dataclass(frozen=True)
class Metrics:
    """The results of one or more runs, in virtual time. Unfinished jobs are counted up to the cutoff, so their times are lower bounds."""

    unfinished: int
    duration_s: float
    mean_finish_s: float
    # Times from submission to the first executor, for each queue and for `large` executors.
    waits_s: dict[str, list[float]]
    # The fractions of all cores that are allocated and that run tasks, while any application waits.
    allocated: float
    running: float
    preempted: int
    lost_core_s: float

    def wait_s(self, group: str, quantile: float) -> float:
        waits = sorted(self.waits_s[group])
        return waits[min(len(waits) - 1, int(len(waits) * quantile))]

    @property
    def prod_wait_p99_s(self) -> float:
        return self.wait_s("prod", 0.99)


def measure(scenarios: Iterable[Scenario], scheduler: Callable[[Simulation], Scheduler]) -> Metrics:
    """Run each scenario and return the pooled metrics."""
    totals, waits_s, finish_s, duration_s = Counter(), defaultdict(list), [], 0.0
    for scenario in scenarios:
        run = Simulation(scenario, scheduler).run()
        totals.update(run.totals, unfinished=sum(app.finished_s is None for app in run.apps))
        duration_s = max(duration_s, run.now_s)
        for app in run.apps:
            finish_s.append((app.finished_s or run.now_s) - app.job.submitted_s)
            for group in (app.job.queue, "large") if app.job.executor == LARGE_EXECUTOR else (app.job.queue,):
                waits_s[group].append((app.first_executor_s or run.now_s) - app.job.submitted_s)
    allocated, running = (totals[name] / totals["capacity"] for name in ("allocated", "running"))
    mean_s = statistics.mean(finish_s)
    return Metrics(totals["unfinished"], duration_s, mean_s, dict(waits_s), allocated, running, totals["preempted"], totals["lost_core_s"])
