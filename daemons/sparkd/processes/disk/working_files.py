"""Marker files next to a driver's logs, which record its unfetched `--output` paths and the deletion of its working files."""

from __future__ import annotations

import contextlib
import re
from collections.abc import Sequence
from pathlib import Path

#: This file exists if the worker has deleted the working files to free disk space.
DELETED = ".sparkd-deleted"
_UNFETCHED = ".sparkd-unfetched"
_KEPT = re.compile(rf"std(out|err)(\.[0-9]+)?|\.std(out|err)\.(anchor|errno)|{re.escape(DELETED)}")


def is_kept_after_cleanup(path: Path) -> bool:
    """Return whether an entry of a process's directory stays when the working files are deleted."""
    return bool(_KEPT.fullmatch(path.name))


def record_unfetched_outputs(logs: Path, outputs: Sequence[str]) -> None:
    """Record the paths that a client will fetch. Raises OSError."""
    (logs / _UNFETCHED).write_text("\0".join(outputs), "utf-8", "replace")


def has_unfetched_outputs(logs: Path) -> bool:
    """Return whether a client has not fetched all output yet."""
    try:
        return (logs / _UNFETCHED).is_file()
    except OSError:
        return False


def list_unfetched_outputs(logs: Path) -> list[str]:
    """Return the output paths that no client has fetched yet. Raises OSError."""
    try:
        return (logs / _UNFETCHED).read_text("utf-8", "replace").split("\0") if has_unfetched_outputs(logs) else []
    except FileNotFoundError:  # A client has just fetched the last path.
        return []


def mark_output_fetched(logs: Path, path: str) -> None:
    """Record that a client has received `path` completely."""
    with contextlib.suppress(OSError):
        if left := [name for name in list_unfetched_outputs(logs) if not Path(name).is_relative_to(path)]:
            record_unfetched_outputs(logs, left)
        else:
            (logs / _UNFETCHED).unlink()
