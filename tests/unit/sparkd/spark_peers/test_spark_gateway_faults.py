"""Unauthenticated clients that impersonate a driver, or that send data which the master cannot store."""

from __future__ import annotations

import asyncio
import json
import logging
from pathlib import Path

import pytest
from gateway_peers import Intruder
from support.daemons.gateway_harness import GatewayHarness, described, submission
from support.daemons.master_harness import alive, until

from sparkd.core.values import DriverDescription
from sparkd.master.daemon import Master
from sparkd.rpc.spark import messages as sm
from sparkd.rpc.suid import homes, tables
from sparkd.rpc.suid.lines import SparkVersions
from sparkd.spark_peers import clients

ASTRAL = "\N{GRINNING FACE}"


def apps(master: Master) -> list[str]:
    cluster = master.cluster()
    assert cluster is not None
    return list(cluster.applications)


async def test_impostor_cannot_finish_the_application_of_a_connected_driver(harness: GatewayHarness) -> None:
    master = await harness.leading()
    driver = await harness.driver(master)
    driver.register()
    app_id = await driver.registered()
    intruder = await Intruder(driver).connect(master)
    intruder.register(described("another"))
    await until(lambda: intruder.messages, "a refusal")
    assert isinstance(intruder.messages[0], sm.ApplicationRemoved) and "a driver on another host" in intruder.messages[0].message
    assert apps(master) == [app_id] and not driver.closed and await driver.quiet()
    intruder.writer.close()


async def test_impostor_cannot_divert_notifications_from_the_driver(harness: GatewayHarness) -> None:
    master = await harness.leading()
    driver = await harness.driver(master)
    driver.register()
    app_id = await driver.registered()
    intruder = await Intruder(driver).connect(master)
    intruder.send(sm.MasterChangeAcknowledged(app_id))
    await until(lambda: len(master._gateway.applications._of[app_id].peers) == 2)  # type: ignore[union-attr]
    worker = await harness.spark_worker(master)
    await worker.register()
    assert isinstance(await driver.next(sm.ExecutorAdded), sm.ExecutorAdded)
    intruder.writer.close()


async def test_impostor_at_a_standby_cannot_block_master_changed(harness: GatewayHarness) -> None:
    leader = await harness.leading()
    standby = await harness.master()
    driver = await harness.driver(leader, standby)
    driver.register()
    app_id = await driver.registered()
    intruder = await Intruder(driver).connect(standby)
    intruder.register(described("another"))
    await until(lambda: any(len(link.peers) == 2 for link in standby._gateway.applications._links.values()))  # type: ignore[union-attr]
    await leader.stop()
    harness.masters.remove(leader)
    await alive(standby)
    await driver.next(sm.MasterChanged)
    await until(lambda: apps(standby) == [app_id])
    intruder.writer.close()


async def test_driver_without_an_id_does_not_release_an_impostors_held_registration(harness: GatewayHarness) -> None:
    leader = await harness.leading()
    standby = await harness.master()
    driver = await harness.driver(leader)
    driver.register()
    app_id = await driver.registered()
    driver.app_id = ""  # The leader's response was lost.
    intruder = await Intruder(driver).connect(standby)
    intruder.register(described("another"))
    await until(lambda: any(link.pending for link in standby._gateway.applications._links.values()))  # type: ignore[union-attr]
    await leader.stop()
    harness.masters.remove(leader)
    await driver.next(sm.MasterChanged)
    assert await driver.quiet()
    assert apps(standby) == [app_id]

    await driver.connect(standby)
    driver.register()
    assert await driver.registered() == app_id
    intruder.writer.close()


async def test_held_registrations_use_little_memory(harness: GatewayHarness, monkeypatch: pytest.MonkeyPatch) -> None:
    """A 100 kB stream decodes to 6 MB of objects."""
    from sparkd.spark_peers import pending as module

    monkeypatch.setattr(module, "PENDING_TOTAL", 200_000)
    command = sm.Command("M", tuple(str(n) for n in range(9_000)))
    await harness.leading()
    standby = await harness.master()
    drivers = [await harness.driver(standby) for _ in range(8)]
    for driver in drivers:
        driver.register(sm.AppDescription("a", None, command, "", sm.Profile(), None, "me"))
        assert await driver.masters[0].send_request("endpoint-verifier", sm.CheckExistence("Master")) is True
    links = standby._gateway.applications._links.values()  # type: ignore[union-attr]
    kept = [len(link.pending[3]) for link in links if link.pending is not None]
    assert kept and sum(kept) <= 200_000 and len(kept) < len(drivers)
    asked = [link.pending[2].app_description for link in links if link.pending is not None]
    assert all(one.opaque is None and not one.command.arguments and one.name == "a" for one in asked)


@pytest.mark.parametrize("address", [sm.Address("a b", 1), sm.Address("a\nevent=forged", 1), sm.Address("h" * 300, 1), sm.Address("h", 0)])
async def test_driver_without_a_valid_address_is_rejected(
    harness: GatewayHarness, address: sm.Address, caplog: pytest.LogCaptureFixture
) -> None:
    master = await harness.leading()
    driver = await harness.driver(master)
    driver.masters[0].send("Master", sm.RegisterApplication(described(), sm.Ref("AppClient", address)))
    assert "no valid address" in (await driver.next(sm.ApplicationRemoved)).message
    assert not apps(master) and "\nevent=forged" not in caplog.text


async def test_invalid_dns_name_is_treated_as_unreachable(harness: GatewayHarness, caplog: pytest.LogCaptureFixture) -> None:
    leader = await harness.leading()
    standby = await harness.master()
    driver = await harness.driver(leader)
    driver.masters[0].send("Master", sm.RegisterApplication(described(), sm.Ref("AppClient", sm.Address("a..b", 1))))
    await driver.registered()
    await leader.stop()
    harness.masters.remove(leader)
    await alive(standby)
    await until(lambda: "event=driver_unreachable" in caplog.text)
    assert "event=defect" not in caplog.text


async def test_submission_that_exceeds_the_record_size_is_rejected(harness: GatewayHarness, caplog: pytest.LogCaptureFixture) -> None:
    """If it were accepted, its record would exceed the store's limit and force the leader to reload its state."""
    caplog.set_level(logging.ERROR)
    master = await harness.leading()
    driver = await harness.driver(master)
    answer = await driver.masters[0].send_request("Master", submission(ASTRAL * 38_000))
    assert isinstance(answer, sm.SubmitDriverResponse) and not answer.success and "bytes" in answer.message, answer
    assert master._figures.failed_commits == 0
    big = DriverDescription("command", argv=("true",), payload=b"\xff" * 250_000, environment={"A": ASTRAL * 30_000})
    assert len(json.dumps(ASTRAL * 30_000)) + 4 * len(big.payload) // 3 > 512 * 1024
    refused = await master.submit(big)
    assert not refused.ok and "the limit is" in refused.message
    taken = await driver.masters[0].send_request("Master", submission("x" * 100_000))
    assert isinstance(taken, sm.SubmitDriverResponse) and taken.success


async def test_standby_limits_the_total_size_of_held_submissions(harness: GatewayHarness, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(clients, "KEPT_BYTES", 200_000)
    await harness.leading()
    standby = await harness.master()
    driver = await harness.driver(standby)
    waits = asyncio.create_task(driver.masters[0].send_request("Master", submission("x" * 100_000)))
    await until(lambda: standby._gateway.clients._kept_bytes)  # type: ignore[union-attr]
    answer = await driver.masters[0].send_request("Master", submission("x" * 100_000), 5.0)  # This request is not held.
    assert isinstance(answer, sm.SubmitDriverResponse) and answer.message.startswith("Current state is not alive")
    assert not waits.done()
    waits.cancel()


def test_installations_are_read_before_a_request_can_trigger_it(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    asked: list[Path] = []

    def table(home: Path, cache: Path | None = None) -> tables.Table:
        asked.append(home)
        return tables.load_bundled_table("4.3")

    monkeypatch.setattr(homes, "load_class_table", table)
    monkeypatch.setattr(
        homes, "find_spark_releases", lambda home: (homes.Release("4.3", tables.load_bundled_table("4.3").release, "2.13"),)
    )
    lines = SparkVersions((tmp_path,))
    lines.load_unbundled_releases()
    assert not asked
    lines.load_all_installations()
    assert asked == [tmp_path]
    assert lines.versions_with_suid(sm.RegisterApplication.java, 1) == () and asked == [tmp_path]
