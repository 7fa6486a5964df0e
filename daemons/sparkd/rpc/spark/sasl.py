"""SASL DIGEST-MD5 (RFC 2831) without encryption, which Spark uses for spark.authenticate without spark.network.crypto.enabled. No I/O.

The client sends an empty token, the server sends a challenge, the client sends its answer, and the server sends a confirmation.
Source: org.apache.spark.network.sasl.{SparkSaslClient,SparkSaslServer,SaslMessage}.
"""

from __future__ import annotations

import base64
import hashlib
import hmac
import os
import re

from .frames import AuthError, FrameError

REALM, URI, COUNT, QOP = b"default", b"null/default", b"00000001", b"auth"
_DIRECTIVE = re.compile(rb'\s*([A-Za-z-]+)=(?:"([^"]*)"|([^,"]*))(?:,|\Z)')


class Server:
    """The side that accepted the connection. It sends `challenge` and passes the client's answer to `verify_client_answer`."""

    def __init__(self, secret: str) -> None:
        self._secret, self._nonce = secret, _generate_nonce()
        self.challenge = b'realm="%s",nonce="%s",qop="%s",charset=utf-8,algorithm=md5-sess' % (REALM, self._nonce, QOP)

    def verify_client_answer(self, answer: bytes) -> bytes:
        """Verify the client's answer and return the confirmation. Raises FrameError, or AuthError if the client uses another secret."""
        user, client_nonce, response = _parse_directives(answer, b"username", b"cnonce", b"response")
        expected, confirmation = _compute_digests(self._secret, user, self._nonce, client_nonce)
        if not hmac.compare_digest(response, expected):
            raise AuthError.wrong_secret_error()
        return b"rspauth=" + confirmation


class Client:
    """The side that opened the connection."""

    def __init__(self, secret: str, app_id: str) -> None:
        self._secret, self._user = secret, _encode_credential(app_id)
        self._confirmation = b""

    def answer_challenge(self, challenge: bytes) -> bytes:
        """Return the answer to the server's challenge. Raises FrameError, or AuthError if the server requires SASL encryption."""
        nonce, protections = _parse_directives(challenge, b"nonce", b"qop")
        if QOP not in protections.split(b","):
            raise AuthError("SASL encryption is not supported", "set spark.network.sasl.serverAlwaysEncrypt=false on the server")
        own = _generate_nonce()
        response, self._confirmation = _compute_digests(self._secret, self._user, nonce, own)
        form = b'charset=utf-8,username="%s",realm="%s",nonce="%s",nc=%s,cnonce="%s",digest-uri="%s",maxbuf=65536,response=%s,qop=%s'
        return form % (self._user, REALM, nonce, COUNT, own, URI, response, QOP)

    def verify_server_confirmation(self, confirmation: bytes) -> None:
        """Verify that the server has the secret too. Raises FrameError, AuthError."""
        if not self._confirmation or not hmac.compare_digest(_parse_directives(confirmation, b"rspauth")[0], self._confirmation):
            raise AuthError.wrong_secret_error()


def _generate_nonce() -> bytes:
    return base64.b64encode(os.urandom(30))


def _encode_credential(text: str) -> bytes:
    """Encode a user name or password as Spark does: Base64 in lines of 76 characters."""
    return base64.encodebytes(text.encode()).rstrip(b"\n")


def _parse_directives(token: bytes, *names: bytes) -> list[bytes]:
    """Return the values of the named directives. Raises FrameError."""
    found, at = {}, 0
    while at < len(token):
        match = _DIRECTIVE.match(token, at)
        if match is None:
            raise FrameError("the SASL message is not a list of directives")
        found[match[1].lower()], at = match[2] or match[3] or b"", match.end()
    if missing := [name.decode() for name in names if name not in found]:
        raise FrameError(f"the SASL message lacks {', '.join(missing)}")
    return [found[name] for name in names]


def _compute_digests(secret: str, user: bytes, nonce: bytes, client_nonce: bytes) -> tuple[bytes, bytes]:
    """Return the client's response and the server's confirmation (RFC 2831, sections 2.1.2.1 and 2.1.3)."""
    session = _md5(_md5(user, REALM, _encode_credential(secret)), nonce, client_nonce).hex().encode()

    def compute_digest(method: bytes) -> bytes:
        return _md5(session, nonce, COUNT, client_nonce, QOP, _md5(method, URI).hex().encode()).hex().encode()

    return compute_digest(b"AUTHENTICATE"), compute_digest(b"")


def _md5(*parts: bytes) -> bytes:
    return hashlib.md5(b":".join(parts), usedforsecurity=False).digest()  # The protocol prescribes MD5, which FIPS mode would reject.
