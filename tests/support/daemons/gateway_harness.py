"""Fake drivers and spark-submit clients that use Spark's RPC protocol with real sparkd masters over loopback, without a JVM."""

from __future__ import annotations

import asyncio
from collections.abc import Collection
from dataclasses import replace
from typing import Any, TypeVar

from sparkd.core.values import ProcessRef
from sparkd.master.daemon import Master
from sparkd.rpc import messages as msg
from sparkd.rpc.spark import messages as sm
from sparkd.rpc.spark.env import Peer, SparkEnv
from sparkd.rpc.spark.frames import Request
from sparkd.rpc.suid.lines import SparkVersion, SparkVersions
from sparkd.settings import SparkAuth
from support.daemons.master_harness import ATTEMPT_S, MasterHarness, Worker

LINES = SparkVersions()
M = TypeVar("M")
BACKEND = sm.Command("org.apache.spark.executor.CoarseGrainedExecutorBackend", ("--driver-url", "spark://x"), {"A": "secret"})
WRAPPER = "org.apache.spark.deploy.worker.DriverWrapper"


def described(name: str = "an application", **more: Any) -> sm.AppDescription:
    cores = more.pop("cores", None)
    profile = more.pop("profile", sm.Profile(0, cores, 512))
    more = {"max_cores": None, "app_ui_url": "http://driver:4040", "initial_executor_limit": None, "user": "me"} | more
    return sm.AppDescription(name=name, command=BACKEND, default_profile=profile, **more)


def submission(*arguments: str, main: str = "org.example.Main", wrapper: str = WRAPPER, **more: Any) -> sm.RequestSubmitDriver:
    options = ("-Dspark.app.name=a job", "-Dspark.master=spark://a:1,b:2", "-Dother=1", "-XX:+UseG1GC")
    command = sm.Command(wrapper, ("{{WORKER_URL}}", "{{USER_JAR}}", main, *arguments), {"A": "secret"}, ("/cp",), ("/lib",), options)
    return sm.RequestSubmitDriver(sm.DriverDesc("file:/app.jar", **({"mem": 512, "cores": 1, "supervise": False} | more), command=command))


class JvmEnv(SparkEnv):
    """A SparkEnv that rejects classes from another Spark version, as java.io.ObjectInputStream does."""

    def __init__(self, handler: Any, line: SparkVersion, auth: SparkAuth | None = None) -> None:
        super().__init__(sm.Address("127.0.0.1", 0), LINES, handler, auth=auth)
        self.own = line.class_metadata(sm.CheckLine.telling).suid
        self.refused = 0

    def _decode_message(self, peer: Peer, request: Request) -> tuple[sm.Message | None, str]:
        name = b"r\0" + bytes([len(sm.CheckLine.telling)]) + sm.CheckLine.telling.encode()  # The start of a class descriptor.
        _, there, rest = request.stream.partition(name)
        given = int.from_bytes(rest[:8], "big", signed=True)
        if there and given != self.own:
            self.refused += 1
            why = f"stream classdesc serialVersionUID = {given}, local class serialVersionUID = {self.own}"
            return None, f"java.io.InvalidClassException: {sm.CheckLine.telling}; local class incompatible: {why}\n\tat java.base/java.io"
        return super()._decode_message(peer, request)


class Driver:
    """A fake driver with an RpcEnv and an AppClient endpoint. It also serves as a fake spark-submit."""

    def __init__(self, line: str = "4.3") -> None:
        found = LINES.find_version_by_name(line)
        assert found is not None
        self.line = found
        self.messages: asyncio.Queue[sm.Message] = asyncio.Queue()
        self.closed: list[Peer] = []
        self.masters: list[Peer] = []
        self.master: Peer | None = None  # The master that sent the latest message.
        self.acknowledges = True
        self.app_id = ""
        self.port = 0

    async def start(self, port: int = 0, auth: SparkAuth | None = None) -> Driver:
        self.env = JvmEnv(self, self.line, auth)
        self.server = await asyncio.start_server(self.env.serve_connection, "127.0.0.1", port)
        self.port = self.server.sockets[0].getsockname()[1]
        self.env.me = sm.Address("127.0.0.1", self.port)
        return self

    @property
    def address(self) -> str:
        return str(self.env.me)

    async def connect(self, *masters: Master) -> Driver:
        for master in masters:
            self.masters.append(await self.env.connect_to_peer(sm.Address("127.0.0.1", master.address().port), self.line))
        return self

    def register(self, description: sm.AppDescription | None = None) -> None:
        for master in self.masters:
            master.send("Master", sm.RegisterApplication(description or described(), self.env.endpoint_ref("AppClient")))

    async def next(self, kind: type[M]) -> M:
        message = await asyncio.wait_for(self.messages.get(), ATTEMPT_S)
        assert isinstance(message, kind), message
        return message

    async def registered(self) -> str:
        self.app_id = (await self.next(sm.RegisteredApplication)).app_id
        return self.app_id

    async def quiet(self, seconds: float = 0.1) -> bool:
        try:
            await asyncio.wait_for(self.messages.get(), seconds)
        except TimeoutError:
            return True
        return False

    async def stop(self) -> None:
        """Stop abruptly, like a killed process."""
        self.server.close()
        for peer in list(self.env.peers):
            peer.abort()
        await self.env.close()

    # Handler

    def endpoint_names(self) -> Collection[str]:
        return ("AppClient", "client", "Worker")

    async def handle_message(self, peer: Peer, endpoint: str, message: sm.Message, stream: bytes) -> None:
        self.master = peer
        self.messages.put_nowait(message)
        if isinstance(message, sm.MasterChanged) and self.acknowledges:
            peer.send("Master", sm.MasterChangeAcknowledged(self.app_id))

    async def handle_request(self, peer: Peer, endpoint: str, message: sm.Message, stream: bytes) -> None:
        return None

    def handle_disconnect(self, peer: Peer) -> None:
        self.closed.append(peer)


class GatewayHarness(MasterHarness):
    """A MasterHarness that also creates drivers and stops them on exit."""

    def __init__(self) -> None:
        super().__init__()
        self.drivers: list[Driver] = []

    async def driver(self, *masters: Master, line: str = "4.3", port: int = 0, auth: SparkAuth | None = None) -> Driver:
        driver = await Driver(line).start(port, auth)
        self.drivers.append(driver)
        return await driver.connect(*masters)

    async def spark_worker(self, *masters: Master, lines: tuple[str, ...] = ("3.5", "4.3")) -> Worker:
        """Start a worker that has the given Spark versions."""
        worker = await self.worker(*masters)
        worker.info = replace(worker.info, spark_lines=lines)
        return worker

    async def launched(self, *masters: Master) -> tuple[Worker, Driver, ProcessRef]:
        """Register a worker and a driver with the first master (the leader). Return them and an executor that uses all worker cores."""
        worker = await self.spark_worker(*masters)
        await worker.register()
        driver = await self.driver(*masters)
        driver.register(described(cores=worker.info.cores))
        await driver.registered()
        await driver.next(sm.ExecutorAdded)
        return worker, driver, (await worker.next(msg.LaunchExecutor)).ref

    async def running(self, *masters: Master) -> tuple[Worker, Driver, ProcessRef]:
        """Like `launched`, but also wait until the driver is notified that the executor is running."""
        worker, driver, executor = await self.launched(*masters)
        await worker.send_report(executor, "RUNNING")
        await driver.next(sm.ExecutorUpdated)
        return worker, driver, executor

    async def leave(self) -> None:
        await super().leave()
        for driver in self.drivers:
            await driver.stop()
