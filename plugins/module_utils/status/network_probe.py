"""Measure on a host how the cluster's names resolve and which addresses its ports listen on."""

from __future__ import annotations

import json
import re
from collections.abc import Sequence
from pathlib import Path
from typing import Any

from ..services.daemon_process import listening_addresses_by_port
from ..sparkd.shared import tcp_probe
from ..topology.boot_files import SAVED
from ..topology.etc_hosts import addresses_by_name

#: The probe also looks up names whose /etc/hosts entries have changed since the last deployment, up to this many.
MAX_CHANGED_NAMES = 60


def read_own_addresses() -> list[str]:
    """Return the IPv4 addresses of this host."""
    return sorted(set(re.findall(r"([\d.]+)\n\s+/32 host LOCAL", _read_text_or_empty("/proc/net/fib_trie"))))


def probe_names_and_listeners(own_name: str, peers: Sequence[str], timeout_s: float) -> dict[str, Any]:
    """Return the host's addresses, its listeners, and the lookups of its own name and of ``peers``, which are name:port."""
    deployed = _read_deployed_addresses()
    current = addresses_by_name(_read_text_or_empty("/etc/hosts").splitlines())
    changed = [name for name, addresses in deployed.items() if current.get(name) != addresses][:MAX_CHANGED_NAMES]
    ports = dict.fromkeys(changed, 0) | {name.lower(): int(port) for name, _, port in (peer.rpartition(":") for peer in peers)}
    own_name = own_name.lower()
    ports = {own_name: 0} | {name: port for name, port in ports.items() if name != own_name}
    names = tcp_probe.look_up_in_parallel(
        lambda name: resolve_name_and_probe_port(name, ports[name], deployed.get(name, ()), timeout_s), ports, 2 * timeout_s
    )
    own_lookup = names[own_name]
    return {
        "addresses": read_own_addresses(),
        "listeners": {str(port): sorted(addresses) for port, addresses in listening_addresses_by_port().items()},
        "names": names,
        "is_managed": own_name in deployed,
        "can_bind": not own_lookup or not own_lookup["addresses"] or tcp_probe.can_bind_address(own_lookup["addresses"][0]),
    }


def resolve_name_and_probe_port(name: str, port: int, deployed: Sequence[str], timeout_s: float) -> dict[str, Any]:
    """Return a name's addresses in the order of use, and whether ``port`` accepts connections at the first address.

    `deployed` has the addresses that site.yml wrote to /etc/hosts for this name. A connection is attempted only if the name resolves to
    another address. That address may still be valid, for example behind NAT.
    """
    addresses = tcp_probe.resolve_name(name)
    connects = False
    if port and addresses and addresses[0] not in deployed and not tcp_probe.is_loopback(addresses[0]):
        connects = not tcp_probe.probe_port(addresses[0], port, timeout_s)
    return {"addresses": addresses, "connects": connects}


def _read_deployed_addresses() -> dict[str, list[str]]:
    """Return the addresses that site.yml wrote to /etc/hosts, by name."""
    try:
        return dict(addresses_by_name(json.loads(_read_text_or_empty(SAVED))["lines"]))
    except (ValueError, KeyError, TypeError):
        return {}


def _read_text_or_empty(path: str) -> str:
    try:
        return Path(path).read_text(encoding="utf-8", errors="replace")
    except OSError:
        return ""
