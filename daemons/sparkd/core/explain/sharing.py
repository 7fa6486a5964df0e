"""The sentences of `sparkd explain` about queues, reservations, preemption, deadlocks and crash loops."""

from __future__ import annotations

from .. import applications, crash_loop
from ..entities import Application, Driver, Worker
from ..resources import Request, build_resource_request, format_resource_amounts
from ..scheduling import admission
from ..scheduling.fit import Obstacle
from ..scheduling.queues import Size
from ..scheduling.reservations import Reservation, Tier
from ..state import ClusterState
from ..values import Now
from . import fit as explain_fit
from . import shortage as explain_shortage
from . import waiting

DEADLOCK_PREVENTION_KEY = "spark.sparkd.deadlockPrevention.enabled"
#: Maximum number of deadlocked drivers, or of reservations, that an explanation lists by id.
NAMED = 5


def explain_driver_scheduling(cluster: ClusterState, driver: Driver, now: Now) -> list[str]:
    """Return the sentences about an active driver's crash loop, its executors, its queue, and a deadlock that affects it."""
    if driver.state.is_final:
        return []
    sentences = _describe_job_reservations(cluster, driver.id, now)
    known = (*cluster.completed_applications.values(), *cluster.applications.values())
    started = [app for app in known if app.description.driver_id == driver.id]
    for app in started[-NAMED:]:
        if not app.executors and (reason := waiting.waiting_reason(cluster, app.id)):
            sentences.append(f"Its application has no executors: {reason}. For details, run `sparkd explain {app.id}`.")
        holders = explain_shortage.explain_blocking_jobs(cluster, app, now.wall_ms)
        if holders:
            sentences.append(holders)
    if warning := explain_fit.driver_cannot_run_warning(cluster, driver, started):
        sentences.append(warning)
    if crash_loop.is_in_crash_loop(driver, now.wall_ms):
        sentences.append("It is in a crash loop: it keeps failing soon after each restart. Check its stderr.")
    stuck = waiting.deadlocked_drivers(cluster)
    affected = driver.state.is_queued or driver in stuck
    return [*sentences, *_describe_queue_usage(cluster, driver, driver.state.is_queued), *(_describe_deadlock(stuck) if affected else ())]


def explain_application_scheduling(cluster: ClusterState, application: Application, now: Now) -> list[str]:
    """Return the sentences about an active application's queue, its preempted executors, and a deadlock that affects it."""
    if application.state.is_final:
        return []
    waits = any((application.id, profile_id) in cluster.demands for profile_id in application.profiles)
    job = cluster.job_of_application(application, application.description.profile.id)
    # The sentence about the waiting executors already names the required and the available Spark versions.
    warning = (
        ""
        if cluster.ledger.evaluate_job_fit(job).obstacle is Obstacle.VERSION
        else explain_fit.application_cannot_run_warning(cluster, application)
    )
    sentences = list(filter(None, (warning, explain_fit.describe_shrunk_executor(cluster, job))))
    sentences += _describe_job_reservations(cluster, application.id, now) + _describe_queue_usage(cluster, application, waits)
    if (
        waits
        and not cluster.policy.queues
        and not cluster.reservations.list_for_owner(application.id)
        and _can_starve_behind_smaller_jobs(cluster, application)
    ):
        sentences.append(
            "Without queues, later applications with smaller executors can keep taking the capacity that becomes free. To reserve a worker"
            " for a waiting application, an operator can define one queue, with `spark_queues: {default: {guarantee: 100}}` in the"
            " inventory or spark.sparkd.queue.default.guarantee=100 on the masters."
        )
    if claimants := [one.preempted_for for one in application.executors.values() if one.preempted_for]:
        sentences.append(
            f"{len(claimants)} of its executors are preempted for queue {', '.join(sorted(set(claimants)))}. They are killed after the"
            f" grace period of {cluster.policy.preemption_grace_s:g} s."
        )
    return sentences + (_describe_deadlock(waiting.deadlocked_drivers(cluster)) if waits and not application.executors else [])


def _can_starve_behind_smaller_jobs(cluster: ClusterState, application: Application) -> bool:
    """Return whether an application has no executors, and needs more of a worker than a running executor would free."""
    request = build_resource_request(
        applications.remaining_executor_demand(cluster, application, application.description.profile.id).min_executor_requirements, ""
    )
    sizes = (
        size for worker in cluster.workers.values() if worker.could_run_request_when_idle(request) for size in worker.occupied.values()
    )
    return (
        not application.executors
        and cluster.capacity.first_fitting_worker_index(request) < 0
        and any(not Size(*one).can_fit_size(request.cores_and_memory) for one in sizes)
    )


def explain_worker_reservations(cluster: ClusterState, worker: Worker) -> list[str]:
    """Return the sentences about the reservations and the preempted executors on a worker."""
    sentences = _format_reservation_list("Capacity is reserved", list(cluster.reservations.list_on_worker(worker.id)))
    executors = [
        executor for ref in worker.occupied if (executor := applications.find_executor_on_worker(cluster, ref, worker)) is not None
    ]
    preempted = sum(bool(executor.preempted_for) for executor in executors)
    return sentences + ([f"{preempted} of its executors are preempted."] if preempted else [])


def _format_reservation_list(introduction: str, reservations: list[Reservation]) -> list[str]:
    named = [str(one) for one in reservations[:NAMED]]
    more = f"; and {len(reservations) - NAMED} more" if len(reservations) > NAMED else ""
    return [f"{introduction}: {'; '.join(named)}{more}."] if named else []


def _describe_job_reservations(cluster: ClusterState, owner: str, now: Now) -> list[str]:
    held = [one for one in cluster.reservations.list_for_owner(owner) if one.tier is not Tier.FREED]
    by_status: dict[str, list[str]] = {}
    for one in held[:NAMED]:
        status = (
            f"waits for {waiting.reservation_status(cluster, one).waits_for}, and expires in {max(0.0, one.until_s - now.boot_s):.0f} s"
        )
        by_status.setdefault(status, []).append(f"{one.request.cores_and_memory} are reserved on {one.worker_id} for the {one.purpose}")
    sentences = [f"{', and '.join(clauses)}. The reservation {status}." for status, clauses in by_status.items()]
    return sentences + ([f"It has {len(held) - NAMED} more reservation(s)."] if len(held) > NAMED else [])


def explain_driver_limits(cluster: ClusterState, driver: Driver) -> list[str]:
    """Explain why a limit, a reservation or deadlock prevention keeps a driver queued. Return nothing if none does."""
    request = cluster.driver_resource_request(driver)
    sentences = explain_queue_limits(cluster, driver.id, request)
    if (
        not sentences
        and cluster.capacity.first_fitting_worker_index(request) >= 0
        and admission.find_worker_index_for_driver(cluster, request, driver) < 0
    ):
        return ["The driver waits for another worker, because its executor needs the only worker that has enough free capacity."]
    if (
        sentences
        or request.executor is None
        or cluster.reservations.list_for_owner(driver.id)
        or not waiting.driver_fits_but_executor_does_not(cluster, request)
    ):
        return sentences
    needs = f", {format_resource_amounts(request.executor.needs)}" if request.executor.needs else ""
    if cluster.ledger.evaluate_job_fit(cluster.job_of_driver(driver)).obstacle is Obstacle.EXECUTOR_SIZE:
        return ["It is queued because no worker is large enough for its executor."]
    return [
        f"The driver fits on a worker, but no capacity would remain for an executor with {request.executor.cores_and_memory}{needs}."
        f" It waits to prevent a deadlock ({DEADLOCK_PREVENTION_KEY}).",
        *_format_reservation_list(
            "The capacity for that executor is reserved", waiting.blocking_reservations(cluster, driver.id, request.executor)
        ),
    ]


def explain_queue_limits(cluster: ClusterState, owner: str, request: Request) -> list[str]:
    """Explain why a request waits for a limit of its queue or for reserved capacity. Otherwise return nothing."""
    match (
        ""
        if cluster.reservations.list_for_owner(owner)
        else admission.find_exceeded_queue_limit(cluster, request, owner in cluster.drivers)
    ):
        case "":
            return _format_reservation_list(
                "The free capacity that it could use is reserved", waiting.blocking_reservations(cluster, owner, request)
            )
        case "drivers":
            return [
                f"Drivers cannot be preempted, so the drivers of the preemptible queue {request.queue} may hold at most"
                f" {admission.driver_capacity_limit(cluster, request.queue)}. Wait for one to finish, or raise the queue's guarantee."
            ]
        case "lacking":
            share = admission.starved_driver_capacity_share(cluster, request.queue)
            ids = [
                one.id
                for one in cluster.drivers.values()
                if one.lacks_executors and cluster.ledger.effective_queue_name(one) == request.queue
            ]
            then = (
                "no Spark driver starts"
                if share > admission.LACKING_MAXIMUM
                else "only one Spark driver per minute starts on idle capacity"
            )
            return [
                f"Running drivers that have no executors or want more hold {share:.0%} of the available capacity: {_format_id_list(ids)}. "
                f"Until they get executors or finish, {then} ({DEADLOCK_PREVENTION_KEY})."
            ]
    usage = cluster.ledger.queue_usage(request.queue)
    maximum = f"the maximum of queue {request.queue}, {usage.maximum}"
    together = "The driver and one executor" if usage.below_maximum.can_fit_size(request.cores_and_memory) else "The request"
    return [f"{together} would exceed {maximum}."]


def _describe_queue_usage(cluster: ClusterState, entity: Driver | Application, waits: bool) -> list[str]:
    if not cluster.policy.queues:
        return []
    ledger = cluster.ledger
    name = ledger.effective_queue_name(entity)
    usage = ledger.queue_usage(name)
    removed = f" because its queue {entity.description.queue} was removed" if entity.description.queue not in ("", name) else ""
    if len(ledger.queues) == 1 and usage.queue.maximum == 100 and not removed:
        return []  # The only queue is the whole cluster.
    sentences = [f"It is in queue {name}{removed}. The queue uses {usage.used}, and is guaranteed {usage.guaranteed}."]
    if waits and usage.underserved:
        borrowers = [one for one in map(ledger.queue_usage, sorted(ledger.queues)) if not one.guaranteed.can_fit_size(one.used)]
        named = [f"{one.queue.name} ({'preemptible' if one.queue.preemptible else 'not preemptible'})" for one in borrowers]
        if named:
            sentences.append(
                f"These queues use more than their guarantee: {', '.join(named)}. Executors are preempted only for a request that fits"
                f" within its own queue's guarantee and has waited for {cluster.policy.reservation_delay_s:g} s. Drivers are never"
                " preempted."
            )
    return sentences


def _describe_deadlock(stuck: list[Driver]) -> list[str]:
    if not stuck:
        return []
    named = _format_id_list([driver.id for driver in stuck])
    return [
        f"Deadlock: {len(stuck)} running driver(s) hold the capacity that their own executors need: {named}. Kill one of them, for"
        f" example with `sparkd kill {stuck[-1].id}`, or add capacity. To prevent this, set the executor size at submission instead of"
        " in the program. The submission then warns if the job cannot run."
    ]


def _format_id_list(ids: list[str]) -> str:
    return ", ".join(ids[:NAMED]) + (f" and {len(ids) - NAMED} more" if len(ids) > NAMED else "")
