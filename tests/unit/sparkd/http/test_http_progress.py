"""The leader's progress source: Spark's status API, its limits, the cache and the access rules."""

from __future__ import annotations

import asyncio
import contextlib
import json
import ssl
from collections.abc import AsyncIterator, Sequence
from dataclasses import dataclass, field, replace
from pathlib import Path
from unittest.mock import AsyncMock

import pytest
from aiohttp import web
from support.daemons.async_polling import until
from support.daemons.http_fakes import WORKER, FakeMaster, master_settings, serving
from support.daemons.secure_web import KEY, SecureWeb
from support.polling import DEADLINE_S, NEVER_S

from sparkd.config.users import format_user_line
from sparkd.core import events
from sparkd.core.entities import Application
from sparkd.core.job_progress import MAX_JOBS, MAX_STAGES, JobProgress, Stage, parse_stages
from sparkd.core.ownership import Role, User
from sparkd.core.user_tokens import derive_user_signing_key
from sparkd.core.values import ApplicationDescription, DriverDescription
from sparkd.http import log_relay, progress
from sparkd.http.proxy import status_api
from sparkd.http.security.auth import sign
from sparkd.util.tls import server_context

STAGE = {
    "status": "ACTIVE",
    "stageId": 3,
    "attemptId": 0,
    "numTasks": 40,
    "numActiveTasks": 4,
    "numCompletedIndices": 12,
    "numFailedTasks": 2,
    "submissionTime": "2026-01-01T00:00:00.250GMT",
    "name": "count at /srv/driver-1/etl.py:7",
}
SUMMARY = "stage 3: 12/40 tasks (2 failed), 0 executors, count at etl.py:7"


def encode(*changes: dict[str, object]) -> bytes:
    return json.dumps([STAGE | change for change in changes], indent=2).encode()


@pytest.fixture(autouse=True)
def no_time_limits(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(progress, "MIN_AGE_MS", 0)
    monkeypatch.setattr(progress, "START_INTERVAL_S", 0)
    monkeypatch.setattr(status_api, "TIMEOUT_S", NEVER_S)
    monkeypatch.setattr(log_relay, "MAX_WAIT_S", 600)


@dataclass
class SparkUi:
    app_id: str = "app-1"
    body: bytes = encode({})
    status: int = 200
    endless_chunk: bytes = b""
    frozen: bool = False
    resumed: asyncio.Event = field(default_factory=asyncio.Event)
    url: str = ""
    requests: list[str] = field(default_factory=list)

    @contextlib.asynccontextmanager
    async def serving(self, tls: ssl.SSLContext | None = None) -> AsyncIterator[SparkUi]:
        """Serve the status API. With TLS, the registered HTTP port only redirects, as Spark's does."""

        async def handle(request: web.BaseRequest) -> web.StreamResponse:
            if tls and not request.secure:
                raise web.HTTPFound(f"https://127.0.0.1:{runner.addresses[1][1]}/")
            return await self._respond(request)

        runner = web.ServerRunner(web.Server(handle, handler_cancellation=True))
        await runner.setup()
        for context in (None, tls):
            await web.TCPSite(runner, "127.0.0.1", 0, ssl_context=context).start()
        self.url = f"http://127.0.0.1:{runner.addresses[0][1]}"
        try:
            yield self
        finally:
            await runner.cleanup()

    async def _respond(self, request: web.BaseRequest) -> web.StreamResponse:
        self.requests.append(request.path_qs)
        if self.frozen:
            await self.resumed.wait()
        if request.path == "/api/v1/applications":
            return web.json_response([{"id": self.app_id}])
        response = web.StreamResponse(status=self.status, headers={"Location": "/elsewhere"})
        await response.prepare(request)
        await response.write(self.body)
        with contextlib.suppress(ConnectionError):
            while self.endless_chunk:
                await response.write(self.endless_chunk)
                await asyncio.sleep(0)
        return response


def application(web_ui: str = "http://127.0.0.1:1", number: int = 1) -> Application:
    return Application(f"app-{number}", number, ApplicationDescription("a", address="127.0.0.1:1", web_ui=web_ui), 0)


def start_job(master: FakeMaster, ui: SparkUi, owner: str = "") -> str:
    master.handle(events.WorkerRegistered(WORKER))
    driver_id = master.handle(events.SubmitDriver(0, DriverDescription("command", argv=("true",), owner=owner))).id
    description = replace(application(ui.url).description, driver_id=driver_id, owner=owner)
    ui.app_id = master.handle(events.RegisterApplication(0, description)).id
    return driver_id


def test_stages_have_times_and_printable_names() -> None:
    ended = {"stageId": 2, "status": "COMPLETE", "completionTime": "2026-01-01T00:00:01.000GMT", "name": "\x1b[2J\n\ud800" + "x" * 500}
    parsed = parse_stages(encode({}, ended), complete=True)
    assert parsed.stages[0] == Stage(2, 0, "?[2J??" + "x" * 114, "COMPLETE", 40, 12, 4, 2, 1767225600250, 1767225601000)
    assert (parsed.progress_summary_line, parsed.truncated) == (SUMMARY, False)


def test_many_stages_are_limited_and_summarized() -> None:
    parsed = parse_stages(encode(*({"stageId": 200 - number, "numFailedTasks": 0} for number in range(MAX_STAGES + 1))), complete=True)
    assert (
        parsed.progress_summary_line
        == "stage 101: 12/40 tasks, stage 102: 12/40 tasks, stage 103: 12/40 tasks, 97 more stages, 0 executors"
    )
    assert (parsed.short_progress_text, parsed.truncated) == ("1200/4000 tasks, 0 executors", True)


@pytest.mark.parametrize(
    ("ui", "expected"),
    [
        (SparkUi(body=b"[ ]"), "no running stage"),
        (SparkUi(body=encode({})[:-1] + b', {"name": "', endless_chunk=b"x" * 65536), SUMMARY),
        (SparkUi(body=encode({})[:-1], endless_chunk=b" "), SUMMARY),
        (SparkUi(app_id="app-2"), "does not report this application"),
        (SparkUi(status=302), "HTTP 302"),
        (SparkUi(body=b"<html>"), "invalid response"),
        (SparkUi(body=b"[" * 100_000), "invalid response"),
        (SparkUi(body=encode({"numTasks": "1"})), "invalid response"),
        (SparkUi(body=encode({"numTasks": 10**400})), "invalid response"),
        (SparkUi(body=encode({"name": None})), "invalid response"),
    ],
)
async def test_unusual_responses(ui: SparkUi, expected: str) -> None:
    async with ui.serving(), asyncio.timeout(DEADLINE_S):
        assert expected in (await status_api.fetch_stages(None, application(ui.url), ["active"])).progress_summary_line


async def test_a_frozen_driver_does_not_delay_the_response_and_times_out(monkeypatch: pytest.MonkeyPatch) -> None:
    master = FakeMaster()
    async with SparkUi(frozen=True).serving() as ui, serving(master) as client:
        driver_id = start_job(master, ui)
        jobs = (await client.rest(f"/sparkd/v1/progress?id={driver_id}")).json["jobs"]
        assert jobs[driver_id]["progress"]["pending"]
        monkeypatch.setattr(status_api, "TIMEOUT_S", 0.01)
        assert (await status_api.fetch_stages(None, application(ui.url), ["active"])).problem == "the driver is not responding"


async def test_waiting_requests_leave_rest_connections_free() -> None:
    master = FakeMaster(master_settings(max_connections=3))
    async with SparkUi(frozen=True).serving() as ui, serving(master) as client:
        path = f"/sparkd/v1/progress?id={start_job(master, ui)}&wait=600"
        waiting = asyncio.create_task(client.rest(path))
        await until(lambda: ui.requests)
        assert (await client.rest(path)).status == 200
        ui.resumed.set()
        assert SUMMARY in (await waiting).body.decode()


async def test_the_route_serves_drivers_and_applications_without_the_reverse_proxy() -> None:
    master = FakeMaster()
    async with SparkUi().serving() as ui, serving(master) as client:
        driver_id = start_job(master, ui)
        path = f"/sparkd/v1/progress?id={driver_id}&id={ui.app_id}&id=unknown&wait=600"
        jobs = (await client.rest(path)).json["jobs"]
        assert {job["url"]: job["progress"]["summary"] for job in jobs.values()} == {
            f"http://127.0.0.1:8080/driver/?driverId={driver_id}": SUMMARY,
            f"http://127.0.0.1:8080/app/?appId={ui.app_id}": SUMMARY,
        }
        assert ui.requests == ["/api/v1/applications", f"/api/v1/applications/{ui.app_id}/stages?status=active"]
        master.handle(events.UnregisterApplication(ui.app_id))
        assert [job["progress"] for job in (await client.rest(path)).json["jobs"].values()] == [None, None]
        for count in (0, MAX_JOBS + 1):
            assert (await client.rest("/sparkd/v1/progress?" + "id=a&" * count)).status == 400


@pytest.mark.parametrize("separate_users", [False, True])
async def test_a_secure_leader_presents_its_certificate_and_hides_other_users_jobs(tmp_path: Path, separate_users: bool) -> None:
    secure = SecureWeb(tmp_path)
    role = Role.SUBMITTER if separate_users else Role.OPERATOR
    users = [User(name, role, account=f"spark-{name}", secret=f"{name}'s secret") for name in ("alice", "bob")]
    secure.users.write_text("".join(f"{format_user_line(user)}\n" for user in users))
    tls = server_context(secure.ca.issue("laptop", ["laptop"], client=False), secure.ca.file)
    tls.verify_mode = ssl.CERT_REQUIRED
    master = FakeMaster(replace(secure.master(), separate_users=separate_users))
    async with SparkUi().serving(tls) as ui, serving(master, secure.context()) as client:
        driver_id = start_job(master, ui, "alice" if separate_users else "")
        path = f"/sparkd/v1/progress?id={driver_id}&id={ui.app_id}&wait=600"
        assert (await client.rest(path)).status == 401
        for user in users:
            token = sign({"sub": user.name}, derive_user_signing_key(KEY, user), f"user:{user.name}")
            jobs = (await client.rest(path, headers={"Authorization": f"Bearer {token}"})).json["jobs"]
            hidden = separate_users and user.name == "bob"
            assert [job["progress"]["summary"] for job in jobs.values()] == ([] if hidden else [SUMMARY, SUMMARY])


async def test_the_cache_shares_and_expires_fetches() -> None:
    fetch = AsyncMock(return_value=parse_stages(encode({}), complete=True))
    now_s = 0.0
    cache = progress.ProgressCache(fetch, refresh_s=10, now_s=lambda: now_s)
    cache.start_fetches([application(), application()])
    for elapsed_s, expected in ((0, 1), (9, 1), (1, 2)):
        now_s += elapsed_s
        await cache.fetch_and_wait([application()], NEVER_S)
        assert fetch.await_count == expected
    assert cache.get_cached_progress(application()).stages
    now_s += progress.EXPIRY_S
    assert not cache.get_cached_progress(application()).stages


async def test_limited_requests_update_the_oldest_results() -> None:
    fetch = AsyncMock(return_value=JobProgress())
    now_s = 0.0
    cache = progress.ProgressCache(fetch, refresh_s=1, now_s=lambda: now_s)
    for expected in (0, 1, 2, 0, 1):
        now_s += 1
        fetch.reset_mock()
        cache.start_fetches([application(number=number) for number in range(3)], limit=1)
        await until(lambda: fetch.await_count)
        assert [call.args[0].number for call in fetch.await_args_list] == [expected]


async def test_frozen_drivers_do_not_block_the_progress_of_another_job() -> None:
    *frozen, healthy = (application(number=number) for number in range(MAX_JOBS + 1))

    async def fetch(queried: Application) -> JobProgress:
        if queried is not healthy:
            await asyncio.Event().wait()
        return parse_stages(encode({}), complete=True)

    with contextlib.closing(progress.ProgressCache(fetch, refresh_s=1, now_s=lambda: 0)) as cache:
        cache.start_fetches(frozen)
        await cache.fetch_and_wait([healthy], DEADLINE_S)
        assert cache.get_cached_progress(healthy).progress_summary_line == SUMMARY


async def test_the_timeline_has_a_running_stage_that_is_older_than_many_ended_stages(monkeypatch: pytest.MonkeyPatch) -> None:
    async def fetch(_: object, __: Application, statuses: Sequence[str]) -> JobProgress:
        ended = [{"stageId": 3000 - number, "status": "COMPLETE"} for number in range(2000) if "complete" in statuses]
        return parse_stages(encode(*ended, {}), complete=True)

    monkeypatch.setattr(progress, "fetch_stages", fetch)
    cache = progress.ProgressSource(FakeMaster()).timeline
    await cache.fetch_and_wait([application()], NEVER_S)
    result = cache.get_cached_progress(application())
    assert (result.progress_summary_line, len(result.stages), result.truncated) == (SUMMARY, MAX_STAGES + 1, True)


async def test_a_starting_application_and_one_without_a_ui_are_not_queried(monkeypatch: pytest.MonkeyPatch) -> None:
    fetch = AsyncMock()
    cache = progress.ProgressCache(fetch, refresh_s=1)
    await cache.fetch_and_wait([application(web_ui="")], NEVER_S)
    assert cache.get_cached_progress(application(web_ui="")).progress_summary_line == "0 executors, stages unknown: Spark's UI is off"
    monkeypatch.setattr(progress, "MIN_AGE_MS", 5000)
    monkeypatch.setattr(progress, "unix_time_ms", lambda: 4999)
    await cache.fetch_and_wait([application()], NEVER_S)
    fetch.assert_not_called()
    assert cache.get_cached_progress(application()).pending
