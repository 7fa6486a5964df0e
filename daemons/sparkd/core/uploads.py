"""Rules for the files that a submission uploads, shared by the client, the masters and the workers."""

from __future__ import annotations

import re
from collections.abc import Iterable, Sequence
from pathlib import PurePosixPath

from .values import Upload, WorkerInfo

DIGEST = re.compile(r"[0-9a-f]{64}")
MAX_UPLOADS = 1000
RESUBMISSION = "Submitting the project again supplies the files and will run both drivers, so kill the earlier driver first"
WAITING = f"The driver is waiting for uploaded files that no running master has, and fails after 10 minutes. {RESUBMISSION}"


def format_byte_size(size: int) -> str:
    """Return a size in bytes as human-readable text."""
    return next((f"{size / (1 << bits):.1f} {unit}" for bits, unit in ((30, "GiB"), (20, "MiB"), (10, "KiB")) if size >> bits), f"{size} B")


def is_safe_relative_path(name: str) -> bool:
    """Return whether a path is relative and cannot leave its directory."""
    return not name.startswith("/") and ".." not in name.split("/") and "\0" not in name


def validate_uploads(uploads: Sequence[Upload]) -> str:
    """Return why the uploads of a submission are invalid, or ""."""
    if len(uploads) > MAX_UPLOADS:
        return f"a submission can have at most {MAX_UPLOADS} uploads; put the files in a directory and upload that"
    seen: set[object] = set()
    for upload in uploads:
        if not DIGEST.fullmatch(upload.sha256) or upload.size < 0:
            return "each upload needs a SHA-256 hash in lowercase hexadecimal, and a size"
        path = PurePosixPath(upload.name)
        if upload.kind == "file" and not (path.name and is_safe_relative_path(upload.name)):
            return f"the name {upload.name[:200]!r} is not a path inside the driver's working directory"
        if (key := path if upload.kind == "file" else upload.kind) in seen:
            return f"{key} is uploaded twice; each file needs its own name in the driver's working directory"
        seen.add(key)
    return ""


def validate_total_size(sizes: Iterable[tuple[int, str]], limit: int) -> str:
    """Return an error that names the largest files if these (size, name) pairs exceed the limit of one job, or else ""."""
    files = sorted(sizes, reverse=True)
    total = sum(size for size, _ in files)
    if total <= limit:
        return ""
    largest = ", ".join(f"{name} ({format_byte_size(size)})" for size, name in files[:5])
    return (
        f"The files to upload have {format_byte_size(total)}, but the limit is {format_byte_size(limit)}. The largest are {largest}. "
        "List unneeded files in .sparkdignore, read data from shared storage, or raise spark.sparkd.uploads.maxJobSize on the masters."
    )


def needs_copy_on_standby(shared_directory: bool, running_masters: int, workers: Iterable[WorkerInfo]) -> bool:
    """Return whether a standby must have a submission's files before the acknowledgement.

    The election lists only running masters. Only the workers' configuration shows whether the cluster has a standby that is down.
    """
    return not shared_directory and (running_masters > 1 or max((worker.masters or 2 for worker in workers), default=2) > 1)
