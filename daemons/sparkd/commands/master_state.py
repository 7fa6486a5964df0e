"""`sparkd forget-master` and `sparkd reset-master`: change what a master in the recovery mode ZOOKEEPER has recorded."""

from __future__ import annotations

import argparse
import asyncio
import os
from collections.abc import Iterable

from ..config.loader import load_recovery_settings
from ..coordination import epoch
from ..coordination.zookeeper import layout, snapshot_files
from ..coordination.zookeeper.client import Bridge
from ..coordination.zookeeper.short_session import run_in_session
from ..settings import RecoverySettings
from ..util.master_names import match_master_urls
from .common import Failure, UsageError, add_patience_option, create_command_parser, print_json, replace_control_characters

FORGET_EPILOG = """After ZooKeeper has lost its data, a master waits for all masters that it has recorded. If one of them stays absent,
queued drivers become UNKNOWN. Run this command on each remaining master after you have removed a master permanently.
No restart is needed. A master that takes part in the election is recorded again when the election changes."""
RESET_EPILOG = """This command deletes the records of all drivers and applications. To keep a copy, first run `sparkd records export`.
  1. Stop all masters and workers. ZooKeeper must keep running.
  2. Run this command on each master, and `sparkd reset-worker` on each worker.
  3. Start the masters and workers. They form an empty cluster with a new id."""


def forget_master(argv: list[str]) -> int:
    """Remove masters from the record of this host's master, and print the remaining masters."""
    options = _create_parser("forget-master", "Stop this host's master from waiting for removed masters.", FORGET_EPILOG)
    options.add_argument("masters", nargs="*", metavar="HOST[:PORT]", help="the removed masters; without any, list the recorded masters")
    options.add_argument("--json", action="store_true", help="print the output as JSON")
    args = options.parse_args(argv)
    directory = _load_zookeeper_mode_settings(args.properties_file).state_dir
    recorded = snapshot_files.read_store_json(directory).masters
    forgotten: set[str] = set()
    for name in args.masters:
        urls = match_master_urls(recorded, name)
        if not urls:
            raise Failure(
                replace_control_characters(
                    f"{name} is not a recorded master, so nothing was changed. The recorded masters are: {_format_master_urls(recorded)}"
                )
            )
        forgotten.update(urls)
    if forgotten:
        snapshot_files.remove_seen_masters(directory, forgotten)
    if args.json:
        print_json({"forgotten": sorted(forgotten), "masters": sorted(recorded - forgotten)})
    else:
        print(
            replace_control_characters(
                f"forgotten: {_format_master_urls(forgotten)}; other recorded masters: {_format_master_urls(recorded - forgotten)}"
            )
        )
    return 0


def reset_master(argv: list[str]) -> int:
    """Delete a cluster from ZooKeeper and from the files of this host's master."""
    options = _create_parser("reset-master", "Delete a cluster from ZooKeeper and from this host's stopped master.", RESET_EPILOG)
    options.add_argument("--cluster-id", required=True, metavar="ID", help="the cluster to delete, as shown by `sparkd epoch show`")
    add_patience_option(options, "how long to wait for ZooKeeper", 10.0)
    args = options.parse_args(argv)
    settings = _load_zookeeper_mode_settings(args.properties_file)
    record = snapshot_files.read_store_json(settings.state_dir)
    if record.cluster_id and record.cluster_id != args.cluster_id:
        raise Failure(f"--cluster-id {args.cluster_id}: this master belongs to cluster {record.cluster_id}; pass that id to delete it")
    asyncio.run(run_in_session(settings, args.patience, lambda bridge, location: _delete_cluster(bridge, location, args.cluster_id)))
    snapshot_files.SnapshotFiles(settings.state_dir, record.place).archive_and_forget_cluster()
    print("the master was reset; reset all other masters and all workers before you start a master")
    return 0


def _create_parser(name: str, description: str, epilog: str) -> argparse.ArgumentParser:
    options = create_command_parser(name, description, epilog)
    options.add_argument("--properties-file", default="", metavar="FILE", help="read Spark properties from FILE, not spark-defaults.conf")
    return options


def _load_zookeeper_mode_settings(properties_file: str) -> RecoverySettings:
    """Return the settings of this host's master. Raises UsageError for another recovery mode or another account."""
    settings = load_recovery_settings(["--properties-file", properties_file] if properties_file else [], os.environ)
    if settings.mode != "ZOOKEEPER":
        raise UsageError(f"spark.deploy.recoveryMode is {settings.mode}; run this command on a master whose mode is ZOOKEEPER")
    if not settings.state_dir.is_dir():
        raise UsageError(f"spark.sparkd.stateDir={settings.state_dir} does not exist; run this command on a master")
    # The master could not read a file that another account has written.
    owner = settings.state_dir.stat().st_uid
    if owner != os.geteuid():
        raise UsageError(f"spark.sparkd.stateDir={settings.state_dir} belongs to uid {owner}; run this command in that account")
    return settings


def _format_master_urls(urls: Iterable[str]) -> str:
    return ", ".join(sorted(urls)) or "none"


async def _delete_cluster(bridge: Bridge, location: layout.StoreLocation, cluster_id: str) -> None:
    if await bridge.stat_if_exists(location.election_path) and layout.sort_in_election_order(
        await bridge.list_children(location.election_path)
    ):
        raise Failure("a master is using this state store; stop all masters first")
    raw = await bridge.read_data_if_exists(location.cluster_id_path)
    if raw:
        try:
            stored_id = epoch.decode_cluster_record(raw).cluster_id
        except epoch.BadCluster as error:
            raise Failure(f"{location.cluster_id_path} in ZooKeeper: {error}; repair it with `sparkd epoch carry --replace`") from None
        if stored_id != cluster_id:
            raise Failure(f"--cluster-id {cluster_id}: the state store belongs to cluster {stored_id}; check the id and the configuration")
    # The id is deleted last, so that a new cluster cannot inherit the records that an interrupted command has left.
    for path in (location.records_path, location.quarantine_path, location.commit_znode_path, location.cluster_id_path):
        if await bridge.stat_if_exists(path):
            await _delete_znode_tree(bridge, path)


async def _delete_znode_tree(bridge: Bridge, path: str) -> None:
    for name in await bridge.list_children(path):
        await _delete_znode_tree(bridge, f"{path}/{name}")
    await bridge.delete_znode(path)
