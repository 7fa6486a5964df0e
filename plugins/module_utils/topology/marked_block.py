"""Read and replace the managed block in a file whose other lines belong to the user. No I/O."""

from __future__ import annotations

from collections.abc import Sequence

BEGIN = "# BEGIN spark-ha"
END = "# END spark-ha"


def split_managed_block(text: str) -> tuple[list[str], list[str]]:
    """Return the lines outside and inside the block. Lines after a BEGIN marker without an END marker count as outside."""
    outside: list[str] = []
    block: list[str] = []
    pending: list[str] | None = None
    for line in text.splitlines():
        mark = line.strip()
        if mark == BEGIN:
            outside += pending or []
            pending = []
        elif mark == END:
            block += pending or []
            pending = None
        elif pending is None:
            outside.append(line)
        else:
            pending.append(line)
    return outside + (pending or []), block


def append_managed_block(outside: Sequence[str], block: Sequence[str]) -> str:
    """Return the file's text with the block at the end, or an empty string if there are no lines."""
    lines = [*outside, *([BEGIN, *block, END] if block else [])]
    return "\n".join(lines) + "\n" if lines else ""
