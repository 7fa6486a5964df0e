"""The pages and forms of the master's web UI (port 8080).

Paths and parameters match Spark's, so that bookmarks and scripts keep working (org.apache.spark.deploy.master.ui.MasterWebUI, MasterPage,
ApplicationPage).
"""

from __future__ import annotations

import asyncio
import time
import weakref
from collections import Counter, OrderedDict
from collections.abc import Awaitable, Callable, Mapping, Sequence
from dataclasses import dataclass
from functools import partial
from http import HTTPStatus
from typing import Any, TypeVar
from urllib.parse import quote, urlsplit

from aiohttp import web

from ...core import diagnosis, executor_failures, expected_workers, job_options, measurements, writes
from ...core.cluster import Cluster
from ...core.effects import Answer
from ...core.entities import Application, Driver
from ...core.ownership import is_owner_or_admin, may_kill_or_pause_work, may_open_history_server
from ...core.states import MasterStatus
from ...errors import NotAlive, NotDurable, ScheduleError, interrupted_request_advice
from ...schedules.status import Status
from ...shared.secret_keys import redact_settings
from ...util.clock import unix_time_ms
from .. import scope, views, workers_file
from ..interfaces import MasterInterface
from ..jobs import Job, JobList, find_job, job_row
from ..live import add_leader_route, add_live_updates_route, build_master_status_event, masters_fingerprint
from ..log_relay import fetch_stderr_tail
from ..pacing import get_or_create_pacer
from ..progress import ProgressSource, get_or_create_progress_source
from ..responses import Handler, build_stepwise_after_commit_handler
from ..schedule_routes import list_statuses, visible_settings
from ..security.access import HISTORY_PATH, request_identity
from ..security.sessions import Sessions
from ..steps import Budget, Steps, map_in_steps, run_and_measure_time, run_to_completion
from . import attention, schedule_views
from . import formatting as ui_format
from . import guard as ui_guard
from . import header as ui_head
from . import views as ui_views
from .failure_causes import FailureCauses
from .filters import STATES, Filters
from .job_page import attempt_rows, find_driver_schedule_and_time
from .job_views import JobView, build_job_view, collect_alert_messages, estimate_job_view_cost, explain_queued_jobs
from .login import LoginPages
from .master_logs import MasterLogs
from .rendering import (
    Pages,
    add_static_route,
    parse_int_or_default,
    plain_text_response,
    read_form,
    redirect_to_trailing_slash,
    resolve_own_host_names,
)
from .schedule_forms import ERROR_HEADINGS, Form, ScheduleForms, schedule_page_path
from .stderr_cache import StderrCache
from .timeline import build_timeline
from .worker_pages import add_worker_routes

T = TypeVar("T")

#: A page is cached for at least this multiple of its rendering time. Rendering the page then uses at most a fifth of the leader's time.
REST_FACTOR = 4.0
#: Seconds after which a cached page expires even if the cluster is unchanged. Pages show durations, which would otherwise become stale.
SAME_S = 1.0
PAGES_KEPT = 8
#: A driver's page links to at most this many applications, newest first. A supervised driver starts a new application in each run.
LINKED_APPLICATIONS = 10
#: Each build of the overview queries at most this many drivers, because a few TLS handshakes cost as much as the page.
#: At the refresh interval in sparkd.js, all JOB_ROWS rows must be updated within progress.EXPIRY_S.
FETCHES_PER_PAGE = 5
#: Seconds that a job's page waits for the stages. After that, the page shows the previous stages or a placeholder.
STAGES_WAIT_S = 0.3

__all__ = ["add_master_routes", "add_worker_routes"]


def add_master_routes(app: web.Application, daemon: MasterInterface, sessions: Sessions | None = None) -> None:
    """Add the master's pages, forms, static files and live updates, and the login page if there are `sessions`."""
    web_settings = daemon.settings.web
    ui = MasterPages(daemon, Pages(web_settings, add_static_route(app)), get_or_create_progress_source(app, daemon))
    get_or_create_pacer(app)
    if sessions is not None:
        LoginPages(daemon, ui.pages, sessions).add_routes(app)
    app.router.add_get("/", ui.build_overview_handler())
    for path, page in (
        ("/app", ui.build_job_page_handler(ui.render_application_page, "appId")),
        ("/driver", ui.build_job_page_handler(ui.render_driver_page, "driverId")),
        ("/schedule", ui.build_page_handler(ui.render_schedule_page)),
    ):
        app.router.add_get(path, redirect_to_trailing_slash)
        app.router.add_get(path + "/", page)
    for path, form in (("/app/kill", ui.kill_application), ("/driver/kill", ui.kill_driver), ("/workers/kill", ui.decommission_workers)):
        app.router.add_post(path, form)
        app.router.add_post(path + "/", form)
    schedule_form = partial(ui.handle_form_if_allowed, ScheduleForms(daemon, ui.render_message_page).handle_form, schedule_page_path)
    for action in ERROR_HEADINGS:
        app.router.add_post(f"/schedule/{{name}}/{action}", schedule_form)
    MasterLogs(daemon, ui.pages).add_routes(app, ui.render_uncached_page)
    add_live_updates_route(app, partial(build_master_status_event, daemon), daemon.wait_for_change)
    add_leader_route(app, daemon)
    app.on_cleanup.append(lambda _: ui.stderr.close())
    app.on_cleanup.append(lambda _: ui.causes.close())
    if web_settings.proxy is not None or web_settings.tls or web_settings.users_file:
        from ..proxy.reverse_proxy import ReverseProxy  # Imported only when enabled, to keep startup fast.

        ReverseProxy(daemon).add_routes(app)


def _has_session(request: web.Request) -> bool:
    return request_identity(request).credential.startswith("session:")


def _may_kill(request: web.Request) -> bool:
    """Return whether the client may kill the work that it sees."""
    client = request_identity(request)
    return may_kill_or_pause_work(client, client.name)


def _may_read_arguments(request: web.Request, entity: Driver | Application) -> bool:
    return is_owner_or_admin(request_identity(request), entity.description.owner)


def _may_open_history_server(request: web.Request) -> bool:
    client = request_identity(request)
    return may_open_history_server(client, client.user)


def _select_table_page(request: web.Request, rows: Sequence[T], per_page: int, *parameters: str) -> ui_views.Page[T]:
    """Return the page of a table. The first of the query `parameters` that is present has the page number."""
    text = next((request.query[name] for name in parameters if name in request.query), None)
    return ui_views.paginate_rows(rows, parse_int_or_default(text, 1), per_page)


def _find_displayed_job(cluster: Cluster, entity_id: str) -> Job | None:
    """Return the job of a detail page. An application's page shows only that application, because a driver can have several."""
    application = cluster.find_application(entity_id)
    return Job(application, (application,)) if application is not None else find_job(cluster, entity_id)


def _job_page_path(prefix: str, _: web.Request, form: Form) -> str:
    return prefix + quote(form.get("id", [""])[0], safe="")


def _rejected_request_advice(error: NotAlive) -> str:
    """Return the sentence that says whether a rejected request may have taken effect."""
    return interrupted_request_advice(error) or " No action was taken."


@dataclass(frozen=True, slots=True)
class CachedPage:
    """A cached page and the state that it was rendered from. Times are in seconds."""

    status: MasterStatus
    cluster: weakref.ref[Cluster] | None  # A weak reference, so that the cluster state can be freed when leadership is lost.
    version: int
    at_s: float
    cost_s: float
    body: bytes
    headers: Mapping[str, str]
    code: int

    def is_cached_page_fresh(self, status: MasterStatus, cluster: Cluster | None, version: int, now_s: float) -> bool:
        """Return whether the cached page can be reused.

        A page is reused for SAME_S seconds if the cluster is unchanged. After a change, it is reused until its age reaches REST_FACTOR
        times its rendering time. A change of the master's status invalidates it immediately.
        """
        if status is not self.status or cluster is not (self.cluster() if self.cluster is not None else None):
            return False
        age_s = now_s - self.at_s
        return age_s < REST_FACTOR * self.cost_s or (version == self.version and age_s < SAME_S)


class MasterPages:
    """Request handlers for the master's web UI."""

    def __init__(self, daemon: MasterInterface, pages: Pages, progress: ProgressSource) -> None:
        self.daemon = daemon
        self.pages = pages
        self.progress = progress
        self.stderr = StderrCache(partial(fetch_stderr_tail, daemon))
        self.causes = FailureCauses(daemon)
        self._expected_hosts: set[str] | None = None
        self._cache: OrderedDict[tuple[object, ...], CachedPage] = OrderedDict()

    def build_page_handler(self, make: Callable[[web.Request], Steps[web.Response]]) -> Handler:
        """Return a request handler that builds a page with `make`.

        If the master loses leadership during the build, the page could show changes that were never saved. The page is then built again.
        """
        respond = build_stepwise_after_commit_handler(self.daemon, partial(self.get_or_build_page, make))

        async def handle_page(request: web.Request) -> web.StreamResponse:
            await self.pages.load_templates()
            return await respond(request)

        return handle_page

    def build_overview_handler(self) -> Handler:
        """Return the handler of the overview. It reads conf/workers before it builds the page."""
        respond = self.build_page_handler(self.render_overview)

        async def handle_overview(request: web.Request) -> web.StreamResponse:
            try:
                entries = await asyncio.to_thread(workers_file.read_worker_hosts, self.daemon.settings.workers_file)
            except OSError:  # `sparkd check` reports an unreadable file.
                entries = None
            self._expected_hosts = None if entries is None else expected_workers.collect_expected_hosts([entries])
            return await respond(request)

        return handle_overview

    def build_job_page_handler(self, make: Callable[[web.Request], Steps[web.Response]], parameter: str) -> Handler:
        """Return the handler of a job's page. It requests the stages and a failed driver's stderr before it builds the page."""
        respond = self.build_page_handler(make)

        async def handle_job_page(request: web.Request) -> web.StreamResponse:
            cluster = scope.visible_cluster(self.daemon, request)
            job = _find_displayed_job(cluster, request.query.get(parameter, "")) if cluster is not None else None
            if job is not None and job.driver is not None:
                await self.stderr.refresh_if_stale(job.driver)
            if job is not None and job.application is not None:
                await self.progress.timeline.fetch_and_wait([job.application], STAGES_WAIT_S)
            return await respond(request)

        return handle_job_page

    def get_or_build_page(self, make: Callable[[web.Request], Steps[web.Response]], request: web.Request) -> Steps[web.Response]:
        """Return a page from the cache, or build and cache it. Concurrent visitors then share the cost of rendering a large cluster."""
        client = request_identity(request)  # A viewer's page has no arguments or kill buttons, and a submitter's only some users' work.
        visible_owners = () if scope.may_read_all_work(request) else (client.name, *client.manages)
        key = (request.path_qs, client.role, visible_owners, _has_session(request), client.single_sign_on)
        entry = self._cache.get(key)
        status, cluster, version = self.daemon.status(), self.daemon.cluster(), self.daemon.state_version()
        if entry is None or not entry.is_cached_page_fresh(status, cluster, version, time.monotonic()):
            answer, cost_s = yield from run_and_measure_time(make(request), time.monotonic)
            body = answer.body if isinstance(answer.body, bytes) else b""
            source = weakref.ref(cluster) if cluster is not None else None
            entry = CachedPage(status, source, version, time.monotonic(), cost_s, body, answer.headers, answer.status)
            if self.daemon.status() is status and self.daemon.cluster() is cluster:
                self._cache[key] = entry
        while len(self._cache) > PAGES_KEPT:
            self._cache.popitem(last=False)
        return web.Response(body=entry.body, status=entry.code, headers=entry.headers)

    def _render_template_steps(
        self, request: web.Request, template: str, values: Mapping[str, Any], status: int = 200
    ) -> Steps[web.Response]:
        head = ui_head.build_page_header(self.daemon)
        origins = tuple(sorted({ui_format.url_origin(link.web_ui) for link in head.masters if not link.me} - {""}))
        settings = self.pages.settings
        history_url = (settings.proxy or "") + HISTORY_PATH if settings.tls and settings.history_url else settings.history_url
        return self.pages.render_template_steps(
            request,
            template,
            {
                "kind": "master",
                "head": head,
                # The links to other masters lead to this page. A form's address accepts only POST.
                "here": request.rel_url.raw_path_qs if request.method in ("GET", "HEAD") else "/",
                "version": self.daemon.state_version(),
                "masters_mark": masters_fingerprint(self.daemon),
                "peers": " ".join(origins),
                "kill_enabled": settings.kill_enabled and _may_kill(request),
                "has_session": _has_session(request),
                # Such a browser has a login only at its proxy, which selects the leader.
                "behind_proxy": request_identity(request).single_sign_on,
                "history_url": history_url if _may_open_history_server(request) else "",
                **values,
            },
            status,
            origins,
        )

    def render_uncached_page(self, request: web.Request, template: str, values: Mapping[str, Any], status: int) -> web.Response:
        """Return a small page that is not cached."""
        return run_to_completion(self._render_template_steps(request, template, values, status))

    def render_message_page(self, request: web.Request, status: HTTPStatus, title: str, text: str) -> web.Response:
        """Return an error page with a heading and a message."""
        return run_to_completion(self._render_template_steps(request, "message.html.j2", {"heading": title, "text": text}, status))

    def render_overview(self, request: web.Request) -> Steps[web.Response]:
        """Return the status page."""
        whole, cluster = self.daemon.cluster(), scope.visible_cluster(self.daemon, request)
        version = self.daemon.state_version()
        view = (yield from ui_views.build_cluster_view_steps(cluster)) if cluster is not None else None
        wanted = request.query.get("find", "")[:200]
        filters = Filters.from_query(request.query)
        values: dict[str, Any] = {
            # The browser reloads the page when the cluster's version differs from this value. The value was read before the page was built.
            # If the cluster changed during the build, the browser therefore reloads the page.
            "version": version,
            "view": None,
            "facts": ui_head.format_election_details(self.daemon.coordination_status(), self.daemon.settings.recovery),
            "trouble": self.daemon.coordination_status().get("trouble", ""),
            "set_aside": self.daemon.quarantined_records() if scope.may_read_all_work(request) else (),
            "find": wanted,
            "filters": filters,
            "states": STATES,
        }
        if view is not None and cluster is not None and whole is not None:
            found = yield from ui_views.search_cluster_view_steps(view, wanted)
            jobs = yield from filters.select_matching_jobs(cluster, found.jobs)
            yield
            running = _select_table_page(request, jobs.running, ui_views.JOB_ROWS, "drivers", "apps")
            queued = _select_table_page(request, jobs.queued, ui_views.QUEUE_ROWS, "queue")
            completed = _select_table_page(request, jobs.completed, ui_views.JOB_ROWS, "ended", "apps_ended")
            self.progress.rows.start_fetches([job.application for job in running.rows if job.application], FETCHES_PER_PAGE)
            budget = Budget()

            def build_job_row(job: Job) -> JobView:
                progress = self.progress.rows.get_cached_progress(job.application) if job.application else None
                return build_job_view(cluster, view, job, progress, _may_read_arguments(request, job.entity))

            for name, page in (("drivers", running), ("queue", queued), ("ended", completed)):
                values[name] = page.with_rows((yield from map_in_steps(page.rows, build_job_row, estimate_job_view_cost, budget)))
            yield
            values["queue_usage"] = (yield from views.sum_usage_by_queue(whole)) if cluster.policy.queues else {}
            yield
            values |= yield from self._build_attention_and_schedules(request, cluster, view.jobs, wanted, filters)
            values |= {
                "view": view,
                "master_url": ui_head.select_master_url(self.daemon.masters(), cluster.workers.values()),
                "totals": ui_views.compute_cluster_totals(view),
                "queues": cluster.queue_statuses(),
                "reservations": _select_table_page(request, cluster.reservation_statuses(), ui_views.HISTORY_ROWS, "reservations"),
                "workers": _select_table_page(request, found.workers, ui_views.PAGE_ROWS, "workers"),
                "why": (yield from explain_queued_jobs(cluster, whole, queued.rows)),
            }
        return (yield from self._render_template_steps(request, "master.html.j2", values))

    def _build_attention_and_schedules(
        self, request: web.Request, cluster: Cluster, jobs: JobList, wanted: str, filters: Filters
    ) -> Steps[dict[str, object]]:
        now_ms = unix_time_ms()
        statuses = yield from list_statuses(self.daemon, cluster)
        troubled: list[Status] = []
        others: list[Status] = []
        for status in statuses:
            if not (wanted or filters) or schedule_views.matches_search_and_filters(cluster, status, wanted, filters):
                (troubled if attention.schedule_needs_attention(status) else others).append(status)
            yield
        page = _select_table_page(request, troubled + others, ui_views.JOB_ROWS, "schedules")
        lists_masters = self.daemon.settings.recovery.mode in ("ZOOKEEPER", "FILESYSTEM")
        master_count = len({master.url for master in self.daemon.masters()}) if lists_masters else None
        groups = yield from attention.group_jobs_needing_attention(cluster, jobs, statuses, self.causes, now_ms)
        groups += yield from attention.group_hosts_needing_attention(cluster, self._expected_hosts, master_count)
        return {
            "attention": groups,
            "schedule_states": Counter(status.state for status in statuses),
            "schedules": page.with_rows(tuple((status, schedule_views.latest_run(status)) for status in page.rows)),
        }

    def render_driver_page(self, request: web.Request) -> Steps[web.Response]:
        """Return the page of a driver and its current application: /driver/?driverId=."""
        return self._render_job_page(request, "driver", request.query.get("driverId", ""), "driver.html.j2")

    def render_application_page(self, request: web.Request) -> Steps[web.Response]:
        """Return the page of one application: /app/?appId=."""
        return self._render_job_page(request, "application", request.query.get("appId", ""), "app.html.j2")

    def render_schedule_page(self, request: web.Request) -> Steps[web.Response]:
        """Return the page of one schedule: /schedule/?name=."""
        name = request.query.get("name", "")
        cluster = scope.visible_cluster(self.daemon, request)
        try:
            if cluster is None:
                raise NotAlive(self.daemon.status(), self.daemon.leader())
            if name not in cluster.schedules:
                return self.render_message_page(
                    request, HTTPStatus.NOT_FOUND, "No such schedule", f"No schedule has the name {name[:100]!r}."
                )
            schedule = self.daemon.schedules.status(name)
            ledger = self.daemon.schedules.describe_ledger(name)
        except NotAlive:
            return self.render_message_page(
                request, HTTPStatus.SERVICE_UNAVAILABLE, "Not the leader", "Schedules are shown only on the leader."
            )
        values = {
            "schedule": schedule,
            "submission": visible_settings(cluster.schedules[name], request),
            "history": schedule_views.build_run_history(cluster, schedule, self.causes, unix_time_ms()),
            "ledger": ledger,
            "failure_codes": schedule_views.FAILURE_CODES,
            "may_operate": self._may_operate_schedule(request, schedule.owner),
        }
        return (yield from self._render_template_steps(request, "schedule.html.j2", values))

    def _may_operate_schedule(self, request: web.Request, owner: str) -> bool:
        return self.pages.settings.kill_enabled and may_kill_or_pause_work(request_identity(request), owner)

    def _find_repeat_form(self, request: web.Request, cluster: Cluster, driver: Driver) -> schedule_views.RunForm | None:
        """Return the form that repeats a schedule's failed run, if the client may use it."""
        run = find_driver_schedule_and_time(cluster, driver)
        schedule = cluster.schedules.get(run.schedule) if run else None
        if schedule is None or not self._may_operate_schedule(request, schedule.owner):
            return None
        try:
            return schedule_views.find_repeat_form(schedule, self.daemon.schedules.status(schedule.name), driver.id)
        except (NotAlive, ScheduleError):
            return None

    def _render_job_page(self, request: web.Request, kind: str, entity_id: str, template: str) -> Steps[web.Response]:
        whole, cluster = self.daemon.cluster(), scope.visible_cluster(self.daemon, request)
        if whole is None or cluster is None:
            text = "Drivers and applications are shown only on the leader."
            return self.render_message_page(request, HTTPStatus.SERVICE_UNAVAILABLE, "Not the leader", text)
        ahead = yield from views.count_drivers_ahead(whole, entity_id)
        job = _find_displayed_job(cluster, entity_id)
        if job is None or kind != ("driver" if job.driver else "application"):
            text = f"No {kind} has the id {ui_format.truncate_with_ellipsis(entity_id, 100)!r}. It may have been removed from the history."
            return self.render_message_page(request, HTTPStatus.NOT_FOUND, f"No such {kind}", text)
        application = job.application
        row = job_row(cluster, job, unix_time_ms())
        progress = self.progress.timeline.get_cached_progress(application) if application else None
        messages = collect_alert_messages(row, self._diagnose_job(cluster, job))
        values: dict[str, object] = {
            "job": row,
            "driver": ui_views.find_driver_row(cluster, entity_id, _may_read_arguments(request, job.entity)),
            "app": ui_views.find_application_row(cluster, application.id) if application else None,
            "progress": progress,
            "timeline": build_timeline(progress.stages if progress else (), unix_time_ms()),
            "alerts": messages,
            "cannot_run": bool(cluster.job_cannot_run_warning(job.entity, job.applications)),
            "why": [sentence for sentence in ui_views.explain_job_state(cluster, entity_id, ahead) if sentence not in " ".join(messages)],
        }
        if job.driver is not None:
            values |= yield from self._build_driver_page_values(request, cluster, job.driver, job.applications)
        return (yield from self._render_template_steps(request, template, values))

    def _diagnose_job(self, cluster: Cluster, job: Job) -> list[str]:
        """Return the causes of a job's failure or lack of executors, and its notices. They are too expensive for the overview's rows."""
        if isinstance(job.entity, Application):
            return [cluster.application_no_executors_warning(job.entity)]
        causes = self._failure_causes(cluster, job.entity, job.applications)
        notices = measurements.driver_notices(cluster.workers, job.entity)
        return [
            *causes,
            cluster.driver_no_executors_warning(job.id, job.applications),
            *diagnosis.format_driver_notices(notices.texts, notices.omitted),
        ]

    def _failure_causes(self, cluster: Cluster, driver: Driver, applications: Sequence[Application]) -> Sequence[str]:
        stderr = self.stderr.get_cached_stderr(driver)
        executor_causes = executor_failures.last_executor_failure_of_driver(driver, applications)
        return diagnosis.combine_failure_messages(
            executor_causes, stderr.cause if stderr else "", cluster.job_heap_sizes_mb(driver, applications)
        )

    def _build_driver_page_values(
        self, request: web.Request, cluster: Cluster, driver: Driver, applications: Sequence[Application]
    ) -> Steps[dict[str, object]]:
        linked = applications[::-1][:LINKED_APPLICATIONS]
        rows = yield from map_in_steps(
            linked, lambda app: ui_views.application_row(app, {}, cluster), ui_views.estimate_application_row_cost, Budget()
        )
        shows_settings = _may_read_arguments(request, driver)
        return {
            "options": job_options.submitted_options(driver.description) | {"retried": driver.retried or 0},
            "retries_after_give_up": driver.may_retry and not driver.state.is_final,
            "repetition_blocker": writes.find_repetition_blocker(driver),
            "stderr": self.stderr.get_cached_stderr(driver),
            "cause_is_known": driver.timed_out or bool(self._failure_causes(cluster, driver, applications)),
            "attempts": attempt_rows(driver),
            "run": find_driver_schedule_and_time(cluster, driver),
            "repeat": self._find_repeat_form(request, cluster, driver),
            "properties": (driver.settings or redact_settings(driver.description.properties)) if shows_settings else (),
            "applications": rows,
        }

    async def kill_driver(self, request: web.Request) -> web.Response:
        """Handle POST /driver/kill/ with the fields id and terminate. giveUp=true and repeatWrites=true are sparkd extensions."""
        kill = partial(self._handle_kill_form, "driverId", partial(scope.kill_driver, self.daemon, request))
        return await self.handle_form_if_allowed(kill, partial(_job_page_path, "/driver/?driverId="), request)

    async def kill_application(self, request: web.Request) -> web.Response:
        """Handle POST /app/kill/ with the fields id and terminate."""
        kill = partial(self._handle_kill_form, "appId", lambda app_id, *_: scope.kill_application(self.daemon, request, app_id))
        return await self.handle_form_if_allowed(kill, partial(_job_page_path, "/app/?appId="), request)

    async def _csrf_or_dns_rebinding_error(self, request: web.Request) -> str | None:
        """Return the reason to reject a state-changing request as CSRF or DNS rebinding, or None to accept it."""
        web_settings = self.daemon.settings.web
        public_url = web_settings.proxy or ""
        why, host = ui_guard.cross_site_error(request.headers, public_url), ui_guard.host_to_check_for_dns_rebinding(request.headers)
        if why is not None or not host:
            return why
        known = {self.daemon.settings.host, self.daemon.address().host, web_settings.public_host, *web_settings.allowed_hosts}
        known.add(urlsplit(public_url).hostname or "")
        if ui_guard.is_known_host(host, known) or ui_guard.is_known_host(host, await asyncio.to_thread(resolve_own_host_names)):
            return None
        return ui_guard.unknown_host_error(host)

    async def handle_form_if_allowed(
        self, apply: Callable[[web.Request, Form], Awaitable[web.Response]], page: Callable[[web.Request, Form], str], request: web.Request
    ) -> web.Response:
        """Pass a form to `apply`, unless another site has sent the form or the web UI's actions are disabled.

        `page` returns the path of the page that has the form. A standby links to that page on the leader.
        """
        await self.pages.load_templates()
        why = await self._csrf_or_dns_rebinding_error(request)
        if why is not None:
            return self.render_message_page(request, HTTPStatus.FORBIDDEN, "Request rejected", f"{why} No action was taken.")
        if not self.pages.settings.kill_enabled:
            return self.render_message_page(
                request, HTTPStatus.FORBIDDEN, "Actions are disabled", "spark.ui.killEnabled is false on this master. No action was taken."
            )
        form = await read_form(request)
        try:
            return await apply(request, form)
        except NotAlive as error:
            values = {"heading": "Not the leader", "text": f"{error}.{_rejected_request_advice(error)}", "here": page(request, form)}
            return self.render_uncached_page(request, "message.html.j2", values, HTTPStatus.SERVICE_UNAVAILABLE)
        except NotDurable as error:
            return self.render_message_page(
                request,
                HTTPStatus.SERVICE_UNAVAILABLE,
                "State store write failed",
                f"{error}{interrupted_request_advice(error) or ' Try again.'}",
            )

    async def _handle_kill_form(
        self, parameter: str, kill: Callable[[str, bool, bool], Awaitable[Answer]], request: web.Request, form: Form
    ) -> web.Response:
        wanted = form.get("id", [""])[0]
        if not wanted or form.get("terminate", [""])[0] != "true":
            return self.render_message_page(
                request, HTTPStatus.BAD_REQUEST, "Invalid request", "The form needs the fields id and terminate=true. No action was taken."
            )
        give_up = form.get("giveUp", [""])[0] == "true"
        repeat_writes = form.get("repeatWrites", [""])[0] == "true"
        answer = await kill(wanted, give_up, repeat_writes)
        if not answer.ok:
            cluster = scope.visible_cluster(self.daemon, request)
            job = _find_displayed_job(cluster, wanted) if cluster is not None else None
            values = {"heading": "Kill failed", "text": answer.message}
            if job is not None:
                values["job_path"] = ui_format.job_page_path(job.id, is_driver=job.driver is not None)
            return self.render_uncached_page(request, "message.html.j2", values, HTTPStatus.CONFLICT)
        raise web.HTTPSeeOther(f"{'../' if request.path.endswith('/') else './'}?{parameter}={quote(wanted, safe='')}")

    async def decommission_workers(self, request: web.Request) -> web.Response:
        """Handle POST /workers/kill?host=a&host=b. As in Spark, 404 means no worker matches, and 405 means the client is not allowed."""
        why = await self._csrf_or_dns_rebinding_error(request)
        if why is not None:
            return plain_text_response(HTTPStatus.FORBIDDEN, f"{why} No action was taken.")
        rule = self.pages.settings.decommission_allowed
        if not ui_guard.may_decommission(rule, request.remote, request.headers):
            return plain_text_response(
                HTTPStatus.METHOD_NOT_ALLOWED,
                f"Decommissioning is not allowed from {request.remote}: spark.master.ui.decommission.allow.mode is {rule}.",
            )
        hosts = tuple(host for host in (*request.query.getall("host", []), *(await read_form(request)).get("host", [])) if host)
        if not hosts:
            return plain_text_response(
                HTTPStatus.BAD_REQUEST, "No host was given. Use POST /workers/kill/?host=NAME, and repeat host= for more hosts."
            )
        try:
            answer = await self.daemon.decommission(hosts)
        except NotAlive as error:
            return plain_text_response(
                HTTPStatus.SERVICE_UNAVAILABLE,
                f"{error}. Leader: {error.leader.web_ui if error.leader else 'unknown'}.{_rejected_request_advice(error)}",
            )
        except NotDurable as error:
            return plain_text_response(
                HTTPStatus.SERVICE_UNAVAILABLE, f"The state store write failed: {error}{interrupted_request_advice(error)}"
            )
        return plain_text_response(HTTPStatus.OK if answer.ok else HTTPStatus.NOT_FOUND, answer.message)
