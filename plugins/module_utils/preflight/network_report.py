"""Report the result of the network test, with the firewall rules that allow the blocked connections. No I/O."""

from __future__ import annotations

import shlex
from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import Any, NamedTuple

from ansible_collections.spark_ha.standalone.plugins.module_utils.preflight.model import name_list
from ansible_collections.spark_ha.standalone.plugins.module_utils.preflight.network import Link, Nodes, outcomes, plan, tested_port

SHOWN_PAIRS = 20
#: A ufw rule can have 15 ports, and a range counts as two.
UFW_PORTS = 7

#: Source addresses, and the ports that they must reach.
Rule = tuple[Sequence[str], Sequence[str]]


class Verdict(NamedTuple):
    """The result of the test. ``records`` has the new record of each host that passed."""

    error: str
    warnings: list[str]
    records: dict[str, str]


def verdict(nodes: Nodes, results: Mapping[str, Mapping[str, Any]]) -> Verdict:
    """Evaluate the hosts' measurements. A problem is an error if it affects a new host, and otherwise a warning."""
    address_error = _check_own_addresses(nodes, results)
    if address_error:
        return Verdict(address_error, [], {})
    tests = plan(nodes)
    warnings = []
    found = outcomes(nodes, {link for _, links in tests.values() for link in links}, results)
    if blocked := {link: error for link, error in found.items() if error}:
        message = _report(nodes, blocked, {name: result["firewall"] for name, result in results.items()})
        if any(nodes[link.source].new or nodes[link.destination].new for link in blocked):
            return Verdict(message, [], {})
        warnings.append(message)
    warnings += _report_untested(tests, found)
    return Verdict("", warnings, _select_passed_records(tests, found))


def _check_own_addresses(nodes: Nodes, results: Mapping[str, Mapping[str, Any]]) -> str:
    """Return an error if the services of a new host cannot bind to its address, and otherwise an empty string."""
    foreign = [
        f"{name} ({node.ip})"
        for name, node in nodes.items()
        if node.new and {"control", "workers"}.intersection(node.kinds) and not results.get(name, {}).get("is_local", True)
    ]
    if not foreign:
        return ""
    return (
        f"The services cannot listen, because cluster_address resolves to an address that the host lacks: {name_list(foreign)}. "
        "Set cluster_address and cluster_ip to the host's private name and address, and keep a public address only in ansible_host. "
        "To skip this test, set preflight_network_test: false."
    )


def _report_untested(tests: Mapping[str, tuple[str, list[Link]]], errors: Mapping[Link, str]) -> Iterator[str]:
    untested = [name for name, (_, links) in tests.items() if any(link not in errors for link in links)]
    if untested:
        yield f"The network test of {name_list(untested)} is incomplete, because a host did not respond. The next run repeats it."


def _select_passed_records(tests: Mapping[str, tuple[str, list[Link]]], errors: Mapping[Link, str]) -> dict[str, str]:
    return {name: record for name, (record, links) in tests.items() if record and all(errors.get(link) == "" for link in links)}


def _report(nodes: Nodes, blocked: Mapping[Link, str], firewalls: Mapping[str, str]) -> str:
    """Return the message for the blocked links. ``firewalls`` has "ufw", "firewalld ZONE" or "" for each tested host."""

    def labelled(name: str) -> str:
        return f"{name} ({nodes[name].ip})"

    pairs: dict[tuple[str, str, str], list[str]] = {}
    for link, error in sorted(blocked.items()):
        pairs.setdefault((link.source, link.destination, error), []).append(link.ports)
    lines = ["The network test failed. These TCP connections are blocked:"]
    for (source, destination, error), ports in list(pairs.items())[:SHOWN_PAIRS]:
        lines.append(f"  {labelled(source)} -> {labelled(destination)}: {', '.join(sorted(ports, key=tested_port))} ({error})")
    if len(pairs) > SHOWN_PAIRS:
        lines.append(f"  and {len(pairs) - SHOWN_PAIRS} more pairs of hosts")
    lines.append("Allow this inbound TCP traffic in the security group or firewall. The rules list all hosts that need the ports.")
    for (firewall, closed), names in _destinations(nodes, blocked, firewalls).items():
        rules = _rules(nodes, closed)
        lines.append(f"  destination {', '.join(map(labelled, names))}")
        lines += [f"    ports {','.join(ports)}  source {','.join(f'{ip}/32' for ip in sources)}" for sources, ports in rules]
        if firewall:
            lines.append(f"    For {firewall.split()[0]}, run as root on {', '.join(names)}:")
            lines += [f"      {command}" for command in _commands(firewall, rules)]
    lines.append("If an address is wrong, set that host's cluster_ip. To skip this test, set preflight_network_test: false.")
    return "\n".join(lines)


def _destinations(
    nodes: Nodes, blocked: Iterable[Link], firewalls: Mapping[str, str]
) -> dict[tuple[str, frozenset[tuple[str, str]]], list[str]]:
    """Group the hosts by their firewall and their blocked entries of Node.ports."""
    closed: dict[str, set[str]] = {}
    sampled: dict[str, str] = {}
    for source, destination, ports in blocked:
        closed.setdefault(destination, set()).add(ports)
        if "workers" in nodes[destination].kinds and "control" not in (*nodes[source].kinds, *nodes[destination].kinds):
            sampled[ports] = firewalls[destination]
    groups: dict[tuple[str, frozenset[tuple[str, str]]], list[str]] = {}
    for name, node in sorted(nodes.items()):
        # One worker represents all workers. Rules for only that worker would make the test pass, although jobs would still fail.
        assumed = [ports for ports in sampled if ports in node.ports and "workers" in node.kinds and "control" not in node.kinds]
        if entries := frozenset((ports, node.ports[ports]) for ports in (*closed.get(name, ()), *assumed)):
            groups.setdefault((firewalls[name] if name in firewalls else sampled[assumed[0]], entries), []).append(name)
    return groups


def _rules(nodes: Nodes, closed: Iterable[tuple[str, str]]) -> list[Rule]:
    rules: dict[tuple[str, ...], list[str]] = {}
    for ports, kind in sorted(closed, key=lambda entry: tested_port(entry[0])):
        rules.setdefault(tuple(sorted({node.ip for node in nodes.values() if node.ip and kind in node.kinds})), []).append(ports)
    return list(rules.items())


def _commands(firewall: str, rules: Iterable[Rule]) -> Iterator[str]:
    program, _, zone = firewall.partition(" ")
    for sources, ports in rules:
        loop = f"for ip in {shlex.join(sources)}; do"
        if program == "ufw":
            for start in range(0, len(ports), UFW_PORTS):
                listed = ",".join(ports[start : start + UFW_PORTS]).replace("-", ":")
                yield f"{loop} ufw prepend allow proto tcp from $ip to any port {listed}; done"
        else:
            command = shlex.join(["firewall-cmd", "--permanent", *([f"--zone={zone}"] if zone else [])])
            rule = "rule family=ipv4 source address=$ip port port=$port protocol=tcp accept"
            yield f'{loop} for port in {" ".join(ports)}; do {command} --add-rich-rule="{rule}"; done; done'
    if program == "firewalld":
        yield "firewall-cmd --reload"
