"""A master's in-memory snapshot of the store, and the rules for restoring it if ZooKeeper loses data. No I/O.

ZooKeeper never discards a confirmed write in normal operation. If the store is older than a master's snapshot, ZooKeeper has therefore lost
data. The master with the newest snapshot then restores the store. To compare snapshots, each master publishes its snapshot version in its
election znode (its latch). The restore first waits for previously seen masters to rejoin the election.

A master that has never seen the cluster cannot distinguish data loss from a first start. If such a master wins the election, it creates a
new cluster. While the new cluster is still empty, that master steps down for any master that has a snapshot of the previous cluster.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from enum import Enum

from ...core.schedule_records import effective_record_kind
from .. import records
from ..batch import Put
from ..epoch import ClusterIdRecord

#: A record's kind and node name.
RecordKey = tuple[str, str]
#: Orders snapshots by age: (the last leader's epoch number, the version of the znode that every commit updates). Neither number decreases
#: during a cluster's lifetime.
Rank = tuple[int, int]
#: The kind of the internal bookkeeping records. A leader writes these records even in a cluster that has never been used.
BOOKKEEPING = "meta"


@dataclass(slots=True)
class Snapshot:
    """The store's records as bytes.

    seen_ms: Unix time at which the snapshot was last known to be current.
    led: True if this master was the leader at seen_ms. The snapshot then includes everything that this master committed.
    from_file: True if the snapshot was loaded from a file at startup. Masters that kept running may then have newer snapshots.
    """

    cluster_id: str
    number: int
    version: int
    led: bool
    seen_ms: int
    raws: dict[RecordKey, bytes] = field(default_factory=dict)
    from_file: bool = False

    @property
    def recency_rank(self) -> Rank:
        """A sort key for snapshots of the same cluster. The newest snapshot has the highest rank."""
        return self.number, self.version

    @property
    def has_workload_records(self) -> bool:
        """Whether the snapshot contains any record other than bookkeeping, such as a worker, driver or schedule."""
        return any(kind != BOOKKEEPING for kind in record_kinds(self.raws))

    def apply_committed_writes(self, puts: Iterable[Put], version: int) -> None:
        """Update the snapshot with a transaction that this master has committed to ZooKeeper."""
        self.version = version
        for put in puts:
            key = (put.key[0], records.record_id_to_node_name(put.key[1]))
            if put.raw is None:
                self.raws.pop(key, None)
            else:
                self.raws[key] = put.raw


@dataclass(frozen=True, slots=True)
class SnapshotVersion:
    """The cluster id and age (see `Rank`) of a master's snapshot, which the master publishes in its election znode."""

    cluster_id: str
    rank: Rank
    has_workload_records: bool = True
    led: bool = False


def record_kinds(keys: Iterable[RecordKey]) -> Iterator[str]:
    """Yield the kind of each record. A schedule has a kind of its own here, because it is not bookkeeping."""
    return (effective_record_kind(kind, name) for kind, name in keys)


def is_cluster_empty(mark: ClusterIdRecord, kinds: Iterable[str]) -> bool:
    """Return whether a store's cluster is empty and may be replaced. `kinds` is the result of `record_kinds` for its records.

    A cluster that was restored from a backup or snapshot never counts as empty, even if it has no records. Such a cluster is recognized by
    `mark.floor`, the minimum epoch number, which a restore sets to a nonzero value.
    """
    return mark.floor == 0 and all(kind == BOOKKEEPING for kind in kinds)


def is_snapshot_of_other_cluster(known: Snapshot | SnapshotVersion | None, cluster_id: str) -> bool:
    """Return whether `known` is a non-empty snapshot of a cluster other than `cluster_id`."""
    return known is not None and known.cluster_id != cluster_id and known.has_workload_records


def is_store_behind_snapshot(snapshot: Snapshot | None, mark: ClusterIdRecord | None, rank: Rank) -> bool:
    """Return whether the store has lost data that is in the snapshot. `mark` and `rank` describe the store.

    The result is False if the store belongs to another cluster, or if the cluster has already been restored. A restore is recognized by
    `mark.floor`, the store's minimum epoch number, which the restore raises.
    """
    if snapshot is None or mark is None:
        return snapshot is not None
    return mark.cluster_id == snapshot.cluster_id and mark.floor < snapshot.number and rank < snapshot.recency_rank


def was_restored_after_snapshot(snapshot: Snapshot, mark: ClusterIdRecord) -> bool:
    """Return whether the snapshot's cluster was restored after the snapshot was taken, possibly from an older snapshot."""
    return mark.cluster_id == snapshot.cluster_id and mark.floor > snapshot.number


class BootstrapStep(Enum):
    """The next step for the master that wins the election when the store has no cluster or has lost data."""

    FOUND = "no master has a snapshot, so create a new cluster"
    RESTORE = "this master has the newest snapshot"
    WAIT = "known masters have not rejoined the election yet"
    YIELD = "another master has a newer snapshot"


def choose_bootstrap_step(mine: Snapshot | None, others: Sequence[SnapshotVersion], missing: bool, may_wait: bool) -> BootstrapStep:
    """Decide the next step.

    others: the other masters' snapshot versions. missing: a master that may have a newer snapshot has not rejoined the election yet.
    """
    if mine is None and others:
        return BootstrapStep.YIELD
    if mine is None:
        return BootstrapStep.WAIT if missing and may_wait else BootstrapStep.FOUND
    # Let a master with a newer snapshot do the restore. If the versions are equal, prefer the former leader's snapshot (`led`). A standby's
    # snapshot may lack the last commits, and restoring it would therefore mark all queued drivers as UNKNOWN.
    if any(other.cluster_id == mine.cluster_id and (other.rank, other.led) > (mine.recency_rank, mine.led) for other in others):
        return BootstrapStep.YIELD
    if not mine.has_workload_records and any(is_snapshot_of_other_cluster(other, mine.cluster_id) for other in others):
        return BootstrapStep.YIELD
    return BootstrapStep.WAIT if missing and may_wait else BootstrapStep.RESTORE


def diff_records(
    existing: Mapping[str, Sequence[str]], wanted: Mapping[RecordKey, bytes]
) -> tuple[list[RecordKey], list[RecordKey], list[RecordKey]]:
    """Return the records to create, overwrite and delete so that the store matches `wanted`. `existing` lists the stored names by kind."""
    found = {(kind, name) for kind, names in existing.items() for name in names}
    return (
        [key for key in wanted if key not in found],
        [key for key in wanted if key in found],
        sorted(found - wanted.keys()),
    )
