"""The interfaces through which the application, client and JVM worker handlers use the master and its RpcEnv."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Collection, Coroutine
from typing import Any, Protocol

from ..config.users import UserList
from ..coordination.api import MasterAddress
from ..core.cluster import Cluster
from ..core.effects import Answer
from ..core.events import Event
from ..core.ownership import User
from ..core.states import MasterStatus
from ..core.values import DriverDescription
from ..rpc.spark import messages as sm
from ..rpc.spark.env import Peer, SparkEnv
from ..rpc.suid.lines import SparkVersions
from ..settings import MasterSettings
from ..util.tasks import Tasks
from .detect_version import needs_version_probe, probe_spark_version

#: The one-way messages that JVM workers send.
FromWorker = (
    sm.RegisterWorker
    | sm.WorkerLatestState
    | sm.WorkerSchedulerStateResponse
    | sm.DriverStateChanged
    | sm.Heartbeat
    | sm.WorkerDecommissioning
)


class GatewayOwners(Protocol):
    """The users of a cluster with separate users."""

    def current_users(self) -> UserList:
        """Return the contents of the users file."""

    def last_known_user(self, owner: str) -> User | None:
        """Return the latest entry of an owner that had a secret."""


class GatewayMaster(Protocol):
    """The master methods that the Spark RPC endpoint (gateway.py) and its handlers call."""

    settings: MasterSettings

    @property
    def owners(self) -> GatewayOwners | None:
        """The users, or None without separate users."""

    def status(self) -> MasterStatus:
        """Return the master's status. A leader is ALIVE only while its lease (its time-limited right to act as leader) is valid."""

    def address(self) -> MasterAddress:
        """Return this master's address."""

    def leader(self) -> MasterAddress | None:
        """Return the current leader's address, or None if it is unknown."""

    def cluster(self) -> Cluster | None:
        """Return the cluster state, or None unless this master is the active leader."""

    def in_memory_cluster(self) -> Cluster | None:
        """Return the leader's in-memory cluster state, even if the leader is not sure that it still leads (its lease has expired).

        The state may be stale, so do not use it for responses to clients.
        """

    def post_event(self, event: Event) -> None:
        """Submit an event without waiting for its result. The event is dropped if this master is not the leader."""

    async def apply_request(self, event: Callable[[int], Event]) -> Answer:
        """Apply a request to the cluster state, and return the scheduler's answer once the change is durable.

        `event` is a function that builds the request. Its argument is a unique number, which is used to match the answer to the request.
        Raises NotAlive, NotDurable.
        """

    async def barrier(self) -> None:
        """Wait until all posted events are stored. Raises NotAlive, NotDurable."""

    async def wait_until_stored(self) -> bool:
        """Wait until the current in-memory state is stored. Return False as soon as this master is not the leader."""

    async def submit(self, description: DriverDescription, request_id: str = "") -> Answer:
        """Queue a driver, and return the result once it is stored."""

    async def kill_driver(self, driver_id: str, give_up: bool = False) -> Answer:
        """Kill a driver, and return the result once the request is stored."""

    async def kill_all(self) -> Answer:
        """Kill all drivers, and return the result once the request is stored."""

    async def clear_completed(self) -> Answer:
        """Remove completed drivers and applications."""

    def state_version(self) -> int:
        """Return a counter that increases whenever the master's status or the cluster state changes."""

    async def wait_for_change(self, since: int, timeout_s: float) -> int:
        """Wait until version() exceeds `since`, or for at most `timeout_s` seconds."""


class GatewayEnv:
    """The RpcEnv services that the handlers use: endpoint references, version detection, outgoing connections and background tasks."""

    def __init__(self, env: SparkEnv, lines: SparkVersions) -> None:
        self.lines = lines
        self._env = env
        self._tasks = Tasks("gateway")

    def endpoint_ref(self, name: str) -> sm.Ref:
        """Return a reference to the local endpoint with this name."""
        return self._env.endpoint_ref(name)

    def guess_spark_version(self, peer: Peer, known: Collection[str]) -> str:
        """Guess a peer's Spark version from the versions that match its messages.

        Return the newest matching version that is in `known`. If there is none, return the newest matching version, or "" if nothing
        matches.
        """
        names = [line.name for line in peer.matching_spark_versions]
        return next((name for name in reversed(names) if name in known), names[-1] if names else "")

    def needs_version_probe(self, peer: Peer) -> bool:
        """Return whether the peer's Spark version is ambiguous and can be resolved by a probe."""
        return needs_version_probe(peer, self.lines)

    async def probe_spark_version(self, peer: Peer, known: Collection[str], among: Collection[str] = ()) -> str:
        """Probe the peer's Spark version (see detect_version.py) and return its name. Raises SparkVersionUnknown."""
        return await probe_spark_version(peer, self.lines, known, among)

    async def connect_to_peer(self, address: sm.Address, line: Any, timeout_s: float, user: User | None = None) -> Peer:
        """Connect to an address with the Spark version `line`, or the newest if it is None. Raises OSError, TimeoutError."""
        return await self._env.connect_to_peer(address, line or self.lines.newest_version, timeout_s, user)

    def spawn_task(self, work: Coroutine[Any, Any, None]) -> asyncio.Task[None]:
        """Start a background task. Its errors are logged, and `cancel_tasks` stops it."""
        return self._tasks.spawn(work)

    def cancel_tasks(self) -> None:
        """Cancel all background tasks."""
        self._tasks.cancel_all()
