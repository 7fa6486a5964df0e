"""Names the jobs that hold the capacity for which another job waits. A driver and its applications count as one job."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass, field

from ..entities import Application, Driver, Worker
from ..resources import Needs
from ..scheduling.queues import ZERO, Size
from ..state import ClusterState
from ..submitter import NAME_LENGTH, user_of_driver

#: Maximum number of jobs that are listed by name.
NAMED_JOBS = 3


@dataclass(slots=True)
class Holder:
    """A job and the capacity of its processes. `resources` has only the custom resources that the waiting job needs."""

    job: Driver | Application
    size: Size = ZERO
    resources: Counter[str] = field(default_factory=Counter)
    lacks_core_limit: bool = False


def find_owning_job(cluster: ClusterState, entity: Driver | Application) -> Driver | Application:
    """Return an application's active driver if both have the same owner, and otherwise the entity itself."""
    driver = cluster.drivers.get(entity.description.driver_id) if isinstance(entity, Application) else None
    return driver if driver is not None and driver.description.owner == entity.description.owner else entity


def find_capacity_holders(cluster: ClusterState, workers: Iterable[Worker], needs: Needs, queue: str = "") -> list[Holder]:
    """Return the jobs on these workers, optionally of one queue. The job with most of `needs`, and then with most cores, is first."""
    holders: dict[str, Holder] = {}
    for worker in workers:
        for ref, size in worker.occupied.items():
            entity = cluster.find_driver(ref.owner) or cluster.find_application(ref.owner)
            if entity is None or (queue and cluster.ledger.effective_queue_name(entity) != queue):
                continue
            job = find_owning_job(cluster, entity)
            if job.id not in holders:
                holders[job.id] = Holder(job)
            holder = holders[job.id]
            holder.size = holder.size.add_size(Size(*size))
            for name, _ in needs:
                holder.resources[name] += len(worker.held.get(ref, {}).get(name, ()))
            if isinstance(entity, Application) and entity.description.max_cores is None and cluster.policy.default_cores is None:
                holder.lacks_core_limit = True
    return sorted(holders.values(), key=lambda holder: (list(holder.resources.values()), holder.size), reverse=True)


def describe_capacity_holders(holders: Sequence[Holder], shows: Callable[[str], bool] = lambda _: True) -> str:
    """List the first jobs whose ids `shows` accepts, followed by the total of all other jobs."""
    clauses: list[str] = []
    rest = ZERO
    for holder in holders:
        if len(clauses) < NAMED_JOBS and shows(holder.job.id):
            resources = "".join(f" and {amount} {name}" for name, amount in holder.resources.items() if amount)
            clauses.append(f"{_format_job_label(holder, is_largest=not clauses)} has {holder.size}{resources}")
        else:
            rest = rest.add_size(holder.size)
    if rest != ZERO:
        clauses.append(f"other jobs have {rest}")
    return "; ".join(clauses)


def _format_job_label(holder: Holder, is_largest: bool) -> str:
    job = holder.job
    if isinstance(job, Driver):
        name = job.description.name or job.display_title
        user = user_of_driver(job.description)
    else:
        name = job.description.name
        user = job.description.owner or job.description.user
    details = [name[:NAME_LENGTH]] if name else []
    if user:
        details.append(f"user {user[:NAME_LENGTH]}")
    if is_largest and holder.lacks_core_limit:
        details.append("no core limit in spark.cores.max")
    return f"{job.id} ({', '.join(details)})" if details else job.id
