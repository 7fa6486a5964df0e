"""The revocations that one master knows of.

The state store carries revocations to the other masters and into backups. Each master also keeps them in a file, and a new leader writes
those that the store lacks. A revocation therefore outlives the recovery mode NONE, a move of the store, and the restore of an older backup.

When site.yml installs a backup's signing key, it first writes that backup's revocations next to the keys file.
"""

from __future__ import annotations

import asyncio
import contextlib
import json
import logging
from collections.abc import Iterable, Sequence
from pathlib import Path

from ..coordination import files
from ..core import revocations
from ..core.codec import decode, encode
from ..core.revocations import Revocation
from ..core.values import StoredRecord
from ..util.clock import wall_ms
from ..util.tasks import Tasks

log = logging.getLogger(__name__)

FILE_NAME = "revocations.json"
INSTALLED_NAME = "rest.revoked"
FILE_LIMIT = 64 * 1024 * 1024


def _read(path: Path) -> list[Revocation]:
    try:
        return [decode(Revocation, record) for record in json.loads(files.read(path, FILE_LIMIT) or b"[]")]
    except (OSError, ValueError, TypeError) as error:
        log.error("event=revocations_unreadable file=%s why=%s", path, json.dumps(str(error)))
        return []


class KnownRevocations:
    """A master's revocations by record id (`known`), and their file."""

    def __init__(self, state_dir: Path, keys_file: Path | None = None) -> None:
        self.known: dict[str, Revocation] = {}
        self._path = state_dir / FILE_NAME
        self._saving = asyncio.Lock()
        self._tasks = Tasks("revocations")
        self._installed, self._version = keys_file and keys_file.with_name(INSTALLED_NAME), (0, 0)
        revocations.merge(self.known, _read(self._path), wall_ms())

    def current(self) -> dict[str, Revocation]:
        """Return `known`, after adding the installed revocations if their file has changed. A new key needs no restart either."""
        with contextlib.suppress(OSError):
            if self._installed and (version := ((found := self._installed.stat()).st_ino, found.st_ctime_ns)) != self._version:
                self._version = version
                self.add(_read(self._installed))
        return self.known

    def add(self, others: Iterable[Revocation]) -> None:
        """Enforce these revocations from now on, and save them in the background."""
        if revocations.merge(self.known, others, wall_ms()):
            self._tasks.spawn(self._save())

    def add_stored(self, records: Sequence[StoredRecord]) -> None:
        """Add the revocations among the store's records."""
        found = []
        for stored in records:
            if stored.kind == "meta" and stored.id.startswith(revocations.PREFIX):
                with contextlib.suppress(ValueError):  # The leader reports unreadable records.
                    found.append(decode(Revocation, stored.record))
        self.add(found)

    async def saved(self) -> None:
        """Wait until the file has all revocations that were added."""
        await asyncio.sleep(0)  # Let a new task take its place in the lock's queue.
        async with self._saving:
            pass

    async def _save(self) -> None:
        async with self._saving:
            try:
                await asyncio.to_thread(self._write, list(self.known.values()))
            except OSError as error:
                log.error("event=revocations_not_saved file=%s why=%s", self._path, json.dumps(str(error)))

    def _write(self, known: Sequence[Revocation]) -> None:
        self._path.parent.mkdir(parents=True, exist_ok=True)
        files.replace(self._path, json.dumps([encode(one) for one in known]).encode())
