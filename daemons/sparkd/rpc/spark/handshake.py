"""The authentication at the start of a Spark RPC connection, for both sides. Only `authenticate` performs I/O.

Spark does not negotiate the cipher or the engine version, and a JVM closes a mismatched connection without an error message. The server
therefore detects the client's choice from its first encrypted bytes, and uses the client's cipher to report which settings to change.
Source: org.apache.spark.network.crypto.{AuthClientBootstrap,AuthRpcHandler}.
"""

from __future__ import annotations

import asyncio
from abc import ABC, abstractmethod

from ...settings import SparkAuth
from . import auth_engine, frames, sasl
from .auth_settings import cipher_properties, format_properties
from .ciphers import Cipher
from .frames import AUTH_ENGINE, SASL, AuthError, Frame, FrameError

#: The application id that Spark's RPC connections use (org.apache.spark.SecurityManager.getSaslUser).
RPC_USER = "sparkSaslUser"
#: Maximum bytes in a frame from an unauthenticated client. A handshake message has fewer than 400 bytes.
CLIENT_FRAME_LIMIT = 4096
#: Maximum bytes in a frame from an unauthenticated server, whose rejection can include a stack trace.
SERVER_FRAME_LIMIT = 64 * 1024
READ_BYTES = 4096
HEAD_BYTES = 21  # The length of an RpcRequest's header. Every frame that a client can start with is at least this long.


class Handshake(ABC):
    """One side of a handshake. After each call of `receive`, the caller must send `output()`, even if the call raised an exception."""

    def __init__(self, auth: SparkAuth, limit: int) -> None:
        self.done = False
        self.cipher: Cipher | None = None  #: The cipher for all further bytes, once `done`. None after SASL.
        self.plaintext = b""  #: The bytes that followed the handshake, already decrypted.
        #: A rejection after which the handshake continues, because the client may fall back to SASL.
        self.rejection: AuthError | None = None
        self._auth = auth
        self._parser = frames.Parser(limit, limit)
        self._output: list[bytes] = []

    def take_outgoing_bytes(self) -> bytes:
        """Return and clear the bytes to send."""
        data, self._output = b"".join(self._output), []
        return data

    @abstractmethod
    def receive(self, data: bytes) -> None:
        """Process received bytes. Raises AuthError, FrameError."""


class ServerHandshake(Handshake):
    """The handshake on an accepted connection. A client can send at most three frames before it is authenticated."""

    def __init__(self, auth: SparkAuth) -> None:
        super().__init__(auth, CLIENT_FRAME_LIMIT)
        self._session: auth_engine.Session | None = None
        self._sasl: sasl.Server | None = None
        self._head = b""  # The first encrypted bytes, until they identify the cipher.
        self._chosen = ("", 0)  # The cipher and engine version that the client uses.

    def receive(self, data: bytes) -> None:
        """Process received bytes. Raises AuthError, FrameError."""
        if self._session is None:
            self._parser.feed(data)
            while self._session is None and not self.done and (frame := self._parser.next_frame()) is not None:
                self._handle_request(frame)
            if self._session is None and not self.done:
                return
            data = self._parser.take_remaining_bytes()
        if self._session is None:
            self.plaintext = data
        else:
            self._verify_first_encrypted_frame(self._session, data)

    def _handle_request(self, frame: Frame) -> None:
        tag = frame.body[0] if frame.type == frames.RPC_REQUEST and frame.body else None
        first_attempt = tag == AUTH_ENGINE and self.rejection is None and self._sasl is None
        try:
            if first_attempt:
                response = self._answer_challenge(frame.body)
            elif tag == SASL:
                response = self._handle_sasl_step(frame.body)
            else:
                needed = "spark.authenticate=true, spark.authenticate.secret to the cluster's secret"
                raise self.rejection or AuthError(
                    "authentication is required", f"on the client, set {needed}, and {self._format_cipher_settings()}"
                )
        except AuthError as error:
            if frame.type == frames.RPC_REQUEST:
                self._output.append(frames.encode_failure_frame(frame.request_id, str(error)))
            if not first_attempt:
                raise
            # A client with spark.network.crypto.saslFallback tries SASL next, and logs only the result of that attempt.
            self.rejection = error
        else:
            self._output.append(frames.encode_response_frame(frame.request_id, response))

    def _answer_challenge(self, body: bytes) -> bytes:
        if self._auth.cipher == "sasl":
            raise self._cipher_mismatch_error("the client uses encryption, but this cluster does not")
        response, self._session = auth_engine.respond_to_challenge(self._auth.secret, body)
        return response

    def _handle_sasl_step(self, body: bytes) -> bytes:
        if self._auth.cipher != "sasl" and not self._auth.sasl_fallback:
            raise self.rejection or self._cipher_mismatch_error("the client does not use encryption")
        _, token = frames.parse_handshake(body, SASL, 2)
        if self._sasl is None:
            self._sasl = sasl.Server(self._auth.secret)
            return self._sasl.challenge
        confirmation = self._sasl.verify_client_answer(token)
        self.done = True
        return confirmation

    def _verify_first_encrypted_frame(self, session: auth_engine.Session, data: bytes) -> None:
        """Finish the handshake once the client's first frame header is decrypted, which proves that the client has the key."""
        if self.cipher is None:
            self._head += data
            if len(self._head) < HEAD_BYTES:
                return
            self._chosen = _detect_cipher(session, self._head[:HEAD_BYTES])
            self.cipher, data, self._head = session.create_cipher(*self._chosen), self._head, b""
        self.plaintext += self.cipher.decrypt(data)
        if len(self.plaintext) < HEAD_BYTES:
            return
        name, version = self._chosen
        if (name, version) != (self._auth.cipher, self._auth.version):
            error = self._cipher_mismatch_error(f"the client uses AES-{name.upper()} with authEngineVersion {version}")
            if self.plaintext[8] == frames.RPC_REQUEST:
                request_id = int.from_bytes(self.plaintext[9:17], "big", signed=True)
                self._output.append(self.cipher.encrypt(frames.encode_failure_frame(request_id, str(error))))
            raise error
        self.done = True

    def _cipher_mismatch_error(self, kind: str) -> AuthError:
        return AuthError(kind, f"on the client, set {self._format_cipher_settings()}")

    def _format_cipher_settings(self) -> str:
        return format_properties(cipher_properties(self._auth))


class ClientHandshake(Handshake):
    """The handshake on an outgoing connection. `app_id` is RPC_USER, or an application's id for the shuffle service."""

    def __init__(self, auth: SparkAuth, app_id: str = RPC_USER) -> None:
        super().__init__(auth, SERVER_FRAME_LIMIT)
        self._app_id, self._request_id = app_id, 0
        self._sasl = sasl.Client(auth.secret, app_id)
        self._answered = False
        self._engine = None if auth.cipher == "sasl" else auth_engine.Client(auth.secret, app_id)
        if self._engine is None:
            self._queue_sasl_token(b"")
        else:
            self._queue_request(self._engine.challenge)

    def receive(self, data: bytes) -> None:
        """Process received bytes. Raises AuthError, FrameError."""
        self._parser.feed(data)
        while not self.done and (frame := self._parser.next_frame()) is not None:
            self._handle_response(frame)
        if self.done:
            rest = self._parser.take_remaining_bytes()
            self.plaintext = rest if self.cipher is None else self.cipher.decrypt(rest)

    def _handle_response(self, frame: Frame) -> None:
        if frame.type not in (frames.RPC_RESPONSE, frames.RPC_FAILURE) or frame.request_id != self._request_id:
            raise FrameError("the peer sent an unexpected frame during authentication")
        if frame.type == frames.RPC_FAILURE:
            first_line = "".join(filter(str.isprintable, frames.decode_failure_text(frame).partition("\n")[0][:250]))
            advice = f"check that both sides have the same spark.authenticate and spark.network.crypto settings (response: {first_line})"
            self.rejection = AuthError("the peer rejected the authentication", advice)
            if self._engine is None or not self._auth.sasl_fallback:
                raise self.rejection
            self._engine = None
            self._queue_sasl_token(b"")
        elif self._engine is not None:
            self.cipher = self._engine.finish_key_exchange(frame.body).create_cipher(self._auth.cipher, self._auth.version)
            self.done = True
        elif not self._answered:
            self._queue_sasl_token(self._sasl.answer_challenge(frame.body))
            self._answered = True
        else:
            self._sasl.verify_server_confirmation(frame.body)
            self.done = True

    def _queue_sasl_token(self, token: bytes) -> None:
        self._queue_request(frames.encode_handshake_body(SASL, self._app_id.encode(), token))

    def _queue_request(self, body: bytes) -> None:
        self._request_id += 1
        self._output.append(frames.encode_request_frame(self._request_id, body))


def _detect_cipher(session: auth_engine.Session, head: bytes) -> tuple[str, int]:
    """Return the cipher and engine version that produced a client's first encrypted bytes. Raises FrameError."""
    for version in (2, 1):
        try:
            session.create_cipher("gcm", version).decrypt(head)  # This validates the record header, whose size depends on the version.
        except FrameError:
            continue
        return "gcm", version
    for version in (2, 1):
        parser = frames.Parser()
        parser.feed(session.create_cipher("ctr", version).decrypt(head))
        try:
            parser.next_frame()
        except FrameError:
            continue
        return "ctr", version
    raise FrameError("the client's first frame cannot be decrypted with the key of the handshake")


async def read_first_frame(reader: asyncio.StreamReader, first: bytes) -> tuple[Frame, bytes]:
    """Return a client's first frame and all bytes that were read, including `first`. Raises FrameError, OSError."""
    parser = frames.Parser(CLIENT_FRAME_LIMIT, CLIENT_FRAME_LIMIT)
    parser.feed(first)
    while (frame := parser.next_frame()) is None:
        if not (data := await reader.read(READ_BYTES)):
            raise ConnectionResetError("the peer closed the connection during authentication")
        parser.feed(data)
        first += data
    return frame, first


async def authenticate(handshake: Handshake, reader: asyncio.StreamReader, writer: asyncio.StreamWriter, first: bytes = b"") -> None:
    """Run a handshake on a connection. `first` holds bytes that were already read. The caller must set a timeout.

    Raises AuthError, FrameError, OSError.
    """
    data = first
    while True:
        try:
            handshake.receive(data)
        finally:
            if output := handshake.take_outgoing_bytes():
                writer.write(output)
        if handshake.done:
            return
        try:
            data = await reader.read(READ_BYTES)
        except ConnectionError:
            data = b""
        if not data:
            raise handshake.rejection or ConnectionResetError("the peer closed the connection during authentication")
