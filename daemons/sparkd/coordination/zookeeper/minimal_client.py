"""A minimal blocking ZooKeeper client that can stat and delete a node and query the latest zxid.

`sparkd.fence`, which removes a crashed master from the election, uses this client for speed. kazoo takes 50 ms to import and start, a
quarter of the failover time. ensemble_probe.py uses this client to query each server in a new session.

Source: zookeeper.jute (ConnectRequest, AuthPacket,
ExistsRequest, DeleteRequest, MultiHeader, CheckVersionRequest, Stat, ReplyHeader), ZooDefs.OpCode, KeeperException.Code.
"""

from __future__ import annotations

import random
import socket
import struct
import time
from typing import TYPE_CHECKING

from . import connect_string

if TYPE_CHECKING:  # Importing ssl would slow down the fence on clusters without TLS.
    import ssl

_HEAD = struct.Struct(">ii")  # xid, operation
_REPLY = struct.Struct(">iqi")  # xid, zxid, error
_CONNECT = struct.Struct(">iqiqi16s?")  # version, last zxid, timeout in ms, session, password, read only
_LENGTH = struct.Struct(">i")
_OWNER = struct.Struct(">qqqqiiiq")  # The fields of a Stat, up to ephemeralOwner.
_MULTI = struct.Struct(">i?i")  # operation, end-of-list flag, error
_EXISTS, _DELETE, _CHECK, _TRANSACTION, _PING, _AUTH, _CLOSE = 3, 2, 13, 14, 11, 100, -11
_PING_XID, _AUTH_XID = -2, -4
_OK, _NO_NODE = 0, -101
_DENIED = (-102, -115)  # NoAuth, AuthFailed
#: Maximum size of a response in bytes. The expected responses are smaller than 100 bytes.
_ANSWER_LIMIT = 64 * 1024
#: Connection timeouts are multiplied by this factor for TLS, because the handshake costs a recently started server up to 70 ms of CPU.
TLS_TIMEOUT_FACTOR = 2


class Lost(Exception):
    """The server did not respond, or its response was invalid. The caller may try another server."""


class Denied(Exception):
    """The node's ACL does not permit the operation."""


class Session:
    """A session with one server. Calls raise an exception if they do not finish by `until` (time.monotonic, in seconds)."""

    def __init__(
        self, host: str, port: int, session_s: float, secret: str, user: str, until: float, tls: ssl.SSLContext | None = None
    ) -> None:
        self._until = until
        self._xid = 0
        self._zxid = 0  # The zxid in the last response.
        try:
            self._socket = socket.create_connection((host, port), timeout=self._remaining_timeout_s())
        except OSError as error:
            raise Lost(f"{host}:{port}: {error}") from error
        try:
            self._socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            if tls is not None:
                self._start_tls(tls, host, port)
            self._send_frame(_CONNECT.pack(0, 0, int(session_s * 1000), 0, 16, bytes(16), False))
            answer = self._receive_frame()
            #: The session timeout in seconds that the server granted.
            self.session_s: float = struct.unpack_from(">i", answer, 4)[0] / 1000 if len(answer) >= 16 else 0.0
            if self.session_s <= 0:
                raise Lost(f"{host}:{port} rejected the session")
            if secret:
                self._send_frame(
                    _HEAD.pack(_AUTH_XID, _AUTH) + _LENGTH.pack(0) + _encode_string("digest") + _encode_string(f"{user}:{secret}")
                )
        except Lost:
            self._socket.close()
            raise

    def _start_tls(self, tls: ssl.SSLContext, host: str, port: int) -> None:
        try:
            self._socket.settimeout(self._remaining_timeout_s())
            self._socket = tls.wrap_socket(self._socket, server_hostname=host)
        except OSError as error:
            raise Lost(f"{host}:{port}: TLS failed: {error}") from error

    def ping(self) -> None:
        """Keep the session alive. Raises Lost, Denied."""
        self._send_and_await_reply(_PING_XID, _PING, b"")

    def set_deadline(self, moment: float) -> None:
        """Set the deadline for subsequent calls."""
        self._until = moment

    def read_owner_session_id(self, path: str) -> int | None:
        """Return the id of the session that owns a node, 0 if the node is not ephemeral, or None if it does not exist."""
        stat = self._stat_znode(path)
        return stat[-1] if stat else None

    def read_creation_zxid_and_time(self, path: str) -> tuple[int, int] | None:
        """Return the zxid and Unix time in ms at which a node was created, or None if the node does not exist.

        Two ensembles can each have a node at the same path. The creation zxid and time distinguish the two nodes.
        """
        stat = self._stat_znode(path)
        return (stat[0], stat[2]) if stat else None

    def _stat_znode(self, path: str) -> tuple[int, ...]:
        """Return a node's Stat fields up to ephemeralOwner, or () if the node does not exist."""
        error, answer = self._call_with_next_xid(_EXISTS, _encode_string(path) + b"\0")
        if error == _NO_NODE:
            return ()
        self._raise_for_error_code(error)
        if len(answer) < _OWNER.size:
            raise Lost("the response is too short")
        return _OWNER.unpack_from(answer)

    def query_latest_zxid(self) -> int:
        """Return the ensemble's latest transaction id (zxid), by running an empty transaction.

        A read is not sufficient. With localSessionsEnabled, a read returns the zxid of the connected server, which may lag behind.
        """
        self._call_with_next_xid(
            _TRANSACTION, _MULTI.pack(_CHECK, False, -1) + _encode_string("/") + _LENGTH.pack(-1) + _MULTI.pack(-1, True, -1)
        )
        return self._zxid

    def delete_znode(self, path: str) -> bool:
        """Delete a node. Return False if it does not exist. Raises Denied."""
        error, _ = self._call_with_next_xid(_DELETE, _encode_string(path) + _LENGTH.pack(-1))
        if error == _NO_NODE:
            return False
        self._raise_for_error_code(error)
        return True

    def close(self) -> None:
        """Close the session without waiting for the response. Never raises an exception."""
        try:
            self._send_frame(_HEAD.pack(self._xid + 1, _CLOSE))
        except Lost:
            pass
        finally:
            self._socket.close()

    def _raise_for_error_code(self, error: int) -> None:
        if error in _DENIED:
            raise Denied
        if error != _OK:
            raise Lost(f"ZooKeeper returned error code {error}")

    def _call_with_next_xid(self, operation: int, body: bytes) -> tuple[int, bytes]:
        self._xid += 1
        return self._send_and_await_reply(self._xid, operation, body)

    def _send_and_await_reply(self, request_xid: int, operation: int, body: bytes) -> tuple[int, bytes]:
        self._send_frame(_HEAD.pack(request_xid, operation) + body)
        while True:
            answer = self._receive_frame()
            if len(answer) < _REPLY.size:
                raise Lost("the response is too short")
            xid, zxid, error = _REPLY.unpack_from(answer)
            if xid == _AUTH_XID and error != _OK:
                raise Denied
            if xid == request_xid:
                self._zxid = zxid
                return error, answer[_REPLY.size :]

    def _remaining_timeout_s(self) -> float:
        left = self._until - time.monotonic()
        if left <= 0:
            raise Lost("timed out waiting for a response")
        return left

    def _send_frame(self, body: bytes) -> None:
        try:
            self._socket.settimeout(self._remaining_timeout_s())
            self._socket.sendall(_LENGTH.pack(len(body)) + body)
        except OSError as error:
            raise Lost(str(error)) from error

    def _receive_frame(self) -> bytes:
        (length,) = _LENGTH.unpack(self._receive_exact_bytes(_LENGTH.size))
        if not 0 <= length <= _ANSWER_LIMIT:
            raise Lost(f"invalid response length: {length} bytes")
        return self._receive_exact_bytes(length)

    def _receive_exact_bytes(self, count: int) -> bytes:
        got = b""
        while len(got) < count:
            try:
                self._socket.settimeout(self._remaining_timeout_s())
                more = self._socket.recv(count - len(got))
            except OSError as error:
                raise Lost(str(error)) from error
            if not more:
                raise Lost("the connection was closed by the server")
            got += more
        return got


def shuffled_server_addresses(hosts: str) -> list[tuple[str, int]]:
    """Parse a connect string that has no chroot, and return its servers in random order. Raises ValueError."""
    found = connect_string.parse_server_addresses(hosts)
    random.shuffle(found)
    return found


def _encode_string(value: str) -> bytes:
    raw = value.encode()
    return _LENGTH.pack(len(raw)) + raw
