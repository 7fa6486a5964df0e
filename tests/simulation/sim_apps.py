"""Simulated Spark applications that connect to the masters through spark_peers/applications.py, without serialization or JVMs.

A driver registers with all masters, requests and releases executors, responds to new leaders, and finally unregisters or dies.
Connections break only when a process dies. Spark itself stops an application in a network partition, which is tested elsewhere.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Coroutine
from typing import TYPE_CHECKING, Any, Literal

from sim_runtime import End, Process, connection

from sparkd.core.effects import Effect, NotifyApplication
from sparkd.core.states import MasterStatus
from sparkd.processes.active_process import ActiveProcess
from sparkd.processes.prepare import Preparer
from sparkd.processes.runs import ShimSpec
from sparkd.rpc.control import ConnectionLost
from sparkd.rpc.spark import messages as m
from sparkd.rpc.spark.payloads import Address, AppDescription, Command, Profile, Ref
from sparkd.spark_peers.applications import Applications

if TYPE_CHECKING:
    from sim_nodes import MasterNode, Sim

PORT = 4000
REGISTRATION_S = 2.0  # seconds between registration attempts
ASK_S = 3.0
FINISHED = frozenset(("KILLED", "FAILED", "LOST", "EXITED"))


class SimPeer:
    """The master's end of a connection to a driver."""

    def __init__(self, node: MasterNode, end: End, address: Address) -> None:
        self.node, self.end, self.address = node, end, address
        self.name, self.line, self.user = end.name, None, None
        self.host = address.host

    @property
    def is_closing(self) -> bool:
        return self.end.closed or self.end.lost

    def send(self, endpoint: str, message: object) -> bool:
        """Send a message, and check that the master sends commands only with a valid lease. A closed connection sends nothing."""
        sim = self.node.sim
        if not self.is_closing and self.node.reported_status() is not MasterStatus.ALIVE:
            sim.runtime.fail(f"{self.node.name} sent {message} while its status is {self.node.reported_status()}")
        sim.counts[f"notified_{type(message).__name__}"] += 1
        return self.end.send(message)  # type: ignore[arg-type]

    def close(self) -> None:
        self.end.close()


class SimGateway:
    """A master's gateway (spark_peers/gateway.py) that uses the real Applications class and handles no other peers."""

    def __init__(self, port: Any) -> None:
        self.node: MasterNode = port._engine.node
        self.lines = self
        self.applications = Applications(port, self)  # type: ignore[arg-type]

    def endpoint_ref(self, name: str) -> Ref:
        return Ref(name, Address(self.node.name, 7077))

    def find_version_by_name(self, _: str) -> None:
        return None

    def needs_version_probe(self, _: object) -> bool:
        return False

    def spawn_task(self, work: Coroutine[Any, Any, None]) -> asyncio.Task[None]:
        return asyncio.get_running_loop().create_task(work)

    async def connect_to_peer(self, address: Address, _: object, timeout_s: float, user: None = None) -> SimPeer:
        """Connect to a driver, even if it was not configured with this master. Raises OSError, TimeoutError."""
        sim = self.node.sim
        await asyncio.sleep(1e-3 + sim.runtime.lag(0.03))
        app = next((app for app in sim.apps if app.address == address), None)
        mine = self.node.process
        if app is None or app.process is None or app.process.dead or mine is None:
            raise ConnectionRefusedError(111, "Connection refused")
        near, far = connection(mine, app.process)
        peer = SimPeer(self.node, near, address)
        app.listen(self.node, far)
        self.serve(peer)
        return peer

    def serve(self, peer: SimPeer) -> None:
        """Process a driver's messages in order. Replies may be sent later."""
        self.spawn_task(self._served(peer))

    async def _served(self, peer: SimPeer) -> None:
        try:
            while True:
                number, message = await peer.end.receive()  # type: ignore[misc]
                if number:
                    self.spawn_task(self._asked(peer, number, message))
                else:
                    await self._received(peer, message)
        except ConnectionLost:
            pass
        finally:
            peer.end.close()
            self.applications.handle_disconnect(peer)  # type: ignore[arg-type]

    async def _received(self, peer: Any, message: object) -> None:
        match message:
            case m.RegisterApplication():
                await self.applications.register(peer, message, f"stream of {message.app_description.name}".encode())
            case m.UnregisterApplication():
                self.applications.unregister(peer, message)
            case m.MasterChangeAcknowledged():
                self.applications.handle_master_change_ack(peer, message)

    async def _asked(self, peer: SimPeer, number: int, message: object) -> None:
        ask = self.applications.request_executors if isinstance(message, m.RequestExecutors) else self.applications.kill_executors
        peer.end.send((number, await ask(peer, message)))  # type: ignore[arg-type]

    def notify_application(self, effect: NotifyApplication) -> None:
        self.applications.notify_driver(effect)

    def send_worker_command(self, effect: Effect) -> bool:
        return False

    def handle_leadership_gained(self) -> None:
        self.applications.handle_leadership_gained()

    def handle_leadership_lost(self) -> None:
        self.applications.handle_leadership_lost()

    def collect_metrics(self) -> dict[str, float]:
        return {}

    async def close(self) -> None:
        self.applications.handle_leadership_lost()


class App:
    """A driver process. lives_s: its run time after registration. ends: whether it unregisters or dies."""

    def __init__(self, sim: Sim, name: str, lives_s: float, ends: Literal["says so", "dies"]) -> None:
        self.sim, self.name, self.lives_s, self.ends = sim, name, lives_s, ends
        self.address = Address(name, PORT)
        self.process: Process | None = None
        chance = sim.runtime.random
        self.profile = Profile(0, 1, 128)
        self.max_cores = chance.choice((1, 2, 3, None))
        first = None if self.max_cores is not None and chance.random() < 0.5 else 1
        self.description = AppDescription(name, self.max_cores, Command("Main"), "", self.profile, first, "simulated")
        self.app_id = ""
        self.over: Literal["", "unregistered", "died", "removed"] = ""
        self.given_back: set[int] = set()
        self.executors: set[int] = set()  # as reported by the masters
        self.master: End | None = None
        self.refused = ""
        self._ends: dict[str, End] = {}  # by master
        self._asked: dict[int, asyncio.Future[bool]] = {}

    def start(self) -> None:
        self.process = Process(self.sim.runtime, self.name)
        self.process.spawn(self._live()).add_done_callback(self._ended)

    def _ended(self, task: asyncio.Task[Any]) -> None:
        if not task.cancelled() and task.exception() is not None:
            self.sim.runtime.fail(f"{self.name}: {task.exception()!r}")

    def die(self) -> None:
        """Simulate SIGKILL."""
        if self.process is not None and not self.process.dead:
            self.over = self.over or "died"
            self.process.kill()
            self.sim.driver_gone(self)

    def listen(self, node: MasterNode, end: End) -> None:
        """Handle a connection to or from a master."""
        assert self.process is not None
        self.process.spawn(self._listen(node.name, end))

    async def _listen(self, name: str, end: End) -> None:
        try:
            while True:
                self._take(end, await end.receive())
        except ConnectionLost:
            if self._ends.get(name) is end:
                del self._ends[name]
            if self.master is end:
                self.master = None

    def _take(self, end: End, message: object) -> None:
        match message:
            case (number, answer):
                asked = self._asked.pop(number, None)  # type: ignore[call-overload]
                if asked is not None and not asked.done():
                    asked.set_result(bool(answer))
            case m.RegisteredApplication():
                if self.app_id not in ("", message.app_id):
                    self.sim.runtime.fail(f"{self.name} has two ids: {self.app_id} and {message.app_id}")
                self.app_id, self.master = message.app_id, end
            case m.MasterChanged():
                self.master = end
                end.send((0, m.MasterChangeAcknowledged(self.app_id)))  # type: ignore[arg-type]
            case m.ExecutorAdded():
                self.executors.add(message.id)
            case m.ExecutorUpdated() if message.state in FINISHED:
                self.executors.discard(message.id)
            case m.ApplicationRemoved():
                self.over, self.refused = "removed", message.message
            case _:
                pass

    async def _ask(self, message: object) -> bool:
        """Send a request as a real driver does. Return False if there is no master."""
        if self.master is None:
            return False
        number = len(self._asked) + 1 + self.sim.runtime.random.randrange(1 << 30)
        answer = self._asked[number] = asyncio.get_running_loop().create_future()
        self.master.send((number, message))  # type: ignore[arg-type]
        try:
            async with asyncio.timeout(ASK_S):
                return bool(await answer)
        except TimeoutError:
            return False

    async def _live(self) -> None:
        chance = self.sim.runtime.random
        while not self.app_id and not self.over:
            for node in self.sim.masters:
                if node.name not in self._ends:
                    self._connect(node)
                end = self._ends.get(node.name)
                if end is not None:
                    end.send((0, m.RegisterApplication(self.description, Ref("AppClient", self.address))))  # type: ignore[arg-type]
            await asyncio.sleep(REGISTRATION_S)
        until = self.sim.runtime.time + self.lives_s
        while self.sim.runtime.time < until and not self.over:
            await asyncio.sleep(0.2 + 2 * chance.random())
            if chance.random() < 0.6:
                target = chance.randrange(4)
                if await self._ask(m.RequestExecutors(self.app_id, ((self.profile, target),))) and len(self.executors) > target:
                    some = sorted(self.executors)[: len(self.executors) - target]
                    self.given_back.update(some)  # even if the request is lost
                    await self._ask(m.KillExecutors(self.app_id, tuple(map(str, some))))
        if self.ends == "says so":
            self.over = self.over or "unregistered"
            for end in self._ends.values():  # StandaloneAppClient.stop: to all masters
                end.send((0, m.UnregisterApplication(self.app_id)))  # type: ignore[arg-type]
            if self.master is not None:
                self.master.send((0, m.UnregisterApplication(self.app_id)))  # type: ignore[arg-type]
            await asyncio.sleep(0.1)
        self.die()

    def _connect(self, node: MasterNode) -> None:
        theirs, gateway = node.process, node.gateway
        if theirs is None or theirs.dead or theirs.paused or node.stopping or gateway is None or self.process is None:
            return
        near, far = connection(self.process, theirs)
        self._ends[node.name] = near
        peer = SimPeer(node, far, self.address)
        theirs.inside(lambda: gateway.serve(peer))
        self.listen(node, near)


def executors_order(order: Callable[[Preparer, ActiveProcess], Any]) -> Callable[[Preparer, ActiveProcess], Any]:
    """Build the launch spec of a simulated executor, which needs no Spark and runs until it is killed or its driver exits."""

    async def ordered(preparer: Preparer, process: ActiveProcess) -> ShimSpec:
        if process.application is None:
            found: ShimSpec = await order(preparer, process)
            return found
        directory = preparer.layout.process_work_dir(process.ref.owner, process.ref.number)
        directory.mkdir(parents=True, exist_ok=True)
        return ShimSpec(("job", "100000", "1"), {}, directory, 1, 1, 1.0)

    return ordered
