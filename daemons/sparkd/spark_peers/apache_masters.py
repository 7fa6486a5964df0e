"""Connect a sparkd worker to Apache Spark's JVM Masters. This replaces rpc.master_links.Links and translates between the two protocols.

Spark's protocol lacks several features of sparkd's protocol, which are handled as follows:
- Epochs (numbers that increase with each new leader). JVM Masters have none, so the worker generates an epoch with the cluster id "apache"
  for each registration and each MasterChanged. A JVM Master has no cluster secret, so this mode requires
  spark.sparkd.worker.protocol=spark. A worker that belongs to a sparkd cluster rejects these epochs.
- Journal (the worker's record of process starts and exits). An executor entry counts as acknowledged when the Master has responded to it.
  The Master does not respond to driver entries, so these count as acknowledged on delivery.
- Leader discovery. A Master announces its leadership only once, and only to known workers. An unregistered worker therefore keeps trying
  all Masters. Registering too early is harmful: a recovering Master that has not received the worker's process list treats the worker as
  new. The Master then relaunches the worker's processes and kills the originals. To avoid this, a worker that lost its Master first waits
  SETTLE_S for MasterChanged. It then retries only every LATER_S, as Spark's Worker does. The worker also waits SETTLE_S before it acts on
  a registration response that is marked as a duplicate.
- Processes that survive a worker restart. A Master removes a worker as soon as the connection breaks. When the worker registers again, the
  Master kills the surviving processes.
Source: org.apache.spark.deploy.worker.Worker.
"""

from __future__ import annotations

import asyncio
import json
import logging
import random
from collections.abc import Awaitable, Callable, Collection, Sequence

from ..coordination.api import MasterAddress
from ..core.values import ApplicationDescription, Epoch, ProcessRef, ProcessReport, WorkerInfo
from ..rpc import messages as wire
from ..rpc.master_links import Link, reconnect_delay_s
from ..rpc.spark import codec
from ..rpc.spark import messages as sm
from ..rpc.spark.env import AskFailed, Peer, RemoteFailure, SparkEnv
from ..rpc.suid.lines import SparkVersion, SparkVersions
from ..settings import SparkAuth
from ..util.tasks import Tasks
from .descriptions import InvalidSubmission, from_spark_driver_description, to_java_exit_status

log = logging.getLogger(__name__)

#: sparkd identifies each leader by an epoch (cluster id and sequence number). JVM Masters have no epochs, so the worker generates epochs
#: with this cluster id.
CLUSTER = "apache"
MASTER, WORKER = "Master", "Worker"
DIAL_S, ASK_S = 3.0, 10.0
AGAIN_S = 2.0  # Seconds between registration attempts before the first successful registration.
# Seconds between registration attempts after the worker has lost its Master. This is longer than AGAIN_S, because a new leader normally
# contacts the worker first (REGISTRATION_RETRY_INTERVAL in Spark's Worker).
LATER_S = 10.0
# Maximum number of Masters to track that are not in the configuration. A limit is needed because any client of the worker's port can claim
# to be a Master.
LEARNED = 8
SETTLE_S = 3.0  # Seconds that a previously registered worker waits for MasterChanged before it registers again.
LIVE = frozenset({"LAUNCHING", "RUNNING"})
#: Spark's Master accepts only final states for a driver that has exited. This maps sparkd's non-final states to the state to report.
DRIVER_ENDS = {"RELAUNCHING": "FAILED", "SUBMITTED": "ERROR"}


class ApacheMasterChannel:
    """A connection to a JVM Master, with the interface of rpc.master_links.Channel."""

    def __init__(self, owner: ApacheMasters, link: Link, peer: Peer, ref: sm.Ref, changed: bool) -> None:
        self.peer, self.ref, self.changed = peer, ref, changed  #: `changed` is true if the Master announced itself with MasterChanged.
        self.epoch: Epoch | None = None
        self._owner, self._link = owner, link

    @property
    def master_url(self) -> str:
        """The Master's spark:// URL, which the Master includes in its executor commands."""
        return f"spark://{self.ref.address}"

    @property
    def is_closing(self) -> bool:
        """Whether the connection is closed, or about to be."""
        return self.peer.is_closing

    def send(self, message: wire.Message) -> bool:
        """Translate a worker message to Spark's protocol and send it. Return False if the connection is closed."""
        if self.peer.is_closing:
            return False
        self._owner.translate_and_send(self._link, self, message)
        return True

    def close(self) -> None:
        """Close the connection."""
        self.peer.close()


class ApacheMasters:
    """Keeps a worker registered with a JVM Master, and handles the messages of the worker's RpcEnv."""

    def __init__(
        self,
        masters: Sequence[tuple[str, int]],
        on_message: Callable[[Link, wire.Message], Awaitable[None]],
        on_lost: Callable[[Link], None],
        info: Callable[[], WorkerInfo],
        seen: Callable[[], Epoch | None],
        profile_of: Callable[[ProcessRef], int],
        lines: SparkVersions,
        auth: SparkAuth | None = None,
    ) -> None:
        """Store the worker's callbacks. No connection is opened until `start` is called."""
        self.links = [Link(host, port) for host, port in masters]
        self.urgent = True  # True while the worker is not registered with a Master.
        self.name = ""
        self._on_message, self._on_lost, self._info, self._seen, self._profile_of = on_message, on_lost, info, seen, profile_of
        self._lines = lines
        self._env = SparkEnv(sm.Address("", 0), self._lines, self, auth=auth)
        self._channels: dict[Peer, tuple[Link, ApacheMasterChannel]] = {}
        self._tasks = Tasks("apache_masters")
        self._duplicate_waits: dict[Link, asyncio.Task[None]] = {}
        self._due: dict[Link, float] = {}  # The event loop time of the next allowed registration attempt for each link.
        self._learned: dict[Link, asyncio.Task[None]] = {}  # Masters that are not in the configured list, oldest first.
        self._wake = asyncio.Event()
        self._number = 0
        self._reports: asyncio.Queue[tuple[ApacheMasterChannel, Link, tuple[ProcessReport, ...]]] = asyncio.Queue()

    # --- the interface shared with rpc.master_links.Links

    def start(self) -> None:
        """Start the tasks that connect to the Masters and send reports."""
        info = self._info()
        self._env.me = sm.Address(info.host, info.port)
        for link in self.links:
            self._tasks.spawn(self._keep_registered(link))
        self._tasks.spawn(self._forward_journal_entries())

    def retry_now(self) -> None:
        """Retry all Masters immediately. Called when the leader is lost."""
        self.urgent = True
        self._wake.set()
        self._wake = asyncio.Event()

    async def close(self) -> None:
        """Close all connections."""
        self._tasks.cancel_all()
        await self._env.close()

    async def handle_incoming_connection(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        """Serve an incoming connection. A newly elected Master connects to the worker's port to send MasterChanged."""
        await self._env.serve_connection(reader, writer)

    async def _keep_registered(self, link: Link) -> None:
        """Keep trying to register with one Master whenever the worker has no leader."""
        while True:
            if self.urgent and (link.connection is None or link.role != "leading"):
                try:
                    await self._try_register(link)
                except (OSError, TimeoutError, AskFailed) as error:
                    self._record_problem(link, str(error) or "timed out")
                except Exception as error:  # A bug must not disconnect the worker permanently.
                    log.exception("event=link_failed master=%s", link.host_and_port)
                    self._record_problem(link, f"internal error: {type(error).__name__}")
            pause = reconnect_delay_s(link.attempts, True, random.random()) if link.problem else AGAIN_S  # noqa: S311 Used only for jitter.
            link.attempts += 1
            try:
                await asyncio.wait_for(self._wake.wait(), pause)
            except TimeoutError:
                continue

    async def _try_register(self, link: Link) -> None:
        peer = next((known for known, (other, _) in self._channels.items() if other is link and not known.is_closing), None)
        if peer is None:
            peer = await self._connect(link)
            if peer is None:
                self._record_problem(link, "the process at this address is not a Spark Master")
                return
            self._channels[peer] = (link, ApacheMasterChannel(self, link, peer, sm.Ref(MASTER, sm.Address(link.host, link.port)), False))
            link.problem, link.attempts = "", 0
            self._delay_registration(link)
        now = asyncio.get_running_loop().time()
        if now >= self._due.get(link, 0.0):
            self._due[link] = now + (LATER_S if self._number else 0.0)
            self._send_registration(peer, link)

    def _delay_registration(self, link: Link) -> None:
        """Postpone the next registration attempt by SETTLE_S, unless the worker has never been registered.

        The delay gives a newly elected Master time to contact the worker first, with a MasterChanged message.
        """
        if self._number:
            self._due[link] = asyncio.get_running_loop().time() + SETTLE_S

    async def _connect(self, link: Link) -> Peer | None:
        """Connect to a Master, trying the protocol of each installed Spark version until the Master accepts one.

        Return None if the process at that address is not a Master. Raises OSError, TimeoutError, AskFailed.
        """
        peer = await self._env.connect_to_peer(sm.Address(link.host, link.port), self._lines.newest_version, DIAL_S)
        failed: RemoteFailure | None = None
        for line in self._installed_versions():
            peer.line = line
            try:
                if await peer.send_request("endpoint-verifier", sm.CheckExistence(MASTER), ASK_S) is True:
                    return peer
                break
            except RemoteFailure as error:
                failed = failed or error
            except AskFailed:
                peer.close()
                raise
        peer.close()
        if failed is not None:
            raise failed
        return None

    def _installed_versions(self) -> list[SparkVersion]:
        """Return the Spark versions that are installed on this worker, newest first."""
        found = [line for name in self._info().spark_lines if (line := self._lines.find_version_by_name(name)) is not None]
        return found[::-1] or [self._lines.newest_version]

    def _spark_version_for_launch(self, stream: bytes, channel: ApacheMasterChannel) -> str:
        """Return the Spark version with which to run the driver or executor of a serialized launch command.

        Several Spark versions may match the Master's other messages. A launch command contains more Java classes, so it matches fewer.
        """
        names = [line.name for line in codec.decode(stream, self._lines)[1]]
        own = self._info().spark_lines
        reported = channel.peer.line.name if channel.peer.line is not None else ""
        likely = reported if reported in names and reported in own else ""
        return likely or next((name for name in reversed(names) if name in own), names[-1] if names else reported)

    def _send_registration(self, peer: Peer, link: Link) -> None:
        info = self._info()
        me = self._env.endpoint_ref(WORKER)
        where = sm.Address(link.host, link.port)
        own = (info.id, info.host, info.port, me, info.cores, info.memory_mb, info.web_ui, where, info.resources)
        peer.send(MASTER, sm.RegisterWorker(*own))

    def _record_problem(self, link: Link, problem: str) -> None:
        if problem != link.problem:
            link.problem = problem
            log.warning("event=not_connected master=%s why=%s", link.host_and_port, json.dumps(problem))

    # --- messages from Masters

    def endpoint_names(self) -> Collection[str]:
        """Return the names of this worker's RPC endpoints. Spark queries these names before it sends messages to an endpoint."""
        return (WORKER,)

    async def handle_request(self, peer: Peer, endpoint: str, message: sm.Message, stream: bytes) -> sm.Message | bool | None:  # noqa: ARG002
        """Reject a request, because Masters send only one-way messages to workers."""
        return sm.Failure(f"A sparkd worker does not support the request {type(message).__name__}.")

    async def handle_message(self, peer: Peer, endpoint: str, message: sm.Message, stream: bytes) -> None:  # noqa: ARG002
        """Handle a one-way message from a Master.

        Commands are accepted only from the current leader. An executor command must also contain that leader's master URL.
        """
        if isinstance(message, sm.MasterChanged):
            await self._accept_master_as_leader(peer, message.master, message.master_web_ui_url, changed=True)
            return
        found = self._channels.get(peer)
        if found is None:
            log.warning("event=unexpected_message peer=%s message=%s", peer.name, type(message).__name__)
            return
        link, channel = found
        match message:
            case sm.RegisteredWorker():
                await self._handle_registration_confirmed(link, peer, message)
            case sm.MasterInStandby():
                if link.role != "leading":
                    await self._on_message(link, wire.Standby(None))
            case sm.RegisterWorkerFailed(why):
                await self._on_message(link, wire.Refused(why))
            case sm.ReconnectWorker():
                self._send_registration(peer, link)
            case _:
                await self._translate_master_command(link, channel, message, stream)

    async def _translate_master_command(self, link: Link, channel: ApacheMasterChannel, message: sm.Message, stream: bytes) -> None:
        epoch = channel.epoch
        if epoch is None or link.connection is not channel:
            log.warning(
                "event=refused_command master=%s message=%s why=this master is not the leader", link.host_and_port, type(message).__name__
            )
            return
        match message:
            case sm.LaunchExecutor() | sm.KillExecutor() if message.master_url != channel.master_url:
                log.warning("event=refused_command master=%s named=%s", link.host_and_port, json.dumps(message.master_url))
            case sm.LaunchExecutor():
                ref = ProcessRef("executor", message.app_id, message.exec_id)
                described = ApplicationDescription(
                    message.app_id, spark_line=self._spark_version_for_launch(stream, channel), payload=stream
                )
                order = wire.LaunchExecutor(epoch, ref, message.rp_id, message.cores, message.memory, described, message.resources)
                await self._on_message(link, order)
            case sm.LaunchDriver():
                await self._forward_driver_launch(link, channel, epoch, message, self._spark_version_for_launch(stream, channel))
            case sm.KillExecutor():
                await self._on_message(
                    link, wire.End(epoch, ProcessRef("executor", message.app_id, message.exec_id), "killed by the Master")
                )
            case sm.KillDriver():
                await self._on_message(link, wire.End(epoch, ProcessRef("driver", message.driver_id, 1), "killed by request"))
            case sm.ApplicationFinished():
                await self._on_message(link, wire.ForgetApplication(epoch, message.id))
            case sm.DecommissionWorker():
                await self._on_message(link, wire.Decommission(epoch))
            case _:
                log.warning("event=unexpected_message master=%s message=%s", link.host_and_port, type(message).__name__)

    async def _forward_driver_launch(
        self, link: Link, channel: ApacheMasterChannel, epoch: Epoch, message: sm.LaunchDriver, line: str
    ) -> None:
        try:
            description = from_spark_driver_description(message.driver_desc, line, b"")
        except InvalidSubmission as error:
            channel.peer.send(MASTER, sm.DriverStateChanged(message.driver_id, "ERROR", str(error)))
            return
        await self._on_message(link, wire.LaunchDriver(epoch, ProcessRef("driver", message.driver_id, 1), description, message.resources))

    async def _handle_registration_confirmed(self, link: Link, peer: Peer, message: sm.RegisteredWorker) -> None:
        """Handle a Master's confirmation of this worker's registration.

        A confirmation that is marked as a duplicate may come from a Master that is still recovering. That Master is accepted as the leader
        only after SETTLE_S seconds, so that its MasterChanged message can arrive first.
        """
        if self._is_master_accepted_as_leader(link, peer) and message.duplicate:
            return  # This Master already has the worker's process list.
        if not message.duplicate:
            await self._accept_master_as_leader(peer, message.master, message.master_web_ui_url, changed=False)
        elif link not in self._duplicate_waits:
            task = self._duplicate_waits[link] = self._tasks.spawn(self._accept_master_after_delay(link, peer, message))
            task.add_done_callback(lambda _: self._duplicate_waits.pop(link, None))

    async def _accept_master_after_delay(self, link: Link, peer: Peer, message: sm.RegisteredWorker) -> None:
        await asyncio.sleep(SETTLE_S)
        if not peer.is_closing and not self._is_master_accepted_as_leader(link, peer):
            await self._accept_master_as_leader(peer, message.master, message.master_web_ui_url, changed=False)

    @staticmethod
    def _is_master_accepted_as_leader(link: Link, peer: Peer) -> bool:
        now = link.connection
        return isinstance(now, ApacheMasterChannel) and not now.is_closing and (now.changed or (now.peer is peer and now.epoch is not None))

    async def _accept_master_as_leader(self, peer: Peer, master: sm.Ref, web_ui: str, *, changed: bool) -> None:
        """Accept a Master as the leader.

        This is called when the Master confirms the worker's registration, or announces its election with MasterChanged (`changed`).
        """
        where = master.address
        if where is None:
            return
        link = next((known for known in self.links if (known.host, known.port) == (where.host, where.port)), None)
        if link is None and peer in self._channels:
            link = self._channels[peer][0]  # The Master advertises a host name that differs from the worker's configuration.
        if link is None:  # This Master was added to the cluster after the worker started.
            if len(self._learned) >= LEARNED and not self._evict_oldest_discovered_master():
                log.warning("event=too_many_masters master=%s", json.dumps(str(where)))
                return
            link = Link(where.host, where.port)
            self.links.append(link)
            self._learned[link] = self._tasks.spawn(self._keep_registered(link))
        channel = ApacheMasterChannel(self, link, peer, master, changed)
        seen = self._seen()
        self._number = 1 + max(self._number, seen.number if seen is not None and seen.cluster_id == CLUSTER else 0)
        channel.epoch = Epoch(CLUSTER, self._number)
        self._channels[peer] = (link, channel)
        link.connection, link.problem, link.attempts = channel, "", 0
        await self._on_message(link, wire.Leading(channel.epoch, MasterAddress(where.host, where.port, web_ui, "")))

    def _evict_oldest_discovered_master(self) -> bool:
        """Stop tracking the oldest disconnected Master that is not in the configuration. Return False if there is no such Master."""
        old = next((link for link in self._learned if link.connection is None), None)
        if old is None:
            return False
        self._learned.pop(old).cancel()
        self._due.pop(old, None)
        self.links.remove(old)
        return True

    def handle_disconnect(self, peer: Peer) -> None:
        """Handle a closed connection."""
        found = self._channels.pop(peer, None)
        if found is None:
            return
        link, channel = found
        if link.connection is channel:
            link.connection, link.role, link.epoch = None, "", None
            for other in self.links:
                self._delay_registration(other)
            self._on_lost(link)

    # --- messages to Masters

    def translate_and_send(self, link: Link, channel: ApacheMasterChannel, message: wire.Message) -> None:
        """Translate a worker message to Spark's protocol and send it."""
        me = self._env.endpoint_ref(WORKER)
        match message:
            case wire.Register():
                self._send_process_list(channel, message)
                self._tasks.spawn(self._complete_registration(link, channel, message))
            case wire.Journal(entries):
                self._reports.put_nowait((channel, link, entries))
            case wire.Heartbeat():
                channel.peer.send(MASTER, sm.Heartbeat(self._info().id, me))
            case wire.Decommissioned():
                channel.peer.send(MASTER, sm.WorkerDecommissioning(self._info().id, me))

    def _send_process_list(self, channel: ApacheMasterChannel, message: wire.Register) -> None:
        live = [item for item in message.processes if item.state in LIVE]
        ended = {item.ref for item in message.processes if item.state not in LIVE}
        executors = tuple(
            sm.ExecutorDesc(item.ref.owner, item.ref.number, self._profile_of(item.ref), item.cores, item.memory_mb, item.state)
            for item in live
            if item.ref.kind == "executor" and item.ref not in ended
        )
        executors = tuple({(item.app_id, item.exec_id): item for item in executors}.values())
        drivers = tuple(dict.fromkeys(item.ref.owner for item in live if item.ref.kind == "driver" and item.ref not in ended))
        if channel.changed:
            held = {(item.ref.kind, item.ref.owner, item.ref.number): item.resources for item in live}
            responses = tuple(
                sm.WorkerExecutorStateResponse(item, held.get(("executor", item.app_id, item.exec_id), {})) for item in executors
            )
            driver_responses = tuple(sm.WorkerDriverStateResponse(driver, held.get(("driver", driver, 1), {})) for driver in drivers)
            channel.peer.send(MASTER, sm.WorkerSchedulerStateResponse(message.worker.id, responses, driver_responses))
        else:
            channel.peer.send(MASTER, sm.WorkerLatestState(message.worker.id, executors, drivers))

    async def _complete_registration(self, link: Link, channel: ApacheMasterChannel, message: wire.Register) -> None:
        if channel.epoch is None:
            return
        await self._on_message(link, wire.Accepted(channel.epoch))
        if message.worker.decommissioned:
            self.translate_and_send(link, channel, wire.Decommissioned())
        entries = tuple(item for item in message.processes if item.seq)
        self._reports.put_nowait((channel, link, entries))

    async def _forward_journal_entries(self) -> None:
        """Report the recorded process state changes (journal entries) to the Master in order, and mark each delivered entry as done."""
        while True:
            channel, link, entries = await self._reports.get()
            for entry in entries:
                if channel.peer.is_closing or link.connection is not channel or channel.epoch is None:
                    break
                try:
                    await self._send_journal_entry(channel, entry)
                except (AskFailed, ValueError) as error:  # The entry stays in the journal and is sent again later.
                    log.warning("event=not_reported process=%s master=%s why=%s", entry.ref, link.host_and_port, json.dumps(str(error)))
                    break
                if entry.seq:
                    await self._on_message(link, wire.Ack(channel.epoch, entry.seq))

    async def _send_journal_entry(self, channel: ApacheMasterChannel, entry: ProcessReport) -> None:
        ref = entry.ref
        if ref.kind == "executor":
            state = "EXITED" if entry.state == "FINISHED" else entry.state
            changed = sm.ExecutorStateChanged(ref.owner, ref.number, state, entry.message or None, to_java_exit_status(entry.exit_code))
            await channel.peer.send_request(MASTER, changed, ASK_S)
        elif entry.state not in LIVE:
            state = DRIVER_ENDS.get(entry.state, entry.state)
            channel.peer.send(MASTER, sm.DriverStateChanged(ref.owner, state, entry.message or None))
            # The Master does not acknowledge DriverStateChanged, so send a harmless request after it. Messages arrive in order, so the
            # response to this request proves that DriverStateChanged has arrived.
            await channel.peer.send_request("endpoint-verifier", sm.CheckExistence(MASTER), ASK_S)
