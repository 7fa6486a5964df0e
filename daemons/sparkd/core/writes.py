"""The rule that an attempt that has begun an unrepeatable write is not repeated. No I/O."""

from __future__ import annotations

from .entities import Driver
from .state import ClusterState


def has_unrecorded_spark_attempt(cluster: ClusterState, driver: Driver) -> bool:
    """Return whether a driver has run Spark without a record of its writes, as every driver of 0.8.0 has."""
    has_started = bool(driver.launched_ms or driver.runs or driver.past)
    uses_spark = driver.description.kind != "command" or bool(cluster.applications_of_driver(driver.id))
    return driver.writes is None and has_started and uses_spark
