"""Decide when a standby may replace an unresponsive leader. No I/O; the caller reads ZooKeeper and the clock.

A leader may act only for a limited time after each write to ZooKeeper. This time is its lease. The leader publishes the lease length in its
election znode (its latch), and each of its writes changes either the latch or the commit znode.

If neither znode changes for the lease length, the lease has expired. A standby may then delete the latch without waiting for the leader's
ZooKeeper session to expire. The standby may have read stale data, so the deletion succeeds only if both znodes are still unchanged.
"""

from __future__ import annotations

#: After a ZooKeeper outage, a standby may reconnect before the leader does. The standby then gives the leader time to reconnect before it
#: takes over. This is that time, as a fraction of the leader's lease (the period for which a leader may act after a confirmed write).
#: If the leader's port accepts connections, the standby instead waits until the leader's session expires.
RETURN_SHARE = 0.25


class LeaseTracker:
    """Tracks how long ago a standby last saw a write from the leader. Times are in seconds on a monotonic clock."""

    def __init__(self) -> None:
        self._seen: object = None
        self._since = 0.0

    def remaining_leader_lease_s(self, seen: object, lease_s: float, connected_at: float, now: float) -> float:
        """Return the maximum remaining time of the leader's lease, or 0.0 if it has expired.

        `seen` is any value that changes with each write by the leader, such as znode versions. `connected_at` is the time at which the
        standby last connected to ZooKeeper.
        """
        if seen != self._seen:
            self._seen, self._since = seen, now
        return max(0.0, self._since + lease_s - now, connected_at + RETURN_SHARE * lease_s - now)
