"""Preflight rules for Spark Connect servers. No I/O."""

import re
from collections.abc import Iterator

from ...module_utils.connect import settings
from ...module_utils.formatting import format_name_list
from ...module_utils.install.settings.property_text import flatten_properties
from ...module_utils.option_values import as_bool, as_dict, as_int
from ...module_utils.preflight.schema.facts import FactsByHost
from ...module_utils.preflight.schema.request import NeedsByHost
from .model import Inventory, Problem, format_value
from .security import can_jobs_read_host_tls_key

BALANCER = "spark_connect_balancer"


def check_inventory(inventory: Inventory) -> Iterator[Problem]:
    """Find settings with which a server would not start, or would never get an executor."""
    servers = inventory.hosts_in_group(settings.GROUP)
    for version, hosts in inventory.group_hosts_by_value("spark_version", servers):
        if re.match(r"[0-3]\.", str(version)):
            fix = f"upgrade to Spark 4, or remove the group {settings.GROUP}."
            yield Problem(hosts, "spark_version", format_value("", version), "Connect servers need Spark 4 or later.", fix)
    for variable in ("spark_connect_cores", "spark_connect_idle_timeout_s"):
        for value, hosts in inventory.group_hosts_by_value(variable, servers):
            if (number := as_int(value)) is not None and number < 1:
                yield Problem(hosts, variable, format_value(variable, value), "The value must be positive.", "set it to 1 or more.")
    for value, hosts in inventory.group_hosts_by_value("spark_connect_properties", servers):
        for name in sorted(flatten_properties(as_dict(value) or {}).keys() & settings.RESERVED.keys()):
            yield Problem(hosts, "spark_connect_properties", name, "The role sets this property.", f"{settings.RESERVED[name]}.")
    yield from _check_executor_size(inventory, servers)
    yield from _check_queue_exists(inventory, servers)
    yield from _check_load_balancer(inventory, servers)


def _check_executor_size(inventory: Inventory, servers: list[str]) -> Iterator[Problem]:
    for host in servers:
        if as_bool(inventory.host_variable(host, "spark_auto_size")):  # The leader shrinks the executor to the limit.
            continue
        given: dict[str, str] = {}
        for variable in ("spark_defaults", "spark_connect_properties"):
            given |= flatten_properties(as_dict(inventory.host_variable(host, variable)) or {})
        limit, size = as_int(inventory.host_variable(host, "spark_connect_cores")) or 0, as_int(given.get("spark.executor.cores")) or 0
        if 0 < limit < size:
            problem = f"An executor has {size} cores (spark.executor.cores), so the server could not start one."
            yield Problem((host,), "spark_connect_cores", str(limit), problem, f"set it to {size} or more.")


def _check_queue_exists(inventory: Inventory, servers: list[str]) -> Iterator[Problem]:
    configured = [as_dict(inventory.host_variable(master, "spark_queues")) or {} for master in inventory.hosts_in_group("spark_masters")]
    names = sorted({"default", *(str(name) for queues in configured for name in queues)})
    for queue, hosts in inventory.group_hosts_by_value("spark_connect_queue", servers):
        if queue and str(queue) not in names:
            fix = f"use one of {format_name_list(names)}, or add the queue to spark_queues."
            yield Problem(hosts, "spark_connect_queue", format_value("", queue), "There is no such queue.", fix)


def _check_load_balancer(inventory: Inventory, servers: list[str]) -> Iterator[Problem]:
    def host_addresses(host: str) -> set[str]:
        return {host, *(str(inventory.host_variable(host, name)) for name in ("cluster_address", "cluster_ip", "ansible_host"))}

    for value, hosts in inventory.group_hosts_by_value(BALANCER, servers):
        name, shown = str(value or ""), format_value(BALANCER, value)
        if not name:
            continue
        if not re.fullmatch(r"[\w.-]+", name):
            fix = "write it without a scheme or a port. The port is spark_connect_balancer_port."
            yield Problem(hosts, BALANCER, shown, "This is not a host name or an IPv4 address.", fix)
        for host in hosts:
            port = as_int(inventory.host_variable(host, "spark_connect_balancer_port"))
            if name in host_addresses(host) and port == as_int(inventory.host_variable(host, "spark_connect_port")):
                problem = f"The load balancer and the Connect server would both listen on port {port} of {host}."
                yield Problem((host,), BALANCER, shown, problem, "change spark_connect_balancer_port or spark_connect_port.")
        masters = [host for host in inventory.hosts_in_group("spark_masters") if name in host_addresses(host) and host not in servers]
        if masters and as_bool(inventory.host_variable(masters[0], "cluster_secure", False)):
            problem = f"Submitted code can read the Connect hosts' certificates, which would be valid for the master {masters[0]}."
            # Jobs on the master's own host can already read a certificate for its name.
            is_new_access = can_jobs_read_host_tls_key(inventory, hosts[0]) and not can_jobs_read_host_tls_key(inventory, masters[0])
            yield Problem(hosts, BALANCER, shown, problem, "give the load balancer a DNS name of its own.", warning=not is_new_access)


def check_connect_jar_installed(needs: NeedsByHost, facts: FactsByHost) -> Iterator[Problem]:
    """Find the hosts whose installed distribution has no Connect server. The role checks a distribution that the run installs."""
    hosts = tuple(
        host
        for host, found in facts.items()
        if needs[host]["connect"] and found["spark_installed"] == needs[host]["spark_version"] and not found["spark_has_connect"]
    )
    if hosts:
        yield Problem(hosts, "spark_version", needs[hosts[0]]["spark_version"], settings.NO_JAR, settings.NO_JAR_FIX)
