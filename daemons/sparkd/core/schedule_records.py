"""The stored form of a schedule, and the request ids of its runs. The package `schedules` has the rules. No I/O.

Stored by 0.7.0 or earlier: a schedule is a record of the kind "meta", in the store and in backups.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, replace

from .values import SCHEDULE_VARIABLE, DriverDescription, Json, Upload

#: The prefix of a schedule's record id.
PREFIX = "schedule-"
#: The prefix of the request ids of a schedule's runs. Clients must not use it.
REQUEST_PREFIX = "schedule:"
#: The result of `effective_record_kind` for a schedule.
KIND = "schedule"
TIME_VARIABLE = "SPARKD_SCHEDULED_TIME"
#: The client stores the project's commit in this variable of the job's environment.
COMMIT_VARIABLE = "SPARKD_GIT_COMMIT"
_NAME = re.compile(r"[A-Za-z0-9][A-Za-z0-9._-]{0,63}")


@dataclass(frozen=True, slots=True)
class Peak:
    """The peak memory of a driver or of its largest executor, and the memory that the process was given."""

    used_mb: int
    limit_mb: int | None = None


@dataclass(frozen=True, slots=True)
class Result:
    """A run of a schedule, or a range of missed occurrences. Times that end in _s are Unix seconds.

    state: the driver's final state, MISSED, UNKNOWN if the driver's record was dropped too early, or "" while the driver is active.
    first_s: the first of several missed occurrences. `scheduled_s` is then the last.
    request: the id of the `sparkd schedule run` that started a manual run. version: the code that ran (see schedules/submission.py).
    duration_ms: the time from the driver's submission to its end.
    wrote: whether this run or an earlier run of its date has begun an unrepeatable write (see schedules/written_dates.py).
    """

    scheduled_s: int
    state: str = ""
    driver_id: str = ""
    first_s: int | None = None
    manual: bool = False
    ended_ms: int | None = None
    request: str = ""
    version: str = ""
    duration_ms: int | None = None
    driver_memory: Peak | None = None
    executor_memory: Peak | None = None
    wrote: str = ""


@dataclass(frozen=True, slots=True, order=True)
class Span:
    """Consecutive times of a schedule that have the same outcome. schedules/ledger.py has the states."""

    first_s: int
    last_s: int
    state: str


@dataclass(frozen=True, slots=True)
class Backfill:
    """The runs that one `sparkd schedule run` has queued.

    times_s: the scheduled times that have no driver yet, in order. started: the number of runs that have a driver.
    arguments: appended to the job's arguments.
    repeats_writes: whether the request has --repeat-writes, or None if no leader has checked the times for earlier writes.
    """

    id: str
    times_s: tuple[int, ...]
    queued_ms: int
    started: int = 0
    arguments: tuple[str, ...] = ()
    submitted_by: str = ""
    repeats_writes: bool | None = None


@dataclass(frozen=True, slots=True)
class KnownRequest:
    """A `sparkd schedule run` that the leader has accepted. `removed_runs` is Schedule.removed_runs at that time."""

    id: str
    options_hash: str
    removed_runs: int


@dataclass(frozen=True, slots=True)
class SkippedRuns:
    """The queued runs of one request that did not start, because their dates were written. `request` is "" for an occurrence."""

    request: str
    count: int
    first_s: int
    last_s: int
    skipped_ms: int


@dataclass(frozen=True, slots=True)
class WriteHistory:
    """What a schedule knows about the unrepeatable writes of its runs, apart from its results (see schedules/written_dates.py).

    has_written: True after any run has written. Until then, it is False after a run has succeeded without a write, and otherwise None.
    target: the target of the newest run that has written.
    dropped_s: ranges that include the time of each dropped result that may have written.
    """

    has_written: bool | None = None
    target: str = ""
    dropped_s: tuple[tuple[int, int], ...] = ()
    skipped: tuple[SkippedRuns, ...] = ()


@dataclass(frozen=True, slots=True)
class Schedule:
    """A submission that the leader repeats.

    submission: the JSON of the request's description, without secrets. It is parsed for each run, because a stored DriverDescription
    loses the information which sizes the client chose.
    cursor_s: the occurrences up to this Unix time are handled. series: a part of the request ids, which changes if the cursor goes back.
    restored_ms: the value of Counters.restored_ms at the last deployment or resumption. A later restore therefore blocks the schedule.
    owner_key: a fingerprint of the owner's secret at that time. removed_owner: the owner whose removal has erased the submission.
    python: the minor version and architecture for which the uploaded packages were built, such as "3.11 x86_64".
    moved_cursor_s: the cursor that a later time of day has set, which is in the future although the clocks are right.
    results: the history, which has the details of the recent runs. ledger: the outcome of each time, least recently changed first.
    forgotten_s: the newest failure that was dropped before its repair.
    backfills: the queued runs, oldest request first. requests: the newest accepted requests.
    removed_runs: the number of queued runs that were ever cancelled or skipped.
    notify: the name of the URL that receives failed and missed runs. outbox: the results that this URL has not received yet.
    unlisted_failures: the number of such results that the outbox has dropped.
    """

    name: str
    cron: str
    time_zone: str
    submission: Mapping[str, Json]
    cursor_s: int = 0
    series: int = 0
    uploads: tuple[Upload, ...] = ()
    single_copy: bool = False
    python: str = ""
    owner: str = ""
    owner_key: str = ""
    removed_owner: str = ""  # Stored by 0.7.0 or earlier: the leader now deletes such a schedule.
    submitted_by: str = ""
    deployed_ms: int = 0
    restored_ms: int | None = None
    paused: bool = False
    results: tuple[Result, ...] = ()
    last_success_ms: int | None = None
    backfills: tuple[Backfill, ...] = ()
    forgotten_s: int | None = None
    notify: str = ""
    outbox: tuple[Result, ...] = ()
    writes: WriteHistory = WriteHistory()
    ledger: tuple[Span, ...] = ()
    moved_cursor_s: int | None = None
    requests: tuple[KnownRequest, ...] = ()
    removed_runs: int | None = None
    unlisted_failures: int | None = None

    @property
    def record_id(self) -> str:
        """The record id."""
        return PREFIX + self.name

    @property
    def has_moved_cursor(self) -> bool:
        """Whether a new time of day has set the cursor, and no occurrence has advanced it since."""
        return self.cursor_s == self.moved_cursor_s

    @property
    def first_deployment_s(self) -> int:
        """The time of the first deployment. `series` starts at that time in ms."""
        return self.series // 1000

    @property
    def upload_sizes_by_hash(self) -> dict[str, int]:
        """The size of each uploaded file, by hash."""
        return {upload.sha256: upload.size for upload in self.uploads}

    @property
    def request_id_prefix(self) -> str:
        """The part that the request ids of all occurrences share."""
        return f"{REQUEST_PREFIX}{self.name}:{self.series}"

    @property
    def queued_run_count(self) -> int:
        """The number of queued runs."""
        return sum(len(backfill.times_s) for backfill in self.backfills)

    def with_shorter_queue(self, backfills: Iterable[Backfill]) -> Schedule:
        """Return a schedule that has lost some queued runs before their start. A waiting client notices that by `removed_runs`."""
        changed = replace(self, backfills=tuple(backfills))
        removed_runs = (self.removed_runs or 0) + self.queued_run_count - changed.queued_run_count
        return replace(changed, removed_runs=removed_runs or None)

    def occurrence_request_id(self, scheduled_s: int) -> str:
        """Return the request id of an occurrence. Every leader computes the same id, so the occurrence gets one driver."""
        return f"{self.request_id_prefix}-{scheduled_s}"

    def manual_run_request_id(self, request: str, index: int = 0) -> str:
        """Return the request id of the run at position `index` of one `sparkd schedule run`."""
        stem = f"{REQUEST_PREFIX}{self.name}:manual:{request}"
        return f"{stem}:{index}" if index else stem


def validate_schedule_name(name: str) -> str:
    """Return why a schedule's name is invalid, or ""."""
    if _NAME.fullmatch(name):
        return ""
    return (
        f"{name[:80]!r} is not a valid schedule name; use up to 64 ASCII letters, digits, periods, hyphens and underscores, "
        "starting with a letter or a digit, such as nightly-orders"
    )


def env_vars_kept_after_completion(description: DriverDescription) -> dict[str, str]:
    """Return the variables that a completed driver keeps, so that a later leader can still add the run to its schedule's history."""
    names = (SCHEDULE_VARIABLE, TIME_VARIABLE, COMMIT_VARIABLE) if description.is_started_by_schedule else ()
    return {name: description.environment[name] for name in names if name in description.environment}


def effective_record_kind(record_kind: str, record_id: str) -> str:
    """Return a record's kind, or KIND for a schedule. Unlike other meta records, a schedule is work that must not be lost."""
    return KIND if record_kind == "meta" and record_id.startswith(PREFIX) else record_kind
