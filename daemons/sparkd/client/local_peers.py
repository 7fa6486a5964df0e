"""Identify the account at the other end of a loopback TCP connection, from Linux's socket tables."""

from __future__ import annotations

import contextlib
import os
import pwd
import socket
import sys
from collections.abc import Iterable
from ipaddress import IPv4Address, IPv6Address, ip_address
from pathlib import Path
from typing import Protocol

#: A JVM connects to 127.0.0.1 with an IPv6 socket, so an IPv4 connection can be in either table.
TABLES = (Path("/proc/net/tcp"), Path("/proc/net/tcp6"))
#: The kernel can omit a row if other sockets close while a table is read.
READS = 3
_ESTABLISHED = "01"

Endpoint = tuple[IPv4Address | IPv6Address, int]


class Connection(Protocol):
    """The methods that a socket and asyncio's wrapper of a socket share."""

    def getsockname(self) -> tuple[str, int]:
        """Return the local address."""

    def getpeername(self) -> tuple[str, int]:
        """Return the remote address. Raises OSError if the connection has been closed or reset."""


def _normalize_endpoint(host: str | bytes, port: int) -> Endpoint:
    """Return an endpoint in which an IPv4-mapped address is replaced by its IPv4 address."""
    address = ip_address(host)
    if isinstance(address, IPv6Address) and address.ipv4_mapped:
        return address.ipv4_mapped, port
    return address, port


def _parse_endpoint(text: str) -> Endpoint:
    """Parse a table's ADDRESS:PORT. The address consists of hexadecimal 32-bit words in the machine's byte order."""
    host, _, port = text.partition(":")
    words = [int(host[start : start + 8], 16).to_bytes(4, sys.byteorder) for start in range(0, len(host), 8)]
    return _normalize_endpoint(b"".join(words), int(port, 16))


def find_socket_uid(rows: Iterable[str], local: Endpoint, remote: Endpoint) -> int | None:
    """Return the uid of the open socket with these endpoints, or None."""
    for row in rows:
        _, row_local, row_remote, state, _, _, _, uid, _, inode, *_ = row.split()
        # A socket that its process has closed stays in the table with the inode 0, and can have root's uid.
        is_open = state == _ESTABLISHED and inode != "0"
        if is_open and _parse_endpoint(row_local) == local and _parse_endpoint(row_remote) == remote:
            return int(uid)
    return None


def _read_socket_tables() -> list[str]:
    rows = []
    for table in TABLES:
        with contextlib.suppress(OSError):  # A kernel without IPv6 has only one table.
            rows += table.read_text().splitlines()[1:]
    return rows


def peer_uid(connection: Connection) -> int | None:
    """Return the uid of an accepted connection's peer, or None if the peer has closed its socket or is not in the tables."""
    try:
        peer = _normalize_endpoint(*connection.getpeername()[:2])
        listener = _normalize_endpoint(*connection.getsockname()[:2])
        for _ in range(READS):
            uid = find_socket_uid(_read_socket_tables(), peer, listener)
            if uid is not None:
                connection.getpeername()  # After a reset, the row could belong to another account's new connection from the same port.
                return uid
    except OSError:
        return None
    return None


def can_identify_peers(host: str) -> bool:
    """Return whether a test connection on a loopback address is identified as this process's account. Raises OSError."""
    family, _, _, _, address = socket.getaddrinfo(host, 0, type=socket.SOCK_STREAM)[0]
    with socket.create_server(address, family=family) as server, socket.create_connection(server.getsockname()[:2]):
        accepted, _ = server.accept()
        with accepted:
            return peer_uid(accepted) == os.geteuid()


def account_name(uid: int) -> str:
    """Return the name of an account, or its uid if it has no name."""
    try:
        return pwd.getpwuid(uid).pw_name
    except KeyError:
        return str(uid)
