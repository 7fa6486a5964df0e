"""Generates driver and application ids from sequence numbers that are never reused.

Source: org.apache.spark.deploy.master.Master.newDriverId, newApplicationId, createApplication (useAppNameAsAppId). The date is in UTC,
because the masters of a cluster may be in different time zones.
"""

from __future__ import annotations

import functools
import hashlib
import re
from collections.abc import Callable
from datetime import UTC, datetime

from .values import Policy

_UNSAFE = re.compile(r"[^a-z0-9._-]+")
#: Application ids that have left the history are remembered in store records named `forgotten-N`. This is the range of N for those records.
#: Lower values of N are used for the records that remember request ids.
NAME_SLOTS = range(1000, 1256)


def format_id_timestamp(wall_ms: int) -> str:
    """Format a Unix time in ms as yyyyMMddHHmmss."""
    return _format_timestamp_cached(wall_ms // 1000)


@functools.lru_cache(1)  # Many ids are generated in the same second.
def _format_timestamp_cached(wall_s: int) -> str:
    return datetime.fromtimestamp(wall_s, UTC).strftime("%Y%m%d%H%M%S")


def generate_driver_id(policy: Policy, wall_ms: int, number: int, taken: Callable[[str], bool]) -> str:
    """Return the id for driver `number`. If the pattern produces an id that is in use, add a suffix."""
    return _make_id_unique(policy.driver_id_pattern % (format_id_timestamp(wall_ms), number), number, taken)


def generate_application_id(policy: Policy, wall_ms: int, number: int, name: str, taken: Callable[[str], bool]) -> str:
    """Return the id for application `number`, based on the id pattern or, if the policy requires it, on the application's name."""
    if policy.app_name_as_id and (plain := sanitize_name_for_id(name)):
        return _make_id_unique(plain, number, taken)
    shown = number % policy.app_number_modulo if policy.app_number_modulo else number
    return _make_id_unique(policy.app_id_pattern % (format_id_timestamp(wall_ms), shown), number, taken)


def sanitize_name_for_id(name: str) -> str:
    """Return an application's name in the form that serves as its id. The result may be empty."""
    # Spark removes only white space. Here an id is also a directory and a record's key, so all special characters are replaced.
    return _UNSAFE.sub("-", re.sub(r"\s+", "", name.lower())).strip(".-")[:100]


def evicted_app_id_record_and_hash(app_id: str) -> tuple[int, str]:
    """Return the number of the `forgotten-N` store record that remembers this application id, and the short hash stored there."""
    digest = hashlib.sha256(app_id.encode(errors="replace")).digest()
    return NAME_SLOTS[digest[0]], digest[1:6].hex()


def _make_id_unique(candidate: str, number: int, taken: Callable[[str], bool]) -> str:
    if not taken(candidate):
        return candidate
    candidate = f"{candidate}-{number}"
    while taken(candidate):
        candidate += "x"
    return candidate
