"""Adapts the sizes that site.yml has computed (spark_auto_size) to a job that sets only some sizes. No I/O.

The computed sizes are ordinary Spark properties, so the leader cannot see which of them a program has set. PROPERTY therefore repeats
them, and a size that still equals its copy counts as computed. The property is a variable of the executors, because Spark sends no other
custom property with an application's registration.
"""

from __future__ import annotations

import math
import re
from collections.abc import Collection, Mapping
from dataclasses import dataclass, replace

from . import memory_limits
from .entities import UNLIMITED

VARIABLE = "SPARKD_SIZES"
PROPERTY = f"spark.executorEnv.{VARIABLE}"
#: This variable is set if a user has chosen the executor's cores.
#: Stored by 0.7.0 or earlier: values of PROPERTY, whose format cannot express that choice.
CHOSEN_CORES_VARIABLE = "SPARKD_CHOSEN_CORES"
CHOSEN_CORES_PROPERTY = f"spark.executorEnv.{CHOSEN_CORES_VARIABLE}"
EXECUTOR_CORES = "spark.executor.cores"
TASK_CPUS = "spark.task.cpus"
PARALLELISM = "spark.default.parallelism"
#: Fewer cores never reduce a computed heap below Spark's default.
SMALL_HEAP_MB = 1024
#: Spark needs 450 MiB, and a garbage collector can reserve a part of the heap.
MIN_HEAP_MB = 500
#: A computed heap is at most this share of its process's memory. Most of the rest is for Python.
HEAP_SHARE = 0.65
#: A native job's off-heap memory is this share of the heap that an ordinary job has.
NATIVE_SHARE = 0.5
#: A native shuffle or sort fails if it cannot reserve the memory for a few batches.
MIN_OFF_HEAP_MB = 256
OFF_HEAP_ENABLED = "spark.memory.offHeap.enabled"
OFF_HEAP_SIZE = "spark.memory.offHeap.size"
#: Spark's own default parallelism is never lower.
MIN_PARALLELISM = 2

_RESOURCE = re.compile(r"spark\.executor\.resource\.([^.]+)\.amount")
_SIZE = r"([1-9]\d{0,8}:\d{1,9}:\d{1,9})"
_FORMAT = re.compile(
    rf"executor={_SIZE},driver={_SIZE},parallelism=(?P<parallelism>\d{{1,9}}),"
    r"worker=(?P<cores>[1-9]\d{0,8}):(?P<memory>\d{1,9}),widest=(?P<widest>\d{1,9}),only=(?P<only>[01]),limits=(?P<limits>[01])",
    re.ASCII,
)


@dataclass(frozen=True, slots=True)
class ProcessSize:
    """The size of a driver or an executor. 0 means that a value is not set."""

    cores: int
    heap_mb: int
    overhead_mb: int

    @classmethod
    def from_properties(cls, properties: Mapping[str, str], kind: str) -> ProcessSize:
        """Return the size that Spark properties set for a "driver" or an "executor"."""
        return cls(
            parse_count_property(properties, f"spark.{kind}.cores"),
            memory_limits.parse_memory_mb(properties.get(f"spark.{kind}.memory", "")),
            memory_limits.parse_memory_mb(properties.get(f"spark.{kind}.memoryOverhead", "")),
        )

    def changed_spark_properties(self, previous: ProcessSize, kind: str) -> dict[str, str]:
        """Return the Spark properties that turn the size `previous` into this size."""
        properties = {}
        if self.cores != previous.cores:
            properties[f"spark.{kind}.cores"] = str(self.cores)
        if self.heap_mb != previous.heap_mb:
            properties[f"spark.{kind}.memory"] = f"{self.heap_mb}m"
        if self.overhead_mb != previous.overhead_mb:
            properties[f"spark.{kind}.memoryOverhead"] = f"{self.overhead_mb}m"
        return properties

    def without_user_chosen_memory(self, chosen: Collection[str], kind: str) -> ProcessSize:
        """Return this size without the amounts of memory whose properties are in `chosen`."""
        return ProcessSize(
            self.cores,
            0 if f"spark.{kind}.memory" in chosen else self.heap_mb,
            0 if f"spark.{kind}.memoryOverhead" in chosen else self.overhead_mb,
        )

    def __str__(self) -> str:
        """Return the size as it appears in PROPERTY."""
        return f"{self.cores}:{self.heap_mb}:{self.overhead_mb}"


@dataclass(frozen=True, slots=True)
class ComputedSizes:
    """The value of PROPERTY. A number is 0 if a user has chosen that setting.

    worker_cores, worker_mb: the largest worker that remains after the loss of one of several workers.
    widest_worker_mb: the memory of the worker with the most cores.
    only_worker: the cluster has no other worker, so a driver and its executors share this capacity.
    has_limits: the cluster has job limits. Otherwise the scheduler counts only heaps, and a worker offers HEAP_SHARE of its memory.
    """

    executor: ProcessSize
    driver: ProcessSize
    parallelism: int
    worker_cores: int
    worker_mb: int
    widest_worker_mb: int
    only_worker: bool
    has_limits: bool

    @classmethod
    def parse_sizes_property(cls, text: str) -> ComputedSizes | None:
        """Return the sizes in a value of PROPERTY, or None if the value is empty or invalid."""
        match = _FORMAT.fullmatch(text)
        if match is None:
            return None
        executor, driver = (ProcessSize(*map(int, size.split(":"))) for size in match.group(1, 2))
        return cls(
            executor=executor,
            driver=driver,
            parallelism=int(match["parallelism"]),
            worker_cores=int(match["cores"]),
            worker_mb=int(match["memory"]),
            widest_worker_mb=int(match["widest"]),
            only_worker=match["only"] == "1",
            has_limits=match["limits"] == "1",
        )

    def worker_memory_for_cores_mb(self, cores: int) -> int:
        """Return the memory of a worker that can run a process with this many cores."""
        return self.worker_mb if cores <= self.worker_cores else self.widest_worker_mb

    def __str__(self) -> str:
        """Return the value of PROPERTY."""
        return (
            f"executor={self.executor},driver={self.driver},parallelism={self.parallelism},worker={self.worker_cores}:{self.worker_mb},"
            f"widest={self.widest_worker_mb},only={self.only_worker:d},limits={self.has_limits:d}"
        )


def parse_count_property(properties: Mapping[str, str], key: str) -> int:
    """Return the value of a property that is a count, or 0 if it is unset or invalid. Spark reports an invalid value later."""
    text = properties.get(key, "")
    return int(text) if re.fullmatch(r"\s*[0-9]{1,9}\s*", text, re.ASCII) else 0


def raise_cores_to_task_cpus(properties: Mapping[str, str]) -> dict[str, str]:
    """Return the property that raises a computed executor to the cores of one task, if needed. Spark rejects a smaller executor."""
    if PROPERTY in properties and parse_count_property(properties, TASK_CPUS) > parse_count_property(properties, EXECUTOR_CORES):
        return {EXECUTOR_CORES: properties[TASK_CPUS]}
    return {}


def _task_resource_amount(properties: Mapping[str, str], key: str) -> float:
    """Return a task's amount of a resource, which can be a fraction. Return 0 if it is unset or invalid."""
    try:
        amount = float(properties.get(key, ""))
    except ValueError:
        return 0
    return amount if 1 / UNLIMITED <= amount <= UNLIMITED else 0


def cores_per_task(properties: Mapping[str, str]) -> int:
    """Return the whole cores that one task needs."""
    return math.ceil(_task_resource_amount(properties, TASK_CPUS)) or 1


def executor_resource_amounts(properties: Mapping[str, str]) -> dict[str, int]:
    """Return an executor's amount of each custom resource."""
    return {match[1]: parse_count_property(properties, key) for key in properties if (match := _RESOURCE.fullmatch(key))}


def cores_for_custom_resources(computed: ComputedSizes, properties: Mapping[str, str]) -> int:
    """Return the cores for all tasks that an executor's custom resources allow, within a worker's cores. Return 0 without such tasks."""
    tasks = []
    for name, amount in executor_resource_amounts(properties).items():
        per_task = _task_resource_amount(properties, f"spark.task.resource.{name}.amount")
        if per_task:
            # A task's fraction cannot span two addresses.
            tasks.append(amount * int(1 / per_task) if per_task < 1 else int(amount / per_task))
    cores = cores_per_task(properties)
    return cores * min(*tasks, computed.worker_cores // cores) if tasks else 0


def fit_executor_to_job_settings(
    computed: ComputedSizes, requested: ProcessSize, core_limit: int, amounts: Mapping[str, int]
) -> ProcessSize:
    """Return an executor that is within an application's core limit, and whose computed memory suits its other settings.

    `amounts` has the executor's other memory, as memory_limits.parse_non_heap_amounts returns it.
    """
    if requested.cores < 1 or requested.heap_mb < 1:
        return requested
    size = replace(requested, cores=core_limit) if 0 < core_limit < requested.cores else requested
    fitted = _rescale_auto_sized_memory(computed.executor, size, computed.worker_memory_for_cores_mb(size.cores), amounts)
    has_computed_overhead = 0 < size.overhead_mb == computed.executor.overhead_mb
    has_one_executor = 0 < core_limit < 2 * size.cores
    if computed.has_limits and computed.executor.heap_mb and has_computed_overhead and not has_one_executor:
        return _shrink_overhead_for_larger_heap(computed, fitted, amounts)
    return fitted


def _shrink_overhead_for_larger_heap(computed: ComputedSizes, size: ProcessSize, amounts: Mapping[str, int]) -> ProcessSize:
    """Keep the total memory of an executor with a larger heap, because computed executors fill their workers exactly.

    If less than Spark's usual overhead would remain, the job loses executors anyway, and Python keeps the whole overhead.
    """
    usual = _rescale_auto_sized_memory(
        computed.executor, replace(computed.executor, cores=size.cores), computed.worker_memory_for_cores_mb(size.cores), amounts
    )
    remaining_mb = usual.heap_mb + usual.overhead_mb - size.heap_mb
    if memory_limits.default_overhead_mb(size.heap_mb) <= remaining_mb < size.overhead_mb:
        return replace(size, overhead_mb=remaining_mb)
    return size


def _rescale_auto_sized_memory(default: ProcessSize, size: ProcessSize, worker_mb: int, amounts: Mapping[str, int]) -> ProcessSize:
    """Adapt those parts of a process's memory that equal the default."""
    available_mb = worker_mb - memory_limits.off_heap_and_python_mb(size.cores, amounts)
    has_computed_overhead = 0 < size.overhead_mb == default.overhead_mb
    if size.heap_mb == default.heap_mb:
        overhead_mb = size.overhead_mb
        if has_computed_overhead:
            overhead_mb = max(memory_limits.OVERHEAD_MB, available_mb * default.overhead_mb // (default.heap_mb + default.overhead_mb))
        size = replace(size, heap_mb=_scaled_heap_mb(default, size.cores, available_mb - overhead_mb))
    if has_computed_overhead:
        size = replace(size, overhead_mb=_scaled_overhead_mb(default, size, available_mb - size.heap_mb))
    return size


def _scaled_heap_mb(default: ProcessSize, cores: int, fitting_mb: int) -> int:
    """Scale a computed heap with the cores. Limit it to `fitting_mb`, unless Spark could not start with that heap."""
    scaled_mb = max(default.heap_mb * cores // default.cores, min(default.heap_mb, SMALL_HEAP_MB))
    return min(scaled_mb, fitting_mb) if fitting_mb >= MIN_HEAP_MB else scaled_mb


def _scaled_overhead_mb(default: ProcessSize, size: ProcessSize, fitting_mb: int) -> int:
    """Scale a computed overhead with the cores, and down with a smaller heap. It keeps at least Spark's usual share of the heap."""
    scale = size.cores / default.cores
    if default.heap_mb:
        scale = min(scale, size.heap_mb / default.heap_mb)
    return max(min(int(default.overhead_mb * scale), fitting_mb), memory_limits.default_overhead_mb(size.heap_mb))


def size_property_adjustments(properties: Mapping[str, str], submitted: Collection[str]) -> dict[str, str | None]:
    """Return the properties that adapt the computed sizes to a submission. None removes a property.

    `submitted` has the keys that did not come from the cluster.
    """
    computed = ComputedSizes.parse_sizes_property(properties.get(PROPERTY, ""))
    executor = ProcessSize.from_properties(properties, "executor")
    driver = ProcessSize.from_properties(properties, "driver")
    if computed is None or not (executor.cores and driver.cores and driver.heap_mb):
        return {}
    # spark-submit sends its copies of the defaults, including PROPERTY, as if the user had chosen them.
    chosen = set() if PROPERTY in submitted else set(submitted)
    # A submitted size is the user's choice even if it equals the computed size.
    unchanged = (
        chosen
        - executor.changed_spark_properties(computed.executor, "executor").keys()
        - driver.changed_spark_properties(computed.driver, "driver").keys()
    )
    chosen.update(executor.changed_spark_properties(computed.executor, "executor"))
    computed = replace(
        computed,
        executor=computed.executor.without_user_chosen_memory(unchanged, "executor"),
        driver=computed.driver.without_user_chosen_memory(unchanged, "driver"),
    )

    new_driver = _fit_driver_memory(computed, driver, executor, properties)
    cores = executor.cores
    if computed.only_worker:
        computed = _subtract_driver_from_worker(computed, new_driver)
        cores = min(cores, computed.worker_cores)
    if CHOSEN_CORES_PROPERTY not in properties:
        cores = max(cores, cores_for_custom_resources(computed, properties))
    # Spark rejects an executor with fewer cores than one task needs.
    cores = executor.cores if EXECUTOR_CORES in chosen else max(cores, parse_count_property(properties, TASK_CPUS))
    amounts = memory_limits.parse_non_heap_amounts(properties, "executor")
    new_executor = fit_executor_to_job_settings(
        computed, replace(executor, cores=cores), parse_count_property(properties, "spark.cores.max"), amounts
    )

    changes: dict[str, str | None] = {
        **new_executor.changed_spark_properties(executor, "executor"),
        **new_driver.changed_spark_properties(driver, "driver"),
    }
    if PARALLELISM not in chosen and 0 < computed.parallelism == parse_count_property(properties, PARALLELISM):
        changes[PARALLELISM] = _default_parallelism(properties, computed.parallelism)
    # The program can change the sizes again, so the adapted values become the computed ones.
    changes[PROPERTY] = str(replace(computed, executor=new_executor.without_user_chosen_memory(chosen, "executor")))
    if EXECUTOR_CORES in chosen:
        changes[CHOSEN_CORES_PROPERTY] = "1"
    return {key: value for key, value in changes.items() if value != properties.get(key)}


def native_off_heap_properties(properties: Mapping[str, str], submitted: Collection[str]) -> dict[str, str]:
    """Return the properties that give a native job off-heap memory. A computed heap shrinks by that amount, so the same executors fit.

    `properties` has the result of `size_property_adjustments`. `submitted` has the keys that did not come from the cluster.
    """
    changes = {} if OFF_HEAP_ENABLED in properties else {OFF_HEAP_ENABLED: "true"}
    kind = "driver" if _has_local_master(properties) else "executor"
    heap_key = f"spark.{kind}.memory"
    heap_mb = ProcessSize.from_properties(properties, kind).heap_mb
    if OFF_HEAP_SIZE in properties or not heap_mb:
        return changes
    off_heap_mb = int(heap_mb * NATIVE_SHARE)
    computed = ComputedSizes.parse_sizes_property(properties.get(PROPERTY, ""))
    if computed and _is_heap_auto_sized(computed, kind, heap_mb, submitted):
        remaining_mb = max(heap_mb - off_heap_mb, min(heap_mb, MIN_HEAP_MB))
        off_heap_mb = heap_mb - remaining_mb
        changes[heap_key] = f"{remaining_mb}m"
        if kind == "executor":
            changes[PROPERTY] = str(replace(computed, executor=replace(computed.executor, heap_mb=remaining_mb)))
    return changes | {OFF_HEAP_SIZE: f"{max(off_heap_mb, MIN_OFF_HEAP_MB)}m"}


def _is_heap_auto_sized(computed: ComputedSizes, kind: str, heap_mb: int, submitted: Collection[str]) -> bool:
    """Return whether the heap of a "driver" or an "executor" comes from the computed sizes."""
    if kind == "executor":
        return heap_mb == computed.executor.heap_mb
    return bool(computed.driver.heap_mb) and "spark.driver.memory" not in submitted


def _fit_driver_memory(computed: ComputedSizes, driver: ProcessSize, executor: ProcessSize, properties: Mapping[str, str]) -> ProcessSize:
    """Adapt a driver's computed memory. It scales with the cores only if the tasks run in the driver."""
    default = computed.driver
    amounts = memory_limits.parse_non_heap_amounts(properties, "driver")
    available_mb = computed.worker_memory_for_cores_mb(driver.cores)
    if _has_local_master(properties):
        # The default memory is already a worker's share for several cores. Scaling it earlier would let a few cores fill the worker.
        covered_cores = math.ceil(computed.worker_cores * _occupied_worker_memory_mb(computed, default) / max(1, computed.worker_mb))
        default = replace(default, cores=min(driver.cores, max(default.cores, covered_cores)))
        return _rescale_auto_sized_memory(default, driver, available_mb, amounts)
    amounts.pop(memory_limits.OFF_HEAP, None)
    if computed.only_worker and executor.heap_mb != computed.executor.heap_mb:
        # The executor's heap was chosen and cannot shrink. Its computed overhead can.
        overhead_mb = 0 if executor.overhead_mb == computed.executor.overhead_mb else executor.overhead_mb
        available_mb -= _occupied_worker_memory_mb(computed, replace(executor, overhead_mb=overhead_mb))
    return _rescale_auto_sized_memory(replace(default, cores=driver.cores), driver, available_mb, amounts)


def _occupied_worker_memory_mb(computed: ComputedSizes, size: ProcessSize) -> int:
    """Return how much of a worker's memory a process takes."""
    limit_mb = memory_limits.process_memory_limit_mb(size.heap_mb, size.cores, {memory_limits.OVERHEAD: size.overhead_mb})
    return limit_mb if computed.has_limits else max(limit_mb, math.ceil(size.heap_mb / HEAP_SHARE))


def _subtract_driver_from_worker(computed: ComputedSizes, driver: ProcessSize) -> ComputedSizes:
    """Subtract a driver from the only worker."""
    return replace(
        computed,
        worker_cores=max(1, computed.worker_cores - driver.cores),
        worker_mb=max(0, computed.worker_mb - _occupied_worker_memory_mb(computed, driver)),
        only_worker=False,
    )


def _has_local_master(properties: Mapping[str, str]) -> bool:
    return properties.get("spark.master", "").startswith("local")


def _default_parallelism(properties: Mapping[str, str], cluster_cores: int) -> str | None:
    """Return a job's default parallelism, or None for a local master, for which Spark's own default is right."""
    if _has_local_master(properties):
        return None
    usable_cores = min(cluster_cores, parse_count_property(properties, "spark.cores.max") or cluster_cores)
    return str(max(MIN_PARALLELISM, usable_cores))
