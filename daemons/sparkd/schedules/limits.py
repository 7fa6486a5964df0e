"""Limits the number and size of schedules and their files."""

from __future__ import annotations

import json
from collections.abc import Iterable, Mapping

from ..core.schedules import Schedule
from ..core.uploads import size_text
from ..settings import UploadSettings

MAX_SCHEDULES = 200
MAX_SUBMISSION_BYTES = 64 * 1024
#: The leader lists the files of all schedules in one request to each standby.
MAX_FILES = 2000
#: The files of schedules never expire, so they may fill only this fraction of the store and of each user's share.
PINNED_SHARE = 0.5


def pinned_files(schedules: Iterable[Schedule]) -> dict[str, int]:
    """Return the size of each file that these schedules use, by hash."""
    files: dict[str, int] = {}
    for schedule in schedules:
        files |= schedule.files
    return files


def problem(schedule: Schedule, existing: Mapping[str, Schedule], store: UploadSettings, user_share_bytes: int) -> str:
    """Return which limit a new or updated schedule would exceed, or ""."""
    size = len(json.dumps(schedule.submission))
    if size > MAX_SUBMISSION_BYTES:
        return f"The submission has {size} bytes, but a schedule may have {MAX_SUBMISSION_BYTES}. Put large arguments in a file."
    schedules = {**existing, schedule.name: schedule}.values()
    if len(schedules) > MAX_SCHEDULES:
        return f"The cluster already has {MAX_SCHEDULES} schedules, which is the limit. Delete a schedule with `sparkd schedule delete`."
    files = pinned_files(schedules)
    if len(files) > MAX_FILES:
        return f"All schedules together may have {MAX_FILES} uploads. Put the files in a directory, and pass it as --working-dir."
    if why := _size_problem("all schedules", files, store.max_store_bytes):
        return why
    if not schedule.owner:
        return ""
    owned_files = pinned_files(other for other in schedules if other.owner == schedule.owner)
    return _size_problem(f"{schedule.owner}'s schedules", owned_files, user_share_bytes)


def _size_problem(subject: str, files: Mapping[str, int], capacity: int) -> str:
    size, limit = sum(files.values()), int(capacity * PINNED_SHARE)
    if size <= limit:
        return ""
    return (
        f"The files of {subject} would have {size_text(size)}, but the limit is {size_text(limit)}. "
        "Delete a schedule, or raise spark.sparkd.uploads.maxStoreSize on the masters."
    )
