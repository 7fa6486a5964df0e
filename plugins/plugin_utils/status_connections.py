"""Connect the status's network test to the results that the hosts have registered."""

import json
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from functools import partial
from typing import Any

from ..module_utils.sparkd.shared.network_rules import FailedConnection, FirewallFixBuilder
from .preflight import network_report, network_status
from .preflight.network import Link, Nodes


@dataclass(frozen=True)
class Evaluation:
    """The result of one round. `failed` has this round's failed links as JSON, and `connections` those that also failed previously."""

    failed: str = ""
    connections: Sequence[FailedConnection] = ()
    build_firewall_fix: FirewallFixBuilder | None = None


def plan_connection_tests(variables: Mapping[str, Any], earlier_failures: str) -> str:
    """Return each host's work as JSON. The firewall programs are slow to query, so only a repeated round detects them."""
    nodes = network_status.build_nodes_from_probes(_probes_with_connections(variables))
    work: dict[str, dict[str, Any]] = {}
    for link in network_status.connections_to_test(nodes):
        for name in (link.source, link.destination):
            work.setdefault(name, {"ip": nodes[name].ip, "connect": [], "find_firewall": bool(earlier_failures)})
        work[link.source]["connect"].append(network_status.destination_endpoint(nodes, link))
    return json.dumps(work)


def evaluate_connection_tests(variables: Mapping[str, Any], earlier_failures: str) -> Evaluation:
    """Compare this round with the previous round. A service that restarts between a probe and a connection fails only one round."""
    probes = _probes_with_connections(variables)
    measured = {name: variables["hostvars"].raw_get(name).get("__status_connections", {}).get("measured") or {} for name in probes}
    if not any(measured.values()):
        return Evaluation()
    nodes = network_status.build_nodes_from_probes(probes)
    failed = network_status.failed_connections(probes, nodes, {name: result.get("errors", {}) for name, result in measured.items()})
    earlier = {Link(*link) for link in json.loads(earlier_failures or "[]")}
    blocked = {link: error for link, error in failed.items() if link in earlier}
    firewalls = {name: result.get("firewall", "") for name, result in measured.items()}
    return Evaluation(
        failed=json.dumps(list(failed)) if failed else "",
        connections=[network_status.to_failed_connection(probes, nodes, link, error) for link, error in blocked.items()],
        build_firewall_fix=partial(_build_firewall_fix, nodes, firewalls),
    )


def _build_firewall_fix(nodes: Nodes, firewalls: Mapping[str, str], blocked: Sequence[FailedConnection]) -> str:
    errors = {Link(connection.source, connection.destination, connection.ports): connection.error for connection in blocked}
    fix: str = network_report.describe_blocked_connections(nodes, errors, firewalls)
    return fix


def _probes_with_connections(variables: Mapping[str, Any]) -> dict[str, Any]:
    probes = {}
    for name in variables["ansible_play_hosts"]:
        result = variables["hostvars"].raw_get(name).get("__status_probe") or {}
        if (result.get("probe") or {}).get("connections") and not result.get("unreachable"):
            probes[name] = result["probe"]
    return probes
