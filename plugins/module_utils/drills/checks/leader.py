"""Checks of leadership and failover time. A check without data fails. No I/O."""

from __future__ import annotations

from collections.abc import Sequence

from ansible_collections.spark_ha.standalone.plugins.module_utils.drills.checks.evidence import (
    NOBODY,
    OTHER,
    SAME,
    Check,
    Facts,
    at_most,
    equal,
)
from ansible_collections.spark_ha.standalone.plugins.module_utils.drills.records.leader_terms import (
    SILENT_S,
    Change,
    leaders_at_end,
    overlaps,
    succession,
)
from ansible_collections.spark_ha.standalone.plugins.module_utils.observations import Sample, longest_blindness_s

#: The minimum observation time, in seconds, for verifying that there is no leader.
NOBODY_S = 5.0
#: A master counts as down if its status requests keep timing out for more than this many seconds.
ABSENT_S = 3.0
#: The name prefixes of faults that make a leader unreachable without a clean exit.
SILENCING = ("hang-", "partition-", "power-", "freeze-")


def watched(facts: Facts) -> Check:
    """Check that the observer process polled every master and ZooKeeper server until the end of the drill, without a long pause."""
    history = facts.history
    sampled: dict[str, Sequence[object]] = {**history.samples, **history.servers}
    unseen = [name for name, samples in sampled.items() if len(samples) < 2]
    # Measure up to the end of the drill, so that an early exit of the polling process also counts as a pause.
    value = None if unseen or not history.samples else longest_blindness_s(history, facts.over)
    return at_most(
        facts, "max_blindness_s", "longest pause of the observer", value, "s", f"no samples of {', '.join(unseen) or 'any master'}"
    )


def one_leader(facts: Facts) -> Check:
    """Check that there was never more than one leader at a time."""
    seen = any(sample.told for samples in facts.history.samples.values() for sample in samples)
    pairs = overlaps(facts.history)
    why = "" if seen else "no master ever responded"
    if pairs:
        one, other = pairs[0]
        why = f"{one.name} and {other.name} led at the same time, {other.end - one.end:.2f} s after a response from {one.name}"
    return equal("two_leaders", "times with two leaders", len(pairs) if seen else None, 0, "", why)


def _began(facts: Facts, gap: Change) -> float:
    """Return the time at which a period without a leader (`gap`) began.

    Normally this is the old leader's last ALIVE response. A paused, partitioned or powered-off leader cannot serve the cluster, but may
    still be seen as ALIVE. For those faults, return the time of the fault if it is earlier.
    """
    course = facts.recorded.course
    silenced = [course.moment(fault) for fault in course.faults if fault.host == gap.last.name and fault.name.startswith(SILENCING)]
    return float(min([gap.last.begin, *(at for at in silenced[-1:] if at < gap.first.end)]))


def _wrong_end(facts: Facts) -> str:
    """Return an error message if the final leader is not the expected master, or an empty string."""
    ends = facts.expect.ends
    if ends == NOBODY:
        late = facts.alive(since=facts.steps_end - SILENT_S, until=facts.steps_end)
        return f"{late[-1].name} led at the end, but no leader was expected" if late else ""
    leaders = leaders_at_end(facts.history)
    if len(leaders) != 1:
        return f"{' and '.join(leaders) or 'no master'} led at the end"
    if ends == SAME and leaders[0] != facts.victim:
        return f"{leaders[0]} led at the end, {facts.victim} was expected to"
    if ends == OTHER and leaders[0] == facts.victim:
        return f"{facts.victim} led at the end, another master was expected to"
    return ""


def failover(facts: Facts) -> Check:
    """Check the longest time without a leader against its threshold. The time is 0 if the leader did not change."""
    at, value, why = facts.fault_at, None, "no leader was seen before and after the fault"
    if at is not None:
        led_before, led_after = facts.alive(until=at) or facts.gaps, facts.alive(since=at)
        if facts.expect.ends == OTHER and facts.change is None:
            why = f"no master other than {facts.victim} ever reported ALIVE"
        elif not leaders_at_end(facts.history):
            why = "no master led at the end"
        elif facts.expect.rounds > max(1, len(facts.gaps)):
            why = f"leadership changed {len(facts.gaps)} times, but {facts.expect.rounds} faults were injected"
        elif led_before and led_after:
            value = max((gap.first.end - _began(facts, gap) for gap in facts.gaps), default=0.0)
    return at_most(facts, "max_failover_s", "without a leader", value, "s", why)


def led_again(facts: Facts) -> Check:
    """Check the time from the rollback of the fault until there was a leader again."""
    able, begun, value, why = facts.able_at, facts.healing_from, None, "no fault was rolled back"
    if able is not None and begun is not None:
        gap = next((gap for gap in reversed(facts.gaps) if gap.first.end > begun), None)
        why = "there was no leader after the rollback, or leadership was never lost"
        if gap is not None and leaders_at_end(facts.history):
            value = max(0.0, gap.first.end - able)
    return at_most(facts, "max_led_again_s", "until a master led again", value, "s", why)


def _accepted(facts: Facts, begin: float, led: float) -> float | None:
    """Return the seconds from `begin` to the first submission that was accepted after `led`, the time at which a new leader took over.

    With the Apache daemons, the submitter waits for each driver to end before it submits again. The part of that wait after `led` does
    not count, unless a master rejected the submission first, which shows that the cluster was not ready during the wait either.
    """
    first = min((one for one in facts.submissions.acknowledged if one.end > led), key=lambda one: one.end, default=None)
    if first is None:
        return None
    idle_from = max(begin, led, *(one.end for one in facts.submissions.made if one.begin < first.begin))
    idle = 0.0 if facts.sparkd or first.refusals else max(0.0, first.begin - idle_from)
    return max(0.0, first.end - begin - idle)


def first_submission(facts: Facts) -> Check:
    """Check the time until the new leader accepted a submission. With several leader changes, the longest time counts."""
    why, found = "the new leader accepted no submission", list[float | None]()
    if facts.expect.outage:
        again = [gap.first.begin for gap in facts.gaps if gap.first.end > (facts.healing_from or 0.0)]
        found = [_accepted(facts, facts.able_at, again[-1])] if again and facts.able_at is not None else []
    elif facts.gaps:
        found = [_accepted(facts, _began(facts, gap), gap.first.begin) for gap in facts.gaps]
    elif facts.fault_at is not None and facts.expect.ends != OTHER:
        found, why = [_accepted(facts, facts.fault_at, facts.fault_at)], "no submission was accepted after the fault"
    known = [one for one in found if one is not None]
    value = max(known) if known and len(known) == len(found) else None
    return at_most(facts, "max_first_submission_s", "until a submission was accepted", value, "s", why)


def leader_changes(facts: Facts) -> Check:
    """Check that the leader changed as often as expected, and that the expected master was the leader at the end."""
    least, most = facts.expect.changes
    text, wanted = "leader changes", str(least) if least == most else f"{least} to {most}"
    at = facts.fault_at
    if at is None or not facts.alive(until=at):
        return Check("leader_changes", text, None, wanted, "", False, "no leader was seen before the fault")
    names = succession(facts.history, at)
    count = len(names) - 1
    why = _wrong_end(facts)
    if not least <= count <= most:
        why = f"{' -> '.join(names)}: {count}, {wanted} expected"
    return Check("leader_changes", text, count, wanted, "", not why, why)


def latch_untouched(facts: Facts) -> Check:
    """Check that the same master remained the only leader throughout the drill, without being re-elected (same epoch)."""
    at, name = facts.fault_at, facts.victim
    text = f"samples in which {name} was not the only leader"
    samples = facts.history.samples.get(name, [])
    before = [sample for sample in samples if sample.alive and at is not None and sample.end <= at]
    after = [sample for sample in samples if sample.told and at is not None and sample.begin > at]
    if at is None or not before or len(after) < 2:
        return equal("latch_untouched", text, None, 0, "", f"{name} was not ALIVE before the fault, or did not respond after it")
    # The epoch is a number that increases with each election. It is fetched by a separate request, which can time out. A sample without an
    # epoch therefore does not count as a new election.
    term = next((sample.epoch for sample in reversed(before) if sample.epoch is not None), None)
    wrong = [sample for sample in after if not sample.alive or (None not in (term, sample.epoch) and sample.epoch != term)]
    others = [sample for sample in facts.alive(since=at) if sample.name != name]
    if facts.sparkd and not (wrong or others) and (term is None or all(sample.epoch is None for sample in after)):
        return equal("latch_untouched", text, None, 0, "", f"{name} did not report its epoch both before and after the fault")
    first = min([*wrong, *others], key=lambda sample: sample.begin, default=None)
    why = f"{first.name} reported {_describe_state(first)} {first.end - at:.2f} s after the fault" if first else ""
    return equal("latch_untouched", text, len(wrong) + len(others), 0, "", why)


def _describe_state(sample: Sample) -> str:
    word = sample.status or "no state (connection refused)"
    return word if sample.epoch is None else f"{word} in epoch {sample.epoch}"


def _returned(samples: list[Sample], since: float) -> Sample | None:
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
        elif sample.told:
            first, silent_from = None, None
        else:
            silent_from = sample.begin if silent_from is None else silent_from
            if sample.end - silent_from > ABSENT_S:
                first = None
    return first


def _came_back(facts: Facts) -> list[str]:
    """Return the masters that must be STANDBY at the end of the drill.

    They are the original leader and every master whose host had a fault. The master that leads at the end is excluded.
    """
    masters = facts.history.samples
    hit = [fault.host for fault in facts.recorded.course.faults if fault.host in masters]
    leading = leaders_at_end(facts.history)
    if facts.expect.ends == OTHER and facts.expect.rounds == 1:
        # The original leader must come back as STANDBY even if the fault was injected on another host.
        hit.append(facts.victim)
    return sorted({name for name in hit or [facts.victim] if leading != [name]})


def standby_back(facts: Facts) -> Check:
    """Check the time until every master affected by the fault had returned to STANDBY and stayed in that state."""
    names, times, missing = _came_back(facts), [], []
    for name in names:
        since = _hit_at(facts, name)
        sample = None if since is None else _returned(facts.history.samples.get(name, []), since)
        if sample is None or since is None:
            missing.append(name)
        else:
            times.append(sample.end - since)
    value = max(times) if times and not missing else None
    why = f"not STANDBY at the end: {', '.join(missing)}" if missing else "no master was affected"
    text = f"until {' and '.join(names) or 'the affected master'} {'were' if len(names) > 1 else 'was'} back as STANDBY"
    return at_most(facts, "max_standby_back_s", text, value, "s", why)


def _hit_at(facts: Facts, name: str) -> float | None:
    """Return the time from which a master's return to STANDBY is measured.

    If the drill rolled back a fault on the master's host, this is the time of the rollback. Otherwise it is when the master went down.
    """
    course = facts.recorded.course
    faults = [fault for fault in course.faults if fault.host == name]
    undone = [step for step in course.undone if step.host == name]
    since: float | None = course.moment(faults[-1]) if faults else facts.workers_from
    if faults and undone:
        since = course.undone_at(undone[-1])
    elif name == facts.victim and facts.change is not None and facts.expect.rounds == 1:
        since = facts.change.last.begin
    return since


def first_word_standby(facts: Facts) -> Check:
    """Check that the old leader reported STANDBY, and not ALIVE, in its first response after the fault.

    Only requests sent after the fault took effect count, because an earlier request may have been answered before the fault.
    """
    fault_done, begun, name = facts.faults_done, facts.healing_from, facts.victim
    text = f"first state of {name} after the rollback"
    if fault_done is None or begun is None:
        return equal("first_word_standby", text, None, "STANDBY", "", "no fault was rolled back")
    answers = (sample for sample in facts.history.samples.get(name, []) if sample.status is not None)
    first = next((sample for sample in answers if sample.begin > fault_done and sample.end > begun), None)
    value = first.status if first else None
    return equal("first_word_standby", text, value, "STANDBY", "", "" if first else f"{name} never responded again")


def old_leader_standby(facts: Facts) -> Check:
    """Check that the old leader's final state was STANDBY."""
    answers = [sample for sample in facts.history.samples.get(facts.victim, []) if sample.told]
    after = [sample for sample in answers if facts.fault_at is not None and sample.begin > facts.fault_at]
    value = (after[-1].status or "no response") if after else None
    return equal("old_leader_standby", f"final state of {facts.victim}", value, "STANDBY", "", "" if after else "it never responded again")


def nobody_leads(facts: Facts) -> Check:
    """Check that no master reported ALIVE during the outage.

    The period starts when the old leader must have stepped down, and ends when the fault is rolled back.
    """
    done, text = facts.faults_done, "ALIVE responses during the outage"
    if done is None or not facts.alive(until=facts.fault_at):
        return equal("nobody_leads", text, None, 0, "", "no fault was injected, or there was no leader before it")
    until = facts.steps_end if facts.healing_from is None else facts.healing_from
    since = done + (facts.bounds["max_step_down_s"] or 0.0)
    sampled = [sample for samples in facts.history.samples.values() for sample in samples if sample.begin > since and sample.end <= until]
    alive = [sample for sample in sampled if sample.alive]
    if not sampled or until - since < NOBODY_S:
        return equal("nobody_leads", text, None, 0, "", f"observed for {max(0.0, until - since):.1f} s, but {NOBODY_S:g} s are needed")
    why = f"{alive[0].name} reported ALIVE {alive[0].end - done:.1f} s after the fault" if alive else ""
    return equal("nobody_leads", text, len(alive), 0, "", why)
