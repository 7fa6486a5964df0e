"""Determines which parts of an application's executor are computed, and shrinks those parts to a given capacity. No I/O.

A driver accepts an executor that differs from its resource profile, because it takes the task slots from the cores with which the
executor registers. Only the target of dynamic allocation follows the profile.
Source: CoarseGrainedSchedulerBackend (RegisterExecutor), ExecutorAllocationManager.maxNumExecutorsNeededPerResourceProfile.
"""

from __future__ import annotations

from bisect import bisect_right
from collections.abc import Mapping
from dataclasses import replace

from . import memory_limits, sizes
from .memory_limits import OFF_HEAP, OVERHEAD, PYTHON
from .scheduling.queues import Size
from .sizes import ComputedSizes, ProcessSize
from .values import ComputedExecutor, ResourceProfile


def executor_from_properties(properties: Mapping[str, str], default_cores: int | None, limited: bool) -> ComputedExecutor | None:
    """Return the full-size executor of a job with these Spark properties, or None if the job has no computed sizes."""
    computed = ComputedSizes.parse_sizes_property(properties.get(sizes.PROPERTY, ""))
    requested = ProcessSize.from_properties(properties, "executor")
    if computed is None or not (requested.cores and requested.heap_mb):
        return None
    has_computed_cores = requested.cores == computed.executor.cores and sizes.CHOSEN_CORES_PROPERTY not in properties
    if has_computed_cores:
        requested = replace(requested, cores=max(requested.cores, sizes.cores_for_custom_resources(computed, properties)))
    amounts = memory_limits.parse_non_heap_amounts(properties, "executor")
    size = sizes.fit_executor_to_job_settings(
        computed, requested, sizes.parse_count_property(properties, "spark.cores.max") or default_cores or 0, amounts
    )
    return ComputedExecutor(
        cores=size.cores,
        heap_mb=size.heap_mb,
        overhead_mb=size.overhead_mb,
        off_heap_mb=amounts.get(OFF_HEAP, 0),
        python_mb=amounts[PYTHON],
        core_step=min(sizes.cores_per_task(properties), size.cores) if has_computed_cores else size.cores,
        has_computed_heap=requested.heap_mb == computed.executor.heap_mb,
        has_computed_overhead=0 < requested.overhead_mb == computed.executor.overhead_mb,
        limited=limited,
    )


def scheduled_executor_size(executor: ComputedExecutor) -> Size:
    """Return the capacity that the scheduler counts for an executor."""
    if not executor.limited:
        return Size(executor.cores, executor.heap_mb)
    amounts = {OVERHEAD: executor.overhead_mb, OFF_HEAP: executor.off_heap_mb, PYTHON: executor.python_mb}
    return Size(executor.cores, memory_limits.process_memory_limit_mb(executor.heap_mb, executor.cores, amounts))


def resize_resource_profile(profile: ResourceProfile, executor: ComputedExecutor) -> ResourceProfile:
    """Return a resource profile with an executor's size."""
    heap_mb = executor.heap_mb if executor.limited else None
    return replace(profile, cores=executor.cores, memory_mb=scheduled_executor_size(executor).memory_mb, heap_mb=heap_mb)


def scale_down_to_cores(executor: ComputedExecutor, cores: int) -> ComputedExecutor:
    """Return an executor with fewer cores, whose computed memory is smaller in proportion."""
    heap_mb = max(executor.heap_mb * cores // executor.cores, sizes.SMALL_HEAP_MB)
    return _reduce_auto_sized_memory(replace(executor, cores=cores), heap_mb, executor.overhead_mb * cores // executor.cores)


def shrink_to_capacity(executor: ComputedExecutor, capacity: Size) -> ComputedExecutor:
    """Return the largest form of an executor within a capacity, or its smallest form if no form fits.

    The cores shrink first, so that each task keeps its memory.
    """
    if capacity.can_fit_size(scheduled_executor_size(executor)):
        return executor
    choices = range(executor.core_step, min(executor.cores, capacity.cores) + 1, executor.core_step)
    fitting = bisect_right(
        choices, capacity.memory_mb, key=lambda cores: scheduled_executor_size(scale_down_to_cores(executor, cores)).memory_mb
    )
    if fitting:
        return scale_down_to_cores(executor, choices[fitting - 1])
    narrowest = scale_down_to_cores(executor, executor.core_step)
    percent = bisect_right(
        range(1, 101),
        capacity.memory_mb,
        key=lambda percent: scheduled_executor_size(_scale_memory_to_percent(narrowest, percent)).memory_mb,
    )
    return _scale_memory_to_percent(narrowest, percent)


def _scale_memory_to_percent(executor: ComputedExecutor, percent: int) -> ComputedExecutor:
    """Return an executor with a percentage of its computed memory. Each core keeps the smallest heap with which Spark starts."""
    heap_mb = max(executor.heap_mb * percent // 100, sizes.MIN_HEAP_MB * executor.cores)
    return _reduce_auto_sized_memory(executor, heap_mb, executor.overhead_mb * percent // 100)


def _reduce_auto_sized_memory(executor: ComputedExecutor, heap_mb: int, overhead_mb: int) -> ComputedExecutor:
    """Lower the computed parts of an executor's memory. The overhead keeps Spark's usual share of the heap."""
    if executor.has_computed_heap:
        executor = replace(executor, heap_mb=min(executor.heap_mb, heap_mb))
    if executor.has_computed_overhead:
        executor = replace(executor, overhead_mb=max(overhead_mb, memory_limits.default_overhead_mb(executor.heap_mb)))
    return executor
