"""Encode and parse Spark's transport frames and RPC message headers. No I/O. Every length is checked against a limit before use.

A frame is: int64 length (including this field) | int8 type | type-specific header | body. All integers are big-endian.
  3 RpcRequest   int64 request id | int32 length of the body | body
  4 RpcResponse  int64 request id | int32 length of the body | body: a Java stream
  5 RpcFailure   int64 request id | int32 length | UTF-8 text
  9 OneWay       int32 length of the body | body
The body of an RpcRequest or OneWay is: sender's address | receiver's address | UTF endpoint name | Java stream.
An address is either int8 0 (none) or int8 1 | UTF host | int32 port. UTF is a string with a two-byte length prefix.
Source: org.apache.spark.network.protocol.{MessageEncoder,Message}, util.TransportFrameDecoder, org.apache.spark.rpc.netty.RequestMessage.
"""

from __future__ import annotations

import struct
from typing import NamedTuple

from .messages import Address

RPC_REQUEST = 3
RPC_RESPONSE = 4
RPC_FAILURE = 5
ONE_WAY = 9

FRAME_LIMIT = 16 * 1024 * 1024  # Maximum frame size in bytes. An ApplicationDescription with 10,000 options takes 1 MiB.
FIRST_FRAME_LIMIT = 1024 * 1024  # Maximum bytes in a connection's first frame, which is an endpoint check or a registration.
HOST_LIMIT = 255  # Maximum bytes in a host name, as in DNS.
ENDPOINT_LIMIT = 255  # Maximum bytes in an endpoint name. Spark's longest is "OutputCommitCoordinator".
FAILURE_LIMIT = 64 * 1024  # Failure messages are truncated to this many bytes.

#: Frame types that only transfer blocks, files and jars between drivers and executors (org.apache.spark.network.protocol.Message.Type).
OTHERS = {
    0: "ChunkFetchRequest",
    1: "ChunkFetchSuccess",
    2: "ChunkFetchFailure",
    6: "StreamRequest",
    7: "StreamResponse",
    8: "StreamFailure",
    10: "UploadStream",
    11: "MergedBlockMetaRequest",
    12: "MergedBlockMetaSuccess",
    -1: "User",
}

_NUMBERED = struct.Struct(">qi")  # request id, length
_PLAIN = struct.Struct(">i")
_NUMBERED_FRAME = struct.Struct(">qbqi")
_PLAIN_FRAME = struct.Struct(">qbi")
_PORT = struct.Struct(">i")
_UTF = struct.Struct(">H")

#: The first byte of the first request from a client with spark.authenticate=true. These are the TAG_BYTE constants of
#: org.apache.spark.network.sasl.SaslMessage (with spark.network.crypto.enabled=false) and org.apache.spark.network.crypto.AuthMessage.
SASL, AUTH_ENGINE = 0xEA, 0xFB


class FrameError(ValueError):
    """A frame is invalid or exceeds a limit, so the connection must be closed. The error message never contains the frame's data."""


class Unsupported(FrameError):
    """The peer uses a Spark feature that this port does not offer. `kind` names the feature, and `advice` says what to change.

    `falls_back` is true if the client will next try SASL authentication on the same connection, so the connection must stay open. The
    client logs only the SASL failure (org.apache.spark.network.crypto.AuthClientBootstrap, spark.network.crypto.saslFallback).
    """

    def __init__(self, kind: str, advice: str, falls_back: bool = False) -> None:
        super().__init__(f"{kind}: {advice}")
        self.kind = kind
        self.advice = advice
        self.falls_back = falls_back


class AuthError(ConnectionError):
    """Authentication failed. `kind` says what is wrong, and `advice` says what to change. Neither contains the secret."""

    def __init__(self, kind: str, advice: str) -> None:
        super().__init__(f"Authentication failed: {kind}; {advice}")
        self.kind = kind
        self.advice = advice

    @classmethod
    def wrong_secret_error(cls) -> AuthError:
        """Return the error for a peer that has a different secret."""
        return cls(
            "the secrets differ", "set spark.authenticate.secret to the cluster's current secret or, with separate users, to your own"
        )


class Frame(NamedTuple):
    """A parsed RPC_REQUEST, RPC_RESPONSE, RPC_FAILURE or ONE_WAY frame. `request_id` is 0 for ONE_WAY."""

    type: int
    request_id: int
    body: bytes


class Request(NamedTuple):
    """Spark's RequestMessage. `sender` is None if the sending process does not listen on a port (RpcEnv client mode)."""

    sender: Address | None
    receiver: Address | None
    endpoint: str
    stream: bytes


class Parser:
    """Splits one connection's bytes into frames. A parser cannot be reused after an error."""

    def __init__(self, limit: int = FRAME_LIMIT, first_limit: int = FIRST_FRAME_LIMIT) -> None:
        self._buffer = bytearray()
        self._limit = limit
        self._next_limit = min(first_limit, limit)  # The size limit for the next frame.

    def feed(self, data: bytes) -> None:
        """Add received bytes."""
        self._buffer += data

    @property
    def pending_bytes(self) -> int:
        """The number of buffered bytes that `next_frame` has not returned yet."""
        return len(self._buffer)

    def take_remaining_bytes(self) -> bytes:
        """Return and clear the buffered bytes that `next_frame` has not returned."""
        data, self._buffer = bytes(self._buffer), bytearray()
        return data

    def next_frame(self) -> Frame | None:
        """Return the next complete frame, or None. Raises FrameError as soon as the header is invalid, without waiting for the body."""
        buffer = self._buffer
        have = len(buffer)
        if have < 8:
            return None
        length = int.from_bytes(buffer[:8], "big", signed=True)
        if length < 9 or length > self._next_limit:
            why = f"must be between 9 and the limit of {self._next_limit}" if length > 0 else "must be positive"
            raise FrameError(f"invalid frame size of {length} bytes: {why}")
        if have < 9:
            return None
        kind = buffer[8] - 256 if buffer[8] > 127 else buffer[8]
        if kind in (RPC_REQUEST, RPC_RESPONSE, RPC_FAILURE):
            header = _NUMBERED.size
        elif kind == ONE_WAY:
            header = _PLAIN.size
        elif kind in OTHERS:
            raise Unsupported(f"frame type {kind} ({OTHERS[kind]})", "this port only serves master and worker RPC, not files or blocks")
        else:
            raise FrameError(f"unknown frame type {kind}")
        start = 9 + header
        if length < start:
            raise FrameError(f"frame size of {length} bytes is too small for frame type {kind}")
        if have < start:
            return None
        request_id, size = (0, *_PLAIN.unpack_from(buffer, 9)) if kind == ONE_WAY else _NUMBERED.unpack_from(buffer, 9)
        if size != length - start:
            raise FrameError(f"frame size of {length} bytes does not match the body size of {size} bytes")
        if have < length:
            return None
        with memoryview(buffer) as view:
            body = bytes(view[start:length])
        del buffer[:length]
        self._next_limit = self._limit
        return Frame(kind, request_id, body)


def encode_request_frame(request_id: int, body: bytes) -> bytes:
    """Encode an RpcRequest frame."""
    return _NUMBERED_FRAME.pack(21 + len(body), RPC_REQUEST, request_id, len(body)) + body


def encode_response_frame(request_id: int, stream: bytes) -> bytes:
    """Encode an RpcResponse frame."""
    return _NUMBERED_FRAME.pack(21 + len(stream), RPC_RESPONSE, request_id, len(stream)) + stream


def encode_failure_frame(request_id: int, text: str) -> bytes:
    """Encode an RpcFailure frame. The requesting JVM raises a RuntimeException with this text."""
    raw = text.encode("utf-8", "replace")[:FAILURE_LIMIT]
    return _NUMBERED_FRAME.pack(21 + len(raw), RPC_FAILURE, request_id, len(raw)) + raw


def encode_one_way_frame(body: bytes) -> bytes:
    """Encode a OneWayMessage frame."""
    return _PLAIN_FRAME.pack(13 + len(body), ONE_WAY, len(body)) + body


def decode_failure_text(frame: Frame) -> str:
    """Return the error message of an RPC_FAILURE frame."""
    return frame.body[:FAILURE_LIMIT].decode("utf-8", "replace")


def encode_request_body(sender: Address | None, receiver: Address | None, endpoint: str, stream: bytes) -> bytes:
    """Encode a RequestMessage, which is the body of a request or of a one-way message."""
    return b"".join((_encode_address(sender), _encode_address(receiver), _encode_utf(endpoint), stream))


def parse_request(body: bytes) -> Request:
    """Parse the body of an RPC_REQUEST or ONE_WAY frame. Raises FrameError, or Unsupported for a spark.authenticate handshake."""
    if body and body[0] in (SASL, AUTH_ENGINE):
        advice = "this cluster does not use authentication; set spark.authenticate=false on the client"
        way = "SASL" if body[0] == SASL else "AuthEngine"
        raise Unsupported(f"spark.authenticate ({way})", advice, falls_back=body[0] == AUTH_ENGINE)
    sender, at = _read_address(body, 0)
    receiver, at = _read_address(body, at)
    endpoint, at = _read_utf(body, at, ENDPOINT_LIMIT, "endpoint name")
    return Request(sender, receiver, endpoint, body[at:])


def encode_handshake_body(tag: int, *fields: bytes) -> bytes:
    """Encode an authentication message: the tag (SASL or AUTH_ENGINE), followed by each field with an int32 length."""
    return bytes((tag,)) + b"".join(_PLAIN.pack(len(field)) + field for field in fields)


def parse_handshake(body: bytes, tag: int, count: int) -> list[bytes]:
    """Return the `count` fields of an authentication message. Raises FrameError."""
    fields, at = [], 1
    for _ in range(count):
        end = at + 4 + int.from_bytes(body[at : at + 4], "big")
        fields.append(body[at + 4 : end])
        at = end
    if at != len(body) or body[0] != tag:
        raise FrameError("the authentication message has an invalid type or length")
    return fields


def is_valid_name(text: str) -> bool:
    """Return whether a string is safe to log and to use as a host name or an endpoint name."""
    return 0 < len(text) <= HOST_LIMIT and text.isprintable() and " " not in text


def _encode_address(address: Address | None) -> bytes:
    return b"\0" if address is None else b"\1" + _encode_utf(address.host) + _PORT.pack(address.port)


def _encode_utf(text: str) -> bytes:
    raw = text.encode()
    return _UTF.pack(len(raw)) + raw


def _read_address(body: bytes, at: int) -> tuple[Address | None, int]:
    flag = body[at : at + 1]
    if flag == b"\0":
        return None, at + 1
    if flag != b"\1":
        raise FrameError(f"address starts with the invalid byte 0x{flag.hex()}" if flag else "message is truncated in an address")
    host, at = _read_utf(body, at + 1, HOST_LIMIT, "host name")
    if at + 4 > len(body):
        raise FrameError("message is truncated in an address")
    (port,) = _PORT.unpack_from(body, at)
    if not 0 <= port <= 65535:
        raise FrameError(f"invalid port {port}")
    return Address(host, port), at + 4


def _read_utf(body: bytes, at: int, limit: int, what: str) -> tuple[str, int]:
    if at + 2 > len(body):
        raise FrameError(f"message is truncated before the {what}")
    (length,) = _UTF.unpack_from(body, at)
    if not 0 < length <= limit:
        raise FrameError(f"{what} has {length} bytes, expected 1 to {limit}")
    end = at + 2 + length
    if end > len(body):
        raise FrameError(f"message is truncated in the {what}")
    try:
        text = body[at + 2 : end].decode()
    except UnicodeDecodeError:
        raise FrameError(f"{what} is not valid UTF-8") from None
    if not is_valid_name(text):
        raise FrameError(f"{what} contains spaces or unprintable characters")
    return text, end
