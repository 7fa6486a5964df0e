"""Makes the shim's log writer fail as on a full disk."""

from __future__ import annotations

import os
from pathlib import Path

from sparkd.processes import shim


def drop_output(log: shim.Log) -> None:
    """Append output while every write to the log fails with ENOSPC."""
    writable = log.fd
    log.fd = os.open("/dev/full", os.O_WRONLY)
    log.append_to_log(b"dropped\n")
    os.close(log.fd)
    log.fd = writable


def write_log_with_gap(path: Path, after: bytes = b"") -> None:
    """Append the line `before`, drop a line, and then append `after` unless it is empty."""
    log = shim.Log(str(path), 1 << 20, 0)
    log.append_to_log(b"before\n")
    drop_output(log)
    if after:
        log.append_to_log(after)
    os.close(log.fd)
