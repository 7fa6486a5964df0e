"""Test whether new TCP connections reach a port. The masters and the roles share this module."""

from __future__ import annotations

import socket
import struct

REFUSED = "refused"
TIMED_OUT = "timed out"
UNRESOLVED = "the name does not resolve"
#: With this value of SO_LINGER, closing a socket sends a reset.
_RESET_ON_CLOSE = struct.pack("ii", 1, 0)


def connect(host: str, port: int, timeout_s: float) -> str:
    """Return why a connection fails, or an empty string if the port accepts it. The timeout does not limit the name lookup.

    The probe resets the connection instead of completing the handshake. The server therefore normally neither accepts nor logs it.
    If this thread pauses for more than 200 ms before the reset, Linux completes the handshake.
    """
    try:
        entries = socket.getaddrinfo(host, port, type=socket.SOCK_STREAM)
    except (OSError, UnicodeError):
        return UNRESOLVED
    # The cluster's services prefer IPv4.
    family, kind, protocol, _, address = next((entry for entry in entries if entry[0] == socket.AF_INET), entries[0])
    try:
        with socket.socket(family, kind, protocol) as probe:
            probe.settimeout(timeout_s)
            probe.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, _RESET_ON_CLOSE)
            if hasattr(socket, "TCP_QUICKACK"):  # Linux then delays the handshake's last packet.
                probe.setsockopt(socket.IPPROTO_TCP, socket.TCP_QUICKACK, 0)
            probe.connect(address)
    except ConnectionRefusedError:
        return REFUSED
    except OSError as error:
        return (error.strerror or TIMED_OUT).lower()
    return ""
