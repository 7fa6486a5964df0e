from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st

from ansible_collections.spark_ha.standalone.plugins.module_utils.services.zookeeper_rules import (
    RuleError,
    assign_ids,
    evaluate_ensemble_health,
    parse_servers,
    plan_membership_change,
)

names = st.lists(st.sampled_from("abcdefghij"), unique=True, min_size=1, max_size=7)

some_ids = st.dictionaries(st.sampled_from("abcdefghij"), st.integers(1, 9))


def lines(*hosts: str) -> dict[int, str]:
    """Return the server list for the hosts. The id follows from the name, so host 'c' always has id 3."""
    return {ord(host) - ord("a") + 1: f"{host}:2888:3888" for host in hosts}


def seen(host: str, *, data: bool = True, running: bool = True, servers: dict[int, str] | None = None, **more: Any) -> dict[str, Any]:
    shown = {str(number): line for number, line in (servers or {}).items()}
    return {"id": ord(host) - ord("a") + 1, "has_data": data, "running": running, "servers": shown, **more}


# Server ids


def test_a_new_ensemble_gets_ids_in_inventory_order() -> None:
    assert assign_ids(["x", "y", "z"]) == {"x": 1, "y": 2, "z": 3}


def test_an_explicit_id_is_kept_free_for_its_host() -> None:
    assert assign_ids(["x", "y", "z"], explicit={"z": 1}) == {"x": 2, "y": 3, "z": 1}


def test_removing_a_host_changes_no_id_and_its_id_is_not_reused_in_the_same_run() -> None:
    assert assign_ids(["y", "z", "new"], persisted={"y": 2, "z": 3}, known={"x": 1, "y": 2, "z": 3}) == {"y": 2, "z": 3, "new": 4}


def test_a_host_with_a_new_disk_gets_its_id_from_the_other_members() -> None:
    assert assign_ids(["x", "y", "z"], persisted={"x": 1, "z": 3}, known={"x": 1, "y": 2, "z": 3})["y"] == 2


def test_a_changed_id_is_rejected_with_both_values_and_the_fix() -> None:
    with pytest.raises(RuleError, match=r"zookeeper_myid=7 of x differs from the id 1 .*Set zookeeper_myid: 1"):
        assign_ids(["x"], explicit={"x": 7}, persisted={"x": 1})


@pytest.mark.parametrize("number", [-1, 256, 1000])
def test_ids_out_of_range(number: int) -> None:
    with pytest.raises(RuleError, match="between 1 and 255"):
        assign_ids(["x"], explicit={"x": number})


def test_duplicate_ids_are_rejected_with_both_hosts() -> None:
    with pytest.raises(RuleError, match=r"x and z have the same server id 1 .*zookeeper_myid: 2 is free"):
        assign_ids(["x", "y", "z"], explicit={"x": 1, "z": 1})
    with pytest.raises(RuleError, match="x and y"):
        assign_ids(["x", "y"], explicit={"x": 2}, persisted={"y": 2})


def test_an_unreached_member_needs_a_known_id() -> None:
    assert assign_ids(["x", "y"], persisted={"x": 1}, known={"y": 5}, unseen=["y"]) == {"x": 1, "y": 5}
    with pytest.raises(RuleError, match="server id of y is unknown"):
        assign_ids(["x", "y"], persisted={"x": 1}, unseen=["y"])


@given(names, st.data())
def test_ids_are_never_given_twice_and_never_change(members: list[str], data: st.DataObject) -> None:
    first = assign_ids(members)
    for _ in range(3):
        assert sorted(set(first.values())) == sorted(first.values())
        # Remove and add hosts in any order. A remaining host has its id either on disk or only in the other members' server lists.
        left = data.draw(st.permutations(members).map(lambda order: order[: len(order) // 2 + 1]))
        others = data.draw(st.lists(st.sampled_from("klmnopq"), unique=True, max_size=3))
        now = data.draw(st.permutations([*left, *(host for host in others if host not in left)]))
        wiped = set(data.draw(st.lists(st.sampled_from(left), max_size=1)))
        kept = {host: number for host, number in first.items() if host in left and host not in wiped}
        second = assign_ids(now, persisted=kept, known=first)
        assert all(second[host] == first[host] for host in left)
        assert not {second[host] for host in now if host not in first} & set(first.values())
        members, first = now, second


@given(
    names,
    st.dictionaries(st.sampled_from("abcdefghij"), st.integers(1, 9)),
    st.dictionaries(st.sampled_from("abcdefghij"), st.integers(1, 9)),
)
def test_configured_and_stored_ids_are_honoured_or_rejected(
    members: list[str], explicit: dict[str, int], persisted: dict[str, int]
) -> None:
    try:
        ids = assign_ids(members, explicit, persisted)
    except RuleError:
        return
    assert list(ids) == members
    assert len(set(ids.values())) == len(ids)
    assert all(ids[host] == persisted[host] for host in members if host in persisted)
    assert all(ids[host] == explicit[host] for host in members if host in explicit)


# Start order


def test_a_new_ensemble_starts_all_at_once() -> None:
    result = plan_membership_change(lines("a", "b", "c"), {host: seen(host, data=False, running=False) for host in "abc"})
    assert (result["switch"], result["old"], result["first"], result["rest"]) == (False, [], ["a", "b", "c"], [])


def test_nothing_to_do() -> None:
    now = lines("a", "b", "c")
    result = plan_membership_change(now, {host: seen(host, servers=now) for host in "abc"})
    assert (result["switch"], result["old"], result["first"], result["rest"]) == (False, ["a", "b", "c"], [], [])


def test_growing_from_one_server_keeps_it_in_every_quorum() -> None:
    new = lines("a", "b", "c")
    members = {"a": seen("a", servers=lines("a"))} | {host: seen(host, data=False, running=False) for host in "bc"}
    result = plan_membership_change(new, members)
    assert (result["switch"], result["old"], result["first"], result["rest"]) == (True, ["a"], ["b"], ["c"])


def test_growing_from_three_to_five_switches_the_old_ones_first() -> None:
    members = {host: seen(host, servers=lines("a", "b", "c")) for host in "abc"} | {h: seen(h, data=False, running=False) for h in "de"}
    result = plan_membership_change(lines("a", "b", "c", "d", "e"), members)
    assert (result["switch"], result["old"], result["first"], result["rest"]) == (True, ["a", "b", "c"], [], ["d", "e"])


@given(st.integers(1, 5), st.integers(1, 5))
def test_no_quorum_can_form_without_all_that_hold_data_until_one_exists(size_old: int, size_new: int) -> None:
    old, new = list("abcde")[:size_old], list("abcde")[: max(size_old, size_new)]
    members = {h: seen(h, servers=lines(*old)) if h in old else seen(h, data=False, running=False) for h in new}
    result = plan_membership_change(lines(*new), members)
    assert sorted(result["old"] + result["first"] + result["rest"]) == sorted(new)
    if result["first"]:
        started = len(result["old"]) + len(result["first"])
        assert started == len(new) // 2 + 1, "exactly a majority, so each of them is needed"


def test_shrinking_is_rejected_while_former_members_still_run() -> None:
    members = {"a": seen("a", servers=lines("a", "b", "c"), strangers=["b", "c"])}
    with pytest.raises(RuleError, match=r"b and c is no longer in the group zookeeper but still runs .*systemctl disable --now zookeeper"):
        plan_membership_change(lines("a"), members)
    assert plan_membership_change(lines("a"), {"a": seen("a", servers=lines("a", "b", "c"))})["switch"]


def test_a_host_with_foreign_data_cannot_join() -> None:
    members = {"a": seen("a", servers=lines("a")), "b": seen("b", running=False, servers=lines("a", "b", "c"))}
    with pytest.raises(RuleError, match=r"b has ZooKeeper data but is not in the other members' server lists"):
        plan_membership_change(lines("a", "b", "c"), members | {"c": seen("c", data=False, running=False)})


def test_a_member_that_missed_a_membership_change_can_rejoin() -> None:
    now = lines("a", "b", "c", "d", "e")
    members = {host: seen(host, servers=now) for host in "abde"} | {"c": seen("c", servers=lines("a", "b", "c"))}
    assert plan_membership_change(now, members)["old"] == ["a", "b", "d", "e", "c"]


def test_empty_members_cannot_form_a_majority_while_a_member_with_data_is_unreachable() -> None:
    now = lines("a", "b", "c")
    members = {"a": seen("a", running=False, servers=now), "b": seen("b", data=False, running=False)}
    with pytest.raises(RuleError, match=r"c:2888:3888 is unreachable"):
        plan_membership_change(now, members)


def test_a_dead_member_does_not_stop_a_run_without_changes() -> None:
    now = lines("a", "b", "c")
    assert not plan_membership_change(now, {host: seen(host, servers=now) for host in "ab"})["switch"]


def test_a_data_directory_change_that_abandons_data_is_rejected() -> None:
    with pytest.raises(RuleError, match=r"zookeeper_data_dir of a has changed, but its data is still in /old"):
        plan_membership_change(lines("a"), {"a": seen("a", data=False, old_data_dir="/old")})


def test_a_move_of_the_transaction_logs_needs_no_joint_restart() -> None:
    assert not plan_membership_change(lines("a"), {"a": seen("a", servers=lines("a"), former_log_dirs=["/old"])})["switch"]


def test_transaction_logs_are_not_mixed_with_other_logs() -> None:
    with pytest.raises(RuleError, match=r"zookeeper_data_log_dir of a has changed, but /new already contains .* are in /old"):
        plan_membership_change(lines("a"), {"a": seen("a", servers=lines("a"), former_log_dirs=["/old"], occupied_log_dir="/new")})


def test_an_ensemble_that_moves_to_other_addresses_switches_together() -> None:
    now = lines("a", "b", "c")
    members = {host: seen(host, servers=now, moved="it listens on 10.0.0.1") for host in "abc"}
    result = plan_membership_change(now, members)
    assert (result["switch"], result["old"], result["first"], result["rest"]) == (True, ["a", "b", "c"], [], [])


def test_server_lines() -> None:
    text = "tickTime=1\nserver.1=a:2888:3888\n server.12 = b.example:1:2:observer;0.0.0.0:2181\n#server.3=c:1:2\n"
    assert parse_servers(text) == {1: "a:2888:3888", 12: "b.example:1:2"}


# Health


def leader(synced: int) -> dict[str, Any]:
    return {"state": "leader", "synced_followers": synced}


FOLLOWER = {"state": "follower"}
DOWN = {"state": "down", "why": "refused"}


@pytest.mark.parametrize(
    ("states", "quorum", "healthy", "why"),
    [
        ({"a": leader(2), "b": FOLLOWER, "c": FOLLOWER}, True, True, "a leads, b and c in sync"),
        ({"a": leader(1), "b": FOLLOWER, "c": DOWN}, True, False, "a leads, but 1 of 3 members are not serving: c is down (refused)"),
        ({"a": leader(1), "b": FOLLOWER, "c": FOLLOWER}, True, False, "only 1 of 2 followers are in sync"),
        ({"a": DOWN, "b": DOWN, "c": DOWN}, False, False, "none of the 3 members is the leader"),
        ({"a": leader(0), "b": DOWN, "c": DOWN}, False, False, "2 are needed"),
        ({"a": {"state": "standalone"}}, True, True, "a is the only server"),
        ({"a": {"state": "standalone"}, "b": FOLLOWER, "c": FOLLOWER}, False, False, "a runs standalone"),
        ({"a": leader(1), "b": leader(1), "c": FOLLOWER}, False, False, "a and b are all leaders"),
        ({}, False, False, "no members"),
    ],
)
def test_verdict(states: dict[str, dict[str, Any]], quorum: bool, healthy: bool, why: str) -> None:
    verdict = evaluate_ensemble_health(states)
    assert (verdict["quorum"], verdict["healthy"]) == (quorum, healthy)
    assert why in verdict["why"]


def test_a_member_without_a_state_is_lost() -> None:
    verdict = evaluate_ensemble_health({"a": leader(1), "b": FOLLOWER}, ["a", "b", "c"])
    assert (verdict["quorum"], verdict["lost"], verdict["leader"], verdict["followers"]) == (True, ["c"], "a", ["b"])
    assert "c is down (it was not reached)" in verdict["why"]


@given(st.dictionaries(st.sampled_from("abcde"), st.sampled_from(["leader", "follower", "standalone", "down", "observer"]), min_size=1))
def test_healthy_implies_quorum_and_one_leader(modes: dict[str, str]) -> None:
    verdict = evaluate_ensemble_health({host: {"state": mode, "synced_followers": len(modes)} for host, mode in modes.items()})
    assert verdict["quorum"] or not verdict["healthy"]
    assert bool(verdict["leader"]) or not verdict["quorum"]
    assert verdict["why"]
