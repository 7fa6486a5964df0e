import dataclasses
import json
import re
from typing import Any

import pytest
from support.drills.drill_scenes import ADDRESSES, SETTINGS, host, report, single

from ansible_collections.spark_ha.standalone.plugins.module_utils.drills.scene import Refusal
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.drills.definitions import DRILLS
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.drills.plan import (
    Plan,
    Request,
    build_plan,
    describe_planned_actions,
    require_confirmation,
)

WISH = Request("leader_kill", "prod", lab=True, settings=SETTINGS, addresses=ADDRESSES)


def wish(drill: str, **more: Any) -> Request:
    return dataclasses.replace(WISH, drill=drill, **more)


def plan(drill: str, of: dict[str, Any], **more: Any) -> Plan:
    return build_plan(wish(drill, **more), of)


# --- Observer host ---


def test_observer_host_is_preferably_not_a_master() -> None:
    decided = build_plan(WISH, report())
    assert (decided.victim, decided.seat, decided.load_cores) == ("a", "c", 2)
    with_client = report(hosts=[*report()["hosts"], host("d", "client")])
    assert build_plan(WISH, with_client).seat == "d"
    assert build_plan(WISH, report(hosts=[host("a", "master", "worker"), host("z", "zookeeper"), host("b", "master")])).seat == "b"


def test_target_of_a_host_level_fault_is_not_the_observer_host() -> None:
    """Worker c loses power, and would otherwise be the observer host."""
    assert plan("worker_kill", report()).seat == "b"
    cut = plan("worker_power_cut", report())
    assert (cut.seat, [step["host"] for step in cut.steps if step["do"] == "fault"]) == ("b", ["c"])
    alone = [host("a", "zookeeper"), host("b", "zookeeper"), host("c", "master", "worker"), host("d", "master", "worker", reachable=False)]
    with pytest.raises(Refusal, match=r"no host other than c can run the observer; a drill needs a second host with Spark"):
        plan("leader_partition", report(hosts=alone, leader="c", standbys=["d"], daemons="sparkd"))


def test_single_host_runs_its_own_observer() -> None:
    assert plan("filesystem_restart", single()).seat == "a"
    assert plan("single_master_restart", single(daemons="sparkd")).seat == "a"


def test_observer_host_of_a_shared_load_is_kept_unless_targeted() -> None:
    assert plan("leader_kill", report(), kept_seat="b").seat == "b"
    assert plan("leader_kill", report(), kept_seat="a").seat == "a", "a process is killed, not the host"
    assert plan("leader_power_cut", report(), kept_seat="a").seat == "c"


@pytest.mark.parametrize("daemons", ["sparkd", "apache"])
def test_a_soak_is_planned_like_a_drill_without_steps(daemons: str) -> None:
    decided = plan("soak", report(daemons=daemons))
    assert decided.steps == [] and decided.load == ["jobs", "submissions"] and not decided.checks


# --- Capacity ---


def test_load_leaves_cores_for_the_other_test_work() -> None:
    """The new application, the submissions and each shell need one core each."""
    assert build_plan(WISH, report(cores=3)).load_cores == 1
    shells = dataclasses.replace(WISH, shells=("option", "environment"))
    assert (build_plan(shells, report(cores=6)).load_cores, build_plan(shells, report(cores=5)).load_cores) == (2, 1)
    assert build_plan(shells, report(cores=5)).shells == ["option", "environment"]
    with pytest.raises(Refusal, match=r"4 free core.*need 5.*drill_shells"):
        build_plan(shells, report(cores=4))


def test_surviving_workers_need_free_capacity() -> None:
    shells = {"shells": ("option", "environment")}
    with pytest.raises(Refusal, match=r"capacity for 1 executor.*needs 2.*spark_worker_cores"):
        plan("worker_kill", report(cores_used=2), **shells)  # The submissions need one of the 2 remaining cores.
    assert plan("worker_kill", report()).load_cores == 2
    with pytest.raises(Refusal, match=r"without c the workers have 4 core"):
        plan("worker_kill", report(cores_used=3), **shells)
    with pytest.raises(Refusal, match=r"without c .* 3072 MiB"):
        plan("worker_kill", report(), executor_memory="2g")
    assert plan("all_but_standby", report(), **shells).load_cores == 2, "all come back together"


def test_the_executors_need_memory() -> None:
    """The count includes two load executors, two shells, the new application and, with the Apache daemons, a submitted driver."""
    shells = dataclasses.replace(WISH, shells=("option", "environment"), executor_memory="512m")
    assert build_plan(shells, report(memory_mb=3072)).load_cores == 2
    assert build_plan(shells, report(memory_mb=2560, daemons="sparkd")).load_cores == 2
    with pytest.raises(Refusal, match=r"3060 MiB of memory free, the drill's 6 executors need 3072.*drill_executor_memory"):
        build_plan(shells, report(memory_mb=3512, memory_used_mb=452))
    with pytest.raises(Refusal, match="drill_executor_memory is '512'"):
        build_plan(dataclasses.replace(shells, executor_memory="512"), report())
    assert build_plan(dataclasses.replace(shells, executor_memory="1G"), report())


def test_checks_for_absent_load_parts_are_skipped() -> None:
    assert {"shell_answers", "shell_sessions", "submissions_lost"} & set(build_plan(WISH, report()).checks) == {"submissions_lost"}
    with_shells = build_plan(dataclasses.replace(WISH, shells=("option",)), report()).checks
    assert with_shells == list(DRILLS["leader_kill"].checks)
    queued = plan("queued_drivers_survive", report(), shells=("option",))
    assert queued.shells == [] and queued.load == ["jobs"] and "queued_kept" in queued.checks and "first_submission" not in queued.checks


def test_restarted_worker_gets_an_executor() -> None:
    three = [*report()["hosts"], host("d", "worker")]
    assert plan("worker_restart", report(hosts=three, daemons="sparkd", cores=12)).load_cores == 3
    with pytest.raises(Refusal, match=r"capacity for 2 executor.*needs 3"):
        plan("worker_restart", report(hosts=three, daemons="sparkd", cores=4))
    assert plan("leader_kill", report(hosts=three, daemons="sparkd", cores=4)).load_cores == 2, "no worker is hit"


def test_a_large_cluster_is_not_filled() -> None:
    """Each worker gets an executor only in drills where executor placement matters."""
    many = [*report()["hosts"], *(host(f"w{number}", "worker") for number in range(20))]
    large = {"hosts": many, "cores": 200, "memory_mb": 200000, "workers": {"expected": 22, "alive": 22}, "daemons": "sparkd"}
    assert plan("leader_kill", report(**large)).load_cores == 2
    assert plan("worker_restart", report(**large)).load_cores == 22


def test_plan_uses_the_addresses_that_spark_lists() -> None:
    called = {"a": "a.example", "b": "b.example", "c": "c.example"}
    decided = plan("worker_kill", report(), settings={**SETTINGS, "called": called})
    assert decided.addresses == called
    (moved,) = [step for step in decided.steps if step["do"] == "wait" and step["until"] == "moved"]
    assert moved["arguments"]["places"] == ["c", "c.example"]


# --- refusals ---


@pytest.mark.parametrize("daemons", ["sparkd", "apache"])
def test_drill_that_would_kill_a_users_driver_is_rejected(daemons: str) -> None:
    used = report(daemons=daemons, drivers=[{"id": "driver-1"}])
    mine = {"lab": False, "confirm": "prod"}
    with pytest.raises(Refusal, match=r"driver-1.*kills all work on c.*accept_driver_loss"):
        plan("worker_kill", used, **mine)
    assert plan("worker_kill", used, **mine, accept_driver_loss=True).steps
    assert plan("standby_kill", used, **mine).steps


@pytest.mark.parametrize(
    ("change", "words"),
    [
        ({"healthy": False, "verdict": "NOT HEALTHY: x"}, "not healthy.*NOT HEALTHY: x.*status.yml"),
        ({"drivers": [{"id": "driver-1"}]}, "driver-1.*accept_driver_loss"),
        ({"cores_used": 6}, "2 free core"),
    ],
)
def test_refusals(change: dict[str, Any], words: str) -> None:
    with pytest.raises(Refusal, match=words):
        build_plan(WISH, report(**change))


@pytest.mark.parametrize(
    ("drill", "of", "words"),
    [
        ("leader_kill", single(), "1 master.*needs 2.*spark_masters"),
        ("rolling_outage", report(), "2 master.*needs 3"),
        ("filesystem_restart", report(), "2 masters.*supports at most 1"),
        ("filesystem_restart", single("NONE"), "spark_recovery_mode is NONE.*FILESYSTEM"),
        ("no_recovery", single(), "FILESYSTEM.*needs NONE"),
        ("worker_kill", report(hosts=[host("a", "master"), host("b", "master", "worker")]), "1 worker.*needs 2"),
        ("zookeeper_slow", report(ensemble=None), "0 managed ZooKeeper server.*needs 3"),
        ("zookeeper_slow", report(ensemble={**report()["ensemble"], "external": True}), "managed ZooKeeper server"),
        ("leader_hang_unwatched", report(), "does not apply to spark_daemons apache"),
        ("filesystem_other_node", single(), r"1 worker\(s\)"),
    ],
)
def test_unsupported_drill_is_skipped(drill: str, of: dict[str, Any], words: str) -> None:
    decided = plan(drill, of)
    assert decided.steps == [] and not decided.seat
    assert re.search(words, decided.skip), decided.skip


def test_moving_the_master_needs_a_shared_directory() -> None:
    hosts = [host("a", "master", "worker"), host("c", "worker")]
    two = single(hosts=hosts, workers={"expected": 2, "alive": 2}, cores=8, memory_mb=6144)
    assert "one recovery directory on two hosts" in plan("filesystem_other_node", two).skip
    moved = plan("filesystem_other_node", two, shared=True)
    assert not moved.skip and moved.masters == ["a", "c"] and moved.expect["down"] == ["a"] and moved.expect["lost_on"] == ["a", "c"]
    assert [step["inventory"] for step in moved.steps if step["do"] == "site"] == ["moved.yml"]


def test_sparkd_masters_can_elect_through_a_directory() -> None:
    assert not plan("leader_kill", report(daemons="sparkd", recovery_mode="FILESYSTEM")).skip
    assert "FILESYSTEM" in plan("leader_kill", report(recovery_mode="FILESYSTEM")).skip
    assert plan("leader_partition", report(daemons="sparkd", recovery_mode="FILESYSTEM")).skip


@pytest.mark.parametrize("drill", ["leader_power_cut", "leader_power_cut_both", "worker_power_cut", "worker_freeze"])
@pytest.mark.parametrize("daemons", ["sparkd", "apache"])
def test_lab_only_drill_is_rejected_elsewhere(drill: str, daemons: str) -> None:
    real = wish(drill, lab=False, confirm="prod")
    assert "runs only in the lab" in build_plan(real, report(daemons=daemons)).skip
    assert not plan(drill, report(daemons=daemons)).skip


@pytest.mark.parametrize("drill", ["leader_hang", "leader_partition", "leader_partition_server"])
def test_drill_with_two_leaders_is_rejected_outside_the_lab(drill: str) -> None:
    real = wish(drill, lab=False, confirm="prod")
    assert "two leaders" in build_plan(real, report()).skip
    assert not build_plan(real, report(daemons="sparkd")).skip


def test_soak_is_rejected_if_it_would_kill_drivers() -> None:
    busy = report(daemons="sparkd", drivers=[{"id": "d-1"}])
    with pytest.raises(Refusal, match="only supervised drivers restart"):
        build_plan(Request("soak", "prod", False, confirm="prod", settings=SETTINGS, addresses=ADDRESSES), busy)


def test_workers_missing_from_the_inventory_are_rejected() -> None:
    with pytest.raises(Refusal, match="lists 3 workers, but the inventory has 2"):
        plan("worker_restart", report(workers={"expected": 2, "alive": 3}))


def test_drained_worker_is_excluded() -> None:
    of = report(workers={"expected": 2, "alive": 1, "drained": ["c"]})
    of["hosts"][2]["roles"][1]["state"] = "drained"
    made = plan("leader_kill", of)
    assert (made.workers, made.workers_count, made.expect["workers"]) == (["b"], 1, 1)


def test_drills_on_all_workers_have_a_worker_limit() -> None:
    many = [host("a", "master"), host("b", "master"), *(host(f"w{number}", "worker") for number in range(17))]
    of = report(hosts=many, workers={"expected": 17, "alive": 17}, cores=17 * 4, memory_mb=17 * 3072)
    assert "17 workers" in plan("all_but_standby", of).skip and not plan("worker_kill", of).skip


def test_drivers_that_may_be_lost() -> None:
    of = {"drivers": [{"id": "driver-1"}]}
    assert build_plan(dataclasses.replace(WISH, accept_driver_loss=True), report(**of))
    assert build_plan(WISH, report(**of, daemons="sparkd"))
    assert plan("standby_kill", report(**of)), "the leader is not touched"
    with pytest.raises(Refusal, match="driver-1"):
        plan("zookeeper_leader_loss", report(**of))


def test_the_confirmation_is_the_clusters_name() -> None:
    real = dataclasses.replace(WISH, lab=False)
    with pytest.raises(Refusal, match=r"drill_confirm is not set.*drill_confirm=prod"):
        require_confirmation(real)
    with pytest.raises(Refusal, match="'pod'"):
        require_confirmation(dataclasses.replace(real, confirm="pod"))
    require_confirmation(dataclasses.replace(real, confirm="prod"))
    require_confirmation(dataclasses.replace(real, drill="handover", planned=True))


def test_an_unknown_drill_lists_the_known_ones() -> None:
    with pytest.raises(Refusal, match=r"'leader_kil', which is not a drill; valid names: all_but_standby, .*, zookeeper_slow$"):
        require_confirmation(wish("leader_kil"))


# --- Planned handover ---

HANDOVER = wish("handover", planned=True, shells=("option",))


@pytest.mark.parametrize(
    ("change", "words"),
    [
        ({"recovery_mode": "FILESYSTEM"}, "FILESYSTEM"),
        ({"leader": None}, "exactly one leader"),
        ({"standbys": []}, "no standby is available to take over"),
        ({"ensemble": {"checked": True, "quorum": False}}, "quorum"),
        ({"drivers": [{"id": "driver-1"}]}, "accept_driver_loss"),
    ],
)
def test_handover_needs_a_standby(change: dict[str, Any], words: str) -> None:
    with pytest.raises(Refusal, match=words):
        build_plan(HANDOVER, report(**change))


def test_a_handover_does_not_need_every_worker() -> None:
    of = report(healthy=False, cores=0, memory_mb=0, ensemble={"checked": False, "quorum": None})
    decided = build_plan(HANDOVER, of)
    assert decided.victim == "a" and decided.workers_count == 1 and not decided.steps and not decided.shells
    assert decided.checks == ["watched", "one_leader", "failover", "workers_back", "standby_back"]


# --- Expected results ---


def test_every_plan_has_expectations() -> None:
    keys = {"ends", "changes", "lost_on", "outage", "held", "rounds", "down", "workers"}
    assert set(build_plan(WISH, report()).expect) == keys
    assert plan("zookeeper_leader_loss", report(daemons="sparkd")).expect["changes"] == [0, 0]
    apache = plan("zookeeper_leader_loss", report())
    assert apache.expect["changes"] == [0, 2] and "latch_untouched" not in apache.checks
    assert plan("worker_main_kill", report(daemons="sparkd")).expect["lost_on"] == []
    assert plan("worker_main_kill", report()).expect["lost_on"] == ["c"]
    assert plan("no_recovery", single("NONE")).expect["down"] == ["a"]
    assert "executors_lost" in plan("worker_kill", report()).checks
    assert "executors_lost" not in plan("all_but_standby", report()).checks, "no executor is on a surviving host"
    assert build_plan(WISH, report()).addresses == ADDRESSES


def test_a_plan_is_plain_data() -> None:
    decided = json.loads(json.dumps(plan("leader_power_cut", report(), key="k", run={"number": 1, "of": 2}).as_dict()))
    assert decided["steps"][0]["where"] == "lab" and decided["key"] == "k" and decided["run"]["of"] == 2


def test_planned_actions_omit_waits() -> None:
    assert describe_planned_actions(plan("leader_hang", report()).as_dict()) == ["SIGSTOP of the leading master (a)", "SIGCONT (a)"]
