"""sparkd's JSON API, /sparkd/v1/ on the REST port, for operations that Spark's REST protocol lacks.

POST drivers {"description": DriverDescription, "request_id": ""} -> {"id", "message"}; GET drivers; GET drivers/<id>;
POST drivers/<id>/kill {"give_up": false}; POST applications/<id>/kill; GET workers, applications, explain/<id>, defaults, leader, state.
The response to a repeated request_id also has "existing": true, and "submitted_ms", which is null if the driver's record was dropped.
A submission's response and a driver's status have "warning" if the job cannot run. POST dry-run {"description"} only checks that.
GET jobs?name=TEXT&user=USER&queue=QUEUE&state=STATE&last=N pairs drivers with their applications (job_listing.py).
GET drivers and GET applications accept ?limit=N&after=CURSOR&state=STATE (paging.py).
GET logs/<id>?stream=stdout&offset=N&length=N, with attempt=N for a driver or executor=N for an application (log_relay.py).
A long poll adds &wait=SECONDS&state=STATE&stdout=SIZE&stderr=SIZE.
GET progress?id=ID&id=ID&wait=SECONDS returns the links and the running stages of jobs (progress.py).
Errors are {"error": message, ...}. A submission gets 429 when the queue or the store is at its limit.
POST revocations {"token"} or {"id"} or {"subject"} -> {"message", "subject", "role", "separate_users"}; GET revocations.
uploads.py describes the routes below uploads, and submissions with files. file_relay.py describes GET drivers/<id>/files.
monitoring/report.py describes GET health, and schedule_routes.py the routes below schedules.
A master that is not the leader responds with 503, its `status` and the `leader` address (or null). A failed write gets 503 with `retry`.
After either 503, a client can safely repeat a submission that has a request_id. A submission without a request_id is safe to repeat only
if the response has `uncertain: false`, which means that nothing was stored.
"""

from __future__ import annotations

import dataclasses
import functools
from collections.abc import AsyncIterator, Callable, Mapping
from urllib.parse import unquote

import aiohttp
from aiohttp import web

from .. import audit
from ..config.files import FileProblem
from ..core import uploads as upload_rules
from ..core.cluster import Cluster
from ..core.effects import Answer
from ..core.ownership import folded
from ..core.schedule_records import REQUEST_PREFIX
from ..core.states import ApplicationState, MasterStatus
from ..core.submitter import user_of
from ..core.values import Json
from ..core.visibility import visible
from ..errors import NotAlive, NotDurable, ScheduleError
from ..uploads.store import directory_of
from ..util.clock import wall_ms
from ..util.http_headers import USER_HEADER
from . import log_relay, scope, views
from .descriptions import BadDescription, parse_description
from .file_relay import FileRelay
from .interfaces import MasterInterface, once_stored
from .job_listing import encode_jobs
from .json_body import Chunks, JsonBody
from .log_saver import LogSaver
from .monitoring.report import HealthReport
from .pacing import Pacer, pacer_of
from .paging import parse_selection
from .progress import ProgressSource, progress_of
from .responses import BadBody, Handler, address_json, epoch_json, json_response, parse_json, read_body, stored, stored_steps
from .schedule_routes import ScheduleRoutes
from .security import revocations
from .security.access import identity_of
from .security.auth import Authenticator
from .steps import Steps, finish
from .uploads import Uploads

PREFIX = "/sparkd/v1"
REQUEST_ID_LIMIT = 128  # characters
GATE = web.AppKey("gate", Authenticator)
HEALTH = web.AppKey("health", HealthReport)


def not_alive(refusal: NotAlive, daemon: MasterInterface) -> web.Response:
    """Return the 503 response of a master that is not the leader.

    The body has the master's status, the leader's address, and `uncertain`, which is true if the request may have been stored.
    """
    trouble = daemon.coordination().get("trouble")
    text = f"{refusal}: {trouble}" if trouble else str(refusal)
    body = {"error": text, "status": str(refusal.status), "epoch": epoch_json(daemon.epoch()), "leader": address_json(refusal.leader)}
    return json_response({**body, "uncertain": refusal.uncertain}, 503)


def error(text: str, status: int, **more: Json) -> web.Response:
    """Return an error as JSON."""
    return json_response({"error": text, **more}, status)


def add_master_api(app: web.Application, daemon: MasterInterface) -> None:
    """Add the API routes under PREFIX."""
    api = _Api(daemon, pacer_of(app), progress_of(app, daemon))
    app.cleanup_ctx.extend((api.worker_connections, api.uploads.running, LogSaver(daemon, api.uploads).running))
    uploaded = f"uploads/{{digest:{upload_rules.DIGEST.pattern}}}"
    for method, path, handler in (
        ("POST", "drivers", api.submit),
        ("POST", "dry-run", api.dry_run),
        ("GET", "jobs", api.jobs),
        ("GET", "drivers", api.drivers),
        ("GET", "drivers/{id}", stored(daemon, api.driver)),
        ("GET", "drivers/{id}/files", api.files),
        ("POST", "drivers/{id}/kill", api.kill),
        ("GET", "workers", api.workers),
        ("GET", "applications", api.applications),
        ("POST", "applications/{id}/kill", api.kill_application),
        ("GET", "explain/{id}", stored_steps(daemon, api.explain)),
        ("GET", "logs/{id}", api.logs),
        ("GET", "progress", api.progress),
        ("GET", "schedules", stored_steps(daemon, api.schedules.list)),
        ("GET", "schedules/{name}", stored(daemon, api.schedules.show)),
        ("PUT", "schedules/{name}", api.schedules.deploy),
        ("DELETE", "schedules/{name}", api.schedules.delete),
        ("POST", "schedules/{name}/pause", api.schedules.pause),
        ("POST", "schedules/{name}/resume", api.schedules.resume),
        ("POST", "schedules/{name}/runs", api.schedules.run),
        ("POST", "schedules/{name}/cancel", api.schedules.cancel),
        ("POST", "revocations", api.revoke),
        ("GET", "revocations", stored(daemon, api.revocations)),
        ("GET", "uploads", api.upload_limits),
        ("POST", "uploads", api.uploads.keep),
        ("GET", uploaded, api.uploads.serve),
        ("PUT", uploaded, api.upload),
        ("GET", "defaults", api.defaults),
        ("GET", "leader", api.leader),
        ("GET", "health", api.health),
        ("GET", "state", stored_steps(daemon, api.state)),
    ):
        app.router.add_route(method, f"{PREFIX}/{path}", _guarded(daemon, handler))
    app.router.add_route("*", "/sparkd/{rest:.*}", _unknown)


def _guarded(daemon: MasterInterface, handler: Handler) -> Handler:
    """Wrap a handler so that expected exceptions become JSON error responses."""

    @functools.wraps(handler)
    async def guarded(request: web.Request) -> web.StreamResponse:
        try:
            return await handler(request)
        except NotAlive as refusal:
            return not_alive(refusal, daemon)
        except NotDurable as refusal:
            return json_response({"error": str(refusal), "retry": True, "uncertain": refusal.uncertain}, 503, {"Retry-After": "1"})
        except BadBody as refusal:
            return error(str(refusal), refusal.status)
        except ScheduleError as refusal:
            return error(str(refusal), refusal.status, schedule=request.match_info["name"])
        except BadDescription as refusal:
            return error(str(refusal), 400)

    return guarded


async def _unknown(request: web.Request) -> web.Response:
    if not request.path.startswith(f"{PREFIX}/"):
        return error(f"Unknown version of sparkd's API: {request.path[:200]}. This master supports {PREFIX}/.", 404)
    return error(
        "Unknown endpoint or method. Try GET /sparkd/v1/state, or see docs/reference/rest-api.md.",
        404 if request.method in ("GET", "HEAD") else 405,
    )


class _Api:
    _session: aiohttp.ClientSession  # Set at startup by `worker_connections`.
    _long_poll_session: aiohttp.ClientSession

    def __init__(self, daemon: MasterInterface, pacer: Pacer, progress: ProgressSource) -> None:
        self.daemon = daemon
        self._pacer = pacer
        self._progress = progress
        self.uploads = Uploads(daemon)
        self.schedules = ScheduleRoutes(daemon, self.uploads, self.cluster, self._body)
        self._files = FileRelay(daemon.settings)
        self._long_polls = log_relay.long_poll_slots(daemon.settings.rest.max_connections)

    async def worker_connections(self, _: web.Application) -> AsyncIterator[None]:
        async with log_relay.new_session() as self._session, log_relay.new_session(long_polls=True) as self._long_poll_session:
            yield

    def cluster(self) -> Cluster:
        """Return the cluster state. Raises NotAlive if this master is not the leader."""
        cluster, status = self.daemon.cluster(), self.daemon.status()
        if cluster is None or status is MasterStatus.STANDBY:
            raise NotAlive(status, self.daemon.leader())
        return cluster

    def visible(self, request: web.Request) -> Cluster:
        """Return the cluster state as the client may see it. Raises NotAlive."""
        return visible(self.cluster(), identity_of(request))

    async def submit(self, request: web.Request) -> web.Response:
        body = await self._body(request, {"description", "request_id", "single_copy"})
        request_id = body.get("request_id", "")
        if not isinstance(request_id, str) or len(request_id) > REQUEST_ID_LIMIT or not request_id.isprintable():
            raise BadBody(400, f"request_id: must be a string of at most {REQUEST_ID_LIMIT} printable characters")
        if request_id.startswith(REQUEST_PREFIX):
            raise BadBody(400, f"request_id: the prefix {REQUEST_PREFIX} is reserved for the runs of schedules; choose another id")
        claimed = unquote(request.headers.get(USER_HEADER, ""))
        description = scope.submitted(self.daemon, request, parse_description(body.get("description")), claimed)
        if description.uploads and self.cluster().requests.get(request_id, description.owner) is None:
            pending = await self.uploads.check(self.cluster(), description.uploads, body.get("single_copy") is True, description.owner)
            if pending is not None:
                return pending
        answer = await self.daemon.submit(description, request_id)
        if answer.existing:
            cluster = self.daemon.cluster()
            driver = cluster.driver(answer.id) if cluster is not None else None
            submitted_ms = driver.submitted_ms if driver is not None else None
            return json_response({"id": answer.id, "message": answer.message, "existing": True, "submitted_ms": submitted_ms})
        cluster = self.daemon.cluster()
        if answer.ok and cluster is not None:
            answer = dataclasses.replace(answer, warning=f"{answer.warning} {cluster.executor_warning(answer.id, ())}".strip())
        return _to_response(answer, 429 if answer.full else 409)

    async def dry_run(self, request: web.Request) -> web.Response:
        body = await self._body(request, {"description"})
        description = scope.submitted(self.daemon, request, parse_description(body.get("description")), "")
        return _to_response(self.daemon.check_submission(description), 409)

    async def defaults(self, _: web.Request) -> web.Response:
        try:
            # A client of 0.7.0 fails without `older_master`.
            return json_response({"properties": self.daemon.job_defaults(), "older_master": ""})
        except FileProblem as problem:
            return error(f"The cluster's defaults cannot be used: {problem}", 409)

    async def upload(self, request: web.Request) -> web.Response:
        self.cluster()  # A standby must store nothing, because it may not have read the revocation of the client's token yet.
        return await self.uploads.receive(request)

    async def upload_limits(self, _: web.Request) -> web.Response:
        return json_response(self.uploads.describe(self.cluster()))

    async def _listing(self, request: web.Request, encode: Callable[[Cluster, int | None], Steps[JsonBody]]) -> web.StreamResponse:
        """Respond with a list of jobs, drivers, workers or applications. Raises NotAlive if this master is not the leader.

        `encode` builds the body from the cluster state and a size limit in bytes.
        """

        async def build(max_bytes: int | None) -> Chunks:
            return (await self._pacer.run_stored(self.daemon, lambda: encode(self.visible(request), max_bytes))).chunks()

        return await self._pacer.send_json(request, build)

    async def jobs(self, request: web.Request) -> web.StreamResponse:
        return await self._listing(request, lambda cluster, max_bytes: encode_jobs(cluster, request.query, wall_ms(), max_bytes))

    async def drivers(self, request: web.Request) -> web.StreamResponse:
        selection = parse_selection(request.query)
        return await self._listing(request, lambda cluster, max_bytes: views.driver_listing(cluster, selection, max_bytes))

    def driver(self, request: web.Request) -> web.Response:
        driver_id = request.match_info["id"]
        found = views.driver(self.visible(request), driver_id)
        if found is None:
            return error(f"Driver {driver_id} was not found.", 404, id=driver_id)
        return json_response(found)

    async def kill(self, request: web.Request) -> web.Response:
        body = await self._body(request, {"give_up", "lost_attempts"}, optional=True)
        for name, value in body.items():
            if not isinstance(value, bool):
                raise BadBody(400, f"{name}: must be true or false")
        give_up = bool(body.get("give_up"))
        driver_id = request.match_info["id"]
        if not body.get("lost_attempts"):
            answer = await scope.kill_driver(self.daemon, request, driver_id, give_up)
        elif give_up:
            raise BadBody(400, "give_up and lost_attempts cannot be used together, because give_up also kills a running attempt")
        else:
            answer = await scope.give_up_lost_attempts(self.daemon, request, driver_id)
        cluster = scope.cluster_of(self.daemon, request)
        known = answer.ok or cluster is None or cluster.driver(driver_id) is not None
        return _to_response(answer, 409 if known else 404)

    async def workers(self, request: web.Request) -> web.StreamResponse:
        return await self._listing(request, views.worker_listing)

    async def applications(self, request: web.Request) -> web.StreamResponse:
        selection = parse_selection(request.query)
        return await self._listing(request, lambda cluster, max_bytes: views.application_listing(cluster, selection, max_bytes))

    async def kill_application(self, request: web.Request) -> web.Response:
        await self._body(request, set(), optional=True)
        app_id = request.match_info["id"]
        answer = await scope.kill_application(self.daemon, request, app_id)
        cluster = scope.cluster_of(self.daemon, request)
        completed = cluster.completed_applications.get(app_id) if cluster is not None else None
        if not answer.ok and completed is not None and completed.state is ApplicationState.KILLED:
            # The application was already killed. Report success, because the client may be repeating its request after a failover.
            return json_response({"id": app_id, "message": f"Application {app_id} was killed."})
        known = completed is not None or cluster is None or app_id in cluster.applications
        return _to_response(answer, 409 if known else 404)

    def explain(self, request: web.Request) -> Steps[web.Response]:
        entity, cluster = request.match_info["id"], self.visible(request)
        sentences = cluster.explain(entity, (yield from views.drivers_ahead(self.cluster(), entity)))
        if not sentences:
            return error(f"No driver, worker or application has the id {entity}.", 404, id=entity)
        return json_response({"id": entity, "sentences": list(sentences)})

    async def logs(self, request: web.Request) -> web.Response:
        def locate() -> log_relay.Source:
            return log_relay.locate(self.visible(request), request.match_info["id"], request.query)

        wanted, wait = log_relay.parse_range(request.query), log_relay.parse_wait(request.query)
        if wait and not self._long_polls.locked():
            async with self._long_polls:
                await log_relay.wait_for_change(self._long_poll_session, self.daemon, locate, wait)
        source, settings = await once_stored(self.daemon, locate), self.daemon.settings
        return json_response(await log_relay.log_json(self._session, settings.web.tls, source, wanted, directory_of(settings)))

    async def progress(self, request: web.Request) -> web.Response:
        cluster = self.visible(request)
        ids = request.query.getall("id", [])
        wait = log_relay.parse_wait(request.query)
        if wait is None or self._long_polls.locked():
            return json_response(await self._progress.describe(cluster, ids, 0))
        async with self._long_polls:
            return json_response(await self._progress.describe(cluster, ids, wait.seconds))

    async def files(self, request: web.Request) -> web.StreamResponse:
        return await self._files.serve(request, self.visible(request), self._long_poll_session)

    async def revoke(self, request: web.Request) -> web.Response:
        body = await self._body(request, set(revocations.FIELDS))
        has_provider = self.daemon.settings.oidc is not None
        revocation, response = revocations.requested(body, request.app[GATE], audit.current().name, wall_ms(), single_sign_on=has_provider)
        result: audit.Result = "unknown"
        try:
            await self.daemon.revoke(revocation)
            result = "accepted"
        finally:
            audit.record("revoke", f"{revocation.kind}:{revocation.name}", result)
        schedules = self._schedules_of(revocation.name) if revocation.kind == "subject" else []
        return json_response(response | {"separate_users": self.daemon.settings.separate_users, "schedules": schedules})

    def _schedules_of(self, subject: str) -> list[str]:
        """Return the names of the schedules that a subject owns or has submitted. A revocation does not stop them."""
        schedules = self.cluster().schedules.values()
        return sorted(one.name for one in schedules if folded(subject) in (folded(one.owner), folded(user_of(one.submitted_by))))

    def revocations(self, _: web.Request) -> web.Response:
        listed = sorted((one for one in self.cluster().revocations.values() if one.kind in ("token", "subject")), key=lambda one: one.at_ms)
        return json_response({"revocations": [{"kind": one.kind, "name": one.name, "at_ms": one.at_ms, "by": one.by} for one in listed]})

    async def leader(self, _: web.Request) -> web.Response:
        status = self.daemon.status()
        body = {"status": str(status), "epoch": epoch_json(self.daemon.epoch()), "leader": address_json(self.daemon.leader())}
        return json_response({**body, "masters": [address_json(master) for master in self.daemon.masters()]})

    async def health(self, request: web.Request) -> web.Response:
        return json_response(await request.app[HEALTH].read())

    def state(self, request: web.Request) -> Steps[web.Response]:
        return json_response((yield from _summary_steps(self.daemon, scope.cluster_of(self.daemon, request), scope.sees_all(request))))

    async def _body(self, request: web.Request, known: set[str], optional: bool = False) -> Mapping[str, Json]:
        """Return the JSON body. Raises BadBody if it has a field that is not in `known`, and NotAlive if this master is not the leader."""
        status = self.daemon.status()
        if status is not MasterStatus.ALIVE:
            raise NotAlive(status, self.daemon.leader())
        raw = await read_body(request, self.daemon.settings.rest.max_body_bytes)
        if optional and not raw:
            return {}
        body = parse_json(raw)
        if not isinstance(body, dict):
            raise BadBody(400, "The request body must be a JSON object.")
        unknown = sorted(set(body) - known)
        if unknown:
            raise BadBody(400, f"{unknown[0][:64]}: unknown field; valid fields: {', '.join(sorted(known))}")
        return body


def _to_response(answer: Answer, refused: int) -> web.Response:
    if not answer.ok:
        return error(answer.message, refused, id=answer.id)
    remarks = {name: text for name, text in (("warning", answer.warning), ("note", answer.note)) if text}
    return json_response({"id": answer.id, "message": answer.message, **remarks})


def summary(daemon: MasterInterface) -> Json:
    """Return the body of GET state: the master's status, election details, entity counts and quarantined records."""
    return finish(_summary_steps(daemon, daemon.cluster(), True))


def _summary_steps(daemon: MasterInterface, cluster: Cluster | None, sees_all: bool) -> Steps[Json]:
    status, quarantined = daemon.status(), daemon.set_aside() if sees_all else ()
    counts: dict[str, Json] | None = None
    if cluster is not None and status is not MasterStatus.STANDBY:
        counts = dataclasses.asdict((yield from views.count_steps(cluster))[0])
    return {
        "status": str(status),
        "since_ms": daemon.since_ms(),
        "epoch": epoch_json(daemon.epoch()),
        "me": address_json(daemon.address()),
        "leader": address_json(daemon.leader()),
        "masters": [address_json(master) for master in daemon.masters()],
        "coordination": dict(daemon.coordination()),
        "set_aside": [{"kind": item.kind, "id": item.id, "why": item.why, "where": item.where} for item in quarantined],
        "cluster": counts,
    }
