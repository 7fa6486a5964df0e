"""Describes a schedule and its problems. The REST API, the web UI, the metrics and `sparkd check` all use this description."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from datetime import UTC, datetime
from typing import Literal

from ..core import job_options
from ..core.schedules import Result, Schedule
from ..core.states import DriverState
from ..core.values import Json
from . import cron, rules
from .rules import Context

#: A run is late if it has not started this many seconds after its scheduled time.
LATE_S = 15 * 60
NEXT_TIMES = 3


@dataclass(frozen=True, slots=True)
class Wait:
    """The reason why a due occurrence has no driver yet. `rejected` is false if the occurrence only waits for a name or for capacity."""

    reason: str
    rejected: bool = False


@dataclass(frozen=True, slots=True)
class Change:
    """The result of a deployment or a resumption. `omitted_time` is the newest occurrence that the change has skipped."""

    status: Status
    omitted_time: str | None
    warning: str = ""


@dataclass(frozen=True, slots=True)
class FileCopies:
    """The number of masters that have each file of the schedules, by hash. `required` is 1 if uploads need no second copy."""

    counts: Mapping[str, int]
    required: int = 1


@dataclass(frozen=True, slots=True)
class Problem:
    """A problem of one schedule. Each problem fails `sparkd check --schedule`, and some also fail plain `sparkd check`."""

    code: str
    message: str
    fix: str
    fails_cluster_check: bool = False


@dataclass(frozen=True, slots=True)
class Run:
    """A Result with the current state of its driver. Times are in RFC 3339 format, in the schedule's zone."""

    scheduled_time: str
    state: str
    driver_id: str
    first_missed_time: str | None
    manual: bool
    ended_ms: int | None


@dataclass(frozen=True, slots=True)
class Status:
    """The public description of a schedule. It omits the arguments, the environment and the properties, which may be secret."""

    name: str
    owner: str
    submitted_by: str
    deployed_ms: int
    cron: str
    time_zone: str
    options: Mapping[str, Json]
    notify: str
    state: Literal["ACTIVE", "PAUSED", "BLOCKED"]
    reason: str
    healthy: bool
    problems: tuple[Problem, ...]
    due_time: str | None
    next_run_ms: int | None
    next_times: tuple[str, ...]
    last_success_ms: int | None
    last_run: Run | None
    runs: tuple[Run, ...]


def describe(schedule: Schedule, context: Context, wait: Wait | None, copies: FileCopies) -> Status:
    """Return the status of a synchronized schedule."""
    blocker = rules.blocker(schedule, context)
    is_active = not schedule.paused and not blocker
    upcoming = _next_times(schedule, context) if is_active else []
    due_s = rules.due(schedule, context)
    problems = tuple(_find_problems(schedule, context, wait, copies))
    runs = tuple(_describe_run(schedule, result, context) for result in reversed(schedule.results))
    return Status(
        name=schedule.name,
        owner=schedule.owner,
        submitted_by=schedule.submitted_by,
        deployed_ms=schedule.deployed_ms,
        cron=schedule.cron,
        time_zone=schedule.time_zone,
        options={name: schedule.submission[name] for name in job_options.TYPES if name in schedule.submission},
        notify=schedule.notify,
        state="PAUSED" if schedule.paused else "BLOCKED" if blocker else "ACTIVE",
        reason=blocker.reason if blocker else _waiting_reason(schedule, context, wait),
        healthy=not problems,
        problems=problems,
        due_time=None if due_s is None else format_time(schedule, due_s),
        next_run_ms=1000 * upcoming[0] if upcoming else None,
        next_times=tuple(format_time(schedule, unix_s) for unix_s in upcoming),
        last_success_ms=schedule.last_success_ms,
        last_run=runs[0] if runs else None,
        runs=runs,
    )


def format_time(schedule: Schedule, unix_s: int) -> str:
    """Return a time in the schedule's zone, or in UTC if the leader does not know that zone."""
    try:
        return cron.local_time(schedule.time_zone, unix_s).isoformat()
    except cron.CronError:
        return datetime.fromtimestamp(unix_s, UTC).isoformat()


def _next_times(schedule: Schedule, context: Context) -> list[int]:
    # Starting at the cursor gives the same result unless an occurrence is due, and the cache then has that result.
    is_due = cron.next_after(schedule.cron, schedule.time_zone, schedule.cursor_s) <= context.now_s
    return cron.next_times(schedule.cron, schedule.time_zone, context.now_s if is_due else schedule.cursor_s, NEXT_TIMES)


def _describe_run(schedule: Schedule, result: Result, context: Context) -> Run:
    return Run(
        scheduled_time=format_time(schedule, result.scheduled_s),
        state=result.state or context.cluster.drivers[result.driver_id].state.value,
        driver_id=result.driver_id,
        first_missed_time=None if result.first_s is None else format_time(schedule, result.first_s),
        manual=result.manual,
        ended_ms=result.ended_ms,
    )


def _queued_run(schedule: Schedule, context: Context) -> Result | None:
    """Return the occurrence whose driver waits for its first launch."""
    for result in schedule.results:
        if not result.state and not result.manual and context.cluster.drivers[result.driver_id].state is DriverState.SUBMITTED:
            return result
    return None


def _waiting_reason(schedule: Schedule, context: Context, wait: Wait | None) -> str:
    if wait:
        return wait.reason
    queued = _queued_run(schedule, context)
    return f"{queued.driver_id} is queued: {context.cluster.waiting_reason(queued.driver_id)}" if queued else ""


def _find_problems(schedule: Schedule, context: Context, wait: Wait | None, copies: FileCopies) -> Iterator[Problem]:
    name = schedule.name
    yield from _check_notifications(schedule, context)
    if schedule.paused:
        yield Problem("schedule_paused", f"the schedule {name} is paused", f"run `sparkd schedule resume {name}`")
        return
    if blocker := rules.blocker(schedule, context):
        yield Problem(
            "schedule_blocked", f"the schedule {name} is blocked, because {blocker.reason}", blocker.fix, fails_cluster_check=True
        )
        return
    if wait and wait.rejected:
        message = f"the leader rejects the runs of the schedule {name} ({wait.reason})"
        yield Problem(
            "schedule_rejected", message, "repair the cause, or submit the schedule again with other options", fails_cluster_check=True
        )
    yield from _check_files(schedule, copies)
    yield from _check_python(schedule, context)
    yield from _check_delay(schedule, context, wait)
    yield from _check_last_outcome(schedule)


def _check_notifications(schedule: Schedule, context: Context) -> Iterator[Problem]:
    name, notify = schedule.name, schedule.notify
    if notify and notify not in context.destinations:
        message = f"the schedule {name} notifies {notify}, but the leader has no notification URL with that name"
        fix = f"add {notify} to spark_notification_urls and run site.yml, or submit the schedule again with another --notify"
        yield Problem("schedule_notify_unknown", message, fix)
    elif schedule.outbox and (error := context.destinations.get(notify)):
        message = f"the leader cannot deliver {len(schedule.outbox)} notification(s) of the schedule {name} to {notify} ({error})"
        fix = f"check the URL of {notify} in spark_notification_urls, and that the masters can reach that URL"
        yield Problem("schedule_notify_failed", message, fix)


def _check_files(schedule: Schedule, copies: FileCopies) -> Iterator[Problem]:
    """Yield a problem if too few masters have a file. A file that the leader has not counted yet is no problem."""
    required = 1 if schedule.single_copy else copies.required
    fewest = min((copies.counts.get(digest, required) for digest in schedule.files), default=required)
    if fewest == 0:
        message = f"no running master has all files of the schedule {schedule.name}"
        yield Problem("schedule_files", message, "submit the schedule again", fails_cluster_check=True)
    elif fewest < required:
        message = f"only one running master has all files of the schedule {schedule.name}"
        yield Problem(
            "schedule_files", message, "start a standby and check its free disk space; it then copies the files", fails_cluster_check=True
        )


def _check_python(schedule: Schedule, context: Context) -> Iterator[Problem]:
    for worker in rules.workers_with_python(context.cluster.workers.values()) if schedule.python else ():
        python = rules.python_of(worker, schedule.submission.get("python_version", ""))
        if python != schedule.python:
            message = f"the schedule {schedule.name} has packages for Python {schedule.python}, but {worker.host} has {python}"
            yield Problem("schedule_python", message, "submit the schedule again, which rebuilds the packages", fails_cluster_check=True)
            return


def _check_delay(schedule: Schedule, context: Context, wait: Wait | None) -> Iterator[Problem]:
    queued = _queued_run(schedule, context)
    oldest_s = queued.scheduled_s if queued else cron.next_after(schedule.cron, schedule.time_zone, schedule.cursor_s)
    if context.now_s - oldest_s >= LATE_S:
        reason = _waiting_reason(schedule, context, wait)
        message = f"the run of the schedule {schedule.name} for {format_time(schedule, oldest_s)} has not started"
        yield Problem("schedule_late", f"{message} ({reason})" if reason else message, f"see `sparkd schedule show {schedule.name}`")


def _check_last_outcome(schedule: Schedule) -> Iterator[Problem]:
    outcome = rules.last_outcome(schedule)
    if outcome is None or outcome.state == DriverState.FINISHED:
        return
    time = format_time(schedule, outcome.scheduled_s)
    rerun = f"run `sparkd schedule run {schedule.name} --for {time}`"
    if outcome.state == rules.MISSED:
        yield Problem("schedule_missed", f"the schedule {schedule.name} has missed its run for {time}", rerun)
    else:
        message = f"the run of the schedule {schedule.name} for {time} has the result {outcome.state}"
        yield Problem("schedule_failed", message, f"find the cause with `sparkd status {outcome.driver_id}`, and then {rerun}")
