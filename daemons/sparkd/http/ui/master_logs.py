"""The logs in the leader's web UI. The leader reads them as for `sparkd logs`: from the worker, or else from the masters' copy."""

from __future__ import annotations

from collections.abc import AsyncIterator
from dataclasses import replace
from functools import partial
from http import HTTPStatus
from urllib.parse import urlencode

import aiohttp
from aiohttp import web

from ...uploads.store import uploads_directory
from .. import log_relay, scope
from ..interfaces import MasterInterface, build_and_wait_for_commit
from ..jobs import Job
from ..responses import BadBody
from . import formatting as ui_format
from .job_page import attempt_rows
from .log_pages import Log, LogName, LogPart, NoLog, Render, add_log_routes, parse_log_name
from .rendering import Pages


class MasterLogs:
    """Serves the logs of the jobs that a client may see at /logs/."""

    def __init__(self, daemon: MasterInterface, pages: Pages) -> None:
        self._daemon = daemon
        self._pages = pages
        self._session: aiohttp.ClientSession | None = None

    def add_routes(self, app: web.Application, render: Render) -> None:
        """Add the routes and the HTTP client session to the application."""
        app.cleanup_ctx.append(self._worker_session_context)
        add_log_routes(app, "/logs", self._open_log, render)

    async def _worker_session_context(self, _: web.Application) -> AsyncIterator[None]:
        async with log_relay.new_worker_session() as self._session:
            yield

    async def _open_log(self, request: web.Request) -> Log:
        await self._pages.load_templates()
        return await build_and_wait_for_commit(self._daemon, partial(self._locate_log, request))

    def _locate_log(self, request: web.Request) -> Log:
        """Return the requested log. Raises NoLog, or a redirect to an Apache worker, whose logs the leader cannot read."""
        name = parse_log_name(request.query)
        cluster = scope.visible_cluster(self._daemon, request)
        if cluster is None:
            raise NoLog(HTTPStatus.SERVICE_UNAVAILABLE, "This master is not the leader. Logs are shown only on the leader.")
        entity = cluster.find_driver(name.owner) if name.kind == "driver" else cluster.find_application(name.owner)
        if entity is None:
            raise NoLog(HTTPStatus.NOT_FOUND, f"No job has the id {name.owner[:100]!r}. It may have been removed from the history.")
        selection = {} if name.number is None else {"attempt" if name.kind == "driver" else "executor": str(name.number)}
        try:
            source = log_relay.locate_log_source(cluster, name.owner, selection)
        except BadBody as error:
            raise NoLog(error.status, str(error), name.job_path) from None
        name = replace(name, number=source.number)
        if source.worker and source.worker.protocol != "sparkd" and (url := ui_format.safe_url(source.worker.web_ui)):
            query = urlencode({**name.driver_or_executor_url_params, "logType": name.stream})
            raise web.HTTPFound(f"{self._pages.settings.page_of(url, source.worker.id)}/logPage/?{query}")
        job = Job(entity)
        attempts = [row.number for row in attempt_rows(job.driver)] if job.driver else []
        awaits_retry = job.driver is not None and job.driver.state.is_queued and source.number < source.latest
        return Log(name, job.name, source.ended, partial(self._read_log_part, source, name), attempts, awaits_retry)

    async def _read_log_part(self, source: log_relay.Source, name: LogName, offset: int | None, length: int) -> LogPart:
        assert self._session is not None  # noqa: S101 the session is created at startup
        settings, wanted = self._daemon.settings, log_relay.Range(name.stream, offset, length)
        try:
            found, is_copy = await log_relay.read_from_worker_or_saved_log(
                self._session, settings, source, wanted, uploads_directory(settings)
            )
        except log_relay.Unavailable as error:
            status = HTTPStatus.BAD_GATEWAY if error.reason == "unreachable" else HTTPStatus.NOT_FOUND
            raise NoLog(status, str(error), name.job_path) from None
        return LogPart(found, is_copy, log_relay.incomplete_log_warning(source, found))
