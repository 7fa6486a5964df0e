"""Derive from the inventory which ports of a host the other hosts must reach. No I/O."""

from __future__ import annotations

from collections.abc import Iterator, Mapping

from ansible_collections.spark_ha.standalone.plugins.module_utils import catalogue
from ansible_collections.spark_ha.standalone.plugins.module_utils.option_values import as_bool, as_int
from ansible_collections.spark_ha.standalone.plugins.module_utils.preflight.model import Inventory
from ansible_collections.spark_ha.standalone.plugins.module_utils.preflight.rules import listeners
from ansible_collections.spark_ha.standalone.plugins.module_utils.preflight.schema.request import NetworkRequest

#: The kinds of hosts that connect to a port, each with its inventory groups.
SOURCES = {
    "control": ("spark_masters", "zookeeper"),
    "zookeeper": ("zookeeper",),
    "masters": ("spark_masters",),
    "workers": ("spark_workers",),
    "applications": ("spark_masters", "spark_workers", "spark_clients", "spark_connect"),
    "spark": catalogue.SPARK_GROUPS,
}
#: Linux's default range for a listener that requests port 0.
RANDOM = "32768-60999"
#: The ports that users' machines must reach.
CLIENT_PORTS = ("spark_rest_port", "spark_master_webui_port", "spark_connect_port")
#: Browsers also need these ports, unless a secure cluster's masters proxy them.
PROXIED_PORTS = ("spark_worker_webui_port", "spark_history_port")
_SERVICE_SOURCES = {port.variable: port.sources for service in catalogue.SERVICES.values() for port in service.ports}


def request(inventory: Inventory, host: str) -> NetworkRequest:
    """Return the keys of SOURCES that include a host, the key for each of its ports and port ranges, and its ports for clients."""
    get = inventory.values[host].get
    groups = {group for group in catalogue.GROUPS if host in (inventory.ensemble() if group == "zookeeper" else inventory.members(group))}
    kinds = [kind for kind, members in SOURCES.items() if groups.intersection(members)]
    sources = _SERVICE_SOURCES | ({} if as_bool(get("cluster_secure")) else {"spark_history_port": ""})
    ports = {str(port): sources[variable] for port, variable, _, _ in listeners(inventory, host) if sources[variable]}
    if "workers" in kinds and get("spark_daemons") == "apache":
        ports[str(as_int(get("spark_worker_port")) or RANDOM)] = "masters"
    if "applications" in kinds:
        ports.update(_application_ranges(get))
    if "spark" in kinds and as_bool(get("ssh_trust_enabled")) and as_bool(get("ssh_trust_verify")):
        ports[str(as_int(get("ssh_trust_port")) or as_int(get("ansible_port")) or 22)] = "spark"
    return {"kinds": kinds, "ports": ports, "client_ports": _client_ports(inventory, host)}


def _client_ports(inventory: Inventory, host: str) -> list[int]:
    variables = CLIENT_PORTS if as_bool(inventory.get(host, "cluster_secure")) else CLIENT_PORTS + PROXIED_PORTS
    return sorted(port for port, variable, _, _ in listeners(inventory, host) if variable in variables)


def _application_ranges(get: catalogue.Get) -> Iterator[tuple[str, str]]:
    if as_bool(get("cluster_secure")):
        size = as_int(get("spark_port_range")) or 1
        starts = [as_int(get(name)) for name in ("spark_driver_port", "spark_block_manager_port")]
        if ui := as_int(get("spark_app_ui_port")):
            yield _range(ui + size, size), "masters"  # The HTTPS range follows the HTTP range, which needs no clients.
    else:
        defaults = get("spark_defaults") if isinstance(get("spark_defaults"), Mapping) else {}
        size = (as_int(defaults.get("spark.port.maxRetries", 16)) or 0) + 1
        starts = [as_int(defaults.get(name)) for name in ("spark.driver.port", "spark.blockManager.port")]
        starts.append(as_int(defaults.get("spark.driver.blockManager.port", starts[1])))
    for start in starts:
        yield _range(start, size) if start else RANDOM, "applications"


def _range(start: int, size: int) -> str:
    return f"{start}-{min(start + size - 1, 65535)}" if size > 1 else str(start)
