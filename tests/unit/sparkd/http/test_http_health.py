"""Tests the status codes of the health endpoints in every daemon state, over real sockets."""

from __future__ import annotations

import pytest
from support.daemons.http_fakes import OTHER, FakeMaster, FakeWorker, serving

from sparkd.core.states import MasterStatus

PAGES = ("/livez", "/readyz", "/leader", "/standby")


@pytest.mark.parametrize(
    ("status", "connected", "codes"),
    [
        (MasterStatus.ALIVE, True, (200, 200, 200, 503)),
        (MasterStatus.ALIVE, False, (200, 200, 200, 503)),  # The lease determines leadership, not the connection.
        (MasterStatus.STANDBY, True, (200, 200, 503, 200)),
        (MasterStatus.STANDBY, False, (200, 503, 503, 200)),  # The master is suspended or has not connected to ZooKeeper yet.
        (MasterStatus.RECOVERING, True, (200, 503, 503, 503)),
    ],
)
async def test_codes(status: MasterStatus, connected: bool, codes: tuple[int, ...]) -> None:
    daemon = FakeMaster(reported_status=status, connected=connected, led_by=OTHER)
    async with serving(daemon) as client:
        got = [await client.web(page) for page in PAGES]
        assert tuple(reply.status for reply in got) == codes
        for reply in got:
            assert reply.json["status"] == status
            assert reply.json["epoch"] == {"cluster_id": "c1", "number": 7}
            assert reply.json["leader"]["url"] == "spark://other:7077"
            assert reply.headers["Cache-Control"] == "no-store"
        heads = [await client.web(page, "HEAD") for page in PAGES]
        assert tuple(reply.status for reply in heads) == codes
        assert {reply.body for reply in heads} == {b""}


@pytest.mark.parametrize(("latch", "code"), [("", 503), ("/spark/election/latch-0000000001", 200)])
async def test_a_connected_standby_is_ready_only_with_a_latch(latch: str, code: int) -> None:
    daemon = FakeMaster(reported_status=MasterStatus.STANDBY)
    daemon.coordination_status = lambda: {"engine": "ZOOKEEPER", "connected": True, "latch": latch}
    async with serving(daemon) as client:
        assert [(await client.web(page)).status for page in ("/readyz", "/standby")] == [code, 200]


async def test_status_is_read_for_every_request() -> None:
    daemon = FakeMaster()
    async with serving(daemon) as client:
        assert (await client.web("/leader")).status == 200
        daemon.reported_status, daemon.led_by, daemon.term = MasterStatus.STANDBY, None, None
        reply = await client.web("/leader")
        assert (reply.status, reply.json["leader"], reply.json["epoch"]) == (503, None, None)


@pytest.mark.parametrize(("state", "code"), [("ALIVE", 200), ("DISCONNECTED", 503), ("DECOMMISSIONED", 503)])
async def test_worker(state: str, code: int) -> None:
    async with serving(FakeWorker(reported_status=state)) as client:
        assert (await client.web("/livez")).status == 200
        reply = await client.web("/readyz")
        assert (reply.status, reply.json["status"], reply.json["id"]) == (code, state, "worker-1")
        assert (await client.web("/readyz", "HEAD")).status == code
