"""Keeps the reverse proxy from showing one user the pages of other users or of daemons.

An application chooses the address of its web UI, and the master presents its own certificate there. Comparing addresses or certificates is
not enough: all applications share one key, and a job can relay a TCP connection to any server. The master therefore asks the web UI for its
application id, and sends the client's request on the same connection.
"""

from __future__ import annotations

import asyncio
import html
import json
import re
import ssl

import aiohttp
from aiohttp import web
from multidict import MultiMapping
from yarl import URL

from ...core.cluster import Cluster
from ...core.ownership import run_as_user_name
from ..responses import NO_STORE

#: Maximum bytes of a web UI's list of applications.
LIST_BYTES = 64 * 1024
_LOG_PARAMETERS = ("driverId", "appId", "attempt", "executorId", "logType", "offset", "byteLength")


class WrongApplication(aiohttp.ClientError):
    """A web UI has not proved that it belongs to the application that registered it."""


def permitted_worker_log_path(cluster: Cluster, path: str, query: MultiMapping[str]) -> str:
    """Return the path and query to request from a worker, or "" unless they belong to a log page of work that `cluster` shows."""
    if re.fullmatch(r"live|static/\w+\.\w+", path):
        return f"{path}?{URL.build(query=query).raw_query_string}"
    wanted = {name: query[name] for name in _LOG_PARAMETERS if name in query}
    ids = [wanted[name] for name in ("driverId", "appId") if name in wanted]
    if re.fullmatch(r"log(Page)?/?|logPage/(part|raw|download)", path) and ids and all(map(cluster.is_entity_visible, ids)):
        return f"{path}?{URL.build(query=wanted).raw_query_string}"
    return ""


def kill_confirmation_page(request: web.Request, owner: str) -> web.Response:
    """Return a page whose button repeats a GET request for a kill link as a POST request, which Spark also accepts.

    Any application's page can make the browser follow a link, and can choose the Referer. It can send a POST request only to itself.
    """
    text = html.escape(
        f"{request.path} (id {request.query.get('id', '')[:20]}) changes an application of the user {run_as_user_name(owner)}."
    )
    page = f'<!doctype html><html lang="en"><title>Confirm</title><p>{text}</p><form method="post"><button>Confirm</button></form></html>'
    return web.Response(status=403, text=page, content_type="text/html", headers=NO_STORE)


def build_single_connection_guard() -> aiohttp.TraceConfig:
    """Return a trace configuration with which a session raises WrongApplication instead of opening a second connection."""
    trace, opened = aiohttp.TraceConfig(), False

    async def reject_second_connection(*_: object) -> None:
        nonlocal opened
        if opened:
            raise WrongApplication("it closed the connection")
        opened = True

    trace.on_connection_create_start.append(reject_second_connection)
    return trace


async def verify_application_id(session: aiohttp.ClientSession, origin: str, tls: ssl.SSLContext | None, app_id: str) -> None:
    """Raise WrongApplication unless the web UI at `origin` reports exactly this application. Raises aiohttp.ClientError, TimeoutError."""
    async with session.get(f"{origin}/api/v1/applications", allow_redirects=False, ssl=tls or True) as response:
        try:
            body = await response.content.readexactly(LIST_BYTES)
        except asyncio.IncompleteReadError as end:
            body = end.partial
    try:
        ids = [each["id"] for each in json.loads(body)]
    except (ValueError, LookupError, TypeError, RecursionError):
        ids = []
    if ids != [app_id]:
        raise WrongApplication("it does not report the application's id")
