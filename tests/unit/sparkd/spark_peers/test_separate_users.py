"""A master with separate users: who a Spark connection belongs to, what it may do, and what a change of the users file ends."""

from __future__ import annotations

import asyncio
from dataclasses import replace
from pathlib import Path
from typing import Any, get_args

import pytest
from support.daemons import spark_messages
from support.daemons.gateway_harness import BACKEND, Driver, GatewayHarness, described, submission
from support.daemons.master_harness import TRUE, Worker, alive, settings, until

from sparkd.config.files import FILE_LIMIT
from sparkd.config.users import UsersFile, format_user_line
from sparkd.core import events as ev
from sparkd.core.cluster import Cluster
from sparkd.core.features import USERS
from sparkd.core.ownership import Role, User
from sparkd.core.scheduling.queues import DRIVER_VARIABLE, QUEUE_PROPERTY, QUEUE_VARIABLE
from sparkd.core.values import Policy, Queue, RunAs
from sparkd.master import owners
from sparkd.master.daemon import Master
from sparkd.rpc import messages as msg
from sparkd.rpc.spark import messages as sm
from sparkd.rpc.spark.env import RemoteFailure
from sparkd.rpc.spark.frames import AuthError
from sparkd.settings import SparkAuth


def user(name: str, role: Role = Role.SUBMITTER, *queues: str) -> User:
    return User(name, role, account=f"spark-{name}", secret=f"the-long-secret-of-{name}", queues=queues)


ALICE, BOB, ADMIN = user("alice", Role.SUBMITTER, "prod"), user("bob"), user("admin", Role.OPERATOR)
SHARED, DAEMONS = user("shared"), user("daemons")


class Site:
    """Masters that share a users file."""

    def __init__(self, harness: GatewayHarness, directory: Path) -> None:
        self.harness, self.file = harness, directory / "users"
        self.write(ALICE, BOB, ADMIN, SHARED)

    def write(self, *users: User | str) -> None:
        new = self.file.with_suffix(".new")
        new.touch(0o600)
        new.write_text("".join(f"{one}::removed\n" if isinstance(one, str) else f"{format_user_line(one)}\n" for one in users))
        new.replace(self.file)

    async def master(self) -> Master:
        given = settings()
        policy = Policy(separate_users=True, queues=(Queue("prod", 50),))
        auth, web = SparkAuth(DAEMONS.secret, sasl_fallback=True), replace(given.web, users_file=self.file)
        given = replace(given, web=web, policy=policy, spark_auth=auth, separate_users=True, apache_workers=True)
        master = await self.harness.master(given=given)
        await alive(self.harness.masters[0])
        return master

    async def fail_over(self) -> Master:
        await self.harness.masters.pop(0).stop()
        await alive(self.harness.masters[0])
        return self.harness.masters[0]

    async def client(self, who: User, *masters: Master) -> Driver:
        return await self.harness.driver(*masters, auth=SparkAuth(who.secret))

    async def application(self, who: User, master: Master, **environment: str) -> Driver:
        driver = await self.client(who, master)
        driver.register(replace(described(), command=replace(BACKEND, environment=environment)))
        return driver

    async def worker(self, master: Master) -> Worker:
        worker = await self.harness.spark_worker(master, lines=("4.3",))
        worker.info = replace(worker.info, features=(USERS,))
        await worker.register()
        return worker


@pytest.fixture(autouse=True)
def quick_checks(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(owners, "CHECK_S", 0.02)


def state(master: Master) -> Cluster:
    cluster = master.in_memory_cluster()
    assert cluster is not None
    return cluster


async def ask(client: Driver, message: Any) -> Any:
    try:
        return await client.masters[0].send_request("Master", message)
    except RemoteFailure as error:
        return str(error)


async def submit(master: Master, who: User, request_id: str = "", **more: Any) -> str:
    answer = await master.submit(replace(TRUE, owner=who.name, **more), request_id)
    assert answer.ok, answer.message
    return answer.id


#: The message types that a submitter may not send at all.
DENIED = """
    Failure RegisterWorker ExecutorStateChanged DriverStateChanged WorkerExecutorStateResponse WorkerDriverStateResponse
    WorkerSchedulerStateResponse WorkerLatestState Heartbeat WorkerDecommissioning RegisteredWorker RegisterWorkerFailed MasterInStandby
    ReconnectWorker LaunchExecutor LaunchDriver KillExecutor KillDriver ApplicationFinished DecommissionWorker MasterChanged
    RegisteredApplication ExecutorAdded ExecutorUpdated ApplicationRemoved WorkerRemoved SubmitDriverResponse KillDriverResponse
    DriverStatusResponse RequestKillAllDrivers KillAllDriversResponse RequestClearCompletedDriversAndApps CheckExistence IsExecutorAlive
    GetExecutorEndpointRef
""".split()  # noqa: SIM905 A list would take one line for each name.


async def test_no_message_of_another_user_has_an_effect(harness: GatewayHarness, tmp_path: Path, caplog: pytest.LogCaptureFixture) -> None:
    site = Site(harness, tmp_path)
    master = await site.master()
    worker, alice = await site.worker(master), await site.application(ALICE, master)
    app_id = await alice.registered()
    await alice.next(sm.ExecutorAdded)
    launch = await worker.next(msg.LaunchExecutor)
    driver_id = await submit(master, ALICE, cores=99)
    bob = await site.client(BOB, master)
    bob.masters[0].me = alice.env.me
    me, missing = (
        sm.Ref("Master", sm.Address("127.0.0.1", master.address().port)),
        f"Driver {driver_id} has already finished or does not exist",
    )
    registration = replace(described(), command=replace(BACKEND, environment={DRIVER_VARIABLE: driver_id}))
    to_prod = submission()
    command = replace(to_prod.driver_description.command, java_opts=(f"-D{QUEUE_PROPERTY}=prod",))
    no_queue = f"the user 'bob' may not use the queue 'prod'; set {QUEUE_PROPERTY} or --queue to one of: default"
    # Each entry has a message and the response to it. Messages with the response None are one-way messages.
    table: list[tuple[Any, object]] = [
        (sm.MasterChangeAcknowledged(app_id), None),
        (sm.UnregisterApplication(app_id), None),
        (sm.RegisterApplication(registration, alice.env.endpoint_ref("AppClient")), None),
        (sm.RequestExecutors(app_id, ((sm.Profile(0), 0),)), False),
        (sm.KillExecutors(app_id, ("0",)), False),
        (sm.RequestDriverStatus(driver_id), sm.DriverStatusResponse(False)),
        (sm.RequestKillDriver(driver_id), sm.KillDriverResponse(me, driver_id, False, missing)),
        (sm.RequestSubmitDriver(replace(to_prod.driver_description, command=command)), sm.SubmitDriverResponse(me, False, None, no_queue)),
        (sm.RequestReadyz(), True),
    ]
    samples = {type(one).__name__: one for one in spark_messages.ALL}
    graph = bob.masters[0].decode(launch.description.payload).app_description.opaque  # type: ignore[attr-defined]
    samples["LaunchExecutor"] = sm.LaunchExecutor("spark://a:1", app_id, 1, 0, graph, 1, 1)
    table += [(samples[name], f"the user bob with the role submitter may not send {name}") for name in DENIED]
    assert {type(message) for message, _ in table} == set(get_args(sm.Message))

    before = master.state_version()
    for message, response in table:
        if response is None or isinstance(response, str):
            bob.masters[0].send("Master", message)
        if response is not None:
            found = await ask(bob, message)
            assert found == response or (isinstance(response, str) and found.endswith(response))
    await master.barrier()
    assert master.state_version() == before and list(state(master).workers) == [worker.id]
    assert "which is not a driver of bob" in (await bob.next(sm.ApplicationRemoved)).message
    assert "separate users" in (await bob.next(sm.RegisterWorkerFailed)).message
    assert 'user="bob" role=submitter source="127.0.0.1" action=kill' in caplog.text

    await worker.send_report(launch.ref, "RUNNING")
    await alice.next(sm.ExecutorUpdated)
    assert (await ask(alice, sm.RequestDriverStatus(driver_id))).found
    assert await ask(alice, sm.KillExecutors(app_id, ("0",))) is True
    assert bob.messages.empty()


@pytest.mark.parametrize("who", [ALICE, ADMIN], ids=["owner", "operator"])
async def test_the_owner_and_operators_may_kill(harness: GatewayHarness, tmp_path: Path, who: User) -> None:
    site = Site(harness, tmp_path)
    master = await site.master()
    driver_id = await submit(master, ALICE)
    assert (await ask(await site.client(who, master), sm.RequestKillDriver(driver_id))).success
    killed = state(master).completed_drivers[driver_id]
    assert (killed.killed_by, killed.description.owner) == (who.name, "alice")


async def test_a_manager_may_kill_a_driver_but_may_not_act_as_one(harness: GatewayHarness, tmp_path: Path) -> None:
    site = Site(harness, tmp_path)
    site.write(ALICE, replace(BOB, manages=("alice",)))
    master = await site.master()
    app_id = await (await site.application(ALICE, master)).registered()
    first, second = await submit(master, ALICE), await submit(master, ALICE)
    bob = await site.client(BOB, master)
    assert await ask(bob, sm.RequestExecutors(app_id, ((sm.Profile(0), 0),))) is False
    assert (await ask(bob, sm.RequestDriverStatus(first))).found
    assert (await ask(bob, sm.RequestKillDriver(first))).success
    assert state(master).completed_drivers[first].killed_by == "bob"
    site.write(ALICE)
    assert not (await ask(bob, sm.RequestKillDriver(second))).success


async def test_a_demoted_operator_loses_access_on_an_open_connection(harness: GatewayHarness, tmp_path: Path) -> None:
    site = Site(harness, tmp_path)
    admin = await site.client(ADMIN, await site.master())
    assert (await ask(admin, sm.RequestKillAllDrivers())).success
    site.write(replace(ADMIN, role=Role.SUBMITTER))
    assert "may not send" in await ask(admin, sm.RequestKillAllDrivers())


async def test_a_kill_that_waits_for_a_failover_is_checked_afterwards(harness: GatewayHarness, tmp_path: Path) -> None:
    site = Site(harness, tmp_path)
    driver_id = await submit(await site.master(), ALICE)
    standby = await site.master()
    request = asyncio.create_task(ask(await site.client(BOB, standby), sm.RequestKillDriver(driver_id)))
    await until(lambda: standby.metric_values()["spark_messages_total"])
    await site.fail_over()
    assert not (await request).success
    assert driver_id in state(standby).drivers


@pytest.mark.parametrize(
    "auth", [SparkAuth(DAEMONS.secret), SparkAuth(DAEMONS.secret, "sasl"), SparkAuth(BOB.secret, "sasl"), SparkAuth("")]
)
async def test_only_a_listed_secret_with_encryption_connects(harness: GatewayHarness, tmp_path: Path, auth: SparkAuth) -> None:
    site = Site(harness, tmp_path)
    site.write(BOB, User("viewer", Role.VIEWER))
    with pytest.raises(AuthError):
        await harness.driver(await site.master(), auth=auth)


async def test_work_runs_as_its_owner_in_the_owners_queue_and_without_the_secret(harness: GatewayHarness, tmp_path: Path) -> None:
    site = Site(harness, tmp_path)
    master = await site.master()
    worker, request = await site.worker(master), submission()
    command = replace(request.driver_description.command, environment={"COPY": ALICE.secret, "USER": "bob"})
    response = await ask(await site.client(ALICE, master), sm.RequestSubmitDriver(replace(request.driver_description, command=command)))
    launch = await worker.next(msg.LaunchDriver)
    driver = launch.description
    assert (launch.run_as, driver.owner, driver.submitted_by) == (RunAs("spark-alice", ALICE.secret), "alice", "alice")
    assert driver.queue == "prod" and driver.environment["COPY"] == "" and ALICE.secret.encode() not in driver.payload

    await site.application(ALICE, master, COPY=ALICE.secret, **{DRIVER_VARIABLE: response.driver_id})
    executor = await worker.next(msg.LaunchExecutor)
    application = executor.description
    assert (executor.run_as, application.owner, application.user, application.queue) == (launch.run_as, "alice", "alice", "prod")
    assert ALICE.secret.encode() not in application.payload


async def test_unlisted_owners_and_forbidden_queues_are_rejected(harness: GatewayHarness, tmp_path: Path) -> None:
    site = Site(harness, tmp_path)
    site.write(BOB, User("viewer", Role.VIEWER), User("login", Role.OPERATOR))
    master = await site.master()
    for owner in ("", "alice", "viewer", "login"):
        assert "may not run work" in (await master.submit(replace(TRUE, owner=owner))).message
    assert "one of: default" in (await master.submit(replace(TRUE, owner="bob", queue="prod"))).message
    bob = await site.application(BOB, master, **{QUEUE_VARIABLE: "prod"})
    assert "one of: default" in (await bob.next(sm.ApplicationRemoved)).message
    assert not state(master).drivers and not state(master).applications


async def test_a_registration_that_waits_for_a_failover_keeps_its_queue(harness: GatewayHarness, tmp_path: Path) -> None:
    site = Site(harness, tmp_path)
    await site.master()
    standby = await site.master()
    admin = await site.application(ADMIN, standby, **{QUEUE_VARIABLE: "prod"})
    assert await ask(admin, sm.RequestReadyz()) is False
    await site.fail_over()
    assert state(standby).applications[await admin.registered()].description.queue == "prod"


async def test_request_ids_and_addresses_are_separate_for_each_user_also_after_a_failover(harness: GatewayHarness, tmp_path: Path) -> None:
    site = Site(harness, tmp_path)
    master = await site.master()
    ids = [await submit(master, who, "nightly") for who in (ALICE, BOB)]
    alice, bob = await site.application(ALICE, master), await site.client(BOB, master)
    await alice.registered()
    bob.masters[0].send(
        "Master",
        sm.RegisterApplication(replace(described(), command=replace(BACKEND, environment={})), alice.env.endpoint_ref("AppClient")),
    )
    assert await bob.registered() != alice.app_id and ids[0] != ids[1]
    assert await ask(alice, submission()) == await ask(alice, submission())

    await site.master()
    master = await site.fail_over()
    assert [await submit(master, who, "nightly") for who in (ALICE, BOB)] == ids
    await alice.next(sm.MasterChanged)
    applications = state(master).applications
    await until(lambda: applications[alice.app_id].state == "WAITING" and "rejected the authentication" in applications[bob.app_id].problem)
    assert applications[bob.app_id].state == "UNKNOWN"


async def test_a_driver_without_a_listed_owner_waits_with_a_reason(harness: GatewayHarness, tmp_path: Path) -> None:
    site = Site(harness, tmp_path)
    master = await site.master()
    driver_id = await submit(master, ALICE)
    site.write(BOB, SHARED)
    worker = await site.worker(master)
    await until(lambda: "no account for the owner 'alice'" in " ".join(state(master).explain_entity_state(driver_id)))
    assert state(master).workers[worker.id].aside is None
    site.write(ALICE)
    assert (await worker.next(msg.LaunchDriver)).run_as == RunAs("spark-alice", ALICE.secret)
    assert state(master).workers[worker.id].cores_used == 1


async def test_a_new_leader_does_not_resend_the_executor_of_an_unlisted_owner(harness: GatewayHarness, tmp_path: Path) -> None:
    site = Site(harness, tmp_path)
    master = await site.master()
    worker, alice = await site.worker(master), await site.application(ALICE, master)
    await worker.next(msg.LaunchExecutor)
    site.write(BOB, SHARED)
    await site.master()
    master = await site.fail_over()
    await site.worker(master)
    application = state(master).applications[await alice.registered()]
    await until(lambda: not application.executors and "no secret for the owner" in application.problem)
    assert "no account for the owner" in application.ended_executors[-1].message
    assert state(master).workers[worker.id].cores_used == 0 and state(master).workers[worker.id].aside is None


async def test_stored_work_without_an_owner_runs_as_the_shared_user(harness: GatewayHarness, tmp_path: Path) -> None:
    site = Site(harness, tmp_path)
    master = await site.master()
    driver_id = (await master.apply_request(lambda token: ev.SubmitDriver(token, TRUE))).id
    assert (await (await site.worker(master)).next(msg.LaunchDriver)).run_as == RunAs("spark-shared", SHARED.secret)
    assert not (await ask(await site.client(SHARED, master), sm.RequestDriverStatus(driver_id))).found


async def test_removal_ends_only_that_users_work_and_connections(harness: GatewayHarness, tmp_path: Path) -> None:
    site = Site(harness, tmp_path)
    master = await site.master()
    alice, bob = [await site.application(who, master) for who in (ALICE, BOB)]
    await asyncio.gather(alice.registered(), bob.registered())
    worker = await harness.worker(master)
    worker.info = replace(worker.info, features=(USERS,))
    await worker.register()
    await submit(master, BOB)
    running = (await worker.next(msg.LaunchDriver)).ref
    queued = [await submit(master, BOB, cores=99) for _ in range(70)]
    kept = await submit(master, ALICE, cores=99)
    site.write(ALICE, "bob")
    assert (await bob.next(sm.ApplicationRemoved)).message == "KILLED: the user bob was removed"
    await worker.next(msg.ForgetApplication)
    end = await worker.next(msg.End)
    assert (end.ref, end.why) == (running, "the user bob was removed")
    await until(lambda: bob.closed)
    await until(lambda: set(state(master).drivers) == {kept, running.owner})
    assert {state(master).completed_drivers[one].message for one in queued} == {"the user bob was removed"}
    assert list(state(master).applications) == [alice.app_id] and not alice.closed


async def test_a_new_leader_ends_the_work_of_a_removed_user(harness: GatewayHarness, tmp_path: Path) -> None:
    site = Site(harness, tmp_path)
    driver_id = await submit(await site.master(), BOB)
    await harness.masters.pop().stop()
    site.write("bob")
    master = await site.master()
    await until(lambda: driver_id in state(master).completed_drivers)


async def test_a_new_secret_ends_applications_but_keeps_queued_drivers(harness: GatewayHarness, tmp_path: Path) -> None:
    site = Site(harness, tmp_path)
    master = await site.master()
    bob, driver_id = await site.application(BOB, master), await submit(master, BOB)
    await bob.registered()
    site.write(replace(BOB, secret="the-next-secret-of-bob"))
    assert "the secret of the user bob was replaced" in (await bob.next(sm.ApplicationRemoved)).message
    await until(lambda: bob.closed)
    launch = await (await site.worker(master)).next(msg.LaunchDriver)
    assert (launch.ref.owner, launch.run_as) == (driver_id, RunAs("spark-bob", "the-next-secret-of-bob"))


async def running_driver(site: Site, master: Master) -> tuple[Worker, str]:
    worker, driver_id = await site.worker(master), await submit(master, BOB, supervise=True)
    await worker.next(msg.LaunchDriver)
    await asyncio.sleep(0.002)  # The master compares milliseconds.
    return worker, driver_id


async def test_a_new_secret_kills_a_running_driver_without_an_application(harness: GatewayHarness, tmp_path: Path) -> None:
    site = Site(harness, tmp_path)
    master = await site.master()
    worker, old = await running_driver(site, master)
    site.write(replace(BOB, secret="the-next-secret-of-bob"))
    new = await submit(master, BOB)
    messages = [await worker.next(object), await worker.next(object)]
    (end,) = (one for one in messages if isinstance(one, msg.End))
    assert end.ref.owner == old and "was replaced" in end.why
    assert not state(master).drivers[new].kill_requested


async def test_a_secret_that_is_replaced_without_a_leader_ends_work_later(
    harness: GatewayHarness, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    site = Site(harness, tmp_path)
    master = await site.master()
    app_id = await (await site.application(BOB, master)).registered()
    standby = await site.master()
    assert standby.owners is not None and standby.owners.current_users().users
    monkeypatch.setattr(standby, "leader", lambda: None)
    monkeypatch.setattr(master.owners, "current_users", UsersFile(site.file.with_name("missing")).current_users)
    site.write(replace(BOB, secret="the-next-secret-of-bob"))
    await site.fail_over()
    await until(lambda: app_id in state(standby).completed_applications)
    assert "was replaced" in state(standby).completed_applications[app_id].message


async def test_a_standby_that_gets_a_secret_late_keeps_the_work_with_that_secret(
    harness: GatewayHarness, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    (tmp_path / "late").mkdir()
    site, late = Site(harness, tmp_path), Site(harness, tmp_path / "late")
    _, driver_id = await running_driver(site, await site.master())
    late.write(replace(BOB, secret="the-former-secret-of-bob"))
    standby, checks = await late.master(), []
    monkeypatch.setattr(standby, "close_revoked_connections", lambda: asyncio.sleep(0, checks.append(None)))

    async def checked() -> None:
        checks.clear()
        await until(lambda: len(checks) > 1)

    await until(standby.leader)
    await checked()
    late.write(BOB)
    await checked()
    await site.fail_over()
    await checked()
    assert not state(standby).drivers[driver_id].kill_requested


async def test_a_removed_users_driver_that_appears_later_is_killed(harness: GatewayHarness, tmp_path: Path) -> None:
    """After a restore, the leader adopts drivers from the workers' reports."""
    site = Site(harness, tmp_path)
    master = await site.master()
    site.write("shared")
    for _ in range(2):
        await master.apply_request(lambda token: ev.SubmitDriver(token, TRUE))
        await until(lambda: not state(master).drivers)


def test_a_file_above_the_size_limit_yields_no_truncated_secret(tmp_path: Path) -> None:
    (path := tmp_path / "users").touch(0o600)
    path.write_text(
        f"{format_user_line(ALICE)}\n".ljust(FILE_LIMIT - len(format_user_line(BOB)) + 10, "#") + f"\n{format_user_line(BOB)}\n"
    )
    assert UsersFile(path).current_users().users == {"alice": ALICE}


async def test_an_unreadable_file_ends_nothing(harness: GatewayHarness, tmp_path: Path, caplog: pytest.LogCaptureFixture) -> None:
    site = Site(harness, tmp_path)
    master = await site.master()
    bob, driver_id = await site.application(BOB, master), await submit(master, BOB, cores=99)
    await bob.registered()
    site.file.unlink()
    await until(lambda: "users_file_unreadable" in caplog.text)
    await master.close_revoked_connections()
    assert (await (await site.worker(master)).next(msg.LaunchExecutor)).run_as == RunAs("spark-bob", BOB.secret)
    assert await ask(bob, sm.KillExecutors(bob.app_id, ())) is True
    assert driver_id in state(master).drivers
