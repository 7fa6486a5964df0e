"""Metrics for the last run of playbooks/backup.yml, which is recorded in a master's state directory, and for the daily backups."""

from __future__ import annotations

import asyncio
import json
import time
from pathlib import Path

from ...coordination import backup_directory, files

FILE_NAME = "last-backup.json"
FILE_LIMIT = 4096
#: Maximum seconds that /metrics waits for the file. A thread reads the file, because a hung disk must not block the event loop.
TIMEOUT_S = 1.0


class LastBackup:
    """Holds the metrics by name in `figures`. `backup_dir` is None if the master has no backup timer."""

    def __init__(self, state_dir: Path, backup_dir: Path | None = None) -> None:
        self.figures: dict[str, float] = {}
        self._path = state_dir / FILE_NAME
        self._backup_dir = backup_dir
        self._started_s = time.monotonic()
        self._task: asyncio.Task[None] | None = None

    async def refresh_metrics(self) -> None:
        """Read the files unless an earlier read is still running, and wait up to TIMEOUT_S for the result."""
        if self._task is None or self._task.done():
            self._task = asyncio.create_task(asyncio.to_thread(self._read_backup_metrics))
        await asyncio.wait([self._task], timeout=TIMEOUT_S)

    def _read_backup_metrics(self) -> None:
        self.figures = self._read_last_backup_record() | self._read_daily_backup_metrics()

    def _read_daily_backup_metrics(self) -> dict[str, float]:
        if self._backup_dir is None:
            return {}
        age_s = backup_directory.newest_backup_age_s(self._backup_dir, time.time())
        metrics = {"daily_backup_overdue": float(backup_directory.is_overdue(age_s, time.monotonic() - self._started_s))}
        if age_s is not None:
            metrics["daily_backup_age_seconds"] = round(age_s)
        return metrics

    def _read_last_backup_record(self) -> dict[str, float]:
        try:
            record = json.loads(files.read_with_limit(self._path, FILE_LIMIT) or b"")
            return {"backup_timestamp_seconds": float(record["time_s"]), "backup_max_age_seconds": float(record["max_age_s"])}
        except (OSError, ValueError, KeyError, TypeError, OverflowError, RecursionError):
            return {}
