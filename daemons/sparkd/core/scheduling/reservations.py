"""Reservations, the only way in which the scheduler keeps free capacity from waiting work. They are kept in memory only."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from enum import IntEnum
from typing import Literal

from ..resources import Request

#: Seconds for which a running driver keeps the reservation for its first executor, if its application does not request an executor.
FIRST_EXECUTOR_S = 60.0
#: Maximum seconds for which the capacity of executors that were killed together waits for the last of them to exit.
GROUP_EXIT_S = 2.0
Purpose = Literal["driver", "first executor", "executor", "freed capacity", "next attempt", "restart"]
#: The purposes of the reservations for a restarting driver and for its executors (see restarts.py).
CLAIMED = ("next attempt", "restart")


class Tier(IntEnum):
    """The order in which the reservations on one worker get its capacity. Within a tier, the oldest reservation is first."""

    SECURED = 0  # The capacity is free, or belongs to executors that are preempted or killed.
    GUARANTEED = 1  # Other processes must finish first. The request is within its queue's guarantee.
    BORROWING = 2  # Other processes must finish first. The request exceeds its queue's guarantee.
    FREED = 3  # See `ClusterState.hold_capacity_until_executors_exit`.


@dataclass(slots=True, eq=False)
class Reservation:
    """The capacity for one process of a driver or an application (`owner`) on one worker. until_s: the expiry, in Now.boot_s.

    A driver owns the reservation for its first executor until its application requests an executor, which also sets profile_id.
    """

    owner: str
    purpose: Purpose
    request: Request
    worker_id: str
    tier: Tier
    until_s: float
    profile_id: int | None = None

    def __str__(self) -> str:
        """Return the description for logs and explanations."""
        return f"{self.request.cores} core(s) and {self.request.memory_mb} MiB on {self.worker_id} for {self.owner} ({self.purpose})"


class Reservations:
    """All reservations, by worker and by owner. Use `ClusterState.add_reservation` and `release`, which also update the free capacity."""

    def __init__(self) -> None:
        self._by_worker: dict[str, list[Reservation]] = {}
        self._by_owner: dict[str, list[Reservation]] = {}
        #: The workers on which a reserved process may have begun to fit.
        self.changed: dict[str, None] = {}
        #: The pending reservations, which wait for other processes to finish.
        self.pending: dict[Reservation, None] = {}

    def __bool__(self) -> bool:
        """Return whether any reservation exists."""
        return bool(self._by_owner)

    def __iter__(self) -> Iterator[Reservation]:
        """Iterate over a snapshot of all reservations."""
        return iter([one for owned in self._by_owner.values() for one in owned])

    def list_on_worker(self, worker_id: str) -> Sequence[Reservation]:
        """Return the reservations on a worker, in the order in which they get capacity."""
        return self._by_worker.get(worker_id, ())

    def list_for_owner(self, owner: str, purpose: str = "") -> list[Reservation]:
        """Return the reservations of a driver or an application, oldest first. If `purpose` is set, return only those with that purpose."""
        return [one for one in self._by_owner.get(owner, ()) if purpose in ("", one.purpose)]

    def has_pending(self, owner: str) -> bool:
        """Return whether a driver or an application has a pending reservation."""
        return any(one in self.pending for one in self._by_owner.get(owner, ()))

    def add_reservation(self, one: Reservation) -> None:
        """Add a reservation."""
        self._by_worker[one.worker_id] = sorted((*self.list_on_worker(one.worker_id), one), key=lambda other: other.tier)
        self._by_owner.setdefault(one.owner, []).append(one)
        if one.tier in (Tier.GUARANTEED, Tier.BORROWING):
            self.pending[one] = None

    def remove_reservation(self, one: Reservation) -> None:
        """Remove a reservation."""
        self.pending.pop(one, None)
        for index, key in ((self._by_worker, one.worker_id), (self._by_owner, one.owner)):
            index[key].remove(one)
            if not index[key]:
                del index[key]
