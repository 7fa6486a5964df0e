"""Apache's JVM Workers at a sparkd master: registration, failover, reconciliation, decommissioning and impersonation."""

from __future__ import annotations

import asyncio
import contextlib
from dataclasses import replace
from typing import Any
from unittest.mock import AsyncMock, Mock

import pytest
from support.daemons.gateway_harness import submission
from support.daemons.master_harness import until
from support.daemons.peer_harness import Cluster, peer_cluster
from support.daemons.spark_peers import HOST, MASTER, FakeApp, FakeSubmitter, FakeWorker

from sparkd.core import backoff as trust
from sparkd.rpc.spark import messages as m
from sparkd.rpc.spark.env import Peer
from sparkd.rpc.spark.peer import AskTimeout
from sparkd.spark_peers import workers as subject
from sparkd.spark_peers.worker_commands import encode_driver_attempt_id, parse_driver_attempt_id
from sparkd.util.clock import now


def registration(worker: FakeWorker) -> m.RegisterWorker:
    asked = worker._registration(m.Address(HOST, 1))
    assert isinstance(asked, m.RegisterWorker)
    return asked


def test_driver_attempt_ids() -> None:
    for number in (1, 2, 17):
        ref = parse_driver_attempt_id("driver-20260101000000-0000")
        ref = replace(ref, number=number)
        assert parse_driver_attempt_id(encode_driver_attempt_id(ref)) == ref
    assert (
        parse_driver_attempt_id("driver.x").owner == "driver.x"
        and parse_driver_attempt_id("driver.1").owner == "driver.1"
        and parse_driver_attempt_id("d." + "9" * 30).number == 1
    )


# --- registration


async def test_registration_is_confirmed_once_stored_and_again_on_a_retry(cluster: Cluster) -> None:
    worker = await cluster.worker(cores=3, memory=2048, retry_s=60.0)  # It never retries by itself in this test.
    (answer,) = worker.of(m.RegisteredWorker)
    assert (answer.master.address, answer.master_address) == (worker.master_address, worker.master_address)
    known = cluster.known(worker)
    assert (known.info.cores, known.info.memory_mb, known.info.protocol, known.info.spark_lines) == (3, 2048, "spark", ("4.3",))
    assert known.info.web_ui == f"http://{HOST}:8081" and cluster.leader.metric_values()["jvm_workers"] == 1
    app = await cluster.app(cores_max=2)
    before = await app.have(2)
    assert worker.master is not None and worker.master_address is not None
    worker.master.send(MASTER, worker._registration(worker.master_address))
    await worker.until(lambda: len(worker.of(m.RegisteredWorker)) == 2)  # Overlapping registrations may share a response.
    worker.master.send(MASTER, worker._registration(worker.master_address))
    await worker.until(lambda: len(worker.of(m.RegisteredWorker)) == 3)
    worker.end_executor(app.app_id, before[0])
    await app.until(lambda: before[0] not in app.executors and len(app.running()) == 2)
    assert len(worker.launched()) == 3 and cluster.known(worker).connected


@pytest.mark.parametrize(
    ("installed", "taken"), [((), "4.3"), (("4.2",), "4.2"), (("3.5", "4.1", "4.2"), "4.2"), (("3.5",), "4.3"), (("4.0",), "4.3")]
)
async def test_spark_4_worker_is_assumed_to_have_the_masters_version(cluster: Cluster, installed: tuple[str, ...], taken: str) -> None:
    gateway = cluster.leader._gateway
    assert gateway is not None
    gateway.workers._installed = frozenset(installed)
    worker = await cluster.worker(line="4.2")
    assert cluster.known(worker).info.spark_lines == (taken,)
    command = m.Command("Executor", java_opts=("--sun-misc-unsafe-memory-access=allow",))  # This option identifies Spark 4.2.
    app = FakeApp([cluster.leader.address().url], line="4.2", cores_max=1, command=command)
    cluster.fakes.append(app)
    await (await app.start()).registered()
    if taken == "4.2":
        await app.have(1)
    else:
        state = cluster.leader.in_memory_cluster()
        assert state is not None
        assert state.explain_entity_state(app.app_id)[-1] == "It is waiting for a worker with Spark 4.2; the workers have 4.3."


@pytest.mark.parametrize(
    ("change", "why"),
    [
        ({"id": "../../etc"}, "letters, digits"),
        ({"id": ""}, "letters, digits"),
        ({"host": "a b\n"}, "letters, digits"),
        ({"port": 65536}, "letters, digits"),
        ({"cores": 0}, "at least 1 core"),
        ({"memory": -1}, "at least 1 core"),
    ],
)
async def test_invalid_registration_is_rejected(cluster: Cluster, change: dict[str, Any], why: str) -> None:
    intruder = await cluster.intruder()
    intruder.id = "worker-1"
    await intruder.send_message(cluster.leader, replace(registration(intruder), **change))
    assert why in await intruder.until(lambda: intruder.refused)
    assert cluster.refused() == 1 and not cluster.leader.in_memory_cluster().workers  # type: ignore[union-attr]
    intruder.cores, intruder.memory = 2, 1024
    await intruder.send_message(cluster.leader, replace(registration(intruder), worker_web_ui_url="javascript:alert(1)"))
    await intruder.registered()
    assert cluster.known(intruder).info.web_ui == ""


async def test_master_without_apache_workers_rejects_them_and_ignores_stored_ones(cluster: Cluster) -> None:
    stored = await cluster.worker()
    standby = await cluster.harness.master()
    standby.settings = replace(standby.settings, apache_workers=False)
    await cluster.lose_leader()
    assert standby._gateway is not None and not standby._gateway.workers._dialling
    intruder = await cluster.intruder()
    await intruder.send_message(standby, registration(intruder))
    assert "only sparkd workers" in await intruder.until(lambda: intruder.refused)
    assert not cluster.known(stored).connected and list(standby.in_memory_cluster().workers) == [stored.id]  # type: ignore[union-attr]


async def test_standby_responds_with_master_in_standby() -> None:
    async with peer_cluster(standby=True) as cluster:
        worker = await cluster.worker()
        await worker.until(lambda: worker.of(m.MasterInStandby))
        assert worker.master_address == m.Address(HOST, cluster.leader.address().port)


async def test_restarted_worker_is_verified_at_its_address_and_replaces_the_old_one(cluster: Cluster) -> None:
    first = await cluster.worker()
    app = await cluster.app(cores_max=1)
    await app.have(1)
    port = first.env.me.port
    await first.stop()
    again = cluster.fake()
    again._server = await asyncio.start_server(again.env.serve_connection, HOST, port)
    again.env.me, again.id = m.Address(HOST, port), "worker-again"
    again.spawn(again._register())
    await again.registered()
    assert again.master is not None and not again.master.dialled  # The response used the master's connection to the worker.
    assert (await app.until(lambda: app.of(m.WorkerRemoved)))[0].id == first.id
    assert cluster.leader.in_memory_cluster().workers.keys() == {"worker-again"}  # type: ignore[union-attr]
    await app.have(1)
    assert again.launched()


async def test_driver_is_launched_even_if_its_worker_registers_again(cluster: Cluster) -> None:
    """A Worker repeats its registration if the response is late. A driver launch may be waiting for the store at that time."""
    worker = await cluster.worker(retry_s=60.0)
    storing, may, barrier = asyncio.Event(), asyncio.Event(), cluster.leader.barrier

    async def slow() -> None:
        await barrier()
        storing.set()
        await may.wait()

    cluster.leader.barrier = slow  # type: ignore[method-assign]
    submitted = asyncio.create_task(cluster.submit())
    await storing.wait()
    assert worker.master is not None and worker.master_address is not None
    worker.master.send(MASTER, worker._registration(worker.master_address))
    await worker.until(lambda: len(worker.of(m.RegisteredWorker)) == 2)
    may.set()
    driver_id = await submitted
    await worker.until(lambda: driver_id in worker.drivers)


# --- leadership changes


@pytest.mark.parametrize("known", [True, False])
async def test_new_leader_keeps_known_processes_and_kills_unknown_ones(cluster: Cluster, known: bool) -> None:
    if known:
        await cluster.harness.master()
    worker = await cluster.worker()
    app = await cluster.app(cores_max=3)
    before = await app.have(3)
    gone, foreign = (app.app_id, before[0]), ("app-of-nobody", 7)
    worker.executors[foreign] = m.ExecutorDesc(*foreign, 0, 1, 512, "RUNNING")
    if not known:
        await cluster.harness.master()
    del worker.executors[gone]  # The executor exited while there was no leader.
    second = await cluster.lose_leader()
    await worker.until(lambda: str(worker.master_address) == second.address().url.removeprefix("spark://"))
    assert known or worker.of(m.MasterChanged)  # A worker configured with both masters may register first.
    lost = await app.until(lambda: [one for one in app.of(m.ExecutorUpdated) if one.state == "LOST"])
    assert [(one.id, one.worker_host) for one in lost] == [(before[0], HOST)]
    await worker.until(lambda: foreign not in worker.executors)
    assert await app.have(3) == [before[1], before[2], 3]
    assert cluster.known(worker).cores_used == 3 and worker.ignored == []


async def test_drivers_are_followed_killed_and_never_started_twice(cluster: Cluster) -> None:
    await cluster.harness.master()
    worker = await cluster.worker(cores=12, memory=12288)
    keeps, ends, again = [await cluster.submit(supervise=supervise) for supervise in (False, False, True)]
    await worker.until(lambda: len(worker.drivers) == 3)
    assert worker.drivers[keeps].command.arguments[2] == "Main" and cluster.driver(keeps).state == "RUNNING"
    del worker.drivers[ends], worker.drivers[again]  # Both drivers exited while there was no leader.
    await cluster.lose_leader()
    await worker.until(lambda: f"{again}.2" in worker.drivers)
    assert sorted(worker.drivers) == sorted([keeps, f"{again}.2"])
    assert (cluster.driver(keeps).state, cluster.driver(ends).state) == ("RUNNING", "ERROR")
    worker.end_driver(f"{again}.2", "FINISHED")
    await until(lambda: cluster.driver(again).state == "FINISHED")
    assert (await cluster.leader.kill_driver(keeps)).ok
    await until(lambda: cluster.driver(keeps).state == "KILLED")
    assert [order.driver_id for order in worker.of(m.LaunchDriver)] == [keeps, ends, again, f"{again}.2"]
    assert cluster.known(worker).cores_used == 0


async def test_driver_is_requeued_after_a_worker_fault_but_not_after_a_missing_jar(cluster: Cluster) -> None:
    worker = await cluster.worker(cores=12, memory=12288)
    first, second, long = [await cluster.submit() for _ in range(3)]
    await worker.until(lambda: len(worker.drivers) == 3)
    worker.end_driver(first, "ERROR", "java.nio.file.NoSuchFileException: /a.jar")
    await until(lambda: cluster.driver(first).state == "ERROR")
    worker.end_driver(long, "ERROR", 'java.io.IOException: Cannot run program "/opt/java/bin/java": error=7, Argument list too long')
    await until(lambda: cluster.driver(long).state == "ERROR")
    worker.end_driver(second, "ERROR", 'java.io.IOException: Cannot run program "/opt/java/bin/java": error=2, No such file or directory')
    await until(lambda: cluster.driver(second).attempt == 2)
    assert "Cannot run program" in cluster.known(worker).exclusion_reason


async def test_processes_on_a_worker_newer_than_the_snapshot_keep_running(cluster: Cluster) -> None:
    first = await cluster.worker()
    driver_id = await cluster.submit()
    await first.until(lambda: first.drivers)
    core = cluster.leader.in_memory_cluster()
    assert core is not None
    worker, since = cluster.fake(), "driver-20260101000000-0007"
    worker.drivers = {since: first.drivers[driver_id], driver_id: first.drivers[driver_id]}
    core._state.numbers = replace(core._state.numbers, copied_ms=1, restored_ms=now().wall_ms)
    await (await worker.start()).registered()
    await until(lambda: since in core.drivers and core.drivers[since].state == "RUNNING")
    await worker.until(lambda: list(worker.drivers) == [since])  # The other driver belongs to the first worker.


@pytest.mark.parametrize("supervise", [True, False])
async def test_a_driver_is_stored_before_it_is_sent_and_can_be_killed_in_between(supervise: bool, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(trust, "FIRST_EXCLUSION_S", 0.0)
    async with peer_cluster() as cluster:
        worker = await cluster.worker()
        stored, may = asyncio.Event(), asyncio.Event()
        barrier = cluster.leader.barrier

        async def slow() -> None:
            await barrier()
            stored.set()
            await may.wait()

        cluster.leader.barrier = slow  # type: ignore[method-assign]
        first, second = await cluster.submit(supervise=supervise), await cluster.submit(supervise=supervise)
        await stored.wait()
        assert cluster.driver(first).state == "RUNNING"
        assert (await cluster.leader.kill_driver(first)).ok
        await until(lambda: cluster.driver(first).state == "KILLED")
        assert worker.master is not None
        worker.master.abort()  # The second driver's worker disconnects before the launch is stored.
        await until(lambda: cluster.driver(second).attempt == 2)
        may.set()
        await worker.until(lambda: f"{second}.2" in worker.drivers)
        assert list(worker.drivers) == [f"{second}.2"]


async def test_master_reconnects_to_a_disconnected_worker(monkeypatch: pytest.MonkeyPatch) -> None:
    """The worker's own next attempt would come much later."""
    monkeypatch.setattr(subject, "LOST_S", 0.05)
    async with peer_cluster() as cluster:
        worker = cluster.fake(retry_s=60.0)
        worker.disconnected = lambda: None  # type: ignore[method-assign]
        await (await worker.start()).registered()
        app = await cluster.app(cores_max=1)
        (kept,) = await app.have(1)
        worker.end_executor(app.app_id, kept)
        await app.until(lambda: app.running() == [1])
        assert worker.master is not None
        worker.master.abort()
        await worker.until(lambda: worker.of(m.MasterChanged))
        await until(lambda: cluster.known(worker).connected)
        assert app.running() == [1] and len(worker.launched()) == 2


async def test_worker_is_dead_as_soon_as_its_port_is_closed(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(subject, "LOST_S", 0.02)
    monkeypatch.setattr(subject, "GONE_S", 0.1)
    async with peer_cluster() as cluster:
        workers = [await cluster.worker(cores=1) for _ in range(2)]
        app = await cluster.app(cores_max=1)
        await app.have(1)
        ended = next(worker for worker in workers if worker.executors)
        await ended.stop()
        await until(lambda: cluster.known(ended).state == "DEAD")
        assert (await app.until(lambda: app.of(m.WorkerRemoved)))[0].id == ended.id
        assert await app.until(lambda: app.running() == [1])


async def test_worker_that_was_marked_dead_is_queried_and_recovers(cluster: Cluster) -> None:
    worker = await cluster.worker(heartbeat_s=0.05)
    known = cluster.known(worker)
    known.connected = False  # The core does this after a heartbeat timeout.
    await until(lambda: known.connected)
    assert worker.of(m.MasterChanged) and known.state == "ALIVE"


async def test_gpus_are_not_assigned_twice_across_a_failover(cluster: Cluster) -> None:
    await cluster.harness.master()
    worker = await cluster.worker(cores=8, resources={"gpu": ("0", "1", "2", "0")})
    app = await cluster.app(cores_max=2, resources={"gpu": 1})  # type: ignore[arg-type]
    await app.have(2)
    driver_id = await cluster.submit(resource_amounts={"gpu": 1})
    await worker.until(lambda: driver_id in worker.drivers)
    assert sorted(held["gpu"] for held in worker.held.values()) == [("0",), ("1",), ("2",)]
    assert worker.drivers[driver_id].resource_reqs == {"gpu": 1}
    await cluster.lose_leader()
    await until(lambda: cluster.known(worker).connected)
    known = cluster.known(worker)
    assert known.info.resources == {"gpu": ("0", "1", "2")} and known.resources_free == {"gpu": ()}


async def test_gpus_of_an_unknown_process_stay_reserved_until_it_exits(cluster: Cluster) -> None:
    """A Worker that registers again lists its processes without their GPUs, so the master must request them."""
    worker = await cluster.worker(resources={"gpu": ("0", "1", "2")}, retry_s=0.05)
    foreign = ("app-of-nobody", 7)
    worker.executors[foreign], worker.held[foreign] = m.ExecutorDesc(*foreign, 0, 1, 512, "RUNNING"), {"gpu": ("1",)}
    worker.end_executor = lambda *_: None  # type: ignore[method-assign]  # The executor is slow to exit.
    assert worker.master is not None
    worker.master.close()
    await until(lambda: cluster.known(worker).connected and cluster.known(worker).cores_used == 1)
    assert cluster.known(worker).resources_free == {"gpu": ("0", "2")}


async def test_stale_running_report_leaves_no_state(cluster: Cluster) -> None:
    """A JVM Worker repeats an unanswered RUNNING report after two minutes. The executor may have exited by then."""
    worker = await cluster.worker()
    app = await cluster.app(cores_max=1)
    (first,) = await app.have(1)
    worker.end_executor(app.app_id, first)
    await app.until(lambda: app.running() == [1])
    assert await worker.ask_master(m.ExecutorStateChanged(app.app_id, first, "RUNNING")) is True
    assert await worker.ask_master(m.ExecutorStateChanged("app-x", 1, "LAUNCHING")) is True
    await worker.until(lambda: len(worker.of(m.KillExecutor)) == 2)
    assert cluster.known(worker).cores_used == 1


async def test_decommissioning_is_permanent(cluster: Cluster) -> None:
    await cluster.harness.master()
    by_itself, by_request = [await cluster.worker(cores=1) for _ in range(2)]
    assert by_itself.master is not None
    by_itself.master.send(MASTER, m.WorkerDecommissioning(by_itself.id, by_itself.env.endpoint_ref("Worker")))
    await until(lambda: cluster.known(by_itself).state == "DECOMMISSIONED")
    assert cluster.known(by_request).state == "ALIVE"
    assert (await cluster.leader.decommission([HOST])).ok
    await by_request.until(lambda: by_request.of(m.DecommissionWorker))
    await cluster.lose_leader()
    for worker in (by_itself, by_request):
        await until(lambda worker=worker: cluster.known(worker).connected)  # type: ignore[misc]
        assert cluster.known(worker).state == "DECOMMISSIONED"
    waiting = await cluster.submit()
    assert cluster.driver(waiting).state == "SUBMITTED"


async def test_spark_submit_driver_runs_on_a_jvm_worker(cluster: Cluster) -> None:
    worker = await cluster.worker()
    submitter = FakeSubmitter([cluster.leader.address().url])
    cluster.fakes.append(submitter)
    asked = submission("an argument").driver_description
    (answer,) = await submitter.submit(asked)
    assert isinstance(answer, m.SubmitDriverResponse) and answer.success and answer.driver_id
    await worker.until(lambda: worker.drivers)
    given, meant = worker.drivers[answer.driver_id], asked.command
    assert replace(given, command=meant) == asked
    assert replace(given.command, java_opts=meant.java_opts) == meant and set(meant.java_opts) <= set(given.command.java_opts)
    assert "--add-opens=java.base/java.lang=ALL-UNNAMED" in given.command.java_opts  # Spark 3.5's spark-submit omits this.
    worker.end_driver(answer.driver_id, "FAILED", "it has no class Main")
    await until(lambda: cluster.driver(str(answer.driver_id)).state == "FAILED")
    assert cluster.driver(answer.driver_id).message == "it has no class Main"


# --- impersonation


async def test_impostor_messages_are_ignored(cluster: Cluster) -> None:
    worker = await cluster.worker()
    app = await cluster.app(cores_max=2)
    before = await app.have(2)
    driver_id = await cluster.submit()
    await worker.until(lambda: worker.drivers)
    intruder = await cluster.intruder()
    intruder.env.me = worker.env.me  # The impostor also claims the worker's RPC address.
    peer = await intruder.to(cluster.leader)
    for message in (
        m.DriverStateChanged(driver_id, "KILLED"),
        m.WorkerDecommissioning(worker.id, intruder.env.endpoint_ref("Worker")),
        m.WorkerLatestState(worker.id),
        m.WorkerSchedulerStateResponse(worker.id),
        m.Heartbeat(worker.id, intruder.env.endpoint_ref("Worker")),
    ):
        await intruder.send_message(cluster.leader, message)
    for number in before:
        assert await peer.send_request(MASTER, m.ExecutorStateChanged(app.app_id, number, "FAILED", "no", 1)) is True
    # The same holds if the impostor has registered its own worker.
    other = await cluster.worker(cores=1)
    assert other.master is not None
    other.master.send(MASTER, m.DriverStateChanged(driver_id, "KILLED"))
    other.master.send(MASTER, m.WorkerDecommissioning(worker.id, other.env.endpoint_ref("Worker")))
    for number in before:
        assert await other.ask_master(m.ExecutorStateChanged(app.app_id, number, "FAILED", "no", 1)) is True
    assert app.running() == before and cluster.driver(driver_id).state == "RUNNING"
    assert cluster.known(worker).state == "ALIVE" and not worker.of(m.KillExecutor)
    await intruder.stop()
    await until(lambda: cluster.leader.metric_values()["jvm_workers"] == 2)
    assert cluster.known(worker).connected


async def test_duplicate_registration_is_ignored_and_the_real_worker_is_queried(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(subject, "ASK_S", 0.0)
    async with peer_cluster() as cluster:
        worker = await cluster.worker()
        app = await cluster.app(cores_max=2)
        before = await app.have(2)
        intruder = await cluster.intruder()
        for count in (1, 2):  # The master dials the worker the first time, and reuses that connection the second time.
            await intruder.send_message(cluster.leader, registration(worker))
            await worker.until(lambda count=count: len(worker.of(m.MasterChanged)) == count)  # type: ignore[misc]
            await until(lambda: cluster.known(worker).connected)
        assert not intruder.messages and not intruder.refused
        worker.end_executor(app.app_id, before[0])
        await app.until(lambda: before[0] not in app.executors and len(app.running()) == 2)
        assert not intruder.launched() and before[1] in app.running()
        await intruder.stop()
        assert cluster.known(worker).connected


async def test_connection_cannot_register_a_second_worker(cluster: Cluster) -> None:
    worker = await cluster.worker()
    assert worker.master is not None and worker.master_address is not None
    asked = replace(registration(worker), id="worker-2", port=1)
    worker.master.send(MASTER, asked)
    assert "this connection is already registered as worker" in await worker.until(lambda: worker.refused)
    assert cluster.known(worker).connected


async def test_jvm_registration_cannot_replace_a_sparkd_worker(cluster: Cluster) -> None:
    own = await cluster.harness.worker(cluster.leader, id="w1")
    await own.register()
    intruder = await cluster.intruder()
    asked = replace(registration(intruder), id="w1")
    await intruder.send_message(cluster.leader, asked)
    assert "worker id w1 is already used by a sparkd worker" in await intruder.until(lambda: intruder.refused)
    intruder.refused = ""
    other = replace(asked, id="w2", port=own.info.port)
    await intruder.send_message(cluster.leader, other)
    assert "Attempted to re-register worker at same address" in await intruder.until(lambda: intruder.refused)
    own.links[0].abort()
    state = cluster.leader.in_memory_cluster()
    assert state is not None
    await until(lambda: not state.workers["w1"].connected)
    for message in (asked, other):  # No Worker responds at that address, so neither registration is accepted.
        await intruder.send_message(cluster.leader, message)
    gateway = cluster.leader._gateway
    assert gateway is not None
    await until(lambda: not gateway.workers._dialling)
    assert state.workers.keys() == {"w1"} and state.workers["w1"].state == "UNKNOWN"


@pytest.mark.parametrize("error", [AskTimeout("no response"), asyncio.CancelledError()])
def test_probe_connection_is_closed_if_the_request_raises(error: BaseException) -> None:
    peer = Mock(spec=Peer, send_request=AsyncMock(side_effect=error))
    workers = Mock(_slots=asyncio.Semaphore(), _env=Mock(connect_to_peer=AsyncMock(return_value=peer)))
    with contextlib.suppress(asyncio.CancelledError):
        assert asyncio.run(subject.ApacheWorkers._connect_to_worker(workers, HOST, 1, None)) is None
    peer.close.assert_called_once_with()
