"""Preflight's rules for the timeouts that detect a lost host."""

import pytest
from support.inventories import inventory, one

from ansible_collections.spark_ha.standalone.plugins.plugin_utils.preflight import rules

SILENCE = {"spark_daemons": "sparkd", "spark_silence_timeout_s": 5, "spark_worker_timeout_s": 15}
ON_THE_MASTER = {"zookeeper": ["a"], "spark_masters": ["a"], "spark_workers": ["a", "b"]}


@pytest.mark.parametrize(("tick_ms", "timeout_ms"), [(1000, 4), (1000, "1999"), (2500, 4000)])
def test_a_leader_timeout_below_two_ticks_is_rejected(tick_ms, timeout_ms):
    problem = one(
        rules.run_inventory_checks(inventory(everyone={"zookeeper_tick_time_ms": tick_ms, "zookeeper_leader_timeout_ms": timeout_ms}))
    )
    assert (problem.variable, problem.value, problem.warning) == ("zookeeper_leader_timeout_ms", str(timeout_ms), False)
    assert f"{2 * tick_ms} milliseconds or more" in problem.fix


@pytest.mark.parametrize("timeout_ms", [0, 2000, "4000"])
def test_other_leader_timeouts_are_accepted(timeout_ms):
    assert rules.run_inventory_checks(inventory(everyone={"zookeeper_leader_timeout_ms": timeout_ms})) == []


def test_a_silence_timeout_with_the_only_zookeeper_server_on_a_master_gets_a_warning():
    problem = one(rules.run_inventory_checks(inventory(groups=ON_THE_MASTER, everyone=SILENCE)))
    assert (problem.hosts, problem.variable, problem.warning) == (("a",), "spark_silence_timeout_s", True)


@pytest.mark.parametrize(
    ("groups", "variables"),
    [
        ({"zookeeper": ["b"]}, {}),
        ({"zookeeper": ["a", "b", "c"]}, {}),
        ({"spark_workers": ["a"]}, {}),
        ({}, {"spark_silence_timeout_s": 0}),
        ({}, {"spark_silence_timeout_s": 15}),
    ],
)
def test_other_layouts_get_no_warning(groups, variables):
    assert rules.run_inventory_checks(inventory(groups=ON_THE_MASTER | groups, everyone=SILENCE | variables)) == []


def test_restarts_without_a_silence_timeout_get_a_warning():
    restarts = SILENCE | {"spark_silence_restarts_drivers": True}
    assert rules.run_inventory_checks(inventory(everyone=restarts)) == []
    problem = one(rules.run_inventory_checks(inventory(everyone=restarts | {"spark_silence_timeout_s": 0})))
    assert (problem.variable, problem.warning) == ("spark_silence_restarts_drivers", True)
