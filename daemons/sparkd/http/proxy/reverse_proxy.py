"""Implements spark.ui.reverseProxy: the leader serves the web UI of a worker or running application at /proxy/ID/.

Each worker and application registers a web UI URL and an RPC address. The proxy takes the scheme and port from the URL, and the host from
the RPC address. The URL's host is avoided for two reasons: it may be reachable only from browsers (SPARK_PUBLIC_DNS), and an application
could name any host. For a worker only, the URL's host is tried second, because Apache's Worker binds its web UI to SPARK_LOCAL_IP.

With TLS, the master presents its certificate to these web UIs, and also serves the history server at /history-server/.
With logins, a worker admits only the leader, so the leader serves the workers' web UIs even if spark.ui.reverseProxy is off.

Cookies and credentials are not forwarded, because they are meant for the master's site and not for applications.
Source: org.apache.spark.ui.JettyUtils.createProxyHandler, org.apache.spark.deploy.master.ui.MasterWebUI.idToUiAddress.
"""

from __future__ import annotations

import contextlib
import json
import logging
import ssl
from collections.abc import AsyncIterator, Mapping, Sequence
from urllib.parse import quote, urlsplit

import aiohttp
from aiohttp import web
from yarl import URL

from ...core.values import ApplicationDescription, WorkerInfo
from ...util.http_headers import HOP
from .. import scope
from ..interfaces import MasterInterface
from ..security.access import HISTORY_PATH, may_be_environment_page, required_role
from ..security.auth import Role, leader_authorization
from ..ui import formatting as ui_format
from ..ui import guard as ui_guard
from ..ui.rendering import plain_text_response, redirect_to_trailing_slash
from . import isolation, separation, upstream

log = logging.getLogger(__name__)

PREFIX = "/proxy/"
CONNECT_S, SILENCE_S = 5.0, 120.0
CHUNK = 64 * 1024
NOT_FOUND = "There is no such worker or running application."
PRIVATE = frozenset(("cookie", "authorization", "set-cookie"))


def rewrite_redirect_location(location: str, target: str, prefix: str) -> str:
    """Rewrite a redirect's Location to go through the proxy.

    `target` is the upstream scheme://host:port. `prefix` is the proxy path, preceded by spark.ui.reverseProxyUrl if that is set.
    """
    path = location.removeprefix(target) if location.startswith(f"{target}/") else location
    if not path.startswith("/") or path.startswith("//"):
        return path
    for applied in (urlsplit(prefix).path, prefix[max(prefix.rfind(PREFIX), 0) :]):  # The upstream may have added it already.
        if path.startswith(f"{applied}/"):
            return prefix + path.removeprefix(applied)
    return prefix + path


def _origin_with_host(web_ui: str, host: str) -> str:
    """Return the scheme://host:port of a web UI with its host replaced, or "" if the URL or the host is not valid."""
    try:
        return str(URL(ui_format.url_origin(web_ui)).with_host(host.strip("[]")).origin())
    except ValueError:
        return ""


def worker_web_ui_origins(info: WorkerInfo) -> list[str]:
    """Return the scheme://host:port addresses of a worker's web UI, in the order in which to try them."""
    return list(dict.fromkeys(filter(None, (_origin_with_host(info.web_ui, info.host), ui_format.url_origin(info.web_ui)))))


def application_web_ui_origin(description: ApplicationDescription) -> str:
    """Return the scheme://host:port of an application's web UI, or "" if it has none."""
    return _origin_with_host(description.web_ui, description.address.rpartition(":")[0])


def new_upstream_session(*traces: aiohttp.TraceConfig) -> aiohttp.ClientSession:
    """Return a session for requests to web UIs. It keeps no cookies and does not decompress responses."""
    # Do not limit the number of upstream connections. Long-lived event streams would use up such a limit and block other requests. The
    # master's HTTP server already limits the number of client connections.
    # The proxy passes compressed responses through unchanged. Stop aiohttp from adding its own Accept-Encoding header, because the
    # client may not support compression.
    return aiohttp.ClientSession(
        connector=aiohttp.TCPConnector(limit=0),
        timeout=aiohttp.ClientTimeout(total=None, sock_connect=CONNECT_S, sock_read=SILENCE_S),
        auto_decompress=False,
        skip_auto_headers=("Accept-Encoding",),
        cookie_jar=aiohttp.DummyCookieJar(),
        trace_configs=list(traces),
    )


class ReverseProxy:
    """Handles a master's /proxy/ID/ routes."""

    def __init__(self, daemon: MasterInterface) -> None:
        self.daemon = daemon
        self._session: aiohttp.ClientSession | None = None

    def add_routes(self, app: web.Application) -> None:
        """Add the proxy routes and the HTTP client session to the application."""
        app.cleanup_ctx.append(self._upstream_session_context)
        app.router.add_get(PREFIX + "{id}", self._redirect_to_trailing_slash)
        app.router.add_route("*", PREFIX + "{id}/{path:.*}", self.forward_to_web_ui)
        if self.daemon.settings.web.tls and self.daemon.settings.web.history_url:
            app.router.add_get(HISTORY_PATH, redirect_to_trailing_slash)
            app.router.add_route("*", HISTORY_PATH + "/{path:.*}", self.forward_to_history_server)

    async def _upstream_session_context(self, _: web.Application) -> AsyncIterator[None]:
        async with new_upstream_session() as self._session:
            yield

    async def _redirect_to_trailing_slash(self, request: web.Request) -> web.StreamResponse:
        raise web.HTTPFound(f"{quote(request.match_info['id'], safe='')}/")

    def first_upstream_origin(self, owner: str) -> str:
        """Return the scheme://host:port of a worker's or application's web UI. Raises LookupError with a human-readable message."""
        return self._find_upstream_origins(owner)[0]

    def _find_upstream_origins(self, owner: str) -> list[str]:
        """Return the addresses of a web UI in the order in which to try them. Raises LookupError."""
        cluster = self.daemon.cluster()
        if cluster is None:
            raise LookupError("This master is not the leader. Use the leader's web UI.")
        worker, application = cluster.workers.get(owner), cluster.applications.get(owner)
        if worker is not None:
            found = worker_web_ui_origins(worker.info)
        elif application is not None and (self.daemon.settings.web.proxy is not None or self.daemon.settings.web.tls):
            found = [application_web_ui_origin(application.description)]
        else:
            raise LookupError(NOT_FOUND)
        if not any(found):
            raise LookupError("This worker or application has no web UI.")
        return list(dict.fromkeys(filter(None, found)))

    def _build_worker_credentials(self, request: web.Request, url: URL) -> dict[str, str]:
        """Return the leader's Authorization header if the request's target is a sparkd worker, and no header for any other target."""
        cluster = self.daemon.cluster()
        worker = cluster.workers.get(request.match_info.get("id", "")) if cluster is not None else None
        if worker is None or worker.info.protocol != "sparkd":
            return {}
        return {"Authorization": leader_authorization(self.daemon.settings.cluster_secrets.sent, url.path, url.query, proxied=True)}

    @contextlib.asynccontextmanager
    async def _send_to_first_reachable(
        self, request: web.Request, targets: Sequence[str], path: str, prefix: str, tls: ssl.SSLContext | None, app_id: str
    ) -> AsyncIterator[tuple[str, aiohttp.ClientResponse]]:
        """Send a request to the first target that accepts a connection, and yield that target and its response.

        With an `app_id`, the target must prove that it is that application.
        """
        assert self._session is not None  # noqa: S101 the session is created at startup
        headers = _select_headers_to_forward(request.headers)
        if tls is not None:
            # Spark starts its links with this path unless spark.ui.proxyBase is set (org.apache.spark.ui.UIUtils.uiRoot).
            headers = {name: value for name, value in headers.items() if not name.lower().startswith(("x-forwarded-", "forwarded"))}
            headers["X-Forwarded-Context"] = urlsplit(prefix).path
        async with (
            new_upstream_session(separation.build_single_connection_guard()) if app_id else contextlib.nullcontext(self._session) as session
        ):
            for origin in targets:
                try:
                    target = origin if tls is None else await upstream.discover_https_origin(self._session, origin)
                    if app_id:
                        await separation.verify_application_id(session, target, tls, app_id)
                    url, body = URL(f"{target}/{path}", encoded=True), request.content if request.can_read_body else None
                    headers |= self._build_worker_credentials(request, url)
                    found = await session.request(request.method, url, headers=headers, data=body, allow_redirects=False, ssl=tls or True)
                    break
                except (aiohttp.ClientConnectorError, aiohttp.ConnectionTimeoutError):
                    if origin == targets[-1]:
                        raise
            async with found:
                yield target, found

    async def forward_to_web_ui(self, request: web.Request) -> web.StreamResponse:
        """Forward a request to the worker or application in its path, and stream the response back."""
        owner, settings, cluster = request.match_info["id"], self.daemon.settings, scope.visible_cluster(self.daemon, request)
        is_worker = cluster is not None and owner in cluster.workers
        if cluster is not None and not is_worker and not cluster.is_entity_visible(owner):
            return plain_text_response(404, NOT_FOUND)
        try:
            targets = self._find_upstream_origins(owner)
        except LookupError as error:
            return plain_text_response(404, str(error.args[0]))
        path = request.rel_url.raw_path_qs.split("/", 3)[3]
        if cluster is not None and is_worker and not scope.may_read_all_work(request):
            path = separation.permitted_worker_log_path(cluster, path.partition("?")[0], request.query)
            if not path or request.method not in ("GET", "HEAD"):
                return plain_text_response(
                    403, "A worker's web UI shows the work of all users. The role submitter can open only its own logs there."
                )
        changes = request.method in ("GET", "HEAD") and required_role("GET", request.rel_url.raw_path, ()) is Role.OPERATOR
        application = cluster.find_application(owner) if cluster is not None else None
        if (
            application
            and scope.may_kill_but_not_read_settings(request, application.description.owner)
            and may_be_environment_page(request.rel_url.raw_path)
        ):
            return plain_text_response(
                403, "This page may show the application's arguments and settings, which `manages` does not include."
            )
        if settings.separate_users and changes and application:
            return separation.kill_confirmation_page(request, application.description.owner)
        context = upstream.daemon_tls_context if is_worker else upstream.application_tls_context
        tls, app_id = context(settings.web.tls) if settings.web.tls else None, owner if settings.separate_users and not is_worker else ""
        return await self._relay_request(request, owner, targets, path, PREFIX + quote(owner, safe=""), tls, app_id)

    async def forward_to_history_server(self, request: web.Request) -> web.StreamResponse:
        """Forward a request to the history server, and stream the response back."""
        settings = self.daemon.settings.web
        if settings.users_file and self.daemon.cluster() is None and self.daemon.settings.recovery.mode != "ZOOKEEPER":
            # Only with ZooKeeper does a standby read the revocations, so the leader must check the credentials.
            if leader := self.daemon.leader():
                raise web.HTTPTemporaryRedirect(leader.web_ui + request.rel_url.raw_path_qs)
            return plain_text_response(503, "The history server is available through the leader, and there is no leader now.")
        url = URL(settings.history_url)
        path = f"{url.raw_path.rstrip('/')}/{request.rel_url.raw_path_qs.split('/', 2)[2]}".removeprefix("/")
        context = upstream.daemon_tls_context(settings.tls) if settings.tls else None
        return await self._relay_request(request, "The history server", [str(url.origin())], path, HISTORY_PATH, context)

    async def _relay_request(
        self, request: web.Request, owner: str, targets: Sequence[str], path: str, mount: str, tls: ssl.SSLContext | None, app_id: str = ""
    ) -> web.StreamResponse:
        """Request `path` from a web UI that this master serves at `mount`. `owner` names the web UI in error messages."""
        settings = self.daemon.settings.web
        public_url = settings.proxy or ""
        foreign = request.method not in ("GET", "HEAD") and ui_guard.cross_site_error(request.headers, public_url)
        if foreign:
            return plain_text_response(403, foreign)
        trusted = self.daemon.settings.separate_users and mount != HISTORY_PATH and not app_id  # All workers run sparkd then.
        prefix, name = public_url + mount, ui_format.truncate_with_ellipsis(owner, 100)
        answer: web.StreamResponse | None = None
        try:
            async with self._send_to_first_reachable(request, targets, path, prefix, tls, app_id) as (target, found):
                headers = {key: value for key, value in _select_headers_to_forward(found.headers).items() if key.lower() != "location"}
                if "Location" in found.headers:
                    location = headers["Location"] = rewrite_redirect_location(found.headers["Location"], target, prefix)
                    if settings.users_file and not isolation.is_redirect_within_prefix(location, prefix):
                        return plain_text_response(
                            502, f"{name} sent a redirect that leaves its web UI: {ui_format.truncate_with_ellipsis(location, 200)!r}"
                        )
                sent = isolation.add_isolation_headers(headers, prefix, trusted) if settings.users_file else list(headers.items())
                answer = web.StreamResponse(status=found.status, reason=found.reason, headers=sent)
                await answer.prepare(request)
                async for chunk in found.content.iter_chunked(CHUNK):
                    await answer.write(chunk)
                await answer.write_eof()
                return answer
        except (aiohttp.ClientError, TimeoutError) as error:
            log.info("event=page_not_reached owner=%s why=%r", json.dumps(name), str(error))
            if answer is not None and answer.prepared:  # The response has started, so an error page would corrupt its body.
                request.protocol.force_close()
                return answer
            if isinstance(error, separation.WrongApplication):
                return plain_text_response(
                    502, f"The web UI that {name} has registered was rejected: {error}. If the application is starting, try again."
                )
            if isinstance(error, aiohttp.ClientConnectorCertificateError):
                fix = "It needs a certificate for its host from the CA in spark.sparkd.web.tls.caFile."
                return plain_text_response(502, f"{name} has an invalid certificate: {error.certificate_error}. {fix}")
            return plain_text_response(502, f"{name} is not responding at {' or '.join(targets)}.")


def _select_headers_to_forward(headers: Mapping[str, str]) -> dict[str, str]:
    return {name: value for name, value in headers.items() if name.lower() not in HOP | PRIVATE}
