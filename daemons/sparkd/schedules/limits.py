"""Limits the number and size of schedules and their files."""

from __future__ import annotations

import json
from collections.abc import Iterable, Mapping

from ..core.limits import MAX_STORE_BYTES_KEY, record_size_bytes
from ..core.schedule_records import Schedule
from ..core.uploads import format_byte_size
from ..settings import UploadSettings

MAX_SCHEDULES = 200
MAX_SUBMISSION_BYTES = 64 * 1024
#: The leader lists the files of all schedules in one request to each standby.
MAX_FILES = 2000
#: The files of schedules never expire, so they may fill only this fraction of the store and of each user's share.
PINNED_SHARE = 0.5
#: The leader never evicts a schedule's record, so schedules may fill only this fraction of the state store. Their runs need the rest.
STATE_SHARE = 0.5
#: Bytes by which a record may grow after the deployment: the longest history, and the most undelivered notifications.
GROWTH_RESERVE_BYTES = 32 * 1024


def referenced_file_sizes(schedules: Iterable[Schedule]) -> dict[str, int]:
    """Return the size of each file that these schedules use, by hash."""
    files: dict[str, int] = {}
    for schedule in schedules:
        files |= schedule.upload_sizes_by_hash
    return files


def schedule_limit_error(
    schedule: Schedule, existing: Mapping[str, Schedule], store: UploadSettings, user_share_bytes: int, state_bytes: int
) -> str:
    """Return which limit a new or updated schedule would exceed, or "". `state_bytes` is the limit of the state store."""
    if why := _submission_size_error(schedule):
        return why
    schedules = {**existing, schedule.name: schedule}.values()
    if len(schedules) > MAX_SCHEDULES:
        return f"The cluster already has {MAX_SCHEDULES} schedules, which is the limit. Delete a schedule with `sparkd schedule delete`."
    if why := state_store_limit_error(schedule, existing, state_bytes):
        return why
    files = referenced_file_sizes(schedules)
    if len(files) > MAX_FILES:
        return f"All schedules together may have {MAX_FILES} uploads. Put the files in a directory, and pass it as --working-dir."
    if why := _total_file_size_error("all schedules", files, store.max_store_bytes):
        return why
    if not schedule.owner:
        return ""
    owned_files = referenced_file_sizes(other for other in schedules if other.owner == schedule.owner)
    return _total_file_size_error(f"{schedule.owner}'s schedules", owned_files, user_share_bytes)


def _submission_size_error(schedule: Schedule) -> str:
    size = len(json.dumps(schedule.submission))
    if size <= MAX_SUBMISSION_BYTES:
        return ""
    excess = f"The submission has {size} bytes, but a schedule may have {MAX_SUBMISSION_BYTES}."
    list_bytes = len(json.dumps(schedule.submission.get("uploads", [])))
    if list_bytes > size - list_bytes:
        advice = "Put the files in a directory, and pass it as --working-dir."
        return f"{excess} The list of its {len(schedule.uploads)} uploads takes {list_bytes} bytes. {advice}"
    return f"{excess} Put large arguments in a file."


def reserved_state_store_bytes(schedule: Schedule) -> int:
    """Return a schedule's space in the state store: its record without the history, and the reserve for growth.

    The result does not grow when the schedule runs, so runs never cause the rejection of a deployment.
    """
    deployed = Schedule(
        schedule.name, schedule.cron, schedule.time_zone, schedule.submission, uploads=schedule.uploads, backfills=schedule.backfills
    )
    return record_size_bytes(deployed) + GROWTH_RESERVE_BYTES


def state_store_limit_error(schedule: Schedule, existing: Mapping[str, Schedule], state_bytes: int) -> str:
    """Return why a changed schedule would take too much of the state store, or ""."""
    size, previous = reserved_state_store_bytes(schedule), existing.get(schedule.name)
    if previous is not None and size <= reserved_state_store_bytes(previous):
        return ""  # A user must be able to update and shrink a schedule after the limit was lowered.
    others = sum(reserved_state_store_bytes(other) for other in existing.values() if other.name != schedule.name)
    limit = int(state_bytes * STATE_SHARE)
    if size + others <= limit:
        return ""
    return (
        f"This schedule needs {size} bytes of the state store, the other schedules need {others}, and all schedules may have {limit}. "
        f"Delete a schedule with `sparkd schedule delete`, or raise {MAX_STORE_BYTES_KEY} together with ZooKeeper's heap."
    )


def _total_file_size_error(subject: str, files: Mapping[str, int], capacity: int) -> str:
    size, limit = sum(files.values()), int(capacity * PINNED_SHARE)
    if size <= limit:
        return ""
    return (
        f"The files of {subject} would have {format_byte_size(size)}, but the limit is {format_byte_size(limit)}. "
        "Delete a schedule, or raise spark.sparkd.uploads.maxStoreSize on the masters."
    )
