"""Adapts the computed executors of waiting work after the usable workers, and with them the queues' maximums, have changed.

Running executors keep their size. The smaller size is not stored, because each leader derives it from the full size.
"""

from __future__ import annotations

from .. import applications
from ..state import ClusterState
from .reservations import CLAIMED


def resize_waiting_executors(cluster: ClusterState) -> None:
    """Resize the next executors of all applications, and the first executors of all queued drivers."""
    cluster.ledger.workers_changed = False
    for application in cluster.applications.values():
        if applications.resize_next_executors(cluster, application):
            applications.sync_executor_demands(cluster, application)
    # Tens of thousands of drivers can be queued, so examine only one driver of each group of equal requests.
    for request in cluster.driver_queue.distinct_queued_requests():
        head = cluster.driver_queue.first_entry_in_group(request)
        if request.computed is None or head is None:
            continue
        resized = cluster.driver_resource_request(cluster.drivers[head[1]])
        if resized != request:
            moved = cluster.driver_queue.change_group_requirements(request, resized)
            cluster.release_reservations(*(one for one in cluster.reservations if one.owner in moved and one.purpose not in CLAIMED))
