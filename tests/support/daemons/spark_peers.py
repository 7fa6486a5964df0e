"""Fake drivers, Workers and submitters that follow the protocol of stock Spark. They work with both sparkd's and Apache's masters.

Each fake records the messages from masters in order, and `until` waits for a condition on them.
Sources: org.apache.spark.deploy.client.StandaloneAppClient, deploy.worker.Worker, deploy.ClientEndpoint.
"""

from __future__ import annotations

import asyncio
import contextlib
import functools
import time
from collections.abc import Callable, Collection, Coroutine, Mapping, Sequence
from typing import Any, TypeVar

from sparkd.rpc.spark import messages as m
from sparkd.rpc.spark.env import AskFailed, Peer, SparkEnv
from sparkd.rpc.spark.messages import Address, AppDescription, Command, DriverDesc, Message, Profile
from sparkd.rpc.suid.lines import SparkVersion, SparkVersions
from support.polling import DEADLINE_S

FINISHED = frozenset(("KILLED", "FAILED", "LOST", "EXITED"))  # ExecutorState.isFinished
MASTER, VERIFIER = "Master", "endpoint-verifier"
HOST = "127.0.0.1"

T = TypeVar("T")


@functools.cache
def shipped() -> SparkVersions:
    """Return the Spark versions that have bundled class tables."""
    return SparkVersions()


def line_of(name: str) -> SparkVersion:
    """Return the bundled Spark version with this name."""
    found = shipped().find_version_by_name(name)
    assert found is not None, f"no table of Spark {name}"
    return found


def address_of(url: str | Address) -> Address:
    """Parse host:port or spark://host:port."""
    if isinstance(url, Address):
        return url
    host, _, port = url.removeprefix("spark://").rpartition(":")
    return Address(host, int(port))


class FakePeer:
    """An RpcEnv with one endpoint and a list of masters. It sends to its current master on the connection that the master last used."""

    endpoint = ""

    def __init__(self, masters: Sequence[str | Address], line: str, retry_s: float) -> None:
        self.masters = [address_of(master) for master in masters]
        self.line = line_of(line)
        self.retry_s = retry_s
        self.messages: list[Message] = []  #: All messages received from masters, in order.
        self.lost_masters = 0  #: How many times the connection to the current master has closed.
        self.master: Peer | None = None  #: The connection to the current master.
        self.env = SparkEnv(Address(HOST, 0), shipped(), self)
        self._changed = asyncio.Event()
        self._server: asyncio.Server | None = None
        self._tasks: set[asyncio.Task[None]] = set()
        self._dialled: dict[Address, Peer] = {}

    async def listen(self) -> None:
        """Listen for connections from masters."""
        self._server = await asyncio.start_server(self.env.serve_connection, HOST, 0)
        self.env.me = Address(HOST, self._server.sockets[0].getsockname()[1])

    @property
    def master_address(self) -> Address | None:
        """The address of the current master."""
        return self.master.address if self.master else None

    async def until(self, condition: Callable[[], T], timeout_s: float = DEADLINE_S) -> T:
        """Wait until `condition` returns a true value, and return that value."""
        async with asyncio.timeout(timeout_s):
            while not (found := condition()):
                self._changed.clear()
                await self._changed.wait()
            return found

    def of(self, kind: type[T]) -> list[T]:
        """Return all received messages of one type."""
        return [message for message in self.messages if isinstance(message, kind)]

    async def reach(self, master: Address) -> Peer:
        """Return a connection to a master whose endpoint exists (setupEndpointRef). Raises OSError, AskFailed."""
        peer = self._dialled.get(master)
        if peer is None or peer.is_closing:
            peer = self._dialled[master] = await self.env.connect_to_peer(master, self.line)
        if await peer.send_request(VERIFIER, m.CheckExistence(MASTER)) is not True:
            raise AskFailed(f"no endpoint {MASTER} at {master}")
        return peer

    async def send_to_all(self, message: Callable[[Address], Message]) -> None:
        """Send a message to every reachable master."""

        async def notify(master: Address) -> None:
            with contextlib.suppress(OSError, AskFailed):  # The next round retries this master.
                (await self.reach(master)).send(MASTER, message(master))

        await asyncio.gather(*(notify(master) for master in self.masters))

    async def ask_master(self, message: Message, timeout_s: float = DEADLINE_S) -> object:
        """Send a request to the current master. Raises AskFailed."""
        if self.master is None:
            raise AskFailed("there is no master yet")
        return await self.master.send_request(MASTER, message, timeout_s)

    def spawn(self, work: Coroutine[Any, Any, None]) -> None:
        """Run a background task until `stop` is called."""
        task = asyncio.create_task(work)
        self._tasks.add(task)
        task.add_done_callback(self._tasks.discard)

    async def stop(self) -> None:
        """Stop listening and close all connections, as if the process had exited."""
        for task in list(self._tasks):
            task.cancel()
        if self._server is not None:
            self._server.close()
        self._tasks.clear()
        self.master = None
        await self.env.close()

    # --- Handler

    def endpoint_names(self) -> Collection[str]:
        return (self.endpoint,)

    async def handle_message(self, peer: Peer, endpoint: str, message: Message, stream: bytes) -> None:
        self.messages.append(message)
        self.take(peer, message)
        self._changed.set()

    async def handle_request(self, peer: Peer, endpoint: str, message: Message, stream: bytes) -> Message | bool | None:
        raise AssertionError(f"no master asks, this one asked {type(message).__name__}")

    def handle_disconnect(self, peer: Peer) -> None:
        if peer is self.master:
            self.lost_masters += 1
            self.disconnected()
            self._changed.set()

    def take(self, peer: Peer, message: Message) -> None:
        """Handle a message from a master."""

    def disconnected(self) -> None:
        """Handle the loss of the connection to the current master."""


class FakeApp(FakePeer):
    """A fake driver that behaves like Spark's StandaloneAppClient. It tracks executors only through the master's messages."""

    endpoint = "AppClient"

    def __init__(
        self,
        masters: Sequence[str | Address],
        *,
        name: str = "app",
        line: str = "4.3",
        cores_max: int | None = None,
        executor_cores: int | None = 1,
        executor_memory: int = 1024,
        resources: Mapping[str, int] | None = None,
        executors: int | None = None,
        command: Command | None = None,
        retry_s: float = 20.0,
        attempts: int = 3,
    ) -> None:
        super().__init__(masters, line, retry_s)
        command = command or Command("org.apache.spark.executor.CoarseGrainedExecutorBackend", ("--executor-id", "{{EXECUTOR_ID}}"))
        self.profile = Profile(0, executor_cores, executor_memory, resources or {})
        self.description = AppDescription(name, cores_max, command, f"http://{HOST}:4040", self.profile, executors, "fake")
        self.attempts = attempts
        self.app_id = ""
        self.registrations = 0  #: How many rounds of RegisterApplication were sent.
        self.dead = ""  #: The reason why the driver gave up.
        self.executors: dict[int, str] = {}  #: Maps each unfinished executor to its state, which is "" before the first update.

    async def start(self) -> FakeApp:
        """Start registering with all masters."""
        await self.listen()
        self.spawn(self._register())
        return self

    async def registered(self, timeout_s: float = DEADLINE_S) -> str:
        """Wait until the application is registered, and return its id."""
        return await self.until(lambda: self.app_id or self._alive(), timeout_s)

    def _alive(self) -> str:
        assert not self.dead, self.dead
        return ""

    async def _register(self) -> None:
        for _ in range(self.attempts):
            self.registrations += 1
            await self.send_to_all(lambda _: m.RegisterApplication(self.description, self.env.endpoint_ref(self.endpoint)))
            await asyncio.sleep(self.retry_s)
            if self.app_id:
                return
        self._die("All masters are unresponsive! Giving up.")

    def _die(self, why: str) -> None:
        self.dead = self.dead or why
        self._changed.set()

    def take(self, peer: Peer, message: Message) -> None:
        if isinstance(message, m.RegisteredApplication):
            self.app_id, self.master = message.app_id, peer
        elif isinstance(message, m.MasterChanged):
            self.master = peer
            peer.send(MASTER, m.MasterChangeAcknowledged(self.app_id))
        elif isinstance(message, m.ApplicationRemoved):
            self._die(f"Master removed our application: {message.message}")
        elif isinstance(message, m.ExecutorAdded):
            self.executors[message.id] = ""
        elif isinstance(message, m.ExecutorUpdated):
            if message.state in FINISHED:
                self.executors.pop(message.id, None)
            elif message.id in self.executors:
                self.executors[message.id] = message.state

    def running(self) -> list[int]:
        """Return the ids of the executors that the master reported as running."""
        return sorted(number for number, state in self.executors.items() if state == "RUNNING")

    async def have(self, executors: int, timeout_s: float = DEADLINE_S) -> list[int]:
        """Wait until this many executors are running, and return their ids."""
        await self.until(lambda: len(self.running()) == executors, timeout_s)
        return self.running()

    async def request_executors(self, total: int, profile: Profile | None = None) -> bool:
        """Set a profile's executor target, as dynamic allocation does. Return whether the master accepted the request."""
        return await self.ask_master(m.RequestExecutors(self.app_id, ((profile or self.profile, total),))) is True

    async def kill_executors(self, *ids: int) -> bool:
        """Release executors, and return whether the master accepted the request.

        Apache's Master removes them immediately and sends no update. A real driver detects the exit on its connection to the executor.
        """
        known = await self.ask_master(m.KillExecutors(self.app_id, tuple(map(str, ids)))) is True
        if known:
            self.executors = {number: state for number, state in self.executors.items() if number not in ids}
        return known

    def unregister(self) -> None:
        """Send UnregisterApplication to the master."""
        if self.master is not None:
            self.master.send(MASTER, m.UnregisterApplication(self.app_id))

    async def finish(self) -> None:
        """Shut down cleanly, as SparkContext.stop does. Calling only `stop` simulates a crash."""
        self.unregister()
        await self.stop()


class FakeWorker(FakePeer):
    """A fake Worker that starts no processes. An executor counts as running until it is killed or `end_executor` is called."""

    endpoint = "Worker"

    def __init__(
        self,
        masters: Sequence[str | Address],
        *,
        cores: int = 4,
        memory: int = 4096,
        line: str = "4.3",
        heartbeat_s: float = 15.0,
        retry_s: float = 10.0,
        starts: bool = True,
        resources: Mapping[str, tuple[str, ...]] | None = None,
    ) -> None:
        super().__init__(masters, line, retry_s)
        self.cores, self.memory, self.heartbeat_s = cores, memory, heartbeat_s
        self.starts = starts  #: If false, launched executors stay in LAUNCHING.
        self.id = ""
        self.refused = ""  #: The text of the RegisterWorkerFailed message, if any.
        self.executors: dict[tuple[str, int], m.ExecutorDesc] = {}
        self.drivers: dict[str, DriverDesc] = {}
        self.ignored: list[Message] = []  #: Commands from a master other than the current master.
        self.resources = resources or {}
        self.held: dict[tuple[str, int] | str, Mapping[str, tuple[str, ...]]] = {}  #: The resources assigned to each executor and driver.
        self._master_url = ""
        self._beating = False

    async def start(self) -> FakeWorker:
        """Start registering with all masters."""
        await self.listen()
        self.id = f"worker-{time.strftime('%Y%m%d%H%M%S')}-{HOST}-{self.env.me.port}"
        self.spawn(self._register())
        return self

    async def registered(self, timeout_s: float = DEADLINE_S) -> str:
        """Wait until the worker is registered, and return its id."""
        await self.until(lambda: self.master is not None, timeout_s)
        return self.id

    def launched(self) -> list[m.LaunchExecutor]:
        """Return the LaunchExecutor messages in the order received."""
        return self.of(m.LaunchExecutor)

    async def _register(self) -> None:
        while self.master is None:
            await self.send_to_all(self._registration)
            await asyncio.sleep(self.retry_s)

    def _registration(self, master: Address) -> Message:
        me = self.env.me
        url = f"http://{HOST}:8081"
        return m.RegisterWorker(
            self.id, me.host, me.port, self.env.endpoint_ref(self.endpoint), self.cores, self.memory, url, master, self.resources
        )

    def disconnected(self) -> None:
        self.master = None
        self.spawn(self._register())

    def _follow(self, peer: Peer, master: m.Ref) -> None:
        self.master, self._master_url = peer, f"spark://{master.address}"
        if not self._beating:
            self._beating = True
            self.spawn(self._beat())

    async def _beat(self) -> None:
        while True:
            if self.master is not None:
                self.master.send(MASTER, m.Heartbeat(self.id, self.env.endpoint_ref(self.endpoint)))
            await asyncio.sleep(self.heartbeat_s)

    def take(self, peer: Peer, message: Message) -> None:
        if isinstance(message, m.RegisteredWorker):
            self._follow(peer, message.master)
            peer.send(MASTER, m.WorkerLatestState(self.id, tuple(self.executors.values()), tuple(self.drivers)))
        elif isinstance(message, m.MasterChanged):
            self._follow(peer, message.master)
            executors = tuple(m.WorkerExecutorStateResponse(one, self.held.get(key, {})) for key, one in self.executors.items())
            drivers = tuple(m.WorkerDriverStateResponse(one, self.held.get(one, {})) for one in self.drivers)
            peer.send(MASTER, m.WorkerSchedulerStateResponse(self.id, executors, drivers))
        elif isinstance(message, m.RegisterWorkerFailed):
            self.refused = message.message
        elif isinstance(message, m.ReconnectWorker):
            self.disconnected()
        elif isinstance(message, m.LaunchExecutor | m.KillExecutor) and message.master_url != self._master_url:
            self.ignored.append(message)
        elif isinstance(message, m.LaunchExecutor):
            key = (message.app_id, message.exec_id)
            self.held[key] = message.resources
            state = "RUNNING" if self.starts else "LAUNCHING"
            self.executors[key] = m.ExecutorDesc(*key, message.rp_id, message.cores, message.memory, state)
            if self.starts:
                self.spawn(self._report(m.ExecutorStateChanged(*key, "RUNNING")))
        elif isinstance(message, m.KillExecutor):
            self.end_executor(message.app_id, message.exec_id, "KILLED", 143, "Worker killed the executor")
        elif isinstance(message, m.LaunchDriver):
            self.drivers[message.driver_id] = message.driver_desc
            self.held[message.driver_id] = message.resources
        elif isinstance(message, m.KillDriver):
            self.end_driver(message.driver_id, "KILLED")

    def end_executor(self, app_id: str, exec_id: int, state: str = "EXITED", status: int = 1, message: str = "") -> None:
        """Simulate an executor's exit. This does nothing if the worker does not have the executor."""
        if self.executors.pop((app_id, exec_id), None) is not None:
            text = message or f"Command exited with code {status}"
            self.spawn(self._report(m.ExecutorStateChanged(app_id, exec_id, state, text, status)))
            self._changed.set()

    def end_driver(self, driver_id: str, state: str = "FINISHED", exception: str | None = None) -> None:
        """Simulate a driver's exit. This does nothing if the worker does not have the driver."""
        if self.drivers.pop(driver_id, None) is not None and self.master is not None:
            self.master.send(MASTER, m.DriverStateChanged(driver_id, state, exception))
            self._changed.set()

    async def _report(self, change: m.ExecutorStateChanged) -> None:
        """Send a state change, with up to five attempts (Worker.syncExecutorStateWithMaster)."""
        for _ in range(5):
            try:
                assert await self.ask_master(change) is True
                return
            except AskFailed:
                await asyncio.sleep(self.retry_s)


class FakeSubmitter(FakePeer):
    """A fake spark-submit in cluster mode."""

    endpoint = "client"

    def __init__(self, masters: Sequence[str | Address], *, line: str = "4.3") -> None:
        super().__init__(masters, line, 1.0)

    async def ask_all(self, message: Message) -> list[object]:
        """Send a request to every reachable master, and return the responses and AskFailed errors."""
        if self._server is None:
            await self.listen()

        async def ask(master: Address) -> object:
            try:
                return await (await self.reach(master)).send_request(MASTER, message)
            except (OSError, AskFailed) as error:
                return error

        return list(await asyncio.gather(*(ask(master) for master in self.masters)))

    async def submit(self, driver: DriverDesc) -> list[object]:
        """Submit a driver, and return the SubmitDriverResponse messages."""
        return await self.ask_all(m.RequestSubmitDriver(driver))

    async def status(self, driver_id: str) -> list[object]:
        """Request a driver's status, and return the DriverStatusResponse messages."""
        return await self.ask_all(m.RequestDriverStatus(driver_id))

    async def kill(self, driver_id: str) -> list[object]:
        """Kill a driver, and return the KillDriverResponse messages."""
        return await self.ask_all(m.RequestKillDriver(driver_id))
