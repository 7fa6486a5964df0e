"""Format numbers, times and text for display."""

from __future__ import annotations

import math
import re
from collections.abc import Sequence
from typing import Any

_CONTROL = re.compile("[\x00-\x08\x0b-\x1f\x7f-\x9f\ud800-\udfff\ufffe\uffff\u202a-\u202e\u2066-\u2069]")


def replace_control_characters(text: str) -> str:
    """Replace terminal control characters and bidirectional overrides. Newlines and tabs are kept."""
    return _CONTROL.sub("\N{REPLACEMENT CHARACTER}", text)


def to_single_line(value: Any) -> str:
    """Return a value as a single line of printable text.

    Values may come from a remote host. A newline in such a value could otherwise be used to forge a line of the report.
    """
    return replace_control_characters(" ".join(str(value).split()))


def format_name_list(names: Sequence[str], limit: int = 6) -> str:
    """Return ``a, b and c``. A long list is truncated and ends with the number of omitted names."""
    if len(names) > limit:
        return f"{', '.join(names[:limit])} and {len(names) - limit} more"
    if len(names) < 2:
        return "".join(names)
    return f"{', '.join(names[:-1])} and {names[-1]}"


def format_measurement(value: Any) -> str:
    """Format a value compactly. None and non-finite numbers become a dash."""
    if value is None:
        return "\N{EN DASH}"
    if isinstance(value, float):
        return f"{value:g}" if math.isfinite(value) else "\N{EN DASH}"
    return str(value)


def to_float_or_none(value: Any) -> float | None:
    """Return the value as a float, or None if it is not a number of plausible size."""
    if isinstance(value, bool) or not isinstance(value, int | float) or not abs(value) < 1e15:
        return None
    return float(value)


def format_duration(value: float) -> str:
    """Format a duration, such as "0.92 s", "37.2 s" or "3 min 5 s"."""
    if abs(value) < 9.95:
        return f"{value:.2f}".rstrip("0").rstrip(".") + " s"
    if abs(value) < 119.95:
        return f"{value:.1f}".removesuffix(".0") + " s"
    minutes, rest = divmod(round(abs(value)), 60)
    return f"{minutes} min {rest} s" if rest else f"{minutes} min"


def format_time_offset(value: float) -> str:
    """Format a time offset with its sign, such as "+5.3 s" or "0 s"."""
    if abs(value) < 0.005:
        return "0 s"
    return ("+" if value > 0 else "\N{MINUS SIGN}") + format_duration(abs(value))


def format_timestamp(time: str) -> str:
    """Format a report's ISO 8601 timestamp for display."""
    return time.replace("T", " ").replace("+00:00", " UTC")
