"""A typed asyncio wrapper for kazoo, with awaitable calls, its own exception types, and state callbacks on the event loop.

Calls fail immediately while the client is disconnected. Plain kazoo would queue the calls and send them, out of date, after reconnecting.
"""

from __future__ import annotations

import asyncio
import contextlib
import logging
import random
import ssl
import threading
from collections import deque
from collections.abc import AsyncGenerator, Callable, Sequence
from dataclasses import dataclass
from functools import partial
from typing import Any

from kazoo import exceptions
from kazoo.security import OPEN_ACL_UNSAFE

from ..api import RECORD_LIMIT
from ..lease import MAX_TIMEOUT_SHARE
from ..waiting import complete_future, wait_until_set
from .kazoo_patches import USER, Client

log = logging.getLogger(__name__)

#: Target size in bytes of one read response. Large responses have two costs. The ZooKeeper server builds each response on its heap. A large
#: response also delays the leader's periodic writes on the same connection, and the leader pauses if those writes are late.
READ_BYTES = 4 * 1024 * 1024
#: Maximum number of nodes in one read request.
READ_NODES = 128
#: Number of read requests in flight in addition to the one that the caller is waiting for.
READ_AHEAD = 2
#: A ZooKeeper server keeps several copies of its last 500 transactions on the heap, and that number cannot be lowered
#: (zookeeper.commitLogCount). A series of large transactions can therefore exhaust the heap even if the store is small.
#: `_send_empty_padding_transactions` sends empty transactions after each large one, to keep the average transaction size at or below this
#: many bytes.
AVERAGE_TRANSACTION_BYTES = 24 * 1024
#: The server is probed if a request has had no response for this fraction of its timeout. The probe may take the rest of the timeout.
PROBE_AFTER_SHARE = 0.25


class BridgeError(Exception):
    """Base class of all errors from ZooKeeper calls."""


class NotConnected(BridgeError):
    """The request was not sent."""


class Unanswered(BridgeError):
    """The request was sent, but no response arrived. It may have been applied, or may still be applied."""


class Denied(BridgeError):
    """The node's ACL does not permit the operation."""


class NoNode(BridgeError):
    """There is no such node."""


class NodeExists(BridgeError):
    """The node already exists."""


class BadVersion(BridgeError):
    """The node does not have the expected version."""


class Failed(BridgeError):
    """Any other error from the server, with the server's message."""


_ERRORS: tuple[tuple[type[BaseException], type[BridgeError]], ...] = (
    (exceptions.NoNodeError, NoNode),
    (exceptions.NodeExistsError, NodeExists),
    (exceptions.BadVersionError, BadVersion),
    (exceptions.NoAuthError, Denied),
    (exceptions.InvalidACLError, Denied),
    (exceptions.AuthFailedError, Denied),
    (exceptions.ConnectionLoss, Unanswered),
    (exceptions.ConnectionClosedError, Unanswered),
    (exceptions.SessionExpiredError, Unanswered),
    (exceptions.SessionMovedError, Unanswered),
    (exceptions.OperationTimeoutError, Unanswered),
)


def translate_kazoo_error(error: BaseException) -> BridgeError:
    """Convert a kazoo exception to the corresponding BridgeError."""
    for theirs, ours in _ERRORS:
        if isinstance(error, theirs):
            return ours(str(error) or type(error).__name__)
    return Failed(f"{type(error).__name__}: {error}")


@dataclass(frozen=True, slots=True)
class Stat:
    """The fields of a node's stat that are used here."""

    czxid: int
    version: int
    owner: int
    children: int


@dataclass(frozen=True, slots=True)
class Op:
    """One operation in a transaction. Except for create, the node must exist and have `version` (-1 matches any version)."""

    what: str  # check, create, set or delete
    path: str
    data: bytes = b""
    version: int = -1


class OpError(BridgeError):
    """A transaction was rolled back because the operation at `index` failed with `cause`."""

    def __init__(self, index: int, cause: BridgeError) -> None:
        super().__init__(f"operation {index}: {type(cause).__name__} {cause}")
        self.index = index
        self.cause = cause


class Bridge:
    """An asyncio client for one ZooKeeper session."""

    def __init__(
        self, hosts: str, session_s: float, secret: str, changed: Callable[[str], None], tls: ssl.SSLContext | None = None
    ) -> None:
        """Create a client without connecting. `changed` is called on the event loop with CONNECTED, SUSPENDED or LOST."""
        self.client = Client(hosts, session_s, secret, tls)
        self.changed = changed
        self.connected = False
        self.session = 0
        self._loop = asyncio.get_running_loop()
        self._closed = False
        self._started = False
        self._reads_many = True
        self._watchers: dict[Callable[[], None], Callable[[object], None]] = {}

    @property
    def session_timeout_s(self) -> float:
        """The session timeout in seconds: the requested value until connected, then the negotiated value."""
        return self.client.session_timeout_s

    @property
    def last_seen_zxid(self) -> int:
        """The highest transaction id (zxid) seen in a response, or 0. A server whose latest zxid is lower rejects this client."""
        return int(self.client.kazoo.last_zxid)

    def start(self) -> None:
        """Start connecting in the background."""
        self.client.kazoo.add_listener(self._forward_state_change)
        self.client.start()
        # The `is_connection_thread_dead` property reads the flag `connection_stopped`, which stays set until kazoo's new thread runs. Clear
        # the flag now, so that a client that has just started is not reported as dead.
        self.client.connection.connection_stopped.clear()
        self._started = True

    def _call_on_event_loop(self, function: Callable[..., None], *arguments: object) -> None:
        """Call a function on the event loop from kazoo's threads; the loop may be closed already."""
        with contextlib.suppress(RuntimeError):
            self._loop.call_soon_threadsafe(function, *arguments)

    def _forward_state_change(self, state: str) -> None:
        self._call_on_event_loop(self._handle_state_change, str(state), self.client.session_id)

    def _handle_state_change(self, state: str, session: int) -> None:
        if self._closed:
            return
        self.connected = state == "CONNECTED"
        if self.connected:
            self.session = session
        self.changed(state)

    @property
    def is_connection_thread_dead(self) -> bool:
        """Whether kazoo's connection thread has died. If so, the session is lost and the caller must create a new client."""
        return not self._closed and self._started and bool(self.client.connection.connection_stopped.is_set())

    def drop_server_connection(self, why: str) -> None:
        """Disconnect from the current server and continue the session on another server."""
        if self.client.connection.drop_server_connection():
            log.warning("event=server_dropped server=%s why=%r", self.client.current_server_address, why)

    def avoid_server_on_host(self, host: str) -> None:
        """Avoid the server on `host` as long as other servers respond. Pass "" to avoid no server."""
        if self.client.connection.avoid_server_on_host(host):
            log.info(
                "event=server_left server=%s why='this server shares a host with the leader, so both could fail together'",
                self.client.current_server_address,
            )

    def get_watch_callback(self, wake: Callable[[], None]) -> Callable[[object], None]:
        """Return a kazoo watch function that calls `wake` on the event loop.

        The same `wake` always gives the same function object, so kazoo does not register duplicate watches.
        """
        return self._watchers.setdefault(wake, lambda _event: self._call_on_event_loop(wake))

    async def call_kazoo(
        self, name: str, *arguments: Any, timeout_s: float | None = None, slow_timeout_s: float = 0.0, **named: Any
    ) -> Any:
        """Call one of kazoo's *_async methods and return its result. Raises BridgeError.

        If the server does not respond within `timeout_s` (default: MAX_TIMEOUT_SHARE of the session timeout), switch to another server.
        A longer `slow_timeout_s` applies instead if the server responds to a probe within `timeout_s`.
        """
        if not self.connected or self._closed:
            raise NotConnected("not connected to ZooKeeper")
        future: asyncio.Future[Any] = self._loop.create_future()
        try:
            getattr(self.client.kazoo, f"{name}_async")(*arguments, **named).rawlink(partial(self._forward_kazoo_result, future))
        except AttributeError as error:  # kazoo raises this if it has just closed its wake-up socket.
            raise NotConnected(str(error)) from None
        return await self._wait_for_response(future, name, timeout_s, slow_timeout_s)

    def _forward_kazoo_result(self, future: asyncio.Future[Any], result: Any) -> None:
        """Pass kazoo's result to the waiting future. Runs on kazoo's thread."""
        error = result.exception
        self._call_on_event_loop(complete_future, future, None if error else result.value, error)

    async def _wait_for_response(self, future: asyncio.Future[Any], name: str, timeout_s: float | None, slow_timeout_s: float = 0.0) -> Any:
        limit = MAX_TIMEOUT_SHARE * self.session_timeout_s if timeout_s is None else timeout_s
        future.add_done_callback(_mark_exception_retrieved)
        if slow_timeout_s > limit:
            limit = await self._wait_and_probe_server(future, limit, slow_timeout_s)
        else:
            await asyncio.wait([future], timeout=limit)
        if not future.done():
            future.cancel()
            self.drop_server_connection(f"no response to {name} within {limit:.2f} s")
            raise Unanswered(f"no response to {name} within {limit:.2f} s")
        error = future.exception()
        if error is not None:
            raise translate_kazoo_error(error)
        return future.result()

    async def _wait_and_probe_server(self, future: asyncio.Future[Any], timeout_s: float, slow_timeout_s: float) -> float:
        """Wait for a response, and for longer if the server responds to a probe. Return the timeout that applied."""
        probe_after_s = PROBE_AFTER_SHARE * timeout_s
        probe_timeout_s = timeout_s - probe_after_s
        await asyncio.wait([future], timeout=probe_after_s)
        if future.done():
            return timeout_s
        # The probe is a separate task, so that it never delays the response.
        probe = asyncio.create_task(self.client.is_server_serving(probe_timeout_s))
        try:
            await asyncio.wait([future], timeout=probe_timeout_s)
            is_serving = probe.done() and probe.result()
        finally:
            probe.cancel()
        if not is_serving:
            return timeout_s
        await asyncio.wait([future], timeout=slow_timeout_s - timeout_s)
        return slow_timeout_s

    async def stat_if_exists(self, path: str) -> Stat | None:
        """Return a node's stat, or None if the node does not exist."""
        stat = await self.call_kazoo("exists", path)
        return None if stat is None else _convert_kazoo_stat(stat)

    async def get_data_and_stat(self, path: str) -> tuple[bytes, Stat]:
        """Return a node's data and stat. Raises NoNode."""
        data, stat = await self.call_kazoo("get", path)
        return bytes(data or b""), _convert_kazoo_stat(stat)

    async def read_znodes(self, paths: Sequence[str]) -> list[bytes | None]:
        """Return the data of several nodes in the order of `paths`, with None for a missing node. Raises BridgeError."""
        found: list[bytes | None] = [None] * len(paths)
        async for batch in self.read_znodes_in_batches(paths):
            for index, data in batch:
                found[index] = data
        return found

    async def read_znodes_in_batches(self, paths: Sequence[str], ahead: int = READ_AHEAD) -> AsyncGenerator[list[tuple[int, bytes]]]:
        """Yield the existing nodes as batches of (index in `paths`, data), in no particular order. Raises BridgeError.

        A response should not exceed READ_BYTES, but ZooKeeper can neither limit a response's size nor list node sizes. This method
        therefore estimates how many nodes fit into a response from the mean size of the nodes read so far. It reads the nodes in random
        order, because a run of small nodes with adjacent names would distort the mean.
        """
        unread = list(range(len(paths)))
        draw = random.Random(0).random  # noqa: S311 - The order only has to be independent of the sizes.
        # Start from the assumption that every node has the maximum record size, so that the first requests are small.
        nodes, size = READ_BYTES // RECORD_LIMIT, READ_BYTES
        requests: deque[tuple[list[int], asyncio.Task[list[bytes | None]]]] = deque()
        try:
            while unread or requests:
                while unread and len(requests) <= ahead:
                    indexes = []
                    for _ in range(min(len(unread), READ_NODES, max(1, READ_BYTES * nodes // size))):
                        chosen = int(draw() * len(unread))
                        unread[chosen], unread[-1] = unread[-1], unread[chosen]
                        indexes.append(unread.pop())
                    requests.append((indexes, asyncio.create_task(self._read_znode_batch([paths[index] for index in indexes]))))
                indexes, request = requests.popleft()
                batch = [(index, data) for index, data in zip(indexes, await request, strict=True) if data is not None]
                nodes += len(batch)
                size += sum(len(data) for _, data in batch)
                yield batch
                # Let other tasks run. `await request` above does not yield to the event loop if the response has already arrived.
                await asyncio.sleep(0)
        finally:
            for _, request in requests:
                request.cancel()
            await asyncio.gather(*(request for _, request in requests), return_exceptions=True)

    async def _read_znode_batch(self, paths: Sequence[str]) -> list[bytes | None]:
        """Read nodes with one request if the server supports multiRead, otherwise with one request per node."""
        if not self.connected or self._closed:
            raise NotConnected("not connected to ZooKeeper")
        if self._reads_many:
            future: asyncio.Future[Any] = self._loop.create_future()
            try:
                self.client.read_znodes_async(paths).rawlink(partial(self._forward_kazoo_result, future))
            except AttributeError as error:
                raise NotConnected(str(error)) from None
            try:
                found: list[bytes | None] = list(await self._wait_for_response(future, "multiRead", None))
            except Failed as error:  # ZooKeeper 3.5 and earlier respond with UnimplementedError.
                log.info("event=no_multi_read why=%r", str(error))
                self._reads_many = False
            else:  # multiRead returns None both for a missing node and for denied access. A separate read distinguishes the two.
                return [await self.read_data_if_exists(path) if raw is None else raw for path, raw in zip(paths, found, strict=True)]
        return list(await asyncio.gather(*(self.read_data_if_exists(path) for path in paths)))

    async def read_data_if_exists(self, path: str) -> bytes | None:
        """Return a node's data, or None if the node does not exist."""
        try:
            return (await self.get_data_and_stat(path))[0]
        except NoNode:
            return None

    async def list_children(self, path: str, watch: Callable[[], None] | None = None) -> list[str]:
        """Return a node's child names, unsorted. `watch` is called once when the children or the connection change. Raises NoNode."""
        return list(await self.call_kazoo("get_children", path, watch=self.get_watch_callback(watch) if watch else None))

    async def create_znode(
        self, path: str, data: bytes = b"", *, ephemeral: bool = False, sequence: bool = False, open_acl: bool = False
    ) -> str:
        """Create a node and return its path. Raises NoNode, NodeExists."""
        acl = list(OPEN_ACL_UNSAFE) if open_acl else self.client.acl
        return str(await self.call_kazoo("create", path, data, acl=acl, ephemeral=ephemeral, sequence=sequence))

    async def set_znode_data(
        self, path: str, data: bytes, version: int = -1, timeout_s: float | None = None, slow_timeout_s: float = 0.0
    ) -> Stat:
        """Replace a node's data. `call_kazoo` describes the timeouts. Raises NoNode, BadVersion."""
        return _convert_kazoo_stat(
            await self.call_kazoo("set", path, data, version=version, timeout_s=timeout_s, slow_timeout_s=slow_timeout_s)
        )

    async def delete_znode(self, path: str, version: int = -1, timeout_s: float | None = None) -> None:
        """Remove a node. Raises NoNode, BadVersion."""
        await self.call_kazoo("delete", path, version=version, timeout_s=timeout_s)

    async def znode_has_expected_acl(self, path: str) -> bool:
        """Return whether a node has this client's ACL. Raises NoNode."""
        acls, _ = await self.call_kazoo("get_acls", path)
        # Over TLS, the scheme "auth" also adds an entry for the certificate of the master that created the node.
        return sorted(_normalize_acl_entry(acl) for acl in acls if acl.id.scheme != "x509") == sorted(
            map(_normalize_acl_entry, self.client.acl)
        )

    async def add_auth_secret(self, secret: str) -> None:
        """Also authenticate this session with another secret."""
        await self.call_kazoo("add_auth", "digest", f"{USER}:{secret}")

    async def set_znode_acl(self, path: str) -> None:
        """Set this client's ACL on a node. Raises NoNode."""
        await self.call_kazoo("set_acls", path, self.client.acl)

    async def sync_with_zookeeper_leader(self, path: str) -> None:
        """Wait until the connected server has caught up with the ZooKeeper leader."""
        await self.call_kazoo("sync", path)

    async def commit_transaction(self, ops: Sequence[Op], timeout_s: float | None = None) -> None:
        """Apply all operations atomically. Raises OpError, NotConnected, Unanswered."""
        if not self.connected or self._closed:
            raise NotConnected("not connected to ZooKeeper")
        request = self.client.kazoo.transaction()
        for op in ops:
            match op.what:
                case "check":
                    request.check(op.path, op.version)
                case "create":
                    request.create(op.path, op.data, acl=self.client.acl)
                case "set":
                    request.set_data(op.path, op.data, version=op.version)
                case _:
                    request.delete(op.path, version=op.version)
        future: asyncio.Future[Any] = self._loop.create_future()
        try:
            request.commit_async().rawlink(partial(self._forward_kazoo_result, future))
        except AttributeError as error:
            raise NotConnected(str(error)) from None
        results = await self._wait_for_response(future, "transaction", timeout_s)
        failures = [(index, result) for index, result in enumerate(results) if isinstance(result, Exception)]
        if not failures:
            self._send_empty_padding_transactions(ops)
            return
        # Find the operation that failed. Earlier operations report RolledBackError, and later ones report RuntimeInconsistency.
        for index, result in failures:
            if not isinstance(result, exceptions.RolledBackError | exceptions.RuntimeInconsistency):
                raise OpError(index, translate_kazoo_error(result))
        raise OpError(failures[0][0], translate_kazoo_error(failures[0][1]))

    def _send_empty_padding_transactions(self, ops: Sequence[Op]) -> None:
        """Send empty transactions after a large transaction, to reduce the heap usage of the ZooKeeper servers.

        Each server caches its last 500 transactions, and the empty transactions push large ones out of that cache. Responses are ignored.
        """
        size = sum(len(op.data) + len(op.path) for op in ops)
        with contextlib.suppress(AttributeError):  # kazoo raises this when the connection closes at this moment.
            for _ in range(size // AVERAGE_TRANSACTION_BYTES):
                padding = self.client.kazoo.transaction()
                padding.check(ops[0].path, -1)
                padding.commit_async()

    async def close(self, timeout_s: float) -> bool:
        """Close the session and stop kazoo's threads. Return False on timeout; the daemon threads then finish in the background."""
        self._closed = True
        self.connected = False
        done = asyncio.Event()

        def stop_kazoo_client() -> None:
            with contextlib.suppress(Exception):
                self.client.stop()
            self._call_on_event_loop(done.set)

        threading.Thread(target=stop_kazoo_client, name="sparkd-kazoo-stop", daemon=True).start()
        if await wait_until_set(done, timeout_s):
            return True
        self.client.connection.drop_server_connection()
        return False


def _normalize_acl_entry(acl: Any) -> tuple[int, str, str]:
    """Return the permissions, scheme and user of an ACL entry in the form that the server stores.

    The password digest is omitted, because only the server knows the digest algorithm. Comparing digests is also unnecessary: a client with
    the wrong secret cannot read the node at all.
    """
    return acl.perms, "digest" if acl.id.scheme == "auth" else acl.id.scheme, acl.id.id.partition(":")[0]


def _mark_exception_retrieved(future: asyncio.Future[Any]) -> None:
    """Mark a future's exception as retrieved. If the caller was cancelled, asyncio would log "exception was never retrieved"."""
    if not future.cancelled():
        future.exception()


def _convert_kazoo_stat(stat: Any) -> Stat:
    return Stat(int(stat.czxid), int(stat.version), int(stat.ephemeralOwner), int(stat.numChildren))
