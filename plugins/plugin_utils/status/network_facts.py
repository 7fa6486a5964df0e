"""Convert the hosts' probe results to the facts that the network rules evaluate. No I/O.

Each host looks up its own name and the names of the masters or ZooKeeper servers that it uses. Only the masters look up all workers.
The total number of lookups therefore grows linearly with the number of hosts.
"""

from collections import Counter
from collections.abc import Collection, Mapping

from ...module_utils import service_definitions
from ...module_utils.services.unit_rules import describe_address_change
from ...module_utils.sparkd.shared.network_rules import HostFacts, Listener, Lookup, NetworkFacts
from ...module_utils.sparkd.shared.tcp_probe import is_ip_address
from .model import MASTER, WORKER, ZOOKEEPER, ClusterView, Host

SPARK = frozenset(service_definitions.SPARK_GROUPS)
#: For each port: its name in messages, and the groups whose hosts connect to it.
PORTS = {
    **{service.name: (f"the {service.title}", SPARK) for service in service_definitions.SPARK_SERVICES},
    "shuffle": ("the shuffle service", frozenset({WORKER})),
    "zookeeper_client": ("ZooKeeper's client port", frozenset({MASTER})),
    "zookeeper_peer": ("ZooKeeper's peer port", frozenset({ZOOKEEPER})),
    "zookeeper_election": ("ZooKeeper's election port", frozenset({ZOOKEEPER})),
}


def select_groups_for_name_lookups(groups: Collection[str]) -> list[str]:
    """Return the groups whose names a host in ``groups`` checks."""
    if MASTER in groups:
        return [WORKER, ZOOKEEPER, MASTER]
    return [ZOOKEEPER] * (ZOOKEEPER in groups) + [MASTER] * bool(SPARK.intersection(groups))


def build_network_facts(view: ClusterView) -> NetworkFacts:
    """Return the facts about the reachable hosts. Other hosts need a port even while they are unreachable or excluded by --limit."""
    group_sizes = Counter(group for host in view.inventory for group in host.groups)
    hosts = []
    for host in view.inventory:
        if host.probe_section("network"):
            other_hosts_groups = set(group_sizes - Counter(host.groups))
            hosts.append(_build_host_facts(view, host, other_hosts_groups))
    return NetworkFacts(hosts, view.failed_connections, view.build_firewall_fix)


def _build_host_facts(view: ClusterView, host: Host, other_hosts_groups: set[str]) -> HostFacts:
    network = host.probe_section("network")
    name = (host.probe or {})["address"]
    listeners = {}
    for kind, port in _find_service_ports(view, host).items():
        title, client_groups = PORTS[kind]
        if other_hosts_groups & client_groups:
            listeners[kind] = Listener(title, port, network["listeners"].get(str(port), []))
    lookups = {peer: Lookup(result["addresses"], result["connects"]) for peer, result in network["names"].items() if result}
    return HostFacts(
        host=host.name,
        name=name,
        lookups=lookups,
        has_slow_lookups=None in network["names"].values(),
        # A worker that cannot start has no known port.
        needs_own_name=bool(other_hosts_groups) and (bool(listeners) or WORKER in host.groups),
        addresses=network["addresses"],
        listeners=list(listeners.values()),
        may_use_nat=_can_run_behind_nat(host, name, lookups.get(name.lower()), listeners),
        planned_address=_find_planned_address(host, name),
        ssh_address=host.ssh_address,
    )


def _find_service_ports(view: ClusterView, host: Host) -> dict[str, int]:
    """Return a host's ports by the keys of PORTS."""
    ports = dict(host.probe_section("ports"))
    # A worker may choose a random port at startup. Take the port from the leader's list, or else from the end of the worker id.
    worker_id = host.probe_section("worker").get("id", "")
    port = str(view.find_worker_in_leader_list(host).get("port") or worker_id.rpartition("-")[2])
    if port.isdigit():
        ports["worker"] = int(port)
    return ports


def _find_planned_address(host: Host, name: str) -> str:
    """Return the address that site.yml would write for the host's name, or an empty string if site.yml selects or looks up the address."""
    network = host.probe_section("network")
    if is_ip_address(name) or not network.get("is_managed"):
        return ""
    return host.cluster_ip or (host.ssh_address if host.ssh_address in network["addresses"] else "")


def _can_run_behind_nat(host: Host, name: str, own_lookup: Lookup | None, listeners: Mapping[str, Listener]) -> bool:
    """Return whether a host's services can work although the host lacks the address of its own name."""
    # Masters and workers bind to the name. ZooKeeper can listen on all addresses instead.
    if host.groups & {MASTER, WORKER} and not host.probe_section("network").get("can_bind", True):
        return False
    bound: set[str] = set()
    for kind, listener in listeners.items():
        if kind != "zookeeper_client":  # zookeeper_client_address may bind this port elsewhere.
            bound.update(listener.addresses)
    return own_lookup is None or not describe_address_change(name, own_lookup.addresses, bound)
