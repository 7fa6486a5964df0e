"""Selects what the overview lists under "Needs Attention". Callers pass the client's view of the cluster."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Sequence
from dataclasses import dataclass
from urllib.parse import urlencode

from ...core.cluster import Cluster
from ...core.crash_loop import is_in_crash_loop
from ...core.entities import Driver, Worker
from ...core.expected_workers import ListedWorker, missing_hosts, select_in_service_workers
from ...core.states import DriverState, WorkerState
from ...core.values import SCHEDULE_VARIABLE
from ...schedules.status import Run, Status
from ..jobs import Job, JobList
from ..steps import Budget, Steps, map_in_steps
from . import formatting as ui_format
from . import schedule_views
from .failure_causes import CAUSE_LENGTH, Cause, FailureCauses

#: A failed job is listed for this long. A schedule's failure is listed until it is repaired or dismissed.
RECENT_MS = 24 * 3600 * 1000
#: The list has this many rows of each kind, so that one kind cannot push the other kinds off the first screen.
ROWS_PER_KIND = 4
#: Only this many of the oldest queued jobs are compared with the workers' sizes. A job that cannot run becomes the oldest over time.
CHECKED_QUEUED_JOBS = 100
#: Estimated CPU costs (see steps.py) of reading a job's state, of comparing its size with the workers' sizes, and of checking a worker.
STATE_UNITS = 3
SIZE_UNITS = 150
WORKER_UNITS = 10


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


def group_jobs_needing_attention(
    cluster: Cluster, jobs: JobList, schedules: Sequence[Status], causes: FailureCauses, now_ms: int
) -> Steps[list[Group]]:
    """Return the groups of schedules and jobs that have rows."""
    troubled = [status for status in schedules if schedule_needs_attention(status)]
    troubled.sort(key=lambda status: schedule_views.scheduled_time_ms(status.failures[-1]) if status.failures else now_ms, reverse=True)
    schedule_items = [_build_schedule_item(cluster, status, causes) for status in troubled[:ROWS_PER_KIND]]
    yield
    failed = yield from _group_recent_failures(cluster, jobs.completed, now_ms)
    failed_items = [_build_failed_job_item(same_name, causes) for same_name in failed[:ROWS_PER_KIND]]
    stuck = yield from _find_stuck_jobs(cluster, jobs, now_ms)
    groups = [
        _build_item_group(schedule_items, len(troubled), "More schedules", "./#schedules"),
        _build_item_group(failed_items, len(failed), "More failed jobs", "./?state=FAILED"),
        _build_item_group(stuck, len(stuck), "More jobs that cannot run", "./#drivers" if jobs.running else "./#queue"),
    ]
    return [group for group in groups if group.items]


def _build_item_group(items: Sequence[Item], count: int, more_text: str, more_link: str) -> Group:
    return Group(tuple(items[:ROWS_PER_KIND]), count > ROWS_PER_KIND, more_text, more_link)


# Schedules


def schedule_needs_attention(status: Status) -> bool:
    """Return whether a schedule has a problem other than its pause, or a failure that is neither repaired nor dismissed."""
    return bool(status.failures) or any(problem.code != "schedule_paused" for problem in status.problems)


def _build_schedule_item(cluster: Cluster, status: Status, causes: FailureCauses) -> Item:
    link = f"schedule/?{urlencode({'name': status.name})}"
    problems = [problem for problem in status.problems if problem.code not in ("schedule_paused", *schedule_views.FAILURE_CODES)]
    problem_text = ui_format.truncate_with_ellipsis("; ".join(problem.message for problem in problems), CAUSE_LENGTH)
    if not status.failures or status.state == "BLOCKED":
        label = "BLOCKED" if status.state == "BLOCKED" else "LATE" if problems[0].code == "schedule_late" else "PROBLEM"
        return Item("schedule", status.name, status.name, link, label, Cause(problem_text))
    run = status.current_failure or status.failures[-1]
    sentences = [ui_format.format_as_sentence(problem_text)]
    if run.being_repeated:
        sentences.append("A repetition is queued or running.")
    schedule = cluster.schedules.get(status.name)  # The schedule may have been deleted since its status was built.
    if schedule and (len(status.failures) > 1 or run.first_missed_time):
        sentences.append(f"Occurrences without a successful run: {schedule_views.describe_time_count(schedule, status.failures)}.")
    note = " ".join(filter(None, sentences))
    run_link = _driver_link(run.driver_id) if cluster.find_driver(run.driver_id) else ""
    cause = schedule_views.find_run_failure_cause(cluster, run, causes)
    return Item("schedule", status.name, status.name, link, run.state, cause, run.ended_ms or 0, run, run_link, note)


# Jobs


def _driver_link(driver_id: str) -> str:
    return f"driver/?{urlencode({'driverId': driver_id})}"


def _build_job_item(job: Job, label: str, cause: Cause, at_ms: int, note: str = "") -> Item:
    link = _driver_link(job.id) if job.driver else f"app/?{urlencode({'appId': job.id})}"
    return Item("job", job.id, job.entity.description.name or job.name or job.id, link, label, cause, at_ms, note=note)


def _group_recent_failures(cluster: Cluster, completed: Iterable[Job], now_ms: int) -> Steps[list[list[Job]]]:
    """Return the recently failed jobs, newest first, grouped by user and name. A schedule's row reports that schedule's runs."""
    schedules, budget = cluster.schedules, Budget()
    groups: dict[tuple[str, str], list[Job]] = {}
    for job in completed:
        if now_ms - job.entity.ended_ms >= RECENT_MS:
            break
        has_failed = job.entity.state in ("FAILED", "ERROR")
        if has_failed and _schedule_name(job) not in schedules:
            groups.setdefault((job.user, job.entity.description.name or job.name), []).append(job)
        if budget.add_cost_and_should_yield(STATE_UNITS * (8 if has_failed else 1)):
            yield
    return list(groups.values())


def _schedule_name(job: Job) -> str:
    driver = job.driver
    return driver.description.environment[SCHEDULE_VARIABLE] if driver and driver.description.is_started_by_schedule else ""


def _build_failed_job_item(same_name: Sequence[Job], causes: FailureCauses) -> Item:
    job, *earlier = same_name
    entity = job.entity
    if isinstance(entity, Driver):
        cause = causes.get_cause_and_prefetch_exception(entity, job.applications)
    else:
        cause = Cause(ui_format.truncate_with_ellipsis(entity.executor_failure or entity.message, CAUSE_LENGTH))
    return _build_job_item(job, job.state, cause, entity.ended_ms, f"{len(earlier)} more failed with this name." if earlier else "")


def _find_stuck_jobs(cluster: Cluster, jobs: JobList, now_ms: int) -> Steps[list[Item]]:
    """Return the active jobs that make no progress until a user acts, up to one more than the list shows."""
    items, budget = [], Budget()
    for job in (*jobs.queued[:CHECKED_QUEUED_JOBS], *jobs.running):
        if item := _build_item_if_stuck(cluster, job, now_ms):
            items.append(item)
        if len(items) > ROWS_PER_KIND:
            break
        if budget.add_cost_and_should_yield(SIZE_UNITS):
            yield
    return items


def _build_item_if_stuck(cluster: Cluster, job: Job, now_ms: int) -> Item | None:
    driver = job.driver
    if driver is not None and driver.state is DriverState.UNKNOWN and _is_worker_lost(cluster.workers.get(driver.worker_id)):
        return _build_job_item(job, "UNKNOWN", Cause(ui_format.truncate_with_ellipsis(driver.message, CAUSE_LENGTH)), job.submitted_ms)
    if driver is not None and is_in_crash_loop(driver, now_ms):
        return _build_job_item(
            job, "CRASH LOOP", Cause(f"The driver keeps failing, and has started {driver.runs} times."), job.submitted_ms
        )
    if warning := cluster.job_cannot_run_warning(job.entity, job.applications):
        return _build_job_item(job, "CANNOT RUN", Cause(warning), job.submitted_ms)
    return None


# Hosts


def _is_worker_lost(worker: Worker | None) -> bool:
    return worker is None or worker.state is WorkerState.DEAD


def group_hosts_needing_attention(cluster: Cluster, expected_hosts: Collection[str] | None, master_count: int | None) -> Steps[list[Group]]:
    """Return a group if a master or a worker needs attention. `master_count` is None if the election does not list its masters."""
    workers = dict(cluster.workers)
    listed = yield from map_in_steps(list(workers.values()), _to_listed_worker, lambda _: WORKER_UNITS, Budget())
    items = []
    if master_count is not None and master_count < (expected_count := _expected_master_count(workers.values())):
        items.append(_build_missing_masters_item(master_count, expected_count))
    if hosts := missing_hosts(listed, expected_hosts):
        items.append(_build_missing_hosts_item(hosts))
    elif expected_hosts is None and not listed:
        items.append(Item("worker", "none", "No workers", "./#workers", "MISSING", Cause("No job can run until a worker has registered.")))
    yield
    troubled = [
        worker for worker in select_in_service_workers(listed, expected_hosts) if worker.state != WorkerState.ALIVE or worker.exclusion
    ]
    items += [_build_worker_item(worker, workers[worker.id]) for worker in troubled[: ROWS_PER_KIND + 1]]
    return [_build_item_group(items, len(items), "More workers", "./#workers")] if items else []


def _to_listed_worker(worker: Worker) -> ListedWorker:
    info = worker.info
    return ListedWorker(info.id, info.host, worker.state, info.web_ui, worker.registered_ms, info.drained, worker.exclusion_reason)


def _expected_master_count(workers: Iterable[Worker]) -> int:
    """Return the number of masters that all connected workers expect, or 0. Apache's workers report no number."""
    return min((worker.info.masters for worker in workers if worker.connected and worker.info.masters), default=0)


def _build_missing_masters_item(count: int, expected_count: int) -> Item:
    missing = expected_count - count
    text = f"The workers are configured with {expected_count} masters, but the election has only {count}."
    name = "Standby" if missing == 1 else f"{missing} standbys"
    return Item("master", "missing", name, "./#masters", "MISSING", Cause(text), note="Run sparkd check for the address.")


def _build_missing_hosts_item(hosts: Sequence[str]) -> Item:
    """Return one row that names all hosts, because the table of the workers has no row for them."""
    text = f"The leader lists no worker on {', '.join(hosts)}."
    name = hosts[0] if len(hosts) == 1 else f"{len(hosts)} hosts"
    note = "Each host in conf/workers needs a worker. Repair or remove the host."
    return Item("worker", "missing", name, "./#workers", "MISSING", Cause(text), note=note)


def _build_worker_item(listed: ListedWorker, worker: Worker) -> Item:
    label, at_ms = listed.state, 0
    if listed.state == WorkerState.ALIVE:
        label, text = "EXCLUDED", f"The worker gets no new work: {listed.exclusion}"
    elif listed.state == WorkerState.DECOMMISSIONED:
        text = "The worker gets no new work until its service is restarted."
    else:
        problem = "has stopped sending heartbeats" if listed.state == WorkerState.DEAD else "is not connected to the leader"
        text, at_ms = f"The worker {problem}. Check its host and its service.", worker.last_heartbeat_ms
    link = f"./?{urlencode({'find': worker.id})}#workers"
    return Item("worker", worker.id, worker.host_and_port, link, label, Cause(ui_format.truncate_with_ellipsis(text, CAUSE_LENGTH)), at_ms)
