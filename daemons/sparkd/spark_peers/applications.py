"""Handle Spark applications at a sparkd master: translate between Spark's messages and the scheduler's events and notifications.

An application is identified by the address (host:port) of its driver's RpcEnv. The master uses this address to detect duplicate
registrations and to connect to the driver after a failover. Notifications use a connection that the driver opened, if there is one. A
driver connects to all of its configured masters, so a new leader usually has such a connection already.
Source: org.apache.spark.deploy.master.Master, org.apache.spark.deploy.client.StandaloneAppClient, StandaloneSchedulerBackend.
"""

from __future__ import annotations

import asyncio
import errno
import json
import logging
import os
import random
import time
from collections.abc import Callable
from dataclasses import replace

from .. import audit
from ..core import events as ev
from ..core.effects import NotifyApplication
from ..core.entities import Application
from ..core.ownership import Denied, authorize_new_work, prefix_key_with_owner, run_as_user_name
from ..core.scheduling.queues import ATTEMPT_VARIABLE, DRIVER_VARIABLE, QUEUE_VARIABLE
from ..core.states import ApplicationState, MasterStatus
from ..core.values import OR, ApplicationDescription
from ..errors import NotAlive, NotDurable
from ..rpc.spark import frames
from ..rpc.spark import messages as sm
from ..rpc.spark.env import Peer
from ..rpc.suid.lines import SparkVersion
from ..shared.secret_keys import redact_job_name
from .descriptions import default_resource_profile, to_java_exit_status, to_resource_profile
from .detect_version import SparkVersionUnknown, candidate_versions, worker_spark_versions
from .driver_link import ENDPOINT, RETRY_MAX_S, RETRY_S, DriverLink, Pending, parse_address
from .driver_page import fetch_spark_version_from_web_ui, queryable_web_ui_port
from .interface import GatewayEnv, GatewayMaster
from .pending import LEASE_S, PendingRegistrations
from .permissions import audit_actor, may_control_application, peer_user_name

log = logging.getLogger(__name__)

DIALS = 128  # Maximum concurrent connection attempts to drivers.
DIAL_S = 3.0  # Timeout of one connection attempt in seconds.
#: After a driver disconnects, the master tries to reconnect for RECONNECT_TIMEOUT_S seconds. It stops early if the driver's port is closed.
#: The timeout is counted down in RECONNECT_STEPS steps. A step counts only if this master is the active leader (ALIVE).
RECONNECT_TIMEOUT_S, RECONNECT_STEPS = 30.0, 30
CLOSED = os.strerror(errno.ECONNREFUSED)  #: This connection error means that the driver has exited.
#: Seconds that a connected driver has to acknowledge a new leader. After this timeout, the master opens another connection to the driver.
ANSWER_S = 2.0
#: If the leader cannot write to the state store, it retries a driver's request every ASKED_AGAIN_S seconds, for up to ASKED_S seconds.
#: The driver waits 120 s for the response. Failing immediately would waste executors: if KillExecutors returns False, the driver neither
#: uses that executor nor tries to kill it again (CoarseGrainedSchedulerBackend.executorsPendingToRemove).
ASKED_S, ASKED_AGAIN_S = 8.0, 0.05
TRIES_S = 60.0  #: Total seconds that a driver keeps trying to register. The attempts are RETRIED_S apart.
SHOWN = 500  # Text from a peer is truncated to this many characters in the log.


def _audit_registration(peer: Peer, message: sm.RegisterApplication, app_id: str, result: audit.Result, detail: str) -> None:
    audit.record("register", app_id, result, detail, audit_actor(peer, message.app_description.user))


class Applications:
    """Handles the connections and messages of all applications at one master."""

    def __init__(self, port: GatewayMaster, env: GatewayEnv) -> None:
        self._port, self._env = port, env
        self._links: dict[str, DriverLink] = {}  # Keyed by DriverLink.user_scoped_address.
        self._of: dict[str, DriverLink] = {}  # Keyed by application id.
        self._by_peer: dict[Peer, DriverLink] = {}
        self._slots = asyncio.Semaphore(DIALS)
        self._unacknowledged: list[DriverLink] = []  # Drivers that were sent MasterChanged and have not acknowledged it yet.
        self._acknowledgement_task: asyncio.Task[None] | None = None
        self._logged_unreachable: set[str] = set()  # Driver addresses that were already logged as unreachable.
        self._pending = PendingRegistrations(port, env, self._links, self._application_at_address, self.register)
        self.refused = 0

    # Messages from drivers

    async def register(self, peer: Peer, message: sm.RegisterApplication, stream: bytes, since: float = 0.0) -> None:
        """Register an application. A standby does not respond, but holds the request in case it becomes the leader soon.

        `since` is the time.monotonic() value when the request first arrived, or 0 for now.
        """
        if peer.is_closing:
            return
        since = since or time.monotonic()
        address, asked = message.driver.address, message.app_description
        if address is None or message.driver.name != ENDPOINT or not frames.is_valid_name(address.host) or not address.port:
            self._reject_registration(peer, message, f"the driver has no valid address, or its endpoint is not named {ENDPOINT}")
            return
        link = self._by_peer.get(peer)
        if link is not None and link.address != address:
            self._reject_registration(peer, message, f"this connection already belongs to the driver at {link.address}")
            return
        link = self._attach_connection(peer, address)
        if self._port.status() is not MasterStatus.ALIVE:
            self._pending.hold_registration(link, Pending(since, peer, message, stream))
            return
        line = peer.line.name if peer.line is not None else ""
        if self._env.needs_version_probe(peer):
            several = candidate_versions(peer, worker_spark_versions(self._port.in_memory_cluster()))
            if len(several) < 2 or not queryable_web_ui_port(asked.app_ui_url, self._port.settings.web.tls):
                self._env.spawn_task(self._detect_version_and_register(peer, message, stream, since))
                return
            # The driver's Spark version is still ambiguous, so record all candidates. The driver's web UI starts after the registration.
            # _detect_spark_version then reads the exact version from that UI.
            line = OR.join(several)
        attempt = asked.command.environment.get(ATTEMPT_VARIABLE, "")
        description = ApplicationDescription(
            name=asked.name,
            user=peer_user_name(peer) or asked.user,
            address=str(address),
            max_cores=asked.max_cores,
            initial_executors=asked.initial_executor_limit,
            profile=default_resource_profile(asked, self._port.settings.policy),
            web_ui=asked.app_ui_url,
            spark_line=line,
            payload=stream,
            queue=asked.command.environment.get(QUEUE_VARIABLE, "").strip(),
            driver_id=asked.command.environment.get(DRIVER_VARIABLE, ""),
            owner=peer_user_name(peer),
            attempt=int(attempt) if attempt.isdecimal() and len(attempt) < 10 else None,
        )
        try:
            description = self._authorize_and_assign_queue(description)
        except Denied as error:
            self._reject_registration(peer, message, str(error))
            return
        if not self._try_take_over_driver_address(link, peer, description):
            self._detach_connection(peer, link)
            self._reject_registration(peer, message, "a driver on another host is already connected with the same address")
            return
        link.cancel_reconnect_timer()
        try:
            answer = await self._port.apply_request(lambda token: ev.RegisterApplication(token, description))
        except (NotAlive, NotDurable) as error:  # No response is needed, because the driver retries after 20 s.
            _audit_registration(peer, message, "", "unknown" if error.uncertain else "rejected", str(error))
            log.warning("event=application_not_taken driver=%s why=%s", json.dumps(str(address)), json.dumps(str(error)))
            if self._links.get(link.user_scoped_address) is link and not peer.is_closing:
                self._pending.hold_registration(link, Pending(since, peer, message, stream))
            return
        if not answer.ok:
            self._reject_registration(peer, message, answer.message)
            return
        _audit_registration(peer, message, answer.id, "accepted", description.name)
        link.owner = peer if self._by_peer.get(peer) is link else None

    def _authorize_and_assign_queue(self, description: ApplicationDescription) -> ApplicationDescription:
        """Return a registration with the queue that its owner may use. Raises Denied."""
        owners, cluster = self._port.owners, self._port.in_memory_cluster()
        if owners is None or cluster is None:
            return description
        driver = cluster.find_driver(description.driver_id)
        if description.driver_id and (driver is None or run_as_user_name(driver.description.owner) != description.owner):
            raise Denied(f"{DRIVER_VARIABLE} is {description.driver_id[:80]!r}, which is not a driver of {description.owner}; unset it")
        chosen = description.queue or (driver.description.queue if driver is not None else "")
        return replace(description, queue=authorize_new_work(owners.current_users().users, description.owner, chosen)[1])

    async def _detect_version_and_register(self, peer: Peer, message: sm.RegisterApplication, stream: bytes, since: float) -> None:
        """Detect the driver's Spark version and then register the application. Executors must run the same version as their driver."""
        try:
            await self._env.probe_spark_version(peer, worker_spark_versions(self._port.in_memory_cluster()))
        except SparkVersionUnknown as error:
            self._reject_registration(peer, message, str(error))
            return
        await self.register(peer, message, stream, since)

    def _start_version_detection(self, link: DriverLink) -> None:
        """Start detecting an application's Spark version if it is still ambiguous."""
        known = self._application_at_address(link.user_scoped_address)
        if known is not None and OR in known.description.spark_line and (link.version_task is None or link.version_task.done()):
            link.version_task = self._env.spawn_task(self._detect_spark_version(link, known))

    async def _detect_spark_version(self, link: DriverLink, known: Application) -> None:
        peer, lines = link.owner or link.newest_open_connection(), known.description.spark_line.split(OR)
        if peer is None:
            return  # Detection restarts when the driver reconnects.
        url, tls = known.description.web_ui, self._port.settings.web.tls
        line = await fetch_spark_version_from_web_ui(peer.host, queryable_web_ui_port(url, tls), lines, tls, url.startswith("https://"))
        try:
            line = line or await self._env.probe_spark_version(peer, lines, lines)
        except SparkVersionUnknown as error:
            if not peer.is_closing:
                self._port.post_event(ev.UnregisterApplication(known.id, "FAILED", str(error)))
            return
        self._port.post_event(ev.ApplicationLine(known.id, line))

    def _try_take_over_driver_address(self, link: DriverLink, peer: Peer, description: ApplicationDescription) -> bool:
        """If a new driver registers at the address of an existing application, mark that application as finished.

        Two drivers cannot listen on one port, so a new driver at this address means that the old driver has exited. A registration is only
        a retry by the old driver if it arrives on the old connection, or is identical and arrives within the driver's retry period.

        Return False if the old driver is still connected from a different host. The sender is then claiming an address that it does not
        own. Otherwise return True.
        """
        known, owner = self._application_at_address(link.user_scoped_address), link.owner
        if known is None or peer is owner:
            return True
        if owner is not None and not owner.is_closing and owner.host != peer.host:
            return False
        if known.description.payload == description.payload and time.time() - known.registered_ms / 1000 < 2 * TRIES_S:
            return True
        # Only `owner` certainly belongs to the old driver, because this master may have dialled the new driver. If that connection closed,
        # Spark would invent an application id (StandaloneSchedulerBackend.disconnected), and the executors could not fetch any block.
        for other in [other for other in link.peers if other is not peer]:
            self._detach_connection(other, link)
        if owner is not None:
            owner.close()
        self._port.post_event(ev.UnregisterApplication(known.id, "FINISHED", "another driver registered at its address"))
        return True

    def _reject_registration(self, peer: Peer, message: sm.RegisterApplication, why: str) -> None:
        """Reject an application's registration.

        Spark has no rejection message, so this sends ApplicationRemoved. The driver then stops retrying and shows the reason to the user.
        """
        self.refused += 1
        _audit_registration(peer, message, "", "rejected", why)
        name, driver = json.dumps(redact_job_name(message.app_description.name)[:200]), json.dumps(str(message.driver.address))
        log.error("event=application_refused name=%s driver=%s why=%s", name, driver, json.dumps(why))
        peer.send(ENDPOINT, sm.ApplicationRemoved(f"registration rejected: {why}"))

    def unregister(self, peer: Peer, message: sm.UnregisterApplication) -> None:
        """Mark an application as finished.

        The driver also sends this message to standby masters. A standby then discards any registration that it holds for this driver.
        """
        link = self._by_peer.get(peer)
        if link is not None:
            link.pending = None
        if may_control_application(peer, self._port.in_memory_cluster(), message.app_id):
            self._port.post_event(ev.UnregisterApplication(message.app_id))

    def handle_master_change_ack(self, peer: Peer, message: sm.MasterChangeAcknowledged) -> None:
        """Handle a driver's response to MasterChanged.

        The response contains no application id if the old leader failed before it confirmed the registration, or if a new driver uses the
        address. Only the driver's registration distinguishes these cases. This master processes a held registration immediately, and
        otherwise waits for the driver's next attempt.
        """
        address, link = peer.address, self._by_peer.get(peer)
        if (
            address is None
            or (link is not None and link.address != address)
            or not may_control_application(peer, self._port.in_memory_cluster(), message.app_id)
        ):
            return
        here, cluster, app_id = (
            self._application_at_address(prefix_key_with_owner(peer_user_name(peer), str(address))),
            self._port.in_memory_cluster(),
            message.app_id,
        )
        if not app_id:
            if link is not None:
                self._pending.resume_registration_from_host(link, peer.host)
            return
        if cluster is None or (app_id in cluster.applications and (here is None or here.id != app_id)):
            return  # Ignore the message if this master has no state, or the id does not belong to a driver at this address.
        link = self._attach_connection(peer, address)
        if link.owner is None or link.owner.is_closing or link.owner.host == peer.host:
            link.owner = peer
        link.cancel_reconnect_timer()
        link.retry_s = RETRY_S
        # Record the id even if the application is finished or unknown. The id is needed to route ApplicationRemoved to this driver.
        if not link.app_id:
            link.app_id = app_id
            self._of[app_id] = link
        self._logged_unreachable.discard(str(address))
        if self._port.status() is MasterStatus.ALIVE:
            link.send_buffered_messages(peer)
        if link.owner is peer:
            link.pending = None
        self._port.post_event(ev.ApplicationConfirmed(app_id))
        self._start_version_detection(link)

    async def request_executors(self, peer: Peer, message: sm.RequestExecutors) -> bool:
        """Set the number of executors that an application wants, and return True once the change is stored.

        The driver retries if it receives False.
        """
        targets = tuple((profile.id, total) for profile, total in message.resource_profile_to_total_execs)

        def build_executor_request_event(token: int) -> ev.Event:
            cluster = self._port.in_memory_cluster()
            known = cluster.applications.get(message.app_id) if cluster is not None else None
            default = known.description.profile if known is not None else None
            limited = self._port.settings.policy.memory_limits
            profiles = tuple(to_resource_profile(asked, default, limited) for asked, _ in message.resource_profile_to_total_execs)
            return ev.RequestExecutors(token, message.app_id, targets, profiles)

        return await self._submit_to_scheduler(peer, build_executor_request_event, message.app_id)

    async def kill_executors(self, peer: Peer, message: sm.KillExecutors) -> bool:
        """Kill the executors that a driver no longer needs. Non-numeric ids are ignored, as in Spark's Master.formatExecutorIds."""
        ids = tuple(int(text) for text in message.executor_ids if text.isascii() and text.isdigit() and len(text) < 10)
        if len(ids) < len(message.executor_ids):
            odd = len(message.executor_ids) - len(ids)
            log.error("event=odd_executor_ids application=%s count=%d", json.dumps(message.app_id[:SHOWN]), odd)
        return await self._submit_to_scheduler(peer, lambda token: ev.KillExecutors(token, message.app_id, ids), message.app_id)

    async def _submit_to_scheduler(self, peer: Peer, event: Callable[[int], ev.Event], app_id: str) -> bool:
        """Pass an executor request or an executor kill to the scheduler, and return whether it succeeded.

        The call is retried while the leader cannot write to the state store or is reloading its state. Retrying is safe, because both
        requests are idempotent.
        """
        end = time.monotonic() + ASKED_S
        while True:
            if not may_control_application(peer, self._port.in_memory_cluster(), app_id):
                return False
            try:
                answer = await self._port.apply_request(event)
                break
            except (NotAlive, NotDurable):
                # The driver's link is removed when the connection closes or this master loses leadership. Stop retrying in both cases.
                link = self._by_peer.get(peer)
                if link is None or not link.app_id or peer.is_closing or time.monotonic() > end:
                    return False
                await asyncio.sleep(ASKED_AGAIN_S)
        if not answer.ok:
            self.refused += 1
            what, why = json.dumps(app_id[:SHOWN]), json.dumps(answer.message[:SHOWN])
            log.warning("event=application_request_refused application=%s why=%s", what, why)
        return answer.ok

    def handle_disconnect(self, peer: Peer) -> None:
        """Handle a closed connection. If it was an application's last connection, try to reconnect to the driver."""
        link = self._by_peer.get(peer)
        if link is None:
            return
        self._detach_connection(peer, link)
        if link.dialling is None:
            self._reconnect_or_drop_link(link)

    def _reconnect_or_drop_link(self, link: DriverLink) -> None:
        """Reconnect to a driver, or discard its DriverLink, after a connection has closed or a connection attempt has finished."""
        if self._is_awaiting_driver_ack(link):
            self._start_connecting_to_driver(link)
            return
        if link.newest_open_connection() is not None:
            return
        if self._port.in_memory_cluster() is None:
            if not link.app_id:
                self._drop_driver_link(link)
            return  # This master is a standby or is still loading its state. It contacts the driver once it is the leader.
        known = self._application_at_address(link.user_scoped_address)
        if known is None or known.state is ApplicationState.UNKNOWN:
            # An UNKNOWN application was just loaded from the state store. Dropping its link is safe, because notify() creates a new link
            # when it sends MasterChanged to the driver.
            self._drop_driver_link(link)
            return
        if self._of.get(known.id) is not link:  # The driver disconnected before it received its application id.
            self._finish_disconnected_app(link)
            return
        # Apache's Master would mark the application as finished here (Master.onDisconnected). sparkd reconnects instead, so that the
        # application survives a short network outage. A running driver keeps its port open and accepts MasterChanged from any master.
        self._start_reconnect_timer(link)
        self._start_connecting_to_driver(link)

    def _start_reconnect_timer(self, link: DriverLink, steps_left: int = RECONNECT_STEPS) -> None:
        link.reconnect_timer = asyncio.get_running_loop().call_later(
            RECONNECT_TIMEOUT_S / RECONNECT_STEPS, self._count_down_reconnect_timeout, link, steps_left
        )

    def _count_down_reconnect_timeout(self, link: DriverLink, steps_left: int) -> None:
        """Count down one step of RECONNECT_TIMEOUT_S. When no steps are left, mark the disconnected driver's application as finished.

        A step counts only if this master is the active leader (ALIVE).
        """
        steps_left -= self._port.status() is MasterStatus.ALIVE
        if steps_left:
            self._start_reconnect_timer(link, steps_left)
        else:
            self._finish_disconnected_app(link)

    def _finish_disconnected_app(self, link: DriverLink) -> None:
        """Finish the application of a driver that has exited or stayed unreachable."""
        known = self._application_at_address(link.user_scoped_address)
        link.dialling = None if link.dialling is asyncio.current_task() else link.dialling
        self._drop_driver_link(link)
        if known is not None:
            self._port.post_event(ev.UnregisterApplication(known.id, "FINISHED", "its driver disconnected"))

    # Notifications from the scheduler to drivers

    def notify_driver(self, effect: NotifyApplication) -> None:
        """Send a notification to a driver. The caller has just verified that this master is still the leader."""
        link = self._of.get(effect.app_id)
        if effect.notice in ("registered", "master_changed"):
            link = self._ensure_link_for_application(effect.app_id)
        if link is None:
            return
        master = self._env.endpoint_ref("Master")
        match effect.notice:
            case "registered":
                self._send_to_driver(link, sm.RegisteredApplication(effect.app_id, master))
                self._start_version_detection(link)
            case "master_changed":
                if link.newest_open_connection() is None:
                    self._start_connecting_to_driver(link)
                else:
                    link.send(sm.MasterChanged(master, self._port.address().web_ui), False)
                    self._unacknowledged.append(link)
                    if self._acknowledgement_task is None:
                        self._acknowledgement_task = self._env.spawn_task(self._reconnect_unresponsive_drivers())
            case "executor_added":
                added = sm.ExecutorAdded(effect.executor_id, effect.worker_id, effect.host, effect.cores, effect.memory_mb)
                self._send_to_driver(link, added)
            case "executor_updated":
                state, message, code = str(effect.state), effect.message or None, to_java_exit_status(effect.exit_code)
                self._send_to_driver(link, sm.ExecutorUpdated(effect.executor_id, state, message, code, effect.host or None))
            case "worker_removed":
                self._send_to_driver(link, sm.WorkerRemoved(effect.worker_id, effect.host, effect.message))
            case "removed":
                self._send_to_driver(
                    link, sm.ApplicationRemoved(f"{effect.state}: {effect.message}" if effect.message else str(effect.state))
                )
                self._stop_connecting_to_driver(link)

    def _send_to_driver(self, link: DriverLink, message: sm.Message) -> None:
        keep, peer = link.dialling is not None or self._is_awaiting_driver_ack(link), link.owner or link.newest_open_connection()
        if not keep and peer is not None:
            link.send_buffered_messages(peer)
        link.send(message, keep)

    async def _reconnect_unresponsive_drivers(self) -> None:
        """Open a new connection to each driver that has not acknowledged MasterChanged in time.

        The existing connection may be dead, or may come from another process that claims the driver's address.
        """
        try:
            while self._unacknowledged:
                batch, self._unacknowledged = self._unacknowledged, []
                await asyncio.sleep(ANSWER_S)
                for link in filter(self._is_awaiting_driver_ack, batch):
                    self._start_connecting_to_driver(link)
        finally:
            self._acknowledgement_task = None

    # Leadership changes

    def handle_leadership_gained(self) -> None:
        """Process the registrations that arrived while this master was not ALIVE. Called when it starts or resumes serving as leader."""
        for link in list(self._links.values()):
            if link.newest_open_connection() is None and link.dialling is None:
                self._drop_driver_link(link)
        self._pending.resume_held_registrations()

    def handle_leadership_lost(self) -> None:
        """Close the connections of every DriverLink, so that the drivers wait for MasterChanged from the next leader."""
        for link in list(self._links.values()):
            self._drop_driver_link(link)

    # DriverLink objects, each of which groups the connections of one driver

    def driver_connection(self, app_id: str) -> Peer | None:
        """Return the connection on which an application's driver registered or acknowledged this leader."""
        link = self._of.get(app_id)
        return link.owner if link is not None else None

    def _application_at_address(self, address: str) -> Application | None:
        """Return the active application of the driver at an address, which is scoped to the owner."""
        cluster = self._port.in_memory_cluster()
        return cluster.find_application_by_address(address) if cluster is not None else None

    def _ensure_link_for_application(self, app_id: str) -> DriverLink | None:
        """Return the DriverLink (the driver's connections) of an active application. The link is created if it does not exist."""
        cluster = self._port.in_memory_cluster()
        known = cluster.find_application(app_id) if cluster is not None else None
        address = parse_address(known.description.address) if known is not None and not known.state.is_final else None
        if known is None or address is None:
            return None
        link = self._ensure_link_for_address(address, known.description.owner)
        if link.app_id != app_id:
            if self._of.get(link.app_id) is link:
                del self._of[link.app_id]
            link.app_id = app_id
            link.waiting.clear()
        self._of[app_id] = link
        return link

    def _ensure_link_for_address(self, address: sm.Address, owner: str) -> DriverLink:
        link = DriverLink(address, user=owner)
        return self._links.setdefault(link.user_scoped_address, link)

    def _attach_connection(self, peer: Peer, address: sm.Address) -> DriverLink:
        """Associate a connection with the driver at `address`. The connection must not belong to another driver."""
        link = self._ensure_link_for_address(address, peer_user_name(peer))
        if peer not in self._by_peer:
            self._by_peer[peer] = link
            link.peers.append(peer)
        return link

    def _detach_connection(self, peer: Peer, link: DriverLink) -> None:
        del self._by_peer[peer]
        link.peers.remove(peer)
        link.owner = None if link.owner is peer else link.owner
        if link.pending is not None and link.pending.peer is peer:
            link.pending = None

    def _drop_driver_link(self, link: DriverLink) -> None:
        """Discard a driver's DriverLink and close its connections."""
        if self._links.get(link.user_scoped_address) is link:
            del self._links[link.user_scoped_address]
        if self._of.get(link.app_id) is link:
            del self._of[link.app_id]
        self._logged_unreachable.discard(str(link.address))
        link.cancel_reconnect_timer()
        if link.dialling is not None:
            link.dialling.cancel()
            link.dialling = None
        for peer in list(link.peers):
            self._detach_connection(peer, link)
            peer.close()

    def _stop_connecting_to_driver(self, link: DriverLink) -> None:
        """Stop the connection attempts to the driver of an application that was removed. Existing connections stay open."""
        if link.dialling is not None:
            self._drop_driver_link(link)

    # Outgoing connections

    def _start_connecting_to_driver(self, link: DriverLink) -> None:
        """Start a task that connects to a driver and sends MasterChanged, unless that task is already running."""
        if link.dialling is None:
            link.dialling = self._env.spawn_task(self._connect_with_retries(link))

    async def _connect_with_retries(self, link: DriverLink) -> None:
        """Retry connecting until it succeeds, the driver acknowledges on another connection, or the application is removed."""
        reached = False
        try:
            # `retry_s` stays above its initial value until the driver acknowledges. Back off if an earlier attempt got no response.
            if link.retry_s > RETRY_S:
                await self._sleep_with_backoff(link)
            while not reached and self._is_awaiting_driver_ack(link):
                async with self._slots:
                    why = await self._try_connect_to_driver(link)
                reached = not why
                if link.reconnect_timer is not None and why == CLOSED:
                    self._finish_disconnected_app(link)
                    return
                if why:
                    self._report_unreachable_driver(link, why)
                    await self._sleep_with_backoff(link)
        finally:
            if link.dialling is asyncio.current_task():
                link.dialling = None
        if link.dialling is None and self._links.get(link.user_scoped_address) is link:
            peer = link.newest_open_connection()
            if peer is None or not reached:
                self._reconnect_or_drop_link(link)
            elif not self._is_awaiting_driver_ack(link) and self._port.status() is MasterStatus.ALIVE:
                link.send_buffered_messages(link.owner or peer)

    async def _sleep_with_backoff(self, link: DriverLink) -> None:
        await asyncio.sleep(link.retry_s * random.uniform(0.5, 1.0))  # noqa: S311 jitter
        link.retry_s = min(link.retry_s * 1.6, RETRY_MAX_S)

    async def _try_connect_to_driver(self, link: DriverLink) -> str:
        """Make one connection attempt. Return the reason for the failure, or "" on success."""
        user = self._port.owners.last_known_user(link.user) if self._port.owners is not None else None
        try:
            peer = await self._env.connect_to_peer(link.address, self._driver_spark_version(link), DIAL_S, user)
        except TimeoutError:
            return f"connection timed out after {DIAL_S:g} s"
        except OSError as error:
            return os.strerror(error.errno) if error.errno and error.errno > 0 else str(error) or type(error).__name__
        except ValueError:  # The resolver raises UnicodeError for a name that is not valid in DNS.
            return "invalid host name"
        # The leader may act only while its lease is valid, that is, shortly after a confirmed write to the state store. If the lease has
        # expired, wait until it is renewed or this master loses leadership.
        while self._port.status() is not MasterStatus.ALIVE:
            if not self._is_awaiting_driver_ack(link) or peer.is_closing:
                break
            await asyncio.sleep(LEASE_S)
        if not self._is_awaiting_driver_ack(link):
            peer.close()
            return ""
        if peer.is_closing:
            return "the driver closed the connection"
        link.dialling = None
        link.retry_s = min(link.retry_s * 1.6, RETRY_MAX_S)  # The delay is reset when the driver acknowledges.
        self._by_peer[peer] = link
        link.peers.append(peer)
        peer.send(ENDPOINT, sm.MasterChanged(self._env.endpoint_ref("Master"), self._port.address().web_ui))
        link.send_buffered_messages(peer)
        return ""

    def _is_awaiting_driver_ack(self, link: DriverLink) -> bool:
        """Return whether this master is still waiting for the link's driver to acknowledge it as the leader."""
        cluster = self._port.in_memory_cluster()
        known = cluster.applications.get(link.app_id) if cluster is not None else None
        waits = link.reconnect_timer is not None or (known is not None and known.state is ApplicationState.UNKNOWN)
        return known is not None and waits and self._of.get(link.app_id) is link

    def _driver_spark_version(self, link: DriverLink) -> SparkVersion | None:
        cluster = self._port.in_memory_cluster()
        known = cluster.find_application(link.app_id) if cluster is not None else None
        return self._env.lines.find_version_by_name(known.description.spark_line.rpartition(OR)[2]) if known is not None else None

    def _report_unreachable_driver(self, link: DriverLink, why: str) -> None:
        address = str(link.address)
        if address not in self._logged_unreachable:
            self._logged_unreachable.add(address)
            log.error("event=driver_unreachable application=%s driver=%s why=%s", link.app_id, json.dumps(address), json.dumps(why))
            self._port.post_event(ev.ApplicationUnreachable(link.app_id, f"{address}: {why}"))

    def collect_metrics(self) -> dict[str, float]:
        """Return gauges and counters by metric name."""
        links = list(self._of.values())
        return {
            "applications_connected": sum(link.newest_open_connection() is not None for link in links),
            "drivers_unreachable": sum(link.dialling is not None for link in links),
            "applications_refused_total": self.refused,
        }
