"""A schedule does not repeat a date whose earlier run has begun an unrepeatable write."""

import html
import json
import logging
import os
import threading
import urllib.error
import urllib.request
from dataclasses import replace
from pathlib import Path
from urllib.parse import urlencode

import pytest
from support.daemons.schedule_world import rejection, time_of
from support.polling import until

from sparkd.client import Client, Refused
from sparkd.core import codec, events
from sparkd.core.schedule_records import Schedule
from sparkd.core.values import REPEAT_WRITES_PROPERTY, Writes
from sparkd.schedules import history, written_dates

APPEND = Writes(targets=("shop.orders",))
NO_WRITES = Writes()
SPARK_JOB = {"kind": "python", "argv": [], "resource": "load.py", "arguments": ["{scheduled_date}"]}
REPEATING = {"properties": {REPEAT_WRITES_PROPERTY: "false"}}
STORED_BY_0_8 = Path(__file__).resolve().parents[1] / "fixtures/stored/0.8.0/zookeeper.json"


@pytest.fixture
def short_history(monkeypatch):
    monkeypatch.setattr(history, "RECENT_RESULTS", 3)
    monkeypatch.setattr(history, "LAST_STARTED_RESULTS", 3)


def request(world, time="", **options):
    return world.client().run_schedule("nightly", os.urandom(8).hex(), time, queue=True, **options)


def end(world, state="FINISHED", writes=NO_WRITES, **fields):
    """End the active run, and set what the leader knows about that run before the schedule reads it."""
    (driver,) = world.leader.cluster().drivers.values()
    world.finish(state)
    for name, value in {"writes": writes, **fields}.items():
        setattr(driver, name, value)
    world.check_schedules()


def night(world, day, state="FINISHED", writes=NO_WRITES, **fields):
    world.at("02:00", day)
    end(world, state, writes, **fields)


def drain(world, writes=APPEND):
    """Run all queued runs."""
    while world.status()["backfills"] or world.leader.cluster().drivers:
        world.check_schedules()
        if world.leader.cluster().drivers:
            end(world, writes=writes)


def dates(world):
    return [driver.description.environment["SPARKD_SCHEDULED_TIME"][:10] for driver in world.drivers()]


def needs_option(world, time):
    """Return whether the leader rejects a run for a time. An accepted run is killed before it writes."""
    try:
        request(world, time)
    except Refused as error:
        assert "--repeat-writes" in str(error)
        return True
    end(world, "KILLED")
    return False


# Requests


@pytest.mark.parametrize("state", ["FINISHED", "FAILED", "KILLED"])
@pytest.mark.parametrize(
    ("fields", "is_written"),
    [
        ({"writes": APPEND}, True),
        ({"writes": Writes(transactions=("shop.orders",))}, True),
        ({"writes": Writes(unreported=True)}, True),
        ({"doubt": "a restore"}, True),
        ({}, False),
        ({"writes": None}, False),
    ],
)
def test_a_date_needs_the_option_if_its_run_may_have_written(world, state, fields, is_written):
    world.deploy()
    night(world, 1, state, **fields)
    world.fail_over()
    assert needs_option(world, "2027-01-01") == is_written


def test_a_run_whose_driver_is_gone_counts_only_for_its_date(world):
    world.deploy()
    night(world, 1)
    world.at("02:00", 2)
    schedule = world.leader.cluster().schedules["nightly"]
    end(world)
    first, second = schedule.results
    world.post_event(events.ChangeSchedule("nightly", replace(schedule, results=(first, replace(second, driver_id="gone")))))
    assert [needs_option(world, date) for date in ("2027-01-01", "2027-01-02")] == [False, True]


@pytest.mark.parametrize("selection", [(), ("--for", "2027-01-02"), ("--for", "2026-12-30..2027-01-02"), ("--failed",)])
def test_each_form_of_the_command_starts_nothing_without_the_option(world, selection, capsys):
    world.deploy()
    night(world, 1, "FAILED")
    night(world, 2, "FAILED", APPEND)
    assert world.sparkd("schedule", "run", "nightly", *selection) == 1
    error = capsys.readouterr().err
    assert time_of("02:00", 2) in error and time_of("02:00", 1) not in error and "shop.orders" in error
    assert f"`{' '.join(('sparkd schedule run nightly', *selection, '--repeat-writes'))}`" in error
    assert (len(world.drivers()), world.status()["backfills"]) == (2, [])

    assert world.sparkd("schedule", "run", "nightly", *selection, "--repeat-writes") == 0
    world.check_schedules()
    assert not any(driver.description.repeats_writes for driver in world.leader.cluster().drivers.values())
    drain(world)
    assert dates(world).count("2027-01-02") == 2


def test_a_rejection_abbreviates_the_dates_and_omits_the_arguments(world):
    world.deploy()
    request(world, "2026-12-01..2026-12-08")
    drain(world)
    message = rejection(lambda: request(world, "2026-12-01..2026-12-09", arguments=["hunter2"]), 409)
    assert "2026-12-04T02:00:00+00:00 and 4 more times up to 2026-12-08T02:00:00+00:00" in message
    assert "--repeat-writes -- ARGS`" in message and "hunter2" not in message


def test_the_client_sends_the_field_only_if_it_is_set(monkeypatch):
    bodies = []
    monkeypatch.setattr(Client, "call", lambda self, method, path, body: bodies.append(body) or {})
    for repeat_writes in (False, True):
        Client([("localhost", 1)]).run_schedule("nightly", "id", repeat_writes=repeat_writes)
    assert [body.get("repeat_writes", "absent") for body in bodies] == ["absent", True]


@pytest.mark.parametrize(
    ("job", "default", "is_rejected"),
    [
        (REPEATING, None, False),
        (SPARK_JOB, "false", False),
        (SPARK_JOB | {"properties": {REPEAT_WRITES_PROPERTY: "true"}}, "false", True),
        ({}, "false", True),
    ],
    ids=["the submission", "a default", "an overridden default", "a command inherits nothing"],
)
def test_the_option_of_the_schedule_admits_written_dates(stopped_world, job, default, is_rejected):
    world = stopped_world
    if default:
        world.changes["defaults_file"] = world.directory / "defaults.conf"
        world.changes["defaults_file"].write_text(f"{REPEAT_WRITES_PROPERTY} {default}\n")
    world.start()
    world.deploy()
    night(world, 1, writes=APPEND)
    world.deploy(**job)
    assert needs_option(world, "2027-01-01") == is_rejected


def test_a_date_stays_written_after_a_later_run_without_a_write(world, short_history):
    world.deploy()
    night(world, 1, "FAILED", APPEND)
    request(world, "2027-01-01", repeat_writes=True)
    end(world, "FAILED")
    for day in range(2, 6):
        night(world, day)
    assert [time for time, _ in world.history()].count(time_of("02:00")) == 1
    assert needs_option(world, "2027-01-01")


@pytest.mark.parametrize("change", [{}, {"zone": "Asia/Tokyo"}, {"zone": "America/Lima"}, {"cron": "30 0 * * *"}])
def test_written_dates_survive_a_deployment(world, short_history, change):
    world.deploy()
    request(world, "2026-12-01..2026-12-02")
    drain(world)
    for day in range(1, 6):
        night(world, day, writes=APPEND)
    world.deploy(**change)
    assert all(needs_option(world, date) for date in ("2026-12-01", "2026-12-02", "2027-01-01", "2027-01-05"))
    assert not needs_option(world, "2026-11-30")


def test_each_time_of_an_hourly_schedule_is_separate(world):
    world.deploy("0 * * * *")
    night(world, 1, writes=APPEND)
    assert [needs_option(world, time) for time in ("2027-01-01T02:00", "2027-01-01T00:00")] == [True, False]


@pytest.mark.parametrize("missed_hour", [2, 5])
def test_a_missed_hour_does_not_clear_its_date_for_a_daily_expression(world, short_history, missed_hour):
    world.deploy("0 * * * *")
    world.set_clock("01:30")
    for hour in range(2, 12):
        if hour != missed_hour:
            world.at(f"{hour:02}:00")
            end(world, writes=APPEND)
    for day in range(2, 6):
        night(world, day, writes=APPEND)
    world.deploy()
    assert needs_option(world, "2027-01-01")


# Dates without a result


def test_missed_early_and_future_dates_need_no_option(world):
    world.deploy()
    world.client().pause_schedule("nightly")
    world.set_clock("03:00", 2)
    world.client().resume_schedule("nightly")
    night(world, 3, writes=APPEND)
    night(world, 7, writes=APPEND)
    for date in ("2026-12-31", "2027-01-02", "2027-01-05", "2027-01-04", "2027-01-09"):
        assert not needs_option(world, date), date


@pytest.mark.parametrize("writes", [APPEND, NO_WRITES, Writes(unreported=True)])
def test_an_occurrence_after_a_restored_backup_counts_if_another_run_has_written(world, writes):
    world.deploy()
    night(world, 1, writes=writes)
    backup = world.backup()
    night(world, 2, writes=writes)
    world.restore(backup, outdated=True)
    world.set_clock("03:00", 2)
    world.client().resume_schedule("nightly")
    assert needs_option(world, "2027-01-02") == (writes == APPEND)


def test_the_dates_of_a_pause_need_no_option(world, short_history):
    world.deploy()
    night(world, 1, writes=APPEND)
    world.client().pause_schedule("nightly")
    world.set_clock("03:00", 3)
    world.client().resume_schedule("nightly")
    for day in range(4, 12):
        night(world, day, writes=APPEND)
    assert [needs_option(world, f"2027-01-0{day}") for day in (1, 2, 3, 4)] == [True, False, False, True]


def test_dropped_backfills_are_rejected_but_the_months_between_them_are_not(world, short_history):
    world.deploy()
    for day, times in enumerate(("2026-11-01..2026-11-05", "2026-09-01..2026-09-05", "2026-10-01..2026-10-05"), 1):
        request(world, times)
        drain(world)
        night(world, day, writes=APPEND)
    assert len(world.drivers()) == 18
    assert len(world.leader.cluster().schedules["nightly"].writes.dropped_s) == written_dates.MAX_DROPPED_RANGES
    assert all(needs_option(world, f"2026-{month:02}-0{day}") for month in (9, 10, 11) for day in range(1, 6))


def test_a_job_that_only_overwrites_repeats_any_date(world, short_history):
    world.deploy(**SPARK_JOB)
    for day in range(1, 7):
        night(world, day)
    request(world, "2026-12-31..2027-01-06")
    drain(world, NO_WRITES)
    assert len(world.drivers()) == 13


# Runs without a record


def test_the_dates_of_0_8_count_until_a_complete_run_succeeds_without_a_write(world, short_history):
    world.deploy(**SPARK_JOB)
    for day in range(1, 6):
        night(world, day)
    world.rewrite_as_release_0_8()
    old_dates = ("2027-01-01", "2027-01-05")
    night(world, 6, "FAILED")
    request(world, "2026-12-01", arguments=["--stages", "report"])
    end(world)
    assert all(needs_option(world, date) for date in old_dates)
    assert not needs_option(world, "2027-01-06")
    night(world, 7)
    world.deploy(**SPARK_JOB, zone="Europe/Berlin")
    assert not any(needs_option(world, date) for date in old_dates)


def test_the_dates_of_0_8_keep_counting_after_any_write(world):
    world.deploy(**SPARK_JOB)
    night(world, 1)
    world.rewrite_as_release_0_8()
    night(world, 2, "FAILED", APPEND)
    night(world, 3)
    assert needs_option(world, "2027-01-01")


def test_an_earlier_success_does_not_clear_a_later_run_without_a_record(world):
    world.deploy(**SPARK_JOB)
    night(world, 1)
    night(world, 2, writes=None)
    assert [needs_option(world, date) for date in ("2027-01-01", "2027-01-02")] == [False, True]


@pytest.mark.parametrize(("kind", "is_written"), [("command", False), ("python", True)])
def test_a_stored_schedule_of_0_8(kind, is_written):
    _, record = json.loads(STORED_BY_0_8.read_text())["/spark/records/meta/schedule-repaired"][:2]
    stored = codec.decode(Schedule, json.loads(record))
    schedule = replace(stored, submission={**stored.submission, "kind": kind})
    (backfill,) = schedule.backfills
    killed_s = schedule.results[0].scheduled_s
    assert written_dates.select_written_times(schedule, [killed_s, *backfill.times_s]) == [killed_s] * is_written

    after_a_write = replace(schedule, writes=replace(schedule.writes, has_written=True))
    assert written_dates.select_written_times(after_a_write, [killed_s]) == [killed_s]

    queued = replace(schedule, backfills=(replace(backfill, times_s=(killed_s, *backfill.times_s)),))
    (checked,) = written_dates.skip_written_queued_runs(queued, 0).backfills
    assert checked.times_s == (backfill.times_s if is_written else (killed_s, *backfill.times_s))


def test_a_backfill_of_0_8_skips_a_date_that_the_history_has_dropped(world, short_history):
    world.deploy(**SPARK_JOB)
    for day in range(1, 6):
        night(world, day)
    request(world, "2026-12-31..2027-01-01")
    world.rewrite_as_release_0_8()
    drain(world)
    assert dates(world)[5:] == ["2026-12-31"]


# Queued runs and occurrences


def test_a_range_that_is_requested_with_other_arguments_writes_once(world, short_history, caplog):
    world.deploy()
    request(world, "2026-12-01..2026-12-06")
    second = request(world, "2026-12-01..2026-12-07", arguments=["--verbose"])
    with caplog.at_level(logging.INFO, "sparkd.audit"):
        drain(world)
    assert dates(world) == [f"2026-12-0{day}" for day in range(1, 8)]
    status = world.status()
    (skipped,) = status["skipped"]
    assert (skipped["request"], skipped["count"]) == (second["request"], 6)
    assert status["notes"] == [skipped["message"]] and status["healthy"] and "6 queued runs" in caplog.text
    world.set_clock("01:30", 9)
    assert world.status()["skipped"] == []


@pytest.mark.parametrize(("writes", "repeat_writes", "count"), [(APPEND, False, 1), (APPEND, True, 2), (NO_WRITES, False, 2)])
def test_a_run_that_is_requested_during_its_occurrence(world, writes, repeat_writes, count):
    world.deploy()
    world.at("02:00")
    request(world, repeat_writes=repeat_writes)
    end(world, writes=writes)
    drain(world)
    assert dates(world) == ["2027-01-01"] * count


@pytest.mark.parametrize("option", ["--wait", "--follow"])
def test_a_waiting_command_fails_with_the_reason_for_a_skipped_run(world, option, capsys):
    world.deploy()
    world.at("02:00")
    leader = threading.Thread(target=lambda: (until(lambda: world.status()["backfills"]), end(world, writes=APPEND)))
    leader.start()
    assert world.sparkd("schedule", "run", "nightly", option) != 0
    leader.join()
    error = capsys.readouterr().err
    assert f"--for {time_of('02:00')} --repeat-writes" in error and "cancelled" not in error


def test_unreadable_defaults_skip_no_run(stopped_world):
    world = stopped_world
    defaults = world.changes["defaults_file"] = world.directory / "defaults.conf"
    world.start()
    world.deploy(**SPARK_JOB)
    world.at("02:00")
    request(world)
    defaults.mkdir()
    end(world, writes=APPEND)
    assert world.problems() == {"schedule_rejected": True} and world.status()["backfills"]


@pytest.mark.parametrize("writes", [APPEND, NO_WRITES])
def test_an_occurrence_does_not_repeat_a_write_for_a_future_time(world, short_history, writes):
    world.deploy()
    request(world, "2027-01-05")
    end(world, writes=writes)
    for day in range(1, 5):
        night(world, day)
    world.at("02:00", 5)
    drain(world)
    night(world, 6)
    assert dates(world).count("2027-01-05") == (1 if writes == APPEND else 2)
    assert world.status()["failures"] == [] and world.status()["healthy"]
    assert len(world.status()["skipped"]) == (writes == APPEND)


def test_a_written_future_time_is_not_missed(world):
    world.deploy()
    request(world, "2027-01-02")
    end(world, writes=APPEND)
    night(world, 4)
    assert [(run["scheduled_time"], run["first_missed_time"]) for run in world.status()["failures"]] == [
        (time_of("02:00", day), None) for day in (1, 3)
    ]


@pytest.mark.parametrize("change", [{"cron": "0 5 * * *"}, {"zone": "America/Lima"}])
def test_a_later_time_of_day_does_not_repeat_the_write_of_today(world, change):
    world.deploy()
    night(world, 1, writes=APPEND)
    world.deploy(**change)
    for day in (1, 2):
        world.at("08:00", day)
    assert dates(world) == ["2027-01-01", "2027-01-02"]


# Advice


def test_the_advice_names_the_option_only_for_a_written_date(world):
    world.deploy()
    night(world, 1, "FAILED")
    assert "--repeat-writes" not in json.dumps(world.status())
    night(world, 2, "FAILED", APPEND)
    (problem,), (note,) = world.status()["problems"], world.status()["notes"]
    assert f"--for {time_of('02:00', 2)} --repeat-writes` only if" in problem["fix"]
    assert f"{time_of('02:00')} (FAILED), {time_of('02:00', 2)} (FAILED, may have written rows)" in note and "--repeat-writes" in note


def test_the_form_of_the_web_ui_shows_the_command(world):
    world.deploy()
    night(world, 1, "FAILED", APPEND)
    form = urlencode({"for": time_of("02:00"), "request_id": "1"}).encode()
    with pytest.raises(urllib.error.HTTPError) as caught:
        urllib.request.urlopen(f"{world.leader.address().web_ui}/schedule/nightly/run", form)  # noqa: S310 The master is on loopback.
    with caught.value as response:
        assert response.status == 409
        assert f"sparkd schedule run nightly --for {time_of('02:00')} --repeat-writes" in html.unescape(response.read().decode())
    assert len(world.drivers()) == 1
