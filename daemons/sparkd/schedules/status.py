"""Describes a schedule. The REST API, the web UI, the metrics and `sparkd check` all use this description."""

from __future__ import annotations

import functools
from collections.abc import Mapping
from dataclasses import dataclass, replace
from itertools import islice
from typing import Literal

from ..core import job_options
from ..core.schedule_records import Backfill, Peak, Result, Schedule, SkippedRuns, Span
from ..core.values import Json
from . import cron, history, ledger, limits, problems, rules, submission, written_dates
from .problems import FileCopies, Problem, Wait
from .rules import Context
from .submission import Difference

NEXT_TIMES = 3
#: A note lists this many of the newest failures.
NOTED_FAILURES = 10
#: The status reports skipped runs for a week.
NOTED_SKIP_MS = 7 * 86400 * 1000
#: A deployment or a resumption counts this many omitted occurrences, because counting a year of minutes would block the leader.
COUNTED_OCCURRENCES = 1000


@dataclass(frozen=True, slots=True)
class Range:
    """The public description of a Span."""

    first_time: str
    last_time: str
    state: str


@dataclass(frozen=True, slots=True)
class Change:
    """The result of a deployment or a resumption.

    omitted: the occurrences since the last run that do not start. omitted_count: their number, or None above COUNTED_OCCURRENCES.
    """

    status: Status
    omitted: tuple[Range, ...] = ()
    omitted_count: int | None = 0
    warning: str = ""
    differences: tuple[Difference, ...] = ()


@dataclass(frozen=True, slots=True)
class Run:
    """A Result with the current state of its driver. Times are in RFC 3339 format, in the schedule's zone.

    being_repeated: the run is a failure, and another run for its time is queued or active.
    """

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
    being_repeated: bool = False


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
    removed_runs: int


def build_schedule_status(schedule: Schedule, context: Context, wait: Wait | None, copies: FileCopies) -> Status:
    """Return the status of a synchronized schedule."""
    blocker = rules.find_schedule_blocker(schedule, context)
    is_active = not schedule.paused and not blocker
    upcoming = _upcoming_run_times(schedule, context) if is_active else []
    due_s = rules.due_occurrence_s(schedule, context)
    runs = tuple(_current_run_status(schedule, result, context) for result in reversed(schedule.results))
    environment = schedule.submission.get("environment", {})
    failures = history.list_failures(schedule)
    current = _select_current_failure(schedule, failures, context) if is_active else None
    found_problems = tuple(problems.find_problems(schedule, context, wait, copies, current))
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
        reason=blocker.reason if blocker else problems.describe_wait(schedule, context, wait),
        healthy=not found_problems,
        problems=found_problems,
        notes=(*failure_notes, *(runs.message for runs in skipped)),
        failures=tuple(_build_failure_status(schedule, result) for result in failures),
        current_failure=_build_failure_status(schedule, current) if current else None,
        backfills=tuple(_build_backfill_status(schedule, backfill) for backfill in schedule.backfills),
        skipped=skipped,
        due_time=None if due_s is None else cron.format_time(schedule.time_zone, due_s),
        next_run_ms=1000 * upcoming[0] if upcoming else None,
        next_times=tuple(cron.format_time(schedule.time_zone, unix_s) for unix_s in upcoming),
        last_success_ms=schedule.last_success_ms,
        last_run=runs[0] if runs else None,
        runs=runs,
        removed_runs=schedule.removed_runs or 0,
    )


def describe_ledger(schedule: Schedule, context: Context) -> tuple[Range, ...]:
    """Return the state of each time of a synchronized schedule, in order of time."""
    spans = ledger.include_pending_runs(schedule, rules.newest_past_occurrence_s(schedule, context))
    return tuple(_describe_span(schedule, span) for span in spans)


def _describe_span(schedule: Schedule, span: Span) -> Range:
    return Range(cron.format_time(schedule.time_zone, span.first_s), cron.format_time(schedule.time_zone, span.last_s), span.state)


def _select_current_failure(schedule: Schedule, failures: list[Result], context: Context) -> Result | None:
    span = ledger.find_current_failure(schedule, context.now_s)
    if span is None:
        return None
    return next(failure for failure in reversed(failures) if failure.scheduled_s <= span.last_s)


def build_change_result(previous: Schedule | None, changed: Schedule, status: Status, warning: str = "") -> Change:
    """Return the result of a deployment or a resumption. `status` describes the changed schedule."""
    if previous is None or previous.removed_owner:
        return Change(status, warning=warning.strip())
    if previous.backfills and not changed.backfills:
        next_time = cron.format_time(previous.time_zone, previous.backfills[0].times_s[0])
        warning = f"The queued runs from {next_time} on were cancelled, because they were queued before the block. {warning.strip()}"
    # The ranges do not depend on what this request has changed, because it may repeat a request whose response was lost.
    omitted = _select_spans_since_last_run(changed) if status.state == "ACTIVE" else []
    times = (unix_s for span in omitted for unix_s in ledger.iterate_times(changed, span))
    count = len(list(islice(times, COUNTED_OCCURRENCES + 1)))
    return Change(
        status,
        omitted=tuple(_describe_span(changed, span) for span in omitted),
        omitted_count=count if count <= COUNTED_OCCURRENCES else None,
        warning=warning.strip(),
        differences=submission.diff_settings(previous, changed),
    )


def _select_spans_since_last_run(schedule: Schedule) -> list[Span]:
    """Return the spans without a run that follow the last occurrence that has started."""
    last_started_s = max((result.scheduled_s for result in schedule.results if result.driver_id and not result.manual), default=0)
    if last_started_s > schedule.cursor_s:  # The cursor was rewound.
        last_started_s = 0
    spans = ledger.include_pending_runs(schedule, None)
    return [span for span in spans if span.first_s > last_started_s and span.state in (ledger.MISSED, ledger.SKIPPED, ledger.UNKNOWN)]


def _upcoming_run_times(schedule: Schedule, context: Context) -> list[int]:
    # Starting at the cursor gives the same result unless an occurrence is due, and the cache then has that result.
    is_due = cron.next_occurrence_s(schedule.cron, schedule.time_zone, schedule.cursor_s) <= context.now_s
    return cron.next_occurrences(schedule.cron, schedule.time_zone, context.now_s if is_due else schedule.cursor_s, NEXT_TIMES)


def _current_run_status(schedule: Schedule, result: Result, context: Context) -> Run:
    return _build_run_status(schedule.time_zone, result, result.state or context.cluster.drivers[result.driver_id].state.value)


def _build_failure_status(schedule: Schedule, failure: Result) -> Run:
    run = _build_run_status(schedule.time_zone, failure, failure.state)
    return replace(run, being_repeated=True) if problems.is_being_repeated(schedule, failure) else run


# Each refresh of the web UI and each scrape of the metrics describes the histories of all schedules, which rarely change.
@functools.lru_cache(maxsize=limits.MAX_SCHEDULES * history.MAX_RESULTS)
def _build_run_status(zone: str, result: Result, state: str) -> Run:
    return Run(
        scheduled_time=cron.format_time(zone, result.scheduled_s),
        state=state,
        driver_id=result.driver_id,
        first_missed_time=None if result.first_s is None else cron.format_time(zone, result.first_s),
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
        next_time=cron.format_time(schedule.time_zone, backfill.times_s[0]),
        last_time=cron.format_time(schedule.time_zone, backfill.times_s[-1]),
        started=backfill.started,
        queued=len(backfill.times_s),
    )


def _build_skipped_status(schedule: Schedule, runs: SkippedRuns) -> Skipped:
    first = cron.format_time(schedule.time_zone, runs.first_s)
    last = cron.format_time(schedule.time_zone, runs.last_s)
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
    written = rules.select_times_needing_repeat_writes(schedule, (result.scheduled_s for result in failures[-NOTED_FAILURES:]), context)
    times = []
    for result in failures[-NOTED_FAILURES:]:
        state = f"{result.state}, may have written rows" if result.scheduled_s in written else result.state
        if problems.is_being_repeated(schedule, result):
            state = f"{result.state}, being repeated"
        start = "" if result.first_s is None else f"{cron.format_time(schedule.time_zone, result.first_s)} to "
        times.append(f"{start}{cron.format_time(schedule.time_zone, result.scheduled_s)} ({state})")
    omitted = f" and {len(failures) - len(times)} earlier times" if len(failures) > len(times) else ""
    summary = f"the schedule {schedule.name} has no successful run for {', '.join(times)}{omitted}"
    if all(problems.is_being_repeated(schedule, result) for result in failures):
        return (summary,)
    fix = f"to repeat these runs, run `sparkd schedule run {schedule.name} --failed`"
    if written:
        fix += f", which needs --repeat-writes for a run that may have written rows; pass it only if {written_dates.SAFE_TO_REPEAT}"
    return (f"{summary}; {fix}; to leave them unrepaired, run `sparkd schedule dismiss {schedule.name}`",)
