"""The filter that builds the scrape targets for Prometheus's file_sd_configs."""

from collections.abc import Iterable, Mapping, Sequence
from typing import Any


def scrape_targets(
    hosts: Sequence[str], endpoints: Sequence[str], peers: Iterable[Mapping[str, Any]], page: str, labels: Mapping[str, str]
) -> list[dict[str, Any]]:
    """Return one scrape target per host. ``endpoints`` has each host's ``address:port``, and ``page`` is the metrics path.

    The target uses the host's IP address from ``peers`` if it is known, because Prometheus may be unable to resolve the cluster's host
    names. The labels ``host`` and ``instance`` keep the names.
    """
    known = {str(peer["host"]): str(peer["ip"]) for peer in peers}
    entries = []
    for host, endpoint in zip(hosts, endpoints, strict=True):
        address, _, port = endpoint.rpartition(":")
        host_labels = {"host": host, "instance": endpoint, "__metrics_path__": page}
        entries.append({"targets": [f"{known.get(host) or address}:{port}"], "labels": {**labels, **host_labels}})
    return entries


class FilterModule:
    """Registers the filters of this file."""

    def filters(self) -> dict[str, Any]:
        """Return the filters by name."""
        return {"scrape_targets": scrape_targets}
