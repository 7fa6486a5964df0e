"""Recreate a running worker's deleted files, so that its state survives the next restart.

Users may remove the work directory at any time. The worker recreates it, together with its .sparkd symlink. Processes that an earlier
release started write their exit status through that link.

The control directory holds the worker's id and journal. If it is deleted, the worker rewrites it from memory.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Awaitable, Callable

from .control_dir import recreate_work_dir_and_symlink
from .files import Layout, Lock
from .journal import Journal
from .pool import Pool

log = logging.getLogger(__name__)

CHECK_INTERVAL_S = 1.0


async def restore_deleted_files_periodically(
    layout: Layout, lock: Lock, journal: Journal, pool: Pool, save_state: Callable[[], Awaitable[None]]
) -> None:
    """Check and repair the directories every second. Raises WorkDirError if another worker locked them after the lock file was deleted."""
    last_error = ""

    def are_control_files_intact() -> bool:
        return layout.state_file.exists() and journal.exists_on_disk() and lock.exists_on_disk() and pool.are_control_files_intact()

    while True:
        await asyncio.sleep(CHECK_INTERVAL_S)
        try:
            await asyncio.to_thread(recreate_work_dir_and_symlink, layout)
            # The first call of `are_control_files_intact` runs in a thread, because the file system may hang. A process that finishes
            # meanwhile deletes its own files, which causes a false alarm. The second call runs on the event loop, where that race cannot
            # occur.
            if not await asyncio.to_thread(are_control_files_intact) and not are_control_files_intact():
                await asyncio.to_thread(layout.create_directories)
                lock.relock_if_deleted()
                await save_state()
                await journal.rewrite_if_missing()
                await pool.restore_control_files()
                log.warning("event=control_directory_restored directory=%s why=files in it were deleted or moved", layout.control)
            last_error = ""
        except OSError as error:
            if str(error) != last_error:
                log.warning("event=directories_not_restored why=%s", error)
            last_error = str(error)
