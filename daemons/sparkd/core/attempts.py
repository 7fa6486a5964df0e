"""Tracks the past attempts of drivers, and decides what a queued attempt must wait for.

An attempt is unconfirmed if the leader has replaced it, or has ended its driver, before its worker reported its exit.
An unreachable worker may still run the attempt, so time alone resolves it only if the job has a disconnect timeout (see lost_attempts.py).
"""

from __future__ import annotations

from . import writes
from .effects import EndProcess
from .entities import Application, Attempt, Driver, Worker
from .events import LogsSaved
from .state import ClusterState, exclusive_name_key_or_id
from .states import DriverState, WorkerState
from .values import ApplicationDescription, Now, ProcessRef, ProcessReport

#: A record keeps the first past attempt, this many of the last ones, and all that are unconfirmed.
KEPT = 30
#: The kind of the timer at which the leader gives up an attempt that has a disconnect timeout.
DISCONNECT_TIMER = "disconnect"


def record_past_attempt(cluster: ClusterState, driver: Driver, ended: bool) -> None:
    """Add the current attempt to the past attempts. ended: all its processes are known to have exited."""
    past = (
        *driver.past,
        Attempt(driver.attempt, driver.worker_id, driver.worker_address.rpartition(":")[0], "" if ended else "unconfirmed"),
    )
    driver.past = tuple(one for index, one in enumerate(past) if not 0 < index < len(past) - KEPT or one.end == "unconfirmed")
    _reindex_and_mark_changed(cluster, driver)


def _reindex_and_mark_changed(cluster: ClusterState, driver: Driver) -> None:
    cluster.update_driver_indexes(driver)
    cluster.mark_record_changed("driver", driver.id)


def _confirm_attempt_ended(cluster: ClusterState, driver: Driver, attempt: Attempt, worker: Worker) -> None:
    attempt.end, attempt.worker_id = "", worker.id
    cluster.log_transition(f"driver {driver.id}", driver.state, driver.state, f"attempt {attempt.number} has ended on {worker.id}")
    _reindex_and_mark_changed(cluster, driver)


def record_reported_past_attempt(cluster: ClusterState, worker: Worker, process: ProcessReport) -> None:
    """Confirm the end of a past attempt if this report shows its exit."""
    driver = cluster.find_driver(process.ref.owner)
    attempt = driver.find_past_attempt(process.ref.number) if driver is not None else None
    if driver is None or attempt is None or not attempt.end:
        return
    if process.state != "RUNNING":
        _confirm_attempt_ended(cluster, driver, attempt, worker)
    elif attempt.worker_id != worker.id:  # The worker has a new id, and the attempt must not count as lost with the old id.
        attempt.worker_id = worker.id
        _reindex_and_mark_changed(cluster, driver)


def reconcile_past_attempts(cluster: ClusterState, worker: Worker, reported: set[ProcessRef]) -> None:
    """Resolve the past attempts that a registration omits. A sparkd worker gets a kill request, which also cancels a delayed launch."""
    cluster.unreported.pop(worker.id, None)
    for driver in filter(None, map(cluster.find_driver, sorted(cluster.unconfirmed_on.pop(worker.id, ())))):
        for attempt in driver.past:
            if attempt.end and attempt.worker_id == worker.id and (ref := ProcessRef("driver", driver.id, attempt.number)) not in reported:
                if worker.keeps_process_journal:
                    cluster.queue_outgoing_message(EndProcess(worker.id, ref, "no longer needed"))
                else:
                    _confirm_attempt_ended(cluster, driver, attempt, worker)
        cluster.update_driver_indexes(driver)


def mark_attempts_given_up(cluster: ClusterState, driver: Driver, number: int | None = None) -> None:
    """Treat the unconfirmed attempt with this number as ended. The default is all unconfirmed attempts."""
    for attempt in driver.unconfirmed_attempts:
        if number in (None, attempt.number):
            attempt.end = "given up"
            _reindex_and_mark_changed(cluster, driver)


def lost_attempt_numbers(cluster: ClusterState, driver: Driver) -> list[int]:
    """Return the numbers of a driver's attempts that may still be running on a worker that is DEAD or no longer listed."""
    numbers = []
    for number, worker_id in driver.possibly_running_attempts.items():
        worker = cluster.workers.get(worker_id)
        if worker is None or worker.state is WorkerState.DEAD:
            numbers.append(number)
    return numbers


def count_blocked_exclusive_names(cluster: ClusterState) -> int:
    """Return the number of exclusive names under which no job can run until a lost attempt is resolved.

    A stream that has recovered beside its lost attempt counts only while a replacement waits.
    """
    count = 0
    for holders in cluster.names.values():
        holder = next(iter(holders.values()))
        has_recovered = holder.description.supervise and not holder.state.is_final and holder.state is not DriverState.UNKNOWN
        if lost_attempt_numbers(cluster, holder) and (len(holders) > 1 or not has_recovered):
            count += 1
    return count


def record_saved_logs(cluster: ClusterState, event: LogsSaved) -> None:
    """Record the masters' copy of an attempt's logs."""
    if (driver := cluster.find_driver(event.ref.owner)) and (attempt := driver.find_past_attempt(event.ref.number)):
        attempt.log, attempt.log_bytes = event.sha256, event.size
        _reindex_and_mark_changed(cluster, driver)


def past_attempt_rejection_reason(cluster: ClusterState, description: ApplicationDescription) -> str:
    """Return the reason to reject an application if it belongs to a past attempt, or else ""."""
    driver = cluster.find_driver(description.driver_id)
    if driver is None or (attempt := driver.find_past_attempt(description.attempt)) is None:
        return ""
    # A DStream checkpoint restores the properties of the attempt that wrote it, so a later attempt can present an old number.
    host = description.address.rpartition(":")[0]
    elsewhere = host != attempt.host and any(worker.info.host == host for worker in cluster.workers.values())
    if not driver.state.is_queued and (elsewhere or not attempt.end):
        return ""
    return f"attempt {attempt.number} of {driver.id} was {'ended' if driver.state.is_final else 'replaced'} by the leader"


def block_relaunch_until_executor_exit(cluster: ClusterState, application: Application | None, worker: Worker, ref: ProcessRef) -> None:
    """Make the successor of an application's driver wait for a killed executor, whose tasks may still write."""
    driver = cluster.find_driver(application.description.driver_id) if application is not None else None
    if driver is not None and driver.description.forbids_overlapping_attempts and ref in worker.occupied:
        cluster.stopping[ref] = exclusive_name_key_or_id(driver), worker


def block_relaunch_until_workers_report(cluster: ClusterState) -> None:
    """Make successors wait for the workers of killed executors after a failover, because the executors' exits are not stored."""
    for application in cluster.completed_applications.values():
        if (driver := cluster.find_driver(application.description.driver_id)) and driver.description.forbids_overlapping_attempts:
            for executor in application.ended_executors:
                cluster.unreported.setdefault(executor.worker_id, set()).add(exclusive_name_key_or_id(driver))


def find_start_blocker(cluster: ClusterState, driver: Driver) -> str:
    """Return what must end before a queued driver may start, or ""."""
    if (holders := cluster.exclusive_name_holders(driver)) and holders[0] is not driver:
        return f"{holders[0].id}, which holds its exclusive name"
    if driver.unconfirmed_attempts and driver.description.disconnect_timeout_s is not None:
        return "its previous attempt"
    if driver.backoff_s and any(cluster.is_worker_connected(one.worker_id) for one in driver.unconfirmed_attempts):
        return "its previous attempt"
    if not driver.description.forbids_overlapping_attempts:
        return ""
    own = exclusive_name_key_or_id(driver)
    unreported = (cluster.workers.get(worker_id) for worker_id, keys in cluster.unreported.items() if own in keys)
    stopping = any(key == own and ref in worker.occupied for ref, (key, worker) in cluster.stopping.items())
    if stopping or any(worker and worker.state is not WorkerState.DEAD for worker in unreported):
        return "the previous attempt's executors"
    return ""


def unconfirmed_attempts_warning(driver: Driver) -> str:
    """Return the sentences about a driver's unconfirmed attempts, or ""."""
    if not driver.unconfirmed_attempts:
        return ""
    text = " ".join(
        f"Attempt {one.number} of {driver.id} may still be running on {one.worker_id or 'a worker'}." for one in driver.unconfirmed_attempts
    )
    text += " A worker stops such an attempt as soon as it is connected to the leader."
    if driver.description.exclusive:
        text += f" Until then, the name {driver.description.exclusive!r} stays in use."
    if driver.state.is_final or driver.kill_requested:
        return f"{text} {lost_attempt_advice(driver)}"
    return f"{text} {_format_kill_command_hint('--lost-attempts', driver)} The job then continues, unless a replacement is waiting."


def _format_kill_command_hint(option: str, driver: Driver) -> str:
    return f"If you are sure that the attempt has ended, run `sparkd kill {option} {driver.id}`."


def lost_attempt_advice(driver: Driver) -> str:
    """Return the sentences that say how a lost attempt is given up, and whether the job then runs again."""
    description = driver.description
    blocker = writes.find_repetition_blocker(driver) if driver.should_keep_running else ""
    if description.disconnect_timeout_s is None or driver.doubt:
        if blocker and driver.may_retry:
            return writes.format_give_up_choices(driver)
        if driver.should_keep_running and driver.may_retry:
            return (
                f"{_format_kill_command_hint('--give-up', driver)} That runs the job again; to prevent it, "
                f"run `sparkd kill {driver.id}` first."
            )
        return f"{_format_kill_command_hint('--give-up', driver)} After that command, the job does not run again."
    # The job recovers by itself, so a late `--give-up` would kill its next attempt.
    automatic = f"The leader gives up the attempt {description.disconnect_timeout_s:.10g} s after its worker's last heartbeat."
    outlook = "The job does not run again."
    if driver.reruns_after_lost_attempt and blocker:
        outlook = f"The job then fails instead of running again, because {blocker}."
    elif driver.reruns_after_lost_attempt:
        outlook = f"The job then runs again{', unless its timeout has expired' if description.timeout_s else ''}."
    return f"{automatic} {_format_kill_command_hint('--lost-attempts', driver)} {outlook}"


def exclusive_name_holder_warning(cluster: ClusterState, driver: Driver) -> str:
    """Return why the holder of a driver's exclusive name may not release it without an operator, or ""."""
    holder = next(iter(cluster.exclusive_name_holders(driver)), driver)
    if holder is driver:
        return ""
    if holder.state.is_final or holder.state.is_queued or cluster.is_worker_connected(holder.worker_id):
        text = unconfirmed_attempts_warning(holder)
    else:
        text = f"The worker of {holder.id} is not responding. {lost_attempt_advice(holder)}"
    if text and driver.description.replace and holder.should_keep_running:
        return f"{holder.id} is not replaced yet, because its replacement must wait for a lost attempt. {text}"
    return text


def explain_attempts(cluster: ClusterState, driver: Driver, now: Now) -> list[str]:
    """Return the sentences about a driver's unconfirmed attempts, retries and timeout."""
    description, sentences = driver.description, [unconfirmed_attempts_warning(driver)]
    if description.retries:
        sentences.append(f"It has used {driver.retried or 0} of its {description.retries} retries.")
    if not driver.state.is_final:
        sentences.append(exclusive_name_holder_warning(cluster, driver))
        if description.timeout_s:
            left_s = description.timeout_s - (now.wall_ms - driver.submitted_ms) / 1000
            sentences.append(f"Its timeout expires in {left_s:.0f} s." if left_s > 0 else "Its timeout has expired.")
    return list(filter(None, sentences))
