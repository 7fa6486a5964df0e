"""Human-readable formatting for the web UI: times, sizes, states, safe links and redacted command lines. No I/O."""

from __future__ import annotations

import re
import shlex
from collections.abc import Sequence
from datetime import UTC, datetime
from typing import Final
from urllib.parse import quote, urlsplit

from ...shared.secret_keys import REDACTED as REDACTED
from ...shared.secret_keys import redact_arguments as redact_arguments
from ...shared.secret_keys import truncate_arguments

#: CSS class for each state: good, calm (completed or standby), wait, bad or off. The state name is always shown with the colour.
_TONES: Final = {
    "ALIVE": "good",
    "RUNNING": "good",
    "ACTIVE": "good",
    "COMPLETE": "calm",
    "FINISHED": "calm",
    "EXITED": "calm",
    "STANDBY": "calm",
    "RECOVERING": "wait",
    "COMPLETING_RECOVERY": "wait",
    "SUBMITTED": "wait",
    "WAITING": "wait",
    "RELAUNCHING": "wait",
    "LAUNCHING": "wait",
    "UNKNOWN": "wait",
    "DISCONNECTED": "wait",
    "DECOMMISSIONED": "off",
    "KILLED": "off",
    "PAUSED": "wait",
    "BLOCKED": "bad",
    "MISSED": "bad",
    "QUEUED": "wait",
    "SKIPPED": "off",
    "DISMISSED": "off",
    "LATE": "wait",
    "PROBLEM": "bad",
    "CANNOT RUN": "bad",
    "CRASH LOOP": "bad",
    "EXCLUDED": "bad",
    "MISSING": "bad",
    "DEAD": "bad",
    "LOST": "bad",
    "FAILED": "bad",
    "ERROR": "bad",
}

_ANSI: Final = re.compile(r"\x1b(?:\[[0-9;?]*[ -/]*[@-~]|\][^\x07\x1b]*(?:\x07|\x1b\\)?|[@-Z\\^_])")
_CONTROL: Final = re.compile(r"[\x00-\x08\x0b\x0c\x0e-\x1f\x7f]")
#: Matches a command-line option, and its value if that is KEY=VALUE or a size. A period at the end belongs to the sentence.
_OPTION: Final = re.compile(r"(?<![\w-])(--[a-z][a-z-]*(?: [\w.]+=[\w.]*\w| \d+[a-z]?\b)?)")


def state_css_class(state: str) -> str:
    """Return the CSS class that sets a state's colour."""
    return _TONES.get(state, "off")


def format_duration(ms: int) -> str:
    """Format a duration with at most two units, such as "250 ms", "4 s", "3 min 5 s" or "5 d 3 h"."""
    if ms < 1000:
        return f"{max(ms, 0)} ms"
    seconds = ms // 1000
    for size, name, low, low_name in ((86400, "d", 3600, "h"), (3600, "h", 60, "min"), (60, "min", 1, "s")):
        if seconds >= size:
            rest = seconds % size // low
            return f"{seconds // size} {name}" + (f" {rest} {low_name}" if rest else "")
    return f"{seconds} s"


def format_weekday(time: str) -> str:
    """Return the weekday of a time in RFC 3339 format, such as "Mon". It reveals a wrong weekday number in a cron expression."""
    return f"{datetime.fromisoformat(time):%a}"


def format_time_to_minute(time: str) -> str:
    """Format a time in RFC 3339 format to the minute, with its offset, such as "2027-01-31 02:00 +01:00"."""
    return f"{time[:10]} {time[11:16]} {time[19:]}"


def format_time_ago(ms: int, now_ms: int) -> str:
    """Format a past time as "now", "12 s ago" or "3 min ago". A future time, caused by clock skew, is "now"."""
    seconds = max(now_ms - ms, 0) // 1000
    if seconds < 2:
        return "now"
    for size, name in ((86400, "d"), (3600, "h"), (60, "min")):
        if seconds >= size:
            return f"{seconds // size} {name} ago"
    return f"{seconds} s ago"


def format_utc_time(ms: int) -> str:
    """Format Unix milliseconds as a UTC date and time. An out-of-range value is shown as a number."""
    try:
        return datetime.fromtimestamp(ms / 1000, UTC).strftime("%Y-%m-%d %H:%M:%S UTC")
    except (OverflowError, ValueError, OSError):
        return f"{ms} ms"


def format_iso_time(ms: int) -> str:
    """Format Unix milliseconds for HTML's datetime attribute, or return "" if the value is out of range."""
    try:
        return datetime.fromtimestamp(ms / 1000, UTC).strftime("%Y-%m-%dT%H:%M:%SZ")
    except (OverflowError, ValueError, OSError):
        return ""


def format_mebibytes(mebibytes: int) -> str:
    """Format a size in MiB with a suitable unit, such as "512 MiB" or "1.5 GiB"."""
    value, unit = float(mebibytes), "MiB"
    for bigger in ("GiB", "TiB"):
        if value < 1024:
            break
        value, unit = value / 1024, bigger
    return f"{value:.1f}".removesuffix(".0") + f" {unit}"


def format_bytes(count: int) -> str:
    """Format a size in bytes with a suitable unit, such as "1.5 KiB"."""
    value, unit = float(count), "B"
    for bigger in ("KiB", "MiB", "GiB", "TiB"):
        if value < 1024:
            break
        value, unit = value / 1024, bigger
    return f"{value:.1f}".removesuffix(".0") + f" {unit}"


def clamped_percent(used: float, total: float) -> float:
    """Return `used` as a percentage of `total`, rounded to one decimal and clamped to 0-100. Return 0 if `total` is 0."""
    return round(min(max(100.0 * used / total, 0.0), 100.0), 1) if total > 0 else 0.0


def safe_url(url: str) -> str:
    """Return the URL if it is a plain http(s) URL, or else "". Link targets come from other processes and are untrusted."""
    try:
        parts = urlsplit(url)
        port = parts.port
    except ValueError:
        return ""
    if parts.scheme not in ("http", "https") or not parts.hostname or parts.username is not None or port == 0:
        return ""
    return url.rstrip("/") if re.fullmatch(r"[A-Za-z0-9:/._~\[\]%-]+", url) else ""


def url_origin(url: str) -> str:
    """Return the scheme://host:port of a safe URL, or "" if the URL is unsafe."""
    if not safe_url(url):
        return ""
    parts = urlsplit(url)
    return f"{parts.scheme}://{parts.netloc}"


def job_page_path(job_id: str, is_driver: bool) -> str:
    """Return the path of a driver's or an application's page, relative to the root of the leader's web UI."""
    return ("driver/?driverId=" if is_driver else "app/?appId=") + quote(job_id, safe="")


def split_command_line(command: str) -> list[str]:
    """Split a command line produced by shlex.join. If truncation left an open quote, split on spaces instead."""
    try:
        return shlex.split(command)
    except ValueError:
        return command.split(" ")


def format_redacted_command(arguments: Sequence[str], limit: int = 2000) -> str:
    """Return the arguments as a redacted, shell-quoted command line of at most `limit` characters."""
    quoted = (
        word if re.fullmatch(r"[\w@%+=:,./()…-]+", word) else "'" + word.replace("'", "'\\''") + "'"
        for word in redact_arguments(truncate_arguments(arguments, limit))
    )
    return truncate_with_ellipsis(" ".join(quoted), limit)


def split_around_cli_options(text: str) -> list[str]:
    """Split a text into parts, of which every second part is a command-line option."""
    return _OPTION.split(text)


def truncate_with_ellipsis(text: str, limit: int) -> str:
    """Truncate the text to `limit` characters, ending with an ellipsis if it was too long."""
    return text if len(text) <= limit else text[: limit - 1] + "…"


def elide_middle(text: str, limit: int) -> str:
    """Shorten a text to `limit` characters by omitting its middle. Generated names often differ only at their end."""
    if len(text) <= limit:
        return text
    end = limit // 3
    return f"{text[: limit - end - 1]}…{text[-end:]}"


def format_as_sentence(text: str) -> str:
    """Return a phrase with a capital first letter and a final period."""
    return text[:1].upper() + text[1:] + ("." if text and not text.endswith((".", "…")) else "")


#: Unicode bidirectional control characters (UAX #9, 2.1 to 2.6). In a submitted name, they could reorder the surrounding text on the page.
_DIRECTIONS: Final = dict.fromkeys((*range(0x202A, 0x202F), *range(0x2066, 0x206A)), "\N{REPLACEMENT CHARACTER}")
_MARKS: Final = dict.fromkeys((0x200E, 0x200F, 0x061C))  # Invisible direction marks, normal in Hebrew and Arabic. Removed silently.


def neutralize_bidi_controls(value: object) -> object:
    """Neutralize Unicode bidirectional controls in a string, and return other values unchanged. Applied to all template output."""
    if type(value) is not str or value.isascii():
        return value
    return value.translate(_DIRECTIONS | _MARKS)


def decode_log_for_display(text: bytes) -> str:
    """Decode a log slice for display, without ANSI escape sequences, control characters or a partial leading character."""
    begin = 0
    while begin < min(3, len(text)) and text[begin] & 0xC0 == 0x80:  # Skip the tail of a UTF-8 character that began before the slice.
        begin += 1
    return (
        _CONTROL.sub("\N{REPLACEMENT CHARACTER}", _ANSI.sub("", text[begin:].decode("utf-8", "replace")))
        .replace("\r\n", "\n")
        .replace("\r", "\n")
    )
