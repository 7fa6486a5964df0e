"""View models for a driver's page: its attempts and its schedule. No I/O."""

from __future__ import annotations

from dataclasses import dataclass

from ...core.cluster import Cluster
from ...core.entities import Driver
from ...core.schedule_records import TIME_VARIABLE
from ...core.values import SCHEDULE_VARIABLE

#: Describes each value of Attempt.end. A record does not say whether a retried attempt has failed or was lost.
_PAST_STATES = {"": "RETRIED", "unconfirmed": "UNKNOWN", "given up": "GIVEN UP"}


@dataclass(frozen=True, slots=True)
class AttemptRow:
    """An attempt that was launched, and therefore can have logs."""

    number: int
    host: str
    state: str


def attempt_rows(driver: Driver) -> list[AttemptRow]:
    """Return the recorded attempts of a driver, oldest first."""
    rows = {past.number: AttemptRow(past.number, past.host, _PAST_STATES[past.end]) for past in driver.past}
    if driver.worker_id:
        rows[driver.attempt] = AttemptRow(driver.attempt, driver.worker_address.rpartition(":")[0], driver.state.value)
    return list(rows.values())


@dataclass(frozen=True, slots=True)
class ScheduledRun:
    """The schedule that has started a driver. `time` has RFC 3339 format, and is "" if the driver's record lacks it."""

    schedule: str
    time: str
    schedule_exists: bool


def find_driver_schedule_and_time(cluster: Cluster, driver: Driver) -> ScheduledRun | None:
    """Return a driver's schedule and scheduled time, or None if no schedule has started the driver."""
    environment = driver.description.environment
    if not driver.description.is_started_by_schedule:
        return None
    name = environment[SCHEDULE_VARIABLE]
    return ScheduledRun(name, environment.get(TIME_VARIABLE, ""), name in cluster.schedules)
