"""Revoked tokens and browser sessions, and the rule that decides whether a credential is revoked. No I/O."""

from __future__ import annotations

import hashlib
from collections.abc import Iterable, Mapping
from dataclasses import dataclass

from .ownership import normalize_email_case

#: The prefix of a revocation's record id. The record kind is "meta".
PREFIX = "revoked-"


@dataclass(frozen=True, slots=True)
class Revocation:
    """A revocation of one credential, or of the credentials of one name that were issued up to `at_ms`.

    kind: "token" and "session" name a credential's id. "subject" covers the tokens and sessions of a name, and "user" only its sessions.
        For "key", see retired_keys.py.
    until_ms: when the credentials expire anyway, or 0 for never.
    keys: the ids of the signing keys that were valid at `at_ms`. A token without an issue time is newer if it has another key.
    """

    kind: str
    name: str
    at_ms: int
    by: str = ""
    until_ms: int = 0
    keys: tuple[str, ...] = ()

    @property
    def record_id(self) -> str:
        """The record id."""
        return revocation_record_id(self.kind, self.name)


@dataclass(frozen=True, slots=True)
class Credential:
    """A token or a session with a valid signature.

    Stored by 0.2.0 or earlier: tokens without an issue time, whose `issued_ms` is None.
    """

    kind: str
    id: str
    subject: str
    issued_ms: float | None
    key_id: str
    exact: bool = False  # The subject keeps its case, even if it is an address.


def revocation_record_id(kind: str, name: str) -> str:
    """Return the id under which a revocation is stored."""
    return PREFIX + fingerprint(f"{kind}:{name}".encode(errors="replace"))


def fingerprint(value: bytes) -> str:
    """Return an id for a key or a token that does not reveal the value."""
    return hashlib.sha256(value).hexdigest()[:24]


def find_subject_revocations(known: Mapping[str, Revocation], subject: str, exact: bool = False) -> list[Revocation]:
    """Return the revocations of a subject. An address needs a search, because a record id depends on the spelling that was revoked."""
    if exact or "@" not in subject:
        return list(filter(None, [known.get(revocation_record_id("subject", subject))]))
    address = normalize_email_case(subject)
    return [one for one in known.values() if one.kind == "subject" and normalize_email_case(one.name) == address]


def is_revoked(known: Mapping[str, Revocation], credential: Credential) -> bool:
    """Return whether one of the `known` revocations covers a credential."""
    if not known:
        return False
    by_name = find_subject_revocations(known, credential.subject, credential.exact)
    if credential.kind == "session" and (logout := known.get(revocation_record_id("user", credential.subject))):
        by_name.append(logout)
    return revocation_record_id(credential.kind, credential.id) in known or any(
        credential.key_id in one.keys if credential.issued_ms is None else credential.issued_ms <= one.at_ms for one in by_name
    )


def merge_revocations(known: dict[str, Revocation], others: Iterable[Revocation], now_ms: int) -> list[str]:
    """Add the `others` that are newer to `known`, and remove the expired revocations. Return the ids that changed."""
    changed = [one.record_id for one in known.values() if 0 < one.until_ms < now_ms]
    for expired in changed:
        del known[expired]
    for one in others:
        if not 0 < one.until_ms < now_ms and (one.record_id not in known or known[one.record_id].at_ms < one.at_ms):
            known[one.record_id] = one
            changed.append(one.record_id)
    return changed
