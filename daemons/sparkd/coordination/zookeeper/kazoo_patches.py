"""A kazoo client that fails over quickly from unresponsive servers. All use of kazoo's private API is in this file and has its own tests.

Stock kazoo (2.10, 2.11) waits the full session timeout for a TCP connection and a third of it for the handshake. It also picks servers at
random, so it may retry a dead server repeatedly. This client starts with short timeouts and increases them while no server responds. It
tries failed servers last, exposes the negotiated session timeout, and lets the caller move the session to another server.

For TLS, this client uses the caller's context. Stock kazoo would also trust the system's CAs, and would load them for every connection.
"""

from __future__ import annotations

import contextlib
import logging
import math
import random
import select
import socket
import ssl
import struct
import time
from collections.abc import Sequence
from typing import Any

from kazoo.client import KazooClient
from kazoo.exceptions import ConnectionDropped, SessionExpiredError
from kazoo.handlers.threading import SequentialThreadingHandler
from kazoo.protocol.connection import ConnectionHandler
from kazoo.protocol.serialization import Connect, GetData, MultiHeader, read_buffer, stat_struct
from kazoo.retry import KazooRetry
from kazoo.security import OPEN_ACL_UNSAFE, make_acl

from . import srvr
from .minimal_client import TLS_TIMEOUT_FACTOR

USER = "sparkd"
#: Initial timeout for the TCP connection and for the handshake, as a fraction of the session timeout, and its minimum in seconds.
FIRST_WAIT_SHARE = 0.125
MIN_CONNECT_TIMEOUT_S = 0.3
#: The kernel of a slow server still accepts a TCP connection quickly, so only the handshake's timeout grows beyond this many seconds.
MAX_TCP_TIMEOUT_S = 1.0
#: For this many seconds after a connection to a server failed or was dropped, all other servers are tried first.
FORGET_S = 60.0
TLS_HINT = (
    "check spark.sparkd.zookeeper.tls.caFile and keyFile, that no certificate in these files or on the server has expired, and that the "
    "port is the server's secureClientPort"
)

log = logging.getLogger(__name__)
# Never use DEBUG here: kazoo logs complete requests at that level, including records and secrets.
_log = logging.getLogger("sparkd.kazoo")
_log.setLevel(logging.ERROR)


class MultiRead:
    """A request that reads several nodes (ZooDefs.OpCode.multiRead, ZooKeeper 3.6 and later). kazoo does not implement it."""

    type = 22
    _HEADER = struct.Struct("!i?i")
    _ERROR = struct.Struct("!i")

    def __init__(self, paths: Sequence[str]) -> None:
        self.paths = paths

    def __repr__(self) -> str:
        """Return a short description for kazoo's debug log."""
        return f"MultiRead({len(self.paths)} paths)"

    def serialize(self) -> bytearray:
        """Return the body of the request."""
        body = bytearray()
        header = MultiHeader(GetData.type, False, -1).serialize()
        for path in self.paths:
            # Encode the request by hand for speed. GetData(path, None).serialize() gives the same bytes but is several times slower.
            encoded = path.encode()
            body += b"%b%b%b\0" % (header, len(encoded).to_bytes(4, "big"), encoded)
        body += MultiHeader(-1, True, -1).serialize()
        return body

    def deserialize(self, raw: Any, offset: int) -> list[bytes | None]:
        """Return each node's data, or None if the node is missing or access is denied."""
        found: list[bytes | None] = []
        while True:
            kind, done, _ = self._HEADER.unpack_from(raw, offset)
            offset += self._HEADER.size
            if done:
                return found
            if kind == GetData.type:
                data, offset = read_buffer(raw, offset)
                offset += stat_struct.size
                found.append(bytes(data or b""))
            else:
                offset += self._ERROR.size
                found.append(None)


class _Handler(SequentialThreadingHandler):  # type: ignore[misc]
    """kazoo's threading handler with a separate timeout for TCP connections, and with optional TLS."""

    wait_s = MIN_CONNECT_TIMEOUT_S
    tls: ssl.SSLContext | None = None
    server_name = ""  # The name that the certificate of the next server must contain.

    def create_connection(self, *args: Any, **kwargs: Any) -> Any:
        """Open a TCP connection with a short timeout, in place of kazoo's longer timeout. Then start TLS if it is on."""
        kwargs["timeout"] = min(self.wait_s, MAX_TCP_TIMEOUT_S)
        connection = super().create_connection(*args, **kwargs)
        if self.tls is None:
            return connection
        connection.settimeout(self.wait_s * TLS_TIMEOUT_FACTOR)
        return self.tls.wrap_socket(connection, server_hostname=self.server_name)

    def select(self, readers: Sequence[Any], writers: Sequence[Any], _: Sequence[Any], timeout: float | None = None) -> Any:
        """Emulate select.select with poll. kazoo's version creates and closes an epoll object for every packet."""
        masks: dict[int, int] = {}
        by_number: dict[int, Any] = {}
        for files, mask in ((readers, select.POLLIN), (writers, select.POLLOUT)):
            for file in files:
                number = file if isinstance(file, int) else file.fileno()
                if number < 0:
                    raise ValueError(f"Invalid file descriptor: {number}")
                masks[number] = masks.get(number, 0) | mask
                by_number[number] = file
        poller = select.poll()
        for number, mask in masks.items():
            poller.register(number, mask)
        # poll does not report data that OpenSSL has already decrypted, such as a second response in the same TLS record.
        buffered = [file for file in readers if isinstance(file, ssl.SSLSocket) and file.pending()]
        if buffered:
            timeout = 0.0
        # A socket with an error is reported as ready, so that the next read or write raises the error.
        ready = poller.poll(None if timeout is None else math.ceil(max(0.0, timeout) * 1000))
        readable = [by_number[number] for number, mask in ready if mask & ~select.POLLOUT and masks[number] & select.POLLIN]
        writable = [by_number[number] for number, mask in ready if mask & ~select.POLLIN and masks[number] & select.POLLOUT]
        return readable + [file for file in buffered if file not in readable], writable, []


class _Connection(ConnectionHandler):  # type: ignore[misc]
    """A kazoo connection that tries failed servers last, can avoid one host, and has a short handshake timeout."""

    def __init__(self, client: Any, retry: Any, handler: _Handler, session_s: float) -> None:
        super().__init__(client, retry, logger=_log)
        self.threads = handler
        self.session_s = session_s  # Replaced by the negotiated timeout after the handshake.
        self.failed: dict[tuple[str, int], float] = {}
        self.peer: tuple[str, int] | None = None
        self.peer_name = ""
        self.avoided, self.left_at = "", float("-inf")
        self.least_wait_s = handler.wait_s
        self.tls_errors: dict[str, str] = {}  # The last TLS error of each server, until a connection to that server succeeds.

    def _expand_client_hosts(self) -> Any:
        hosts = super()._expand_client_hosts()
        random.shuffle(hosts)
        forgotten = time.monotonic() - FORGET_S
        return sorted(hosts, key=lambda host: (max(forgotten, self.failed.get((host[1], host[2]), 0.0)), self.avoided in host[:2]))

    def _connect(self, host: str, hostip: str, port: int) -> Any:
        self.peer, self.peer_name = (hostip, port), host
        self.threads.server_name = host
        try:
            answer = super()._connect(host, hostip, port)
        except Exception as error:
            if isinstance(error.__context__, ssl.SSLError):
                self._record_tls_error(f"{host}:{port}", error.__context__)
            self.failed[(hostip, port)] = time.monotonic()
            # All servers may be slow, so increase the timeout after each failure, up to half the session timeout.
            self.threads.wait_s = min(self.threads.wait_s * 1.25, max(self.least_wait_s, self.session_s / 2))
            raise
        self.threads.wait_s = self.least_wait_s
        self.tls_errors.pop(f"{host}:{port}", None)
        return answer

    def _record_tls_error(self, server: str, error: ssl.SSLError) -> None:
        """Log a TLS error unless it is a repetition. kazoo would retry silently."""
        why = f"{error}; {TLS_HINT}"
        if self.tls_errors.get(server) != why:
            self.tls_errors[server] = why
            log.error("event=zookeeper_tls_failed server=%s why=%r", server, why)

    def _invoke(self, timeout: float, request: Any, xid: Any = None) -> Any:
        if not isinstance(request, Connect):
            return super()._invoke(timeout, request, xid)
        answer = super()._invoke(self.threads.wait_s, request, xid)
        if answer[0].time_out > 0:
            self.session_s = answer[0].time_out / 1000.0
        return answer

    def _read_response(self, header: Any, buffer: Any, offset: int) -> Any:
        """Reconnect if a response arrives out of order, as the Java client does. Stock kazoo would exit its thread and lose the session.

        Responses can arrive out of order after a session has moved to another server. The old server then sends no response to a write,
        but still answers the next request.

        Also start a new session if the server rejects a request because the session has expired. If a session is closed during a
        reconnection, the server keeps the connection open and answers reads, so stock kazoo would use the dead session forever.
        """
        pending = self.client._pending
        if not pending or pending[0][2] != header.xid:
            raise ConnectionDropped("received a response out of order")
        if header.err == SessionExpiredError.code:
            raise SessionExpiredError
        return super()._read_response(header, buffer, offset)

    def avoid_server_on_host(self, host: str) -> bool:
        """Move the connection away from the server on `host` ("" for none). Return whether the connection was dropped.

        Call this method repeatedly, because kazoo may reconnect to the avoided server. That server may be the only one available, so the
        connection is dropped at most once a minute.
        """
        if host != self.avoided:
            self.avoided, self.left_at = host, float("-inf")
        others = any(name != host for name, _ in self.client.hosts)
        there = self.peer is not None and host in (self.peer_name, self.peer[0])
        if not (others and there) or time.monotonic() < self.left_at + FORGET_S:
            return False
        self.left_at = time.monotonic()
        return self.drop_server_connection()

    def drop_server_connection(self) -> bool:
        """Shut down the socket, so that kazoo continues the session on the next server. Thread-safe. Return False if not connected."""
        current = self._socket
        if current is None:
            return False
        if self.peer is not None:
            self.failed[self.peer] = time.monotonic()
        with contextlib.suppress(OSError):
            # SSLSocket.shutdown would first turn TLS off, so kazoo's thread could send its next request unencrypted.
            socket.socket.shutdown(current, socket.SHUT_RDWR)
        return True


def connection_retry_policy(*, uses_tls: bool) -> KazooRetry:
    """Return the pauses between the rounds of connection attempts.

    A server without a quorum completes each TLS handshake before it rejects the client. Five rounds per second from each of three masters
    take half a core, which delays a starting server and the jobs on its host. With TLS, the pause therefore grows with the outage. It stays
    short during an election, because it is about a fifth of the earlier pauses' sum.
    """
    if uses_tls:
        return KazooRetry(max_tries=-1, delay=0.05, backoff=1.2, max_jitter=0.2, max_delay=1.0)
    return KazooRetry(max_tries=-1, delay=0.05, backoff=1.5, max_jitter=0.4, max_delay=0.2)


class Client:
    """One ZooKeeper session. The attribute `kazoo` is the underlying client, whose threads run between `start` and `stop`."""

    def __init__(self, hosts: str, session_s: float, secret: str = "", tls: ssl.SSLContext | None = None) -> None:
        handler = _Handler()
        handler.tls = tls
        handler.wait_s = max(MIN_CONNECT_TIMEOUT_S, session_s * FIRST_WAIT_SHARE)
        # With the ACL scheme "auth", the server computes the password digest itself. This works with any `digestAlg` setting on the server.
        self.acl: list[Any] = [make_acl("auth", USER, all=True)] if secret else list(OPEN_ACL_UNSAFE)
        self.kazoo: Any = KazooClient(
            hosts=hosts,
            timeout=session_s,
            handler=handler,
            auth_data=[("digest", f"{USER}:{secret}")] if secret else None,
            default_acl=self.acl,
            connection_retry=connection_retry_policy(uses_tls=tls is not None),
            command_retry=KazooRetry(max_tries=1),
            logger=_log,
        )
        self.connection = _Connection(self.kazoo, self.kazoo._conn_retry.copy(), handler, session_s)
        self.kazoo._connection = self.connection

    @property
    def session_timeout_s(self) -> float:
        """The session timeout in seconds: the requested value until connected, then the negotiated value."""
        return self.connection.session_s

    @property
    def session_id(self) -> int:
        """The session id as a signed 64-bit integer, or 0 if there is no session."""
        return int(self.kazoo._session_id or 0)

    @property
    def current_server_address(self) -> str:
        """The host:port of the current or most recent server."""
        peer = self.connection.peer
        return f"{peer[0]}:{peer[1]}" if peer else ""

    @property
    def tls_error(self) -> str:
        """A server and the TLS error that prevents a connection to it, or "" if there is no such error."""
        return next((f"{server}: {why}" for server, why in self.connection.tls_errors.copy().items()), "")

    async def is_server_serving(self, timeout_s: float) -> bool:
        """Probe the current server on a new connection. Return False if the server is dead or frozen, or reports that it has no quorum."""
        if self.connection.peer is None:
            return False
        address, port = self.connection.peer
        tls = self.connection.threads.tls
        # TLS needs the name, to validate the server's certificate.
        host = self.connection.peer_name if tls else address
        return await srvr.query_server_mode(host, port, timeout_s, tls) not in ("down", "looking")

    def start(self) -> Any:
        """Start connecting in the background. Return an event that is set while the client is connected."""
        return self.kazoo.start_async()

    def read_znodes_async(self, paths: Sequence[str]) -> Any:
        """Send one request for the data of several nodes, and return kazoo's async result."""
        result = self.kazoo.handler.async_result()
        self.kazoo._call(MultiRead(paths), result)
        return result

    def stop(self) -> None:
        """Close the session if a server is reachable, and stop all threads. Blocks for up to the handshake timeout."""
        self.kazoo.stop()
        self.kazoo.close()
