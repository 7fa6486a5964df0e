"""The status and `sparkd check` agree about the network, and neither depends on the order of its rules."""

import json
import random
from dataclasses import dataclass, field, replace

import pytest
from support.inventories import PLAIN
from support.status_samples import SHARED, master, own_worker, server

from ansible_collections.spark_ha.standalone.plugins.module_utils.sparkd.shared import network_rules as status_network_rules
from ansible_collections.spark_ha.standalone.plugins.plugin_utils import status_connections
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.preflight import network_ports
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.status import rules as status_rules
from sparkd.check import rules as check_rules
from sparkd.check.queries import Connection, MasterReport
from sparkd.core.expected_workers import ListedWorker
from sparkd.shared import health_metrics, network_rules
from sparkd.shared.tcp_probe import REFUSED, TIMED_OUT, UNRESOLVED

VARIABLES = PLAIN | {"cluster_secure": True, "spark_daemons": "sparkd", "spark_rest_enabled": True}
GROUPS = frozenset({"zookeeper", "spark_masters", "spark_workers"})
ADDRESSES = {"a": "10.0.0.1", "b": "10.0.0.2", "c": "10.0.0.3"}
SERVICES = {2181: "zookeeper", 2888: "zookeeper_peer", 3888: "zookeeper_election", 6066: "master", 7077: "master"}
RUNNING = {"load": "loaded", "active": "active", "sub": "running"}
UNITS = ("zookeeper.service", "spark-master.service", "spark-worker.service")
JOINED = {"engine": "ZOOKEEPER", "connected": True, "latch": "latch-1"}


@dataclass
class Network:
    """Three hosts with all services. `errors` is by source, destination and port, and `unresolved` has pairs of a host and a name."""

    errors: dict = field(default_factory=dict)
    unresolved: set = field(default_factory=set)
    has_quorum: bool = True

    def master_status(self, host):
        return "ALIVE" if host == "a" and self.has_quorum else "STANDBY"

    def probe(self, host):
        names = {name: {"addresses": [] if (host, name) in self.unresolved else [ip], "connects": False} for name, ip in ADDRESSES.items()}
        listeners = {str(port): [ADDRESSES[host]] for port in SERVICES}
        serving = server("leader", 2) if host == "a" else server("follower")
        return {
            "address": host,
            "ports": {"master": 7077},
            "network": {"addresses": [ADDRESSES[host]], "names": names, "listeners": listeners},
            "connections": network_ports.required_ports_for_status(GROUPS, VARIABLES.get),
            "units": dict.fromkeys(UNITS, RUNNING),
            "master": master(self.master_status(host), tuple(ADDRESSES)),
            "worker": own_worker(host),
            "zookeeper": serving if self.has_quorum else {"serving": False, "looking": True},
        }

    def raw_get(self, host):
        """Return a host's registered results, as Ansible's hostvars does."""
        errors = {f"{ADDRESSES[destination]}:{port}": error for (source, destination, port), error in self.errors.items() if source == host}
        return {"__status_probe": {"probe": self.probe(host)}, "__status_connections": {"measured": {"errors": errors}}}

    def status(self, **changes):
        variables = {"hostvars": self, "ansible_play_hosts": list(ADDRESSES)}
        second_round = status_connections.evaluate_connection_tests(
            variables, status_connections.evaluate_connection_tests(variables, "").failed
        )
        hosts = [status_rules.Host(host, GROUPS, self.probe(host) | changes.get(host, {})) for host in ADDRESSES]
        return status_rules.evaluate_health(SHARED, hosts, 0, second_round.connections, second_round.build_firewall_fix)

    def master_report(self, host):
        connections = []
        for peer in ADDRESSES:
            for port, service in SERVICES.items():
                error = UNRESOLVED if (host, peer) in self.unresolved else self.errors.get((host, peer, port), "")
                connections.append(Connection(service, peer, port, error))
        serving = "".join(f'sparkd_zookeeper_serving{{server="{peer}:2181"}} {int(self.has_quorum)}\n' for peer in ADDRESSES)
        return MasterReport(
            (host, 6066),
            host=host,
            url=f"spark://{host}:7077",
            status=self.master_status(host),
            election=JOINED,
            workers=[ListedWorker(f"worker-{peer}", peer, "ALIVE") for peer in ADDRESSES],
            metrics=health_metrics.parse_health_metrics(serving),
            connections=connections,
        )

    def check(self, **changes):
        reports = [replace(self.master_report(host), **changes.get(host, {})) for host in ADDRESSES]
        return [problem.to_json() for problem in check_rules.find_problems(reports, 0)]


def without_fixes(problems):
    """Return the problems without their fixes, because only the status can print firewall rules."""
    return [(problem["code"], problem["host"], problem["message"]) for problem in problems]


def block_quorum_ports():
    pairs = [(source, destination) for source in ADDRESSES for destination in ADDRESSES if source != destination]
    return {(*pair, port): TIMED_OUT for pair in pairs for port in (2888, 3888)}


@pytest.mark.parametrize(
    ("network", "expected"),
    [
        pytest.param(Network(), [], id="healthy"),
        pytest.param(Network({("b", "a", 7077): TIMED_OUT}), [("port_blocked", "a")], id="dropped"),
        pytest.param(Network({("b", "c", 3888): REFUSED}), [("port_blocked", "c")], id="rejected"),
        pytest.param(Network({("a", "b", 2181): TIMED_OUT, ("a", "c", 6066): REFUSED}), [("port_blocked", "")], id="two destinations"),
        pytest.param(Network(block_quorum_ports()), [("port_blocked", "")], id="firewalls on all hosts"),
        pytest.param(Network(unresolved={("a", "c")}), [("name_resolution", "a")], id="a peer's name"),
        pytest.param(Network(unresolved={("b", name) for name in ADDRESSES}), [("name_resolution", "b")], id="all names"),
        pytest.param(
            Network({("b", "a", 7077): TIMED_OUT}, {("a", "c")}), [("name_resolution", "a"), ("port_blocked", "a")], id="a name and a port"
        ),
        pytest.param(
            Network({("b", "c", 3888): TIMED_OUT}, {("a", "c")}),
            [("name_resolution", "a"), ("port_blocked", "c")],
            id="a name on a third host",
        ),
    ],
)
def test_the_status_and_the_check_find_the_same_network_problems(network, expected):
    problems = without_fixes(network.check())
    assert [problem[:2] for problem in problems] == expected
    assert without_fixes(network.status()["problems"]) == problems


def test_both_omit_the_servers_that_wait_behind_a_firewall():
    network = Network(block_quorum_ports(), has_quorum=False)
    blocked, no_leader = network.check()
    assert (blocked["code"], no_leader["code"]) == ("port_blocked", "no_leader")
    assert without_fixes(network.status()["problems"]) == [("port_blocked", "", f"{blocked['message']}; the cluster has no leader")]


def test_the_firewall_advice_omits_a_connection_that_a_wrong_name_explains():
    network = Network({("b", "a", 7077): TIMED_OUT, ("a", "c", 3888): TIMED_OUT}, {("a", "c")})
    (problem,) = [problem for problem in network.status()["problems"] if problem["code"] == "port_blocked"]
    assert problem["host"] == "a"
    assert "b (10.0.0.2) -> a (10.0.0.1): 7077" in problem["fix"]
    assert "c (10.0.0.3)" not in problem["fix"] and "3888" not in problem["fix"]


def test_a_new_network_rule_applies_to_both(monkeypatch):
    def check_host_b(facts, findings):
        findings.add_problem("new_code", facts.hosts_by_name["b"].host, "message", "fix")

    for module in (network_rules, status_network_rules):
        monkeypatch.setattr(module, "RULES", (*module.RULES, check_host_b))
    assert without_fixes(Network().check()) == without_fixes(Network().status()["problems"]) == [("new_code", "b", "message")]


PROBE_DEFECTS = (
    {"master": {"error": "refused"}, "units": dict.fromkeys(UNITS, RUNNING | {"restarting": True, "restarts": 3})},
    {"zookeeper": {"serving": False}, "units": dict.fromkeys(UNITS, RUNNING | {"restarting": True, "restarts": 3})},
    {"worker": {"error": "refused"}, "verification": ["No Java."]},
    {"master": master("STANDBY") | {"not_ready": "HTTP 503"}, "secret_versions": {"cluster": 1}},
    {"secret_versions": {"cluster": 2}, "stale_archive": True, "outdated": UNITS},
    {"event_log": {"here": False, "on": False}, "extra_pythons": {"3.12": "3.12.4"}, "suspensions": 9},
)
REPORT_DEFECTS = (
    {"election": JOINED | {"withdrawn": True}},
    {"election": {"trouble": "no quorum"}, "crash_loops": ["driver-1"]},
    {"expected_workers": ["lost"], "unreadable_schedules": ["nightly"]},
    {"workers": [ListedWorker("worker-b", "b", "ALIVE", error="timed out")], "expected_workers_error": "denied"},
)


@pytest.mark.parametrize("seed", range(20))
def test_the_order_of_the_rules_does_not_matter(seed, monkeypatch):
    generator = random.Random(seed)  # noqa: S311 - The test needs repeatable choices.
    errors = dict(generator.sample(list(block_quorum_ports().items()), 2))
    unresolved = {tuple(generator.choices(list(ADDRESSES), k=2)) for _ in range(generator.randrange(3))}
    network = Network(errors, unresolved, has_quorum=generator.random() < 0.5)
    probe_defects = {host: generator.choice(PROBE_DEFECTS) for host in ADDRESSES}
    report_defects = {host: generator.choice(REPORT_DEFECTS) for host in ADDRESSES}

    def evaluate():
        return json.dumps([network.status(**probe_defects), network.check(**report_defects)], indent=1)

    expected = evaluate()
    for _ in range(3):
        for module in (status_rules, check_rules, network_rules, status_network_rules):
            monkeypatch.setattr(module, "RULES", generator.sample(module.RULES, len(module.RULES)))
        assert evaluate() == expected
