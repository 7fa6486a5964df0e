"""Parses sizes in Spark's syntax, such as 512m. No I/O.

Source: org.apache.spark.network.util.JavaUtils.byteStringAs.
"""

from __future__ import annotations

import re

SIZE_UNITS = {"b": 1, "k": 1 << 10, "kb": 1 << 10, "m": 1 << 20, "mb": 1 << 20, "g": 1 << 30, "gb": 1 << 30}
SIZE_UNITS |= {"t": 1 << 40, "tb": 1 << 40, "p": 1 << 50, "pb": 1 << 50}
_SIZE = re.compile(r"([0-9]{1,18})([a-z]+)?")  # A longer number may not fit into Java's long.
_MEMORY = re.compile(r"[1-9][0-9]{0,17}[kmgt]b?", re.IGNORECASE)


def parse_size(text: str, unit: str = "b") -> int:
    """Parse a size and return it in bytes. `unit` applies to a number without a suffix. Raises ValueError."""
    match = _SIZE.fullmatch(text.strip().lower())
    suffix = (match.group(2) or unit) if match else ""
    if match is None or suffix not in SIZE_UNITS:
        raise ValueError("a whole number and a unit: b, k, m, g, t or p (kb, mb, ... mean the same), as in 512m or 2g")
    return int(match.group(1)) * SIZE_UNITS[suffix]


def is_memory_size(text: str) -> bool:
    """Return whether a text is a positive size with the unit k, m, g or t."""
    return bool(_MEMORY.fullmatch(text))
