"""Evaluate name resolution and listening addresses from the results of network_probe. No I/O.

Each host looks up its own name and the names of the masters or ZooKeeper servers that it uses. Only the masters look up all workers.
The total number of lookups therefore grows linearly with the number of hosts.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from ansible_collections.spark_ha.standalone.plugins.module_utils import service_definitions as catalogue
from ansible_collections.spark_ha.standalone.plugins.module_utils.services.unit_rules import moved_reason
from ansible_collections.spark_ha.standalone.plugins.module_utils.sparkd.shared.tcp_probe import is_ip_address, is_loopback

MASTER, WORKER, ZOOKEEPER = catalogue.MASTER.group, catalogue.WORKER.group, catalogue.ZOOKEEPER.group
SPARK = frozenset(catalogue.SPARK_GROUPS)
#: For each port: its name in messages, and the groups whose hosts connect to it.
PORTS = {
    **{service.name: (f"the {service.title}", SPARK) for service in catalogue.SPARK_SERVICES},
    "shuffle": ("the shuffle service", frozenset({WORKER})),
    "zookeeper_client": ("ZooKeeper's client port", frozenset({MASTER})),
    "zookeeper_peer": ("ZooKeeper's peer port", frozenset({ZOOKEEPER})),
    "zookeeper_election": ("ZooKeeper's election port", frozenset({ZOOKEEPER})),
}
NAMES_FIX = "run ansible-playbook site.yml, which repairs /etc/hosts and restarts the affected services"


@dataclass(frozen=True)
class Node:
    """A host that was probed. ``name`` is its cluster_address, ``ports`` uses the keys of PORTS, and ``network`` is the probe result.

    ``cluster_ip`` and ``ssh_address`` are the inventory's cluster_ip and ansible_host.
    """

    host: str
    groups: frozenset[str]
    name: str
    ports: Mapping[str, int]
    network: Mapping[str, Any]
    cluster_ip: str = ""
    ssh_address: str = ""

    @property
    def planned_address(self) -> str:
        """The address that site.yml would write for the host's name, or an empty string if site.yml selects or looks up the address."""
        if is_ip_address(self.name) or not self.network.get("is_managed"):
            return ""
        return self.cluster_ip or (self.ssh_address if self.ssh_address in self.network["addresses"] else "")

    def resolves(self, name: str) -> list[str] | None:
        """Return the addresses of a name on this host, or None if they are unknown."""
        result = self.network["names"].get(name.lower())
        return None if result is None else list(result["addresses"])


def peer_groups(groups: Collection[str]) -> list[str]:
    """Return the groups whose names a host in ``groups`` checks."""
    if MASTER in groups:
        return [WORKER, ZOOKEEPER, MASTER]
    return [ZOOKEEPER] * (ZOOKEEPER in groups) + [MASTER] * bool(SPARK.intersection(groups))


def problems(nodes: Sequence[Node], all_groups: Sequence[frozenset[str]]) -> Iterator[tuple[str, str, str, str]]:
    """Yield the code, host, message and fix of each problem. ``all_groups`` has the groups of every host, including unprobed hosts."""
    kinds = Counter(all_groups)
    by_name = {node.name.lower(): node for node in nodes}
    owners = {address: node.host for node in nodes for address in node.network["addresses"]}
    for node in nodes:
        # Skip a host whose configured address is loopback. Such a cluster runs on one machine, so no other host needs to connect.
        if is_loopback(node.name):
            continue
        others = {group for groups, count in kinds.items() if count > (groups == node.groups) for group in groups}
        needed = {kind: port for kind, port in node.ports.items() if others & PORTS[kind][1]}
        bound = {kind: node.network["listeners"].get(str(port), []) for kind, port in needed.items()}
        wrong = [*(_own_name(node, bound) if others else ()), *_peer_names(node, by_name, owners)]
        if wrong:
            more = f" (and {len(wrong) - 3} more names)" if len(wrong) > 3 else ""
            fix = f"{NAMES_FIX}. If the problem remains, correct the DNS, cluster_ip, or the lines in /etc/hosts outside spark-ha's block"
            yield "name_resolution", node.host, f"on {node.host}, {', and '.join(wrong[:3])}{more}", fix
        local = [f"{PORTS[kind][0]} ({found[0]}:{needed[kind]})" for kind, found in bound.items() if found and all(map(is_loopback, found))]
        if local:
            message = f"other hosts cannot connect to {node.host}, because these listen only on loopback: {' and '.join(local)}"
            fix = f"{NAMES_FIX}. If the problem remains, remove the loopback address from SPARK_LOCAL_IP or zookeeper_client_address"
            yield "loopback_listener", node.host, message, fix


def warnings(nodes: Sequence[Node]) -> Iterator[str]:
    """Yield a warning for each host that still works with an address other than the inventory's."""
    for node in nodes:
        address = (node.resolves(node.name) or [""])[0]
        if node.planned_address not in ("", address) and address in node.network["addresses"] and not is_loopback(address):
            yield f"{node.name} resolves to {address}, but the inventory selects {node.planned_address}; run ansible-playbook site.yml"


def has_wrong_own_name(node: Node) -> bool:
    """Return whether a host's services cannot use the host's own name."""
    return any(_own_name(node, {kind: node.network["listeners"].get(str(port), []) for kind, port in node.ports.items()}))


def _own_name(node: Node, bound: Mapping[str, Sequence[str]]) -> Iterator[str]:
    """Yield a message if the host's own name does not resolve to an address that its services can bind at their next start."""
    addresses = node.resolves(node.name)
    # A worker that cannot start has no known port.
    if addresses is None or not (bound or WORKER in node.groups):
        return
    if reason := _unusable(node.name, addresses):
        yield reason
    elif addresses[0] not in node.network["addresses"] and not _is_translated(node, addresses, bound):
        own = [address for address in node.network["addresses"] if not is_loopback(address)]
        actual = [address for address in (node.planned_address, node.ssh_address) if address in own][:1] or own
        yield f"{node.name} resolves to {addresses[0]}, but the address of {node.host} is {' or '.join(actual) or 'unknown'}"


def _is_translated(node: Node, addresses: Sequence[str], bound: Mapping[str, Sequence[str]]) -> bool:
    """Return whether NAT explains why a host lacks the address of its own name."""
    if node.planned_address not in ("", addresses[0]):
        return False
    # Masters and workers bind to the name. ZooKeeper can listen on all addresses instead.
    if node.groups & {MASTER, WORKER} and not node.network.get("can_bind", True):
        return False
    # ZooKeeper's client port is ignored, because zookeeper_client_address may bind that port elsewhere.
    listening = {address for kind, found in bound.items() if kind != "zookeeper_client" for address in found}
    return not moved_reason(node.name, addresses, listening)


def _peer_names(node: Node, by_name: Mapping[str, Node], owners: Mapping[str, str]) -> Iterator[str]:
    """Yield a message for each peer name that resolves wrongly on `node`. Unreachable peers are skipped, because DNS may omit them."""
    for name, result in node.network["names"].items():
        peer = by_name.get(name)
        if peer is None or peer is node or result is None or is_ip_address(name) or name == "localhost":
            continue
        if reason := _unusable(peer.name, result["addresses"]):
            yield reason
            continue
        address = result["addresses"][0]
        if address in peer.network["addresses"] or ":" in address or not peer.network["addresses"]:
            continue
        if address in owners:
            yield f"{peer.name} resolves to {address}, which is an address of {owners[address]}"
        elif not result["connects"] and address not in (peer.resolves(name) or ()):
            yield f"{peer.name} resolves to {address}, which does not lead to {peer.host}"


def _unusable(name: str, addresses: Sequence[str]) -> str:
    if not addresses:
        return f"{name} does not resolve"
    return f"{name} resolves to the loopback address {addresses[0]}" if is_loopback(addresses[0]) else ""
