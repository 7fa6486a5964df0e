"""The lock's decisions, as tables."""

from dataclasses import replace

import pytest

from ansible_collections.spark_ha.standalone.plugins.plugin_utils.lock import rules
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.lock.rules import Holder, HostState, Record, Relation

ANN = Holder("ann-token", "ann", "laptop", "site.yml", "id", 7, "1", expiry_s=90, since=86400)
BOB = replace(ANN, token="bob-token", user="bob")


def state(holder=None, uptime_s=1000, boot_id="first", now=86525, machine_id="m"):
    """Return the state of a host whose record was renewed 1000 s after its first boot."""
    return HostState(machine_id, boot_id, uptime_s, now, "v", holder and Record(holder, "first", 1000))


@pytest.mark.parametrize(
    ("host", "relation", "overridden", "expected"),
    [
        pytest.param(state(), Relation.UNRELATED, [], None, id="no record"),
        pytest.param(state(ANN, 1089), Relation.UNRELATED, [], ANN, id="not expired"),
        pytest.param(state(ANN, 1090), Relation.UNRELATED, [], None, id="expired"),
        pytest.param(state(ANN, now=10**9), Relation.UNRELATED, [], ANN, id="wall clock jumped forward"),
        pytest.param(state(ANN, 1090, now=0), Relation.UNRELATED, [], None, id="wall clock jumped back"),
        pytest.param(state(ANN, 89, "second"), Relation.UNRELATED, [], ANN, id="just rebooted"),
        pytest.param(state(ANN, 90, "second"), Relation.UNRELATED, [], None, id="not renewed after a reboot"),
        pytest.param(state(ANN), Relation.ENDED, [], None, id="process ended"),
        pytest.param(state(ANN), Relation.UNRELATED, [ANN.token], None, id="overridden"),
        pytest.param(state(BOB), Relation.UNRELATED, [ANN.token], BOB, id="another holder than the overridden one"),
    ],
)
def test_which_records_block_a_run(host, relation, overridden, expected):
    assert rules.find_blocking_holder(host, lambda _: relation, overridden) == expected


@pytest.mark.parametrize(
    ("states", "complete", "expected"),
    [
        pytest.param({"a": state(ANN), "b": state(ANN)}, True, None, id="held"),
        pytest.param({}, True, None, id="no host reachable"),
        pytest.param({"a": state(ANN), "b": state()}, True, None, id="one host reinstalled"),
        pytest.param({"a": state(ANN), "c": state(BOB)}, True, None, id="rival on a host that was never held"),
        pytest.param({"c": state()}, True, None, id="only a host that was never held"),
        pytest.param({"a": state()}, False, None, id="missing, responses pending"),
        pytest.param({"a": state(), "b": state()}, True, "removed from a, b", id="all removed"),
        pytest.param({"a": state(ANN), "b": state(BOB)}, False, "held by bob on laptop", id="taken"),
        pytest.param({"a": state(BOB, 5000)}, True, "held by bob", id="taken, and expired since"),
    ],
)
def test_when_the_lock_is_lost(states, complete, expected):
    reason = rules.describe_lock_loss(ANN.token, {"a", "b"}, states, complete)
    assert expected in reason if expected else reason is None


def test_the_order_does_not_depend_on_inventory_names():
    assert rules.hosts_in_locking_order({"a": state(machine_id="2"), "z": state(machine_id="1"), "b": state(machine_id="2")}) == [
        "z",
        "a",
        "b",
    ]


def test_the_rejection_names_the_holder_and_the_options():
    message = rules.lock_held_error(ANN, state(ANN, 1010), wait_s=0)
    assert "ann on laptop (site.yml, pid 7) since 1970-01-02 00:00:00 UTC (2 min 5 s ago)" in message
    assert all(part in message for part in ("expires in 80 s", "lock_wait_s", "lock_break=true"))
    assert "waited for lock_wait_s=30" in rules.lock_held_error(ANN, state(ANN), wait_s=30)
