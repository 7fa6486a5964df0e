"""spark_queues: its validation in preflight, and its way through the master's options into the scheduling policy."""

from typing import Any

import pytest
from support.inventories import LAB, inventory, one

from ansible_collections.spark_ha.standalone.plugins.module_utils.install.settings.java_text import format_java_options
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.install.settings.key_values import non_default_sparkd_options
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.install.settings.queues import queue_options
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.preflight import queues as preflight_queues
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.preflight import rules as preflight_rules
from sparkd.config.loader import ConfigError, build_master_settings, load_master_settings, read_daemon_config
from sparkd.core.values import Policy, Queue

QUEUES = {"etl": {"guarantee": 62.5, "maximum": "80%"}, "default": {"order": "FAIR", "preemptible": "yes"}, "ad-hoc": None, 2024: {}}


def problems(variables: dict[str, Any]) -> list[Any]:
    return list(preflight_queues.check_queues(inventory(LAB, variables)))


def policy_of(options: str) -> Policy:
    return load_master_settings(["--host", "127.0.0.1"], {"SPARK_DAEMON_JAVA_OPTS": options}).policy


def test_the_master_reads_the_queues_of_the_inventory() -> None:
    assert not problems({"spark_queues": QUEUES, "spark_daemons": "sparkd"})
    policy = policy_of(format_java_options(queue_options(QUEUES, 0, False, 5)))
    assert policy.queues == (Queue("2024"), Queue("ad-hoc"), Queue("default", 37.5, 100, "fair", True), Queue("etl", 62.5, 80))
    assert (policy.preemption_grace_s, policy.deadlock_prevention, policy.reservation_delay_s) == (0, False, 5)


def test_the_defaults_add_no_options_and_equal_those_of_the_master() -> None:
    policy = policy_of("")
    assert not queue_options({}, policy.preemption_grace_s, policy.deadlock_prevention, policy.reservation_delay_s) and not policy.queues


@pytest.mark.parametrize(
    ("queues", "path", "problem"),
    [
        ({"a": {"guarantee": 70}, "b": {"guarantee": 40}}, "a.guarantee", "add up to 110%"),
        ({"a": {"guarantee": 70, "maximum": 50}}, "a.guarantee", "exceeds the queue's maximum of 50%"),
        ({"a": {"maximum": -1}}, "a.maximum", "a percentage from 0 to 100"),
        ({"a": {"order": "lifo"}}, "a.order", "one of fifo, fair"),
        ({"a": {"preemptible": "maybe"}}, "a.preemptible", "true or false"),
        ({"a": {"share": 5}}, "a.share", "a queue has guarantee, maximum, order, preemptible"),
        ({"a": 50}, "a", "a mapping of settings"),
        ({"team.a": {}}, "team.a", "letters, digits"),
        ({False: {}}, "False", "in quotes"),
    ],
)
def test_an_invalid_queue_is_rejected(queues: dict[Any, Any], path: str, problem: str) -> None:
    found = one(problems({"spark_queues": queues, "spark_daemons": "sparkd"}))
    assert not found.warning and found.variable == f"spark_queues, {path}" and problem in found.problem


def test_queues_with_the_apache_daemons_cause_a_warning() -> None:
    found = one(problems({"spark_queues": {"a": {}}, "spark_daemons": "apache"}))
    assert found.warning and "no queues" in found.problem


@pytest.mark.parametrize("name", ["spark_preemption_grace_s", "spark_reservation_delay_s"])
def test_a_negative_time_is_rejected(name: str) -> None:
    assert one(preflight_rules.run_inventory_checks(inventory(LAB, {name: -1}))).variable == name


def test_a_master_does_not_start_with_a_misspelled_setting() -> None:
    with pytest.raises(ConfigError, match=r"spark\.sparkd\.queue\.a\.max = '5'.*guarantee, maximum, order, preemptible"):
        policy_of("-Dspark.sparkd.queue.a.max=5")


@pytest.mark.parametrize(
    ("guarantee", "maximum", "advice"), [(0.6, 1.0, ["60", "100"]), (0.5, 80, ["50"]), ("0.5%", "1%", []), (1, 50, []), (0, 100, [])]
)
def test_shares_that_look_like_fractions_cause_a_warning(guarantee: Any, maximum: Any, advice: list[str]) -> None:
    queues = {"a": {"guarantee": guarantee, "maximum": maximum}}
    found = problems({"spark_queues": queues, "spark_daemons": "sparkd"})
    assert [each.fix.split()[1] for each in found] == advice and all(each.warning for each in found)
    build_master_settings(
        config := read_daemon_config("master", ["--host", "127.0.0.1"], {"SPARK_MASTER_OPTS": format_java_options(queue_options(queues))})
    )
    assert sum("is read as" in note for note in config.notes) == len(advice)


def test_the_settings_for_users_reach_the_master() -> None:
    policy = policy_of(
        format_java_options(non_default_sparkd_options({"spark_max_queued_drivers_per_user": 9, "spark_users_take_turns": True}, "master"))
    )
    assert (policy.max_queued_per_user, policy.users_take_turns, policy.queues) == (9, True, (Queue("default", 100),))
    assert not non_default_sparkd_options({"spark_max_queued_drivers_per_user": 0, "spark_users_take_turns": False}, "master")
    found = one(preflight_rules.run_inventory_checks(inventory(LAB, {"spark_max_queued_drivers_per_user": -1, "spark_daemons": "sparkd"})))
    assert found.variable.startswith("spark_max_queued_drivers_per_user") and not found.warning
