"""Describes a schedule and its problems. The REST API, the web UI, the metrics and `sparkd check` all use this description."""

from __future__ import annotations

import functools
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from datetime import UTC, datetime
from typing import Literal

from ..core import job_options
from ..core.schedule_records import Backfill, Peak, Result, Schedule, SkippedRuns
from ..core.states import DriverState
from ..core.values import Json
from . import cron, history, limits, placeholders, rules, submission, written_dates
from .rules import Context
from .submission import Difference

#: A run is late if it has not started this many seconds after its scheduled time.
LATE_S = 15 * 60
NEXT_TIMES = 3
#: A note lists this many of the newest failures.
NOTED_FAILURES = 10
#: The status reports skipped runs for a week.
NOTED_SKIP_MS = 7 * 86400 * 1000


@dataclass(frozen=True, slots=True)
class Wait:
    """The reason why the next run has no driver yet. `rejected` is false if the run only waits for a name or for capacity."""

    reason: str
    rejected: bool = False


@dataclass(frozen=True, slots=True)
class Change:
    """The result of a deployment or a resumption. `omitted_time` is the newest occurrence that the change has skipped."""

    status: Status
    omitted_time: str | None
    warning: str = ""
    differences: tuple[Difference, ...] = ()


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
    request: str
    version: str
    duration_ms: int | None
    driver_memory: Peak | None
    executor_memory: Peak | None


@dataclass(frozen=True, slots=True)
class QueuedRuns:
    """The public description of a Backfill. It omits the arguments, which may be secret."""

    request: str
    submitted_by: str
    next_time: str
    last_time: str
    started: int
    queued: int


@dataclass(frozen=True, slots=True)
class Skipped:
    """The public description of SkippedRuns. `message` is also one of the status's notes."""

    request: str
    count: int
    message: str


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
    commit: str
    digest: str
    version: str
    notify: str
    state: Literal["ACTIVE", "PAUSED", "BLOCKED"]
    reason: str
    healthy: bool
    problems: tuple[Problem, ...]
    notes: tuple[str, ...]
    failures: tuple[Run, ...]
    current_failure: Run | None
    backfills: tuple[QueuedRuns, ...]
    skipped: tuple[Skipped, ...]
    due_time: str | None
    next_run_ms: int | None
    next_times: tuple[str, ...]
    last_success_ms: int | None
    last_run: Run | None
    runs: tuple[Run, ...]


def build_schedule_status(schedule: Schedule, context: Context, wait: Wait | None, copies: FileCopies) -> Status:
    """Return the status of a synchronized schedule."""
    blocker = rules.find_schedule_blocker(schedule, context)
    is_active = not schedule.paused and not blocker
    upcoming = _upcoming_run_times(schedule, context) if is_active else []
    due_s = rules.due_occurrence_s(schedule, context)
    problems = (*_find_problems(schedule, context, wait, copies), *_check_notifications(schedule, context))
    runs = tuple(_current_run_status(schedule, result, context) for result in reversed(schedule.results))
    environment = schedule.submission.get("environment", {})
    failures = history.unresolved_failures(schedule)
    current = None if schedule.paused or blocker else history.current_failure(schedule, context.now_s)
    failure_notes = () if failures == [current] else _summarize_failures(schedule, failures, context)
    recent_skips = [runs for runs in schedule.writes.skipped if context.now_ms - runs.skipped_ms < NOTED_SKIP_MS]
    skipped = tuple(_build_skipped_status(schedule, runs) for runs in recent_skips)
    return Status(
        name=schedule.name,
        owner=schedule.owner,
        submitted_by=schedule.submitted_by,
        deployed_ms=schedule.deployed_ms,
        cron=schedule.cron,
        time_zone=schedule.time_zone,
        options={name: schedule.submission[name] for name in job_options.TYPES if name in schedule.submission},
        commit=submission.git_commit(environment),
        digest=submission.uploads_digest(schedule.uploads),
        version=submission.code_version_label(environment, schedule.uploads),
        notify=schedule.notify,
        state="PAUSED" if schedule.paused else "BLOCKED" if blocker else "ACTIVE",
        reason=blocker.reason if blocker else _waiting_reason(schedule, context, wait),
        healthy=not problems,
        problems=problems,
        notes=(*failure_notes, *(runs.message for runs in skipped)),
        failures=tuple(_current_run_status(schedule, result, context) for result in failures),
        current_failure=_current_run_status(schedule, current, context) if current else None,
        backfills=tuple(_build_backfill_status(schedule, backfill) for backfill in schedule.backfills),
        skipped=skipped,
        due_time=None if due_s is None else format_time_in_schedule_zone(schedule, due_s),
        next_run_ms=1000 * upcoming[0] if upcoming else None,
        next_times=tuple(format_time_in_schedule_zone(schedule, unix_s) for unix_s in upcoming),
        last_success_ms=schedule.last_success_ms,
        last_run=runs[0] if runs else None,
        runs=runs,
    )


def build_change_result(previous: Schedule | None, changed: Schedule, status: Status, warning: str = "") -> Change:
    """Return the result of a deployment or a resumption. `status` describes the changed schedule."""
    if previous is None or previous.removed_owner:
        return Change(status, None, warning.strip())
    if previous.backfills and not changed.backfills:
        next_time = format_time_in_schedule_zone(previous, previous.backfills[0].times_s[0])
        warning = f"The queued runs from {next_time} on were cancelled, because they were queued before the block. {warning.strip()}"
    omitted_s = rules.newest_skipped_occurrence_s(previous, changed)
    omitted_time = None if omitted_s is None else format_time_in_schedule_zone(previous, omitted_s)
    return Change(status, omitted_time, warning.strip(), submission.diff_settings(previous, changed))


def format_time_in_schedule_zone(schedule: Schedule, unix_s: int) -> str:
    """Return a time in the schedule's zone, or in UTC if the leader does not know that zone."""
    return _format_time_in_zone(schedule.time_zone, unix_s)


def _format_time_in_zone(zone: str, unix_s: int) -> str:
    try:
        return cron.to_local_time(zone, unix_s).isoformat()
    except cron.CronError:
        return datetime.fromtimestamp(unix_s, UTC).isoformat()


def _upcoming_run_times(schedule: Schedule, context: Context) -> list[int]:
    # Starting at the cursor gives the same result unless an occurrence is due, and the cache then has that result.
    is_due = cron.next_occurrence_s(schedule.cron, schedule.time_zone, schedule.cursor_s) <= context.now_s
    return cron.next_occurrences(schedule.cron, schedule.time_zone, context.now_s if is_due else schedule.cursor_s, NEXT_TIMES)


def _current_run_status(schedule: Schedule, result: Result, context: Context) -> Run:
    return _build_run_status(schedule.time_zone, result, result.state or context.cluster.drivers[result.driver_id].state.value)


# Each refresh of the web UI and each scrape of the metrics describes the histories of all schedules, which rarely change.
@functools.lru_cache(maxsize=limits.MAX_SCHEDULES * history.MAX_RESULTS)
def _build_run_status(zone: str, result: Result, state: str) -> Run:
    return Run(
        scheduled_time=_format_time_in_zone(zone, result.scheduled_s),
        state=state,
        driver_id=result.driver_id,
        first_missed_time=None if result.first_s is None else _format_time_in_zone(zone, result.first_s),
        manual=result.manual,
        ended_ms=result.ended_ms,
        request=result.request,
        version=result.version,
        duration_ms=result.duration_ms,
        driver_memory=result.driver_memory,
        executor_memory=result.executor_memory,
    )


def _build_backfill_status(schedule: Schedule, backfill: Backfill) -> QueuedRuns:
    return QueuedRuns(
        request=backfill.id,
        submitted_by=backfill.submitted_by,
        next_time=format_time_in_schedule_zone(schedule, backfill.times_s[0]),
        last_time=format_time_in_schedule_zone(schedule, backfill.times_s[-1]),
        started=backfill.started,
        queued=len(backfill.times_s),
    )


def _build_skipped_status(schedule: Schedule, runs: SkippedRuns) -> Skipped:
    first = format_time_in_schedule_zone(schedule, runs.first_s)
    last = format_time_in_schedule_zone(schedule, runs.last_s)
    if runs.count == 1:
        subject = f"the {'queued run' if runs.request else 'occurrence'} for {first}"
        times = first
    else:
        subject = f"{runs.count} queued runs between {first} and {last}"
        times = "TIME"  # The range also includes times that were not skipped.
    message = (
        f"the schedule {schedule.name} has skipped {subject}, because an earlier run for the same date may have written rows; "
        f"if {written_dates.SAFE_TO_REPEAT}, run `sparkd schedule run {schedule.name} --for {times} --repeat-writes`"
    )
    return Skipped(runs.request, runs.count, message)


def _summarize_failures(schedule: Schedule, failures: list[Result], context: Context) -> tuple[str, ...]:
    """Return a sentence that lists the failures, if there are any."""
    if not failures:
        return ()
    written = rules.select_times_needing_repeat_writes(schedule, (result.scheduled_s for result in failures), context)
    times = []
    for result in failures[-NOTED_FAILURES:]:
        state = f"{result.state}, may have written rows" if result.scheduled_s in written else result.state
        start = "" if result.first_s is None else f"{format_time_in_schedule_zone(schedule, result.first_s)} to "
        times.append(f"{start}{format_time_in_schedule_zone(schedule, result.scheduled_s)} ({state})")
    omitted = f" and {len(failures) - len(times)} earlier times" if len(failures) > len(times) else ""
    fix = f"to repeat these runs, run `sparkd schedule run {schedule.name} --failed`"
    if written:
        fix += f", which needs --repeat-writes for a run that may have written rows; pass it only if {written_dates.SAFE_TO_REPEAT}"
    return (f"the schedule {schedule.name} has no successful run for {', '.join(times)}{omitted}; {fix}",)


def _find_run_awaiting_launch(schedule: Schedule, context: Context) -> Result | None:
    """Return the occurrence whose driver waits for its first launch."""
    for result in schedule.results:
        if not result.state and not result.manual and context.cluster.drivers[result.driver_id].state is DriverState.SUBMITTED:
            return result
    return None


def _waiting_reason(schedule: Schedule, context: Context, wait: Wait | None) -> str:
    if wait:
        return wait.reason
    queued = _find_run_awaiting_launch(schedule, context)
    return f"{queued.driver_id} is queued: {context.cluster.waiting_reason(queued.driver_id)}" if queued else ""


def _find_problems(schedule: Schedule, context: Context, wait: Wait | None, copies: FileCopies) -> Iterator[Problem]:
    name = schedule.name
    if schedule.paused:
        yield Problem("schedule_paused", f"the schedule {name} is paused", f"run `sparkd schedule resume {name}`")
        return
    if blocker := rules.find_schedule_blocker(schedule, context):
        yield Problem(
            "schedule_blocked", f"the schedule {name} is blocked, because {blocker.reason}", blocker.fix, fails_cluster_check=True
        )
        return
    if wait and wait.rejected:
        message = f"the leader rejects the runs of the schedule {name} ({wait.reason})"
        yield Problem(
            "schedule_rejected", message, "repair the cause, or submit the schedule again with other options", fails_cluster_check=True
        )
    yield from _check_file_copies(schedule, copies)
    yield from _check_python_version(schedule, context)
    yield from _check_late_start(schedule, context, wait)
    yield from _check_placeholders(schedule)
    yield from _check_current_failure(schedule, context)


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


def _check_file_copies(schedule: Schedule, copies: FileCopies) -> Iterator[Problem]:
    """Yield a problem if too few masters have a file. A file that the leader has not counted yet is no problem."""
    required = 1 if schedule.single_copy else copies.required
    fewest = min((copies.counts.get(digest, required) for digest in schedule.upload_sizes_by_hash), default=required)
    if fewest == 0:
        message = f"no running master has all files of the schedule {schedule.name}"
        yield Problem("schedule_files", message, "submit the schedule again", fails_cluster_check=True)
    elif fewest < required:
        message = f"only one running master has all files of the schedule {schedule.name}"
        yield Problem(
            "schedule_files", message, "start a standby and check its free disk space; it then copies the files", fails_cluster_check=True
        )


def _check_python_version(schedule: Schedule, context: Context) -> Iterator[Problem]:
    for worker in rules.available_python_workers(context.cluster.workers.values()) if schedule.python else ():
        python = rules.worker_python_platform(worker, schedule.submission.get("python_version", ""))
        if python != schedule.python:
            message = f"the schedule {schedule.name} has packages for Python {schedule.python}, but {worker.host} has {python}"
            yield Problem("schedule_python", message, "submit the schedule again, which rebuilds the packages", fails_cluster_check=True)
            return


def _check_late_start(schedule: Schedule, context: Context, wait: Wait | None) -> Iterator[Problem]:
    queued = _find_run_awaiting_launch(schedule, context)
    oldest_s = queued.scheduled_s if queued else cron.next_occurrence_s(schedule.cron, schedule.time_zone, schedule.cursor_s)
    if context.now_s - oldest_s >= LATE_S:
        reason = _waiting_reason(schedule, context, wait)
        message = f"the run of the schedule {schedule.name} for {format_time_in_schedule_zone(schedule, oldest_s)} has not started"
        yield Problem("schedule_late", f"{message} ({reason})" if reason else message, f"see `sparkd schedule show {schedule.name}`")


def _check_placeholders(schedule: Schedule) -> Iterator[Problem]:
    # Stored by 0.7.0: the leader accepted misspelled placeholders. The message omits the text, because arguments may be secret.
    if placeholders.find_placeholder_error(placeholders.submission_arguments(schedule.submission)):
        message = f"the arguments of the schedule {schedule.name} have an invalid placeholder, so its runs do not get their dates"
        yield Problem("schedule_placeholder", message, "submit the schedule again; the error then names the placeholder")


def _check_current_failure(schedule: Schedule, context: Context) -> Iterator[Problem]:
    outcome = history.current_failure(schedule, context.now_s)
    if outcome is None:
        return
    time = format_time_in_schedule_zone(schedule, outcome.scheduled_s)
    rerun = f"run `sparkd schedule run {schedule.name} --for {time}`"
    if outcome.state == history.MISSED:
        yield Problem("schedule_missed", f"the schedule {schedule.name} has missed its run for {time}", rerun)
        return
    message = f"the run of the schedule {schedule.name} for {time} has the result {outcome.state}"
    find_cause = f"find the cause with `sparkd status {outcome.driver_id}`"
    if rules.select_times_needing_repeat_writes(schedule, [outcome.scheduled_s], context):
        command = f"sparkd schedule run {schedule.name} --for {time} --repeat-writes"
        fix = f"{find_cause}; a run for that time may have written rows, so run `{command}` only if {written_dates.SAFE_TO_REPEAT}"
    else:
        fix = f"{find_cause}, and then {rerun}"
    yield Problem("schedule_failed", message, fix)
