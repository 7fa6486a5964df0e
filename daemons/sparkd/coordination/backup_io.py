"""Back up and restore a store in ZooKeeper or in a recovery directory, without a running master."""

from __future__ import annotations

import asyncio
import os
import uuid
from collections.abc import Collection
from pathlib import Path

from ..settings import RecoverySettings
from ..util.clock import now
from . import epoch as epochs
from . import records
from .api import CoordinationError, Misconfigured
from .backup import COUNTERS, Backup, find_restore_blockers, min_epoch_after_restore, records_with_backup_time
from .batch import Put
from .counter import Counter
from .filesystem import directory
from .zookeeper import bootstrap, layout, setup
from .zookeeper.client import Bridge, NoNode
from .zookeeper.short_session import run_in_session
from .zookeeper.snapshot import Snapshot

CONNECT_TIMEOUT_S = 15.0
#: WINDOW is the number of records that a restore writes with each append to a recovery directory's journal.
#: A backup starts again if the leader writes to the store during the backup. MAX_READ_PASSES is the maximum number of attempts.
WINDOW, MAX_READ_PASSES = 100, 3
WHY = "restored from a backup"


class RestoreRejected(CoordinationError):
    """A restore was rejected because the store is in use. Nothing was changed."""


def read_backup_from_store(settings: RecoverySettings) -> Backup:
    """Read the store into a backup. The cluster id is "" if the store has no cluster. Raises CoordinationError."""
    if settings.mode == "ZOOKEEPER":
        return asyncio.run(run_in_session(settings, CONNECT_TIMEOUT_S, _read_from_zookeeper))
    return _read_recovery_directory(_require_recovery_directory(settings))


def check_store_overwritable(there: Backup, stopped: bool, cluster_id: str = "", ignored: Collection[str] = ()) -> None:
    """Raise RestoreRejected if a restore would overwrite a cluster that is in use.

    `there` is the store's current content. If `stopped` is true, all masters must be stopped, and a running leader is also an error.
    `cluster_id` is the cluster to restore. It defaults to the cluster that is in the store. `ignored` names applications that may be lost.
    """
    if stopped and there.led:
        raise RestoreRejected("the store has an active leader: stop all masters first")
    alive = find_restore_blockers(there, cluster_id or there.cluster_id, ignored)
    if alive:
        shown = ", ".join(alive[:5]) + (f" and {len(alive) - 5} more" if len(alive) > 5 else "")
        raise RestoreRejected(
            f"the store holds an active cluster ({there.cluster_id}): {shown}. Nothing was changed. "
            "Wait for unfinished drivers and applications, or stop them with `sparkd kill ID`. Remove schedules with "
            "`sparkd schedule delete NAME`. To roll back a cluster that is in service, "
            "use another state store location (spark.deploy.zookeeper.dir, spark.deploy.recoveryDirectory)"
        )


def restore_backup_to_store(
    settings: RecoverySettings, backup: Backup, untouched: bool, above: int = 0, ignored: Collection[str] = ()
) -> None:
    """Replace the contents of the store with a backup.

    untouched: true if no master has been leader since the backup. The driver states in the backup are then still accurate.
    above: a lower bound for the epoch numbers (term numbers) of all future leaders.
    ignored: the names of applications that may be lost.
    Raises RestoreRejected, CoordinationError.
    """
    made_ms = now().wall_ms
    wanted = (
        records_with_backup_time(backup)
        if untouched
        else bootstrap.adjust_records_for_stale_restore(backup.raws.items(), backup.made_ms, WHY)
    )
    if COUNTERS in wanted:  # This record marks the backup as restored, so it is written last.
        wanted[COUNTERS] = wanted.pop(COUNTERS)
    snapshot = Snapshot(backup.cluster_id, max(min_epoch_after_restore(backup, made_ms), above), 0, led=True, seen_ms=made_ms, raws=wanted)
    if settings.mode == "ZOOKEEPER":
        asyncio.run(
            run_in_session(
                settings, CONNECT_TIMEOUT_S, lambda bridge, place: _restore_to_zookeeper(bridge, place, settings, snapshot, ignored)
            )
        )
    else:
        _restore_to_directory(_require_recovery_directory(settings), snapshot, ignored)


def _require_recovery_directory(settings: RecoverySettings) -> Path:
    if settings.mode != "FILESYSTEM" or settings.directory is None:
        raise Misconfigured(f"spark.deploy.recoveryMode {settings.mode} does not support backups; only ZOOKEEPER and FILESYSTEM do")
    return settings.directory


# --- ZooKeeper --------------------------------------------------------------------------------------------------------


async def _read_from_zookeeper(bridge: Bridge, place: layout.StoreLocation) -> Backup:
    """Read all records. Start again, a limited number of times, if the leader commits during the read."""
    if await bridge.stat_if_exists(place.base) is None:
        return Backup("", 0, now().wall_ms, led=False, mode="ZOOKEEPER", raws={})
    await bridge.sync_with_zookeeper_leader(place.base)
    raws: dict[tuple[str, str], bytes] = {}
    for _ in range(MAX_READ_PASSES):
        made_ms = now().wall_ms
        before = await _read_epoch_and_commit_version(bridge, place)
        raws = {}
        for kind in layout.KINDS:
            names = await _list_child_znodes(bridge, place.record_kind_path(kind))
            found = await bridge.read_znodes([f"{place.record_kind_path(kind)}/{name}" for name in names])
            raws |= {
                (kind, name): raw
                for name, raw in zip(names, found, strict=True)
                if raw is not None and _is_record_readable(kind, name, raw)
            }
        if await _read_epoch_and_commit_version(bridge, place) == before:
            break
    raw = await bridge.read_data_if_exists(place.cluster_id_path)
    mark = epochs.decode_cluster_record(raw) if raw else epochs.ClusterIdRecord("")
    latches = layout.sort_in_election_order(await _list_child_znodes(bridge, place.election_path))
    return Backup(mark.cluster_id, max(mark.floor, before[0]), made_ms, bool(latches), "ZOOKEEPER", raws)


def _is_record_readable(kind: str, name: str, raw: bytes) -> bool:
    """Return whether a record can be decoded. A backup skips unreadable records; the leader quarantines them."""
    try:
        records.decode(raw, kind, name)
    except records.Unreadable:
        return False
    return True


async def _read_epoch_and_commit_version(bridge: Bridge, place: layout.StoreLocation) -> tuple[int, int]:
    try:
        raw, stat = await bridge.get_data_and_stat(place.commit_znode_path)
    except NoNode:
        return 0, 0
    return layout.decode_commit_znode(raw)[2], stat.version


async def _list_child_znodes(bridge: Bridge, path: str) -> list[str]:
    try:
        return sorted(await bridge.list_children(path))
    except NoNode:
        return []


async def _restore_to_zookeeper(
    bridge: Bridge, place: layout.StoreLocation, settings: RecoverySettings, snapshot: Snapshot, ignored: Collection[str]
) -> None:
    """Restore a snapshot into ZooKeeper.

    This process joins the leader election and must be first in it. No master can then become leader until the restore has finished.
    """
    await setup.create_missing_znodes(bridge, place, settings.zookeeper_dir)
    latch = await bridge.create_znode(f"{place.election_path}/{uuid.uuid4().hex}-latch-", b"{}", ephemeral=True, sequence=True)
    try:
        if layout.sort_in_election_order(await bridge.list_children(place.election_path))[0] != latch.rpartition("/")[2]:
            raise RestoreRejected(f"the store at {place.hosts}{place.base} has an active leader: stop all masters first")
        check_store_overwritable(await _read_from_zookeeper(bridge, place), stopped=False, cluster_id=snapshot.cluster_id, ignored=ignored)
        await bootstrap.restore_snapshot(bridge, place, latch, snapshot, complete=True)
    finally:
        await bridge.delete_znode(latch)


# --- a recovery directory ---------------------------------------------------------------------------------------------


def _read_recovery_directory(path: Path) -> Backup:
    """Read a recovery directory into a backup.

    A running leader moves entries from the journal files into record files. This function reads the journals first. In the opposite order,
    it would miss an entry that is moved between the two reads.
    """
    made_ms = now().wall_ms
    if not path.is_dir():
        return Backup("", 0, made_ms, led=False, mode="FILESYSTEM", raws={})
    counter = Counter(path, "spark.deploy.recoveryDirectory")
    mark, number = counter.read_cluster_id_record(), counter.read_epoch_number()
    if mark is None:
        return Backup("", 0, made_ms, led=False, mode="FILESYSTEM", raws={})
    led = not counter.lock.try_acquire_lock()
    if not led:
        counter.lock.release_lock()
    replayed = [directory.read_journal_writes(journal)[0] for journal in directory.list_journals(path)]
    found, _ = directory.read_records(path)
    for puts in replayed:
        for put in puts:
            directory.apply_journal_write(found, put)
    raws = {
        (one.kind, records.record_id_to_node_name(one.id)): records.encode(one.kind, one.id, one.order, one.record)
        for one in found.values()
    }
    return Backup(mark.cluster_id, max(number, mark.floor), made_ms, led, "FILESYSTEM", raws)


def _restore_to_directory(path: Path, snapshot: Snapshot, ignored: Collection[str]) -> None:
    there = _read_recovery_directory(path)
    check_store_overwritable(there, stopped=True, cluster_id=snapshot.cluster_id, ignored=ignored)
    counter = Counter(path, "spark.deploy.recoveryDirectory")
    counter.create_directory()
    if not counter.lock.try_acquire_lock():
        raise RestoreRejected(f"the store at {path} has an active leader: stop all masters first")
    try:
        store = directory.RecoveryDirectory(path, max(counter.read_epoch_number(), there.number) + 1)
        store.load_records()
        wanted = [records.decode(raw, kind, name) for (kind, name), raw in snapshot.raws.items()]
        keys = {(one.kind, one.id) for one in wanted}
        puts = [Put(key, None) for key in store.known.orders if key not in keys]
        puts += [Put((one.kind, one.id), snapshot.raws[one.kind, records.record_id_to_node_name(one.id)], one.order) for one in wanted]
        for first in range(0, len(puts), WINDOW):
            store.append_to_journal(puts[first : first + WINDOW], f"restore-{os.getpid()}-{first}")
        store.close_journal()
        counter.write_cluster_id_record(epochs.ClusterIdRecord(snapshot.cluster_id, snapshot.number))
    finally:
        counter.lock.release_lock()
