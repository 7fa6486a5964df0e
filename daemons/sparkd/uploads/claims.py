"""Records which uploaded files each user may use on a cluster with separate users. No I/O.

Users share the stored files, but a hash alone gives no access: a user must have sent the file's content to this master, or have an active
driver that names the file. The records are in memory, so a user sends a file again after a failover.
"""

from __future__ import annotations

import time
from collections.abc import Callable, Mapping

from ..core.uploads import format_byte_size
from ..settings import UploadSettings
from .store import GRACE_S, RETENTION_S

#: One user's files that cannot be deleted yet may fill this fraction of the store, or the limit of one job if that is larger.
SHARE = 0.25
#: A smaller file counts as this many bytes, which limits the number of files.
MIN_BYTES = 64 * 1024


def owner_quota_bytes(settings: UploadSettings) -> int:
    """Return the bytes that one user's files may fill."""
    return max(settings.max_job_bytes, int(settings.max_store_bytes * SHARE))


class Claims:
    """The files of each owner, as mappings of hashes to sizes. The owner "" may use every file and has no limit."""

    def __init__(self, settings: UploadSettings, clock: Callable[[], float] = time.monotonic) -> None:
        self._limit = owner_quota_bytes(settings)
        self._clock = clock
        self._files: dict[str, dict[str, tuple[int, float]]] = {}  # The size and the time of the last use, by owner and hash.

    def claim_files(self, owner: str, files: Mapping[str, int]) -> None:
        """Record that an owner has sent or uses these files."""
        if owner and files:
            self._files.setdefault(owner, {}).update({digest: (size, self._clock()) for digest, size in files.items()})

    def find_unclaimed_files(self, owner: str, files: Mapping[str, int]) -> dict[str, int]:
        """Return the files that an owner must send before using them."""
        known = self._files.get(owner, {})
        return {digest: size for digest, size in files.items() if owner and known.get(digest, (None,))[0] != size}

    def quota_exceeded_error(self, owner: str, files: Mapping[str, int]) -> str:
        """Return an error if these files and the owner's recently used files exceed the owner's share, or else ""."""
        since_s = self._clock() - GRACE_S
        held = {digest: max(size, MIN_BYTES) for digest, (size, used_s) in self._files.get(owner, {}).items() if used_s > since_s}
        if not owner or sum({**held, **files}.values()) <= self._limit:
            return ""
        return (
            f"The uploads of {owner}'s active and recent jobs would exceed one user's limit of {format_byte_size(self._limit)}. "
            "Try again later, or raise spark.sparkd.uploads.maxStoreSize."
        )

    def remove_expired_claims(self) -> None:
        """Forget the files that the store no longer keeps."""
        since_s = self._clock() - RETENTION_S
        self._files = {owner: {key: use for key, use in files.items() if use[1] > since_s} for owner, files in self._files.items()}
