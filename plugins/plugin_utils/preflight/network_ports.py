"""Derive from the inventory which ports of a host the other hosts must reach. No I/O."""

from collections.abc import Collection, Mapping
from typing import Any

from ...module_utils import service_definitions
from ...module_utils.option_values import as_bool, as_int
from ...module_utils.preflight.schema.request import NetworkRequest
from .model import Inventory

#: The kinds of hosts that connect to a port, each with its inventory groups.
SOURCES = {
    "control": ("spark_masters", "zookeeper"),
    "zookeeper": ("zookeeper",),
    "masters": ("spark_masters",),
    "workers": ("spark_workers",),
    "applications": ("spark_masters", "spark_workers", "spark_clients", "spark_connect"),
    "spark": service_definitions.SPARK_GROUPS,
}
#: Linux's default range for a listener that requests port 0.
RANDOM = "32768-60999"
#: The ports that users' machines must reach.
CLIENT_PORTS = ("spark_rest_port", "spark_master_webui_port", "spark_connect_port")
#: Browsers also need these ports, unless a secure cluster's masters proxy them.
PROXIED_PORTS = ("spark_worker_webui_port", "spark_history_port")
_SERVICE_SOURCES = {port.variable: port.sources for service in service_definitions.SERVICES.values() for port in service.ports}


def required_ports(inventory: Inventory, host: str) -> NetworkRequest:
    """Return the keys of SOURCES that include a host, the key for each of its ports and port ranges, and its ports for clients."""
    get = inventory.values[host].get
    groups = {
        group
        for group in service_definitions.GROUPS
        if host in (inventory.zookeeper_hosts() if group == "zookeeper" else inventory.hosts_in_group(group))
    }
    needs = _required_ports_without_ssh(groups, get)
    if "spark" in needs["kinds"] and as_bool(get("ssh_trust_enabled")) and as_bool(get("ssh_trust_verify")):
        needs["ports"][str(as_int(get("ssh_trust_port")) or as_int(get("ansible_port")) or 22)] = "spark"
    return needs


def required_ports_for_status(groups: Collection[str], get: service_definitions.Get) -> dict[str, Any]:
    """Return the same as `required_ports` for the status, and the ports that a failover needs. The services do not need ssh."""
    groups = [group for group in groups if group != "zookeeper" or not get("zookeeper_external")]
    needs = _required_ports_without_ssh(groups, get)
    failover_ports = [str(number) for number, port, _ in service_definitions.host_listening_ports(groups, get) if port.failover]
    if "masters" in needs["kinds"] and get("spark_daemons") == "sparkd":
        failover_ports.append(str(get("spark_rest_port")))  # sparkd's masters and workers download the jobs' files from this port.
    if "workers" in needs["kinds"]:
        # A new leader connects to the drivers, and to Apache's workers.
        failover_ports.append(_application_ports(get)[0])
        failover_ports += _apache_worker_ports(get)
    return {**needs, "failover_ports": failover_ports}


def _required_ports_without_ssh(groups: Collection[str], get: service_definitions.Get) -> NetworkRequest:
    kinds = [kind for kind, members in SOURCES.items() if set(groups).intersection(members)]
    is_secure = as_bool(get("cluster_secure"))
    listeners = [(number, port.variable) for number, port, _ in service_definitions.host_listening_ports(groups, get)]
    sources = _SERVICE_SOURCES | ({} if is_secure else {"spark_history_port": ""})
    ports = {str(number): sources[variable] for number, variable in listeners if sources[variable]}
    if "workers" in kinds:
        ports |= dict.fromkeys(_apache_worker_ports(get), "masters")
    if "applications" in kinds:
        ports |= dict.fromkeys(_driver_ui_ports(get), "masters")
        ports |= dict.fromkeys(_application_ports(get), "applications")
    client_variables = CLIENT_PORTS if is_secure else CLIENT_PORTS + PROXIED_PORTS
    client_ports = sorted(number for number, variable in listeners if variable in client_variables)
    return {"kinds": kinds, "ports": ports, "client_ports": client_ports}


def _apache_worker_ports(get: service_definitions.Get) -> list[str]:
    return [str(as_int(get("spark_worker_port")) or RANDOM)] if get("spark_daemons") == "apache" else []


def _driver_ui_ports(get: service_definitions.Get) -> list[str]:
    """Return the HTTPS range of a secure cluster's drivers. It follows the HTTP range, which needs no clients."""
    start = as_int(get("spark_app_ui_port"))
    size = as_int(get("spark_port_range")) or 1
    return [_format_port_range(start + size, size)] if start and as_bool(get("cluster_secure")) else []


def _application_ports(get: service_definitions.Get) -> list[str]:
    """Return the ranges of the drivers and of the block managers, in that order."""
    if as_bool(get("cluster_secure")):
        size = as_int(get("spark_port_range")) or 1
        starts = [as_int(get(name)) for name in ("spark_driver_port", "spark_block_manager_port")]
    else:
        defaults = get("spark_defaults") if isinstance(get("spark_defaults"), Mapping) else {}
        size = (as_int(defaults.get("spark.port.maxRetries", 16)) or 0) + 1
        starts = [as_int(defaults.get(name)) for name in ("spark.driver.port", "spark.blockManager.port")]
        starts.append(as_int(defaults.get("spark.driver.blockManager.port", starts[1])))
    return [_format_port_range(start, size) if start else RANDOM for start in starts]


def _format_port_range(start: int, size: int) -> str:
    return f"{start}-{min(start + size - 1, 65535)}" if size > 1 else str(start)
