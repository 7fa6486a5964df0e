"""Read and write files in a user's home directory."""

from __future__ import annotations

import errno
import os
from pathlib import Path

from .. import atomic_files, untrusted_files
from ..untrusted_files import switch_effective_user as switch_effective_user

#: The size limit of a file, in bytes. known_hosts needs about 1 kB for each host.
LIMIT = 64 << 20


def read_user_file(path: Path, retries: int = 5) -> str:
    """Return the file's text, or an empty string if the file is missing. Raises OSError."""
    try:
        # The user's own symlinks are harmless while acting as that user.
        return str(untrusted_files.read_bytes(Path(os.path.realpath(path)), LIMIT).decode())
    except FileNotFoundError:
        return ""
    except OSError as error:
        # NFS reports ESTALE if another host replaces the file between the open and the read.
        if error.errno != errno.ESTALE or not retries:
            raise
        return read_user_file(path, retries - 1)


def write_user_file(path: Path, text: str) -> None:
    """Replace the file atomically, with mode 0600. Raises OSError."""
    path.parent.mkdir(mode=0o700, exist_ok=True)
    atomic_files.write(path, text.encode(), 0o600, durable=True)
