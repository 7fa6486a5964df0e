"""The key and the header of a listed user's bearer tokens. No I/O."""

from __future__ import annotations

import hmac

from .ownership import User

#: The prefix of the header `kid` in a token that belongs to a listed user. The user's name follows.
KID_PREFIX = "user:"


def derive_user_signing_key(signing_key: bytes, user: User) -> bytes:
    """Return the key that signs a user's tokens.

    It depends on the user's secret or salt, so the tokens expire with that value.
    """
    return hmac.digest(signing_key, f"{user.name}:{user.secret}{user.salt}".encode(), "sha256")
