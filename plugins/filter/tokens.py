"""Filters that compute the tokens of Prometheus."""

import time
from collections.abc import Mapping, Sequence
from typing import Any

from ansible_collections.spark_ha.standalone.plugins.module_utils.sparkd.http.security import auth
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.client.tokens import reuse_or_issue_token


def metrics_tokens(secrets: Mapping[str, str], current: str, revocations: Sequence[Mapping[str, Any]]) -> dict[str, str]:
    """Return the tokens for the metrics of masters and workers, by file name."""
    claims = {"sub": "prometheus", "role": "viewer", "scope": auth.METRICS_SCOPE}
    return {
        "token": reuse_or_issue_token(current, secrets["rest"], claims, revocations, time.time()),
        "worker-token": auth.worker_metrics_token(secrets["cluster"].encode()),
    }


class FilterModule:
    """Registers the filters of this file."""

    def filters(self) -> dict[str, Any]:
        """Return the filters by name."""
        return {"metrics_tokens": metrics_tokens}
