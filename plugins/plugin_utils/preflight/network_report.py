"""Report the result of the network test, with the firewall rules that allow the blocked connections. No I/O."""

import shlex
from collections.abc import Collection, Iterator, Mapping, Sequence
from typing import Any, NamedTuple

from ...module_utils.formatting import format_name_list
from .network import Link, Nodes, connection_errors, plan_network_tests, representative_port

SHOWN_PAIRS = 20
#: The placeholder that the user replaces in the printed rules.
CLIENT_NETWORK = "CLIENT_NETWORK"


class RuleGroup(NamedTuple):
    """Hosts with equal values get the same rules. ``firewall`` is "ufw", "firewalld ZONE" or empty."""

    firewall: str
    client_ports: tuple[int, ...]


class Verdict(NamedTuple):
    """The result of the test. ``records`` has the new record of each host that passed."""

    error: str
    warnings: list[str]
    records: dict[str, str]


def evaluate_network_test(nodes: Nodes, results: Mapping[str, Mapping[str, Any]]) -> Verdict:
    """Evaluate the hosts' measurements. A problem is an error if it affects a new host, and otherwise a warning."""
    address_error = _unbindable_address_error(nodes, results)
    if address_error:
        return Verdict(address_error, [], {})
    tests = plan_network_tests(nodes)
    warnings = []
    found = connection_errors(nodes, {link for _, links in tests.values() for link in links}, results)
    if blocked := {link: error for link, error in found.items() if error}:
        firewalls = {name: result["firewall"] for name, result in results.items()}
        message = f"The network test failed. {describe_blocked_connections(nodes, blocked, firewalls)}"
        if any(nodes[link.source].new or nodes[link.destination].new for link in blocked):
            return Verdict(message, [], {})
        warnings.append(message)
    warnings += _untested_host_warnings(tests, found)
    return Verdict("", warnings, _records_of_passed_hosts(tests, found))


def _unbindable_address_error(nodes: Nodes, results: Mapping[str, Mapping[str, Any]]) -> str:
    """Return an error if the services of a new host cannot bind to its address, and otherwise an empty string."""
    foreign = [
        f"{name} ({node.ip})"
        for name, node in nodes.items()
        if node.new and {"control", "workers"}.intersection(node.kinds) and not results.get(name, {}).get("is_local", True)
    ]
    if not foreign:
        return ""
    return (
        f"The services cannot listen, because cluster_address resolves to an address that the host lacks: {format_name_list(foreign)}. "
        "Set cluster_address and cluster_ip to the host's private name and address, and keep a public address only in ansible_host. "
        "To skip this test, set preflight_network_test: false."
    )


def _untested_host_warnings(tests: Mapping[str, tuple[str, list[Link]]], errors: Mapping[Link, str]) -> Iterator[str]:
    untested = [name for name, (_, links) in tests.items() if any(link not in errors for link in links)]
    if untested:
        yield f"The network test of {format_name_list(untested)} is incomplete, because a host did not respond. The next run repeats it."


def _records_of_passed_hosts(tests: Mapping[str, tuple[str, list[Link]]], errors: Mapping[Link, str]) -> dict[str, str]:
    return {name: record for name, (record, links) in tests.items() if record and all(errors.get(link) == "" for link in links)}


def describe_blocked_connections(nodes: Nodes, blocked: Mapping[Link, str], firewalls: Mapping[str, str]) -> str:
    """Return the message for the blocked links. ``firewalls`` has "ufw", "firewalld ZONE" or "" for each tested host."""

    def format_host_with_ip(name: str) -> str:
        return f"{name} ({nodes[name].ip})"

    pairs: dict[tuple[str, str, str], list[str]] = {}
    for link, error in sorted(blocked.items()):
        pairs.setdefault((link.source, link.destination, error), []).append(link.ports)
    lines = ["These TCP connections are blocked:"]
    for (source, destination, error), ports in list(pairs.items())[:SHOWN_PAIRS]:
        lines.append(
            f"  {format_host_with_ip(source)} -> {format_host_with_ip(destination)}: "
            f"{', '.join(sorted(ports, key=representative_port))} ({error})"
        )
    if len(pairs) > SHOWN_PAIRS:
        lines.append(f"  and {len(pairs) - SHOWN_PAIRS} more pairs of hosts")
    lines += _describe_firewall_rules(nodes, _group_hosts_needing_rules(nodes, blocked, firewalls))
    lines.append("If an address is wrong, set that host's cluster_ip. To skip this test, set preflight_network_test: false.")
    return "\n".join(lines)


def _group_hosts_needing_rules(nodes: Nodes, blocked: Collection[Link], firewalls: Mapping[str, str]) -> dict[RuleGroup, list[str]]:
    """Group the hosts that need new rules."""
    firewall_by_host = {link.destination: firewalls[link.destination] for link in blocked}
    # One worker represents all workers. Rules for only that worker would make the test pass, although jobs would still fail.
    plain_workers = {name for name, node in nodes.items() if "workers" in node.kinds and "control" not in node.kinds}
    blocked_for_workers = {link.destination for link in blocked if "control" not in nodes[link.source].kinds}
    samples = sorted(blocked_for_workers & plain_workers)
    if samples:
        for name in plain_workers:
            firewall_by_host[name] = firewalls.get(name, firewalls[samples[0]])
    groups: dict[RuleGroup, list[str]] = {}
    for name, firewall in sorted(firewall_by_host.items()):
        groups.setdefault(RuleGroup(firewall, tuple(nodes[name].client_ports)), []).append(name)
    return groups


def _describe_firewall_rules(nodes: Nodes, destinations: Mapping[RuleGroup, Sequence[str]]) -> Iterator[str]:
    """Yield the lines with the rules. The hosts get all TCP ports, because libraries such as XGBoost choose their own."""
    addresses = sorted({node.ip for node in nodes.values() if node.ip})
    yield "Allow this inbound TCP traffic in the security group or firewall. A subnet in place of the addresses also admits future hosts."
    if any(group.client_ports for group in destinations):
        yield f"Replace {CLIENT_NETWORK} with the network of your users' machines, such as 198.51.100.0/24."
    for group, names in destinations.items():
        yield f"  destination {', '.join(f'{name} ({nodes[name].ip})' for name in names)}"
        yield f"    ports all  source {','.join(f'{address}/32' for address in addresses)}"
        if group.client_ports:
            yield f"    ports {','.join(map(str, group.client_ports))}  source {CLIENT_NETWORK}"
        if not group.firewall:
            continue
        program, _, zone = group.firewall.partition(" ")
        if program == "ufw":
            commands = _ufw_commands(addresses, group.client_ports)
        else:
            commands = _firewalld_commands(addresses, group.client_ports, zone)
        yield f"    For {program}, run as root on {', '.join(names)}:"
        yield from (f"      {command}" for command in commands)


def _ufw_commands(addresses: Sequence[str], client_ports: Sequence[int]) -> Iterator[str]:
    yield f"for ip in {shlex.join(addresses)}; do ufw prepend allow proto tcp from $ip; done"
    if client_ports:
        yield f"ufw prepend allow proto tcp from {CLIENT_NETWORK} to any port {','.join(map(str, client_ports))}"


def _firewalld_commands(addresses: Sequence[str], client_ports: Sequence[int], zone: str) -> Iterator[str]:
    """Yield commands that add each rule to the running and to the permanent configuration. A reload would discard runtime-only rules."""
    program = f"firewall-cmd --zone={shlex.quote(zone)}" if zone else "firewall-cmd"

    def format_add_rule_command(rule: str) -> str:
        return f"""for mode in '' --permanent; do {program} $mode --add-rich-rule="rule family=ipv4 {rule} accept"; done"""

    yield f"for ip in {shlex.join(addresses)}; do {format_add_rule_command('source address=$ip protocol value=tcp')}; done"
    if client_ports:
        rule = f"source address={CLIENT_NETWORK} port port=$port protocol=tcp"
        yield f"for port in {' '.join(map(str, client_ports))}; do {format_add_rule_command(rule)}; done"
