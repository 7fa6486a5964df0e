"""Choose the lease length that each renewal publishes: short while ZooKeeper is fast, otherwise full. No I/O; the caller supplies the time.

A standby reads only the length that is currently in the leader's latch, and counts it from the leader's last write (see takeover.py).
The leader's lease must end no later than that. These rules guarantee it:

1. A confirmed renewal extends the lease by at most the length that it published. No length exceeds the full lease, so the lease still ends
   before the session can expire.
2. A published expiry time never moves backwards, because the leader may rely on any earlier renewal, even if its response is still in
   flight. The length therefore shrinks gradually.
3. A renewal with less than the full length is conditional on a latch version that ZooKeeper has already confirmed. A renewal that was
   delayed on an abandoned connection therefore cannot overwrite a later, longer lease. The full length is safe in any order.
4. A commit publishes no length, so it extends the lease by only the short length. The latch never contains less.
5. A term starts with the full lease. A latch serves at most one term, and contains the full length until that term starts.

Only renewals change a latch's data. The rules require nothing of a standby's release or configuration.
"""

from __future__ import annotations

from dataclasses import dataclass

#: The version with which ZooKeeper applies a write unconditionally.
ANY_VERSION = -1
#: The interval between renewals and their minimum timeout, as fractions of the short lease. The leader leaves a dead ZooKeeper server after
#: their sum, and has the rest of the lease to renew it on another server.
RENEWAL_SHARE = 0.125
TIMEOUT_SHARE = 1 / 3
#: Renewals are late if this fraction of the short lease has passed since the last confirmed renewal was sent.
LATE_SHARE = 0.5
#: After a late renewal, the leader publishes the full lease for this many seconds, because the stalls of a busy disk recur.
BACKOFF_S = 300.0


@dataclass(frozen=True, slots=True)
class Renewal:
    """A write that publishes `lease_s` in the latch, if the latch has the version `latch_version`."""

    lease_s: float
    latch_version: int = ANY_VERSION


class ShortLease:
    """Plans the renewals of one term. All times are in seconds, and `short_s` must be less than `full_s`."""

    def __init__(self, short_s: float, full_s: float, now: float) -> None:
        self.short_s = short_s
        self._full_s = full_s
        self._published_until = now + full_s  # Rule 5.
        self._backoff_until = now
        self._last_confirmed = now
        self._latch_version: int | None = None

    def is_backing_off(self, now: float) -> bool:
        """Return whether the leader publishes the full lease because of a late renewal."""
        return now < self._backoff_until

    def plan_next_renewal(self, now: float) -> Renewal:
        """Return the renewal to send now, and record its expiry time."""
        if now - self._last_confirmed > LATE_SHARE * self.short_s:
            self._backoff_until = now + BACKOFF_S
        if self.is_backing_off(now) or self._latch_version is None:
            renewal = Renewal(self._full_s)
        else:
            renewal = Renewal(max(self.short_s, self._published_until - now), self._latch_version)  # Rules 2 and 3.
        self._published_until = now + renewal.lease_s
        return renewal

    def record_confirmed_renewal(self, sent: float, latch_version: int) -> None:
        """Record that the renewal that was sent at time `sent` gave the latch this version."""
        self._last_confirmed = max(self._last_confirmed, sent)
        self._latch_version = latch_version

    def record_unanswered_renewal(self) -> None:
        """Record that a renewal's outcome is unknown, and therefore also the latch's version."""
        self._latch_version = None
