"""Selects what the overview lists under "Needs Attention". Every function takes the client's view of the cluster."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from itertools import islice
from urllib.parse import urlencode

from ...core.cluster import Cluster
from ...core.crash_loop import in_crash_loop
from ...core.entities import Driver, Worker
from ...core.states import DriverState, WorkerState
from ...core.values import SCHEDULE_VARIABLE
from ...schedules.status import Run, Status
from ..jobs import Job, JobList
from ..steps import Budget, Steps
from . import formatting as ui_format
from . import schedule_views
from .failure_causes import CAUSE_LENGTH, Cause, FailureCauses

#: A failure is listed for this long, unless it makes a schedule unhealthy.
RECENT_MS = 24 * 3600 * 1000
#: The list has this many rows of each kind, so that one kind cannot push the other kinds off the first screen.
ROWS_PER_KIND = 4
#: Only this many of the oldest queued jobs are compared with the workers' sizes. A job that cannot run becomes the oldest over time.
CHECKED_QUEUED_JOBS = 100
#: Estimated CPU costs (see steps.py) of reading a job's state, and of comparing its size with the workers' sizes.
STATE_UNITS = 3
SIZE_UNITS = 150


@dataclass(frozen=True, slots=True)
class Item:
    """One row. `link` is relative to the overview. `run` is a schedule's failed run, and `at_ms` is 0 if the time is unknown."""

    kind: str
    key: str
    name: str
    link: str
    label: str
    cause: Cause
    at_ms: int = 0
    run: Run | None = None
    run_link: str = ""
    note: str = ""


@dataclass(frozen=True, slots=True)
class Group:
    """The rows of one kind, and the link to the rows that were omitted."""

    items: tuple[Item, ...]
    has_more: bool
    more_text: str
    more_link: str


def find_groups(cluster: Cluster, jobs: JobList, schedules: Sequence[Status], causes: FailureCauses, now_ms: int) -> Steps[list[Group]]:
    """Return the groups that have rows."""
    troubled = [status for status in schedules if is_troubled(status, now_ms)]
    troubled.sort(key=lambda status: schedule_views.time_ms(status.failures[-1]) if status.failures else now_ms, reverse=True)
    schedule_items = [_schedule_item(cluster, status, causes, now_ms) for status in troubled[:ROWS_PER_KIND]]
    yield
    failed = yield from _recent_failures(cluster, jobs.completed, now_ms)
    failed_items = [_failure_item(same_name, causes) for same_name in failed[:ROWS_PER_KIND]]
    stuck = yield from _stuck_jobs(cluster, jobs, now_ms)
    yield
    workers = list(islice(_worker_items(list(cluster.workers.values())), ROWS_PER_KIND + 1))
    groups = [
        _group(schedule_items, len(troubled), "More schedules", "./#schedules"),
        _group(failed_items, len(failed), "More failed jobs", "./?state=FAILED"),
        _group(stuck, len(stuck), "More jobs that cannot run", "./#drivers" if jobs.running else "./#queue"),
        _group(workers, len(workers), "More workers", "./#workers"),
    ]
    return [group for group in groups if group.items]


def _group(items: Sequence[Item], count: int, more_text: str, more_link: str) -> Group:
    return Group(tuple(items[:ROWS_PER_KIND]), count > ROWS_PER_KIND, more_text, more_link)


# Schedules


def is_troubled(status: Status, now_ms: int) -> bool:
    """Return whether a schedule has a problem other than its pause, or a recent failure that no run has repaired."""
    return any(problem.code != "schedule_paused" for problem in status.problems) or _reported_failure(status, now_ms) is not None


def _reported_failure(status: Status, now_ms: int) -> Run | None:
    if schedule_views.has_current_failure(status):
        return status.failures[-1]
    return next((run for run in reversed(status.failures) if now_ms - (run.ended_ms or schedule_views.time_ms(run)) < RECENT_MS), None)


def _schedule_item(cluster: Cluster, status: Status, causes: FailureCauses, now_ms: int) -> Item:
    link = f"schedule/?{urlencode({'name': status.name})}"
    problems = [problem for problem in status.problems if problem.code not in ("schedule_paused", *schedule_views.FAILURE_CODES)]
    problem_text = ui_format.shorten("; ".join(problem.message for problem in problems), CAUSE_LENGTH)
    run = _reported_failure(status, now_ms)
    if run is None:
        label = "BLOCKED" if status.state == "BLOCKED" else "LATE" if problems[0].code == "schedule_late" else "PROBLEM"
        return Item("schedule", status.name, status.name, link, label, Cause(problem_text))
    others = f"The history has {len(status.failures)} unrepaired failures." if len(status.failures) > 1 else ""
    note = f"{ui_format.sentence(problem_text)} {others}".strip()
    run_link = _driver_link(run.driver_id) if cluster.driver(run.driver_id) else ""
    cause = schedule_views.cause_of(cluster, run, causes)
    return Item("schedule", status.name, status.name, link, run.state, cause, run.ended_ms or 0, run, run_link, note)


# Jobs


def _driver_link(driver_id: str) -> str:
    return f"driver/?{urlencode({'driverId': driver_id})}"


def _job_item(job: Job, label: str, cause: Cause, at_ms: int, note: str = "") -> Item:
    link = _driver_link(job.id) if job.driver else f"app/?{urlencode({'appId': job.id})}"
    return Item("job", job.id, job.entity.description.name or job.name or job.id, link, label, cause, at_ms, note=note)


def _recent_failures(cluster: Cluster, completed: Iterable[Job], now_ms: int) -> Steps[list[list[Job]]]:
    """Return the recently failed jobs, newest first, grouped by user and name. A schedule's row reports that schedule's runs."""
    schedules, budget = cluster.schedules, Budget()
    groups: dict[tuple[str, str], list[Job]] = {}
    for job in completed:
        if now_ms - job.entity.ended_ms >= RECENT_MS:
            break
        has_failed = job.entity.state in ("FAILED", "ERROR")
        if has_failed and _schedule_name(job) not in schedules:
            groups.setdefault((job.user, job.entity.description.name or job.name), []).append(job)
        if budget.spend(STATE_UNITS * (8 if has_failed else 1)):
            yield
    return list(groups.values())


def _schedule_name(job: Job) -> str:
    driver = job.driver
    return driver.description.environment[SCHEDULE_VARIABLE] if driver and driver.description.is_scheduled else ""


def _failure_item(same_name: Sequence[Job], causes: FailureCauses) -> Item:
    job, *earlier = same_name
    entity = job.entity
    if isinstance(entity, Driver):
        cause = causes.get(entity, job.applications)
    else:
        cause = Cause(ui_format.shorten(entity.executor_failure or entity.message, CAUSE_LENGTH))
    return _job_item(job, job.state, cause, entity.ended_ms, f"{len(earlier)} more failed with this name." if earlier else "")


def _stuck_jobs(cluster: Cluster, jobs: JobList, now_ms: int) -> Steps[list[Item]]:
    """Return the active jobs that make no progress until a user acts, up to one more than the list shows."""
    items, budget = [], Budget()
    for job in (*jobs.queued[:CHECKED_QUEUED_JOBS], *jobs.running):
        if item := _stuck_item(cluster, job, now_ms):
            items.append(item)
        if len(items) > ROWS_PER_KIND:
            break
        if budget.spend(SIZE_UNITS):
            yield
    return items


def _stuck_item(cluster: Cluster, job: Job, now_ms: int) -> Item | None:
    driver = job.driver
    if driver is not None and driver.state is DriverState.UNKNOWN and _is_lost(cluster.workers.get(driver.worker_id)):
        return _job_item(job, "UNKNOWN", Cause(ui_format.shorten(driver.message, CAUSE_LENGTH)), job.submitted_ms)
    if driver is not None and in_crash_loop(driver, now_ms):
        return _job_item(job, "CRASH LOOP", Cause(f"The driver keeps failing, and has started {driver.runs} times."), job.submitted_ms)
    if warning := cluster.size_warning(job.entity, job.applications):
        return _job_item(job, "CANNOT RUN", Cause(warning), job.submitted_ms)
    return None


# Workers


def _is_lost(worker: Worker | None) -> bool:
    return worker is None or worker.state is WorkerState.DEAD


def _worker_items(workers: Sequence[Worker]) -> Iterator[Item]:
    """Yield the lost and the excluded workers, except those that an operator has taken out of service or that have a successor."""
    alive = {(worker.info.host, worker.info.web_ui) for worker in workers if worker.state is WorkerState.ALIVE}
    for worker in workers:
        if worker.info.drained or worker.info.decommissioned:
            continue
        if worker.state is WorkerState.ALIVE:
            if worker.set_aside:
                yield _worker_item(worker, "EXCLUDED", f"The worker gets no new work: {worker.set_aside}")
        elif (worker.info.host, worker.info.web_ui) not in alive:
            problem = "has stopped sending heartbeats" if worker.state is WorkerState.DEAD else "is not connected to the leader"
            yield _worker_item(worker, worker.state, f"The worker {problem}. Check its host and its service.", worker.last_heartbeat_ms)


def _worker_item(worker: Worker, label: str, text: str, at_ms: int = 0) -> Item:
    link = f"./?{urlencode({'find': worker.id})}#workers"
    return Item("worker", worker.id, worker.address, link, label, Cause(ui_format.shorten(text, CAUSE_LENGTH)), at_ms)
