"""Hold application registrations that arrive while the master is a standby or cannot write to the store.

The held registrations are processed if the master becomes the leader soon. If they were dropped, the driver would wait 20 s to retry
(StandaloneAppClient.REGISTRATION_TIMEOUT_SECONDS).
"""

from __future__ import annotations

import asyncio
import time
from collections.abc import Callable, Coroutine, Mapping
from dataclasses import replace
from typing import Any

from ..core.entities import Application
from ..core.scheduling.queues import ATTEMPT_VARIABLE, DRIVER_VARIABLE, QUEUE_VARIABLE
from ..core.states import MasterStatus
from ..rpc.spark import messages as sm
from ..rpc.spark.env import Peer
from .driver_link import DriverLink, Pending
from .interface import GatewayEnv, GatewayMaster

# A leader pauses when its lease (its time-limited right to act as leader) expires. This is the interval in seconds for checking whether the
# lease has been renewed.
LEASE_S = 0.02
RETRIED_S = 20.0  # Seconds after which a driver retries its registration.
#: Maximum bytes of one registration that waits for this master to become the leader, and of all such registrations together.
PENDING_LIMIT, PENDING_TOTAL = 256 * 1024, 64 * 1024 * 1024

Register = Callable[["Peer", sm.RegisterApplication, bytes, float], Coroutine[Any, Any, None]]
At = Callable[[str], Application | None]


class PendingRegistrations:
    """Application registrations that wait for this master to become the leader. At most one is kept per driver."""

    def __init__(self, port: GatewayMaster, env: GatewayEnv, links: Mapping[str, DriverLink], at: At, register: Register) -> None:
        """Start with no registrations.

        `links` maps driver addresses to their connections, and the caller keeps updating it. `at` returns the application at a driver
        address. `register` processes a registration.
        """
        self._port, self._env, self._links, self._at, self._register = port, env, links, at, register
        self._lease_task: asyncio.Task[None] | None = None  # Waits for a paused leader to resume, and then calls take().

    def hold_registration(self, link: DriverLink, pending: Pending) -> None:
        """Hold a registration until this master becomes the leader or resumes leadership."""
        link.pending = None
        since, peer, message, stream = pending
        kept = sum(len(other.pending.stream) for other in self._links.values() if other.pending is not None)
        # A registration that exceeds these limits is dropped, and the driver sends it again later.
        if len(stream) <= PENDING_LIMIT and kept + len(stream) <= PENDING_TOTAL:
            # A decoded message uses up to 60 times its serialized size. To save memory, drop the large fields that registering never reads.
            environment = message.app_description.command.environment
            needed = {name: environment[name] for name in (QUEUE_VARIABLE, DRIVER_VARIABLE, ATTEMPT_VARIABLE) if name in environment}
            small = replace(message.app_description, opaque=None, command=sm.Command("", environment=needed))
            link.pending = Pending(since, peer, replace(message, app_description=small), stream)
        # If the cluster state is in memory, this master is not a standby but a leader that is temporarily paused (its lease has expired).
        # Start a task that processes the held registrations when the leader resumes.
        if self._port.in_memory_cluster() is not None and self._lease_task is None:
            self._lease_task = self._env.spawn_task(self._resume_after_lease_renewal())

    async def _resume_after_lease_renewal(self) -> None:
        try:
            while self._port.in_memory_cluster() is not None:
                await asyncio.sleep(LEASE_S)
                if self._port.status() is MasterStatus.ALIVE:
                    self._lease_task = None
                    self.resume_held_registrations()
                    return
        finally:
            if self._lease_task is asyncio.current_task():
                self._lease_task = None

    def resume_held_registrations(self) -> None:
        """Process the waiting registrations, now that this master is the leader."""
        for link in list(self._links.values()):
            if link.pending is None:
                continue
            if self._at(link.user_scoped_address) is not None and not link.pending.peer.is_closing:
                # An application already exists at this address, so this registration may be a duplicate. Keep holding the registration.
                # The master sends MasterChanged to the driver, and the driver's response shows whether it still needs an id.
                continue
            self._start_registration(link.pending)
            link.pending = None

    def resume_registration_from_host(self, link: DriverLink, host: str) -> None:
        """Process a link's held registration if it came from `host`, where a driver has reported that it has no application id."""
        if link.pending is not None and link.pending.peer.host == host:
            self._start_registration(link.pending)
            link.pending = None

    def _start_registration(self, pending: Pending) -> None:
        """Start registering the application, unless the registration has expired or its connection has closed."""
        # A driver without an id repeats its registration, so an older registration may belong to a driver that has exited.
        if time.monotonic() - pending.since < RETRIED_S and not pending.peer.is_closing:
            self._env.spawn_task(self._register(pending.peer, pending.message, pending.stream, pending.since))
