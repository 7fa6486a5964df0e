"""Reads a private file of secret URLs with names, for the heartbeats of schedules and for notifications."""

from __future__ import annotations

from pathlib import Path

from ..core.schedule_records import validate_schedule_name
from ..shared.health import is_valid_heartbeat_url
from .files import FileProblem, read_private_text


def read_named_urls(path: Path) -> dict[str, str]:
    """Return the URLs by name from a file whose lines have the form NAME URL. Raises FileProblem."""
    urls = {}
    for number, line in enumerate(read_private_text(path).splitlines(), 1):
        words = line.split()
        if not words or words[0].startswith("#"):
            continue
        if len(words) != 2 or validate_schedule_name(words[0]) or not is_valid_heartbeat_url(words[1]) or words[0] in urls:
            raise FileProblem(f"{path}, line {number}: expected NAME URL, with a unique name and an http:// or https:// URL")
        urls[words[0]] = words[1]
    return urls
