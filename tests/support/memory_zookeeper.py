"""An in-memory ZooKeeper that replaces the kazoo client, so that tests run the real Bridge and ZookeeperEngine without a JVM.

    zookeeper = MemoryZooKeeper()
    zookeeper.install(monkeypatch)
    zookeeper.stop(); zookeeper.wipe(); zookeeper.start()

The module starts no threads and uses only the running loop's timers, so a loop with virtual time makes it deterministic.
"""

from __future__ import annotations

import asyncio
import itertools
import threading
from collections import deque
from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace
from fnmatch import fnmatchcase
from functools import partial
from types import SimpleNamespace
from typing import Any

import pytest
from kazoo import exceptions

from sparkd.coordination.zookeeper import client as bridge
from sparkd.coordination.zookeeper import ensemble_probe

RECONNECT_S = 0.2


@dataclass(frozen=True)
class Node:
    """A znode. The field names match kazoo's ZnodeStat."""

    data: bytes = b""
    czxid: int = 0
    version: int = 0
    ephemeralOwner: int = 0  # noqa: N815
    numChildren: int = 0  # noqa: N815


@dataclass
class Race:
    """Another client's change, which is applied just before a write request. See `MemoryZooKeeper.before_write`."""

    pattern: str
    change: Callable[[str], object]
    changed_paths: set[str] | None = None  # The nodes that the request itself changed, or None until it arrives.


class MemoryZooKeeper:
    """The data and sessions of an ensemble."""

    def __init__(self, latency: Callable[[], float] = lambda: 0.0) -> None:
        self.latency = latency
        self.clients: list[MemoryClient] = []
        self.loop: asyncio.AbstractEventLoop | None = None  # Runs session timeouts. The default is the running loop.
        self.running = True
        self.session_ids = itertools.count(1)
        self.largest_response = 0
        self.read_requests = 0
        self._race: Race | None = None
        self.wipe()
        self.start()

    def install(self, monkeypatch: pytest.MonkeyPatch) -> None:
        """Route all ZooKeeper access of the coordination package to this ensemble."""

        async def close(self: bridge.Bridge, timeout_s: float) -> bool:
            self._closed, self.connected = True, False
            self.client.stop()
            return True

        monkeypatch.setattr(bridge, "Client", lambda hosts, session_s, secret, tls: MemoryClient(self, session_s))
        monkeypatch.setattr(bridge.Bridge, "close", close)
        monkeypatch.setattr(ensemble_probe, "query_latest_zxids", lambda *_: [self.zxid if self.running else "stopped"])
        monkeypatch.setattr(ensemble_probe, "probe_for_ensemble_mismatch", lambda *_: "" if self.running else "stopped")

    def stop(self) -> None:
        """Stop serving and drop all connections."""
        self.running = False
        for client in self.clients:
            client.drop_server_connection()

    def start(self) -> None:
        """Elect a ZooKeeper leader, which increments the upper half of the zxid and restarts all session timeouts."""
        self.running = True
        self.zxid = ((self.zxid >> 32) + 1) << 32
        for session in self.sessions:
            self.disconnected(session)

    def wipe(self) -> None:
        """Lose all data and sessions."""
        self.nodes = {"": Node()}
        self.zxid = 0
        self.sequence = itertools.count()
        self.sessions: dict[int, float] = {}  # Session id to timeout in seconds.
        self.expiries: dict[int, asyncio.TimerHandle] = {}

    def connected(self, session: int) -> None:
        """Cancel the timeout of a session."""
        if timer := self.expiries.pop(session, None):
            timer.cancel()

    def disconnected(self, session: int) -> None:
        """Start the timeout of a session."""
        self.connected(session)
        if session in self.sessions:
            loop = self.loop or asyncio.get_running_loop()
            self.expiries[session] = loop.call_later(self.sessions[session], self.end_session, session)

    def end_session(self, session: int) -> None:
        """Remove a session and its ephemeral nodes."""
        if self.running and self.sessions.pop(session, None):
            self.zxid += 1
            for path in [path for path, node in self.nodes.items() if node.ephemeralOwner == session]:
                self.delete(path)

    def before_write(self, pattern: str, change: Callable[[str], object]) -> Race:
        """Call `change(path)` once, just before the next request that creates, sets or deletes a path that matches a glob pattern."""
        self._race = Race(pattern, change)
        return self._race

    def serve(self, request: Callable[[], object]) -> object:
        """Apply a client's request, and return its result."""
        race = self._race
        paths = [path for path in self._written_paths(request) if fnmatchcase(path, race.pattern)] if race else []
        if not paths:
            return request()
        self._race = None
        race.change(paths[0])
        before = dict(self.nodes)
        try:
            return request()
        finally:
            race.changed_paths = {path for path, _ in before.items() ^ self.nodes.items()}

    def _written_paths(self, request: Callable[[], object]) -> list[str]:
        if not isinstance(request, partial):
            return []
        operations = request.args[0] if request.func == self.multi else [request]
        return [operation.args[0] for operation in operations if operation.func in (self.create, self.set, self.delete)]

    def _node(self, path: str, version: int = -1) -> Node:
        if path not in self.nodes:
            raise exceptions.NoNodeError
        if version not in (-1, self.nodes[path].version):
            raise exceptions.BadVersionError
        return self.nodes[path]

    def _notify(self, path: str) -> None:
        for client in self.clients:
            if watch := client.watches.pop(path.rpartition("/")[0], None):
                watch(None)

    # The remaining methods are the operations, under kazoo's names.

    def exists(self, path: str) -> Node | None:
        return self.nodes.get(path)

    def get(self, path: str) -> tuple[bytes, Node]:
        return self._node(path).data, self.nodes[path]

    def get_children(self, path: str) -> list[str]:
        self._node(path)
        return [child.rpartition("/")[2] for child in self.nodes if child and child.rpartition("/")[0] == path]

    def get_acls(self, path: str) -> tuple[list[Any], Node]:
        return [], self._node(path)

    def sync(self, path: str) -> None:
        return

    def check(self, path: str, version: int) -> None:
        self._node(path, version)

    def create(self, path: str, data: bytes = b"", acl: object = None, owner: int = 0, sequence: bool = False) -> str:
        self._node(path.rpartition("/")[0])
        path += f"{next(self.sequence):010}" if sequence else ""
        if path in self.nodes:
            raise exceptions.NodeExistsError
        self.zxid += 1
        self.nodes[path] = Node(data, self.zxid, ephemeralOwner=owner)
        self._notify(path)
        return path

    def set(self, path: str, data: bytes, version: int = -1) -> Node:
        node = self._node(path, version)
        self.zxid += 1
        self.nodes[path] = replace(node, data=data, version=node.version + 1)
        return self.nodes[path]

    def delete(self, path: str, version: int = -1) -> None:
        self._node(path, version)
        self.zxid += 1
        del self.nodes[path]
        self._notify(path)

    def multi_read(self, paths: Sequence[str]) -> list[bytes | None]:
        found = [self.nodes[path].data if path in self.nodes else None for path in paths]
        self.read_requests += 1
        self.largest_response = max(self.largest_response, sum(len(data or b"") for data in found))
        return found

    def multi(self, operations: Sequence[Callable[[], object]]) -> list[object]:
        before = dict(self.nodes)
        for index, operation in enumerate(operations):
            try:
                operation()
            except exceptions.ZookeeperError as error:
                self.nodes = before
                return [*[exceptions.RolledBackError()] * index, error]
        return [True] * len(operations)


class _Result:
    """The part of kazoo's IAsyncResult that the bridge uses."""

    value: object = None
    exception: Exception | None = None
    callback: Callable[[_Result], None] | None = None

    def rawlink(self, callback: Callable[[_Result], None]) -> None:
        self.callback = callback

    def complete(self) -> None:
        if self.callback is not None:
            self.callback(self)


class MemoryClient:
    """One session. The object stands in for kazoo_patches.Client and for its `kazoo` and `connection` attributes."""

    acl: Sequence[Any] = ()
    current_server_address = "memory:2181"

    def __init__(self, zookeeper: MemoryZooKeeper, session_s: float) -> None:
        self.zookeeper, self.session_timeout_s = zookeeper, session_s
        self.kazoo = self.connection = self
        self.connection_stopped = threading.Event()
        self.session_id = self.last_zxid = 0
        self.connected = False
        self.watches: dict[str, Callable[[object], None]] = {}
        self._requests: deque[tuple[Callable[[], object], _Result]] = deque()
        self._loop = asyncio.get_running_loop()

    def add_listener(self, listener: Callable[[str], None]) -> None:
        self._listener = listener

    def start(self) -> None:
        self.zookeeper.clients.append(self)
        self._loop.call_later(self.zookeeper.latency(), self._connect)

    def stop(self) -> None:
        """Close the session if the server is reachable."""
        reachable = self.connected
        self.kill()
        if reachable:
            self.zookeeper.end_session(self.session_id)

    def kill(self) -> None:
        """Disappear without closing the session."""
        self.drop_server_connection()
        if self in self.zookeeper.clients:
            self.zookeeper.clients.remove(self)

    def _connect(self) -> None:
        zookeeper = self.zookeeper
        if self not in zookeeper.clients:
            return
        # A server rejects a client that has seen a higher zxid than the server's own.
        if not zookeeper.running or self.last_zxid > zookeeper.zxid:
            self._loop.call_later(RECONNECT_S + zookeeper.latency(), self._connect)
            return
        if self.session_id not in zookeeper.sessions:
            if self.session_id:
                self._listener("LOST")
            self.session_id = next(zookeeper.session_ids)
            zookeeper.sessions[self.session_id] = self.session_timeout_s
        zookeeper.connected(self.session_id)
        self.connected = True
        self._listener("CONNECTED")

    def drop_server_connection(self, reconnect_s: float = RECONNECT_S) -> bool:
        """Break the connection. The oldest pending request is applied, but its response is lost."""
        if not self.connected:
            return False
        self.connected = False
        self.watches.clear()
        self._listener("SUSPENDED")
        requests, self._requests = self._requests, deque()
        for index, (operation, result) in enumerate(requests):
            if index == 0:
                self._apply(operation, result)
            result.exception = exceptions.ConnectionLoss()
            result.complete()
        self.zookeeper.disconnected(self.session_id)
        self._loop.call_later(reconnect_s, self._connect)
        return True

    async def is_server_serving(self, timeout_s: float) -> bool:
        return self.connected

    def avoid_server_on_host(self, host: str) -> bool:
        return False

    def _send(self, operation: Callable[[], object]) -> _Result:
        result = _Result()
        if self.connected:
            self._requests.append((operation, result))
            self._loop.call_later(self.zookeeper.latency(), self._respond)
        else:
            result.exception = exceptions.ConnectionLoss()
            self._loop.call_soon(result.complete)
        return result

    def _respond(self) -> None:
        if self._requests:
            operation, result = self._requests.popleft()
            self._apply(operation, result)
            self.last_zxid = self.zookeeper.zxid
            result.complete()

    def _apply(self, operation: Callable[[], object], result: _Result) -> None:
        try:
            result.value = self.zookeeper.serve(operation)
        except exceptions.ZookeeperError as error:
            result.exception = error

    def __getattr__(self, name: str) -> Callable[..., _Result]:
        operation = getattr(self.zookeeper, name.removesuffix("_async"))
        return lambda *arguments, **named: self._send(partial(operation, *arguments, **named))

    def read_znodes_async(self, paths: Sequence[str]) -> _Result:
        return self._send(partial(self.zookeeper.multi_read, paths))

    def create_async(self, path: str, data: bytes, acl: object, ephemeral: bool, sequence: bool) -> _Result:
        return self._send(partial(self.zookeeper.create, path, data, owner=self.session_id if ephemeral else 0, sequence=sequence))

    def get_children_async(self, path: str, watch: Callable[[object], None] | None) -> _Result:
        def list_and_watch() -> list[str]:
            if watch is not None:
                self.watches[path] = watch
            return self.zookeeper.get_children(path)

        return self._send(list_and_watch)

    def transaction(self) -> SimpleNamespace:
        zookeeper = self.zookeeper
        operations: list[Callable[[], object]] = []

        def queue(operation: Callable[..., object]) -> Callable[..., None]:
            return lambda *arguments, **named: operations.append(partial(operation, *arguments, **named))

        return SimpleNamespace(
            check=queue(zookeeper.check),
            create=queue(zookeeper.create),
            set_data=queue(zookeeper.set),
            delete=queue(zookeeper.delete),
            commit_async=lambda: self._send(partial(zookeeper.multi, operations)),
        )
