"""Compares a master's secrets with the retired secrets of the cluster, and follows a rotation of the cluster secret."""

from __future__ import annotations

import asyncio
import json
import logging
import math
from collections.abc import Iterable

from ..config.cluster_secret_files import ClusterSecretFiles
from ..coordination.api import Engine
from ..core.cluster_secrets import rotation_stage
from ..core.entities import Worker
from ..core.revocations import fingerprint
from ..core.states import WorkerState
from ..settings import MasterSettings
from .revocations import KnownRevocations

log = logging.getLogger(__name__)

RETIRED_SECRET = "this master missed a rotation of the cluster secret, and must not lead"  # noqa: S105 - This is a message.


class MasterSecrets:
    """The state of a master's signing key and cluster secret."""

    def __init__(self, settings: MasterSettings, revocations: KnownRevocations) -> None:
        self._signing_key = settings.rest.token_key
        self._secrets = settings.cluster_secrets
        self._files = ClusterSecretFiles(settings.cluster_secret_file) if settings.cluster_secret_file else None
        self._revocations = revocations
        self._stale = False
        self._withdrawn = False

    async def reload_cluster_secrets(self) -> None:
        """Read the cluster secrets from their files. A retired secret is not accepted, even if this master missed its removal."""
        secrets = await asyncio.to_thread(self._files.read) if self._files else None
        if secrets is None:
            return
        sent, accepted = secrets
        if self._secrets.replace_secrets(sent, [secret for secret in accepted if not self._is_secret_retired(secret)]):
            log.info("event=cluster_secrets_changed accepted=%d", len(self._secrets.accepted))

    def has_outdated_signing_key(self) -> bool:
        """Return whether this master lacks the current signing key."""
        return self._revocations.has_missed_key_rotation(self._signing_key)

    def has_retired_cluster_secret(self) -> bool:
        """Return whether this master sends a retired cluster secret."""
        return self._is_secret_retired(self._secrets.sent)

    def _is_secret_retired(self, secret: bytes) -> bool:
        return self._revocations.key_expiry_s(fingerprint(secret)) != math.inf

    def update_leader_eligibility(self, engine: Engine) -> None:
        """Apply the consequences of missed rotations to the election.

        Without the signing key, a leader cannot verify new tokens, so any other master is a better leader. Without the cluster secret, a
        leader would declare the healthy workers dead, which is worse than having no leader.
        """
        stale = self.has_outdated_signing_key()
        if stale and not self._stale:
            log.warning("event=signing_key_retired why=%s", json.dumps("this master missed a rotation of the signing key; run site.yml"))
        self._stale = stale
        engine.set_stale(stale)

        withdrawn = self.has_retired_cluster_secret()
        if withdrawn and not self._withdrawn:
            log.warning("event=cluster_secret_retired why=%s", json.dumps(f"{RETIRED_SECRET}; run site.yml"))
        self._withdrawn = withdrawn
        engine.set_withdrawn(withdrawn)

    def rotation_report(self, workers: Iterable[Worker]) -> dict[str, object]:
        """Return the stage of this master and of each sparkd worker that is not DEAD.

        The newest secret is identified by its version, because its fingerprint would let a viewer guess a weak secret.
        """
        newest_id = self._secrets.newest_fingerprint()
        worker_stages = []
        for worker in workers:
            if worker.state != WorkerState.DEAD and worker.info.protocol == "sparkd":
                worker_stages.append({"host": worker.info.host, "stage": rotation_stage(worker.info.cluster_secret_ids, newest_id).name})
        return {
            "version": self._revocations.key_version(newest_id),
            "stage": rotation_stage(self._secrets.accepted_fingerprints(), newest_id).name,
            "retired": self.has_retired_cluster_secret(),
            "workers": worker_stages,
        }
