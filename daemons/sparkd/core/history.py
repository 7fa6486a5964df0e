"""Decides which completed drivers and applications are dropped first when the history or the store is full."""

from __future__ import annotations

import heapq
from collections.abc import Iterable, Iterator

from .entities import Application, Driver
from .states import DriverState
from .submitter import user_of_driver

#: A driver counts as recently finished for this many milliseconds. During that time, a client may still be polling for its result.
RECENT_MS = 60_000


def _user(driver: Driver) -> str:
    return user_of_driver(driver.description)


def _failed(driver: Driver) -> bool:
    return driver.state in (DriverState.FAILED, DriverState.ERROR)


class EvictionOrder:
    """The completed drivers that may be dropped. Killed drivers count as successes."""

    def __init__(self) -> None:
        self._users: dict[str, tuple[dict[str, Driver], dict[str, Driver]]] = {}  # each user's successes and failures, oldest first

    def add(self, driver: Driver) -> None:
        """Add a driver, unless it is listed already."""
        self._users.setdefault(_user(driver), ({}, {}))[_failed(driver)][driver.id] = driver

    def remove(self, driver: Driver) -> None:
        """Remove a driver, if it is listed."""
        if (groups := self._users.get(_user(driver))) and groups[_failed(driver)].pop(driver.id, None) and not any(groups):
            del self._users[_user(driver)]

    def drivers(self, now_ms: int) -> Iterator[Driver]:
        """Yield the drivers in the order of their eviction. Each belongs to the user who then has the most."""
        users = (_of_user(successes, failures, now_ms) for successes, failures in self._users.values())
        return (driver for _, driver in heapq.merge(*users, key=lambda one: (-one[0], _failed(one[1]), one[1].end_order)))


def _of_user(successes: dict[str, Driver], failures: dict[str, Driver], now_ms: int) -> Iterator[tuple[int, Driver]]:
    """Yield a user's successes and then the failures, each with the number of records that the user still has."""
    total = len(successes) + len(failures)

    def ordered() -> Iterator[Driver]:
        recent = []
        for index, driver in enumerate(successes.values()):
            # A history full of failures must not drop a success before its client has read the result.
            if len(successes) - index <= total // 10 and now_ms - driver.ended_ms < RECENT_MS:
                recent.append(driver)
            else:
                yield driver
        yield from heapq.merge(failures.values(), recent, key=lambda driver: driver.end_order)

    return zip(range(total, 0, -1), ordered(), strict=True)


def applications_to_drop(completed: Iterable[Application]) -> Iterator[str]:
    """Yield the ids of applications in the order of their eviction. Each is the oldest of the owner who then has the most."""
    owners: dict[str, list[str]] = {}
    for application in completed:
        owners.setdefault(application.description.owner, []).append(application.id)
    return (app_id for _, app_id in heapq.merge(*(enumerate(ids, -len(ids)) for ids in owners.values())))
