"""The worker's write-ahead journal of process starts, exits and kill requests.

A record is written before the worker acts on it or reports it, and is kept until the leader acknowledges it. Each line consists of the
CRC-32 of a JSON record in hex, a space, and the JSON record:
  {"k": "entry", "r": ProcessReport, "w": seconds}  A start or an exit. r.seq increases. w is the back-off before a supervised restart.
  {"k": "known", "r": ProcessReport, "w": seconds}  The last report of a process whose entries are acknowledged. Written by compaction.
  {"k": "ack", "seq": n}                            The leader has acknowledged all entries up to n.
  {"k": "end", "ref": ProcessRef, "why": text}      A kill request. Written before the process is signalled.
  {"k": "forget", "ref": ProcessRef}                A terminated process is removed from the history.
  {"k": "next", "seq": n}                           The next sequence number. Written by compaction.
An incomplete last line, left by a crash, is truncated. A corrupt line elsewhere is skipped after the file is copied to journal.bad-N.
"""

from __future__ import annotations

import asyncio
import contextlib
import dataclasses
import json
import logging
import os
import zlib
from collections.abc import Iterable
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from ..core import codec
from ..core.values import Json, ProcessRef, ProcessReport
from ..util.clock import unix_time_ms
from .files import is_open_file_at_path
from .shim import sync_directory

log = logging.getLogger(__name__)

COMPACT_BYTES = 1024 * 1024  # Compact when the file is at least this large and four times its compacted size.
LINE_LIMIT = 256 * 1024  # bytes
ACKNOWLEDGE_S = 1.0  # Delay before the leader's acknowledgement is written to disk. It can then share an fsync with another record.


@dataclass(slots=True)
class JournaledProcess:
    """The journaled state of one process. `end` is the reason for its kill request, or "" if there is no request."""

    report: ProcessReport
    wait_s: float = 0.0
    end: str = ""


@dataclass(slots=True)
class Contents:
    """The state that results from replaying the journal's records."""

    known: dict[ProcessRef, JournaledProcess] = field(default_factory=dict)
    entries: dict[int, ProcessReport] = field(default_factory=dict)  # Unacknowledged entries by sequence number.
    next_seq: int = 1
    acknowledged: int = 0
    intents: dict[ProcessRef, str] = field(default_factory=dict)  # Kill requests for processes whose start is not in the journal yet.

    def apply_record(self, record: dict[str, Any]) -> None:
        """Apply one record. Raises ValueError, KeyError, TypeError."""
        kind = record["k"]
        if kind in ("entry", "known"):
            report = codec.decode(ProcessReport, record["r"])
            before = self.known.get(report.ref)
            end = before.end if before else self.intents.pop(report.ref, "")
            self.known[report.ref] = JournaledProcess(report, float(record.get("w", 0.0)), end)
            if kind == "entry" and report.seq > self.acknowledged:
                self.entries[report.seq] = report
                self.next_seq = max(self.next_seq, report.seq + 1)
        elif kind == "ack":
            self.acknowledged = max(self.acknowledged, int(record["seq"]))
            self.next_seq = max(self.next_seq, self.acknowledged + 1)
            self.entries = {seq: report for seq, report in self.entries.items() if seq > self.acknowledged}
        elif kind == "end":
            ref = codec.decode(ProcessRef, record["ref"])
            known = self.known.get(ref)
            if known is not None:
                known.end = known.end or str(record["why"])
            else:
                self.intents[ref] = str(record["why"])
        elif kind == "forget":
            ref = codec.decode(ProcessRef, record["ref"])
            # Keep the process in the history until the leader has acknowledged all its journal entries.
            if all(entry.ref != ref for entry in self.entries.values()):
                self.known.pop(ref, None)
        elif kind == "next":
            self.next_seq = max(self.next_seq, int(record["seq"]))
        else:
            raise ValueError("unknown journal record type")

    def compacted_records(self) -> list[dict[str, Json]]:
        """Return the smallest list of records that reproduces this state."""
        records: list[dict[str, Json]] = [{"k": "next", "seq": self.next_seq}, {"k": "ack", "seq": self.acknowledged}]
        last = {known.report.seq for known in self.known.values()}
        records += [{"k": "entry", "r": codec.encode(report)} for seq, report in self.entries.items() if seq not in last]
        for ref, known in self.known.items():
            kind = "entry" if known.report.seq in self.entries else "known"
            records.append({"k": kind, "r": codec.encode(known.report), "w": known.wait_s})
            if known.end:
                records.append({"k": "end", "ref": codec.encode(ref), "why": known.end})
        records += [{"k": "end", "ref": codec.encode(ref), "why": why} for ref, why in self.intents.items()]
        return records


def encode_line(record: dict[str, Json]) -> bytes:
    """Encode a record as a journal line with a checksum."""
    body = json.dumps(record, separators=(",", ":")).encode()
    return b"%08x %s\n" % (zlib.crc32(body), body)


def decode_line(line: bytes) -> dict[str, Any] | None:
    """Decode a journal line, or return None if it is corrupt."""
    if len(line) < 10 or len(line) > LINE_LIMIT or line[8:9] != b" ":
        return None
    try:
        if int(line[:8], 16) != zlib.crc32(line[9:]):
            return None
        record = json.loads(line[9:])
    except (ValueError, RecursionError):
        return None
    return record if isinstance(record, dict) else None


def replay_journal(raw: bytes) -> tuple[Contents, int, int]:
    """Replay a journal file. Return its contents, the offset after the last valid line, and the number of corrupt lines before it."""
    contents, good, bad, pending, position = Contents(), 0, 0, 0, 0
    for line in raw.split(b"\n")[:-1]:
        position += len(line) + 1
        record = decode_line(line)
        try:
            if record is None:
                raise ValueError("damaged")
            contents.apply_record(record)
        except (KeyError, TypeError, ValueError):
            pending += 1
            continue
        bad, pending = bad + pending, 0
        good = position
    return contents, good, bad


class Journal:
    """The journal file. Writes return when their records are durable, and concurrent writes share one fsync."""

    def __init__(self, path: Path) -> None:
        """Read the file and repair it. Raises OSError."""
        self.path = path
        try:
            raw = path.read_bytes()
        except FileNotFoundError:
            raw = b""
        self.contents, good, bad = replay_journal(raw)
        #: Descriptions of the repairs made at startup, for the log and the web UI.
        self.problems: list[str] = []
        if bad:
            backup = path.with_name(f"{path.name}.bad-{unix_time_ms()}")
            backup.write_bytes(raw)
            self.problems.append(f"skipped {bad} damaged journal records; the original file was saved as {backup}")
        elif good < len(raw):
            self.problems.append(f"removed a torn write of {len(raw) - good} bytes that a crash left at the end of the journal")
        for problem in self.problems:
            log.warning("event=journal_mended file=%s why=%s", path, problem)
        self._size = good
        self._fd = os.open(path, os.O_RDWR | os.O_CREAT, 0o600)
        if bad:
            self._rewrite_file(self.contents.compacted_records())
        else:
            os.ftruncate(self._fd, good)
        sync_directory(str(path.parent))
        self._seq = self.contents.next_seq
        self._waiting: list[tuple[list[dict[str, Json]], asyncio.Future[None]]] = []
        self._flusher: asyncio.Task[None] | None = None
        self._acknowledgement: dict[str, Json] | None = None
        self._later: asyncio.TimerHandle | None = None
        self._thread = ThreadPoolExecutor(1, "journal")  # A dedicated thread keeps slow work from delaying an fsync.
        self._closed = False

    async def append_report(self, report: ProcessReport, wait_s: float = 0.0) -> ProcessReport:
        """Store a start or an exit, and return the report with its sequence number. Raises OSError, in which case nothing is stored."""
        numbered = dataclasses.replace(report, seq=self._seq)
        self._seq += 1
        await self._append_and_wait([{"k": "entry", "r": codec.encode(numbered), "w": wait_s}])
        return numbered

    async def append_kill_request(self, ref: ProcessRef, why: str) -> None:
        """Store a kill request. Raises OSError."""
        await self._append_and_wait([{"k": "end", "ref": codec.encode(ref), "why": why[:1000]}])

    def acknowledge_entries(self, seq: int) -> None:
        """Record that the leader has received all entries up to `seq`.

        The disk write is deferred. If the worker crashes before the write, it merely sends these entries to the leader again.
        """
        if seq > self.contents.acknowledged:
            record: dict[str, Json] = {"k": "ack", "seq": min(seq, self._seq - 1)}
            self.contents.apply_record(record)
            self._acknowledgement = record
            if self._later is None and not self._closed:
                self._later = asyncio.get_running_loop().call_later(ACKNOWLEDGE_S, self._flush_soon)

    def _flush_soon(self) -> None:
        self._later = None
        if self._flusher is None and not self._closed:
            self._flusher = asyncio.create_task(self._flush())

    async def remove_process_records(self, refs: Iterable[ProcessRef]) -> None:
        """Remove terminated processes from the journal. Raises OSError."""
        await self._append_and_wait([{"k": "forget", "ref": codec.encode(ref)} for ref in refs])

    def exists_on_disk(self) -> bool:
        """Return whether the open file is still at the journal's path."""
        return is_open_file_at_path(self._fd, self.path)

    async def rewrite_if_missing(self) -> None:
        """Rewrite the file from memory if it is missing. Raises OSError."""
        await self._append_and_wait([])

    async def renumber_entries(self, above: int) -> None:
        """Renumber unacknowledged entries to start after `above`. Raises OSError.

        `above` is the highest sequence number that the leader has acknowledged. If the journal file was lost, numbering has restarted
        at 1. The leader would then ignore the new entries as duplicates.
        """
        if self._seq > above:
            return
        old = self.unacknowledged_reports()
        self._seq = above + 1
        await self._append_and_wait([{"k": "ack", "seq": above}])
        for report in old:
            known = self.contents.known.get(report.ref)
            await self.append_report(report, known.wait_s if known else 0.0)

    @property
    def size_bytes(self) -> int:
        """Size of the file in bytes."""
        return self._size

    def unacknowledged_reports(self) -> tuple[ProcessReport, ...]:
        """Return the entries that the leader has not acknowledged, oldest first."""
        return tuple(report for _, report in sorted(self.contents.entries.items()))

    async def _append_and_wait(self, records: list[dict[str, Json]]) -> None:
        if self._closed:
            raise OSError("the journal is closed")
        future: asyncio.Future[None] = asyncio.get_running_loop().create_future()
        self._waiting.append((records, future))
        if self._flusher is None:
            self._flusher = asyncio.create_task(self._flush())
        await asyncio.shield(future)

    async def _flush(self) -> None:
        loop = asyncio.get_running_loop()
        try:
            while self._waiting or self._acknowledgement:
                batch, self._waiting = self._waiting, []
                records = [record for records, _ in batch for record in records]
                extra, self._acknowledgement = self._acknowledgement, None
                try:
                    await loop.run_in_executor(self._thread, self._write_records, records + ([extra] if extra else []))
                except Exception as error:  # Every error must reach the callers, or they would wait forever.
                    for _, future in batch:
                        _fail_future(future, OSError(error.errno, error.strerror, str(self.path)) if isinstance(error, OSError) else error)
                    continue
                for written, future in batch:
                    try:
                        for record in written:
                            self.contents.apply_record(record)
                    except Exception as error:
                        _fail_future(future, error)
                    if not future.done():
                        future.set_result(None)
                await self._compact_if_needed()
        finally:
            self._flusher = None

    def _write_records(self, records: list[dict[str, Json]]) -> None:
        """Append records atomically. Raises OSError."""
        data = b"".join(map(encode_line, records))
        try:
            done = 0
            while done < len(data):
                done += os.pwrite(self._fd, data[done:], self._size + done)
            os.fdatasync(self._fd)
        except OSError:
            # Remove the partly written line. If truncation also fails, the next write overwrites the line, or the next startup removes it.
            with contextlib.suppress(OSError):
                os.ftruncate(self._fd, self._size)
            raise
        self._size += len(data)

    async def _compact_if_needed(self) -> None:
        present = self.exists_on_disk()
        if self._size < COMPACT_BYTES and present:
            return
        records = self.contents.compacted_records()
        if present and self._size < 4 * sum(len(encode_line(record)) for record in records):
            return
        try:
            await asyncio.get_running_loop().run_in_executor(self._thread, self._rewrite_file, records)
        except OSError as error:
            log.warning("event=journal_not_compacted file=%s why=%s", self.path, error.strerror)

    def _rewrite_file(self, records: list[dict[str, Json]]) -> None:
        """Replace the file with `records`. Raises OSError, in which case the old file stays in use."""
        temporary = self.path.with_name(self.path.name + ".tmp")
        data = b"".join(map(encode_line, records))
        fd = os.open(temporary, os.O_RDWR | os.O_CREAT | os.O_TRUNC, 0o600)
        try:
            done = 0
            while done < len(data):
                done += os.pwrite(fd, data[done:], done)
            os.fsync(fd)
            temporary.rename(self.path)
        except OSError:
            os.close(fd)
            raise
        sync_directory(str(self.path.parent))
        os.close(self._fd)
        self._fd, self._size = fd, len(data)

    async def close(self) -> None:
        """Write pending records and close the file."""
        self._closed = True
        if self._later is not None:
            self._later.cancel()
        if self._flusher is None and self._acknowledgement:
            self._flusher = asyncio.create_task(self._flush())
        if self._flusher is not None:
            await asyncio.wait([self._flusher])
        self._thread.shutdown()
        os.close(self._fd)


def _fail_future(future: asyncio.Future[None], error: Exception) -> None:
    if not future.done():
        future.set_exception(error)
        future.exception()  # Mark the error as retrieved, because the caller may have been cancelled.
