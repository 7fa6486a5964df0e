"""Decide which settings are secrets. The roles share this rule with the daemons, so it is defined in sparkd. No I/O."""

from __future__ import annotations

from ...sparkd.shared.secret_keys import SECRET_KEY, Secret, find_secrets, is_common_non_secret_value, is_secret

__all__ = ["SECRET_KEY", "Secret", "find_secrets", "is_common_non_secret_value", "is_secret"]
