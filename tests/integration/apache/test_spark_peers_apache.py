"""Validates the fakes in tests/support/daemons/spark_peers.py against Apache's Master, so that unit tests can rely on them."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator, Iterator
from contextlib import asynccontextmanager
from pathlib import Path

import pytest
from apache_master import ApacheMaster
from spark_programs import LINES, python_home
from spark_runtimes import spark_minor_version
from support.daemons.spark_peers import FakeApp, FakePeer, FakeSubmitter, FakeWorker

from sparkd.rpc.spark.messages import (
    ApplicationFinished,
    Command,
    DriverDesc,
    DriverStatusResponse,
    ExecutorAdded,
    ExecutorUpdated,
    KillDriverResponse,
    KillExecutor,
    LaunchDriver,
    MasterChanged,
    RegisteredApplication,
    RegisteredWorker,
    SubmitDriverResponse,
    WorkerRemoved,
)

pytestmark = pytest.mark.slow

WAIT_S = 30.0


@pytest.fixture(scope="module", params=LINES)
def home(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> Path:
    """The Spark home of each tested minor version."""
    return python_home(request.param, tmp_path_factory.mktemp("spark"))


class Cluster:
    """An Apache Master, and fakes that are stopped with it."""

    def __init__(self, master: ApacheMaster) -> None:
        self.master = master
        self.line = spark_minor_version(master.home)
        self.peers: list[FakePeer] = []

    async def worker(self, cores: int = 4) -> FakeWorker:
        worker = FakeWorker([self.master.url], cores=cores, line=self.line, retry_s=0.5)
        self.peers.append(worker)
        await (await worker.start()).registered(WAIT_S)
        return worker

    async def app(self, **more: int) -> FakeApp:
        # Keep a real driver's retry interval of 20 s. Apache's Master would register a retry under a second id and recover both.
        app = FakeApp([self.master.url], line=self.line, **more)  # type: ignore[arg-type]
        self.peers.append(app)
        await (await app.start()).registered(WAIT_S)
        return app


@pytest.fixture(scope="module")
def shared(home: Path, tmp_path_factory: pytest.TempPathFactory) -> Iterator[ApacheMaster]:
    """One Master for the tests that leave no live workers or applications behind."""
    with ApacheMaster(home, tmp_path_factory.mktemp("master")) as master:
        yield master


@asynccontextmanager
async def apache_cluster(master: ApacheMaster) -> AsyncIterator[Cluster]:
    """Yield a Cluster, and stop its fake peers on exit."""
    cluster = Cluster(master)
    try:
        yield cluster
    except BaseException:
        print(cluster.master.text()[-6000:])  # pytest shows the log with the failure.
        raise
    finally:
        for peer in cluster.peers:
            await peer.stop()


async def test_application_lifecycle(shared: ApacheMaster) -> None:
    async with apache_cluster(shared) as cluster:
        workers = [await cluster.worker() for _ in range(2)]
        assert workers[0].of(RegisteredWorker)[0].master.address == workers[0].master_address
        app = await cluster.app(cores_max=3)
        assert await app.have(3, WAIT_S) == [0, 1, 2]
        assert isinstance(app.messages[0], RegisteredApplication) and app.messages[0].app_id == app.app_id
        assert {one.worker_id for one in app.of(ExecutorAdded)} == {worker.id for worker in workers}
        assert sum(len(worker.executors) for worker in workers) == 3
        assert all(order.app_desc.get_field("name") == "app" for worker in workers for order in worker.launched())

        # When an executor exits, the Master notifies the driver and launches a replacement.
        ending = next(worker for worker in workers if worker.executors)
        app_id, exec_id = next(iter(ending.executors))
        ending.end_executor(app_id, exec_id, "EXITED", 17)
        ended = await app.until(lambda: [one for one in app.of(ExecutorUpdated) if one.state == "EXITED"], WAIT_S)
        assert ended == [ExecutorUpdated(exec_id, "EXITED", "Command exited with code 17", 17)]
        await app.until(lambda: 3 in app.running(), WAIT_S)

        # Dynamic allocation.
        first, *_ = await app.have(3, WAIT_S)
        assert await app.request_executors(2)
        assert await app.kill_executors(first)
        assert first not in await app.have(2, WAIT_S)
        assert await app.request_executors(3)
        await app.have(3, WAIT_S)

        # A worker is lost.
        lost = next(worker for worker in workers if worker.executors)
        kept = next(worker for worker in workers if worker is not lost)
        await lost.stop()
        assert (await app.until(lambda: app.of(WorkerRemoved), WAIT_S))[0].id == lost.id
        assert {one.state for one in app.of(ExecutorUpdated)} >= {"LOST"}
        await app.have(3, WAIT_S)
        assert len(kept.executors) == 3

        await app.finish()
        assert await kept.until(lambda: kept.of(ApplicationFinished), WAIT_S) == [ApplicationFinished(app.app_id)]
        await kept.until(lambda: not kept.executors, WAIT_S)


async def test_a_driver_that_dies(shared: ApacheMaster) -> None:
    async with apache_cluster(shared) as cluster:
        worker = await cluster.worker(cores=2)
        app = await cluster.app()
        await app.have(2, WAIT_S)
        waiting = await cluster.app()
        assert waiting.executors == {}
        await app.stop()
        assert len(await worker.until(lambda: worker.of(KillExecutor), WAIT_S)) >= 1
        await waiting.have(2, WAIT_S)


async def test_a_second_master_recovers_the_worker_and_the_application(home: Path, tmp_path: Path) -> None:
    """The second Master reads both from the recovery directory, and connects to them from a different port."""
    with ApacheMaster(home, tmp_path / "first", recovery=tmp_path / "state") as master:
        async with apache_cluster(master) as cluster:
            worker = await cluster.worker()
            app = await cluster.app(cores_max=2)
            before = await app.have(2, WAIT_S)
            first = cluster.master.url
            cluster.master.kill()
            await app.until(lambda: app.lost_masters, WAIT_S)
            second = ApacheMaster(cluster.master.home, tmp_path / "second", recovery=tmp_path / "state")
            try:
                await asyncio.to_thread(second.start)
                assert second.url != first
                cluster.master = second
                assert (await app.until(lambda: app.of(MasterChanged), WAIT_S))[0].master.address == app.master_address
                await worker.until(lambda: worker.of(MasterChanged), WAIT_S)
                await asyncio.to_thread(second.wait_for, "Recovery complete")
                assert app.running() == before and len(worker.launched()) == 2
                assert await app.request_executors(2)
                exec_id = before[0]
                worker.end_executor(app.app_id, exec_id)
                await app.until(lambda: exec_id not in app.executors and len(app.running()) == 2, WAIT_S)
            finally:
                second.kill()


async def test_drivers_on_the_cluster(shared: ApacheMaster) -> None:
    async with apache_cluster(shared) as cluster:
        worker = await cluster.worker()
        submitter = FakeSubmitter([cluster.master.url], line=cluster.line)
        cluster.peers.append(submitter)
        command = Command(
            "org.apache.spark.deploy.worker.DriverWrapper", ("{{WORKER_URL}}", "{{USER_JAR}}", "Main", "an argument"), {"A": "1"}
        )
        ids = []
        for _ in range(2):
            (answer,) = await submitter.submit(DriverDesc("file:/no/such.jar", 512, 1, False, command))
            assert isinstance(answer, SubmitDriverResponse) and answer.success and answer.driver_id, answer
            ids.append(answer.driver_id)
        await worker.until(lambda: len(worker.drivers) == 2, WAIT_S)
        assert [order.driver_id for order in worker.of(LaunchDriver)] == ids
        assert worker.drivers[ids[0]].command == command

        (status,) = await submitter.status(ids[0])
        assert isinstance(status, DriverStatusResponse) and (status.found, status.state, status.worker_id) == (True, "RUNNING", worker.id)
        (killed,) = await submitter.kill(ids[0])
        assert isinstance(killed, KillDriverResponse) and killed.success
        worker.end_driver(ids[1], "FAILED", "it has no class Main")
        for driver_id, state in zip(ids, ("KILLED", "FAILED"), strict=True):
            async with asyncio.timeout(WAIT_S):
                while True:
                    (status,) = await submitter.status(driver_id)
                    assert isinstance(status, DriverStatusResponse), status
                    if status.state == state:
                        break
                    await asyncio.sleep(0.1)
        assert status.exception and "it has no class Main" in status.exception
        (unknown,) = await submitter.status("driver-nobody")
        assert isinstance(unknown, DriverStatusResponse) and not unknown.found
