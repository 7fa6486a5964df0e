"""Filters that turn inventory hosts into addresses and endpoints."""

from collections.abc import Iterable, Mapping
from functools import cache
from pathlib import Path
from typing import Any

import yaml
from jinja2 import Undefined

#: The default ports are read from this file, because hostvars does not contain role defaults.
DEFAULTS = Path(__file__).resolve().parents[2] / "roles/cluster/defaults/main.yml"

#: A cache of the hosts whose address has been evaluated successfully. Every role of every play calls `unresolved_hosts` for all hosts,
#: and reading hostvars each time would be slow.
_resolved: set[str] = set()


@cache
def _load_cluster_role_defaults() -> Mapping[str, Any]:
    # Prefer the faster C parser. Every task runs in a new process, so this file is parsed many times per playbook run.
    return dict(yaml.load(DEFAULTS.read_text(encoding="utf-8"), getattr(yaml, "CSafeLoader", yaml.SafeLoader)))  # noqa: S506 - both are safe


def host_endpoint(host: str, variables: Mapping[str, Any], port_variable: str, default_port: int | None = None) -> str:
    """Return ``address:port`` from the variables of one host."""
    default = _load_cluster_role_defaults()[port_variable] if default_port is None else default_port
    return f"{variables.get('cluster_address', host)}:{int(variables.get(port_variable, default))}"


def host_endpoints(
    hosts: Iterable[str],
    hostvars: Mapping[str, Any],
    port_variable: str,
    default_port: int | None = None,
    topology: Mapping[str, Any] | None = None,
) -> list[str]:
    """Return ``address:port`` for each host, in the given order.

    The address is the host's ``cluster_address``, by default its inventory name. The port is the host's ``port_variable``, by default
    ``default_port`` or else the default of the role cluster. Endpoints that ``topology`` already contains are not computed again.
    """
    known = (topology or {}).get("endpoints", {}).get(port_variable, {})
    return [known.get(host) or host_endpoint(host, hostvars[host], port_variable, default_port) for host in hosts]


def sort_in_deployed_order(items: Iterable[str], layout: Mapping[str, str] | None, group: str) -> list[str]:
    """Sort names or endpoints by a group's deployed order in cluster_layout. New hosts follow in the given order."""
    ranks = {name: rank for rank, name in enumerate((layout or {}).get(group, "").lower().split())}
    return sorted(items, key=lambda item: ranks.get(item.partition(":")[0].lower(), len(ranks)))


def is_address_unresolved(variables: Mapping[str, Any]) -> bool:
    """Return whether a host's ``cluster_address`` or ``cluster_ip`` cannot be evaluated yet, usually because it refers to a fact."""
    return any(isinstance(variables.get(name), Undefined) for name in ("cluster_address", "cluster_ip"))


def unresolved_hosts(hosts: Iterable[str], hostvars: Mapping[str, Any]) -> list[str]:
    """Return the hosts whose address cannot be evaluated yet."""
    names = list(hosts)
    _resolved.update([host for host in names if host not in _resolved and not is_address_unresolved(hostvars[host])])
    return [host for host in names if host not in _resolved]


class FilterModule:
    """Registers the filters of this file."""

    def filters(self) -> dict[str, Any]:
        """Return the filters by name."""
        return {"endpoints": host_endpoints, "in_order": sort_in_deployed_order, "unresolved_hosts": unresolved_hosts}
