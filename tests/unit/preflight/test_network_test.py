"""The plan, the probes and the report of the network test."""

import re
import socket
import subprocess
from collections.abc import Callable
from dataclasses import replace
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest
from support.inventories import inventory
from support.polling import until
from support.preflight_samples import complete

from ansible_collections.spark_ha.standalone.plugins.action import network_test
from ansible_collections.spark_ha.standalone.plugins.module_utils.preflight.probes import network_probe
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.preflight import network, network_ports, network_report
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.preflight.network import Link, Node
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.preflight.schema.results import InventoryResult, VerdictResult
from sparkd.localcluster.spec import free_ports

DRIVERS = "20000-20999"


def cluster(workers: int = 3, **common: Any) -> dict[str, Node]:
    nodes = [Node("m", "10.0.0.9", ["control", "masters", "spark"], {"7077": "spark"}, client_ports=[6066, 8080], **common)]
    nodes += [Node(f"w{n}", f"10.0.{n}.1", ["workers", "spark"], {"8081": "masters", DRIVERS: "spark"}, **common) for n in range(workers)]
    return {node.name: node for node in nodes}


def verdict(nodes: dict[str, Node], blocks: Callable[[Link], bool], error: str = "timed out", **measured: Any) -> Any:
    results = {name: {"errors": {}, "closed": [], "stopped": True, "firewall": "", **measured} for name in nodes}
    for link in filter(blocks, (link for _, links in network.plan_network_tests(nodes).values() for link in links)):
        results[link.source]["errors"][f"{nodes[link.destination].ip}:{network.representative_port(link.ports)}"] = error
    return network_report.evaluate_network_test(nodes, results)


def test_the_connections_grow_linearly() -> None:
    assert len({link for _, links in network.plan_network_tests(cluster(200)).values() for link in links}) == 200 * 5


def test_only_changed_hosts_are_tested_again() -> None:
    records = verdict(cluster(), lambda _: False).records
    nodes = {name: replace(node, record=records[name]) for name, node in reversed(cluster().items())}
    assert not network.plan_network_tests(nodes)
    assert list(network.plan_network_tests(cluster(4) | nodes)) == ["w3"]
    assert len(network.plan_network_tests(nodes | {"m": replace(nodes["m"], ports={"7177": "spark"})})) == 4
    assert list(network.plan_network_tests(nodes | {"clone": replace(nodes["w0"], name="clone")})) == ["clone"]
    assert network.is_record_of_another_host("clone", records["w0"]) and not network.is_record_of_another_host("w0", records["w0"])


def test_an_incomplete_test_is_not_recorded() -> None:
    nodes = cluster(new=True)
    assert not verdict(nodes | {"m": replace(nodes["m"], present=False)}, lambda _: False).records
    error, warnings, records = verdict(nodes, lambda _: True, stopped=False)
    assert (error, len(warnings), records) == ("", 1, {})


@pytest.mark.parametrize("new", [True, False])
def test_blocked_application_ports_fail_only_new_hosts(new: bool) -> None:
    error, warnings, records = verdict(cluster(2, new=new), lambda link: link.ports == DRIVERS)
    assert (bool(error), bool(warnings), list(records)) == (new, not new, [])
    assert "ports all  source 10.0.0.1/32,10.0.0.9/32,10.0.1.1/32\n" in (error or warnings[0])


@pytest.mark.parametrize(
    ("firewall", "command"),
    [
        ("ufw", "10.0.3.1; do ufw prepend allow proto tcp from $ip; done"),
        ("firewalld work", '--zone=work $mode --add-rich-rule="rule family=ipv4 source address=$ip protocol value=tcp accept"'),
    ],
)
def test_the_rules_for_a_new_worker_include_the_untested_workers(firewall: str, command: str) -> None:
    error = verdict(cluster(4, new=True) | cluster(record=None), lambda link: link.source == "w3", firewall=firewall).error
    assert "w3 (10.0.3.1) -> m (10.0.0.9): 7077 (timed out)" in error and error.count(" -> ") == 2
    assert "on m:" in error and "on w0, w1, w2, w3:" in error and command in error


@pytest.mark.parametrize(("firewall", "rule_count"), [("ufw", 3 + 1), ("firewalld public", 2 * (3 + 2))])
def test_the_commands_admit_each_host_and_the_clients(firewall: str, rule_count: int) -> None:
    error = verdict(cluster(2, new=True), lambda link: link.destination == "m", firewall=firewall).error
    commands = "\n".join(line for line in error.splitlines() if line.startswith("      "))
    script = commands.replace("firewall-cmd", "echo").replace("ufw", "echo")
    rules = subprocess.run(["sh", "-ec", script], capture_output=True, text=True, check=True).stdout.splitlines()
    assert len(rules) == rule_count and "--reload" not in error
    for_clients = " ".join(rule for rule in rules if network_report.CLIENT_NETWORK in rule)
    assert set(re.findall(r"\d{4,}", for_clients)) == {"6066", "8080"}
    assert sum("--permanent" in rule for rule in rules) == (0 if firewall == "ufw" else rule_count / 2)


@pytest.mark.parametrize(("secure", "ports"), [(True, [6066, 8080]), (False, [6066, 8080, 8081])])
def test_clients_need_a_workers_web_ui_only_on_an_open_cluster(secure: bool, ports: list[int]) -> None:
    hosts = inventory(everyone={"cluster_secure": secure, "spark_rest_enabled": True})
    (host, *_) = sorted(set(hosts.hosts_in_group("spark_masters")) & set(hosts.hosts_in_group("spark_workers")))
    assert network_ports.required_ports(hosts, host)["client_ports"] == ports


def test_a_refused_connection_passes_only_if_nothing_listens() -> None:
    assert not verdict(cluster(), lambda link: link.ports == "7077", "refused", closed=[7077]).warnings
    assert verdict(cluster(), lambda link: link.ports == "7077", "refused").warnings


def test_a_public_cluster_address_is_rejected_on_new_hosts() -> None:
    assert "cluster_address" in verdict(cluster(new=True), lambda _: False, is_local=False).error
    assert not verdict(cluster(), lambda _: False, is_local=False).error


@pytest.mark.usefixtures("orphans")
def test_the_listeners_release_their_ports(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    ports = free_ports(2)
    endpoints = [f"127.0.0.1:{port}" for port in ports]
    with socket.create_server(("127.0.0.1", ports[0])):
        network_probe.start_test_listeners("127.0.0.1", ports, 60, "control")
        assert network_probe.probe_tcp_endpoints(endpoints) == {}
        assert network_probe.stop_test_listeners("control")
        assert network_probe.probe_tcp_endpoints(endpoints) == {endpoints[1]: "refused"}
    network_probe.start_test_listeners("127.0.0.1", ports, 0.05, "control")
    until(lambda: not Path("control").exists())
    assert len(network_probe.probe_tcp_endpoints(endpoints)) == 2 and not network_probe.stop_test_listeners("control")


@pytest.mark.parametrize(("repeat", "record"), [(False, "m passed"), (True, "")])
def test_a_repeated_test_ignores_the_record(monkeypatch: pytest.MonkeyPatch, repeat: bool, record: str) -> None:
    monkeypatch.setattr(network_test, "peers_with_variables", lambda *_: [({"host": "m", "address": "m", "ip": "10.0.0.9"}, {})])
    monkeypatch.setattr(network_test, "host_requirements", lambda *_: {"network": {"kinds": ["control"], "ports": {}, "client_ports": []}})
    facts = {"names": {}, "layout": {"network_test": "m passed"}, "security": {"services": True}}
    hostvars = SimpleNamespace(raw_get=lambda _: {"__preflight_host": {"facts": facts}, "__preflight_verdict": complete(VerdictResult, {})})
    (node,) = network_test._collect_network_nodes(
        {"hostvars": hostvars, "groups": {}, "ansible_play_hosts": ["m"], "__preflight_inventory": complete(InventoryResult, {})}, repeat
    )
    assert (node.record, node.new) == (record, False)
