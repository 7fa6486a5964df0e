"""Convert a batch of writes into encoded records, one per key. No I/O."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass, field
from typing import TypeVar

from ..core.effects import Write
from . import records
from .api import StoreUnavailable

Key = tuple[str, str]
T = TypeVar("T")


@dataclass(frozen=True, slots=True)
class Put:
    """A record to store, or to delete if `raw` is None. `order` is the sequence number by which records are sorted when loaded."""

    key: Key
    raw: bytes | None
    order: int = 0


@dataclass
class RecordIndex:
    """The keys and sequence numbers (`Put.order`) of the records that are in the store. It is updated after each commit."""

    orders: dict[Key, int] = field(default_factory=dict)
    last: int = 0

    def encode_writes(self, batch: Sequence[Write]) -> list[Put]:
        """Encode a batch, keeping only the last write to each record.

        Raises RecordTooLarge, or StoreUnavailable if a record cannot be serialized as JSON.
        """
        latest: dict[Key, Write] = {}
        for write in batch:
            key = (write.kind, write.id)
            latest.pop(key, None)
            latest[key] = write
        puts, last = [], self.last
        for key, write in latest.items():
            if write.record is None:
                puts.append(Put(key, None))
                continue
            order = self.orders.get(key, 0)
            if not order:
                last += 1
                order = last
            try:
                puts.append(Put(key, records.encode(*key, order, write.body()), order))
            except (ValueError, TypeError) as error:
                raise StoreUnavailable(f"cannot serialize a record as JSON: {error}") from error
        return puts

    def record_committed_writes(self, puts: Iterable[Put]) -> None:
        """Update the index with writes that have become durable."""
        for put in puts:
            if put.raw is None:
                self.orders.pop(put.key, None)
            else:
                self.orders[put.key] = put.order
                self.last = max(self.last, put.order)


def split_by_size(items: Iterable[T], limit: int, size_of: Callable[[T], int]) -> list[list[T]]:
    """Split the items into chunks of at most `limit` bytes.

    An item larger than `limit` gets its own chunk. If there are no items, the result is one empty chunk.
    """
    chunks: list[list[T]] = [[]]
    size = 0
    for item in items:
        bytes_ = size_of(item)
        if chunks[-1] and size + bytes_ > limit:
            chunks.append([])
            size = 0
        chunks[-1].append(item)
        size += bytes_
    return chunks
