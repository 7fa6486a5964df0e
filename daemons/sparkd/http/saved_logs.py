"""The masters' copies of the end of failed attempts' logs. Each attempt has one file among the uploads, which its driver's record names."""

from __future__ import annotations

import json
from collections import Counter
from collections.abc import Iterable, Mapping
from pathlib import Path

from ..core.entities import Driver
from ..processes.logs import LogSlice
from .steps import Budget, Steps

#: Bytes that are kept of each stream, and the fraction of spark.sparkd.uploads.maxStoreSize that all copies may hold.
TAIL_BYTES, STORE_SHARE = 64 * 1024, 1 / 4


def pack_log_tails(name: str, tails: Mapping[str, LogSlice]) -> bytes:
    """Return the file for the attempt `name`: a line with the byte range and the write error of each stream, and then the bytes."""
    ranges = {stream: (tail.begin, tail.end) for stream, tail in tails.items()}
    write_errnos = {stream: tail.write_errno for stream, tail in tails.items()}
    return b"".join((json.dumps([name, ranges, write_errnos]).encode(), b"\n", *(tail.text for tail in tails.values())))


def read_log_slice(path: Path, stream: str, offset: int | None, length: int) -> LogSlice:
    """Return a part of a stream, with the offsets of the original log. Raises OSError, ValueError."""
    head, _, data = path.read_bytes().partition(b"\n")
    _, ranges, *optional = json.loads(head)
    write_errnos = optional[0] if optional else {}  # Stored by 0.8.0 or earlier: a line without the write errors.
    for name, (first, total) in ranges.items():
        if name == stream and len(data) >= total - first:
            begin = min(total, max(first, total - length if offset is None else offset))
            end = min(total, begin + length)
            return LogSlice(data[begin - first : end - first], begin, end, total, write_errno=write_errnos.get(stream, 0))
        data = data[total - first :]
    raise ValueError(f"{path} has no {stream}")


def select_logs_to_keep(drivers: Iterable[Driver], store_bytes: int, budget: Budget) -> Steps[dict[str, int]]:
    """Return the files to keep for these drivers, which come newest first. Above the limit, the largest user loses the oldest files."""
    used: Counter[str] = Counter()
    ranked, kept, left = [], {}, store_bytes * STORE_SHARE
    for driver in drivers:
        for attempt in reversed(driver.past):
            if attempt.log_bytes:
                used[driver.description.owner] += attempt.log_bytes
                ranked.append((used[driver.description.owner], attempt.log, attempt.log_bytes))
        if budget.add_cost_and_should_yield(1 + 2 * len(driver.past)):
            yield
    for _, digest, size in sorted(ranked):
        if (left := left - size) >= 0:
            kept[digest] = size
        if budget.add_cost_and_should_yield(1):
            yield
    return kept
