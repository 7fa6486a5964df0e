"""Prepare ZooKeeper for a leader: create the directories, ACLs and cluster id record, and read the state needed to claim leadership."""

from __future__ import annotations

import asyncio
import logging
from dataclasses import dataclass

from .. import epoch as epochs
from ..api import Misconfigured
from . import layout
from .client import Bridge, NodeExists, NoNode, Op, Stat
from .layout import StoreLocation

log = logging.getLogger(__name__)

#: Number of ACLs that are changed in parallel when a secret is first configured.
SECURE_WINDOW = 100


@dataclass(frozen=True, slots=True)
class ClaimState:
    """The store state that a master needs in order to claim leadership."""

    latch: Stat | None  # The Stat of this master's election znode, or None if that znode was deleted.
    ours: bool  # Whether the store's base znode already has the ACL that this master would set.
    mark: bytes | None  # The encoded cluster id record.
    last: bytes  # The data of the znode that identifies the last transaction (StoreLocation.commit_znode_path).
    commit: Stat


async def read_takeover_state(bridge: Bridge, place: StoreLocation, latch: str) -> ClaimState:
    """Read the state needed to claim leadership, with all requests in parallel. Raises BridgeError."""
    stat, ours, mark, (last, commit) = await asyncio.gather(
        bridge.stat_if_exists(latch),
        bridge.znode_has_expected_acl(place.base),
        bridge.read_data_if_exists(place.cluster_id_path),
        bridge.get_data_and_stat(place.commit_znode_path),
    )
    return ClaimState(stat, ours, mark, last, commit)


async def create_missing_znodes(bridge: Bridge, place: StoreLocation, directory: str) -> None:
    """Create any missing directories. Raises Misconfigured if the location holds the state of Apache's Masters.

    `directory` is the configured value of spark.deploy.zookeeper.dir, for the error message.
    """
    try:
        names = await bridge.list_children(place.base)
    except NoNode:
        for path in place.ancestor_paths:
            await create_znode_if_missing(bridge, path, open_acl=True)
        await create_znode_if_missing(bridge, place.base)
        names = []
    for name in layout.APACHE_NODES:
        if name in names:
            found = await bridge.list_children(f"{place.base}/{name}")
            if found:
                raise Misconfigured(
                    f"spark.deploy.zookeeper.dir={directory} holds state of Apache's Masters: {place.base}/{name} "
                    f"has {len(found)} entries ({', '.join(sorted(found)[:3])}). Stop Apache's Masters and give sparkd a separate "
                    "directory, or delete that state if it is no longer needed"
                )
    paths = (
        place.election_path,
        place.records_path,
        place.quarantine_path,
        place.commit_znode_path,
        *map(place.record_kind_path, layout.KINDS),
    )
    # Read all paths with one request to save time. The cluster may be without a leader until this master has started.
    for path, data in zip(paths, await bridge.read_znodes(paths), strict=True):
        if data is None:
            await create_znode_if_missing(bridge, path)


async def create_znode_if_missing(bridge: Bridge, path: str, open_acl: bool = False) -> None:
    """Create a node unless it exists."""
    if await bridge.stat_if_exists(path) is not None:
        return
    try:
        await bridge.create_znode(path, open_acl=open_acl)
    except NodeExists:
        return


async def apply_acl_to_store(bridge: Bridge, place: StoreLocation) -> None:
    """Apply the session's ACL to all nodes of the store. The base directory is changed last."""
    log.warning("event=securing directory=%s", place.base)

    async def list_child_paths(path: str) -> list[str]:
        return [f"{path}/{name}" for name in await bridge.list_children(path)]

    for parent in (*await list_child_paths(place.records_path), place.quarantine_path):
        paths = await list_child_paths(parent)
        for first in range(0, len(paths), SECURE_WINDOW):
            await asyncio.gather(*(bridge.set_znode_acl(path) for path in paths[first : first + SECURE_WINDOW]))
    for path in (*await list_child_paths(place.records_path), *await list_child_paths(place.base), place.base):
        await bridge.set_znode_acl(path)


async def decode_or_create_cluster_record(bridge: Bridge, place: StoreLocation, latch: str, raw: bytes | None) -> epochs.ClusterIdRecord:
    """Decode the cluster id record `raw`, or create a new record if `raw` is None. Raises Misconfigured."""
    if raw is None:
        mark = epochs.new_cluster_record()
        await bridge.commit_transaction([Op("check", latch), Op("create", place.cluster_id_path, epochs.encode_cluster_record(mark))])
        return mark
    try:
        return epochs.decode_cluster_record(raw)
    except epochs.BadCluster as error:
        raise Misconfigured(
            f"{place.cluster_id_path} in ZooKeeper: {error}. Repair it with sparkd epoch carry, or use another spark.deploy.zookeeper.dir"
        ) from None
