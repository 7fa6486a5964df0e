"""`sparkd proxy`: a loopback HTTP proxy that forwards requests to the leader and adds the bearer token.

spark-submit cannot send a token and uses one REST address at a time, so users point it at this proxy:
`spark-submit --master spark://127.0.0.1:6066 --deploy-mode cluster --conf spark.master.rest.enabled=true ...`. Each request is
authenticated with the token, so the proxy listens on loopback only, and serves only its own account and the allowed accounts.

A request is retried on another master only if it cannot take effect twice. A GET and a request to kill one driver are always
retried. Any other POST is retried only if the connection failed or the master responded that it is not the leader.
"""

from __future__ import annotations

import asyncio
import http.client
import json
import logging
import os
import ssl
import time
from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, field
from ipaddress import ip_address
from urllib.parse import urlsplit

import aiohttp
from aiohttp import web
from aiohttp.connector import Connection

from .. import __version__
from ..config.loader import is_loopback
from ..util.http_headers import HOP, hide_server_versions
from . import expiry, local_peers
from .connections import TLS_REQUIRED, requires_tls, tls_error_advice
from .rest import Address, Token, named_leader

log = logging.getLogger("sparkd.proxy")
#: Maximum request body in bytes. A master stores at most 512 KiB per submission, so this limit rejects nothing that a master would accept.
BODY_LIMIT = 2 << 20
PATIENCE_S = 30.0
CONNECT_TIMEOUT_S = 2.0
PROBE_TIMEOUT_S = 5.0
ANSWER_TIMEOUT_S = 30.0
#: Seconds for which an idle TLS connection is reused. A master never closes a connection that has been idle for less than 1 s.
REUSE_S = 0.5
KILL_PATH, STATUS_PATH = "/v1/submissions/kill/", "/v1/submissions/status/"


@dataclass(frozen=True, slots=True)
class UpstreamResponse:
    """An HTTP response from a master."""

    status: int
    headers: dict[str, str]
    body: bytes

    @property
    def is_not_leader_response(self) -> bool:
        """Whether the master rejected the request because it is not the leader (503 in sparkd's API, success=false in Spark's)."""
        if self.status not in (200, 503):
            return False
        try:
            body = json.loads(self.body)
        except ValueError:
            return False
        if not isinstance(body, dict):
            return False
        if self.status == 503:
            # The master sets `uncertain` if it may have stored the request before it lost leadership. Such a request must not be resent.
            return "leader" in body and not body.get("uncertain")
        text = " ".join(str(body.get(name, "")) for name in ("message", "serverError"))
        return body.get("success") is False and "Current state is not alive" in text

    def reported_leader_address(self) -> Address | None:
        """Return the leader's REST address if the response contains it."""
        try:
            return named_leader(json.loads(self.body))
        except ValueError:
            return None


@dataclass(slots=True)
class _Failures:
    """The failed attempts to forward one request."""

    last_error: str = ""
    standby_response: UpstreamResponse | None = None
    tls: set[Address] = field(default_factory=set)  # The masters with a TLS error that a retry cannot fix.

    def record_connection_error(self, address: Address, error: aiohttp.ClientConnectorError) -> None:
        advice = tls_error_advice(error.__cause__ or error)
        if advice:
            self.tls.add(address)
            self.last_error = f"{address[0]}:{address[1]}: {advice}"
        else:
            self.last_error = str(error)


class _ExpiryCheckingResponse(aiohttp.ClientResponse):
    """Checks the master's certificate when a response starts. aiohttp may release the connection before it returns the response."""

    async def start(self, connection: Connection) -> aiohttp.ClientResponse:
        tls = connection.transport.get_extra_info("ssl_object") if connection.transport else None
        if tls is not None:
            expiry.warn_about_certificates(tls, tls.server_hostname)
        return await super().start(connection)


class Proxy:
    """Forwards requests to the leader among the REST addresses in `masters`, and adds `token` to each request.

    `allowed_uids` are the accounts that the proxy serves in addition to its own. With None, it serves all accounts.
    """

    def __init__(
        self,
        masters: Sequence[Address],
        token: Token,
        patience_s: float = PATIENCE_S,
        tls: ssl.SSLContext | None = None,
        routes: Mapping[Address, Address] | None = None,
        allowed_uids: Collection[int] | None = (),
    ) -> None:
        self.allowed_uids = None if allowed_uids is None else {os.geteuid(), *allowed_uids}
        self.routes = dict(routes or {})
        self.tls = tls
        self.masters = tuple(masters)
        self.token = token
        self.patience_s = patience_s
        self._leader: Address | None = None
        self._session: aiohttp.ClientSession | None = None

    def create_web_app(self) -> web.Application:
        """Return the aiohttp application that serves the proxy."""
        app = web.Application(client_max_size=BODY_LIMIT)
        app.router.add_route("*", "/{path:.*}", self._authorize_and_forward)
        app.cleanup_ctx.append(self._upstream_session_context)
        return app

    async def _upstream_session_context(self, _: web.Application):  # type: ignore[no-untyped-def]
        timeout = aiohttp.ClientTimeout(total=ANSWER_TIMEOUT_S, sock_connect=CONNECT_TIMEOUT_S)
        # Use a new connection per request. If a reused connection broke, it would be unknown whether the master received the request.
        # TLS handshakes are expensive, so requests that follow each other closely share a TLS connection.
        connector = aiohttp.TCPConnector(ssl=self.tls, keepalive_timeout=REUSE_S) if self.tls else aiohttp.TCPConnector(force_close=True)
        jar = aiohttp.DummyCookieJar()
        # The proxy does not decompress responses, so it sends Accept-Encoding to the master only if the client sent that header.
        async with aiohttp.ClientSession(
            connector=connector,
            timeout=timeout,
            auto_decompress=False,
            skip_auto_headers=("Accept-Encoding",),
            cookie_jar=jar,
            response_class=_ExpiryCheckingResponse,
        ) as session:
            self._session = session
            yield

    async def _authorize_and_forward(self, request: web.Request) -> web.Response:
        rejection = _reject_cross_site_request(request)
        if rejection is None:
            rejection = await self._reject_unauthorized_account(request)
        if rejection is not None:
            return rejection
        try:
            body = await request.read()
        except web.HTTPRequestEntityTooLarge:
            return _error_response(413, f"Request body exceeds maximum size of {BODY_LIMIT} bytes.")
        return await self._send_to_leader(request, body)

    async def _reject_unauthorized_account(self, request: web.Request) -> web.Response | None:
        """Return an error unless the request comes from an allowed account."""
        if self.allowed_uids is None:
            return None
        connection = request.get_extra_info("socket")
        uid = await asyncio.to_thread(local_peers.peer_uid, connection) if connection else None
        if uid in self.allowed_uids:
            return None
        if uid is None:
            text = (
                f"The proxy cannot identify the account of the client at {request.remote}, which has closed its connection or is outside "
                "the proxy's network namespace. To serve unidentified clients, start the proxy with --allow-all-users."
            )
        else:
            name = await asyncio.to_thread(local_peers.account_name, uid)
            text = f"The proxy does not serve the account {name} (uid {uid}). To allow it, start the proxy with --allow-user {name}."
        log.warning("event=rejected why=%r", text)
        return _error_response(403, text)

    async def _send_to_leader(self, request: web.Request, body: bytes) -> web.Response:
        """Try the masters in rounds, until there is a response for the client or the timeout expires."""
        deadline_s = time.monotonic() + self.patience_s
        failures = _Failures()
        pause_s = 0.05
        while True:
            known_leader = [self._leader] if self._leader else []
            for address in dict.fromkeys([*known_leader, *self.masters]):
                response = await self._try_master(address, request, body, failures)
                if response is not None:
                    return response
            if time.monotonic() + pause_s > deadline_s or failures.tls.issuperset(self.masters):
                break
            await asyncio.sleep(pause_s)
            if request.transport is None:  # The client has disconnected, so a later leader must not receive its submission.
                break
            pause_s = min(0.5, pause_s * 1.5)
        return self._respond_without_leader(request, failures)

    async def _try_master(self, address: Address, request: web.Request, body: bytes, failures: _Failures) -> web.Response | None:
        """Return the response for the client, or None if the request can safely be sent to another master."""
        master = f"{address[0]}:{address[1]}"
        try:
            if await self._would_expose_token(address):
                return _error_response(400, f"{master}: {TLS_REQUIRED}")
        except (OSError, http.client.HTTPException) as error:
            failures.last_error = f"{master}: {error}"
            self._clear_cached_leader(address)
            return None
        try:
            answer = await self._forward_to_master(address, request, body)
        except aiohttp.ClientConnectorError as error:  # The request was never sent, so a retry is safe.
            failures.record_connection_error(address, error)
            self._clear_cached_leader(address)
            return None
        except (aiohttp.ClientError, TimeoutError) as error:
            failures.last_error = f"{master}: {error or type(error).__name__}"
            self._clear_cached_leader(address)
            if _is_idempotent(request):
                return None
            log.warning("event=broken method=%s master=%s:%d why=%r", request.method, *address, failures.last_error)
            return _error_response(502, f"The master's response was lost, so the request may have taken effect: {failures.last_error}")
        if answer.is_not_leader_response:
            failures.standby_response = answer
            self._clear_cached_leader(address)
            self._leader = self._leader or answer.reported_leader_address()
            return None
        if answer.status < 500:
            self._leader = address
        return self._to_client_response(answer)

    async def _would_expose_token(self, address: Address) -> bool:
        """Return whether the token would be sent unencrypted to a master that requires TLS. Raises OSError, HTTPException."""
        if self.tls or not self.token.header():
            return False
        return await asyncio.to_thread(requires_tls, self.routes.get(address, address), CONNECT_TIMEOUT_S, PROBE_TIMEOUT_S)

    def _to_client_response(self, answer: UpstreamResponse) -> web.Response:
        """Return a master's response, or advice if the master has rejected the token because the clocks differ."""
        if answer.status in (401, 403):
            advice = self.token.clock_advice(answer.body.decode(errors="replace"))
            if advice:
                return _error_response(answer.status, advice)
        return web.Response(status=answer.status, headers=answer.headers, body=answer.body)

    def _respond_without_leader(self, request: web.Request, failures: _Failures) -> web.Response:
        if failures.standby_response is None:
            return _error_response(502, f"No master is reachable: {failures.last_error}")
        if failures.last_error:
            log.warning("event=no_leader reached=standby unreachable=%r", failures.last_error)
        if request.path.startswith(STATUS_PATH):
            # A standby's response has a submissionId but no driverState. Airflow would fail the task, although the driver keeps running.
            return _error_response(503, f"Current state is not alive: no master became the leader within {self.patience_s:g} s.")
        return self._to_client_response(failures.standby_response)

    def _clear_cached_leader(self, address: Address) -> None:
        if self._leader == address:
            self._leader = None

    async def _forward_to_master(self, address: Address, request: web.Request, body: bytes) -> UpstreamResponse:
        """Forward a request to one master. Raises aiohttp.ClientError, TimeoutError."""
        assert self._session is not None  # noqa: S101 for mypy
        dropped = HOP | {name.strip().lower() for name in request.headers.get("Connection", "").split(",")}
        headers = {name: value for name, value in request.headers.items() if name.lower() not in dropped}
        headers.pop("Authorization", None)
        self.token.warn_before_expiry()
        headers.update(self.token.header())
        host, port = self.routes.get(address, address)
        host = f"[{host}]" if ":" in host else host
        from yarl import URL

        url = URL(f"{'https' if self.tls else 'http'}://{host}:{port}{request.raw_path}", encoded=True)
        async with self._session.request(
            request.method, url, headers=headers, data=body or None, allow_redirects=False, server_hostname=address[0] if self.tls else None
        ) as response:
            data = await response.read()
            kept = {name: value for name, value in response.headers.items() if name.lower() not in HOP}
            return UpstreamResponse(response.status, kept, data)


def _is_idempotent(request: web.Request) -> bool:
    return request.method in ("GET", "HEAD") or request.path.startswith(KILL_PATH)


def _reject_cross_site_request(request: web.Request) -> web.Response | None:
    """Return an error for a request from a web page, which must not use this proxy's token, or else None."""
    # Browsers send the header Origin or Sec-Fetch-Site. spark-submit and curl send neither.
    if request.headers.get("Origin") or request.headers.get("Sec-Fetch-Site", "none") not in ("none", "same-origin"):
        return _error_response(403, "The proxy does not forward requests that come from a web page.")
    # A page whose own name resolves to loopback (DNS rebinding) sends neither header with a GET request, but its name is in Host.
    host = request.headers.get("Host", "localhost")
    if is_loopback(request.get_extra_info("sockname", ("::1",))[0]) and not _is_non_public_host(host):
        return _error_response(403, f"The proxy does not forward requests for the host {host[:100]!r}. Use 127.0.0.1 or localhost.")
    return None


def _is_non_public_host(host: str) -> bool:
    """Return whether a Host header cannot be the name of a public web site: it is an IP address, or a name outside public DNS."""
    try:
        name = (urlsplit(f"//{host}").hostname or "").rstrip(".")
        return "." not in name or name.endswith((".localhost", ".localdomain", ".internal")) or bool(ip_address(name))
    except ValueError:
        return False


def _error_response(status: int, text: str) -> web.Response:
    """Return an ErrorResponse of Spark's REST protocol, which spark-submit displays to the user."""
    return web.json_response(
        {"action": "ErrorResponse", "message": text, "serverSparkVersion": f"sparkd proxy {__version__}"}, status=status
    )


async def serve(proxy: Proxy, host: str, port: int, ready: asyncio.Event | None = None, stop: asyncio.Event | None = None) -> None:
    """Listen until `stop` is set. Raises OSError."""
    hide_server_versions()
    runner = web.AppRunner(proxy.create_web_app(), access_log=None)
    await runner.setup()
    try:
        await web.TCPSite(runner, host, port).start()
        if ready:
            ready.set()
        await (stop or asyncio.Event()).wait()
    finally:
        await runner.cleanup()
