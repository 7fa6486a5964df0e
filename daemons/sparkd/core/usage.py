"""Accounts for the bytes that a cluster's records take in the store."""

from __future__ import annotations

from enum import Enum, auto

#: Bytes that the store adds to a record's JSON: a header with the kind, the id and a checksum.
HEADER_BYTES = 160
#: A record's size is converted to work units for the scheduler's budget (see `StoreUsage.cost_of_rewriting_record`). Encoding and storing
#: this many bytes takes about as long as writing one small record.
BYTES_PER_WORK_UNIT = 8 * 1024


class Category(Enum):
    """The purpose of a record. The store limits treat the categories differently."""

    HISTORY = auto()  # completed drivers and applications
    APPLICATIONS = auto()  # active applications and their executors
    OTHER = auto()  # active drivers, workers and meta records


class StoreUsage:
    """The size of every stored record, and the totals. All operations take constant time."""

    def __init__(self) -> None:
        self.total = 0
        self.by_category = dict.fromkeys(Category, 0)
        self._records: dict[tuple[str, str], tuple[Category, int]] = {}

    def set_record_size(self, kind: str, record_id: str, body_bytes: int, completed: bool) -> None:
        """Account for a record that was written. completed: the record belongs to the history."""
        self.remove_record_size(kind, record_id)
        category = Category.HISTORY if completed else Category.APPLICATIONS if kind in ("application", "executor") else Category.OTHER
        size = body_bytes + HEADER_BYTES
        self._records[kind, record_id] = category, size
        self.by_category[category] += size
        self.total += size

    def remove_record_size(self, kind: str, record_id: str) -> None:
        """Account for a record that was deleted. An unknown record is ignored."""
        known = self._records.pop((kind, record_id), None)
        if known is not None:
            self.by_category[known[0]] -= known[1]
            self.total -= known[1]

    def record_size_bytes(self, kind: str, record_id: str) -> int:
        """Return the bytes of a record, or 0 if it is not stored."""
        known = self._records.get((kind, record_id))
        return known[1] if known is not None else 0

    def cost_of_rewriting_record(self, kind: str, record_id: str) -> int:
        """Return the cost of rewriting a record, in units of one small record."""
        return 1 + self.record_size_bytes(kind, record_id) // BYTES_PER_WORK_UNIT
