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

from ...core.measurements import total_usage
from ...core.resources import free_resource_addresses
from ...processes.logs import LENGTH_LIMIT
from ..interfaces import LogSlice, WorkerInterface
from ..live import add_live_updates_route, build_worker_status_event
from . import formatting as ui_format
from . import views as ui_views
from .log_pages import Log, LogName, LogPart, NoLog, add_log_routes, log_slice_response, parse_byte_range, parse_log_name
from .rendering import Pages, add_static_route, parse_int_or_default, plain_text_response


def add_worker_routes(app: web.Application, daemon: WorkerInterface) -> None:
    """Add the worker's pages, logs, static files and live updates."""
    ui = WorkerPages(daemon, Pages(daemon.settings.web, add_static_route(app)))
    app.router.add_get("/", ui.render_status_page)
    add_log_routes(app, "/logPage", ui.open_log, ui.render_worker_template)
    app.router.add_get("/log", ui.handle_log_range)
    app.router.add_get("/log/", ui.handle_log_range)
    add_live_updates_route(app, partial(build_worker_status_event, daemon), daemon.wait_for_change)


class WorkerPages:
    """Request handlers for the worker's web UI."""

    def __init__(self, daemon: WorkerInterface, pages: Pages) -> None:
        self.daemon = daemon
        self.pages = pages

    def render_worker_template(self, request: web.Request, template: str, values: Mapping[str, Any], status: int = 200) -> web.Response:
        """Render a template with the values that all pages of a worker have."""
        leader = self.daemon.leader()
        host, port = self.daemon.address()
        return self.pages.render_template(
            request,
            template,
            {
                "kind": "worker",
                "name": f"{host}:{port}",
                "worker_id": self.daemon.worker_id(),
                "state": self.daemon.state(),
                "leader": leader,
                "masters": [f"{host}:{port}" for host, port in self.daemon.settings.masters],
                "version": self.daemon.state_version(),
                "masters_mark": "",
                "peers": "",
                **values,
            },
            status,
        )

    async def render_status_page(self, request: web.Request) -> web.Response:
        """Return the status page."""
        rows = [
            ui_views.driver_or_executor_row(report, self.daemon.job_name_and_command(report.ref.owner))
            for report in self.daemon.running_processes()
        ]
        ended = [
            ui_views.driver_or_executor_row(report, self.daemon.job_name_and_command(report.ref.owner))
            for report in self.daemon.finished_processes()
        ]
        ended.sort(key=lambda row: -row.ended_ms)
        used_cores, used_mb = self.daemon.used_cores_and_memory()
        offered = self.daemon.settings.resources
        epoch = self.daemon.epoch()
        return self.render_worker_template(
            request,
            "worker.html.j2",
            {
                "running": ui_views.paginate_rows(rows, parse_int_or_default(request.query.get("running"), 1)),
                "ended": ui_views.paginate_rows(ended, parse_int_or_default(request.query.get("ended"), 1)),
                "used_cores": used_cores,
                "used_mb": used_mb,
                "usage": total_usage(row.usage for row in rows),
                "cores": self.daemon.settings.cores,
                "memory_mb": self.daemon.settings.memory_mb,
                "resources": ui_views.resource_rows(
                    offered, free_resource_addresses(offered, [report.resources for report in self.daemon.running_processes()])
                ),
                "epoch": epoch,
                "backlog": self.daemon.journal_backlog(),
                "problems": self.daemon.operator_warnings(),
                "work_dir": str(self.daemon.settings.work_dir),
            },
        )

    async def open_log(self, request: web.Request) -> Log:
        """Return the log that a request selects. Raises NoLog."""
        name = self._requested_log_name(request)
        running = {(report.ref.owner, report.ref.number) for report in self.daemon.running_processes()}

        async def read_log_part(offset: int | None, length: int) -> LogPart:
            return LogPart(await _read_log_in_thread(self.daemon.read_output, name, offset, length))

        job_name = ui_format.truncate_with_ellipsis(self.daemon.job_name_and_command(name.owner).get("name", ""), 200)
        return Log(name, job_name, (name.owner, name.number) not in running, read_log_part)

    async def handle_log_range(self, request: web.Request) -> web.Response:
        """Return a byte range of a log. As in Spark, the offsets start at the oldest file that rotation has kept."""
        try:
            found = await _read_log_in_thread(
                self.daemon.read_log, self._requested_log_name(request), *parse_byte_range(request.query, LENGTH_LIMIT)
            )
        except NoLog as error:
            return plain_text_response(error.status, str(error))
        return log_slice_response(found)

    def _requested_log_name(self, request: web.Request) -> LogName:
        """Return the name of the requested log. The default attempt is the last one on this worker. Raises NoLog."""
        name = parse_log_name(request.query)
        if name.number is not None:
            return name
        reports = (*self.daemon.running_processes(), *self.daemon.finished_processes())
        return replace(name, number=max((report.ref.number for report in reports if report.ref.owner == name.owner), default=1))


async def _read_log_in_thread(
    read: Callable[[str, int, str, int | None, int], LogSlice], name: LogName, offset: int | None, length: int
) -> LogSlice:
    """Read a log in a thread, so that a download does not block the event loop. Raises NoLog."""
    try:
        return await asyncio.to_thread(read, name.owner, name.number or 0, name.stream, offset, length)
    except (KeyError, ValueError, FileNotFoundError):
        raise NoLog(
            HTTPStatus.NOT_FOUND,
            f"{ui_format.truncate_with_ellipsis(name.owner, 100)} has no {name.stream} on this worker. It never ran here, "
            "or its logs were removed.",
        ) from None
    except OSError as error:
        raise NoLog(HTTPStatus.INTERNAL_SERVER_ERROR, f"{name.stream} cannot be read: {error.strerror or 'input/output error'}.") from None
