"""Plans, thresholds and checks of the drills that take down a worker's host."""

from typing import Any

import pytest
from support.drills.drill_recordings import KILL, LEADS, Drill, ran
from support.drills.drill_scenes import ADDRESSES, SETTINGS, host, report, scene, single

from ansible_collections.spark_ha.standalone.plugins.module_utils.drills.host import faults
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.drills.checks.evaluation import measured_threshold_inputs
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.drills.definitions import DRILLS, drill_thresholds
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.drills.plan import Plan, Request, build_plan
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.drills.thresholds import effective_thresholds
from sparkd.rpc.server import MIN_SILENCE_S

LEADER_DRILLS = ["leader_power_cut", "leader_power_cut_both", "leader_partition", "leader_partition_server"]
SHELLS = ["option", "environment"]
TIMEOUTS = {"session_s": 12, "failover_s": 12, "silence_timeout_s": 5, "worker_timeout_s": 15, "fetch_timeout_s": 50}


def equal_hosts(cores: int = 2, memory_mb: int = 4352) -> dict[str, Any]:
    """Return the status report of three hosts that each run all services."""
    hosts = [host(name, "worker", "master", "zookeeper") for name in "abc"]
    for entry in hosts:
        entry["roles"][0] |= {"cores": cores, "memory_mb": memory_mb}
    workers = {"expected": 3, "alive": 3}
    return report(daemons="sparkd", hosts=hosts, standbys=["b", "c"], workers=workers, cores=3 * cores, memory_mb=3 * memory_mb)


def plan(drill: str, status: dict[str, Any]) -> Plan:
    return build_plan(Request(drill, "example", True, shells=SHELLS, settings=SETTINGS, addresses=ADDRESSES, job_limits=True), status)


@pytest.mark.parametrize("drill", [*LEADER_DRILLS, "worker_power_cut", "worker_power_cut_fetch", "worker_freeze"])
def test_small_hosts_hold_a_job_on_the_target(drill: str) -> None:
    planned = plan(drill, equal_hosts())
    hold, fault = planned.steps[:2]
    assert planned.load_cores == 3
    assert hold["name"] == "hold" and not hold["may_fail"] and ADDRESSES[fault["host"]] in hold["argv"][-1]
    assert planned.seat != fault["host"]


@pytest.mark.parametrize(("cores", "memory_mb", "shells"), [(2, 4352, 0), (3, 3000, 1), (3, 4352, 2)])
def test_only_shells_without_capacity_are_omitted(cores: int, memory_mb: int, shells: int) -> None:
    planned = plan("leader_power_cut", equal_hosts(cores, memory_mb))
    assert (planned.shells, planned.omitted_shells) == (SHELLS[:shells], SHELLS[shells:])
    assert plan("leader_kill", equal_hosts(cores, memory_mb)).shells == SHELLS


@pytest.mark.parametrize("drill", LEADER_DRILLS)
def test_the_leaders_host_stays_down_until_jobs_run_again(drill: str) -> None:
    planned = plan(drill, equal_hosts())
    steps = [step.get("until", step["do"]) for step in planned.steps]
    assert steps.index("fault") < steps.index("jobs") < steps.index("undo")
    assert "lost_tasks" in planned.checks


@pytest.mark.parametrize("drill", LEADER_DRILLS)
def test_no_job_is_held_for_a_leader_without_a_worker(drill: str) -> None:
    planned = plan(drill, report(daemons="sparkd"))
    assert planned.steps[0]["do"] == "fault" and "lost_tasks" not in planned.checks
    assert drill_thresholds(DRILLS[drill], "sparkd")["max_job_stall_s"] == 15


@pytest.mark.parametrize(
    ("drill", "name", "seconds"),
    [
        ("worker_power_cut", "max_lost_tasks_s", 8),
        ("worker_power_cut", "max_job_stall_s", 28),
        ("worker_power_cut_fetch", "max_blocked_fetch_s", 54),
        ("leader_power_cut", "max_lost_tasks_s", 16),
        ("leader_power_cut", "max_workers_back_s", 60),
        ("leader_power_cut_both", "max_shell_answer_s", 46),
        ("leader_partition", "max_workers_back_s", 15),
    ],
)
def test_thresholds_follow_from_the_timeouts_unless_overridden(drill: str, name: str, seconds: int) -> None:
    thresholds = drill_thresholds(DRILLS[drill], "sparkd", loses_worker=True)
    assert effective_thresholds(thresholds, TIMEOUTS, {})[name] == seconds
    assert effective_thresholds(thresholds, TIMEOUTS, {f"drill_{name}": "1"})[name] == 1


@pytest.mark.parametrize(("failover", "silence", "detection"), [(3, 5, 5), (9, 5, 9), (1, 1, MIN_SILENCE_S), (3, 15, 3 + 15)])
def test_only_the_silence_timeout_overlaps_the_failover(failover: int, silence: int, detection: float) -> None:
    settings = TIMEOUTS | {"failover_s": failover, "silence_timeout_s": silence}
    thresholds = drill_thresholds(DRILLS["leader_power_cut"], "sparkd", loses_worker=True)
    assert effective_thresholds(thresholds, settings, {})["max_lost_tasks_s"] == detection + 4


def test_the_failover_time_comes_from_the_recording() -> None:
    drill = Drill()
    assert measured_threshold_inputs(drill.plan, drill.recorded())["failover_s"] == pytest.approx(LEADS - KILL, abs=0.1)


@pytest.mark.parametrize(("seconds", "value", "ok"), [([30, 36], 36, True), ([36, 41], 41, False), ([], None, False)])
def test_the_last_blocked_fetch_counts(seconds: list[int], value: int | None, ok: bool) -> None:
    load = ran(ok=True, error=None, failed_fetches=[KILL + delay for delay in seconds])
    check = Drill().have(load=load).check("blocked_fetch")
    assert (check.value, check.ok) == (value, ok)


@pytest.mark.parametrize(("stage", "stall"), [("map", 6), ("", 12)])
def test_holding_a_job_does_not_count_as_a_stall(stage: str, stall: int) -> None:
    load = ran(until=KILL - 5) + ran(since=KILL + 6)
    assert Drill(stage=stage).have(load=load).check("job_stall").value == pytest.approx(stall)


def test_a_master_on_the_observer_host_cannot_reach_the_partitioned_server() -> None:
    rules = faults.build_network_partition_fault(scene(seat="b"), "a", with_server=True).inject[0][1]
    assert "8080" in rules and "2181" not in rules


@pytest.mark.parametrize(
    ("drill", "status", "version", "restarted"),
    [
        ("no_recovery", single("NONE"), "3.5.9", True),
        ("no_recovery", single("NONE"), "4.3.0", False),
        ("no_recovery", single("NONE", daemons="sparkd"), "3.5.9", False),
        ("leader_kill", report(), "3.5.9", False),
    ],
)
def test_only_workers_with_slow_retries_are_restarted(drill: str, status: dict[str, Any], version: str, restarted: bool) -> None:
    request = Request(drill, "lab", True, settings={**SETTINGS, "spark_version": version})
    assert build_plan(request, status).restart_workers == restarted
