"""A file-based counter that numbers successive leaders (the epoch) in the recovery modes FILESYSTEM and NONE.

The counter is incremented under a file lock. All calls block.
"""

from __future__ import annotations

import json
import os
from pathlib import Path

from ..core.values import Epoch
from . import epoch as epochs
from . import files
from .api import Misconfigured

LIMIT = 4096


class Counter:
    """An epoch counter kept in the files `lock`, `cluster` and `epoch` in one directory."""

    def __init__(self, directory: Path, key: str = "spark.sparkd.stateDir") -> None:
        """Create a counter in `directory`. `key` is the setting that configures the directory, for error messages."""
        self.key = key
        self.directory = directory
        self.lock = files.Lock(directory / "lock")

    def create_directory(self) -> None:
        """Create the directory. Raises Misconfigured if it cannot be created or is not writable."""
        fix = f"set {self.key} to another directory, or give this user write access"
        try:
            self.directory.mkdir(mode=0o750, parents=True, exist_ok=True)
        except OSError as error:
            raise Misconfigured(f"cannot create {self.directory}: {error.strerror}; {fix}") from None
        if not os.access(self.directory, os.R_OK | os.W_OK | os.X_OK):
            raise Misconfigured(f"{self.directory} is not writable by this user; {fix}")

    def read_cluster_id_record(self) -> epochs.ClusterIdRecord | None:
        """Return the cluster id record, or None if there is none. Raises Misconfigured, OSError."""
        raw = files.read_with_limit(self.directory / "cluster", LIMIT)
        if raw is None:
            return None
        try:
            return epochs.decode_cluster_record(raw)
        except epochs.BadCluster as error:
            raise Misconfigured(
                f"{self.directory / 'cluster'}: {error}. Use the sparkd version that wrote it, or another directory"
            ) from None

    def read_epoch_number(self) -> int:
        """Return the last epoch number, or 0 if there has been no election. Raises Misconfigured, OSError."""
        path = self.directory / "epoch"
        raw = files.read_with_limit(path, LIMIT)
        if raw is None:
            return 0
        try:
            number = json.loads(raw)["number"]
        except (ValueError, TypeError, KeyError):
            number = None
        if isinstance(number, bool) or not isinstance(number, int) or number < 0:
            raise Misconfigured(
                f"{path} contains no valid epoch number. Restore the last epoch number, "
                "or delete the file if no worker has registered with this cluster"
            )
        return number

    def increment_epoch(self) -> Epoch:
        """Increment the epoch number durably. The caller must hold the lock. Raises Misconfigured, OSError."""
        mark = self.read_cluster_id_record()
        if mark is None:
            mark = epochs.new_cluster_record()
            files.replace_atomically(self.directory / "cluster", epochs.encode_cluster_record(mark))
        number = max(self.read_epoch_number(), mark.floor) + 1
        files.replace_atomically(self.directory / "epoch", json.dumps({"number": number}).encode() + b"\n")
        return Epoch(mark.cluster_id, number)

    def write_cluster_id_record(self, mark: epochs.ClusterIdRecord) -> None:
        """Write the cluster id record. The caller must hold the lock. Raises OSError."""
        files.replace_atomically(self.directory / "cluster", epochs.encode_cluster_record(mark))

    def is_still_leader(self, epoch: Epoch) -> bool:
        """Return whether this process holds the lock and no other leader was elected since `epoch`. Raises OSError, Misconfigured."""
        return self.lock.is_lock_held() and self.read_epoch_number() == epoch.number
