"""Create and read the file in which a driver records its unrepeatable writes. core/writes.py has the rule that uses the record.

Before such a write, the driver appends a UTF-8 line to the file that SPARKD_WRITES_FILE names, and flushes the file. The line is
"write TARGET", or "transaction TARGET" for a Delta Lake append with `txnAppId`. The job controls the file, so it is untrusted.

If the job must wait for the leader, the driver then waits for the marker file "$SPARKD_WRITES_STORED-KIND". The worker creates that file
after the leader has confirmed that it has stored a write of that kind.
"""

from __future__ import annotations

import asyncio
import contextlib
import dataclasses
import logging
import os
import re
from collections.abc import Callable
from pathlib import Path

from ..core.values import MAX_WRITE_TARGETS, ProcessReport, Writes
from . import notices, result_sync
from .active_process import ActiveProcess

log = logging.getLogger(__name__)

#: The name in the driver's directory. The leading dots hide these files from the list of the driver's new files (job_files.py).
FILE = ".sparkd-writes"
#: The prefix of the marker files in the attempt's log directory, which a separate user can read but not write.
STORED_PREFIX = ".sparkd-stored"
WRITE = "write"
TRANSACTION = "transaction"
#: This limit bounds the driver's stored record and its message.
MAX_TARGET_BYTES = 300
#: Seconds between two reads of a waiting driver's file, before and after the leader has stored the first "write" line.
POLL_S = 0.05
SLOW_POLL_S = 0.5
#: Seconds after which a report without a confirmation is sent again.
RESEND_S = 1.0
_LINE = re.compile(rb"(write|transaction) (.+)")


def create_record(directory: Path, root: Path) -> None:
    """Create a driver's empty record, and flush it together with its directories up to `root`. Raises OSError.

    After a power cut, a missing file would mean that the writes are unknown.
    """
    path = directory / FILE
    # O_EXCL follows no link. The group's bits become the mask of the ACL that a separate user's directory passes on.
    with contextlib.suppress(FileExistsError):
        os.close(os.open(path, os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o660))
    result_sync.sync_path(str(path))
    for parent in path.parents:
        if parent.is_relative_to(root):
            result_sync.sync_path(str(parent))


def read_record(directory: Path) -> Writes | None:
    """Return the writes in a driver's directory, or None if they are unknown."""
    content = notices.read_untrusted_file(directory / FILE)
    return None if content is None else parse_record(content)


def parse_record(content: bytes) -> Writes | None:
    """Return the first distinct targets of each kind, or None if a damaged or incomplete line could hide the only target."""
    *lines, incomplete_line = content.split(b"\n")
    is_damaged = bool(incomplete_line)
    targets: dict[str, list[str]] = {WRITE: [], TRANSACTION: []}
    for line in dict.fromkeys(lines):
        match = _LINE.fullmatch(line)
        if match is None:
            is_damaged = True
            continue
        of_kind = targets[match[1].decode()]
        if len(of_kind) < MAX_WRITE_TARGETS:
            of_kind.append(notices.sanitize_and_truncate(match[2], MAX_TARGET_BYTES) or "an unnamed target")
    if is_damaged and not targets[WRITE]:
        return None
    return Writes(tuple(targets[WRITE]), tuple(targets[TRANSACTION]))


def _kinds_of(writes: Writes | None) -> set[str]:
    kinds = set()
    if writes is not None and writes.targets:
        kinds.add(WRITE)
    if writes is not None and writes.transactions:
        kinds.add(TRANSACTION)
    return kinds


class WriteRecord:
    """The worker's view of one attempt's record."""

    def __init__(self, process: ActiveProcess, directory: Path, logs: Path) -> None:
        """`directory` is the directory that the driver can write, and `logs` is the attempt's log directory."""
        self._process = process
        self._directory = directory
        self._logs = logs
        self._stored_kinds: set[str] = set()
        self._watching: asyncio.Task[None] | None = None

    def start_watching(self, send_report: Callable[[ProcessReport], None]) -> None:
        """Report each new write, and repeat the report until the leader has confirmed it."""
        self._watching = asyncio.create_task(self._poll_and_report(send_report), name=f"writes {self._process.ref}")

    def stop_watching(self) -> None:
        """Stop the reports. A RUNNING report must not follow the report of the exit."""
        if self._watching is not None:
            self._watching.cancel()

    async def _poll_and_report(self, send_report: Callable[[ProcessReport], None]) -> None:
        process = self._process
        loop = asyncio.get_running_loop()
        sent_s = float("-inf")
        while True:
            await asyncio.sleep(SLOW_POLL_S if WRITE in self._stored_kinds else POLL_S)
            if process.run is None:
                continue
            recorded = await asyncio.to_thread(read_record, self._directory)
            known = process.report.writes or Writes()
            merged = known.merged_with(recorded or Writes())
            is_unconfirmed = not _kinds_of(merged) <= self._stored_kinds
            if merged != known or (is_unconfirmed and loop.time() - sent_s >= RESEND_S):
                process.report = dataclasses.replace(process.report, writes=merged, seq=0)
                sent_s = loop.time()
                send_report(process.report)

    async def create_markers(self, stored: Writes) -> None:
        """Let the driver begin the kinds of writes that the leader has stored. After a disk error, the report is repeated."""
        for kind in _kinds_of(stored) - self._stored_kinds:
            try:
                await asyncio.to_thread(_create_marker, self._logs / f"{STORED_PREFIX}-{kind}")
            except OSError as error:
                log.warning("event=write_not_released process=%s why=%s", self._process.ref, error.strerror)
            else:
                self._stored_kinds.add(kind)

    async def read_final_writes(self) -> Writes | None:
        """Return all writes of an attempt that has exited, or None if they are unknown."""
        earlier = self._process.report.writes or Writes()
        recorded = await asyncio.to_thread(read_record, self._directory)
        if recorded is not None:
            return earlier.merged_with(recorded)
        return earlier if earlier.targets else None


def _create_marker(path: Path) -> None:
    with contextlib.suppress(FileExistsError):
        os.close(os.open(path, os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o640))
