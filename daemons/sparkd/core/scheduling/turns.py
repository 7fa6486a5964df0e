"""Counts each user's queued drivers, and orders the users of a queue by their last driver start. Nothing is stored."""

from __future__ import annotations

from ..entities import Driver
from ..resources import Request
from ..submitter import user_of_driver
from ..values import Policy
from .scheduler import Order

#: The number of remembered starts. Unauthenticated clients can claim any number of names.
REMEMBERED = 10_000


class Turns:
    """The state for Policy.max_queued_per_user and Policy.users_take_turns. It stays empty while they are off."""

    def __init__(self, policy: Policy) -> None:
        self._policy = policy
        self.queued: dict[str, set[str]] = {}  # driver ids by user
        self._started: dict[tuple[str, str], int] = {}  # the sequence number of the last start by queue and user, oldest first
        self._starts = 0

    def add_queued_driver(self, driver: Driver) -> None:
        """Count a driver as queued."""
        if self._policy.max_queued_per_user:
            self.queued.setdefault(user_of_driver(driver.description), set()).add(driver.id)

    def remove_queued_driver(self, driver: Driver) -> None:
        """Stop counting a driver as queued."""
        if self.queued and (ids := self.queued.get(user := user_of_driver(driver.description))):
            ids.discard(driver.id)
            if not ids:
                del self.queued[user]

    def record_driver_start(self, driver: Driver, queue: str) -> None:
        """Move a driver's user behind all other users of the queue."""
        if self._policy.users_take_turns:
            self._started.pop(key := (queue, user_of_driver(driver.description)), None)
            self._started[key] = self._starts = self._starts + 1
            if len(self._started) > REMEMBERED:
                del self._started[next(iter(self._started))]

    def user_turn_rank(self, request: Request) -> int:
        """Return the position of a request's user. The lowest goes first."""
        return self._started.get((request.queue, request.user or ""), 0)

    def sort_key_with_user_turn(self, order: Order, request: Request) -> Order:
        """Return a request's position in its queue, given its position without turns."""
        return order if request.user is None else (order[0], self.user_turn_rank(request), *order[1:])
