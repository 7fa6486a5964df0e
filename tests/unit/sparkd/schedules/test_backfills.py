"""Queued runs, the repair of failures, and the history that lists them."""

import json
import os
import signal
import threading
from types import SimpleNamespace

import pytest
from support.daemons.schedule_world import ADA, OLGA, rejection, time_of
from support.polling import until

from sparkd.client import rest
from sparkd.commands import schedule_runs
from sparkd.core.scheduling.queues import QUEUE_PROPERTY
from sparkd.core.values import Policy, Queue
from sparkd.schedules import backfills, history, ledger

DECEMBER = [f"2026-12-{day:02}" for day in range(1, 11)]
TEN_DAYS = "2026-12-01..2026-12-10"


def queue(world, time="", request_id=None, user=None, **options):
    return world.client(user).run_schedule("nightly", request_id or os.urandom(8).hex(), time, queue=True, **options)


def drain(world, clock="01:00", day=1, failing=()):
    """Run all queued runs. The runs for the `failing` dates fail."""
    while True:
        world.at(clock, day)
        active = [driver for driver in world.drivers() if not driver.state.is_final]
        if not active:
            return
        (driver,) = active
        world.finish("FAILED" if driver.description.argv[1] in failing else "FINISHED")


def failed_days(world):
    return [run["scheduled_time"][:10] for run in world.status()["failures"]]


def test_ten_days_run_once_and_in_order_through_two_failovers_and_a_due_occurrence(world):
    world.deploy()
    assert world.sparkd("schedule", "run", "nightly", "--for", TEN_DAYS) == 0
    world.at("01:00")
    world.finish()
    with world.losing_schedule_writes():
        world.at("01:01")
    world.at("02:00")
    world.finish()
    world.fail_over()
    drain(world, "02:01")
    assert world.dates() == [*DECEMBER[:2], "2027-01-01", *DECEMBER[2:]]
    assert [time[:10] for time, _ in world.history()] == world.dates()
    assert world.status()["backfills"] == []


def test_a_loop_over_single_days_skips_none(world, capsys):
    world.deploy()
    assert [world.sparkd("schedule", "run", "nightly", "--for", day) for day in DECEMBER[:5]] == [0] * 5
    assert capsys.readouterr().out.split() == [world.drivers()[0].id]
    world.finish()
    assert "an earlier run is queued" in rejection(lambda: world.client().run_schedule("nightly", "plain"), 409)
    drain(world)
    assert world.dates() == DECEMBER[:5]


@pytest.mark.parametrize("progress", ["queued", "started", "ended"])
def test_a_repeated_request_queues_nothing(world, progress):
    world.deploy()
    first = queue(world, TEN_DAYS, "id")
    if progress != "queued":
        world.at("01:00")
    if progress == "ended":
        drain(world)
    world.fail_over()
    again = queue(world, TEN_DAYS, "id")
    assert (again["count"], again["request"], again["scheduled_time"]) == (10, first["request"], first["scheduled_time"])
    drain(world)
    assert world.dates() == DECEMBER


@pytest.mark.parametrize("kind", ["command", "python"])
def test_arguments_are_appended_to_the_requested_runs_only(world, kind):
    job = {"kind": "python", "resource": "/job.py", "argv": [], "arguments": ["load", "{scheduled_date}"]} if kind == "python" else {}
    world.deploy(**job)
    assert world.sparkd("schedule", "run", "nightly", "--for", "2026-12-01..2026-12-01", "--", "--since", "{scheduled_date-1}", "--") == 0
    world.at("02:00")
    drivers = [(*driver.description.argv, *driver.description.arguments) for driver in world.drivers()]
    assert drivers == [("load", "2026-12-01", "--since", "2026-11-30", "--")]
    world.finish()
    world.at("02:00")
    assert (*world.drivers()[1].description.argv, *world.drivers()[1].description.arguments) == ("load", "2027-01-01")


def test_only_the_owner_passes_arguments(stopped_world):
    world = stopped_world
    world.set_users(ADA, OLGA)
    world.start()
    world.deploy(user=ADA)
    message = rejection(lambda: queue(world, user=OLGA, arguments=["-c", "id"]), 403)
    assert message.startswith("Only ada") and "token" not in message
    queue(world, DECEMBER[0], user=ADA, arguments=["--quick"])
    queue(world, DECEMBER[1], user=OLGA)
    drain(world)
    assert [(driver.description.owner, driver.description.submitted_by) for driver in world.drivers()] == [("ada", "ada"), ("ada", "olga")]


def test_a_backfill_is_shown_survives_a_pause_and_a_deployment_and_can_be_cancelled(world, capsys):
    world.deploy()
    queue(world, TEN_DAYS, arguments=["--password", "hunter2"])
    other = queue(world, "2026-11-01..2026-11-03")
    world.client().pause_schedule("nightly")
    world.deploy(retries=1)
    world.at("01:00")
    assert world.sparkd("schedule", "show", "nightly") == 0
    output = capsys.readouterr().out
    assert "9 queued runs, the next for 2026-12-02T02:00:00+00:00 and the last for 2026-12-10T02:00:00+00:00 (1 of 10" in output
    assert "--password" in output and "hunter2" not in output
    assert world.sparkd("schedule", "cancel", "nightly", "--request", other["request"]) == 0
    assert world.sparkd("schedule", "cancel", "nightly") == 0
    output = capsys.readouterr().out
    assert "has 9 queued runs" in output and "nightly has no queued runs now" in output and "sparkd kill" in output
    world.fail_over()
    drain(world)
    assert world.dates() == DECEMBER[:1]


def test_a_new_time_zone_keeps_the_dates_of_queued_runs_and_of_failures(world):
    world.deploy(zone="Asia/Tokyo")
    queue(world, TEN_DAYS)
    world.at("01:00")
    world.finish("FAILED")
    world.deploy(zone="UTC")
    drain(world)
    assert world.dates() == DECEMBER and failed_days(world) == DECEMBER[:1]
    queue(world, failed=True)
    drain(world)
    assert world.dates() == [*DECEMBER, DECEMBER[0]] and failed_days(world) == []


def test_a_restored_backfill_does_not_run_again(world):
    world.deploy()
    queue(world, TEN_DAYS)
    world.restore(world.backup(), outdated=True)
    world.at("01:00")
    assert "were cancelled" in world.client().resume_schedule("nightly")["warning"]
    drain(world)
    assert world.dates() == []


@pytest.mark.parametrize(
    ("time", "advice"),
    [
        ("2026-12-10..2026-12-01", "Write 2026-12-01..2026-12-10"),
        ("2026-12-30..2027-01-05", "2027-01-01T02:00:00+00:00, which is in the future"),
        ("2026-12-01T03:00..2026-12-01T04:00", "no occurrence"),
        ("2026-12-01..", "neither a date"),
        ("1200-01-01..2026-12-01", f"more than {backfills.MAX_QUEUED_RUNS} runs"),
    ],
)
def test_an_invalid_range_is_rejected(world, time, advice):
    world.deploy()
    assert advice in rejection(lambda: queue(world, time), 400)
    assert world.status()["backfills"] == []


def test_the_queue_has_limits(world):
    world.deploy()
    assert queue(world, "2024-01-01..2026-09-26")["count"] == backfills.MAX_QUEUED_RUNS
    assert "1001 queued runs" in rejection(lambda: queue(world, DECEMBER[0]), 409)
    world.client().cancel_schedule_runs("nightly")
    assert "shorter arguments" in rejection(lambda: queue(world, TEN_DAYS, arguments=["x" * backfills.MAX_QUEUE_BYTES]), 409)


# Failures


def test_a_failed_night_stays_a_note_until_it_is_repaired(world, capsys):
    world.deploy()
    drain(world, "02:00", failing=["2027-01-01"])
    assert world.sparkd("check", "--schedule", "nightly") == 1
    for day in range(2, history.RECENT_RESULTS + 5):
        drain(world, "02:00", day)
    capsys.readouterr()
    assert world.sparkd("check", "--schedule", "nightly") == 0
    assert f"no successful run for {time_of('02:00')} (FAILED)" in capsys.readouterr().err
    assert len(world.history()) == history.RECENT_RESULTS + 1
    assert "No successful run for" in world.read_page("/") and time_of("02:00") in world.read_page("/schedule/?name=nightly")

    assert world.sparkd("schedule", "run", "nightly", "--failed") == 0
    drain(world, "03:00", history.RECENT_RESULTS + 4)
    assert world.dates()[-1] == "2027-01-01"
    assert world.status()["notes"] == [] and failed_days(world) == []


def test_failed_selects_the_failed_and_missed_days_of_a_range_once(world):
    world.deploy()
    drain(world, "02:00", failing=["2027-01-01"])
    drain(world, "02:00", 2)
    drain(world, "02:00", 8)  # The days 3 to 7 are missed.
    queue(world, "2027-01-05")
    drain(world, "03:00", 8)
    assert queue(world, "2027-01-02..2027-01-06", failed=True)["count"] == 3
    assert queue(world, "2027-01-02..2027-01-06", failed=True)["count"] == 0
    drain(world, "03:00", 8, failing=["2027-01-04"])
    assert world.dates()[3:] == ["2027-01-05", "2027-01-03", "2027-01-04", "2027-01-06"]
    assert failed_days(world) == ["2027-01-01", "2027-01-04", "2027-01-07"]
    queue(world, failed=True)
    drain(world, "03:00", 8)
    assert failed_days(world) == [] and len(world.dates()) == 10


@pytest.mark.parametrize("expression", ["0 1 * * *", "0 3 * * *"])
def test_a_new_expression_hides_no_missed_day(world, expression):
    missed = ["2027-01-01", "2027-01-02", "2027-01-03"]
    world.deploy()
    drain(world, "02:00", 4)
    world.set_clock("04:00", 4)
    world.deploy(expression)
    queue(world, failed=True)
    drain(world, "04:00", 4, failing=missed)
    assert world.dates()[1:] == failed_days(world) == missed
    queue(world, failed=True)
    drain(world, "04:00", 4)
    assert failed_days(world) == []


def test_failed_warns_about_failures_that_the_ledger_has_dropped_also_after_a_deployment(world, monkeypatch):
    monkeypatch.setattr(ledger, "RECENT_SPANS", 1)
    monkeypatch.setattr(ledger, "MAX_SPANS", 4)
    world.deploy()
    queue(world, TEN_DAYS)
    drain(world, failing=DECEMBER[::2])
    assert failed_days(world) == DECEMBER[4::2]
    world.deploy("0 3 * * *", retries=1)
    assert queue(world, "2026-12-05..2026-12-06", failed=True)["warning"] == ""
    assert "dropped failures up to 2026-12-03" in queue(world, "2026-12-01..2026-12-04", failed=True)["warning"]


def test_failed_repeats_a_whole_backfill_that_is_longer_than_the_history(world):
    world.deploy()
    count = queue(world, "2026-10-01..2026-12-09")["count"]
    world.run_until_idle("01:00", state="FAILED")
    assert count > len(world.history()) == history.MAX_RESULTS
    assert queue(world, failed=True)["count"] == count


# Repeated requests


def test_a_request_omits_the_times_that_have_an_equal_queued_or_active_run(world, capsys):
    world.deploy()
    queue(world, "2026-12-01..2026-12-03")
    world.at("01:00")
    assert world.sparkd("schedule", "run", "nightly", "--for", "2026-12-01..2026-12-04") == 0
    error = capsys.readouterr().err
    assert "Queued 1 run" in error and "queued or active run: 2026-12-01T02:00:00+00:00, 2026-12-02" in error
    assert queue(world, "2026-12-01..2026-12-02", arguments=["--other"])["count"] == 2
    drain(world)
    assert world.dates() == [*DECEMBER[:4], *DECEMBER[:2]]


def test_new_code_runs_although_the_old_code_is_still_active(world):
    world.deploy()
    queue(world, DECEMBER[0])
    world.now_s = world.drivers()[0].submitted_ms / 1000 + 1
    world.client().pause_schedule("nightly")
    world.deploy(retries=1)
    assert queue(world, DECEMBER[0])["count"] == 1


def test_follow_does_not_take_over_the_run_of_another_request(world, capsys):
    world.deploy()
    queue(world, DECEMBER[0])
    assert world.sparkd("schedule", "run", "nightly", "--for", DECEMBER[0], "--follow") == 1
    assert "pass --wait" in capsys.readouterr().err and len(world.drivers()) == 1


@pytest.mark.parametrize("was_queued_before", [False, True])
def test_a_request_id_queues_its_runs_once_and_rejects_other_times(world, capsys, was_queued_before):
    world.deploy()
    if was_queued_before:
        queue(world, TEN_DAYS)
    command = ("schedule", "run", "nightly", "--request-id", "december", "--for")
    assert world.sparkd(*command, TEN_DAYS) == 0
    drain(world)
    world.fail_over()
    assert world.sparkd(*command, TEN_DAYS, "--wait") == 0
    assert "has already accepted this --request-id" in capsys.readouterr().err
    assert world.sparkd(*command, "2026-12-01..2026-12-11") == 1
    assert "other times or arguments" in capsys.readouterr().err
    drain(world)
    assert world.dates() == DECEMBER


def test_repeating_a_cancelled_request_does_not_report_the_earlier_successes(world, capsys):
    world.deploy()
    queue(world, TEN_DAYS)
    drain(world)
    command = ("schedule", "run", "nightly", "--for", TEN_DAYS, "--request-id", "correction")
    assert world.sparkd(*command) == 0
    world.client().cancel_schedule_runs("nightly")
    assert world.sparkd(*command, "--wait") == 1
    assert "no result for 10 runs" in capsys.readouterr().err


def test_the_request_id_of_a_deleted_schedule_is_rejected(world):
    world.deploy()
    queue(world, DECEMBER[0], "id")
    world.finish()
    world.client().delete_schedule("nightly")
    world.now_s = world.drivers()[0].submitted_ms / 1000 + 1
    world.deploy()
    assert "deleted schedule" in rejection(lambda: queue(world, DECEMBER[0], "id"), 409)


def test_repeat_writes_is_not_dropped_for_a_queued_run_without_that_option(world):
    world.deploy()
    first = queue(world, TEN_DAYS)
    assert f"--request {first['request']}" in rejection(lambda: queue(world, DECEMBER[1], repeat_writes=True), 409)


def test_a_rejected_run_leaves_no_trace_of_its_request(stopped_world):
    world = stopped_world
    world.policy = Policy(max_queued_drivers=1)
    world.start()
    world.deploy()
    too_large = world.client().submit({"kind": "command", "argv": ["true"], "cores": 64}, "too large")
    assert "queue is full" in rejection(lambda: queue(world, DECEMBER[0], "id"), 429)
    assert world.status()["backfills"] == []
    world.client().kill(too_large)
    assert queue(world, DECEMBER[0], "id")["id"]


def lose_responses(monkeypatch, count):
    """Let the leader's next responses to changes get lost."""
    send = rest.request
    lost = iter(range(count))

    def send_and_lose(address, method, *arguments):
        answer = send(address, method, *arguments)
        if method != "GET" and next(lost, None) is not None:
            raise ConnectionResetError
        return answer

    monkeypatch.setattr(rest, "request", send_and_lose)


def test_a_request_without_a_response_prints_the_id_that_repeats_it_safely(world, monkeypatch, capsys):
    world.deploy()
    with monkeypatch.context() as patch:
        lose_responses(patch, 10**6)
        assert world.sparkd("schedule", "run", "nightly", "--for", TEN_DAYS, "--patience", "1s") == 1
        option = capsys.readouterr().err.split("repeat the command with ")[1].split()
        assert world.sparkd("schedule", "pause", "nightly", "--patience", "1s") == 1
        assert "may have been stored" in capsys.readouterr().err
    drain(world)
    assert world.sparkd("schedule", "run", "nightly", "--for", TEN_DAYS, *option) == 0
    drain(world)
    assert world.dates() == DECEMBER


def test_a_cancellation_with_a_lost_response_reports_the_empty_queue(world, monkeypatch, capsys):
    world.deploy()
    queue(world, TEN_DAYS)
    lose_responses(monkeypatch, 1)
    assert world.sparkd("schedule", "cancel", "nightly") == 0
    assert capsys.readouterr().out == "The schedule nightly has no queued runs now.\n"


# Waiting


def in_background(work):
    thread = threading.Thread(target=work)
    thread.start()
    return thread


@pytest.mark.parametrize("failing", [[], ["2026-12-02"]])
def test_wait_succeeds_only_if_all_runs_do(world, failing, capsys):
    world.deploy()
    leader = in_background(lambda: (until(lambda: world.status()["backfills"]), drain(world, failing=failing)))
    assert world.sparkd("schedule", "run", "nightly", "--for", "2026-12-01..2026-12-03", "--wait", "--json") == len(failing)
    leader.join()
    runs = json.loads(capsys.readouterr().out)["runs"]
    assert [run["scheduled_time"][:10] for run in runs if run["state"] == "FAILED"] == failing and len(runs) == 3


def between_polls(monkeypatch, *steps):
    """Run one step instead of each pause of --wait. A further pause fails the test."""
    remaining = list(steps)
    monkeypatch.setattr(schedule_runs, "time", SimpleNamespace(sleep=lambda _: remaining.pop(0)()))


@pytest.mark.parametrize("failing", [[], DECEMBER[1:2]])
def test_wait_waits_for_the_failed_times_that_another_request_has_queued(world, monkeypatch, failing):
    world.deploy()
    queue(world, "2026-12-01..2026-12-02")
    drain(world, failing=DECEMBER)
    queue(world, failed=True)
    between_polls(monkeypatch, world.check_schedules, lambda: drain(world, failing=failing))
    assert world.sparkd("schedule", "run", "nightly", "--failed", "--wait") == len(failing)
    assert world.dates() == DECEMBER[:2] * 2


@pytest.mark.parametrize("failing", [[], ["2026-10-02"]])
def test_wait_knows_the_results_that_the_history_has_dropped_meanwhile(world, monkeypatch, capsys, failing):
    world.deploy()
    between_polls(monkeypatch, lambda: drain(world, failing=failing))
    assert world.sparkd("schedule", "run", "nightly", "--for", "2026-10-01..2026-11-09", "--wait") == len(failing)
    assert "40 of 40: " in capsys.readouterr().err and len(world.history()) < 40


def test_wait_follows_its_dates_to_another_hour(world, monkeypatch):
    world.deploy()
    queue(world, "2026-12-01..2026-12-02")
    between_polls(monkeypatch, lambda: world.deploy("0 5 * * *", zone="Asia/Tokyo"), lambda: drain(world))
    assert world.sparkd("schedule", "run", "nightly", "--for", "2026-12-01..2026-12-03", "--wait") == 0
    assert world.dates()[-3:] == DECEMBER[:3]


def test_wait_counts_the_own_runs_on_a_leader_without_a_ledger(world, monkeypatch):
    call = rest.Client.call

    def call_older_leader(*arguments):
        return {field: value for field, value in call(*arguments).items() if field not in ("times", "ledger", "removed_runs")}

    world.deploy()
    monkeypatch.setattr(rest.Client, "call", call_older_leader)
    between_polls(monkeypatch, world.check_schedules, lambda: drain(world), lambda: drain(world, failing=DECEMBER[1:2]))
    assert [world.sparkd("schedule", "run", "nightly", "--for", "2026-12-01..2026-12-02", "--wait") for _ in range(2)] == [0, 1]


@pytest.mark.parametrize("has_succeeded_before", [False, True])
def test_wait_fails_after_a_cancellation(world, capsys, has_succeeded_before):
    world.deploy()
    if has_succeeded_before:
        queue(world, TEN_DAYS)
        drain(world)
    colleague = in_background(lambda: until(lambda: world.client().cancel_schedule_runs("nightly")["cancelled"]))
    assert world.sparkd("schedule", "run", "nightly", "--for", TEN_DAYS, "--wait") == 1
    colleague.join()
    assert "no result for 10 runs" in capsys.readouterr().err


def test_wait_reports_once_that_the_leader_rejects_the_queued_runs(stopped_world, monkeypatch, capsys):
    world = stopped_world
    world.policy = Policy(queues=(Queue("default"), Queue("etl")))
    world.start()
    world.deploy(properties={QUEUE_PROPERTY: "etl"})
    queue(world, TEN_DAYS, "id")
    world.policy = Policy(queues=(Queue("default"),))
    world.fail_over()
    world.at("01:00")
    between_polls(monkeypatch, lambda: None, lambda: world.client().cancel_schedule_runs("nightly"))
    assert world.sparkd("schedule", "run", "nightly", "--for", TEN_DAYS, "--wait") == 1
    assert capsys.readouterr().err.count("warning: the leader rejects the runs") == 1


def test_a_signal_cancels_a_followed_run_that_is_still_queued(world):
    world.deploy()
    queue(world, DECEMBER[0])
    user = in_background(lambda: (until(lambda: world.status()["backfills"]), os.kill(os.getpid(), signal.SIGTERM)))
    assert world.sparkd("schedule", "run", "nightly", "--for", DECEMBER[1], "--follow") == 128 + signal.SIGTERM
    user.join()
    drain(world)
    assert world.dates() == DECEMBER[:1]
