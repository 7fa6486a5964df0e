"""Reads the cluster secrets again while a daemon runs, so that a rotation needs no restart."""

from __future__ import annotations

import json
import logging
import os
from pathlib import Path

from ..core.cluster_secrets import ACCEPTED_PREFIX, SEPARATOR
from . import files

log = logging.getLogger(__name__)

POLL_S = 1.0


class ClusterSecretFiles:
    """The file spark.sparkd.secretFile, and the file of the accepted secrets, which exists only during a rotation."""

    def __init__(self, secret_file: Path) -> None:
        self._secret_file = secret_file
        self._accepted_file = secret_file.with_name(ACCEPTED_PREFIX + secret_file.name)
        self._problem = ""

    def read(self) -> tuple[bytes, list[bytes]] | None:
        """Return the secret to send and the secrets to accept. If a file is unusable, log the reason once and return None."""
        try:
            secrets = files.read_secret(self._secret_file), self._read_accepted_secrets()
        except files.FileProblem as error:
            if str(error) != self._problem:
                log.error("event=cluster_secret_not_reloaded why=%s", json.dumps(str(error)))
            self._problem = str(error)
            return None
        self._problem = ""
        return secrets

    def _read_accepted_secrets(self) -> list[bytes]:
        if not os.path.lexists(self._accepted_file):
            return []
        entries = [entry.strip() for entry in files.read_private_bytes(self._accepted_file).split(SEPARATOR.encode())]
        secrets = list(dict.fromkeys(filter(None, entries)))
        if any(len(secret) < files.MIN_SECRET_BYTES for secret in secrets):
            fix = "generate one with: openssl rand -base64 32"
            raise files.FileProblem(f"{self._accepted_file} contains a secret of fewer than {files.MIN_SECRET_BYTES} bytes; {fix}")
        return secrets
