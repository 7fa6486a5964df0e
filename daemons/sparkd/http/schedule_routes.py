"""The routes below /sparkd/v1/schedules. docs/reference/schedules.md describes their fields.

PUT schedules/NAME handles uploads as a submission does (see uploads.py). Another user's schedule is reported as not existing.
"""

from __future__ import annotations

import contextlib
import dataclasses
import secrets
from collections.abc import Awaitable, Callable, Iterator, Mapping
from urllib.parse import unquote

from aiohttp import web

from .. import audit
from ..core import ownership, schedule_records
from ..core.cluster import Cluster
from ..core.revocations import fingerprint
from ..core.schedule_records import Schedule
from ..core.values import Json
from ..core.visibility import cluster_view_for_client
from ..errors import NotAlive, NotDurable, ScheduleError
from ..schedules import backfills, cron, placeholders, rules, submission
from ..schedules.status import Change, Status
from ..util.clock import unix_time_ms
from ..util.http_headers import USER_HEADER
from . import scope
from .descriptions import parse_description, parse_string_list
from .interfaces import MasterInterface
from .responses import BadBody, json_response
from .security.access import request_identity
from .steps import Steps
from .uploads import Uploads

#: Reads a request's JSON body. The arguments are the request, the valid fields, and whether the body is optional.
ReadBody = Callable[[web.Request, set[str], bool], Awaitable[Mapping[str, Json]]]


def list_statuses(daemon: MasterInterface, cluster: Cluster) -> Steps[list[Status]]:
    """Return the status of each schedule in `cluster`, which may be a client's view, in order of names."""
    statuses = []
    for name in sorted(cluster.schedules):
        with contextlib.suppress(ScheduleError, NotAlive):  # The schedule or the leadership can be lost between two steps.
            statuses.append(daemon.schedules.status(name))
        yield
    return statuses


def visible_settings(schedule: Schedule, request: web.Request) -> dict[str, str]:
    """Return a schedule's redacted arguments and settings if the client may change the schedule, and otherwise nothing."""
    return submission.redacted_settings_by_name(schedule) if ownership.is_owner_or_admin(request_identity(request), schedule.owner) else {}


def hash_request_id(request_id: str) -> str:
    """Return the stored form of a client's id for a request of runs."""
    return fingerprint(request_id.encode(errors="surrogatepass"))


class ScheduleActions:
    """The permissions and audit lines of the actions that the REST API and the web UI share. The request's path has the name."""

    def __init__(self, daemon: MasterInterface) -> None:
        self._daemon = daemon

    def find_permitted_schedule(self, request: web.Request, may: Callable[[ownership.Client, str], bool]) -> Schedule:
        """Return the schedule in the request's path, if it exists and the client has the permission."""
        name, cluster = request.match_info["name"], self._daemon.cluster()
        if cluster is None:
            raise NotAlive(self._daemon.status(), self._daemon.leader())
        schedule = cluster.schedules.get(name)
        if schedule is None or not ownership.may_read_work(request_identity(request), schedule.owner):
            raise ScheduleError.schedule_not_found(name)
        if not may(request_identity(request), schedule.owner):
            raise ScheduleError(403, f"The schedule {name} belongs to {schedule.owner}. Only its owner and operators may change it.")
        return schedule

    async def pause(self, request: web.Request) -> Status:
        """Pause a schedule."""
        with _audit_action("schedule_pause", request, stores=True):
            return await self._daemon.schedules.pause(self.find_permitted_schedule(request, ownership.may_kill_or_pause_work).name)

    async def resume(self, request: web.Request, rewind: bool) -> Change:
        """Resume a paused or blocked schedule."""
        with _audit_action("schedule_resume", request, stores=True):
            name = self.find_permitted_schedule(request, ownership.may_kill_or_pause_work).name
            return await self._daemon.schedules.resume(name, ownership.may_administer(request_identity(request)), rewind)

    async def request_runs(self, request: web.Request, runs: backfills.Request) -> backfills.Accepted:
        """Start or queue runs."""
        with _audit_action("schedule_run", request, stores=True):
            schedule = self.find_permitted_schedule(request, ownership.may_kill_or_pause_work)
            if runs.arguments:
                self._require_owner(request, schedule)
            return await self._daemon.schedules.request_manual_runs(schedule.name, runs)

    async def cancel_queued_runs(self, request: web.Request, runs_request: str) -> tuple[Status, int]:
        """Cancel the queued runs of one request, or all queued runs. Return the status and the number of those runs."""
        with _audit_action("schedule_cancel", request, stores=True):
            name = self.find_permitted_schedule(request, ownership.may_kill_or_pause_work).name
            return await self._daemon.schedules.cancel_queued_runs(name, runs_request)

    async def dismiss_failures(self, request: web.Request, time: str) -> Status:
        """Dismiss the failures within a period, or all failures."""
        with _audit_action("schedule_dismiss", request, stores=True):
            name = self.find_permitted_schedule(request, ownership.may_kill_or_pause_work).name
            return await self._daemon.schedules.dismiss_failures(name, time)

    def _require_owner(self, request: web.Request, schedule: Schedule) -> None:
        """Reject arguments from anyone but the owner, because they can make a program run other code under the owner's account."""
        owner = ownership.run_as_user_name(schedule.owner)
        if self._daemon.settings.separate_users and scope.submission_owner(self._daemon, request) != owner:
            raise ScheduleError(403, f"Only {owner}, who owns the schedule, may pass arguments to a run. Repeat the run without arguments.")


class ScheduleRoutes:
    """The handlers. They raise BadBody, BadDescription, ScheduleError, NotAlive and NotDurable."""

    def __init__(self, daemon: MasterInterface, uploads: Uploads, cluster: Callable[[], Cluster], read_body: ReadBody) -> None:
        self._daemon = daemon
        self._uploads = uploads
        self._cluster = cluster  # Raises NotAlive unless this master leads.
        self._read_body = read_body
        self._actions = ScheduleActions(daemon)

    def _permitted_schedule_name(self, request: web.Request, may: Callable[[ownership.Client, str], bool]) -> str:
        """Return the name in the request's path, if that schedule exists and the client has the permission."""
        return self._actions.find_permitted_schedule(request, may).name

    def list_schedules(self, request: web.Request) -> Steps[web.Response]:
        """Respond with all visible schedules, without their runs."""
        statuses = yield from list_statuses(self._daemon, cluster_view_for_client(self._cluster(), request_identity(request)))
        rows = []
        for status in statuses:
            row = dataclasses.asdict(dataclasses.replace(status, runs=()))
            del row["runs"]
            rows.append(row)
            yield  # Converting a schedule with many failures takes more than 1 ms.
        return json_response({"schedules": rows})

    def get_schedule(self, request: web.Request) -> web.Response:
        """Respond with one schedule."""
        name = self._permitted_schedule_name(request, ownership.may_read_work)
        settings = visible_settings(self._cluster().schedules[name], request)
        ledger = [dataclasses.asdict(times) for times in self._daemon.schedules.describe_ledger(name)]
        return json_response({**dataclasses.asdict(self._daemon.schedules.status(name)), "settings": settings, "ledger": ledger})

    async def deploy_schedule(self, request: web.Request) -> web.Response:
        """Create or update a schedule."""
        body = await self._read_body(request, {"cron", "time_zone", "description", "single_copy", "dry_run", "notify"}, False)
        if _parse_bool_field(body, "dry_run"):
            return await self._deploy_and_respond(self._parse_schedule(request, body), dry_run=True)
        with _audit_action("schedule_deploy", request):
            schedule = self._parse_schedule(request, body)
            self._daemon.schedules.validate(schedule)  # A client must not upload the files of an invalid schedule.
        if schedule.uploads:
            pending = await self._uploads.replicate_files_or_request_retry(
                self._cluster(), schedule.uploads, schedule.single_copy, schedule.owner
            )
            if pending is not None:
                return pending
        with _audit_action("schedule_deploy", request, stores=True):
            response = await self._deploy_and_respond(schedule, dry_run=False)
        await self._uploads.pin_schedule_files()
        return response

    async def _deploy_and_respond(self, schedule: Schedule, dry_run: bool) -> web.Response:
        previous = self._cluster().schedules.get(schedule.name)
        created = previous is None or bool(previous.removed_owner)
        change = await self._daemon.schedules.deploy(schedule, dry_run)
        changes = [dataclasses.asdict(difference) for difference in change.differences]
        return json_response({**_schedule_change_to_json(change), "created": created, "changes": changes})

    def _parse_schedule(self, request: web.Request, body: Mapping[str, Json]) -> Schedule:
        name = request.match_info["name"]
        expression = cron.normalize_expression(_parse_string_field(body, "cron", ""))
        zone = cron.normalize_time_zone_name(_parse_string_field(body, "time_zone", cron.DEFAULT_ZONE))
        claimed = unquote(request.headers.get(USER_HEADER, ""))
        job = body.get("description")
        parsed = parse_description(placeholders.without_date_formats_flag(job) if isinstance(job, dict) else job)
        description = scope.add_submitter_and_owner(self._daemon, request, parsed, claimed)
        if why := schedule_records.validate_schedule_name(name) or rules.scheduled_submission_error(description):
            raise ScheduleError(400, why)
        try:
            cron.validate_expression(expression, zone, unix_time_ms() // 1000)
        except cron.CronError as error:
            raise ScheduleError(400, f"{error}.") from None
        return Schedule(
            name,
            expression,
            zone,
            placeholders.without_date_formats_flag(body["description"]),
            uploads=description.uploads,
            single_copy=body.get("single_copy") is True,
            owner=description.owner,
            submitted_by=description.submitted_by,
            notify=_parse_string_field(body, "notify", ""),
        )

    async def pause(self, request: web.Request) -> web.Response:
        """Pause a schedule."""
        await self._read_body(request, set(), True)
        return json_response(dataclasses.asdict(await self._actions.pause(request)))

    async def resume(self, request: web.Request) -> web.Response:
        """Resume a paused or blocked schedule."""
        body = await self._read_body(request, {"rewind"}, True)
        return json_response(_schedule_change_to_json(await self._actions.resume(request, _parse_bool_field(body, "rewind"))))

    async def delete(self, request: web.Request) -> web.Response:
        """Delete a schedule."""
        await self._read_body(request, set(), True)
        with _audit_action("schedule_delete", request, stores=True):
            name = self._permitted_schedule_name(request, ownership.is_owner_or_admin)
            await self._daemon.schedules.delete(name)
        return json_response({"name": name})

    async def request_runs(self, request: web.Request) -> web.Response:
        """Start or queue runs."""
        fields = {"for", "request_id", "queue", "failed", "arguments", "repeat_writes"}
        runs = _parse_run_request(await self._read_body(request, fields, True))
        return json_response(dataclasses.asdict(await self._actions.request_runs(request, runs)))

    async def cancel_queued_runs(self, request: web.Request) -> web.Response:
        """Cancel queued runs."""
        body = await self._read_body(request, {"request"}, True)
        status, count = await self._actions.cancel_queued_runs(request, _parse_string_field(body, "request", ""))
        return json_response({**dataclasses.asdict(status), "cancelled": count})

    async def dismiss_failures(self, request: web.Request) -> web.Response:
        """Dismiss failures."""
        body = await self._read_body(request, {"for"}, True)
        return json_response(dataclasses.asdict(await self._actions.dismiss_failures(request, _parse_string_field(body, "for", ""))))

    async def send_test_notification(self, request: web.Request) -> web.Response:
        """Post a test message to the schedule's URL."""
        await self._read_body(request, set(), True)
        with _audit_action("schedule_test_notification", request, stores=True):
            name = self._permitted_schedule_name(request, ownership.may_kill_or_pause_work)
            notify = await self._daemon.schedules.send_test_notification(name)
        return json_response({"name": name, "notify": notify})


def _parse_run_request(body: Mapping[str, Json]) -> backfills.Request:
    request_id = _parse_string_field(body, "request_id", "") or secrets.token_hex(16)
    runs = backfills.Request(
        id=hash_request_id(request_id),
        time=_parse_string_field(body, "for", ""),
        failed=_parse_bool_field(body, "failed"),
        queue=_parse_bool_field(body, "queue"),
        arguments=parse_string_list(body.get("arguments", []), "arguments"),
        repeats_writes=_parse_bool_field(body, "repeat_writes"),
    )
    if runs.can_select_multiple_runs and not runs.queue:
        raise BadBody(400, "queue: must be true for a range and for the failed runs")
    if why := placeholders.find_placeholder_error(runs.arguments):
        raise BadBody(400, f"arguments: {why}")
    return runs


def _schedule_change_to_json(change: Change) -> dict[str, Json]:
    return {
        **dataclasses.asdict(change.status),
        "omitted": [dataclasses.asdict(times) for times in change.omitted],
        "omitted_count": change.omitted_count,
        "omitted_time": change.omitted[-1].last_time if change.omitted else None,
        "warning": change.warning,
    }


def _parse_string_field(body: Mapping[str, Json], field: str, default: str) -> str:
    value = body.get(field, default)
    if not isinstance(value, str):
        raise BadBody(400, f"{field}: must be a string")
    return value


def _parse_bool_field(body: Mapping[str, Json], field: str) -> bool:
    value = body.get(field, False)
    if not isinstance(value, bool):
        raise BadBody(400, f"{field}: must be true or false")
    return value


@contextlib.contextmanager
def _audit_action(action: str, request: web.Request, stores: bool = False) -> Iterator[None]:
    """Write an audit line if a block fails, or if a block that `stores` a change succeeds."""
    name = request.match_info["name"]
    try:
        yield
    except ScheduleError as error:
        audit.record(action, name, "rejected", str(error))
        raise
    except (NotAlive, NotDurable) as error:
        audit.record(action, name, "unknown" if error.uncertain else "rejected", str(error))
        raise
    if stores:
        audit.record(action, name, "accepted")
