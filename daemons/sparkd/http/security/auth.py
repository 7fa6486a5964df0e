"""Authentication by bearer token (JWS HS256, compatible with org.apache.spark.ui.JWSFilter) or by source address allowlist.

Source of the format: RFC 7515 (JWS compact serialization), RFC 7518 section 3.2 (HS256), RFC 7519 (exp, nbf), RFC 6750 (Bearer).
"""

from __future__ import annotations

import base64
import binascii
import contextlib
import functools
import hmac
import json
import logging
import re
import time
from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass, field, replace
from ipaddress import IPv4Address, IPv6Address, ip_address
from typing import Any

from ...config.files import FileProblem, read_secret
from ...config.users import UserList
from ...config.values import parse_token_key
from ...core.ownership import Role as Role
from ...core.ownership import User
from ...core.revocations import Credential, Revocation, fingerprint, is_revoked
from ...core.user_tokens import KID_PREFIX, derive_user_signing_key
from ...core.values import Json
from ...settings import RestSettings
from ...shared.expiry import Lifetime
from ...uploads.transfer import authorization_header
from ...util.jws import compute_signature, encode_base64url
from ...util.jws import sign as sign
from ...util.log_limit import LogLimit

log = logging.getLogger(__name__)

#: Maximum token length in characters.
TOKEN_LIMIT = 8000
#: Size of the cache of tokens whose signature is valid.
KNOWN_TOKENS = 64
#: Size of the cache of allowlist results, by client address.
KNOWN_ADDRESSES = 1024
#: Maximum characters of a subject or a token id that can be revoked.
NAME_LIMIT = 256
#: The `scope` claim that restricts a viewer to the metrics.
METRICS_SCOPE = "metrics"


class BadToken(ValueError):
    """A token is invalid. The message gives the reason and never includes the token."""


class WrongSignature(BadToken):
    """The token was not signed with the expected key."""


_NOT_SIGNED = "its signature is wrong, so it belongs to another cluster, a replaced key or a removed user"


@dataclass(frozen=True, slots=True)
class Identity:
    """An authenticated client. The name is a user name or a token's `sub` claim, or "" if there is neither."""

    name: str
    role: Role
    metrics_only: bool = False
    credential: str = field(default="", compare=False)  # "password", "token:ID" or "session:ID"
    user: User | None = field(default=None, compare=False, repr=False)  # None for a plain token and for an unlisted user.
    single_sign_on: bool = False  # The credential is a provider's token, which a proxy may have derived from a browser's cookie.

    @property
    def manages(self) -> tuple[str, ...]:
        """The names of the users that a listed user manages."""
        return self.user.manages if self.user is not None else ()

    @classmethod
    def from_user(cls, user: User, credential: str) -> Identity:
        """Return the identity of a listed user, with the role in the users file."""
        return cls(user.name, user.role, credential=credential, user=user)


#: A client that needs no credentials.
ANONYMOUS = Identity("", Role.OPERATOR)


@dataclass(frozen=True, slots=True)
class Rejection:
    """The status and reason of a rejected request: 401 if credentials are missing, 403 if they are invalid or insufficient."""

    status: int
    why: str
    retry_s: int = 1  # For status 429.
    identity: Identity | None = None  # The owner of a token that is authentic, but expired or revoked.
    unknown_key: bool = False  # None of this master's keys has signed the token.


@dataclass(frozen=True, slots=True)
class Validity:
    """A token's validity period, in Unix seconds."""

    begin_s: float = float("-inf")
    end_s: float = float("inf")


@dataclass(frozen=True, slots=True)
class SignedToken:
    """The content of a token whose signature is valid."""

    validity: Validity
    identity: Identity
    credential: Credential


def verify_token(token: str, key: bytes, now_s: float) -> None:
    """Verify a token's signature and that it is valid at Unix time `now_s`. Raises BadToken."""
    check_validity_period(verified_validity_period(token, key), now_s)


def check_validity_period(validity: Validity, now_s: float) -> None:
    """Raise BadToken if `now_s` is outside the validity period."""
    if now_s >= validity.end_s:
        raise BadToken("it has expired")
    if now_s < validity.begin_s:
        raise BadToken("it is not valid yet")


def verified_validity_period(token: str, key: bytes) -> Validity:
    """Verify a token's signature and return its validity period. Raises BadToken."""
    return verify_and_decode_token(token, key).validity


def unverified_claims(token: str) -> dict[str, Any]:
    """Return a token's claims without verifying its signature. Raises BadToken."""
    return _decode_json_segment(token[:TOKEN_LIMIT].partition(".")[2].partition(".")[0])


def verify_and_decode_token(token: str, key: bytes) -> SignedToken:
    """Verify a token's signature and return its content. Raises BadToken.

    Only HS256 is accepted, whatever algorithm the header names. The claims are parsed only after the signature is verified.
    """
    parts = token.split(".")
    if not key or len(token) > TOKEN_LIMIT or len(parts) != 3:
        raise BadToken("not a signed token")
    header = _decode_json_segment(parts[0])
    if header.get("alg") != "HS256":
        raise BadToken("its algorithm is not HS256")
    if "crit" in header:
        raise BadToken("it has a crit header, which is not supported")
    try:
        given = _decode_base64url(parts[2])
        expected = compute_signature(f"{parts[0]}.{parts[1]}", key)
    except ValueError:
        raise BadToken("not a signed token") from None
    if not hmac.compare_digest(given, expected):
        raise WrongSignature(_NOT_SIGNED)
    claims = _decode_json_segment(parts[1])
    validity = Validity(_parse_time_claim(claims, "nbf", float("-inf")), _parse_time_claim(claims, "exp", float("inf")))
    token_id, issued = claims.get("jti"), claims.get("iat")
    if not isinstance(token_id, str) or not 0 < len(token_id) <= NAME_LIMIT or not token_id.isprintable():
        token_id = fingerprint(given)
    identity = _identity_from_claims(claims, token_id)
    issued_ms = issued * 1000 if isinstance(issued, int | float) else None
    return SignedToken(validity, identity, Credential("token", token_id, identity.name, issued_ms, fingerprint(key)))


def verify_token_against_users(token: str, key: bytes, listed: UserList) -> SignedToken:
    """Verify a user's token or a plain token, and return its content with the user's current role. Raises BadToken."""
    kid = _decode_json_segment(token[:TOKEN_LIMIT].partition(".")[0]).get("kid")
    if not isinstance(kid, str) or not kid.startswith(KID_PREFIX):
        found = verify_and_decode_token(token, key)
        if unverified_claims(token).get("role") == Role.SUBMITTER:
            raise BadToken("only the token of a listed user can have the role submitter")
        if (name := listed.canonical_user_name(found.identity.name)) in listed.removed:
            raise BadToken("its user was removed")
        if (user := listed.users.get(name)) and (user.secret or user.salt):  # No change of the user would affect this token.
            raise BadToken(f"it was not issued for the listed user {name}; get a new client bundle, or run `sparkd token` on a master")
        return replace(found, credential=replace(found.credential, exact=listed.is_ambiguous_name(name)))
    user = listed.users.get(kid.removeprefix(KID_PREFIX))
    if user is None or not key:
        raise WrongSignature(_NOT_SIGNED)  # The response must not reveal which users exist.
    found = verify_and_decode_token(token, derive_user_signing_key(key, user))
    identity = Identity.from_user(user, found.identity.credential)
    if found.identity.role is Role.VIEWER:
        if user.role is Role.SUBMITTER:  # A viewer reads the work of all users.
            raise BadToken("it is a viewer's token, and its user is a submitter")
        identity = replace(identity, role=Role.VIEWER, metrics_only=found.identity.metrics_only)
    credential = replace(found.credential, subject=user.name, key_id=fingerprint(key), exact=listed.is_ambiguous_name(user.name))
    return SignedToken(found.validity, identity, credential)


def _identity_from_claims(claims: Mapping[str, Json], token_id: str) -> Identity:
    """Return the identity in a token's claims. Only the role "viewer" restricts a token.

    A token that was issued for Spark's JWSFilter may have no role claim, or a role claim with another meaning. Its role is operator.
    """
    name = claims.get("sub")
    role = Role.VIEWER if claims.get("role") == Role.VIEWER else Role.OPERATOR
    metrics_only = role is Role.VIEWER and claims.get("scope") == METRICS_SCOPE
    return Identity(name if isinstance(name, str) and name.isprintable() else "", role, metrics_only, f"token:{token_id}")


def _parse_time_claim(claims: Mapping[str, Json], name: str, otherwise: float) -> float:
    found = claims.get(name)
    if found is None:
        return otherwise
    if type(found) not in (int, float):
        raise BadToken(f"its {name} claim is not a number")
    return float(found)


def _decode_base64url(text: str) -> bytes:
    """Decode canonical, unpadded base64url. Raises ValueError."""
    if not re.fullmatch(r"[A-Za-z0-9_-]*", text):
        raise ValueError("not base64url")
    try:
        data = base64.urlsafe_b64decode(text + "=" * (-len(text) % 4))
    except binascii.Error as error:
        raise ValueError("not base64url") from error
    if encode_base64url(data) != text:  # Encoding again detects nonzero trailing bits.
        raise ValueError("not base64url")
    return data


def _decode_json_segment(part: str) -> dict[str, Any]:
    try:
        found = json.loads(_decode_base64url(part))
    except (ValueError, RecursionError):
        raise BadToken("not a signed token") from None
    if not isinstance(found, dict):
        raise BadToken("not a signed token")
    return found


def _parse_ip_address(remote: str) -> IPv4Address | IPv6Address | None:
    """Parse a peer's IP address and unwrap IPv4-mapped addresses. Return None if it is invalid."""
    try:
        address = ip_address(remote.partition("%")[0])
    except ValueError:
        return None
    if isinstance(address, IPv6Address) and address.ipv4_mapped is not None:
        return address.ipv4_mapped
    return address


def worker_metrics_token(cluster_secret: bytes) -> str:
    """Return the bearer token for the workers' metrics. It comes from the cluster secret, because workers must not have the signing key."""
    return encode_base64url(hmac.digest(cluster_secret, b"worker metrics", "sha256"))


def leader_authorization(cluster_secret: bytes, path: str, query: Mapping[str, str], proxied: bool = False) -> str:
    """Return the Authorization header of the leader's request to a worker's web UI. It is valid only for this path and query.

    A `proxied` request has another header, because a user chooses its path, and must not reach the routes that serve only the leader.
    """
    return authorization_header(cluster_secret, "PROXY" if proxied else "GET", path + json.dumps(sorted(query.items())))


def parse_keys_file(text: str) -> Iterator[tuple[bytes, float]]:
    """Yield each key in a keysFile with its expiry time in Unix seconds. Raises ValueError."""
    for line in text.splitlines():
        key, _, end = line.strip().partition(" ")
        if key:
            yield parse_token_key(key), float(end) if end else float("inf")


def _warn_of_rotated_signing_key(remote: str | None, end_s: float) -> None:
    until = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(end_s))
    log.warning("event=rest_old_key source=%s until=%s why=the client signs with a rotated key; give it the new key", remote, until)


def _expires_soon(token: SignedToken, now_s: float) -> bool:
    """Return whether a token is long-lived and in its warning period."""
    issued_ms = token.credential.issued_ms
    if issued_ms is None or not 0 <= issued_ms <= now_s * 1000:
        return False
    lifetime = Lifetime(issued_ms / 1000, token.validity.end_s)
    return lifetime.is_long_lived and lifetime.expires_soon(now_s)


def _warn_of_expiry(subject: str, end_s: float) -> None:
    """Log a token's expiry, because clients such as Airflow and curl print no warning."""
    until = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(end_s))
    log.warning("event=token_expires subject=%r until=%s fix='create a new token with sparkd token'", subject[:NAME_LIMIT], until)


class Authenticator:
    """Authenticates requests by token or source address.

    `wall_s` returns the current Unix time in seconds. After a key rotation, tokens signed with the old key stay valid for a limited time.
    `old_key_requests` counts the requests that were accepted with such a token. `listed` returns the current users file.
    `key_expiry_s` returns the expiry time for a key's id, even if this master has missed the key's rotation.
    """

    def __init__(
        self,
        settings: RestSettings,
        wall_s: Callable[[], float] = time.time,
        revoked: Callable[[], Mapping[str, Revocation]] = dict,
        listed: Callable[[], UserList] | None = None,
        key_expiry_s: Callable[[str], float] = lambda _: float("inf"),
    ) -> None:
        self._settings, self._revoked = settings, revoked
        self._listed, self._users = listed, UserList()
        self._wall_s = wall_s
        self._key_expiry_s = key_expiry_s
        # Clients reuse tokens, so the signature check is cached. Expiry and revocation are checked on every request.
        self._cached = functools.lru_cache(KNOWN_TOKENS)(self._verify_with_any_key)
        self._allowed = functools.lru_cache(KNOWN_ADDRESSES)(self._is_in_allowed_network)
        self._warn_once = functools.lru_cache(KNOWN_ADDRESSES)(_warn_of_rotated_signing_key)
        self._warn_of_expiry_once = functools.lru_cache(KNOWN_TOKENS)(_warn_of_expiry)
        self._log_limit = LogLimit("rest_keys_unreadable")
        self.old_key_requests = 0

    def verify_signature_and_decode(self, token: str) -> SignedToken:
        """Return the content of a token that one of the keys has signed. Raises BadToken."""
        return self._verify_token_cached(token)[0]

    def signing_key_ids(self) -> tuple[str, ...]:
        """Return the ids of all signing keys."""
        return tuple(dict.fromkeys(map(fingerprint, (self._settings.token_key, *(key for key, _ in self._read_signing_keys_file())))))

    def _verify_token_cached(self, token: str) -> tuple[SignedToken, float]:
        if self._listed is not None and (users := self._listed()) is not self._users:
            self._users = users
            self._cached.cache_clear()
        return self._cached(token)

    def _verify_with_any_key(self, token: str) -> tuple[SignedToken, float]:
        """Return a token's content, and the expiry time of its signing key in Unix seconds. Raises BadToken."""
        try:
            return verify_token_against_users(token, self._settings.token_key, self._users), float("inf")
        except WrongSignature:
            for key, end_s in self._read_signing_keys_file():
                with contextlib.suppress(WrongSignature):
                    return verify_token_against_users(token, key, self._users), end_s
            raise

    def _read_signing_keys_file(self) -> list[tuple[bytes, float]]:
        path = self._settings.token_keys_file
        try:
            return list(parse_keys_file(read_secret(path).decode("ascii"))) if path is not None and path.exists() else []
        except ValueError:  # Do not log the exception message, because it may contain a key.
            why = "each line must be a key, optionally followed by its expiry time"
        except (FileProblem, OSError) as error:
            why = str(error)
        if self._log_limit.allow_log_line():
            log.error("event=rest_keys_unreadable file=%s why=%s", path, why)
        return []

    def find_authentication_error(self, remote: str | None, headers: Mapping[str, str]) -> Rejection | None:
        """Return the reason to reject a request, or None if its client is authenticated."""
        found = self.identify_client(remote, headers)
        return found if isinstance(found, Rejection) else None

    def identify_client(self, remote: str | None, headers: Mapping[str, str], allowlist: bool = True) -> Identity | Rejection:
        """Return the client's identity, or the reason to reject the request. Without `allowlist`, the source address is ignored.

        A request from a browser (one with an Origin header) needs a token even if its address is on the allowlist. Without this rule, any
        web page that a user opens on an allowlisted host could submit drivers.
        """
        key = self._settings.token_key
        given = headers.get("Authorization")
        scheme, _, token = (given or "").partition(" ")
        if key and scheme.lower() == "bearer":
            identity = None
            try:
                signed, key_end_s = self._verify_token_cached(token)
                key_end_s = min(key_end_s, self._key_expiry_s(signed.credential.key_id))
                identity = signed.identity
                if self._wall_s() >= key_end_s:
                    raise BadToken("its signing key was rotated; copy the new key from a cluster host")
                check_validity_period(signed.validity, self._wall_s())
                if is_revoked(self._revoked(), signed.credential):
                    raise BadToken("it was revoked")
            except BadToken as error:
                unknown_key = isinstance(error, WrongSignature)
                return Rejection(403, f"The bearer token was rejected: {error}.", identity=identity, unknown_key=unknown_key)
            if key_end_s < float("inf"):
                self.old_key_requests += 1
                self._warn_once(remote, key_end_s)
            if _expires_soon(signed, self._wall_s()):
                self._warn_of_expiry_once(identity.name, signed.validity.end_s)
            return identity
        if allowlist and (self._settings.open_to_all or self.is_allowlisted(remote)):
            if "Origin" in headers:
                return Rejection(403, "A request from a web page requires a bearer token.")
            return ANONYMOUS
        if not allowlist or self._settings.users_file:
            return Rejection(401, "Authentication is required. Log in with a user name and password, or send a bearer token.")
        if key:
            return Rejection(401, "Authorization header is missing. Send a bearer token, or connect from an allowlisted address.")
        return Rejection(403, f"{remote} is not an allowlisted address, and no token key is configured.")

    def is_allowlisted(self, remote: str | None) -> bool:
        """Return whether the address is on the allowlist."""
        return self._allowed(remote or "")

    def _is_in_allowed_network(self, remote: str) -> bool:
        address = _parse_ip_address(remote)
        if address is None:
            return False
        return any(address.version == network.version and address in network for network in self._settings.allowed)
