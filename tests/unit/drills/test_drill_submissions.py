"""Tests of the checks that compare acknowledged submissions with their runs and reported states."""

import json
from typing import Any

import pytest
from support.drills.drill_recordings import (
    KEY,
    KILL,
    STANDBY,
    WALL,
    Drill,
    all_noted,
    begin,
    healed,
    leads,
    line,
    listed,
    noted,
    ok,
    step,
    stream,
    submitted,
    value,
)

from ansible_collections.spark_ha.standalone.plugins.module_utils.drills.records.submissions import Driver as Listed
from ansible_collections.spark_ha.standalone.plugins.module_utils.drills.records.submissions import (
    Interruption,
    Run,
    Submission,
    Submissions,
    parse_drivers,
    parse_runs,
    parse_submissions,
)
from ansible_collections.spark_ha.standalone.plugins.module_utils.observations import HistoryError
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.drills.records.drivers import parse_recorded_driver_states

NAMES = (
    *("submissions_failed", "submissions_lost", "submissions_twice", "submissions_unfinished", "states_wrong", "new_submission"),
    *("outage_submissions", "supervised_attempts", "queued_kept"),
)
OF_STREAM = NAMES[:5]


def failed(drill: Drill) -> dict[str, str]:
    return {name: drill.check(name).why for name in OF_STREAM if not ok(drill, name)}


@pytest.mark.parametrize("name", NAMES)
def test_checks_fail_without_data(name: str) -> None:
    empty = Drill()
    empty.files = {}
    assert not ok(empty, name) and empty.check(name).value is None


def test_successful_stream_passes() -> None:
    assert failed(Drill()) == {}
    assert value(Drill(), "new_submission") == pytest.approx(0.3)


def test_acknowledged_and_never_ran() -> None:
    kept = [text for text in all_noted() if f'"{KEY}-19"' not in text]
    assert failed(Drill().have(ran_b=kept)) == {"submissions_lost": f"{KEY}-19"}


def test_a_second_run_is_found_acknowledged_or_not() -> None:
    again = noted(f"{KEY}-17", 40, "c", pid=8)
    assert failed(Drill().have(ran_c=again)) == {"submissions_twice": f"{KEY}-17"}
    unanswered = Drill().have(submissions=stream(driver=None, error="no leader"), ran_c=noted(f"{KEY}-30", 33, pid=8))
    assert set(failed(unanswered)) == {"submissions_failed", "submissions_twice"}
    # Runs from other drills are ignored.
    assert failed(Drill().have(ran_c=[*noted("x-1", 40), *noted("x-1", 42)])) == {}


def test_unfinished_run_fails() -> None:
    cut = [text for text in all_noted() if f'"{KEY}-21"' not in text or '"start"' in text]
    assert failed(Drill().have(ran_b=cut)) == {"submissions_unfinished": f"{KEY}-21"}


def test_wrong_reported_state_fails() -> None:
    assert failed(Drill().have(drivers=listed(**{"13": "ERROR"}))) == {"states_wrong": f"{KEY}-13 ERROR"}
    assert "not listed" in failed(Drill().have(drivers=listed(**{"12": None})))["states_wrong"]
    assert failed(Drill().have(drivers=None)) == {"states_wrong": "the driver list is unavailable"}


def test_unacknowledged_submissions_fail() -> None:
    refused = Drill().have(submissions=stream(driver=None, error="no leader"))
    assert failed(refused)["submissions_failed"] == "1 failed, the first: no leader"
    only_before = stream({f"{KEY}-{at}": float(at) for at in range(10, 15)})
    assert value(Drill().have(submissions=only_before), "submissions_failed") is None
    assert value(Drill(kind="apache").have(submissions=only_before), "submissions_failed") == 0, "the new one came after the fault"


def test_request_in_flight_to_a_dead_master_is_tolerated_only_with_apache() -> None:
    """The sparkd client retries under the same ID. With an Apache master, the outcome stays unknown."""
    unknown = stream(driver=None, error="reset", unknown=True)
    assert not ok(Drill().have(submissions=unknown), "submissions_failed")
    assert ok(Drill(kind="apache").have(submissions=unknown), "submissions_failed")


def test_apache_driver_states_come_from_the_submitter() -> None:
    """Each Apache failover loses the driver history, so the submitter tracks each driver to its end."""
    reported = [line(kind="driver", key=f"{KEY}-{n}", driver=f"driver-{KEY}-{n}", begin=1, end=2, state="FINISHED") for n in range(10, 46)]
    last = line(kind="driver", key=f"{KEY}-new-1", driver=f"driver-{KEY}-new-1", begin=50, end=52, state="FINISHED")
    drill = Drill(kind="apache").have(drivers=None, submissions=[*stream(), *reported])
    assert failed(drill)["states_wrong"] == f"{KEY}-new-1 not listed"
    drill.have(new_submission=[*drill.files["new-submission.jsonl"], last])
    assert failed(drill) == {}
    drill.have(submissions=[*stream(), *reported[:-1], reported[-1].replace("FINISHED", "not listed")])
    assert "not listed" in failed(drill)["states_wrong"]


def test_the_new_submission_must_run_once() -> None:
    twice = Drill().have(ran_c=noted(f"{KEY}-new-1", 50, pid=9))
    assert "did not run exactly once" in twice.check("new_submission").why
    assert "did not run exactly once" in Drill().have(ran_b=all_noted()[:-1]).check("new_submission").why
    refused = [begin(), submitted(f"{KEY}-new-1", 50.0, driver=None, error="no leader")]
    assert Drill().have(new_submission=refused).check("new_submission").why == "no leader"
    assert "no new submission was sent" in Drill().have(new_submission=None).check("new_submission").why
    assert not ok(Drill().have(new_submission=[begin(), submitted(f"{KEY}-new-1", 50.0, 6.0)]), "new_submission")


# --- Worker loss ---


def worker_lost(*more: str, **states: Any) -> Drill:
    """Return a recording in which worker c starts a submission at 19.5 s, is killed at 20 s, and restarts at 40 s."""
    drill = Drill(group="workers", expect={"ends": "same", "changes": [0, 0], "held": True, "lost_on": ["c"]})
    undo = step("undo", "down-c", "c", 40.0)
    drill.have(steps=[begin(), step("fault", "down-c", "c", KILL), undo, *healed("a", "b", "c")])
    drill.observe(a=lambda _at: leads(), b=lambda _at: STANDBY)
    kept = [text for text in all_noted() if f'"{KEY}-19"' not in text]
    drill.have(ran_b=kept, ran_c=[*noted(f"{KEY}-19", 19.1, "c", ("start",)), *more])
    return drill.have(drivers=listed(**{"19": {"state": "FAILED", "worker": "worker-1-10.0.0.3-4000"}, **states}))


def test_interrupted_run_must_be_reported_as_unsuccessful() -> None:
    assert failed(worker_lost()) == {}
    # The reported state must be terminal and must not be FINISHED.
    assert set(failed(worker_lost(**{"19": "RUNNING"}))) == {"submissions_unfinished"}
    assert set(failed(worker_lost(**{"19": "FINISHED"}))) == {"states_wrong"}
    assert set(failed(worker_lost(**{"19": None}))) == {"submissions_unfinished", "states_wrong"}


def test_only_a_fault_excuses_an_unfinished_run() -> None:
    other = worker_lost()
    other.plan["expect"]["lost_on"] = ["b"]
    assert set(failed(other)) == {"submissions_unfinished", "states_wrong"}
    # The run started after the worker returned, or long before the fault.
    for at in (50.0, 8.0, -60.0):
        late = worker_lost().have(ran_c=noted(f"{KEY}-19", at, "c", ("start",)))
        assert set(failed(late)) == {"submissions_unfinished", "states_wrong"}, at


def test_driver_killed_before_its_start_is_excused() -> None:
    never = worker_lost().have(ran_c=[begin()])
    assert failed(never) == {}
    elsewhere = worker_lost(**{"19": {"state": "FAILED", "worker": "worker-1-10.0.0.2-4000"}}).have(ran_c=[begin()])
    assert set(failed(elsewhere)) == {"submissions_lost", "states_wrong"}
    # A failure long after the worker's return is not excused.
    steps = [begin(), step("fault", "down-c", "c", KILL), step("undo", "down-c", "c", 30.0), *healed("a", "b", "c")]
    kept = [text for text in all_noted() if f'"{KEY}-42"' not in text]
    healthy = worker_lost(**{"19": "FINISHED", "42": {"state": "FAILED", "worker": "worker-1-10.0.0.3-4000"}})
    assert set(failed(healthy.have(steps=steps, ran_b=kept, ran_c=[]))) == {"submissions_lost", "states_wrong"}


def test_driver_that_never_started_needs_a_concurrent_fault() -> None:
    def excused(begin: float, end: float, wall_offset: float | None = WALL, **cut: float) -> bool:
        one = Submission("k", begin, end, "d", None)
        hit = Interruption("c", "10.0.0.3", cut.get("begin", 100.0) + WALL, cut.get("end", 120.0) + WALL)
        of = Submissions([one], {}, {"d": Listed("FAILED", "worker-1-10.0.0.3-4000")}, (hit,), wall_offset)
        assert of.never_run_submission_keys() == ([] if of.was_driver_killed_by_fault(one) else ["k"])
        return of.was_driver_killed_by_fault(one)

    assert excused(99.0, 99.3) and excused(80.0, 80.3), "it may begin seconds later: the start of a JVM"
    assert excused(110.0, 110.3), "sent to a worker that nobody had missed yet"
    assert excused(30.0, 90.0), "nobody led for a while"
    assert not excused(50.0, 50.3), "it had half a minute to begin"
    assert not excused(130.0, 130.3), "a worker that was healed failed it"
    assert excused(130.0, 130.3, None), "the soak has chosen the cuts"


def test_driver_killed_while_exiting_may_have_any_final_state() -> None:
    """A process exits some time after its last record, because of an fsync or JVM shutdown."""

    def wrong(state: str, hit: float, host: str = "c") -> list[str]:
        one = Submission("k", 90.0, 90.2, "d", None)
        return Submissions(
            [one], {"k": [Run("c", 1, 98.5, 100.0)]}, {"d": Listed(state)}, (Interruption(host, "x", hit, 120.0),)
        ).describe_wrong_states()

    assert wrong("FAILED", 100.1) == wrong("FINISHED", 100.1) == wrong("FINISHED", 110.0) == []
    assert wrong("RUNNING", 100.1) == ["k RUNNING"], "a last state it must have"
    assert wrong("FAILED", 110.0) == wrong("FAILED", 100.1, "b") == ["k FAILED"]


def test_expected_duration_comes_from_completed_runs() -> None:
    """A fault only excuses a run within its expected duration, which depends on drill_submit_work_s (default 1.5 s)."""

    def cut(*lasted: float) -> bool:
        runs = {f"k{number}": [Run("b", number, 10.0, 10.0 + many)] for number, many in enumerate(lasted)}
        of = Submissions([], {**runs, "k": [Run("c", 1, 80.0)]}, None, (Interruption("c", "x", 100.0, 120.0),))
        return of.was_run_killed_by_fault(of.runs["k"][-1])

    assert not cut() and not cut(1.5, 1.6, 60.0), "one that a frozen host held up says nothing of others"
    assert cut(30.1, 30.2, 30.3)
    recent = Submissions([], {"k": [Run("c", 1, 96.0)]}, None, (Interruption("c", "x", 100.0, 120.0),))
    assert recent.was_run_killed_by_fault(recent.runs["k"][0])


def test_second_run_of_an_unsupervised_driver_is_a_duplicate() -> None:
    again = noted(f"{KEY}-19", 30, "b", pid=9)
    assert set(failed(worker_lost(*again, **{"19": "FINISHED"}))) == {"submissions_twice"}
    counted = {"state": "FINISHED", "supervise": False, "attempt": 2}
    assert set(failed(worker_lost(*again, **{"19": counted}))) == {"submissions_twice"}


def test_a_supervised_relaunch_is_a_counted_new_attempt() -> None:
    again = noted(f"{KEY}-19", 30, "b", pid=9)
    supervised = {"state": "FINISHED", "supervise": True, "attempt": 2}
    relaunched = worker_lost(**{"19": supervised})
    relaunched.files["ran-b.jsonl"] += again
    assert failed(relaunched) == {}
    # The extra run fails the check if it is uncounted, is a third run, or has no worker loss to explain it.
    uncounted = worker_lost(**{"19": {**supervised, "attempt": 1}})
    uncounted.files["ran-b.jsonl"] += again
    assert set(failed(uncounted)) == {"submissions_twice"}
    relaunched.files["ran-b.jsonl"] += noted(f"{KEY}-19", 35, "b", pid=10)
    assert set(failed(relaunched)) == {"submissions_twice"}
    unhurt = worker_lost(**{"18": supervised})
    unhurt.files["ran-b.jsonl"] += noted(f"{KEY}-18", 30, "b", pid=9)
    assert set(failed(unhurt)) == {"submissions_twice"}


# --- Outage ---


def outage(**given: Any) -> Drill:
    """Return a recording with masters down from 20 to 35 s, and four submissions in that time that are accepted at 36 s."""
    keys = [f"{KEY}-outage-{number}" for number in range(1, 5)]
    drill = Drill(expect={"ends": "anybody", "changes": [0, 1], "outage": True, "held": True})
    drill.have(steps=[begin(), step("fault", "down-a", "a", KILL), step("undo", "down-a", "a", 35.0), *healed("a")])
    drill.observe(
        a=lambda at: leads() if at < KILL or at > 36 else {"status": None, "error": "ConnectionRefusedError"}, b=lambda _at: STANDBY
    )
    sent = [submitted(key, 21.0 + 2 * number, 15.0 - 2 * number, **given.get(str(number), {})) for number, key in enumerate(keys)]
    ran = [text for number, key in enumerate(keys) for text in noted(key, 37.0 + number)]
    return drill.have(work=[begin(), *sent], ran_c=ran, drivers=listed([*(f"{KEY}-{n}" for n in range(10, 46)), *keys]))


def test_outage_submissions_are_accepted_later() -> None:
    assert ok(outage(), "outage_submissions")
    assert ok(outage(**{"1": {"driver": None, "error": "there is no leader"}}), "outage_submissions")  # refused


def test_lost_outage_submissions_fail() -> None:
    lost = outage()
    lost.files["ran-c.jsonl"] = [text for text in lost.files["ran-c.jsonl"] if "outage-2" not in text]
    assert lost.check("outage_submissions").why == f"{KEY}-outage-2 never ran"
    hung = outage(**{"1": {"driver": None, "error": "silent", "unknown": True}})
    assert "got no response" in hung.check("outage_submissions").why
    twice = outage()
    twice.files["ran-c.jsonl"] += noted(f"{KEY}-outage-3", 50, pid=9)
    assert "ran twice" in twice.check("outage_submissions").why


def test_too_few_outage_submissions_fail() -> None:
    few = outage()
    few.files["work.jsonl"] = few.files["work.jsonl"][:3]
    assert value(few, "outage_submissions") is None
    few.plan["kind"] = "apache"
    assert ok(few, "outage_submissions")


def test_work_submissions_are_separate_from_the_stream() -> None:
    """The submissions of work.py have separate checks."""
    drill = outage()
    drill.files["ran-c.jsonl"] += noted(f"{KEY}-outage-3", 50, pid=9)
    assert ok(drill, "submissions_twice") and Drill().check("submissions_lost").text == drill.check("submissions_lost").text


# --- supervised ---


def supervised(runs: list[str], **driver: Any) -> Drill:
    """Return a supervised driver whose leader dies at 15 s, and whose worker c is down from 20 to 40 s."""
    key = f"{KEY}-supervised-1"
    drill = Drill(expect={"lost_on": ["b", "c"], "held": True})
    faults = [step("fault", "kill-master-a", "a", 15.0), step("fault", "down-c", "c", KILL)]
    drill.have(steps=[begin(), *faults, step("undo", "down-c", "c", 40.0), *healed("a", "c")])
    output = {"state": "FINISHED", "supervise": True, "attempt": 2, "runs": 2, **driver}
    return drill.have(work=[begin(), submitted(key, 10)], ran_b=runs, ran_c=[], drivers=listed([key], **{"1": output}))


def attempts(*tries: tuple[float, str, tuple[str, ...]]) -> list[str]:
    """Return run records from each attempt's time, host and events."""
    return [text for pid, (at, host, events) in enumerate(tries) for text in noted(f"{KEY}-supervised-1", at, host, events, pid)]


CUT = (12.0, "c", ("start",))
FAILED = (10.0, "c", ("start", "fail"))
AGAIN = (30.0, "b", ("start", "fail"))
DONE = (32.0, "b", ("start", "end"))


def of_several(tries: list[str]) -> Drill:
    """Return the recording with one shared run file whose lines name their host."""
    drill = supervised([])
    drill.files["ran-workers.jsonl"] = tries
    return drill


def test_a_supervised_driver_outlives_its_worker() -> None:
    drill = of_several(attempts(FAILED, CUT, AGAIN, DONE))
    found = drill.check("supervised_attempts")
    assert (found.value, found.ok, found.text) == (0, True, "errors in 4 attempts of a supervised driver")


def test_supervised_driver_state_comes_from_work_records() -> None:
    """This applies when there is no final driver list."""
    drill = of_several(attempts(CUT, DONE)).have(drivers=None)
    assert "not listed" in drill.check("supervised_attempts").why
    drill.files["work.jsonl"].append(line(kind="ended", begin=50, end=51, states={f"driver-{KEY}-supervised-1": "FINISHED"}, left=[]))
    assert ok(drill, "supervised_attempts")


def test_only_the_killed_worker_counts_as_affected() -> None:
    """A fault that was skipped on a host interrupts no runs and kills no executors there."""
    tries = attempts(FAILED, CUT, AGAIN, DONE)
    drill = of_several(tries)
    drill.files["steps.jsonl"][3:3] = [
        step("fault", "found-worker-b", "b", 18.0, hit=False),
        step("fault", "found-worker-c", "c", 19.0, hit=False),
        step("fault", "down-b", "b", 22.0, hit=False),
        step("undo", "down-b", "b", 41.0),
    ]
    facts = drill.facts()
    assert [cut.host for cut in facts.worker_interruptions] == ["c"] and facts.expected_outcome.lost_on == {"c"}
    assert [fault.name for fault in facts.recorded.course.injected_faults] == ["kill-master-a", "down-c"]
    assert [undo.name for undo in facts.recorded.course.successful_rollbacks] == ["down-c"]
    assert ok(drill, "supervised_attempts")
    # An unfinished run on a host that was only searched is not excused.
    drill.files["ran-workers.jsonl"] = attempts(FAILED, CUT, (30.0, "b", ("start",)), (34.0, "c", ("start", "end")))
    assert "for no reason" in drill.check("supervised_attempts").why
    # Every host with a fault step needs a cleanup, even if the fault was skipped.
    assert "b was not cleaned up" in drill.check("left_behind").why


def test_supervised_driver_uses_its_longer_duration() -> None:
    assert value(of_several(attempts((-20.0, "c", ("start",)), DONE)), "supervised_attempts") == 0
    assert "no attempt was interrupted" in of_several(attempts((-55.0, "c", ("start",)), DONE)).check("supervised_attempts").why


@pytest.mark.parametrize(
    ("tries", "driver", "words"),
    [
        ([CUT], {}, "1 attempts were recorded"),
        ([FAILED, DONE], {}, "no attempt was interrupted"),
        ([CUT, AGAIN], {}, "0 attempts finished"),
        ([CUT, (30.0, "b", ("start", "end")), (33.0, "b", ("start", "end"))], {}, "2 attempts finished"),
        ([CUT, (30.0, "b", ("start",)), (34.0, "b", ("start", "end"))], {}, "for no reason"),
        # The new attempt started while the old attempt was still running.
        ([(5.0, "c", ("start",)), (8.0, "b", ("start", "end"))], {}, "started before the attempt on c ended"),
        ([CUT, DONE], {"attempt": 1}, "the cluster counts 1 attempts, but 1 were interrupted"),
        ([CUT, DONE], {"state": "ERROR"}, "the cluster reports the driver as ERROR"),
        ([CUT, DONE], {"id": "another"}, "the cluster reports the driver as not listed"),
    ],
)
def test_invalid_attempt_sequences_fail(tries: list[Any], driver: dict[str, Any], words: str) -> None:
    drill = supervised([], **driver)
    drill.files["ran-workers.jsonl"] = attempts(*tries)
    assert words in drill.check("supervised_attempts").why


# --- queued ---


def queued(order: tuple[int, ...] = (1, 2, 3), released: float | None = 25.0, **states: Any) -> Drill:
    """Return drivers that are queued when the leader dies at 20 s, and that run sequentially from 25 s."""
    keys = [f"{KEY}-queued-{number}" for number in (1, 2, 3)]
    lines = [begin(), submitted(f"{KEY}-blocker-1", 9), *(submitted(key, 10 + number) for number, key in enumerate(keys))]
    if released is not None:
        lines.append(line(kind="release", key=f"{KEY}-blocker-1", driver="d", begin=released, end=released + 0.1, error=None))
    ran = [text for turn, number in enumerate(order) for text in noted(keys[number - 1], 26.0 + 2 * turn, pid=turn)]
    output = {str(number): state for number, state in states.items()}
    return Drill().have(work=lines, ran_b=ran, drivers=listed(keys, **{key[1:]: state for key, state in output.items()}))


def test_queued_drivers_survive_a_failover() -> None:
    assert ok(queued(), "queued_kept")
    assert "of 3" in queued().check("queued_kept").text


@pytest.mark.parametrize(
    ("drill", "words"),
    [
        (queued((1, 3, 2)), "queued-3 ran out of order"),
        (queued((1, 2)), "queued-3 ran 0 times"),
        (queued((1, 2, 3, 2)), "queued-2 ran 2 times"),
        (queued(n2="ERROR"), "queued-2 ERROR"),
        (queued(n2=None), "queued-2 not listed"),
        (queued(released=29.0), "queued-1 ran before capacity was freed"),
        (queued(released=None), "capacity was never freed"),
    ],
)
def test_lost_or_reordered_queued_drivers_fail(drill: Drill, words: str) -> None:
    assert words in drill.check("queued_kept").why


# --- lines ---


def test_lines_of_submitter_and_commands() -> None:
    cut = '{"kind": "subm'
    assert parse_submissions(['{"kind": "begin"}', submitted("k-1", 1.0, 0.5), cut]) == [Submission("k-1", 1.0, 1.5, "driver-k-1", None)]
    with pytest.raises(HistoryError, match="is malformed"):
        parse_submissions([submitted("k-1", 1.0).replace("1.0", "null"), "{}"])
    files = {"w1": [*noted("k-1", 1.0), *noted("other-1", 1.0)], "w2": noted("k-1", 3.0, events=("start",))}
    runs = parse_runs(files, "k-")
    found = [(run.host, round(run.begin - WALL, 3), run.end is not None) for run in runs["k-1"]]
    assert found == [("w1", 1.4, True), ("w2", 3.4, False)]
    assert list(runs) == ["k-1"]


def test_shared_run_file_names_the_host_of_each_line() -> None:
    runs = parse_runs({"all": [*noted("k-1", 1.0, "b"), *noted("k-2", 1.0, "c")]}, "k-", ["b", "c"])
    assert (runs["k-1"][0].host, runs["k-2"][0].host) == ("b", "c")


def test_driver_lists_are_parsed() -> None:
    found = parse_drivers('[{"id": "d1", "state": "FINISHED", "name": "x"}]')
    assert found and (found["d1"].state, found["d1"].attempt, found["d1"].supervised) == ("FINISHED", None, False)
    page = {"activedrivers": [{"id": "d2", "state": "RUNNING", "worker": "w"}], "completeddrivers": [{"id": "d3", "state": "ERROR"}]}
    listed_there = parse_drivers(json.dumps(page))
    assert listed_there and (listed_there["d2"].worker, listed_there["d3"].state) == ("w", "ERROR")
    for text in ("", "no drivers", "{}x", '[{"id": 1}]', '{"a": 1}', "3"):
        assert parse_drivers(text) is None


@pytest.mark.parametrize("named", ["c", "10.0.0.3"])
def test_a_worker_is_known_by_its_hosts_name_or_address(named: str) -> None:
    """With the Apache daemons, the submitter tracked the driver to a worker that was killed before the command started."""
    line = {
        "kind": "driver",
        "key": "k-1",
        "driver": "driver-1",
        "begin": 1,
        "end": 3,
        "state": "ERROR",
        "worker": f"worker-1-{named}-7078",
    }
    drivers = parse_recorded_driver_states([json.dumps(line)])
    one = Submission("k-1", 1.0, 2.0, "driver-1", None)
    cut = Interruption("c", "10.0.0.3", 2.5, 2.5)
    assert Submissions([one], {}, drivers, (cut,)).was_driver_killed_by_fault(one)
    assert not Submissions([one], {}, drivers, (Interruption("b", "10.0.0.2", 2.5, 2.5),)).was_driver_killed_by_fault(one)
