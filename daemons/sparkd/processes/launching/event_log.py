"""Derive a driver's event log settings for this host. The only I/O is a check that the log directory exists."""

from __future__ import annotations

import logging
from collections.abc import Mapping
from pathlib import Path
from urllib.parse import unquote

log = logging.getLogger(__name__)

PREFIX = "spark.eventLog."
ENABLED = f"{PREFIX}enabled"
DIRECTORY = f"{PREFIX}dir"


def event_log_properties(driver_id: str, given: Mapping[str, str], defaults: Mapping[str, str]) -> dict[str, str]:
    """Return the event log properties to add to a driver's own properties.

    `given` holds the submitted properties, and `defaults` holds this host's spark-defaults.conf. If `given` omits spark.eventLog.enabled,
    the driver inherits the event log settings in `defaults`.

    A SparkContext fails if its event log directory is missing, and the submitter cannot predict which host runs the driver. Event logging
    is therefore turned off if this host lacks the directory.
    """
    own = {} if ENABLED in given else {key: value for key, value in defaults.items() if key.startswith(PREFIX) and key not in given}
    merged = {**own, **given}
    if merged.get(ENABLED, "").strip().lower() != "true":
        return own
    path = to_local_path(merged.get(DIRECTORY, "/tmp/spark-events"))  # noqa: S108 Spark's own default
    if path is None or path.is_dir():
        return own
    log.warning("event=no_event_log driver=%s directory=%s why=the directory does not exist on this host", driver_id, path)
    return own | {ENABLED: "false"}


def to_local_path(text: str) -> Path | None:
    """Return the local path for a path or file: URL, or None for a URL with any other scheme."""
    scheme, colon, rest = text.partition(":")
    if colon and "/" not in scheme:
        return Path(unquote("/" + rest.lstrip("/"))) if scheme.lower() == "file" else None
    return Path(text)
