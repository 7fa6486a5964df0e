"""Adapts the recommended defaults that depend on a job's other settings. No I/O.

PROPERTY records these defaults, and a value that still equals its record is not a user's choice. core/sizes.py does the same for sizes,
in a property of its own.
"""

from __future__ import annotations

import math
from collections.abc import Collection, Mapping
from dataclasses import dataclass

from ..core import memory_limits, sizes

VARIABLE = "SPARKD_DEFAULTS"
PROPERTY = f"spark.executorEnv.{VARIABLE}"

CACHED_TIMEOUT = "spark.dynamicAllocation.cachedExecutorIdleTimeout"
RESULT_SIZE = "spark.driver.maxResultSize"
#: Ranges and file scans read this property instead of spark.default.parallelism.
INPUT_PARTITIONS = "spark.sql.leafNodeDefaultParallelism"
#: Adaptive query execution reads this property instead of spark.default.parallelism.
COALESCED_PARTITIONS = "spark.sql.adaptive.coalescePartitions.minPartitionNum"
ADAPTED_KEYS = (CACHED_TIMEOUT, RESULT_SIZE, INPUT_PARTITIONS, COALESCED_PARTITIONS)

MASTER = "spark.master"
DRIVER_MEMORY = "spark.driver.memory"
PARALLELISM_FIRST = "spark.sql.adaptive.coalescePartitions.parallelismFirst"
_MAX_CORES = "spark.cores.max"
_MIN_EXECUTORS = "spark.dynamicAllocation.minExecutors"
_KILL_TIMEOUT = "spark.executor.decommission.forceKillTimeout"
_MIGRATION_KEYS = ("spark.decommission.enabled", "spark.storage.decommission.enabled", "spark.storage.decommission.rddBlocks.enabled")
#: The settings on which the adapted values depend.
INPUT_KEYS = (MASTER, DRIVER_MEMORY, PARALLELISM_FIRST, sizes.PARALLELISM, _MAX_CORES, _MIN_EXECUTORS, _KILL_TIMEOUT, *_MIGRATION_KEYS)

#: Spark's own default. A lower limit would fail jobs that work with stock Spark.
DEFAULT_RESULT_SIZE_MB = 1024
_CORE_MB = "core_mb"


@dataclass(frozen=True, slots=True)
class Record:
    """The value of PROPERTY. `core_mb` is a worker's memory for each core, or 0 without computed sizes."""

    core_mb: int
    defaults: Mapping[str, str]

    @classmethod
    def parse(cls, text: str) -> Record:
        """Return the record in a value of PROPERTY. Unknown entries are ignored, so that a later release can add entries."""
        entries = dict(entry.split("=", 1) for entry in text.split(",") if "=" in entry)
        return cls(sizes.parse_count_property(entries, _CORE_MB), {key: entries[key] for key in ADAPTED_KEYS if key in entries})

    def __str__(self) -> str:
        """Return the value of PROPERTY."""
        entries = {_CORE_MB: str(self.core_mb), **self.defaults}
        return ",".join(f"{key}={value}" for key, value in entries.items())


def is_turned_off(properties: Mapping[str, str], key: str) -> bool:
    """Return whether a property is set to false."""
    return properties.get(key, "").strip().lower() == "false"


def migrates_cached_blocks(properties: Mapping[str, str]) -> bool:
    """Return whether a released executor's blocks move to a remaining executor. An absent property has its recommended value."""
    if _KILL_TIMEOUT in properties or any(is_turned_off(properties, key) for key in _MIGRATION_KEYS):
        return False
    return _MIN_EXECUTORS not in properties or sizes.parse_count_property(properties, _MIN_EXECUTORS) > 0


def default_max_result_size_mb(heap_mb: int) -> int:
    """Return the default of spark.driver.maxResultSize for a driver's heap."""
    return max(DEFAULT_RESULT_SIZE_MB, heap_mb // 2)


def cores_for_driver_memory_limit(properties: Mapping[str, str], driver_cores: int, heap_mb: int) -> int:
    """Return the number of cores for which a driver's memory limit is sized: its share of a worker, but at least its own cores."""
    core_mb = Record.parse(properties[PROPERTY]).core_mb
    if not core_mb:
        return driver_cores
    limit_mb = memory_limits.process_memory_limit_mb(heap_mb, driver_cores, memory_limits.parse_non_heap_amounts(properties, "driver"))
    return max(driver_cores, math.ceil(limit_mb / core_mb))


def compute_adapted_properties(properties: Mapping[str, str], submitted: Collection[str]) -> dict[str, str | None]:
    """Return the properties that adapt the recorded defaults to a job. None removes a property.

    `submitted` has the keys that did not come from the cluster.
    """
    if PROPERTY not in properties:
        return {}
    record = Record.parse(properties[PROPERTY])
    # spark-submit sends its copies of the defaults, including PROPERTY, as if the user had chosen them.
    chosen = () if PROPERTY in submitted else submitted
    changes: dict[str, str | None] = {}
    for key, default in record.defaults.items():
        if key not in chosen and properties.get(key) == default:
            changes[key] = _adapted_value(key, properties)
    # The program can change its settings again, so the adapted values become the recorded values.
    remaining = {key: value for key, value in changes.items() if value is not None}
    changes[PROPERTY] = str(Record(record.core_mb, remaining))
    return {key: value for key, value in changes.items() if value != properties.get(key)}


def adapt_defaults(defaults: Mapping[str, str], settings: Mapping[str, str]) -> dict[str, str]:
    """Return `defaults`, adapted to the `settings` that will override them."""
    properties = {**defaults, **compute_adapted_properties({**defaults, **settings}, settings)}
    return {key: value for key, value in properties.items() if value is not None}


def _adapted_value(key: str, properties: Mapping[str, str]) -> str | None:
    if key == CACHED_TIMEOUT:
        return properties[key] if migrates_cached_blocks(properties) else None
    if key == RESULT_SIZE:
        return f"{default_max_result_size_mb(memory_limits.parse_memory_mb(properties.get(DRIVER_MEMORY, '')))}m"
    return _adapted_partition_count(key, properties)


def _adapted_partition_count(key: str, properties: Mapping[str, str]) -> str | None:
    """Return a job's value for one of the two partition counts, or None for a local master, for which Spark's own default is right."""
    if properties.get(MASTER, "").startswith("local"):
        return None
    if key == COALESCED_PARTITIONS and is_turned_off(properties, PARALLELISM_FIRST):
        return "1"
    cluster_cores = sizes.parse_count_property(properties, key)
    usable_cores = min(cluster_cores, sizes.parse_count_property(properties, _MAX_CORES) or cluster_cores)
    return str(sizes.parse_count_property(properties, sizes.PARALLELISM) or max(sizes.MIN_PARALLELISM, usable_cores))
