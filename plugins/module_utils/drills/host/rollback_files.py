"""Store the scripts that roll back faults, and the log of faults (the journal), in a directory on the host.

Root runs these scripts, so only root may write to the directory.
"""

from __future__ import annotations

import os
import stat
import time
from pathlib import Path
from typing import Any

from ... import atomic_files
from . import rollback
from .commands import read_last_bytes
from .rollback import FaultError

#: Only this many bytes are read from the end of the fault log. When the log grows to twice this size, the older part is deleted.
JOURNAL_BYTES = 512 * 1024


class Store:
    """The directory of rollback scripts and their journal. Methods raise FaultError or OSError."""

    def __init__(self, drill_directory: str) -> None:
        if not drill_directory.startswith("/") or not drill_directory.isprintable():
            raise FaultError(f"directory {drill_directory[:200]!r} is not an absolute path")
        self.directory = Path(drill_directory.rstrip("/") + ".faults")
        self.journal = self.directory / "journal.jsonl"

    def verify_directory_if_present(self) -> bool:
        """Return whether the directory exists. Raise FaultError if another user could have modified its contents."""
        me = os.geteuid()
        if not os.path.lexists(self.directory):
            return False
        for path in (self.directory, *(self.directory.parents if me == 0 else ())):
            found = path.lstat()
            writers = found.st_mode & (stat.S_IWOTH | (stat.S_IWGRP if found.st_gid else 0))
            safe = stat.S_ISDIR(found.st_mode) and found.st_uid in (0, me) and (not writers or found.st_mode & stat.S_ISVTX)
            if not safe or (path == self.directory and (found.st_uid != me or writers)):
                raise FaultError(
                    f"{path} must be a directory that only the user {me} and root can write to, because scripts in {self.directory} are run"
                )
        return True

    def create_directory(self) -> None:
        """Create the directory, accessible only to its owner."""
        self.directory.parent.mkdir(mode=0o755, parents=True, exist_ok=True)
        self.directory.mkdir(mode=0o700, exist_ok=True)
        self.verify_directory_if_present()
        self.directory.chmod(0o700)

    def script_path(self, fault: str) -> Path:
        """Return the path of a fault's rollback script."""
        name: str = rollback.script_name(fault)
        return self.directory / name

    def write_script(self, fault: str, text: str) -> Path:
        """Write a rollback script atomically and durably, so that it survives a power loss."""
        path = self.script_path(fault)
        atomic_files.write(path, text.encode(), 0o700, durable=True)
        folder = os.open(self.directory, os.O_RDONLY)
        os.fsync(folder)
        os.close(folder)
        return path

    def list_pending_faults(self) -> list[str]:
        """Return the faults that have a rollback script, newest first."""
        found = []
        for path in self.directory.glob("undo-*.sh"):
            name = rollback.fault_name_from_script(path.name)
            if name and path.is_file() and not path.is_symlink():
                found.append((path.stat().st_mtime_ns, name))
        return [name for _, name in sorted(found, reverse=True)]

    def read_journal(self) -> list[dict[str, Any]]:
        """Return the most recent journal entries."""
        try:
            with self.journal.open("rb") as file:
                lines = read_last_bytes(file, JOURNAL_BYTES).decode("utf-8", "replace").splitlines()
        except FileNotFoundError:
            return []
        entries: list[dict[str, Any]] = rollback.parse_journal(lines)
        return entries

    def append_to_journal(self, event: str, **more: Any) -> None:
        """Append to the journal."""
        flags = os.O_WRONLY | os.O_APPEND | os.O_CREAT | os.O_NOFOLLOW
        with os.fdopen(os.open(self.journal, flags, 0o600), "a", encoding="utf-8") as file:
            file.write(rollback.format_journal_line(event, time.time(), **more))

    def trim_journal(self) -> None:
        """Trim the journal to its last JOURNAL_BYTES if it has grown to twice that size."""
        if self.journal.stat().st_size > 2 * JOURNAL_BYTES:
            with self.journal.open("rb") as file:
                kept = read_last_bytes(file, JOURNAL_BYTES).partition(b"\n")[2]
            atomic_files.write(self.journal, kept, 0o600)
