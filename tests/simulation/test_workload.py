"""Checks the scheduler's efficiency on short simulated workloads. `make bench BENCH='--only workload'` runs the full workloads.

All thresholds are in virtual time, so the results do not depend on the machine.
"""

from __future__ import annotations

import pytest
from workload_jobs import DRIVER_BURSTS, driver_burst, shared_cluster
from workload_metrics import MAX_BURST_S, MAX_RATIOS, measure
from workload_reference import Reference
from workload_sparkd import Sparkd


@pytest.mark.parametrize("variant", DRIVER_BURSTS)
def test_a_burst_of_cluster_mode_jobs_keeps_the_cluster_busy(variant: str) -> None:
    metrics = measure([driver_burst(variant, cutoff_s=MAX_BURST_S[variant])], Sparkd)
    assert metrics.unfinished == 0, f"tasks used {metrics.running:.0%} of the cores in {MAX_BURST_S[variant]} s"


@pytest.mark.parametrize(("name", "seeds"), [("steady", (1, 2, 3)), ("heavy", (1, 2)), ("burst", (1, 2))])
def test_a_shared_cluster_is_about_as_efficient_as_with_the_reference_policy(name: str, seeds: tuple[int, ...]) -> None:
    scenarios = [shared_cluster(name, seed, hours=1, drain_hours=1, backfill_jobs=200) for seed in seeds]
    sparkd, reference = measure(scenarios, Sparkd), measure(scenarios, Reference)
    assert (sparkd.unfinished, reference.unfinished) == (0, 0)
    assert sparkd.mean_finish_s <= MAX_RATIOS[name]["mean_finish_s"] * reference.mean_finish_s
    # One hour has too few jobs for the benchmark's other two ratios. A single job would decide the p99 and much of the lost work.
    assert sparkd.wait_s("prod", 0.95) <= 150
    assert name == "burst" or sparkd.lost_core_s <= 1.7 * reference.lost_core_s
