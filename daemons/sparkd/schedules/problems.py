"""Finds the problems that fail a schedule's check, and the reason why its next run waits."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import dataclass

from ..core.schedule_records import Result, Schedule
from ..core.states import DriverState
from . import cron, ledger, placeholders, rules, written_dates
from .rules import Context

#: A run is late if it has not started this many seconds after its scheduled time.
LATE_S = 15 * 60


@dataclass(frozen=True, slots=True)
class Wait:
    """The reason why the next run has no driver yet. `rejected` is false if the run only waits for a name or for capacity."""

    reason: str
    rejected: bool = False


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


def find_problems(schedule: Schedule, context: Context, wait: Wait | None, copies: FileCopies, failure: Result | None) -> list[Problem]:
    """Return the problems of a synchronized schedule. `failure` is its current failure."""
    return [*_check_runs(schedule, context, wait, copies, failure), *_check_notifications(schedule, context)]


def _find_run_awaiting_launch(schedule: Schedule, context: Context) -> Result | None:
    """Return the occurrence whose driver waits for its first launch."""
    for result in schedule.results:
        if not result.state and not result.manual and context.cluster.drivers[result.driver_id].state is DriverState.SUBMITTED:
            return result
    return None


def describe_wait(schedule: Schedule, context: Context, wait: Wait | None) -> str:
    """Return why the next run has no driver, or why an occurrence's driver is not launched, or ""."""
    if wait:
        return wait.reason
    queued = _find_run_awaiting_launch(schedule, context)
    return f"{queued.driver_id} is queued: {context.cluster.waiting_reason(queued.driver_id)}" if queued else ""


def _check_runs(schedule: Schedule, context: Context, wait: Wait | None, copies: FileCopies, failure: Result | None) -> Iterator[Problem]:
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
    if failure is not None:
        yield _describe_failure(schedule, context, failure)


def _check_notifications(schedule: Schedule, context: Context) -> Iterator[Problem]:
    name, notify = schedule.name, schedule.notify
    if notify and notify not in context.destinations:
        message = f"the schedule {name} notifies {notify}, but the leader has no notification URL with that name"
        fix = f"add {notify} to spark_notification_urls and run site.yml, or submit the schedule again with another --notify"
        yield Problem("schedule_notify_unknown", message, fix)
    elif schedule.outbox and (error := context.delivery_errors.get(name)):
        message = f"the leader cannot deliver the notification of the schedule {name} to {notify} ({error})"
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
        reason = describe_wait(schedule, context, wait)
        message = f"the run of the schedule {schedule.name} for {cron.format_time(schedule.time_zone, oldest_s)} has not started"
        yield Problem("schedule_late", f"{message} ({reason})" if reason else message, f"see `sparkd schedule show {schedule.name}`")


def _check_placeholders(schedule: Schedule) -> Iterator[Problem]:
    # Stored by 0.7.0: the leader accepted misspelled placeholders. The message omits the text, because arguments may be secret.
    if placeholders.find_placeholder_error(placeholders.submission_arguments(schedule.submission)):
        message = f"the arguments of the schedule {schedule.name} have an invalid placeholder, so its runs do not get their dates"
        yield Problem("schedule_placeholder", message, "submit the schedule again; the error then names the placeholder")


def _describe_failure(schedule: Schedule, context: Context, failure: Result) -> Problem:
    name = schedule.name
    time = cron.format_time(schedule.time_zone, failure.scheduled_s)
    if failure.first_s is None:
        subject = f"run for {time}"
        selection = f"--for {time}"
    else:
        first_time = cron.format_time(schedule.time_zone, failure.first_s)
        subject = f"runs from {first_time} to {time}"
        selection = f"--for {first_time}..{time} --failed"
    command = f"sparkd schedule run {name} {selection}"
    if is_being_repeated(schedule, failure):
        fix = "wait for the repetition, which is queued or running"
    elif rules.select_times_needing_repeat_writes(schedule, [failure.scheduled_s], context):
        fix = f"a run for that time may have written rows, so run `{command} --repeat-writes` only if {written_dates.SAFE_TO_REPEAT}"
    else:
        fix = f"run `{command}`"
    if failure.state == ledger.MISSED:
        return Problem("schedule_missed", f"the schedule {name} has missed its {subject}", fix)
    if failure.driver_id and not is_being_repeated(schedule, failure):
        fix = f"find the cause with `sparkd status {failure.driver_id}`; {fix}"
    return Problem("schedule_failed", f"the schedule {name} has the result {failure.state} for its {subject}", fix)


def is_being_repeated(schedule: Schedule, failure: Result) -> bool:
    """Return whether the first and the last time of a failure have a queued or active run."""
    active = [result.scheduled_s for result in schedule.results if not result.state]
    for unix_s in {failure.first_s or failure.scheduled_s, failure.scheduled_s}:
        if unix_s not in active and not any(unix_s in backfill.times_s for backfill in schedule.backfills):
            return False
    return True
