"""One TCP connection to another RpcEnv. Both sides can send one-way messages, requests and responses, whichever side opened it."""

from __future__ import annotations

import asyncio
import itertools
import logging
from typing import TYPE_CHECKING, Protocol

from ..control import SEND_LIMIT, peer_name
from . import frames
from .frames import Frame, Parser
from .messages import Address, CheckLine, Failure, Message

if TYPE_CHECKING:
    from ...core.ownership import User
    from ..suid.lines import SparkVersion, SparkVersions
    from .ciphers import Cipher

log = logging.getLogger(__name__)

LINGER_S = 5.0  # After close(), unsent data is discarded if the peer does not read it within this many seconds.


class AskFailed(Exception):
    """A request did not get a successful response."""


class PeerLost(AskFailed):
    """The connection closed before the response arrived. The peer may or may not have processed the request."""


class AskTimeout(AskFailed):
    """The request timed out. The connection stays open."""


class RemoteFailure(AskFailed):
    """The remote endpoint failed or does not exist. The error text comes from the peer."""


class Codec(Protocol):
    """Interface of sparkd.rpc.spark.codec."""

    def decode(self, stream: bytes, lines: SparkVersions) -> tuple[object, tuple[SparkVersion, ...]]:
        """Return the decoded object and the Spark versions that could have written the stream. Raises ValueError."""

    def encode(self, message: Message | CheckLine | bool, line: SparkVersion) -> bytes:
        """Serialize a message. Raises ValueError if the Spark version does not have its class."""


class Peer:
    """A connection to another RpcEnv. Call its methods only from the event loop's thread."""

    def __init__(
        self,
        me: Address,
        lines: SparkVersions,
        codec: Codec,
        writer: asyncio.StreamWriter,
        *,
        address: Address | None = None,
        line: SparkVersion | None = None,
    ) -> None:
        """Wrap a connection for SparkEnv. `address` and `line` (the Spark version) are given only for outgoing connections."""
        self.name = peer_name(writer)  #: The remote socket address, for logging.
        self.address = address  #: The address of the peer's RpcEnv. None before its first message, or if it has no listening port.
        self.line = line  #: The newest Spark version that matches the peer's messages, or the given version for an outgoing connection.
        #: The local RpcEnv's address, which is sent in every message header. When the connection closes, a JVM peer uses this address
        #: to determine which process has disconnected.
        self.me = me
        self.parser = Parser()
        self.cipher: Cipher | None = None  #: Set by SparkEnv after the handshake, if the connection is encrypted.
        self.user: User | None = None  #: With separate users, the user whose secret authenticated the connection.
        self.killed_driver = ""  #: The driver in this peer's last kill request.
        self.dialled = address is not None
        self.proven = self.dialled
        self.host = self.name.rpartition(":")[0]
        #: The bytes of this peer's partially received frame. SparkEnv updates this value and limits the sum over all peers.
        self.buffered = 0
        self.running: set[asyncio.Task[None]] = set()  #: The peer's requests that the handler has not answered yet.
        self._lines, self._codec, self._transport = lines, codec, writer.transport
        self._writer = writer  # Keep a reference, because a garbage-collected StreamWriter closes its transport.
        self._fits: tuple[SparkVersion, ...] | None = None
        self._numbers = itertools.count(1)
        self._asked: dict[int, asyncio.Future[Frame]] = {}

    def __repr__(self) -> str:
        """Show the peer's addresses and Spark version."""
        return f"Peer({self.name}, {self.address}, {self.line.name if self.line else '?'})"

    @property
    def matching_spark_versions(self) -> tuple[SparkVersion, ...]:
        """The Spark versions that match the peer's messages so far, newest last.

        There are often several, because most messages are identical in all Spark 4 versions (docs/compatibility.md).
        """
        return self._fits or (() if self.line is None else (self.line,))

    def set_spark_version(self, line: SparkVersion) -> None:
        """Set the peer's Spark version to `line`, and discard the other candidates in `fits`.

        On an incoming connection, the version changes again if the peer later sends a message that does not match `line`.
        """
        self._fits, self.line = (line,), line

    @property
    def is_closing(self) -> bool:
        """Whether the connection is closed, or about to be."""
        return self._transport.is_closing()

    def close(self) -> None:
        """Close the connection. Queued messages are still sent if the peer reads them within LINGER_S."""
        if not self._transport.is_closing() and self._transport.get_write_buffer_size():
            asyncio.get_running_loop().call_later(LINGER_S, self._transport.abort)
        self._transport.close()

    def abort(self) -> None:
        """Close the connection immediately and discard the queued messages."""
        self._transport.abort()

    def send(self, endpoint: str, message: Message) -> bool:
        """Queue a one-way message. Return False if the connection is closed or its send buffer is full. Raises ValueError from encode."""
        return not self.is_closing and self.write_frame(frames.encode_one_way_frame(self._encode_request_body(endpoint, message)))

    async def send_request(self, endpoint: str, message: Message | CheckLine, timeout_s: float = 10.0) -> object:
        """Send a request and return the decoded response. Raises PeerLost, AskTimeout, RemoteFailure, and ValueError from encode."""
        number = next(self._numbers)
        answer = self._asked[number] = asyncio.get_running_loop().create_future()
        try:
            if not self.write_frame(frames.encode_request_frame(number, self._encode_request_body(endpoint, message))):
                raise PeerLost(f"the connection to {self.name} is closed")
            async with asyncio.timeout(timeout_s):
                frame = await answer
        except TimeoutError:
            raise AskTimeout(f"{self.name} did not respond within {timeout_s:g} s") from None
        finally:
            del self._asked[number]
        if frame.type == frames.RPC_FAILURE:
            raise RemoteFailure(frames.decode_failure_text(frame))
        try:
            value = self.decode(frame.body)
        except ValueError as error:
            raise RemoteFailure(f"cannot decode the response from {self.name}: {error}") from error
        if isinstance(value, Failure):
            raise RemoteFailure(value.message)
        return value

    def _encode_request_body(self, endpoint: str, message: Message | CheckLine) -> bytes:
        return frames.encode_request_body(self.me, self.address, endpoint, self.encode(message))

    # --- methods for SparkEnv

    def encode(self, message: Message | CheckLine | bool) -> bytes:
        """Serialize a message for the peer's Spark version, or for the newest version if the peer has sent nothing yet."""
        return self._codec.encode(message, self.line or self._lines.newest_version)

    def decode(self, stream: bytes) -> object:
        """Decode a stream, and use its classes to narrow down the peer's Spark version. Raises ValueError."""
        value, fits = self._codec.decode(stream, self._lines)
        if fits is not self._fits and not self.dialled:
            self._narrow_spark_versions(fits)
        return value

    def _narrow_spark_versions(self, fits: tuple[SparkVersion, ...]) -> None:
        if self._fits is not None:
            fits = tuple(line for line in self._fits if line in fits) or fits
        if fits:
            self._fits, self.line = fits, fits[-1]

    def deliver_response(self, frame: Frame) -> None:
        """Deliver a response to the waiting request. A response that arrives after the timeout is dropped."""
        waiting = self._asked.get(frame.request_id)
        if waiting is not None and not waiting.done():
            waiting.set_result(frame)

    def feed_received_bytes(self, data: bytes) -> None:
        """Decrypt received bytes and pass them to the parser. Raises FrameError."""
        self.parser.feed(data if self.cipher is None else self.cipher.decrypt(data))

    @property
    def pending_bytes(self) -> int:
        """The number of received bytes that do not form a complete frame yet."""
        return self.parser.pending_bytes + (0 if self.cipher is None else self.cipher.pending)

    def write_frame(self, data: bytes) -> bool:
        """Queue a frame. Return False if the connection is closed.

        If the send buffer exceeds SEND_LIMIT, abort the connection and return False.
        """
        if self._transport.is_closing():
            return False
        self._transport.write(data if self.cipher is None else self.cipher.encrypt(data))
        if self._transport.get_write_buffer_size() > SEND_LIMIT:
            log.warning("event=slow_peer peer=%s address=%s action=dropped", self.name, self.address)
            self._transport.abort()
            return False
        return True

    @property
    def send_buffer_bytes(self) -> int:
        """The number of bytes in the send buffer."""
        return self._transport.get_write_buffer_size()

    async def drain(self) -> None:
        """Wait until the send buffer has mostly drained. Raises OSError."""
        await self._writer.drain()

    def fail_pending_requests(self) -> None:
        """Fail all pending requests with PeerLost after the connection has closed."""
        for waiting in self._asked.values():
            if not waiting.done():
                waiting.set_exception(PeerLost(f"{self.name} closed the connection"))
