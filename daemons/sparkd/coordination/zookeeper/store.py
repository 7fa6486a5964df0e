"""Data types, size limits and stateless helpers for the records in ZooKeeper. engine.py describes the commit protocol."""

from __future__ import annotations

import asyncio
import contextlib
from collections.abc import AsyncGenerator, Mapping, Sequence
from dataclasses import dataclass

from ...core.values import Epoch
from .. import records
from ..api import StoredRecord
from ..batch import Put, RecordIndex
from ..leadership import Term
from . import layout
from .client import READ_AHEAD, Bridge, Op, Stat
from .short_lease import ShortLease

#: Maximum size of a transaction in bytes. The server limits a whole request to 1 MiB (jute.maxbuffer).
TRANSACTION_LIMIT = 800_000
#: Bytes that an operation needs in addition to its data, for the path, ACL and headers.
OP_OVERHEAD = 400
#: ZooKeeper closes the connection without an error when a request exceeds jute.maxbuffer. If the connection breaks this many times while
#: sending one transaction, the transaction is assumed to be too large.
LOST_LIMIT = 6


@dataclass(frozen=True, slots=True)
class Names:
    """The node names of all records, by kind, and of all quarantined records."""

    records: Mapping[str, Sequence[str]]
    set_aside: Sequence[str]


class PrefetchCache:
    """A cache of the records that a standby has prefetched."""

    def __init__(self) -> None:
        self.parser = records.Parser()
        # The cluster id record, and the data and Stat of the znode that every commit updates, as read just before the last prefetch. If
        # these values are unchanged, the cached records are still current.
        self.state: tuple[bytes | None, bytes, Stat] | None = None
        self.records: tuple[StoredRecord, ...] = ()


class ZooKeeperTerm(Term):
    """A leadership term with the state that its transactions need."""

    def __init__(self, epoch: Epoch, commit_version: int) -> None:
        super().__init__(epoch)
        self.commit_version = commit_version
        self.known = RecordIndex()
        self.names: Names | None = None  # The record names as listed when this master became leader. Only the first load uses this list.
        # True if a transaction was sent since the election or the last load. Such a transaction may still be in flight.
        self.wrote = False
        # The id of the last write request that may be partly or fully stored. If that request fails, its outcome is reported as unknown.
        self.maybe_stored: str | None = None
        self.short_lease: ShortLease | None = None  # None if the lease always has its full length.


async def list_record_names(bridge: Bridge, place: layout.StoreLocation) -> Names:
    """Return the names of all records. The requests run in parallel, because each round trip can add 20 ms or more to a failover."""
    kinds, aside, *below = await asyncio.gather(
        *map(bridge.list_children, (place.records_path, place.quarantine_path, *map(place.record_kind_path, layout.KINDS)))
    )
    found = dict(zip(layout.KINDS, below, strict=True))
    for kind in sorted({*kinds} - {*found}):  # A newer version of sparkd may have added kinds.
        found[kind] = await bridge.list_children(place.record_kind_path(kind))
    return Names(found, aside)


async def read_raw_records(
    bridge: Bridge, place: layout.StoreLocation, names: Mapping[str, Sequence[str]], ahead: int = READ_AHEAD
) -> AsyncGenerator[tuple[str, str, bytes]]:
    """Yield the kind, name and bytes of the records in `names`, in no particular order.

    `ahead` is passed to Bridge.read_znodes_in_batches.
    """
    wanted = [(kind, name) for kind, below in names.items() for name in below]
    parents = {kind: place.record_kind_path(kind) for kind in names}
    async with contextlib.aclosing(bridge.read_znodes_in_batches([f"{parents[kind]}/{name}" for kind, name in wanted], ahead)) as batches:
        async for batch in batches:
            for index, raw in batch:
                kind, name = wanted[index]
                yield kind, name, raw


def build_write_operations(place: layout.StoreLocation, known: RecordIndex, chunk: Sequence[Put]) -> list[Op]:
    """Return the operations that create, update or delete a chunk's records. `known` lists the records that exist."""
    ops = []
    for put in chunk:
        path = f"{place.record_kind_path(put.key[0])}/{records.record_id_to_node_name(put.key[1])}"
        exists = put.key in known.orders
        if put.raw is not None:
            ops.append(Op("set" if exists else "create", path, put.raw))
        elif exists:
            ops.append(Op("delete", path))
    return ops
