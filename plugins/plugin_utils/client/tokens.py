"""Issue the revocable tokens of client bundles and Prometheus. No I/O."""

import base64
import contextlib
import json
import secrets
from collections.abc import Mapping, Sequence
from typing import Any

from ...module_utils.sparkd.config.users import UserList
from ...module_utils.sparkd.config.values import parse_token_key
from ...module_utils.sparkd.core import revocations
from ...module_utils.sparkd.core.ownership import User
from ...module_utils.sparkd.core.user_tokens import KID_PREFIX, derive_user_signing_key
from ...module_utils.sparkd.http.security import auth


def reuse_or_issue_token(
    current: str, key: str, claims: Mapping[str, str], files: Sequence[Mapping[str, Any]], now_s: float, user: User | None = None
) -> str:
    """Return the `current` token if it is valid and has the `claims`, or else a new token with an id of its own.

    `files` has the result of reading revocations.json on each master. The token of a listed `user` expires with that user's secret.
    """
    known: dict[str, revocations.Revocation] = {}
    for file in files:
        with contextlib.suppress(KeyError, ValueError, TypeError):  # A master has no such file until the first revocation.
            records = json.loads(base64.b64decode(file["content"]))
            revocations.merge_revocations(known, [revocations.Revocation(**record) for record in records], int(now_s * 1000))
    current, signing_key = current.strip(), parse_token_key(key)
    own_key, kid = (derive_user_signing_key(signing_key, user), KID_PREFIX + user.name) if user else (signing_key, "")
    with contextlib.suppress(auth.BadToken):
        listed = UserList({user.name: user} if user else {})
        credential = auth.verify_token_against_users(current, signing_key, listed).credential
        auth.verify_and_decode_token(current, own_key)  # A listed user must not keep a plain token.
        if claims.items() <= auth.unverified_claims(current).items() and not revocations.is_revoked(known, credential):
            return current
    # The new token must be newer than a revocation of its subject, even if this machine's clock is behind the master's.
    issued_s = max([round(now_s, 3), *(one.at_ms // 1000 + 1 for one in revocations.find_subject_revocations(known, claims["sub"]))])
    return str(auth.sign({**claims, "jti": secrets.token_hex(12), "iat": issued_s}, own_key, kid))
