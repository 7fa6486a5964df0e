"""`sparkd retire-store-secret`: replace the secret in the ACLs of a state store in ZooKeeper."""

from __future__ import annotations

import asyncio
import os
from pathlib import Path

from ..config import files
from ..config.loader import load_recovery_settings
from ..coordination.zookeeper import setup
from ..coordination.zookeeper.client import Bridge
from ..coordination.zookeeper.layout import StoreLocation
from ..coordination.zookeeper.short_session import run_in_session
from .common import UsageError, add_patience_option, create_command_parser

EPILOG = """site.yml runs this command when it turns security on. Without Ansible:
  1. Stop all masters. ZooKeeper must keep running.
  2. Copy the file spark.sparkd.zookeeper.secretFile, and write the new secret to that file on each master.
  3. Run this command on one master, with the path of the copy. If the command is interrupted, run it again.
  4. Start the masters."""


def run(argv: list[str]) -> int:
    """Give the configured secret access to the store, and then remove the old secret's access."""
    options = create_command_parser(
        "retire-store-secret", "Switch the state store's ACLs from an old ZooKeeper secret to the current one.", EPILOG
    )
    options.add_argument("old_secret_file", metavar="FILE", help="the file with the old secret")
    options.add_argument("--properties-file", default="", metavar="FILE", help="read Spark properties from FILE, not spark-defaults.conf")
    add_patience_option(options, "how long to wait for ZooKeeper", 30.0)
    args = options.parse_args(argv)
    settings = load_recovery_settings(["--properties-file", args.properties_file] if args.properties_file else [], os.environ)
    if settings.mode != "ZOOKEEPER" or not settings.zookeeper_secret:
        raise UsageError("this command needs spark.deploy.recoveryMode=ZOOKEEPER, and the new secret in spark.sparkd.zookeeper.secretFile")
    try:
        old_secret = files.read_secret(Path(args.old_secret_file)).decode()
    except (files.FileProblem, UnicodeDecodeError) as error:
        raise UsageError(f"the old secret in {args.old_secret_file} cannot be read: {error}") from None

    async def grant_access_to_both_secrets(bridge: Bridge, location: StoreLocation) -> None:
        await bridge.add_auth_secret(old_secret)
        await _apply_acl(bridge, location)

    # An ACL admits every secret of the session that sets it, so only a second session can remove the old secret.
    asyncio.run(run_in_session(settings, args.patience, grant_access_to_both_secrets))
    asyncio.run(run_in_session(settings, args.patience, _apply_acl))
    print("the old secret no longer gives access to the state store")
    return 0


async def _apply_acl(bridge: Bridge, location: StoreLocation) -> None:
    # A store that has never had a master has no nodes.
    if await bridge.stat_if_exists(location.base):
        await setup.apply_acl_to_store(bridge, location)
