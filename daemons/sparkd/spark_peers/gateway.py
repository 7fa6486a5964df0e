"""The Spark RPC endpoint of a sparkd master. It dispatches incoming messages and sends the scheduler's commands to Spark processes.

Gateway implements the Handler interface of rpc/spark/env.py. A command or response is sent only after the related state change is stored,
and only while this master is certain that it is still the leader. A failover therefore cannot undo a change that a peer was informed of.
Environment variables and serialized messages are never logged.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Collection
from dataclasses import replace

from .. import audit
from ..config.users import UserList
from ..core.effects import Effect, NotifyApplication
from ..core.ownership import Role
from ..rpc.spark import messages as sm
from ..rpc.spark.env import Peer, SparkEnv
from ..rpc.spark.keyring import Keyring
from ..rpc.suid.lines import SparkVersions
from ..settings import SparkAuth
from ..util.log_limit import LogLimit
from ..util.tasks import restart_on_error
from . import permissions
from .applications import Applications
from .auth_secret import remove_secret_from_registration
from .clients import Clients
from .executor_checks import ExecutorChecks
from .interface import FromWorker, GatewayEnv, GatewayMaster
from .workers import ApacheWorkers

log = logging.getLogger(__name__)

MASTER = "Master"


class Gateway:
    """The Spark RPC endpoint of one master. It exists for the lifetime of the process, whether the master is the leader or a standby."""

    def __init__(self, port: GatewayMaster, lines: SparkVersions | None = None) -> None:
        self._port = port
        settings = port.settings
        lines = lines or SparkVersions(settings.spark_homes, settings.recovery.state_dir / "spark-classes")
        where = port.address()
        owners = port.owners
        keyring = Keyring(lambda: owners.current_users().users, self._active_application_owners) if owners is not None else None
        self._spark = SparkEnv(sm.Address(where.host, where.port), lines, self, auth=settings.spark_auth, keyring=keyring)
        self.admission = self._spark.admission  #: The control protocol shares this policy, because it shares the port.
        self._env = GatewayEnv(self._spark, lines)
        self.applications = Applications(port, self._env)
        self.clients = Clients(port, self._env)
        self.workers = ApacheWorkers(port, self._env)
        self._unexpected = 0
        self._log_limit = LogLimit("odd_message")

    async def serve_connection(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter, first: bytes = b"") -> None:
        """Serve a connection that uses Spark's protocol. This is a RawHandler for rpc/control.py."""
        await self._spark.serve_connection(reader, writer, first)

    async def set_port_and_start_tasks(self, port: int) -> None:
        """Record the master's port, load the serialVersionUIDs of the installed Spark releases, and start the executor checks.

        Releases for which sparkd has no bundled data are read before any request is served.
        """
        if self._port.settings.spark_homes:
            await asyncio.to_thread(self._env.lines.load_unbundled_releases)
            # Read the remaining Spark installations now, in a background thread. Without this, they would be read when the first message
            # with an unknown serialVersionUID arrives, and that read would block the event loop.
            self._env.spawn_task(asyncio.to_thread(self._env.lines.load_all_installations))
        self._spark.me = sm.Address(self._port.address().host, port)
        checks = ExecutorChecks(self._port, self.applications.driver_connection)
        self._env.spawn_task(restart_on_error(checks.check_periodically))

    async def close(self) -> None:
        """Cancel all tasks and close all connections."""
        self._env.cancel_tasks()
        await self._spark.close()

    # Separate users

    def _active_application_owners(self) -> set[str]:
        cluster = self._port.in_memory_cluster()
        return {known.description.owner for known in cluster.applications.values()} if cluster is not None else set()

    def _reject_if_unauthorized(self, peer: Peer, message: sm.Message) -> str:
        """Return why a peer may not send a message of this type, or "". This also updates the role of the peer's user."""
        if self._port.owners is None:
            return ""
        users, kind = self._port.owners.current_users(), type(message)
        why = "the connection has no user" if peer.user is None else permissions.revocation_reason(peer.user, users)
        if peer.user is not None and not why:
            # A user whose entry is missing keeps control of running work, but nothing more.
            peer.user = users.users.get(peer.user.name) or replace(peer.user, role=Role.SUBMITTER, manages=())
            if kind not in permissions.RULES or not permissions.RULES[kind](peer.user):
                why = f"the user {peer.user.name} with the role {peer.user.role} may not send {kind.__name__}"
        if why:
            self._unexpected += 1
            audit.record("message", kind.__name__, "rejected", why, permissions.audit_actor(peer))
        return why

    def close_revoked_connections(self, users: UserList) -> None:
        """Close the connections whose secret is no longer valid."""
        for peer in list(self._spark.peers):
            if peer.user is not None and permissions.revocation_reason(peer.user, users):
                peer.close()

    # Handler

    def endpoint_names(self) -> Collection[str]:
        """Return the endpoint names. The Master endpoint also exists on a standby."""
        return (MASTER,)

    async def handle_message(self, peer: Peer, endpoint: str, message: sm.Message, stream: bytes) -> None:  # noqa: ARG002 Only one endpoint.
        """Dispatch a one-way message."""
        # An Apache Worker's registration is always rejected with separate users, and its handler sends the reason.
        if self._reject_if_unauthorized(peer, message) and not isinstance(message, sm.RegisterWorker):
            return
        match message:
            case sm.RegisterApplication():
                auth = self._port.settings.spark_auth if peer.user is None else SparkAuth(peer.user.secret)
                stream = remove_secret_from_registration(stream, message.app_description.command.environment, auth)
                await self.applications.register(peer, message, stream)
            case sm.UnregisterApplication():
                self.applications.unregister(peer, message)
            case sm.MasterChangeAcknowledged():
                self.applications.handle_master_change_ack(peer, message)
            case _ if isinstance(message, FromWorker):
                await self.workers.handle_message(peer, message, stream)
            case _:
                self._unexpected += 1
                if self._log_limit.allow_log_line():
                    log.warning("event=odd_message peer=%s message=%s", peer.name, type(message).__name__)

    async def handle_request(
        self,
        peer: Peer,
        endpoint: str,  # noqa: ARG002 There is only one endpoint.
        message: sm.Message,
        stream: bytes,
    ) -> sm.Message | bool | None:
        """Dispatch a request and return the response, or None to send no response."""
        if why := self._reject_if_unauthorized(peer, message):
            return sm.Failure(why)
        with audit.audit_actor_context(permissions.audit_actor(peer)):
            return await self._dispatch_request(peer, message, stream)

    async def _dispatch_request(self, peer: Peer, message: sm.Message, stream: bytes) -> sm.Message | bool | None:
        match message:
            case sm.RequestExecutors():
                return await self.applications.request_executors(peer, message)
            case sm.KillExecutors():
                return await self.applications.kill_executors(peer, message)
            case sm.ExecutorStateChanged():
                return await self.workers.handle_executor_state_change(peer, message)
            case sm.RequestSubmitDriver():
                return await self.clients.submit_driver(peer, message, stream)
            case sm.RequestDriverStatus():
                return await self.clients.handle_driver_status_request(message, peer)
            case sm.RequestKillDriver():
                return await self.clients.kill_driver(message, peer)
            case sm.RequestKillAllDrivers():
                return await self.clients.kill_all_drivers()
            case sm.RequestClearCompletedDriversAndApps():
                return await self.clients.clear_completed_jobs()
            case sm.RequestReadyz():
                return self.clients.is_ready_for_submissions()
            case _:
                self._unexpected += 1
                return sm.Failure(f"A sparkd master does not support the request {type(message).__name__}.")

    def handle_disconnect(self, peer: Peer) -> None:
        """Handle a closed connection."""
        self.applications.handle_disconnect(peer)
        self.workers.handle_disconnect(peer)

    # Calls from the master

    def notify_application(self, effect: NotifyApplication) -> None:
        """Send a notification to an application. The caller must first store the change and verify that this master is the leader."""
        self.applications.notify_driver(effect)

    def send_worker_command(self, effect: Effect) -> bool:
        """Send a command to a JVM worker. Return False if the command is not for a JVM worker.

        The caller must first store the related state change and verify that this master is still the leader.
        """
        return self.workers.send_worker_command(effect)

    def handle_leadership_gained(self) -> None:
        """Notify the worker and application handlers that this master has become the leader or has resumed as the leader.

        Loading the state store can produce scheduler commands. This method is called before those commands are sent.
        """
        self.workers.handle_leadership_gained()
        self.applications.handle_leadership_gained()

    def handle_leadership_lost(self) -> None:
        """Close the connections to applications and workers after this master has lost leadership."""
        self.applications.handle_leadership_lost()
        self.workers.handle_leadership_lost()

    def collect_metrics(self) -> dict[str, float]:
        """Return gauges and counters by metric name."""
        counts = self._spark.counts
        return {
            "spark_connections": len(self._spark.peers),
            "spark_connections_rejected_total": counts.malformed + counts.unsupported + counts.unauthenticated + counts.too_many,
            "spark_messages_total": counts.messages,
            "spark_messages_refused_total": counts.unreadable + self._unexpected,
            "submissions_refused_total": self.clients.refused,
            **self.applications.collect_metrics(),
            **self.workers.collect_metrics(),
        }
