"""The revocations that one master knows of.

The state store carries revocations to the other masters and into backups. Each master also keeps them in a file, and a new leader writes
those that the store lacks. A revocation therefore outlives the recovery mode NONE, a move of the store, and the restore of an older backup.

When site.yml installs a backup's signing key, it first writes that backup's revocations next to the keys file. The retired
entries in the histories of the signing key and of the cluster secret are also revocations.
"""

from __future__ import annotations

import asyncio
import contextlib
import json
import logging
import math
from collections.abc import Iterable, Sequence
from pathlib import Path
from typing import TypeVar

from ..coordination import files
from ..core import cluster_secrets, retired_keys, revocations
from ..core.codec import decode, encode
from ..core.retired_keys import SigningKey
from ..core.revocations import Revocation
from ..core.values import StoredRecord
from ..util.clock import unix_time_ms
from ..util.tasks import Tasks

log = logging.getLogger(__name__)
T = TypeVar("T")

FILE_NAME = "revocations.json"
INSTALLED_NAME = "rest.revoked"
FILE_LIMIT = 64 * 1024 * 1024


def _read_json_records(path: Path, kind: type[T]) -> list[T]:
    try:
        return [decode(kind, record) for record in json.loads(files.read_with_limit(path, FILE_LIMIT) or b"[]")]
    except (OSError, ValueError, TypeError) as error:
        log.error("event=revocations_unreadable file=%s why=%s", path, json.dumps(str(error)))
        return []


class KnownRevocations:
    """A master's revocations by record id (`known`), and their file."""

    def __init__(self, state_dir: Path, keys_file: Path | None = None, secret_file: Path | None = None) -> None:
        self.known: dict[str, Revocation] = {}
        self.history_changes = 0  #: The number of times that a history file was read.
        self._path = state_dir / FILE_NAME
        self._saving = asyncio.Lock()
        self._tasks = Tasks("revocations")
        self._installed = keys_file and keys_file.with_name(INSTALLED_NAME)
        self._histories: dict[Path, list[SigningKey]] = {}  # The last content of each history file.
        if keys_file:
            self._histories[keys_file.with_name(retired_keys.FILE_NAME)] = []
        if secret_file:
            self._histories[secret_file.with_name(cluster_secrets.HISTORY_NAME)] = []
        self._file_versions: dict[Path, tuple[int, int]] = {}
        self._key_history: list[SigningKey] = []  # The entries of all histories.
        self._key_expiry_s: dict[str, float] | None = None  # This cache is None after each change.
        revocations.merge_revocations(self.known, _read_json_records(self._path, Revocation), unix_time_ms())

    def load_current_revocations(self) -> dict[str, Revocation]:
        """Return `known`, after adding the installed revocations if their file has changed. A new key needs no restart either."""
        if self._installed and self._has_file_changed(self._installed):
            self.add_revocations(_read_json_records(self._installed, Revocation))
        self._reload_key_history()
        return self.known

    def key_expiry_s(self, key_id: str) -> float:
        """Return the Unix time at which a signing key or a cluster secret expires, which is infinite unless the key is retired."""
        self._reload_key_history()
        if self._key_expiry_s is None:
            self._key_expiry_s = retired_keys.key_expiry_times(self.known.values(), self._key_history)
        return self._key_expiry_s.get(key_id, math.inf)

    def has_missed_key_rotation(self, key: bytes) -> bool:
        """Return whether a rotation has retired this master's key without updating this master's files."""
        key_id = revocations.fingerprint(key)
        if self.key_expiry_s(key_id) == math.inf:
            return False
        return not any(installed.id == key_id and installed.end_s is not None for installed in self._key_history)

    def key_version(self, key_id: str) -> int:
        """Return a key's version in this master's histories, or 0 if they do not list the key."""
        self._reload_key_history()
        return next((key.version for key in self._key_history if key.id == key_id), 0)

    def _reload_key_history(self) -> None:
        for path in self._histories:
            if self._has_file_changed(path):
                self._histories[path] = _read_json_records(path, SigningKey)
                self._key_history = [key for history in self._histories.values() for key in history]
                self._key_expiry_s = None
                self.history_changes += 1
                self.add_revocations(retired_keys.to_revocations(self._histories[path]))

    def _has_file_changed(self, path: Path) -> bool:
        """Return whether a file exists and has changed since the previous call."""
        try:
            status = path.stat()
        except OSError:
            return False
        previous = self._file_versions.get(path)
        self._file_versions[path] = (status.st_ino, status.st_ctime_ns)
        return self._file_versions[path] != previous

    def add_revocations(self, others: Iterable[Revocation]) -> None:
        """Enforce these revocations from now on, and save them in the background."""
        if revocations.merge_revocations(self.known, others, unix_time_ms()):
            self._key_expiry_s = None
            self._tasks.spawn(self._save_in_thread())

    def add_from_stored_records(self, records: Sequence[StoredRecord]) -> None:
        """Add the revocations among the store's records."""
        found = []
        for stored in records:
            if stored.kind == "meta" and stored.id.startswith(revocations.PREFIX):
                with contextlib.suppress(ValueError):  # The leader reports unreadable records.
                    found.append(decode(Revocation, stored.record))
        self.add_revocations(found)

    async def wait_until_saved(self) -> None:
        """Wait until the file has all revocations that were added."""
        await asyncio.sleep(0)  # Let a new task take its place in the lock's queue.
        async with self._saving:
            pass

    async def _save_in_thread(self) -> None:
        async with self._saving:
            try:
                await asyncio.to_thread(self._write_revocations_file, list(self.known.values()))
            except OSError as error:
                log.error("event=revocations_not_saved file=%s why=%s", self._path, json.dumps(str(error)))

    def _write_revocations_file(self, known: Sequence[Revocation]) -> None:
        self._path.parent.mkdir(parents=True, exist_ok=True)
        files.replace_atomically(self._path, json.dumps([encode(one) for one in known]).encode())
