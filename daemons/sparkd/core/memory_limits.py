"""Computes the memory limits of drivers and executors (spark.sparkd.limits.enabled). No I/O.

A limit is heap + overhead + off-heap memory + Python memory. It replaces `memory_mb`, so the scheduler counts it, and the heap size moves
to `heap_mb`. The overhead is that of YARN and Kubernetes. Their formula has no default for Python, so a trivial pandas UDF can exceed it.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace

from ..shared import byte_sizes
from .entities import UNLIMITED
from .values import DriverDescription, ResourceProfile

#: The default overhead is this percentage of the heap, but at least OVERHEAD_MB.
OVERHEAD_PERCENT, OVERHEAD_MB = 10, 384
#: The default Python memory for each core. A Python worker with pandas and pyarrow takes about half of it before it gets data.
PYTHON_MB = 256
#: The names of the amounts in a Spark resource profile.
OVERHEAD, OFF_HEAP, PYTHON = "memoryOverhead", "offHeap", "pyspark.memory"


def parse_memory_mb(text: str, unit: str = "m") -> int:
    """Parse one of Spark's memory sizes, in which a bare number has `unit`. Return 0 for an invalid value."""
    try:
        return byte_sizes.parse_size(text, unit) >> 20
    except ValueError:
        return 0


def parse_non_heap_amounts(properties: Mapping[str, str], kind: str) -> dict[str, int]:
    """Return the amounts that Spark properties set for a "driver" or an "executor"."""
    amounts = {name: parse_memory_mb(properties.get(f"spark.{kind}.{name}", "")) for name in (OVERHEAD, PYTHON)}
    if properties.get("spark.memory.offHeap.enabled", "").strip().lower() == "true":
        amounts[OFF_HEAP] = parse_memory_mb(properties.get("spark.memory.offHeap.size", ""), "b")
    return amounts


def default_overhead_mb(heap_mb: int) -> int:
    """Return the overhead of a JVM that does not set memoryOverhead."""
    return max(OVERHEAD_MB, heap_mb * OVERHEAD_PERCENT // 100)


def off_heap_and_python_mb(cores: int, amounts: Mapping[str, int]) -> int:
    """Return a process's off-heap and Python memory."""
    return amounts.get(OFF_HEAP, 0) + (amounts.get(PYTHON) or PYTHON_MB * cores)


def process_memory_limit_mb(heap_mb: int, cores: int, amounts: Mapping[str, int]) -> int:
    """Return the memory limit of a JVM and its Python processes. It is capped, because a record with a huge number is unreadable."""
    overhead = amounts.get(OVERHEAD) or default_overhead_mb(heap_mb)
    return min(heap_mb + overhead + off_heap_and_python_mb(cores, amounts), UNLIMITED)


def largest_heap_within_limit_mb(limit_mb: int) -> int:
    """Return the largest heap that leaves the default overhead, and memory for one Python process, within a limit."""
    jvm_mb = limit_mb - PYTHON_MB
    return min(jvm_mb - OVERHEAD_MB, jvm_mb * 100 // (100 + OVERHEAD_PERCENT))


def driver_with_memory_limit(description: DriverDescription) -> DriverDescription:
    """Return a driver's description with its limit. The limit of a plain command is the memory that it requested."""
    heap_mb, properties = description.memory_mb, description.properties
    amounts = parse_non_heap_amounts(properties, "driver")
    if not properties.get("spark.master", "").startswith("local"):  # Only executors use off-heap memory.
        amounts.pop(OFF_HEAP, None)
    memory_mb = heap_mb if description.kind == "command" else process_memory_limit_mb(heap_mb, description.cores, amounts)
    return replace(description, memory_mb=memory_mb, heap_mb=heap_mb)


def profile_with_memory_limit(profile: ResourceProfile, amounts: Mapping[str, int], default: ResourceProfile | None) -> ResourceProfile:
    """Return a resource profile with its limit. A profile without an overhead gets at least as much as the application's `default`."""
    memory_mb = process_memory_limit_mb(profile.memory_mb, profile.cores or 1, amounts)
    if default is not None and default.heap_mb and not amounts.get(OVERHEAD):
        memory_mb = max(memory_mb, profile.memory_mb + default.memory_mb - default.heap_mb)
    per_core_mb = PYTHON_MB if profile.cores is None and not amounts.get(PYTHON) else None
    return replace(profile, memory_mb=memory_mb, heap_mb=profile.memory_mb, per_core_mb=per_core_mb)


def max_cores_within_memory(profile: ResourceProfile, cores: int, memory_mb: int, executors: int = 1) -> int:
    """Return how many of `cores` this many executors can have together, if their limits must fit in `memory_mb`."""
    if not profile.per_core_mb:
        return cores
    return min(cores, executors + max(0, memory_mb - executors * profile.memory_mb) // profile.per_core_mb)


def executor_memory_mb(profile: ResourceProfile, cores: int) -> int:
    """Return the memory that the scheduler counts for an executor with this many cores."""
    return profile.memory_mb + (profile.per_core_mb or 0) * (cores - 1)
