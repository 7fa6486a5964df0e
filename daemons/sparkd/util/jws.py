"""Sign JSON Web Tokens with HS256 (RFC 7515, RFC 7518 section 3.2). The masters, the REST client and the roles use this module."""

from __future__ import annotations

import base64
import hmac
import json
from collections.abc import Mapping


def sign(claims: Mapping[str, object], key: bytes, kid: str = "") -> str:
    """Return a token with these claims, signed with `key`. `kid` names the key in the header."""
    header = {"alg": "HS256", "typ": "JWT"} | ({"kid": kid} if kid else {})
    signed = ".".join(encode_base64url(json.dumps(part).encode()) for part in (header, dict(claims)))
    return f"{signed}.{encode_base64url(compute_signature(signed, key))}"


def compute_signature(signed: str, key: bytes) -> bytes:
    """Return the signature of a token's "header.payload"."""
    return hmac.digest(key, signed.encode("ascii"), "sha256")


def encode_base64url(data: bytes) -> str:
    """Encode as base64url without padding."""
    return base64.urlsafe_b64encode(data).rstrip(b"=").decode()
