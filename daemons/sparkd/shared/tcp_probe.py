"""The network probe of preflight, the status and the masters: name lookups, and tests of TCP addresses and connections."""

from __future__ import annotations

import contextlib
import ipaddress
import queue
import socket
import struct
import threading
import time
from collections.abc import Callable, Collection
from typing import TypeVar

T = TypeVar("T")

LOOKUP_THREADS = 16
REFUSED = "refused"
TIMED_OUT = "timed out"
UNRESOLVED = "the name does not resolve"
#: With this value of SO_LINGER, closing a socket sends a reset.
_RESET_ON_CLOSE = struct.pack("ii", 1, 0)


def is_ip_address(text: str) -> bool:
    """Return whether a text is an IP address."""
    try:
        ipaddress.ip_address(text)
    except ValueError:
        return False
    return True


def is_loopback(address: str) -> bool:
    """Return whether a text is localhost, or an IPv4, IPv6 or IPv4-mapped loopback address."""
    try:
        return ipaddress.ip_address(address.removeprefix("::ffff:")).is_loopback
    except ValueError:
        return address == "localhost"


def resolve_name(name: str) -> list[str]:
    """Return a name's addresses in the order of use. The cluster's services use IPv6 only if a name has no IPv4 address."""
    return resolve_in_family(name, socket.AF_INET) or resolve_in_family(name, socket.AF_INET6)


def resolve_in_family(name: str, family: socket.AddressFamily) -> list[str]:
    """Return a name's addresses of one family, or an empty list if the lookup fails."""
    try:
        entries = socket.getaddrinfo(name, None, family, socket.SOCK_STREAM)
    except (OSError, UnicodeError):
        return []
    return list(dict.fromkeys(str(entry[4][0]) for entry in entries))


def look_up_in_parallel(look_up: Callable[[str], T], names: Collection[str], timeout_s: float) -> dict[str, T | None]:
    """Return the result of `look_up` for each name, or None if that call has not finished within the timeout."""
    results: dict[str, T | None] = dict.fromkeys(names)
    pending: queue.SimpleQueue[str] = queue.SimpleQueue()
    for name in names:
        pending.put(name)

    def look_up_pending_names() -> None:
        with contextlib.suppress(queue.Empty):
            while True:
                name = pending.get_nowait()
                results[name] = look_up(name)

    # getaddrinfo has no timeout. Run the lookups in daemon threads, so that a hanging lookup cannot delay the process's exit.
    threads = [threading.Thread(target=look_up_pending_names, daemon=True) for _ in range(min(LOOKUP_THREADS, len(names)))]
    deadline = time.monotonic() + timeout_s
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join(max(0.0, deadline - time.monotonic()))
    return dict(results)


def can_bind_address(address: str) -> bool:
    """Return whether a service could listen on an address. A host can also allow that for an address that it lacks."""
    try:
        with _create_socket(address) as probe:
            probe.bind((address, 0))
    except OSError:
        return False
    return True


def _create_socket(address: str) -> socket.socket:
    return socket.socket(socket.AF_INET6 if ":" in address else socket.AF_INET)


def probe_port(host: str, port: int, timeout_s: float) -> str:
    """Return why a connection fails, or an empty string if the port accepts it. The timeout does not limit the name lookup.

    The probe resets the connection instead of completing the handshake. The server therefore normally neither accepts nor logs it.
    If this thread pauses for more than 200 ms before the reset, Linux completes the handshake.
    """
    addresses = resolve_name(host)
    if not addresses:
        return UNRESOLVED
    try:
        with _create_socket(addresses[0]) as probe:
            probe.settimeout(timeout_s)
            probe.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, _RESET_ON_CLOSE)
            if hasattr(socket, "TCP_QUICKACK"):  # Linux then delays the handshake's last packet.
                probe.setsockopt(socket.IPPROTO_TCP, socket.TCP_QUICKACK, 0)
            probe.connect((addresses[0], port))
    except ConnectionRefusedError:
        return REFUSED
    except OSError as error:
        return (error.strerror or TIMED_OUT).lower()
    return ""


def indicates_blocked_port(error: str, is_listening: bool) -> bool:
    """Return whether a result of `probe_port` shows a blocked port. If no service listens, a refusal shows that the packets arrive."""
    return is_listening if error == REFUSED else error not in ("", UNRESOLVED)
