"""Browser sessions. No I/O.

A session is a signed cookie, so every master accepts it. The signing key is derived from the token key, the user's password hash and
the user's secret. A cookie is therefore not a bearer token, and a change of any of these values ends the session.
"""

from __future__ import annotations

import hmac
import re
import secrets
import time
from collections.abc import Callable, Mapping
from dataclasses import replace

from ...core.revocations import Revocation, fingerprint, is_revoked
from ...settings import MasterSettings
from .auth import BadToken, Identity, check_validity_period, sign, unverified_claims, verify_and_decode_token
from .users import User, Users

SESSION_S = 12 * 3600
#: Each logout is stored until its session expires. After this many logouts of a user, a logout ends all of that user's sessions instead.
LOGOUTS_PER_USER = 50


class Sessions:
    """Issues and verifies session cookies. `revoked` returns the master's revocations."""

    def __init__(self, settings: MasterSettings, users: Users, revoked: Callable[[], Mapping[str, Revocation]]) -> None:
        self.users, self._revoked = users, revoked
        self._token_key = settings.rest.token_key
        self.secure = settings.web.tls is not None
        # Browsers accept a cookie with the prefix __Host- only from this host, over HTTPS. Two clusters on a host need different names.
        self.cookie = f"{'__Host-' if self.secure else ''}sparkd-{fingerprint(settings.cluster_name.encode())[:8]}"
        self._value = re.compile(rf"(?:^|;) *{self.cookie}=([\w.-]+)")

    def create_session_cookie(self, name: str) -> tuple[str, str]:
        """Return the id and the cookie value of a new session. The user must have just logged in."""
        user, now_s, session_id = self.users.find_user_with_password(name), round(time.time(), 3), f"{name}:{secrets.token_hex(12)}"
        assert user is not None  # noqa: S101 The caller has verified the password.
        return session_id, sign({"sub": name, "jti": session_id, "iat": now_s, "exp": now_s + SESSION_S}, self._derive_signing_key(user))

    def identify_from_cookies(self, cookies: str) -> Identity | None:
        """Return the user of the valid session in a Cookie header, with the role that the users file has now."""
        for value in self._value.findall(cookies)[:4]:
            try:
                user = self.users.find_user_with_password(str(unverified_claims(value).get("sub")))
                if user is None:
                    continue
                token = verify_and_decode_token(value, self._derive_signing_key(user))
                check_validity_period(token.validity, time.time())
            except BadToken:
                continue
            exact = self.users.file.current_users().is_ambiguous_name(user.name)
            if not is_revoked(self._revoked(), replace(token.credential, kind="session", exact=exact)):
                return Identity.from_user(user, f"session:{token.credential.id}")
        return None

    def build_logout_revocation(self, identity: Identity, now_ms: int) -> Revocation:
        """Return the revocation that ends a session."""
        earlier = sum(one.kind == "session" and one.by == identity.name for one in self._revoked().values())
        kind, name = ("session", identity.credential.partition(":")[2]) if earlier < LOGOUTS_PER_USER else ("user", identity.name)
        return Revocation(kind, name, now_ms, identity.name, now_ms + SESSION_S * 1000)

    def _derive_signing_key(self, user: User) -> bytes:
        return hmac.digest(self._token_key + (user.password_hash + user.secret + user.salt).encode(), b"session", "sha256")
