"""Checks of submissions in cluster mode: each driver ran once, and the cluster reports its actual state. No I/O."""

from itertools import pairwise

from ....module_utils.drills.records.submissions import RUNS_S, SLACK_S, Run, Submission, Submissions
from ..records.drivers import OUTAGE, QUEUED, SUPERVISED
from ..steps.drivers import SUPERVISED_S
from .evidence import Check, Facts, abbreviate_name_list, check_at_most, check_equal

#: The outage_submissions check fails unless at least this many submissions were sent while there was no leader. The minimum is lower for
#: the Apache daemons because the drill submits to them less often.
SENT_SPARKD, SENT_APACHE = 3, 1
#: The queued_kept check needs at least this many queued drivers to verify their order.
QUEUED_LEAST = 2


def check_submissions_acknowledged(facts: Facts) -> Check:
    """Check that a master acknowledged every submission, before and after the fault.

    With the Apache daemons, a submission does not count as failed if the master died before responding, because its outcome is unknown.
    With sparkd there is no such exception, because the client retries the request under the same ID.
    """
    at, made = facts.first_fault_time, facts.periodic_submissions.made
    failed = [one for one in made if not one.driver and (facts.is_sparkd or not one.unknown)]
    text = f"submissions that were not acknowledged, of {len(made)}"
    if failed:
        return check_equal("submissions_failed", text, len(failed), 0, "", f"{len(failed)} failed, the first: {failed[0].error}")
    # The check needs a submission that was sent after the fault. The drill always sends one extra submission at its end (`new_submission`).
    # With sparkd, a regular submission is required in addition. With the Apache daemons, submissions are rare, so the extra one is enough.
    new = facts.recorded.new_submission if facts.is_sparkd else None
    if at is None or not any(one.end <= at for one in made) or not any(one.begin > at for one in made if one != new):
        return check_equal("submissions_failed", text, None, 0, "", "no submissions both before and after the fault")
    return check_equal("submissions_failed", text, 0, 0, "")


def _build_submission_check(facts: Facts, name: str, text: str, wrong: list[str], known: bool = True) -> Check:
    """Return a check that passes if the list of problem submissions (`wrong`) is empty.

    The check fails for lack of data if no submission was acknowledged, or if the driver list is unavailable (`known` is false).
    """
    count = len(facts.periodic_submissions.acknowledged_submissions)
    value = len(wrong) if count and known else None
    why = abbreviate_name_list(wrong) if wrong else "no submission was acknowledged" if not count else "the driver list is unavailable"
    return check_equal(name, f"{text}, of {count}", value, 0, "", why)


def check_no_submissions_lost(facts: Facts) -> Check:
    """Check that every acknowledged submission ran."""
    return _build_submission_check(
        facts, "submissions_lost", "acknowledged submissions that never ran", facts.periodic_submissions.never_run_submission_keys()
    )


def check_no_duplicate_runs(facts: Facts) -> Check:
    """Check that no submission ran more than once."""
    return _build_submission_check(
        facts, "submissions_twice", "submissions that ran more than once", facts.periodic_submissions.duplicated_submission_keys()
    )


def check_submissions_finished(facts: Facts) -> Check:
    """Check that every submission that started also finished, unless the cluster reported that it did not."""
    return _build_submission_check(
        facts,
        "submissions_unfinished",
        "submissions that started but did not finish",
        facts.periodic_submissions.unfinished_submission_keys(),
    )


def check_reported_driver_states(facts: Facts) -> Check:
    """Check that the cluster reported FINISHED for exactly those submissions that ran to completion."""
    of = facts.periodic_submissions
    cut = any(of.was_driver_killed_by_fault(one) for one in of.acknowledged_submissions)
    text = "submissions reported in the wrong state" if cut else "submissions not reported as FINISHED"
    return _build_submission_check(facts, "states_wrong", text, of.describe_wrong_states(), of.drivers is not None)


def check_submit_time_after_recovery(facts: Facts) -> Check:
    """Check how long a submission that was sent after the recovery took to be accepted, including client startup.

    Its driver must also run exactly once and finish.
    """
    one = facts.recorded.new_submission
    runs = facts.recorded.runs.get(one.key, []) if one else []
    why = "no new submission was sent" if one is None else one.error or "the driver did not run exactly once and finish"
    value = one.end - one.begin if one is not None and one.driver and len(runs) == 1 and runs[0].end is not None else None
    return check_at_most(facts, "max_new_submission_s", "until a new submission was accepted", value, "s", why)


def _submissions_in_category(facts: Facts, part: str) -> Submissions:
    """Return the drill's submissions of one category (`part`, such as queued or supervised), with their outcomes."""
    made = facts.recorded.work.parts.get(part, [])
    runs = {one.key: facts.recorded.runs[one.key] for one in made if one.key in facts.recorded.runs}
    lasts_s = SUPERVISED_S if part == SUPERVISED else RUNS_S
    return Submissions(made, runs, facts.recorded.drivers, facts.worker_interruptions, facts.recorded.course.wall_offset, lasts_s)


def check_submissions_during_outage(facts: Facts) -> Check:
    """Check that every submission that was sent while there was no leader either ran once or was rejected."""
    of, window = _submissions_in_category(facts, OUTAGE), facts.confirmed_leaderless_interval
    sent = [one for one in of.made if window is not None and window[0] < one.begin < window[1]]
    text = f"submissions without a leader that were lost, ran twice or hung, of {len(sent)}"
    least = SENT_SPARKD if facts.is_sparkd else SENT_APACHE
    if len(sent) < least:
        return check_equal("outage_submissions", text, None, 0, "", f"{len(sent)} were sent during the outage, at least {least} are needed")
    found = (
        ("never ran", of.never_run_submission_keys()),
        ("did not finish", of.unfinished_submission_keys()),
        ("ran twice", of.duplicated_submission_keys()),
    )
    bad = {key: what for what, keys in found for key in keys}
    bad |= {one.key: "got no response" for one in of.made if one.unknown and not one.driver}
    wrong = [f"{key} {what}" for key, what in bad.items()]
    return check_equal("outage_submissions", text, len(wrong), 0, "", abbreviate_name_list(wrong))


def _supervised_attempt_problems(of: Submissions, one: Submission, followed: str) -> list[str]:
    """Return a message for each problem with the attempts of a supervised driver. Each restart of the driver is a new attempt.

    The driver's final state comes from the leader's driver list. If the driver is not listed, `followed` is used instead: the last state
    that the submitting script recorded.
    """
    tries = sorted(of.runs.get(one.key, []), key=lambda run: run.begin)
    wrong = []
    for before, after in pairwise(tries):
        over = _run_failure_time(of, before)
        if over is None:
            wrong.append(f"the attempt on {before.host} was relaunched on {after.host} for no reason")
        elif over > after.begin + SLACK_S:
            wrong.append(f"the attempt on {after.host} started before the attempt on {before.host} ended")
    ended = [run for run in tries if run.end is not None]
    if len(ended) != 1 or tries[-1] is not ended[0]:
        wrong.append(f"{len(ended)} attempts finished, but only the last attempt should")
    driver, cut = of.find_driver(one), sum(of.was_run_killed_by_fault(run) for run in tries)
    if driver is not None and driver.attempt is not None and driver.attempt <= cut:
        wrong.append(f"the cluster counts {driver.attempt} attempts, but {cut} were interrupted")
    # The Apache daemons relaunch the driver under a new ID and leave the original in RELAUNCHING.
    state = driver.state if driver else followed
    if state not in ("FINISHED", "RELAUNCHING"):
        wrong.append(f"the cluster reports the driver as {state}")
    return wrong


def _run_failure_time(of: Submissions, run: Run) -> float | None:
    """Return the time at which one run of a supervised driver failed or lost its worker, or None if neither happened.

    Only these two events justify a relaunch of the driver.
    """
    hit = [cut.begin for cut in of.cuts if cut.host == run.host and of.had_fault_during_run(run)]
    over: float | None = min(hit, default=None) if run.failed is None else run.failed
    return over


def check_supervised_driver_restarts(facts: Facts) -> Check:
    """Check that the supervised driver was restarted when its worker was lost, ran one attempt at a time, and succeeded once."""
    of = _submissions_in_category(facts, SUPERVISED)
    tries = [run for one in of.acknowledged_submissions for run in of.runs.get(one.key, [])]
    text = f"errors in {len(tries)} attempts of a supervised driver"
    if len(tries) < 2:
        return check_equal("supervised_attempts", text, None, 0, "", f"{len(tries)} attempts were recorded, at least two are needed")
    if not any(of.was_run_killed_by_fault(run) for run in tries):
        return check_equal("supervised_attempts", text, None, 0, "", "no attempt was interrupted by the loss of its worker")
    states = facts.recorded.work.states
    wrong = [
        what
        for one in of.acknowledged_submissions
        for what in _supervised_attempt_problems(of, one, states.get(str(one.driver), "not listed"))
    ]
    return check_equal("supervised_attempts", text, len(wrong), 0, "", "; ".join(wrong))


def check_queued_drivers_survived(facts: Facts) -> Check:
    """Check that every driver that was queued when the leader died kept its queue position, and ran once when capacity became free."""
    of, work = _submissions_in_category(facts, QUEUED), facts.recorded.work
    text = f"queued drivers that were lost, ran twice or out of order, of {len(of.made)}"
    offset = facts.recorded.course.wall_offset
    if len(of.acknowledged_submissions) < QUEUED_LEAST or work.released is None or offset is None:
        why = f"{len(of.acknowledged_submissions)} drivers were queued" + (
            "" if work.released is not None else ", and capacity was never freed"
        )
        return check_equal("queued_kept", text, None, 0, "", why)
    wrong, latest = [], 0.0
    for one in of.acknowledged_submissions:
        runs, driver = of.runs.get(one.key, []), of.find_driver(one)
        state = driver.state if driver else work.states.get(str(one.driver), "not listed")
        if state != "FINISHED":
            wrong.append(f"{one.key} {state}")
        elif len(runs) != 1 or runs[0].end is None:
            wrong.append(f"{one.key} ran {len(runs)} times" + (" and did not finish" if runs else ""))
        elif runs[0].begin - offset < work.released - 1.0:
            wrong.append(f"{one.key} ran before capacity was freed")
        elif runs[0].begin < latest:
            wrong.append(f"{one.key} ran out of order")
        latest = max([latest, *(run.begin for run in runs)])
    return check_equal("queued_kept", text, len(wrong), 0, "", abbreviate_name_list(wrong))
