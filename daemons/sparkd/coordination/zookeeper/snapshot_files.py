"""Local files that preserve a master's snapshot across a restart. All calls block for a few milliseconds.

store.json                The store location, its cluster id, and the other masters seen in its election. After a data loss, the master
                          waits for the listed masters before it creates a new cluster, because they may have a snapshot.
                          `sparkd forget-master` moves a master to the list `forgotten`, which a running master applies and deletes.
store-copy.json           The snapshot, in the backup format of `sparkd records`. It is written if the master stops while ZooKeeper is
                          unreachable or has lost data, and deleted when the cluster is found in ZooKeeper again.
store-copy-ID.json        An archived store-copy.json, kept when another cluster has replaced cluster ID in the store.
store-copy-ID-EPOCH.json  An archived snapshot. It is kept if a restore from another snapshot omitted some of its unfinished drivers.
"""

from __future__ import annotations

import contextlib
import json
import logging
import re
from collections.abc import Collection, Iterable
from dataclasses import dataclass, replace
from pathlib import Path

from .. import backup, files, records
from .snapshot import Snapshot

log = logging.getLogger(__name__)

RECORD_FILE = "store.json"
LIMIT = 64 * 1024
KEPT = 3  # Number of archived snapshots to keep.
#: Maximum number of driver ids in one log line.
LOGGED_DRIVERS = 100


@dataclass(frozen=True, slots=True)
class StoreRecord:
    """The content of store.json. `masters` and `forgotten` contain URLs."""

    place: str = ""
    cluster_id: str = ""
    masters: frozenset[str] = frozenset()
    forgotten: frozenset[str] = frozenset()


def read_store_json(directory: Path) -> StoreRecord:
    """Return the content of store.json, or an empty record if the file is missing or invalid."""
    try:
        content = json.loads(files.read_with_limit(directory / RECORD_FILE, LIMIT) or b"")
        return StoreRecord(
            place=str(content["place"]),
            cluster_id=str(content["cluster_id"]),
            masters=frozenset(map(str, content.get("masters", ()))),
            forgotten=frozenset(map(str, content.get("forgotten", ()))),
        )
    except (OSError, ValueError, TypeError, KeyError):
        return StoreRecord()


def _write_store_json(directory: Path, record: StoreRecord, *, durable: bool) -> None:
    content = {"place": record.place, "cluster_id": record.cluster_id, "masters": sorted(record.masters)}
    if record.forgotten:
        content["forgotten"] = sorted(record.forgotten)
    files.replace_atomically(directory / RECORD_FILE, json.dumps(content).encode() + b"\n", durable=durable)


def remove_seen_masters(directory: Path, urls: Collection[str]) -> None:
    """Remove masters from store.json. The master that owns the directory may be running. Raises OSError."""
    record = read_store_json(directory)
    _write_store_json(
        directory, replace(record, masters=record.masters.difference(urls), forgotten=record.forgotten.union(urls)), durable=True
    )


def is_same_store(place: str, other: str) -> bool:
    """Return whether two locations (SERVERS/PATH) have the same path and a common server, as they do after a server was replaced."""
    servers, _, path = place.partition("/")
    other_servers, _, other_path = other.partition("/")
    return path == other_path and not set(servers.split(",")).isdisjoint(other_servers.split(","))


class SnapshotFiles:
    """One master's snapshot files. They are optional, so a missing or read-only directory is not an error."""

    def __init__(self, directory: Path, place: str) -> None:
        """Read store.json. `place` is the store's servers and path; files written for another store are ignored."""
        self._place = place
        self._directory = directory
        self._copy = directory / "store-copy.json"
        record = read_store_json(directory)
        self._last = record.cluster_id
        self._recorded_place = record.place
        if not is_same_store(record.place, place):
            record = StoreRecord()
        self.cluster_id = record.cluster_id  #: The last cluster seen in this store, or "".
        self.masters = record.masters  #: URLs of all other masters seen in this store's election.

    def _save_cluster_id_and_masters(self, cluster_id: str) -> None:
        _write_store_json(self._directory, StoreRecord(self._place, cluster_id, self.masters), durable=False)
        self._recorded_place = self._place

    def record_seen_masters(self, urls: Iterable[str]) -> None:
        """Add these masters to the list of masters seen in the election.

        Only `remove_seen_masters` shortens the list. An absent master could still become leader later, and would then have the newest
        snapshot.
        """
        previous = self.masters
        forgotten = read_store_json(self._directory).forgotten
        self.masters = (previous - forgotten).union(urls)
        if self.cluster_id and (forgotten or self.masters != previous):
            with contextlib.suppress(OSError):
                self._save_cluster_id_and_masters(self.cluster_id)

    def archive_and_forget_cluster(self) -> None:
        """Archive the saved snapshot and delete store.json. The master must be stopped. Raises OSError."""
        self._archive_snapshot()
        (self._directory / RECORD_FILE).unlink(missing_ok=True)

    def load_snapshot(self) -> Snapshot | None:
        """Return the snapshot that this master saved when it last stopped, or None."""
        try:
            raw = files.read_with_limit(self._copy, backup.LIMIT)
            found = backup.decode(raw) if raw and self.cluster_id else None
        except (OSError, backup.BadBackup) as error:
            log.warning("event=copy_unreadable path=%s why=%r", self._copy, str(error))
            return None
        if found is None or found.cluster_id != self.cluster_id:
            return None
        return Snapshot(
            found.cluster_id, found.number, found.version, led=False, seen_ms=found.made_ms, raws=dict(found.raws), from_file=True
        )

    def record_current_cluster(self, cluster_id: str) -> None:
        """Record that the store holds this cluster, and delete or archive the saved snapshot."""
        if cluster_id == self.cluster_id and self._recorded_place == self._place and not self._copy.exists():
            return
        with contextlib.suppress(OSError):
            if self._directory.is_dir():
                if cluster_id != self._last:
                    # The saved snapshot belongs to the previous cluster. Archive it before store.json is overwritten, because only
                    # store.json records that the cluster id has changed.
                    self._archive_snapshot()
                self.masters -= read_store_json(self._directory).forgotten
                self._save_cluster_id_and_masters(cluster_id)
                self._copy.unlink(missing_ok=True)
                self.cluster_id = self._last = cluster_id

    def _archive_snapshot(self) -> None:
        """Archive the previous cluster's snapshot, because it may be the only remaining copy."""
        if not self._copy.exists():
            return
        kept = self._copy.with_name(f"store-copy-{re.sub('[^A-Za-z0-9-]', '_', self._last)[:64] or 'unknown'}.json")
        self._copy.replace(kept)
        self._log_and_prune_archives(kept, self._last)

    def _log_and_prune_archives(self, kept: Path, cluster_id: str) -> None:
        """Log an archived snapshot and delete the oldest archives."""
        log.warning("event=copy_kept path=%s cluster=%s", kept, json.dumps(cluster_id))
        for old in sorted(kept.parent.glob("store-copy-*.json"), key=lambda path: path.stat().st_mtime)[:-KEPT]:
            old.unlink(missing_ok=True)

    def save_snapshot(self, snapshot: Snapshot) -> None:
        """Write the snapshot to store-copy.json, if it belongs to the last cluster seen in this store."""
        if snapshot.cluster_id == self.cluster_id:
            _write_snapshot_file(self._copy, snapshot)

    def log_and_archive_missing_drivers(self, snapshot: Snapshot, stored: Collection[str]) -> None:
        """Log the drivers that are in `snapshot` but missing from a restored store. Archive the snapshot if a missing driver is unfinished.

        stored: node names of the drivers in the store.
        """
        names = sorted({name for kind, name in snapshot.raws if kind == "driver"}.difference(stored))
        missing = [records.decode(snapshot.raws["driver", name], "driver", name) for name in names]
        finished = [driver.id for driver in missing if backup.is_inactive_record("driver", driver.record)]
        unfinished = [driver.id for driver in missing if not backup.is_inactive_record("driver", driver.record)]
        if finished:
            log.warning("event=history_not_restored count=%d drivers=%s", len(finished), ",".join(finished[:LOGGED_DRIVERS]))
        if not unfinished:
            return
        log.error(
            "event=drivers_not_restored count=%d drivers=%s why='the store was restored from another snapshot and lacks these drivers. "
            "They were lost, or have finished and left the history. Check whether they ran before you submit them again'",
            len(unfinished),
            ",".join(unfinished[:LOGGED_DRIVERS]),
        )
        archive = self._copy.with_name(f"store-copy-{snapshot.cluster_id}-{snapshot.number}.json")
        if _write_snapshot_file(archive, snapshot):
            with contextlib.suppress(OSError):
                self._log_and_prune_archives(archive, snapshot.cluster_id)


def _write_snapshot_file(path: Path, snapshot: Snapshot) -> bool:
    """Write a snapshot in the backup format. Return whether that succeeded."""
    content = backup.Backup(
        snapshot.cluster_id, snapshot.number, snapshot.seen_ms, led=True, mode="ZOOKEEPER", raws=snapshot.raws, version=snapshot.version
    )
    try:
        files.replace_atomically(path, backup.encode(content))
    except (OSError, backup.BadBackup) as error:
        log.warning("event=copy_not_written path=%s why=%r", path, str(error))
        return False
    log.info("event=copy_written path=%s records=%d", path, len(snapshot.raws))
    return True
