"""The supported lock formats.

To add a format, write a module lock_NAME.py with the two functions of `LockFormat`, and add a row to FORMATS. If `finding.UNSUPPORTED`
lists the format, remove it there. If its tool declares groups in a table of its own, add that table to `manifests._read_extras_and_groups`.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path

from . import lock_pipenv, lock_poetry, lock_pylock, lock_uv
from .platforms import Platform
from .tools import Tools
from .values import Locked, Project


@dataclass(frozen=True)
class LockFormat:
    """A lock format and its reader."""

    #: The file that --project finds in a project's directory.
    name: str
    #: Returns the content of `project.source` for the selected extras and groups. Raises OutdatedLock.
    read: Callable[[Project, Tools], Locked]
    #: Returns the command that writes the lock again, for error messages.
    lock_command: Callable[[Project, Platform], str]
    #: Patterns for other files in this format.
    patterns: tuple[str, ...] = ()

    def matches_file_name(self, path: Path) -> bool:
        """Return whether a file's name belongs to this format."""
        return any(path.match(pattern) for pattern in (self.name, *self.patterns))


#: A project with several locks gets the first.
FORMATS = (
    LockFormat("uv.lock", lock_uv.read_lock, lock_uv.lock_command, patterns=("*.py.lock",)),
    LockFormat("poetry.lock", lock_poetry.read_lock, lock_poetry.lock_command),
    LockFormat("pylock.toml", lock_pylock.read_lock, lock_pylock.lock_command, patterns=("pylock.*.toml",)),
    LockFormat("Pipfile.lock", lock_pipenv.read_lock, lock_pipenv.lock_command),
)


def is_lock_file(path: Path) -> bool:
    """Return whether a file has the name of a supported lock."""
    return any(lock.matches_file_name(path) for lock in FORMATS)


def detect_lock_format(path: Path) -> LockFormat:
    """Return the format of a supported lock."""
    return next(lock for lock in FORMATS if lock.matches_file_name(path))
