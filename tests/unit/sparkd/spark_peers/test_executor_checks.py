"""The leader queries a driver about the executors of a disconnected worker."""

import pytest
from gateway_harness import described
from gateway_peers import app
from master_harness import until

from sparkd.rpc import messages as msg
from sparkd.rpc.spark import messages as sm


@pytest.fixture(autouse=True)
def short_waits(monkeypatch):
    monkeypatch.setattr("sparkd.core.backoff.LASTING_S", 0)
    monkeypatch.setattr("sparkd.core.unreported_exits.WORKER_RESTART_S", 0)
    monkeypatch.setattr("sparkd.spark_peers.executor_checks.INTERVAL_S", 0.01)
    monkeypatch.setattr("sparkd.spark_peers.executor_checks.TIMEOUT_S", 0.1)


@pytest.mark.parametrize("first_response", [True, None, sm.Failure("stopped")], ids=["alive", "timeout", "error"])
async def test_an_executor_is_lost_only_if_its_driver_responds_with_false(harness, first_response):
    master = await harness.leading()
    worker = await harness.spark_worker(master)
    await worker.register()
    driver = await harness.driver(master)
    response = first_response
    queries = []

    async def respond(peer, endpoint, message, stream):
        queries.append((endpoint, message))
        return response

    driver.endpoints = lambda: ("AppClient", "CoarseGrainedScheduler")
    driver.asked = respond
    driver.register(described(max_cores=1))
    app_id = await driver.registered()
    await driver.next(sm.ExecutorAdded)
    launch = await worker.next(msg.LaunchExecutor)
    await worker.send_report(launch.ref, "RUNNING")
    await driver.next(sm.ExecutorUpdated)
    assert await driver.quiet()
    assert queries == []

    worker.links[0].close()
    await until(lambda: len(queries) >= 3)
    assert set(queries) == {("CoarseGrainedScheduler", sm.IsExecutorAlive("0"))}
    assert list(app(master, app_id).executors) == [0]

    response = False
    update = await driver.next(sm.ExecutorUpdated)
    assert (update.id, update.state, update.worker_host) == (0, "LOST", None)
