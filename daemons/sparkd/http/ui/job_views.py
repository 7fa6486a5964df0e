"""View models for a job's row in the overview, and for the messages on a job's page. No I/O."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import dataclass

from ...core import measurements
from ...core.cluster import Cluster
from ...core.job_progress import JobProgress
from ...core.values import Usage
from ...util.clock import unix_time_ms
from .. import views
from ..jobs import SEARCHED_LENGTH, Job, JobRow, estimate_row_cost, job_row
from ..steps import Budget, Steps
from . import views as ui_views
from .attention import SIZE_UNITS


@dataclass(frozen=True, slots=True)
class JobView:
    """A job's row with its driver and its current application. `cores`, `memory_mb` and `usage` cover the driver and the executors.

    name: the job's name, which is longer than `row.name` may be. size_warning: why the job cannot run even in the idle cluster.
    """

    row: JobRow
    driver: ui_views.DriverRow | None
    app: ui_views.ApplicationRow | None
    progress: JobProgress | None
    cores: int
    memory_mb: int
    usage: Usage | None
    name: str
    size_warning: str


def build_job_view(cluster: Cluster, view: ui_views.ClusterView, job: Job, progress: JobProgress | None, arguments: bool) -> JobView:
    """Return the values of a job's table row. The command line has its arguments only if `arguments` is true."""
    application = job.application
    driver = ui_views.driver_row(job.driver, view.workers_by_id, cluster, arguments) if job.driver else None
    active = [app for app in job.applications if not app.state.is_final]
    cores = sum(app.cores_granted for app in active)
    memory_mb = sum(app.memory_granted for app in active)
    usages = [measurements.application_usage(cluster.workers, app) for app in active]
    if driver is not None and not driver.final:
        cores += driver.cores
        memory_mb += driver.memory_mb
        usages.append(driver.usage)
    return JobView(
        row=job_row(cluster, job, unix_time_ms()),
        driver=driver,
        app=ui_views.application_row(application, view.workers_by_id, cluster) if application else None,
        progress=progress,
        cores=cores,
        memory_mb=memory_mb,
        usage=measurements.total_usage(usages),
        name=job.entity.description.name[:SEARCHED_LENGTH],
        size_warning=cluster.job_cannot_run_warning(job.entity, job.applications),
    )


def estimate_job_view_cost(job: JobView) -> int:
    """Return the estimated CPU cost of `build_job_view`."""
    driver_units = ui_views.estimate_driver_row_cost(job.driver) if job.driver else 0
    application_units = ui_views.estimate_application_row_cost(job.app) if job.app else 0
    return estimate_row_cost(job.row) + driver_units + application_units + (SIZE_UNITS if job.row.active else 0)


def explain_queued_jobs(cluster: Cluster, whole: Cluster, jobs: Sequence[Job]) -> Steps[dict[str, tuple[str, ...]]]:
    """Return the reasons why the first of these jobs are queued, by id. `cluster` is the client's view of the `whole` cluster."""
    drivers = [job.driver for job in jobs[: ui_views.EXPLAINED_ROWS] if job.driver]
    if not drivers:
        return {}
    queue, placed = yield from views.split_queued_and_placed_drivers(whole)
    yield
    budget = Budget()
    reasons = {}
    for driver in drivers:
        reasons[driver.id] = ui_views.explain_job_state(cluster, driver.id, views.queue_position(queue, driver))
        if budget.add_cost_and_should_yield(5 * len(whole.workers) + 2 * len(placed) + 5 * len(whole.applications)):
            yield
    return reasons


def collect_alert_messages(row: JobRow, detailed: Iterable[str]) -> list[str]:
    """Return the `detailed` messages of a job's page, followed by the row's warnings that those messages do not contain."""
    messages = [message for message in detailed if message]
    text = " ".join(messages)
    return messages + [warning.message for warning in row.warnings if warning.message not in text]
