"""Signing keys and cluster secrets that a rotation has replaced, and the time until which each stays valid. No I/O.

site.yml installs a history of each on the masters. The leader stores each retired key as a Revocation, which reaches the masters that
missed the rotation.

Stored by 0.7.0 or earlier: these records have no kind of their own, so their encoding as a Revocation must stay readable.
"""

from __future__ import annotations

import math
from collections.abc import Iterable, Sequence
from dataclasses import dataclass

from .revocations import Revocation

#: The file with a master's list of SigningKey. It is in the directory of the keys file.
FILE_NAME = "rest-history.json"
KIND = "key"


@dataclass(frozen=True, slots=True)
class SigningKey:
    """A key's fingerprint and version. A key that was installed later has a higher version.

    end_s: the Unix time at which a retired key's overlap ends, or None for a key that is not retired.
    """

    id: str
    version: int
    end_s: int | None = None


def to_revocations(history: Sequence[SigningKey]) -> list[Revocation]:
    """Return a record for each retired key. `at_ms` is the current key's version.

    The end of the overlap is part of the name, so a record with a later end never replaces a record with an earlier end.
    """
    version = max((key.version for key in history), default=0)
    return [Revocation(KIND, f"{key.id} {key.end_s}", version) for key in history if key.end_s is not None]


def key_expiry_times(known: Iterable[Revocation], history: Sequence[SigningKey]) -> dict[str, float]:
    """Return the Unix time at which each retired key expires, by fingerprint.

    A record does not apply to a key that site.yml has installed again since, from the inventory or from a backup.
    """
    versions = {key.id: key.version for key in history}
    expiry_s: dict[str, float] = {}
    for revocation in known:
        key_id, _, end_s = revocation.name.partition(" ")
        if revocation.kind == KIND and end_s.isdecimal() and revocation.at_ms >= versions.get(key_id, 0):
            expiry_s[key_id] = min(float(end_s), expiry_s.get(key_id, math.inf))
    return expiry_s
