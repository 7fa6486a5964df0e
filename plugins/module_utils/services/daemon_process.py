"""Read a daemon's command line and listening addresses from /proc."""

from __future__ import annotations

import contextlib
import socket
from collections.abc import Collection
from pathlib import Path

from .. import procfs, untrusted_files
from ..probes.proc import listening_addresses
from .unit_rules import describe_address_change, describe_loopback_only_binding, detect_daemon_implementation


def read_command_line(pid: int) -> list[bytes]:
    """Return a process's arguments; empty when there is no such process."""
    try:
        return Path(f"/proc/{pid}/cmdline").read_bytes().split(b"\0") if pid else []
    except OSError:
        return []


def resolve_ipv4_addresses(name: str) -> set[str]:
    """Return the IPv4 addresses that a name resolves to on this host."""
    try:
        return {str(entry[4][0]) for entry in socket.getaddrinfo(name, None, socket.AF_INET, socket.SOCK_STREAM)}
    except OSError:
        return set()


def listening_addresses_by_port() -> dict[int, set[str]]:
    """Return the addresses of each listening TCP port of this host."""
    found: dict[int, set[str]] = {}
    for entry in procfs.listening_sockets():
        found.setdefault(entry.local_port, set()).add(entry.local_ip)
    return found


def describe_stale_listen_address(pid: int, name: str, ports: Collection[int] | None = None) -> str:
    """Return a message if a process listens on an address that the host name `name` no longer resolves to.

    A daemon resolves its host name only once, at startup, so it needs a restart after an address change. The result is empty if the
    address is correct or unknown. Some daemons bind certain ports to loopback on purpose. For those, ``ports`` lists the ports that must
    not be on loopback.
    """
    try:
        now, bound = resolve_ipv4_addresses(name), listening_addresses(pid)
        named = (
            bound
            if ports is None
            else {address for port, found in listening_addresses_by_port().items() if port in ports for address in found}
        )
        return str(describe_address_change(name, now, bound) or describe_loopback_only_binding(name, now, named))
    except OSError:
        return ""


def read_recovery_mode(pid: int, mode_file: str | None = None) -> str:
    """Return the recovery mode of a running daemon (NONE by default), or an empty string if the process does not exist.

    Apache's daemons have the mode on their command line. sparkd's unit writes it to ``mode_file``.
    """
    arguments = read_command_line(pid)
    if not arguments:
        return ""
    if detect_daemon_implementation(arguments) == "sparkd" and mode_file:
        with contextlib.suppress(OSError):
            return str(untrusted_files.read_bytes(Path(mode_file)).decode(errors="replace").strip())
    given = [argument.partition(b"=")[2] for argument in arguments if argument.startswith(b"-Dspark.deploy.recoveryMode=")]
    return given[-1].decode(errors="replace").upper() if given else "NONE"
