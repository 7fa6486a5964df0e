"""The cluster secrets that a daemon sends and accepts, and the stages of a rotation. No I/O.

A rotation moves all daemons through the stages together, so that each daemon always accepts the secret that any other daemon sends.
"""

from __future__ import annotations

import enum
import hmac
from collections.abc import Callable, Sequence

from .revocations import fingerprint

#: The file with a master's list of retired_keys.SigningKey for the cluster secret. It is in the directory of the secret.
HISTORY_NAME = "cluster-history.json"
#: The name of the file with the accepted secrets is this prefix followed by the name of the secret's file.
ACCEPTED_PREFIX = "accepted-"
#: An empty line separates the accepted secrets, because a secret can have several lines.
SEPARATOR = "\n\n"
#: The web route at which a master reports its stage, and the leader also the stages of the workers.
REPORT_PATH = "/json/secrets/cluster"


class Stage(enum.IntEnum):
    """A daemon's progress towards the newest secret."""

    LACKS = 0
    ACCEPTS = 1
    SENDS = 2
    COMPLETE = 3  # The daemon accepts no other secret.


class ClusterSecrets:
    """The secret that a daemon sends, and all secrets that it accepts. The last accepted secret is the newest."""

    def __init__(self, sent: bytes) -> None:
        self.sent = sent
        self.accepted: tuple[bytes, ...] = (sent,)

    def replace_secrets(self, sent: bytes, accepted: Sequence[bytes]) -> bool:
        """Replace the secrets, and return whether they have changed. The sent secret is always accepted."""
        previous = (self.sent, self.accepted)
        self.sent = sent
        self.accepted = tuple(accepted) if sent in accepted else (sent, *accepted)
        return (self.sent, self.accepted) != previous

    def accepted_secrets_current_first(self) -> tuple[bytes, ...]:
        """Return the accepted secrets, starting with the sent secret."""
        return (self.sent, *(secret for secret in self.accepted if secret != self.sent))

    def accepted_fingerprints(self) -> tuple[str, ...]:
        """Return the fingerprints of the accepted secrets, starting with the sent secret."""
        return tuple(map(fingerprint, self.accepted_secrets_current_first()))

    def newest_fingerprint(self) -> str:
        """Return the fingerprint of the newest secret."""
        return fingerprint(self.accepted[-1])

    def verify_credential(self, credential: str, derive: Callable[[bytes], str]) -> bool:
        """Return whether `derive` computes this credential from one of the accepted secrets."""
        received = credential.encode(errors="replace")
        return any(hmac.compare_digest(received, derive(secret).encode()) for secret in self.accepted if secret)


def rotation_stage(ids: Sequence[str], newest_id: str) -> Stage:
    """Return the stage of a daemon that reports these `ClusterSecrets.accepted_fingerprints`."""
    if newest_id not in ids:
        return Stage.LACKS
    if ids[0] != newest_id:
        return Stage.ACCEPTS
    return Stage.SENDS if len(ids) > 1 else Stage.COMPLETE
