"""Decides whether the queue and the store have capacity for a new driver or application.

Only new drivers and new applications are rejected here, and schedules/limits.py limits the schedules. State changes, kills and workers are
always stored, so the store can exceed its limit by the growth of existing records, and a store that is above the limit keeps working.
"""

from __future__ import annotations

import heapq
import shlex
from collections.abc import Iterator
from dataclasses import replace

from .codec import encode
from .effects import Write
from .entities import Application, Driver
from .schedule_records import Schedule
from .state import ClusterState
from .submitter import user_of_driver
from .usage import HEADER_BYTES, Category
from .values import Now

MAX_QUEUED_DRIVERS_KEY = "spark.sparkd.maxQueuedDrivers"
MAX_QUEUED_PER_USER_KEY = "spark.sparkd.maxQueuedDriversPerUser"
MAX_STORE_BYTES_KEY = "spark.sparkd.store.maxBytes"
#: This share of the store is reserved for applications, because a running driver fails if it cannot register its application.
APPLICATIONS_SHARE = 1 / 8
#: Maximum size of a record in bytes. While the store has at least this much free space, the size check for a new record is skipped.
LARGEST_RECORD = 512 * 1024
#: At most this many records of completed drivers and applications are evicted to make space for one new record. That is enough space for
#: the largest possible record.
MAX_EVICTIONS = 1_500
#: A driver counts as recently finished for this many milliseconds. During that time, a client may still be polling for its result.
RECENT_MS = 60_000
#: A full store does not evict a recently finished driver (see RECENT_MS). Instead, it removes the command line from the driver's record if
#: the record is larger than this many bytes.
RESULT_BYTES = 4 * 1024


def make_space_or_reject_driver(cluster: ClusterState, driver: Driver, now: Now) -> str:
    """Make space for a new driver by evicting completed entries if necessary. Return the reason for rejecting it, or "" if it fits."""
    policy, user = cluster.policy, user_of_driver(driver.description)
    if 0 < policy.max_queued_per_user <= (queued := len(cluster.turns.queued.get(user, ()))):
        return (
            f"The user {user} has {queued} queued drivers, and {MAX_QUEUED_PER_USER_KEY} is {policy.max_queued_per_user}. Submit again "
            f"after some have started, or kill them with `sparkd kill --user {shlex.quote(user)} --state SUBMITTED`."
        )
    if len(cluster.driver_queue) >= policy.max_queued_drivers:
        return (
            f"The queue is full: {len(cluster.driver_queue)} drivers are queued, and {MAX_QUEUED_DRIVERS_KEY} is "
            f"{policy.max_queued_drivers}. Submit again after queued drivers have started, kill some of them, or raise the limit."
        )
    limit = policy.max_store_bytes - _free_bytes_reserved_for_apps(cluster)
    if cluster.usage.total + LARGEST_RECORD <= limit:
        return ""
    size = record_size_bytes(driver)
    return "" if _evict_history(cluster, limit - size, now) else _store_full_message(cluster, "driver", size)


def make_space_or_reject_application(cluster: ClusterState, application: Application, now: Now) -> str:
    """Make space for a new application by evicting completed entries if necessary. Return the reason for rejecting it, or ""."""
    limit = cluster.policy.max_store_bytes
    if cluster.usage.total + LARGEST_RECORD <= limit:
        return ""
    size = record_size_bytes(application)
    return (
        ""
        if size <= _free_bytes_reserved_for_apps(cluster) or _evict_history(cluster, limit - size, now)
        else _store_full_message(cluster, "application", size)
    )


def _free_bytes_reserved_for_apps(cluster: ClusterState) -> int:
    return max(0, int(cluster.policy.max_store_bytes * APPLICATIONS_SHARE) - cluster.usage.by_category[Category.APPLICATIONS])


def record_size_bytes(entity: Driver | Application | Schedule) -> int:
    """Return the bytes that an entity takes in the store."""
    return len(Write("", "", encode(entity)).body()) + HEADER_BYTES


def _store_full_message(cluster: ClusterState, what: str, size: int) -> str:
    reserve = f", of which {APPLICATIONS_SHARE:.1%} are reserved for applications" if what == "driver" else ""
    schedule_bytes = sum(cluster.usage.record_size_bytes("meta", schedule.record_id) for schedule in cluster.schedules.values())
    schedules = f" Schedules take {schedule_bytes} bytes, which only `sparkd schedule delete` frees." if schedule_bytes else ""
    return (
        f"The state store is full: its records take {cluster.usage.total} bytes, this {what} needs {size}, and {MAX_STORE_BYTES_KEY} is "
        f"{cluster.policy.max_store_bytes} bytes{reserve}. Submit again after other work has finished, kill queued drivers, or raise the "
        f"limit together with ZooKeeper's heap.{schedules}"
    )


def _evict_history(cluster: ClusterState, target: int, now: Now) -> bool:
    """Delete completed drivers and applications until the store holds at most `target` bytes.

    If deleting all of them would not be enough, delete nothing and return False. A driver that finished within RECENT_MS is deleted only
    if the store has reached its configured size limit. The store can therefore stay above `target`.
    """
    excess = cluster.usage.total - target
    if excess > cluster.usage.by_category[Category.HISTORY]:
        return False
    tolerated = cluster.policy.max_store_bytes - cluster.usage.total
    evicted: dict[str, list[str]] = {"driver": [], "application": []}
    for count, (_, kind, entity_id) in enumerate(_history_in_eviction_order(cluster)):
        # Stop at MAX_EVICTIONS so that one submission cannot block the leader for long. If the size limit was lowered a lot, the store
        # shrinks gradually over several submissions.
        if excess <= 0 or count == MAX_EVICTIONS:
            break
        freed = cluster.usage.record_size_bytes(kind, entity_id)
        driver = cluster.completed_drivers[entity_id] if kind == "driver" else None
        if driver is not None and now.wall_ms - driver.ended_ms < RECENT_MS and tolerated > 0:
            freed = freed - _drop_command_line(cluster, driver) if freed > RESULT_BYTES else 0
        else:
            evicted[kind].append(entity_id)
        excess -= freed
        tolerated += freed
    cluster.evict_completed_drivers(evicted["driver"])
    cluster.evict_completed_applications(evicted["application"])
    return True


def _drop_command_line(cluster: ClusterState, driver: Driver) -> int:
    """Shrink a completed driver's record, and return its new size."""
    old = driver.description
    driver.description = replace(old, argv=old.argv[:1], arguments=(), java_options=(), class_path=(), library_path=(), outputs=())
    cluster.mark_record_changed("driver", driver.id)
    return record_size_bytes(driver)


def _history_in_eviction_order(cluster: ClusterState) -> Iterator[tuple[int, str, str]]:
    drivers = ((driver.end_order, "driver", driver.id) for driver in cluster.evictable.drivers_in_eviction_order())
    applications = ((app.end_order, "application", app.id) for app in cluster.completed_applications.values())
    return heapq.merge(drivers, applications)
