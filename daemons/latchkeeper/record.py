"""The file that records which ZooKeeper session and election node (latch) belong to the local master.

The latchkeeper daemon writes the file. After the master dies, `latchkeeper fence` reads the file and deletes that node.
"""

from __future__ import annotations

import json
import os
import tempfile
from dataclasses import asdict, dataclass, fields
from pathlib import Path

from .rules import LATCH

SIZE_LIMIT = 64 * 1024


@dataclass(frozen=True)
class Record:
    """A master process and its ZooKeeper election node (latch). Session ids and zxids are signed 64-bit integers, as in kazoo."""

    pid: int
    start: int  # Start time in clock ticks since boot. With the pid and boot id, it identifies the process.
    boot: str
    session: int
    node: str  # The name of the latch node.
    czxid: int
    zookeeper: str  # The ensemble and directory are recorded because the configuration may change later.
    zookeeper_dir: str
    url: str
    recorded_at: str


def parse(raw: bytes) -> Record:
    """Parse a record that `serialize_record` wrote. Raises ValueError for any other input."""
    try:
        value = json.loads(raw)
    except RecursionError:
        raise ValueError("not a record") from None
    if not isinstance(value, dict):
        raise ValueError("not a record")
    known = {field.name: field.type for field in fields(Record)}
    if set(value) != set(known):
        raise ValueError("the record's fields do not match this version of the latchkeeper")
    for name, kind in known.items():
        given = value[name]
        if (kind == "int" and (isinstance(given, bool) or not isinstance(given, int))) or (kind == "str" and not isinstance(given, str)):
            raise ValueError(f"{name}={given!r} has the wrong type")
    record = Record(**value)
    if record.pid < 2 or not record.session or not LATCH.fullmatch(record.node):
        raise ValueError("the record has an invalid pid, session or node")
    return record


def serialize_record(record: Record) -> bytes:
    """Serialize a record as JSON."""
    return json.dumps(asdict(record), indent=1).encode() + b"\n"


def load(path: str) -> Record | None:
    """Return the stored record, or None if it is missing or corrupt.

    Without a record, a dead master's election node cannot be identified, so it remains until its ZooKeeper session expires.
    """
    try:
        with Path(path).open("rb") as file:
            return parse(file.read(SIZE_LIMIT))
    except (OSError, ValueError):
        return None


def save(path: str, record: Record) -> None:
    """Store the record atomically. Raises OSError."""
    target = Path(path)
    handle, name = tempfile.mkstemp(dir=target.parent, prefix=".master-")
    try:
        with os.fdopen(handle, "wb") as file:
            file.write(serialize_record(record))
            file.flush()
            os.fsync(file.fileno())
        Path(name).chmod(0o644)  # The record has no secret, and status.yml reads it without root.
        Path(name).replace(target)
    except BaseException:
        Path(name).unlink(missing_ok=True)
        raise
