"""Plan the status's form of the network test, which opens no listeners, and collect the failed connections. No I/O.

The status has already probed each host, so the plan includes only reachable hosts, and knows the ports on which a service listens.
"""

from collections.abc import Mapping
from typing import Any

from ...module_utils.sparkd.shared import tcp_probe
from ...module_utils.sparkd.shared.network_rules import FailedConnection
from . import network
from .network import Link, Node, Nodes, representative_port

#: The result of the module cluster_probe for each reachable host.
type Probes = Mapping[str, Mapping[str, Any]]
#: Maps the sources of each ZooKeeper port to the kinds of hosts that use the port in a failover. Masters and workers use the other ports.
_FAILOVER_SOURCES = {"control": ("masters",), "zookeeper": ("zookeeper",)}
_WILDCARDS = ("0.0.0.0", "::")  # noqa: S104 - Nothing binds to these addresses here.


def build_nodes_from_probes(probes: Probes) -> dict[str, Node]:
    """Return the hosts whose names resolve, each with the address to which the other hosts connect."""
    masters = [probe for probe in probes.values() if "masters" in probe["connections"]["kinds"]]
    nodes = {}
    for name, probe in probes.items():
        # Behind NAT, a host can resolve its own name to an address that the other hosts do not use.
        resolvers = [*(master for master in masters if master is not probe), probe]
        lookups = (resolver["network"]["names"].get(probe["address"].lower()) for resolver in resolvers)
        address = next((lookup["addresses"][0] for lookup in lookups if lookup and lookup["addresses"]), "")
        if address:
            needs = probe["connections"]
            nodes[name] = Node(name, address, needs["kinds"], needs["ports"], client_ports=needs["client_ports"])
    return nodes


def connections_to_test(nodes: Nodes) -> list[Link]:
    """Return the connections to test."""
    return sorted({link for _, links in network.plan_network_tests(nodes).values() for link in links})


def destination_endpoint(nodes: Nodes, link: Link) -> str:
    """Return the address and the port to which a link's source connects."""
    return f"{nodes[link.destination].ip}:{representative_port(link.ports)}"


def failed_connections(probes: Probes, nodes: Nodes, errors: Mapping[str, Mapping[str, str]]) -> dict[Link, str]:
    """Return the error of each failed link. `errors` has each source's errors by endpoint. A refusal passes where nothing listens."""
    failed = {}
    for link in connections_to_test(nodes):
        error = errors.get(link.source, {}).get(destination_endpoint(nodes, link), "")
        if tcp_probe.indicates_blocked_port(error, _is_listening(probes[link.destination], nodes[link.destination].ip, link)):
            failed[link] = error
    return failed


def _is_listening(probe: Mapping[str, Any], ip: str, link: Link) -> bool:
    listeners = probe["network"]["listeners"].get(str(representative_port(link.ports)), ())
    return any(address.removeprefix("::ffff:") in (ip, *_WILDCARDS) for address in listeners)


def to_failed_connection(probes: Probes, nodes: Nodes, link: Link, error: str) -> FailedConnection:
    """Return a failed link as a fact for the network rules."""
    destination = nodes[link.destination]
    return FailedConnection(
        source=link.source,
        destination=link.destination,
        ports=link.ports,
        error=error,
        is_listening=_is_listening(probes[link.destination], destination.ip, link),
        is_zookeeper=destination.ports[link.ports] in _FAILOVER_SOURCES,
        is_needed_in_failover=_is_needed_for_failover(probes, nodes, link),
    )


def _is_needed_for_failover(probes: Probes, nodes: Nodes, link: Link) -> bool:
    if link.ports not in probes[link.destination]["connections"]["failover_ports"]:
        return False
    users = _FAILOVER_SOURCES.get(nodes[link.destination].ports[link.ports], ("masters", "workers"))
    return any(kind in nodes[link.source].kinds for kind in users)
