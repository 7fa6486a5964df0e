"""Tests for kazoo_patches.py: the private kazoo API that it uses still exists, and it skips unresponsive servers quickly."""

from __future__ import annotations

import asyncio
import inspect
import socket
import ssl
import struct
import threading
import time
from collections.abc import Iterator

import pytest
from kazoo.client import KazooClient
from kazoo.exceptions import ConnectionLoss, SessionExpiredError
from kazoo.protocol.connection import ConnectionHandler
from support.polling import DEADLINE_S

from sparkd.coordination.zookeeper import client as bridge
from sparkd.coordination.zookeeper.kazoo_patches import FORGET_S, MIN_CONNECT_TIMEOUT_S, Client, MultiRead


class Server:
    """A fake server that only completes the session handshake. With `silent`, it accepts connections but never responds."""

    def __init__(self, silent: bool) -> None:
        self.silent = silent
        self.greeted = 0
        self.accepted = 0
        self.sessions: list[int] = []
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.held: list[socket.socket] = []
        self.thread = threading.Thread(target=self._serve, daemon=True)
        self.thread.start()

    @property
    def endpoint(self) -> str:
        return f"127.0.0.1:{self.listener.getsockname()[1]}"

    def _serve(self) -> None:
        while True:
            try:
                peer, _ = self.listener.accept()
            except OSError:
                return
            self.accepted += 1
            self.held.append(peer)
            if not self.silent:
                threading.Thread(target=self._greet, args=(peer,), daemon=True).start()

    def _greet(self, peer: socket.socket) -> None:
        """ConnectRequest: length, version, zxid, timeout, session, password; ConnectResponse: version, timeout, session, password."""
        try:
            length = struct.unpack("!i", peer.recv(4, socket.MSG_WAITALL))[0]
            body = peer.recv(length, socket.MSG_WAITALL)
            timeout, session = struct.unpack_from("!iq", body, 12)
            self.sessions.append(session)
            answer = struct.pack("!iiq", 0, timeout // 2, session or 0x1234) + struct.pack("!i", 16) + bytes(16) + b"\0"
            peer.sendall(struct.pack("!i", len(answer)) + answer)
            self.greeted += 1
        except OSError:
            return

    def close(self) -> None:
        self.listener.shutdown(socket.SHUT_RDWR)  # Wake the thread from accept before the descriptor is reused.
        self.listener.close()
        self.thread.join(DEADLINE_S)
        for peer in self.held:
            peer.close()


@pytest.fixture
def silent() -> Iterator[Server]:
    server = Server(silent=True)
    yield server
    server.close()


@pytest.fixture
def speaking() -> Iterator[Server]:
    server = Server(silent=False)
    yield server
    server.close()


def test_the_patched_kazoo_internals_still_exist() -> None:
    assert list(inspect.signature(ConnectionHandler._connect).parameters) == ["self", "host", "hostip", "port"]
    assert list(inspect.signature(ConnectionHandler._invoke).parameters) == ["self", "timeout", "request", "xid"]
    assert list(inspect.signature(ConnectionHandler._expand_client_hosts).parameters) == ["self"]
    assert list(inspect.signature(ConnectionHandler._read_response).parameters) == ["self", "header", "buffer", "offset"]
    client = KazooClient("127.0.0.1:1")
    for name in ("_connection", "_conn_retry", "_session_id", "_call", "_pending"):
        assert hasattr(client, name), name
    for name in ("_socket", "connection_stopped"):
        assert hasattr(client._connection, name), name
    ours = Client("127.0.0.1:1", 4.0)
    assert ours.kazoo._connection is ours.connection


@pytest.fixture
def deaf() -> Iterator[Server]:
    """A server that appears to drop packets: its accept queue is full, so connections never complete."""
    server = Server(silent=True)
    server.close()
    listener = socket.socket()
    listener.bind(("127.0.0.1", 0))
    listener.listen(0)
    server.listener = listener
    filling = [socket.socket() for _ in range(4)]
    for peer in filling:
        peer.setblocking(False)
        peer.connect_ex(listener.getsockname())
    yield server
    for peer in (*filling, listener):
        peer.close()


@pytest.mark.parametrize("first", ["silent", "deaf"])
def test_an_unresponsive_server_is_skipped_quickly_and_the_negotiated_timeout_is_exposed(
    first: str, speaking: Server, request: pytest.FixtureRequest, monkeypatch: pytest.MonkeyPatch
) -> None:
    bad: Server = request.getfixturevalue(first)
    monkeypatch.setattr("random.shuffle", lambda hosts: None)  # Try the unresponsive server first.
    client = Client(f"{bad.endpoint},{speaking.endpoint}", 8.0)
    stock = KazooClient(f"{bad.endpoint},{speaking.endpoint}", 8.0, randomize_hosts=False)
    began = time.monotonic()
    try:
        theirs = stock.start_async()
        assert client.start().wait(DEADLINE_S)
        assert time.monotonic() - began > 0.9, "the first timeout is one eighth of the session timeout"
        assert not theirs.is_set(), "stock kazoo waits 8 s for a connection and 4 s for a handshake"
        assert client.session_timeout_s == 4.0
        assert client.session_id == 0x1234
        assert client.current_server_address == speaking.endpoint
    finally:
        stock._stopped.set()
        client.connection.drop_server_connection()
        threading.Thread(target=client.stop, daemon=True).start()


def test_a_dropped_connection_continues_the_session_on_another_server() -> None:
    servers = [Server(silent=False), Server(silent=False)]
    client = Client(",".join(server.endpoint for server in servers), 4.0)
    try:
        connected = client.start()
        assert connected.wait(DEADLINE_S)
        first = next(server for server in servers if server.endpoint == client.current_server_address)
        second = next(server for server in servers if server is not first)
        assert client.connection.drop_server_connection()
        end = time.monotonic() + DEADLINE_S
        while not second.greeted:
            assert time.monotonic() < end
            time.sleep(0.01)
        assert second.sessions == [0x1234]
        assert first.greeted == 1, "the dropped server must be tried last"
    finally:
        client.connection.drop_server_connection()
        threading.Thread(target=client.stop, daemon=True).start()
        for server in servers:
            server.close()


def test_an_out_of_order_response_drops_the_connection_but_keeps_the_session(speaking: Server) -> None:
    """The server skips the response to the first of two requests, as it does when a session has moved to another server."""
    client = Client(speaking.endpoint, 4.0)
    try:
        assert client.start().wait(DEADLINE_S)
        asked = [client.kazoo.get_async("/a"), client.kazoo.get_async("/b")]
        end = time.monotonic() + DEADLINE_S
        while len(client.kazoo._pending) < 2:
            assert time.monotonic() < end
            time.sleep(0.01)
        speaking.held[0].sendall(struct.pack("!iiqi", 16, 2, 1, 0))
        for one in asked:
            with pytest.raises(ConnectionLoss):
                one.get(timeout=DEADLINE_S)
        while speaking.greeted < 2:
            assert time.monotonic() < end
            time.sleep(0.01)
        assert speaking.sessions == [0, 0x1234]
        assert not client.connection.connection_stopped.is_set()
    finally:
        client.connection.drop_server_connection()
        threading.Thread(target=client.stop, daemon=True).start()


def test_a_request_rejected_as_expired_ends_the_session(speaking: Server) -> None:
    """The server keeps the connection open, as it does when the session was closed during the handshake."""
    client = Client(speaking.endpoint, 40.0)
    states: list[str] = []
    try:
        assert client.start().wait(DEADLINE_S)
        client.kazoo.add_listener(states.append)
        write = client.kazoo.set_async("/a", b"")
        end = time.monotonic() + DEADLINE_S
        while not client.kazoo._pending:
            assert time.monotonic() < end
            time.sleep(0.01)
        speaking.held[0].sendall(struct.pack("!iiqi", 16, 1, 1, SessionExpiredError.code))
        with pytest.raises(SessionExpiredError):
            write.get(timeout=DEADLINE_S)
        while len(states) < 2:
            assert time.monotonic() < end, states
            time.sleep(0.01)
        assert states == ["LOST", "CONNECTED"]
        assert speaking.sessions == [0, 0]
    finally:
        client.connection.drop_server_connection()
        threading.Thread(target=client.stop, daemon=True).start()


def test_the_server_on_the_leaders_host_is_avoided_while_another_responds(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("random.shuffle", lambda hosts: None)
    servers = [Server(silent=False), Server(silent=False)]
    beside = servers[0].endpoint.replace("127.0.0.1", "localhost")
    client = Client(f"{beside},{servers[1].endpoint}", 4.0)
    try:
        assert client.start().wait(DEADLINE_S)
        assert client.current_server_address == servers[0].endpoint
        assert client.connection.avoid_server_on_host("localhost")
        end = time.monotonic() + DEADLINE_S
        while not servers[1].greeted:
            assert time.monotonic() < end
            time.sleep(0.01)
        servers.pop().close()
        while client.current_server_address != servers[0].endpoint or not client.kazoo.connected:
            assert time.monotonic() < end
            time.sleep(0.01)
        assert not client.connection.avoid_server_on_host("localhost"), "no other server responds"
        client.connection.left_at -= FORGET_S
        assert client.connection.avoid_server_on_host("localhost"), "another server may have recovered"
    finally:
        client.connection.drop_server_connection()
        threading.Thread(target=client.stop, daemon=True).start()
        for server in servers:
            server.close()


def test_avoided_and_recently_failed_servers_are_tried_last() -> None:
    connection = Client("127.0.0.1:1,127.0.0.2:1,127.0.0.3:1", 4.0).connection
    connection.avoid_server_on_host("127.0.0.1")
    assert connection._expand_client_hosts()[-1][0] == "127.0.0.1"
    connection.failed[("127.0.0.2", 1)] = time.monotonic()
    assert [host for host, *_ in connection._expand_client_hosts()] == ["127.0.0.3", "127.0.0.1", "127.0.0.2"]
    connection.failed[("127.0.0.2", 1)] -= FORGET_S
    assert connection._expand_client_hosts()[-1][0] == "127.0.0.1"


def test_no_server_is_avoided_if_all_are_on_the_leaders_host() -> None:
    client = Client("127.0.0.1:1,127.0.0.1:2", 4.0)
    client.connection.peer, client.connection.peer_name = ("127.0.0.1", 1), "127.0.0.1"
    client.connection._socket = socket.socket()
    assert not client.connection.avoid_server_on_host("127.0.0.1")
    client.connection._socket.close()


def test_drop_returns_false_without_a_connection() -> None:
    assert not Client("127.0.0.1:1", 4.0).connection.drop_server_connection()


def test_the_connect_timeout_grows_while_no_server_responds(silent: Server) -> None:
    client = Client(silent.endpoint, 1.0)
    try:
        client.start()
        end = time.monotonic() + DEADLINE_S
        while client.connection.threads.wait_s <= MIN_CONNECT_TIMEOUT_S:
            assert time.monotonic() < end
            time.sleep(0.02)
        assert client.connection.threads.wait_s <= 0.5, "the timeout is limited to half the session timeout"
    finally:
        threading.Thread(target=client.stop, daemon=True).start()


@pytest.mark.parametrize(
    ("response", "is_serving"),
    [
        (b"Zookeeper version: 3.9.3\nMode: follower\n", True),
        (b"srvr is not executed because it is not in the whitelist.\n", True),
        (b"This ZooKeeper instance is not currently serving requests\n", False),
    ],
)
async def test_a_server_is_serving_if_it_responds_and_has_a_quorum(response: bytes, is_serving: bool) -> None:
    async def respond(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        await reader.readexactly(4)
        writer.write(response)
        writer.close()

    async with await asyncio.start_server(respond, "127.0.0.1", 0) as server:
        client = Client("127.0.0.1:1", 4.0)
        client.connection.peer = server.sockets[0].getsockname()
        assert await client.is_server_serving(DEADLINE_S) is is_serving


async def test_a_frozen_server_is_not_serving(silent: Server) -> None:
    client = Client(silent.endpoint, 4.0)
    client.connection.peer = silent.listener.getsockname()
    assert not await client.is_server_serving(0.1)


def test_multi_read_wire_format() -> None:
    request = MultiRead(["/a", "/b"])
    header = struct.Struct("!i?i")
    assert bytes(request.serialize()) == (
        header.pack(4, False, -1) + b"\0\0\0\2/a\0" + header.pack(4, False, -1) + b"\0\0\0\2/b\0" + header.pack(-1, True, -1)
    )
    stat = bytes(68)
    answer = (
        header.pack(4, False, 0)
        + b"\0\0\0\3abc"
        + stat
        + header.pack(-1, False, -101)
        + struct.pack("!i", -101)
        + header.pack(-1, True, -1)
    )
    assert request.deserialize(answer, 0) == [b"abc", None]


def test_kazoo_errors_are_translated() -> None:
    from kazoo import exceptions

    assert isinstance(bridge.translate_kazoo_error(exceptions.NoNodeError()), bridge.NoNode)
    assert isinstance(bridge.translate_kazoo_error(exceptions.ConnectionLoss()), bridge.Unanswered)
    assert isinstance(bridge.translate_kazoo_error(exceptions.SessionExpiredError()), bridge.Unanswered)
    assert isinstance(bridge.translate_kazoo_error(exceptions.NoAuthError()), bridge.Denied)
    assert isinstance(bridge.translate_kazoo_error(exceptions.BadArgumentsError()), bridge.Failed)


def test_requests_are_never_logged() -> None:
    import logging

    assert logging.getLogger("sparkd.kazoo").getEffectiveLevel() > logging.DEBUG


async def test_a_repeated_watch_reuses_one_function() -> None:
    """kazoo keeps every distinct watch function for a node. Days of polling would otherwise cause a flood of calls at a failover."""
    one = bridge.Bridge("127.0.0.1:1", 4.0, "", lambda _: None)
    wake, other = asyncio.Event(), asyncio.Event()
    assert {one.get_watch_callback(wake.set) for _ in range(10)} == {one.get_watch_callback(wake.set)}
    assert one.get_watch_callback(other.set) is not one.get_watch_callback(wake.set)


def pauses_during_outage(tls: ssl.SSLContext | None, outage_s: float) -> list[float]:
    """Return a client's pauses between its rounds of connection attempts, without jitter."""
    pauses: list[float] = []
    retry = Client("127.0.0.1:1", 12, tls=tls).connection.retry_sleeper
    retry.max_jitter = 0
    retry.interrupt = None
    retry.sleep_func = pauses.append

    def connect() -> None:
        if sum(pauses) < outage_s:
            raise ConnectionLoss

    retry(connect)
    return pauses


def test_tls_handshakes_become_rare_in_a_long_outage_but_not_during_an_election() -> None:
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    assert max(pauses_during_outage(tls, 1)) < 0.25
    assert pauses_during_outage(tls, 20)[-10:] == [1.0] * 10
    assert max(pauses_during_outage(None, 20)) == 0.2
