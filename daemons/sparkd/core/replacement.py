"""Decides whether `--replace` may stop the holder of an exclusive name. A running job is stopped only if its replacement can start."""

from __future__ import annotations

from . import attempts
from .entities import Driver
from .state import ClusterState


def may_overlap_lost_attempts(holder: Driver, successor: Driver) -> bool:
    """Return whether a successor may start beside the holder's lost attempts. `--supervise` alone already accepts such an overlap."""
    both = (holder.description, successor.description)
    return not holder.doubt and all(one.supervise and one.disconnect_timeout_s is None for one in both)


def must_keep_old_driver_running(cluster: ClusterState, holder: Driver, successor: Driver) -> bool:
    """Return whether a stream keeps running, because its successor must wait for one of its attempts on an unreachable worker."""
    if not holder.description.supervise or holder.description.disconnect_timeout_s is not None or holder.doubt:
        return False
    unreachable = {number for number, worker_id in holder.possibly_running_attempts.items() if not cluster.is_worker_connected(worker_id)}
    if may_overlap_lost_attempts(holder, successor):
        unreachable -= {holder.attempt, *attempts.lost_attempt_numbers(cluster, holder)}
    return bool(unreachable)
