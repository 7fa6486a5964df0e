"""Stores the results of builds in ~/.cache/sparkd, and provides temporary files."""

from __future__ import annotations

import contextlib
import hashlib
import os
import shutil
import tempfile
import time
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

from .platforms import Platform

#: Seconds after which an unused file is deleted from the cache.
RETENTION_S = 14 * 24 * 3600
#: Stored by 0.5.0 or earlier: entries that may have public packages, which were selected after a rejected login.
#: This part of every key invalidates those entries.
_KEY_VERSION = 2


@dataclass(frozen=True)
class Cache:
    """The cache entries for one platform. The directory `temporary` is deleted after the build."""

    directory: Path
    temporary: Path
    platform: Platform

    def create_temporary_directory(self) -> Path:
        """Return a new temporary directory."""
        return Path(tempfile.mkdtemp(dir=self.temporary))

    def write_temporary_file(self, name: str, text: str) -> Path:
        """Write a temporary file, and return its path."""
        path = self.create_temporary_directory() / name
        path.write_text(text, "utf-8")
        return path

    def entry_path(self, *key: object) -> Path:
        """Return the path of the entry for a key. The entry may not exist."""
        return self.directory / hashlib.sha256(repr((_KEY_VERSION, str(self.platform), key)).encode()).hexdigest()

    def store_entry(self, entry: Path, text: str) -> None:
        """Replace an entry atomically."""
        _sync_and_rename(self.write_temporary_file("entry", text), entry)

    def find_archive(self, key: str) -> Path | None:
        """Return the archive for a key if it exists, and mark it as used."""
        archive = next(self.directory.glob(f"{key}.*.zip"), None)
        if archive:
            archive.touch()
        return archive

    def store_archive(self, key: str, archive: Path) -> Path:
        """Move an archive into the cache as KEY.SHA256.zip, and return its new path."""
        return _sync_and_rename(archive, self.directory / f"{key}.{file_sha256(archive)}.zip")


def _sync_and_rename(temporary: Path, entry: Path) -> Path:
    """Flush a file to disk and rename it. Otherwise a power cut could leave an empty entry, which later builds would use."""
    with temporary.open("r+b") as file:
        os.fsync(file.fileno())
    return temporary.replace(entry)


@contextlib.contextmanager
def open_cache(platform: Platform) -> Iterator[Cache]:
    """Provide the cache for one build. Afterwards, delete the temporary files and the expired entries."""
    directory = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache").absolute() / "sparkd" / "requirements"
    directory.mkdir(mode=0o700, parents=True, exist_ok=True)
    try:
        with tempfile.TemporaryDirectory(dir=directory) as temporary:
            yield Cache(directory, Path(temporary).resolve(), platform)
    finally:
        _delete_expired(directory)


def _delete_expired(directory: Path) -> None:
    for path in directory.iterdir():
        with contextlib.suppress(OSError):  # Another build may delete the same entry.
            if path.stat().st_mtime >= time.time() - RETENTION_S:
                continue
            if path.is_dir():
                shutil.rmtree(path)
            else:
                path.unlink()


def file_sha256(path: Path) -> str:
    """Return the SHA-256 hash of a file."""
    with path.open("rb") as file:
        return hashlib.file_digest(file, "sha256").hexdigest()
