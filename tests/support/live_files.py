"""Search a directory in which a worker may be deleting files. Path.rglob fails if a subdirectory disappears."""

import contextlib
from pathlib import Path

from sparkd.processes.disk import trees


def find(directory: Path, pattern: str = "*") -> list[Path]:
    """Return the paths below a directory whose last components match a pattern."""
    return [path for path, _ in trees.walk_tree(directory) if path != directory and path.match(pattern)]


def contents(directory: Path) -> dict[Path, bytes]:
    """Return the contents of each file below a directory."""
    found = {}
    for path in filter(Path.is_file, find(directory)):
        with contextlib.suppress(FileNotFoundError):
            found[path] = path.read_bytes()
    return found
