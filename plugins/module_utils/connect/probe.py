"""Check that a Spark Connect server can open a session.

The hosts have no gRPC library, so this file implements the part of HTTP/2 and Protocol Buffers that two small calls need.
The server's unit also runs the file as a watchdog: python3 probe.py PORT. The file must therefore import only the standard library.
"""

from __future__ import annotations

import contextlib
import os
import re
import signal
import socket
import ssl
import sys
import time
import uuid
from collections.abc import Callable
from pathlib import Path

#: The server and PySpark both read the token from this environment variable.
TOKEN_VARIABLE = "SPARK_CONNECT_AUTHENTICATE_TOKEN"  # noqa: S105 - This is a name.
#: The first session of a new JVM loads many classes.
TIMEOUT_S = 10.0
WATCH_INTERVAL_S = 30.0

_PREFACE = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"
_DATA, _HEADERS, _RST_STREAM, _SETTINGS, _GOAWAY = 0, 1, 3, 4, 7
_END_STREAM, _ACK, _END_HEADERS = 1, 1, 4
_MAX_FRAME = 16384
#: Field numbers from Spark's base.proto.
_SESSION_ID, _USER_CONTEXT, _USER_ID, _SPARK_VERSION = 1, 2, 1, 10


class ProbeError(Exception):
    """The server is not ready."""


class RejectedError(ProbeError):
    """The server responded with a gRPC error."""


def open_and_release_session(address: str, port: int, context: ssl.SSLContext | None, token: str, timeout_s: float = TIMEOUT_S) -> None:
    """Open and release a session, which requires a valid token and a running SparkContext, but no executor. Raises ProbeError."""
    session = _encode_protobuf_field(_SESSION_ID, str(uuid.uuid4()).encode()) + _encode_protobuf_field(
        _USER_CONTEXT, _encode_protobuf_field(_USER_ID, b"readiness-check")
    )
    try:
        with socket.create_connection((address, port), timeout_s) as plain:
            connection = context.wrap_socket(plain, server_hostname=address) if context else plain
            with connection:
                connection.sendall(_PREFACE + _encode_http2_frame(_SETTINGS, 0, 0, b""))
                headers = {":scheme": "https" if context else "http", ":authority": "localhost", "te": "trailers"}
                headers |= {"content-type": "application/grpc"} | ({"authorization": f"Bearer {token}"} if token else {})
                _call_grpc_method(connection, 1, "AnalyzePlan", headers, session + _encode_protobuf_field(_SPARK_VERSION, b""))
                _call_grpc_method(connection, 3, "ReleaseSession", headers, session)
    except OSError as error:
        raise ProbeError(f"no response from {address}:{port}: {error}") from None


def find_readiness_problem(address: str, port: int, ca_file: str = "", token_file: str = "", timeout_s: float = TIMEOUT_S) -> str:
    """Return why a server is not ready, or "" if it is. With `ca_file`, use TLS and send the token from the unit's environment file."""
    context, token = None, ""
    try:
        if ca_file:
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
            context.load_verify_locations(ca_file)
            context.set_alpn_protocols(["h2"])
            token = Path(token_file).read_text(encoding="utf-8").partition(f"{TOKEN_VARIABLE}=")[2].strip() if token_file else ""
    except OSError as error:
        return f"cannot read {error.filename or ca_file}: {error.strerror}; run site.yml"
    try:
        open_and_release_session(address, port, context, token, timeout_s)
    except ProbeError as error:
        return str(error)
    return ""


def wait_until_sessions_rejected(check: Callable[[], None], pause: Callable[[], None]) -> str:
    """Wait until the server rejects two consecutive sessions, and return the error.

    A missing response does not count, because the server may be starting, or may be in a long garbage collection.
    """
    rejections = 0
    while True:
        pause()
        try:
            check()
            rejections = 0
        except RejectedError as error:
            rejections += 1
            if rejections >= 2:
                return str(error)
        except ProbeError:
            rejections = 0


def _encode_protobuf_field(number: int, value: bytes) -> bytes:
    """Encode a length-delimited field whose number is below 16 and whose value is shorter than 128 bytes."""
    return bytes([number << 3 | 2, len(value)]) + value


def _encode_http2_frame(kind: int, flags: int, stream: int, payload: bytes) -> bytes:
    return len(payload).to_bytes(3, "big") + bytes([kind, flags]) + stream.to_bytes(4, "big") + payload


def _encode_http2_header(name: str, value: str) -> bytes:
    """Encode a literal header (RFC 7541, section 6.2.2) whose name and value are shorter than 127 bytes."""
    return b"\0" + b"".join(bytes([len(text)]) + text for text in (name.encode(), value.encode()))


def _receive_exactly(connection: socket.socket, size: int) -> bytes:
    data = b""
    while len(data) < size:
        if not (part := connection.recv(size - len(data))):
            raise ConnectionError("the connection was closed")
        data += part
    return data


def _call_grpc_method(connection: socket.socket, stream: int, method: str, headers: dict[str, str], message: bytes) -> None:
    """Make a unary call. A failed call has trailers but no message, so the compressed status need not be decoded."""
    fields = {":method": "POST", ":path": f"/spark.connect.SparkConnectService/{method}", **headers}
    block = b"".join(_encode_http2_header(name, value) for name, value in fields.items())
    body = b"\0" + len(message).to_bytes(4, "big") + message
    connection.sendall(_encode_http2_frame(_HEADERS, _END_HEADERS, stream, block) + _encode_http2_frame(_DATA, _END_STREAM, stream, body))
    has_message, trailers = False, b""
    while True:
        head = _receive_exactly(connection, 9)
        size, kind, flags, is_ours = int.from_bytes(head[:3], "big"), head[3], head[4], int.from_bytes(head[5:], "big") == stream
        if size > _MAX_FRAME:
            raise ConnectionError("the response is not HTTP/2")
        payload = _receive_exactly(connection, size)
        if kind == _GOAWAY or (is_ours and kind == _RST_STREAM):
            raise ConnectionError("the server cancelled the call")
        if kind == _SETTINGS and not flags & _ACK:
            connection.sendall(_encode_http2_frame(_SETTINGS, _ACK, 0, b""))
        elif is_ours and kind in (_DATA, _HEADERS):
            # A gRPC message starts with its compression flag, unlike the text of an HTTP error.
            has_message |= kind == _DATA and payload[:1] == b"\0"
            trailers = payload
            if flags & _END_STREAM:
                break
    if not has_message:
        raise RejectedError(f"the server rejected {method}: {_parse_grpc_error_message(trailers)}")


def _parse_grpc_error_message(trailers: bytes) -> str:
    """Return the first line of the error message. The server compresses long messages, and those are not decoded."""
    found = re.search(rb"grpc-message([\x00-\x7e])", trailers)
    text = trailers[found.end() : found.end() + found[1][0]].decode(errors="replace") if found else ""
    return text.partition("%0A")[0] or "see its log"


def main() -> None:
    """Terminate the parent process, which is the server, once it rejects sessions.

    The server's JVM keeps running after its SparkContext has stopped, for example because an operator killed the application.
    """
    server, port, token = os.getppid(), int(sys.argv[1]), os.environ.get(TOKEN_VARIABLE, "")
    interval_s = float(sys.argv[2]) if len(sys.argv) > 2 else WATCH_INTERVAL_S
    error = wait_until_sessions_rejected(lambda: open_and_release_session("127.0.0.1", port, None, token), lambda: time.sleep(interval_s))
    sys.stderr.write(f"Terminating the Connect server, because {error}\n")
    with contextlib.suppress(ProcessLookupError):
        os.kill(server, signal.SIGTERM)


if __name__ == "__main__":
    main()
