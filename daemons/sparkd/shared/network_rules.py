"""The network's health rules, which `sparkd check` and status.yml both apply. No I/O.

To add a rule, write a function in this file, and list it in RULES. The files check/network_facts.py of sparkd and status/network_facts.py
of the collection build the facts. `sparkd check` knows less than the status, so a fact's default value must cause no finding.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Mapping, Sequence
from dataclasses import dataclass
from functools import cached_property

from . import causes
from .health import Findings, Problem, abbreviate_list
from .tcp_probe import indicates_blocked_port, is_ip_address, is_loopback

NAMES_FIX = "run ansible-playbook site.yml, which repairs /etc/hosts and restarts the affected services"
FIREWALL_FIX = "allow all TCP connections between the cluster's hosts; ansible-playbook playbooks/status.yml prints the firewall rules"
#: A message has at most this many wrong names, or pairs of hosts.
SHOWN_DETAILS = 3


@dataclass(frozen=True)
class Lookup:
    """A name's addresses in the order of use. `connects` is true if a service has accepted a connection at the first address."""

    addresses: Sequence[str]
    connects: bool = False


@dataclass(frozen=True)
class Listener:
    """A port that other hosts need, with the addresses on which its service listens."""

    title: str
    port: int
    addresses: Sequence[str]


@dataclass(frozen=True)
class HostFacts:
    """A host that is up. The other hosts connect to it by `name`."""

    host: str
    name: str
    lookups: Mapping[str, Lookup]  # The finished lookups on this host, by name in lower case.
    has_slow_lookups: bool = False
    needs_own_name: bool = True  # The host runs a service that other hosts use.
    addresses: Sequence[str] = ()  # The host's IPv4 addresses, or empty if they are unknown.
    listeners: Sequence[Listener] = ()
    may_use_nat: bool = True  # NAT would explain why the host lacks the address of its own name.
    planned_address: str = ""  # The address that site.yml would write for the name.
    ssh_address: str = ""

    @property
    def own_name_lookup(self) -> Lookup | None:
        """The lookup of the host's own name, or None if the result is unknown."""
        return self.lookups.get(self.name.lower())


@dataclass(frozen=True)
class FailedConnection:
    """A connection to a host that is up, which has failed repeatedly. `ports` is a port or a range, such as 7100-7115."""

    source: str
    destination: str
    ports: str
    error: str
    is_listening: bool
    is_zookeeper: bool
    is_needed_in_failover: bool = True


#: A function that returns the firewall rules for the blocked connections.
FirewallFixBuilder = Callable[[Sequence[FailedConnection]], str]


@dataclass(frozen=True)
class NetworkFacts:
    """The input of the rules. `build_firewall_fix` replaces FIREWALL_FIX if the hosts' firewall programs and addresses are known."""

    hosts: Sequence[HostFacts]
    failed_connections: Sequence[FailedConnection] = ()
    build_firewall_fix: FirewallFixBuilder | None = None

    @cached_property
    def hosts_by_name(self) -> dict[str, HostFacts]:
        """The hosts by their name in lower case."""
        return {host.name.lower(): host for host in self.hosts}

    @cached_property
    def hosts_by_address(self) -> dict[str, str]:
        """The host of each known address."""
        return {address: host.host for host in self.hosts for address in host.addresses}


def check_network(facts: NetworkFacts, findings: Findings) -> None:
    """Record the findings of all network rules."""
    for rule in RULES:
        rule(facts, findings)


def check_name_resolution(facts: NetworkFacts, findings: Findings) -> None:
    """Record each host that resolves a running host's name wrongly or not at all. DNS may omit a host that is down."""
    for host in facts.hosts:
        wrong_names = _find_wrong_lookups(host, facts)
        if not wrong_names:
            continue
        reasons = list(wrong_names.values())
        more = f" (and {len(reasons) - SHOWN_DETAILS} more names)" if len(reasons) > SHOWN_DETAILS else ""
        message = f"on {host.host}, {', and '.join(reasons[:SHOWN_DETAILS])}{more}"
        fix = f"{NAMES_FIX}. If the problem remains, correct the DNS, cluster_ip, or the lines in /etc/hosts outside spark-ha's block"
        faults = {causes.failed_lookup_fault_id(host.host)}
        if host.host in wrong_names:
            faults.add(causes.wrong_own_address_fault_id(host.host))
        findings.problems.append(Problem("name_resolution", host.host, message, fix, faults=frozenset(faults)))


def _find_wrong_lookups(host: HostFacts, facts: NetworkFacts) -> dict[str, str]:
    """Return what is wrong with each lookup on a host, by the host to which the name belongs. The host's own name comes first."""
    # Such a cluster runs on one machine, so no other host needs to connect.
    if is_loopback(host.name):
        return {}
    reasons = {host.host: _describe_wrong_own_lookup(host)}
    for name, lookup in sorted(host.lookups.items()):
        peer = facts.hosts_by_name.get(name)
        if peer and peer is not host and name != "localhost" and not is_ip_address(name):
            reasons[peer.host] = _describe_wrong_peer_lookup(peer, lookup, facts)
    return {name: reason for name, reason in reasons.items() if reason}


def _describe_wrong_own_lookup(host: HostFacts) -> str:
    """Return why a host's services cannot bind to the host's name at their next start, or an empty string."""
    lookup = host.own_name_lookup
    if lookup is None or not host.needs_own_name:
        return ""
    if reason := _describe_unusable_lookup(host.name, lookup):
        return reason
    address = lookup.addresses[0]
    if address in host.addresses or (host.may_use_nat and host.planned_address in ("", address)):
        return ""
    candidates = [candidate for candidate in host.addresses if not is_loopback(candidate)]
    preferred = [candidate for candidate in (host.planned_address, host.ssh_address) if candidate in candidates]
    return f"{host.name} resolves to {address}, but the address of {host.host} is {' or '.join(preferred[:1] or candidates) or 'unknown'}"


def _describe_wrong_peer_lookup(peer: HostFacts, lookup: Lookup, facts: NetworkFacts) -> str:
    """Return why another host's lookup does not lead to `peer`, or an empty string."""
    if reason := _describe_unusable_lookup(peer.name, lookup):
        return reason
    address = lookup.addresses[0]
    if address in peer.addresses or ":" in address or not peer.addresses:
        return ""
    if address in facts.hosts_by_address:
        return f"{peer.name} resolves to {address}, which is an address of {facts.hosts_by_address[address]}"
    if lookup.connects or (peer.own_name_lookup and address in peer.own_name_lookup.addresses):
        return ""
    return f"{peer.name} resolves to {address}, which does not lead to {peer.host}"


def _describe_unusable_lookup(name: str, lookup: Lookup) -> str:
    if not lookup.addresses:
        return f"{name} does not resolve"
    return f"{name} resolves to the loopback address {lookup.addresses[0]}" if is_loopback(lookup.addresses[0]) else ""


def check_planned_addresses(facts: NetworkFacts, findings: Findings) -> None:
    """Warn about each host that still works with an address other than the inventory's."""
    for host in facts.hosts:
        address = host.own_name_lookup.addresses[0] if host.own_name_lookup and host.own_name_lookup.addresses else ""
        if host.planned_address not in ("", address) and address in host.addresses and not is_loopback(address):
            findings.warnings.append(
                f"{host.name} resolves to {address}, but the inventory selects {host.planned_address}; run ansible-playbook site.yml"
            )


def check_slow_lookups(facts: NetworkFacts, findings: Findings) -> None:
    """Warn about the hosts on which a lookup has timed out."""
    slow = [host.host for host in facts.hosts if host.has_slow_lookups]
    if slow:
        findings.warnings.append(f"name lookups timed out on {abbreviate_list(slow)}; check the DNS servers, or increase status_timeout_s")


def check_loopback_listeners(facts: NetworkFacts, findings: Findings) -> None:
    """Record the ports that other hosts need, but that are bound only to loopback."""
    for host in facts.hosts:
        ports = [f"{listener.title} ({listener.addresses[0]}:{listener.port})" for listener in _find_loopback_listeners(host)]
        if ports:
            message = f"other hosts cannot connect to {host.host}, because these listen only on loopback: {' and '.join(ports)}"
            fix = f"{NAMES_FIX}. If the problem remains, remove the loopback address from SPARK_LOCAL_IP or zookeeper_client_address"
            findings.add_problem("loopback_listener", host.host, message, fix)


def _find_loopback_listeners(host: HostFacts) -> list[Listener]:
    if is_loopback(host.name):
        return []
    return [listener for listener in host.listeners if listener.addresses and all(map(is_loopback, listener.addresses))]


def check_blocked_ports(facts: NetworkFacts, findings: Findings) -> None:
    """Record one problem for the blocked connections that a failover needs. If it needs none of them, record a warning."""
    blocked = _find_blocked_connections(facts)
    if not blocked:
        return
    needed = [connection for connection in blocked if connection.is_needed_in_failover]
    fix = facts.build_firewall_fix(blocked) if facts.build_firewall_fix else FIREWALL_FIX
    if needed:
        destinations = {connection.destination for connection in needed}
        host = destinations.pop() if len(destinations) == 1 else ""
        message = f"{_summarize_blocked_connections(needed)}, and a failover needs them: {_describe_host_pairs(needed)}"
        faults = {causes.blocked_connection_fault_id(connection.source) for connection in needed}
        if any(connection.is_zookeeper for connection in needed):
            faults.add(causes.ZOOKEEPER_BLOCKED)
        findings.problems.append(Problem("port_blocked", host, message, fix, faults=frozenset(faults)))
    else:
        findings.warnings.append(f"{_summarize_blocked_connections(blocked)}\n{fix}")


def _find_blocked_connections(facts: NetworkFacts) -> list[FailedConnection]:
    """Return the connections that look blocked, unless a wrong name or listener on one of their two hosts explains the failure."""
    wrong_lookups = {host.host: _find_wrong_lookups(host, facts) for host in facts.hosts}
    misaddressed = {host.host for host in facts.hosts if host.host in wrong_lookups[host.host] or _find_loopback_listeners(host)}
    blocked = []
    for connection in facts.failed_connections:
        has_wrong_address = connection.destination in misaddressed or connection.destination in wrong_lookups.get(connection.source, ())
        if indicates_blocked_port(connection.error, connection.is_listening) and not has_wrong_address:
            blocked.append(connection)
    return blocked


def _summarize_blocked_connections(blocked: Collection[FailedConnection]) -> str:
    """Return a sentence with the hosts and the ports. A single source is named, because its own rules may be the cause."""
    sources = sorted({connection.source for connection in blocked})
    destinations = sorted({connection.destination for connection in blocked})
    ports = _sort_ports({connection.ports for connection in blocked})
    origin = f" from {sources[0]}" if len(sources) == 1 else ""
    noun = "port" if len(ports) == 1 else "ports"
    return f"new TCP connections{origin} to {abbreviate_list(destinations)} ({noun} {abbreviate_list(ports)}) are blocked"


def _describe_host_pairs(blocked: Collection[FailedConnection]) -> str:
    ports_by_pair: dict[tuple[str, str, str], set[str]] = {}
    for connection in blocked:
        ports_by_pair.setdefault((connection.source, connection.destination, connection.error), set()).add(connection.ports)
    pairs = []
    for (source, destination, error), ports in sorted(ports_by_pair.items()):
        pairs.append(f"{source} -> {destination}: {', '.join(_sort_ports(ports))} ({error})")
    more = f" and {len(pairs) - SHOWN_DETAILS} more" if len(pairs) > SHOWN_DETAILS else ""
    return "; ".join(pairs[:SHOWN_DETAILS]) + more


def _sort_ports(ports: Collection[str]) -> list[str]:
    return sorted(ports, key=lambda port_range: [int(port) for port in port_range.split("-")])


RULES: tuple[Callable[[NetworkFacts, Findings], None], ...] = (
    check_name_resolution,
    check_planned_addresses,
    check_slow_lookups,
    check_loopback_listeners,
    check_blocked_ports,
)
