"""Read the notices that a driver reports for its status.

The driver appends UTF-8 lines of the form "KIND TEXT" to the file that SPARKD_NOTICES_FILE names. The kind is "info", "warning", or
"final" if a retry cannot help. The job controls the file, so its type, size and content are untrusted.
"""

from __future__ import annotations

import os
import re
import stat
from pathlib import Path

from ..core.values import Notices

#: The name in the driver's directory. The leading dot hides the file from the list of the driver's new files (job_files.py).
FILE = ".sparkd-notices"
#: These limits bound each heartbeat and the driver's stored record.
MAX_TEXTS = 10
MAX_TEXT_BYTES = 1000
#: The worker reads this many bytes from the start of the file, and as many from the end, where a final notice usually is.
READ_BYTES = 512 * 1024
_ELLIPSIS = "..."
#: This line replaces the middle of a large file.
_GAP = b"\n...\n"
#: A line without a newline does not match, because the driver may still be writing that line.
_LINE = re.compile(rb"^(info|warning|final) (.+)\n", re.MULTILINE)


def read_notices(directory: Path) -> Notices | None:
    """Return the notices in a driver's directory, or None if there are none or the file is not a readable regular file."""
    return parse_notices(read_untrusted_file(directory / FILE) or b"")


def read_untrusted_file(path: Path) -> bytes | None:
    """Return the lines of a file that a job controls, or None if it is not a readable regular file."""
    try:
        descriptor = os.open(path, os.O_RDONLY | os.O_NOFOLLOW | os.O_NONBLOCK)
        try:
            return _read_head_and_tail(descriptor)
        finally:
            os.close(descriptor)
    except OSError:
        return None


def _read_head_and_tail(descriptor: int) -> bytes | None:
    """Return a file's content, without the lines in the middle of a large file. Raises OSError."""
    status = os.fstat(descriptor)
    if not stat.S_ISREG(status.st_mode) or status.st_nlink > 1:  # A hard link could lead to a file that only the worker may read.
        return None
    if status.st_size <= 2 * READ_BYTES:
        return os.pread(descriptor, status.st_size, 0)
    first_lines = os.pread(descriptor, READ_BYTES, 0).rpartition(b"\n")[0]
    last_lines = os.pread(descriptor, READ_BYTES, status.st_size - READ_BYTES).partition(b"\n")[2]
    return first_lines + _GAP + last_lines


def parse_notices(content: bytes) -> Notices | None:
    """Return the first distinct notices, with warnings before information, and the first final notice. None if no line is a notice."""
    lines = sorted(_LINE.findall(content), key=lambda line: line[0] == b"info")
    distinct = list(dict.fromkeys(text for _, text in lines))
    final = next((text for kind, text in lines if kind == b"final"), None)
    kept = distinct[:MAX_TEXTS]
    if final is not None and final not in kept:
        kept.append(final)
    texts = tuple(filter(None, map(sanitize_and_truncate, kept)))
    if not texts:
        return None
    return Notices(texts, omitted=len(distinct) - len(kept), final=sanitize_and_truncate(final) if final else "")


def sanitize_and_truncate(raw: bytes, max_bytes: int = MAX_TEXT_BYTES) -> str:
    """Return a text without control characters, and with at most `max_bytes` bytes."""
    text = "".join(filter(str.isprintable, raw[: max_bytes + 1].decode(errors="replace"))).strip()
    encoded = text.encode()
    if max(len(raw), len(encoded)) <= max_bytes:
        return text
    return encoded[: max_bytes - len(_ELLIPSIS)].decode(errors="ignore") + _ELLIPSIS
