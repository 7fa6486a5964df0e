"""Durable storage in a recovery directory: one file per record, with a write-ahead journal. All calls block.

A commit is one journal append and one fdatasync. When the journal is large or the store is idle, a background thread runs a checkpoint. The
checkpoint writes each changed record by atomic rename, syncs the files and directories, and then deletes the journals that held those
changes. A new leader reads the record files and replays the journals.

On NFS, a former leader can lose its lock and keep writing. Each journal's name therefore contains its leader's epoch (term number). The
former leader then appends only to its own journal, which the new leader no longer reads.
"""

from __future__ import annotations

import contextlib
import logging
import os
import re
import threading
from collections.abc import Callable, Sequence
from pathlib import Path

from .. import files, quarantine, records
from ..api import RECORD_LIMIT, Loaded, OutcomeUnknown, SetAside
from ..batch import Key, Put, RecordIndex
from . import journal

log = logging.getLogger(__name__)
JOURNAL = re.compile(r"journal-(\d{1,19})-(\d{1,9})")
JOURNAL_LIMIT = 64 * 1024 * 1024
#: Journal size in bytes that triggers a checkpoint.
CHECKPOINT_BYTES = 4 * 1024 * 1024
KIND = re.compile(r"[a-z][a-z_-]{0,31}")


class RecoveryDirectory:
    """One leader's access to the recovery directory, while it holds the lock. All methods except `write_checkpoint` run on one thread."""

    def __init__(self, path: Path, number: int, still: Callable[[], bool] = lambda: True) -> None:
        """Create the store for the leader with epoch `number`.

        `still` returns whether this master is still the leader. It is called before each change to a record file.
        """
        self.path = path
        self.number = number
        self.still = still
        self.part = 0  # Sequence number of the latest journal file that this leader has opened.
        # A checkpoint copies journal entries into the record files. `in_files` is the number of the last journal that has been copied.
        # `beginning` is the number of the last journal that the running checkpoint is copying.
        self.in_files = self.beginning = 0
        self.handle = -1
        self.size = 0
        self.dirty: dict[Key, Put] = {}  # Writes that exist only in journals.
        self.pending: dict[Key, Put] = {}  # Writes in the running checkpoint.
        self.covered: list[tuple[Path, str]] = []  # Journals that the running checkpoint replaces, each with its read error or "".
        self.old: list[tuple[Path, str]] = []  # Journals that existed at load time, each with its read error or "".
        self.stopping = threading.Event()
        self.known = RecordIndex()

    # --- reading ------------------------------------------------------------------------------------------------------

    def load_records(self) -> Loaded:
        """Read the record files, then replay the journals. Raises OSError."""
        (self.path / "records").mkdir(mode=0o750, exist_ok=True)
        (self.path / "set-aside").mkdir(mode=0o750, exist_ok=True)
        aside: list[SetAside] = []
        found, unreadable = read_records(self.path)
        for kind, name, why in unreadable:
            aside.append(self._quarantine_record(kind, name, self.path / "records" / kind / name, why))
        for path in list_journals(self.path):
            puts, why = read_journal_writes(path)
            self.old.append((path, why))
            match = JOURNAL.fullmatch(path.name)
            if match and int(match[1]) == self.number:  # This leader wrote the journal itself, so continue numbering from it.
                self.part = self.in_files = self.beginning = int(match[2])
            for put in puts:
                self.dirty[put.key] = put
                apply_journal_write(found, put)
            # `why` is set if the end of the journal is unreadable, usually after a crash during an append. The cause could also be disk
            # corruption, so the journal is kept in the quarantine directory instead of being deleted.
            if why:
                log.error("event=journal_unreadable journal=%s why=%r", path.name, why)
                aside.append(SetAside("journal", path.name, why, str(self.path / "set-aside" / f"journal~{path.name}~{self.number}")))
        parent = self.path / "set-aside"
        names = sorted(entry.name for entry in parent.iterdir())
        sample = [name for name in names if not any(item.where == f"{parent}/{name}" for item in aside)][: quarantine.READ_LIMIT]
        contents: dict[str, bytes | None] = {}
        for name in sample:
            with contextlib.suppress(OSError):  # A quarantined record that cannot be read is still reported, by name only.
                contents[name] = files.read_with_limit(parent / name, RECORD_LIMIT)
        aside += quarantine.list_quarantined_records(names, str(parent), contents, aside)
        ordered = sorted(found.values(), key=lambda record: (record.order, record.kind, record.id))
        self.known = RecordIndex(
            {(record.kind, record.id): record.order for record in ordered}, max((record.order for record in ordered), default=0)
        )
        return Loaded(tuple(record.to_stored_record() for record in ordered), tuple(aside))

    def _quarantine_record(self, kind: str, name: str, path: Path, why: str) -> SetAside:
        target = self.path / "set-aside" / quarantine.quarantine_entry_name(kind, name, self.number)
        try:
            path.rename(target)
            files.sync_directory(target.parent)
        except OSError as error:
            log.error("event=not_set_aside path=%s why=%r", path, error.strerror)
            target = path
        log.error("event=record_set_aside kind=%s id=%s where=%s why=%r", kind, records.node_name_to_record_id(name), target, why)
        return SetAside(kind, records.node_name_to_record_id(name), why, str(target))

    # --- writing ------------------------------------------------------------------------------------------------------

    def append_to_journal(self, puts: Sequence[Put], request_id: str) -> None:
        """Make a batch durable. Raises OSError if the batch is not stored, and OutcomeUnknown if it may be."""
        raw = journal.encode_batch(puts, request_id)
        if self.handle < 0:
            self._open_next_journal()
        view = memoryview(raw)
        try:
            while view:
                view = view[os.write(self.handle, view) :]
            os.fdatasync(self.handle)
        except OSError as error:
            # `view` holds the bytes that were not written. Readers discard a partly written batch, because its checksum fails. A fully
            # written batch may have reached the disk, so its outcome is unknown if the rollback also fails.
            if not self._roll_back_append() and not view:
                raise OutcomeUnknown(f"cannot sync or roll back the journal in {self.path}: {error.strerror}") from None
            raise
        self.size += len(raw)
        for put in puts:
            self.dirty[put.key] = put
        self.known.record_committed_writes(puts)
        if self.size > CHECKPOINT_BYTES:
            with contextlib.suppress(OSError):  # An error on close can be ignored, because the batch is already durable.
                self._close_journal_file()  # The next append starts a new journal.

    def _open_next_journal(self) -> None:
        """Create and open this leader's next journal file."""
        self.part += 1
        path = self.path / f"journal-{self.number}-{self.part}"
        self.handle = os.open(path, os.O_WRONLY | os.O_CREAT | os.O_APPEND | os.O_EXCL | os.O_CLOEXEC, 0o640)
        self.size = 0
        try:
            files.sync_directory(self.path)
        except OSError:
            os.close(self.handle)
            self.handle = -1
            raise

    def _roll_back_append(self) -> bool:
        """Roll back a failed append, and return whether that succeeded.

        The journal is also closed, because the state of its cached pages is undefined after a failed fsync.
        """
        try:
            os.ftruncate(self.handle, self.size)
            os.fsync(self.handle)
        except OSError:
            return False
        finally:
            with contextlib.suppress(OSError):
                self._close_journal_file()
        return True

    def _close_journal_file(self) -> None:
        handle, self.handle = self.handle, -1
        if handle >= 0:
            os.close(handle)

    def is_checkpoint_due(self, quiet: bool) -> bool:
        """Return whether a checkpoint should start now. `quiet` means that there has been no recent commit."""
        # `append` closes a journal when it is full. Count the journals that have not been copied into the record files yet. If there is any
        # besides the open journal, a full journal is waiting for a checkpoint.
        full = self.part - self.in_files > (self.handle >= 0)
        return not self.covered and bool(self.dirty or self.old) and (quiet or full or bool(self.old))

    def begin_checkpoint(self) -> None:
        """Begin a checkpoint by moving the dirty records to `pending`, where `write_checkpoint` reads them."""
        self._close_journal_file()
        self.pending, self.dirty = self.dirty, {}
        self.covered = [*self.old, *((self.path / f"journal-{self.number}-{part}", "") for part in range(self.in_files + 1, self.part + 1))]
        self.beginning = self.part

    def write_checkpoint(self) -> None:
        """Write the pending records to their files, then delete the journals that held them. Runs on the checkpoint thread.

        Raises OSError, or InterruptedError if `stopping` is set or leadership is lost.
        """
        directories = set()
        for put in list(self.pending.values()):
            if self.stopping.is_set() or not self.still():
                raise InterruptedError("stopped")
            target = self.path / "records" / put.key[0] / records.record_id_to_node_name(put.key[1])
            if put.raw is None:
                target.unlink(missing_ok=True)
            else:
                if not target.parent.is_dir():
                    target.parent.mkdir(mode=0o750)
                    files.sync_directory(target.parent.parent)
                files.replace_atomically(target, put.raw, directory_too=False)
            if target.parent.is_dir():
                directories.add(target.parent)
        for directory in directories:
            files.sync_directory(directory)
        if self.stopping.is_set() or not self.still():
            raise InterruptedError("stopped")
        for path, why in self.covered:
            if why:
                path.rename(self.path / "set-aside" / f"journal~{path.name}~{self.number}")
            else:
                path.unlink(missing_ok=True)

    def finish_checkpoint(self, written: bool) -> None:
        """Finish a checkpoint. If it failed, mark its records as dirty again so that the next checkpoint writes them."""
        if written:
            self.old = []
            self.in_files = self.beginning
        else:
            self.dirty = {**self.pending, **self.dirty}
        self.pending, self.covered = {}, []

    def close_journal(self) -> None:
        """Close the journal without a checkpoint. The next leader replays it."""
        self._close_journal_file()


def list_journals(path: Path) -> list[Path]:
    """Return the journals, the oldest first. Raises OSError."""
    found = [(int(match[1]), int(match[2]), entry) for entry in path.iterdir() if (match := JOURNAL.fullmatch(entry.name))]
    return [entry for _, _, entry in sorted(found)]


def read_journal_writes(path: Path) -> tuple[list[Put], str]:
    """Return a journal's writes in order, and an error message if its end is unreadable. Raises OSError."""
    raw = files.read_with_limit(path, JOURNAL_LIMIT) or b""
    batches, why = journal.decode_batches(raw)
    return [put for batch in batches for put in batch.puts], why


def apply_journal_write(found: dict[Key, records.Decoded], put: Put) -> None:
    """Apply one journal write to the records in `found`."""
    found.pop(put.key, None)
    if put.raw is not None:
        with contextlib.suppress(records.Unreadable):  # This should not happen, because the batch's checksum was verified.
            found[put.key] = records.decode(put.raw, put.key[0], records.record_id_to_node_name(put.key[1]))


def read_records(path: Path) -> tuple[dict[Key, records.Decoded], list[tuple[str, str, str]]]:
    """Return the readable records, and (kind, name, reason) for each unreadable record. Raises OSError."""
    found: dict[Key, records.Decoded] = {}
    unreadable: list[tuple[str, str, str]] = []
    top = path / "records"
    for directory in sorted(top.iterdir()) if top.is_dir() else []:
        if not directory.is_dir() or not KIND.fullmatch(directory.name):
            continue
        for entry in sorted(directory.iterdir()):
            if entry.name.startswith("."):
                continue  # Skip temporary files left by an interrupted write.
            try:
                record = records.decode(files.read_with_limit(entry, RECORD_LIMIT) or b"", directory.name, entry.name)
            except IsADirectoryError:
                unreadable.append((directory.name, entry.name, "expected a file, but found a directory"))
            except records.Unreadable as error:
                unreadable.append((directory.name, entry.name, str(error)))
            else:
                found[(record.kind, record.id)] = record
    return found, unreadable
