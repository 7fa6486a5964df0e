"""Unpacks untrusted zip and tar archives.

Symbolic links may point anywhere, because a packed virtual environment links to the host's Python. They are created last, when all
directories and files exist, so nothing is ever written through a link.
"""

from __future__ import annotations

import lzma
import shutil
import stat
import tarfile
import zipfile
import zlib
from collections.abc import Callable
from pathlib import Path
from typing import IO

from ..core.uploads import is_safe_relative_path
from .transfer import CHUNK

#: Each entry counts as this many further bytes, which limits the number of entries.
ENTRY_BYTES = 4096


class BadArchive(Exception):
    """An archive is damaged, or has an entry that is not allowed."""


def unpack(archive: Path, target: Path, count: Callable[[int], None]) -> None:
    """Create the directory `target` from an archive, completely or not at all. Raises BadArchive, OSError.

    `count` is called with the number of bytes before they are written, and can raise an exception to stop.
    """
    root = target.with_name(f".{target.name}.unpacking")
    shutil.rmtree(root, ignore_errors=True)
    root.mkdir()
    links: dict[Path, str] = {}

    def prepare_entry_path(name: str) -> Path:
        count(ENTRY_BYTES)
        if not is_safe_relative_path(name):
            raise BadArchive(f"the entry {name[:200]!r} is outside the archive's directory")
        (root / name).parent.mkdir(parents=True, exist_ok=True)
        return root / name

    def write_entry_file(path: Path, source: IO[bytes], mode: int) -> None:
        with source, path.open("wb") as file:
            while chunk := source.read(CHUNK):
                count(len(chunk))
                file.write(chunk)
        if mode & stat.S_IXUSR:
            path.chmod(path.stat().st_mode | 0o110)

    try:
        if not tarfile.is_tarfile(archive):  # A tar file that ends with a zip file would pass is_zipfile.
            with zipfile.ZipFile(archive) as zipped:
                for entry in zipped.infolist():
                    path = prepare_entry_path(entry.filename)
                    path.mkdir(exist_ok=True) if entry.is_dir() else write_entry_file(path, zipped.open(entry), entry.external_attr >> 16)
        else:
            with tarfile.open(archive) as tar:
                for member in tar:
                    path = prepare_entry_path(member.name)
                    if member.isdir():
                        path.mkdir(exist_ok=True)
                    elif member.issym():
                        links[path] = member.linkname
                    elif member.islnk():
                        path.hardlink_to(prepare_entry_path(member.linkname))
                    elif member.isfile() and (source := tar.extractfile(member)):
                        write_entry_file(path, source, member.mode)
        for path, destination in links.items():
            path.symlink_to(destination)
        root.rename(target)
    except (zipfile.BadZipFile, tarfile.TarError, zlib.error, lzma.LZMAError, EOFError, RuntimeError, ValueError) as error:
        raise BadArchive(f"it is not a valid zip or tar archive: {error}") from error
    finally:
        shutil.rmtree(root, ignore_errors=True)
