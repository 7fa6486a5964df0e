"""Pairs drivers with their applications into the job rows of the web UI and of `sparkd list jobs`. No I/O.

`job_list` covers the whole cluster, and is cheap for each job. `job_row` costs more, so call it only for the jobs that are displayed.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from operator import attrgetter

from ..core import attempts, measurements
from ..core.cluster import Cluster
from ..core.crash_loop import is_in_crash_loop
from ..core.entities import Application, Driver
from ..core.states import ApplicationState
from ..core.submitter import parse_submitter_name, user_of_driver
from . import search
from .steps import Budget, Steps
from .views import queue_name

#: Names come from submitters, and are truncated to this many characters.
NAME_LENGTH = 200
#: The filter reads this many characters of a name. Only an application's name can be longer.
SEARCHED_LENGTH = 1000
#: Estimated CPU costs (see steps.py) of pairing one driver or application, of filtering one job, and of building one row.
PAIR_UNITS = 2
FILTER_UNITS = 15
ROW_UNITS = 65


@dataclass(slots=True, eq=False)
class Job:
    """A driver with the applications of all its attempts, oldest first, or one application without a known driver.

    `entity` is that driver or application. It supplies the job's id, state and times.
    """

    entity: Driver | Application
    applications: Sequence[Application] = ()

    @property
    def id(self) -> str:
        """The id that `sparkd kill` and `sparkd explain` accept."""
        return self.entity.id

    @property
    def driver(self) -> Driver | None:
        """The driver, or None in client mode and if the driver has been removed from the history."""
        return self.entity if isinstance(self.entity, Driver) else None

    @property
    def current_applications(self) -> list[Application]:
        """The applications without those of the driver's earlier attempts and runs."""
        driver = self.driver
        return [app for app in self.applications if driver is None or _belongs_to_current_run(driver, app)]

    @property
    def application(self) -> Application | None:
        """The current application that represents the job: the newest active application, or else the newest."""
        return max(self.current_applications, key=lambda app: (not app.state.is_final, app.number), default=None)

    @property
    def name(self) -> str:
        """The submitted name, which does not change when an application registers."""
        driver = self.driver
        return (self.entity.description.name or (driver.display_title if driver else ""))[:NAME_LENGTH]

    @property
    def user(self) -> str:
        """The owner, or else the submitter. The application of a driver reports only the account that runs it."""
        if isinstance(self.entity, Driver):
            return user_of_driver(self.entity.description)
        return self.entity.description.owner or self.entity.description.user[:NAME_LENGTH]

    @property
    def state(self) -> str:
        """The job's state. Spark marks an application as FINISHED after any exit, so the result of a removed driver is UNKNOWN."""
        entity = self.entity
        if isinstance(entity, Application) and entity.description.driver_id and entity.state is ApplicationState.FINISHED:
            return "UNKNOWN"
        return entity.state.value

    @property
    def searched_states(self) -> tuple[str, ...]:
        """The states that select the job. A completed application is FINISHED even if its job has failed, so its state does not count."""
        return (self.state, *(app.state for app in self.applications if not app.state.is_final))

    @property
    def searched_users(self) -> tuple[str, ...]:
        """The names that select the job in a filter for users."""
        return (self.user, _submitter_name(self.entity), *(app.description.user for app in self.applications))

    @property
    def submitted_ms(self) -> int:
        """The Unix time of the submission or registration."""
        return self.entity.submitted_ms if isinstance(self.entity, Driver) else self.entity.registered_ms

    @property
    def active(self) -> bool:
        """Whether the driver or any application is active. An application that outlives its driver still holds executors."""
        return not self.entity.state.is_final or any(not app.state.is_final for app in self.applications)


def _belongs_to_current_run(driver: Driver, application: Application) -> bool:
    """Return whether an application belongs to the driver's current or last run."""
    if driver.state.is_queued or application.description.attempt not in (None, driver.attempt):
        return False
    if driver.runs > 1 and application.state.is_final:
        # `started_ms` comes from the worker's clock, so it must not hide an active application.
        return application.registered_ms >= driver.started_ms
    return driver.attempt == 1 or application.registered_ms >= driver.launched_ms


@dataclass(frozen=True, slots=True)
class JobList:
    """Jobs in display order."""

    running: Sequence[Job] = ()  # Active jobs that are not queued, newest first.
    queued: Sequence[Job] = ()  # Oldest first.
    completed: Sequence[Job] = ()  # Most recently completed first.


def job_list(cluster: Cluster) -> Steps[JobList]:
    """Return all jobs. Every driver and every application is in exactly one job."""
    # Copy both collections before the first yield. Work that completed between two copies would be missing or duplicated.
    drivers = [*cluster.completed_drivers.values(), *cluster.drivers.values()]
    applications = [*cluster.completed_applications.values(), *cluster.applications.values()]
    budget = Budget()
    jobs = yield from _pair_drivers_and_applications(drivers, applications, budget)
    running: list[Job] = []
    queued: list[Job] = []
    completed: list[Job] = []
    for job in jobs:
        if isinstance(job.entity, Driver) and job.entity.state.is_queued:
            queued.append(job)
        elif job.active:
            running.append(job)
        else:
            completed.append(job)
        if budget.add_cost_and_should_yield(PAIR_UNITS):
            yield
    running.sort(key=attrgetter("submitted_ms"))
    completed.sort(key=attrgetter("entity.ended_ms"))
    return JobList(running[::-1], queued, completed[::-1])


def _pair_drivers_and_applications(drivers: Iterable[Driver], applications: Iterable[Application], budget: Budget) -> Steps[list[Job]]:
    unpaired: dict[str, list[Application]] = {}
    for application in sorted(applications, key=attrgetter("number")):
        unpaired.setdefault(application.description.driver_id, []).append(application)
        if budget.add_cost_and_should_yield(PAIR_UNITS):
            yield
    jobs = []
    for driver in drivers:
        jobs.append(Job(driver, unpaired.pop(driver.id, ())))
        if budget.add_cost_and_should_yield(PAIR_UNITS):
            yield
    for group in unpaired.values():
        for application in group:
            jobs.append(Job(application, (application,)))
            if budget.add_cost_and_should_yield(PAIR_UNITS):
                yield
    return jobs


def find_job(cluster: Cluster, entity_id: str) -> Job | None:
    """Return the job that contains a driver or an application, or None if the id is unknown. This scans all applications."""
    driver = cluster.find_driver(entity_id)
    if driver is None:
        application = cluster.find_application(entity_id)
        if application is None:
            return None
        driver = cluster.find_driver(application.description.driver_id)
        if driver is None:
            return Job(application, (application,))
    return Job(driver, cluster.applications_of_driver(driver.id))


@dataclass(frozen=True, slots=True)
class JobFilter:
    """Selects jobs. An empty field matches every job. `name` has words of the job's or its applications' names (see search.py)."""

    name: str = ""
    user: str = ""
    queue: str = ""
    state: str = ""

    def matches_job(self, cluster: Cluster, job: Job) -> bool:
        """Return whether a job matches all fields. A job also matches its applications' users, and an active application's state."""
        if self.state and self.state not in job.searched_states:
            return False
        if self.queue and self.queue != queue_name(cluster, job.entity):
            return False
        if self.user and not search.contains_name(self.user, job.searched_users):
            return False
        if not self.name:
            return True
        names = [job.entity.description.name or job.name, *(app.description.name for app in job.applications)]
        return search.contains_all_words(self.name, "\n".join(name[:SEARCHED_LENGTH] for name in names))

    def select_matching_jobs(self, cluster: Cluster, jobs: JobList) -> Steps[JobList]:
        """Return the matching jobs."""
        if self == JobFilter():
            return jobs
        budget = Budget()

        def filter_job_group(group: Sequence[Job]) -> Steps[list[Job]]:
            matching = []
            for job in group:
                if self.matches_job(cluster, job):
                    matching.append(job)
                if budget.add_cost_and_should_yield(FILTER_UNITS + len(job.applications)):
                    yield
            return matching

        return JobList(
            (yield from filter_job_group(jobs.running)),
            (yield from filter_job_group(jobs.queued)),
            (yield from filter_job_group(jobs.completed)),
        )


def _submitter_name(entity: Driver | Application) -> str:
    return parse_submitter_name(entity.description.submitted_by) if isinstance(entity, Driver) else entity.description.user


@dataclass(frozen=True, slots=True)
class JobWarning:
    """A warning, with a label for a table cell and the full message."""

    label: str
    message: str


@dataclass(frozen=True, slots=True)
class JobRow:
    """The displayed values of a job. Times are Unix ms, or 0 if unset."""

    id: str
    driver_id: str
    application_id: str  # See Job.application.
    name: str
    application_name: str  # Empty if it equals `name`.
    user: str
    queue: str
    state: str
    active: bool
    executors: int
    submitted_ms: int
    ended_ms: int
    duration_ms: int  # Since the submission, so it includes the time in the queue and all attempts, as --timeout does.
    waiting: str  # The reason why the driver is queued.
    warnings: tuple[JobWarning, ...]


def job_row(cluster: Cluster, job: Job, now_ms: int) -> JobRow:
    """Return a job's row."""
    application = job.application
    application_name = job.applications[-1].description.name[:NAME_LENGTH] if job.applications else ""
    ended_ms = job.entity.ended_ms if job.entity.state.is_final else 0
    return JobRow(
        id=job.id,
        driver_id=job.id if job.driver else "",
        application_id=application.id if application else "",
        name=job.name,
        application_name="" if application_name == job.name else application_name,
        user=job.user,
        queue=queue_name(cluster, job.entity),
        state=job.state,
        active=job.active,
        executors=sum(len(app.executors) for app in job.applications),
        submitted_ms=job.submitted_ms,
        ended_ms=ended_ms,
        duration_ms=max(0, (ended_ms or now_ms) - job.submitted_ms),
        waiting=cluster.waiting_reason(job.id) if job.driver else "",
        warnings=_collect_job_warnings(cluster, job, now_ms),
    )


def estimate_row_cost(row: JobRow) -> int:
    """Return the estimated CPU cost of building a row, for `steps.map_in_steps`."""
    return ROW_UNITS + 5 * row.executors


def _collect_job_warnings(cluster: Cluster, job: Job, now_ms: int) -> tuple[JobWarning, ...]:
    """Return one warning for each label. The message of the newest application takes precedence."""
    candidates = list(_driver_warnings(cluster, job.driver, now_ms)) if job.driver else []
    if job.entity.state.is_final and job.active:
        candidates.append(("application still active", "The driver has terminated, but its application is still registered."))
    for application in job.current_applications:
        candidates += _application_warnings(cluster, application)
    messages = {label: message for label, message in candidates if message}
    return tuple(JobWarning(label, message) for label, message in messages.items())


def _driver_warnings(cluster: Cluster, driver: Driver, now_ms: int) -> Iterator[tuple[str, str]]:
    """Yield labels with their messages. A message is empty if the warning does not apply."""
    if is_in_crash_loop(driver, now_ms):
        yield "crash loop", "The driver keeps failing soon after each restart. Check its stderr."
    if driver.timed_out:
        was_queued = driver.state.is_final and not driver.worker_id
        yield "timed out", f"The job {driver.message}." if was_queued else "The job has exceeded its --timeout."
    yield "unconfirmed attempt", attempts.unconfirmed_attempts_warning(driver)
    yield "oversized heap", measurements.oversized_heap_warning(cluster.workers, driver)
    yield "driver warning", next(iter(measurements.driver_notices(cluster.workers, driver).texts), "")  # The driver's page has the others.


def _application_warnings(cluster: Cluster, application: Application) -> Iterator[tuple[str, str]]:
    """Yield labels with their messages. A message is empty if the warning does not apply."""
    yield "executor failed", application.executor_failure
    if not application.state.is_final:
        yield "driver unreachable", application.problem
        yield "no executors", cluster.describe_executor_shortage(application)
        yield "unshared checkpoint", measurements.host_local_checkpoint_warning(cluster.workers, application)
