"""Turns a request to revoke tokens into a revocation. No I/O."""

from __future__ import annotations

import re
from collections.abc import Mapping

from ...core.revocations import Revocation
from ...core.submitter import SHARED_SUBJECT
from ...core.values import Json
from ..responses import BadBody
from .auth import NAME_LIMIT, Authenticator, BadToken
from .sessions import SESSION_S

FIELDS = frozenset(("token", "id", "subject"))
_TOKEN = re.compile(r"eyJ[\w-]+\.eyJ")


def parse_revocation_request(
    body: Mapping[str, Json], gate: Authenticator, by: str, now_ms: int, *, single_sign_on: bool = False
) -> tuple[Revocation, dict[str, Json]]:
    """Return the revocation that a request's body describes, and the response. Raises BadBody."""
    given = [(name, value) for name, value in body.items() if value is not None]
    if len(given) != 1:
        raise BadBody(400, "Set exactly one of the fields token, id and subject.")
    ((field, value),) = given
    if not isinstance(value, str) or not value or (field != "token" and (len(value) > NAME_LIMIT or not value.isprintable())):
        raise BadBody(400, f"{field}: must be a string of 1 to {NAME_LIMIT} printable characters")
    if field != "token" and _TOKEN.search(value):
        raise BadBody(400, f"{field}: this is a token. Nothing was revoked. Save the token in a file, and run: sparkd revoke FILE")
    if field == "subject":
        if value == SHARED_SUBJECT:
            raise BadBody(400, f"Clients that have the signing key create the tokens of {value} themselves. Rotate the key instead.")
        message = _subject_revoked_message(value, single_sign_on)
        return Revocation("subject", value, now_ms, by, keys=gate.signing_key_ids()), {"message": message, "subject": value, "role": None}
    if field == "id":
        if value.endswith(("...", "…")):
            raise BadBody(400, f"id: {value} is abbreviated. Nothing was revoked. Give the whole id.")
        kind = "session" if value.startswith("session:") else "token"
        name = value.removeprefix(f"{kind}:")  # The audit log shows these prefixes.
        message = f"Revoked the {kind} with the id {name}. Masters keep no list of issued ids, so check that this one is correct."
        until_ms = now_ms + SESSION_S * 1000 if kind == "session" else 0
        return Revocation(kind, name, now_ms, by, until_ms), {"message": message, "subject": None, "role": None}
    try:
        token = gate.verify_signature_and_decode(value)
    except BadToken as error:
        raise BadBody(400, f"Nothing was revoked, because this is not a token of this cluster: {error}.") from None
    until_ms = int(token.validity.end_s * 1000) + 1 if 0 < token.validity.end_s < 2**40 else 0
    name, role = token.identity.name, str(token.identity.role)
    message = f"Revoked the {role} token {token.credential.id}{f' of {name}' if name else ''}."
    return Revocation("token", token.credential.id, now_ms, by, until_ms), {"message": message, "subject": name, "role": role}


def _subject_revoked_message(subject: str, single_sign_on: bool) -> str:
    note = "A password stays valid until you change or remove the login."
    if not single_sign_on:
        return f"Revoked all current tokens and browser sessions of {subject}. {note}"
    return (
        f"Revoked all current tokens and password sessions of {subject}. A single sign-on session regains access when it refreshes its "
        f"token, so also disable the user at the provider. {note}"
    )
