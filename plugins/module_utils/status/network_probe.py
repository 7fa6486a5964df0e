"""Measure on a host how the cluster's names resolve and which addresses its ports listen on."""

from __future__ import annotations

import contextlib
import json
import queue
import re
import socket
import threading
import time
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

from ansible_collections.spark_ha.standalone.plugins.module_utils.services.daemon_process import listeners
from ansible_collections.spark_ha.standalone.plugins.module_utils.services.unit_rules import is_loopback
from ansible_collections.spark_ha.standalone.plugins.module_utils.topology.boot_files import SAVED
from ansible_collections.spark_ha.standalone.plugins.module_utils.topology.etc_hosts import addresses_by_name

#: The probe also looks up names whose /etc/hosts entries have changed since the last deployment, up to this many.
MAX_CHANGED_NAMES = 60
THREADS = 16


def own_addresses() -> list[str]:
    """Return the IPv4 addresses of this host."""
    return sorted(set(re.findall(r"([\d.]+)\n\s+/32 host LOCAL", _read("/proc/net/fib_trie"))))


def probe(own_name: str, peers: Sequence[str], timeout_s: float) -> dict[str, Any]:
    """Return the host's addresses, its listeners, and the lookups of its own name and of ``peers``, which are name:port."""
    deployed = _deployed()
    current = addresses_by_name(_read("/etc/hosts").splitlines())
    changed = [name for name, addresses in deployed.items() if current.get(name) != addresses][:MAX_CHANGED_NAMES]
    ports = dict.fromkeys(changed, 0) | {name.lower(): int(port) for name, _, port in (peer.rpartition(":") for peer in peers)}
    own_name = own_name.lower()
    names = look_up_all({own_name: 0} | {name: ports[name] for name in ports if name != own_name}, deployed, timeout_s)
    own_lookup = names[own_name]
    return {
        "addresses": own_addresses(),
        "listeners": {str(port): sorted(addresses) for port, addresses in listeners().items()},
        "names": names,
        "is_managed": own_name in deployed,
        "can_bind": not own_lookup or not own_lookup["addresses"] or _can_bind(own_lookup["addresses"][0]),
    }


def _can_bind(address: str) -> bool:
    """Return whether a service could listen on an address. A host can also allow that for an address that it lacks."""
    try:
        with socket.socket(socket.AF_INET6 if ":" in address else socket.AF_INET) as test:
            test.bind((address, 0))
    except OSError:
        return False
    return True


def look_up(name: str, port: int, deployed: Sequence[str], timeout_s: float) -> dict[str, Any]:
    """Return a name's addresses in the order of use, and whether ``port`` accepts connections at the first address.

    `deployed` has the addresses that site.yml wrote to /etc/hosts for this name. A connection is attempted only if the name resolves to
    another address. That address may still be valid, for example behind NAT.
    """
    try:
        entries = socket.getaddrinfo(name, None, socket.AF_INET, socket.SOCK_STREAM)
    except (OSError, UnicodeError):
        try:
            entries = socket.getaddrinfo(name, None, socket.AF_INET6, socket.SOCK_STREAM)
        except (OSError, UnicodeError):
            entries = []
    addresses = list(dict.fromkeys(str(entry[4][0]) for entry in entries))
    connects = False
    if port and addresses and addresses[0] not in deployed and not is_loopback(addresses[0]):
        with contextlib.suppress(OSError), socket.create_connection((addresses[0], port), timeout_s):
            connects = True
    return {"addresses": addresses, "connects": connects}


def look_up_all(ports: Mapping[str, int], deployed: Mapping[str, Sequence[str]], timeout_s: float) -> dict[str, dict[str, Any] | None]:
    """Look up the names in parallel. The result is None for a lookup that did not finish within twice the timeout."""
    results: dict[str, dict[str, Any] | None] = dict.fromkeys(ports)
    pending: queue.SimpleQueue[str] = queue.SimpleQueue()
    for name in ports:
        pending.put(name)

    def work() -> None:
        with contextlib.suppress(queue.Empty):
            while True:
                name = pending.get_nowait()
                results[name] = look_up(name, ports[name], deployed.get(name, ()), timeout_s)

    # getaddrinfo has no timeout. Run the lookups in daemon threads, so that a hanging lookup cannot delay the module's exit.
    threads = [threading.Thread(target=work, daemon=True) for _ in range(min(THREADS, len(ports)))]
    deadline = time.monotonic() + 2 * timeout_s
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join(max(0.0, deadline - time.monotonic()))
    return dict(results)


def _deployed() -> dict[str, list[str]]:
    """Return the addresses that site.yml wrote to /etc/hosts, by name."""
    try:
        return dict(addresses_by_name(json.loads(_read(SAVED))["lines"]))
    except (ValueError, KeyError, TypeError):
        return {}


def _read(path: str) -> str:
    try:
        return Path(path).read_text(encoding="utf-8", errors="replace")
    except OSError:
        return ""
