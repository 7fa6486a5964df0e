"""Plan the network test and evaluate its results. No I/O.

Each host is tested in both directions against the masters, the ZooKeeper servers and one other worker. The number of connections
therefore grows linearly with the number of hosts.
"""

import bisect
import hashlib
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from typing import Any, NamedTuple

from ...module_utils.sparkd.shared import tcp_probe


@dataclass(frozen=True)
class Node:
    """A cluster host. network_ports.required_ports returns ``kinds``, ``ports`` and ``client_ports``."""

    name: str
    ip: str
    kinds: Sequence[str]
    ports: Mapping[str, str]
    present: bool = True  # The host takes part in this run.
    new: bool = False
    record: str | None = ""  # The record of the last passed test. If None, the host is tested only as the peer of another host.
    client_ports: Sequence[int] = ()


class Link(NamedTuple):
    """A port or a port range that one host must reach on another host."""

    source: str
    destination: str
    ports: str


type Nodes = Mapping[str, Node]


def representative_port(ports: str) -> int:
    """Return the port that represents a range. Applications use the last port last, and a rule for only the first port omits it."""
    return int(ports.rpartition("-")[2])


def is_record_of_another_host(name: str, record: str) -> bool:
    """Return whether a record belongs to another host, from whose image this host was created."""
    return bool(record) and record.rpartition(" ")[0] != name


def plan_network_tests(nodes: Nodes) -> dict[str, tuple[str, list[Link]]]:
    """Return the new record and the links of each host that needs a test. The record is empty if the test is incomplete."""
    peers = _Peers(nodes)
    tests = {}
    for name, node in nodes.items():
        record = _compute_test_fingerprint(node, peers.control)
        if not node.present or node.record in (None, record):
            continue
        links = []
        for peer in peers.select_peers(node):
            links += _required_connections(node, peer) + _required_connections(peer, node)
        tests[name] = (record if peers.are_all_peers_present(node) else "", links)
    return tests


class _Peers:
    """Selects the hosts against which a host is tested: the masters, the ZooKeeper servers and one other worker."""

    def __init__(self, nodes: Nodes) -> None:
        self.control = [nodes[name] for name in sorted(nodes) if "control" in nodes[name].kinds]
        self._nodes = nodes
        self._workers = sorted(name for name, node in nodes.items() if "workers" in node.kinds and "control" not in node.kinds)
        self._available = [name for name in self._workers if nodes[name].present]
        self._deployed = [name for name in self._available if not nodes[name].new]

    def select_peers(self, node: Node) -> list[Node]:
        """Return a host's peers that take part in this run."""
        peers = [peer for peer in self.control if peer.present and peer is not node]
        # New workers may reach each other although the deployed workers block them.
        worker = _next_name_in_ring(self._deployed, node.name) or _next_name_in_ring(self._available, node.name)
        if worker:
            peers.append(self._nodes[worker])
        return peers

    def are_all_peers_present(self, node: Node) -> bool:
        """Return whether this run includes all peers that a host's test needs."""
        lacks_worker = _next_name_in_ring(self._workers, node.name) and not _next_name_in_ring(self._available, node.name)
        return all(peer.present for peer in self.control) and not lacks_worker


def _compute_test_fingerprint(node: Node, control: Sequence[Node]) -> str:
    # The record omits the other worker, so that adding a worker repeats no test of the existing hosts.
    inputs = [(each.ip, sorted(each.kinds), sorted(each.ports.items())) for each in (node, *control)]
    return f"{node.name} {hashlib.sha256(repr(inputs).encode()).hexdigest()}"


def _next_name_in_ring(names: Sequence[str], name: str) -> str:
    """Return the successor of ``name`` in a sorted ring, or "" if the ring has no other name."""
    found = names[bisect.bisect(names, name) % len(names)] if names else ""
    return "" if found == name else found


def _required_connections(source: Node, destination: Node) -> list[Link]:
    return [Link(source.name, destination.name, ports) for ports, kind in destination.ports.items() if kind in source.kinds]


def connection_errors(nodes: Nodes, links: Iterable[Link], results: Mapping[str, Mapping[str, Any]]) -> dict[Link, str]:
    """Return each tested link's error, or "" if it passed. ``results`` has the merged results of each host's steps."""
    found = {}
    for link in links:
        source, destination = results.get(link.source, {}), results.get(link.destination, {})
        if "errors" in source and destination.get("stopped"):
            port = representative_port(link.ports)
            error = source["errors"].get(f"{nodes[link.destination].ip}:{port}", "")
            found[link] = error if tcp_probe.indicates_blocked_port(error, is_listening=port not in destination["closed"]) else ""
    return found
