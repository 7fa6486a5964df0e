"""The forms of a schedule's page: POST /schedule/NAME/ACTION. They share their actions with the REST API."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from http import HTTPStatus
from urllib.parse import urlencode

from aiohttp import web

from ...core.ownership import may_read_work
from ...errors import ScheduleError
from ...schedules import backfills
from ..interfaces import MasterInterface
from ..schedule_routes import ScheduleActions, hash_request_id

#: The heading of each action's error page.
ERROR_HEADINGS = {
    "run": "Cannot run the schedule",
    "pause": "Cannot pause the schedule",
    "resume": "Cannot resume the schedule",
    "cancel": "Cannot cancel the queued runs",
    "dismiss": "Cannot dismiss the failure",
}

Form = Mapping[str, Sequence[str]]
#: Returns a page with a status, a heading and a text.
Message = Callable[[web.Request, HTTPStatus, str, str], web.Response]


def schedule_page_path(request: web.Request, _: Form) -> str:
    """Return the path of the page that has a form."""
    return f"/schedule/{_schedule_query_string(request)}"


def _schedule_query_string(request: web.Request) -> str:
    return f"?{urlencode({'name': request.match_info['name']})}"


class ScheduleForms:
    """The handler of the forms. The caller rejects cross-site requests, and reports NotAlive and NotDurable."""

    def __init__(self, daemon: MasterInterface, message: Message) -> None:
        self._actions = ScheduleActions(daemon)
        self._message = message

    async def handle_form(self, request: web.Request, form: Form) -> web.Response:
        """Apply the action in the path, and redirect to the schedule's page unless there is an error or a warning."""
        action = request.path.rpartition("/")[2]
        try:
            warning = await self._apply_action(request, action, form)
        except ScheduleError as error:
            return self._message(request, HTTPStatus(error.status), ERROR_HEADINGS[action], str(error))
        if warning:
            return self._message(request, HTTPStatus.OK, "Accepted with a warning", warning)
        raise web.HTTPSeeOther(f"../{_schedule_query_string(request)}")

    async def _apply_action(self, request: web.Request, action: str, form: Form) -> str:
        """Apply an action, and return its warning or ""."""
        if action == "pause":
            await self._actions.pause(request)
            return ""
        if action == "resume":
            return (await self._actions.resume(request, rewind=False)).warning
        self._actions.find_permitted_schedule(request, may_read_work)  # Another user gets the same response with or without fields.
        if action == "cancel":
            await self._actions.cancel_queued_runs(request, _require_field(form, "request"))
            return ""
        time = _require_field(form, "for")
        if action == "dismiss":
            await self._actions.dismiss_failures(request, time)
            return ""
        runs = backfills.Request(hash_request_id(_require_field(form, "request_id")), time, failed=".." in time, queue=True)
        return (await self._actions.request_runs(request, runs)).warning


def _require_field(form: Form, field: str) -> str:
    value = form.get(field, [""])[0]
    if not value:
        raise ScheduleError(400, f"The form needs the field {field}. No action was taken.")
    return value
