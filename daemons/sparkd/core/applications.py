"""Event handlers for applications and their executors.

Source: org.apache.spark.deploy.master.Master (RegisterApplication, MasterChangeAcknowledged, ExecutorStateChanged, UnregisterApplication,
removeApplication, RequestExecutors, KillExecutors, decommissionWorker, startExecutorsOnWorkers) and ApplicationInfo.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable
from dataclasses import replace

from . import attempts, backoff, computed_executors, executor_failures, ids, limits, memory_limits, stale_restore
from .backoff import LASTING_S as LASTING_S
from .backoff import is_executor_stable
from .effects import Answer, EndProcess, ForgetApplication, LaunchExecutor, NotifyApplication
from .entities import ENDED_EXECUTORS, Application, Claim, EndedExecutor, Executor, Worker, json_size_bytes, truncate_message
from .events import (
    ApplicationConfirmed,
    ApplicationLine,
    ApplicationUnreachable,
    KillExecutors,
    RegisterApplication,
    RequestExecutors,
    UnregisterApplication,
)
from .ownership import prefix_key_with_owner
from .resources import build_resource_request, format_resource_addresses, to_hashable_amounts, validate_resource_amounts
from .scheduling import queues
from .scheduling.queues import Size
from .scheduling.reservations import Tier
from .scheduling.scheduler import (
    Demand,
    Shape,
    limit_or_unlimited,
    plan_cores_per_worker,
    sort_workers_by_policy,
    split_cores_into_executors,
)
from .state import ClusterState
from .states import ApplicationState, ExecutorState, WorkerState
from .transitions import ApplicationEvent, ExecutorEvent
from .values import OR, ApplicationDescription, Now, ProcessRef, ProcessReport, ResourceProfile

#: Maps each executor state that a worker may report to the event that it causes. None means that the report only confirms that the executor
#: exists.
REPORTS: dict[str, ExecutorEvent | None] = {
    "LAUNCHING": None,
    "RUNNING": ExecutorEvent.RUNNING,
    "DECOMMISSIONED": ExecutorEvent.RUNNING,
    "EXITED": ExecutorEvent.EXITED,
    "FAILED": ExecutorEvent.FAILED,
    "KILLED": ExecutorEvent.KILLED,
    "LOST": ExecutorEvent.LOST,
}
#: The leader keeps a list of the applications that finish while a worker is disconnected, so that the worker can delete their files after
#: it reconnects. This is the maximum length of that list. The worker's periodic cleanup deletes the files of unlisted applications.
MISSED = 1000
#: The next three limits keep an application's record below the state store's limit of 512 KiB per record.
#: MAX_PAYLOAD: bytes of Spark's serialized application description, which is stored as base64. MAX_TEXTS: bytes of all other strings, as
#: JSON. MAX_PROFILES: number of resource profiles, at 100 bytes each. The remaining space holds the list of terminated executors.
MAX_PAYLOAD = 256 * 1024
MAX_TEXTS = 16 * 1024
MAX_PROFILES = 600
#: Maximum size of the custom resources of all profiles in an application's record, in bytes of JSON.
MAX_RESOURCES = 24 * 1024
#: Maximum number of executors that one scheduling pass launches for a resource profile. Scheduling blocks the event loop. If a pass took
#: too long, the leader could not confirm its leadership with ZooKeeper in time, and would have to stop serving.
MAX_LAUNCHES = 1_000
ENDS = {
    "FINISHED": ApplicationEvent.FINISHED,
    "FAILED": ApplicationEvent.FAILED,
    "KILLED": ApplicationEvent.KILLED,
}


def register(cluster: ClusterState, event: RegisterApplication, now: Now) -> None:
    """Register an application. A repeated registration from the same address gets the existing application id."""
    description = event.description
    why = _validate_description(description) or attempts.past_attempt_rejection_reason(cluster, description)
    address = prefix_key_with_owner(description.owner, description.address)
    known = cluster.application_at.get(address) if address else None
    if not why and known is not None and cluster.applications[known].description.payload != description.payload:
        # The address is already registered, but with a different application description. A new driver has therefore replaced the old
        # driver at this address. Finish the old application, because the new driver cannot use its executors.
        _finish_application(
            cluster, cluster.applications[known], ApplicationEvent.FINISHED, now, "another driver registered at its address"
        )
        known = None
    if not why and known is not None:
        cluster.counters["duplicate_applications"] += 1
        # The driver is registering again because the previous leader did not reply. This also proves that the driver is alive.
        _mark_driver_responsive(cluster, cluster.applications[known], now)
        cluster.queue_outgoing_message(Answer(event.token, True, f"Registered app {description.name} with ID {known}", known))
        cluster.queue_outgoing_message(NotifyApplication(known, "registered"))
        return
    driver = cluster.drivers.get(description.driver_id)
    if driver is not None and description.queue in ("", driver.description.queue):
        # The driver's queue was valid at submission. If the queue has been removed since then, the application runs in `default`.
        description = replace(description, queue=driver.description.queue)
    else:
        why = why or queues.validate_queue_name(cluster.policy.queues, description.queue)
    number = cluster.numbers.applications
    app_id = ids.generate_application_id(cluster.policy, now.wall_ms, number, description.name, cluster.is_application_id_used)
    application = Application(app_id, number, description, now.wall_ms)
    application.profiles = {description.profile.id: description.profile}
    application.targets = {description.profile.id: description.initial_executors}
    full = "" if why else limits.make_space_or_reject_application(cluster, application, now)
    if why or full:
        cluster.counters["refused_applications"] += 1
        cluster.queue_outgoing_message(Answer(event.token, False, why or full, full=bool(full)))
        return
    cluster.numbers = replace(cluster.numbers, applications=number + 1)
    cluster.add_application(application)
    if address:
        cluster.application_at[address] = app_id
    cluster.mark_record_changed("meta", "counters")
    cluster.mark_record_changed("application", app_id)
    cluster.log_transition(f"application {app_id}", "-", application.state, "registered")
    cluster.counters["applications"] += 1
    cluster.queue_outgoing_message(Answer(event.token, True, f"Registered app {description.name} with ID {app_id}", app_id))
    cluster.queue_outgoing_message(NotifyApplication(app_id, "registered"))
    resize_next_executors(cluster, application)
    sync_executor_demands(cluster, application)


def _validate_description(description: ApplicationDescription) -> str:
    if len(description.payload) > MAX_PAYLOAD:
        return f"the application's description is {len(description.payload)} bytes long; the limit is {MAX_PAYLOAD}"
    texts = json_size_bytes(
        description.name, description.user, description.address, description.web_ui, description.spark_line, description.driver_id
    )
    if texts > MAX_TEXTS:
        return f"the application's name, user and URL take {texts} bytes; the limit is {MAX_TEXTS}"
    if description.max_cores is not None and description.max_cores < 1:
        return f"spark.cores.max must be at least 1, not {description.max_cores}"
    if description.initial_executors is not None and description.initial_executors < 0:
        return f"the initial executor limit must be at least 0, not {description.initial_executors}"
    return _validate_resource_profile(description.profile)


def _validate_resource_profile(profile: ResourceProfile) -> str:
    if (profile.cores is not None and profile.cores < 1) or profile.memory_mb < 1:
        return f"an executor needs at least 1 core and 1 MiB, but {profile.cores} core(s) and {profile.memory_mb} MiB were requested"
    return validate_resource_amounts(profile.resource_amounts)


def _custom_resource_record_bytes(profiles: Iterable[ResourceProfile]) -> int:
    return sum(json_size_bytes(name) + 16 for profile in profiles for name in profile.resource_amounts)


def handle_driver_failover_ack(cluster: ClusterState, event: ApplicationConfirmed, now: Now) -> None:
    """Record that the application's driver responded to this leader, so the application can get new executors again."""
    application = cluster.applications.get(event.app_id)
    if application is None:
        gone = cluster.completed_applications.get(event.app_id)
        state, message = (gone.state, gone.message) if gone else (ApplicationState.FINISHED, "unknown to this leader")
        cluster.queue_outgoing_message(NotifyApplication(event.app_id, "removed", state=state, message=message))
        return
    _mark_driver_responsive(cluster, application, now)


def _mark_driver_responsive(cluster: ClusterState, application: Application, now: Now) -> None:
    was_silent, application.problem = application.is_driver_unresponsive, ""
    if application.state is ApplicationState.UNKNOWN:
        kept = ApplicationEvent.CONFIRMED_RUNNING if application.executors else ApplicationEvent.CONFIRMED
        cluster.transition_application(application, kept, now)
        _record_cores_needed_on_restart(cluster, application)  # Stored by 0.3.0 or earlier: an application without a claim.
    if was_silent:
        sync_executor_demands(cluster, application)


def record_unreachable_driver(cluster: ClusterState, event: ApplicationUnreachable) -> None:
    """Record why the application's driver is unreachable, for `sparkd explain`. Nothing is stored."""
    application = cluster.applications.get(event.app_id)
    why = truncate_message(event.why)
    if application is not None and application.problem != why:
        application.problem = why
        sync_executor_demands(cluster, application)
        cluster.log_transition(
            f"application {application.id}", application.state, application.state, f"its driver cannot be reached: {why}"
        )


def set_spark_version(cluster: ClusterState, event: ApplicationLine) -> None:
    """Record the application's Spark minor version, so that its executors run on workers with that version."""
    application = cluster.applications.get(event.app_id)
    if application is None or application.description.spark_line == event.line:
        return
    application.description = replace(application.description, spark_line=event.line)
    cluster.mark_record_changed("application", application.id)
    cluster.log_transition(f"application {application.id}", application.state, application.state, f"it uses Spark {event.line}")
    for profile_id in application.profiles:
        cluster.remove_executor_demand(application.id, profile_id)
    resize_next_executors(cluster, application)
    sync_executor_demands(cluster, application)


def finish_unconfirmed_applications(cluster: ClusterState, now: Now) -> None:
    """Finish the applications whose drivers did not respond to a new leader in time (Master.completeRecovery)."""
    for application in [known for known in cluster.applications.values() if known.state is ApplicationState.UNKNOWN]:
        detail = f" ({application.problem})" if application.problem and cluster.policy.separate_users else ""
        _finish_application(
            cluster, application, ApplicationEvent.UNCONFIRMED, now, f"its driver did not respond to the new leader in time{detail}"
        )


def unregister(cluster: ClusterState, event: UnregisterApplication, now: Now) -> None:
    """Finish an application. An unknown id is ignored, because that application has already finished."""
    application = cluster.applications.get(event.app_id)
    if application is not None:
        _finish_application(cluster, application, ENDS.get(event.state, ApplicationEvent.FINISHED), now, event.why)


def _finish_application(cluster: ClusterState, application: Application, event: ApplicationEvent, now: Now, why: str) -> None:
    is_confirmed = application.state is not ApplicationState.UNKNOWN
    cluster.transition_application(application, event, now, why or event)
    application.message, application.ended_cores = why, application.cores_granted
    if event is ApplicationEvent.FINISHED:
        backoff.keep_failures_blamed_on_workers(cluster, application)
    for profile_id in application.profiles:
        cluster.remove_executor_demand(application.id, profile_id)
    cluster.hold_capacity_until_executors_exit(application.id, application.executors.values(), now)
    for executor in list(application.executors.values()):
        kill_executor(cluster, application, executor, now, executor_failures.application_finished_message(application.id))
    cluster.complete_application(application, now)
    _hold_capacity_for_restart(cluster, application)
    cluster.counters[f"applications_{application.state.lower()}"] += 1
    for worker in cluster.workers.values():
        if worker.connected:
            cluster.queue_outgoing_message(ForgetApplication(worker.id, application.id))
        elif len(worker.missed) < MISSED:
            worker.missed.append(application.id)
    # A new driver may listen at an unconfirmed application's address, and would exit on this notification. If the old driver responds
    # later, `handle_driver_failover_ack` notifies that driver.
    if is_confirmed and application.state is not ApplicationState.FINISHED:
        cluster.queue_outgoing_message(NotifyApplication(application.id, "removed", state=application.state, message=why))


def request_executors(cluster: ClusterState, event: RequestExecutors) -> None:
    """Set the application's target number of executors per profile. Targets survive a failover, and lowering one kills no executor."""
    application = cluster.applications.get(event.app_id)
    profiles = {profile.id: profile for profile in event.profiles if isinstance(profile, ResourceProfile)}
    if application is None:
        why = f"application {event.app_id} is unknown or has finished"
    else:
        known = application.profiles | profiles
        missing = [str(profile_id) for profile_id, _ in event.targets if profile_id not in known]
        why = f"resource profiles {', '.join(missing[:20])} are unknown" if missing else ""
        if len(known) > MAX_PROFILES:
            why = f"an application may have up to {MAX_PROFILES} resource profiles"
        if _custom_resource_record_bytes(known.values()) > MAX_RESOURCES:
            why = f"the custom resources of the application's profiles take more than {MAX_RESOURCES} bytes"
        why = why or next((unfit for profile in profiles.values() if (unfit := _validate_resource_profile(profile))), "")
    if why or application is None:
        cluster.queue_outgoing_message(Answer(event.token, False, why, event.app_id))
        return
    application.profiles = profiles | application.profiles  # Profiles are immutable, so an existing profile takes precedence.
    application.targets = application.targets | {profile_id: max(0, total) for profile_id, total in event.targets}
    cluster.mark_record_changed("application", application.id)
    cluster.queue_outgoing_message(Answer(event.token, True, "", application.id))
    sync_executor_demands(cluster, application)


def kill_executors(cluster: ClusterState, event: KillExecutors, now: Now) -> None:
    """Kill the executors that the application no longer wants. Unknown executor ids are ignored (Spark's Master.handleKillExecutors).

    Replacements are scheduled after the killed executors have exited, so that they can use the freed capacity. Apache's Master treats
    that capacity as free immediately.
    """
    application = cluster.applications.get(event.app_id)
    if application is None:
        cluster.queue_outgoing_message(Answer(event.token, False, f"application {event.app_id} is unknown or has finished", event.app_id))
        return
    released = [application.executors[number] for number in dict.fromkeys(event.executor_ids) if number in application.executors]
    until_s = cluster.hold_capacity_until_executors_exit(application.id, released, now)
    for executor in released:
        kill_executor(cluster, application, executor, now, "released by its application")
    _record_cores_needed_on_restart(cluster, application, shrink=True)
    cluster.queue_outgoing_message(Answer(event.token, True, "", application.id))
    sync_executor_demands(cluster, application)
    for profile_id in application.profiles if until_s > now.boot_s else ():
        if (application.id, profile_id) in cluster.demands:
            cluster.postpone_executor_demand(
                application, profile_id, remaining_executor_demand(cluster, application, profile_id).min_executor_requirements, until_s
            )


def kill_executor(cluster: ClusterState, application: Application, executor: Executor, now: Now, why: str) -> None:
    """Remove an executor from its application and kill it. Its resources stay in use until the worker reports the exit."""
    _move_executor_to_history(cluster, application, executor, ExecutorEvent.KILLED, now, None, why)
    worker = cluster.workers.get(executor.worker_id)
    if worker is not None:
        attempts.block_relaunch_until_executor_exit(cluster, application, worker, executor.process_ref)
        if worker.connected:
            cluster.queue_outgoing_message(EndProcess(executor.worker_id, executor.process_ref, why))


def find_executor_on_worker(cluster: ClusterState, ref: ProcessRef, worker: Worker) -> Executor | None:
    """Return the executor that `ref` identifies, if it belongs to an active application and runs on this worker."""
    application = cluster.applications.get(ref.owner)
    executor = application.executors.get(ref.number) if application is not None else None
    return executor if executor is not None and executor.worker_id == worker.id else None


def record_reported_executor_state(cluster: ClusterState, worker: Worker, process: ProcessReport, now: Now) -> bool:
    """Apply a worker's report of an executor's state. Return False if the executor is obsolete and the worker must kill it.

    The reported state must be a key of REPORTS.
    """
    executor = find_executor_on_worker(cluster, process.ref, worker)
    if executor is None:
        if not stale_restore.executor_postdates_snapshot(cluster, process, now):
            attempts.block_relaunch_until_executor_exit(cluster, cluster.find_application(process.ref.owner), worker, process.ref)
            return False
        if process.ref.owner not in cluster.applications:
            return True
        if process.state not in ("LAUNCHING", "RUNNING"):
            return False
        executor = stale_restore.adopt_executor(cluster, worker, process, now)
        sync_executor_demands(cluster, cluster.applications[executor.app_id])
    if process.resources and not executor.resources:  # Stored by 0.1.0 or earlier: a record without resources.
        executor.resources = process.resources
        cluster.mark_record_changed("executor", f"{executor.app_id}.{executor.id}")
    event = REPORTS[process.state]
    if event is ExecutorEvent.RUNNING:
        _handle_executor_running(cluster, executor, worker, process, now)
    elif event is not None:
        _handle_executor_exit(cluster, executor, worker, process, event, now)
    return True


def _handle_executor_running(cluster: ClusterState, executor: Executor, worker: Worker, process: ProcessReport, now: Now) -> None:
    """Record that an executor is running, and notify its application after the first such report."""
    was_launching = executor.state is ExecutorState.LAUNCHING
    executor.started_ms = process.started_ms or executor.started_ms or now.wall_ms
    cluster.transition_executor(executor, ExecutorEvent.RUNNING, now)
    backoff.start_trial_timer(cluster, worker, executor.process_ref, now)
    if was_launching:
        cluster.queue_outgoing_message(NotifyApplication(executor.app_id, "executor_updated", executor.id, worker.id, state=executor.state))


def _handle_executor_exit(
    cluster: ClusterState, executor: Executor, worker: Worker, process: ProcessReport, event: ExecutorEvent, now: Now
) -> None:
    """Remove an executor that has ended, notify its application, and count a failure against the worker or the application."""
    application = cluster.applications[executor.app_id]
    failed = process.exit_code != 0 and not application.is_driver_unresponsive
    caused_by_worker = executor.state is ExecutorState.DECOMMISSIONED or event is ExecutorEvent.LOST or worker.info.ailment != ""
    unstarted = event is ExecutorEvent.LOST and executor.state is ExecutorState.LAUNCHING
    worked = is_executor_stable(executor, now) or process.exit_code == 0
    if unstarted:
        _exclude_worker_after_failure(cluster, application, executor, worker, process.message or "it could not start an executor", now)
    elif worked:
        backoff.record_successful_run(cluster, worker, executor.process_ref)
    if unstarted or (failed and event is not ExecutorEvent.KILLED):
        cluster.counters["executor_failures"] += 1
    executor_failures.record_exit_cause(cluster, executor, worker, process)
    _move_executor_to_history(cluster, application, executor, event, now, process.exit_code, process.message)
    cluster.queue_outgoing_message(
        NotifyApplication(
            application.id,
            "executor_updated",
            executor.id,
            worker.id,
            state=executor.state,
            message=process.message,
            exit_code=process.exit_code,
            host=worker.info.host if executor.state is ExecutorState.LOST and not unstarted else "",
        )
    )
    if failed and not caused_by_worker:
        if not worked:
            backoff.record_startup_failure(cluster, application, executor, now, process.message, own_fault=bool(process.over_limit))
        _count_failure_and_enforce_limit(cluster, application, executor.profile_id, now)
    sync_executor_demands(cluster, application)


def _exclude_worker_after_failure(
    cluster: ClusterState, application: Application, executor: Executor, worker: Worker, why: str, now: Now
) -> None:
    """Keep new executors away from a worker that could not start an executor."""
    backoff.exclude_worker(cluster, worker, why, now, user=application.description.owner)
    if cluster.policy.separate_users:  # The worker may not be excluded, so the application must avoid it.
        backoff.record_startup_failure(cluster, application, executor, now, why, own_fault=True)


def _count_failure_and_enforce_limit(cluster: ClusterState, application: Application, profile_id: int, now: Now) -> None:
    """Count an executor failure, and fail the application if its executors keep failing.

    The application fails after spark.deploy.maxExecutorRetries consecutive failures, provided that none of its executors is running. If
    all failures happened on one worker and another worker could run the executors, the application does not fail.

    The count is reset when an executor has run for LASTING_S seconds. Apache's Master resets the count whenever a process starts. As a
    result, Apache's Master never stops relaunching an executor whose JVM fails at startup.

    The caller does not count failures that the worker caused: the worker was decommissioned, lost the executor, or cannot start processes.
    It also does not count failures while the driver is unresponsive, because no replacement executors are launched then.
    """
    if any(one.profile_id == profile_id and is_executor_stable(one, now) for one in application.executors.values()):
        application.failures = 0
    application.failures += 1
    cluster.mark_record_changed("application", application.id)
    maximum = cluster.policy.max_executor_retries
    if maximum < 0 or application.failures < maximum:
        return
    if any(executor.state is ExecutorState.RUNNING for executor in application.executors.values()):
        return
    if not backoff.is_application_at_fault(cluster, application):
        return
    last = application.ended_executors[-1]
    last_failure = f"; last failure, on {last.worker_id}: {last.message}" if last.message else ""
    why = f"{application.failures} consecutive executors failed and none is running{last_failure}"
    _finish_application(cluster, application, ApplicationEvent.FAILED, now, why)


def _move_executor_to_history(
    cluster: ClusterState, application: Application, executor: Executor, event: ExecutorEvent, now: Now, exit_code: int | None, message: str
) -> None:
    application.remove_executor(executor)
    if is_executor_stable(executor, now):
        application.failures = 0
        application.holds.pop((executor.worker_id, executor.profile_id), None)
    cluster.transition_executor(executor, event, now, message)
    ended = EndedExecutor(executor.id, executor.worker_id, executor.state, now.wall_ms, executor.cores, exit_code, message)
    application.ended_executors = (*application.ended_executors[-(ENDED_EXECUTORS - 1) :], ended)
    cluster.mark_record_changed("application", application.id)
    cluster.counters[f"executors_{executor.state.lower()}"] += 1


def reconcile_worker_executors(cluster: ClusterState, worker: Worker, reported: set[ProcessRef], now: Now, again: bool) -> None:
    """Handle executors that are assigned to a worker but are missing from the process list in the worker's registration.

    A missing executor is marked as lost, unless it is still LAUNCHING. In that case:

    - A sparkd worker records every launch on disk, so the launch command cannot have arrived. The command is sent again.
    - Apache's Worker keeps no such record and may already have run the executor, so the command is never sent again. The executor is
      marked as lost, except if `again` is true. `again` means that the worker has registered before on the same connection, so the
      command may still be in transit.
    """
    touched: dict[str, Application] = {}
    for ref in [ref for ref in worker.occupied if ref.kind == "executor" and ref not in reported]:
        executor = find_executor_on_worker(cluster, ref, worker)
        if executor is None:
            continue
        if executor.state is ExecutorState.LAUNCHING and not worker.keeps_process_journal and again:
            continue
        if executor.state is ExecutorState.LAUNCHING and worker.keeps_process_journal:
            cluster.queue_outgoing_message(_build_launch_command(cluster.applications[executor.app_id], executor))
            continue
        worker.release_process_resources(ref)
        touched[executor.app_id] = application = cluster.applications[executor.app_id]
        mark_executor_lost(cluster, application, executor, now, f"worker {worker.id} no longer reports it")
    for application in touched.values():
        sync_executor_demands(cluster, application)


def revert_unsent_launch(cluster: ClusterState, worker: Worker, ref: ProcessRef, now: Now, why: str) -> None:
    """Mark an executor whose launch command was not sent as lost."""
    if (executor := find_executor_on_worker(cluster, ref, worker)) is not None:
        application = cluster.applications[executor.app_id]
        mark_executor_lost(cluster, application, executor, now, why)
        sync_executor_demands(cluster, application)


def executor_host(cluster: ClusterState, executor: Executor) -> str:
    """Return the host of the executor's worker, or "" if the worker is unknown."""
    worker = cluster.workers.get(executor.worker_id)
    return worker.info.host if worker is not None else ""


def mark_worker_executors_lost(cluster: ClusterState, worker: Worker, now: Now, cause: str) -> None:
    """Mark all executors on a worker as lost, and queue their applications for replacements."""
    touched: dict[str, Application] = {}
    for ref in worker.occupied:
        executor = find_executor_on_worker(cluster, ref, worker) if ref.kind == "executor" else None
        if executor is not None:
            touched[executor.app_id] = application = cluster.applications[executor.app_id]
            mark_executor_lost(cluster, application, executor, now, cause)
    for application in touched.values():
        sync_executor_demands(cluster, application)


def mark_orphan_executors_lost(cluster: ClusterState, now: Now) -> None:
    """Mark executors as lost if their worker is DEAD or no longer listed.

    The previous leader may have failed while it was storing the loss of a worker. With many executors, that takes several transactions,
    so some executors of a dead worker may still be stored as running.
    """
    gone = {worker.id for worker in cluster.workers.values() if worker.state is WorkerState.DEAD}
    for application in cluster.applications.values():
        orphans = [one for one in application.executors.values() if one.worker_id in gone or one.worker_id not in cluster.workers]
        for executor in orphans:
            mark_executor_lost(cluster, application, executor, now, f"worker {executor.worker_id} is dead or unknown to this leader")
        if orphans:
            sync_executor_demands(cluster, application)


def mark_executor_lost(
    cluster: ClusterState, application: Application, executor: Executor, now: Now, cause: str, keep_host_data: bool = False
) -> None:
    """Mark an executor as lost. Unless `keep_host_data` is true, its driver also discards the other shuffle data on that host."""
    _move_executor_to_history(cluster, application, executor, ExecutorEvent.LOST, now, None, cause)
    cluster.queue_outgoing_message(
        NotifyApplication(
            application.id,
            "executor_updated",
            executor.id,
            executor.worker_id,
            state="LOST",
            message=cause,
            host="" if keep_host_data else executor_host(cluster, executor),
        )
    )


# --- scheduling


def remaining_executor_demand(cluster: ClusterState, application: Application, profile_id: int) -> Demand:
    """Return the cores and executors that a resource profile still needs."""
    maximum = application.description.max_cores
    cores = limit_or_unlimited(maximum if maximum is not None else cluster.policy.default_cores) - application.cores_granted
    executors = limit_or_unlimited(application.targets.get(profile_id, 0)) - application.counts.get(profile_id, 0)
    profile = application.effective_resource_profile(profile_id)
    needs = to_hashable_amounts(profile.resource_amounts)
    return Demand(cores, executors, profile.cores, profile.memory_mb, application.description.spark_line, needs)


def resize_next_executors(cluster: ClusterState, application: Application) -> bool:
    """Adapt an application's next computed executors to its queue and to the workers.

    Call `sync_executor_demands` if the result is true.
    """
    profile = application.description.profile
    if profile.computed is None:
        return False
    executor = cluster.ledger.evaluate_job_fit(cluster.job_of_application(application, profile.id)).shrunk
    shrunk = computed_executors.resize_resource_profile(profile, executor) if executor else None
    if shrunk == application.shrunk:
        return False
    application.shrunk = shrunk
    cluster.remove_executor_demand(application.id, profile.id)
    size = computed_executors.scheduled_executor_size(executor or profile.computed)
    cluster.log_transition(f"application {application.id}", application.state, application.state, f"its new executors have {size}")
    return True


def sync_executor_demands(cluster: ClusterState, application: Application) -> None:
    """Update the scheduling queue, the reservations and the queue's usage after an application's executors or limits have changed.

    An application whose driver is unresponsive is not queued.
    """
    cluster.ledger.charge_executors_to_queue(application)
    if application.id not in cluster.applications:
        return
    driver = cluster.drivers.get(application.description.driver_id)
    lacking = not application.executors
    for profile_id in application.profiles:
        wanted = remaining_executor_demand(cluster, application, profile_id)
        lacking |= wanted.needs_more_executors
        if wanted.needs_more_executors and not application.is_driver_unresponsive:
            cluster.queue_executor_demand(application, profile_id, wanted.min_executor_requirements)
            if cluster.reservations:
                _sync_executor_reservations(cluster, application, profile_id, wanted)
        else:
            cluster.remove_executor_demand(application.id, profile_id)
    if driver is not None and not driver.state.is_queued:
        driver.has_executors = bool(application.executors)
        cluster.set_driver_lacks_executors(driver, lacking)
        if application.is_driver_unresponsive:
            _hold_capacity_for_restart(cluster, application)


def _record_cores_needed_on_restart(cluster: ClusterState, application: Application, shrink: bool = False) -> None:
    """Record the cores that an application's driver gets back after a restart. Lost executors do not reduce the claim."""
    description, driver = application.description, cluster.drivers.get(application.description.driver_id)
    if driver is not None and (driver.description.supervise or driver.description.forbids_overlapping_attempts):
        rank, cores = (driver.claim.rank, 0 if shrink else driver.claim.cores) if driver.claim else (application.number, 0)
        cores = min(max(cores, application.cores_granted), limit_or_unlimited(description.max_cores))
        if (claim := Claim(rank, cores, application.shrunk or description.profile, description.spark_line)) != driver.claim:
            driver.claim = claim
            cluster.mark_record_changed("driver", driver.id)


def _hold_capacity_for_restart(cluster: ClusterState, application: Application) -> None:
    """Keep the capacity of a finished or unresponsive application, if its driver may be restarted or replaced (see restarts.py)."""
    driver = cluster.drivers.get(application.description.driver_id)
    if driver is None or driver.claim is None or application.cores_granted >= driver.claim.cores:
        return
    if driver.description.supervise or len(cluster.exclusive_name_holders(driver)) > 1:
        cluster.restarting[driver.id] = None


def _sync_executor_reservations(cluster: ClusterState, application: Application, profile_id: int, wanted: Demand) -> None:
    """Take over the driver's reservation for the first executor, and release the newest reservations that exceed the demand."""
    request, driver_id = (
        build_resource_request(wanted.min_executor_requirements, cluster.ledger.effective_queue_name(application)),
        application.description.driver_id,
    )
    for one in (
        cluster.reservations.list_for_owner(driver_id, "first executor")
        if OR not in wanted.line and driver_id not in cluster.driver_queue
        else ()
    ):
        cluster.release_reservations(one)
        # The program may have chosen a larger executor than its submission.
        tier = (
            one.tier
            if one.request.cores_and_memory.can_fit_size(request.cores_and_memory) and one.request.needs == request.needs
            else Tier.BORROWING
        )
        cluster.add_reservation(replace(one, owner=application.id, request=request, tier=tier, profile_id=profile_id))
    for one in cluster.reservations.list_for_owner(application.id):
        if one.profile_id == profile_id:
            if not wanted.needs_more_executors:
                cluster.release_reservations(one)
            wanted = wanted.subtract_one_executor(one.request.cores)


def schedule_executors(
    cluster: ClusterState, application: Application, profile_id: int, shape: Shape, now: Now, budget: Callable[[Size], Size] | None = None
) -> int:
    """Launch executors for one resource profile until it has enough, the workers are full, or MAX_LAUNCHES is reached.

    budget: returns the part of the free capacity that the application may take. Without queues, it may take everything.

    Return the cost in units of the scheduling pass's work budget: one per launch, and one per 100 workers examined.
    """
    fitting = [cluster.workers[cluster.capacity.worker_id_at_index(slot)] for slot in cluster.capacity.fitting_worker_indexes(shape)]
    backed_off = {
        worker.id: until
        for worker in fitting
        if (until := backoff.worker_avoidance_deadline_s(application, profile_id, worker.id, now)) is not None
    }
    usable = sort_workers_by_policy(cluster.policy, (worker for worker in fitting if worker.id not in backed_off))
    if not usable:
        if backed_off:
            cluster.postpone_executor_demand(application, profile_id, shape, min(backed_off.values()))
        return 1
    wanted = remaining_executor_demand(cluster, application, profile_id)
    # A worker that was excluded after failed starts (`worker.aside`) gets only one executor, to test whether it has recovered.
    free = [
        shape[:2] if worker.aside and wanted.cores_per_executor else cluster.capacity.free_cores_and_memory(worker.id) for worker in usable
    ]
    amounts = [cluster.capacity.free_custom_resources(worker.id) for worker in usable] if wanted.needs else ()
    some = wanted if wanted.cores_per_executor is None else replace(wanted, executors_left=min(wanted.executors_left, MAX_LAUNCHES))
    if budget is not None:
        most = budget(Size(*map(sum, zip(*free, strict=True))))
        count = min(some.executors_left, most.memory_mb // wanted.memory_mb)
        cores = memory_limits.max_cores_within_memory(application.profiles[profile_id], most.cores, most.memory_mb, min(count, len(usable)))
        some = Demand(min(some.cores_left, cores), count, some.cores_per_executor, some.memory_mb, some.line, some.needs)
    planned = zip(usable, plan_cores_per_worker(some, free, cluster.policy.spread_out_apps, amounts), strict=True)
    executors = [(worker, share) for worker, cores in planned for share in split_cores_into_executors(wanted, cores)]
    application.granted_s = now.boot_s
    # A pending reservation was only meant for the next executor.
    cluster.release_reservations(
        *(
            one
            for one in cluster.reservations.list_for_owner(application.id)
            if one.profile_id == profile_id and one.tier is not Tier.SECURED
        )
    )
    return launch_executors(cluster, application, profile_id, executors, now) + len(fitting) // 100


def launch_executors(
    cluster: ClusterState, application: Application, profile_id: int, executors: list[tuple[Worker, int]], now: Now
) -> int:
    """Launch executors, each given by its worker and its cores. Return the cost in units of the scheduling pass's work budget."""
    profile = application.effective_resource_profile(profile_id)
    for worker, offered in executors:
        cores = memory_limits.max_cores_within_memory(profile, offered, cluster.capacity.free_cores_and_memory(worker.id)[1])
        _launch_executor(cluster, application, worker, profile_id, cores, memory_limits.executor_memory_mb(profile, cores), now)
    for worker in dict.fromkeys(worker for worker, _ in executors):
        cluster.update_worker_free_capacity(worker)
    cluster.transition_application(application, ApplicationEvent.GRANTED, now)
    _record_cores_needed_on_restart(cluster, application)
    cluster.mark_record_changed("application", application.id)
    sync_executor_demands(cluster, application)
    return 1 + len(executors)


def _launch_executor(
    cluster: ClusterState, application: Application, worker: Worker, profile_id: int, cores: int, memory_mb: int, now: Now
) -> None:
    executor = Executor(application.id, application.next_executor, worker.id, profile_id, cores, memory_mb, launched_ms=now.wall_ms)
    executor.resources = worker.choose_resource_addresses(application.profiles[profile_id].resource_amounts)
    if application.shrunk is not None and application.shrunk.id == profile_id:
        executor.heap_mb = application.shrunk.heap_mb
    application.next_executor += 1
    application.add_executor(executor)
    worker.allocate_process_resources(executor.process_ref, cores, memory_mb, executor.resources)
    backoff.mark_as_trial_if_worker_excluded(cluster, worker, executor.process_ref)
    cluster.mark_record_changed("executor", f"{application.id}.{executor.id}")
    cluster.log_transition(
        f"executor {executor.process_ref}",
        "-",
        executor.state,
        f"assigned to {worker.id}: {cores} cores, {memory_mb} MiB{_format_resources_suffix(executor)}",
    )
    cluster.counters["launched_executors"] += 1
    cluster.queue_outgoing_message(_build_launch_command(application, executor))
    cluster.queue_outgoing_message(
        NotifyApplication(application.id, "executor_added", executor.id, worker.id, cores, memory_mb, host=worker.host_and_port)
    )


def _format_resources_suffix(executor: Executor) -> str:
    return f", {format_resource_addresses(executor.resources)}" if executor.resources else ""


def _build_launch_command(application: Application, executor: Executor) -> LaunchExecutor:
    profile = application.profiles.get(executor.profile_id)
    return LaunchExecutor(
        executor.worker_id,
        executor.process_ref,
        executor.profile_id,
        executor.cores,
        executor.memory_mb,
        application.description,
        executor.resources,
        executor.heap_mb or (profile.heap_mb if profile else None),
    )
