"""Accounts for the cores and memory that each queue uses. All updates take constant time."""

from __future__ import annotations

from collections import Counter
from collections.abc import Hashable, Sequence
from typing import Literal

from ..entities import UNLIMITED, Application, Driver, Worker
from ..states import WorkerState
from ..values import DEFAULT_QUEUE, Queue
from .fit import Fit, IdleWorker, Job, evaluate_job_fit
from .queues import ZERO, QueueUsage, Size, capacity_for_percent, compute_queue_usage, with_default_queue

#: The limit of a queue whose maximum is 100%. Processes on decommissioned workers must not keep such a queue from using free capacity.
NO_MAXIMUM = Size(UNLIMITED, 2**62)
#: The maximum number of cached results of `QueueLedger.evaluate_job_fit`.
CACHED_FITS = 1024
#: "lacking" is the part of "spark drivers" that lacks executors. "essential" is all drivers plus one executor of each application.
Account = Literal["commands", "spark drivers", "executors", "preempted", "reserved", "lacking", "essential"]


class QueueLedger:
    """The size of the cluster, and the usage of each queue. A cluster without configured queues has only the queue `default`."""

    def __init__(self, queues: Sequence[Queue]) -> None:
        self.queues = {queue.name: queue for queue in with_default_queue(queues)}
        self.total = ZERO
        #: Set when a queue's usage falls or the cluster changes its size. The scheduler then re-examines requests that a limit blocked.
        self.relaxed = False
        #: The number of workers of each kind that count toward the cluster's size and have no health error.
        self.usable_workers: Counter[IdleWorker] = Counter()
        #: Set when the result of `evaluate_job_fit` may have changed. The scheduler then resizes computed executors.
        self.workers_changed = False
        self._workers: dict[str, IdleWorker] = {}
        self._usable: set[str] = set()
        self._fits: dict[Job, Fit] = {}
        self._charges: dict[tuple[Account, Hashable], Size] = {}
        self._sums: dict[tuple[Account, str], Size] = {}
        self._limits: dict[str, tuple[Size, Size]] = {}
        self._usages: dict[str, QueueUsage] = {}

    def effective_queue_name(self, entity: Driver | Application) -> str:
        """Return the queue of a driver or an application. It is `default` if the entity chose no queue or its queue was removed."""
        name = entity.description.queue
        return name if name in self.queues else DEFAULT_QUEUE

    def queue_usage_in_category(self, account: Account, name: str) -> Size:
        """Return the sum of a queue's charges in one account."""
        return self._sums.get((account, name), ZERO)

    def queue_usage(self, name: str) -> QueueUsage:
        """Return a queue's limits and usage."""
        if name not in self._usages:
            queue = self.queues[name]
            if name not in self._limits:
                maximum = capacity_for_percent(self.total, queue.maximum) if queue.maximum < 100 else NO_MAXIMUM
                self._limits[name] = capacity_for_percent(self.total, queue.guarantee), maximum
            used = (
                self.queue_usage_in_category("commands", name)
                .add_size(self.queue_usage_in_category("spark drivers", name))
                .add_size(self.queue_usage_in_category("executors", name))
            )
            held = used, self.queue_usage_in_category("preempted", name), self.queue_usage_in_category("reserved", name)
            self._usages[name] = compute_queue_usage(queue, self.total, *self._limits[name], *held)
        return self._usages[name]

    def all_queue_usages(self) -> list[QueueUsage]:
        """Return the limits and usage of all queues."""
        return [self.queue_usage(name) for name in self.queues]

    def worker_total_capacity(self, worker_id: str) -> IdleWorker | None:
        """Return a worker's total capacity, or None if the worker does not count toward the cluster's size."""
        return self._workers.get(worker_id)

    def evaluate_job_fit(self, job: Job) -> Fit:
        """Return whether a job can run alone on the current workers, and with which executor."""
        result = self._fits.get(job)
        if result is None:
            if len(self._fits) >= CACHED_FITS:
                self._fits.clear()
            result = self._fits[job] = evaluate_job_fit(job, self.usable_workers, self.queue_usage(job.queue).maximum)
        return result

    def set_queue_usage_entry(self, account: Account, key: Hashable, name: str, size: Size) -> None:
        """Set the amount that `key` adds to an account of the queue `name`."""
        before = self._charges.pop((account, key), ZERO)
        if size != ZERO:
            self._charges[account, key] = size
        if size != before:
            self._sums[account, name] = self.queue_usage_in_category(account, name).add_size(size).subtract_size(before)
            self._usages.pop(name, None)
            self.relaxed |= not size.can_fit_size(before)

    def update_cluster_capacity(self, worker: Worker) -> bool:
        """Update the cluster's size, and return whether it changed. A disconnected worker counts, so that a failover changes no limit."""
        counts = worker.state in (WorkerState.ALIVE, WorkerState.UNKNOWN) and not worker.info.decommissioned
        idle = IdleWorker.from_worker_info(worker.info) if counts else None
        usable = counts and not worker.info.ailment
        previous = self._workers.get(worker.id)
        if idle != previous or usable != (worker.id in self._usable):
            self._set_worker_capacity(worker.id, idle, usable)
        size = idle.size if idle else ZERO
        before = previous.size if previous else ZERO
        if size != before:
            self.total = self.total.add_size(size).subtract_size(before)
            self._limits.clear()
            self._usages.clear()
            self.relaxed = True
        return size != before

    def _set_worker_capacity(self, worker_id: str, idle: IdleWorker | None, usable: bool) -> None:
        previous = self._workers.pop(worker_id, None)
        if previous is not None and worker_id in self._usable:
            self._usable.remove(worker_id)
            self.usable_workers[previous] -= 1
            if not self.usable_workers[previous]:
                del self.usable_workers[previous]
        if idle is not None:
            self._workers[worker_id] = idle
            if usable:
                self._usable.add(worker_id)
                self.usable_workers[idle] += 1
        self._fits.clear()
        self.workers_changed = True

    def charge_driver_to_queue(self, driver: Driver, assigned: bool = True) -> None:
        """Charge a driver to its queue if it is assigned to a worker that counts toward the cluster's size."""
        name = self.effective_queue_name(driver)
        size = Size(*driver.cores_and_memory_mb) if assigned and driver.worker_id in self._workers else ZERO
        self.set_queue_usage_entry("commands" if driver.description.kind == "command" else "spark drivers", driver.id, name, size)
        self.set_queue_usage_entry("lacking", driver.id, name, size if driver.lacks_executors else ZERO)
        self.set_queue_usage_entry("essential", driver, name, size)

    def charge_executors_to_queue(self, application: Application) -> None:
        """Charge an application's current executors to its queue."""
        name, granted = self.effective_queue_name(application), Size(application.cores_granted, application.memory_granted)
        self.set_queue_usage_entry("executors", application.id, name, granted)
        self.set_queue_usage_entry(
            "essential", application, name, Size(*(amount // max(1, len(application.executors)) for amount in granted))
        )
        self.set_queue_usage_entry("preempted", application.id, name, Size(application.cores_preempted, application.memory_preempted))
