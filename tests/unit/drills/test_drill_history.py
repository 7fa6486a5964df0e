"""Tests of parsing the observer's and the application's records, and of deriving leader terms from them."""

import json

import pytest
from hypothesis import given
from hypothesis import strategies as st
from support.drills.drill_recordings import observed, ran

from ansible_collections.spark_ha.standalone.plugins.module_utils.observations import (
    History,
    HistoryError,
    Sample,
    Server,
    longest_polling_gap_s,
    merge_into_state_spans,
    parse_poll_history,
    parse_test_application_log,
    quorum_regained_time,
)
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.drills.records.leader_terms import (
    find_first_leader_change,
    find_leader_overlaps,
    find_leaderless_periods,
    group_samples_into_terms,
    leader_sequence,
    leaders_at_end,
    total_leader_overlap_s,
)
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.drills.records.steps import parse_steps


def alive(name: str, begin: float, end: float, epoch: int | None = None) -> Sample:
    return Sample(name, begin, end, "ALIVE", epoch=epoch)


def silent(name: str, begin: float, end: float) -> Sample:
    return Sample(name, begin, end, None)


def gone(name: str, begin: float, end: float) -> Sample:
    return Sample(name, begin, end, None, refused=True)


def standby(name: str, begin: float, end: float) -> Sample:
    return Sample(name, begin, end, "STANDBY")


# --- two leaders ---


def test_alive_sample_after_another_leader_proves_an_overlap() -> None:
    """A led before B, and reports ALIVE to a request sent after B's response. Timeouts in between do not matter."""
    paused = [alive("a", 1.0, 1.1), silent("a", 1.2, 2.2), silent("a", 2.2, 3.2), alive("a", 5.0, 5.1)]
    proven = find_leader_overlaps(History({"a": paused, "b": [alive("b", 4.0, 4.1)]}))
    assert [(one.name, one.end, other.name) for one, other in proven] == [("a", 1.1, "b")]
    # The result is the same if B keeps leading.
    assert len(find_leader_overlaps(History({"a": paused, "b": [alive("b", 4.0, 4.1), alive("b", 6.0, 6.1)]}))) == 1


def test_delayed_response_does_not_prove_an_overlap() -> None:
    """A receives the request before its pause and responds long after B has taken over."""
    hanging = History({"a": [alive("a", 1.0, 5.0)], "b": [alive("b", 2.0, 2.1), alive("b", 4.0, 4.1)]})
    assert find_leader_overlaps(hanging) == []
    before = History({"a": [alive("a", 0.1, 0.2), alive("a", 1.0, 5.0)], "b": [alive("b", 2.0, 2.1), alive("b", 4.0, 4.1)]})
    assert find_leader_overlaps(before) == []


@pytest.mark.parametrize("between", [standby("a", 2.0, 2.1), gone("a", 2.0, 2.1)])
def test_term_that_ended_in_between_is_no_overlap(between: Sample) -> None:
    """A stepped down or died, so it may have been elected again after B."""
    succession = History({"a": [alive("a", 1.0, 1.1), between, alive("a", 5.0, 5.1)], "b": [alive("b", 3.0, 3.1)]})
    assert find_leader_overlaps(succession) == []
    # It is still an overlap if B keeps leading.
    succession.samples["b"].append(alive("b", 6.0, 6.1))
    assert len(find_leader_overlaps(succession)) == 1


def test_successions_are_no_overlaps() -> None:
    assert find_leader_overlaps(History({"a": [alive("a", 1.0, 1.1)], "b": [alive("b", 2.0, 2.1), alive("b", 3.0, 3.1)]})) == []
    stepped_down = [alive("b", 2.0, 2.1), standby("b", 2.2, 2.3), alive("b", 3.0, 3.1)]
    assert find_leader_overlaps(History({"a": [alive("a", 2.5, 2.6)], "b": stepped_down})) == []


def test_epochs_can_prove_an_overlap() -> None:
    # An older epoch responds after a later epoch. It needs no earlier sample.
    late = find_leader_overlaps(History({"a": [alive("a", 5.0, 5.1, 6)], "b": [alive("b", 3.0, 3.1, 7)]}))
    assert [(one.name, other.name) for one, other in late] == [("b", "a")]
    assert find_leader_overlaps(History({"a": [alive("a", 5.0, 5.1, 8)], "b": [alive("b", 3.0, 3.1, 7)]})) == []
    # Two masters of one epoch, in any order.
    assert len(find_leader_overlaps(History({"a": [alive("a", 5.0, 5.1, 7)], "b": [alive("b", 3.0, 3.1, 7)]}))) == 1
    # A master that is elected again in a later epoch starts a new term.
    again = [alive("a", 1.0, 1.1, 6), silent("a", 2.0, 3.0), alive("a", 5.0, 5.1, 8)]
    assert find_leader_overlaps(History({"a": again, "b": [alive("b", 3.0, 3.1, 7)]})) == []
    assert [len(run) for run in group_samples_into_terms(again)] == [1, 1]


def test_overlap_duration() -> None:
    history = History({"a": [alive("a", 1.0, 1.1), alive("a", 8.0, 8.1)], "b": [alive("b", 4.0, 4.1), alive("b", 9.0, 9.1)]})
    assert total_leader_overlap_s(history) == pytest.approx(3.9)
    assert total_leader_overlap_s(History({"a": [alive("a", 1.0, 1.1)]})) == 0.0


@given(st.lists(st.tuples(st.floats(0, 20), st.floats(0, 3)), min_size=2, max_size=8), st.data())
def test_masters_that_lead_one_after_the_other_never_overlap(turns: list[tuple[float, float]], data: st.DataObject) -> None:
    """No overlap is reported for a history without one, regardless of delayed or lost responses.

    Each master is polled sequentially, and each response shows its true state at some instant during the poll. At least one sample shows
    that a former leader stepped down or died before it leads again.
    """
    leader_terms, at = [], 0.0
    for number, (length, pause) in enumerate(turns):
        leader_terms.append(("ab"[number % 2], at, at + length))
        at += length + pause + 0.001
    history = History({"a": [], "b": []})
    for name, samples in history.samples.items():
        clock = 0.0
        for (_, begin, end), following in zip(mine := [term for term in leader_terms if term[0] == name], [*mine[1:], None], strict=True):
            for share in sorted(data.draw(st.lists(st.floats(0, 1), max_size=4))):
                truth = begin + share * (end - begin)
                asked = max(clock, truth - data.draw(st.floats(0, 3)))
                if asked <= truth:
                    clock = truth + data.draw(st.floats(0, 3))
                    samples.append(silent(name, asked, clock) if data.draw(st.booleans()) else alive(name, asked, clock))
            clock = max(clock, end)
            samples.append(data.draw(st.sampled_from([standby, gone]))(name, clock, clock))
            if following and clock > following[1]:
                break  # The response was too late to poll before the next term.
    assert find_leader_overlaps(history) == []
    assert total_leader_overlap_s(history) == 0.0


# --- Leader changes and leaderless periods ---


def test_leader_change_is_timed_from_the_last_alive_sample() -> None:
    history = History({"a": [alive("a", 1.0, 1.1), alive("a", 2.0, 2.1)], "b": [alive("b", 5.0, 5.2)]})
    change = find_first_leader_change(history, "a")
    assert change and change.without_leader_s == pytest.approx(3.2)
    assert find_first_leader_change(history, "b") is None
    assert find_first_leader_change(History({"a": []}), "a") is None


def test_every_time_without_a_leader() -> None:
    a = [
        alive("a", 1.0, 1.1),
        gone("a", 2.0, 2.1),
        standby("a", 6.0, 6.1),
        alive("a", 9.0, 9.1),
        silent("a", 9.5, 10.5),
        alive("a", 11, 11.1),
    ]
    b = [alive("b", 4.0, 4.1), alive("b", 7.0, 7.1), gone("b", 8.0, 8.1)]
    found = find_leaderless_periods(History({"a": a, "b": b}), 0.0)
    assert [(one.last.name, one.first.name) for one in found] == [("a", "b"), ("b", "a")]
    assert [round(one.without_leader_s, 3) for one in found] == [3.1, 2.1]
    assert len(find_leaderless_periods(History({"a": a, "b": b}), 5.0)) == 1
    assert leader_sequence(History({"a": a, "b": b}), 1.5) == ["a", "b", "a"]
    assert leader_sequence(History({"a": a, "b": b}), 5.0) == ["b", "a"]
    assert leader_sequence(History({"a": []}), 5.0) == []


def test_the_same_master_again_is_a_gap_and_no_change() -> None:
    history = History({"a": [alive("a", 1.0, 1.1), gone("a", 2.0, 2.1), alive("a", 5.0, 5.1)]})
    assert [one.without_leader_s for one in find_leaderless_periods(history, 0.0)] == [pytest.approx(4.1)]
    assert leader_sequence(history, 1.5) == ["a"]


def test_leaders_at_end() -> None:
    assert leaders_at_end(History({"a": [alive("a", 1, 1.1)], "b": [standby("b", 1, 1.1)]})) == ["a"]
    assert leaders_at_end(History({"a": [alive("a", 1, 1.1), silent("a", 2, 3)], "b": [standby("b", 3, 3.1)]})) == ["a"]
    assert leaders_at_end(History({"a": [alive("a", 1, 1.1), gone("a", 2, 2.1)]})) == []
    # A master that has not responded for a long time is powered off or paused.
    assert leaders_at_end(History({"a": [alive("a", 1, 1.1), silent("a", 2, 3)], "b": [standby("b", 9, 9.1)]})) == []


# --- lines ---


def test_lines_of_observer_and_load() -> None:
    output = {
        "status": "ALIVE",
        "alive_workers": 2,
        "workers_cores": 8,
        "cores_used": 1,
        "memory_used_mb": 512,
        "apps": ["x"],
        "drivers": 1,
    }
    lines = observed({"a": lambda _at: {**output, "epoch": {"cluster_id": "c", "number": 7}}}, {"z": lambda _at: "leader"}, until=0.1)
    history = parse_poll_history(lines, ["a", "b"], ["z", "y"])
    one = history.samples["a"][0]
    assert (one.cores, one.drivers, one.epoch, set(one.apps), one.refused) == (8, 1, 7, {"x"}, False)
    assert history.samples["b"] == [] and history.servers["y"] == [] and history.servers["z"][0] == Server("z", 0.0, 0.01, "leader")
    refused = json.dumps({"kind": "master", "name": "a", "begin": 1, "end": 2, "status": None, "error": "ConnectionRefusedError: x"})
    assert parse_poll_history([refused], []).samples["a"][0].refused
    assert parse_test_application_log(ran()).jobs[0].executors == {"0": "b:1", "1": "c:1"}
    assert parse_test_application_log(ran(error="x")).jobs[-1].executors is None


def test_truncated_last_line_is_skipped_and_other_bad_lines_raise() -> None:
    lines = ran()
    assert len(parse_test_application_log([*lines, '{"kind": "jo']).jobs) == len(parse_test_application_log(lines).jobs)
    with pytest.raises(HistoryError, match="line 1 of the load's file"):
        parse_test_application_log(["{", *lines])
    with pytest.raises(HistoryError, match="observer's file is malformed"):
        parse_poll_history([json.dumps({"kind": "master", "name": "a"})], ["a"])
    with pytest.raises(HistoryError, match="not a JSON object"):
        parse_test_application_log(["[]", "{}"])
    with pytest.raises(HistoryError, match="is malformed"):
        parse_test_application_log([json.dumps({"kind": "job", "begin": 1, "end": 2, "ok": True, "error": None, "executors": [1]}), "{}"])
    with pytest.raises(HistoryError, match="steps' file is malformed"):
        parse_steps([json.dumps({"kind": "step", "do": "fault"}), "{}"])


def test_samples_from_before_the_drill_are_dropped() -> None:
    history = parse_poll_history(observed({"a": lambda _at: {"status": "STANDBY"}}, {"z": lambda _at: None}, until=1), ["a"]).history_since(
        0.5
    )
    assert history.start_time == 0.5 and len(history.samples["a"]) == len(history.servers["z"]) == 10


def test_observer_pause_includes_zookeeper_servers() -> None:
    history = parse_poll_history(observed({"a": lambda _at: {"status": "STANDBY"}}, {"z": lambda _at: None}, until=5), ["a"])
    assert longest_polling_gap_s(history) < 0.1
    history.servers["z"] = [one for one in history.servers["z"] if not 1 < one.begin < 3]
    assert longest_polling_gap_s(history) == pytest.approx(2.0, abs=0.1)


def test_when_the_quorum_was_back() -> None:
    def server(until: float, since: float) -> list[Server]:
        return [Server("x", at / 10, at / 10 + 0.01, None if until <= at / 10 < since else "follower") for at in range(100)]

    history = History({}, {name: [Server(name, *(one.begin, one.end), one.mode) for one in server(*away)] for name, away in THREE.items()})
    assert quorum_regained_time(history, 0.0) == pytest.approx(6.0)
    assert quorum_regained_time(history, 7.0) is None
    history.servers["z"] = []
    assert quorum_regained_time(history, 0.0) is None


THREE = {"x": (2.0, 6.0), "y": (3.0, 8.0), "z": (99.0, 99.0)}


def test_spans_end_where_the_next_begins() -> None:
    samples = [alive("a", 0, 1), alive("a", 1, 2), silent("a", 2, 3), standby("a", 3, 4)]
    assert merge_into_state_spans(samples) == [(0, 3, "ALIVE"), (3, 4, None), (4, 4, "STANDBY")]
    assert merge_into_state_spans([]) == []
