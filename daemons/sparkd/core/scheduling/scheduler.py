"""Spark's scheduling algorithms, and two indexes that keep a scheduling pass fast when there are many workers or queued requests.

Source: org.apache.spark.deploy.master.Master.{schedule, scheduleExecutorsOnWorkers, startExecutorsOnWorkers}. There are two differences.
Drivers are spread round-robin by worker id instead of over shuffled workers, so the core needs no randomness. Work that fits on no worker
is not examined again until a worker has enough free capacity.
"""

from __future__ import annotations

import heapq
from collections import Counter
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Generic, TypeVar

from ..entities import UNLIMITED, Worker
from ..resources import Amounts, Needs, Request, build_requirements_tuple, count_fitting_processes, has_enough_resources
from ..resources import Shape as Shape
from ..values import Policy

K = TypeVar("K")
#: The sort key of a queued entry.
Order = tuple[float, ...]

#: A placeholder Spark version that no worker has. It is used to postpone a driver or an executor request. The request stays in the queue
#: with this version, so it matches no worker. When the delay ends, the request is queued again with its real version.
NOWHERE = "-"
#: A worker's free cores and free memory in MiB. The value (-1, -1) marks a worker that must get no work, not even a request of size zero.
Free = tuple[int, int]
NOTHING_FREE: Free = (-1, -1)
NO_RESOURCES: Amounts = {}
#: CapacityIndex builds a separate search tree for each requested combination of Spark version and custom resources. It caches at most this
#: many of those trees, and evicts the oldest first.
TREES = 32


class _Tree:
    """A segment tree for finding a worker with enough free cores and memory.

    Each leaf (slot) stands for one worker. Each inner node holds the maximum of its children.
    """

    __slots__ = ("cores", "count", "memory", "size")

    def __init__(self, leaves: Sequence[Free]) -> None:
        self.count = len(leaves)
        self.size = 1
        while self.size < self.count:
            self.size *= 2
        padded = [*leaves, *[NOTHING_FREE] * (self.size - self.count)]
        self.cores = cores = [-1] * self.size + [leaf[0] for leaf in padded]
        self.memory = memory = [-1] * self.size + [leaf[1] for leaf in padded]
        for node in range(self.size - 1, 0, -1):
            left, right = 2 * node, 2 * node + 1
            cores[node] = cores[left] if cores[left] > cores[right] else cores[right]
            memory[node] = memory[left] if memory[left] > memory[right] else memory[right]

    def free_capacity_at_index(self, slot: int) -> Free:
        """Return the free cores and memory of the worker at index `slot`."""
        return (self.cores[self.size + slot], self.memory[self.size + slot])

    def set_free_capacity(self, slot: int, free: Free) -> None:
        """Set the free cores and memory of the worker at index `slot`."""
        node, cores, memory = self.size + slot, self.cores, self.memory
        cores[node], memory[node] = free
        node >>= 1
        while node:
            left, right = 2 * node, 2 * node + 1
            most_cores = cores[left] if cores[left] > cores[right] else cores[right]
            most_memory = memory[left] if memory[left] > memory[right] else memory[right]
            if cores[node] == most_cores and memory[node] == most_memory:
                return
            cores[node], memory[node] = most_cores, most_memory
            node >>= 1

    def first_fitting_worker_index(self, wanted_cores: int, wanted_memory: int, start: int) -> int:
        """Return the index of the first worker at or after index `start` that has enough free cores and memory, or -1."""
        if start >= self.count:
            return -1
        cores, memory, size = self.cores, self.memory, self.size
        node = size + start
        while True:
            if cores[node] >= wanted_cores and memory[node] >= wanted_memory:
                if node >= size:
                    return node - size
                node *= 2
                continue
            while node & 1:
                node >>= 1
            if node == 0:
                return -1
            node += 1

    def fitting_worker_indexes(self, wanted_cores: int, wanted_memory: int) -> list[int]:
        """Return the indexes of all workers that have enough free cores and memory."""
        cores, memory, size = self.cores, self.memory, self.size
        if cores[1] < wanted_cores or memory[1] < wanted_memory:
            return []
        return [node - size for node in range(size, size + self.count) if cores[node] >= wanted_cores and memory[node] >= wanted_memory]


class CapacityIndex:
    """Free cores and memory of all workers, ordered by worker id. Finds the first worker that fits in logarithmic time.

    The search uses a tree with one leaf per worker. If a request needs custom resources or a Spark version that some workers lack, a
    separate tree is built on first use. In that tree, the workers that do not meet the requirement have no free capacity.
    """

    def __init__(self, workers: Mapping[str, Collection[str]] | None = None) -> None:
        self._lines: dict[str, frozenset[str]] = {known: frozenset(lines) for known, lines in (workers or {}).items()}
        self._ids: list[str] = []
        self._slots: dict[str, int] = {}
        self._having = Counter(line for lines in self._lines.values() for line in lines)
        self._amounts: dict[str, Amounts] = {}  # free custom resources by worker id
        self._rebuild_capacity_index({})

    def _rebuild_capacity_index(self, free: Mapping[str, Free]) -> None:
        self._ids = sorted(self._lines)
        self._slots = {worker_id: slot for slot, worker_id in enumerate(self._ids)}
        self._all = _Tree([free.get(known, NOTHING_FREE) for known in self._ids])
        self._filtered: dict[tuple[str, Needs], _Tree] = {}

    def __len__(self) -> int:
        """Return the number of workers, including unusable workers."""
        return len(self._ids)

    @property
    def has_no_free_cores(self) -> bool:
        """Whether no worker has a free core."""
        return self._all.cores[1] < 1

    def worker_id_at_index(self, slot: int) -> str:
        """Return the id of the worker at index `slot`."""
        return self._ids[slot]

    def index_after_worker(self, worker_id: str) -> int:
        """Return the index that follows a worker's index, or 0 if the worker is unknown."""
        return self._slots.get(worker_id, -1) + 1

    def add_worker(self, worker_id: str, lines: Collection[str] = ()) -> None:
        """Add a worker without free capacity, or update its Spark versions. Adding a worker rebuilds the index."""
        known = self._lines.get(worker_id)
        if known is None:
            free = self._free_capacity_by_worker()
            self._lines[worker_id] = frozenset(lines)
            self._having.update(self._lines[worker_id])
            self._rebuild_capacity_index(free)
        elif known != frozenset(lines):
            self._lines[worker_id] = frozenset(lines)
            self._having.subtract(known)
            self._having.update(self._lines[worker_id])
            self._filtered.clear()

    def remove_worker(self, worker_id: str) -> None:
        """Remove a worker."""
        if worker_id in self._lines:
            free = self._free_capacity_by_worker()
            self._having.subtract(self._lines.pop(worker_id))
            self._amounts.pop(worker_id, None)
            self._rebuild_capacity_index(free)

    def _free_capacity_by_worker(self) -> dict[str, Free]:
        return {known: self._all.free_capacity_at_index(slot) for known, slot in self._slots.items()}

    def free_cores_and_memory(self, worker_id: str) -> Free:
        """Return a worker's free cores and memory."""
        return self._all.free_capacity_at_index(self._slots[worker_id])

    def free_custom_resources(self, worker_id: str) -> Amounts:
        """Return a worker's free amount of each custom resource."""
        return self._amounts.get(worker_id, NO_RESOURCES)

    def set_free_capacity(self, worker_id: str, cores: int, memory_mb: int, amounts: Amounts = NO_RESOURCES) -> None:
        """Set a worker's free cores, memory and custom resources. With cores = -1, no request fits on the worker."""
        slot, free = self._slots[worker_id], (cores, memory_mb)
        if self._all.free_capacity_at_index(slot) == free and self.free_custom_resources(worker_id) == amounts:
            return
        self._all.set_free_capacity(slot, free)
        if amounts:
            self._amounts[worker_id] = amounts
        else:
            self._amounts.pop(worker_id, None)
        for wanted, tree in self._filtered.items():
            tree.set_free_capacity(slot, free if self._has_version_and_resources(worker_id, *wanted) else NOTHING_FREE)

    def _has_version_and_resources(self, worker_id: str, line: str, needs: Needs) -> bool:
        return (not line or line in self._lines[worker_id]) and (
            not needs or has_enough_resources(self.free_custom_resources(worker_id), needs)
        )

    def _search_tree_for_requirements(self, shape: Shape) -> _Tree:
        line, needs = shape[2], shape[3] if len(shape) > 3 else ()
        if self._having[line] == len(self._ids):
            line = ""
        if not line and not needs:
            return self._all
        tree = self._filtered.get((line, needs))
        if tree is None:
            if len(self._filtered) >= TREES:
                del self._filtered[next(iter(self._filtered))]
            leaves = [
                self._all.free_capacity_at_index(slot) if self._has_version_and_resources(known, line, needs) else NOTHING_FREE
                for slot, known in enumerate(self._ids)
            ]
            tree = self._filtered[line, needs] = _Tree(leaves)
        return tree

    def first_fitting_worker_index(self, shape: Shape, start: int = 0) -> int:
        """Return the index of the first worker at or after index `start` that meets the requirements in `shape`, or -1."""
        return self._search_tree_for_requirements(shape).first_fitting_worker_index(shape[0], shape[1], start)

    def fitting_worker_indexes(self, shape: Shape) -> list[int]:
        """Return the indexes of all workers that meet the requirements in `shape`, in order of worker ids."""
        return self._search_tree_for_requirements(shape).fitting_worker_indexes(shape[0], shape[1])

    def next_round_robin_worker_index(self, shape: Shape, position: int) -> int:
        """Return the index of the first worker that meets the requirements, searching from `position` and wrapping around, or -1."""
        found = self.first_fitting_worker_index(shape, position)
        return found if found >= 0 or position == 0 else self.first_fitting_worker_index(shape)


class _ShapeHeap(Generic[K]):
    """The queued entries that have the same resource requirements (shape). Removed keys stay in the heap until they reach its top."""

    __slots__ = ("blocked", "heap", "shape", "size")

    def __init__(self, shape: Shape) -> None:
        self.shape = shape
        self.heap: list[tuple[Order, K]] = []
        self.blocked = False
        self.size = 0


class ShapeQueue(Generic[K]):
    """A FIFO queue of waiting work, grouped by resource requirements (shape).

    If one entry fits on no worker, the other entries with the same requirements do not fit either. The whole group is then blocked until a
    worker has capacity for it. A scheduling pass skips blocked groups, so its cost does not depend on the length of the queue.
    """

    def __init__(self) -> None:
        self._lines: dict[Shape, _ShapeHeap[K]] = {}
        self._members: dict[K, tuple[Order, Shape]] = {}
        self._ready: set[Shape] = set()
        self._deferred: dict[Shape, bool] = {}  # whether only a limit is in the way, so that free capacity does not help

    def __len__(self) -> int:
        """Return the number of queued keys."""
        return len(self._members)

    def __contains__(self, key: K) -> bool:
        """Return whether a key is queued."""
        return key in self._members

    def __iter__(self) -> Iterator[K]:
        """Iterate over all keys in queue order. This sorts the queue, so do not use it in a scheduling pass."""
        return iter([key for _, key in sorted((order, key) for key, (order, _) in self._members.items())])

    @property
    def has_unblocked_entries(self) -> bool:
        """Whether any queued entry may fit on a worker, that is, whether any group of entries is not blocked."""
        return bool(self._ready)

    def enqueue_entry(self, key: K, order: Order, shape: Shape) -> None:
        """Queue a key with its resource requirements (`shape`). If the key is already queued, update its order and requirements."""
        known = self._members.get(key)
        if known == (order, shape):
            return
        if known is not None:
            self.remove_entry(key)
        line = self._lines.get(shape)
        if line is None:
            line = self._lines[shape] = _ShapeHeap(shape)
        heapq.heappush(line.heap, (order, key))
        line.size += 1
        self._members[key] = (order, shape)
        if not line.blocked:
            self._ready.add(shape)

    def change_group_requirements(self, old: Shape, new: Shape) -> set[K]:
        """Change the requirements of a whole group of entries, and return their keys."""
        line = self._lines.pop(old)
        self._ready.discard(old)
        self._deferred.pop(old, None)
        moved = {key: order for order, key in line.heap if self._members.get(key) == (order, old)}
        target = self._lines.setdefault(new, _ShapeHeap(new))
        for key, order in moved.items():
            self._members[key] = (order, new)
            heapq.heappush(target.heap, (order, key))
        target.size += len(moved)
        if not target.blocked:
            self._ready.add(new)
        return set(moved)

    def find_entry_requirements(self, key: K) -> Shape | None:
        """Return the requirements of a key, or None if the key is not queued."""
        entry = self._members.get(key)
        return entry[1] if entry else None

    def remove_entry(self, key: K) -> None:
        """Remove a key, if it is queued."""
        known = self._members.pop(key, None)
        if known is None:
            return
        line = self._lines[known[1]]
        line.size -= 1
        if line.size == 0:
            del self._lines[known[1]]
            self._ready.discard(known[1])
            self._deferred.pop(known[1], None)
        else:
            # The removed key is still in the heap. Call `head` for its side effect, which pops removed keys from the top of the heap.
            # Without this call, removed keys would pile up and slow down a later call.
            self.first_entry_in_group(known[1])
            if len(line.heap) > 2 * line.size + 16:
                line.heap = list(self.entries_in_group(known[1]))

    def first_entry_in_group(self, shape: Shape) -> tuple[Order, K] | None:
        """Return the order and key of the first entry with these resource requirements, or None."""
        line = self._lines.get(shape)
        if line is None:
            return None
        heap = line.heap
        while heap and self._members.get(heap[0][1]) != (heap[0][0], shape):
            heapq.heappop(heap)
        return heap[0] if heap else None

    def count_unblocked_entries(self) -> int:
        """Return the number of entries that are not blocked."""
        return sum(self._lines[shape].size for shape in self._ready)

    def first_unblocked_entry(self, shape: Shape) -> tuple[Order, K] | None:
        """Return the first entry with these resource requirements, or None if there is none or the entries are blocked."""
        return self.first_entry_in_group(shape) if shape in self._ready else None

    def unblocked_group_heads(self) -> list[tuple[Order, Shape]]:
        """Return a heap with one item for each unblocked group of entries: (order of its first entry, its resource requirements)."""
        found = [(head[0], shape) for shape in self._ready if (head := self.first_entry_in_group(shape)) is not None]
        heapq.heapify(found)
        return found

    def entries_in_group(self, shape: Shape) -> Iterator[tuple[Order, K]]:
        """Yield the order and key of the entries with these requirements, in queue order. The cost depends only on how many are read."""
        heap = self._lines[shape].heap if shape in self._lines else []
        frontier, last = [(heap[0], 0)] if heap else [], None
        while frontier:
            entry, index = heapq.heappop(frontier)
            if entry != last and self._members.get(entry[1]) == (entry[0], shape):
                yield (last := entry)
            for child in range(2 * index + 1, min(2 * index + 3, len(heap))):
                heapq.heappush(frontier, (heap[child], child))

    def block_request_group(self, shape: Shape) -> None:
        """Skip all entries with these resource requirements, because no worker has capacity for them.

        `unblock_fitting_groups` unblocks them later.
        """
        line = self._lines.get(shape)
        if line is not None:
            line.blocked = True
        self._ready.discard(shape)

    def block_all_request_groups(self) -> None:
        """Block all entries."""
        for line in self._lines.values() if self._ready else ():
            line.blocked = True
        self._ready.clear()

    def defer_request_group(self, shape: Shape, limited: bool = True) -> None:
        """Block the entries with these requirements although they fit on a worker, until `unblock_deferred_groups` is called.

        limited: a limit applies to the entries. Otherwise they are drivers whose executor needs capacity.
        """
        self.block_request_group(shape)
        self._deferred[shape] = limited

    def unblock_deferred_groups(self, limited: bool = True) -> None:
        """Unblock the deferred entries. Those to which a limit applies are unblocked only if `limited` is true."""
        for shape in [shape for shape, by_limit in self._deferred.items() if limited or not by_limit]:
            del self._deferred[shape]
            self._lines[shape].blocked = False
            self._ready.add(shape)

    def distinct_queued_requests(self) -> list[Request]:
        """Return the requirements of all groups, except those of postponed entries."""
        return [shape for shape in self._lines if isinstance(shape, Request)]

    def postponed_entry_keys(self) -> list[K]:
        """Return the keys of the postponed entries (see NOWHERE)."""
        return [
            key
            for shape in self._lines
            if not isinstance(shape, Request) and shape[2] == NOWHERE
            for _, key in self.entries_in_group(shape)
        ]

    def count_entries_in_group(self, shape: Shape) -> int:
        """Return the number of entries with these requirements."""
        return self._lines[shape].size if shape in self._lines else 0

    def unblock_fitting_groups(self, cores: int, memory_mb: int, lines: Collection[str] = (), amounts: Amounts = NO_RESOURCES) -> None:
        """Unblock the queued entries that would fit on a worker with this free capacity and these Spark versions (`lines`)."""
        for shape, line in self._lines.items():
            if line.blocked and shape[0] <= cores and shape[1] <= memory_mb and (not shape[2] or shape[2] in lines):
                if shape in self._deferred or (len(shape) > 3 and not has_enough_resources(amounts, shape[3])):
                    continue
                line.blocked = False
                self._ready.add(shape)


def sort_workers_by_policy(policy: Policy, workers: Iterable[Worker]) -> list[Worker]:
    """Sort workers by spark.deploy.workerSelectionPolicy. Ties are broken by worker id, in the same direction."""
    match policy.worker_selection:
        case "CORES_FREE_ASC":
            return sorted(workers, key=lambda worker: (worker.cores_free, worker.id))
        case "CORES_FREE_DESC":
            return sorted(workers, key=lambda worker: (worker.cores_free, worker.id), reverse=True)
        case "MEMORY_FREE_ASC":
            return sorted(workers, key=lambda worker: (worker.memory_free, worker.id))
        case "MEMORY_FREE_DESC":
            return sorted(workers, key=lambda worker: (worker.memory_free, worker.id), reverse=True)
        case "WORKER_ID":
            return sorted(workers, key=lambda worker: worker.id)


@dataclass(frozen=True, slots=True)
class Demand:
    """The executors that one of an application's resource profiles still needs.

    If cores_per_executor is None, a scheduling pass starts at most one executor per worker. That executor gets all cores assigned there.
    executors_left: executors missing from the target. line: the Spark minor version, or "" for any. needs: custom resources per executor.
    """

    cores_left: int
    executors_left: int
    cores_per_executor: int | None
    memory_mb: int
    line: str = ""
    needs: Needs = ()

    @property
    def min_executor_requirements(self) -> Shape:
        """The requirements of the smallest possible executor."""
        return build_requirements_tuple(self.min_cores_per_executor, self.memory_mb, self.line, self.needs)

    @property
    def min_cores_per_executor(self) -> int:
        """The number of cores assigned at a time. Partial executors are never assigned (SPARK-8881)."""
        return 1 if self.cores_per_executor is None else self.cores_per_executor

    @property
    def needs_more_executors(self) -> bool:
        """Whether the core and executor limits allow at least one more executor."""
        return self.cores_left >= self.min_cores_per_executor and self.executors_left > 0

    def subtract_one_executor(self, cores: int) -> Demand:
        """Return the demand that remains after one executor with this many cores."""
        return Demand(self.cores_left - cores, self.executors_left - 1, self.cores_per_executor, self.memory_mb, self.line, self.needs)


def plan_cores_per_worker(demand: Demand, free: Sequence[Free], spread_out: bool, amounts: Sequence[Amounts] = ()) -> list[int]:
    """Return the number of cores to assign on each worker (Master.scheduleExecutorsOnWorkers).

    free: the free capacity of the workers that fit at least one executor, in the order of the selection policy.
    amounts: the free custom resources of these workers, if the demand needs any.
    """
    unit, single = demand.min_cores_per_executor, demand.cores_per_executor is None
    budget = min(demand.cores_left, sum(cores for cores, _ in free))
    # Compute how many times `unit` cores fit on each worker. Each executor needs a fixed amount of memory, so free memory also limits the
    # count. That limit does not apply if each worker gets only one executor with all assigned cores (`single`).
    max_units = [
        cores // unit if single or demand.memory_mb == 0 else min(cores // unit, memory // demand.memory_mb) for cores, memory in free
    ]
    if demand.needs and not single:  # Custom resources limit the number of executors, as memory does.
        max_units = [min(most, count_fitting_processes(has, demand.needs)) for most, has in zip(max_units, amounts, strict=True)]
    wanted = len(free) if single else sum(max_units)
    if sum(max_units) * unit <= budget and wanted <= demand.executors_left:
        # The application needs all free capacity, so every worker is filled completely.
        return [units * unit for units in max_units]
    assigned = [0] * len(free)
    executors = 0
    open_slots = list(range(len(free)))
    while open_slots:
        # Spark's algorithm works in rounds, and gives each worker `unit` cores per round. That is too slow for workers with thousands of
        # cores, so this loop combines several rounds. `each` is the number of rounds that one iteration covers.
        each = 1
        if not spread_out:
            each = budget
        elif not single or all(assigned[slot] for slot in open_slots):
            each = min(budget // (unit * len(open_slots)), *[max_units[slot] - assigned[slot] // unit for slot in open_slots])
            each = max(1, each if single else min(each, (demand.executors_left - executors) // len(open_slots)))
        still_open = []
        for slot in open_slots:
            units = min(each, budget // unit, max_units[slot] - assigned[slot] // unit)
            if not single:
                units = min(units, demand.executors_left - executors)
            elif assigned[slot] == 0 and executors >= demand.executors_left:
                units = 0
            if units <= 0:
                continue
            executors += units if not single else assigned[slot] == 0
            budget -= units * unit
            assigned[slot] += units * unit
            still_open.append(slot)
        open_slots = still_open if spread_out else []
    return assigned


def split_cores_into_executors(demand: Demand, cores: int) -> list[int]:
    """Split the cores assigned on one worker into executors, and return each executor's cores."""
    if cores <= 0:
        return []
    if demand.cores_per_executor is None:
        return [cores]
    return [demand.cores_per_executor] * (cores // demand.cores_per_executor)


def limit_or_unlimited(value: int | None) -> int:
    """Convert an optional limit to a number. None becomes Spark's Int.MaxValue."""
    return UNLIMITED if value is None else value
