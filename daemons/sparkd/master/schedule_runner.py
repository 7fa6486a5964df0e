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
from ..core.features import LEDGERS
from ..core.ownership import SHARED_USER, run_as_user_name
from ..core.schedule_records import Backfill, Schedule
from ..core.states import MasterStatus
from ..core.values import FROM_HOST_PROPERTY, DriverDescription, Json
from ..errors import NotAlive, NotDurable, ScheduleError
from ..http.descriptions import BadDescription, parse_description
from ..schedules import backfills, cron, history, ledger, limits, notifications, outbox, placeholders, rules, status
from ..schedules.backfills import Accepted, Request
from ..schedules.problems import FileCopies, Wait
from ..schedules.rules import Context, PlannedRun
from ..schedules.status import Change, Range, Status
from ..settings import MasterSettings
from ..uploads.claims import owner_quota_bytes
from ..util.clock import seconds_since_boot, unix_time_ms
from .notifications import Notifications
from .options import UnsupportedOption, require_master_feature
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
    def post_event(self, event: ev.Event) -> None: ...
    def job_defaults(self) -> Mapping[str, str] | None: ...
    def check_submission(self, description: DriverDescription) -> Answer: ...
    def strip_submission_secrets(self, description: DriverDescription) -> tuple[DriverDescription, str]: ...
    async def submit(self, description: DriverDescription, request_id: str = "") -> Answer: ...
    async def barrier(self) -> None: ...


@dataclass(frozen=True, slots=True)
class _Delay:
    """Why a run has not started, and when to try again (CLOCK_BOOTTIME)."""

    run: PlannedRun
    wait: Wait
    retry_at_s: float = 0.0


class Schedules:
    """A master's schedules. The methods raise NotAlive or NotDurable unless the master leads, and ScheduleError to reject a request."""

    def __init__(self, master: SchedulesMaster) -> None:
        self._master = master
        self._delays: dict[str, _Delay] = {}
        self.file_copies = FileCopies({})  #: Updated by http/uploads.py.

    def _build_schedule_context(self) -> Context:
        master = self._master
        cluster = master.cluster()
        if cluster is None:
            raise NotAlive(master.status(), master.leader())
        return Context(
            cluster,
            unix_time_ms(),
            master.owners.current_users().users if master.owners else None,
            master.notifications.destination_names(),
            master.notifications.last_errors_by_schedule(),
            self._load_job_defaults(),
        )

    def _load_job_defaults(self) -> Mapping[str, str]:
        try:
            return self._master.job_defaults() or {}
        except FileProblem:  # The leader then rejects each Spark driver with this error.
            return {}

    def _schedule_with_latest_run_states(self, name: str, context: Context) -> Schedule:
        if name not in context.cluster.schedules:
            raise ScheduleError.schedule_not_found(name)
        return rules.record_run_starts_and_results(context.cluster.schedules[name], context)

    def _store_schedule(self, schedule: Schedule, context: Context) -> None:
        if schedule != context.cluster.schedules.get(schedule.name):
            self._master.post_event(ev.ChangeSchedule(schedule.name, schedule))

    def acknowledge_notification(self, delivered: Schedule) -> None:
        """Remove the failures that a message has reported from a schedule's outbox. `delivered` is the record that the message used."""
        context = self._build_schedule_context()
        self._store_schedule(outbox.remove_delivered(self._schedule_with_latest_run_states(delivered.name, context), delivered), context)

    def describe_ledger(self, name: str) -> tuple[Range, ...]:
        """Return the state of each time of one schedule."""
        context = self._build_schedule_context()
        return status.describe_ledger(self._schedule_with_latest_run_states(name, context), context)

    def status(self, name: str) -> Status:
        """Return the status of one schedule."""
        context = self._build_schedule_context()
        return self._build_schedule_status(self._schedule_with_latest_run_states(name, context), context)

    def _build_schedule_status(self, schedule: Schedule, context: Context) -> Status:
        delay = self._delays.get(schedule.name)
        wait = delay.wait if delay and delay.run == rules.next_due_run(schedule, context) else None
        return status.build_schedule_status(schedule, context, wait, self.file_copies)

    # Starting runs

    async def run_schedule_loop(self) -> None:
        """Start the due occurrences while this master leads. Runs until it is cancelled."""
        while True:
            await asyncio.sleep(CHECK_S)
            with contextlib.suppress(NotAlive, NotDurable):  # The next check, or the next leader, repeats the work.
                await self.record_results_and_start_due_runs()

    async def record_results_and_start_due_runs(self) -> None:
        """Record the results of all schedules, and start their due occurrences and their queued runs."""
        names = list(self._build_schedule_context().cluster.schedules)
        self._delays = {name: self._delays[name] for name in names if name in self._delays}
        waiting = []
        for name in names:
            with contextlib.suppress(ScheduleError):  # The schedule was deleted meanwhile.
                schedule, context = self._store_run_results(name)
                if self._was_owner_removed(schedule):
                    await self._delete_ownerless_schedule(schedule)
                elif rules.next_due_run(schedule, context):
                    waiting.append((rules.start_order_key(schedule, context), name))
            await asyncio.sleep(0)  # After an outage, evaluating all expressions at once could delay the lease's renewal.
        for _, name in sorted(waiting):
            with contextlib.suppress(ScheduleError):
                await self._start_next_run_if_due(name)
            await asyncio.sleep(0)

    def _store_run_results(self, name: str) -> tuple[Schedule, Context]:
        """Store what the drivers show about a schedule's runs. Return the schedule with its context."""
        context = self._build_schedule_context()
        schedule = self._schedule_with_latest_run_states(name, context)
        self._store_schedule(schedule, context)
        return schedule, context

    async def _start_next_run_if_due(self, name: str) -> None:
        schedule, context = self._store_run_results(name)
        run = rules.next_due_run(schedule, context)
        delay = self._delays.get(name)
        if run is None or (delay and delay.run == run and seconds_since_boot() < delay.retry_at_s):
            return
        if delay := await self._submit_run(schedule, run, context):
            self._delays[name] = delay
        else:
            self._store_run_results(name)

    async def _delete_ownerless_schedule(self, schedule: Schedule) -> None:
        await self.delete(schedule.name)
        why = f"its owner {schedule.owner or schedule.removed_owner} was removed"
        audit.record("schedule_delete", schedule.name, "accepted", why, audit.Actor(source=f"schedule {schedule.name}"))

    def _was_owner_removed(self, schedule: Schedule) -> bool:
        if schedule.removed_owner:
            return True
        owners = self._master.owners
        # The user `shared` is only ever disabled, and its schedules continue when it is enabled again.
        return owners is not None and schedule.owner != SHARED_USER and schedule.owner in owners.current_users().removed

    async def _submit_run(self, schedule: Schedule, run: PlannedRun, context: Context) -> _Delay | None:
        """Submit the driver of a run, or first skip the runs of written dates. Return why the run must wait, or None."""
        retry_at_s = seconds_since_boot() + RETRY_S
        try:
            description = _build_run_description(schedule, run, context)
        except BadDescription as error:
            return _Delay(run, Wait(str(error), rejected=True), retry_at_s)
        if obstacle := rules.describe_blocking_driver(schedule, description, context.cluster):
            return _Delay(run, Wait(obstacle))
        checked = rules.skip_written_runs(schedule, context)
        with audit.audit_actor_context(audit.Actor(source=f"schedule {schedule.name}", user=schedule.owner)):
            if checked == schedule:
                answer = await self._master.submit(description, run.request_id)
            else:
                # Unreadable defaults, which may have --repeat-writes, must delay the runs instead of skipping them.
                answer = self._master.check_submission(description)
                if answer.ok:
                    await self._commit_skipped_runs(schedule, checked, context)
        if answer.ok:
            return None
        return _Delay(run, Wait(answer.message.rstrip("."), rejected=not answer.full), retry_at_s)

    async def _commit_skipped_runs(self, previous: Schedule, changed: Schedule, context: Context) -> None:
        """Store a shortened queue before its next run starts, because a later leader identifies a driver by its position in the queue."""
        known = self._build_schedule_status(previous, context).skipped
        result = await self._commit_schedule_change(changed, context)
        for runs in result.skipped:
            if runs not in known:
                audit.record("schedule_run", changed.name, "rejected", runs.message)

    # Requests

    def _require_ledger_support(self, usage: str) -> None:
        """Reject a request that a master of 0.8.0 would ignore after a failover. `usage` names the option."""
        try:
            require_master_feature(LEDGERS, usage, self._master.masters(), self._build_schedule_context().cluster.workers.values())
        except UnsupportedOption as error:
            raise ScheduleError(409, str(error)) from None

    def validate(self, requested: Schedule) -> str:
        """Reject a schedule that the leader cannot store or run now. Return a warning about the job, or ""."""
        context = self._build_schedule_context()
        cluster, settings = context.cluster, self._master.settings
        if placeholders.has_offset_in_hours(placeholders.submission_arguments(requested.submission)):
            self._require_ledger_support(placeholders.HOURS_USAGE)
        if requested.notify and (why := notifications.destination_name_error(requested.notify, context.destinations)):
            raise ScheduleError(400, why)
        previous = cluster.schedules.get(requested.name)
        if previous and not previous.removed_owner and context.users is not None and run_as_user_name(previous.owner) != requested.owner:
            raise ScheduleError(409, NAME_TAKEN.format(requested.name))
        if why := limits.schedule_limit_error(
            requested, cluster.schedules, settings.uploads, owner_quota_bytes(settings.uploads), cluster.policy.max_store_bytes
        ):
            raise ScheduleError(409, why)
        answer = self._master.check_submission(_build_run_description(requested, PlannedRun(context.now_s, ""), context))
        if not answer.ok:
            raise ScheduleError(409, answer.message)
        return answer.warning

    async def deploy(self, requested: Schedule, dry_run: bool = False) -> Change:
        """Create or update a schedule. A dry run returns the same result, and stores nothing."""
        job_warning = self.validate(requested)
        job, secrets_warning = self._strip_submission_secrets(requested)
        context = self._build_schedule_context()
        previous = self._schedule_with_latest_run_states(requested.name, context) if requested.name in context.cluster.schedules else None
        schedule = rules.build_deployed_schedule(previous, replace(requested, submission=job), context)
        if schedule.has_moved_cursor and schedule.cursor_s > context.now_s + rules.MAX_CURSOR_LEAD_S:
            self._require_ledger_support("the earlier run of today's date")
        if dry_run:
            result = self._build_schedule_status(schedule, context)
        else:
            # The caller has just verified the copies of these files.
            counts = {digest: count for digest, count in self.file_copies.counts.items() if digest not in schedule.upload_sizes_by_hash}
            self.file_copies = replace(self.file_copies, counts=counts)
            result = await self._commit_schedule_change(schedule, context)
        return status.build_change_result(previous, schedule, result, f"{secrets_warning} {job_warning}")

    def _strip_submission_secrets(self, schedule: Schedule) -> tuple[Mapping[str, Json], str]:
        """Return a schedule's submission without the secrets that the workers supply, and a warning or ""."""
        job = dict(schedule.submission)
        try:
            description, warning = self._master.strip_submission_secrets(replace(_parse_job_description(schedule), owner=schedule.owner))
        except FileProblem as error:
            raise ScheduleError(409, str(error)) from None
        properties = dict(description.properties)
        if FROM_HOST_PROPERTY in job.get("properties", {}):  # The parser removes this property.
            properties[FROM_HOST_PROPERTY] = job["properties"][FROM_HOST_PROPERTY]
        cleaned = {"properties": properties, "environment": dict(description.environment), "java_options": list(description.java_options)}
        return job | cleaned, warning

    async def _commit_schedule_change(self, schedule: Schedule, context: Context) -> Status:
        """Store a user's change durably, and return the resulting status."""
        self._delays.pop(schedule.name, None)
        self._store_schedule(schedule, context)
        result = self._build_schedule_status(schedule, context)
        await self._master.barrier()
        return result

    async def pause(self, name: str) -> Status:
        """Start no further occurrences. An active run and the backfills continue."""
        context = self._build_schedule_context()
        paused = replace(self._schedule_with_latest_run_states(name, context), paused=True)
        return await self._commit_schedule_change(rules.record_expired_occurrences(paused, context), context)

    async def resume(self, name: str, by_operator: bool, rewind: bool) -> Change:
        """Continue from the current time. rules.build_resumed_schedule explains `rewind`."""
        context = self._build_schedule_context()
        previous = self._schedule_with_latest_run_states(name, context)
        blocker = rules.find_schedule_blocker(previous, context)
        schedule = (
            previous if blocker and blocker.needs_operator and not by_operator else rules.build_resumed_schedule(previous, context, rewind)
        )
        if blocker := rules.find_schedule_blocker(schedule, context):
            raise ScheduleError(409, f"The schedule {name} cannot be resumed, because {blocker.reason}; {blocker.fix}.")
        return status.build_change_result(previous, schedule, await self._commit_schedule_change(schedule, context))

    async def delete(self, name: str) -> None:
        """Delete a schedule. An active run continues."""
        self._schedule_with_latest_run_states(name, self._build_schedule_context())
        self._master.post_event(ev.ChangeSchedule(name, None))
        await self._master.barrier()

    async def cancel_queued_runs(self, name: str, request: str) -> tuple[Status, int]:
        """Cancel the queued runs of one request, or all queued runs if `request` is "". Return the status and the number of those runs."""
        context = self._build_schedule_context()
        previous = self._schedule_with_latest_run_states(name, context)
        schedule = backfills.cancel_queued_runs(previous, request)
        return await self._commit_schedule_change(schedule, context), previous.queued_run_count - schedule.queued_run_count

    async def dismiss_failures(self, name: str, time: str) -> Status:
        """Dismiss the failures of a date, a time or a range, or all failures if `time` is ""."""
        self._require_ledger_support("the dismissal")
        context = self._build_schedule_context()
        schedule = self._schedule_with_latest_run_states(name, context)
        try:
            schedule = ledger.dismiss_failures(schedule, *backfills.parse_optional_period(schedule, time))
        except cron.CronError as error:
            raise ScheduleError(400, f"{error}.") from None
        if not time:
            schedule = replace(schedule, forgotten_s=None)
        return await self._commit_schedule_change(history.prune_results(schedule), context)

    async def send_test_notification(self, name: str) -> str:
        """Post a test message, and return the name of its URL."""
        schedule = self._schedule_with_latest_run_states(name, self._build_schedule_context())
        await self._master.notifications.send_test_message(schedule)
        return schedule.notify

    async def request_manual_runs(self, name: str, request: Request) -> Accepted:
        """Start or queue the runs of a request, unless an earlier attempt of the same request has done so."""
        context = self._build_schedule_context()
        schedule = self._schedule_with_latest_run_states(name, context)
        if blocker := rules.find_schedule_blocker(schedule, context):
            raise ScheduleError(409, f"The schedule {name} is blocked, because {blocker.reason}; {blocker.fix}.")
        is_repeated = backfills.is_repeated_request(schedule, request, context)
        if is_repeated:
            times = backfills.select_times_of_repeated_request(schedule, request, context)
            warnings = []
        else:
            times = backfills.select_run_times(schedule, request, context.now_s)
            warnings = await self._accept_request(schedule, request, times, context)
        try:
            schedule, context = self._store_run_results(name)
            accepted = backfills.build_response(schedule, request, times, context)
            await self._master.barrier()
        except (NotAlive, NotDurable) as error:
            error.uncertain = True  # The driver or the backfill may be stored.
            raise
        return replace(accepted, warning=" ".join(filter(None, warnings)), is_repeated=is_repeated)

    async def _accept_request(self, schedule: Schedule, request: Request, times: list[int], context: Context) -> list[str]:
        """Store a new request with its runs, and return its warnings."""
        job = _parse_job_description(schedule)
        # A request without `queue` gets an error for a pending time.
        new_times = backfills.remove_pending_times(schedule, request, times, job, context) if request.queue else times
        backfills.reject_written_times(schedule, request, new_times, context)
        warnings = backfills.describe_selection_warnings(schedule, request, times, new_times, context.now_s)
        schedule = backfills.record_request(schedule, request)
        if not new_times:
            self._store_schedule(schedule, context)
            return warnings
        return [*warnings, await self._queue_runs(schedule, request, new_times, context)]

    async def _queue_runs(self, schedule: Schedule, request: Request, times: list[int], context: Context) -> str:
        """Queue the runs, and start a single run at once if nothing precedes it. Return a warning or "".

        That run also passes through the queue, so that the next leader finds it if this leader fails before it has recorded the start.
        """
        if placeholders.has_offset_in_hours(request.arguments):
            self._require_ledger_support(placeholders.HOURS_USAGE)
        submitted_by = audit.current_actor().display_name
        first = PlannedRun(times[0], schedule.manual_run_request_id(request.id), request.arguments, submitted_by)
        description = _build_run_description(schedule, first, context)
        obstacle = backfills.find_first_run_blocker(schedule, request, description, context)
        if obstacle and not request.queue:
            raise ScheduleError(409, f"No run was started, because {obstacle}. Wait until that run has ended, or kill it.")
        backfill = Backfill(
            request.id,
            tuple(times),
            context.now_ms,
            arguments=request.arguments,
            submitted_by=submitted_by,
            repeats_writes=request.repeats_writes,
        )
        queued = backfills.enqueue_backfill(schedule, backfill)
        if not obstacle and len(times) == 1:
            self._store_schedule(queued, context)
            return await self._start_single_run(schedule.name, request, description, first)
        answer = self._master.check_submission(description)
        if not answer.ok:
            raise ScheduleError(409, answer.message)
        if why := limits.state_store_limit_error(queued, context.cluster.schedules, context.cluster.policy.max_store_bytes):
            raise ScheduleError(409, why)
        self._store_schedule(queued, context)
        return answer.warning

    async def _start_single_run(self, name: str, request: Request, description: DriverDescription, run: PlannedRun) -> str:
        """Start the only queued run, or remove it from the queue if the leader rejects it. Return a warning or ""."""
        try:
            answer = await self._master.submit(description, run.request_id)
        except (NotAlive, NotDurable) as error:
            error.uncertain = True  # The queued run may be stored.
            raise
        schedule, context = self._store_run_results(name)
        if not rules.manual_run_driver_id(schedule, request.id, 0, context):
            await self._commit_schedule_change(backfills.withdraw_request(schedule, request), context)
            raise ScheduleError(429 if answer.full else 409, answer.message)
        return answer.warning


def _parse_job_description(schedule: Schedule) -> DriverDescription:
    return parse_description(placeholders.without_date_formats_flag(schedule.submission))


def _build_run_description(schedule: Schedule, run: PlannedRun, context: Context) -> DriverDescription:
    return rules.build_run_description(schedule, _parse_job_description(schedule), run, context)
