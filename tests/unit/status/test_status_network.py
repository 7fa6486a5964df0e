"""Status evaluates name resolution, listening addresses, verification results and Python versions."""

import socket
import threading
from typing import Any

import pytest

from ansible_collections.spark_ha.standalone.plugins.filter.status_peers import peer_endpoints_to_probe
from ansible_collections.spark_ha.standalone.plugins.module_utils.services.daemon_process import listening_addresses_by_port
from ansible_collections.spark_ha.standalone.plugins.module_utils.services.unit_rules import (
    describe_loopback_only_binding,
    parse_quorum_ports,
)
from ansible_collections.spark_ha.standalone.plugins.module_utils.sparkd.shared import tcp_probe
from ansible_collections.spark_ha.standalone.plugins.module_utils.status import network_probe
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.status.rules import Cluster, Host, evaluate_health
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.status.text import render_report

CLUSTER = Cluster("lab", "sparkd", "4.3.0", "ZOOKEEPER", "spark://a:7077")
ALL = frozenset({"zookeeper", "spark_masters", "spark_workers"})
IPS = {"a": "10.0.0.1", "b": "10.0.0.2", "c": "10.0.0.3"}
CODES = ("name_resolution", "loopback_listener", "verification_failed", "unit_disabled")


def host(name: str, names: Any = None, bound: Any = None, connects: bool = False, groups: frozenset[str] = ALL, **more: Any) -> Host:
    resolved = {peer: [ip] for peer, ip in IPS.items()} | (names or {})
    network = {
        "addresses": ["127.0.0.1", "172.17.0.1", IPS[name], IPS[name].replace("10.0.", "10.1.")],
        "listeners": {"7077": [IPS[name]], "3888": [IPS[name]], "4000": [IPS[name]], "2181": ["::"]} | (bound or {}),
        "names": {peer: None if found is None else {"addresses": found, "connects": connects} for peer, found in resolved.items()},
    }
    ports = {"master": 7077, "zookeeper_client": 2181, "zookeeper_election": 3888} if groups == ALL else {}
    worker = {"id": f"worker-20260101-{name}-4000"} if "spark_workers" in groups else None
    return Host(name, groups, {"address": name, "network": network, "ports": ports, "worker": worker, **more})


def found(*hosts: Host) -> list[tuple[str, str, str]]:
    return [(item["code"], item["host"], item["message"]) for item in evaluate_health(CLUSTER, hosts)["problems"] if item["code"] in CODES]


LOOPBACK = {"names": {"a": ["127.0.1.1"]}, "bound": {"3888": ["127.0.1.1"], "4000": ["::ffff:127.0.1.1"]}}


def test_a_host_whose_hosts_file_was_replaced_is_reported() -> None:
    names, ports = found(host("a", **LOOPBACK), host("b"), host("c"))
    assert names == ("name_resolution", "a", "on a, a resolves to the loopback address 127.0.1.1")
    assert ports[:2] == ("loopback_listener", "a")
    assert "election port (127.0.1.1:3888)" in ports[2] and "the worker" in ports[2] and "the master" not in ports[2]


def test_loopback_is_reported_if_the_other_hosts_are_unreachable_or_excluded() -> None:
    assert len(found(host("a", **LOOPBACK), Host("b", ALL, None, asked=False))) == 2


def test_loopback_is_accepted_if_no_other_host_needs_the_port() -> None:
    assert not found(host("a", **LOOPBACK))
    assert not found(host("a", bound={"2181": ["127.0.0.1"], "3888": ["::1"]}), host("b", groups=frozenset({"spark_workers"})))


@pytest.mark.parametrize(
    ("names", "text"),
    [
        ({"b": []}, "b does not resolve"),
        ({"b": ["127.0.0.1"]}, "loopback"),
        ({"b": ["10.0.0.3"]}, "which is an address of c"),
        ({"b": ["10.9.9.9", "10.0.0.2"]}, "does not lead to b"),
        ({"a": ["10.9.9.9"]}, "but the address of a is"),
    ],
)
def test_wrong_names_are_reported(names: dict[str, list[str]], text: str) -> None:
    [(code, where, message)] = found(host("a", names), host("b"), host("c"))
    assert (code, where) == ("name_resolution", "a") and text in message


@pytest.mark.parametrize(
    "hosts",
    [
        pytest.param([host("a", {"b": ["10.1.0.2", "10.0.0.2"]}), host("b")], id="several addresses"),
        pytest.param([host("a", {"b": ["203.0.113.2"]}, connects=True), host("b")], id="NAT with split DNS"),
        pytest.param(
            [host("a", {"b": ["203.0.113.2"]}), host("b", {"b": ["203.0.113.2"]}, {port: ["::"] for port in ("7077", "3888", "4000")})],
            id="NAT with wildcard listeners",
        ),
        pytest.param([host("a", {"b": ["fd00::2"]}, {"7077": ["::1", "fd00::1"]}), host("b")], id="IPv6"),
        pytest.param([host("a", {"b": []}), Host("b", frozenset({"spark_workers"}), None)], id="unreachable worker"),
        pytest.param([host("a", {"b": None}), host("b")], id="slow DNS"),
    ],
)
def test_working_networks_raise_no_alarm(hosts: list[Host]) -> None:
    assert not found(*hosts)


def test_the_number_of_lookups_is_linear() -> None:
    workers = [f"w{number}" for number in range(50)]
    groups = {"spark_masters": ["m1", "m2"], "zookeeper": ["z"], "spark_workers": workers}
    hostvars: dict[str, Any] = {name: {} for names in groups.values() for name in names} | {"m2": {"cluster_address": "other"}}
    assert peer_endpoints_to_probe(["spark_workers"], groups, hostvars, True) == "m1:8080,other:8080"
    assert peer_endpoints_to_probe(["zookeeper"], groups, hostvars, True) == "z:2181"
    assert len(peer_endpoints_to_probe(["spark_masters"], groups, hostvars, False).split(",")) == 52


def test_different_pythons_are_only_a_warning() -> None:
    same, mixed = (evaluate_health(CLUSTER, [host("a", python="3.11"), host("b", python=other)]) for other in ("3.11", "3.13"))
    assert not same["warnings"] and mixed["problems"] == same["problems"]
    assert "Warning: the hosts have different Python versions (3.11 on a; 3.13 on b)" in render_report(mixed)


def test_extra_pythons_are_listed_with_their_patch_versions():
    installed = {"a": "3.12.4", "b": "3.12.9", "c": ""}
    text = render_report(evaluate_health(CLUSTER, [host(name, extra_pythons={"3.12": version}) for name, version in installed.items()]))
    assert "Note: Python 3.12.4 of python_extra_versions is installed on a\nNote: Python 3.12.9 " in text
    assert "Warning: Python 3.12 of python_extra_versions is missing or does not run on c." in text


def test_different_and_replaced_javas_are_only_warnings():
    before = evaluate_health(CLUSTER, [host("a", java="21"), host("b", java="21")])
    after = evaluate_health(
        CLUSTER, [host("a", java="21", replaced_java=["zookeeper.service", "spark-connect.service"]), host("b", java="25")]
    )
    assert not before["warnings"] and after["problems"] == before["problems"]
    connect, versions, zookeeper = after["warnings"]
    assert "different Java versions (21 on a; 25 on b)" in versions
    assert zookeeper.startswith("zookeeper.service on a ") and "site.yml" in zookeeper
    assert connect.startswith("spark-connect.service on a ") and "ends all Connect sessions" in connect


def test_a_failed_verification_is_a_problem() -> None:
    assert [item[:2] for item in found(host("a", verification=["No Java."]), host("b"))] == [("verification_failed", "a")]


def test_a_running_service_that_is_disabled_is_a_problem() -> None:
    def units(enabled: str) -> dict[str, Any]:
        return {"zookeeper.service": {"load": "loaded", "active": "active", "sub": "running", "enabled": enabled}}

    assert [item[:2] for item in found(host("a", units=units("enabled")), host("b", units=units("disabled")))] == [("unit_disabled", "b")]


def test_listeners_are_read_from_the_kernel() -> None:
    with socket.create_server(("127.0.0.1", 0)) as server:
        assert "127.0.0.1" in listening_addresses_by_port()[server.getsockname()[1]]


def test_a_hanging_lookup_does_not_block_the_probe() -> None:
    release = threading.Event()
    assert tcp_probe.look_up_in_parallel(lambda _name: release.wait(), ["a"], 0.01) == {"a": None}
    release.set()


def test_names_with_changed_lines_are_also_resolved(monkeypatch: pytest.MonkeyPatch) -> None:
    files = {
        network_probe.SAVED: '{"lines": ["10.0.0.1 a", "10.0.0.2 b", "10.0.0.3 c", "10.0.0.4 d"]}',
        "/etc/hosts": "10.9.9.9 b\n10.0.0.1 a\n10.0.0.2 b\n10.0.0.3 c\n",
    }
    monkeypatch.setattr(network_probe, "_read_text_or_empty", lambda path: files.get(path, ""))
    monkeypatch.setattr(network_probe, "resolve_name_and_probe_port", lambda *_: {})
    assert set(network_probe.probe_names_and_listeners("a", ["m:8080"], 30)["names"]) == {"a", "b", "d", "m"}


def test_a_daemon_on_loopback_is_restarted_once_its_name_is_repaired() -> None:
    assert (
        describe_loopback_only_binding("a", {"10.0.0.1"}, {"127.0.1.1", "::"}) == "it listens on 127.0.1.1, but a now resolves to 10.0.0.1"
    )
    assert not describe_loopback_only_binding("a", {"127.0.1.1"}, {"127.0.1.1"})
    assert not describe_loopback_only_binding("a", {"10.0.0.1"}, {"127.0.0.1", "10.0.0.1"})
    assert parse_quorum_ports("server.1=aa:1:2\nserver.2=a:2888:3888\n", "a") == [2888, 3888]
