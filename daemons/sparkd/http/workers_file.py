"""Reads conf/workers. Each request reads the file again, because adding a worker restarts no master."""

from __future__ import annotations

from pathlib import Path


def read_worker_hosts(path: Path | None) -> list[str] | None:
    """Return the host of each line, or None if there is no such file. Blocks, and raises OSError."""
    if path is None:
        return None
    try:
        lines = path.read_text(encoding="utf-8-sig", errors="replace").splitlines()
    except FileNotFoundError:
        return None
    # Spark's scripts pass each entry to ssh, so an entry can start with a user name.
    hosts = [line.partition("#")[0].strip().rpartition("@")[2] for line in lines]
    return list(filter(None, hosts))
