"""Read requests to a large cluster do bounded work per event loop iteration, use bounded memory and return complete responses."""

from __future__ import annotations

import asyncio
import functools
import socket
import sys
from collections.abc import Awaitable, Callable
from dataclasses import replace
from types import FrameType
from typing import Any

import pytest
from support.daemons.cli_masters import Masters
from support.daemons.http_fakes import WORKER, FakeMaster, serving
from support.daemons.master_harness import until
from support.polling import DEADLINE_S, NEVER_S

from sparkd.client import rest as sparkd_client
from sparkd.core.cluster import Cluster
from sparkd.core.entities import Attempt
from sparkd.core.events import KillDriver, RegisterApplication, SubmitDriver, WorkerDisconnected, WorkerRegistered
from sparkd.core.states import MasterStatus
from sparkd.core.values import ApplicationDescription, DriverDescription, Policy, Queue, ResourceProfile, Upload
from sparkd.http import pacing, uploads
from sparkd.http.ui import formatting as ui_format
from sparkd.http.ui.views import JOB_ROWS
from sparkd.uploads.claims import Claims

pytestmark = pytest.mark.extra  # These tests build queues with thousands of drivers.

API = "/sparkd/v1"
QUEUED = 16_000
#: Lines of sparkd's code that one loop iteration may run. The largest step runs about 40,500, and an unsplit scan at least 54,000.
LINE_LIMIT = 41_000
UNPLACEABLE = DriverDescription("command", argv=("true",), memory_mb=1 << 20)


def master_with(count: int, description: DriverDescription = UNPLACEABLE) -> FakeMaster:
    """Return a leader with `count` queued drivers, followed by one running driver."""
    daemon = FakeMaster()
    daemon.handle(WorkerRegistered(WORKER))
    if description.resource_amounts:  # The drivers wait for this worker to reconnect.
        daemon.handle(WorkerRegistered(replace(WORKER, id="with-gpu", port=2, resources={"gpu": ("0",)})))
        daemon.handle(WorkerDisconnected("with-gpu"))
    for _ in range(count):
        daemon.handle(SubmitDriver(0, description))
    daemon.handle(SubmitDriver(0, DriverDescription("command", argv=("last",))))
    return daemon


@functools.cache
def long_queue() -> FakeMaster:
    """Return a leader with a long queue. The tests share this leader and must not change it."""
    # A driver that fits no worker would not count toward the positions in the queue.
    return master_with(QUEUED, DriverDescription("command", argv=("true",), resource_amounts={"gpu": 1}))


async def every_iteration(action: Callable[[], None], work: Awaitable[Any]) -> Any:
    """Return the result of `work`, and call `action` once in every loop iteration until then."""
    task = asyncio.ensure_future(work)
    while not task.done():
        action()
        await asyncio.sleep(0)
    return task.result()


async def most_lines_per_iteration(work: Awaitable[Any]) -> tuple[int, Any]:
    """Return the most lines of sparkd's code that ran in one loop iteration, and the result of `work`."""
    counts = [0]

    def count(_: FrameType, event: str, __: Any) -> Any:
        counts[-1] += event == "line"
        return count

    def trace(frame: FrameType, _: str, __: Any) -> Any:
        return count if frame.f_globals.get("__name__", "").startswith("sparkd.") else None

    before = sys.gettrace()
    sys.settrace(trace)
    try:
        result = await every_iteration(lambda: counts.append(0), work)
    finally:
        sys.settrace(before)
    return max(counts), result


async def test_concurrent_reads_do_bounded_work_per_loop_iteration(monkeypatch: pytest.MonkeyPatch) -> None:
    # Counting lines makes the responses so slow that the master's own timeouts could expire.
    monkeypatch.setattr(pacing, "SLOT_TIMEOUT_S", NEVER_S)
    monkeypatch.setattr(pacing, "SEND_TIMEOUT_S", NEVER_S)
    daemon = long_queue()
    ids = list(daemon.core.drivers)
    web = ["/json/", "/json/activedrivers", "/json/status", "/json/clusterutilization", "/metrics", "/metrics/master/json"]
    web += ["/", "/?name=true&user=ada&in_queue=default&state=SUBMITTED", "/?find=true&queue=200", f"/driver/?driverId={ids[-2]}"]
    rest = [f"{API}/drivers", f"{API}/state", *[f"{API}/explain/{ids[-2]}"] * 8]
    async with serving(daemon, timeout_s=NEVER_S) as client:
        lines, replies = await most_lines_per_iteration(asyncio.gather(*map(client.web, web), *map(client.rest, rest)))
        assert lines < LINE_LIMIT
        assert {reply.status for reply in replies} == {200}
        by_path = dict(zip(web + rest, replies, strict=True))
        assert [row["id"] for row in by_path["/json/"].json["activedrivers"]] == ids
        assert by_path["/json/activedrivers"].json == {"activedrivers": daemon.core.state_as_spark_json()["activedrivers"]}
        assert [row["id"] for row in by_path[f"{API}/drivers"].json["drivers"]] == ids
        assert by_path[f"{API}/state"].json["cluster"]["drivers"] == {"SUBMITTED": QUEUED, "RUNNING": 1}
        assert by_path[rest[-1]].json["sentences"] == list(daemon.core.explain_entity_state(ids[-2]))
        assert f"{QUEUED - 1} driver(s) are ahead of it in the queue".encode() in by_path[web[-1]].body
        assert b"9950 driver(s) are ahead of it in the queue" in by_path["/?find=true&queue=200"].body
        head = await client.web("/json/", "HEAD")
        assert (head.body, int(head.headers["Content-Length"])) == (b"", len(by_path["/json/"].body))
        assert f'sparkd_drivers{{state="SUBMITTED"}} {QUEUED}.0'.encode() in by_path["/metrics"].body


def record_refreshes(monkeypatch: pytest.MonkeyPatch) -> asyncio.Queue[dict[str, int]]:
    """Make the leader refresh its uploads continuously, and return a queue that receives the files of each complete refresh."""
    refreshes: asyncio.Queue[dict[str, int]] = asyncio.Queue()
    files: dict[str, int] = {}

    async def keep(_: uploads.Uploads, batch: dict[str, int], last: bool) -> None:
        files.update(batch)
        if last:
            refreshes.put_nowait(files.copy())
            files.clear()

    monkeypatch.setattr(uploads, "REFRESH_S", 0.0)
    monkeypatch.setattr(uploads.Uploads, "_retain_and_fetch_missing", keep)
    return refreshes


async def test_the_upload_refresh_does_bounded_work_and_keeps_every_file(monkeypatch: pytest.MonkeyPatch) -> None:
    daemon = master_with(QUEUED)
    expected = {}
    for driver in daemon.core.drivers.values():
        driver.description = replace(driver.description, uploads=(Upload("file", "data", f"{driver.id}-data", 1),))
        driver.past = tuple(Attempt(number, WORKER.id, log=f"{driver.id}-log{number}", log_bytes=2) for number in (1, 2))
        expected |= {f"{driver.id}-data": 1, f"{driver.id}-log1": 2, f"{driver.id}-log2": 2}
    refreshes = record_refreshes(monkeypatch)
    async with serving(daemon):
        await refreshes.get()  # The count must cover a refresh from its start.
        lines, files = await most_lines_per_iteration(refreshes.get())
    assert lines < LINE_LIMIT
    assert files == expected


async def test_the_upload_refresh_ignores_a_discarded_cluster_state(monkeypatch: pytest.MonkeyPatch) -> None:
    daemon = master_with(1)
    reloaded = master_with(1, replace(UNPLACEABLE, uploads=(Upload("file", "data", "a" * 64, 1),))).core
    monkeypatch.setattr(Claims, "claim_files", lambda *_: setattr(daemon, "core", reloaded))  # The scan calls this method for each driver.
    refreshes = record_refreshes(monkeypatch)
    async with serving(daemon):
        assert await refreshes.get() == {"a" * 64: 1}


async def test_queue_usage_and_waiting_reasons_do_bounded_work() -> None:
    daemon = FakeMaster(core=Cluster(Policy(queues=(Queue("etl", 50),))))
    daemon.handle(WorkerRegistered(WORKER))
    for number in range(2000):
        daemon.handle(SubmitDriver(0, UNPLACEABLE))
        too_large = ApplicationDescription("a", address=f"host:{number}", profile=ResourceProfile(memory_mb=1 << 20), queue="etl")
        daemon.handle(RegisterApplication(0, too_large))
    async with serving(daemon, timeout_s=NEVER_S) as client:
        lines, replies = await most_lines_per_iteration(asyncio.gather(*map(client.web, ("/", "/?find=etl", "/metrics", "/json/"))))
        assert lines < LINE_LIMIT
        assert replies[0].body.count(b'<p class="why bad">No worker is large enough for the job&#39;s executor') == JOB_ROWS
        assert b'sparkd_queue_applications_waiting{queue="etl"} 2000.0' in replies[2].body


async def test_the_web_ui_does_bounded_work_for_long_command_lines() -> None:
    daemon = master_with(20, DriverDescription("command", argv=("a",) * 10_000, memory_mb=1 << 20))
    async with serving(daemon, timeout_s=NEVER_S) as client:
        lines, reply = await most_lines_per_iteration(client.web("/"))
        assert reply.status == 200 and lines < LINE_LIMIT


@pytest.mark.parametrize("padding", range(70, 100, 3))
def test_a_shortened_command_line_shows_no_part_of_a_password(padding: int) -> None:
    shown = ui_format.format_redacted_command(["x" * padding + "=ftp://user:ZZZZZZZZZZ@host/file", "next"], 100)
    assert "Z" not in shown and shown.endswith("…")


def test_a_step_encodes_a_bounded_number_of_bytes() -> None:
    from sparkd.http.json_body import encode_object

    steps = encode_object({"rows": ({"name": "x" * 400_000} for _ in range(20))})
    assert sum(1 for _ in steps) >= 10


async def test_a_driver_that_ends_during_a_listing_appears_once_among_the_completed() -> None:
    daemon = master_with(2000)
    daemon.core.policy = daemon.core._state.policy = Policy(retained_drivers=5000)
    ids = list(daemon.core.drivers)
    victims = ids[:-1]

    def kill_one() -> None:
        daemon.handle(KillDriver(0, victims.pop()))

    async with serving(daemon) as client:
        state = (await every_iteration(lambda: kill_one() if victims else None, client.web("/json/"))).json
        assert sorted(row["id"] for row in state["activedrivers"] + state["completeddrivers"]) == sorted(ids)
        assert "KILLED" not in {row["state"] for row in state["activedrivers"]}


@pytest.mark.parametrize("change", ["reload", "standby"])
@pytest.mark.parametrize("path", ["/json/", f"{API}/drivers"])
async def test_rows_of_a_discarded_cluster_state_are_not_sent(path: str, change: str) -> None:
    daemon = FakeMaster(core=long_queue().core)
    original, reloaded = daemon.cluster, Cluster(Policy())

    def discard() -> None:
        daemon.core = reloaded
        daemon.reported_status = MasterStatus.STANDBY if change == "standby" else MasterStatus.ALIVE

    def cluster() -> Cluster | None:
        asyncio.get_running_loop().call_soon(discard)
        return original()

    daemon.cluster = cluster  # type: ignore[method-assign]
    async with serving(daemon) as client:
        reply = await (client.rest if path.startswith(API) else client.web)(path)
        assert b"driver-" not in reply.body
        assert (b"STANDBY" in reply.body) == (change == "standby")


async def test_stalled_clients_hold_a_bounded_number_of_large_responses(monkeypatch: pytest.MonkeyPatch) -> None:
    daemon = master_with(60, DriverDescription("command", name="x" * 400_000, argv=("true",), memory_mb=1 << 20))
    for _ in range(pacing.LARGE_BYTES // 200):  # /json/ truncates the names, so only many rows make it large.
        daemon.handle(SubmitDriver(0, UNPLACEABLE))

    async def stall(port: int) -> socket.socket:
        """Request the listing and return the connection once the response has started."""
        loop, connection = asyncio.get_running_loop(), socket.socket()
        connection.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
        connection.setblocking(False)
        await loop.sock_connect(connection, ("127.0.0.1", port))
        await loop.sock_sendall(connection, f"GET {API}/drivers HTTP/1.1\r\nHost: x\r\n\r\n".encode())
        assert await loop.sock_recv(connection, 12) == b"HTTP/1.1 200"
        return connection

    async with serving(daemon) as client:
        monkeypatch.setattr(pacing, "SEND_TIMEOUT_S", NEVER_S)
        stalled = [await stall(client.running.rest_port) for _ in range(pacing.LARGE_RESPONSES)]
        monkeypatch.setattr(pacing, "SLOT_TIMEOUT_S", 0.0)
        for rejected in (await client.rest(f"{API}/drivers"), await client.web("/json/")):
            assert rejected.status == 503 and "Retry-After" in rejected.headers
        for served in (await client.rest(f"{API}/drivers?limit=100"), await client.web("/json/?summary=true"), await client.web("/")):
            assert served.status == 200

        # The master closes a stalled connection, which frees its slot.
        monkeypatch.setattr(pacing, "SLOT_TIMEOUT_S", NEVER_S)
        monkeypatch.setattr(pacing, "SEND_TIMEOUT_S", 0.05)
        stalled.pop().close()
        # One slot stays occupied, so the second request is served only after the first has timed out.
        stalled += [await stall(client.running.rest_port) for _ in range(2)]
        for connection in stalled:
            connection.close()


async def test_requests_that_wait_for_the_store_hold_no_large_body_without_a_slot() -> None:
    daemon = master_with(5, DriverDescription("command", name="x" * 800_000, argv=("true",), memory_mb=1 << 20))
    async with serving(daemon) as client:
        stored, waiting = asyncio.Event(), []

        async def settled() -> bool:
            waiting.append(True)
            return await stored.wait()

        daemon.wait_until_stored = settled  # type: ignore[method-assign]
        replies = asyncio.gather(*(client.rest(f"{API}/drivers") for _ in range(6)))
        await until(lambda: len(waiting) >= pacing.LARGE_RESPONSES)
        for _ in range(200):
            await asyncio.sleep(0)
        assert len(waiting) == pacing.LARGE_RESPONSES
        stored.set()
        assert [len(reply.json["drivers"]) for reply in await replies] == [6] * 6


async def test_the_summary_is_small_and_lists_running_drivers_first() -> None:
    daemon = long_queue()
    ids = list(daemon.core.drivers)
    async with serving(daemon) as client:
        summary = (await client.web("/json/?summary=true")).json
        assert [row["id"] for row in summary["activedrivers"]] == [ids[-1], *ids[:999]]
        assert (summary["activedriverscount"], summary["completeddriverscount"]) == (QUEUED + 1, 0)
        assert (summary["status"], summary["aliveworkers"], len(summary["workers"])) == ("ALIVE", 1, 2)
        found = (await client.web(f"/json/lookup/drivers?ids={ids[5000]},unknown")).json
        assert [(row["id"], row["state"]) for row in found["drivers"]] == [(ids[5000], "SUBMITTED")]


async def test_paging_misses_no_driver_while_drivers_end() -> None:
    daemon = master_with(10)
    ids = list(daemon.core.drivers)
    async with serving(daemon) as client:
        page = (await client.rest(f"{API}/drivers?limit=4")).json
        seen = [row["id"] for row in page["drivers"]]
        assert seen == ids[:4]
        for index in (3, 6):
            daemon.handle(KillDriver(0, ids[index]))
        while page["next"]:
            page = (await client.rest(f"{API}/drivers?limit=4&after={page['next']}")).json
            seen += [row["id"] for row in page["drivers"]]
        assert seen == [*ids[:6], *ids[7:], ids[3], ids[6]]
        assert [row["id"] for row in (await client.rest(f"{API}/drivers?state=running")).json["drivers"]] == ids[-1:]
        assert (await client.rest(f"{API}/applications?limit=1")).json == {"applications": [], "next": None}
        for query in ("limit=0", "limit=x", "after=nonsense"):
            reply = await client.rest(f"{API}/drivers?{query}")
            assert reply.status == 400 and query.partition("=")[0] in reply.json["error"]


def test_the_client_lists_more_than_fits_into_one_response(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(sparkd_client, "ANSWER_LIMIT", 2 << 20)
    with Masters(1) as masters:
        masters[0].core = master_with(12, DriverDescription("command", name="x" * 400_000, argv=("true",), memory_mb=1 << 20)).core
        client = sparkd_client.Client(masters.addresses, patience_s=DEADLINE_S)
        assert [row["id"] for row in client.drivers()] == list(masters[0].core.drivers)
        assert [row["state"] for row in client.drivers("RUNNING")] == ["RUNNING"]
