"""Files in which a master on ZooKeeper keeps its snapshot over its own restart. Everything here blocks, for milliseconds.

store.json        which cluster was at which place: after a loss of all data nobody founds another one before those who may know it are back
store-copy.json   what it knew, written when it ends while ZooKeeper does not answer or lacks it: that may be all that is left. It is a
                  backup as `sparkd records` reads them, and goes as soon as the cluster is seen again. When another one is there instead,
                  it stays as store-copy-ID.json
"""

from __future__ import annotations

import contextlib
import json
import logging
import re
from pathlib import Path

from ..clock import now
from . import backup, files
from .snapshot import Snapshot

log = logging.getLogger(__name__)

LIMIT = 4096
KEPT = 3  # copies of clusters that are gone


class SnapshotFiles:
    """The files of one master. Does nothing where the directory is missing or not writable: the files only help."""

    def __init__(self, directory: Path, place: str) -> None:
        """Read which cluster was seen last. place: servers and path, to tell this store's files from another's."""
        self._place = place
        self._mark, self._copy = directory / "store.json", directory / "store-copy.json"
        self._last, at = self._read()
        self.cluster_id = self._last if at == place else ""  #: that was here last, "" for none

    def _read(self) -> tuple[str, str]:
        """Return the cluster that was seen last, and where."""
        try:
            found = json.loads(files.read(self._mark, LIMIT) or b"")
            return str(found["cluster_id"]), str(found["place"])
        except (OSError, ValueError, TypeError, KeyError):
            return "", ""

    def load(self) -> Snapshot | None:
        """Return the snapshot that was saved when this master ended, None for none."""
        try:
            raw = files.read(self._copy, backup.LIMIT)
            found = backup.decode(raw) if raw and self.cluster_id else None
        except (OSError, backup.BadBackup) as error:
            log.warning("event=copy_unreadable path=%s why=%r", self._copy, str(error))
            return None
        if found is None or found.cluster_id != self.cluster_id:
            return None
        return Snapshot(found.cluster_id, found.number, 0, led=False, seen_ms=found.made_ms, raws=dict(found.raws))

    def seen(self, cluster_id: str) -> None:
        """Note that the store holds this cluster."""
        if cluster_id == self.cluster_id and not self._copy.exists():
            return
        with contextlib.suppress(OSError):
            if self._mark.parent.is_dir():
                if cluster_id != self._last:
                    self._keep()  # before the mark says that the copy is of this one
                files.replace(self._mark, json.dumps({"place": self._place, "cluster_id": cluster_id}).encode() + b"\n", durable=False)
                self._copy.unlink(missing_ok=True)
                self.cluster_id = self._last = cluster_id

    def _keep(self) -> None:
        """Rename the snapshot of another cluster: it may be the last that there is of it."""
        if not self._copy.exists():
            return
        kept = self._copy.with_name(f"store-copy-{re.sub('[^A-Za-z0-9-]', '_', self._last)[:64] or 'unknown'}.json")
        self._copy.replace(kept)
        log.warning("event=copy_kept path=%s cluster=%s", kept, json.dumps(self._last))
        for old in sorted(kept.parent.glob("store-copy-*.json"), key=lambda path: path.stat().st_mtime)[:-KEPT]:
            old.unlink(missing_ok=True)

    def save(self, snapshot: Snapshot) -> None:
        """Save the snapshot: this master ends while the store does not answer or lacks it, or another cluster has taken its place."""
        if snapshot.cluster_id != self.cluster_id:
            return
        made_ms = now().wall_ms if snapshot.led else snapshot.seen_ms
        found = backup.Backup(snapshot.cluster_id, snapshot.number, made_ms, led=True, mode="ZOOKEEPER", raws=snapshot.raws)
        try:
            files.replace(self._copy, backup.encode(found))
        except (OSError, backup.BadBackup) as error:
            log.warning("event=copy_not_written path=%s why=%r", self._copy, str(error))
        else:
            log.info("event=copy_written path=%s records=%d", self._copy, len(snapshot.raws))
