"""Checks of leadership and failover time. A check without data fails. No I/O."""

from collections.abc import Sequence

from ....module_utils.observations import Sample, longest_polling_gap_s
from ..records.leader_terms import SILENT_S, Change, find_leader_overlaps, leader_sequence, leaders_at_end
from .evidence import NOBODY, OTHER, SAME, Check, Facts, check_at_most, check_equal

#: The minimum observation time, in seconds, for verifying that there is no leader.
NOBODY_S = 5.0
#: A master counts as down if its status requests keep timing out for more than this many seconds.
ABSENT_S = 3.0
#: The name prefixes of faults that make a leader unreachable without a clean exit.
SILENCING = ("hang-", "partition-", "power-", "freeze-")


def check_longest_polling_gap(facts: Facts) -> Check:
    """Check that the observer process polled every master and ZooKeeper server until the end of the drill, without a long pause."""
    history = facts.poll_history
    sampled: dict[str, Sequence[object]] = {**history.samples, **history.servers}
    unseen = [name for name, samples in sampled.items() if len(samples) < 2]
    # Measure up to the end of the drill, so that an early exit of the polling process also counts as a pause.
    value = None if unseen or not history.samples else longest_polling_gap_s(history, facts.activity_end_time)
    return check_at_most(
        facts, "max_blindness_s", "longest pause of the observer", value, "s", f"no samples of {', '.join(unseen) or 'any master'}"
    )


def check_at_most_one_leader(facts: Facts) -> Check:
    """Check that there was never more than one leader at a time."""
    seen = any(sample.has_known_state for samples in facts.poll_history.samples.values() for sample in samples)
    pairs = find_leader_overlaps(facts.poll_history)
    why = "" if seen else "no master ever responded"
    if pairs:
        one, other = pairs[0]
        why = f"{one.name} and {other.name} led at the same time, {other.end - one.end:.2f} s after a response from {one.name}"
    return check_equal("two_leaders", "times with two leaders", len(pairs) if seen else None, 0, "", why)


def _leaderless_start_time(facts: Facts, gap: Change) -> float:
    """Return the time at which a period without a leader (`gap`) began.

    Normally this is the old leader's last ALIVE response. A paused, partitioned or powered-off leader cannot serve the cluster, but may
    still be seen as ALIVE. For those faults, return the time of the fault if it is earlier.
    """
    course = facts.recorded.course
    silenced = [
        course.step_effect_time(fault)
        for fault in course.injected_faults
        if fault.host == gap.last.name and fault.name.startswith(SILENCING)
    ]
    return float(min([gap.last.begin, *(at for at in silenced[-1:] if at < gap.first.end)]))


def _unexpected_final_leader_error(facts: Facts) -> str:
    """Return an error message if the final leader is not the expected master, or an empty string."""
    ends = facts.expected_outcome.ends
    if ends == NOBODY:
        late = facts.select_leader_samples(since=facts.last_step_end_time - SILENT_S, until=facts.last_step_end_time)
        return f"{late[-1].name} led at the end, but no leader was expected" if late else ""
    leaders = leaders_at_end(facts.poll_history)
    if len(leaders) != 1:
        return f"{' and '.join(leaders) or 'no master'} led at the end"
    if ends == SAME and leaders[0] != facts.original_leader:
        return f"{leaders[0]} led at the end, {facts.original_leader} was expected to"
    if ends == OTHER and leaders[0] == facts.original_leader:
        return f"{facts.original_leader} led at the end, another master was expected to"
    return ""


def check_failover_time(facts: Facts) -> Check:
    """Check the longest time without a leader against its threshold. The time is 0 if the leader did not change."""
    at, value, why = facts.first_fault_time, None, "no leader was seen before and after the fault"
    if at is not None:
        led_before, led_after = facts.select_leader_samples(until=at) or facts.leaderless_periods, facts.select_leader_samples(since=at)
        if facts.expected_outcome.ends == OTHER and facts.first_leader_change is None:
            why = f"no master other than {facts.original_leader} ever reported ALIVE"
        elif not leaders_at_end(facts.poll_history):
            why = "no master led at the end"
        elif facts.expected_outcome.rounds > max(1, len(facts.leaderless_periods)):
            why = f"leadership changed {len(facts.leaderless_periods)} times, but {facts.expected_outcome.rounds} faults were injected"
        elif led_before and led_after:
            value = max((gap.first.end - _leaderless_start_time(facts, gap) for gap in facts.leaderless_periods), default=0.0)
    return check_at_most(facts, "max_failover_s", "without a leader", value, "s", why)


def check_time_until_leader_returns(facts: Facts) -> Check:
    """Check the time from the rollback of the fault until there was a leader again."""
    able, begun, value, why = facts.earliest_election_time, facts.rollback_start_time, None, "no fault was rolled back"
    if able is not None and begun is not None:
        gap = next((gap for gap in reversed(facts.leaderless_periods) if gap.first.end > begun), None)
        why = "there was no leader after the rollback, or leadership was never lost"
        if gap is not None and leaders_at_end(facts.poll_history):
            value = max(0.0, gap.first.end - able)
    return check_at_most(facts, "max_led_again_s", "until a master led again", value, "s", why)


def _seconds_to_first_acceptance(facts: Facts, begin: float, led: float) -> float | None:
    """Return the seconds from `begin` to the first submission that was accepted after `led`, the time at which a new leader took over.

    With the Apache daemons, the submitter waits for each driver to end before it submits again. The part of that wait after `led` does
    not count, unless a master rejected the submission first, which shows that the cluster was not ready during the wait either.
    """
    first = min(
        (one for one in facts.periodic_submissions.acknowledged_submissions if one.end > led), key=lambda one: one.end, default=None
    )
    if first is None:
        return None
    idle_from = max(begin, led, *(one.end for one in facts.periodic_submissions.made if one.begin < first.begin))
    idle = 0.0 if facts.is_sparkd or first.refusals else max(0.0, first.begin - idle_from)
    return max(0.0, first.end - begin - idle)


def check_first_submission_time(facts: Facts) -> Check:
    """Check the time until the new leader accepted a submission. With several leader changes, the longest time counts."""
    why, found = "the new leader accepted no submission", list[float | None]()
    if facts.expected_outcome.outage:
        again = [gap.first.begin for gap in facts.leaderless_periods if gap.first.end > (facts.rollback_start_time or 0.0)]
        found = (
            [_seconds_to_first_acceptance(facts, facts.earliest_election_time, again[-1])]
            if again and facts.earliest_election_time is not None
            else []
        )
    elif facts.leaderless_periods:
        found = [
            _seconds_to_first_acceptance(facts, _leaderless_start_time(facts, gap), gap.first.begin) for gap in facts.leaderless_periods
        ]
    elif facts.first_fault_time is not None and facts.expected_outcome.ends != OTHER:
        found, why = (
            [_seconds_to_first_acceptance(facts, facts.first_fault_time, facts.first_fault_time)],
            "no submission was accepted after the fault",
        )
    known = [one for one in found if one is not None]
    value = max(known) if known and len(known) == len(found) else None
    return check_at_most(facts, "max_first_submission_s", "until a submission was accepted", value, "s", why)


def check_leader_change_count(facts: Facts) -> Check:
    """Check that the leader changed as often as expected, and that the expected master was the leader at the end."""
    least, most = facts.expected_outcome.changes
    text, wanted = "leader changes", str(least) if least == most else f"{least} to {most}"
    at = facts.first_fault_time
    if at is None or not facts.select_leader_samples(until=at):
        return Check("leader_changes", text, None, wanted, "", False, "no leader was seen before the fault")
    names = leader_sequence(facts.poll_history, at)
    count = len(names) - 1
    why = _unexpected_final_leader_error(facts)
    if not least <= count <= most:
        why = f"{' -> '.join(names)}: {count}, {wanted} expected"
    return Check("leader_changes", text, count, wanted, "", not why, why)


def check_leader_unchanged(facts: Facts) -> Check:
    """Check that the same master remained the only leader throughout the drill, without being re-elected (same epoch)."""
    at, name = facts.first_fault_time, facts.original_leader
    text = f"samples in which {name} was not the only leader"
    samples = facts.poll_history.samples.get(name, [])
    before = [sample for sample in samples if sample.is_alive and at is not None and sample.end <= at]
    after = [sample for sample in samples if sample.has_known_state and at is not None and sample.begin > at]
    if at is None or not before or len(after) < 2:
        return check_equal("latch_untouched", text, None, 0, "", f"{name} was not ALIVE before the fault, or did not respond after it")
    # The epoch is a number that increases with each election. It is fetched by a separate request, which can time out. A sample without an
    # epoch therefore does not count as a new election.
    term = next((sample.epoch for sample in reversed(before) if sample.epoch is not None), None)
    wrong = [sample for sample in after if not sample.is_alive or (None not in (term, sample.epoch) and sample.epoch != term)]
    others = [sample for sample in facts.select_leader_samples(since=at) if sample.name != name]
    if facts.is_sparkd and not (wrong or others) and (term is None or all(sample.epoch is None for sample in after)):
        return check_equal("latch_untouched", text, None, 0, "", f"{name} did not report its epoch both before and after the fault")
    first = min([*wrong, *others], key=lambda sample: sample.begin, default=None)
    why = f"{first.name} reported {_describe_state(first)} {first.end - at:.2f} s after the fault" if first else ""
    return check_equal("latch_untouched", text, len(wrong) + len(others), 0, "", why)


def _describe_state(sample: Sample) -> str:
    word = sample.status or "no state (connection refused)"
    return word if sample.epoch is None else f"{word} in epoch {sample.epoch}"


def _find_return_to_standby(samples: list[Sample], since: float) -> Sample | None:
    """Return the first poll of a master's final, uninterrupted period as STANDBY. Return None if it is not STANDBY at the end.

    Only polls after `since` count. Polls that time out interrupt the period only if the timeouts last for more than ABSENT_S seconds.
    """
    first: Sample | None = None
    silent_from: float | None = None
    for sample in samples:
        if sample.end <= since:
            continue
        if sample.status == "STANDBY":
            first, silent_from = first or sample, None
        elif sample.has_known_state:
            first, silent_from = None, None
        else:
            silent_from = sample.begin if silent_from is None else silent_from
            if sample.end - silent_from > ABSENT_S:
                first = None
    return first


def _expected_standbys(facts: Facts) -> list[str]:
    """Return the masters that must be STANDBY at the end of the drill.

    They are the original leader and every master whose host had a fault. The master that leads at the end is excluded.
    """
    masters = facts.poll_history.samples
    hit = [fault.host for fault in facts.recorded.course.injected_faults if fault.host in masters]
    leading = leaders_at_end(facts.poll_history)
    if facts.expected_outcome.ends == OTHER and facts.expected_outcome.rounds == 1:
        # The original leader must come back as STANDBY even if the fault was injected on another host.
        hit.append(facts.original_leader)
    return sorted({name for name in hit or [facts.original_leader] if leading != [name]})


def check_standby_return_time(facts: Facts) -> Check:
    """Check the time until every master affected by the fault had returned to STANDBY and stayed in that state."""
    names, times, missing = _expected_standbys(facts), [], []
    for name in names:
        since = _standby_recovery_start_time(facts, name)
        sample = None if since is None else _find_return_to_standby(facts.poll_history.samples.get(name, []), since)
        if sample is None or since is None:
            missing.append(name)
        else:
            times.append(sample.end - since)
    value = max(times) if times and not missing else None
    why = f"not STANDBY at the end: {', '.join(missing)}" if missing else "no master was affected"
    text = f"until {' and '.join(names) or 'the affected master'} {'were' if len(names) > 1 else 'was'} back as STANDBY"
    return check_at_most(facts, "max_standby_back_s", text, value, "s", why)


def _standby_recovery_start_time(facts: Facts, name: str) -> float | None:
    """Return the time from which a master's return to STANDBY is measured.

    If the drill rolled back a fault on the master's host, this is the time of the rollback. Otherwise it is when the master went down.
    """
    course = facts.recorded.course
    faults = [fault for fault in course.injected_faults if fault.host == name]
    undone = [step for step in course.successful_rollbacks if step.host == name]
    since: float | None = course.step_effect_time(faults[-1]) if faults else facts.worker_recovery_start_time
    if faults and undone:
        since = course.rollback_time(undone[-1])
    elif name == facts.original_leader and facts.first_leader_change is not None and facts.expected_outcome.rounds == 1:
        since = facts.first_leader_change.last.begin
    return since


def check_first_response_is_standby(facts: Facts) -> Check:
    """Check that the old leader reported STANDBY, and not ALIVE, in its first response after the fault.

    Only requests sent after the fault took effect count, because an earlier request may have been answered before the fault.
    """
    fault_done, begun, name = facts.fault_injection_end_time, facts.rollback_start_time, facts.original_leader
    text = f"first state of {name} after the rollback"
    if fault_done is None or begun is None:
        return check_equal("first_word_standby", text, None, "STANDBY", "", "no fault was rolled back")
    answers = (sample for sample in facts.poll_history.samples.get(name, []) if sample.status is not None)
    first = next((sample for sample in answers if sample.begin > fault_done and sample.end > begun), None)
    value = first.status if first else None
    return check_equal("first_word_standby", text, value, "STANDBY", "", "" if first else f"{name} never responded again")


def check_old_leader_ends_as_standby(facts: Facts) -> Check:
    """Check that the old leader's final state was STANDBY."""
    answers = [sample for sample in facts.poll_history.samples.get(facts.original_leader, []) if sample.has_known_state]
    after = [sample for sample in answers if facts.first_fault_time is not None and sample.begin > facts.first_fault_time]
    value = (after[-1].status or "no response") if after else None
    return check_equal(
        "old_leader_standby", f"final state of {facts.original_leader}", value, "STANDBY", "", "" if after else "it never responded again"
    )


def check_no_leader_during_outage(facts: Facts) -> Check:
    """Check that no master reported ALIVE during the outage.

    The period starts when the old leader must have stepped down, and ends when the fault is rolled back.
    """
    done, text = facts.fault_injection_end_time, "ALIVE responses during the outage"
    if done is None or not facts.select_leader_samples(until=facts.first_fault_time):
        return check_equal("nobody_leads", text, None, 0, "", "no fault was injected, or there was no leader before it")
    until = facts.last_step_end_time if facts.rollback_start_time is None else facts.rollback_start_time
    since = done + (facts.bounds["max_step_down_s"] or 0.0)
    sampled = [
        sample for samples in facts.poll_history.samples.values() for sample in samples if sample.begin > since and sample.end <= until
    ]
    alive = [sample for sample in sampled if sample.is_alive]
    if not sampled or until - since < NOBODY_S:
        return check_equal(
            "nobody_leads", text, None, 0, "", f"observed for {max(0.0, until - since):.1f} s, but {NOBODY_S:g} s are needed"
        )
    why = f"{alive[0].name} reported ALIVE {alive[0].end - done:.1f} s after the fault" if alive else ""
    return check_equal("nobody_leads", text, len(alive), 0, "", why)
