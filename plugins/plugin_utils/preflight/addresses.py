"""Preflight rules for host names and addresses. No I/O."""

import ipaddress
import re
from collections.abc import Iterator
from typing import Any

from ...module_utils.formatting import format_name_list
from ...module_utils.option_values import as_int
from ...module_utils.sparkd.shared.tcp_probe import is_loopback
from .model import Inventory, Problem, format_value

#: Spark parses spark://host:port with java.net.URI, which rejects underscores and a last label that starts with a digit.
LABEL = r"[A-Za-z0-9](?:[A-Za-z0-9-]*[A-Za-z0-9])?"
NAME = re.compile(rf"(?:{LABEL}|(?:{LABEL}\.)+[A-Za-z](?:[A-Za-z0-9-]*[A-Za-z0-9])?)\.?")
WITH_PORT = re.compile(r"(?P<host>[^:]+|\[[0-9A-Fa-f:.]+\]):(?P<port>[0-9]+)")


def check_inventory(inventory: Inventory) -> list[Problem]:
    """Return the problems with host names, addresses and service users."""
    return [
        *_check_host_addresses(inventory),
        *_check_host_names(inventory),
        *_check_port_in_ansible_host(inventory),
        *_check_service_users(inventory),
        *_check_zookeeper_loopback(inventory),
    ]


def _ip_version(address: Any) -> int:
    """Return 4 or 6 for an address, 0 for a name."""
    try:
        return ipaddress.ip_address(str(address).strip("[]")).version
    except ValueError:
        return 0


def _check_host_names(inventory: Inventory) -> Iterator[Problem]:
    """Find names that Spark cannot put into its URLs."""
    for host in inventory.cluster_hosts():
        name = str(inventory.host_variable(host, "cluster_address") or "")
        for variable, value in (("cluster_address", name), ("cluster_ip", str(inventory.host_variable(host, "cluster_ip") or ""))):
            if _ip_version(value) == 6:
                yield Problem(
                    (host,),
                    variable,
                    format_value(variable, value),
                    "IPv6 is not supported for connections between cluster hosts.",
                    f"set {variable} to {'a name or ' if variable == 'cluster_address' else ''}an IPv4 address of {host}.",
                )
        login, at, address = name.rpartition("@")
        if at:
            yield Problem(
                (host,),
                "cluster_address",
                format_value("cluster_address", name),
                "A host name must not include a user name.",
                f"name the host {address}, and set ansible_user: {login}.",
            )
        elif name and not _ip_version(name) and host in inventory.spark_hosts() and not NAME.fullmatch(name):
            better = re.sub(r"[^A-Za-z0-9.-]+", "-", name).strip("-.")
            yield Problem(
                (host,),
                "cluster_address",
                format_value("cluster_address", name),
                f'Spark rejects this host name, so applications would fail with "{_invalid_host_name_error(inventory, host, name)}". '
                "A name may contain only letters, digits, hyphens and dots, and the part after the last dot must start with a letter.",
                f"rename the host in the inventory, or set a valid name for it, such as cluster_address: {better or 'spark-1'}.",
            )


def _invalid_host_name_error(inventory: Inventory, host: str, name: str) -> str:
    """Return Spark's error for an invalid host name, which differs between a master's host and a driver's host."""
    if host in inventory.hosts_in_group("spark_masters"):
        return f"Invalid master URL: spark://{name}:7077"
    return f"Invalid Spark URL: spark://HeartbeatReceiver@{name}:..."


def _check_port_in_ansible_host(inventory: Inventory) -> Iterator[Problem]:
    """Find values of ansible_host that include a port, which ssh would treat as part of the host name."""
    for host in inventory.cluster_hosts():
        match = WITH_PORT.fullmatch(str(inventory.host_variable(host, "ansible_host") or ""))
        if match and not _ip_version(match[0]):
            yield Problem(
                (host,),
                "ansible_host",
                format_value("ansible_host", match[0]),
                "The address must not include a port.",
                f"write ansible_host: {match['host'].strip('[]')} and ansible_port: {match['port']}.",
            )


def _check_service_users(inventory: Inventory) -> Iterator[Problem]:
    """Find service users that are root, or that Spark and ZooKeeper would share."""
    for variable, hosts in (("spark_user", inventory.spark_hosts()), ("zookeeper_user", inventory.zookeeper_hosts())):
        for value, same in inventory.group_hosts_by_value(variable, hosts):
            if value == "root":
                yield Problem(
                    same,
                    variable,
                    "root",
                    "The daemons must not run as root, and the roles would modify root's home directory.",
                    "choose another user.",
                )
            elif variable == "zookeeper_user" and any(inventory.host_variable(host, "spark_user") == value for host in same):
                yield Problem(
                    same,
                    variable,
                    format_value(variable, value),
                    "Spark and ZooKeeper cannot share a user: Spark's user needs a login shell, and ZooKeeper's user has none.",
                    "set spark_user and zookeeper_user to different users.",
                )


def _check_zookeeper_loopback(inventory: Inventory) -> Iterator[Problem]:
    """Find ZooKeeper servers that listen only on loopback although other hosts must connect to them."""
    for value, hosts in inventory.group_hosts_by_value("zookeeper_client_address", inventory.zookeeper_hosts()):
        if is_loopback(str(value)) and set(inventory.spark_hosts()) - set(hosts[:1]):
            yield Problem(
                hosts,
                "zookeeper_client_address",
                format_value("", value),
                "This is a loopback address, so masters on other hosts could not connect to ZooKeeper.",
                "remove the variable, or set it to an address that the masters can reach.",
            )


def _check_host_addresses(inventory: Inventory) -> Iterator[Problem]:
    """Find hosts that would have the same address, and loopback addresses that peers cannot reach."""
    yield from _check_duplicate_cluster_addresses(inventory)
    yield from _check_duplicate_ssh_addresses(inventory)
    yield from _check_loopback_addresses(inventory)


def _check_duplicate_cluster_addresses(inventory: Inventory) -> Iterator[Problem]:
    hosts = inventory.cluster_hosts()
    for variable in ("cluster_address", "cluster_ip"):
        for value, same in inventory.group_hosts_by_value(variable, hosts):
            if value and len(same) > 1:
                yield _duplicate_address_problem(variable, value, same)


def _check_duplicate_ssh_addresses(inventory: Inventory) -> Iterator[Problem]:
    by_ssh: dict[tuple[str, Any], list[str]] = {}
    for host in inventory.cluster_hosts():
        address = inventory.host_variable(host, "ansible_host")
        if address and not inventory.host_variable(host, "cluster_ip"):
            by_ssh.setdefault((str(address), None), []).append(host)
        elif address:
            # A host with an explicit cluster_ip may share its ssh address with other hosts, provided that the ssh ports differ.
            by_ssh.setdefault((str(address), as_int(inventory.host_variable(host, "ansible_port")) or 22), []).append(host)
    for (address, _), sharing in by_ssh.items():
        if len(sharing) > 1:
            yield _duplicate_address_problem("ansible_host", address, tuple(sharing))


def _check_loopback_addresses(inventory: Inventory) -> Iterator[Problem]:
    hosts = inventory.cluster_hosts()
    if len(hosts) < 2:
        return
    for host in hosts:
        address = str(inventory.host_variable(host, "cluster_ip") or inventory.host_variable(host, "ansible_host") or "")
        named = str(inventory.host_variable(host, "cluster_address") or "")
        bad = next((text for text in (address, named) if text and is_loopback(text)), None)
        if bad:
            yield Problem(
                (host,),
                "cluster_address" if bad == named else "cluster_ip",
                format_value("", bad),
                "This is a loopback address, so the other cluster hosts cannot reach this host.",
                f"set {'cluster_address' if bad == named else 'cluster_ip'} of {host} to an address that the other hosts can reach.",
            )


def _duplicate_address_problem(variable: str, value: Any, hosts: tuple[str, ...]) -> Problem:
    return Problem(
        hosts,
        variable,
        format_value(variable, value),
        f"{format_name_list(hosts)} have the same address, so their services and ports would conflict on one machine.",
        f"give each host its own {'ansible_host or cluster_ip' if variable == 'ansible_host' else variable}, "
        "or list the machine once and add it to several groups.",
    )
