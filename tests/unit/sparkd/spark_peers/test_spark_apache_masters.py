"""A sparkd worker with Apache's Masters: registration, state reports, and which commands it accepts."""

from __future__ import annotations

import asyncio
import contextlib
from dataclasses import replace

import pytest
from apache_master_fakes import Master, Worker, masters, worker
from support.daemons.gateway_harness import described, submission
from support.daemons.master_harness import ATTEMPT_S, until
from support.daemons.spark_peers import HOST, line_of, shipped

from sparkd.core.values import ProcessRef, ProcessReport
from sparkd.rpc import messages as wire
from sparkd.rpc.spark import codec
from sparkd.rpc.spark import messages as m
from sparkd.spark_peers import apache_masters as subject

EXECUTOR, DRIVER = ProcessRef("executor", "app-1", 3), ProcessRef("driver", "driver-1", 1)


@pytest.fixture(autouse=True)
def quick(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(subject, "AGAIN_S", 0.02)
    monkeypatch.setattr(subject, "SETTLE_S", 0.1)


def runs(ref: ProcessRef, state: str = "RUNNING", seq: int = 0, exit_code: int | None = None) -> ProcessReport:
    return ProcessReport(ref, state, 2, 512, seq, exit_code=exit_code)


async def test_worker_registers_with_the_leader_and_reports_its_processes(ending: contextlib.AsyncExitStack) -> None:
    standby, leads = await masters(ending, Master("standby"), Master())
    side = Worker(standby, leads)
    ended = runs(ProcessRef("executor", "app-1", 1), "EXITED", seq=4, exit_code=-9)
    side.processes = (runs(EXECUTOR), runs(DRIVER, seq=2), runs(ended.ref), ended)
    await worker(ending, side)
    await side.accepted()
    asked = leads.of(m.RegisterWorker)[0]
    assert (asked.id, asked.port, asked.worker, asked.cores) == ("w1", side.info.port, m.Ref("Worker", side.side._env.me), 4)
    (state,) = await leads.have(m.WorkerLatestState)
    assert state.executors == (m.ExecutorDesc("app-1", 3, 7, 2, 512, "RUNNING"),) and state.driver_ids == ("driver-1",)
    assert await leads.have(m.ExecutorStateChanged) == [m.ExecutorStateChanged("app-1", 1, "EXITED", None, 137)]
    await until(lambda: [ack.seq for ack in side.of(wire.Ack)] == [2, 4])
    assert side.of(wire.Standby) and not standby.of(m.WorkerLatestState)
    side.send_message(wire.Heartbeat())
    side.send_message(wire.Decommissioned())
    assert (await leads.have(m.WorkerDecommissioning))[0].id == "w1" and leads.of(m.Heartbeat)[0].worker_id == "w1"


async def test_gpus_are_reported_to_the_master_and_assignments_are_received(ending: contextlib.AsyncExitStack) -> None:
    (leads,) = await masters(ending, Master())
    side = Worker(leads)
    side.info = replace(side.info, resources={"gpu": ("0", "1", "2")})
    side.processes = (replace(runs(EXECUTOR), resources={"gpu": ("0",)}), replace(runs(DRIVER), resources={"gpu": ("1",)}))
    await worker(ending, side)
    await side.accepted()
    assert leads.of(m.RegisterWorker)[0].resources == {"gpu": ("0", "1", "2")}
    await leads.changed(side.info.port)
    (state,) = await leads.have(m.WorkerSchedulerStateResponse)
    assert [reported.resources for reported in (*state.exec_responses, *state.driver_responses)] == [{"gpu": ("0",)}, {"gpu": ("1",)}]


async def test_report_is_kept_until_it_is_answered(ending: contextlib.AsyncExitStack) -> None:
    (leads,) = await masters(ending, Master())
    side = await worker(ending, Worker(leads))
    await side.accepted()
    leads.answers = None
    entry = runs(EXECUTOR, "FAILED", seq=1, exit_code=1)
    side.send_message(wire.Journal((entry,)))
    await leads.have(m.ExecutorStateChanged)
    leads.answers = True
    side.send_message(wire.Journal((entry, runs(DRIVER, "RELAUNCHING", seq=2))))
    await until(lambda: [ack.seq for ack in side.of(wire.Ack)] == [1, 2])
    assert len(leads.of(m.ExecutorStateChanged)) == 2 and leads.of(m.DriverStateChanged) == [m.DriverStateChanged("driver-1", "FAILED")]


async def test_recovering_master_receives_the_process_list_first(
    ending: contextlib.AsyncExitStack, monkeypatch: pytest.MonkeyPatch
) -> None:
    """A recovering Master answers a registration before it has the process list, and would then kill every listed process."""
    monkeypatch.setattr(subject, "SETTLE_S", 1.0)  # MasterChanged must arrive within this time.
    (leads,) = await masters(ending, Master("knows"))
    side = Worker(leads)
    side.processes = (runs(EXECUTOR), runs(DRIVER))
    await worker(ending, side)
    await leads.have(m.RegisterWorker)
    await leads.changed(side.info.port)
    await side.accepted()
    (state,) = await leads.have(m.WorkerSchedulerStateResponse)
    assert state.exec_responses[0].desc.exec_id == 3 and state.driver_responses[0].driver_id == "driver-1"
    await asyncio.sleep(2 * subject.SETTLE_S)
    assert not leads.of(m.WorkerLatestState) and len(side.of(wire.Leading)) == 1


async def test_duplicate_registration_is_followed_after_a_delay(ending: contextlib.AsyncExitStack) -> None:
    (leads,) = await masters(ending, Master("knows"))
    side = await worker(ending, Worker(leads))
    await side.accepted()
    assert len(await leads.have(m.WorkerLatestState)) == 1 and not leads.of(m.WorkerSchedulerStateResponse)


async def test_worker_reconnects_to_a_restarted_master(ending: contextlib.AsyncExitStack) -> None:
    (leads,) = await masters(ending, Master())
    side = await worker(ending, Worker(leads))
    await side.accepted()
    port = leads.env.me.port
    await leads.stop()
    await until(lambda: side.lost == 1)
    again = await Master().start(port)
    ending.push_async_callback(again.stop)
    await side.accepted(2)
    first, second = side.of(wire.Leading)
    assert (first.epoch.cluster_id, second.epoch.number) == ("apache", first.epoch.number + 1)
    again.send_message(m.ReconnectWorker(f"spark://{again.env.me}"))
    await side.accepted(3)
    assert again.of(m.WorkerLatestState)


async def test_worker_waits_for_master_changed_from_a_restarted_master(
    ending: contextlib.AsyncExitStack, monkeypatch: pytest.MonkeyPatch
) -> None:
    """If a registration arrives before the response to MasterChanged, the Master relaunches all executors (seen with Spark 4.3.0)."""
    monkeypatch.setattr(subject, "SETTLE_S", ATTEMPT_S)
    leads, standby = await masters(ending, Master(), Master("standby"))
    side = Worker(leads, standby)
    side.processes = (runs(EXECUTOR),)
    await worker(ending, side)
    await side.accepted()
    port = leads.env.me.port
    await leads.stop()
    await until(lambda: side.lost == 1)
    before = len(standby.of(m.RegisterWorker))
    again = await Master("knows").start(port)
    ending.push_async_callback(again.stop)
    await until(lambda: len(side.side._channels) == 2)  # The worker has connected to both Masters.
    await again.changed(side.info.port)
    await side.accepted(2)
    await asyncio.sleep(10 * subject.AGAIN_S)
    assert len(again.of(m.WorkerSchedulerStateResponse)) == 1 and not again.of(m.RegisterWorker)
    assert len(standby.of(m.RegisterWorker)) == before


async def test_commands_are_accepted_only_from_the_current_master_with_its_url(ending: contextlib.AsyncExitStack) -> None:
    old, new = await masters(ending, Master(), Master("silent"))
    side = await worker(ending, Worker(old, new, lines=("3.5", "4.3")))
    await side.accepted()
    followed = await new.changed(side.info.port)
    await until(lambda: len(side.of(wire.Accepted)) == 2)
    described_as = codec.decode(codec.encode(m.RegisterApplication(described(), new.ref), line_of("4.3")), shipped())[0]
    assert isinstance(described_as, m.RegisterApplication) and described_as.app_description.opaque is not None
    what = ("app-1", 3, 0, described_as.app_description.opaque, 2, 512)
    old.send_message(m.LaunchExecutor(f"spark://{old.env.me}", *what))
    old.send_message(m.KillDriver("driver-old"))
    assert old.peer is not None and await old.peer.send_request("endpoint-verifier", m.CheckExistence("Worker")) is True
    followed.send("Worker", m.LaunchExecutor(f"spark://{old.env.me}", *what))
    followed.send("Worker", m.LaunchExecutor(f"spark://{new.env.me}", *what))
    followed.send("Worker", m.KillExecutor(f"spark://{new.env.me}", "app-1", 3))
    followed.send("Worker", m.LaunchDriver("driver-1", submission("x").driver_description))
    followed.send("Worker", m.LaunchDriver("driver-2", submission(wrapper="Other").driver_description))
    followed.send("Worker", m.KillDriver("driver-1"))
    followed.send("Worker", m.ApplicationFinished("app-1"))
    followed.send("Worker", m.DecommissionWorker())
    await until(lambda: side.of(wire.Decommission))
    (launch,), (driver,) = side.of(wire.LaunchExecutor), side.of(wire.LaunchDriver)
    assert (launch.ref, launch.cores, launch.memory_mb, launch.description.spark_line) == (EXECUTOR, 2, 512, "4.3")
    assert (driver.ref, driver.description.main_class, driver.description.spark_line) == (DRIVER, "org.example.Main", "4.3")
    assert [end.ref for end in side.of(wire.End)] == [EXECUTOR, DRIVER] and side.of(wire.ForgetApplication)[0].app_id == "app-1"
    assert side.refused == 2  # These are the old Master's commands.
    (refused,) = await new.have(m.DriverStateChanged)
    assert (refused.driver_id, refused.state) == ("driver-2", "ERROR")


async def test_unsolicited_registration_response_is_ignored(ending: contextlib.AsyncExitStack) -> None:
    leads, intruder = await masters(ending, Master(), Master())
    side = await worker(ending, Worker(leads))
    await side.accepted()
    peer = await intruder.env.connect_to_peer(m.Address(HOST, side.info.port), line_of("4.3"))
    peer.send("Worker", m.RegisteredWorker(intruder.ref, "", intruder.env.me))
    peer.send("Worker", m.KillDriver("driver-1"))
    peer.send("Worker", m.ReconnectWorker("spark://x:1"))
    assert await peer.send_request("endpoint-verifier", m.CheckExistence("Worker")) is True
    assert len(side.of(wire.Leading)) == 1 and not side.of(wire.End) and not intruder.messages


@pytest.mark.parametrize("line", ["3.5", "4.3"])
async def test_worker_uses_the_spark_version_of_the_master(ending: contextlib.AsyncExitStack, line: str) -> None:
    (leads,) = await masters(ending, Master(line=line))
    side = await worker(ending, Worker(leads, lines=("3.5", "4.3")))
    await side.accepted()
    assert leads.peer is not None and leads.peer.line == line_of(line)


async def test_master_with_an_uninstalled_spark_version_is_reported(ending: contextlib.AsyncExitStack) -> None:
    (leads,) = await masters(ending, Master(line="3.5"))
    side = await worker(ending, Worker(leads, lines=("4.3",)))
    await until(lambda: side.side.links[0].problem)
    assert "InvalidClassException" in side.side.links[0].problem and not side.notifications
