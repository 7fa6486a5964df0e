"""The sentences of `sparkd explain` about queues, reservations, preemption, deadlocks and crash loops."""

from __future__ import annotations

from .. import applications, crash_loop
from ..entities import Application, Driver, Worker
from ..resources import Request, in_words, request_of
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


def about_driver(cluster: ClusterState, driver: Driver, now: Now) -> list[str]:
    """Return the sentences about an active driver's crash loop, its executors, its queue, and a deadlock that affects it."""
    if driver.state.final:
        return []
    sentences = _own_reservations(cluster, driver.id, now)
    known = (*cluster.completed_applications.values(), *cluster.applications.values())
    started = [app for app in known if app.description.driver_id == driver.id]
    for app in started[-NAMED:]:
        if not app.executors and (reason := waiting.reason(cluster, app.id)):
            sentences.append(f"Its application has no executors: {reason}. For details, run `sparkd explain {app.id}`.")
        holders = explain_shortage.holders_sentence(cluster, app, now.wall_ms)
        if holders:
            sentences.append(holders)
    if warning := explain_fit.driver_warning(cluster, driver, started):
        sentences.append(warning)
    if crash_loop.in_crash_loop(driver, now.wall_ms):
        sentences.append("It is in a crash loop: it keeps failing soon after each restart. Check its stderr.")
    stuck = waiting.deadlocked_drivers(cluster)
    affected = driver.state.queued or driver in stuck
    return [*sentences, *_usage(cluster, driver, driver.state.queued), *(_deadlock(stuck) if affected else ())]


def about_application(cluster: ClusterState, application: Application, now: Now) -> list[str]:
    """Return the sentences about an active application's queue, its preempted executors, and a deadlock that affects it."""
    if application.state.final:
        return []
    waits = any((application.id, profile_id) in cluster.demands for profile_id in application.profiles)
    job = cluster.job_of_application(application, application.description.profile.id)
    # The sentence about the waiting executors already names the required and the available Spark versions.
    warning = "" if cluster.ledger.fit(job).obstacle is Obstacle.VERSION else explain_fit.application_warning(cluster, application)
    sentences = list(filter(None, (warning, explain_fit.shrink_note(cluster, job))))
    sentences += _own_reservations(cluster, application.id, now) + _usage(cluster, application, waits)
    if waits and not cluster.policy.queues and not cluster.reservations.of(application.id) and _can_be_overtaken(cluster, application):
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
    return sentences + (_deadlock(waiting.deadlocked_drivers(cluster)) if waits and not application.executors else [])


def _can_be_overtaken(cluster: ClusterState, application: Application) -> bool:
    """Return whether an application has no executors, and needs more of a worker than a running executor would free."""
    request = request_of(applications.demand(cluster, application, application.description.profile.id).shape, "")
    sizes = (size for worker in cluster.workers.values() if worker.could_run(request) for size in worker.occupied.values())
    return not application.executors and cluster.capacity.first(request) < 0 and any(not Size(*one).covers(request.size) for one in sizes)


def about_worker(cluster: ClusterState, worker: Worker) -> list[str]:
    """Return the sentences about the reservations and the preempted executors on a worker."""
    sentences = _listed("Capacity is reserved", list(cluster.reservations.on(worker.id)))
    executors = [executor for ref in worker.occupied if (executor := applications.executor_at(cluster, ref, worker)) is not None]
    preempted = sum(bool(executor.preempted_for) for executor in executors)
    return sentences + ([f"{preempted} of its executors are preempted."] if preempted else [])


def _listed(introduction: str, reservations: list[Reservation]) -> list[str]:
    named = [str(one) for one in reservations[:NAMED]]
    more = f"; and {len(reservations) - NAMED} more" if len(reservations) > NAMED else ""
    return [f"{introduction}: {'; '.join(named)}{more}."] if named else []


def _own_reservations(cluster: ClusterState, owner: str, now: Now) -> list[str]:
    held = [one for one in cluster.reservations.of(owner) if one.tier is not Tier.FREED]
    by_status: dict[str, list[str]] = {}
    for one in held[:NAMED]:
        status = (
            f"waits for {waiting.reservation_status(cluster, one).waits_for}, and expires in {max(0.0, one.until_s - now.boot_s):.0f} s"
        )
        by_status.setdefault(status, []).append(f"{one.request.size} are reserved on {one.worker_id} for the {one.purpose}")
    sentences = [f"{', and '.join(clauses)}. The reservation {status}." for status, clauses in by_status.items()]
    return sentences + ([f"It has {len(held) - NAMED} more reservation(s)."] if len(held) > NAMED else [])


def driver_limits(cluster: ClusterState, driver: Driver) -> list[str]:
    """Explain why a limit, a reservation or deadlock prevention keeps a driver queued. Return nothing if none does."""
    request = cluster.requirements(driver)
    sentences = queue_limits(cluster, driver.id, request)
    if not sentences and cluster.capacity.first(request) >= 0 and admission.driver_slot(cluster, request, driver) < 0:
        return ["The driver waits for another worker, because its executor needs the only worker that has enough free capacity."]
    if sentences or request.executor is None or cluster.reservations.of(driver.id) or not waiting.lacks_executor_capacity(cluster, request):
        return sentences
    needs = f", {in_words(request.executor.needs)}" if request.executor.needs else ""
    if cluster.ledger.fit(cluster.job_of(driver)).obstacle is Obstacle.EXECUTOR_SIZE:
        return ["It is queued because no worker is large enough for its executor."]
    return [
        f"The driver fits on a worker, but no capacity would remain for an executor with {request.executor.size}{needs}."
        f" It waits to prevent a deadlock ({DEADLOCK_PREVENTION_KEY}).",
        *_listed("The capacity for that executor is reserved", waiting.blocking_reservations(cluster, driver.id, request.executor)),
    ]


def queue_limits(cluster: ClusterState, owner: str, request: Request) -> list[str]:
    """Explain why a request waits for a limit of its queue or for reserved capacity. Otherwise return nothing."""
    match "" if cluster.reservations.of(owner) else admission.exceeded_limit(cluster, request, owner in cluster.drivers):
        case "":
            return _listed("The free capacity that it could use is reserved", waiting.blocking_reservations(cluster, owner, request))
        case "drivers":
            return [
                f"Drivers cannot be preempted, so the drivers of the preemptible queue {request.queue} may hold at most"
                f" {admission.driver_limit(cluster, request.queue)}. Wait for one to finish, or raise the queue's guarantee."
            ]
        case "lacking":
            share = admission.lacking_share(cluster, request.queue)
            ids = [one.id for one in cluster.drivers.values() if one.lacks_executors and cluster.ledger.queue_of(one) == request.queue]
            then = (
                "no Spark driver starts"
                if share > admission.LACKING_MAXIMUM
                else "only one Spark driver per minute starts on idle capacity"
            )
            return [
                f"Running drivers that have no executors or want more hold {share:.0%} of the available capacity: {_named(ids)}. Until they"
                f" get executors or finish, {then} ({DEADLOCK_PREVENTION_KEY})."
            ]
    usage = cluster.ledger.usage(request.queue)
    maximum = f"the maximum of queue {request.queue}, {usage.maximum}"
    together = "The driver and one executor" if usage.below_maximum.covers(request.size) else "The request"
    return [f"{together} would exceed {maximum}."]


def _usage(cluster: ClusterState, entity: Driver | Application, waits: bool) -> list[str]:
    if not cluster.policy.queues:
        return []
    ledger = cluster.ledger
    name = ledger.queue_of(entity)
    usage = ledger.usage(name)
    removed = f" because its queue {entity.description.queue} was removed" if entity.description.queue not in ("", name) else ""
    if len(ledger.queues) == 1 and usage.queue.maximum == 100 and not removed:
        return []  # The only queue is the whole cluster.
    sentences = [f"It is in queue {name}{removed}. The queue uses {usage.used}, and is guaranteed {usage.guaranteed}."]
    if waits and usage.underserved:
        borrowers = [one for one in map(ledger.usage, sorted(ledger.queues)) if not one.guaranteed.covers(one.used)]
        named = [f"{one.queue.name} ({'preemptible' if one.queue.preemptible else 'not preemptible'})" for one in borrowers]
        if named:
            sentences.append(
                f"These queues use more than their guarantee: {', '.join(named)}. Executors are preempted only for a request that fits"
                f" within its own queue's guarantee and has waited for {cluster.policy.reservation_delay_s:g} s. Drivers are never"
                " preempted."
            )
    return sentences


def _deadlock(stuck: list[Driver]) -> list[str]:
    if not stuck:
        return []
    named = _named([driver.id for driver in stuck])
    return [
        f"Deadlock: {len(stuck)} running driver(s) hold the capacity that their own executors need: {named}. Kill one of them, for"
        f" example with `sparkd kill {stuck[-1].id}`, or add capacity. To prevent this, set the executor size at submission instead of"
        " in the program. The submission then warns if the job cannot run."
    ]


def _named(ids: list[str]) -> str:
    return ", ".join(ids[:NAMED]) + (f" and {len(ids) - NAMED} more" if len(ids) > NAMED else "")
