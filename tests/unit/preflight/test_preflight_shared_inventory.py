"""Preflight in a large inventory that also contains other systems."""

import json
from typing import Any

import pytest
from support.inventories import LAB, inventory

from ansible_collections.spark_ha.standalone.plugins.module_utils import option_values
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.preflight import requirements
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.preflight import rules as preflight_rules


@pytest.mark.parametrize("group", ["databases", "workers", "masters", "zk"])
def test_hosts_of_other_groups_are_ignored(group: str) -> None:
    foreign = {"other": {"spark_master_port": "none", "zookeeper_external": "nonsense", "spark_daemons": "sparkd"}}
    assert preflight_rules.run_inventory_checks(inventory({**LAB, group: ["other"]}, hosts=foreign)) == []


@pytest.mark.parametrize(("group", "warning"), [("spark_worker", False), ("spark_slaves", False), ("zookeper", False), ("gateway", True)])
def test_a_misspelled_group_is_reported(group: str, warning: bool) -> None:
    (problem,) = preflight_rules.run_inventory_checks(inventory({**LAB, group: ["other"]}))
    assert (problem.variable, problem.warning) == (f"group {group}", warning)


def test_the_plan_lists_shared_requirements_once() -> None:
    def planned(workers: int) -> dict[str, Any]:
        groups = {**LAB, "spark_workers": [f"w{number:03}" for number in range(workers)]}
        return requirements.build_cluster_requirements(inventory(groups, everyone={"names_manage_etc_hosts": False}))

    small, large = planned(10), planned(100)
    assert large["profiles"] == small["profiles"]
    assert json.dumps(large).count("w099") == 2
    arguments = requirements.build_host_probe_arguments(requirements.host_requirements(large, "w007"))
    assert len(arguments["names"]) == 103
    assert arguments["ports"] == [8081]


@pytest.mark.parametrize(
    ("text", "entries"),
    [
        ('["a"]', ["a"]),
        ('["a,b", "c"]', ["a,b", "c"]),
        ("['a', 'b']", ["a", "b"]),
        ("[a,b]", ["a", "b"]),
        ("[/data/1, /data/2]", ["/data/1", "/data/2"]),
        ("[3.5.9]", ["3.5.9"]),
        ("[]", []),
        ("a, b", ["a", "b"]),
        ("[::1]:2181,[::2]:2181", ["[::1]:2181", "[::2]:2181"]),
        ('["a",', None),
    ],
)
def test_a_list_may_be_text(text: str, entries: list[str] | None) -> None:
    assert option_values.as_list(text) == entries
