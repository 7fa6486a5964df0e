"""Identify the secrets that a worker adds to its drivers, without revealing their values. No I/O.

A worker registers with a fingerprint of each secret. The leader, which may have no access to the secrets, can then recognize their copies
in a submission.
"""

from __future__ import annotations

import hmac
import json
from collections.abc import Collection, Mapping

from ..shared.secret_keys import REDACTION_KEY, is_secret
from .portability import is_sensitive_property
from .precedence import host_only_defaults

#: A job's queue and sizes have these prefixes. The leader needs their values, even if they come from an encrypted inventory file.
_SCHEDULING_PREFIXES = (
    "spark.cores.",
    "spark.driver.",
    "spark.dynamicAllocation.",
    "spark.executor.",
    "spark.executorEnv.SPARKD_",
    "spark.memory.",
    "spark.task.",
)
_FINGERPRINT_BYTES = 16


def fingerprint_secret(key: str, value: str, cluster_secret: bytes) -> str:
    """Return a keyed hash of a property. Without the cluster secret, a reader of the state store cannot use it to guess a password."""
    message = json.dumps(["supplied secret", key, value]).encode()
    return hmac.digest(cluster_secret, message, "sha256")[:_FINGERPRINT_BYTES].hex()


def fingerprint_host_secrets(host_file: Mapping[str, str], portable: Collection[str], *cluster_secrets: bytes) -> dict[str, str]:
    """Return the fingerprint of each secret that a driver inherits from a worker's spark-defaults.conf.

    During a rotation, the leader may have only one of the `cluster_secrets`. Each value then lists all fingerprints, separated by spaces.
    """
    pattern = host_file.get(REDACTION_KEY, "")
    result = {}
    for key, value in host_only_defaults(host_file, portable).items():
        if is_sensitive_property(key, value, pattern) and not _may_affect_scheduling(key, value):
            result[key] = " ".join(fingerprint_secret(key, value, secret) for secret in cluster_secrets)
    return result


def _may_affect_scheduling(key: str, value: str) -> bool:
    return key.startswith(_SCHEDULING_PREFIXES) and not key.endswith("JavaOptions") and not is_secret(key, value)
