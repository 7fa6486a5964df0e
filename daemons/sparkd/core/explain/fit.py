"""The sentences about a job's size: why the job cannot run (scheduling/fit.py), and how its computed executors were adapted."""

from __future__ import annotations

from collections.abc import Mapping, Sequence

from .. import computed_executors, sizes
from ..entities import OWN, Application, Driver
from ..features import LABELS
from ..resources import Request, count_fitting_processes, format_resource_amounts
from ..scheduling import fit
from ..scheduling.fit import IdleWorker, Job, Obstacle
from ..scheduling.queues import Size
from ..state import ClusterState
from .capacity import format_spark_versions


def explain_why_job_cannot_run(cluster: ClusterState, job: Job) -> str:
    """Return why a job cannot run even in the idle cluster, with the fix. Return "" if the job can run."""
    obstacle = cluster.ledger.evaluate_job_fit(job).obstacle
    if obstacle is None:
        return ""
    if obstacle is Obstacle.VERSION:
        return _explain_missing_version(cluster, job)
    driver = f"driver with {describe_requested_resources(job.driver)}" if job.driver else ""
    executor = f"executor with {describe_requested_resources(job.executor)}" if job.executor else ""
    maximum = f"the maximum of queue {job.queue}, {cluster.ledger.queue_usage(job.queue).maximum}"
    largest = max((worker.size for worker in cluster.ledger.usable_workers), key=lambda size: (size.memory_mb, size.cores), default=Size())
    exceeds = f"{driver} and its {executor} together exceed" if driver else f"{executor} is larger than"
    return {
        Obstacle.NO_WORKERS: "No worker accepts new work. Start or repair a worker, or undo its drain.",
        Obstacle.DRIVER_SIZE: (
            f"No worker is large enough for the job's {driver}; the largest has {largest}."
            " Lower --cores, --memory or the resource amounts, or add a suitable worker."
        ),
        Obstacle.EXECUTOR_SIZE: (
            f"No worker is large enough for the job's {executor}; the largest has {largest}."
            " Lower --executor-cores, --executor-memory or the resource amounts, or add a suitable worker."
        ),
        Obstacle.SAME_WORKER: f"The job's {driver} and its {executor} do not fit together on their worker. Request less, or add a worker.",
        Obstacle.DRIVER_MAXIMUM: f"The job's {driver} is larger than {maximum}. Lower --cores or --memory, or raise the maximum.",
        Obstacle.EXECUTOR_MAXIMUM: f"The job's {exceeds} {maximum}. Request less, raise the maximum, or use another queue.",
        Obstacle.CORE_LIMIT: f"The job's {executor} exceeds its limit of {job.core_limit} core(s). Raise --total-executor-cores.",
        Obstacle.TASK_CORES: (
            f"The job's {executor} cannot run a task with {sizes.TASK_CPUS}={job.task_cores}."
            " Raise --executor-cores or --total-executor-cores."
        ),
    }[obstacle]


def _explain_missing_version(cluster: ClusterState, job: Job) -> str:
    """Name the Spark version or the feature that the job needs, and that all sufficiently large workers lack."""
    workers = cluster.ledger.usable_workers
    unplaced = (job.executor,) if job.driver_host else (job.driver, job.executor)
    request = next(process for process in unplaced if process and not any(worker.can_fit_request(process) for worker in workers))
    if request.line == OWN:
        return "The job needs a sparkd worker, but the suitable workers are Apache Spark Workers. Add a sparkd worker, or submit a jar."
    if request.line in LABELS:
        return f"The job needs a worker that supports {LABELS[request.line]}. Upgrade sparkd on the workers."
    suitable = [worker for worker in workers if worker.can_fit_request(request._replace(line=""))]
    # A worker's `lines` also has the names of its features.
    versions = format_spark_versions(line for worker in suitable for line in worker.lines if line[:1].isdigit())
    return (
        f"The job needs Spark {request.line}, but the suitable workers have {versions}."
        " Use the cluster's Spark version, or add the job's version to spark_extra_versions."
    )


def driver_cannot_run_warning(cluster: ClusterState, driver: Driver, started: Sequence[Application]) -> str:
    """Return a warning if a driver's job cannot run, or "". `started` has the driver's applications.

    A running driver's submitted size applies only until its first application registers, because the program can change the size.
    """
    if driver.state.is_queued or not started:
        return _job_cannot_run_warning(cluster, cluster.job_of_driver(driver))
    return next(filter(None, (application_cannot_run_warning(cluster, one) for one in started if not one.state.is_final)), "")


def application_cannot_run_warning(cluster: ClusterState, application: Application) -> str:
    """Return a warning if an application waits for a first executor that it cannot get, or ""."""
    waiting = [one for one in application.profiles if application.targets.get(one, 0) != 0 and not application.counts.get(one)]
    return next(filter(None, (_job_cannot_run_warning(cluster, cluster.job_of_application(application, one)) for one in waiting)), "")


def _job_cannot_run_warning(cluster: ClusterState, job: Job) -> str:
    # The size of a new cluster is unknown until a worker registers.
    why = explain_why_job_cannot_run(cluster, job) if cluster.workers else ""
    return f"{why} Until then, the job cannot run." if why else ""


def describe_shrunk_executor(cluster: ClusterState, job: Job) -> str:
    """Return a sentence about a computed executor that is smaller than its full size, or ""."""
    shrunk = cluster.ledger.evaluate_job_fit(job).shrunk
    if shrunk is None or job.computed is None:
        return ""
    allowed = fit.queue_limit_left_for_executors(job, cluster.ledger.queue_usage(job.queue).maximum)
    limit = (
        "the usable workers"
        if allowed.can_fit_size(computed_executors.scheduled_executor_size(job.computed))
        else f"the maximum of queue {job.queue}"
    )
    return (
        f"To fit {limit}, new executors have {computed_executors.scheduled_executor_size(shrunk)} instead of "
        f"{computed_executors.scheduled_executor_size(job.computed)}."
    )


def executor_sizing_note(cluster: ClusterState, driver: Driver, defaults: Mapping[str, str]) -> str:
    """Return which executor the leader chose for a submission, or what the submitted size costs. Return "" for an ordinary size."""
    job = cluster.job_of_driver(driver)
    if job.computed is None or cluster.ledger.evaluate_job_fit(job).obstacle:
        return ""
    return (
        describe_shrunk_executor(cluster, job)
        or f"{_explain_extra_executor_cores(job, driver, defaults)} {_explain_executor_memory_cost(cluster, job, defaults)}".strip()
    )


def _explain_extra_executor_cores(job: Job, driver: Driver, defaults: Mapping[str, str]) -> str:
    usual_cores = sizes.parse_count_property(defaults, sizes.EXECUTOR_CORES)
    executor = job.executor
    if executor is None or not executor.needs or sizes.CHOSEN_CORES_PROPERTY in driver.description.properties:
        return ""
    if executor.cores <= usual_cores:
        return ""
    return (
        f"Each executor has {executor.cores} cores instead of {usual_cores}, "
        f"for the tasks that use its {format_resource_amounts(executor.needs)}."
    )


def _explain_executor_memory_cost(cluster: ClusterState, job: Job, defaults: Mapping[str, str]) -> str:
    """Compare a job's executor with an executor that has the same cores and the computed memory."""
    chosen = job.computed
    if chosen is None or job.executor is None:
        return ""
    usual = computed_executors.executor_from_properties({**defaults, sizes.EXECUTOR_CORES: str(chosen.cores)}, None, chosen.limited)
    if usual is None:
        return ""
    sentences = []
    if chosen.limited and chosen.has_computed_overhead and chosen.heap_mb > usual.heap_mb and chosen.overhead_mb < usual.overhead_mb:
        sentences.append(
            f"To fit the heap of {chosen.heap_mb} MiB, each executor has {chosen.overhead_mb} MiB of overhead instead of"
            f" {usual.overhead_mb} MiB. If Python needs more, set spark.executor.memoryOverhead."
        )
    usual_mb = computed_executors.scheduled_executor_size(usual).memory_mb
    if job.executor.memory_mb > usual_mb:
        cores = _max_obtainable_cores(cluster, job, job.executor)
        usual_cores = _max_obtainable_cores(cluster, job, job.executor._replace(memory_mb=usual_mb))
        if cores < usual_cores:
            sentences.append(
                f"Each executor takes {job.executor.memory_mb} MiB instead of {usual_mb} MiB, so the job can get at most {cores} core(s)"
                f" instead of {usual_cores}."
            )
    return " ".join(sentences)


def _max_obtainable_cores(cluster: ClusterState, job: Job, executor: Request) -> int:
    """Return the cores of all executors that fit in the idle cluster, if the driver runs on the most favorable worker."""
    workers = cluster.ledger.usable_workers
    count = sum(_count_fitting_executors(worker, executor) * number for worker, number in workers.items())
    if job.driver is not None:
        hosts = [worker for worker in workers if worker.can_fit_request(job.driver)]
        count -= min(
            (
                _count_fitting_executors(host, executor) - _count_fitting_executors(host.subtract_request(job.driver), executor)
                for host in hosts
            ),
            default=0,
        )
    allowed = fit.queue_limit_left_for_executors(job, cluster.ledger.queue_usage(job.queue).maximum)
    return executor.cores * min(count, min(allowed.cores, job.core_limit) // executor.cores, allowed.memory_mb // executor.memory_mb)


def _count_fitting_executors(worker: IdleWorker, executor: Request) -> int:
    if not worker.can_fit_request(executor):
        return 0
    count = min(worker.size.cores // executor.cores, worker.size.memory_mb // executor.memory_mb)
    return min(count, count_fitting_processes(dict(worker.resources), executor.needs)) if executor.needs else count


def describe_requested_resources(request: Request) -> str:
    """Return a request's cores, memory and custom resources."""
    return f"{request.cores_and_memory}, {format_resource_amounts(request.needs)}" if request.needs else str(request.cores_and_memory)
