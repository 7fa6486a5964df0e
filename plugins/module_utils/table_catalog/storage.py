"""Read the directories of a warehouse that is mounted, or that has a Hadoop URL."""

from __future__ import annotations

import os
import pwd
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from ..untrusted_files import switch_effective_user
from .jvm import Jvm
from .tables import Entry


class MountedStorage:
    """Reads each directory as its owner, because separate users' tables are private, and NFS may map root to an unprivileged user."""

    def list_directory(self, path: str) -> list[Entry]:
        """Return the entries of a directory. Raises OSError."""
        with switch_effective_user(_find_path_owner(Path(path))), os.scandir(path) as entries:
            return [Entry(entry.name, entry.is_dir()) for entry in entries]

    def is_directory(self, path: str) -> bool:
        """Return whether a path exists and is a directory. Raises OSError."""
        with switch_effective_user(_find_path_owner(Path(path))):
            return Path(path).is_dir()


class HadoopStorage:
    """Reads directories with the file systems and the credentials of a Spark session."""

    def __init__(self, jvm: Jvm, session: Any) -> None:
        self._jvm = jvm
        self._configuration = session.sparkContext().hadoopConfiguration()

    def list_directory(self, path: str) -> Iterator[Entry]:
        """Yield the entries of a directory. Raises OSError."""
        with self._jvm.convert_java_errors(OSError):
            location = self._jvm.classes.org.apache.hadoop.fs.Path(path)
            statuses = location.getFileSystem(self._configuration).listStatusIterator(location)
            while statuses.hasNext():
                status = statuses.next()
                yield Entry(status.getPath().getName(), status.isDirectory())

    def is_directory(self, path: str) -> bool:
        """Return whether a path exists and is a directory. Raises OSError."""
        with self._jvm.convert_java_errors(OSError):
            location = self._jvm.classes.org.apache.hadoop.fs.Path(path)
            return bool(location.getFileSystem(self._configuration).isDirectory(location))


def _find_path_owner(path: Path) -> pwd.struct_passwd | None:
    """Return the owner of a path or of its nearest visible parent, or None if the owner has no account."""
    try:
        return pwd.getpwuid(path.stat().st_uid)
    except KeyError:
        return None
    except OSError:
        return _find_path_owner(path.parent)
