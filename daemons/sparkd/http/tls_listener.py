"""Accepts TLS connections, and also plain HTTP connections on the same port so that the server can respond with a redirect or an error."""

from __future__ import annotations

import asyncio
import asyncio.sslproto
import socket
import ssl
from collections.abc import Callable

from ..util.admission import AdmissionPolicy

#: The first byte of a TLS connection: the record type "handshake" (RFC 8446, 5.1).
TLS_HANDSHAKE = b"\x16"
#: Seconds that a client may take to complete the handshake, and to confirm the end of a connection.
TIMEOUT_S = 10.0
#: Maximum bytes per read from an HTTP connection. This is the size of a TLS record.
READ_BYTES = 16 * 1024


class TlsListener:
    """A protocol factory for `create_server`. Handshakes count towards `limit`, which is the server's admission policy or a number."""

    def __init__(self, context: ssl.SSLContext, protocol: Callable[[], asyncio.BaseProtocol], limit: AdmissionPolicy | int) -> None:
        self._context, self._protocol = context, protocol
        self._admission = AdmissionPolicy(limit) if isinstance(limit, int) else limit
        self._handshakes: set[asyncio.Task[None]] = set()
        # asyncio allocates a buffer of this size, 256 KiB by default, for each TLS connection. It has no setting for a single server.
        asyncio.sslproto.SSLProtocol.max_size = READ_BYTES

    def __call__(self) -> asyncio.Protocol:
        """Return the protocol for a new connection."""
        return _OnConnect(self._accept_connection)

    def close(self) -> None:
        """Close the connections whose handshake is incomplete."""
        for task in self._handshakes:
            task.cancel()

    def _accept_connection(self, transport: asyncio.Transport) -> None:
        # A transport cannot read a byte without consuming it. Continue with a duplicate of the socket, which keeps the connection open.
        try:
            connection = transport.get_extra_info("socket").dup()
        except OSError:
            return
        finally:
            transport.abort()
        task = asyncio.create_task(self._detect_tls_and_hand_over(connection))
        self._handshakes.add(task)
        self._admission.track_connection(task, transport, task.cancel)
        task.add_done_callback(lambda _: self._clean_up_handshake(task, connection))

    def _clean_up_handshake(self, task: asyncio.Task[None], connection: socket.socket) -> None:
        self._handshakes.discard(task)
        self._admission.untrack_connection(task)
        connection.close()

    async def _detect_tls_and_hand_over(self, connection: socket.socket) -> None:
        """Hand the connection to a new transport, which owns its own duplicate of the socket."""
        loop = asyncio.get_running_loop()
        try:
            async with asyncio.timeout(TIMEOUT_S):
                if await _peek_first_byte(connection) == TLS_HANDSHAKE:
                    await loop.connect_accepted_socket(
                        lambda: _OnConnect(self._attach_http_protocol), connection.dup(), ssl=self._context, ssl_shutdown_timeout=TIMEOUT_S
                    )
                else:
                    await loop.connect_accepted_socket(self._protocol, connection.dup())
        except OSError as error:  # This includes timeouts and failed handshakes, which are client errors.
            error.__traceback__ = None  # The traceback forms a reference cycle that would keep the TLS buffers until a garbage collection.

    def _attach_http_protocol(self, transport: asyncio.Transport) -> None:
        """Create the HTTP protocol after the handshake, so that the server's connection limit counts the connection from its start."""
        protocol = self._protocol()
        transport.set_protocol(protocol)
        protocol.connection_made(transport)


class _OnConnect(asyncio.Protocol):
    """Passes the transport of a new connection to a callback."""

    def __init__(self, callback: Callable[[asyncio.Transport], None]) -> None:
        self._callback = callback

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        assert isinstance(transport, asyncio.Transport)  # noqa: S101 for mypy
        self._callback(transport)


async def _peek_first_byte(connection: socket.socket) -> bytes:
    """Wait for the first byte and return it without consuming it."""
    loop, readable = asyncio.get_running_loop(), asyncio.Event()
    loop.add_reader(connection, readable.set)
    try:
        await readable.wait()
    finally:
        loop.remove_reader(connection)
    return connection.recv(1, socket.MSG_PEEK)
