"""A Python implementation of Spark's NettyRpcEnv. It manages incoming and outgoing connections. Each connection is bidirectional.

The handler receives each connection's messages in the order in which they were sent. A request (an "ask" in Spark) is answered when its
handler finishes, so responses can be out of order. An invalid frame closes the connection, but an unreadable message is only skipped.
With spark.authenticate, every connection starts with a handshake (handshake.py), and the handler receives no message before it succeeds.
"""

from __future__ import annotations

import asyncio
import contextlib
import functools
import ipaddress
import json
import logging
import secrets
import socket
from collections import Counter
from collections.abc import Collection
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, replace
from time import perf_counter
from typing import TYPE_CHECKING, Any, Protocol, cast, get_args

from ... import audit
from ...util.admission import RPC_LIMIT, RPC_READ_BYTES, AdmissionPolicy, set_max_read_size
from ...util.log_limit import LogLimit
from ..control import enable_tcp_keepalive
from . import frames
from .frames import AuthError, Frame, FrameError, Request, Unsupported
from .messages import Address, CheckExistence, Message, Ref
from .peer import AskFailed, AskTimeout, Codec, Peer, PeerLost, RemoteFailure

if TYPE_CHECKING:
    from ...core.ownership import User
    from ...settings import SparkAuth
    from ..suid.lines import SparkVersion, SparkVersions
    from .keyring import Keyring

__all__ = ["AskFailed", "AskTimeout", "Handler", "Peer", "PeerLost", "RemoteFailure", "SparkEnv", "SparkEnvCounters"]

log = logging.getLogger(__name__)

VERIFIER = "endpoint-verifier"
CHUNK = 64 * 1024  # Maximum bytes per socket read.
FIRST_FRAME_S = 10.0  # Seconds that a new peer has to send its first frame.
HANDSHAKE_S = 30.0  # Seconds that a new peer has to authenticate. This is the default of Spark's spark.network.auth.rpcTimeout.
REJECTED_S = 2.0  # Seconds that a rejected peer has to report the error and close the connection.
FRAME_S = 60.0  # Seconds from a frame's first byte to its last. This allows 16 MiB at 280 kB/s.
PEERS_LIMIT = 16384  # Maximum total connections, sized for 10,000 applications plus their clients and the workers.
PEERS_PER_HOST = 8192
BUFFERED_LIMIT = 256 * 1024 * 1024  # Maximum total bytes of partially received frames from all peers.
ASKS_LIMIT = 256  # Reading from a peer pauses while this many of its requests are in progress.
TURN = 32  # A peer's reader yields to the event loop after this many messages.
# Maximum seconds of message decoding per event loop iteration. A longer block could delay the leader's periodic write to the state store,
# which it needs to remain the active leader.
TURN_S = 0.02
UNREAD = 256 * 1024  # Reading from a peer pauses while its send buffer exceeds this many bytes.
RESOLVERS = 16  # Maximum concurrent DNS lookups. An unresponsive DNS server blocks each lookup for up to 30 s.
# Logged warnings are recorded per host, to suppress repeats. To limit memory use, the record is cleared when it has this many hosts.
HOSTS_LOGGED = 1024
KINDS_LOGGED = 64  # Maximum number of distinct warnings logged per host.
AUTH_LOG_S = 60.0  # An authentication failure is logged once per host and cause in each period of this many seconds.

_MESSAGES = frozenset(get_args(Message))


class Handler(Protocol):
    """Callbacks through which a SparkEnv delivers messages."""

    def endpoint_names(self) -> Collection[str]:
        """Return the names of the local endpoints. Spark processes query whether an endpoint exists before they use it."""

    async def handle_message(self, peer: Peer, endpoint: str, message: Message, stream: bytes) -> None:
        """Handle a one-way message. `stream` is its serialized form.

        No further message is read from the peer until this method returns. The method must therefore not wait for a response from the peer.
        """

    async def handle_request(self, peer: Peer, endpoint: str, message: Message, stream: bytes) -> Message | bool | None:
        """Return the response to a request, or None to send no response. Without a response, the sender times out after 120 s."""

    def handle_disconnect(self, peer: Peer) -> None:
        """Handle a closed connection. Called once for each incoming or outgoing connection."""


@dataclass(slots=True)
class SparkEnvCounters:
    """Connection and message counters of a SparkEnv since it started."""

    accepted: int = 0
    dialled: int = 0
    messages: int = 0  # One-way messages and requests received.
    unreadable: int = 0  # Messages that are invalid Java streams or come from an unknown Spark version.
    malformed: int = 0  # Connections closed because of an invalid frame.
    unsupported: int = 0  # Connections that request files, or use spark.authenticate although it is disabled.
    unauthenticated: int = 0  # Connections with a missing or wrong secret or cipher.
    too_many: int = 0  # Connections rejected because of a connection limit.


class SparkEnv:
    """A Spark RpcEnv without a listening socket.

    The caller passes accepted connections to `serve_connection`, and `connect_to_peer` opens outgoing ones.
    """

    def __init__(
        self,
        me: Address,
        lines: SparkVersions,
        handler: Handler,
        codec: Codec | None = None,
        auth: SparkAuth | None = None,
        keyring: Keyring | None = None,
    ) -> None:
        """Create an environment. `me` is the address that it advertises, and can be changed until the first connection.

        With a `keyring`, only the users' secrets are used, and `auth` only sets the cipher.
        """
        self._auth, self._keyring = auth, keyring
        if auth is not None:
            from . import handshake  # Imported lazily, because only authenticated connections need it.

            self._handshake = handshake
        #: Limits the accepted connections that are not authenticated or, without spark.authenticate, have sent no frame yet.
        self.admission = AdmissionPolicy(RPC_LIMIT)
        self._auth_log_limit, self._log_limit = LogLimit("authentication_failed"), LogLimit("spark_peer")
        self._auth_logged: set[tuple[str, str]] = set()  # The (host, kind) pairs that were logged in the current period.
        self._auth_log_end = 0.0  # The event loop time at which that period ends.
        if codec is None:
            from . import codec as real

            codec = real
        self.me = me
        self.counts = SparkEnvCounters()
        self.peers: set[Peer] = set()
        self._lines, self._handler, self._codec = lines, handler, codec
        self._hosts: Counter[str] = Counter()  # The number of connections of each host.
        self._loops: set[asyncio.Task[Any]] = set()
        # The tasks that handle requests. They run to completion even if their peer disconnects.
        self._answering: set[asyncio.Task[None]] = set()
        self._buffered = 0
        self._logged: dict[str, set[tuple[str, str]]] = {}  # Maps a host to the (event, kind) pairs that were already logged.
        self._closed = False
        self._reading = asyncio.Lock()  # The lock is FIFO, so waiting peers are served fairly.
        self._spent_s = 0.0  # Seconds spent decoding messages in the current event loop iteration.
        self._resolvers: ThreadPoolExecutor | None = None

    def endpoint_ref(self, name: str) -> Ref:
        """Return a reference to the local endpoint with this name."""
        return Ref(name, self.me)

    async def serve_connection(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter, first: bytes = b"") -> None:
        """Serve an accepted connection until it is closed. `first` holds bytes that the caller has already read from it."""
        peer = Peer(self.me, self._lines, self._codec, writer)
        if self._closed or not self._check_connection_limits(peer):
            writer.transport.abort()
            return
        enable_tcp_keepalive(writer)
        self.counts.accepted += 1
        self.admission.track_connection(peer, writer.transport, functools.partial(self._evict_peer, peer))
        await self._run_connection(peer, reader, writer, first)

    def _evict_peer(self, peer: Peer) -> None:
        self.counts.too_many += 1
        peer.abort()

    async def connect_to_peer(self, address: Address, line: SparkVersion, timeout_s: float = 3.0, user: User | None = None) -> Peer:
        """Connect to another RpcEnv and authenticate, each within `timeout_s`. Raises OSError (including AuthError), TimeoutError."""
        if self._closed:
            raise OSError("cannot connect: the RPC environment is closed")
        if self._keyring is not None and user is None:
            raise OSError("this master's users file has no secret for the owner")
        async with asyncio.timeout(timeout_s):
            reader, writer = await self._connect_to_first_reachable(await self._resolve_host(address.host), address.port)
        enable_tcp_keepalive(writer)
        peer = Peer(self.me, self._lines, self._codec, writer, address=address, line=line)
        if self._auth is not None:
            peer.user = user
            auth = self._auth if user is None else replace(self._auth, secret=user.secret, sasl_fallback=False)
            await self._authenticate_outgoing(auth, peer, reader, writer, timeout_s)
        self.counts.dialled += 1
        task = asyncio.create_task(self._run_connection(peer, reader, writer, b""))
        self._loops.add(task)
        self.peers.add(peer)  # Add the peer now, so that close() finds it even if the task never starts.
        return peer

    async def _authenticate_outgoing(
        self, auth: SparkAuth, peer: Peer, reader: asyncio.StreamReader, writer: asyncio.StreamWriter, timeout_s: float
    ) -> None:
        """Run the client's handshake, and close the connection if it fails. Raises OSError, TimeoutError."""
        try:
            handshake = self._handshake.ClientHandshake(auth)
            async with asyncio.timeout(timeout_s):
                await self._handshake.authenticate(handshake, reader, writer)
            if self._closed:
                raise OSError("cannot connect: the RPC environment is closed")
        except BaseException as error:
            peer.abort()
            if isinstance(error, FrameError):
                raise ConnectionError(f"the peer's response to the authentication is invalid: {error}") from error
            raise
        peer.cipher = handshake.cipher
        peer.parser.feed(handshake.plaintext)

    async def _authenticate_incoming(
        self, auth: SparkAuth, peer: Peer, reader: asyncio.StreamReader, writer: asyncio.StreamWriter, first: bytes
    ) -> None:
        """Run the server's handshake. Raises AuthError, FrameError, OSError."""
        set_max_read_size(writer.transport, RPC_READ_BYTES)
        handshake, user = self._handshake.ServerHandshake(auth), None
        try:
            async with asyncio.timeout(HANDSHAKE_S):
                if self._keyring is not None:
                    frame, first = await self._handshake.read_first_frame(reader, first)
                    user = await self._identify_user(self._keyring, peer, frame)
                    # No client has the random secret, so the handshake sends its usual rejection.
                    secret = user.secret if user is not None else secrets.token_hex()
                    handshake = self._handshake.ServerHandshake(replace(auth, secret=secret, sasl_fallback=False))
                await self._handshake.authenticate(handshake, reader, writer, first)
        except TimeoutError:
            raise handshake.rejection or FrameError("timed out waiting for the authentication") from None
        self.admission.untrack_connection(peer)
        set_max_read_size(writer.transport)
        peer.cipher, peer.user = handshake.cipher, user
        peer.parser.feed(handshake.plaintext)

    async def _identify_user(self, keyring: Keyring, peer: Peer, frame: Frame) -> User | None:
        """Return the user whose secret sealed a peer's first frame, or None. Raises AuthError, FrameError."""
        if frame.type != frames.RPC_REQUEST or frame.body[:1] != bytes([frames.AUTH_ENGINE]):
            return None
        try:
            return await keyring.identify_user(peer.host, frame.body)
        except AuthError as error:
            peer.write_frame(frames.encode_failure_frame(frame.request_id, str(error)))
            raise

    async def _connect_to_first_reachable(self, hosts: list[str], port: int) -> tuple[asyncio.StreamReader, asyncio.StreamWriter]:
        """Try each address in order and return the first successful connection. Raises OSError."""
        for host in hosts[:-1]:
            with contextlib.suppress(OSError):
                return await asyncio.open_connection(host, port)
        return await asyncio.open_connection(hosts[-1], port)

    async def _resolve_host(self, host: str) -> list[str]:
        """Resolve a host name in a dedicated thread pool, so that slow DNS cannot block file I/O. Raises OSError, UnicodeError."""
        with contextlib.suppress(ValueError):
            return [str(ipaddress.ip_address(host.strip("[]")))]
        if self._resolvers is None:
            self._resolvers = ThreadPoolExecutor(RESOLVERS, "sparkd-resolver")
        loop = asyncio.get_running_loop()
        found = await loop.run_in_executor(self._resolvers, functools.partial(socket.getaddrinfo, host, None, type=socket.SOCK_STREAM))
        return list(dict.fromkeys(str(one[4][0]) for one in found))

    async def close(self) -> None:
        """Cancel the requests in progress and close all connections. Peers have 1 s to read their queued messages."""
        self._closed = True
        if self._resolvers is not None:
            self._resolvers.shutdown(wait=False, cancel_futures=True)
        for peer in list(self.peers):
            peer.close()
        for answering in self._answering:
            answering.cancel()
        loops = self._loops - {asyncio.current_task()}
        if loops:
            await asyncio.wait(loops, timeout=1.0)
        for peer in list(self.peers):
            peer.abort()
        for task in self._loops - {asyncio.current_task()}:
            task.cancel()

    def _check_connection_limits(self, peer: Peer) -> bool:
        if len(self.peers) < PEERS_LIMIT and self._hosts[peer.host] < PEERS_PER_HOST:
            return True
        self.counts.too_many += 1
        why = f"{self._hosts[peer.host]} connections from this host; {len(self.peers)} connections in total"
        self._warn_once(peer, "peer_refused", "too many connections", why)
        return False

    async def _run_connection(self, peer: Peer, reader: asyncio.StreamReader, writer: asyncio.StreamWriter, first: bytes) -> None:
        task = asyncio.current_task()
        assert task is not None  # noqa: S101 Narrows the type; a coroutine always runs in a task.
        self._hosts[peer.host] += 1
        self._loops.add(task)
        self.peers.add(peer)
        why = ""
        try:
            if self._auth is not None and not peer.dialled:
                await self._authenticate_incoming(self._auth, peer, reader, writer, first)
            else:
                peer.feed_received_bytes(first)
            await self._read_and_dispatch_frames(peer, reader)
        except AuthError as error:
            self.counts.unauthenticated += 1
            self._warn_unauthenticated(peer, error)
            await _wait_for_rejected_peer_to_close(reader)
        except Unsupported as error:
            self.counts.unsupported += 1
            self._warn_once(peer, "unsupported", error.kind, error.advice)
            await _wait_for_rejected_peer_to_close(reader)
        except FrameError as error:
            self.counts.malformed += 1
            why = str(error)
        except OSError as error:
            log.debug("event=connection_lost peer=%s why=%s", peer.name, error)
        finally:
            if why:
                self._warn_once(peer, "connection_dropped", why, "the connection was closed")
            self.admission.untrack_connection(peer)
            self._hosts[peer.host] -= 1
            if not self._hosts[peer.host]:
                del self._hosts[peer.host]
            self._loops.discard(task)
            self._remove_peer(peer)

    def _remove_peer(self, peer: Peer) -> None:
        self._buffered -= peer.buffered
        self.peers.discard(peer)
        peer.close()
        peer.fail_pending_requests()
        try:
            self._handler.handle_disconnect(peer)
        except Exception:
            log.exception("event=handler_failed peer=%s call=lost", peer.name)

    async def _read_and_dispatch_frames(self, peer: Peer, reader: asyncio.StreamReader) -> None:
        """Read and dispatch frames until the connection is closed. Raises FrameError, OSError."""
        clock = asyncio.get_running_loop().time
        parser, deadline = peer.parser, clock() + FIRST_FRAME_S
        while True:
            taken = 0
            while not peer.is_closing and (frame := parser.next_frame()) is not None:
                if not peer.proven:
                    peer.proven = True
                    self.admission.untrack_connection(peer)
                if peer.send_buffer_bytes > UNREAD:
                    await peer.drain()
                await self._dispatch_frame(peer, frame)
                taken += 1
                if taken % TURN == 0:
                    await asyncio.sleep(0)
            if peer.is_closing:
                return
            self._enforce_buffer_limit(peer)
            idle = peer.proven and not peer.pending_bytes
            if taken:
                deadline = clock() + FRAME_S
            data = await reader.read(CHUNK) if idle else await _read_before_deadline(reader, deadline, peer)
            if not data:
                return
            if idle:
                deadline = clock() + FRAME_S
            peer.feed_received_bytes(data)

    def _enforce_buffer_limit(self, peer: Peer) -> None:
        """Update the total size of partially received frames. If it exceeds the limit, disconnect the peer with the largest buffer."""
        pending = peer.pending_bytes
        if pending != peer.buffered:
            self._buffered += pending - peer.buffered
            peer.buffered = pending
            if self._buffered > BUFFERED_LIMIT:
                why = f"incomplete frames from all peers use {self._buffered} bytes, which exceeds the limit of {BUFFERED_LIMIT}"
                largest = max(self.peers, key=lambda one: (one.buffered, one is peer))
                if largest is peer:
                    raise FrameError(why)
                if self._log_limit.allow_log_line():
                    log.warning("event=connection_dropped peer=%s address=%s why=%s", largest.name, largest.address, json.dumps(why))
                self.counts.malformed += 1
                self._buffered -= largest.buffered
                largest.buffered = 0
                largest.abort()

    async def _yield_if_decoding_too_long(self) -> None:
        """Yield to the event loop if the current event loop iteration has already spent TURN_S seconds on decoding messages.

        This prevents a busy peer from delaying other peers, or the periodic state store write that keeps this master the active leader.
        """
        if self._spent_s < TURN_S and not self._reading.locked():
            return
        async with self._reading:
            while self._spent_s >= TURN_S:
                await asyncio.sleep(0)

    def _record_decoding_time(self, seconds: float) -> None:
        if not self._spent_s:
            asyncio.get_running_loop().call_soon(self._reset_decoding_time)
        self._spent_s += seconds

    def _reset_decoding_time(self) -> None:
        self._spent_s = 0.0

    async def _dispatch_frame(self, peer: Peer, frame: Frame) -> None:
        if frame.type in (frames.RPC_RESPONSE, frames.RPC_FAILURE):
            peer.deliver_response(frame)
            return
        self.counts.messages += 1
        asked = frame.type == frames.RPC_REQUEST
        try:
            request = frames.parse_request(frame.body)
        except Unsupported as error:
            if asked:  # Send the error to the client, so that it also appears in the client's log.
                peer.write_frame(frames.encode_failure_frame(frame.request_id, str(error)))
                if error.falls_back:
                    self._warn_once(peer, "unsupported", error.kind, error.advice)
                    return
            raise
        if request.sender is not None and peer.address is None:
            peer.address = request.sender
        await self._yield_if_decoding_too_long()
        begun = perf_counter()
        message, why = self._decode_message(peer, request)
        self._record_decoding_time(perf_counter() - begun)
        if message is None:
            if asked:
                peer.write_frame(frames.encode_failure_frame(frame.request_id, why))
        elif request.endpoint == VERIFIER:
            if asked and isinstance(message, CheckExistence):
                peer.write_frame(
                    frames.encode_response_frame(frame.request_id, peer.encode(message.name in self._handler.endpoint_names()))
                )
        elif asked:
            await self._spawn_request_handler(peer, frame.request_id, request, message)
        else:
            try:
                await self._handler.handle_message(peer, request.endpoint, message, request.stream)
            except Exception:
                log.exception("event=handler_failed peer=%s message=%s", peer.name, type(message).__name__)

    def _decode_message(self, peer: Peer, request: Request) -> tuple[Message | None, str]:
        """Decode a request. Return (message, "") on success, or (None, reason) if it is rejected."""
        try:
            value = peer.decode(request.stream)
        except ValueError as error:  # This covers StreamError and MessageError.
            self.counts.unreadable += 1
            self._warn_once(peer, "unreadable", str(error)[:300], "the message was ignored")
            return None, f"{self.me} cannot decode the message: {error}"
        if type(value) not in _MESSAGES:
            name = str(getattr(value, "java_name", type(value).__name__))
            self.counts.unreadable += 1
            self._warn_once(peer, "unreadable", name[:300], "not a message of Spark's standalone protocol")
            return None, f"{self.me} does not support the message type {name}"
        verifying = request.endpoint == VERIFIER and isinstance(value, CheckExistence)
        if not verifying and request.endpoint not in self._handler.endpoint_names():
            self._warn_once(peer, "no_endpoint", request.endpoint, f"{type(value).__name__} was sent to an endpoint that does not exist")
            return None, f"Could not find {request.endpoint} for {type(value).__name__}."
        return cast(Message, value), ""

    async def _spawn_request_handler(self, peer: Peer, request_id: int, request: Request, message: Message) -> None:
        if len(peer.running) >= ASKS_LIMIT:
            await asyncio.wait(peer.running, return_when=asyncio.FIRST_COMPLETED)
        task = asyncio.create_task(self._answer_request(peer, request_id, request, message))
        for tasks in (peer.running, self._answering):
            tasks.add(task)
            task.add_done_callback(tasks.discard)
        await asyncio.sleep(0)  # Let the task start before the next message is read, so that the handler is called in order.

    async def _answer_request(self, peer: Peer, request_id: int, request: Request, message: Message) -> None:
        name = type(message).__name__
        try:
            answer = await self._handler.handle_request(peer, request.endpoint, message, request.stream)
            if answer is None:
                log.debug("event=not_answered peer=%s message=%s", peer.name, name)
                return
            frame = frames.encode_response_frame(request_id, peer.encode(answer))
        except Exception as error:
            log.exception("event=handler_failed peer=%s message=%s", peer.name, name)
            frame = frames.encode_failure_frame(request_id, f"{self.me} failed to handle {name} with {type(error).__name__}; see its log")
        peer.write_frame(frame)

    def _warn_unauthenticated(self, peer: Peer, error: AuthError) -> None:
        """Log an authentication failure at a limited rate. A later failure is logged again, because hosts have several users."""
        audit.record("connect", "", "rejected", error.kind, audit.Actor(peer.host, credential="rpc"))
        now = asyncio.get_running_loop().time()
        if now >= self._auth_log_end:
            self._auth_logged, self._auth_log_end = set(), now + AUTH_LOG_S
        if (peer.host, error.kind) not in self._auth_logged and self._auth_log_limit.allow_log_line():
            self._auth_logged.add((peer.host, error.kind))
            log.warning("event=authentication_failed peer=%s kind=%s why=%s", peer.name, json.dumps(error.kind), json.dumps(error.advice))

    def _warn_once(self, peer: Peer, event: str, kind: str, why: str) -> None:
        """Log a warning only once per host and kind, because a misconfigured JVM can retry every few seconds for days."""
        if len(self._logged) >= HOSTS_LOGGED:
            self._logged.clear()
        logged = self._logged.setdefault(peer.host, set())
        if (event, kind) in logged or len(logged) >= KINDS_LOGGED or not self._log_limit.allow_log_line():
            return
        logged.add((event, kind))
        log.warning("event=%s peer=%s address=%s kind=%s why=%s", event, peer.name, peer.address, json.dumps(kind), json.dumps(why))


async def _wait_for_rejected_peer_to_close(reader: asyncio.StreamReader) -> None:
    """Wait until a rejected peer closes the connection or sends more data, for at most REJECTED_S.

    When the server closes first, Spark interrupts the thread that waits for the response (org.apache.spark.rpc.netty.Outbox.stop). A busy
    client then logs an InterruptedException instead of the reason for the rejection.
    """
    with contextlib.suppress(OSError):  # This includes TimeoutError.
        async with asyncio.timeout(REJECTED_S):
            await reader.read(1)


async def _read_before_deadline(reader: asyncio.StreamReader, deadline: float, peer: Peer) -> bytes:
    """Read more bytes of a partial or first frame. Raises FrameError at `deadline` (event loop time), and OSError."""
    try:
        async with asyncio.timeout_at(deadline) as limit:
            return await reader.read(CHUNK)
    except TimeoutError:
        # If `deadline` has not passed, this TimeoutError is the kernel's TCP timeout (ETIMEDOUT). Propagate it as a socket error.
        if not limit.expired():
            raise
        raise FrameError("timed out waiting for the rest of a frame" if peer.proven else "timed out waiting for the first frame") from None
