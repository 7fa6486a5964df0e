"""Replaces files that have several writers.

coordination.files.replace_atomically serves files with one writer, and also flushes them to disk.
"""

from __future__ import annotations

import os
import tempfile
from pathlib import Path


def replace_atomically(path: Path, text: str, mode: int = 0o600) -> None:
    """Replace a file atomically, through a temporary file with a unique name. The umask does not apply to `mode`. Raises OSError."""
    handle, name = tempfile.mkstemp(prefix=".", dir=path.parent)
    temporary = Path(name)
    try:
        with os.fdopen(handle, "w", encoding="utf-8") as file:
            os.fchmod(handle, mode)
            file.write(text)
        temporary.replace(path)
    finally:
        temporary.unlink(missing_ok=True)
