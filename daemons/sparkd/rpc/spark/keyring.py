"""Find the user of an incoming connection. A Spark client cannot name itself, so each user's secret is tried on its first message."""

from __future__ import annotations

import asyncio
import contextlib
import itertools
from collections import Counter
from collections.abc import AsyncIterator, Callable, Iterable, Mapping
from weakref import WeakValueDictionary

from ...core.ownership import User
from . import auth_engine
from .frames import AuthError

#: Secrets that are tried in one event loop iteration, in about 2 ms. A longer block could delay the renewal of the leader's lease.
BATCH = 100
#: Maximum connections from one host that wait for the first batch, and for a full scan.
FIRST_PER_HOST, WAITING_PER_HOST = 1024, 128
#: The number of recent users that are remembered for each host, and the number of such hosts.
RECENT, HOSTS = 64, 4096


class Keyring:
    """The users' secrets. The first batch of each connection has a queue of its own, so wrong secrets cannot lock out the likely users."""

    def __init__(self, users: Callable[[], Mapping[str, User]], active: Callable[[], Iterable[str]]) -> None:
        """`users` returns the current users by name, and `active` returns the owners of the running applications."""
        self._users, self._active = users, active
        self._recent: dict[str, list[str]] = {}  # By host, newest first.
        self._first_batch, self._full_scan = asyncio.Lock(), asyncio.Lock()
        self._waiting: Counter[tuple[asyncio.Lock, str]] = Counter()
        self._host_locks: WeakValueDictionary[tuple[asyncio.Lock, str], asyncio.Lock] = WeakValueDictionary()

    async def identify_user(self, host: str, challenge: bytes) -> User | None:
        """Return the user whose secret sealed a challenge, or None. Raises FrameError, or AuthError if too many connections wait."""
        async with self._acquire_lock_fairly(self._first_batch, host, FIRST_PER_HOST):
            await asyncio.sleep(0)  # Without a pause while the lock is held, all new connections would run in the same iteration.
            likely = self._users_by_likelihood(host)
            found, more = _find_user_by_challenge(likely[:BATCH], challenge), len(likely) > BATCH
            del likely  # Each waiting connection would otherwise hold a list of all users.
        if found is None and more:
            found = await self._try_all_secrets(host, challenge)
        if found is not None:
            if len(self._recent) >= HOSTS:
                self._recent.clear()
            self._recent[host] = list(dict.fromkeys((found.name, *self._recent.get(host, ()))))[:RECENT]
        return found

    async def _try_all_secrets(self, host: str, challenge: bytes) -> User | None:
        async with self._acquire_lock_fairly(self._full_scan, host, WAITING_PER_HOST):
            users = self._users_by_likelihood(host)  # The order may have changed, so the scan includes the first batch.
            for start in range(0, len(users), BATCH):
                await asyncio.sleep(0)
                if found := _find_user_by_challenge(users[start : start + BATCH], challenge):
                    return found
            return None

    @contextlib.asynccontextmanager
    async def _acquire_lock_fairly(self, lock: asyncio.Lock, host: str, limit: int) -> AsyncIterator[None]:
        """Hold a lock. Only one connection of each host waits for it, so that one host's connections cannot delay the other hosts."""
        key = lock, host
        if self._waiting[key] >= limit:
            raise AuthError("too many connections are waiting for authentication", "try again, and check the log for wrong secrets")
        self._waiting[key] += 1
        try:
            async with self._host_locks.setdefault(key, asyncio.Lock()), lock:
                yield
        finally:
            self._waiting -= Counter([key])

    def _users_by_likelihood(self, host: str) -> list[User]:
        """Return the users who have a secret, the likeliest first."""
        users = self._users()
        names = dict.fromkeys(itertools.chain(self._recent.get(host, ()), self._active(), users))
        return [user for user in map(users.get, names) if user is not None and user.secret]


def _find_user_by_challenge(users: Iterable[User], challenge: bytes) -> User | None:
    return next((user for user in users if auth_engine.is_encrypted_with_secret(user.secret, challenge)), None)
