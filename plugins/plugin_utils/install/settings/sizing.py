"""Compute the default sizes of drivers and executors from the workers' capacity (spark_auto_size). No I/O.

All amounts of memory here are limits of whole processes, with their overhead and their Python workers, unless a name says "heap".
"""

from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import NamedTuple

from ....module_utils.sparkd.config import adaptive_defaults
from ....module_utils.sparkd.core import memory_limits, sizes
from ....module_utils.sparkd.core.sizes import ProcessSize

#: The operating system, its file cache and the worker daemon keep this share of a host's memory, within these limits.
SYSTEM_SHARE = 0.05
MIN_SYSTEM_MB = 512
MAX_SYSTEM_MB = 16 * 1024
#: Capacities are rounded down to this step, because equal hosts report slightly different amounts of memory.
STEP_MB = 128

MAX_EXECUTOR_CORES = 4
MIN_HEAP_PER_CORE_MB = 512
#: Java uses compressed pointers and the class data archive only for smaller heaps than 32 GiB.
MAX_HEAP_MB = 31 * 1024
SMALLEST_PROCESS_MB = memory_limits.process_memory_limit_mb(MIN_HEAP_PER_CORE_MB, 1, {})

#: A driver gets this share of a worker, within these limits. A laptop's driver gets the same heap, so the upper limit is moderate.
DRIVER_SHARE = 0.25
MIN_DRIVER_MB = 2048
MAX_DRIVER_MB = 6400

#: An executor size is good enough if one job's executors can use these shares of the cluster.
TARGET_CORE_SHARE = 0.8
TARGET_MEMORY_SHARE = 0.7
#: If no size is good enough, each core of an executor outweighs this much unused capacity, because tasks in one JVM share their memory.
CORE_BONUS = 0.05
#: On hosts with different amounts of memory for each core, idle cores slow a job down more than unused memory does.
MEMORY_EXPONENT = 0.25


class Capacity(NamedTuple):
    """The cores and the memory of a worker, or those that a process occupies."""

    cores: int
    memory_mb: int

    def count_fitting_processes(self, process: Capacity) -> int:
        """Return how many such processes fit."""
        return max(0, min(self.cores // process.cores, self.memory_mb // process.memory_mb))

    def capacity_left_after_process(self, process: Capacity) -> Capacity:
        """Return the capacity that is left beside a process."""
        return Capacity(self.cores - process.cores, self.memory_mb - process.memory_mb)


@dataclass(frozen=True)
class Plan:
    """The default sizes, and what one job in cluster mode gets with them."""

    driver: ProcessSize
    executor: ProcessSize
    executors: int
    core_share: float
    memory_share: float
    client_core_share: float  # The share of the cores that a job gets if its driver runs outside the cluster.
    fits: bool  # A driver and an executor fit together, also without any one of several workers.

    def preference_sort_key(self) -> tuple[bool, bool, int, float]:
        """Return a sort key that prefers the largest executors that use the cluster well."""
        is_good = self.core_share >= TARGET_CORE_SHARE and self.memory_share >= TARGET_MEMORY_SHARE
        has_usual_heap = self.executor.heap_mb >= sizes.SMALL_HEAP_MB
        mean_core_share = (self.core_share + self.client_core_share) / 2
        score = mean_core_share * self.memory_share**MEMORY_EXPONENT * (1 + CORE_BONUS * self.executor.cores)
        cores_if_good = self.executor.cores if is_good else 0
        return self.fits, has_usual_heap, cores_if_good, score


def memory_for_jobs_mb(host_mb: int, services_mb: int) -> int:
    """Return the memory that a host has left for jobs. The result is negative if its services alone exceed its memory."""
    system_mb = min(max(MIN_SYSTEM_MB, int(host_mb * SYSTEM_SHARE)), MAX_SYSTEM_MB)
    return (host_mb - system_mb - services_mb) // STEP_MB * STEP_MB


def minimum_worker_memory_mb(workers: int) -> int:
    """Return the memory that each worker needs for the smallest job. With two workers, either must be able to run the job alone."""
    return int(SMALLEST_PROCESS_MB * (2 if workers <= 2 else 1))


def plan_default_sizes(workers: Sequence[Capacity], explicit: Mapping[str, str]) -> Plan:
    """Return the best sizes for these workers. `explicit` has the inventory's Spark properties, which take precedence."""
    kinds = Counter(workers)
    for driver in _candidate_driver_sizes(workers, explicit):
        executors = _candidate_executor_sizes(kinds, _occupied_capacity(driver, "driver", explicit), explicit)
        best = max((_build_plan_for_sizes(kinds, driver, executor, explicit) for executor in executors), key=Plan.preference_sort_key)
        if best.fits:
            break
    return best


def build_size_properties(workers: Sequence[Capacity], chosen: Plan, explicit: Mapping[str, str], has_limits: bool) -> dict[str, str]:
    """Return the Spark properties of a plan. They repeat the inventory's sizes, because Spark prefers properties to variables."""
    unset = ProcessSize(0, 0, 0)
    computed: dict[str, str] = chosen.executor.changed_spark_properties(unset, "executor") | chosen.driver.changed_spark_properties(
        unset, "driver"
    )
    result_size_mb = adaptive_defaults.default_max_result_size_mb(chosen.driver.heap_mb)
    if result_size_mb > adaptive_defaults.DEFAULT_RESULT_SIZE_MB:
        computed[adaptive_defaults.RESULT_SIZE] = f"{result_size_mb}m"
    parallelism = 0
    if explicit.get("spark.dynamicAllocation.enabled", "").lower() == "true" and sizes.PARALLELISM not in explicit:
        # Spark's default is the number of cores that the application has at the moment, so the application would never grow.
        parallelism = max(sizes.MIN_PARALLELISM, chosen.executors * chosen.executor.cores)
        computed[sizes.PARALLELISM] = str(parallelism)
    worker = _largest_surviving_worker(workers)
    record = sizes.ComputedSizes(
        executor=chosen.executor.without_user_chosen_memory(explicit, "executor"),
        driver=chosen.driver.without_user_chosen_memory(explicit, "driver"),
        parallelism=parallelism,
        worker_cores=worker.cores,
        worker_mb=worker.memory_mb,
        widest_worker_mb=max(workers).memory_mb,
        only_worker=len(workers) == 1,
        has_limits=has_limits,
    )
    if sizes.EXECUTOR_CORES in explicit:
        computed[sizes.CHOSEN_CORES_PROPERTY] = "1"
    return computed | {sizes.PROPERTY: str(record)}


def _largest_surviving_worker(workers: Sequence[Capacity]) -> Capacity:
    """Return the worker with the most memory that remains after the loss of one of several workers."""
    largest_two = sorted(workers, key=lambda worker: worker.memory_mb)[-2:]
    return largest_two[0]


def _candidate_driver_sizes(workers: Sequence[Capacity], explicit: Mapping[str, str]) -> Iterator[ProcessSize]:
    """Yield the preferred size of a driver, and then smaller sizes."""
    worker_mb = _largest_surviving_worker(workers).memory_mb
    preferred_mb = min(max(int(worker_mb * DRIVER_SHARE), MIN_DRIVER_MB), MAX_DRIVER_MB, worker_mb)
    if len(workers) <= 2:  # The driver may have to share the only worker with its executor.
        preferred_mb = min(preferred_mb, worker_mb // 2)
    cores = sizes.parse_count_property(explicit, "spark.driver.cores") or 1
    for memory_mb in (preferred_mb, preferred_mb // 2, SMALLEST_PROCESS_MB):
        yield _split_heap_and_overhead(Capacity(cores, memory_mb), "driver", explicit)


def _candidate_executor_sizes(kinds: Counter[Capacity], driver: Capacity, explicit: Mapping[str, str]) -> Iterator[ProcessSize]:
    """Yield the sizes that divide a worker evenly, with and without a driver on it."""
    for cores in _candidate_executor_cores(explicit):
        smallest_mb = _occupied_capacity(_split_heap_and_overhead(Capacity(cores, 0), "executor", explicit), "executor", explicit).memory_mb
        amounts = set()
        for worker in (*kinds, *(kind.capacity_left_after_process(driver) for kind in kinds)):
            executors = worker.count_fitting_processes(Capacity(cores, smallest_mb))
            amounts.add(worker.memory_mb // executors if executors else smallest_mb)
        for memory_mb in sorted(amounts):
            yield _split_heap_and_overhead(Capacity(cores, memory_mb), "executor", explicit)


def _candidate_executor_cores(explicit: Mapping[str, str]) -> Sequence[int]:
    chosen = sizes.parse_count_property(explicit, sizes.EXECUTOR_CORES)
    task_cpus = sizes.parse_count_property(explicit, sizes.TASK_CPUS) or 1
    return [chosen] if chosen else range(task_cpus, max(task_cpus, MAX_EXECUTOR_CORES) + 1, task_cpus)


def _split_heap_and_overhead(process: Capacity, kind: str, explicit: Mapping[str, str]) -> ProcessSize:
    """Divide a process's memory into heap and overhead. The result is larger if the memory is too small for Spark."""
    chosen = ProcessSize.from_properties(explicit, kind)
    if chosen.heap_mb:
        return ProcessSize(process.cores, chosen.heap_mb, chosen.overhead_mb)
    overhead_mb = chosen.overhead_mb or memory_limits.OVERHEAD_MB
    available_mb = process.memory_mb - _occupied_capacity(ProcessSize(process.cores, 0, overhead_mb), kind, explicit).memory_mb
    with_usual_overhead_mb = (available_mb + overhead_mb) * 100 // (100 + memory_limits.OVERHEAD_PERCENT)
    heap_mb = min(available_mb, with_usual_overhead_mb, int(process.memory_mb * sizes.HEAP_SHARE), MAX_HEAP_MB)
    heap_mb = max(heap_mb, MIN_HEAP_PER_CORE_MB * process.cores)
    # A heap that equals the computed heap counts as computed (sparkd/core/sizes.py), and programs choose round numbers.
    if heap_mb % 2 == 0:
        heap_mb -= 1
    return ProcessSize(process.cores, heap_mb, chosen.overhead_mb or overhead_mb + max(0, available_mb - heap_mb))


def _occupied_capacity(size: ProcessSize, kind: str, explicit: Mapping[str, str]) -> Capacity:
    """Return the capacity that the scheduler counts for a process."""
    amounts = memory_limits.parse_non_heap_amounts(explicit, kind) | {memory_limits.OVERHEAD: size.overhead_mb}
    if kind == "driver":
        amounts.pop(memory_limits.OFF_HEAP, None)
    return Capacity(size.cores, memory_limits.process_memory_limit_mb(size.heap_mb, size.cores, amounts))


def _build_plan_for_sizes(
    kinds: Counter[Capacity], driver_size: ProcessSize, executor_size: ProcessSize, explicit: Mapping[str, str]
) -> Plan:
    driver = _occupied_capacity(driver_size, "driver", explicit)
    executor = _occupied_capacity(executor_size, "executor", explicit)
    executors = _count_executors_with_driver(driver, executor, kinds)
    client_executors = sum(kind.count_fitting_processes(executor) * number for kind, number in kinds.items())
    total_cores = sum(kind.cores * number for kind, number in kinds.items())
    total_mb = sum(kind.memory_mb * number for kind, number in kinds.items())
    return Plan(
        driver=driver_size,
        executor=executor_size,
        executors=executors,
        core_share=executors * executor.cores / total_cores,
        memory_share=executors * executor.memory_mb / total_mb,
        client_core_share=client_executors * executor.cores / total_cores,
        fits=executors > 0 and _survives_worker_loss(driver, executor, kinds),
    )


def _survives_worker_loss(driver: Capacity, executor: Capacity, kinds: Counter[Capacity]) -> bool:
    """Return whether a driver and an executor fit without any one of several workers."""
    suitable = sum(
        number for kind, number in kinds.items() if kind.count_fitting_processes(driver) and kind.count_fitting_processes(executor)
    )
    if kinds.total() == 1 or suitable >= 3:
        return True
    return all(_count_executors_with_driver(driver, executor, kinds - Counter([lost])) for lost in kinds)


def _count_executors_with_driver(driver: Capacity, executor: Capacity, kinds: Counter[Capacity]) -> int:
    """Return how many executors fit beside a driver that runs on the least favorable worker, or 0 if the driver does not fit."""
    displaced = [
        kind.count_fitting_processes(executor) - kind.capacity_left_after_process(driver).count_fitting_processes(executor)
        for kind in kinds
        if kind.count_fitting_processes(driver)
    ]
    if not displaced:
        return 0
    return sum(kind.count_fitting_processes(executor) * number for kind, number in kinds.items()) - max(displaced)
