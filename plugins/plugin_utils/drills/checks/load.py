"""Checks of the test application, the spark-shells and a new application. A check without data fails. No I/O."""

from dataclasses import replace

from ....module_utils.observations import longest_job_stall_s
from .evidence import Check, Facts, check_at_most, check_equal
from .workers import unexpectedly_lost_executors

#: At least this many jobs must complete while the cluster has no leader. Fewer jobs would not show that applications keep running.
GOES_ON_JOBS = 2


def check_no_jobs_failed(facts: Facts) -> Check:
    """Check that every job of the test application succeeded, before and after the fault."""
    at, jobs = facts.first_fault_time, facts.recorded_test_jobs.jobs
    failed = [job for job in jobs if not job.ok]
    text = f"jobs failed of {len(jobs)}"
    if failed:
        return check_equal("jobs_failed", text, len(failed), 0, "", f"{len(failed)} failed, the first: {failed[0].error}")
    if at is None or not any(job.end <= at for job in jobs) or not any(job.begin > at for job in jobs):
        return check_equal("jobs_failed", "jobs failed", None, 0, "", "jobs did not run both before and after the fault")
    return check_equal("jobs_failed", text, 0, 0, "")


def check_jobs_run_without_leader(facts: Facts) -> Check:
    """Check that the test application's jobs kept succeeding while there was no leader."""
    text, window = "jobs failed while there was no leader", facts.confirmed_leaderless_interval
    if window is None:
        return check_equal("running_goes_on", text, None, 0, "", "no period without a leader was observed")
    jobs = [job for job in facts.recorded_test_jobs.jobs if job.end > window[0] and job.begin < window[1]]
    failed = [job for job in jobs if not job.ok]
    if failed:
        return check_equal("running_goes_on", text, len(failed), 0, "", f"the first: {failed[0].error}")
    within = [job for job in jobs if job.begin > window[0] and job.end < window[1]]
    if len(within) < GOES_ON_JOBS:
        return check_equal("running_goes_on", text, None, 0, "", f"only {len(within)} jobs completed in {window[1] - window[0]:.1f} s")
    return check_equal("running_goes_on", f"{text}, of {len(within)}", 0, 0, "")


def check_longest_job_stall(facts: Facts) -> Check:
    """Check the longest time in which the test application finished no job against its threshold."""
    at = facts.first_fault_time
    jobs = facts.recorded_test_jobs.jobs
    if at is not None and facts.plan.get("stage"):
        # The drill itself held a job until the fault, so the stall counts from the fault.
        jobs = [replace(job, end=max(job.end, at)) for job in jobs]
    value = None if at is None else longest_job_stall_s(jobs, at, facts.job_evaluation_end_time)
    return check_at_most(facts, "max_job_stall_s", "longest time without a finished job", value, "s", "no job before the fault")


def check_new_app_registration_time(facts: Facts) -> Check:
    """Check how long an application that was started after the recovery took to register. Its job must also succeed."""
    load = facts.recorded.newcomer
    right = [job for job in load.jobs if job.ok]
    wrong = [job for job in load.jobs if not job.ok]
    value = load.registered_s if right and not wrong else None
    why = f"its job failed: {wrong[0].error}" if wrong else "the application was not accepted or ran no job"
    return check_at_most(facts, "max_new_application_s", "until a new application was accepted", value, "s", why)


def check_new_application_rejected(facts: Facts) -> Check:
    """Check that an application that was started while there was no leader could not register with any master."""
    text, load = "jobs of a new application while there was no leader", facts.recorded.newcomer
    if facts.recorded.newcomer_begun is None:
        return check_equal("newcomer_refused", text, None, 0, "", "no new application was started")
    window = facts.confirmed_leaderless_interval
    if window is None or not window[0] < facts.recorded.newcomer_begun < window[1]:
        return check_equal("newcomer_refused", text, None, 0, "", "the application did not start during the outage")
    accepted = load.app is not None
    why = f"it was accepted as {load.app}" if accepted else ""
    return check_equal("newcomer_refused", text, len(load.jobs) + (accepted and not load.jobs), 0, "", why)


def check_shell_commands_succeeded(facts: Facts) -> Check:
    """Check that every spark-shell command returned the correct result, before and after the fault."""
    at, shells = facts.first_fault_time, facts.recorded.shells
    made = sum(len(one.answers) for one in shells.values())
    text = f"failed spark-shell commands, of {made}"
    wrong = [f"spark-shell ({name}): {one.lost or answer}" for name, one in shells.items() for answer in one.failure_messages()]
    if wrong:
        return check_equal("shell_answers_failed", text, len(wrong), 0, "", f"{len(wrong)} failed, the first: {wrong[0]}")
    idle = [
        name
        for name, one in shells.items()
        if at is None or not one.successful_commands_before(at) or not one.successful_commands_after(at)
    ]
    if idle or not shells:
        why = f"spark-shell ({' and '.join(idle)}) did not respond both before and after the fault" if idle else "no spark-shell ran"
        return check_equal("shell_answers_failed", text, None, 0, "", why)
    return check_equal("shell_answers_failed", text, 0, 0, "")


def check_shell_sessions_survived(facts: Facts) -> Check:
    """Check that each spark-shell kept its Spark session, its application, and its executors on hosts that had no fault."""
    at, shells = facts.first_fault_time, facts.recorded.shells
    # `kept` is the leader's application list at the end of the drill, before the cleanup. A later list could be empty: the cleanup may
    # restart the master, and in recovery mode NONE a restarted master has lost all applications.
    listed, kept = (
        facts.listed_application_ids(at),
        facts.listed_application_ids(min(facts.job_evaluation_end_time, facts.activity_end_time)),
    )
    broken = []
    for name, one in shells.items():
        before, after = (one.successful_commands_before(at), one.successful_commands_after(at)) if at is not None else ([], [])
        if not before or not after:
            broken.append(f"{name}: not seen before and after the fault")
        elif any((answer.session, answer.app) != (before[-1].session, before[-1].app) for answer in after):
            broken.append(f"{name}: the session or application changed")
        elif before[-1].app not in listed:
            broken.append(f"{name}: {before[-1].app} is not registered with this cluster")
        elif before[-1].app not in kept:
            broken.append(f"{name}: the leader had removed {before[-1].app} by the end")
        elif lost := {gone for answer in after for gone in unexpectedly_lost_executors(facts, before[-1].executors, answer.executors)}:
            broken.append(f"{name}: its executors {', '.join(sorted(lost))} were lost")
    text = f"spark-shell sessions lost, of {len(shells)}"
    if not shells:
        return check_equal("shell_sessions_lost", text, None, 0, "", "no spark-shell ran")
    return check_equal("shell_sessions_lost", text, len(broken), 0, "", "; ".join(broken))


def check_shell_response_time(facts: Facts) -> Check:
    """Check the time until every spark-shell had completed a command that was entered after the fault."""
    at, shells = facts.first_fault_time, facts.recorded.shells
    first = [
        one.successful_commands_after(at)[0].end - at for one in shells.values() if at is not None and one.successful_commands_after(at)
    ]
    value = max(first) if first and len(first) == len(shells) else None
    return check_at_most(
        facts, "max_shell_answer_s", "until each spark-shell ran a new command", value, "s", "a spark-shell never responded"
    )
