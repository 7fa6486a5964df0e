"""Derive from the polls of the masters which master was the leader when, and find periods with no leader or two leaders. No I/O."""

from collections.abc import Sequence
from dataclasses import dataclass

from ....module_utils.observations import History, Sample

#: A master counts as the leader at the end of a drill only if it reported ALIVE within the last SILENT_S seconds of the recording.
SILENT_S = 3.0


def group_samples_into_terms(samples: Sequence[Sample]) -> list[list[Sample]]:
    """Group the polls in which one master reported ALIVE into terms, that is, uninterrupted periods as the leader.

    A term ends when the master reports another status, refuses the connection, or reports a new epoch (election number). A poll that times
    out does not end the term, because a paused master can resume and still be the leader.
    """
    runs: list[list[Sample]] = []
    led = False
    for sample in samples:
        if sample.is_alive and led and _may_be_same_epoch(runs[-1][-1], sample):
            runs[-1].append(sample)
        elif sample.is_alive:
            runs.append([sample])
        if sample.has_known_state:
            led = sample.is_alive
    return runs


def _may_be_same_epoch(one: Sample, other: Sample) -> bool:
    return one.epoch is None or other.epoch is None or one.epoch == other.epoch


def leader_terms(history: History) -> list[list[Sample]]:
    """Return the leader terms of all masters, in chronological order."""
    found = [run for samples in history.samples.values() for run in group_samples_into_terms(samples)]
    return sorted(found, key=lambda run: run[0].begin)


def find_leader_overlaps(history: History) -> list[tuple[Sample, Sample]]:
    """Find the cases in which two masters were certainly the leader at the same time. Return two polls per case, the earlier poll first.

    A term is one master's uninterrupted period as the leader. An epoch is a number that increases with each election. Any of the following
    proves that there were two leaders:

    - Two terms overlap: in each term, the first ALIVE response arrived before the other term's last request was sent.
    - One master reported ALIVE strictly between two ALIVE responses in another master's term.
    - A master with a higher epoch had responded, and a master with a lower epoch still reported ALIVE to a later request.
    - Two masters reported the same epoch.

    A delayed ALIVE response to an old request proves nothing. A paused master may have produced that response before it was paused.
    """
    found = []
    every = leader_terms(history)
    for number, one in enumerate(every):
        for other in every[number + 1 :]:
            if one[0].name != other[0].name and (proof := _find_term_overlap(one, other)):
                found.append(proof)
    return sorted(found, key=lambda pair: pair[0].end)


def _find_term_overlap(one: Sequence[Sample], other: Sequence[Sample]) -> tuple[Sample, Sample] | None:
    # A sample is one poll. The master answered at an unknown instant between the sample's `begin` and `end`. A master was therefore
    # certainly the leader only from the `end` of its first ALIVE sample to the `begin` of its last ALIVE sample.
    begin, end = max(one[0].end, other[0].end), min(one[-1].begin, other[-1].begin)
    if begin < end:
        return (one[0], other[0]) if one[0].end <= other[0].end else (other[0], one[0])
    for few, many in ((one, other), (other, one)):
        for sample in few:
            if many[0].end < sample.begin and sample.end < many[-1].begin:
                return many[0], sample
    return _find_overlap_by_epoch(one, other)


def _find_overlap_by_epoch(one: Sequence[Sample], other: Sequence[Sample]) -> tuple[Sample, Sample] | None:
    terms = one[0].epoch, other[0].epoch
    if terms[0] is None or terms[1] is None:
        return None
    first, second = (one, other) if one[0].end <= other[0].end else (other, one)
    if terms[0] == terms[1]:
        return first[0], second[0]
    old, new = (one, other) if terms[0] < terms[1] else (other, one)
    late = next((sample for sample in old if sample.begin > new[0].end), None)
    return (new[0], late) if late else None


def total_leader_overlap_s(history: History) -> float:
    """Return the total seconds for which two masters were the leader at the same time.

    An overlap seen in only one sample counts as 0 s.
    """
    every, total = leader_terms(history), 0.0
    for number, one in enumerate(every):
        for other in every[number + 1 :]:
            if one[0].name != other[0].name:
                total += max(0.0, min(one[-1].begin, other[-1].begin) - max(one[0].end, other[0].end))
    return total


@dataclass(frozen=True)
class Change:
    """The last ALIVE sample before a leader change and the first ALIVE sample after it. Both can be from the same master."""

    last: Sample
    first: Sample

    @property
    def without_leader_s(self) -> float:
        """The longest possible time without a leader: from the start of the old leader's last ALIVE poll to the new leader's response."""
        return float(self.first.end - self.last.begin)


def find_first_leader_change(history: History, old: str) -> Change | None:
    """Return the first leader change from `old` to another master, or None."""
    first_of_others = next((sample for sample in history.alive_samples() if sample.name != old), None)
    if first_of_others is None:
        return None
    before = [sample for sample in history.samples.get(old, []) if sample.is_alive and sample.begin <= first_of_others.begin]
    return Change(before[-1], first_of_others) if before else None


def find_leaderless_periods(history: History, since: float) -> list[Change]:
    """Return each period without a leader that ended after `since`.

    If a new leader took over while the old leader still reported ALIVE, that change is returned as a very short period.
    """
    alive = history.alive_samples()
    found = []
    for run in leader_terms(history):
        first = run[0]
        # Find the last ALIVE poll of any master before this leader's first ALIVE poll. Comparing start times is enough even if both polls
        # are of the same master, because requests to one master never overlap.
        last = next((one for one in reversed(alive) if one.begin <= first.begin and one is not first), None)
        if last is not None and first.end > since:
            found.append(Change(last, first))
    return found


def leader_sequence(history: History, since: float) -> list[str]:
    """Return the sequence of leaders from `since` onwards. Consecutive terms of the same master count once."""
    every = leader_terms(history)
    first = max((number for number, run in enumerate(every) if run[0].begin <= since), default=0)
    names: list[str] = []
    for run in every[first:]:
        if not names or names[-1] != run[0].name:
            names.append(run[0].name)
    return names


def leaders_at_end(history: History) -> list[str]:
    """Return the masters that were ALIVE at the end of the recording."""
    found = []
    for name, samples in history.samples.items():
        last = next((sample for sample in reversed(samples) if sample.has_known_state), None)
        if last is not None and last.is_alive and last.end >= history.end_time - SILENT_S:
            found.append(name)
    return found
