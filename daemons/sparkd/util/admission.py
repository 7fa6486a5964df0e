"""The admission policy of all listeners: it limits the connections whose client has not authenticated yet.

A full listener evicts an old connection instead of rejecting the new one, so that open connections cannot lock out workers and operators.
A listener removes a connection from the policy when its client authenticates, so the policy never evicts an authenticated client.
"""

from __future__ import annotations

import asyncio
import logging
import resource
from collections.abc import Callable

from .log_limit import LogLimit

log = logging.getLogger(__name__)

#: Maximum unauthenticated connections to an RPC port. All workers and applications of a cluster may reconnect at the same time.
RPC_LIMIT = 4096
#: Maximum bytes per read from an unauthenticated RPC connection. By default, asyncio reads 256 KiB from each connection at once.
RPC_READ_BYTES = 2048
#: The kernel queues this many connections that a listener has not accepted yet, unless net.core.somaxconn is lower.
BACKLOG = 4096


class AdmissionPolicy:
    """Tracks the unauthenticated connections of one or more listeners. A connection is any hashable object."""

    def __init__(self, limit: int, descriptors: int = 1) -> None:
        """Allow `limit` connections, or fewer if their `descriptors` each would use more than a quarter of the limit on open files."""
        self.limit = min(limit, resource.getrlimit(resource.RLIMIT_NOFILE)[0] // 4 // descriptors)
        #: The number of connections to accept in one event loop iteration. A handshake needs several iterations, and a larger batch of new
        #: connections could evict it before it ends.
        self.batch = self.limit // 32 + 1
        self._connections: dict[object, tuple[str, Callable[[], object]]] = {}  # Oldest first.
        self._by_host: dict[str, dict[object, None]] = {}
        self._largest = ""  # The latest host that had more than half of the limit.
        self._log_limit = LogLimit("connection_evicted")

    def __len__(self) -> int:
        """Return the number of unauthenticated connections."""
        return len(self._connections)

    def track_connection(self, connection: object, transport: asyncio.BaseTransport, evict: Callable[[], object]) -> None:
        """Track a new connection, which `evict` must close. At the limit, evict the oldest connection.

        An address is limited to half of a full listener. Above that share, its own oldest connection is evicted first.
        """
        if len(self._connections) >= self.limit:
            largest = self._by_host.get(self._largest, {})
            oldest = next(iter(largest if len(largest) > self.limit // 2 else self._connections))
            source, close = self._connections[oldest]
            self.untrack_connection(oldest)
            close()
            if self._log_limit.allow_log_line():
                port = transport.get_extra_info("sockname")[1]
                log.warning("event=connection_evicted source=%s port=%d why=%d connections are unauthenticated", source, port, self.limit)
        host = (transport.get_extra_info("peername") or ("",))[0]
        self._connections[connection] = (host, evict)
        self._by_host.setdefault(host, {})[connection] = None
        if len(self._by_host[host]) > self.limit // 2:
            self._largest = host

    def untrack_connection(self, connection: object) -> bool:
        """Stop tracking a connection that is authenticated or closed. Return False if it was already evicted or removed."""
        if connection not in self._connections:
            return False
        host, _ = self._connections.pop(connection)
        del self._by_host[host][connection]
        if not self._by_host[host]:
            del self._by_host[host]
        return True


def set_max_read_size(transport: asyncio.BaseTransport, size: int = 256 * 1024) -> None:
    """Set the maximum bytes that a socket transport reads at once. Without `size`, restore asyncio's default."""
    transport.max_size = size  # type: ignore[attr-defined]


def raise_listen_backlog(server: asyncio.Server) -> None:
    """Raise the kernel's queue to BACKLOG. asyncio uses its argument `backlog` both for that queue and for the size of a batch."""
    for listening in server.sockets:
        with listening.dup() as duplicate:
            duplicate.listen(BACKLOG)
