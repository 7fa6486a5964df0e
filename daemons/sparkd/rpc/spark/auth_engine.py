"""Spark's key exchange for spark.network.crypto.enabled: X25519, with public keys that are encrypted with the shared secret. No I/O.

The client sends a challenge, and the server sends a response. Both have this form, where blob(x) is an int32 length followed by x:
  0xFB | blob(application id) | blob(salt) | blob(nonce | AES-GCM(public key))
Source: org.apache.spark.network.crypto.{AuthEngine,AuthMessage}.
"""

from __future__ import annotations

import os
from dataclasses import dataclass, field

from cryptography.exceptions import InvalidTag
from cryptography.hazmat.primitives.asymmetric.x25519 import X25519PrivateKey, X25519PublicKey
from cryptography.hazmat.primitives.ciphers.aead import AESGCM

from .ciphers import Cipher, CtrCipher, GcmCipher, hkdf
from .frames import AUTH_ENGINE, AuthError, FrameError, encode_handshake_body, parse_handshake

KEY_BYTES, SALT_BYTES, NONCE_BYTES = 16, 16, 12
BOX_BYTES = NONCE_BYTES + 32 + 16  # The nonce, the public key and the tag.


@dataclass(frozen=True, slots=True)
class Session:
    """The result of a key exchange. `transcript` is the challenge followed by the response."""

    shared: bytes = field(repr=False)
    transcript: bytes
    is_client: bool

    def create_cipher(self, name: str, version: int) -> Cipher:
        """Return a new transport cipher. `name` is "gcm" or "ctr", and `version` is spark.network.crypto.authEngineVersion."""
        key = self.shared if version == 1 else self._derive_key(b"derivedKey")
        if name == "gcm":
            return GcmCipher(key)
        to_server, to_client = self._derive_key(b"outputIv"), self._derive_key(b"inputIv")
        return CtrCipher(key, to_server, to_client) if self.is_client else CtrCipher(key, to_client, to_server)

    def _derive_key(self, info: bytes) -> bytes:
        return hkdf(self.shared, self.transcript, info, KEY_BYTES)


class Client:
    """The side that opened the connection. It sends `challenge` and passes the server's response to `finish_key_exchange`."""

    def __init__(self, secret: str, app_id: str) -> None:
        self._secret, self._private = secret.encode(), _generate_private_key()
        self.challenge = _encrypt_public_key(self._secret, app_id.encode(), self._private, b"")

    def finish_key_exchange(self, response: bytes) -> Session:
        """Verify the server's response. Raises FrameError, or AuthError if the server uses another secret."""
        _, public = _decrypt_public_key(self._secret, response, self.challenge)
        return Session(_compute_shared_key(self._private, public), self.challenge + response, True)


def respond_to_challenge(secret: str, challenge: bytes) -> tuple[bytes, Session]:
    """Return the response to a challenge, and the session. Raises FrameError, or AuthError if the client uses another secret.

    A challenge can be replayed. The client is therefore authenticated only once it sends data that the session's cipher can decrypt.
    """
    app_id, public = _decrypt_public_key(secret.encode(), challenge, b"")
    private = _generate_private_key()
    response = _encrypt_public_key(secret.encode(), app_id, private, challenge)
    return response, Session(_compute_shared_key(private, public), challenge + response, False)


def is_encrypted_with_secret(secret: str, challenge: bytes) -> bool:
    """Return whether a challenge was made with this secret. Raises FrameError."""
    try:
        _decrypt_public_key(secret.encode(), challenge, b"")
    except AuthError:
        return False
    return True


def _generate_private_key() -> X25519PrivateKey:
    return X25519PrivateKey.from_private_bytes(os.urandom(32))


def _compute_shared_key(private: X25519PrivateKey, public: bytes) -> bytes:
    try:
        return private.exchange(X25519PublicKey.from_public_bytes(public))
    except ValueError:
        raise FrameError("the peer's public key is invalid") from None


def _encrypt_public_key(secret: bytes, app_id: bytes, private: X25519PrivateKey, transcript: bytes) -> bytes:
    salt, nonce = os.urandom(SALT_BYTES), os.urandom(NONCE_BYTES)
    context = app_id + salt + transcript
    box = AESGCM(hkdf(secret, salt, context, KEY_BYTES)).encrypt(nonce, private.public_key().public_bytes_raw(), context)
    return encode_handshake_body(AUTH_ENGINE, app_id, salt, nonce + box)


def _decrypt_public_key(secret: bytes, message: bytes, transcript: bytes) -> tuple[bytes, bytes]:
    """Return the application id and the public key in a challenge or response."""
    app_id, salt, box = parse_handshake(message, AUTH_ENGINE, 3)
    if len(salt) != SALT_BYTES or len(box) != BOX_BYTES:
        raise FrameError(f"the authentication message has an invalid salt of {len(salt)} bytes or an invalid key of {len(box)} bytes")
    context = app_id + salt + transcript
    try:
        return app_id, AESGCM(hkdf(secret, salt, context, KEY_BYTES)).decrypt(box[:NONCE_BYTES], box[NONCE_BYTES:], context)
    except InvalidTag:
        raise AuthError.wrong_secret_error() from None
