"""The layout of the directory with a master's daily backups, and the age of the newest backup.

Each backup is a file TIME-CLUSTER_ID.json, with the time in UTC. A file gets such a name only after it was verified.
"""

from __future__ import annotations

import re
from dataclasses import dataclass
from datetime import UTC, datetime
from pathlib import Path

#: Names the directory in the environment of a master that has a backup timer.
ENVIRONMENT_VARIABLE = "SPARKD_BACKUP_DIR"
MAX_AGE_S = 2 * 86_400
#: The timer needs a running state store to write the first backup, or a backup that it missed while the master was stopped.
STARTUP_GRACE_S = 15 * 60
#: A file from further in the future was written with a wrong clock, and must not hide the failure of later backups.
CLOCK_TOLERANCE_S = 86_400

_TIME_FORMAT = "%Y%m%d-%H%M%S"
_FILE_NAME = re.compile(r"(?P<time>\d{8}-\d{6})-(?P<cluster_id>.+)\.json")


@dataclass(frozen=True, slots=True)
class BackupFile:
    """A backup's path, and the cluster id and the Unix time in its name."""

    path: Path
    cluster_id: str
    time_s: float


def backup_file_name(cluster_id: str, time_s: float) -> str:
    """Return the name of a cluster's backup from the Unix time `time_s`."""
    return f"{datetime.fromtimestamp(time_s, UTC).strftime(_TIME_FORMAT)}-{cluster_id}.json"


def list_backup_files(directory: Path) -> list[BackupFile]:
    """Return the backups of all cluster ids, newest first. Raises OSError."""
    backups = []
    for path in sorted(directory.iterdir(), reverse=True):
        if match := _FILE_NAME.fullmatch(path.name):
            try:
                written = datetime.strptime(match["time"], _TIME_FORMAT).replace(tzinfo=UTC)
            except ValueError:
                continue
            backups.append(BackupFile(path, match["cluster_id"], written.timestamp()))
    return backups


def newest_backup_age_s(directory: Path, now_s: float) -> float | None:
    """Return the age of the newest backup, or None if there is none or the directory cannot be read. This call blocks."""
    try:
        backups = list_backup_files(directory)
    except OSError:
        return None
    ages = [max(0.0, now_s - backup.time_s) for backup in backups if backup.time_s <= now_s + CLOCK_TOLERANCE_S]
    return min(ages, default=None)


def is_overdue(age_s: float | None, uptime_s: float) -> bool:
    """Return whether a master that started `uptime_s` ago should have a newer backup. `age_s` is the result of `newest_backup_age_s`."""
    return uptime_s > STARTUP_GRACE_S and (age_s is None or age_s > MAX_AGE_S)
