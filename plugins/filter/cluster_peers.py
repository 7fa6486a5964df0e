"""Filters that compute the cluster topology from the inventory and the gathered facts.

These filters are written for large clusters. Each access to ``hostvars[host]`` costs milliseconds, so one task computes the topology for
all hosts. Ansible also copies and templates a list element by element, so long lists are returned as single strings.
"""

import json
from collections import Counter
from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import Any

from jinja2 import Undefined

from ansible_collections.spark_ha.standalone.plugins.filter.endpoints import host_endpoint, is_address_unresolved, sort_in_deployed_order
from ansible_collections.spark_ha.standalone.plugins.module_utils.service_definitions import GROUPS, JOB_GROUPS, SPARK_GROUPS
from ansible_collections.spark_ha.standalone.plugins.module_utils.sparkd.shared.tcp_probe import is_ip_address

type Groups = Mapping[str, Sequence[str]]
#: The value of cluster_layout.
type Layout = Mapping[str, str]

#: Maps each inventory group to the variable with its service's port. Every host's configuration contains these services' endpoints.
ENDPOINTS = {"spark_masters": "spark_master_port", "zookeeper": "zookeeper_client_port", "spark_history": "spark_history_port"}


def spark_hosts(groups: Groups) -> list[str]:
    """Return the hosts that have Spark installed, masters first."""
    return list(dict.fromkeys(host for group in SPARK_GROUPS for host in groups.get(group, ())))


def cluster_peers(groups: Groups, hostvars: Mapping[str, Any]) -> list[dict[str, Any]]:
    """Return one entry for each cluster host, in inventory order.

    - ``host``: the inventory name.
    - ``address``: cluster_address, or the inventory name if that cannot be evaluated.
    - ``ip``: the first IPv4 address among cluster_ip, cluster_address, ansible_host and the default address in the facts. It is empty
      if the address requires facts that are missing, because the host is unreachable or excluded by --limit. The filters
      that take a layout replace it with the address that preflight selected.
    - ``names``: the names for /etc/hosts. The short name is included only if it is unique.
    - ``port``: the port of sshd.
    - ``host_keys``: the public host keys from the facts, as ``type key``.
    """
    return [peer for peer, _ in peers_with_variables(groups, hostvars)]


def cluster_topology(groups: Groups, hostvars: Mapping[str, Any], layout: Layout | None = None) -> dict[str, Any]:
    """Return the peers for /etc/hosts, the lines of Spark's conf/workers, and the master, ZooKeeper and history server endpoints."""
    members = {group: set(groups.get(group, ())) for group in ENDPOINTS}
    endpoints: dict[str, dict[str, str]] = {variable: {} for variable in ENDPOINTS.values()}
    peers, addresses = [], {}
    for peer, variables in peers_with_variables(groups, hostvars, layout):
        host = peer["host"]
        peers.append({name: peer[name] for name in ("host", "ip", "names")})
        addresses[host] = peer["address"]
        for group, variable in ENDPOINTS.items():
            if host in members[group] and not is_address_unresolved(variables):
                endpoints[variable][host] = host_endpoint(host, variables, variable)
    workers = sort_in_deployed_order([addresses[host] for host in groups.get("spark_workers", ())], layout, "spark_workers")
    return {"peers": json.dumps(peers), "worker_count": len(workers), "worker_lines": _join_address_lines(workers), "endpoints": endpoints}


def worker_lines(groups: Groups, hostvars: Mapping[str, Any], topology: Mapping[str, Any]) -> str:
    """Return the content of conf/workers, with one worker address per line.

    `topology` is an earlier result of `cluster_topology`. Its text is reused if the number of workers has not changed.
    """
    workers = groups.get("spark_workers", ())
    if topology.get("worker_count") == len(workers):
        return str(topology["worker_lines"])
    return _join_address_lines(_cluster_address(host, hostvars[host]) for host in workers)


def ssh_peers_json(
    groups: Groups,
    hostvars: Mapping[str, Any],
    hosts_in_run: Iterable[str],
    key_variable: str,
    layout: Layout | None = None,
    full_mesh: bool = True,
) -> str:
    """Return the Spark hosts as input for the modules ssh_peers and ssh_mesh.

    ``key_variable`` names the variable in which each host registered its public key (the result of ssh_user_key).
    The user keys and host keys are all read over Ansible's authenticated ssh connection. Unverified ssh-keyscan output is never used.
    Without ``full_mesh``, the hosts that run submitted code are marked as exposed.
    """
    exposed = set() if full_mesh else {host for group in JOB_GROUPS for host in groups.get(group, ())}
    members, masters, in_run = set(spark_hosts(groups)), set(groups.get("spark_masters", ())), set(hosts_in_run)
    return json.dumps(
        [
            {
                **{name: peer[name] for name in ("host", "address", "port", "host_keys")},
                "names": [name for name in dict.fromkeys([*peer["names"], peer["address"], peer["ip"]]) if name],
                **_public_key_and_source_ips(variables.get(key_variable) or {}, peer["ip"]),
                "master": peer["host"] in masters,
                "in_run": peer["host"] in in_run,
                "exposed": peer["host"] in exposed,
            }
            for peer, variables in peers_with_variables(groups, hostvars, layout)
            if peer["host"] in members
        ]
    )


def _public_key_and_source_ips(result: Mapping[str, Any], ip: str) -> dict[str, Any]:
    """Return a host's public key and its source addresses. Behind NAT, ``ip`` is not among the host's own addresses."""
    sources = list(result.get("sources", ()))
    return {"key": str(result.get("public_key", "")), "sources": sorted({*sources, ip} - {""}) if sources else []}


def first_login_hosts(groups: Groups, hostvars: Mapping[str, Any]) -> list[str]:
    """Return a host pattern for the cluster hosts that set ssh_trust_first_login_password.

    ``hostvars`` is empty before the first play, and with --syntax-check or --list-hosts. The pattern then matches no host.
    """
    hosts = _cluster_host_names(groups) if hostvars else []
    # Ansible rejects an empty host pattern, so "!all" is returned to match no host.
    return [host for host in hosts if str(_variable_or_default(hostvars[host], "ssh_trust_first_login_password", ""))] or ["!all"]


def _cluster_host_names(groups: Groups) -> list[str]:
    members = {host for group in GROUPS for host in groups.get(group, ())}
    return [host for host in groups.get("all", ()) if host in members]


def peers_with_variables(
    groups: Groups, hostvars: Mapping[str, Any], layout: Layout | None = None
) -> Iterator[tuple[dict[str, Any], Mapping[str, Any]]]:
    """Yield the entry and the variables of each cluster host."""
    members = sort_in_deployed_order(_cluster_host_names(groups), layout, "all")
    selected = json.loads((layout or {}).get("addresses", "{}"))
    short = Counter(_short_host_name(host) for host in members)
    for host in members:
        variables = hostvars[host]
        facts = variables.get("ansible_facts") or {}
        address = _cluster_address(host, variables)
        candidates = [] if is_address_unresolved(variables) else _ip_address_candidates(variables, facts, address)
        ip = selected.get(host, next((text for text in candidates if is_ip_address(text) and ":" not in text), ""))
        own = [address, host, *([_short_host_name(host)] if short[_short_host_name(host)] == 1 else [])]
        names = [name for name in dict.fromkeys(own) if not is_ip_address(name)]
        keys = []
        for kind in ("ed25519", "ecdsa", "rsa"):
            key = facts.get(f"ssh_host_key_{kind}_public")
            if key:
                keys.append(f"{facts.get(f'ssh_host_key_{kind}_public_keytype', f'ssh-{kind}')} {key}")
        port = int(variables.get("ssh_trust_port") or variables.get("ansible_port") or 22)
        yield {"host": host, "address": address, "ip": ip, "names": names, "port": port, "host_keys": keys}, variables


def _variable_or_default(variables: Mapping[str, Any], name: str, default: str) -> Any:
    value = variables.get(name)
    return default if value is None or isinstance(value, Undefined) else value


def _cluster_address(host: str, variables: Mapping[str, Any]) -> str:
    return str(_variable_or_default(variables, "cluster_address", host) or host)


def _join_address_lines(addresses: Iterable[str]) -> str:
    return "".join(f"{address}\n" for address in addresses)


def _short_host_name(host: str) -> str:
    return host if is_ip_address(host) else host.split(".")[0]


def _ip_address_candidates(variables: Mapping[str, Any], facts: Mapping[str, Any], address: str) -> list[str]:
    default = facts.get("default_ipv4") or {}
    return [str(variables.get("cluster_ip") or ""), address, str(variables.get("ansible_host") or ""), str(default.get("address") or "")]


class FilterModule:
    """Registers the filters of this file."""

    def filters(self) -> dict[str, Any]:
        """Return the filters by name."""
        return {
            "spark_hosts": spark_hosts,
            "cluster_peers": cluster_peers,
            "cluster_topology": cluster_topology,
            "worker_lines": worker_lines,
            "ssh_peers_json": ssh_peers_json,
            "first_login_hosts": first_login_hosts,
        }
