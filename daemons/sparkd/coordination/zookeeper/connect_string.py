"""Parses the server list of a ZooKeeper connect string. `sparkd.fence` imports this module, so it must have no slow imports."""

from __future__ import annotations

DEFAULT_PORT = "2181"


def add_default_port(server: str) -> str:
    """Return a server as host:port. An IPv6 address keeps its brackets."""
    return server if ":" in server and not server.endswith("]") else f"{server}:{DEFAULT_PORT}"


def parse_server_address(server: str) -> tuple[str, int]:
    """Return a server's host and port. Raises ValueError."""
    host, _, port = add_default_port(server).rpartition(":")
    if not host or not (port.isascii() and port.isdigit() and 0 < int(port) < 65536):
        raise ValueError(f"{server!r} is not host:port")
    return host.strip("[]"), int(port)


def parse_server_addresses(hosts: str) -> list[tuple[str, int]]:
    """Return the host and port of each server in a connect string that has no chroot. Raises ValueError."""
    return [parse_server_address(server.strip()) for server in hosts.split(",")]
