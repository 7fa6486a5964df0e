"""With separate users, a submitter submits, and reads and kills only its own work, on every route of both servers."""

from __future__ import annotations

import asyncio
import base64
import contextlib
import hashlib
import ssl
from collections.abc import AsyncIterator, Callable
from dataclasses import dataclass, replace
from pathlib import Path

import pytest
from aiohttp import web
from support.daemons.async_polling import until
from support.daemons.http_fakes import WORKER, Client, FakeMaster, FakeWorker, Reply, report, serving
from support.daemons.secure_web import KEY, SecureWeb, basic, bearer, user_line
from support.polling import NEVER_S

from sparkd import cli
from sparkd.config.users import format_user_line, parse_users_file
from sparkd.coordination.api import SetAside
from sparkd.core import backoff, events
from sparkd.core.cluster import Cluster
from sparkd.core.ownership import Denied, Role, User, authorize_new_work
from sparkd.core.schedule_records import Schedule
from sparkd.core.user_tokens import derive_user_signing_key
from sparkd.core.values import ApplicationDescription, DriverDescription, Now, Policy, Queue, ResourceProfile, StoredRecord
from sparkd.core.visibility import cluster_view_for_client
from sparkd.http import api
from sparkd.http.interfaces import LogSlice
from sparkd.http.security import submitters
from sparkd.http.security.auth import Authenticator, Identity, Rejection, WrongSignature, sign, verify_token, verify_token_against_users
from sparkd.http.server import start_worker_server
from sparkd.settings import RestSettings, UploadSettings
from sparkd.uploads.claims import Claims
from sparkd.uploads.store import GRACE_S
from sparkd.uploads.transfer import authorization_header
from sparkd.util.tls import server_context

ALICE, BOB = (User(name, Role.SUBMITTER, account=f"spark-{name}", secret=f"{name}'s secret") for name in ("alice", "bob"))
OLGA = User("olga", Role.OPERATOR, account="spark-olga", secret="olga's secret")
COMMAND = {"kind": "command", "argv": ["true"]}
SPARK_SUBMISSION = {"action": "CreateSubmissionRequest", "appResource": "a.jar", "mainClass": "A", "clientSparkVersion": "4.3.0"}
DATA = b"data" * 1000
DIGEST = hashlib.sha256(DATA).hexdigest()
UPLOAD = {"kind": "file", "name": "data", "sha256": DIGEST, "size": len(DATA)}


def token(user: User, **claims: object) -> str:
    return sign({"sub": user.name, **claims}, derive_user_signing_key(KEY, user), f"user:{user.name}")


def as_user(user: User, **claims: object) -> dict[str, str]:
    return {"Authorization": f"Bearer {token(user, **claims)}"}


class LoggingWorker(FakeWorker):
    def read_log(self, owner: str, *_: object) -> LogSlice:
        text = f"output of {owner}".encode()
        return LogSlice(text, 0, len(text), len(text))

    def read_output(self, owner: str, number: int, name: str, offset: int | None, length: int) -> LogSlice:
        found = self.read_log(owner)
        begin = min(offset or 0, found.total)
        return LogSlice(found.text[begin : begin + length], begin, min(begin + length, found.total), found.total)


@contextlib.asynccontextmanager
async def spark_ui(context: ssl.SSLContext, app_id: Callable[[], str], close: bool = False) -> AsyncIterator[tuple[str, list[str]]]:
    """Serve an application's web UI. Yield its URL and the paths of the requested pages."""
    pages = []

    async def handle(request: web.BaseRequest) -> web.Response:
        if request.path == "/api/v1/applications":
            return web.json_response([{"id": app_id()}], headers={"Connection": "close"} if close else {})
        pages.append(request.path)
        return web.Response(text=f"page of {app_id()}")

    runner = web.ServerRunner(web.Server(handle))
    await runner.setup()
    await web.TCPSite(runner, "127.0.0.1", 0, ssl_context=context).start()
    try:
        yield f"https://127.0.0.1:{runner.addresses[0][1]}", pages
    finally:
        await runner.cleanup()


@dataclass
class Site:
    """A full cluster. Alice has a running, a queued and a failed driver and an application. Bob has a queued driver."""

    secure: SecureWeb
    master: FakeMaster
    client: Client
    ids: dict[str, str]
    worker_url: str = ""
    alice_ui: str = ""
    alice_pages: list[str] | None = None

    def submit(self, owner: str, cores: int = 1) -> str:
        description = DriverDescription("command", f"{owner}-job", (f"{owner}-program", f"{owner}-argument"), cores=cores, memory_mb=512)
        return self.master.handle(events.SubmitDriver(1, replace(description, owner=owner))).id

    def register(self, owner: str, web_ui: str) -> str:
        address, profile = f"127.0.0.1:{5000 + self.master.shown}", ResourceProfile(0, 1, 512)
        description = ApplicationDescription(f"{owner}-app", "root", address, 1, profile=profile, web_ui=web_ui, owner=owner)
        return self.master.handle(events.RegisterApplication(1, description)).id

    def write_users(self, *users: User, more: str = "") -> None:
        self.secure.users.write_text("".join(f"{format_user_line(user)}\n" for user in users) + more)

    def ui_context(self) -> ssl.SSLContext:
        return server_context(self.secure.host_key, self.secure.ca.file)

    async def send(self, user: User, request: str, **more: object) -> Reply:
        """Send a request of the form "SERVER METHOD PATH [FORM]". {NAME} is replaced by an entry of `ids`."""
        server, method, path, *form = request.format(**self.ids).split()
        more = {"data": form[0] if form else None, **more, "headers": as_user(user) | more.get("headers", {})}
        return await getattr(self.client, server)(path, method, **more)


@pytest.fixture
def cluster(tmp_path: Path) -> Callable[..., contextlib.AbstractAsyncContextManager[Site]]:
    @contextlib.asynccontextmanager
    async def running(**changes: object) -> AsyncIterator[Site]:
        secure = SecureWeb(tmp_path)
        settings = secure.master("https://127.0.0.1:1")
        defaults = {"separate_users": True, "cluster_secret": b"s" * 32, "uploads": UploadSettings(min_free_bytes=0)}
        settings = replace(settings, recovery=replace(settings.recovery, state_dir=tmp_path), **defaults | changes)
        master = FakeMaster(settings, core=Cluster(Policy(queues=(Queue("default"), Queue("etl")))))
        async with contextlib.AsyncExitStack() as stack:
            site = Site(secure, master, await stack.enter_async_context(serving(master, secure.context())), {"worker": WORKER.id})
            site.write_users(ALICE, BOB, OLGA)
            worker = await start_worker_server(LoggingWorker(secure.worker()))
            stack.push_async_callback(worker.close)
            site.worker_url = f"https://127.0.0.1:{worker.web_port}"
            site.alice_ui, site.alice_pages = await stack.enter_async_context(spark_ui(site.ui_context(), lambda: site.ids["app"]))
            master.handle(events.WorkerRegistered(replace(WORKER, web_ui=site.worker_url)))
            site.ids["failed"] = site.submit("alice")
            master.handle(report(site.ids["failed"], "FAILED", 1, exit_code=1))
            site.ids |= {"driver": site.submit("alice", 2), "app": site.register("alice", site.alice_ui), "queued": site.submit("alice")}
            site.ids["own"] = site.submit("bob")
            master.handle(events.ChangeSchedule("alice-nightly", Schedule("alice-nightly", "0 2 * * *", "UTC", COMMAND, owner="alice")))
            master.quarantined = [SetAside("driver", "alice-record", "unreadable", "somewhere")]
            yield site

    return running


METRICS = [f"/metrics/{source}/{form}" for source in ("master", "applications") for form in ("json", "prometheus")]
#: For each route, Bob's requests with the expected status. The ids belong to Alice's work, except for {own}.
TABLE: dict[str, dict[str, int]] = {
    "web GET /": {"/": 200, "/?find=job": 200, "/?state=RUNNING": 200},
    "web GET /app": {"/app": 302},
    "web GET /app/": {"/app/?appId={app}": 404},
    "web GET /driver": {"/driver": 302},
    "web GET /driver/": {"/driver/?driverId={driver}": 404, "/driver/?driverId={failed}": 404, "/driver/?driverId={own}": 200},
    "web GET /logs": {"/logs": 302},
    **{
        f"web GET /logs/{form}": {
            f"/logs/{form}?driverId={{driver}}": 404,
            f"/logs/{form}?driverId={{failed}}&attempt=1&logType=stderr": 404,
            f"/logs/{form}?driverId={{app}}": 404,
            f"/logs/{form}?appId={{app}}&executorId=0": 404,
            f"/logs/{form}?appId={{driver}}&executorId=0": 404,
            f"/logs/{form}?driverId={{driver}}&driverId={{own}}": 404,
            f"/logs/{form}?driverId={{own}}&appId={{app}}&executorId=0": 404,
        }
        for form in ("", "part", "raw", "download")
    },
    "web GET /schedule": {"/schedule": 302},
    "web GET /schedule/": {"/schedule/?name=alice-nightly": 404},
    **{
        f"web POST /schedule/{{name}}/{action}": {f"/schedule/alice-nightly/{action} for=2027-01-01&request_id=1": 404}
        for action in ("run", "pause", "resume", "cancel", "dismiss")
    },
    "web POST /app/kill": {"/app/kill id={app}&terminate=true": 409},
    "web POST /app/kill/": {"/app/kill/ id={app}&terminate=true": 409},
    "web POST /driver/kill": {"/driver/kill id={driver}&terminate=true": 409},
    "web POST /driver/kill/": {"/driver/kill/ id={queued}&terminate=true&giveUp=true": 409},
    "web POST /workers/kill": {"/workers/kill?host=127.0.0.1": 403},
    "web POST /workers/kill/": {"/workers/kill/?host=127.0.0.1": 403},
    "web GET /json": {"/json": 200},
    "web GET /json/": {"/json/": 200, "/json/?summary=true": 200},
    "web GET /json/{field}": {"/json/activedrivers": 200, "/json/activeapps": 200},
    "web GET /json/{field}/": {"/json/completeddrivers/": 200},
    "web GET /json/clusterutilization": {"/json/clusterutilization": 200},
    "web GET /json/clusterutilization/": {"/json/clusterutilization/": 200},
    "web GET /json/lookup/drivers": {"/json/lookup/drivers?ids={driver},{failed}": 200},
    "web GET /live": {},  # The stream does not end. It has the same fields as /live/leader.
    "web GET /live/leader": {"/live/leader": 200},
    "web GET /livez": {"/livez": 200},
    "web GET /readyz": {"/readyz": 200},
    "web GET /leader": {"/leader": 200},
    "web GET /standby": {"/standby": 503},
    "web GET /login": {"/login": 200},
    "web POST /login": {"/login name=alice&password=": 403},
    "web POST /logout": {"/logout": 303},
    "web GET /static/{name}": {"/static/sparkd.js": 200},
    "web GET /json/secrets/cluster": {"/json/secrets/cluster": 403},
    **{f"web GET {path}": {path: 403} for path in ("/metrics", *METRICS, *(f"{each}/" for each in METRICS))},
    "web GET /history-server": {"/history-server": 403},
    "web * /history-server/{path}": {"/history-server/history/{app}/": 403},
    "web GET /proxy/{id}": {"/proxy/{app}": 302},
    "web * /proxy/{id}/{path}": {
        "/proxy/{app}/jobs/": 404,
        "/proxy/{app}/jobs/job/kill/?id=1": 404,
        "/proxy/{worker}/": 403,
        "/proxy/{worker}/json/": 403,
        "/proxy/{worker}/metrics": 403,
        "/proxy/{worker}/static/../json/": 403,
        "/proxy/{worker}/output?owner={driver}&number=1&driverId={own}": 403,
        "/proxy/{worker}/log/": 403,
        "/proxy/{worker}/log/?driverId={driver}": 403,
        "/proxy/{worker}/logPage/?driverId={driver}&driverId={own}": 403,
        "/proxy/{worker}/logPage/?driverId={own}&driverId={driver}": 200,
        **{f"/proxy/{{worker}}/logPage/{form}?driverId={{driver}}": 403 for form in ("part", "raw", "download")},
        "/proxy/{worker}/logPage/?driverId=&appId={app}&executorId=0": 403,
        "/proxy/{worker}/logPage/?driverId={own}&appId={app}&executorId=0": 403,
    },
    "rest POST /sparkd/v1/drivers": {"/sparkd/v1/drivers": 400},
    "rest GET /sparkd/v1/drivers": {"/sparkd/v1/drivers": 200, "/sparkd/v1/drivers?limit=1&state=RUNNING": 200},
    "rest GET /sparkd/v1/drivers/{id}": {"/sparkd/v1/drivers/{driver}": 404, "/sparkd/v1/drivers/{own}": 200},
    "rest POST /sparkd/v1/drivers/{id}/kill": {"/sparkd/v1/drivers/{driver}/kill": 404, "/sparkd/v1/drivers/{failed}/kill": 404},
    "rest GET /sparkd/v1/workers": {"/sparkd/v1/workers": 200},
    "rest GET /sparkd/v1/jobs": {"/sparkd/v1/jobs": 200, "/sparkd/v1/jobs?user=alice": 200},
    "rest GET /sparkd/v1/applications": {"/sparkd/v1/applications": 200},
    "rest POST /sparkd/v1/applications/{id}/kill": {"/sparkd/v1/applications/{app}/kill": 404},
    "rest GET /sparkd/v1/explain/{id}": {
        "/sparkd/v1/explain/{driver}": 404,
        "/sparkd/v1/explain/{app}": 404,
        "/sparkd/v1/explain/{worker}": 200,
        "/sparkd/v1/explain/{own}": 200,
    },
    "rest POST /sparkd/v1/dry-run": {"/sparkd/v1/dry-run": 400},
    "rest GET /sparkd/v1/drivers/{id}/files": {"/sparkd/v1/drivers/{driver}/files?path=out": 404},
    "rest GET /sparkd/v1/logs/{id}": {"/sparkd/v1/logs/{driver}": 404, "/sparkd/v1/logs/{app}?executor=0&wait=1": 404},
    "rest GET /sparkd/v1/progress": {"/sparkd/v1/progress?id={driver}&id={app}&id={own}": 200},
    "rest GET /sparkd/v1/schedules": {"/sparkd/v1/schedules": 200},
    "rest PUT /sparkd/v1/schedules/{name}": {"/sparkd/v1/schedules/alice-nightly": 400},
    **{f"rest {method} /sparkd/v1/schedules/{{name}}": {"/sparkd/v1/schedules/alice-nightly": 404} for method in ("GET", "DELETE")},
    **{
        f"rest POST /sparkd/v1/schedules/{{name}}/{action}": {f"/sparkd/v1/schedules/alice-nightly/{action}": 404}
        for action in ("pause", "resume", "runs", "cancel", "dismiss", "test-notification")
    },
    "rest POST /sparkd/v1/revocations": {"/sparkd/v1/revocations": 403},
    "rest GET /sparkd/v1/revocations": {"/sparkd/v1/revocations": 403},
    "rest GET /sparkd/v1/health": {"/sparkd/v1/health": 403},
    "rest GET /sparkd/v1/uploads": {"/sparkd/v1/uploads": 200},
    "rest POST /sparkd/v1/uploads": {"/sparkd/v1/uploads": 403},
    "rest GET /sparkd/v1/uploads/{digest}": {f"/sparkd/v1/uploads/{DIGEST}": 403},
    "rest PUT /sparkd/v1/uploads/{digest}": {f"/sparkd/v1/uploads/{DIGEST} other": 422},
    "rest GET /sparkd/v1/defaults": {"/sparkd/v1/defaults": 200},
    "rest GET /sparkd/v1/leader": {"/sparkd/v1/leader": 200},
    "rest GET /sparkd/v1/state": {"/sparkd/v1/state": 200},
    "rest * /sparkd/{rest}": {"/sparkd/v2/drivers": 403},
    "rest POST /v1/submissions/create": {"/v1/submissions/create": 400},
    "rest POST /v1/submissions/kill/{id}": {"/v1/submissions/kill/{driver}": 200, "/v1/submissions/kill/{queued}%2F{own}": 200},
    "rest GET /v1/submissions/status/{id}": {"/v1/submissions/status/{driver}": 200},
    "rest * /{path}": dict.fromkeys(("/v1/submissions/killall", "/v1/submissions/clear", "/v1/submissions/kill/{driver}/"), 403),
}


async def test_every_route_as_another_user(cluster) -> None:
    async with cluster() as site:
        registered = {
            f"{server} {route.method} {route.resource.canonical}"
            for server, runner in zip(("web", "rest"), site.client.running._runners, strict=True)
            for route in runner.app.router.routes()
            if route.method != "HEAD"
        }
        assert registered == set(TABLE), "Decide what a submitter may do with each route, and list the route in TABLE."
        assert {path for _, path in submitters.WEB | submitters.REST} <= {route.split()[2] for route in registered}
        others = [site.ids[name] for name in ("failed", "driver", "queued", "app")]
        for route, requests in TABLE.items():
            server, methods, _ = route.split()
            for path, status in requests.items():
                for method in ("GET", "POST") if methods == "*" and status != 200 else (methods.replace("*", "GET"),):
                    if method == "GET" and "kill" not in path:  # These requests fill the caches with other views.
                        await asyncio.gather(*(site.send(user, f"{server} GET {path}") for user in (OLGA, ALICE)))
                    reply = await site.send(BOB, f"{server} {method} {path}")
                    text, asked = reply.body.decode(), path.format(**site.ids)
                    assert reply.status == status, (route, method, path, text)
                    leaked = [word for word in ("alice-", *others) if word in text and word not in asked]
                    assert not leaked and not any(f"{word} {other}" in text for word in ("output of", "page of") for other in others), path
                    assert '"driverState"' not in text and '"success" : true' not in text
        core = site.master.core
        assert [driver.kill_requested for driver in core.drivers.values()] == [False] * 3 and list(core.applications) == [site.ids["app"]]
        assert not any("kill" in page for page in site.alice_pages)


async def test_new_route_is_closed(cluster, monkeypatch: pytest.MonkeyPatch) -> None:
    async def new(_: web.Request) -> web.Response:
        return web.Response()

    monkeypatch.setattr(api, "add_master_api_routes", lambda app, _: app.router.add_get("/new", new))
    async with cluster() as site:
        assert [(await site.send(user, "rest GET /new")).status for user in (OLGA, BOB)] == [200, 403]


async def test_owner_reads_and_kills(cluster, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("sparkd.http.ui.stderr_cache.WAIT_S", NEVER_S)
    async with cluster() as site:
        for request, expected in {
            "rest GET /sparkd/v1/jobs": "alice-app",
            "web GET /": "alice-app",
            "web GET /driver/?driverId={driver}": "alice-argument",
            "web GET /driver/?driverId={failed}": "output of {failed}",
            "web GET /app/?appId={app}": "<dt>Owner</dt>",
            "web GET /json/activeapps": '"owner":"alice"',
            "web GET /json/activedrivers": '"owner":"alice"',
            "web GET /json/queues": '"waitingdrivers":2',
            "web GET /proxy/{app}/jobs/": "page of {app}",
            "web POST /proxy/{app}/jobs/job/kill/ id=1": "page of {app}",
            "web GET /proxy/{worker}/logPage/?appId={app}&executorId=0": "output of {app}",
            "web GET /proxy/{worker}/logPage/download?driverId={failed}": "output of {failed}",
            "web GET /logs/?appId={app}&executorId=0": "output of {app}",
            **{f"web GET /logs/{form}?driverId={{failed}}": "output of {failed}" for form in ("", "part", "raw", "download")},
            "web GET /proxy/{worker}/static/sparkd.css?v=1": "body",
            "rest GET /sparkd/v1/workers": "{driver}",
            "rest GET /v1/submissions/status/{driver}": "driverState",
            "rest POST /v1/submissions/kill/{queued}": '"success" : true',
            "rest POST /sparkd/v1/applications/{app}/kill": "Kill request",
        }.items():
            reply = await site.send(ALICE, request)
            assert reply.status == 200 and expected.format(**site.ids) in reply.body.decode(), request
        kill = "web POST /driver/kill/ id={driver}&terminate=true"
        assert (await site.send(ALICE, kill, headers={"Cookie": "a=b", "Origin": "https://other.example.org"})).status == 403
        assert (await site.send(ALICE, kill)).status == 303 and site.master.core.drivers[site.ids["driver"]].kill_requested
        assert [row["id"] for row in (await site.send(ALICE, "web GET /json/")).json["activedrivers"]] == [site.ids["driver"]]


async def test_commands_of_a_submitter(cluster, tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    async with cluster() as site:
        (tmp_path / "token").touch(0o600)
        (tmp_path / "token").write_text(token(ALICE))
        (tmp_path / "job.py").write_text("print(1)")
        options = ["--masters", f"127.0.0.1:{site.client.running.rest_port}", "--ca-file", str(site.secure.ca.file)]

        async def run(command: str, *arguments: str) -> str:
            assert await asyncio.to_thread(cli.run, [command, *options, "--token-file", str(tmp_path / "token"), *arguments]) == 0
            return capsys.readouterr().out

        new = (await run("submit", "--upload", "--py", str(tmp_path / "job.py"))).strip()
        assert site.master.core.drivers[new].description.uploads
        assert ["owner", "alice"] in [row.split() for row in (await run("status", new)).splitlines()]
        assert new in (listed := await run("list")) and site.ids["own"] not in listed
        assert "output of" in await run("logs", site.ids["failed"])
        await run("kill", new, site.ids["app"])
        assert new not in site.master.core.drivers and not site.master.core.applications
        waiting = asyncio.create_task(run("submit", "--wait", "--", "true"))
        await until(lambda: len(site.master.submitted) == 2)
        last = list(site.master.core.drivers)[-1]
        for sequence, driver_id in enumerate(list(site.master.core.drivers), 2):
            site.master.handle(report(driver_id, "FINISHED", sequence, exit_code=0))
        assert last in await waiting


async def test_explanations_keep_the_totals_but_name_no_other_work(cluster) -> None:
    async with cluster() as site:
        core, own = site.master.core, site.ids["own"]
        assert "alice-job" in " ".join(core.explain_entity_state(own))
        for request in ("rest GET /sparkd/v1/explain/{own}", "web GET /", "web GET /driver/?driverId={own}"):
            text = (await site.send(BOB, request)).body.decode()
            assert "1 driver(s) are ahead" in text and "Work of other users" in text
        seen = cluster_view_for_client(core, BOB)
        assert seen._redact_other_users_work(f"It is reserved: 1 core(s) for {site.ids['app']}.") == "It is reserved."
        backoff.exclude_worker(core._state, core.workers[WORKER.id], "cannot read /alice-file", Now(0, 0.0))
        site.master.shown += 1
        for request in ("rest GET /sparkd/v1/explain/{own}", "rest GET /sparkd/v1/workers", "web GET /?again", "web GET /json/"):
            assert [b"alice-file" in (await site.send(user, request)).body for user in (OLGA, BOB)] == [True, False]


async def test_long_name_does_not_stall_an_explanation(cluster) -> None:
    async with cluster() as site:
        sentence = f"{site.ids['own']} ({'.' * 1_000_000}) has 1 core(s)."  # A quadratic search needs hours for this name.
        assert cluster_view_for_client(site.master.core, BOB)._redact_other_users_work(sentence) == sentence


@pytest.mark.parametrize("target", ["alice_ui", "worker_url"])
async def test_application_cannot_register_another_web_ui(cluster, target: str) -> None:
    async with cluster() as site:
        site.ids["bobs"] = site.register("bob", getattr(site, target))
        for user in (BOB, OLGA):
            reply = await site.send(user, "web GET /proxy/{bobs}/json/")
            assert reply.status == 502 and b"does not report the application's id" in reply.body
        assert not site.alice_pages


async def test_page_is_requested_only_on_the_verified_connection(cluster) -> None:
    async with cluster() as site, spark_ui(site.ui_context(), lambda: site.ids["bobs"], close=True) as (url, pages):
        site.ids["bobs"] = site.register("bob", url)
        assert (await site.send(BOB, "web GET /proxy/{bobs}/jobs/")).status == 502 and not pages


async def test_kill_link_needs_a_confirmation(cluster) -> None:
    async with cluster() as site:
        for link in ("jobs/job/kill/?id=1", "stages/stage/%256bill/?id=1"):
            for destination in ("image", "empty", "document"):
                reply = await site.send(OLGA, f"web GET /proxy/{{app}}/{link}", headers={"Sec-Fetch-Dest": destination})
                assert reply.status == 403 and b'<form method="post">' in reply.body and b"alice" in reply.body
                assert reply.headers["Cross-Origin-Opener-Policy"] == "same-origin"
        assert not site.alice_pages


async def test_kill_link_needs_no_confirmation_without_separate_users(cluster) -> None:
    async with cluster(separate_users=False) as site:
        assert (await site.send(OLGA, "web GET /proxy/{app}/jobs/job/kill/?id=1")).status == 200


async def test_application_page_cannot_read_a_log_through_a_window(cluster) -> None:
    async with cluster() as site:
        for request, policy in (("web GET /proxy/{worker}/", "same-origin"), ("web GET /proxy/{app}/", "noopener-allow-popups")):
            assert (await site.send(OLGA, request)).headers["Cross-Origin-Opener-Policy"] == policy


def test_index_of_drivers_by_owner_survives_a_failover() -> None:
    core, now = Cluster(Policy()), Now(0, 0.0)
    outcomes = [
        core.handle_event(events.SubmitDriver(1, DriverDescription("command", argv=("a",), owner=name)), now) for name in ("bob", "", "bob")
    ]
    puts = {(put.kind, put.id): put for outcome in outcomes for put in outcome.writes}
    recovered, _ = Cluster.recover_from_records(Policy(), [StoredRecord(*key, put.record) for key, put in puts.items()], now)
    assert list(cluster_view_for_client(recovered, BOB).drivers) == list(core.drivers)[::2]


async def test_history_server_needs_the_grant(cluster) -> None:
    async with cluster() as site:
        site.write_users(replace(BOB, grants=("history",)))
        assert (await site.send(BOB, "web GET /history-server")).status == 302
        for end, status in (("jobs", 502), ("logs", 403), ("1/logs/", 403), ("%6cogs;a", 403)):
            assert (await site.send(BOB, "web GET /history-server/api/v1/applications/{app}/" + end)).status == status
        site.write_users(ALICE, OLGA, viewer := replace(BOB, role=Role.VIEWER))
        for user, status in ((viewer, 403), (OLGA, 502)):
            assert (await site.send(user, "web GET /history-server/api/v1/applications/{app}/logs")).status == status
        await site.send(ALICE, "rest POST /sparkd/v1/applications/{app}/kill")
        site.master.handle(events.UnregisterApplication(site.ids["app"]))
        pages = [(await site.send(user, "web GET /")).body.decode() for user in (ALICE, OLGA)]
        assert ">Stages<" not in pages[0] and f'href="/history-server/history/{site.ids["app"]}/stages/"' in pages[1]


async def test_master_determines_the_owner(cluster, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("DAEMON_SECRET", "hunter2")
    async with cluster() as site:
        for headers, owner in ((as_user(BOB), "bob"), (as_user(OLGA), "olga"), (bearer(sub="airflow"), "shared")):
            await site.client.rest("/sparkd/v1/drivers", "POST", json={"description": COMMAND, "request_id": "daily"}, headers=headers)
            body = SPARK_SUBMISSION | {"sparkProperties": {"a": "{{DAEMON_SECRET}}"}, "owner": "alice"}
            await site.client.rest("/v1/submissions/create", "POST", json=body, headers=headers)
            own, spark = (driver.description for driver in list(site.master.core.drivers.values())[-2:])
            assert (own.kind, own.owner, spark.owner) == ("command", owner, owner)
            assert (spark.properties["a"] == "hunter2") == (owner != "bob")
        for field in ({"owner": "alice"}, {"heap_mb": 1}):
            assert (await site.send(BOB, "rest POST /sparkd/v1/drivers", json={"description": COMMAND | field})).status == 400


async def test_submitter_without_a_secret_does_not_become_the_shared_user(cluster) -> None:
    async with cluster() as site:
        site.write_users(bob := User("bob", Role.SUBMITTER))
        await site.send(bob, "rest POST /sparkd/v1/drivers", json={"description": COMMAND})
        assert [description.owner for description, _ in site.master.submitted] == ["bob"]


def test_error_for_a_plain_token_after_the_shared_user_is_retired() -> None:
    with pytest.raises(Denied, match=r"spark_shared_secret_enabled.*listed user"):
        authorize_new_work({}, "shared", "")


async def test_submitter_needs_separate_users(cluster) -> None:
    async with cluster(separate_users=False) as site:
        for request in ("web GET /", "rest GET /sparkd/v1/drivers", "rest POST /v1/submissions/create"):
            reply = await site.send(ALICE, request)
            assert reply.status == 403 and b"spark_separate_users" in reply.body


class TestManagers:
    MANAGER = replace(BOB, manages=("alice",))

    async def test_reads_and_kills(self, cluster, monkeypatch: pytest.MonkeyPatch) -> None:
        monkeypatch.setattr("sparkd.http.ui.stderr_cache.WAIT_S", NEVER_S)
        async with cluster() as site:
            site.write_users(ALICE, self.MANAGER)
            for request, expected in {
                "rest GET /sparkd/v1/jobs": "alice-app",
                "rest GET /sparkd/v1/schedules": "alice-nightly",
                "web GET /schedule/?name=alice-nightly": "0 2 * * *",
                "web GET /driver/?driverId={driver}": "driver/kill/",
                "web GET /driver/?driverId={failed}": "output of {failed}",
                "web GET /json/activedrivers": "{queued}",
                "web GET /proxy/{app}/jobs/": "page of {app}",
                "web POST /proxy/{app}/jobs/job/kill/ id=1": "page of {app}",
                "web GET /proxy/{worker}/logPage/?appId={app}&executorId=0": "output of {app}",
                "rest GET /v1/submissions/status/{driver}": "driverState",
                "rest POST /v1/submissions/kill/{queued}": '"success" : true',
                "rest POST /sparkd/v1/applications/{app}/kill": "Kill request",
            }.items():
                reply = await site.send(BOB, request)
                assert reply.status == 200 and expected.format(**site.ids) in reply.body.decode(), request
            assert (await site.send(BOB, "web POST /driver/kill/ id={driver}&terminate=true")).status == 303
            assert site.master.core.drivers[site.ids["driver"]].kill_requested

    async def test_no_route_shows_arguments_or_settings(self, cluster) -> None:
        private = {"argv": ("load", "private-argument"), "environment": {"A": "private-variable"}, "properties": {"a": "private-property"}}
        async with cluster() as site:
            site.write_users(ALICE, self.MANAGER)
            description = DriverDescription("command", cores=1, memory_mb=512, owner="alice", **private)
            site.ids["driver"] = site.master.handle(events.SubmitDriver(1, description)).id
            schedule = Schedule("alice-nightly", "0 2 * * *", "UTC", {"kind": "command", **private}, owner="alice")
            site.master.handle(events.ChangeSchedule(schedule.name, schedule))
            own = (await site.send(ALICE, "web GET /driver/?driverId={driver}")).body
            assert b"private-argument" in own and b"private-property" in own
            for route, paths in TABLE.items():
                server, method, _ = route.split()
                for path in paths if method in ("GET", "*") else ():
                    await site.send(ALICE, f"{server} GET {path}")  # This request fills the cache with the owner's view.
                    assert b"private-" not in (await site.send(BOB, f"{server} GET {path}")).body, path
            overview = (await site.send(BOB, "web GET /")).body.decode()
            assert site.ids["driver"] in overview and "bob-argument" in overview and "alice-argument" not in overview

    async def test_files_history_and_the_environment_page_stay_closed(self, cluster) -> None:
        pages = ("environment/", "%65nvironment/", "%2565nvironment/", "api/v1/applications/{app}/environment")
        async with cluster() as site:
            site.write_users(ALICE, self.MANAGER)
            requests = [f"web {method} /proxy/{{app}}/{page}" for method in ("GET", "POST") for page in pages]
            for request in (*requests, "web GET /history-server", "web GET /proxy/{worker}/"):
                assert (await site.send(BOB, request)).status == 403, request
            assert b"Only a job's owner" in (await site.send(BOB, "rest GET /sparkd/v1/drivers/{failed}/files")).body
            assert not site.alice_pages
            assert (await site.send(ALICE, "web GET /proxy/{app}/environment/")).status == 200

    async def test_is_neither_transitive_nor_mutual(self, cluster) -> None:
        carol = User("carol", Role.SUBMITTER, account="spark-carol", secret="carol's secret", manages=("bob",))
        async with cluster() as site:
            site.write_users(ALICE, self.MANAGER, carol)
            for user, owners in ((carol, {"bob"}), (ALICE, {"alice"}), (BOB, {"alice", "bob"})):
                assert {row["owner"] for row in (await site.send(user, "rest GET /sparkd/v1/drivers")).json["drivers"]} == owners
            assert (await site.send(carol, "rest POST /sparkd/v1/drivers/{driver}/kill")).status == 404

    async def test_pages_list_the_drivers_of_both_users_once(self, cluster) -> None:
        async with cluster() as site:
            site.write_users(ALICE, self.MANAGER)
            for owner in ("alice", "bob", "alice"):
                site.submit(owner)
            expected, listed, after = [*site.master.core.drivers, site.ids["failed"]], [], ""
            for _ in expected:
                page = (await site.send(BOB, f"rest GET /sparkd/v1/drivers?limit=1{after}")).json
                listed += [row["id"] for row in page["drivers"]]
                after = f"&after={page['next']}"
            assert listed == expected

    async def test_access_ends_with_the_entry(self, cluster, monkeypatch: pytest.MonkeyPatch) -> None:
        monkeypatch.setattr("sparkd.http.ui.master_pages.SAME_S", NEVER_S)
        async with cluster() as site:
            for bob, status in ((self.MANAGER, 200), (BOB, 404)):
                site.write_users(ALICE, bob)
                for request in ("web GET /driver/?driverId={driver}", "rest GET /sparkd/v1/drivers/{driver}"):
                    assert (await site.send(BOB, request)).status == status, request

    async def test_an_operators_viewer_token_operates_nothing(self, cluster) -> None:
        async with cluster() as site:
            site.write_users(ALICE, replace(OLGA, manages=("alice",)))
            headers = as_user(OLGA, role="viewer")
            assert (await site.send(OLGA, "rest POST /sparkd/v1/drivers/{driver}/kill", headers=headers)).status == 403
            assert (await site.send(OLGA, "web GET /proxy/{app}/environment/", headers=headers)).status == 200


class TestUploads:
    async def submit(self, site: Site, user: User, upload: dict[str, object] = UPLOAD) -> Reply:
        return await site.send(user, "rest POST /sparkd/v1/drivers", json={"description": COMMAND | {"uploads": [upload]}})

    async def test_hash_gives_no_access(self, cluster) -> None:
        async with cluster() as site:
            before, path = await self.submit(site, BOB), f"/sparkd/v1/uploads/{DIGEST}"
            assert (await site.send(ALICE, f"rest PUT {path}", data=DATA)).status == 200
            assert (await self.submit(site, ALICE)).status == 200
            after = await self.submit(site, BOB)
            assert (after.status, after.body) == (409, before.body)
            worker = {"Authorization": authorization_header(site.master.settings.cluster_secret, "GET", path)}
            assert (await site.client.rest(path, headers=worker)).body == DATA
            await site.send(BOB, f"rest PUT {path}", data=DATA)
            assert (await self.submit(site, BOB)).status == 200

    async def test_user_cannot_fill_the_store(self, cluster) -> None:
        async with cluster(uploads=UploadSettings(100_000, 1_000_000, 0)) as site:

            async def put(user: User, number: int) -> int:
                data = bytes([number]) * 100_000
                return (await site.send(user, f"rest PUT /sparkd/v1/uploads/{hashlib.sha256(data).hexdigest()}", data=data)).status

            assert [await put(user, number) for number, user in enumerate((BOB, BOB, BOB, ALICE))] == [200, 200, 507, 200]

    def test_only_files_in_use_count(self) -> None:
        now = [0.0]
        claims = Claims(UploadSettings(1 << 20, 1 << 20), lambda: now[0])
        claims.claim_files("bob", {"a": 1 << 20})
        assert (
            claims.quota_exceeded_error("bob", {"b": 1})
            and not claims.quota_exceeded_error("bob", {"a": 1 << 20})
            and claims.find_unclaimed_files("bob", {"a": 1})
        )
        now[0] += GRACE_S + 1
        assert not claims.quota_exceeded_error("bob", {"b": 1}) and not claims.find_unclaimed_files("bob", {"a": 1 << 20})


class TestCredentials:
    def test_release_0_2_0_rejects_a_user_token(self) -> None:
        for user in (ALICE, OLGA):
            with pytest.raises(WrongSignature):
                verify_token(token(user), KEY, 0)

    @pytest.mark.parametrize(
        ("given", "expected"),
        [
            (token(ALICE), Identity("alice", Role.SUBMITTER)),
            (token(ALICE, role="operator", sub="olga"), Identity("alice", Role.SUBMITTER)),
            (token(ALICE, role="viewer"), None),
            (token(OLGA), Identity("olga", Role.OPERATOR)),
            (token(OLGA, role="viewer"), Identity("olga", Role.VIEWER)),
            (token(replace(ALICE, secret="old")), None),
            (token(BOB), None),
            (sign({"sub": "alice"}, KEY, "user:alice"), None),
            (sign({"sub": "alice", "role": "submitter"}, KEY), None),
            (sign({"sub": "alice", "role": "operator"}, KEY), None),
            (sign({"sub": "olga"}, KEY), None),
            (sign({"sub": "bob"}, KEY), None),
            (sign({"sub": "airflow"}, KEY), Identity("airflow", Role.OPERATOR)),
        ],
        ids=lambda _: "",
    )
    def test_tokens(self, given: str, expected: Identity | None) -> None:
        listed = parse_users_file(f"{format_user_line(ALICE)}\n{format_user_line(OLGA)}\nbob::removed")
        found = Authenticator(RestSettings(token_key=KEY), listed=lambda: listed).identify_client("", {"Authorization": f"Bearer {given}"})
        assert (None if isinstance(found, Rejection) else found) == expected

    async def test_cached_credentials_follow_the_users_file(self, cluster) -> None:
        async with cluster() as site:
            alice = replace(ALICE, password_hash=user_line("alice", "password", "").split(":")[1])
            site.write_users(alice, BOB)
            assert (await site.client.web("/", headers=basic("bob", "password"))).status == 401
            login = await site.client.web("/login", "POST", data="name=alice&password=password")
            credentials = (as_user(alice), {"Cookie": login.headers["Set-Cookie"].partition(";")[0]}, basic("alice", "password"))
            for users, expected in (
                ((replace(alice, role=Role.OPERATOR),), [200, 200, 200]),
                ((alice,), [403, 403, 403]),
                ((replace(alice, role=Role.OPERATOR, secret="next generation"),), [403, 401, 200]),
                ((BOB,), [403, 401, 401]),
            ):
                site.write_users(*users)
                assert [(await site.client.web("/metrics", headers=headers)).status for headers in credentials] == expected

    async def test_new_salt_ends_the_token_and_session_of_a_viewer(self, cluster):
        async with cluster() as site:
            vera = User("vera", Role.VIEWER, user_line("vera", "password", "").split(":")[1], salt="01")
            site.write_users(vera)
            login = await site.client.web("/login", "POST", data="name=vera&password=password")
            credentials = (as_user(vera), {"Cookie": login.headers["Set-Cookie"].partition(";")[0]})
            for salt, expected in (("01", [200, 200]), ("0202", [403, 401])):
                site.write_users(replace(vera, salt=salt))
                assert [(await site.client.web("/metrics", headers=headers)).status for headers in credentials] == expected

    def test_command_issues_a_user_token(self, tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]) -> None:
        for name, text in (("key", base64.urlsafe_b64encode(KEY).decode()), ("users", format_user_line(ALICE))):
            (tmp_path / name).touch(0o600)
            (tmp_path / name).write_text(text)
        options = (f"rest.keyFile={tmp_path}/key", f"web.usersFile={tmp_path}/users", "separateUsers=true")
        monkeypatch.setenv("SPARK_MASTER_OPTS", " ".join(f"-Dspark.sparkd.{option}" for option in options))
        assert cli.run(["token", "--subject", "alice"]) == 0
        gate = Authenticator(RestSettings(token_key=KEY), listed=lambda: parse_users_file(format_user_line(ALICE)))
        assert gate.identify_client("", {"Authorization": f"Bearer {capsys.readouterr().out.strip()}"}) == Identity("alice", Role.SUBMITTER)
        for subject, role in (("alice", "operator"), ("alice", "viewer"), ("carol", "submitter")):
            assert cli.run(["token", "--subject", subject, "--role", role]) == 2
        (tmp_path / "users").write_text(format_user_line(User("vera", Role.VIEWER)))
        assert cli.run(["token", "--subject", "vera"]) == 0
        viewers = capsys.readouterr().out.strip()
        assert verify_token_against_users(viewers, KEY, parse_users_file("vera::viewer")).identity == Identity("vera", Role.VIEWER)
        with pytest.raises(WrongSignature):  # The users file has no line for a removed viewer.
            verify_token_against_users(viewers, KEY, parse_users_file(""))
