"""The order of service operations, and the rules that protect the quorum and the last master."""

from dataclasses import replace
from typing import Any

import pytest

from ansible_collections.spark_ha.standalone.plugins.action.service_plan import zookeeper_endpoints
from ansible_collections.spark_ha.standalone.plugins.module_utils.services import safety
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.services import plan, probes
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.services.plan import Member, PlanError, Request, Step

FLAGS: dict[str, dict[str, Any]] = {
    "stale": {"stale": True},
    "leader": {"leader": True, "status": "ALIVE"},
    "stopped": {"running": False, "healthy": False, "responding": False, "status": "", "recovery_mode": "", "daemons": ""},
    "hung": {"healthy": False, "responding": False, "status": ""},
    "electing": {"healthy": False, "status": ""},
    "disabled": {"enabled": False},
    "former": {"wanted": False, "former": True},
    "other": {"wanted": False},
    "NONE": {"recovery_mode": "NONE"},
    "FILESYSTEM": {"recovery_mode": "FILESYSTEM"},
    "apache": {"daemons": "apache"},
    "drivers": {"drivers": {"driver-1": "RUNNING"}},
}


def members(text: str) -> list[Member]:
    """Parse "a:stale,leader b" into members, which are healthy standbys unless a flag changes that."""
    found = []
    for word in text.split():
        host, _, flags = word.partition(":")
        member = Member(host, status="STANDBY", daemons="sparkd", recovery_mode="ZOOKEEPER")
        for flag in filter(None, flags.split(",")):
            member = replace(member, **FLAGS[flag])
        found.append(member)
    return found


def steps(service: str, operation: str, hosts: str, **request: Any) -> list[Step]:
    found = members(hosts)
    return plan.plan_steps(Request(service, operation, **{"size": sum(member.wanted for member in found), **request}), found)


def summary(planned: list[Step]) -> str:
    """Return "verb hosts" for each step. "?" marks a safety check, and "~" a step that needs no quorum or leader."""
    return "; ".join(
        f"{step.title.split()[0].lower()}{'?' * step.checked}{'~' * (step.wait == 'responding')} {','.join(step.hosts)}" for step in planned
    )


@pytest.mark.parametrize("service", plan.ELECTED)
@pytest.mark.parametrize(
    ("operation", "hosts", "request_fields", "expected"),
    [
        ("converge", "a:leader b c", {}, ""),
        ("converge", "a:leader,stale b:stale c:stale", {}, "restart? b; restart? c; restart? a"),
        ("converge", "a:leader b:stale c", {}, "restart? b"),
        ("converge", "a:leader b:disabled c", {}, "start~ b; wait b"),
        ("restart", "a:leader b c:stopped", {}, "start~ c; wait c; restart? b; restart? a"),
        ("restart", "a:leader b c:hung", {}, "restart?~ c; wait c; restart? b; restart? a"),
        # Without a quorum, no step waits for health until every member is up.
        ("restart", "a:electing b:hung c:stopped", {}, "start~ c; restart?~ b; restart?~ a; wait a,b,c"),
        ("converge", "a:electing b:stopped c:stopped", {}, "start~ b,c; wait b,c"),
        # An unchanged run leaves an unhealthy member alone, but a change repairs it before a healthy member restarts.
        ("converge", "a:leader b c:hung", {}, ""),
        ("converge", "a:leader b:stale c:hung", {}, "restart?~ c; wait c; restart? b"),
        ("converge", "a:leader b:stale c:electing", {}, "wait c; restart? b"),
        ("restart", "a:leader", {}, "restart a"),
        ("restart", "a:leader", {"size": 3}, "restart? a"),  # --limit does not make a setup single-member
        ("restart", "a:leader b x:former y:other", {}, "restart? b; restart? a"),
        ("stop", "a:leader b c:stopped", {}, "stop b,c; stop a"),
        ("stop", "a:leader", {"size": 3, "reboot": True}, "stop? a"),
        ("stop", "a:leader", {"reboot": True}, "stop a"),
        ("start", "a:leader b:stopped c:stopped,other", {}, "start b"),
        ("start", "a", {"reboot": True}, "wait a"),
        ("check", "a", {"size": 3}, "check? a"),
        ("check", "a", {}, ""),
        ("remove", "a x:former y:former", {}, "remove x; remove y"),
    ],
)
def test_order_for_elected_services(service: str, operation: str, hosts: str, request_fields: dict[str, Any], expected: str) -> None:
    assert summary(steps(service, operation, hosts, **request_fields)) == expected


@pytest.mark.parametrize(
    ("hosts", "order", "stop_first", "expected"),
    [
        ("a:stopped b:stopped c:stopped", ["", "abc", ""], "", "start~ a,b,c; wait a,b,c"),
        ("a:leader,stale b:stopped c:stopped", ["a", "b", "c"], "a", "stop a; start~ a; start~ b; wait a,b; start c"),
        ("a:leader b c:stopped", ["ab", "", "c"], "", "wait a,b; start c"),
        ("a:leader,stale x:former", ["a", "", ""], "a", "stop a; start~ a; wait a"),
    ],
)
def test_empty_servers_never_form_a_quorum_without_the_data(hosts: str, order: list[str], stop_first: str, expected: str) -> None:
    assert summary(steps("zookeeper", "converge", hosts, start_order=order, stop_first=list(stop_first), keep_former=True)) == expected


@pytest.mark.parametrize(
    ("hosts", "mode", "expected"),
    [
        ("a:leader,stale,NONE b:stopped", "ZOOKEEPER", "restart~ a; start~ b; wait a,b"),
        ("a:leader,stale", "FILESYSTEM", "restart~ a; wait a"),
        ("x:leader,former,FILESYSTEM b:stopped", "FILESYSTEM", "remove x; start~ b; wait b"),
        ("x:leader,former,NONE b:stopped", "NONE", "remove x; start~ b; wait b"),
        ("x:leader,former,FILESYSTEM b:stopped", "ZOOKEEPER", "remove x; start~ b; wait b"),
        ("x:leader,former b:stopped", "FILESYSTEM", "remove x; start~ b; wait b"),
        ("x:leader,former a:stale", "FILESYSTEM", "remove x; restart~ a; wait a"),
        ("x:stopped,former b:stopped", "FILESYSTEM", "remove x; start~ b; wait b"),
        ("x:leader,former b:stopped", "ZOOKEEPER", "start~ b; wait b; remove? x"),
        ("x:stopped,former b:stopped", "ZOOKEEPER", "start~ b; wait b; remove? x"),
        ("a:leader,stale,FILESYSTEM b:stale,FILESYSTEM", "FILESYSTEM", "restart? b; restart? a"),
    ],
)
def test_a_master_outside_the_election_stops_before_another_starts(hosts: str, mode: str, expected: str) -> None:
    planned = steps("master", "converge", hosts, recovery_mode=mode)
    assert summary(planned) == expected
    assert all(step.fatal for step in planned)


@pytest.mark.parametrize(
    ("operation", "hosts", "request_fields", "expected"),
    [
        ("converge", "a b c", {}, ""),
        ("converge", "a:stale b:stale c", {}, "restart a; restart b"),
        ("restart", "a b c:hung d:stopped e", {"batch_size": "2"}, "start d; restart c,a; restart b,e"),
        ("restart", "a b c", {"batch_size": "10%", "size": 20}, "restart a,b; restart c"),
        ("converge", "a:stopped x:former y:former", {}, "start a; remove x,y"),
        ("converge", "a x:former", {"keep_former": True}, ""),
        ("stop", "a:apache b x:former,apache", {"only_daemons": "apache"}, "stop a,x"),
        ("stop", "a x:former", {}, "stop a"),
        ("stop", "a x:former", {"with_former": True}, "stop a,x"),
        ("check", "a:apache b", {}, "check? a"),
    ],
)
def test_order_for_workers(operation: str, hosts: str, request_fields: dict[str, Any], expected: str) -> None:
    assert summary(steps("worker", operation, hosts, **request_fields)) == expected


def test_a_failed_batch_ends_the_run_but_a_plain_worker_that_was_already_down_does_not() -> None:
    assert [step.fatal for step in steps("worker", "restart", "a:stopped b")] == [False, True]
    assert [step.fatal for step in steps("worker", "restart", "a:stopped b", control_hosts=["a"])] == [True, True]
    both = steps("worker", "converge", "a:stopped b:stopped", control_hosts=["a"])
    assert [(step.hosts, step.fatal) for step in both] == [(("a",), True), (("b",), False)]


@pytest.mark.parametrize(("value", "total", "size"), [("10%", 200, 20), ("10%", 19, 1), ("10%", 0, 1), ("2.5%", 200, 5), (7, 3, 7)])
def test_batch_size(value: object, total: int, size: int) -> None:
    assert plan.parse_batch_size(value, total) == size


@pytest.mark.parametrize("value", [0, "-1", "0%", "101%", "many", "", 1.5, True])
def test_an_invalid_batch_size_is_rejected(value: object) -> None:
    with pytest.raises(PlanError, match="service_batch_size is"):
        plan.parse_batch_size(value, 10)


@pytest.mark.parametrize("service", plan.SERVICES)
def test_a_lost_master_or_zookeeper_host_blocks_everything_except_start_and_stop(service: str) -> None:
    lost: dict[str, Any] = {"control_hosts": ["m", "z"], "lost_hosts": {"z", "w"}}
    for operation, more in (("converge", {}), ("restart", {}), ("remove", {}), ("stop", {"strict": True}), ("stop", {"reboot": True})):
        with pytest.raises(PlanError, match=r"unreachable: z\. .*--limit '!z'"):
            steps(service, operation, "a:stale", **lost, **more)
    assert steps(service, "stop", "a", **lost)
    assert steps(service, "start", "a:stopped", **lost)
    assert steps(service, "restart", "a", control_hosts=["m"], lost_hosts={"w"})


def test_a_handover_needs_a_leader_and_a_standby() -> None:
    assert summary(steps("master", "handover", "a b:leader")) == "restart? b"
    with pytest.raises(PlanError, match="a is down, b is ALIVE"):
        steps("master", "handover", "a:stopped b:leader")


@pytest.mark.parametrize(
    ("hosts", "fields", "rejected"),
    [
        ("a:leader,apache,drivers,stale b:stale", {"daemons": "apache"}, ["a"]),
        ("a:leader,apache,drivers b:stale", {"daemons": "apache"}, []),
        ("a:leader,apache,drivers,stale", {"daemons": "apache", "accept_driver_loss": True}, []),
        ("a:leader,drivers,stale", {}, []),
        ("x:leader,apache,drivers,former b", {"daemons": "apache"}, ["x"]),
    ],
)
def test_driver_loss_is_found_before_the_first_step(hosts: str, fields: dict[str, Any], rejected: list[str]) -> None:
    request, found = Request("master", "converge", **fields), members(hosts)
    assert [member.host for member, _ in plan.driver_loss_errors(request, found, plan.plan_steps(request, found))] == rejected


def test_unhealthy_hosts_reboot_first_and_the_leading_master_last() -> None:
    hosts = {"a": "a a:leader", "b": "b:leader b", "c": "c c:other,stopped", "d": "d:stopped d"}
    assert plan.reboot_order({host: members(text) for host, text in hosts.items()}) == ["d", "c", "b", "a"]


@pytest.mark.parametrize(
    ("peers", "expected"),
    [
        ([], ""),
        (["leader", "follower"], ""),
        (["follower", "follower"], ""),
        (["leader", "refused"], "Repair 1 (refused)"),
        (["leader", "standalone"], "Repair 1 (standalone)"),
        (["leader", "follower", "follower", "refused"], ""),
        (["leader", "follower", "timeout", "refused"], "Repair 2 (timeout), 3 (refused)"),
        (["leader"], "Add a third host"),
    ],
)
def test_a_zookeeper_server_stops_only_if_a_majority_remains(peers: list[str], expected: str) -> None:
    reason = safety.describe_quorum_loss_risk("h", {str(number): state for number, state in enumerate(peers)})
    assert (expected in reason and "service_accept_outage=true" in reason) if expected else reason == ""


@pytest.mark.parametrize(
    ("status", "peers", "quorum", "expected"),
    [
        ("ALIVE", [], False, ""),
        ("STANDBY", ["ALIVE"], True, ""),
        ("ALIVE", ["refused", "STANDBY"], True, ""),
        ("STANDBY", ["STANDBY"], False, ""),
        ("ALIVE", ["refused"], True, "Repair 0 (refused)"),
        ("STANDBY", ["refused"], True, "Repair 0 (refused)"),
        ("STANDBY", ["RECOVERING"], True, "Repair 0 (RECOVERING)"),
        ("ALIVE", ["STANDBY"], False, "Repair the ensemble"),
    ],
)
def test_a_master_stops_only_if_another_can_lead(status: str, peers: list[str], quorum: bool, expected: str) -> None:
    reason = safety.describe_master_outage_risk("h", status, {str(number): state for number, state in enumerate(peers)}, quorum)
    assert (expected in reason and "service_accept_outage=true" in reason) if expected else reason == ""


def test_an_apache_worker_stops_only_if_its_losses_are_accepted() -> None:
    assert safety.describe_work_lost_by_stop("h", 0, [], False, False) == safety.describe_work_lost_by_stop("h", 2, ["d"], True, True) == ""
    assert "2 executor(s) and 1 driver(s) (d)" in safety.describe_work_lost_by_stop("h", 2, ["d"], False, False)
    assert safety.describe_work_lost_by_stop("h", 2, ["d"], True, False).endswith("add -e accept_driver_loss=true.")


@pytest.mark.parametrize(
    ("client_address", "running", "expected"),
    [
        (None, "", ["z:2181"]),
        ("0.0.0.0", "127.0.0.1:2181", ["z:2181"]),  # noqa: S104 - nothing is bound here
        ("10.0.0.5", "", ["10.0.0.5:2181", "z:2181"]),
        ("fd00::5", "", ["[fd00::5]:2181", "z:2181"]),
        ("", "127.0.0.1:2000", ["z:2000", "z:2181"]),
    ],
)
def test_a_peer_is_queried_where_it_listens_now_and_where_it_will(client_address: str | None, running: str, expected: list[str]) -> None:
    assert zookeeper_endpoints({"h": {"zookeeper_client_address": client_address}}, "h", "z:2181", running) == expected


def test_hosts_that_left_a_group_or_run_other_daemons_join_temporary_groups() -> None:
    def units(*installed: str, daemons: str = "sparkd") -> dict[str, Any]:
        return {unit: {"managed": unit in installed, "daemons": daemons if unit in installed else ""} for unit in probes.GROUPS}

    groups = {"spark_masters": ["m"], "spark_workers": ["w"]}
    survey = {"m": units(probes.MASTER, probes.WORKER), "w": units(probes.WORKER)}
    assert probes.temporary_ansible_groups_by_host(survey, groups, "sparkd") == {"m": ["former_spark_workers"]}
    survey["w"] = units(probes.WORKER, daemons="apache")
    assert probes.temporary_ansible_groups_by_host(survey, groups, "sparkd") == {
        "m": ["former_spark_workers", "switching_daemons"],
        "w": ["switching_daemons"],
    }
    assert probes.detect_implementation_switch(survey, "sparkd") == {"needed": True, "guarded": False, "other": "apache"}


@pytest.mark.parametrize(
    ("changed", "local", "ready"),
    [
        ({}, True, True),
        ({"latches": [{}]}, False, False),
        ({"latches": [{}, {"connected": False}]}, False, False),
        ({"latches": [{}, {"connected": False}, {}]}, True, False),
        ({"place": None}, True, False),
        ({"place": None}, False, True),
        ({"verdict": "dead"}, True, False),  # The latch belongs to the previous process.
        ({"place": None, "record": None}, True, True),  # Fencing is off.
        ({"place": None, "masters": 2}, True, True),  # The record is outdated, but every master has a latch.
        ({"latches": [], "mode": "FILESYSTEM"}, True, True),
    ],
)
def test_an_apache_standby_needs_a_latch(changed: dict, local: bool, ready: bool) -> None:
    election = {"mode": "ZOOKEEPER", "masters": 3, "latches": [{}, {}], "record": {"pid": 9}, "verdict": "process alive", "place": 2}
    assert (safety.standby_election_problem(election | {"problem": ""} | changed, local) == "") == ready
