"""Checks of workers, executors and resource usage. A check without data fails. No I/O."""

from collections.abc import Collection, Mapping
from dataclasses import replace

from ....module_utils.observations import Job, Sample
from ..records.leader_terms import leader_terms
from .evidence import Check, Facts, abbreviate_name_list, check_at_most, check_equal

#: The name prefixes of faults that stop only the worker daemon. With sparkd, its executors and drivers keep running.
OF_WORKERS = ("kill-worker-", "restart-worker-")


def check_worker_return_time(facts: Facts) -> Check:
    """Check the time until the leader listed all workers as ALIVE and continued to do so."""
    since, text = facts.worker_recovery_start_time, f"until all {facts.expected_worker_count} workers were back"
    value, why = None, f"fewer than {facts.expected_worker_count} workers were alive at the end"
    if since is None or not facts.expected_worker_count:
        return check_at_most(facts, "max_workers_back_s", text, None, "s", "no fault was injected, or no worker is expected")
    first: Sample | None = None
    for sample in facts.select_leader_samples():
        if sample.begin <= since:
            continue
        first = (first or sample) if sample.alive_workers >= facts.expected_worker_count else None
    if first is not None:
        value = max(0.0, first.end - since)
    return check_at_most(facts, "max_workers_back_s", text, value, "s", why)


def check_workers_stayed_registered(facts: Facts) -> Check:
    """Check that the leader always listed all workers that had no fault. A new leader has max_workers_back_s to list them."""
    names = facts.plan.get("workers")
    known = [str(name) for name in names] if isinstance(names, list | tuple) else []
    left = len(set(known) - facts.expected_outcome.lost_on) if known else facts.expected_worker_count
    grace_s = facts.bounds["max_workers_back_s"] or 0.0
    at, text = facts.first_fault_time, f"times with fewer than {left} workers"
    moments: list[Sample] = []
    checked = 0
    for run in leader_terms(facts.poll_history):
        new = at is not None and run[0].begin > at
        below = False
        for sample in run:
            if at is None or sample.begin <= at or (new and sample.begin <= run[0].begin + grace_s):
                continue
            checked += 1
            if sample.alive_workers < left and not below:
                moments.append(sample)
            below = sample.alive_workers < left
    if not checked or not left:
        return check_equal("workers_same", text, None, 0, "", "no master led long enough after the fault to count its workers")
    first = moments[0] if moments else None
    why = f"{first.name} listed {first.alive_workers} {first.end - (at or 0.0):.1f} s after the fault" if first else ""
    return check_equal("workers_same", text, len(moments), 0, "", why)


def _samples_without_drivers(facts: Facts) -> list[Sample]:
    """Return the polls of the leader that show no running or queued drivers. In these polls, all resource usage belongs to applications."""
    return [sample for sample in facts.poll_history.alive_samples() if sample.drivers == 0]


def _unrelated_workload_ids(facts: Facts) -> list[str]:
    """Return the IDs of applications and drivers that ran on the cluster but were not started by the drill.

    The result is always empty for the lab, the container cluster that is used only for tests.
    """
    if facts.plan.get("lab", True):
        return []
    recorded = facts.recorded
    own = {recorded.load.app, recorded.newcomer.app, *(answer.app for shell in recorded.shells.values() for answer in shell.answers)}
    counted = recorded.wordcount.sessions if recorded.wordcount else frozenset()
    own |= {name.removeprefix("app ") for name in counted if name.startswith("app ")}
    apps = {app for sample in facts.poll_history.alive_samples() for app in sample.apps} | {
        str(app["id"]) for app in recorded.before.get("apps", ())
    }
    return sorted(apps - own) + [str(driver["id"]) for driver in recorded.before.get("drivers") or ()]


def _check_usage_unchanged(facts: Facts, what: str, text: str, unit: str) -> Check:
    """Check that the cores or memory (`what`) in use at the end equal the usage before the fault.

    If workloads that do not belong to the drill were running, they may explain a difference. The failure is then marked as allowed.
    """
    check = _compare_resource_usage(facts, what, text, unit)
    if check.ok or not (others := _unrelated_workload_ids(facts)):
        return check
    return replace(check, allowed=True, why=f"{check.why}; other workloads were running: {abbreviate_name_list(others)}")


def _compare_resource_usage(facts: Facts, what: str, text: str, unit: str) -> Check:
    """Compare the cores or memory (`what`) in use at the end of the drill with the usage before the fault.

    Usage is only comparable if the same applications are running. The final usage is compared with the last poll before the fault that
    listed the same applications. If the drill's applications have already stopped, it is compared with the status report from before the
    drill.
    """
    at, name = facts.first_fault_time, f"{what}_same"
    before: dict[frozenset[str], int] = {}
    report = facts.recorded.before
    if "apps" in report and report.get(what) is not None and not report.get("drivers"):
        before[frozenset(str(app["id"]) for app in report["apps"])] = int(report[what])
    quiet = _samples_without_drivers(facts)
    for sample in quiet:
        if at is not None and sample.end <= at and (sample.apps or not before):
            before[sample.apps] = getattr(sample, what)
    settled = facts.recovery_complete_time
    after = [sample for sample in quiet if settled is not None and sample.begin > settled and sample.apps in before]
    last = facts.poll_history.alive_samples()[-1:]
    if not after or not last:
        return check_equal(name, text, None, None, unit, "no samples before and after the fault had the same applications and no drivers")
    if last[0].drivers or last[0].end - after[-1].end > STALE_S:
        held = f"{last[0].drivers} drivers" if last[0].drivers else "different applications"
        return check_equal(name, text, None, before[after[-1].apps], unit, f"{held} were still active at the end")
    return check_equal(name, text, getattr(after[-1], what), before[after[-1].apps], unit)


#: The resource usage at the end is compared only if it was sampled at most this many seconds before the end of the drill.
STALE_S = 15.0


def check_core_usage_unchanged(facts: Facts) -> Check:
    """Check that as many cores were in use at the end as before the fault."""
    return _check_usage_unchanged(facts, "cores_used", "cores in use at the end", "")


def check_memory_usage_unchanged(facts: Facts) -> Check:
    """Check that as much memory was in use at the end as before the fault."""
    return _check_usage_unchanged(facts, "memory_used_mb", "memory in use at the end", "MiB")


def _jobs_and_pre_fault_executors(facts: Facts) -> tuple[list[Job], Mapping[str, str] | None]:
    """Return the jobs that recorded the application's executors, and the executors of the last such job before the fault (or None)."""
    at, seen = facts.first_fault_time, [job for job in facts.recorded_test_jobs.jobs if job.executors is not None]
    return seen, next((job.executors for job in reversed(seen) if at is not None and job.end <= at), None)


def check_executors_replaced(facts: Facts) -> Check:
    """Check that the leader detected the lost worker, and replaced its executors on other hosts before the worker returned."""
    at, text = facts.first_fault_time, "executors on other hosts before the worker was back"
    back = min(facts.worker_restart_times, default=None)
    seen, before = _jobs_and_pre_fault_executors(facts)
    if at is None or back is None or not before:
        return check_equal("work_moved", text, None, None, "", "no worker was down, or no executors were seen before the fault")
    if not any(facts.is_executor_loss_expected(place) for place in before.values()):
        return check_equal("work_moved", text, None, len(before), "", "no executor ran on the lost host before the fault")
    left = facts.expected_worker_count - len(facts.expected_outcome.lost_on)
    if not any(at < sample.begin and sample.end <= back and sample.alive_workers <= left for sample in facts.select_leader_samples()):
        return check_equal("work_moved", text, None, len(before), "", f"the leader always listed more than {left} workers")
    last = next((job.executors or {} for job in reversed(seen) if at < job.begin and job.end <= back), {})
    there = [place for place in last.values() if facts.is_executor_loss_expected(place)]
    why = f"{len(there)} were still listed on the lost host" if there else ""
    return check_equal("work_moved", text, None if there else len(last), len(before), "", why)


def check_lost_task_restart_time(facts: Facts) -> Check:
    """Check the time until all tasks that were lost with the worker had restarted on other hosts."""
    at, text = facts.first_fault_time, "until lost tasks ran elsewhere"
    begun = [
        when
        for job in facts.recorded_test_jobs.jobs
        for host, when in job.begun_again
        if at is not None and when > at and facts.is_executor_loss_expected(host)
    ]
    value = max(begun) - at if begun and at is not None else None
    return check_at_most(facts, "max_lost_tasks_s", text, value, "s", "no task was on the lost host")


def check_blocked_fetch_time(facts: Facts) -> Check:
    """Check the time until all tasks that fetched shuffle data from the lost host were unblocked."""
    at = facts.first_fault_time
    ends = [end for job in facts.recorded_test_jobs.jobs for end in job.failed_fetches]
    value = max(ends) - at if ends and at is not None else None
    return check_at_most(facts, "max_blocked_fetch_s", "until blocked fetches failed", value, "s", "no task fetched from the lost host")


def unexpectedly_lost_executors(facts: Facts, before: Collection[str], after: Collection[str]) -> list[str]:
    """Return the addresses of executors that disappeared from unaffected hosts."""
    return sorted(place for place in set(before) - set(after) if not facts.is_executor_loss_expected(place))


def check_no_executors_lost(facts: Facts) -> Check:
    """Check that the test application kept all its executors on hosts that had no fault."""
    at, text = facts.first_fault_time, "executors lost"
    seen, before = _jobs_and_pre_fault_executors(facts)
    after = [job.executors for job in seen if at is not None and job.begin > at]
    if not before or not after:
        return check_equal("executors_lost", text, None, 0, "", "executors not seen before and after the fault")
    kept = {name: place for name, place in before.items() if not facts.is_executor_loss_expected(place)}
    if not kept:
        return check_equal("executors_lost", text, None, 0, "", "no executor ran on a surviving host")
    # `hit` has the hosts on which only the worker daemon was restarted, so their executors must survive. If such a host had no executor,
    # the drill tested nothing, and the check fails.
    hit = {one.host for one in facts.recorded.course.injected_faults if one.name.startswith(OF_WORKERS)} - facts.expected_outcome.lost_on
    if bare := sorted(hit - {facts.inventory_name_for_address(place) for place in kept.values()}):
        return check_equal("executors_lost", text, None, 0, "", f"no executor ran on the affected worker {abbreviate_name_list(bare)}")
    lost = {name for alive in after for name in kept if name not in (alive or {})}
    text = f"executors lost of {len(kept)}" + (" on surviving hosts" if len(kept) < len(before) else "")
    why = f"lost: {', '.join(f'{name} on {kept[name]}' for name in sorted(lost))}"
    return check_equal("executors_lost", text, len(lost), 0, "", why)
