"""spark-submit in cluster mode at sparkd masters: deduplicated and durable submissions, status requests, and held requests."""

from __future__ import annotations

import asyncio
import contextlib
from dataclasses import replace
from typing import Any

import pytest
from support.daemons.gateway_harness import GatewayHarness, submission
from support.daemons.master_harness import TRUE, alive, engine_of, until

from sparkd.coordination.api import StoreUnavailable
from sparkd.core.states import DriverState, MasterStatus
from sparkd.errors import NotAlive, NotDurable
from sparkd.master.daemon import Master
from sparkd.rpc.spark import messages as sm
from sparkd.spark_peers import clients


def drivers(master: Master) -> Any:
    cluster = master.cluster()
    assert cluster is not None
    return cluster.drivers


async def test_submission_is_stored_with_all_fields(harness: GatewayHarness) -> None:
    master = await harness.leading()
    client = await harness.driver(master, line="3.5")
    answer = await client.masters[0].send_request("Master", submission("one", "two words", cores=2, supervise=True))
    assert isinstance(answer, sm.SubmitDriverResponse) and answer.success and answer.driver_id
    assert answer.message == f"Driver successfully submitted as {answer.driver_id}"
    assert answer.master == sm.Ref("Master", sm.Address("127.0.0.1", master.address().port))
    asked = drivers(master)[answer.driver_id].description
    assert (asked.kind, asked.main_class, asked.arguments, asked.resource) == (
        "jvm",
        "org.example.Main",
        ("one", "two words"),
        "file:/app.jar",
    )
    assert (asked.cores, asked.memory_mb, asked.supervise, asked.name, asked.spark_line) == (2, 512, True, "a job", "3.5")
    assert asked.properties == {"spark.app.name": "a job", "spark.master": "spark://a:1,b:2"}
    assert asked.java_options == ("-Dother=1", "-XX:+UseG1GC") and asked.environment == {"A": "secret"}
    assert (asked.class_path, asked.library_path) == (("/cp",), ("/lib",)) and asked.payload.startswith(b"\xac\xed")


async def test_the_submitter_is_recorded_as_a_claim_and_an_unknown_queue_is_rejected(harness: GatewayHarness) -> None:
    def with_command(**fields: Any) -> sm.RequestSubmitDriver:
        description = submission().driver_description
        return sm.RequestSubmitDriver(replace(description, command=replace(description.command, **fields)))

    master = await harness.leading()
    client = await harness.driver(master)
    await client.masters[0].send_request("Master", with_command(environment={"USER": "ada"}))
    answer = await client.masters[0].send_request("Master", with_command(java_opts=("-Dspark.executorEnv.SPARKD_QUEUE=etl",)))
    assert isinstance(answer, sm.SubmitDriverResponse) and not answer.success and answer.message.endswith("one of: default")
    assert [driver.description.submitted_by for driver in drivers(master).values()] == ["ada (unverified, from 127.0.0.1)"]


@pytest.mark.parametrize(
    ("asked", "why"),
    [
        (submission(wrapper="org.example.Evil"), "DriverWrapper"),
        (submission(resource_reqs=dict.fromkeys(map(str, range(17)), 1)), "17 types of custom resources"),
        (submission(cores=0), "at least 1 core"),
        (submission("x" * 300_000), "bytes"),
        (submission("\0"), "NUL"),
    ],
)
async def test_invalid_submission_is_rejected_with_a_final_error(
    harness: GatewayHarness, asked: sm.RequestSubmitDriver, why: str, caplog: pytest.LogCaptureFixture
) -> None:
    master = await harness.leading()
    client = await harness.driver(master)
    answer = await client.masters[0].send_request("Master", asked)
    assert isinstance(answer, sm.SubmitDriverResponse) and not answer.success and why in answer.message
    assert not answer.message.startswith("Current state is not alive") and not drivers(master)
    assert "submission_refused" in caplog.text and "secret" not in caplog.text and "xxx" not in caplog.text


async def test_submission_to_two_masters_creates_one_driver_and_a_later_one_creates_another(harness: GatewayHarness) -> None:
    first = await harness.leading()
    second = await harness.master()
    client = await harness.driver(first, second)
    asking = asyncio.create_task(client.masters[1].send_request("Master", submission()))  # The standby holds this request.
    stored = await client.masters[0].send_request("Master", submission())
    await first.stop()
    harness.masters.remove(first)
    await alive(second)
    answer = await asking
    assert isinstance(answer, sm.SubmitDriverResponse) and isinstance(stored, sm.SubmitDriverResponse)
    assert answer.success and answer.driver_id == stored.driver_id and len(drivers(second)) == 1
    other = await harness.driver(second)
    answer = await other.masters[0].send_request("Master", submission())
    assert isinstance(answer, sm.SubmitDriverResponse) and answer.driver_id != stored.driver_id and len(drivers(second)) == 2


async def test_held_submission_uses_a_spark_version_that_workers_have(harness: GatewayHarness) -> None:
    first = await harness.leading()
    second = await harness.master()
    await (await harness.spark_worker(first, second, lines=("4.1",))).register()
    client = await harness.driver(second, line="4.1")  # Its messages match Spark 4.0 to 4.3.
    asking = asyncio.create_task(client.masters[0].send_request("Master", submission()))
    await asyncio.sleep(0.1)
    await first.stop()
    harness.masters.remove(first)
    answer = await asking
    assert isinstance(answer, sm.SubmitDriverResponse) and answer.driver_id
    assert drivers(second)[answer.driver_id].description.spark_line == "4.1"


async def test_standby_responds_with_the_text_that_spark_submit_expects(harness: GatewayHarness, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(clients, "KEPT_S", 0.05)
    await harness.leading()
    standby = await harness.master()
    ask = (await harness.driver(standby)).masters[0].send_request
    submit = await ask("Master", submission())
    kill = await ask("Master", sm.RequestKillDriver("driver-1"))
    every = await ask("Master", sm.RequestKillAllDrivers())
    status = await ask("Master", sm.RequestDriverStatus("driver-1"))
    for answer in (submit, kill, every):
        assert isinstance(answer, sm.SubmitDriverResponse | sm.KillDriverResponse | sm.KillAllDriversResponse)
        assert not answer.success and answer.message.startswith("Current state is not alive: STANDBY")
    assert isinstance(status, sm.DriverStatusResponse) and not status.found
    assert status.exception is not None and status.exception.startswith("Current state is not alive: STANDBY")
    assert await ask("Master", sm.RequestClearCompletedDriversAndApps()) is False
    assert await ask("Master", sm.RequestReadyz()) is False


async def test_states_kills_and_history(harness: GatewayHarness) -> None:
    master = await harness.leading()
    ask = (await harness.driver(master)).masters[0].send_request
    submitted = await ask("Master", submission(cores=1))
    assert isinstance(submitted, sm.SubmitDriverResponse) and submitted.driver_id
    driver_id = submitted.driver_id
    assert await ask("Master", sm.RequestDriverStatus(driver_id)) == sm.DriverStatusResponse(True, "SUBMITTED")
    worker = await harness.spark_worker(master)
    await worker.register()
    await asyncio.sleep(0)
    status = await ask("Master", sm.RequestDriverStatus(driver_id))
    assert status == sm.DriverStatusResponse(True, "RUNNING", "w1", f"127.0.0.1:{worker.info.port}")
    assert await ask("Master", sm.RequestDriverStatus("driver-2")) == sm.DriverStatusResponse(False)
    answer = await ask("Master", sm.RequestKillDriver("driver-2"))
    assert isinstance(answer, sm.KillDriverResponse) and not answer.success
    assert answer.message == "Driver driver-2 has already finished or does not exist"
    answer = await ask("Master", sm.RequestKillDriver(driver_id))
    assert isinstance(answer, sm.KillDriverResponse) and answer.success and answer.message == f"Kill request for {driver_id} submitted"
    every = await ask("Master", sm.RequestKillAllDrivers())
    assert isinstance(every, sm.KillAllDriversResponse) and every.success
    assert await ask("Master", sm.RequestReadyz()) is True
    assert drivers(master)[driver_id].state is DriverState.RUNNING and drivers(master)[driver_id].kill_requested
    assert await ask("Master", sm.RequestClearCompletedDriversAndApps()) is True


async def test_a_killed_driver_is_a_failure_except_for_the_client_that_killed_it(harness: GatewayHarness) -> None:
    master = await harness.leading()
    submitter = (await harness.driver(master)).masters[0]
    killer = (await harness.driver(master)).masters[0]
    driver_id = (await submitter.send_request("Master", submission())).driver_id
    await killer.send_request("Master", sm.RequestKillDriver(driver_id))
    assert await killer.send_request("Master", sm.RequestDriverStatus(driver_id)) == sm.DriverStatusResponse(True, "KILLED")
    assert "KILLED" in (await submitter.send_request("Master", sm.RequestDriverStatus(driver_id))).exception


async def test_submission_fails_if_it_cannot_be_stored(harness: GatewayHarness, monkeypatch: pytest.MonkeyPatch) -> None:
    master = await harness.leading()
    ask = (await harness.driver(master)).masters[0].send_request

    async def full(*_: object) -> None:
        raise StoreUnavailable("disk full")

    monkeypatch.setattr(engine_of(master), "commit", full)
    answer = await ask("Master", submission())
    assert isinstance(answer, sm.SubmitDriverResponse) and not answer.success and "disk full" in answer.message


async def test_interrupted_killall_reports_that_it_may_have_taken_effect(harness: GatewayHarness, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("sparkd.core.drivers.KILLS_PER_STEP", 1)
    master = await harness.leading()
    await asyncio.gather(*(master.submit(TRUE) for _ in range(50)))
    monkeypatch.setattr(master._term.pipeline, "_stored", lambda _: master.on_deposed("test"))
    answer = await (await harness.driver(master)).masters[0].send_request("Master", sm.RequestKillAllDrivers())
    assert not answer.success and answer.message.startswith("Current state is not alive") and "Repeat it" in answer.message


async def kept_by(master: Master, client: Any, message: sm.Message) -> asyncio.Task[Any]:
    asking = asyncio.create_task(client.masters[-1].send_request("Master", message))
    await until(lambda: master._gateway.clients._kept == 1)
    return asking


async def hand_over(harness: GatewayHarness, first: Master, second: Master) -> None:
    await first.stop()
    harness.masters.remove(first)
    await alive(second)


async def abandoned(master: Master, asking: asyncio.Task[Any]) -> None:
    with contextlib.suppress(Exception):
        await asking
    await until(lambda: not master._gateway._spark._answering)


@pytest.mark.parametrize("client_exits", ["before the failover", "just after the failover"])
async def test_a_standby_drops_the_submission_of_a_client_that_has_exited(
    harness: GatewayHarness, client_exits: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    first = await harness.leading()
    second = await harness.master()
    await until(lambda: second.leader() == first.address())
    client = await harness.driver(second)
    asking = await kept_by(second, client, submission())
    if client_exits == "before the failover":
        await client.stop()
        await until(lambda: not second._gateway._spark.peers)
    await hand_over(harness, first, second)
    await client.stop()
    await abandoned(second, asking)
    assert not drivers(second)


async def test_a_standby_drops_the_kill_request_of_a_client_that_has_exited(harness: GatewayHarness) -> None:
    first = await harness.leading()
    second = await harness.master()
    driver_id = (await (await harness.driver(first)).masters[0].send_request("Master", submission())).driver_id
    client = await harness.driver(second)
    asking = await kept_by(second, client, sm.RequestKillDriver(driver_id))
    await client.stop()
    await until(lambda: not second._gateway._spark.peers)
    await hand_over(harness, first, second)
    await abandoned(second, asking)
    assert list(drivers(second)) == [driver_id]


async def test_a_kept_submission_does_not_revive_a_driver_that_was_killed_and_cleared(harness: GatewayHarness) -> None:
    first = await harness.leading()
    second = await harness.master()
    client = await harness.driver(first, second)
    asking = await kept_by(second, client, submission())
    driver_id = (await client.masters[0].send_request("Master", submission())).driver_id
    await first.kill_driver(driver_id)
    await first.clear_completed()
    await hand_over(harness, first, second)
    assert (await asking).driver_id == driver_id and not drivers(second)


@pytest.mark.parametrize("later", [NotAlive(MasterStatus.STANDBY, None), NotDurable("disk full")], ids=["not alive", "not durable"])
async def test_a_retry_remembers_that_the_first_attempt_may_be_stored(
    harness: GatewayHarness, later: Exception, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(clients, "KEPT_S", 1.0)
    errors = [NotAlive(MasterStatus.STANDBY, None, uncertain=True)]

    async def submit(*_: object) -> None:
        raise errors.pop() if errors else later

    master = await harness.leading()
    monkeypatch.setattr(master, "submit", submit)
    answer = await (await harness.driver(master)).masters[0].send_request("Master", submission())
    assert not answer.success and "before you submit it again" in answer.message and "was not accepted" not in answer.message


async def test_rpc_requests_are_audited_with_the_clients_address(harness: GatewayHarness, caplog: pytest.LogCaptureFixture) -> None:
    master = await harness.leading()
    client = await harness.driver(master)
    driver_id = (await client.masters[0].send_request("Master", submission())).driver_id
    await client.masters[0].send_request("Master", sm.RequestKillDriver(driver_id))
    client.register()
    await until(lambda: "action=register" in caplog.text)
    (app_id,) = master.cluster().applications
    lines = [line.partition(" user=")[2].partition(" credential=")[0] for line in caplog.messages if line.startswith("event=audit")]
    assert lines == [
        f'"" role=none source="127.0.0.1" action={action} target="{target}" result=accepted'
        for action, target in (("submit", driver_id), ("kill", driver_id), ("register", app_id))
    ]
    assert master.cluster().find_driver(driver_id).killed_by == "127.0.0.1"
