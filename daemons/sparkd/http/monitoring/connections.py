"""Probe the connections that a master needs in a failover.

Established connections survive a new firewall rule or the loss of a name, so a cluster can work until its next restart or election.
"""

from __future__ import annotations

import asyncio
import time
from collections.abc import Iterator
from typing import NamedTuple
from urllib.parse import urlsplit

from ...coordination.zookeeper import connect_string
from ...coordination.zookeeper.layout import parse_store_location
from ...core.values import Json
from ...shared import tcp_probe
from ...util.background import run_in_daemon_thread
from ..interfaces import MasterInterface

#: A connection counts as failed only if all attempts fail. The attempts and pauses take less than TIMEOUT_S.
ATTEMPTS = 3
ATTEMPT_TIMEOUT_S = 1.5
PAUSE_S = 0.5
#: A client waits 10 s for the master's report. Only a name lookup can take this long.
TIMEOUT_S = 7.0


class Target(NamedTuple):
    """A port of another service. `service` is master, zookeeper (the client port), zookeeper_peer or zookeeper_election."""

    service: str
    host: str
    port: int


def list_probe_targets(daemon: MasterInterface) -> Iterator[Target]:
    """Yield the ports of the other masters in the election, and of the ZooKeeper servers."""
    for master in daemon.masters():
        if master.url == daemon.address().url:
            continue
        yield Target("master", master.host, master.port)
        rest = urlsplit(master.rest)
        if rest.hostname and rest.port:
            yield Target("master", master.host, rest.port)
    recovery = daemon.settings.recovery
    if recovery.mode == "ZOOKEEPER" and recovery.zookeeper_url:
        for host, port in connect_string.parse_server_addresses(parse_store_location(recovery.zookeeper_url, recovery.zookeeper_dir).hosts):
            yield Target("zookeeper", host, port)
    for host, peer_port, election_port in daemon.settings.quorum_servers:
        yield Target("zookeeper_peer", host, peer_port)
        yield Target("zookeeper_election", host, election_port)


async def probe_all_targets(daemon: MasterInterface) -> list[Json]:
    """Return the `service`, `host`, `port` and `error` of each target. The error is empty if an attempt succeeded."""
    selected = list(list_probe_targets(daemon))
    errors = await asyncio.gather(*map(_probe_with_timeout, selected))
    return [{**target._asdict(), "error": error} for target, error in zip(selected, errors, strict=True)]


async def _probe_with_timeout(target: Target) -> str:
    # A hanging lookup must not occupy a thread of the event loop's executor.
    probe = asyncio.wrap_future(run_in_daemon_thread(lambda: _probe_with_retries(target)))
    try:
        return await asyncio.wait_for(asyncio.shield(probe), TIMEOUT_S)
    except TimeoutError:
        return tcp_probe.UNRESOLVED


def _probe_with_retries(target: Target) -> str:
    error = ""
    for attempt in range(ATTEMPTS):
        if attempt:
            time.sleep(PAUSE_S)
        error = tcp_probe.probe_port(target.host, target.port, ATTEMPT_TIMEOUT_S)
        # Only ZooKeeper's leader listens on the peer port, and a refusal shows that the packets arrive.
        if not error or (error == tcp_probe.REFUSED and target.service == "zookeeper_peer"):
            return ""
    return error
