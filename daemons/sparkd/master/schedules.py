"""Starts the runs of schedules on the leader, and applies users' changes to schedules. The package `schedules` has the rules.

Every change reads a record and posts its replacement without yielding to the event loop. `Master.submit` does not yield before it has
queued the driver either. A pause or a deletion therefore cannot race with a start.
"""

from __future__ import annotations

import asyncio
import contextlib
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Protocol

from .. import audit
from ..config.files import FileProblem
from ..coordination.api import MasterAddress
from ..core import events as ev
from ..core.cluster import Cluster
from ..core.effects import Answer
from ..core.ownership import SHARED_USER, runs_as
from ..core.revocations import fingerprint
from ..core.schedules import REQUEST_PREFIX, Result, Schedule
from ..core.states import MasterStatus
from ..core.values import FROM_HOST_PROPERTY, DriverDescription, Json
from ..errors import NotAlive, NotDurable, ScheduleError
from ..http.descriptions import BadDescription, parse_description
from ..schedules import cron, limits, notifications, rules, status
from ..schedules.rules import Context
from ..schedules.status import Change, FileCopies, Status, Wait
from ..settings import MasterSettings
from ..uploads.claims import share_of
from ..util.clock import boot_s, wall_ms
from .notifications import Notifications
from .options import UnsupportedOption, require_new_masters, require_supported_masters
from .owners import Owners

#: Seconds between two checks for due occurrences.
CHECK_S = 1.0
#: Seconds before a rejected submission is repeated. Each rejection writes a line to the audit log.
RETRY_S = 60.0
NAME_TAKEN = (
    "Another user has a schedule with the name {}. If that is the same job, for example from before separate users were turned on, "
    "an operator must delete it first, or the job would run twice. Otherwise choose another --name."
)


class SchedulesMaster(Protocol):
    """The parts of the master that `Schedules` uses. master/daemon.py documents them."""

    settings: MasterSettings
    owners: Owners | None
    notifications: Notifications

    def status(self) -> MasterStatus: ...
    def leader(self) -> MasterAddress | None: ...
    def masters(self) -> Sequence[MasterAddress]: ...
    def cluster(self) -> Cluster | None: ...
    def post(self, event: ev.Event) -> None: ...
    def check_submission(self, description: DriverDescription) -> Answer: ...
    def without_secrets(self, description: DriverDescription) -> tuple[DriverDescription, str]: ...
    async def submit(self, description: DriverDescription, request_id: str = "") -> Answer: ...
    async def barrier(self) -> None: ...


@dataclass(frozen=True, slots=True)
class _Delay:
    """Why the occurrence at `scheduled_s` has not started, and when to try again (CLOCK_BOOTTIME)."""

    scheduled_s: int
    wait: Wait
    retry_at_s: float = 0.0


class Schedules:
    """A master's schedules. The methods raise NotAlive or NotDurable unless the master leads, and ScheduleError to reject a request."""

    def __init__(self, master: SchedulesMaster) -> None:
        self._master = master
        self._delays: dict[str, _Delay] = {}
        self.file_copies = FileCopies({})  #: Updated by http/uploads.py.

    def _context(self) -> Context:
        master = self._master
        cluster = master.cluster()
        if cluster is None:
            raise NotAlive(master.status(), master.leader())
        return Context(cluster, wall_ms(), master.owners.current().users if master.owners else None, master.notifications.destinations())

    def _get(self, name: str, context: Context) -> Schedule:
        if name not in context.cluster.schedules:
            raise ScheduleError.unknown(name)
        return rules.synchronize(context.cluster.schedules[name], context)

    def _store(self, schedule: Schedule, context: Context) -> None:
        stored = context.cluster.schedules.get(schedule.name)
        schedule = notifications.fill_outbox(stored, schedule)
        if schedule != stored:
            self._master.post(ev.ChangeSchedule(schedule.name, schedule))

    def acknowledge(self, name: str, delivered: Result) -> None:
        """Remove a delivered notification from a schedule's outbox."""
        context = self._context()
        self._store(notifications.remove_from_outbox(self._get(name, context), delivered), context)

    def status(self, name: str) -> Status:
        """Return the status of one schedule."""
        context = self._context()
        return self._describe(self._get(name, context), context)

    def _describe(self, schedule: Schedule, context: Context) -> Status:
        delay = self._delays.get(schedule.name)
        is_current = delay is not None and delay.scheduled_s > schedule.cursor_s and not schedule.paused
        return status.describe(schedule, context, delay.wait if delay and is_current else None, self.file_copies)

    # Starting runs

    async def watch(self) -> None:
        """Start the due occurrences while this master leads. Runs until it is cancelled."""
        while True:
            await asyncio.sleep(CHECK_S)
            with contextlib.suppress(NotAlive, NotDurable):  # The next check, or the next leader, repeats the work.
                await self.check()

    async def check(self) -> None:
        """Record the results of all schedules, and start their due occurrences."""
        names = list(self._context().cluster.schedules)
        self._delays = {name: self._delays[name] for name in names if name in self._delays}
        for name in names:
            with contextlib.suppress(ScheduleError):  # The schedule was deleted while an earlier run was being stored.
                await self._advance(name)
            await asyncio.sleep(0)  # After an outage, evaluating all expressions at once could delay the lease's renewal.

    async def _advance(self, name: str) -> None:
        context = self._context()
        schedule = self._get(name, context)
        if self._owner_was_removed(schedule):
            schedule = rules.erase(schedule)
        self._store(schedule, context)
        scheduled_s = rules.due(schedule, context)
        delay = self._delays.get(name)
        if scheduled_s is None or (delay and delay.scheduled_s == scheduled_s and boot_s() < delay.retry_at_s):
            return
        delay = await self._start(schedule, scheduled_s, context)
        if delay:
            self._delays[name] = delay
            return
        context = self._context()
        self._store(self._get(name, context), context)

    def _owner_was_removed(self, schedule: Schedule) -> bool:
        owners = self._master.owners
        # The user `shared` is only ever disabled, and its schedules continue when it is enabled again.
        return owners is not None and schedule.owner != SHARED_USER and schedule.owner in owners.current().removed

    async def _start(self, schedule: Schedule, scheduled_s: int, context: Context) -> _Delay | None:
        """Submit the driver of an occurrence. Return why it must be submitted again later, or None."""
        retry_at_s = boot_s() + RETRY_S
        try:
            run = rules.describe_run(schedule, parse_description(dict(schedule.submission)), scheduled_s, context)
        except BadDescription as error:
            return _Delay(scheduled_s, Wait(str(error), rejected=True), retry_at_s)
        if obstacle := rules.obstacle(schedule, run, context.cluster):
            return _Delay(scheduled_s, Wait(obstacle))
        with audit.acting(audit.Actor(source=f"schedule {schedule.name}", user=schedule.owner)):
            answer = await self._master.submit(run, schedule.request_id(scheduled_s))
        if answer.ok:
            return None
        return _Delay(scheduled_s, Wait(answer.message.rstrip("."), rejected=not answer.full), retry_at_s)

    # Requests

    def _require_new_masters(self, usage: str) -> None:
        """Reject a request that a master of 0.7.0 would ignore after a failover. `usage` names the option."""
        master = self._master
        try:
            require_new_masters(usage, master.settings, master.masters(), self._context().cluster.workers.values())
        except UnsupportedOption as error:
            raise ScheduleError(409, str(error)) from None

    def validate(self, requested: Schedule) -> str:
        """Reject a schedule that the leader cannot store or run now. Return a warning about the job, or ""."""
        context = self._context()
        cluster, settings = context.cluster, self._master.settings
        try:
            require_supported_masters("the schedule", self._master.masters(), cluster.workers.values())
        except UnsupportedOption as error:
            raise ScheduleError(409, str(error)) from None
        if requested.notify:
            self._require_new_masters("--notify")
            if why := notifications.destination_problem(requested.notify, context.destinations):
                raise ScheduleError(400, why)
        previous = cluster.schedules.get(requested.name)
        if previous and not previous.removed_owner and context.users is not None and runs_as(previous.owner) != requested.owner:
            raise ScheduleError(409, NAME_TAKEN.format(requested.name))
        if why := limits.problem(requested, cluster.schedules, settings.uploads, share_of(settings.uploads)):
            raise ScheduleError(409, why)
        run = rules.describe_run(requested, parse_description(dict(requested.submission)), context.now_s, context)
        answer = self._master.check_submission(run)
        if not answer.ok:
            raise ScheduleError(409, answer.message)
        return answer.warning

    async def deploy(self, requested: Schedule) -> Change:
        """Create or update a schedule."""
        job_warning = self.validate(requested)
        submission, secrets_warning = self._without_secrets(requested)
        context = self._context()
        previous = self._get(requested.name, context) if requested.name in context.cluster.schedules else None
        schedule = rules.deploy(previous, replace(requested, submission=submission), context)
        # The caller has just verified the copies of these files.
        counts = {digest: count for digest, count in self.file_copies.counts.items() if digest not in schedule.files}
        self.file_copies = replace(self.file_copies, counts=counts)
        omitted_time = _omitted_time(previous, schedule) if previous else None
        return Change(await self._commit(schedule, context), omitted_time, f"{secrets_warning} {job_warning}".strip())

    def _without_secrets(self, schedule: Schedule) -> tuple[Mapping[str, Json], str]:
        """Return a schedule's submission without the secrets that the workers supply, and a warning or ""."""
        submission = dict(schedule.submission)
        try:
            description, warning = self._master.without_secrets(replace(parse_description(submission), owner=schedule.owner))
        except FileProblem as error:
            raise ScheduleError(409, str(error)) from None
        properties = dict(description.properties)
        if FROM_HOST_PROPERTY in submission.get("properties", {}):  # The parser removes this property.
            properties[FROM_HOST_PROPERTY] = submission["properties"][FROM_HOST_PROPERTY]
        cleaned = {"properties": properties, "environment": dict(description.environment), "java_options": list(description.java_options)}
        return submission | cleaned, warning

    async def _commit(self, schedule: Schedule, context: Context) -> Status:
        """Store a user's change durably, and return the resulting status."""
        self._delays.pop(schedule.name, None)
        self._store(schedule, context)
        result = self._describe(schedule, context)
        await self._master.barrier()
        return result

    async def pause(self, name: str) -> Status:
        """Start no further occurrences. An active run continues."""
        context = self._context()
        return await self._commit(replace(self._get(name, context), paused=True), context)

    async def resume(self, name: str, by_operator: bool) -> Change:
        """Continue from the current time."""
        context = self._context()
        previous = self._get(name, context)
        blocker = rules.blocker(previous, context)
        schedule = previous if blocker and blocker.needs_operator and not by_operator else rules.resume(previous, context)
        if blocker := rules.blocker(schedule, context):
            raise ScheduleError(409, f"The schedule {name} cannot be resumed, because {blocker.reason}; {blocker.fix}.")
        return Change(await self._commit(schedule, context), _omitted_time(previous, schedule))

    async def delete(self, name: str) -> None:
        """Delete a schedule. An active run continues."""
        self._get(name, self._context())
        self._master.post(ev.ChangeSchedule(name, None))
        await self._master.barrier()

    async def run(self, name: str, time: str, request_id: str) -> tuple[Answer, str]:
        """Start a run for a date or time, or else for the newest occurrence. Return the leader's answer and the scheduled time."""
        context = self._context()
        schedule = self._get(name, context)
        if blocker := rules.blocker(schedule, context):
            raise ScheduleError(409, f"The schedule {name} is blocked, because {blocker.reason}; {blocker.fix}.")
        scheduled_s = _select_time(schedule, time, context.now_s)
        run = rules.describe_run(schedule, parse_description(dict(schedule.submission)), scheduled_s, context)
        run_id = f"{REQUEST_PREFIX}{name}:manual:{fingerprint(request_id.encode())}"
        is_repeated = context.cluster.requests.get(run_id, run.owner) is not None
        if not is_repeated and (obstacle := rules.obstacle(schedule, run, context.cluster)):
            raise ScheduleError(409, f"No run was started, because {obstacle}. Wait until that driver has ended, or kill it.")
        answer = await self._master.submit(replace(run, submitted_by=audit.current().name or run.submitted_by), run_id)
        if answer.ok:
            await self._record_manual_run(name, scheduled_s, answer.id)
        if scheduled_s > context.now_s:
            answer = replace(answer, warning=f"The scheduled time is in the future. {answer.warning}".strip())
        return answer, status.format_time(schedule, scheduled_s)

    async def _record_manual_run(self, name: str, scheduled_s: int, driver_id: str) -> None:
        try:
            context = self._context()
            with contextlib.suppress(ScheduleError):  # The schedule was deleted meanwhile.
                self._store(rules.record_manual_run(self._get(name, context), scheduled_s, driver_id), context)
            await self._master.barrier()
        except (NotAlive, NotDurable) as error:
            error.uncertain = True  # The driver is stored.
            raise


def _omitted_time(previous: Schedule, changed: Schedule) -> str | None:
    omitted_s = rules.newest_omitted(previous, changed)
    return None if omitted_s is None else status.format_time(previous, omitted_s)


def _select_time(schedule: Schedule, time: str, now_s: int) -> int:
    """Return the scheduled time of a manual run. Raises ScheduleError."""
    try:
        if time:
            return cron.parse_occurrence(schedule.cron, schedule.time_zone, time)
        return cron.latest_due(schedule.cron, schedule.time_zone, now_s - cron.HORIZON_S, now_s) or now_s
    except cron.CronError as error:
        raise ScheduleError(400, f"{error}.") from None
