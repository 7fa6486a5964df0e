"""Event handlers for drivers: submission, launch, worker reports, kills and worker loss.

Source: org.apache.spark.deploy.master.Master (RequestSubmitDriver, RequestKillDriver, RequestKillAllDrivers, DriverStateChanged,
relaunchDriver, launchDriver). Unlike in Spark, a relaunched driver keeps its id and gets a new attempt number (SPARK-19900).
"""

from __future__ import annotations

from collections import deque
from collections.abc import Mapping
from dataclasses import replace

from . import (
    applications,
    attempts,
    backoff,
    crash_loop,
    diagnosis,
    ids,
    job_options,
    limits,
    memory_limits,
    memory_sizes,
    replacement,
    requests,
    stale_restore,
    uploads,
    writes,
)
from .bulk import pop_id_batch
from .effects import Answer, EndProcess, LaunchDriver
from .entities import Driver, Worker, truncate_message
from .events import ClearCompleted, KillAllDrivers, KillDriver, SubmitDriver, UnregisterApplication
from .explain import fit as explain_fit
from .explain import waiting
from .ownership import prefix_key_with_owner
from .resources import validate_resource_amounts
from .schedule_records import REQUEST_PREFIX as SCHEDULE_PREFIX
from .scheduling import queues
from .scheduling.reservations import FIRST_EXECUTOR_S
from .state import ClusterState
from .states import ApplicationState, DriverState, WorkerState
from .transitions import DriverEvent
from .values import DriverDescription, Now, ProcessRef, ProcessReport, to_java_exit_status

#: Maps each driver state that a worker may report to the event that the leader applies. Two states have a special meaning in a report.
#: RELAUNCHING: the worker can no longer run the driver, because the host rebooted or the driver's saved launch command was deleted.
#: SUBMITTED: a problem on the worker, such as a full disk, prevented the start. The leader puts the driver back in the queue.
REPORTS = {
    "RUNNING": DriverEvent.STARTED,
    "FINISHED": DriverEvent.FINISHED,
    "FAILED": DriverEvent.FAILED,
    "KILLED": DriverEvent.KILLED,
    "ERROR": DriverEvent.ERROR,
    "RELAUNCHING": DriverEvent.LOST_SUPERVISED,
    "SUBMITTED": DriverEvent.NOT_STARTED,
}
#: Maximum characters in a request id.
MAX_REQUEST_ID = 200
#: Maximum size in bytes of a serialized Spark submission (the payload). A driver's record holds the payload as base64, and must stay below
#: the store's limit of 512 KiB per record.
MAX_PAYLOAD = 256 * 1024
KILL_REASON = "killed by request"
NO_SUCH_DRIVER = "Driver {} has already finished or does not exist"
#: The `killall` and `clear` requests are processed in batches. KILLS_PER_STEP is the number of drivers that one batch kills; a driver with
#: a large record counts as several (see StoreUsage.record_rewrite_cost). DELETIONS_PER_STEP is the number of completed drivers, and of
#: completed applications, that one batch deletes.
KILLS_PER_STEP, DELETIONS_PER_STEP = 64, 256
#: Seconds between two checks of whether the processes that a queued driver waits for have ended.
OBSTACLE_POLL_S = 0.25
#: A driver that has timed out ends this many seconds after its own grace period, even if its worker has not reported the exit.
TIMEOUT_SLACK_S = 15.0
#: A new leader gives workers this many seconds to report exits, before it enforces a timeout or starts a successor.
REPORT_WAIT_S = 2.0
#: A supervised driver moves to another worker after this many consecutive failures on one worker.
FAILURES_PER_WORKER = 3


def submit(cluster: ClusterState, event: SubmitDriver, now: Now) -> None:
    """Queue a submitted driver. If the request id has been seen before, queue nothing and respond with the existing driver's id."""
    known = cluster.requests.find_driver_id(event.request_id, event.description.owner) if event.request_id else None
    if known is not None:
        _respond_to_known_request_id(cluster, event, known)
        return
    description = _normalize_description(event.description)
    why = _validate_submission(cluster, description, event.request_id)
    if why:
        _reject_submission(cluster, Answer(event.token, False, why))
        return
    driver = _create_driver(cluster, description, event.request_id, now)
    rejection = _check_exclusive_name(cluster, driver, event.token) or _check_queue_and_store_limits(cluster, driver, event.token, now)
    if rejection:
        _reject_submission(cluster, rejection)
        return
    _accept_submission(cluster, driver, event, now)


def _respond_to_known_request_id(cluster: ClusterState, event: SubmitDriver, driver_id: str) -> None:
    """Respond with the existing driver, or reject a submission that would run something else. An evicted driver cannot be compared."""
    driver = cluster.find_driver(driver_id)
    # A schedule's request id identifies an occurrence, which must run once even if the schedule was deployed again.
    is_scheduled = event.request_id.startswith(SCHEDULE_PREFIX)
    difference = requests.describe_difference(driver, event.description) if driver and not is_scheduled else ""
    if driver and difference:
        note = " Any changed file of the uploaded directory counts, such as a log." if difference == requests.OTHER_FILES else ""
        message = (
            f"The request id {event.request_id!r} has already been accepted as {driver_id} ({driver.state}), with {difference}.{note} "
            f"No second driver was started. For that driver's output, run: sparkd logs -f {driver_id}. "
            "Use a new request id only if you want another run."
        )
        _reject_submission(cluster, Answer(event.token, False, message, driver_id))
        return
    cluster.counters["duplicate_submissions"] += 1
    cluster.queue_outgoing_message(Answer(event.token, True, f"Driver successfully submitted as {driver_id}", driver_id, existing=True))


def check_submission(cluster: ClusterState, description: DriverDescription, defaults: Mapping[str, str], now: Now) -> Answer:
    """Return a submission's validation error, or the warning and the note about its size. The cluster does not change."""
    description = _normalize_description(description)
    why = _validate_submission(cluster, description, "")
    if why:
        return Answer(0, False, why)
    driver = _create_driver(cluster, description, "", now)
    warning = explain_fit.driver_cannot_run_warning(cluster, driver, ())
    return Answer(0, True, "Nothing was submitted.", warning=warning, note=explain_fit.executor_sizing_note(cluster, driver, defaults))


def _normalize_description(description: DriverDescription) -> DriverDescription:
    """Return the description with its chosen queue, and with the submitter's name shortened for storage."""
    queue = requested_queue_name(description)
    if queue or description.submitted_by:
        return replace(description, queue=queue, submitted_by=truncate_message(description.submitted_by))
    return description


def _validate_submission(cluster: ClusterState, description: DriverDescription, request_id: str) -> str:
    """Return why a submission is invalid, or ""."""
    if len(request_id) > MAX_REQUEST_ID:
        return f"the request id is {len(request_id)} characters long; the limit is {MAX_REQUEST_ID}"
    return (
        _validate_description(description)
        or queues.validate_queue_name(cluster.policy.queues, description.queue)
        or job_options.validate_options(description, cluster.policy.max_grace_s)
    )


def _create_driver(cluster: ClusterState, description: DriverDescription, request_id: str, now: Now) -> Driver:
    """Return a driver with the next free id, without adding it to the cluster."""
    if cluster.policy.memory_limits:
        description = memory_limits.driver_with_memory_limit(description)
    number = cluster.numbers.drivers
    driver_id = ids.generate_driver_id(cluster.policy, now.wall_ms, number, lambda taken: cluster.find_driver(taken) is not None)
    if cluster.policy.driver_id_as_app_name:
        description = replace(description, properties={**description.properties, "spark.app.name": driver_id})
    return Driver(
        driver_id,
        number,
        description,
        now.wall_ms,
        request_id=prefix_key_with_owner(description.owner, request_id),
        arguments_hash=requests.hash_arguments(description) if request_id else None,
    )


def _check_exclusive_name(cluster: ClusterState, driver: Driver, token: int) -> Answer | None:
    """Return a rejection if other drivers hold the new driver's exclusive name, and it may not replace them."""
    holders = cluster.exclusive_name_holders(driver)
    if holders and not driver.description.replace:
        names = " and ".join(f"{holder.id} ({holder.state})" for holder in holders)
        advice = attempts.exclusive_name_holder_warning(cluster, driver) or "Wait until it has ended, or pass --replace to stop it."
        return Answer(token, False, f"The exclusive name {driver.description.exclusive!r} is in use by {names}. {advice}", holders[0].id)
    stops_work = any(holder.should_keep_running and holder.state is not DriverState.SUBMITTED for holder in holders)
    if not stops_work:
        return None
    why = explain_fit.explain_why_job_cannot_run(cluster, cluster.job_of_driver(driver))
    return Answer(token, False, f"The running driver was not replaced, because the new job cannot run. {why}") if why else None


def _check_queue_and_store_limits(cluster: ClusterState, driver: Driver, token: int, now: Now) -> Answer | None:
    """Return a rejection if the queue or the store is full."""
    why = limits.make_space_or_reject_driver(cluster, driver, now)
    return Answer(token, False, why, full=True) if why else None


def _reject_submission(cluster: ClusterState, rejection: Answer) -> None:
    cluster.counters["refused_submissions"] += 1
    cluster.queue_outgoing_message(rejection)


def _accept_submission(cluster: ClusterState, driver: Driver, event: SubmitDriver, now: Now) -> None:
    """Store and queue a new driver, and respond with its id."""
    cluster.numbers = replace(cluster.numbers, drivers=driver.number + 1)
    cluster.add_driver(driver)
    if event.request_id:
        cluster.requests.add_request_id(driver.request_id, driver.id)
    cluster.update_driver_indexes(driver)
    cluster.mark_record_changed("meta", "counters")
    cluster.mark_record_changed("driver", driver.id)
    cluster.log_transition(f"driver {driver.id}", "-", driver.state, "submitted")
    cluster.counters["submissions"] += 1
    enqueue_driver(cluster, driver, now)
    _set_timeout_timer(cluster, driver, now)
    warning = attempts.exclusive_name_holder_warning(cluster, driver)
    cluster.queue_outgoing_message(Answer(event.token, True, f"Driver successfully submitted as {driver.id}", driver.id, warning=warning))


def enqueue_driver(cluster: ClusterState, driver: Driver, now: Now) -> None:
    """Stop the drivers that a queued driver replaces, and make it schedulable unless it must wait for other processes."""
    if writes.find_repetition_blocker(driver):  # A leader of 0.8.0 has queued this attempt, and has stored no writes.
        _fail_instead_of_repeating(cluster, driver, now, driver.message, ended=True)
        return
    for other in cluster.exclusive_name_holders(driver):
        if other.number < driver.number:
            _stop_replaced_driver(cluster, other, driver, now)
    if attempts.find_start_blocker(cluster, driver):
        cluster.enqueue_driver(driver, now.boot_s + OBSTACLE_POLL_S)
    else:
        make_schedulable(cluster, driver.id)


def _stop_replaced_driver(cluster: ClusterState, holder: Driver, successor: Driver, now: Now) -> None:
    """Stop the holder of an exclusive name, unless its successor could then not start."""
    if not holder.state.is_final and not holder.kill_requested and not replacement.must_keep_old_driver_running(cluster, holder, successor):
        holder.killed_by = f"its replacement {successor.id}"
        _request_kill(cluster, holder, now, f"replaced by {successor.id}")
    if replacement.may_overlap_lost_attempts(holder, successor):
        for number in attempts.lost_attempt_numbers(cluster, holder):
            give_up_attempt(cluster, holder, number, now, f"replaced by {successor.id} while its worker was DEAD")


def give_up_attempt(cluster: ClusterState, driver: Driver, number: int, now: Now, cause: str) -> None:
    """Treat a lost attempt as ended. If it is the current attempt, start the next attempt or complete the driver."""
    if number == driver.attempt and not driver.state.is_final:
        _flag_if_timed_out(driver, now)
        if not driver.reruns_after_lost_attempt:
            _complete_driver(cluster, driver, DriverEvent.GIVE_UP, now, cause, cause, ended=False)
        elif driver.description.supervise or driver.description.reruns_after_disconnect_timeout:
            relaunch(cluster, driver, now, cause, ended=False)
        else:
            _retry_with_backoff(cluster, driver, now, cause, ended=False)
    else:
        cluster.log_transition(f"driver {driver.id}", driver.state, driver.state, f"attempt {number} is given up: {cause}")
    attempts.mark_attempts_given_up(cluster, driver, number)


def _flag_if_timed_out(driver: Driver, now: Now) -> None:
    """Mark a driver as timed out before its timer fires, so that no attempt starts after the timeout."""
    timeout_s = driver.description.timeout_s
    if timeout_s and now.wall_ms >= driver.submitted_ms + 1000 * timeout_s:
        driver.timed_out = True


def _set_timeout_timer(cluster: ClusterState, driver: Driver, now: Now, least_s: float = 0.0) -> None:
    if timeout_s := driver.description.timeout_s:
        left_s = timeout_s - (now.wall_ms - driver.submitted_ms) / 1000
        left_s += (driver.description.grace_s or 0.0) + TIMEOUT_SLACK_S if driver.timed_out else 0.0
        cluster.deadlines.set_deadline(("timeout", driver.id, 0), now.boot_s + max(left_s, least_s))


def stop_timed_out_driver(cluster: ClusterState, driver_id: str, now: Now) -> None:
    """Stop a driver whose timeout has expired. If its worker does not respond, end the driver with an unconfirmed attempt."""
    driver = cluster.drivers[driver_id]
    repeated, driver.timed_out = driver.timed_out, True
    cluster.mark_record_changed("driver", driver.id)
    worker = cluster.workers.get(driver.worker_id)
    if repeated or worker is None or worker.state is WorkerState.DEAD:
        _complete_driver(cluster, driver, DriverEvent.TIMED_OUT, now, "", "", ended=driver.state.is_queued)
    else:
        _request_kill(cluster, driver, now, DriverEvent.TIMED_OUT.value)
        _set_timeout_timer(cluster, driver, now, TIMEOUT_SLACK_S)


def restore_timers_after_failover(cluster: ClusterState, driver: Driver, now: Now) -> None:
    """Restore an active driver's timers and its claim after a failover. Nothing is stored."""
    _set_timeout_timer(cluster, driver, now, 0.0 if driver.state.is_queued else REPORT_WAIT_S)
    follows = driver.description.forbids_overlapping_attempts and (
        driver.description.replace or driver.past or attempts.find_start_blocker(cluster, driver)
    )
    if driver.state.is_queued and (driver.backoff_s or follows):
        waited_s = max(0, now.wall_ms - driver.story[-1][0]) / 1000 if driver.story else 0.0
        cluster.enqueue_driver(driver, now.boot_s + max(REPORT_WAIT_S, (driver.backoff_s or 0.0) - waited_s))
        if driver.keeps_capacity_for_restart:
            cluster.restarting[driver.id] = None
    elif driver.keeps_capacity_for_restart and driver.claim and not cluster.active_applications_of_driver(driver):
        cluster.restarting[driver.id] = None


def requested_queue_name(description: DriverDescription) -> str:
    """Return the queue that a submission chose, or ""."""
    return description.queue or description.properties.get(queues.QUEUE_PROPERTY, "").strip()


def _validate_description(description: DriverDescription) -> str:
    if description.cores < 1 or description.memory_mb < 1:
        return f"a driver needs at least 1 core and 1 MiB, but {description.cores} core(s) and {description.memory_mb} MiB were requested"
    if len(description.payload) > MAX_PAYLOAD:
        return f"the driver's description is {len(description.payload)} bytes long; the limit is {MAX_PAYLOAD}"
    return validate_resource_amounts(description.resource_amounts)


def kill(cluster: ClusterState, event: KillDriver, now: Now) -> None:
    """Kill a driver. If its worker is disconnected, record the request and send it when the worker reconnects."""
    driver = cluster.find_driver(event.driver_id)
    if driver is None:
        cluster.queue_outgoing_message(Answer(event.token, False, NO_SUCH_DRIVER.format(event.driver_id), event.driver_id))
        return
    if why := _check_give_up(cluster, driver, event):
        cluster.queue_outgoing_message(Answer(event.token, False, why, driver.id))
        return
    if not driver.state.is_final:
        ok, message = True, _kill_active_driver(cluster, driver, event, now)
    elif event.give_up and any(attempt.end for attempt in driver.past):
        ok, message = True, f"The remaining attempts of {driver.id} are given up, and the job does not run again"
        message += "; a worker that reconnects kills any remaining process"
    else:
        ok, message = (
            False,
            f"Driver {driver.id} is already {driver.state}" if driver.unconfirmed_attempts else NO_SUCH_DRIVER.format(driver.id),
        )
    if event.give_up:
        attempts.mark_attempts_given_up(cluster, driver)
    cluster.queue_outgoing_message(
        Answer(event.token, ok, ". ".join(filter(None, (message, attempts.unconfirmed_attempts_warning(driver)))), driver.id)
    )


def _is_unreachable(cluster: ClusterState, driver: Driver) -> bool:
    return not driver.state.is_queued and not cluster.is_worker_connected(driver.worker_id)


def _would_retry_after_give_up(cluster: ClusterState, driver: Driver) -> bool:
    """Return whether `--give-up` retries an active driver, or has just done so."""
    if _is_unreachable(cluster, driver):
        return driver.may_retry
    # A client repeats its request after a failover, which must not kill the retry.
    is_retry = bool(driver.retried and driver.backoff_s)
    return is_retry and not driver.kill_requested and bool(driver.past) and driver.past[-1].end == "given up"


def _check_give_up(cluster: ClusterState, driver: Driver, event: KillDriver) -> str:
    """Return why a request to give up an attempt is rejected, or ""."""
    is_retried = event.give_up and not driver.state.is_final and _would_retry_after_give_up(cluster, driver)
    if event.repeat_writes and not is_retried:
        return (
            f"Nothing was changed. --repeat-writes applies only if the worker of {driver.id} is unreachable, a retry remains, "
            "and the job has not ended or been killed. Otherwise, submit the job again."
        )
    if is_retried and not event.repeat_writes and _is_unreachable(cluster, driver) and writes.find_repetition_blocker(driver):
        return f"Attempt {driver.attempt} is not given up. {writes.format_give_up_choices(driver)}"
    return ""


def _kill_active_driver(cluster: ClusterState, driver: Driver, event: KillDriver, now: Now) -> str:
    """Apply a kill request to an active driver, and return the response's message."""
    unreachable = _is_unreachable(cluster, driver)
    its_worker = f"its worker {driver.worker_id}".rstrip()  # A driver that was queued in a restored backup has no known worker.
    if event.give_up and _would_retry_after_give_up(cluster, driver):
        if unreachable:
            if event.repeat_writes:
                writes.allow_repetition(driver)
            _retry_with_backoff(cluster, driver, now, f"an operator gave up the attempt because {its_worker} did not respond", ended=False)
        return f"Attempt {driver.attempt - 1} is given up, and the driver is retried. To end the driver, run `sparkd kill {driver.id}`"
    driver.killed_by = driver.killed_by or truncate_message(f"the master, because {event.why}" if event.why else event.by)
    if unreachable and event.give_up:
        reason = f"marked as killed by an operator because {its_worker} did not respond"
        _complete_driver(cluster, driver, DriverEvent.GIVE_UP, now, reason, reason, ended=False)
        return f"{driver.id} is marked as killed, and does not run again; if {its_worker} reconnects, it kills any remaining process"
    _request_kill(cluster, driver, now, event.why)
    delay = f"; {its_worker} is not responding and will receive the request when it reconnects" if unreachable else ""
    outlook = "; the job does not run again" if event.give_up else ""
    return f"Kill request for {driver.id} submitted{delay}{outlook}"


def kill_all(cluster: ClusterState, event: KillAllDrivers, now: Now) -> None:
    """Start killing all active drivers.

    Drivers are killed in batches, and `run_next_kill_and_clear_batch` processes the remaining batches later.
    """
    cluster.bulk.to_kill, cluster.bulk.killed_by = deque(cluster.drivers), truncate_message(event.by)
    cluster.bulk.answers.append(Answer(event.token, True, "Kill request for all drivers submitted"))
    if len(cluster.bulk.answers) == 1:
        run_next_kill_and_clear_batch(cluster, now)


def start_clearing_history(cluster: ClusterState, event: ClearCompleted) -> None:
    """Start deleting completed drivers and applications (REST clear).

    `run_next_kill_and_clear_batch` processes the remaining batches later.
    """
    cluster.bulk.old_drivers, cluster.bulk.old_applications = deque(cluster.completed_drivers), deque(cluster.completed_applications)
    cluster.bulk.answers.append(Answer(event.token, True, ""))
    if len(cluster.bulk.answers) == 1:
        _clear_next_history_batch(cluster)


def run_next_kill_and_clear_batch(cluster: ClusterState, now: Now) -> None:
    """Process one batch of the unfinished `killall` and `clear` requests."""
    allowance = KILLS_PER_STEP
    while cluster.bulk.to_kill and allowance > 0:
        driver_id = cluster.bulk.to_kill.popleft()
        allowance -= cluster.usage.cost_of_rewriting_record("driver", driver_id)
        if driver := cluster.drivers.get(driver_id):
            driver.killed_by = driver.killed_by or cluster.bulk.killed_by
            _request_kill(cluster, driver, now)
    _clear_next_history_batch(cluster)


def _clear_next_history_batch(cluster: ClusterState) -> None:
    bulk = cluster.bulk
    cluster.evict_completed_drivers([old for old in pop_id_batch(bulk.old_drivers, DELETIONS_PER_STEP) if old in cluster.completed_drivers])
    cluster.evict_completed_applications(
        [old for old in pop_id_batch(bulk.old_applications, DELETIONS_PER_STEP) if old in cluster.completed_applications]
    )
    for answer in bulk.pop_responses_if_done():
        cluster.queue_outgoing_message(answer)


def _request_kill(cluster: ClusterState, driver: Driver, now: Now, why: str = "") -> None:
    """Kill a queued driver immediately, or ask the worker of a launched driver to kill it."""
    if driver.state.is_queued:
        _complete_driver(cluster, driver, DriverEvent.KILL, now, why or "killed while it was queued", why or KILL_REASON)
        return
    cluster.transition_driver(driver, DriverEvent.KILL, now)
    if not driver.kill_requested:
        driver.kill_requested = True
        cluster.mark_record_changed("driver", driver.id)
    worker = cluster.workers.get(driver.worker_id)
    if worker is not None and worker.connected:
        cluster.queue_outgoing_message(EndProcess(worker.id, driver.process_ref, why or KILL_REASON))


def record_reported_driver_state(cluster: ClusterState, worker: Worker, process: ProcessReport, now: Now) -> bool:
    """Apply a worker's report of a driver attempt, and return whether the worker should keep the process running.

    The reported state must be a key of REPORTS.
    """
    event = REPORTS[process.state]
    attempts.record_reported_past_attempt(cluster, worker, process)
    driver = cluster.drivers.get(process.ref.owner) or stale_restore.adopt_driver(cluster, worker, process, now)
    if driver is None:
        return False
    if driver.doubt:
        stale_restore.confirm_restored_driver(cluster, driver, worker, process)
    current = process.ref == driver.process_ref and driver.worker_id == worker.id
    if current and not driver.state.is_queued:
        _dispatch_current_attempt_report(cluster, driver, worker, process, event, now)
        return event is not DriverEvent.STARTED or process.ref == driver.process_ref
    lost = driver.state is DriverState.RELAUNCHING and process.ref.number == driver.attempt - 1 and driver.lost_on == worker.id
    if lost and event is DriverEvent.FINISHED and not _was_application_killed_first(cluster, driver, process):
        driver.attempt -= 1
        driver.worker_id, driver.worker_address = worker.id, worker.host_and_port
        writes.record_reported_writes(cluster, driver, process)
        _copy_run_details_from_report(driver, process)
        _complete_driver(
            cluster,
            driver,
            event,
            now,
            process.message,
            f"attempt {process.ref.number} finished successfully while its worker was disconnected",
        )
        return True
    cluster.counters["stale_reports"] += 1
    return False


def _was_application_killed_first(cluster: ClusterState, driver: Driver, process: ProcessReport) -> bool:
    """Return whether the leader killed an application of an attempt before the attempt exited. Exit code 0 then proves no success."""
    return any(
        app.description.driver_id == driver.id
        and app.state is ApplicationState.KILLED
        and process.started_ms <= app.ended_ms <= process.ended_ms
        for app in cluster.completed_applications.values()
    )


def _dispatch_current_attempt_report(
    cluster: ClusterState, driver: Driver, worker: Worker, process: ProcessReport, event: DriverEvent, now: Now
) -> None:
    if process.resources and not driver.resources:  # Stored by 0.1.0 or earlier: a record without resources.
        driver.resources = process.resources
        cluster.mark_record_changed("driver", driver.id)
    writes.record_reported_writes(cluster, driver, process)
    if event is DriverEvent.STARTED:
        _record_driver_running(cluster, driver, worker, process, now)
    elif event is DriverEvent.NOT_STARTED:
        _requeue_after_failed_start(cluster, driver, worker, process, now)
    elif event is DriverEvent.LOST_SUPERVISED:
        _relaunch_or_end_interrupted_driver(cluster, driver, worker, process, now)
    else:
        _retry_or_complete_driver(cluster, driver, worker, process, event, now)


def _record_driver_running(cluster: ClusterState, driver: Driver, worker: Worker, process: ProcessReport, now: Now) -> None:
    """Record that a driver is running. A supervised driver that keeps failing moves to another worker."""
    new_run = process.runs > driver.runs
    follows_failure = process.runs > 1 or (driver.backoff_s and driver.description.supervise)
    if new_run and follows_failure:
        crash_loop.record_restart(driver, process.started_ms or now.wall_ms)
        if driver.claim and not crash_loop.is_in_crash_loop(driver, now.wall_ms):
            cluster.restarting[driver.id] = None
    _copy_run_details_from_report(driver, process)
    driver.confirmed = True
    backoff.start_trial_timer(cluster, worker, driver.process_ref, now)
    _set_or_clear_delay_message(driver, process, new_run)
    cluster.transition_driver(driver, DriverEvent.STARTED, now, f"attempt {driver.attempt} is running on {worker.id}")
    if new_run:
        # Store that the driver has started. A worker can lose its own record of started processes. Without this write, the next leader
        # would then assume that the launch command never arrived, and would start the driver a second time.
        cluster.mark_record_changed("driver", driver.id)
    if process.backoff_s and _should_move_to_other_worker(cluster, driver, process.backoff_s):
        cause = f"it failed repeatedly on worker {worker.id}: {process.message}"
        relaunch(cluster, driver, now, cause, ended=False, backoff_s=min(process.backoff_s, crash_loop.MAX_BACKOFF_S))


def _set_or_clear_delay_message(driver: Driver, process: ProcessReport, new_run: bool) -> None:
    """Set the driver's message to the reason for a delay, or clear an outdated message."""
    if process.backoff_s and process.exit_code is None:  # No log has the reason for a failed start.
        driver.message = process.message
    elif process.awaits_uploads:
        driver.message = uploads.WAITING
    elif driver.state is DriverState.UNKNOWN or new_run or driver.message == uploads.WAITING:
        driver.message = ""


def _requeue_after_failed_start(cluster: ClusterState, driver: Driver, worker: Worker, process: ProcessReport, now: Now) -> None:
    """Exclude a worker that could not start a driver, and queue the driver again, unless a kill was requested."""
    writes.record_unstarted_attempt(driver)
    if driver.kill_requested:
        _retry_or_complete_driver(cluster, driver, worker, process, DriverEvent.NEVER_STARTED, now)
        return
    backoff.exclude_worker(cluster, worker, process.message or "it could not start a driver", now, user=driver.description.owner)
    driver.unstarted += 1
    relaunch(cluster, driver, now, f"worker {worker.id} could not start it: {process.message}", DriverEvent.NOT_STARTED)
    # The driver is back in the queue. After its second failed start, delay each retry. The driver's own files may be filling the
    # disks, and immediate retries would then fill the disk of one worker after another.
    if driver.unstarted > 1 and driver.state.is_queued:
        cluster.enqueue_driver(driver, now.boot_s + backoff.backoff_delay_s(driver.unstarted))


def _relaunch_or_end_interrupted_driver(cluster: ClusterState, driver: Driver, worker: Worker, process: ProcessReport, now: Now) -> None:
    """Relaunch a driver that its worker can no longer run, or treat the report as an exit."""
    if process.evicted:
        _flag_if_timed_out(driver, now)
    if _should_relaunch_elsewhere(driver, process):
        if writes.find_repetition_blocker(driver):  # The job ends with this attempt, so its status needs the attempt's details.
            _copy_run_details_from_report(driver, process)
        relaunch(cluster, driver, now, f"worker {worker.id} cannot continue running it: {process.message}")
    else:
        event = DriverEvent.KILLED if driver.kill_requested else DriverEvent.FAILED
        _retry_or_complete_driver(cluster, driver, worker, process, event, now)


def _retry_or_complete_driver(
    cluster: ClusterState, driver: Driver, worker: Worker, process: ProcessReport, event: DriverEvent, now: Now
) -> None:
    """Retry or complete a driver whose current attempt has ended."""
    _copy_run_details_from_report(driver, process)
    if event is not DriverEvent.ERROR:
        backoff.record_successful_run(cluster, worker, driver.process_ref)
    is_retry_due = event in (DriverEvent.FAILED, DriverEvent.ERROR) and driver.may_retry
    final_notice = process.usage.notices.final if process.usage and process.usage.notices else ""
    message = process.message
    if process.over_limit and event is DriverEvent.FAILED:
        message = diagnosis.driver_memory_limit_message(
            message, driver.description.kind == "command", memory_sizes.driver_memory_sizes(cluster, driver)
        )
    # A blocked retry ends the job too, and its message names the written targets.
    if is_retry_due and (not final_notice or writes.find_repetition_blocker(driver)):
        _retry_with_backoff(cluster, driver, now, f"the driver failed on worker {worker.id}: {message}")
        return
    cause = event if process.exit_code is None else f"{event}, exit code {to_java_exit_status(process.exit_code)}"
    if is_retry_due:
        message = f"{message}; the job is not retried, because a retry cannot help: {final_notice.removesuffix('.')}"
    _complete_driver(cluster, driver, event, now, message, cause)


def _should_relaunch_elsewhere(driver: Driver, process: ProcessReport) -> bool:
    """Return whether a driver gets another attempt after its worker has reported that it cannot continue running the driver."""
    description = driver.description
    return driver.should_keep_running and (description.supervise or (bool(process.evicted) and description.allows_second_attempt))


def _should_move_to_other_worker(cluster: ClusterState, driver: Driver, backoff_s: float) -> bool:
    """Return whether a supervised driver keeps failing, and fits on another worker. The back-off doubles from 1 s with each failure."""
    if driver.kill_requested or driver.runs < FAILURES_PER_WORKER or backoff_s < 2 ** (FAILURES_PER_WORKER - 1):
        return False
    held = {
        one.worker_id
        for one in cluster.reservations.list_for_owner(driver.id)
        if one.request.cores_and_memory == driver.cores_and_memory_mb
    }  # The two can swap workers.
    return bool(
        {*held, *map(cluster.capacity.worker_id_at_index, cluster.capacity.fitting_worker_indexes(driver.worker_requirements))}
        - {driver.worker_id}
    )


def _retry_with_backoff(cluster: ClusterState, driver: Driver, now: Now, cause: str, ended: bool = True) -> None:
    backoff_s = min(2.0 ** ((driver.retried or 0) + 1), crash_loop.MAX_BACKOFF_S)
    relaunch(cluster, driver, now, cause, ended=ended, backoff_s=backoff_s, uses_retry=True)


def _fail_instead_of_repeating(cluster: ClusterState, driver: Driver, now: Now, cause: str, ended: bool) -> None:
    """End a driver whose next attempt could repeat its writes. `cause` says why its last attempt ended."""
    message = writes.format_blocked_message(driver, cause)
    _complete_driver(cluster, driver, DriverEvent.NOT_REPEATED, now, message, f"{cause}; {DriverEvent.NOT_REPEATED}", ended)


def _unregister_driver_applications(cluster: ClusterState, driver: Driver, now: Now, ended: bool) -> None:
    why = f"attempt {driver.attempt} of its driver {'has ended' if ended else 'was abandoned by the leader'}"
    for application in cluster.active_applications_of_driver(driver):
        applications.unregister(cluster, UnregisterApplication(application.id, "FINISHED" if ended else "KILLED", why), now)


def _copy_run_details_from_report(driver: Driver, process: ProcessReport) -> None:
    driver.runs = max(driver.runs, process.runs)
    driver.started_ms = process.started_ms or driver.started_ms
    driver.ended_ms = process.ended_ms
    if process.state != "RUNNING":
        driver.exit_code, driver.last_exit_code = process.exit_code, None
        driver.usage = process.usage
    elif process.exit_code is not None:  # A supervised driver has failed and is waiting for its restart.
        driver.last_exit_code = process.exit_code


def _explain_why_never_started(cluster: ClusterState, driver: Driver) -> str:
    """Return the part of a timed-out driver's message that says why the driver was still queued."""
    subject = "it never started" if driver.attempt == 1 else f"attempt {driver.attempt} never started"
    why = explain_fit.explain_why_job_cannot_run(cluster, cluster.job_of_driver(driver)) or waiting.waiting_reason(cluster, driver.id)
    return f"{subject}. {why}".removesuffix(".")


def _complete_driver(
    cluster: ClusterState, driver: Driver, event: DriverEvent, now: Now, message: str, cause: str, ended: bool = True
) -> None:
    """Complete a driver. ended: its current attempt is known not to be running."""
    if event is DriverEvent.FINISHED or (event is DriverEvent.KILLED and driver.killed_by):
        driver.timed_out = None
    if driver.timed_out:
        event = DriverEvent.TIMED_OUT
        message = cause = f"timed out {driver.description.timeout_s:.10g} s after its submission"
        message += "" if ended else "; the result is unknown, because its worker had not reported an exit"
        message += f"; {_explain_why_never_started(cluster, driver)}" if driver.state.is_queued else ""
    if driver.description.forbids_overlapping_attempts or not ended:
        _unregister_driver_applications(cluster, driver, now, ended)
    failed = event in (DriverEvent.FAILED, DriverEvent.ERROR, DriverEvent.TIMED_OUT, DriverEvent.NOT_REPEATED) or driver.runs > 1
    if not ended or (failed and not driver.state.is_queued):
        attempts.record_past_attempt(cluster, driver, ended)
    if (
        (holders := cluster.exclusive_name_holders(driver))
        and (successor := holders[-1]).number > driver.number
        and successor.state.is_queued
    ):
        successor.claim, cluster.restarting[successor.id] = successor.claim or driver.claim, None
        cluster.mark_record_changed("driver", successor.id)
    cluster.transition_driver(driver, event, now, cause)
    driver.message = message
    cluster.complete_driver(driver, now)
    cluster.counters[f"drivers_{driver.state.lower()}"] += 1


def handle_lost_driver(cluster: ClusterState, driver: Driver, now: Now, cause: str, ended: bool = False) -> None:
    """Handle a driver whose worker was lost or no longer reports the driver.

    A supervised driver is relaunched, unless a kill request is pending, it must wait for its disconnect timeout, or its state is uncertain
    after a snapshot restore. Other drivers become UNKNOWN, because they may still be running.

    ended: the process has certainly exited, but its result is lost. An unsupervised driver then becomes ERROR, as with Apache's Master.
    """
    if driver.timed_out:
        _complete_driver(cluster, driver, DriverEvent.TIMED_OUT, now, "", "", ended)
        return
    if driver.doubt:
        _mark_state_unknown(cluster, driver, now, cause)
        return
    may_start = ended or driver.description.disconnect_timeout_s is None
    if driver.description.supervise and not driver.kill_requested and may_start:
        relaunch(cluster, driver, now, cause, ended=ended)
        return
    if ended and driver.may_retry:
        _retry_with_backoff(cluster, driver, now, cause)
        return
    if ended:
        event = DriverEvent.NEVER_STARTED if driver.kill_requested else DriverEvent.ENDED_UNSEEN
        worker = cluster.workers.get(driver.worker_id)
        records = (
            "the worker's records are lost" if worker is None or worker.keeps_process_journal else "Apache's Worker does not record it"
        )
        reason = f"{cause}; the driver's result is unknown because {records}"
        _complete_driver(cluster, driver, event, now, reason, reason)
        return
    _mark_state_unknown(cluster, driver, now, cause)


def _mark_state_unknown(cluster: ClusterState, driver: Driver, now: Now, cause: str) -> None:
    """Mark a driver as UNKNOWN, because it may still be running."""
    if driver.state is DriverState.UNKNOWN:
        return
    cluster.transition_driver(driver, DriverEvent.LOST, now, cause)
    if driver.description.disconnect_timeout_s is not None and not driver.doubt:
        other_end = "the job's disconnect timeout expires"
    elif driver.may_retry and writes.find_repetition_blocker(driver):
        other_end = f"an operator gives up the attempt; `sparkd explain {driver.id}` lists the choices"
    else:
        effect = "runs the job again unless it was killed" if driver.may_retry else "ends the job"
        other_end = f"an operator runs `sparkd kill --give-up`, which {effect}"
    driver.message = f"{cause}; the state stays UNKNOWN until the worker responds or {other_end}"
    cluster.mark_record_changed("driver", driver.id)


def relaunch(
    cluster: ClusterState,
    driver: Driver,
    now: Now,
    cause: str,
    event: DriverEvent = DriverEvent.LOST_SUPERVISED,
    *,
    ended: bool = True,
    backoff_s: float | None = None,
    uses_retry: bool = False,
) -> None:
    """Put a driver back in the queue so that it is launched again. The driver keeps its id, and its attempt number increases.

    A driver whose writes must not be repeated fails instead (see writes.py).
    ended: the current attempt is known not to be running. backoff_s: the delay before the next attempt, if the current one has failed.
    """
    if event is not DriverEvent.NOT_STARTED and writes.find_repetition_blocker(driver):
        _fail_instead_of_repeating(cluster, driver, now, cause, ended)
        return
    if uses_retry:
        driver.retried = (driver.retried or 0) + 1
        driver.last_exit_code = driver.exit_code
    _unregister_driver_applications(cluster, driver, now, ended)
    if event is not DriverEvent.NOT_STARTED:
        attempts.record_past_attempt(cluster, driver, ended)
    driver.backoff_s = backoff_s
    if not driver.keeps_capacity_for_restart:
        cluster.restarting.pop(driver.id, None)
    elif backoff_s or driver.claim:
        cluster.restarting[driver.id] = None
    cluster.transition_driver(driver, event, now, f"attempt {driver.attempt}: {cause}")
    cluster.unassign_driver(driver)
    driver.lost_on = driver.worker_id
    driver.worker_id = driver.worker_address = ""
    driver.attempt += 1
    # `unstarted` counts consecutive attempts that failed to start. It is reset here instead of on a RUNNING report, because workers send
    # RUNNING before the process has actually started.
    if event is not DriverEvent.NOT_STARTED:
        driver.unstarted = 0
    driver.runs = driver.launched_ms = driver.started_ms = driver.ended_ms = 0
    driver.exit_code = None
    driver.usage = None
    driver.confirmed = False
    driver.resources = {}
    driver.message = cause
    if backoff_s:
        cluster.enqueue_driver(driver, now.boot_s + backoff_s)
    else:
        enqueue_driver(cluster, driver, now)
    cluster.mark_record_changed("driver", driver.id)
    cluster.counters["relaunched_drivers"] += 1


def revert_unsent_launch(cluster: ClusterState, worker: Worker, ref: ProcessRef, now: Now, why: str) -> None:
    """Put a driver whose launch command was not sent back in the queue. Each retry is delayed longer."""
    driver = cluster.drivers.get(ref.owner)
    if driver is None or driver.process_ref != ref or driver.worker_id != worker.id:
        return
    writes.record_unstarted_attempt(driver)
    if driver.kill_requested:
        _complete_driver(cluster, driver, DriverEvent.NEVER_STARTED, now, why, why)
        return
    driver.unstarted += 1
    relaunch(cluster, driver, now, why, DriverEvent.NOT_STARTED)
    if driver.state.is_queued:
        cluster.enqueue_driver(driver, now.boot_s + backoff.backoff_delay_s(driver.unstarted))


def reassign_to_new_worker_id(cluster: ClusterState, worker: Worker, processes: tuple[ProcessReport, ...], now: Now) -> None:
    """Reassign running drivers to a worker that lost its local state and has registered under a new id.

    The worker finds its running processes by scanning the host, and reports them in `processes`. If a driver is assigned to the old worker
    id but is missing from that report, the driver has exited.
    """
    formers = set()
    for process in processes:
        driver = cluster.drivers.get(process.ref.owner) if process.ref.kind == "driver" else None
        if (
            driver is None
            or driver.process_ref != process.ref
            or driver.state.is_queued
            or driver.state.is_final
            or driver.worker_id == worker.id
        ):
            continue
        # Skip a driver whose state is uncertain after a snapshot restore. `stale_restore.confirm_restored_driver` assigns such a driver to
        # a worker later.
        if driver.doubt:
            continue
        former = cluster.workers.get(driver.worker_id)
        if former is None or not former.connected:
            formers.add(driver.worker_id)
            if former is not None:
                former.release_process_resources(process.ref)
            cluster.unassign_driver(driver)
            cluster.assign_driver_to_worker(driver, worker)
            cluster.mark_record_changed("driver", driver.id)
    for former_id in sorted(formers):
        cluster.log_transition(f"worker {former_id}", "-", "-", f"its id changed to {worker.id}")
        for driver_id in sorted(cluster.drivers_of.get(former_id, ()), key=lambda known: cluster.drivers[known].number):
            handle_lost_driver(cluster, cluster.drivers[driver_id], now, f"worker {former_id} has lost its id and its journal", ended=True)


def reconcile_worker_drivers(cluster: ClusterState, worker: Worker, reported: set[ProcessRef], now: Now, again: bool) -> None:
    """Reconcile drivers with a worker's full report: resend launches that never arrived, and resend pending kill requests.

    A sparkd worker records its processes on disk, but Apache's Worker does not. If Apache's Worker omits a driver, the outcome depends on
    `again`, which is true if the worker has registered before on this connection:

    - If `again` is true, the launch command may still be in transit. A driver that has not been reported yet is left unchanged.
    - If `again` is false, the driver has exited or its launch command never arrived. The driver is relaunched only if it is supervised.
    """
    attempts.reconcile_past_attempts(cluster, worker, reported)
    for driver_id in sorted(cluster.drivers_of.get(worker.id, ()), key=lambda known: cluster.drivers[known].number):
        driver = cluster.drivers[driver_id]
        if driver.process_ref in reported:
            if driver.kill_requested:
                cluster.queue_outgoing_message(EndProcess(worker.id, driver.process_ref, KILL_REASON))
        elif not worker.keeps_process_journal and again and not driver.confirmed:
            worker.allocate_process_resources(driver.process_ref, *driver.cores_and_memory_mb, driver.resources)
        elif not worker.keeps_process_journal:
            handle_lost_driver(cluster, driver, now, f"worker {worker.id} does not have attempt {driver.attempt}", ended=True)
        elif driver.kill_requested and not driver.confirmed:
            # The launch command may still be in transit, so only the worker's response to the kill proves that nothing runs.
            worker.allocate_process_resources(driver.process_ref, *driver.cores_and_memory_mb, driver.resources)
            cluster.queue_outgoing_message(EndProcess(worker.id, driver.process_ref, KILL_REASON))
        elif driver.kill_requested:
            reason = "killed before its worker had started it"
            _complete_driver(cluster, driver, DriverEvent.NEVER_STARTED, now, reason, reason)
        elif driver.doubt:
            _mark_state_unknown(cluster, driver, now, f"worker {worker.id} does not report it")
        elif driver.confirmed:
            # The worker reported this driver as running earlier, but omits it now. The file in which the worker records its processes must
            # have been deleted.
            handle_lost_driver(cluster, driver, now, f"worker {worker.id} no longer reports attempt {driver.attempt}", ended=True)
        else:
            worker.allocate_process_resources(driver.process_ref, *driver.cores_and_memory_mb, driver.resources)
            cluster.transition_driver(
                driver, DriverEvent.LAUNCHED_AGAIN, now, f"worker {worker.id} had not received attempt {driver.attempt} yet"
            )
            cluster.queue_outgoing_message(_build_launch_command(cluster, driver))


def _build_launch_command(cluster: ClusterState, driver: Driver) -> LaunchDriver:
    description = driver.description
    if driver.backoff_s and description.supervise:
        description = replace(description, backoff_s=min(2 * driver.backoff_s, crash_loop.MAX_BACKOFF_S))
    if description.records_writes and driver.writes is not None:
        description = replace(description, leader_stores_writes=True)
    if description.needs_lasting_checkpoints:
        description = replace(description, other_host=writes.find_other_host(cluster, driver.worker_id))
    return LaunchDriver(driver.worker_id, driver.process_ref, description, driver.resources)


def launch(cluster: ClusterState, driver: Driver, worker: Worker, now: Now) -> int:
    """Launch a queued driver on a worker, and return the cost in units of the scheduling pass's work budget."""
    cluster.release_reservations(
        *cluster.reservations.list_for_owner(driver.id, "driver"), *cluster.reservations.list_for_owner(driver.id, "next attempt")
    )
    if driver.keeps_capacity_for_restart and driver.claim:
        cluster.restarting[driver.id] = None
    for one in cluster.reservations.list_for_owner(driver.id, "first executor"):
        one.until_s = max(one.until_s, now.boot_s + FIRST_EXECUTOR_S)
        driver.lacks_executors = "spark.executor.cores" not in driver.description.properties
        cluster.spark_driver_started_s[one.request.queue] = now.boot_s
    cluster.dequeue_driver(driver)
    cluster.turns.record_driver_start(driver, cluster.ledger.effective_queue_name(driver))
    cluster.assign_driver_to_worker(driver, worker)
    cluster.transition_driver(driver, DriverEvent.ASSIGNED, now, f"attempt {driver.attempt} assigned to {worker.id}")
    driver.launched_ms = now.wall_ms
    writes.start_record(driver, worker)
    driver.message = ""
    driver.resources = worker.choose_resource_addresses(driver.description.resource_amounts)
    worker.allocate_process_resources(driver.process_ref, *driver.cores_and_memory_mb, driver.resources)
    backoff.mark_as_trial_if_worker_excluded(cluster, worker, driver.process_ref)
    cluster.update_worker_free_capacity(worker)
    cluster.counters["launched_drivers"] += 1
    cluster.queue_outgoing_message(_build_launch_command(cluster, driver))
    return cluster.usage.cost_of_rewriting_record("driver", driver.id)


def make_schedulable(cluster: ClusterState, driver_id: str) -> None:
    """Make a queued driver schedulable."""
    if (driver := cluster.drivers.get(driver_id)) is not None and driver.state.is_queued:
        cluster.enqueue_driver(driver)
