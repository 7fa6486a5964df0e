"""Read-only views of a cluster: the fields of Spark's /json/, and the text of `sparkd explain`. Environment variables are never shown.

Source of the fields: org.apache.spark.deploy.JsonProtocol (writeMasterState, writeWorkerInfo, writeApplicationInfo, writeDriverInfo).
"""

from __future__ import annotations

import functools
from collections.abc import Callable, Iterator, Mapping, Sequence
from datetime import UTC, datetime
from typing import Protocol, TypeVar

from .. import applications, attempts, backoff
from .. import resources as custom
from ..entities import Application, Driver, Worker
from ..resources import Addresses, Amounts
from ..scheduling.fit import Obstacle
from ..scheduling.scheduler import limit_or_unlimited
from ..state import ClusterState
from ..states import ApplicationState, DriverState, ExecutorState, WorkerState
from ..transitions import Step
from ..uploads import WAITING
from ..values import Now, to_java_exit_status
from . import sharing as explain_sharing
from . import waiting
from .capacity import NAMED, explain_missing_capacity

#: The rows of the /json/ response are normally built one at a time while the response is sent, so they can differ from its totals. If there
#: are at most this many active drivers or applications, their rows are built immediately and match the totals.
IMMEDIATE_ROWS = 250

E = TypeVar("E", Driver, Application)
Row = dict[str, object]


class Entities(Protocol):
    """Read-only access to the entities of a cluster."""

    @property
    def workers(self) -> Mapping[str, Worker]:
        """Workers by id."""

    @property
    def drivers(self) -> Mapping[str, Driver]:
        """Active drivers by id."""

    @property
    def completed_drivers(self) -> Mapping[str, Driver]:
        """Completed drivers by id."""

    @property
    def applications(self) -> Mapping[str, Application]:
        """Active applications by id."""

    @property
    def completed_applications(self) -> Mapping[str, Application]:
        """Completed applications by id."""


def format_java_date(wall_ms: int) -> str:
    """Format a time like java.util.Date, in UTC."""
    return _format_java_date_cached(wall_ms // 1000)


@functools.lru_cache(maxsize=16384)
def _format_java_date_cached(wall_s: int) -> str:
    return datetime.fromtimestamp(wall_s, UTC).strftime("%a %b %d %H:%M:%S UTC %Y")


def state_as_spark_json(cluster: ClusterState, now_ms: int) -> dict[str, object]:
    """Return all fields of /json/ except url and status. As in Spark, the totals cover only ALIVE workers."""
    return {name: list(value) if isinstance(value, Iterator) else value for name, value in lazy_json_state_fields(cluster, now_ms).items()}


def lazy_json_state_fields(cluster: Entities, now_ms: int) -> dict[str, object]:
    """Return the fields of `state_as_spark_json` with each list as an iterator that builds its rows on demand.

    The caller must consume the fields in order. The cluster state may change while the caller is iterating.
    """
    active, completed = _active_and_completed_rows(
        list(cluster.drivers.values()), list(cluster.completed_drivers.values()), driver_summary_row
    )
    return {**_worker_and_application_fields(cluster, now_ms, None), "activedrivers": active, "completeddrivers": completed}


def json_summary_fields(cluster: Entities, now_ms: int, drivers: Sequence[Driver], history: int) -> dict[str, object]:
    """Return a shortened version of `lazy_json_state_fields`.

    It lists only the active drivers in `drivers` and the last `history` completed entities. The driver counts still cover all drivers.
    """
    active, completed = _active_and_completed_rows(drivers, list(cluster.completed_drivers.values())[-history:], driver_summary_row)
    return {
        **_worker_and_application_fields(cluster, now_ms, history),
        "activedrivers": active,
        "completeddrivers": completed,
        "activedriverscount": len(cluster.drivers),
        "completeddriverscount": len(cluster.completed_drivers),
    }


def _active_and_completed_rows(
    active: Sequence[E], completed: list[E], make_row: Callable[[E], Row]
) -> tuple[Iterator[Row], Iterator[Row]]:
    """Return two lazy iterators of /json/ rows: one for the active drivers or applications, and one for the completed ones.

    An active driver or application can finish before its row is built. Its row then appears in the second iterator.
    """

    def build_active_rows() -> Iterator[Row]:
        for entity in active:
            if entity.state.is_final:
                completed.append(entity)
            else:
                yield make_row(entity)

    return iter(list(build_active_rows())) if len(active) <= IMMEDIATE_ROWS else build_active_rows(), map(make_row, completed)


def _worker_and_application_fields(cluster: Entities, now_ms: int, history: int | None) -> dict[str, object]:
    workers, ended = list(cluster.workers.values()), list(cluster.completed_applications.values())
    alive = [worker for worker in workers if worker.state is WorkerState.ALIVE]
    active, completed = _active_and_completed_rows(
        list(cluster.applications.values()), ended[-history:] if history else ended, lambda app: _application_to_json(app, now_ms)
    )
    return {
        "workers": map(_worker_to_json, workers),
        "aliveworkers": len(alive),
        "cores": sum(worker.info.cores for worker in alive),
        "coresused": sum(worker.cores_used for worker in alive),
        "memory": sum(worker.info.memory_mb for worker in alive),
        "memoryused": sum(worker.memory_used for worker in alive),
        "resources": (resource_addresses_to_json(worker.info.resources) for worker in alive),
        "resourcesused": (
            resource_addresses_to_json(custom.used_resource_addresses(worker.info.resources, worker.resources_free)) for worker in alive
        ),
        "activeapps": active,
        "completedapps": completed,
    }


def resource_addresses_to_json(resources: Addresses) -> dict[str, object]:
    """Format resource addresses like JsonProtocol.writeResourcesInfo."""
    return {name: {"name": name, "addresses": list(addresses)} for name, addresses in resources.items()}


def _resource_amounts_to_json(amounts: Amounts) -> list[dict[str, object]]:
    """Format resource amounts like JsonProtocol.writeResourceRequirement."""
    return [{"name": name, "amount": amount} for name, amount in amounts.items()]


def _worker_to_json(worker: Worker) -> dict[str, object]:
    free = worker.resources_free
    return {
        "id": worker.id,
        "host": worker.info.host,
        "port": worker.info.port,
        "webuiaddress": worker.info.web_ui,
        "cores": worker.info.cores,
        "coresused": worker.cores_used,
        "coresfree": worker.cores_free,
        "memory": worker.info.memory_mb,
        "memoryused": worker.memory_used,
        "memoryfree": worker.memory_free,
        "resources": resource_addresses_to_json(worker.info.resources),
        "resourcesused": resource_addresses_to_json(custom.used_resource_addresses(worker.info.resources, free)),
        "resourcesfree": resource_addresses_to_json(free),
        "state": worker.state.value,
        "lastheartbeat": worker.last_heartbeat_ms,
        # These two fields are sparkd extensions: why the worker is excluded, and whether it is drained for maintenance.
        **({"setaside": worker.exclusion_reason} if worker.exclusion_reason else {}),
        **({"drained": True} if worker.info.drained else {}),
    }


def _application_to_json(app: Application, now_ms: int) -> dict[str, object]:
    description = app.description
    return {
        "id": app.id,
        "starttime": app.registered_ms,
        "name": description.name,
        "cores": app.current_or_final_cores,
        "user": description.user,
        "memoryperexecutor": description.profile.memory_mb,
        "memoryperslave": description.profile.memory_mb,
        "resourcesperexecutor": _resource_amounts_to_json(description.profile.resource_amounts),
        "resourcesperslave": _resource_amounts_to_json(description.profile.resource_amounts),
        "submitdate": format_java_date(app.registered_ms),
        "state": app.state.value,
        "duration": max(0, (app.ended_ms or now_ms) - app.registered_ms),
        **({"owner": description.owner} if description.owner else {}),
    }


def driver_summary_row(driver: Driver) -> Row:
    """Return a driver's row of /json/."""
    return {
        "id": driver.id,
        "starttime": str(driver.submitted_ms),
        "state": driver.state.value,
        "cores": driver.description.cores,
        "memory": driver.description.memory_mb,
        "resources": resource_addresses_to_json(driver.resources),
        "submitdate": format_java_date(driver.submitted_ms),
        "worker": driver.worker_id or "None",
        "mainclass": driver.display_title,
        **({"owner": driver.description.owner} if driver.description.owner else {}),
    }


# --- explanations


def explain_entity_state(cluster: ClusterState, entity_id: str, now: Now, ahead: int | None = None) -> tuple[str, ...]:
    """Return sentences that explain an entity's state, or nothing for an unknown id. See Cluster.explain_entity_state for `ahead`."""
    driver = cluster.find_driver(entity_id)
    if driver is not None:
        return (
            *_explain_driver(cluster, driver, ahead),
            *attempts.explain_attempts(cluster, driver, now),
            *explain_sharing.explain_driver_scheduling(cluster, driver, now),
            *_format_state_history(driver.story),
        )
    app = cluster.find_application(entity_id)
    if app is not None:
        return (
            *_explain_application(cluster, app, now),
            *_explain_last_executor_failure(app),
            *explain_sharing.explain_application_scheduling(cluster, app, now),
            *_format_state_history(app.story),
        )
    worker = cluster.workers.get(entity_id)
    if worker is not None:
        return (
            *_explain_worker(cluster, worker, now),
            *explain_sharing.explain_worker_reservations(cluster, worker),
            *_format_state_history(worker.story),
        )
    return ()


def _format_state_history(story: tuple[Step, ...]) -> list[str]:
    return [f"{format_java_date(at)}: {before} -> {after}, {cause}." for at, before, after, cause in story]


def _explain_driver(cluster: ClusterState, driver: Driver, ahead: int | None) -> list[str]:
    cores, memory = driver.cores_and_memory_mb
    if driver.state.is_final:
        sentences = [f"Driver {driver.id} is {driver.state} after {driver.attempt} attempt(s). This state is final."]
        if driver.exit_code is not None:
            sentences.append(f"Its last process exited with code {to_java_exit_status(driver.exit_code)}.")
        return sentences + ([f"Message: {driver.message}."] if driver.message else [])
    if driver.state.is_queued:
        more = (
            f", {custom.format_resource_amounts(needs)}"
            if (needs := custom.to_hashable_amounts(driver.description.resource_amounts))
            else ""
        )
        what = f"{cores} core(s) and {memory} MiB{more}"
        sentences = [f"Driver {driver.id} is {driver.state}: attempt {driver.attempt} is waiting for {what} on one worker."]
        if driver.message:
            sentences.append(f"It was requeued because {driver.message}.")
        return sentences + _explain_queued_driver(cluster, driver, ahead)
    if driver.doubt:
        return [
            f"Driver {driver.id} is {driver.state}: {driver.message}.",
            f"The state is resolved when a worker reports the driver. {attempts.lost_attempt_advice(driver)}",
        ]
    where = f"worker {driver.worker_id} ({driver.worker_address})"
    worker = cluster.workers.get(driver.worker_id)
    sentences = [f"Driver {driver.id} is {driver.state}: attempt {driver.attempt} was assigned to {where}."]
    if driver.state is DriverState.UNKNOWN:
        sentences.append(f"{driver.message}." if driver.message else "The worker is not responding.")
        sentences.append(f"{attempts.lost_attempt_advice(driver)} If {driver.worker_id} reconnects, it kills an attempt that was given up.")
    elif worker is None or not worker.connected:
        sentences.append(f"The worker is not responding. The worker timeout is {cluster.policy.worker_timeout_s:g} s.")
    elif not driver.confirmed:
        sentences.append("The worker has not reported the driver as running yet.")
    elif driver.message == WAITING:
        sentences.append(f"{WAITING}.")
    elif driver.message:
        sentences.append(f"Its last run failed: {driver.message}.")
    if driver.runs > 1:
        sentences.append(f"The driver is supervised and has been started {driver.runs} times in this attempt.")
    if driver.last_exit_code is not None:
        sentences.append(f"Its last run exited with code {to_java_exit_status(driver.last_exit_code)}.")
    if driver.kill_requested:
        sentences.append("A kill was requested, but the worker has not reported the driver's exit yet.")
    return sentences


def _explain_queued_driver(cluster: ClusterState, driver: Driver, ahead: int | None) -> list[str]:
    if delay := waiting.start_delay_reason(cluster, driver):
        return [f"{delay}."]
    if (
        cluster.ledger.evaluate_job_fit(cluster.job_of_driver(driver)).obstacle is Obstacle.DRIVER_SIZE
        and not driver.description.resource_amounts
    ):
        return []  # The warning about the job's size follows, and the position in the queue does not matter.
    sentences = []
    if ahead is None:
        ahead = waiting.count_drivers_ahead(cluster, driver)
    if cluster.policy.users_take_turns:
        sentences.append("The users of its queue take turns, and each user's drivers start in the order of their submission.")
    elif ahead:
        sentences.append(f"{ahead} driver(s) are ahead of it in the queue.")
    if cluster.assigned_driver_count >= limit_or_unlimited(cluster.policy.max_drivers):
        sentences.append(f"The limit on running drivers has been reached: spark.deploy.maxDrivers is {cluster.policy.max_drivers}.")
    limits = explain_sharing.explain_driver_limits(cluster, driver)
    request = custom.build_resource_request(driver.worker_requirements, cluster.ledger.effective_queue_name(driver))
    return sentences + (limits or explain_missing_capacity(cluster, request))


def _explain_application(cluster: ClusterState, app: Application, now: Now) -> list[str]:
    if app.state.is_final:
        return [f"Application {app.id} is {app.state}. This state is final."] + ([f"Reason: {app.message}."] if app.message else [])
    counted = sum(executor.counts_toward_limits for executor in app.executors.values())
    others = f", not counting {len(app.executors) - counted} decommissioned executor(s)" if counted < len(app.executors) else ""
    sentences = [f"Application {app.id} is {app.state} with {counted} executor(s) and {app.cores_granted} core(s){others}."]
    if app.problem:
        sentences.append(f"Its driver cannot be reached: {app.problem}.")
    if app.state is ApplicationState.UNKNOWN:
        sentences.append(
            "Its driver has not responded to this leader yet. Until it does, the application keeps its executors but gets no more."
        )
        return sentences
    for profile_id in sorted(app.profiles):
        wanted = applications.remaining_executor_demand(cluster, app, profile_id)
        name = f"Resource profile {profile_id}"
        if wanted.executors_left <= 0:
            sentences.append(_explain_executor_target_reached(name, app.counts.get(profile_id, 0), app.targets.get(profile_id) or 0))
        elif wanted.cores_left < wanted.min_cores_per_executor:
            left = max(0, wanted.cores_left)
            sentences.append(
                f"{name} is at the application's core limit: {left} core(s) remain, and one executor needs {wanted.min_cores_per_executor}."
            )
        else:
            more = f", {custom.format_resource_amounts(wanted.needs)}" if wanted.needs else ""
            sentences.append(
                f"{name} is waiting for more executors with {wanted.min_cores_per_executor} core(s) and {wanted.memory_mb} MiB{more}."
            )
            request = custom.build_resource_request(wanted.min_executor_requirements, cluster.ledger.effective_queue_name(app))
            limits = explain_sharing.explain_queue_limits(cluster, app.id, request)
            sentences += limits or explain_missing_capacity(cluster, request, " per executor")
    for (worker_id, profile_id), hold in list(app.holds.items())[:NAMED]:
        if cluster.is_demand_postponed(app.id, profile_id) and hold.until_s > now.boot_s:
            sentences.append(
                f"Its executors failed at startup on {worker_id} {hold.times} time(s) in a row. It avoids that worker for another"
                f" {hold.until_s - now.boot_s:.0f} s, but can use other workers."
            )
    if app.failures and not any(backoff.is_executor_stable(executor, now) for executor in app.executors.values()):
        sentences.append(
            f"{app.failures} consecutive executor(s) failed; spark.deploy.maxExecutorRetries is {cluster.policy.max_executor_retries}."
        )
    return sentences


def _explain_executor_target_reached(name: str, count: int, target: int) -> str:
    if count > target:
        return f"{name} requests {target} executor(s), but keeps {count} until its driver releases them. Cached data can delay that."
    return f"{name} has the {target} executor(s) that it requested."


def _explain_last_executor_failure(app: Application) -> list[str]:
    """Return a sentence with the reason of the last executor failure, such as an exceeded memory limit, if there was one."""
    failed = [ended for ended in app.ended_executors if ended.exit_code and ended.message and ended.state is not ExecutorState.KILLED]
    return [f"Executor {ended.id} failed on {ended.worker_id}: {ended.message.rstrip('.')}." for ended in failed[-1:]]


def _explain_worker(cluster: ClusterState, worker: Worker, now: Now) -> list[str]:
    sentences = [
        f"Worker {worker.id} at {worker.host_and_port} is {worker.state}; {worker.cores_used} of {worker.info.cores} core(s) and"
        f" {worker.memory_used} of {worker.info.memory_mb} MiB are in use."
    ]
    free = worker.resources_free
    sentences += [f"{len(every) - len(free[name])} of {len(every)} {name} are in use." for name, every in worker.info.resources.items()]
    silent = max(0.0, now.boot_s - worker.last_seen_s)
    if worker.state is WorkerState.UNKNOWN:
        sentences.append(
            f"Its last heartbeat was {silent:.0f} s ago. It is marked DEAD after {cluster.policy.worker_timeout_s:g} s without one."
        )
    if worker.state is WorkerState.DEAD:
        waiting = sorted(cluster.drivers_of.get(worker.id, ()))
        if waiting:
            sentences.append(
                f"These drivers stay UNKNOWN until it reconnects or a disconnect timeout expires: {', '.join(waiting[:20])}. "
                "`sparkd kill --give-up` ends such a job at once, or runs it again if a retry remains and its writes may be repeated."
            )
    if worker.exclusion_reason:
        sentences.append(f"It is excluded from scheduling: {worker.exclusion_reason}.")
        sentences.append(_explain_worker_exclusion(cluster, worker, now))
    if worker.state is WorkerState.DECOMMISSIONED:
        sentences.append("It accepts no new work. Its drivers and executors keep running.")
        if not worker.info.drained:
            how = "run `sparkd drain --undo` on its host, or restart it" if worker.keeps_process_journal else "restart it"
            sentences.append(f"To return it to service, {how}.")
    if worker.info.drained:
        sentences.append(
            "It is drained for maintenance. To undo, run `sparkd drain --undo` on its host or playbooks/drain.yml with drain_undo=true."
        )
    return sentences


def _explain_worker_exclusion(cluster: ClusterState, worker: Worker, now: Now) -> str:
    """Explain when an excluded worker gets work again."""
    if worker.info.ailment or worker.aside is None:
        return "The worker rechecks automatically, and gets work again as soon as the problem is fixed."
    if worker.aside.trial in worker.occupied:
        return f"{worker.aside.trial} is running to test the worker. The exclusion ends once it has run for {backoff.LASTING_S:g} s."
    if worker.aside.open:
        return "The next driver or executor that fits will be launched on this worker, to test whether the worker has recovered."
    left = max(0.0, (cluster.deadlines.get_deadline(("worker", worker.id, 0)) or 0.0) - now.boot_s)
    return f"In {left:.0f} s, the worker can get one driver or executor to test whether it has recovered."
