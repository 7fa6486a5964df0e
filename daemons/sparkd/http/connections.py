"""Limits the connections of an HTTP server and the memory that their requests use before authentication.

The admission policy (util/admission.py) limits a connection until its first authenticated request. The connection then counts towards the
server's own limit, which unauthenticated clients therefore cannot reach. At that limit, it replaces the connection that has been idle
longest. An authenticated request in progress is never interrupted, unless its client stops reading.
"""

from __future__ import annotations

import asyncio
import fcntl
import socket
import termios
import time
from collections.abc import Callable

from aiohttp import StreamReader, web

from ..util.admission import AdmissionPolicy, set_max_read_size
from .tls_listener import READ_BYTES

#: A connection must be idle for this many seconds before it may be closed. Until then, a request or response may still be in transit.
FRESH_S = 1.0
#: The kernel closes a connection whose client accepts no data for this many seconds.
STALL_S = 30.0
#: Maximum unauthenticated connections to all HTTP servers of a daemon. With TLS, each can use about 250 KiB.
UNAUTHENTICATED_LIMIT = 512
#: The default for the bytes that a connection may send before a request is authenticated.
HEAD_BYTES = 24 * 1024
#: Each line counts as this many further bytes, because the parser creates several objects for it.
LINE_BYTES = 64
#: A connection is closed after a response if it has sent more than this many bytes since its last authenticated request.
REUSE_BYTES = 4096
_PIECE_BYTES = 512
_TOO_LARGE = (
    b"HTTP/1.1 431 Request Header Fields Too Large\r\nContent-Type: text/plain\r\nConnection: close\r\n\r\n"
    b"The request's headers are too large. For a web UI, raise spark.ui.requestHeaderSize.\n"
)


def create_admission_policy(minimum: int = 0) -> AdmissionPolicy:
    """Return an admission policy for HTTP servers that allows at least `minimum` connections."""
    return AdmissionPolicy(max(minimum, UNAUTHENTICATED_LIMIT), descriptors=2)  # A TLS handshake duplicates its socket.


class Connections:
    """Tracks the connections of one server. `limit` is the maximum of authenticated connections, and `clock` returns monotonic seconds."""

    def __init__(
        self, limit: int, clock: Callable[[], float] = time.monotonic, head_bytes: int = HEAD_BYTES, shared: AdmissionPolicy | None = None
    ) -> None:
        # A server with a higher limit expects larger bursts, so it gets its own policy.
        self.admission = shared if shared is not None and limit <= UNAUTHENTICATED_LIMIT else create_admission_policy(limit)
        self._limit, self._clock, self._head_bytes = limit, clock, head_bytes
        self._open: dict[web.RequestHandler, _Metered] = {}
        self._busy: set[web.RequestHandler] = set()
        self._idle: dict[web.RequestHandler, float] = {}  # The time when each authenticated connection became idle, oldest first.

    def create_connection_protocol(self, server: web.Server) -> asyncio.Protocol:
        """Return the protocol for a new connection."""
        return _Metered(self, server())

    def try_mark_busy(self, connection: web.RequestHandler, body: StreamReader | None = None) -> bool:
        """Mark a connection as busy with an authenticated request. Return False if the limit is reached and no connection is idle."""
        known = self._idle.pop(connection, None) is not None or connection in self._busy
        if not known and len(self._busy) + len(self._idle) >= self._limit and not self._close_oldest_idle_connection():
            return False
        self._busy.add(connection)
        self.admission.untrack_connection(connection)
        if connection in self._open:
            self._open[connection].mark_authenticated(body)
        return True

    def mark_idle(self, connection: web.RequestHandler) -> None:
        """Mark a connection as idle when the response to its authenticated request is written."""
        self._busy.discard(connection)
        if connection in self._open:
            self._idle[connection] = self._clock()

    async def disable_keep_alive_if_over_limit(self, request: web.Request, response: web.StreamResponse) -> None:
        """Make a response the last one if its connection has sent too much without authentication."""
        metered = self._open.get(request.protocol)
        if metered is not None and not metered.decide_keep_alive():
            response.force_close()
            response.headers["Connection"] = "close"

    def _close_oldest_idle_connection(self) -> bool:
        now = self._clock()
        for connection, since in self._idle.items():
            if now - since < FRESH_S:
                return False  # The remaining connections became idle even more recently.
            transport = self._open[connection].transport
            if not _has_unsent_data(transport):
                del self._idle[connection]
                transport.abort()  # With TLS, close() would keep the connection open until the client confirms.
                return True
        return False


class _Metered(asyncio.Protocol):
    """Passes a connection's data to aiohttp, and stops reading when the connection has sent too much without authentication.

    aiohttp's own limits allow 128 headers in each of 32 pipelined requests, in addition to a body that no handler reads.
    """

    transport: asyncio.Transport

    def __init__(self, connections: Connections, handler: web.RequestHandler) -> None:
        self._connections, self._handler = connections, handler
        self._used = 0  # The bytes since the last authenticated request, except for that request's body.
        self._body: StreamReader | None = None
        self._held = self._tail = b""  # The bytes that aiohttp has not received yet, and the last bytes that it has received.
        self._head_complete = self._discarding = False

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        assert isinstance(transport, asyncio.Transport)  # noqa: S101 for mypy
        self.transport = transport
        if hasattr(transport, "set_read_buffer_limits"):  # A paused TLS transport would otherwise buffer 256 KiB.
            transport.set_read_buffer_limits(1)
        else:
            set_max_read_size(transport, READ_BYTES)
        transport.get_extra_info("socket").setsockopt(socket.IPPROTO_TCP, socket.TCP_USER_TIMEOUT, int(STALL_S * 1000))
        self._connections._open[self._handler] = self
        self._connections.admission.track_connection(self._handler, transport, transport.abort)
        self._handler.connection_made(transport)

    def connection_lost(self, exc: Exception | None) -> None:
        self._connections._open.pop(self._handler, None)
        self._connections._idle.pop(self._handler, None)
        self._connections.admission.untrack_connection(self._handler)
        self._handler.connection_lost(exc)

    def pause_writing(self) -> None:
        self._handler.pause_writing()

    def resume_writing(self) -> None:
        self._handler.resume_writing()

    def data_received(self, data: bytes) -> None:
        if self._discarding:
            return
        data, self._held = self._held + data, b""
        if self._body is not None and not self._body.is_eof():
            self._handler.data_received(data)
            return
        while data and self._used < self._connections._head_bytes:
            piece, data = data[:_PIECE_BYTES], data[_PIECE_BYTES:]
            self._used += len(piece) + LINE_BYTES * piece.count(b"\n")
            self._head_complete |= b"\n\r\n" in self._tail + piece
            self._tail = piece[-2:]
            self._handler.data_received(piece)
            # aiohttp queues a parse error. Its traceback forms a reference cycle that would keep the buffers until a garbage collection.
            queued = getattr(self._handler, "_messages", None)
            if queued and (error := getattr(queued[-1][0], "exc", None)):
                error.__traceback__, self._discarding = None, True
                return
        if data and (self._head_complete or self._handler in self._connections._busy):
            self._held = data
            self.transport.pause_reading()
        elif data:
            self._discarding = True
            self.transport.write(_TOO_LARGE)
            self.transport.close()

    def mark_authenticated(self, body: StreamReader | None) -> None:
        """Reset the count, and let the body of an authenticated request pass."""
        self._used, self._body = 0, body
        self._resume_reading()

    def decide_keep_alive(self) -> bool:
        """Return whether the connection may send another request. If not, discard its further data, so that it can read the response."""
        self._head_complete = False
        if self._used > REUSE_BYTES:
            self._discarding = True
            self._resume_reading()
        return not self._discarding

    def _resume_reading(self) -> None:
        if self._held and not self.transport.is_closing():
            self.transport.resume_reading()
            self.data_received(b"")


def _has_unsent_data(transport: asyncio.Transport) -> bool:
    """Return whether the client is still reading a response. This queries the kernel, because a TLS transport hides its socket's buffer."""
    return not transport.is_closing() and any(fcntl.ioctl(transport.get_extra_info("socket"), termios.TIOCOUTQ, bytes(4)))
