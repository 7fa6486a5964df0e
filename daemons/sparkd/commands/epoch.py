"""`sparkd epoch show|carry`: show the cluster id and last epoch number, or carry them over to another recovery mode.

The epoch is a number that increases with each new leader. Workers reject a leader with a lower epoch or a different cluster id. Both values
must therefore be copied when a cluster changes its recovery mode. Run `show` with the old configuration, then `carry` with the new
configuration. Both commands read the master configuration on this host.
"""

from __future__ import annotations

import asyncio
import os
from collections.abc import Awaitable, Callable
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any, TypeVar

from .common import Failure, UsageError, add_patience_option, create_command_parser, integer_argument_type, print_json

if TYPE_CHECKING:
    from ..coordination.counter import Counter
    from ..coordination.epoch import ClusterIdRecord
    from ..coordination.zookeeper.client import Bridge
    from ..coordination.zookeeper.layout import StoreLocation
    from ..settings import RecoverySettings

T = TypeVar("T")
EPILOG = """examples:
  sparkd epoch show --json
  sparkd epoch carry --cluster-id 441c4dd8d3c34cd5b59a14b30c7912c8 --above 4294967308

To change spark.deploy.recoveryMode:
  1. Stop all masters, and run `show` with the old configuration.
  2. Change the configuration, and run `carry` with the values that `show` printed.
  3. Start the masters.
Drivers and executors keep running. Records are not copied, so queued drivers stay in the old state store."""
NUMBER_MOST = 1 << 62


@dataclass(frozen=True, slots=True)
class StoredEpoch:
    """The cluster id and the last leader epoch (`number`, 0 if none) in a state store.

    `held` is true if a running master has an election node or a lock in the store.
    """

    cluster_id: str
    number: int
    held: bool


def run(argv: list[str]) -> int:
    """Show the cluster id and epoch, or write them to the configured state store."""
    options = create_command_parser(
        "epoch", "Show or set the cluster id and last epoch number in the state store that this host is configured to use.", EPILOG
    )
    options.add_argument("what", choices=("show", "carry"), help="show prints the values; carry writes them to a new state store")
    options.add_argument("--cluster-id", default="", metavar="ID", help="carry: the cluster id to keep")
    options.add_argument(
        "--above", type=integer_argument_type(0, NUMBER_MOST), metavar="NUMBER", help="carry: start new epochs above this number"
    )
    options.add_argument(
        "--replace", action="store_true", help="carry: overwrite the id even if the state store belongs to another cluster"
    )
    options.add_argument("--properties-file", default="", metavar="FILE", help="read Spark properties from FILE, not spark-defaults.conf")
    add_patience_option(options, "how long to wait for ZooKeeper", 10.0)
    options.add_argument("--json", action="store_true", help="print the output as JSON")
    args = options.parse_args(argv)
    carries = args.what == "carry"
    if carries and (not args.cluster_id or args.above is None):
        raise UsageError(
            "carry requires --cluster-id and --above; use the values that `sparkd epoch show` prints with the old configuration"
        )
    from ..config.loader import load_recovery_settings
    from ..coordination import epoch

    if args.cluster_id and not epoch.is_valid_cluster_id(args.cluster_id):
        raise UsageError(f"--cluster-id {args.cluster_id!r}: expected 1 to 64 letters, digits, '_', '.' and '-'")
    settings = load_recovery_settings(["--properties-file", args.properties_file] if args.properties_file else [], os.environ)
    mark = epoch.ClusterIdRecord(args.cluster_id, args.above) if carries else None
    if settings.mode == "ZOOKEEPER":
        found = _read_or_set_zookeeper_epoch(settings, mark, args.replace, args.patience)
    elif settings.mode == "CUSTOM":
        raise Failure("this command does not support spark.deploy.recoveryMode CUSTOM, because the custom engine manages its own epochs")
    else:
        found = _read_or_set_file_epoch(settings, mark, args.replace)
    if args.json:
        print_json({"mode": settings.mode, "cluster_id": found.cluster_id, "number": found.number, "led": found.held})
    elif not found.cluster_id:
        print(f"{settings.mode}: the state store contains no cluster")
    else:
        word = "new epochs start above" if carries else "last epoch"
        print(f"{settings.mode}: cluster {found.cluster_id}, {word} {found.number}{', a leader is active' if found.held else ''}")
    return 0


def _reject_active_or_foreign_store(mark: ClusterIdRecord, found: StoredEpoch, replace: bool) -> None:
    """Raise Failure if the state store is in use, or if it belongs to another cluster and `replace` is not set."""
    if found.held:
        raise Failure("a leader is using this state store; stop all masters first")
    if found.cluster_id and found.cluster_id != mark.cluster_id and not replace:
        raise Failure(
            f"the state store belongs to cluster {found.cluster_id}; use another location, or pass --replace if its records are obsolete"
        )


def _read_or_set_file_epoch(settings: RecoverySettings, mark: ClusterIdRecord | None, replace: bool) -> StoredEpoch:
    from ..coordination.counter import Counter
    from ..coordination.epoch import ClusterIdRecord

    directory = settings.directory if settings.mode == "FILESYSTEM" and settings.directory else settings.state_dir
    counter: Counter = Counter(directory)
    if mark is None and not directory.is_dir():
        return StoredEpoch("", 0, False)
    counter.create_directory()
    held = not counter.lock.try_acquire_lock()
    try:
        existing = counter.read_cluster_id_record()
        found = StoredEpoch(
            existing.cluster_id if existing else "", max(counter.read_epoch_number(), existing.floor if existing else 0), held
        )
        if mark is None:
            return found
        _reject_active_or_foreign_store(mark, found, replace)
        counter.write_cluster_id_record(ClusterIdRecord(mark.cluster_id, max(mark.floor, found.number)))
        return StoredEpoch(mark.cluster_id, max(mark.floor, found.number), False)
    finally:
        counter.lock.release_lock()


def _read_or_set_zookeeper_epoch(settings: RecoverySettings, mark: ClusterIdRecord | None, replace: bool, patience_s: float) -> StoredEpoch:
    from ..coordination.api import CoordinationError
    from ..coordination.zookeeper.short_session import run_in_session

    try:
        return asyncio.run(
            run_in_session(settings, patience_s, lambda bridge, place: _read_or_set_epoch_znode(bridge, place, mark, replace))
        )
    except CoordinationError as error:
        raise Failure(str(error)) from None


async def _default_if_node_missing(work: Awaitable[T], otherwise: T) -> T:
    from ..coordination.zookeeper.client import NoNode

    try:
        return await work
    except NoNode:
        return otherwise


async def _read_or_set_epoch_znode(bridge: Bridge, place: StoreLocation, mark: ClusterIdRecord | None, replace: bool) -> StoredEpoch:
    from ..coordination import epoch
    from ..coordination.zookeeper import layout
    from ..coordination.zookeeper.client import NodeExists

    nothing: tuple[bytes, Any] = (b"", None)
    raw, stat = await _default_if_node_missing(bridge.get_data_and_stat(place.cluster_id_path), nothing)
    try:
        existing = epoch.decode_cluster_record(raw) if raw else None
    except epoch.BadCluster as error:
        if not replace:
            raise Failure(f"{place.cluster_id_path} in ZooKeeper: {error}; run carry --replace to overwrite it") from None
        existing = None
    last = layout.decode_commit_znode((await _default_if_node_missing(bridge.get_data_and_stat(place.commit_znode_path), nothing))[0])[2]
    latches = layout.sort_in_election_order(await _default_if_node_missing(bridge.list_children(place.election_path), []))
    found = StoredEpoch(existing.cluster_id if existing else "", max(last, existing.floor if existing else 0), bool(latches))
    if mark is None:
        return found
    _reject_active_or_foreign_store(mark, found, replace)
    fresh = epoch.ClusterIdRecord(mark.cluster_id, max(mark.floor, found.number))
    create: Callable[..., Awaitable[str]] = bridge.create_znode
    for path in [*place.ancestor_paths, place.base]:
        try:
            await create(path, open_acl=path != place.base)
        except NodeExists:
            continue
    if stat is None:
        await create(place.cluster_id_path, epoch.encode_cluster_record(fresh))
    else:
        await bridge.set_znode_data(place.cluster_id_path, epoch.encode_cluster_record(fresh), stat.version)
    return StoredEpoch(fresh.cluster_id, fresh.floor, False)
