"""Disk space metrics for the directories of a master or a worker."""

from __future__ import annotations

import asyncio
import shutil
from collections.abc import Iterator, Sequence
from pathlib import Path

from prometheus_client.core import GaugeMetricFamily, Metric

from ...processes.disk.scratch import configured_roots
from ...settings import MasterSettings, WorkerSettings
from ...uploads.store import uploads_directory

#: Maximum seconds that /metrics waits for the disk usage. The measurement runs in a thread. On the event loop, a hung disk would stop the
#: worker's heartbeats, and the leader would mark the worker as dead.
PATIENCE_S = 1.0


class Disks:
    """Caches the latest disk measurement and runs at most one measurement at a time."""

    def __init__(self, settings: MasterSettings | WorkerSettings) -> None:
        self._directories = monitored_directories(settings)
        self._found: Sequence[tuple[Path, int, int]] = ()
        self._task: asyncio.Task[None] | None = None

    async def refresh_disk_usage(self) -> None:
        """Measure the disks in a thread, and wait up to PATIENCE_S for the result."""
        if self._task is None:
            self._task = asyncio.create_task(self._measure_in_thread())
        await asyncio.wait([self._task], timeout=PATIENCE_S)

    async def _measure_in_thread(self) -> None:
        try:
            self._found = await asyncio.to_thread(measure_disk_space, self._directories)
        finally:
            self._task = None

    def disk_space_metrics(self) -> Iterator[Metric]:
        """Yield the size and free space of each file system in bytes."""
        size = GaugeMetricFamily(
            "sparkd_disk_size_bytes", "Size of the file system that contains a daemon's directory.", labels=("directory",)
        )
        free = GaugeMetricFamily(
            "sparkd_disk_free_bytes", "Free space on the file system that contains a daemon's directory.", labels=("directory",)
        )
        for directory, total, left in self._found:
            size.add_metric((str(directory),), total)
            free.add_metric((str(directory),), left)
        yield from (size, free)


def monitored_directories(settings: MasterSettings | WorkerSettings) -> list[Path]:
    """Return the directories that a daemon and its processes write to."""
    if isinstance(settings, MasterSettings):
        uploads = uploads_directory(settings)
        return [settings.recovery.state_dir, uploads.parent, uploads]  # In mode FILESYSTEM, the parent is the recovery directory.
    # A worker's state directory defaults to a sibling of the work directory.
    return [settings.work_dir, settings.state_dir or settings.work_dir.parent, *map(Path, configured_roots(settings))]


def measure_disk_space(wanted: Sequence[Path]) -> list[tuple[Path, int, int]]:
    """Return (directory, total bytes, free bytes) once for each file system that holds a directory in `wanted`.

    Missing directories are skipped. This call can block.
    """
    found: dict[int, tuple[Path, int, int]] = {}
    for directory in wanted:
        try:
            device, usage = directory.stat().st_dev, shutil.disk_usage(directory)
        except OSError:
            continue
        found.setdefault(device, (directory, usage.total, usage.free))
    return list(found.values())
