"""The login page and the logout of a master's web UI."""

from __future__ import annotations

import re
from http import HTTPStatus

import aiohttp
from aiohttp import web
from yarl import URL

from ... import audit
from ...errors import NotAlive, NotDurable
from ...util.clock import unix_time_ms
from ..interfaces import MasterInterface
from ..proxy import upstream
from ..security.access import authenticate_by_password
from ..security.auth import Rejection
from ..security.sessions import Sessions
from .guard import cross_site_error
from .rendering import Pages, read_form

#: The pages to which a login may lead. Spark's UI kills jobs on a GET request, which a link to the login page must not trigger.
_DESTINATION = re.compile(r"(?i)(?![^?]*kill)[\w/.:@+-]*(?:\?[!-~]*)?", re.ASCII)
#: Marks a logout that a standby has forwarded, so that it is not forwarded again.
FORWARDED = "X-Sparkd-Forwarded"
FORWARD_TIMEOUT_S = 5.0


class LoginPages:
    """Handles /login and /logout."""

    def __init__(self, daemon: MasterInterface, pages: Pages, sessions: Sessions) -> None:
        self._daemon, self._pages, self._sessions = daemon, pages, sessions

    def add_routes(self, app: web.Application) -> None:
        """Add the routes."""
        app.router.add_get("/login", self._handle_login_page)
        app.router.add_post("/login", self._handle_login)
        app.router.add_post("/logout", self._handle_logout)

    async def _render_login_page(
        self, request: web.Request, destination: str = "", name: str = "", notice: str = "", status: int = 200
    ) -> web.Response:
        await self._pages.load_templates()
        return self._pages.render_template(request, "login.html.j2", {"destination": destination, "name": name, "notice": notice}, status)

    async def _handle_login_page(self, request: web.Request) -> web.Response:
        return await self._render_login_page(
            request, request.query.get("next", ""), notice="You have logged out." if "out" in request.query else ""
        )

    async def _handle_login(self, request: web.Request) -> web.Response:
        if why := cross_site_error(request.headers, self._daemon.settings.web.proxy or ""):
            return await self._render_login_page(request, notice=why, status=HTTPStatus.FORBIDDEN)
        form = await read_form(request)
        name, password, destination = (form.get(field, [""])[0] for field in ("name", "password", "next"))
        found = await authenticate_by_password(self._sessions.users, name.strip(), password.encode(), request.remote or "")
        if isinstance(found, Rejection):
            status = HTTPStatus.FORBIDDEN if found.status == HTTPStatus.UNAUTHORIZED else found.status  # 401 needs a challenge.
            return await self._render_login_page(request, destination, name, found.why, status)
        session_id, value = self._sessions.create_session_cookie(found.name)
        audit.record(
            "login", found.name, "accepted", actor=audit.Actor(request.remote or "", found.name, found.role, f"session:{session_id}")
        )
        audit.current_actor().recorded = True
        return self._set_session_cookie(_redirect_response(destination if _DESTINATION.fullmatch(destination) else ""), value)

    async def _handle_logout(self, request: web.Request) -> web.Response:
        if why := cross_site_error(request.headers, self._daemon.settings.web.proxy or ""):
            return await self._render_login_page(request, notice=why, status=HTTPStatus.FORBIDDEN)
        response = _redirect_response("login?out")
        if identity := self._sessions.identify_from_cookies(request.headers.get("Cookie", "")):
            actor = audit.current_actor()
            actor.user, actor.role, actor.credential = identity.name, identity.role, identity.credential
            try:
                await self._daemon.revoke(self._sessions.build_logout_revocation(identity, unix_time_ms()))
            except (NotAlive, NotDurable):
                if not await self._forward_logout_to_leader(request):
                    notice = "You have logged out. The leader did not confirm it, so other masters may still accept a copy of your cookie."
                    response = await self._render_login_page(request, notice=notice, status=HTTPStatus.SERVICE_UNAVAILABLE)
            audit.record("logout", identity.name, "accepted" if response.status == HTTPStatus.SEE_OTHER else "unknown")
        return self._set_session_cookie(response, "")

    async def _forward_logout_to_leader(self, request: web.Request) -> bool:
        """Send a logout to the leader, which alone can store it. Return whether the leader has stored it."""
        leader, tls = self._daemon.leader(), self._daemon.settings.web.tls
        if leader is None or leader == self._daemon.address() or FORWARDED in request.headers:
            return False
        try:
            async with aiohttp.ClientSession(timeout=aiohttp.ClientTimeout(FORWARD_TIMEOUT_S)) as session:
                response = await session.post(
                    URL(leader.web_ui).with_host(leader.host.strip("[]")).with_path("/logout"),
                    headers={"Cookie": request.headers["Cookie"], FORWARDED: "1"},
                    allow_redirects=False,
                    ssl=upstream.daemon_tls_context(tls) if tls else True,
                )
                return response.status == HTTPStatus.SEE_OTHER
        except (aiohttp.ClientError, TimeoutError, ValueError):
            return False

    def _set_session_cookie(self, response: web.Response, value: str) -> web.Response:
        """Set the session cookie, which lasts until the browser exits, or delete it if `value` is empty."""
        sessions = self._sessions
        response.set_cookie(sessions.cookie, value, max_age=None if value else 0, secure=sessions.secure, httponly=True, samesite="Lax")
        return response


def _redirect_response(page: str) -> web.Response:
    """Return a redirect to a page of this web UI. The relative form cannot leave the site, and works below a proxy's path prefix."""
    return web.Response(status=HTTPStatus.SEE_OTHER, headers={"Location": f"./{page}", "Cache-Control": "no-store"})
