"""The filter that selects the peers whose names a host must resolve when the status report is collected."""

from collections.abc import Mapping, Sequence
from typing import Any

from ansible_collections.spark_ha.standalone.plugins.filter.endpoints import host_endpoint, is_address_unresolved
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.status.model import MASTER, WORKER, ZOOKEEPER
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.status.network_facts import select_groups_for_name_lookups

#: Maps each group to the variable with its service's port. The status probe connects to this port to test a peer's resolved address.
PORT_VARIABLES = {MASTER: "spark_master_webui_port", WORKER: "spark_worker_webui_port", ZOOKEEPER: "zookeeper_client_port"}


def peer_endpoints_to_probe(
    group_names: Sequence[str], groups: Mapping[str, Sequence[str]], hostvars: Mapping[str, Any], ensemble: bool
) -> str:
    """Return name:port of each peer, separated by commas. Peers whose address depends on missing facts are omitted."""
    wanted = [group for group in select_groups_for_name_lookups(group_names) if ensemble or group != ZOOKEEPER]
    ports = {host: PORT_VARIABLES[group] for group in wanted for host in groups.get(group, ())}
    peers = ((host, hostvars[host]) for host in ports)
    return ",".join(host_endpoint(host, variables, ports[host]) for host, variables in peers if not is_address_unresolved(variables))


class FilterModule:
    """Registers the filters of this file."""

    def filters(self) -> dict[str, Any]:
        """Return the filters by name."""
        return {"status_peers": peer_endpoints_to_probe}
