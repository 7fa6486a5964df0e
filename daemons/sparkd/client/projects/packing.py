"""Step 5: packs files so that equal content gives an equal archive."""

from __future__ import annotations

import shutil
import stat
import zipfile
from collections.abc import Mapping
from pathlib import Path
from typing import IO, TYPE_CHECKING

if TYPE_CHECKING:  # --working-dir needs only `write_reproducible_zip`, and starts faster without these modules.
    from .cache import Cache
    from .values import Installation


def pack_installation(installation: Installation, cache: Cache) -> Path:
    """Return the cached archive of an installation. Write the archive if it is missing."""
    if installation.cached_archive:
        return installation.cached_archive
    archive = cache.create_temporary_directory() / "packages.zip"
    with archive.open("wb") as file:
        write_reproducible_zip(dict(installation.files), file)
    return cache.store_archive(installation.key, archive)


def write_reproducible_zip(files: Mapping[str, Path], target: IO[bytes]) -> None:
    """Write a zip archive without times or owners. Raises OSError."""
    with zipfile.ZipFile(target, "w") as archive:
        for name, path in sorted(files.items()):
            entry = zipfile.ZipInfo(name)
            status = path.stat()
            entry.external_attr = (stat.S_IFMT(status.st_mode) | (0o755 if status.st_mode & stat.S_IXUSR else 0o644)) << 16
            if name.endswith("/"):
                archive.writestr(entry, b"")
                continue
            entry.file_size = status.st_size
            entry.compress_type = zipfile.ZIP_DEFLATED
            entry._compresslevel = 1  # type: ignore[attr-defined]  # The default level takes three times as long.
            with path.open("rb") as source, archive.open(entry, "w") as packed:
                shutil.copyfileobj(source, packed)
