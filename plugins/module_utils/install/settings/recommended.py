"""The Spark properties that every job gets unless spark_defaults overrides them. No I/O.

scripts/generate derives the table in docs/reference/cluster-defaults.md from this file.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import dataclass
from typing import Any

from ...option_values import as_bool, as_dict
from ...sparkd.config import adaptive_defaults
from .property_text import flatten_properties

Variables = Mapping[str, Any]


@dataclass(frozen=True)
class Condition:
    """The clusters to which a property applies."""

    description: str
    holds: Callable[[Variables], bool]


@dataclass(frozen=True)
class Property:
    """The default of a Spark property."""

    name: str
    value: str
    purpose: str
    condition: Condition


def explicit_properties(variables: Variables) -> dict[str, str]:
    """Return the entries of spark_defaults."""
    return flatten_properties(as_dict(variables.get("spark_defaults")) or {})


def _is_property_disabled(variables: Variables, name: str) -> bool:
    return bool(adaptive_defaults.is_turned_off(explicit_properties(variables), name))


def _uses_shuffle_service(variables: Variables) -> bool:
    return bool(as_bool(variables.get("spark_shuffle_service"))) and not _is_property_disabled(variables, "spark.shuffle.service.enabled")


def _keeps_shuffle_files(variables: Variables) -> bool:
    return _uses_shuffle_service(variables) or not _is_property_disabled(variables, "spark.dynamicAllocation.shuffleTracking.enabled")


def _keeps_cached_blocks(variables: Variables) -> bool:
    # Only sparkd's executors migrate blocks safely (BlockMigration.java).
    runs_sparkd = variables.get("spark_daemons") == "sparkd"
    return runs_sparkd and _keeps_shuffle_files(variables) and adaptive_defaults.migrates_cached_blocks(explicit_properties(variables))


SHUFFLE_SERVICE = Condition("the shuffle service", _uses_shuffle_service)
KEPT_SHUFFLE_FILES = Condition("the shuffle service or shuffle tracking", _keeps_shuffle_files)
KEPT_CACHED_BLOCKS = Condition("sparkd, the migration of RDD blocks and `minExecutors` above 0", _keeps_cached_blocks)

PROPERTIES = (
    Property("spark.dynamicAllocation.enabled", "true", "Releases executors after 60 s without tasks.", KEPT_SHUFFLE_FILES),
    Property("spark.dynamicAllocation.minExecutors", "1", "Keeps one executor for an idle application.", KEPT_SHUFFLE_FILES),
    Property(
        adaptive_defaults.CACHED_TIMEOUT,
        "300s",
        "Also releases idle executors with cached data, which moves to the remaining executor.",
        KEPT_CACHED_BLOCKS,
    ),
    Property(
        "spark.dynamicAllocation.shuffleTracking.enabled",
        "false",
        "Also releases executors with shuffle files, which the service continues to serve.",
        SHUFFLE_SERVICE,
    ),
    Property(
        "spark.storage.decommission.shuffleBlocks.enabled",
        "false",
        "Avoids copying a released executor's shuffle files to another executor.",
        SHUFFLE_SERVICE,
    ),
)


def effective_spark_defaults(variables: Variables) -> dict[str, str]:
    """Return the recommended Spark properties, overridden by the entries of spark_defaults."""
    return {row.name: row.value for row in PROPERTIES if row.condition.holds(variables)} | explicit_properties(variables)
