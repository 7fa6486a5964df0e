"""Decides which completed drivers and applications are dropped first when the history or the store is full."""

from __future__ import annotations

import heapq
from collections.abc import Iterable, Iterator

from .entities import Application, Driver
from .states import DriverState
from .submitter import user_of_driver


def _driver_user(driver: Driver) -> str:
    return user_of_driver(driver.description)


def _has_driver_failed(driver: Driver) -> bool:
    return driver.state in (DriverState.FAILED, DriverState.ERROR)


class EvictionOrder:
    """The completed drivers that may be dropped. Killed drivers count as successes."""

    def __init__(self) -> None:
        self._users: dict[str, tuple[dict[str, Driver], dict[str, Driver]]] = {}  # each user's successes and failures, oldest first

    def add_evictable_driver(self, driver: Driver) -> None:
        """Add a driver, unless it is listed already."""
        self._users.setdefault(_driver_user(driver), ({}, {}))[_has_driver_failed(driver)][driver.id] = driver

    def remove_evictable_driver(self, driver: Driver) -> None:
        """Remove a driver, if it is listed."""
        if (
            (groups := self._users.get(_driver_user(driver)))
            and groups[_has_driver_failed(driver)].pop(driver.id, None)
            and not any(groups)
        ):
            del self._users[_driver_user(driver)]

    def drivers_in_eviction_order(self) -> Iterator[Driver]:
        """Yield the drivers in the order of their eviction. Each belongs to the user who then has the most."""
        users = (_user_drivers_in_eviction_order(successes, failures) for successes, failures in self._users.values())
        return (driver for _, driver in heapq.merge(*users, key=lambda one: (-one[0], _has_driver_failed(one[1]), one[1].end_order)))


def _user_drivers_in_eviction_order(successes: dict[str, Driver], failures: dict[str, Driver]) -> Iterator[tuple[int, Driver]]:
    """Yield a user's drivers, each with the number of records that the user still has.

    Each driver is the oldest of the group that is then larger, or a success if both are equal. Neither group can displace the other.
    """
    groups = (enumerate(group.values(), -len(group)) for group in (successes, failures))
    ordered = (driver for _, driver in heapq.merge(*groups, key=lambda one: one[0]))
    return zip(range(len(successes) + len(failures), 0, -1), ordered, strict=True)


def applications_in_eviction_order(completed: Iterable[Application]) -> Iterator[str]:
    """Yield the ids of applications in the order of their eviction. Each is the oldest of the owner who then has the most."""
    owners: dict[str, list[str]] = {}
    for application in completed:
        owners.setdefault(application.description.owner, []).append(application.id)
    return (app_id for _, app_id in heapq.merge(*(enumerate(ids, -len(ids)) for ids in owners.values())))
