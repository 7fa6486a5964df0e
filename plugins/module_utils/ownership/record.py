"""Read and write the ownership record of a host."""

from __future__ import annotations

import json
from dataclasses import dataclass, field
from pathlib import Path

from .. import atomic_files

DIRECTORY = "/var/lib/spark-ha"
FILE = f"{DIRECTORY}/ownership.json"
#: This sentence identifies a generated file. Every release writes it in spark-env.sh and the Spark units. Compare it in lower case.
HEADER = "change the inventory and run site.yml instead"
#: This file identifies a directory that the roles have unpacked.
MARKER = ".artifact.sha256"


@dataclass
class Record:
    """What this project owns on a host.

    ``owned`` has paths, and accounts as user:NAME and group:NAME.
    ``preserved`` has the paths that existed before this project used them. A path that ends in / is a directory without its contents.
    ``tracked`` has the directories in which ownership is recorded per file.
    """

    owned: set[str] = field(default_factory=set)
    preserved: set[str] = field(default_factory=set)
    tracked: set[str] = field(default_factory=set)

    def is_in_tracked_directory(self, path: Path) -> bool:
        """Return whether a path is in a directory in which ownership is recorded per file."""
        return any(str(parent) in self.tracked for parent in path.parents)


def load(file: Path) -> Record:
    """Return the stored record. A missing or damaged record is empty, and ownership is then derived from the files on the host."""
    try:
        stored = json.loads(file.read_text(encoding="utf-8"))
        return Record(set(stored["owned"]), set(stored["preserved"]), set(stored["tracked"]))
    except (OSError, ValueError, KeyError, TypeError):
        return Record()


def to_json(record: Record) -> str:
    """Return the record as JSON."""
    return json.dumps({name: sorted(values) for name, values in vars(record).items()}, indent=1) + "\n"


def save(record: Record, file: Path) -> None:
    """Replace the stored record atomically. Raises OSError."""
    file.parent.mkdir(mode=0o755, parents=True, exist_ok=True)
    atomic_files.write(file, to_json(record).encode(), durable=True)
