"""The lease: how long a leader may call itself one. Pure: the caller reads the clock.

A lease counts from the moment at which its renewal was *sent*, on CLOCK_BOOTTIME, which goes on while a process or a machine is paused.
"""

from __future__ import annotations

from dataclasses import dataclass

#: Part of the negotiated session that a lease lasts. A ZooKeeper follower tells its leader of live sessions with its replies to pings,
#: every tickTime/2, and a forwarded write does not touch the session there (LearnerHandler): a session may end tickTime/2 sooner than its
#: whole length after a write. tickTime is half a session at most (minSessionTimeout), so three quarters are always safe.
LEASE_SHARE = 0.75
#: A leader renews this often, as a part of the session.
RENEWAL_SHARE = 0.1
#: A renewal that takes longer than this part of the session means a server that is gone: another one is tried. Where all are slow, that
#: would only make it worse: so one has more time after slow answers, and after each that did not come, up to MOST_SHARE.
PATIENCE_SHARE = 0.25
MOST_SHARE = 0.6
#: A write passes between servers four times: what held the last one up once may hold the next one up as often.
HOPS = 4
#: What each answer leaves of the time that was added: slow servers have quick moments.
KEPT_SHARE = 0.95


def length(session_s: float) -> float:
    """Return the seconds that a lease lasts after a renewal."""
    return LEASE_SHARE * session_s


class Patience:
    """How long a renewal may take, in s."""

    def __init__(self) -> None:
        self._more_s = 0.0

    def allowed(self, session_s: float) -> float:
        """Return the time that the next one has."""
        return min(max(PATIENCE_SHARE * session_s, self._more_s), MOST_SHARE * session_s)

    def answered(self, took_s: float) -> None:
        """Note an answer."""
        self._more_s = max(HOPS * took_s, KEPT_SHARE * self._more_s)

    def unanswered(self, after_s: float) -> None:
        """Note that none came in time."""
        self._more_s = max(1.5 * after_s, self._more_s)


@dataclass(frozen=True, slots=True)
class Lease:
    """A lease. until: CLOCK_BOOTTIME in s."""

    until: float = float("-inf")

    def renewed(self, sent: float, session_s: float) -> Lease:
        """Return the lease after a quorum write sent at `sent` was answered. An older renewal never shortens it."""
        return Lease(max(self.until, sent + length(session_s)))

    def left(self, now: float) -> float:
        """Return the seconds left; 0.0 when the lease is over."""
        return max(0.0, self.until - now)


NO_LEASE = Lease()
