"""Filters that list and name the Spark Connect servers."""

import re
from collections.abc import Mapping, Sequence
from typing import Any

from ansible_collections.spark_ha.standalone.plugins.filter.cluster_peers import cluster_peers
from ansible_collections.spark_ha.standalone.plugins.filter.endpoints import host_endpoint
from ansible_collections.spark_ha.standalone.plugins.module_utils.connect.settings import application_name


def connect_server_endpoints(hosts: Sequence[str], hostvars: Mapping[str, Any]) -> list[dict[str, str]]:
    """Return each server's name and endpoint. IP addresses are preferred, because a host outside the cluster may not resolve the names."""
    servers = []
    for peer in cluster_peers({"all": hosts, "spark_connect": hosts}, hostvars):
        port = host_endpoint(peer["host"], hostvars[peer["host"]], "spark_connect_port").rpartition(":")[2]
        servers.append(
            {"name": re.sub(r"[^\w.:-]", "_", peer["host"], flags=re.ASCII), "endpoint": f"{peer['ip'] or peer['address']}:{port}"}
        )
    return servers


class FilterModule:
    """Registers the filters of this file."""

    def filters(self) -> dict[str, Any]:
        """Return the filters by name."""
        return {"connect_application": application_name, "connect_servers": connect_server_endpoints}
