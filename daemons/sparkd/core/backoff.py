"""Back-off after processes fail at startup: decides which applications avoid which workers, and for how long.

When an executor fails at startup, either the application or the worker may be at fault. The application therefore avoids that worker for
an increasing period, and gets a replacement elsewhere immediately.

A worker is excluded from scheduling for all applications in two cases. Either the worker reports that it cannot start a process, or no
executor stays running on it although the same applications run well on other workers. After a waiting period, which grows with each
exclusion, the worker gets one trial process. If that process runs successfully, the exclusion ends. With separate users,
the failures must belong to two users, because one user can make processes fail at will.

This state is kept in memory only, so a new leader starts without it.
"""

from __future__ import annotations

from .effects import NotifyExclusion
from .entities import Application, Exclusion, Executor, Hold, Worker
from .ownership import run_as_user_name
from .resources import count_addresses, has_enough_resources, to_hashable_amounts
from .state import FIRST_EXCLUSION_S, ClusterState
from .states import ExecutorState, WorkerState
from .values import Now, ProcessRef, ResourceProfile

#: An executor is considered stable after it has run for this many seconds.
LASTING_S = 10.0
#: Maximum time, in seconds, for which a worker is excluded from scheduling. The first exclusion lasts FIRST_EXCLUSION_S (see state.py), and
#: each consecutive exclusion is twice as long.
EXCLUSION_MAX_S = 300.0
#: Maximum exclusion, in seconds, when only one application has failed on the worker. Other applications may still be able to use it.
EXCLUSION_SINGLE_APP_MAX_S = 30.0
#: A worker is excluded from scheduling after this many executors have failed at startup on it. A failure counts only if the same
#: application runs successfully on other workers. A worker that has a long-running executor (see `is_executor_stable`) is not excluded.
EXCLUSION_THRESHOLD = 3
#: How long an application avoids a worker after a startup failure: initial seconds, growth factor, and maximum seconds.
HOLD_S, GROWTH, HOLD_MAX_S = 1.0, 1.5, 60.0
#: After a startup failure, an application avoids the worker for a period that grows with each failure. The failure count is reset this many
#: seconds after that period ends.
FORGET_S = 600.0
#: A special key in `Worker.doubts`, which counts executor startup failures by (application id, profile id). When an application finishes,
#: its failures are moved to this key if it ran successfully on other workers. Those failures then still count against the worker.
PROVEN = ("", 0)


def is_executor_stable(executor: Executor, now: Now) -> bool:
    """Return whether an executor is stable, that is, it has been running for at least LASTING_S."""
    runs = executor.state in (ExecutorState.RUNNING, ExecutorState.DECOMMISSIONED)
    return runs and now.wall_ms - executor.launched_ms >= LASTING_S * 1000


def backoff_delay_s(times: int) -> float:
    """Return the back-off in seconds after `times` consecutive failures."""
    return min(HOLD_S * GROWTH ** min(times - 1, 30), HOLD_MAX_S)


# --- workers


def exclude_worker(cluster: ClusterState, worker: Worker, why: str, now: Now, max_s: float = EXCLUSION_MAX_S, user: str = "") -> None:
    """Exclude a worker from scheduling for a limited time. Each consecutive exclusion lasts twice as long, up to `max_s` seconds.

    If the worker's current exclusion period has not expired yet, only update the reason. `user` owns the failed process.
    """
    previous, worker.failed_user = worker.failed_user, run_as_user_name(user)
    if cluster.policy.separate_users and previous in ("", worker.failed_user):
        return
    before = worker.aside
    if worker.info.decommissioned:
        return  # A decommissioned worker gets no work anyway, and it rejects pending launches by design.
    if before is not None and not before.open:
        before.why = why
        return
    worker.aside = Exclusion(why, before.times + 1 if before is not None else 1)
    for_s = min(FIRST_EXCLUSION_S * 2 ** min(worker.aside.times - 1, 10), max_s)
    cluster.deadlines.set_deadline(("worker", worker.id, 0), now.boot_s + for_s)
    cluster.log_transition(f"worker {worker.id}", worker.state, worker.state, f"excluded for {for_s:g} s: {why}")
    cluster.queue_outgoing_message(NotifyExclusion(worker.id, why))
    cluster.update_worker_free_capacity(worker)


def end_worker_exclusion(cluster: ClusterState, worker: Worker, why: str) -> None:
    """End a worker's exclusion and reset its failure counts."""
    worker.doubts.clear()
    worker.failed_user = ""
    if worker.aside is None:
        return
    worker.aside = None
    cluster.deadlines.cancel_deadline(("worker", worker.id, 0))
    cluster.log_transition(f"worker {worker.id}", worker.state, worker.state, f"no longer excluded: {why}")
    cluster.queue_outgoing_message(NotifyExclusion(worker.id, ""))
    cluster.update_worker_free_capacity(worker)


def end_exclusion_or_allow_trial(cluster: ClusterState, worker_id: str) -> None:
    """Handle the expired timer of a worker that is excluded from scheduling after failed process starts.

    An excluded worker must run one trial process before it gets normal work again. If a trial process is running on the worker, end the
    exclusion. If none is running, allow the scheduler to launch one.
    """
    worker = cluster.workers.get(worker_id)
    if worker is None or worker.aside is None:
        return
    if worker.aside.trial in worker.occupied:
        end_worker_exclusion(cluster, worker, f"{worker.aside.trial} has run on this worker for {LASTING_S:g} s")
        return
    worker.aside.open = True
    cluster.update_worker_free_capacity(worker)


def mark_as_trial_if_worker_excluded(cluster: ClusterState, worker: Worker, ref: ProcessRef) -> None:
    """If the worker is excluded from scheduling, record this launch as the trial process that tests whether the worker has recovered.

    Call this before the worker's capacity is updated.
    """
    if worker.aside is not None:
        worker.aside.trial = ref
        cluster.deadlines.cancel_deadline(("worker", worker.id, 0))


def start_trial_timer(cluster: ClusterState, worker: Worker, ref: ProcessRef, now: Now) -> None:
    """Handle a report that the process `ref` has started.

    If `ref` was launched to test a worker that is excluded from scheduling, set a timer that ends the exclusion after LASTING_S seconds.
    """
    if worker.aside is not None and worker.aside.trial == ref:
        cluster.deadlines.set_deadline(("worker", worker.id, 0), now.boot_s + LASTING_S)


def record_successful_run(cluster: ClusterState, worker: Worker | None, ref: ProcessRef) -> None:
    """Handle a report that the process `ref` ran successfully.

    If `ref` was launched to test a worker that is excluded from scheduling, end the exclusion.
    """
    if worker is not None:
        worker.failed_user = ""
    if worker is not None and worker.aside is not None and worker.aside.trial == ref:
        end_worker_exclusion(cluster, worker, f"{ref} ran successfully on this worker")


# --- applications


def record_startup_failure(
    cluster: ClusterState, application: Application, executor: Executor, now: Now, why: str, own_fault: bool = False
) -> None:
    """Handle an executor's startup failure: make the application avoid the worker, and exclude the worker if it is at fault."""
    key = (executor.worker_id, executor.profile_id)
    application.holds = {known: hold for known, hold in application.holds.items() if now.boot_s < hold.until_s + FORGET_S}
    if key in application.holds and now.boot_s < application.holds[key].until_s:
        return  # Executors that were launched together count as one failure.
    times = application.holds[key].times + 1 if key in application.holds else 1
    application.holds[key] = Hold(times, now.boot_s + backoff_delay_s(times))
    worker = cluster.workers.get(executor.worker_id)
    if worker is None or own_fault:
        return
    owner = (application.id, executor.profile_id)
    worker.doubts[owner] = worker.doubts.get(owner, 0) + 1
    if any(is_executor_stable(one, now) for one in _executors_on_worker(cluster, worker)):
        worker.doubts.clear()
        return
    worker.doubts = {owner: count for owner, count in worker.doubts.items() if owner == PROVEN or owner[0] in cluster.applications}
    proven = {
        owner: count
        for owner, count in worker.doubts.items()
        if owner == PROVEN or _is_stable_on_other_worker(cluster, owner, worker.id, now)
    }
    if sum(proven.values()) >= (EXCLUSION_THRESHOLD if worker.aside is None else 1):
        cause = f"executors fail at startup on this worker but run on others; last failure: {why or 'no error message'}"
        max_s = EXCLUSION_MAX_S if len(proven) > 1 else EXCLUSION_SINGLE_APP_MAX_S
        exclude_worker(cluster, worker, cause, now, max_s, application.description.owner)


def _executors_on_worker(cluster: ClusterState, worker: Worker) -> list[Executor]:
    found = []
    for ref in worker.occupied:
        application = cluster.applications.get(ref.owner) if ref.kind == "executor" else None
        executor = application.executors.get(ref.number) if application is not None else None
        if executor is not None:
            found.append(executor)
    return found


def _is_stable_on_other_worker(cluster: ClusterState, owner: tuple[str, int], worker_id: str, now: Now) -> bool:
    executors = cluster.applications[owner[0]].executors.values()
    return any(one.profile_id == owner[1] and one.worker_id != worker_id and is_executor_stable(one, now) for one in executors)


def keep_failures_blamed_on_workers(cluster: ClusterState, application: Application) -> None:
    """Keep a finished application's executor startup failures on record for the workers on which they happened.

    A failure is kept only if the application has running executors on other workers, which suggests that the worker was at fault.
    """
    for worker_id, profile_id in application.holds:
        worker = cluster.workers.get(worker_id)
        failed = worker.doubts.pop((application.id, profile_id), 0) if worker is not None else 0
        ran = any(
            one.profile_id == profile_id and one.worker_id != worker_id and one.state is ExecutorState.RUNNING
            for one in application.executors.values()
        )
        if worker is not None and failed and ran:
            worker.doubts[PROVEN] = worker.doubts.get(PROVEN, 0) + failed


def worker_avoidance_deadline_s(application: Application, profile_id: int, worker_id: str, now: Now) -> float | None:
    """Return the time (Now.boot_s) until which an application avoids a worker, or None if it does not avoid the worker."""
    hold = application.holds.get((worker_id, profile_id))
    return hold.until_s if hold is not None and hold.until_s > now.boot_s else None


def has_recently_failed_on_worker(application: Application, profile_id: int, worker_id: str, now: Now) -> bool:
    """Return whether an application's executors have recently failed at startup on a worker."""
    hold = application.holds.get((worker_id, profile_id))
    return hold is not None and now.boot_s < hold.until_s + FORGET_S


def _is_worker_large_enough(worker: Worker, profile: ResourceProfile) -> bool:
    fits = (worker.info.cores >= (profile.cores or 1), worker.info.memory_mb >= profile.memory_mb)
    return all(fits) and has_enough_resources(count_addresses(worker.info.resources), to_hashable_amounts(profile.resource_amounts))


def is_application_at_fault(cluster: ClusterState, application: Application) -> bool:
    """Return whether executor startup failures should be blamed on the application instead of on a worker.

    The application is at fault if its executors failed on several workers, or if no other worker is left to try.
    """
    tried = {worker_id for worker_id, _ in application.holds}
    if len(tried) > 1:
        return True
    line = application.description.spark_line
    return not any(
        worker.connected
        and worker.state is WorkerState.ALIVE
        and not worker.info.ailment
        and worker.id not in tried
        and (not line or line in worker.versions_and_features)
        and any(_is_worker_large_enough(worker, application.effective_resource_profile(one)) for one in application.profiles)
        for worker in cluster.workers.values()
    )
