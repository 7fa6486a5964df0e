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
from ..core.ownership import normalize_email_case
from ..core.schedule_records import REQUEST_PREFIX
from ..core.states import ApplicationState, MasterStatus
from ..core.submitter import parse_submitter_name
from ..core.values import Json
from ..core.visibility import cluster_view_for_client
from ..errors import NotAlive, NotDurable, ScheduleError
from ..uploads.store import uploads_directory
from ..util.clock import unix_time_ms
from ..util.http_headers import USER_HEADER
from . import log_relay, scope, views
from .descriptions import BadDescription, parse_description
from .file_relay import FileRelay
from .interfaces import MasterInterface, build_and_wait_for_commit
from .job_listing import encode_jobs
from .json_body import Chunks, JsonBody
from .log_saver import LogSaver
from .monitoring.report import HealthReport
from .pacing import Pacer, get_or_create_pacer
from .paging import parse_paging_parameters
from .progress import ProgressSource, get_or_create_progress_source
from .responses import (
    BadBody,
    Handler,
    address_json,
    build_after_commit_handler,
    build_stepwise_after_commit_handler,
    epoch_json,
    json_response,
    parse_json,
    read_body,
)
from .schedule_routes import ScheduleRoutes
from .security import revocations
from .security.access import request_identity
from .security.auth import Authenticator
from .steps import Steps, run_to_completion
from .uploads import Uploads

PREFIX = "/sparkd/v1"
REQUEST_ID_LIMIT = 128  # characters
GATE = web.AppKey("gate", Authenticator)
HEALTH = web.AppKey("health", HealthReport)


def not_leader_response(refusal: NotAlive, daemon: MasterInterface) -> web.Response:
    """Return the 503 response of a master that is not the leader.

    The body has the master's status, the leader's address, and `uncertain`, which is true if the request may have been stored.
    """
    trouble = daemon.coordination_status().get("trouble")
    text = f"{refusal}: {trouble}" if trouble else str(refusal)
    body = {"error": text, "status": str(refusal.status), "epoch": epoch_json(daemon.epoch()), "leader": address_json(refusal.leader)}
    return json_response({**body, "uncertain": refusal.uncertain}, 503)


def error_response(text: str, status: int, **more: Json) -> web.Response:
    """Return an error as JSON."""
    return json_response({"error": text, **more}, status)


def add_master_api_routes(app: web.Application, daemon: MasterInterface) -> None:
    """Add the API routes under PREFIX."""
    api = _Api(daemon, get_or_create_pacer(app), get_or_create_progress_source(app, daemon))
    app.cleanup_ctx.extend(
        (api.worker_sessions_context, api.uploads.retention_renewal_context, LogSaver(daemon, api.uploads).log_saving_context)
    )
    uploaded = f"uploads/{{digest:{upload_rules.DIGEST.pattern}}}"
    for method, path, handler in (
        ("POST", "drivers", api.submit_driver),
        ("POST", "dry-run", api.dry_run_submission),
        ("GET", "jobs", api.list_jobs),
        ("GET", "drivers", api.list_drivers),
        ("GET", "drivers/{id}", build_after_commit_handler(daemon, api.get_driver)),
        ("GET", "drivers/{id}/files", api.get_driver_files),
        ("POST", "drivers/{id}/kill", api.kill_driver),
        ("GET", "workers", api.list_workers),
        ("GET", "applications", api.list_applications),
        ("POST", "applications/{id}/kill", api.kill_application),
        ("GET", "explain/{id}", build_stepwise_after_commit_handler(daemon, api.explain_entity_state)),
        ("GET", "logs/{id}", api.get_logs),
        ("GET", "progress", api.get_job_progress),
        ("GET", "schedules", build_stepwise_after_commit_handler(daemon, api.schedules.list_schedules)),
        ("GET", "schedules/{name}", build_after_commit_handler(daemon, api.schedules.get_schedule)),
        ("PUT", "schedules/{name}", api.schedules.deploy_schedule),
        ("DELETE", "schedules/{name}", api.schedules.delete),
        ("POST", "schedules/{name}/pause", api.schedules.pause),
        ("POST", "schedules/{name}/resume", api.schedules.resume),
        ("POST", "schedules/{name}/runs", api.schedules.request_runs),
        ("POST", "schedules/{name}/cancel", api.schedules.cancel_queued_runs),
        ("POST", "schedules/{name}/dismiss", api.schedules.dismiss_failures),
        ("POST", "schedules/{name}/test-notification", api.schedules.send_test_notification),
        ("POST", "revocations", api.revoke_credential),
        ("GET", "revocations", build_after_commit_handler(daemon, api.list_revocations)),
        ("GET", "uploads", api.get_upload_limits),
        ("POST", "uploads", api.uploads.handle_replication_request),
        ("GET", uploaded, api.uploads.serve_file),
        ("PUT", uploaded, api.receive_upload),
        ("GET", "defaults", api.get_job_defaults),
        ("GET", "leader", api.get_leader),
        ("GET", "health", api.get_health_report),
        ("GET", "state", build_stepwise_after_commit_handler(daemon, api.get_master_state)),
    ):
        app.router.add_route(method, f"{PREFIX}/{path}", _wrap_with_error_responses(daemon, handler))
    app.router.add_route("*", "/sparkd/{rest:.*}", _handle_unknown_route)


def _wrap_with_error_responses(daemon: MasterInterface, handler: Handler) -> Handler:
    """Wrap a handler so that expected exceptions become JSON error responses."""

    @functools.wraps(handler)
    async def handle_and_convert_errors(request: web.Request) -> web.StreamResponse:
        try:
            return await handler(request)
        except NotAlive as refusal:
            return not_leader_response(refusal, daemon)
        except NotDurable as refusal:
            return json_response({"error": str(refusal), "retry": True, "uncertain": refusal.uncertain}, 503, {"Retry-After": "1"})
        except BadBody as refusal:
            return error_response(str(refusal), refusal.status)
        except ScheduleError as refusal:
            return error_response(str(refusal), refusal.status, schedule=request.match_info["name"])
        except BadDescription as refusal:
            return error_response(str(refusal), 400)

    return handle_and_convert_errors


async def _handle_unknown_route(request: web.Request) -> web.Response:
    if not request.path.startswith(f"{PREFIX}/"):
        return error_response(f"Unknown version of sparkd's API: {request.path[:200]}. This master supports {PREFIX}/.", 404)
    return error_response(
        "Unknown endpoint or method. Try GET /sparkd/v1/state, or see docs/reference/rest-api.md.",
        404 if request.method in ("GET", "HEAD") else 405,
    )


class _Api:
    _session: aiohttp.ClientSession  # Set at startup by `worker_sessions_context`.
    _long_poll_session: aiohttp.ClientSession

    def __init__(self, daemon: MasterInterface, pacer: Pacer, progress: ProgressSource) -> None:
        self.daemon = daemon
        self._pacer = pacer
        self._progress = progress
        self.uploads = Uploads(daemon)
        self.schedules = ScheduleRoutes(daemon, self.uploads, self.cluster_state_or_raise_not_leader, self._read_json_body)
        self._files = FileRelay(daemon.settings)
        self._long_polls = log_relay.create_long_poll_semaphore(daemon.settings.rest.max_connections)

    async def worker_sessions_context(self, _: web.Application) -> AsyncIterator[None]:
        async with (
            log_relay.new_worker_session() as self._session,
            log_relay.new_worker_session(long_polls=True) as self._long_poll_session,
        ):
            yield

    def cluster_state_or_raise_not_leader(self) -> Cluster:
        """Return the cluster state. Raises NotAlive if this master is not the leader."""
        cluster, status = self.daemon.cluster(), self.daemon.status()
        if cluster is None or status is MasterStatus.STANDBY:
            raise NotAlive(status, self.daemon.leader())
        return cluster

    def visible_cluster(self, request: web.Request) -> Cluster:
        """Return the cluster state as the client may see it. Raises NotAlive."""
        return cluster_view_for_client(self.cluster_state_or_raise_not_leader(), request_identity(request))

    async def submit_driver(self, request: web.Request) -> web.Response:
        body = await self._read_json_body(request, {"description", "request_id", "single_copy"})
        request_id = body.get("request_id", "")
        if not isinstance(request_id, str) or len(request_id) > REQUEST_ID_LIMIT or not request_id.isprintable():
            raise BadBody(400, f"request_id: must be a string of at most {REQUEST_ID_LIMIT} printable characters")
        if request_id.startswith(REQUEST_PREFIX):
            raise BadBody(400, f"request_id: the prefix {REQUEST_PREFIX} is reserved for the runs of schedules; choose another id")
        claimed = unquote(request.headers.get(USER_HEADER, ""))
        description = scope.add_submitter_and_owner(self.daemon, request, parse_description(body.get("description")), claimed)
        if (
            description.uploads
            and self.cluster_state_or_raise_not_leader().request_id_index.find_driver_id(request_id, description.owner) is None
        ):
            pending = await self.uploads.replicate_files_or_request_retry(
                self.cluster_state_or_raise_not_leader(), description.uploads, body.get("single_copy") is True, description.owner
            )
            if pending is not None:
                return pending
        answer = await self.daemon.submit(description, request_id)
        if answer.existing:
            cluster = self.daemon.cluster()
            driver = cluster.find_driver(answer.id) if cluster is not None else None
            submitted_ms = driver.submitted_ms if driver is not None else None
            return json_response({"id": answer.id, "message": answer.message, "existing": True, "submitted_ms": submitted_ms})
        cluster = self.daemon.cluster()
        if answer.ok and cluster is not None:
            answer = dataclasses.replace(answer, warning=f"{answer.warning} {cluster.driver_no_executors_warning(answer.id, ())}".strip())
        return _core_result_to_http_response(answer, 429 if answer.full else 409)

    async def dry_run_submission(self, request: web.Request) -> web.Response:
        body = await self._read_json_body(request, {"description"})
        description = scope.add_submitter_and_owner(self.daemon, request, parse_description(body.get("description")), "")
        return _core_result_to_http_response(self.daemon.check_submission(description), 409)

    async def get_job_defaults(self, _: web.Request) -> web.Response:
        try:
            return json_response({"properties": self.daemon.job_defaults()})
        except FileProblem as problem:
            return error_response(f"The cluster's defaults cannot be used: {problem}", 409)

    async def receive_upload(self, request: web.Request) -> web.Response:
        # A standby must store nothing, because it may not have read the revocation of the client's token yet.
        self.cluster_state_or_raise_not_leader()
        return await self.uploads.receive_file(request)

    async def get_upload_limits(self, _: web.Request) -> web.Response:
        return json_response(self.uploads.describe_limits_and_platforms(self.cluster_state_or_raise_not_leader()))

    async def _send_listing(self, request: web.Request, encode: Callable[[Cluster, int | None], Steps[JsonBody]]) -> web.StreamResponse:
        """Respond with a list of jobs, drivers, workers or applications. Raises NotAlive if this master is not the leader.

        `encode` builds the body from the cluster state and a size limit in bytes.
        """

        async def build_json_chunks(max_bytes: int | None) -> Chunks:
            return (
                await self._pacer.build_response_and_await_commit(self.daemon, lambda: encode(self.visible_cluster(request), max_bytes))
            ).to_chunks()

        return await self._pacer.send_json(request, build_json_chunks)

    async def list_jobs(self, request: web.Request) -> web.StreamResponse:
        return await self._send_listing(request, lambda cluster, max_bytes: encode_jobs(cluster, request.query, unix_time_ms(), max_bytes))

    async def list_drivers(self, request: web.Request) -> web.StreamResponse:
        selection = parse_paging_parameters(request.query)
        return await self._send_listing(request, lambda cluster, max_bytes: views.encode_driver_listing(cluster, selection, max_bytes))

    def get_driver(self, request: web.Request) -> web.Response:
        driver_id = request.match_info["id"]
        found = views.driver_details_json(self.visible_cluster(request), driver_id)
        if found is None:
            return error_response(f"Driver {driver_id} was not found.", 404, id=driver_id)
        return json_response(found)

    async def kill_driver(self, request: web.Request) -> web.Response:
        body = await self._read_json_body(request, {"give_up", "lost_attempts", "repeat_writes"}, optional=True)
        for name, value in body.items():
            if not isinstance(value, bool):
                raise BadBody(400, f"{name}: must be true or false")
        give_up = bool(body.get("give_up"))
        repeat_writes = bool(body.get("repeat_writes"))
        if repeat_writes and not give_up:
            raise BadBody(400, "repeat_writes requires give_up")
        driver_id = request.match_info["id"]
        if not body.get("lost_attempts"):
            answer = await scope.kill_driver(self.daemon, request, driver_id, give_up, repeat_writes)
        elif give_up:
            raise BadBody(400, "give_up and lost_attempts cannot be used together, because give_up also kills a running attempt")
        else:
            answer = await scope.give_up_lost_attempts(self.daemon, request, driver_id)
        cluster = scope.visible_cluster(self.daemon, request)
        known = answer.ok or cluster is None or cluster.find_driver(driver_id) is not None
        return _core_result_to_http_response(answer, 409 if known else 404)

    async def list_workers(self, request: web.Request) -> web.StreamResponse:
        return await self._send_listing(request, views.encode_worker_listing)

    async def list_applications(self, request: web.Request) -> web.StreamResponse:
        selection = parse_paging_parameters(request.query)
        return await self._send_listing(request, lambda cluster, max_bytes: views.encode_application_listing(cluster, selection, max_bytes))

    async def kill_application(self, request: web.Request) -> web.Response:
        await self._read_json_body(request, set(), optional=True)
        app_id = request.match_info["id"]
        answer = await scope.kill_application(self.daemon, request, app_id)
        cluster = scope.visible_cluster(self.daemon, request)
        completed = cluster.completed_applications.get(app_id) if cluster is not None else None
        if not answer.ok and completed is not None and completed.state is ApplicationState.KILLED:
            # The application was already killed. Report success, because the client may be repeating its request after a failover.
            return json_response({"id": app_id, "message": f"Application {app_id} was killed."})
        known = completed is not None or cluster is None or app_id in cluster.applications
        return _core_result_to_http_response(answer, 409 if known else 404)

    def explain_entity_state(self, request: web.Request) -> Steps[web.Response]:
        entity, cluster = request.match_info["id"], self.visible_cluster(request)
        sentences = cluster.explain_entity_state(
            entity, (yield from views.count_drivers_ahead(self.cluster_state_or_raise_not_leader(), entity))
        )
        if not sentences:
            return error_response(f"No driver, worker or application has the id {entity}.", 404, id=entity)
        return json_response({"id": entity, "sentences": list(sentences)})

    async def get_logs(self, request: web.Request) -> web.Response:
        def locate_log_source() -> log_relay.Source:
            return log_relay.locate_log_source(self.visible_cluster(request), request.match_info["id"], request.query)

        wanted, wait = log_relay.parse_range(request.query), log_relay.parse_long_poll_parameters(request.query)
        if wait and not self._long_polls.locked():
            async with self._long_polls:
                await log_relay.wait_for_output_or_state_change(self._long_poll_session, self.daemon, locate_log_source, wait)
        source, settings = await build_and_wait_for_commit(self.daemon, locate_log_source), self.daemon.settings
        return json_response(await log_relay.read_log_as_json(self._session, settings, source, wanted, uploads_directory(settings)))

    async def get_job_progress(self, request: web.Request) -> web.Response:
        cluster = self.visible_cluster(request)
        ids = request.query.getall("id", [])
        wait = log_relay.parse_long_poll_parameters(request.query)
        if wait is None or self._long_polls.locked():
            return json_response(await self._progress.fetch_progress_json(cluster, ids, 0))
        async with self._long_polls:
            return json_response(await self._progress.fetch_progress_json(cluster, ids, wait.seconds))

    async def get_driver_files(self, request: web.Request) -> web.StreamResponse:
        return await self._files.relay_driver_files(request, self.visible_cluster(request), self._long_poll_session)

    async def revoke_credential(self, request: web.Request) -> web.Response:
        body = await self._read_json_body(request, set(revocations.FIELDS))
        has_provider = self.daemon.settings.oidc is not None
        revocation, response = revocations.parse_revocation_request(
            body, request.app[GATE], audit.current_actor().display_name, unix_time_ms(), single_sign_on=has_provider
        )
        result: audit.Result = "unknown"
        try:
            await self.daemon.revoke(revocation)
            result = "accepted"
        finally:
            audit.record("revoke", f"{revocation.kind}:{revocation.name}", result)
        schedules = self._schedule_names_of_user(revocation.name) if revocation.kind == "subject" else []
        return json_response(response | {"separate_users": self.daemon.settings.separate_users, "schedules": schedules})

    def _schedule_names_of_user(self, subject: str) -> list[str]:
        """Return the names of the schedules that a subject owns or has submitted. A revocation does not stop them."""
        schedules = self.cluster_state_or_raise_not_leader().schedules.values()
        return sorted(
            one.name
            for one in schedules
            if normalize_email_case(subject)
            in (normalize_email_case(one.owner), normalize_email_case(parse_submitter_name(one.submitted_by)))
        )

    def list_revocations(self, _: web.Request) -> web.Response:
        listed = sorted(
            (one for one in self.cluster_state_or_raise_not_leader().revocations.values() if one.kind in ("token", "subject")),
            key=lambda one: one.at_ms,
        )
        return json_response({"revocations": [{"kind": one.kind, "name": one.name, "at_ms": one.at_ms, "by": one.by} for one in listed]})

    async def get_leader(self, _: web.Request) -> web.Response:
        status = self.daemon.status()
        body = {"status": str(status), "epoch": epoch_json(self.daemon.epoch()), "leader": address_json(self.daemon.leader())}
        return json_response({**body, "masters": [address_json(master) for master in self.daemon.masters()]})

    async def get_health_report(self, request: web.Request) -> web.Response:
        return json_response(await request.app[HEALTH].get_health_report())

    def get_master_state(self, request: web.Request) -> Steps[web.Response]:
        return json_response(
            (
                yield from _summarize_master_state_in_steps(
                    self.daemon, scope.visible_cluster(self.daemon, request), scope.may_read_all_work(request)
                )
            )
        )

    async def _read_json_body(self, request: web.Request, known: set[str], optional: bool = False) -> Mapping[str, Json]:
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


def _core_result_to_http_response(answer: Answer, refused: int) -> web.Response:
    if not answer.ok:
        return error_response(answer.message, refused, id=answer.id)
    remarks = {name: text for name, text in (("warning", answer.warning), ("note", answer.note)) if text}
    return json_response({"id": answer.id, "message": answer.message, **remarks})


def summarize_master_state(daemon: MasterInterface) -> Json:
    """Return the body of GET state: the master's status, election details, entity counts and quarantined records."""
    return run_to_completion(_summarize_master_state_in_steps(daemon, daemon.cluster(), True))


def _summarize_master_state_in_steps(daemon: MasterInterface, cluster: Cluster | None, sees_all: bool) -> Steps[Json]:
    status, quarantined = daemon.status(), daemon.quarantined_records() if sees_all else ()
    counts: dict[str, Json] | None = None
    if cluster is not None and status is not MasterStatus.STANDBY:
        counts = dataclasses.asdict((yield from views.count_entities_in_steps(cluster))[0])
    return {
        "status": str(status),
        "since_ms": daemon.status_since_ms(),
        "epoch": epoch_json(daemon.epoch()),
        "me": address_json(daemon.address()),
        "leader": address_json(daemon.leader()),
        "masters": [address_json(master) for master in daemon.masters()],
        "coordination": dict(daemon.coordination_status()),
        "set_aside": [{"kind": item.kind, "id": item.id, "why": item.why, "where": item.where} for item in quarantined],
        "cluster": counts,
    }
