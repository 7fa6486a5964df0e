"""Tests of the leadership and failover checks."""

from collections.abc import Mapping
from typing import Any

import pytest
from support.drills.drill_recordings import (
    BACK,
    GONE,
    KILL,
    LEADS,
    SILENT,
    STANDBY,
    Drill,
    Responder,
    begin,
    healed,
    killed,
    leads,
    next_one,
    ok,
    step,
    stream,
    submitted,
    value,
)

HELD = {"held": True}


def held_steps(fault: str = "down-master-a", undone: float = 30.0) -> list[str]:
    return [begin(), step("fault", fault, "a", KILL), step("undo", fault, "a", undone), *healed("a", "b", "c")]


def test_normal_failover_passes() -> None:
    drill = Drill()
    assert [name for name in ("watched", "one_leader", "failover", "leader_changes", "standby_back") if not ok(drill, name)] == []
    # The old leader's last ALIVE sample began at 19.95, and the new leader's first one ended at 20.61.
    assert value(drill, "failover") == pytest.approx(0.66, abs=0.001)
    assert value(drill, "first_submission") == pytest.approx(0.95, abs=0.01)
    assert value(drill, "standby_back") == pytest.approx(5.06, abs=0.001)
    assert value(drill, "old_leader_standby") == "STANDBY"


# --- watched ---


@pytest.mark.parametrize("lost", [lambda at: 20 < at < 24, lambda at: at > 40, lambda at: at < 10])
def test_observer_pause_fails_the_check(lost: Any) -> None:
    for place, lane in (("masters", "b"), ("servers", "z")):
        drill = Drill(servers=["z"]).observe({"z": lambda _at: "follower"})
        assert ok(drill, "watched")
        mark = f'"name": "{lane}"'
        kept = [
            line for line in drill.files["observer.jsonl"] if mark not in line or not lost(float(line.split('"begin": ')[1].split(",")[0]))
        ]
        drill.files["observer.jsonl"] = kept
        assert not ok(drill, "watched"), place


def test_early_observer_exit_fails_the_check() -> None:
    drill = Drill()
    drill.files["observer.jsonl"] = [
        line for line in drill.files["observer.jsonl"] if '"begin": 4' not in line and '"begin": 5' not in line
    ]
    assert not ok(drill, "watched")


def test_server_without_samples_fails_the_check() -> None:
    assert "no samples of z" in Drill(servers=["z"]).check("watched").why


# --- one leader ---


def never_steps_down(_at: float) -> Mapping[str, Any]:
    return leads()


def woken(expected: Mapping[str, Any]) -> Responder:
    """Return a master that is paused from 20 to 30 s and then gives this response."""
    return lambda at: leads() if at < KILL else SILENT if at < 30 else expected


@pytest.mark.parametrize("a", [never_steps_down, woken(leads()), lambda at: leads() if at < KILL or 30 < at < 30.1 else GONE])
def test_two_leaders_are_detected(a: Responder) -> None:
    found = Drill().observe(a=a).check("one_leader")
    assert (found.value, found.ok) == (1, False)
    assert "a and b led" in found.why or "b and a led" in found.why


def test_master_resuming_as_standby_is_not_a_second_leader() -> None:
    assert ok(Drill().observe(a=woken(STANDBY)), "one_leader")


# --- failover ---


@pytest.mark.parametrize(
    ("masters", "words"),
    [
        ({"b": lambda at: STANDBY if at < 26 else leads()}, "at most 2"),
        ({"b": lambda _at: STANDBY}, "no master other than a"),
        # The new leader also dies.
        ({"b": lambda at: STANDBY if at < LEADS else leads() if at < 40 else GONE}, "no master led at the end"),
        ({"b": lambda at: STANDBY if at < LEADS or 40 < at < 45 else leads()}, "at most 2"),
    ],
)
def test_slow_failover_exceeds_the_threshold(masters: dict[str, Responder], words: str) -> None:
    assert words in Drill().observe(**masters).check("failover").why


def test_leader_timeout_is_not_a_failover() -> None:
    assert ok(Drill().observe(b=lambda at: SILENT if 35 <= at < 37 else next_one(at)), "failover")


def test_failover_of_an_isolated_leader_is_timed_from_the_fault() -> None:
    """A partitioned leader reports ALIVE until its lease expires, but it cannot serve the cluster."""

    def cut_off(at: float) -> Mapping[str, Any]:
        return leads() if at < 23.0 else STANDBY

    other = {"a": cut_off, "b": lambda at: STANDBY if at < 24.0 else leads()}
    drill = Drill(expect=HELD).observe(**other).bound(max_failover_s=6)
    drill.have(steps=held_steps("partition-a"))
    assert value(drill, "failover") == pytest.approx(4.01, abs=0.001)
    # For a handover or a kill, the leaderless period starts at the last ALIVE response.
    drill.have(steps=held_steps("stop-master-a"))
    assert value(drill, "failover") == pytest.approx(1.06, abs=0.001)


def test_unchanged_leader_has_zero_failover_time() -> None:
    drill = Drill(expect={"ends": "same", "changes": [0, 0]}).observe(a=never_steps_down, b=lambda _at: STANDBY)
    assert value(drill, "failover") == 0.0 and ok(drill, "leader_changes") and value(drill, "leader_changes") == 0


def test_restart_of_the_only_master_counts_as_failover() -> None:
    drill = Drill(expect={"ends": "same", "changes": [0, 0]}, masters=["a"])
    drill.observe(a=lambda at: GONE if KILL <= at < 21 else leads(), b=lambda _at: GONE)
    assert value(drill, "failover") == pytest.approx(1.06, abs=0.001)
    assert ok(drill, "leader_changes")


def rolling(at: float) -> list[Mapping[str, Any]]:
    """Return the responses of three masters that are killed as leaders at 20, 30 and 40 s."""
    leader = 0 if at < 20 else 1 if 20.5 <= at < 30 else 2 if 31 <= at < 40 else 0 if at >= 41.5 else None
    away = {0: (20, 25), 1: (30, 35), 2: (40, 45)}
    return [leads() if number == leader else GONE if away[number][0] <= at < away[number][1] else STANDBY for number in range(3)]


def test_longest_of_several_failovers_is_checked() -> None:
    drill = Drill(masters=["a", "b", "c"], expect={"ends": "anybody", "changes": [3, 3], "rounds": 3, **HELD})
    drill.observe(a=lambda at: rolling(at)[0], b=lambda at: rolling(at)[1], c=lambda at: rolling(at)[2])
    steps = [begin()]
    for number, host in enumerate("abc"):
        steps += [step("fault", f"r-{host}", host, 20.0 + 10 * number), step("undo", f"r-{host}", host, 24.9 + 10 * number)]
    drill.have(
        steps=[*steps, *healed("a", "b", "c")], submissions=stream({f"k-{at}": float(at) for at in range(10, 50) if at not in (20, 30, 40)})
    )
    assert value(drill, "failover") == pytest.approx(1.56, abs=0.001)
    assert value(drill, "leader_changes") == 3
    assert value(drill, "first_submission") == pytest.approx(2.35, abs=0.01)
    # The return of the two standbys is timed from their restart.
    assert value(drill, "standby_back") == pytest.approx(0.11, abs=0.01)
    drill.plan["expect"]["rounds"] = 4
    assert "3 times, but 4 faults" in drill.check("failover").why


# --- Final leader ---


@pytest.mark.parametrize(
    ("masters", "expect", "words"),
    [
        ({"a": lambda at: GONE if KILL <= at < 21 else leads(), "b": lambda _at: STANDBY}, {}, "a: 0, 1 expected"),
        ({"b": lambda _at: STANDBY}, {"changes": [0, 0]}, "no master led at the end"),
        ({}, {"ends": "same", "changes": [1, 1]}, "b led at the end, a was expected"),
        ({}, {"ends": "same", "changes": [0, 0]}, "a -> b: 1, 0 expected"),
        ({}, {"changes": [2, 3]}, "1, 2 to 3 expected"),
        ({}, {"ends": "nobody"}, "b led at the end, but no leader was expected"),
    ],
)
def test_unexpected_final_leader_fails(masters: dict[str, Responder], expect: dict[str, Any], words: str) -> None:
    drill = Drill(expect=expect).observe(**masters)
    if expect.get("ends") == "nobody":
        drill.have(steps=[begin(), step("fault", "x", "a", KILL), step("pause", "", "", 40.0), *healed("a")])
    assert words in drill.check("leader_changes").why


def test_any_master_may_lead_but_a_leader_is_required() -> None:
    assert ok(Drill(expect={"ends": "anybody", "changes": [0, 1]}), "leader_changes")
    nobody = Drill(expect={"ends": "anybody", "changes": [0, 1]}).observe(b=lambda at: next_one(at) if at < 50 else GONE)
    assert "no master led at the end" in nobody.check("leader_changes").why


# --- Unaffected leader ---


def untouched(**masters: Responder) -> Drill:
    """Return a recording in which a standby is killed while the leader keeps running."""
    drill = Drill(victim="b", masters=["a", "b"], expect={"ends": "same", "changes": [0, 0]})
    standby: Responder = lambda at: GONE if KILL <= at < BACK else STANDBY  # noqa: E731
    return drill.observe(**{"a": standby, "b": lambda _at: leads(epoch=7), **masters})


def test_standby_kill_does_not_affect_the_leader() -> None:
    drill = untouched()
    assert ok(drill, "latch_untouched") and ok(drill, "leader_changes")
    # The standby's return is timed from the fault.
    assert value(drill, "standby_back") == pytest.approx(5.01, abs=0.001)
    assert ok(untouched(b=lambda at: SILENT if 21 < at < 22 else leads(epoch=7)), "latch_untouched")


def _known_before(at: float) -> dict[str, Any]:
    return leads(epoch=7 if at < KILL else None)


def _known_after(at: float) -> dict[str, Any]:
    return leads(epoch=7 if at > KILL else None)


def test_missing_epoch_is_not_evidence() -> None:
    assert ok(untouched(b=lambda at: leads(epoch=None if 19.9 < at < 22 else 7)), "latch_untouched")
    never, before, after = untouched(b=lambda _at: leads(epoch=None)), untouched(b=_known_before), untouched(b=_known_after)
    for found in (drill.check("latch_untouched") for drill in (never, before, after)):
        assert found.value is None and "did not report its epoch" in found.why
    # Apache masters have no epochs.
    apache = untouched(b=lambda _at: leads())
    apache.plan["kind"] = "apache"
    assert ok(apache, "latch_untouched")


@pytest.mark.parametrize(
    ("b", "words"),
    [
        (lambda at: STANDBY if 21 < at < 21.3 else leads(epoch=7), "b reported STANDBY"),
        (lambda at: leads(epoch=7 if at < 21 else 8), "b reported ALIVE in epoch 8"),
        (lambda at: leads(epoch=None if 19.9 < at < 21 else 7 if at < KILL else 8), "b reported ALIVE in epoch 8"),
        (lambda at: GONE if 21 < at < 21.3 else leads(epoch=7), "connection refused"),
    ],
)
def test_interrupted_leadership_fails_latch_untouched(b: Responder, words: str) -> None:
    assert words in untouched(b=b).check("latch_untouched").why


def test_fencing_the_leader_produces_two_leaders() -> None:
    """If the leader's latch is deleted, the Apache standby takes over while the old leader stays ALIVE."""
    drill = untouched(a=lambda at: leads() if at > 23 else STANDBY)
    assert "a reported ALIVE" in drill.check("latch_untouched").why
    assert not ok(drill, "one_leader") and not ok(drill, "leader_changes")


# --- the old leader's return ---


@pytest.mark.parametrize(
    "a",
    [
        lambda at: leads() if at < KILL else GONE,
        lambda at: killed(at) if at < 50 else GONE,
        lambda at: killed(at) if at < 50 else SILENT,
        lambda at: killed(at) if at < 50 else leads(),
        lambda at: GONE if 40 <= at < 50 else killed(at),  # It returned, then died again.
    ],
)
def test_old_leader_must_return_and_stay_standby(a: Responder) -> None:
    assert not ok(Drill().observe(a=a), "standby_back")


def test_single_timeout_does_not_count_as_downtime() -> None:
    assert value(Drill().observe(a=lambda at: SILENT if 50 < at < 52 else killed(at)), "standby_back") == pytest.approx(5.06, abs=0.001)


def test_return_is_timed_from_the_rollback_of_a_lasting_fault() -> None:
    drill = Drill(expect=HELD).have(steps=held_steps(undone=30.0))
    drill.observe(a=lambda at: leads() if at < KILL else GONE if at < 34 else STANDBY)
    assert value(drill, "standby_back") == pytest.approx(4.01, abs=0.001)


def test_return_is_timed_from_the_kill_if_systemd_restarts_the_master() -> None:
    """The lasting fault in this recording affects a worker on another host."""
    drill = Drill(expect={**HELD, "lost_on": ["c"]})
    drill.have(steps=[begin(), step("fault", "kill-master-a", "a", KILL), step("fault", "down-worker-c", "c", 20.5)])
    drill.files["steps.jsonl"] += [step("undo", "down-worker-c", "c", 40.0), *healed("a", "c")]
    assert value(drill, "standby_back") == pytest.approx(5.06, abs=0.001)


def test_first_state_after_a_pause_must_be_standby() -> None:
    drill = Drill(expect=HELD).observe(a=woken(STANDBY)).have(steps=held_steps("hang-master-a"))
    assert ok(drill, "first_word_standby")
    drill.observe(a=lambda at: leads() if at < KILL or 30 <= at < 30.05 else SILENT if at < 30 else STANDBY)
    assert drill.check("first_word_standby").value == "ALIVE" and not ok(drill, "first_word_standby")


def test_response_to_a_request_from_before_the_pause_is_ignored() -> None:
    """The master computed the response before the pause and sent it afterwards."""
    drill = Drill(expect=HELD).observe(a=woken(STANDBY)).have(steps=held_steps("hang-master-a"))
    late = '{"kind": "master", "name": "a", "begin": 19.99, "end": 30.02, "status": "ALIVE"}'
    drill.files["observer.jsonl"] = [line for line in drill.files["observer.jsonl"] if '"name": "a", "begin": 2' not in line] + [late]
    assert ok(drill, "first_word_standby") and ok(drill, "one_leader")


def test_first_state_check_fails_without_a_rollback() -> None:
    assert "no fault was rolled back" in Drill().check("first_word_standby").why
    never = Drill(expect=HELD).observe(a=lambda at: leads() if at < KILL else SILENT).have(steps=held_steps())
    assert "never responded" in never.check("first_word_standby").why and "never responded" in never.check("old_leader_standby").why


def test_old_leader_must_end_as_standby() -> None:
    assert value(Drill().observe(a=woken(leads())), "old_leader_standby") == "ALIVE"
    assert value(Drill().observe(a=lambda at: killed(at) if at < 50 else GONE), "old_leader_standby") == "no response"


# --- outages ---


def outage(**masters: Responder) -> Drill:
    """Return a recording with masters killed at 20 and 20.2 s and started at 35 (b) and 35.5 s (a). Master a leads at 36 s."""
    drill = Drill(expect={"ends": "anybody", "changes": [0, 1], "outage": True, "held": True})
    steps = [step("fault", "down-b", "b", 20.0), step("fault", "down-a", "a", 20.2), step("undo", "down-b", "b", 35.0)]
    drill.have(steps=[begin(), *steps, step("undo", "down-a", "a", 35.5), *healed("a", "b")])
    lost = {f"k-{at}": float(at) for at in range(10, 46) if not 20 <= at < 37}
    drill.have(submissions=stream(lost))
    a: Responder = lambda at: leads() if at < 20.2 or at >= 36 else GONE  # noqa: E731
    b: Responder = lambda at: STANDBY if at < 20 or at >= 36 else GONE  # noqa: E731
    return drill.observe(**{"a": a, "b": b, **masters})


def test_outage_recovery_is_timed_from_the_first_restart() -> None:
    drill = outage().bound(max_first_submission_s=3.0)
    assert value(drill, "led_again") == pytest.approx(1.01, abs=0.001)
    assert value(drill, "first_submission") == pytest.approx(2.3, abs=0.01)
    assert ok(drill, "nobody_leads") and ok(drill, "leader_changes") and ok(drill, "failover") is False


def test_leader_may_appear_before_all_masters_restart() -> None:
    drill = outage(b=lambda at: STANDBY if at < 20 else leads() if at >= 35.3 else GONE, a=lambda at: leads() if at < 20.2 else GONE)
    assert value(drill, "led_again") == pytest.approx(0.31, abs=0.001)


@pytest.mark.parametrize(
    ("masters", "words"),
    [
        ({"a": lambda at: leads() if at < 20.2 else GONE}, "no leader after the rollback"),
        ({"a": lambda at: leads() if at < 20.2 or at > 45 else GONE}, "at most 3"),
        ({"a": never_steps_down, "b": lambda _at: STANDBY}, "or leadership was never lost"),
    ],
)
def test_missing_or_late_leader_after_an_outage_fails(masters: dict[str, Responder], words: str) -> None:
    assert words in outage(**masters).check("led_again").why
    assert "no fault was rolled back" in Drill().check("led_again").why


@pytest.mark.parametrize("fault", ["down-zookeeper-x", "lost-data-x"])
def test_recovery_is_timed_from_the_return_of_the_quorum(fault: str) -> None:
    """ZooKeeper's startup time does not count against the masters."""
    away = {name: (lambda at: None if 20 <= at < 35.8 else "follower") for name in "xy"}
    drill = outage()
    drill.plan["servers"] = ["x", "y", "z"]
    drill.observe({**away, "z": lambda _at: "leader"}, a=lambda at: leads() if at < 20.2 or at >= 36 else STANDBY, b=lambda _at: STANDBY)
    assert value(drill, "led_again") == pytest.approx(1.01, abs=0.001), "no fault was of the servers: they were slow to answer"
    lost = [step("fault", fault, "x", 20.0), step("undo", fault, "x", 35.0)]
    drill.have(steps=[begin(), *lost, *healed("a", "b", "x")])
    assert value(drill, "led_again") == pytest.approx(0.21, abs=0.001)


def test_slow_servers_after_recovery_do_not_shorten_the_result() -> None:
    late = {name: (lambda at: None if 20 <= at < 30 or 40 <= at < 41 else "follower") for name in "xy"}
    drill = outage()
    drill.plan["servers"] = ["x", "y", "z"]
    drill.observe({**late, "z": lambda _at: "leader"}, a=lambda at: leads() if at < 20.2 or at >= 36 else STANDBY, b=lambda _at: STANDBY)
    lost = [step("fault", "down-zookeeper-x", "x", 20.0), step("undo", "down-zookeeper-x", "x", 30.0)]
    drill.have(steps=[begin(), *lost, *healed("a", "b", "x")])
    assert value(drill, "led_again") == pytest.approx(6.0, abs=0.02)


@pytest.mark.parametrize("at", [22.0, 30.0])
def test_alive_response_during_an_outage_fails(at: float) -> None:
    drill = outage(a=lambda now: leads() if now < 20.2 or at <= now < at + 0.1 or now >= 36 else GONE)
    found = drill.check("nobody_leads")
    assert not found.ok and found.value == 2 and "a reported ALIVE" in found.why


def test_leader_may_stay_alive_until_the_step_down_deadline() -> None:
    drill = outage(a=lambda at: leads() if at < 23 or at >= 36 else GONE).bound(max_step_down_s=4.0)
    assert ok(drill, "nobody_leads")
    assert not ok(drill.bound(max_step_down_s=1.0), "nobody_leads")


def test_outage_must_be_observed_long_enough() -> None:
    assert "5 s are needed" in outage().bound(max_step_down_s=12.0).check("nobody_leads").why


def test_master_without_recovery_stays_down_until_the_last_step() -> None:
    drill = Drill(masters=["a"], expect={"ends": "nobody", "changes": [0, 0], "held": True})
    drill.observe(a=lambda at: leads() if at < KILL or at > 50 else GONE, b=lambda _at: GONE)
    # The cleanup restarts the master after the last step.
    drill.have(steps=[begin(), step("fault", "down-a", "a", KILL), step("pause", "", "", 45.0), *healed("a")])
    assert ok(drill, "nobody_leads") and ok(drill, "leader_changes")
    drill.have(steps=[begin(), step("fault", "down-a", "a", KILL), step("pause", "", "", 55.0), *healed("a")])
    assert not ok(drill, "nobody_leads") and not ok(drill, "leader_changes")


# --- until a submission was accepted ---


def test_submission_accepted_by_the_old_leader_does_not_count() -> None:
    lines = [begin(), submitted("k-1", 19, 1.4), submitted("k-2", 21, 2.5), submitted("k-3", 22, 1.6)]
    assert value(Drill().have(submissions=lines), "first_submission") == pytest.approx(3.55, abs=0.01)
    assert "accepted no submission" in Drill().have(submissions=lines[:2], new_submission=None).check("first_submission").why


@pytest.mark.parametrize(
    ("later", "seconds"),
    [
        pytest.param([submitted("k-2", 52, 4)], 4.65, id="accepted at once after a long wait"),
        pytest.param([submitted("k-2", 22, 33)], 33.65, id="slow response"),
        pytest.param([submitted("k-2", 20.3, 33)], 33.35, id="sent before the takeover"),
        pytest.param([submitted("k-2", 52, 4, refusals=1)], 36.05, id="rejected and retried"),
        pytest.param([submitted("k-2", 45, 6, driver=None), submitted("k-3", 55, 1)], 32.05, id="failed before"),
    ],
)
def test_first_submission_excludes_only_the_sequential_submitters_wait(later: list[str], seconds: float) -> None:
    drill = Drill(kind="apache").bound(max_first_submission_s=30).have(new_submission=None)
    drill.have(submissions=[begin(), submitted("k-1", 18), *later])
    assert value(drill, "first_submission") == pytest.approx(seconds, abs=0.01)
    assert ok(drill, "first_submission") == (seconds <= 30)


def test_first_submission_is_timed_from_the_fault_without_a_failover() -> None:
    assert value(untouched(), "first_submission") == pytest.approx(0.9, abs=0.01)


# --- Missing data ---

OF_LEADERS = (
    *("watched", "one_leader", "nobody_leads", "failover", "led_again", "first_submission", "leader_changes", "latch_untouched"),
    *("standby_back", "first_word_standby", "old_leader_standby"),
)


@pytest.mark.parametrize("name", OF_LEADERS)
def test_checks_fail_without_data(name: str) -> None:
    empty = Drill()
    empty.files = {}
    assert not ok(empty, name) and empty.check(name).value is None
    no_answers = Drill().observe(a=lambda _at: SILENT, b=lambda _at: SILENT)
    assert name == "watched" or not ok(no_answers, name)
