"""Runs a master's engine in a subprocess. Prints each callback, and the remaining lease every 10 ms, with CLOCK_BOOTTIME timestamps."""

from __future__ import annotations

import asyncio
import sys
from dataclasses import replace
from pathlib import Path

from sparkd.coordination.api import MasterAddress, Misconfigured
from sparkd.coordination.zookeeper.engine import ZookeeperEngine
from sparkd.core.values import Epoch
from sparkd.settings import RecoverySettings
from sparkd.util.clock import seconds_since_boot


def print_line(*words: object) -> None:
    print(seconds_since_boot(), *words, flush=True)


class Listener:
    def on_elected(self, epoch: Epoch) -> None:
        print_line("elected", epoch.number)

    def on_suspended(self, why: str) -> None:
        print_line("suspended", why)

    def on_resumed(self) -> None:
        print_line("resumed")

    def on_deposed(self, why: str) -> None:
        print_line("deposed", why)

    def on_leader(self, leader: MasterAddress | None) -> None:
        print_line("leader", leader.url if leader else "-")

    def on_misconfigured(self, error: Misconfigured) -> None:
        print_line("misconfigured", error)


async def main(connect: str, directory: str, session_s: str, record: str, port: str = "", short_lease_s: str = "") -> None:
    settings = RecoverySettings(
        mode="ZOOKEEPER",
        zookeeper_url=connect,
        zookeeper_dir=directory,
        session_timeout_s=float(session_s),
        latch_record=Path(record),
    )
    if short_lease_s:
        settings = replace(settings, short_lease_s=float(short_lease_s))
    address = MasterAddress("127.0.0.1", int(port)) if port else MasterAddress("child", 7077)
    engine = ZookeeperEngine(settings)
    await engine.start(address, Listener())
    while True:
        print_line("lease", engine.lease_left_s())
        await asyncio.sleep(0.01)


asyncio.run(main(*sys.argv[1:]))
