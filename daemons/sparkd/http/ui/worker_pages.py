"""The worker's web UI (port 8081), which shows its drivers and executors and their logs.

Source of paths and parameters: org.apache.spark.deploy.worker.ui.{WorkerWebUI, WorkerPage, LogPage}.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Mapping
from dataclasses import replace
from functools import partial
from http import HTTPStatus
from typing import Any

from aiohttp import web

from ...core.measurements import total
from ...core.resources import free
from ...processes.logs import LENGTH_LIMIT
from ..interfaces import LogSlice, WorkerInterface
from ..live import add_live, worker_event
from . import formatting as ui_format
from . import views as ui_views
from .log_pages import Log, LogName, LogPart, NoLog, add_log_routes, parse_byte_range, parse_log_name, slice_response
from .rendering import Pages, add_static, number, plain


def add_worker_routes(app: web.Application, daemon: WorkerInterface) -> None:
    """Add the worker's pages, logs, static files and live updates."""
    ui = WorkerPages(daemon, Pages(daemon.settings.web, add_static(app)))
    app.router.add_get("/", ui.index)
    add_log_routes(app, "/logPage", ui.open_log, ui.render)
    app.router.add_get("/log", ui.log)
    app.router.add_get("/log/", ui.log)
    add_live(app, partial(worker_event, daemon), daemon.changed)


class WorkerPages:
    """Request handlers for the worker's web UI."""

    def __init__(self, daemon: WorkerInterface, pages: Pages) -> None:
        self.daemon = daemon
        self.pages = pages

    def render(self, request: web.Request, template: str, values: Mapping[str, Any], status: int = 200) -> web.Response:
        """Render a template with the values that all pages of a worker have."""
        leader = self.daemon.leader()
        host, port = self.daemon.address()
        return self.pages.render(
            request,
            template,
            {
                "kind": "worker",
                "name": f"{host}:{port}",
                "worker_id": self.daemon.worker_id(),
                "state": self.daemon.state(),
                "leader": leader,
                "masters": [f"{host}:{port}" for host, port in self.daemon.settings.masters],
                "version": self.daemon.version(),
                "masters_mark": "",
                "peers": "",
                **values,
            },
            status,
        )

    async def index(self, request: web.Request) -> web.Response:
        """Return the status page."""
        rows = [ui_views.process_row(report, self.daemon.description(report.ref.owner)) for report in self.daemon.running()]
        ended = [ui_views.process_row(report, self.daemon.description(report.ref.owner)) for report in self.daemon.finished()]
        ended.sort(key=lambda row: -row.ended_ms)
        used_cores, used_mb = self.daemon.used()
        offered = self.daemon.settings.resources
        epoch = self.daemon.epoch()
        return self.render(
            request,
            "worker.html.j2",
            {
                "running": ui_views.page_of(rows, number(request.query.get("running"), 1)),
                "ended": ui_views.page_of(ended, number(request.query.get("ended"), 1)),
                "used_cores": used_cores,
                "used_mb": used_mb,
                "usage": total(row.usage for row in rows),
                "cores": self.daemon.settings.cores,
                "memory_mb": self.daemon.settings.memory_mb,
                "resources": ui_views.resource_rows(offered, free(offered, [report.resources for report in self.daemon.running()])),
                "epoch": epoch,
                "backlog": self.daemon.journal_backlog(),
                "problems": self.daemon.problems(),
                "work_dir": str(self.daemon.settings.work_dir),
            },
        )

    async def open_log(self, request: web.Request) -> Log:
        """Return the log that a request selects. Raises NoLog."""
        name = self._select_log(request)
        running = {(report.ref.owner, report.ref.number) for report in self.daemon.running()}

        async def read(offset: int | None, length: int) -> LogPart:
            return LogPart(await _read(self.daemon.read_output, name, offset, length))

        job_name = ui_format.shorten(self.daemon.description(name.owner).get("name", ""), 200)
        return Log(name, job_name, (name.owner, name.number) not in running, read)

    async def log(self, request: web.Request) -> web.Response:
        """Return a byte range of a log. As in Spark, the offsets start at the oldest file that rotation has kept."""
        try:
            found = await _read(self.daemon.read_log, self._select_log(request), *parse_byte_range(request.query, LENGTH_LIMIT))
        except NoLog as error:
            return plain(error.status, str(error))
        return slice_response(found)

    def _select_log(self, request: web.Request) -> LogName:
        """Return the name of the requested log. The default attempt is the last one on this worker. Raises NoLog."""
        name = parse_log_name(request.query)
        if name.number is not None:
            return name
        reports = (*self.daemon.running(), *self.daemon.finished())
        return replace(name, number=max((report.ref.number for report in reports if report.ref.owner == name.owner), default=1))


async def _read(read: Callable[[str, int, str, int | None, int], LogSlice], name: LogName, offset: int | None, length: int) -> LogSlice:
    """Read a log in a thread, so that a download does not block the event loop. Raises NoLog."""
    try:
        return await asyncio.to_thread(read, name.owner, name.number or 0, name.stream, offset, length)
    except (KeyError, ValueError, FileNotFoundError):
        raise NoLog(
            HTTPStatus.NOT_FOUND,
            f"{ui_format.shorten(name.owner, 100)} has no {name.stream} on this worker. It never ran here, or its logs were removed.",
        ) from None
    except OSError as error:
        raise NoLog(HTTPStatus.INTERNAL_SERVER_ERROR, f"{name.stream} cannot be read: {error.strerror or 'input/output error'}.") from None
