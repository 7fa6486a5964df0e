"""View models for the web UI. This module converts core entities into the plain values that the templates display. No I/O."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import Generic, TypeVar

from ...core import attempts, measurements, memory_limits, resources
from ...core.cluster import Cluster
from ...core.crash_loop import is_in_crash_loop
from ...core.entities import Application, Driver, Worker
from ...core.resources import Addresses
from ...core.states import ApplicationState, DriverState
from ...core.transitions import DriverEvent, Step
from ...core.values import SCHEDULE_VARIABLE, DriverDescription, ProcessReport, Usage
from ...util.clock import unix_time_ms
from .. import search, views
from ..jobs import Job, JobList, job_list
from ..steps import Budget, Steps, map_in_steps, run_to_completion
from . import formatting as ui_format

T = TypeVar("T")
U = TypeVar("U")

#: Table rows per page. Rendering uses the leader's event loop, so pages are kept short.
PAGE_ROWS = 100
QUEUE_ROWS = 50
#: Active or completed jobs per page. The leader queries the driver of each active job on the page for its progress.
JOB_ROWS = 20
#: Only this many queued drivers get a full explanation, which checks every worker. All other rows show a short reason.
EXPLAINED_ROWS = 5
HISTORY_ROWS = 50
#: Estimated CPU cost of building one table row, excluding its command line and executors. One unit is about 1 microsecond.
ROW_UNITS = 15
#: Estimated CPU cost of finding the short reason why an application waits.
REASON_UNITS = 50


@dataclass(frozen=True, slots=True)
class Page(Generic[T]):
    """One page of a long table. Page numbers start at 1."""

    rows: tuple[T, ...] = ()
    number: int = 1
    pages: int = 1
    total: int = 0
    first: int = 0  # The 1-based position of the page's first row in the table.

    def with_rows(self, rows: tuple[U, ...]) -> Page[U]:
        """Return a copy of this page with different rows."""
        return Page(rows, self.number, self.pages, self.total, self.first)


def paginate_rows(rows: Sequence[T], number: int, per_page: int = PAGE_ROWS) -> Page[T]:
    """Return page `number` (1-based) of the rows. An out-of-range number selects the nearest page."""
    pages = max(1, -(-len(rows) // per_page))
    number = min(max(number, 1), pages)
    begin = (number - 1) * per_page
    return Page(tuple(rows[begin : begin + per_page]), number, pages, len(rows), begin + 1 if rows else 0)


@dataclass(frozen=True, slots=True)
class ResourceRow:
    """Usage of a custom resource such as GPUs. `details` lists the free and used addresses."""

    name: str
    used: int
    total: int
    details: str = ""


def resource_rows(total: Addresses, unused: Addresses) -> tuple[ResourceRow, ...]:
    """Return a worker's custom resources."""
    taken = resources.used_resource_addresses(total, unused)
    return tuple(
        ResourceRow(
            ui_format.truncate_with_ellipsis(name, 40),
            len(taken[name]),
            len(every),
            ui_format.truncate_with_ellipsis(
                f"free: {', '.join(unused[name]) or 'none'}; allocated: {', '.join(taken[name]) or 'none'}", 500
            ),
        )
        for name, every in total.items()
    )


@dataclass(frozen=True, slots=True)
class WorkerRow:
    """A worker in the master's tables; memory in MiB."""

    id: str
    host: str
    port: int
    web_ui: str
    state: str
    cores: int
    cores_used: int
    memory_mb: int
    memory_used_mb: int
    last_heartbeat_ms: int = 0
    drivers: int = 0
    executors: int = 0
    set_aside: str = ""  # The reason why the worker is excluded, or "" if it is not.
    drained: bool = False
    resources: tuple[ResourceRow, ...] = ()
    usage: Usage | None = None


@dataclass(frozen=True, slots=True)
class StepRow:
    """One state transition in the history of a driver or application."""

    at_ms: int
    state: str
    why: str


@dataclass(frozen=True, slots=True)
class DriverRow:
    """A driver's table row. Times are Unix ms, or 0 if unset. `what` is the redacted command line, main class or program."""

    id: str
    name: str
    what: str
    state: str
    cores: int
    memory_mb: int
    supervise: bool
    submitted_ms: int
    started_ms: int = 0
    ended_ms: int = 0
    worker_id: str = ""
    worker_host: str = ""
    worker_url: str = ""
    attempt: int = 0
    runs: int = 0
    exit_code: int | None = None
    last_exit_code: int | None = None
    message: str = ""
    final: bool = False
    queued: bool = False
    kill_requested: bool = False
    kind: str = "command"
    number: int = 0
    story: tuple[StepRow, ...] = ()
    asks: str = ""  # Requested custom resources, such as "2 gpu".
    resources: str = ""  # Assigned custom resources, such as "gpu: [0, 1]".
    submitted_by: str = ""
    killed_by: str = ""
    crash_loop: bool = False
    queue: str = ""  # Empty if no queues are configured.
    usage: Usage | None = None
    owner: str = ""
    unconfirmed: str = ""  # The warning about attempts that may still be running.


@dataclass(frozen=True, slots=True)
class ExecutorRow:
    """An executor of an application; memory in MiB."""

    number: int
    worker_id: str
    worker_url: str
    state: str
    cores: int
    memory_mb: int
    exit_code: int | None = None
    message: str = ""
    final: bool = False
    resources: str = ""  # Assigned custom resources, such as "gpu: [0, 1]".
    preempted_for: str = ""  # The queue that reclaims the executor's capacity.
    usage: Usage | None = None
    worker_host: str = ""


@dataclass(frozen=True, slots=True)
class ApplicationRow:
    """An application's table row. `memory_mb` is per executor, times are Unix ms, and `max_cores` is None if unlimited."""

    id: str
    name: str
    user: str
    state: str
    cores: int
    memory_mb: int
    submitted_ms: int
    ended_ms: int = 0
    max_cores: int | None = None
    web_ui: str = ""
    message: str = ""
    problem: str = ""
    address: str = ""  # The driver's host:port.
    spark_line: str = ""
    final: bool = False
    executors: tuple[ExecutorRow, ...] = ()
    story: tuple[StepRow, ...] = ()
    asks: str = ""  # Requested custom resources per executor, such as "2 gpu".
    default_limit: bool = False  # Whether `max_cores` comes from spark.deploy.defaultCores.
    driver_id: str = ""  # Empty in client mode, and if the driver has been removed from the history.
    queue: str = ""  # Empty if no queues are configured.
    waiting: str = ""  # The reason why the application lacks executors.
    usage: Usage | None = None  # The total of the executors.
    driver_result: str = ""  # See the function of that name.
    owner: str = ""

    @property
    def highest_executor_usage(self) -> Usage:
        """The highest current memory and the highest peak memory of any one executor."""
        current_mb = max((each.usage.memory_mb for each in self.executors if each.usage and not each.final), default=0)
        return Usage(current_mb, self.usage.peak_memory_mb if self.usage else 0)

    @property
    def largest_executor_memory_mb(self) -> int:
        """The largest allocation of an executor, or 0 if it is unknown."""
        return max((each.memory_mb for each in self.executors), default=0)


@dataclass(frozen=True, slots=True)
class ClusterView:
    """The tables of the leader's status page, in display order. Jobs become rows only when they are displayed."""

    workers: tuple[WorkerRow, ...] = ()  # Unhealthy workers come first.
    jobs: JobList = field(default_factory=JobList)
    cluster: Cluster | None = field(default=None, compare=False, repr=False)
    workers_by_id: Mapping[str, WorkerRow] = field(default_factory=dict, compare=False, repr=False)  # A search does not filter these.


def estimate_application_row_cost(row: ApplicationRow) -> int:
    """Return the estimated CPU cost of `application_row`."""
    return ROW_UNITS + REASON_UNITS + 10 * len(row.executors)


def estimate_driver_row_cost(row: DriverRow) -> int:
    """Return the estimated CPU cost of `driver_row`."""
    # Estimate the CPU cost of a row from the length of its command line (`what`). A truncated command line (with "…") counts as the full
    # 2000 characters that were processed, although redaction may have made `what` much shorter.
    return ROW_UNITS + 3 * (2000 if "…" in row.what else len(row.what))


def build_cluster_view(cluster: Cluster) -> ClusterView:
    """Return the tables of the leader's status page."""
    return run_to_completion(build_cluster_view_steps(cluster))


def build_cluster_view_steps(cluster: Cluster) -> Steps[ClusterView]:
    """Return the same result as `build_cluster_view`, but yield periodically so that the event loop is not blocked."""
    workers = yield from map_in_steps(
        list(cluster.workers.values()), worker_row, lambda row: ROW_UNITS + row.drivers + row.executors, Budget()
    )
    # Each scan has its own budget, so the end of one scan and the start of the next scan must not share a step.
    yield
    jobs = yield from job_list(cluster)
    yield
    return ClusterView(tuple(sorted(workers, key=_unhealthy_first_sort_key)), jobs, cluster, {row.id: row for row in workers})


def find_driver_row(cluster: Cluster, driver_id: str, arguments: bool = True) -> DriverRow | None:
    """Return a driver's row, or None if the id is unknown."""
    driver = cluster.find_driver(driver_id)
    return driver_row(driver, _worker_rows_by_id(cluster, {driver.worker_id}), cluster, arguments) if driver is not None else None


def find_application_row(cluster: Cluster, app_id: str) -> ApplicationRow | None:
    """Return an application's row, or None if the id is unknown."""
    application = cluster.find_application(app_id)
    if application is None:
        return None
    wanted = {each.worker_id for each in application.executors.values()} | {each.worker_id for each in application.ended_executors}
    return application_row(application, _worker_rows_by_id(cluster, wanted), cluster)


def explain_job_state(cluster: Cluster, entity_id: str, ahead: int | None = None) -> tuple[str, ...]:
    """Return the sentences that explain the state of a driver or application, for its detail page.

    The headline and the state history from Cluster.explain_entity_state are omitted, because the page already shows them. The result is
    empty for a completed driver or application. `ahead` is the number of drivers that are queued before this driver.
    """
    entity = cluster.find_driver(entity_id) or cluster.find_application(entity_id)
    if entity is None or entity.state.is_final:
        return ()
    sentences = cluster.explain_entity_state(entity_id, ahead)
    return sentences[1 : len(sentences) - len(entity.story)]


def _worker_rows_by_id(cluster: Cluster, wanted: set[str]) -> dict[str, WorkerRow]:
    return {worker_id: worker_row(cluster.workers[worker_id]) for worker_id in wanted if worker_id in cluster.workers}


def _unhealthy_first_sort_key(row: WorkerRow) -> tuple[int, str, int]:
    order = {"UNKNOWN": 0, "DEAD": 1, "DECOMMISSIONED": 2}
    return order.get(row.state, 3 if row.set_aside else 4), row.host, row.port


def worker_row(worker: Worker) -> WorkerRow:
    """Return a worker's row."""
    info = worker.info
    return WorkerRow(
        id=info.id,
        host=info.host,
        port=info.port,
        web_ui=ui_format.safe_url(info.web_ui),
        state=str(worker.state),
        cores=info.cores,
        cores_used=worker.cores_used,
        memory_mb=info.memory_mb,
        memory_used_mb=worker.memory_used,
        last_heartbeat_ms=worker.last_heartbeat_ms,
        drivers=sum(ref.kind == "driver" for ref in worker.occupied),
        executors=sum(ref.kind == "executor" for ref in worker.occupied),
        set_aside=ui_format.truncate_with_ellipsis(worker.exclusion_reason, 500),
        drained=info.drained,
        resources=resource_rows(info.resources, worker.resources_free) if info.resources else (),
        usage=measurements.total_usage(worker.samples.values()),
    )


def driver_row(driver: Driver, workers: Mapping[str, WorkerRow], cluster: Cluster | None = None, arguments: bool = True) -> DriverRow:
    """Return a driver's row, without its environment and properties. The queue and usage need `cluster`."""
    worker = workers.get(driver.worker_id)
    description = driver.description
    return DriverRow(
        id=driver.id,
        number=driver.number,
        name=ui_format.truncate_with_ellipsis(description.name, 200),
        what=_format_driver_command(description, arguments),
        kind=description.kind,
        state=str(driver.state),
        cores=description.cores,
        memory_mb=description.memory_mb,
        supervise=description.supervise,
        submitted_ms=driver.submitted_ms,
        started_ms=driver.started_ms or driver.launched_ms,
        ended_ms=driver.ended_ms,
        worker_id=driver.worker_id,
        worker_host=worker.host if worker else driver.worker_address.rpartition(":")[0],
        worker_url=worker.web_ui if worker else "",
        attempt=driver.attempt,
        runs=driver.runs,
        exit_code=driver.exit_code,
        last_exit_code=driver.last_exit_code,
        message=ui_format.truncate_with_ellipsis(driver.message, 2000),
        kill_requested=driver.kill_requested,
        final=driver.state.is_final,
        queued=driver.state.is_queued,
        story=_state_history_rows(driver.story),
        asks=resources.format_resource_amounts(resources.to_hashable_amounts(description.resource_amounts)),
        resources=ui_format.truncate_with_ellipsis(resources.format_resource_addresses(driver.resources), 300),
        killed_by=ui_format.truncate_with_ellipsis(driver.killed_by, 200),
        submitted_by=ui_format.truncate_with_ellipsis(description.submitted_by, 200),
        owner=description.owner,
        crash_loop=is_in_crash_loop(driver, unix_time_ms()),
        unconfirmed=attempts.unconfirmed_attempts_warning(driver) if driver.past else "",
        queue=_displayed_queue_name(cluster, driver) if cluster is not None else "",
        usage=measurements.driver_usage(cluster.workers if cluster is not None else {}, driver),
    )


def _displayed_queue_name(cluster: Cluster, entity: Driver | Application) -> str:
    return ui_format.truncate_with_ellipsis(views.queue_name(cluster, entity), 100) if cluster.policy.queues else ""


def _format_driver_command(description: DriverDescription, arguments: bool) -> str:
    """Return the command, main class or program. Its arguments follow if `arguments` is true."""
    program = description.main_class if description.kind == "jvm" and description.main_class else description.resource
    words = description.argv if description.kind == "command" else (program, *description.arguments)
    return ui_format.format_redacted_command(words if arguments else words[:1])


def unsuccessful_driver_state(cluster: Cluster, application: Application) -> str:
    """Return the result of a FINISHED application's driver if it was no success, or else "".

    Spark marks an application as FINISHED whenever its driver exits. The result is the driver's state, FAILED if the driver was restarted
    after this application, or UNKNOWN if the driver has been removed from the history.
    """
    if application.state is not ApplicationState.FINISHED or not application.description.driver_id:
        return ""
    driver = cluster.find_driver(application.description.driver_id)
    if driver is None:
        return "UNKNOWN"
    if (driver.runs > 1 or driver.attempt > 1) and not 0 < driver.started_ms <= application.registered_ms:
        return "FAILED"
    return str(driver.state) if driver.state.is_final and driver.state is not DriverState.FINISHED else ""


def _state_history_rows(steps: Iterable[Step]) -> tuple[StepRow, ...]:
    return tuple(StepRow(at_ms, after, ui_format.truncate_with_ellipsis(cause, 500)) for at_ms, _, after, cause in steps)


def application_row(application: Application, workers: Mapping[str, WorkerRow], cluster: Cluster | None = None) -> ApplicationRow:
    """Return an application's row, with its executors. Its queue, driver, default core limit and reason for waiting need `cluster`."""
    description = application.description
    sampled = cluster.workers if cluster is not None else {}

    def worker_web_ui_url(worker_id: str) -> str:
        return workers[worker_id].web_ui if worker_id in workers else ""

    def lookup_worker_host(worker_id: str) -> str:
        return workers[worker_id].host if worker_id in workers else ""

    executors = [
        ExecutorRow(
            each.id,
            each.worker_id,
            worker_web_ui_url(each.worker_id),
            str(each.state),
            each.cores,
            each.memory_mb,
            resources=ui_format.truncate_with_ellipsis(resources.format_resource_addresses(each.resources), 300),
            preempted_for=each.preempted_for,
            usage=measurements.executor_usage(sampled, application.id, each),
            worker_host=lookup_worker_host(each.worker_id),
        )
        for each in application.executors.values()
    ]
    ended = [
        ExecutorRow(
            each.id,
            each.worker_id,
            worker_web_ui_url(each.worker_id),
            str(each.state),
            each.cores,
            memory_limits.executor_memory_mb(application.shrunk or description.profile, each.cores)
            if len(application.profiles) == 1
            else 0,
            each.exit_code,
            ui_format.truncate_with_ellipsis(each.message, 500),
            True,
            usage=measurements.executor_usage(sampled, application.id, each),
            worker_host=lookup_worker_host(each.worker_id),
        )
        for each in application.ended_executors
    ]
    row = ApplicationRow(
        id=application.id,
        name=ui_format.truncate_with_ellipsis(description.name, 200),
        user=ui_format.truncate_with_ellipsis(description.user, 100),
        owner=description.owner,
        state=str(application.state),
        cores=application.current_or_final_cores,
        memory_mb=description.profile.memory_mb,
        submitted_ms=application.registered_ms,
        ended_ms=application.ended_ms,
        max_cores=description.max_cores,
        web_ui=ui_format.safe_url(description.web_ui),
        message=ui_format.truncate_with_ellipsis(application.message, 2000),
        problem=ui_format.truncate_with_ellipsis(application.problem, 500),
        address=ui_format.truncate_with_ellipsis(description.address, 300),
        spark_line=ui_format.truncate_with_ellipsis(description.spark_line, 20),
        final=application.state.is_final,
        executors=tuple(executors + ended[::-1]),
        story=_state_history_rows(application.story),
        asks=resources.format_resource_amounts(resources.to_hashable_amounts(description.profile.resource_amounts)),
        usage=measurements.application_usage(sampled, application),
    )
    if cluster is None:
        return row
    default_limit = description.max_cores is None and cluster.policy.default_cores is not None
    # An application without a core limit always wants more executors, so its reason is shown only while it has none.
    lacks_executors = not application.executors or description.max_cores is not None or default_limit
    driver = cluster.find_driver(description.driver_id)
    return replace(
        row,
        max_cores=cluster.policy.default_cores if default_limit else description.max_cores,
        default_limit=default_limit,
        driver_id=driver.id if driver is not None else "",
        driver_result=unsuccessful_driver_state(cluster, application),
        queue=_displayed_queue_name(cluster, application),
        waiting=cluster.waiting_reason(application.id) if lacks_executors else "",
    )


@dataclass(frozen=True, slots=True)
class Totals:
    """The summary at the top of the master's page. As in Spark's UI, capacity includes only ALIVE workers."""

    cores: int = 0
    cores_used: int = 0
    memory_mb: int = 0
    memory_used_mb: int = 0
    workers: Mapping[str, int] = field(default_factory=dict)  # Worker counts by state.
    workers_set_aside: int = 0  # ALIVE workers that are excluded from scheduling.
    jobs: Mapping[str, int] = field(default_factory=dict)  # Counts by state of the active jobs that are not queued.
    jobs_queued: int = 0
    resources: tuple[ResourceRow, ...] = ()
    drivers_crash_looping: int = 0
    usage: Usage | None = None


def compute_cluster_totals(view: ClusterView) -> Totals:
    """Compute the cluster-wide totals for the summary."""
    alive = [row for row in view.workers if row.state == "ALIVE"]
    restarted = [job.entity for job in view.jobs.running if isinstance(job.entity, Driver) and job.entity.recent_starts]
    now_ms = unix_time_ms()
    return Totals(
        cores=sum(row.cores for row in alive),
        cores_used=sum(row.cores_used for row in alive),
        memory_mb=sum(row.memory_mb for row in alive),
        memory_used_mb=sum(row.memory_used_mb for row in alive),
        workers=Counter(row.state for row in view.workers),
        workers_set_aside=sum(row.set_aside != "" for row in alive),
        jobs=Counter(job.entity.state for job in view.jobs.running),
        jobs_queued=len(view.jobs.queued),
        resources=_resource_totals(alive),
        drivers_crash_looping=sum(is_in_crash_loop(each, now_ms) for each in restarted),
        usage=measurements.total_usage(row.usage for row in alive),
    )


def _resource_totals(rows: Sequence[WorkerRow]) -> tuple[ResourceRow, ...]:
    sums: dict[str, tuple[int, int]] = {}
    for one in (one for row in rows for one in row.resources):
        used, total = sums.get(one.name, (0, 0))
        sums[one.name] = used + one.used, total + one.total
    return tuple(ResourceRow(name, *both) for name, both in sums.items())


def search_cluster_view(view: ClusterView, text: str) -> ClusterView:
    """Filter the view to rows whose id, name, program, host, state, user or queue contain all words of the text. "" matches all."""
    return run_to_completion(search_cluster_view_steps(view, text))


def search_cluster_view_steps(view: ClusterView, text: str) -> Steps[ClusterView]:
    """Return the same result as `search_cluster_view`, but yield periodically so that the event loop is not blocked."""
    wanted, budget = text.strip(), Budget()
    if not wanted:
        return view

    def select_matching_items(items: Sequence[T], describe: Callable[[T], str]) -> Steps[tuple[T, ...]]:
        found = []
        for item in items:
            description = describe(item)
            if search.contains_all_words(wanted, description):
                found.append(item)
            if budget.add_cost_and_should_yield(8 + len(description) // (100 if description.isascii() else 10)):
                yield
        return tuple(found)

    cluster, now_ms = view.cluster, unix_time_ms()

    def queue_search_text(each: Driver | Application) -> str:
        return _displayed_queue_name(cluster, each) if cluster is not None else ""

    def driver_search_text(each: Driver) -> str:
        crash_loop = "crash loop" if each.recent_starts and is_in_crash_loop(each, now_ms) else ""
        description = each.description
        names = f"{description.name}\n{each.display_title}\n{description.environment.get(SCHEDULE_VARIABLE, '')}"
        return f"{each.id}\n{names}\n{crash_loop}\n{each.worker_address}\n{description.submitted_by}\n{queue_search_text(each)}"

    def application_search_text(each: Application) -> str:
        return f"{each.id}\n{each.description.name}\n{each.description.user}\n{queue_search_text(each)}"

    def job_search_text(each: Job) -> str:
        driver_text = driver_search_text(each.driver) if each.driver else ""
        return "\n".join([driver_text, *each.searched_states, *map(application_search_text, each.applications)])

    workers = yield from select_matching_items(view.workers, lambda row: f"{row.id}\n{row.host}:{row.port}\n{row.state}")
    running = yield from select_matching_items(view.jobs.running, job_search_text)
    queued = yield from select_matching_items(view.jobs.queued, job_search_text)
    completed = yield from select_matching_items(view.jobs.completed, job_search_text)
    return replace(view, workers=workers, jobs=JobList(running, queued, completed))


@dataclass(frozen=True, slots=True)
class ProcessRow:
    """A driver or executor on its worker's page. Memory is in MiB, and times are Unix ms."""

    kind: str
    owner: str
    number: int
    name: str
    what: str
    state: str
    cores: int
    memory_mb: int
    started_ms: int
    ended_ms: int
    exit_code: int | None
    message: str
    runs: int
    resources: str = ""  # Assigned custom resources, such as "gpu: [0, 1]".
    usage: Usage | None = None


def driver_or_executor_row(report: ProcessReport, described: Mapping[str, str]) -> ProcessRow:
    """Return the row of a driver or executor for the worker's page. Only "name" and "command" are read from `described`."""
    # A worker records a timeout as a kill with this reason, whereas the job's result is FAILED.
    timed_out = report.ref.kind == "driver" and report.state == "KILLED" and report.message.startswith(DriverEvent.TIMED_OUT.value)
    return ProcessRow(
        kind=report.ref.kind,
        owner=report.ref.owner,
        number=report.ref.number,
        name=ui_format.truncate_with_ellipsis(described.get("name", ""), 200),
        what=ui_format.format_redacted_command(ui_format.split_command_line(described.get("command", "")), 500),
        state="FAILED" if timed_out else report.state,
        cores=report.cores,
        memory_mb=report.memory_mb,
        started_ms=report.started_ms,
        ended_ms=report.ended_ms,
        exit_code=report.exit_code,
        message=report.message,
        runs=report.runs,
        resources=ui_format.truncate_with_ellipsis(resources.format_resource_addresses(report.resources), 300),
        usage=report.usage,
    )


@dataclass(frozen=True, slots=True)
class LogPage:
    """The byte range of a log page. `older` and `newer` are the offsets of the adjacent pages, or None at either end of the log."""

    begin: int
    end: int
    total: int
    length: int
    older: int | None
    newer: int | None


def build_log_page_range(begin: int, end: int, total: int, length: int, first: int = 0) -> LogPage:
    """Return the page for bytes [begin, end) of a log of `total` bytes, with pages of `length` bytes. Bytes before `first` are gone."""
    return LogPage(begin, end, total, length, max(first, begin - length) if begin > first else None, end if end < total else None)
