"""Maps the request ids of submissions to their drivers, so that a retry does not create a second driver."""

from __future__ import annotations

import hashlib
import json

from .entities import Driver
from .ownership import SCOPE, prefix_key_with_owner
from .schedule_records import REQUEST_PREFIX as SCHEDULE_PREFIX
from .values import DriverDescription

#: The prefix of request ids that the master generates for Spark's RPC clients, which send no request id themselves. The full form is
#: rpc-DIGEST-MILLISECONDS: a hash of the submission, followed by the time.
RPC_PREFIX = "rpc-"
OTHER_FILES = "other uploaded files"


class RequestIndex:
    """Request ids of active, completed and recently evicted drivers.

    `add_request_id` and `remove_request_id` take ids that are scoped to the owner (see `prefix_key_with_owner`).
    """

    def __init__(self) -> None:
        self._drivers: dict[str, str] = {}
        # The request ids of RPC clients and schedules have the form STEM-TIME. This maps each stem to its newest time.
        self._latest: dict[str, int] = {}

    def add_request_id(self, request_id: str, driver_id: str) -> None:
        """Add a request id, unless it is known already."""
        self._drivers.setdefault(request_id, driver_id)
        stem, time_ms = _split_id_prefix_and_timestamp(request_id)
        if stem:
            self._latest[stem] = max(time_ms, self._latest.get(stem, 0))

    def remove_request_id(self, request_id: str) -> None:
        """Remove a known request id."""
        del self._drivers[request_id]
        stem, time_ms = _split_id_prefix_and_timestamp(request_id)
        if stem and self._latest.get(stem) == time_ms:
            del self._latest[stem]

    def find_driver_id(self, request_id: str, owner: str = "") -> str | None:
        """Return the id of the driver that this request of `owner` created."""
        return self._drivers.get(prefix_key_with_owner(owner, request_id))

    def latest_timestamp_for_id_prefix(self, stem: str, owner: str = "") -> int | None:
        """Return the greatest TIME among the request ids of `owner` that have the form STEM-TIME."""
        return self._latest.get(prefix_key_with_owner(owner, stem))

    def rpc_request_id(self, digest: str, now_ms: int, window_ms: int, owner: str = "") -> str:
        """Return a request id for a submission from a Spark RPC client. `digest` is a hash of the submission.

        If an identical submission arrived within the last `window_ms`, return that submission's id, so that this one is treated as a retry.
        Otherwise return a new id.
        """
        stem = RPC_PREFIX + digest
        latest_ms = self.latest_timestamp_for_id_prefix(stem, owner)
        return f"{stem}-{latest_ms if latest_ms is not None and now_ms - latest_ms <= window_ms else now_ms}"


def _split_id_prefix_and_timestamp(request_id: str) -> tuple[str, int]:
    if request_id.rpartition(SCOPE)[2].startswith((RPC_PREFIX, SCHEDULE_PREFIX)):
        stem, _, time_ms = request_id.rpartition("-")
        if time_ms.isascii() and time_ms.isdigit():
            return stem, int(time_ms)
    return "", 0


def hash_arguments(description: DriverDescription) -> str:
    """Return a short hash of a program's arguments. A driver's record keeps the hash when a full store drops the arguments."""
    return hashlib.sha256(json.dumps(_program_arguments(description)).encode()).hexdigest()[:16]


def describe_difference(driver: Driver, repeated: DriverDescription) -> str:
    """Return what a submission with a driver's request id would run differently, or "".

    Packages are not compared, because the same requirements can resolve to newer versions.
    """
    first = driver.description
    if _program(first) != _program(repeated):
        return "another program"
    if driver.arguments_hash:
        has_other_arguments = driver.arguments_hash != hash_arguments(repeated)
        has_other_directory = _directory_hashes(first) != _directory_hashes(repeated)
    else:
        # Stored by 0.8.0 or earlier: no hash. The arguments may have been dropped, and that client packed other files of a directory.
        has_other_arguments = _program_arguments(first) not in ((), _program_arguments(repeated))
        has_other_directory = False
    if has_other_arguments:
        return "other arguments"
    if has_other_directory or _file_hashes(first) != _file_hashes(repeated):
        return OTHER_FILES
    return ""


def _program(description: DriverDescription) -> tuple[str, ...]:
    return (description.kind, description.resource, description.main_class, *description.argv[:1])


def _program_arguments(description: DriverDescription) -> tuple[str, ...]:
    return (*description.argv[1:], *description.arguments)


def _directory_hashes(description: DriverDescription) -> list[str]:
    """Return the hash of the uploaded directory, if there is one. The directory's name does not reach the job."""
    return [upload.sha256 for upload in description.uploads if upload.kind == "directory"]


def _file_hashes(description: DriverDescription) -> dict[str, str]:
    return {upload.name: upload.sha256 for upload in description.uploads if upload.kind == "file"}
