"""Decides whether `--replace` may stop the holder of an exclusive name. A running job is stopped only if its replacement can start."""

from __future__ import annotations

from . import attempts
from .entities import Driver
from .resources import Request, in_words, request_of
from .scheduling.deadlock import executor_of
from .state import ClusterState
from .states import WorkerState


def size_problem(cluster: ClusterState, driver: Driver) -> str:
    """Return why a driver or its first executor would fit no live worker even in an idle cluster, or "".

    UNKNOWN workers count, because they usually reconnect, as after a failover.
    """
    live = [worker for worker in cluster.workers.values() if worker.state in (WorkerState.ALIVE, WorkerState.UNKNOWN)]
    if not live:
        return "No worker accepts new work, so the running driver was not replaced. Start a worker, or undo its drain."
    parts = (
        ("driver", request_of(driver.needs, ""), "--cores or --memory"),
        ("executor", executor_of(driver), "--executor-cores or --executor-memory"),
    )
    for kind, request, options in parts:
        if request is None or any(worker.is_large_enough(request) for worker in live):
            continue
        outcome = f"for the new {kind}, so the running driver was not replaced."
        if any(worker.is_large_enough(request._replace(line="")) for worker in live):
            return f"No worker has the Spark version or the release of sparkd {outcome} Upgrade the workers first."
        return f"No worker has {_words(request)} {outcome} Lower {options}{', or the resource amounts' if request.needs else ''}."
    return ""


def _words(request: Request) -> str:
    size = f"{request.cores} cores and {request.memory_mb} MiB"
    return f"{size} with {in_words(request.needs)}" if request.needs else size


def may_overlap(holder: Driver, successor: Driver) -> bool:
    """Return whether a successor may start beside the holder's lost attempts. `--supervise` alone already accepts such an overlap."""
    both = (holder.description, successor.description)
    return not holder.doubt and all(one.supervise and one.disconnect_timeout_s is None for one in both)


def must_continue(cluster: ClusterState, holder: Driver, successor: Driver) -> bool:
    """Return whether a stream keeps running, because its successor must wait for one of its attempts on an unreachable worker."""
    if not holder.description.supervise or holder.description.disconnect_timeout_s is not None or holder.doubt:
        return False
    unreachable = {number for number, worker_id in holder.open_attempts.items() if not cluster.is_connected(worker_id)}
    if may_overlap(holder, successor):
        unreachable -= {holder.attempt, *attempts.lost(cluster, holder)}
    return bool(unreachable)
