"""Single sign-on: authenticates the bearer tokens of an OpenID Connect provider. Only a master with a provider imports this module.

Source: OpenID Connect Core 1.0, sections 3.1.3.7 (ID token validation) and 5.1 (standard claims).
"""

from __future__ import annotations

import contextlib
from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from typing import Any

import jwt
from aiohttp import web

from ... import audit
from ...config.users import UserList
from ...core.ownership import CONNECT_USER, PLAYBOOK_USER, SHARED_USER
from ...core.revocations import Credential, Revocation, fingerprint, is_revoked
from ...core.submitter import HOSTS_SUBJECT, SHARED_SUBJECT
from ...settings import OidcSettings
from .access import Authenticate
from .auth import NAME_LIMIT, BadToken, Identity, Rejection, Role, WrongSignature
from .oidc_keys import ALGORITHMS, ProviderKeys

#: The prefix of an unlisted user's name. No listed user can have such a name, because a colon separates the fields of the users file.
UNLISTED = "oidc:"
#: The names that the cluster defines itself. `admin` is the login of a cluster without spark_web_users.
RESERVED = frozenset((SHARED_USER, PLAYBOOK_USER, CONNECT_USER, SHARED_SUBJECT, HOSTS_SUBJECT, "admin"))
#: The claim whose case is significant, even if its value looks like an address.
OPAQUE_CLAIM = "sub"
#: Seconds by which the provider's clock may differ from the master's.
LEEWAY_S = 30
_CHECKS: Any = {"require": ["iss", "aud", "exp", "iat"], "enforce_minimum_key_length": True}
#: Google documents both forms of its claim `iss`.
_ISSUERS = {"https://accounts.google.com": ["https://accounts.google.com", "accounts.google.com"]}
_CLAIM_ERRORS: Mapping[type, str] = {
    jwt.InvalidIssuerError: "its claim iss is {iss!r}; check spark.sparkd.oidc.issuer",
    # The message must not suggest accepting the token's audience, which the provider's other clients may share.
    jwt.InvalidAudienceError: (
        "its claim aud is {aud!r:.50}, not the client id in spark.sparkd.oidc.audience; "
        "pass the ID token, or add an Audience mapper for that client at the provider"
    ),
    jwt.ExpiredSignatureError: "its claim exp is {exp!r}, so it has expired",
}


def verified_claims(token: str, keys: Sequence[jwt.PyJWK], settings: OidcSettings) -> dict[str, Any]:
    """Return the claims of a valid token. Raises WrongSignature if none of the keys has signed it, and otherwise BadToken."""
    issuer = _ISSUERS.get(settings.issuer, [settings.issuer])
    try:
        key_id = jwt.get_unverified_header(token).get("kid")
        for key in (key for key in keys if key_id in (None, key.key_id)):
            with contextlib.suppress(jwt.InvalidSignatureError, jwt.InvalidAlgorithmError):
                return jwt.decode(token, key, ALGORITHMS, _CHECKS, audience=settings.audience, issuer=issuer, leeway=LEEWAY_S)
    except (jwt.PyJWTError, ValueError, TypeError, OverflowError) as error:
        # PyJWT validates the claims after the signature, so these values come from the provider.
        why = _CLAIM_ERRORS.get(type(error))
        raise BadToken((why.format_map(jwt.decode(token, options={"verify_signature": False})) if why else str(error))[:200]) from None
    raise WrongSignature("no known key of the provider has signed it" if keys else "the provider's keys could not be downloaded")


def read_name_claim(claims: Mapping[str, Any], claim: str) -> str:
    """Return the user's name at the provider. Raises BadToken."""
    name = claims.get(claim)
    if not isinstance(name, str) or not 0 < len(name) <= NAME_LIMIT - len(UNLISTED) or not name.isprintable():
        raise BadToken(f"its claim {claim} is missing or is not a name; check spark.sparkd.oidc.nameClaim")
    # Many providers let a user enter any address. Some send the flag as a string, and Entra ID calls it xms_edov.
    if claim == "email" and not any(claims.get(flag) in (True, "true", "True", "1") for flag in ("email_verified", "xms_edov")):
        raise BadToken(
            f"its claim email is {name}, but neither email_verified nor xms_edov is true; "
            "make the provider send one of them, or change spark.sparkd.oidc.nameClaim"
        )
    return name


def read_groups_claim(claims: Mapping[str, Any], claim: str) -> object:
    """Return the claim with this name, or else the nested claim at this path, such as realm_access.roles, or else None."""
    found: object = claims
    for key in [claim] if claim in claims else claim.split("."):
        found = found.get(key) if isinstance(found, Mapping) else None
    return found


def map_to_cluster_identity(name: str, groups: object, users: UserList, settings: OidcSettings) -> Identity:
    """Return the identity in the cluster of one of the provider's users. Raises BadToken."""
    cause = f"its claim {settings.name_claim} is {name}"
    if settings.name_claim != OPAQUE_CLAIM:
        name = users.canonical_user_name(name)
        if users.is_ambiguous_name(name) and name not in users.find_case_variants(name):
            raise BadToken(f"{cause}, which matches several users except for its case; list the address only once")
    if name in RESERVED or name in users.removed:
        raise BadToken(f"{cause}, which is a built-in or removed user; to admit a removed user, list {name} in spark_web_users again")
    if user := users.users.get(name):
        return Identity.from_user(user, "")
    own = groups if isinstance(groups, list) else [groups]
    for role, allowed in ((Role.OPERATOR, settings.operator_groups), (Role.VIEWER, settings.viewer_groups)):
        if any(group in allowed for group in own):
            return Identity(UNLISTED + name, role)
    lack = "is missing" if groups is None else f"has no group with a role: {str(groups)[:200]}"
    raise BadToken(f"{cause}, which is not a listed user, and its claim {settings.groups_claim} {lack}")


def _extract_provider_token(authorization: str) -> str | None:
    """Return the bearer token in an Authorization header if its algorithm is asymmetric. The cluster's own tokens use HS256."""
    scheme, _, token = authorization.partition(" ")
    if scheme.lower() == "bearer":  # The server limits the size of a header.
        with contextlib.suppress(jwt.PyJWTError, ValueError, RecursionError):
            return token if jwt.get_unverified_header(token).get("alg") in ALGORITHMS else None
    return None


class SingleSignOn:
    """Authenticates the provider's tokens. `users` returns the current users file, and `revoked` the master's revocations."""

    def __init__(
        self, settings: OidcSettings, keys: ProviderKeys, users: Callable[[], UserList], revoked: Callable[[], Mapping[str, Revocation]]
    ) -> None:
        self._settings, self._keys, self._users, self._revoked = settings, keys, users, revoked

    def wrap_authenticator(self, local: Authenticate) -> Authenticate:
        """Return a function that authenticates the provider's tokens, and passes all other requests to `local`."""

        async def authenticate(request: web.Request) -> Identity | Rejection:
            token = _extract_provider_token(request.headers.get("Authorization", ""))
            try:
                return await (local(request) if token is None else self._identify_from_token(token))
            except BadToken as error:
                audit.record("login", audit.current_actor().user, "rejected", str(error))
                return Rejection(403, f"The single sign-on token was rejected: {error}.")

        return authenticate

    async def _identify_from_token(self, token: str) -> Identity:
        try:
            claims = verified_claims(token, self._keys.keys, self._settings)
        except WrongSignature:  # The provider may have rotated its keys.
            await self._keys.refresh_keys()
            claims = verified_claims(token, self._keys.keys, self._settings)
        # The id omits the signature, because any holder of an ECDSA token can compute a second valid signature.
        token_id = f"oidc-{fingerprint(token.rpartition('.')[0].encode())}"
        name, actor = read_name_claim(claims, self._settings.name_claim), audit.current_actor()
        actor.user, actor.credential = UNLISTED + name, f"token:{token_id}"  # The audit log then also names a user who is denied.
        users, claim = self._users(), self._settings.name_claim
        exact = claim == OPAQUE_CLAIM or users.is_ambiguous_name(name)
        for subject in (name, UNLISTED + name):
            if is_revoked(self._revoked(), Credential("token", token_id, subject, float(claims["iat"]) * 1000, "", exact)):
                raise BadToken(f"it was revoked, by its id or by its claim {claim} ({name})")
        identity = map_to_cluster_identity(name, read_groups_claim(claims, self._settings.groups_claim), users, self._settings)
        return replace(identity, credential=actor.credential, single_sign_on=True)
