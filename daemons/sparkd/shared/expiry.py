"""Decides when the expiry of a certificate or a token causes a warning. Times are in Unix seconds. No I/O."""

from __future__ import annotations

from typing import NamedTuple

DAY_S = 86400
#: Clients, daemons, `sparkd check` and status.yml warn this long before an expiry.
WARNING_S = 30 * DAY_S
#: The warning covers at most this share of a lifetime, so that a new credential causes no warning.
WARNING_SHARE = 1 / 3


class Lifetime(NamedTuple):
    """The period in which a certificate or a token is valid."""

    start_s: float
    end_s: float

    @property
    def is_long_lived(self) -> bool:
        """Whether the lifetime exceeds the warning period. Shorter credentials are usually temporary, or renewed automatically."""
        return self.end_s - self.start_s > WARNING_S

    def expires_soon(self, now_s: float) -> bool:
        """Return whether the warning period has started, and the credential is still valid."""
        period_s = min(WARNING_S, WARNING_SHARE * (self.end_s - self.start_s))
        return self.end_s - period_s <= now_s < self.end_s
