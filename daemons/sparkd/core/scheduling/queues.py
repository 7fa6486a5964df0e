"""The queue policy: queue names, the capacity that a queue may use, and the division of free capacity. All functions are pure.

A queue's guarantee and maximum are percentages of the cluster's cores and of its memory. A queue's share is the larger of its two
fractions, as with the DominantResourceCalculator of YARN's Capacity Scheduler.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import NamedTuple

from ..values import DEFAULT_QUEUE, Queue

#: The executor environment variables that carry an application's queue and the id of its cluster-mode driver.
QUEUE_VARIABLE, DRIVER_VARIABLE = "SPARKD_QUEUE", "SPARKD_DRIVER_ID"
QUEUE_PROPERTY, DRIVER_PROPERTY = f"spark.executorEnv.{QUEUE_VARIABLE}", f"spark.executorEnv.{DRIVER_VARIABLE}"
ATTEMPT_VARIABLE = "SPARKD_ATTEMPT"


class Size(NamedTuple):
    """An amount of cores and memory."""

    cores: int = 0
    memory_mb: int = 0

    def add_size(self, other: Size) -> Size:
        """Return the sum of both sizes."""
        return Size(self.cores + other.cores, self.memory_mb + other.memory_mb)

    def subtract_size(self, other: Size) -> Size:
        """Return the difference, which can be negative."""
        return Size(self.cores - other.cores, self.memory_mb - other.memory_mb)

    def can_fit_size(self, other: Size) -> bool:
        """Return whether this size has at least the cores and the memory of `other`."""
        return self.cores >= other.cores and self.memory_mb >= other.memory_mb

    def __str__(self) -> str:
        """Return the size as it appears in explanations."""
        return f"{self.cores} core(s) and {self.memory_mb} MiB"


ZERO = Size()


def driver_id_and_queue_properties(driver_id: str, queue: str, attempt: int = 0) -> dict[str, str]:
    """Return the Spark properties that pass a driver's id, queue and attempt to the application that the driver starts."""
    values = {DRIVER_PROPERTY: driver_id, QUEUE_PROPERTY: queue, f"spark.executorEnv.{ATTEMPT_VARIABLE}": attempt}
    return {key: str(value) for key, value in values.items() if value}


def validate_queue_name(queues: Sequence[Queue], name: str) -> str:
    """Return the error message for an unknown queue name, or "" if the name is valid or empty."""
    names = sorted({DEFAULT_QUEUE, *(queue.name for queue in queues)}) if name else ()
    if not name or name in names:
        return ""
    return f"the queue {name[:80]!r} does not exist; set {QUEUE_PROPERTY} or --queue to one of: {', '.join(names)}"


def with_default_queue(queues: Sequence[Queue]) -> tuple[Queue, ...]:
    """Return the queues including `default`. If `default` is not configured, it is guaranteed the rest of the cluster."""
    if any(queue.name == DEFAULT_QUEUE for queue in queues):
        return tuple(queues)
    return (*queues, Queue(DEFAULT_QUEUE, max(0.0, 100 - sum(queue.guarantee for queue in queues))))


def capacity_for_percent(total: Size, percent: float) -> Size:
    """Return a percentage of the cluster, rounded down. A percentage above 0 is at least one core."""
    # The small addend compensates for binary fractions: 0.29 * 100 is slightly less than 29.
    cores, memory_mb = (int(amount * percent / 100 + 1e-6) for amount in total)
    return Size(max(cores, 1) if percent and total.cores else cores, memory_mb)


def dominant_resource_share(used: Size, total: Size) -> float:
    """Return the larger of the fractions of cores and of memory that `used` takes of `total`."""
    return max(used.cores / max(1, total.cores), used.memory_mb / max(1, total.memory_mb))


class Standing(NamedTuple):
    """A competitor's position in the division of free capacity.

    The competitor with the lowest level is served first. Its level rises by 1 when it gains the fraction `weight` of the cluster.
    """

    level: float
    weight: float = 1.0


class QueueUsage(NamedTuple):
    """A queue's limits and current usage, with the values that the scheduler derives from them. See `compute_queue_usage`."""

    queue: Queue
    guaranteed: Size
    maximum: Size
    used: Size  # the queue's drivers and executors, without `preempted`
    preempted: Size  # the queue's preempted executors that still run
    taken: Size  # `used` and the reservations that count toward the queue
    below_guarantee: Size  # the capacity that the queue can add without exceeding its guarantee
    below_maximum: Size  # the capacity that the queue can add without exceeding its maximum
    underserved: bool  # the queue is below its guarantee in both cores and memory
    standing: Standing
    rank: tuple[bool, float, float, str]  # the queue with the lowest rank gets the next free capacity

    @property
    def preemptible_capacity(self) -> Size:
        """The capacity that other queues may reclaim by preemption. It is negative below the guarantee."""
        return self.used.subtract_size(self.guaranteed) if self.queue.preemptible else ZERO


def compute_queue_usage(
    queue: Queue, total: Size, guaranteed: Size, maximum: Size, used: Size, preempted: Size, reserved: Size
) -> QueueUsage:
    """Evaluate a queue's usage in a cluster of size `total`.

    Below their guarantees, queues grow in proportion to those guarantees. Above them, all queues borrow equal amounts.
    """
    taken = used.add_size(reserved)
    allowed = maximum.subtract_size(taken).subtract_size(preempted)
    owed = Size(*map(min, guaranteed.subtract_size(taken), allowed))
    fraction, guarantee, underserved = dominant_resource_share(taken, total), queue.guarantee / 100, min(owed) > 0
    standing = Standing(fraction / guarantee, guarantee) if underserved else Standing(fraction - guarantee)
    rank = (not underserved, standing.level, -guarantee, queue.name)
    return QueueUsage(queue, guaranteed, maximum, used, preempted, taken, owed, allowed, underserved, standing, rank)


def fair_share_of_free_capacity(standings: Sequence[Standing], free: Size, total: Size) -> Size:
    """Return the part of `free` that belongs to the first competitor. `standings` must be sorted by level.

    The free capacity raises the lowest levels until they are equal (water-filling). The result assumes that every competitor uses its whole
    part. The scheduler divides any remainder again.
    """
    if len(standings) == 1:
        return free
    cores, memory_mb = (
        int(_water_filling_share(standings, amount / max(1, whole)) * max(1, whole) + 1e-6)
        for amount, whole in zip(free, total, strict=True)
    )
    return Size(cores, memory_mb)


def _water_filling_share(standings: Sequence[Standing], free: float) -> float:
    """Return the fraction of the cluster that the first competitor gains when the fraction `free` is divided."""
    level, weights = standings[0].level, 0.0
    for one in standings:
        needed = (one.level - level) * weights
        if needed > free:
            break
        free, level, weights = free - needed, one.level, weights + one.weight
    return (level + free / weights - standings[0].level) * standings[0].weight
