"""Handle Apache Spark's JVM Workers at a sparkd master: translate between Spark's messages and the scheduler's events and commands.

Unlike a sparkd worker, a JVM worker neither records process exits for later delivery nor checks the leader's epoch number. Therefore:
- It reports only running processes. If a process exits while there is no leader, an executor becomes LOST, and a driver becomes ERROR or,
  if it is supervised, is relaunched.
- The worker cannot reliably reject a former leader that resumes after a pause. Executor commands include the master's URL, so the worker
  ignores those from a former leader. LaunchDriver and KillDriver have no URL. For these, the only protection is the leader's lease: a
  leader stops sending commands unless it has recently written to the state store.

A JVM worker also has no cluster secret, so it is authenticated only if spark.authenticate is set. Apache's Master has this limitation
too. These rules prevent another client from taking over a registered worker:
- Messages about a worker are accepted only on that worker's current connection.
- A registration with a connected worker's id gets no response. The master queries that worker at its registered address instead.
- A registration cannot use the id of a sparkd worker.
- A registration can reuse another worker's former address only if a Spark Worker responds at that address.
Source: org.apache.spark.deploy.worker.Worker, org.apache.spark.deploy.master.Master.
"""

from __future__ import annotations

import asyncio
import contextlib
import json
import logging
import random
import re
from collections.abc import Awaitable, Callable, Mapping
from dataclasses import replace

from ..core import effects as fx
from ..core import events as ev
from ..core.cluster import Cluster
from ..core.entities import Worker
from ..core.resources import Addresses
from ..core.states import MasterStatus, WorkerState
from ..core.values import ProcessRef, ProcessReport, WorkerInfo
from ..rpc.spark import messages as sm
from ..rpc.spark.env import AskFailed, Peer
from ..rpc.suid.homes import find_spark_releases
from ..rpc.suid.lines import SparkVersion
from ..shared.secret_keys import redact_urls
from .detect_version import SparkVersionUnknown
from .interface import FromWorker, GatewayEnv, GatewayMaster
from .pending import LEASE_S
from .worker_commands import ENDPOINT, Session, WorkerCommands, parse_driver_attempt_id

log = logging.getLogger(__name__)

DIALS = 64  # Maximum concurrent connection attempts to workers.
DIAL_S, VERIFY_S = 3.0, 3.0
RETRY_S, RETRY_MAX_S = 0.1, 2.0  # Initial and maximum seconds between connection attempts. Jitter shortens each delay by up to half.
LOST_S = 0.5  # Seconds to wait before connecting to a disconnected worker, because it usually reconnects by itself.
GONE_S = 1.0  # A worker counts as terminated after its port has refused connections for this many seconds.
ASK_S = 1.0  # Minimum seconds between two requests for a worker's process list, whatever triggers them.
#: The executor states that use a worker's resources.
RUNNING = frozenset({"LAUNCHING", "RUNNING"})
#: The driver states that a worker may report. Spark's Master treats any other state in DriverStateChanged as a bug.
ENDS = frozenset({"ERROR", "FINISHED", "KILLED", "FAILED"})
#: Matches driver launch errors that are specific to one worker, such as a full disk (DriverRunner.prepareAndRunDriver,
#: ProcessBuilder.start). The driver is then retried on another worker. "Argument list too long" (E2BIG, error 7) does not match, because
#: every worker would fail with that error.
_WORKERS_FAULT = re.compile(
    r'Cannot run program "[^"]*\bjava"(?!.*\berror[=:] ?7\b)|No space left on device|Read-only file system|Failed to create directory'
)
#: Worker ids are used as record names and in logs. The pattern is permissive, because spark.worker.idPattern allows custom formats.
_ID = re.compile(r"[A-Za-z0-9][A-Za-z0-9._:@%+,=~\[\]-]{0,199}", re.ASCII)
_HOST = re.compile(r"[A-Za-z0-9._:%\[\]-]{1,255}", re.ASCII)
_URL = re.compile(r"https?://[!-~]{1,1000}", re.ASCII)

NO_RESOURCES: Addresses = {}
Executors = dict[tuple[str, int], sm.ExecutorDesc]


class ApacheWorkers:
    """Handles all Apache Spark JVM workers of a master. These are the workers whose info.protocol is "spark"."""

    def __init__(self, port: GatewayMaster, env: GatewayEnv) -> None:
        self._port, self._env = port, env
        self._commands = WorkerCommands(port, env)
        self._sessions: dict[str, Session] = {}  # Keyed by worker id.
        self._of: dict[Peer, Session] = {}  # The same sessions, keyed by connection.
        self._dialling: dict[str, asyncio.Task[None]] = {}  # Keyed by worker id.
        self._slots = asyncio.Semaphore(DIALS)
        self._installed = frozenset(found.line for home in port.settings.spark_homes for found in find_spark_releases(home))
        self._counts = {"jvm_registrations_total": 0, "jvm_refused_total": 0}

    # --- messages from workers

    async def handle_message(self, peer: Peer, message: FromWorker, stream: bytes) -> None:  # noqa: ARG002 The stream is not forwarded.
        """Handle a one-way message from a worker."""
        match message:
            case sm.RegisterWorker() if self._port.settings.separate_users:
                self._reject_registration(
                    peer, message.id, "this cluster has separate users, which Apache's Worker does not support; use sparkd workers"
                )
            case sm.RegisterWorker() if not self._port.settings.apache_workers:
                self._reject_registration(
                    peer, message.id, "this cluster accepts only sparkd workers with the cluster secret (SPARKD_APACHE_WORKERS)"
                )
            case sm.RegisterWorker():
                if self._env.needs_version_probe(peer):
                    self._env.spawn_task(self._detect_version_and_register(peer, message))
                else:
                    self._register_worker(peer, message)
            case sm.WorkerLatestState():
                session = self._of.get(peer)
                if session is not None and not session.reported and session.info.resources and (message.executors or message.driver_ids):
                    # WorkerLatestState does not say which resources (such as GPUs) each process uses. Request the detailed process list.
                    self._request_process_list(session)
                    return
                states = {(item.app_id, item.exec_id): item for item in message.executors}
                self._reconcile_process_list(peer, message.id, states, dict.fromkeys(message.driver_ids, NO_RESOURCES), {})
            case sm.WorkerSchedulerStateResponse():
                states = {(item.desc.app_id, item.desc.exec_id): item.desc for item in message.exec_responses}
                held = {(item.desc.app_id, item.desc.exec_id): item.resources for item in message.exec_responses}
                self._reconcile_process_list(
                    peer, message.id, states, {item.driver_id: item.resources for item in message.driver_responses}, held
                )
            case sm.Heartbeat():
                self._handle_heartbeat(peer, message)
            case sm.DriverStateChanged():
                self._handle_driver_state_change(peer, message)
            case sm.WorkerDecommissioning():
                session = self._of.get(peer)
                if session is not None and session.reported and session.info.id == message.id:
                    session.info = replace(session.info, decommissioned=True)
                    self._port.post_event(ev.WorkerDecommissioned(message.id))

    async def _detect_version_and_register(self, peer: Peer, message: sm.RegisterWorker) -> None:
        """Detect a worker's Spark version and then register the worker. The version decides which applications the worker can run."""
        with contextlib.suppress(SparkVersionUnknown):  # If detection fails, the most likely version is assumed.
            await self._env.probe_spark_version(peer, self._installed)
        # The peer may have disconnected during the probe. lost() has then already run, so a new session would never be removed.
        if not peer.is_closing:
            self._register_worker(peer, message)

    async def handle_executor_state_change(self, peer: Peer, message: sm.ExecutorStateChanged) -> bool:
        """Handle a worker's report of an executor's state.

        This always returns a response. A Spark Worker exits if it gets no response after sending a report five times.
        """
        session = self._of.get(peer)
        if session is None or not session.reported:
            return True
        ref = ProcessRef("executor", message.app_id, message.exec_id)
        cluster = self._port.in_memory_cluster()
        application = cluster.applications.get(ref.owner) if cluster is not None else None
        executor = application.executors.get(ref.number) if application is not None else None
        wanted = executor is not None and executor.worker_id == session.info.id
        if message.state in RUNNING and not wanted:
            # The worker reports a running executor that the scheduler has not assigned to this worker. The report may be a retry from
            # minutes ago, and the executor may already have exited. If the master recorded the report, the executor would then stay RUNNING
            # forever. Send a kill command instead.
            if self._port.cluster() is not None:
                self._env.spawn_task(self._kill_after_state_is_stored(session, ref))
            return True
        cores, memory = (executor.cores, executor.memory_mb) if executor is not None else (0, 0)
        report = ProcessReport(ref, message.state, cores, memory, exit_code=message.exit_status, message=message.message or "")
        self._port.post_event(ev.ProcessChanged(session.info.id, report))
        return True

    def _handle_driver_state_change(self, peer: Peer, message: sm.DriverStateChanged) -> None:
        session = self._of.get(peer)
        if session is None or not session.reported or message.state not in ENDS:
            return
        exit_code = 0 if message.state == "FINISHED" else None
        elsewhere = message.state == "ERROR" and _WORKERS_FAULT.search(message.exception or "")
        state = "SUBMITTED" if elsewhere else message.state
        report = ProcessReport(
            parse_driver_attempt_id(message.driver_id), state, 0, 0, exit_code=exit_code, message=redact_urls(message.exception or "")
        )
        self._port.post_event(ev.ProcessChanged(session.info.id, report))

    def _handle_heartbeat(self, peer: Peer, message: sm.Heartbeat) -> None:
        session = self._of.get(peer)
        if session is None or session.info.id != message.worker_id:
            self._request_reregistration(peer)
        elif session.reported:
            self._port.post_event(ev.WorkerHeartbeat(message.worker_id))
        elif not session.fresh:
            self._request_process_list(session)

    def _request_reregistration(self, peer: Peer) -> None:
        """Request a new registration from an unknown worker, as Spark's Master does on a heartbeat from a removed worker."""
        if self._port.status() is MasterStatus.ALIVE:
            peer.send(ENDPOINT, sm.ReconnectWorker(self._commands.master_url()))

    def _request_process_list(self, session: Session) -> None:
        """Request a worker's process list by sending MasterChanged.

        ReconnectWorker is not used, because a worker responds to ReconnectWorker only after a delay.
        """
        now = asyncio.get_running_loop().time()
        if self._port.status() is MasterStatus.ALIVE and now - session.asked_s >= ASK_S:
            session.asked_s = now
            session.peer.send(ENDPOINT, sm.MasterChanged(self._env.endpoint_ref("Master"), self._port.address().web_ui))

    # --- registration

    def _register_worker(self, peer: Peer, message: sm.RegisterWorker) -> None:
        cluster = self._port.cluster()
        if cluster is None:
            peer.send(ENDPOINT, sm.MasterInStandby())
            return
        before = self._sessions.get(message.id)
        if before is not None and before.peer is not peer and not before.peer.is_closing:
            self._verify_owner_of_duplicate_id(before, peer)
            return
        if before is not None and before.peer is not peer:
            self._drop_session(before)  # Commands sent on the old connection may have been lost.
        elif before is not None and before.fresh and not before.accepted:
            return  # This is a retry, and the first registration is still being stored.
        own = self._of.get(peer)
        why = _registration_error(message) or self._find_registration_conflict(cluster, message)
        if own is not None and own is not before:
            why = f"this connection is already registered as worker {own.info.id}"
        if why:
            self._reject_registration(peer, message.id, why)
            return
        other = cluster.find_worker_by_address(f"{message.host}:{message.port}")
        if other is not None and other.id != message.id:
            self._start_connection_task(message.id, self._verify_address_and_register(peer, message))
        else:
            self._start_session(cluster, peer, message, self._build_worker_info(peer, message, cluster.workers.get(message.id)))

    def _start_session(self, cluster: Cluster, peer: Peer, message: sm.RegisterWorker, info: WorkerInfo) -> None:
        known = cluster.workers.get(message.id)
        before = self._sessions.get(info.id)
        session = Session(info, peer, message.master_address, peer.dialled, fresh=known is None)
        if before is not None and before.peer is peer:
            session.reported, session.accepted, session.starting = before.reported, before.accepted, before.starting
            before.closed = True
        self._add_session(session)
        self._counts["jvm_registrations_total"] += 1
        log.info("event=jvm_worker worker=%s peer=%s spark=%s known=%s", info.id, peer.name, info.spark_lines, known is not None)
        if known is None:
            session.reported = True
            # A worker stops contacting the other masters once its registration is confirmed. The confirmation is therefore sent later, by
            # _accept_worker, after the registration is stored.
            self._port.post_event(ev.WorkerRegistered(info))
        else:
            self._env.spawn_task(self._confirm_known_worker(session))

    def _build_worker_info(self, peer: Peer, message: sm.RegisterWorker, known: Worker | None) -> WorkerInfo:
        """Build a WorkerInfo from a registration, using the worker's most likely Spark version (GatewayEnv.guess_spark_version)."""
        name = self._env.guess_spark_version(peer, self._installed)
        line = self._env.lines.find_version_by_name(name) if name else None
        if line is not None:
            peer.set_spark_version(line)
        lines = (name,) if name else ()
        web_ui = message.worker_web_ui_url if _URL.fullmatch(message.worker_web_ui_url) else ""
        decommissioned = known is not None and known.state is not WorkerState.DEAD and known.info.decommissioned
        own = (message.id, message.host, message.port, message.cores, message.memory, web_ui, lines, decommissioned)
        resources = {name: tuple(dict.fromkeys(addresses)) for name, addresses in message.resources.items()}
        return WorkerInfo(*own, protocol="spark", resources=resources)

    def _add_session(self, session: Session) -> None:
        self._sessions[session.info.id] = session
        self._of[session.peer] = session

    def _find_registration_conflict(self, cluster: Cluster, message: sm.RegisterWorker) -> str:
        """Return the reason why the scheduler would reject this registration, or "" if it is acceptable.

        Checking in advance avoids sending RegisteredWorker for a registration that then fails.
        """
        known = cluster.workers.get(message.id)
        if known is not None and known.info.protocol != "spark":
            return f"worker id {message.id} is already used by a sparkd worker"
        other = cluster.find_worker_by_address(f"{message.host}:{message.port}")
        if other is not None and other.connected and other.id != message.id:
            return f"Attempted to re-register worker at same address: {other.host_and_port}"
        return ""

    def _reject_registration(self, peer: Peer, worker_id: str, why: str) -> None:
        self._counts["jvm_refused_total"] += 1
        log.error("event=worker_refused worker=%s peer=%s why=%s", json.dumps(worker_id[:200]), peer.name, json.dumps(why[:500]))
        peer.send(ENDPOINT, sm.RegisterWorkerFailed(why))

    async def _confirm_known_worker(self, session: Session) -> None:
        """Wait until the cluster state is stored, and then confirm the registration of a known worker.

        The worker starts sending heartbeats only after it receives this confirmation.
        """
        while not session.closed:
            if await self._port.wait_until_stored():
                self._confirm_registration(session)
                return
            await asyncio.sleep(LEASE_S)

    def _confirm_registration(self, session: Session) -> None:
        if session.master_address is not None:
            web_ui = self._port.address().web_ui
            session.peer.send(ENDPOINT, sm.RegisteredWorker(self._env.endpoint_ref("Master"), web_ui, session.master_address))

    def _verify_owner_of_duplicate_id(self, session: Session, peer: Peer) -> None:
        """Handle a registration that arrives on a new connection but uses the id of a worker that is already connected.

        The sender may be an impostor, so it gets no response. The master instead requests the process list from the worker's registered
        address. An incoming connection does not prove the worker's identity. The master therefore opens a connection for this request,
        unless the master itself opened the existing connection.
        """
        log.info("event=worker_claimed worker=%s peer=%s has=%s", session.info.id, peer.name, session.peer.name)
        if session.dialled:
            self._request_process_list(session)
        else:
            self._start_connection_task(session.info.id, self._verify_worker_by_reconnecting(session))

    async def _verify_worker_by_reconnecting(self, session: Session) -> None:
        found = await self._connect_to_worker(session.info.host, session.info.port, session.peer.line)
        if found is None:
            return
        if session.closed or self._sessions.get(session.info.id) is not session or self._port.cluster() is None:
            found.close()
            return
        self._drop_session(session)  # If the old connection is dead, commands sent on it may have been lost.
        self._add_session(Session(session.info, found, dialled=True))
        self._request_process_list(self._sessions[session.info.id])

    async def _verify_address_and_register(self, peer: Peer, message: sm.RegisterWorker) -> None:
        """Handle a registration that claims an address which another worker used before.

        The master connects to that address, and accepts the registration on the new connection only if a Spark Worker responds there.
        """
        found = await self._connect_to_worker(message.host, message.port, peer.line)
        cluster = self._port.cluster()
        if found is None:
            why = "the address belonged to another worker, and no worker responds there"
            log.warning("event=worker_not_proven worker=%s peer=%s why=%s", message.id, peer.name, json.dumps(why))
        elif cluster is None or message.id in self._sessions or self._find_registration_conflict(cluster, message):
            found.close()
        else:
            info = self._build_worker_info(peer, message, cluster.workers.get(message.id))
            found.line = peer.line
            self._start_session(cluster, found, message, info)

    async def _connect_to_worker(self, host: str, port: int, line: SparkVersion | None) -> Peer | None:
        """Connect to an address and return the connection if a Spark Worker runs there, otherwise None."""
        try:
            async with self._slots:
                peer = await self._env.connect_to_peer(sm.Address(host, port), line, DIAL_S)
            is_worker = False
            try:
                is_worker = await peer.send_request("endpoint-verifier", sm.CheckExistence(ENDPOINT), VERIFY_S) is True
            finally:
                if not is_worker:
                    peer.close()
            if is_worker:
                return peer
        except (OSError, TimeoutError, ValueError, OverflowError, AskFailed) as error:
            log.debug("event=no_worker address=%s:%d why=%s", host, port, error)
        return None

    def _reconcile_process_list(
        self, peer: Peer, worker_id: str, executors: Executors, drivers: Mapping[str, Addresses], held: Mapping[tuple[str, int], Addresses]
    ) -> None:
        """Handle the process list that a worker sends after registration or MasterChanged.

        `held` contains the custom resources, such as GPUs, that are assigned to the executors.
        """
        session = self._of.get(peer)
        if session is None or session.info.id != worker_id:
            if session is not None and session.dialled:  # A different, unregistered worker now uses this address.
                self._drop_session(session)
            self._request_reregistration(peer)
            return
        reports = [
            ProcessReport(
                ProcessRef("executor", app_id, number),
                item.state,
                item.cores,
                item.memory_mb,
                resources=_drop_empty_resources(held.get((app_id, number), NO_RESOURCES)),
            )
            for (app_id, number), item in executors.items()
            if item.state in RUNNING
        ]
        reports += [
            ProcessReport(parse_driver_attempt_id(driver_id), "RUNNING", 0, 0, resources=_drop_empty_resources(has))
            for driver_id, has in drivers.items()
        ]
        # If the worker has sent a process list before, only check this list for unknown processes. A process that is missing from the list
        # is not treated as lost, because its launch command may not have reached the worker yet.
        if session.reported:
            self._kill_unknown_processes(session, reports)
            return
        session.reported = True
        self._port.post_event(ev.WorkerRegistered(session.info, tuple(reports)))

    def _kill_unknown_processes(self, session: Session, reports: list[ProcessReport]) -> None:
        cluster, worker_id = self._port.cluster(), session.info.id
        if cluster is None:
            return
        unknown = [item for item in reports if not _is_assigned_to_worker(cluster, worker_id, item.ref)]
        uncertain = [item for item in unknown if cluster.may_postdate_restored_snapshot(item)]
        for item in uncertain:
            self._port.post_event(ev.ProcessChanged(worker_id, item))
        if len(unknown) > len(uncertain):
            self._env.spawn_task(self._kill_after_state_is_stored(session, *(item.ref for item in unknown if item not in uncertain)))

    async def _kill_after_state_is_stored(self, session: Session, *unwanted: ProcessRef) -> None:
        """Wait until the current cluster state is stored, and then kill the `unwanted` processes on a worker.

        If the leader reloads its state during the wait, nothing is killed. After a reload, the leader requests the worker's process list
        again and makes a new decision.
        """
        memory = self._port.in_memory_cluster()
        while not session.closed and self._port.in_memory_cluster() is memory:
            if await self._port.wait_until_stored():
                for ref in unwanted:
                    self._commands.kill_process(session, ref)
                return
            await asyncio.sleep(LEASE_S)

    # --- disconnects

    def handle_disconnect(self, peer: Peer) -> None:
        """Handle a closed connection. Connections that do not belong to a worker are ignored."""
        session = self._of.get(peer)
        if session is None:
            return
        log.info("event=jvm_worker_disconnected worker=%s peer=%s", session.info.id, peer.name)
        self._drop_session(session)
        self._start_connecting_to_worker(session.info, LOST_S)

    def _drop_session(self, session: Session) -> None:
        for ref in list(session.starting):
            self._commands.requeue_unlaunched_driver(session, ref, "the worker was lost before the launch command was sent")
        session.closed = True
        self._of.pop(session.peer, None)
        if self._sessions.get(session.info.id) is session:
            del self._sessions[session.info.id]
            if session.reported:
                self._port.post_event(ev.WorkerDisconnected(session.info.id))

    # --- commands from the scheduler

    def send_worker_command(self, effect: fx.Effect) -> bool:
        """Send a scheduler command to a JVM worker. Return False if the command is for a sparkd worker or for an application."""
        worker_id = getattr(effect, "worker_id", "")
        # NotifyApplication is addressed to a driver, but it can also have a worker_id. It therefore needs an explicit check.
        if isinstance(effect, fx.NotifyApplication) or not worker_id:
            return False
        cluster = self._port.in_memory_cluster()
        known = cluster.workers.get(worker_id) if cluster is not None else None
        if known is not None and known.info.protocol != "spark":
            return False
        session = self._sessions.get(worker_id)
        if session is None:
            # The worker is disconnected, so drop the command. The worker's processes are reconciled when it reconnects.
            return known is not None
        match effect:
            case fx.AcceptWorker():
                self._accept_worker(session, effect)
            case fx.RefuseWorker():
                self._drop_session(session)
                self._reject_registration(session.peer, worker_id, effect.why)
            case fx.ReregisterWorker():
                session.reported = session.accepted = False
                self._request_process_list(session)
            case fx.LaunchExecutor():
                self._commands.launch_executor(session, effect)
            case fx.LaunchDriver():
                self._commands.launch_driver(session, effect)
            case fx.EndProcess():
                self._commands.kill_process(session, effect.ref)
            case fx.ForgetApplication():
                self._commands.send_application_finished(session, effect.app_id)
        return True

    def decommission(self, worker_id: str) -> bool:
        """Decommission a worker. Return False if it is not a connected JVM worker."""
        session = self._sessions.get(worker_id)
        if session is None:
            return False
        session.info = replace(session.info, decommissioned=True)
        return session.peer.send(ENDPOINT, sm.DecommissionWorker())

    def _accept_worker(self, session: Session, effect: fx.AcceptWorker) -> None:
        fresh, session.fresh, session.accepted = session.fresh, False, True
        if fresh:
            self._confirm_registration(session)
        for ref in effect.drop:
            self._commands.kill_process(session, ref)

    # --- leadership changes

    def handle_leadership_gained(self) -> None:
        """Announce to every JVM worker that this master is the leader.

        The master connects to each disconnected worker. It stops trying if the worker connects to the master first.
        """
        cluster = self._port.in_memory_cluster()
        if cluster is None:
            return
        for session in list(self._sessions.values()):
            known = cluster.workers.get(session.info.id)
            if known is None and session.fresh:  # The registration was not stored, so submit it again.
                self._port.post_event(ev.WorkerRegistered(session.info))
            # The leader has reloaded its state from the store, which marks every worker as disconnected. Request the process list to
            # register the worker again.
            elif known is not None and not known.connected:
                session.reported = session.accepted = False
                self._request_process_list(session)
        for worker in list(cluster.workers.values()):
            if worker.info.protocol == "spark":
                self._start_connecting_to_worker(worker.info, 0.0)

    def handle_leadership_lost(self) -> None:
        """Close all worker connections, so that the workers search for the next leader."""
        for task in list(self._dialling.values()):
            task.cancel()
        self._dialling.clear()
        for peer, session in list(self._of.items()):
            session.closed = True
            session.starting.clear()
            peer.close()
        self._sessions.clear()
        self._of.clear()

    def _start_connecting_to_worker(self, info: WorkerInfo, wait_s: float) -> None:
        if self._should_connect_to_worker(info.id):
            self._start_connection_task(info.id, self._connect_with_retries(info, wait_s))

    def _start_connection_task(self, worker_id: str, work: Awaitable[None]) -> None:
        """Start a connection task for a worker, unless the worker already has one."""
        if worker_id in self._dialling:
            work.close()  # type: ignore[attr-defined]
            return
        task = self._dialling[worker_id] = self._env.spawn_task(work)  # type: ignore[arg-type]
        task.add_done_callback(self._task_cleanup_callback(worker_id))

    def _task_cleanup_callback(self, worker_id: str) -> Callable[[asyncio.Task[None]], None]:
        def remove_finished_task(task: asyncio.Task[None]) -> None:
            if self._dialling.get(worker_id) is task:
                del self._dialling[worker_id]

        return remove_finished_task

    async def _connect_with_retries(self, info: WorkerInfo, wait_s: float) -> None:
        """Connect to a worker and announce this master as the leader.

        Retry until that succeeds, the worker's port refuses connections, or the scheduler marks the worker as dead.
        """
        clock = asyncio.get_running_loop().time
        pause, logged, closed_s = RETRY_S, False, 0.0
        await asyncio.sleep(wait_s)
        while self._should_connect_to_worker(info.id):
            try:
                async with self._slots:
                    line = next((self._env.lines.find_version_by_name(name) for name in info.spark_lines), None)
                    peer = await self._env.connect_to_peer(sm.Address(info.host, info.port), line, DIAL_S)
            except (OSError, TimeoutError, ValueError, OverflowError) as error:
                if not logged:
                    logged = True
                    why = json.dumps(str(error) or "timed out")
                    log.warning("event=worker_unreachable worker=%s address=%s:%d why=%s", info.id, info.host, info.port, why)
                closed_s = (closed_s or clock()) if isinstance(error, ConnectionRefusedError) else 0.0
                if closed_s and clock() - closed_s >= GONE_S and self._port.status() is MasterStatus.ALIVE:
                    self._port.post_event(ev.WorkerDisconnected(info.id, gone=True))
                    return
            else:
                if not self._should_connect_to_worker(info.id) or self._port.status() is not MasterStatus.ALIVE:
                    peer.close()
                else:
                    session = Session(info, peer, dialled=True)
                    self._add_session(session)
                    self._request_process_list(session)
                    return
            await asyncio.sleep(pause * random.uniform(0.5, 1.0))  # noqa: S311 Used for jitter, not for security.
            pause = min(2 * pause, RETRY_MAX_S)

    def _should_connect_to_worker(self, worker_id: str) -> bool:
        cluster = self._port.in_memory_cluster()
        worker = cluster.workers.get(worker_id) if cluster is not None else None
        if worker is None or worker.info.protocol != "spark" or worker_id in self._sessions:
            return False
        return self._port.settings.apache_workers and worker.state is not WorkerState.DEAD and not worker.connected

    def collect_metrics(self) -> dict[str, float]:
        """Return gauges and counters by metric name."""
        return {"jvm_workers": sum(one.accepted for one in self._sessions.values()), **self._counts}


def _drop_empty_resources(resources: Addresses) -> Addresses:
    """Return only the resources that have at least one address."""
    return {name: addresses for name, addresses in resources.items() if addresses}


def _is_assigned_to_worker(cluster: Cluster, worker_id: str, ref: ProcessRef) -> bool:
    if ref.kind == "driver":
        driver = cluster.drivers.get(ref.owner)
        return driver is not None and driver.process_ref == ref and driver.worker_id == worker_id
    application = cluster.applications.get(ref.owner)
    executor = application.executors.get(ref.number) if application is not None else None
    return executor is not None and executor.worker_id == worker_id


def _registration_error(message: sm.RegisterWorker) -> str:
    if not _ID.fullmatch(message.id) or not _HOST.fullmatch(message.host) or not 0 < message.port < 65536:
        given = f"{message.id!r}, {message.host!r}, {message.port}"
        return f"invalid worker id, host or port: {given} (an id has up to 200 letters, digits and the characters ._:@%+,=~[]-)"
    return ""
