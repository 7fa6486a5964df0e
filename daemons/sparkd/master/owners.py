"""The owners of work on a cluster with separate users: their accounts and secrets, and the end of work with a revoked secret."""

from __future__ import annotations

import asyncio
import contextlib
import math
from collections.abc import Iterator
from pathlib import Path
from typing import Protocol

from ..config.users import UserList, UsersFile
from ..coordination.api import MasterAddress
from ..core import effects as fx
from ..core import events as ev
from ..core.cluster import Cluster
from ..core.drivers import KILLS_PER_STEP
from ..core.ownership import SHARED_USER, User, run_as_user_name
from ..core.values import RunAs
from ..errors import NotAlive, NotDurable
from ..spark_peers.permissions import REMOVED, REPLACED
from ..util.clock import unix_time_ms

#: Seconds between two checks for removed users and replaced secrets.
CHECK_S = 1.0


class OwnersMaster(Protocol):
    """The master methods that `Owners` calls to end work with a revoked secret."""

    def address(self) -> MasterAddress:
        """Return this master's address."""

    def leader(self) -> MasterAddress | None:
        """Return the current leader's address, or None if it is unknown."""

    def cluster(self) -> Cluster | None:
        """Return the cluster state, or None unless this master is the active leader."""

    def post_event(self, event: ev.Event) -> None:
        """Submit an event without waiting for its result."""

    async def barrier(self) -> None:
        """Wait until all posted events are stored. Raises NotAlive, NotDurable."""

    async def close_revoked_connections(self) -> None:
        """Close the connections that authenticated with a revoked secret."""


class Owners:
    """A master's view of the users who can run work."""

    def __init__(self, path: Path, master: OwnersMaster) -> None:
        self._file, self._master = UsersFile(path), master
        self._list = UserList()
        self._last_known: dict[str, User] = {}
        self._replaced: dict[str, int] = {}  # When this master found a user's new secret (Unix ms), until the older work has ended.

    def current_users(self) -> UserList:
        """Return the contents of the users file."""
        if (found := self._file.current_users()) is not self._list:
            self._list = found
            replaced = [name for name, user in self._last_known.items() if found.users.get(name, user).secret != user.secret]
            self._replaced |= dict.fromkeys(replaced, unix_time_ms())
            self._last_known |= {name: user for name, user in found.users.items() if user.secret}
        return found

    def last_known_user(self, owner: str) -> User | None:
        """Return the latest entry that had a secret, so that a running application outlasts an unreadable file."""
        self.current_users()
        return self._last_known.get(run_as_user_name(owner))

    def get_owner_account_or_withhold(self, launch: fx.LaunchDriver | fx.LaunchExecutor) -> RunAs | ev.LaunchWithheld:
        """Return the account and the secret for a launch, or the event that takes the launch back if the owner is unknown."""
        name = run_as_user_name(launch.description.owner)
        user = self.current_users().users.get(name) if isinstance(launch, fx.LaunchDriver) else self.last_known_user(name)
        if user is not None and user.secret:
            return RunAs(user.account, user.secret)
        why = f"the leader's users file has no account for the owner {name!r}; check spark_web_users and run site.yml"
        return ev.LaunchWithheld(launch.worker_id, launch.ref, why)

    async def kill_revoked_work_periodically(self) -> None:
        """End the work of removed users, and the processes and connections that have a replaced secret. Runs until it is cancelled."""
        master = self._master
        while True:
            await asyncio.sleep(CHECK_S)
            users, cluster = self.current_users(), master.cluster()
            with contextlib.suppress(NotAlive, NotDurable):  # The next check repeats the work.
                events = list(self._kill_events_for_revoked_work(cluster, users)) if cluster is not None else []
                for start in range(0, len(events), KILLS_PER_STEP):
                    for event in events[start : start + KILLS_PER_STEP]:
                        master.post_event(event)
                    await master.barrier()  # A driver also receives the reason before its connection closes.
                if self.current_users() is users:
                    # Another leader ends the older work itself, and may already have started work with the new secret.
                    if cluster is not None or master.leader() not in (None, master.address()):
                        self._replaced.clear()
                    await master.close_revoked_connections()

    def _kill_events_for_revoked_work(self, cluster: Cluster, users: UserList) -> Iterator[ev.Event]:
        """Yield the events that end work with a revoked secret. A queued driver gets its owner's new secret at launch."""
        reasons: dict[str, tuple[str, float]] = {name: (REPLACED.format(name), since_ms) for name, since_ms in self._replaced.items()}
        reasons |= {name: (REMOVED.format(name), math.inf) for name in users.removed}
        if SHARED_USER in reasons:
            reasons[""] = reasons[SHARED_USER]
        for application in cluster.applications.values() if reasons else ():
            why, since_ms = reasons.get(application.description.owner, ("", 0))
            if why and application.registered_ms <= since_ms:
                yield ev.UnregisterApplication(application.id, "KILLED", why)
        for name, (why, since_ms) in reasons.items():
            for driver in cluster.active_drivers_of_owner(name).values():
                if not driver.kill_requested and (since_ms == math.inf or (not driver.state.is_queued and driver.launched_ms < since_ms)):
                    yield ev.KillDriver(0, driver.id, why=why)
