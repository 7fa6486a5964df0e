"""The status's network test: which connections it opens, and which failures it reports."""

import json

import pytest
from support.inventories import PLAIN

from ansible_collections.spark_ha.standalone.plugins.module_utils.sparkd.shared.causes import ZOOKEEPER_BLOCKED
from ansible_collections.spark_ha.standalone.plugins.module_utils.sparkd.shared.health import Findings
from ansible_collections.spark_ha.standalone.plugins.module_utils.sparkd.shared.network_rules import NetworkFacts, check_network
from ansible_collections.spark_ha.standalone.plugins.plugin_utils import status_connections
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.preflight import network_ports

VARIABLES = PLAIN | {"cluster_secure": True, "spark_daemons": "sparkd", "spark_rest_enabled": True, "spark_shuffle_service": True}
CONTROL = ["zookeeper", "spark_masters"]
LISTENING = (2181, 3888, 7077, 7337)


class Run:
    """The registered results of a status run. Host N has the name hN and the address 10.0.0.N."""

    def __init__(self, *groups):
        self.registered = {}
        for number, own_groups in enumerate(groups):
            name, address = f"h{number}", f"10.0.0.{number}"
            network = {"names": {name: {"addresses": [address]}}, "listeners": {str(port): [address] for port in LISTENING}}
            probe = {"address": name, "network": network, "connections": network_ports.required_ports_for_status(own_groups, VARIABLES.get)}
            self.registered[name] = {"__status_probe": {"probe": probe}}
        self.variables = {"hostvars": self, "ansible_play_hosts": list(self.registered)}

    def raw_get(self, name):
        return self.registered[name]

    def endpoints(self):
        return {name: work["connect"] for name, work in json.loads(status_connections.plan_connection_tests(self.variables, "")).items()}

    def evaluate(self, errors, earlier=""):
        for name, registered in self.registered.items():
            registered["__status_connections"] = {"measured": {"errors": errors.get(name, {}), "firewall": "ufw"}}
        return status_connections.evaluate_connection_tests(self.variables, earlier)

    def findings(self, errors):
        result = self.evaluate(errors, self.evaluate(errors).failed)
        findings = Findings()
        check_network(NetworkFacts([], result.connections, result.build_firewall_fix), findings)
        return findings


@pytest.fixture
def run():
    return Run(CONTROL, CONTROL, ["spark_workers"], ["spark_workers"], ["spark_clients"], ["zookeeper"])


def test_the_number_of_connections_grows_linearly():
    counts = [sum(map(len, Run(*[CONTROL] * 3, *[["spark_workers"]] * workers).endpoints().values())) for workers in (10, 20, 30)]
    assert counts[2] - counts[1] == counts[1] - counts[0] > 0


def test_a_host_connects_only_to_the_ports_that_it_needs(run):
    endpoints = run.endpoints()
    assert {"10.0.0.1:2888", "10.0.0.1:3888", "10.0.0.1:7077", "10.0.0.2:8081"} <= set(endpoints["h0"])
    assert {"10.0.0.0:7077", "10.0.0.3:7337"} <= set(endpoints["h2"])
    assert [endpoint for endpoint in endpoints["h2"] if endpoint.endswith((":2181", ":3888", ":22"))] == []


def test_an_unreachable_host_is_not_tested(run):
    run.registered["h1"] = {"__status_probe": {"unreachable": True}}
    assert "10.0.0.1:" not in str(run.endpoints())


@pytest.mark.parametrize(
    ("source", "endpoint", "error", "breaks_failover"),
    [
        ("h0", "10.0.0.1:2888", "refused", None),
        ("h0", "10.0.0.1:2888", "timed out", True),
        ("h0", "10.0.0.1:3888", "refused", True),
        ("h2", "10.0.0.1:7077", "timed out", True),
        ("h2", "10.0.0.1:6066", "timed out", True),
        ("h0", "10.0.0.5:2181", "timed out", True),
        ("h5", "10.0.0.0:2181", "timed out", False),
        ("h4", "10.0.0.1:7077", "timed out", False),
        ("h2", "10.0.0.3:7337", "timed out", False),
    ],
)
def test_a_refusal_passes_where_nothing_listens_and_only_a_failovers_port_is_a_problem(run, source, endpoint, error, breaks_failover):
    findings = run.findings({source: {endpoint: error}})
    assert (len(findings.problems), len(findings.warnings)) == {None: (0, 0), True: (1, 0), False: (0, 1)}[breaks_failover]


def test_the_message_names_the_hosts_and_the_fix_has_preflights_rules(run):
    (problem,) = run.findings({"h0": {"10.0.0.1:2888": "timed out", "10.0.0.1:3888": "timed out"}}).problems
    assert problem.message.startswith("new TCP connections from h0 to h1 (ports 2888, 3888) are blocked, and a failover needs them")
    assert (problem.host, ZOOKEEPER_BLOCKED in problem.faults) == ("h1", True)
    assert "ufw prepend allow" in problem.fix


def test_a_failure_counts_only_if_the_next_round_repeats_it(run):
    first = run.evaluate({"h0": {"10.0.0.1:7077": "refused"}})
    assert first.failed and not first.connections
    assert not run.evaluate({"h1": {"10.0.0.0:7077": "refused"}}, first.failed).connections
