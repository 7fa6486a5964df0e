"""Tests the ZooKeeper engine on a server with settings that an external ensemble can have."""

from __future__ import annotations

import asyncio
from collections.abc import Iterator
from pathlib import Path

import pytest
from ensemble import Ensemble
from zookeeper_harness import ZookeeperHarness

from sparkd.coordination.zookeeper import layout

pytestmark = pytest.mark.lease

SETTINGS = {
    "DigestAuthenticationProvider.digestAlg": "SHA3-256",
    "tickTime": "8000",
    "minSessionTimeout": "10000",
    "maxSessionTimeout": "10000",
}


@pytest.fixture(scope="module")
def server(zookeeper_jars: Path, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Ensemble]:
    with Ensemble(zookeeper_jars, tmp_path_factory.mktemp("external"), size=1, settings=SETTINGS) as started:
        yield started


async def test_secret_works_with_another_digest_algorithm(server: Ensemble, caplog: pytest.LogCaptureFixture) -> None:
    async with ZookeeperHarness(server, secret="s3cret") as harness:
        first = await harness.leader("a")
        await first.store("r1", ("driver", "d", {"n": 1}))
        await first.engine.close()
        assert len((await (await harness.leader("b")).engine.load()).records) == 1
        assert "event=securing" not in caplog.text
        harness.secret = "another"
        await (await harness.join("c")).wait_for("misconfigured")


async def test_clamped_session_timeout_is_logged(server: Ensemble, caplog: pytest.LogCaptureFixture) -> None:
    async with ZookeeperHarness(server) as harness:
        await harness.leader("a")
        (line,) = (message for message in caplog.messages if "event=session_timeout_clamped" in message)
        assert f"requested_s={harness.session_s:g} granted_s=10 " in line and "minSessionTimeout" in line


async def test_lease_ends_half_a_tick_before_a_short_session(server: Ensemble) -> None:
    harness = ZookeeperHarness(server)
    harness.extra["zookeeper_tick_s"] = 8.0
    async with harness:
        leader = await harness.leader("a")
        assert leader.engine.lease_left_s() <= 6.0
        await harness.catch_up()
        latch, _ = await asyncio.to_thread(harness.admin.get, harness.engine(leader)._latch)
        assert layout.decode_lease_length_s(latch) == 6.0
        harness.extra["zookeeper_tick_s"] = 11.0
        assert "tickTime=11 s" in str(await (await harness.join("b")).wait_for("misconfigured"))
