"""Decide which settings are secrets. The roles share this rule with the daemons, so it is defined in sparkd. No I/O."""

from __future__ import annotations

from ansible_collections.spark_ha.standalone.plugins.module_utils.sparkd.shared.secret_keys import (
    SECRET_KEY,
    Secret,
    is_commonplace,
    is_secret,
    secrets_in,
)

__all__ = ["SECRET_KEY", "Secret", "is_commonplace", "is_secret", "secrets_in"]
