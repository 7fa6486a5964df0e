"""Which occurrences start, through failovers, users' changes and steps of the clock."""

import logging
from dataclasses import replace

import pytest
from support.daemons.schedule_world import JOB, rejection, time_of
from support.polling import until

from sparkd.core import events
from sparkd.core.scheduling.queues import QUEUE_PROPERTY
from sparkd.core.values import Policy, Queue
from sparkd.master import schedule_runner
from sparkd.schedules import history, rules

TONIGHT = time_of("02:00")
SCHEDULE_KEY = ("meta", "schedule-nightly")


# Starting


def test_a_run_gets_its_scheduled_time_in_the_schedules_zone(world):
    world.deploy("30 0 * * *", zone="Europe/Berlin", argv=["load", "--day={scheduled_date}", "{scheduled_time}", "{other}"])
    assert world.at("23:29:59") == []
    world.at("23:30")
    (driver,) = world.drivers()
    assert driver.description.argv == ("load", "--day=2027-01-02", "2027-01-02T00:30:00+01:00", "{other}")
    assert driver.description.environment == {
        "SPARKD_SCHEDULE": "nightly",
        "SPARKD_SCHEDULED_DATE": "2027-01-02",
        "SPARKD_SCHEDULED_TIME": "2027-01-02T00:30:00+01:00",
    }
    assert driver.description.exclusive == "nightly"


def lose_the_leader(world, stored_writes):
    """Start tonight's run, and keep only the first `stored_writes` of the driver's and the schedule's writes."""
    before = dict(world.ensemble.records)
    world.at("02:00")
    world.stop()
    if stored_writes == 0:
        world.ensemble.records = before
    elif stored_writes == 1:
        world.ensemble.records[SCHEDULE_KEY] = before[SCHEDULE_KEY]
    world.start()


@pytest.mark.parametrize("stored_writes", [0, 1, 2])
@pytest.mark.parametrize("finished", [False, True])
def test_an_occurrence_has_one_driver_whenever_the_leader_dies(world, stored_writes, finished):
    world.deploy()
    lose_the_leader(world, stored_writes)
    if finished:
        world.finish()
    world.at("02:00:05")
    world.at("02:00:06")
    assert [run["driver_id"] for run in world.status()["runs"]] == [driver.id for driver in world.drivers()]
    assert len(world.drivers()) == 1


def test_a_run_that_was_not_recorded_is_found_two_days_later(world):
    world.deploy()
    lose_the_leader(world, stored_writes=1)
    world.finish()
    world.at("03:00", day=3)
    assert world.history() == [(TONIGHT, "FINISHED"), (time_of("02:00", 2), "MISSED"), (time_of("02:00", 3), "RUNNING")]
    assert world.problems() == {"schedule_missed": False}


def test_a_late_leader_starts_the_run_with_its_scheduled_time(world):
    world.deploy()
    world.at("01:59")
    world.fail_over()
    assert world.at("02:20") == [TONIGHT]


def test_200_days_without_a_leader_give_one_run_and_one_missed_range(world):
    world.deploy()
    assert world.at("12:00", day=200) == [time_of("02:00", 200)]
    _, missed = world.status()["runs"]
    assert (missed["state"], missed["first_missed_time"], missed["scheduled_time"]) == ("MISSED", TONIGHT, time_of("02:00", 199))


def test_a_run_waits_for_a_rerun_that_holds_its_name(world):
    world.deploy()
    holder = world.client().submit(JOB | {"exclusive": "nightly"}, "rerun")
    assert world.at("02:00") == []
    assert holder in world.status()["reason"] and world.problems() == {}
    world.at("02:15")
    assert world.problems() == {"schedule_late": False}
    world.set_clock("02:40")
    world.finish()
    assert world.at("02:40") == [TONIGHT]
    assert (world.status()["reason"], world.problems()) == ("", {})


def test_only_the_newest_occurrence_follows_a_long_run(world):
    world.set_clock("09:59")
    world.deploy("*/5 * * * *")
    for clock in ("10:00", "10:05", "10:10"):
        world.at(clock)
    world.finish()
    world.at("10:12")
    assert world.history() == [(time_of("10:00"), "FINISHED"), (time_of("10:05"), "MISSED"), (time_of("10:10"), "RUNNING")]


def test_runs_do_not_overlap_after_a_change_of_the_exclusive_name(world):
    world.deploy()
    world.at("02:00")
    world.deploy(exclusive="other")
    assert world.at("02:00", day=2) == [TONIGHT]


def test_a_full_queue_is_retried_once_a_minute(stopped_world, caplog):
    world = stopped_world
    world.policy = Policy(max_queued_drivers=1)
    world.start()
    world.deploy()
    queued = world.client().submit({"kind": "command", "argv": ["true"], "cores": 64}, "too large")
    with caplog.at_level(logging.INFO, "sparkd.audit"):
        for clock in ("02:00", "02:00:01", "02:00:59", "02:01", "02:01:30"):
            assert world.at(clock) == []
    assert sum("action=submit" in line and "result=rejected" in line for line in caplog.messages) == 2
    assert "queue is full" in world.status()["reason"] and world.problems() == {}
    world.at("02:29:59")
    world.client().kill(queued)
    assert world.at("02:31") == [TONIGHT]


def test_a_run_that_waits_for_capacity_is_late_but_no_problem_of_the_cluster(world):
    world.deploy(cores=64)
    world.at("02:00")
    assert "is queued" in world.status()["reason"] and world.problems() == {}
    world.at("02:15")
    assert world.problems() == {"schedule_late": False}


def test_a_removed_queue_is_a_problem_of_the_cluster(stopped_world):
    world = stopped_world
    world.policy = Policy(queues=(Queue("default"), Queue("etl")))
    world.start()
    world.deploy(properties={QUEUE_PROPERTY: "etl"})
    world.policy = Policy(queues=(Queue("default"),))
    world.fail_over()
    assert world.at("02:00") == []
    assert "etl" in world.status()["reason"] and world.problems() == {"schedule_rejected": True}
    world.deploy()
    assert world.at("02:00:01") == [TONIGHT]


def test_failed_and_killed_runs_stop_no_later_run(world):
    world.deploy()
    for day in range(1, 11):
        world.at("02:00", day)
        world.finish("FAILED")
    assert len(world.at("02:00", day=11)) == 11
    world.client().kill(world.drivers()[-1].id)
    world.finish("KILLED")
    assert len(world.at("03:00", day=11)) == 11
    assert world.problems() == {"schedule_failed": False} and world.status()["last_success_ms"] is None
    assert len(world.at("02:00", day=12)) == 12
    world.finish()
    assert world.problems() == {} and world.status()["last_success_ms"]


def test_the_history_keeps_30_results_and_outlasts_the_drivers_records(world):
    world.deploy()
    for day in range(1, 33):
        world.at("02:00", day)
        world.finish()
    world.at("03:00", day=32)
    world.run(world.leader.clear_completed())
    world.fail_over()
    assert world.history() == [(time_of("02:00", day), "FINISHED") for day in range(3, 33)]


def test_a_client_cannot_use_the_request_id_of_a_run(world):
    assert "reserved" in rejection(lambda: world.client().submit(JOB, "schedule:nightly:1-1"), 400)


@pytest.mark.parametrize("damage", [{"time_zone": "Mars/Olympus"}, {"cron": "61 * * * *"}])
def test_an_expression_that_cannot_be_evaluated_blocks_only_its_schedule(world, damage):
    world.deploy()
    world.deploy(name="broken")
    world.post_event(events.ChangeSchedule("broken", replace(world.leader.cluster().schedules["broken"], **damage)))
    cluster = world.leader.cluster()
    assert world.at("02:00") == [TONIGHT]
    assert world.leader.cluster() is cluster
    assert world.problems("broken") == {"schedule_blocked": True}
    assert "cannot be resumed" in rejection(lambda: world.client().resume_schedule("broken"), 409)
    assert world.deploy(name="broken")["state"] == "ACTIVE"


# Changes


def test_a_new_schedule_starts_no_past_occurrence(world):
    world.set_clock("02:00:30")
    assert world.deploy()["next_times"] == [time_of("02:00", day) for day in (2, 3, 4)]
    assert world.at("02:00:31") == []


def test_an_edit_starts_no_past_occurrence(world):
    world.deploy()
    world.run_until_idle("02:00")
    world.set_clock("14:00")
    world.deploy("0 5,6 * * *")
    assert world.at("04:59", day=2) == [TONIGHT]
    assert world.at("05:00", day=2) == [TONIGHT, time_of("05:00", 2)]


def test_a_new_time_zone_starts_no_past_occurrence(world):
    world.deploy()
    world.at("02:00")
    world.finish()
    world.set_clock("14:00")
    world.deploy(zone="America/New_York")  # There, 02:00 was at 07:00 UTC.
    world.at("14:01")
    assert len(world.drivers()) == 1
    world.at("07:00", day=2)
    assert len(world.drivers()) == 2


def test_an_edit_records_a_waiting_occurrence_as_missed(world):
    world.deploy()
    world.client().submit(JOB | {"exclusive": "nightly"}, "rerun")
    world.at("02:05")
    assert world.deploy()["due_time"] == TONIGHT
    assert world.deploy("0 5,6 * * *")["omitted_time"] == TONIGHT
    assert world.history() == [(TONIGHT, "MISSED")] and world.problems() == {"schedule_missed": False}


def test_a_failed_run_for_another_date_is_no_problem_after_a_later_success(world):
    world.deploy()
    assert world.client().run_schedule("nightly", "past", "2020-01-01")["warning"] == ""
    world.finish("FAILED")
    assert "future" in world.client().run_schedule("nightly", "future", "2099-01-01")["warning"]
    world.finish("FAILED")
    assert world.problems() == {"schedule_failed": False}
    world.at("02:00")
    world.finish()
    assert world.problems() == {}


def test_an_edit_applies_to_the_next_occurrence(world):
    world.deploy()
    world.deploy("30 1 * * *")
    world.at("01:30")
    world.finish()
    assert world.at("02:00") == [time_of("01:30")]


@pytest.mark.parametrize("started", [False, True])
def test_a_deployment_at_the_scheduled_time_gives_one_run(world, started):
    world.deploy()
    world.set_clock("02:00")
    if started:
        world.at("02:00")
        world.finish()
    assert not world.deploy(argv=["new"])["created"]
    assert world.at("02:00:01") == [TONIGHT]


def test_a_run_and_its_retry_keep_the_old_code(world):
    world.deploy(retries=1, argv=["old"])
    world.at("02:00")
    world.deploy(retries=1, argv=["new"])
    world.finish("FAILED")
    (driver,) = world.drivers()
    assert (driver.attempt, driver.description.argv) == (2, ("old",))


def test_a_deployment_keeps_a_pause(world, capsys):
    world.deploy()
    world.client().pause_schedule("nightly")
    assert world.sparkd("submit", "--schedule", "0 3 * * *", "--name", "nightly", "--timeout", "1h", "--", "true") == 0
    assert "It stays paused" in capsys.readouterr().out
    assert world.at("03:00") == []


def test_resuming_starts_no_omitted_occurrence_but_prints_its_command(world, capsys):
    world.deploy()
    world.client().pause_schedule("nightly")
    assert world.at("03:00") == [] and world.problems() == {"schedule_paused": False}
    assert world.sparkd("schedule", "resume", "nightly") == 0
    command = capsys.readouterr().out.split("run:\n  sparkd ")[1].split()
    assert world.at("03:00:01") == []
    assert world.sparkd(*command) == 0
    assert world.history() == [(TONIGHT, "RUNNING")]


def test_resuming_an_active_schedule_keeps_its_due_occurrence(world):
    world.deploy()
    world.set_clock("02:00:01")
    assert world.client().resume_schedule("nightly")["omitted_time"] is None
    assert world.at("02:00:02") == [TONIGHT]


@pytest.mark.parametrize("action", ["pause_schedule", "delete_schedule"])
def test_a_pause_or_deletion_is_durable_and_leaves_the_running_driver(world, action):
    world.deploy()
    world.at("02:00")
    getattr(world.client(), action)("nightly")
    world.fail_over()
    assert [driver.state for driver in world.drivers()] == ["RUNNING"]
    world.finish()
    world.at("02:00", day=2)
    assert len(world.drivers()) == 1


def test_a_manual_run_keeps_the_cursor_and_starts_once(world):
    world.deploy()
    started = world.client().run_schedule("nightly", "first", "2027-01-01")
    assert started["scheduled_time"] == TONIGHT
    assert world.client().run_schedule("nightly", "first", "2027-01-01")["id"] == started["id"]
    assert started["id"] in rejection(lambda: world.client().run_schedule("nightly", "second"), 409)
    world.finish()
    assert world.at("02:00") == [TONIGHT, TONIGHT]


def test_a_manual_run_repairs_the_last_occurrence_but_older_dates_do_not(world):
    world.deploy()
    world.at("02:00")
    world.finish("FAILED")
    for day in range(history.RECENT_RESULTS + 1):
        world.client().run_schedule("nightly", f"backfill {day}", time_of("02:00", -day))
        world.finish()
    assert world.problems() == {"schedule_failed": False}
    assert world.client().run_schedule("nightly", "repair")["scheduled_time"] == TONIGHT
    world.finish()
    assert world.problems() == {}


@pytest.mark.parametrize("cron", ["0 2 * * MON", "0 * * * *"], ids=["no occurrence", "several occurrences"])
def test_an_ambiguous_date_needs_a_full_time(world, cron):
    world.deploy(cron)
    assert "full time" in rejection(lambda: world.client().run_schedule("nightly", "id", "2027-01-01"), 400)
    assert world.drivers() == []


# Clocks


@pytest.mark.parametrize("failover", [False, True])
def test_a_clock_that_goes_back_repeats_nothing(world, failover):
    world.deploy()
    world.at("02:01")
    world.finish()
    if failover:
        world.fail_over()
    for clock in ("01:58", "02:00", "02:01"):
        assert world.at(clock) == [TONIGHT] and world.status()["state"] == "ACTIVE"


def test_the_leader_notices_a_step_of_the_clock_at_its_next_check(stopped_world, monkeypatch):
    monkeypatch.setattr(schedule_runner, "CHECK_S", 0.01)
    world = stopped_world
    world.start()
    world.deploy()
    world.set_clock("03:00")
    until(lambda: world.history() == [(TONIGHT, "RUNNING")])


def test_a_clock_that_was_a_year_ahead_blocks_the_schedule_until_it_is_rewound(world):
    world.deploy()
    wrong = time_of("02:00", 366)
    assert world.at("12:00", day=366) == [wrong]
    world.finish()
    assert world.at("02:00", day=2) == [wrong]
    assert world.problems() == {"schedule_blocked": True}
    assert "--rewind" in rejection(lambda: world.client().resume_schedule("nightly"), 409)
    assert world.sparkd("schedule", "resume", "nightly", "--rewind") == 0
    assert world.problems() == {"schedule_missed": False} and world.ledger() == [(1, 2, "MISSED"), (366, 366, "FINISHED")]
    assert world.at("02:00", day=3) == [wrong, time_of("02:00", 3)]
    world.finish()
    assert world.at("02:00", day=366) == [wrong, time_of("02:00", 3), wrong]
    assert len(world.drivers()) == 3


@pytest.mark.parametrize("cron", ["0 2 * * *", "0 2,14 * * *"])
def test_a_deployment_repeats_no_run_while_the_clock_is_behind(world, cron, capsys):
    world.deploy()
    world.at("02:01")
    world.finish()
    world.at("01:00")
    assert world.sparkd("submit", "--schedule", cron, "--name", "nightly", "--timeout", "3h", "--", "true") == 0
    assert "It stays blocked" in capsys.readouterr().out
    assert world.at("02:01") == [TONIGHT] and world.status()["state"] == "ACTIVE"
    assert len(world.drivers()) == 1


def test_a_repeated_request_reports_the_time_that_its_driver_got(world):
    world.deploy("*/5 * * * *")
    world.client().pause_schedule("nightly")
    world.set_clock("01:09")
    world.client().run_schedule("nightly", "id")
    world.fail_over()
    world.set_clock("01:11")
    assert world.client().run_schedule("nightly", "id")["scheduled_time"] == time_of("01:05")
    assert [time for time, _ in world.history()] == [time_of("01:05")] and len(world.drivers()) == 1


def test_the_next_leader_finds_a_single_run_whose_start_was_not_recorded(world, monkeypatch):
    world.deploy()
    with monkeypatch.context() as patch:
        patch.setattr(rules, "_record_started_backfill_runs", lambda schedule, _: schedule)
        world.client().run_schedule("nightly", "id", "2026-12-31")
        world.fail_over()
    world.finish("FAILED")
    world.at("01:00")
    assert world.ledger() == [(0, 0, "FAILED")] and len(world.drivers()) == 1


def test_a_frequent_schedule_gets_a_shared_exclusive_name_although_it_keeps_missing(world):
    world.deploy("* * * * *", "frequent", exclusive="orders")
    world.deploy("*/5 * * * *", exclusive="orders")
    for clock in ("01:05", "01:12", "01:19", "01:26"):
        world.finish()
        world.at(clock)
    assert [driver.description.name for driver in world.drivers()] == ["frequent", "nightly"] * 2


@pytest.mark.parametrize("names", [("frequent", "nightly"), ("nightly", "frequent")])
def test_a_shared_exclusive_name_goes_to_the_schedule_that_has_waited_longest(world, names):
    for name in names:
        world.deploy("*/5 * * * *" if name == "frequent" else "0 2 * * *", name, exclusive="orders")
    for clock in ("01:49", "01:56", "02:03", "02:10", "02:17"):
        world.finish()
        world.at(clock)
    assert [driver.description.name for driver in world.drivers()].count("nightly") == 1
    assert len(world.drivers()) == 5
