"""Drivers and workers that use only Spark's RPC see the same behavior from sparkd masters as from Apache's Master.

tests/integration/apache/test_spark_peers_apache.py runs the same fakes against Apache's Master.
"""

from __future__ import annotations

import asyncio

import pytest
from support.daemons.master_harness import alive
from support.daemons.peer_harness import peer_cluster

from sparkd.rpc.spark import messages as m


@pytest.mark.parametrize("line", ["3.5", "4.3"])
async def test_application_runs_on_jvm_workers(line: str) -> None:
    async with peer_cluster(standby=True) as cluster:
        workers = [await cluster.worker(line=line) for _ in range(2)]
        app = await cluster.app(line=line, cores_max=3)
        assert await app.have(3) == [0, 1, 2]
        assert isinstance(app.messages[0], m.RegisteredApplication)
        assert {one.worker_id for one in app.of(m.ExecutorAdded)} == {worker.id for worker in workers}
        assert [worker.ignored for worker in workers] == [[], []]

        ending = next(worker for worker in workers if worker.executors)
        app_id, exec_id = next(iter(ending.executors))
        ending.end_executor(app_id, exec_id, "EXITED", 17)
        ended = await app.until(lambda: [one for one in app.of(m.ExecutorUpdated) if one.state == "EXITED"])
        assert ended == [m.ExecutorUpdated(exec_id, "EXITED", "Command exited with code 17", 17)]
        first, *_ = await app.have(3)

        assert await app.request_executors(2) and await app.kill_executors(first)
        assert first not in await app.have(2)
        assert await app.request_executors(3)
        await app.have(3)

        kept = workers[0]
        await app.finish()
        await kept.until(lambda: kept.of(m.ApplicationFinished))
        await kept.until(lambda: not kept.executors)


async def test_peers_follow_a_failover() -> None:
    async with peer_cluster(standby=True) as cluster:
        worker = await cluster.worker()
        app = await cluster.app(cores_max=2)
        before = await app.have(2)
        first, second = cluster.harness.masters
        await first.stop()
        await app.until(lambda: app.lost_masters and app.of(m.MasterChanged))
        # Either the new leader contacts the peer, or the peer contacts it first.
        await worker.until(lambda: str(worker.master_address) == second.address().url.removeprefix("spark://"))
        await alive(second)
        assert str(app.master_address) == str(worker.master_address) == second.address().url.removeprefix("spark://")
        worker.end_executor(app.app_id, before[0])
        await app.until(lambda: before[0] not in app.executors and len(app.running()) == 2)
        assert len(worker.launched()) == 3


async def test_many_peers_register_concurrently_without_retries() -> None:
    """This is not a benchmark. It checks that no peer has to wait for a retry."""
    async with peer_cluster(standby=True) as cluster:
        workers = await asyncio.gather(*(cluster.worker(cores=1) for _ in range(10)))
        apps = await asyncio.gather(*(cluster.app(cores_max=2, retry_s=20.0) for _ in range(5)))  # This exceeds every timeout here.
        for app in apps:
            await app.have(2)
        assert {app.registrations for app in apps} == {1}
        assert len({app.app_id for app in apps}) == 5
        assert [len(worker.executors) for worker in workers] == [1] * 10


async def test_dead_driver_frees_its_resources() -> None:
    async with peer_cluster(standby=True) as cluster:
        await cluster.worker(cores=2)
        app = await cluster.app()
        await app.have(2)
        waiting = await cluster.app()
        assert waiting.executors == {}
        await app.stop()
        await waiting.have(2)
