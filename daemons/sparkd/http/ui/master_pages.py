"""The pages and forms of the master's web UI (port 8080).

Paths and parameters match Spark's, so that bookmarks and scripts keep working (org.apache.spark.deploy.master.ui.MasterWebUI, MasterPage,
ApplicationPage).
"""

from __future__ import annotations

import asyncio
import time
import weakref
from collections import OrderedDict
from collections.abc import Awaitable, Callable, Mapping
from dataclasses import dataclass
from functools import partial
from http import HTTPStatus
from typing import Any, TypeVar
from urllib.parse import quote, urlsplit

from aiohttp import web

from ...core import diagnosis, executor_failures, job_options
from ...core.cluster import Cluster
from ...core.effects import Answer
from ...core.ownership import may_change, may_read_history
from ...core.states import MasterStatus
from ...errors import NotAlive, NotDurable, repeat_advice
from ...shared.secret_keys import redact_settings
from .. import scope, views
from ..interfaces import MasterInterface
from ..live import add_leader, add_live, master_event, masters_mark
from ..log_relay import stderr_tail
from ..pacing import pacer_of
from ..responses import Handler, stored_steps
from ..security.access import HISTORY_PATH, identity_of
from ..security.sessions import Sessions
from ..steps import Budget, Steps, finish, timed
from . import formatting as ui_format
from . import guard as ui_guard
from . import header as ui_head
from . import views as ui_views
from .filters import STATES, Filters
from .login import LoginPages
from .rendering import Pages, add_static, number, own_names, plain, read_form, with_slash
from .stderr_cache import StderrCache
from .worker_pages import add_worker_routes

T = TypeVar("T")

#: A page is cached for at least this multiple of its rendering time. Rendering the page then uses at most a fifth of the leader's time.
REST_FACTOR = 4.0
#: Seconds after which a cached page expires even if the cluster is unchanged. Pages show durations, which would otherwise become stale.
SAME_S = 1.0
PAGES_KEPT = 8
#: A driver's page links to at most this many applications, newest first. A supervised driver starts a new application in each run.
LINKED_APPLICATIONS = 10

__all__ = ["add_master_routes", "add_worker_routes"]


def add_master_routes(app: web.Application, daemon: MasterInterface, sessions: Sessions | None = None) -> None:
    """Add the master's pages, forms, static files and live updates, and the login page if there are `sessions`."""
    web_settings = daemon.settings.web
    ui = MasterPages(daemon, Pages(web_settings, add_static(app)))
    pacer_of(app)
    if sessions is not None:
        LoginPages(daemon, ui.pages, sessions).add(app)
    app.router.add_get("/", ui.handler(ui.index))
    for path, page in (("/app", ui.handler(ui.application)), ("/driver", ui.driver_handler())):
        app.router.add_get(path, with_slash)
        app.router.add_get(path + "/", page)
    for path, form in (("/app/kill", ui.kill_application), ("/driver/kill", ui.kill_driver), ("/workers/kill", ui.decommission)):
        app.router.add_post(path, form)
        app.router.add_post(path + "/", form)
    add_live(app, partial(master_event, daemon), daemon.changed)
    add_leader(app, daemon)
    app.on_cleanup.append(lambda _: ui.stderr.close())
    if web_settings.proxy is not None or web_settings.tls:
        from ..proxy.reverse_proxy import ReverseProxy  # Imported only when enabled, to keep startup fast.

        ReverseProxy(daemon).add(app)


def _has_session(request: web.Request) -> bool:
    return identity_of(request).credential.startswith("session:")


def _may_change(request: web.Request) -> bool:
    """Return whether the client may kill the work that it sees, and read its arguments."""
    client = identity_of(request)
    return may_change(client, client.name)


def _may_read_history(request: web.Request) -> bool:
    client = identity_of(request)
    return may_read_history(client, client.user)


def _outcome(error: NotAlive) -> str:
    """Return the sentence that says whether a rejected request may have taken effect."""
    return repeat_advice(error) or " No action was taken."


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

    def is_fresh(self, status: MasterStatus, cluster: Cluster | None, version: int, now_s: float) -> bool:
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

    def __init__(self, daemon: MasterInterface, pages: Pages) -> None:
        self.daemon = daemon
        self.pages = pages
        self.stderr = StderrCache(partial(stderr_tail, daemon))
        self._cache: OrderedDict[tuple[object, ...], CachedPage] = OrderedDict()

    def handler(self, make: Callable[[web.Request], Steps[web.Response]]) -> Handler:
        """Return a request handler that builds a page with `make`.

        If the master loses leadership during the build, the page could show changes that were never saved. The page is then built again.
        """
        respond = stored_steps(self.daemon, partial(self.page, make))

        async def handle(request: web.Request) -> web.StreamResponse:
            await self.pages.load()
            return await respond(request)

        return handle

    def driver_handler(self) -> Handler:
        """Return the handler of a driver's page. It requests a failed driver's stderr before it builds the page."""
        respond = self.handler(self.driver)

        async def handle(request: web.Request) -> web.StreamResponse:
            cluster = scope.cluster_of(self.daemon, request)
            driver = cluster.driver(request.query.get("driverId", "")) if cluster is not None else None
            if driver is not None:
                await self.stderr.update(driver)
            return await respond(request)

        return handle

    def page(self, make: Callable[[web.Request], Steps[web.Response]], request: web.Request) -> Steps[web.Response]:
        """Return a page from the cache, or build and cache it. Concurrent visitors then share the cost of rendering a large cluster."""
        client = identity_of(request)  # A viewer's page has no arguments or kill buttons, and a submitter's only that user's work.
        key = (request.path_qs, client.role, "" if scope.sees_all(request) else client.name, _has_session(request), client.single_sign_on)
        entry = self._cache.get(key)
        status, cluster, version = self.daemon.status(), self.daemon.cluster(), self.daemon.version()
        if entry is None or not entry.is_fresh(status, cluster, version, time.monotonic()):
            answer, cost_s = yield from timed(make(request), time.monotonic)
            body = answer.body if isinstance(answer.body, bytes) else b""
            source = weakref.ref(cluster) if cluster is not None else None
            entry = CachedPage(status, source, version, time.monotonic(), cost_s, body, answer.headers, answer.status)
            if self.daemon.status() is status and self.daemon.cluster() is cluster:
                self._cache[key] = entry
        while len(self._cache) > PAGES_KEPT:
            self._cache.popitem(last=False)
        return web.Response(body=entry.body, status=entry.code, headers=entry.headers)

    def _render(self, request: web.Request, template: str, values: Mapping[str, Any], status: int = 200) -> Steps[web.Response]:
        head = ui_head.masthead(self.daemon)
        origins = tuple(sorted({ui_format.origin(link.web_ui) for link in head.masters if not link.me} - {""}))
        settings = self.pages.settings
        history_url = (settings.proxy or "") + HISTORY_PATH if settings.tls and settings.history_url else settings.history_url
        return self.pages.render_steps(
            request,
            template,
            {
                "kind": "master",
                "head": head,
                "version": self.daemon.version(),
                "masters_mark": masters_mark(self.daemon),
                "peers": " ".join(origins),
                "kill_enabled": settings.kill_enabled and _may_change(request),
                "has_session": _has_session(request),
                # Such a browser has a login only at its proxy, which selects the leader.
                "behind_proxy": identity_of(request).single_sign_on,
                "history_url": history_url if _may_read_history(request) else "",
                **values,
            },
            status,
            origins,
        )

    def message(self, request: web.Request, status: HTTPStatus, title: str, text: str) -> web.Response:
        """Return an error page with a heading and a message."""
        return finish(self._render(request, "message.html.j2", {"heading": title, "text": text}, status))

    def index(self, request: web.Request) -> Steps[web.Response]:
        """Return the status page."""
        whole, cluster = self.daemon.cluster(), scope.cluster_of(self.daemon, request)
        version, budget = self.daemon.version(), Budget()
        view = (yield from ui_views.cluster_view_steps(cluster)) if cluster is not None else None
        wanted = request.query.get("find", "")[:200]
        filters, operator = Filters.parse(request.query), _may_change(request)
        values: dict[str, Any] = {
            # The browser reloads the page when the cluster's version differs from this value. The value was read before the page was built.
            # If the cluster changed during the build, the browser therefore reloads the page.
            "version": version,
            "view": None,
            "facts": ui_head.facts(self.daemon.coordination(), self.daemon.settings.recovery),
            "trouble": self.daemon.coordination().get("trouble", ""),
            "set_aside": self.daemon.set_aside() if scope.sees_all(request) else (),
            "find": wanted,
            "filters": filters,
            "states": STATES,
        }
        if view is not None and cluster is not None and whole is not None:
            found = yield from filters.apply(cluster, (yield from ui_views.find_steps(view, wanted)))

            def page(rows: tuple[T, ...], name: str, per_page: int = ui_views.PAGE_ROWS) -> ui_views.Page[T]:
                return ui_views.page_of(rows, number(request.query.get(name), 1), per_page)

            queue = page(found.queue, "queue", ui_views.QUEUE_ROWS)
            ended = page(found.completed_drivers, "ended", ui_views.HISTORY_ROWS)
            apps_ended = page(found.completed_applications, "apps_ended", ui_views.HISTORY_ROWS)
            why, queued = {}, view.queue if cluster is whole or not queue.rows else (yield from views.split_drivers(whole))[0]
            for driver in queue.rows[: ui_views.EXPLAINED_ROWS]:
                why[driver.id] = ui_views.reasons(cluster, driver.id, views.queue_position(queued, driver))
                if budget.spend(5 * len(view.workers) + 2 * len(view.drivers) + 5 * len(view.applications)):
                    yield
            values |= {
                "view": view,
                "totals": ui_views.totals(view),
                "queues": cluster.queues(),
                "queue_usage": (yield from views.queue_usage(whole)) if cluster.policy.queues else {},
                "reservations": page(cluster.reservations(), "reservations", ui_views.HISTORY_ROWS),
                "workers": page(found.workers, "workers"),
                "queue": (yield from view.driver_row_steps(queue, budget, operator)),
                "why": why,
                "drivers": (yield from view.driver_row_steps(page(found.drivers, "drivers"), budget, operator)),
                "apps": (yield from view.application_row_steps(page(found.applications, "apps"), budget)),
                "ended": (yield from view.driver_row_steps(ended, budget, operator)),
                "apps_ended": (yield from view.application_row_steps(apps_ended, budget)),
            }
        return (yield from self._render(request, "master.html.j2", values))

    def driver(self, request: web.Request) -> Steps[web.Response]:
        """Return the page of one driver: /driver/?driverId=."""
        find = partial(ui_views.find_driver, arguments=_may_change(request))
        return self._detail_page(request, "driver", request.query.get("driverId", ""), "driver.html.j2", "driver", find)

    def application(self, request: web.Request) -> Steps[web.Response]:
        """Return the page of one application: /app/?appId=."""
        return self._detail_page(request, "application", request.query.get("appId", ""), "app.html.j2", "app", ui_views.find_application)

    def _detail_page(
        self, request: web.Request, kind: str, entity_id: str, template: str, name: str, find: Callable[[Cluster, str], object]
    ) -> Steps[web.Response]:
        """Render the detail page of a driver or application. `name` is the template variable that receives its row."""
        whole, cluster = self.daemon.cluster(), scope.cluster_of(self.daemon, request)
        if whole is None or cluster is None:
            text = "Drivers and applications are shown only on the leader."
            return self.message(request, HTTPStatus.SERVICE_UNAVAILABLE, "Not the leader", text)
        ahead = yield from views.drivers_ahead(whole, entity_id)
        row = find(cluster, entity_id)
        if row is None:
            text = f"No {kind} has the id {ui_format.shorten(entity_id, 100)!r}. It may have been removed from the history."
            return self.message(request, HTTPStatus.NOT_FOUND, f"No such {kind}", text)
        values = {name: row, "why": ui_views.reasons(cluster, entity_id, ahead)}
        if (driver := cluster.driver(entity_id)) is not None:
            stderr = self.stderr.get(driver)
            applications = cluster.applications_of(entity_id)
            started = applications[::-1][:LINKED_APPLICATIONS]
            values |= {
                "options": job_options.chosen(driver.description) | {"retried": driver.retried or 0, "may_retry": driver.may_retry},
                "stderr": stderr,
                "diagnosis": diagnosis.combine(
                    executor_failures.of_driver(driver, applications),
                    stderr.cause if stderr else "",
                    executor_failures.heaps_mb(driver, applications),
                ),
                "properties": (driver.settings or redact_settings(driver.description.properties)) if _may_change(request) else (),
                "applications": (
                    yield from ui_views.ClusterView(cluster=cluster).application_row_steps(ui_views.Page(started), Budget())
                ).rows,
            }
        return (yield from self._render(request, template, values))

    async def kill_driver(self, request: web.Request) -> web.Response:
        """Handle POST /driver/kill/ with the fields id and terminate. giveUp=true is a sparkd extension."""
        return await self._kill(request, "driverId", partial(scope.kill_driver, self.daemon, request))

    async def kill_application(self, request: web.Request) -> web.Response:
        """Handle POST /app/kill/ with the fields id and terminate."""
        return await self._kill(request, "appId", lambda app_id, _: scope.kill_application(self.daemon, request, app_id))

    async def _rejection_reason(self, request: web.Request) -> str | None:
        """Return the reason to reject a state-changing request as CSRF or DNS rebinding, or None to accept it."""
        web_settings = self.daemon.settings.web
        public_url = web_settings.proxy or ""
        why, host = ui_guard.cross_site_error(request.headers, public_url), ui_guard.host_to_verify(request.headers)
        if why is not None or not host:
            return why
        known = {self.daemon.settings.host, self.daemon.address().host, web_settings.public_host, *web_settings.allowed_hosts}
        known.add(urlsplit(public_url).hostname or "")
        if ui_guard.matches_host(host, known) or ui_guard.matches_host(host, await asyncio.to_thread(own_names)):
            return None
        return ui_guard.unknown_host_error(host)

    async def _kill(self, request: web.Request, parameter: str, kill: Callable[[str, bool], Awaitable[Answer]]) -> web.Response:
        await self.pages.load()
        why = await self._rejection_reason(request)
        if why is not None:
            return self.message(request, HTTPStatus.FORBIDDEN, "Request rejected", f"{why} No action was taken.")
        if not self.pages.settings.kill_enabled:
            return self.message(
                request, HTTPStatus.FORBIDDEN, "Kill is disabled", "spark.ui.killEnabled is false on this master. No action was taken."
            )
        form = await read_form(request)
        wanted = form.get("id", [""])[0]
        if not wanted or form.get("terminate", [""])[0] != "true":
            return self.message(
                request, HTTPStatus.BAD_REQUEST, "Invalid request", "The form needs the fields id and terminate=true. No action was taken."
            )
        try:
            answer = await kill(wanted, form.get("giveUp", [""])[0] == "true")
        except NotAlive as error:
            return self.message(request, HTTPStatus.SERVICE_UNAVAILABLE, "Not the leader", f"{error}.{_outcome(error)}")
        except NotDurable as error:
            return self.message(
                request, HTTPStatus.SERVICE_UNAVAILABLE, "State store write failed", f"{error}{repeat_advice(error) or ' Try again.'}"
            )
        if not answer.ok:
            return self.message(request, HTTPStatus.CONFLICT, "Kill failed", answer.message)
        raise web.HTTPSeeOther(f"{'../' if request.path.endswith('/') else './'}?{parameter}={quote(wanted, safe='')}")

    async def decommission(self, request: web.Request) -> web.Response:
        """Handle POST /workers/kill?host=a&host=b. As in Spark, 404 means no worker matches, and 405 means the client is not allowed."""
        why = await self._rejection_reason(request)
        if why is not None:
            return plain(HTTPStatus.FORBIDDEN, f"{why} No action was taken.")
        rule = self.pages.settings.decommission_allowed
        if not ui_guard.may_decommission(rule, request.remote, request.headers):
            return plain(
                HTTPStatus.METHOD_NOT_ALLOWED,
                f"Decommissioning is not allowed from {request.remote}: spark.master.ui.decommission.allow.mode is {rule}.",
            )
        hosts = tuple(host for host in (*request.query.getall("host", []), *(await read_form(request)).get("host", [])) if host)
        if not hosts:
            return plain(HTTPStatus.BAD_REQUEST, "No host was given. Use POST /workers/kill/?host=NAME, and repeat host= for more hosts.")
        try:
            answer = await self.daemon.decommission(hosts)
        except NotAlive as error:
            return plain(
                HTTPStatus.SERVICE_UNAVAILABLE,
                f"{error}. Leader: {error.leader.web_ui if error.leader else 'unknown'}.{_outcome(error)}",
            )
        except NotDurable as error:
            return plain(HTTPStatus.SERVICE_UNAVAILABLE, f"The state store write failed: {error}{repeat_advice(error)}")
        return plain(HTTPStatus.OK if answer.ok else HTTPStatus.NOT_FOUND, answer.message)
