"""The rule for whether a standby can take over, which /readyz and `sparkd check` share."""

from __future__ import annotations

from collections.abc import Mapping


def has_joined_election(election: Mapping[str, object]) -> bool:
    """Return whether a master takes part in the election. `election` is the result of Engine.describe()."""
    if election.get("withdrawn"):
        return False
    # A master connects to ZooKeeper before it creates its latch.
    return election.get("connected") is True and (election.get("engine") != "ZOOKEEPER" or bool(election.get("latch")))
